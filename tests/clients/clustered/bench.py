"""`sluice bench` against a cluster."""

import json
import subprocess

from lib import bench_at, cluster
from lib.results import same
from lib.wait import ever_longer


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


CASES = [new_topics, through_faults]
