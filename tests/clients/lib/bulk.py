"""Admin requests that name thousands of things, encoded at little cost to Python. Each takes a wire.Connection."""

import struct

from . import wire
from .results import same

AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
NULL_ARRAY = struct.pack(">i", -1)


def array(items):
    return struct.pack(">i", len(items)) + b"".join(items)


def uvarint(n):
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + uvarint(n >> 7)


def read_uvarint(r):
    low = r.num("B")
    return low if low < 128 else low & 127 | read_uvarint(r) << 7


def compact(text):
    return b"\0" if text is None else uvarint(len(text) + 1) + text.encode()


def compact_array(items):
    return uvarint(len(items) + 1) + b"".join(items)


def create_topics(c, names, partitions=1, replicas=1, validate_only=False):
    tail = struct.pack(">ihii", partitions, replicas, 0, 0)
    r = c.call(wire.CREATE_TOPICS, 4, array([wire.string(n) + tail for n in names]) + struct.pack(">i?", 300_000, validate_only))
    r.num("i")
    same({0}, set(r.array(lambda: (r.string(), r.num("h"), r.string())[1])), "errors of CreateTopics")


def describe_configs(c, names, kind=2, synonyms=False):
    """The results of version 1, as bytes. `kind`: 2 for topics, 32 for groups."""
    r = c.call(32, 1, array([bytes([kind]) + wire.string(n) + NULL_ARRAY for n in names]) + bytes([synonyms]))
    same((0, len(names)), (r.num("i"), r.num("i")), "throttle time and results of DescribeConfigs")
    return r.data[r.at :]


def fetch_offsets(c, groups):
    """The groups of version 8, as bytes."""
    r = c.call(wire.OFFSET_FETCH, 8, b"\0" + compact_array([compact(g) + b"\0\0" for g in groups]) + b"\0\0")
    same((bytes(5), len(groups) + 1, 0), (r.take(5), read_uvarint(r), r.data[-1]), "what surrounds the groups of OffsetFetch")
    return r.data[r.at : -1]


def describe_groups(c, groups):
    """The groups of version 0, as bytes."""
    r = c.call(15, 0, array([wire.string(g) for g in groups]))
    same(len(groups), r.num("i"), "groups of DescribeGroups")
    return r.data[r.at :]


def allow_reading(c, users):
    """Each user may read the topic of its name."""
    r = c.call(30, 1, array([b"\2" + wire.string(u) + b"\3" + wire.string(f"User:{u}") + wire.string("*") + b"\3\3" for u in users]))
    r.num("i")
    same({0}, set(r.array(lambda: (r.num("h"), r.string())[0])), "errors of CreateAcls")


def delete_acls_of(c, users):
    """Undoes allow_reading, with filters that name only the principal."""
    anything = wire.string(None)
    r = c.call(31, 1, array([b"\1" + anything + b"\1" + wire.string(f"User:{u}") + anything + b"\1\1" for u in users]))
    r.num("i")

    def topic():
        return (r.num("h"), r.string(), r.take(1), r.string(), r.take(1), r.string(), r.string(), r.take(2))[3]

    same([(0, None, [u]) for u in users], r.array(lambda: (r.num("h"), r.string(), r.array(topic))), "results of DeleteAcls")


def heartbeat(c, group, member, epoch=0, topics=(), regex=None):
    """ConsumerGroupHeartbeat; epoch 0 joins. Returns the member's epoch, and the number of topics in a new assignment."""
    body = b"\0" + compact(group) + compact(member) + struct.pack(">ibbi", epoch, 0, 0, -1 if epoch else 300_000)
    body += bytes(5) if epoch else compact_array([compact(t) for t in topics]) + compact(regex) + b"\0\1\0"
    r = c.call(68, 1, body)
    r.take(5)
    error = r.num("h")
    message, _ = (r.take(max(read_uvarint(r) - 1, 0)) for _ in range(2))
    same(0, error, f"error of ConsumerGroupHeartbeat ({message.decode()})")
    epoch, _ = r.num("i"), r.num("i")
    return epoch, read_uvarint(r) - 1 if r.num("b") == 1 else 0
