"""The cluster of perf/cluster, and what happens to it in each phase."""

import collections
import contextlib
import itertools
import pathlib
import shutil
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from lib import cluster

from . import bench, device
from .store import Json
from .subjects import GC, HEAP, is_upstream
from .volumes import set_extra_delay

PARTITIONS, RATE, LINGER_MS, SLOWER_MS, OLD_MB = 12, 2000, 5, 50, 400
# Batches have about 10 KB. Room for larger ones lets a Kafka that syncs keep up.
LOAD = ["e2e", "producers=1", "consumers=1", "record.bytes=1000", "batch.bytes=64k", "spread=sticky", f"rate={RATE}",
        f"linger.ms={LINGER_MS}"]
MANY_REQUESTS = ["record.bytes=100", "rate=3000", "linger.ms=1"]  # four times as many as LOAD has, which a JVM compiles sooner
# The topic's settings with which Kafka syncs, and Sluice does not.
SWAPPED = {"upstream": {"flush.messages": "1"}, "sluice": {"write.caching": "true"}}
RESTARTS_APART_S, REWARM_S = 12, 5
CLIENT_RATE = 30  # records a second of each client library: one for every node in 0.1 s


class Side:
    """Three nodes of one product, each on its own volume. `scale` shortens everything for a trial."""

    def __init__(self, ctx: Any, kind: str, volumes: list[pathlib.Path], settings: dict[str, str], scale: float) -> None:
        self.kind, self.volumes, self.scale, self.build = kind, volumes, scale, ctx.build
        # Three nodes that share a machine would pin their reactors to the same core.
        own: Json = {} if is_upstream(kind) else {"sluice.pin.cores": "false", **settings}
        self.c = cluster.Cluster(ctx, {"min.insync.replicas": 2, **own}, base={}, jvm=[*HEAP, *GC])
        for volume in volumes:
            self.c.add(cluster.BOTH, kind).data = volume / "data"
        self.nodes = self.c.nodes
        self.hit = self.old_leader = self.nodes[0]
        self.warm_pids: set[int] = set()

    def start(self, warm_s: float) -> None:
        self.c.start()
        self.choose_node()
        self.old_leader = self.hit
        self.c.create("old", PARTITIONS, [self.hit, *self.others()])
        bench.run(self.build, self.c.bootstrap, "produce", "topic=old", f"records={self.old_records()}", "duration.s=0", "batch.bytes=256k",
                  "spread=sticky", "timeout.ms=60000", "drain.s=60")
        self.sync()
        for share, swapped, many in ((0.35, False, True), (0.1, True, False), (0.35, False, True), (0.2, False, False)):
            with self.topic(SWAPPED[self.kind] if swapped else {}) as topic:
                self.warm(topic, warm_s * share, MANY_REQUESTS if many else [])

    def destroy(self) -> None:
        for node in self.nodes:
            node.kill()
        for volume in self.volumes:
            for name in ("data", "empty", "replaced"):
                shutil.rmtree(volume / name, ignore_errors=True)

    def old_records(self) -> int:
        return round(OLD_MB * 1000 * self.scale)

    def others(self) -> list[Any]:
        """The active controller is last, as in a rolling restart."""
        active = self.c.active()
        return sorted((n for n in self.nodes if n is not self.hit), key=lambda n: n is active)

    def choose_node(self) -> None:
        """The same node is hit throughout, so that the other two JVMs stay warm, unless it has become the active controller."""
        if self.hit is self.c.active():
            self.hit = self.others()[0]

    def sync(self) -> None:
        for directory in (*self.volumes, self.c.ctx.tmp):  # the last is on the disk that holds their images
            device.sync_directory(directory)

    def warm(self, topic: str, seconds: float, keys: list[str]) -> None:
        bench.run(self.build, self.c.bootstrap, *LOAD, *keys, f"topic={topic}", f"duration.s={seconds:.2f}", allow_faults=True)
        self.warm_pids = {n.pid for n in self.nodes}

    def restore(self) -> None:
        """Starts what does not run, and waits until all replicas and voters have caught up."""
        for node in self.nodes:
            if not node.alive():
                node.kill()
        self.c.start()
        self.c.settled_voters(3)

    @contextlib.contextmanager
    def topic(self, config: dict[str, str]) -> Iterator[str]:
        """Every order of the nodes has two partitions, so the partitions of a node that fails go evenly to the others."""
        every = list(itertools.permutations(n.id for n in self.nodes))
        name, orders = f"load-{time.monotonic_ns()}", itertools.cycle(every[::2] + every[1::2])  # the leaders take turns
        topic = {"Name": name, "NumPartitions": -1, "ReplicationFactor": -1,
                 "Assignments": [{"PartitionIndex": p, "BrokerIds": list(next(orders))} for p in range(PARTITIONS)],
                 "Configs": [{"Name": key, "Value": value} for key, value in config.items()]}
        response = self.nodes[0].call("CreateTopics", 7, {"Topics": [topic], "timeoutMs": 30000})["Topics"][0]
        if response["ErrorCode"]:
            raise RuntimeError(f"the topic was refused: {response['ErrorMessage']}")
        self.c.until(lambda: all(len(self.c.partitions(name, n)) == PARTITIONS for n in self.nodes), f"all nodes to know {name}")
        yield name
        with self.c.running[0].connect() as to:
            to.delete_topic(name)
        self.c.until(lambda: not any(self.c.partitions(name, n) for n in self.c.running), f"all nodes to forget {name}")

    def verify(self, topic: str) -> None:
        for node in self.nodes:
            partitions = self.c.partitions(topic, node)
            leads = collections.Counter(p.leader for p in partitions)
            if any(len(p.isr) != 3 for p in partitions) or leads != {n.id: PARTITIONS // 3 for n in self.nodes}:
                raise RuntimeError(f"node {node.id} does not see a whole and balanced cluster: {partitions}")
        if self.hit is self.c.active():
            raise RuntimeError(f"node {self.hit.id} has become the active controller")


# A phase prepares, yields what happens under load, and cleans up after the load. What happens returns figures of its own.
Event = Callable[[], Json]


def timed(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began


@contextlib.contextmanager
def calm(_side: Side) -> Iterator[Event]:
    yield dict


@contextlib.contextmanager
def slow_disk(side: Side) -> Iterator[Event]:
    def event() -> Json:
        set_extra_delay(side.hit.data.parent, SLOWER_MS)
        return {}

    try:
        yield event
    finally:
        for volume in side.volumes:
            set_extra_delay(volume, 0)


@contextlib.contextmanager
def old_reader(side: Side) -> Iterator[Event]:
    """Sluice has a cache of its own, which only a restart empties. Kafka keeps running, and so keeps its compiled code."""
    node = side.old_leader
    if not is_upstream(side.kind):
        node.stop()
        side.restore()
    side.sync()
    device.drop_pages(node.segments("old"))

    def event() -> Json:
        before = device.sample_directory(node.data)
        read = bench.run(side.build, side.c.bootstrap, "consume", "topic=old", "from=earliest", f"records={side.old_records()}")["consumed"]
        after = device.sample_directory(node.data)
        from_disk = (after.read - before.read) / read["wire_bytes"]
        if from_disk < 0.95:
            raise RuntimeError(f"only {from_disk:.0%} of the old records came from the disk")
        return {"took_s": after.at - before.at, "read_mb_per_s": read["mb_per_s"], "from_disk": from_disk}

    yield event


@contextlib.contextmanager
def kill(side: Side) -> Iterator[Event]:
    def event() -> Json:
        side.hit.kill()
        return {}

    yield event


@contextlib.contextmanager
def rebuild(side: Side) -> Iterator[Event]:
    """Kafka's new disk is formatted beforehand, and the old one's files are removed afterwards: neither is a broker's work."""
    side.choose_node()
    node = side.hit
    data, empty, replaced = (node.data.with_name(name) for name in ("data", "empty", "replaced"))

    def event() -> Json:
        node.stop()
        data.rename(replaced)
        empty.rename(data)
        return {"took_s": timed(side.restore)}

    try:
        empty.mkdir()
        node.data = empty
        node.prepare()
        node.data = data
        yield event
    finally:
        node.data = data
        for directory in (empty, replaced):
            shutil.rmtree(directory, ignore_errors=True)


@contextlib.contextmanager
def rolling_restart(side: Side) -> Iterator[Event]:
    """Each node stops at its time, or as soon as the one before it is in sync. Leaders are left where they fall."""

    def event() -> Json:
        began, took = time.monotonic(), []
        for i, node in enumerate([side.hit, *side.others()]):
            time.sleep(max(began + i * RESTARTS_APART_S * side.scale - time.monotonic(), 0))
            took.append(node.stop() + timed(side.restore))
        return {"took_s": max(took)}

    yield event


class Phase(NamedTuple):
    title: str
    seconds: float  # that are measured, from the event on
    play: Callable[[Side], contextlib.AbstractContextManager[Event]]


PHASES = {
    "calm": Phase("Healthy", 8, calm),
    "swapped": Phase("Healthy, Kafka syncing and Sluice not", 8, calm),
    "slow-disk": Phase("One slow disk", 8, slow_disk),
    "old-reader": Phase("Old records", 7, old_reader),
    "kill": Phase("kill -9 of one node", 13, kill),
    "rebuild": Phase("Rebuild of one node", 22, rebuild),
    "rolling-restart": Phase("Rolling restart", 3 * RESTARTS_APART_S, rolling_restart),
}
# perf/compare has a consumer of old records too, and on shared cores a rolling restart mostly measures the start of three JVMs.
PUBLISHED = [name for name in PHASES if name not in ("old-reader", "rolling-restart")]
# Each group has all its rounds before the next. A restarted JVM is cold, so one node is restarted only late, and all three only last.
GROUPS = [("calm", "swapped", "slow-disk", "old-reader"), ("kill",), ("rebuild",), ("rolling-restart",)]
