"""A broker with clients lingers after it has given its leaderships away, and no other does (docs/internals/node.md)."""

import contextlib
import struct
import time

from lib import batch, wire
from lib.cluster import BOTH, BROKER, CONTROLLER, LIMIT, Cluster, three
from lib.results import check, same
from lib.schema_registry import TOPIC

from .registry import three_registries

NOT_LEADER, NOT_COORDINATOR = 6, 16
LINGER_S = 2
PAUSE_S = 0.7  # of a client, after the leaders have moved
LINGERED = "lingered for clients"  # in the log


def group_at(c, node):
    """The name of a group that `node` coordinates."""

    def found():
        with node.connect() as link:
            for group in map(str, range(30)):
                r = link.call(wire.FIND_COORDINATOR, 0, wire.string(group))
                if struct.unpack(">hi", r.take(6)) == (0, node.id) and not link.committed(group, "t", 1)[1]:
                    return group
        return None

    return c.until(found, f"a group on node {node.id}")


def ends(node):
    same(0, node.proc.wait(LIMIT), f"exit status of node {node.id}")
    node.proc = None


def pause_through_stop(c, node, listed):
    """A client that does nothing while the leaders move learns of it afterwards, on its old connection and on a new one."""
    others = [n for n in c.brokers if n is not node]
    c.create("t", 1, [node, *others])
    c.write("t", b"before", greets=True)
    group = group_at(c, node)
    with node.connect() as old:
        same([0], old.commit(group, "t", 1, 1), "errors of a commit")
        began = time.monotonic()
        node.proc.terminate()
        c.until(lambda: c.partitions("t", others[0])[0].leader != node.id, "another leader")
        time.sleep(PAUSE_S)
        node.proc.terminate()  # some supervisors signal the process and its group
        with contextlib.suppress(OSError), node.connect() as new:
            for n in c.brokers:
                same(listed, node.id in c.metadata(n)[0], f"whether node {n.id} lists the one that stops")
            for link in (old, new):
                same([NOT_COORDINATOR], link.commit(group, "t", 2, 1), "errors of a commit")
                same(NOT_LEADER, link.produce("t", 0, batch.encode([b"refused"]), acks=1).error, "error of a write")
            began = None
        check(not began or time.monotonic() - began > LINGER_S, "the port is closed before a client has learned of the move")
        ends(node)
    c.until(lambda: node.id not in c.metadata(others[0])[0], "the node to leave the metadata")
    same(1, c.write("t", b"after", greets=True), "offset of the next record")
    node.start()
    c.prefer()
    same(b"after", c.read("t", 1), "the record at the node that has returned")


def lingers(ctx):
    """The node is the active controller, too."""
    c = three(ctx)
    pause_through_stop(c, c.active(), listed=True)
    c.stop()


def quick(ctx):
    """Followers, schema registries and connections that only look brokers up are no clients."""
    c, apis = three_registries(ctx)
    apis[0].call("PUT", "/config/s", {"compatibility": "FULL"})
    c.create("t", 3)
    for partition in range(3):
        c.write("t", b"x", partition, greets=True)
    node = c.node(c.until(lambda: c.partitions(TOPIC), "the registry's topic")[0].leader)
    with node.connect() as link:
        link.metadata()
        node.stop()
    check(LINGERED not in node.said(), "a broker without clients lingers")
    node.start()
    c.whole()
    with contextlib.ExitStack() as stack:
        for n in c.nodes:
            stack.enter_context(n.connect()).list_offset("t", 0, wire.LATEST)
        c.stop()
    check(not any(LINGERED in n.said() for n in c.nodes), "a broker lingers although the whole cluster stops")


def fragile_writers(ctx):
    """kafkajs and producers with acks=0 lose more records at a broker that redirects them than at a closed port."""
    c = three(ctx)
    node = c.node(1)
    for topic, replicas in (("replicated", c.nodes), ("single", [node])):
        c.start()
        c.create(topic, 1, replicas, {"min.insync.replicas": 1})
        with node.connect() as link:
            link.send(wire.PRODUCE, 7, link.produce_body(topic, 0, batch.encode([b"x"]), acks=0))
            c.until(lambda topic=topic, link=link: link.list_offset(topic, 0, wire.LATEST)[2] == 1, "the record")
            node.stop()
        check(LINGERED not in node.said(), f"the broker of a {topic} partition lingers")
    c.stop()


def stop_node_by_node(c, nodes):
    """Returns the offset of a record that only the last node has."""
    *others, last = nodes
    c.create("t", 1, nodes)
    for n in others:
        n.stop()
    c.until(lambda: c.partitions("t", last)[0].isr == [last.id], "the last node to be alone in sync")
    offset = c.at_leader("t", 0, lambda link: link.produce("t", 0, batch.encode([b"last"]), acks=1)).base_offset
    last.stop()
    return offset


def start_two_first(c, nodes, offset):
    for n in nodes:
        n.spawn()
    c.until(lambda: all(n.serving() for n in nodes), "two nodes to serve")
    c.start()
    same(offset + 1, c.write("t", b"next"), "offset of the next record")
    same(b"last", c.read("t", offset), "the last record before the stop")
    c.stop()


def whole_cluster(ctx, reboots=False):
    """The last node stops without a quorum, and starts last. It keeps what it has acknowledged with acks=1."""
    c = three(ctx, {"broker.session.timeout.ms": LIMIT * 1000})
    offset = stop_node_by_node(c, c.nodes)
    if reboots:  # the file ends with the kernel's boot id
        path = c.node(3).data / "sluice.incarnation"
        path.write_text(path.read_text().rpartition(" ")[0] + " 0-0\n")
    start_two_first(c, c.nodes[:2], offset)


def whole_cluster_reboots(ctx):
    whole_cluster(ctx, reboots=True)


def whole_cluster_in_reverse(ctx):
    """The last node is the active controller. It has appended its own fencing, which is committed only at the next start."""
    c = three(ctx, {"broker.session.timeout.ms": LIMIT * 1000})
    last = c.active()
    nodes = [*(n for n in c.nodes if n is not last), last]
    start_two_first(c, nodes[1:], stop_node_by_node(c, nodes))


def under_kafka(ctx):
    """Its controller fences the broker, and nobody lists it. Its broker's fetches make no client."""
    c = Cluster(ctx, {"offsets.topic.replication.factor": 3})
    node, _, _ = c.add(BROKER), c.add(BROKER), c.add(BROKER, "kafka")
    c.add(CONTROLLER, "kafka")
    c.start()
    pause_through_stop(c, node, listed=False)
    c.write("t", b"followed", greets=True)
    node.stop()
    check(LINGERED not in node.said(), "a broker without clients lingers")
    c.stop()


def beside_kafka(ctx):
    """Kafka's broker reads the record of our controller, and skips what it does not know of it."""
    c = Cluster(ctx)
    node, _, _, kafka = c.add(BOTH), c.add(BOTH), c.add(BOTH), c.add(BROKER, "kafka")
    c.start()
    c.create("t", 1, [node, kafka, c.nodes[1]])
    with node.connect() as link:
        link.list_offset("t", 0, wire.LATEST)
        node.stop()
    check(LINGERED in node.said(), "the broker has not lingered")
    c.until(lambda: c.partitions("t", kafka)[0].leader == kafka.id, "Kafka's broker to lead")
    node.start()
    c.whole()
    same(0, c.write("t", b"x"), "offset of a record")
    c.stop()


CASES = [lingers, quick, fragile_writers, whole_cluster]
LONG = [whole_cluster_reboots, whole_cluster_in_reverse, under_kafka, beside_kafka]
