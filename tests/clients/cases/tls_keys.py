"""TLS 1.3 key updates, with a low limit. Java's clients before 3.0.2 disconnect if they are asked to update their own key."""

import random
import subprocess

from lib import certs, drivers, wire
from lib.jvm import SHORT_LIVED, java_command
from lib.results import check, same

LINES = "".join(f"{random.Random(i).randbytes(500).hex()}\n" for i in range(2000))
UPDATES_LEAST, CONNECTIONS_MOST = 8, 5
# The producer's class and option for a file, and the consumer's.
TOOLS = {
    "2.8.2": ("kafka.tools.ConsoleProducer", "--producer.config", "kafka.tools.ConsoleConsumer", "--consumer.config"),
    "current": ("org.apache.kafka.tools.ConsoleProducer", "--command-config", "org.apache.kafka.tools.consumer.ConsoleConsumer",
                "--command-config"),
}


def java(deps, *args, text=""):
    """A client hides a broken connection by opening another, so the JVM's own log has to show that they lasted."""
    command = java_command(deps, ["-Xmx192m", *SHORT_LIVED, "-Djavax.net.debug=ssl:handshake"], *map(str, args))
    done = subprocess.run(command, input=text, text=True, capture_output=True, timeout=180, check=False)
    same(0, done.returncode, f"exit status; {done.stderr[-2000:]}")
    updates, connections = done.stderr.count("Consuming KeyUpdate"), done.stderr.count("Consuming server Finished")
    check(updates >= UPDATES_LEAST and 0 < connections <= CONNECTIONS_MOST, f"{updates} key updates on {connections} connections")
    check("update_requested" not in done.stderr, "the client was asked to update its key")
    return done.stdout


def round_trip(ctx, broker, port, version):
    deps = ctx.deps if version == "current" else drivers.kafka(ctx.deps, version)
    producer, producer_file, consumer, consumer_file = TOOLS[version]
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic(version, 1), "error of CreateTopics")
        c.wait_for_leaders(version, 1)
    at, settings = ["--bootstrap-server", f"{broker.host}:{port}", "--topic", version], ctx.tmp / "client.properties"
    java(deps, producer, *at, producer_file, settings, "--max-partition-memory-bytes", 4096, text=LINES)
    read = java(deps, consumer, *at, consumer_file, settings, "--partition", 0, "--offset", 0, "--max-messages", 2000)
    check(read == LINES, f"it read {len(read)} bytes of {len(LINES)}, or other ones")


def run(ctx):
    if ctx.upstream:
        ctx.results.skip("tls_keys", "Kafka has no such setting")
        return
    ca = certs.Authority(ctx.tmp / "certificates")
    (ctx.tmp / "client.properties").write_text(f"security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={ca.crt}\n")
    broker = ctx.broker({"sluice.tls.key.update.bytes": 1024}, start=False)
    port = certs.add_listeners(broker, ca, {"SSL": {"ssl.client.auth": "none"}})["SSL"]
    broker.start()
    for version in TOOLS:
        ctx.results.run(f"tls_keys/java-{version}", lambda v=version: round_trip(ctx, broker, port, v), ctx.logs)
    ctx.results.run("tls_keys/clean-stop", broker.stop, ctx.logs)
