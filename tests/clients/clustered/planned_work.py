"""Restarts, elections, demotions and moves cost real producers no record (docs/internals/hand-over.md).

SLUICE_TEST_DAY is the seed. With SLUICE_TEST_DAY_RELEASE=1 the last release has that day, and its counts are only printed.
"""

import concurrent.futures
import os
import select

from lib import batch, hiccups, release, wire, writers
from lib.cluster import three
from lib.results import check, same

from .days import NO_PREFERRED_ELECTIONS, seeded, three_nodes


def reassign(c, topics, replicas_of):
    """Gives each partition the replicas that `replicas_of(partition)` names, and waits for that."""
    found = c.metadata()[1]
    wanted = {topic: [replicas_of(p) for p in found[topic]] for topic in topics}
    request = [
        {"Name": topic, "Partitions": [{"PartitionIndex": i, "Replicas": ids} for i, ids in enumerate(parts)]}
        for topic, parts in wanted.items()
    ]

    def accepted():
        return not c.running[0].call("AlterPartitionReassignments", 0, {"Topics": request, "TimeoutMs": 30000})["ErrorCode"]

    def moved():
        now = c.metadata()[1]
        return all([p.replicas for p in now[topic]] == parts for topic, parts in wanted.items())

    c.until(accepted, "the reassignment to be accepted")
    c.until(moved, "the reassignment to end")


def rotated(p):
    return [*p.replicas[1:], p.replicas[0]]


def elections(ctx):
    """The producer has records in flight all the time. Each election is over when it gets its response."""
    c = three(ctx, NO_PREFERRED_ELECTIONS)
    with writers.writing(c, ["librdkafka"], ["acks1", "defaults"], period=0.002) as load:
        for _ in range(6):
            reassign(c, load.topics, rotated)
            before = load.leader_epochs()
            request = {"TopicPartitions": [{"Topic": topic, "Partitions": [0, 1, 2]} for topic in load.topics], "TimeoutMs": 60000}
            results = c.running[0].call("ElectLeaders", 2, request)["ReplicaElectionResults"]
            same({0}, {p["ErrorCode"] for t in results for p in t["PartitionResult"]}, "results of the elections")
            c.until(lambda before=before: all(load.leader_epochs()[t] == e + 3 for t, e in before.items()), "one new epoch each")
            load.flows(20)
        writers.check_none(load.finish(), "lost", "repeated", "failed")
    c.stop()


def without_acks(ctx):
    """The old leader closes the connections of librdkafka, aiokafka and Sarama before their next batch, unless their partition stays.
    kafka-go does not read idle connections, and can go on writing to its other topics."""
    c = three(ctx, NO_PREFERRED_ELECTIONS)
    old = c.nodes[0]
    with old.connect() as moves, old.connect() as stays, old.connect() as aiokafka, old.connect() as kafka_go, old.connect() as sarama:

        def write(link, topic, value):
            link.send(wire.PRODUCE, 8 if link is kafka_go else 7, link.produce_body(topic, 0, batch.encode([value]), acks=0))

        for link in (aiokafka, kafka_go):
            link.call(wire.API_VERSIONS, 0, b"")
        sarama.call(wire.API_VERSIONS, 3, b"\0\x07sarama\x021\0")
        for topic, link in (("stays", stays), ("moves", moves)):
            c.create(topic, 1, c.nodes)
            c.write(topic, b"first")
            link.call(wire.API_VERSIONS, 3, b"\0\x0blibrdkafka\x022\0")
            for offset, writer in enumerate((link, aiokafka, kafka_go, sarama), 1):
                write(writer, topic, b"x")
                same(b"x", c.read(topic, offset), "the record without an acknowledgement")
        reassign(c, ["moves"], rotated)
        c.prefer()
        for link in (moves, aiokafka, sarama):
            c.until(lambda link=link: select.select([link.sock], [], [], 0)[0], "the connection to be closed")
            same(b"", link.sock.recv(1), "what the old leader sends")
        for offset, writer in enumerate((stays, kafka_go), 5):
            write(writer, "stays", b"y")
            check(writer.metadata().brokers, "a connection gets no response")
            same(b"y", c.read("stays", offset), "the record of the topic that has not moved")
    c.stop()


def leaders_return(ctx):
    """After the manual's rolling restart, long before the periodic election. The topics of acks=0 and kafkajs wait for that."""
    c = three(ctx, {"leader.imbalance.check.interval.seconds": 3600, "min.insync.replicas": 1})

    def displaced():
        return {topic for topic, parts in c.metadata()[1].items() if any(p.leader != p.replicas[0] for p in parts)}

    fragile = {"librdkafka.acks0", "kafkajs.acks1", "kafkajs.defaults"}
    unseen = {"kafkajs.acks0"}  # it goes on writing to the old leaders
    with writers.writing(c, ["librdkafka", "kafkajs"], ["acks0", "acks1", "defaults"], period=0.1) as load:
        c.until(lambda: c.running[0].call("FindCoordinator", 3, {"Key": "g"})["ErrorCode"] == 0, "a coordinator")
        active = c.active()
        for node in sorted(c.nodes, key=lambda n: n is active):  # so the last controller knows nothing of the earlier restarts
            node.replace("sluice")
            c.whole()
        check({"__consumer_offsets", *load.topics} <= displaced(), "the last node has its leaderships at once")
        c.until(lambda: displaced() - unseen <= fragile, "the leaderships to return")
        load.flows(20)
        same(fragile, displaced() - unseen, "topics whose leaders have not returned")
        counts = load.finish()
    writers.check_none({t: n for t, n in counts.items() if t not in fragile | unseen}, "lost", "failed")
    c.prefer()
    c.stop()


def day(ctx):
    """An ordinary day with a rolling restart, a demotion and a move. Half of the steps have a hiccup."""
    draw, clients, say = seeded(ctx), writers.available(ctx), ctx.results.say
    old = release.build_of(release.LAST, ctx.deps) if os.environ.get("SLUICE_TEST_DAY_RELEASE") else None

    def restart(node):
        node.replace("sluice")
        c.prefer()

    def demote(node):
        c.sluice("broker", "demote", str(node.id))
        c.sluice("broker", "promote", str(node.id))

    def move(node):
        reassign(c, load.topics, lambda p: [i for i in p.replicas if i != node.id])
        reassign(c, load.topics, lambda p: [node.id, *p.replicas] if p.index == 0 else [*p.replicas, node.id])
        c.prefer()

    with three_nodes(ctx, {}, old) as (c, disks), writers.writing(c, clients) as load:
        steps = [(restart, node) for node in c.nodes] + [(demote, draw.choice(c.nodes)), (move, draw.choice(c.nodes))]
        for work, node in draw.sample(steps, len(steps)):
            say(f"      {work.__name__} node {node.id}")
            troubles = hiccups.drawn(draw, {n: disk for n, disk in disks.items() if n is not node or work is not restart})
            with concurrent.futures.ThreadPoolExecutor(1) as pool:
                hiccup = pool.submit(hiccups.strike, troubles, say) if draw.random() < 0.5 else None
                work(node)
                if hiccup:
                    hiccup.result()
            c.whole()
            load.flows(3)
        counts = load.finish()
    # A client that gets no error cannot send again, and kafkajs skips records in its retries.
    if not old:
        judged = {t: n for t, n in counts.items() if not t.endswith(".acks0") and not t.startswith("kafkajs.")}
        writers.check_none(judged, "lost", "repeated")


CASES = [elections, without_acks]
LONG = [leaders_return, day]
