"""The schema registry under many clients, of which some stall or have no valid password. For Sluice only."""

import base64
import contextlib
import http.client
import json
import select
import socket
from concurrent.futures import ThreadPoolExecutor

from lib import logins
from lib.registry import have_decoder
from lib.results import same
from lib.schema_registry import LIMIT, Api, broker_with_registry

BODY = json.dumps({"schema": '"int"'}).encode()
POST = b"POST /subjects/s/versions HTTP/1.1\r\nHost: a\r\n"
LARGE = BODY.ljust(400_000)


def sent(stack, api, data):
    s = stack.enter_context(socket.create_connection(("127.0.0.1", api.port), LIMIT))
    s.sendall(data)
    return s


def status(s):
    with http.client.HTTPResponse(s) as response:
        response.begin()
        response.read()
        return response.status


def readable(sockets):
    """How many have a response, or were closed."""
    poll = select.poll()
    for s in sockets:
        poll.register(s, select.POLLIN)
    return len(poll.poll(0))


def more_clients_than_connections(api, stack):
    """The first 40 connect before any sends, and none closes its connection."""
    request = POST + b"Content-Length: %d\r\n\r\n%s" % (len(BODY), BODY)
    clients = [sent(stack, api, b"") for _ in range(40)]
    for s in clients:
        s.sendall(request)
    clients += [sent(stack, api, request) for _ in range(860)]
    same([200] * 900, [status(s) for s in clients], "statuses")


def unsent_bodies_take_no_memory(api, stack):
    heads = (b"Transfer-Encoding: chunked", b"Content-Length: %d" % len(LARGE))
    stalled = [sent(stack, api, POST + head + b"\r\nExpect: 100-continue\r\n\r\n") for head in heads]
    same({b"HTTP/1.1 100 Continue\r\n\r\n"}, {s.recv(100) for s in stalled}, "interim responses")
    for body in (iter([BODY]), iter([LARGE]), LARGE):
        api.like().call("POST", "/subjects/s/versions", body)
    same(0, readable(stalled), "stalled requests that had to end first")


def bodies_wait_for_memory(api, stack):
    """Each is larger than the memory for all. One stalls while it holds that."""
    stalled = sent(stack, api, POST + b"Content-Length: %d\r\n\r\n%s" % (len(LARGE), LARGE[:-1]))
    with ThreadPoolExecutor(8) as pool:
        while not readable([stalled]):
            bodies = [iter([LARGE]) if i % 2 else LARGE for i in range(8)]
            same({1}, set(pool.map(lambda b: api.like().call("POST", "/subjects/s/versions", b)["id"], bodies)), "ids")


def rejections_delay_nobody(ctx):
    api = Api()
    config = {"sluice.registry.listener": api.address, "connection.failed.authentication.delay.ms": 8000}
    broker = logins.secured(ctx, {"USERS": "SASL_PLAINTEXT"}, config, "secured")
    logins.Session(broker).add_user("dora")
    api.wait_ready()
    with contextlib.ExitStack() as stack:
        request = b"GET /subjects HTTP/1.1\r\nAuthorization: Basic %s\r\n\r\n"
        removed = [sent(stack, api, request % base64.b64encode(b"removed-%d:x" % i)) for i in range(20)]
        api.wait_ready()
        api.like(("dora", logins.password_of("dora"))).get("/subjects")
        same(0, readable(removed), "rejections before the valid user's response")
        broker.stop()


def run(ctx):
    if ctx.upstream or not have_decoder(ctx, "registry_crowd"):
        return
    broker, api = broker_with_registry(ctx, {"sluice.registry.memory.bytes": 4 << 20})  # 16 connections
    api.register("s", '"int"')
    for test in (more_clients_than_connections, unsent_bodies_take_no_memory, bodies_wait_for_memory):
        with contextlib.ExitStack() as stack:
            ctx.results.run(f"registry_crowd/{test.__name__}", lambda test=test, stack=stack: test(api, stack), ctx.logs)
    broker.stop()
    ctx.results.run("registry_crowd/rejections_delay_nobody", lambda: rejections_delay_nobody(ctx), ctx.logs)
