"""A source, a target and the copier between them, and a history that every kind of source goes through."""

import contextlib
import json
import os
import random
import subprocess
import time
import urllib.request

from . import batch, drivers, wire
from .findings import FINDINGS
from .relay import Relay
from .results import Failure, check, same
from .wait import Timeout, free_port, wait_until

BROKER = {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 2}
BROKER |= {"log.cleaner.backoff.ms": 100, "auto.create.topics.enable": "false"}
# The target's own defaults would lose records, or refuse them.
TARGET = BROKER | {"log.retention.ms": 60_000, "message.max.bytes": 1000}
QUICK = {"refresh.topics.interval.ms": 300, "refresh.groups.interval.ms": 100, "report.interval.ms": 100}
LIMIT = 120  # seconds
DAY = 86_400_000
HIGH = 2**31 + 12345
TOPICS = {"txn": 3, "compacted": 1, "high": 1, "inside": 1, "stamped": 1, "expired": 1}


def connect(broker):
    return wire.Connection(broker.host, broker.port)


@contextlib.contextmanager
def relayed(ctx, config, name):
    """A broker, and the relay that it advertises."""
    with contextlib.closing(Relay(free_port(), None)) as relay:
        broker = ctx.broker(config | {"advertised.listeners": f"PLAINTEXT://{relay.address}"}, name)
        relay.to = broker.port
        yield broker, relay


def create(broker, topic, partitions=1, configs=None):
    with connect(broker) as c:
        wait_until(lambda: c.create_topic(topic, partitions, configs) == 0, LIMIT, f"the creation of {topic}")
        c.wait_for_leaders(topic, partitions)


def send(broker, topic, values, partition=0, **how):
    """One batch; its base offset."""
    with connect(broker) as c:
        done = c.produce(topic, partition, batch.encode(values, **how))
    same(0, done.error, f"error of a Produce to {topic}")
    return done.base_offset


def offsets(broker, topic, partitions=1, which=wire.LATEST):
    with connect(broker) as c:
        return [c.list_offset(topic, p, which)[2] for p in range(partitions)]


def commit(broker, group, topic, offset, partitions=1):
    with connect(broker) as c:
        c.wait_for_coordinator(group)
        wait_until(lambda: not any(c.commit(group, topic, offset, partitions)), LIMIT, f"a commit of {group}")


def committed(broker, group, topic, partitions=1):
    with connect(broker) as c:
        c.wait_for_coordinator(group)
        wait_until(lambda: not c.committed(group, topic, partitions)[1], LIMIT, f"the offsets of {group}")
        return c.committed(group, topic, partitions)[0]


def first_offset(connection, topic, offset):
    """Of the first batch that a fetch of partition 0 returns; -1: it returns none."""
    return next((b.base_offset for b, _ in batch.batches(connection.fetch(topic, 0, offset).records)), -1)


def ordered(records):
    return sorted(records, key=lambda r: r["p"])  # which keeps the order in which each partition was read


def same_records(want, got, what):
    want, got = ordered(want), ordered(got)
    for w, g in zip(want, got, strict=False):
        same(w, g, f"a record of {what}")
    same(len(want), len(got), f"records of {what}")


class Mirror:
    """`settings`: of the mirror's file. `target_args`: how the commands reach the target."""

    def __init__(self, ctx, source, target, settings=None, target_args=None):
        self.ctx, self.source, self.target = ctx, source, target
        self.args = target_args or ["-b", target.bootstrap]
        self.file, self.log = source.dir / "mirror.properties", source.dir / "copier.log"
        self.configure(settings)
        self.env = dict(os.environ, HOME=str(ctx.tmp), XDG_CONFIG_HOME=str(ctx.tmp / "config"))
        self.port, self.process, self._driver = None, None, None

    def configure(self, settings=None):
        """For the next start."""
        settings = {"bootstrap.servers": self.source.bootstrap, "topics": "*", **QUICK, **(settings or {})}
        self.file.write_text("".join(f"{k}={v}\n" for k, v in settings.items()))

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        self.kill()
        if self._driver:
            self._driver.close()
        text = self.log.read_text(errors="replace") if self.log.exists() else ""
        if error or FINDINGS.search(text):
            raise Failure(f"{error!r}\ncopier's log:\n{text[-5000:]}") from error

    @property
    def driver(self):
        self._driver = self._driver or drivers.python(self.ctx.deps, "mirror", self.source.dir / "driver.log")
        return self._driver

    def sluice(self, *args, status=0, at=None):
        """Standard output and error of a command against the target, or the broker `at`. `status` None: any."""
        command = [self.ctx.build / "sluice", *map(str, args), *(["-b", at.bootstrap] if at else self.args)]
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, env=self.env, timeout=300, check=False)
        check(done.returncode == status or (status is None and done.returncode in (0, 1)), f"{args}: {done.returncode}, {done.stderr}")
        return done.stdout, done.stderr

    def rows(self, *args, **more):
        return [json.loads(line) for line in self.sluice(*args, "--json", **more)[0].splitlines()]

    def setting(self, topic, key):
        return self.sluice("config", "get", "topic", topic, key, "-q", status=None)[0].strip()

    def start(self, *args):
        self.port = free_port()  # the kernel may take seconds to close the port of a copier that was killed
        command = [self.ctx.build / "sluice", "mirror", "run", self.file, "--metrics", f"127.0.0.1:{self.port}", *args, *self.args]
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=self.env)

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
        self.process = None

    def stop(self):
        self.process.terminate()
        same(0, self.process.wait(LIMIT), "the copier's exit status after SIGTERM")
        self.process = None

    def metrics(self):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.port}/metrics", timeout=LIMIT) as page:
            lines = [line.rsplit(" ", 1) for line in page.read().decode().splitlines() if not line.startswith("#")]
        return {name: float(value) for name, value in lines}

    def until(self, condition, what):
        def holds():
            check(self.process.poll() is None, f"the copier has exited with {self.process.returncode}")
            with contextlib.suppress(IndexError, OSError):  # no such topic yet, or no endpoint
                return condition()
            return None

        try:
            return wait_until(holds, LIMIT, what, step=0.02, max_step=0.3)
        except Timeout as e:
            raise Failure(f"{e}: {self.sluice('mirror', 'status', status=None)}") from None

    def status(self, topic):
        return self.rows("mirror", "status", topic, status=None)[0]

    def until_problem(self, topic, problem):
        """The message."""
        return self.until(lambda: (s := self.status(topic))["problem"] == problem and s, f"{problem} of {topic}")["message"]

    def until_copied(self, topics):
        for topic, n in topics.items():
            self.until(lambda t=topic, n=n: offsets(self.target, t, n) == offsets(self.source, t, n), f"the copy of {topic}")

    def read(self, broker, topics):
        return self.driver.call("read", bootstrap=broker.bootstrap, topics=topics)["records"]

    def compare(self, topics):
        """The source's records, once the target has the same."""
        self.until_copied(topics)
        want, got = self.read(self.source, topics), self.read(self.target, topics)
        for topic in topics:
            same_records(want[topic], got[topic], topic)
        return want

    def promote(self, *args, **more):
        return self.sluice("mirror", "promote", self.file, "--quiet-period", "200ms", *args, **more)


# ---- the history -----------------------------------------------------------------------------------------------------------
def compact(source):
    """Leaves gaps within and between batches. After that the topic is not compacted again, in either cluster."""
    create(source, "compacted", 1, {"cleanup.policy": "compact", "segment.ms": 60_000, "min.compaction.lag.ms": DAY})
    then = int(time.time() * 1000) - 3_600_000
    for i in range(12):
        values = [(f"k{(i * 3 + j) % 7}".encode(), None if j == 2 else f"{i}-{j}".encode()) for j in range(4)]
        send(source, "compacted", values + [(f"once-{i}".encode(), b"kept")] * (i % 2), timestamp=then + i, codec=("none", "gzip")[i % 2])
    send(source, "compacted", [(b"last", b"in a segment of its own")], timestamp=then + 120_000)
    with connect(source) as c:
        same(0, c.alter_config("compacted", {"min.compaction.lag.ms": 0, "min.cleanable.dirty.ratio": 0}), "error of AlterConfigs")
        wait_until(lambda: sum(b.count for b, _ in batch.batches(c.fetch("compacted", 0, 0).records)) < 30 and
                   first_offset(c, "compacted", 0) > 0, LIMIT, "compaction")
        same(0, c.alter_config("compacted", {"min.compaction.lag.ms": DAY}), "error of AlterConfigs")


def prepare(m):
    """Fills the source's TOPICS but for the transactions."""
    source = m.source
    for topic in ("txn", "high", "inside", "expired"):
        create(source, topic, TOPICS[topic])
    create(source, "stamped", 1, {"message.timestamp.type": "LogAppendTime"})
    compact(source)
    send(source, "stamped", [b"the broker's time"] * 3, timestamp=1000)
    send(source, "inside", [(b"k%d" % i, b"v" * i, [("h", b"%d" % i)]) for i in range(200)], codec="gzip")
    send(source, "expired", [b"gone"] * 5)
    m.sluice("topic", "trim", "inside", "--before", 130, "-y", at=source)
    m.sluice("topic", "trim", "expired", "--before", "end", "-y", at=source)
    source.stop()  # which also saves the log starts: Kafka forgets recent ones when it is killed
    for file in (source.data / "high-0").iterdir():
        if file.name != "partition.metadata":
            file.unlink()
    first = batch.encode([b"far", b"above"], base_offset=HIGH, leader_epoch=0)
    (source.data / "high-0" / f"{HIGH:020}.log").write_bytes(first)
    source.start()
    with connect(source) as c:
        for topic, n in TOPICS.items():
            c.wait_for_leaders(topic, n)
    same(HIGH + 2, send(source, "high", [b"and on"]), "the next offset of a log that starts above 2^31")


def kill_in_turn(m, kills, seed):
    """Each kill comes after the copy has advanced, while transactions are being written."""
    rnd, victims = random.Random(seed), [m, m.target, m.source]
    m.driver.call("start", bootstrap=m.source.bootstrap, topic="txn", partitions=TOPICS["txn"], seed=seed)
    m.until(lambda: min(offsets(m.target, "txn", TOPICS["txn"])) > 0, "the first transactions")
    for i in range(kills):
        if i % len(victims) == 0:
            rnd.shuffle(victims)
        time.sleep(rnd.random() * 0.1)
        victims[i % len(victims)].kill()
        victims[i % len(victims)].start()
        before = sum(m.until(lambda: (ends := offsets(m.target, "txn", 3)) and min(ends) > 0 and ends, "the target's partitions"))
        m.until(lambda before=before: sum(offsets(m.target, "txn", 3)) > before, f"progress after kill {i + 1}")
    m.driver.call("stop", timeout=400)


def check_copy(m):
    """Records, log starts and settings of TOPICS. Returns the records."""
    for topic in ("high", "inside", "expired"):  # first, since a reader fails if the log start passes it
        start = offsets(m.source, topic, 1, wire.EARLIEST)
        m.until(lambda t=topic, s=start: offsets(m.target, t, 1, wire.EARLIEST) == s, f"the log start of {topic}")
    want = m.compare(TOPICS)
    same((HIGH, 130), (want["high"][0]["o"], want["inside"][0]["o"]), "first offsets")
    check(len(want["txn"]) > 10 and 5 < len(want["compacted"]) < 30 and not want["expired"], "the source lacks what the test is about")
    stored = [b for p in range(3) for b, _ in batch.batches(fetch_all(m.target, "txn", p)) if not b.attributes & 0x20]
    same(set(range(5)), {b.attributes & 7 for b in stored}, "codecs in the copy")
    same({(-1, -1, -1, 0)}, {(b.pid, b.epoch, b.sequence, b.attributes & 0x10) for b in stored}, "producers in the copy")
    same(["604800000", "compact", "LogAppendTime"],
         [m.setting("txn", "retention.ms"), m.setting("compacted", "cleanup.policy"), m.setting("stamped", "message.timestamp.type")],
         "settings")
    return want


def fetch_all(broker, topic, partition):
    data, at = b"", 0
    with connect(broker) as c:
        end = c.list_offset(topic, partition, wire.LATEST)[2]
        while at < end:
            found = wait_until(lambda at=at: list(batch.batches(c.fetch(topic, partition, at).records)), LIMIT, f"offset {at} of {topic}")
            data += b"".join(raw for _, raw in found)
            at = found[-1][0].base_offset + found[-1][0].last_delta + 1
    return data


def check_readers(m):
    """Java, kafkajs and franz-go read from the target what librdkafka reads from the source."""
    ctx, address = m.ctx, m.target.bootstrap
    m.until_copied(TOPICS)
    for topic, n in TOPICS.items():  # kafkajs's driver waits for a record at each partition's last offset
        for p in range(n):
            send(m.source, topic, [(b"end", b"of the test")], p)
    want = m.compare(TOPICS)
    out = {topic: m.source.dir / f"{topic}.jsonl" for topic in TOPICS}

    def check_files(kind):
        for topic, file in out.items():
            same_records(want[topic], [json.loads(line) for line in file.read_text().splitlines()], f"{topic}, read by {kind}")
            file.unlink()

    with contextlib.closing(drivers.of_kind("java", ctx.deps, ctx.tmp / "java.log")) as java:
        for topic, n in TOPICS.items():
            java.call("consume", bootstrap=address, topic=topic, partitions=n, out=str(out[topic]), timeout_s=LIMIT, timeout=300,
                      props={"isolation.level": "read_committed"})
    check_files("Java")
    with contextlib.closing(drivers.of_kind("kafkajs", ctx.deps, ctx.tmp / "kafkajs.log")) as node:
        topics = [{"topic": t, "out": str(file)} for t, file in out.items()]
        node.call("consume_all", bootstrap=address, topics=topics, timeout_s=LIMIT, timeout=300)
    check_files("kafkajs")
    if drivers.have_franz(ctx):
        with contextlib.closing(drivers.of_kind("franz-go", ctx.deps, ctx.tmp / "franz.log")) as franz:
            for topic in TOPICS:
                got = franz.call("consume", bootstrap=address, topic=topic, last={r["p"]: r["o"] for r in want[topic]})["records"]
                same_records(want[topic], got, f"{topic}, read by franz-go")
    return want
