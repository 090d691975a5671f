"""A member of a share group by raw requests, over one topic; and what the tests of share groups set of a broker."""

from . import wire
from .results import same
from .spec import Caller
from .wait import wait_until

ACCEPT, RELEASE, REJECT, RENEW = 1, 2, 3, 4
GROUP_RESOURCE = 32
CONFIG = {
    "share.coordinator.state.topic.replication.factor": 1,
    "share.coordinator.state.topic.min.isr": 1,
    "share.coordinator.state.topic.num.partitions": 3,
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.num.partitions": 2,
    "group.share.heartbeat.interval.ms": 200,
    "group.share.min.heartbeat.interval.ms": 200,
    "group.share.assignment.interval.ms": 0,
    "group.share.min.record.lock.duration.ms": 1000,
}


def prepare(broker, name, partitions, group_settings=None, topic_settings=None):
    """A topic, and a group of the same name that reads it from its start."""
    with wire.Connection(broker.host, broker.port, 60) as c:
        settings = {"share.auto.offset.reset": "earliest", **(group_settings or {})}
        same(0, c.alter_config(name, settings, GROUP_RESOURCE), "error of the group's settings")
        same(0, c.create_topic(name, partitions, topic_settings), "error of CreateTopics")
        c.wait_for_leaders(name, partitions)
        c.wait_for_coordinator(name)


def batches(verdicts):
    """(first, last, type, ...) each."""
    return [{"FirstOffset": a, "LastOffset": b, "AcknowledgeTypes": types} for a, b, *types in verdicts]


class Member:
    """Of the group that is named as its topic, at a broker that has both."""

    def __init__(self, apis, broker, name, member="by-hand"):
        self.caller = Caller(apis, broker.host, broker.port)
        self.ids = {"GroupId": name, "MemberId": member}
        self.name, self.epoch = name, 0
        self.topic = self.caller.call("Metadata", 12, {"Topics": [{"Name": name}]})["Topics"][0]["TopicId"]

    def join(self, partitions=1):
        """Until it has so many."""

        def assigned():
            got = self.caller.call("ShareGroupHeartbeat", 1, {**self.ids, "SubscribedTopicNames": [self.name]})["Assignment"]
            return got and sum(len(t["Partitions"]) for t in got["TopicPartitions"]) >= partitions

        wait_until(assigned, 60, f"an assignment in {self.name}")
        return self

    def ask(self, api, partition, verdicts=(), **more):
        """What the session's next request is told of the partition."""
        topics = [{"TopicId": self.topic, "Partitions": [{"PartitionIndex": partition, "AcknowledgementBatches": batches(verdicts)}]}]
        got = self.caller.call(api, 2, {**self.ids, "ShareSessionEpoch": self.epoch, "Topics": topics, **more})
        same(0, got["ErrorCode"], f"error of {api}")
        self.epoch += 1
        return next((p for t in got["Responses"] for p in t["Partitions"] if p["PartitionIndex"] == partition), {})

    def fetch(self, partition=0, **more):
        """Delivery counts by offset."""
        got = self.ask("ShareFetch", partition, **{"MaxWaitMs": 100, "MinBytes": 1, "MaxRecords": 500, "BatchSize": 500, **more})
        return {o: r["DeliveryCount"] for r in got.get("AcquiredRecords", ()) for o in range(r["FirstOffset"], r["LastOffset"] + 1)}

    def take(self, partition=0, **more):
        return wait_until(lambda: self.fetch(partition, **more), 60, f"records of {self.name}")

    def acknowledge(self, *verdicts, partition=0):
        same(0, self.ask("ShareAcknowledge", partition, verdicts)["ErrorCode"], "error of the acknowledgement")

    def lags(self):
        got = self.caller.call("DescribeShareGroupOffsets", 1, {"Groups": [{"GroupId": self.name, "Topics": None}]})
        return [p["Lag"] for t in got["Groups"][0]["Topics"] for p in t["Partitions"]]
