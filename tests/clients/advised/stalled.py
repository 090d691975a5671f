"""Advice on work that waits or was left unfinished."""

import json
import time

from lib.on_call import has, runbook, settings
from lib.results import same

LOCAL = "sluice -b localhost:9092"


def unchecked_clock(o):
    """A standalone broker cannot read the time of its last run. It warns after a minute."""
    keys = ("log.dirs=/disk1", "sluice.journal.file.bytes=2097152", "log.retention.check.interval.ms=200", "log.initial.task.delay.ms=0")
    broker = " --set ".join(("sluiced server.properties", *keys))
    with o.r.broker(broker):
        record = json.dumps({"value": "1", "timestamp": int(time.time() - 86400) * 1000})
        o.run(f"{LOCAL} topic create logs; echo '{record}' | {LOCAL} produce logs --jsonl")
    (o.root / "disk1/sluice.clock").write_text("damaged")
    with o.r.broker(broker):
        o.run(f"{LOCAL} topic alter logs retention.ms=1h --yes")
        line = o.message("cat log", "has not been compared")
        o.reads_local("logs", [1])
        o.follow(line, "clock accept", "-b localhost:9092")
        o.reads_local("logs", [])


@settings("log.cleaner.backoff.ms=100", "log.initial.task.delay.ms=0")
def failed_compaction(o):
    """A stored record exceeds a limit that was lowered later."""
    limit, count = "max.decompressed.message.bytes", "sluice consume state --to end | wc -l"
    (o.root / "record").write_text(json.dumps({"key": "same", "value": "x" * 100_000}) + "\n")
    o.run("sluice topic create state -c segment.ms=1 -c min.cleanable.dirty.ratio=0")
    o.known("state")
    for _ in range(4):
        o.run("sluice produce state --jsonl --compress gzip <record")
    o.run(f"sluice topic alter state {limit}=50000 cleanup.policy=compact --yes")
    doctor = o.advised(runbook("Compaction falls behind"), "doctor")
    has(rf"^compaction\t.*{limit}", o.message(doctor, "compaction has failed"))
    o.logged("compact.*partition=state-0")
    same(4, int(o.run(count)), "records while compaction fails")
    o.run(f"sluice topic alter state --unset {limit} --yes")
    o.message(count, "^[12]$")
    o.gone(doctor, "compaction has failed")


def topic_of_comparison(o):
    """The user of the benchmark may create topics, but not delete them."""
    o.run("sluice acl deny shop delete --topic '*'; sluice acl allow shop all --topic '*'")
    user = "-X admin.properties -X sasl.username=shop -X sasl.password=$(cat shop.password)"
    for n in o.running:
        o.message(f"sluice acl list -b kafka-{n}:9092", r"(?i)(?=.*shop)(?=.*\ball\b)")
    load = "produce --rounds=2 --warm=0 warmup.s=0 duration.s=0.2 rate=100 partitions=1"
    said = o.output(f"sluice bench compare kafka-1:9092 kafka-2:9092 {load} {user}")
    has("is left on", said)
    for line in (line for line in said.splitlines() if "is left on" in line):
        topic, brokers = has(r"topic (\S+) is left on (\S+)", line).groups()
        o.known(topic)
        o.follow(line, "topic delete", f"{topic} -b {brokers}")
    o.gone("sluice topic list", "bench|compare")


CASES = []
LONG = [unchecked_clock, failed_compaction, topic_of_comparison]
