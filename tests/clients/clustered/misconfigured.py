"""One node's file is wrong, or its ZooKeeper is late: it must neither acknowledge records alone, nor stop the sound nodes."""

import shutil

from lib import rights, wire
from lib.cluster import BOTH, CONTROLLER, LIMIT, QUICK, Cluster, run, three
from lib.results import check, same
from lib.wait import wait_until
from lib.zookeeper_server import Server

from .zookeeper import ALONE, brokers

VOTERS = "controller.quorum.voters"
FACTORS = [f"{of}.replication.factor" for of in ("default", "offsets.topic", "transaction.state.log")]
NO_QUORUM = f"neither {VOTERS} nor controller.quorum.bootstrap.servers"
OTHER_HISTORY = "has the metadata of a standalone broker"
WAITS = "when a majority of the controllers is up"


def says_without_serving(node, words, times=1):
    def said():
        check(not wire.answers_api_versions(node.host, node.port), f"node {node.id} serves clients")
        ended = node.proc.poll() is not None
        return node.said().count(words) >= times or ended

    wait_until(said, LIMIT, f"node {node.id} to say {words!r}")
    check(words in node.said(), f"node {node.id} does not say {words!r}")


def refused(node, words):
    node.spawn()
    says_without_serving(node, words)
    node.ends(words)


def alone(node):
    """Settings with which the node is the only voter, and so a standalone broker."""
    return {VOTERS: f"{node.id}@{node.host}:{node.controller_port}"}


def misspelled_voters(ctx):
    c = three(ctx)
    c.create("kept")
    offset = c.write("kept", b"kept")
    node = c.node(3)
    node.stop()
    node.config = {VOTERS: None, "controller.quorum.voter": node.settings()[VOTERS]}
    old = node.data.rename(node.dir / "old")
    for _ in range(2):
        refused(node, NO_QUORUM)
    run([ctx.build / "sluice", "format", "-t", node.settings()["sluice.cluster.id"], "-c", node.properties])
    refused(node, NO_QUORUM)
    shutil.rmtree(node.data)
    old.rename(node.data)
    refused(node, NO_QUORUM)
    check("belongs to a node of a cluster" in node.said(), "the advice for a cluster's directory")
    shutil.rmtree(node.data / "__cluster_metadata-0")
    refused(node, NO_QUORUM)
    node.config = {}
    c.start()
    same(b"kept", c.read("kept", offset), "the record")
    c.stop()


def standalone_without_voters(ctx):
    """A standalone broker's directory starts with such a file, also after a crash."""
    c = Cluster(ctx, {"min.insync.replicas": 1})
    node = c.add(BOTH, config={VOTERS: None, "process.roles": None})
    c.start()
    c.create("kept", replicas=1)
    offset = c.write("kept", b"kept")
    node.config = {VOTERS: None}
    for end in (node.kill, node.stop):
        end()
        c.start()
        same(b"kept", c.read("kept", offset), "the record")
    c.stop()


def ran_standalone(c, node, config):
    """The node has lost its disk, and begun a history of its own. Each start raises its epoch, until that is above the quorum's."""
    epoch = c.quorum()["LeaderEpoch"]
    node.stop()
    shutil.rmtree(node.data)
    sound = [n for n in c.nodes if n is not node]
    node.config = alone(node) | config
    for _ in range(epoch + 3):
        node.start()
        node.stop()
    node.config = {}
    return sound


def standalone_history(ctx):
    """The corrected node is refused beside a running quorum, and waits for one that is down. Its directory still starts standalone."""
    c = three(ctx, QUICK)
    c.create("kept")
    offset = c.write("kept", b"kept")
    node = c.node(3)
    for config in ({}, {"sluice.cluster.id": None}):
        sound = ran_standalone(c, node, config)
        for _ in range(2):
            refused(node, OTHER_HISTORY)
        c.write("kept", b"after the refusal")
        for n in sound:
            n.kill()
        node.spawn()
        says_without_serving(node, WAITS)
        for n in sound:
            n.spawn()
        node.ends(OTHER_HISTORY)
        c.until(lambda sound=sound: all(n.serving() for n in sound), "the sound nodes to serve")
        aside = ctx.broker({"log.dirs": node.data, "node.id": node.id}, f"aside-{len(config)}")
        aside.stop()
        shutil.rmtree(node.data)
        c.start()
        c.settled_voters(3)
    same(b"kept", c.read("kept", offset), "the record")
    c.stop()


def grows_once_others_are_up(ctx):
    """A standalone broker founds the cluster with a majority of new controllers. Later starts do not ask again."""
    c = Cluster(ctx, {"min.insync.replicas": 1})
    first = c.add(BOTH)
    c.start()
    c.create("kept", replicas=1)
    offset = c.write("kept", b"kept")
    first.stop()
    second, _ = c.add(BOTH), c.add(BOTH)
    first.spawn()
    says_without_serving(first, WAITS)
    first.stop()
    first.spawn()
    second.spawn()
    c.until(lambda: first.serving() and second.serving(), "two nodes to serve")
    c.settled_voters(2)
    first.stop()
    c.start()
    c.settled_voters(3)
    same(b"kept", c.read("kept", offset), "the record")
    c.stop()


def one_bootstrap_server(ctx):
    """The corrected node names only one controller, and is refused if that runs."""
    c = three(ctx, QUICK)
    seed, node = c.node(1), c.node(3)
    ran_standalone(c, node, {})
    node.config = {VOTERS: None, "controller.quorum.bootstrap.servers": f"{seed.host}:{seed.controller_port}"}
    refused(node, OTHER_HISTORY)
    node.config = {}
    shutil.rmtree(node.data)
    c.start()
    c.stop()


def nodes_are_no_super_users(ctx):
    """New controllers have no ACLs yet, and refuse the request for their epoch. So does a quorum that denies it to the node."""
    c = Cluster(ctx, {**rights.CONFIG, "super.users": "User:admin", "min.insync.replicas": 1})
    first = c.add(BOTH, config={"super.users": "User:ANONYMOUS"})
    c.start()
    c.sluice("acl", "allow", "ANONYMOUS", "all", "--cluster", "--topic", "*")
    first.stop()
    first.config = {}
    for _ in range(2):
        c.add(BOTH)
    c.start()
    c.settled_voters(3)
    node = c.node(3)
    ran_standalone(c, node, {"super.users": "User:ANONYMOUS"})
    c.sluice("acl", "deny", "ANONYMOUS", "cluster-action", "--cluster", "--host", "127.0.0.1")
    refused(node, OTHER_HISTORY)
    for n in c.nodes:
        n.kill()


def beside_kafka(ctx):
    """Kafka's controllers tell their epoch too."""
    c = Cluster(ctx)
    ours = c.add(BOTH)
    for _ in range(2):
        c.add(CONTROLLER, "kafka")
    c.start()
    ran_standalone(c, ours, {})
    refused(ours, OTHER_HISTORY)
    shutil.rmtree(ours.data)
    c.start()
    c.stop()


def zookeeper_is_late(ctx):
    """Empty brokers wait beyond zookeeper.connection.timeout.ms, and then form one cluster. Each has the settings of a single broker."""
    with Server(ctx) as zk:
        c = brokers(ctx, zk.address, 2, {"zookeeper.connection.timeout.ms": 1, **ALONE})
        for n in c.nodes:
            n.id = n.config["broker.id"] = n.id - 1
            n.config |= dict.fromkeys(FACTORS, 1)
            n.spawn()
        for n in c.nodes:
            says_without_serving(n, "zookeeper waiting for", 2 if ctx.long else 1)
        zk.start()
        c.start()
        same(1, len({n.call("DescribeCluster", 0, {})["ClusterId"] for n in c.nodes}), "cluster ids")
        c.stop()


CASES = [misspelled_voters, standalone_without_voters, standalone_history, grows_once_others_are_up, zookeeper_is_late]
CASES += [one_bootstrap_server, nodes_are_no_super_users]
LONG = [beside_kafka]
