"""Java's and librdkafka's clients with their default settings, which time each operation: applications/Timed.java and timed.py."""

import collections
import contextlib
import math
import subprocess
import threading
from collections.abc import Iterator
from typing import Any

from lib import jvm

from . import ROOT

APPLICATIONS = ROOT / "perf/applications"
PATIENCE_S = 60
Span = tuple[float, float]  # of an operation, in seconds since the fault began; it ends at infinity unless it succeeded


class Clients:
    """The JVM serves one load after another, so that it stays warm. It ends with the context, or with a load that fails."""

    program = "Timed"

    def __init__(self, ctx: Any) -> None:
        self.ctx = ctx
        self.java: Any = None
        self.running: list[Any] = []
        javac = ["javac", "-J-XX:TieredStopAtLevel=1", "-nowarn", "-proc:none", "-cp", f"{ctx.deps}/jars/*"]
        subprocess.run([*javac, "-d", ctx.tmp, APPLICATIONS / f"{self.program}.java"], check=True)
        ctx.afterwards.callback(self.kill)

    def java_command(self) -> Any:
        return jvm.java_command(self.ctx.deps, [*jvm.SHORT_LIVED, jvm.ERRORS_ONLY], self.program, classes=[self.ctx.tmp])

    def spawn(self, command: list[Any]) -> Any:
        with (self.ctx.tmp / "clients.log").open("a") as log:
            return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True, bufsize=1)

    def kill(self) -> None:
        for process in self.running:
            process.kill()
            process.wait()
        self.java = None

    def ask(self, lines: list[str], last: str) -> list[str]:
        """Gives each client its line, and returns what they print before `last`."""
        (watchdog := threading.Timer(PATIENCE_S, self.kill)).start()
        try:
            printed = []
            for process, line in zip(self.running, lines, strict=True):
                process.stdin.write(f"{line}\n")
            for process in self.running:
                for line in iter(process.stdout.readline, f"{last}\n"):
                    if not line:
                        raise RuntimeError("a client has failed: see clients.log")
                    printed.append(line)
            return printed
        finally:
            watchdog.cancel()

    @contextlib.contextmanager
    def load(self, java: str, librdkafka: str) -> Iterator[None]:
        """The arguments are the programs' lines of input. The block must end the load with `collect`."""
        ctx = self.ctx
        self.java = self.java or self.spawn(self.java_command())
        self.running = [self.java, self.spawn([ctx.deps / "venv/bin/python", APPLICATIONS / "timed.py"])]
        try:
            self.ask([java, librdkafka], "ready")
            yield
        except BaseException:
            self.kill()
            raise

    def collect(self, began: float) -> dict[str, list[Span]]:
        """The operations of each kind. `began` is the fault's monotonic time."""
        spans = collections.defaultdict(list)
        for line in self.ask(["", ""], ""):
            name, begin, end = line.split(",")
            spans[name].append((int(begin) / 1e9 - began, (int(end) or math.inf) / 1e9 - began))
        return spans


def longest(name: str, spans: list[Span], watched_s: float) -> dict[str, float]:
    """For a result: the longest operation during the fault, and whether it was still open at the end (see Results.cell)."""
    took, still_open = max((min(end, watched_s) - begin, end > watched_s) for begin, end in spans if end > 0)
    return {f"{name}_wait_s": took, f"{name}_wait_s_open": still_open}
