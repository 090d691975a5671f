"""Every request is timed: in `sluice slow`, the log and the metrics, and with --long in the console."""

import contextlib
import re
import socket
import struct
import threading
import time

from cases.console_pages import CUT_OFF, MARKUP, Tour
from cases.incident import Patient
from clustered.incident import paused
from lib import batch, share, wire
from lib.browser import Browser
from lib.cluster import BOTH, LIMIT, Cluster
from lib.console import Console, fetch, keep_up
from lib.results import check, same
from lib.wait import free_port

JOIN_GROUP, ADD_PARTITIONS_TO_TXN = 11, 24
ASKED_MS, PAUSE_S = 4000, 1.5
FORGER = "app\n2030 ERROR forged follower=9 \x1b[2J"


def start(ctx):
    """Node 1 has the console. A slow follower stays in the ISR."""
    common = {"sluice.slow.replica.removal": "false", "group.initial.rebalance.delay.ms": ASKED_MS}
    c, console = Cluster(ctx, share.CONFIG | common | {"share.coordinator.state.topic.num.partitions": 1}), Console()
    for config in ({"sluice.console.listener": console.address}, {}, {}):
        c.add(BOTH, config={"sluice.metrics.listener": f"127.0.0.1:{free_port()}", **config})
    c.start()
    keep_up(c.node(1))
    for n in c.nodes:
        c.create(f"on-{n.id}", 1, [n], {"min.insync.replicas": 1})
    return c, Patient(ctx, c.bootstrap), console


def connect(node, client):
    return wire.Connection(node.host, node.port, LIMIT, client)


def coordinator(c, key, kind=0):
    def found():
        response = c.nodes[0].call("FindCoordinator", 2, {"Key": key, "KeyType": kind})
        return not response["ErrorCode"] and c.node(response["NodeId"])

    return c.until(found, f"the coordinator of {key}")


def other_than(c, *nodes):
    return next(n for n in reversed(c.nodes) if n not in nodes)


def held_up(connection, by, key, version, body, gives_up=False):
    """Sends a request while a node is paused. Returns its correlation id."""
    with paused(by):
        correlation = connection.send(key, version, body)
        if gives_up:
            connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            time.sleep(PAUSE_S / 3)
            connection.close()
        time.sleep(PAUSE_S)
    if not gives_up:
        connection.receive(correlation)
    return correlation


def row_of(cli, client, request):
    def slowest():
        return next((r for r in cli.rows("slow") if (r["client"], r["request"]) == (client, request) and r["total_ms"] > 1000), None)

    check(row := slowest() or (time.sleep(3) or slowest()), f"no slow {request} of {client!r}: {cli.rows('slow')}")
    return row


def slow_commit(c, client, gives_up=False):
    """Returns its coordinator, the follower that held it up, and its correlation id."""
    node = coordinator(c, "billing")
    follower = other_than(c, node, c.active())
    with contextlib.closing(connect(node, client)) as connection:
        c.until(lambda: connection.commit("billing", "on-1", 1, 1) == [0], "a first commit")
        c.whole()
        body = wire.string("billing") + struct.pack(">i", -1) + wire.string("") + struct.pack(">qi", -1, 1) + wire.string("on-1")
        body += struct.pack(">iiq", 1, 0, 2) + wire.string("")
        return node, follower, held_up(connection, follower, wire.OFFSET_COMMIT, 2, body, gives_up)


def lines_of(node, api):
    return [line for line in node.said().splitlines() if f"slow request api={api} " in line]


def durations(node, api):
    """The number of its requests, and their seconds."""
    page = fetch(f"http://{node.config['sluice.metrics.listener']}/metrics")[1]
    found = [re.search(rf'^sluice_request_duration_ns_{part}{{api="{api}"}} (\d+)$', page, re.M) for part in ("count", "sum")]
    check(all(found), f"the metrics have no durations of {api}")
    return int(found[0][1]), int(found[1][1]) / 1e9


def asked_waits(c, cli):
    """A join, a long poll, what is sent behind them, and a long poll whose client leaves."""
    node = coordinator(c, "joins")
    poll = wire.Connection.fetch_body(f"on-{node.id}", 0, 0, ASKED_MS, 1, 1000)
    join = wire.string("joins") + struct.pack(">ii", 30000, 30000) + wire.string("") + wire.string("consumer")
    join += struct.pack(">i", 1) + wire.string("range") + struct.pack(">i", 0)
    with connect(node, "patient") as joins, connect(node, "patient") as polls, connect(node, "patient") as leaves:
        joins.wait_for_coordinator("joins")
        began = time.monotonic()
        for connection, request in ((joins, (JOIN_GROUP, 2, join)), (polls, (wire.FETCH, 11, poll))):
            connection.send(*request)
            connection.send(wire.API_VERSIONS, 0, b"")
        leaves.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        leaves.send(wire.FETCH, 11, wire.Connection.fetch_body(f"on-{node.id}", 0, 0, 600_000, 1, 1000))
        for connection in (joins, joins, polls, polls):
            connection.receive()
        check(time.monotonic() - began > ASKED_MS / 1000 * 0.9, "the requests did not wait")
    count, seconds = durations(node, "JoinGroup")
    check(count == 1 and seconds < ASKED_MS / 2000, f"{count} joins took {seconds} s")
    same([], [r for r in cli.rows("slow") if r["client"] == "patient" and r["total_ms"] > ASKED_MS / 2], "slow requests")
    count, seconds = durations(c.active(), "Fetch")
    check(seconds / count < 0.1, f"the quorum's and the followers' {count} long polls took {seconds} s")


def commit(c, cli):
    node, follower, correlation = slow_commit(c, FORGER)
    wanted = {"broker": node.id, "topic": "__consumer_offsets", "longest_stage": "replicated", "follower": follower.id}
    row = row_of(cli, FORGER, "OffsetCommit")
    check(row.items() >= (wanted | {"correlation_id": correlation}).items(), f"the commit is {row}")
    check(durations(node, "OffsetCommit")[1] > 1, "the metrics lack the commit's time")
    line = c.until(lambda: lines_of(node, "OffsetCommit"), "the line in the log")[0]
    check(re.search(rf" correlation_id={correlation} .* client=app_2030_ERROR_forged_follower=9__\[2J address=127", line), line)
    check(" replicated_us=" in line and "forged follower" not in node.said(), line)


def client_gives_up(c, cli):
    """Its frame and its connection's socket are gone when it is counted."""
    slow_commit(c, "impatient", gives_up=True)
    same("replicated", row_of(cli, "impatient", "OffsetCommit")["longest_stage"], "the longest stage")


def throttled(c, cli):
    """A client that its quota holds back takes neither all places in the list, nor the log's line."""
    node = c.node(3)
    c.sluice("quota", "set", "--client-id=greedy", "producer_byte_rate=1000")
    body = wire.Connection.produce_body("on-3", 0, batch.encode([bytes(2000)]))

    def held():
        with connect(node, "greedy") as connection:
            return int.from_bytes(connection.call(wire.PRODUCE, 7, body).data[-4:], "big") > 1200

    c.until(held, "the quota")
    with contextlib.ExitStack() as stack:
        crowd = [stack.enter_context(connect(node, "greedy")) for _ in range(12)]
        small = wire.Connection.produce_body("on-3", 0, batch.encode([b"x"]))
        for connection in crowd:  # in one packet, since a throttled connection is not read, and time in its socket does not count
            connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
            connection.send(wire.PRODUCE, 7, small)
            connection.send(wire.PRODUCE, 7, small)
            connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 0)
        for connection in crowd * 2:
            connection.receive()
    rows = [r for r in cli.rows("slow") if r["client"] == "greedy" and r["longest_stage"] == "throttled"]
    check(0 < len(rows) < 8, f"the throttled requests are {rows}")
    same([], [line for line in lines_of(node, "Produce") if "client=greedy" in line], "lines for a quota")


def transaction(c, cli):
    owner = coordinator(c, "payer", 1)
    leader = other_than(c, owner)
    topic = f"on-{leader.id}"
    with connect(owner, "payer") as connection:
        _, pid, epoch = c.until(lambda: not (got := connection.init_producer_id("payer"))[0] and got, "a producer id")
        add = wire.string("payer") + struct.pack(">qhi", pid, epoch, 1) + wire.string(topic) + struct.pack(">ii", 1, 0)
        c.until(lambda: connection.call(ADD_PARTITIONS_TO_TXN, 1, add).data.endswith(b"\0\0"), "the partition to be added")
    records = batch.encode([b"x"], pid=pid, epoch=epoch, sequence=0, attributes=0x10)
    body = wire.string("payer") + wire.Connection.produce_body(topic, 0, records).removeprefix(wire.string(None))
    with connect(leader, "payer") as connection:
        held_up(connection, owner, wire.PRODUCE, 7, body)
    row = row_of(cli, "payer", "Produce")
    same((leader.id, "coordinator", owner.id), (row["broker"], row["longest_stage"], row.get("peer")), f"broker, stage and peer of {row}")


def acknowledgement(c, cli):
    """The broker of a share partition waits for the one that stores its state."""

    def taken(node):
        name = f"on-{node.id}"
        with node.connect() as connection:
            same(0, connection.alter_config(name, {"share.auto.offset.reset": "earliest"}, share.GROUP_RESOURCE), "error of the setting")
        c.write(name, b"job")
        share.Member(c.apis, coordinator(c, name), name).join()
        member = share.Member(c.apis, node, name)
        return member, min(member.take())

    taken(c.node(1))
    owner = c.node(c.partitions("__share_group_state")[0].leader)
    leader = other_than(c, owner, c.node(1))
    member, offset = taken(leader)
    acknowledges = threading.Thread(target=member.acknowledge, args=[(offset, offset, share.ACCEPT)])
    with paused(owner):
        acknowledges.start()
        time.sleep(PAUSE_S)
    acknowledges.join()
    row = c.until(lambda: next((r for r in cli.rows("slow") if r["request"] == "ShareAcknowledge"), None), "the slow acknowledgement")
    same((leader.id, "coordinator", owner.id), (row["broker"], row["longest_stage"], row.get("peer")), f"broker, stage and peer of {row}")


def forwarded(c, cli):
    active = c.active()
    body = struct.pack(">i", 1) + wire.string("on-1") + struct.pack(">i", 30000)
    with connect(other_than(c, active), "admin") as connection:
        held_up(connection, active, wire.DELETE_TOPICS, 1, body)
    row = row_of(cli, "admin", "DeleteTopics")
    same(("controller", active.id), (row["longest_stage"], row["peer"]), f"stage and peer of {row}")


def threshold(c):
    """It changes at run time, and a flood of slow requests writes few lines."""
    node = c.node(2)
    c.sluice("config", "set", "broker", "default", "sluice.slow.request.ms=1")

    def flood():
        with connect(node, "flood") as connection:
            for _ in range(20):
                connection.call(wire.LIST_OFFSETS, 1, struct.pack(">ii", -1, 1) + wire.string("on-2") + struct.pack(">i", 20000)
                                + b"".join(struct.pack(">iq", p, -1) for p in range(20000)))
        return lines_of(node, "ListOffsets")

    began = time.monotonic()
    c.until(flood, "a line below the default threshold")
    check(len(flood()) <= 1 + (time.monotonic() - began) / 10, f"lines: {lines_of(node, 'ListOffsets')}")


def every_api(ctx):
    c, cli, _ = start(ctx)
    for step in (asked_waits, commit, client_gives_up):
        step(c, cli)
    threshold(c)
    c.stop()


def other_nodes(ctx):
    c, cli, _ = start(ctx)
    transaction(c, cli)
    acknowledgement(c, cli)
    forwarded(c, cli)
    throttled(c, cli)
    c.stop()


def page(ctx):
    """The page opens with the requests of all brokers, and keeps them when the chosen broker is dead."""
    c, cli, console = start(ctx)
    node, follower, _ = slow_commit(c, MARKUP)
    transaction(c, cli)
    with Browser(ctx.tmp / "chromium") as b:
        t = Tour(ctx, b, console, c.node(1), None)
        b.screen(1280, 1900)
        t.open("latency")
        t.look("slow-requests", f"{node.id}\tOffsetCommit\t{MARKUP}", f"replicated\tfollower {follower.id}", "coordinator\tcoordinator ",
               "Recent latency by API")
        same([], b.run(CUT_OFF), "tables that are cut off")
        check(len(set(b.column(1))) > 1, f"the requests are of one broker: {b.text()}")
        t.open("latency", name="2")
        b.sees("DescribeActivity\t")
        dead = other_than(c, c.node(1), node)
        dead.kill()
        t.open("latency", name=str(dead.id))
        b.sees("No current data.", f"OffsetCommit\t{MARKUP}")
        b.screenshot(ctx.build / "screenshots" / "slow-requests-dead.png")
    c.stop()


CASES = [every_api, other_nodes]
LONG = [page]
