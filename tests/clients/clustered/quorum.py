"""The metadata quorum: formatting, voters that come and go, snapshots, and upstream on the other end."""

import re
import shutil
import subprocess
import urllib.request

from lib.cluster import BOTH, BROKER, CLUSTER_ID, CONTROLLER, Cluster, three
from lib.results import check, same
from lib.wait import free_port

TRIMMED = {
    "metadata.log.max.record.bytes.between.snapshots": 1024,
    "internal.metadata.log.segment.bytes": 4096,
    "metadata.max.retention.bytes": 1,
}


def directory_id(node):
    return re.search(r"directory\.id=(\S+)", (node.data / "meta.properties").read_text())[1]


def voters(c):
    return {v["ReplicaId"] for v in c.quorum()["CurrentVoters"]}


def formats(node, status, words, *args, cluster_id=CLUSTER_ID):
    node.data.mkdir(parents=True, exist_ok=True)
    node.prepare()
    command = [node.cluster.ctx.build / "sluice", "format", "-t", cluster_id, "-c", node.properties, *args]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    check(done.returncode == status and words in done.stdout + done.stderr, f"format {args}: {done}")


def without_named_voters(ctx):
    c = Cluster(ctx, {"controller.quorum.voters": None, "sluice.cluster.id": None})
    c.config["controller.quorum.bootstrap.servers"] = ",".join(f"localhost:{c.add(BOTH).controller_port}" for _ in range(3))
    return c


def fill(c):
    for i in range(4):
        c.create(f"topic-{i}", 20, 1)


def initial_controllers(ctx):
    """Voters that were formatted with each other's directories need no more than a majority to begin."""
    c = without_named_voters(ctx)
    named = [f"{n.id}@{n.host}:{n.controller_port}:{str(n.id) * 21}A" for n in c.nodes]
    formats(c.node(1), 1, "needs --standalone")
    formats(c.node(1), 2, "only one of", "-s", "-N")
    formats(c.node(1), 1, "must name this node", "-I", named[1])
    formats(c.node(1), 1, "a directory id", "-I", "1@localhost:9093")
    formats(c.node(1), 1, "twice", "-I", f"{named[0]},{named[0]}")
    for n in c.nodes:
        formats(n, 0, "Formatted", "-I", ",".join(named))
    formats(c.node(1), 1, "formatted already", "-N")
    formats(c.node(1), 0, "Passed over", "-N", "-g")
    formats(c.node(1), 1, f"of cluster {CLUSTER_ID}", "-N", "-g", cluster_id="other")
    same("2" * 21 + "A", directory_id(c.node(2)), "the directory id")
    c.nodes.pop()
    c.start()
    same({1, 2, 3}, voters(c), "voters")
    c.stop()


def wiped_voter(ctx):
    """The voter that formed the cluster comes back empty, gets a snapshot, and becomes a voter that the others can count on."""
    c = three(ctx, {**TRIMMED, "controller.quorum.fetch.timeout.ms": 2000})
    fill(c)
    c.until(lambda: not any((n.data / "__cluster_metadata-0" / f"{0:020}.log").exists() for n in c.nodes), "the logs to be trimmed")
    c.node(1).kill()
    shutil.rmtree(c.node(1).data)
    c.node(1).spawn()
    c.until(lambda: any("now voters=2,3,1" in n.said() for n in c.nodes), "node 1 to be a voter again")
    check("fetched a snapshot" in c.node(1).said() and "forming" not in c.node(1).said(), "it did not begin with a snapshot")
    c.settled_voters(3)
    c.until(c.node(1).serving, "node 1 to serve")
    c.active().kill()
    c.create("later", 1, 1)
    same(5, len(c.metadata()[1]), "topics")
    c.stop()


def wait_for_replaced_voter(ctx):
    """The manual's waits after a disk replacement must last until the node votes again: the next disk may be replaced then."""
    c = Cluster(ctx, {"broker.session.timeout.ms": 2000, "broker.heartbeat.interval.ms": 200, "controller.quorum.fetch.timeout.ms": 4000})
    first, both, _ = (c.add(BOTH) for _ in range(3))
    metrics = f"127.0.0.1:{free_port()}"
    controller = c.add(CONTROLLER, config={"sluice.metrics.listener": metrics})
    c.start()

    def succeeds(*command):
        return subprocess.run([ctx.build / "sluice", *command], capture_output=True, check=False).returncode == 0

    def role(node):
        """The list of DescribeQuorum that has the node's present directory."""
        request = {"Topics": [{"TopicName": "__cluster_metadata", "Partitions": [{"PartitionIndex": 0}]}]}
        q = c.until(lambda: [p for t in first.call("DescribeQuorum", 2, request)["Topics"] for p in t["Partitions"] if not p["ErrorCode"]],
                    "an active controller")[0]
        return next((k for k in ("CurrentVoters", "Observers") if directory_id(node) in [v["ReplicaDirectoryId"] for v in q[k]]), None)

    def controller_is_in_sync():
        with urllib.request.urlopen(f"http://{metrics}/insyncz", timeout=60):
            return True

    for node, name, wait in (
        (both, "sluice cluster", lambda: succeeds("cluster", "-b", first.bootstrap)),
        (both, "sluice ready --in-sync", lambda: succeeds("ready", "--in-sync", "-b", both.bootstrap)),
        (controller, "/insyncz", controller_is_in_sync),
    ):
        c.settled_voters(4)
        node.stop()
        shutil.rmtree(node.data)
        node.start()
        c.until(wait, name)
        same("CurrentVoters", role(node), f"node {node.id} once {name} succeeds")
    c.stop()


def by_upstreams_tool(ctx):
    """kafka-metadata-quorum adds two voters to one, and removes the leader. An upstream broker follows, from a snapshot on."""
    c = without_named_voters(ctx)
    c.config.update(TRIMMED)
    for n in c.nodes:
        formats(n, 0, "Formatted", "--standalone" if n.id == 1 else "--no-initial-controllers")
    c.start()
    same({1}, voters(c), "voters")
    for n in c.nodes[1:]:
        c.tool("MetadataQuorumCommand", "--command-config", n.properties, "add-controller")
    same({1, 2, 3}, voters(c), "voters")
    fill(c)
    guest = c.add(BROKER, "upstream", dict.fromkeys(TRIMMED))
    c.start()
    check(list(guest.data.glob("__cluster_metadata-0/*.checkpoint")), "upstream's broker has fetched no snapshot")
    leader = c.active()
    c.tool("MetadataQuorumCommand", "remove-controller", "-i", str(leader.id), "-d", directory_id(leader))
    same({1, 2, 3} - {leader.id}, voters(c), "voters")
    c.create("later", 1, 4)
    c.stop()


def controllers_replaced(ctx):
    """Upstream's controllers become ours in place, one after the other, and one of them upstream's again."""
    c = Cluster(ctx, {"min.insync.replicas": 1, "metadata.log.max.record.bytes.between.snapshots": 2048})
    controllers = [c.add(CONTROLLER, "upstream") for _ in range(3)]
    c.add(BROKER)
    c.start()
    fill(c)
    for n in controllers:
        n.replace("sluice")
        c.create(f"after-{n.id}", 1, 1)
    controllers[0].replace("upstream")
    (c.active() if c.active().kind == "sluice" else controllers[1]).kill()
    c.create("back", 1, 1)
    same(8, len(c.metadata()[1]), "topics")
    c.stop()


CASES = [initial_controllers, wiped_voter, wait_for_replaced_voter]
LONG = [by_upstreams_tool, controllers_replaced]
