"""A broker's life: what it makes of its last one, of its disks, and of what happened while it was away."""

import re
import shutil

from lib.cluster import BOTH, BROKER, CONTROLLER, SHORT_SESSION, Cluster, Node
from lib.results import check, same

LOST = "may have lost records"


def small(ctx, config=None, controller="sluice", session=None):
    c = Cluster(ctx, {"min.insync.replicas": 1, **(config or {})})
    c.add(CONTROLLER, controller, session)
    return c, c.add(BROKER), c.add(BROKER)


def broker_epoch(node):
    return int(node.cluster.until(lambda: re.search(r"registered .*broker.epoch=(\d+)", node.said()), "a line of the log")[1])


def leader_epoch(node, topic):
    return node.call("Metadata", 9, {"Topics": [{"Name": topic}]})["Topics"][0]["Partitions"][0]["LeaderEpoch"]


def bounce(ctx, controller="sluice"):
    """No session ends in this test. A restart keeps the registration, and leads in a new epoch."""
    c, a, b = small(ctx, {"broker.session.timeout.ms": 600_000}, controller)
    c.start()
    registered = broker_epoch(a)
    for i in range(100 if ctx.long else 4):
        topic = f"new-{i}"
        c.create(topic, replicas=[a])
        at, led = c.write(topic, b"kept"), leader_epoch(a, topic)
        (a.stop if i % 4 == 1 else a.kill)()
        if i % 4 == 2:  # its own copy of the metadata does not know the topic
            shutil.rmtree(a.data / "__cluster_metadata-0")
        c.start()
        same(registered, broker_epoch(a), "broker epoch")
        check(leader_epoch(a, topic) > led, "two lives lead in one epoch")
        same(b"kept", c.read(topic, at), "the record")
    c.create("both", replicas=[a, b])
    a.stop()
    c.until(lambda: c.partitions("both")[0].leader == b.id, "the stop to move the lead")
    c.stop()


def strangers(ctx, controller="sluice"):
    """A copy of a broker that runs, a node of another cluster, one of none, and one that was unregistered."""
    c, a, b = small(ctx, {"broker.session.timeout.ms": 600_000}, controller)
    c.start()
    clone = Node(c, a.id, BROKER, "sluice", {"initial.broker.registration.timeout.ms": 300})
    a.stop()
    shutil.copytree(a.data, clone.data)
    c.start()
    clone.refused("another broker with this node.id runs")
    Node(c, 8, BROKER, "sluice", {"sluice.cluster.id": "another"}).refused("cluster")
    Node(c, 9, BROKER, "sluice", {"sluice.cluster.id": None}).refused("set sluice.cluster.id")
    same(0, a.call("UnregisterBroker", 0, {"BrokerId": b.id})["ErrorCode"], "error of UnregisterBroker")
    b.ends("was unregistered")
    c.start()
    c.stop()


def lost_log(ctx, controller="sluice"):
    """A broker that has lost a partition gives up its claim to lead it, though it was the last leader."""
    c, a, b = small(ctx, {"min.insync.replicas": 2}, controller, SHORT_SESSION)
    c.start()
    for topic, end in (("killed", a.kill), ("stopped", a.stop)):
        c.create(topic, replicas=[a, b])
        at = c.write(topic, b"kept")
        b.stop()
        c.whole()
        end()
        shutil.rmtree(a.data / f"{topic}-0")
        a.start()
        check(LOST in a.said(), "the loss was not noticed")
        same(-1, c.partitions(topic)[0].leader, "leader while only the empty replica is there")
        c.start()
        same(b"kept", c.read(topic, at), "the record")
    c.stop()
    c.same_replicas("killed", 2)


def lost_journal(ctx):
    """After a crash the journal is given up, as the manual describes. The last leader must not lead with what is left."""
    c, a, b = small(ctx, {"min.insync.replicas": 2, "sluice.writeback.age.ms": 600_000}, session=SHORT_SESSION)
    c.start()
    c.create("t", replicas=[a, b])
    at = c.write("t", b"kept")
    b.stop()
    a.kill()
    shutil.rmtree(a.data / "sluice.journal.d")
    a.start()
    c.start()
    same(b"kept", c.read("t", at), "the record")
    check(LOST in a.said(), "the loss was not noticed")
    for end in (a.stop, a.kill):
        end()
        c.start()
        check(LOST not in a.said(), "a later start reports the loss again")
    c.stop()


def failed_start(node):
    """A start that ends before it has a journal, because of a copy of t-0 under another name."""
    twin = shutil.copytree(node.data / "t-0", node.data / "twin-0")
    node.refused("are the same partition")
    shutil.rmtree(twin)


def stale_journal_flag(ctx):
    """An older release has stopped cleanly, and left the flag of a crashed run. A start fails before it has a journal."""
    c, a, _ = small(ctx)
    c.start()
    c.create("t", replicas=[a])
    a.stop()
    (a.data / "sluice.journal.active").touch()
    failed_start(a)
    c.start()
    check(LOST not in a.said(), "a loss is reported")
    c.stop()


def truncated_by_failed_start(ctx):
    """A start that may truncate logs fails. The next one, without that setting, cannot see what is gone."""
    c, a, _ = small(ctx)
    c.start()
    c.create("t", replicas=[a])
    c.write("t", b"kept")
    a.stop()
    a.config = {"sluice.unreadable.is.torn": "true"}
    failed_start(a)
    a.config = {}
    a.start()
    check(LOST in a.said(), "the possible loss was forgotten")
    c.stop()


def restored(ctx, controller="sluice"):
    """An eligible replica returns from a snapshot. It learns that from its leader, registers anew and catches up."""
    c, a, b = small(ctx, {"min.insync.replicas": 2}, controller, SHORT_SESSION)
    c.start()
    c.create("t", replicas=[a, b])
    b.stop()
    snapshot = shutil.copytree(b.data, b.dir / "snapshot")
    (snapshot / "sluice.progress").write_text("damaged")  # or the start would notice by itself
    c.start()
    at = c.write("t", b"kept")
    b.stop()
    for entry in list(b.data.iterdir()):  # the directory itself stays: another one would count as a copy
        entry.rename(b.dir / f"newer-{entry.name}")
    shutil.copytree(snapshot, b.data, dirs_exist_ok=True)
    b.start()
    c.until(lambda: "the disk went back" in b.said() and LOST in b.said(), "the loss to be noticed")
    c.write("t", b"on both")
    a.stop()
    same(b"kept", c.read("t", at), "the record")
    c.stop()


def while_away(ctx):
    """Topics are deleted and made again. A record of that removes the log; a snapshot that proves nothing only sets it aside."""
    c, a, b = small(ctx)
    controller = c.node(1)

    def renew(value):
        with b.connect() as to:
            same(0, to.delete_topic("again"), "error of DeleteTopics")
        c.until(lambda: not c.partitions("again"), "the deletion")
        c.create("again", replicas=[b, a])
        c.write("again", value)

    c.start()
    c.create("again", replicas=[a, b])
    c.write("again", b"first")
    a.stop()
    renew(b"second")
    c.start()
    same([], list(a.data.glob("*-stray")), "what was set aside")
    a.stop()
    shutil.rmtree(a.data / "__cluster_metadata-0")  # its history
    controller.stop()
    controller.config = {"metadata.log.max.record.bytes.between.snapshots": 1, "internal.metadata.log.segment.bytes": 2048}
    controller.config["metadata.max.retention.bytes"] = 1
    controller.start()
    for _ in range(20):
        renew(b"third")
    c.start()
    same([True], [b"second" in f.read_bytes() for f in a.data.glob("*-stray/*.log")], "what was set aside")
    b.stop()
    same(b"third", c.read("again", 0), "the record")
    c.stop()


def directories(ctx, controller="sluice"):
    """Two disks: the controller learns where replicas lie, those of a dead disk are offline, and a new disk is filled again."""
    c, a, b = small(ctx, None, controller, SHORT_SESSION)
    second = a.dir / "second"
    a.config = {"log.dirs": f"{a.data},{second}", "metadata.log.dir": a.dir / "metadata"}
    c.start()
    c.create("spread", 4, [a, b])
    offsets = [c.write("spread", b"kept", p) for p in range(4)]
    c.whole()
    there = sorted(int(d.name[-1]) for d in second.glob("spread-?"))
    same(2, len(there), "partitions on the second disk")
    c.until(lambda: "has the directories" in a.said(), "the controller to know the directories")
    a.kill()
    shutil.rmtree(second)
    second.write_text("not a directory")
    c.create("meanwhile", 1, [b, a])
    a.start()
    check(LOST not in a.said(), "a replica that never had a directory counts as lost with the disk")
    parts = a.call("Metadata", 9, {"Topics": [{"Name": "spread"}]})["Topics"][0]["Partitions"]
    same(there, [p["PartitionIndex"] for p in parts if a.id in p["OfflineReplicas"]], "offline replicas")
    same(2, len(list(a.data.glob("spread-?"))), "partitions on the first disk")
    a.stop()
    second.unlink()
    c.start()
    check(LOST in a.said(), "the new disk was not noticed")
    b.stop()
    same([b"kept"] * 4, [c.read("spread", at, p) for p, at in enumerate(offsets)], "the records")
    c.stop()


def two_copies(ctx):
    """Of two copies of a partition the one that the metadata names is served, in whichever directory, and the other is kept aside."""
    c, a, _ = small(ctx)
    second = a.dir / "second"
    a.config = {"log.dirs": f"{a.data},{second}"}
    c.start()
    c.create("twice", 2, [a])
    for p in range(2):
        c.write("twice", b"old", p)
    a.stop()
    homes = [*a.data.glob("twice-?"), *second.glob("twice-?")]
    same([a.data, second], [home.parent for home in homes], "the directories")
    for home in homes:
        shutil.copytree(home, a.dir / home.name)
    c.start()
    offsets = [c.write("twice", b"new", p) for p in range(2)]
    a.kill()
    for home, other in zip(homes, (second, a.data), strict=True):
        (a.dir / home.name).rename(other / home.name)
    c.start()
    same([b"new"] * 2, [c.read("twice", at, p) for p, at in enumerate(offsets)], "the records")
    same([1, 1], [len(list(d.glob("twice-*-stray"))) for d in (a.data, second)], "copies kept aside")
    c.stop()


def reboot_alone(ctx):
    """No session ends in this test. After a reboot, a cluster of one node does not wait for that of its previous run."""
    c = Cluster(ctx, {"min.insync.replicas": 1, "broker.session.timeout.ms": 600_000})
    node = c.add(BOTH, config={"sluice.cluster.enable": "true"})
    c.start()
    c.create("kept", replicas=[node])
    at, registered = c.write("kept", b"kept"), broker_epoch(node)
    node.kill()
    path = node.data / "sluice.incarnation"
    path.write_text(re.sub(r"\S+$", "00000000-0000-4000-8000-000000000000", path.read_text(), flags=re.M))  # the boot id
    c.start()
    check(broker_epoch(node) > registered, "the broker has kept its registration across a reboot")
    same(b"kept", c.read("kept", at), "the record")
    same(at + 1, c.write("kept", b"new"), "the next offset")
    c.stop()


def one_voter_names_key(ctx):
    """Kafka's settings for a small cluster form none here, and both logs say what is missing."""
    c = Cluster(ctx)
    voter, other = c.add(BOTH), c.add(BROKER)
    voter.start()
    other.spawn()
    for node in (voter, other):
        c.until(lambda n=node: "sluice.cluster.enable=true" in n.said(), f"node {node.id} to name the key")
    other.kill()
    voter.stop()


def cordon(ctx, controller="sluice"):
    """A cordoned broker gets no partition unless it is named."""
    c, a, b = small(ctx, controller=controller)
    a.config = {"cordoned.log.dirs": "*"}
    c.start()
    c.create("placed", 4, 1)
    same({b.id}, {p.leader for p in c.partitions("placed")}, "leaders")
    c.stop()


def under_upstream(ctx):
    """The same under upstream's controller."""
    for case in (bounce, strangers, lost_log, restored, directories, cordon):
        case(ctx, "upstream")


CASES = [bounce, strangers, lost_log, lost_journal, stale_journal_flag, truncated_by_failed_start, while_away, directories, cordon,
         reboot_alone, one_voter_names_key]
LONG = [two_copies, restored, under_upstream]
