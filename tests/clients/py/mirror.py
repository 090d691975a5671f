"""confluent-kafka for mirrors: writes transactions with every codec while brokers are killed, and reads what is committed."""

import itertools
import json
import random
import threading
import time

import client
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition
from lib import records
from lib.batch import CODECS

QUICK = {"retry.backoff.ms": 10, "retry.backoff.max.ms": 100, "reconnect.backoff.ms": 20, "reconnect.backoff.max.ms": 100}
QUICK |= {"metadata.recovery.strategy": "none", "topic.metadata.refresh.fast.interval.ms": 20}


class Writer:
    """A transactional producer for each codec. Their transactions overlap, and a third of them is aborted."""

    def __init__(self, bootstrap, topic, partitions, seed):
        self.bootstrap, self.topic, self.partitions = bootstrap, topic, partitions
        self.rnd, self.producers, self.open = random.Random(seed), {}, set()
        self.committed = dict.fromkeys(CODECS, 0)
        self.ending, self.failure = threading.Event(), None
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def producer(self, codec):
        if codec not in self.producers:
            conf = {"bootstrap.servers": self.bootstrap, "transactional.id": f"{self.topic}-{codec}", "compression.type": codec}
            p = Producer(conf | QUICK | {"linger.ms": 1, "transaction.timeout.ms": 600_000})
            p.init_transactions(60)
            p.list_topics(self.topic, 60)
            self.producers[codec] = p
        return self.producers[codec]

    def step(self, codec, end):
        p, rnd = self.producer(codec), self.rnd
        if codec not in self.open:
            p.begin_transaction()
            self.open.add(codec)
        partition = rnd.randrange(self.partitions)
        p.produce(self.topic, bytes(3000), partition=partition)  # or librdkafka might send the batch uncompressed
        for _ in range(rnd.randrange(2, 9)):
            value = None if rnd.random() < 0.1 else records.text_blob(rnd, rnd.choice([0, 30, 600, 3000]))
            headers = [(f"h{i}", rnd.randbytes(rnd.randrange(1, 9))) for i in range(rnd.randrange(3))]
            at = int(time.time() * 1000) - rnd.randrange(5000)
            p.produce(self.topic, value, rnd.choice([None, rnd.randbytes(4)]), partition, timestamp=at, headers=headers)
        p.flush(60)
        if end and rnd.random() < 1 / 3:
            p.abort_transaction(60)
        elif end:
            p.commit_transaction(60)
            self.committed[codec] += 1
        if end:
            self.open.discard(codec)

    def persist(self, codec, end):
        """After an error a new producer takes over, which ends the old one's transaction."""
        for _ in range(20):
            try:
                return self.step(codec, end)
            except KafkaException as e:
                error = e
                self.producers.pop(codec, None)
                self.open.discard(codec)
        raise error

    def run(self):
        try:
            for codec in itertools.cycle(CODECS):
                if self.ending.wait(0.005) and all(self.committed.values()):
                    break
                self.persist(codec, self.rnd.random() < 0.7)
            for codec in CODECS:
                self.persist(codec, True)
        except KafkaException as e:
            self.failure = e


writers = []


def start(bootstrap, topic, partitions, seed):
    writers.append(Writer(bootstrap, topic, partitions, seed))


def stop():
    w = writers.pop()
    w.ending.set()
    w.thread.join()
    if w.failure:
        raise w.failure
    return {"committed": sum(w.committed.values())}


def leave_open(bootstrap, topic):
    """Begins a transaction, which `abort` ends."""
    p = Producer({"bootstrap.servers": bootstrap, "transactional.id": "undecided", "transaction.timeout.ms": 600_000} | QUICK)
    p.init_transactions(60)
    p.list_topics(topic, 60)
    p.begin_transaction()
    p.produce(topic, b"undecided", partition=0)
    p.flush(60)
    writers.append(p)


def abort():
    writers.pop().abort_transaction(60)


def read(bootstrap, topics, group=None, most=None):
    """By topic, the canonical records that a read_committed consumer gets. `topics`: their numbers of partitions.

    A `group` continues at its offsets, reads `most` records or to the end, and commits."""
    conf = {"bootstrap.servers": bootstrap, "group.id": group or "unused", "enable.auto.commit": False, "enable.partition.eof": True}
    c = Consumer(conf | QUICK | {"check.crcs": True, "auto.offset.reset": "error", "fetch.wait.max.ms": 10})
    left, found = {(t, p) for t, n in topics.items() for p in range(n)}, {t: [] for t in topics}
    try:
        c.list_topics(timeout=60)  # without the leaders it would wait half a second
        parts = [TopicPartition(t, p, OFFSET_BEGINNING) for t, p in left]
        if group:
            parts = [TopicPartition(p.topic, p.partition, max(p.offset, 0)) for p in c.committed(parts, 60)]
        c.assign(parts)
        while left and sum(map(len, found.values())) != most:
            m = c.poll(60)
            if m is None:
                raise TimeoutError(f"no end of {sorted(left)}")
            if m.error() is None:
                line = records.line(m.partition(), m.offset(), m.timestamp()[1], m.key(), m.value(), m.headers() or [])
                found[m.topic()].append(json.loads(line))
            elif m.error().code() == KafkaError._PARTITION_EOF:
                left.discard((m.topic(), m.partition()))
            else:
                raise KafkaException(m.error())
        if group and any(found.values()):
            c.commit(asynchronous=False)
    finally:
        c.close()
    return {"records": found}


client.serve({"start": start, "stop": stop, "leave_open": leave_open, "abort": abort, "read": read})
