"""What an operator does to a file that a refused start has named: delete it, empty it, or put an older copy back.

Each kind of file in a log directory is damaged in turn. If that refuses the start, each move is tried on each file that the message
names. The next start must serve all records, be refused with a cure that works, or report a loss in its log and in `sluice doctor`.
The broker has the only replica. SLUICE_TEST_VERBOSE=1 prints every case.
"""

import functools
import itertools
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess

from lib import batch, by_hand, wire
from lib.broker import BrokerDied
from lib.cluster import BOTH, Cluster
from lib.results import Failure, check, same
from lib.wait import Timeout, wait_until

CONFIG = {
    "min.insync.replicas": 1,
    "offsets.topic.replication.factor": 1,
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
    "transaction.state.log.num.partitions": 1,
    "metadata.log.max.record.bytes.between.snapshots": 1500,
    "message.max.bytes": 100_000,
    "sluice.journal.file.bytes": 2 << 20,
    "sluice.journal.files": 3,
    "sluice.writeback.age.ms": 20,
    "sluice.reactors": 1,
}
TOPIC, PARTITIONS = "orders", 2
LOSS = re.compile(r"records are missing|are lost|damaged batch|is offline|stray directory|was given up")


def overwrite(path, part):
    """At that fraction of what the file holds."""
    data = bytearray(path.read_bytes())
    at = int(len(data.rstrip(b"\0")) * part)
    at -= at % 4096 if path.suffix == ".journal" else 0
    data[at : at + 24] = b"\xff\x00damage" * 3
    path.write_bytes(data)


def empty(path):
    for file in [path] if path.is_file() else path.iterdir():
        file.unlink() if file != path else file.write_bytes(b"")


def delete(path):
    shutil.rmtree(path) if path.is_dir() else path.unlink()


DAMAGES = {
    "damaged at its start": lambda path: overwrite(path, 0),
    "damaged": lambda path: overwrite(path, 0.5),
    "empty": empty,
    "missing": delete,
}


def put_back(scene, older, path):
    """False: there is no copy that differs."""
    copy, sound = (scene.saved(name) / path.relative_to(scene.root) for name in (older, "sound"))
    if not copy.exists() or subprocess.run(["diff", "-rq", copy, sound], capture_output=True, check=False).returncode == 0:
        return False
    if path.exists():
        delete(path)
    scene.copy(copy, path)
    return True


MOVES = {
    "deleted": lambda scene, path: path.exists() and not delete(path),
    "emptied": lambda scene, path: path.exists() and not empty(path),
    "from the previous run": lambda scene, path: put_back(scene, "previous", path),
    "from earlier in the run": lambda scene, path: put_back(scene, "earlier", path),
}


class Scene:
    """A broker that has run twice. It has rolled segments, an aborted transaction, a group, and a topic of its second run."""

    def __init__(self, ctx, clustered, dirs, crashed, config=None):
        self.ctx, self.records, self.failures = ctx, {}, []
        cluster = Cluster(ctx, CONFIG)
        self.broker = cluster.add(BOTH) if clustered else ctx.broker(CONFIG, start=False)
        self.root = self.broker.dir / "disks"
        self.broker.config["log.dirs"] = ",".join(str(self.root / f"data{i}") for i in range(dirs))
        self.broker.config.update(config or {})
        self.broker.start()
        self.write(TOPIC, create=True)
        self.broker.stop()
        self.save("previous")
        self.broker.start()
        self.write(TOPIC)
        transactions = by_hand.Transactions(cluster.apis, self.broker, "aborts", TOPIC)
        transactions.write([b"aborted"])
        transactions.end(commit=False)
        self.broker.proc.send_signal(signal.SIGSTOP)
        self.save("earlier")
        self.broker.proc.send_signal(signal.SIGCONT)
        self.write("later", create=True)
        self.write(TOPIC)
        if crashed:
            wait_until(self.ends_are_marked, 60, "the journals' end marks")
        (self.broker.kill if crashed else self.broker.stop)()
        self.save("sound")

    def ends_are_marked(self):
        """A journal that is older by a few seconds looks like the real one."""
        marks = self.root.glob("*/sluice.journal.end")
        return all(m.read_bytes() != (self.saved("earlier") / m.relative_to(self.root)).read_bytes() for m in marks)

    def saved(self, name):
        return self.broker.dir / name

    def copy(self, source, target):
        shutil.rmtree(target, ignore_errors=True)
        subprocess.run(["cp", "-a", "--sparse=always", source, target], check=True)

    def save(self, name):
        self.copy(self.root, self.saved(name))

    def write(self, topic, create=False):
        with wire.Connection(self.broker.host, self.broker.port) as c:
            if create:
                same(0, c.create_topic(topic, PARTITIONS, {"internal.segment.bytes": 4096}), "error of CreateTopics")
            c.wait_for_leaders(topic, PARTITIONS)
            for p in list(range(PARTITIONS)) * 10:
                values = self.records.setdefault((topic, p), [])
                values.append(f"{topic}-{p} {len(values)}".encode().ljust(500))
                same(0, c.produce(topic, p, batch.encode(values[-1:])).error, "error of Produce")
            c.wait_for_coordinator("readers")
            same([0], c.commit("readers", TOPIC, len(self.records[TOPIC, 0]), 1), "error of OffsetCommit")

    def files(self):
        """Of the files with one name but for their numbers, the first and the last."""
        kinds = {}
        for path in sorted(p for p in self.saved("sound").rglob("*") if p.is_file()):
            path = self.root / path.relative_to(self.saved("sound"))
            if not path.parent.name.startswith(("later", f"{TOPIC}-1")):
                kinds.setdefault((path.parent, re.sub(r"\d{20}(-\d+)?", "", path.name)), []).append(path)
        return sorted({p for paths in kinds.values() for p in (paths[0], paths[-1])})

    def said(self):
        return self.broker.log_path.read_text(errors="replace").rpartition("--- start")[2]

    def starts(self):
        try:
            self.broker.start()
        except BrokerDied:
            same(1, self.broker.proc.returncode, "exit status of a refused start")
            self.broker.kill()
            return False
        return True

    def refusal(self):
        return "\n".join(line for line in self.said().splitlines()[1:] if " INFO " not in line and " WARN " not in line)

    def named_files(self):
        """With the directories of partitions and journals."""
        names = re.findall(re.escape(str(self.root)) + r"/data\d/[\w/.-]*\w", self.refusal())
        return {pathlib.Path(n) for n in names}

    def has_all(self):
        with wire.Connection(self.broker.host, self.broker.port) as c:
            for (topic, p), want in self.records.items():
                got, offset = [], 0
                while (data := c.fetch(topic, p, offset, max_wait_ms=0)[-1]) and (found := list(batch.batches(data))):
                    got += [r.value for b, raw in found if b.pid < 0 for r in batch.decode_records(b, raw)]
                    offset = found[-1][0].base_offset + found[-1][0].count
                if got != want:
                    return False
            return c.committed("readers", TOPIC, 1) == ([len(self.records[TOPIC, 0])], 0)

    def reports_loss(self):
        if not LOSS.search(self.said()):
            return False
        command = [self.ctx.build / "sluice", "doctor", "-b", self.broker.bootstrap]
        doctor = subprocess.run(command, capture_output=True, timeout=60, check=False)
        return re.search(rb"missing records|offline|damaged|stray", doctor.stdout) is not None

    def served(self):
        try:
            return wait_until(lambda: "all records" if self.has_all() else self.reports_loss() and "a reported loss", 4, "an outcome")
        except Timeout:
            raise Failure("records are lost without a report") from None

    def run(self, command):
        words = shlex.split(command.replace(" /var/tmp/journal-", f" {self.ctx.tmp}/journal-"))
        words[0] = self.ctx.build / "sluice" if words[0] == "sluice" else words[0]
        done = subprocess.run(words, capture_output=True, text=True, timeout=60, check=False)
        same(0, done.returncode, f"exit status of `{command}`: {done.stderr}")

    def cure(self):
        """Does what the message says. Returns whether that gives records up."""
        text = self.refusal()
        if found := re.search(r"(\S+/data\d)\b.*A damaged meta.properties", text):
            sound = (self.saved("sound") / pathlib.Path(found[1]).name / "meta.properties").read_text()
            pathlib.Path(found[1], "meta.properties").write_text("".join(re.findall(r"(?m)^(?:version|node\.id|cluster\.id)=.*\n", sound)))
        elif found := re.search(r"(\S+?)(?:/partition.metadata)? (?:has|is|cannot).*`(version: 0)` and `(topic_id: \S+)`", text):
            pathlib.Path(found[1], "partition.metadata").write_text(f"{found[2]}\n{found[3]}")
        elif commands := re.findall(r"`((?:mv|sluice) [^`]*)`", text):
            for command in commands:
                self.run(command)
            return True
        elif found := re.search(r"(/\S+?):? .*remove (it|the file)", text):
            pathlib.Path(found[1]).unlink()
        else:
            raise Failure("the refusal names no cure")
        return False

    def follow_refusals(self):
        gave_up = False
        for _ in range(4):
            gave_up |= self.cure()
            if self.starts():
                return f"a refusal, and after its cure {'a start' if gave_up else self.served()}"
        raise Failure("the cure does not work")

    def outcome(self):
        try:
            return self.served() if self.starts() else self.follow_refusals()
        finally:
            self.broker.kill()

    def judge(self, case):
        try:
            result = self.outcome()
        except Failure as e:
            result = f"{e}\n{self.refusal()}"
            self.failures.append(f"{case}: {result}")
        if os.environ.get("SLUICE_TEST_VERBOSE"):
            print(f"{case}: {result}", flush=True)

    def play(self, damaged, how):
        self.copy(self.saved("sound"), self.root)
        DAMAGES[how](damaged)
        if self.starts():
            self.broker.kill()
            return
        case, named = f"{damaged.relative_to(self.root)} is {how}", self.named_files() | {damaged}
        self.save("refused")
        self.judge(case)
        for path, (name, move) in itertools.product(sorted(named), MOVES.items()):
            self.copy(self.saved("refused"), self.root)
            if move(self, path):
                self.judge(f"{case}, and then {path.name} is {name}")


def play(ctx, **kind):
    scene = Scene(ctx, **kind)
    for path, how in itertools.product(scene.files(), DAMAGES if ctx.long else ["damaged"]):
        scene.play(path, how)
    check(not scene.failures, "\n".join(scene.failures))


def case(name, **kind):
    test = functools.partial(play, **kind)
    test.__name__ = name
    return test


CASES = [
    case("standalone_after_crash", clustered=False, dirs=1, crashed=True),
    case("standalone_after_shutdown", clustered=False, dirs=1, crashed=False),
]
LONG = [
    case("direct_writes_after_crash", clustered=False, dirs=1, crashed=True, config={"sluice.direct.min.bytes": 1}),
    case("two_disks_after_crash", clustered=False, dirs=2, crashed=True),
    case("two_disks_after_shutdown", clustered=False, dirs=2, crashed=False),
    case("node_after_crash", clustered=True, dirs=1, crashed=True),
    case("node_after_shutdown", clustered=True, dirs=1, crashed=False),
]
