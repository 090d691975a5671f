"""The console's HTTP API, inside of a broker or as `sluice console serve`."""

import contextlib
import http.client
import json
import os
import pathlib
import subprocess
import urllib.parse

from .results import same
from .wait import free_port, wait_until


def connection(address, tls):
    return http.client.HTTPSConnection(address, timeout=60, context=tls) if tls else http.client.HTTPConnection(address, timeout=60)


def fetch(url, tls=None, headers=None):
    """Status and text of a GET; `tls` is a context."""
    parts = urllib.parse.urlsplit(url)
    with contextlib.closing(connection(parts.netloc, tls)) as c:
        c.request("GET", parts.path, headers=headers or {})
        r = c.getresponse()
        return r.status, r.read().decode()


class Console:
    def __init__(self, port=None, tls=None):
        self.tls = tls
        self.port = port or free_port()
        self.address = f"127.0.0.1:{self.port}"
        self.url = f"http://{self.address}/"

    def request(self, method, path, body=None, headers=None):
        """Status, headers and body."""
        with contextlib.closing(connection(self.address, self.tls)) as c:
            c.request(method, path, body, headers or {})
            r = c.getresponse()
            return r.status, r.headers, r.read()

    def ask(self, name, /, bearer=None, status=200, fields=None, **body):
        sent = {"Content-Type": "application/json", **({"Authorization": f"Bearer {bearer}"} if bearer else {}), **(fields or {})}
        got, _, text = self.request("POST", f"/api/{name}", json.dumps(body), sent)
        same(status or got, got, f"status of {name} {str(body)[:200]} {fields}: {text[:300]}")
        return json.loads(text)


def keep_up(broker):
    """Gives the console of a broker that has just started the broker's own priority, if this user may. On a busy machine the console's
    thread, and the decoder that inherits its niceness, would otherwise get too little CPU time to meet their own time limits."""
    tasks = pathlib.Path(f"/proc/{broker.pid}/task")

    def lowered():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # another thread has ended
            threads = [int(t.name) for t in tasks.iterdir() if (t / "comm").read_text() == "console\n"]
            return next((t for t in threads if usual == 19 or os.getpriority(os.PRIO_PROCESS, t) > usual), None)
        return None

    usual = os.getpriority(os.PRIO_PROCESS, broker.pid)
    with contextlib.suppress(PermissionError):
        os.setpriority(os.PRIO_PROCESS, wait_until(lowered, 60, "the console's thread to lower its priority"), usual)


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
