"""A request that has given its frame back reads nothing of it, also if it fails afterwards (net/memory/detach.h)."""

import contextlib
from concurrent.futures import ThreadPoolExecutor

from cases.append_at import APPEND_AT, records
from lib import batch, cluster, writers
from lib.results import Unavailable, check, same
from lib.spec import Caller

from .incident import paused

NOT_LEADER, TIMED_OUT = 6, 7
PRODUCERS, VALUE_BYTES, VALUES = 16, 100_000, 30


def produce_large(node, records):
    with node.connect() as c:
        return c.produce("large", 0, records, timeout_ms=2000).error


def producers_wait_for_a_follower(ctx):
    """Their frames are too large for the pool, and together more than the request memory. So each is unmapped before its timeout."""
    c = cluster.three(ctx, {"sluice.pool.bytes": 64 << 20, "replica.lag.time.max.ms": 600_000, "sluice.slow.replica.removal": "false"})
    leader, _, follower = c.nodes
    c.create("large", 1, c.nodes, {"max.message.bytes": 4 << 20})
    c.write("large", b"first")
    records = batch.encode([bytes(VALUE_BYTES)] * VALUES)  # its CRC takes seconds, in which a paused follower's session would run out
    with paused(follower), ThreadPoolExecutor(PRODUCERS) as pool:
        errors = list(pool.map(produce_large, [leader] * PRODUCERS, [records] * PRODUCERS))
    same([TIMED_OUT] * PRODUCERS, errors, "errors of the producers")
    same(1 + PRODUCERS * VALUES, c.write("large", b"last"), "offset of the next record")
    c.stop()


def failing_cluster(ctx):
    if not ctx.is_sanitized("sluiced"):
        raise Unavailable("only a sanitized build has SLUICE_TEST_DETACH")
    c = cluster.Cluster(ctx)
    for _ in range(3):
        c.add(cluster.BOTH).detach = "and-fail"
    c.start()
    return c


def until_both(c, attempt, error, what):
    seen = set()

    def both():
        seen.update(attempt() for _ in range(10))
        check(seen <= {0, error}, f"{what} gets the errors {seen}")
        return len(seen) > 1

    c.until(both, f"a success and a failure of {what}")


def fetch_by_name(caller, version, epoch):
    parts = [{"Partition": p, "FetchOffset": 0, "PartitionMaxBytes": 1000} for p in range(2)]  # the second does not exist
    topics = caller.call("Fetch", version, {"ReplicaId": -1, "SessionEpoch": epoch, "Topics": [{"Topic": "raw", "Partitions": parts}]})
    same({"raw"}, {t["Topic"] for t in topics["Responses"]}, "topics of the response")
    return next(p["ErrorCode"] for t in topics["Responses"] for p in t["Partitions"] if p["PartitionIndex"] == 0)


def append_at(caller, topic_id):
    def call(entry):
        topic = {"TopicId": topic_id, "Partitions": [{"Index": 0, "Batches": [entry]}]}
        request = APPEND_AT.request.encode(0, {"TimeoutMs": 30000, "Topics": [topic]})
        return APPEND_AT.response.decode(0, caller.raw(APPEND_AT, 0, request))["Topics"][0]["Partitions"][0]

    end = call(records(-1, 0, b"conflict"))["EndOffset"]
    return call(records(end, 0, b"appended"))["ErrorCode"]


def every_api_fails_afterwards(ctx):
    c = failing_cluster(ctx)
    leader = c.node(1)
    c.create("raw", 1, c.nodes)
    c.write("raw", b"first")
    topic_id = leader.call("Metadata", 12, {"Topics": [{"Name": "raw"}]})["Topics"][0]["TopicId"]
    with leader.connect() as connection, contextlib.closing(Caller(c.apis, leader.host, leader.port)) as caller:
        until_both(c, lambda: connection.produce("raw", 0, batch.encode([b"a", b"b"])).error, TIMED_OUT, "Produce")
        until_both(c, lambda: append_at(caller, topic_id), TIMED_OUT, "AppendAt")
        for version, epoch in ((4, -1), (12, -1), (12, 0)):
            until_both(c, lambda v=version, e=epoch: fetch_by_name(caller, v, e), NOT_LEADER, f"Fetch {version} with the epoch {epoch}")
    check('topic="raw"' in leader.said(), "the log does not name the topic of the failed Produce")
    with writers.writing(c, ("java", "librdkafka"), ("idempotent",), period=0.05) as load:
        writers.check_none(load.finish(), "lost", "repeated", "failed")
    c.stop()


CASES = [producers_wait_for_a_follower, every_api_fails_afterwards]
