"""Lag and resets: the command line, the console and the metrics agree with each other and with the records that are there."""

import base64
import json
import random
import re
import shlex
import struct

from cases.cli import Cli
from lib import batch, wire
from lib.console import Console, fetch, keep_up
from lib.results import check, same
from lib.wait import free_port, wait_until

PARTITIONS = 4


class Scene:
    def __init__(self, ctx):
        self.ctx, self.console, self.metrics = ctx, Console(), f"127.0.0.1:{free_port()}"
        self.broker = ctx.broker({"sluice.console.listener": self.console.address, "sluice.console.anonymous": "write",
                                  "sluice.metrics.listener": self.metrics, "offsets.topic.num.partitions": 1,
                                  "group.initial.rebalance.delay.ms": 0, "group.consumer.session.timeout.ms": 900000,
                                  "group.consumer.max.session.timeout.ms": 900000})  # fmt: skip
        keep_up(self.broker)
        self.cli = Cli(ctx, self.broker.bootstrap)

    def fill(self, topic, counts):
        self.cli.run("topic", "create", topic, "-p", len(counts))
        with wire.Connection(self.broker.host, self.broker.port, 60) as c:
            c.wait_for_leaders(topic, len(counts))
            for partition, count in enumerate(counts):
                same(0, c.produce(topic, partition, batch.encode([(None, b"x")] * count)).error, "error of Produce")

    def call(self, name, group, version, **request):
        return self.cli.rows("api", name, json.dumps({"groupId": group, **request}), "-g", group, "-v", version)[0]

    def commit(self, group, topic, offsets):
        parts = [{"partitionIndex": p, "committedOffset": o} for p, o in offsets.items()]
        self.call("OffsetCommit", group, 8, topics=[{"name": topic, "partitions": parts}])

    def offsets(self, group):
        return {(r["topic"], r["partition"]): r["committed"] for r in self.cli.rows("group", "describe", group)}

    def join_classic(self, group, topic):
        """A member that commits nothing. Its assignment also names what does not exist, and a partition twice."""
        joined = self.call("JoinGroup", group, 3, sessionTimeoutMs=900000, rebalanceTimeoutMs=60000, memberId="", protocolType="consumer",
                           protocols=[{"name": "range", "metadata": ""}])  # fmt: skip
        numbers = [*range(PARTITIONS), 0, 99, -1]
        parts = struct.pack(f">i{len(numbers)}i", len(numbers), *numbers)
        given = struct.pack(">hi", 0, 2) + wire.string(topic) + parts + wire.string("nowhere") + parts + struct.pack(">i", -1)
        member = {"memberId": joined["memberId"], "generationId": joined["generationId"]}
        assignments = [{"memberId": member["memberId"], "assignment": base64.b64encode(given).decode()}]
        same(0, self.call("SyncGroup", group, 2, **member, assignments=assignments)["errorCode"], "error of SyncGroup")
        return member

    def join_consumer(self, group, topic):
        def assigned():
            return self.call("ConsumerGroupHeartbeat", group, 1, memberId="m", memberEpoch=0, rebalanceTimeoutMs=60000,
                             subscribedTopicNames=[topic], topicPartitions=[])["assignment"]["topicPartitions"]  # fmt: skip

        wait_until(assigned, 60, "an assignment")

    def metric(self, name, group):
        text = fetch(f"http://{self.metrics}/metrics/kafka")[1]
        line = rf'^kafka_consumergroup_{name}{{consumergroup="{group}",topic="[^"]*"(?:,partition="(\d+)")?}} (\S+)'
        return {int(partition or -1): float(value) for partition, value in re.findall(line, text, re.M)}

    def agree(self):
        rng = random.Random(1)
        for group, join in (("classic", self.join_classic), ("consumer", self.join_consumer), ("stopped", None)):
            topic, ends = f"of-{group}", [rng.randrange(50, 100) for _ in range(PARTITIONS)]
            begin, committed = rng.randrange(10, 20), {0: rng.randrange(20, 50), 2: rng.randrange(10)}
            self.fill(topic, ends)
            self.commit(group, topic, committed)
            self.cli.run("topic", "trim", topic, "-p", ",".join(map(str, range(PARTITIONS))), "--before", begin, "-y")
            if join:
                join(group, topic)
            want = {p: ends[p] - max(begin, committed.get(p, 0)) for p in (range(PARTITIONS) if join else committed)}
            total = sum(want.values())

            def shown(group=group, want=want):
                page = self.console.ask("group", status=None, group=group)
                return {o["partition"]: o["lag"] for o in page.get("offsets", [])} == want and page

            rows = [r for r in self.cli.rows("group", "describe", group) if r["end"] is not None]
            same(want, {r["partition"]: r["lag"] for r in rows}, f"{group} in sluice group describe")
            same([total], [r["lag"] for r in self.cli.rows("group", "lag", group) if r["topic"] == topic], f"{group} in sluice group lag")
            same(total, wait_until(shown, 60, f"the lag of {group} in the console: {want}")["group"]["lag"], f"{group} in the console")
            wait_until(lambda g=group, w=want: self.metric("lag", g) == w, 60, f"the lag of {group} in the metrics: {want}")
            same({-1: total}, self.metric("lag_sum", group), f"the sum of {group} in the metrics")
            same(committed, self.metric("current_offset", group), f"the offsets of {group} in the metrics")
            same({-1: sum(committed.values())}, self.metric("current_offset_sum", group), "their sum")
            same(set(committed), set(self.metric("lag_seconds", group)), f"partitions of {group} with a lag in seconds")

    def reset(self):
        """The group has stopped early, with an offset in one partition."""
        self.fill("t", [10, 20, 30, 40])
        self.commit("early", "t", {1: 5})
        for to, request, want in (("start", {"to": "start"}, [0] * 4), ("end", {"to": "end"}, [10, 20, 30, 40]),
                                  (25, {"to": "offset", "at": 25}, [10, 20, 25, 25]),
                                  ("@1", {"to": "time", "at": 1000}, [0] * 4)):  # fmt: skip
            moves = list(zip([None, 5, None, None], want, strict=True))
            same(moves, [(r["before"], r["after"]) for r in self.cli.rows("group", "reset", "early", "--to", to, "-n")], f"--to {to}")
            same(moves, [(m["offset"], m["to"]) for m in self.console.ask("reset", group="early", **request)["moves"]], f"{request}")
        one = self.console.ask("reset", group="early", topic="t", partition=2, to="offset", at=7)["moves"]
        same([{"topic": "t", "partition": 2, "offset": None, "to": 7, "begin": 0, "end": 30}], one, "one partition")
        for status, wrong in ((400, {"at": 41}), (400, {"partition": 0}), (400, {"to": "later"}), (404, {"topic": "t", "partition": 4}),
                              (404, {"topic": "none"}), (404, {"group": "none"})):  # fmt: skip
            self.console.ask("reset", status=status, **{"group": "early", "to": "offset", "at": 1, **wrong})
        self.cli.run("group", "reset", "early", "--to", "end", "-y")
        same("", self.cli.text("consume", "t", "-g", "early", "--to", "end"), "records after a reset to the end")

    def beyond(self):
        """As after an unclean election. An offset at the end is normal, and the remedy leaves a backlog alone."""
        self.fill("lost", [10, 10, 10, 10])
        self.commit("ahead", "lost", {0: 10, 1: 11, 2: 3, 3: 500})
        self.commit("level", "lost", dict.fromkeys(range(4), 10))
        (found,) = [r for r in self.cli.rows("doctor", status=1) if r["check"] == "group offsets"]
        check(found["result"] == "problem" and "group ahead " in found["finding"], f"{found}")
        for command in ("lag", "describe"):
            check("offset 11, beyond the end of lost-1 at 10" in self.cli.run("group", command, "ahead")[1], f"group {command}")
            same("", self.cli.run("group", command, "level")[1], f"warnings of group {command}")
        wait_until(lambda: self.console.ask("group", status=None, group="ahead").get("group", {}).get("beyondEnd"), 60, "the console")
        same({1, 3}, {o["partition"] for o in self.console.ask("group", group="ahead")["offsets"] if o["beyondEnd"]}, "its partitions")
        self.cli.run(*shlex.split(re.search("`sluice (.*)`", found["finding"])[1]), "-y")
        same([10, 10, 3, 10], list(self.offsets("ahead").values()), "offsets after the remedy")
        self.cli.run("doctor")

    def shift(self):
        self.fill("shifted", [10, 10])
        self.commit("shifter", "shifted", {0: 5})
        said = self.cli.run("group", "reset", "shifter", "shifted", "--to", "+1", "-y")[1]
        check("1 of 2 partitions have no committed offset" in said, f"the warning: {said}")
        same({("shifted", 0): 6}, self.offsets("shifter"), "offsets after +1")
        check("no committed offset to count from" in self.cli.error("group", "reset", "new", "shifted", "--to", "-3", "-y"), "a new group")

    def given(self):
        self.fill("a", [100, 100])
        self.fill("b", [100])
        self.commit("old", "a", {1: 90})
        self.commit("old", "b", {0: 7})
        self.cli.run("group", "reset", "successor", "--to-group", "old", "-y")
        same(self.offsets("old"), self.offsets("successor"), "offsets of another group")
        same(["b"], [r["topic"] for r in self.cli.rows("group", "reset", "part", "b", "--to-group", "old", "-n")], "of one topic")
        file = self.ctx.tmp / "offsets.txt"
        for text in ("a 1 90\nb  0  7", "b,0,7\ra,1,90\r\r", '\ufeffTopic;Partition;Offset\r\n"a";1;90.0;\r\nb;0;7;\r\n;;;\r\n',
                     "Offsets of 31 January 2026,,\n\ntopic,partition,offset\na,1,90\n,,\nb,0,7", "Saved offsets\na 1 90\nb 0 7",
                     "# saved\na\t1\t90\nb\t0\t7\nb\t0\t7\n", 'other,a,0,1\n"my, group",a,1,90\n"my, group",b,0,7\n'):  # fmt: skip
            file.write_text(text)
            rows = self.cli.rows("group", "reset", "my, group", "--to-file", file, "-y")
            same([("a", 1, 90), ("b", 0, 7)], [(r["topic"], r["partition"], r["after"]) for r in rows], repr(text))
        for text, reason in (("a,0,1.2E+01", "line 1"), ("a,0,1\na,1,1,000", "line 2"), ("a,0,1.000", "line 1"), ("a,0,-1", "line 1"),
                             ("a,0,1\na,0,2", "two offsets"), ("a,0,101", "beyond the end of partition 0 of a"), ("", "no offsets"),
                             ("topic,offset,partition\na,1,0", "line 1"), ("a 0 1x\na 1 1", "line 1"), ("a,0,1\nTotal", "line 2"),
                             ("a,0,1\na,2,1", "partition 2 of topic a"), ("other,a,0,1", "no offsets for group my, group")):  # fmt: skip
            file.write_text(text)
            check(reason in self.cli.error("group", "reset", "my, group", "--to-file", file, "-y"), f"no reason for {text!r}")
        same(self.offsets("old"), self.offsets("my, group"), "offsets after the files that were refused")
        self.cli.error("group", "reset", "old", "--to", "end", "--to-group", "successor", "-y", status=2)

    def guarded(self):
        """The console refuses what its pages do not offer."""
        self.fill("kept", [10] * PARTITIONS)
        self.commit("idle", "kept", {0: 3})
        self.commit("busy", "kept", {0: 3})
        member = self.join_classic("busy", "kept")
        node = self.cli.rows("status")[0]["controller"]

        def commit(status, group, offset, **more):
            topics = [{"name": "kept", "partitions": [{"partitionIndex": 0, "committedOffset": offset}]}]
            request = {"groupId": group, "topics": topics, **more}
            return self.console.ask("call", status=status, api="OffsetCommit", node=node, request=request, confirmed=True)

        commit(403, "busy", 9, memberId=member["memberId"], generationIdOrMemberEpoch=member["generationId"])
        check("refused" in commit(200, "busy", 9), "a commit for a group with members")
        self.console.ask("reset", status=409, group="busy", to="end")
        commit(400, "idle", 11)
        commit(400, "idle", -2)
        same([3, 3], [self.offsets(group)["kept", 0] for group in ("idle", "busy")], "offsets")
        same(None, commit(200, "idle", 10).get("refused"), "error of a commit at the end")


def run(ctx):
    if ctx.upstream:
        return
    s = Scene(ctx)
    for step in (s.agree, s.reset, s.beyond, s.shift, s.given, s.guarded):
        ctx.results.run(f"lag/{step.__name__}", step, ctx.logs)
    s.broker.stop()
