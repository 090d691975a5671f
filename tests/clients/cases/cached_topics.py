"""What the tools and the log say of topics with write caching, and of those that ask for it in vain."""

import json
import pathlib
import platform
import re
import shutil
import subprocess
import tempfile

from lib import batch, wire
from lib.results import Unavailable, check, same
from lib.wait import wait_until

CACHING = "write.caching=true"


def sluice(ctx, broker, *args):
    command = [ctx.build / "sluice", *args, "-b", broker.bootstrap, "--timeout", "60s"]
    return subprocess.run(command, capture_output=True, text=True, check=False, timeout=120)


def warnings_of(ctx, broker, *args):
    done = sluice(ctx, broker, *args)
    same(0, done.returncode, f"exit status of sluice {args}: {done.stderr}")
    return [line for line in done.stderr.splitlines() if "warning" in line]


def findings(ctx, broker):
    """Those of `doctor` about write caching, as pairs of result and text."""
    rows = map(json.loads, sluice(ctx, broker, "doctor", "--json").stdout.splitlines())
    return [(row["result"], row["finding"]) for row in rows if "write.caching" in row["finding"]]


def no_effect(ctx):
    broker = ctx.broker({"write.caching.default": "true"}, name="no-effect")
    same([], warnings_of(ctx, broker, "topic", "create", "plain", "--config", CACHING), "warnings where it applies")
    same([], warnings_of(ctx, broker, "topic", "create", "synced", "--config", "flush.messages=1"), "warnings for a default")
    check(not any("no effect" in text for _, text in findings(ctx, broker)), "doctor warns of a default")
    for words, reason in ((("topic", "create", "new", "--config", CACHING, "--config", "flush.ms=0"), "flush.ms=0"),
                          (("topic", "alter", "synced", CACHING), "flush.messages=1"),
                          (("config", "set", "topic", "synced", CACHING), "flush.messages=1")):  # fmt: skip
        said = warnings_of(ctx, broker, *words)
        check(len(said) == 1 and "no effect" in said[0] and reason in said[0], f"sluice {words} says {said}")
    found = findings(ctx, broker)
    check(any(result == "warning" and "no effect: 2, such as" in text for result, text in found), f"doctor says {found}")
    wait_until(lambda: "no effect on some topics topics=2" in broker.log_path.read_text(), 60, "the warning in the log")
    broker.stop()


def listed(ctx):
    broker = ctx.broker(name="listed")
    warnings_of(ctx, broker, "topic", "create", "synced")
    same([], findings(ctx, broker), "findings without a cached topic")
    with wire.Connection(broker.host, broker.port) as c:
        c.wait_for_leaders("synced", 1)
        same([0, 0], [c.produce("synced", 0, batch.encode([b"x"])).error for _ in range(2)], "errors of Produce")
    same([], broker.cache_rings(), "ring files without a cached topic")
    warnings_of(ctx, broker, "topic", "create", "one", "two", "--config", CACHING)
    ((result, text),) = findings(ctx, broker)
    check(result == "ok" and text.endswith(("2 (one, two)", "2 (two, one)")), f"doctor says {result}: {text}")
    warnings_of(ctx, broker, "topic", "create", *(letter * 200 for letter in "abcdef"), "--config", CACHING)
    ((_, text),) = findings(ctx, broker)
    check(": 8 (such as " in text and text.endswith(")"), f"doctor says {text}")
    broker.stop()


def syncs_without_ring(ctx, broker, reason):
    same([], findings(ctx, broker), "findings without a cached topic")
    check("write.caching sync" not in broker.log_path.read_text(), "the log warns without a cached topic")
    said = warnings_of(ctx, broker, "topic", "create", "t", "--config", CACHING, "--config", "flush.ms=3600000")
    check(len(said) == 1 and "ext4 or XFS" in said[0], f"topic create says {said}")
    found = findings(ctx, broker)
    check(any(result == "warning" and "ext4 or XFS" in text for result, text in found), f"doctor says {found}")
    wait_until(lambda: f"reason={reason}" in broker.log_path.read_text(), 60, "the warning in the log")
    with wire.Connection(broker.host, broker.port) as c:
        same([0] * 5, [c.produce("t", 0, batch.encode([b"x"])).error for _ in range(5)], "errors of Produce")
    same([], list(pathlib.Path(broker.config.get("log.dirs", broker.data)).glob("sluice.journal.d/*.ring")), "ring files")
    broker.kill()
    broker.start()
    with wire.Connection(broker.host, broker.port) as c:
        same(5, c.list_offset("t", 0, wire.LATEST)[2], "the log's end after kill -9")
    broker.stop()


def other_file_system(ctx):
    if tuple(map(int, re.findall(r"\d+", platform.release())[:2])) < (6, 6) or shutil.disk_usage("/dev/shm").free < 1 << 30:
        raise Unavailable("it needs O_DIRECT on tmpfs (Linux 6.6), and 1 GiB in /dev/shm")
    with tempfile.TemporaryDirectory(dir="/dev/shm") as data:
        syncs_without_ring(ctx, ctx.broker({"log.dirs": data}, name="tmpfs"), "it is not on ext4 or XFS")


def rings_turned_off(ctx):
    syncs_without_ring(ctx, ctx.broker({"sluice.cache.ring.bytes": 0}, name="off"), "sluice.cache.ring.bytes is 0")


def run(ctx):
    if ctx.upstream:
        return
    for test in (no_effect, listed, other_file_system, rings_turned_off):
        ctx.results.run(f"cached_topics/{test.__name__}", lambda t=test: t(ctx), ctx.logs)
