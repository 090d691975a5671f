"""The console's HTTP API, inside of a broker or as `sluice console serve`."""

import contextlib
import http.client
import json
import subprocess

from .results import same
from .wait import free_port


class Console:
    def __init__(self, port=None):
        self.port = port or free_port()
        self.address = f"127.0.0.1:{self.port}"
        self.url = f"http://{self.address}/"

    def request(self, method, path, body=None, headers=None):
        """Status, headers and body."""
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=60)) as c:
            c.request(method, path, body, headers or {})
            r = c.getresponse()
            return r.status, r.headers, r.read()

    def ask(self, name, bearer=None, status=200, fields=None, **body):
        sent = {"Content-Type": "application/json", **({"Authorization": f"Bearer {bearer}"} if bearer else {}), **(fields or {})}
        got, _, text = self.request("POST", f"/api/{name}", json.dumps(body), sent)
        same(status or got, got, f"status of {name} {str(body)[:200]} {fields}: {text[:300]}")
        return json.loads(text)


@contextlib.contextmanager
def served(program, bootstrap, *args):
    console = Console()
    command = [program, "console", "serve", "-b", bootstrap, "--listen", console.address, *args]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as proc:
        try:
            proc.stdout.readline()
            yield console
        finally:
            proc.terminate()
        same(0, proc.wait(60), "exit status of sluice console serve")
