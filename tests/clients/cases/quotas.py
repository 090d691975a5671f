"""Client quotas hold back whoever exceeds them, over all its connections, and nobody else.

The clients here ignore the throttle time that answers name: the broker must enforce it by itself (KIP-219).
"""

import concurrent.futures
import struct
import time

from lib import batch, wire
from lib.results import check, same
from lib.wait import Deadline, wait_until

WRITE_TXN_MARKERS, ALTER_CLIENT_QUOTAS = 27, 49
THROTTLING_QUOTA_EXCEEDED = 89
CONFIG = {"quota.window.num": "3", "quota.window.size.seconds": "1", "num.partitions": "1"}
TOPIC, FULL, SILENT = "quotas", "full", "silent"
CONNECTIONS = 4


def alter(broker, c, name, key, value, kind="client-id"):
    """Sets a quota of a client id, or of an address (kind "ip"); value None removes it."""
    entity = struct.pack(">i", 1) + wire.string(kind) + wire.string(name)
    op = struct.pack(">i", 1) + wire.string(key) + struct.pack(">d?", value or 0.0, value is None)
    r = c.call(ALTER_CLIENT_QUOTAS, 0, struct.pack(">i", 1) + entity + op + struct.pack(">?", False))
    r.num("i")
    errors = r.array(lambda: (r.num("h"), r.string(), r.array(lambda: (r.string(), r.string()))))
    same([0], [e[0] for e in errors], f"error of AlterClientQuotas: {errors}")
    if broker.kind == "upstream":  # it answers before the quota is in force
        time.sleep(0.5)


def load(broker, client, once, amount, connections=1, until_throttled=False):
    """Repeats `once`, which returns (amount moved, throttle time), until so much has moved. The sum, and the throttle times."""
    moved, throttles, deadline = [0] * connections, [], Deadline(90)

    def repeat(i):
        with wire.Connection(broker.host, broker.port, client_id=client) as c:
            while sum(moved) < amount or (until_throttled and not throttles):
                check(not deadline.passed(), f"{client} moved {sum(moved)} of {amount} and was told {throttles[:3]}")
                more, throttle = once(c)
                moved[i] += more
                if throttle:
                    throttles.append(throttle)

    with concurrent.futures.ThreadPoolExecutor(connections) as pool:
        list(pool.map(repeat, range(connections)))
    return sum(moved), throttles


def produce_once(c):
    records = batch.encode([b"x" * 10_000])
    r = c.receive(c.send(wire.PRODUCE, 7, c.produce_body(TOPIC, 0, records)))
    throttle = struct.unpack(">i", r.data[-4:])[0]
    same(0, c.produce_answer(r).error, "error of Produce")
    return len(records), throttle


def fetch_once(c):
    r = c.receive(c.send(wire.FETCH, 11, c.fetch_body(TOPIC, 0, 0, 100, 1, 50_000)))
    throttle, error = struct.unpack(">ih", r.data[r.at : r.at + 6])
    same(0, error, "error of Fetch")
    if throttle:
        check(len(r.data) < 1000, f"a throttled answer has {len(r.data)} bytes")
        return 0, throttle
    return len(c.fetch_answer(r).records), 0


def metadata_once(c):
    r = c.call(wire.METADATA, 8, struct.pack(">i", 1) + wire.string(TOPIC) + b"\0\0\0")
    return 1, r.num("i")


def held_back(broker, key, limit, once):
    with wire.Connection(broker.host, broker.port) as c:
        alter(broker, c, "slow", key, limit)
        begin = time.monotonic()
        moved, _ = load(broker, "slow", once, 6 * limit, CONNECTIONS, until_throttled=True)
        seconds = time.monotonic() - begin
        windows = 3  # what was unused before
        check(moved <= limit * (seconds + windows) + CONNECTIONS * 60_000, f"{moved} bytes in {seconds:.1f} s, quota {limit}")
        same([], load(broker, "other", once, 4 * limit, CONNECTIONS)[1], "throttle times of another client")
        alter(broker, c, "slow", key, None)
        same([], load(broker, "slow", once, 4 * limit, CONNECTIONS)[1], "throttle times without a quota")


def first_answer(broker):
    """A consumer far behind gets as much as its quota lets through: all that it asks for would be throttled for ever."""
    with wire.Connection(broker.host, broker.port) as c:
        for _ in range(4):
            same(0, c.produce(FULL, 0, batch.encode([b"x" * 100_000])).error, "error of Produce")
        alter(broker, c, "behind", "consumer_byte_rate", 50_000)
        with wire.Connection(broker.host, broker.port, 60, client_id="behind") as b:
            body = b.fetch_body(FULL, 0, 0, 100, 1, 50_000_000)
            wait_until(lambda: len(b.call(wire.FETCH, 11, body).data) > 100_000, 60, "the first batch")
        alter(broker, c, "behind", "consumer_byte_rate", None)


def without_answers(broker):
    """acks=0: no answer could tell the time, so the time of requests is not counted (bytes are)."""
    with wire.Connection(broker.host, broker.port) as c:
        alter(broker, c, "silent", "request_percentage", 0.00001)  # if they counted, each would wait a second
        with wire.Connection(broker.host, broker.port, 60, client_id="silent") as s:
            for _ in range(200):
                s.send(wire.PRODUCE, 7, s.produce_body(SILENT, 0, batch.encode([b"x"]), acks=0))
            wait_until(lambda: c.list_offset(SILENT, 0, wire.LATEST)[2] == 200, 60, "200 records")
        alter(broker, c, "silent", "request_percentage", None)


def connect(broker):
    """Whether a new connection is served, and after how long it was clear."""
    begin = time.monotonic()
    try:
        with wire.Connection(broker.host, broker.port, 60) as c:
            served = c.api_versions()[0] == 0
    except (OSError, ValueError):
        served = False
    return served, time.monotonic() - begin


def rate_of_an_address(broker):
    """connection_creation_rate (KIP-612): beyond it connections are closed, after a while, and later ones are served."""

    def held_and_closed():
        served, took = connect(broker)
        return not served and took > 0.05

    with wire.Connection(broker.host, broker.port) as c:
        alter(broker, c, "127.0.0.1", "connection_creation_rate", 4, "ip")
        same(6, sum(connect(broker)[0] for _ in range(6)), "connections served within 4 a second over 2 s")
        wait_until(held_and_closed, 60, "a connection that is closed after a while", max_step=0.005)
        wait_until(lambda: connect(broker)[0], 60, "a connection that is served again")
        alter(broker, c, "127.0.0.1", "connection_creation_rate", None, "ip")
        same(20, sum(connect(broker)[0] for _ in range(20)), "connections served without a quota")


def time_of_requests(broker):
    with wire.Connection(broker.host, broker.port) as c:
        alter(broker, c, "busy", "request_percentage", 0.1)
        requests, throttles = load(broker, "busy", metadata_once, 1, until_throttled=True)
        check(max(throttles) <= 1000, f"throttled for {max(throttles)} ms: more than a window")
        same([], load(broker, "idle", metadata_once, 2 * requests)[1], "throttle times of another client")
        alter(broker, c, "busy", "request_percentage", None)


def follower_once(c):
    body = struct.pack(">i", 7) + c.fetch_body(TOPIC, 0, 0, 0, 1, 1000)[4:]
    return 1, c.call(wire.FETCH, 11, body).num("i")


def markers_once(c):
    """The response has no throttle time, so this gives the seconds that it took."""
    began = time.monotonic()
    c.call(WRITE_TXN_MARKERS, 1, b"\0\1\0")
    return 1, time.monotonic() - began


def between_brokers(broker):
    """Followers' fetches and transaction markers go on, although other requests of their client have used its quota up."""
    with wire.Connection(broker.host, broker.port) as c:
        alter(broker, c, "node", "request_percentage", 0.001)
        load(broker, "node", metadata_once, 1, until_throttled=True)
        same([], load(broker, "node", follower_once, 5)[1], "throttle times of a follower")
        took = sorted(load(broker, "node", markers_once, 5)[1])
        check(took[2] < 0.5, f"markers take {took} s")
        alter(broker, c, "node", "request_percentage", None)


def create_once(c, name, partitions=1):
    """CreateTopics 4, which is never refused by a quota: the error and the throttle time."""
    body = struct.pack(">i", 1) + wire.string(name) + struct.pack(">ihii", partitions, 1, 0, 0)
    r = c.call(wire.CREATE_TOPICS, 4, body + struct.pack(">i?", 30000, False))
    throttle = r.num("i")
    return r.array(lambda: (r.string(), r.num("h"), r.string()))[0][1], throttle


def create_strictly(c, name, partitions=1):
    """CreateTopics 6, a flexible version, which is refused by a quota: the error and the throttle time."""

    def compact(text):
        return bytes([len(text) + 1]) + text.encode()

    body = b"\x02" + compact(name) + struct.pack(">ih", partitions, 1) + b"\x01\x01\0" + struct.pack(">i?", 30000, False) + b"\0"
    c.correlation += 1
    head = struct.pack(">hhi", wire.CREATE_TOPICS, 6, c.correlation) + wire.string(c.client_id) + b"\0"
    c.sock.sendall(struct.pack(">i", len(head) + len(body)) + head + body)
    r = c.receive(c.correlation)
    r.take(1)
    throttle = r.num("i")
    same((2, len(name) + 1), tuple(r.take(2)), "one topic, and its name's length")
    r.take(len(name))
    return r.num("h"), throttle


def topic_changes(broker):
    """Partitions made under a quota (KIP-599): what is owed is waited for, or refused. Eleven seconds' worth is saved up."""

    def client(name):
        return wire.Connection(broker.host, broker.port, client_id=name)

    with client("someone") as c, client("maker") as m, client("maker") as strict, client("patient") as patient:
        alter(broker, c, "maker", "controller_mutation_rate", 0.01)
        error, throttle = create_once(m, "made-0", 6)
        same(0, error, "error of CreateTopics")
        check(529_000 < throttle <= 589_000, f"told to wait {throttle} ms for 6 partitions at one in 100 s")
        error, throttle = create_strictly(strict, "made-1")
        same(THROTTLING_QUOTA_EXCEEDED, error, "error of CreateTopics 6")
        check(throttle > 0, "refused, and told no time")
        same((0, 0), create_once(c, "made-2", 5), "another client's error and throttle time")

        alter(broker, c, "patient", "controller_mutation_rate", 1)
        begin = time.monotonic()
        same(0, create_once(patient, "made-3", 12)[0], "error of CreateTopics")
        patient.metadata([TOPIC])
        check(time.monotonic() - begin > 0.9, "the connection was not held up")
        time.sleep(0.1)  # the time that it was told is rounded
        same((0, 0), create_strictly(patient, "made-1"), "error and throttle time when nothing is owed")

        alter(broker, c, "maker", "controller_mutation_rate", None)
        with client("maker") as free:
            same((0, 0), create_strictly(free, "made-4"), "error and throttle time without a quota")


def run(ctx):
    broker = ctx.broker(CONFIG)
    with wire.Connection(broker.host, broker.port) as c:
        for topic in (TOPIC, FULL, SILENT):
            same(0, c.create_topic(topic, 1), "error of CreateTopics")
            c.wait_for_leaders(topic, 1)
    results, logs = ctx.results, ctx.logs
    results.run("quotas/produce", lambda: held_back(broker, "producer_byte_rate", 100_000, produce_once), logs)
    results.run("quotas/consume", lambda: held_back(broker, "consumer_byte_rate", 200_000, fetch_once), logs)
    results.run("quotas/request", lambda: time_of_requests(broker), logs)
    results.run("quotas/between-brokers", lambda: between_brokers(broker), logs)
    results.run("quotas/topics", lambda: topic_changes(broker), logs)
    results.run("quotas/first-answer", lambda: first_answer(broker), logs)
    results.run("quotas/without-answers", lambda: without_answers(broker), logs)
    results.run("quotas/addresses", lambda: rate_of_an_address(broker), logs)
    results.run("quotas/stop", broker.stop, logs)
