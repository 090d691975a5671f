"""What the handling of slow nodes costs real producers: nothing on an ordinary day, and no record while a disk stays slow.

SLUICE_TEST_DAY is the seed, a fresh one by default. SLUICE_TEST_DAY_SECONDS is the length of an ordinary day.
"""

import contextlib
import os
import random
import time

from lib import batch, hiccups, isr_watch, network, release, writers
from lib.cluster import BASE, BOTH, BROKER, Cluster
from lib.results import check, same
from lib.traffic import under_load

from .checkup import ask
from .slow_faults import on_slow_disks

DEFAULT_TIMERS = {key: None for key in BASE if key.startswith(("broker.", "replica.", "controller."))}
NO_PREFERRED_ELECTIONS = {"auto.leader.rebalance.enable": "false"}


def seeded(ctx):
    seed = int(os.environ.get("SLUICE_TEST_DAY") or random.randrange(10**6))
    ctx.results.say(f"      SLUICE_TEST_DAY={seed}")
    return random.Random(seed)


@contextlib.contextmanager
def three_nodes(ctx, config, build=None):
    """Yields the running cluster and its disks. It has a network of its own, so several can run side by side."""
    c = Cluster(ctx, DEFAULT_TIMERS | config)
    for _ in range(3):
        c.add(BOTH).binary = (build or ctx.build) / "sluiced"
    with network.routed(c.nodes), on_slow_disks(ctx, c.nodes) as disks:
        c.start()
        yield c, disks
        c.stop()


def led_by(c, node):
    """The topics of which it leads a partition, as another node sees them."""
    topics = c.metadata(next(n for n in c.nodes if n is not node))[1]
    return {name for name, partitions in topics.items() if any(p.leader == node.id for p in partitions)}


def one_stall(ctx):
    """A hand-over would make kafkajs lose acknowledged records, and one that fails waiting requests makes librdkafka repeat them."""
    c = Cluster(ctx, {"sluice.cluster.enable": "true"} | NO_PREFERRED_ELECTIONS)
    *_, stalled = c.add(BOTH), c.add(BROKER), c.add(BROKER)
    with on_slow_disks(ctx, [stalled]) as disks:
        c.start()
        with writers.writing(c, ["kafkajs", "librdkafka"], ["defaults"], period=0.1) as load:
            check("kafkajs.defaults" in led_by(c, stalled), "the node to be stalled leads nothing of kafkajs's")
            with disks[stalled].slowed(900):
                time.sleep(0.5)
            load.flows(10)
            counts = load.finish()
        c.stop()
    writers.check_none(counts, "lost", "repeated", "failed")
    # A busy machine can be slow for long enough to move librdkafka's topic.
    same(0, counts["kafkajs.defaults"].leader_changes, "changes of the leaders of kafkajs's topic")


def ordinary_day(ctx):
    """Stalls, pauses, and cuts, delay or loss between the nodes move no leader, and cost no client a record."""
    draw, clients = seeded(ctx), writers.available(ctx)
    with three_nodes(ctx, {}) as (c, disks), writers.writing(c, clients) as load:
        with isr_watch.watching(c) as watch:
            for troubles in hiccups.day(draw, disks, int(os.environ.get("SLUICE_TEST_DAY_SECONDS", "120"))):
                hiccups.strike(troubles, ctx.results.say)
        ctx.results.say(f"      out of an ISR: {watch}")
        writers.check_none(load.finish(), "lost", "repeated", "failed", "leader_changes")
        c.whole()


def doctor_names_one(c, topics):
    findings = [str(row) for row in ask(c, "doctor").rows if "not handed over" in str(row)]
    return any(topic in text and f"{topic.partition('.')[2]}-app" in text for topic in topics for text in findings)


def lasting_slow_disk(ctx):
    """The slow node keeps the topics whose producers could lose records in a hand-over, and hands the others over."""
    draw, clients = seeded(ctx), writers.available(ctx)
    with three_nodes(ctx, NO_PREFERRED_ELECTIONS) as (c, disks), writers.writing(c, clients) as load:
        slow, ms = draw.choice(c.nodes), draw.choice([200, 400, 800])
        ctx.results.say(f"      node {slow.id}'s disk takes {ms} ms; node {c.active().id} is the active controller")
        staying = {topic for topic in load.topics if topic.endswith(".acks0") or topic.startswith("kafkajs.")}
        check(led_by(c, slow) > staying, "the node has nothing to hand over")
        with disks[slow].slowed(ms):
            began = time.monotonic()
            c.until(lambda: led_by(c, slow) <= staying, "the other topics to be handed over")
            ctx.results.say(f"      handed over after {time.monotonic() - began:.1f} s")
            load.flows(10)
            same(staying, led_by(c, slow), "the topics that stay")
            c.until(lambda: doctor_names_one(c, staying), "doctor to name a topic that stays, and its client")
        counts = load.finish()
        writers.check_none(counts, "lost", "repeated")
        writers.check_none({topic: counts[topic] for topic in staying}, "leader_changes")
        c.whole()


def old_sarama(ctx):
    """Like kafkajs, Sarama 1.43 sends Produce 7 and no ApiVersions. But its batches have no largest timestamp."""
    c = Cluster(ctx, {"sluice.cluster.enable": "true"} | NO_PREFERRED_ELECTIONS)
    *others, slow = c.add(BOTH), c.add(BROKER), c.add(BROKER)
    headers = {"sarama": {"max_ts": -1}, "kafkajs": {}}

    def write():
        for topic, header in headers.items():
            records = batch.encode([b"record"], **header)
            c.at_leader(topic, 0, lambda link, topic=topic, records=records: link.produce(topic, 0, records))

    with on_slow_disks(ctx, [slow]) as disks:
        c.start()
        for topic in headers:
            c.create(topic, 1, [slow, *others])
        for _ in range(50):  # the leader learns the usual times
            write()
        with disks[slow].slowed(400):
            c.until(lambda: write() or "sarama" not in led_by(c, slow), "Sarama's topic to be handed over")
            same({"kafkajs"}, led_by(c, slow), "the topics that stay")
        c.stop()


def end_probations(c):
    """Those of 0.4.0 double with each hiccup, up to five minutes."""
    c.sluice("config", "set", "broker", "default", "sluice.slow.replica.removal=false")
    c.prefer()
    c.sluice("config", "set", "broker", "default", "sluice.slow.replica.removal=true")


def rolling_upgrade(ctx):
    """From the last release, during hiccups. Another node's disk is slow while a node restarts, and afterwards its own is."""
    draw, say = seeded(ctx), ctx.results.say
    with (
        three_nodes(ctx, {}, release.build_of(release.LAST, ctx.deps)) as (c, disks),
        under_load(c, in_step=True) as transactions,
        writers.writing(c, ["java", "librdkafka"], ["defaults", "idempotent"]) as load,
    ):
        for node in draw.sample(c.nodes, len(c.nodes)):
            for slow in (draw.choice([n for n in c.nodes if n is not node]), node):
                hiccups.strike(hiccups.drawn(draw, disks), say)
                with disks[slow].slowed(ms := draw.choice([100, 300])):
                    say(f"      node {slow.id}'s disk stays at {ms} ms")
                    time.sleep(draw.uniform(0, 4))  # the hiccup comes before, during or after the hand-over
                    hiccups.strike(hiccups.drawn(draw, {n: disks[n] for n in c.nodes if n is not slow}), say)
                    if slow is not node:
                        say(f"      node {node.id} is upgraded")
                        node.binary = ctx.build / "sluiced"
                        node.replace("sluice")
                end_probations(c)
                transactions.flows()
                load.flows(5)
        counts = load.finish()
        writers.check_none(counts, "lost")
        del counts["librdkafka.defaults"]  # without idempotence, any change of leader may repeat its records
        writers.check_none(counts, "repeated")


CASES = [one_stall]
LONG = [ordinary_day, lasting_slow_disk, old_sarama, rolling_upgrade]
