"""A power failure of all brokers takes the records that waited for flush.ms, and nothing else: no new record, and no producer."""

import contextlib
import json
import pathlib
import subprocess
import time

from lib import share
from lib.broker import RING_FILE_S
from lib.cluster import BOTH, SMALL_JVM, Cluster, three
from lib.golden_caching import flags
from lib.results import Unavailable, check, same

from .caching import kill

PROGRAM = pathlib.Path(__file__).resolve().parent.parent / "py" / "survivors.py"
GROUPS = ("classic", "kip848", "no-epochs")
CONFIG = {**share.CONFIG, "offsets.topic.replication.factor": 1, "min.insync.replicas": 1, "group.consumer.assignment.interval.ms": 0}
KEPT, OLD, ALL = 10, 100, 250  # records that are synced, that there are at the crash, and that are ever sent
NEW = list(range(OLD, ALL))
LOAD_IN_PROGRESS = 14


def cut_power(nodes, cached_since):
    kill(nodes)
    if time.monotonic() - cached_since >= RING_FILE_S:
        raise Unavailable("the machine is too slow: the cached records were flushed before the crash")
    for n in nodes:
        n.lose_cache_rings()


@contextlib.contextmanager
def clients(c, program=None):
    """Yields a function that calls one of py/survivors.py, or of a program like it."""
    log = c.ctx.tmp / "survivors.log"
    with log.open("ab") as errors:
        command = [*(program or [c.ctx.deps / "venv/bin/python", PROGRAM]), c.bootstrap]
        proc = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, bufsize=0)

    def call(*args):
        proc.stdin.write(json.dumps(args).encode() + b"\n")
        line = proc.stdout.readline()
        check(line, f"the clients have ended: {log.read_text()[-1000:]}")
        return json.loads(line)

    try:
        yield call
    finally:
        proc.kill()
        proc.wait()


def coordinator(c, key, key_type=0):
    request = {"CoordinatorKeys": [key], "KeyType": key_type}
    return c.node(c.until(lambda: max(c.node(1).call("FindCoordinator", 4, request)["Coordinators"][0]["NodeId"], 0), "a coordinator"))


def accept_up_to(c, end):
    """The offsets that the share group gets."""
    share.Member(c.apis, coordinator(c, "cached"), "cached").join()
    member, offsets = share.Member(c.apis, c.node(c.partitions("cached")[0].leader), "cached"), []
    while end - 1 not in offsets:
        got = sorted(member.take())
        member.acknowledge((got[0], got[-1], share.ACCEPT))
        offsets += got
    return offsets


def start(ctx, nodes):
    c = Cluster(ctx, CONFIG)
    for _ in range(nodes):
        c.add(BOTH)
    c.start()
    c.create("synced", 1, nodes)
    c.create("cached", 1, nodes, {"flush.ms": 600_000})
    with c.node(1).connect() as conn:
        same(0, conn.alter_config("cached", {"share.auto.offset.reset": "earliest"}, share.GROUP_RESOURCE), "error of the group's settings")
    return c


def lose(ctx, nodes, same_producer, in_java=False):
    c = start(ctx, nodes)
    program = c.java(SMALL_JVM, str(pathlib.Path(__file__).with_name("Survivors.java"))) if in_java else None
    with clients(c, program) as first, contextlib.nullcontext(first) if same_producer else clients(c) as second:
        first("send", 0, KEPT)
        same([0, []], first("flush"), "undelivered records, and errors")
        c.sluice("topic", "alter", "cached", "write.caching=true")
        c.until(lambda: nodes == 1 or all(map(flags, c.nodes)), "the caching flags")
        same(list(range(KEPT)), accept_up_to(c, KEPT), "offsets of the share group")
        for group in (*GROUPS, "stays"):
            same(list(range(KEPT)), first("consume", group, "cached", KEPT - 1), f"synced records of {group}")
        began = time.monotonic()
        first("send", KEPT, OLD)
        same([0, []], first("flush"), "undelivered records, and errors")
        for group in (*GROUPS, "stays"):
            same(list(range(KEPT, OLD)), first("consume", group, "cached", OLD - 1), f"records of {group}")
        for group in GROUPS:
            first("close", group)
        same(list(range(KEPT, OLD)), accept_up_to(c, OLD), "offsets of the share group")
        cut_power(c.nodes, began)
        second("send", OLD, ALL)
        c.start()
        same([0, []], second("flush"), "undelivered records, and errors")
        left = first("consume", "new", "cached", ALL - 1)
        kept = len(left) - len(NEW)
        check(KEPT <= kept < OLD and left == list(range(kept)) + NEW, f"the topic has {left}")
        same(list(range(ALL)), first("consume", "other", "synced", ALL - 1), "records of the synced topic")
        got = {group: first("consume", group, "cached", ALL - 1) for group in (*GROUPS, "stays")}
        got["share"] = [left[offset] for offset in accept_up_to(c, len(left))]
        same({}, {group: len(values) for group, values in got.items() if values != NEW}, f"groups that do not get {len(NEW)} new records")
    c.stop()


def standalone(ctx):
    lose(ctx, 1, True)


def replicated(ctx):
    lose(ctx, 3, True)


def new_producer(ctx):
    lose(ctx, 3, False)


def java(ctx):
    lose(ctx, 3, True, in_java=True)


def offline(ctx):
    """Consumers start while the partition has no leader to ask."""
    c = three(ctx, {**CONFIG, "offsets.topic.replication.factor": 3})
    node = next(n for n in c.nodes if n is not c.active())
    c.create("synced")
    c.create("cached", 1, [node], {"flush.ms": 600_000})
    c.write("cached", b"-1")  # a consumer that is reset gets it again
    c.sluice("topic", "alter", "cached", "write.caching=true")
    c.until(lambda: flags(node), "the caching flag")
    with clients(c) as call:
        for group in GROUPS:
            same([-1], call("consume", group, "cached", -1), f"synced records of {group}")
        began = time.monotonic()
        call("send", 0, OLD)
        for group in GROUPS:
            same(list(range(OLD)), call("consume", group, "cached", OLD - 1), f"records of {group}")
            call("close", group)
        cut_power([node], began)
        c.until(lambda: c.partitions("cached")[0].leader < 0, "the partition to go offline")
        for group in GROUPS:
            same([], call("consume", group, "cached", 0, 2), f"records of {group}")
        call("send", OLD, ALL)
        c.start()
        for group in GROUPS:
            same(NEW, call("consume", group, "cached", ALL - 1), f"records of {group}")


def commit(c, topic, offset):
    request = {"GroupId": "g", "Topics": [{"Name": topic, "Partitions": [{"PartitionIndex": 0, "CommittedOffset": offset}]}]}
    c.until(lambda: not coordinator(c, "g").call("OffsetCommit", 8, request)["Topics"][0]["Partitions"][0]["ErrorCode"], "a commit")


def committed(c, *topics):
    """The error and the offset of each, by the version of OffsetFetch that has no error for the whole group."""
    request = {"GroupId": "g", "Topics": [{"Name": topic, "PartitionIndexes": [0]} for topic in topics]}
    got = coordinator(c, "g").call("OffsetFetch", 1, request)
    return [(p["ErrorCode"], p["CommittedOffset"]) for topic in got["Topics"] for p in topic["Partitions"]]


def lag_tool(ctx):
    """An offline partition does not hide the group's other offsets."""
    c = three(ctx, {**CONFIG, "offsets.topic.replication.factor": 3})
    node = next(n for n in c.nodes[1:] if n is not coordinator(c, "g"))
    c.create("cached", 1, [node], {"write.caching": "true"})
    c.create("synced")
    for topic in ("cached", "synced"):
        commit(c, topic, 0)
    node.kill()
    same([(LOAD_IN_PROGRESS, -1), (0, 0)], committed(c, "cached", "synced"), "errors and offsets")


def unset_epoch(ctx):
    """Nothing is lost. A transaction commits an offset with leader epoch 0, as from a client that leaves the field unset."""
    c = Cluster(ctx, {**CONFIG, "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1})
    c.add(BOTH)
    c.start()
    c.create("cached", 1, 1, {"write.caching": "true"})
    commit(c, "cached", 0)
    c.stop()
    c.start()
    c.write("cached", b"x")
    node, init = coordinator(c, "txn", 1), {"TransactionalId": "txn", "TransactionTimeoutMs": 60_000}
    ids = c.until(lambda: not (got := node.call("InitProducerId", 4, init))["ErrorCode"] and got, "a producer id")
    txn = {"TransactionalId": "txn", "ProducerId": ids["ProducerId"], "ProducerEpoch": ids["ProducerEpoch"]}
    topics = [{"Name": "cached", "Partitions": [{"PartitionIndex": 0, "CommittedOffset": 1, "CommittedLeaderEpoch": 0}]}]
    request = {**txn, "GroupId": "g", "Topics": topics}
    c.until(lambda: not node.call("TxnOffsetCommit", 5, request)["Topics"][0]["Partitions"][0]["ErrorCode"], "a commit")
    same(0, node.call("EndTxn", 5, {**txn, "Committed": True})["ErrorCode"], "error of EndTxn")
    c.until(lambda: not node.call("InitProducerId", 4, init)["ErrorCode"], "the transaction to complete")
    same([(0, 1)], committed(c, "cached"), "error and offset")


CASES = [standalone]
LONG = [replicated, new_producer, java, offline, lag_tool, unset_epoch]
