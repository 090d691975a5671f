"""Guard rails hold for requests that a broker forwards to the controller (docs/OPERATIONS.md)."""

from lib.cluster import BOTH, BROKER, Cluster
from lib.results import check, same

from .limits import POLICY_VIOLATION, create, findings, refused, set_default, sluice

PROTECTED, REPLICATION, PARTITIONS = "sluice.protected.topics", "sluice.min.replication.factor", "sluice.max.partitions.per.topic"


def fails(done, key):
    check(done.returncode and "POLICY_VIOLATION" in done.stderr and key in done.stderr, f"the command says: {done.stdout}{done.stderr}")


def forwarded(ctx):
    c = Cluster(ctx, {"sluice.cluster.enable": "true"})
    nodes = [c.add(BROKER, config={PROTECTED: "orders"}), c.add(BOTH)]
    c.start()
    c.until(lambda: "not a controller" in findings(c, "guard rails"), "doctor to warn of a key in a broker's file")
    set_default(c, {PROTECTED: "orders", REPLICATION: 2, PARTITIONS: 3})
    c.until(lambda: not findings(c, "guard rails"), "the warning to end")
    refused(create(c, "orders", 1, nodes[:1]), REPLICATION)
    refused(create(c, "orders", 4, nodes), PARTITIONS)
    c.create("orders", 3, nodes)
    with nodes[0].connect() as link:
        same(POLICY_VIOLATION, link.metadata(["automatic"], create=True).topics["automatic"][0], "error of an automatic creation")
    move = {"Topics": [{"Name": "orders", "Partitions": [{"PartitionIndex": 0, "Replicas": [1]}]}]}
    result = nodes[0].call("AlterPartitionReassignments", 0, move)["Responses"][0]["Partitions"][0]
    refused((result["ErrorCode"], result["ErrorMessage"]), REPLICATION)
    fails(sluice(c, "topic", "alter", "orders", "-p", 4), PARTITIONS)
    fails(sluice(c, "topic", "delete", "orders", "--yes"), PROTECTED)
    set_default(c, {PROTECTED: None})
    same(0, sluice(c, "topic", "delete", "orders", "--yes").returncode, "exit status of the deletion without the guard rail")
    c.stop()


CASES = [forwarded]
