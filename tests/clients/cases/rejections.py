"""Every error of Produce is in the broker's log with its topic, client and cause. clustered/rejections.py has those of a cluster."""

import contextlib
import itertools
import os
import pathlib
import re
import resource
import subprocess
import threading
import time

from cases.cli import Cli
from cases.metrics import get, series
from cases.tiered_starts import outage
from cases.tiered_tools import SMALL
from lib import batch, logins, rights, tiering, wire
from lib.results import check, same
from lib.spec import Caller
from lib.wait import free_port, wait_until

ROOT = pathlib.Path(__file__).resolve().parents[3]
CODES = {name: int(code) for code, name in re.findall(r"X\((-?\d+), (\w+),", (ROOT / "engine/base/kerr_table.h").read_text())}
# The files whose errors can reach a response of Produce.
SOURCES = """net/api/00_produce.c net/cluster/txn_verify.c net/produce/prevalidate.c engine/batch/validate*.c engine/batch/convert.c
    engine/shard/append.c engine/shard/produce/a[cp]*.c engine/shard/background.c engine/shard/produce/resends.c
    engine/log/format/producer_state.c engine/coord/txn/entry.c"""
IN_A_CLUSTER = {"NOT_LEADER_OR_FOLLOWER", "NOT_ENOUGH_REPLICAS", "REQUEST_TIMED_OUT", "CONCURRENT_TRANSACTIONS"}
NEVER_SENT = {
    "NONE",
    "DUPLICATE_SEQUENCE_NUMBER",  # a success
    "PRODUCER_FENCED",  # becomes INVALID_PRODUCER_EPOCH
    "COORDINATOR_NOT_AVAILABLE",  # becomes NOT_ENOUGH_REPLICAS
    "TRANSACTION_COORDINATOR_FENCED",  # of markers
    "OFFSET_OUT_OF_RANGE",  # of the conditional append
    "OPERATION_NOT_ATTEMPTED",  # of AddPartitionsToTxn
}
QUOTED = r'"[ !#-~]*"'
LINE = re.compile(
    rf"\S+ (?P<level>INFO|WARN) +net produce rejected error=(?P<error>\w+) cause=(?P<cause>{QUOTED}) "
    rf"topic(?:_id)?=(?P<topic>{QUOTED}|[\w-]{{22}}) partition=-?\d+ bytes=\d+ client_id=(?P<client>{QUOTED}) "
    rf"user=(?P<user>{QUOTED}) address=127\.0\.0\.1 suppressed=\d+"
)
TRANSACTIONAL, ZSTD = 0x10, 4
ABSENT_ID = "YWJzZW50LXRvcGljLWlkMQ"
BURST, ROUND_S = 32, 5


def lines(broker):
    """The fields of the lines about rejections. One that does not have their form is a failure."""
    text = broker.log_path.read_text(errors="replace")
    found = [(line, LINE.fullmatch(line)) for line in text[: text.rfind("\n")].split("\n") if "produce rejected" in line]
    same([], [line for line, m in found if not m], "malformed lines")
    return [{k: v.strip('"') for k, v in m.groupdict().items()} for _, m in found]


def logged(broker, client, error):
    def mine():
        return [line for line in lines(broker) if (line["client"], line["error"]) == (client, error)]

    return wait_until(mine, 60, f"{error} of {client} in the log")[0]


def produce(caller, topic, records, version=7, partition=0, **fields):
    data = [{"Name": topic, "TopicId": ABSENT_ID, "PartitionData": [{"Index": partition, "Records": records}]}]
    response = caller.call("Produce", version, {"Acks": -1, "TimeoutMs": 30000, "TopicData": data, **fields})
    return response["Responses"][0]["PartitionResponses"][0]["ErrorCode"]


def expect(broker, caller, error, level, cause, topic, *request, **fields):
    same(CODES[error], produce(caller, topic, *request, **fields), f"the code for {error}")
    line = logged(broker, caller.client_id, error)
    same((level, topic), (line["level"], line["topic"]), f"level and topic of {error}")
    check(cause in line["cause"], f"the cause in {line}")
    return line


def start(ctx, name, config=None):
    config = {"sluice.metrics.listener": f"127.0.0.1:{free_port()}", "sluice.reactors": 1, **(config or {})}
    return logins.secured(ctx, {"USERS": "SASL_PLAINTEXT"}, rights.CONFIG | config, name)


def create(broker, topics):
    with wire.Connection(broker.host, broker.port) as c:
        for name, config in topics.items():
            same(0, c.create_topic(name, 1, config), f"error of CreateTopics for {name}")
            c.wait_for_leaders(name, 1)


def connect(broker, client):
    return contextlib.closing(Caller(logins.apis(broker.deps), broker.host, broker.port, client))


def table(broker):
    """Rows of error, level, words of the cause, topic, records, and what else the request has."""
    with wire.Connection(broker.host, broker.port) as c:

        def transactional_id():
            c.call(10, 1, wire.string("txn") + b"\1")  # FindCoordinator creates the topic
            return not (got := c.init_producer_id("txn"))[0] and got

        _, pid, epoch = wait_until(transactional_id, 60, "a producer id")
        same(0, c.produce("plain", 0, batch.encode([b"x"], pid=7, epoch=5, sequence=0)).error, "error of Produce")
    good, ahead = batch.encode([b"x"]), int(time.time() * 1000) + 2 * 3600_000
    txn = batch.encode([b"x"], pid=pid, epoch=epoch, sequence=0, attributes=TRANSACTIONAL)
    return [
        ("INVALID_TIMESTAMP", "WARN", f"timestamp {ahead}", "plain", batch.encode([b"x"], timestamp=ahead), {}),
        ("INVALID_RECORD", "WARN", "key", "compacted", good, {}),
        ("INVALID_RECORD", "WARN", "null", "plain", None, {}),
        ("MESSAGE_TOO_LARGE", "WARN", "max.message.bytes", "small", batch.encode([bytes(900)] * 2), {}),
        ("MESSAGE_TOO_LARGE", "WARN", "max.message.bytes", "small", batch.encode([bytes(2000)]), {}),
        ("RECORD_LIST_TOO_LARGE", "WARN", "segment", "short", batch.encode([bytes(1 << 20)]), {}),
        ("CORRUPT_MESSAGE", "WARN", "CRC", "plain", batch.encode([b"x"], crc=1), {}),
        ("UNKNOWN_SERVER_ERROR", "WARN", "codec", "plain", batch.encode([b"x"], attributes=7), {}),
        ("UNSUPPORTED_COMPRESSION_TYPE", "WARN", "zstd", "plain", batch.encode([b"x"], attributes=ZSTD), {"version": 6}),
        ("INVALID_REQUIRED_ACKS", "WARN", "acks", "plain", good, {"Acks": 2}),
        ("INVALID_TOPIC_EXCEPTION", "WARN", "internal", "__transaction_state", good, {}),
        ("POLICY_VIOLATION", "WARN", "mirror", "mirrored", good, {}),
        ("UNKNOWN_TOPIC_OR_PARTITION", "INFO", "does not exist", "absent", good, {}),
        ("UNKNOWN_TOPIC_OR_PARTITION", "INFO", "no such partition", "plain", good, {"partition": 9}),
        ("UNKNOWN_TOPIC_ID", "INFO", "topic id", ABSENT_ID, good, {"version": 13}),
        ("OUT_OF_ORDER_SEQUENCE_NUMBER", "INFO", "sequence", "plain", batch.encode([b"x"], pid=7, epoch=5, sequence=9), {}),
        ("INVALID_PRODUCER_EPOCH", "INFO", "epoch", "plain", batch.encode([b"x"], pid=7, epoch=4, sequence=1), {}),
        ("INVALID_TXN_STATE", "WARN", "not added", "plain", txn, {"TransactionalId": "txn"}),
        ("TRANSACTION_ABORTABLE", "WARN", "abort", "plain", txn, {"TransactionalId": "txn", "version": 11}),
        ("INVALID_PRODUCER_ID_MAPPING", "WARN", "producer id", "plain", txn, {"TransactionalId": "other"}),
        ("TRANSACTIONAL_ID_AUTHORIZATION_FAILED", "WARN", "no transactional id", "plain", txn, {"TransactionalId": None}),
    ]


def every_code(ctx):
    broker = start(ctx, "codes")
    topics = {"plain": {}, "compacted": {"cleanup.policy": "compact"}, "small": {"max.message.bytes": 1000}}
    create(broker, topics | {"short": {"segment.bytes": 1 << 20, "max.message.bytes": 2 << 20}, "mirrored": {"sluice.mirror": "true"}})
    rows = table(broker)
    for i, (error, level, cause, topic, records, fields) in enumerate(rows):
        with connect(broker, f"client-{i}") as caller:
            expect(broker, caller, error, level, cause, topic, records, **fields)
    with connect(broker, "splitter") as caller:
        caller.call("ApiVersions", 3, {"ClientSoftwareName": "apache-kafka-java", "ClientSoftwareVersion": "4.4.0"})
        expect(broker, caller, "MESSAGE_TOO_LARGE", "INFO", "max.message.bytes", "small", batch.encode([bytes(900)] * 2))
    bob = logins.Session(broker, "USERS")
    bob.plain("bob")
    same("bob", expect(broker, bob, "TOPIC_AUTHORIZATION_FAILED", "WARN", "Write", "plain", batch.encode([b"x"]))["user"], "the user")
    tested = {row[0] for row in rows} | {"TOPIC_AUTHORIZATION_FAILED", "KAFKA_STORAGE_ERROR"} | IN_A_CLUSTER
    named = {name for pattern in SOURCES.split() for f in ROOT.glob(pattern) for name in re.findall(r"KERR_(\w+)", f.read_text())}
    same(set(), tested ^ (named - NEVER_SENT), "codes that only the sources have, or only the tests")
    cli = Cli(ctx, broker.bootstrap)
    (row,) = wait_until(lambda: [r for r in cli.rows("doctor", "--timeout=60s") if r["check"] == "rejected records"], 60, "doctor")
    check(row["result"] == "warning" and "produce rejected" in row["finding"], f"doctor's row is {row}")
    same("healthy", cli.rows("status", "--timeout=60s")[0]["health"], "the health after clients' mistakes")
    broker.stop()


def rejected_bytes(ctx):
    broker, large = start(ctx, "bytes"), batch.encode([bytes(2000)])
    create(broker, {"small": {"max.message.bytes": 1000}, "plain": {}})
    with connect(broker, "shipper") as caller:
        same([10, 10, 0, 3], [produce(caller, t, large) for t in ("small", "small", "plain", 'absent"} 1')], "errors of Produce")
    found = series(broker.config["sluice.metrics.listener"])
    name = "kafka_server_brokertopicmetrics_bytesrejected_total"
    same({"small": 2 * len(large), "plain": 0}, {k[1][1]: v for k, v in found.items() if k[0] == name}, "rejected bytes by topic")
    broker.stop()


def text_stays_text(ctx):
    broker = start(ctx, "text")
    forged = 'x" user="root\n2030-01-01T00:00:00Z ERROR \x1b[2J\u202e\\'
    for client, topic in ((forged, forged), ("\n" * 30000, "\t" * 30000)):
        with connect(broker, client) as caller:
            same(3, produce(caller, topic, batch.encode([b"x"])), "error of Produce")
    short, long = wait_until(lambda: len(found := lines(broker)) == 2 and found, 60, "two lines")
    same([forged.encode()] * 2, [short[k].encode().decode("unicode_escape").encode("latin-1") for k in ("client", "topic")], "names")
    check(long["user"] == "ANONYMOUS" and long["topic"].endswith("..."), f"the line with long names is {long}")
    broker.stop()


def flood(ctx):
    """The noisy client has the other's address and user, and a new client id in every request."""
    broker, stop, sent = start(ctx, "flood"), threading.Event(), [0]
    create(broker, {"compacted": {"cleanup.policy": "compact"}})
    records, began = batch.encode([b"no key"]), time.monotonic()

    def noisy():
        with wire.Connection(broker.host, broker.port) as c:
            while not stop.wait(0.001):
                c.client_id = f"noisy-{sent[0]}"
                sent[0] += bool(c.produce("compacted", 0, records).error)

    thread = threading.Thread(target=noisy)
    thread.start()
    try:
        wait_until(lambda: sent[0] > 20 * BURST, 60, "the flood")
        with connect(broker, "quiet") as caller:
            expect(broker, caller, "INVALID_RECORD", "WARN", "key", "compacted", records)
    finally:
        stop.set()
        thread.join()
    count = len(lines(broker))
    check(count <= BURST + 1 + (time.monotonic() - began) / ROUND_S, f"{count} lines for {sent[0]} rejections")
    broker.stop()


def verdicts(ctx, broker, status, words, health):
    """Waits until `status` and `doctor` both end so, with these words."""

    def holds(command):
        code, out = run_check(ctx, broker, command)
        return code == status and words in out and out

    check(f'"health":"{health}"' in wait_until(lambda: holds("status"), 90, f"status to exit with {status}: {words}"), "the health")
    wait_until(lambda: holds("doctor"), 60, f"doctor to exit with {status}: {words}")


def run_check(ctx, broker, command):
    done = subprocess.run([ctx.build / "sluice", command, "-b", broker.bootstrap, "--json"], capture_output=True, text=True, check=False)
    return done.returncode, done.stdout


def refuses(ctx, broker, words):
    """The checks fail and say why. The probes of Kubernetes do not, since consumers and deletions still need the broker."""
    verdicts(ctx, broker, 1, words, "unavailable")
    same(0, run_check(ctx, broker, "ready")[0], "exit status of `sluice ready`")
    if listener := broker.config.get("sluice.metrics.listener"):
        same([200] * 3, [get(listener, page)[0] for page in ("/healthz", "/readyz", "/insyncz")], "the probes")
        check(re.search(r"^sluice_refusing_partitions [1-9]", get(listener, "/metrics")[1], re.M), "the gauge is 0")


def recovers(ctx, broker):
    verdicts(ctx, broker, 0, "", "healthy")


def file_size_limit(ctx):
    """No measurement of free space shows this cause."""
    broker, records = start(ctx, "fsize", {"sluice.journal.file.bytes": 2 << 20}), batch.encode([os.urandom(200_000)])
    create(broker, {"grows": {}})
    before = resource.prlimit(broker.pid, resource.RLIMIT_FSIZE)
    resource.prlimit(broker.pid, resource.RLIMIT_FSIZE, (4 << 20, before[1]))
    with connect(broker, "writer") as caller:
        wait_until(lambda: produce(caller, "grows", records), 90, "a refusal", max_step=0.005)
        refuses(ctx, broker, "refuses writes to 1 partition (grows-0)")
        line = logged(broker, "writer", "KAFKA_STORAGE_ERROR")
        check((line["level"], line["topic"]) == ("WARN", "grows") and "ulimit -f" in line["cause"], f"the line is {line}")
        check('"unwritable":1' in run_check(ctx, broker, "status")[1], "status counts no unwritable partition")
        resource.prlimit(broker.pid, resource.RLIMIT_FSIZE, before)
        wait_until(lambda: not produce(caller, "grows", records), 60, "writes to succeed")
    recovers(ctx, broker)
    broker.stop()


def unopened(ctx):
    broker = start(ctx, "unopened")
    (broker.data / "blocked-0").symlink_to("nowhere")
    with wire.Connection(broker.host, broker.port) as c:
        check(c.create_topic("blocked", 1), "a partition without a directory was created")
        refuses(ctx, broker, "(blocked-0): the log cannot be created")
        (broker.data / "blocked-0").unlink()
        recovers(ctx, broker)
        same(0, c.produce("blocked", 0, batch.encode([b"x"])).error, "error of Produce")
    broker.stop()


def producer_limit(ctx):
    broker, pids = start(ctx, "producers", {"sluice.producer.entries.max": 20}), itertools.count(1)
    create(broker, {"crowded": {}})
    with wire.Connection(broker.host, broker.port) as c:

        def new_producer():
            return c.produce("crowded", 0, batch.encode([b"x"], pid=next(pids), epoch=0, sequence=0)).error

        wait_until(new_producer, 60, "a refusal", max_step=0.005)
        _, out = wait_until(lambda: new_producer() and (got := run_check(ctx, broker, "status"))[0] and got, 60, "status to fail")
        check("too many producers" in out, out)
        same(0, c.alter_config("", {"sluice.producer.entries.max": 10**6}, kind=4), "error of IncrementalAlterConfigs")
    recovers(ctx, broker)
    broker.stop()


def remote_store(ctx):
    """An empty tiered log first has to learn where its remote records end."""
    store = tiering.Directory(ctx.tmp / "store")
    broker = ctx.broker(tiering.config(store), name="tiered")
    tiering.create(broker, "t", 1, SMALL)
    tiering.fill(broker, "t", 2)
    tiering.wait_remote(broker, "t")
    broker.stop()
    for file in (broker.data / "t-0").glob("0*"):
        file.unlink()
    with outage(store):
        broker.start()
        with wire.Connection(broker.host, broker.port) as c:
            same(CODES["NOT_LEADER_OR_FOLLOWER"], c.produce("t", 0, batch.encode([b"x"])).error, "error of Produce")
        refuses(ctx, broker, "waits for the remote store")
    wait_until(lambda: run_check(ctx, broker, "status")[0] == 0, 90, "status to succeed")
    broker.stop()


def run(ctx):
    if ctx.upstream:
        return
    slow = [producer_limit, remote_store] if ctx.long else []
    for test in [every_code, rejected_bytes, text_stays_text, flood, file_size_limit, unopened, *slow]:
        ctx.results.run(f"rejections/{test.__name__}", lambda t=test: t(ctx), ctx.logs)
