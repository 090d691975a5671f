"""A client that makes a new producer for each request, and writes once to every partition with it."""

import itertools
import operator
import struct
import time

from lib import batch, release, wire
from lib import coordinators as co
from lib.flood import PATIENCE, Site
from lib.results import check, same
from lib.wait import wait_until

TOPIC, PARTITIONS = "flooded", 60
NOT_ENOUGH_REPLICAS, ELSEWHERE = 19, {3, 6}
LIMIT, EVICTED, REFUSED = "producer_entries", "sluice_producer_entries_evicted_total", "sluice_new_producer_refusals_total"
KEY = "sluice.producer.entries.max"
HOUR_MS = 3_600_000
IN_FLIGHT = 10  # producers


class Flood:
    """Remembers which producer has which offset."""

    def __init__(self, site):
        self.site, self.ids = site, itertools.count(10**9)
        self.stored = [{} for _ in range(PARTITIONS)]
        site.create(TOPIC, PARTITIONS)

    @staticmethod
    def records(pid, skew_ms=0):
        return batch.encode([b"x"], pid=pid, epoch=0, sequence=0, timestamp=int(time.time() * 1000) + skew_ms)

    @staticmethod
    def request(partitions, records):
        body = wire.string(None) + struct.pack(">hii", -1, PATIENCE * 1000, 1) + wire.string(TOPIC) + struct.pack(">i", len(partitions))
        return body + b"".join(struct.pack(">ii", p, len(records)) + records for p in partitions)

    def response(self, r, pid):
        """Returns how many partitions have refused the producer."""
        r.take(4 + len(wire.string(TOPIC)) + 4)
        refused = 0
        for partition, error, offset in struct.iter_unpack(">ihq16x", r.data[r.at : -4]):
            check(error in (0, NOT_ENOUGH_REPLICAS, *ELSEWHERE), f"error {error} of a new producer")
            refused += error == NOT_ENOUGH_REPLICAS
            if not error:
                self.stored[partition][offset] = pid
        return refused

    def run(self, producers, skew_ms=0):
        """Ends early, with True, when all partitions refuse a producer."""
        leaders = wait_until(lambda: len(found := self.site.leaders(TOPIC)) == PARTITIONS and found, PATIENCE, "the leaders")
        led = {self.site.connect(node, "runaway-1"): [p for p in leaders if leaders[p] is node] for node in set(leaders.values())}
        try:
            for _ in range(producers // IN_FLIGHT):
                made = {pid: self.records(pid, skew_ms) for pid in itertools.islice(self.ids, IN_FLIGHT)}
                sent = [(c, c.send(wire.PRODUCE, 7, self.request(led[c], made[pid])), pid) for pid in made for c in led]
                if sum(self.response(c.receive(number), pid) for c, number, pid in sent) == IN_FLIGHT * PARTITIONS:
                    return True
            return False
        finally:
            for c in led:
                c.close()

    def at_leader(self, partition, ask):
        def attempt():
            with self.site.connect(self.site.leaders(TOPIC).get(partition)) as c:
                answer = ask(c)
            return not answer.error and answer

        return wait_until(attempt, PATIENCE, f"the leader of partition {partition}")

    def verify(self):
        """Every acknowledged record is there, and each partition still knows its newest producer."""
        for partition, stored in enumerate(self.stored):
            found, last = {}, max(stored)
            while len(found) <= last:
                got = self.at_leader(partition, operator.methodcaller("fetch", TOPIC, partition, len(found)))
                found.update((header.base_offset, header.pid) for header, _ in batch.batches(got.records))
            check(found == stored, f"partition {partition} has {len(found)} records, and {len(stored)} were acknowledged")
            last = max(stored, key=stored.get)
            again = self.at_leader(partition, operator.methodcaller("produce", TOPIC, partition, self.records(stored[last])))
            same(last, again.base_offset, f"offset of a duplicate in partition {partition}")


def admits_elsewhere(site):
    site.create("quiet", 1)
    with site.connect(site.leaders("quiet")[0]) as c:
        wait_until(lambda: c.list_offset("quiet", 0, wire.LATEST)[0] == 0, PATIENCE, "the new partition")
        same({0}, {c.produce("quiet", 0, Flood.records(pid)).error for pid in range(10)}, "errors of new producers in another partition")


def admits_returning(site):
    """An idempotent producer goes on with its sequence, and a transactional one with its epoch."""
    with site.connect(site.leaders(TOPIC)[0]) as c:
        for pid, epoch, sequence in ((10**8, 0, 7), (10**8 + 1, 7, 0)):
            done = c.produce(TOPIC, 0, batch.encode([b"x"], pid=pid, epoch=epoch, sequence=sequence))
            same(0, done.error, "error of a producer that returns")
            yield done.base_offset, pid


def ends_in_refusals(ctx, limit_mib, nodes, skew_ms=0):
    with Site(ctx, limit_mib, nodes) as site, site.bystanders() as ordinary:
        flood = Flood(site)
        check(flood.run(limit_mib * 200, skew_ms), "the flood was never refused")
        flood.stored[0].update(admits_returning(site))
        ordinary.advance()
        admits_elsewhere(site)
        wait_until(lambda: all(1 <= used / most < 1.5 for used, most in site.limit(LIMIT)), PATIENCE, "the gauges to show the limit")
        check(site.total(REFUSED), "no refusal was counted")
        same(0, site.total(EVICTED), "entries that were evicted, though none was idle")
        for words in ("producer entries are near their limit", "new producers are refused", "client_id=runaway-1"):
            check(words in site.said(), f"the log does not say {words!r}")
        site.kill_and_start()
        flood.verify()
        check("have been evicted to start" not in site.said(), "young entries were evicted")


def refused(ctx):
    ends_in_refusals(ctx, 256 if ctx.long else 64, 1)


def refused_with_old_timestamps(ctx):
    """A client's clock does not make its entries idle."""
    ends_in_refusals(ctx, 64, 1, -HOUR_MS)


def refused_by_three_nodes(ctx):
    ends_in_refusals(ctx, 256, 3)


def the_key_is_dynamic(ctx):
    with Site(ctx, 48, 1, {KEY: 1600}) as site, site.bystanders():
        flood = Flood(site)
        check(flood.run(100), "the flood was never refused")
        same(1600, 1 + sum(map(len, flood.stored)), "entries, with the ordinary producer's")
        flood.stored[0].update(admits_returning(site))
        for most in (3200, 800):
            co.alter(site.nodes[0], {KEY: most})
            wait_until(lambda n=most: site.limit(LIMIT)[0][1] == n, PATIENCE, "the new limit")
            check(flood.run(100), "the flood was never refused")
            same(3200, 1 + sum(map(len, flood.stored)), "entries, with the ordinary producer's")
        site.kill_and_start()
        flood.verify()
        same(([(3200, 800)], 0), (site.limit(LIMIT), site.total(EVICTED)), "the gauges and evictions after a restart")


def backfill_is_retried(ctx):
    """At the limit, a start forgets no producer for its old timestamps. New producers then take the room of the oldest."""
    with Site(ctx, 48, 1, {KEY: 1600}) as site:
        site.start()
        flood = Flood(site)
        check(flood.run(100, -HOUR_MS), "the flood was never refused")
        site.kill_and_start()
        for partition, stored in enumerate(flood.stored):
            again = flood.at_leader(partition, operator.methodcaller("produce", TOPIC, partition, flood.records(stored[0], -HOUR_MS)))
            same(0, again.base_offset, f"offset of the oldest producer's retry in partition {partition}")
        same(0, site.total(EVICTED), "evictions")
        flood.at_leader(0, operator.methodcaller("produce", TOPIC, 0, flood.records(next(flood.ids))))
        for partition, stored in enumerate(flood.stored):
            last = max(stored)
            again = flood.at_leader(partition, operator.methodcaller("produce", TOPIC, partition, flood.records(stored[last], -HOUR_MS)))
            same(last, again.base_offset, f"offset of the newest producer's retry in partition {partition}")


def opens_above_the_limit(ctx, writer, limit_mib, producers, skew_ms, clean):
    """`writer`: the build that makes the directory, without a limit."""
    with Site(ctx, limit_mib) as site:
        node = site.nodes[0]
        limited = node.binary, node.wrapper, node.config
        node.binary, node.wrapper = writer / "sluiced", []
        node.config = {**node.config, **({KEY: 10**7} if writer == ctx.build else {})}
        with site.bystanders():
            flood = Flood(site)
            check(not flood.run(producers, skew_ms), "the flood was refused")
            (node.stop if clean else node.kill)()
            node.binary, node.wrapper, node.config = limited
            node.start()
            flood.verify()
            ((used, most),) = site.limit(LIMIT)
            same(not skew_ms, "have been evicted to start" in site.said(), "whether the log warns of young entries")
            check(used < (most + 1 if skew_ms else producers * PARTITIONS) and site.total(EVICTED), f"{used} entries of {most} were loaded")
            site.kill_and_start()
            flood.verify()


def idle_entries_go_at_startup(ctx):
    opens_above_the_limit(ctx, ctx.build, 64, 1500, -HOUR_MS, clean=True)


def young_entries_go_at_startup(ctx):
    opens_above_the_limit(ctx, ctx.build, 48, 1000, 0, clean=False)


def directory_of_the_last_release(ctx):
    """That release cannot start with so many entries in this memory."""
    opens_above_the_limit(ctx, release.build_of(release.LAST_WITHOUT_LIMITS, ctx.deps), 256, 20_000, 0, clean=False)


CASES = [refused, the_key_is_dynamic, backfill_is_retried, idle_entries_go_at_startup]
LONG_CASES = [refused_with_old_timestamps, young_entries_go_at_startup, refused_by_three_nodes, directory_of_the_last_release]
