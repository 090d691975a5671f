"""librdkafka's clients across a loss of cached records: survivors.py BOOTSTRAP.

Each line of input is a JSON list, a function of this file and its arguments. Its result is the next line of output.
"""

import json
import sys
import time

from confluent_kafka import Consumer, Producer, TopicPartition

COMMON = {"bootstrap.servers": sys.argv[1], "reconnect.backoff.max.ms": 200, "retry.backoff.max.ms": 200}
PATIENCE = 60
producer = Producer({**COMMON, "enable.idempotence": True, "batch.num.messages": 10})
consumers, errors = {}, []


def send(first, end):
    for number in range(first, end):
        for topic in ("cached", "synced"):
            producer.produce(topic, b"%d" % number, on_delivery=lambda error, _: error and errors.append(str(error)))


def flush():
    return [producer.flush(PATIENCE), errors]


def consume(group, topic, last, patience=PATIENCE):
    """The values up to `last`. The group's name says how it works."""
    if group not in consumers:
        settings = {"group.id": group, "group.protocol": "consumer" if group == "kip848" else "classic", "fetch.wait.max.ms": 50}
        consumers[group] = Consumer({**COMMON, **settings, "auto.offset.reset": "earliest", "enable.auto.commit": False})
        consumers[group].subscribe([topic])
    values, deadline = [], time.monotonic() + patience
    while last not in values and time.monotonic() < deadline:
        message = consumers[group].poll(0.1)
        if message is not None and not message.error():
            values.append(int(message.value()))
    return values


def close(group):
    consumer = consumers.pop(group)
    positions = consumer.position(consumer.assignment())
    if group == "no-epochs":
        positions = [TopicPartition(p.topic, p.partition, p.offset) for p in positions]
    consumer.commit(offsets=positions, asynchronous=False)
    consumer.close()


for line in sys.stdin:
    name, *args = json.loads(line)
    print(json.dumps(globals()[name](*args)), flush=True)
