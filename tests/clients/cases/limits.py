"""Limits that ordinary use reaches: their gauges, what happens at them, and that they can be raised while the broker runs."""

import base64
import contextlib
import os
import re
import subprocess
import time

from lib import batch, logins, share, wire
from lib import coordinators as co
from lib.results import check, same
from lib.spec import Caller
from lib.threads import fused
from lib.wait import wait_until

OFFSETS, TOPIC = "__consumer_offsets", "orders"
FEW = {"offsets.topic.num.partitions": 4, "transaction.state.log.num.partitions": 4}
UNKNOWN_SERVER_ERROR, UNSUPPORTED_ASSIGNOR, LAST_EPOCH = -1, 112, 32766
LATE = "kafka_server_replicamanager_partitionswithlatetransactionscount"
STABLE_LAG = f'kafka_cluster_partition_laststableoffsetlag{{topic="{TOPIC}",partition="0"}}'


@contextlib.contextmanager
def serving(ctx, name, config=None):
    """A broker with TOPIC, and a caller."""
    broker = co.start(ctx, name, {**FEW, **(config or {})})
    co.wait_for_coordinators(broker)
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic(TOPIC, 4), "error of CreateTopics")
        c.wait_for_leaders(TOPIC, 4)
    with contextlib.closing(Caller(logins.apis(ctx.deps), broker.host, broker.port)) as caller:
        yield broker, caller
    broker.stop()


def restart(broker, caller):
    caller.close()
    broker.kill()
    broker.start()
    co.wait_for_coordinators(broker)


# ---- transactions ------------------------------------------------------------------------------------------------------------
def produce(caller, name, pid, epoch, timestamp=None):
    """Begins a transaction with one record."""
    records = batch.encode([b"x"], pid=pid, epoch=epoch, sequence=0, attributes=0x10, timestamp=timestamp)
    data = [{"Name": TOPIC, "PartitionData": [{"Index": 0, "Records": records}]}]
    got = caller.call("Produce", 12, {"TransactionalId": name, "Acks": -1, "TimeoutMs": 60000, "TopicData": data})
    same(0, got["Responses"][0]["PartitionResponses"][0]["ErrorCode"], f"error of {name}'s Produce")


def end(caller, name, pid, epoch, commit):
    got = caller.call("EndTxn", 5, {"TransactionalId": name, "ProducerId": pid, "ProducerEpoch": epoch, "Committed": commit})
    return got["ErrorCode"], got["ProducerId"], got["ProducerEpoch"]


def states(caller):
    return {t["TransactionalId"]: t["TransactionState"] for t in caller.call("ListTransactions", 0, {})["TransactionStates"]}


def full_of_ids(ctx):
    """Three reactors share the limit."""
    config = {"sluice.transactional.ids.max.bytes": 50000, **fused(3), "transaction.state.log.num.partitions": 12}
    with serving(ctx, "ids", config) as (b, caller):
        (_, pid, epoch), *_ = co.init_ids(b, ["open"], 900000)
        produce(caller, "open", pid, epoch)
        with wire.Connection(b.host, b.port) as c:
            n = next(i for i in range(1000) if c.init_producer_id(f"sink-{i}")[0] == co.NOT_AVAILABLE)
            used, most = co.limit(b, "transactional_ids_bytes")
            check(most == 50000 and 49000 <= used <= 52000, f"{used} of {most} bytes are used at the first refusal")
            same(n + 1, len(states(caller)), "ids that are there: recent ones are not evicted")
            co.wait_for_metric(b, 'sluice_coordinator_refusals_total{limit="transactional_ids_bytes"}', 1)
            co.alter(b, {"sluice.transactional.id.min.idle.ms": 0})
            for i in range(n, 3 * n):
                wait_until(lambda i=i: c.init_producer_id(f"sink-{i}")[0] == 0, 60, "room for a new id")
        left = states(caller)
        check(len(left) <= n + 10 and f"sink-{3 * n - 1}" in left and "sink-0" not in left, f"{len(left)} ids are left, {n} fit")
        co.wait_for_metric(b, "sluice_transactional_ids_evicted_total", 3 * n + 1 - len(left))
        restart(b, caller)
        same(left, states(caller), "ids after a restart")
        same(0, end(caller, "open", pid, epoch, True)[0], "error of the commit of the oldest id")
        co.alter(b, {"sluice.transactional.ids.max.bytes": 10 << 20, "sluice.transactional.id.min.idle.ms": None})
        wait_until(lambda: {e for e, _, _ in co.init_ids(b, [f"more-{i}" for i in range(500)])} == {0}, 60, "the raised limit")
        co.alter(b, {"transactional.id.expiration.ms": 1})
        wait_until(lambda: not states(caller), 60, "ids from before the change to expire")


def last_epoch(ctx):
    """KAFKA-20090: a timeout at the last epoch, after a restart."""
    with serving(ctx, "epoch") as (b, caller):
        co.init_ids(b, ["id"] * LAST_EPOCH)
        (_, pid, epoch), *_ = co.init_ids(b, ["id"], 2000)
        same(LAST_EPOCH, epoch, "the epoch")
        restart(b, caller)
        add = {"V3AndBelowTransactionalId": "id", "V3AndBelowProducerId": pid, "V3AndBelowProducerEpoch": epoch}
        caller.call("AddPartitionsToTxn", 3, {**add, "V3AndBelowTopics": [{"Name": TOPIC, "Partitions": [0]}]})
        wait_until(lambda: states(caller) == {"id": "CompleteAbort"}, 60, "the timeout")
        error, new_pid, new_epoch = end(caller, "id", pid, epoch, False)
        check((error, new_epoch) == (0, 0) and new_pid != pid, f"after {pid}/{epoch} come {new_pid}/{new_epoch}, error {error}")
        restart(b, caller)
        same((0, new_pid, 0), end(caller, "id", pid, epoch, False), "the abort's retry")


def large_transaction(ctx):
    name = "x" * 6000
    with serving(ctx, "large-id") as (b, caller):
        (_, pid, epoch), *_ = co.init_ids(b, [name], 900000)
        add = {"V3AndBelowTransactionalId": name, "V3AndBelowProducerId": pid, "V3AndBelowProducerEpoch": epoch}

        def error():
            got = caller.call("AddPartitionsToTxn", 3, {**add, "V3AndBelowTopics": [{"Name": TOPIC, "Partitions": [0]}]})
            return got["ResultsByTopicV3AndBelow"][0]["ResultsByPartition"][0]["PartitionErrorCode"]

        for most, want in ((5000, UNKNOWN_SERVER_ERROR), (10000, 0)):
            co.alter(b, {"max.message.bytes": most}, "__transaction_state")
            wait_until(lambda w=want: error() == w, 60, f"error {want} with max.message.bytes={most}")
        logins.logged(b, "limit=5000; raise max.message.bytes of the topic __transaction_state")


def hanging(ctx):
    """As in Kafka, a transaction is late by the timestamp of its last record."""
    with serving(ctx, "hanging") as (b, caller):
        (_, fresh, _), (_, old, _) = co.init_ids(b, ["fresh", "old"], 900000)
        produce(caller, "fresh", fresh, 0)
        produce(caller, "old", old, 0, timestamp=int(time.time() * 1000) - 21 * 60000)
        same((0, 2), (co.metric(b, LATE, "/metrics/kafka"), co.metric(b, STABLE_LAG, "/metrics/kafka")), "late partitions, and the lag")
        same(0, end(caller, "fresh", fresh, 0, True)[0], "error of the commit")
        co.wait_for_metric(b, LATE, 1, "/metrics/kafka")
        same(0, end(caller, "old", old, 0, False)[0], "error of the abort")
        co.wait_for_metric(b, STABLE_LAG, 0, "/metrics/kafka")
        same(0, co.metric(b, LATE, "/metrics/kafka"), "late partitions in the end")


# ---- groups ------------------------------------------------------------------------------------------------------------------
def full_of_groups(ctx):
    with serving(ctx, "groups", {"sluice.groups.max.bytes": 50000, **fused(3), "offsets.topic.num.partitions": 12}) as (b, _):
        with wire.Connection(b.host, b.port) as c:
            next(i for i in range(1000) if co.NOT_AVAILABLE in c.commit(f"app-{i}", TOPIC, 1, 4))
            used, most = co.limit(b, "groups_bytes")
            check(most == 50000 and most - 1000 <= used < most * 8 / 7, f"{used} of {most} bytes are used at the first refusal")
            same([0] * 4, c.commit("app-0", TOPIC, 2, 4), "errors of a group that is there")
            logins.logged(b, "raise sluice.groups.max.bytes")
        co.alter(b, {"sluice.groups.max.bytes": 10 << 20})
        wait_until(lambda: co.commit_groups(b, [f"more-{i}" for i in range(300)], TOPIC, 4, 1) == {0}, 60, "the raised limit")


def form(caller, group, assignment):
    """JoinGroup and SyncGroup of a new group's only member; the error of the latter."""
    timeouts = {"SessionTimeoutMs": 600000, "RebalanceTimeoutMs": 600000}
    protocols = {"ProtocolType": "any", "Protocols": [{"Name": "any", "Metadata": b""}]}
    joined = caller.call("JoinGroup", 3, {"GroupId": group, "MemberId": "", **timeouts, **protocols})
    me = {"GroupId": group, "GenerationId": joined["GenerationId"], "MemberId": joined["MemberId"]}
    return caller.call("SyncGroup", 2, {**me, "Assignments": [{"MemberId": me["MemberId"], "Assignment": assignment}]})["ErrorCode"]


def stored(caller, group):
    found = caller.call("DescribeGroups", 0, {"Groups": [group]})["Groups"][0]
    return found["GroupState"], base64.b64decode(found["Members"][0]["MemberAssignment"])


def join_modern(caller, api, group, topics, **more):
    request = {"GroupId": group, "MemberId": os.urandom(8).hex(), "MemberEpoch": 0, "SubscribedTopicNames": topics, **more}
    if api == "ConsumerGroupHeartbeat":
        request |= {"RebalanceTimeoutMs": 60000, "TopicPartitions": []}
    return caller.call(api, 1, request)["ErrorCode"]


def large_group(ctx):
    """Each of Kafka's two settings raises the limit of partitions that are loaded already, and lowers it again."""
    assignment, topics = os.urandom(1_200_000), [f"{i:0240}" for i in range(5000)]
    with serving(ctx, "large") as (b, caller):

        def forms():
            name = os.urandom(8).hex()
            errors = [join_modern(caller, api, api + name, topics) for api in ("ConsumerGroupHeartbeat", "ShareGroupHeartbeat")]
            return [e == 0 for e in (form(caller, name, assignment), *errors)]

        same(UNKNOWN_SERVER_ERROR, form(caller, "wide", assignment), "error of SyncGroup")
        said = rf"WARN .*group=wide bytes=1200\d+ limit=1048588; raise max.message.bytes of the topic {OFFSETS}"
        wait_until(lambda: re.search(said, b.log_path.read_text()), 60, "size, limit and key in the log")
        used, most = co.limit(b, "group_record_bytes")
        check(used > len(assignment) > most, f"the gauge has {used} of {most}")
        for key, topic in (("max.message.bytes", OFFSETS), ("message.max.bytes", None)):
            co.alter(b, {key: None}, topic)
            wait_until(lambda: forms() == [False] * 3, 60, f"refusals without {key}")
            co.alter(b, {key: 10_000_000}, topic)
            wait_until(lambda: forms() == [True] * 3, 60, f"groups to form with {key}")
            same(0, form(caller, key, assignment), "error of SyncGroup")
            restart(b, caller)
            check(stored(caller, key) == ("Stable", assignment), "the group is not as it was")
            same([True] * 3, forms(), "groups that form after a restart")
            co.alter(b, {key: None}, topic)


def compressed(ctx, codec):
    assignment = b"".join(b"%060d" % i for i in range(20000))
    config = {**share.CONFIG, "offsets.topic.compression.codec": codec, "share.coordinator.state.topic.compression.codec": codec}
    with serving(ctx, f"codec-{codec}", config) as (b, caller):
        same(0, form(caller, "wide", assignment), "error of SyncGroup")
        same(UNKNOWN_SERVER_ERROR, form(caller, "noise", os.urandom(len(assignment))), "error of what does not compress")
        (_, pid, _), *_ = co.init_ids(b, ["id"])
        offsets = [{"Name": TOPIC, "Partitions": [{"PartitionIndex": 0, "CommittedOffset": 7}]}]
        producer = {"TransactionalId": "id", "ProducerId": pid, "ProducerEpoch": 0}
        caller.call("TxnOffsetCommit", 5, {**producer, "GroupId": "g", "Topics": offsets})
        same(0, end(caller, "id", pid, 0, True)[0], "error of the commit")
        share.prepare(b, "queue", 1)
        share.Member(caller.apis, b, "queue").join().caller.close()
        restart(b, caller)
        check(stored(caller, "wide") == ("Stable", assignment), "the group is not as it was")
        wait_until(lambda: co.fetch_groups(b, ["g"]) == {(0, ((TOPIC, 0, 7, 0),))}, 60, "the transaction's offset")
    for topic in (OFFSETS, "__share_group_state"):
        heads = [batch.Batch(*batch.HEADER.unpack_from(data)) for f in b.segments(topic) if (data := f.read_bytes())]
        same({codec}, {h.attributes & 7 for h in heads}, f"codecs in {topic}")


def assignors(ctx):
    names = "com.example.Sticky,org.apache.kafka.coordinator.group.assignor.RangeAssignor"
    with serving(ctx, "assignors", {"group.consumer.assignors": names}) as (b, caller):
        errors = [join_modern(caller, "ConsumerGroupHeartbeat", a, [TOPIC], ServerAssignor=a) for a in ("range", "uniform")]
        same([0, UNSUPPORTED_ASSIGNOR], errors, "errors of members that ask for range and for uniform")
        same(0, join_modern(caller, "ConsumerGroupHeartbeat", "g", [TOPIC]), "error of a member that asks for none")
        same("range", caller.call("ConsumerGroupDescribe", 0, {"GroupIds": ["g"]})["Groups"][0]["AssignorName"], "its assignor")
        lost = "group.consumer.assignors: Java assignors do not run"
        check(re.search(f"WARN .*{lost}", b.log_path.read_text()), "no warning of the unknown class")
        doctor = subprocess.run([ctx.build / "sluice", "doctor", "-b", b.bootstrap], capture_output=True, text=True, check=False)
        check(lost in doctor.stdout, f"sluice doctor says: {doctor.stdout}")


# ---- the rest ----------------------------------------------------------------------------------------------------------------
def gauges(ctx):
    with serving(ctx, "gauges", {**share.CONFIG, "max.connections": 400, "sluice.reactors": 1}) as (b, caller):
        share.prepare(b, "queue", 1)
        member = share.Member(caller.apis, b, "queue").join()
        member.fetch()
        parts = [{"Topic": TOPIC, "Partitions": [{"Partition": 0, "PartitionMaxBytes": 1000}]}]
        caller.call("Fetch", 11, {"MaxWaitMs": 0, "MaxBytes": 1000, "SessionEpoch": 0, "Topics": parts})
        with wire.Connection(b.host, b.port) as c:
            c.send(wire.FETCH, 11, c.fetch_body(TOPIC, 0, 0, 300000, 1, 1000))
            for name in ("waiting_fetches", "fetch_sessions", "share_sessions", "share_partitions", "share_session_partitions"):
                wait_until(lambda n=name: 1 <= co.limit(b, n)[0] <= 2 and co.limit(b, n)[1] >= 1000, 60, f"the gauges of {name}")
            wait_until(lambda: co.limit(b, "connections") == (3, 400), 60, "the gauges of connections")
        member.caller.close()
        same([], re.findall(r"^sluice_limit_max\S+ 0$", co.page(b), re.M), "limits without a value")


def neighbours(ctx):
    """One application's old password, and another user at the same address."""
    b = logins.secured(ctx, {"SASL": "SASL_PLAINTEXT"}, {"connection.failed.authentication.delay.ms": 0, "sluice.login.failures.per.ip": 1})
    same({logins.FAILED}, {logins.Session(b, "SASL").plain("alice", "old")["ErrorCode"] for _ in range(11)}, "errors of the old password")
    with contextlib.ExitStack() as stack:
        for _ in range(100):  # all at once, as the application's instances retry
            c = stack.enter_context(wire.Connection(b.host, b.ports["SASL"]))
            with contextlib.suppress(ConnectionError):
                c.sock.sendall(c.frame(17, 1, wire.string("PLAIN")) + c.frame(36, 0, b"\0\0\0\12\0alice\0old"))
        same([0] * 40, [logins.Session(b, "SASL").plain("bob")["ErrorCode"] for _ in range(40)], "errors of bob's authentications")
        logins.logged(b, "(sluice.login.failures.per.ip): host=127.0.0.1 listener=SASL user=alice")
    b.stop()


def run(ctx):
    if ctx.upstream:
        return
    tests = [full_of_ids, large_transaction, hanging, full_of_groups, large_group, assignors, gauges, neighbours]
    for test in tests + ([last_epoch] if ctx.long else []):
        ctx.results.run(f"limits/{test.__name__.replace('_', '-')}", lambda t=test: t(ctx), ctx.logs)
    for codec in (1, 2, 3, 4) if ctx.long else (1,):
        ctx.results.run(f"limits/compressed-{batch.CODECS[codec]}", lambda c=codec: compressed(ctx, c), ctx.logs)
