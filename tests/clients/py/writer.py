"""The Python clients as writers of lib/writers.py, which describes the input and output: writer.py CLIENT BOOTSTRAP."""

import asyncio
import contextlib
import functools
import os
import sys
import threading

CLIENT, BOOTSTRAP = sys.argv[1:]
MODES = {"defaults": {}, "acks0": {"acks": 0}, "acks1": {"acks": 1}, "idempotent": {"enable_idempotence": True}}


def librdkafka(settings):
    from confluent_kafka import KafkaException, Producer

    producer = Producer({key.replace("_", "."): value for key, value in settings.items()})

    def poll():
        while True:
            with contextlib.suppress(KafkaException):  # a fatal error, which the records' callbacks report too
                producer.poll(1)

    threading.Thread(target=poll, daemon=True).start()
    return lambda topic, key, done: producer.produce(topic, key, key, on_delivery=lambda error, _: done(error))


def kafka_python(settings):
    from kafka import KafkaProducer

    producer = KafkaProducer(**settings)
    return lambda topic, key, done: producer.send(topic, key, key).add_callback(lambda _: done(None)).add_errback(done)


def aiokafka(settings):
    from aiokafka import AIOKafkaProducer

    async def start():
        started = AIOKafkaProducer(**settings)
        await started.start()
        return started

    def send(topic, key, done):
        sent = asyncio.run_coroutine_threadsafe(producer.send_and_wait(topic, key, key), loop)
        sent.add_done_callback(lambda _: done(sent.exception()))

    loop = asyncio.new_event_loop()
    producer = loop.run_until_complete(start())
    threading.Thread(target=loop.run_forever, daemon=True).start()
    return send


@functools.cache
def sender(mode):
    """A function of the topic, the key, and a callback that takes the error or None."""
    client = {"librdkafka": librdkafka, "kafka-python": kafka_python, "aiokafka": aiokafka}[CLIENT]
    return client({"bootstrap_servers": BOOTSTRAP, "client_id": f"{mode}-app", **MODES[mode]})


def report(mode, key, error):
    os.write(1, f"{mode} {key} {'ok' if error is None else repr(error)}\n".encode())  # one write, as several threads report


def main():
    for mode, *keys in map(str.split, sys.stdin):
        for key in keys:
            sender(mode)(f"{CLIENT}.{mode}", key.encode(), functools.partial(report, mode, key))


if __name__ == "__main__":
    main()
