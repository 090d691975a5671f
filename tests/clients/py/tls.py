"""Writes records over TLS and reads them back: tls.py CLIENT BOOTSTRAP TOPIC CA. Prints how many were the same."""

import asyncio
import os
import sys

RECORDS = [os.urandom(n) for n in (1, 100, 20_000, 900_000)] + [b"x%d" % i for i in range(500)]


def confluent(bootstrap, topic, ca):
    from confluent_kafka import Consumer, Producer, TopicPartition

    conf = {"bootstrap.servers": bootstrap, "security.protocol": "SSL", "ssl.ca.location": ca}
    p = Producer({**conf, "message.max.bytes": 1_000_000})
    for r in RECORDS:
        p.produce(topic, r)
    p.flush(60)
    c = Consumer({**conf, "group.id": "tls"})
    c.assign([TopicPartition(topic, 0, 0)])
    got = [m.value() for m in c.consume(len(RECORDS), 60)]
    c.close()
    return got


def kafka_python(bootstrap, topic, ca):
    from kafka import KafkaConsumer, KafkaProducer, TopicPartition

    conf = {"bootstrap_servers": bootstrap, "security_protocol": "SSL", "ssl_cafile": ca}
    p = KafkaProducer(**conf)
    for r in RECORDS:
        p.send(topic, r)
    p.flush(60)
    p.close()
    c = KafkaConsumer(**conf, consumer_timeout_ms=60_000)
    c.assign([TopicPartition(topic, 0)])
    c.seek_to_beginning()
    got = [next(c).value for _ in RECORDS]
    c.close()
    return got


async def aiokafka_async(bootstrap, topic, ca):
    from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
    from aiokafka.helpers import create_ssl_context

    conf = {"bootstrap_servers": bootstrap, "security_protocol": "SSL", "ssl_context": create_ssl_context(cafile=ca)}
    p = AIOKafkaProducer(**conf)
    await p.start()
    for r in RECORDS:
        await p.send(topic, r)
    await p.stop()
    c = AIOKafkaConsumer(**conf, auto_offset_reset="earliest")
    c.assign([TopicPartition(topic, 0)])
    await c.start()
    got = [(await asyncio.wait_for(c.getone(), 60)).value for _ in RECORDS]
    await c.stop()
    return got


def aiokafka(*args):
    return asyncio.run(aiokafka_async(*args))


if __name__ == "__main__":
    client = {"confluent": confluent, "kafka-python": kafka_python, "aiokafka": aiokafka}[sys.argv[1]]
    read = client(*sys.argv[2:])
    print(sum(a == b for a, b in zip(RECORDS, read, strict=True)), "of", len(RECORDS))
