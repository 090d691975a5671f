"""Which copy is the replica: log directories that are missing, replaced or stale at a start, and come back later."""

import re
import shutil
import subprocess
import urllib.request

from cases.cli import Cli
from cases.dir_moves import partitions_in
from lib import batch
from lib.cluster import BOTH, BROKER, CONTROLLER, QUICK, SHORT_SESSION, Cluster
from lib.console import served
from lib.results import check, same
from lib.wait import free_port

from .admin import move
from .dir_moves import assign, move_to, offline, only_replica, paused


def cluster(ctx, brokers, controller="sluice", config=None):
    """The first broker has a second directory, which gets every new partition."""
    c = Cluster(ctx, {"auto.leader.rebalance.enable": "false", **(config or {})})
    c.add(CONTROLLER, controller, SHORT_SESSION)
    nodes = [c.add(BROKER) for _ in range(brokers)]
    a = nodes[0]
    a.second = a.dir / "second"
    a.config = {"log.dirs": f"{a.data},{a.second}", "cordoned.log.dirs": a.data}
    c.start()
    return c, *nodes


def swap(directory, name):
    """Exchanges the disk at `directory` for the one that was put away under `name`, or for an empty one."""
    other, spare = directory.with_name(name), directory.with_name("swapping")
    other.mkdir(exist_ok=True)
    directory.rename(spare)
    other.rename(directory)
    spare.rename(other)


def leader(c, topic):
    return c.partitions(topic)[0].leader


def records(c, topic):
    """What the leader serves from offset 0, as (key, value)."""
    found, at = [], 0
    while True:
        got = c.at_leader(topic, 0, lambda w, at=at: w.fetch(topic, 0, at))
        if at >= got.high_watermark:
            return found
        for head, raw in batch.batches(got.records):
            found += [(r.key, r.value) for r in batch.decode_records(head, raw)]
            at = head.base_offset + head.last_delta + 1


def values(c, topic):
    return [value for _, value in records(c, topic)]


def give_up(ctx, directory, *what, status=0):
    return Cli(ctx, "").run("log", "give-up", directory, *what, status=status)[1]


def returning_disk(ctx, controller="sluice"):
    """A mount is missed at one start. The old disk returns while the broker is the last leader, and must not lead."""
    c, a, b, other = cluster(ctx, 3, controller)
    c.create("t", replicas=[b, other, a])
    c.write("t", b"first")
    a.stop()
    swap(a.second, "disk")
    c.start()
    c.write("t", b"second")
    for node in (b, other):
        c.whole()
        node.stop()
    c.whole()
    a.stop()
    swap(a.second, "disk")
    a.start()
    b.start()
    same(-1, leader(c, "t"), "leader while only the stale copy is eligible")
    c.start()
    same([b"first", b"second"], values(c, "t"), "records")
    c.write("t", b"third")
    c.stop()
    a.data = a.second
    c.same_replicas("t")


def only_replica_waits(ctx, controller="sluice"):
    """It stays offline without its disk, and the tools say so. It returns with the disk, or is given up."""
    c, a = cluster(ctx, 1, controller)
    port = free_port()
    a.config["sluice.metrics.listener"] = f"127.0.0.1:{port}"
    cli = Cli(ctx, c.bootstrap)
    for topic in ("t", "u"):
        c.create(topic, replicas=[a])
        c.write(topic, b"kept")
    old_id = re.search(r"directory.id=(.*)", (a.second / "meta.properties").read_text())[1]

    def waiting():
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics") as page:
            return sum(map(int, re.findall(r"^sluice_replicas_waiting_for_log_dir\S* (\d+)", page.read().decode(), re.M)))

    a.stop()
    swap(a.second, "disk")
    a.start()
    same(-1, leader(c, "t"), "leader without the disk")
    c.until(lambda: waiting() == 2, "two waiting replicas")
    check(f"sluice log give-up {a.data} t-0" in a.said(), "the log does not name the command")
    for command in ("cluster", "doctor"):
        out, err = cli.run(command, status=1)
        check(re.search(r"t-0 waits for a log directory on broker 2.*sluice log give-up", out.decode() + err), f"{command}: {out} {err}")
    with served(cli.program, c.bootstrap) as console:
        same({"count": 2, "topic": "t", "partition": 0, "broker": a.id}, console.ask("cluster")["waiting"], "the console's summary")
    check("stop it first" in give_up(ctx, a.data, "t-0", status=1), "a running broker's directory was changed")
    a.stop()
    check("metadata.log.dir" in give_up(ctx, a.second, "t-0", status=1), "another directory is accepted")
    give_up(ctx, a.data, "t-x", status=2)
    swap(a.second, "disk")
    give_up(ctx, a.data, "t-0")  # too late: it does not wait any more
    c.start()
    same([[b"kept"]] * 2, [values(c, "t"), values(c, "u")], "records with the disk")
    a.stop()
    swap(a.second, "disk")
    give_up(ctx, a.data, "u-0")
    a.start()
    same(0, c.write("u", b"anew"), "first offset of the partition that was given up")
    c.until(lambda: waiting() == 1, "one waiting replica")
    same(-1, leader(c, "t"), "leader of the other one")
    a.stop()
    give_up(ctx, a.data, *(["--directory", old_id] if controller == "sluice" else ["--all"]))
    c.start()
    same(([], [b"anew"]), (values(c, "t"), values(c, "u")), "records")
    c.until(lambda: waiting() == 0, "no waiting replica")
    c.until(lambda: not (a.data / "sluice.doubt").exists(), "sluice.doubt to go")
    c.stop()


def stale_compacted_copy(ctx):
    """A broker misses a tombstone while it is no replica, or while its disk is away. The deleted key must not come back."""
    for reassigned in (True, False):
        c, a, b = cluster(ctx, 2, config={"min.insync.replicas": 1, "log.cleaner.backoff.ms": 50})
        settings = {"cleanup.policy": "compact", "delete.retention.ms": 0, "segment.ms": 1, "min.cleanable.dirty.ratio": 0}
        c.create("t", replicas=[b, a], config=settings)

        def put(key, value, c=c):
            c.at_leader("t", 0, lambda w: w.produce("t", 0, batch.encode([(key, value)])))

        def keys(c=c):
            return {key for key, _ in records(c, "t")}

        put(b"deleted", b"value")
        a.stop()
        if reassigned:
            move(b, "t", [b.id])
        else:
            swap(a.second, "disk")
            c.start()
        put(b"deleted", None)
        c.until(lambda put=put, keys=keys: put(b"other", b"value") or b"deleted" not in keys(), "the tombstone to be removed")
        if not reassigned:
            a.stop()
            swap(a.second, "disk")
        move(b, "t", [a.id, b.id])
        c.start()
        c.prefer()
        same({b"other"}, keys(), "keys")
        c.stop()


def interrupted_move(ctx):
    """A crash leaves two copies, and the metadata names the new one. Then each disk is missing in turn."""
    c, a, first, second = only_replica(ctx)
    with paused(c.node(1)):
        move_to(a, second)
        c.until(lambda: (second / "only-0").exists(), "the second copy")
        a.kill()
    if (a.dir / "metadata" / "sluice.doubt").exists() or not (second / "only-0").exists():
        c.stop()  # the machine was so slow that the move was undone first
        interrupted_move(ctx)
        return
    assign(c, a, second)
    with offline(a, first):
        a.start()
        c.write("only", b"after the move")
        a.stop()
    with offline(a, second):
        a.start()
        same(-1, leader(c, "only"), "leader with the old copy alone")
        a.stop()
    c.start()
    same([b"kept", b"after the move"], values(c, "only"), "records")
    c.until(lambda: not partitions_in(first), "the old copy to go")
    c.stop()


def dead_directory(ctx, controller="sluice"):
    """A broker with a dead directory gets a new replica while it is down. It still leads what is in its healthy directory."""
    c, a, b, other = cluster(ctx, 3, controller, {"min.insync.replicas": 1})
    a.stop()
    a.config["cordoned.log.dirs"] = None
    shutil.rmtree(a.second)
    a.second.write_text("not a directory")
    c.start()
    c.create("t", replicas=[a, b])
    c.write("t", b"kept")
    b.stop()
    c.whole()
    a.stop()
    c.create("new", replicas=[other, a])
    a.start()
    c.until(lambda: leader(c, "t") == a.id, "the last in-sync replica to lead")
    c.start()
    same([b"kept"], values(c, "t"), "records")
    c.stop()


def one_log_missing(ctx, controller="sluice"):
    """Only the replica that lost its log gives up its claim. Kafka's controller keeps it eligible, so it has to catch up first."""
    c, a, b = cluster(ctx, 2, controller)
    c.create("t", replicas=[a, b])
    c.create("intact", replicas=[a, b], config={"min.insync.replicas": 1})
    for topic in ("t", "intact"):
        c.write(topic, b"kept")
    b.stop()
    a.stop()
    shutil.rmtree(a.second / "t-0")
    for end in (a.kill, a.stop, lambda: None):
        a.start()
        same([b"kept"], values(c, "intact"), "records of the other partition")
        same(-1, leader(c, "t"), "leader while only the empty replica is there")
        end()
    c.start()
    c.write("t", b"on both")
    b.stop()
    same(b"kept", c.read("t", 0), "the record")
    c.stop()


def moved_by_hand(ctx):
    """After a clean shutdown that is accepted. If the new directory is missing at first, the partition waits for it."""
    c, a, first, second = only_replica(ctx)
    a.stop()
    (first / "only-0").rename(second / "only-0")
    c.start()
    same([b"kept"], values(c, "only"), "records")
    check("may have lost" not in a.said(), "a loss is reported")
    a.stop()
    (second / "only-0").rename(first / "only-0")
    with offline(a, first):
        for _ in range(2):
            a.start()
            same(-1, leader(c, "only"), "leader")
            a.stop()
    c.start()
    same([b"kept"], values(c, "only"), "records")
    c.write("only", b"later")
    Cli(ctx, a.bootstrap).run("topic", "trim", "only", "--before", 1, "-y")
    a.stop()
    (first / "only-0").rename(second / "only-0")
    c.start()
    same([b"later"], Cli(ctx, a.bootstrap).text("consume", "only", "--to", "end", "-f", "%v\\n").encode().split(), "records after a trim")
    c.stop()


def metadata_disk_replaced(ctx):
    """DISKS, "Replacing a disk", for the first of two directories: a broker rejoins, and a controller names the command."""
    c = Cluster(ctx, QUICK)
    voter, _, _ = (c.add(BOTH) for _ in range(3))
    plain = c.add(BROKER)
    for node in (voter, plain):
        node.config = {"log.dirs": f"{node.data},{node.dir / 'second'}"}
    c.start()
    c.create("t", 2, [voter, plain])
    for p in range(2):
        c.write("t", b"kept", p)
    c.settled_voters(3)
    for node in (plain, voter):
        node.stop()
        shutil.rmtree(node.data)
        if node is voter:
            node.refused("sluice format")
            words = re.search(r"`sluice (format .*) FILE`", node.said())[1].split()
            subprocess.run([ctx.build / "sluice", *words, node.properties], check=True, stdout=subprocess.DEVNULL)
        c.start()
    c.prefer()
    same([b"kept"] * 2, [c.read("t", 0, p) for p in range(2)], "records")
    c.stop()


def under_kafka(ctx):
    """The same under Kafka's controller."""
    for case in (returning_disk, only_replica_waits, dead_directory, one_log_missing):
        case(ctx, "upstream")


def cannot_roll(ctx, damage):
    """A leader that cannot create a segment hands its partitions over."""
    c, a, b = cluster(ctx, 2)
    c.create("t", 1, [a, b], {"segment.ms": 1, "min.insync.replicas": 1})
    same(0, c.write("t", b"before"), "offset")
    damage(a)  # by renaming, since the broker may be creating files
    c.until(lambda: c.write("t", b"after") and c.partitions("t")[0].leader == b.id, "another leader")
    same(b"before", c.read("t", 0), "the first record")
    check("the directory is offline" in a.said(), "the broker does not report the directory")


def removed_while_serving(ctx):
    cannot_roll(ctx, lambda a: a.second.rename(a.dir / "away"))


def partition_removed_while_serving(ctx):
    cannot_roll(ctx, lambda a: (a.second / "t-0").rename(a.dir / "away"))


def emptied_while_serving(ctx):
    cannot_roll(ctx, lambda a: swap(a.second, "away"))


def removed_before_creation(ctx):
    """A log directory that is gone does not go on attracting new partitions."""
    c, a, b = cluster(ctx, 2)
    a.second.rename(a.dir / "away")
    c.create("new", 1, [a, b], {"min.insync.replicas": 1})
    c.until(lambda: "the directory is offline" in a.said(), "the directory to go offline")
    same(0, c.write("new", b"first"), "offset")


CASES = [returning_disk, only_replica_waits, stale_compacted_copy, interrupted_move, dead_directory, moved_by_hand]
CASES += [removed_while_serving, partition_removed_while_serving, removed_before_creation]
LONG = [emptied_while_serving, one_log_missing, metadata_disk_replaced, under_kafka]
