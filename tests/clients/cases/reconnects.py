"""Clients that reconnect: their old fetch sessions end on any reactor, and many of them fit into the listeners' backlog."""

import contextlib
import os
import pathlib
import resource
import select
import signal
import socket
import time

from lib import coordinators, spec, wire
from lib.results import Unavailable, same
from lib.wait import wait_until

BACKLOG, WAITING = 4000, 3900  # more than the three reactors' sockets hold by default


def replaced_sessions(ctx, broker):
    """The old connections stay open, so each new one goes to the next reactor."""
    apis, session = spec.Apis(ctx.deps / "jars"), 0
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic("t", 1), "error of CreateTopics")
        c.wait_for_leaders("t", 1)
    topics = [{"Topic": "t", "Partitions": [{"Partition": 0, "PartitionMaxBytes": 1000}]}]
    with contextlib.ExitStack() as stack:
        for _ in range(12):
            caller = stack.enter_context(contextlib.closing(spec.Caller(apis, broker.host, broker.port)))
            request = {"ReplicaId": -1, "SessionId": session, "SessionEpoch": 0, "Topics": topics}
            session = caller.call("Fetch", 11, request)["SessionId"]
        time.sleep(1.5)  # each reactor sets its share of the gauge once a second
        wait_until(lambda: coordinators.limit(broker, "fetch_sessions")[0] == 1, 30, "one session to be left")


def backlog(_, broker):
    """The kernel completes the handshakes while the broker stands still."""
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if min(most // 2, int(pathlib.Path("/proc/sys/net/core/somaxconn").read_text())) < BACKLOG:
        raise Unavailable("net.core.somaxconn or the limit of open files is too low")
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    connected = select.poll()
    with contextlib.ExitStack() as stack:
        stack.callback(broker.proc.send_signal, signal.SIGCONT)
        broker.proc.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, broker.pid, os.WSTOPPED)
        for _ in range(WAITING):
            sock = stack.enter_context(socket.socket())
            sock.setblocking(False)
            sock.connect_ex((broker.host, broker.port))
            connected.register(sock, select.POLLOUT)
        wait_until(lambda: sum(events == select.POLLOUT for _, events in connected.poll(0)) == WAITING, 10, "all to be connected")
        broker.proc.send_signal(signal.SIGCONT)
        wait_until(lambda: coordinators.limit(broker, "connections")[0] == WAITING, 60, "all to be accepted")
    same(0, coordinators.metric(broker, "sluice_cq_overflows_total"), "overflows of the completion queue")


def run(ctx):
    if ctx.upstream:
        return
    broker = coordinators.start(ctx, "broker", {"sluice.reactors": 3, "socket.listen.backlog.size": BACKLOG})
    for test in (replaced_sessions, backlog):
        ctx.results.run(f"reconnects/{test.__name__}", lambda test=test: test(ctx, broker), ctx.logs)
    broker.stop()
