"""A cluster of real processes. Each node is ours or upstream's, and keeps its addresses and directory when that changes.

    c = Cluster(ctx)
    one, two, three = (c.add(BOTH) for _ in range(3))
    c.start()
    c.create("orders", 6)
    two.kill()

Its timers are so long that a crowded machine moves no leader. A test that waits for one to run out passes QUICK, and then has
to bear a change of leaders at any time. One that only waits for a session to end gives SHORT_SESSION to its controller alone: a broker
derives from its own value how long a write may take before it resigns.
"""

import contextlib
import functools
import hashlib
import itertools
import os
import subprocess
from collections import namedtuple

from . import batch, broker, spec, threads, wire
from .jvm import SHORT_LIVED, java_command
from .results import Failure, check, same
from .wait import Timeout, free_port, wait_until

BROKER, CONTROLLER, BOTH = "broker", "controller", "broker,controller"
CLUSTER_ID = "c2x1aWNlLXRlc3RzLTAwMQ"
LIMIT = int(os.environ.get("SLUICE_TEST_PATIENCE", "120"))  # seconds, for whatever is bound to happen
SMALL_JVM = ["-Xmx256m", *SHORT_LIVED]
SHORT_SESSION = {"broker.session.timeout.ms": 3000}
QUICK = {
    **SHORT_SESSION,
    "replica.lag.time.max.ms": 4000,
    "controller.quorum.fetch.timeout.ms": 2000,
}
BASE = {
    **dict.fromkeys(QUICK, 20_000),
    "broker.heartbeat.interval.ms": 300,
    "initial.broker.registration.timeout.ms": LIMIT * 1000,
    "replica.fetch.backoff.ms": 100,
    "min.insync.replicas": 2,
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.num.partitions": 3,
    "group.initial.rebalance.delay.ms": 0,
    "log.cleaner.dedupe.buffer.size": 4 << 20,
    "sluice.journal.file.bytes": int(os.environ.get("SLUICE_TEST_JOURNAL_BYTES") or 8 << 20),
    "sluice.pool.bytes": 64 << 20,
    "sluice.pin.cores": "false",
    "sluice.reactors": threads.DRAWN,
    "sluice.stall.warn.ms": 2000,
}
Partition = namedtuple("Partition", "error index leader replicas isr")
PRODUCER_IDS = itertools.count(10**9)  # far above those that a controller hands out


class Node(broker.Sluice):
    start_limit = stop_limit = LIMIT

    def __init__(self, cluster, node_id, roles, kind, config):
        ctx = cluster.ctx
        super().__init__(ctx.build, ctx.deps, ctx.tmp / f"node-{len(ctx.brokers) + 1}", config)
        self.cluster, self.id, self.roles, self.kind = cluster, node_id, roles, kind
        self.controller_port = free_port()
        self.properties = self.dir / "server.properties"
        ctx.brokers.append(self)

    def settings(self):
        listeners = {BROKER: f"PLAINTEXT://{self.bootstrap}", CONTROLLER: f"CONTROLLER://{self.host}:{self.controller_port}"}
        voters = (f"{n.id}@{n.host}:{n.controller_port}" for n in self.cluster.nodes if CONTROLLER in n.roles)
        settings = {
            "node.id": self.id,
            "process.roles": self.roles,
            "listeners": ",".join(listeners[role] for role in self.roles.split(",")),
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": ",".join(voters),
            "log.dirs": self.data,
            "sluice.cluster.id": CLUSTER_ID,
            **self.cluster.config,
            **self.config,
        }
        return threads.resolve(settings, self.dir)

    def prepare(self):
        """A setting of None is left out. Of upstream's nodes only controllers need its format tool."""
        self.properties.write_text("".join(f"{k}={v}\n" for k, v in self.settings().items() if v is not None))
        identity = self.data / "meta.properties"
        if self.kind == "sluice" or identity.exists():
            return
        if CONTROLLER in self.roles:
            run(self.cluster.java(SMALL_JVM, "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", self.properties))
        else:
            identity.write_text(f"version=1\nnode.id={self.id}\ncluster.id={CLUSTER_ID}\n")

    def command(self):
        program = [self.binary] if self.kind == "sluice" else self.cluster.java(self.cluster.jvm, "kafka.Kafka")
        return [*program, self.properties]

    def serving(self):
        if self.proc.poll() is not None:
            raise broker.BrokerDied(f"node {self.id} exited with {self.proc.returncode} while starting")
        return wire.answers_api_versions(self.host, self.port if BROKER in self.roles else self.controller_port)

    def clean_exits(self):
        return (0,) if self.kind == "sluice" else (0, 143)

    def connect(self):
        return wire.Connection(self.host, self.port, LIMIT)

    def call(self, name, version, request, controller=False):
        """Any request, by upstream's names."""
        caller = spec.Caller(self.cluster.apis, self.host, self.controller_port if controller else self.port)
        with contextlib.closing(caller):
            return caller.call(name, version, request)

    def said(self):
        """Its log since the last start."""
        return self.log_path.read_text(errors="replace").rpartition("--- start")[2]

    def replace(self, kind):
        """The other program on the same directory."""
        self.stop()
        self.kind = kind
        self.start()

    def refused(self, words):
        """Starts it, and expects it to end by itself and say why."""
        self.spawn()
        self.ends(words)

    def ends(self, words):
        same(1, self.proc.wait(LIMIT), f"exit status of node {self.id}")
        self.proc = None
        check(words in self.said(), f"node {self.id} does not say {words!r}")


def run(command):
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=LIMIT)
    check(done.returncode == 0, f"{' '.join(map(str, command))} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


class Cluster:
    def __init__(self, ctx, config=None, base=BASE, jvm=SMALL_JVM, kafka=None):
        """`kafka`: the installation of Kafka's nodes and tools (drivers.kafka), if it is not the reference."""
        self.kafka = kafka or ctx.deps
        self.ctx, self.config, self.jvm = ctx, {**base, **(config or {})}, jvm
        self.nodes = []

    @functools.cached_property
    def apis(self):
        jars = self.ctx.deps / "jars"
        return spec.Apis(jars if (jars / ".sluice-stamp").exists() else None)  # tests/clients/basic installs none

    def add(self, roles, kind="sluice", config=None):
        self.nodes.append(Node(self, len(self.nodes) + 1, roles, kind, config))
        return self.nodes[-1]

    def node(self, node_id):
        return next((n for n in self.nodes if n.id == node_id), None) or self.nodes[node_id - 1]

    @property
    def brokers(self):
        return [n for n in self.nodes if BROKER in n.roles]

    @property
    def running(self):
        return [n for n in self.brokers if n.alive()]

    @property
    def bootstrap(self):
        return ",".join(n.bootstrap for n in self.brokers)

    def start(self):
        """Starts all that do not run, and waits until the cluster is whole."""
        for n in self.nodes:
            if n.proc is None:
                n.spawn()
        self.until(lambda: all(n.serving() for n in self.nodes), "all nodes to serve")
        self.whole()

    def stop(self):
        """Brokers before controllers. Upstream's nodes are killed: nothing is learnt from their stop."""
        for roles in (BROKER, BOTH, CONTROLLER):
            ours = [n for n in self.nodes if n.roles == roles and n.kind == "sluice" and n.proc]
            for n in ours:
                n.proc.terminate()
            for n in ours:
                same(0, n.proc.wait(LIMIT), f"exit status of node {n.id}")
                n.proc = None
        for n in self.nodes:
            n.kill()
            check(not n.findings(), f"node {n.id}: {n.findings()}")

    def until(self, condition, what):
        """Waits for a condition, which may fail to connect meanwhile. No node may end by itself."""

        def attempt():
            for n in self.nodes:
                check(n.proc is None or n.alive(), f"node {n.id} has ended, during the wait for {what}")
            with contextlib.suppress(OSError, spec.Closed):
                return condition()
            return None

        return wait_until(attempt, LIMIT, what, step=0.02, max_step=0.25)

    def metadata(self, node=None):
        """The ids of the brokers that are not fenced, and the partitions of each topic, as one broker sees them."""
        with (node or self.running[0]).connect() as c:
            m = c.metadata()
        topics = {name: sorted((Partition(*p) for p in parts), key=lambda p: p.index) for name, (_, parts) in m.topics.items()}
        return {b[0] for b in m.brokers}, topics

    def partitions(self, topic, node=None):
        return self.metadata(node)[1].get(topic, [])

    def whole(self):
        """Waits until all brokers that run agree that each of their replicas is in sync, and no other."""

        def agrees(node):
            ids, topics = self.metadata(node)
            parts = [p for t in topics.values() for p in t if ids & set(p.replicas)]
            return ids == {n.id for n in self.running} and all(p.leader in ids and set(p.isr) == ids & set(p.replicas) for p in parts)

        try:
            self.until(lambda: all(map(agrees, self.running)), "all replicas to be in sync")
        except Timeout as e:
            raise Failure(f"{e}: {self.metadata()}") from None

    def create(self, topic, partitions=1, replicas=3, config=None):
        """`replicas`: how many, or the nodes of each partition with its leader first."""
        request = {"Name": topic, "NumPartitions": partitions, "ReplicationFactor": replicas}
        request["Configs"] = [{"Name": k, "Value": str(v)} for k, v in (config or {}).items()]
        if not isinstance(replicas, int):
            places = [{"PartitionIndex": p, "BrokerIds": [n.id for n in replicas]} for p in range(partitions)]
            request.update(NumPartitions=-1, ReplicationFactor=-1, Assignments=places)

        def unless_fenced():
            """A broker that was held up for its session is fenced until its next heartbeat. The end of a cordon takes as long."""
            answer = self.running[0].call("CreateTopics", 7, {"Topics": [request], "timeoutMs": 30000})["Topics"][0]
            return not any(word in (answer["ErrorMessage"] or "") for word in ("fenced", "are cordoned")) and answer

        answer = wait_until(unless_fenced, LIMIT, f"a broker of {topic} that is not fenced")
        same(0, answer["ErrorCode"], f"error of CreateTopics ({answer['ErrorMessage']})")
        self.until(lambda: all(self.partitions(topic, n) for n in self.running), f"all brokers to know {topic}")

    def at_leader(self, topic, partition, ask):
        """What `ask` gets over a connection to the leader, once that has no error."""

        def attempt():
            leader = self.partitions(topic)[partition].leader
            if leader < 0:
                return None
            with self.node(leader).connect() as c:
                answer = ask(c)
            return None if answer.error else answer

        return self.until(attempt, f"the leader of {topic}-{partition}")

    def write(self, topic, value, partition=0, greets=False):
        """With acks=all, and idempotent: a change of the leader does not store it twice. Returns its offset.

        Unless it `greets` with ApiVersions 0, the leader takes it for kafkajs.
        """
        records = batch.encode([value], pid=next(PRODUCER_IDS), epoch=0, sequence=0)

        def produce(link):
            if greets:
                link.call(wire.API_VERSIONS, 0, b"")
            return link.produce(topic, partition, records)

        return self.at_leader(topic, partition, produce).base_offset

    def read(self, topic, offset, partition=0):
        def attempt():
            return list(batch.batches(self.at_leader(topic, partition, lambda c: c.fetch(topic, partition, offset)).records))

        return batch.decode_records(*self.until(attempt, f"offset {offset} of {topic}-{partition}")[0])[0].value

    def quorum(self):
        def attempt():
            request = {"Topics": [{"TopicName": "__cluster_metadata", "Partitions": [{"PartitionIndex": 0}]}]}
            topics = self.running[0].call("DescribeQuorum", 1, request)["Topics"]
            return topics and not topics[0]["Partitions"][0]["ErrorCode"] and topics[0]["Partitions"][0]

        return self.until(attempt, "an active controller")

    def settled_voters(self, count):
        """Waits until there are so many, and each has the record that says so. Until then the quorum may need its leader."""
        voters = self.until(lambda: len(found := self.quorum()["CurrentVoters"]) == count and found, f"{count} voters")
        end = max(v["LogEndOffset"] for v in voters)
        self.until(lambda: all(v["LogEndOffset"] >= end for v in self.quorum()["CurrentVoters"]), "the voters to catch up")

    def prefer(self):
        """Each partition is led by its first replica again."""

        def elected():
            self.running[0].call("ElectLeaders", 2, {"TopicPartitions": None})
            return all(p.leader == p.replicas[0] for n in self.running for t in self.metadata(n)[1].values() for p in t)

        self.whole()
        self.until(elected, "preferred leaders")

    def active(self):
        return self.node(self.quorum()["LeaderId"])

    def same_replicas(self, topic, count=3):
        """After the stop: each partition is on `count` brokers, byte for byte."""
        sums = {}
        for n in self.brokers:
            for path in n.segments(topic):
                sums.setdefault(path.parent.name, {}).setdefault(n.id, hashlib.sha256()).update(path.read_bytes())
        check(sums, f"no broker has {topic}")
        for name, of in sums.items():
            found = {node: s.hexdigest()[:12] for node, s in of.items()}
            check(len(found) == count and len(set(found.values())) == 1, f"replicas of {name} differ: {found}")

    def java(self, flags, *args):
        return java_command(self.kafka, flags, *args)

    def tool(self, name, *args):
        """What one of upstream's tools prints."""
        return run(self.java(SMALL_JVM, f"org.apache.kafka.tools.{name}", "--bootstrap-server", self.bootstrap, *args))

    def sluice(self, *args):
        return run([self.ctx.build / "sluice", *args, "-b", self.bootstrap])

    def kcat(self, *args):
        """It gets only brokers that run: kcat exits if its first address is refused before it has added the others."""
        return run(["kcat", "-b", ",".join(n.bootstrap for n in self.running), *args])


def three(ctx, config=None):
    """Three nodes of ours with both roles, started."""
    c = Cluster(ctx, config)
    for _ in range(3):
        c.add(BOTH)
    c.start()
    return c
