"""What one Fetch after another returns, from a broker with several network and storage threads."""

import base64
import select

from lib import batch, threads, wire
from lib.results import check, same
from lib.spec import Apis, Caller

VERSION, PARTITIONS, FOREVER_MS = 12, 12, 50_000
RECORD = batch.encode([(None, b"x" * 1000)])


class Consumer:
    """Of all partitions of a new topic, without a session. It is its own producer."""

    def __init__(self, ctx, broker, topic):
        self.topic, self.ends, self.offsets = topic, [0] * PARTITIONS, [0] * PARTITIONS
        self.caller = Caller(Apis(f"{ctx.deps}/jars"), broker.host, broker.port)
        self.api = self.caller.apis["Fetch"]
        self.producer = wire.Connection(broker.host, broker.port)
        ctx.afterwards.callback(self.producer.close)
        ctx.afterwards.callback(self.caller.close)
        same(0, self.producer.create_topic(topic, PARTITIONS), "error of CreateTopics")
        self.producer.wait_for_leaders(topic, PARTITIONS)

    def produce(self, partition):
        same(0, self.producer.produce(self.topic, partition, RECORD).error, "error of Produce")
        self.ends[partition] += 1

    def ask(self, min_bytes=1):
        partitions = [{"Partition": p, "FetchOffset": offset, "PartitionMaxBytes": 1 << 20} for p, offset in enumerate(self.offsets)]
        request = {"MaxWaitMs": FOREVER_MS, "MinBytes": min_bytes, "Topics": [{"Topic": self.topic, "Partitions": partitions}]}
        self.caller.send(self.api, VERSION, self.api.request.encode(VERSION, request))

    def responds(self, seconds):
        return bool(select.select([self.caller.conn.sock], [], [], seconds)[0])

    def take(self):
        """The response's high watermarks and last stable offsets, by partition."""
        found = self.api.response.decode(VERSION, self.caller.take(self.api, VERSION))["Responses"][0]["Partitions"]
        found.sort(key=lambda p: p["PartitionIndex"])
        for p in found:
            self.offsets[p["PartitionIndex"]] += len(base64.b64decode(p["Records"] or "")) // len(RECORD)
        return [p["HighWatermark"] for p in found], [p["LastStableOffset"] for p in found]


def acknowledged_records_count(ctx, broker):
    """A program that reads up to the high watermark must not stop before them."""
    c = Consumer(ctx, broker, "ends")
    for partition in range(PARTITIONS):
        c.ask()
        check(not c.responds(0.02), "a response without records")
        c.produce(partition)
        c.take()
        c.produce(partition)
        c.produce(partition)
        c.produce((partition + 5) % PARTITIONS)
        c.ask()
        same((c.ends, c.ends), c.take(), "high watermarks and last stable offsets")
        same(c.ends, c.offsets, "offsets behind the records")


def minimum_stays(ctx, broker):
    c, records = Consumer(ctx, broker, "minimum"), 10
    for response in range(6):
        c.ask(records * len(RECORD))
        for i in range(records):
            c.produce((response * records + i) % PARTITIONS)
        check(c.responds(FOREVER_MS / 2000), f"response {response + 1} waits for more than its minimum")
        c.take()
        same(c.ends, c.offsets, "offsets behind the records")


def run(ctx):
    broker = ctx.broker({} if ctx.upstream else threads.settings_of(threads.LARGE))
    for test in acknowledged_records_count, minimum_stays:
        ctx.results.run(f"fetch_ends/{test.__name__.replace('_', '-')}", lambda test=test: test(ctx, broker), ctx.logs)
    broker.stop()
