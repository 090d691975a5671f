"""A crash of all brokers takes the records that waited for flush.ms, and nothing else: no new record, and no producer."""

import contextlib
import json
import pathlib
import subprocess

from lib import share
from lib.cluster import BOTH, Cluster, three
from lib.golden_caching import flags
from lib.results import check, same

from .caching import kill

PROGRAM = pathlib.Path(__file__).resolve().parent.parent / "py" / "survivors.py"
GROUPS = ("classic", "kip848", "no-epochs")
CONFIG = {**share.CONFIG, "offsets.topic.replication.factor": 1, "min.insync.replicas": 1, "group.consumer.assignment.interval.ms": 0}
KEPT, OLD, ALL = 10, 100, 250  # records that are synced, that there are at the crash, and that are ever sent
NEW = list(range(OLD, ALL))


@contextlib.contextmanager
def clients(c):
    """Yields a function that calls one of py/survivors.py."""
    log = c.ctx.tmp / "survivors.log"
    with log.open("ab") as errors:
        command = [c.ctx.deps / "venv/bin/python", PROGRAM, c.bootstrap]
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


def accept_up_to(c, end):
    """The offsets that the share group gets."""
    request = {"CoordinatorKeys": ["cached"]}
    coordinator = c.until(lambda: max(c.node(1).call("FindCoordinator", 4, request)["Coordinators"][0]["NodeId"], 0), "a coordinator")
    share.Member(c.apis, c.node(coordinator), "cached").join()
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


def lose(ctx, nodes, same_producer):
    c = start(ctx, nodes)
    with clients(c) as first, contextlib.nullcontext(first) if same_producer else clients(c) as second:
        first("send", 0, KEPT)
        same([0, []], first("flush"), "undelivered records, and errors")
        c.sluice("topic", "alter", "cached", "write.caching=true")
        c.until(lambda: nodes == 1 or all(map(flags, c.nodes)), "the caching flags")
        same(list(range(KEPT)), accept_up_to(c, KEPT), "offsets of the share group")
        first("send", KEPT, OLD)
        same([0, []], first("flush"), "undelivered records, and errors")
        for group in (*GROUPS, "stays"):
            same(list(range(OLD)), first("consume", group, "cached", OLD - 1), f"records of {group}")
        for group in GROUPS:
            first("close", group)
        same(list(range(KEPT, OLD)), accept_up_to(c, OLD), "offsets of the share group")
        kill(c.nodes)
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
        call("send", 0, OLD)
        for group in GROUPS:
            same(list(range(-1, OLD)), call("consume", group, "cached", OLD - 1), f"records of {group}")
            call("close", group)
        node.kill()
        c.until(lambda: c.partitions("cached")[0].leader < 0, "the partition to go offline")
        for group in GROUPS:
            same([], call("consume", group, "cached", 0, 2), f"records of {group}")
        call("send", OLD, ALL)
        c.start()
        for group in GROUPS:
            same(NEW, call("consume", group, "cached", ALL - 1), f"records of {group}")


CASES = [standalone]
LONG = [replicated, new_producer, offline]
