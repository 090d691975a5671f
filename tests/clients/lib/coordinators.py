"""A broker with a metrics listener, and transactional ids and offsets in bulk."""

import struct
import urllib.request

from . import wire
from .pipeline import pipelined
from .wait import free_port, wait_until

NOT_AVAILABLE = 15
INITIALIZED = struct.Struct(">4xhqh")  # error, producer id, epoch


def start(ctx, name, config=None):
    address = f"127.0.0.1:{free_port()}"
    broker = ctx.broker({"sluice.metrics.listener": address, "group.initial.rebalance.delay.ms": 0, **(config or {})}, name)
    broker.metrics = address
    return broker


def page(broker, path="/metrics"):
    with urllib.request.urlopen(f"http://{broker.metrics}{path}", timeout=300) as r:
        return r.read().decode()


def metric(broker, name, path="/metrics"):
    """By its name and labels, as the page has them; None if it is not there."""
    return next((float(line.rpartition(" ")[2]) for line in page(broker, path).splitlines() if line.startswith(name + " ")), None)


def limit(broker, name):
    """Its use and its value."""
    return tuple(metric(broker, f'sluice_limit_{which}{{limit="{name}"}}') for which in ("used", "max"))


def wait_for_metric(broker, name, value, path="/metrics"):
    wait_until(lambda: metric(broker, name, path) == value, 600, f"{name} to be {value}")


def alter(broker, values, topic=None):
    """Sets values of a topic or of all brokers."""
    with wire.Connection(broker.host, broker.port) as c:
        error = c.alter_config(topic or "", values, 2 if topic else 4)
    if error:
        raise ValueError(f"{values} is refused with error {error}")


def listing(broker, key, ongoing=False):
    """The error and the count in a response of ListGroups (16) or ListTransactions (66), which may be too long to decode."""
    with wire.Connection(broker.host, broker.port, 300) as c:
        if key == 16:
            r = c.call(16, 0, b"")
            return r.num("h"), r.num("i")
        states = b"\2\x08Ongoing" if ongoing else b"\1"
        r = c.call(66, 0, b"\0" + states + b"\1\0")  # the header's tags, two filters, tags
    r.take(5)
    error, _ = r.num("h"), r.take(1)
    n = shift = 0
    while True:
        byte = r.num("B")
        n, shift = n | (byte & 127) << shift, shift + 7
        if byte < 128:
            return error, n - 1


def wait_for_coordinators(broker):
    """Has both topics created, and waits until all their partitions are loaded."""
    with wire.Connection(broker.host, broker.port) as c:
        for body in (wire.string("any") + bytes([kind]) for kind in (0, 1)):
            wait_until(lambda b=body: c.call(wire.FIND_COORDINATOR, 1, b).take(6)[4:] == b"\0\0", 60, "a coordinator")
        c.new_producer_id()
    for key in (16, 66):
        wait_until(lambda k=key: listing(broker, k)[0] == 0, 600, "the coordinators to load", max_step=0.5)


def init_ids(broker, ids, timeout_ms=60000, connections=400):
    """(error, producer id, epoch) of each."""
    tail = struct.pack(">i", timeout_ms)
    return [INITIALIZED.unpack(r) for r in pipelined(broker, wire.INIT_PRODUCER_ID, 1, [wire.string(i) + tail for i in ids], connections)]


def commit_groups(broker, groups, topic, partitions, offset, connections=400):
    """The distinct errors of all partitions of all groups."""
    tail = struct.pack(">ihqi", -1, 0, -1, 1) + wire.string(topic) + struct.pack(">i", partitions)
    tail += b"".join(struct.pack(">iqh", p, offset, 0) for p in range(partitions))
    responses = set(pipelined(broker, wire.OFFSET_COMMIT, 2, [wire.string(g) + tail for g in groups], connections))
    return {error for r in responses for _, error in struct.iter_unpack(">ih", r[-6 * partitions :])}


def fetch_groups(broker, groups):
    """The distinct results: an error, and the sorted (topic, partition, offset, error) of a group."""
    results = set()
    for response in set(pipelined(broker, wire.OFFSET_FETCH, 2, [wire.string(g) + struct.pack(">i", -1) for g in groups])):
        r = wire.Reader(response)
        topics = r.array(lambda r=r: (r.string(), r.array(lambda: (r.num("i"), r.num("q"), r.string(), r.num("h")))))
        results.add((r.num("h"), tuple(sorted((t, p, offset, e) for t, parts in topics for p, offset, _, e in parts))))
    return results
