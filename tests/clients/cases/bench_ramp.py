"""`sluice bench ramp` searches, confirms and cleans up. How close it comes to a known limit is timed, and left to perf/limits."""

import json
import shutil
import signal
import subprocess

from lib.bench_status import NOT_VALID
from lib.results import Unavailable, check, same
from lib.wait import ever_longer, wait_until

from cases.bench_loads import CONFIG
from cases.bench_targets import bench, start, topics

SHORT = ["--warm=0", "--rounds=1", "partitions=2", "ramp.step.s=0.5", "ramp.round.s=0.5"]
LENIENT = [*SHORT, "ramp.p99.ms=60000", "drain.s=60"]


def sluice(ctx, broker, *args):
    return subprocess.run([ctx.build / "sluice", *args, "-b", broker.bootstrap], capture_output=True, text=True, check=True).stdout


def nothing_is_left(ctx, broker):
    wait_until(lambda: not topics(broker), 60, "the deletion of the topics")
    check("bench" not in sluice(ctx, broker, "group", "list"), "groups are left")


def ramp(ctx, *args):
    """The exit status, the JSON, standard output and standard error."""
    file = ctx.tmp / "ramp.json"
    file.unlink(missing_ok=True)
    with start(ctx, *args, "-j", file) as p:
        out, err = p.communicate(timeout=1000)
    check(file.exists(), f"no result of {args}: {err}")
    return p.returncode, json.loads(file.read_text()), out, err


def up_to(ctx, rate, *args):
    """A search that reaches ramp.to on each side. Its steps grow until a crowded machine carries that rate."""
    for seconds in ever_longer(0.5, f"a search that reaches {rate}"):
        status, r, out, err = ramp(ctx, *args, *LENIENT, f"ramp.from={rate}", f"ramp.to={rate}", f"ramp.step.s={seconds}",
                                   f"ramp.round.s={seconds}")  # fmt: skip
        check(status in (0, 3, NOT_VALID), f"status {status}: {err}")
        if all(r["capacity"][side]["rate"] == rate for side in "ab" if side in r["capacity"]):
            break
    return status, r, out, err


def two_clusters(ctx, broker):
    status, r, out, err = up_to(ctx, 200, "compare", broker.bootstrap, broker.bootstrap, "ramp", f"--a-pids={broker.pid}")
    c, plan = r["capacity"], r["loads"][0]["a"][0]["plan"]
    same((0, None, None, True), (status, c["ratio"], c["winner"], c["end_to_end"]), "two lower bounds")
    same(("ramp.to", True, 200), (c["b"]["limit"], c["b"]["at_least"], c["b"]["unbounded_rate"]), "B")
    same(["warm", "search", "confirm"], list(dict.fromkeys(step["phase"] for step in c["a"]["steps"])), "phases")
    same(("lz4", "json", 3, "16"), tuple(plan[k] for k in ("compression", "record.format", "subscriptions", "key.bytes")), "the load")
    check(c["a"]["typical"]["batch_bytes"] > 0 and c["a"]["typical"]["cost"] != c["b"]["typical"]["cost"], f"A's round: {c['a']}")
    check(" ".join(c["summary"].split()) in " ".join(out.split()) and "at least 200" in c["summary"], out)
    first = err.splitlines()[:2]
    check(", and at most 15 minutes" in first[0] and "writes about" in first[1], err)
    nothing_is_left(ctx, broker)


def one_cluster_keeps_its_json(ctx, broker):
    status, r, out, _ = up_to(ctx, 200, "-b", broker.bootstrap, "e2e", "ramp", "group=bench-g", "--require=ramp.records_per_s>200")
    same((3, 200, 200, True), (status, r["ramp_records_per_s"], r["steps"][-1]["rate"], r["steps"][-1]["good"]), "the result")
    check(r["produced"]["records"] and not r["bounds"][0]["passed"] and "FAILED" in out, out)
    nothing_is_left(ctx, broker)


def an_existing_topic_stays(ctx, broker):
    sluice(ctx, broker, "topic", "create", "mine", "--partitions", "3")
    words = ["ramp", "create=0", "topic=mine", "consumers=0", "ramp.from=100", "ramp.to=100"]
    words += [word for word in LENIENT if word != "partitions=2"]
    _, r, out, _ = ramp(ctx, "-b", broker.bootstrap, *words)
    same(("mine", ["mine"]), (r["plan"]["topic"], topics(broker)), "the topic")
    check("3 partitions" in out and "48 partitions" not in out, out)
    sluice(ctx, broker, "topic", "delete", "mine", "--yes")


def commits_and_transactions(ctx, broker):
    for words, unit in (("commit ramp committers=2 groups=4", "offsets"), ("ramp txn transactors=4 txn.partitions=2", "transactions")):
        status, r, _, _ = up_to(ctx, 20, "-b", broker.bootstrap, *words.split())
        same((0, f"{unit}_per_s"), (status, r["capacity"]["unit"]), words)
        check(r["totals"]["acked"] <= 2 * (20 * r["capacity"]["round_s"] + 4), f"{words} was not paced: {r['totals']}")
        nothing_is_left(ctx, broker)


def a_slow_consumer_sustains_nothing(ctx, broker):
    """Its fetch waits a minute for more bytes than a step writes. The producer is not held up."""
    slow = ["fetch.min.bytes=1m", "fetch.wait.ms=60000", "drain.s=0.2"]
    status, r, _, _ = ramp(ctx, "-b", broker.bootstrap, "e2e", "ramp", *LENIENT, *slow, "ramp.from=50", "ramp.to=50")
    a = r["capacity"]["a"]
    same((NOT_VALID, 0, None), (status, r["ramp_records_per_s"], a["rate"]), "the result")
    check(len(r["steps"]) >= 2 and all(step["failure"] in ("unread", "unacknowledged") for step in a["steps"]), f"steps: {a['steps']}")
    nothing_is_left(ctx, broker)


def an_interruption_leaves_nothing(ctx, broker):
    with start(ctx, "compare", broker.bootstrap, broker.bootstrap, "ramp", "partitions=2", "ramp.to=100", "ramp.step.s=600") as p:
        wait_until(lambda: "bench" in sluice(ctx, broker, "group", "list"), 60, "a group")
        p.send_signal(signal.SIGINT)
        _, err = p.communicate(timeout=120)
    same(128 + signal.SIGINT, p.returncode, err)
    nothing_is_left(ctx, broker)


def too_little_time_is_refused(ctx, broker):
    _, err = bench(ctx, "-b", broker.bootstrap, "ramp", "partitions=2", "ramp.step.s=600", "ramp.limit.s=60", status=2)
    check("ramp.limit.s" in err, err)
    _, err = bench(ctx, "-b", broker.bootstrap, "ramp", "partitions=2", "ramp.kept.bytes=1m", status=2)
    check("ramp.kept.bytes needs retention" in err, err)
    nothing_is_left(ctx, broker)


def keys_are_not_ignored(ctx, broker):
    for first in (["compare", broker.bootstrap, broker.bootstrap], ["-b", broker.bootstrap]):
        check("without the mode ramp" in bench(ctx, *first, "e2e", "ramp.p99.ms=50", status=2)[1], "the bound was ignored")
    out, err = bench(ctx, "-b", broker.bootstrap, "-q", "topic=keys", "producers=2", "produce", "records=2", "verify=none", "-j", "-")
    same(2, json.loads(out)["plan"]["producers"], "a key before the mode")
    check("verify has no effect" in err, err)
    sluice(ctx, broker, "topic", "delete", "keys", "--yes")


def a_small_disk_limits_the_rate(ctx):
    volume = ctx.tmp / "small/data"
    volume.mkdir(parents=True)
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m", "tmpfs", volume], capture_output=True, check=False).returncode:
        raise Unavailable("it cannot mount a tmpfs")
    ctx.afterwards.callback(subprocess.run, ["umount", "--lazy", volume], check=False)
    broker = ctx.broker(CONFIG | {"sluice.journal.file.bytes": None, "log.segment.delete.delay.ms": 0, "sluice.reactors": 1}, name="small")
    # The broker makes these in the background, and the search would count them against its room.
    wait_until(lambda: shutil.disk_usage(volume).free < 32 << 20, 60, "the journal's files and the ballast")
    status, r, _, err = ramp(ctx, "-b", broker.bootstrap, "produce", "ramp", *LENIENT, "record.bytes=100000", "batch.bytes=200k")
    a = r["capacity"]["a"]
    check(status in (0, NOT_VALID) and not r["outages"]["refused"], err)
    check(max(step["offered"] for step in a["steps"]) * 0.5 * 100_000 < 16 << 20, f"a step could take half of the free space: {a['steps']}")
    written = sum(step["mb_per_s"] * 0.4 for step in a["steps"])
    check(written < 16 or "to make room" in err, f"{written} MB were written, and none deleted: {err}")
    check(r["capacity"]["renewals"] == err.count("to make room on the disks"), f"{r['capacity']['renewals']} deletions: {err}")
    nothing_is_left(ctx, broker)
    broker.stop()


def run(ctx):
    broker = ctx.broker(CONFIG)
    for test in (two_clusters, one_cluster_keeps_its_json, commits_and_transactions, a_slow_consumer_sustains_nothing,
                 an_existing_topic_stays, an_interruption_leaves_nothing, too_little_time_is_refused, keys_are_not_ignored):  # fmt: skip
        ctx.results.run(f"bench_ramp/{test.__name__.replace('_', '-')}", lambda t=test: t(ctx, broker))
    broker.stop()
    ctx.results.run("bench_ramp/a-small-disk-limits-the-rate", lambda: a_small_disk_limits_the_rate(ctx))
