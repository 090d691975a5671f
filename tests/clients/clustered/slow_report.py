"""A follower's link to its leader becomes slow. It leaves the ISR, is reported, and returns. With --long also in a browser."""

import calendar
import contextlib
import re
import subprocess
import threading
import time

from cases.console_pages import Tour
from clustered.checkup import ask, ask_all, named
from lib import batch, cgroup
from lib.browser import Browser
from lib.cluster import BOTH, Cluster
from lib.console import fetch, served
from lib.distance import Proxy
from lib.results import check, same
from lib.wait import free_port

KEY = "sluice.slow.replica.removal"
DELAY = 0.7
REPORT = re.compile(
    r"node 3 is slow: its disk, network or CPU takes (\d+) ms for a write \(usually ([\d.]+) ms\)\. Slow since (\S+ \S+) UTC "
    r"\(\d+ \w+ ago\), it is out of the ISR of 1 partition led by broker 1, and [1-9]\d* records? behind"
)


def start(c, link):
    """Node 1 leads, behind the proxy. Write caching keeps it from handing over when the test machine's disk stalls."""
    listeners = {"advertised.listeners": f"PLAINTEXT://{link.bootstrap}", "sluice.metrics.listener": f"127.0.0.1:{free_port()}"}
    for config in (listeners, {}, {}):
        c.add(BOTH, config=config)
    link.behind = c.node(1).port
    c.start()
    for topic in ("orders", "idle", "pinned"):
        c.create(topic, 1, c.nodes, {"write.caching": "true"})
    for _ in range(100):
        c.write("orders", b"at the usual speed")


@contextlib.contextmanager
def writing(c):
    stop = threading.Event()

    def send():
        with c.node(1).connect() as connection:
            while not stop.wait(0.05):
                connection.produce("orders", 0, batch.encode([b"steady"]))

    thread = threading.Thread(target=send)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def isr(c, topic):
    return sorted(c.partitions(topic)[0].isr)


def gauges(c):
    page = fetch(f"http://{c.node(1).config['sluice.metrics.listener']}/metrics/kafka")[1]
    series = re.findall(r'^sluice_slow_replica_(\w+){follower="3"(.*)} (.+)', page, re.M)
    return {name + cause: float(value) for name, cause, value in series}


def slow_down(c, link):
    link.delays["replica-3"] = DELAY
    c.until(lambda: isr(c, "orders") == [1, 2], "the slow follower to leave the ISR")


def is_awaited(c, topic):
    for _ in range(2):
        began = time.monotonic()
        c.write(topic, b"on three brokers")
        check(time.monotonic() - began >= DELAY, f"a write to {topic} did not wait for the slow follower")
    same([1, 2, 3], isr(c, topic), f"the ISR of {topic}")


def is_reported(c, began):
    def reported(command, status):
        got = c.until(lambda: REPORT.search((got := ask(c, command)).text) and got.status == status and got, f"the report of {command}")
        ms, usual_ms, since = REPORT.search(got.text).groups()
        check(float(usual_ms) < DELAY * 1000 <= int(ms), f"the times of a write in {got.text}")
        check(began - 1 <= calendar.timegm(time.strptime(since, "%Y-%m-%d %H:%M:%S")) <= time.time(), f"the date in {got.text}")
        return got.rows

    seconds = 'seconds,cause="replication"'
    seen = c.until(lambda: (g := gauges(c)).get(seconds, 0) > DELAY and g["lag_records"] and g, "the metrics")
    check(seen["partitions"] == 1 and seen[seconds] <= time.time() - began, f"the metrics are {seen}")
    same("degraded", reported("status", 0)[0]["health"], "the health")
    row = reported("cluster", 1)[2]
    check(row["state"] == "slow" and "Slow since" in row["reason"], f"the row of node 3 is {row}")
    same(["problem"], [r["result"] for r in reported("doctor", 1) if r["check"] == "slow node"], "doctor's rows")
    with served(c.ctx.build / "sluice", c.bootstrap) as console:
        c.until(lambda: REPORT.search(str(console.ask("cluster", status=None))), "the console's report")
        if c.ctx.long:
            with Browser(c.ctx.tmp / "chromium") as b:
                b.screen(1280, 800)
                t = Tour(c.ctx, b, console, c.node(1), None)
                t.open("brokers")
                t.look("slow-node", "Node 3 is slow: its disk, network or CPU takes", "3\tslow")


def counts_as_out_of_sync(c):
    same([1, 2, 3], isr(c, "idle"), "the ISR of an idle partition")
    for got in ask_all(c, [("may-stop", 1), ("may-stop", 2)]):
        check(got.status == 1 and named(got.rows) >= {("orders", 0), ("idle", 0)} and "node 3 is slow" in got.text, got.text)
    c.until(lambda: ask(c, "may-stop", 3).status == 0, "the slow node to be allowed to stop")


def slow_link(ctx):
    c, began = Cluster(ctx), time.time()
    with Proxy(c.apis) as link:
        start(c, link)
        with writing(c):
            slow_down(c, link)
            c.sluice("config", "set", "topic", "pinned", f"{KEY}=false")
            is_reported(c, began)
            is_awaited(c, "pinned")
            counts_as_out_of_sync(c)
            link.delays.clear()
            c.until(lambda: isr(c, "orders") == [1, 2, 3] and not gauges(c), "the follower to return")
            c.until(lambda: ask(c, "cluster").status == 0, "all nodes to be up")
            slow_down(c, link)
            c.sluice("config", "set", "broker", "default", f"{KEY}=false")
            c.until(lambda: isr(c, "orders") == [1, 2, 3] and not gauges(c), "the follower to return although it is slow")
        is_awaited(c, "orders")
        link.delays.clear()
        c.stop()
    c.same_replicas("orders")


def slow_leader(ctx):
    """Doctor names the command that relieves a slow node of its leaderships, and that command does so."""

    def advice():
        return [r["finding"] for r in ask(c, "doctor").rows if r["check"] == "slow leader" and "broker 3 " in r["finding"]]

    c = Cluster(ctx)
    with Proxy(c.apis) as link:
        start(c, link)
        c.create("led", 1, c.nodes[::-1], {"write.caching": "true"})
        with writing(c):
            slow_down(c, link)
            (text,) = c.until(advice, "doctor's advice")
            check("network link" in text and c.partitions("led")[0].leader == 3, text)
            c.sluice(*re.search("`sluice (.*?)`", text)[1].split())
            c.until(lambda: c.partitions("led")[0].leader in (1, 2) and not advice(), "the leadership to move")
            link.delays.clear()
        c.stop()


def throttled_cpu(ctx):
    """A busy loop in the broker's control group uses up the quota."""
    c = Cluster(ctx)
    node = c.add(BOTH)
    with cgroup.cpu_quota(10) as node.wrapper, contextlib.ExitStack() as stack:
        stack.callback(node.kill)
        c.start()
        busy = stack.enter_context(subprocess.Popen([*node.wrapper, "sh", "-c", "while [ -d /proc/$PPID ]; do :; done"]))
        stack.callback(busy.kill)
        (row,) = c.until(lambda: [r for r in ask(c, "doctor").rows if r["check"] == "CPU"], "doctor to name the CPU")
        check(row["result"] == "warning" and "its CPU is throttled in" in row["finding"], f"the row is {row}")
        busy.kill()
        c.stop()


CASES = [slow_link, slow_leader, throttled_cpu]
