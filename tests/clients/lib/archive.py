"""A tiered topic that librdkafka writes, with committed and aborted transactions across segments, and real clients that read it."""

import contextlib
import itertools
import json
import signal
from concurrent.futures import ThreadPoolExecutor

from . import drivers, tiering, wire
from .results import check, same
from .tiering import LIMIT
from .wait import wait_until

JAVA, LIBRDKAFKA = "java", "librdkafka"
PARTITIONS = 2


class Archive:
    """About 27 segments in each partition. Close it to end its clients."""

    def __init__(self, ctx, topic, segment_bytes):
        self.ctx, self.topic, self.segment_bytes = ctx, topic, segment_bytes
        self.config = tiering.TOPIC | {"segment.bytes": segment_bytes}
        self.idle, self.started, self.numbers = {JAVA: [], LIBRDKAFKA: []}, [], itertools.count()
        self.pool = ThreadPoolExecutor(8)
        self.written, self.middle = [], None
        self.writes_to = {}  # the client's process by its output file

    def close(self):
        for driver in self.started:
            driver.proc.kill()
        self.pool.shutdown()
        for driver in self.started:
            driver.close()

    @contextlib.contextmanager
    def client(self, kind):
        if self.idle[kind]:
            driver = self.idle[kind].pop()
        else:
            log = self.ctx.tmp / f"{kind}.log"
            driver = drivers.of_kind("java" if kind == JAVA else "archive", self.ctx.deps, log)
            self.started.append(driver)
        yield driver
        self.idle[kind].append(driver)

    def write(self, bootstrap):
        size = min(self.segment_bytes // 32, 16_384)
        with self.client(LIBRDKAFKA) as driver:
            count = int(0.45 * self.segment_bytes / size)
            got = driver.call("write", 3 * LIMIT, bootstrap=bootstrap, topic=self.topic, partitions=PARTITIONS, count=count, size=size)
        self.written, self.middle = [(json.loads(line), committed) for line, committed in got["written"]], got["middle"]

    def wait_remote(self, *brokers):
        """Until 95 % of the records are on none of these."""

        def remote(broker):
            starts = [min(tiering.segments(broker, self.topic, p), default=0) for p in range(PARTITIONS)]
            return sum(r["o"] < starts[r["p"]] for r, _ in self.written) >= 0.95 * len(self.written)

        for broker in brokers:
            tiering.wait_remote(broker, self.topic, PARTITIONS)
            check(remote(broker), "less than 95 % of the records are remote")

    def is_led(self, bootstrap, partition):
        for address in bootstrap.split(","):
            host, port = address.split(":")
            with wire.Connection(host, int(port)) as c:
                if c.list_offset(self.topic, partition, wire.LATEST)[0] == wire.NONE:
                    return True
        return False

    def new_file(self):
        path = self.ctx.tmp / f"read-{self.topic}-{next(self.numbers)}"
        path.touch()
        return path

    def read(self, bootstrap, kind, committed, by_time=False, props=None, ends=None, out=None):
        """From the start, or from the middle by time. `ends`: the offsets at which the partitions now end, if not at the last record."""
        out = out or self.new_file()
        props = {"isolation.level": "read_committed" if committed else "read_uncommitted", **(props or {})}
        where = {"bootstrap": bootstrap, "topic": self.topic, "partitions": PARTITIONS, "time_ms": self.middle if by_time else None}
        if by_time:  # librdkafka does not repeat that lookup when a leader that was just elected is not ready, with Kafka either
            wait_until(lambda: all(self.is_led(bootstrap, p) for p in range(PARTITIONS)), LIMIT, f"leaders of {self.topic}")
        with self.client(kind) as driver:
            self.writes_to[out] = driver.proc
            driver.call("consume", 4 * LIMIT, out=str(out), timeout_s=3 * LIMIT, props=props, **where)
        got = [json.loads(line) for line in out.read_text().splitlines()]
        want = [r for r, kept in self.written if (kept or not committed) and (not by_time or r["t"] >= self.middle)]
        for p in range(PARTITIONS):
            wanted = sorted((r for r in want if r["p"] == p and (not ends or r["o"] < ends[p])), key=lambda r: r["o"])
            check(wanted, f"partition {p} has nothing to read")
            for one, other in itertools.zip_longest(wanted, (r for r in got if r["p"] == p)):
                same(one, other, f"record that {kind} read with {props}{' by time' * by_time}")

    def read_every_way(self, bootstrap, kinds=(JAVA, LIBRDKAFKA), **more):
        for kind, committed, by_time in itertools.product(kinds, (False, True), (True, False)):
            self.read(bootstrap, kind, committed, by_time, **more)

    def read_across(self, bootstrap, broker, faults, kinds=(JAVA, LIBRDKAFKA)):
        """Each fault strikes readers of both isolation levels in their midst: the quota for remote reads holds them back until then."""

        def progress():
            before = {out: out.stat().st_size for out in readers}
            ahead = set()

            def all_went_on():
                # A reader that has gone on waits for the others, or it would reach its end while a JVM starts on a busy machine.
                for out in readers.keys() - ahead:
                    if out.stat().st_size > before[out]:
                        self.writes_to[out].send_signal(signal.SIGSTOP)
                        ahead.add(out)
                return all(reader.done() or out in ahead for out, reader in readers.items())

            wait_until(all_went_on, LIMIT, "readers to go on", max_step=0.05)
            for out in ahead:
                self.writes_to[out].send_signal(signal.SIGCONT)
            for reader in readers.values():
                check(not reader.done() or reader.result(), "a reader had ended before the fault")

        tiering.limit_reads(broker, 4 * self.segment_bytes)
        ways = {self.new_file(): way for way in itertools.product(kinds, (False, True))}
        readers = {out: self.pool.submit(self.read, bootstrap, *way, out=out) for out, way in ways.items()}
        for fault in faults:
            progress()
            fault()
        tiering.limit_reads(broker, None)
        for reader in readers.values():
            reader.result()
