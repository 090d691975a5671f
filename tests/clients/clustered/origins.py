"""However a cluster came to be, it keeps its records when all nodes go down and one comes back with an empty disk."""

import functools
import re
import shutil
import subprocess

from lib import batch, golden_more, readme, release
from lib.cluster import BROKER, CONTROLLER, LIMIT, QUICK, Cluster, run, three
from lib.results import check, same
from lib.traffic import java_load, under_load
from lib.zookeeper_server import Server

from .quorum import formats, without_named_voters
from .zookeeper import brokers

TOPIC, PARTITIONS = "kept", 3
TOO_OLD = "too old for a rolling upgrade"


def create(ctx, standalone):
    run([ctx.build / "sluice", "topic", "create", TOPIC, "-p", str(PARTITIONS), "-b", standalone.bootstrap])


def values(c, partition):
    end = c.write(TOPIC, b"end", partition)
    found = []
    while len(found) < end:
        at = len(found)
        records = c.at_leader(TOPIC, partition, lambda to, at=at: to.fetch(TOPIC, partition, at)).records
        found += [r.value for b in batch.batches(records) for r in batch.decode_records(*b)]
    return [value for value in found if value != b"end"]


def wipe(c, node):
    shutil.rmtree(node.data)
    c.start()


def survives(c, restart=wipe):
    """A clean stop in the order of the ids with the last disk lost; kill -9 of all with each disk lost in turn."""
    if not c.partitions(TOPIC):
        c.create(TOPIC, PARTITIONS)
    voters = len(c.quorum()["CurrentVoters"])
    rounds = [("stop", c.brokers[-1]), *(("kill", n) for n in (c.brokers if c.ctx.long else c.brokers[:1]))]
    written = []
    for how, lost in rounds:
        written.append(f"before the loss of node {lost.id} after a {how}".encode())
        for partition in range(PARTITIONS):
            c.write(TOPIC, written[-1], partition)
        c.whole()
        for n in c.brokers:
            getattr(n, how)()
        restart(c, lost)
        for partition in range(PARTITIONS):
            same(written, values(c, partition), f"records of partition {partition}")
        c.settled_voters(voters)
        if CONTROLLER in lost.roles:
            c.until(lambda lost=lost: is_voter(c, lost), f"node {lost.id} to vote with its new disk")
            c.settled_voters(voters)
    c.whole()
    c.stop()
    c.same_replicas(TOPIC)


def is_voter(c, node):
    quorum = c.quorum()
    return any(v["ReplicaId"] == node.id for v in quorum["CurrentVoters"]) and all(v["ReplicaId"] != node.id for v in quorum["Observers"])


def formed(ctx):
    survives(three(ctx, QUICK))


def formatted(ctx):
    c = without_named_voters(ctx)
    c.config.update(QUICK)
    for n in c.nodes:
        formats(n, 0, "Formatted", "-I", ",".join(f"{v.id}@{v.host}:{v.controller_port}:{str(v.id) * 21}A" for v in c.nodes))
    c.start()
    c.config.update({"sluice.cluster.id": c.running[0].call("DescribeCluster", 0, {})["ClusterId"],
                     "controller.quorum.auto.join.enable": "true"})  # fmt: skip
    survives(c)


def grown(ctx):
    survives(readme.grow(ctx, lambda standalone: create(ctx, standalone)))


def grow_with_zookeeper(ctx, zk):
    """The first broker runs standalone until the others come."""
    zk.start()
    c = brokers(ctx, zk.address, 1)
    c.start()
    c.create(TOPIC, PARTITIONS, 1)
    for node_id in (2, 3):
        c.add(BROKER, config={"broker.id": node_id})
    c.start()
    c.sluice("spread", "--replicas", "3", "--yes")
    return c


def wipe_beside(zk, c, lost):
    """A broker that went on alone may have had metadata that no other has. If it is the lost one, docs/CLUSTER.md has a step."""
    if zk.get("/sluice/quorum")["isr"] != [lost.id]:
        return wipe(c, lost)
    shutil.rmtree(lost.data)
    for n in c.nodes:
        n.spawn()
    heir = [n for n in c.nodes if n is not lost][-1]
    c.until(lambda: f"only brokers [{lost.id}] ran last" in heir.said(), "the reason in the log")
    zk.set("/sluice/quorum", {"version": 1, "leader_epoch": 0, "isr": [heir.id]})
    return c.start()


def with_zookeeper(ctx):
    with Server(ctx) as zk:
        survives(grow_with_zookeeper(ctx, zk), functools.partial(wipe_beside, zk))


def with_zookeeper_slowly(ctx):
    """Each broker is stopped only when the others have gone on without the one before."""
    with Server(ctx) as zk:
        c = grow_with_zookeeper(ctx, zk)
        c.write(TOPIC, b"kept")
        c.whole()
        for n in c.nodes:
            c.until(lambda n=n: min(zk.get("/sluice/quorum")["isr"]) == n.id, f"the brokers before {n.id} to be dropped")
            n.stop()
        wipe_beside(zk, c, c.node(3))
        same([b"kept"], list(dict.fromkeys(values(c, 0))), "records")
        c.whole()
        c.stop()
        c.same_replicas(TOPIC)


def taken_over(ctx):
    """Kafka's nodes without eligible leader replicas, as every cluster from before 4.1 is, become ours in place."""
    c = Cluster(ctx, QUICK)
    controller = c.add(CONTROLLER, "upstream")
    for _ in range(3):
        c.add(BROKER, "upstream")
    c.start()
    c.tool("FeatureCommand", "downgrade", "--feature", "eligible.leader.replicas.version=0")
    c.create(TOPIC, PARTITIONS)
    controller.config["sluice.cluster.enable"] = "true"
    for n in (*c.brokers, controller):
        n.replace("sluice")
        c.whole()
    survives(c)


def upgraded(ctx, version=release.LAST):
    """The tutorial's three nodes, grown by an earlier release, are upgraded one by one under load, killed, and lose a disk."""
    c = readme.grow(ctx, lambda standalone: create(ctx, standalone), release.build_of(version, ctx.deps))
    with under_load(c) as librdkafka, java_load(c) as java:
        readme.install(ctx, ctx.build)
        for n in c.nodes:
            n.stop()
            c.start()
            librdkafka.flows()
            java.flows()
            check(TOO_OLD not in n.said(), f"node {n.id} takes this release for too old")
        for n in c.nodes:
            n.kill()
        wipe(c, c.node(3))
        librdkafka.flows()
        java.flows()
    c.same_replicas("steady")


def upgraded_stopped(ctx, version):
    """The same nodes are all stopped, and start with this build. Their old registrations cause no warning."""
    c = readme.grow(ctx, lambda standalone: create(ctx, standalone), release.build_of(version, ctx.deps))
    offsets = [c.write(TOPIC, b"old", partition) for partition in range(PARTITIONS)]
    c.stop()
    readme.install(ctx, ctx.build)
    c.start()
    same([], [n.id for n in c.nodes if TOO_OLD in n.said()], "nodes that warn of an old one")
    for n in c.nodes:
        n.kill()
    wipe(c, c.node(3))
    same([b"old"] * PARTITIONS, [c.read(TOPIC, at, partition) for partition, at in enumerate(offsets)], "records")
    c.stop()
    c.same_replicas(TOPIC)


def too_old_for_rolling(ctx):
    """The first upgraded node names each older one once."""
    c = readme.grow(ctx, lambda standalone: create(ctx, standalone), release.build_of(release.LAST_WITHOUT_ROLLING, ctx.deps))
    readme.install(ctx, ctx.build)
    c.node(1).stop()
    c.start()
    c.prefer()

    def named():
        return sorted(re.findall(rf"{TOO_OLD}.* broker=(\d+)", c.node(1).said()))

    c.until(lambda: len(named()) >= 2, "the warnings")
    c.stop()
    same(["2", "3"], named(), "the brokers that are named")


def downgraded(ctx):
    """Release 0.1.0 refuses a journal of this build, whose entries it would take for a torn tail. After a clean stop it serves."""
    old = release.build_of(release.FIRST_WITH_CLUSTERS, ctx.deps) / "sluiced"
    broker = ctx.broker(golden_more.CONFIG)
    golden_more.fill(broker, ctx.deps / "venv/bin/python")
    broker.kill()
    done = subprocess.run([old, *broker.command()[1:]], capture_output=True, text=True, check=False, timeout=LIMIT)
    check(done.returncode == 1 and "was written by a newer version" in done.stderr, f"the release did not refuse: {done}")
    broker.start()
    broker.stop()
    broker.binary = old
    broker.start()
    golden_more.verify(broker)
    broker.stop()


CASES = [grown, upgraded]
LONG = [formed, formatted, with_zookeeper, with_zookeeper_slowly, taken_over, too_old_for_rolling, downgraded]
LONG += [*release.cases_for([release.FIRST_WITH_ROLLING], upgraded), *release.cases_for(release.WITHOUT_ROLLING, upgraded_stopped)]
