"""Transactions of each client, over a kill -9 and a clean stop of the broker: every record once, as far as was committed.

Each client counts from 0 in every partition of a topic of its own, and commits in the same transaction how far it is
(py/transactions.py says how); some transactions are aborted. In the end readers of committed records see each number once, in
order, and the group's offsets say the same. Nothing is left undecided.
"""

import threading
import time

from lib import batch, drivers, wire
from lib.results import same
from lib.wait import wait_until

PARTS = 3
CLIENTS = {"confluent": "transactions", "kafka-python": "kafka-python", "kafkajs": "kafkajs", "java": "java", "franz-go": "franz-go"}
SOURCE = "numbers"  # franz-go copies them from this topic


def topic_of(kind):
    """A client, or one under a transaction.version: "java@1"."""
    return "counts-" + kind.replace("@", "-")


def counted(ctx, broker, kind, upto, found):
    driver = drivers.of_kind(CLIENTS[kind.split("@")[0]], ctx.deps, ctx.tmp / f"{kind}.log", heap="192m")
    try:
        found[kind] = driver.call(
            "count",
            bootstrap=broker.bootstrap,
            topic=topic_of(kind),
            group=f"group-{kind}",
            name=f"id-{kind}",
            partitions=PARTS,
            upto=upto,
            seconds=240,
            timeout=300,
            **({"source": SOURCE} if kind == "franz-go" else {}),
        )["restarts"]
    except Exception as e:  # pylint: disable=broad-except
        found[kind] = e
    finally:
        driver.close()


def verify(ctx, broker, kind, upto, restarts):
    if isinstance(restarts, Exception):
        raise restarts
    topic = topic_of(kind)
    reader = drivers.python(ctx.deps, "transactions", ctx.tmp / "reader.log")

    def to_the_last(p):
        """A commit is answered before its markers are written."""
        seen = reader.call("numbers", bootstrap=broker.bootstrap, topic=topic, partition=p)["numbers"]
        return upto - 1 in seen and seen

    try:
        for p in range(PARTS):
            seen = wait_until(lambda p=p: to_the_last(p), 60, f"the last number in {topic}-{p}")
            same(list(range(upto)), seen, f"committed records of {topic}-{p}")
        counted_in = SOURCE if kind == "franz-go" else topic
        offsets = reader.call("offsets", bootstrap=broker.bootstrap, topic=counted_in, group=f"group-{kind}", partitions=PARTS)
        same([upto] * PARTS, offsets["offsets"], "committed offsets")
    finally:
        reader.close()


def decided(c, kind):
    """No transaction is open: readers of committed records get to the end."""
    for p in range(PARTS):
        topic = topic_of(kind)
        if c.list_offset(topic, p, wire.LATEST) != c.list_offset(topic, p, wire.LATEST, committed=True):
            return False
    return True


def run(ctx):
    upto = 2000 if ctx.long else 300
    broker = ctx.broker({"group.initial.rebalance.delay.ms": 0})
    kinds = [k for k in CLIENTS if k != "franz-go" or drivers.have_franz(ctx)]
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic(SOURCE, PARTS), "error of CreateTopics")
        c.wait_for_leaders(SOURCE, PARTS)
        for p in range(PARTS):
            same(0, c.produce(SOURCE, p, batch.encode([b"%d" % n for n in range(upto)])).error, "error of Produce")
        for kind in kinds:
            same(0, c.create_topic(topic_of(kind), PARTS), "error of CreateTopics")
            c.wait_for_leaders(topic_of(kind), PARTS)
    found = {}
    threads = [threading.Thread(target=counted, args=(ctx, broker, kind, upto, found)) for kind in kinds]
    for t in threads:
        t.start()

    def begun():
        with wire.Connection(broker.host, broker.port) as c:
            return sum(c.list_offset(f"counts-{k}", 0, wire.LATEST)[2] > upto // 8 for k in kinds) >= len(kinds) - 1

    wait_until(begun, 180, "clients to count", step=0.05)
    broker.kill()
    broker.start()
    time.sleep(1.5)
    broker.stop()
    broker.start()
    for t in threads:
        t.join()
    for kind in kinds:
        ctx.results.run(
            f"exactly-once/{kind}", lambda kind=kind: verify(ctx, broker, kind, upto, found[kind]), ctx.logs
        )
    with wire.Connection(broker.host, broker.port) as c:
        ctx.results.run(
            "exactly-once/all-decided",
            lambda: wait_until(lambda: all(decided(c, k) for k in kinds), 60, "the last markers"),
            ctx.logs,
        )
    ctx.results.run("exactly-once/clean-stop", broker.stop, ctx.logs)
