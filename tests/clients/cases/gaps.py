"""gaps/run finds nothing for the Kafka release that is the reference, and what Sluice 0.2.0 lacks of Kafka 4.4."""

import pathlib
import subprocess

from lib import release
from lib.results import check, same

PROGRAM = pathlib.Path(__file__).resolve().parent.parent / "gaps" / "run"
LACKED = {
    "API ApiVersions version 5",
    "API UnregisterController version 0",
    "feature metadata.version level 31",
    "feature metadata.version level 33",
    "feature share.version level 2",
    "broker key log.remote.copy.lag.ms",
    "topic key max.decompressed.message.bytes",
    "group key errors.deadletterqueue.topic.name",
}


def gaps(ctx, build, version, status):
    done = subprocess.run([PROGRAM, build, version, "--deps", ctx.deps], capture_output=True, text=True, check=False)
    check(done.returncode == status and done.stdout, f"exit status {done.returncode}:\n{done.stdout}{done.stderr}")
    return set(done.stdout.splitlines())


def reference(ctx):
    gaps(ctx, ctx.build, next((ctx.deps / "jars").glob("kafka-clients-*.jar")).stem.removeprefix("kafka-clients-"), 0)


def older_build(ctx):
    found = gaps(ctx, release.build_of(release.LAST_AT_KAFKA_4_3, ctx.deps), "4.4.0", 1)
    same(set(), LACKED - found, "gaps that were not found")
    same(17, len({line.split()[-1] for line in found if " key " in line}), "missing keys")


def run(ctx):
    if ctx.upstream:
        return
    ctx.results.run("gaps/reference", lambda: reference(ctx))
    if ctx.long:
        ctx.results.run("gaps/older-build", lambda: older_build(ctx))
