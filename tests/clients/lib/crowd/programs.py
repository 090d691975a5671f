"""The client processes of a crowd: `sluice bench`, and Java and librdkafka with default settings.

java/Crowd.java and py/crowd.py take BOOTSTRAP CA_FILE CLIENT..., where CA_FILE is empty without TLS and a client is
NAME,KIND,TOPIC,BYTES,RATE,PAUSE_S. A producer's keys are #NAME:0, #NAME:1 and so on. Several times a second the program prints a line of
NAME=COUNT: the records that a producer had acknowledged, or the different keys of that form that a group has read. The first line of
input starts the `late` consumers. After the second, producers flush and report NAME.done=1, and nobody pauses. Any error ends the program.
"""

import json
import subprocess
import threading
import time
from collections import namedtuple

from ..bench_status import ignoring_checks
from ..broker import HERE
from ..jvm import ERRORS_ONLY, SHORT_LIVED, java_command
from ..results import check
from .site import REQUEST_TIMEOUT_S

Client = namedtuple("Client", "name kind topic bytes rate pause_s", defaults=(0, 0, 0))
WRITERS = ("producer", "transactional")
STALL_S = 2 * REQUEST_TIMEOUT_S  # after a restart the libraries back off, and a rebalance may wait for a session of 45 s


class Program:
    def __init__(self, site, name, command, stdout=None):
        self.site, self.name, self.log = site, name, site.ctx.tmp / f"{name}.log"
        self.spawn(command, stdout)

    def spawn(self, command, stdout=None):
        """Linux divides the CPU among sessions. In a shared one, the libraries' hundreds of threads would starve the other clients."""
        with open(self.log, "wb") as log:
            self.proc = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=stdout or log, stderr=log, text=True,
                                         cwd=self.site.ctx.tmp, start_new_session=True)

    def tail(self, lines=12):
        return "\n".join(line[:300] for line in self.log.read_text(errors="replace").splitlines()[-lines:])

    def close(self):
        self.proc.kill()
        self.proc.wait()


class Bench(Program):
    """One run of `sluice bench`. `keys` are its arguments, separated by spaces."""

    def __init__(self, site, name, keys):
        self.keys, self.json = keys, site.ctx.tmp / f"{name}.json"
        command = [site.ctx.build / "sluice", "bench", "-b", site.crowd_bootstrap, "-j", self.json, *keys.split()]
        if site.ca:
            properties = site.ctx.tmp / f"{name}.properties"
            properties.write_text(f"security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={site.ca.crt}\n")
            command += ["-X", properties]
        super().__init__(site, name, [*command, f"drain.s={STALL_S}"])

    def __str__(self):
        return f"{self.name}: sluice bench {self.keys}" + (f"\n{self.tail(3)}" if self.proc.poll() is None else " (has ended)")

    def await_start(self):
        self.site.until(lambda: "p99" in self.tail() or self.proc.poll() is not None, f"{self.name} to start")

    def finish(self, restarted=False):
        """No request may have failed or timed out, and only a restart may have closed a connection. Returns the longest wait in s."""
        self.site.until(lambda: self.proc.poll() is not None, f"{self.name} to end")
        check(ignoring_checks(self.proc.returncode) == 0, f"{self.name} has exited with {self.proc.returncode}:\n{self.tail()}")
        result = json.loads(self.json.read_text())
        totals, longest = result["totals"], result["service_us"]["max"] / 1e6
        faults = sum(result["faults"].values()) + sum(result["faults_after_end"].values())
        if not (faults or totals["made"]) and 0 < result["plan"]["duration.s"] < REQUEST_TIMEOUT_S / 2:
            # On a busy machine a short run can end before its clients have connected.
            self.spawn([*self.proc.args, f"duration.s={2 * result['plan']['duration.s']}"])
            return self.finish(restarted)
        check(not faults and 0 < totals["made"] == totals["acked"], f"{self.name} has failed requests: {totals}\n{self.tail()}")
        check(restarted or not result["outages"]["reconnects"], f"{self.name} has lost connections: {result['outages']}")
        check(restarted or longest < REQUEST_TIMEOUT_S, f"a request of {self.name} took {longest:.1f} s")
        return longest


class Library(Program):
    def __init__(self, site, name, clients):
        deps = site.ctx.deps
        tuning = ["-XX:+UseSerialGC"] if site.ca else SHORT_LIVED  # only the optimizing compiler uses the processor's AES instructions
        java = java_command(deps, ["-Xms128m", "-Xmx2g", *tuning, ERRORS_ONLY], "Crowd")
        program = java if name == "java" else [deps / "venv/bin/python", HERE / "py/crowd.py"]
        arguments = [site.crowd_bootstrap, site.ca.crt if site.ca else "", *(",".join(map(str, c)) for c in clients)]
        super().__init__(site, name, program + arguments, subprocess.PIPE)
        self.clients, self.counts, self.advanced_at = clients, {}, {}
        self.writers = [c for c in clients if c.kind in WRITERS]
        threading.Thread(target=self.read_counts, daemon=True).start()
        site.watches.append(self.watch)

    def __str__(self):
        counts = " ".join(f"{c.name}={self.count(c)}" for c in self.clients)
        return f"{self.name}: {counts}\n{self.tail(5)}".rstrip()

    def read_counts(self):
        for line in self.proc.stdout:
            counts = {name: int(count) for name, _, count in (pair.partition("=") for pair in line.split()) if count}
            self.advanced_at |= {name: time.monotonic() for name in counts if counts[name] != self.counts.get(name)}
            self.counts = counts

    def count(self, client):
        return self.counts.get(client.name, 0)

    def has_flushed(self, client):
        return f"{client.name}.done" in self.counts

    def watch(self):
        if self.proc.poll() is not None:
            check(False, f"{self.name} has exited with {self.proc.returncode}:\n{self.tail(25)}")
        ending = any(map(self.has_flushed, self.writers))
        for c in self.clients:
            if c.name in self.advanced_at and not (self.has_flushed(c) if c.kind in WRITERS else ending):
                waited = self.site.served_for(self.advanced_at[c.name])
                check(waited < STALL_S + 2 * c.pause_s, f"{c.name} has made no progress for {waited:.0f} s")

    def next_phase(self):
        print(file=self.proc.stdin, flush=True)
