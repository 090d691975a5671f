"""One broker under loads of `sluice bench` at steady state, with the device's own counters.

A load is measured in a window after its warm-up, without a pause between the two, in which the broker would catch up on write-back.
"""

import os
import time
import uuid

from lib import wire

from . import bench, device, proc, rounds
from .store import Json
from .subjects import Nodes, Subject, metrics

# Java's batch.size is 16,384, and its batches stay just below it.
BATCHES = ["record.bytes=1000", "batch.bytes=16000"]
PACED_WARM_SHARE = 0.15


def disk_rate() -> float:
    """Bytes a second of the modelled volume, or a guess for a real disk."""
    return float(os.environ.get("BYTES_PER_S", 131072000)) if "SLUICE_VOLUME_MODEL" in os.environ else 400e6


def in_groups(groups: int, members: int = 1) -> list[str]:
    """The arguments of new consumer groups. With frequent heartbeats their first rebalances end within the warm-up."""
    return [f"group=perf-{uuid.uuid4().hex[:8]}", f"subscriptions={groups}", f"consumers={members}",
            f"heartbeat.ms={500 if members > 1 else 3000}"] if groups else []


class Broker(Nodes):
    """With its data in `--work`. `config` is for both products."""

    def __init__(self, run: rounds.Run, subject: Subject, config: Json | None = None) -> None:
        super().__init__(run.ctx, subject, config or {}, [run.a.work])
        self.c.config |= {} if self.kafka else run.settings
        self.node = self.c.nodes[0]

    def load(self, *args: object, progress: bool = False) -> bench.Load:
        return bench.Load(self.ctx.build, self.c.bootstrap, *args, progress=progress)

    def bench(self, *args: object) -> Json:
        return bench.run(self.ctx.build, self.c.bootstrap, *args, timeout=86400)

    def sample(self) -> device.Sample:
        now = device.sample_directory(self.node.data, self.cpu_seconds())
        now.prefault_s = proc.named_seconds(self.node.pid, "prefault")
        return now

    def sync(self) -> None:
        """Sluice caches writes in its own memory, which a sync of the file system does not reach."""
        while "write.caching.default" in self.c.config and metrics([self.node], "/metrics/kafka")["sluice_partition_at_risk_bytes"]:
            time.sleep(0.02)
        device.sync_directory(self.node.data)

    def settle(self) -> None:
        """Waits, 10 s at most, until the device is nearly idle: earlier write-back must not count for the next load."""
        self.sync()
        for _ in range(40):
            before = self.sample()
            time.sleep(0.25)
            if self.sample().written - before.written < 1 << 20:
                return

    def evict(self, topic: str) -> None:
        """Leaves the topic's records only on disk. Kafka keeps running, so that its compiled code is kept."""
        if not self.kafka:
            self.node.stop()
            self.c.start()
        self.sync()
        device.drop_pages(self.node.segments(topic))

    def create(self, topic: str, partitions: int) -> list[str]:
        """Every partition gets a segment and, which takes Kafka several batches, its indexes. Returns the arguments of a producer."""
        args = ["produce", *BATCHES, f"topic={topic}", f"partitions={partitions}", "timeout.ms=60000", "drain.s=60"]
        with self.node.connect() as c:
            c.create_topic(topic, partitions)
            c.wait_for_leaders(topic, partitions)
        self.bench(*args, f"records={48 * partitions}", "duration.s=0")
        self.settle()
        return args

    def delete(self, topic: str) -> float:
        """Waits until its files are gone, and returns when the response came, by the monotonic clock."""
        with self.node.connect() as c:
            if (error := c.delete_topic(topic, 120_000)) != wire.NONE:
                raise RuntimeError(f"{topic} could not be deleted: error {error}")
        answered = time.monotonic()
        self.c.until(lambda: not any(self.node.data.glob(f"{topic}-*")), f"the files of {topic} to go")
        return answered

    def backlog(self, args: list[str], topic: str, megabytes: float) -> None:
        self.bench(*args, "producers=4", "duration.s=0", f"records={megabytes * 1000:.0f}")
        self.evict(topic)

    def steady(self, args: list[str], seconds: float, warm_s: float) -> Json:
        with self.load(*args, f"warmup.s={warm_s:.3f}", f"duration.s={seconds:.3f}", progress=True) as load:
            samples = [(in_warm_up, self.sample()) for in_warm_up in load.seconds()]
            raw = load.result()
        first, last = [s for in_warm_up, s in samples if in_warm_up][-1], samples[-1][1]
        made = raw["produced"]
        return device.costs(first, last, made["bytes"]) | {
            "mb_per_s": made["mb_per_s"],
            "read_mb_per_s": raw["consumed"]["catchup_mb_per_s"] or None, "late_ms": raw["generator_late"] and raw["late_us"]["p99"] / 1e3,
            **{name: raw[f"{name}_us"] for name in ("latency", "e2e") if raw[f"{name}_us"]["count"]}}
