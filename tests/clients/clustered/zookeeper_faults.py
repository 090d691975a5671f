"""Brokers with zookeeper.connect: a controller that is cut off or whose disk hangs, and a ZooKeeper that is hard to use."""

import contextlib
import socket

from clustered.zookeeper import ALONE, brokers, shown
from lib import network, spec
from lib.loopdisk import Disk, command
from lib.results import check, same
from lib.zookeeper_server import Server

READ_ONLY = 1


def controller_cut_off(ctx):
    """It still reaches ZooKeeper. The two others must take over, and not be dropped."""
    c = brokers(ctx, None, 3)
    with network.routed(c.nodes), Server(ctx, "10.77.1.1") as zk:
        zk.start()
        c.config["zookeeper.connect"] = zk.address
        c.start()
        c.create("orders", 3)
        shown(c, zk)
        old = c.active()
        others = [n for n in c.nodes if n is not old]
        ids = {n.id for n in others}
        with network.cut(old, others):
            ruling = c.until(lambda: len((r := zk.get("/sluice/quorum"))["isr"]) < 3 and r, "a new ruling")
            same(ids, set(ruling["isr"]), "the voters")
            c.until(lambda: all(set(p.isr) == ids for p in c.partitions("orders", others[0])), "the majority to be in sync")
        shown(c, zk)
        c.stop()


def controller_disk_hangs(ctx):
    """Of two brokers neither is a majority: the one whose disk hangs has to say that it leads no more."""
    disk = Disk(ctx.tmp)
    try:
        disk.up()
    except OSError as e:
        raise network.Unavailable(f"no loop device: {e}") from None
    with contextlib.ExitStack() as undo, Server(ctx) as zk:
        undo.callback(disk.down)
        zk.start()
        c = brokers(ctx, zk.address, 1, {**ALONE, "sluice.cluster.enable": "true"})
        first = c.node(1)
        first.config["metadata.log.dir"] = disk.dir / "metadata"
        undo.callback(first.kill)
        c.start()
        second = c.add(first.roles, config={"broker.id": 2})
        c.start()
        shown(c, zk)
        same(first, c.active(), "the controller")
        command("fsfreeze", "--freeze", disk.dir)
        try:
            topic = {"Name": "first-write", "NumPartitions": 1, "ReplicationFactor": 1}
            with contextlib.suppress(spec.Closed):
                second.call("CreateTopics", 7, {"Topics": [topic], "timeoutMs": 1000})
            c.until(lambda: zk.get("/controller").get("brokerid") == second.id, "the second broker to take over")
            check("metadata log disk stalled" in first.said(), "the stall is not logged")
        finally:
            command("fsfreeze", "--unfreeze", disk.dir)
        shown(c, zk)
        c.stop()


def at_an_ipv6_address(ctx):
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError as e:
        raise network.Unavailable(f"no IPv6: {e}") from None
    with Server(ctx, "::1") as zk:
        zk.start()
        c = brokers(ctx, f"{zk.address}/c", 2)
        c.start()
        shown(c, zk, "/c")
        c.stop()


def access_denied(ctx):
    """A new broker does not found a cluster of its own when it may not write, or not read."""
    with Server(ctx) as zk:
        zk.start()
        zk.create("/readable", permissions=READ_ONLY)
        zk.create("/hidden")
        zk.create("/hidden/cluster")
        zk.create("/hidden/cluster/id", permissions=31 - READ_ONLY)
        for path in ("/readable", "/hidden"):
            brokers(ctx, zk.address + path, 1).node(1).refused("ZooKeeper denies access")


def secured(ctx):
    """TLS and ACLs are not supported: only a broker that has run standalone starts."""
    for key in ("zookeeper.ssl.client.enable", "zookeeper.set.acl"):
        c = brokers(ctx, Server(ctx).address, 2, {**ALONE, key: "true"})
        for n in c.nodes:
            n.refused(f"{key}=true is not supported")
    c.node(1).config["zookeeper.connect"] = None
    c.node(1).start()
    c.stop()
    del c.node(1).config["zookeeper.connect"]
    c.node(1).start()
    c.stop()


CASES = [secured]
LONG = [controller_cut_off, controller_disk_hangs, at_an_ipv6_address, access_denied]
