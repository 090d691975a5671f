"""Advice on settings, feature levels and clocks."""

from clustered.clocks import faketime
from lib.on_call import NODES, alert, has, runbook, settings
from lib.results import check, same

FEATURES = "kafka-features.sh --bootstrap-server kafka-1:9092"
SERVER = {"HOST": "kafka-1", "PORT": 9092}


def checklist(o):
    o.run("echo 1 | sluice produce orders; sluice consume orders -g billing -n 1")
    for cause, finding, command, more in (
        ("topic alter __consumer_offsets cleanup.policy=delete --yes", "coordinator still needs", "topic alter", ""),
        ("quota delete --default user", "no quota limits", "quota set", "--default user producer_byte_rate=50MiB"),
    ):
        o.run(f"sluice {cause}")
        o.follow(o.message("sluice doctor", finding), command, more)
        o.gone("sluice doctor", finding)
    o.run("sluice config set broker 1 sluice.min.replication.factor=2")
    o.follow(o.message("sluice doctor", "differs between controllers"), "config set", "sluice.min.replication.factor=3")
    o.run("sluice config set broker 1 --unset sluice.min.replication.factor")
    o.gone("sluice doctor", "differs between controllers")
    has("sluice.min.replication.factor", o.output("sluice topic create thin -r 2"))


def mistyped_setting(o):
    o.restart_with(1, "log.retention.hour=1\n")
    finding = o.message("sluice doctor", "may not do what was meant")
    has(r"log\.retention\.hour\b", o.follow(finding, "print-config", on=1, FILE="/etc/sluice/server.properties"))
    o.restart_with(1, "log.retention.hours=1\n")
    o.gone("sluice doctor", "may not do what was meant")


def overridden_min_isr(o):
    o.restart_with(1, "min.insync.replicas=3\n")
    o.follow(o.logged("cluster-wide value"), "config set")
    o.message("sluice config get topic orders min.insync.replicas", r"\b3\b")


def dead_letters(o):
    o.run("sluice topic create dlq.mail -c errors.deadletterqueue.group.enable=true")
    for command, placeholders in (("kafka-features", SERVER), ("sluice api", {})):
        o.passes("sluice config set group mail errors.deadletterqueue.topic.name=dlq.mail")
        o.run(f"{FEATURES} downgrade --feature share.version=1")
        finding = o.message(o.advised(alert("without their dead letters"), "doctor"), "need share.version=2")
        o.follow(finding, command, **placeholders)
        o.gone("sluice doctor", "no dead letters")


def restart_at(o, nodes, seconds):
    for n in nodes:
        o.stop(n)
    for n in nodes:
        o.start(n, faketime(f"FAKETIME={seconds:+d}"))


@settings("log.retention.check.interval.ms=200", "log.initial.task.delay.ms=0")
def clocks(o):
    """One clock is wrong. Then the cluster is down for a month, and its records expire only once that is accepted."""
    month = 30 * 86400
    o.r.env["PATH"] = f"{o.r.deps}:{o.r.env['PATH']}"  # libfaketime does not work with sanitizers
    o.run("seq 3 | sluice produce orders")
    restart_at(o, [3], 3600)
    has("3 +disagrees", o.follow(o.message("sluice doctor", "clock that is wrong"), "clock show", status=1))
    has("3 +disagrees", o.follow(o.message("sluice clock accept --yes --timeout 3s", "still do not trust"), "clock show", status=1))
    restart_at(o, NODES, month)
    o.r.env |= dict(variable.split("=", 1) for variable in faketime(f"FAKETIME=+{month}")[1:])
    o.passes("sluice cluster")
    o.reads("orders", [1, 2, 3])
    shown, preview = o.output("sluice clock show"), o.output("sluice topic alter orders retention.ms=1h --yes")
    o.follow(preview, "clock show", status=1)
    finding = o.message(o.advised(shown, "doctor"), "takes effect")
    same({"sluice clock accept"}, {o.advised(message, "accept") for message in (shown, preview, finding)}, "the remedies")
    o.follow(finding, "clock accept")
    o.reads("orders", [])
    o.gone("sluice doctor", "clock accept")


def bundle(o):
    has(r"incident.tar.gz +\d+ +0", o.follow(runbook("The support bundle"), "incident"))
    logs = o.run("tar -xOzf incident.tar.gz")
    check(all(o.logged(" serving ", [n]) in logs for n in NODES), "the bundle lacks the log of a node")


CASES = []
LONG = [checklist, mistyped_setting, overridden_min_isr, dead_letters, clocks, bundle]
