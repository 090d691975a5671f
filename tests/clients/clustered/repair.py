"""A replica with a damaged segment, and a follower that cannot fetch, as default clients see them."""

import json
import subprocess

from lib import drivers, network, records
from lib.cluster import BROKER, CONTROLLER, QUICK, Cluster, three
from lib.results import check, same

COUNT = 300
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
LONG = [overlapping_damage, rack_reader]
