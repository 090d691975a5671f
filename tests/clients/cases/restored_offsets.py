"""A topic that `sluice topic restore` creates has its old offsets and groups. Otherwise the command says so before it writes."""

import concurrent.futures
import random
import re
import subprocess
import time

from cases.cli import Cli
from cases.deleted_topics import CONFIG, restore, write
from lib import batch, rights, spec, wire
from lib.by_hand import GROUP, Coordinator, Transactions
from lib.results import check, same
from lib.saved_groups import wait_for_groups
from lib.wait import wait_until

POLICY_VIOLATION = 44
OWN = {"offsets.topic.num.partitions": 8, "sluice.reactors": 2, "sluice.shards": 2, "log.cleaner.backoff.ms": 50}
OPEN_ACLS = {"authorizer.class.name": rights.CONFIG["authorizer.class.name"], "allow.everyone.if.no.acl.found": "true"}


def records(cli, topic):
    rows = cli.rows("consume", topic, "--from", "start", "--to", "end", "--committed")
    return sorted(rows, key=lambda r: (r["partition"], r["offset"]))


def bounds(cli, topic):
    return [(r["start"], r["end"]) for r in cli.rows("topic", "describe", topic)]


def commit(apis, broker, group, topic, offsets):
    parts = [{"PartitionIndex": p, "CommittedOffset": o, "CommittedLeaderEpoch": -1, "CommittedMetadata": f'"{o}"\n'}
             for p, o in offsets.items()]
    request = {"GroupId": group, "GenerationIdOrMemberEpoch": -1, "Topics": [{"Name": topic, "Partitions": parts}]}
    Coordinator(apis, broker, group, GROUP).call("OffsetCommit", 7, request)


def committed(apis, broker, group, topic):
    got = Coordinator(apis, broker, group, GROUP).call("OffsetFetch", 5, {"GroupId": group, "Topics": None})
    parts = [p for t in got["Topics"] if t["Name"] == topic for p in t["Partitions"]]
    check(all(p["Metadata"] == f'"{p["CommittedOffset"]}"\n' for p in parts), f"the metadata differs: {parts}")
    return {p["PartitionIndex"]: p["CommittedOffset"] for p in parts}


class Scene:
    def __init__(self, ctx, broker, topic):
        self.ctx, self.broker, self.topic = ctx, broker, topic
        self.cli, self.apis = Cli(ctx, broker.bootstrap), spec.Apis(ctx.deps / "jars")

    def commit(self, group, offsets):
        commit(self.apis, self.broker, group, self.topic, offsets)

    def committed(self, group):
        return committed(self.apis, self.broker, group, self.topic)

    def delete(self):
        """With Kafka's request, since any tool may have done it."""
        with wire.Connection(self.broker.host, self.broker.port) as c:
            c.delete_topic(self.topic)
        wait_for_groups([self.broker.data], self.topic)
        return sorted(self.broker.data.glob(f"{self.topic}-[0-9]*-delete"))

    def refuses(self, dirs, words):
        said = self.cli.error("topic", "restore", self.topic, *dirs)
        check(words in said and "--yes" in said, said)
        check(self.topic not in self.cli.text("topic", "list", "-q").split() or not records(self.cli, self.topic), "it has written")

    def interrupt(self, dirs):
        """A quota holds a restore up, and it is killed."""
        cli = self.cli
        cli.run("quota", "set", "--default", "client-id", "producer_byte_rate=100")
        with subprocess.Popen([cli.program, "topic", "restore", self.topic, *dirs], env=cli.env, stderr=subprocess.DEVNULL) as first:
            try:
                wait_until(lambda: self.topic in cli.text("topic", "list", "-q").split() and bounds(cli, self.topic)[0][1], 60, "a record")
            finally:
                first.kill()
                cli.run("quota", "delete", "--default", "client-id")

    def begin_anew(self, said):
        for command in re.search("`sluice ([^`]*topic delete[^`]*)`", said)[1].split(" && sluice "):
            self.cli.run(*command.split(), "--yes")

    def produce(self, value):
        with wire.Connection(self.broker.host, self.broker.port) as c:
            return c.produce(self.topic, 0, batch.encode([(b"key", value)]))


def transactions(s):
    """The log starts inside a batch, and ends with a marker."""
    s.cli.run("topic", "create", s.topic, "-p", 3)
    write(s.broker, s.topic, 0, [b"trimmed", b"trimmed", b"first"], codec="gzip")
    s.cli.run("topic", "trim", s.topic, "-p", 0, "--before", 2, "--yes")
    producer, rng = Transactions(s.apis, s.broker, s.topic, s.topic), random.Random(1)
    for i in range(8):
        producer.write([rng.randbytes(300_000).hex().encode()] + [b"%d" % i] * rng.randrange(4))
        producer.end(i % 3 == 0)
    write(s.broker, s.topic, 2, [b"other"])
    before = records(s.cli, s.topic), bounds(s.cli, s.topic)
    groups = {"step": {0: before[1][0][1], 2: 0}, 'sl"ow/é': {0: 4}}
    for group, offsets in groups.items():
        s.commit(group, offsets)
    dirs = s.delete()
    same({}, s.committed("step"), "offsets of the deleted topic")
    s.broker.kill()
    s.broker.start()
    restore(s.cli, s.topic, dirs, 0)
    same(before, (records(s.cli, s.topic), bounds(s.cli, s.topic)), "records and bounds")
    same(groups, {g: s.committed(g) for g in groups}, "the groups' offsets")
    s.commit("step", {0: 3})
    same(0, sum(counts[0] for counts in restore(s.cli, s.topic, dirs, 0)[0]), "records of a second attempt")
    same({0: 3, 2: 0}, s.committed("step"), "offsets after a second attempt")
    same(before[1][0][1], s.produce(b"new").base_offset, "the offset of a new record")


def compaction(s):
    s.cli.run("topic", "create", s.topic, "-c", "cleanup.policy=compact", "-c", "segment.bytes=200", "-c", "min.cleanable.dirty.ratio=0")
    for i in range(12):
        write(s.broker, s.topic, 0, [(b"once %d" % i, b"v"), (b"often", b"%d" % i), (b"often", b"%d" % i)])
    wait_until(lambda: len(records(s.cli, s.topic)) <= 16, 60, "compaction")
    s.cli.run("topic", "alter", s.topic, "min.compaction.lag.ms=3600000")
    s.commit("table", {0: 20})
    before = records(s.cli, s.topic)
    restore(s.cli, s.topic, s.delete(), 0)
    after = records(s.cli, s.topic)
    check(all(r in before for r in after), f"records have moved: {after}")  # a round may have been under way
    same({r["key"]: r for r in before}, {r["key"]: r for r in after}, "the last record of each key")
    same(({0: 20}, 36), (s.committed("table"), s.produce(b"new").base_offset), "the group's offset, and the next one")


def unfinished(s):
    """The records that the topic had, and its directories. Its restore has skipped a batch, which can be read again by now."""
    s.cli.run("topic", "create", s.topic, "-p", 2, "-c", "segment.bytes=1048576")
    for i in range(6):
        write(s.broker, s.topic, 0, [b"%d" % i * 700_000])
    write(s.broker, s.topic, 1, [b"a", b"b"])
    s.commit("moves", {0: 5, 1: 1})
    before, dirs = records(s.cli, s.topic), s.delete()
    segment = next(s.broker.data.glob(f"{s.topic}-0.*-delete/{0:020}.log"))
    sound = segment.read_bytes()
    segment.write_bytes(sound.replace(b"0000", b"000?", 1))
    s.interrupt(dirs)
    segment.write_bytes(sound)
    same(POLICY_VIOLATION, s.produce(b"early").error, "error of a producer")
    return before, dirs


def interrupted(s):
    """A second run cannot fill the gap that the first has left. The advice leaves the original's files, and no others."""
    before, dirs = unfinished(s)
    s.broker.kill()
    s.broker.start()
    s.begin_anew(restore(s.cli, s.topic, dirs, 1, "--yes")[1])
    wait_until(lambda: sorted(s.broker.data.glob(f"{s.topic}-*")) == dirs, 60, "only the original's directories to be left")
    restore(s.cli, s.topic, dirs, 0)
    same(before, records(s.cli, s.topic), "records")
    same(({0: 5, 1: 1}, 6), (s.committed("moves"), s.produce(b"new").base_offset), "the group's offsets, and the next one")
    same(dirs, sorted(s.broker.data.glob(f"{s.topic}-*-delete")), "directories of deleted topics")


def deleted_plainly(s):
    """The unfinished topic then leaves directories too, of which none passes for one of the original."""
    before, dirs = unfinished(s)
    s.commit("moves", {0: 1})
    s.delete()
    wait_until(lambda: len(list(s.broker.data.glob(f"{s.topic}-*-delete"))) == 2 * len(dirs), 60, "the second deletion's directories")
    for other in set(s.broker.data.glob(f"{s.topic}-*-delete")) - set(dirs):
        check("different topics" in restore(s.cli, s.topic, [*dirs, other], 1, "--yes")[1], f"{other} is taken")
    restore(s.cli, s.topic, dirs, 0)
    same((before, {0: 5, 1: 1}), (records(s.cli, s.topic), s.committed("moves")), "records, and the group's offsets")


def kept_unfinished(s):
    """The way out of RECOVERY.md for an operator whose directories are gone."""
    unfinished(s)
    name = s.cli.text("config", "get", "topic", s.topic, "sluice.mirror", "-q").strip()
    s.cli.run("topic", "alter", s.topic, f"sluice.mirror=promote:{name}")
    s.cli.run("group", "reset", "moves", s.topic, "--to", "end", "--yes")
    end = bounds(s.cli, s.topic)[0][1]
    same(end, s.produce(b"new").base_offset, "the offset of a new record")
    same(["new"], [r["value"] for r in s.cli.rows("consume", s.topic, "-g", "moves", "-n", 1)], "what the group reads next")


def existing_topic(s):
    s.cli.run("topic", "create", s.topic)
    write(s.broker, s.topic, 0, [b"a", b"b"])
    s.cli.run("topic", "trim", s.topic, "--before", 1, "--yes")
    s.commit("left", {0: 1})
    dirs = s.delete()
    s.cli.run("topic", "create", s.topic, "-c", "retention.ms=-1")
    s.refuses(dirs, "the offsets cannot be kept: the topic exists")
    s.cli.run("topic", "restore", s.topic, *dirs, "--yes")
    same(([0], {}), ([r["offset"] for r in records(s.cli, s.topic)], s.committed("left")), "offsets of records and of the group")


def unknown_groups(s):
    s.cli.run("topic", "create", s.topic, "-p", 2)
    write(s.broker, s.topic, 0, [b"a", b"b"])
    s.commit("unknown", {0: 1})
    dirs = s.delete()
    saved = next(d / "sluice.groups" for d in dirs if ".groups" in d.name and '"unknown"' in (d / "sluice.groups").read_text())
    s.refuses([d for d in dirs if d != saved.parent], "no saved offsets")
    s.refuses([d for d in dirs if "-1." not in d.name], "1 of the 2 partitions have no directory")
    saved.write_text(saved.read_text().splitlines(True)[0])
    s.refuses(dirs, "the file is damaged")
    s.cli.run("topic", "restore", s.topic, *dirs, "--yes")
    same((2, {}), (len(records(s.cli, s.topic)), s.committed("unknown")), "records, and the group's offsets")


def busy_groups(s):
    """One group has a member, and one had an offset in an open transaction."""
    s.cli.run("topic", "create", s.topic, "elsewhere")
    write(s.broker, s.topic, 0, [b"a", b"b", b"c"])
    for group in ("member", "pending"):
        s.commit(group, {0: 1})
    step = Transactions(s.apis, s.broker, s.topic, s.topic)
    step.coordinator.call("AddOffsetsToTxn", 1, {**step.ids, "GroupId": "pending"})
    topics = [{"Name": s.topic, "Partitions": [{"PartitionIndex": 0, "CommittedOffset": 3}]}]
    Coordinator(s.apis, s.broker, "pending", GROUP).call("TxnOffsetCommit", 1, {**step.ids, "GroupId": "pending", "Topics": topics})
    dirs = s.delete()
    step.end(False)
    s.refuses(dirs, "group pending had offset 3 of partition 0 in a transaction")
    with subprocess.Popen([s.cli.program, "consume", "elsewhere", "-g", "member"], env=s.cli.env) as member:
        try:
            wait_until(lambda: any(g["group"] == "member" and g["state"] == "Stable" for g in s.cli.rows("group", "list")), 60, "a member")
            s.refuses(dirs, "group member cannot be set while it has members")
            s.cli.run("topic", "restore", s.topic, *dirs, "--yes")
        finally:
            member.kill()
    same([{}, {0: 1}], [s.committed("member"), s.committed("pending")], "the groups' offsets")


def many_groups(s):
    """The coordinators drop so many offsets in several steps."""
    s.cli.run("topic", "create", s.topic, "-p", 200)
    groups = {f"many{i}": dict.fromkeys(range(200), 0) | {0: i} for i in range(130)}
    write(s.broker, s.topic, 0, [b"v"] * len(groups))
    for group, offsets in groups.items():
        s.commit(group, offsets)
    restore(s.cli, s.topic, s.delete(), 0)
    same(groups, {g: s.committed(g) for g in groups}, "the groups' offsets")


def without_rights(s):
    """Whoever cannot promote the topic must not create it as a mirror. A group that is refused leaves the restore unfinished."""

    def deny(operation, *resource):
        rule = ("ANONYMOUS", operation, *resource)
        s.cli.run("acl", "allow", "ANONYMOUS", "all", *resource)
        s.cli.run("acl", "deny", *rule)
        return lambda: s.cli.run("acl", "remove", *rule, "--yes")

    s.cli.run("topic", "create", s.topic)
    write(s.broker, s.topic, 0, [b"a", b"b"])
    s.commit("guarded", {0: 1})
    dirs = s.delete()
    allow = deny("alter-configs", "--topic", s.topic)
    s.refuses(dirs, "needs AlterConfigs")
    allow()
    allow = deny("read", "--group", "guarded")
    said = restore(s.cli, s.topic, dirs, 1)[1]
    check("its offsets were 0:1" in said and s.produce(b"early").error == POLICY_VIOLATION, said)
    allow()
    s.begin_anew(said)
    restore(s.cli, s.topic, dirs, 0)
    same(({0: 1}, 2), (s.committed("guarded"), s.produce(b"new").base_offset), "the group's offset, and the next one")


def files_go(s):
    s.cli.run("topic", "create", s.topic, "-c", "file.delete.delay.ms=300")
    s.cli.run("topic", "create", "unkept", "-c", "file.delete.delay.ms=0")
    s.cli.run("topic", "create", "kept" + "t" * 245)
    s.commit("brief", {0: 0})
    commit(s.apis, s.broker, "brief", "kept" + "t" * 245, {0: 0})
    s.cli.run("topic", "delete", s.topic, "unkept", "--yes")
    s.cli.run("topic", "delete", "kept" + "t" * 245, "--yes")
    wait_until(lambda: list(s.broker.data.glob("keptt*.groups*/sluice.removed")), 60, "the last deletion's file")
    wait_until(lambda: not [*s.broker.data.glob(f"{s.topic}-*"), *s.broker.data.glob("unkept-*")], 60, "the files to go")


def one_directory(s):
    """A broker saves all its threads' offsets in one directory, and nothing for a topic that has none."""
    s.cli.run("topic", "create", s.topic, "unread")
    for i in range(8):
        s.commit(f"one{i}", {0: 0})
    s.cli.run("topic", "delete", "unread", "--yes")
    dirs = s.delete()
    time.sleep(0.5)
    same([1, 2], [len(list(s.broker.data.glob(f"{t}-*"))) for t in ("unread", s.topic)], "directories of the two topics")
    same(1, len({d.stat().st_mode for d in dirs}), "different modes")


def moved_at_once(s):
    """The directory of the groups appears complete. If it comes too late for the operator, the restore says so."""
    rescue = s.broker.dir / "rescue"
    rescue.mkdir()
    for i in range(10):
        s.topic = f"hurried{i}"
        s.cli.run("topic", "create", s.topic)
        s.commit("hurried", {0: 0})
        with wire.Connection(s.broker.host, s.broker.port) as c, concurrent.futures.ThreadPoolExecutor(1) as pool:
            pool.submit(c.delete_topic, s.topic)
            found = wait_until(lambda: list(s.broker.data.glob(f"{s.topic}-0.groups*")), 60, "the groups' directory", step=0)
            saved = found[0].rename(rescue / found[0].name)
        same({"sluice.groups", "sluice.removed"}, {f.name for f in saved.iterdir() if f.stat().st_size}, "files that were moved")
    dirs = list(s.broker.data.glob(f"{s.topic}-*-delete"))
    s.refuses(dirs, "no saved offsets")
    saving = rescue / "__unfinished-0.saving1-delete"  # as `mv *-delete` may find it
    saving.mkdir()
    s.refuses([*dirs, saving], "no saved offsets")
    restore(s.cli, s.topic, [*dirs, saved], 0)
    same({0: 0}, s.committed("hurried"), "the group's offsets")


def another_name(s):
    """The groups have not read that topic, and may be reading one of the old name."""
    s.cli.run("topic", "create", s.topic)
    write(s.broker, s.topic, 0, [b"a", b"b"])
    s.cli.run("topic", "trim", s.topic, "--before", 1, "--yes")
    s.commit("original", {0: 2})
    dirs = s.delete()
    s.topic = s.topic[:-1]
    s.refuses(dirs, "its offsets were 0:2")
    restore(s.cli, s.topic, dirs, 0, "--yes")
    same(([1], {}), ([r["offset"] for r in records(s.cli, s.topic)], s.committed("original")), "offsets of records and of the group")


def beyond_the_limit(ctx, most=16384):
    """The groups' directories do not take the places of partitions."""
    broker = ctx.broker(CONFIG | {"sluice.shards": 1}, "limit")
    cli = Cli(ctx, broker.bootstrap)
    cli.run("topic", "create", "t")
    cli.run("topic", "delete", "t", "--yes")
    broker.stop()
    note = next(broker.data.glob("t-0.*-delete/sluice.removed"))
    for name in [f"t-{i}.id" for i in range(1, most)] + [f"t-0.groups{i}" for i in range(10)]:
        (broker.data / f"{name}-delete").mkdir()
        (broker.data / f"{name}-delete/{note.name}").hardlink_to(note)
    broker.start()
    broker.stop()
    same(most + 10, len(list(broker.data.glob("t-*-delete"))), "directories that are kept")


def run(ctx):
    if ctx.upstream:
        return
    broker = ctx.broker(CONFIG | OWN | {"group.initial.rebalance.delay.ms": 0, "log.initial.task.delay.ms": 0} | OPEN_ACLS)
    tests = transactions, compaction, interrupted, existing_topic, unknown_groups, busy_groups, many_groups, without_rights, files_go
    for test in (*tests, one_directory, moved_at_once, another_name, deleted_plainly, kept_unfinished):
        ctx.results.run(f"restored_offsets/{test.__name__}", lambda t=test: t(Scene(ctx, broker, t.__name__)), ctx.logs)
    broker.stop()
    Cli(ctx, broker.bootstrap).run("log", "check", broker.data)
    ctx.results.run("restored_offsets/beyond_the_limit", lambda: beyond_the_limit(ctx), ctx.logs)
