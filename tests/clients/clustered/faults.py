"""Three nodes of ours under load (lib/traffic.py), while they are killed, frozen and cut off."""

import random
import signal
import time

from lib import batch, network
from lib.cluster import BOTH, QUICK, Cluster, run, three
from lib.results import check, same
from lib.traffic import under_load


def kills(ctx):
    """The active controller stays away, a node comes back at once, one stops cleanly, and all are killed together."""
    c = three(ctx, QUICK)
    with under_load(c) as load:
        c.active().kill()
        c.whole()
        load.flows()
        c.start()
        for end in (c.node(1).kill, c.node(2).stop):
            end()
            c.start()
            load.flows()
        for n in c.nodes:
            n.kill()
        c.start()


def random_kills(ctx):
    """kill -9 of a random node every ten seconds, for ten minutes."""
    c, rand = three(ctx, QUICK), random.Random(1)
    with under_load(c) as load:
        for _ in range(60):
            until = time.monotonic() + 10
            rand.choice(c.nodes).kill()
            time.sleep(rand.choice((0, 0, 1, 5)))
            c.start()
            load.flows()
            time.sleep(max(0, until - time.monotonic()))


def pauses(ctx):
    """A node sleeps through its session, and wakes up believing that it leads."""
    c = three(ctx, QUICK)
    with under_load(c) as load:
        for n in (c.active(), *c.nodes):
            n.proc.send_signal(signal.SIGSTOP)
            fenced(c, n)
            load.flows()
            n.proc.send_signal(signal.SIGCONT)
            c.whole()


def last_broker(ctx):
    """Two of three nodes respond to nothing. A real client still reads the partition that only the third has."""
    c = three(ctx, QUICK)
    last, others = c.node(3), c.nodes[:2]
    c.create("alone", 1, [last])
    c.create("shared", 1, [last, *others])
    c.write("alone", b"kept")
    c.prefer()
    for n in others:
        n.proc.send_signal(signal.SIGSTOP)
    c.until(lambda: "this broker is isolated" in last.said(), "node 3 to suspend itself")
    with last.connect() as connection:
        c.until(lambda: connection.fetch("shared", 0, 0).error == 6, "NOT_LEADER_OR_FOLLOWER for the replicated partition")
        same(6, connection.produce("alone", 0, batch.encode([b"new"])).error, "error of Produce")
        check(last.id not in [b[0] for b in connection.metadata(["shared"]).brokers], "it lists itself without leading anything")
    same("kept\n", run(["kcat", "-C", "-b", last.bootstrap, "-t", "alone", "-e", "-q"]), "what kcat reads")
    for n in others:
        n.proc.send_signal(signal.SIGCONT)
    same(1, c.write("alone", b"new"), "offset of the next record")


def many_partitions(ctx):
    """3,000 partitions on each node are made, moved by a kill and by a stop, and deleted."""
    c = three(ctx)
    with under_load(c) as load:
        c.create("many", 3000)
        for end in (c.active().kill, c.node(2).stop):
            end()
            c.start()
            load.flows()
        c.sluice("topic", "delete", "many", "--yes")
        c.until(lambda: not any((n.data / "many-2999").exists() for n in c.nodes), "the logs to go")


def fenced(c, node):
    c.until(lambda: node.id not in c.metadata(c.node(node.id % 3 + 1))[0], f"node {node.id} to be fenced")


def cuts(ctx):
    """Two nodes do not reach each other; then the active controller reaches nobody, while clients still reach it."""
    c = Cluster(ctx, QUICK)
    nodes = [c.add(BOTH) for _ in range(3)]
    with network.routed(nodes):
        c.start()
        with under_load(c) as load:
            active = c.active()
            a, b = (n for n in nodes if n is not active)
            with network.cut(a, [b]):
                c.until(lambda: any(len(p.isr) == 2 for p in c.partitions("source", active)), "a replica to fall behind")
                load.flows(transactions=False)  # their coordinator has to reach every leader
            c.whole()
            for _ in range(3 if ctx.long else 0):
                active = c.active()
                with network.cut(active, [n for n in nodes if n is not active]):
                    fenced(c, active)
                    time.sleep(3)
                c.whole()
                load.flows()


CASES = [kills, cuts, last_broker]
LONG = [random_kills, pauses, many_partitions]
