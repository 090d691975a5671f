"""The places, subjects and steps of perf/latency, and its page."""

from typing import NamedTuple

from . import rounds
from .pages import MEDIANS, table
from .published import OPEN_MESSAGING, RECORD_BYTES, VOLUME_BYTES_PER_S, Load, aws
from .store import Json, Results

MIB = 1 << 20
ROUND_S = 60
PACE_PERCENT = 98


class Place(NamedTuple):
    title: str
    nodes: int
    fs: str = ""  # of a modelled volume for each node; without one, the machine's own disk
    gib: int = 0


PLACES = {"local": Place("Local disk", 1), "volume": Place("Modelled volume", 1, "xfs", 6),
          "cluster": Place("Three replicas", 3, "xfs", 3), "ext4": Place("Modelled volume with ext4", 1, "ext4", 6)}


class Subject(NamedTuple):
    label: str
    broker: str  # subjects that differ only in the topic share one
    topic: Json = {}


# Settings beside the defaults.
BROKERS: dict[str, Json] = {
    "sluice": {}, "reuse": {"sluice.segment.reuse.bytes": 64 << 30}, "threads": {"sluice.io": "threads"},
    "upstream": {"num.network.threads": 8, "socket.send.buffer.bytes": MIB, "socket.receive.buffer.bytes": MIB}}
SUBJECTS = {
    "sluice": Subject("Sluice, syncing", "sluice"),
    "sluice-cached": Subject("Sluice, write caching", "sluice", {"write.caching": "true"}),
    "upstream": Subject("Kafka's default", "upstream"),
    "upstream-synced": Subject("Kafka, syncing", "upstream", {"flush.messages": 1, "flush.ms": 0}),
    "reuse": Subject("Sluice, syncing, segment reuse", "reuse"),
    "threads": Subject("Sluice, syncing, without io_uring", "threads"),
}
COMPARED = ("sluice", "sluice-cached", "upstream")


class Step(NamedTuple):
    title: str
    place: str
    load: Load
    subjects: tuple[str, ...] = COMPARED
    seconds: int = ROUND_S
    lead_s: int = 4  # unmeasured: connections, the level of dirty pages, Sluice's choice of a write path
    segment_s: int = 45  # the longest with which every partition loses a segment in each round. Small segments would slow Kafka

    @property
    def segment_bytes(self) -> int:
        """At full rate the local disk has the default size, and a volume is assumed to carry half of its limit."""
        if not self.load.rate and not PLACES[self.place].fs:
            return 1024 * MIB
        bytes_per_s = self.load.rate * RECORD_BYTES or VOLUME_BYTES_PER_S // 2
        return bytes_per_s * self.segment_s // self.load.partitions // MIB * MIB


FULL_RATE = Load(12, f"producers=4 {OPEN_MESSAGING}")
# Those of the README.
PUBLISHED = {
    "local-paced": Step("52 MB/s", "local", aws(40)),
    "local-full": Step("full rate", "local", FULL_RATE),
    "paced": Step("52 MB/s", "volume", aws(40), (*COMPARED, "upstream-synced")),
    "full": Step("full rate", "volume", FULL_RATE),
    "synchronous": Step("one record at a time", "volume", Load(12, "producers=1 synchronous=1 linger.ms=0"), seconds=3, lead_s=2),
    "burst": Step("a burst of one second", "volume", FULL_RATE, seconds=1, lead_s=0),
    "replicated": Step("5 MB/s", "cluster", Load(12, "producers=1", 5000)),
}
STEPS = PUBLISHED | {
    "light": Step("26 MB/s", "volume", aws(20)),
    "heavy": Step("105 MB/s", "volume", aws(80), segment_s=30),
    "no-linger": Step("52 MB/s without linger", "volume", aws(40, linger_ms=0)),
    "threads": Step("52 MB/s, with and without io_uring", "volume", aws(40), ("sluice", "threads")),
    # A file is reused only after retention has deleted it, so the lead has to fill two segments.
    "reuse": Step("105 MB/s with small segments", "volume", aws(80), ("sluice", "reuse", "upstream"), lead_s=30, segment_s=12),
    "default": Step("one default producer at full rate", "volume", Load(12, "producers=1")),
    "omb-16": Step("OpenMessaging's 51 MB/s", "volume", Load(16, f"producers=1 consumers=1 {OPEN_MESSAGING}", 50000)),
    "omb-100": Step("OpenMessaging's full rate", "volume", Load(100, f"producers=4 consumers=4 {OPEN_MESSAGING}")),
    "ext4": Step("52 MB/s", "ext4", aws(40)),
}
COLUMNS = {"MB/s": "mb_per_s", "p50 ms": "latency.p50", "p99": "latency.p99", "p99.9": "latency.p999", "End to end p50": "e2e.p50",
           "End to end p99": "e2e.p99", "Broker cores": "cores", "CPU s/GB": "cpu_s_per_gb", "Machine idle, %": "idle_percent",
           "Bytes written per byte": "amplification", "Deleted per byte": "deleted_share", "Reused segments, %": "reused_percent"}


def is_behind(result: Json) -> bool:
    return bool(result.get("rate_percent", 100) < PACE_PERCENT)


def render(r: Results) -> str:
    parts = []
    for name, step in STEPS.items():
        if not (subjects := [subject for subject in step.subjects if r.rows(subject, name)]):
            continue
        columns = {title: key for title, key in COLUMNS.items() if any(r.values(subject, name, key) for subject in subjects)}
        rows = [[SUBJECTS[subject].label, *(r.cell(subject, name, key) for key in columns.values())] for subject in subjects]
        parts.append(f"## {PLACES[step.place].title}, {step.title}\n\n`{name}` has {step.load.partitions} partitions, segments of "
                     f"{step.segment_bytes // MIB:,} MiB, and rounds of {r.median(subjects[0], name, 'seconds'):.0f} s. "
                     f"Clients: `{step.load.keys}`.\n\n{table(['Broker', *columns], rows)}")
    return rounds.page(r, "Rate, CPU and latency beside Kafka", f"""\
Java's producers send records of 1 KiB with `acks=all`, while retention deletes segments. Each node has 2.5 GiB. A modelled volume has
131 MB/s and 3,000 IOPS. Kafka's default and Sluice's write caching acknowledge a record before it is on disk.
Latency counts from when a record was due; at full rate it is mostly the wait in the producer's buffer.
Writes and deletions are those of one node, and CPU that of all.
{MEDIANS} See [the method](../METHOD.md#rate-cpu-and-latency).

""" + "\n".join(parts), lambda result: [is_behind(result) and "the broker did not keep the pace"])
