"""Damage that no replica can repair: what stays, and how transactions end whose markers are lost."""

import re
import sys

from lib import batch
from lib.cluster import LIMIT
from lib.damaged import STORAGE_ERROR, overwrite
from lib.results import check, same

from .missing import CONTROL, SMALL, cluster, remove

OFFSETS = "__consumer_offsets"


def stored(node, topic):
    """The file, position and header of each batch."""
    for path in node.segments(topic):
        position = 0
        for head, raw in batch.batches(path.read_bytes()):
            yield path, position, head
            position += len(raw)


def give_up(c, node, topic, first, last):
    def advised():
        with node.connect() as wire:
            wire.fetch(topic, 0, first)
        return f"{topic} {setting}" in node.said()

    setting = f"sluice.damage.give.up=0:{first}-{last}"
    c.until(advised, f"the advice for {topic}")
    c.sluice("topic", "alter", topic, setting)
    c.until(lambda: f"were given up partition={topic}-0" in node.said(), f"the repair of {topic}")


def consumed(c, topic):
    return c.kcat("-C", "-q", "-e", "-X", "fetch.wait.max.ms=20", "-t", topic).split()


def standalone_tail(ctx):
    """After a clean shutdown, damage near the end costs no valid batch, and no offset is used again."""
    values = [f"value-{n}" for n in range(6)]
    size = len(batch.encode([values[0].encode()]))
    # By topic: the first and last damaged offset, the position in the first, and the new bytes.
    damages = {
        "length": (3, 3, 8, b"\x7f"),
        "magic": (3, 3, 16, b"\x12"),
        "header": (0, 0, 0, bytes(61)),
        "offset": (5, 5, 7, b"\x01"),
        "zeros": (4, 5, 0, bytes(2 * size)),
    }
    c, a = cluster(ctx, "standalone")
    for topic in damages:
        c.create(topic, replicas=1)
        for value in values:
            c.write(topic, value.encode())
    a.stop()
    for topic, (first, _, at, data) in damages.items():
        overwrite(a.segments(topic)[-1], first * size + at, data)
    c.start()
    for end, offset in ((a.kill, 6), (a.stop, 7), (a.kill, 8)):
        end()
        c.start()
        for topic in damages:
            same(offset, c.write(topic, b"new"), f"next offset of {topic}")
    for topic, (first, last, _, _) in damages.items():
        give_up(c, a, topic, first, last)
        same(values[:first] + values[last + 1 :] + ["new"] * 3, consumed(c, topic), f"records of {topic}")
    c.stop()


def transactional(c):
    """The client's module, and a producer."""
    sys.path += map(str, c.ctx.deps.glob("venv/lib/python*/site-packages"))
    import confluent_kafka

    producer = confluent_kafka.Producer({"bootstrap.servers": c.bootstrap, "transactional.id": "x", "log_level": 0})
    producer.init_transactions(LIMIT)
    return confluent_kafka, producer


def compact(c, garbage):
    """Until a record that is written now has been removed."""

    def put(value):
        return c.at_leader("t", 0, lambda w: w.produce("t", 0, batch.encode([(b"padding", value.ljust(700))])))

    def removed():
        put(b"")
        return garbage not in bytes(c.at_leader("t", 0, lambda w: w.fetch("t", 0, offset)).records)

    offset = put(garbage).base_offset
    c.until(removed, "compaction")


def compacted_markers(ctx):
    """A commit marker is lost in a log that was compacted, and in the offsets topic. The producer's next transaction was aborted."""
    c, a = cluster(ctx, "standalone")
    a.stop()
    a.config = {"log.cleaner.backoff.ms": 50, "offsets.topic.num.partitions": 1, "transaction.state.log.replication.factor": 1}
    c.start()
    c.create("t", replicas=1, config={**SMALL, "cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0})
    with a.connect() as wire:
        wire.wait_for_coordinator("g")
    kafka, producer = transactional(c)
    consumer = kafka.Consumer({"group.id": "g", "log_level": 0})
    for offset, value in enumerate(("replaced", "committed", "aborted")):
        producer.begin_transaction()
        producer.produce("t", value, "key")
        producer.send_offsets_to_transaction([kafka.TopicPartition("t", 0, offset)], consumer.consumer_group_metadata(), LIMIT)
        producer.flush(LIMIT)
        (producer.abort_transaction if value == "aborted" else producer.commit_transaction)(LIMIT)
    consumer.close()
    for topic in ("t", OFFSETS):
        c.read(topic, 5)
    compact(c, b"first")
    c.until(lambda: consumed(c, "t") == ["committed"], "the first transaction to be removed")
    a.stop()
    for topic in ("t", OFFSETS):
        ((path, position, head),) = (found for found in stored(a, topic) if found[2].base_offset == 3)
        check(head.attributes & CONTROL, f"offset 3 of {topic} is no marker")
        overwrite(path, position + 69, b"\0")  # now it reads as an abort
    c.start()
    with a.connect() as wire:
        for topic in ("t", OFFSETS):
            pattern = rf"{topic} sluice.damage.give.up=0:3-(\d)"  # offset 4 may be compacted away
            last = c.until(lambda t=topic, p=pattern: wire.fetch(t, 0, 3) and re.search(p, a.said()), "the advice")[1]
            give_up(c, a, topic, 3, last)
    for garbage in (b"second", b"third"):
        compact(c, garbage)
        c.until(lambda: consumed(c, "t") == ["committed"], "the committed record alone")
        with a.connect() as wire:
            c.until(lambda: wire.committed("g", "t", 1) == ([1], 0), "the committed offset")
        a.kill()
        c.start()
    c.stop()


def segment_with_markers(ctx):
    """All replicas lose the segment in which a transaction ended, with its index. The producer's last one has the opposite outcome."""
    c, _ = cluster(ctx, "replicated")
    _, producer = transactional(c)
    for topic, opposite in (("abort", "commit"), ("commit", "abort")):
        c.create(topic, replicas=c.brokers, config=SMALL)
        for values, outcome in ((["first".ljust(600), "lost".ljust(600)], topic), (["lost"], "abort"), (["last".ljust(600)], opposite)):
            producer.begin_transaction()
            for value in values:
                producer.produce(topic, value)
                producer.flush(LIMIT)
            getattr(producer, f"{outcome}_transaction")(LIMIT)
        c.read(topic, 6)
    for node in c.brokers:
        node.stop()
        for topic in ("abort", "commit"):
            same([0, 1, 5], [int(path.stem) for path in node.segments(topic)], "segments")
            remove(node.data, topic, [1])
    c.start()
    for topic in ("abort", "commit"):
        pattern = rf"{topic} (sluice.damage.give.up=0:1-4):OUTCOME|segment repaired .*partition={topic}-0"
        setting = c.until(lambda p=pattern: re.search(p, "".join(n.said() for n in c.brokers)), "the advice")[1]
        check(setting, f"the outcome in {topic} was guessed")
        request = {"IsolationLevel": 1, "Topics": [{"Topic": topic, "Partitions": [{"PartitionMaxBytes": 1000}]}]}
        parts = [n.call("Fetch", 11, {"ReplicaId": -1, **request})["Responses"][0]["Partitions"][0] for n in c.brokers]
        check(not any(p["Records"] for p in parts), "a transaction is served whose outcome is unknown")
        check(any(p["ErrorCode"] == STORAGE_ERROR for p in parts), f"errors: {parts}")
        c.sluice("topic", "alter", topic, f"{setting}:{topic}")
        c.until(lambda t=topic: all(re.search(f"segment repaired .*partition={t}-0", n.said()) for n in c.brokers), "the repairs")
    for node in c.brokers:
        c.start()
        node.stop()
        same([["last"], ["first"]], [consumed(c, topic) for topic in ("abort", "commit")], f"records without node {node.id}")
    c.stop()
    for topic in ("abort", "commit"):
        c.same_replicas(topic, 2)


CASES = [standalone_tail]
LONG = [compacted_markers, segment_with_markers]
