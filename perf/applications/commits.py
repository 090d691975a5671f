"""commits.py BOOTSTRAP TOPIC RATE SECONDS, for perf/commits: librdkafka joins a new group, commits without waiting, and prints JSON."""

import json
import os
import sys
import time
import uuid
from typing import Any

from confluent_kafka import Consumer, TopicPartition  # type: ignore[import-not-found,unused-ignore]

bootstrap, topic, rate, seconds = sys.argv[1], sys.argv[2], int(sys.argv[3]), float(sys.argv[4])
waits: list[float] = []


def committed(error: object, parts: list[Any]) -> None:
    if error or parts[0].error:
        print(f"a commit has failed: {error or parts[0].error}", file=sys.stderr, flush=True)
        os._exit(1)
    waits.append(time.monotonic() - start - parts[0].offset / rate)


def commit_until(sent: int, until: float) -> int:
    """A commit's offset is its number. Returns how many have been sent."""
    while (now := time.monotonic() - start) < until:
        while sent <= now * rate:
            consumer.commit(offsets=[TopicPartition(topic, 0, sent)], asynchronous=True)
            sent += 1
        consumer.poll(0.001)
    return sent


consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": uuid.uuid4().hex, "enable.auto.commit": False, "on_commit": committed,
                     "log_level": 4})
consumer.subscribe([topic])
while not consumer.assignment():
    consumer.poll(0.05)
consumer.committed(consumer.assignment())  # the member's own OffsetFetch has had its response by then
start = time.monotonic()
half = commit_until(0, seconds / 2)
waiting = half - len(waits)
total = commit_until(half, seconds)
waits.sort()
print(json.dumps({"sent_per_s": total / seconds, "per_s": len(waits) / seconds, "waiting_middle": waiting,
                  "waiting_end": total - len(waits), **{f"p{p}_ms": 1e3 * waits[len(waits) * p // 100] for p in (50, 99)}}), flush=True)
os._exit(0)  # closing would wait for all commits
