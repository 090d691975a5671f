"""A data volume at its limit is named by the metrics and by `sluice doctor`."""

from lib import batch, wire
from lib.coordinators import metric
from lib.results import same
from lib.wait import free_port, wait_until

from cases.cli import Cli


def named(ctx, key, value, label, *findings):
    """The configured limit is so low that any machine reaches it."""
    metrics = f"127.0.0.1:{free_port()}"
    broker = ctx.broker({key: value, "sluice.metrics.listener": metrics, "sluice.reactors": 2, "sluice.shards": 2}, name=label)
    broker.metrics = metrics
    cli, gauge = Cli(ctx, broker.bootstrap), f'sluice_disks_at_limit{{limit="{label}"}}'
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic("t", 1), "error of CreateTopics")
        c.wait_for_leaders("t", 1)

        def reported():
            for _ in range(20):
                same(0, c.produce("t", 0, batch.encode([bytes(20_000)])).error, "error of Produce")
            return metric(broker, gauge) == 1 and all(words in cli.text("doctor") for words in findings)

        wait_until(reported, 60, "the limit in the gauge and in doctor")
    # Write-back may reach the limit once more.
    wait_until(lambda: metric(broker, gauge) == 0 and "data volume" not in cli.text("doctor"), 60, "no limit to be named without load")
    wait_until(lambda: metric(broker, 'sluice_reactor_cpu_ns_total{reactor="1"}'), 60, "the second thread's CPU time")
    broker.stop()


def run(ctx):
    if ctx.upstream:
        return
    cases = [("sluice.disk.bytes.per.second", 100_000, "throughput", "at its throughput limit")]
    if ctx.long:
        cases.append(("sluice.disk.requests.per.second", 10, "iops", "at its IOPS limit, about 10 requests/s", "sluice.shards=1"))
    for case in cases:
        ctx.results.run(f"disk_limits/{case[2]}", lambda c=case: named(ctx, *c), ctx.logs)
