"""The clients. librdkafka: an idempotent producer, a transactional one, a consumer group and a share group, which write into the ledger.
Java: java/Steady.java on a tiered topic, which checks itself."""

import collections
import contextlib
import logging
import random
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer, ShareConsumer, TopicPartition

from ..cluster import LIMIT, SMALL_JVM
from ..results import check
from ..traffic import Traffic
from .ledger import ABORTED, COMMITTED, UNKNOWN, Entry, Ledger, Sent, is_compacted, number_of, value_of

SMALL_SEGMENTS = "internal.segment.bytes=262144"  # so that rolls, uploads and compaction happen all the time
TIERED = ["remote.storage.enable=true", "local.retention.ms=4000"]
COMPACTED = ["cleanup.policy=compact", "delete.retention.ms=3000", "min.cleanable.dirty.ratio=0.05", "segment.ms=5000"]
# The faults switch the tiering of `toggled` on and off, and delete `temporary` and create it again.
IDEMPOTENT = {"plain": [], "tiered": TIERED, "toggled": TIERED, "temporary": TIERED, "keys": COMPACTED, "cached": []}
TRANSACTIONAL = {"txn-plain": [], "txn-tiered": TIERED, "txn-keys": COMPACTED}
TOPICS = IDEMPOTENT | TRANSACTIONAL
# Each has write.caching=true in some seeds. Only the first is cached then: transactions and tiered topics are always synced.
MAY_CACHE = {"cached": 0.75, "txn-plain": 0.5, "txn-keys": 0.5, "tiered": 0.25}
GROUP, CONSUMED = "readers", ("plain", "tiered", "txn-plain", "txn-tiered")
SHARE_GROUP, SHARED = "workers", "plain"
WITNESS = ("txn-plain", 0)  # see Ledger.settle; nothing is deleted from it
JAVA_TOPIC, PARTITIONS = "steady", 2
SIZES = {(0, 200): 70, (200, 6000): 25, (8000, 40_000): 4, (60_000, 195_000): 1}  # bytes of a value: weight


def retried(step):
    end = time.monotonic() + LIMIT
    while True:
        try:
            return step(10)
        except KafkaException as e:
            if not e.args[0].retriable() or time.monotonic() > end:
                raise


class Load:
    def __init__(self, site, seed, stack):
        self.site, self.seed, self.ledger = site, seed, Ledger()
        self.partitions = dict.fromkeys(TOPICS, PARTITIONS)  # that the producers write to
        self.counts, self.errors, self.ending = collections.Counter(), [], threading.Event()
        self.log = logging.Logger("clients")
        self.log.addHandler(handler := logging.FileHandler(site.ctx.tmp / "librdkafka.log"))
        handler.setFormatter(logging.Formatter("%(asctime)s %(message)s"))
        self.common = {"bootstrap.servers": site.cluster.bootstrap, "logger": self.log}
        self.common |= {"reconnect.backoff.max.ms": 500, "topic.metadata.refresh.interval.ms": 2000}
        draw = random.Random(f"{seed}/caching")
        self.caching = [topic for topic, chance in MAY_CACHE.items() if draw.random() < chance]
        site.say(f"write caching: {self.caching}")
        # By their own timestamps, records that waited out an outage leave the disk at once, and a resent batch cannot be compared.
        self.create(JAVA_TOPIC, [*TIERED, "message.timestamp.type=LogAppendTime"])
        command = site.cluster.java(SMALL_JVM, "Steady", site.cluster.bootstrap, JAVA_TOPIC, str(PARTITIONS))
        self.java = Traffic(site.cluster, "java", command)
        stack.callback(self.java.proc.wait)
        stack.callback(self.java.proc.kill)
        stack.callback(self.ending.set)
        for topic, settings in TOPICS.items():
            self.create(topic, settings)
        self.temporary, self.temporary_lock = self.producer("temporary"), threading.Lock()
        self.shared = collections.defaultdict(dict)  # what the share group got, by partition; offset: number
        site.must("config", "set", "group", SHARE_GROUP, "share.auto.offset.reset=earliest")
        self.threads = [self.spawn(work) for work in (self.write, self.transact, self.consume, self.share)]

    def create(self, topic, settings):
        caching = ["write.caching=true"] if topic in self.caching else []
        options = [word for setting in (SMALL_SEGMENTS, *settings, *caching) for word in ("-c", setting)]
        self.site.must("topic", "create", topic, "-p", PARTITIONS, "--if-missing", *options)

    def spawn(self, work):
        def guarded():
            try:
                work(random.Random(f"{self.seed}/{work.__name__}"))
            except Exception as e:  # the test's thread reports it
                self.errors.append(f"{work.__name__}: {e!r}")

        (thread := threading.Thread(target=guarded, daemon=True)).start()
        return thread

    # ---- producers
    def producer(self, name, more=None):
        settings = {"client.id": name, "enable.idempotence": True, "batch.size": 200_000, "linger.ms": 10, "message.timeout.ms": 0}
        return Producer(self.common | settings | (more or {}))

    def send(self, producer, draw, part, transaction=None):
        compacted, acked = is_compacted(part[0]), self.ledger.acked[part]
        key = b"%d" % int(draw.random() ** 3 * 400) if compacted else None
        sent = Sent(next(self.ledger.numbers), key, compacted and draw.random() < 0.25, transaction)

        def delivered(error, message):
            if not error:
                acked[sent.number] = self.ledger.reported_offset(part, message.offset())
            elif transaction is None:
                self.log.warning("record %s of %s is refused: %s", sent.number, part, error)

        size = draw.randrange(*draw.choices(list(SIZES), SIZES.values())[0])
        value = None if sent.tombstone else value_of(sent.number, size)
        try:
            producer.produce(part[0], value, key, partition=part[1], on_delivery=delivered)
        except KafkaException as e:
            if e.args[0].name() == "_UNKNOWN_PARTITION":  # it is new, and this producer has yet to hear of it
                return
            raise
        self.ledger.sent[part].append(sent)

    def burst(self, producer, draw, topic):
        part = topic, draw.randrange(self.partitions[topic])
        for _ in range(draw.choice([1, 1, 2, 3, 5, 8, 30]) if len(producer) < 1000 else 0):
            self.send(producer, draw, part)
        producer.poll(0)

    def write(self, draw):
        producer = self.producer("idempotent")
        while not self.ending.wait(0.035):
            topic = draw.choice([*IDEMPOTENT, "tiered"])
            if topic != "temporary":
                self.burst(producer, draw, topic)
            elif self.temporary_lock.acquire(blocking=False):
                self.burst(self.temporary, draw, topic)
                self.temporary_lock.release()
        check(not any(each.flush(LIMIT) for each in (producer, self.temporary)), "records are never acknowledged")

    @contextlib.contextmanager
    def without_temporary(self):
        """Its producer rests meanwhile, and is a new one afterwards."""
        with self.temporary_lock:
            check(not self.temporary.flush(LIMIT), "records of the temporary topic are never acknowledged")
            yield
            self.ledger.forget("temporary")
            self.partitions["temporary"] = PARTITIONS
            self.temporary = self.producer("temporary")

    def transaction(self, producer, draw, number):
        """Returns False if it is left open, for the next producer to fence."""
        producer.begin_transaction()
        self.send(producer, draw, WITNESS, number)
        for _ in range(draw.choice([1, 1, 1, 2, 3, 3, 40])):
            topic = draw.choice([*TRANSACTIONAL, "txn-tiered"])
            part = topic, draw.randrange(self.partitions[topic])
            for _ in range(draw.randrange(1, 10)):
                self.send(producer, draw, part, number)
            producer.poll(0)
            time.sleep(0.06)
        fate = draw.random()
        if fate < 0.01:
            producer.flush(5)
            return False
        if fate < 0.3:
            producer.flush(70)  # librdkafka 2.16 reuses the sequence numbers of a batch without a response that an abort has purged
            retried(producer.abort_transaction)
        else:
            self.ledger.outcomes[number] = UNKNOWN
            retried(producer.commit_transaction)
            self.ledger.outcomes[number] = COMMITTED
            self.counts["transactions"] += 1
        return True

    def transact(self, draw):
        settings = {"transactional.id": "writer", "transaction.timeout.ms": 60_000, "message.timeout.ms": 60_000}
        producer, number = None, 0
        while not self.ending.is_set() or producer is None:  # the last producer ends what an earlier one left open
            number += 1
            self.ledger.outcomes[number] = ABORTED
            try:
                if producer is None:
                    producer = self.producer("transactional", settings)
                    retried(producer.init_transactions)
                if not self.transaction(producer, draw, number):
                    producer = None
            except KafkaException as e:
                self.log.warning("transaction %s: %s", number, e)
                producer = None
                time.sleep(0.3)

    # ---- consumers
    def consumer(self, group, more):
        settings = {"group.id": group, "enable.auto.commit": False, "auto.offset.reset": "earliest", "check.crcs": True}
        return contextlib.closing(Consumer(self.common | settings | {"isolation.level": "read_committed", "fetch.wait.max.ms": 200} | more))

    def take(self, message, position):
        part, offset, number = (message.topic(), message.partition()), message.offset(), number_of(message.value())
        expected = position.get(part, self.ledger.committed.get(part, 0))
        check(offset >= expected, f"{part}: the group got offset {offset} again, after {expected}")
        check(self.ledger.seen[part].setdefault(offset, number) == number, f"{part}: the group got two records at offset {offset}")
        position[part] = offset + 1
        self.counts["consumed"] += 1

    def consume(self, _):
        position, asked, due = {}, {}, 0
        timeouts = {"session.timeout.ms": 10_000, "heartbeat.interval.ms": 1000, "socket.timeout.ms": 12_000}
        with self.consumer(GROUP, timeouts | {"debug": "cgrp,topic,broker"}) as consumer:  # a seed does not repeat a stall's timing
            consumer.subscribe(list(CONSUMED), on_assign=lambda *_: position.clear())
            while not self.ending.is_set():
                for message in consumer.consume(500, 0.2):
                    self.log.warning("consumer: %s", message.error()) if message.error() else self.take(message, position)
                offsets = {part: offset for part, offset in position.items() if offset >= asked.get(part, 0)}
                if not offsets or time.monotonic() < due:
                    continue
                asked, due = asked | offsets, time.monotonic() + 0.3
                try:
                    done = consumer.commit(offsets=[TopicPartition(*part, offset) for part, offset in offsets.items()], asynchronous=False)
                    self.ledger.committed.update({(p.topic, p.partition): p.offset for p in done if not p.error})
                    self.counts["offset commits"] += 1
                except KafkaException as e:
                    self.log.warning("commit: %s", e)

    def unshared(self):
        """Acknowledged records that the share group has yet to get."""
        return [
            (part, offset)
            for part in ((SHARED, p) for p in range(self.partitions[SHARED]))
            for number, offset in list(self.ledger.acked[part].items())
            if offset >= self.ledger.deleted_below[part] and self.shared[part].get(offset) != number
        ]

    def share(self, _):
        with ShareConsumer(self.common | {"group.id": SHARE_GROUP, "socket.timeout.ms": 12_000}) as consumer:

            def poll():
                try:
                    for m in consumer.poll(0.2):
                        if not m.error():
                            self.shared[m.topic(), m.partition()][m.offset()] = number_of(m.value())
                except KafkaException as e:
                    self.log.warning("share consumer: %s", e)

            consumer.subscribe([SHARED])
            while not self.ending.is_set():
                poll()
            self.site.until(lambda: poll() or not self.unshared(), lambda: f"the share group to get {self.unshared()[:8]}")

    def read_all(self, parts):
        """The log of each, from its leader."""
        logs, left = {part: [] for part in parts}, set(parts)
        with self.consumer("auditor", {"enable.partition.eof": True, "fetch.queue.backoff.ms": 10}) as consumer:
            consumer.assign([TopicPartition(*part, -2) for part in parts])

            def at_the_end():
                while messages := consumer.consume(2000, 0.1):
                    for m in messages:
                        if not m.error():
                            logs[m.topic(), m.partition()].append(Entry(m.offset(), m.key(), number_of(m.value())))
                        elif m.error().name() == "_PARTITION_EOF":
                            left.discard((m.topic(), m.partition()))
                return not left

            self.site.until(at_the_end, lambda: f"librdkafka to reach the end of {left}")
        return logs

    # ---- progress
    def progress(self):
        check(not self.errors, f"a client has failed: {self.errors}")
        parts = [(topic, p) for topic in IDEMPOTENT for p in range(self.partitions[topic])]
        counts = {name: self.counts[name] for name in ("transactions", "consumed", "offset commits")}
        counts |= {f"share group {p}": len(self.shared[SHARED, p]) for p in range(self.partitions[SHARED])}
        return counts | {part: len(self.ledger.acked[part]) for part in parts} | {f"java {i}": n for i, n in enumerate(self.java.counts())}

    def flows(self):
        """Waits until every client has got further, on every partition."""
        before = self.progress()

        def stuck():
            return [name for name, count in self.progress().items() if count <= before[name]]

        self.site.until(lambda: not stuck(), lambda: f"progress of {stuck()}")

    def finish(self):
        self.ending.set()
        self.java.proc.stdin.close()
        for thread in self.threads:
            thread.join(2 * LIMIT)
            check(not thread.is_alive(), "a client does not end")
        check(not self.errors, f"a client has failed: {self.errors}")
        check(self.java.proc.wait(2 * LIMIT) == 0, f"Java's clients have failed:\n{self.java.said()}")
