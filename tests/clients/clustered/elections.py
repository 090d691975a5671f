"""The controller's elections after lost disks, and what it logs of its decisions."""

import re
import shutil
import signal

from lib.cluster import BOTH, BROKER, CONTROLLER, SHORT_SESSION, Cluster, three
from lib.logins import PLAIN, password_of
from lib.results import check, same
from lib.tiering import metric
from lib.wait import free_port

from . import secured

UNCLEAN = {"min.insync.replicas": 1}
TOPIC, ALL_BROKERS = 2, 4  # resource types
INVALID_CONFIG = 40


def logged(c, node, pattern):
    return c.until(lambda: re.search(pattern, node.said()), f"{pattern!r} in the log of node {node.id}")


def leaders(c, topic):
    return [p.leader for p in c.partitions(topic)]


def elect_uncleanly(c, prepare=None):
    """One replica lags, one has all, and the last leader returns empty. Unclean elections take the complete one, or the chosen one."""
    controller, behind, whole, wiped = c.nodes
    controller.config |= {**SHORT_SESSION, "sluice.metrics.listener": f"127.0.0.1:{free_port()}"}
    c.start()
    if prepare:
        prepare()
    topics = ("asked", "configured", "chosen")
    for topic in topics:
        c.create(topic, replicas=[behind, whole, wiped])
        c.write(topic, b"first")
    c.whole()
    behind.stop()
    offsets = {topic: c.write(topic, b"second") for topic in topics}
    c.whole()
    whole.stop()
    c.whole()
    wiped.stop()
    shutil.rmtree(wiped.data)
    for node in (behind, whole, wiped):
        node.spawn()
    c.until(lambda: all(n.serving() and len(c.metadata(n)[0]) == 3 for n in c.brokers), "all brokers to be back")
    for topic in topics:
        same([-1], leaders(c, topic), "leader before an unclean election")
    request = {"ElectionType": 1, "TopicPartitions": [{"Topic": "asked", "Partitions": [0]}], "TimeoutMs": 60_000}
    result = behind.call("ElectLeaders", 2, request)["ReplicaElectionResults"][0]["PartitionResult"][0]
    same(0, result["ErrorCode"], "error of ElectLeaders")
    same([-1], leaders(c, "configured"), "leader of the topic that the request did not name")
    allow = {"ResourceType": TOPIC, "ResourceName": "configured", "Configs": [{"Name": "unclean.leader.election.enable", "Value": "true"}]}
    same(0, behind.call("IncrementalAlterConfigs", 1, {"Resources": [allow]})["Responses"][0]["ErrorCode"], "error of the change")
    epoch = behind.call("Metadata", 9, {"Topics": [{"Name": "chosen"}]})["Topics"][0]["Partitions"][0]["LeaderEpoch"]
    for value, error in ((f"0:{epoch}:BROKER", INVALID_CONFIG), (f"0:{epoch}:{behind.id}", 0)):
        choice = {"ResourceType": TOPIC, "ResourceName": "chosen", "Configs": [{"Name": "sluice.unclean.leader", "Value": value}]}
        same(error, behind.call("IncrementalAlterConfigs", 1, {"Resources": [choice]})["Responses"][0]["ErrorCode"], f"error of {value}")
    c.whole()
    same(offsets["chosen"], c.write("chosen", b"other"), "the next offset of the chosen replica")
    for topic in topics[:2]:
        logged(c, controller, rf"partition={topic}-0 .* high_watermark\.{whole.id}=")
        same(b"second", c.read(topic, offsets[topic]), f"the last record of {topic}")
        logged(c, controller, f"electing the most complete replica partition={topic}-0 leader={whole.id} compared=epoch:end_offset")
    same(3, metric(controller, "sluice_unclean_elections_total"), "unclean elections")
    c.stop()


def unclean(ctx, kind="sluice"):
    c = Cluster(ctx, UNCLEAN)
    for roles, program in ((CONTROLLER, "sluice"), (BROKER, "sluice"), (BROKER, kind), (BROKER, "sluice")):
        c.add(roles, program)
    elect_uncleanly(c)


def unclean_beside_kafka(ctx):
    """The most complete replica is on Apache Kafka's broker."""
    unclean(ctx, "upstream")


def unclean_over_tls(ctx):
    """A node that is only a controller queries brokers that demand TLS, a login and ACLs."""
    logins = {"sasl.mechanism.controller.protocol": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN"}
    elect_uncleanly(secured.cluster(ctx, [(CONTROLLER, "sluice"), *[(BROKER, "sluice")] * 3], {**UNCLEAN, **logins}))


def unclean_without_read(ctx):
    """The controller's principal has ClusterAction and Describe, which earlier releases asked for."""
    logins = {"sasl.mechanism.controller.protocol": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN"}
    c = secured.cluster(ctx, [(CONTROLLER, "sluice"), *[(BROKER, "sluice")] * 3], {**UNCLEAN, **logins})
    key, password = "listener.name.{}.plain.sasl.jaas.config", password_of("controller")
    users = f'{secured.USERS} user_controller="{password}";'
    c.config[key.format("plaintext")] = f"{PLAIN} {secured.OWN} {users}"
    c.nodes[0].config[key.format("controller")] = f'{PLAIN} username="controller" password="{password}" {users}'
    c.nodes[0].config["super.users"] = c.config["super.users"] + ";User:controller"  # not on the brokers

    def allow():
        for rule in (("describe", "--topic", "*"), ("describe", "--cluster"), ("cluster-action", "--cluster")):
            secured.works(secured.command(c, "admin", "acl", "allow", "controller", *rule))

    elect_uncleanly(c, allow)


def all_killed_one_wiped(ctx):
    """With min.insync.replicas=1 and no operator: every record is back, and each partition has its preferred leader."""
    c = three(ctx, {"min.insync.replicas": 1, "broker.session.timeout.ms": 9000})
    c.create("orders", 6)
    offsets = [c.write("orders", b"kept", p) for p in range(6)]
    c.whole()
    for node in c.nodes:
        node.proc.send_signal(signal.SIGSTOP)  # none sees another die
    for node in c.nodes:
        node.kill()
    shutil.rmtree(c.node(3).data)
    c.start()
    same([b"kept"] * 6, [c.read("orders", at, p) for p, at in enumerate(offsets)], "the records")
    c.until(lambda: all(p.leader == p.replicas[0] for p in c.partitions("orders")), "the preferred leaders")
    c.stop()


def state_changes(ctx):
    """The active controller logs each change with its old and new values, and a node warns of a setting that the cluster overrides."""
    c = Cluster(ctx)
    controller = c.add(CONTROLLER)
    a, b = c.add(BROKER), c.add(BROKER, config={"min.insync.replicas": 1})
    c.start()
    logged(c, b, r"min.insync.replicas=1 .* cluster-wide value 2 .*: sluice config set broker default min.insync.replicas=1")
    c.create("orders", replicas=[a, b])
    a.stop()
    c.start()
    move = {"Topics": [{"Name": "orders", "Partitions": [{"PartitionIndex": 0, "Replicas": [b.id]}]}]}
    same(0, b.call("AlterPartitionReassignments", 0, move)["ErrorCode"], "error of AlterPartitionReassignments")
    c.sluice("topic", "delete", "orders", "--yes")
    c.create("wide", 120, replicas=[a, b])
    a.stop()
    for pattern in (
        r"broker registered broker=2 epoch=-1->\d+",
        r"broker unfenced broker=2 ",
        r"topic created topic=orders id=\S+ partitions=1 replication_factor=2",
        r"broker fenced broker=2 ",
        r"leader changed partition=orders-0 leader=2->3 leader_epoch=0->1 isr=\[2,3\]->\[3\] elr=\[\]->\[2\]",
        r"ISR changed partition=orders-0 leader=3 leader_epoch=1 isr=\[3\]->\[\d,\d\] elr=\[2\]->\[\]",
        r"reassignment completed partition=orders-0 .* replicas=\[2,3\]->\[3\]",
        r"topic deleted topic=orders ",
        r"20 more changes not logged, .* partitions_changed=120 leader_changes=120 now_leaderless=0 ",
    ):
        logged(c, controller, "INFO +controller " + pattern)
    same(100, controller.said().count("partition=wide-"), "lines of one decision")
    check("has no effect: the cluster-wide" not in a.said(), "a node warns of a setting that agrees with the cluster's")
    c.stop()


def standalone_topics(ctx):
    """A standalone broker logs its topics too, and not again at its next start."""
    c = Cluster(ctx)
    node = c.add(BOTH)
    c.start()
    c.create("orders", 2, replicas=1)
    logged(c, node, r"topic created topic=orders id=\S+ partitions=2 replication_factor=1")
    node.stop()
    c.start()
    c.sluice("topic", "delete", "orders", "--yes")
    logged(c, node, "topic deleted topic=orders ")
    check("topic created" not in node.said(), "a start logs topics as created")
    c.stop()


def min_isr_of(node, kind, name):
    request = {"Resources": [{"ResourceType": kind, "ResourceName": name, "ConfigurationKeys": ["min.insync.replicas"]}]}
    return [e["Value"] for e in node.call("DescribeConfigs", 4, request)["Results"][0]["Configs"]]


def grown_settings(ctx):
    """A standalone broker that becomes a node gets the settings of a new cluster, also for the transaction log that it has already."""
    c = Cluster(ctx)
    node = c.add(BOTH)
    c.start()
    c.until(lambda: node.call("FindCoordinator", 3, {"Key": "t", "KeyType": 1})["ErrorCode"] == 0, "the transaction log")
    same(["1"], min_isr_of(node, TOPIC, "__transaction_state"), "min.insync.replicas of the standalone broker's transaction log")
    node.stop()
    c.config["sluice.cluster.enable"] = "true"
    c.start()
    logged(c, node, "enabled eligible leader replicas")
    c.until(lambda: min_isr_of(node, ALL_BROKERS, "") == ["2"], "a cluster-wide min.insync.replicas of 2")
    c.until(lambda: min_isr_of(node, TOPIC, "__transaction_state") == ["2"], "min.insync.replicas=2 of the transaction log")
    c.stop()


CASES = (unclean, state_changes, standalone_topics, grown_settings)
LONG = (unclean_beside_kafka, unclean_over_tls, unclean_without_read, all_killed_one_wiped)
