"""What a producer has sent with acks=0 before it closes its connection is stored, also if a quota still holds it back."""

import contextlib
import itertools
import select
import socket
import ssl
import time

from lib import batch, certs, wire
from lib.results import same
from lib.wait import Deadline

from .quotas import alter

REQUESTS = 150  # some 20 KB, which the broker's socket takes at once
CONFIG = {"quota.window.num": "2", "quota.window.size.seconds": "1"}


def send_and_close(c, topic, ending):
    c.api_versions()
    if ending == "unread":  # the kernel then closes with a reset
        c.send(wire.API_VERSIONS, 0, b"")
        select.select([c.sock], [], [], 60)
    body = c.produce_body(topic, 0, batch.encode([b"x"]), acks=0)
    if ending != "unread":  # so that the end arrives with the requests
        c.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
    c.sock.sendall(b"".join(c.frame(wire.PRODUCE, 7, body) for _ in range(REQUESTS)))
    if ending != "half":
        c.close()
    elif isinstance(c.sock, ssl.SSLSocket):
        c.sock.setblocking(False)
        with contextlib.suppress(ssl.SSLWantReadError):
            c.sock.unwrap()
    else:
        c.sock.shutdown(socket.SHUT_WR)


def all_are_stored(ctx):
    ca = certs.Authority(ctx.tmp / "certificates")
    broker = ctx.broker(CONFIG, start=False)
    listeners = {"plain": (broker.port, None)}
    if not ctx.upstream:
        listeners["tls"] = (certs.add_listeners(broker, ca, {"SSL": {"ssl.client.auth": "none"}})["SSL"], ca.client())
    broker.start()
    cases = {"-".join(case): case for case in itertools.product(listeners, ("whole", "half", "unread"), ("free", "throttled"))}
    with wire.Connection(broker.host, broker.port) as admin, contextlib.ExitStack() as stack:
        for topic, (listener, ending, speed) in cases.items():
            same(0, admin.create_topic(topic, 1), "error of CreateTopics")
            admin.wait_for_leaders(topic, 1)
            if speed == "throttled":
                alter(broker, admin, topic, "producer_byte_rate", 8000)
            port, tls = listeners[listener]
            send_and_close(stack.enter_context(wire.Connection(broker.host, port, client_id=topic, tls=tls)), topic, ending)

        def lost():
            return {topic: n for topic in cases if (n := REQUESTS - admin.list_offset(topic, 0, wire.LATEST)[2])}

        deadline = Deadline(30)
        while lost() and not deadline.passed():
            time.sleep(0.2)
        same({}, lost(), f"lost records, of {REQUESTS} each")
    broker.stop()


def run(ctx):
    ctx.results.run("closes/without-acks", lambda: all_are_stored(ctx), ctx.logs)
