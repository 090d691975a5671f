"""librdkafka's consumer, for perf/partitions: it reads the stamped records of `sluice bench` from the end of all partitions of a topic.

A line of input, BOOTSTRAP TOPIC PARTITIONS, starts it, and it prints "ready". The next line says how many records there are. When it has
them, it prints for each when it was due and when it was read, in microseconds since the epoch. An empty line follows.
It commits no offsets, and has its default settings otherwise.
"""

import concurrent.futures
import struct
import sys
import time

from confluent_kafka import Consumer, TopicPartition  # type: ignore[import-not-found,unused-ignore]
from confluent_kafka.admin import AdminClient, OffsetSpec  # type: ignore[import-not-found,unused-ignore]

DUE = struct.Struct(">16xq")  # bench/load/prep.h


def read(bootstrap: str, topic: str, partitions: str) -> list[tuple[int, int]]:
    admin = AdminClient({"bootstrap.servers": bootstrap})  # the consumer would ask for each partition's end by itself, and later
    ends = admin.list_offsets({TopicPartition(topic, p): OffsetSpec.latest() for p in range(int(partitions))})
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "tail", "enable.auto.commit": False})
    consumer.list_topics(topic)
    consumer.assign([TopicPartition(topic, part.partition, end.result().offset) for part, end in ends.items()])
    print("ready", flush=True)
    times: list[tuple[int, int]] = []
    expected = concurrent.futures.ThreadPoolExecutor(1).submit(input)
    while not expected.done() or len(times) < int(expected.result()):
        if (message := consumer.poll(0.05)) is not None:
            if message.error():
                raise RuntimeError(message.error())
            times.append((DUE.unpack_from(message.value())[0], time.time_ns() // 1000))
    consumer.close()
    return times


for line in sys.stdin:
    print("".join(f"{due} {at}\n" for due, at in read(*line.split())), flush=True)
