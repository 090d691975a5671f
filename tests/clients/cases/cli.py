"""The command line over a cluster: every command of `sluice`, beside what the broker then has."""

import contextlib
import json
import os
import pathlib
import select
import shutil
import subprocess
import time

from lib import drivers
from lib.results import check, same
from lib.wait import Deadline, free_port, wait_until


class Cli:
    """Runs `sluice` against one broker, with --json unless told otherwise."""

    def __init__(self, ctx, address):
        self.program = str(ctx.build / "sluice")
        self.env = dict(os.environ, SLUICE_BROKERS=address, HOME=str(ctx.tmp), XDG_CONFIG_HOME=str(ctx.tmp / "config"), TZ="UTC")

    def run(self, *args, data=None, status=0, limit=60):
        done = subprocess.run([self.program, *map(str, args)], input=data, capture_output=True, check=False, env=self.env,
                              timeout=limit)
        text = done.stderr.decode("utf-8", "backslashreplace")
        same(status, done.returncode, f"exit status of {' '.join(map(str, args))}; {text}")
        return done.stdout, text

    def text(self, *args, **more):
        return self.run(*args, **more)[0].decode()

    def rows(self, *args, **more):
        return [json.loads(line) for line in self.text(*args, "--json", **more).splitlines()]

    def error(self, *args, status=1, **more):
        return self.run(*args, status=status, **more)[1]


def topics(cli):
    """Make, look, change, trim, delete."""
    same([], cli.rows("topic", "list"), "topics of a new cluster")
    cli.run("topic", "create", "orders", "-p", 3, "-c", "retention.ms=86400000")
    cli.run("topic", "create", "a.b", "c_d")
    same("a.b\nc_d\norders\n", cli.text("topic", "list", "-q"), "names")
    same("orders\t3\t1\n", cli.text("topic", "list").splitlines(True)[-1], "a row in a pipe")
    same({"topic": "orders", "partitions": 3, "replicas": 1}, cli.rows("topic", "list")[-1], "a row in JSON")
    check("TOPIC_ALREADY_EXISTS" in cli.error("topic", "create", "orders"), "a topic is made twice")
    same("", cli.run("topic", "create", "orders", "--if-missing", "-p", 3, "-c", "retention.ms=1d")[1], "warnings for an equal topic")
    check("partitions=3, not 4" in cli.run("topic", "create", "orders", "--if-missing", "-p", 4)[1], "a difference is not reported")
    cli.run("produce", "orders", "-p", 1, data=b"".join(b"%d\n" % i for i in range(100)))
    row = cli.rows("topic", "describe", "orders")[1]
    same((1, 0, 100, 100, [1]), tuple(row[k] for k in ("partition", "start", "end", "records", "in_sync")), "partition 1")
    cli.run("topic", "alter", "orders", "-p", 5, "retention.ms=1000000", "-u", "cleanup.policy")
    same(5, len(cli.rows("topic", "describe", "orders")), "partitions after more were added")
    same("1000000\n", cli.text("config", "get", "topic", "orders", "retention.ms", "-q"), "a changed setting")
    sizes = {r["topic"]: r["size"] for r in cli.rows("topic", "size")}
    check(sizes["orders"] > 300 and sizes["c_d"] == 0, f"sizes: {sizes}")
    check("--yes" in cli.error("topic", "trim", "orders", "-p", 1, "--before", 40), "records go without a confirmation")
    same([{"topic": "orders", "partition": 1, "start": 40}], cli.rows("topic", "trim", "orders", "-p", 1, "--before", 40, "-y"), "trimmed")
    same(40, cli.rows("topic", "describe", "orders")[1]["start"], "start after a trim")
    check("--yes" in cli.error("topic", "delete", "c_d"), "a topic goes without a question")
    check("did you mean orders" in cli.error("topic", "delete", "order"), "no word about the topic that was meant")
    cli.run("topic", "delete", "c_d", "a.b", "-y")
    wait_until(lambda: cli.text("topic", "list", "-q") == "orders\n", 60, "the topics to go")


def records(cli):
    """There and back, byte for byte; keys, headers, places, formats."""
    cli.run("topic", "create", "r", "-p", 4)
    cli.run("produce", "r", "-K", ":", "-H", "h=1", data=b"".join(b"k%d:v%d\n" % (i, i) for i in range(1000)))
    got = cli.rows("consume", "r", "--to", "end")
    same(1000, len(got), "records")
    check(len({r["partition"] for r in got}) == 4, "keys share one partition")
    one = next(r for r in got if r["key"] == "k7")
    same(("v7", [{"key": "h", "value": "1"}]), (one["value"], one["headers"]), "a record")
    cli.run("topic", "create", "bytes")
    odd = bytes(range(256)) * 40
    cli.run("produce", "bytes", "--whole", "-k", "all", data=odd)
    same(odd, cli.run("consume", "bytes", "--to", "end", "-f", "%v")[0], "every byte")
    # The only record begins like a schema id, so text needs a confirmation.
    cli.run("produce", "bytes", "-z", "zstd", "-y", data=b"\xef\xbb\xbfone\r\ntwo")  # an editor's mark and line ends
    same("1 one\n2 two\n", cli.text("consume", "bytes", "--from", 1, "--to", "end", "-f", "%o %v\\n"), "lines of a file")
    same("two\n", cli.text("consume", "bytes", "--from=-1", "--to", "end"), "the last record")
    same("one\n", cli.text("consume", "bytes", "--grep", "^o", "-n", 1), "a record that matches")
    check("UTF-16" in cli.error("produce", "bytes", data="\ufeffx".encode("utf-16-le")), "UTF-16 is taken as it is")
    lines = cli.text("consume", "r", "--to", "end", "--json").encode() + b'{"key":"gone","value":null}\n'
    cli.run("topic", "create", "r2", "-p", 4)
    cli.run("produce", "r2", "--jsonl", data=lines)
    again = cli.rows("consume", "r2", "--to", "end")
    key = lambda r: (r["partition"], r["timestamp"], r["key"], r["value"])  # noqa: E731
    same(sorted(map(key, got)), sorted(key(r) for r in again if r["key"] != "gone"), "records through JSON")
    same([None], [r["value"] for r in again if r["key"] == "gone"], "a record that deletes its key")
    check("line 2" in cli.error("produce", "r2", "--jsonl", data=b'{"value":"x"}\n{"value":\n'), "broken JSON has no line")
    same(1001 + 1, len(cli.rows("consume", "r2", "--to", "end")), "records before the broken one")
    same([], cli.rows("consume", "r", "--from", "end", "--to", "end"), "records behind the end")
    same(1000, len(cli.rows("consume", "r", "--from", "1h", "--to", "end")), "records of the last hour")


def large(cli):
    """More than a request takes, and a topic that takes little at once."""
    cli.run("topic", "create", "small", "-c", "max.message.bytes=20000")
    data = b"".join(b"%06d%s\n" % (i, b"x" * 994) for i in range(3000))
    cli.run("produce", "small", data=data)
    same(data, cli.run("consume", "small", "--to", "end")[0], "three megabytes in batches of twenty kilobytes")
    check("max.message.bytes" in cli.error("produce", "small", "-w", data=b"y" * 30000), "a record that is too large")


def progress(cli):
    """A terminal is told how far long work is, and the line is wiped in the end."""
    cli.run("topic", "create", "slow")
    ours, its = os.openpty()
    with subprocess.Popen([cli.program, "produce", "slow"], env=cli.env, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=its,
                          bufsize=0) as p:
        wait_until(lambda: p.stdin.write(b"line\n") and select.select([ours], [], [], 0)[0], 60, "a word of progress")
    os.close(its)
    shown = b""
    with contextlib.suppress(OSError):  # EIO is the end; one read may lack what the kernel has not passed on yet
        while more := os.read(ours, 4096):
            shown += more
    os.close(ours)
    check(b" per second" in shown and shown.endswith(b"\r\x1b[K"), f"the terminal got {shown}")


def groups(cli, program):
    """Members share partitions, places are kept, moved, forgotten."""
    same([], [g for g in cli.rows("group", "list") if g["group"] == "readers"], "groups")
    first = cli.text("consume", "r", "-g", "readers", "-n", 400)
    rest = cli.text("consume", "r", "-g", "readers", "-n", 600)
    same(sorted(f"v{i}" for i in range(1000)), sorted((first + rest).splitlines()), "both halves")
    same(0, sum(r["lag"] for r in cli.rows("group", "lag", "readers")), "lag")
    two = [subprocess.Popen([program, "consume", "r", "-g", "readers", "--from", "end"], env=cli.env, stdout=subprocess.PIPE)
           for _ in range(2)]
    try:
        wait_until(lambda: len({r["member"] for r in cli.rows("group", "describe", "readers")} - {None}) == 2, 60,
                   "two members to share the partitions")
        check("NON_EMPTY_GROUP" in cli.error("group", "reset", "readers", "--to", "start", "-y"), "offsets of a group at work")
        for p in range(4):
            cli.run("produce", "r", "-p", p, data=b"new%d\n" % p)
        wait_until(lambda: sum(r["lag"] for r in cli.rows("group", "lag", "readers")) == 0, 60, "the members to read on")
    finally:
        for one in two:
            one.terminate()
    out = b"".join(one.communicate(timeout=60)[0] for one in two)
    same([b"new0", b"new1", b"new2", b"new3"], sorted(out.split()), "what two members read")
    same([0, 0], [one.returncode for one in two], "exit status of members")
    moved = cli.rows("group", "reset", "readers", "r", "--to", "-1", "-y")
    check(all(r["after"] == r["before"] - 1 for r in moved) and len(moved) == 4, f"moved: {moved}")
    same(4, sum(r["lag"] for r in cli.rows("group", "lag", "readers")), "lag after a reset")
    cli.rows("group", "reset", "fresh", "r", "--to", "start", "-y")
    same(1004, sum(r["lag"] for r in cli.rows("group", "lag", "fresh")), "lag of a group that never read")
    cli.run("group", "delete", "readers", "fresh", "-y")
    check("GROUP_ID_NOT_FOUND" in cli.error("group", "describe", "readers"), "a deleted group")


def settings(cli):
    cli.run("config", "set", "broker", "default", "log.retention.ms=777777000")
    wait_until(lambda: cli.text("config", "get", "broker", 1, "log.retention.ms", "-q") == "777777000\n", 60, "the setting")
    diff = {r["key"]: r for r in cli.rows("config", "diff", "broker", 1)}
    same("cluster", diff["log.retention.ms"]["source"], "where the setting comes from")
    cli.run("config", "set", "broker", "default", "-u", "log.retention.ms")
    check("INVALID_CONFIG" in cli.error("config", "set", "topic", "r", "retention.ms=soon"), "a setting that is none")
    check("no such key" in cli.error("config", "get", "topic", "r", "nonsense"), "a key that is none")


def cluster(cli, broker):
    status = cli.rows("status")[0]
    same((1, 1, 0, 0), tuple(status[k] for k in ("brokers", "controller", "offline", "under_replicated")), "status")
    cli.run("ready", "--timeout", "30s")
    # It rightly warns while other programs keep the disk at its limit.
    findings = wait_until(lambda: "a data volume is at its" not in str(rows := cli.rows("doctor")) and rows, 120, "the disk to calm down")
    # Earlier tests have had records rejected.
    same({"ok"}, {r["result"] for r in findings if not r["check"].startswith(("checklist", "rejected records"))}, "findings")
    same(status["cluster"], cli.rows("api", "DescribeCluster")[0]["clusterId"], "an answer in JSON")
    got = cli.rows("api", "metadata", '{"topics":[{"name":"r"}]}')[0]
    same(4, len(got["topics"][0]["partitions"]), "an answer to a question")
    check("topics" in cli.error("api", "Metadata", '{"topic":[]}', status=2), "a field that is none")
    older = '{"transactionalId":"x","groupId":"x","topics":[{"name":"absent","partitions":[{}]}]}'
    check("no such field" not in cli.error("api", "TxnOffsetCommit", older), "fields of an older version")
    check("version 6 has no such field" in cli.error("api", "TxnOffsetCommit", older, "-v", 6, status=2), "a chosen version")
    check(any(r["api"] == "Fetch" for r in cli.rows("api")), "the list of requests")
    check(cli.rows("top", "-i", "200ms")[0].keys() >= {"topic", "records_per_second"}, "top")
    cli.run("copy", "r", "--as", "r3")
    same(1004, len(cli.rows("consume", "r3", "--to", "end")), "copied records")
    same(0, cli.rows("copy", "r", "--as", "r3")[0]["records"], "records of a second copy into the same topic")
    same("topic\n", cli.text("__complete", "to").splitlines(True)[0].split("\t")[0] + "\n", "a completed command")
    offered = wait_until(lambda: cli.text("__complete", "consume", "r"), 60, "an offer")  # it does not wait for a slow broker
    same(["r", "r2", "r3"], [x.split("\t")[0] for x in offered.splitlines()], "completed topics")
    begin = time.monotonic()
    cli.env["SLUICE_BROKERS"] = f"127.0.0.1:{free_port()}"
    check("start the broker" in cli.error("topic", "list"), "nobody listens")
    cli.error("ready", "--wait", "1s")
    check(1 <= time.monotonic() - begin < 30, "ready waits as long as it is told")
    cli.env["SLUICE_BROKERS"] = broker.bootstrap


COMPLETE = {
    "bash": 'source /dev/stdin; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _sluice; printf "%s\\n" "${COMPREPLY[@]}"',
    # What zsh's own functions would be given.
    "zsh": 'compdef() { }; _describe() { print -l -- "${(@P)2%%:*}" }; _files() { }; source /dev/stdin; words=("$@"); CURRENT=$#; _sluice',
}


def completions(cli):
    """Each shell is offered commands, options, and names from the cluster."""
    cli.run("topic", "create", "invoices", "inventory")
    env = dict(cli.env, PATH=f"{pathlib.Path(cli.program).parent}:{os.environ['PATH']}")
    for shell, script in COMPLETE.items():
        if not shutil.which(shell):
            print(f"skip  completions of {shell}: it is not installed")
            continue
        source = cli.run("completion", shell)[0]
        for line, want in (
            ("to", ["top", "topic"]),
            ("topic de", ["delete", "describe"]),
            ("topic describe inv", ["inventory", "invoices"]),
            ("topic create --pa", ["--partitions"]),
            ("produce inventory --nothing-like-it", []),
        ):
            command = [shell, "-c", script, shell, "sluice", *line.split(" ")]
            deadline = Deadline(60 if "invoices" in want else 0)  # completion does not wait for a slow broker
            while True:
                done = subprocess.run(command, input=source, capture_output=True, env=env, check=True, timeout=60)
                if done.stdout.strip() or deadline.passed():
                    break
            same(want, sorted(done.stdout.decode().split()), f"what {shell} is offered behind `sluice {line}`: {done.stderr.decode()}")


def profiles(cli, broker):
    """Clusters by name, and a Java client's file as somebody saved it."""
    del cli.env["SLUICE_BROKERS"]
    try:
        cli.run("profile", "add", "here", broker.bootstrap)
        cli.run("profile", "add", "nowhere", f"127.0.0.1:{free_port()}")
        cli.run("profile", "use", "here")
        check("r" in cli.text("topic", "list", "-q").split(), "the profile in use")
        cli.error("topic", "list", "--profile", "nowhere")
        same([True, False], [r["in_use"] for r in cli.rows("profile", "list")], "profiles")
        check("no profile" in cli.error("topic", "list", "--profile", "else", status=2), "a profile that is none")
        file = pathlib.Path(cli.env["HOME"]) / "client.properties"
        escaped = broker.bootstrap.replace(":", "\\:")
        file.write_bytes(b"\xef\xbb\xbf# saved by hand\r\n bootstrap.servers = " + escaped.encode() + b"\r\n")
        check("r" in cli.text("topic", "list", "-q", "-X", file, "--profile", "nowhere").split(), "a client's file")
        file.write_text("security.protocol=SASL_SSL\n")
        check("sasl.mechanism" in cli.error("topic", "list", "-X", file), "a login without a mechanism")
    finally:
        cli.env["SLUICE_BROKERS"] = broker.bootstrap


def doctor(ctx, cli):
    """Brokers whose clients are sent to where nobody is, and to another cluster."""
    nobody, other = free_port(), ctx.broker(name="other")
    for port, word in ((nobody, "advertised.listeners"), (other.port, "another cluster")):
        broker = ctx.broker({"advertised.listeners": f"PLAINTEXT://127.0.0.1:{port}"}, name=f"lost-{port}")
        got = {r["check"]: r for r in cli.rows("doctor", "-b", broker.bootstrap, status=1)}
        same("ok", got["bootstrap address"]["result"], "the address that was named")
        same("problem", got["advertised address"]["result"], "the address that clients are sent to")
        check(word in got["advertised address"]["finding"], f"{got}")
        broker.stop()
    other.stop()


def committed(ctx, cli, broker):
    """Readers of committed records, and copies, leave aborted transactions out."""
    upto = 60
    cli.run("topic", "create", "counts", "-p", 2)
    driver = drivers.python(ctx.deps, "transactions", ctx.tmp / "counts.log")
    try:
        driver.call("count", bootstrap=broker.bootstrap, topic="counts", group="counts", name="counts", partitions=2, upto=upto, seconds=60)
    finally:
        driver.close()
    everything = cli.text("consume", "counts", "--to", "end", "-f", "%p %v\\n").splitlines()
    once = sorted(f"{p} {i}" for p in range(2) for i in range(upto))
    same(once, sorted(cli.text("consume", "counts", "--to", "end", "--committed", "-f", "%p %v\\n").splitlines()), "committed records")
    check(len(everything) > len(once), "no transaction was aborted: this shows nothing")
    cli.run("copy", "counts", "--as", "copied")
    same(once, sorted(cli.text("consume", "copied", "--to", "end", "-f", "%p %v\\n").splitlines()), "copied records")


def restart(cli, broker, program):
    """What is typed while the broker is away is in the topic afterwards, once."""
    cli.run("topic", "create", "over")
    with subprocess.Popen([program, "produce", "over"], env=cli.env, stdin=subprocess.PIPE, bufsize=0) as p:
        p.stdin.write(b"before\n")
        wait_until(lambda: cli.text("consume", "over", "--to", "end") == "before\n", 60, "the first line")
        broker.kill()
        p.stdin.write(b"while\n")
        broker.start()
        p.stdin.write(b"after\n")
        p.stdin.close()
        same(0, p.wait(60), "exit status")
    same("before\nwhile\nafter\n", cli.text("consume", "over", "--to", "end"), "records over a restart")


def run(ctx):
    broker = ctx.broker({"auto.create.topics.enable": "false", "group.initial.rebalance.delay.ms": "0"})
    cli = Cli(ctx, broker.bootstrap)
    for name, body in (
        ("topics", lambda: topics(cli)),
        ("records", lambda: records(cli)),
        ("large", lambda: large(cli)),
        ("groups", lambda: groups(cli, cli.program)),
        ("settings", lambda: settings(cli)),
        ("cluster", lambda: cluster(cli, broker)),
        ("completions", lambda: completions(cli)),
        ("progress", lambda: progress(cli)),
        ("profiles", lambda: profiles(cli, broker)),
        ("committed", lambda: committed(ctx, cli, broker)),
        ("restart", lambda: restart(cli, broker, cli.program)),
    ):
        ctx.results.run(f"cli/{name}", body, ctx.logs)
    broker.stop()
    if not ctx.upstream:  # upstream's start with such addresses takes long, and what is asked is the same
        ctx.results.run("cli/doctor", lambda: doctor(ctx, cli), ctx.logs)
