"""async_commits.py BOOTSTRAP BROKER_PID PROTOCOL COUNT: a librdkafka member commits the offsets 1 to COUNT of t-0 without waiting.

The broker stands still until all are sent, so the client's speed does not matter. Exits with 0 once all are acknowledged, in order.
"""

import json
import os
import signal
import sys

from confluent_kafka import Consumer, TopicPartition

bootstrap, pid, protocol, count = sys.argv[1], int(sys.argv[2]), sys.argv[3], int(sys.argv[4])
acknowledged, in_flight = [], [0]
consumer = Consumer({
    "bootstrap.servers": bootstrap, "group.id": "g", "group.protocol": protocol, "client.id": "committer", "enable.auto.commit": False,
    "on_commit": lambda error, parts: acknowledged.append(error or parts[0].error or parts[0].offset),
    "statistics.interval.ms": 50,
    "stats_cb": lambda text: in_flight.append(max((b["waitresp_cnt"] for b in json.loads(text)["brokers"].values()), default=0))})
consumer.subscribe(["t"])
while not consumer.assignment():
    consumer.poll(0.05)
os.kill(pid, signal.SIGSTOP)
for offset in range(1, count + 1):
    consumer.commit(offsets=[TopicPartition("t", 0, offset)], asynchronous=True)
while in_flight[-1] + len(acknowledged) < count:  # the signal takes a moment
    consumer.poll(0.05)
os.kill(pid, signal.SIGCONT)
while len(acknowledged) < count:
    consumer.poll(0.05)
assert acknowledged == list(range(1, count + 1)), acknowledged
os._exit(0)  # leaving the group would sync what the commits had not
