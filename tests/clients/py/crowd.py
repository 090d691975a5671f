"""The librdkafka clients of a crowd, with default settings. lib/crowd/programs.py describes the arguments and the output."""

import itertools
import os
import re
import sys
import threading
import time
import traceback

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Producer, TopicPartition

BOOTSTRAP, CA_FILE, *CLIENTS = sys.argv[1:]
COMMON = {"bootstrap.servers": BOOTSTRAP} | ({"security.protocol": "SSL", "ssl.ca.location": CA_FILE} if CA_FILE else {})
KEY = re.compile(rb"#[a-z]+-\w+:\d+")
counts, keys_read = {}, {}
late, ending = threading.Event(), threading.Event()


def spawn(name, work, *args):
    def run():
        try:
            work(name, *args)
        except Exception:
            print(f"{name}: {traceback.format_exc()}", file=sys.stderr, flush=True)
            os._exit(1)

    threading.Thread(target=run, daemon=True).start()


def each_second(name, rate):
    """Yields the keys to send."""
    counts[name] = 0
    for first in itertools.count(0, rate):
        yield [f"#{name}:{n}" for n in range(first, first + rate)]
        if ending.wait(1 - time.time() % 1):
            return


def produce(name, topic, value, rate):
    def delivered(error, _):
        if error:
            raise KafkaException(error)
        counts[name] += 1

    producer = Producer(COMMON | {"client.id": name})
    for keys in each_second(name, rate):
        for key in keys:
            producer.produce(topic, value, key, on_delivery=delivered)
        producer.poll(0.5)
    producer.flush()
    counts[f"{name}.done"] = 1


def commit(producer, topic, value, keys):
    """False if the transaction had to be aborted, as after a coordinator's move."""
    producer.begin_transaction()
    try:
        for key in keys:
            producer.produce(topic, value, key)
        producer.commit_transaction()
    except KafkaException as e:
        if not e.args[0].txn_requires_abort():
            raise
        producer.abort_transaction()
        return False
    return True


def transact(name, topic, value, rate):
    producer = Producer(COMMON | {"client.id": name, "transactional.id": name})
    producer.init_transactions()
    for keys in each_second(name, rate):
        while not commit(producer, topic, value, keys):
            pass
        counts[name] += rate
    counts[f"{name}.done"] = 1


def consume(name, kind, topic):
    config = COMMON | {"client.id": name, "group.id": name, "auto.offset.reset": "earliest"}
    if kind == "late":
        late.wait()
        consumer = Consumer(config)
        consumer.assign([TopicPartition(topic, p, OFFSET_BEGINNING) for p in consumer.list_topics(topic).topics[topic].partitions])
    else:
        consumer = Consumer(config | {"group.protocol": kind})
        consumer.subscribe([topic])
    seen = keys_read.setdefault(name, set())
    while True:
        for message in consumer.consume(1000, 0.2):
            if message.error():  # the library retries; one that it cannot overcome shows as a lack of progress
                print(f"{name}: {message.error()}", file=sys.stderr, flush=True)
            elif KEY.fullmatch(message.key() or b""):
                seen.add(message.key())


def report(_):
    while True:
        now = counts | {name: len(seen) for name, seen in keys_read.copy().items()}
        print(*(f"{name}={count}" for name, count in now.items()), flush=True)
        time.sleep(0.2)


def main():
    for name, kind, topic, size, rate, _ in (client.split(",") for client in CLIENTS):
        if kind in ("producer", "transactional"):
            spawn(name, produce if kind == "producer" else transact, topic, os.urandom(int(size)), int(rate))
        else:
            for _ in range(1 if kind == "late" else 2):
                spawn(name, consume, kind, topic)
    spawn("report", report)
    for phase in (late, ending):
        sys.stdin.readline()
        phase.set()
    sys.stdin.read()
    os._exit(0)


main()
