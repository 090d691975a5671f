"""perf/features uses every feature on three nodes with TLS, finds the responses right, and has a row for each on its page."""

import json
import pathlib
import subprocess
import sys

from lib.results import check, same

FEATURES = pathlib.Path(__file__).resolve().parents[3] / "perf/features"
TERMINATED = '''
import os, signal, sys, time
from harness import bare_writer
signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
with bare_writer.beside(sys.argv[1]):
    time.sleep(0.5)
    try:
        os.killpg(0, signal.SIGTERM)
    finally:
        time.sleep(0.5)  # the writer ends first
'''


def quick(ctx):
    out = ctx.tmp / "page"
    options = ["--quick", "--no-kafka", "--setups", "three-tls", "--seed", "2", "--build", ctx.build, "--deps", ctx.deps, "--out", out]
    done = subprocess.run(["timeout", "600", FEATURES, *options], capture_output=True, text=True, check=False)
    same(0, done.returncode, f"exit status:\n{done.stdout}{done.stderr}")
    results = [step["result"] for step in json.loads((out / "features.json").read_text())["steps"]]
    check(results and all(r["median_ms"] and r["per_s"] and r["cpu_us"] for r in results), f"a figure is missing: {results}")
    page = (out / "features.md").read_text()
    same(len(results), page.count(" | small | ") + page.count(" | large | "), "rows of the page")
    check("A trial" in page, "a quick run's page does not say that it is a trial")


def terminated(ctx):
    """Any other exception than the exit would count as one failed step, and the benchmark would go on."""
    done = subprocess.run([sys.executable, "-c", TERMINATED, ctx.tmp], cwd=FEATURES.parent, start_new_session=True, capture_output=True,
                          text=True, timeout=60, check=False)
    same(143, done.returncode, f"exit status after SIGTERM to the process group:\n{done.stderr}")


def run(ctx):
    ctx.results.run("feature_times/terminated", lambda: terminated(ctx))
    ctx.results.run("feature_times/quick", lambda: quick(ctx))
