"""Clients that make a segment of every batch, or abort every transaction."""

import itertools
import struct

from lib import batch, wire
from lib import coordinators as co
from lib.bulk import array
from lib.flood import PATIENCE, Site
from lib.results import check, same
from lib.wait import wait_until

from .metadata import CONFIG, POLICY_VIOLATION, is_reported

TOPIC, TRANSACTIONAL = "flooded", 0x10


def produce(c, topic, partitions, records, transactional_id=None):
    """The same batch to each partition. Returns the errors."""
    parts = array([struct.pack(">ii", p, len(records)) + records for p in partitions])
    head = wire.string(transactional_id) + struct.pack(">hi", -1, PATIENCE * 1000)
    r = c.call(wire.PRODUCE, 7, head + array([wire.string(topic) + parts]))
    r.take(4 + len(wire.string(topic)) + 4)
    return {error for _, error in struct.iter_unpack(">ih24x", r.data[r.at : -4])}


def segments(ctx):
    partitions, times = range(50), itertools.count(1, 10)

    def write(topic, rounds):
        with site.connect() as c:
            for _ in range(rounds):
                same({0}, produce(c, topic, partitions, batch.encode([b"x"], timestamp=next(times))), "errors of Produce")

    with Site(ctx, 256 if ctx.long else 64, 1, {**CONFIG, "log.roll.ms": 1, "log.retention.ms": -1}) as site, site.bystanders():
        node = site.nodes[0]
        co.alter(node, {"segment.ms": 10**9}, "ordinary")
        site.create(TOPIC, len(partitions))
        ((_, most),) = site.limit("segments")
        rounds = int(1.3 * most) // len(partitions)
        write(TOPIC, rounds)
        is_reported(site, "segments", "warning")
        check(f"overridden partition={TOPIC}-" in site.said(), "the log does not name the partition")
        site.kill_and_start()
        write(TOPIC, 10)
        count = len(node.segments(TOPIC))
        check(0.9 * most < count < 1.1 * most, f"{count} segments, at a limit of {most}")
        with site.connect() as c:
            for p in partitions:
                same(rounds + 10, c.list_offset(TOPIC, p, wire.LATEST)[2], f"the end of partition {p}")
        co.alter(node, {"sluice.segments.max": 10**6})
        wait_until(lambda: write(TOPIC, 1) or len(node.segments(TOPIC)) > count, PATIENCE, "rolls under a higher limit")


class Aborter:
    def __init__(self, c, name):
        self.c, self.name = c, name

    def call(self, key, body, error_of):
        """Repeats it while the last transaction is ending."""
        wait_until(lambda: not error_of(self.c.call(key, 1, body)), PATIENCE, f"success of API {key}", step=0.002)

    def write_and_abort(self, topic, partitions):
        """Returns the errors of the Produce."""
        _, pid, epoch = wait_until(lambda: not (got := self.c.init_producer_id(self.name))[0] and got, PATIENCE, "an epoch", step=0.002)
        me = wire.string(self.name) + struct.pack(">qh", pid, epoch)
        self.call(24, me + array([wire.string(topic) + array([struct.pack(">i", p) for p in partitions])]), lambda r: any(r.data[-2:]))
        errors = produce(self.c, topic, partitions, batch.encode([b"x"], 0, pid, epoch, 0, attributes=TRANSACTIONAL), self.name)
        self.call(26, me + b"\0", lambda r: any(r.data[-2:]))
        return errors


def aborted_transactions(ctx):
    partitions = range(500)
    with Site(ctx, 256 if ctx.long else 64, 1, {**CONFIG, "transaction.state.log.num.partitions": 1}) as site, site.bystanders():
        site.create(TOPIC, len(partitions))
        site.create("quiet", 1)
        co.wait_for_coordinators(site.nodes[0])
        ((_, most),) = site.limit("aborted_transactions")
        with site.connect() as c:
            rounds = (Aborter(c, "runaway").write_and_abort(TOPIC, partitions) for _ in range(int(2 * most) // len(partitions)))
            same({POLICY_VIOLATION}, next((errors - {0} for errors in rounds if errors != {0}), None), "errors in the end")
            same({0}, Aborter(c, "other").write_and_abort("quiet", [0]), "errors in another partition")
            same({0}, produce(c, TOPIC, partitions, batch.encode([b"x"])), "errors without a transaction")
        is_reported(site, "aborted_transactions", "problem")
        site.kill_and_start()
        with site.connect() as c:
            same({POLICY_VIOLATION}, Aborter(c, "runaway").write_and_abort(TOPIC, partitions), "errors after a restart")
            co.alter(site.nodes[0], {"sluice.aborted.transactions.max": 10**7})
            wait_until(lambda: Aborter(c, "runaway").write_and_abort(TOPIC, partitions) == {0}, PATIENCE, "a higher limit", step=0.1)


CASES = []
LONG_CASES = [segments, aborted_transactions]
