"""States of a broker that look like something else, or like nothing: a quota's delay, idle reactors, retention that cannot go on."""

import pathlib
import re
import time

from cases import quotas
from cases.incident import Patient
from cases.metrics import get
from lib import batch, wire
from lib.results import Unavailable, check, same
from lib.wait import free_port, wait_until

YEAR_MS = 365 * 86400_000


def throttled(ctx):
    listener, records = f"127.0.0.1:{free_port()}", batch.encode([bytes(6000)])
    broker = ctx.broker({"sluice.metrics.listener": listener, "quota.window.num": 2}, name="throttled")
    with wire.Connection(broker.host, broker.port, client_id="limited") as c:
        same(0, c.create_topic("t", 1, {"write.caching": "true"}), "error of CreateTopics")
        c.wait_for_leaders("t", 1)
        quotas.alter(broker, c, "limited", "producer_byte_rate", 2500)
        c.sock.sendall(b"".join(c.frame(wire.PRODUCE, 7, c.produce_body("t", 0, r)) for r in (records, batch.encode([b"x"]))))
        same([0, 0], [c.produce_answer(c.receive()).error for _ in range(2)], "errors of Produce")
    cli = Patient(ctx, broker.bootstrap)
    rows = wait_until(lambda: len(found := [r for r in cli.rows("slow") if r["request"] == "Produce"]) == 2 and found, 60,
                      "both requests")
    check("throttled" in [r["longest_stage"] for r in rows], f"slow shows {rows}")
    check('sluice_produce_stage_ns_count{stage="throttled"} 1\n' in get(listener, "/metrics")[1], "no request counts as throttled")
    broker.stop()


def blocked():
    """The threads that sleep as if for I/O. /proc has that only for the whole host."""
    return int(re.search(r"procs_blocked (\d+)", pathlib.Path("/proc/stat").read_text())[1])


def idle_is_no_iowait(ctx):
    """Other processes wait for disks too, so it has many reactors, and waits for a calm moment."""
    reactors = 16
    if tuple(map(int, re.findall(r"\d+", pathlib.Path("/proc/sys/kernel/osrelease").read_text())[:2])) < (6, 15):
        raise Unavailable("it needs Linux 6.15")
    before = blocked()
    broker = ctx.broker({"sluice.reactors": reactors, "sluice.shards": 1, "sluice.pin.cores": "false"}, name="idle")
    wait_until(lambda: all(time.sleep(0.02) or blocked() < before + reactors // 2 for _ in range(10)), 30, "no iowait")
    broker.stop()


def future_timestamp(ctx):
    broker = ctx.broker({"log.retention.check.interval.ms": 100, "log.initial.task.delay.ms": 0}, name="future")
    config = {"retention.ms": 100, "segment.bytes": 1 << 20, "message.timestamp.after.max.ms": 2 * YEAR_MS}
    now = int(time.time() * 1000)
    with wire.Connection(broker.host, broker.port) as c:
        for topic, timestamp in (("near", now + 30_000), ("held", now + YEAR_MS), ("expires", now)):
            same(0, c.create_topic(topic, 1, config), "error of CreateTopics")
            c.wait_for_leaders(topic, 1)
            same(0, c.produce(topic, 0, batch.encode([b"x"], timestamp=timestamp)).error, "error of Produce")
        same(0, c.create_topic("skewed", 1), "error of CreateTopics")
        c.wait_for_leaders("skewed", 1)
        same(0, c.produce("skewed", 0, batch.encode([b"x"], timestamp=now + 600_000)).error, "error of Produce")
        same(0, c.produce("held", 0, batch.encode([bytes((1 << 20) - 100)], timestamp=now)).error, "error in the second segment")
        for end in (1, 2, 3):  # three checks at least
            wait_until(lambda e=end: c.list_offset("expires", 0, wire.EARLIEST)[2] == e, 60, "retention")
            same(0, c.produce("expires", 0, batch.encode([b"x"], timestamp=now)).error, "error of Produce")
        same(0, c.list_offset("held", 0, wire.EARLIEST)[2], "the log start behind a future timestamp")
        Patient(ctx, broker.bootstrap).run("topic", "trim", "held", "--before", 1, "--yes")
        wait_until(lambda: c.list_offset("held", 0, wire.EARLIEST)[2] == 2, 60, "retention to go on")
    broker.stop()
    warnings = re.findall(r"WARN .*future timestamp.* partition=(\S+) base_offset=0 timestamp=(\d+)", broker.log_path.read_text())
    same([("held-0", str(now + YEAR_MS))], warnings, "warnings")


def run(ctx):
    if ctx.upstream:
        return
    for test in (throttled, idle_is_no_iowait, future_timestamp):
        ctx.results.run(f"misleading/{test.__name__}", lambda t=test: t(ctx), ctx.logs)
