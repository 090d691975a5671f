"""`sluice bench` against the broker: what it says it sent is there, what it read is verified, and it notices damage.

The record counts come from another client's view (offsets), so that the generator does not only agree with itself.
"""

import concurrent.futures
import json
import os
import signal
import subprocess
import time

from lib import batch, wire
from lib.bench_status import ignoring_checks
from lib.results import check, same
from lib.wait import ever_longer, wait_until


def bench(ctx, broker, mode, *args, status=0):
    """The JSON result of one run."""
    command = [ctx.build / "sluice", "bench", "-q", "-j", "-", f"brokers={broker.bootstrap}", mode, "drain.s=60", "timeout.ms=60000"]
    done = subprocess.run([*command, *args], capture_output=True, text=True, check=False, timeout=240)
    same(status, ignoring_checks(done.returncode), f"exit status of {mode} {args}: {done.stderr[-500:]}")
    return json.loads(done.stdout) if done.stdout.startswith("{") else None


def sound(r):
    same(0, sum(r["faults"].values()) + sum(r["faults_after_end"].values()), f"faults: {r['faults']} {r['faults_after_end']}")


def records_of(broker, topic, partitions):
    with wire.Connection(broker.host, broker.port) as c:
        c.wait_for_leaders(topic, partitions)
        return sum(c.list_offset(topic, p, wire.LATEST)[2] for p in range(partitions))


def every_record_arrives(ctx, broker):
    n = 6000 if ctx.long else 1000
    for name, args in (
        ("plain", []),
        ("lz4", ["compression=lz4", "record.bytes=10-3000", "key.bytes=8"]),
        ("acks1", ["acks=1", "idempotence=0"]),
        ("acks0", ["acks=0", "idempotence=0"]),
        ("lingering", ["rate=20000", "batch.bytes=16k", "linger.ms=20", "record.bytes=1000"]),
        ("paced", ["rate=5000", "linger.ms=3", "arrival=poisson", "spread=zipf"]),
    ):
        topic = f"bench-{name}"
        r = bench(ctx, broker, "produce", f"topic={topic}", "partitions=3", "producers=2", f"records={n}", "duration.s=0", *args)
        sound(r)
        same(n, r["totals"]["acked"], f"{name}: acknowledged")
        # acks=0: sent is not yet appended
        wait_until(lambda t=topic: records_of(broker, t, 3) == n, 60, f"{n} records of {topic}, by offsets")
        got = bench(ctx, broker, "consume", f"topic={topic}", "consumers=2", "verify=records")
        sound(got)
        same(n, got["totals"]["read"], f"{name}: read back")


def end_to_end(ctx, broker):
    r = bench(ctx, broker, "e2e", "topic=bench-e2e", "partitions=4", "rate=2000", "records=2000", "duration.s=0", "consumers=2",
              "subscriptions=2", "verify=records", "compression=zstd")
    sound(r)
    same(2 * r["totals"]["acked"], r["totals"]["read"], "read by two subscriptions")
    same(2000, r["totals"]["acked"], "acknowledged")
    check(r["e2e_us"]["count"] >= r["totals"]["acked"], "no end-to-end latencies")
    check(r["e2e_us"]["p50"] > 0, "records arrive in no time")


def offsets_arrive(ctx, broker):
    """What the generator says it committed is what another client finds."""
    args = ["topic=bench-commit", "partitions=4", "committers=3", "groups=10", "commit.offsets=2", "rate=400"]
    for seconds in ever_longer(1, "an offset of every group in every partition"):
        r = bench(ctx, broker, "commit", *args, f"duration.s={seconds}")
        sound(r)
        same(r["totals"]["made"], r["totals"]["acked"], "offsets that were acknowledged")
        check(r["totals"]["acked"] <= 450 * seconds, f"offsets of {seconds} s at 400 a second: {r['totals']}")
        with wire.Connection(broker.host, broker.port) as c:
            found = [c.committed(f"bench-{g}", "bench-commit", 4) for g in range(10)]
        if all(error == 0 and min(offsets) > 0 for offsets, error in found):
            break


def transactions_arrive(ctx, broker):
    """Each transaction is one record and one marker in each of its partitions, and none is open."""
    args, acked = ["topic=bench-txn", "transactors=3", "partitions=4", "txn.partitions=4", "records=0"], 0
    for seconds in ever_longer(1, "six transactions"):
        r = bench(ctx, broker, "txn", *args, f"duration.s={seconds}")
        sound(r)
        same(r["totals"]["made"], r["totals"]["acked"], "records that were committed")
        acked += r["totals"]["acked"]
        if r["transactions"]["committed"] > 5:
            break
    with wire.Connection(broker.host, broker.port) as c:

        def ends(committed):
            return [c.list_offset("bench-txn", p, wire.LATEST, committed=committed)[2] for p in range(4)]

        wait_until(lambda: ends(True) == ends(False), 60, "the last markers")
        same([acked // 4 * 2] * 4, ends(True), "records and markers")


GROUP = ["partitions=6", "consumers=3", "subscriptions=2", "rate=2000", "linger.ms=2", "verify=records", "stamp=1", "heartbeat.ms=200",
         "commit.ms=200"]
READERS = ["consumers=2", "verify=records", "heartbeat.ms=200"]


def with_churn(ctx, broker, name, enough, *args):
    """Members come and go, until the groups' figures are `enough`. The name of the topic and its groups, and its records."""
    for seconds in ever_longer(5 if ctx.long else 2, f"the rebalances of {name}"):
        topic = f"{name}-{seconds}"
        r = bench(ctx, broker, "mixed", f"topic={topic}", f"group={topic}", f"duration.s={seconds}", "churn.s=1", *GROUP, *args)
        sound(r)
        same(2 * r["totals"]["acked"], r["totals"]["read"] - r["groups"]["read_twice"], f"{topic}: read by two groups, once each")
        check(r["groups"]["idle_max_s"] < 40, f"{topic}: a member waited for another's session to end: {r['groups']}")
        if r["totals"]["acked"] and enough(r["groups"]):
            break
    return topic, r["totals"]["acked"]


def groups_read_all(ctx, broker, protocol):
    """Each group reads everything, and what it committed is where it ended."""
    topic, acked = with_churn(ctx, broker, f"bench-{protocol}", lambda g: g["rebalances"] >= 4, f"group.protocol={protocol}")
    with wire.Connection(broker.host, broker.port) as c:
        for g in (f"{topic}-0", f"{topic}-1"):
            wait_until(lambda g=g: sum(max(o, 0) for o in c.committed(g, topic, 6)[0]) == acked, 60, f"the last commits of {g}")
    for group, unread in ((f"{topic}-0", 0), (f"{topic}-new", acked)):
        r = bench(ctx, broker, "consume", f"topic={topic}", f"group={group}", f"group.protocol={protocol}", *READERS)
        sound(r)
        same(unread, r["totals"]["read"], f"records that {group} had left to read")


def groups_that_read_again_or_not_all(ctx, broker):
    """Without commits the next member reads again; what is not read is a fault."""
    with_churn(ctx, broker, "bench-again", lambda g: g["read_twice"] > 0, "commit.ms=0")
    slow = ["fetch.min.bytes=1g", "fetch.wait.ms=50000", "records=1000", "duration.s=0", "subscriptions=1", "drain.s=0"]
    r = bench(ctx, broker, "mixed", "topic=bench-group-slow", "group=bench-slow", *GROUP, *slow, status=1)
    same(r["totals"]["acked"], r["faults_after_end"]["lost"], "records that nobody read")


def killed_under(ctx, broker, mode, topic, *args, status=0):
    """The result of a run, a moment after whose first record or commit the broker gets a kill -9 and a start."""

    def begun():
        with wire.Connection(broker.host, broker.port) as c:
            if mode == "commit":
                return any(offset > 0 for offset in c.committed("bench-0", topic, 4)[0])
            return c.list_offset(topic, 0, wire.LATEST)[2] > 0

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        result = pool.submit(bench, ctx, broker, mode, f"topic={topic}", *args, status=status)
        wait_until(lambda: result.done() or begun(), 120, f"the load on {topic}")
        time.sleep(1.5 if ctx.long else 0.5)
        broker.kill()
        broker.start()
        return result.result()


def over_a_kill(ctx, broker, protocol, load):
    # A broker that is killed amid a rebalance waits for who has left meanwhile: session.ms bounds that.
    args = [*GROUP, "session.ms=10000", f"group.protocol={protocol}", *load]
    for seconds in ever_longer(8 if ctx.long else 3, "a kill under load"):
        topic = f"bench-kill-{protocol}-{load[0][5:]}-{seconds}"
        r = killed_under(ctx, broker, "mixed", topic, f"group={topic}", f"duration.s={seconds}", *args)
        sound(r)
        same(r["totals"]["made"], r["totals"]["acked"], f"{topic}: acknowledged in the end")
        same(r["totals"]["acked"], records_of(broker, topic, 6), f"{topic}: records in the log, none of them doubled")
        got = bench(ctx, broker, "consume", f"topic={topic}", "verify=records", "producers=0")
        sound(got)
        same(r["totals"]["acked"], got["totals"]["read"], f"{topic}: read back in sequence")
        if r["outages"]["reconnects"] > 0 and r["outages"]["ack_gap_s"] > 0:
            break


def nothing_lost_or_doubled(ctx, broker):
    paced, flat_out = ["rate=2000"], ["rate=0", "producers=2", "record.bytes=1000", "batch.bytes=4k"]
    runs = [("classic", paced), ("consumer", flat_out), ("classic", flat_out), ("consumer", paced)]
    for protocol, load in runs if ctx.long else runs[:2]:
        over_a_kill(ctx, broker, protocol, load)


def every_commit_is_made(ctx, broker):
    args = ["partitions=4", "committers=3", "groups=10", "rate=400"]
    for seconds in ever_longer(8 if ctx.long else 3, "a kill under commits"):
        r = killed_under(ctx, broker, "commit", f"bench-commit-kill-{seconds}", f"duration.s={seconds}", *args)
        sound(r)
        same(r["totals"]["made"], r["totals"]["acked"], "offsets that were acknowledged")
        if r["outages"]["reconnects"] > 0:
            break


def linger_ends_in_a_queue(ctx, broker):
    """A batch whose linger.ms ends while it waits behind a full one is sent, although no record comes to fill it."""
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic("bench-queued", 1), "error of CreateTopics")
    args = ["topic=bench-queued", "partitions=1", "rate=100", "linger.ms=2", "inflight=1", "duration.s=1.2"]
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        result = pool.submit(bench, ctx, broker, "produce", *args)
        wait_until(lambda: result.done() or records_of(broker, "bench-queued", 1), 120, "the first record", max_step=0.01)
        os.kill(broker.pid, signal.SIGSTOP)
        try:
            time.sleep(0.8)  # 80 records: a batch holds 64
        finally:
            os.kill(broker.pid, signal.SIGCONT)
        r = result.result()
    sound(r)
    same(r["totals"]["made"], r["totals"]["acked"], "acknowledged in the end")


def without_reconnect(ctx, broker):
    """The first lost connection ends the run, as a fault."""
    r = killed_under(ctx, broker, "mixed", "bench-once", "duration.s=120", "rate=1000", "reconnect=0", status=1)
    check(r["faults"]["errors"] + r["faults_after_end"]["errors"] > 0, f"no error: {r['faults']}")
    check(r["seconds"] < 100, f"it went on for {r['seconds']} s")


def sessions(ctx, broker):
    """A session asks for less, if few partitions change between two fetches, and reads the same."""
    args = ["topic=bench-session", f"partitions={200 if ctx.long else 60}", "rate=50", "spread=random", "verify=records", "stamp=1"]
    asked = []
    for on in (0, 1):
        for seconds in ever_longer(1, "many small fetches"):
            r = bench(ctx, broker, "mixed", f"fetch.session={on}", "fetch.wait.ms=20", f"duration.s={seconds}", *args)
            sound(r)
            same(r["totals"]["acked"], r["totals"]["read"], f"fetch.session={on}: read")
            if r["totals"]["acked"] and r["consumed"]["fetches"] >= 10 + r["totals"]["acked"] / 10:
                break
        asked.append(r["fetch_request_bytes"] / r["consumed"]["fetches"])
    check(asked[1] * 3 < asked[0], f"bytes of a fetch request without and with a session: {asked}")


def wrong_calls(ctx, broker):
    bench(ctx, broker, "produce", "partition=3", status=2)
    bench(ctx, broker, "consume", "topic=never-made", status=1)
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic("bench-foreign", 1), "error of CreateTopics")
        c.wait_for_leaders("bench-foreign", 1)
        same(0, c.produce("bench-foreign", 0, batch.encode([b"not ours"])).error, "error of Produce")
    got = bench(ctx, broker, "consume", "topic=bench-foreign", "verify=records")
    sound(got)
    same(1, got["totals"]["read"], "another client's record")


def run(ctx):
    broker = ctx.broker({"group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": 5, "transaction.state.log.num.partitions": 5})
    ctx.results.run("bench/every-record", lambda: every_record_arrives(ctx, broker))
    ctx.results.run("bench/end-to-end", lambda: end_to_end(ctx, broker))
    ctx.results.run("bench/offsets", lambda: offsets_arrive(ctx, broker))
    ctx.results.run("bench/transactions", lambda: transactions_arrive(ctx, broker), ctx.logs)
    for protocol in ("classic", "consumer"):
        ctx.results.run(f"bench/groups-{protocol}", lambda p=protocol: groups_read_all(ctx, broker, p))
    ctx.results.run("bench/groups-again", lambda: groups_that_read_again_or_not_all(ctx, broker))
    ctx.results.run("bench/sessions", lambda: sessions(ctx, broker))
    ctx.results.run("bench/kill", lambda: nothing_lost_or_doubled(ctx, broker))
    ctx.results.run("bench/kill-commits", lambda: every_commit_is_made(ctx, broker))
    ctx.results.run("bench/linger-in-queue", lambda: linger_ends_in_a_queue(ctx, broker))
    ctx.results.run("bench/no-reconnect", lambda: without_reconnect(ctx, broker))
    ctx.results.run("bench/wrong-calls", lambda: wrong_calls(ctx, broker))
    broker.stop()
