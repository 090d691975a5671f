"""The API versions that Kafka 4 removed, and kafka-node, beside Kafka 3.9."""

import base64
import gzip

from cases import produce
from cases.produce import CONFIG, encode, prepare, zstd_batch  # noqa: F401
from lib import batch
from lib import old_clients as old
from lib.old_clients import APPEND_TIME, GZIP, TIME, message, wrapper
from step import Step

NAME = "kafka3"
KAFKA_3 = True
CODECS = ("none", "gzip", "snappy", "lz4")
LZ4_HEAD = 7  # bytes of a frame up to the checksum that format 0 gets wrong


def answers(side):
    found = old.kafka_node(side.deps, side.broker, side.caller.apis, "node")
    return [(f"kafka-node/{name}", repr(value)) for name, value in zip(("own records", "modern records", "offsets"), found, strict=True)]


def shown(m):
    """Compressed bytes differ from library to library."""
    m = m._replace(timestamp="<time>") if m.attributes & APPEND_TIME and m.timestamp > TIME * 1.1 else m
    if m.attributes & 7 == GZIP:
        return m._replace(value=[shown(i) for i in old.messages(gzip.decompress(m.value))])
    return m._replace(value=m.value[:LZ4_HEAD]) if m.attributes & 7 else m


def shown_batch(b, raw):
    header = (b.base_offset, b.attributes, b.last_delta, b.count, b.pid)
    if b.attributes & APPEND_TIME:
        return header
    return header, b.base_ts, b.max_ts, b.attributes & 7 <= GZIP and batch.decode_records(b, raw)


class Fetch(Step):
    """With the records in place of their bytes. Kafka cuts a converted set to the size of the stored batches, so the rest is
    fetched as a consumer would."""

    def __init__(self, label, topic, partition=0, offset=0, at=range(4), **more):
        self.part_asked = {"Partition": partition, "FetchOffset": offset, "PartitionMaxBytes": 1 << 20}
        super().__init__("Fetch", label, {"Topics": [{"Topic": topic, "Partitions": [self.part_asked]}], **more}, at)

    def ask(self, side, version):
        start, found = self.part_asked["FetchOffset"], []
        while True:
            got = super().ask(side, version)
            part = got["Responses"][0]["Partitions"][0]
            data = base64.b64decode(part["Records"] or "")
            more = list(old.messages(data)) if version < 4 else []
            if not more:
                break
            found += [shown(m) for m in more]
            self.part_asked["FetchOffset"] = more[-1].offset + 1
        self.part_asked["FetchOffset"] = start
        found += [shown_batch(*b) for b in batch.batches(data)] if version >= 4 else []
        part["Records"] = {str(i): repr(r) for i, r in enumerate(found)}
        return got


def create(name, partitions=1, **configs):
    made = [{"Name": k.replace("_", "."), "Value": v} for k, v in configs.items()]
    topic = {"Name": name, "NumPartitions": partitions, "ReplicationFactor": 1, "Configs": made}
    return Step("CreateTopics", name, {"Topics": [topic], "timeoutMs": 30000}, [1])


def put(label, data, topic="p", partition=None, versions=range(3), **more):
    for v in versions:
        topics = [{"Name": topic, "PartitionData": [produce.at(v if partition is None else partition, data)]}]
        yield Step("Produce", label, {"Acks": -1, "TimeoutMs": 30000, "TopicData": topics, **more}, [v])


def sets():
    for magic in (0, 1):
        good = message(magic, b"v", b"k", TIME + 5) + message(magic, None, offset=1) + message(magic, b"", b"", -1, 2)
        one = message(magic, b"v", b"k")
        for label, data in {
            "plain": good,
            "wrapper": wrapper(magic, good),
            **{codec: old.golden(magic, codec) for codec in CODECS},
            "offsets with gaps": old.golden(magic, "gzip-odd"),
            "cut short at the end": good[:-3],
            "no whole message": one[:-1],
            "wrong CRC": one[:-1] + b"w",
            "wrong CRC inside": wrapper(magic, one[:-1] + b"w"),
            "two formats": one + message(1 - magic, b"v"),
            "other format inside": wrapper(1 - magic, one),
            "two wrappers": wrapper(magic, one) * 2,
            "wrapper behind a message": one + wrapper(magic, one),
            "nested": wrapper(magic, wrapper(magic, one)),
            "empty wrapper": wrapper(magic, b""),
            "null wrapper": message(magic, None, attributes=GZIP),
            "wrapper's offset too low": wrapper(magic, good, offset=1),
            "zstd": message(magic, b"v", attributes=4),
            "LogAppendTime": message(magic, b"v", attributes=APPEND_TIME),
            "LogAppendTime wrapper": wrapper(magic, one, APPEND_TIME, timestamp=TIME + 9),
            "LogAppendTime without a time": message(magic, b"v", timestamp=-1, attributes=APPEND_TIME),
        }.items():
            yield from put(f"{magic} {label}", data)
        for topic in ("short", "compacted", "broker-time", "strict", "gzip", "plain", "zstd"):
            for label, data in (("set", good), ("wrapper", wrapper(magic, one * 3)), ("large", message(magic, bytes(3000), b"k"))):
                yield from put(f"{magic} {label} to {topic}", data, topic, 0, [2])


def records():
    yield from sets()
    yield from put("empty", b"")
    yield from put("batch", encode([(b"k", b"v", [("header", b"h")]), b"second"]))
    yield from put("batch with gzip", encode([b"a", b"b", b"c"], codec="gzip"))
    yield from put("unknown topic", message(0, b"v"), "nothing")
    yield from put("wrong acks", message(0, b"v"), Acks=2)
    yield from put("batch", encode([b"v"]), "mixed", 0, [7])
    yield from put("zstd batch", zstd_batch(b"z"), "mixed", 0, [2, 7])
    yield from put("batch", encode([b"v"]), "unconverted", 0, [7])
    for partition in range(3):
        yield Fetch(f"stored by version {partition}", "p", partition, at=[11])
    for topic in ("short", "compacted", "broker-time", "strict", "gzip", "plain", "zstd", "mixed", "unconverted"):
        yield Fetch(topic, topic, at=[0, 1, 2, 3, 11])
    for offset in (0, 1, 4, 60, 100_000):
        yield Fetch(f"from {offset}", "p", offset=offset)
    yield Fetch("unknown topic", "nothing")
    yield Fetch("unknown partition", "p", 99)


def offsets():
    for topic, partition in (("p", 0), ("p", 3), ("p", 99), ("nothing", 0)):
        for timestamp, most in ((-1, 1), (-1, 9), (-1, 0), (-2, 9), (-3, 1), (0, 9), (1 << 60, 9)):
            parts = [{"PartitionIndex": partition, "Timestamp": timestamp, "MaxNumOffsets": most}]
            body = {"ReplicaId": -1, "Topics": [{"Name": topic, "Partitions": parts}]}
            yield Step("ListOffsets", f"{topic}-{partition} {most} at {timestamp}", body, [0])
    for epoch in (-1, 0, 1):
        body = {"Topics": [{"Topic": "p", "Partitions": [{"Partition": p, "LeaderEpoch": epoch} for p in (0, 99)]}]}
        yield Step("OffsetForLeaderEpoch", f"epoch {epoch}", body, [0, 1])
    for topic in ("p", "nothing"):
        parts = [{"PartitionIndex": p, "CommittedOffset": 5, "CommittedMetadata": "v{v}", "CommitTimestamp": -1} for p in (0, 99)]
        yield Step("OffsetCommit", topic, {"GroupId": "g", "Topics": [{"Name": topic, "Partitions": parts}]}, [0, 1])
        yield Step("OffsetFetch", topic, {"GroupId": "g", "Topics": [{"Name": topic, "PartitionIndexes": [0, 1]}]}, [0, 1])


def admin():
    made = {"Topics": [{"Name": "made-{v}", "NumPartitions": 1, "ReplicationFactor": 1}], "timeoutMs": 30000}
    yield Step("CreateTopics", "new", made, [0, 1])
    yield Step("CreateTopics", "again", made, [0, 1])
    for label in ("made", "gone"):
        yield Step("DeleteTopics", label, {"TopicNames": ["made-0"], "TimeoutMs": 30000}, [0])
    keys = ["max.message.bytes", "cleanup.policy"]
    yield Step("DescribeConfigs", "topic", {"Resources": [{"ResourceType": 2, "ResourceName": "short", "ConfigurationKeys": keys}]}, [0])
    yield Step("DescribeLogDirs", "empty", {"Topics": [{"Topic": "p", "Partitions": [3]}]}, [0])
    yield Step("AlterReplicaLogDirs", "unknown", {"Dirs": [{"Path": "/nowhere", "Topics": [{"Name": "p", "Partitions": [0]}]}]}, [0])
    acl = {"Operation": 3, "PermissionType": 3}
    anything = {"ResourceTypeFilter": 2, "ResourceNameFilter": None, "PrincipalFilter": None, "HostFilter": None, **acl}
    one = {"ResourceType": 2, "ResourceName": "t", "Principal": "User:a", "Host": "*", **acl}
    yield Step("CreateAcls", "one", {"Creations": [one]}, [0])
    yield Step("DescribeAcls", "all", anything, [0])
    yield Step("DeleteAcls", "all", {"Filters": [anything]}, [0])
    for api in ("Create", "Renew", "Expire", "Describe"):
        yield Step(f"{api}DelegationToken", "without SASL", {}, [0])


def steps():
    yield create("p", 4, segment_ms=str(1 << 60))  # its records are years apart
    yield create("short", max_message_bytes="2000")
    yield create("compacted", cleanup_policy="compact")
    yield create("broker-time", message_timestamp_type="LogAppendTime")
    yield create("strict", message_timestamp_difference_max_ms="1000")
    yield create("mixed")
    yield create("unconverted", message_downconversion_enable="false")
    for name, codec in (("gzip", "gzip"), ("plain", "uncompressed"), ("zstd", "zstd")):
        yield create(name, compression_type=codec)
    yield from records()
    yield from offsets()
    yield from admin()
