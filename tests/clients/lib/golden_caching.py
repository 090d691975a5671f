"""The golden directories of data format 7: a controller, and two brokers that were killed with their caching flags set."""

import shutil
import struct

from . import golden
from .cluster import BROKER, CONTROLLER, QUICK, Cluster, run
from .results import check, same

RECORDS = {"cached": [b"in memory first", b"and on disk by now"], "synced": [b"on disk first"]}
ROLES = (CONTROLLER, BROKER, BROKER)


def data_format(node):
    return struct.unpack_from("<H", (node.data / "sluice.journal.d/current").read_bytes(), 10)[0]


def flags(node):
    """How many of its logs have the caching flag."""
    return sum(struct.unpack_from("<I", path.read_bytes(), 12)[0] for path in node.data.glob("sluice.journal.d/*.caching"))


def make(ctx, archive):
    c = Cluster(ctx, golden.CONFIG)
    for roles in ROLES:
        c.add(roles)
    c.start()
    c.create("cached", replicas=c.brokers, config={"write.caching": "true"})
    c.create("synced", replicas=c.brokers)
    c.until(lambda: all(flags(n) == 1 for n in c.brokers), "the caching flags")
    for topic, values in RECORDS.items():
        for value in values:
            c.write(topic, value)

    def journalled(node):
        text = "".join(run([ctx.build / "sluice", "log", "dump", f]) for f in node.data.glob("*/*-f0.journal"))
        return text.count("  batch ") == sum(map(len, RECORDS.values()))

    c.until(lambda: all(map(journalled, c.brokers)), "all records to be on disk")
    for n in c.nodes:
        n.kill()
        shutil.copytree(n.data, ctx.tmp / "golden" / str(n.id))
    golden.pack(ctx.tmp / "golden", archive)


def disguise_copy(node):
    """A broker that was killed distrusts a copy of its directory as a whole, which it knows by the inode."""
    path = node.data / "sluice.incarnation"
    fields = path.read_text().split(" ")
    fields[4] = str(node.data.stat().st_ino)
    path.write_text(" ".join(fields))


def opens(ctx, archive, shards=3, disk=None):
    c = Cluster(ctx, {**QUICK, **golden.CONFIG, **golden.threads(shards), "log.retention.ms": -1})
    golden.unpack(archive, ctx.tmp / "golden")
    for n in map(c.add, ROLES):
        golden.place(n, n.id == 2 and disk)
        shutil.copytree(ctx.tmp / "golden" / str(n.id), n.data, dirs_exist_ok=True)
        run([ctx.build / "sluice", "log", "check", n.data])
    for n in c.brokers:
        disguise_copy(n)
    same([True, True], [data_format(n) >= 7 for n in c.brokers], "whether the data formats have caching flags")
    with golden.full(disk, c.brokers[0]):
        c.start()
    for n in c.brokers:
        check("cached records, and has to catch up partition=cached-0" in n.said(), f"node {n.id} has not read its caching flag")
        check("catch up partition=synced-0" not in n.said(), f"node {n.id} doubts a synced topic")
    for topic, values in RECORDS.items():
        same(values, [c.read(topic, offset) for offset in range(len(values))], f"records of {topic}")
    c.stop()
