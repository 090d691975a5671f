"""Segments with messages of formats 0 and 1, from before record batches: both brokers serve, find and compact the same.

Upstream's classes wrote them (tests/golden/records/Legacy.java). One directory gets them between a stop and the starts of
the broker under test and of upstream, each over a copy.
"""

import contextlib
import pathlib
import shutil
import struct

from lib import batch, wire
from lib import broker as brokers
from lib.results import check, same
from lib.wait import wait_until

from cases import compaction

GOLDEN = pathlib.Path(__file__).resolve().parents[2] / "golden" / "records"
T0 = 1_700_000_000_000
# Upstream finds no time at all in a log that begins with format 0: such a segment counts as new as its file. So those are apart.
OLDEST, PLAIN, COMPACTED = "oldest", "old", compaction.TOPIC
CONFIGS = {
    OLDEST: {"retention.ms": -1},
    PLAIN: {"retention.ms": -1},
    COMPACTED: {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01"},
}
# Segments by base offset. Messages of format 0 have absolute offsets inside, too: theirs stay as they are, from 100 on.
SEGMENTS = {
    OLDEST: {0: ["0-lz4"], 140: ["1-none"]},
    PLAIN: {0: ["1-gzip", "1-none"], 180: ["1-snappy", "1-gzip-appended"], 260: ["1-lz4"]},
    COMPACTED: {0: ["0-gzip"], 140: ["1-gzip"], 180: ["1-none"], 220: ["1-gzip"]},
}
END = 300  # of PLAIN


def segment(base, names):
    """Fixtures with their outer offsets moved to follow one another."""
    out, end = b"", max(base, 100)
    for name in names:
        data, at, by = bytearray((GOLDEN / f"legacy-{name}.bin").read_bytes()), 0, end - 100
        while at < len(data):
            offset, size = struct.unpack_from(">qi", data, at)
            struct.pack_into(">q", data, at, offset + by)
            end = offset + by + 1
            at += 12 + size
        out += bytes(data)
    return out


def plant(data, topic):
    home = data / f"{topic}-0"
    for f in home.iterdir():
        if f.suffix in (".log", ".index", ".timeindex", ".snapshot"):
            f.unlink()
    for base, names in SEGMENTS[topic].items():
        (home / f"{base:020d}.log").write_bytes(segment(base, names))


def look(b):
    """What readers get from several offsets on, and where times lead."""
    found = []
    with wire.Connection(b.host, b.port) as c:
        c.wait_for_leaders(PLAIN, 1)
        c.wait_for_leaders(OLDEST, 1)
        found.append(c.list_offset(PLAIN, 0, wire.LATEST)[:3])
        found.append(c.list_offset(OLDEST, 0, wire.LATEST)[:3])
        offsets = (0, 100, 107, 139, 140, 151, 179)
        for topic, offset in [(OLDEST, o) for o in offsets] + [(PLAIN, o) for o in offsets + (185, 219, 230, 261, 299)]:
            f = c.fetch(topic, 0, offset, max_wait_ms=1000)
            same(0, f.error, f"error of Fetch at {offset}")
            # How much beyond the first segment comes is the broker's affair.
            size = 12 + struct.unpack_from(">i", f.records, 8)[0]
            found.append((offset, f.high_watermark, f.records[:size]))
        for ts in (0, T0 - 1, T0, T0 + 5, T0 + 70, T0 + 100070, T0 + 100071, 1_800_000_000_000, 1_800_000_000_001):
            found.append((ts, c.list_offset(PLAIN, 0, ts)[:3]))
        found.append(c.produce(PLAIN, 0, batch.encode([b"new"])).error)
        found.append(c.list_offset(PLAIN, 0, wire.LATEST)[:3])
    return found


def compact(b):
    """Until what is left in closed segments is in record batches."""

    def all_new():
        with contextlib.suppress(FileNotFoundError):  # the cleaner is replacing it
            return all(h.magic == 2 for f in b.segments(COMPACTED)[:-1] for h, _ in batch.batches(f.read_bytes()))

    wait_until(all_new, 60, f"{b.kind} to compact", step=0.2)


def compare(ctx):
    writer = ctx.broker({"log.cleaner.enable": "false"}, name="writer")
    with wire.Connection(writer.host, writer.port) as c:
        for topic, configs in CONFIGS.items():
            same(0, c.create_topic(topic, 1, configs), "error of CreateTopics")
            c.wait_for_leaders(topic, 1)
    writer.stop()
    for topic in CONFIGS:
        plant(writer.data, topic)
    looks, records = {}, {}
    for name, kind in (("ours", ctx.kind), ("theirs", "upstream")):
        b = brokers.KINDS[kind](ctx.build, ctx.deps, ctx.tmp / name, compaction.CLEAN | ({} if ctx.upstream else brokers.LONG_SESSION))
        ctx.brokers.append(b)
        shutil.copytree(writer.data, b.data)
        b.start()
        looks[name] = look(b)
        compact(b)
        b.stop()
        records[name] = compaction.read_files(b)[0]
    same(END, looks["theirs"][0][2], "end offset of upstream's")
    for theirs, ours in zip(looks["theirs"], looks["ours"], strict=True):
        same(theirs, ours, "an answer")
    check(len(records["theirs"]) > 20, "upstream kept too little to compare")
    same(records["theirs"], records["ours"], "records that compaction left")


def run(ctx):
    ctx.results.run("legacy/same-as-upstream", lambda: compare(ctx), ctx.logs)
