"""Loads that others have published, and Java's clients that play them."""

import contextlib
import json
import pathlib
import subprocess
import threading
from collections.abc import Iterator
from typing import NamedTuple

from lib import jvm

from . import ROOT
from .store import Json

RECORD_BYTES = 1024
VOLUME_BYTES_PER_S = 131072000
PATIENCE_S = 120


class Load(NamedTuple):
    partitions: int
    keys: str  # of applications/Published.java
    rate: int = 0  # records a second; 0: as fast as possible


OPEN_MESSAGING = "batch.size=1048576 linger.ms=1"


def aws(percent: int, linger_ms: int = 5) -> Load:
    """`percent` of the modelled volume's rate."""
    keys = f"producers=6 batch.size=262114 linger.ms={linger_ms} buffer.memory=2147483648"
    return Load(72, keys, VOLUME_BYTES_PER_S * percent // 100 // RECORD_BYTES)


class Client:
    """applications/Published.java, with both compilers. It starts again after a failure."""

    def __init__(self, deps: pathlib.Path, work: pathlib.Path) -> None:
        source = ROOT / "perf/applications/Published.java"
        subprocess.run(["javac", "-nowarn", "-proc:none", "-cp", f"{deps}/jars/*", "-d", work, source], check=True)
        flags = ["-Xms5g", "-Xmx5g", "-Xmn1g", "-XX:+UseParallelGC", "-XX:+AlwaysPreTouch", jvm.ERRORS_ONLY]
        self.command = jvm.java_command(deps, flags, "Published", classes=[work])
        self.process: subprocess.Popen[str] | None = None

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None

    def ask(self, line: str) -> str:
        process = self.process = self.process or subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert process.stdout
        (watchdog := threading.Timer(PATIENCE_S, process.kill)).start()
        try:
            print(line, file=process.stdin, flush=True)
            if not (response := process.stdout.readline()):
                raise RuntimeError("the client has failed")
            return response
        finally:
            watchdog.cancel()

    @contextlib.contextmanager
    def running(self, bootstrap: str, topic: str, load: Load) -> Iterator[None]:
        try:
            self.ask(f"{bootstrap} {topic} rate={load.rate} {load.keys}")
            yield
            self.ask("end")
        except BaseException:
            self.kill()
            raise

    def sample(self) -> Json:
        """What has completed since the last one."""
        found: Json = json.loads(self.ask("sample"))
        return found
