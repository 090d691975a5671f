"""Upstream's own smoke test of Kafka Streams with exactly_once_v2, while the broker and the application are killed.

Its driver writes 20,000 records in 90 seconds, and then holds every join, window and aggregate against them.
"""

from lib import drivers
from lib.results import check

from cases.streams import Application, make, trouble

TOPICS = "data echo max min min-suppressed min-raw dif sum sws-raw sws-suppressed cnt avg tagg fk".split()
SETTINGS = {
    "processing.guarantee": "exactly_once_v2",
    "commit.interval.ms": 300,
    "replication.factor": 1,
    "session.timeout.ms": 6000,
    "heartbeat.interval.ms": 1000,
}
KILLS = 5


def program(ctx, properties, command):
    app = Application(ctx, f"smoke-{command}", ("org.apache.kafka.streams.tests.StreamsSmokeTest", str(properties), command))
    app.command[app.command.index("-cp") + 1] += f":{ctx.deps}/smoke/*"
    app.command.insert(1, f"-Djava.io.tmpdir={ctx.tmp}")
    app.start()
    return app


def smoke(ctx):
    broker = ctx.broker({"group.initial.rebalance.delay.ms": 0})
    make(broker, dict.fromkeys(TOPICS, 2))
    properties = ctx.tmp / "smoke.properties"
    settings = {**SETTINGS, "bootstrap.servers": broker.bootstrap, "state.dir": ctx.tmp / "state"}
    properties.write_text("".join(f"{k}={v}\n" for k, v in settings.items()))
    driver, app = (program(ctx, properties, command) for command in ("run", "process"))
    try:
        kills = trouble(broker, [app], "echo", KILLS, done=lambda: "Echo records processed = 20000" in driver.log.read_text())
        driver.process.wait(900)
    finally:
        app.kill()
        driver.kill()
    lines = driver.log.read_text().splitlines()
    check("SUCCESS" in lines and "PROCESSED-MORE-THAN-GENERATED" not in lines, "\n".join(line[:300] for line in lines[-40:]))
    check(kills >= 2, "it was done before both the application and the broker were killed")
    ctx.results.say(f"      {kills} kills")


def run(ctx):
    drivers.install(ctx.deps, "smoke")
    ctx.results.run("streams-smoke/exactly-once", lambda: smoke(ctx), ctx.logs)
