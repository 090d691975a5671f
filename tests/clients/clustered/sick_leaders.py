"""A demotion or a move finishes, or names its obstacle, whatever ails the leader or a follower (docs/internals/hand-over.md)."""

import concurrent.futures
import contextlib
import re
import resource
import subprocess
import time

from lib import batch, certs, slowness, writers
from lib.cluster import BROKER, CONTROLLER, LIMIT, Cluster
from lib.results import check, same

from .days import NO_PREFERRED_ELECTIONS, on_slow_disks
from .planned_work import reassign

NOBODY_LEAVES = dict.fromkeys(("broker.session.timeout.ms", "replica.lag.time.max.ms"), 5 * LIMIT * 1000)


def four(ctx, config=None):
    """Three brokers and a controller, not started."""
    c = Cluster(ctx, NO_PREFERRED_ELECTIONS | NOBODY_LEAVES | {"min.insync.replicas": 1} | (config or {}))
    for role in (BROKER, BROKER, BROKER, CONTROLLER):
        c.add(role)
    return c


def start(c):
    """Broker 1 leads both topics."""
    c.start()
    for topic in ("moved", "demoted"):
        c.create(topic, 1, c.brokers)
        c.write(topic, b"first")


def sluice(c, *args, status=0):
    """Returns its warnings and errors."""
    began = time.monotonic()
    command = [c.ctx.build / "sluice", *args, "-b", c.node(2).bootstrap]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=2 * LIMIT)
    same(status, done.returncode, f"exit status of {args} ({done.stderr})")
    c.ctx.results.say(f"      {' '.join(args)}: {time.monotonic() - began:.1f} s")
    return done.stderr


def move(c, replicas):
    request = {"Topics": [{"Name": "moved", "Partitions": [{"PartitionIndex": 0, "Replicas": replicas}]}]}
    same(0, c.node(2).call("AlterPartitionReassignments", 0, request)["ErrorCode"], "error of the reassignment")


def await_successor(c, topic):
    c.until(lambda: c.partitions(topic, c.node(2))[0].leader == 2, f"broker 2 to lead {topic}")


@contextlib.contextmanager
def lagging(c):
    """Broker 3 stays in sync, and lacks a record of each topic."""
    with slowness.paused(c.node(3)):
        for topic in ("moved", "demoted"):
            c.at_leader(topic, 0, lambda link, topic=topic: link.produce(topic, 0, batch.encode([b"second"]), acks=1))
        yield


@contextlib.contextmanager
def without_descriptors(node):
    limits = resource.prlimit(node.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(node.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
    yield
    resource.prlimit(node.pid, resource.RLIMIT_NOFILE, limits)


def no_descriptors(ctx):
    c = four(ctx)
    start(c)
    with without_descriptors(c.node(1)):
        sluice(c, "broker", "demote", "1")
        await_successor(c, "demoted")
    check("silent leader" not in c.node(4).said(), "the leader has not handed over by itself")
    c.stop()


def no_descriptors_at_roll(ctx):
    c = four(ctx)
    c.start()
    c.create("moved", 1, c.brokers, {"segment.bytes": 1 << 20})
    c.write("moved", bytes(300_000))
    with c.node(1).connect() as link:
        link.metadata()
        with without_descriptors(c.node(1)):
            for _ in range(3):
                link.produce("moved", 0, batch.encode([bytes(900_000)]), acks=0)
            c.until(lambda: "Too many open files" in c.node(1).said(), "the segment to roll")
            move(c, [2, 3])
            await_successor(c, "moved")
    c.write("moved", b"last")
    c.stop()


def stuck_metadata(ctx):
    """Broker 1 cannot remove the log that has moved, and applies no later metadata."""
    c = four(ctx, {"replica.lag.time.max.ms": 4000})
    start(c)
    with c.node(1).connect() as link:
        link.metadata()
        with without_descriptors(c.node(1)):
            move(c, [2, 3])
            await_successor(c, "moved")
            said = sluice(c, "broker", "demote", "1", "--force")
            check("has not applied the latest metadata" in said, said)
            c.until(lambda: link.produce("demoted", 0, batch.encode([b"late"]), acks=1).error, "the old leader to refuse writes")
    c.whole()
    c.stop()


def silent_leader(ctx):
    """Without heartbeats it may still serve clients, and would not learn of a successor before its session ends."""
    c = four(ctx)
    start(c)
    with slowness.paused(c.node(1)):
        move(c, [2, 3])
        said = sluice(c, "broker", "demote", "1", "--timeout", "16s", status=1)
        check("sends no heartbeats" in said, said)
        same([1, 1], [c.partitions(topic, c.node(2))[0].leader for topic in ("moved", "demoted")], "the leaders")
        sluice(c, "broker", "demote", "1", "--force")
        await_successor(c, "demoted")
    await_successor(c, "moved")
    c.whole()
    c.stop()


def expired_certificate(ctx):
    """Broker 1 keeps the connections that it has to the controller, and can open no other."""
    ca, lifetime = certs.Authority(ctx.tmp / "ca"), 20
    stores = {"keystore.type": "PEM", "keystore.location": ca.issue("node"), "truststore.type": "PEM", "truststore.location": ca.crt}
    tls = {f"ssl.{key}": value for key, value in stores.items()} | {"ssl.client.auth": "required"}
    c = four(ctx, tls | {"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SSL"})
    c.node(1).config["ssl.keystore.location"] = ca.issue("brief", start_s=-60, end_s=lifetime)
    c.node(4).serving = c.node(4).alive  # the probe speaks no TLS, and the brokers wait for it
    expired = time.time() + lifetime + 1
    start(c)
    c.until(lambda: time.time() > expired, "the certificate to expire")
    move(c, [2, 3])
    await_successor(c, "moved")
    sluice(c, "broker", "demote", "1")
    check("silent leader" not in c.node(4).said(), "the leader has not handed over by itself")
    c.stop()


def slow_disk(ctx):
    """Each write of the leader takes longer than a hold."""
    c = four(ctx)
    c.node(1).config["metadata.log.dir"] = ctx.tmp / "metadata"
    with on_slow_disks(ctx, [c.node(1)]) as disks:
        c.start()
        with writers.writing(c, ["librdkafka"], ["acks1", "defaults"], period=0.05, replicas=c.brokers) as load:
            with disks[c.node(1)].slowed(4000):
                c.until(lambda: all(p.waiting() > 5 for p in load.producers), "the producers to wait")
                sluice(c, "broker", "demote", "1", "--timeout", "10s")
            c.whole()
            sluice(c, "broker", "promote", "1")
            load.flows(3)
            with disks[c.node(1)].slowed(1000):
                c.until(lambda: all(p.waiting() > 5 for p in load.producers), "the producers to wait")
                reassign(c, load.topics, lambda _: [2, 3])
            writers.check_none(load.finish(), "lost", "repeated", "failed")
        c.stop()


def disk_hiccup(ctx):
    """An ordinary election leaves no partition with a single in-sync replica."""
    c = four(ctx)
    c.node(1).config["metadata.log.dir"] = ctx.tmp / "metadata"
    with on_slow_disks(ctx, [c.node(1)]) as disks:
        c.start()
        c.create("moved", 1, c.brokers[:2])
        c.write("moved", b"first")
        move(c, [2, 1])
        with c.node(1).connect() as link, disks[c.node(1)].slowed(10_000):
            link.produce("moved", 0, batch.encode([b"second"]), acks=0)
            link.metadata()
            results = c.node(2).call("ElectLeaders", 2, {"TopicPartitions": None, "TimeoutMs": 6000})["ReplicaElectionResults"]
            same([1, 2], sorted(c.partitions("moved", c.node(2))[0].isr), "the ISR")
            check("sluice broker demote 1" in str(results), str(results))
        await_successor(c, "moved")
        c.stop()


def lagging_follower(ctx):
    c = four(ctx)
    start(c)
    with lagging(c):
        move(c, [2])
        await_successor(c, "moved")
        said = sluice(c, "broker", "demote", "1", "--timeout", "12s", status=1)
        check("Broker 3, a follower, has not caught up" in said and "--force replaces the leader" in said, said)
        sluice(c, "broker", "demote", "1", "--force")
        await_successor(c, "demoted")
    same([b"second"] * 2, [c.read(topic, 1) for topic in ("moved", "demoted")], "records that the successor had")
    c.stop()


def lagging_successor(ctx):
    """The force passes over the replica that is next in line, because the leader has reported it."""
    c = four(ctx)
    c.start()
    replicas = [c.node(i) for i in (1, 3, 2)]
    for topic in ("moved", "demoted"):
        c.create(topic, 1, replicas)
        c.write(topic, b"first")
    with lagging(c):
        move(c, [3, 2])
        said = sluice(c, "broker", "demote", "1", "--force")
        check("Broker 3, a follower, has not caught up" in said, said)
        same([2, 2], [c.partitions(topic, c.node(2))[0].leader for topic in ("moved", "demoted")], "the leaders")
    same([b"second"] * 2, [c.read(topic, 1) for topic in ("moved", "demoted")], "records that the successor had")
    c.stop()


def lagging_preferred_leader(ctx):
    """The force is for moves. The elections at the end of `spread` would use it for the replica that a forced move has passed over."""
    c = four(ctx, {"sluice.slow.replica.removal": "false"})
    c.node(3).config["metadata.log.dir"] = ctx.tmp / "metadata"
    with on_slow_disks(ctx, [c.node(3)]) as disks:
        c.start()
        c.create("moved", 1, c.brokers[1:])
        c.write("moved", b"first")
        move(c, [3, 2])
        with disks[c.node(3)].slowed(30_000):
            for value in (b"second", b"third"):
                c.at_leader("moved", 0, lambda link, value=value: link.produce("moved", 0, batch.encode([value]), acks=1))
            said = sluice(c, "spread", "moved", "--without", "1", "--force", "--timeout", "8s")
            check("Broker 3, a follower, has not caught up" in said and "Forced" not in said, said)
        c.prefer()
        same(b"third", c.read("moved", 2), "the last record")
        c.stop()


def slow_new_replica(ctx):
    """The leader keeps it out of the ISR, although it has copied everything."""
    c = four(ctx, {"min.insync.replicas": 2})
    with on_slow_disks(ctx, [c.node(3)]) as disks:
        c.start()
        c.create("moved", 1, c.brokers[:2])
        with writers.writing(c, ["librdkafka"], ["defaults"], period=0.05, replicas=c.brokers) as load:
            load.flows(60)
            with disks[c.node(3)].slowed(200):
                c.until(lambda: all(3 not in p.isr for p in c.partitions(load.topics[0])), "broker 3 to leave the ISR")
                said = sluice(c, "spread", "moved", "--without", "2", "--timeout", "2s", status=1)
                check("moved-0 waits for broker 3 to join the ISR" in said, said)
                advised = [ctx.build / "sluice", *said.partition("ISR; `sluice ")[2].partition("`")[0].split(), "-b", c.bootstrap]
                c.until(
                    lambda: re.search(rb"\b3\b.*Slow since", subprocess.run(advised, capture_output=True, check=False).stdout),
                    "the advised command to name the slow broker",
                )
            c.until(lambda: sorted(c.partitions("moved")[0].replicas) == [1, 3], "the move to end with a fast disk")
        c.stop()


def busy_controller(ctx):
    """The leader's reports wait behind other requests for longer than a silence may last, while its heartbeats pass them."""
    c, clients = four(ctx), 200

    def create(number):
        topic = {"Name": f"new-{number}", "NumPartitions": 1, "ReplicationFactor": 1}
        c.node(4).call("CreateTopics", 7, {"Topics": [topic]}, controller=True)

    with on_slow_disks(ctx, [c.node(4)]) as disks:
        start(c)
        with lagging(c):
            move(c, [2, 3])
            with concurrent.futures.ThreadPoolExecutor(clients) as pool, disks[c.node(4)].slowed(50):
                _, waiting = concurrent.futures.wait([pool.submit(create, i) for i in range(clients)], timeout=20)
            check(waiting, "the controller was not busy")
            same(1, c.partitions("moved", c.node(2))[0].leader, "the leader that has reported its obstacle")
        await_successor(c, "moved")
        c.stop()


def forced_move(ctx):
    """The leader responds neither to the controller nor to the command."""
    c = four(ctx)
    start(c)
    with slowness.paused(c.node(1)):
        said = sluice(c, "spread", "moved", "--without", "1", "--replicas", "2", "--yes", "--force", "--timeout", "5s")
        check("Forced elections" in said, said)
        same([2, 3], sorted(c.partitions("moved", c.node(2))[0].replicas), "the replicas")
    c.stop()


def kafka_forwards(ctx):
    """The command cannot tell whose controller is behind Kafka's broker, so it advises no force. Here the force works."""
    c = four(ctx)
    c.node(2).kind = "upstream"
    start(c)
    with lagging(c):
        said = sluice(c, "broker", "demote", "1", "--timeout", "12s", status=1)
        check("has not caught up" in said and "--force" not in said, said)
        said = sluice(c, "broker", "demote", "1", "--force")
        check("Forced elections" in said, said)
        await_successor(c, "demoted")
    c.stop()


def kafka_controls(ctx):
    """It moves at once, and knows no demotion."""
    c = four(ctx)
    c.node(4).kind = "upstream"
    start(c)
    move(c, [2, 3])
    await_successor(c, "moved")
    said = sluice(c, "broker", "demote", "1", "--force", "--timeout", "5s", status=1)
    check("must run Sluice" in said, said)
    c.stop()


CASES = [no_descriptors]
LONG = [no_descriptors_at_roll, stuck_metadata, silent_leader, expired_certificate, slow_disk, lagging_follower, lagging_successor]
LONG += [lagging_preferred_leader]
LONG += [disk_hiccup, slow_new_replica, busy_controller, forced_move, kafka_forwards, kafka_controls]
