"""Logs that a node cannot match with a topic, and losses that it has found: nothing starts empty, or is deleted, on a guess."""

import re
import shutil
import subprocess
import time

from lib import batch
from lib.results import check, same

from .disks import give_up, values
from .life import small
from .missing import SMALL, WRITTEN, cluster, fill, remove

SNAPSHOTS = {
    "metadata.log.max.record.bytes.between.snapshots": 1,
    "internal.metadata.log.segment.bytes": 2048,
    "metadata.max.retention.bytes": 1,
}


def garbled(text):
    return text[:-9] + ("A" if text[-9] != "A" else "B") + text[-8:]


DAMAGES = {
    "removed": lambda f: f.unlink(),
    "emptied": lambda f: f.write_text(""),
    "appended": lambda f: f.write_text(f.read_text() + "line\n"),
    "garbled": lambda f: f.write_text(garbled(f.read_text())),
    "long": lambda f: f.write_bytes(bytes(5000)),
}


def doctor(c):
    command = [c.ctx.build / "sluice", "doctor", "-b", c.bootstrap, "--json"]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout


def strays(node):
    return sorted(d.name.partition("-0.")[0] for d in node.data.glob("*-stray"))


def put_back(node, topic):
    """Follows the remedy in its log, with an editor of Windows."""
    told = re.search(rf"only copy partition={topic}-0;.* run `(mv \S+ (\S+))`, and write the lines `(.*?)` and `(.*?)`", node.said())
    check(told, f"the log has no remedy for {topic}")
    subprocess.run(told[1].split(), check=True)
    with open(f"{told[2]}/partition.metadata", "w", encoding="utf-8-sig", newline="\r\n") as file:
        file.write(f"{told[3]}\n{told[4]}\n")


def damaged_topic_id(ctx):
    """The journal or the last shutdown proves whose log it is, so the only replica keeps all its records."""
    c, a = cluster(ctx, "alone")
    fill(c, DAMAGES)
    for offset, end in enumerate((a.kill, a.stop, a.kill), len(WRITTEN)):
        end()
        for topic, damage in DAMAGES.items():
            if topic != "long" or offset > len(WRITTEN):
                damage(a.data / f"{topic}-0/partition.metadata")
        c.start()
        same(dict.fromkeys(DAMAGES, offset), {topic: c.write(topic, b"new") for topic in DAMAGES}, "next offsets")
    for topic in DAMAGES:
        same(WRITTEN + [b"new"] * 3, values(c, topic), f"records of {topic}")
    same([], strays(a), "strays")
    c.stop()


def garbled_standalone(ctx):
    c, a = cluster(ctx, "standalone")
    fill(c, ["t"])
    a.stop()
    file = a.data / "t-0/partition.metadata"
    sound = file.read_text()
    file.write_text(garbled(sound))
    a.refused(sound.splitlines()[1])
    file.write_text(sound)
    c.start()
    same(WRITTEN, values(c, "t"), "records")
    c.stop()


def only_copy_waits(ctx, controller="sluice"):
    """Nothing proves whose logs they are. Only the replica that has a leader starts empty."""
    c, a, b = small(ctx, controller=controller)
    c.start()
    topics = {"only": [a], "unwanted": [a], "last": [a, b], "followed": [b, a]}
    for topic, replicas in topics.items():
        c.create(topic, replicas=replicas, config={"min.insync.replicas": 1 + (topic == "followed")})
        c.write(topic, b"first")
    b.stop()
    c.write("last", b"second")
    a.stop()
    (a.data / "sluice.sizes").unlink()  # as after Kafka
    for topic in topics:
        (a.data / f"{topic}-0/partition.metadata").write_text("")
    for end in (a.kill, a.stop):
        a.start()
        if not b.alive():
            b.start()
        c.until(lambda: len(c.partitions("followed")[0].isr) == 2, "the replica with a leader to catch up")
        same([-1] * 3, [c.partitions(topic)[0].leader for topic in ("only", "unwanted", "last")], "leaders")
        c.until(lambda: "*-stray in log.dirs: 4" in doctor(c), "doctor to count the strays")
        end()
    put_back(a, "only")
    put_back(a, "last")
    give_up(ctx, a.data, "unwanted-0")
    c.start()
    b.stop()
    for topic, expected in {"only": [b"first"], "last": [b"first", b"second"], "unwanted": []}.items():
        same(len(expected), c.write(topic, b"new"), f"next offset of {topic}")
        same([*expected, b"new"], values(c, topic), f"records of {topic}")
    same([b"first"], values(c, "followed"), "records that were fetched again")
    same(["followed", "unwanted"], strays(a), "strays")
    if ctx.long:
        for directory in a.data.glob("*-stray"):
            shutil.rmtree(directory)
        c.until(lambda: "*-stray" not in doctor(c), "doctor to notice the removal")
    c.stop()


def only_copy_under_kafka(ctx):
    only_copy_waits(ctx, "upstream")


def loss_outlives_restarts(ctx):
    """A segment is lost from a log that was once compacted, and the node restarts before the repair."""
    c, a, b = small(ctx, {"log.cleaner.backoff.ms": 50, "auto.leader.rebalance.enable": "false"})
    c.start()
    config = {**SMALL, "cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0, "min.insync.replicas": 2}
    c.create("t", replicas=[a, b], config=config)
    for i in range(16):  # three in a segment, of which the first two stay
        records = batch.encode([(bytes([0 if i % 3 == 2 else i + 1]), bytes(250))])
        c.at_leader("t", 0, lambda w, records=records: w.produce("t", 0, records))
    c.until(lambda: len(values(c, "t")) == 12, "compaction")
    c.sluice("topic", "alter", "t", "cleanup.policy=delete")
    lost = [c.write("t", value) for value in WRITTEN][2]
    a.stop()
    c.start()
    b.stop()
    a.kill()
    remove(a.data, "t", [lost])
    said = []
    for end in (a.kill, a.stop, a.kill):
        a.start()
        said.append(re.findall(r"records are missing partition=t-0 finding=gap(.*) dir=", a.said()))
        end()
    c.start()
    c.prefer()
    same([0, 1, 2, 3], [value[0] for value in values(c, "t") if value in WRITTEN], "records")
    same([[f" from={lost} to={lost}"], [""], [""]], said, "offsets in the warnings")
    c.write("t", b"new")
    a.kill()
    c.start()
    check("records are missing" not in a.said(), "the loss is reported after its repair")
    c.stop()


def outgrow(c, away):
    """Restarts the controller, whose log then begins after the end of that broker's."""
    controller, b = c.node(1), c.running[0]
    controller.config = SNAPSHOTS
    controller.start()
    end = sum(head.last_delta + 1 for f in away.data.glob("__cluster_metadata-0/*.log") for head, _ in batch.batches(f.read_bytes()))

    def grown():
        with b.connect() as wire:
            for i in range(40):
                wire.alter_config("kept", {"retention.bytes": str(10**9 + i)})
        return min(int(f.stem) for f in controller.data.glob("__cluster_metadata-0/*.log")) > end + 50

    c.until(grown, "the metadata log to be trimmed")


def deleted_while_away(ctx):
    c, a, b = small(ctx, {"log.segment.delete.delay.ms": 0, "sluice.topic.delete.delay.ms": 0})
    c.start()
    fill(c, ["kept", "gone"])

    def reported():
        progress = (a.data / "sluice.progress").read_bytes().split()[-1]
        time.sleep(0.5)  # for a report of the last appends
        stored = next(a.data.glob("__cluster_metadata-0/*.log")).read_bytes().partition(b"gone")[2]
        return progress in (a.data / "sluice.progress").read_bytes() and b"sluice.progress." + progress in stored

    c.until(reported, "the node's log to have its last registration")
    a.kill()
    c.sluice("topic", "delete", "gone", "-y")
    c.node(1).stop()
    outgrow(c, a)
    c.start()
    check("fetched a snapshot" in a.said(), "the node has read the deletion from the log")
    same([], strays(a), "strays")
    c.until(lambda: not list(a.data.glob("gone-*")), "the removal of the files")
    b.stop()
    same(WRITTEN, values(c, "kept"), "records")
    c.stop()


def restored_quorum(ctx):
    """The others are restored from before a creation and a reassignment. Both logs are kept, also if one is put back after kill -9."""
    c, a, b = small(ctx)
    controller = c.node(1)
    c.start()
    fill(c, ["kept"])
    c.create("moved", replicas=[b])
    c.stop()
    for node in (controller, b):
        shutil.copytree(node.data, node.dir / "backup")
    c.start()
    c.create("young", replicas=[a])
    c.write("young", b"first")
    a.call("AlterPartitionReassignments", 0, {"Topics": [{"Name": "moved", "Partitions": [{"PartitionIndex": 0, "Replicas": [a.id]}]}]})
    c.until(lambda: list(c.partitions("moved")[0].replicas) == [a.id], "the reassignment")
    c.write("moved", b"first")
    c.stop()
    for node in (controller, b):
        node.data.rename(node.dir / "newest")
        (node.dir / "backup").rename(node.data)
        node.start()
    controller.stop()
    outgrow(c, a)
    a.start()
    check("fetched a snapshot" in a.said(), "the node has got no snapshot")
    same(["moved", "young"], strays(a), "strays")
    shown = doctor(c)
    a.kill()
    c.stop()
    for node in (controller, b):
        shutil.rmtree(node.data)
        (node.dir / "newest").rename(node.data)
        node.start()
    shutil.rmtree(a.data / "__cluster_metadata-0")
    next(a.data.glob("young-*-stray")).rename(a.data / "young-0")
    a.start()
    a.stop()
    check(any(b"first" in f.read_bytes() for f in a.data.glob("young-*/*.log")), "the only copy was emptied")
    put_back(a, "young")
    put_back(a, "moved")
    a.start()
    same([b"first"] * 2, values(c, "young") + values(c, "moved"), "records")
    check("*-stray in log.dirs: 2" in shown, f"doctor does not show the stray: {shown}")
    c.stop()


CASES = [damaged_topic_id, garbled_standalone, only_copy_waits, loss_outlives_restarts, deleted_while_away, restored_quorum]
LONG = [only_copy_under_kafka]
