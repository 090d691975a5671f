"""The usual tuning settings of clients, topics and brokers, drawn from a seed, and a load that real clients run under them.

cases/tuned.py judges the records. A draw depends only on its seed and size, so Kafka gets the same one.
"""

import concurrent.futures
import contextlib
import dataclasses
import json
import random
import time

from . import drivers, records, share, wire
from .results import same
from .spec import Apis, Caller
from .threads import fused

KIB, MIB = 1 << 10, 1 << 20
LIMIT = 300  # seconds for a step
RECORD_MS = 100  # between the timestamps of two records, by which segment.ms rolls

# Half of the keys keep their defaults in a draw.
BROKER = {
    "fetch.max.bytes": (128 * KIB, MIB, 500 * MIB),
    "max.incremental.fetch.session.cache.slots": (0, 10_000),
    "num.io.threads": (1, 16),
    "num.network.threads": (1, 8),
    "queued.max.requests": (16, 2000),
    "socket.receive.buffer.bytes": (-1, 64 * KIB, MIB),
    "socket.send.buffer.bytes": (-1, 64 * KIB, MIB),
}
TOPIC = {
    "compression.type": ("uncompressed", "gzip", "lz4", "snappy", "zstd"),
    "index.interval.bytes": (1, 64 * KIB, 64 * MIB),
    "message.timestamp.type": ("LogAppendTime", "CreateTime", "CreateTime"),
    "segment.bytes": (MIB, 4 * MIB),
    "segment.ms": (5_000, 60_000),
}
PRODUCER = {
    "acks": (0, 1, "all"),
    "batch.size": (4 * KIB, 16 * KIB, 100_000, 256 * KIB),
    "linger.ms": (0, 20, 100),
    "max.in.flight.requests.per.connection": (1, 5),
}
CONSUMER = {
    "fetch.max.bytes": (1_100_000, 4 * MIB, 500 * MIB),
    "isolation.level": ("read_committed", "read_uncommitted"),
    "max.partition.fetch.bytes": (32 * KIB, 64 * KIB, 256 * KIB, 10 * MIB),
}
MINIMUMS = (1, 10_000, 100_000, 500_000, 1_100_000, 2 * MIB)


@dataclasses.dataclass
class Draw:
    seed: int
    shards: int
    partitions: int
    records: int
    record_bytes: int
    writer: str
    reader: str
    codec: str
    transaction: int  # records in each; 0: none
    quota: dict
    broker: dict
    topic: dict
    producer: dict
    consumer: dict


def draw(seed, size, clients=("confluent", "java")):
    """For about `size` bytes of records."""
    rng = random.Random(f"tuning/{seed}")

    def some(table):
        return {key: rng.choice(values) for key, values in table.items() if rng.random() < 0.5}

    record_bytes = rng.choice((100, 1000, 20_000))
    count = min(size // record_bytes, 30_000)
    writer, reader = (clients[int(rng.random() * len(clients))] for _ in range(2))
    transaction = rng.choice((0, count // 3, count // 20)) * (writer == "confluent")
    producer, consumer = some(PRODUCER), some(CONSUMER)
    if transaction:
        producer["acks"] = "all"
    producer["enable.idempotence"] = producer.get("acks", "all") == "all" and (rng.random() < 0.5 or transaction > 0)
    consumer |= {"fetch.min.bytes": rng.choice(MINIMUMS), "fetch.max.wait.ms": rng.choice((100, 500))}
    quota = {key: count * record_bytes // 3 for key in ("producer_byte_rate", "consumer_byte_rate") if rng.random() < 0.2}
    shape = rng.choice((1, 2, 4)), rng.choice((1, 3, 8, 24)), count, record_bytes
    codec = rng.choice(("none", "none", "lz4", "zstd"))
    return Draw(seed, *shape, writer, reader, codec, transaction, quota, some(BROKER), some(TOPIC), producer, consumer)


def broker_config(d, kind):
    return {**share.CONFIG, "quota.window.num": 3, **d.broker, **(fused(d.shards) if kind == "sluice" else {})}


def set_quota(broker, client, values):
    caller = Caller(Apis(None), broker.host, broker.port)
    ops = [{"Key": key, "Value": float(value), "Remove": False} for key, value in values.items()]
    entry = {"Entity": [{"EntityType": "client-id", "EntityName": client}], "Ops": ops}
    same(0, caller.call("AlterClientQuotas", 0, {"Entries": [entry]})["Entries"][0]["ErrorCode"], "error of AlterClientQuotas")
    caller.close()
    if broker.kind == "upstream":  # it responds before the quota is in force
        time.sleep(0.5)


def consumer_settings(d, client, client_id):
    settings = {**d.consumer, "client.id": client_id}
    if client == "confluent":
        settings["fetch.wait.max.ms"] = settings.pop("fetch.max.wait.ms")
    return settings


class Load:
    """One draw's records and clients."""

    def __init__(self, ctx, d):
        self.d, self.tmp, self.stack = d, ctx.tmp, contextlib.ExitStack()
        self.input = ctx.tmp / f"records-{d.seed}.jsonl"
        self.values = [[] for _ in range(d.partitions)]
        rng, first = random.Random(d.seed), int(time.time() * 1000) - d.records * RECORD_MS
        with self.input.open("w") as out:
            for i in range(d.records):
                p = min(rng.randrange(d.partitions), rng.randrange(d.partitions))  # uneven, so some partitions end early
                value = f"accept {i} {rng.randbytes(d.record_bytes // 2).hex()}".encode()
                self.values[p].append(value)
                out.write(json.dumps({"p": p, "t": first + i * RECORD_MS, "k": None, "v": records.b64(value), "h": []}) + "\n")
        self.clients = {kind: self.driver(ctx, kind) for kind in {d.writer, d.reader}}
        self.tail, self.sharer = self.driver(ctx, "confluent"), self.driver(ctx, "share")

    def driver(self, ctx, kind):
        made = drivers.of_kind(kind, ctx.deps, ctx.tmp / f"{kind}.log", "512m")
        self.stack.callback(made.close)
        return made

    def close(self):
        self.stack.close()

    def write(self, broker, topic):
        d, props = self.d, {**self.d.producer, "client.id": topic}
        more = {"transaction": d.transaction} if d.transaction else {}
        if d.transaction:
            props["transactional.id"] = topic
        self.clients[d.writer].call("produce", LIMIT, bootstrap=broker.bootstrap, topic=topic, codec=d.codec, file=str(self.input),
                                    props=props, **more)

    def read(self, driver, broker, topic, props, **more):
        """Returns when it ended. Every record came once, in order."""
        out = self.tmp / f"{topic}.jsonl"
        driver.call("consume", LIMIT, bootstrap=broker.bootstrap, topic=topic, partitions=self.d.partitions, out=str(out),
                    timeout_s=LIMIT, props=props, **more)
        ended, got = time.monotonic(), [[] for _ in self.values]
        for line in out.read_text().splitlines():
            record = json.loads(line)
            got[record["p"]].append(record["v"])
        for p, values in enumerate(self.values):
            same(len(values), len(got[p]), f"records of partition {p}")
            same(True, [records.canonical(v) for v in values] == got[p], f"the values of partition {p} are those written")
        return ended

    def work_off(self, broker, topic):
        settings = consumer_settings(self.d, "confluent", f"{topic}-share")
        props = {key: settings[key] for key in ("fetch.min.bytes", "fetch.wait.max.ms")}
        seen = self.sharer.call("share", LIMIT, bootstrap=broker.bootstrap, topic=topic, group=topic, deliveries=self.d.records,
                                props=props)["seen"]
        ended = time.monotonic()
        same(True, sorted(v.decode() for part in self.values for v in part) == sorted(v for v, _ in seen), "each record is shared once")
        return ended

    def run(self, broker, topic):
        """Seconds by step: writing; from its start until a waiting consumer has all; reading the backlog, also in a share group."""
        d, took = self.d, {}
        share.prepare(broker, topic, d.partitions, topic_settings=d.topic)
        if d.quota:
            set_quota(broker, topic, d.quota)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            begin = time.monotonic()
            tail = pool.submit(self.read, self.tail, broker, topic, consumer_settings(d, "confluent", "tail"), expected=d.records)
            try:
                self.write(broker, topic)
            except Exception:
                self.tail.proc.kill()
                raise
            took["write"] = time.monotonic() - begin
            took["deliver"] = tail.result() - begin
        begin = time.monotonic()
        took["read"] = self.read(self.clients[d.reader], broker, topic, consumer_settings(d, d.reader, topic)) - begin
        begin = time.monotonic()
        took["share"] = self.work_off(broker, topic) - begin
        return took


def end_offsets(broker, topic, partitions):
    with wire.Connection(broker.host, broker.port) as c:
        return [row[2] for row in c.list_offsets(topic, range(partitions), wire.LATEST)]
