"""Guard rails hold for requests that a broker forwards to the controller (docs/OPERATIONS.md)."""

from lib.cluster import BOTH, BROKER, CONTROLLER, Cluster
from lib.results import check, same
from lib.wire import UNKNOWN_TOPIC_OR_PARTITION

from .limits import create, findings, refused, set_default, sluice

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
        same(UNKNOWN_TOPIC_OR_PARTITION, link.metadata(["automatic"], create=True).topics["automatic"][0], "error of an automatic creation")
    reason = f"topic=automatic error=POLICY_VIOLATION: Replication factor 1 is below {REPLICATION}"
    c.until(lambda: reason in nodes[0].said(), "the reason in the broker's log")
    move = {"Topics": [{"Name": "orders", "Partitions": [{"PartitionIndex": 0, "Replicas": [1]}]}]}
    result = nodes[0].call("AlterPartitionReassignments", 0, move)["Responses"][0]["Partitions"][0]
    refused((result["ErrorCode"], result["ErrorMessage"]), REPLICATION)
    fails(sluice(c, "topic", "alter", "orders", "-p", 4), PARTITIONS)
    fails(sluice(c, "topic", "delete", "orders", "--yes"), PROTECTED)
    set_default(c, {PROTECTED: None})
    same(0, sluice(c, "topic", "delete", "orders", "--yes").returncode, "exit status of the deletion without the guard rail")
    c.stop()


def mistyped(ctx):
    c = Cluster(ctx)
    node = c.add(BOTH, config={PROTECTED: "orders,a1 b1"})
    c.start()
    for value in ("a1 b1", "a1;b1", "^b.*", "[a1,b1]", '"a1,b1"'):
        for scope in ("default", node.id):
            done = sluice(c, "config", "set", "broker", scope, f"{PROTECTED}={value}")
            check(done.returncode == 1 and "no topic name can match" in done.stderr, f"{value} is accepted: {done.stderr}")
    check("can match 'a1 b1'" in node.log_path.read_text(), "the log does not name the file's entry")
    check("can match 'a1 b1'" in findings(c, "guard rails"), "doctor does not name the file's entry")
    set_default(c, {PROTECTED: "a1, b[0-9], prod-*"})
    c.until(lambda: not findings(c, "guard rails"), "the warning to end")
    c.stop()


def cannot_be_met(ctx):
    c = Cluster(ctx)
    c.add(BOTH, config={REPLICATION: 2})
    c.start()
    check(f"{REPLICATION}=2 cannot be met with 1 broker," in findings(c, "guard rails"), "doctor is silent")
    c.stop()


def controllers_differ(ctx):
    def reported(*words):
        c.until(lambda: (text := findings(c, "guard rails")) and all(w in text for w in words), f"doctor to say {words}")

    c = Cluster(ctx)
    c.add(BOTH)
    c.add(CONTROLLER, config={PROTECTED: "a;b", PARTITIONS: 9})
    c.start()
    reported(f"{PROTECTED} differs between controllers 1 and 2", f"{PARTITIONS} differs", f"on controller 2, {PROTECTED} has an entry")
    set_default(c, {PROTECTED: "a,b", PARTITIONS: 9})
    c.until(lambda: not findings(c, "guard rails"), "the warnings to end")
    c.sluice("config", "set", "broker", "1", f"{PROTECTED}=a")
    reported(f"{PROTECTED} differs")
    c.stop()


CASES = [forwarded, mistyped, cannot_be_met, controllers_differ]
