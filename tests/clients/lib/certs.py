"""Certificates for tests, made by openssl, and a listener with mutual TLS beside a broker's plaintext one."""

import copy
import ssl
import subprocess
import time
import urllib.request

from .wait import free_port

KEY = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"]
NAMES = "subjectAltName=DNS:localhost,IP:127.0.0.1"
# Only `openssl ca` can sign for a later start.
LATER = "[ca]\ndefault_ca=own\n[own]\ndatabase=index\nnew_certs_dir=.\nserial=serial\ndefault_md=sha256\npolicy=any\n[any]\nCN=supplied\n"


class Authority:
    """Signs certificates. Of each there are NAME.key, NAME.crt with its chain, and NAME.pem with both."""

    def __init__(self, directory, name="ca", parent=None):
        self.dir, self.name = directory, name
        self.crt = directory / f"{name}.crt"
        directory.mkdir(parents=True, exist_ok=True)
        if parent:
            parent.issue(name, extension="basicConstraints=critical,CA:TRUE")
        else:
            self.run("openssl", "req", "-x509", *KEY, "-keyout", f"{name}.key", "-out", self.crt, "-subj", f"/CN={name}", "-days", "90")
        self.chain = self.crt.read_text() if parent else ""

    def run(self, *command, data=None):
        return subprocess.run(command, cwd=self.dir, input=data, check=True, capture_output=True, text=True, timeout=120).stdout

    def issue(self, name, subject=None, days=90, extension=NAMES, key=KEY, start_s=0, digest="sha256", end_s=0):
        """Returns the path of NAME.pem, which appears whole. `extension`: one on each line, or None for a certificate of version 1.
        It becomes valid in `start_s` seconds. With that, `end_s` replaces `days`."""
        key_file, pem, fresh = (self.dir / f"{name}.{end}" for end in ("key", "pem", "new"))
        request = self.run("openssl", "req", *key, "-keyout", key_file, "-utf8", "-subj", subject or f"/CN={name}")
        (self.dir / "extensions").write_text(extension or "")
        how = ["-days", str(days), *(["-extfile", "extensions"] if extension else [])]
        if start_s:
            for file, text in (("later", LATER), ("index", ""), ("request", request)):
                (self.dir / file).write_text(text)
            how += ["-startdate", time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + start_s)), "-rand_serial", "-in", "request"]
            how += ["-enddate", time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + end_s))] if end_s else []
            how += ["-config", "later", "-batch", "-notext"]
            chain = self.run("openssl", "ca", "-cert", self.crt, "-keyfile", f"{self.name}.key", *how)
        else:
            chain = self.run("openssl", "x509", "-req", "-CA", self.crt, "-CAkey", f"{self.name}.key", f"-{digest}", *how, data=request)
        (self.dir / f"{name}.crt").write_text(chain + self.chain)
        fresh.write_text(key_file.read_text() + chain + self.chain)
        return fresh.replace(pem)

    def as_issuer(self, name):
        """Signs with a certificate that this one has issued, whether that may sign or not."""
        other = copy.copy(self)
        other.name, other.crt = name, self.dir / f"{name}.crt"
        other.chain = other.crt.read_text()
        return other

    def client(self, pem=None):
        """A context that trusts this authority and shows that certificate."""
        context = ssl.create_default_context(cafile=self.crt)
        if pem:
            context.load_cert_chain(pem)
        return context


def renewals(address):
    """From a broker's metrics: how many renewals were ok and rejected, and how many listeners have stale stores."""
    with urllib.request.urlopen(f"http://{address}/metrics", timeout=60) as page:
        values = dict(line.rsplit(" ", 1) for line in page.read().decode().splitlines() if line.startswith("sluice_tls_re"))
    counts = {result: int(values[f'sluice_tls_renewals_total{{result="{result}"}}']) for result in ("ok", "rejected")}
    return {**counts, "stale": int(values["sluice_tls_rejected_stores"])}


def add_listeners(broker, ca, doors):
    """Gives a broker that has not started a listener with mutual TLS for each of `doors`, {name: its own ssl keys}. Their ports."""
    ports = {name: free_port() for name in doors}
    addresses = ",".join(f"{name}://{broker.host}:{port}" for name, port in {"PLAINTEXT": broker.port, **ports}.items())
    controller = f",CONTROLLER://{broker.host}:{broker.controller_port}" if broker.kind == "upstream" else ""
    usual = {
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": ca.issue("broker"),
        "ssl.truststore.type": "PEM",
        "ssl.truststore.location": ca.crt,
        "ssl.client.auth": "required",
        "ssl.principal.mapping.rules": "RULE:^CN=([^,]*)$/$1/,DEFAULT",
    }
    broker.config["listeners"] = addresses + controller
    broker.config["advertised.listeners"] = addresses
    broker.config["listener.security.protocol.map"] = "".join(f"{name}:SSL," for name in doors) + "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"
    for name, own in doors.items():
        broker.config.update({f"listener.name.{name.lower()}.{k}": v for k, v in {**usual, **own}.items() if v is not None})
    return ports
