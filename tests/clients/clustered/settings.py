"""Settings that need replicas to be observed. KEYS completes the tables of cases/settings_dynamic.py."""

import pathlib
import time

from lib import batch
from lib.cluster import BROKER, CONTROLLER, Cluster
from lib.dynamic import BROKER as OF_BROKER
from lib.dynamic import TOPIC as OF_TOPIC
from lib.results import check, same

from .replicas import add_replica, fetch

NOT_ENOUGH_REPLICAS = 19


def change(node, kind, name, key, value):
    with node.connect() as w:
        same(0, w.alter_config(name if kind == OF_TOPIC else "", {key: value}, kind), f"error of setting {key}={value}")


def is_held_back(c, topic, follower):
    c.until(lambda: fetch(follower, topic, 0)["Records"], "the copy to begin")
    time.sleep(0.5)
    return len(c.partitions(topic)[0].isr) == 1


def fill(c, topic, leader, config=None):
    c.create(topic, replicas=[leader], config=config)
    for _ in range(20):
        c.write(topic, bytes(50_000))


def throttle(c, a, b, kind, key):
    """A rate and a list of replicas make a throttle. The key under test starts it, and ends it in the middle of a copy."""
    side, topic = key.split(".")[0], f"{kind}-{key}"
    values = {OF_TOPIC: (f"{side}.replication.throttled.replicas", "*"), OF_BROKER: (f"{side}.replication.throttled.rate", 1000)}
    fill(c, topic, a)
    for each in sorted(values, key=lambda k: k == kind):
        change(a, each, topic, *values[each])
    add_replica(c, topic, a, b)
    check(is_held_back(c, topic, b), f"{key} did not hold the copy back")
    change(a, kind, topic, key, None)
    c.whole()
    change(a, OF_BROKER, "", values[OF_BROKER][0], None)


def fetchers(c, a, b, kind, key):
    def connections():
        rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]
        return sum(row[2].endswith(f":{a.port:04X}") and row[3] == "01" for row in rows)

    c.create("lanes", partitions=40, replicas=[a, b])
    for partition in range(40):
        c.write("lanes", b"x", partition)
    before = connections()
    for count in (2, 4):
        change(a, kind, "", key, count)
    c.until(lambda: connections() >= before + 3, "more connections to the leader")


def min_insync(c, a, b, kind, key):
    topic = f"{kind}-{key}"
    c.create(topic, replicas=[a, b])
    b.stop()
    c.whole()
    c.write(topic, b"one replica is enough")
    change(a, kind, topic, key, 2)
    with a.connect() as w:
        c.until(lambda: w.produce(topic, 0, batch.encode([b"x"]), timeout_ms=100).error == NOT_ENOUGH_REPLICAS, "a rejected write")
    change(a, kind, topic, key, 1)
    c.start()


def unclean_election(c, a, b, kind, key):
    topic = f"{kind}-{key}"
    c.create(topic, replicas=[a, b])
    c.write(topic, b"on both replicas")  # an empty one would wait for the other's return
    b.stop()
    c.write(topic, b"on one replica")
    a.stop()
    b.start()
    c.until(lambda: len(c.metadata(b)[0]) == 1, "the stale replica's broker")
    same(-1, c.partitions(topic, b)[0].leader, "leader before the change")
    change(b, kind, topic, key, "true")
    c.until(lambda: c.partitions(topic, b)[0].leader == b.id, "the stale replica to lead")
    change(b, kind, topic, key, None)
    c.start()


KEYS = {
    **{(OF_TOPIC, f"{side}.replication.throttled.replicas"): throttle for side in ("leader", "follower")},
    **{(OF_BROKER, f"{side}.replication.throttled.rate"): throttle for side in ("leader", "follower")},
    (OF_BROKER, "num.replica.fetchers"): fetchers,
    **{(kind, "min.insync.replicas"): min_insync for kind in (OF_TOPIC, OF_BROKER)},
    **{(kind, "unclean.leader.election.enable"): unclean_election for kind in (OF_TOPIC, OF_BROKER)},
}


def two_brokers(ctx, config=None):
    c = Cluster(ctx, {"min.insync.replicas": 1, "replica.fetch.max.bytes": 60_000, "sluice.reactors": 1, **(config or {})})
    c.add(CONTROLLER)
    return c, c.add(BROKER), c.add(BROKER)


def dynamic_keys(ctx):
    c, a, b = two_brokers(ctx)
    c.start()
    for (kind, key), test in KEYS.items():
        test(c, a, b, kind, key)
    c.stop()


def from_the_file(ctx):
    """A throttle rate and a cordoned directory in a node's static configuration."""
    c, a, b = two_brokers(ctx, {"leader.replication.throttled.rate": 1000})
    a.config |= {"log.dirs": f"{a.data},{a.dir / 'more'}", "cordoned.log.dirs": a.data}
    c.start()
    c.create("placed", partitions=8, replicas=[a])
    for partition in range(8):
        c.write("placed", b"x", partition)
    same((0, 8), tuple(len(list(d.glob("placed-*"))) for d in (a.data, a.dir / "more")), "partitions in the two directories")
    fill(c, "slow", a, {"leader.replication.throttled.replicas": "*"})
    add_replica(c, "slow", a, b)
    check(is_held_back(c, "slow", b), "the copy was not held back")
    c.stop()


def follower_minimum(ctx):
    """replica.fetch.min.bytes delays no acks=all write."""
    patient = {"replica.fetch.min.bytes": 1 << 20, "replica.fetch.wait.max.ms": 300_000, "replica.lag.time.max.ms": 600_000}
    c, a, b = two_brokers(ctx, patient)
    c.start()
    c.create("small", replicas=[a, b])
    c.write("small", b"x")
    with a.connect() as w:
        for _ in range(8):  # beyond the brief waits of a follower that has a new partition
            time.sleep(0.3)
            same(0, w.produce("small", 0, batch.encode([b"x"]), timeout_ms=50_000).error, "error of Produce")
    c.stop()


CASES = (from_the_file, follower_minimum)
LONG = (dynamic_keys,)
