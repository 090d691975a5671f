"""A producer and a consumer with default settings, which measure how long they stand still: pauses.py BOOTSTRAP TOPIC PARTITIONS ACKS.
Further arguments, KEY=VALUE, change settings of both.

A line of input is answered with JSON: in seconds, the longest that a record has waited since the last such line for its
acknowledgement (`producer`) and from there to being read (`consumer`), including records that still wait; and the records so far.
At the end of input everything is delivered and read, and a last line counts the acknowledged records that were `lost`.
"""

import json
import sys
import threading
import time
import uuid

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition

BOOTSTRAP, TOPIC, PARTITIONS, ACKS = sys.argv[1], sys.argv[2], int(sys.argv[3]), sys.argv[4]
COMMON = {"bootstrap.servers": BOOTSTRAP, **dict(setting.split("=") for setting in sys.argv[5:])}
PATIENCE = 60
RUN = uuid.uuid4().bytes  # earlier runs have left the same numbers in the topic
sent, unread, read = {}, {}, set()  # by number: since when it waits for its acknowledgement, and to be read
worst = {"producer": 0.0, "consumer": 0.0}
newest = [-1] * PARTITIONS  # that was read
counts = {"acknowledged": 0, "failed": 0}
lock, ending, over = threading.Lock(), threading.Event(), threading.Event()


def delivered(error, message):
    number, now = int(message.value()[:12]), time.monotonic()
    with lock:
        worst["producer"] = max(worst["producer"], now - sent.pop(number))
        counts["failed" if error else "acknowledged"] += 1
        if not error and number not in read:
            unread[number] = now


def write():
    producer = Producer({**COMMON, "acks": ACKS})
    number = 0
    while not ending.wait(0.02):
        for partition in range(PARTITIONS):
            with lock:
                sent[number] = time.monotonic()
            producer.produce(TOPIC, b"%012d" % number + RUN.rjust(500, b"\0"), partition=partition, on_delivery=delivered)
            number += 1
        producer.poll(0)
    producer.flush(PATIENCE)


def consume():
    consumer = Consumer({**COMMON, "group.id": "pauses", "enable.auto.commit": False})
    consumer.assign([TopicPartition(TOPIC, p, OFFSET_BEGINNING) for p in range(PARTITIONS)])
    while not over.is_set():
        for message in consumer.consume(1000, 0.05):
            if message.error() or not message.value().endswith(RUN):
                continue
            number, now = int(message.value()[:12]), time.monotonic()
            with lock:
                read.add(number)
                newest[number % PARTITIONS] = max(newest[number % PARTITIONS], number)
                worst["consumer"] = max(worst["consumer"], now - unread.pop(number, now))


def report():
    with lock:
        now = time.monotonic()
        awaited = [since for number, since in unread.items() if number > newest[number % PARTITIONS]]
        waiting = {"producer": now - min(sent.values(), default=now), "consumer": now - min(awaited, default=now)}
        result = {**{k: max(worst[k], waiting[k]) for k in worst}, **counts, "waiting": max(waiting.values())}
        worst.update(producer=0.0, consumer=0.0)
    return result


writer = threading.Thread(target=write)
writer.start()
threading.Thread(target=consume, daemon=True).start()
for _ in sys.stdin:
    print(json.dumps(report()), flush=True)
ending.set()
writer.join()
deadline = time.monotonic() + PATIENCE
while report()["waiting"] and time.monotonic() < deadline:
    time.sleep(0.1)
over.set()
print(json.dumps({**report(), "lost": len(unread), "undelivered": len(sent)}), flush=True)
