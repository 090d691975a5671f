"""Settings that people bring: files as guides, distributions and compose setups have them, and what one node makes of them.

The first line of each file in settings/ says what is right: it starts, it starts and serves clients, or it is refused, with
a part of the message.
"""

import os
import pathlib
import subprocess
import time

from lib import batch, wire
from lib.findings import bare_environment
from lib.results import check, same
from lib.wait import free_port, wait_until
from lib.zookeeper_server import Server

FILES = pathlib.Path(__file__).resolve().parent.parent / "settings"
SECRET = "not-a-secret"


def write_read_commit(host, port):
    """A record with acks=all to a topic that is made for it, and a group's offset."""
    with wire.Connection(host, port) as c:
        c.metadata(["made"], create=True)
        c.wait_for_leaders("made", 1)
        same(0, c.produce("made", 0, batch.encode([b"x"])).error, "error of Produce with acks=all")
        same(1, len(list(batch.batches(c.fetch("made", 0, 0).records))), "batches read")
        c.wait_for_coordinator("group")
        same([0], c.commit("group", "made", 1, 1), "errors of OffsetCommit")


def replicas_in_sync(ctx):
    """min.insync.replicas above the number of replicas: that number counts, for groups' offsets, too."""
    broker = ctx.broker({"min.insync.replicas": "2", "offsets.topic.replication.factor": "3"}, "isr")
    write_read_commit(broker.host, broker.port)
    broker.stop()


def large_records(ctx):
    """What a topic allows is taken on few reactors, and read on many, after a kill."""
    record = ctx.tmp / "record"
    record.write_bytes(os.urandom(1 << 20) * 30)
    broker = ctx.broker({"sluice.reactors": "1", "sluice.pool.bytes": str(64 << 20)}, "large")
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic("large", 1, {"max.message.bytes": "50000000"}), "error of CreateTopics")
        c.wait_for_leaders("large", 1)
    kcat = ["kcat", "-b", broker.bootstrap, "-t", "large", "-p", "0"]
    subprocess.run([*kcat, "-P", "-X", "message.max.bytes=50000000", str(record)], check=True, timeout=60)
    broker.kill()
    broker.config["sluice.reactors"] = broker.config["sluice.shards"] = "8"
    broker.start()
    read = [*kcat, "-C", "-o", "0", "-c", "1", "-D", ""]
    got = subprocess.run(read, stdout=subprocess.PIPE, check=True, timeout=60).stdout
    check(got == record.read_bytes(), f"{len(got)} bytes were read, other ones")
    broker.stop()


def cleaner_settings(ctx):
    """log.cleaner.* set of the cluster hold at once, and after a start."""
    broker = ctx.broker({"log.cleaner.backoff.ms": "3600000", "log.retention.check.interval.ms": "1000"}, "cleaner")
    config = {"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0.01"}

    def batches(c, topic):
        return len(list(batch.batches(c.fetch(topic, 0, 0).records)))

    def compacted(topic):
        """Writes one key in several segments, and waits for the older ones to go."""
        with wire.Connection(broker.host, broker.port) as c:
            same(0, c.create_topic(topic, 1, config), "error of CreateTopics")
            c.wait_for_leaders(topic, 1)
            for _ in range(6):
                same(0, c.produce(topic, 0, batch.encode([(b"k", b"x")])).error, "error of Produce")
                time.sleep(0.15)
            wait_until(lambda: batches(c, topic) < 6, 60, f"{topic} to be compacted")

    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.alter_config("", {"log.cleaner.backoff.ms": "100"}, kind=4), "error of IncrementalAlterConfigs")
    compacted("at-once")
    broker.stop()
    broker.start()
    compacted("after-a-start")
    broker.stop()


def prepare(ctx, sample):
    """The file with ports and paths of its own; returns what is right, its path and the port for clients."""
    directory = ctx.tmp / sample.stem
    directory.mkdir()
    (directory / "secrets").write_text(f"keystore.password={SECRET}\n")
    places = {"port": free_port(), "controller": free_port(), "other": free_port()}
    text = sample.read_text()
    for name, value in {**places, "zookeeper": free_port(), "data": directory / "data", "secrets": directory / "secrets"}.items():
        text = text.replace("{" + name + "}", str(value))
    path = directory / "server.properties"
    path.write_text(text)
    return text.splitlines()[0].removeprefix("# "), path, places["port"]


def command(ctx, path, *more):
    return [str(ctx.build / "sluiced"), "--config", str(path), *more]


def while_serving(command_line, log, port, env, look):
    """Starts a broker, calls `look` once it serves, stops it cleanly; returns what it logged."""
    with open(log, "wb") as out:
        proc = subprocess.Popen(command_line, stdin=subprocess.DEVNULL, stdout=out, stderr=out, env=env)
    try:
        wait_until(lambda: proc.poll() is not None or wire.answers_api_versions("127.0.0.1", port), 60, "the broker to serve")
        check(proc.poll() is None, f"the broker ended: {log.read_text()}")
        look()
        proc.terminate()
        same(0, proc.wait(60), f"exit status of {log.read_text()}")
    finally:
        if proc.poll() is None:
            proc.kill()
            proc.wait()
    return log.read_text()


def one_file(ctx, sample):
    right, path, port = prepare(ctx, sample)
    env = {**os.environ, "SETTINGS_RACK": "zone-b"}
    done = subprocess.run(
        command(ctx, path, "--print-config"), stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, env=env
    )
    check(SECRET not in done.stdout + done.stderr, "a secret is shown")
    if right.startswith("is refused: "):
        check(done.returncode == 2, f"it was not refused: {done.stderr}")
        check(right.removeprefix("is refused: ") in done.stderr, f"refused for another reason: {done.stderr}")
        return
    check(right in ("starts", "starts, serves"), f"the first line says {right!r}")
    same(0, done.returncode, f"exit status of --print-config: {done.stderr}")
    if right == "starts, serves":
        while_serving(command(ctx, path), path.with_name("log"), port, env, lambda: write_read_commit("127.0.0.1", port))


def with_variables(ctx, variables, port, look):
    directory = ctx.tmp / "environment"
    env = {**bare_environment(), "KAFKA_LOG_DIRS": str(directory), **variables}
    log = while_serving([str(ctx.build / "sluiced"), "--from-env"], ctx.tmp / "environment.log", port, env, look)
    return log, (directory / "meta.properties").read_text()


def told(host, port):
    """The address that a client is told who came by this one."""
    with wire.Connection(host, port) as c:
        return c.metadata().brokers[0][1:3]


def from_environment(ctx):
    """--from-env with the variables of a compose file."""
    port, other, zk = free_port(), free_port(), Server(ctx)
    variables = {
        "KAFKA_ZOOKEEPER_CONNECT": zk.address,
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT",
        "KAFKA_INTER_BROKER_LISTENER_NAME": "PLAINTEXT",
        "KAFKA_ADVERTISED_LISTENERS": f"PLAINTEXT://kafka:{other},PLAINTEXT_HOST://localhost:{port}",
        "CLUSTER_ID": "MkU3OEVBNTcwNTJENDM2Qk",
    }

    def look():
        same(("localhost", port), told("127.0.0.1", port), "the address told on one listener")
        same(("kafka", other), told("127.0.0.1", other), "the address told on the other")
        write_read_commit("127.0.0.1", port)

    with zk:
        zk.start()
        log, identity = with_variables(ctx, variables, port, look)
    check("Transitioning from RECOVERY to RUNNING" in log, "test libraries would wait for ever")
    check(f"cluster.id={variables['CLUSTER_ID']}" in identity, "another cluster.id")


def address_reached(ctx):
    """Without advertised.listeners each client is told the address by which it came."""
    port = free_port()

    def look():
        for host in ("127.0.0.1", "127.0.0.2"):
            same((host, port), told(host, port), "the address told")

    log, _ = with_variables(ctx, {"KAFKA_LISTENERS": f"PLAINTEXT://:{port}", "CLUSTER_ID": "another"}, port, look)
    check("KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://HOST" in log, "no word of the address that clients are told")
    check("keeps its cluster.id" in log, "no word of the other cluster.id")


def run(ctx):
    ctx.results.run("settings/min-insync-replicas", lambda: replicas_in_sync(ctx), ctx.logs)
    ctx.results.run("settings/cleaner", lambda: cleaner_settings(ctx), ctx.logs)
    if ctx.long:
        ctx.results.run("settings/large-records", lambda: large_records(ctx), ctx.logs)
    if ctx.upstream:
        return
    ctx.results.run("settings/from-environment", lambda: from_environment(ctx))
    ctx.results.run("settings/address-reached", lambda: address_reached(ctx))
    for sample in sorted(FILES.glob("*.properties")):
        ctx.results.run(f"settings/{sample.stem}", lambda s=sample: one_file(ctx, s))
