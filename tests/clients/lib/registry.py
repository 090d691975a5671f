"""A schema registry on loopback: as much of Confluent's REST API as serializers and readers use."""

import base64
import http.server
import json
import os
import ssl
import threading
import urllib.parse
import uuid

from .provider import Server
from .wait import free_port


def have_decoder(ctx, name):
    """Sanitized builds have no sluice-decode; their programs find that of the release build on PATH."""
    if not any((d / "sluice-decode").exists() for d in (ctx.build, ctx.deps)):
        ctx.results.skip(name, "sluice-decode is not built: it needs libprotoc-dev")
        return False
    os.environ["PATH"] += f":{ctx.deps}"
    return True


def framed(schema_id, data):
    return b"\0" + schema_id.to_bytes(4, "big") + data


class Handler(http.server.BaseHTTPRequestHandler):
    def serve(self):
        r = self.server.registry
        url = urllib.parse.urlsplit(self.path)
        path = [urllib.parse.unquote(p) for p in url.path.split("/")[1:]]
        sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        r.requests.append(self.path)
        r.responds.wait()
        if r.fails:
            status, found = 500, {"error_code": 50001, "message": "Error in the backend data store"}
        elif r.user and self.headers.get("Authorization") != f"Basic {base64.b64encode(r.user.encode()).decode()}":
            status, found = 401, {"error_code": 401, "message": "Unauthorized"}
        elif found := r.find(path, json.loads(sent) if sent else None, dict(urllib.parse.parse_qsl(url.query)).get("subject")):
            status = 200
        else:
            status, found = 404, {"error_code": 40403, "message": r.not_found}
        body = json.dumps(found).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = serve

    def log_message(self, *_):
        pass


class Registry:
    """With `pem`, a file of key and certificate, it speaks TLS; `user` is NAME:PASSWORD. It hangs while `responds` is cleared."""

    def __init__(self, pem=None, user=None, schemas=None):
        self.user, self.schemas, self.requests = user, [] if schemas is None else schemas, []
        self.not_found = "Schema not found"
        self.linked = []  # schemas of other contexts, whose subjects begin with :.NAME: and whose ids may be any
        self.objections = []  # to any schema that is checked
        self.fails = False  # every request gets status 500
        self.strict = False  # an id is not found under a subject that does not have it
        self.responds = threading.Event()
        self.responds.set()
        self.server = Server(("127.0.0.1", free_port()), Handler)
        self.server.registry = self
        if pem:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(pem)
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        self.url = f"{'https' if pem else 'http'}://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.responds.set()
        self.server.shutdown()
        self.server.server_close()

    def add(self, schema, subject="s", **more):
        """Returns its id."""
        text = schema if isinstance(schema, str) else json.dumps(schema)
        known = [s for s in self.schemas if s["subject"] == subject]
        if again := next((s for s in known if s["schema"] == text), None):
            return again["id"]
        number = len(self.schemas) + 1
        names = {"subject": subject, "version": len(known) + 1, "id": number, "guid": str(uuid.uuid4())}
        self.schemas.append({**more, **names, "schema": text})
        return number

    def find(self, path, posted, subject):
        if path[0] == "compatibility":  # as in registries that check only against one version
            return path[-1] == "latest" and {"is_compatible": not self.objections, "messages": self.objections}
        if path in (["config"], ["subjects"]):
            return sorted({s["subject"] for s in self.schemas}) if path == ["subjects"] else {"compatibilityLevel": "BACKWARD"}
        if posted:
            return self.schemas[self.add(**{**posted, "subject": path[1]}) - 1]
        every = self.schemas + self.linked
        if len(path) == 3 and path[0] == "schemas":
            has_id = [s for s in every if str(s.get(path[1][:-1])) == path[2]]
            under = [s for s in has_id if s["subject"].split(":")[-1] == subject]
            others = [] if subject and self.strict else [s for s in has_id if s not in self.linked]
            return next(iter(under + others), None)
        versions = [s for s in every if path[:3] == ["subjects", s["subject"], "versions"]]
        if len(path) == 3:
            return [s["version"] for s in versions]
        return next((s for s in reversed(versions) if path[3:] in ([str(s["version"])], ["latest"])), None)
