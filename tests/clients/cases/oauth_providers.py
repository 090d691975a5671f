"""OAuth providers as they really respond: redirects, proxies, odd key sets, errors. For Sluice only."""

import base64
import contextlib
import json
import re
import select
import socket
import socketserver
import threading
import time
import urllib.parse

from cases.cli import Cli
from lib.certs import Authority
from lib.console import fetch
from lib.logins import FAILED, OAUTH, Session, logged, secured, sluice
from lib.provider import CLIENT_SECRET, Provider
from lib.results import check, same
from lib.wait import free_port, wait_until

URL = "sasl.oauthbearer.jwks.endpoint.url"


def start(ctx, p, listeners, env=(), config=None, name="broker"):
    """A broker with a SASL listener for each of {NAME: its own settings}."""
    own = {f"listener.name.{n.lower()}.{k}": v for n, settings in listeners.items() for k, v in settings.items()}
    usual = {"sasl.enabled.mechanisms": "OAUTHBEARER", "connection.failed.authentication.delay.ms": 0, "sluice.login.failures.per.ip": 0}
    usual["sluice.metrics.listener"] = f"127.0.0.1:{free_port()}"
    b = secured(ctx, dict.fromkeys(listeners, "SASL_PLAINTEXT"), {**usual, **p.settings(), **own, **(config or {})}, name, start=False)
    b.wrapper = ["env", "-u", "no_proxy", "-u", "NO_PROXY", *env, *b.wrapper]
    b.start()
    return b


def admits(b, listener, token):
    wait_until(lambda: Session(b, listener).bearer(token)["ErrorCode"] == 0, 60, f"a login at {listener}")


def rejects(b, listener, token, words=""):
    response = Session(b, listener).bearer(token)
    check(response["ErrorCode"] == FAILED and words in response["ErrorMessage"], f"{listener}: {response}")


def page(b, path):
    return fetch(f"http://{b.config['sluice.metrics.listener']}{path}")


def trusting(d, more=""):
    return {"oauthbearer.sasl.jaas.config": f'{OAUTH} ssl.truststore.location="{d}/ca.crt" {more};'}


def usable(ctx, p, secure, d):
    """Each of these listeners gets its keys."""
    key = p.published[0]
    plain_n = base64.b64encode(base64.urlsafe_b64decode(key["n"] + "==")).decode()
    check("+" in plain_n or "/" in plain_n, "the modulus reads the same in both alphabets")
    p.pages |= {
        "/moved": (302, {"Location": "/again"}, b"moved"),
        "/again": (301, {"Location": f"{secure.url}/keys"}, b""),
        "/continue": lambda h: h.wfile.write(b"HTTP/1.1 100 Continue\r\n\r\n"),
        "/slow": lambda _: time.sleep(6),
        "/base64": (200, {}, {"keys": [{**key, "n": plain_n}]}),
        "/alg": (200, {}, {"keys": [{**key, "alg": "RSA", "key_ops": ["verify"]}]}),
    }
    secure.published = p.published
    names = ["continue", "base64", "alg", *(["slow"] if ctx.long else [])]
    listeners = {n.upper(): {URL: f"{p.url}/{n}"} for n in names}
    listeners["MOVED"] = {URL: f"{p.url}/moved", **trusting(d)}
    listeners["NOAUD"] = {"sluice.oauthbearer.require.audience": "false"}
    listeners["BOTH"] = {f"sasl.oauthbearer.allow.unverified.{claim}": "true" for claim in ("audience", "issuer")}
    listeners["ANY"] = listeners["BOTH"] | {f"sasl.oauthbearer.expected.{claim}": "" for claim in ("audience", "issuer")}
    listeners["NOISS"] = {"sasl.oauthbearer.expected.issuer": "", "sasl.oauthbearer.allow.unverified.issuer": "true"}
    b = start(ctx, p, listeners, name="usable")
    for listener in listeners:
        admits(b, listener, p.token("alice"))
    admits(b, "NOAUD", p.token("alice", aud=None))
    rejects(b, "NOAUD", p.token("alice", aud="another"), "expected.audience")
    rejects(b, "NOAUD", p.token("alice", aud=None, iss="https://other.example"), "expected.issuer")
    for claims in ({"aud": None}, {"aud": "another"}, {"iss": "https://other.example"}):
        admits(b, "ANY", p.token("alice", **claims))
        rejects(b, "BOTH", p.token("alice", **claims), "sasl.oauthbearer.expected.")
    admits(b, "NOISS", p.token("alice", iss="https://other.example"))
    rejects(b, "NOISS", p.token("alice", aud="another"), "expected.audience")
    warned = set(re.findall(r"listener (\w+): sasl.oauthbearer.allow.unverified.issuer", b.log_path.read_text()))
    same({"ANY", "NOISS"}, warned, "the listeners with a warning that any issuer is accepted")
    rejects(b, "ALG", p.token("alice", aud=None), "sluice.oauthbearer.require.audience")
    same((200, "200 OK\n"), page(b, "/readyz"), "/readyz")
    b.stop()


def unusable(ctx, p, secure, d):
    """None of these does, and the log says why."""
    (d / "keys.json").write_text(json.dumps({"keys": p.published}))
    secure.pages["/down"] = (302, {"Location": f"{p.url}/keys"}, b"")
    p.pages |= {
        "/loop": (302, {"Location": "/loop"}, b""),
        "/file": (302, {"Location": f"file://{d}/keys.json"}, b""),
        "/hangs": lambda _: time.sleep(5),
        "/long": (200, {}, {"keys": p.published, "more": "x" * (1 << 20)}),
        "/encrypts": (200, {}, {"keys": [{**p.published[0], "key_ops": ["encrypt"]}]}),
    }
    cases = {
        "DOWN": (f"{secure.url}/down", "redirects from https to http"),
        "LOOP": (f"{p.url}/loop", "redirects more than 5 times"),
        "FILE": (f"{p.url}/file", "not http:// or https://"),
        "LONG": (f"{p.url}/long", "exceeds 1024 KiB"),
        "ENCRYPTS": (f"{p.url}/encrypts", "no key for signatures"),
    }
    cases["HANGS"] = (f"{p.url}/hangs", "no response in time")
    listeners = {name: {URL: url, **trusting(d)} for name, (url, _) in cases.items()}
    listeners["HANGS"] |= {f"oauthbearer.sasl.login.{kind}.timeout.ms": 100 for kind in ("connect", "read")}
    b = start(ctx, p, listeners, name="unusable")
    for name, (_, words) in cases.items():
        logged(b, words)
        rejects(b, name, p.token("alice"), URL)
    check(f"\nsluice_oauth_listeners_without_keys {len(cases)}\n" in page(b, "/metrics")[1], "no metric counts them")
    b.stop()


def withdrawn_keys(ctx, p):
    """An outage keeps the keys, and an empty key set ends them."""
    p.pages["/changing"] = (200, {}, {"keys": p.published})
    often = {"sasl.oauthbearer.jwks.endpoint.refresh.ms": 100, "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms": 100}
    b, token = start(ctx, p, {"SASL": {URL: f"{p.url}/changing"}}, config=often, name="withdrawn"), p.token("alice")
    admits(b, "SASL", token)
    p.pages["/changing"] = (503, {}, {"keys": []})
    logged(b, "the previous keys stay in use")
    same((0, 200), (Session(b, "SASL").bearer(token)["ErrorCode"], page(b, "/readyz")[0]), "a login and /readyz during an outage")
    check("\nsluice_oauth_key_refresh_failures_total 0\n" not in page(b, "/metrics")[1], "no failure is counted")
    p.pages["/changing"] = (200, {}, {"keys": []})
    wait_until(lambda: Session(b, "SASL").bearer(token)["ErrorCode"], 60, "the end of the keys")
    same((503, "503 Service Unavailable: listener SASL has no signing keys from its OAuth provider\n"), page(b, "/readyz"), "/readyz")
    same(200, page(b, "/healthz")[0], "/healthz")
    check("no signing keys" in Cli(ctx, b.bootstrap).error("ready", "--timeout", "30s"), "sluice ready does not name the reason")
    p.pages["/changing"] = (200, {}, {"keys": p.published})
    admits(b, "SASL", token)
    same(200, page(b, "/readyz")[0], "/readyz with keys again")
    b.stop()


@contextlib.contextmanager
def proxy_to(port):
    """Yields its URL and the request lines that it got. It connects everybody to that port of loopback."""
    asked = []

    class Tunnel(socketserver.StreamRequestHandler):
        def handle(self):
            asked.append(self.rfile.readline().decode().strip())
            while self.rfile.readline().strip():
                pass
            with socket.create_connection(("127.0.0.1", port)) as onward, contextlib.suppress(OSError):
                self.wfile.write(b"HTTP/1.1 200 Connected\r\n\r\n")
                other = {self.connection: onward, onward: self.connection}
                while (ready := select.select(list(other), [], [], 60)[0]) and (data := ready[0].recv(65536)):
                    other[ready[0]].sendall(data)

    class Proxy(socketserver.ThreadingTCPServer):
        allow_reuse_address = True  # a free port may have connections in TIME_WAIT

    with Proxy(("127.0.0.1", free_port()), Tunnel) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}", asked
        finally:
            server.shutdown()


def environment(ctx, p, secure, d):
    """https_proxy, which loopback bypasses, and Java's trust store. Nothing listens at the remote URL, which means this machine."""
    remote, secure.published = f"0.0.0.0:{free_port()}", p.published
    with proxy_to(secure.server.server_port) as (proxy, asked):
        options = f"KAFKA_OPTS=-Xmx1g -Djavax.net.ssl.trustStore={d}/trust.p12 -Djavax.net.ssl.trustStorePassword='change it'"
        listeners = {"REMOTE": {URL: f"https://{remote}/keys"}, "LOCAL": {URL: f"{secure.url}/keys"}}
        b = start(ctx, p, listeners, [f"https_proxy={proxy}", options], name="environment")
        for listener in listeners:
            admits(b, listener, p.token("alice"))
        same({f"CONNECT {remote} HTTP/1.1"}, set(asked), "what the proxy was asked for")
        b.stop()


def client_certificate(ctx, p, secure, d):
    """The provider gets it, and a host that it redirects to does not."""
    shown = {}
    secure.pages["/own"] = lambda h: shown.update(own=bool(h.connection.getpeercert()))
    secure.pages["/other"] = lambda h: shown.update(other=bool(h.connection.getpeercert()))
    secure.pages["/away"] = (302, {"Location": f"https://localhost:{secure.server.server_port}/other"}, b"")
    stores = trusting(d, f'ssl.keystore.location="{d}/client.pem"')
    b = start(ctx, p, {n.upper(): {URL: f"{secure.url}/{n}", **stores} for n in ("own", "away")}, name="certificate")
    wait_until(lambda: len(shown) == 2, 60, "both requests for keys")  # a start waits only 5 s for them
    b.stop()
    same({"own": True, "other": False}, shown, "who was shown a certificate")


def without_libcurl(ctx, p):
    libraries = ctx.tmp / "libraries"
    libraries.mkdir()
    (libraries / "libcurl.so.4").write_bytes(b"")
    b = start(ctx, p, {"SASL": {}}, [f"LD_LIBRARY_PATH={libraries}"], name="no-curl")
    logged(b, "install the package libcurl4")
    same(503, page(b, "/readyz")[0], "/readyz")
    (libraries / "libcurl.so.4").unlink()
    admits(b, "SASL", p.token("alice"))
    b.stop()


def command_line(ctx, p, secure, d):
    secure.published = [secure.key("first")]
    b = start(ctx, secure, {"SASL": trusting(d)}, name="cli")
    usual = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER", "https.ca.location": d / "ca.crt"}
    usual |= {"sasl.oauthbearer.client.id": "app", "sasl.oauthbearer.client.secret": CLIENT_SECRET}

    def errors(path="/token", **settings):
        own = {"sasl.oauthbearer.token.endpoint.url": secure.url + path, **{k.replace("_", "."): v for k, v in settings.items()}}
        done = sluice(ctx, f"{b.host}:{b.ports['SASL']}", {**usual, **own}, "topic", "list")
        same(bool(done.returncode), bool(done.stderr), f"whether it fails: {done.stderr}")
        return done.stderr

    (d / "hashed").mkdir()
    (d / "hashed" / "ca.pem").write_text((d / "ca.crt").read_text())
    Authority(d, "third").run("openssl", "rehash", d / "hashed")
    secure.pages["/here"] = (307, {"Location": "/token"}, b"")
    secure.pages["/there"] = (307, {"Location": f"https://localhost:{secure.server.server_port}/token"}, b"")
    same(["", "", ""], [errors(), errors("/here"), errors(https_ca_location=d / "hashed")], "errors")
    same(("app", CLIENT_SECRET), secure.grants[-1], "the credentials")
    before = len(secure.grants)
    for got, words in (
        (errors("/there"), "credentials are not sent to another host"),
        (errors(https_ca_location=d / "other.crt"), "certificate is not trusted"),
        (errors(https_ca_location="", ssl_truststore_location=d / "ca.crt"), "inside sasl.jaas.config, or set https.ca.location"),
    ):
        check(words in got, f"want '{words}', got {got}")
    same(before, len(secure.grants), "requests that reached the token endpoint")
    got = errors(sasl_oauthbearer_client_secret="a:b+c", sasl_oauthbearer_header_urlencode="true")
    check("401: invalid_client: The secret [2J is wrong" in got, got)
    same("a:b+c", urllib.parse.unquote_plus(secure.grants[-1][1]), "the secret, decoded")
    b.stop()


def run(ctx):
    if ctx.upstream:
        return
    d = ctx.tmp / "certificates"
    ca = Authority(d)
    ca.issue("client", extension="subjectAltName=DNS:client.example")
    Authority(d, "other")
    pem = ca.issue("provider", extension="subjectAltName=DNS:localhost,IP:127.0.0.1,IP:0.0.0.0")
    ca.run("openssl", "pkcs12", "-export", "-in", pem, "-out", "trust.p12", "-passout", "pass:change it")
    with Provider(ctx) as p, Provider(ctx, pem, d / "ca.crt") as secure:
        for test in (usable, unusable, environment, client_certificate, command_line):
            ctx.results.run(f"oauth_providers/{test.__name__.replace('_', '-')}", lambda t=test: t(ctx, p, secure, d), ctx.logs)
        for test in (withdrawn_keys, without_libcurl):
            ctx.results.run(f"oauth_providers/{test.__name__.replace('_', '-')}", lambda t=test: t(ctx, p), ctx.logs)
