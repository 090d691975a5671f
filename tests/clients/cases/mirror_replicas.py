"""After a promotion, acks=all needs as many in-sync replicas as it did at the source, if the copy can then still lose one."""

import types

from lib import batch, cluster, wire
from lib.mirror import BROKER, Mirror, connect, create, send
from lib.results import same

NOT_ENOUGH_REPLICAS = 19
KEY = "min.insync.replicas"


def lowered(ctx, source, target):
    """The copy follows the source down, as far as the target's default."""
    for default in (1, 2):
        topic = f"lowered-{default}"
        create(source, topic, 1, {KEY: 2})
        with Mirror(ctx, source, target, {"topics": topic, "mirror.name": topic, "replication.factor": 3}) as m:
            m.start()
            m.until(lambda m=m, t=topic: m.setting(t, KEY) == "2", "the source's value")
            m.sluice("config", "set", "broker", "default", f"{KEY}={default}", "--yes")
            m.sluice("topic", "alter", topic, f"{KEY}=1", "--yes", at=source)
            m.promote()
            m.until(lambda m=m, t=topic, want=str(default): m.setting(t, KEY) == want, "the lower value")


def min_insync(ctx, c):
    source = ctx.broker(BROKER, "source")
    target = types.SimpleNamespace(bootstrap=c.bootstrap)
    # By topic: its value at the source, its replicas on the target, and its value there.
    topics = {"two": (2, 3, 2), "one": (1, 3, 1), "single": (2, 1, 1), "excluded": (2, 3, 1)}
    topics |= {"capped": (3, 3, 2), "pair": (2, 2, 1)}
    for topic, (theirs, _, _) in topics.items():
        create(source, topic)
        send(source, topic, [b"a"])
        with connect(source) as link:
            same(0, link.alter_config(topic, {KEY: theirs}), "error of AlterConfigs")
    for topic, (_, replicas, want) in topics.items():
        settings = {"topics": topic, "mirror.name": topic, "replication.factor": replicas, "settings.exclude": KEY * (topic == "excluded")}
        with Mirror(ctx, source, target, settings) as m:
            m.start()
            m.until(lambda m=m, t=topic: m.sluice("consume", t, "--to", "end", "-f", "%v", status=None)[0] == "a", "the copy")
            m.promote()
            m.stop()
            same(str(want), m.setting(topic, KEY), f"{KEY} of topic {topic}")
    lowered(ctx, source, target)
    leader = next(node for node in c.nodes if node.id == c.partitions("two")[0].leader)
    for node in c.nodes:
        if node is not leader and node is not c.nodes[0]:
            node.stop()
    c.until(lambda: len(c.partitions("two")[0].isr) == 1, "one in-sync replica")
    with wire.Connection(leader.host, leader.port) as link:
        same(NOT_ENOUGH_REPLICAS, link.produce("two", 0, batch.encode([b"b"])).error, "error of a Produce that one replica would have")


def run(ctx):
    if ctx.upstream:
        return
    c = cluster.Cluster(ctx, {KEY: 1})
    c.add(cluster.CONTROLLER)
    for _ in range(3):
        c.add(cluster.BROKER)
    try:
        c.start()
        ctx.results.run("mirror_replicas/min_insync", lambda: min_insync(ctx, c), ctx.logs)
    finally:
        for node in c.nodes:
            node.kill()
