"""A consumer's asynchronous offset commits share writes, keep their order, survive `kill -9`, and count against no produce quota."""

import contextlib
import pathlib
import struct

from cases import quotas
from lib import batch, cluster, coordinators, wire
from lib.results import check, same

CLIENT = pathlib.Path(__file__).resolve().parents[1] / "py/async_commits.py"
COMMITS = 400
JOIN_GROUP = 11
OFFSET_KEY = b"\0\1"  # the version with which such a record's key begins


def stored_offsets(broker):
    with wire.Connection(broker.host, broker.port) as c:
        c.wait_for_leaders("__consumer_offsets", 1)
        records = []
        while more := list(batch.batches(c.fetch("__consumer_offsets", 0, len(records)).records)):
            records += [record for each in more for record in batch.decode_records(*each)]
    return [struct.unpack_from(">q", r.value, 2)[0] for r in records if r.key.startswith(OFFSET_KEY)]


def check_writes(ctx, broker, protocol):
    before = coordinators.metric(broker, "sluice_commit_groups_total")
    cluster.run([ctx.deps / "venv/bin/python", CLIENT, broker.bootstrap, str(broker.pid), protocol, str(COMMITS)])
    writes = coordinators.metric(broker, "sluice_commit_groups_total") - before
    check(writes <= COMMITS / 4, f"{COMMITS} commits took {writes:.0f} writes")


def share_writes(ctx, protocol):
    broker = coordinators.start(ctx, protocol, {"offsets.topic.num.partitions": 1})
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic("t", 1), "error of CreateTopics")
        quotas.alter(broker, c, "committer", "producer_byte_rate", 1000.0)
    check_writes(ctx, broker, protocol)
    same(0, coordinators.metric(broker, "sluice_throttled_requests_total"), "throttled requests")
    broker.kill()
    broker.start()
    same(list(range(1, COMMITS + 1)), stored_offsets(broker), "offsets in the log")
    broker.stop()


def beside_rebalance(ctx):
    """Another group waits for a slow member. The commits behind its JoinGroup requests take over a quarter of the request memory."""
    broker = coordinators.start(ctx, "rebalance", {"offsets.topic.num.partitions": 1, "sluice.reactors": 1, "sluice.pool.bytes": 32 << 20})
    group, no_member = wire.string("other"), wire.string("")
    protocols = wire.string("any") + struct.pack(">i", 1) + wire.string("any") + struct.pack(">i", 0)
    join = group + struct.pack(">ii", 600_000, 600_000) + no_member + protocols
    commit = group + struct.pack(">i", -1) + no_member + struct.pack(">qi", -1, 0)
    with contextlib.ExitStack() as stack:
        slow, *others = (stack.enter_context(wire.Connection(broker.host, broker.port)) for _ in range(13))
        same(0, slow.create_topic("t", 1), "error of CreateTopics")
        slow.wait_for_coordinator("other")
        same(0, slow.call(JOIN_GROUP, 1, join).num("h"), "error of JoinGroup")
        for index, c in enumerate(others):
            ahead = c.frame(wire.OFFSET_COMMIT, 2, commit) * (index % 4)
            c.sock.sendall(ahead + c.frame(JOIN_GROUP, 1, join) + c.frame(wire.OFFSET_COMMIT, 2, commit) * 60)
        check_writes(ctx, broker, "classic")
    broker.stop()


def run(ctx):
    if ctx.upstream:
        return
    for protocol in ("classic", "consumer"):
        ctx.results.run(f"async_commits/{protocol}", lambda protocol=protocol: share_writes(ctx, protocol), ctx.logs)
    ctx.results.run("async_commits/beside_rebalance", lambda: beside_rebalance(ctx), ctx.logs)
