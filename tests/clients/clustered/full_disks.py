"""Client commands alone free a cluster whose disks are all full, and work while high watermarks stand still."""

import json
import signal
import subprocess
import time

from cases.cli import Cli
from clustered import clocks, health
from lib import batch, bulk, logins, wire
from lib.cluster import BROKER, CONTROLLER, Cluster
from lib.results import check, same
from lib.wait import wait_until

OFFSET_NOT_AVAILABLE = 78
AT_ONCE = 45  # seconds: less than the delete delay, and far less than the retention check


def append(c, topic, partition, records):
    """With acks=1. The error."""
    leader = c.partitions(topic)[partition].leader
    with c.node(leader).connect() as to:
        return to.produce(topic, partition, records, acks=1).error


def trim_without_end(ctx):
    """Partition 0 has a new leader that reports no end offset, 1 is healthy, and 2 is offline."""
    c = Cluster(ctx, {"min.insync.replicas": 3, "sluice.reactors": 1})
    c.add(CONTROLLER)
    first, heir, absent = (c.add(BROKER) for _ in range(3))
    c.start()
    c.create("t", 3, [first, heir, absent])
    moves = [{"PartitionIndex": 1, "Replicas": [heir.id]}, {"PartitionIndex": 2, "Replicas": [absent.id]}]
    heir.call("AlterPartitionReassignments", 0, {"Topics": [{"Name": "t", "Partitions": moves}]})
    c.until(lambda: all([len(p.replicas) for p in c.partitions("t", n)] == [3, 1, 1] for n in c.brokers), "the reassignment")
    for partition in (0, 1, 2) * 5:
        c.write("t", b"committed", partition)
    absent.stop()
    c.until(lambda: all(absent.id not in c.partitions("t", n)[0].isr for n in c.running), "a smaller ISR")
    same(0, append(c, "t", 0, batch.encode([b"above"] * 3)), "error of Produce")
    first.stop()
    with heir.connect() as to:
        c.until(lambda: to.list_offset("t", 0, wire.LATEST)[0] == OFFSET_NOT_AVAILABLE, "a leader without an end offset")
    cli = Cli(ctx, heir.bootstrap)

    def trim(before):
        out, said = cli.run("topic", "trim", "t", "-p", "0,1,2", "--before", before, "--yes", "--json", "--timeout", "1s", status=1)
        check("t-2: cannot list offsets" in said, said)
        return {r["partition"]: r["start"] for r in map(json.loads, out.splitlines())}, said

    same({0: 2, 1: 2}, trim(2)[0], "log starts")
    starts, said = trim("end")
    same({0: 5, 1: 5}, starts, "log starts")
    check("t-0: offsets 5 to 7 stay" in said and "min.insync.replicas" in said, said)
    cli.run("topic", "delete", "t", "--yes")
    c.until(lambda: len(list(heir.data.glob("t-*-delete"))) == 2, "the files to be kept")
    said = cli.error("topic", "restore", "again", *heir.data.glob("t-*-delete"), "--yes")
    check("offsets 5 to 7 are missing: they lay above" in said and "partition 2 is missing" in said, said)
    check("unverified" not in said, said)


def trim_across_election(ctx):
    """While the command waits for offsets 5 to 7, an election gives them to new records."""
    c = Cluster(ctx, {"min.insync.replicas": 2, "sluice.reactors": 1})
    c.add(CONTROLLER)
    first, heir, bootstrap = (c.add(BROKER) for _ in range(3))
    c.start()
    c.create("t", 1, [first, heir])
    for _ in range(5):
        c.write("t", b"committed")
    heir.stop()
    c.until(lambda: c.partitions("t", first)[0].isr == [first.id], "a smaller ISR")
    same(0, append(c, "t", 0, batch.encode([b"above"] * 3)), "error of Produce")

    def offset(node, which):
        with node.connect() as to:
            return to.list_offset("t", 0, which)[2]

    cli = Cli(ctx, bootstrap.bootstrap)
    with subprocess.Popen([cli.program, "topic", "trim", "t", "--before", "end", "--yes", "--timeout", "120s"], env=cli.env,
                          stdout=subprocess.DEVNULL) as command:
        try:
            c.until(lambda: offset(first, wire.EARLIEST) == 5, "the committed records to go")
            command.send_signal(signal.SIGSTOP)
            first.stop()
            heir.start()
            c.until(lambda: c.partitions("t", heir)[0].leader == heir.id, "an election")
            first.start()
            for _ in range(5):
                c.write("t", b"new")
            command.send_signal(signal.SIGCONT)
            same(0, command.wait(120), "exit status")
        finally:
            command.kill()
    same(["new"] * 5, cli.text("consume", "t", "--from", "start", "--to", "end").split(), "values")


def all_full(ctx, partitions, *command, weekend=False):
    """One segment for each partition, filled with acks=1, under the default retention check and delete delay."""
    c = health.cluster(ctx)
    with health.disks(c, [f"data-{n.id}" for n in c.nodes]) as disks:
        for n, disk in zip(c.nodes, disks, strict=True):
            n.data = disk.dir / "data"
            disk.fill(70 << 20)
        c.start()
        if weekend:
            clocks.pass_weekend(c)
        c.create("bulk", partitions)
        c.create("other")
        records = batch.encode([bytes(300_000)])

        def all_are_full():
            for partition in [*range(partitions)] * 5:
                append(c, "bulk", partition, records)
            return all(health.metric(n, "sluice_full_log_dirs") for n in c.nodes)

        c.until(all_are_full, "all disks to be full")
        began = time.monotonic()
        c.sluice(*command)
        c.until(lambda: not any(health.metric(n, "sluice_full_log_dirs") for n in c.nodes), "all disks to be free")
        c.write("other", b"served again")
        took = time.monotonic() - began
        ctx.results.say(f"      all disks are free after {took:.1f} s")
        check(took < AT_ONCE, f"it took {took:.0f} s")
        c.whole()


def trim(ctx):
    all_full(ctx, 6, "topic", "trim", "bulk", "--before", "end", "--yes")


def trim_one_partition(ctx):
    all_full(ctx, 1, "topic", "trim", "bulk", "--before", "end", "--yes")


def retention(ctx):
    all_full(ctx, 6, "topic", "alter", "bulk", "retention.ms=1", "--yes")


def retention_after_weekend(ctx):
    all_full(ctx, 6, "topic", "alter", "bulk", "retention.ms=1", "--yes", weekend=True)


def retention_one_partition(ctx):
    all_full(ctx, 1, "topic", "alter", "bulk", "retention.ms=1", "--yes")


def deletion(ctx):
    all_full(ctx, 6, "topic", "delete", "bulk", "--yes")


def only_brokers_hurry_retention(ctx):
    """A full follower asks for the log start, and its leader then applies the retention at once. Others may ask in the same way."""
    c = Cluster(ctx, {**bulk.AUTHORIZER, "min.insync.replicas": 1, "log.retention.check.interval.ms": 3_600_000})
    c.add(CONTROLLER)
    node = c.add(BROKER)
    node.config |= logins.listening(node, {"SASL": "SASL_PLAINTEXT"})
    c.start()
    c.create("alice", replicas=1, config={"segment.bytes": 1000, "retention.bytes": 1})
    for _ in range(3):
        c.write("alice", bytes(800))
    with node.connect() as to:
        bulk.allow_reading(to, ["alice"])
    alice, superuser = logins.Session(node, "SASL"), logins.Session(node)
    alice.plain("alice")

    def start(session):
        request = {"ReplicaId": 2, "Topics": [{"Name": "alice", "Partitions": [{"Timestamp": wire.EARLIEST}]}]}
        return session.call("ListOffsets", 5, request)["Topics"][0]["Partitions"][0]["Offset"]

    c.until(lambda: start(alice) >= 0, "the ACL")
    for _ in range(3):
        time.sleep(1)
        same(0, start(alice), "the log start without ClusterAction")
    wait_until(lambda: start(superuser) > 0, AT_ONCE, "the oldest segment to go")
    c.stop()


CASES = [trim_without_end, only_brokers_hurry_retention]
LONG = [trim_across_election, trim, trim_one_partition, retention, retention_after_weekend, retention_one_partition, deletion]
