"""Advice on producers, consumers, their quotas and their transactions."""

import json
import shlex
import types

from cases.tool_commands import leave_open, undecided
from lib import network
from lib.on_call import alert, has, line_with, runbook, sluice_as
from lib.results import check, same

THROTTLED = "sluice_throttled_requests_total"


def kcat(user, client):
    """`sluice` always has the same client id."""
    secure = "-X security.protocol=SASL_SSL -X ssl.ca.location=ca.pem -X sasl.mechanism=SCRAM-SHA-512"
    return f"kcat -b kafka-1:9092 {secure} -X sasl.username={user} -X sasl.password=$(cat {user}.password) -X client.id={client} -t orders"


def noisy_client(o):
    """All its records are far below what DEPLOY's default quota allows in a second."""
    steps = runbook("A noisy client")

    def send(client, size):
        o.passes(f"head -c {size} <(yes) | {kcat('shop', client)} -P -p 0 -D ,")

    def shown(words, wanted):
        send("importer", 10_000)
        return wanted in o.follow(steps, words, "--rounds 1")

    o.until(lambda: shown("orders --by client", "importer"), "the client among the topic's")
    same(0, o.metric(THROTTLED), "throttled requests without the quota")
    printed = o.follow(steps, "quota set")
    o.until(lambda: send("importer", 700_000) or o.metric(THROTTLED), "a throttled request")
    check("warning" not in printed, printed)
    before = o.metric(THROTTLED)
    send("checkout", 900_000)
    same(before, o.metric(THROTTLED), "throttled requests after another client of that user has written")


def traffic(o):
    steps = runbook("A noisy client")
    load = f"seq 1000 | {kcat('shop', 'importer')} -P; {kcat('billing', 'rereader')} -C -e"
    for words, wanted in (("--sort bytes", "orders"), ("--sort out", "rereader"), ("--sort requests", "importer"), ("--by user", "shop")):
        o.until(lambda a=words, b=wanted: o.run(load) and b in o.follow(steps, a, "--rounds 1"), f"{wanted} from top {words}")


def commit(o, group, offsets):
    parts = [{"partitionIndex": p, "committedOffset": offset} for p, offset in enumerate(offsets)]
    request = json.dumps({"groupId": group, "generationIdOrMemberEpoch": -1, "topics": [{"name": "orders", "partitions": parts}]})
    o.passes(f"sluice api OffsetCommit {shlex.quote(request)} -v 8 --group={shlex.quote(group)}")


def offset_beyond_end(o):
    """The backlog of the other partition stays. A group's name is never run by the shell."""
    o.run("echo old | sluice produce orders -p 0; echo backlog | sluice produce orders -p 1")
    groups = ("billing", "Tom's $(touch x) *")
    for group in groups:
        commit(o, group, [500, 0])
        printed = o.follow(o.message("sluice doctor", "beyond the end"), "group reset")
        check("beyond the end" not in o.run("sluice group lag 2>&1"), f"the offset is still beyond the end after: {printed}")
    o.run("echo new | sluice produce orders -p 0; test ! -e x")
    for group in groups:
        same("backlog\nnew\n", o.run(f"sluice consume orders -g {shlex.quote(group)} -n 2 | sort"), f"what {group} reads")


def offset_of_odd_group(o):
    """Such a name cannot be copied from a message, so it has a placeholder as the runbook has."""
    steps = runbook("A committed offset is beyond the end")
    for group in ("a`b", "a\\b", "a\x1b[2Jb"):
        commit(o, group, [500])
        o.follow(o.message("sluice doctor", "beyond the end"), "group reset", GROUP=shlex.quote(group))
        o.gone("sluice doctor", "beyond the end")
    commit(o, "billing", [500, 500])
    has("group offsets", o.follow(steps, "doctor", status=1))
    o.follow(steps, "group reset", GROUP="billing", TOPIC="orders", PARTITIONS="0,1")
    o.gone("sluice doctor", "beyond the end")


def consumer_lag(o):
    steps = runbook("Consumer lag")
    o.run("seq 420 | sluice produce orders -p 1")
    commit(o, "billing", [0] * 6)
    has(r"billing +orders +6 +420 +Empty", o.follow(steps, "group lag"))
    has(r"orders +1 +0 +420 +420", o.follow(steps, "group describe"))
    has(r"420", o.follow(steps, "top orders"))
    has("producer_byte_rate", o.follow(steps, "quota list"))
    o.follow(steps, "group reset", GROUP="billing")
    has(r"billing +orders +6 +0 ", o.follow(steps, "group lag"))


def transactions(o):
    """One hangs, as an old Kafka can leave it, and one is merely open."""
    o.create("held", [3], 1)
    o.stop(3)
    for file in o.data(3).glob("held-0/0*"):
        if file.suffix == ".log":
            file.write_bytes(file.read_bytes() + undecided(10**9, 0, 1))
        else:
            file.unlink()
    o.rejoin(3)

    def rows(*words):
        return [json.loads(o.run(shlex.join(["sluice", *map(str, words), *["--node=3"] * ("Produce" in words)])))]

    leave_open(types.SimpleNamespace(rows=rows), "held", 0, "open")
    o.run("seq 2 3 | sluice produce held")
    late = (r"kafka_\w*PartitionsWithLateTransactions\w*", "metrics/kafka")
    o.until(lambda: o.metric(*late), "the alert's metric")
    abort = "sluice transaction abort -t held -p 0 --yes --start-offset"
    has("held.*1000000000", o.follow(alert("hanging transaction"), "hanging"))
    has("held.*1000000000", o.follow(o.message(f"{abort} 3", "no open transaction"), "hanging"))
    o.run(f"{abort} 1")
    has("open.*Ongoing", o.follow(o.message(f"{abort} 2", "is not hanging"), "list"))
    has("open.*Ongoing", o.follow(o.message("sluice copy held --as other --timeout 3s", "hides the committed"), "list"))
    o.message(o.advised(runbook("Consumer lag"), "--open-for"), "open.*Ongoing")
    o.run("sluice transaction abort open --yes")
    o.reads("held", [1, 2, 3])
    o.until(lambda: not o.metric(*late), "the alert to end")


def locked_out(o):
    write = f"echo 1 | {sluice_as('shop')} produce orders --timeout 3s"
    o.run("sluice user delete shop --yes")
    o.message(write, "status=1")
    o.follow(o.logged("no such user"), "user set", "shop <shop.password")
    o.passes(write)
    for _ in range(12):
        o.output("sluice topic list -b kafka-1:9092 -X ssl.truststore.location=kafka-2/etc/sluice/node.pem --timeout 1s")
    for message in (alert("TLS handshakes with"), line_with("is locked out", runbook("On any broker"))):
        has(r"(?s)failed TLS handshakes.*10\.77\.", o.follow(message, "doctor"))


def wrong_address(o):
    o.stop(3)
    o.configure(3, "advertised.listeners=CLIENT://kafka-4:9092,CONTROLLER://kafka-3:9093,INTERNAL://kafka-3:9094\n")
    o.start(3)
    o.message("sluice cluster", r"kafka-4:9092.*silent")
    has("advertised.listeners", o.follow(runbook("On any broker"), "doctor -b", status=1, HOST="kafka-1", PORT=9092))
    o.restart_with(3, "")
    with network.silent(o.hosts[4]):
        there = "-P production -b kafka-4:9092 --timeout 1s"
        has("firewall", o.follow(o.output(f"sluice topic list {there}"), "doctor", there, status=1))


def wrong_names(o):
    """The advised command shows the right one."""
    commit(o, "billing", [0])
    for line, right in (
        ("topic describe sales", "orders"),
        ("topic alter sales retention.ms=8d", "orders"),
        ("bench record order -o x.load", "orders"),
        ("topic create wide -r 4", "kafka-3"),
        ("group delete biling --yes", "billing"),
        ("user delete shops --yes", "shop"),
        ("acl remove shop read --topic order --yes", "orders"),
        ("quota delete --user shop", "default"),
        ("config get topic orders retention", "retention.ms"),
        ("may-stop 7", "kafka-3"),
        ("may-stop kafka-3", "kafka-3"),
        ("topic list -P prod", "production"),
        ("api Metadat", "Metadata"),
        ("topic list --nothing", "Usage"),
        ("doktor", "doctor"),
        ("zzzzzzzz", "doctor"),
    ):
        has(right, o.follow(o.output(f"sluice {line}"), "sluice"))
    o.follow(o.output("sluice profile use prod"), "profile add", "prod kafka-1:9092 -X admin.properties")
    o.run("sluice profile use prod")
    o.follow(o.message("sluice topic create orders -p 8", "exists"), "topic alter", "orders -p 8")
    o.passes("echo 1 | sluice produce orders -p 7")
    o.run("sluice topic delete orders --yes")
    o.gone("sluice topic list", "orders")
    o.follow(o.shows("sluice topic list", ""), "topic create", NAME="first")
    o.message("sluice topic list", "first")


def busy_group(o):
    with o.r.broker("sluice consume orders -g billing", up=lambda: "Stable" in o.output("sluice group list")):
        has(r"10\.77\.", o.follow(o.message("sluice group delete billing --yes", "stop its consumers"), "describe", "billing"))
    o.gone("sluice group delete billing --yes", "stop its consumers")


def other_encoding(o):
    (o.root / "wide").write_text("text", encoding="utf-16")
    o.follow(o.output("sluice produce orders <wide"), "--exact", "orders <wide")
    same((o.root / "wide").read_bytes() + b"\n", o.r.run("sluice consume orders --to end"), "the record")


CASES = [noisy_client, offset_beyond_end]
LONG = [traffic, offset_of_odd_group, consumer_lag, transactions, locked_out, wrong_address, wrong_names]
LONG += [busy_group, other_encoding]
