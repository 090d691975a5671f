"""Where new replicas go: cordons, and the directory that was requested for a replica before it existed."""

import itertools

from cases.cli import Cli
from cases.dir_moves import partitions_in
from lib import batch
from lib.cluster import BOTH, BROKER, CLUSTER_ID, CONTROLLER, Cluster
from lib.results import check, same

from clustered.levels import feature_record

KEY = "cordoned.log.dirs"
UNKNOWN_TOPIC_OR_PARTITION, REPLICA_NOT_AVAILABLE, INVALID_REQUEST = 3, 9, 42
SET, DELETE, APPEND, SUBTRACT = range(4)
KAFKA_4_2, KAFKA_4_3 = 29, 30
RARE_HEARTBEATS = {"broker.heartbeat.interval.ms": 100_000, "broker.session.timeout.ms": 400_000}


def with_two_directories(node):
    first, second = node.data, node.dir / "second"
    node.config = {**node.config, "log.dirs": f"{first},{second}"}
    return first, second


def cordon(node, value, operation=SET, controller=None):
    """The error of a change that is sent to the broker, or else to `controller`."""
    config = {"Name": KEY, "ConfigOperation": operation, "Value": None if value is None else str(value)}
    request = {"Resources": [{"ResourceType": 4, "ResourceName": str(node.id), "Configs": [config]}]}
    return (controller or node).call("IncrementalAlterConfigs", 1, request, controller=bool(controller))["Responses"][0]["ErrorCode"]


def holders(c, topic):
    """Of a new topic with one replica."""
    c.create(topic, 4, 1)
    return {p.replicas[0] for p in c.partitions(topic)}


def request_directory(node, topic, partitions, directory):
    request = {"Dirs": [{"Path": str(directory), "Topics": [{"Name": topic, "Partitions": partitions}]}]}
    return {p["ErrorCode"] for p in node.call("AlterReplicaLogDirs", 2, request)["Results"][0]["Partitions"]}


def cordon_at_once(ctx):
    """A cordon, and its end, work when the broker responds. One that is sent to a controller works a moment later."""
    c = Cluster(ctx, RARE_HEARTBEATS)
    controller, a, b = c.add(CONTROLLER), c.add(BROKER), c.add(BROKER)
    first, second = with_two_directories(a)
    c.start()
    for i, (value, wanted) in enumerate([(f"{first},{second}", {b.id}), (first, {a.id, b.id}), ("*", {b.id}), ("", {a.id, b.id})]):
        same(0, cordon(a, value), f"error of {value!r}")
        same(wanted, holders(c, f"topic-{i}"), f"brokers with {KEY}={value}")
    same(INVALID_REQUEST, cordon(a, "/mistyped"), "error of an unknown path")
    for value, operation in [(first, SET), (second, APPEND)]:
        same(0, cordon(a, value, operation, controller), "error of a new path at the controller")
    names = (f"later-{i}" for i in itertools.count())
    c.until(lambda: holders(c, next(names)) == {b.id}, "the cordon that the controller took to work")
    a.stop()
    for value, operation in [(f"{second}, {first}", SET), (first, SET), (first, SUBTRACT), ("*", SET), ("", SET), (None, DELETE)]:
        same(0, cordon(a, value, operation, controller), f"error of {value!r} at the controller")
    c.stop()


def cordon_at_old_level(ctx):
    """Below metadata.version 4.3-IV0 no controller learns of a cordon. What the broker can do alone works, and so do the commands."""
    c = Cluster(ctx)
    controller, a = c.add(CONTROLLER, config=RARE_HEARTBEATS), c.add(BROKER)
    b, d = c.add(BROKER, config={**RARE_HEARTBEATS, KEY: "*"}), c.add(BROKER)
    first, second = with_two_directories(a)
    controller.data.mkdir(parents=True, exist_ok=True)
    (controller.data / "meta.properties").write_text(f"version=1\nnode.id=1\ncluster.id={CLUSTER_ID}\n")
    (controller.data / "bootstrap.checkpoint").write_bytes(batch.encode([feature_record("metadata.version", KAFKA_4_2)]))
    c.start()
    for value in ("*", f"{first},{second}"):
        same(0, cordon(a, value), f"error of {value}")
    c.until(lambda: "needs metadata.version" in a.said(), "a warning of the new cordon")
    same(0, cordon(a, None, DELETE), "error of its removal")
    check("needs metadata.version" in b.said(), "no warning of the cordon in the file")
    check("needs metadata.version" in Cli(ctx, c.bootstrap).text("doctor"), "doctor does not show it")
    c.create("before", 2, [a])
    c.sluice("drain", str(a.id), str(first))
    c.create("after", 2, [a])
    same([], partitions_in(first), "partitions in the drained directory")
    same(0, cordon(a, None, DELETE), "error of the removal")
    c.sluice("broker", "recommission", str(b.id))
    c.sluice("spread", "--without", str(a.id), "--yes")
    same({b.id, d.id}, holders(c, "leaving"), "brokers beside one that leaves")
    c.sluice("broker", "recommission", str(a.id))
    c.sluice("broker", "decommission", str(d.id), "--yes")
    d.kill()
    same(0, cordon(b, None, DELETE), "error of the return to the file's value")
    update = {"FeatureUpdates": [{"Feature": "metadata.version", "MaxVersionLevel": KAFKA_4_3, "UpgradeType": 1}]}
    same(0, b.call("UpdateFeatures", 1, update)["ErrorCode"], "error of UpdateFeatures")
    same({a.id}, holders(c, "raised"), "brokers at the new level")
    c.stop()


def future_replicas(c, node):
    first, second = with_two_directories(node)
    c.start()
    same({UNKNOWN_TOPIC_OR_PARTITION}, request_directory(node, "planned", [0, 1, 2, 3], second), "errors")
    c.create("planned", 3, [node])
    grow = {"Name": "planned", "Count": 4, "Assignments": [{"BrokerIds": [node.id]}]}
    same(0, node.call("CreatePartitions", 3, {"Topics": [grow], "TimeoutMs": 30000})["Results"][0]["ErrorCode"], "error")
    same([f"planned-{p}" for p in range(4)], partitions_in(second), "partitions in the requested directory")
    longest = "x" * 249  # Kafka cannot move it
    c.create(longest, 1, [node])
    same({0}, request_directory(node, longest, [0], second), "error of a move")
    c.until(lambda: not partitions_in(first), "the topic with the longest name to move")
    return second


def future_replica_standalone(ctx):
    c = Cluster(ctx)
    future_replicas(c, c.add(BOTH))
    c.stop()


def future_replica(ctx):
    c = Cluster(ctx)
    _, a, b = c.add(CONTROLLER), c.add(BROKER), c.add(BROKER)
    second = future_replicas(c, b)
    c.create("reassigned", 1, [a])
    same({REPLICA_NOT_AVAILABLE}, request_directory(b, "reassigned", [0], second), "error")
    request = {"Topics": [{"Name": "reassigned", "Partitions": [{"PartitionIndex": 0, "Replicas": [b.id]}]}]}
    b.call("AlterPartitionReassignments", 0, request)
    c.until(lambda: c.partitions("reassigned")[0].replicas == [b.id], "the reassignment")
    check("reassigned-0" in partitions_in(second), "the new replica is not in the requested directory")
    c.stop()


CASES = [cordon_at_once, cordon_at_old_level, future_replica_standalone, future_replica]
