"""The cluster of the tutorial's "From one broker to three", by its commands and files as they are. Only the ports differ."""

import functools
import pathlib
import re

from .cluster import BOTH, Cluster, run

ROOT = pathlib.Path(__file__).resolve().parents[3]


def commands_of(page):
    return re.search(r"## From one broker to three\n.*?```\w*\n(.*?)```", (ROOT / page).read_text(), re.S)[1].splitlines()


def install(ctx, build):
    """Nodes that start from now on run the programs of that build."""
    (ctx.tmp / "build").unlink(missing_ok=True)
    (ctx.tmp / "build").symlink_to(build)


def grow(ctx, use, build=None):
    """Calls use(broker) on a standalone broker, and then makes three nodes of it. Returns them when all replicas are in sync."""
    c = Cluster(ctx)
    nodes = [c.add(BOTH) for _ in range(3)]
    ports = {f"9{i}9{k}": port for i, n in enumerate(nodes) for k, port in ((2, n.port), (3, n.controller_port))}
    install(ctx, build or ctx.build)
    (ctx.tmp / "packaging/cluster").mkdir(parents=True)
    for file in ROOT.glob("packaging/cluster/*.properties"):
        (ctx.tmp / file.relative_to(ROOT)).write_text(re.sub(r"9\d9[23]", lambda m: str(ports[m[0]]), file.read_text()))
    config = {"log.dirs": ctx.tmp / "data", "offsets.topic.num.partitions": 2, "group.initial.rebalance.delay.ms": 0}
    standalone = ctx.broker(config, start=False)
    standalone.binary = ctx.tmp / "build/sluiced"
    standalone.start()
    use(standalone)
    standalone.stop()

    first, *starts, last = commands_of("docs/TUTORIAL.md")
    variables = run(["bash", "-ec", f"cd '{ctx.tmp}'; {first}; declare -p {first.partition('=')[0]}"]).strip()  # as a terminal keeps it

    def command(node, start):
        """The first node's command names no cluster id, which it needs once it has lost its disk."""
        more = "" if node.data.joinpath("meta.properties").exists() or "$ID" in start else "--set sluice.cluster.id=$ID"
        return ["bash", "-ec", f"cd '{ctx.tmp}'; {variables}; exec {start.removesuffix('&')} {more} 2>&1"]  # into the node's log

    for n, start, data in zip(nodes, starts, ("data", "data-2", "data-3"), strict=True):
        n.command = functools.partial(command, n, start)
        n.data = ctx.tmp / data
        n.spawn()
    last = last.replace(" --yes", "") if build else last  # early releases lack it, and none asks without a terminal
    run(["bash", "-ec", f"cd '{ctx.tmp}'; {last} -b {nodes[0].bootstrap}"])
    c.settled_voters(3)
    c.whole()
    return c
