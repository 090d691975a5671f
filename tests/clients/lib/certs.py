"""Certificates for tests, made by openssl, and a listener with mutual TLS beside a broker's plaintext one."""

import ssl
import subprocess

from .wait import free_port

KEY = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"]
NAMES = "subjectAltName=DNS:localhost,IP:127.0.0.1"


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

    def issue(self, name, subject=None, days=90, extension=NAMES):
        """Returns the path of NAME.pem, which appears whole."""
        key, pem, fresh = (self.dir / f"{name}.{end}" for end in ("key", "pem", "new"))
        request = self.run("openssl", "req", *KEY, "-keyout", key, "-utf8", "-subj", subject or f"/CN={name}", "-addext", extension)
        sign = ["-CA", self.crt, "-CAkey", f"{self.name}.key", "-copy_extensions", "copy", "-days", str(days)]
        chain = self.run("openssl", "x509", "-req", *sign, data=request) + self.chain
        (self.dir / f"{name}.crt").write_text(chain)
        fresh.write_text(key.read_text() + chain)
        return fresh.replace(pem)

    def client(self, pem=None):
        """A context that trusts this authority and shows that certificate."""
        context = ssl.create_default_context(cafile=self.crt)
        if pem:
            context.load_cert_chain(pem)
        return context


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
