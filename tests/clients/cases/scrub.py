"""The scrubber of a standalone broker: its findings in the log, metrics, doctor and console. tests/clients/damages has the repairs."""

import re

from cases.cli import Cli
from lib import batch, wire
from lib.broker import LONG_SESSION, Upstream
from lib.browser import Browser
from lib.console import Console, keep_up
from lib.results import check, same
from lib.tiering import metric
from lib.wait import free_port, wait_until


def set_interval(broker, ms):
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.alter_config("", {"sluice.scrub.interval.ms": ms}, kind=4), "error of setting the interval")


def check_console(ctx, broker, console):
    """The page follows the scrubber without a reload. A screenshot stays in BUILD/screenshots."""
    keep_up(broker)
    with Browser(ctx.tmp / "chromium") as b:

        def tile(label):
            return b.run("Object.fromEntries([...document.querySelectorAll('.tile')].map(t => t.innerText.split('\\n')))").get(label, "")

        def found():
            return sum(metric(broker, f'sluice_scrub_findings_total{{file="{kind}"}}') for kind in ("segment", "auxiliary"))

        set_interval(broker, 20_000)  # so that a pass outlasts the page's refresh
        b.goto(f"{console.url}#/storage")
        b.wait(lambda: re.fullmatch(r"\d\d? % done", tile("Scrubber")), "the scrubber's progress")
        b.screenshot(ctx.build / "screenshots" / "scrubber.png")
        set_interval(broker, 0)
        b.wait(lambda: tile("Scrubber") == "idle", "an idle scrubber")
        b.wait(lambda: tile("Scrubber findings") == f"{found():.0f}", "the number of findings")
        same([], b.complaints, "complaints of the browser")


def findings(ctx):
    console = Console()
    listeners = {"sluice.metrics.listener": f"127.0.0.1:{free_port()}", "sluice.console.listener": console.address}
    broker = ctx.broker({"sluice.scrub.interval.ms": 1000, **listeners})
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
    if ctx.long:
        ctx.results.run("scrub/console", lambda: check_console(ctx, broker, console), ctx.logs)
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
