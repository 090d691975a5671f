"""`sluice` does what was typed, or says why not: options, profiles, input files, the settings of a copy."""

import json
import os
import re
import subprocess
import time

from cases.cli import Cli
from lib import batch, wire
from lib.cluster import CONTROLLER, Cluster
from lib.registry import framed
from lib.results import check, same


def options(cli):
    for _ in range(2):
        cli.run("topic", "create", "orders", "--partitions", 2, "--replication-factor", 1, "--if-not-exists")
    cli.run("produce", "orders", "-p", 1, "--compression-codec", "lz4", data=b"a\nb\n")
    same("a\n", cli.text("consume", "orders", "--max-messages", 1), "one record")
    for option in ("--form", "-f"):
        check("did you mean --from 1h" in cli.error("consume", "orders", option, "1h", "--to", "end", status=2), f"{option} 1h")
    same("0 1 ", cli.text("consume", "orders", "--form", "%o ", "--to", "end"), "a format under a shortened name")
    for line, hint in (("topic create t --partitons 3", "did you mean --partitions N?"), ("consume --topic t", "the topic is an argument"),
                       ("group reset g --to-earliest", "did you mean --to PLACE?")):  # fmt: skip
        check(hint in cli.error(*line.split(), status=2), f"no hint for {line}")
    check("--partition is given more than once" in cli.run("consume", "orders", "-p", 0, "-p", 1, "--to", "end")[1], "-p twice")
    same("", cli.run("produce", "orders", "-H", "a=1", "-H", "b=2", data=b"")[1], "warnings of a repeatable option")


def profiles(ctx, cli):
    def saved():
        return dict(line.split("=", 1) for line in (ctx.tmp / "config/sluice/config").read_text().splitlines())

    (ctx.tmp / "one.properties").write_text("security.protocol=SASL_SSL\nsasl.mechanism=\\\n  PLAIN\nbootstrap.servers=127.0.0.1:1\n")
    (ctx.tmp / "two.properties").write_text("ssl.ca.location=ca.pem\n")
    cli.run("profile", "add", "prod", "127.0.0.1:2", "-X", ctx.tmp / "one.properties", "-X", ctx.tmp / "two.properties",
            "-X", "sasl.username=app", "-X", "sasl.password= a\\b\nc=d")  # fmt: skip
    want = {"bootstrap.servers": "127.0.0.1:2", "security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "sasl.username": "app",
            "sasl.password": "\\u0020a\\\\b\\u000ac=d", "ssl.ca.location": f"{os.getcwd()}/ca.pem"}  # fmt: skip
    same({f"prod.{k}": v for k, v in want.items()}, saved(), "the profile")
    same(0o600, (ctx.tmp / "config/sluice/config").stat().st_mode & 0o777, "the mode of the file")
    cli.run("profile", "use", "prod")
    alone = Cli(ctx, "")
    alone.run("profile", "add", "local", cli.env["SLUICE_BROKERS"])
    same(["local.bootstrap.servers"], [k for k in saved() if k.startswith("local.")], "what a profile gets of the current one")
    check("ca.pem" in alone.error("topic", "list"), "the profile's truststore is not used")


def client_files(ctx, cli):
    (ctx.tmp / "secure.properties").write_text("security.protocol=SASL_SSL\n")
    (ctx.tmp / "empty.properties").write_text("")
    said = cli.error("topic", "list", "-X", ctx.tmp / "secure.properties", "-X", ctx.tmp / "empty.properties")
    check("sasl.mechanism" in said, f"the first of two files is not read: {said}")


def files(cli):
    cli.run("topic", "create", "csv", "documents")
    cli.run("produce", "csv", "-K", "\\t", data=b"\r\nk1\tv1\r\n \r\nk2\tv2\r\n\r\n")
    same("k1=v1 k2=v2 ", cli.text("consume", "csv", "--to", "end", "-f", "%k=%v "), "records of a file with blank lines")
    check("quotes stay" in cli.run("produce", "csv", "-K", ",", data=b'"k","v"\n')[1], "no warning of CSV's quotes")
    array = [{"id": 1}, {"id": 2}]
    for text, word in ((json.dumps(array, indent=2), "jq -c"), ('[{"id":1},\n{"id":2}]', "jq -c"), ('\n{\n"id":1\n}', "jq -c"),
                       ("one\rtwo\r", "carriage returns"), (json.dumps(array), ""), ('{"id":1}\n{"id":2}', ""),
                       ("[INFO] a,\n", "")):  # fmt: skip
        said = cli.run("produce", "documents", data=text.encode())[1]
        check(word in said and bool(word) == bool(said), f"the warning for {text!r}: {said!r}")


def typed(cli, answer, *args):
    """The exit status of a command on a terminal."""
    ours, its = os.openpty()
    os.write(ours, answer)
    try:
        return subprocess.call([cli.program, *map(str, args)], env=cli.env, stdin=its, stdout=its, stderr=its, timeout=60)
    finally:
        os.close(ours)
        os.close(its)


def schemas(ctx, cli, broker):
    def said(topic, *args, data=b'{"id":1}\n'):
        return cli.run("produce", topic, *args, data=data)[1]

    contents = {"avro": [(b"k", framed(7, b"\2")), (b"k", None)], "keys": [(framed(7, b"\2"), b"v")],
                "longs": [((2**30).to_bytes(8, "big"), b"v")],
                "header": [(None, b"\2", [("__value_schema_id", b"\1" + bytes(16))])]}  # fmt: skip
    cli.run("topic", "create", *contents, "-p", 6)
    with wire.Connection(broker.host, broker.port, 60) as c:
        for topic, records in contents.items():
            c.wait_for_leaders(topic, 6)
            same(0, c.produce(topic, 5, batch.encode(records)).error, "error of Produce")
    file = ctx.tmp / "record.json"
    file.write_text('{"id":1}\n')
    same((1, 2), (typed(cli, b"n\n", "produce", "avro", file), len(cli.rows("consume", "avro", "--to", "end"))), "after no")
    same((0, 3), (typed(cli, b"y\n", "produce", "avro", file), len(cli.rows("consume", "avro", "--to", "end"))), "and after yes")
    for topic, args, part in (("avro", (), "values"), ("header", (), "values"), ("keys", ("-k", "k"), "keys")):
        # No registry confirms the guess, so without a terminal it only warns.
        told = cli.error("produce", topic, *args, data=b"{}\n", status=0)
        check(f"the {part} in topic {topic} have schema ids" in told, f"no warning for {topic}")
    encoded = json.dumps({"value": framed(7, b"\4").decode()}).encode()
    quiet = [said("avro", "-y"), said("avro", "--jsonl", data=encoded), said("avro", "-Z", "-k", "k", data=b"\n"),
             said("keys"), said("longs", "-k", "k")]  # fmt: skip
    same([""] * 5, quiet, "warnings where nothing is wrong")


def copy(ctx, cli):
    """The source keeps records for ever by its broker's default; the target's broker keeps them for a week."""
    def own(topic):
        return {r["key"]: r["value"] for r in cli.rows("config", "diff", "topic", topic) if r["source"] == "topic"}

    source = ctx.broker({"log.retention.ms": -1, "log.cleanup.policy": "compact", "log.segment.bytes": 1 << 24}, name="source")
    there, target = Cli(ctx, source.bootstrap), cli.env["SLUICE_BROKERS"]
    there.run("topic", "create", "ledger", "-c", "segment.ms=1h")
    there.run("produce", "ledger", "-k", "k", data=b"v\n")
    there.run("copy", "ledger", "--to", target)
    same({"retention.ms": "-1", "cleanup.policy": "compact", "segment.ms": "3600000"}, own("ledger"), "the copy's own settings")
    cli.run("topic", "create", "existing")
    said = there.run("copy", "ledger", "--to", target, "--as", "existing")[1]
    check("has retention.ms=604800000, but the source has -1" in said, f"the warning: {said}")
    cli.run("copy", "existing", "--as", "beside")
    same({}, own("beside"), "own settings of a copy in the same cluster")
    source.stop()


def controller(ctx):
    c = Cluster(ctx)
    node = c.add(CONTROLLER)
    node.start()
    said = Cli(ctx, f"127.0.0.1:{node.controller_port}").error("topic", "list")
    check("is a controller listener" in said and "newer" not in said, said)
    node.stop()


def reference(cli):
    """Every command and subcommand that --help knows is in the reference with its options, and is completed."""
    def offered(*words):
        return {line.split("\t")[0] for line in cli.text("__complete", *words).splitlines()}

    page = cli.text("docs", "cli")
    for name in re.findall(r"^  (\S+) ", cli.text("--help").split("Local commands:")[1].split("Options of")[0], re.M):
        done = subprocess.run([cli.program, name, "--help"], capture_output=True, text=True, check=False, timeout=60)
        section = page.partition(f"\n### sluice {name}\n")[2].split("\n##")[0]
        check(section, f"{name} is not in the reference")
        wanted = set(re.findall(r"^ +(?:-\w, )?(--[a-z-]+)", done.stdout + done.stderr, re.M)) - {"--usage", "--help"}
        same(set(), wanted - set(re.findall(r"--[a-z-]+", section)), f"options of {name} that the reference lacks")
        same(set(), wanted - offered(name, "--"), f"options of {name} that are not completed")
    for name, words in (("tier", {"check", "purge", "recall", "restore"}), ("log", {"dump", "check"}),
                        ("bench", {"compare", "produce", "e2e"}), ("docs", {"cli", "man"})):  # fmt: skip
        same(set(), words - offered(name, ""), f"subcommands of {name} that are not completed")
    same(({"--repair"}, set()), (offered("log", "check", "--rep"), offered("log", "check", "")), "what is offered after a subcommand")


def expiring(ctx, cli):
    """A record that retention would delete at once ends the input, and a file with one is not begun."""
    now = int(time.time() * 1000)

    def lines(old):
        return "".join(json.dumps({"value": "v", "timestamp": t}) + "\n" for t in (now, None, -1, old, now)).encode()

    def end(topic):
        return cli.rows("topic", "describe", topic)[0]["end"]

    month = lines(now - 30 * 86_400_000)
    cli.run("topic", "create", "week")
    said = cli.error("produce", "week", "--jsonl", data=month)
    check(all(words in said for words in ("line 4", "sluice copy", "--yes", "3 records before")) and "seconds" not in said, said)
    check("not seconds" in cli.error("produce", "week", "--jsonl", data=lines(now // 1000)), "no hint at the unit")
    (ctx.tmp / "month.jsonl").write_bytes(month)
    for options in ((), ("--repartition",)):
        check("line 4" in cli.error("produce", "week", "--jsonl", ctx.tmp / "month.jsonl", *options), "the line of a file")
    same(6, end("week"), "the records before the old ones")
    cli.run("produce", "week", "--jsonl", "--yes", data=month)
    same(11, end("week"), "the records with --yes")
    for i, setting in enumerate(("retention.ms=-1", "cleanup.policy=compact", "message.timestamp.type=LogAppendTime")):
        cli.run("topic", "create", f"lasting-{i}", "-c", setting)
        cli.run("produce", f"lasting-{i}", "--jsonl", "-k", "k", data=month)


def run(ctx):
    if ctx.upstream:
        return
    broker = ctx.broker({"auto.create.topics.enable": "false"})
    cli = Cli(ctx, broker.bootstrap)
    for name, body in (
        ("options", lambda: options(cli)),
        ("client-files", lambda: client_files(ctx, cli)),
        ("files", lambda: files(cli)),
        ("expiring", lambda: expiring(ctx, cli)),
        ("schemas", lambda: schemas(ctx, cli, broker)),
        ("copy", lambda: copy(ctx, cli)),
        ("controller", lambda: controller(ctx)),
        ("reference", lambda: reference(cli)),
        ("profiles", lambda: profiles(ctx, cli)),
    ):
        ctx.results.run(f"cli_input/{name}", body, ctx.logs)
    broker.stop()
