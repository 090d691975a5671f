"""confluent-kafka for transactions: writes a log with committed, aborted and open ones, and reads one as either kind of reader."""

import random
import time
import zlib

import client
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient

open_producers = []


def producer(bootstrap, name, settings=None):
    p = Producer(
        {
            "bootstrap.servers": bootstrap,
            "transactional.id": name,
            "transaction.timeout.ms": 600_000,
            # Else it may wait for ever after a broker's restart: for the coordinator's connection from before it.
            "metadata.recovery.strategy": "none",
            "linger.ms": 0,
            "retry.backoff.ms": 20,
            "retry.backoff.max.ms": 100,
            "compression.type": random.choice(["none", "lz4", "zstd", "gzip", "snappy"]),
            **(settings or {}),
        }
    )
    p.init_transactions(30)
    return p


def write(bootstrap, topic, partitions, transactions, size, seed, keys=50):
    """Interleaved transactions of three producers, a third of them aborted."""
    random.seed(seed)
    names = [f"{topic}-{seed}-{i}" for i in range(3)]
    producers = [producer(bootstrap, n) for n in names]
    running = [0, 0, 0]
    for i in range(transactions):
        k = random.randrange(3)
        p = producers[k]
        if not running[k]:
            p.begin_transaction()
        running[k] += 1
        for j in range(random.randrange(1, 5)):
            value = f"{seed}-{i}-{j}-".encode() + random.randbytes(size)
            p.produce(topic, value, key=f"k{random.randrange(keys)}", partition=random.randrange(partitions))
        p.flush(30)
        if random.random() < 0.6:
            running[k] = 0
            p.abort_transaction(30) if random.random() < 0.4 else p.commit_transaction(30)
    for k, p in enumerate(producers):
        if running[k]:
            p.abort_transaction(30) if k else p.commit_transaction(30)


def commit_in_a_loop(bootstrap, topic, transactions):
    p = producer(bootstrap, topic)
    p.list_topics(topic, 30)
    for _ in range(transactions):
        p.begin_transaction()
        p.produce(topic, bytes(100), partition=0)
        p.commit_transaction(30)


def leave_open(bootstrap, topic, partition, name):
    """A transaction that nobody ends while this process lives."""
    p = producer(bootstrap, name)
    p.begin_transaction()
    p.produce(topic, b"undecided", key=b"open", partition=partition)
    p.flush(30)
    open_producers.append(p)


def send_unflushed(bootstrap, topic, values):
    """Begins a transaction with a batch for each value, and waits for none."""
    p = producer(bootstrap, topic, {"batch.num.messages": 1, "compression.type": "none"})
    p.list_topics(topic, 30)
    p.begin_transaction()
    for value in values:
        p.produce(topic, value, partition=0)
    open_producers.append(p)


def abort_and_go_on(topic, values):
    """Aborts that transaction, and tries one for each value. Returns the values that were committed."""
    p, committed = open_producers.pop(), []
    p.abort_transaction(60)
    for value in values:
        p.begin_transaction()
        p.produce(topic, value, partition=0)
        try:
            p.commit_transaction(60)
            committed.append(value)
        except KafkaException as e:
            if not e.args[0].txn_requires_abort():
                raise
            p.abort_transaction(60)
    return {"committed": committed}


def delete_records(bootstrap, topic, partition, offset):
    """Moves the start of a log; returns where it is now."""
    admin = AdminClient({"bootstrap.servers": bootstrap})
    asked = admin.delete_records([TopicPartition(topic, partition, offset)])
    return {"start": next(iter(asked.values())).result(20).low_watermark}


def read(bootstrap, topic, partition, committed, start=0):
    """Offsets with CRCs of what a reader sees, the end that it was told, and the position that it reached."""
    c = Consumer(
        {
            "bootstrap.servers": bootstrap,
            "group.id": "reads-by-hand",
            "isolation.level": "read_committed" if committed else "read_uncommitted",
            "enable.auto.commit": False,
            "enable.partition.eof": True,
            "fetch.wait.max.ms": 20,
            "auto.offset.reset": "error",
        }
    )
    low, high = c.get_watermark_offsets(TopicPartition(topic, partition), timeout=20)
    c.assign([TopicPartition(topic, partition, max(start, low))])
    seen, ended = [], False
    while not ended:
        m = c.poll(60)
        if m is None:
            raise TimeoutError(f"{topic}-{partition}: nothing came after {len(seen)} records")
        if m.error():
            ended = True
            continue
        crc = zlib.crc32(m.value() if m.value() is not None else b"")
        seen.append([m.offset(), crc, (m.key() or b"").decode(), m.timestamp()[1]])
    position = c.position([TopicPartition(topic, partition)])[0].offset
    c.close()
    return {"seen": seen, "low": low, "high": high, "position": position}


def count(bootstrap, topic, group, name, partitions, upto, seconds):
    """Writes 0, 1, 2 ... to each partition and commits how far it is, both in one transaction; some are aborted, and done again.

    After an error a new producer goes on from what is committed.
    """
    end, rnd, restarts = time.monotonic() + seconds, random.Random(name), -1
    at = {}
    while not at or min(at.values()) < upto:
        restarts += 1
        c = Consumer({"bootstrap.servers": bootstrap, "group.id": group, "enable.auto.commit": False})
        try:
            p = producer(bootstrap, name)
            found = c.committed([TopicPartition(topic, k) for k in range(partitions)], 20)
            at = {tp.partition: max(tp.offset, 0) for tp in found}
            while min(at.values()) < upto:
                next_at = {k: min(n + rnd.randrange(1, 8), upto) for k, n in at.items()}
                p.begin_transaction()
                for k, n in at.items():
                    for i in range(n, next_at[k]):
                        p.produce(topic, str(i).encode(), partition=k)
                offsets = [TopicPartition(topic, k, n) for k, n in next_at.items()]
                p.send_offsets_to_transaction(offsets, c.consumer_group_metadata(), 20)
                if rnd.random() < 0.25:
                    p.abort_transaction(20)
                else:
                    p.commit_transaction(20)
                    at = next_at
        except KafkaException:
            if time.monotonic() > end:
                raise
        finally:
            c.close()
    return {"restarts": restarts}


def records(bootstrap, topic, partition):
    """Keys and values of what a reader of committed records sees, in order."""
    c = Consumer(
        {
            "bootstrap.servers": bootstrap,
            "group.id": "reads-numbers",
            "enable.auto.commit": False,
            "enable.partition.eof": True,
            "auto.offset.reset": "error",
        }
    )
    c.assign([TopicPartition(topic, partition, 0)])
    found = []
    while True:
        m = c.poll(60)
        if m is None:
            raise TimeoutError(f"{topic}-{partition}: nothing came after {len(found)} records")
        if m.error() and m.error().code() != KafkaError._PARTITION_EOF:
            raise KafkaException(m.error())
        if m.error():
            c.close()
            return {"records": found}
        found.append([(m.key() or b"").decode(), m.value().decode()])


def numbers(bootstrap, topic, partition):
    """The values that a reader of committed records sees."""
    return {"numbers": [int(value) for _, value in records(bootstrap, topic, partition)["records"]]}


def offsets(bootstrap, topic, group, partitions):
    """The committed offsets of a group."""
    c = Consumer({"bootstrap.servers": bootstrap, "group.id": group, "enable.auto.commit": False})
    found = c.committed([TopicPartition(topic, p) for p in range(partitions)], 20)
    c.close()
    return {"offsets": [tp.offset for tp in found]}


client.serve(
    {
        "count": count,
        "numbers": numbers,
        "records": records,
        "offsets": offsets,
        "write": write,
        "leave_open": leave_open,
        "send_unflushed": send_unflushed,
        "abort_and_go_on": abort_and_go_on,
        "delete_records": delete_records,
        "read": read,
        "commit_in_a_loop": commit_in_a_loop,
    }
)
