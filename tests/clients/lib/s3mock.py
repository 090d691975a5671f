"""An S3 server in memory, on loopback. It checks signatures, clocks and MD5 as AWS does, and misbehaves on request.

As a program (`python3 -m lib.s3mock` in tests/clients) it prints its endpoint, and then evaluates each line of its input as Python, with
`mock` for itself and `issuer` for a service of temporary credentials, and prints the result. It ends with its input.
"""

import base64
import calendar
import collections
import contextlib
import dataclasses
import http.server
import json
import re
import secrets
import socket
import ssl
import sys
import threading
import time
import urllib.parse
from xml.sax.saxutils import escape

from . import s3
from .wait import free_port

AUTHORIZATION = re.compile(r"AWS4-HMAC-SHA256 Credential=([^/]+)/(\d{8})/([^/]+)/s3/aws4_request, ?SignedHeaders=(.+), ?Signature=(\w+)")
PIECE = 256 << 10

Request = collections.namedtuple("Request", "op key range target host access_key")


class Refusal(Exception):
    def __init__(self, status, code, headers=None, **fields):
        super().__init__(code)
        self.response = status, headers or {}, document("Error", Code=code, Message=f"The mock says {code}.", **fields)


def elements(**fields):
    return "".join(f"<{name}>{escape(str(value))}</{name}>" for name, value in fields.items())


def document(root, inner="", **fields):
    return f'<?xml version="1.0" encoding="UTF-8"?>\n<{root}>{elements(**fields)}{inner}</{root}>'.encode()


@dataclasses.dataclass
class Fault:
    """Meets the requests with that `op` (get, put, list, delete; None: all) whose key or prefix contains `key`."""

    op: str = None
    key: str = ""
    times: int = None  # how many; None: until heal()
    skip: int = 0  # after letting so many pass
    lands: bool = False  # a put or delete takes effect all the same
    response: tuple = None  # status, headers, body
    hangs: bool = False
    after_bytes: int = None  # of the body, in either direction; then the connection hangs or is closed
    hits: int = 0
    healed: threading.Event = dataclasses.field(default_factory=threading.Event)


class Listener(http.server.ThreadingHTTPServer):
    request_queue_size = 1024

    def __init__(self, port, handler, owner, tls=None, host="127.0.0.1"):
        super().__init__((host, port), handler)
        self.owner, self.tls, self.open = owner, tls, set()
        threading.Thread(target=self.serve_forever, args=(0.1,), daemon=True).start()

    def finish_request(self, request, client_address):
        request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with contextlib.suppress(OSError), self.tls.wrap_socket(request, server_side=True) if self.tls else request as connection:
            self.open.add(connection)
            try:
                super().finish_request(connection, client_address)
            finally:
                self.open.discard(connection)

    def disconnect(self):
        for connection in self.open.copy():
            with contextlib.suppress(OSError):
                socket.socket.shutdown(connection, socket.SHUT_RDWR)

    def stop(self):
        self.shutdown()
        self.server_close()
        self.disconnect()


class Quiet(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def send_head(self, status, headers, length):
        self.send_response(status)
        for name, value in {"Content-Length": length, **headers}.items():
            self.send_header(name, str(value))
        self.end_headers()

    def do_GET(self):
        self.serve()

    do_PUT = do_POST = do_DELETE = do_GET


class Handler(Quiet):
    def setup(self):
        super().setup()
        self.mock = self.server.owner
        with self.mock.lock:
            self.mock.connections += 1

    def handle_expect_100(self):
        return True  # read_body continues it

    def pieces(self, n):
        """The ranges in which a body of n bytes is moved, up to where the fault ends it."""
        limit = n if self.fault.after_bytes is None or self.fault.lands else min(n, self.fault.after_bytes)
        for at in range(0, limit, PIECE):
            yield at, min(limit, at + PIECE)
        if limit < n:
            self.give_up()

    def give_up(self):
        if self.fault.hangs:
            self.fault.healed.wait()
        raise ConnectionAbortedError

    def read_body(self):
        self.mock.expectations += "Expect" in self.headers
        if self.headers.get("Expect") and self.mock.continues:
            super().handle_expect_100()
        n, self.unread = self.unread, 0
        self.connection.settimeout(self.mock.silence)
        try:
            body = b"".join(self.rfile.read(end - at) for at, end in self.pieces(n))
        except TimeoutError:
            self.mock.dropped += 1
            raise ConnectionAbortedError from None
        self.connection.settimeout(None)
        if len(body) < n:
            raise ConnectionAbortedError
        return body

    def parse(self):
        url = urllib.parse.urlsplit(self.path)
        self.resource = urllib.parse.unquote(url.path)
        self.query = urllib.parse.parse_qsl(url.query, keep_blank_values=True)
        host = self.headers.get("Host", "")
        virtual = re.fullmatch(r"(.+)\.localhost(:\d+)?", host)
        self.bucket, _, key = (virtual[1] + self.resource if virtual else self.resource[1:]).partition("/")
        op = "list" if self.command == "GET" and not key else self.command.lower()
        self.signed = AUTHORIZATION.fullmatch(self.headers.get("Authorization", ""))
        self.unread = int(self.headers.get("Content-Length", 0))
        key = key or dict(self.query).get("prefix", "")
        return Request(op, key, self.headers.get("Range"), self.path, host, self.signed and self.signed[1])

    def authenticate(self):
        mock = self.mock
        if not self.signed:
            raise Refusal(403, "AccessDenied")
        access_key, _, region, names, signature = self.signed.groups()
        if region != mock.region:
            raise Refusal(400, "AuthorizationHeaderMalformed", Region=mock.region)
        if access_key not in mock.credentials:
            raise Refusal(403, "InvalidAccessKeyId", AWSAccessKeyId=access_key)
        secret, token, expiry = mock.credentials[access_key]
        headers = {name: self.headers.get(name, "") for name in names.split(";")}
        required = {n.lower() for n in self.headers if n.lower().startswith("x-amz-")} | {"host", "x-amz-date", "x-amz-content-sha256"}
        if required - set(headers):
            raise Refusal(403, "AccessDenied")
        if abs(calendar.timegm(time.strptime(headers["x-amz-date"], s3.TIME_FORMAT)) - time.time() - mock.skew) > 900:
            raise Refusal(403, "RequestTimeTooSkewed")
        # AWS quotes the signed headers in these responses, the token included.
        if signature != s3.signature(secret, region, self.command, self.resource, self.query, headers):
            raise Refusal(403, "SignatureDoesNotMatch", CanonicalRequest=headers)
        if self.headers.get("x-amz-security-token") != token:
            raise Refusal(400, "InvalidToken", Token=headers)
        if expiry and expiry < time.time():
            raise Refusal(400, "ExpiredToken", Token=token)
        if self.bucket not in mock.buckets:
            raise Refusal(404, "NoSuchBucket")

    def op_get(self, q):
        data = self.mock.objects.get(q.key)
        if data is None:
            raise Refusal(404, "NoSuchKey")
        if not q.range:
            return 200, {}, data
        first, last = (int(x) for x in q.range.removeprefix("bytes=").split("-"))
        if first >= len(data):
            raise Refusal(416, "InvalidRange")
        last = min(last, len(data) - 1)
        if self.mock.whole_objects and (first, last) == (0, len(data) - 1):
            return 200, {}, data
        return 206, {"Content-Range": f"bytes {first}-{last}/{len(data)}"}, memoryview(data)[first : last + 1]

    def op_put(self, q):
        if "Content-Length" not in self.headers:
            raise Refusal(411, "MissingContentLength")
        if any(self.headers.get(name) != value for name, value in self.mock.put_policy.items()):
            raise Refusal(403, "AccessDenied")
        data = self.read_body()
        if self.headers.get("Content-MD5") != s3.md5_base64(data):
            raise Refusal(400, "BadDigest")
        self.mock.put(q.key, data)
        return 200, {}, b""

    def op_delete(self, q):
        self.mock.delete(q.key)
        return 204, {}, b""

    def op_list(self, q):
        query = dict(self.query)
        if query.get("list-type") != "2":
            raise Refusal(501, "NotImplemented")
        token = query.get("continuation-token")
        after = base64.b64decode(token[3:]).decode() if token else query.get("start-after", "")
        place = (lambda key: key.split("/")) if self.mock.by_folder else str
        rest = sorted(((key, size) for key, size in self.mock.list(q.key).items() if place(key) > place(after)), key=lambda e: place(e[0]))
        page, more = rest[: self.mock.page], len(rest) > self.mock.page
        encoded = query.get("encoding-type") == "url"
        inner = "".join(f"<Contents>{elements(Key=s3.quote(key, '/') if encoded else key, Size=size)}</Contents>" for key, size in page)
        if encoded:
            inner += elements(EncodingType="url")
        if more:
            inner += elements(NextContinuationToken="+/=" + base64.b64encode(page[-1][0].encode()).decode())
        return 200, {}, document("ListBucketResult", inner, Name=self.bucket, KeyCount=len(page), IsTruncated=str(more).lower())

    def execute(self, q):
        try:
            self.authenticate()
            return getattr(self, f"op_{q.op}")(q)
        except Refusal as refusal:
            return refusal.response

    def serve(self):
        q = self.parse()
        self.fault = fault = self.mock.begin(q)
        try:
            time.sleep(self.mock.delay)
            silent = fault.hits and not fault.response and (fault.after_bytes is None or q.op in ("put", "delete"))
            passes = not fault.hits or fault.lands or (fault.after_bytes is not None and q.op != "delete")
            if silent and q.op == "put" and not fault.lands and fault.after_bytes is not None:
                self.read_body()
                self.give_up()
            response = self.execute(q) if passes else None
            if silent:
                self.give_up()
            if self.unread and not self.headers.get("Expect"):
                self.read_body()
        finally:
            self.mock.end(q)
        status, headers, body = fault.response or response
        self.send_head(status, {**headers, **({"Connection": "close"} if self.unread else {})}, len(body))
        for at, end in self.pieces(len(body)):
            self.wfile.write(body[at:end])


class S3Mock(s3.Server):
    """`with S3Mock() as store:`. `pem` is a certificate with its key, for HTTPS. These attributes may be changed at any time:

    delay        seconds before each response
    page         keys in a page of a listing
    skew         seconds by which its clock is ahead
    silence      seconds after which it drops a request whose body does not go on, and counts it in `dropped`; None: never
    by_folder    it lists as SeaweedFS does, "a/" before "a-b/"
    continues    it sends `100 Continue`, unlike R2; `expectations` counts the uploads that have asked for it
    whole_objects  it responds with 200 to a range that covers the object, as Backblaze does
    put_policy   headers and their values, without which a put is denied
    region, buckets, credentials
    """

    def __init__(self, page=1000, pem=None, port=None, host=s3.Server.host):
        self.host = host
        self.delay, self.page, self.skew = 0.0, page, 0
        self.silence, self.dropped = None, 0
        self.continues, self.expectations, self.whole_objects = True, 0, False
        self.buckets, self.by_folder, self.put_policy = {s3.BUCKET}, False, {}
        self.credentials = {s3.ACCESS_KEY: (s3.SECRET_KEY, None, None)}  # secret, session token, time of expiry
        self.objects, self.faults, self.lock = {}, [], threading.Lock()
        self.requests, self.connections = [], 0  # all so far
        self.in_flight, self.peak = collections.Counter(), collections.Counter()  # until the response begins; by op, and "all"
        self.port, self.listener, self.tls = free_port() if port is None else port, None, None
        if pem:
            self.scheme, self.tls = "https", ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            self.tls.load_cert_chain(pem)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.kill()

    def start(self):
        self.listener = Listener(self.port, Handler, self, self.tls, self.host)
        self.port = self.listener.server_port

    def kill(self):
        """Connections are refused until start(). The objects stay."""
        if self.listener:
            self.listener.stop()
        self.listener = None
        self.heal()

    # These reach the objects directly, whatever faults there are.
    def get(self, key):
        return self.objects[key]

    def put(self, key, data):
        self.objects[key] = data

    def delete(self, key):
        self.objects.pop(key, None)

    def list(self, prefix=""):
        return {key: len(data) for key, data in sorted(self.objects.copy().items()) if key.startswith(prefix)}

    def count(self, op=None):
        return sum(op in (None, q.op) for q in self.requests)

    # Each of these takes the fields of Fault, and returns one. The first that matches a request applies.
    def add(self, **fields):
        self.faults.append(fault := Fault(**fields))
        return fault

    def fail(self, status=503, code="SlowDown", headers=None, **which):
        return self.add(response=Refusal(status, code, headers).response, **which)

    def respond(self, status, body, headers=None, **which):
        return self.add(response=(status, headers or {}, body), **which)

    def hang(self, **which):
        """Stays silent until heal(), and then closes the connection."""
        return self.add(hangs=True, **which)

    def break_off(self, **which):
        """Closes the connection: without a response, or `after_bytes` of the body."""
        return self.add(**which)

    def heal(self):
        with self.lock:
            faults, self.faults = self.faults, []
        for fault in faults:
            fault.healed.set()

    def begin(self, q):
        with self.lock:
            self.requests.append(q)
            self.in_flight.update((q.op, "all"))
            self.peak |= self.in_flight
            for fault in self.faults:
                if fault.op in (None, q.op) and fault.key in q.key and fault.hits != fault.times:
                    if not fault.skip:
                        fault.hits += 1
                        return fault
                    fault.skip -= 1
        return Fault()

    def end(self, q):
        with self.lock:
            self.in_flight.subtract((q.op, "all"))


class IssuerHandler(Quiet):
    def page(self, issuer, body):
        route = self.command, self.path
        if route == ("POST", "/"):
            form = dict(urllib.parse.parse_qsl(body.decode()))
            expected = {"Action": "AssumeRoleWithWebIdentity", "RoleArn": issuer.ROLE, "WebIdentityToken": issuer.token}
            if not expected.items() <= form.items() or not form.get("RoleSessionName"):
                return 400, document("ErrorResponse", f"<Error>{elements(Code='InvalidIdentityToken', Message='Not this one.')}</Error>")
            inner = f"<Credentials>{elements(**issuer.issue('SessionToken'))}</Credentials>"
            action = expected["Action"]
            return 200, document(f"{action}Response", f"<{action}Result>{inner}</{action}Result>")
        if route == ("GET", "/container"):
            return (200, json.dumps(issuer.issue("Token")).encode()) if self.headers.get("Authorization") == issuer.token else (401, b"")
        if route == ("PUT", "/latest/api/token"):
            return (200, issuer.token.encode()) if self.headers.get("X-aws-ec2-metadata-token-ttl-seconds") else (400, b"")
        if self.headers.get("X-aws-ec2-metadata-token") != issuer.token:
            return 401, b""
        if route == ("GET", "/latest/meta-data/iam/security-credentials/"):
            return 200, b"broker-role\n"
        if route == ("GET", "/latest/meta-data/iam/security-credentials/broker-role"):
            return 200, json.dumps({"Code": "Success", **issuer.issue("Token")}, indent=2).encode()
        return 404, b""

    def serve(self):
        issuer = self.server.owner
        issuer.requests += 1
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, body = issuer.response or self.page(issuer, body)
        self.send_head(status, {}, len(body))
        self.wfile.write(body)


class Issuer:
    """Issues temporary credentials for a mock: as STS and the instance metadata service at `endpoint`, as a container's at /container."""

    ROLE = "arn:aws:iam::123456789012:role/broker"

    def __init__(self, mock, port=None):
        self.mock, self.lifetime, self.token = mock, 3600, "proof+of/identity="
        self.requests, self.issued, self.response = 0, 0, None  # `response`: status and body, in place of all others
        self.listener = Listener(free_port() if port is None else port, IssuerHandler, self)
        self.endpoint = f"http://127.0.0.1:{self.listener.server_port}"

    def issue(self, token_name):
        self.issued += 1
        key, secret, expiry = f"temporary{self.issued}", f"s3cret{secrets.token_hex(16)}", int(time.time() + self.lifetime)
        token = "s3cret" + base64.b64encode(secrets.token_bytes(1000)).decode()
        self.mock.credentials[key] = secret, token, expiry
        ends = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(expiry))
        return {"AccessKeyId": key, "SecretAccessKey": secret, token_name: token, "Expiration": ends}


def main():
    with S3Mock(pem=sys.argv[1] if sys.argv[1:] else None, port=0) as mock:
        names = {"mock": mock, "issuer": Issuer(mock, port=0)}
        print(mock.endpoint, flush=True)
        for line in sys.stdin:
            try:
                code = compile(line, "input", "eval")
            except SyntaxError:
                code = compile(line, "input", "exec")
            print(eval(code, names), flush=True)


if __name__ == "__main__":
    main()
