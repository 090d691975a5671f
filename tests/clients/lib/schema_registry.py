"""Sluice's schema registry: starts one, inside a broker or alone, and calls its REST API."""

import base64
import contextlib
import http.client
import json
import os
import signal
import subprocess
import urllib.parse

from . import batch, wire
from .findings import FINDINGS, asan_options
from .results import check, same
from .wait import free_port, wait_until

LIMIT = 120  # seconds
TOPIC = "_schemas"


def record(*fields, name="R", **more):
    """An Avro record in canonical form. A field is a name, for a string, or the field itself."""
    listed = [{"name": f, "type": "string"} if isinstance(f, str) else f for f in fields]
    return json.dumps({"type": "record", "name": name, **more, "fields": listed}, separators=(",", ":"))


def optional(name):
    return {"name": name, "type": "string", "default": ""}


def quote(subject):
    return urllib.parse.quote(subject, safe="")


class Api:
    """One connection. `user` is (name, password), and `tls` an SSLContext."""

    def __init__(self, port=None, user=None, tls=None):
        self.port, self.user, self.tls = port or free_port(), user, tls
        self.address = f"127.0.0.1:{self.port}"
        self.connection = self.headers = None

    def like(self, user=None):
        """Another connection to the same registry."""
        return Api(self.port, user, self.tls)

    def close(self):
        if self.connection:
            self.connection.close()
        self.connection = None

    def __del__(self):
        self.close()

    def send(self, method, path, body=None, headers=None):
        """The status and the text. A body that is not bytes or an iterator is sent as JSON."""
        headers = {"Content-Type": "application/vnd.schemaregistry.v1+json", **(headers or {})}
        if self.user:
            headers["Authorization"] = "Basic " + base64.b64encode(":".join(self.user).encode()).decode()
        if not self.connection:
            kind, more = (http.client.HTTPSConnection, {"context": self.tls}) if self.tls else (http.client.HTTPConnection, {})
            self.connection = kind("localhost" if self.tls else "127.0.0.1", self.port, timeout=LIMIT, **more)
        try:
            self.connection.request(method, path, json.dumps(body).encode() if isinstance(body, (dict, list)) else body, headers)
            response = self.connection.getresponse()
            self.headers = response.headers
            return response.status, response.read().decode()
        except (OSError, http.client.HTTPException) as e:
            self.close()
            raise OSError(f"{method} {path}: {e!r}") from e

    def attempt(self, method, path, body=None, headers=None):
        """The error code, 0 for a success, and the parsed body."""
        status, text = self.send(method, path, body, headers)
        got = json.loads(text)
        code = 0 if status == 200 else got["error_code"]
        same(status, int(str(code or 200)[:3]), f"status with error code {code}")
        return code, got

    def call(self, method, path, body=None, error=0, headers=None):
        """The body, or with an `error` the message."""
        code, got = self.attempt(method, path, body, headers)
        same(error, code, f"error code of {method} {path} ({str(got)[:500]})")
        return got["message"] if error else got

    def get(self, path, error=0):
        return self.call("GET", path, error=error)

    def delete(self, path, error=0):
        return self.call("DELETE", path, error=error)

    def put(self, path, error=0, **body):
        return self.call("PUT", path, body, error)

    def register(self, subject, schema, error=0, query="", **more):
        """The id, or with an `error` the message."""
        got = self.call("POST", f"/subjects/{quote(subject)}/versions{query}", {"schema": schema, **more}, error)
        return got if error else got["id"]

    def look_up(self, subject, schema, error=0, query="", **more):
        return self.call("POST", f"/subjects/{quote(subject)}{query}", {"schema": schema, **more}, error)

    def purge(self, subject):
        self.delete(f"/subjects/{quote(subject)}")
        self.delete(f"/subjects/{quote(subject)}?permanent=true")

    def metrics(self):
        lines = (line.rpartition(" ") for line in self.send("GET", "/metrics")[1].splitlines() if not line.startswith("#"))
        return {name.removeprefix("sluice_registry_"): int(value) for name, _, value in lines}

    def is_ready(self):
        with contextlib.suppress(OSError):
            return self.send("GET", "/readyz")[0] == 200
        return False

    def wait_ready(self):
        self.close()
        wait_until(self.is_ready, LIMIT, "the registry to be ready")
        return self


def broker_with_registry(ctx, config=None, name="broker"):
    """A broker that has started, and the Api of its registry, which is ready."""
    api = Api()
    return ctx.broker({"sluice.registry.listener": api.address, **(config or {})}, name), api.wait_ready()


@contextlib.contextmanager
def served(ctx, *args, api=None, env=None, ready=True):
    """Runs `sluice registry serve`, and yields its Api, with its `process`. Without `env` the port is chosen here."""
    api = api or Api()
    log = ctx.tmp / f"registry-{api.port}.log"
    command = [ctx.build / "sluice", "registry", "serve", *([] if env else ["--listen", api.address]), *map(str, args)]
    variables = {**os.environ, "ASAN_OPTIONS": asan_options("log_path=stderr"), "HOME": str(ctx.tmp), **(env or {})}
    with log.open("wb") as out, subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=out, env=variables) as process:
        api.process, api.log = process, log
        try:
            yield api.wait_ready() if ready else api
            process.send_signal(signal.SIGTERM)
            same(0, process.wait(LIMIT), f"exit status of the registry; {log.read_text()[-3000:]}")
        finally:
            process.kill()
    check(not FINDINGS.search(log.read_text()), log.read_text()[-3000:])


def stored(broker, topic=TOPIC):
    """The topic's records, as (key, value) in bytes."""
    found, offset = [], 0
    with wire.Connection(broker.host, broker.port) as c:
        while (got := c.fetch(topic, 0, offset)).high_watermark > offset:
            for head, raw in batch.batches(got.records):
                found += [(r.key, r.value) for r in batch.decode_records(head, raw)]
                offset = head.base_offset + head.last_delta + 1
    return found
