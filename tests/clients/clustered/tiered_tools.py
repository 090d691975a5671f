"""Tiered topics in a cluster: which brokers get them, their deletion, and the way back by `sluice tier recall`."""

import json

from lib import release, tiering
from lib.cluster import BROKER, CONTROLLER, Cluster, run
from lib.results import check, same

INVALID_REPLICATION_FACTOR, INVALID_REPLICA_ASSIGNMENT, INVALID_CONFIG = 38, 39, 40
WITHOUT_CLAIMS = "498ecb7"  # release 0.2.0


def two_that_tier(ctx, controller="sluice"):
    """A controller, and two brokers with a store."""
    store = tiering.Directory(ctx.tmp / "store")
    c = Cluster(ctx, {**tiering.CONFIG, "sluice.reactors": 1})
    c.add(CONTROLLER, controller)
    return c, store, c.add(BROKER, config=store.settings()), c.add(BROKER, config=store.settings())


def archive(c, leader, follower):
    c.create("t", replicas=[leader, follower], config=tiering.SMALL | {"segment.bytes": 1 << 20, "internal.segment.bytes": 16_384})
    end = tiering.fill(leader, "t", 5)
    for node in (leader, follower):
        tiering.wait_remote(node, "t")
    return end


def delete(c, store):
    c.sluice("topic", "delete", "t", "-y")
    c.until(lambda: [k.split("/")[1] for k in store.list() if "/t/" in k] == ["deleted"], "only a tombstone to be left")
    same([], [k for k in store.list() if k.split("/")[1] == "topics"], "objects")


def placement_and_deletion(ctx):
    """The broker with the lowest id is down at the deletion."""
    c, store, a, b = two_that_tier(ctx)
    plain = c.add(BROKER)
    c.start()
    check("set sluice.tier.url" in plain.said(), "no warning of a broker without a store")
    c.create("spread", 6, 2, tiering.SMALL)
    c.sluice("topic", "alter", "spread", "-p", "9")
    c.until(lambda: len(c.partitions("spread")) == 9, "the new partitions")
    same({a.id, b.id}, {r for p in c.partitions("spread") for r in p.replicas}, "brokers with replicas")
    wide = {"Name": "wide", "NumPartitions": 1, "ReplicationFactor": 3, "Configs": [{"Name": "remote.storage.enable", "Value": "true"}]}
    created = a.call("CreateTopics", 7, {"Topics": [wide], "timeoutMs": 30000})["Topics"][0]
    same(INVALID_REPLICATION_FACTOR, created["ErrorCode"], "more replicas than brokers that tier")
    move = {"Topics": [{"Name": "spread", "Partitions": [{"PartitionIndex": 0, "Replicas": [a.id, plain.id]}]}]}
    same(INVALID_REPLICA_ASSIGNMENT, a.call("AlterPartitionReassignments", 0, move)["Responses"][0]["Partitions"][0]["ErrorCode"], "a move")
    c.create("untiered", replicas=[a, plain])
    with a.connect() as connection:
        same(INVALID_CONFIG, connection.alter_config("untiered", {"remote.storage.enable": "true"}), "turning tiering on")
    archive(c, a, b)
    check(json.loads(c.sluice("topic", "describe", "t", "--json"))["remote_bytes"] > 60_000, "remote bytes")
    a.stop()
    c.whole()
    delete(c, store)
    c.stop()


def way_back(ctx):
    """The steps of docs/TIERED.md. The brokers end without tiered storage, and with equal logs."""
    c, _, a, b = two_that_tier(ctx)
    c.start()
    end = archive(c, a, b)
    c.sluice("topic", "alter", "t", "remote.log.copy.disable=true", "local.retention.ms=-2", "local.retention.bytes=-2")
    for node in (a, b):
        node.stop()
        run([ctx.build / "sluice", "tier", "recall", "-c", node.properties])
        c.start()
    c.sluice("topic", "alter", "t", "remote.storage.enable=false", "remote.log.delete.on.disable=true")
    for node in (a, b):
        node.stop()
        check("version=1\n" in (node.data / "meta.properties").read_text(), f"the data format of node {node.id}")
        node.config = {"remote.log.storage.system.enable": "false"}
        c.start()
    same([tiering.value(i).decode() for i in range(end)], c.sluice("consume", "t", "--to", "end").splitlines(), "the records")
    c.stop()
    c.same_replicas("t", 2)


def under_kafka(ctx):
    """Kafka's controller records the feature that lets segments leave the disks."""
    c, store, a, b = two_that_tier(ctx, "upstream")
    c.start()
    archive(c, a, b)
    delete(c, store)
    c.stop()


def upgrade(ctx):
    """A stopped cluster of 0.2.0 is upgraded. It claims the store, which the tools of both releases read."""
    c, store, a, b = two_that_tier(ctx)
    new, old = a.binary, release.build_of(WITHOUT_CLAIMS, ctx.deps)
    for node in c.nodes:
        node.binary = old / "sluiced"
    c.start()
    archive(c, a, b)
    c.stop()
    for node in c.nodes:
        node.binary = new
    c.start()
    end = tiering.fill(c.node(c.partitions("t")[0].leader), "t", 2)
    for replica in (a, b):
        tiering.wait_remote(replica, "t")
    same([tiering.value(i).decode() for i in range(end)], c.sluice("consume", "t", "--to", "end").splitlines(), "the records")
    for programs in (old, ctx.build):
        run([programs / "sluice", "tier", "check", "-c", b.properties])
    same(1, len([k for k in store.list() if k.endswith("/claim")]), f"claims in {store.list()}")
    delete(c, store)
    c.stop()


CASES = [placement_and_deletion]
LONG = [way_back, under_kafka, upgrade]
