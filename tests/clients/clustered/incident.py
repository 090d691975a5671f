"""The runbooks of docs/RUNBOOKS.md on three nodes. With --long also in the console, whose screenshots stay in BUILD/screenshots."""

import contextlib
import re
import signal
import threading

from cases.console_pages import CUT_OFF, LAST_TABLE, Tour
from cases.incident import Patient, unpack
from lib import batch, release, wire
from lib.browser import Browser
from lib.cluster import BOTH, BROKER, LIMIT, Cluster
from lib.console import Console, fetch, keep_up, served
from lib.results import check, same
from lib.wait import free_port


def start(ctx):
    """Node 1 has the console. Node 2 leads `payments`, and has the metrics listener. A slow follower stays in the ISR."""
    c, console = Cluster(ctx, {"sluice.slow.replica.removal": "false"}), Console()
    for config in ({"sluice.console.listener": console.address}, {"sluice.metrics.listener": f"127.0.0.1:{free_port()}"}, {}):
        c.add(BOTH, config=config)
    c.start()
    keep_up(c.node(1))
    c.create("orders", 3)
    c.create("payments", 2, [c.node(2), c.node(1), c.node(3)])
    c.write("payments", b"first", 1)
    return c, Patient(ctx, c.node(2).bootstrap), console


@contextlib.contextmanager
def flooding(c):
    """Each second, `importer` sends every leader one large record, and `checkout` ten small ones."""
    stop = threading.Event()

    def send(p):
        node, large, small = c.node(p.leader), batch.encode([bytes(100_000)]), batch.encode([bytes(100)])
        with wire.Connection(node.host, node.port, LIMIT, "importer") as a, wire.Connection(node.host, node.port, LIMIT, "checkout") as b:
            while not stop.is_set():
                a.produce("orders", p.index, large, 1)
                for _ in range(10):
                    b.produce("orders", p.index, small, 1)
                    stop.wait(0.1)

    threads = [threading.Thread(target=send, args=(p,)) for p in c.partitions("orders")]
    for t in threads:
        t.start()
    try:
        yield
    finally:
        stop.set()
        for t in threads:
            t.join()


@contextlib.contextmanager
def paused(node):
    node.proc.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        node.proc.send_signal(signal.SIGCONT)


def delay_a_write(c, follower):
    """The write times out in the leader, a second after it was appended."""
    leader = c.node(2)
    with paused(follower), wire.Connection(leader.host, leader.port, LIMIT, "billing") as connection:
        connection.produce("payments", 1, batch.encode([b"late"]), timeout_ms=1000)


def noisy_client(c, cli):
    def clients(*args):
        return [r["client"] for r in cli.rows("top", "orders", "--by", "client", *args)]

    def of_broker(node):
        response = cli.rows("api", "DescribeActivity", '{"trafficBy":2}', "--node", node.id)[0]
        return sum(r["bytesIn"] for r in response["traffic"] if r["topic"] == "orders") * 1000 / response["windowMs"]

    def adds_up():
        each, (row,) = [of_broker(n) for n in c.nodes], cli.rows("top", "orders", "-i100ms")
        same(0, row["bytes_out_per_second"], "bytes out, of which replication is no part")
        return all(each) and 0.85 < row["bytes_in_per_second"] / sum(each) < 1.15

    with flooding(c):
        c.until(lambda: clients() == ["importer", "checkout"] == clients("--sort", "requests")[::-1], "the clients of the topic")
        c.until(adds_up, "the sum over the brokers")


def slow_follower(c, cli):
    url = f"http://{c.node(2).config['sluice.metrics.listener']}"

    def is_named(follower):
        delay_a_write(c, follower)
        wanted = {"broker": 2, "topic": "payments", "partition": 1, "longest_stage": "replicated", "follower": follower.id}
        check("replicated_us=" in fetch(f"{url}/slow")[1], "/slow has no stage for the followers")
        return any(r.items() >= wanted.items() and r["stage_ms"] >= 500 for r in cli.rows("slow"))

    c.until(lambda: is_named(c.node(3)), "the slow follower to be named")
    check("partition=payments-1 follower=3 client=billing" in fetch(f"{url}/slow")[1], "/slow names no follower")
    c.until(lambda: re.search(r"WARN .*slow follower.* partition=payments-1 follower=\d", c.node(2).said()), "the warning")
    check("for the follower on broker" in cli.text("doctor"), "doctor does not warn")
    metrics = dict(line.rsplit(" ", 1) for line in fetch(f"{url}/metrics")[1].splitlines())
    check(int(metrics['sluice_produce_stage_ns_sum{stage="replicated"}']) >= 5e8, "the stage lacks the wait")
    check(int(metrics["sluice_slow_follower_waits_total"]) >= 1, "the wait is not counted")


def bundle_without_a_node(c, cli):
    c.node(3).stop()
    c.whole()
    check("node-3/" in cli.error("bundle", c.ctx.tmp / "bundle.tar.gz", status=0), "no warning of the stopped node")
    files = unpack(c.ctx.tmp / "bundle.tar.gz")
    check("status.jsonl" not in files["missing.txt"], f"a verdict counts as missing: {files['missing.txt']}")
    check("node-3/: the node is down" in files["missing.txt"], files["missing.txt"])
    check("slow follower" in files["node-2/log.txt"] and "node-1/metrics.txt" in files, f"the bundle has {list(files)}")


def runbooks(ctx):
    c, cli, _ = start(ctx)
    slow_follower(c, cli)
    noisy_client(c, cli)
    bundle_without_a_node(c, cli)
    c.stop()


def paused_broker(ctx):
    c, cli, _ = start(ctx)
    with paused(next(n for n in (c.node(1), c.node(3)) if n is not c.active())):
        out, error = cli.run("top", "--by", "user", "--timeout", "3s", status=1)
        check(b"ANONYMOUS" in out and "not included" in error, f"top: {out} {error}")
        cli.run("bundle", ctx.tmp / "bundle.tar.gz", "--timeout", "1s", limit=LIMIT)
    files = unpack(ctx.tmp / "bundle.tar.gz")
    check("node-2/log.txt" in files and "/log.txt: " in files["missing.txt"], files["missing.txt"])
    c.stop()


def pages(ctx):
    c, cli, console = start(ctx)
    with Browser(ctx.tmp / "chromium") as b, flooding(c):
        t = Tour(ctx, b, console, c.node(1), None)
        b.screen(1280, 1100)
        t.open("latency")
        b.enter("Broker", "2")
        b.wait(lambda: b.run("document.querySelector('main[aria-busy=false] option[selected]')?.value") == "2", "the page of broker 2")
        delay_a_write(c, c.node(3))
        b.wait(lambda: re.search(r"replicated\t.*\t[\d.]+ m?s\t", b.text()), "the stage's mean on another broker")
        t.look("incident-latency", "Broker 3 is a slow follower.", "billing\tpayments-1")
        same([], b.run(CUT_OFF), "tables that are cut off")
        t.open("clients")
        b.wait(lambda: b.column(0)[0] == "importer", "the busiest client first")
        t.look("incident-clients", "checkout")
        check(not re.search("replica-|sluice-quorum|heartbeat-", b.run(LAST_TABLE)), f"internal connections are listed: {b.text()}")
        b.run("document.querySelector('main [type=checkbox]').click()")
        t.look("incident-internal", "replica-1", "replica-2")
        with served(cli.program, c.bootstrap) as t.console:
            t.open("topic", name="orders", tab="Clients")
            t.look("incident-topic", "importer\tANONYMOUS")
            t.open("latency", name="2")
            b.sees("Broker 3 is a slow follower.")
    c.stop()


def older_broker(ctx):
    """Its headroom and the size of its batches are unknown, and not 0."""
    c = Cluster(ctx, {"sluice.disk.bytes.per.second": 10**9, "sluice.cluster.enable": "true", "min.insync.replicas": 1})
    new, old = c.add(BOTH), c.add(BROKER)
    old.binary = release.build_of(release.LAST, ctx.deps) / "sluiced"
    c.start()
    cli = Patient(ctx, new.bootstrap)
    c.until(lambda: cli.rows("top", "--by", "broker")[0]["disk_limit_per_second"] == 10**9, "the limit of the new broker")
    same({old.id, None}, set(cli.rows("top", "--by", "broker")[1].values()), "the row of the old broker")
    for topic, node in (("new", new), ("old", old)):
        c.create(topic, 1, [node])

    def sizes():
        for topic in ("new", "old"):
            c.write(topic, b"one")
        return {r["topic"]: r["records_per_batch"] for r in cli.rows("top", "new", "old", "--by", "topic")}

    c.until(lambda: sizes() == {"new": 1, "old": None}, "the records in a batch")
    c.stop()


CASES = [runbooks]
LONG = [paused_broker, pages, older_broker]
