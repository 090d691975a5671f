"""The steps of perf/compare, and the plans that say how many rounds of them each subject runs."""

from typing import NamedTuple

from . import clients, reading, sustained
from .sustained import Load, Topic, acknowledged, beside_busy, configured, full, paced


class Step(NamedTuple):
    section: str  # of the report
    title: str
    topic: Topic
    load: Load


def shared(partitions: int) -> Topic:
    return Topic(f"shared-{partitions}", partitions)


LIKE_JAVA = "producers=4 spread=sticky linger.ms=5"
LOADS = {f"load-{mb}": mb for mb in (10, 40, 70, 90)}
CODECS = ("gzip", "zstd", "lz4")
# Times the usual window. That covers the swings of Kafka's dirty pages, and about one checkpoint of Sluice; both go by bytes.
LASTING = 4 if sustained.model_rate() else 2.4
PERF_TEST = "`kafka-producer-perf-test`"

# They run in this order. Light loads come first, so that they inherit neither a large journal nor Kafka's dirty pages.
STEPS = {
    "write": Step("other", "A synced 4 KiB write without a broker", shared(12), sustained.bare_write),
    "idle": Step("other", "100 idle connections", shared(12), sustained.idle),
    "synchronous": Step("acknowledged", "one record at a time", shared(12),
                        acknowledged("producers=1 inflight=1 batch.bytes=1100 request.bytes=1100", 0.4)),
    "calm": Step("paced", "2 MB/s, 1 partition", shared(1), paced(2000)),
    "busy-first": Step("paced", "2 MB/s, the first CPU busy", shared(1), beside_busy(paced(2000), 0)),
    "busy-last": Step("paced", "2 MB/s, the last CPU busy", shared(1), beside_busy(paced(2000), -1)),
    "conns-500": Step("paced", "20 MB/s, 500 producers", shared(12), paced(20000, "producers=500 buffer.bytes=1m")),
    **{name: Step("paced", f"{mb} MB/s, one group", shared(24), paced(mb * 1000, LIKE_JAVA, groups=1)) for name, mb in LOADS.items()},
    "steady-12": Step("paced", "10 MB/s, 12 partitions, no linger", shared(12), paced(10000)),
    "steady-100": Step("paced", "50 MB/s, 100 partitions", shared(100), paced(50000, "linger.ms=5")),
    # Its journal still grows in the first 20 s, by files that are filled with zeros.
    "steady-1000": Step("paced", "10 MB/s, 1,000 partitions", shared(1000), paced(10000, "linger.ms=5", warm_share=1)),
    "synced": Step("acknowledged", "12 partitions, both syncing (`flush.messages=1`)", Topic("synced", 12),
                   configured({"flush.messages": 1}, acknowledged("", 0.5))),
    "catch-up": Step("reading", "catching up from disk while 40 MB/s arrive", shared(24), reading.catch_up(40000, LIKE_JAVA)),
    "cold-1": Step("reading", "one consumer reads from disk", shared(48), reading.cold(1)),
    "cold-4": Step("reading", "four consumers read the same from disk", shared(48), reading.cold(4)),
    "java-1": Step("full", f"{PERF_TEST}, 1 partition", shared(1), clients.java),
    "java": Step("full", f"{PERF_TEST}, 12 partitions", shared(12), clients.java),
    "java-group-1": Step("full", f"{PERF_TEST} and a group, 1 partition", Topic("java-group-1", 1), clients.java_with_group),
    "java-group": Step("full", f"{PERF_TEST} and a group, 12 partitions", Topic("java-group", 12), clients.java_with_group),
    "librdkafka": Step("full", "librdkafka (`kcat`), 12 partitions", shared(12), clients.kcat),
    "old": Step("reading", f"a consumer of old records, while {reading.BESIDE_RATE // 1000} MB/s arrive", shared(12), reading.old),
    "pipe": Step("pipe", "the bare pipe", shared(12), sustained.bare_pipe),
    "recent": Step("reading", "`kafka-consumer-perf-test` on recent records", Topic("recent", 12), reading.recent),
    "burst": Step("full", "a burst after a rest, 12 partitions", shared(12), sustained.burst),
    "burst-1000": Step("full", "a burst after a rest, 1,000 partitions", shared(1000), sustained.burst),
    "full-12": Step("full", "12 partitions", shared(12), full(share=1.6)),
    "full-100": Step("full", "100 partitions", shared(100), full(share=1.6)),
    "full-group": Step("full", "100 partitions and a group", shared(100), full(groups=1, share=LASTING)),
    "large": Step("full", "8 partitions, 256 KiB batches", shared(8), full("batch.bytes=256k", share=0.6)),
    "full-1000": Step("full", "1,000 partitions", shared(1000), full(share=LASTING)),
    "deferred-1000": Step("full", "1,000 partitions, `flush.ms=1000`", Topic("deferred", 1000),
                          configured({"flush.ms": 1000}, full(share=4))),  # about the time between two checkpoints
    **{codec: Step("acknowledged", f"{codec}, 200 B records, 64 KiB batches", shared(24),
                   acknowledged(f"batch.bytes=64k record.bytes=200 compression={codec}"))
       for codec in CODECS},
    "small": Step("acknowledged", "100 B records", shared(24), acknowledged("record.bytes=100")),
    "batch-128k": Step("acknowledged", "128 KB batches", shared(24), acknowledged("batch.bytes=128000")),
    "commits-10": Step("other", "10,000 offsets/s for 1,000 groups, 10 in a commit", shared(12), sustained.commits(10)),
    "commits-1": Step("other", "10,000 offsets/s for 1,000 groups, 1 in a commit", shared(12), sustained.commits(1)),
    "many-partitions": Step("other", "10,000 idle partitions", shared(12), sustained.many_partitions),
    "restart": Step("other", "`kill -9` at full load on 1,000 partitions", shared(1000), sustained.restart),
}

Plan = dict[str, dict[str, int]]  # subject: step: rounds


def once(*names: str) -> dict[str, int]:
    return dict.fromkeys(names, 1)


CPU_RATES = (*CODECS, "small", "batch-128k")
ON_VOLUME = dict.fromkeys(("catch-up", "burst", "full-group", "full-1000"), 3)
ON_OWN_DISK = dict.fromkeys(("synchronous", "java", "librdkafka", "old", "pipe", "full-12", "full-100", "full-1000"), 3)

VOLUME: Plan = {"sluice": ON_VOLUME | {"write": 3}, "upstream": ON_VOLUME, "sluice-cached": once(*ON_VOLUME)}
OWN_DISK: Plan = dict.fromkeys(("sluice", "upstream", "sluice-cached"), ON_OWN_DISK)
CPU_BOUND: Plan = {
    "sluice-16": once("idle"),
    "sluice": once("write", *CPU_RATES),
    "sluice-2": once(*CPU_RATES),
    "upstream": once(*CPU_RATES),
}
QUICK = ("load-10", "full-group", "full-100", *CPU_RATES)
