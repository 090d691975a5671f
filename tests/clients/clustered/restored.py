"""`sluice topic restore` in a cluster, where a group's coordinator may have no replica of the deleted topic."""

from cases.cli import Cli
from cases.restored_offsets import bounds, commit, committed, records
from lib import spec
from lib.by_hand import Transactions
from lib.cluster import BROKER, CONTROLLER, Cluster, three
from lib.results import check, same
from lib.saved_groups import wait_for_groups

CONFIG = {"log.segment.delete.delay.ms": 3_600_000, "offsets.topic.num.partitions": 3}
GROUPS = {"a": {0: 2}, "b": {0: 3}, "c": {0: 5}}  # one in each partition of the offsets topic


def fill_and_delete(ctx, c, replicas):
    """The records and bounds that the topic had, and its directories by node."""
    cli, apis = Cli(ctx, c.bootstrap), spec.Apis(ctx.deps / "jars")
    c.create("t", replicas=replicas)
    c.write("t", b"first")
    producer = Transactions(apis, replicas[0], "step", "t")
    for outcome in (False, True):
        producer.write([b"v"])
        producer.end(outcome)
    for group, offsets in GROUPS.items():
        commit(apis, replicas[0], group, "t", offsets)
    before = records(cli, "t"), bounds(cli, "t")
    cli.run("topic", "delete", "t", "--yes")
    wait_for_groups([n.data for n in c.brokers], "t")
    c.until(lambda: all(list(n.data.glob("t-0.*-delete/*.log")) for n in replicas), "the partition's files")
    return before, {n: list(n.data.glob("t-[0-9]*-delete")) for n in c.brokers}


def groups_of_all_nodes(ctx):
    c = three(ctx, CONFIG)
    cli, apis = Cli(ctx, c.bootstrap), spec.Apis(ctx.deps / "jars")
    before, dirs = fill_and_delete(ctx, c, c.brokers[:1])
    said = cli.error("topic", "restore", "t", *dirs[c.brokers[0]], "-r", 3)
    check("of the 3 partitions of __consumer_offsets" in said and "--yes" in said and not c.partitions("t"), said)
    cli.run("topic", "restore", "t", *(d for found in dirs.values() for d in found), "-r", 3)
    c.node(c.partitions("t")[0].leader).stop()
    c.whole()
    same(before[1][0][1], c.write("t", b"new"), "the offset of a new record")
    same(before[0], records(cli, "t")[:-1], "records at the next leader")
    same(GROUPS, {g: committed(apis, c.running[0], g, "t") for g in GROUPS}, "the groups' offsets")
    c.start()
    c.stop()
    c.same_replicas("t")


def only_replica_was_down(ctx):
    """Its start finds a high watermark from before its last records."""
    c = three(ctx, CONFIG)
    node = next(n for n in c.brokers if n is not c.active())
    cli = Cli(ctx, next(n for n in c.brokers if n is not node).bootstrap)
    c.create("t", replicas=[node])
    for i in range(20):
        c.write("t", b"%d" % i)
    node.kill()
    cli.run("topic", "delete", "t", "--yes")
    node.start()
    c.until(lambda: list(node.data.glob("t-0.*-delete/*.log")), "the partition's files")
    cli.run("topic", "restore", "t", *node.data.glob("t-0.*-delete"), "--yes")
    same(20, len(records(cli, "t")), "records")
    c.stop()


def under_kafkas_controller(ctx):
    c = Cluster(ctx, CONFIG)
    c.add(CONTROLLER, "kafka")
    for _ in range(3):
        c.add(BROKER)
    c.start()
    cli = Cli(ctx, c.bootstrap)
    before, dirs = fill_and_delete(ctx, c, c.brokers)
    command = "topic", "restore", "t", *(d for found in dirs.values() for d in found)
    said = cli.error(*command)
    check("the offsets cannot be kept: the controller refuses" in said and "--yes" in said and not c.partitions("t"), said)
    cli.run(*command, "--yes")
    same([r["value"] for r in before[0]], [r["value"] for r in records(cli, "t")], "values")
    c.stop()


CASES = [groups_of_all_nodes, only_replica_was_down]
LONG = [under_kafkas_controller]
