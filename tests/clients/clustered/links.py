"""Links between nodes fail without a word. The brokers have their default timeouts."""

import contextlib
import pathlib
import subprocess
import time

from lib import batch, network, traffic
from lib.cluster import SMALL_JVM
from lib.results import check, same

from .health import PAUSE, cluster, loaded, other, standstill

NOT_LEADER, NOT_ENOUGH_REPLICAS = 6, 19


def transaction(ctx):
    """A leader that is cut off logs the failed verification, and sends the producer away once it is suspended."""
    c = cluster(ctx)
    with network.routed(c.nodes):
        c.start()
        find = {"CoordinatorKeys": ["txn"], "KeyType": 1}
        found = c.until(lambda: max(c.node(1).call("FindCoordinator", 4, find)["Coordinators"][0]["NodeId"], 0), "a coordinator")
        coordinator = c.node(found)
        leader, third = sorted((n for n in c.nodes if n is not coordinator), key=lambda n: n is c.active())
        c.create("t", 1, [leader, third, coordinator])
        init = {"TransactionalId": "txn", "TransactionTimeoutMs": 300_000}
        ids = c.until(lambda: not (got := coordinator.call("InitProducerId", 4, init))["ErrorCode"] and got, "a producer id")
        records = batch.encode([b"x"], pid=ids["ProducerId"], epoch=ids["ProducerEpoch"], sequence=0, attributes=0x10)

        def produce(node):
            topics = [{"Name": "t", "PartitionData": [{"Index": 0, "Records": records}]}]
            got = node.call("Produce", 12, {"TransactionalId": "txn", "Acks": -1, "TimeoutMs": 30_000, "TopicData": topics})
            return got["Responses"][0]["PartitionResponses"][0]["ErrorCode"]

        with network.cut(leader, [coordinator, third]):
            check(produce(leader) in (NOT_ENOUGH_REPLICAS, NOT_LEADER), "a batch is taken without verification")
            c.until(lambda: "this broker is isolated" in leader.said(), "the leader to notice")
            same(NOT_LEADER, produce(leader), "error of the isolated broker")
            check(f"transaction verification failed coordinator={coordinator.id}" in leader.said(), "the failure is not logged")
            c.until(lambda: produce(third) == 0, "the next leader to take the batch")


def java_commits(c, *settings):
    c.create("commits", traffic.PARTITIONS)
    args = (pathlib.Path(__file__).with_name("Commits.java"), c.bootstrap, "commits", traffic.PARTITIONS, *settings)
    return traffic.running(c, "commits", c.java(SMALL_JVM, *map(str, args)))


def commits_resume(c, commits, node, limit):
    pause = standstill(c, commits, lambda: all(node.id not in p.isr for p in c.partitions("commits", other(c, node))))
    c.ctx.results.say(f"      Java's transactions paused {pause:.1f} s")
    check(pause <= limit, f"transactions paused for more than {limit} s")


def java_transactions(ctx):
    """Clients reach all nodes, and have their default settings."""
    c = cluster(ctx)
    with network.routed(c.nodes):
        c.start()
        node = other(c, c.active())
        with java_commits(c) as commits, network.cut(node, [n for n in c.nodes if n is not node]):
            commits_resume(c, commits, node, PAUSE)


def silent_host(ctx):
    """Nobody reaches one node. The clients have the settings that docs/CLUSTER.md recommends."""
    c = cluster(ctx)
    connect = "socket.connection.setup.timeout.ms=5000"
    java, librdkafka = ("request.timeout.ms=10000", connect), ("socket.timeout.ms=10000", connect)
    with network.routed(c.nodes):
        c.start()
        node = other(c, c.active())
        with java_commits(c, *java) as commits, loaded(c, "all", librdkafka) as load:
            mute = [*node.wrapper, "ip", "rule"]
            subprocess.run([*mute, "add", "from", node.host, "blackhole"], check=True)
            commits_resume(c, commits, node, 28)
            load.paused("silent host", PAUSE)
            subprocess.run([*mute, "del", "from", node.host, "blackhole"], check=True)


def cut_leader_off(c, name, node):
    rest = [n for n in c.nodes if n is not node]
    c.create(name, 1, [node, *rest])
    c.write(name, b"first")
    with network.cut(node, rest):
        began = time.monotonic()
        c.until(lambda: c.partitions(name, rest[0])[0].leader != node.id, "another leader")
        c.ctx.results.say(f"      a cut-off {name} led for {time.monotonic() - began:.1f} s")
        check(any(f"fencing broker {node.id}: it sent no heartbeat" in n.said() for n in rest), "it does not keep its session")
        c.until(lambda: "this broker is isolated" in node.said(), "it to suspend itself")
    c.until(lambda: len(c.partitions(name, rest[0])[0].isr) == 3, "it to return")


def fenced_after_session(ctx):
    """A broker is cut off from the other nodes, and then the active controller."""
    c = cluster(ctx)
    with network.routed(c.nodes):
        c.start()
        cut_leader_off(c, "broker", other(c, c.active()))
        cut_leader_off(c, "controller", c.active())


def cut_briefly(c, name, node):
    """For 4 s, of a session of 15."""
    rest = [n for n in c.nodes if n is not node]
    c.create(name, 1, [node, *rest])
    c.write(name, b"first")
    offsets = []
    with node.connect() as conn, network.cut(node, rest):
        until = time.monotonic() + 4
        while time.monotonic() < until:
            got = conn.produce(name, 0, batch.encode([b"alone"]), acks=1)
            same(0, got.error, "error of a write during the cut")
            offsets.append(got.base_offset)
            time.sleep(0.2)
    c.write(name, b"last")
    same(node.id, c.partitions(name, rest[0])[0].leader, "the leader")
    same({b"alone"}, {c.read(name, offset) for offset in offsets}, "the records with acks=1")
    c.whole()


def short_cut(ctx):
    """A broker is cut off for a moment, and then the active controller."""
    c = cluster(ctx)
    c.config["broker.session.timeout.ms"] = 15000
    with network.routed(c.nodes):
        c.start()
        cut_briefly(c, "broker", other(c, c.active()))
        cut_briefly(c, "controller", c.active())


def second_crash(ctx):
    """The session is too long to be what fences them."""
    c = cluster(ctx)
    c.config["broker.session.timeout.ms"] = 600_000
    c.start()
    active = c.active()
    for node in (n for n in c.nodes if n is not active):
        c.until(lambda node=node: f"broker {node.id} accepts connections" in active.said(), "the controller to reach it")
        node.kill()
        c.until(lambda node=node: node.id not in c.metadata()[0], f"node {node.id} to be fenced")
        c.start()
    c.stop()


def controller_link(ctx):
    """A broker loses only the active controller, which hands over to the third node. Nobody is fenced, and transactions go on."""
    c = cluster(ctx)
    with network.routed(c.nodes):
        c.start()
        with java_commits(c) as commits, loaded(c) as load:
            node = other(c, active := c.active())
            with network.cut(node, [active]):
                c.until(lambda: c.active() not in (node, active), "the third node to be the controller")
                load.paused("dead link to the controller", PAUSE)
                commits.flows()
                check(not any("fencing broker" in n.said() for n in c.nodes), "a broker is fenced")


def connections(c, node):
    """The local ports of those that it has opened to other nodes."""
    targets = {f"{n.host}:{port}" for n in c.nodes if n is not node for port in (n.port, n.controller_port)}
    lines = subprocess.run([*node.wrapper, "ss", "-Htn", "state", "established"], capture_output=True, text=True, check=True).stdout
    return {int(local.rpartition(":")[2]) for *_, local, peer in map(str.split, lines.splitlines()) if peer in targets}


def forgotten(ctx):
    """A firewall forgets all connections between the nodes, idle ones too. New ones pass. One node runs without io_uring."""
    c = cluster(ctx)
    c.node(2).config |= {"sluice.io": "threads"}
    with network.routed(c.nodes):
        c.start()
        with loaded(c) as load:
            dead = {n: connections(c, n) for n in c.nodes}
            ends = (("from", "sport"), ("to", "dport"))
            network.ip(*(f"rule add {a} {n.host} ipproto tcp {b} {port} blackhole" for n in c.nodes for port in dead[n] for a, b in ends))
            time.sleep(1)
            load.paused("forgotten connections", PAUSE)
            c.until(lambda: not any(connections(c, n) & dead[n] for n in c.nodes), "all dead connections to be closed")


def all_cut(ctx):
    """After 15 s TCP would retransmit only some 11 s later."""
    c = cluster(ctx)
    with network.routed(c.nodes):
        c.start()
        with loaded(c) as load:
            with network.cut(c.node(1), c.nodes[1:]), network.cut(c.node(2), c.nodes[2:]):
                time.sleep(15)
            load.paused("all links cut for 15 s", 24)


@contextlib.contextmanager
def throttled(node, rate):
    device = ["dev", f"node{node.id}", "root"]
    if subprocess.run(["tc", "qdisc", "add", *device, "tbf", "rate", rate, "burst", "4k", "latency", "300ms"], check=False).returncode:
        raise network.Unavailable("the kernel has no tbf")
    yield
    subprocess.run(["tc", "qdisc", "del", *device], check=True)


def slow(ctx):
    """One response takes longer than a dead link is given, and than replica.socket.timeout.ms."""
    c = cluster(ctx)
    c.config["replica.socket.timeout.ms"] = 4000
    with network.routed(c.nodes):
        c.start()
        leader, follower = c.active(), other(c, c.active())
        c.create("t", 1, [leader, follower])
        c.write("t", b"first")
        with throttled(follower, "800kbit"), leader.connect() as conn:
            same(0, conn.produce("t", 0, batch.encode([bytes(900_000)]), timeout_ms=25_000).error, "error of a write with acks=all")


CASES = []
LONG = [
    transaction,
    java_transactions,
    silent_host,
    fenced_after_session,
    short_cut,
    second_crash,
    controller_link,
    forgotten,
    all_cut,
    slow,
]
