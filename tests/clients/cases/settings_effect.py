"""Settings do what they say, or the broker warns of what is lost; and those of Kafka 3 keep their meaning."""

import json
import pathlib
import re
import socket
import subprocess
import time

from lib import batch, drivers, wire
from lib.broker import LONG_SESSION, Upstream
from lib.dynamic import BROKER, GROUP, HOUR, TOPIC, now_ms
from lib.findings import bare_environment
from lib.results import check, same
from lib.spec import Apis, Caller
from lib.wait import free_port, wait_until

from .settings import told, while_serving, write_read_commit

INVALID_TIMESTAMP, INVALID_REPLICATION_FACTOR, INVALID_CONFIG, INVALID_REQUEST = 32, 38, 40, 42
OF_TOPIC, STATIC = 1, 4  # sources of a config
UNSUPPORTED = {
    "client.quota.callback.class": "com.example.Quotas",
    "metric.reporters": "com.example.Reporter",
    "group.streams.assignors": "com.example.Tasks",
    "group.streams.topology.description.plugin.class": "com.example.Topologies",
    "message.max.bytes": 200_000_000,
}
CONFIG = {
    **UNSUPPORTED,
    "leader.replication.throttled.rate": 5000,
    "listener.name.plaintext.max.connections": 500,
    "log.message.timestamp.difference.max.ms": 2**63 - 1,
    "socket.send.buffer.bytes": 150_000,
    "socket.receive.buffer.bytes": 2**31 - 1,
}
KAFKA_3 = {
    "segment.bytes": "100000",
    "message.format.version": "2.8-IV1",
    "message.timestamp.difference.max.ms": str(3 * HOUR),
    "message.downconversion.enable": "false",
}


def call(ctx, broker, api, version, request):
    caller = Caller(ctx.apis, broker.host, broker.port)
    try:
        return caller.call(api, version, request)
    finally:
        caller.close()


def describe(ctx, broker, kind, name):
    got = call(ctx, broker, "DescribeConfigs", 4, {"Resources": [{"ResourceType": kind, "ResourceName": name, "ConfigurationKeys": None}]})
    return {c["Name"]: c for c in got["Results"][0]["Configs"]}


def own_configs(ctx, broker, topic):
    return {name: c["Value"] for name, c in describe(ctx, broker, TOPIC, topic).items() if c["ConfigSource"] == OF_TOPIC}


def warnings(ctx, broker):
    """In the log and by `sluice doctor`, whose exit status they do not change."""
    dynamic = {"transaction.partition.verification.enable": "false", "principal.builder.class": "com.example.Principals"}
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.alter_config("1", dynamic, BROKER), "error of IncrementalAlterConfigs")
    done = subprocess.run([ctx.build / "sluice", "doctor", "-b", broker.bootstrap, "--json"], capture_output=True, text=True, check=True)
    rows = [json.loads(line) for line in done.stdout.splitlines()]
    found = [row["finding"] for row in rows if row["check"] == "setting" and row["result"] == "warning"]
    same(sorted({**UNSUPPORTED, **dynamic}), sorted(text.split(":")[0] for text in found), "keys in the doctor's warnings")
    for text in found:
        wait_until(lambda t=text: re.search(f"WARN .*{re.escape(t)}", broker.log_path.read_text()), 60, f"{text!r} in the log")
    write_read_commit(broker.host, broker.port)


def policies(ctx):
    """Controllers enforce them, so a node without that role only warns."""
    alone = ctx.broker({}, "policies", start=False).command()
    roles = ("process.roles=broker", "controller.listener.names=CONTROLLER", "controller.quorum.voters=2@127.0.0.1:9093")
    only_broker = [*alone, *(word for setting in roles for word in ("--set", setting))]

    def printed(command, setting):
        done = subprocess.run([*command, "--set", setting, "--print-config"], capture_output=True, text=True, check=False, timeout=60)
        return done.returncode != 0, setting.split("=")[0] in done.stderr and "do not run" in done.stderr

    for key in ("create.topic.policy.class.name", "alter.config.policy.class.name"):
        same((True, True), printed(alone, f"{key}=com.example.Policy"), f"whether a controller refuses {key}, and says why")
        same((False, True), printed(only_broker, f"{key}=com.example.Policy"), f"whether a broker refuses {key}, and warns")
        same((False, False), printed(alone, f"{key}="), f"whether an empty {key} is refused, and warned of")


def described(ctx, broker):
    got = describe(ctx, broker, BROKER, "1")
    rate, limit = got["leader.replication.throttled.rate"], got["listener.name.plaintext.max.connections"]
    same(("5000", STATIC, False), (rate["Value"], rate["ConfigSource"], rate["ReadOnly"]), "the throttle rate")
    same(("500", STATIC), (limit["Value"], limit["ConfigSource"]), "the listener's limit")
    check(re.fullmatch(r"\d\.\d-IV\d", got["inter.broker.protocol.version"]["Value"]), "no version for tools of Kafka 3")
    check(not {"follower.replication.throttled.rate", "log.message.format.version"} & got.keys(), "keys that Kafka 4 does not list")


def socket_buffers(broker):
    """The kernel doubles a size that is set. One above its limit would only turn automatic tuning off."""
    with wire.Connection(broker.host, broker.port) as c:
        c.api_versions()
        peer = ["sport", "=", f":{broker.port}", "and", "dport", "=", f":{c.sock.getsockname()[1]}"]
        memory = subprocess.run(["ss", "-tmnH", *peer], capture_output=True, text=True, check=True).stdout
    with socket.socket() as fresh:
        untouched = fresh.getsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF)
    same((str(untouched), "300000"), re.search(r"rb(\d+),.*tb(\d+),", memory).groups(), "receive and send buffer")
    check("socket.receive.buffer.bytes=2147483647 is above net.core.rmem_max" in broker.log_path.read_text(), "no warning")


def write_segments(c, topic):
    for _ in range(6):
        same(0, c.produce(topic, 0, batch.encode([bytes(40_000)])).error, "error of Produce")


def kafka_3_topic(ctx, broker):
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic("old", 1, KAFKA_3), "error of CreateTopics")
        c.wait_for_leaders("old", 1)
        same(KAFKA_3, own_configs(ctx, broker, "old"), "the topic's configs")
        write_segments(c, "old")
        wait_until(lambda: len(broker.segments("old")) == 3, 60, "three segments")
        errors = [c.produce("old", 0, batch.encode([b"x"], timestamp=now_ms() + h * HOUR)).error for h in (2, 4, -4)]
        same([0, INVALID_TIMESTAMP, INVALID_TIMESTAMP], errors, "errors of records 2, 4 and -4 hours ahead")
        want = dict(KAFKA_3)
        for key, value in (("retention.ms", "-1"), ("segment.bytes", "14"), ("segment.bytes", "1048576"), ("segment.bytes", "99"),
                           ("segment.bytes", None)):
            same(0, c.alter_config("old", {key: value}), f"error of {key}={value}")
            want = {k: v for k, v in {**want, key: value}.items() if v}
            same(want, own_configs(ctx, broker, "old"), f"the topic's configs after {key}={value}")
        tiny = {"internal.segment.bytes": "1024"}
        same(0, c.create_topic("tiny", 1, tiny), "error of CreateTopics")
        c.wait_for_leaders("tiny", 1)
        same(tiny, own_configs(ctx, broker, "tiny"), "an internal key that was set as such")
        write_segments(c, "old")
        same(3, len(broker.segments("old")), "segments after the limit was removed")
        same(INVALID_CONFIG, c.alter_config("old", {"segment.bytes": 13}), "error of a segment that Kafka 3 rejects")
        c.metadata(["ahead"], create=True)
        c.wait_for_leaders("ahead", 1)
        same(0, c.produce("ahead", 0, batch.encode([b"x"], timestamp=now_ms() + 2 * HOUR)).error, "error under the broker's key")


def cordons(ctx, broker):
    by_hand = {"Name": "by-hand", "NumPartitions": -1, "ReplicationFactor": -1, "Assignments": [{"PartitionIndex": 0, "BrokerIds": [1]}]}
    with wire.Connection(broker.host, broker.port) as c:
        for wrong in ("/not/in/log.dirs", f"*,{broker.data}"):
            same(INVALID_REQUEST, c.alter_config("1", {"cordoned.log.dirs": wrong}, BROKER), f"error of {wrong}")
        for everything in ("*", f"{broker.data}/"):
            same(0, c.alter_config("1", {"cordoned.log.dirs": everything}, BROKER), f"error of {everything}")
            same(INVALID_REPLICATION_FACTOR, c.create_topic("nowhere", 1), "error of CreateTopics")
        same(0, call(ctx, broker, "CreateTopics", 7, {"Topics": [by_hand]})["Topics"][0]["ErrorCode"], "error of a manual assignment")
        c.wait_for_leaders("by-hand", 1)
        same(0, c.alter_config("1", {"cordoned.log.dirs": None}, BROKER), "error of the removal")
        same(0, c.create_topic("somewhere", 1), "error of CreateTopics")


def kafka_2_addresses(ctx):
    port = free_port()
    variables = {"KAFKA_HOST_NAME": "127.0.0.1", "KAFKA_PORT": str(port), "KAFKA_ADVERTISED_HOST_NAME": "localhost"}
    env = {**bare_environment(), "KAFKA_LOG_DIRS": str(ctx.tmp / "addresses"), **variables}

    def look():
        same(("localhost", port), told("127.0.0.1", port), "the advertised address")
        with wire.Connection("127.0.0.1", port) as c:
            resource = {"ResourceType": BROKER, "ResourceName": "1", "ConfigurationKeys": ["broker.id"]}
            api = ctx.apis["DescribeConfigs"]
            got = api.response.decode(2, c.call(api.key, 2, api.request.encode(2, {"Resources": [resource]})).data[4:])
        same("1", got["Results"][0]["Configs"][0]["Value"], "broker.id of a broker that sets no id")

    while_serving([str(ctx.build / "sluiced"), "--from-env"], ctx.tmp / "addresses.log", port, env, look)


def passes_to_kafka(ctx):
    """Kafka 4 opens a directory with Kafka 3's settings in it, and keeps the small segments."""
    ours = ctx.broker({}, "handed-over")
    with wire.Connection(ours.host, ours.port) as c:
        same(0, c.create_topic("old", 1, KAFKA_3), "error of CreateTopics")
        c.wait_for_leaders("old", 1)
        write_segments(c, "old")
        defaults = {"log.segment.bytes": 100_000, "log.message.timestamp.difference.max.ms": HOUR, "log.message.format.version": "2.8"}
        same(0, c.alter_config("", defaults, BROKER), "error of the cluster's defaults")
    ours.stop()
    kafka = Upstream(ctx.build, ctx.deps, ours.dir, LONG_SESSION)
    ctx.brokers.append(kafka)
    kafka.start()
    with wire.Connection(kafka.host, kafka.port) as c:
        c.wait_for_leaders("old", 1)
        write_segments(c, "old")
        same(6, len(kafka.segments("old")), "segments")
        same(0, c.alter_config("old", {"retention.ms": -1}), "error of a change by Kafka")
    kafka.stop()


def passes_to_kafka_4_3(ctx):
    """It opens a directory with the keys of Kafka 4.4 in it, and drops them."""
    ours, kept = ctx.broker({}, "newer-keys"), {"retention.ms": str(HOUR)}
    newer = {"remote.copy.lag.ms": 1000, "max.decompressed.message.bytes": 1000, "errors.deadletterqueue.group.enable": "true"}
    with wire.Connection(ours.host, ours.port) as c:
        same(0, c.create_topic("made", 1, kept | newer), "error of CreateTopics")
        same(0, c.alter_config("group", {"errors.deadletterqueue.topic.name": "dlq.made"}, GROUP), "error of the group's settings")
        same(0, c.alter_config("", {"log.remote.copy.lag.ms": 1000}, BROKER), "error of the cluster's defaults")
    ours.stop()
    kafka = Upstream(ctx.build, drivers.kafka(ctx.deps, "4.3.1"), ours.dir, LONG_SESSION)
    ctx.brokers.append(kafka)
    kafka.start()
    with wire.Connection(kafka.host, kafka.port) as c:
        c.wait_for_leaders("made", 1)
        same(kept, own_configs(ctx, kafka, "made"), "the topic's settings in Kafka 4.3")
        same(0, c.alter_config("made", {"retention.ms": -1}), "error of changing the topic")
        same(0, c.alter_config("group", {"share.auto.offset.reset": "earliest"}, GROUP), "error of changing the group")
    kafka.stop()


def serves_and_rests(broker):
    """A time that wraps around makes a timer fire at once, again and again. Then the process never sleeps."""

    def is_asleep():
        return all(task.read_text().rpartition(")")[2].split()[0] == "S" for task in tasks)

    broker.start()
    write_read_commit(broker.host, broker.port)
    tasks = [task for task in pathlib.Path(f"/proc/{broker.pid}/task").glob("*/stat") if "iou-" not in task.read_text()]
    wait_until(lambda: all(is_asleep() and not time.sleep(0.01) for _ in range(10)), 60, "the broker to be idle")
    broker.stop()


def never_as_a_number(ctx):
    keys = ("log.cleaner.backoff.ms", "log.retention.check.interval.ms", "offsets.retention.check.interval.ms", "connections.max.idle.ms")
    serves_and_rests(ctx.broker({**dict.fromkeys(keys, 2**63 - 1), "offsets.topic.num.partitions": 1}, "never", start=False))


def largest_values(ctx):
    """The broker serves with each of Kafka's numeric keys at its upper bound, unless that contradicts another key."""
    page = subprocess.run([ctx.build / "sluice", "docs", "config"], capture_output=True, text=True, check=True).stdout
    rows = re.findall(r"^\| `([^`]+)` \| (short|int|long) \| [^|]* \| (?:between \S+ and (\d+))?[^|]* \|", page, re.M)
    fixed_at_creation = ("num.partitions", "node.id", "broker.id")  # memory grows with the first; the others name the directory
    for key, kind, most in rows:
        if key.startswith("sluice.") or key.endswith(fixed_at_creation):
            continue
        value = most or {"short": 2**15, "int": 2**31, "long": 2**63}[kind] - 1
        broker = ctx.broker({"offsets.topic.num.partitions": 1, "sluice.journal.file.bytes": 1 << 20, key: value}, "largest", start=False)
        refusal = subprocess.run([*broker.command(), "--print-config"], capture_output=True, text=True, check=False).stderr
        if "must not exceed" not in refusal:
            ctx.results.run(f"settings/largest/{key}", lambda b=broker: serves_and_rests(b), ctx.logs)
        check(not broker.findings(), f"{key}={value}: {broker.findings()}")
        broker.destroy()
        ctx.brokers.remove(broker)


def run(ctx):
    if ctx.upstream:
        return
    ctx.apis = Apis(ctx.deps / "jars")
    broker = ctx.broker(CONFIG)
    for test in (warnings, described, kafka_3_topic, cordons):
        ctx.results.run(f"settings/{test.__name__.replace('_', '-')}", lambda t=test: t(ctx, broker), ctx.logs)
    ctx.results.run("settings/socket-buffers", lambda: socket_buffers(broker), ctx.logs)
    broker.stop()
    ctx.results.run("settings/policies", lambda: policies(ctx))
    ctx.results.run("settings/kafka-2-addresses", lambda: kafka_2_addresses(ctx))
    ctx.results.run("settings/never-as-a-number", lambda: never_as_a_number(ctx), ctx.logs)
    if ctx.long:
        ctx.results.run("settings/passes-to-kafka", lambda: passes_to_kafka(ctx), ctx.logs)
        ctx.results.run("settings/passes-to-kafka-4.3", lambda: passes_to_kafka_4_3(ctx), ctx.logs)
        largest_values(ctx)
