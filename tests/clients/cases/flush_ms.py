"""flush.ms on topics with write caching: what consumers see, and what kill -9, the loss of the cache ring and a clean shutdown leave."""

import random
import subprocess
import time

from lib import commandline, wire
from lib.broker import RING_FILE_S
from lib.coordinators import metric, page
from lib.results import Unavailable, check, same
from lib.wait import free_port, wait_until

HOUR = 3_600_000
CACHING = {"write.caching": "true"}


class Topic:
    """One partition, written and read by kcat."""

    def __init__(self, broker, name, config):
        self.broker, self.name, self.sent = broker, name, b""
        self.random = random.Random(name)
        with wire.Connection(broker.host, broker.port) as c:
            same(0, c.create_topic(name, 1, config), "error of CreateTopics")
            c.wait_for_leaders(name, 1)

    def kcat(self, *args, data=None):
        return commandline.run_kcat(["kcat", "-b", self.broker.bootstrap, "-t", self.name, "-q", *args], data)

    def write(self, records=300):
        lines = b"".join(self.random.randbytes(self.random.randrange(1, 700)).hex().encode() + b"\n" for _ in range(records))
        self.kcat("-P", "-X", "acks=all", "-X", "batch.size=16000", data=lines)
        self.sent += lines

    def read(self):
        return self.kcat("-C", "-o", "beginning", "-e", "-X", "check.crcs=true", "-X", "fetch.wait.max.ms=10")

    def at_risk(self):
        start = f'sluice_partition_at_risk_bytes{{topic="{self.name}"'
        return sum(int(line.split()[-1]) for line in page(self.broker, "/metrics/kafka").splitlines() if line.startswith(start))

    def write_waiting(self):
        """Until a write stays in memory beyond the default wait. The change of a ring's file may flush any one of them."""

        def stays():
            had = len(self.sent)
            self.write()
            time.sleep(0.3)
            return min(self.at_risk(), metric(self.broker, "sluice_deferred_bytes")) >= len(self.sent) - had

        wait_until(stays, 60, "the broker's log.flush.interval.ms to keep records in memory")

    def wait_durable(self):
        wait_until(lambda: self.at_risk() == 0, 60, f"{self.name} to be flushed")

    def alter(self, values):
        with wire.Connection(self.broker.host, self.broker.port) as c:
            same(0, c.alter_config(self.name, values), "error of IncrementalAlterConfigs")


def killed(broker):
    short = Topic(broker, "short", CACHING | {"flush.ms": "200"})
    counted = Topic(broker, "counted", CACHING | {"flush.messages": "2"})
    synced = Topic(broker, "synced", {"flush.ms": str(HOUR)})
    changed = Topic(broker, "changed", CACHING)
    waiting = Topic(broker, "waiting", CACHING)
    waiting.write(1)  # a segment's first batch is always synced
    for topic in (short, counted, synced, changed, waiting):
        topic.write()
        check(topic.read() == topic.sent, f"a consumer of {topic.name} does not see its records at once")
    changed.alter({"write.caching": "false"})
    for topic in (short, changed):
        topic.wait_durable()
    wait_until(lambda: counted.at_risk() < 1500, 60, "all but one record of counted to be flushed")
    same(0, synced.at_risk(), "bytes at risk without write caching")
    waiting.write_waiting()
    broker.kill()
    broker.start()
    for topic in (short, counted, synced, changed, waiting):
        check(topic.read() == topic.sent, f"{topic.name} has lost records")


def ring_lost(broker):
    counted = Topic(broker, "lost-counted", CACHING | {"flush.messages": "2"})
    waiting = Topic(broker, "lost-waiting", CACHING)
    waiting.write(1)  # a segment's first batch is always synced

    def loses():
        """The change of a ring's file may have flushed the records just before the kill."""
        synced = waiting.sent
        counted.write()
        wait_until(lambda: counted.at_risk() < 1500, 60, "all but one record of counted to be flushed")
        waiting.write()
        broker.kill()
        for ring in broker.cache_rings():
            ring.unlink()
        broker.start()
        left = counted.read()
        lost = counted.sent[len(left) :].count(b"\n")
        check(counted.sent.startswith(left) and lost <= 1, "counted has lost more than flush.messages allows")
        counted.sent, left = left, waiting.read()
        check(waiting.sent.startswith(left) and left.startswith(synced), "what is left is not the synced records and some that follow them")
        waiting.sent = left
        return left == synced

    wait_until(loses, 120, "the loss of all records that were only in memory")
    waiting.write()
    check(waiting.read() == waiting.sent, "the log does not go on after the loss")


def torn(ctx, broker):
    """The kill comes after a flush has reached the journal, and before its write to the segment."""
    broker.stop()  # so that the ring begins a new file
    broker.start()
    topic = Topic(broker, "torn", CACHING | {"flush.messages": "300"})
    began = time.monotonic()
    topic.write(1)
    topic.write(300)
    topic.wait_durable()
    topic.write(20)
    broker.kill()
    if time.monotonic() - began >= RING_FILE_S:
        broker.start()
        raise Unavailable("the machine is too slow: the ring no longer has the flushed records")
    with broker.segments(topic.name)[0].open("r+b") as segment:
        segment.seek(8 * 4096)
        check(any(segment.read(4096)), "the flush was not a direct write")
        segment.seek(8 * 4096)
        segment.write(bytes(20 * 4096))
    tool = [str(ctx.build / "sluice"), "log"]
    dumped = subprocess.run([*tool, "dump", "--values", *broker.data.glob("sluice.journal.d/*.ring")], capture_output=True, check=True)
    check(topic.sent.split()[-1][:40] in dumped.stdout, "sluice log dump does not show the ring's last record")
    checked = subprocess.run([*tool, "check", broker.data], capture_output=True, text=True, check=False)
    same(0, checked.returncode, f"exit status of log check; {checked.stdout}{checked.stderr}")
    broker.start()
    check(topic.read() == topic.sent, "records of the torn write, or behind it, are lost")


def stopped(broker):
    topic = Topic(broker, "stopped", CACHING)
    topic.write(1)
    topic.write_waiting()
    broker.stop()
    check(not (broker.data / "sluice.journal.d").exists(), "a clean shutdown has left the journal directory")
    broker.start()
    check(topic.read() == topic.sent, "a clean shutdown has lost records")
    broker.stop()


def run(ctx):
    if ctx.upstream:
        return
    metrics = f"127.0.0.1:{free_port()}"
    # A full journal file brings a checkpoint, which would flush the records that these tests expect to be in memory only.
    broker = ctx.broker({"log.flush.interval.ms": HOUR, "sluice.metrics.listener": metrics, "sluice.journal.file.bytes": 16 << 20})
    broker.metrics = metrics
    ctx.results.run("flush_ms/kill-9", lambda: killed(broker), ctx.logs)
    ctx.results.run("flush_ms/ring-lost", lambda: ring_lost(broker), ctx.logs)
    ctx.results.run("flush_ms/torn", lambda: torn(ctx, broker), ctx.logs)
    ctx.results.run("flush_ms/clean-stop", lambda: stopped(broker), ctx.logs)
