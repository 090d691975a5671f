"""@platformatic/kafka: codecs, transactions, and a group that resumes. clustered/platformatic.py has its changes of leader."""

import subprocess

from lib import drivers
from lib.results import check, same

CODECS = ("none", "gzip", "snappy", "lz4")  # for zstd it needs Node.js 22


def round_trip(ctx):
    """See node/platformatic.js."""
    broker = ctx.broker({"group.initial.rebalance.delay.ms": 0})
    command = ["node", drivers.HERE / "node/platformatic.js", ctx.deps / "platformatic", broker.bootstrap, "round-trip", *CODECS]
    done = subprocess.run(command, capture_output=True, text=True, timeout=180, check=False)
    check(done.returncode == 0, done.stderr)
    same([f"{label}-{i}" for label in (*CODECS, "commit") for i in range(20)], done.stdout.splitlines(), "what the group read")
    broker.stop()


def run(ctx):
    if drivers.have(ctx, "platformatic", "@platformatic/kafka"):
        ctx.results.run("platformatic/round-trip", lambda: round_trip(ctx), ctx.logs)
