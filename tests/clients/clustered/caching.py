"""Write caching in a cluster, beside a synced topic: alone, with Kafka and with the last release."""

import pathlib

from lib import golden_caching, release
from lib.cluster import BOTH, BROKER, CONTROLLER, QUICK, Cluster, three
from lib.golden_caching import flags
from lib.results import check, same
from lib.traffic import java_load

from .checkup import ask

GOLDEN = pathlib.Path(__file__).resolve().parents[2] / "golden/dirs/v7-cluster-caching-killed.tar.xz"


class Written:
    """What was acknowledged, by topic and offset."""

    def __init__(self, cluster, topics):
        self.cluster, self.count, self.records = cluster, 0, {topic: {} for topic in topics}

    def more(self):
        for topic, records in self.records.items():
            for _ in range(20):
                self.count += 1
                records[self.cluster.write(topic, b"%d" % self.count)] = b"%d" % self.count

    def verify(self, topics=None):
        for topic in topics or self.records:
            same(self.records[topic], {offset: self.cluster.read(topic, offset) for offset in self.records[topic]}, f"records of {topic}")


def kill(nodes):
    for n in nodes:
        n.proc.kill()
    for n in nodes:
        n.kill()


def crashes(ctx):
    c = three(ctx, QUICK)
    c.create("synced")
    c.create("cached")
    written = Written(c, ["synced", "cached"])
    written.more()
    c.sluice("topic", "alter", "cached", "write.caching=true")
    c.until(lambda: all(flags(n) == 1 for n in c.nodes), "the caching flags")
    written.more()
    leader = c.node(c.partitions("cached")[0].leader)
    leader.kill()
    c.start()
    check("cached records, and has to catch up partition=cached-0" in leader.said(), "the crash of a caching replica is not reported")
    check("catch up partition=synced-0" not in leader.said(), "a synced replica counts as incomplete")
    written.verify()
    written.more()
    kill(c.nodes)
    c.start()
    written.verify()
    c.sluice("topic", "alter", "cached", "write.caching=false")
    c.until(lambda: not any(map(flags, c.nodes)), "the caching flags to go")
    written.more()
    kill(c.nodes)
    c.start()
    written.verify()
    check(not any("cached records" in n.said() for n in c.nodes), "a replica that is synced again counts as incomplete")
    c.stop()
    for topic in written.records:
        c.same_replicas(topic)


def awaited_node(ctx):
    """After a crash of all nodes the partition waits for the last one, and no disk is missing."""
    c = three(ctx, QUICK)
    c.create("cached", config={"write.caching": "true"})
    c.until(lambda: all(map(flags, c.nodes)), "the caching flags")
    c.write("cached", b"x")
    kill(c.nodes)
    for n in c.nodes[:2]:
        n.spawn()
    c.until(lambda: all(n.serving() for n in c.nodes[:2]), "two nodes to serve")
    text = c.until(lambda: "Start broker 3, which" in (got := ask(c, "status").text) and got, "the awaited node to be named")
    check("cached-0 crashed with write caching" in text and "disk" not in text, f"status says {text}")
    c.start()
    c.until(lambda: ask(c, "status").status == 0, "the partition to get a leader")
    c.stop()


def java_across_kills(ctx, nodes):
    """Java's producer and group find every acknowledged record at its offset, once."""
    c = Cluster(ctx, {**QUICK, "offsets.topic.replication.factor": nodes, "min.insync.replicas": min(nodes, 2)})
    for _ in range(nodes):
        c.add(BOTH)
    c.start()
    with java_load(c, nodes, {"write.caching": "true"}) as load:
        for i in range(6 if ctx.long else 2):
            kill(c.nodes if i % 2 else [c.node(c.partitions("steady")[0].leader)])
            c.start()
            load.flows()
    c.stop()
    c.same_replicas("steady", nodes)


def java_standalone(ctx):
    java_across_kills(ctx, 1)


def java_replicated(ctx):
    java_across_kills(ctx, 3)


def golden(ctx):
    golden_caching.opens(ctx, GOLDEN)


def mixed(ctx, kind, binary=None):
    """The controller and one broker are the other program's. Topics cache by default, since Kafka does not know the topic key."""
    c = Cluster(ctx, {**QUICK, "write.caching.default": "true", "auto.leader.rebalance.enable": "false"})
    controller, other = c.add(CONTROLLER, kind), c.add(BROKER, kind)
    controller.binary = other.binary = binary
    ours = [c.add(BROKER), c.add(BROKER)]
    c.start()
    topics = {"other-leads": [other, *ours], "other-follows": [*ours, other], "without-other": ours}
    for topic, replicas in topics.items():
        c.create(topic, replicas=replicas)
    c.create("synced", replicas=ours, config={"flush.messages": 1})
    c.until(lambda: all(flags(n) == len(topics) for n in ours), "the caching flags")
    written = Written(c, [*topics, "synced"])
    for node in (ours[0], other, ours[1]):
        c.prefer()
        written.more()
        node.kill()
        c.start()
        written.verify()
    written.more()
    kill(ours)
    c.start()
    written.verify()
    written.more()
    c.whole()
    if binary:
        ours[0].kill()
        ours[0].binary, new = binary, ours[0].binary
        ours[0].refused("written by a newer version")
        ours[0].binary = new
        c.start()
    c.stop()
    for topic, replicas in topics.items():
        c.same_replicas(topic, len(replicas))


def beside_kafka(ctx):
    mixed(ctx, "upstream")


def beside_last_release(ctx):
    mixed(ctx, "sluice", release.build_of(release.LAST, ctx.deps) / "sluiced")


CASES = [crashes, awaited_node, java_standalone, golden]
LONG = [java_replicated, beside_kafka, beside_last_release]
