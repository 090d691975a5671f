"""Streams groups: topologies and the topics made for them, heartbeats, commits, descriptions. Run with those of modern.py."""

from cases.groups import commit, fetch, join
from lib.wait import wait_until
from step import Step

CONFIG = {"group.streams.initial.rebalance.delay.ms": "0", "group.streams.assignment.interval.ms": "0", "group.streams.max.size": "2"}
READS = {"SubtopologyId": "0", "SourceTopics": ["q"]}
COMPACT = [{"Key": "cleanup.policy", "Value": "compact"}]
COUNTS = [
    READS | {"RepartitionSinkTopics": ["s-1"]},
    {"SubtopologyId": "1", "RepartitionSourceTopics": [{"Name": "s-1", "Partitions": 3}]},
    {"SubtopologyId": "2", "SourceTopics": ["one"], "StateChangelogTopics": [{"Name": "s-2", "TopicConfigs": COMPACT}]},
]


def owns(*partitions, subtopology="0"):
    active = [{"SubtopologyId": subtopology, "Partitions": list(partitions)}] if partitions else []
    return {"ActiveTasks": active, "StandbyTasks": [], "WarmupTasks": []}


def beat(label, group, who, epoch, remember=None, **more):
    return Step("StreamsGroupHeartbeat", label, {"GroupId": group, "MemberId": who, "MemberEpoch": epoch} | more, None, remember)


def enter(label, group, who="a", parts=(READS,), epoch=1, **more):
    body = {"RebalanceTimeoutMs": 60000, "ProcessId": who, "Topology": {"Epoch": epoch, "Subtopologies": list(parts)}}
    return beat(label, group, who, 0, **(body | owns() | more))


def describe(label, *groups):
    return Step("StreamsGroupDescribe", label, {"GroupIds": list(groups), "IncludeAuthorizedOperations": True})


def refused():
    wrong = [{"InstanceId": "i"}, {"RackId": ""}, {"RebalanceTimeoutMs": -1}, {"Topology": None}, {"TaskOffsets": []}, owns(0)]
    for i, more in enumerate([*wrong, {"StandbyTasks": None}, {"MemberId": ""}, {"GroupId": ""}, {"MemberEpoch": 1}]):
        yield enter(f"wrong {i}", "s-none", **more)
    parts = [{"SourceTopics": names} for names in ([], ["__consumer_offsets"], ["a b"])] + [{"SourceTopicRegex": ["q.*"]}]
    for i, more in enumerate([*parts, {"StateChangelogTopics": [{"Name": "log", "Partitions": 1}]}]):
        yield enter(f"wrong topology {i}", "s-none", parts=[READS | more])
    for epoch in (1, -1, -2, -3):
        yield beat(f"stranger {epoch}", "s-none", "a", epoch)
    yield enter("a consumer group", "classic")
    yield describe("none", "s-none", "", "classic")


def topics():
    def made(side, *_):
        wait_until(lambda: not beat("", "s-counts", "a", 2).ask(side, 0)["Status"], 60, "internal topics")

    yield enter("no sources", "s-missing", parts=[READS | {"SourceTopics": ["v", "w", "x", "y", "z"]}])
    joined = {"SourceTopics": ["one", "q"], "CopartitionGroups": [{"SourceTopics": [0, 1]}]}
    yield enter("unlike sources", "s-unlike", parts=[READS | joined])
    yield enter("unfit changelog", "s-unfit", parts=[READS | {"StateChangelogTopics": [{"Name": "one"}]}])
    yield enter("internal topics", "s-counts", parts=COUNTS, remember=made)
    yield describe("not ready", "s-missing", "s-unlike")
    yield beat("ready", "s-counts", "a", 3)
    yield describe("ready", "s-counts")
    yield beat("endpoint", "s-counts", "a", 3, UserEndpoint={"Host": "here", "Port": 80}, EndpointInformationEpoch=7)


def life():
    g, tags = "s-life", [{"Key": "zone", "Value": "1"}]
    yield from commit("before streams", g, at=[9])
    yield enter("joins", g, RackId="r", ClientTags=tags)
    yield beat("has them", g, "a", 2, **owns(0, 1))
    yield beat("no such task", g, "a", 2, **owns(2))
    yield beat("no such subtopology", g, "a", 2, **owns(0, subtopology="9"))
    yield beat("future epoch", g, "a", 9)
    yield beat("stranger", g, "c", 2)
    yield enter("another topology", g, "b", COUNTS)
    yield enter("stale topology", g, "b", COUNTS, 0)
    yield enter("full", g, "c")
    yield beat("revokes", g, "a", 2)
    yield describe("revoking", g)
    yield beat("waits", g, "b", 3)
    yield beat("has revoked", g, "a", 2, **owns(0))
    yield beat("takes over", g, "b", 3)
    yield beat("epoch before", g, "a", 2, **owns(0))
    yield beat("epoch before, too much", g, "a", 2, **owns(0, 1))
    for who, epoch in (("a", 3), ("a", 2), ("a", 1), ("a", 4), ("b", 2), ("c", 3), ("", -1)):
        yield from commit(f"streams {who} {epoch}", g, who, epoch, [8, 9])
        yield from fetch(f"streams {who} {epoch}", g, [9], who=who, epoch=epoch)
    yield Step("ListGroups", "streams", {"TypesFilter": ["streams"]}, [5])
    yield Step("DeleteGroups", "streams, not empty", {"GroupsNames": [g]}, [2])
    yield Step("OffsetDelete", "streams", {"GroupId": g, "Topics": [{"Name": "q", "Partitions": [{"PartitionIndex": 0}]}]})
    yield join("streams, not empty", g, "", [3])
    yield beat("leaves, and all are to", g, "b", -1, ShutdownApplication=True)
    yield beat("is told", g, "a", 3)
    yield beat("leaves", g, "a", -1)
    yield describe("empty", g)
    yield join("streams, empty", g, "", [3])
    yield describe("classic again", g)
    yield from fetch("after streams", g, [9])
    yield beat("leaves another", "s-unfit", "a", -1)
    yield Step("DeleteGroups", "streams", {"GroupsNames": ["s-unfit"]}, [2])
    yield describe("deleted", "s-unfit")


def steps():
    yield Step("CreateTopics", "one", {"Topics": [{"Name": "one", "NumPartitions": 1, "ReplicationFactor": 1}]}, [7])
    yield from refused()
    yield from life()
    yield from topics()
