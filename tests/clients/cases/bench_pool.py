"""A compressed load of `sluice bench` comes from a pool: its topic is read back, and its end-to-end times are those of each record."""

import json
import statistics
import time
import zlib

from lib import batch, wire
from lib.results import check, same

from cases.bench_loads import Load, near
from cases.bench_targets import bench, start

CONFIG = {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 2}


def pooled(result):
    produced = result["produced"]
    same(0, sum(result["faults"].values()) + sum(result["faults_after_end"].values()), f"faults: {result['faults']}")
    return produced["pooled_batches"] > 0 and produced["pooled_batches"] == produced["batches"]


def batches_repeat(ctx, broker):
    """6 MB are more than a pool."""
    for rate in ("rate=0", "rate=20000 linger.ms=2"):
        words = "produce records=5200 record.format=json record.bytes=300-2000 key.bytes=16 compression=gzip batch.bytes=16k"
        run = Load(ctx, broker, f"{words} partitions=3 producers=2 {rate}")
        records = run.records()
        check(pooled(run.result), f"{rate}: {run.result['produced']}")
        same(5200, len(records), "records")
        check(all(int(r.key) % 3 == p and json.loads(r.value) for p, r in records), "a key is in another partition")
        near(1150, statistics.mean(len(r.value) for _, r in records), 0.05, "the mean size")
        check(1000 < len({r.value for _, r in records}) <= (5200 if "linger" in rate else 4200), f"{rate}: different values")


def json_of_any_size(ctx, broker):
    run = Load(ctx, broker, "produce records=3000 record.format=json record.bytes=1-500 rate=50000 stamp=1")
    records = [r for _, r in run.records()]
    check(all(json.loads(r.value) and r.headers for r in records), "a record lacks its stamp")
    check({*range(1, 501)} >= {len(r.value) for r in records} >= {1, 10, 11, 12, 500}, "sizes of the values")
    text = b"".join(r.value for r in records)
    check(2.5 < len(text) / len(zlib.compress(text)) < 6, "JSON compresses unlike real JSON")


def each_record_has_its_time(ctx, broker):
    """The one batch leaves with its last record. The first was due 450 ms earlier, and is as much later at a consumer."""
    words = "e2e compression=lz4 rate=20 records=10 linger.ms=60000"
    loads = {"": True, "idempotence=0": True, "topic.config=compression.type=gzip": True,
             "topic.config=message.timestamp.type=LogAppendTime": False}  # fmt: skip
    for more, has_pool in loads.items():
        run = Load(ctx, broker, f"{words} {more}")
        times = run.result["e2e_us"]
        same((has_pool, 10), (pooled(run.result), times["count"]), f"{more}: a pool, and times")
        same([10], [head.count for head in run.heads()], "batches")
        near(225_000, times["max"] - times["mean"], 0.001, f"{more}: microseconds from the mean to the maximum")
        check(times["max"] >= 450_000, f"{more}: {times}")
    for rate in ("rate=5000 linger.ms=3", "rate=0"):
        result = Load(ctx, broker, f"e2e compression=lz4 records=500 producers=2 subscriptions=3 threads=2 {rate}").result
        same((True, 1500), (pooled(result), result["e2e_us"]["count"]), f"{rate}: a pool, and the times of three readers")


def rebuilt_batches_count_from_their_first_record(ctx, broker):
    """Without a producer id, a batch that the broker compresses anew is not recognised."""
    words = "e2e compression=lz4 rate=20 records=10 linger.ms=60000 idempotence=0 topic.config=compression.type=gzip"
    times = Load(ctx, broker, words).result["e2e_us"]
    check(times["count"] == 10 and times["mean"] >= 450_000, f"times below the true ones: {times}")


def a_ramp_has_its_topics_to_itself(ctx, broker):
    """An earlier run creates them, which must not rule the pool out."""
    words = "e2e ramp compression=lz4 idempotence=0 acks=1 pool=1 ramp.to=200 ramp.step.s=0.5 ramp.p99.ms=60000 --warm=0 --rounds=1"
    with start(ctx, "-q", "-j", "-", "-b", broker.bootstrap, *words.split(), "drain.s=60") as p:
        out, err = p.communicate(timeout=300)
    check(p.returncode in (0, 4) and json.loads(out)["produced"]["pooled_batches"], f"status {p.returncode}: {err}")


def other_producers_do_not_count(ctx, broker):
    words = ["-q", "-j", "-", "-b", broker.bootstrap, "e2e", "topic=shared", "compression=lz4", "drain.s=60", "timeout.ms=60000"]
    words += ["rate=20", "records=20", "duration.s=0", "warmup.s=0"]
    bench(ctx, "-q", "-b", broker.bootstrap, "produce", "topic=shared", "records=1")
    for idempotence in (1, 0):
        with start(ctx, *words, f"idempotence={idempotence}") as p, wire.Connection(broker.host, broker.port) as c:
            while p.poll() is None:
                same(0, c.produce("shared", 0, batch.encode([b"other"])).error, "error of the other producer")
                time.sleep(0.05)
            result = json.loads(p.stdout.read())
        same((0, 20), (p.returncode, result["e2e_us"]["count"]), f"idempotence={idempotence}: status, and end-to-end times")
        same(bool(idempotence), result["produced"]["pooled_batches"] > 0, f"idempotence={idempotence}: a pool")


def new_records(ctx, broker):
    for more in ("pool=0", "keys=1000", "key.bytes=8 topic.config=cleanup.policy=compact", "stamp=1"):
        run = Load(ctx, broker, f"produce compression=gzip records=5 {more}")
        same(0, run.result["produced"]["pooled_batches"], f"{more}: batches from a pool")
    common = ["-b", broker.bootstrap, "topic=refused", "records=1"]
    out, _ = bench(ctx, *common, "produce", "compression=zstd", "keys=1000", "pool=1", "drain.s=60")
    check("100 % of the batches came from a pool" in out, out)
    err = bench(ctx, *common, "e2e", "compression=lz4", "verify=records", "pool=1", status=1)[1]
    check("pool=1, but verify=records" in err, err)


def run(ctx):
    broker = ctx.broker(CONFIG)
    tests = (batches_repeat, json_of_any_size, each_record_has_its_time, rebuilt_batches_count_from_their_first_record)
    for test in (*tests, a_ramp_has_its_topics_to_itself, other_producers_do_not_count, new_records):
        ctx.results.run(f"bench_pool/{test.__name__.replace('_', '-')}", lambda t=test: t(ctx, broker))
    broker.stop()
