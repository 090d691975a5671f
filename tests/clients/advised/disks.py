"""Advice on disks and files that are full, damaged or lost."""

import shutil
import signal

from lib import batch
from lib.damaged import overwrite
from lib.on_call import NODES, alert, has, settings

TWO_DISKS = "log.dirs=/var/lib/sluice/a,/var/lib/sluice/b"
CONFIG = "/etc/sluice/server.properties"
FIRST = "00000000000000000000.log"


@settings("log.retention.check.interval.ms=200", "log.initial.task.delay.ms=0")
def filling(o):
    o.run("sluice topic create web -c segment.bytes=1MiB; seq 300000 | sluice produce web")
    has(r"TOPIC.*\nweb ", o.follow(alert("full within a day"), "topic size"))
    o.run("sluice topic alter web retention.bytes=1MiB --yes")
    o.until(lambda: not any((o.data(n) / "web-0" / FIRST).exists() for n in NODES), "the oldest segment to go")


def damaged_records(o):
    o.create("one", [3], 1)
    o.run("echo 2 | sluice produce one; echo 3 | sluice produce one")
    o.stop(3)
    segment = o.data(3) / "one-0" / FIRST
    sizes = [len(raw) for _, raw in batch.batches(segment.read_bytes())]
    overwrite(segment, sizes[0] + sizes[1] - 2, b"x")
    o.start(3)
    o.message("sluice consume one --to end --timeout 2s; sluice doctor", "not repaired")
    o.follow(o.logged("cannot be repaired"), "give.up")
    o.reads("one", [1, 3])
    o.gone("sluice doctor", "not repaired")


@settings(TWO_DISKS)
def lost_disk(o):
    for topic in ("one", "two"):
        o.create(topic, [3], 3)
    o.run("sluice drain 3 /var/lib/sluice/a")
    o.stop(3)
    o.empty(o.data(3) / "b")
    o.start(3)
    finding, line = o.message("sluice doctor", "one-0 waits for a log directory"), o.logged("directory returns partition=two-0")
    o.stop(3)
    o.follow(finding, "give-up", on=3, METADATA_LOG_DIR="/var/lib/sluice/a")
    o.follow(line, "give-up", on=3)
    o.rejoin(3)
    for topic in ("one", "two"):
        o.run(f"echo 7 | sluice produce {topic}")
        o.reads(topic, [7])


@settings(TWO_DISKS)
def drained_twice(o):
    o.run("seq 3 | sluice produce orders; sluice drain 3 /var/lib/sluice/b")
    back = "sluice drain 3 /var/lib/sluice/a --to /var/lib/sluice/b"
    o.follow(o.message(back, "is cordoned"), "config set", "cordoned.log.dirs=")
    o.passes(back)
    o.reads("orders", [1, 2, 3])


@settings(TWO_DISKS)
def new_metadata_disk(o):
    o.create("all", [3, 1, 2], 3)
    o.stop(3)
    o.empty(o.data(3) / "a")
    o.follow(o.refusal(3, "where the metadata log belongs"), "format", on=3, FILE=CONFIG)
    serves_alone(o)


def unknown_cluster(o):
    o.create("all", [3, 1, 2], 3)
    o.stop(3)
    o.empty(o.data(3))
    o.run(o.on(3, f"sed -i '\\,cluster.id,d' {CONFIG}"))
    o.follow(o.refusal(3, "has to know its cluster"), "format", f"--config {CONFIG} --cluster-id orders-production", on=3)
    serves_alone(o)


def serves_alone(o):
    """Node 3 has the records again, and its vote counts."""
    o.rejoin(3)
    o.run("sluice may-stop 1 --wait 100s")
    o.stop(1)
    o.passes("sluice broker demote 2")
    o.reads("all", [1, 2, 3])


def damaged_journal(o):
    o.create("all", [3, 1, 2], 3)
    o.create("one", [3], 3)
    o.kill(3)
    for file in (o.data(3) / "sluice.journal.d").glob("*.checkpoint"):
        overwrite(file, 0, b"x" * file.stat().st_size)
    o.follow(o.refusal(3, "a journal cannot be read"), "mv", on=3)
    o.follow(o.refusal(3, "is missing after an unclean shutdown"), "give-up", on=3)
    serves_alone(o)
    o.run("echo 4 | sluice produce one")


def removed_segment(o):
    o.create("all", [3, 1, 2], 2)
    o.restart_with(3, "")
    o.run("sluice broker promote 3; echo 3 | sluice produce all")
    o.kill(3)
    (o.data(3) / "all-0" / FIRST).unlink()
    o.follow(o.refusal(3, "a log cannot be recovered"), "mv", on=3)
    serves_alone(o)


def stray_directory(o):
    o.create("one", [3], 3)
    o.stop(3)
    identity = o.data(3) / "one-0/partition.metadata"
    identity.unlink()
    o.start(3)
    line = o.logged("may be the only copy")
    o.stop(3)
    o.follow(line, "mv", on=3)
    identity.write_text("\n".join(has("the lines `(.*)` and `(.*)`", line).groups()))
    o.rejoin(3)
    o.reads("one", [1, 2, 3])


@settings(TWO_DISKS)
def no_complete_replica(o):
    """The only replica that has the last record loses its disk."""
    for topic in ("one", "two"):
        o.create(topic, [3, 2], 3)
        o.run(f"sluice topic alter {topic} min.insync.replicas=1")
    o.run("sluice drain 3 /var/lib/sluice/a")
    o.stop(2)
    o.run("echo 4 | sluice produce one; echo 4 | sluice produce two")
    o.stop(3)
    shutil.rmtree(o.data(3) / "b")
    o.start(2)
    o.start(3)
    for topic in ("one", "two"):
        o.follow(o.message("sluice doctor", f"although all its brokers run.* alter {topic} "), "unclean")
    o.passes("sluice cluster")
    for topic in ("one", "two"):
        o.reads(topic, [1, 2, 3])


def standalone(o):
    """A broker on the workstation crashes. A partition is then moved by hand to a disk, which is lost."""
    start, alone = "sluiced server.properties --set log.dirs=/disk1", "sluice -b localhost:9092"
    with o.r.broker(start):
        o.run(f"for t in lost kept; do {alone} topic create $t; echo 1 | {alone} produce $t; done")
    with o.r.broker(f"{start},/disk2", signal.SIGKILL):
        o.run(f"for t in kept lost; do echo 2 | {alone} produce $t; done")
    (o.root / "disk1/lost-0").rename(o.root / "disk2/lost-0")
    o.follow(has(".*has left its log directory.*", o.output(f"timeout 60 {start}"))[0], "give-up")
    with o.r.broker(start):
        o.run(f"echo 3 | {alone} produce lost")
        o.reads_local("kept", [1, 2])
        o.reads_local("lost", [3])


def metadata_of_a_node(o):
    """The remedy of a standalone broker is refused, and the node fetches its metadata again."""
    o.create("all", [3, 1, 2], 3)
    o.stop(3)
    overwrite(o.data(3) / "__cluster_metadata-0" / FIRST, 1000, b"x" * 100)
    refusal = o.output(o.on(3, "sluice log give-up /var/lib/sluice --metadata"))
    has("fetch", o.follow(refusal, "log check", "/var/lib/sluice", on=3, status=1))
    serves_alone(o)


CASES = []
LONG = [filling, damaged_records, lost_disk, drained_twice, new_metadata_disk, damaged_journal, removed_segment, stray_directory]
LONG += [unknown_cluster, no_complete_replica]
LONG += [standalone, metadata_of_a_node]
