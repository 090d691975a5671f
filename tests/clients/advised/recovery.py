"""Advice on a quorum that has lost metadata, and on partitions that the controller cannot give a leader."""

import json
import shutil

from clustered.levels import feature_record
from lib import batch
from lib.on_call import NODES, settings

from .configuration import SERVER

CONFIG = "/etc/sluice/server.properties"
METADATA = "__cluster_metadata-0"


def epoch(o, n):
    return json.loads((o.data(n) / METADATA / "quorum-state").read_text())["leaderEpoch"]


def replace(directory, copy):
    shutil.rmtree(directory)
    shutil.copytree(copy, directory)


def kill_all(o):
    for n in list(o.running):
        o.kill(n)


def restored_voters(o):
    """Two voters come back from old copies. Only the third knows a topic. The steps are those of RECOVERY."""
    kill_all(o)
    for n in (1, 2):
        shutil.copytree(o.data(n), o.root / f"backup-{n}")
    o.rejoin(*NODES)
    o.create("late", NODES, 3)
    o.stop(3)
    kill_all(o)
    for n in (1, 2):
        replace(o.data(n), o.root / f"backup-{n}")
    while epoch(o, 1) <= epoch(o, 3):
        kill_all(o)
        for n in (1, 2):
            o.start(n)
        o.passes("sluice quota set --user shop producer_byte_rate=1MiB")
    line = o.refusal(3, "the controllers have lost records")
    kill_all(o)
    o.follow(line, "recover-quorum", on=3, FILE=CONFIG)
    o.start(3)
    o.message("sluice cluster | grep -c '^[12].*fenced'", "^2$")
    o.run("""sluice api ElectLeaders '{"electionType":1,"topicPartitions":null}' || true""")
    for n in (1, 2):
        o.empty(o.data(n))
    o.rejoin(1, 2)
    o.run("echo 4 | sluice produce late")
    o.reads("late", [1, 2, 3, 4])


def only_voter(o):
    """Its metadata log is damaged, and a broker has a sound one."""
    o.add_broker()
    o.run("sluice topic delete orders --yes; sluice broker decommission 2 3 --yes")
    o.kill(2)
    o.kill(3)
    o.create("late", [1, 4], 3)
    o.stop(4)
    o.stop(1)
    last = max((o.data(1) / METADATA).glob("*.log"))
    last.write_bytes(last.read_bytes()[: last.stat().st_size // 2])
    line = o.refusal(1, "would forget committed metadata")
    replace(o.data(1) / METADATA, o.data(4) / METADATA)
    o.follow(line, "recover-quorum", on=1, FILE=CONFIG)
    o.rejoin(1, 4)
    o.run("echo 4 | sluice produce late")
    o.reads("late", [1, 2, 3, 4])


def format_without_elr(o):
    """The cluster begins again, as Kafka 4.0 formats it."""
    kill_all(o)
    for n in NODES:
        identity = (o.data(n) / "meta.properties").read_text()
        o.empty(o.data(n))
        (o.data(n) / "meta.properties").write_text(identity)
        (o.data(n) / "bootstrap.checkpoint").write_bytes(batch.encode([feature_record("metadata.version", 25)]))
    o.rejoin(*NODES)


def without_elr(o):
    """Afterwards the replica that left the ISR last can lead while the last leader is down."""
    format_without_elr(o)
    o.follow(o.logged(r"\(ELR\) are off"), "kafka-features", **SERVER)
    o.create("two", [3, 2], 3)
    o.stop(2)
    o.kill(3)
    o.start(2)
    o.message("sluice topic describe two", r"\t2\t.*3,2\t2\t")
    o.rejoin(3)
    o.reads("two", [1, 2, 3])


@settings("auto.leader.rebalance.enable=false")
def diverged_replicas(o):
    """The last leader loses its disk. The others differ at offset 3, and their high watermarks are lost."""
    format_without_elr(o)
    o.add_broker()
    o.create("split", [4, 2, 3], 3)
    o.stop(4)
    o.run("echo 5 | sluice produce split")
    o.stop(2)
    o.kill(3)
    o.empty(o.data(3))
    for file in o.data(4).glob("split-0/0*"):
        if file.suffix == ".log":
            record = batch.encode([b"4"])
            file.write_bytes(file.read_bytes() + (3).to_bytes(8, "big") + record[8:12] + bytes(4) + record[16:])  # offset 3, epoch 0
        else:
            file.unlink()
    for n in (2, 4):
        (o.data(n) / "replication-offset-checkpoint").unlink()
    for n in (2, 3, 4):
        o.start(n)
    o.follow(o.logged("may have diverged.*split-0.*unclean_choice=2"), "unclean.leader", BROKER=4)
    o.passes("sluice cluster")
    o.run("sluice broker demote 3 4; echo 6 | sluice produce split")
    o.reads("split", [1, 2, 3, 4, 6])


def last_replica_emptied(o):
    """Only it had the last record."""
    o.create("one", [3, 2], 3)
    o.run("sluice topic alter one min.insync.replicas=1")
    o.stop(2)
    o.run("echo 4 | sluice produce one")
    o.kill(3)
    o.empty(o.data(3))
    o.start(2)
    o.start(3)
    o.follow(o.logged("no replica is known to have all records partition=one"), "unclean")
    o.passes("sluice cluster")
    o.reads("one", [1, 2, 3])


CASES = []
LONG = [restored_voters, only_voter, without_elr, diverged_replicas, last_replica_emptied]
