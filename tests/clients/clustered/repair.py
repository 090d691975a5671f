"""A replica with a damaged segment, and a follower that cannot fetch, as default clients see them."""

import json
import subprocess

from lib import drivers, network, records, release, rights
from lib.cluster import BOTH, BROKER, CONTROLLER, QUICK, Cluster, three
from lib.results import check, same

from .acls import Guarded

COUNT = 300
WORDS = [b"first", b"second", b"third"]
RACK_READER = """
import sys
from confluent_kafka import Consumer, TopicPartition
c = Consumer({"bootstrap.servers": sys.argv[1], "group.id": "unused", "client.rack": "b"})
c.assign([TopicPartition("near", 0, 0)])
while True:
    if (m := c.poll(1)) and not m.error():
        print(m.value().decode(), flush=True)
"""


def flipped_byte(ctx):
    """In the leader's oldest segment. A new replica is added, and in the end all three are equal."""
    c = three(ctx)
    leader, *others = c.nodes
    sent, got = ctx.tmp / "sent", ctx.tmp / "got"
    values = [b"%05d" % n * 2000 for n in range(COUNT)]
    sent.write_text("".join(json.dumps({"p": 0, "t": None, "k": None, "v": records.b64(v), "h": []}) + "\n" for v in values))
    c.create("rot", replicas=[leader, others[0]], config={"segment.bytes": 1 << 20})
    client = drivers.of_kind("confluent", ctx.deps, ctx.tmp / "client.log")
    try:
        client.call("produce", bootstrap=c.bootstrap, topic="rot", codec="none", file=str(sent))
        leader.stop()
        segment = min(leader.segments("rot"))
        content = bytearray(segment.read_bytes())
        content[len(content) // 2] ^= 0x20
        segment.write_bytes(content)
        c.start()
        c.prefer()
        part = {"PartitionIndex": 0, "Replicas": [n.id for n in c.nodes]}
        leader.call("AlterPartitionReassignments", 0, {"Topics": [{"Name": "rot", "Partitions": [part]}]})
        c.until(lambda: "damaged segment repaired" in leader.said(), "the repair")
        check(f"damaged batch partition=rot-0 file={segment} position=" in leader.said(), "the log does not name the file")
        c.prefer()
        client.call("consume", bootstrap=c.bootstrap, topic="rot", partitions=1, out=str(got), timeout_s=100)
    finally:
        client.close()
    same([records.canonical(v) for v in values], [json.loads(line)["v"] for line in got.read_text().splitlines()], "records")
    c.stop()
    c.same_replicas("rot")


def overlapping_damage(ctx):
    """Each of three batches has one sound copy, on another node. A fourth has none, and is given up."""
    c = three(ctx)
    values = [b"value-%02d" % n for n in range(12)]
    c.create("rot", replicas=c.nodes)
    for value in values:
        c.write("rot", value)
    c.stop()
    for node, offsets in zip(c.nodes, ((2, 4, 7, 8), (4, 6, 7), (2, 6, 7, 8)), strict=True):
        segment = min(node.segments("rot"))
        content = segment.read_bytes()
        for offset in offsets:
            content = content.replace(values[offset], b"damaged!")
        segment.write_bytes(content)
    c.start()
    same([v.decode() for v in values[:7]], c.kcat("-C", "-q", "-c", "7", "-t", "rot").split(), "records before the lost one")
    c.until(lambda: any("sluice.damage.give.up=0:7-7" in n.said() for n in c.nodes), "the advice")
    c.sluice("topic", "alter", "rot", "sluice.damage.give.up=0:7-7")
    c.until(lambda: all("damaged segment repaired" in n.said() for n in c.nodes), "the repairs")
    same([v.decode() for v in values if v != values[7]], c.kcat("-C", "-q", "-e", "-t", "rot").split(), "records")
    c.stop()
    c.same_replicas("rot")


def damage(node, values):
    segment = min(node.segments("rot"))
    content = segment.read_bytes()
    for value in values:
        check(value in content, f"node {node.id} lacks {value}")
        content = content.replace(value, value.upper())
    segment.write_bytes(content)


def await_repair(c, node):
    def repaired():
        with node.connect() as wire:
            for offset in range(len(WORDS)):
                wire.fetch("rot", 0, offset)
        return "damaged segment repaired" in node.said()

    c.until(repaired, f"the repair on node {node.id}")


def write_words(c, replicas):
    c.start()
    c.create("rot", replicas=replicas)
    for value in WORDS:
        c.write("rot", value)


def with_acls(ctx):
    """A repair's replica id needs ClusterAction. Replicas that are all damaged complete each other with it."""
    c = Guarded(ctx, [(BOTH, "sluice")] * 3)
    write_words(c, c.nodes)
    c.allow(rights.acl(rights.TOPIC, rights.ALL), rights.acl(rights.CLUSTER, rights.CLUSTER_ACTION, user="node"))
    topic_id = c.nodes[0].call("Metadata", 12, {"Topics": [{"Name": "rot"}]})["Topics"][0]["TopicId"]
    topics = [{"Topic": "rot", "TopicId": topic_id, "Partitions": [{"PartitionMaxBytes": 1000}]}]
    for node in c.nodes:
        for user, replica, error in (("bob", -1, 0), ("bob", -3, 29), ("eve", -3, 29), ("node", -3, 0)):
            caller = c.user(user, node.tls_port)
            for version, who in ((11, {"ReplicaId": replica}), (15, {"ReplicaState": {"ReplicaId": replica}})):
                part = caller.call("Fetch", version, {**who, "Topics": topics})["Responses"][0]["Partitions"][0]
                got = (part["ErrorCode"], bool(part["Records"]), max(part["HighWatermark"], part["LastStableOffset"]) >= 0)
                same((error, not error, not error), got, f"Fetch {version} of {user} as replica {replica} at node {node.id}")
            caller.close()
    c.stop()
    for node, sound in zip(c.nodes, WORDS, strict=True):
        damage(node, set(WORDS) - {sound})
    c.start()
    for node in c.nodes:
        await_repair(c, node)
    c.stop()
    c.same_replicas("rot")


def beside(ctx, kind, binary=None):
    """The other program leads and supplies a batch. Then it is a follower, and has the only copy of one."""
    c = Cluster(ctx, {"auto.leader.rebalance.enable": "false"})
    c.add(CONTROLLER)
    other, a, b = c.add(BROKER, kind), c.add(BROKER), c.add(BROKER)
    other.binary = binary or other.binary
    write_words(c, [other, a, b])
    for node in (a, other) if binary else (a,):
        node.stop()
        damage(node, WORDS[:1])
        c.start()
        await_repair(c, node)
        c.whole()
    for node in (a, b):
        node.stop()
        c.start()
    part = {"PartitionIndex": 0, "Replicas": [a.id, b.id, other.id]}
    a.call("AlterPartitionReassignments", 0, {"Topics": [{"Name": "rot", "Partitions": [part]}]})
    c.until(lambda: c.partitions("rot")[0].replicas[0] == a.id, "the new order")
    c.prefer()
    c.sluice("topic", "alter", "rot", "sluice.damage.give.up=0:0-2")  # so the leader asks the others, and does not resign
    for node in (a, b):
        damage(node, WORDS[1:2])
    for node in (a, b):
        await_repair(c, node)
    same(WORDS, [c.read("rot", offset) for offset in range(len(WORDS))], "records")
    c.stop()
    c.same_replicas("rot")


def beside_release(ctx):
    beside(ctx, "sluice", release.build_of(release.FIRST_WITH_ROLLING, ctx.deps) / "sluiced")


def beside_kafka(ctx):
    beside(ctx, "upstream")


def rack_reader(ctx):
    """librdkafka reads from the follower in its rack, which is then cut off from the leader."""
    selector = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
    c = Cluster(ctx, {**QUICK, "replica.selector.class": selector, "min.insync.replicas": 1})
    c.add(CONTROLLER)
    a, b = c.add(BROKER, config={"broker.rack": "a"}), c.add(BROKER, config={"broker.rack": "b"})
    out = ctx.tmp / "read"
    with network.routed(c.nodes), open(out, "wb") as file:
        c.start()
        c.create("near", replicas=[a, b])
        reader = subprocess.Popen([ctx.deps / "venv/bin/python", "-c", RACK_READER, c.bootstrap], stdout=file)
        try:
            c.write("near", b"before")
            c.until(lambda: "before" in out.read_text(), "the first record")
            with network.cut(b, [a]):
                c.write("near", b"after")
                c.until(lambda: "after" in out.read_text(), "the consumer to go back to the leader")
        finally:
            reader.kill()
            reader.wait()
        c.stop()


CASES = [flipped_byte]
LONG = [overlapping_damage, with_acls, beside_release, beside_kafka, rack_reader]
