"""A copy, a restore and a mirror's promotion keep a topic's replicas and min.insync.replicas, where the brokers' defaults are 1."""

import re
import shutil

from cases.cli import Cli
from lib.cluster import three
from lib.mirror import TARGET, Mirror
from lib.results import check, same

KEY = "min.insync.replicas"
CONFIG = {KEY: 1, "default.replication.factor": 1, "log.segment.delete.delay.ms": 3_600_000}


def safety(c, cli, topic):
    """The replication factor, and min.insync.replicas."""
    replicas = len(c.until(lambda: c.partitions(topic), f"topic {topic}")[0].replicas)
    c.until(lambda: all(c.partitions(topic, n) for n in c.running), f"all brokers to know {topic}")
    return replicas, int(cli.text("config", "get", "topic", topic, KEY, "-q"))


def copy(ctx):
    source, target, alone = three(ctx), three(ctx, CONFIG), ctx.broker(TARGET, "alone")
    cli, small = Cli(ctx, source.bootstrap), Cli(ctx, alone.bootstrap)
    source.create("t")
    source.write("t", b"v")
    cli.run("copy", "t", "--to", target.bootstrap)
    same((3, 2), safety(target, Cli(ctx, target.bootstrap), "t"), "the copy of a topic that inherits its setting")
    said = cli.run("copy", "t", "--to", alone.bootstrap)[1]
    check("only 1 of the source's 3 replicas" in said, said)
    same("v\n", small.text("consume", "t", "--from", "start", "--to", "end"), "the records on one broker")
    alone.stop()
    source.stop()
    target.stop()


def restore(ctx):
    c = three(ctx, CONFIG)
    cli = Cli(ctx, c.bootstrap)
    c.create("t", config={KEY: 2})
    c.write("t", b"v")
    leader = c.node(c.partitions("t")[0].leader)
    cli.run("topic", "delete", "t", "--yes")
    c.until(lambda: all(list(n.data.glob("t-0.*-delete/*.log")) for n in c.brokers), "the partition's files")
    dirs = {n: next(n.data.glob("t-0.*-delete/*.log")).parent for n in c.brokers}
    earlier = [shutil.copytree(d, ctx.tmp / f"earlier-{n.id}" / d.name) for n, d in dirs.items()]
    for note in (d / "sluice.removed" for d in earlier):
        note.write_text(note.read_text().partition("replicas=")[0])
    ways = ("noted", [dirs[leader]], (3, 2)), ("chosen", [dirs[leader], "-r", 1], (1, 1)), ("counted", earlier, (3, 1))
    for topic, words, want in (*ways, ("spare", [dirs[leader], "-r", 2], (2, 1))):
        cli.run("topic", "restore", topic, *words, "--yes")
        same(want, safety(c, cli, topic), f"the topic `{topic}`")
    c.stop()


def promotion(ctx):
    source, target = three(ctx), three(ctx, CONFIG | {"auto.create.topics.enable": "false"})
    source.dir = source.nodes[0].dir
    cli = Cli(ctx, target.bootstrap)
    topics = {"planned": 2, "chosen": 2, "forced": 2, "degraded": 3}
    for topic, least in topics.items():
        source.create(topic, config={KEY: 3} if least == 3 else None)
        source.write(topic, b"v")

    def until_setting(topic, value):
        target.until(lambda: all(m.sluice("config", "get", "topic", topic, KEY, "-q", at=n)[0].strip() == str(value)
                                 for n in target.running), f"{KEY}={value} in {topic}")  # fmt: skip

    with Mirror(ctx, source, target, {"replication.factor": 3}) as m:
        m.start()
        for topic in topics:
            m.until(lambda t=topic: [p["end"] for p in m.rows("topic", "describe", t, status=None)] == [1], f"the copy of {topic}")
        same((3, 1), safety(target, cli, "planned"), "the copy before its promotion")
        cli.run("topic", "alter", "chosen", f"{KEY}=1")
        target.until(lambda: all(KEY in m.sluice("config", "diff", "topic", "chosen", at=n)[0] for n in target.running), "the choice")
        target.whole()
        said = m.promote("planned", "chosen")[1]
        check(f"planned gets the setting {KEY}=2" in said and "chosen acknowledges records with 1 of" in said, said)
        until_setting("planned", 2)
        until_setting("chosen", 1)
        m.stop()
        source.stop()
        target.nodes[2].stop()
        target.until(lambda: all(len(target.partitions(t, n)[0].isr) == 2 for t in topics for n in target.running), "smaller ISRs")
        said = m.promote("forced", "degraded", "--force", "-y")[1]
        same([("degraded", f"{KEY}=3")], re.findall("`sluice topic alter (.*?) (.*?)`", said), f"the advice in {said}")
        for topic in ("forced", "degraded"):
            until_setting(topic, 2)
            cli.run("produce", topic, data=b"new\n")
    target.stop()


CASES = [copy, restore, promotion]
