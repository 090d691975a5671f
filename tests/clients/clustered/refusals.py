"""Real clients meet each refusal that Kafka does not have. Their other work goes on meanwhile, and all of it afterwards.

With --long these are the seven clients, and a refusal lasts for SLUICE_TEST_REFUSAL_SECONDS, by default longer than kafkajs and Sarama
retry. Otherwise they are librdkafka and kafkajs. What each client reports is printed, and docs/CLIENTS.md sums it up.
"""

import contextlib
import itertools
import os
import re
from concurrent import futures

from flooded.logs import TOPIC as CHURNED
from flooded.logs import Aborter
from lib import batch, writers
from lib import coordinators as co
from lib.applications import Application
from lib.cluster import BOTH, LIMIT, PRODUCER_IDS, Cluster
from lib.results import check, same
from lib.wait import Timeout

from .limits import set_default

CONFIG = {
    "sluice.cluster.enable": "true",
    "num.partitions": 2,
    **dict.fromkeys(["min.insync.replicas", "transaction.state.log.min.isr"], 1),
    **{f"{topic}.{key}": 1 for topic in ("offsets.topic", "transaction.state.log") for key in ("replication.factor", "num.partitions")},
}
GROUPS, IDS, ABORTED = "sluice.groups.max.bytes", "sluice.transactional.ids.max.bytes", "sluice.aborted.transactions.max"
PRODUCERS, PLENTY = "sluice.producer.entries.max", 10**7
PLAIN, TRANSACTIONAL = ["defaults", "idempotent"], ["transactional"]


def outcome(call):
    return call.result() if call.done() else "waits"


def finished(calls):
    futures.wait(calls.values(), LIMIT)
    return calls


def expect(calls, holds, what):
    wrong = [f"{name}: {outcome(call)}" for name, call in calls.items() if not holds(outcome(call))]
    check(not wrong, "\n".join([what, *wrong]))


def succeed(calls, when):
    expect(finished(calls), lambda result: result == "ok", f"calls have not succeeded {when}:")


class Scene:
    """One node with the topic `open`, and an application for each client. Calls are dicts of a name and a Future."""

    def __init__(self, ctx, config=None):
        self.ctx, self.c = ctx, Cluster(ctx, CONFIG | (config or {}))
        self.node = self.c.add(BOTH)
        self.seconds = float(os.environ.get("SLUICE_TEST_REFUSAL_SECONDS", 15 if ctx.long else 1))
        self.values, self.sent, self.reasons, self.ended = itertools.count(1), {}, [], set()
        clients = writers.available(ctx) if ctx.long else ["librdkafka", "kafkajs"]
        self.c.start()
        co.wait_for_coordinators(self.node)
        self.c.create("open", 1, 1)
        self.apps = [ctx.afterwards.enter_context(contextlib.closing(Application(ctx, name, self.c.bootstrap))) for name in clients]

    def start(self, call, *args):
        """{} in an argument stands for the client."""
        return {f"{app.client}.{call}": app.start(call, *(arg.format(app.client) for arg in args)) for app in self.apps}

    def write(self, topic, modes, *group):
        """A record from each producer that has not `ended`. Any mode but the PLAIN ones names a transactional producer."""
        calls = {}
        for app, mode in itertools.product(self.apps, modes):
            name, value = f"{app.client}.{mode}", next(self.values)
            if name in self.ended:
                continue
            how = ("send", mode) if mode in PLAIN else ("transact", name)
            calls[name] = app.start(*how, topic, value, *group)
            self.sent.setdefault(topic, []).append((name, value, calls[name]))
        return calls

    def refused(self, calls, reason=""):
        """Lets the refusal last. `reason` is a pattern for the node's log."""
        self.c.until(lambda: re.search(reason, self.node.said()) or all(call.done() for call in calls.values()), "a refusal")
        futures.wait(calls.values(), self.seconds)
        for name, call in calls.items():
            self.ctx.results.say(f"      {name}: {outcome(call)[:200]}")
        expect(calls, lambda result: result != "ok", "calls were not refused:")
        self.reasons.append(reason)
        return calls

    def unfenced(self):
        """A transaction that waits until its timeout, 40 s in franz-go and otherwise 60 s, costs its producer."""
        return "transactional" if self.seconds < 40 else "successor"

    def committed(self, group, topic, offsets, consumers):
        def behind():
            with self.node.connect() as link:
                return [app.client for app in self.apps if link.committed(group.format(app.client), topic, len(offsets))[0] != offsets]

        with contextlib.suppress(Timeout):
            self.c.until(lambda: not behind() or any(call.done() for call in consumers.values()), "commits")
        expect(consumers, lambda result: result == "waits", "consumers have given up:")
        same([], behind(), f"clients that have not committed {offsets}")

    def finish(self):
        """The log has each reason. A record is stored once if its call succeeded, and otherwise not at all."""
        for reason in self.reasons:
            self.c.until(lambda r=reason: re.search(r, self.node.said()), f"{reason!r} in the log")
        for topic, sent in self.sent.items():

            def wrong(topic=topic, sent=sent):
                stored = self.c.kcat("-C", "-t", topic, "-e", "-q", "-X", "fetch.wait.max.ms=10").split()
                return [(name, outcome(call)) for name, value, call in sent if stored.count(str(value)) != (outcome(call) == "ok")]

            with contextlib.suppress(Timeout):
                self.c.until(lambda: not wrong(), "the last transaction markers")
            same([], wrong(), f"calls whose result differs from what {topic} has")
        self.c.stop()


# ---- topics ---------------------------------------------------------------------------------------------------------------------
def new_topics(ctx, key, value):
    s = Scene(ctx)
    succeed(s.write("open", PLAIN), "at first")
    set_default(s.c, {key: value})
    expect(finished(s.start("create", "{}")), lambda result: "polic" in result.lower(), "creations without POLICY_VIOLATION:")
    calls = s.refused(s.write("automatic", PLAIN), f"automatic topic creation failed topic=automatic .*{key}")
    succeed(s.write("open", PLAIN), "beside a refused topic")
    set_default(s.c, {key: None})
    finished(calls)
    succeed(s.write("automatic", PLAIN) | s.start("create", "{}"), "afterwards")
    s.finish()


def replication_factor(ctx):
    new_topics(ctx, "sluice.min.replication.factor", 3)


def partitions_per_topic(ctx):
    new_topics(ctx, "sluice.max.partitions.per.topic", 1)


def metadata_bytes(ctx):
    new_topics(ctx, "sluice.metadata.max.bytes", 1)


def protected_topic(ctx):
    s = Scene(ctx, {"sluice.protected.topics": "kept.*"})
    succeed(s.start("create", "kept.{}"), "at first")
    s.refused(finished(s.start("delete", "kept.{}")), "cannot be deleted while sluice.protected.topics")
    set_default(s.c, {"sluice.protected.topics": "other"})
    succeed(s.start("delete", "kept.{}"), "afterwards")
    s.finish()


def read_only_topic(ctx):
    """The schema registry's topic, and one that was restored read-only, return the same error as a mirror topic."""
    s, modes = Scene(ctx), PLAIN + TRANSACTIONAL
    s.c.create("copy", 1, 1, {"sluice.mirror": "old"})
    succeed(s.write("open", modes), "at first")
    s.refused(finished(s.write("copy", modes)))
    s.ended = {f"kafka-python.{mode}" for mode in PLAIN}  # by any error that is not retried, also by Kafka's
    succeed(s.write("open", modes), "beside a read-only topic")
    co.alter(s.node, {"sluice.mirror": "promote:old"}, "copy")
    s.c.write("copy", b"promoted")
    succeed(s.write("copy", modes), "afterwards")
    s.finish()


# ---- producers and transactions -------------------------------------------------------------------------------------------------
def producer_entries(ctx):
    s = Scene(ctx, {PRODUCERS: 200})
    s.c.create("crowded", 1, 1)
    s.c.write("crowded", b"first")
    succeed(s.write("open", ["idempotent"]), "at first")
    with s.node.connect() as link:
        flood = (batch.encode([b"x"], pid=next(PRODUCER_IDS), epoch=0, sequence=0) for _ in range(1000))
        check(any(link.produce("crowded", 0, records).error for records in flood), "the flood was not refused")
    calls = s.refused(s.write("crowded", ["idempotent", *TRANSACTIONAL]), PRODUCERS)
    if "Expiring" in outcome(calls.get("kafka-python.idempotent", futures.Future())):
        s.ended = {"kafka-python.idempotent"}  # it has dropped its producer id, and never asks for another
    succeed(s.write("open", ["idempotent"]), "beside a crowded partition")
    set_default(s.c, {PRODUCERS: PLENTY})
    s.c.write("crowded", b"raised")
    finished(calls)
    succeed(s.write("crowded", ["idempotent", s.unfenced()]), "afterwards")
    s.finish()


def aborted_transactions(ctx):
    s, modes = Scene(ctx, {ABORTED: 8}), ["known", "unknown"]
    s.c.create(CHURNED, 1, 1)
    succeed(s.write(CHURNED, ["known"]), "at first")
    with s.node.connect() as link:
        s.c.until(lambda: Aborter(link, "runaway").write_and_abort(CHURNED, [0]) != {0}, "the limit")
        for _ in range(2):
            s.refused(finished(s.write(CHURNED, modes)), ABORTED)
        succeed(s.write(CHURNED, PLAIN) | s.write("open", modes), "without a transaction, or in another topic")
        set_default(s.c, {ABORTED: PLENTY})
        s.c.until(lambda: Aborter(link, "runaway").write_and_abort(CHURNED, [0]) == {0}, "the higher limit")
    for _ in range(2):
        succeed(s.write(CHURNED, modes), "afterwards")
    s.finish()


def aborted_offset_commits(ctx):
    """A transaction that commits for a new group gets the same error at the groups' limit."""
    s = Scene(ctx, {ABORTED: 40})
    s.apps = [app for app in s.apps if app.client != "franz-go"]
    s.c.create(CHURNED, 1, 1)
    succeed(s.write("open", TRANSACTIONAL, "group"), "at first")
    with s.node.connect() as link:
        check(any(Aborter(link, "runaway").commit_offset("other", 1) for _ in range(100)), "the flood was not refused")
        calls = s.refused(s.write("open", TRANSACTIONAL, "group"), ABORTED)
        set_default(s.c, {ABORTED: PLENTY})
        s.c.until(lambda: not Aborter(link, "runaway").commit_offset("other", 1), "the higher limit")
    finished(calls)
    succeed(s.write("open", [s.unfenced()], "group"), "afterwards")
    s.finish()


def transactional_ids(ctx):
    s = Scene(ctx)
    succeed(s.write("open", ["old"]), "at first")
    set_default(s.c, {IDS: 1})
    s.c.until(lambda: co.init_ids(s.node, [f"flood-{next(s.values)}"])[0][0], "the limit")
    calls = s.refused(s.write("open", ["new"]), IDS)
    succeed(s.write("open", ["old", *PLAIN]), "with an existing id, or none")
    set_default(s.c, {IDS: PLENTY})
    s.c.until(lambda: not co.init_ids(s.node, ["raised"])[0][0], "the higher limit")
    finished(calls)
    succeed(s.write("open", ["new"]), "afterwards")
    s.finish()


# ---- groups ---------------------------------------------------------------------------------------------------------------------
def flood_with_groups(s):
    check(co.commit_groups(s.node, [f"flood-{i}" for i in range(1000)], "open", 1, 0) - {0}, "the flood was not refused")


def existing_groups(ctx):
    """A Scene at the limit, in which each client's group has an offset for only the first partition of `events`."""
    s = Scene(ctx, {GROUPS: 100_000})
    s.c.create("events", 2, 1)
    with s.node.connect() as link:
        for app in s.apps:
            same([0], link.commit(app.client, "events", 0, 1), "error of a group's first commit")
    for partition in (0, 1):
        s.c.write("events", b"x", partition)
    flood_with_groups(s)
    return s


def offsets_within_the_reserve(ctx):
    s = existing_groups(ctx)
    s.committed("{}", "events", [1, 1], s.start("consume", "{}", "events"))
    s.finish()


def offsets_beyond_the_reserve(ctx):
    s = existing_groups(ctx)
    set_default(s.c, {GROUPS: 85_000})
    consumers = s.refused(s.start("consume", "{}", "events"), "offsets of further partitions are refused")
    s.committed("{}", "events", [1, -1], consumers)
    set_default(s.c, {GROUPS: PLENTY})
    s.c.write("events", b"x", 1)
    s.committed("{}", "events", [1, 2], consumers)
    s.finish()


def new_groups(ctx):
    s = existing_groups(ctx)
    consumers = s.refused(s.start("consume", "new.{}", "events"), GROUPS)
    s.committed("new.{}", "events", [-1, -1], consumers)
    set_default(s.c, {GROUPS: PLENTY})
    s.committed("new.{}", "events", [1, 1], consumers)
    s.finish()


CASES = [aborted_transactions, offsets_within_the_reserve]
LONG = [replication_factor, partitions_per_topic, metadata_bytes, protected_topic, read_only_topic, producer_entries]
LONG += [aborted_offset_commits, transactional_ids, offsets_beyond_the_reserve, new_groups]
