"""Consumers that keep fetching many partitions, most of them idle."""

import statistics

from lib import batch, coordinators, wire
from lib.results import check, same
from lib.spec import Apis, Caller
from lib.wait import wait_until

VERSION = 12
RECORDS = 20


class Consumer:
    """With a fetch session."""

    def __init__(self, ctx, broker, topics):
        self.caller = Caller(Apis(f"{ctx.deps}/jars"), broker.host, broker.port)
        self.session = self.epoch = 0
        self.moved = {topic: dict.fromkeys(range(partitions), 0) for topic, partitions in topics.items()}
        for _ in range(6):
            self.fetch(0)

    def fetch(self, wait_ms, min_bytes=1):
        """The partitions that had records."""
        topics = [{"Topic": topic, "Partitions": [{"Partition": p, "FetchOffset": o, "PartitionMaxBytes": 1 << 20} for p, o in at.items()]}
                  for topic, at in self.moved.items() if at]
        got = self.caller.call("Fetch", VERSION, {"MaxWaitMs": wait_ms, "MinBytes": min_bytes, "SessionId": self.session,
                                                  "SessionEpoch": self.epoch, "Topics": topics})
        check(got["SessionId"] and not got["ErrorCode"], "the consumer has no session")
        self.session, self.epoch = got["SessionId"], self.epoch + 1
        self.moved = {}
        for topic in got["Responses"]:
            for p in topic["Partitions"]:
                same(0, p["ErrorCode"], "error of a partition")
                if p["Records"]:
                    self.moved.setdefault(topic["Topic"], {})[p["PartitionIndex"]] = p["HighWatermark"]
        return [p for at in self.moved.values() for p in at]


def create(broker, topics):
    with wire.Connection(broker.host, broker.port, 600) as c:
        for topic, partitions in topics.items():
            same(0, c.create_topic(topic, partitions, timeout_ms=600000), "error of CreateTopics")
            c.wait_for_leaders(topic, partitions)


def idle_topics_count(ctx, broker):
    """Dashboards tell by this metric whether a topic has consumers."""
    def counted():
        return coordinators.metric(broker, 'kafka_server_brokertopicmetrics_totalfetchrequests_total{topic="idle"}', "/metrics/kafka") or 0

    create(broker, {"idle": 20})
    for wait_ms, min_bytes in ((0, 1), (10, 1), (10, 1000)):
        before = counted()
        consumer = Consumer(ctx, broker, {"idle": 20})
        for _ in range(30):
            consumer.fetch(wait_ms, min_bytes)
        consumer.caller.close()
        wait_until(lambda before=before: counted() - before >= 20 * 30, 30, "fetches of idle partitions to be counted")
        check(counted() - before <= 2 * 20 * 36, "fetches are counted too often")


def visits(ctx, broker, partitions):
    """The median counts, because a pass over all partitions comes every few seconds."""
    def visited():
        return sum(coordinators.metric(broker, f'sluice_fetch_partition_visits_total{{thread="{t}"}}') for t in ("network", "storage"))

    topic = f"wide{partitions}"
    create(broker, {topic: partitions})
    consumer, costs = Consumer(ctx, broker, {topic: partitions}), []
    with wire.Connection(broker.host, broker.port) as c:
        for partition in range(partitions - 1, 0, -(partitions // RECORDS)):
            before = visited()
            same([], consumer.fetch(1), "partitions with records")
            same(0, c.produce(topic, partition, batch.encode([(None, b"one")])).error, "error of Produce")
            same([partition], consumer.fetch(50000), "partitions with records")
            costs.append(visited() - before)
    consumer.caller.close()
    check(0 < statistics.median(costs) <= 12, f"visits for each record: {costs}")


def run(ctx):
    if ctx.upstream:
        return
    broker = coordinators.start(ctx, "broker")
    ctx.results.run("wide_fetches/idle-topics-count", lambda: idle_topics_count(ctx, broker), ctx.logs)
    ctx.results.run("wide_fetches/visits", lambda: visits(ctx, broker, 100), ctx.logs)
    broker.stop()
    if ctx.long:
        broker.start()
        ctx.results.run("wide_fetches/visits-of-thousands", lambda: visits(ctx, broker, 4200), ctx.logs)
        broker.kill()  # a shutdown would sync each partition
