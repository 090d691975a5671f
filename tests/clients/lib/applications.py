"""The clients of lib/writers.py as applications that keep their producers, consumers and admin client through errors.

An application is one client's process, with default settings. Each line `ID CALL ARGUMENT...` of its input starts a call, at whose end
it prints `ID ok` or `ID ERROR`:

    send MODE TOPIC VALUE            with the producer of that mode, `defaults` or `idempotent`
    transact ID TOPIC VALUE [GROUP]  one transaction, aborted after an error. VALUE also becomes GROUP's offset, except in franz-go
    consume GROUP TOPIC              reads and commits; it ends only if the client gives up
    create TOPIC, delete TOPIC       a topic of two partitions with one replica
"""

import subprocess
import threading
from concurrent.futures import Future

from . import drivers


def command(client, deps, bootstrap):
    return {
        "java": drivers.tool(deps, "Application", bootstrap),
        "kafkajs": ["node", drivers.HERE / "node/application.js", deps / "node", bootstrap],
        "franz-go": [deps / "franz/driver", bootstrap, "application"],
        "sarama": [deps / "sarama/driver", bootstrap, "application"],
    }.get(client, [deps / "venv/bin/python", drivers.HERE / "py/application.py", client, bootstrap])


class Application:
    def __init__(self, ctx, client, bootstrap):
        self.client, self.log, self.calls, self.lock = client, ctx.tmp / f"{client}.log", [], threading.Lock()
        with self.log.open("w") as log:
            pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": log}
            self.proc = subprocess.Popen(command(client, ctx.deps, bootstrap), text=True, bufsize=1, **pipes)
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
