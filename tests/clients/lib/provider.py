"""An identity provider on loopback: its keys at /keys, tokens for client credentials at /token."""

import base64
import http.server
import json
import ssl
import threading
import time
import urllib.parse

from .drivers import HERE, Driver
from .wait import free_port

AUDIENCE, ISSUER, CLIENT_SECRET = "kafka", "https://issuer.example", "client-s3cret"
ASSERTION = "e30.e30.c2lnbmVk"  # a JWT that stands for a client


def part(value):
    raw = value if isinstance(value, bytes) else json.dumps(value).encode()
    return base64.urlsafe_b64encode(raw).decode().rstrip("=")


def claims(user, **others):
    """A claim that is None is left out."""
    now = int(time.time())
    both = {"sub": user, "aud": AUDIENCE, "iss": ISSUER, "iat": now, "exp": now + 3600, **others}
    return {k: v for k, v in both.items() if v is not None}


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def respond(self, status, headers, body):
        body = body if isinstance(body, bytes) else json.dumps(body).encode()
        self.send_response(status)
        for name, value in {"Content-Type": "application/json", "Content-Length": len(body), **headers}.items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(body)

    def serve_page(self):
        """False: the usual response follows."""
        page = self.server.provider.pages.get(self.path)
        if callable(page):
            page(self)
        elif page:
            self.respond(*page)
        return isinstance(page, tuple)

    def do_GET(self):
        provider = self.server.provider
        provider.fetches += 1
        provider.answers.wait(60)
        if self.serve_page():
            return
        body = json.dumps({"keys": provider.published}).encode()
        self.send_response(200)
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
        for piece in (body[:7], body[7:], b""):
            self.wfile.write(b"%x\r\n%s\r\n" % (len(piece), piece))

    def do_POST(self):
        provider = self.server.provider
        form = self.rfile.read(int(self.headers["Content-Length"]))
        provider.forms.append(dict(urllib.parse.parse_qsl(form.decode())))
        if self.serve_page():
            return
        if provider.failures:
            self.respond(provider.failures.pop(0), {}, {})
            return
        if "Authorization" not in self.headers:
            good = ASSERTION in provider.forms[-1].values()
            self.respond(200 if good else 401, {}, {"access_token": provider.token("app")} if good else {})
            return
        user, secret = base64.b64decode(self.headers["Authorization"].split()[1]).decode().split(":")
        provider.grants.append((user, secret))
        good = secret == CLIENT_SECRET and b"grant_type=client_credentials" in form
        token = provider.token(user, exp=int(time.time()) + provider.life_s)
        refusal = {"error": "invalid_client", "error_description": "The secret\x1b[2J is wrong"}
        self.respond(200 if good else 401, {}, {"access_token": token} if good else refusal)

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    def handle_error(self, *_):
        """Clients that give up, or distrust the certificate, are part of the tests."""


class Provider:
    """With `pem`, a file of key and certificate, it speaks TLS; with `clients_ca` it asks for client certificates. It hangs while
    `answers` is cleared. `pages` has, by path, (status, headers, body), or a function of the handler, run before the usual response."""

    def __init__(self, ctx, pem=None, clients_ca=None):
        self.signer = Driver("issuer", ["node", str(HERE / "node" / "issuer.js")], ctx.tmp / "issuer.log")
        self.published, self.fetches, self.life_s = [], 0, 3600
        self.pages, self.grants = {}, []
        self.forms, self.failures = [], []  # of the requests for tokens so far; the statuses of the next ones
        self.answers = threading.Event()
        self.answers.set()
        self.published.append(self.key("first"))
        self.server = Server(("127.0.0.1", free_port()), Handler)
        self.server.provider = self
        if pem:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(pem)
            if clients_ca:
                context.load_verify_locations(clients_ca)
                context.verify_mode = ssl.CERT_OPTIONAL
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        self.url = f"{'https' if pem else 'http'}://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.answers.set()
        self.server.shutdown()
        self.server.server_close()
        self.signer.close()

    def key(self, kid, kind="RSA"):
        return self.signer.call("key", kid=kid, kind=kind)["jwk"]

    def signed(self, body, by="first", alg="RS256", **header):
        text = f"{part({'alg': alg, 'kid': by, **header})}.{part(body)}"
        return f"{text}.{self.signer.call('sign', kid=by, alg=alg, text=text)['signature']}"

    def token(self, user, **others):
        return self.signed(claims(user, **others))

    def settings(self):
        """Of a broker that trusts it."""
        return {
            "sasl.oauthbearer.jwks.endpoint.url": f"{self.url}/keys",
            "sasl.oauthbearer.expected.audience": f"other, {AUDIENCE}",
            "sasl.oauthbearer.expected.issuer": ISSUER,
        }
