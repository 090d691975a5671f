"""Brokers with zookeeper.connect and the settings of Kafka before 4.0, beside a real ZooKeeper."""

import pathlib
import shutil

from lib.cluster import BROKER, QUICK, Cluster
from lib.results import check, same
from lib.traffic import under_load
from lib.zookeeper_server import Server

KRAFT_KEYS = ("node.id", "process.roles", "controller.listener.names", "controller.quorum.voters", "sluice.cluster.id")
ALONE = {"min.insync.replicas": 1}


def brokers(ctx, connect, count, config=None):
    keys = {**dict.fromkeys(KRAFT_KEYS), "zookeeper.connect": connect, "zookeeper.session.timeout.ms": 3000}
    c = Cluster(ctx, {**QUICK, **keys, **(config or {})})
    for i in range(count):
        c.add(BROKER, config={"broker.id": i + 1})
    return c


def shown(c, zk, root=""):
    """Waits until ZooKeeper says of brokers, controller and partitions what the brokers say."""

    def agrees():
        ids, topics = c.metadata()
        states = ((p, zk.get(f"{root}/brokers/topics/{t}/partitions/{p.index}/state")) for t, parts in topics.items() for p in parts)
        return (
            zk.children(f"{root}/brokers/ids") == set(map(str, ids))
            and (len(c.nodes) == 1 or set(zk.get(f"{root}/sluice/quorum").get("isr", ())) == ids)
            and zk.get(f"{root}/controller").get("brokerid") == c.active().id
            and zk.children(f"{root}/brokers/topics") == set(topics) == zk.children(f"{root}/config/topics")
            and all((s.get("leader"), s.get("isr")) == (p.leader, list(p.isr)) for p, s in states)
        )

    c.whole()
    c.until(agrees, "ZooKeeper to show the cluster")


def one_then_two(ctx):
    """A broker with data serves without ZooKeeper. A second joins it, takes a partition by an old tool's order, and outlives it."""
    with Server(ctx) as zk:
        c = brokers(ctx, f"{zk.address}/a/kafka", 1, ALONE)
        first = c.node(1)
        zk.start()
        c.start()
        c.stop()
        zk.wipe()
        c.start()
        c.create("orders", 2, 1, {"retention.ms": 86400000})
        c.create("gone", 3, 1)
        offset = c.write("orders", b"before")
        zk.start()
        shown(c, zk, "/a/kafka")
        told = zk.get("/a/kafka/brokers/ids/1")
        same((first.host, first.port, [f"PLAINTEXT://{first.bootstrap}"]), (told["host"], told["port"], told["endpoints"]), "registration")
        same({"retention.ms": "86400000"}, zk.get("/a/kafka/config/topics/orders")["config"], "the topic's settings")
        first.call("DeleteTopics", 5, {"TopicNames": ["gone"], "TimeoutMs": 30000})
        first.kill()
        c.start()
        check("is taken" not in first.said(), "a restart waited for the session of the last life")
        shown(c, zk, "/a/kafka")

        c.add(BROKER, config={"broker.id": 2})
        c.start()
        for order in ("reassign_partitions", "preferred_replica_election"):
            zk.create(f"/a/kafka/admin/{order}", {"version": 1, "partitions": [{"topic": "orders", "partition": 0, "replicas": [2, 1]}]})
            c.until(lambda: not zk.children("/a/kafka/admin"), f"the end of {order}")
        shown(c, zk, "/a/kafka")
        same({"0": [2, 1], "1": [1]}, zk.get("/a/kafka/brokers/topics/orders")["partitions"], "the assignment")
        same(2, zk.get("/a/kafka/brokers/topics/orders/partitions/0/state")["leader"], "the leader")
        c.active().kill()
        shown(c, zk, "/a/kafka")
        c.create("later", 1, 1)
        same(b"before", c.read("orders", offset), "the first broker's record")
        c.stop()
        first.config["zookeeper.connect"] = None
        first.refused("starts only with zookeeper.connect")
        others_are_left_alone(ctx, zk)


def others_are_left_alone(ctx, zk):
    """What a stopped Kafka has in ZooKeeper is all that it knows of its topics."""
    for path in ("/cluster", "/brokers", "/brokers/topics", "/brokers/topics/theirs"):
        zk.create(path)
    zk.create("/cluster/id", {"version": "1", "id": "theirs"})
    c = brokers(ctx, zk.address, 1, {"sluice.cluster.id": "theirs"})
    c.start()
    c.until(lambda: "it holds another cluster" in c.node(1).said(), "the warning")
    c.stop()
    same(({"topics"}, {"theirs"}), (zk.children("/brokers"), zk.children("/brokers/topics")), "the other cluster's nodes")


def three(ctx):
    """Under load the controller is killed, and ZooKeeper is stopped and comes back empty."""
    with Server(ctx) as zk:
        zk.start()
        c = brokers(ctx, zk.address, 3)
        c.start()
        shown(c, zk)
        with under_load(c) as load:
            for _ in range(5 if ctx.long else 1):
                c.active().kill()
                shown(c, zk)
                load.flows()
                c.start()
                shown(c, zk)
                zk.wipe()
                c.create(f"without-{c.quorum()['LeaderEpoch']}")
                load.flows()
                zk.start()
                shown(c, zk)
            c.active().kill()
            c.whole()
            load.flows()
            c.start()


def all_at_once(ctx):
    """Brokers start before ZooKeeper; later all stop, and ZooKeeper loses its data. Then a broker too is gone for good."""
    with Server(ctx) as zk:
        c = brokers(ctx, zk.address, 3, {"default.replication.factor": 3})
        for n in c.nodes:
            n.spawn()
        zk.start()
        c.start()
        c.create("orders")
        offset = c.write("orders", b"kept")
        c.stop()
        zk.wipe()
        c.start()
        same(b"kept", c.read("orders", offset), "the record, without ZooKeeper")
        c.settled_voters(3)
        lost = c.active()
        lost.kill()
        shutil.rmtree(lost.data)
        zk.start()
        c.until(lambda: len(zk.children("/brokers/ids")) == 2, "two registrations")
        c.until(lambda: "has no leader" in c.running[0].said(), "the warning")
        same({}, zk.get("/controller"), "the controller of an empty ZooKeeper")
        zk.create("/sluice/quorum", {"version": 1, "leader_epoch": 0, "isr": [c.running[0].id]})
        c.start()
        shown(c, zk)
        same(b"kept", c.read("orders", offset), "the record")
        c.stop()


def clone(ctx):
    """A copy of a broker's directory does not start beside it, and neither does an empty one with its id."""
    with Server(ctx) as zk:
        zk.start()
        c = brokers(ctx, zk.address, 1, ALONE)
        c.start()
        c.stop()
        copy, empty = (brokers(ctx, zk.address, 1).node(1) for _ in range(2))
        shutil.copytree(c.node(1).data, copy.data, dirs_exist_ok=True)
        c.start()
        shown(c, zk)
        for n in (copy, empty):
            n.refused("another running broker has this id")
        c.stop()
        same(set(), zk.children("/brokers/ids"), "registrations after a stop")
        empty.cluster.start()
        shown(empty.cluster, zk)
        empty.cluster.stop()


def golden(ctx):
    """A directory of the first format opens, without ZooKeeper, and its tail mends the log's last block."""
    c = brokers(ctx, Server(ctx).address, 2, ALONE)
    node = c.node(2)
    shutil.unpack_archive(pathlib.Path(__file__).resolve().parents[2] / "golden/quorum/v1.tar.xz", node.data)
    segment = node.data / "__cluster_metadata-0" / f"{0:020}.log"
    segment.write_bytes(segment.read_bytes()[:4096] + b"torn")
    node.start()
    same({"orders", "later"}, set(c.until(c.metadata, "the broker")[1]), "topics")
    same(b"before", c.read("orders", 0), "the record")
    c.stop()


CASES = [one_then_two, golden]
LONG = [three, all_at_once, clone]
