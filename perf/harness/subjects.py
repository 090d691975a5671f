"""The brokers that are compared, started with the same limits, and what is read off them from outside."""

import concurrent.futures
import os
import pathlib
import re
import shutil
import socket
import tempfile
import time

from lib import broker as brokers

from . import proc

HEAP = ["-Xms1g", "-Xmx1g"]
# As upstream's own start script sets them.
GC = ["-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
      "-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15", "-Djava.awt.headless=true"]


class UpstreamFull(brokers.Upstream):
    """Upstream as it is run in production: both compilers, G1, a fixed heap."""

    def java(self, *args):
        classpath = f"{self.deps}/java-classes:{self.deps}/jars/*"
        return ["java", *HEAP, *GC, "-cp", classpath, *args]


# name: class, settings, durability of an acknowledged record
SUBJECTS = {
    "upstream": (UpstreamFull, {}, "not synced"),
    "sluice": (brokers.Sluice, {}, "synced"),
    "upstream-synced": (UpstreamFull, {"log.flush.interval.messages": "1"}, "synced"),
    "sluice-cached": (brokers.Sluice, {"write.caching.default": "true", "sluice.metrics.partitions.max": "100000"}, "write-cached"),
    "sluice-before": (brokers.Sluice, {}, "synced"),  # another build of ours
    "sluice-2": (brokers.Sluice, {"sluice.reactors": "2"}, "synced"),
    "sluice-16": (brokers.Sluice, {"sluice.reactors": "16"}, "synced"),
}
# The product's defaults, whatever the tests' environment asks for. The first rebalance is not delayed, as with the tests' Kafka.
SLUICE = {"sluice.reactors": None, "sluice.shards": None, "sluice.journal.file.bytes": None, "group.initial.rebalance.delay.ms": "0"}
ALL_CPUS = ",".join(map(str, sorted(os.sched_getaffinity(0))))
# Both sides, so that neither deletes or compacts while it is measured.
COMMON = {"log.retention.hours": "24", "auto.create.topics.enable": "false"}


def new_directory(work):
    """For a broker, whose `destroy` removes its directory with all that is in it."""
    pathlib.Path(work).mkdir(parents=True, exist_ok=True)
    return pathlib.Path(tempfile.mkdtemp(prefix="broker-", dir=work)).resolve()


def is_upstream(name):
    return name.startswith("upstream")


class Cgroup:
    """A memory limit for the broker (cgroup v2, or v1's memory controller)."""

    def __init__(self, name, limit):
        v2, v1 = pathlib.Path("/sys/fs/cgroup/cgroup.controllers"), pathlib.Path("/sys/fs/cgroup/memory/tasks")
        self.path = None
        if not limit:
            return
        try:
            if v2.exists():
                self.path = v2.parent / name
                self.path.mkdir(exist_ok=True)
                (self.path / "memory.max").write_text(str(limit))
            elif v1.exists():
                own = re.search(r":memory:/(.*)", pathlib.Path("/proc/self/cgroup").read_text())[1]
                self.path = v1.parent / own / name  # the caller's own limit still applies
                self.path.mkdir(exist_ok=True)
                (self.path / "memory.limit_in_bytes").write_text(str(limit))
        except OSError:
            self.path = None
        if not self.path:
            raise RuntimeError("no memory limit can be set here: run as root, or pass --memory 0")

    def wrapper(self):
        """The broker joins before it starts, because Sluice plans its memory from the limit that it finds then."""
        return ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(self.path / "cgroup.procs")] if self.path else []

    def remove(self):
        if self.path:
            for _ in range(50):
                try:
                    self.path.rmdir()
                    return
                except OSError:
                    time.sleep(0.1)


class Subject:
    """One start of one broker on an empty directory."""

    def __init__(self, name, build, deps, work, cpus, memory, settings=None):
        cls, config, self.durability = SUBJECTS[name]
        config = {**config, **(settings or {})}
        self.name = name
        self.cgroup = Cgroup(f"sluice-compare-{os.getpid()}-{name}", memory)
        self.metrics = None
        if not is_upstream(name):
            self.metrics = f"127.0.0.1:{brokers.free_port()}"
            config = {**SLUICE, **config, "sluice.metrics.listener": self.metrics}
        self.broker = cls(build, deps, work / name, {**COMMON, **config}, wrapper=[*self.cgroup.wrapper(), "taskset", "-c", cpus])
        self.topics = set()  # those that are ready for a load
        self.unread = []  # topics with old records that no consumer has brought into memory
        self.repeats = False  # the step is the one that has just run
        self.steady = False  # the last load at full rate reached the disk
        self.start_s = None

    def __enter__(self):
        try:
            self.start_s = self.broker.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *exc):
        self.broker.kill()
        with concurrent.futures.ThreadPoolExecutor(32) as pool:  # with `discard`, each freed extent waits for the disk
            pool.map(shutil.rmtree, self.broker.data.glob("*/"))
        self.broker.destroy()
        self.cgroup.remove()

    @property
    def address(self):
        return self.broker.bootstrap

    def cpu_seconds(self):
        return proc.cpu_seconds(self.broker.pid)

    def rss(self):
        return self.broker.rss_bytes()

    def idle_connections(self, n):
        return [socket.create_connection((self.broker.host, self.broker.port)) for _ in range(n)]
