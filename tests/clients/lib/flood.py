"""What the floods share (tests/clients/floods): brokers under a real memory limit, and ordinary clients beside a runaway one.

    with Site(ctx, 256, nodes=3) as site, site.bystanders():
        ...  # the flood, until it is refused
        site.kill_and_start()
"""

import contextlib
import struct
import threading

from . import batch, cgroup, cluster, coordinators, wire
from .results import Failure, check, same
from .wait import free_port, wait_until

MIB = 1 << 20
PATIENCE = 120  # seconds
# Errors after which clients try again: an unknown topic, another leader or coordinator, a timeout, too few replicas.
RETRIABLE = {3, 5, 6, 7, 14, 15, 16, 19, 20, 78}
GROUP = "ordinary"


class Site:
    """A standalone broker, or a cluster, with each node in a control group of `limit_mib`. No node may be killed by the kernel."""

    def __init__(self, ctx, limit_mib, nodes=1, config=None):
        self.ctx, self.cluster, self.stack = ctx, None, contextlib.ExitStack()
        config = {"offsets.topic.num.partitions": 3, "sluice.reactors": 2, "sluice.pin.cores": "false", **(config or {})}
        if nodes == 1:
            self.nodes = [ctx.broker(config, f"broker-{len(ctx.brokers)}", start=False)]
        else:
            self.cluster = cluster.Cluster(ctx, {"sluice.pool.bytes": None, "log.cleaner.dedupe.buffer.size": None, **config})
            self.nodes = [self.cluster.add(cluster.BOTH) for _ in range(nodes)]
        self.groups = []
        for i, node in enumerate(self.nodes):
            self.groups.append(self.stack.enter_context(cgroup.MemoryGroup(f"flood-{i}", limit_mib * MIB)))
            node.wrapper = self.groups[-1].wrapper()
            node.metrics = node.config["sluice.metrics.listener"] = f"127.0.0.1:{free_port()}"

    def __enter__(self):
        return self

    def __exit__(self, *_):
        with self.stack:
            for node in self.nodes:
                node.kill()
            same([], [i + 1 for i, group in enumerate(self.groups) if group.oom_kills()], "nodes that the kernel has killed")
            for node in self.nodes:
                check(not node.findings(), node.findings())

    def start(self):
        (self.cluster or self.nodes[0]).start()

    def kill_and_start(self):
        for node in self.nodes:
            check(node.alive(), "a node has ended by itself")
            node.kill()
        self.start()

    def running(self):
        return [node for node in self.nodes if node.proc]

    def connect(self, node=None, client_id="sluice-test"):
        node = node or (self.running() or self.nodes)[0]
        return wire.Connection(node.host, node.port, PATIENCE, client_id)

    def create(self, topic, partitions):
        """With a replica on every node."""
        body = struct.pack(">i", 1) + wire.string(topic) + struct.pack(">ihiii?", partitions, len(self.nodes), 0, 0, 30000, False)
        with self.connect() as c:
            r = c.call(wire.CREATE_TOPICS, 4, body)
            r.take(8)
            same((topic, 0), (r.string(), r.num("h")), "result of CreateTopics")
        wait_until(lambda: len(self.leaders(topic)) == partitions, PATIENCE, f"the leaders of {topic}")

    def leaders(self, topic):
        """The node of each partition that has a leader."""
        with self.connect() as c:
            return {index: self.nodes[leader - 1] for _, index, leader, *_ in c.metadata([topic]).topics[topic][1] if leader > 0}

    def limit(self, name):
        """For each node, the use and the value of that limit."""
        return [coordinators.limit(node, name) for node in self.nodes]

    def total(self, metric):
        return sum(coordinators.metric(node, metric) for node in self.nodes)

    def said(self):
        """What the nodes have logged in all their runs."""
        return "".join(node.log_path.read_text(errors="replace") for node in self.nodes)

    @contextlib.contextmanager
    def bystanders(self):
        """Starts the site if need be. Ordinary clients run meanwhile, must go on afterwards, and must lose and repeat nothing."""
        if not self.nodes[0].alive():
            self.start()
        self.create(GROUP, 1)
        clients = Bystanders(self)
        try:
            clients.advance()
            yield clients
            clients.advance()
        finally:
            clients.stop()
        clients.verify()


class Retry(Exception):
    """The request is to be sent again, perhaps to another node."""


def succeed(error, what):
    if error in RETRIABLE:
        raise Retry
    same(0, error, f"error of {what}")


class Bystanders:
    """An idempotent producer, whose record at offset N says N, and a group that reads from its committed offset.

    The producer sends every batch twice, as after a lost response. Both reconnect and retry like real clients.
    """

    def __init__(self, site):
        self.site, self.pid, self.errors = site, None, []
        self.written = self.committed = self.read = 0
        self.stopping = threading.Event()
        self.threads = [threading.Thread(target=self.repeat, args=(work,), daemon=True) for work in (self.produce, self.consume)]
        for t in self.threads:
            t.start()

    def repeat(self, work):
        while not self.stopping.wait(0.05):
            try:
                work()
            except (OSError, Retry):
                continue
            except (Failure, ValueError) as e:
                self.errors.append(e)
                return

    def leader(self):
        node = self.site.leaders(GROUP).get(0)
        if not node:
            raise Retry
        return self.site.connect(node, GROUP)

    def coordinator(self):
        with self.site.connect() as c:
            r = c.call(wire.FIND_COORDINATOR, 0, wire.string(GROUP))
        succeed(r.num("h"), "FindCoordinator")
        return self.site.connect(self.site.nodes[r.num("i") - 1], GROUP)

    def produce(self):
        with self.leader() as c:
            self.pid = c.new_producer_id()[0] if self.pid is None else self.pid
            while not self.stopping.wait(0.02):
                records = batch.encode([b"%d" % self.written], pid=self.pid, epoch=0, sequence=self.written)
                for _ in range(2):
                    done = c.produce(GROUP, 0, records)
                    succeed(done.error, "the ordinary producer")
                    same(self.written, done.base_offset, "offset of the ordinary producer's batch")
                self.written += 1

    def consume(self):
        with self.coordinator() as group, self.leader() as c:
            while not self.stopping.wait(0.02):
                offsets, error = group.committed(GROUP, GROUP, 1)
                succeed(error, "OffsetFetch")
                offset = max(offsets[0], 0)
                check(self.committed <= offset <= self.read, f"the group resumes at {offset}, and had committed {self.committed}")
                self.committed = offset
                offset = self.fetch(c, offset)
                self.read = max(self.read, offset)
                succeed(group.commit(GROUP, GROUP, offset, 1)[0], "OffsetCommit")
                self.committed = offset

    @staticmethod
    def fetch(c, offset):
        got = c.fetch(GROUP, 0, offset)
        succeed(got.error, "Fetch")
        for header, data in batch.batches(got.records):
            same([(offset, b"%d" % offset)], [(r.offset, r.value) for r in batch.decode_records(header, data)], "the group's next record")
            offset += 1
        return offset

    def advance(self):
        """Waits until a record that is produced from now on has been read and committed."""
        goal = self.written + 2
        wait_until(lambda: self.errors or self.committed >= goal, PATIENCE, "the ordinary clients to advance")
        check(not self.errors, f"an ordinary client failed: {self.errors}")

    def stop(self):
        self.stopping.set()
        for t in self.threads:
            t.join(PATIENCE)

    def verify(self):
        check(not self.errors, f"an ordinary client failed: {self.errors}")
        offsets = [0]

        def read_all():
            with contextlib.suppress(Retry), self.leader() as c:
                offsets.append(self.fetch(c, offsets[-1]))
            return offsets[-1] >= self.written

        wait_until(read_all, PATIENCE, "all of the ordinary producer's records")
