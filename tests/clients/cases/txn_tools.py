"""Java's transactions under each transaction.version, changed while the broker runs; and kafka-transactions.

The tool lists and describes an open transaction, ends it in a partition by `abort`, and altogether by forceTerminateTransaction.
"""

import contextlib

from lib import drivers, logins, wire
from lib.results import check, same
from lib.spec import Caller
from lib.wait import wait_until

from cases import exactly_once
from cases.cli import Cli
from cases.state_handover import ask
from cases.tool_commands import tool

FEATURES, TRANSACTIONS = "org.apache.kafka.tools.FeatureCommand", "org.apache.kafka.tools.TransactionsCommand"
TOPIC = "held"


class Tools:
    def __init__(self, ctx, broker):
        self.ctx, self.broker = ctx, broker
        self.java = drivers.java(ctx.deps, ctx.tmp / "tools.log", heap="192m")
        self.python = drivers.python(ctx.deps, "transactions", ctx.tmp / "open.log")

    def close(self):
        self.java.close()
        self.python.close()

    def ask(self, name, *words):
        got = self.java.call("tool", **{"class": name, "args": ["--bootstrap-server", self.broker.bootstrap, *words]})
        same(0, got["status"], f"status of {words}: {got['text']}")
        return got["text"]

    def row(self, *words):
        """The columns of the first line of a table, by their headings."""
        lines = [line.split("\t") for line in self.ask(TRANSACTIONS, *words).splitlines()]
        heads = [h.strip() for h in lines[0]]
        return dict(zip(heads, (c.strip() for c in lines[1]), strict=True)) if len(lines) > 1 else {}


def under(tools, version):
    """Java's producer looks at the version when it begins, and after each transaction."""
    ctx, broker = tools.ctx, tools.broker
    now = tools.ask(FEATURES, "describe")
    level = next(line for line in now.splitlines() if "transaction.version" in line)
    if f"FinalizedVersionLevel: {version}" not in level:
        up = version > int(level.split("FinalizedVersionLevel:")[1].split()[0])
        tools.ask(FEATURES, "upgrade" if up else "downgrade", "--feature", f"transaction.version={version}")
    kind = f"java@{version}"
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic(exactly_once.topic_of(kind), exactly_once.PARTS), "error of CreateTopics")
        c.wait_for_leaders(exactly_once.topic_of(kind), exactly_once.PARTS)
    found = {}
    exactly_once.counted(ctx, broker, kind, 60, found)
    exactly_once.verify(ctx, broker, kind, 60, found[kind])
    same(0, found[kind], "new producers for errors")


def offsets_first(broker):
    """A producer adds a group's offsets before anybody has asked for a group's coordinator."""
    with contextlib.closing(Caller(logins.apis(broker.deps), broker.host, broker.port)) as c:
        ask(c, "FindCoordinator", 3, Key="first", KeyType=1)
        got = ask(c, "InitProducerId", 4, TransactionalId="first", TransactionTimeoutMs=60_000)
        who = {"TransactionalId": "first", "ProducerId": got["ProducerId"], "ProducerEpoch": got["ProducerEpoch"]}
        same(0, c.call("AddOffsetsToTxn", 3, {**who, "GroupId": "first"})["ErrorCode"], "error of AddOffsetsToTxn")
        offset = [{"Name": "__transaction_state", "Partitions": [{"PartitionIndex": 0, "CommittedOffset": 7}]}]
        ask(c, "TxnOffsetCommit", 3, **who, GroupId="first", Topics=offset)
        ask(c, "EndTxn", 3, **who, Committed=False)


def held_at(broker):
    """Where readers of committed records are held; None if nowhere."""
    with wire.Connection(broker.host, broker.port) as c:
        end, stable = (c.list_offset(TOPIC, 0, wire.LATEST, committed=k)[2] for k in (False, True))
    return stable if stable < end else None


def administered(tools):
    broker = tools.broker
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic(TOPIC, 1), "error of CreateTopics")
        c.wait_for_leaders(TOPIC, 1)
    for name, end in (
        ("by-marker", lambda at: tools.ask(TRANSACTIONS, "abort", "--topic", TOPIC, "--partition", "0", "--start-offset", at)),
        ("by-force", lambda _: tools.ask(TRANSACTIONS, "forceTerminateTransaction", "--transactionalId", "by-force")),
    ):
        tools.python.call("leave_open", bootstrap=broker.bootstrap, topic=TOPIC, partition=0, name=name)
        at = held_at(broker)
        check(at is not None, "an open transaction holds nobody back")
        check(name in tools.ask(TRANSACTIONS, "list"), "the open transaction is not listed")
        row = tools.row("describe", "--transactional-id", name)
        same(("Ongoing", f"{TOPIC}-0"), (row["TransactionState"], row["TopicPartitions"]), "what describe says")
        producer = tools.row("describe-producers", "--topic", TOPIC, "--partition", "0")
        check(str(at) in tools.ask(TRANSACTIONS, "describe-producers", "--topic", TOPIC, "--partition", "0"), str(producer))
        for words in ("list --transactional-id-pattern by-.*", f"describe-producers --topic {TOPIC} --partition 0"):
            ours = tool(Cli(tools.ctx, broker.bootstrap), "transactions", words)[1]
            same(sorted(tools.ask(TRANSACTIONS, *words.split()).splitlines()), sorted(ours.splitlines()), f"our {words}")
        end(str(at))
        wait_until(lambda: held_at(broker) is None, 60, f"{name}: readers to go on")


def run(ctx):
    broker = ctx.broker({"group.initial.rebalance.delay.ms": 0})
    tools = Tools(ctx, broker)
    try:
        ctx.results.run("txn-tools/offsets-first", lambda: offsets_first(broker), ctx.logs)
        for version in (2, 1, 0) if ctx.long else (1,):  # exactly_once has version 2
            ctx.results.run(f"txn-tools/java-{version}", lambda v=version: under(tools, v), ctx.logs)
        ctx.results.run("txn-tools/kafka-transactions", lambda: administered(tools), ctx.logs)
        ctx.results.run("txn-tools/clean-stop", broker.stop, ctx.logs)
    finally:
        tools.close()
