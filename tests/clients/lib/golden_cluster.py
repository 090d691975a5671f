"""The golden directories of data format 2: a controller and a broker whose journal holds a cut and a high watermark."""

import shutil

from . import golden
from .cluster import BROKER, CONTROLLER, QUICK, Cluster, run
from .results import same

CONFIG = {
    **golden.CONFIG,
    "min.insync.replicas": 1,
    "unclean.leader.election.enable": "true",
    "unclean.leader.election.interval.ms": 200,
    "replica.high.watermark.checkpoint.interval.ms": 50,
}
KEPT = [b"on both", b"of the second leader"]


def diverge(c, topic, first, second):
    """`first` takes records alone and loses them to an unclean election. Both hold KEPT in the end."""
    c.create(topic, replicas=[first, second])
    c.write(topic, KEPT[0])
    second.stop()
    c.whole()
    for _ in range(3):
        c.write(topic, b"of the first leader alone")
    first.stop()
    second.start()
    c.whole()
    same(1, c.write(topic, KEPT[1]), "offset after the unclean election")
    c.start()


def make(ctx, archive):
    c = Cluster(ctx, CONFIG)
    controller, first, second = c.add(CONTROLLER), c.add(BROKER), c.add(BROKER)
    c.start()
    diverge(c, "gold", first, second)

    def journalled():
        text = "".join(run([ctx.build / "sluice", "log", "dump", f]) for f in first.data.glob("*/*-f0.journal"))
        return "  watermark " in text.partition("  cut ")[2]

    c.until(journalled, "a high watermark behind the cut")
    for n in c.nodes:
        n.kill()
    for n in (controller, first):
        shutil.copytree(n.data, ctx.tmp / "golden" / n.roles)
    golden.pack(ctx.tmp / "golden", archive)


def opens(ctx, archive, shards=1, disk=None):
    c = Cluster(ctx, {**QUICK, **CONFIG, **golden.threads(shards), "log.retention.ms": -1})
    golden.unpack(archive, ctx.tmp / "golden")
    for n in (c.add(CONTROLLER), c.add(BROKER)):
        golden.place(n, n.roles == BROKER and disk)
        shutil.copytree(ctx.tmp / "golden" / n.roles, n.data, dirs_exist_ok=True)
        run([ctx.build / "sluice", "log", "check", n.data])
    if disk:  # This directory is older than the metadata log's reserve, and a node without one ends on a full disk.
        (c.brokers[0].data / "sluice.reserve").write_bytes(bytes(CONFIG["sluice.journal.file.bytes"]))
    for full in (disk, None):  # and once more, as this build leaves it
        with golden.full(full, c.brokers[0]):
            c.start()
            c.read("gold", 1)
        with c.brokers[0].connect() as connection:
            same(KEPT, golden.read(connection, "gold", 0)[0], "records")
        c.stop()
