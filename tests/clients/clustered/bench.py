"""`sluice bench` against a cluster."""

import json
import subprocess

from lib import cluster
from lib.results import same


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


CASES = [new_topics]
