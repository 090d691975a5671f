"""The README's way from one broker to three, with its commands and files as they are. Only the ports are others."""

import json
import pathlib
import re
import subprocess

from lib.cluster import BOTH, Cluster, run
from lib.results import check, same

ROOT = pathlib.Path(__file__).resolve().parents[3]


def commands_of(page):
    return re.search(r"## From one broker to three\n.*?```\n(.*?)```", (ROOT / page).read_text(), re.S)[1].splitlines()


def one_to_three(ctx):
    c = Cluster(ctx)
    nodes = [c.add(BOTH) for _ in range(3)]
    ports = {f"9{i}9{k}": port for i, n in enumerate(nodes) for k, port in ((2, n.port), (3, n.controller_port))}
    (ctx.tmp / "build").symlink_to(ctx.build)
    (ctx.tmp / "packaging/cluster").mkdir(parents=True)
    for file in ROOT.glob("packaging/cluster/*.properties"):
        (ctx.tmp / file.relative_to(ROOT)).write_text(re.sub(r"9\d9[23]", lambda m: str(ports[m[0]]), file.read_text()))
    lone = ctx.broker({"log.dirs": ctx.tmp / "data", "offsets.topic.num.partitions": 2})
    subprocess.run([ctx.build / "sluice", "topic", "create", "greetings", "-b", lone.bootstrap], check=True, capture_output=True)
    subprocess.run(["kcat", "-P", "-t", "greetings", "-b", lone.bootstrap], input=b"hello\n", check=True, timeout=60)
    run(["kcat", "-b", lone.bootstrap, "-G", "readers", "-o", "beginning", "-e", "greetings"])
    lone.stop()

    first, *starts, last = commands_of("README.md")
    same([first, *starts, last], commands_of("docs/OPERATIONS.md"), "the commands of the two pages")
    for n, start in zip(nodes, starts, strict=True):
        n.command = lambda start=start: ["bash", "-ec", f"cd '{ctx.tmp}'; {first}; exec {start.removesuffix('&')}"]
        n.spawn()
    run(["bash", "-ec", f"cd '{ctx.tmp}'; {last} -b {nodes[0].bootstrap}"])

    c.until(lambda: len(c.quorum()["CurrentVoters"]) == 3, "three voters")
    c.whole()
    rows = [json.loads(line) for line in c.sluice("cluster", "--json").splitlines()]
    same([(n.id, BOTH, 3, 3) for n in nodes], [(r["node"], r["roles"], r["replicas"], r["in_sync"]) for r in rows], "sluice cluster")
    nodes[0].kill()
    c.whole()
    same(b"hello", c.read("greetings", 0), "the record, without the first node")
    c.write("greetings", b"more")
    same("more\n", run(["kcat", "-b", c.bootstrap, "-G", "readers", "-c", "1", "greetings"]), "what the group has not read yet")
    check(c.active() is not nodes[0], "no other controller")
    c.stop()


CASES = [one_to_three]
