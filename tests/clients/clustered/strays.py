"""Logs that a node cannot match with a topic, and losses that it has found: nothing starts empty, or is deleted, on a guess."""

import contextlib
import pathlib
import re
import shutil
import signal
import subprocess
import time

from lib import batch, tiering
from lib.cluster import CLUSTER_ID, SHORT_SESSION
from lib.relay import FailingRelay
from lib.results import check, same
from lib.wait import free_port

from .disks import give_up, values
from .levels import feature_record
from .life import small
from .missing import SMALL, WRITTEN, cluster, fill, left, remove
from .recovery import recover

BROKER_REGISTRATION, BROKER_HEARTBEAT = 62, 63
COMPACT = (f"min.compaction.lag.ms={10**14}", "cleanup.policy=compact")
NO_DELAY = {"log.segment.delete.delay.ms": 0, "sluice.topic.delete.delay.ms": 0}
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
    "appended": lambda f: f.write_text(f.read_text().rstrip() + "line\n"),
    "garbled": lambda f: f.write_text(garbled(f.read_text())),
    "long": lambda f: f.write_bytes(bytes(5000)),
}


def doctor(c):
    command = [c.ctx.build / "sluice", "doctor", "-b", c.bootstrap, "--json"]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout


def strays(node):
    return sorted(d.name.partition("-0.")[0] for d in node.data.glob("*-stray"))


def incomplete(node):
    return sorted(re.findall(r"records are missing partition=(\S+)-0", node.said()))


def put_back(node, topic):
    """Follows the remedy in its log, with an editor of Windows."""
    told = re.search(rf"only copy partition={topic}-0;.* run `(mv \S+ (\S+))`, and write the lines `(.*?)` and `(.*?)`", node.said())
    check(told, f"the log has no remedy for {topic}")
    subprocess.run(told[1].split(), check=True)
    with open(f"{told[2]}/partition.metadata", "w", encoding="utf-8-sig", newline="\r\n") as file:
        file.write(f"{told[3]}\n{told[4]}\n")


def damaged_topic_id(ctx):
    """The only replica keeps all its records, also those in the journal. Only a garbled id proves itself."""
    c, a = cluster(ctx, "alone")
    fill(c, DAMAGES)
    for offset, end in enumerate((a.stop, a.kill), len(WRITTEN)):
        end()
        for topic, damage in DAMAGES.items():
            damage(a.data / f"{topic}-0/partition.metadata")
        if end == a.stop:
            a.start()
            a.stop()
        for topic in sorted(DAMAGES.keys() - {"garbled"}):
            if end == a.stop:
                put_back(a, topic)
                continue
            a.refused("may be the only copy")
            told = re.search(r"(/\S+) is missing or damaged.* the lines `(.*?)` and `(.*?)`", a.said())
            pathlib.Path(told[1]).write_text(f"{told[2]}\n{told[3]}\n")
        c.start()
        same(dict.fromkeys(DAMAGES, offset), {topic: c.write(topic, b"new") for topic in DAMAGES}, "next offsets")
    for topic in DAMAGES:
        same(WRITTEN + [b"new"] * 2, values(c, topic), f"records of {topic}")
    same([], strays(a), "strays")
    c.stop()


def log_of_earlier_topic(ctx):
    """It is copied over its successor's without partition.metadata, and has the same size."""
    c, a = cluster(ctx, "replicated")
    for topic, end in (("stopped", a.stop), ("killed", a.kill)):
        log, copy = a.data / f"{topic}-0", a.dir / "copy"
        for value in (b"old", b"new"):
            c.create(topic, replicas=c.brokers)
            c.write(topic, value)
            a.stop()
            if value == b"old":
                shutil.copytree(log, copy, ignore=shutil.ignore_patterns("partition.metadata"))
            c.start()
            if value == b"old":
                c.sluice("topic", "delete", topic, "-y")
        end()
        shutil.rmtree(log)
        copy.rename(log)
        c.start()
        c.prefer()
        same([b"new"], values(c, topic), f"records of {topic}")
    same(["killed", "stopped"], strays(a), "strays")
    c.stop()


def stray_of_earlier_topic(ctx):
    """It does not keep a topic offline that was created again while the node was down."""
    c, a, _ = small(ctx)
    c.start()
    fill(c, ["t"])
    a.kill()
    (a.data / "t-0/partition.metadata").write_text("")
    c.sluice("topic", "delete", "t", "-y")
    c.create("t", replicas=[a])
    c.start()
    same((0, ["t"]), (c.write("t", b"new"), strays(a)), "first offset, and strays")
    c.stop()


def stray_of_earlier_topic_after_stop(ctx):
    """Kafka's checkpoint files then list the partition by its name."""
    c, a, b = small(ctx, {"broker.session.timeout.ms": 600_000})
    c.start()
    fill(c, ["t"])
    c.node(1).stop()  # so the broker is not fenced, and can get a new replica
    a.stop()
    c.node(1).start()
    (a.data / "t-0/partition.metadata").write_text("")
    c.sluice("topic", "delete", "t", "-y")
    create_on(b, "t", a)
    c.start()
    same((0, ["t"]), (c.write("t", b"new"), strays(a)), "first offset, and strays")
    c.stop()


def offline_after_move(ctx, damage, verdict):
    """A stray in one log directory does not hide that the log is missing from another."""
    c, a = cluster(ctx, "replicated", dirs=2)
    fill(c, ["t"])
    for node in reversed(c.brokers):  # so only the first can be elected
        node.stop()
    (a.home / "t-0").rename(a.data / "t-0")
    damage(a.data / "t-0/partition.metadata")
    a.start()
    c.until(lambda: verdict in a.said() or c.partitions("t")[0].leader > 0, "a verdict")
    same(-1, c.partitions("t")[0].leader, "the leader")
    return c, a


def moved_without_id(ctx):
    c, a = offline_after_move(ctx, pathlib.Path.unlink, "only copy partition=t-0")
    a.stop()
    put_back(a, "t")
    c.start()
    same(WRITTEN, values(c, "t"), "records")
    c.stop()


def moved_with_other_id(ctx):
    c, a = offline_after_move(ctx, lambda path: path.write_text("version: 0\ntopic_id: A8IjiNTtSPOj2AHdPSv7NA"), "catch up partition=t-0")
    other = c.brokers[1]
    other.start()
    a.stop()
    other.call("ElectLeaders", 2, {"ElectionType": 1, "TopicPartitions": None})
    same(WRITTEN, values(c, "t"), "the other replica's records")
    c.stop()


def moved_beside_stray(ctx):
    """A log that was moved whole leads, whatever has its name in a third log directory."""
    c, a = cluster(ctx, "replicated", dirs=2)
    a.stop()
    a.config["log.dirs"] += f",{a.dir / 'third'}"
    a.config["cordoned.log.dirs"] = f"{a.data},{a.dir / 'third'}"
    c.start()
    fill(c, ["t"])
    for node in reversed(c.brokers):
        node.stop()
    (a.home / "t-0").rename(a.dir / "third/t-0")
    (a.data / "t-0").mkdir()
    a.start()
    c.until(lambda: "catch up partition=t-0" in a.said() or c.partitions("t")[0].leader > 0, "a verdict")
    same(a.id, c.partitions("t")[0].leader, "the leader")
    same(WRITTEN, values(c, "t"), "records")
    c.stop()


def create_on(node, topic, replica):
    """Asks only `node`, and does not wait for the leader."""
    place = {"NumPartitions": -1, "ReplicationFactor": -1, "Assignments": [{"PartitionIndex": 0, "BrokerIds": [replica.id]}]}
    response = node.call("CreateTopics", 7, {"Topics": [{"Name": topic, **place}], "timeoutMs": 30_000})
    same(0, response["Topics"][0]["ErrorCode"], "error of CreateTopics")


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
    c.sluice("topic", "alter", "t", "cleanup.policy=delete", "--yes")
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


def gap_stays_known(ctx):
    """No replica can fill it. Each start reports it, until the segment is back, or its offsets are deleted or given up."""
    topics = ["compacted", "given-up", "restored", "trimmed"]
    for mode in ("standalone", "alone"):
        c, a = cluster(ctx, mode)
        fill(c, topics)
        c.sluice("topic", "alter", "compacted", *COMPACT, "--yes")
        a.stop()
        segment = a.segments("restored")[1]
        content = segment.read_bytes()
        for topic in topics:
            remove(a.data, topic, [1])
        for end in (a.stop, a.kill, a.stop, None):
            c.start()
            same(topics, incomplete(a), f"reported losses ({mode})")
            same([left([1])] * len(topics), [values(c, topic) for topic in topics], f"records ({mode})")
            if end:
                end()
        a.call("DeleteRecords", 1, {"Topics": [{"Name": "trimmed", "Partitions": [{"PartitionIndex": 0, "Offset": 2}]}], "TimeoutMs": 9000})
        for topic in topics[:2]:
            c.sluice("topic", "alter", topic, "sluice.damage.give.up=0:1-1")
        a.stop()
        segment.write_bytes(content)
        for end in (a.kill, c.stop):
            c.start()
            same([], incomplete(a), f"reported losses at the end ({mode})")
            same(WRITTEN, values(c, "restored"), f"restored records ({mode})")
            end()


def log_with_gap_leads(ctx):
    """A compacted one is replaced after a later start. A sole replica gets a follower."""
    c, a = cluster(ctx, "replicated")
    b = c.brokers[1]
    fill(c, ["t"])
    c.sluice("topic", "alter", "t", *COMPACT, "--yes")
    c.create("sole", replicas=[a], config=SMALL)
    for value in WRITTEN:
        c.write("sole", value)
    b.stop()
    a.stop()
    for topic in ("t", "sole"):
        remove(a.data, topic, [1])
    a.start()
    same(left([1]), values(c, "t"), "records of the last in-sync replica")
    c.start()
    both = [{"PartitionIndex": 0, "Replicas": [a.id, b.id]}]
    a.call("AlterPartitionReassignments", 0, {"Topics": [{"Name": "sole", "Partitions": both}]})
    c.until(lambda: len(c.partitions("sole")[0].isr) == 2, "the reassignment")
    for _ in range(2):
        a.stop()
        c.start()
        c.prefer()
        same([WRITTEN, left([1])], [values(c, "t"), values(c, "sole")], "records")
    same([], incomplete(a), "reported losses at the end")
    c.stop()


def journal_of_only_replica(ctx):
    """The node refuses to start without it, so that it can still be put back."""
    c, a, _ = small(ctx, {"sluice.writeback.age.ms": 600_000})
    journal = a.data / "sluice.journal.d"
    c.start()
    c.create("t", replicas=[a])
    c.write("t", b"first")
    a.kill()
    journal.rename(a.dir / "away")
    a.refused(f"sluice log give-up {a.data} --journal")
    (a.dir / "away").rename(journal)
    c.start()
    same([b"first"], values(c, "t"), "records")
    a.kill()
    shutil.rmtree(journal)
    give_up(ctx, a.data, "--journal")
    c.start()
    c.write("t", b"second")
    c.stop()


def only_copy_at_old_level(ctx):
    """At metadata.version 3.6-IV2 partitions have no directories. Both remedies work all the same."""
    c, a, b = small(ctx, session=SHORT_SESSION)
    controller = c.node(1)
    controller.data.mkdir(parents=True, exist_ok=True)
    (controller.data / "meta.properties").write_text(f"version=1\nnode.id=1\ncluster.id={CLUSTER_ID}\n")
    (controller.data / "bootstrap.checkpoint").write_bytes(batch.encode([feature_record("metadata.version", 14)]))
    c.start()
    for topic in ("only", "unwanted"):
        c.create(topic, replicas=[a])
        c.write(topic, b"first")
    a.stop()
    for topic in ("only", "unwanted"):
        (a.data / f"{topic}-0/partition.metadata").write_text("")
    for end in (a.kill, a.stop):
        a.start()
        with a.connect() as wire:
            check(wire.produce("only", 0, batch.encode([b"early"])).error, "an empty log takes records")
        end()
    put_back(a, "only")
    give_up(ctx, a.data, "unwanted-0")
    c.start()
    same([1, 0], [c.write(topic, b"new") for topic in ("only", "unwanted")], "next offsets")
    c.sluice("topic", "delete", "unwanted", "-y")
    c.until(lambda: not (a.data / "unwanted-0").exists(), "the deletion")
    c.stop()
    controller.config = {"broker.session.timeout.ms": 600_000}  # a fenced broker gets no sole replica
    c.start()
    a.proc.send_signal(signal.SIGSTOP)
    again = {"Name": "unwanted", "NumPartitions": -1, "ReplicationFactor": -1, "Assignments": [{"PartitionIndex": 0, "BrokerIds": [a.id]}]}
    same(0, b.call("CreateTopics", 7, {"Topics": [again], "timeoutMs": 30000})["Topics"][0]["ErrorCode"], "error of CreateTopics")
    a.kill()
    a.start()
    check("may be the only copy" not in a.said(), "a new topic waits for an old stray")
    same((0, ["unwanted"]), (c.write("unwanted", b"new"), strays(a)), "first offset, and strays")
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


def await_report(c, node, topic):
    """Until its log has its last registration, from after an append."""

    def progress():
        return int((node.data / "sluice.progress").read_bytes().split()[-1])

    def reported():
        last = progress()
        time.sleep(0.5)  # for a report of the last appends
        stored = b"".join(f.read_bytes() for f in node.data.glob("__cluster_metadata-0/*.log"))
        return before != last == progress() and any(b"sluice.progress.%d" % sent in stored for sent in (last - 2, last))

    before = progress()
    c.write(topic, b"new")
    c.until(reported, "the node's log to have its last registration")


def miss_deletion(ctx, store):
    """Returns with the controller and the first broker down. Only that one has used `store`."""
    c, a, b = small(ctx, {**NO_DELAY, **tiering.CONFIG, **tiering.Directory(ctx.tmp / "other").settings()})
    a.config = store.settings()
    c.start()
    fill(c, ["kept"])
    c.create("gone", replicas=[a], config={**tiering.TOPIC, **SMALL})
    for value in WRITTEN:
        c.write("gone", value)
    a.stop()
    c.start()
    tiering.wait_remote(a, "gone")
    await_report(c, a, "kept")
    a.kill()
    c.sluice("topic", "delete", "gone", "-y")
    c.node(1).stop()
    return c, a, b


def deleted_while_away(ctx):
    """The local log is removed, and nothing is written to the remote store or deleted there."""
    store = tiering.Directory(ctx.tmp / "store")
    c, a, b = miss_deletion(ctx, store)
    objects = tiering.lasting(store)
    outgrow(c, a)
    c.start()
    check("fetched a snapshot" in a.said(), "the node has read the deletion from the log")
    same([], strays(a), "strays")
    c.until(lambda: not list(a.data.glob("gone-*")), "the removal of the files")
    b.stop()
    same([*WRITTEN, b"new"], values(c, "kept"), "records")
    time.sleep(1)  # ten rounds of the remote tasks
    c.stop()
    check(tiering.objects(store, "gone"), "the topic has no remote segment")
    same(objects, tiering.lasting(store), "objects")


def deleted_across_recovery(ctx):
    c, a, b = miss_deletion(ctx, tiering.Directory(ctx.tmp / "store"))
    b.kill()
    (c.node(1).data / "__cluster_metadata-0/sluice.tail").write_bytes(b"damaged")  # or there is nothing to recover
    recover(c.node(1), 0, "is now the only voter", "--yes")
    shutil.rmtree(b.data / "__cluster_metadata-0")
    c.node(1).start()
    b.start()
    c.node(1).stop()
    outgrow(c, a)
    a.refused("from before the quorum was recovered")
    shutil.rmtree(a.data / "__cluster_metadata-0")
    a.start()
    same(["gone"], strays(a), "strays")
    c.stop()


def restore_goes_unnoticed(ctx):
    """The restored quorum reaches the epoch and offset of a broker's log, which follows it. A later snapshot lacks one of its topics."""
    c, a, b = small(ctx, NO_DELAY)
    controller = c.node(1)
    c.start()
    fill(c, ["kept"])
    c.stop()
    for node in (controller, b):
        shutil.copytree(node.data, node.dir / "backup")
    c.start()
    c.create("young", replicas=[a])
    c.write("young", b"first")
    c.stop()
    for node in (controller, b):
        shutil.rmtree(node.data)
        (node.dir / "backup").rename(node.data)
        node.start()
    with b.connect() as wire:
        for i in range(100):
            wire.alter_config("kept", {"retention.bytes": str(10**9 + i)})
    a.start()
    c.create("later", replicas=[a])
    await_report(c, a, "later")
    a.kill()
    controller.stop()
    outgrow(c, a)
    a.start()
    same(["young"], strays(a), "strays")
    c.stop()


def restore_beside_running_broker(ctx):
    """As above, but the broker is only paused, and the backup has its registration."""
    c, a, b = small(ctx, {**NO_DELAY, "broker.session.timeout.ms": 600_000})
    controller = c.node(1)
    c.start()
    c.create("kept", replicas=[a])
    b.stop()
    controller.stop()
    shutil.copytree(controller.data, controller.dir / "backup")
    controller.start()
    c.create("young", replicas=[a])
    await_report(c, a, "young")
    controller.kill()
    c.write("young", b"unreported")
    a.proc.send_signal(signal.SIGSTOP)
    shutil.rmtree(controller.data)
    (controller.dir / "backup").rename(controller.data)
    controller.start()
    b.start()
    with b.connect() as wire:
        for i in range(100):
            wire.alter_config("kept", {"retention.bytes": str(10**9 + i)})
    a.proc.send_signal(signal.SIGCONT)
    c.create("later", replicas=[a])
    await_report(c, a, "later")
    a.kill()
    controller.stop()
    outgrow(c, a)
    a.start()
    same(["young"], strays(a), "strays")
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


def report_reaches_restored_quorum(ctx):
    """The link fails while a report of progress is under way, and its retry reaches the restored controller."""
    c, a, b = small(ctx, {**NO_DELAY, "broker.session.timeout.ms": 600_000})
    controller = c.node(1)
    link = ctx.afterwards.enter_context(contextlib.closing(FailingRelay(free_port(), controller.controller_port)))
    a.config = {"controller.quorum.voters": f"1@{link.address}"}
    controller.config = {"advertised.listeners": f"CONTROLLER://{link.address}"}
    c.start()
    b.stop()
    controller.stop()
    shutil.copytree(controller.data, controller.dir / "backup")
    controller.start()
    link.apis.clear()
    c.until(lambda: BROKER_HEARTBEAT in link.apis, "a heartbeat")
    c.create("young", replicas=[a])
    await_report(c, a, "young")
    link.fails_at = BROKER_REGISTRATION
    c.write("young", b"unreported")
    c.until(lambda: link.down, "the report")
    controller.kill()
    shutil.rmtree(controller.data)
    (controller.dir / "backup").rename(controller.data)
    controller.config = {}
    controller.start()
    b.start()
    create_on(b, "kept", b)
    with b.connect() as wire:
        for i in range(30):
            wire.alter_config("kept", {"retention.bytes": str(10**9 + i)})
    link.fails_at, link.down = None, False
    time.sleep(3)  # for the retry, and for the broker to fetch its record
    a.kill()
    controller.stop()
    outgrow(c, a)
    a.start()
    same(["young"], strays(a), "strays")
    c.stop()


CASES = [damaged_topic_id, garbled_standalone, only_copy_waits, loss_outlives_restarts, deleted_while_away, restored_quorum]
CASES += [restore_goes_unnoticed, gap_stays_known, journal_of_only_replica, only_copy_at_old_level]
LONG = [stray_of_earlier_topic, log_of_earlier_topic, only_copy_under_kafka, deleted_across_recovery, log_with_gap_leads]
LONG += [restore_beside_running_broker, stray_of_earlier_topic_after_stop, report_reaches_restored_quorum]
LONG += [moved_without_id, moved_with_other_id, moved_beside_stray]
