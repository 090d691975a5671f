"""A script loses nothing unasked: prompts without a terminal, a trim by offset, and pipes that copy a topic with transactions."""

import json
import subprocess
import time

from cases.cli import Cli
from cases.cli_safety import finish, start
from cases.deleted_topics import values, write
from lib import spec
from lib.by_hand import Transactions
from lib.results import check, same
from lib.wait import ever_longer, wait_until

DAY = 86_400_000
CONFIG = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1, "group.initial.rebalance.delay.ms": 0}
CONFIG |= {"log.retention.check.interval.ms": DAY}


def refused(cli, *args, **more):
    check("without a terminal: pass --yes" in (said := cli.error(*args, **more)), said)


def setting(cli, topic, key):
    return cli.text("config", "get", "topic", topic, key, "-q").strip()


def copy(_, broker, cli):
    """A month of records, into a topic that keeps a week."""
    cli.run("topic", "create", "month", "-c", "retention.ms=-1")
    cli.run("topic", "create", "week")
    for days in (30, 0):
        write(broker, "month", 0, [b"%d" % days], timestamp=int(time.time() * 1000) - days * DAY)
    refused(cli, "copy", "month", "--as", "week")
    same([], values(cli, "week"), "records after the refusal")
    for target in (("week", "--yes"), ("new",)):
        cli.run("copy", "month", "--as", *target)
        same(["30", "0"], values(cli, target[0]), f"records of {target}")


def settings(_, broker, cli):
    cli.run("topic", "create", "kept")
    write(broker, "kept", 0, [(b"k", b"v")], timestamp=int(time.time() * 1000) - DAY)
    refused(cli, "topic", "alter", "kept", "retention.ms=7", "-p", 2)
    refused(cli, "topic", "alter", "kept", "cleanup.policy=compact")
    refused(cli, "config", "set", "topic", "kept", "retention.ms=7")
    refused(cli, "config", "set", "broker", "default", "log.retention.ms=7")
    same((str(7 * DAY), "delete", 1), (setting(cli, "kept", "retention.ms"), setting(cli, "kept", "cleanup.policy"),
                                       len(cli.rows("topic", "describe", "kept"))), "the topic after the refusals")  # fmt: skip
    for harmless in (("retention.ms=2d",), ("retention.bytes=1GiB",), ("retention.ms=-1",), ("-p", 2)):
        cli.run("topic", "alter", "kept", *harmless)
    # Kafka's tool asks nothing.
    words = ("--alter", "--topic", "kept", "--add-config", "retention.ms=8")
    same(0, finish(start(cli, *words, name="kafka-configs", stdout=subprocess.PIPE))[0], "exit status of kafka-configs")
    wait_until(lambda: setting(cli, "kept", "retention.ms") == "8", 60, "the change of kafka-configs")
    cli.run("topic", "alter", "kept", "retention.ms=7", "--yes")
    wait_until(lambda: setting(cli, "kept", "retention.ms") == "7", 60, "the confirmed change")


def internal_remedy(_, broker, cli):
    """What `doctor` advises needs no --yes."""
    cli.run("topic", "create", "read")
    write(broker, "read", 0, [b"v"])
    cli.run("consume", "read", "-g", "readers", "--to", "end")
    cli.run("topic", "alter", "__consumer_offsets", "cleanup.policy=delete", "--yes")
    wait_until(lambda: setting(cli, "__consumer_offsets", "cleanup.policy") == "delete", 60, "the slip")
    same("", cli.run("topic", "alter", "__consumer_offsets", "cleanup.policy=compact")[1], "warnings of the remedy")


def plain_text(_, broker, cli):
    """A long may begin like a schema id, so the last records alone fail no script."""
    cli.run("topic", "create", "longs")
    write(broker, "longs", 0, [(1_800_000_000_000).to_bytes(8, "big")])
    check("have schema ids" in cli.run("produce", "longs", "--whole", data=(7).to_bytes(8, "big"))[1], "no warning")
    same(2, len(cli.rows("consume", "longs", "--to", "end")), "records")


def trim(_, broker, cli):
    def starts():
        return [row["start"] for row in cli.rows("topic", "describe", "holed")]

    cli.run("topic", "create", "holed", "-p", 3)
    for partition, n in enumerate((20, 10, 10)):
        write(broker, "holed", partition, [b"v"] * n)
    command = ("topic", "trim", "holed", "--yes", "--before")
    check("add --partition" in (said := cli.error(*command, 5, status=2)), said)
    cli.error(*command, 15, "-p", 1, status=2)  # only partition 0 has that offset
    cli.error(*command, 5, "-p", "one", status=2)
    check("has no partition 3" in (said := cli.error(*command, 5, "-p", "1,3")), said)
    same([0, 0, 0], starts(), "starts after the refusals")
    steps = (((5, "-p", 1), [0, 5, 0]), ((2, "-p", "0,2"), [2, 5, 2]), (("end", "-p", 2), [2, 5, 10]), ((-1,), [19, 9, 10]))
    for words, expected in steps:
        cli.run(*command, *words)
        same(expected, starts(), f"starts after {words}")


def exported(out):
    return " ".join(json.loads(line)["value"] for line in out.splitlines())


def aborted_records(ctx, broker, cli):
    cli.run("topic", "create", "paid", "paid-2")
    producer = Transactions(spec.Apis(ctx.deps / "jars"), broker, "paid", "paid")
    for value, commit in ((b"a", True), (b"aborted", False), (b"b", True)):
        producer.write([value])
        producer.end(commit)
    cli.run("produce", "paid-2", "--jsonl", data=cli.run("consume", "paid", "--json", "--to", "end")[0])
    same(["a", "b"], values(cli, "paid-2"), "the pipe's copy")
    for words in (("-n", 2), ("--decode", "--to", "end"), ("-g", "paid", "--to", "end")):
        same("a b", exported(cli.text("consume", "paid", "--json", *words)), f"records with {words}")
    same(["a", "aborted", "b"], values(cli, "paid"), "records of a plain consume")
    same("a aborted b", exported(cli.text("consume", "paid", "--json", "--uncommitted", "--to", "end")), "records with --uncommitted")
    cli.error("consume", "paid", "--committed", "--uncommitted", status=2)


def hidden_records(ctx, broker, cli):
    cli.run("topic", "create", "held")
    first, second = (Transactions(spec.Apis(ctx.deps / "jars"), broker, name, "held") for name in ("first", "second"))
    export = ("consume", "held", "--json")
    write(broker, "held", 0, [b"a"])
    first.write([b"open"])
    same("a", exported(cli.text(*export, "--to", "end")), "records before a transaction that hides nothing else")
    second.write([b"b"])
    second.end(True)
    write(broker, "held", 0, [b"c"])
    for words, last in ((("end",), 4), ((3,), 2), ((-1,), 3), (("end", "-g", "held"), 4)):
        for seconds in ever_longer(1, "an export"):  # the timeout also applies to each request
            if "left out" in (said := cli.error(*export, "--to", *words, "--timeout", f"{seconds}s")):
                break
        check(f"held-0: offsets 1 to {last} are left out: an open transaction" in said, said)
    for words in (("--to", 1), ("--to", "end", "-n", 1)):
        same("a", exported(cli.text(*export, *words)), f"records with {words}, which want nothing hidden")
    groups = ((), ("-g", "held"))
    waiting = [start(cli, *export, "--to", "end", *group, "--timeout", "120s", stdout=subprocess.PIPE) for group in groups]
    for process in waiting:
        check(b"waiting" in process.stderr.readline(), "the export does not wait")
    first.end(False)
    same([(0, "a b c"), (0, "b c")], [(status, exported(out)) for status, out, _ in map(finish, waiting)], "the exports that have waited")


def run(ctx):
    if ctx.upstream:
        return
    broker = ctx.broker(CONFIG)
    cli = Cli(ctx, broker.bootstrap)
    for test in (copy, internal_remedy, plain_text, trim, aborted_records, hidden_records, settings):
        ctx.results.run(f"cli_scripts/{test.__name__.replace('_', '-')}", lambda t=test: t(ctx, broker, cli), ctx.logs)
    broker.stop()
