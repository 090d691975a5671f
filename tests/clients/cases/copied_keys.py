"""What a consumer of a compacted topic sees after `sluice copy` or `topic restore`, and the next compaction.
SLUICE_TEST_SEED draws other topics."""

import itertools
import json
import os
import random
import re
import signal
import subprocess
import time

from cases.copies import LARGE, Source
from cases.deleted_topics import delete, replica, write
from lib import spec
from lib.by_hand import Transactions
from lib.results import check, same
from lib.wait import wait_until

HOUR, DAY = 3_600_000, 86_400_000
CONFIG = {"log.segment.delete.delay.ms": HOUR, "transaction.state.log.num.partitions": 1, "log.retention.ms": -1, "log.roll.ms": HOUR}
CONFIG |= {"log.cleaner.backoff.ms": 50, "log.cleaner.min.cleanable.ratio": 0, "log.initial.task.delay.ms": 0}
CONFIG |= {"log.message.timestamp.after.max.ms": 2**62}
COMPACT, LAG = "cleanup.policy=compact", "min.compaction.lag.ms"
NOW = int(time.time() * 1000)
LATER = itertools.count(NOW + DAY, DAY)


class Confirmed(Source):
    """A restore into a topic that exists asks first, because the records get new offsets."""

    def to(self, target, *options, status=0):
        return super().to(target, *options, *["--yes"] * (self.restores and not status), status=status)


def records(s, target):
    return [(r["key"], r["value"]) for r in s.rows(target) if r["key"] != "roll"]


def produce(s, target, rows):
    s.cli.run("produce", s.name + target, "--jsonl", data="\n".join(map(json.dumps, rows)).encode())


def compact(s, target, partitions=1):
    """Returns what is left of each key. A record of a later day closes the active segment."""
    s.cli.run("topic", "alter", s.name + target, COMPACT, f"{LAG}=0", "--yes")
    for p in range(partitions):
        write(s.broker, s.name + target, p, [(b"roll", b"")], timestamp=next(LATER))

    def is_compacted():
        found = [(r["partition"], r["key"]) for r in s.rows(target) if r["key"] != "roll"]
        return len(found) == len(set(found))

    wait_until(is_compacted, 120, f"the compaction of {s.name}{target}")
    return sorted(records(s, target), key=lambda r: r[0])


def follow(s, said):
    s.cli.run(*re.findall("`sluice (topic alter .*?)`", said)[-1].split(), "--yes")


def draw_records(rng, count, name, since):
    """Some are tombstones, and some values recur."""
    return [{"key": f"k{rng.randrange(30)}", "value": rng.choice([None, "on", f"{name}{i}", f"{name}{i}"]), "timestamp": since + i // 3}
            for i in range(count)]


def transact(s, rng, target, table):
    producer = Transactions(spec.Apis(s.ctx.deps / "jars"), s.broker, s.name + target, s.name + target)
    for i in range(4):
        key, commits = f"t{rng.randrange(3)}", rng.random() < 0.5
        producer.write([(key.encode(), f"{target}{i}".encode())])
        producer.end(commits)
        if commits:
            table[key] = f"{target}{i}"


def drawn(s, rng):
    """Applications have written to the target already. Each key ends up once, with their value if they wrote one."""
    partitions, others, lag = rng.randint(1, 3), rng.randint(1, 4), rng.choice([0, 90 * DAY])
    s.cli.run("topic", "alter", s.name, COMPACT, f"{LAG}={lag}", "--yes", *["-p", partitions] * (partitions > 1))
    s.create("1", *[COMPACT] * (not s.restores or rng.random() < 0.6), partitions=others)
    # Only a restore knows that the target's records are the newer ones, whatever their timestamps.
    tables = {}
    for target, count, age in (("", 200, 30), ("1", 20, rng.choice([1, 40]) if s.restores else 1)):
        rows = draw_records(rng, rng.randint(1, count), f"v{target}.", NOW - age * DAY)
        produce(s, target, rows)
        tables[target] = {r["key"]: r["value"] for r in rows}
        if rng.random() < 0.5:
            transact(s, rng, target, tables[target])
    if not lag and rng.random() < 0.5:
        compact(s, "", partitions)
    if s.restores and others < partitions:
        follow(s, s.to("1", status=1)[1])
        others = partitions
    if s.restores and lag and "cleanup.policy" in s.settings("1"):
        follow(s, s.to("1", "--skip-existing", status=1)[1])
    adds = ["--conflicts", "add"] * (not s.restores)  # the target may have been compacted
    said = s.to("1", "--skip-existing", "--yes", *adds)[1]  # it asks if partitions are merged
    same(0, s.to("1", "--skip-existing", "--yes")[0], "records of a second run")
    same(sorted((tables[""] | tables["1"]).items()), compact(s, "1", others), "the table")
    counted = re.search(r"skipping (\d+) keys", said)
    same(len(tables[""].keys() & tables["1"].keys()), int(counted[1]) if counted else 0, f"the skipped keys in {said}")


def add_if_removed(s):
    """The options of a repeated copy of old records: none, unless the target has lost a record."""
    return ["--conflicts", "add"] * (len(s.rows("1")) < sum(p["end"] for p in s.cli.rows("topic", "describe", s.name + "1")))


def drawn_repeats(s, rng):
    """Both sides are compacted at times, and one key of the target is an application's. Timestamps may fall."""
    partitions, table = rng.randint(1, 3), {"own": "new"}
    s.cli.run("topic", "alter", s.name, COMPACT, "--yes")
    s.create("1", COMPACT, partitions=partitions)
    s.write([(b"own", b"old")], timestamp=NOW - 20 * DAY)
    produce(s, "1", [{"key": "own", "value": "new"}])
    ages = rng.choice([[10, 9, 8, 7], rng.sample(range(7, 11), 4)])
    for turn, age in enumerate(ages):
        rows = draw_records(rng, rng.randint(1, 60), f"v{turn}.", NOW - age * DAY)
        produce(s, "", rows)
        table |= {r["key"]: r["value"] for r in rows}
        if rng.random() < 0.5:
            compact(s, "")
        s.to("1", "--skip-existing", *(["--conflicts", "source", "--yes"] if age > min(ages[: turn + 1]) else add_if_removed(s)))
        if turn == 3 or rng.random() < 0.5:
            same(sorted(table.items()), compact(s, "1", partitions), f"the table after copy {turn}")


def history(s):
    """Of one record a day, those within the lag outlast the compaction of the others."""
    s.cli.run("topic", "alter", s.name, COMPACT, f"{LAG}={10 * DAY + 12 * HOUR}", f"delete.retention.ms={9 * DAY}",
              "min.cleanable.dirty.ratio=1", "--yes")
    for age, codec in zip((13, 12, 11, 3, 2, 1), ("none", "gzip") * 3, strict=True):  # so that each stays a batch
        s.write([(b"k", b"%d" % age)], timestamp=NOW - age * DAY, codec=codec)
    s.to("1")
    s.create("2", COMPACT, f"max.compaction.lag.ms={DAY}")
    same(str(9 * DAY), s.settings("1").get("delete.retention.ms"), "the time for which tombstones stay")
    follow(s, s.to("2", status=1)[1])
    s.to("2")
    for target in "12":
        wait_until(lambda t=target: s.values(t).split()[0] not in ("13", "12"), 120, "the compaction")
        same("11 3 2 1", s.values(target), "values")
    s.dirs = [replica(s.ctx, s.dirs[0], "released")]
    note = s.dirs[0] / "sluice.removed"
    note.write_text(note.read_text().partition("deleted_ms=")[0])
    said = s.to("3")[1]
    check(int(s.settings("3")[LAG]) > NOW and s.values("3").endswith("11 3 2 1"), "a topic of an unknown lag is compacted")
    follow(s, said)
    wait_until(lambda: s.values("3") == "2 1", 120, "compaction to resume")


def warnings(s):
    s.cli.run("topic", "alter", s.name, COMPACT, "--yes")
    s.write([(b"k", b"on"), (b"k", b"off")], timestamp=NOW - DAY)
    for target, *settings in (("append",), ("open",), ("untimed", "message.timestamp.type=LogAppendTime")):
        s.create(target, COMPACT, *settings)
    check("warning: --append" not in s.to("append", "--append")[1], "a warning for an empty topic")
    count, said = s.to("append", "--append")
    check(count == 2 and "even if they are older" in said, said)
    producer = Transactions(spec.Apis(s.ctx.deps / "jars"), s.broker, s.name, s.name + "open")
    producer.write([(b"k", b"new")])
    count, said = s.to("open", "--skip-existing")
    check(count == 0 and "If they are aborted, run the command again" in said, said)
    producer.end(False)
    same(2, s.to("open", "--skip-existing")[0], "records after the abort")
    s.write([(b"k", b"on")], "untimed")
    count, said = s.to("untimed", "--skip-existing", "--yes")
    check(count == (0 if s.restores else 1) and "for 1 keys it is unknown" in said, said)


def origins(s):
    """Once the source has lost records, an older value in the target may be a copy without the mark."""
    s.cli.run("topic", "alter", s.name, COMPACT, "--yes")
    s.write([(b"k", b"a"), (b"k", b"b")], timestamp=NOW - DAY)
    s.create("1", COMPACT)
    s.write([(b"k", b"other")], "1", timestamp=NOW - 2 * DAY)
    said = s.to("1", "--skip-existing")[1]
    check(s.values("1") == "other" and "1 of them have a later timestamp" in said and "unknown" not in said, said)
    s.create("plain")
    s.write([(b"k", b"other")], "plain")
    check("keys are not compared" in s.to("plain", "--skip-existing")[1], "no warning for a target that has lost its policy")
    compact(s, "")
    refused(s, "1", 1)
    s.to("1", "--skip-existing", "--conflicts", "source")
    same([("k", "b")], compact(s, "1"), "the table")
    s.cli.run("topic", "alter", s.name, "-p", 2, "--yes")
    wait_until(lambda: len(s.cli.rows("topic", "describe", s.name)) == 2, 60, "the new partition")
    produce(s, "", [{"partition": 1, "key": "k", "value": "c"}])
    s.create("2", COMPACT)
    check("1 keys lie in several partitions" in s.to("2", status=1)[1], "partitions are merged silently")


def placed_by_key(s):
    """The advice for a topic that was created again with other partitions."""
    s.cli.run("topic", "alter", s.name, COMPACT, "-p", 3, "--yes")
    produce(s, "", [{"key": f"k{i}", "value": "old"} for i in range(10)])
    s.dirs = delete(s.broker, s.cli, s.name)
    s.create("", COMPACT, partitions=2)
    produce(s, "", [{"key": f"k{i}", "value": "new"} for i in range(3)])
    advice = re.search("`sluice (copy .*?)`", s.to("", status=1)[1])
    check(advice, "no advice")
    s.to("1")
    s.cli.run(*advice[1].replace("NEW", s.name + "1").split())
    produce(s, "", [{"key": f"k{i}", "value": "new"} for i in range(3, 8)])
    same([(f"k{i}", "new" if i < 8 else "old") for i in range(10)], compact(s, "", 2), "the table")


def one_by_one(s):
    """Each broker restores its own partition. A key has a value in each, as in the changelog of a store."""
    s.cli.run("topic", "alter", s.name, COMPACT, "-p", 2, "--yes")
    old = [(0, "k", "a"), (0, "moved", "old"), (1, "k", "b")]
    produce(s, "", [{"partition": p, "key": k, "value": v, "timestamp": NOW - DAY + p} for p, k, v in old])
    first, second = sorted(delete(s.broker, s.cli, s.name))
    s.dirs = [second]
    s.to("1", "--yes", status=1)
    produce(s, "1", [{"partition": 1, "key": "moved", "value": "new", "timestamp": next(LATER)}])
    s.dirs = [first]
    s.to("1", "--skip-existing", "--yes", status=1)
    same([("k", "a"), ("k", "b"), ("moved", "new")], sorted(compact(s, "1", 2)), "the table")


def outdated_copies(s):
    """The source has lost the record that was copied, and its newer value has the earlier timestamp."""
    s.cli.run("topic", "alter", s.name, COMPACT, "--yes")
    s.write([(b"k", b"old")], timestamp=NOW - DAY)
    s.create("wider", COMPACT, partitions=3)
    s.create("untimed", COMPACT, "message.timestamp.type=LogAppendTime")
    for target in ("1", "wider", "untimed"):
        s.to(target, "--yes")
    compact(s, "1")
    s.write([(b"k", b"new")], timestamp=NOW - 2 * DAY)
    compact(s, "")
    for target in ("1", "wider", "untimed"):
        refused(s, target, 1)  # it may also have been filled again from an older backup
        said = s.to(target, "--skip-existing", "--conflicts", "source", "--yes")[1]
        same(("k", "new"), records(s, target)[-1], f"the last record of `{target}` after {said}")
    s.write([(b"k", b"newest")], timestamp=NOW)
    compact(s, "")
    said = s.to("1", "--skip-existing")[1]
    check("warning" not in said, said)
    same([("k", "newest")], compact(s, "1"), "the table")


def source_set_back(s):
    """The source has its first value again, as from a backup, and has lost the one that was copied last."""
    s.cli.run("topic", "alter", s.name, COMPACT, "--yes")
    s.create("1", COMPACT, f"{LAG}={9 * DAY}")
    s.write([(b"k", b"a")], timestamp=NOW - DAY)
    s.write([(b"k", b"b")], timestamp=NOW - DAY + 1)
    s.to("1")
    s.write([(b"k", b"a")], timestamp=NOW - DAY)
    compact(s, "")
    s.write([(b"k", b"c")], timestamp=NOW)
    said = s.to("1", "--skip-existing")[1]
    same([("k", "c")], compact(s, "1"), f"the table after {said}")


def other_origins(s):
    """The source has lost a record that equals the target's, but that came from a producer or from another topic."""
    s.cli.run("topic", "alter", s.name, COMPACT, "--yes")
    s.create("produced", COMPACT)
    for target in ("", "produced"):
        produce(s, target, [{"key": "k", "value": "theirs", "timestamp": NOW - DAY}])
    s.cli.run("copy", s.name + "produced", "--as", s.name + "copied")
    s.write([(b"k", b"ours")], timestamp=NOW - 2 * DAY)
    compact(s, "")
    said = s.to("produced", "--skip-existing")[1]
    check("1 of those are skipped, and may be out of date" in said and "--append" not in said, said)
    refused(s, "copied", 1)
    for target, value in (("produced", "theirs"), ("copied", "ours")):
        s.to(target, "--skip-existing", "--conflicts", "source")
        same([("k", value)], compact(s, target), f"the table of `{target}`")


def contents(s, target):
    """What the cleaner, which may run at any time, leaves as it is: the offsets' range, and each key's last record if that has a value."""
    ranges = [(p["start"], p["end"]) for p in s.cli.rows("topic", "describe", s.name + target)]
    last = {(r["partition"], r["key"]): r for r in s.rows(target)}
    return ranges, {key: r for key, r in last.items() if r["value"] is not None}


def refused(s, target, count, but_lacking=False):
    """Nothing is written, and nothing that overwrites is advised. Returns standard error."""
    before = contents(s, target)
    said = s.to(target, "--skip-existing", "--yes", status=1)[1]
    count += sum(map(int, re.findall(r"(\d+) keys may have had a tombstone", said))) * but_lacking
    check(f": {count} keys conflict" in said and "--append" not in said, said)
    same(before, contents(s, target), "the offsets and records after a refusal")
    return said


def live(table):
    return {key: value for key, value in dict(table).items() if value is not None}


def rebuild(s, rows, partitions=1):
    s.cli.run("topic", "delete", s.name, "--yes")
    s.create("", COMPACT, "delete.retention.ms=0", partitions=partitions)
    produce(s, "", rows)


def rebuilt_source(s):
    """A table is deleted and built again, with later timestamps or with those of its events. Nobody else writes to its copy."""

    def build(values, timestamp):
        rebuild(s, [{"key": f"k{i}", "value": value, "timestamp": timestamp} for i, value in enumerate(values)])

    build("aaa", NOW - DAY)
    s.to("1")
    for timestamp in (NOW - 2 * DAY, NOW - DAY, NOW):  # another backup looks the same, so the command does not choose
        build("abbb", timestamp)
        said = refused(s, "1", 2)
        same(["k1", "k2"], re.findall(r"-0  (k\d)", said), "the keys that are shown")
    same(1, s.to("1", "--skip-existing", "--conflicts", "keep")[0], "records beside the keys that are kept")
    same("a a a b", s.values("1"), "the values that are kept")
    s.to("1", "--skip-existing", "--conflicts", "source")
    produce(s, "", [{"key": "k0", "value": "c"}])
    same(1, s.to("1", "--skip-existing")[0], "newer records of the same source")
    build("cbbb", NOW + 1)
    same(0, s.to("1", "--skip-existing")[0], "records for the same values again")
    build("aaaa", NOW - DAY)  # the target still has three of these records, further up
    s.to("1", "--skip-existing", "--conflicts", "source")
    same([(f"k{i}", "a") for i in range(4)], compact(s, "1"), "the table")
    for words in (("--conflicts", "keep"), ("--skip-existing", "--conflicts", "newest")):
        s.to("1", *words, status=2)


def deleted_at_the_source(s):
    """The tombstone has expired there. Then the key returns, with the time of an old event."""
    rebuild(s, [{"key": key, "value": "old", "timestamp": NOW - DAY} for key in ("gone\x1b", "k")])
    s.create("1", COMPACT)
    s.to("1")
    produce(s, "", [{"key": "gone\x1b", "value": None}])
    wait_until(lambda: compact(s, "") == [("k", "old")], 120, "the tombstone to go")
    check("\x1b" not in refused(s, "1", 1), "a key controls the terminal")
    producer = Transactions(spec.Apis(s.ctx.deps / "jars"), s.broker, s.name, s.name)
    producer.write([(b"open", b"")])
    s.write([(b"gone\x1b", b"hidden")], timestamp=NOW - 2 * DAY)
    said = s.to("1", "--skip-existing", "--conflicts", "source", "--yes", "--timeout", "3s", status=1)[1]
    same([("gone\x1b", "old"), ("k", "old")], records(s, "1"), f"the records while a transaction hides the key, after {said}")
    producer.end(False)
    refused(s, "1", 1)
    s.to("1", "--skip-existing", "--conflicts", "source")
    same([("gone\x1b", "hidden"), ("k", "old")], compact(s, "1"), "the table")


def backdated(s):
    """The keys whose last record in the target has another value than the source's, and a later timestamp than all of those."""
    source, found = s.rows(""), set()
    for key, last in {r["key"]: r for r in s.rows("1")}.items():
        theirs = [r for r in source if r["key"] == key]
        if theirs and theirs[-1]["value"] != last["value"] and all(r["timestamp"] < last["timestamp"] for r in theirs):
            found.add(key)
    return found


def deleted_in_the_target(s):
    """Neither the present delete.retention.ms nor the age of a record shows that no tombstone is gone."""
    s.cli.run("topic", "alter", s.name, COMPACT, "--yes")
    produce(s, "", [{"key": key, "value": "old"} for key in "abc"])
    for target in ("expired", "trimmed"):
        s.create(target, "cleanup.policy=compact,delete", "delete.retention.ms=0")
        s.to(target)
    produce(s, "expired", [{"key": key, "value": None} for key in "ac"])
    wait_until(lambda: compact(s, "expired") == [("b", "old")], 120, "the tombstones to go")
    s.cli.run("topic", "alter", s.name + "expired", f"delete.retention.ms={9 * DAY}")
    same(["a", "c"], sorted(re.findall(r"-0  (.)", refused(s, "expired", 2))), "the keys that are shown")
    produce(s, "trimmed", [{"key": "c", "value": None}, {"key": "own", "value": "v"}])
    s.cli.run("topic", "trim", s.name + "trimmed", "--before", -1, "--yes")
    refused(s, "trimmed", 3)
    said = s.to("trimmed", "--skip-existing", "--conflicts", "keep", status=1)[1]
    check("3 keys that may be new will not be copied" in said and "--yes" in said, said)
    same(0, s.to("trimmed", "--skip-existing", "--conflicts", "keep", "--yes")[0], "records that are kept out")
    same(3, s.to("trimmed", "--skip-existing", "--conflicts", "add")[0], "records that are added")
    produce(s, "", [{"key": "d", "value": "new"}])
    refused(s, "trimmed", 1)  # its tombstone would be gone already
    s.cli.run("topic", "alter", s.name + "trimmed", f"delete.retention.ms={9 * DAY}")
    same(1, s.to("trimmed", "--skip-existing")[0], "newer records of the same source")
    produce(s, "", [{"key": "b", "value": "new"}])
    same(1, s.to("expired", "--skip-existing", "--conflicts", "keep", "--yes")[0], "records beside the keys that are kept out")
    refused(s, "expired", 3)


def deleted_between_copies(s):
    """A copy skips the keys for their tombstones. Then the source replaces the record that shows how far that copy came."""
    s.cli.run("topic", "alter", s.name, COMPACT, "--yes")
    s.create("1", COMPACT, f"delete.retention.ms={9 * DAY}")
    produce(s, "", [{"key": key, "value": "old", "timestamp": NOW - 20 * DAY} for key in "ab"])
    s.to("1")
    produce(s, "1", [{"key": key, "value": None} for key in "ab"])
    produce(s, "", [{"key": "c", "value": "first"}])
    same(1, s.to("1", "--skip-existing")[0], "records beside the deleted keys")
    s.cli.run("topic", "alter", s.name + "1", "delete.retention.ms=0", "--yes")
    wait_until(lambda: compact(s, "1") == [("c", "first")], 120, "the tombstones to go")
    s.cli.run("topic", "alter", s.name + "1", f"delete.retention.ms={9 * DAY}")
    produce(s, "", [{"key": "c", "value": "second"}])
    same(1, s.to("1", "--skip-existing", "--conflicts", "keep", "--yes")[0], "records beside the keys that are kept out")
    produce(s, "", [{"key": key, "value": "third"} for key in ("c", "new")])
    compact(s, "")
    same(["a", "b"], sorted(re.findall(r"-0  (.)", refused(s, "1", 2))), "the keys that are shown")
    s.to("1", "--skip-existing", "--conflicts", "keep", "--yes")
    same([("c", "third"), ("new", "third")], compact(s, "1"), "the table")


def keeps(s, choice, refusal, table, there, partitions):
    """Of the table only those keys may be missing afterwards that the refusal has counted, and only after `keep`."""
    counted = sum(map(int, re.findall(r"(\d+) keys may have had a tombstone", refusal))) * (choice == "keep")
    s.to("1", "--skip-existing", "--conflicts", choice, *["--yes"] * bool(counted))
    found = live(compact(s, "1", partitions))
    missing = table.keys() - found.keys() - there.keys()
    same(counted, len(missing), f"the keys that `{choice}` leaves out")
    same({key: table[key] for key in table.keys() - missing}, found, f"the table after `{choice}`")


def drawn_conflicts(s, rng):
    """The source is built again or goes on, and loses its tombstones. An application owns some keys of the target."""
    partitions, own = rng.randint(1, 3), {f"k{rng.randrange(30)}": "own" for _ in range(4)}
    s.create("1", COMPACT, partitions=partitions)
    produce(s, "1", [{"key": key, "value": value, "timestamp": NOW} for key, value in own.items()])
    foreign = set()  # keys whose last record in the target came from an earlier source
    for turn, age in enumerate(rng.sample(range(7, 11), 3)):
        rows = draw_records(rng, rng.randint(9, 60), "v", NOW - age * DAY)
        rows = [row | {"value": row["value"] and f"{turn}{row['value']}"} for row in rows]
        rebuilt = not turn or rng.random() < 0.6
        if rebuilt:
            rebuild(s, rows)
        else:
            produce(s, "", rows)
        if rng.random() < 0.5:
            wait_until(lambda: None not in dict(compact(s, "")).values(), 120, "the tombstones to go")
        source = {key: value for key, value in records(s, "") if key not in own}
        there = {key: value for key, value in records(s, "1") if key not in own}
        absent = live(there).keys() - source.keys()
        foreign = set(there) if rebuilt else foreign
        conflicts = absent | {key for key in foreign & source.keys() if there[key] != source[key]}
        conflicts |= backdated(s) - own.keys()
        decided = rebuilt or bool(conflicts)  # which also marks the equal values as this source's
        foreign -= source.keys() | absent if decided else set()
        # The record that closes a segment is copied like any other.
        if rebuilt and turn and "roll" not in {r["key"] for r in s.rows("")}:
            write(s.broker, s.name, 0, [(b"roll", b"")], timestamp=NOW)
        if conflicts:
            said = refused(s, "1", len(conflicts), but_lacking=True)  # compaction also removes records that close a segment
        if conflicts and rng.random() < 0.5:
            table = source | {key: there[key] for key in conflicts}
            keeps(s, rng.choice(["keep", "add"]), said, live(table) | own, there | own, partitions)
        deleted = [key for key in conflicts if source.get(key) is None]
        if deleted:
            said = s.to("1", "--skip-existing", "--conflicts", "source", status=1)[1]
            check(f"{len(deleted)} keys will be deleted" in said and "--yes" in said, said)
        s.to("1", "--skip-existing", *(["--conflicts", "source"] if decided else add_if_removed(s)), *["--yes"] * bool(deleted))
        same(0, s.to("1", "--skip-existing")[0], "records of a second run")
        same(live(source) | own, live(compact(s, "1", partitions)), f"the table after turn {turn}")


def rescued_beside_an_application(s):
    """It writes with the times of its events, which precede those of the backup."""
    s.cli.run("topic", "alter", s.name, COMPACT, "--yes")
    produce(s, "", [{"key": f"k{i}", "value": "old", "timestamp": NOW} for i in range(3)])
    s.create("1", COMPACT)
    theirs = [("k0", "corrected"), ("k1", None)]
    produce(s, "1", [{"key": key, "value": value, "timestamp": NOW - HOUR} for key, value in theirs])
    said = s.to("1", "--skip-existing")[1]
    check("2 of them have a later timestamp" in said and "--append" not in said, said)
    same([*theirs, ("k2", "old")], records(s, "1"), "the records")


def removed_tombstones(s):
    s.cli.run("topic", "alter", s.name, COMPACT, "--yes")
    s.write([(b"k", b"old")], timestamp=NOW - DAY)
    for target, kept_ms in (("removed", 0), ("kept", 9 * DAY), ("whole", 0)):
        s.create(target, COMPACT, f"delete.retention.ms={kept_ms}")
        rows = [{"key": "k", "value": None}] if target == "removed" else [{"key": "other", "value": "v"}] * (1 + (target == "kept"))
        produce(s, target, rows)
        wait_until(lambda t=target: "k" not in dict(compact(s, t)), 120, "the tombstone to go")
        if not s.restores and target != "whole":
            refused(s, target, 1)
            continue
        said = s.to(target, "--skip-existing")[1]
        same(target == "removed", "keys that were deleted there" in said, f"whether it warns for `{target}` in {said}")


def concurrent_writes(s):
    """A quota holds the command up between two codecs, until a signal has stopped it."""
    for i, codec in enumerate(("none", "gzip") * 4):
        s.write([(b"k%d" % i, LARGE)], codec=codec)
    s.create("1", COMPACT)
    quota = ("--client-id", "sluice")
    s.cli.run("quota", "set", *quota, "producer_byte_rate=3000")
    command = [s.cli.program, *s.words("1"), "--timeout", "300s", "--yes"]
    with subprocess.Popen(command, env=s.cli.env, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as copy:
        try:
            wait_until(lambda: s.rows("1"), 60, "the first record")
            copy.send_signal(signal.SIGSTOP)
            s.write([(b"k0", b"stays"), (b"k7", b"lost"), (b"other", b"stays")], "1")
        finally:
            s.cli.run("quota", "delete", *quota)
            copy.send_signal(signal.SIGCONT)
        said = copy.communicate(timeout=300)[1]
    check(copy.returncode == 1 and "others wrote 3 records" in said and "1 keys that others wrote" in said, said)


def run(ctx):
    if ctx.upstream:
        return
    broker, first = ctx.broker(CONFIG), int(os.environ.get("SLUICE_TEST_SEED", "1"))

    def play(command, test, name, *args):
        ctx.results.run(f"copied_keys/{command}/{name}", lambda: test(Confirmed(ctx, broker, command, name), *args), ctx.logs)

    for command, tests in (("copy", (origins, outdated_copies, source_set_back, other_origins, rebuilt_source, deleted_at_the_source)),
                           ("restore", (history, placed_by_key, one_by_one, concurrent_writes))):  # fmt: skip
        for test in (warnings, removed_tombstones, rescued_beside_an_application, *tests):
            play(command, test, test.__name__)
    for test in (deleted_in_the_target, deleted_between_copies):
        play("copy", test, test.__name__)
    for seed in range(first, first + (30 if ctx.long else 3)):
        for command, test in (("restore", drawn), ("copy", drawn), ("copy", drawn_repeats), ("copy", drawn_conflicts)):
            play(command, test, f"{test.__name__}.{seed:04}", random.Random(f"{command} {seed}"))
    broker.stop()
