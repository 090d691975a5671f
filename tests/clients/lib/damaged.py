"""Cases of `diskfaults` in which a segment is damaged. Each takes the context and a faultdisk.Disk."""

import os
import re
import urllib.request

from . import batch, share
from .cluster import BOTH, Cluster
from .results import check, same
from .wait import free_port

TOPIC, COUNT, CORRUPT_MESSAGE, STORAGE_ERROR = "rot", 60, 2, 56
VALUES = [b"%04d" % n * 750 for n in range(COUNT)]
BATCH_BYTES = len(batch.encode(VALUES[:1]))
# Without the scrubber, which would find the damage too.
BROKERS = {**share.CONFIG, "offsets.topic.num.partitions": 1, "min.insync.replicas": 1, "log.cleaner.backoff.ms": 200}
BROKERS["sluice.scrub.interval.ms"] = 0
CONFIG = {"segment.bytes": 25 * BATCH_BYTES}


def metric(node, name):
    with urllib.request.urlopen(f"http://{node.config['sluice.metrics.listener']}/metrics", timeout=60) as page:
        return sum(map(float, re.findall(rf"^sluice_{name}\S* (\S+)$", page.read().decode(), re.M)))


def overwrite(path, position, data):
    with open(path, "r+b") as file:
        file.seek(position)
        file.write(data)


def begin(ctx, disk, topics, nodes=3):
    """The first node has its data on the disk, and is the preferred leader."""
    c = Cluster(ctx, {**BROKERS, "offsets.topic.replication.factor": nodes})
    for _ in range(nodes):
        c.add(BOTH, config={"sluice.metrics.listener": f"127.0.0.1:{free_port()}"})
    c.nodes[0].data = disk.dir / "data"
    c.start()
    for topic in topics:
        c.create(topic, replicas=c.nodes, config=CONFIG)
        for value in VALUES:
            c.write(topic, value)
    return c, c.nodes[0]


def restart(c, node):
    """It leads again, and has nothing in memory."""
    node.stop()
    c.start()
    c.prefer()


def consume(c, topic):
    """As a client that checks no CRC."""
    got = []
    while len(got) < COUNT:
        for head, raw in batch.batches(c.at_leader(topic, 0, lambda conn: conn.fetch(topic, 0, len(got))).records):
            same(len(got), head.base_offset, f"base offset in {topic}")
            check(0 <= head.leader_epoch < 100, f"leader epoch {head.leader_epoch} in {topic}")
            got.extend(r.value for r in batch.decode_records(head, raw))
    check(got[:COUNT] == VALUES, f"a consumer of {topic} got altered records")


def expect_healed(c, node, files, compare=True):
    c.until(lambda: metric(node, "segments_repaired_total") == len(files), "the repairs")
    same([len(files), 0], [metric(node, "segments_damaged_total"), metric(node, "segments_unrepaired")], "damaged and unrepaired segments")
    for path in files:
        pattern = rf"damaged batch partition=\S+ file=\S+/{path.parent.name}/{path.name}"
        check(re.search(pattern, node.said()), f"the log does not name {path}")
    c.whole()
    c.stop()
    for path in files if compare else ():
        c.same_replicas(path.parent.name.removesuffix("-0"), len(c.nodes))


def consumers_meet(ctx, disk, damages):
    c, node = begin(ctx, disk, damages)
    restart(c, node)
    files = {topic: node.segments(topic)[0] for topic in damages}
    for topic, damage in damages.items():
        damage(files[topic])
        consume(c, topic)
    expect_healed(c, node, files.values())


def failed_reads(ctx, disk):
    damages = {"sector": lambda path: disk.break_range(path, 8 * 4096, 4096), "cut": lambda path: os.truncate(path, 30_001)}
    consumers_meet(ctx, disk, {**damages, "removed": os.unlink})


def changed_bytes(ctx, disk):
    places = {"value": 500, "offset": 7, "length": 10, "epoch": 13}
    consumers_meet(ctx, disk, {topic: lambda path, at=at: overwrite(path, 9 * BATCH_BYTES + at, b"\x0d") for topic, at in places.items()})


def first_batch(ctx, disk):
    """Of the active segment. Nobody reads."""
    c, node = begin(ctx, disk, [TOPIC])
    restart(c, node)
    active = node.segments(TOPIC)[-1]
    overwrite(active, 0, bytes(512))
    same(COUNT, c.write(TOPIC, b"more"), "offset of a write")
    expect_healed(c, node, [active])


def other_readers(ctx, disk):
    """ListOffsets, a share group, compaction and a move meet an unreadable sector. A second move meets a changed byte."""
    topics = ("times", "shared", "compacted", "moved", "changed")
    c, node = begin(ctx, disk, topics)
    node.config["log.dirs"] = f"{node.data},{node.dir / 'more'}"
    restart(c, node)
    files = [node.segments(topic)[0] for topic in topics]
    for path in files[:-1]:
        disk.break_range(path, 0, 4096)
    overwrite(files[-1], 500, b"!")
    with node.connect() as conn:
        same(0, conn.alter_config("compacted", {"cleanup.policy": "compact"}), "error of the topic's setting")
        same(0, conn.alter_config("shared", {"share.auto.offset.reset": "earliest"}, share.GROUP_RESOURCE), "error of the group's setting")
    moves = [{"Name": topic, "Partitions": [0]} for topic in topics[-2:]]
    node.call("AlterReplicaLogDirs", 2, {"Dirs": [{"Path": str(node.dir / "more"), "Topics": moves}]})
    node.call("ListOffsets", 1, {"ReplicaId": -1, "Topics": [{"Name": "times", "Partitions": [{"PartitionIndex": 0, "Timestamp": 1}]}]})
    coordinator = c.until(lambda: max(node.call("FindCoordinator", 0, {"Key": "shared"})["NodeId"], 0), "the group's coordinator")
    share.Member(c.apis, c.node(coordinator), "shared").join()
    member = share.Member(c.apis, node, "shared")
    c.until(lambda: member.fetch() or "damaged batch partition=shared-0" in node.said(), "a share fetch to meet the damage")
    expect_healed(c, node, files, compare=False)


def no_valid_copy(ctx, disk):
    """The only replica takes writes, serves what is valid, and names a command that loses no more than one batch."""
    c, node = begin(ctx, disk, [TOPIC], nodes=1)
    with node.connect() as conn:
        conn.wait_for_coordinator("g")
        for group in ("lost", "kept"):
            same([0], conn.commit(group, TOPIC, 7, 1), "errors of a commit")
    node.stop()
    active, commits = node.segments(TOPIC)[-1], node.segments("__consumer_offsets")[0]
    overwrite(active, 500, b"!")
    overwrite(commits, 70, b"!")
    c.start()
    with node.connect() as conn:
        same(STORAGE_ERROR, conn.fetch(TOPIC, 0, 50).error, "error of a fetch at the damage")
        c.until(lambda: conn.fetch(TOPIC, 0, 50).error == CORRUPT_MESSAGE, "an error that clients report")
        same(COUNT, c.write(TOPIC, b"more"), "offset of a write")
        for wrong in ("50", "0:51-50", "0:50-", "0:50-50:", "0:50-50:maybe", "0:1-99999999999999999999"):
            check(conn.alter_config(TOPIC, {"sluice.damage.give.up": wrong}), f"{wrong} is accepted as a range")
        for path, offset in ((active, 50), (commits, 0)):
            pattern = rf"file={path} offsets={offset}-{offset};.* sluice (topic alter .*)"
            c.sluice(*c.until(lambda p=pattern: re.search(p, node.said()), "the command in the log")[1].split())
        c.until(lambda: conn.committed("kept", TOPIC, 1) == ([7], 0), "the coordinator to load")
    expect_healed(c, node, [active, commits])
    c.start()
    same([n for n in range(COUNT + 1) if n != 50], list(map(int, c.kcat("-C", "-q", "-e", "-t", TOPIC, "-f", "%o ").split())), "offsets")
    c.stop()
