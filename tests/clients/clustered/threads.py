"""Which storage thread has a partition: the spread on real nodes, and the last release, which chose other threads."""

import collections
import re
import shutil

from cases.shards import SMALL, produce_everywhere, shards_of, verify_everywhere
from lib import release, wire
from lib.cluster import BOTH, BROKER, Cluster
from lib.results import check, same


def storage_threads(count):
    return {"sluice.reactors": count, "sluice.shards": count, "sluice.journal.file.bytes": 1 << 20, "message.max.bytes": 60_000}


def threads_in_journal(node, topic):
    """The thread of each partition, by the journal that has its record."""
    found = {}
    for path in node.data.glob("sluice.journal.d/*.journal"):
        for partition in re.findall(rb"<%s/(\d+)>" % topic.encode(), path.read_bytes()):
            found[int(partition)] = int(re.search(r"-s(\d+)-", path.name)[1])
    return found


def spread(ctx):
    """Four brokers that lead 0, 1, 2 and 3 partitions get a topic from the controller, and one that is assigned in turn."""
    c = Cluster(ctx, storage_threads(4) | {"sluice.cluster.enable": "true"})
    nodes = [c.add(BROKER if i else BOTH) for i in range(4)]
    c.start()
    for i, n in enumerate(nodes[1:], 1):
        c.create(f"earlier-{i}", i, [n])
    c.create("placed", 128, 2)
    turns = [{"PartitionIndex": p, "BrokerIds": [nodes[(p + i) % 4].id for i in range(2)]} for p in range(128)]
    request = {"Topics": [{"Name": "assigned", "NumPartitions": -1, "ReplicationFactor": -1, "Assignments": turns}], "timeoutMs": 30000}
    same(0, nodes[0].call("CreateTopics", 7, request)["Topics"][0]["ErrorCode"], "error of CreateTopics")
    c.until(lambda: c.partitions("assigned"), "the assigned topic")
    for topic in ("placed", "assigned"):
        for p in range(128):
            c.write(topic, b"<%s/%d>" % (topic.encode(), p), p)
        partitions = c.partitions(topic)
        for n in nodes:
            c.until(lambda n=n, topic=topic: len(threads_in_journal(n, topic)) >= 60, f"the journals of node {n.id}")
            threads = threads_in_journal(n, topic)
            counts = collections.Counter((partitions[p].replicas[0] == n.id, thread) for p, thread in threads.items())
            check(max(counts.values()) <= 10, f"node {n.id} has of {topic}, by (leader, thread): {dict(counts)}")
    c.stop()


def directories_of_last_release(ctx):
    """It leaves one cleanly and one killed, with four threads. Each opens with other numbers and the same, and its topic is deleted."""
    old = release.build_of(release.LAST, ctx.deps) / "sluiced"
    for how in ("stop", "kill"):
        first = ctx.broker(SMALL | storage_threads(4), how, start=False)
        first.binary = old
        first.start()
        with wire.Connection(first.host, first.port, 120) as c:
            same(0, c.create_topic("wide", 100, timeout_ms=120_000), "error of CreateTopics")
            c.wait_for_leaders("wide", 100)
            produce_everywhere(c, 100, 0)
        getattr(first, how)()
        for count in (1, 2, 3, 4, 5, 8, 16, 33) if ctx.long else [3 if how == "stop" else 4]:
            broker = ctx.broker(SMALL | storage_threads(count) | {"file.delete.delay.ms": 0}, f"{how}-{count}", start=False)
            shutil.copytree(first.data, broker.data)
            broker.start()
            same(count, shards_of(broker.data), "storage threads")
            with wire.Connection(broker.host, broker.port, 120) as c:
                c.wait_for_leaders("wide", 100)
                produce_everywhere(c, 100, 1)
                verify_everywhere(c, 100, 2)
                same(0, c.delete_topic("wide", 120_000), "error of DeleteTopics")
            broker.stop()
            same([], [d.name for d in broker.data.iterdir() if re.fullmatch(r"wide-\d+", d.name)], "directories of the deleted topic")


def beside_last_release(ctx):
    """Nodes with different numbers of threads are upgraded one by one. Every partition is written in between."""
    c = Cluster(ctx)
    nodes = [c.add(BOTH, config=storage_threads(count)) for count in (2, 2, 4)]
    new = nodes[0].binary
    for n in nodes:
        n.binary = release.build_of(release.LAST, ctx.deps) / "sluiced"
    c.start()
    c.create("wide", 40)
    for turn, n in enumerate(nodes):
        n.stop()
        n.binary = new
        c.start()
        c.prefer()
        same([turn] * 40, [c.write("wide", b"%d/%d" % (p, turn), p) for p in range(40)], "offsets")
    same([b"%d/0" % p for p in range(40)], [c.read("wide", 0, p) for p in range(40)], "the first records")
    c.whole()
    c.stop()
    c.same_replicas("wide")


CASES = [spread, directories_of_last_release]
LONG = [beside_last_release]
