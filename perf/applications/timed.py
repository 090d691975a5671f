"""librdkafka with its default settings, for harness/timed.py: a producer and, if their ids are given, transactions and offset commits.

A line of input, BOOTSTRAP TOPIC PARTITIONS RATE [GROUP TRANSACTIONAL_ID], starts the load, which prints "ready". The next one ends it. Then
each operation is printed as NAME,BEGIN,END in monotonic nanoseconds, with an END of 0 unless it succeeded. An empty line follows.
"""

import contextlib
import functools
import itertools
import os
import sys
import threading
import time
from collections.abc import Callable

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition  # type: ignore[import-not-found,unused-ignore]

VALUE, PAUSE_S = bytes(100), 0.05
bootstrap, topic, count, rate, *ids = input().split()
partitions, common = int(count), {"bootstrap.servers": bootstrap}
times: list[tuple[str, list[int]]] = []
producer = Producer(common)
if ids:
    consumer, transactional = Consumer(common | {"group.id": ids[0]}), Producer(common | {"transactional.id": ids[1]})


def begin(name: str) -> list[int]:
    times.append((name, span := [time.monotonic_ns(), 0]))
    return span


def delivered(span: list[int], error: object, _: object) -> None:
    span[1] = 0 if error else time.monotonic_ns()


def produce() -> None:
    start = time.monotonic()
    for n in itertools.count():
        while (left := start + n / int(rate) - time.monotonic()) > 0:
            producer.poll(max(left, 0.001))
        producer.produce(topic, VALUE, partition=n % partitions, on_delivery=functools.partial(delivered, begin("librdkafka")))
        producer.poll(0)


def transact(n: int) -> None:
    transactional.begin_transaction()
    try:
        for p in range(n, n + 3):  # one of each leader
            transactional.produce(topic, VALUE, partition=p % partitions)
        transactional.commit_transaction()
    except KafkaException:
        transactional.abort_transaction()
        raise


def commit(n: int) -> None:
    consumer.commit(offsets=[TopicPartition(topic, 0, n)], asynchronous=False)


def retry(operation: Callable[[int], None], n: int) -> None:
    while True:
        with contextlib.suppress(KafkaException):
            return operation(n)
        time.sleep(PAUSE_S)


def repeat(name: str, operation: Callable[[int], None]) -> None:
    for n in itertools.count():
        span = begin(name)
        retry(operation, n)
        span[1] = time.monotonic_ns()
        time.sleep(PAUSE_S)


producer.list_topics(topic)  # or its first record waits a second for the topic's metadata
for partition in range(partitions):
    producer.produce(topic, VALUE, partition=partition)
if ids:
    transactional.list_topics(topic)
    transactional.init_transactions()
    for kind, work in (("Transactions", transact), ("Offset commits", commit)):
        retry(work, 0)
        threading.Thread(target=repeat, args=(kind, work), daemon=True).start()
producer.flush()
threading.Thread(target=produce, daemon=True).start()
print("ready", flush=True)
sys.stdin.readline()
print("".join(f"{name},{span[0]},{span[1]}\n" for name, span in list(times)), flush=True)
os._exit(0)  # closing would wait for brokers that do not respond
