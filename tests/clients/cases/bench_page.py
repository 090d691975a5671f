"""The first page of a benchmark's report prints on one sheet in Chromium, and has what a reader needs without the details."""

import base64
import re

from cases.bench_targets import FEW, start
from lib.browser import Browser
from lib.results import check, same

PAPERS = {"A4": (8.27, 11.69), "Letter": (8.5, 11)}  # inches
LABEL = "<img src=x onerror=alert(1)>, on three machines with 8 cores, 32 GiB of memory and a volume of 250 MB/s each"
LOAD = ["partitions=2", "compression=lz4", "key.bytes=16", "record.bytes=300-2000"]
# No machine is too slow for this bound. The test does not depend on whether a rate is sustained.
RAMP = ["ramp", "ramp.p99.ms=60000", "ramp.from=20", "ramp.to=20", "ramp.step.s=0.5", "ramp.round.s=0.5", "own.groups=0"]


def sheets(browser, paper):
    width, height = PAPERS[paper]
    pdf = base64.b64decode(browser.call("Page.printToPDF", paperWidth=width, paperHeight=height)["data"])
    return len(re.findall(rb"/Type\s*/Page\b", pdf))


def report(ctx, browser, name, args, parts):
    page = (ctx.tmp / f"{name}.html").resolve()
    with start(ctx, *args, *LOAD, "-q", "--html", page) as p:
        out, err = p.communicate(timeout=240)
    check(p.returncode in (0, 4), f"exit status {p.returncode}: {err}")
    browser.goto(page.as_uri())
    browser.wait(lambda: browser.run("location.href + document.readyState") == page.as_uri() + "complete", "the page")
    same(0, browser.run("document.querySelectorAll('script, img, link, iframe, [src]').length"), "elements that run or load")
    browser.call("Emulation.setEmulatedMedia", media="print")
    same("page", browser.run("getComputedStyle(document.querySelector('.rest')).breakBefore"), "the break before the details")
    browser.run("document.querySelector('.rest').remove()")
    for paper in PAPERS:
        same(1, sheets(browser, paper), f"sheets of {paper} for the first page")
    text = browser.text()
    for part in (LABEL, "lz4 compression", "keys of 16 bytes", "300 to 2000 bytes", "1 replica, acks=all", "syncs to disk", *parts):
        check(part in text, f"no {part!r} on the first page:\n{text}")
    sentence = browser.run("document.querySelector('.result').textContent")
    check(LABEL.split(",")[0] in sentence, f"the sentence does not name the cluster: {sentence}")
    check(args[0] != "compare" or sentence in out.splitlines(), f"the terminal lacks {sentence!r}:\n{out}")
    check(browser.run("document.querySelector('svg') !== null"), "the first page has no plot")
    same([], browser.complaints, "the browser's complaints")


def run(ctx):
    if ctx.kind != "sluice":
        return
    b = ctx.broker()
    # One broker on both sides, of which one syncs, fills the page with warnings.
    pair = ["compare", b.bootstrap, b.bootstrap, "--rounds=1", "--warm=0", "--a-label", LABEL, "--b-config", "write.caching=true"]
    pair += ["--b-label", LABEL, "--a-pids", str(b.proc.pid), "--b-pids", str(b.proc.pid)]
    reports = {
        "one-run": (["e2e", "-b", b.bootstrap, "--label", LABEL, *FEW], ["The cost is not measured"]),
        "two-loads": ([*pair, *FEW], ["Load: latency", "Load: throughput", "same bytes", "mean batch received", "only A syncs"]),
        "ramp": ([*pair, *RAMP], ["3 subscriptions", "sustained rate", "bound: 60000", "only A syncs"]),
    }
    with Browser(ctx.tmp / "chromium") as browser:
        for name, (args, parts) in reports.items():
            ctx.results.run(f"bench_page/{name}", lambda n=name, a=args, p=parts: report(ctx, browser, n, a, p))
    b.stop()
