"""Segments and partitions that are removed while a broker is down: what its start reports, and what consumers get."""

import itertools
import re
import shutil
import subprocess
import sys
import time

from lib import batch
from lib.broker import BrokerDied
from lib.cluster import BOTH, BROKER, CONTROLLER, LIMIT, Cluster, Node
from lib.results import check, same

from .disks import give_up, values

CONTROL = 0x20  # in the attributes of a batch
SMALL = {"retention.ms": -1, "internal.segment.bytes": 1024}
WRITTEN = [bytes([i]) * 700 for i in range(4)]  # a segment each
# By topic: the segments that are removed (None: the directory), and the finding.
REMOVALS = {
    "nothing": ([], None),
    "first": ([0], "front-missing"),
    "middle": ([1, 2], "gap"),
    "last": ([3], "end-missing"),
    "all": ([0, 1, 2, 3], "end-missing"),
    "directory": (None, "absent"),
}


class Standalone(Node):
    def settings(self):
        return {k: v for k, v in super().settings().items() if not k.startswith(("controller.", "process.", "min.insync"))}


def cluster(ctx, mode, dirs=1):
    """Returns it with its first broker, whose partitions are all in `home`."""
    c = Cluster(ctx, {"auto.leader.rebalance.enable": "false", "min.insync.replicas": 1, "transaction.state.log.replication.factor": 2})
    if mode == "standalone":
        c.nodes.append(Standalone(c, 1, BROKER, "sluice", None))
    for roles in {"standalone": [], "alone": [BOTH], "replicated": [CONTROLLER, BROKER, BROKER]}[mode]:
        c.add(roles)
    if mode == "alone":  # or it would run standalone
        c.config["sluice.cluster.enable"] = "true"
    a = c.brokers[0]
    a.home = a.data if dirs == 1 else a.dir / "second"
    if dirs > 1:
        a.config = {"log.dirs": f"{a.data},{a.home}", "cordoned.log.dirs": a.data}
    c.start()
    return c, a


def fill(c, topics, config=None):
    for topic in topics:
        c.create(topic, replicas=c.brokers, config={**SMALL, **(config or {})})
        for value in WRITTEN:
            c.write(topic, value)


def remove(directory, topic, bases):
    if bases is None:
        shutil.rmtree(directory / f"{topic}-0")
    for base in bases or ():
        for file in (directory / f"{topic}-0").glob(f"{base:020}.*"):
            file.unlink()


def start_as_told(node):
    """Runs the command that each refusal names. Returns the refused topics."""
    refused = set()
    node.spawn()
    while True:
        try:
            node.wait_serving()
            return refused
        except BrokerDied:
            command = re.search(r"run `(mv \S+/(\S+?)(-0)? \S+)`", node.said())
            check(command, f"the refusal names no command: {node.said()}")
            subprocess.run(command[1].replace(" /var/tmp/journal", f" {node.dir}/journal").split(), check=True)
            refused.add(command[2])
            node.spawn()


def served(c, topic):
    """The values from the earliest offset on, after one more write."""
    end, found = c.write(topic, b"new"), []
    with c.node(c.partitions(topic)[0].leader).connect() as wire:
        at = wire.list_offset(topic, 0, -2)[2]

    def fetch():
        return list(batch.batches(c.at_leader(topic, 0, lambda w: w.fetch(topic, 0, at)).records))

    while at <= end:
        got = c.until(fetch, f"records of {topic} at offset {at}")  # a new leader's high watermark may lag
        found += [r.value for head, raw in got if not head.attributes & CONTROL for r in batch.decode_records(head, raw)]
        at = got[-1][0].base_offset + got[-1][0].last_delta + 1
    return found[:-1]


def left(bases):
    return [] if bases is None else [value for i, value in enumerate(WRITTEN) if i not in bases]


def column(ctx, mode, dirs, killed):
    what = f"({mode}, {dirs} directories, {'killed' if killed else 'stopped'})"
    c, a = cluster(ctx, mode, dirs)
    fill(c, REMOVALS)
    a.stop()
    if killed:  # the journal of this run has none of the records
        c.start()
        a.kill()
    ids = {topic: (a.home / f"{topic}-0/partition.metadata").read_text().split()[-1] for topic in REMOVALS}
    check("records are missing" not in a.log_path.read_text(), f"a loss is reported before there is one {what}")
    for topic, (bases, _) in REMOVALS.items():
        remove(a.home, topic, bases)
    refused = start_as_told(a)
    same({"last", "all"} if killed else set(), refused, f"refusals {what}")
    if refused and mode == "alone":
        same({-1}, {c.partitions(topic)[0].leader for topic in refused}, "leaders while the only copies are set aside")
        a.stop()
        give_up(ctx, a.data, *(f"{topic}-0" for topic in refused))
        a.start()
    c.prefer()
    for topic, (bases, finding) in REMOVALS.items():
        expected = WRITTEN if mode == "replicated" else left(None if topic in refused else bases)
        same(expected, served(c, topic), f"records of {topic} {what}")
        said = re.search(rf"records are missing partition=(?:{topic}|{ids[topic]})-0 finding=([\w-]+)", a.log_path.read_text())
        same(finding, said and said[1], f"finding for {topic} {what}")
    with a.connect() as wire:
        same(int(mode != "replicated"), wire.list_offset("first", 0, -2)[2], f"earliest offset {what}")
    c.stop()
    a.data = a.home
    for topic in REMOVALS:
        c.same_replicas(topic, len(c.brokers))


def matrix(ctx):
    """Each removal after a clean shutdown and after kill -9, in each mode. Only --long crosses that with the number of directories."""
    for mode, dirs, killed in itertools.product(("standalone", "alone", "replicated"), (1, 2), (True, False)):
        if ctx.long or dirs == 1 + (killed == (mode == "replicated")):
            column(ctx, mode, dirs, killed)


def first_segment_after_crash(ctx):
    """Consumers do not hang at an earliest offset that no segment has."""
    c, a = cluster(ctx, "standalone")
    fill(c, ["t"])
    a.stop()
    c.start()
    a.kill()
    remove(a.data, "t", [0])
    c.start()
    with a.connect() as wire:
        earliest = wire.list_offset("t", 0, -2)[2]
        got = wire.fetch("t", 0, earliest)
    check(got.records, f"no records at the earliest offset {earliest}, and error {got.error}")
    c.stop()


def directory_is_reported(ctx):
    c, a = cluster(ctx, "standalone")
    fill(c, ["orders"])
    a.stop()
    remove(a.data, "orders", None)
    c.start()
    same(len(WRITTEN), c.write("orders", b"new"), "next offset")
    check(re.search(r"(?i)(warn|error).*orders-0", a.said()), "the partition restarts empty without a warning")
    c.stop()


def loss_does_not_spread(ctx):
    """A replica leads after its first segment was removed. The next leader still has those records."""
    c, a = cluster(ctx, "replicated")
    fill(c, ["t"])
    a.stop()
    remove(a.data, "t", [0])
    c.start()
    c.prefer()
    for value in WRITTEN:
        c.write("t", value)
    a.stop()
    same([0, 1, 2, 3] * 2, [value[0] for value in served(c, "t")], "records under the next leader")
    c.stop()


def empty_last_segment(ctx):
    """The first repair leaves an empty last segment. The journal needs no byte of that, so the second removal stops no start."""
    c, a = cluster(ctx, "replicated")
    fill(c, ["t"])
    a.stop()
    remove(a.data, "t", [3])
    c.start()
    a.stop()
    c.start()
    a.kill()
    remove(a.data, "t", range(5))
    c.start()
    c.prefer()
    same([0, 1, 2, 3], [value[0] for value in served(c, "t")], "records")
    c.stop()


def lost_on_all_replicas(ctx):
    """All replicas are back with their disks, so the longest of what is left leads."""
    c, a = cluster(ctx, "replicated")
    b = c.brokers[1]
    fill(c, ["directory", "end"], {"min.insync.replicas": 2})
    for node, bases in ((a, [2, 3, 4]), (b, [3, 4])):  # 4 is the producer snapshot at the end
        node.stop()
        remove(node.data, "directory", None)
        remove(node.data, "end", bases)
    c.start()
    for topic, expected in (("directory", []), ("end", WRITTEN[:3])):
        same(expected, served(c, topic), f"records of {topic}")
        check(re.search(f"every replica has reported a loss.* partition={topic}-0", c.nodes[0].said()), f"the loss of {topic} is silent")
    fill(c, ["journal"])
    for node in (a, b):
        node.stop()
    c.start()
    for node in (a, b):
        node.kill()
        shutil.rmtree(node.data / "sluice.journal.d")
    c.start()
    same(WRITTEN, served(c, "journal"), "records without the journals")
    c.stop()


def unmounted_is_not_lost(ctx):
    """The last leader has lost the partition, and the other replica's mount point is empty. The operator has to decide."""
    c, a = cluster(ctx, "replicated", dirs=2)
    b = c.brokers[1]
    fill(c, ["t"])
    a.stop()
    b.stop()
    a.home.rename(a.dir / "unmounted")
    remove(b.data, "t", None)
    a.start()
    b.start()
    command = "sluice topic alter t unclean.leader.election.enable=true"
    c.until(lambda: command in c.nodes[0].said(), "the command in the controller's log")
    doctor = [ctx.build / "sluice", "doctor", "-b", c.bootstrap, "--json"]
    c.until(lambda: command in subprocess.run(doctor, capture_output=True, text=True, check=False).stdout, "the command from doctor")
    same(-1, c.partitions("t")[0].leader, "leader")
    c.sluice(*command.split()[1:])
    same([], served(c, "t"), "records")
    c.stop()


def accepted_gap(ctx):
    """After a crash no consumer waits for the other replica at a gap that both were known to have."""
    c, a = cluster(ctx, "replicated")
    fill(c, ["t", "overlap"])
    for node, bases in zip(c.brokers, ([1], [1, 2]), strict=True):
        node.stop()
        remove(node.data, "t", [1, 2])
        remove(node.data, "overlap", bases)
    c.start()
    same(left([1, 2]), served(c, "t"), "records")
    same(left([1]), served(c, "overlap"), "records around gaps that overlap")
    last = c.node(c.partitions("t")[0].leader)
    c.until(lambda: all(re.search("segment repaired .*partition=t-0", n.said()) for n in c.brokers), "both replicas to store the gap")
    c.brokers[last is a].stop()
    last.kill()
    last.start()
    same([*left([1, 2]), b"new"], served(c, "t"), "records after a crash")
    check("records are missing partition=t-0" not in last.said(), "the gap is reported again")
    c.stop()


def gap_filled_in_part(ctx):
    """The other replica has only the first of two missing segments."""
    c, a = cluster(ctx, "replicated")
    fill(c, ["t"])
    for node, bases in zip(c.brokers, ([1, 2], [2]), strict=True):
        node.stop()
        remove(node.data, "t", bases)
    c.start()
    c.until(lambda: "damaged segment partly repaired" in a.said(), "the copy of the first segment")
    same(left([2]), served(c, "t"), "records")
    for node in c.brokers:
        with node.connect() as wire:
            c.until(lambda w=wire: w.fetch("t", 0, 2).records, f"node {node.id} to store the gap")
    c.stop()
    c.same_replicas("t", 2)


def gap_waits_for_every_replica(ctx):
    """Only broker 67 has the records, and it is down. Its id equals that of broker 3 modulo 64."""
    c, a = cluster(ctx, "replicated")
    b, keeper = c.brokers[1], Node(c, 67, BROKER, "sluice", None)
    c.nodes.append(keeper)
    c.start()
    fill(c, ["t"])
    for node in (keeper, b, a):
        node.stop()
    for node in (a, b):
        remove(node.data, "t", [1])
    for node in (a, b):
        node.start()
    c.until(lambda: "the leader has no valid copy" in a.said() + b.said(), "a follower to ask for the records")
    time.sleep(4)  # a leader accepts a gap 2 s after the last follower has asked
    check("missing records are lost" not in a.said() + b.said(), "records are given up although a replica has them")
    c.start()
    same(WRITTEN, served(c, "t"), "records")
    c.stop()


def compacted_after_crash(ctx):
    """Only the index that is left tells this gap from compaction's."""
    for mode in ("standalone", "replicated"):
        c, a = cluster(ctx, mode)
        fill(c, ["t"])
        c.sluice("topic", "alter", "t", f"min.compaction.lag.ms={10**14}", "cleanup.policy=compact", "--yes")
        a.stop()
        c.start()
        a.kill()
        (a.data / f"t-0/{1:020}.log").unlink()
        c.start()
        check("records are missing partition=t-0 finding=gap from=1 to=1" in a.said(), f"the loss is silent ({mode})")
        c.prefer()
        same(WRITTEN if mode == "replicated" else left([1]), values(c, "t"), f"records ({mode})")
        c.stop()


def on_all_replicas(ctx):
    """Replicas that lack different segments complete each other. What all lack is reported, and one leads without an operator."""
    c, a = cluster(ctx, "replicated")
    b = c.brokers[1]
    topics = ["first", "middle", "last", "all"]
    fill(c, [*topics, "different"], {"min.insync.replicas": 2})
    for node, own in ((a, 0), (b, 2)):
        node.stop()
        remove(node.data, "different", [own])
        for topic in topics:
            remove(node.data, topic, REMOVALS[topic][0])
    c.start()
    for topic in topics:
        same(left(REMOVALS[topic][0]), served(c, topic), f"records of {topic}")
        check(all(f"records are missing partition={topic}-0" in n.said() for n in (a, b)), f"the loss of {topic} is silent")
    same(WRITTEN, values(c, "different"), "records that one replica has")
    for writes, end in enumerate((a.stop, a.kill), 1):
        end()
        c.start()
        c.prefer()
        same(left([1, 2]) + [b"new"] * writes, served(c, "middle"), "records after a restart")
    c.stop()


def compacted(ctx):
    """Only the sizes tell this gap from compaction's. The copy is kept aside, and fetched again."""
    c, a = cluster(ctx, "replicated")
    fill(c, ["t"])
    c.sluice("topic", "alter", "t", f"min.compaction.lag.ms={10**14}", "cleanup.policy=compact", "--yes")
    a.stop()
    remove(a.data, "t", [1])
    c.start()
    c.prefer()
    same(WRITTEN, values(c, "t"), "records")
    same(3, len(list(a.data.glob("t-0.*-stray/*.log"))), "segments of the old copy")
    c.stop()


def once_compacted(ctx):
    """The gaps of a topic that is no longer compacted are no loss, and stop no consumer while the other replica is down."""
    c, a = cluster(ctx, "replicated")
    c.create("t", replicas=c.brokers, config={**SMALL, "cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0})
    for i in range(10):  # three in a segment, of which the second stays
        records = batch.encode([(bytes([i if i % 3 == 1 else 0]), bytes(250))])
        c.at_leader("t", 0, lambda w, records=records: w.produce("t", 0, records))
    c.brokers[1].stop()
    a.stop()
    a.config = {"log.cleaner.backoff.ms": 50}
    a.start()
    c.until(lambda: len(values(c, "t")) == 5, "compaction")
    with a.connect() as wire:
        same(0, wire.alter_config("t", {"cleanup.policy": "delete"}), "error of changing the policy")
    for end in (a.stop, a.kill):
        end()
        (a.data / "sluice.sizes").unlink(missing_ok=True)  # as after Kafka
        a.start()
        same(5, len(values(c, "t")), "records")
        check("records are missing" not in a.said(), "a loss is reported")
    c.start()
    a.kill()
    a.segments("t")[1].unlink()  # its index stays
    c.start()
    check("records are missing partition=t-0" in a.said(), "a removed segment passes for compaction")
    c.stop()


def aborted(ctx):
    """The transaction indexes were removed with their segments. Aborted records stay hidden after the repair."""
    sys.path += map(str, ctx.deps.glob("venv/lib/python*/site-packages"))
    import confluent_kafka

    c, a = cluster(ctx, "replicated")
    c.create("t", replicas=c.brokers, config=SMALL)
    producer = confluent_kafka.Producer({"bootstrap.servers": c.bootstrap, "transactional.id": "x", "log_level": 0})
    producer.init_transactions(LIMIT)
    for i in range(8):  # a segment each, with a record and its marker
        producer.begin_transaction()
        producer.produce("t", str(i).ljust(700))
        producer.flush(LIMIT)
        (producer.commit_transaction if i % 2 else producer.abort_transaction)(LIMIT)
    c.read("t", 15)
    a.stop()
    remove(a.data, "t", [0, 2, 8, 10])
    for _ in range(2):
        c.start()
        c.prefer()
        same(["1", "3", "5", "7"], c.kcat("-C", "-t", "t", "-e", "-q").split(), "committed records")
        a.kill()
    c.stop()


def deleted_namesake(ctx):
    """A disk returns with the longer log of a deleted topic. Its checkpoint file says nothing about the new topic of that name."""
    c, a = cluster(ctx, "replicated", dirs=2)
    fill(c, ["t"])
    a.stop()
    old = shutil.copytree(a.home, a.dir / "old")
    a.config["cordoned.log.dirs"] = a.home
    c.start()
    c.sluice("topic", "delete", "t", "-y")
    c.create("t", replicas=c.brokers)
    c.write("t", WRITTEN[0])
    c.until(lambda: not (a.home / "t-0").exists(), "the deletion")
    a.stop()
    for name in ("t-0", "recovery-point-offset-checkpoint"):
        (old / name).rename(a.home / name)
    c.start()
    same(WRITTEN[:1], values(c, "t"), "records")
    check("records are missing" not in a.said(), "a loss is reported")
    c.stop()


def damaged_journal(ctx):
    """The command in the refusal rebuilds the directory's replicas."""
    c, a = cluster(ctx, "replicated")
    fill(c, ["t"])
    a.kill()
    for checkpoint in (a.data / "sluice.journal.d").glob("*.checkpoint"):
        checkpoint.write_bytes(b"damaged")
    same({"sluice.journal.d"}, start_as_told(a), "refusals")
    c.prefer()
    same(WRITTEN, values(c, "t"), "records")
    c.stop()


CASES = [matrix, deleted_namesake]
LONG = [
    first_segment_after_crash,
    directory_is_reported,
    loss_does_not_spread,
    empty_last_segment,
    lost_on_all_replicas,
    unmounted_is_not_lost,
    accepted_gap,
    gap_filled_in_part,
    gap_waits_for_every_replica,
    compacted_after_crash,
    on_all_replicas,
    compacted,
    once_compacted,
    aborted,
    damaged_journal,
]
