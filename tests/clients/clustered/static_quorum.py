"""A quorum that Kafka's tool has formatted with kraft.version 0, and its upgrade: "Making a static quorum dynamic" in docs/MIGRATION.md."""

import json
import shutil
import subprocess

from lib import release
from lib.cluster import BOTH, BROKER, CLUSTER_ID, CONTROLLER, LIMIT, Cluster
from lib.results import check, same

from .quorum import directory_id, voters

UPGRADE = ("upgrade", "--feature", "kraft.version=1")
INVALID_UPDATE_VERSION = 95


def formatted(ctx, kinds, roles=CONTROLLER):
    """Not started. Kafka's tool formats one directory, and the others get its bootstrap records."""
    c = Cluster(ctx, {"min.insync.replicas": 1, "controller.quorum.fetch.timeout.ms": 4000})  # Kafka's voters report after that time
    first, *others = (c.add(roles, "upstream") for _ in kinds)
    first.data.mkdir(parents=True, exist_ok=True)
    first.prepare()
    for n in others:
        shutil.copytree(first.data, n.data, dirs_exist_ok=True)
        (n.data / "meta.properties").write_text(f"version=1\nnode.id={n.id}\ncluster.id={CLUSTER_ID}\ndirectory.id={str(n.id) * 21}A\n")
    for n, kind in zip(c.nodes, kinds, strict=True):
        n.kind = kind
    if roles == CONTROLLER:
        c.add(BROKER)
    return c


def level(node):
    features = node.call("ApiVersions", 4, {"ClientSoftwareName": "t", "ClientSoftwareVersion": "1"})["FinalizedFeatures"]
    return next((f["MaxVersionLevel"] for f in features if f["Name"] == "kraft.version"), 0)


def data_version(node):
    return json.loads((node.data / "__cluster_metadata-0/quorum-state").read_text())["data_version"]


def update(c, validate_only=False, **others):
    updates = [{"Feature": name, "MaxVersionLevel": to, "UpgradeType": 1} for name, to in {"kraft.version": 1, **others}.items()]
    return c.running[0].call("UpdateFeatures", 1, {"timeoutMs": 30000, "FeatureUpdates": updates, "ValidateOnly": validate_only})


def await_reports(c):
    c.until(lambda: not update(c, validate_only=True)["ErrorCode"], "all voters to report")
    same(0, level(c.running[0]), "kraft.version after a validation")


def await_upgrade(c):
    c.until(lambda: all(level(n) == 1 for n in c.running), "all brokers to show kraft.version 1")
    request = {"Topics": [{"TopicName": "__cluster_metadata", "Partitions": [{"PartitionIndex": 0}]}]}
    wanted = {n.id: directory_id(n) for n in c.nodes if CONTROLLER in n.roles}

    def described():
        topics = c.running[0].call("DescribeQuorum", 2, request)["Topics"]
        return {v["ReplicaId"]: v["ReplicaDirectoryId"] for t in topics for v in t["Partitions"][0]["CurrentVoters"]}

    same(wanted, c.until(described, "an active controller"), "the voters' directories")


def our_tool(c, *args):
    command = ["kafka-features.sh", "--bootstrap-server", c.running[0].bootstrap, *args]
    return subprocess.run(command, executable=c.ctx.build / "sluice", capture_output=True, text=True, check=False, timeout=LIMIT)


def name_bootstrap_servers(c):
    servers = ",".join(f"{n.host}:{n.controller_port}" for n in c.nodes if CONTROLLER in n.roles)
    return {"controller.quorum.voters": None, "controller.quorum.bootstrap.servers": servers}


def settings_undone(ctx):
    """The operator replaces controller.quorum.voters before the upgrade, and takes that back."""
    c = formatted(ctx, ["sluice"] * 3)
    c.start()
    c.create("before", 1, 1)
    for n in c.nodes[:2]:
        n.stop()
        n.config = name_bootstrap_servers(c)
        n.start()
    for n in c.nodes[:2]:
        n.stop()
        same(0, data_version(n), f"data_version of node {n.id}")
        check("kraft.version 0, which needs controller.quorum.voters" in n.said(), f"node {n.id} does not say why it is no voter")
        n.config = {}
    c.start()
    c.create("after", 1, 1)
    c.stop()


def upgrade(ctx):
    """Voters are killed before and after it. One misses it, and returns with the new settings. Then the voters change."""
    c = formatted(ctx, ["sluice"] * 3)
    c.start()
    await_reports(c)
    same(INVALID_UPDATE_VERSION, update(c, **{"metadata.version": 999})["ErrorCode"], "error beside an impossible update")
    old = c.active()
    old.kill()
    c.create("before", 1, 1)
    refused = our_tool(c, *UPGRADE)
    check(refused.returncode and f"controller {old.id} has not reported" in refused.stdout, f"without a voter: {refused}")
    c.start()
    await_reports(c)
    absent = next(n for n in c.nodes[:3] if n is not c.active())
    absent.kill()
    done = our_tool(c, *UPGRADE)
    check(not done.returncode and "kraft.version was upgraded to 1" in done.stdout, str(done))
    for n in c.nodes:
        n.kill()
    c.config |= name_bootstrap_servers(c)
    c.start()
    await_upgrade(c)
    same(0, update(c)["ErrorCode"], "error of a second upgrade")
    c.until(lambda: all(data_version(n) == 1 for n in c.nodes[:3]), "each quorum-state to have version 1")
    added = c.add(CONTROLLER, config={"controller.quorum.auto.join.enable": "true", "sluice.cluster.id": CLUSTER_ID})
    c.start()
    c.settled_voters(4)
    c.sluice("broker", "decommission", str(absent.id))
    same({1, 2, 3, added.id} - {absent.id}, voters(c), "voters")
    absent.kill()
    c.active().kill()
    c.create("after", 1, 1)
    c.stop()


def with_kafka(ctx, leading):
    """Kafka's tool raises the version, and then removes a voter, under a leader of that kind. The other kind leads afterwards."""
    other = "sluice" if leading == "upstream" else "upstream"
    c = formatted(ctx, [leading, leading, other])
    for n in c.nodes[:2] + c.brokers:
        n.spawn()
    c.until(c.brokers[0].serving, "two voters to elect a leader")
    c.start()
    await_reports(c)
    leader = c.active()
    same(leading, leader.kind, "the leader's kind")
    check("kraft.version was upgraded to 1" in c.tool("FeatureCommand", *UPGRADE), "Kafka's tool reports no upgrade")
    await_upgrade(c)
    for n in (c.node(3 - leader.id), leader):
        c.tool("MetadataQuorumCommand", "remove-controller", "-i", str(n.id), "-d", directory_id(n))
        c.until(lambda n=n: n.id not in voters(c), f"node {n.id} to leave")
        n.kill()
    c.node(3).kill()
    c.node(3).start()
    c.create("after", 1, 1)
    same(({3}, 1), (voters(c), level(c.brokers[0])), "voters and kraft.version")
    c.stop()


def kafka_leads(ctx):
    with_kafka(ctx, "upstream")


def kafka_follows(ctx):
    with_kafka(ctx, "sluice")


def old_voter(ctx):
    """A voter of 0.7.0 does not report, so it blocks the upgrade until it is upgraded itself."""
    c = formatted(ctx, ["sluice"] * 3, BOTH)
    old = c.node(3)
    old.binary = release.build_of(release.LAST_WITHOUT_QUORUM_UPGRADE, ctx.deps) / "sluiced"
    for n in c.nodes[:2]:
        n.spawn()
    c.until(c.node(1).serving, "two voters to elect a leader")
    c.start()
    c.create("before")
    c.until(lambda: "controller 3 has not reported" in str(update(c)["ErrorMessage"]), "the refusal to name the old voter")
    same(0, level(c.node(1)), "kraft.version")
    old.binary = ctx.build / "sluiced"
    old.replace("sluice")
    await_reports(c)
    same(0, update(c)["ErrorCode"], "error of the upgrade")
    await_upgrade(c)
    c.stop()


CASES = [upgrade]
LONG = [settings_undone, kafka_leads, kafka_follows, old_voter]
