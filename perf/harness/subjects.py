"""The brokers that are compared: how they are started and limited, and what is read off them from outside."""

import collections
import concurrent.futures
import contextlib
import fcntl
import pathlib
import re
import shutil
import time
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple, Self

from lib import cluster, coordinators, slowdisk, wire

from . import proc
from .store import Json, say

# As Kafka's own start script sets them.
JVM = ["-Xms1g", "-Xmx1g", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
       "-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15", "-Djava.awt.headless=true"]
COMMON: Json = {"auto.create.topics.enable": "false", "group.initial.rebalance.delay.ms": 0}
ALONE: Json = {"offsets.topic.replication.factor": 1, "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1}
RESTING_CORES, REST_STEP_S = 0.15, 0.2
MEMORY, PAGE_CACHE = 5 << 29, 1 << 30  # of each node; Kafka's JVM may take the difference
DIRTY_PERCENT = {"dirty_background": 5, "dirty": 60}  # as operators of Kafka set them


class Subject(NamedTuple):
    name: str
    build: pathlib.Path
    reactors: int = 1  # this and `tls` are for production.Side
    tls: bool = True

    @property
    def shards(self) -> int:
        return max(self.reactors // 4, 1)


class Node(cluster.Node):
    """The clients' listener keeps the name PLAINTEXT, also with TLS."""

    tls: Any = None

    @property
    def metrics(self) -> str:
        return str(self.config["sluice.metrics.listener"])

    def connect(self) -> Any:
        return wire.Connection(self.host, self.port, cluster.LIMIT, tls=self.tls)

    def serving(self) -> bool:
        if not self.tls:
            return bool(super().serving())
        with self.connect() as to:
            return bool(to.api_versions()[0] == wire.NONE)


def metrics(nodes: Iterable[Node], path: str = "/metrics") -> collections.Counter[str]:
    """The sums over Sluice's nodes: by a metric's name, and by its name with its labels. One that a release lacks is 0."""
    found: collections.Counter[str] = collections.Counter()
    for node in (node for node in nodes if node.kind == "sluice"):
        for name, labels, value in re.findall(r"^(sluice_\w+)(\{.*\})? (\d+)$", coordinators.page(node, path), re.M):
            found.update(dict.fromkeys((name, name + labels), int(value)))
    return found


class Nodes:
    """Those of one subject, each broker and controller. A `with` block starts and destroys them. `ctx.build` has the load generator.

    `disks` has a directory for each node's data, or None for the one beside its log. In `config`, None stands for the default.
    """

    def __init__(self, ctx: Any, subject: Subject, config: Json, disks: Sequence[pathlib.Path | None]) -> None:
        self.subject, self.ctx, self.kafka = subject, ctx, subject.name.startswith("upstream")
        # Nodes that share a machine would pin their threads to the same cores.
        usual: Json = ALONE if len(disks) == 1 else {"min.insync.replicas": 2, "sluice.pin.cores": "false"}
        self.c = cluster.Cluster(ctx, config, base=COMMON | usual, jvm=JVM)
        for number, disk in enumerate(disks, 1):
            node = Node(self.c, number, cluster.BOTH, "upstream" if self.kafka else "sluice", {})
            node.binary, node.data = subject.build / "sluiced", disk / node.dir.name if disk else node.data
            self.c.nodes.append(node)
        slowdisk.serve_metrics(self.c.nodes)

    def __enter__(self) -> Self:
        try:
            self.c.start()
        except BaseException:
            self.destroy()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.destroy()

    def destroy(self) -> None:
        for node in self.c.nodes:
            node.kill()
        with concurrent.futures.ThreadPoolExecutor(32) as pool:  # with `discard`, each freed extent waits for the disk
            pool.map(shutil.rmtree, [d for node in self.c.nodes for d in node.data.glob("*/")])
        for node in self.c.nodes:
            shutil.rmtree(node.data, ignore_errors=True)

    def measure(self, step: str, seconds: int) -> Json:
        raise NotImplementedError

    def cpu_seconds(self) -> float:
        """Without a JVM's compilers, which end their work some day, and without the thread that serves the metrics."""
        return sum(proc.cpu_seconds(n.pid) - proc.named_seconds(n.pid, "metrics", *proc.COMPILERS) for n in self.c.nodes)

    def rest(self, limit_s: float = 2) -> None:
        """Write-back and a JVM's compilers go on after a load, which would disturb the next subject."""
        for _ in range(round(limit_s / REST_STEP_S)):
            before = sum(proc.cpu_seconds(n.pid) for n in self.c.running)
            time.sleep(REST_STEP_S)
            if sum(proc.cpu_seconds(n.pid) for n in self.c.running) - before < RESTING_CORES * REST_STEP_S:
                return

    def create_placed(self, topic: str, partitions: int, orders: Sequence[Sequence[Node]]) -> None:
        """The partitions take turns at these orders of replicas."""
        places = [{"PartitionIndex": p, "BrokerIds": [n.id for n in orders[p % len(orders)]]} for p in range(partitions)]
        request = {"Name": topic, "NumPartitions": -1, "ReplicationFactor": -1, "Assignments": places}
        response = self.c.nodes[0].call("CreateTopics", 7, {"Topics": [request], "timeoutMs": 120_000})["Topics"][0]
        if response["ErrorCode"]:
            raise RuntimeError(f"the topic was refused: {response['ErrorMessage']}")
        self.c.until(lambda: all(len(self.c.partitions(topic, n)) == partitions for n in self.c.nodes), f"all nodes to know {topic}")


@contextlib.contextmanager
def dirty_limits() -> Iterator[None]:
    """The kernel derives them from the machine's memory, whatever a cgroup of version 1 allows. Of ratio and bytes, one is always 0."""
    vm = pathlib.Path("/proc/sys/vm")
    with (expiry := vm / "dirty_expire_centisecs").open() as lock:
        try:  # a second benchmark would save the limits of the first, and restore those
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            say("waiting for another benchmark, which has set the limits on dirty pages")
            fcntl.flock(lock, fcntl.LOCK_EX)
        before = {path: path.read_text() for name in DIRTY_PERCENT for path in (vm / f"{name}_ratio", vm / f"{name}_bytes")}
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


class Cgroup:
    """A memory limit for the broker (cgroup v2, or v1's memory controller)."""

    def __init__(self, name: str, limit: int) -> None:
        v2, v1 = pathlib.Path("/sys/fs/cgroup/cgroup.controllers"), pathlib.Path("/sys/fs/cgroup/memory/tasks")
        self.path: pathlib.Path | None = None
        if not limit:
            return
        try:
            if v2.exists():
                self.path = v2.parent / name
                self.path.mkdir(exist_ok=True)
                (self.path / "memory.max").write_text(str(limit))
            elif v1.exists():
                own = re.findall(r":memory:/(.*)", pathlib.Path("/proc/self/cgroup").read_text())[0]
                self.path = v1.parent / own / name  # the caller's own limit still applies
                self.path.mkdir(exist_ok=True)
                (self.path / "memory.limit_in_bytes").write_text(str(limit))
        except OSError:
            self.path = None
        if not self.path:
            raise RuntimeError("no memory limit can be set here: run as root")

    def wrapper(self) -> list[str]:
        """The broker joins before it starts, because Sluice plans its memory from the limit that it finds then."""
        return ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(self.path / "cgroup.procs")] if self.path else []

    def remove(self) -> None:
        if self.path:
            for _ in range(50):
                try:
                    self.path.rmdir()
                    return
                except OSError:
                    time.sleep(0.1)
