"""Commands say what a change of settings will destroy. They ask on a terminal; cli_scripts.py has what a script gets."""

import os
import re
import subprocess
import time

from cases.cli import Cli
from lib import batch, logins, tiering, wire
from lib.results import check, same
from lib.wait import free_port, wait_until

HOUR = 3600_000
OFFSETS = "__consumer_offsets"
PATIENT = ("--timeout", "60s")  # a crowded test machine can exceed the two seconds of a count


def answered(cli, answer, *args):
    """The exit status of a command on a terminal at which `answer` is typed."""
    keyboard, terminal = os.openpty()
    with open(keyboard, "wb", 0) as keys, open(terminal, "rb") as tty:
        keys.write(answer + b"\n")
        command = [cli.program, *map(str, args), *PATIENT]
        return subprocess.run(command, env=cli.env, stdin=tty, stderr=tty, stdout=subprocess.DEVNULL, check=False, timeout=60).returncode


def warning(cli, *args):
    return cli.run(*args, "--yes", *PATIENT)[1]


def setting(cli, topic, key):
    return cli.text("config", "get", "topic", topic, key, "-q").strip()


def change(cli, topic, **settings):
    """Returns the warnings, once the broker shows the settings."""
    pairs = {key.replace("_", "."): str(value) for key, value in settings.items()}
    said = warning(cli, "topic", "alter", topic, *(f"{key}={value}" for key, value in pairs.items()))
    wait_until(lambda: all(setting(cli, topic, key) == value for key, value in pairs.items()), 60, f"{pairs} of {topic}")
    return said


def fill(cli, broker, topic, *options):
    """Each of two partitions gets ten records for each of the ages 9.5 h, 8.5 h and so on to 0.5 h."""
    cli.run("topic", "create", topic, "-p", 2, *options)
    with wire.Connection(broker.host, broker.port, 60) as c:
        c.wait_for_leaders(topic, 2)
        for hours in range(10, 0, -1):
            records = batch.encode([(b"k", bytes(1000))] * 10, timestamp=int(time.time() * 1000) - hours * HOUR + HOUR // 2)
            same([0, 0], [c.produce(topic, p, records).error for p in range(2)], "errors of Produce")


def shorter_time(cli, broker):
    fill(cli, broker, "aged", "-c", "retention.ms=-1")
    same(1, answered(cli, b"n", "topic", "alter", "aged", "retention.ms=7", "-p", 3), "exit status after a no")
    same(1, answered(cli, b"n", "config", "set", "topic", "aged", "retention.ms=7"), "exit status of config set after a no")
    same(("-1", 2), (setting(cli, "aged", "retention.ms"), cli.rows("topic", "list", "aged")[0]["partitions"]), "the topic after a no")
    same(0, answered(cli, b"n", "topic", "alter", "aged", "retention.ms=11h"), "exit status of a change that expires nothing")
    check("retention.ms=25200000 expires 60 of the 200 records of aged" in (said := change(cli, "aged", retention_ms=7 * HOUR)), said)
    same("", change(cli, "aged", retention_ms=8 * HOUR), "warnings of a longer retention")
    check("expires 200 of the 200" in (said := change(cli, "aged", retention_ms=7)), said)
    for answer, more in ((b"y", ()), (b"n", ("--yes",))):
        change(cli, "aged", retention_ms=-1)
        same(0, answered(cli, answer, "topic", "alter", "aged", "retention.ms=1h", *more), f"exit status with {answer} and {more}")
        wait_until(lambda: setting(cli, "aged", "retention.ms") == str(HOUR), 60, "the confirmed change")
    change(cli, "aged", retention_ms=-1)
    check("expires 40 of the 200" in (said := warning(cli, "topic", "alter", "aged", "--unset", "retention.ms")), said)
    cli.run("topic", "delete", "aged", "--yes")


def size_and_policy(cli, broker):
    fill(cli, broker, "sized", "-c", "retention.ms=-1")
    same("", change(cli, "sized", retention_bytes=200_000), "warnings of a limit that is not reached")
    found = re.search(r"retention.bytes=25000 expires about (\d+) of the 200", said := change(cli, "sized", retention_bytes=25_000))
    check(found and 145 <= int(found[1]) <= 155, said)
    said = change(cli, "sized", cleanup_policy="compact", retention_bytes=-1, min_compaction_lag_ms=100 * HOUR)
    check("newest record of each key" in said, said)
    same("", change(cli, "sized", retention_ms=2 * HOUR), "warnings of a retention that does not apply")
    said = change(cli, "sized", cleanup_policy="delete")
    check("retention.ms=7200000 with cleanup.policy=delete expires 160 of the 200" in said, said)
    cli.run("topic", "delete", "sized", "--yes")


def broker_defaults(cli, broker):
    fill(cli, broker, "inherits")
    fill(cli, broker, "overrides", "-c", "retention.ms=-1")
    for name, hours in (("default", 5), (1, 4)):
        said = warning(cli, "config", "set", "broker", name, f"log.retention.ms={hours}h")
        check(f"expires {200 - 20 * hours} of the 200 records of inherits" in said and "overrides" not in said, said)
        wait_until(lambda h=hours: setting(cli, "inherits", "retention.ms") == str(h * HOUR), 60, "the broker's setting")
    same("", warning(cli, "config", "set", "broker", "default", "log.retention.ms=1h"), "warnings of a default that is overridden")
    check("expires 180 of the 200" in (said := warning(cli, "config", "set", "broker", 1, "-u", "log.retention.ms")), said)
    same("", warning(cli, "config", "set", "broker", "default", "-u", "log.retention.ms"), "warnings of the longer static retention")
    cli.run("topic", "delete", "inherits", "overrides", "--yes")


def findings(cli, name):
    return [r["finding"] for r in cli.rows("doctor", *PATIENT) if r["check"] == name and r["result"] == "warning"]


def expired_on_arrival(cli, broker):
    """The first test, since the finding lasts for minutes."""
    cli.run("topic", "create", "stamped")
    cli.run("topic", "create", "forever", "-c", "retention.ms=-1")
    cli.run("topic", "create", "table", "-c", "cleanup.policy=compact")
    cli.run("topic", "create", "restamped", "-c", "message.timestamp.type=LogAppendTime")
    now = int(time.time())
    with wire.Connection(broker.host, broker.port, 60) as c:

        def send(topic, timestamp):
            same(0, c.produce(topic, 0, batch.encode([(b"k", b"v")] * 3, timestamp=timestamp)).error, "error of Produce")

        for topic in ("forever", "table", "restamped"):
            send(topic, now)
        for timestamp in (now * 1000 - 7 * HOUR, now * 1000 + 60_000):
            send("stamped", timestamp)
        same([], findings(cli, "timestamps"), "findings for records that are kept")
        send("stamped", now)
    logins.logged(broker, f"partition=stamped-0 timestamp={now} retention.ms={8 * HOUR}")
    same(3, tiering.metric(broker, "sluice_append_expired_records_total"), "expired records")
    (text,) = findings(cli, "timestamps")
    check("minutes: 3." in text and "retention.ms" in text, text)
    cli.run("topic", "delete", "stamped", "forever", "table", "restamped", "--yes")


def internal_topics(cli, broker):
    with wire.Connection(broker.host, broker.port, 60) as c:
        c.wait_for_coordinator("readers")
    for slip in (("-p", 7), ("cleanup.policy=delete",)):
        same(1, answered(cli, b"n", "topic", "alter", OFFSETS, *slip), f"exit status of {slip} after a no")
    same([], findings(cli, "internal topics"), "findings")
    said = change(cli, OFFSETS, cleanup_policy="delete")
    check("internal topic" in said and "cleanup.policy=delete deletes the committed offsets" in said, said)
    (text,) = findings(cli, "internal topics")
    check(f"`sluice topic alter {OFFSETS} cleanup.policy=compact`" in text, text)
    same("", change(cli, OFFSETS, cleanup_policy="compact"), "warnings of the remedy")
    same([], findings(cli, "internal topics"), "findings after the remedy")
    check("committed offsets of groups are looked up" in (said := warning(cli, "topic", "alter", OFFSETS, "-p", 7)), said)
    check("deleting it loses the committed offsets" in (said := warning(cli, "topic", "delete", OFFSETS)), said)


def run(ctx):
    if ctx.upstream:
        return
    # No retention check runs, so the same records are counted again and again.
    settings = {"log.retention.hours": 8, "log.retention.check.interval.ms": HOUR}
    broker = ctx.broker(settings | {"offsets.topic.num.partitions": 2, "sluice.metrics.listener": f"127.0.0.1:{free_port()}"})
    cli = Cli(ctx, broker.bootstrap)
    for test in (expired_on_arrival, shorter_time, size_and_policy, broker_defaults, internal_topics):
        ctx.results.run(f"previews/{test.__name__.replace('_', '-')}", lambda t=test: t(cli, broker), ctx.logs)
    broker.stop()
