"""Drawn damage to a stopped standalone broker's metadata files.

`sluice log check` exits with 0 if and only if the broker starts. A broker that starts has all its metadata. After a refusal, the
command in its message brings every record back. SLUICE_TEST_DAMAGES=FIRST..LAST chooses the seeds.
"""

import os
import random
import re
import shutil
import time

from cases.cli import Cli
from cases.logtools import sluice
from lib import batch, wire
from lib.broker import BrokerDied
from lib.metadata_files import LOG, damage
from lib.results import check, same

MONTH_MS = 31 * 86400 * 1000
DAMAGES_PER_SCENE = 8


class Scene:
    """Topics whose records are older than the default retention, and a group."""

    def __init__(self, ctx, config, rng):
        self.ctx, self.topics = ctx, {}
        self.broker = ctx.broker({"log.retention.check.interval.ms": 10, "log.initial.task.delay.ms": 0,
                                  "offsets.topic.num.partitions": 2, **config}, name=f"scene-{rng.random()}")  # fmt: skip
        self.cli = Cli(ctx, self.broker.bootstrap)
        for i in range(5):
            if i == 3:
                rng.choice([self.broker.stop, self.broker.kill])()
                self.broker.start()
            self.add(f"t{i}", rng.randint(1, 4))
            if i == 1:
                self.cli.run("group", "reset", "readers", "t0", "-p", 0, "--to", 2, "-y")
        self.settings = self.describe()

    def add(self, topic, partitions):
        self.topics[topic] = partitions
        with wire.Connection(self.broker.host, self.broker.port, 60) as c:
            same(0, c.create_topic(topic, partitions, {"segment.ms": 10**9 + partitions}), "error of CreateTopics")
            self.cli.run("topic", "alter", topic, "retention.ms=-1")
            c.wait_for_leaders(topic, partitions)
            for p in range(partitions):
                old = batch.encode([f"{topic}-{p}".encode()] * 3, timestamp=int(time.time() * 1000) - MONTH_MS)
                same(0, c.produce(topic, p, old).error, "error of Produce")

    def describe(self):
        keys = '"configurationKeys":["segment.ms","retention.ms","retention.bytes"]'
        resources = ",".join(f'{{"resourceType":2,"resourceName":"{t}",{keys}}}' for t in self.topics)
        return self.cli.rows("api", "DescribeConfigs", f'{{"resources":[{resources}]}}')

    def verify_records(self):
        same([2], [r["committed"] for r in self.cli.rows("group", "describe", "readers")], "the group's offset")
        want = sorted(f"{t}-{p}" for t, n in self.topics.items() for p in range(n) for _ in range(3))
        same(want, sorted(self.cli.text("consume", *self.topics, "--from", "start", "--to", "end").split()), "records")

    def starts(self):
        try:
            self.broker.start()
        except BrokerDied:
            same(1, self.broker.proc.returncode, "exit status of a refused start")
            self.broker.kill()
            return False
        return True

    def judge(self, rng):
        """Returns whether the first start has served."""
        status, report = sluice(self.ctx, "check", self.broker.data)
        started = self.starts()
        same(int(not started), status, f"exit status of log check, beside the start; {report}")
        if started:
            same(self.settings, self.describe(), "topics and their settings")
        else:
            check(not self.starts(), "the second start is not refused")
            remedy = re.search(r"run `sluice log (give-up \S+ --metadata)`", self.broker.log_tail(5))
            check(remedy and remedy[0] in report, f"the start and the check do not name the remedy: {report}")
            same(0, sluice(self.ctx, *remedy[1].split())[0], "exit status of the remedy")
            self.broker.start()
        self.cli.run("topic", "create", "later")
        rng.choice([self.broker.stop, self.broker.kill])()
        status, report = sluice(self.ctx, "check", self.broker.data)
        same(0, status, f"exit status of log check after a run; {report}")
        self.broker.start()
        self.verify_records()
        self.broker.kill()
        return started


def removed_while_running(ctx):
    """The shutdown writes the directory again."""
    scene = Scene(ctx, {"sluice.journal.file.bytes": 2 << 20, "sluice.direct.min.bytes": 1 << 30}, random.Random(1))
    shutil.rmtree(scene.broker.data / LOG)
    scene.add("meanwhile", 1)
    scene.settings = scene.describe()
    with wire.Connection(scene.broker.host, scene.broker.port, 60) as c:
        same(0, c.create_topic("bulk", 1, {}), "error of CreateTopics")
        c.wait_for_leaders("bulk", 1)
        records = batch.encode([bytes(30_000)])
        for _ in range(250):  # through several checkpoints
            same(0, c.produce("bulk", 0, records).error, "error of Produce")
    scene.broker.stop()
    check(scene.judge(random.Random(1)), "the start is refused")


def zeroed_tail(ctx):
    rng = random.Random(0)
    s = Scene(ctx, {}, rng)
    s.broker.stop()
    last = max((s.broker.data / LOG).glob("*.log"))
    sound = last.read_bytes()
    last.write_bytes(sound[:-322] + bytes(322))
    check(not s.starts(), "the broker starts without the end of its metadata log")
    last.write_bytes(sound)
    status, text = sluice(ctx, "give-up", s.broker.data, "--metadata")
    check(status == 0 and "no metadata is missing" in text, text)
    last.write_bytes(sound[:-322])
    check(not s.judge(rng), "an earlier give-up counts for this loss")


def drawn(ctx, seed):
    rng = random.Random(seed)
    config = {"metadata.log.max.record.bytes.between.snapshots": rng.choice([1, 700, 1500, 10**6]),
              "internal.metadata.log.segment.bytes": rng.choice([2048, 1 << 20]),
              "metadata.max.retention.bytes": rng.choice([0, -1])}  # fmt: skip
    s = Scene(ctx, config, rng)
    (s.broker.kill if seed % 2 else s.broker.stop)()
    sound = s.broker.data.rename(s.broker.dir / "sound")
    for _ in range(DAMAGES_PER_SCENE):
        shutil.copytree(sound, s.broker.data)
        done = [damage(s.broker.data, rng) for _ in range(rng.choice([1, 1, 2]))]
        with s.broker.log_path.open("a") as log:
            print("--- damage", done, file=log)
        s.judge(rng)
        shutil.rmtree(s.broker.data)


def run(ctx):
    if ctx.upstream:
        return
    ctx.results.run("metadata_damage/zeroed-tail", lambda: zeroed_tail(ctx), ctx.logs)
    ctx.results.run("metadata_damage/removed-while-running", lambda: removed_while_running(ctx), ctx.logs)
    first, last = map(int, os.environ.get("SLUICE_TEST_DAMAGES", "1..40" if ctx.long else "1..2").split(".."))
    ctx.results.run("metadata_damage/drawn", lambda: [drawn(ctx, seed) for seed in range(first, last + 1)], ctx.logs)
