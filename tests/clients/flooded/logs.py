"""Clients that make a segment of every batch, abort every transaction, or ask for one election after another."""

import itertools
import struct

from lib import batch, wire
from lib import coordinators as co
from lib.bulk import array
from lib.flood import PATIENCE, Site
from lib.results import check, same
from lib.wait import wait_until

from .metadata import CONFIG, POLICY_VIOLATION, is_reported

TOPIC, ROLLED, TRANSACTIONAL = "churned", "rolled", 0x10
TIMES = itertools.count(1, 10)


def produce(c, topic, partitions, records, transactional_id=None):
    """The same batch to each partition. Returns the errors."""
    parts = array([struct.pack(">ii", p, len(records)) + records for p in partitions])
    head = wire.string(transactional_id) + struct.pack(">hi", -1, PATIENCE * 1000)
    r = c.call(wire.PRODUCE, 7, head + array([wire.string(topic) + parts]))
    r.take(4 + len(wire.string(topic)) + 4)
    return {error for _, error in struct.iter_unpack(">ih24x", r.data[r.at : -4])}


def write_segments(site, rounds):
    with site.connect() as c:
        for _ in range(rounds):
            same({0}, produce(c, ROLLED, range(50), batch.encode([b"x"], timestamp=next(TIMES))), "errors of Produce")


def prepare_segments(site):
    site.create(ROLLED, 50)
    co.alter(site.nodes[0], {"segment.ms": 1, "retention.ms": -1}, ROLLED)


def fill_segments(site):
    """Returns the records in each partition."""
    rounds = int(1.3 * site.limit("segments")[0][1]) // 50
    write_segments(site, rounds)
    is_reported(site, "segments", "warning")
    return rounds


def segments(ctx):
    with Site(ctx, 256 if ctx.long else 64, 1, CONFIG) as site, site.bystanders():
        node = site.nodes[0]
        ((_, most),) = site.limit("segments")
        prepare_segments(site)
        rounds = fill_segments(site)
        check(f"overridden partition={ROLLED}-" in site.said(), "the log does not name the partition")
        site.kill_and_start()
        write_segments(site, 10)
        count = len(node.segments(ROLLED))
        check(0.9 * most < count < 1.1 * most, f"{count} segments, at a limit of {most}")
        with site.connect() as c:
            for p in range(50):
                same(rounds + 10, c.list_offset(ROLLED, p, wire.LATEST)[2], f"the end of partition {p}")
        co.alter(node, {"sluice.segments.max": 10**6})
        wait_until(lambda: write_segments(site, 1) or len(node.segments(ROLLED)) > count, PATIENCE, "rolls under a higher limit")


def leader_epochs(ctx):
    """The limit is lowered, since the default takes half a million elections."""
    partitions, record = range(50), batch.encode([b"x"])

    def elect(leader):
        """Returns the errors."""
        order = [leader.id, *(n.id for n in site.nodes if n is not leader)]
        moves = [{"Name": TOPIC, "Partitions": [{"PartitionIndex": p, "Replicas": order} for p in partitions]}]
        got = leader.call("AlterPartitionReassignments", 0, {"Topics": moves})["Responses"][0]["Partitions"]
        got += elect_preferred()
        check(all("sluice.segments.max" in p["ErrorMessage"] for p in got if p["ErrorCode"] == POLICY_VIOLATION), got)
        return {p["ErrorCode"] for p in got}

    def elect_preferred():
        request = {"TopicPartitions": [{"Topic": TOPIC, "Partitions": list(partitions)}]}
        return site.nodes[0].call("ElectLeaders", 1, request)["ReplicaElectionResults"][0]["PartitionResult"]

    def write():
        errors, leaders = set(), site.leaders(TOPIC)
        for node in set(leaders.values()):
            with site.connect(node) as c:
                errors |= produce(c, TOPIC, [p for p in leaders if leaders[p] is node], record)
        return errors == {0} and len(leaders) == len(partitions)

    with Site(ctx, 256, 3, {**CONFIG, "sluice.segments.max": 50}) as site, site.bystanders():
        site.create(TOPIC, len(partitions))
        leaders = itertools.islice(itertools.cycle(site.nodes), 200)
        while POLICY_VIOLATION not in elect(next(leaders)):
            wait_until(write, PATIENCE, "a write in the new epoch")
        is_reported(site, "segments", "warning")
        site.nodes[1].stop()
        wait_until(lambda: site.nodes[1] not in site.leaders(TOPIC).values() and write(), PATIENCE, "a failover at the limit")
        site.start()
        site.kill_and_start()
        wait_until(write, PATIENCE, "a write after the restart")
        wait_until(lambda: POLICY_VIOLATION in elect(next(leaders)), PATIENCE, "refusals after the restart", step=0.2)
        site.cluster.sluice("topic", "trim", TOPIC, "--before", "end", "--yes")
        wait_until(lambda: POLICY_VIOLATION not in elect(site.nodes[0]), PATIENCE, "elections after the records have gone")


class Aborter:
    def __init__(self, c, name):
        self.c, self.name = c, name

    def call(self, key, body, error_of):
        """Repeats it while the last transaction is ending."""
        wait_until(lambda: not error_of(self.c.call(key, 1, body)), PATIENCE, f"success of API {key}", step=0.002)

    def begin(self):
        _, pid, epoch = wait_until(lambda: not (got := self.c.init_producer_id(self.name))[0] and got, PATIENCE, "an epoch", step=0.002)
        return pid, epoch, wire.string(self.name) + struct.pack(">qh", pid, epoch)

    def commit_offset(self, group, offset, commit=False):
        """Returns the error of the TxnOffsetCommit."""
        pid, epoch, me = self.begin()
        self.call(25, me + wire.string(group), lambda r: any(r.data[-2:]))
        offsets = array([wire.string(TOPIC) + array([struct.pack(">iqh", 0, offset, 0)])])
        r = self.c.call(28, 1, wire.string(self.name) + wire.string(group) + struct.pack(">qh", pid, epoch) + offsets)
        self.call(26, me + bytes([commit]), lambda r: any(r.data[-2:]))
        return int.from_bytes(r.data[-2:], "big")

    def write_and_abort(self, topic, partitions):
        """Returns the errors of the Produce."""
        pid, epoch, me = self.begin()
        self.call(24, me + array([wire.string(topic) + array([struct.pack(">i", p) for p in partitions])]), lambda r: any(r.data[-2:]))
        errors = produce(self.c, topic, partitions, batch.encode([b"x"], 0, pid, epoch, 0, attributes=TRANSACTIONAL), self.name)
        self.call(26, me + b"\0", lambda r: any(r.data[-2:]))
        return errors


def prepare_aborted(site):
    site.create(TOPIC, 500)


def fill_aborted(site):
    ((_, most),) = site.limit("aborted_transactions")
    with site.connect() as c:
        rounds = (Aborter(c, "runaway").write_and_abort(TOPIC, range(500)) for _ in range(int(2 * most) // 500))
        same({POLICY_VIOLATION}, next((errors - {0} for errors in rounds if errors != {0}), None), "errors in the end")


def aborted_transactions(ctx):
    partitions = range(500)
    with Site(ctx, 256 if ctx.long else 64, 1, {**CONFIG, "transaction.state.log.num.partitions": 1}) as site, site.bystanders():
        site.create("quiet", 1)
        co.wait_for_coordinators(site.nodes[0])
        prepare_aborted(site)
        fill_aborted(site)
        with site.connect() as c:
            same({0}, Aborter(c, "other").write_and_abort("quiet", [0]), "errors in another partition")
            same({0}, produce(c, TOPIC, partitions, batch.encode([b"x"])), "errors without a transaction")
        is_reported(site, "aborted_transactions", "problem")
        site.kill_and_start()
        with site.connect() as c:
            same({POLICY_VIOLATION}, Aborter(c, "runaway").write_and_abort(TOPIC, partitions), "errors after a restart")
            co.alter(site.nodes[0], {"sluice.aborted.transactions.max": 10**7})
            wait_until(lambda: Aborter(c, "runaway").write_and_abort(TOPIC, partitions) == {0}, PATIENCE, "a higher limit", step=0.1)


def aborted_offset_commits(ctx):
    """The ordinary group is in the same partition. The limit is lowered, since each abort takes several synced writes."""
    most, group = 30, "exactly-once"
    config = {**CONFIG, "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
    with Site(ctx, 256, 1, {**config, "sluice.aborted.transactions.max": most}) as site, site.bystanders():
        site.create(TOPIC, 1)
        co.wait_for_coordinators(site.nodes[0])
        with site.connect() as c:
            same(0, Aborter(c, "runaway").commit_offset(group, 7, commit=True), "error of the first commit")
            errors = [Aborter(c, "runaway").commit_offset(group, 8) for _ in range(2 * most)]
            same([0] * most + [co.NOT_AVAILABLE] * most, errors, "errors of TxnOffsetCommit")
        is_reported(site, "aborted_transactions", "problem")
        before = site.said().partition("so new ones are refused")[0]
        check("a limit is near: aborted_transactions" in before, "no warning came before the first refusal")
        check("loading again" not in site.said(), "a refusal has unloaded the coordinator")
        site.kill_and_start()
        co.wait_for_coordinators(site.nodes[0])
        with site.connect() as c:
            same(co.NOT_AVAILABLE, Aborter(c, "runaway").commit_offset(group, 9, commit=True), "error after a restart")
            Aborter(c, "runaway").begin()  # once the marker is written
            same(7, c.committed(group, TOPIC, 1)[0][0], "the offset after a refused commit")
            co.alter(site.nodes[0], {"sluice.aborted.transactions.max": 10**7})
            wait_until(lambda: not Aborter(c, "runaway").commit_offset(group, 10, commit=True), PATIENCE, "a higher limit", step=0.1)
            wait_until(lambda: c.committed(group, TOPIC, 1)[0][0] == 10, PATIENCE, "the new offset")


CASES = [aborted_offset_commits]
LONG_CASES = [segments, leader_epochs, aborted_transactions]
