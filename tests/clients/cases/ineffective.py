"""Input that a broker accepts, but that cannot do what was wanted: a column of lags, an ACL for a pattern, an overridden quota."""

import itertools
import re

from cases.cli import Cli
from cases.cli_safety import committed
from cases.tool_commands import tool
from lib import batch, wire
from lib.results import check, same

AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found": "true"}
RATE = "producer_byte_rate"


def offsets(ctx, cli):
    file = ctx.tmp / "offsets.csv"
    cli.run("topic", "create", "t")
    cli.run("produce", "t", data=b"x\n" * 100)
    cli.run("group", "reset", "g", "t", "--to", 97, "-y")
    wrong = [(f"Report\nTopic,Partition,{column}\nt,0,3\n".replace(",", separator), f"line 2 has the heading '{column}'")
             for column, separator in zip(("lag", "Offset Lag", "records", "END-TIME", "backlog"), ",;\t ,", strict=True)]  # fmt: skip
    wrong += [('"group","topic","part","lag",\ng,t,0,3', "'lag'"), ("topic,partition,offset,lag\nt,0,97,3", "'offset,lag'")]
    wrong += [(f"{row}\nt,0,3", "line 1 must be") for row in ("t:0:5", "t-0=5", "t | 0 | 5", "t/0/5,,", "g:t:0:5", "t:0:5\nTime;10:30")]
    wrong += [("t:1:5\nu,0,3\nt,0,3", "line 1 must be"), ("topic,partition,lag\nDate;31/01/2026\nt,0,3", "'lag'")]
    wrong += [(f"{heading}\nt,0,3", "'Lag'") for heading in ("Name,Partition ID,Lag", "Tema;Partición;Lag")]
    for text, reason in wrong:
        file.write_text(text)
        status, _, err = tool(cli, "consumer-groups", f"--reset-offsets --group g --execute --from-file {file}")
        same((1, 97), (status, committed(cli, "g")), f"status and offset after {text!r}")
        check(reason in err and reason in cli.error("group", "reset", "g", "--to-file", file, "-y"), f"no reason for {text!r}: {err}")
    for title in ("TOPIC,PARTITION,CURRENT-OFFSET", "topic,partition,committed", "Thema,Partition,Position", "Topic partition report",
                  "topic,partition,offset,comment", "Saved 2026-01-31 10:30", "2026-01-31T10:30:00", "export-2026-01-31", "Q1 2026",
                  "Lag incident, all partitions, billing", "Sorted by topic, partition", "Date;31/01/2026", "Time,10:30", "t;2026/01/31",
                  "export-2026-01-31T10:30:15", "east-1:9092"):  # fmt: skip
        file.write_text(f"{title}\nt,0,3\n")
        same([3], [r["after"] for r in cli.rows("group", "reset", "g", "--to-file", file, "-n")], f"offsets below {title!r}")
    file.write_text("u:0:5\nt,0,3\n")
    said = cli.run("group", "reset", "g", "--to-file", file, "-n", "--quiet")[1]
    check("line 1 is skipped as a title" in said, f"what may be a row is skipped silently: {said}")
    for title, separator in itertools.product(("Date;31/01/2026", "Topic t, all partitions, billing", "Topic partition report"), "; "):
        file.write_text(f"{title}\n" + "topic,partition,offset\nt,0,3\n".replace(",", separator))
        same([3], [r["after"] for r in cli.rows("group", "reset", "g", "--to-file", file, "-n")], f"offsets below {title!r} and a heading")


def acls(cli):
    def found():
        return [re.search("'(.*)'", r["finding"])[1] for r in cli.rows("doctor") if r["check"] == "ACLs"]

    cli.run("topic", "create", "eu.pii", "us.pii")
    cli.run("acl", "allow", "ANONYMOUS", "all", "--topic", "*")
    for name in ("*.pii", "^eu.*", "a,b", "eu.pii\r", "eu.pi?", "**", "eu.pii$"):
        said = cli.error("acl", "deny", "ANONYMOUS", "read", "write", "--topic", name)
        same(1, said.count("no topic can match"), f"refusals of {name!r}: {said}")
    cli.error("acl", "deny", "ANONYMOUS", "read", "--topic", "eu/pii", "--topic", "x" * 250, "--topic", "us.pii")
    same(["us.pii"], [r["name"] for r in cli.rows("acl", "list") if r["permission"] == "DENY"], "denials beside refused ones")
    same("", cli.run("acl", "deny", "bob", "read", "--topic", "eu.*", "--topic", "*", "--group", "a b")[1], "warnings for good names")
    for words in ("allow bob produce --topic shop/*", "deny bob all --topic shop/money.proto", "deny bob write --topic a.B$C"):
        check("only subjects" in cli.run("acl", *words.split())[1], f"no note for {words}")
    for resource in (("--topic", ".*"), ("--group", "*-test")):
        check("matches only" in cli.run("acl", "deny", "bob", "read", *resource)[1], f"no warning for {resource}")
    same([], found(), "doctor's findings for ACLs that can match")

    check("no topic can match" in cli.run("acl", "allow", "bob", "consume", "--topic", "a,b")[1], "no warning for a grant")
    literal = "--deny-principal User:bob --operation Read --topic eu.*"
    status, _, err = tool(cli, "acls", f"--add {literal}")
    check(status == 0 and "no topic can match" in err, f"kafka-acls: {status}, {err}")
    same(["eu.*", "a,b"], found(), "doctor's findings")
    tool(cli, "acls", f"--remove --force {literal}")
    cli.run("acl", "remove", "bob", "--topic", "a,b", "-y")
    same([], found(), "doctor's findings after the removal")


def options_of(user, client):
    """None: the quota lacks that part; "": the default."""
    parts = (("user", user), ("client-id", client))
    return [f"--{kind}={name}" if name else f"--default={kind}" for kind, name in parts if name is not None]


def is_throttled(broker, client):
    with wire.Connection(broker.host, broker.port, 60, client) as c:
        r = c.call(wire.PRODUCE, 7, c.produce_body("limited", 0, batch.encode([(None, bytes(100_000))])))
    return int.from_bytes(r.data[-4:], "big") > 0


def quotas(cli, broker):
    """The broker decides: beside each other kind of quota, there is a warning exactly if the client is not throttled."""
    cli.run("topic", "create", "limited")
    for i, (user, client) in enumerate(itertools.product((None, "", "ANONYMOUS"), (None, "", "same", "other"))):
        if user is None and client in (None, "same"):
            continue
        own = f"importer-{i}"
        entities = [options_of(user, own if client == "same" else client), options_of(None, own)]
        cli.run("quota", "set", *entities[0], f"{RATE}=1GiB")
        same("", cli.run("quota", "set", *entities[1], "consumer_byte_rate=1000")[1], "warnings for another key")
        said = cli.run("quota", "set", *entities[1], f"{RATE}=1000")[1]
        same(not is_throttled(broker, own), "overrides" in said, f"whether there is a warning beside {entities[0]}")
        if said:
            advised = re.search(r"set it for user=(\S+),client-id=(\S+) instead", said)
            entities.append(options_of(advised[1].replace("<default>", ""), advised[2]))
            same("", cli.run("quota", "set", *entities[2], f"{RATE}=1000")[1], "warnings for the advised quota")
            check(is_throttled(broker, own), f"the advice has no effect: {said}")
        for entity in entities:
            cli.run("quota", "delete", *entity, RATE, "consumer_byte_rate")
    cli.run("quota", "set", "--client-id", "etl", f"{RATE}=1000")
    same("", cli.run("quota", "set", "--user", "shop", f"{RATE}=1GiB")[1], "warnings for one user")
    status, _, err = tool(cli, "configs", f"--alter --user-defaults --add-config {RATE}=1000000")
    check(status == 0 and "client-id=etl has no effect" in err and "shop" not in err, f"a default that ends another quota: {err}")


def run(ctx):
    if ctx.upstream:
        return
    broker = ctx.broker(AUTHORIZER)
    cli = Cli(ctx, broker.bootstrap)
    for name, body in (("offsets", lambda: offsets(ctx, cli)), ("acls", lambda: acls(cli)), ("quotas", lambda: quotas(cli, broker))):
        ctx.results.run(f"ineffective/{name}", body, ctx.logs)
    broker.stop()
