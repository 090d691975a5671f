"""What a leader and its follower do for each other. Beside upstream each of the two is once ours and once upstream's."""

import pathlib
import time

from lib import batch, golden_cluster
from lib.cluster import BROKER, CONTROLLER, Cluster
from lib.results import check, same

GOLDEN = pathlib.Path(__file__).resolve().parents[2] / "golden" / "dirs" / "v2-cluster-killed.tar.xz"
NOT_LEADER, INVALID_REQUEST, FENCED_EPOCH, UNKNOWN_EPOCH = 6, 42, 74, 75
BROKER_RESOURCE, SET, DELETE = 4, 0, 1


def fetch(node, topic, offset, epoch=-1, rack=""):
    topic_id = node.call("Metadata", 12, {"Topics": [{"Name": topic}]})["Topics"][0]["TopicId"]
    part = {"Partition": 0, "FetchOffset": offset, "CurrentLeaderEpoch": epoch, "PartitionMaxBytes": 1 << 20}
    answer = node.call("Fetch", 16, {"RackId": rack, "Topics": [{"TopicId": topic_id, "Partitions": [part]}]})
    return answer["Responses"][0]["Partitions"][0]


def delete_records(node, topic, offset):
    request = {"Topics": [{"Name": topic, "Partitions": [{"PartitionIndex": 0, "Offset": offset}]}], "TimeoutMs": 60000}
    answer = node.call("DeleteRecords", 2, request)["Topics"][0]["Partitions"][0]
    return answer["ErrorCode"], answer["LowWatermark"]


def add_replica(c, topic, leader, follower):
    part = {"PartitionIndex": 0, "Replicas": [leader.id, follower.id]}
    leader.call("AlterPartitionReassignments", 0, {"Topics": [{"Name": topic, "Partitions": [part]}]})
    c.until(lambda: all(len(c.partitions(topic, n)[0].replicas) == 2 for n in c.running), "the second replica")


def log_start(c, topic, leader, follower):
    """A new replica finds the log start inside of a batch; later it follows the start, and is waited for."""
    c.create(topic, replicas=[leader])
    for _ in range(3):
        c.at_leader(topic, 0, lambda w: w.produce(topic, 0, batch.encode([b"x"] * 10)))
    same((0, 15), delete_records(leader, topic, 15), "answer of DeleteRecords")
    add_replica(c, topic, leader, follower)
    c.whole()
    same((0, 25), delete_records(leader, topic, 25), "answer of DeleteRecords")
    answer = fetch(follower, topic, 25)
    same((25, 30), (answer["LogStartOffset"], answer["HighWatermark"]), "the follower's start and end")
    same((NOT_LEADER, -1), delete_records(follower, topic, 26), "the follower's answer")


def readers(c, topic, leader, follower):
    """After an election: old epochs are told who leads, and a reader is sent to its rack."""
    at = c.write(topic, b"near")
    same(follower.id, fetch(leader, topic, at, rack=follower.config["broker.rack"])["PreferredReadReplica"], "replica to read")
    same(-1, fetch(leader, topic, at, rack="elsewhere")["PreferredReadReplica"], "replica to read")
    c.until(lambda: fetch(follower, topic, at)["Records"], "the follower to serve it")
    for node in (leader, follower):
        old = fetch(node, topic, at, epoch=0)
        same((FENCED_EPOCH, leader.id), (old["ErrorCode"], old["CurrentLeader"]["LeaderId"]), "answer to an old epoch")
        same(UNKNOWN_EPOCH, fetch(node, topic, at, epoch=99)["ErrorCode"], "error of an epoch to come")
    data = [{"Name": topic, "PartitionData": [{"Index": 0, "Records": batch.encode([b"astray"])}]}]
    answer = follower.call("Produce", 11, {"Acks": -1, "TimeoutMs": 1000, "TopicData": data})
    same(NOT_LEADER, answer["Responses"][0]["PartitionResponses"][0]["ErrorCode"], "error of Produce")
    same([leader.port], [e["Port"] for e in answer["NodeEndpoints"]], "where the leader is")


def throttle(c, side, leader, follower):
    """At 1 kB a second the copy would take a quarter of an hour."""

    def rate(operation, value="1000", error=0):
        change = {"Name": f"{side}.replication.throttled.rate", "ConfigOperation": operation, "Value": value}
        node = leader if side == "leader" else follower
        resource = {"ResourceType": BROKER_RESOURCE, "ResourceName": str(node.id), "Configs": [change]}
        same(error, node.call("IncrementalAlterConfigs", 1, {"Resources": [resource]})["Responses"][0]["ErrorCode"], "error")

    topic = f"slow-{side}"
    rate(SET, "10MB", INVALID_REQUEST)
    rate(SET)
    c.create(topic, replicas=[leader], config={f"{side}.replication.throttled.replicas": f"7:7,0:{leader.id},0:{follower.id}"})
    for _ in range(20):
        c.write(topic, bytes(50_000))
    add_replica(c, topic, leader, follower)
    c.until(lambda: fetch(follower, topic, 0)["Records"], "the copy to begin")
    time.sleep(0.5)
    check(fetch(follower, topic, 0)["HighWatermark"] < 20, "the copy was not held back")
    rate(DELETE)
    c.whole()


def pair(ctx, other="sluice"):
    selector = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
    leaders_stay = {"auto.leader.rebalance.enable": "false"}  # the steps name the leader that an unclean election has left
    c = Cluster(ctx, {**golden_cluster.CONFIG, **leaders_stay, "replica.selector.class": selector, "replica.fetch.max.bytes": 60_000})
    c.add(CONTROLLER)
    a, b = c.add(BROKER, config={"broker.rack": "a"}), c.add(BROKER, other, {"broker.rack": "b"})
    c.start()
    turns = [(a, b)] if other == "sluice" else [(a, b), (b, a)]
    for first, second in turns:
        golden_cluster.diverge(c, f"cut{first.id}", first, second)
        readers(c, f"cut{first.id}", second, first)
        log_start(c, f"front{first.id}", first, second)
    throttle(c, "leader", a, b)
    throttle(c, "follower", b, a)
    c.stop()
    for first, _ in turns:
        c.same_replicas(f"cut{first.id}", 2)


def beside_upstream(ctx):
    pair(ctx, "upstream")


def golden(ctx):
    golden_cluster.opens(ctx, GOLDEN)


CASES = [pair, golden]
LONG = [beside_upstream]
