"""`sluice bench` against a cluster."""

import collections
import concurrent.futures
import re
import shlex
import json
import subprocess

from lib import bench_at, cluster
from lib.bench_status import ignoring_checks
from lib.results import check, same
from lib.wait import ever_longer, wait_until


def new_topics(ctx):
    """Load follows a topic's creation at once, while some brokers do not know of it yet."""
    c = cluster.three(ctx)
    for i in range(6):
        command = [ctx.build / "sluice", "bench", "produce", "-q", "-j", "-", f"brokers={c.brokers[i % 3].bootstrap}", f"topic=new-{i}",
                   "partitions=6", "replication=3", "records=12", "duration.s=0", "drain.s=60"]
        done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=240)
        same(0, done.returncode, f"exit status of run {i}: {done.stderr}")
        result = json.loads(done.stdout)
        same((12, 3), (result["totals"]["acked"], result["plan"]["replication"]), "records and replicas")
    c.stop()


def spread_over_leaders(ctx):
    """At full rate each partition gets its share, whatever its leader's speed, also when leaders move. So does the perf test's."""
    c = cluster.three(ctx)
    for topic in ("zipf", "perf"):
        c.create(topic, 4)

    def counts(topic):
        rows = collections.Counter(c.sluice("consume", topic, "--to", "end", "--format", "%p\\n").split())
        return [rows[str(p)] for p in range(4)]

    ours = f"sluice bench produce -q -b {c.bootstrap} topic=zipf spread=zipf records=5000 duration.s=0 timeout.ms=120000 drain.s=120"
    kafkas = f"kafka-producer-perf-test --bootstrap-server {c.bootstrap} --topic perf --num-records 2000 --throughput 1000"
    lines = [f"{ours} keys=100 record.bytes=10 batch.bytes=256 inflight=1",
             f"{kafkas} --record-size 10 --command-property partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner"]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        runs = [pool.submit(subprocess.run, line.split(), executable=ctx.build / "sluice", capture_output=True, text=True, timeout=240)
                for line in lines]
        for topic in ("zipf", "perf"):
            c.sluice("consume", topic, "-n", "1")
        c.brokers[2].stop()
    for run in runs:
        same(0, ignoring_checks(run.result().returncode), f"exit status: {run.result().stderr}")
    got = counts("zipf")
    check(sum(got) == 5000 and all(abs(n - 2400 / (p + 1)) < 50 for p, n in enumerate(got)), f"records of each partition: {got}")
    same([500] * 4, counts("perf"), "the same of the perf test")
    c.stop()


def through_faults(ctx):
    """The load of --at outlasts a kill, a node that is away for longer than timeout.ms, a stop, and leaders and coordinators that move."""
    c = cluster.three(ctx)
    one, two, _ = c.brokers

    def come_back(node):
        node.start()
        c.prefer()

    for protocol in ("classic", "consumer") if ctx.long else ("classic",):
        for seconds in ever_longer(8, "a reconnect to a node that has come back"):
            name = f"{protocol}{seconds}"
            c.create(name, 6)
            commands = {"1:kill": one.kill, "3.5:start": lambda: come_back(one), "5:stop": two.stop, "6:start": lambda: come_back(two)}
            r = bench_at.run(ctx, c.bootstrap, commands, f"topic={name}", "partitions=6", "replication=3", "producers=2", "consumers=2",
                             "subscriptions=2", f"group={name}", f"group.protocol={protocol}", "commit.ms=200", "heartbeat.ms=200",
                             "timeout.ms=2000", f"duration.s={seconds}", "verify=records")
            same([0] * 4, [command["lost"] for command in r["commands"]], "lost records")
            same((r["totals"]["made"], 0), (r["totals"]["acked"], r["unread"]), "acknowledged, and unread")
            same(r["groups"]["read_twice"], r["totals"]["read"] - 2 * r["totals"]["acked"], "records that were read again")
            if r["outages"]["reconnects"]:
                break
    c.stop()


def healthy_rounds(ctx):
    """A node stops in A's round. B's round waits until it is back and leads again. A node that stays away is reported."""
    c = cluster.three(ctx)
    node = next(n for n in c.brokers if n is not c.active())
    due, stopped, next_round = (ctx.tmp / name for name in ("due", "stopped", "before-b"))
    load = [c.bootstrap, "--rounds=1", "duration.s=0.3"]
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        result = pool.submit(bench_at.compare, ctx, *load, "replication=3", "--between", f": > {ctx.tmp}/before-$SLUICE_BENCH_SIDE",
                             "--a-at", f"0=: > {due}; until [ -e {stopped} ]; do sleep 0.05; done", "--b-at", "0=true")
        wait_until(lambda: result.done() or due.exists(), cluster.LIMIT, "A's command")
        node.stop()
        stopped.touch()
        wait_until(lambda: result.done() or next_round.exists(), cluster.LIMIT, "the end of A's round")
        node.start()
        r = result.result()
    same([{"1": 1, "2": 1, "3": 1}] * 2, [r["loads"][0][side][0]["commands"][0]["leaders"] for side in "ab"], "leaders before the commands")
    check("not healthy" not in str(r), f"notes: {r['notes']}")
    node.stop()
    c.until(lambda: all(len(c.metadata(n)[0]) == 2 for n in c.running), "the node to be fenced")
    r = bench_at.compare(ctx, *load, "e2e", "replication=2", "--settle=0.2")
    check(f"Warning: B was not healthy before a round: broker {node.id} is down." in r["notes"], f"notes: {r['notes']}")
    check(any("not healthy" in w for w in r["loads"][0]["warnings"]), "no warning beside the figures")
    c.stop()


def default_replicas(ctx):
    """One replica stays the default. The report says that the cluster's is higher, and its advice removes the topics."""
    c = cluster.Cluster(ctx, {"default.replication.factor": 2, "min.insync.replicas": 1})
    c.add(cluster.BOTH, config={"sluice.cluster.enable": "true"})
    c.add(cluster.BROKER)
    c.start()

    def report(*keys):
        return c.sluice("bench", "produce", "-q", "records=5", "duration.s=0", "drain.s=60", *keys)

    for keys in ((), (), ("topic=many", "topics=2")):  # the second run finds its topic
        said = report(*keys)
        check("replication 1" in said and "default.replication.factor is 2" in said, said)
    c.sluice(*shlex.split(re.search("`sluice (topic delete .*)`", said)[1]), "--yes")
    check("default.replication.factor" not in report("replication=1"), "a warning about what was asked for")
    c.until(lambda: set(c.metadata(c.nodes[0])[1]) == {"bench"}, "the topics to go")
    c.stop()


def compacted_topics_sync(ctx):
    c = cluster.three(ctx)
    settings = "topic.config=write.caching=true,cleanup.policy=compact"
    out = c.sluice("bench", "produce", "-q", "-j", "-", "records=5", "keys=5", "drain.s=60", settings)
    same(True, json.loads(out)["target"]["syncs"], "syncs, despite write.caching")
    c.stop()


CASES = [compacted_topics_sync, new_topics, spread_over_leaders, default_replicas, through_faults, healthy_rounds]
