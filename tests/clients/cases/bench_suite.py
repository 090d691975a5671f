"""`sluice bench suite` sizes its loads, announces their cost, notices whether retention deleted, and cleans up."""

import json
import re
import signal

from cases.bench_targets import bench, records, start, topics
from lib.results import check, same

LOADS = ["many producers", "fan-out", "transactions", "retention", "backlog", "rising rate"]
SHORT = ["--rounds", "1", "--warm", "0", "warmup.s=0", "partitions=2", "drain.s=60", "ramp.steps=2"]
BRIEF = [*SHORT, "duration.s=0.2", "rate=1000"]


def loads_of(out):
    return {load["name"]: load for load in json.loads(out)["loads"]}


def one_cluster(ctx, lazy):
    out, err = bench(ctx, "suite", "-b", lazy.bootstrap, *BRIEF, "-j", "-", "--between", "echo between runs")
    loads = loads_of(out)
    same(LOADS, list(loads), "loads")
    check(re.search(r"sizing the suite takes.*between runs.*the suite takes about.*many producers: round 1", err, re.S), err)
    fan_out, backlog, rising = (loads[name]["a"][0] for name in ("fan-out", "backlog", "rising rate"))
    same(10 * fan_out["totals"]["acked"], fan_out["totals"]["read"], "records that ten subscriptions read")
    check(backlog["plan"]["backlog"] > 0, "no backlog")
    same(backlog["plan"]["backlog"] + backlog["totals"]["acked"], backlog["totals"]["read"], "records read: the backlog, and the new ones")
    same([rising["plan"]["ramp.to"] / 2, rising["plan"]["ramp.to"]], [step["rate"] for step in rising["steps"]], "the steps' rates")
    warnings = " ".join(loads["retention"]["warnings"])
    check("deleted records in 0 of 1 rounds" in warnings and "log.retention.check.interval.ms" in warnings, warnings)
    if rising["plan"]["ramp.to"] == 1000:  # else the machine is slower than that
        check("capped by rate=1000" in out and "ends at the cap rate=1000" in out, f"no word of the cap: {out}")
    same([], topics(lazy), "topics afterwards")


def refusals(ctx, lazy):
    for words, status, text in ((["producers=3"], 2, "not a key of the suite"), (["-w", "omb-simple"], 2, "no mode or workload"),
                                (["--b-label", "x"], 2, "need two clusters"), (["--between", "false"], 1, "--between failed")):
        err = bench(ctx, "suite", lazy.bootstrap, *BRIEF, *words, status=status)[1]
        check(text in err, f"{words}: {err}")
    same([], topics(lazy), "topics afterwards")


def ends_early(ctx, lazy):
    out, err = bench(ctx, "suite", lazy.bootstrap, *BRIEF, "--estimate")
    check(not out and "the suite takes about" in err and "round 1" not in err, out + err)
    err = bench(ctx, "suite", lazy.bootstrap, *BRIEF, f"backlog={10**15}", status=1)[1]
    check("could fill the disks" in err, err)
    with start(ctx, "suite", lazy.bootstrap, *BRIEF) as p:
        check(any("round 1" in line for line in p.stderr), "no round")
        p.send_signal(signal.SIGINT)
        out = p.communicate(timeout=120)[0]
    check(p.returncode == 130 and "ended early" in out, f"status {p.returncode}: {out}")
    same([], topics(lazy), "topics afterwards")


def two_clusters(ctx, lazy):
    eager = ctx.broker({"log.retention.check.interval.ms": 20, "log.initial.task.delay.ms": 0}, name="eager")
    out, err = bench(ctx, "suite", eager.bootstrap, lazy.bootstrap, *SHORT, "duration.s=2", "rate=5000", "-j", "-", "--keep-topics",
                     "topic.config=segment.bytes=200000")
    loads = loads_of(out)
    for name in ("many producers", "fan-out", "retention", "backlog"):
        slower = min(map(int, re.search(r"A carried (\d+) records/s and B (\d+)", " ".join(loads[name]["warnings"])).groups()))
        rates = {loads[name][side][0]["plan"]["rate"] for side in "ab"}
        check(len(rates) == 1 and abs(min(rates) - min(slower / 2, 5000)) < 2, f"{name}: rates {rates} for a capacity of {slower}")
    warnings = " ".join(loads["retention"]["warnings"])
    check("Retention on A deleted" in warnings and "Warning: retention on B" in warnings, warnings)
    check(any(f["name"] == "backlog drained MB/s" for f in loads["backlog"]["figures"]), "no rate of draining")
    # Transactions have no rate, so their share of the estimate depends on the machine's load.
    paced = sum(records(lazy, load["b"][0]["plan"]["topic"]) for name, load in loads.items() if name != "transactions")
    announced = float(re.search(r"writes about ([\d.]+) GB", err)[1])
    check(paced * 1000 <= 1.1 * announced * 1e9, f"{paced} records of 1 KB, but {announced} GB were announced")
    eager.stop()


def run(ctx):
    if ctx.kind != "sluice":
        return
    lazy = ctx.broker({"log.retention.check.interval.ms": 3600000, "log.initial.task.delay.ms": 3600000}, name="lazy")
    ctx.results.run("bench_suite/one-cluster", lambda: one_cluster(ctx, lazy))
    ctx.results.run("bench_suite/refusals", lambda: refusals(ctx, lazy))
    if ctx.long:
        ctx.results.run("bench_suite/ends-early", lambda: ends_early(ctx, lazy))
        ctx.results.run("bench_suite/two-clusters", lambda: two_clusters(ctx, lazy))
    lazy.stop()
