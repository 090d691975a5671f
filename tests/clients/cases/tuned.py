"""Tuned clients, topics and brokers: when a fetch with a minimum responds, what a produce quota admits, and what counts as bytes out.

A fetch that must not wait asks for a wait of ten minutes, so the connection's timeout tells, whatever the machine's speed.
The draws (lib/tuning.py) run on Kafka too with --long. SLUICE_TEST_SEED chooses others.
"""

import base64
import contextlib
import os
import select
import socket
import struct
import time

from lib import batch, share, tiering, tuning, wire
from lib import broker as brokers
from lib.results import check, same
from lib.spec import Apis, Caller
from lib.threads import fused
from lib.wait import free_port, wait_until

from cases.metrics import series

FOR_EVER_MS = 600_000
ROLLS = {"segment.ms": 1000}  # by the records' timestamps
APIS = Apis(None)


def create(broker, topic, partitions=1, settings=None):
    share.prepare(broker, topic, partitions, topic_settings=settings)


def append(broker, topic, raw, partition=0):
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.produce(topic, partition, raw).error, "error of Produce")


def append_segments(broker, topic, segments):
    """Four small records in each."""
    first = int(time.time() * 1000) - 2000 * segments
    for i in range(segments):
        append(broker, topic, batch.encode([b"x"] * 4, timestamp=first + 2000 * i))


class Reader:
    """Fetches all partitions of a topic, each from behind the last whole batch that it got."""

    def __init__(self, broker, topic, partitions=1, partition_bytes=1 << 20, version=11, client="reader", **settings):
        self.caller = Caller(APIS, broker.host, broker.port, client)
        self.topic, self.offsets, self.partition_bytes, self.version = topic, [0] * partitions, partition_bytes, version
        self.settings, self.bytes = {"MaxWaitMs": FOR_EVER_MS, **settings}, 0

    def send(self, **more):
        parts = [{"Partition": p, "FetchOffset": o, "PartitionMaxBytes": self.partition_bytes} for p, o in enumerate(self.offsets)]
        request = {**self.settings, **more, "Topics": [{"Topic": self.topic, "Partitions": parts}]}
        self.caller.send(APIS["Fetch"], self.version, APIS["Fetch"].request.encode(self.version, request))
        return self

    def waits(self):
        """Also gives the fetch time to reach the shards."""
        check(not select.select([self.caller.conn.sock], [], [], 0.2)[0], "a response below the minimum, without a backlog")

    def take(self):
        response = APIS["Fetch"].response.decode(self.version, self.caller.take(APIS["Fetch"], self.version))
        for p in (p for t in response["Responses"] for p in t["Partitions"]):
            same(0, p["ErrorCode"], "error of Fetch")
            data, at = base64.b64decode(p["Records"] or ""), 0
            self.bytes += len(data)
            while at + 12 <= len(data) and (end := at + 12 + struct.unpack_from(">i", data, at + 8)[0]) <= len(data):
                delta = struct.unpack_from(">i", data, at + 23)[0] if data[at + 16] == 2 else 0
                self.offsets[p["PartitionIndex"]] = struct.unpack_from(">q", data, at)[0] + delta + 1
                at = end
        return self.offsets

    def fetch(self, **more):
        return self.send(**more).take()


def closed_segments(broker, topic="quiet"):
    create(broker, topic, settings=ROLLS)
    append_segments(broker, topic, 5)
    reader = Reader(broker, topic, MinBytes=10_000)
    same([4, 8, 12, 16], [reader.fetch()[0] for _ in range(4)], "offsets after each fetch")
    reader.send().waits()


def closed_segments_on_disk(broker):
    broker.stop()
    broker.start()
    wait_until(lambda: tuning.end_offsets(broker, "quiet", 1) == [20], 60, "the partition's leader")
    reader = Reader(broker, "quiet", MinBytes=10_000)
    same([4, 8, 12, 16], [reader.fetch()[0] for _ in range(4)], "offsets after each fetch")


def share_group(broker):
    create(broker, "queue", settings=ROLLS)
    append_segments(broker, "queue", 5)
    member, got = share.Member(APIS, broker, "queue").join(), {}
    while len(got) < 16:
        got |= member.take(MinBytes=10_000, MaxWaitMs=FOR_EVER_MS)
    same(list(range(16)), sorted(got)[:16], "acquired offsets")


def full_responses(broker, topic, **settings):
    create(broker, topic, 12)
    raw = batch.encode([bytes(100_000)])
    for i in range(36):
        append(broker, topic, raw, i % 12)
    reader = Reader(broker, topic, 12, **settings)
    for _ in range(2):
        before = sum(reader.offsets)
        check(sum(reader.fetch()) > before, "a response without records")


def roll_during_a_wait(broker):
    create(broker, "rolling", settings=ROLLS)
    reader = Reader(broker, "rolling", MinBytes=10_000)
    reader.send().waits()
    append_segments(broker, "rolling", 2)
    if broker.kind == "sluice":  # Kafka may return both segments
        same([4], reader.take(), "offsets")


def limit_during_a_wait(broker):
    create(broker, "filling")
    reader = Reader(broker, "filling", partition_bytes=3000, MinBytes=100_000).send()
    for _ in range(3):
        reader.waits()
        append(broker, "filling", batch.encode([bytes(1000)]))
    same([2], reader.take(), "offsets")


class Transactions:
    def __init__(self, broker, topic):
        self.caller, self.topic, self.sequence = Caller(APIS, broker.host, broker.port), topic, 0

        def init():
            self.caller.call("FindCoordinator", 1, {"Key": topic, "KeyType": 1})
            got = self.caller.call("InitProducerId", 1, {"TransactionalId": topic, "TransactionTimeoutMs": FOR_EVER_MS})
            return not got["ErrorCode"] and got

        got = wait_until(init, 60, "a producer id")
        self.id = got["ProducerId"], got["ProducerEpoch"]

    def write(self, size):
        fields = dict(zip(("V3AndBelowProducerId", "V3AndBelowProducerEpoch"), self.id, strict=True))
        request = {"V3AndBelowTransactionalId": self.topic, **fields, "V3AndBelowTopics": [{"Name": self.topic, "Partitions": [0]}]}

        def added():
            got = self.caller.call("AddPartitionsToTxn", 1, request)["ResultsByTopicV3AndBelow"]
            return not got[0]["ResultsByPartition"][0]["PartitionErrorCode"]

        wait_until(added, 60, "the partition to join the transaction")
        raw = batch.encode([bytes(size)], pid=self.id[0], epoch=self.id[1], sequence=self.sequence, attributes=0x10)
        data = [{"Name": self.topic, "PartitionData": [{"Index": 0, "Records": raw}]}]
        got = self.caller.call("Produce", 7, {"TransactionalId": self.topic, "Acks": -1, "TimeoutMs": 60_000, "TopicData": data})
        same(0, got["Responses"][0]["PartitionResponses"][0]["ErrorCode"], "error of Produce")
        self.sequence += 1

    def commit(self):
        request = {"TransactionalId": self.topic, "ProducerId": self.id[0], "ProducerEpoch": self.id[1], "Committed": True}
        same(0, self.caller.call("EndTxn", 1, request)["ErrorCode"], "error of EndTxn")


def commit(broker, partitions):
    """A small transaction leaves the consumer waiting, and a large one ends the wait with its commit."""
    topic = f"committed-{partitions}"
    create(broker, topic, partitions)
    producer = Transactions(broker, topic)
    reader = Reader(broker, topic, partitions, MinBytes=10_000, IsolationLevel=1).send()
    for size in (100, 20_000):
        producer.write(size)
        reader.waits()
        producer.commit()
    same(4, reader.take()[0], "the offset behind two records and their markers")


def tail(broker):
    """A consumer that keeps up gets one response for its minimum, however many appends that takes."""
    create(broker, "trickle", 8)
    reader, raw = Reader(broker, "trickle", 8, MinBytes=40_000).send(), batch.encode([bytes(1000)])
    needed = -(-40_000 // len(raw))
    for i in range(needed):
        if i == needed - 1:
            reader.waits()
        append(broker, "trickle", raw, i % 8)
    same(needed, sum(reader.take()), "records in the response")


def quota_burst(broker):
    """Of a pipeline, one request starts beyond the quota."""
    rate, raw, windows = 5000, batch.encode([bytes(4000)]), 11
    create(broker, "burst")
    tuning.set_quota(broker, "eager", {"producer_byte_rate": rate})
    with wire.Connection(broker.host, broker.port, client_id="eager") as c:
        frames, begin = [c.frame(wire.PRODUCE, 7, c.produce_body("burst", 0, raw)) for _ in range(40)], time.monotonic()
        c.sock.sendall(b"".join(frames))
        throttles = (struct.unpack(">i", c.receive().data[-4:])[0] for _ in frames)
        next(filter(None, throttles), None)
        stored = tuning.end_offsets(broker, "burst", 1)[0] * len(raw)
        allowed = rate * (windows + time.monotonic() - begin) + len(raw)
        check(stored <= allowed, f"{stored} bytes were stored, where the quota allows {allowed:.0f}")


def quota_after_a_timeout(broker):
    """A throttled client gives up its connection. It will send the waiting requests again, so they must not be stored."""
    raw = batch.encode([bytes(1000)])  # a second beyond the ten that are saved up
    create(broker, "abandoned")
    tuning.set_quota(broker, "impatient", {"producer_byte_rate": 100})
    begin = time.monotonic()
    with wire.Connection(broker.host, broker.port, client_id="impatient") as c:
        c.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        c.sock.sendall(b"".join(c.frame(wire.PRODUCE, 7, c.produce_body("abandoned", 0, raw)) for _ in range(3)))
        throttle = struct.unpack(">i", c.receive().data[-4:])[0] / 1000
    in_time = time.monotonic() - begin < throttle
    time.sleep(throttle + 0.3)
    stored = tuning.end_offsets(broker, "abandoned", 1)[0]
    check(stored == 1 or not in_time, f"{stored} requests were stored")


def quota_without_acks(broker):
    """Nobody sends such a request again, so it is stored although its connection was reset."""
    raw = batch.encode([bytes(1000)])
    create(broker, "forgotten")
    tuning.set_quota(broker, "forgetful", {"producer_byte_rate": 100})
    with wire.Connection(broker.host, broker.port, client_id="forgetful") as c:
        c.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        c.sock.sendall(b"".join(c.frame(wire.PRODUCE, 7, c.produce_body("forgotten", 0, raw, acks=0)) for _ in range(2)))
        wait_until(lambda: tuning.end_offsets(broker, "forgotten", 1)[0], 30, "the first record")
    wait_until(lambda: tuning.end_offsets(broker, "forgotten", 1)[0] == 2, 30, "the second record")


def bytes_out(broker):
    """Reads are discarded by a fetch that goes on waiting, by a quota, and by a share group that looks how much there is."""
    name, raw = "kafka_server_brokertopicmetrics_bytesout_total", batch.encode([bytes(1000)])

    def counted():
        return series(broker.config["sluice.metrics.listener"]).get((name, ("topic", "counted")), 0)

    create(broker, "counted", 8)
    total = tiering.metric(broker, "sluice_fetch_bytes_total")
    waiting = Reader(broker, "counted", 8, MinBytes=40 * len(raw)).send()
    for i in range(40):
        append(broker, "counted", raw, i % 8)
    waiting.take()
    sent = waiting.bytes
    for version in (11, 3):
        tuning.set_quota(broker, f"limited-{version}", {"consumer_byte_rate": 3000})
        for _ in range(3):  # a new connection is not held up
            limited = Reader(broker, "counted", 8, version=version, client=f"limited-{version}", MaxWaitMs=0)
            limited.fetch()
            sent += limited.bytes
    member = share.Member(APIS, broker, "counted").join(8)
    request = {"MaxWaitMs": 200, "MinBytes": 100_000, "MaxRecords": 2, "BatchSize": 2}
    sent += len(base64.b64decode(wait_until(lambda: member.ask("ShareFetch", 0, **request).get("Records"), 60, "shared records")))
    same(sent, tiering.metric(broker, "sluice_fetch_bytes_total") - total, "bytes out of the broker")
    wait_until(lambda: counted() >= sent, 60, "the topic's bytes out")
    same(sent, counted(), "bytes out of the topic")


def never_waits_with_a_backlog(broker, d, topic):
    """By the drawn limits. A fetch without a wait shows whether one leaves records out."""
    settings = {"MaxBytes": d.consumer.get("fetch.max.bytes", 50 << 20), "MinBytes": d.consumer["fetch.min.bytes"]}
    reader = Reader(broker, topic, d.partitions, d.consumer.get("max.partition.fetch.bytes", 1 << 20), **settings)
    ends = tuning.end_offsets(broker, topic, d.partitions)
    while True:
        before = list(reader.offsets)
        if all(got >= end for got, end in zip(reader.fetch(MaxWaitMs=0), ends, strict=True)):
            return
        reader.offsets = list(before)
        check(reader.fetch() != before, "a response without records")


def drawn(ctx, seed, kind):
    d = tuning.draw(seed, *((6 << 20,) if ctx.long else (400_000, ("confluent",))))
    ctx.results.say(f"      {d}")
    broker = brokers.KINDS[kind](ctx.build, ctx.deps, ctx.tmp / f"{kind}-{seed}", tuning.broker_config(d, kind))
    ctx.brokers[:] = [broker]
    with contextlib.closing(tuning.Load(ctx, d)) as load:
        try:
            broker.start()
            took = load.run(broker, "drawn")
            ctx.results.say("      " + ", ".join(f"{step} {seconds:.1f} s" for step, seconds in took.items()))
            if kind == "sluice":
                never_waits_with_a_backlog(broker, d, "drawn")
                broker.stop()
        finally:
            broker.kill()


def scripted(ctx, shards):
    own = {} if ctx.upstream else {**fused(shards), "sluice.metrics.listener": f"127.0.0.1:{free_port()}"}
    broker = ctx.broker(share.CONFIG | own, name=f"shards-{shards}")
    tests = {
        "closed-segments": closed_segments,
        "share-group": share_group,
        "partition-limit": lambda b: full_responses(b, "small-limit", partition_bytes=65_536, MinBytes=500_000),
        "response-limit": lambda b: full_responses(b, "both", partition_bytes=262_144, MinBytes=1_100_000, MaxBytes=1_100_000),
        "roll-during-a-wait": roll_during_a_wait,
        "commit": lambda b: commit(b, 1 if shards == 1 else 4),
        "tail": tail,
        "quota-burst": quota_burst,
        **({} if ctx.upstream else {"limit-during-a-wait": limit_during_a_wait, "bytes-out": bytes_out}),
        **({} if ctx.upstream or shards > 1 else {"quota-after-a-timeout": quota_after_a_timeout}),
        **({} if ctx.upstream or shards > 1 else {"quota-without-acks": quota_without_acks}),
        "closed-segments-on-disk": closed_segments_on_disk,
        "stop": lambda b: b.stop(),
    }
    for name, test in tests.items():
        ctx.results.run(f"tuned/{name}/{shards}-shards", lambda test=test: test(broker), ctx.logs)
    broker.kill()


def run(ctx):
    for shards in (1,) if ctx.upstream else (1, 3):
        scripted(ctx, shards)
    first = int(os.environ.get("SLUICE_TEST_SEED", "2"))
    for seed in range(first, first + (12 if ctx.long else 3)):
        for kind in dict.fromkeys((ctx.kind, "upstream") if ctx.long else (ctx.kind,)):
            ctx.results.run(f"tuned/draw-{seed}/{kind}", lambda seed=seed, kind=kind: drawn(ctx, seed, kind), ctx.logs)
