"""Ordinary work, which the default limits must not refuse. SLUICE_TEST_SEED draws other mixes."""

import contextlib
import itertools
import os
import random
import re

from lib import batch, share, wire
from lib import coordinators as co
from lib.bulk import array
from lib.flood import MIB, PATIENCE, Site
from lib.results import same
from lib.wait import wait_until

from . import logs, metadata, sessions

TOPIC, PARTITIONS = "work", 200
CONNECTIONS = 40  # too few to count in the budget
CONFIG = {**metadata.CONFIG, **share.CONFIG, "transaction.state.log.num.partitions": 3}
CONFIG |= {"sluice.slow.replica.removal": "false", "auto.leader.rebalance.enable": "false"}
REFUSALS = re.compile(r"(?:ERROR.* are refused|are refused (?:until|partition=)|replication waits|have been evicted to start).*")


class Work:
    """Each of its steps adds a little of one kind of state."""

    def __init__(self, site, stack):
        self.site, self.stack, self.numbers = site, stack, itertools.count(10**9)
        site.create(TOPIC, PARTITIONS)
        co.wait_for_coordinators(site.nodes[0])
        self.find_leaders()

    def find_leaders(self):
        leaders = self.site.leaders(TOPIC)
        self.links = {node: self.stack.enter_context(self.site.connect(node)) for node in self.site.running()}
        self.led = [(self.links[node], [p for p in leaders if leaders[p] is node]) for node in set(leaders.values())]
        wait_until(lambda: self.write(batch.encode([b"x"])) == {0}, PATIENCE, "the partitions")

    def write(self, records, transactional_id=None):
        return {error for c, led in self.led for error in logs.produce(c, TOPIC, led, records, transactional_id)}

    def names(self, count, length):
        return [f"{n:x<{length}}" for n in itertools.islice(self.numbers, count)]

    def producers(self, count):
        for pid in itertools.islice(self.numbers, count):
            same({0}, self.write(batch.encode([b"x"], pid=pid, epoch=0, sequence=0)), "errors of a new producer")

    def aborted(self):
        """Aborts one transaction after another, and yields the errors of its records."""
        r = next(iter(self.links.values())).call(wire.FIND_COORDINATOR, 1, wire.string("job") + b"\1")
        r.take(6)
        r.string()
        job = logs.Aborter(self.links[self.site.nodes[r.num("i") - 1]], "job")
        partitions = array([wire.string(TOPIC) + array([p.to_bytes(4, "big") for p in range(PARTITIONS)])])
        while True:
            pid, epoch, me = job.begin()
            job.call(24, me + partitions, lambda r: any(r.data[-2:]))
            errors = self.write(batch.encode([b"x"], 0, pid, epoch, 0, attributes=logs.TRANSACTIONAL), "job")
            job.call(26, me + b"\0", lambda r: any(r.data[-2:]))
            yield errors

    def aborts(self, count):
        for errors in itertools.islice(self.aborted(), count):
            same({0}, errors, "errors in a transaction")

    def ids(self, count=2000):
        """As Flink makes them: a new one for each checkpoint."""
        names = self.names(count, 200)
        for node in self.links:
            co.init_ids(node, names, connections=CONNECTIONS)

    def groups(self, count=200):
        names = self.names(count, 40)
        for node in self.links:
            co.commit_groups(node, names, TOPIC, 50, 1, CONNECTIONS)

    def share_groups(self, count):
        c = sessions.caller(self.site, self.stack)
        topic = c.call("Metadata", 12, {"Topics": [{"Name": TOPIC}]})["Topics"][0]["TopicId"]
        named = [{"TopicId": topic, "Partitions": [{"PartitionIndex": p} for p in range(PARTITIONS)]}]
        for group in self.names(count, 20):
            got = c.call("ShareFetch", 1, {"GroupId": group, "MemberId": "m", "MaxRecords": 1, "Topics": named})
            same(0, got["ErrorCode"], "error of ShareFetch")

    def was_never_refused(self):
        same([], REFUSALS.findall(self.site.said())[:1], "refusals in the log")

    def grow(self, step, limit, goal):
        while max(used for used, _ in self.site.limit(limit)) < goal:
            step()
            self.was_never_refused()

    def more_of_each(self):
        """Enough to reach every coordinator, and too little to fill the budget by itself."""
        self.producers(1)
        self.aborts(1)
        self.ids(100)
        self.groups(20)
        self.was_never_refused()

    def rolling_restart(self, step):
        """Takes `step` while each node is away, when all are back, and when the leaderships have returned."""

        def go_on():
            self.site.cluster.whole()
            self.find_leaders()
            for node, key in itertools.product(self.links, (16, 66)):
                wait_until(lambda n=node, k=key: co.listing(n, k, ongoing=True)[0] == 0, PATIENCE, "the coordinators to load")
            step()

        for node in self.site.nodes:
            node.stop()
            go_on()
            self.site.start()
        go_on()
        self.site.cluster.prefer()
        go_on()


@contextlib.contextmanager
def working(ctx, limit_mib, nodes):
    factors = {f"{topic}.replication.factor": nodes for topic in ("offsets.topic", "transaction.state.log")}
    with Site(ctx, limit_mib, nodes, CONFIG | factors) as site, site.bystanders(), contextlib.ExitStack() as stack:
        work = Work(site, stack)
        yield work
        site.kill_and_start()
        work.was_never_refused()
        same(0, site.total("sluice_producer_entries_evicted_total"), "evicted entries")


def redeployments(ctx):
    """50 producers are replaced three times. With --long a job then aborts 1,100 transactions, and three nodes do the same."""
    for nodes in (1, 3) if ctx.long else (1,):
        with working(ctx, 128, nodes) as work:
            work.producers(200)
            if ctx.long:
                work.aborts(1100)


def half_of_the_budget(ctx, limit_mib, nodes, weights):
    """The charges are those of docs/internals/resources.md."""
    with working(ctx, limit_mib, nodes) as work:
        used, most = work.site.limit("metadata_bytes")[0]
        half = most * 5 / 2 * 17 / 32 / 2 - used
        coordinators = int(re.search(r"coordinators (\d+)", work.site.said())[1]) * MIB

        def held(kind, part=0, price=1):
            charge = half * weights.get(kind, 0) / sum(weights.values())
            return min(charge, part + (charge - part) / price)

        work.producers(int(held("producers") / 376 / PARTITIONS))
        work.aborts(int(held("aborts", limit_mib * MIB / 32, 2) / 32 / PARTITIONS))
        work.grow(work.ids, "transactional_ids_bytes", held("ids", coordinators / 3, nodes))
        work.grow(work.groups, "groups_bytes", held("groups", coordinators, nodes))
        work.share_groups(int(held("share") / 2048 / PARTITIONS))
        if nodes > 1:
            ctx.results.say(f"      groups before the restart, as (used, limit): {work.site.limit('groups_bytes')}")
            work.rolling_restart(work.more_of_each)
        work.site.create("another", 10)
        ctx.results.say(f"      {nodes} of {limit_mib} MiB, {weights}: peak RSS {metadata.peak_mib(work.site)} MiB")


KINDS = ("producers", "aborts", "ids", "groups", "share")


def each_kind_alone(ctx):
    for kind in KINDS:
        half_of_the_budget(ctx, 128, 1, {kind: 1})


def mostly_coordinators(ctx):
    """Their state moves in a rolling restart."""
    for kind in ("groups", "ids"):
        half_of_the_budget(ctx, 128, 3, {kind: 8, "producers": 1})


def leaked_groups(ctx):
    """Unused groups have reached their limit on all nodes. Whoever inherits them still admits producers and transactions."""
    with Site(ctx, 128 if ctx.long else 64, 3, CONFIG) as site, site.bystanders(), contextlib.ExitStack() as stack:
        work = Work(site, stack)
        work.producers(48 if ctx.long else 10)
        for node in site.nodes:
            while co.NOT_AVAILABLE not in co.commit_groups(node, work.names(1000, 40), TOPIC, 50, 1, CONNECTIONS):
                pass
        work.rolling_restart(lambda: (work.producers(1), work.aborts(1)))
        same(None, re.search("new producers are refused.*", site.said()), "a refusal in the log")


def drawn(limit_mib, nodes):
    def case(ctx):
        rand = random.Random(f"{os.environ.get('SLUICE_TEST_SEED', 1)} {limit_mib} {nodes}")
        weights = {kind: rand.randint(1, 10) ** 2 for kind in KINDS}
        weights["aborts"] = weights["aborts"] * 128 // limit_mib  # they take by far the most time for a byte
        half_of_the_budget(ctx, limit_mib, nodes, weights)

    case.__name__ = f"drawn_on_{nodes}_of_{limit_mib}_mib"
    return case


CASES = [redeployments, leaked_groups]
LONG_CASES = [each_kind_alone, mostly_coordinators, *(drawn(mib, nodes) for mib in (128, 1024) for nodes in (1, 3))]
