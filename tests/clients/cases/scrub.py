"""The scrubber of a standalone broker: its findings in the log, the metrics and doctor. tests/clients/damages has the repairs."""

from cases.cli import Cli
from lib import batch, wire
from lib.broker import LONG_SESSION, Upstream
from lib.results import check, same
from lib.tiering import metric
from lib.wait import free_port, wait_until


def findings(ctx):
    broker = ctx.broker({"sluice.scrub.interval.ms": 1000, "sluice.metrics.listener": f"127.0.0.1:{free_port()}"})
    with wire.Connection(broker.host, broker.port) as c:
        c.create_topic("t", 1, {"segment.bytes": "20000"})
        c.wait_for_leaders("t", 1)
        for _ in range(20):
            same(0, c.produce("t", 0, batch.encode([bytes(3000)])).error, "error of Produce")
    broker.stop()
    first, second, *_ = broker.segments("t")
    index = second.with_suffix(".index")
    entries = index.read_bytes()
    index.write_bytes(bytes(len(entries)))
    first.write_bytes(first.read_bytes().replace(bytes(100), b"x" * 100, 1))
    broker.start()
    for kind in ("segment", "auxiliary"):
        wait_until(lambda k=kind: metric(broker, f'sluice_scrub_findings_total{{file="{k}"}}'), 60, f"a damaged {kind} file to be found")
    wait_until(lambda: all(f"file={f}" in broker.log_path.read_text() for f in (first, index)), 60, "the log to name both files")
    same(entries, index.read_bytes(), "the rebuilt index")
    text = Cli(ctx, broker.bootstrap).run("doctor", status=1)[0].decode()
    check("its pass is at" in text and "auxiliary files" in text, f"doctor says: {text}")
    wait_until((broker.data / "sluice.scrub").exists, 60, "the position to be stored")
    broker.stop()
    if ctx.long:
        kafka = Upstream(ctx.build, ctx.deps, broker.dir, LONG_SESSION)
        ctx.brokers.append(kafka)
        kafka.start()
        with wire.Connection(kafka.host, kafka.port) as c:
            c.wait_for_leaders("t", 1)
            same(20, c.fetch("t", 0, int(second.stem)).high_watermark, "the end offset under Kafka")


def run(ctx):
    if not ctx.upstream:
        ctx.results.run("scrub/findings", lambda: findings(ctx), ctx.logs)
