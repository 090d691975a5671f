"""@platformatic/kafka when the partitions of one request move to different leaders: the hang and the cures of docs/CLIENTS.md."""

import contextlib
import json
import subprocess

from lib import drivers
from lib.cluster import BOTH, BROKER, Cluster
from lib.results import same

from .planned_work import reassign


@contextlib.contextmanager
def producer(c, options, calls):
    """Yields a function that writes to both partitions, and returns the outcome. See node/platformatic.js."""
    program = ["node", drivers.HERE / "node/platformatic.js", c.ctx.deps / "platformatic", c.bootstrap]
    command = [*program, "write", "orders", json.dumps(options), str(calls)]
    with (c.ctx.tmp / "platformatic.log").open("a") as log:
        process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True, bufsize=1)

    def write():
        print("record", file=process.stdin)
        return process.stdout.readline().strip()

    with process:
        try:
            yield write
        finally:
            process.kill()


def leaders_part(ctx, kind="sluice"):
    if not drivers.have(ctx, "platformatic", "@platformatic/kafka"):
        return
    c = Cluster(ctx, {"sluice.cluster.enable": "true", "min.insync.replicas": 1})
    first, _ = c.add(BOTH, kind), c.add(BROKER, kind)
    c.start()
    c.create("orders", 2, [first])
    with producer(c, {}, 1) as plain, producer(c, {"retries": 5}, 1) as limited, producer(c, {}, 2) as single:
        for write in (plain, limited, single):
            c.until(lambda write=write: write() == "ok", "the first write")
        reassign(c, ["orders"], lambda p: [p.index + 1])
        c.whole()
        same("retrying", plain(), "a call with the default retries")
        same("failed", limited(), "a call with limited retries")
        same("ok", single(), "calls for one partition each")
    with producer(c, {"retries": 5}, 1) as replaced:
        same("ok", replaced(), "a new producer's call")
    c.stop()


def leaders_part_in_kafka(ctx):
    leaders_part(ctx, "upstream")


CASES = []
LONG = [leaders_part, leaders_part_in_kafka]
