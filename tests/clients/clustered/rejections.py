"""The errors of Produce that only a cluster has are in the log, and a follower that has died is not called slow."""

import contextlib

from cases.rejections import IN_A_CLUSTER, TRANSACTIONAL, expect, lines, produce
from lib import batch, cluster
from lib.results import check, same
from lib.spec import Caller

from .checkup import ask
from .coordinators import TRANSACTION, Producer, key_at
from .incident import paused
from .slow_report import isr, writing


def every_code(ctx):
    c = cluster.three(ctx, {"sluice.slow.replica.removal": "false"})
    first, second, third = c.nodes
    c.create("all", 1, c.nodes, {"min.insync.replicas": 3})
    c.create("far", 1, [third], {"min.insync.replicas": 1})
    c.create("near", 1, [first], {"min.insync.replicas": 1})
    c.write("all", b"first")
    records, p = batch.encode([b"x"]), Producer(c, key_at(c, first, TRANSACTION, "open"), True)
    p.write("far")
    with contextlib.closing(Caller(c.apis, second.host, second.port, "misled")) as caller:
        expect(second, caller, "NOT_LEADER_OR_FOLLOWER", "INFO", "does not lead", "all", records)
    with contextlib.closing(Caller(c.apis, first.host, first.port, "writer")) as caller:
        with paused(third):
            expect(first, caller, "REQUEST_TIMED_OUT", "INFO", "followers", "all", records, TimeoutMs=100)
        third.stop()
        c.until(lambda: produce(caller, "all", records, TimeoutMs=100) == 19, "the ISR to shrink")
        expect(first, caller, "NOT_ENOUGH_REPLICAS", "INFO", "in sync", "all", records)
        p.end(True)  # its marker waits for the third node
        next_one = batch.encode([b"x"], pid=p.ids["ProducerId"], epoch=p.ids["ProducerEpoch"], sequence=0, attributes=TRANSACTIONAL)
        expect(first, caller, "CONCURRENT_TRANSACTIONS", "INFO", "transaction", "near", next_one, 12, TransactionalId=p.name)
    c.stop()
    found = [line for node in c.nodes for line in lines(node)]
    check(IN_A_CLUSTER <= {line["error"] for line in found}, f"the lines are {found}")
    same([], [line for line in found if line["level"] != "INFO"], "warnings about ordinary operation")


def dead_follower(ctx):
    """Its process is frozen, as if its host had died: a controller fences one that refuses connections too soon for a test."""
    c = cluster.Cluster(ctx, {"broker.session.timeout.ms": 600_000, "replica.lag.time.max.ms": 600_000})
    for _ in range(3):
        c.add(cluster.BROKER)
    c.add(cluster.CONTROLLER)
    c.start()
    c.create("orders", 1, c.nodes[:3])
    for _ in range(100):
        c.write("orders", b"at the usual speed")
    c.until(lambda: isr(c, "orders") == [1, 2, 3], "a whole ISR")
    before = len(c.node(1).said())
    with writing(c), paused(c.node(3)):
        c.until(lambda: isr(c, "orders") == [1, 2], "the follower to leave the ISR")
        text = c.until(lambda: "out of the ISR" in (got := ask(c, "status").text) and got, "the leader's report")
    check("node 3 does not replicate: it is down" in text and "slow" not in text.lower(), text)
    said = [line for line in c.node(1).said()[before:].splitlines() if "follower=3" in line and "a follower " in line]
    check(said and all("it may be down" in line for line in said), f"the leader logs {said}")


CASES = [every_code, dead_follower]
