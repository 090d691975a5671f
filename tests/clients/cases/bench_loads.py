"""`sluice bench` sends the load that was asked for: each topic is read back, after a fixed and after full rate."""

import contextlib
import itertools
import json
import random
import statistics
import struct
import threading
import time
import zlib
from collections import Counter

from lib import batch, wire
from lib.relay import Relay
from lib.results import check, same
from lib.wait import ever_longer, free_port, wait_until

from cases.bench_targets import bench, start
from cases.cli import Cli

CONFIG = {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 2}
RATES = {"fixed": "rate=50000", "full": "rate=0"}
SYNC_GROUP = 14
NUMBERS = itertools.count()
# The rate, subscriptions and batch size of each of the OpenMessaging Benchmark's workloads.
OMB = {
    "simple": (10_000, 1, 128 << 10),
    "1-topic-1-partition-1kb": (50_000, 1, 128 << 10),
    "1-topic-16-partitions-1kb": (50_000, 1, 128 << 10),
    "1-topic-100-partitions-1kb-4p-4c": (200_000, 1, 128 << 10),
    "100-topics-1-partition-1kb": (150_000, 3, 128 << 10),
    "backlog-1-topic-16-partitions-1kb": (100_000, 1, 128 << 10),
    **{f"max-rate-1-topic-1-partition-{size}": (0, 1, 1_000_000) for size in ("100b", "1kb", "64kb")},
}


def stored(broker, topic):
    """Yields the partition, the header and the bytes of each batch of records."""
    with wire.Connection(broker.host, broker.port) as c:
        for partition in range(len(c.metadata([topic]).topics[topic][1])):
            at, end = 0, c.list_offset(topic, partition, wire.LATEST)[2]
            while at < end:
                for head, raw in batch.batches(c.fetch(topic, partition, at)[-1]):
                    at = head.base_offset + head.count
                    if not head.attributes & 32:
                        yield partition, head, raw


class Load:
    """One run, on a topic of its own."""

    def __init__(self, ctx, broker, words):
        self.broker, self.topic = broker, f"load{next(NUMBERS)}"
        ends = ["duration.s=200" if "txn" in words else "duration.s=0", "warmup.s=0", "drain.s=60", "timeout.ms=60000"]
        self.result = json.loads(bench(ctx, "-q", "-j", "-", "-b", broker.bootstrap, *words.split(), f"topic={self.topic}", *ends)[0])

    def heads(self, suffix=""):
        return [head for _, head, _ in stored(self.broker, self.topic + suffix)]

    def records(self):
        """Pairs of a partition and a record."""
        return [(p, r) for p, head, raw in stored(self.broker, self.topic) for r in batch.decode_records(head, raw)]

    def by_due_time(self):
        """Pairs of a stamp's microseconds and the partition."""
        return sorted((struct.unpack_from(">q", r.value, 16)[0], p) for p, r in self.records())


def near(want, got, share, what):
    check(abs(got - want) <= share * want, f"{what}: {got}, and not {want} within {share:.0%}")


def check_keys(records, n, sizes):
    places = {(r.key, p) for p, r in records}
    same((n, n), (len({key for key, _ in places}), len(places)), "keys, and pairs of a key and a partition")
    same(sizes, {len(key) for key, _ in places}, "sizes of the keys")


def check_shares(records, weights, spread):
    """How long a sticky spread stays depends on the broker's speed."""
    counts = Counter(p for p, _ in records)
    for p, weight in enumerate(weights):
        near(len(records) * weight / sum(weights), counts[p], 0.5 if "sticky" in spread else 0.25, f"{spread}: records of partition {p}")


def keys(load, rand):
    for words, sizes in (("key.bytes=8-11 compression=gzip stamp=1", {8, 9, 10, 11}), ("key.bytes=2", {2}), ("key.bytes=1", {1})):
        n, shape = rand.randint(101, 200), f"partitions={rand.randint(2, 7)} producers={rand.randint(1, 3)}"
        check_keys(load(f"records={25 * n} keys={n} batch.bytes=1k {shape} {words}").records(), n, sizes)
    check_keys(load("records=500 keys=3 partitions=5 batch.bytes=1k").records(), 3, {16})
    many = load("records=5000 keys=1000000 key.bytes=10 partitions=3 batch.bytes=1k").records()
    near(5000, len({r.key for _, r in many}), 0.01, "keys out of a million")


def spreads(load, rand):
    for spread in ("zipf", "random", "round-robin", "sticky", "uniform-sticky"):
        n, keyed = rand.randint(3, 5), rand.choice(["", "key.bytes=8"])
        got = load(f"records=6000 partitions={n} batch.bytes=256 spread={spread} producers={rand.randint(1, 3)} {keyed}").records()
        same(6000, len(got), "records")
        check_shares(got, [1 / (p + 1) if spread == "zipf" else 1 for p in range(n)], spread)


def sizes(load, rand):
    percent = rand.randint(10, 20)
    got = load(f"records=5000 partitions=8 batch.bytes=2k record.bytes=10-49:{100 - percent},1500:{percent}").records()
    counts = Counter(len(r.value) for _, r in got)
    same(({*range(10, 50), 1500}, {None}), (set(counts), {r.key for _, r in got}), "sizes of the values, and keys")
    near(50 * percent, counts[1500], 0.15, "large values")


def values(load, rand):
    percent = rand.randint(10, 70)
    for words in ("", "key.bytes=8"):
        got = load(f"records=20 record.bytes=4000 compressible={percent} {words}").records()
        near(30 * (100 - percent) + 80, statistics.mean(len(zlib.compress(r.value)) for _, r in got), 0.1, "bytes of a compressed value")
    same(1, len({r.value for _, r in load("records=50 record.repeat=1").records()}), "different values")
    a, b, c = ([r[2:] for _, r in load(f"records=20 key.bytes=8 seed={seed}").records()] for seed in (5, 5, 6))
    check(a == b != c, "the seed does not decide the records")


def batches(load, rand):
    for words in ("", "key.bytes=8"):
        size, producers = rand.randint(1024, 3000), rand.randint(2, 4)
        run = load(f"records=2000 batch.bytes={size} request.bytes={2 * size} linger.ms=60000 partitions=3 producers={producers} {words}")
        heads = run.heads()
        same((2000, producers), (sum(h.count for h in heads), len({h.pid for h in heads})), "records and producers")
        check(max(h.length + 12 for h in heads) <= size, "a batch exceeds batch.bytes")
        full = sum(h.length + 12 > size - 60 for h in heads)
        check(len(heads) - full <= 3 * producers, f"only {full} of {len(heads)} batches are full")
        check(run.result["produced"]["requests"] >= full / 2, f"requests of {full} full batches: {run.result['produced']}")
    codec = rand.randint(1, 4)
    run = load(f"records=600 topics=2 batch.bytes=1k idempotence=0 compression={batch.CODECS[codec]}")
    for suffix in ("-0", "-1"):
        same({(-1, codec)}, {(h.pid, h.attributes) for h in run.heads(suffix)}, "producer ids and codecs")
        near(300, sum(h.count for h in run.heads(suffix)), 0.1, "records of a topic")


def arrivals(ctx, broker):
    def gaps(words):
        due = Load(ctx, broker, f"produce stamp=1 record.bytes=24 records=2000 rate=10000 {words}").by_due_time()
        return [b[0] - a[0] for a, b in itertools.pairwise(due)]

    same({100}, set(gaps("producers=2")), "microseconds between records")
    same({100: 1996, 10100: 3}, Counter(gaps("pause.every.s=0.05 pause.s=0.01")), "the same with pauses")
    poisson = gaps("arrival=poisson")
    near(100, statistics.mean(poisson), 0.1, "the mean of Poisson gaps")
    near(100, statistics.stdev(poisson), 0.15, "their deviation")


def transactions(ctx, broker):
    words = "txn transactors=4 partitions=3 record.bytes=10 txn.records=10 key.bytes=8 keys=90"
    bench(ctx, "-b", broker.bootstrap, *words.split(), "txn.partitions=1", "acks=1", "duration.s=0.1", status=2)
    got = Load(ctx, broker, f"{words} txn.partitions=1 records=2400 spread=zipf").records()
    same(2400, len(got), "records")
    check_keys(got, 90, {8})
    check_shares(got, [6, 3, 2], "zipf")
    got = Load(ctx, broker, f"{words} txn.partitions=3 records=240 spread=random").records()
    same({0: 80, 1: 80, 2: 80}, Counter(p for p, _ in got), "records of each partition")
    got = Load(ctx, broker, f"{words} txn.partitions=3 records=240 keys=2").records()
    same({(0, 0): 80, (1, 1): 80, (2, 0): 80}, Counter((p, int(r.key)) for p, r in got), "partitions and their keys, of only two")


def stated_defaults(ctx, broker):
    for words, want in (("produce", "sticky"), ("produce rate=100", "round-robin"), ("produce spread=round-robin", "round-robin")):
        same(want, Load(ctx, broker, f"{words} records=1").result["plan"]["spread"], f"the spread of {words}")
    page, words = ctx.tmp / "compared.html", "produce keys=5 records=5 duration.s=0 drain.s=60 --rounds 1 --warm 0 -q"
    bench(ctx, "compare", broker.bootstrap, broker.bootstrap, *words.split(), "--html", page)
    check("key.bytes=16 keys=5 spread=sticky" in page.read_text(), "the comparison lists other settings")


def refusals(ctx, broker):
    foreign = ctx.tmp / "workload.yaml"
    foreign.write_text("name: mine\npartitionsPerTopic: 16\n")
    for words, remedy in ((["produce", "keys=257", "key.bytes=1"], "raise key.bytes"),
                          (["e2e", "commit.records=1"], "group=NAME"), (["-w", foreign], "omb-*")):  # fmt: skip
        err = bench(ctx, "-b", broker.bootstrap, *words, "records=1", status=2)[1]
        check(remedy in err, f"{words}: {err}")
    share = ["-b", broker.bootstrap, "producers=0", "consumers=2", "generators=4", "generator=3", "start=@1000000000"]
    for load, too_few in (("omb-simple subscriptions=2", True), ("omb-100-topics-1-partition-1kb topics=2", False)):
        err = bench(ctx, "-w", *load.split(), *share, status=1)[1]
        check("had passed" in err and too_few == ("no groups" in err), f"{load}: {err}")
    small = "request.bytes=512k -w omb-max-rate-1-topic-1-partition-1kb records=600 consumers=0"
    same(512 << 10, Load(ctx, broker, small).result["plan"]["batch.bytes"], "a built-in workload's batches in small requests")
    check("above request.bytes" in bench(ctx, "-b", broker.bootstrap, *small.split(), "batch.bytes=1m", status=2)[1], "no reason")
    err = bench(ctx, "-b", broker.bootstrap, "produce", "keys=257", "key.bytes=1-9", "records=1", "duration.s=0", "drain.s=60")[1]
    check("fewer than keys=257" in err, f"no warning of short keys: {err}")


def omb_traffic(ctx, broker):
    run = Load(ctx, broker, "-w omb-1-topic-16-partitions-1kb records=2000")
    stays = [len(list(records)) for _, records in itertools.groupby(p for _, p in run.by_due_time())]
    check(len(stays) > 3 and min(stays[:-1]) * 1034 >= 128 << 10, f"records in a row to one partition: {stays[:20]}")
    for name, want in OMB.items():
        smaller = "topics=4 producers=4 consumers=4" if "100-topics" in name else "partitions=4"
        result = Load(ctx, broker, f"-w omb-{name} records=8 heartbeat.ms=50 {smaller}").result
        same(want, tuple(result["plan"][key] for key in ("rate", "subscriptions", "batch.bytes")), name)
        same(8 * want[1], result["totals"]["read"], f"{name}: records read")
        check(result["groups"]["commits"] > 0, f"{name}: {result['groups']}")
    same([], Cli(ctx, broker.bootstrap).rows("group", "list"), "groups that are left")
    same(5, Load(ctx, broker, "-w omb-simple records=5 consumers=0").result["totals"]["acked"], "records without consumers")
    Load(ctx, broker, "-w omb-max-rate-1-topic-1-partition-1kb records=1100 consumers=0 compressible=0 compression=snappy")


def omb_commits(ctx):
    """Each topic has its groups, and their commits do not wait for each other."""
    port = free_port()
    broker = ctx.broker({**CONFIG, "advertised.listeners": f"PLAINTEXT://127.0.0.1:{port}"}, name="relayed")
    apis, groups, listed, delayed = [], [], threading.Lock(), threading.Lock()

    def before(api):
        apis.append(api)
        if api == wire.PRODUCE and listed.acquire(blocking=False):
            groups.extend(Cli(ctx, broker.bootstrap).rows("group", "list"))
        if api == wire.OFFSET_COMMIT and delayed.acquire(blocking=False):
            time.sleep(0.2)

    with contextlib.closing(Relay(port, broker.port)) as relay:
        relay.before = before
        result = Load(ctx, broker, "-w omb-100-topics-1-partition-1kb topics=2 producers=2 consumers=2 records=20 commit.records=1").result
        wait_until(lambda: apis.count(wire.OFFSET_COMMIT) == 60, 60, "a commit for each poll")
        same(6, len(groups), "groups")
        check(wire.OFFSET_FETCH not in apis[apis.index(wire.PRODUCE) :], "the load began before all members had their partitions")
        check(result["groups"]["commit_max_s"] >= 0.2, f"the slow commit is not reported: {result['groups']}")
        run = Load(ctx, broker, "-w omb-simple partitions=1 records=1200 linger.ms=60000 record.bytes=24 group=named")
    same(3, run.result["groups"]["commits"], "commits for one batch of 1,200 records")
    with wire.Connection(broker.host, broker.port) as c:
        same(([1200], 0), c.committed("named", run.topic, 1), "the committed offset")
    broker.stop()


def omb_joins(ctx):
    """The delay of a new group's first rebalance is in no measurement."""
    port = free_port()
    config = {**CONFIG, "advertised.listeners": f"PLAINTEXT://127.0.0.1:{port}", "group.initial.rebalance.delay.ms": 500}
    broker, apis = ctx.broker(config, name="delaying"), []
    with contextlib.closing(Relay(port, broker.port)) as relay:
        relay.before = apis.append
        for seconds in ever_longer(1.5, "a group that is ready at its start"):
            apis.clear()
            words = f"-w omb-simple records=5 warmup.s=0 start=@{int((time.time() + seconds) * 1000)}"
            with start(ctx, "-b", broker.bootstrap, *words.split()) as p:
                p.communicate(timeout=240)
            if not p.returncode and SYNC_GROUP in apis[: apis.index(wire.PRODUCE)]:
                break
        check("groups" not in Load(ctx, broker, "-w omb-simple records=5 from=earliest").result, "old records wait for a group")
    broker.stop()


def drawn(ctx, broker, test, rate):
    for seed in range(3 if ctx.long else 1):
        test(lambda words, s=seed: Load(ctx, broker, f"produce record.bytes=24 seed={s} {rate} {words}"), random.Random(f"{seed} {rate}"))


def run(ctx):
    broker = ctx.broker(CONFIG)
    for test, (name, rate) in itertools.product((keys, spreads, sizes, values, batches), RATES.items()):
        ctx.results.run(f"bench_loads/{test.__name__}-at-{name}-rate", lambda t=test, r=rate: drawn(ctx, broker, t, r))
    for test in (arrivals, transactions, stated_defaults, refusals, omb_traffic):
        ctx.results.run(f"bench_loads/{test.__name__.replace('_', '-')}", lambda t=test: t(ctx, broker))
    broker.stop()
    ctx.results.run("bench_loads/omb-commits", lambda: omb_commits(ctx))
    ctx.results.run("bench_loads/omb-joins", lambda: omb_joins(ctx))
