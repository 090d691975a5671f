"""A follower's earlier hiccups neither keep it out of the ISR when it is needed, nor keep a worse one in."""

import contextlib
import time

from lib import bad_link, network, slowness, writers
from lib.cluster import BROKER, CONTROLLER, LIMIT, Cluster
from lib.results import check

TOPIC = "librdkafka.idempotent"
# Neither runs out during a wait, so a live follower leaves the ISR only for being slow.
NO_TIMEOUTS = dict.fromkeys(("broker.session.timeout.ms", "replica.lag.time.max.ms"), 3 * LIMIT * 1000)


@contextlib.contextmanager
def loaded(ctx):
    """Yields the cluster and its load. The first broker leads, and the controller is a node apart."""
    c = Cluster(ctx, NO_TIMEOUTS)
    for roles in (BROKER, BROKER, BROKER, CONTROLLER):
        c.add(roles)
    with network.routed(c.nodes):
        c.start()
        with writers.writing(c, ["librdkafka"], ["idempotent"], period=0.05, replicas=c.brokers) as load:
            yield c, load
            writers.check_none(load.finish(), "lost", "repeated", "failed")
        c.stop()


def await_isr(c, *nodes):
    """Returns the seconds that it took."""
    began, ids = time.monotonic(), {n.id for n in nodes}
    c.until(lambda: all(set(p.isr) == ids for p in c.partitions(TOPIC)), f"the ISR {ids}")
    return time.monotonic() - began


def dead_link_after_hiccup(ctx):
    """The link to one follower dies while the other is on probation. It is removed once that one is back."""
    with loaded(ctx) as (c, load):
        leader, healthy, dead = c.brokers
        with slowness.paused(healthy):
            await_isr(c, leader, dead)
        load.flows(5)
        with network.cut(leader, [dead]):
            ctx.results.say(f"      replaced after {await_isr(c, leader, healthy):.1f} s")
            load.flows()


def slow_link_after_hiccups(ctx):
    """A follower that is fast again replaces a slow member, long before its probation of 30 s would end."""
    with loaded(ctx) as (c, load):
        leader, healthy, slow = c.brokers
        for seconds in (0, 0, 0, 16):
            c.whole()
            with slowness.paused(healthy):
                await_isr(c, leader, slow)
                time.sleep(seconds)
        load.flows(5)
        with bad_link.impaired(slow, [leader], delay=0.2):
            took = await_isr(c, leader, healthy)
        ctx.results.say(f"      replaced after {took:.1f} s")
        check(took < 20, "the healthy follower stayed on probation")


def killed_repeatedly(ctx):
    """A new process has no probation, however often its predecessors died, and even if the last had earned one of 30 s."""
    with loaded(ctx) as (c, load):
        leader, other, killed = c.brokers
        for seconds in (0, 0, 0, 0, 16):
            with slowness.paused(killed):
                time.sleep(seconds)
                killed.kill()
            await_isr(c, leader, other)
            killed.start()
            took = await_isr(c, *c.brokers)
            ctx.results.say(f"      rejoined after {took:.1f} s")
            check(took < 15, "the new process was on probation")
            load.flows(15)


CASES = []
LONG = [dead_link_after_hiccup, slow_link_after_hiccups, killed_repeatedly]
