"""Feature levels: the manual's command for those of Kafka 4.4, what they allow, and the refusal of unknown ones."""

import re
import shutil
import struct
import subprocess

from lib import batch, drivers, golden_levels, release
from lib.cluster import BOTH, BROKER, CLUSTER_ID, CONTROLLER, LIMIT, Cluster, run
from lib.golden_levels import KAFKA_4_3, KAFKA_4_4, RANGES, allow, levels
from lib.results import check, same

UNSUPPORTED_VERSION, INVALID_REQUEST, NOT_REGISTERED = 35, 42, 136
SNAPSHOTS = {"metadata.log.max.record.bytes.between.snapshots": 1}
AUTHORIZER = {key: value for key, value in golden_levels.CONFIG.items() if "acl" in key or "authorizer" in key}


def manual_command():
    """The arguments that follow the address."""
    manual = (release.ROOT / "docs/UPGRADING.md").read_text()
    return re.search(r"^kafka-features.sh --bootstrap-server \S+ (.*)", manual, re.M)[1].split()


def turn_on(node, refusal=None):
    command = ["kafka-features.sh", "--bootstrap-server", node.bootstrap, *manual_command()]
    done = subprocess.run(command, executable=node.cluster.ctx.build / "sluice", capture_output=True, text=True, check=False, timeout=LIMIT)
    said = done.stdout + done.stderr
    check(bool(done.returncode) == bool(refusal) and (refusal or "") in said, f"exit status {done.returncode}: {said}")
    node.cluster.until(lambda: levels(node) == (KAFKA_4_3 if refusal else KAFKA_4_4), "the feature levels")


def unregister(node, controller):
    return node.call("UnregisterController", 0, {"ControllerId": controller})["ErrorCode"]


def await_controllers(node, ids):
    def registered():
        return {b["BrokerId"] for b in node.call("DescribeCluster", 1, {"EndpointType": 2}, controller=True)["Brokers"]}

    node.cluster.until(lambda: registered() == ids, f"the controllers {ids} to be registered")


def register_old_controller(active, node_id):
    request = {
        "ControllerId": node_id,
        "Listeners": [{"Name": "CONTROLLER", "Host": active.host, "Port": active.controller_port}],
        "Features": [{"Name": name, "MaxSupportedVersion": level} for name, level in KAFKA_4_3.items()],
    }
    same(0, active.call("ControllerRegistration", 0, request, controller=True)["ErrorCode"], "error of ControllerRegistration")


def contents(directory):
    return {p: (p.stat().st_mtime_ns, p.is_file() and p.read_bytes()) for p in (directory, *directory.rglob("*"))}


def refused_unchanged(node, words):
    before = contents(node.data)
    node.refused(words)
    check("kafka-features.sh --bootstrap-server HOST:PORT" in node.said(), "the message names no way forward")
    check(before == contents(node.data), "the refused start has changed the directory")


def feature_record(name, level):
    return bytes([1, 12, 0, len(name) + 1]) + name.encode() + struct.pack(">hb", level, 0)


def unlisted_controllers(ctx):
    """Below metadata.version 3.7-IV0 no controller registers. A client must not wait for one, and Sluice's commands need none."""
    c = Cluster(ctx)
    node = c.add(CONTROLLER)
    c.add(BROKER)
    node.data.mkdir(parents=True, exist_ok=True)
    (node.data / "meta.properties").write_text(f"version=1\nnode.id=1\ncluster.id={CLUSTER_ID}\n")
    (node.data / "bootstrap.checkpoint").write_bytes(batch.encode([feature_record("metadata.version", 14)]))
    c.start()
    same(UNSUPPORTED_VERSION, node.call("DescribeCluster", 1, {"EndpointType": 2}, controller=True)["ErrorCode"], "the error")
    command = ["kafka-cluster.sh", "cluster-id", "--bootstrap-controller", f"{node.host}:{node.controller_port}"]
    done = subprocess.run(command, executable=ctx.build / "sluice", capture_output=True, text=True, check=False, timeout=LIMIT)
    check(CLUSTER_ID in done.stdout, done.stdout + done.stderr)
    c.stop()


def standalone(ctx):
    c = Cluster(ctx, AUTHORIZER)
    node = c.add(BOTH)
    node.prepare()
    run([ctx.build / "sluice", "format", "-t", CLUSTER_ID, "-c", node.properties])
    c.start()
    node.replace("sluice")
    same(KAFKA_4_3, levels(node), "the levels of a new directory, after a restart")
    same(KAFKA_4_4, levels(node, "SupportedFeatures", "MaxVersion"), "the supported levels")
    same([UNSUPPORTED_VERSION] * 2, [allow(node, "near", RANGES["near"]), unregister(node, 7)], "errors at the old levels")
    turn_on(node)
    for host in ("", "10.0.0.0/33", "example/8"):
        same(INVALID_REQUEST, allow(node, "near", host), f"error of the host {host!r}")
    for topic, host in RANGES.items():
        c.sluice("acl", "allow", "*", "read", "--topic", topic, "--host", host)
    c.sluice("acl", "check", "bob", "read", "--topic", "far", "--host", "10.1.2.3")
    node.kill()
    c.start()
    same(KAFKA_4_4, levels(node), "the levels after a kill")
    check(golden_levels.enforces_ranges(node), "the ACLs are not enforced")
    same([INVALID_REQUEST, NOT_REGISTERED], [unregister(node, node.id), unregister(node, 7)], "errors of UnregisterController")
    node.config["sluice.cluster.enable"] = "true"
    node.replace("sluice")
    c.until(lambda: "enabled eligible leader replicas" in node.said(), "the ELR of a standalone broker that has become a cluster")
    c.stop()


def controllers(ctx):
    """An old controller blocks the levels until it is marked as removed. An unregistration is forwarded, and is in snapshots."""
    c = Cluster(ctx, SNAPSHOTS)
    voters, broker = [c.add(CONTROLLER) for _ in range(3)], c.add(BROKER)
    c.start()
    c.settled_voters(3)
    leaving = c.active()
    staying = next(n for n in voters if n is not leaving)
    register_old_controller(leaving, 9)
    await_controllers(leaving, {1, 2, 3, 9})
    turn_on(broker, "Controller 9 does not support")
    c.sluice("config", "set", "broker", "default", "sluice.node.9.removed=true")
    turn_on(broker)
    same([0, NOT_REGISTERED, INVALID_REQUEST], [unregister(broker, i) for i in (9, 9, leaving.id)], "errors of UnregisterController")
    same(0, unregister(broker, staying.id), "error of UnregisterController")
    await_controllers(leaving, {1, 2, 3})  # a running one registers again
    c.sluice("broker", "decommission", str(leaving.id), "--yes")
    c.stop()
    c.start()
    await_controllers(staying, {1, 2, 3} - {leaving.id})
    c.stop()


def unknown_directory(ctx):
    c = Cluster(ctx)
    node = c.add(BOTH)
    c.start()
    c.create("kept", 1, 1)
    c.stop()
    for lock in node.data.glob("*.lock"):  # Kafka leaves none
        lock.unlink()
    log = node.segments("__cluster_metadata")[-1]
    sound = log.read_bytes()
    last = list(batch.batches(sound))[-1][0]
    place = {"base_offset": last.base_offset + last.last_delta + 1, "leader_epoch": last.leader_epoch}
    levels_of = {"4.5": [("metadata.version", 34), ("share.version", 3), ("new.version", 1)], "3.3-IV2": [("metadata.version", 6)]}
    tails = {f"{n}={v} is from Kafka {r}": batch.encode([feature_record(n, v)], **place) for r in levels_of for n, v in levels_of[r]}
    tails["kraft.version=2 is from Kafka 4.5"] = batch.encode([(b"\0\0\0\5", b"\0\0\0\2\0")], attributes=32, **place)
    for clustered in ("true", "false"):
        node.config["sluice.cluster.enable"] = clustered
        for words, tail in tails.items():
            log.write_bytes(sound + tail)
            refused_unchanged(node, words)
    log.write_bytes(batch.encode([b"\1\0\0\0\0\0\1"]))  # the beginning of a RegisterBrokerRecord of version 0
    refused_unchanged(node, "Kafka 3.2 or earlier")
    log.write_bytes(sound)
    c.start()
    check(c.partitions("kept"), "the topic is gone")
    c.stop()
    shutil.rmtree(log.parent)
    (node.data / "bootstrap.checkpoint").write_bytes(batch.encode([feature_record("metadata.version", 34)]))
    refused_unchanged(node, "metadata.version=34")


def unknown_cluster(ctx):
    """With its unstable levels, Kafka formats at the metadata.version of its next release."""
    words = "metadata.version=34 is from Kafka 4.5"
    c = Cluster(ctx)
    kafka, early, late = c.add(CONTROLLER, "upstream", {"unstable.feature.versions.enable": "true"}), c.add(BROKER), c.add(BROKER)
    early.spawn()
    c.until((early.data / "meta.properties").exists, "the start without a controller")
    kafka.start()
    early.ends(words)
    check(not any(b"metadata.version" in (data or b"") for _, data in contents(early.data).values()), "the level was stored")
    request = {"ClientSoftwareName": "test", "ClientSoftwareVersion": "1"}
    c.until(lambda: kafka.call("ApiVersions", 4, request, controller=True).get("FinalizedFeatures"), "Kafka to report its levels")
    late.data.mkdir()
    refused_unchanged(late, words)
    kafka.stop()
    kafka.kind = "sluice"
    refused_unchanged(kafka, words)


def older_sluice(ctx):
    """Sluice 0.2.0 lacks the levels, and refuses a directory that has them."""
    old, new = release.build_of(release.LAST_AT_KAFKA_4_3, ctx.deps) / "sluiced", ctx.build / "sluiced"
    c = Cluster(ctx, {"min.insync.replicas": 1})
    node = c.add(BOTH)
    node.binary = old
    c.start()
    c.create("kept", 1, 1)
    turn_on(node, "only supports versions")
    node.binary = new
    node.replace("sluice")
    same(KAFKA_4_3, levels(node), "the levels after the upgrade")
    turn_on(node)
    at = c.write("kept", b"record")
    node.stop()
    node.binary = old
    node.refused("is finalized at level")
    node.binary = new
    c.start()
    same(b"record", c.read("kept", at), "the record")
    c.stop()


def beside_kafka(ctx):
    """Kafka 4.3 blocks the levels. Kafka 4.4 follows them, enforces Sluice's ranges, and reads and writes unregistrations."""
    c = Cluster(ctx, AUTHORIZER)
    controller, ours, kafka = c.add(CONTROLLER), c.add(BROKER), c.add(BROKER, "upstream")
    c.kafka = drivers.kafka(ctx.deps, "4.3.1")
    c.start()
    turn_on(ours, "Broker 3 does not support")
    c.kafka = ctx.deps
    kafka.replace("upstream")
    c.whole()
    c.tool("FeatureCommand", *manual_command())
    for node_id in (8, 9):
        register_old_controller(controller, node_id)
    same(0, unregister(kafka, 8), "error of UnregisterController")
    for topic, host in RANGES.items():
        same(0, allow(ours, topic, host), "error of CreateAcls")
    c.until(lambda: golden_levels.enforces_ranges(kafka), "Kafka to enforce the ACLs")
    kafka.kill()
    controller.replace("upstream")
    await_controllers(controller, {1, 9})
    same(0, unregister(ours, 9), "error of UnregisterController")
    controller.replace("sluice")
    await_controllers(controller, {1})
    c.stop()


CASES = [standalone, controllers, unlisted_controllers, unknown_directory]
LONG = [unknown_cluster, older_sluice, beside_kafka]
