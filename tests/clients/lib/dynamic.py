"""What the tests of dynamic configs share: one key under test, a topic of its own, and members of groups by raw requests."""

import time

from . import batch, wire
from .results import check, same
from .spec import Caller
from .wait import wait_until

TOPIC, BROKER, GROUP = 2, 4, 32  # resource types
HOUR = 3_600_000
PATIENCE = 60  # seconds for what must happen
QUIET = 0.4  # seconds in which something must not happen; a slow machine makes such a check weaker, never wrong


def now_ms():
    return int(time.time() * 1000)


def eventually(condition, what):
    return wait_until(condition, PATIENCE, what, step=0.03)


def never(condition, what):
    time.sleep(QUIET)
    check(not condition(), f"{what}, although the setting forbids it")


class Subject:
    """One key of one kind of resource. `pinned` are topic configs that shield its topic from the other tests' changes."""

    def __init__(self, broker, apis, kind, key, pinned=None):
        self.broker, self.apis, self.kind, self.key = broker, apis, kind, key
        self.name = f"{kind}-{key}"
        self.pinned = pinned or {}
        self.conn = wire.Connection(broker.host, broker.port)
        self.caller = Caller(apis, broker.host, broker.port)
        self.caller.conn = self.conn
        self.resource = "" if kind == BROKER else self.name

    def change(self, value):
        same(0, self.conn.alter_config(self.resource, {self.key: value}, self.kind), f"error of setting {self.key}={value}")

    def set_group(self, values):
        same(0, self.conn.alter_config(self.name, values, GROUP), "error of the group's settings")

    def create(self, config=None, partitions=1):
        same(0, self.conn.create_topic(self.name, partitions, {**self.pinned, **(config or {})}), "error of CreateTopics")
        self.conn.wait_for_leaders(self.name, partitions)

    def produce(self, records=((b"key", b"value"),), **header):
        return self.conn.produce(self.name, 0, batch.encode(records, **header))

    def write(self, records=((b"key", b"value"),), **header):
        got = self.produce(records, **header)
        same(0, got.error, "error of Produce")
        return got.base_offset

    def batch_at(self, offset):
        """The header of the first batch with records from that offset on."""
        while True:
            for header, _ in batch.batches(self.conn.fetch(self.name, 0, offset).records):
                if header.count:
                    return header
                offset = header.base_offset + header.last_delta + 1

    def start(self):
        return self.conn.list_offset(self.name, 0, wire.EARLIEST)[2]

    def files(self, pattern):
        return sorted(self.broker.dir.glob(f"*/{self.name}-0/{pattern}"))

    def segments(self):
        """Their base offsets."""
        return [int(f.stem) for f in self.files("[0-9]*.log")]

    def begin_transaction(self, transactional_id):
        """With this topic in it. Returns the header fields of its first batch."""

        def producer():
            self.caller.call("FindCoordinator", 1, {"Key": transactional_id, "KeyType": 1})
            error, *ids = self.conn.init_producer_id(transactional_id, 600_000)
            return None if error else ids

        pid, epoch = eventually(producer, "a transactional producer")
        request = {
            "V3AndBelowTransactionalId": transactional_id,
            "V3AndBelowProducerId": pid,
            "V3AndBelowProducerEpoch": epoch,
            "V3AndBelowTopics": [{"Name": self.name, "Partitions": [0]}],
        }
        got = self.caller.call("AddPartitionsToTxn", 3, request)["ResultsByTopicV3AndBelow"][0]["ResultsByPartition"][0]
        same(0, got["PartitionErrorCode"], "error of AddPartitionsToTxn")
        return {"pid": pid, "epoch": epoch, "sequence": 0, "attributes": 16}


class GroupMember:
    """Of the consumer, share or streams group that has the subject's name. It owns whatever it is assigned."""

    def __init__(self, subject, protocol, member_id):
        self.subject, self.protocol = subject, protocol
        self.ids = {"GroupId": subject.name, "MemberId": member_id}
        self.epoch, self.owned = 0, {}
        subject.conn.wait_for_coordinator(subject.name)

    def joining(self):
        topic = self.subject.name
        if self.protocol == "share":
            return {"SubscribedTopicNames": [topic]}
        if self.protocol == "consumer":
            return {"SubscribedTopicNames": [topic], "RebalanceTimeoutMs": HOUR, "TopicPartitions": []}
        part = {"SubtopologyId": "0", "SourceTopics": [topic], "StateChangelogTopics": [{"Name": f"{topic}-changelog"}]}
        self.owned = {"ActiveTasks": [], "StandbyTasks": [], "WarmupTasks": []}
        return {"Topology": {"Subtopologies": [part]}, "RebalanceTimeoutMs": HOUR, "ProcessId": self.ids["MemberId"]}

    def beat(self):
        request = {**(self.joining() if self.epoch == 0 else {}), **self.ids, "MemberEpoch": self.epoch}
        if self.protocol != "share":  # whose members do not report what they own
            request |= self.owned
        api = f"{self.protocol.capitalize()}GroupHeartbeat"
        got = self.subject.caller.call(api, self.subject.apis[api].versions[1], request)
        same(0, got["ErrorCode"], f"error of {api} ({got['ErrorMessage']})")
        self.epoch = got["MemberEpoch"]
        if got.get("Assignment"):
            self.owned = {"TopicPartitions": got["Assignment"]["TopicPartitions"]}
        if got.get("ActiveTasks") is not None:
            self.owned = {kind: got[kind] for kind in self.owned}
        return got

    def has_work(self):
        self.beat()
        return bool(self.owned.get("TopicPartitions") or self.owned.get("ActiveTasks"))

    def join(self):
        eventually(self.has_work, "an assignment")
        return self

    def leave(self):
        self.epoch = -1
        self.beat()
