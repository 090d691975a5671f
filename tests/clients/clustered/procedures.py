"""The manual's recovery procedures, step by step: on a standalone broker and in a cluster, with and without tiered storage.

A case is named PROCEDURE_WHERE_TOPIC, such as retire_disk_cluster_tiered. tests/clients/README.md lists those that other tests cover.
"""

import contextlib
import re
import shutil
import subprocess

from lib import batch, tiering, wire
from lib.cluster import BOTH, CLUSTER_ID, LIMIT, QUICK, Cluster, run
from lib.results import check, same

TOPIC, PARTITIONS = "t", (0, 1)
SETTINGS = {"internal.segment.bytes": 16_384, "retention.ms": -1, "file.delete.delay.ms": 0}
TIERED = {"remote.storage.enable": "true", "local.retention.bytes": 1}
WHERE, KINDS = ("standalone", "cluster"), ("plain", "tiered")
ALL = {}


class Setup:
    """One node or three, each with the log directories a and b, and a topic with a partition in each. `node` is the one to be treated."""

    def __init__(self, ctx, clustered, tiered):
        self.ctx, self.clustered, self.tiered = ctx, clustered, tiered
        self.store = tiering.Directory(ctx.tmp / "store")
        config = QUICK | {"sluice.reactors": 1, "sluice.journal.file.bytes": 2 << 20, "min.insync.replicas": 2 if clustered else 1}
        config |= tiering.CONFIG | (self.store.settings() if tiered else {"remote.log.storage.system.enable": "false"})
        self.c = Cluster(ctx, config)
        self.nodes = [self.c.add(BOTH) for _ in range(3 if clustered else 1)]
        self.node, self.ends = self.nodes[0], dict.fromkeys(PARTITIONS, 0)
        self.gaps = dict.fromkeys(PARTITIONS, range(0))  # the offsets that a take-over has left unused
        for node in self.nodes:
            self.use(node, "ab")
        self.c.start()
        self.create()
        self.write(4)

    def use(self, node, names):
        node.config["log.dirs"] = ",".join(str(node.dir / name) for name in names)

    def create(self):
        self.c.create(TOPIC, len(PARTITIONS), self.nodes, SETTINGS | (TIERED if self.tiered else {}))

    def log_of(self, node, partition):
        (found,) = node.dir.glob(f"*/{TOPIC}-{partition}")
        return found

    def partition_in(self, name):
        return next(p for p in PARTITIONS if self.log_of(self.node, p).parent.name == name)

    def write(self, segments, settle=True):
        """Each record has its offset as its value. With `settle`, only the active segments of a tiered topic are local afterwards."""
        for p in PARTITIONS:
            for at in range(self.ends[p], self.ends[p] + segments * tiering.SEGMENT_RECORDS, 5):
                same(at, self.append(p, at), f"offset of a new batch in partition {p}")
                self.ends[p] = at + 5
        for node in self.c.running if self.tiered and settle else ():
            for p in PARTITIONS:
                self.c.until(lambda n=node, p=p: self.segments_with_records(n, p) == 1, f"uploads of partition {p}")

    def segments_with_records(self, node, partition):
        """A batch that is sent again after a change of the leader rolls a full segment, and leaves the new one empty."""
        return sum(int(path.stem) < self.ends[partition] for path in node.dir.glob(f"[ab]/{TOPIC}-{partition}/*.log"))

    def append(self, partition, at):
        """As an idempotent producer, so that a retry after a change of the leader is no duplicate."""
        records = batch.encode([tiering.value(at + i) for i in range(5)], pid=10**6 + at, epoch=0, sequence=0)
        return self.c.at_leader(TOPIC, partition, lambda c: c.produce(TOPIC, partition, records)).base_offset

    def read(self, node, partition, start):
        values, gap = [], self.gaps[partition]

        def position():
            return start + len(values) + len(gap) * (start + len(values) >= gap.start)

        def more():
            with node.connect() as connection:
                fetched = connection.fetch(TOPIC, partition, position())
            for header, raw in batch.batches(fetched.records):
                values.extend(r.value for r in batch.decode_records(header, raw) if r.offset == position())
            return position() >= self.ends[partition]

        self.c.until(more, f"node {node.id} to serve partition {partition} up to {self.ends[partition]}")
        return values

    def offset(self, partition, which):
        def attempt():
            with self.c.node(max(self.c.partitions(TOPIC)[partition].leader, 1)).connect() as connection:
                error, _, offset = connection.list_offset(TOPIC, partition, which)[:3]
            return not error and [offset]

        return self.c.until(attempt, f"an offset of partition {partition}")[0]

    def verify(self, starts=None):
        """Every replica serves every record, before and after new ones. Then all stop, and their directories are sound."""
        self.c.start()
        for again in (False, True):
            if again:
                self.write(2)
            for p in PARTITIONS:
                start = (starts or {}).get(p, 0)
                gap = self.gaps[p]
                wanted = [tiering.value(offset) for offset in (*range(start, gap.start), *range(max(start, gap.stop), self.ends[p]))]
                for node in self.nodes:
                    check(wanted == self.read(node, p, start), f"partition {p} on node {node.id} has other records")
        if self.tiered:
            self.tool("tier", "check", "-c", self.node.properties)
        self.c.stop()
        for node in self.nodes:
            self.tool("log", "check", *node.config["log.dirs"].split(","))

    def tool(self, *args, statuses=(0,)):
        done = subprocess.run([self.ctx.build / "sluice", *args], capture_output=True, text=True, check=False, timeout=LIMIT)
        check(done.returncode in statuses, f"sluice {args} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
        return done.returncode

    def kill_all(self):
        for node in self.nodes:
            node.proc.kill()
        for node in self.nodes:
            node.kill()

    def empty(self, node, names="ab"):
        for name in names:
            shutil.rmtree(node.dir / name)
            (node.dir / name).mkdir()

    def back_up(self):
        for node in self.nodes:
            for name in "ab":
                run(["cp", "-a", node.dir / name, node.dir / f"{name}.backup"])
                self.tool("log", "check", node.dir / f"{name}.backup")
        return dict(self.ends)

    def put_back(self, ends):
        self.ends = ends
        for node in self.nodes:
            for name in "ab":
                shutil.rmtree(node.dir / name)
                (node.dir / f"{name}.backup").rename(node.dir / name)

    def lead(self):
        self.c.until(lambda: self.tool("cluster", "-b", self.c.bootstrap, statuses=(0, 1)) == 0, "sluice cluster to succeed")
        if self.clustered:
            self.c.prefer()


def procedure(where=WHERE, kinds=KINDS):
    def register(steps):
        for place in where:
            for kind in kinds:

                def case(ctx, clustered=place == "cluster", tiered=kind == "tiered"):
                    steps(Setup(ctx, clustered, tiered))

                case.__name__ = f"{steps.__name__}_{place}_{kind}"
                ALL[case.__name__] = case
        return steps

    return register


def flip(path, at):
    data = bytearray(path.read_bytes())
    data[at] ^= 1
    path.write_bytes(data)


# ---- DISKS and RECOVERY
@procedure()
def restore_snapshot(s):
    """Backup and restore: an atomic snapshot has what a crash leaves. Cluster nodes notice that they run on copies, and none of
    them can vouch for its records, so it takes the unclean election that CLUSTER prescribes for a partition without a leader."""
    s.kill_all()
    s.put_back(s.back_up())
    if s.clustered:
        for node in s.nodes:
            node.spawn()
        s.c.until(lambda: all("may have lost records" in n.said() and n.serving() for n in s.nodes), "all nodes to serve")
        s.c.until(lambda: len(s.c.metadata()[0]) == 3, "all brokers to be unfenced")
        s.c.sluice("topic", "alter", TOPIC, "unclean.leader.election.enable=true")
    s.verify()


@procedure()
def restore_backup(s):
    """Backup and restore, after the brokers have run on. Of a tiered topic the store then has a newer history, which is moved out of it."""
    s.c.stop()
    ends = s.back_up()
    objects = {key for key in tiering.lasting(s.store) if not re.search(r"/writers/.*/topics/", key)}  # superseded descriptions go
    for _ in range(3):  # each run has a new leader epoch
        s.c.start()
        s.write(2)
        s.c.stop()
    s.put_back(ends)
    s.c.start()
    if s.tiered:
        pattern = r"tiering has stopped.*epochs above (\d+).*partition=t-(\d)"

        def stopped():
            reported = [(partition, int(epoch)) for node in s.nodes for epoch, partition in re.findall(pattern, node.said())]
            found = dict(sorted(reported, reverse=True))  # the lowest epoch of each partition
            return len(found) == len(PARTITIONS) and found

        epochs = s.c.until(stopped, "tiering to stop")
        check(objects <= set(s.store.list()), f"objects of the backup's time are gone: {objects - set(s.store.list())}")
        s.c.stop()
        for key in tiering.objects(s.store, TOPIC):
            *_, partition, name = key.split("/")
            if int(name.split("-")[2]) > epochs[partition]:
                s.store.delete(key)
    s.verify()


@procedure()
def repair_failed_disk(s):
    """Several disks: one cannot be opened at a start, and is repaired."""
    s.node.kill()
    (s.node.dir / "b").rename(s.node.dir / "away")
    (s.node.dir / "b").touch()
    s.node.start()
    with s.node.connect() as connection:
        s.c.until(lambda: connection.fetch(TOPIC, s.partition_in("a"), 0).records, "the other directory to serve")
    s.node.stop()
    (s.node.dir / "b").unlink()
    (s.node.dir / "away").rename(s.node.dir / "b")
    s.verify()


@procedure()
def move_by_hand(s):
    """Several disks: after a clean shutdown a partition's directory is moved."""
    s.node.stop()
    shutil.move(s.log_of(s.node, s.partition_in("b")), s.node.dir / "a")
    s.verify()


def drain(s, name):
    s.c.sluice("drain", "1", s.node.dir / name)
    s.node.stop()
    s.use(s.node, "ab".replace(name, ""))


@procedure()
def retire_disk(s):
    drain(s, "b")
    shutil.rmtree(s.node.dir / "b")
    s.verify()


@procedure()
def retire_metadata_disk(s):
    drain(s, "a")
    run(["cp", "-a", s.node.dir / "a", s.node.dir / "metadata"])
    s.node.config["metadata.log.dir"] = s.node.dir / "metadata"
    shutil.rmtree(s.node.dir / "a")
    s.verify()


@procedure(where=["standalone"])
def copy_to_new_disk(s):
    """Replacing a disk that is still readable."""
    s.node.stop()
    for name in "ab":
        run(["cp", "-a", s.node.dir / name, s.node.dir / "new"])
        shutil.rmtree(s.node.dir / name)
        (s.node.dir / "new").rename(s.node.dir / name)
    s.verify()


@procedure(where=["standalone"])
def give_up_dead_disk(s):
    """Replacing a disk without a backup: its partitions stay offline until their topic is deleted."""
    lost = s.partition_in("b")
    s.node.kill()
    s.empty(s.node, "b")
    s.node.start()
    same([p != lost for p in PARTITIONS], [p.leader == s.node.id for p in s.c.partitions(TOPIC)], "partitions with a leader")
    same(s.ends[1 - lost], len(s.read(s.node, 1 - lost, 0)), "records on the other disk")
    s.c.sluice("topic", "delete", TOPIC, "--yes")
    s.create()
    s.ends = dict.fromkeys(PARTITIONS, 0)
    s.verify()


@procedure(where=["cluster"])
def replace_disks(s):
    """Replacing a disk: the second one of a node, the metadata disk of the next, and both of the third."""
    for node, names in zip(s.nodes, ("b", "a", "ab"), strict=True):
        node.stop()
        s.empty(node, names)
        if names == "a":
            node.refused("sluice format")
            s.tool("format", "--ignore-formatted", "-t", CLUSTER_ID, "-c", node.properties)
        s.c.start()
        s.lead()
    s.verify()


@procedure()
def repair_indexes(s):
    """Checking a log directory for corruption."""
    s.node.stop()
    log = s.log_of(s.node, 0)
    for index in log.glob("*index"):
        index.write_bytes(bytes([255] * 24))
    s.tool("log", "check", log.parent, statuses=(1,))
    s.tool("log", "check", "--repair", log.parent)
    s.verify()


def give_up(s, name):
    (s.node.dir / name / "sluice.journal.d").rename(s.ctx.tmp / f"damaged-journal-{name}")
    s.tool("log", "check", s.node.dir / name, statuses=(0, 1))
    s.tool("log", "give-up", s.node.dir / name, "--journal")


@procedure()
def give_up_journal(s):
    """Going on after damage. A standalone broker keeps what its segments and its store have; a cluster loses nothing."""
    s.node.stop()
    s.c.start()
    s.lead()
    before = dict(s.ends)
    s.write(2)
    s.node.kill()
    for name in "ab":
        give_up(s, name)
    s.c.start()
    for p in PARTITIONS if not s.clustered else ():
        end = s.offset(p, wire.LATEST)
        check(before[p] <= end <= s.ends[p], f"partition {p} ends at {end}, and had {before[p]} records at a clean shutdown")
        s.ends[p] = end
    s.verify()


@procedure(where=["cluster"])
def remove_corrupt_partition(s):
    """CLUSTER, Troubleshooting: the partition's directory is removed, and replicated again."""
    s.node.stop()
    shutil.rmtree(s.log_of(s.node, 0))
    s.verify()


@procedure(where=["standalone"])
def trim_damaged_batch(s):
    """Troubleshooting: a damaged batch is deleted with `sluice topic trim`. In a tiered topic it has held the uploads back."""
    if s.tiered:
        s.c.sluice("topic", "alter", TOPIC, "remote.log.copy.disable=true", "local.retention.bytes=-2")
    s.write(3, settle=False)
    s.node.stop()
    damaged, following = sorted(s.log_of(s.node, 0).glob("*.log"))[1:3]
    flip(damaged, 500)
    s.tool("log", "check", damaged.parent.parent, statuses=(1,))
    s.c.start()
    if s.tiered:
        s.c.sluice("topic", "alter", TOPIC, "remote.log.copy.disable=false", "local.retention.bytes=1")
        s.c.until(lambda: "the local segment is damaged" in s.node.said(), "the upload to find the damage")
    s.c.sluice("topic", "trim", TOPIC, "--partition", "0", "--before", str(int(following.stem)), "--yes")
    s.c.until(lambda: not damaged.exists(), "the segment to go")
    s.verify(dict.fromkeys(PARTITIONS, 0) | {0: int(following.stem)})


# ---- CLUSTER
@procedure(where=["cluster"])
def unclean_election(s):
    """With min.insync.replicas=1 the last in-sync replica loses a disk. The others have all that was written."""
    s.c.sluice("topic", "alter", TOPIC, "min.insync.replicas=1")
    s.lead()
    s.nodes[2].stop()
    s.nodes[1].stop()  # its controlled shutdown leaves the ISR while the quorum still has a majority
    s.node.kill()
    s.empty(s.node, "b")
    lost = next(p for p in PARTITIONS if not list(s.node.dir.glob(f"a/{TOPIC}-{p}")))
    for node in s.nodes:
        node.spawn()
    s.c.until(lambda: all(node.serving() for node in s.nodes) and len(s.c.metadata()[0]) == 3, "all brokers to be unfenced")
    same(-1, s.c.partitions(TOPIC)[lost].leader, "leader of the partition on the lost disk")
    s.c.sluice("topic", "alter", TOPIC, "unclean.leader.election.enable=true")
    s.verify()


@procedure(where=["cluster"])
def recover_quorum(s):
    """Two of three nodes lose their disks."""
    s.kill_all()
    for node in s.nodes[1:]:
        s.empty(node)
    s.tool("recover-quorum", "-c", s.node.properties, "--yes")
    s.node.start()
    s.c.until(lambda: s.c.metadata()[0] == {s.node.id}, "the lost brokers to be fenced")
    s.c.sluice("api", "ElectLeaders", '{"electionType":1,"topicPartitions":null}')
    s.c.until(lambda: all(p.leader == s.node.id for p in s.c.partitions(TOPIC)), "the survivor to lead")
    s.c.start()
    s.c.settled_voters(3)
    s.verify()


# ---- TIERED
@procedure(kinds=["tiered"])
def restore_from_store(s):
    """All disks are lost. The restored broker takes over, and the one that was a cluster grows into one again."""
    s.kill_all()
    s.ends = {p: max(tiering.span(key)[1] for key in tiering.objects(s.store, TOPIC, p)) for p in PARTITIONS}
    for node in s.nodes:
        s.empty(node)
    others, s.nodes[1:], s.c.nodes[1:] = s.nodes[1:], [], []
    s.node.config |= {"min.insync.replicas": 1}
    s.node.prepare()
    s.tool("tier", "restore", "-c", s.node.properties)
    s.c.start()
    same(s.ends[0], len(s.read(s.node, 0, 0)), "records of the read-only broker")
    s.node.stop()
    s.tool("tier", "restore", "-c", s.node.properties, "--take-over")
    s.gaps = {p: range(end, end + tiering.GAP) for p, end in s.ends.items()}
    s.ends = {p: gap.stop for p, gap in s.gaps.items()}
    s.c.start()
    if others:
        grow(s, others)
    s.verify()


def grow(s, others):
    """TUTORIAL, "From one broker to three"."""
    s.node.stop()
    s.nodes += others
    s.c.nodes += others
    s.c.config |= {"controller.quorum.voters": None, "controller.quorum.auto.join.enable": "true"}
    s.c.config["controller.quorum.bootstrap.servers"] = ",".join(f"{n.host}:{n.controller_port}" for n in s.nodes)
    s.c.start()
    s.c.sluice("spread", "--replicas", "3")


@procedure(kinds=["tiered"])
def recall(s):
    """Going back to Kafka: afterwards the brokers run without tiered storage and without the store."""
    s.c.sluice("topic", "alter", TOPIC, "remote.log.copy.disable=true", "local.retention.ms=-2", "local.retention.bytes=-2")
    for node in s.nodes:
        node.stop()
        s.tool("tier", "recall", "-c", node.properties)
        s.c.start()
    s.c.sluice("topic", "alter", TOPIC, "remote.storage.enable=false", "remote.log.delete.on.disable=true")
    s.c.stop()
    shutil.rmtree(s.store.root)
    s.tiered = False
    s.c.config |= {"remote.log.storage.system.enable": "false", "sluice.tier.url": None}
    s.verify()


@procedure(kinds=["tiered"])
def missing_objects(s):
    """Troubleshooting: one object is put back, and the records of another are given up."""
    returns, gone = (tiering.objects(s.store, TOPIC, p)[1] for p in PARTITIONS)
    data = s.store.get(returns)
    for key in (returns, gone):
        s.store.delete(key)
    s.tool("tier", "check", "-c", s.node.properties, statuses=(1,))

    def is_refused():
        with contextlib.closing(s.c.node(s.c.partitions(TOPIC)[0].leader).connect()) as connection:
            return connection.fetch(TOPIC, 0, tiering.span(returns)[0]).error == tiering.STORAGE_ERROR

    s.c.until(is_refused, "KAFKA_STORAGE_ERROR")
    s.store.put(returns, data)
    request = {"Topics": [{"Name": TOPIC, "Partitions": [{"PartitionIndex": 1, "Offset": tiering.span(gone)[1]}]}], "TimeoutMs": 30_000}
    s.c.until(lambda: any(not n.call("DeleteRecords", 2, request)["Topics"][0]["Partitions"][0]["ErrorCode"] for n in s.nodes), "the trim")
    s.verify({1: tiering.span(gone)[1]})


CASES = [ALL["give_up_journal_standalone_tiered"]]
LONG = [case for case in ALL.values() if case not in CASES]
