"""Producers that send slowly, or stop in the middle of a request, hold request memory. Others are served, or the broker reports it."""

import contextlib
import re
import struct
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from lib import batch, certs, wire
from lib.results import check, same
from lib.wait import free_port, wait_until

from .metrics import get

TOPIC = "t"
UNKNOWN_PARTITION = 3
SMALL = {"sluice.reactors": 1, "sluice.pool.bytes": 8 << 20}


class Stage(contextlib.ExitStack):
    def __init__(self, ctx, name, config, tls=False):
        super().__init__()
        self.sluice = ctx.build / "sluice"
        self.metrics = f"127.0.0.1:{free_port()}"
        self.broker = ctx.broker({"sluice.metrics.listener": self.metrics, **config}, name=name, start=False)
        self.port, self.tls = self.broker.port, None
        if tls:
            ca = certs.Authority(ctx.tmp / "ca")
            self.port, self.tls = certs.add_listeners(self.broker, ca, {"TLS": {"ssl.client.auth": "none"}})["TLS"], ca.client()
        self.broker.start()
        self.callback(self.broker.stop)
        self.control = self.connect()
        same(0, self.control.create_topic(TOPIC, 1), "error of CreateTopics")
        self.control.wait_for_leaders(TOPIC, 1)

    def connect(self, client_id="local"):
        return self.enter_context(wire.Connection(self.broker.host, self.port, client_id=client_id, tls=self.tls))

    def begin_requests(self, count, size, sent):
        """Connections that have sent so many bytes of a Produce, and the rest of that."""
        frame = self.control.frame(wire.PRODUCE, 7, self.control.produce_body(TOPIC, 0, batch.encode([bytes(size)])))
        producers = [self.connect() for _ in range(count)]
        for c in producers:
            c.sock.sendall(frame[:sent])
        return producers, frame[sent:]

    def doctor(self):
        return subprocess.run([self.sluice, "doctor", "-b", self.broker.bootstrap], capture_output=True, text=True, check=False)

    def wait_ms(self):
        return int(re.search(r'sluice_resource_wait_ms{resource="request_memory"} (\d+)', get(self.metrics, "/metrics")[1])[1])


def wide_fetch(c, partitions):
    body = struct.pack(">iiiibiii", -1, 0, 0, 1 << 20, 0, 0, -1, 1) + wire.string(TOPIC) + struct.pack(">i", partitions)
    body += b"".join(struct.pack(">iiqqi", p, -1, 0, -1, 1 << 20) for p in range(partitions))
    return c.fetch_answer(c.call(wire.FETCH, 11, body + struct.pack(">i", 0) + wire.string("")))


def fetches_pass(ctx, tls):
    """The producers hold all request memory, and with TLS could hold all receive buffers, for longer than a client waits."""
    with Stage(ctx, f"tls-{tls}", SMALL, tls) as stage:
        stage.begin_requests(300, 30_000, 29_000)
        for c in (stage.control, stage.connect()):
            for partitions in (1, 500, 3000):
                same(0, wide_fetch(c, partitions).error, "error of Fetch")
        wait_until(stage.wait_ms, 30, "producers that still wait for request memory")


def slow_producers(ctx):
    """With many reactors, fast producers are served while slow ones are in the middle of their requests."""
    with Stage(ctx, "slow", {"sluice.reactors": 32}) as stage:
        slow, rest = stage.begin_requests(100, 900_000, 300_000)
        records = batch.encode([bytes(900_000)])
        for _ in range(20):
            same(0, stage.connect().produce(TOPIC, 0, records).error, "error of a fast producer")
        for c in slow:
            c.sock.sendall(rest)
            same(0, c.produce_answer(c.receive()).error, "error of a slow producer")


def thin_link(ctx, tls):
    """Remote producers ask for ten times the memory that there is. A local one is served without any of them being closed."""
    with Stage(ctx, f"thin-{tls}", SMALL | {"sluice.pool.bytes": 32 << 20}, tls) as stage:
        large, small = batch.encode([bytes(900_000)]), batch.encode([bytes(100_000)])
        remote = [stage.connect("remote") for _ in range(80)]
        for c in remote:
            same(0, c.produce(TOPIC, 0, large).error, "error of a remote producer")
        time.sleep(2.2)  # the broker forgets that they were fast
        frames = [c.frame(wire.PRODUCE, 7, c.produce_body(TOPIC, 0, large)) for c in remote]
        sent = 0

        def named():
            nonlocal sent
            # It is read in full but not written, so that a busy disk does not make all of these producers pause.
            same(UNKNOWN_PARTITION, stage.control.produce(TOPIC, 1, small).error, "error of the local producer")
            for c, frame in zip(remote, frames, strict=True):
                c.sock.sendall(frame[sent : sent + 1000])
            sent += 1000
            return "these clients hold client_id=remote" in stage.broker.log_tail()

        wait_until(named, 30, "the log to name the clients", step=0.1, max_step=0.1)

        def finish(c, frame):
            c.sock.sendall(frame[sent:])
            return c.produce_answer(c.receive()).error

        with ThreadPoolExecutor(len(remote)) as pool:
            same({0}, set(pool.map(finish, remote, frames)), "errors of the remote producers")
        text = " ".join(stage.doctor().stdout.split())
        check(re.search(r"request memory.*client_id=remote address=127\.0\.0\.1", text), text)


def stuck(ctx):
    with Stage(ctx, "stuck", SMALL) as stage:
        producers, _ = stage.begin_requests(200, 30_000, 29_000)

        def unready():  # the broker closes their connections in the end, so more keep coming
            producers.extend(stage.begin_requests(12, 30_000, 29_000)[0])
            return get(stage.metrics, "/readyz")[0] == 503

        same(200, get(stage.metrics, "/readyz")[0], "status of /readyz at first")
        wait_until(unready, 60, "/readyz to fail", step=1, max_step=1)
        doctor = stage.doctor()
        same(1, doctor.returncode, "exit status of doctor")
        for text in (get(stage.metrics, "/readyz")[1], doctor.stdout, stage.broker.log_tail()):
            check(re.search("requests are stuck.*request_memory", text), text)
        for c in producers:
            c.close()
        wait_until(lambda: get(stage.metrics, "/readyz")[0] == 200, 60, "/readyz to recover")


def run(ctx):
    if ctx.upstream:
        return
    ctx.results.run("request_memory/fetches-pass-tls", lambda: fetches_pass(ctx, True), ctx.logs)
    ctx.results.run("request_memory/thin-link", lambda: thin_link(ctx, False), ctx.logs)
    if ctx.long:
        ctx.results.run("request_memory/thin-link-tls", lambda: thin_link(ctx, True), ctx.logs)
        ctx.results.run("request_memory/fetches-pass", lambda: fetches_pass(ctx, False), ctx.logs)
        ctx.results.run("request_memory/slow-producers", lambda: slow_producers(ctx), ctx.logs)
        ctx.results.run("request_memory/stuck", lambda: stuck(ctx), ctx.logs)
