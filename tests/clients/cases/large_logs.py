"""Memory and work for large logs: indexes stay within their cache, and compaction costs the same with many reactors.

The segments of 1 GiB are sparse files with full indexes. They have real batches only at the start, in the middle and at the end, and
the partitions share them by hard links. With --long there are 11,000, of which 1,000 are active.
"""

import os
import pathlib
import re
import shutil
import struct
import time

from lib import batch, wire
from lib.results import check, same
from lib.threads import fused
from lib.tiering import metric
from lib.wait import free_port, wait_until

MIB = 1 << 20
TOPIC = "vast"
BATCH_BYTES = 16384
BATCHES = 65000  # of a segment, with one record each
REAL = (0, 30001, BATCHES - 1)
T0 = int(time.time() * 1000) - 3_600_000  # a record's timestamp is this plus its offset


def peak_rss(broker):
    return int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{broker.pid}/status").read_text())[1]) << 10


def write_segment(home, base):
    """Returns its real batches by offset."""
    real = {base + i: batch.encode([bytes(BATCH_BYTES - 72)], base_offset=base + i, timestamp=T0 + base + i) for i in REAL}
    with open(home / f"{base:020d}.log", "wb") as f:
        for offset, raw in real.items():
            same(BATCH_BYTES, len(raw), "bytes of a batch")
            f.seek((offset - base) * BATCH_BYTES)
            f.write(raw)
    (home / f"{base:020d}.index").write_bytes(b"".join(struct.pack(">II", i, i * BATCH_BYTES) for i in range(1, BATCHES)))
    (home / f"{base:020d}.timeindex").write_bytes(b"".join(struct.pack(">qI", T0 + base + i, i) for i in range(1, BATCHES)))
    return real


def plant(broker, partitions, segments):
    """Replaces the empty logs of a stopped broker. Partition 0 gets an active segment of its own, for appends."""
    shared, real = broker.dir / "shared", {}
    shared.mkdir()
    for k in range(segments):
        real |= write_segment(shared, k * BATCHES)
    no_producers = struct.pack(">hIi", 1, batch.crc32c(bytes(4)), 0)
    (shared / f"{segments * BATCHES:020d}.snapshot").write_bytes(no_producers)
    for p in range(partitions):
        home = broker.data / f"{TOPIC}-{p}"
        for f in home.glob("0*"):
            f.unlink()
        if p == 0:
            write_segment(home, (segments - 1) * BATCHES)
        for f in shared.iterdir():
            if not (home / f.name).exists():
                os.link(f, home / f.name)
    shutil.rmtree(shared)
    return real


def search(c, partitions, offset):
    found = {row[:3] for row in c.list_offsets(TOPIC, range(partitions), T0 + offset)}
    same({(0, T0 + offset, offset)}, found, "error, timestamp and offset of a search by time")


def sparse_segments(ctx):
    partitions, segments = (1000, 11) if ctx.long else (16, 4)
    cache = 33 * MIB if ctx.long else MIB // 4  # the plan's, or one that these few segments fill
    config = {"sluice.metrics.listener": f"127.0.0.1:{free_port()}", "log.retention.check.interval.ms": 500}
    config["sluice.scrub.interval.ms"] = 0  # the holes are damage, and a search for its end reads indexes too
    broker = ctx.broker(config | {"sluice.index.cache.bytes": None if ctx.long else cache}, name="sparse")
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic(TOPIC, partitions, {}), "error of CreateTopics")
        c.wait_for_leaders(TOPIC, partitions)
    broker.stop()
    real, end = plant(broker, partitions, segments), segments * BATCHES
    if ctx.long:  # without the limit below, the caches would be planned from the machine's memory
        broker.binary = ctx.unsanitized("sluiced")
    sanitized = b"__asan_init" in broker.binary.read_bytes()  # its shadow memory counts as data, and it keeps what is freed
    broker.wrapper = [] if sanitized else ["prlimit", f"--data={2048 * MIB}"]  # the plan takes half of it
    for appended, after in enumerate(("a clean shutdown", "kill -9")):
        broker.start()
        with wire.Connection(broker.host, broker.port) as c:
            c.wait_for_leaders(TOPIC, partitions)
            search(c, partitions, end - 1)
            most = 48 * MIB + cache + partitions * segments * 4096
            check(sanitized or peak_rss(broker) < most, f"{peak_rss(broker) // MIB} MiB are resident after {after} and one search")
            # After a crash the indexes of active segments, which were not synced, are read once.
            read = metric(broker, "sluice_index_read_bytes_total") - appended * partitions * BATCHES * 20
            check(read < partitions * segments * 1024, f"{read} bytes of indexes were read after {after}")
            for offset in list(real)[-2:] if appended else real:
                search(c, partitions, offset)
                for p in range(partitions):
                    f = c.fetch(TOPIC, p, offset, max_wait_ms=10000, max_bytes=BATCH_BYTES)
                    check(not f.error and f.records == real[offset], f"partition {p}, offset {offset}: error {f.error}, or other bytes")
                held = metric(broker, "sluice_index_cache_bytes")
                check(held <= cache, f"the index cache holds {held} bytes")
            same((0, end + appended), c.produce(TOPIC, 0, batch.encode([b"new"]))[:2], "error and offset of an append")
        check(metric(broker, "sluice_index_cache_evicted_bytes_total") > 0, "the cache never filled")
        check(peak_rss(broker) < 1024 * MIB, f"{peak_rss(broker) // MIB} MiB were resident")
        ctx.results.say(f"      {partitions * segments} segments after {after}: at most {peak_rss(broker) // MIB} MiB resident")
        broker.kill()


def compaction_with_many_reactors(ctx):
    """Each log's keys need more than half of the map, so the shards must take turns with all of it."""
    partitions, keys = 4, 6000
    config = {"sluice.metrics.listener": f"127.0.0.1:{free_port()}", **fused(16), "sluice.journal.file.bytes": 2 * MIB}
    broker = ctx.broker(config | {"log.cleaner.dedupe.buffer.size": MIB // 4, "log.cleaner.backoff.ms": 100}, name="compacting")
    each_twice = batch.encode([(b"%d" % (i % keys), b"v") for i in range(2 * keys)], timestamp=T0)
    with wire.Connection(broker.host, broker.port) as c:
        topic = {"cleanup.policy": "compact", "segment.ms": 60000, "min.cleanable.dirty.ratio": 0}
        same(0, c.create_topic("keys", partitions, topic), "error of CreateTopics")
        c.wait_for_leaders("keys", partitions)
        for records in (each_twice, batch.encode([(b"rolls", b"v")])):
            same({0}, {c.produce("keys", p, records).error for p in range(partitions)}, "errors of Produce")
        wait_until(lambda: metric(broker, "sluice_compactions_total") >= partitions, 60, "a pass for each partition")
        first = [next(batch.batches(c.fetch("keys", p, 0, max_wait_ms=10000).records)) for p in range(partitions)]
        same([keys] * partitions, [header.count for header, _ in first], "records that are left after one pass for each partition")
    wait_until(lambda: not metric(broker, "sluice_compaction_map_bytes"), 60, "the map to be given back")
    same(partitions, metric(broker, "sluice_compactions_total"), "compaction passes")
    broker.stop()


def many_producers(ctx):
    """Checkpoints do not write the state of idle producers again."""
    broker = ctx.broker({"sluice.reactors": 1, "sluice.journal.file.bytes": 2 * MIB, "sluice.direct.min.bytes": 0}, name="producers")
    filler = batch.encode([bytes(MIB // 4)])

    def written():
        return int(re.search(r"^write_bytes: (\d+)", pathlib.Path(f"/proc/{broker.proc.pid}/io").read_text(), re.M)[1])

    def cost(c):
        before = written()
        same({0}, {c.produce("other", 0, filler).error for _ in range(200)}, "errors of Produce")
        return written() - before

    with wire.Connection(broker.host, broker.port) as c:
        for topic in ("many", "other"):
            same(0, c.create_topic(topic, 1), "error of CreateTopics")
            c.wait_for_leaders(topic, 1)
        alone = cost(c)
        for first in range(0, 60_000, 200):
            for pid in range(first, first + 200):
                c.send(wire.PRODUCE, 7, c.produce_body("many", 0, batch.encode([b"x"], pid=pid, epoch=0, sequence=0)))
            same({0}, {c.produce_answer(c.receive()).error for _ in range(200)}, "errors of new producers")
        beside = cost(c)
    check(beside < 1.2 * alone, f"the same records cost {alone // MIB} MiB of writes, and {beside // MIB} beside many producer ids")
    broker.stop()


def run(ctx):
    if ctx.upstream:
        return
    ctx.results.run("large_logs/sparse-segments", lambda: sparse_segments(ctx), ctx.logs)
    ctx.results.run("large_logs/compaction-with-many-reactors", lambda: compaction_with_many_reactors(ctx), ctx.logs)
    if ctx.long:
        ctx.results.run("large_logs/many-producers", lambda: many_producers(ctx), ctx.logs)
