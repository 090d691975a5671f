"""The loads of perf/published, and how one is measured once it is steady."""

import contextlib
import json
import pathlib
import re
import subprocess
import threading
import time
import urllib.request
from collections.abc import Iterable, Iterator
from typing import NamedTuple, Protocol

from lib import jvm

from . import device, proc
from .store import Json
from .subjects import Subject, is_upstream
from .timed import APPLICATIONS

RECORD_BYTES = 1024
VOLUME_BYTES_PER_S = 131072000
PATIENCE_S = 120
KAFKA_TUNING = {"num.network.threads": 8, "socket.send.buffer.bytes": 1 << 20, "socket.receive.buffer.bytes": 1 << 20}
MEMORY, PAGE_CACHE = 5 << 29, 1 << 30  # of each broker; Kafka's JVM may take the difference
DIRTY_PERCENT = {"dirty_background": 5, "dirty": 60}  # as operators of Kafka set them
# A load is warm once the bytes that await the disk have changed by so little of what was acknowledged, over so many seconds.
CALM_SHARE, CALM_S, WARM_LIMIT_S = 0.08, 3, 20


class Load(NamedTuple):
    title: str
    partitions: int
    keys: str  # of applications/Published.java
    rate: int = 0  # records a second


OMB = "batch.size=1048576 linger.ms=1"
AWS = "producers=6 batch.size=262114 linger.ms=5 buffer.memory=2147483648"
AWS_STEPS = {f"aws-{percent}": Load(f"AWS's, {VOLUME_BYTES_PER_S * percent / 1e8:.0f} MB/s", 72, AWS,
                                    VOLUME_BYTES_PER_S * percent // 100 // RECORD_BYTES) for percent in (20, 40, 60, 80)}
# They run in this order, so that no paced load inherits the backlog of one at full rate.
LOADS = {
    "synchronous": Load("One record at a time", 12, "producers=1 synchronous=1 linger.ms=0"),
    "omb-16": Load("OpenMessaging's, 51 MB/s", 16, f"producers=1 consumers=1 {OMB}", 50000),
    **AWS_STEPS,
    "default": Load("One default producer, full rate", 12, "producers=1"),
    "omb-100": Load("OpenMessaging's, full rate", 100, f"producers=4 consumers=4 {OMB}"),
}
KEYED_RATE = 5000
BY_PARTITIONS = {f"keyed-{n}": Load(f"{n:,} partitions", n, "producers=1 consumers=1 keyed=1", KEYED_RATE) for n in (10, 100, 1000, 3000)}
EVERY_LOAD = LOADS | BY_PARTITIONS
# Two brokers serve the four subjects, by these settings of a topic.
SUBJECTS: dict[str, Json] = {"sluice": {}, "upstream": {}, "sluice-cached": {"write.caching": "true"},
                             "upstream-synced": {"flush.messages": 1, "flush.ms": 0}}
DEFAULTS = ("sluice", "upstream")


@contextlib.contextmanager
def dirty_limits() -> Iterator[None]:
    """The kernel derives them from the machine's memory, whatever a cgroup of version 1 allows. Of ratio and bytes, one is always 0."""
    vm = pathlib.Path("/proc/sys/vm")
    before = {path: path.read_text() for name in DIRTY_PERCENT for path in (vm / f"{name}_ratio", vm / f"{name}_bytes")}
    expiry = vm / "dirty_expire_centisecs"
    before[expiry] = expiry.read_text()
    try:
        expiry.write_text("3000")  # Linux's default; on some virtual machines nothing is written back for its age
        for name, percent in DIRTY_PERCENT.items():
            (vm / f"{name}_bytes").write_text(str(PAGE_CACHE * percent // 100))
        yield
    finally:
        for path, value in before.items():
            if int(value) or (path.name.endswith("_ratio") and not int(before[vm / path.name.replace("_ratio", "_bytes")])):
                path.write_text(value)


class Addressed(Protocol):
    @property
    def address(self) -> str: ...


class Client:
    """applications/Published.java, with both compilers. It starts again after a failure."""

    def __init__(self, deps: pathlib.Path, work: pathlib.Path) -> None:
        subprocess.run(["javac", "-nowarn", "-proc:none", "-cp", f"{deps}/jars/*", "-d", work, APPLICATIONS / "Published.java"], check=True)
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
    def running(self, broker: Addressed, topic: str, load: Load) -> Iterator[None]:
        try:
            self.ask(f"{broker.address} {topic} rate={load.rate} {load.keys}")
            yield
            self.ask("end")
        except BaseException:
            self.kill()
            raise

    def sample(self) -> Json:
        """What has completed since the last one."""
        found: Json = json.loads(self.ask("sample"))
        return found | {"bytes": found["latency"].get("count", 0) * RECORD_BYTES}

    def forget(self) -> None:
        """Drops all samples, and what has completed since the last one."""
        self.ask("forget")

    def total(self, samples: Iterable[int]) -> Json:
        """The produce latency of these samples together. The first after `forget` is number 0."""
        found: Json = json.loads(self.ask(" ".join(["total", *map(str, samples)])))
        return found


def backlog(broker: Subject) -> int:
    """Acknowledged bytes that have a write ahead of them: Kafka's only one, or Sluice's second."""
    if is_upstream(broker.name):
        return proc.dirty_bytes()
    with urllib.request.urlopen(f"http://{broker.metrics}/metrics", timeout=30) as page:
        return int(re.findall(r"^sluice_dirty_bytes (\d+)", page.read().decode(), re.M)[0])


def await_calm(client: Client, broker: Subject, limit_s: float) -> int:
    """Returns the seconds that it took."""
    levels = [backlog(broker)]
    acknowledged: list[int] = []
    while len(acknowledged) < limit_s:
        time.sleep(1)
        acknowledged.append(client.sample()["bytes"])
        levels.append(backlog(broker))
        if len(acknowledged) >= CALM_S and abs(levels[-1] - levels[-1 - CALM_S]) <= CALM_SHARE * sum(acknowledged[-CALM_S:]):
            break
    return len(acknowledged)


def measure(client: Client, broker: Subject, topic: str, load: Load, seconds: float) -> Json:
    """The sustained rate is what the disk has carried: what was acknowledged, less what the backlog has gained."""
    with client.running(broker, topic, load):
        # One record at a time would take minutes to start Kafka's write-back.
        warm_s = await_calm(client, broker, CALM_S if load is LOADS["synchronous"] else WARM_LIMIT_S)
        before, first, machine = backlog(broker), device.sample(broker), proc.Machine()
        client.sample()
        time.sleep(seconds)
        done, last, after = client.sample(), device.sample(broker), proc.Machine()
        gained = backlog(broker) - before
    if not done["bytes"]:
        raise RuntimeError("nothing was acknowledged")
    result = {"latency": done["latency"], "e2e": done["e2e"], "acknowledged_mb_per_s": done["bytes"] / 1e6 / done["seconds"],
              "mb_per_s": max(done["bytes"] - gained, 0) / 1e6 / done["seconds"], "page_cache_share": abs(gained) / done["bytes"],
              "warm_s": warm_s, "rss_mib": broker.rss() / 2**20, "idle_percent": machine.idle_percent(after),
              "stolen_percent": machine.stolen_percent()}
    if "consumers" in load.keys:
        result["read_percent"] = 100 * done["e2e"].get("count", 0) / done["latency"]["count"]
    if load.rate:
        result["rate_percent"] = 100 * done["latency"]["count"] / done["seconds"] / load.rate
    return device.costs(first, last, done["bytes"]) | result
