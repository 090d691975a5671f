"""Sluice refuses a directory of Kafka's. After the commands that the refusal advises, it serves the records."""

import re
import subprocess

from lib import old_clients, tiering
from lib.cluster import BOTH, CLUSTER_ID, LIMIT, SMALL_JVM, Cluster, run
from lib.results import check, same
from lib.zookeeper_server import Server

from .levels import SNAPSHOTS
from .zookeeper import brokers

ALONE = {"min.insync.replicas": 1, "offsets.topic.replication.factor": 1}
IDLE_PLUGIN = """
import org.apache.kafka.server.log.remote.storage.*;
public class Idle implements RemoteStorageManager {
    public java.util.Optional copyLogSegmentData(RemoteLogSegmentMetadata m, LogSegmentData d) { throw new IllegalStateException(); }
    public java.io.InputStream fetchLogSegment(RemoteLogSegmentMetadata m, int from) { throw new IllegalStateException(); }
    public java.io.InputStream fetchLogSegment(RemoteLogSegmentMetadata m, int from, int to) { throw new IllegalStateException(); }
    public java.io.InputStream fetchIndex(RemoteLogSegmentMetadata m, IndexType t) { throw new IllegalStateException(); }
    public void deleteLogSegmentData(RemoteLogSegmentMetadata m) {}
    public void configure(java.util.Map<String, ?> settings) {}
    public void close() {}
}
"""


def refusal(node, words):
    """Kafka runs on the directory afterwards."""
    node.kind = "sluice"
    node.refused(words)
    message = node.said()
    node.kind = "upstream"
    node.cluster.start()
    return message


def advised(message, program):
    """The arguments."""
    found = re.search(f"`{program} (.*?)`", message)
    check(found, f"no {program} in: {message}")
    return found[1].split()


def holds(c, topic, values):
    same(values[0], c.read(topic, 0), f"the first record of {topic}")
    same(values, c.sluice("consume", topic, "--to", "end").encode().splitlines(), f"the records of {topic}")


def change_level(node, message):
    """With Kafka's own tool. Then waits for the snapshot, as the manual says."""
    c = node.cluster
    args = advised(message.replace("HOST:PORT", node.bootstrap), "kafka-features.sh")
    run(c.java(SMALL_JVM, "org.apache.kafka.tools.FeatureCommand", *args))
    end = c.quorum()["HighWatermark"]
    c.until(lambda: any(int(p.name[:20]) >= end for p in node.data.glob("__cluster_metadata-0/0*.checkpoint")), "a snapshot")


def old_level(ctx):
    c = Cluster(ctx, ALONE | SNAPSHOTS, kafka=old_clients.kafka3(ctx.deps))
    node = c.add(BOTH)
    node.prepare()
    run(c.java(SMALL_JVM, "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", node.properties, "--release-version", "3.3-IV2"))
    message = refusal(node, "metadata.version=6 is from Kafka 3.3-IV2")
    c.create("kept", 1, 1)
    c.write("kept", b"record")
    change_level(node, message)
    node.replace("sluice")
    holds(c, "kept", [b"record"])
    c.stop()


def mirror_away(source, message):
    ctx = source.ctx
    target, file = Cluster(ctx, ALONE | {"sluice.cluster.id": None}), ctx.tmp / "old.properties"
    target.add(BOTH)
    target.start()
    file.write_text(f"bootstrap.servers={source.bootstrap}\ntopics=kept\n")
    command = [ctx.build / "sluice", *advised(message, "sluice"), "run", file, "-b", target.bootstrap]
    with (ctx.tmp / "copier.log").open("w") as log, subprocess.Popen(command, stderr=log) as copier:
        try:
            target.until(lambda: target.partitions("kept"), "the copy")
            holds(target, "kept", [b"record"])
        finally:
            copier.terminate()
    same(0, copier.returncode, "exit status of the copier")
    target.stop()


def new_level(ctx):
    """With its unstable levels, Kafka formats at the metadata.version of its next release."""
    c = Cluster(ctx, ALONE | SNAPSHOTS | {"unstable.feature.versions.enable": "true"})
    node = c.add(BOTH, "upstream")
    node.prepare()
    message = refusal(node, "metadata.version=34 is from Kafka 4.5")
    c.create("kept", 1, 1)
    c.write("kept", b"record")
    mirror_away(c, message)
    change_level(node, message.replace("NAME=LEVEL", "metadata.version=" + re.search(r"levels up to (\d+)", message)[1]))
    node.replace("sluice")
    holds(c, "kept", [b"record"])
    c.stop()


def save(c, message):
    """A topic that the copy creates itself is tiered like its source, and would be refused in turn."""
    check("create a topic without tiering but with the same partitions and retention" in message, message)
    c.create("saved", 1, 1, {"retention.ms": tiering.TOPIC["retention.ms"]})
    c.sluice(*advised(message, "sluice"), "old", "--as", "saved")


def remote_segments(ctx):
    """Kafka is killed: a single broker's shutdown hangs while it has metadata of remote segments to write."""
    c = Cluster(ctx, ALONE | tiering.kafka_config(ctx.deps, ctx.tmp / "store"))
    node = c.add(BOTH, "upstream")
    c.start()
    c.create("old", 1, 1, tiering.TOPIC)
    values = [letter * 600_000 for letter in (b"a", b"b", b"c")]
    for value in values:
        c.write("old", value)
    tiering.wait_remote(node, "old")
    node.kill()
    message = refusal(node, "exist only in remote storage")
    c.read("old", 0)  # the plugin has started
    save(c, message)
    c.sluice("topic", "alter", "old", *re.findall(r"remote\.[a-z.]+=\w+", message.partition("then delete")[2]), "--yes")
    c.until(lambda: c.at_leader("old", 0, lambda k: k.fetch("old", 0, 2)).log_start == 2, "Kafka to give up the remote segments")
    node.kill()
    node.kind = "sluice"
    c.start()
    holds(c, "saved", values)
    same(values[2], c.read("old", 2), "the local record")
    c.stop()


def idle_plugin(ctx):
    """Settings for Kafka 3, which cannot load the test plugin of Kafka 4."""
    config = tiering.kafka_config(ctx.deps, ctx.tmp / "plugin")
    source = ctx.tmp / "plugin/Idle.java"
    source.write_text(IDLE_PLUGIN)
    run(["javac", *(f"-J{flag}" for flag in SMALL_JVM), "-proc:none", "-cp", f"{old_clients.kafka3(ctx.deps)}/jars/*", source])
    return config | {"remote.log.storage.manager.class.name": "Idle", "remote.log.storage.manager.class.path": f"{source.parent}/"}


def tiered_with_zookeeper(ctx):
    with Server(ctx) as zk:
        zk.start()
        config = idle_plugin(ctx) | {"zookeeper.session.timeout.ms": LIMIT * 1000}
        c = brokers(ctx, zk.address, 1, ALONE | config)
        c.kafka, node = old_clients.kafka3(ctx.deps), c.nodes[0]
        node.kind = "upstream"
        node.data.mkdir(exist_ok=True)
        (node.data / "meta.properties").write_text("version=0\nbroker.id=1\n")
        c.start()
        c.create("old", 1, 1, tiering.TOPIC)
        c.write("old", b"record")
        node.stop()
        save(c, refusal(node, "topic old is tiered"))
        c.sluice("topic", "delete", "old", "--yes")
        c.until(lambda: "old" not in zk.children("/brokers/topics"), "the deletion")
        node.replace("sluice")
        holds(c, "saved", [b"record"])
        c.stop()


CASES = []
LONG = [old_level, new_level, remote_segments, tiered_with_zookeeper]
