"""What the archives `*-ring-*` hold: acknowledged records that are only in a cache ring, beside those of a deleted topic."""

from . import batch, golden, wire
from .golden_more import records
from .results import check, same

CONFIG = golden.CONFIG | {"sluice.reactors": 1, "log.retention.ms": -1, "log.flush.interval.ms": 3_600_000}
PARTITIONS, BATCHES = 2, 12


def value(topic, partition, i):
    return f"<{topic}/{partition}/{i}>".encode() + bytes([i]) * (200 + i * 1397 % 6000)


def fill(broker):
    with wire.Connection(broker.host, broker.port) as c:
        for topic in ("deleted", "cached"):
            same(0, c.create_topic(topic, PARTITIONS, {"write.caching": "true"}), "error of CreateTopics")
            c.wait_for_leaders(topic, PARTITIONS)
        pid, epoch = c.new_producer_id()
        for topic in ("deleted", "cached"):
            for i in range(BATCHES):
                for p in range(PARTITIONS):
                    data = batch.encode([value(topic, p, i)], pid=pid, epoch=epoch, sequence=i)
                    same(0, c.produce(topic, p, data).error, "error of Produce")
            if topic == "deleted":
                same(0, c.delete_topic(topic), "error of DeleteTopics")
    last = value("cached", 0, BATCHES - 1)
    holders = [f.suffix for f in broker.data.rglob("*") if f.is_file() and last in f.read_bytes()]
    same([".ring"], holders, "the files that have the last record")


def verify_records(broker):
    with wire.Connection(broker.host, broker.port) as c:
        c.wait_for_leaders("cached", PARTITIONS)
        for p in range(PARTITIONS):
            same([value("cached", p, i) for i in range(BATCHES)], [r.value for r in records(c, "cached", p)], f"records of cached-{p}")


def verify(broker):
    """Every record is there, and the idempotent producer's last batch is known."""
    verify_records(broker)
    with wire.Connection(broker.host, broker.port) as c:
        _, last = golden.read(c, "cached", 0)
        data = batch.encode([value("cached", 0, BATCHES - 1)], pid=last.pid, epoch=last.epoch, sequence=BATCHES - 1)
        again = c.produce("cached", 0, data)
        same((0, BATCHES - 1), (again.error, again.base_offset), "the response to a repeated batch")
    check(not (broker.data / "deleted-0").exists(), "the deleted topic is back")
