"""The cluster of one seed: its settings, its disks and its store, and what an operator can do to it and see of it."""

import contextlib
import itertools
import json
import os
import re
import shutil
import subprocess
import time

from .. import broker, loopdisk, network, slowdisk, slowness, spec, threads, tiering
from ..cluster import BOTH, BROKER, LIMIT, Cluster
from ..results import Failure, check
from ..s3mock import S3Mock
from ..wait import Timeout, wait_until

SLOTS = "ab"  # the two entries of log.dirs; the metadata log is in the first
DISK_BYTES = 768 << 20
SETTINGS = {
    "default.replication.factor": 3,
    "auto.create.topics.enable": "false",
    "offsets.topic.num.partitions": 2,
    "transaction.state.log.num.partitions": 2,
    "share.coordinator.state.topic.num.partitions": 2,
    "group.share.heartbeat.interval.ms": 1000,
    "group.share.min.heartbeat.interval.ms": 1000,
    "group.share.record.lock.duration.ms": 15_000,
    "offsets.topic.segment.bytes": 1 << 20,
    "transaction.state.log.segment.bytes": 1 << 20,
    "log.segment.bytes": 1 << 20,
    "remote.log.storage.system.enable": "true",
    "remote.log.manager.task.interval.ms": 500,
    "log.initial.task.delay.ms": 0,
    "log.retention.check.interval.ms": 1000,
    "log.segment.delete.delay.ms": 2000,
    "log.cleaner.backoff.ms": 1000,
    "broker.session.timeout.ms": 4500,
    "broker.heartbeat.interval.ms": 500,
    "replica.lag.time.max.ms": 8000,
    "controller.quorum.fetch.timeout.ms": 2000,
    "leader.imbalance.check.interval.seconds": 7,
    "sluice.pool.bytes": 32 << 20,
    "sluice.placement": "fused",
}
DRAWN = {
    "sluice.reactors": [1, 1, 2],
    "sluice.io": ["auto", "auto", "auto", "threads"],
    "sluice.journal.file.bytes": [2 << 20, 8 << 20],
    "sluice.writeback.age.ms": [1000, 1000, 15000],
    "sluice.scrub.interval.ms": [None, 5000, 30_000],
    "follower.fetch.last.tiered.offset.enable": ["true", "false"],
    "metadata.log.max.record.bytes.between.snapshots": [20 << 20, 16384],
}


def has_loop_devices():
    return os.geteuid() == 0 and os.path.exists("/dev/loop-control")


class Site:
    """A node's log directories are symbolic links, which stand for mount points."""

    def __init__(self, ctx, draw, stack, verbose, may_slow):
        """`may_slow`: its disks can be slowed, which costs CPU for each request."""
        self.may_slow = may_slow
        self.ctx, self.verbose, self.serial = ctx, verbose, itertools.count()
        self.steps = stack.enter_context(open(ctx.tmp / "steps.log", "w", buffering=1))
        uses_s3 = draw.random() < 0.75
        drawn = {key: draw.choice(values) for key, values in DRAWN.items()}
        self.cluster = Cluster(ctx, SETTINGS | drawn)
        self.nodes, self.disks = self.cluster.nodes, {}
        for roles in [BOTH] * 3 + [BROKER] * draw.choice([0, 1, 1]):
            node = self.cluster.add(roles)
            node.detach = threads.draw(node.dir, "detach").choice([*broker.DETACH_MODES, "and-fail"])
            self.list_dirs(node, SLOTS)
            for slot in SLOTS:
                self.add_disk(node, slot, stack)
                self.mount(node, slot, self.empty_dir(node, slot))
        try:
            host, self.no_network = stack.enter_context(network.routed(self.nodes)), None
        except network.Unavailable as e:
            host, self.no_network = S3Mock.host, str(e)
        self.store = stack.enter_context(S3Mock(host=host)) if uses_s3 else tiering.Directory(ctx.tmp / "store")
        self.cluster.config |= self.store.settings()
        for node in self.nodes:
            stack.callback(node.kill)
        self.say(f"{len(self.nodes)} nodes, {self.store.settings()['sluice.tier.url']}, {drawn}")

    def say(self, text):
        line = f"{time.strftime('%H:%M:%S', time.gmtime())}.{int(time.time() * 10) % 10} {text}"
        print(line, file=self.steps)
        if self.verbose:
            self.ctx.results.say(f"      {line}")

    # ---- disks
    def add_disk(self, node, slot, stack):
        (root := node.dir / f"disk-{slot}").mkdir()
        disk = slowdisk.Disk(self.ctx.tmp, root, size=DISK_BYTES) if self.may_slow else loopdisk.Disk(root, size=DISK_BYTES)
        self.disks[node.id, slot] = disk
        if has_loop_devices():
            stack.callback(disk.down)
            disk.up()

    def path(self, node, slot):
        return node.dir / slot

    def count_recalled_files(self, node):
        return sum(".recall-" in name for slot in SLOTS for _, _, names in os.walk(self.path(node, slot)) for name in names)

    def list_dirs(self, node, slots):
        node.config["log.dirs"] = ",".join(str(self.path(node, slot)) for slot in slots)

    def empty_dir(self, node, slot):
        (made := self.disks[node.id, slot].dir / f"log-{next(self.serial)}").mkdir(parents=True)
        return made

    def mount(self, node, slot, directory):
        """Returns the directory that was there."""
        link = self.path(node, slot)
        before = link.readlink() if link.is_symlink() else None
        link.unlink(missing_ok=True)
        link.symlink_to(directory)
        return before

    def erase(self, node, slots):
        self.say(f"  node {node.id} gets empty directories: {slots}")
        for slot in slots:
            shutil.rmtree(self.mount(node, slot, self.empty_dir(node, slot)))

    # ---- processes
    def start(self, node):
        self.say(f"  start node {node.id}")
        node.spawn()

    def halt(self, node, kill):
        self.say(f"  {'kill' if kill else 'stop'} node {node.id}")
        check(node.alive(), f"node {node.id} has ended by itself")
        node.kill() if kill else node.stop()

    def refused(self, node):
        """Whether a node that may refuse its directories has done so. It must say why, and must not crash."""
        if node.proc is None or node.alive():
            return node.proc is None
        status, node.proc = node.proc.returncode, None
        check(status == 1 and node.said().count("\n") > 1 and not node.findings(), f"node {node.id} ended with {status}")
        self.say(f"  node {node.id} refuses: {node.said().splitlines()[-1][:300]}")
        return True

    def start_or_refuse(self, node):
        """Returns when it is a member of the cluster, with True, or has refused to start."""

        def decided():
            with contextlib.suppress(OSError, ValueError):
                return self.refused(node) or node.id in self.cluster.metadata(node)[0]
            return False

        self.start(node)
        wait_until(decided, LIMIT, f"node {node.id} to join or to refuse", step=0.1)
        return node.proc is not None

    def paused(self, node):
        self.say(f"  pause node {node.id}")
        return slowness.paused(node)

    # ---- the command line, and requests
    def offline_tool(self, *args, progress=lambda: 0):
        """Its exit status and its output. Where its work grows with the data, the time limit begins again while `progress()` rises."""
        command, done = [self.ctx.build / "sluice", *map(str, args)], progress()
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as tool:
            try:
                while True:
                    try:
                        output = "".join(tool.communicate(timeout=LIMIT))
                        return tool.returncode, output
                    except subprocess.TimeoutExpired:
                        before, done = done, progress()
                        if done <= before:
                            raise
            finally:
                tool.kill()

    def offline_must(self, *args, progress=lambda: 0):
        status, output = self.offline_tool(*args, progress=progress)
        check(status == 0, f"sluice {' '.join(map(str, args))} ended with {status}:\n{output[-3000:]}")

    def until(self, condition, what):
        """`what`: text, or a function that gives it after the wait."""
        try:
            return self.cluster.until(condition, "a condition" if callable(what) else what)
        except Timeout:
            raise Failure(f"waited {LIMIT} s in vain for {what() if callable(what) else what}") from None

    def must(self, *args, fine=None, bootstrap=None):
        """Repeats a command until it succeeds, or prints what `fine` matches. Returns its rows."""
        output = ""

        def succeeds():
            nonlocal output
            status, output = self.offline_tool(*args, "-b", bootstrap or self.cluster.bootstrap, "--json", "--timeout", "15s")
            return status == 0 or (fine and re.search(fine, output)) or time.sleep(0.5)

        self.until(succeeds, lambda: f"sluice {' '.join(map(str, args))}: {output}")
        return [json.loads(line) for line in output.splitlines() if line.startswith("{")]

    def describe(self, *topics, bootstrap=None):
        rows = self.must("topic", "describe", *topics, bootstrap=bootstrap)
        return {(row["topic"], row["partition"]): row for row in rows if "partition" in row}

    def ask(self, node, name, version, request):
        """The response; None if there is none."""
        with contextlib.suppress(OSError, spec.Closed):
            return node.call(name, version, request)
        return None

    def placed(self, node):
        """Topic, partition, slot, and whether it is a move's target, of each of its logs."""
        response = self.until(lambda: self.ask(node, "DescribeLogDirs", 2, {"Topics": None}), f"the directories of node {node.id}")
        return sorted(
            (topic["Name"], part["PartitionIndex"], directory["LogDir"][-1], part["IsFutureKey"])
            for directory in response["Results"]
            for topic in directory["Topics"]
            for part in topic["Partitions"]
        )

    def whole(self):
        """Waits until every replica is in sync, every voter votes and no reassignment is under way."""
        self.until(lambda: all(node.serving() for node in self.nodes), "all nodes to serve")
        self.cluster.whole()
        self.until(lambda: sum(row["quorum"] in ("leader", "voter") for row in self.must("cluster")) == 3, "three voters")

        def reassigned():
            response = self.ask(self.nodes[0], "ListPartitionReassignments", 0, {"TimeoutMs": 3000, "Topics": None})
            return response and not response["ErrorCode"] and not response["Topics"]

        self.until(reassigned, "the reassignments to end")
