"""Moves between the log directories of a node, and the throttle of `sluice spread`."""

import subprocess

from cases.cli import Cli
from cases.dir_moves import drain_and_kill, leftovers, partitions_in, set_config
from lib import traffic
from lib.cluster import BOTH, BROKER, Cluster, three
from lib.results import check, same


def drained(ctx):
    """Under load a disk is drained without a leader change, then the other one with kill -9; the controller knows where replicas are."""
    c = Cluster(ctx, {"offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 2})
    a, _, _ = (c.add(BOTH) for _ in range(3))
    second = a.dir / "second"
    a.config = {**a.config, "log.dirs": f"{a.data},{second}"}
    c.start()
    cli = Cli(ctx, c.bootstrap)
    with traffic.under_load(c) as load:
        c.whole()
        leaders = [p.leader for p in c.partitions("source")]
        cli.run("drain", a.id, a.data, limit=120)
        same([], partitions_in(a.data), "partitions in the drained directory")
        same(leaders, [p.leader for p in c.partitions("source")], "leaders")
        load.flows()
        set_config(a, "cordoned.log.dirs", "")
        ctx.results.say(f"      {drain_and_kill(cli, a, second, a.id, load.flows)} kills")
        cli.run("drain", a.id, second, limit=120)
        c.until(lambda: not leftovers([a.data, second]), "the old copies to go")
        a.stop()
        a.config = {**a.config, "log.dirs": str(a.data)}
        a.start()
        check("may have lost records" not in a.said(), f"the metadata still has replicas in the retired directory:\n{a.said()}")


def spread_throttled(ctx):
    c = three(ctx)
    c.create("wide", 4)
    for p in range(4):
        for _ in range(4):
            c.write("wide", bytes(900_000), p)
    fourth = c.add(BROKER)
    c.start()
    cli = Cli(ctx, c.bootstrap)

    def throttles():
        shown = cli.text("config", "get", "broker", fourth.id) + cli.text("config", "get", "topic", "wide")
        return sum(".throttled." in line and not line.endswith("default") for line in shown.splitlines())

    with subprocess.Popen([cli.program, "spread", "--throttle", "1000"], env=cli.env, stdout=subprocess.DEVNULL) as spread:
        try:
            c.until(lambda: throttles() == 4 and fourth.segments("wide"), "the throttled copy to begin")
            check(spread.poll() is None, "10 MB were copied at once")
        finally:
            spread.kill()
    cli.run("spread", "--throttle", 100_000_000, limit=120)
    c.until(lambda: throttles() == 0, "the throttles to go")
    c.stop()


CASES = []
LONG = [drained, spread_throttled]
