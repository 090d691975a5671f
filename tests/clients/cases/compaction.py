"""Compaction leaves what upstream's own cleaner leaves of the same closed segments.

One directory is filled with compaction off and cleanly stopped. A copy of it is compacted by upstream, the other by the
broker under test. Then the segment files are compared: every record (offset, timestamp, key, value, headers), and what each
batch says of its producer and its offsets.
"""

import contextlib
import random
import shutil

from lib import batch, wire
from lib import broker as brokers
from lib.results import check, same
from lib.wait import wait_until

TOPIC = "compacted"
SEGMENT = 1 << 20
CLEAN = {"log.cleaner.backoff.ms": "200", "log.cleaner.enable": "true"}


def record(rnd, keys):
    key = f"key-{rnd.randrange(keys)}".encode()
    if rnd.randrange(12) == 0:
        return (key, None)
    headers = (("h", b"%d" % rnd.randrange(9)), ("n", None)) if rnd.randrange(3) == 0 else ()
    return (key, rnd.randbytes(100 + rnd.randrange(1500)), headers)


def fill(c, rnd):
    """Plain batches, and idempotent producers that stop at different times."""
    producers = [[*c.new_producer_id(), 0] for _ in range(4)]
    clock = 1_700_000_000_000
    written = 0
    for i in range(900):
        records = [record(rnd, 400) for _ in range(1 + rnd.randrange(12))]
        more = {"codec": "gzip" if rnd.randrange(3) == 0 else "none", "timestamp": clock + 1000 * i}
        p = producers[rnd.randrange(4)] if rnd.randrange(2) else None
        if p and i < 250 * (1 + producers.index(p)):
            more.update(pid=p[0], epoch=p[1], sequence=p[2])
            p[2] += len(records)
        raw = batch.encode(records, **more)
        c.send(wire.PRODUCE, 7, c.produce_body(TOPIC, 0, raw))
        written += len(raw)
        if i % 50 == 49:  # many share a sync
            same([0] * 50, [c.produce_answer(c.receive()).error for _ in range(50)], "errors of Produce")
    check(written > 4 * SEGMENT, f"only {written} bytes were written")


def read_files(b):
    """The records and the batches of the closed segments."""
    records, frames = [], []
    for path in b.segments(TOPIC)[:-1]:
        for h, raw in batch.batches(path.read_bytes()):
            check(batch.check_crc(raw), f"{path.name}: CRC of the batch at {h.base_offset}")
            frames.append((h.base_offset, h.last_delta, h.pid, h.epoch, h.sequence, h.count, h.attributes))
            for r in batch.decode_records(h, raw):
                records.append((r.offset, r.timestamp, r.key, r.value, tuple(r.headers)))
    return records, frames


def cleaned(b, left):
    """Upstream notes how far its cleaner is as it goes; ours is done when it has no more records than upstream `left`."""
    with contextlib.suppress(FileNotFoundError):  # the cleaner is replacing it
        *closed, active = b.segments(TOPIC)
        if b.kind == "upstream":
            return f"{TOPIC} 0 {int(active.stem)}\n" in (b.data / "cleaner-offset-checkpoint").read_text()
        return sum(h.count for f in closed for h, _ in batch.batches(f.read_bytes())) == left
    return False


def compact(ctx, name, kind, data, left=None):
    b = brokers.KINDS[kind](ctx.build, ctx.deps, ctx.tmp / name, CLEAN)
    ctx.brokers.append(b)
    shutil.copytree(data, b.data)
    b.start()
    wait_until(lambda: cleaned(b, left), 120, f"{kind} to compact all closed segments", step=0.1)
    b.stop()
    return read_files(b)


def compare(ctx):
    rnd = random.Random(7)
    writer = ctx.broker({"log.cleaner.enable": "false"}, name="writer", start=False)
    writer.start()
    with wire.Connection(writer.host, writer.port) as c:
        configs = {"cleanup.policy": "compact", "segment.bytes": SEGMENT, "min.cleanable.dirty.ratio": "0.01"}
        same(0, c.create_topic(TOPIC, 1, configs), "error of CreateTopics")
        c.wait_for_leaders(TOPIC, 1)
        fill(c, rnd)
    writer.stop()
    whole, _ = read_files(writer)
    theirs = compact(ctx, "theirs", "upstream", writer.data)
    ours = compact(ctx, "ours", ctx.kind, writer.data, len(theirs[0]))
    check(len(theirs[0]) < len(whole) * 0.7, "upstream did not compact")
    same([], sorted(set(ours[0]) ^ set(theirs[0]), key=lambda r: r[0])[:5], "records that only one of them kept")
    same(len(theirs[0]), len(ours[0]), "records")
    same([], sorted(set(ours[1]) - set(theirs[1]))[:5], "batches that only ours has")
    same([], sorted(set(theirs[1]) - set(ours[1]))[:5], "batches that only upstream has")


def run(ctx):
    ctx.results.run("compaction/same-as-upstream", lambda: compare(ctx), ctx.logs)
