"""Writes with acks=all until the end of input: writes.py BOOTSTRAP TOPIC PARTITIONS.

One producer has the client's defaults, and each record that it was given must be read back at the end. A second one does not retry,
and so shows the NOT_ENOUGH_REPLICAS that retries would hide. Each line of input, and its end, gets a line of JSON with the counts.
"""

import collections
import json
import select
import sys
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition

BOOTSTRAP, TOPIC, PARTITIONS = sys.argv[1], sys.argv[2], int(sys.argv[3])
COMMON = {"bootstrap.servers": BOOTSTRAP, "acks": "all"}
counts, acknowledged = collections.Counter(acknowledged=0, failed=0, rejected=0), set()


def delivered(error, message):
    counts["failed" if error else "acknowledged"] += 1
    if not error:
        acknowledged.add(message.value())


def tried(error, _):
    counts["rejected"] += bool(error and error.name().startswith("NOT_ENOUGH_REPLICAS"))


def missing():
    consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": "unused", "enable.auto.commit": False})
    consumer.assign([TopicPartition(TOPIC, p, OFFSET_BEGINNING) for p in range(PARTITIONS)])
    end = time.monotonic() + 120
    while acknowledged and time.monotonic() < end:
        acknowledged.difference_update(m.value() for m in consumer.consume(10000, 0.5))
    return len(acknowledged)


def main():
    usual, impatient, sent = Producer(COMMON), Producer({**COMMON, "retries": 0}), 0
    while True:
        if select.select([sys.stdin], [], [], 0.02)[0]:
            if not sys.stdin.readline():
                break
            print(json.dumps(counts), flush=True)
        usual.produce(TOPIC, str(sent), partition=sent % PARTITIONS, on_delivery=delivered)
        impatient.produce(TOPIC, "once", partition=sent % PARTITIONS, on_delivery=tried)
        sent += 1
        usual.poll(0)
        impatient.poll(0)
    counts["failed"] += usual.flush(120)
    print(json.dumps({**counts, "missing": missing()}), flush=True)


main()
