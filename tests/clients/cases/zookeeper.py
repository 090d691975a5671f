"""A directory that Kafka 3.9.1 left in ZooKeeper mode: taken over by a start or by `sluice import-zookeeper`, with its records,
groups and settings; and refused there, untouched, where something would be lost or opened."""

import pathlib
import re
import subprocess

from lib import batch, golden, wire
from lib.broker import Sluice
from lib.results import check, require, same
from lib.wait import free_port, wait_until
from lib.zookeeper import ZooKeeper

LEFT = pathlib.Path(__file__).resolve().parents[2] / "golden/zookeeper/kafka-3.9.1.tar.gz"
RECORDS = [b"old1", b"old2", b"old3"]


def unpack(ctx, name):
    directory = ctx.tmp / name
    golden.unpack(LEFT, directory)
    return directory / "data"


def files(data):
    return {p.relative_to(data): p.read_bytes() for p in data.rglob("*") if p.is_file() and p.name != ".lock"}


def nodes_of(data):
    """What ZooKeeper held of it."""
    identity = (data / "meta.properties").read_text()
    nodes = {
        "/cluster/id": {"version": "1", "id": re.search("cluster.id=(.*)", identity)[1]},
        "/brokers/topics": None,
        "/config/users": None,
    }
    for metadata in data.glob("*/partition.metadata"):
        topic, partition = metadata.parent.name.rsplit("-", 1)
        topic_id = metadata.read_text().split("topic_id: ")[1].strip()
        nodes.setdefault(f"/brokers/topics/{topic}", {"version": 3, "topic_id": topic_id, "partitions": {}})["partitions"][partition] = [1]
        nodes[f"/brokers/topics/{topic}/partitions/{partition}/state"] = {"leader": 1, "leader_epoch": 7, "isr": [1], "version": 1}
        nodes[f"/config/topics/{topic}"] = {"version": 1, "config": {"cleanup.policy": "compact", "segment.bytes": "104857600"}}
    return nodes


def take_over(ctx, data, nodes=None):
    port = free_port()
    command = [str(ctx.build / "sluice"), "import-zookeeper", str(data)]
    if nodes is None:
        return subprocess.run([*command, "--without-zookeeper"], capture_output=True, text=True, check=False, timeout=60)
    with ZooKeeper(port, nodes):
        return subprocess.run([*command, "--zookeeper", f"127.0.0.1:{port}"], capture_output=True, text=True, check=False, timeout=60)


def settings(ctx, broker):
    command = [str(ctx.build / "sluice"), "config", "get", "topic", "orders", "-b", broker.bootstrap]
    return subprocess.run(command, capture_output=True, text=True, check=True, timeout=60).stdout


def whole(ctx, data, *words, kind=Sluice):
    """Records, committed offsets and settings, twice."""
    broker = kind(ctx.build, ctx.deps, data.parent / "broker", {"log.dirs": str(data)})
    ctx.brokers.append(broker)
    for _ in range(2):
        broker.start()
        with wire.Connection(broker.host, broker.port) as c:
            c.wait_for_leaders("orders", 1)
            read = [r.value for b, raw in batch.batches(c.fetch("orders", 0, 0).records) for r in batch.decode_records(b, raw)]
            same(RECORDS, read[: len(RECORDS)], "records of orders")
            c.wait_for_coordinator("readers")
            same([3], c.committed("readers", "orders", 1)[0], "offsets that the group committed")
            same(0, c.produce("orders", 0, batch.encode([(b"k", b"new")])).error, "error of Produce")
        for word in words:
            check(word in settings(ctx, broker), f"{word} is not in {settings(ctx, broker)}")
        broker.stop()


def taken(ctx):
    data = unpack(ctx, "taken")
    done = subprocess.run([str(ctx.build / "sluiced"), "--set", f"log.dirs={data}", "--set", f"listeners=PLAINTEXT://127.0.0.1:{free_port()}"],
                          capture_output=True, text=True, check=False, timeout=60)  # fmt: skip
    check(done.returncode == 1 and "sluice import-zookeeper" in done.stderr, f"a start does not name the command: {done.stderr}")
    done = take_over(ctx, data, nodes_of(data))
    same(0, done.returncode, f"exit status of {done.stderr}")
    check((data / "meta.properties.zookeeper").exists(), "the old meta.properties is gone")
    whole(ctx, data, "cleanup.policy\tcompact", "segment.bytes\t104857600")
    done = take_over(ctx, data, {})
    check(done.returncode == 1 and "is not in ZooKeeper mode" in done.stderr, f"it is taken over twice: {done.stderr}")


class Nameless(Sluice):
    """Without a node id, as most compose files with ZooKeeper are."""

    def command(self):
        return [word.replace("node.id=1", "broker.id=-1") for word in super().command()]


def first_start(ctx):
    """ZooKeeper comes later than the broker, and gave it the id 1001."""
    data, port = unpack(ctx, "first"), free_port()
    identity, nodes = data / "meta.properties", nodes_of(data)
    identity.write_text(identity.read_text().replace("broker.id=1", "broker.id=1001"))
    for topic in (node for node in nodes.values() if node and "partitions" in node):
        topic["partitions"] = {partition: [1001] for partition in topic["partitions"]}
    before, broker = files(data), Nameless(ctx.build, ctx.deps, data.parent, {"zookeeper.connect": f"127.0.0.1:{port}"})
    ctx.brokers.append(broker)
    for why, more in {
        "broker 2 of this cluster": {"/brokers/ids/2": {}},
        "would be lost": {"/config/brokers/<default>": {"config": {"log.retention.ms": "-1"}}},
    }.items():
        with ZooKeeper(port, {**nodes, **more}):
            done = subprocess.run(broker.command(), capture_output=True, text=True, check=False, timeout=60)
        check(done.returncode == 1 and why in done.stderr and files(data) == before, f"want '{why}' and no change: {done.stderr}")
    broker.spawn()
    wait_until(lambda: "ZooKeeper does not respond" in broker.log_tail(), 60, "the broker to wait")
    with ZooKeeper(port, nodes):
        broker.wait_serving()
    broker.stop()
    whole(ctx, data, "cleanup.policy\tcompact", kind=Nameless)


def without(ctx):
    """Nobody knows whether orders was compacted: nothing is deleted."""
    data = unpack(ctx, "without")
    same(0, take_over(ctx, data).returncode, "exit status")
    whole(ctx, data, "retention.ms\t-1", "cleanup.policy\tdelete")


def producer_ids(ctx):
    """Kafka's first producer has written one batch. A new producer with that id would have its first batch taken for a retry."""
    for name, nodes in (("ids", nodes_of), ("ids-without", lambda _: None)):
        data = unpack(ctx, name)
        with (data / "orders-0/00000000000000000000.log").open("ab") as log:
            log.write(batch.encode([(b"k", b"by Kafka")], len(RECORDS), pid=0, epoch=0, sequence=0, leader_epoch=0))
        same(0, take_over(ctx, data, nodes(data)).returncode, "exit status")
        broker = ctx.broker({"log.dirs": str(data)}, f"{name}-broker")
        with wire.Connection(broker.host, broker.port) as c:
            c.wait_for_leaders("orders", 1)
            pid, epoch = c.new_producer_id()
            same(0, c.produce("orders", 0, batch.encode([(b"k", b"new")], pid=pid, epoch=epoch, sequence=0)).error, "error of Produce")
            after = c.fetch("orders", 0, len(RECORDS) + 1).records
        same([b"new"], [r.value for b, raw in batch.batches(after) for r in batch.decode_records(b, raw)], "records after Kafka's")
        broker.stop()


def refused(ctx):
    data = unpack(ctx, "refused")
    good, before = nodes_of(data), files(data)
    topic = good["/brokers/topics/orders"]
    cases = {
        "knows cluster": {"/cluster/id": {"version": "1", "id": "another"}},
        "broker 2 of this cluster is running": {"/brokers/ids/2": {}},
        "has replicas on other brokers": {"/brokers/topics/orders": {**topic, "partitions": {"0": [1, 2]}}},
        "orders-1 is not in": {"/brokers/topics/orders": {**topic, "partitions": {"0": [1], "1": [1]}}},
        "topic payments is not in": {"/brokers/topics/payments": {**topic, "topic_id": "AAAAAAAAQAAAAAAAAAAAAQ"}},
        "has no settings": {"/config/topics/orders": {"version": 1}},
        "topic orders is tiered": {"/config/topics/orders": {"version": 1, "config": {"remote.storage.enable": "true"}}},
        "ACLs": {"/kafka-acl/Topic/orders": {}},
        "ACLs (/kafka-acl-extended/prefixed/Topic/o": {"/kafka-acl-extended/prefixed/Topic/o": {}},
        "settings of users": {"/config/users/alice": {"version": 1, "config": {"SCRAM-SHA-256": "salt="}}},
    }
    for why, changed in cases.items():
        done = take_over(ctx, data, {**good, **changed})
        check(done.returncode == 1 and why in done.stderr, f"want '{why}', got {done.returncode}: {done.stderr}")
        check(files(data) == before, f"{why}: the directory was changed")


def run(ctx):
    if ctx.upstream:
        return
    require("libzookeeper-st-dev")
    ctx.results.run("zookeeper/taken-over", lambda: taken(ctx), ctx.logs)
    ctx.results.run("zookeeper/first-start", lambda: first_start(ctx), ctx.logs)
    ctx.results.run("zookeeper/without", lambda: without(ctx), ctx.logs)
    ctx.results.run("zookeeper/producer-ids", lambda: producer_ids(ctx), ctx.logs)
    ctx.results.run("zookeeper/refused", lambda: refused(ctx), ctx.logs)
