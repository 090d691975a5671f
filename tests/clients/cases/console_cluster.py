"""The console of one node shows the whole cluster, a reassignment, a broker that has gone, and a lost quorum."""

import json
import re

from cases.console_pages import Tour
from lib.browser import Browser
from lib.cluster import BOTH, Cluster
from lib.console import Console


def reassignment(c, t):
    """A throttled copy stops after its first fetch."""
    c.create("moved", 1, [c.node(2)], {"min.insync.replicas": "1", "follower.replication.throttled.replicas": "*"})
    for _ in range(8):
        c.write("moved", bytes(500_000))
    c.sluice("config", "set", "broker", "3", "follower.replication.throttled.rate=1000")

    def reassign(replicas):
        request = {"topics": [{"name": "moved", "partitions": [{"partitionIndex": 0, "replicas": replicas}]}]}
        c.sluice("api", "AlterPartitionReassignments", json.dumps(request))

    reassign([3])
    row = r"moved\s+0\t2\t3\t4 MB\t([\d.]+ [kK]B|[1-3](\.\d+)? MB)"
    t.b.wait(lambda: re.search(row, t.b.text()), "a partly copied replica")
    t.look("cluster-reassignment", "adding 1")
    reassign(None)
    t.b.sees("No partition is being reassigned.")
    c.sluice("topic", "delete", "moved", "--yes")


def without_leader(t):
    """Neither an export, nor Empty, nor a reset is done by halves."""
    b = t.b
    b.wait(lambda: re.search(r"· partitions? [\d, ]+ (is|are) unavailable", b.text()), "a warning of unavailable partitions")
    b.click("Export")
    b.sees("Not exported. Partition")
    t.submit("Close")
    b.click("Empty")
    b.enter("Type spread", "spread")
    b.click("Empty")
    b.sees("Nothing was deleted: partition")
    t.open("group", name="readers")
    b.click("Reset offsets")
    b.click("Preview")
    t.look("cluster-reset", "Cannot reset")


def story(ctx):
    c, console = Cluster(ctx), Console()
    one = c.add(BOTH, config={"sluice.console.listener": console.address, "sluice.console.anonymous": "write"})
    two, three = c.add(BOTH), c.add(BOTH)
    c.start()
    c.create("copied", 3)
    c.create("spread", 3, 1, {"min.insync.replicas": "1"})
    for partition in range(3):
        c.write("spread", f"in-{partition}".encode(), partition)
    c.sluice("consume", "spread", "-g", "readers", "-n", "3")
    with Browser(ctx.tmp / "chromium") as browser:
        t = Tour(ctx, browser, console, one, registry=None)
        t.open("topic", name="spread")
        t.look("cluster-records", "in-0", "in-1", "in-2", "Records\n3")
        browser.click("Empty")
        browser.enter("Type spread", "spread")
        t.submit("Empty")
        browser.sees("No records.")
        t.open("group", name="readers")
        t.look("cluster-group", "spread\t2\t1\t1\t0")
        t.open("brokers")
        browser.sees("Healthy.", two.bootstrap, three.bootstrap, "voter")
        c.sluice("broker", "demote", "2")
        t.look("cluster-demoted", "Healthy.", "Broker 2 is demoted", "updemoted")
        c.sluice("broker", "promote", "2")
        reassignment(c, t)
        three.kill()
        t.look("cluster-brokers", "1 partition without a leader", "Node 3 is fenced", "3\tfenced", "active controller")
        browser.sees("3\tunknown\t–\tunknown\tunknown", "Broker 3: It is down.")
        t.open("topic", name="copied", tab="Partitions")
        t.look("cluster-partitions", "3 out of sync")
        t.open("topic", name="spread")
        without_leader(t)
        c.start()
        t.open("overview")
        browser.sees("Healthy.")
        c.sluice("topic", "delete", "spread", "--yes")
        three.stop()
        t.look("cluster-degraded", "Degraded.", "Node 3 is fenced", "2 of 3")
        two.kill()
        t.look("cluster-no-quorum", "Unavailable.", "No active controller responds", "Node 2 is silent", "1 of 3")
        c.start()
        browser.sees("Healthy.")
        one.stop()
        browser.sees("Unknown.", "could not be checked")
    c.stop()


def run(ctx):
    if not ctx.upstream:
        ctx.results.run("console_cluster", lambda: story(ctx), ctx.logs)
