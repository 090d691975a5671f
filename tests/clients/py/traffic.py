"""Three kinds of clients at once, which check what they get: traffic.py BOOTSTRAP SOURCE COPY PARTITIONS [--in-step].

- An idempotent producer numbers the records of each partition of SOURCE: each must be acknowledged at the offset of its number.
- A transactional one copies SOURCE to COPY with its offsets in the transaction, and aborts every fourth.
- Two members of a group read SOURCE and commit: they never skip a record, and never get one again that they have committed.

With --in-step the first has one batch of a partition in flight. That is for upstream's brokers: one that becomes leader between two
batches calls the second out of order, and librdkafka then sends the first in a new epoch, though the last leader may have stored it.

A line of input is answered with the counts so far. At the end of input all finish their work, and both topics are read whole: each
number must be there once, in order. Whatever does not hold ends the program with 1.
"""

import contextlib
import itertools
import os
import sys
import threading
import time
import traceback
from concurrent.futures import ThreadPoolExecutor

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

BOOTSTRAP, SOURCE, COPY = sys.argv[1:4]
PARTITIONS = range(int(sys.argv[4]))
COMMON = {
    "bootstrap.servers": BOOTSTRAP,
    "reconnect.backoff.ms": 20,
    "reconnect.backoff.max.ms": 200,
    "retry.backoff.max.ms": 200,
    "topic.metadata.refresh.interval.ms": 1000,
    "socket.timeout.ms": 8000,
    "socket.connection.setup.timeout.ms": 3000,
}
READER = {**COMMON, "enable.auto.commit": False, "auto.offset.reset": "earliest", "fetch.wait.max.ms": 100, "fetch.error.backoff.ms": 100}
# librdkafka marks errors as retriable only for transactions. A reader learns of its new coordinator by one of these.
MOVED = (KafkaError.NOT_COORDINATOR, KafkaError.COORDINATOR_NOT_AVAILABLE, KafkaError.COORDINATOR_LOAD_IN_PROGRESS, KafkaError._TIMED_OUT)
written, copied, read, committed = ([0 for _ in PARTITIONS] for _ in range(4))
given_up = []  # producers: they stay, and try what they still have
ending, all_written = threading.Event(), threading.Event()
counting = threading.Lock()


def need(ok, why):
    if not ok:
        print(f"FAILED: {why}", file=sys.stderr, flush=True)
        os._exit(1)


def number(message):
    return int(message.value()[:12])


def where(message):
    return f"{message.topic()}-{message.partition()} at {message.offset()}: record {number(message)}"


def take(consumer):
    return [m for m in consumer.consume(2000, 0.1) if not m.error()]


def places(offsets, topic=SOURCE):
    return [TopicPartition(topic, p, offsets[p]) for p in PARTITIONS]


def write():
    def delivered(error, m):
        need(not error, f"not delivered: {error}")
        need(m.offset() in (number(m), None), f"acknowledged {where(m)}")
        written[m.partition()] += 1

    producer = Producer({**COMMON, "enable.idempotence": True, "message.timeout.ms": 0, "on_delivery": delivered})
    for n in itertools.takewhile(lambda _: not ending.wait(0.02), itertools.count()):
        for p in PARTITIONS:
            producer.produce(SOURCE, b"%012d" % n + b"x" * (100_000 if n % 300 == 7 * p + 1 else n % 500), partition=p)
        producer.poll(0)
        if "--in-step" in sys.argv:
            producer.flush()
    producer.flush()
    all_written.set()


def insist(call, *args, despite=()):
    while True:
        try:
            return call(*args)
        except KafkaException as e:
            if not e.args[0].retriable() and e.args[0].code() not in despite:
                raise
            time.sleep(0.05)


def new_copier():
    """It fences the one before, whose open transaction is aborted."""
    producer = Producer({**COMMON, "transactional.id": "copier", "transaction.timeout.ms": 300_000})
    insist(producer.init_transactions)
    return producer


def send_offsets(producer, *args):
    """False: librdkafka may neither send them nor heed a timeout, once the group's coordinator that it remembers has left the metadata."""
    try:
        ThreadPoolExecutor(1).submit(insist, producer.send_offsets_to_transaction, *args).result(4)
    except TimeoutError:
        return False
    return True


def copy_some(producer, consumer, messages, commit):
    """Empties `messages` if they were committed. Returns the producer to go on with."""
    ends = list(copied)
    producer.begin_transaction()
    try:
        for m in messages:
            producer.produce(COPY, m.value()[:40], partition=m.partition())
            ends[m.partition()] = m.offset() + 1
        if not send_offsets(producer, places(ends), consumer.consumer_group_metadata()):
            print("a new copier, because the last one does not send its offsets", file=sys.stderr)
            given_up.append(producer)
            return new_copier()
        producer.flush()
        if commit:
            insist(producer.commit_transaction)
            copied[:] = ends
            messages.clear()
            return producer
    except KafkaException as e:
        need(e.args[0].txn_requires_abort() or e.args[0].code() == KafkaError._STATE, f"a transaction: {e}")
    insist(producer.abort_transaction)
    return producer


def copy():
    producer, consumer = new_copier(), Consumer({**READER, "group.id": "copier"})
    consumer.assign(places(copied))
    messages, turns = [], itertools.count(1)
    while not all_written.is_set() or copied != written:
        messages += take(consumer)
        if messages:
            producer = copy_some(producer, consumer, messages, next(turns) % 4)
    while True:  # the last commit's marker may be on its way
        kept = insist(consumer.committed, places(copied), despite=MOVED)
        if not any(p.error and p.error.code() == KafkaError.UNSTABLE_OFFSET_COMMIT for p in kept):
            break
        time.sleep(0.05)
    need([p.offset for p in kept] == copied, f"offsets of transactions are {kept}, not {copied}")


def member():
    """One whose session has ended reads on until it is told so. It answers for commits before its assignment, and for its own."""
    consumer = Consumer({**READER, "group.id": "readers", "session.timeout.ms": 10_000, "heartbeat.interval.ms": 300})
    least, ends = {}, {}
    consumer.subscribe([SOURCE], on_assign=lambda *_: least.update(enumerate(committed)), on_revoke=lambda *_: ends.clear())
    while not all_written.is_set() or read != written:
        time.sleep(0.1)
        while (m := consumer.poll(0)) is not None:  # a batch could span a rebalance
            if m.error():
                continue
            p = m.partition()
            need(number(m) == m.offset(), f"read {where(m)}")
            need(least[p] <= m.offset() <= read[p], f"read {where(m)}, after {read[p]} were read and {least[p]} committed")
            ends[p] = m.offset() + 1
            with counting:
                read[p] = max(read[p], ends[p])
        with contextlib.suppress(KafkaException):  # not committed, then
            for p in ends and consumer.commit(offsets=[TopicPartition(SOURCE, *x) for x in ends.items()], asynchronous=False):
                if not p.error:
                    least[p.partition] = committed[p.partition] = p.offset
        ends.clear()


def verify(topic):
    consumer = Consumer({**READER, "group.id": "none", "enable.partition.eof": True})
    found, at_end, deadline = [0 for _ in PARTITIONS], set(), time.monotonic() + 100
    consumer.assign(places(found, topic))
    while len(at_end) < len(PARTITIONS):
        need(time.monotonic() < deadline, f"{topic} has {found} of {written}")
        for m in consumer.consume(2000, 0.1):
            p = m.partition()
            if not m.error():
                need(number(m) == found[p], f"{where(m)}, not {found[p]}")
                found[p] += 1
            elif m.error().code() == KafkaError._PARTITION_EOF and found[p] == written[p]:
                at_end.add(p)


def main():
    threading.excepthook = lambda a: need(False, "".join(traceback.format_exception(a.exc_value)))
    threads = [threading.Thread(target=work) for work in (write, copy, member, member)]
    for t in threads:
        t.start()
    for _ in sys.stdin:
        print(*written, *copied, *read, flush=True)
    ending.set()
    threading.Timer(200, lambda: need(False, f"no end: written {written}, copied {copied}, read {read}")).start()
    for t in threads:
        t.join()
    verify(SOURCE)
    verify(COPY)
    print(f"{sum(written)} records written, copied in transactions and read by a group", flush=True)
    os._exit(0)


main()
