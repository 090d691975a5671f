"""`sluice` for transactions and quotas, the habits of other tools, and Kafka's tool names where no JVM is needed to judge them."""

import base64
import copy
import json
import os
import socketserver
import struct
import subprocess
import threading
import time

from lib import batch, share, spec, wire
from lib.results import check, same
from lib.wait import wait_until

from cases.cli import Cli
from cases.cli_safety import finish, start

CONFIG = {**share.CONFIG, "group.initial.rebalance.delay.ms": 0}
TRANSACTIONAL, HOUR_MS = 0x10, 3600_000


def tool(cli, name, words):
    """Exit status, standard output and standard error of one of Kafka's tools, as `sluice` has it."""
    status, out, err = finish(start(cli, *words.split(), name=f"kafka-{name}", stdout=subprocess.PIPE))
    return status, out.decode(), err


def api(cli, name, request, *route):
    return cli.rows("api", name, json.dumps(request), *route)[0]


def undecided(producer_id, epoch, offset=0):
    """A transactional record of an hour ago."""
    then = int(time.time() * 1000) - HOUR_MS
    return batch.encode([b"undecided"], offset, producer_id, epoch, 0, then, attributes=TRANSACTIONAL)


def leave_open(cli, topic, partition, name):
    request = {"transactionalId": name, "transactionTimeoutMs": 900000}
    got = api(cli, "InitProducerId", request, "-t", name, "-v", 1)
    producer = got["producerId"], got["producerEpoch"]
    request = {"v3AndBelowTransactionalId": name, "v3AndBelowProducerId": producer[0], "v3AndBelowProducerEpoch": producer[1],
               "v3AndBelowTopics": [{"name": topic, "partitions": [partition]}]}  # fmt: skip
    api(cli, "AddPartitionsToTxn", request, "-t", name, "-v", 3)
    records = base64.b64encode(undecided(*producer)).decode()
    data = [{"name": topic, "partitionData": [{"index": partition, "records": records}]}]
    got = api(cli, "Produce", {"transactionalId": name, "acks": -1, "timeoutMs": 30000, "topicData": data}, "-v", 7)
    same(0, got["responses"][0]["partitionResponses"][0]["errorCode"], "error of Produce")


def hanging_topics(cli, broker, *topics):
    """New topics whose partition 1 has two records and a hanging transaction, as an old Kafka can leave it: Sluice lets none arise."""
    cli.run("topic", "create", *topics, "-p", 2)
    for topic in topics:
        cli.run("produce", topic, "-p", 1, data=b"a\nb\n")
    broker.stop()
    for i, topic in enumerate(topics):
        for f in (broker.data / f"{topic}-1").glob("0*"):
            if f.suffix == ".log":
                f.write_bytes(f.read_bytes() + undecided(7000 + i, 0, 2))
            else:
                f.unlink()
    broker.start()


def await_stable(broker, topic, partition):
    with wire.Connection(broker.host, broker.port) as c:
        wait_until(lambda: len({c.list_offset(topic, partition, wire.LATEST, committed=k)[2] for k in (False, True)}) == 1, 60,
                   "the last stable offset to reach the end")  # fmt: skip


def transactions(cli, broker):
    hanging_topics(cli, broker, "held")
    leave_open(cli, "held", 0, "billing")
    same([("billing", "Ongoing")], [(r["transactional_id"], r["state"]) for r in cli.rows("txn", "ls")], "transactions")
    same([], cli.rows("transaction", "list", "--open-for", "1d"), "transactions older than a day")
    same("held-0", cli.rows("transaction", "describe", "billing")[0]["partitions"], "partitions")
    same([("held", 1, 2)], [(r["topic"], r["partition"], r["start_offset"]) for r in cli.rows("transaction", "hanging")], "hanging")
    same([], cli.rows("transaction", "hanging", "held", "--idle", "2h"), "hanging for two hours")
    abort = ("transaction", "abort", "-t", "held", "-p")
    check("is not hanging" in cli.error(*abort, 0, "--start-offset", 0, "-y"), "a marker is written past the coordinator")
    check("no open transaction" in cli.error(*abort, 1, "--start-offset", 1, "-y"), "an offset without a transaction")
    check("--yes" in cli.error(*abort, 1, "--start-offset", 2), "aborted without a question")
    check("NOT_FOUND" in cli.error("transaction", "abort", "biling", "-y"), "a mistyped id is created")
    cli.run(*abort, 1, "--start-offset", 2, "-y")
    cli.run("transaction", "abort", "billing", "-y")
    for partition in (0, 1):
        await_stable(broker, "held", partition)
    same("a\nb\n", cli.text("consume", "held", "--committed", "--to", "end"), "committed records")
    check("list does not take --topic" in tool(cli, "transactions", "list --topic held")[2], "an option is ignored")


def quotas(cli, _):
    def listed(*who):
        return [tuple(r.values()) for r in cli.rows("quota", "list", *who)]

    cli.run("quota", "set", "--user", "alice", "producer_byte_rate=10MiB", "request_percentage=12.5")
    cli.run("quota", "set", "--default", "user", "--client-id", "etl", "consumer_byte_rate=2MB")
    cli.run("quota", "set", "--ip", "127.0.0.9", "connection_creation_rate=7")
    want = [(None, None, "127.0.0.9", "connection_creation_rate", 7), ("<default>", "etl", None, "consumer_byte_rate", 2_000_000),
            ("alice", None, None, "producer_byte_rate", 10 << 20), ("alice", None, None, "request_percentage", 12.5)]  # fmt: skip
    wait_until(lambda: listed() == want, 60, "the quotas")
    same(want[1:2], listed("--client-id", "etl"), "quotas of a client id")
    check("request_percentage=12.5" in tool(cli, "configs", "--describe --user alice")[1], "kafka-configs does not show it")
    for wrong in (("--user", "", "producer_byte_rate=1"), ("producer_byte_rate=1",), ("--user", "a", "producer_byte_rate=fast")):
        cli.error("quota", "set", *wrong, status=2)
    check("no_such" in cli.error("quota", "set", "--user", "a", "no_such=1"), "an unknown key is not named")
    cli.run("quota", "delete", "--user", "alice", "request_percentage")
    cli.run("quota", "rm", "--default", "user", "--client-id", "etl")
    wait_until(lambda: listed() == [want[0], want[2]], 60, "the quotas to go")
    check("no such quota" in cli.error("quota", "delete", "--user", "bob"), "a quota that does not exist is deleted")


def habits(cli, broker):
    same(cli.text("topic", "list", "--help"), cli.text("help", "topic", "list"), "help of a command")
    check("quota set" in cli.text("help") and "topic trim" in cli.text("help", "topic"), "help")
    cli.run("topic", "create", "eu.a", "eu.b", "-p", 3, "-c", "retention.ms=7d")
    cli.run("topic", "alter", "eu.a", "retention.bytes=1.5GiB")
    keys = ("config", "get", "topic", "eu.a", "retention.ms", "retention.bytes", "-q")
    wait_until(lambda: sorted(cli.text(*keys).split()) == ["1610612736", "604800000"], 60, "values with units")
    elsewhere = copy.copy(cli)
    elsewhere.env = {**cli.env, "SLUICE_BROKERS": "no address"}
    for where in (("--bootstrap-server", broker.bootstrap), ("--b", broker.bootstrap), ("-X", f"bootstrap.servers={broker.bootstrap}")):
        same("eu.a\neu.b\n", elsewhere.text("topic", "ls", "-q", "eu.*", *where), f"topics with {where}")
    check("acks has no effect" in cli.run("topic", "ls", "-X", "acks=0")[1], "a property is ignored in silence")
    check("security.protocol" in cli.error("topic", "ls", "-X", "security.protocol=NONSENSE"), "a property is not applied")
    check("no topic matches" in cli.error("topic", "rm", "us.*", "-y"), "a pattern without topics")
    for partition, data in enumerate((b"k\ta\\tb\n", b"k\\tone\n", b"k\ttwo\n")):
        cli.run("topic", "produce", "eu.a", "-p", partition, "-K", "\\t", data=data)
    got = cli.text("topic", "consume", "^eu[.]", "--from-beginning", "--to", "end", "-p", "0,1", "-f", "%k=%v\\n")
    same(["k=a\\tb", "k=one"], sorted(got.split()), "records of two partitions")
    check("no partition 7" in cli.error("consume", "eu.a", "--fro", "start", "-p", "0,7"), "a partition that does not exist")
    for want in (3, 0):
        same(want, len(cli.rows("consume", "eu.*", "-g", "once", "--to", "end")), "records of a group up to the end")
    cli.run("group", "reset", "once", "eu.a:2", "--to", "start", "-y")
    cli.run("group", "reset", "once", "-p", 1, "--to", "start", "-y")
    same([1, 2], sorted(r["partition"] for r in cli.rows("consume", "eu.*", "-g", "once", "--to", "end")), "partitions read again")


def waiting(cli, _):
    """A first line of one letter is sent at once; a member that commits nothing has the whole topic as its lag."""
    cli.run("topic", "create", "slow")
    producer = start(cli, "produce", "slow", stdin=subprocess.PIPE)
    member = start(cli, "--topic", "slow", "--group", "idle", "--command-property", "enable.auto.commit=false",
                   name="kafka-console-consumer", stdout=subprocess.DEVNULL)  # fmt: skip
    try:
        producer.stdin.write(b"a\n")
        producer.stdin.flush()
        wait_until(lambda: [r["lag"] for r in cli.rows("group", "lag") if r["group"] == "idle"] == [1], 60, "a lag of one record")
    finally:
        member.terminate()
        finish(member)
        finish(producer)


def share_groups(cli, _):
    def starts():
        return [row.split()[2:] for row in tool(cli, "share-groups", "--describe --group jobs")[1].splitlines()[2:]]

    cli.run("topic", "create", "jobs", "-p", 2)
    cli.run("produce", "jobs", "-p", 0, data=b"x\n" * 5)
    tool(cli, "share-groups", "--reset-offsets --group jobs --topic jobs --topic jobs:0 --to-earliest --execute")
    wait_until(lambda: starts() == [["0", "0", "5"], ["1", "0", "0"]], 60, "start offsets and lag")
    cli.run("group", "reset", "jobs", "jobs:0", "--to", 3, "-y")
    wait_until(lambda: starts()[0] == ["0", "3", "2"], 60, "the start offset that was set")


def dead_letter_topic(cli, _):
    def shown():
        ours, its = os.openpty()
        with open(ours) as terminal, open(its, "w") as to:
            subprocess.run([cli.program, "group", "describe", "mail"], env=cli.env, stdout=to, check=True, timeout=60)
            return [terminal.readline() for _ in range(2)][1]

    cli.run("topic", "create", "mail")
    tool(cli, "share-groups", "--reset-offsets --group mail --topic mail --to-earliest --execute")
    check("dead-letter" not in shown(), "a group without a dead-letter topic shows one")
    cli.run("config", "set", "group", "mail", "errors.deadletterqueue.topic.name=dlq.mail")
    before = "dlq.mail (not used until you run `kafka-features.sh --bootstrap-server HOST:PORT "
    advice = wait_until(lambda: shown().partition(before)[2], 60, "the advice")
    same(0, tool(cli, "features", advice.partition("`")[0])[0], f"exit status of {advice}")
    wait_until(lambda: shown() == "dead-letter topic: dlq.mail\n", 60, "the dead-letter topic in use")


def deletion_message(ctx):
    """Kafka explains a failed deletion only when a Java plugin fails, so a mock stands in for it."""
    apis = spec.Apis(ctx.deps / "jars")
    served = {apis[name].key: apis[name] for name in ("ApiVersions", "Metadata", "FindCoordinator", "DeleteGroups")}

    class Mock(socketserver.StreamRequestHandler):
        def handle(self):
            node = {"NodeId": 1, "Host": "127.0.0.1", "Port": self.server.server_address[1]}
            responses = {
                "ApiVersions": {"ApiKeys": [{"ApiKey": key, "MinVersion": 0, "MaxVersion": 3} for key in served]},
                "Metadata": {"Brokers": [node]},
                "FindCoordinator": node,
                "DeleteGroups": {"Results": [{"GroupId": "g", "ErrorCode": 134, "ErrorMessage": "the plugin is down"}]},
            }
            while size := self.rfile.read(4):
                key, version, correlation = struct.unpack_from(">hh4s", self.rfile.read(int.from_bytes(size, "big")))
                name, response = served[key].name, served[key].response
                tags = bytes(name != "ApiVersions" and spec.within(version, response.flexible))
                frame = correlation + tags + response.encode(version, responses[name])
                self.wfile.write(struct.pack(">i", len(frame)) + frame)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Mock) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            message = Cli(ctx, f"127.0.0.1:{server.server_address[1]}").error("group", "delete", "g", "-y")
        finally:
            server.shutdown()
    check("GROUP_DELETION_FAILED: the plugin is down" in message, message)


def perf_tests(cli, _):
    def produce(topic, words):
        status, out, err = tool(cli, "producer-perf-test", f"--topic {topic} {words}")
        same(0, status, f"exit status; {err}")
        return out, err

    cli.run("topic", "create", "perf", "-p", 3)
    out, err = produce("perf", "--num-records 2000 --record-size 100 --throughput -1 --command-property acks=1 buffer.memory=1 retries=1")
    check(out.splitlines()[-1].startswith("2000 records sent") and "retries has no effect" in err, out + err)
    rows = cli.rows("consume", "perf", "--to", "end")
    same((2000, {0, 1, 2}), (len({r["value"] for r in rows}), {r["partition"] for r in rows}), "distinct values, and partitions")
    same(("ABCDEFGHIJKLMNOPQRSTUVWXYZ", {100}), ("".join(sorted({c for r in rows for c in r["value"]})), {len(r["value"]) for r in rows}),
         "letters and sizes")  # fmt: skip
    cli.run("topic", "create", "keyed", "-p", 3)
    produce("keyed", "--num-records 700 --record-size 100 --throughput -1 --key-distribution range --record-key-range 7")
    cli.run("produce", "keyed", "-K", ":", data=b"".join(b"%d:v\n" % key for key in range(7)))
    places = [(r["key"], r["partition"]) for r in cli.rows("consume", "keyed", "--to", "end")]
    same([101] * 7, [places.count(place) for place in set(places)], "records of each key in its partition")
    began = time.monotonic()
    produce("created", "--num-records 41 --payload-monotonic --throughput 200 --transaction-duration-ms 20")
    check(time.monotonic() - began >= 0.2, "--throughput does not limit the rate")
    want = "".join(f"{i}\n" for i in range(41))
    wait_until(lambda: cli.text("consume", "created", "--committed", "--to", "end") == want, 60, "the committed records")
    for words, count in (("--num-records 1500 --timeout 60000", 1500), ("--num-records 2001 --timeout 100 --from-latest", 0)):
        out = tool(cli, "consumer-perf-test", f"--topic perf {words}")[1]
        fields = out.splitlines()[-1].split(", ")
        same((f"{count * 100 / 2**20:.4f}", str(count), not count), (fields[2], fields[4], "WARNING" in out), out)
    for name, words, named in (
        ("producer-perf-test", "--print-metrics", "--print-metrics"),
        ("producer-perf-test", "--topic t --num-records 1 --record-size 1 --throughput 1 --command-property acks=0", "acks=0"),
        ("consumer-perf-test", "--socket-buffer-size 1", "--socket-buffer-size"),
    ):
        status, _, err = tool(cli, name, words)
        check(status == 1 and named in err and "ot supported" in err, f"{words}: {err}")


def active_segment(cli, broker):
    """Unlike Kafka's, this kafka-dump-log reads the segment that a running broker has preallocated."""
    cli.run("topic", "create", "active")
    cli.run("produce", "active", "-k", "k", data=b"v\n")

    def dumped():
        args = ["kafka-dump-log", "--print-data-log", "--files", ",".join(map(str, broker.segments("active")))]
        done = subprocess.run(args, executable=cli.program, capture_output=True, text=True, check=False, timeout=60)
        return done.returncode == 0 and "headerKeys: [] key: k payload: v\n" in done.stdout and "invalid" not in done.stdout

    wait_until(dumped, 60, "the record in its segment")


def run(ctx):
    broker = ctx.broker(CONFIG)
    cli = Cli(ctx, broker.bootstrap)
    for test in (transactions, quotas, habits, waiting, share_groups, dead_letter_topic, perf_tests, active_segment):
        ctx.results.run(f"tool_commands/{test.__name__.replace('_', '-')}", lambda t=test: t(cli, broker), ctx.logs)
    broker.stop()
    ctx.results.run("tool_commands/deletion-message", lambda: deletion_message(ctx))
