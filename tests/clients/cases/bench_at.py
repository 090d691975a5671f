"""`sluice bench --at`: what it says of a command is what the command really did."""

import functools
import json
import os
import pathlib
import shutil
import signal
import subprocess
import xml.etree.ElementTree as ET

from lib import batch, bench_at, wire
from lib.bench_status import ignoring_checks
from lib.results import Failure, check, same
from lib.wait import ever_longer, wait_until


def ends(broker, topic, partitions):
    with wire.Connection(broker.host, broker.port) as c:
        return [max(c.list_offset(topic, p, wire.LATEST)[2], 0) for p in range(partitions)]


def counts(result):
    return [(c["lost"], c["repeated"]) for c in result["commands"]]


def pause_of_known_length(ctx, broker):
    """The command clocks its own fault. A busy machine adds pauses of its own, so there are several tries."""
    stop = f"kill -STOP {broker.pid}; date +%s.%N > {ctx.tmp}/times; sleep 0.8; date +%s.%N >> {ctx.tmp}/times; kill -CONT {broker.pid}"
    for attempt in range(5):
        r = bench_at.run(ctx, broker.bootstrap, {"0:calm": "true", "0.6:stop": stop}, f"topic=pause{attempt}", "partitions=3", "threads=2",
                         "producers=2", "warmup.s=0.6", f"duration.s={3 + 2 * attempt}")
        begin, end = map(float, (ctx.tmp / "times").read_text().split())
        calm, hit = r["commands"]
        same([(0, 0), (0, 0)], counts(r), "lost and repeated records")
        same((0, 0), (calm["status"], hit["status"]), "exit statuses")
        check(hit["at_s"] >= 0.6 and hit["took_s"] >= end - begin, f"times of the command: {hit}")
        seen = [hit["longest_pause_ms"] / 1e3, hit["latency_us"]["max"] / 1e6, hit["e2e_us"]["max"] / 1e6,
                max((row["due_max_us"] for row in r["series"] if row["t"] < 1.9), default=0) / 1e6]
        normal = hit["normal_after_s"] or 0
        if all(-0.05 < s - (end - begin) < 0.15 * (1 + attempt) for s in seen) and calm["longest_pause_ms"] < 400 and normal > 0.6:
            return
    raise Failure(f"the broker was stopped for {end - begin:.3f} s: {r['commands']}")


def trim(ctx, broker, topic, partitions, before):
    wait_until(lambda: min(ends(broker, topic, partitions)) > before, 60, "records to remove")
    place = ("-p", ",".join(map(str, range(partitions))), "--before", str(before))
    subprocess.run([ctx.build / "sluice", "topic", "trim", topic, *place, "-qy", "-b", broker.bootstrap], check=True,
                   capture_output=True, timeout=60)


def removed_after_reading(ctx, broker):
    r = bench_at.run(ctx, broker.bootstrap, {"0.4": lambda: trim(ctx, broker, "trimmed", 2, 37)}, "topic=trimmed", "partitions=2",
                     "duration.s=0.6", status=1)
    same([(74, 0)], counts(r), "lost and repeated records")


def retention_is_no_loss(ctx, broker):
    r = bench_at.run(ctx, broker.bootstrap, {"0": lambda: trim(ctx, broker, "expiring", 1, 100)}, "topic=expiring", "consumers=0",
                     "topic.config=retention.bytes=1000000", "duration.s=0.4")
    same([(None, None)], counts(r), "lost and repeated records")
    check(any("100 records are not verified" in w for w in r["warnings"]), f"warnings: {r['warnings']}")


def truncated_log(ctx, broker):
    """The broker comes back with an older disk. The load goes on, and new records get the offsets of the lost ones."""

    def restore(topic, most):
        wait_until(lambda: min(ends(broker, topic, 2)) > 0, 60, "the first records")
        os.kill(broker.pid, signal.SIGSTOP)
        subprocess.run(["cp", "-a", broker.data, ctx.tmp / "older"], check=True, timeout=60)
        os.kill(broker.pid, signal.SIGCONT)
        wait_until(lambda: sum(ends(broker, topic, 2)) > most, 60, "most of the load")
        broker.kill()
        shutil.rmtree(broker.data)
        (ctx.tmp / "older").rename(broker.data)
        broker.start()

    def missing(topic, result):
        return result["totals"]["acked"] - sum(ends(broker, topic, 2))

    for seconds in ever_longer(2.2, "a copy of the disk that lacks records"):
        topic = f"cut{seconds}"
        r = bench_at.run(ctx, broker.bootstrap, {"0": functools.partial(restore, topic, 364 * seconds)}, f"topic={topic}", "partitions=2",
                         f"duration.s={seconds}", "consumers=0", status=lambda r, topic=topic: int(missing(topic, r) > 0))
        same(r["totals"]["made"], r["totals"]["acked"], "acknowledged in the end")
        lost = missing(topic, r)
        same([(lost, 0)], counts(r), "lost and repeated records")
        if lost:
            return


def stored_twice(ctx, broker):
    copied = []

    def copy():
        wait_until(lambda: ends(broker, "twice", 1)[0] > 20, 60, "records to copy")
        with wire.Connection(broker.host, broker.port) as c:
            values = [r.value for b in batch.batches(c.fetch("twice", 0, 0).records) for r in batch.decode_records(*b)]
            copied.extend(values[:17])
            same(0, c.produce("twice", 0, batch.encode([*copied, b"not ours"])).error, "error of Produce")

    r = bench_at.run(ctx, broker.bootstrap, {"0.2": copy}, "topic=twice", "idempotence=0", "duration.s=0.5")
    same([(0, len(copied))], counts(r), "lost and repeated records")


def delivered_twice(ctx, broker):
    """Without commits, a member that joins again reads from the start."""
    for seconds in (1.5, 6, 24):
        r = bench_at.run(ctx, broker.bootstrap, {"0": "true"}, f"topic=again{seconds}", f"group=again{seconds}", "commit.ms=0",
                         "churn.s=0.6", "heartbeat.ms=100", f"duration.s={seconds}")
        same([(0, r["totals"]["read"] - r["totals"]["acked"])], counts(r), "lost and repeated records")
        if r["commands"][0]["repeated"]:
            return
    raise Failure("nothing was read again")


def behind_is_not_lost(ctx, broker):
    r = bench_at.run(ctx, broker.bootstrap, {"0.3": "true"}, "topic=behind", "fetch.min.bytes=1g", "fetch.wait.ms=50000", "duration.s=0.6",
                     "drain.s=0.3", status=1)
    same((0, [(0, 0)], None), (r["totals"]["read"], counts(r), r["commands"][0]["normal_after_s"]), "read, counts, normal after")
    same((False, True), (r["recovered"], r["e2e_us"]["at_least"]), "recovered, and whether end-to-end times are lower bounds")
    same(r["totals"]["made"], r["e2e_us"]["count"], "records in the end-to-end times")


def never_back(ctx, broker):
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic("gone", 1), "error of CreateTopics")
    try:
        r = bench_at.run(ctx, broker.bootstrap, {"0.3": f"kill -STOP {broker.pid}"}, "topic=gone", "duration.s=2.3", "drain.s=0.2",
                         "timeout.ms=500", status=1)
    finally:
        os.kill(broker.pid, signal.SIGCONT)
    hit = r["commands"][0]
    same((None, None, None), (hit["lost"], hit["repeated"], hit["normal_after_s"]), "what was not verified")
    check(hit["longest_pause_ms"] > 0, f"no pause: {hit}")


def endless_is_worse(ctx, broker):
    """The broker stops until after the load, or for good. The producer's buffer fills, so most records cannot even be sent."""

    def outage(name, then, *args):
        result, stop = ctx.tmp / f"{name}.json", f"0.1=kill -STOP {broker.pid}; {then}"
        try:
            with bench_at.start(ctx, broker.bootstrap, "topic=outage", "duration.s=0.6", "record.bytes=1000", "buffer.bytes=64k",
                                "-j", result, "--at", stop, *args, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as p:
                out = p.communicate(timeout=240)[0]
        finally:
            os.kill(broker.pid, signal.SIGCONT)
        return ignoring_checks(p.returncode), out, json.loads(result.read_text())

    for _ in range(5):  # on a busy machine the command may come too late
        status, said, ended = outage("ended", f"sleep 0.6; kill -CONT {broker.pid}")
        check(status == 0 and "at least" not in said and "not recover" not in said, f"status {status}: {said}")
        longest = max(ended["latency_us"]["max"], ended["e2e_us"]["max"]) / 1e6
        status, said, endless = outage("endless", "true", f"drain.s={longest + 0.1:.3f}", "timeout.ms=500")
        if max(r["series"][0]["made"] * r["series"][0]["t"] for r in (ended, endless)) < 200:
            break
    for times in ("latency_us", "e2e_us"):
        for better, worse in ((ended[times], endless[times]), (ended["commands"][0][times], endless["commands"][0][times])):
            for figure in ("p50", "p99", "max"):
                check(worse[figure] > better[figure], f"{times} {figure}: {worse[figure]} without an end, {better[figure]} with one")
            same((False, True), (better["at_least"], worse["at_least"]), f"whether {times} are lower bounds")
        same((300, 300), (ended[times]["count"], endless[times]["count"]), f"records in {times}")
    same((1, True, False), (status, ended["recovered"], endless["recovered"]), "exit status, and which run recovered")
    check(said.startswith(f"The cluster did not recover: {300 - endless['totals']['acked']} records"), f"the first line: {said}")
    check(endless["commands"][0]["pause_at_least"] and "end-to-end at least" in said, f"exact figures: {said}")


def endless_without_a_command(ctx, broker):
    for seconds in ever_longer(0.8, "a stop during the load"):
        topic = f"unplanned{seconds}"
        with bench_at.start(ctx, broker.bootstrap, f"topic={topic}", f"duration.s={seconds}", "drain.s=0.3", "threads=2", "producers=2",
                            "-j", "-", stdout=subprocess.PIPE) as p:
            try:
                wait_until(lambda topic=topic: p.poll() is not None or ends(broker, topic, 1)[0], 60, "the load", max_step=0.02)
                os.kill(broker.pid, signal.SIGSTOP)
                r = json.loads(p.communicate(timeout=240)[0])
            finally:
                os.kill(broker.pid, signal.SIGCONT)
        if r["totals"]["made"] > r["totals"]["acked"] + 100:
            break
    for times in (r["latency_us"], r["e2e_us"]):
        check(times["p99"] > 300_000 and times["at_least"], f"a p99 of {times['p99']} us, with {r['totals']}")
    same((0, False), (ignoring_checks(p.returncode), r["recovered"]), "exit status, and recovered")


def compared(ctx, broker):
    """Each side gets its own commands in each round, and none while it is warmed. An outage is a result, and a failed command is none."""
    ran, page = ctx.tmp / "sides", ctx.tmp / "compared.html"
    options = ["--at", f"0=printf $SLUICE_BENCH_SIDE >> {ran}", "--a-at", "0.1:ours=true hunter2", "--b-at", "0.1:theirs=true hunter2"]
    r = bench_at.compare(ctx, broker.bootstrap, "--rounds=2", "--warm=0.1", "duration.s=0.2", "--html", page, *options)
    same("abba", ran.read_text(), "the sides whose commands ran")
    same(["ours"] * 2 + ["theirs"] * 2, [run["commands"][1]["label"] for side in "ab" for run in r["loads"][0][side]], "labels")
    check("hunter2" not in str(r) + page.read_text(), "a report has a command's arguments")
    plot = next(ET.parse(page).iter("svg"))
    same(["event", "event", "a", "a", "b", "b"], [g.get("class") for g in plot.iter("g")], "what the first plot has")
    check("seconds" in plot.itertext(), "the rounds do not share an axis of seconds")
    once = [broker.bootstrap, "--rounds=1", "duration.s=0.2"]
    same(None, bench_at.compare(ctx, *once, "--at", "0=false", status=1), "the result after a failed command")
    r = bench_at.compare(ctx, *once, "--at", "0=true", "fetch.min.bytes=1g", "fetch.wait.ms=50000", "drain.s=0.1", status=1)
    check(r["complete"] and r["notes"][0].startswith("A did not recover in 1 of 1 round"), f"notes: {r['notes']}")


def is_gone(pid_file):
    try:
        return pathlib.Path(f"/proc/{int(pid_file.read_text())}/stat").read_text().rpartition(") ")[2].startswith("Z")
    except (FileNotFoundError, ProcessLookupError):
        return True


def failures_and_secrets(ctx, broker):
    page, left = ctx.tmp / "page.html", ctx.tmp / "left"
    options = ["--at", "0:<b>\x1b[1m\"=echo spoken; exit 3 # hunter2", "--at", f"0.1=sleep 600 & echo $! > {left} # hunter2"]
    with bench_at.start(ctx, broker.bootstrap, "topic=fails", "duration.s=0.3", "-j", ctx.tmp / "json", "--html", page, *options,
                        stdout=subprocess.PIPE, stderr=subprocess.PIPE) as p:
        out, err = p.communicate(timeout=120)
    text = (ctx.tmp / "json").read_text()
    same((1, "spoken\n"), (p.returncode, err), "exit status, and standard error")
    same([('<b>\x1b[1m"', 3), ("sleep ***", 0)], [(c["label"], c["status"]) for c in json.loads(text)["commands"]], "labels and statuses")
    check("ended with status 3" in out and "longest pause" in out, f"summary: {out}")
    check(not any(word in report for report in (out, text, page.read_text()) for word in ("hunter2", "\x1b")), "a secret or an escape")
    check("<b>\\" not in page.read_text() and "&#60;b&#62;" in page.read_text(), "the label in the page")
    wait_until(lambda: is_gone(left), 10, "the end of what a command left behind")


def interrupted(ctx, broker):
    child = ctx.tmp / "child"
    options = ["--at", f"0=echo $$ > {child}.new; mv {child}.new {child}; exec sleep 600", "--at", "500=true"]
    with bench_at.start(ctx, broker.bootstrap, "topic=stopped", "duration.s=600", "-j", "-", *options, stdout=subprocess.PIPE) as p:
        try:
            wait_until(child.exists, 60, "the command")
        finally:
            p.send_signal(signal.SIGINT)
        r = json.loads(p.communicate(timeout=60)[0])
    running, later = r["commands"]
    same((130, True, True), (p.returncode, r["interrupted"], is_gone(child)), "exit status, `interrupted`, and the command's end")
    same((None, None, None), (running["took_s"], running["lost"], later["at_s"]), "what is not known")


def refusals(ctx, broker):
    at, workload = ["--at", f"1=touch {ctx.tmp}/ran"], ctx.tmp / "workload"
    workload.write_text(f"mode = e2e\nat = 0=touch {ctx.tmp}/ran\n")
    for args, words in (
        (["produce", *at], "add rate=N"), (["consume", *at], "with producers"), (["txn", *at], "with producers"),
        (["ramp", *at], "steady load"), (["e2e", "records=5", *at], "not records"), (["e2e", "duration.s=1", *at], "ends before"),
        (["e2e", "acks=0", *at], "acks=all"), (["suite", *at], "single run"), (["e2e", "--at", "soon=x hunter2"], "SECONDS=COMMAND"),
        (["-w", workload], "at: no such key"), (["e2e", "--a-at", "1=true"], "compare A B"),
        (["compare", "--a-at", "1=true", "--b-at", "2=true"], "at the same time"), (["compare", "--settle=-1"], "number of seconds"),
    ):
        done = subprocess.run([ctx.build / "sluice", "bench", "-b", broker.bootstrap, *args], capture_output=True, text=True, check=False,
                              timeout=60)
        check(done.returncode == 2 and words in done.stderr and "hunter2" not in done.stderr, f"{args}: {done.returncode}, {done.stderr}")
    check(not (ctx.tmp / "ran").exists(), "a command ran")


def run(ctx):
    broker = ctx.broker({"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1, "sluice.journal.file.bytes": 2 << 20})
    for test in (refusals, pause_of_known_length, removed_after_reading, retention_is_no_loss, stored_twice, delivered_twice,
                 behind_is_not_lost, failures_and_secrets, interrupted, never_back, endless_is_worse, endless_without_a_command,
                 compared, truncated_log):
        ctx.results.run(f"bench_at/{test.__name__.replace('_', '-')}", lambda t=test: t(ctx, broker))
    broker.stop()
