"""The clients of lib/writers.py as applications that keep their producers, consumers and admin client through errors.

An application is one client's process, with default settings. Each line `ID CALL ARGUMENT...` of its input starts a call, at whose end
it prints `ID ok` or `ID ERROR`:

    send MODE TOPIC VALUE            with the producer of that mode, `defaults` or `idempotent`
    transact ID TOPIC VALUE [GROUP]  one transaction, aborted after an error. VALUE also becomes GROUP's offset, except in NO_OFFSETS
    consume GROUP TOPIC              reads and commits; it ends only if the client gives up
    create TOPIC, delete TOPIC       a topic of two partitions with one replica; not in MORE_CLIENTS

With APPLICATION_CA_FILE in its environment it uses TLS, and trusts that authority.
"""

import os
import subprocess
import threading
from concurrent.futures import Future

from . import drivers

MORE_CLIENTS = {"kafka-javascript": "native", "platformatic": "platformatic"}  # and their parts of tests/clients/setup
NO_OFFSETS = ("franz-go", "platformatic")


def command(client, deps, bootstrap):
    if part := {"kafkajs": "node", **MORE_CLIENTS}.get(client):
        return ["node", drivers.HERE / "node/application.js", client, deps / part, bootstrap]
    return {
        "java": drivers.tool(deps, "Application", bootstrap),
        "franz-go": [deps / "franz/driver", bootstrap, "application"],
        "sarama": [deps / "sarama/driver", bootstrap, "application"],
    }.get(client, [deps / "venv/bin/python", drivers.HERE / "py/application.py", client, bootstrap])


class Application:
    def __init__(self, ctx, client, bootstrap, ca_file=""):
        self.client, self.log, self.calls, self.lock = client, ctx.tmp / f"{client}.log", [], threading.Lock()
        # A call of kafka-javascript that hangs keeps a thread, of which Node.js has four.
        env = os.environ | {"APPLICATION_CA_FILE": str(ca_file), "UV_THREADPOOL_SIZE": "32"}
        with self.log.open("a") as log:
            pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": log, "text": True, "bufsize": 1}
            # A busy machine shares its CPU by sessions, and each broker has one.
            self.proc = subprocess.Popen(command(client, ctx.deps, bootstrap), env=env, start_new_session=True, **pipes)
        threading.Thread(target=self.read_results, daemon=True).start()

    def read_results(self):
        for line in self.proc.stdout:
            number, result = line.rstrip().split(" ", 1)
            self.calls[int(number)].set_result(result)
        for call in self.calls:
            if not call.done():
                call.set_result(f"the process has ended: see {self.log}")

    def start(self, *words):
        """Returns a Future of "ok" or the error. Any thread."""
        with self.lock:
            self.calls.append(Future())
            print(len(self.calls) - 1, *words, file=self.proc.stdin)
            return self.calls[-1]

    def close(self):
        self.proc.kill()
        self.proc.wait()
