"""Command lines that could lose records: offsets beyond the end, output that cannot be written, JSON of another shape."""

import json
import signal
import subprocess

from lib.results import check, same

from cases.cli import Cli

RECORDS = 20000
TIMESTAMP = 1767225600000


def start(cli, *args, name="sluice", **streams):
    """`sluice`, or one of Kafka's tools by its name."""
    address = [] if name == "sluice" else ["--bootstrap-server", cli.env["SLUICE_BROKERS"]]
    return subprocess.Popen([name, *map(str, args), *address], executable=cli.program, env=cli.env, stderr=subprocess.PIPE, **streams)


def finish(p, data=None):
    try:
        out, err = p.communicate(data, timeout=60)
    finally:
        p.kill()
    return p.returncode, out, err.decode()


def committed(cli, group):
    """The group's offset (None: none); it must have no members left."""
    got = cli.rows("api", "DescribeGroups", json.dumps({"groups": [group]}), "-g", group, "-v", 5)[0]["groups"][0]
    same([], got["members"], f"members of {group}")
    request = json.dumps({"groupId": group, "topics": [{"name": "t", "partitionIndexes": [0]}]})
    offset = cli.rows("api", "OffsetFetch", request, "-g", group, "-v", 7)[0]["topics"][0]["partitions"][0]["committedOffset"]
    return None if offset < 0 else offset


def beyond_the_end(cli):
    cli.run("topic", "create", "old", "-p", 2)
    cli.run("produce", "old", "-p", 0, data=b"x\n" * 100)
    cli.run("group", "reset", "resting", "old", "--to", 7, "-y")
    for command in (("topic", "trim", "old", "-p", 0, "-y", "--before"), ("group", "reset", "resting", "-y", "--to"),
                    ("consume", "old", "--to", "end", "--from")):
        check(f"@{TIMESTAMP} for a timestamp" in cli.error(*command, TIMESTAMP, status=2), f"{command}: no hint")
        cli.error(*command, 101, status=2)
        cli.error(*command, f"@{TIMESTAMP}000", status=2)  # microseconds
    same(100, cli.rows("topic", "describe", "old")[0]["records"], "records")
    same(93, sum(r["lag"] for r in cli.rows("group", "lag", "resting")), "lag")
    same("", cli.text("consume", "old", "--from", 100, "--to", "end"), "records from the end on")
    same(100, cli.rows("group", "reset", "resting", "--to", f"+{2**63 - 1}", "-n")[0]["after"], "the largest shift")
    same(100, cli.rows("topic", "trim", "old", "-p", 0, "--before", 100, "-y")[0]["start"], "start after trimming to the end offset")


def kafka_reset(ctx, cli):
    """Kafka's tool adjusts an offset beyond the end with a warning, and rejects a file whose offset is no integer."""
    def reset(*args):
        args = ("--reset-offsets", "--group", "k", "--execute", *args)
        return finish(start(cli, *args, name="kafka-consumer-groups", stdout=subprocess.PIPE))

    status, _, err = reset("--topic", "t", "--to-offset", TIMESTAMP)
    check(status == 0 and "is higher than latest offset for topic partition t-0" in err, err)
    (ctx.tmp / "offsets.csv").write_text("t,0,1.2E+04\n")
    status, _, err = reset("--from-file", ctx.tmp / "offsets.csv")
    check(status == 1 and "line 1 must be topic,partition,offset" in err, f"status {status}, {err}")
    same(RECORDS, committed(cli, "k"), "offset")
    (ctx.tmp / "offsets.csv").write_text('"t","0","12.0"\r\n \r\n')
    reset("--from-file", ctx.tmp / "offsets.csv")
    same(12, committed(cli, "k"), "offset from a spreadsheet's file")
    texts = ("Offsets of 2026-01-31,,\n,,\ntopic,partition,offset\nt,0,{}\n,,\n", "\rt;0;{}\r", '"k", t, 0, {},\r\r\n')
    for offset, text in enumerate(texts):
        (ctx.tmp / "offsets.csv").write_text(text.format(offset))
        status, _, err = reset("--from-file", ctx.tmp / "offsets.csv")
        same((0, offset), (status, committed(cli, "k")), f"status and offset from {text!r}: {err}")


def members(group):
    yield group, "sluice", ("consume", "t", "-g", group)
    yield f"{group}-k", "kafka-console-consumer", ("--topic", "t", "--from-beginning", "--group", f"{group}-k")


def full_disk(cli):
    with open("/dev/full", "wb") as full:
        for group, name, args in members("full"):
            status, _, err = finish(start(cli, *args, name=name, stdout=full))
            check(status == 1 and "No space left on device" in err, f"{name}: status {status}, {err}")
            same(None, committed(cli, group), f"offset committed by {name}")
        commands = [("consume", "t"), ("topic", "list"), ("group", "lag", "k", "--watch"), ("--help",), ("docs", "config"), ("--version",)]
        for name, args in [*(("sluice", c) for c in commands), ("kafka-topics", ["--describe"])]:
            status, _, err = finish(start(cli, *args, name=name, stdout=full))
            check(status == 1 and "cannot write to standard output" in err, f"{name} {args}: status {status}, {err}")


def closed_pipe(cli):
    """As `| head -1`: while more is to be written, and when all of it fitted into the pipe."""
    idle = ("idle", "sluice", ("consume", "t", "-g", "idle", "--grep", "^00000"))
    for group, name, args in (*members("head"), idle):
        p = start(cli, *args, name=name, stdout=subprocess.PIPE)
        check(p.stdout.readline().startswith(b"00000"), "the first record")
        p.stdout.close()
        same(-signal.SIGPIPE if name == "sluice" else 1, finish(p)[0], f"exit status of {name}")
        check(committed(cli, group) is None or group == "idle", f"{name} committed what it could not write")


def consumer_settings(cli):
    args = ["--topic", "t", "--group", "peek", "--max-messages", 1]
    for setting in ("auto.offset.reset=earliest", "enable.auto.commit=false"):
        args += ["--command-property", setting]
    check(finish(start(cli, *args, name="kafka-console-consumer", stdout=subprocess.PIPE))[1].startswith(b"00000"), "the first record")
    same(None, committed(cli, "peek"), "offset")


def jsonl(cli):
    cli.run("topic", "create", "j")
    check("omit --jsonl" in cli.error("produce", "j", "--jsonl", data=b'{"id":1,"name":"a"}\n'), "no advice for plain JSON")
    kcat = b'{"topic":"j","partition":0,"offset":0,"tstype":"create","ts":1,"broker":1,"key":"k","payload":"v"}\n'
    check(".payload" in cli.error("produce", "j", "--jsonl", data=kcat), "no advice for kcat's JSON")
    lines = b'{"key":"a","value":{"n": 1.50, "s":["}"]},"headers":{"own":"1"}}\n \t\n{"key":"gone"}\n{"value":"v","id":3}\n'
    check('"id"' in cli.run("produce", "j", "--jsonl", "-H", "all=2", data=lines)[1], "no warning of an ignored field")
    same('a|{"n": 1.50, "s":["}"]}|22|all=2,own=1\ngone||-1|all=2\n|v|1|all=2\n',
         cli.text("consume", "j", "--to", "end", "-f", "%k|%v|%S|%h\\n"), "records")
    status, _, err = finish(start(cli, "--topic", "j", name="kafka-console-producer", stdin=subprocess.PIPE), "x\n".encode("utf-16"))
    check(status == 1 and "UTF-16" in err, f"input that was not sent: status {status}, {err}")


def corrupt_batch(ctx):
    """A byte of a value changes on disk: the record is neither shown nor copied."""
    broker = ctx.broker(name="corrupt")
    cli = Cli(ctx, broker.bootstrap)
    cli.run("topic", "create", "money")
    for value in (b"first\n", b"amount=100\n", b"last\n"):
        cli.run("produce", "money", data=value)
    broker.stop()
    (segment,) = broker.segments("money")
    segment.write_bytes(segment.read_bytes().replace(b"amount=100", b"amount=900"))
    broker.start()
    out, err = cli.run("consume", "money", "--to", "end", status=1)
    same(b"first\n", out, "records before the corrupt batch")
    # Kafka sends the batch, and the client finds the fault. Sluice refuses it, and logs its offsets.
    said = "offset 1 is corrupt"
    check(said in err and ("offset 2" in err if ctx.upstream else "offsets=1-1" in broker.log_tail()), f"the message: {err}")
    same("last\n", cli.text("consume", "money", "--from", 2, "--to", "end"), "records after it")
    check(said in cli.error("copy", "money", "--as", "copied"), "a corrupt record is copied under a new CRC")
    broker.stop()


def numbers_of_pandas(ctx, cli):
    """pandas writes whole numbers as 0.0."""
    broker = cli.rows("api", "Metadata", "{}")[0]["brokers"][0]["nodeId"]
    file = ctx.tmp / "plan.json"
    for partition, wanted in ((0.0, 0), (0.5, 1)):
        file.write_text(json.dumps({"version": 1.0, "partitions": [{"topic": "t", "partition": partition, "replicas": [float(broker)]}]}))
        verify = start(cli, "--verify", "--reassignment-json-file", file, name="kafka-reassign-partitions", stdout=subprocess.PIPE)
        status, out, err = finish(verify)
        same((wanted, not wanted), (status, b"t-0 is completed" in out), f"status and result for the partition {partition}: {out} {err}")


def run(ctx):
    ctx.results.run("cli_safety/corrupt-batch", lambda: corrupt_batch(ctx), ctx.logs)
    broker = ctx.broker({"group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "1"})
    cli = Cli(ctx, broker.bootstrap)
    cli.run("topic", "create", "t")
    cli.run("produce", "t", data=b"".join(b"%05d%s\n" % (i, b"x" * 94) for i in range(RECORDS)))
    ctx.results.run("cli_safety/kafka-reset", lambda: kafka_reset(ctx, cli), ctx.logs)
    if not ctx.upstream:
        ctx.results.run("cli_safety/numbers-of-pandas", lambda: numbers_of_pandas(ctx, cli), ctx.logs)
    for test in (beyond_the_end, full_disk, closed_pipe, consumer_settings, jsonl):
        ctx.results.run(f"cli_safety/{test.__name__.replace('_', '-')}", lambda t=test: t(cli), ctx.logs)
    broker.stop()
