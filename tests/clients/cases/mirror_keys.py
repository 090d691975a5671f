"""What a consumer of a compacted topic sees after `mirror fetch-late` or `failback`, and the next compaction.
SLUICE_TEST_SEED draws other topics."""

import contextlib
import itertools
import os
import random
import resource
import subprocess
import time

from cases.mirror_back import AT_ONCE, Trap, running, transfer, trapped_source
from lib import spec
from lib.by_hand import Transactions
from lib.mirror import DAY, LIMIT, TARGET, Mirror, commit, committed, create, offsets, send
from lib.results import check, same
from lib.wait import wait_until

COMPACT = {"cleanup.policy": "compact", "segment.ms": 3_600_000, "min.cleanable.dirty.ratio": 0, "retention.ms": -1}
COMPACT |= {"message.timestamp.after.max.ms": 2**62, "message.timestamp.before.max.ms": 2**62}
EAGER = {"log.initial.task.delay.ms": 0}
LATER = itertools.count(int(time.time() * 1000) + DAY, DAY)
KEEP, ADD, SOURCE = (("--conflicts", word) for word in ("keep", "add", "source"))


class Table:
    """A compacted topic that has been mirrored and promoted."""

    def __init__(self, m, name, first, partitions=1, how=()):
        self.m, self.name, self.partitions = m, name, partitions
        create(m.source, name, partitions, COMPACT)
        self.write(m.source, first)
        m.start()
        m.until_copied({name: partitions})
        m.promote(name, *how)
        m.stop()

    def write(self, broker, rows):
        for p in range(self.partitions):
            if its := [(k.encode(), v and v.encode()) for k, v in rows if sum(k.encode()) % self.partitions == p]:
                send(broker, self.name, its, p)

    def rows(self, broker):
        return [(r["key"], r["value"]) for r in self.m.rows("consume", self.name, "--to", "end", at=broker) if r["key"] != "roll"]

    def live(self, broker):
        return {key: value for key, value in dict(self.rows(broker)).items() if value is not None}

    def compacted(self, broker, expire=False):
        """The live keys afterwards. A record of a later day closes the active segment; its value is the same in both clusters."""
        if expire:
            self.m.sluice("topic", "alter", self.name, "delete.retention.ms=0", "--yes", at=broker)

        def is_done():
            rows = self.rows(broker)
            if len(rows) == len(dict(rows)) and not (expire and None in dict(rows).values()):
                return True
            for p in range(self.partitions):
                send(broker, self.name, [(b"roll", b"")], p, timestamp=next(LATER))
            return False

        wait_until(is_done, LIMIT, f"the compaction of {self.name}", step=0.2)
        return self.live(broker)

    def ends(self):
        return [offsets(broker, self.name, self.partitions) for broker in (self.m.source, self.m.target)]

    def refused(self, command, text, *options):
        before = self.ends()
        said = self.m.sluice("mirror", command, self.m.file, *AT_ONCE, *options, status=1)[1]
        check(text in said, f"{command} does not say '{text}': {said}")
        same(before, self.ends(), "the ends after a refusal")
        return said


def drawn(m, name, rng):
    """Both clusters are written to. What is decided in one direction holds in the other."""

    def draw(tag):
        return [(f"k{rng.randrange(25)}", rng.choice([None, "on", f"{tag}{i}", f"{tag}{i}"])) for i in range(rng.randint(1, 25))]

    t = Table(m, name, draw("first"), rng.randint(1, 3))
    sides = [("fetch-late", m.source, m.target), ("failback", m.target, m.source)]
    for turn in range(2):
        rng.shuffle(sides)
        (command, origin, destination), (back, _, _) = sides
        want, theirs, ours = t.live(origin), draw(f"o{turn}."), draw(f"d{turn}.")
        t.write(origin, theirs)
        t.write(destination, ours)
        theirs, ours, choice = dict(theirs), dict(ours), rng.choice([KEEP, SOURCE])
        conflicts = [key for key in theirs.keys() & ours.keys() if theirs[key] != ours[key]]
        deleted = [key for key in conflicts if theirs[key] is None]
        if conflicts:
            t.refused(command, f": {len(conflicts)} keys conflict")
        if deleted:
            t.refused(command, f"{len(deleted)} keys will be deleted", *SOURCE)
        transfer(m, command, *(choice if conflicts else ()), *["--yes"] * bool(deleted))
        want = {k: v for k, v in (want | (theirs | ours if choice == KEEP else ours | theirs)).items() if v is not None}
        same(want, t.compacted(destination) if rng.random() < 0.5 else t.live(destination), f"the table after {command} {choice}")
        transfer(m, back)
        same(want, t.live(origin), f"the table after {back}")
    same([want] * 2, [t.compacted(broker) for broker in (m.source, m.target)], "the tables")


def expired_at_the_origin(m, name):
    """The target has deleted keys, and compaction has removed the tombstones."""
    t = Table(m, name, [(f"k{i}", "old") for i in range(40)])
    t.write(m.target, [(f"k{i}", None) for i in range(30)] + [("new", "v")])
    t.write(m.source, [("late", "v")])
    transfer(m, "fetch-late")
    want = t.compacted(m.target, expire=True)
    m.sluice("topic", "alter", name, f"delete.retention.ms={DAY}")  # too late
    m.sluice("topic", "alter", name, "max.message.bytes=200", "--yes", at=m.source)  # so the tombstones need several batches
    check(f"{name}-0  k" in t.refused("failback", ": 30 keys conflict"), "no key is shown")
    t.refused("failback", "30 keys will be deleted", *SOURCE)
    transfer(m, "failback", *SOURCE, "--yes")
    same(0, transfer(m, "fetch-late")[0], "records that are fetched, which the tombstones are not")
    same([want] * 2, [t.compacted(broker) for broker in (m.source, m.target)], "the tables")


def expired_at_the_destination(m, name):
    t = Table(m, name, [("gone", "old"), ("k", "old")])
    m.sluice("topic", "alter", name, "delete.retention.ms=0", "--yes")
    t.write(m.source, [("new", "late")])
    same(1, transfer(m, "fetch-late")[0], "records while the target has removed nothing")
    t.write(m.target, [("gone", None)])
    t.compacted(m.target, expire=True)
    m.sluice("topic", "alter", name, f"delete.retention.ms={DAY}")  # too late
    t.write(m.source, [("gone", "late"), ("k", "late")])
    check("expired" in t.refused("fetch-late", ": 1 keys conflict"), "the cause is not named")
    t.refused("fetch-late", "1 keys that may be new will never be copied", *KEEP)
    transfer(m, "fetch-late", *KEEP, "--yes")
    same({"k": "late", "new": "late"}, t.compacted(m.target), "the table")


def trimmed(m, name):
    """A trim removes a tombstone of any age. New keys can be had without the late values of the others."""
    t = Table(m, name, [("k", "old")])
    t.write(m.target, [("gone", None)])
    t.write(m.target, [("k", "newer")])
    m.sluice("topic", "alter", name, "cleanup.policy=compact,delete", "--yes")
    m.sluice("topic", "trim", name, "--before", -1, "--yes")
    t.write(m.source, [("k", "late"), ("new", "late")])
    t.refused("fetch-late", ": 2 keys conflict")
    transfer(m, "fetch-late", *ADD)
    same({"k": "newer", "new": "late"}, t.live(m.target), "the table")


def failback_first(m, name):
    """A late write hides that the target has deleted the key."""
    t = Table(m, name, [("gone", "old"), ("k", "old")])
    t.write(m.target, [("gone", None)])
    t.write(m.source, [("gone", "late")])
    t.compacted(m.target, expire=True)
    check("fetch-late" in t.refused("failback", ": 1 keys conflict"), "the step before `source` is not named")
    t.refused("failback", "first run `sluice mirror fetch-late`", *SOURCE, "--yes")
    transfer(m, "fetch-late", *KEEP, "--yes")
    t.refused("failback", "1 keys will be deleted", *SOURCE)
    transfer(m, "failback", *SOURCE, "--yes")
    transfer(m, "fetch-late")
    same([{"k": "old"}] * 2, [t.live(broker) for broker in (m.source, m.target)], "the tables")


def unfetched(m, name):
    """The source has keys that the target never had, and the target has been compacted."""
    t = Table(m, name, [("k", "old")])
    t.write(m.source, [("only here", "late")])
    t.write(m.target, [("k", "new"), ("k", "newer")])
    t.compacted(m.target)
    t.refused("failback", "first run `sluice mirror fetch-late`", *SOURCE, "--yes")
    transfer(m, "fetch-late", *ADD)
    transfer(m, "failback", *SOURCE)
    same([{"k": "newer", "only here": "late"}] * 2, [t.live(broker) for broker in (m.source, m.target)], "the tables")


def forced(m, name):
    """The unused offsets of a forced promotion are no removed records."""
    t = Table(m, name, [("k", "old")], how=("--force", "--yes"))
    t.write(m.target, [("a", "new")])
    t.write(m.source, [("b", "late")])
    same([1, 1], [transfer(m, command)[0] for command in ("fetch-late", "failback")], "records")


def many_keys(m, name):
    """They take more memory than the command may use."""

    def limited(*options):
        line = [m.ctx.unsanitized("sluice"), "mirror", "failback", m.file, *AT_ONCE, *options, *m.args]
        return subprocess.run(line, stdin=subprocess.DEVNULL, capture_output=True, text=True, env=m.env, timeout=300, check=False,
                              preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_DATA, (64 << 20,) * 2))  # fmt: skip

    def fill(broker, keys, value):
        line = [m.ctx.build / "sluice", "produce", name, "--jsonl", "-b", broker.bootstrap]
        rows = "".join(f'{{"key":"{i}","value":"{value}"}}\n' for i in keys)
        subprocess.run(line, input=rows, text=True, env=m.env, timeout=300, check=True, capture_output=True)

    t = Table(m, name, [("k", "old")])
    fill(m.target, range(500_000), "new")
    fill(m.source, range(0, 500_000, 1000), "late")
    check(": 500 keys conflict" in (said := limited().stderr), said)
    fill(m.source, range(100_000), "late")
    before = t.ends()
    check("more memory" in (said := limited(*KEEP).stderr), said)
    same(before, t.ends(), "the ends after a refusal")
    same(0, (done := limited(*SOURCE)).returncode, f"exit status after {done.stderr}")
    m.sluice("topic", "delete", name, "--yes", at=m.source)
    m.sluice("topic", "delete", name, "--yes")


def reported_once(m, name):
    """The command makes one attempt after another while a forgotten producer repeats its key."""
    t = Table(m, name, [("k", "old")])
    t.write(m.target, [("k", "new")])
    with running(m, "fetch-late", "--quiet-period", "2s", "--wait", "0s", *KEEP) as command:
        wait_until(lambda: t.write(m.source, [("k", "late")]) or command.poll() is not None, LIMIT, "the command's end", step=0.05)
        said = command.communicate(timeout=LIMIT)[1]
    same(1, said.count("have one value"), f"reports in {said}")


def groups(m, name):
    """Records that are left out do not count as read."""
    t = Table(m, name, [("first", "v")])
    t.write(m.source, [("a", "late"), ("b", "late")])
    t.write(m.target, [(key, "new") for key in "abcde"])
    commit(m.target, name, name, 4)
    commit(m.source, name, name, 3)
    transfer(m, "failback", *KEEP)
    check({"d", "e"} <= set(dict(t.rows(m.source)[committed(m.source, name, name)[0] :])), "the group skips a record")


def open_transaction(m, name):
    """Its record may be aborted, so it neither keeps a late write out nor is overwritten."""
    t = Table(m, name, [("k", "old")])
    t.write(m.source, [("k", "late")])
    producer = Transactions(spec.Apis(m.ctx.deps / "jars"), m.target, name, name)
    producer.write([(b"k", b"open")])
    said = m.sluice("mirror", "fetch-late", m.file, "--quiet-period", "0s", "--wait", "0s", *KEEP, status=1)[1]
    check("open transaction" in said, said)
    producer.end(False)
    same(1, transfer(m, "fetch-late")[0], "records after the abort")


def meanwhile(m, name, trap):
    """A producer writes a key while its batch is under way. Then it does so after the command was killed."""
    t = Table(m, name, [("k", "old")])
    m.configure({"bootstrap.servers": f"127.0.0.1:{trap.port}", "topics": name})
    for key in ("overtaken", "killed"):
        t.write(m.target, [(key, "copied"), (f"beside {key}", "copied")])
        trap.armed = True
        with running(m, "failback", *AT_ONCE) as command:
            wait_until(lambda command=command: trap.caught.qsize() or command.poll() is not None, LIMIT, "a Produce")
            frame, connection = trap.caught.get_nowait()
            t.write(m.source, [(key, "newer")])
            if key == "overtaken":
                connection.sendall(frame)
                said = command.communicate(timeout=LIMIT)[1]
                check(command.returncode == 1 and "1 keys of partition" in said and "such as overtaken" in said, said)
    t.refused("fetch-late", "first repeat `sluice mirror failback`", *SOURCE)
    t.refused("failback", ": 1 keys conflict")
    transfer(m, "failback", *KEEP)
    same(["newer", "copied"], [t.compacted(m.source)[key] for key in ("killed", "beside killed")], "the values")


def run(ctx):
    if ctx.upstream:
        return
    first = int(os.environ.get("SLUICE_TEST_SEED", "1"))
    with contextlib.closing(Trap()) as trap:
        source, target = trapped_source(ctx, trap, EAGER), ctx.broker(TARGET | EAGER, "target")

        def play(test, name, *args):
            with Mirror(ctx, source, target, {"topics": name}) as m:
                test(m, name, *args)

        cases = [(test, test.__name__) for test in (expired_at_the_origin, expired_at_the_destination, groups, open_transaction)]
        cases += [(test, test.__name__) for test in (trimmed, failback_first, unfetched, forced, reported_once, *[many_keys] * ctx.long)]
        cases += [(meanwhile, "meanwhile", trap)]
        cases += [(drawn, f"drawn.{seed:04}", random.Random(seed)) for seed in range(first, first + (30 if ctx.long else 3))]
        for case in cases:
            ctx.results.run(f"mirror_keys/{case[1]}", lambda case=case: play(*case), ctx.logs)
