"""The clients of a crowd that use bare connections: the control client, and consumers that pause, read slowly or vanish."""

import contextlib
import itertools
import socket
import struct
import threading
import time

from .. import batch, wire
from ..results import Failure, check
from .site import REQUEST_TIMEOUT_S

CONTROL_TOPIC, CONTROL_PARTITIONS = "control", 6
NO_RECORDS = "an empty response"
LEADER_NOT_AVAILABLE = 5
RETRIED = {3, LEADER_NOT_AVAILABLE, 6, 14, 15, 16, NO_RECORDS}  # a leader or a coordinator moves


class Loop:
    """Calls step() in a thread, ten times a second. Its failure ends the site's next wait."""

    def __init__(self, site):
        self.site, self.failure, self.closed = site, None, threading.Event()
        site.watches.append(lambda: check(not self.failure, self.failure))
        threading.Thread(target=self.run, daemon=True).start()

    def run(self):
        try:
            while not self.closed.wait(0.1):
                self.step()
        except Exception as e:
            self.failure = str(e) if isinstance(e, Failure) else f"{type(self).__name__}: {e!r}"

    def step(self):
        raise NotImplementedError

    def close(self):
        self.closed.set()


class Control(Loop):
    """Produces, reads new and old records, and commits. Each must succeed within a request's time-out, on a new connection."""

    def __init__(self, site):
        self.rounds, self.longest, self.doing = 0, (0.0, ""), ("nothing", time.monotonic())
        self.turns = itertools.cycle(site.nodes)
        self.asked = site.nodes[0]
        self.records = batch.encode([bytes(16000)])
        super().__init__(site)

    def __str__(self):
        what, since = self.doing
        return f"control client: {what} at node {self.asked.id} for {time.monotonic() - since:.1f} s, in round {self.rounds}"

    def connect(self, node):
        self.asked = node
        return node.connect()

    def at_leader(self, partition, ask):
        with self.connect(next(self.turns)) as c:
            leader = {p[1]: p[2] for p in c.metadata([CONTROL_TOPIC]).topics[CONTROL_TOPIC][1]}.get(partition, -1)
        if leader < 0:
            return LEADER_NOT_AVAILABLE
        with self.connect(self.site.node(leader)) as c:
            return ask(c, partition)

    def produce(self, c, partition):
        return c.produce(CONTROL_TOPIC, partition, self.records).error

    def fetch(self, c, partition):
        newest = self.rounds // CONTROL_PARTITIONS
        responses = [c.fetch(CONTROL_TOPIC, partition, offset, max_bytes=20000) for offset in (0, newest)]
        return next((r.error or NO_RECORDS for r in responses if not r.records), 0)

    def commit(self):
        group = f"control-{self.rounds % 50}"
        with self.connect(next(self.turns)) as c:
            found = c.call(wire.FIND_COORDINATOR, 0, wire.string(group))
        if error := found.num("h"):
            return error
        with self.connect(self.site.node(found.num("i"))) as c:
            return c.commit(group, CONTROL_TOPIC, self.rounds, 1)[0]

    def insist(self, what, attempt):
        since = time.monotonic()
        self.doing = what, since
        while not self.closed.is_set():
            try:
                error = attempt()
                check(not error or error in RETRIED, f"{self}: error {error}")
            except OSError as e:
                error = repr(e)
                check(self.asked.restarted_at > since, f"{self}: {error}")
            if not error:
                break
            check(self.site.served_for(since) < REQUEST_TIMEOUT_S, f"{self}: it still gets {error}")
            time.sleep(0.1)
        self.longest = max(self.longest, (self.site.served_for(since), what))

    def step(self):
        partition = self.rounds % CONTROL_PARTITIONS
        self.insist("Produce", lambda: self.at_leader(partition, self.produce))
        self.insist("Fetch", lambda: self.at_leader(partition, self.fetch))
        self.insist("OffsetCommit", self.commit)
        self.rounds += 1

    def await_all_partitions(self):
        target = self.rounds + CONTROL_PARTITIONS + 1
        self.site.until(lambda: self.rounds >= target, "the control client")


class Idlers(Loop):
    """Each fetches all partitions of one leader, with Java's default sizes and from its own offset. The broker may close them."""

    def __init__(self, site, shape, topic, offsets):
        self.site, self.topic, self.offsets, self.ticks = site, topic, offsets, 0
        self.tls = site.ca and site.ca.client()
        self.numbers = itertools.count()
        self.led = {}
        for p in site.partitions(topic):
            self.led.setdefault(p.leader, []).append(p.index)
        self.paused = [self.fetch("paused") for _ in range(shape.paused)]
        self.slow = [self.fetch("slow") for _ in range(shape.slow)]
        self.vanishing = [self.fetch("vanishing") for _ in range(shape.vanishing)]
        super().__init__(site)

    def fetch(self, name):
        turn, place = divmod(next(self.numbers), len(self.led))
        leader, partitions = list(self.led.items())[place]
        node, offset = self.site.node(leader), turn * 7919 % self.offsets
        body = struct.pack(">iiiibiii", -1, 500, 1, 50 << 20, 0, 0, 0, 1) + wire.string(self.topic) + struct.pack(">i", len(partitions))
        body += b"".join(struct.pack(">iiqqi", p, -1, offset, -1, 1 << 20) for p in partitions)
        c = wire.Connection(node.host, node.tls_port or node.port, REQUEST_TIMEOUT_S, name, self.tls)
        c.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # closing resets the connection
        c.send(wire.FETCH, 11, body + struct.pack(">i", 0) + wire.string(""))
        c.sock.setblocking(False)
        return c

    def step(self):
        self.ticks += 1
        for c in self.slow:
            with contextlib.suppress(OSError):
                c.sock.recv(16384)
        if self.vanishing and self.ticks % 15 == 0:
            with contextlib.suppress(OSError):
                self.vanishing.append(self.fetch("vanishing"))
                self.vanishing.pop(0).close()

    def close(self):
        super().close()
        for c in self.paused + self.slow + self.vanishing:
            c.close()
