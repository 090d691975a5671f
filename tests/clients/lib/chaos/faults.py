"""What goes wrong, and what the operator does or gets wrong. Each fault ends with all nodes started and all disks in place.

None of them entitles the cluster to lose a record: at any time at least one replica has all records, undamaged.
"""

import collections
import contextlib
import os
import shutil
import subprocess
import time

from .. import batch, faultdisk, loopdisk, network, slowness
from ..results import check
from ..s3mock import S3Mock
from .ledger import is_compacted
from .load import CONSUMED, PARTITIONS, TIERED, TOPICS
from .site import SLOTS, has_loop_devices
from .verdict import fetch

Damage = collections.namedtuple("Damage", "node part offset data")
PAUSE_UPLOADS = ["remote.log.copy.disable=true", "local.retention.ms=-2"]
RESUME_UPLOADS = [*TIERED, "remote.log.copy.disable=false"]
TIERING_OFF = ["remote.storage.enable=false", "remote.log.delete.on.disable=true"]
FAULTS, MILD, NEED_ROOT, NEED_NETWORK, NEED_FUSE = [], [], [], [], []  # MILD: the last release survives these


def fault(*lists):
    def register(method):
        for names in (FAULTS, *lists):
            names.append(method.__name__)
        return method

    return register


class Faults:
    def __init__(self, site, load):
        self.site, self.load, self.ledger, self.nodes = site, load, load.ledger, site.nodes
        self.draw, self.damaged, self.tiering = None, [], "on"

    def chance(self, p):
        return self.draw.random() < p

    def nap(self, *longest):
        time.sleep(self.draw.random() * self.draw.choice(longest))

    def pick(self, node=None):
        return node or self.draw.choice(self.nodes)

    def halt(self, node):
        self.site.halt(node, kill=self.chance(2 / 3))

    def bounce(self, node):
        self.halt(node)
        self.nap(2)
        self.site.start(node)

    def meanwhile(self):
        """Administration goes on during a fault."""
        if self.chance(0.5):
            self.draw.choice([self.trim, self.trim, self.recreate_topic, self.toggle_tiering, self.add_partition])()

    def interrupt(self, node):
        """Something happens in the middle of a procedure."""
        choices = [self.bounce, self.bounce, self.pause, self.replace_disk, self.missing_directory, self.full_disk, self.stalled_disk]
        chosen = self.draw.choice([*choices, self.kill_all])
        (chosen if has_loop_devices() or chosen.__name__ not in NEED_ROOT else self.bounce)(node)

    # ---- processes
    @fault(MILD)
    def restart(self):
        self.halt(node := self.pick())
        self.nap(0.1, 3, 12)
        self.meanwhile()
        self.site.start(node)

    @fault(MILD)
    def kill_while_starting(self):
        node = self.pick()
        for _ in range(3):
            self.site.halt(node, kill=True)
            self.site.start(node)
            self.nap(0.15, 1.5)

    @fault(MILD)
    def pause(self, node=None):
        with self.site.paused(node := self.pick(node)):
            time.sleep(self.draw.choice([1, 3, 6, 11]))
            if self.chance(0.25):
                self.site.halt(node, kill=True)
                self.site.start(node)
        time.sleep(1)

    def all_down(self):
        self.site.say("  kill all nodes")
        for node in self.nodes:
            node.proc.kill()
        for node in self.nodes:
            node.kill()

    def all_up(self):
        for node in self.draw.sample(self.nodes, len(self.nodes)):
            self.site.start(node)
            self.nap(0, 2)

    @fault(MILD)
    def kill_all(self, _=None):
        self.all_down()
        self.all_up()

    # ---- the network
    def others(self, node):
        return [other for other in self.nodes if other is not node]

    @fault(NEED_NETWORK)
    def isolated_node(self):
        """Clients still reach it, and must go on elsewhere while it is cut off."""
        self.await_repairs()
        self.site.say(f"  node {(node := self.pick()).id} is cut off from the others")
        with network.cut(node, self.others(node)):
            time.sleep(1)  # responses that were on their way are no progress
            self.load.flows()

    @fault(NEED_NETWORK)
    def silent_host(self):
        self.site.say(f"  the host of node {(node := self.pick()).id} is silent")
        with network.silent(node):
            time.sleep(self.draw.choice([2, 6, 14]))
            if self.chance(0.4):
                self.site.halt(node, kill=True)
                self.site.start(node)

    @fault(NEED_NETWORK)
    def one_way_partition(self):
        others = self.others(node := self.pick())
        sources, targets = self.draw.sample([[node], self.draw.sample(others, self.draw.choice([1, len(others)]))], 2)
        listeners = self.chance(0.6)
        self.site.say(f"  nodes {[n.id for n in sources]} do not reach {'the listeners of ' * listeners}{[n.id for n in targets]}")
        with network.one_way(sources, targets, listeners):
            time.sleep(self.draw.choice([2, 6, 14]))

    # ---- one slow node
    def slow_node(self, kind):
        """The cluster goes on with fewer replicas in sync. Then a second node may die or lose its disks, or the slow one may die."""
        self.await_repairs()
        node = self.pick()
        node = self.site.cluster.active() if self.chance(0.3) else node
        second = self.draw.choice(self.others(node))
        dies, erased = self.draw.choice([(None, ""), (node, ""), (second, ""), (second, ""), (second, "b"), (second, SLOTS)])
        with slowness.drawn(kind, self.draw, node, [self.site.disks[node.id, slot] for slot in SLOTS]) as what:
            self.site.say(f"  {what}")
            time.sleep(self.draw.choice([0.4, 2, 4, 8]))
            if dies:
                self.site.halt(dies, kill=True)
                if erased:
                    self.site.erase(dies, erased)
                self.nap(0.1, 7)
                if dies is second and self.chance(0.5):
                    self.site.start(dies)
            self.nap(4)
        self.site.say("  it is fast again")
        if dies and dies.proc is None:
            self.site.start(dies)

    @fault(MILD)
    def slow_disk(self):
        self.slow_node("slow_disk")

    @fault(MILD, NEED_NETWORK)
    def slow_link(self):
        self.slow_node("slow_link")

    @fault(MILD, NEED_NETWORK)
    def dead_link(self):
        self.slow_node("dead_link")

    @fault(MILD)
    def long_pause(self):
        self.slow_node("long_pause")

    # ---- disks
    @fault()
    def kill_all_and_lose_a_disk(self):
        self.all_down()
        self.site.erase(self.pick(), "b")
        self.all_up()

    @fault(NEED_ROOT)
    def stalled_disk(self, node=None):
        node, slot = self.pick(node), self.draw.choice(SLOTS)
        self.site.say(f"  disk {slot} of node {node.id} stalls")
        loopdisk.command("fsfreeze", "--freeze", self.site.disks[node.id, slot].dir)
        try:
            time.sleep(self.draw.choice([2, 5, 9]))
            if killed := self.chance(0.3):
                node.proc.kill()  # it ends only when its writes do
        finally:
            loopdisk.command("fsfreeze", "--unfreeze", self.site.disks[node.id, slot].dir)
        if killed:
            node.kill()
            self.site.start(node)

    @fault(NEED_ROOT)
    def full_disk(self, node=None):
        node, slot = self.pick(node), self.draw.choice(SLOTS)
        disk, end = self.site.disks[node.id, slot], time.monotonic() + self.draw.choice([3, 8, 12])
        self.site.say(f"  disk {slot} of node {node.id} is full")
        disk.fill(0)
        while time.monotonic() < end:
            time.sleep(0.1)
            disk.fill(0)
        if self.chance(0.4):
            self.site.halt(node, kill=True)
        else:
            self.meanwhile()
        disk.release()
        if node.proc is None:
            self.site.start(node)

    @fault()
    def replace_disk(self, node=None):
        node, slots = self.pick(node), self.draw.choice(["ab", "ab", "a", "b"])
        self.halt(node)
        self.site.erase(node, slots)
        self.meanwhile()
        if not self.site.start_or_refuse(node):
            check(slots == "a" and "sluice format" in node.said(), f"node {node.id} refuses a new disk, and names no remedy")
            self.site.offline_must("format", "-g", "-t", node.settings()["sluice.cluster.id"], "-c", node.properties)
            self.site.start(node)
        if self.chance(0.4):
            self.nap(3)
            self.bounce(node)

    @fault()
    def give_up_journal(self):
        self.site.halt(node := self.pick(), kill=True)
        self.site.say(f"  its journal in {(slot := self.draw.choice(SLOTS))} is removed")
        shutil.rmtree(self.site.path(node, slot) / "sluice.journal.d")
        self.site.start(node)

    def closed_segments(self, node, topics):
        parts = [(topic, p) for topic in topics for p in range(self.load.partitions[topic])]
        return [
            (part, path)
            for part in parts
            for slot in SLOTS
            for path in sorted((self.site.path(node, slot) / f"{part[0]}-{part[1]}").glob("*.log"))[:-2]
            if all(damage.part != part for damage in self.damaged)
        ]

    def overwrite_batch(self, node, part, path):
        with contextlib.suppress(FileNotFoundError), open(path, "r+b") as file:  # retention or compaction may have taken it
            data = file.read()
            if not (large := [(header, raw) for header, raw in batch.batches(data) if len(raw) > 200]):
                return
            header, raw = self.draw.choice(large)
            at = data.index(raw) + self.draw.randrange(100, len(raw) - 40)
            wrong = bytes(byte ^ 0x55 for byte in data[at : at + 24])
            os.pwrite(file.fileno(), wrong, at)
            os.fsync(file.fileno())
            self.damaged.append(Damage(node, part, header.base_offset + header.last_delta, data[at - 8 : at] + wrong))
            self.site.say(f"  {path} is damaged at {at}, offset {self.damaged[-1].offset}")

    def await_repairs(self):
        """A read finds the damage, and never returns it."""
        while self.damaged:
            damage = self.damaged.pop()

            def repaired(d=damage):
                response = fetch(self.site, d.node, d.part, d.offset, 1)
                check(d.data not in response["Records"], f"node {d.node.id} served an altered batch of {d.part} at offset {d.offset}")
                return response["ErrorCode"] in (0, 1, 3, 6)

            what = f"the repair of {damage.part} at offset {damage.offset} on node {damage.node.id}"
            self.site.until(repaired, what)
            self.site.whole()
            if self.is_on_disk(damage):  # the records were served from memory, so nothing has read the file
                self.site.halt(damage.node, kill=False)
                self.site.start(damage.node)
                self.site.whole()
                self.site.until(repaired, what)
                self.site.whole()

    def is_on_disk(self, damage):
        for slot in SLOTS:
            for path in (self.site.path(damage.node, slot) / f"{damage.part[0]}-{damage.part[1]}").glob("*.log"):
                with contextlib.suppress(FileNotFoundError):
                    if damage.data in path.read_bytes():
                        return True
        return False

    @fault()
    def damaged_segment(self):
        """It may stay unnoticed while other faults follow."""
        node, stopped = self.pick(), self.chance(1 / 3)
        if stopped:
            self.site.halt(node, kill=False)
        if found := self.closed_segments(node, ["plain", "txn-plain", "keys", "tiered", "toggled"]):
            self.overwrite_batch(node, *self.draw.choice(found))
        if stopped:
            self.site.start(node)
            self.site.whole()
        if self.chance(0.5):
            self.await_repairs()

    @contextlib.contextmanager
    def failing_disk(self, node, slot):
        """Meanwhile that directory of the stopped node is on a file system that fails on demand."""
        disk = faultdisk.Disk(faultdisk.compiled(self.site.ctx.tmp, "faultfs", "-lfuse3"), self.site.empty_dir(node, slot))
        real = self.site.mount(node, slot, disk.dir / "log")
        real.rename(disk.below / "log")
        try:
            yield disk
        finally:
            node.kill()
            disk.down()
            self.site.mount(node, slot, (disk.below / "log").rename(real))

    @fault(NEED_FUSE)
    def unreadable_sector(self):
        """The node must serve the batch again while the disk still fails."""
        self.await_repairs()
        topics = ["plain", "txn-plain"]
        node = self.draw.choice(self.site.until(lambda: [n for n in self.nodes if self.closed_segments(n, topics)], "a closed segment"))
        self.site.halt(node, kill=False)
        if found := self.closed_segments(node, topics):
            part, path = self.draw.choice(found)
            header, raw = self.draw.choice(list(batch.batches(data := path.read_bytes())))
            at = (data.index(raw) + self.draw.randrange(len(raw))) // 512 * 512
            self.site.say(f"  {path} is unreadable at {at}, offset {header.base_offset}")

            def serves():
                response = fetch(self.site, node, part, header.base_offset, 1)
                return raw in response["Records"] or header.base_offset < self.ledger.deleted_below[part]

            with self.failing_disk(node, path.parents[1].name) as disk:
                disk.break_range(path.resolve(), at, 512)
                self.site.start(node)
                self.site.whole()
                self.site.until(serves, f"node {node.id} to serve {part} at offset {header.base_offset}")
                self.site.whole()
                self.site.halt(node, kill=False)
        self.site.start(node)

    @fault()
    def removed_segment(self):
        """As an operator frees a full disk. The final comparison finds records that did not come back."""
        self.await_repairs()
        self.site.halt(node := self.pick(), kill=False)
        if found := self.closed_segments(node, ["plain", "txn-plain", "keys"]):
            _, segment = self.draw.choice([found[0], self.draw.choice(found)])
            self.site.say(f"  {segment} is removed")
            for path in segment.parent.glob(f"{segment.stem}.*"):
                path.unlink()
        self.site.start(node)

    @fault()
    def damaged_indexes(self):
        self.await_repairs()
        self.site.halt(node := self.pick(), kill=False)
        for _, segment in self.closed_segments(node, list(TOPICS)):
            path = segment.with_suffix(self.draw.choice([".index", ".timeindex", ".txnindex", ".snapshot"]))
            if path.exists() and self.chance(0.5):
                path.unlink() if path.suffix == ".snapshot" or self.chance(0.5) else path.write_bytes(self.draw.randbytes(24))
                self.site.say(f"  {path} is damaged or missing")
        for slot in SLOTS:
            self.site.offline_tool("log", "check", "--repair", self.site.path(node, slot))
            self.site.offline_must("log", "check", self.site.path(node, slot))
        self.site.start(node)

    # ---- the operator's mistakes. The node may refuse to start on them, and must not harm the others if it starts
    def run_mistaken(self, node, may_catch_up=False):
        if not self.site.start_or_refuse(node):
            return
        self.nap(1, 7)
        if may_catch_up and self.chance(0.6):
            self.site.whole()
            self.load.flows()
        if not self.site.refused(node):
            self.meanwhile()
            self.halt(node)

    def resume(self, node):
        """The right disks are back. Half of the time all nodes restart, so that the one with the outdated copies may be the first."""
        if self.chance(0.5):
            self.site.start(node)
            return
        others = self.others(node)
        for other in self.draw.sample(others, len(others)):
            self.site.halt(other, kill=False)
        self.site.start(node)
        for other in self.draw.sample(others, len(others)):
            self.nap(0, 4)
            self.site.start(other)

    @fault()
    def missing_directory(self, node=None):
        node, how = self.pick(node), self.draw.choice(["unusable", "empty", "empty", "unlisted"])
        self.halt(node)
        self.site.say(f"  its second directory is {how}")
        stand_in = self.site.empty_dir(node, "b")
        real = self.site.mount(node, "b", node.properties if how == "unusable" else stand_in)
        self.site.list_dirs(node, "a" if how == "unlisted" else SLOTS)
        self.run_mistaken(node, may_catch_up=how == "empty")
        self.site.say("  the directory is back")
        self.site.list_dirs(node, SLOTS)
        self.site.mount(node, "b", real)
        shutil.rmtree(stand_in)
        self.resume(node)

    @fault()
    def swapped_directories(self):
        """Those of one node, or the second ones of two nodes."""
        one, other = self.draw.sample(self.nodes, 2)
        places = [(one, "b"), (one, "a") if self.chance(0.6) else (other, "b")]
        nodes = list(dict.fromkeys(node for node, _ in places))
        for node in nodes:
            self.halt(node)
        self.site.say(f"  swapped: {[(node.id, slot) for node, slot in places]}")
        real = [self.site.path(*place).readlink() for place in places]
        for place, directory in zip(places, reversed(real), strict=True):
            self.site.mount(*place, directory)
        if len(nodes) == 1:
            self.run_mistaken(one)
        else:
            check(not self.site.start_or_refuse(one), f"node {one.id} runs on a directory of node {other.id}")
        for place, directory in zip(places, real, strict=True):
            self.site.mount(*place, directory)
        for node in nodes:
            self.site.start(node)

    @fault()
    def stale_directory(self):
        """The second directory is put back from a copy, while the other replicas run. docs/CLUSTER.md names the limits: the node
        cannot know what it has missed, so the other nodes stay up and compaction keeps its tombstones."""
        self.await_repairs()
        compacted = [topic for topic in TOPICS if is_compacted(topic)]
        for topic in compacted:
            self.site.must("topic", "alter", topic, "delete.retention.ms=3600000")
        self.halt(node := self.pick())
        copy = self.site.empty_dir(node, "b")
        loopdisk.command("cp", "-aT", self.site.path(node, "b").readlink(), copy)
        self.site.start(node)
        self.site.whole()
        self.load.flows()
        self.halt(node)
        self.site.say("  its second directory is an earlier copy")
        real = self.site.mount(node, "b", copy)
        if not self.site.start_or_refuse(node):
            real = self.site.mount(node, "b", real)
            self.site.start(node)
        shutil.rmtree(real)
        self.site.whole()
        for topic in compacted:
            self.site.must("topic", "alter", topic, "delete.retention.ms=3000")

    # ---- the store
    @contextlib.contextmanager
    def store_is_away(self):
        store, how = self.site.store, self.draw.choice(["refuses", "hangs", "fails", "loses responses"])
        self.site.say(f"  the store {how if isinstance(store, S3Mock) else 'is not mounted'}")
        with contextlib.ExitStack() as undo:
            if not isinstance(store, S3Mock):
                undo.callback(store.root.rename(store.root.with_suffix(".away")).rename, store.root)
            elif how == "refuses":
                store.kill()
                undo.callback(store.start)
            else:
                {"hangs": store.hang, "fails": store.fail, "loses responses": lambda: store.break_off(lands=True)}[how]()
                undo.callback(store.heal)
            yield

    @fault(MILD)
    def store_outage(self):
        with self.store_is_away():
            self.nap(4)
            node, what = self.pick(), self.draw.random()
            if what < 0.6:
                self.halt(node)
                if what < 0.2:
                    self.site.erase(node, SLOTS)
                self.site.start(node)
            self.meanwhile()
            self.nap(6)

    # ---- procedures, interrupted or half done
    @fault()
    def move_between_directories(self):
        node, targets = self.pick(), {slot: collections.defaultdict(list) for slot in SLOTS}
        for topic, partition, slot, _ in self.site.placed(node):
            if self.chance(0.6):
                targets["b" if slot == "a" else "a"][topic].append(partition)
        dirs = [
            {"Path": str(self.site.path(node, slot)), "Topics": [{"Name": name, "Partitions": parts} for name, parts in topics.items()]}
            for slot, topics in targets.items()
        ]
        self.site.say(f"  node {node.id} moves partitions")
        self.site.ask(node, "AlterReplicaLogDirs", 2, {"Dirs": dirs})
        self.nap(0.2, 1.5)
        self.interrupt(node if self.chance(0.8) else self.pick())
        self.site.whole()
        self.site.until(lambda: not any(log[3] for log in self.site.placed(node)), lambda: f"moves to end: {self.site.placed(node)}")

    @fault()
    def drain(self):
        node, slot = self.pick(), self.draw.choice(SLOTS)
        command = ["drain", str(node.id), self.site.path(node, slot)]
        self.site.say(f"  drain directory {slot} of node {node.id}")
        if self.chance(0.6):
            with self.in_background(*command, "-b", self.site.cluster.bootstrap):
                self.nap(2)
                self.bounce(node)
            self.site.whole()
        self.site.must(*command)
        left = [log for log in self.site.placed(node) if log[2] == slot]
        check(not left, f"sluice drain has succeeded, and left {left}")
        self.site.must("config", "set", "broker", node.id, "--unset", "cordoned.log.dirs")

    @contextlib.contextmanager
    def in_background(self, *args):
        """The command is killed at the end."""
        with subprocess.Popen([self.site.ctx.build / "sluice", *args], stdout=self.site.steps, stderr=self.site.steps) as process:
            try:
                yield
            finally:
                process.kill()

    @fault()
    def reassign(self):
        counts = self.load.partitions | {"__consumer_offsets": 2, "__transaction_state": 2}
        plan = {t: {p: [n.id for n in self.draw.sample(self.nodes, 3)] for p in range(n) if self.chance(0.5)} for t, n in counts.items()}

        def request(cancel):
            topics = [
                {"Name": topic, "Partitions": [{"PartitionIndex": p, "Replicas": None if cancel else ids} for p, ids in parts.items()]}
                for topic, parts in plan.items()
            ]
            self.site.say("  cancel the reassignment" if cancel else f"  reassign {plan}")
            self.site.ask(self.nodes[0], "AlterPartitionReassignments", 0, {"TimeoutMs": 10_000, "Topics": topics})

        request(cancel=False)
        self.nap(0.2, 1.5)
        if self.chance(0.25):
            request(cancel=True)
        self.interrupt(self.pick())
        self.site.whole()
        self.site.ask(self.nodes[0], "ElectLeaders", 2, {"TopicPartitions": None, "TimeoutMs": 5000})

    def tiered_topics(self):
        return {"tiered", "temporary", "txn-tiered"} | ({"toggled"} if self.tiering != "off" else set())

    def recall_on(self, node):
        self.site.halt(node, kill=False)
        if self.chance(0.4):
            with self.in_background("tier", "recall", "-c", node.properties):
                self.nap(0.3)
        self.site.say("  recall")
        self.site.offline_must("tier", "recall", "-c", node.properties, progress=lambda: self.site.count_recalled_files(node))
        self.site.start(node)
        self.site.whole()

    @fault()
    def recall(self):
        """docs/TIERED.md, "Going back to Kafka", steps 1 to 3. A disk may be replaced midway, and the operator may give up."""
        topics = sorted(self.tiered_topics() - ({"toggled"} if self.tiering != "on" else set()))
        for topic in topics:
            self.site.must("topic", "alter", topic, *PAUSE_UPLOADS)
        nodes, completes = self.draw.sample(self.nodes, len(self.nodes)), self.chance(0.6)
        for done, node in enumerate(nodes if completes else nodes[: self.draw.randrange(1, len(nodes))], 1):
            self.recall_on(node)
            if self.chance(0.25):
                self.halt(replaced := self.draw.choice(nodes[:done]))
                self.site.erase(replaced, SLOTS)
                self.site.start(replaced)
                self.site.whole()
        for topic in topics if completes else ():
            self.site.must("topic", "alter", topic, *TIERING_OFF)
        self.nap(6)
        for topic in topics:
            self.site.must("topic", "alter", topic, *RESUME_UPLOADS)

    # ---- administration
    @fault(MILD)
    def administer_and_restart(self):
        self.draw.choice([self.trim, self.recreate_topic, self.toggle_tiering, self.add_partition])()
        self.nap(0.5)
        self.bounce(self.pick())

    def add_partition(self):
        topic = self.draw.choice(["plain", "tiered", "keys", "txn-tiered"])
        if (count := self.load.partitions[topic] + 1) <= 2 * PARTITIONS:
            self.site.say(f"  {topic} gets partition {count - 1}")
            self.site.must("topic", "alter", topic, "-p", count, fine="already|INVALID_PARTITIONS")
            self.load.partitions[topic] = count

    def trim(self):
        """Only what the group has read."""
        topic = self.draw.choice(["plain", "tiered", "tiered", "txn-tiered", "toggled", "temporary"])
        part, share = (topic, self.draw.randrange(self.load.partitions[topic])), self.draw.choice([1, self.draw.random()])
        most = self.ledger.committed.get(part, 0) if topic in CONSUMED else max(list(self.ledger.acked[part].values()), default=0)
        if most <= (floor := self.ledger.deleted_below[part]):
            return
        self.ledger.deleted_below[part] = offset = floor + int((most - floor) * share)
        self.site.say(f"  delete the records of {part} below {offset}")
        topics = [{"Name": topic, "Partitions": [{"PartitionIndex": part[1], "Offset": offset}]}]
        for node in self.site.cluster.running:
            self.site.ask(node, "DeleteRecords", 1, {"Topics": topics, "TimeoutMs": 3000})

    def recreate_topic(self):
        if len(self.site.cluster.running) < 3:
            return
        self.site.say("  delete the temporary topic, and create it again")
        with self.load.without_temporary():
            self.site.must("topic", "delete", "temporary", "--yes", fine="(?i)unknown|not exist")
            self.load.create("temporary", TOPICS["temporary"])

    def toggle_tiering(self):
        self.tiering = self.draw.choice({"on": ["paused", "off"], "paused": ["on", "off"], "off": ["on"]}[self.tiering])
        self.site.say(f"  tiering is {self.tiering}")
        self.site.must("topic", "alter", "toggled", *{"on": RESUME_UPLOADS, "paused": PAUSE_UPLOADS, "off": TIERING_OFF}[self.tiering])
        if self.tiering == "off":  # that deletes the remote records, which may be any that were sent so far
            for part in (("toggled", p) for p in range(PARTITIONS)):
                self.ledger.deleted_below[part] = len(self.ledger.sent[part])
