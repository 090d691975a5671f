"""Mutual TLS: whom each kind of trust store lets in and under which name, a scan of the listener, and renewals under load."""

import contextlib
import os
import socket
import ssl
import subprocess
import threading

from cases.cli import Cli
from cases.lockouts import finding
from lib import batch, certs, wire
from lib import rights as r
from lib.results import check, same
from lib.spec import Apis, Caller
from lib.wait import wait_until

PASSWORD = "st0re-s3cret"
STORES = """
import java.io.*; import java.security.*; import java.security.cert.CertificateFactory;
class Stores {
    public static void main(String[] a) throws Exception {
        char[] pw = a[0].toCharArray();
        KeyStore own = KeyStore.getInstance(new File("own.p12"), pw);
        for (String name : "JKS P12 OWNJKS OWNP12 OLD".split(" ")) {
            if (name.equals("OLD")) System.setProperty("keystore.pkcs12.legacy", "true");
            KeyStore s = KeyStore.getInstance(name.endsWith("JKS") ? "JKS" : "PKCS12");
            s.load(null, pw);
            if (name.startsWith("OWN")) s.setKeyEntry("own", own.getKey("own", pw), pw, own.getCertificateChain("own"));
            else s.setCertificateEntry("ca", CertificateFactory.getInstance("X.509").generateCertificate(new FileInputStream("ca.crt")));
            try (OutputStream out = new FileOutputStream(name)) { s.store(out, pw); }
        }
    }
}
"""
VERSIONS = (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3)


class Scene:
    def __init__(self, ctx):
        self.ca = ca = certs.Authority(ctx.tmp / "certs")
        self.other, self.middle = certs.Authority(ca.dir, "other"), certs.Authority(ca.dir, "middle", ca)
        self.bob, self.own = ca.issue("bob"), ca.issue("own")
        self.pack("own")
        (ca.dir / "Stores.java").write_text(STORES)
        ca.run("java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "Stores.java", PASSWORD)
        store = {"ssl.truststore.type": "JKS", "ssl.truststore.password": PASSWORD}
        doors = {name: {**store, "ssl.truststore.location": ca.dir / name} for name in ("JKS", "P12", "OLD", "OWNJKS", "OWNP12")}
        doors["PEM"] = {"ssl.principal.mapping.rules": "RULE:^CN=(.*?),OU=apps$/$1/L,RULE:^CN=([^,]*)$/$1/"}
        doors["TEXT"] = {"ssl.truststore.location": None, "ssl.truststore.certificates": ca.crt.read_text().replace("\n", " ")}
        doors["MIDDLE"] = {"ssl.truststore.location": self.middle.crt}
        doors["MAYBE"] = {"ssl.client.auth": "requested"}
        doors["OPEN"] = {"ssl.client.auth": "none", "ssl.cipher.suites": "TLS_AES_128_GCM_SHA256,TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"}
        self.trusted = ca.dir / "trusted.crt"
        self.trusted.write_text(ca.crt.read_text())
        doors["RENEWED"] = {"ssl.keystore.location": ca.issue("renewed"), "ssl.truststore.location": self.trusted}
        self.broker = ctx.broker({**r.CONFIG, "sluice.tls.reload.ms": "1"}, start=False)
        self.ports = certs.add_listeners(self.broker, ca, doors)
        self.broker.start()
        self.cli = Cli(ctx, self.broker.bootstrap)
        self.admin = Caller(Apis(f"{ctx.deps}/jars"), self.broker.host, self.broker.port)

    def pack(self, name):
        given = ["-in", f"{name}.crt", "-inkey", f"{name}.key", "-certfile", "ca.crt", "-name", name]
        self.ca.run("openssl", "pkcs12", "-export", *given, "-passout", f"pass:{PASSWORD}", "-out", f"{name}.p12")
        return self.ca.dir / f"{name}.p12"

    def connect(self, door, pem, version=VERSIONS[1]):
        context = self.ca.client(pem)
        context.maximum_version = version
        return wire.Connection(self.broker.host, self.ports[door], 60, tls=context)

    def admits(self, door, pem, version=VERSIONS[1]):
        try:
            with self.connect(door, pem, version) as c:
                return c.api_versions()[0] == 0
        except (ssl.SSLError, ConnectionError):
            return False

    def serial(self):
        with self.connect("RENEWED", self.bob) as c:
            return c.sock.getpeercert()["serialNumber"]

    def logged(self, text):
        return text in self.broker.log_path.read_text()

    def alter(self, values):
        configs = [{"Name": f"listener.name.renewed.ssl.{k}", "Value": str(v)} for k, v in values.items()]
        got = self.admin.call("IncrementalAlterConfigs", 1, {"Resources": [{"ResourceType": 4, "ResourceName": "1", "Configs": configs}]})
        return got["Responses"][0]["ErrorCode"], got["Responses"][0]["ErrorMessage"]


def trust(s):
    """The issuer of a store's own key is not trusted by that, or every certificate of a public authority would get in."""
    people = {"bob": s.bob, "own": s.own, "deep": s.middle.issue("deep"), "stranger": s.other.issue("stranger"), "none": None}
    people["expired"] = s.ca.issue("expired", days=-1)
    people["server"] = s.ca.issue("server", extension="extendedKeyUsage=serverAuth")
    want = dict.fromkeys(("JKS", "P12", "OLD", "PEM", "TEXT"), "bob own deep")
    want |= {"OWNJKS": "own", "OWNP12": "own", "MIDDLE": "deep", "MAYBE": "bob own deep none", "OPEN": " ".join(people)}
    for version in VERSIONS:
        got = {door: " ".join(name for name, pem in people.items() if s.admits(door, pem, version)) for door in want}
        same(want, got, f"who gets in with {version.name}")


def principals(s):
    cases = [
        ("PEM", "/OU=apps/CN=JÖRG", "jörg"),
        ("JKS", "/C=DE/O=A, B/CN=c/emailAddress=a@b", "1.2.840.113549.1.9.1=#1603614062,CN=c,O=A\\, B,C=DE"),
        ("MAYBE", "/CN=asked", "asked"),
    ]
    s.admin.call("CreateAcls", 3, {"Creations": [r.acl(r.TOPIC, r.DESCRIBE, door, user=name) for door, _, name in cases]})
    topics = {"Topics": [{"Name": door} for door, _, _ in cases], "AllowAutoTopicCreation": False}
    for door, subject, name in cases:
        c = Caller(s.admin.apis, s.broker.host, s.ports[door], tls=s.ca.client(s.ca.issue("named", subject)))
        seen = wait_until(lambda c=c: [t["Name"] for t in c.call("Metadata", 12, topics)["Topics"] if t["ErrorCode"] != 29], 60, name)
        same([door], seen, f"topics that {subject} may describe")
    check(not s.admits("PEM", s.ca.issue("named", "/O=x/CN=y")), "a certificate that no rule matches gets in")


def private_subjects(s):
    """The log has the subject of a refused certificate, and the health report does not."""
    unmatched = s.ca.issue("named", "/O=x/CN=secret")
    wait_until(lambda: not s.admits("PEM", unmatched) and s.logged("its subject is CN=secret"), 60, "the subject in the log")
    for _ in range(10):  # enough for a finding
        s.admits("PEM", unmatched)
    report = wait_until(lambda: "mapping.rules" in (text := finding(s.cli, "TLS handshakes") or "") and text, 60, "the finding")
    check("CN=secret" not in report, f"the health report has the subject: {report}")


def borrowed_names(s):
    for subject in ("/CN=ANONYMOUS", "/CN=*", "/CN=root\n"):
        check(not s.admits("PEM", s.ca.issue("named", subject)), f"{subject!r} gets in")


def words(s):
    """What the operator reads of each failure."""
    check(s.logged("listener OWNP12: trusts the certificates of clients from CN=own"), "the start does not name the anchors")
    for pem, text in ((None, "the client has no certificate"), (s.ca.dir / "expired.pem", "our truststore (certificate has expired)")):
        wait_until(lambda pem=pem, text=text: not s.admits("TEXT", pem) and s.logged(text), 60, f"the line '{text}'")


def s_client(s, options, keys=(), until=None):
    """What openssl s_client prints. With `until` its input stays open until it has printed that."""
    out = s.ca.dir / "s_client.out"
    command = ["openssl", "s_client", "-connect", f"{s.broker.host}:{s.ports['OPEN']}", "-msg", *options.split()]
    with out.open("wb") as f, subprocess.Popen(command, stdin=subprocess.PIPE, stdout=f, stderr=f, bufsize=0) as p:
        for line, seen in zip(keys, until or (), strict=True):
            p.stdin.write(line)
            wait_until(lambda seen=seen: seen.encode() in out.read_bytes(), 60, f"s_client to print {seen}")
    return out.read_text(errors="replace")


def scan(s):
    for old in ("-tls1", "-tls1_1"):
        check("fatal protocol_version" in s_client(s, f"{old} -cipher ALL:@SECLEVEL=0"), f"{old} is not refused by the broker")
    for others in ("-tls1_2 -cipher ALL:eNULL:!ECDHE-ECDSA-AES128-GCM-SHA256:@SECLEVEL=0", "-tls1_3 -ciphersuites TLS_AES_256_GCM_SHA384"):
        check("fatal handshake_failure" in s_client(s, others), f"a suite that is not configured is served: {others}")
    check("Compression: NONE" in s_client(s, "-tls1_2 -comp", [b"R\n"], ["warning no_renegotiation"]), "compression is on")
    request = bytes.fromhex("0000000a00120000") + b"PING\xff\xff"
    s_client(s, "-tls1_3", [b"K\n", request, b"\xff" * 8], ["KEYUPDATE", "PING", "<<< TLS 1.3, Alert [length 0002], warning close_notify"])


def resumption(s):
    """Where certificates are asked for, each connection shows one, so none outlives its end."""
    for door, want in (("OPEN", True), ("PEM", False), ("MAYBE", False)):
        for version in VERSIONS:
            with s.connect(door, s.bob, version) as c, socket.create_connection((s.broker.host, s.ports[door]), 60) as plain:
                c.api_versions()
                with c.sock.context.wrap_socket(plain, server_hostname=s.broker.host, session=c.sock.session) as again:
                    same(want, again.session_reused, f"{door} resumes {version.name}")


@contextlib.contextmanager
def load(s):
    """One connection that stays and others that come and go write and read meanwhile; none may fail."""
    failures, rounds, ending, root = [], [0, 0], threading.Event(), s.ca.issue("root")

    def work(fresh):
        try:
            c = s.connect("RENEWED", root)
            while not ending.wait(0.005):
                check(value in c.fetch("load", 0, c.produce("load", 0, records).base_offset).records, "a record is missing")
                rounds[fresh] += 1
                if fresh:
                    c.close()
                    c = s.connect("RENEWED", root)
        except Exception as e:
            failures.append(repr(e))

    def progress():
        before = list(rounds)
        wait_until(lambda: failures or all(now > then + 1 for now, then in zip(rounds, before, strict=True)), 60, "the load to go on")

    value = os.urandom(200_000)  # it follows the handshake at once, and is more than is set aside during one
    records = batch.encode([value])
    with wire.Connection(s.broker.host, s.broker.port, 60) as c:
        c.create_topic("load", 1)
        c.wait_for_leaders("load", 1)
    threads = [threading.Thread(target=work, args=(fresh,)) for fresh in (0, 1)]
    for t in threads:
        t.start()
    try:
        progress()
        yield
        progress()
    finally:
        ending.set()
        for t in threads:
            t.join()
    same([], failures, "failures of clients")


def renewal_by_files(s):
    first, stranger = s.serial(), s.other.issue("stranger")
    with load(s):
        (s.ca.dir / "renewed.pem").write_text("half a file")
        wait_until(lambda: s.logged("the previous stores stay in use"), 60, "the broken file to be noticed")
        same(first, s.serial(), "the certificate beside a broken file")
        s.trusted.write_text(s.ca.crt.read_text() + s.other.crt.read_text())
        s.ca.issue("renewed")
        wait_until(lambda: s.serial() != first and s.admits("RENEWED", stranger), 60, "the new stores")


def renewal_by_request(s):
    first = s.serial()
    faulty = {
        "ssl.allow.dn.changes": s.ca.issue("renamed"),
        "ssl.allow.san.changes": s.ca.issue("fewer", "/CN=renewed", extension="subjectAltName=DNS:localhost"),
        "No such file": s.ca.dir / "none",
    }
    s.ca.issue("next", "/CN=renewed")
    good = {"keystore.location": s.pack("next"), "keystore.type": "PKCS12", "keystore.password": PASSWORD, "truststore.location": s.ca.crt}
    with load(s):
        for why, path in faulty.items():
            error, text = s.alter({"keystore.location": path})
            check(error == 42 and (why in text or s.broker.kind == "upstream"), f"{path.name} is answered with {error}: {text}")
        same(first, s.serial(), "the certificate after refused changes")
        same((0, None), s.alter(good), "the answer")
        second = wait_until(lambda: s.serial() != first and s.serial(), 60, "the new certificate")
    shown = s.admin.call("DescribeConfigs", 4, {"Resources": [{"ResourceType": 4, "ResourceName": "1"}], "IncludeSynonyms": True})
    s.broker.stop()
    s.broker.start()
    same((second, False), (s.serial(), s.admits("RENEWED", s.other.issue("stranger"))), "the stores after a start")
    check("renewed.ssl.keystore.password" in str(shown) and PASSWORD not in str(shown) and not s.logged(PASSWORD), "a password is told")


def run(ctx):
    s = Scene(ctx)
    own = [] if ctx.upstream else [private_subjects, borrowed_names, words, scan, resumption, renewal_by_files]
    for f in (trust, principals, *own, renewal_by_request):
        ctx.results.run(f"mutual_tls/{f.__name__.replace('_', '-')}", lambda f=f: f(s), ctx.logs)
    ctx.results.run("mutual_tls/clean-stop", s.broker.stop, ctx.logs)
