"""Transactions: every request of them at every version, in and out of turn. Each has a transactional id of its own, by version."""

import time

from cases.groups import prepare as prepare_groups
from cases.produce import at, at_topic, create, encode
from lib.wait import wait_until
from step import LONG_SESSIONS, Step

CONFIG = {"offsets.topic.num.partitions": "3", "transaction.state.log.num.partitions": "3", **LONG_SESSIONS}
CONFIG["log.retention.ms"] = "-1"  # The records are years old, and Kafka first applies retention 30 s after its start.
TOPIC = "txn"
CONCURRENT, LOADING, NOT_THERE = 51, 14, 15
UNSTABLE_OFFSET_COMMIT = 88
AGAIN = (CONCURRENT, LOADING, NOT_THERE, 16, 19)


def prepare(side):
    def there():
        found = side.caller.call("FindCoordinator", 1, {"Key": "t", "KeyType": 1})["ErrorCode"]
        listed = side.caller.call("ListTransactions", 0, {"StateFilters": [], "ProducerIdFilters": []})["ErrorCode"]
        body = {"TransactionalId": "warm", "TransactionTimeoutMs": 60000}
        return not found and not listed and not side.caller.call("InitProducerId", 1, body)["ErrorCode"]

    prepare_groups(side)
    wait_until(there, 60, "the transactions' coordinators")


def codes(value):
    if isinstance(value, dict):
        return [c for k, v in value.items() for c in ([v] if k.endswith("ErrorCode") else codes(v))]
    return [c for v in value for c in codes(v)] if isinstance(value, list) else []


class Settled(Step):
    """Asks until the transaction before it has ended: one of the two answers at once where the other one waits."""

    changes = False
    again = AGAIN

    def ask(self, side, version):
        end = time.monotonic() + 60
        got = super().ask(side, version)
        while any(c in self.again for c in codes(got)) and time.monotonic() < end:
            time.sleep(0.02)
            got = super().ask(side, version)
        return got


class Stable(Settled):
    """Also until the marker has reached the group."""

    again = (*AGAIN, UNSTABLE_OFFSET_COMMIT)


def who(name, epoch=0, pid=None):
    """The producer as that id knows it, or with another epoch."""
    return {
        "TransactionalId": name,
        "ProducerId": (lambda side: side.seen[name][0]) if pid is None else pid,
        "ProducerEpoch": lambda side: side.seen[name][1] + epoch,
    }


def init(name, label="init", at=(4,), given=None, timeout=60000):
    def keep(side, _, answer):
        if not answer["ErrorCode"]:
            side.seen[name] = (answer["ProducerId"], answer["ProducerEpoch"])

    body = {**(given or {}), "TransactionalId": name, "TransactionTimeoutMs": timeout}
    return Settled("InitProducerId", label, body, at, keep)


def add(name, label="add", v=3, partitions=(0,), topic=TOPIC, verify=False, **more):
    w, topics = who(name, **more), [{"Name": topic, "Partitions": list(partitions)}]
    if v < 4:
        body = {f"V3AndBelow{k}": x for k, x in {**w, "Topics": topics}.items()}
    else:
        body = {"Transactions": [{**w, "VerifyOnly": verify, "Topics": topics}]}
    return Settled("AddPartitionsToTxn", label, body, [v])


def end(name, commit, label, v=4, **more):
    def keep(side, _, answer):
        if answer.get("ProducerEpoch", -1) >= 0 and not answer["ErrorCode"]:
            side.seen[name] = (answer["ProducerId"], answer["ProducerEpoch"])

    return Settled("EndTxn", label, {**who(name, **more), "Committed": commit}, [v], keep)


def records(name, sequence, epoch=0):
    def made(side):
        pid, now = side.seen[name]
        return encode([b"a", b"b"], attributes=0x10, pid=pid, epoch=now + epoch, sequence=sequence)

    return made


def produce(name, label, v, sequence=0, partition=0, **more):
    data = [at_topic(TOPIC, at(partition, records(name, sequence, **more)))]
    return Settled("Produce", label, {"TransactionalId": name, "Acks": -1, "TimeoutMs": 30000, "TopicData": data}, [v])


def inits():
    for v in range(6):
        name = f"init{v}"
        yield init(name, "new", [v])
        yield init(name, "another instance", [v])
        if v >= 3:
            yield init(name, "goes on", [v], who(name))
            yield init(name, "out of date", [v], who(name, epoch=-2))
            yield init(name, "of another", [v], who(name, pid=4242))
        yield add(name)
        yield init(name, "of an open transaction", [v])


def adds():
    for v in range(6):
        name = f"add{v}"
        yield init(name)
        yield add(name, "first", v)
        yield add(name, "again", v)
        yield add(name, "more", v, (0, 1))
        yield add(name, "no such partition", v, (1, 99))
        yield add(name, "no such topic", v, topic="nowhere")
        yield add(name, "out of date", v, epoch=-1)
        yield add(name, "of another", v, pid=4242)
        yield add(name, "nothing", v, ())
        if v >= 4:
            yield add(name, "is it in", v, (0, 1), verify=True)
            yield add(name, "is another in", v, (1, 2), verify=True)
            yield add(name, "out of date, is it in", v, verify=True, epoch=-1)
    for v in range(5):
        name = f"offsets{v}"
        yield init(name)
        yield Settled("AddOffsetsToTxn", "group", {**who(name), "GroupId": "g"}, [v])
        yield Settled("AddOffsetsToTxn", "again", {**who(name), "GroupId": "g"}, [v])
        yield Settled("AddOffsetsToTxn", "out of date", {**who(name, epoch=-1), "GroupId": "g"}, [v])
        yield Settled("AddOffsetsToTxn", "of another", {**who(name, pid=4242), "GroupId": "g"}, [v])


def ends():
    for v in range(6):
        name = f"end{v}"
        yield init(name)
        yield end(name, True, "commit of nothing", v)
        yield end(name, False, "abort of nothing", v)
        yield add(name)
        yield end(name, True, "out of date", v, epoch=-1)
        yield end(name, True, "of another", v, pid=4242)
        yield end(name, True, "commit", v)
        behind = -1 if v >= 5 else 0
        yield end(name, True, "commit again", v, epoch=behind)
        yield end(name, False, "abort of what was committed", v, epoch=behind)
        yield add(name)
        yield end(name, False, "abort", v)
        yield end(name, False, "abort again", v, epoch=behind)


def writes():
    for v in range(3, 14):
        name = f"write{v}"
        yield init(name)
        if v < 12:
            yield produce(name, "not added", v)
            yield add(name, partitions=[v])
        yield produce(name, "in a transaction", v, partition=v)
        yield produce(name, "in a transaction, again", v, partition=v)
        yield produce(name, "in a transaction, on", v, 2, partition=v)
        yield produce(name, "in a transaction, out of date", v, 4, partition=v, epoch=-1)
        yield end(name, v % 2 == 0, f"after produce {v}", 5 if v >= 12 else 4)


def commits():
    def step(name, label, v, topic=TOPIC, partition=0, **more):
        parts = [{"PartitionIndex": partition, "CommittedOffset": 7, "CommittedLeaderEpoch": -1, "CommittedMetadata": "m"}]
        named = {"Name": topic, "TopicId": at_topic(topic)["TopicId"]}
        member = {"GenerationIdOrMemberEpoch": -1, "MemberId": ""}
        body = {**member, **who(name), "GroupId": name, "Topics": [{**named, "Partitions": parts}], **more}
        return Settled("TxnOffsetCommit", label, body, [v])

    def offset(name, label, kind=Settled):
        group = {"GroupId": name, "Topics": [{"Name": TOPIC, "PartitionIndexes": [0]}]}
        return kind("OffsetFetch", label, {"Groups": [group], "RequireStable": True}, [8])

    joining = {"GroupId": "consumers", "MemberId": "m", "RebalanceTimeoutMs": 900_000, "SubscribedTopicNames": [TOPIC]}
    yield Settled("ConsumerGroupHeartbeat", "for commits", {**joining, "TopicPartitions": []}, [1])
    for v in range(7):
        name = f"commit{v}"
        yield init(name)
        for group in (name, "absent", "consumers") if v < 5 else ():
            yield Settled("AddOffsetsToTxn", f"{group} for commit {v}", {**who(name), "GroupId": group}, [3])
        yield step(name, "in a transaction", v)
        yield step(name, "no such topic", v, topic="nowhere")
        yield step(name, "no such partition", v, partition=99)
        if v >= 3:
            yield step(name, "no such member", v, GenerationIdOrMemberEpoch=3, MemberId="nobody")
            yield step(name, "no such group", v, GroupId="absent", GenerationIdOrMemberEpoch=3, MemberId="nobody")
            for epoch in (1, 2, 3):
                yield step(name, f"member epoch {epoch}", v, GroupId="consumers", GenerationIdOrMemberEpoch=epoch, MemberId="m")
        yield offset(name, f"pending {v}")
        yield end(name, True, f"of offsets {v}", 5 if v >= 5 else 4)
        yield offset(name, f"committed {v}", Stable)


def markers():
    def step(label, v, name, epoch=0, coordinator=0, topic=TOPIC, partition=0, **more):
        topics = [{"Name": topic, "PartitionIndexes": [partition]}]
        w = {k: x for k, x in who(name, epoch).items() if k != "TransactionalId"}
        marker = {**w, "TransactionResult": False, "Topics": topics, "CoordinatorEpoch": coordinator, **more}
        return Step("WriteTxnMarkers", label, {"Markers": [marker]}, [v])

    for v in (1, 2):
        name = f"mark{v}"
        yield init(name)
        yield init(name, "to be marked")
        yield add(name, partitions=[1])
        yield produce(name, f"to be marked {v}", 9, partition=1)
        yield step("out of date", v, name, epoch=-1, partition=1)
        yield step("abort", v, name, partition=1)
        yield step("again", v, name, partition=1)
        yield step("older coordinator", v, name, partition=1, coordinator=-1)
        yield step("no such partition", v, name, partition=99)
        yield step("no such topic", v, name, topic="nowhere")
        yield step("of groups", v, name, topic="__consumer_offsets")
        yield Step("WriteTxnMarkers", "none", {"Markers": []}, [v])


def seen():
    yield init("seen", timeout=54321)
    yield Step("DescribeTransactions", "empty", {"TransactionalIds": ["seen", "unseen", ""]}, [0])
    yield add("seen", partitions=[2])
    yield Step("DescribeTransactions", "open", {"TransactionalIds": ["seen"]}, [0])
    for v in range(3):
        yield Step("ListTransactions", "open", {"StateFilters": ["Ongoing"], "ProducerIdFilters": []}, [v])
    yield Step("ListTransactions", "by name", {"TransactionalIdPattern": "se+n", "StateFilters": [], "ProducerIdFilters": []}, [2])
    yield end("seen", True, "of what is seen")


def steps():
    yield create(TOPIC, 14)
    yield from seen()
    for part in (inits, adds, ends, writes, commits, markers):
        yield from part()
