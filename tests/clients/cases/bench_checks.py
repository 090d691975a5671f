"""`sluice bench` measures the broker, or its report begins by saying that it did not."""

import contextlib
import json
import os
import re
import signal
import struct
import time

from lib import batch, wire
from lib.bench_status import NOT_VALID
from lib.relay import Relay
from lib.results import Unavailable, check, same
from lib.wait import ever_longer, free_port, wait_until

from cases.bench_loads import CONFIG, SYNC_GROUP, Load
from cases.bench_targets import bench, records, start, topics

FIND_COORDINATOR, OFFSET_FETCH, DELETE_RECORDS = 10, 9, 21


def report(ctx, broker, words):
    """The summary, and the JSON."""
    file = ctx.tmp / "result.json"
    out, _ = bench(ctx, "-q", "-b", broker.bootstrap, "-j", file, "drain.s=60", "timeout.ms=60000", *words.split())
    return out, json.loads(file.read_text())


def failed(result):
    return [c["check"] for c in result.get("failed_checks", [])]


def compared(ctx, broker, words):
    file = ctx.tmp / "compared.json"
    sides = [broker.bootstrap] * 2
    out, _ = bench(ctx, "compare", *sides, "-q", "--rounds=1", "--warm=0", "-j", file, "drain.s=60", *words.split())
    return out, json.loads(file.read_text())


@contextlib.contextmanager
def ahead_of_other_tests():
    """Programs that start meanwhile get a higher priority, if this user may give it."""
    usual = os.getpriority(os.PRIO_PROCESS, 0)
    with contextlib.suppress(PermissionError):
        os.setpriority(os.PRIO_PROCESS, 0, min(usual, -10))
    try:
        yield
    finally:
        os.setpriority(os.PRIO_PROCESS, 0, usual)


@ahead_of_other_tests()
def generator_is_the_limit(ctx):
    """Small records are the slowest to compress, and with acks=0 the broker holds nothing up.
    The check names only a thread that has had a fifth of a core, which no longer run gets on a crowded machine."""
    broker = ctx.broker(CONFIG, name="ahead")
    words = "produce keys=100000 key.bytes=16 record.bytes=20 compression=gzip acks=0 idempotence=0 warmup.s=0"
    for seconds in ever_longer(0.5, "a report that names the generator"):
        out, r = report(ctx, broker, f"{words} topic=cpu duration.s={seconds}")
        check("valid" in r, f"the result has no checks: {out}")
        if failed(r) == ["cpu"]:
            break
    check(out.startswith("NOT VALID: The generator was the limit") and next(iter(r.items())) == ("valid", False), out)
    for seconds in ever_longer(0.5, "a comparison that names the generator"):
        out, r = compared(ctx, broker, f"{words} duration.s={seconds}")
        if not r["valid"]:
            break
    check(out.startswith("NOT VALID on "), out)
    same({"no winner: the generator was the limit"}, {f["verdict"] for f in r["loads"][0]["figures"]}, "verdicts")
    broker.stop()


def generator_stalls(ctx, broker):
    with start(ctx, "produce", "-q", "-b", broker.bootstrap, "topic=stalls", "rate=200", "duration.s=600") as p:
        try:
            wait_until(lambda: "stalls" in topics(broker) and records(broker, "stalls"), 60, "the first record")
            p.send_signal(signal.SIGSTOP)
            time.sleep(1)
            before = records(broker, "stalls")
            p.send_signal(signal.SIGCONT)
            wait_until(lambda: records(broker, "stalls") > before + 150, 60, "the late records")
            p.send_signal(signal.SIGINT)
            out = p.communicate(timeout=60)[0]
        finally:
            p.kill()
    check(out.startswith("NOT VALID: The generator did not keep rate=200"), out)


def ordinary_runs(ctx, broker):
    for words in ("produce records=1", "e2e rate=200 records=50 compression=lz4 keys=9", "txn transactors=2 txn.partitions=1 records=9"):
        out, r = report(ctx, broker, f"{words} topic=ordinary partitions=1")
        check(r["valid"] and out.startswith("target "), out)


def groups_form_first(ctx):
    port, apis = free_port(), []
    config = {"advertised.listeners": f"PLAINTEXT://127.0.0.1:{port}", "group.initial.rebalance.delay.ms": 500}
    config |= {"group.consumer.heartbeat.interval.ms": 200, "group.consumer.min.heartbeat.interval.ms": 200}
    broker = ctx.broker(CONFIG | config, name="delaying")
    with contextlib.closing(Relay(port, broker.port)) as relay:
        relay.before = apis.append
        for protocol in ("classic", "consumer"):
            apis.clear()
            r = Load(ctx, broker, f"e2e group={protocol} group.protocol={protocol} consumers=3 partitions=6 rate=100 records=50").result
            late = {SYNC_GROUP, OFFSET_FETCH} & set(apis[apis.index(wire.PRODUCE) :])
            check(not late, f"{protocol}: the load began before all members had their partitions")
            same((50, []), (r["e2e_us"]["count"], failed(r)), "end-to-end times, and failed checks")
        words = f"consume topic={r['plan']['topic']} group=old"
        same(50, report(ctx, broker, words)[1]["consumed"]["records"], "old records that were read in the measured time")
        for seconds in ever_longer(1, "a start before the group has formed"):
            begin = time.time() + seconds
            relay.before = lambda api, t=begin: api == FIND_COORDINATOR and time.sleep(max(t + 0.2 - time.time(), 0))
            with start(ctx, "e2e", "-q", "-b", broker.bootstrap, "group=late", "records=5", f"start=@{int(begin * 1000)}") as p:
                out, err = p.communicate(timeout=240)
            if "had passed" not in err:
                break
        check(out.startswith("NOT VALID: A group did not have its partitions"), out + err)
    broker.stop()


def a_group_has_other_members(ctx, broker):
    """The other member first gives partitions up, and keeps the rest. A wait for all of them would last for timeout.ms."""
    report(ctx, broker, "produce topic=shared partitions=6 records=600 batch.bytes=1k spread=round-robin")
    words = "consume topic=shared group=shared group.protocol=consumer"
    with start(ctx, "-b", broker.bootstrap, *words.split(), "duration.s=600") as other:
        try:
            check(any("consume " in line for line in other.stderr), "the other member did not begin")
            out, r = report(ctx, broker, f"{words} consumers=2 duration.s=0.2")
        finally:
            other.kill()
    check("group" not in failed(r), out)


def a_long_wait_is_shown(ctx):
    broker = ctx.broker(CONFIG | {"group.initial.rebalance.delay.ms": 600_000}, name="waiting")
    with start(ctx, "e2e", "-b", broker.bootstrap, "group=waits", "records=1") as p:
        try:
            check(any("for a group's members to get their partitions" in line for line in p.stderr), "the wait is silent")
        finally:
            p.kill()
    broker.stop()


def omb_values_differ(ctx, broker):
    words = "-w omb-simple compression=zstd records=60 linger.ms=60000 consumers=0"
    r = Load(ctx, broker, words).result
    check(r["produced"]["wire_bytes"] > 0.7 * r["produced"]["bytes"] and not failed(r), f"with compressible=0: {r['produced']}")
    out, r = compared(ctx, broker, f"{words} warmup.s=0 duration.s=0 record.repeat=1")
    check("The values repeat" in out.splitlines()[0], out)
    same({"no winner: the values repeat"}, {f["verdict"] for f in r["loads"][0]["figures"]}, "verdicts")


def one_unit(ctx, broker):
    """Both sides have their MB on the wire. A consumer may also have read some of them during the drain."""
    out, r = report(ctx, broker, "e2e topic=unit compression=zstd records=30 record.bytes=100000 duration.s=0")
    sent = float(re.search(r"^compressed to ([\d.]+) MB on the wire", out, re.M)[1])
    records_read, read = map(float, re.search(r"^consumed +(\d+) records, ([\d.]+) MB .* MB as on the wire$", out, re.M).groups())
    check(sent < 1.5 and abs(read - sent * records_read / 30) <= 0.15, out)
    check(re.search(r"^produced +30 records, 3.0 MB .*; MB of keys and values$", out, re.M), out)
    out, r = report(ctx, broker, "consume topic=unit verify=records")
    check("; 3.0 MB of keys and values, the other MB as on the wire" in out and r["consumed"]["bytes"] == 3_000_000, out)


def consumed_bytes_are_counted(ctx, broker):
    """Transaction markers, and the records that a group finds waiting, lack the size of this run's."""
    group = "mixed topic=resumed group=resumed record.bytes=100 warmup.s=0"
    report(ctx, broker, f"{group} records=5")
    report(ctx, broker, "produce topic=resumed records=10 record.bytes=100000 warmup.s=0")
    transactions = "txn consumers=1 warmup.s=0 duration.s=0.5"
    for words in (f"{group} records=1000 rate=2000", f"{transactions} topic=markers"):
        out, r = report(ctx, broker, words)
        megabytes = float(re.search(r"^consumed +\d+ records, ([\d.]+) MB", out, re.M)[1])
        check(abs(megabytes - r["consumed"]["wire_bytes"] / 1e6) <= 0.051 and "MB as on the wire" in out, out)
    load = compared(ctx, broker, transactions)[1]["loads"][0]
    shown, counted = next(f["a"]["median"] for f in load["figures"] if f["name"] == "consumed MB/s"), load["a"][0]["consumed"]["mb_per_s"]
    check(abs(shown - counted) < 0.01, f"a comparison shows {shown} MB/s for {counted}")


def a_count_is_not_cut(ctx, broker):
    """The default duration is 10 s, and in a comparison 5 s."""
    same(0, report(ctx, broker, "produce topic=count records=1")[1]["plan"]["duration.s"], "the duration of a count")
    same(0, compared(ctx, broker, "produce records=1")[1]["loads"][0]["a"][0]["plan"]["duration.s"], "the same in a comparison")
    out, r = report(ctx, broker, "produce topic=count records=3000 rate=200 duration.s=0.2")
    check(r["totals"]["made"] < 3000 and "records" not in failed(r), f"a stated duration ends a count: {out}")
    if ctx.long:
        same(2200, report(ctx, broker, "produce topic=count records=2200 rate=200")[1]["produced"]["records"], "records of 11 s")


def a_count_ends_if_the_broker_hangs(ctx, broker):
    words = "produce -q topic=hangs records=1000000 rate=100 timeout.ms=2000 drain.s=0"
    with start(ctx, "-b", broker.bootstrap, *words.split()) as p:
        try:
            wait_until(lambda: "hangs" in topics(broker) and records(broker, "hangs"), 60, "the first record")
            os.kill(broker.pid, signal.SIGSTOP)
            time.sleep(3)  # after timeout.ms it reconnects
            os.kill(broker.pid, signal.SIGCONT)
            before = records(broker, "hangs")
            wait_until(lambda: records(broker, "hangs") > before + 500, 60, "the load to go on after a pause")
            os.kill(broker.pid, signal.SIGSTOP)
            out = p.communicate(timeout=60)[0]
        finally:
            p.kill()
            os.kill(broker.pid, signal.SIGCONT)
    check("The cluster did not recover" in out, out)


def a_count_that_ended_early_is_not_valid(ctx, broker):
    """All records fall due during the pause, and are acknowledged in the drain."""
    words = "produce -q topic=early records=1000 rate=200 warmup.s=0 timeout.ms=1000 drain.s=60"
    with start(ctx, "-b", broker.bootstrap, *words.split()) as p:
        try:
            wait_until(lambda: "early" in topics(broker) and records(broker, "early"), 60, "the first record")
            os.kill(broker.pid, signal.SIGSTOP)
            time.sleep(15)  # it gives up after 10 s
            os.kill(broker.pid, signal.SIGCONT)
            out = p.communicate(timeout=90)[0]
        finally:
            p.kill()
            os.kill(broker.pid, signal.SIGCONT)
    check(re.match(r"NOT VALID: .* no acknowledgement came for 10 s. With duration.s=0 ", out), out)
    same(NOT_VALID, p.returncode, "the exit status")


def consumers_see_a_hang(ctx, broker):
    report(ctx, broker, "produce topic=silent records=10")
    file = ctx.tmp / "silent.json"
    with start(ctx, "-b", broker.bootstrap, "-j", file, "consume", "topic=silent", "duration.s=8") as p:
        try:
            check(any("consume " in line for line in p.stderr), "the load did not begin")
            os.kill(broker.pid, signal.SIGSTOP)
            out = p.communicate(timeout=60)[0]
        finally:
            p.kill()
            os.kill(broker.pid, signal.SIGCONT)
    r = json.loads(file.read_text())
    same((False, False, NOT_VALID), (r["valid"], r["recovered"], p.returncode), f"valid, recovered and the exit status, with {out}")
    check(re.search("^NOT VALID: A broker served no fetch for", out, re.M) and "The cluster did not recover" in out, out)
    out, r = report(ctx, broker, "consume topic=silent duration.s=3 fetch.wait.ms=60000")
    check(r["valid"] and r["recovered"] and not r["warnings"], f"a long poll counts as a hang: {out}")


def deleted_records_end_a_read(ctx, broker):
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic("trimmed", 1), "error of CreateTopics")
        c.wait_for_leaders("trimmed", 1)
        same(0, c.produce("trimmed", 0, batch.encode([b"x"] * 10)).error, "error of Produce")
        c.wait_for_coordinator("trimmed")
        same([0], c.commit("trimmed", "trimmed", 2, 1), "errors of the commit")
        c.call(DELETE_RECORDS, 0, struct.pack(">i", 1) + wire.string("trimmed") + struct.pack(">iiqi", 1, 0, 5, 60000))
    with start(ctx, "-q", "-b", broker.bootstrap, "consume", "topic=trimmed", "group=trimmed") as p:
        try:
            out = p.communicate(timeout=40)[0]
        finally:
            p.kill()
    check(p.returncode == 1 and "OFFSET_OUT_OF_RANGE at offset 2" in out, f"status {p.returncode}: {out}")


def markers_are_no_records(ctx, broker):
    written = report(ctx, broker, "txn topic=marked transactors=2 partitions=2 txn.partitions=2 records=20")[1]["totals"]["acked"]
    wait_until(lambda: records(broker, "marked") == 2 * written, 60, "the last markers")
    same(written, report(ctx, broker, "consume topic=marked verify=records")[1]["consumed"]["records"], "consumed records")


def a_ramp_has_no_count(ctx, broker):
    _, err = bench(ctx, "-b", broker.bootstrap, "ramp", "records=100", "ramp.from=500", "ramp.to=500", "ramp.step.s=0.5", status=2)
    check("remove records" in err, err)


def syncs_in_force(ctx, broker):
    """Write caching does not apply to transactions, and a recording keeps the settings that decide."""
    cached = "topic.config=write.caching=true"
    same(True, report(ctx, broker, f"txn topic=cached-txn records=8 transactors=1 {cached}")[1]["target"]["syncs"], "syncs of transactions")
    since, file = int(time.time() * 1000) - 1000, ctx.tmp / "syncs.load"
    if report(ctx, broker, f"produce topic=mix-cached records=5 {cached}")[1]["target"]["syncs"]:
        raise Unavailable("this file system has no write caching")
    report(ctx, broker, f"produce topic=mix-flushed records=5 {cached},flush.messages=1")
    out, _ = bench(ctx, "record", "-b", broker.bootstrap, "mix-*", "--from", f"@{since}", "--for", "2h", "-o", file, "-j", "-")
    shown = json.loads(out)
    same([(True, None), (True, 1)], [(t.get("write_caching"), t.get("flush_messages")) for t in shown["topics"]], "recorded settings")
    out, _ = compared(ctx, broker, f"-w {file} --same-cluster speed=10 duration.s=1 warmup.s=0")
    check(["syncs", "before", "ack", "partly", "partly"] in [line.split() for line in out.splitlines()], out)
    check(re.search(r"A syncs only these before it acknowledges: \S+1\.$", out, re.M), out)


def run(ctx):
    broker = ctx.broker(CONFIG)
    for test in (generator_stalls, ordinary_runs, omb_values_differ, one_unit, consumed_bytes_are_counted,
                 a_count_is_not_cut, a_count_ends_if_the_broker_hangs, a_count_that_ended_early_is_not_valid,
                 a_group_has_other_members, consumers_see_a_hang, deleted_records_end_a_read, markers_are_no_records,
                 a_ramp_has_no_count, syncs_in_force):  # fmt: skip
        ctx.results.run(f"bench_checks/{test.__name__.replace('_', '-')}", lambda t=test: t(ctx, broker))
    broker.stop()
    ctx.results.run("bench_checks/generator-is-the-limit", lambda: generator_is_the_limit(ctx))
    ctx.results.run("bench_checks/groups-form-first", lambda: groups_form_first(ctx))
    ctx.results.run("bench_checks/a-long-wait-is-shown", lambda: a_long_wait_is_shown(ctx))
