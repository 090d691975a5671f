"""perf/features uses every feature on three nodes with TLS, finds the responses right, and has a row for each on its page."""

import json
import pathlib
import subprocess

from lib.results import check, same

FEATURES = pathlib.Path(__file__).resolve().parents[3] / "perf/features"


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


def run(ctx):
    ctx.results.run("feature_times/quick", lambda: quick(ctx))
