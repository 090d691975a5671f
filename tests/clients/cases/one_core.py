"""perf/capacity runs every stage and resumes, and its page marks what is unfair or only a lower bound. No figure is judged."""

import json
import pathlib
import subprocess

from lib.results import check, same

CAPACITY = pathlib.Path(__file__).resolve().parents[3] / "perf/capacity"


def capacity(ctx, *options, status=0):
    command = [CAPACITY, "--build", ctx.unsanitized("sluiced").parent, "--deps", ctx.deps, "--out", ctx.tmp / "page", *options]
    done = subprocess.run(["timeout", "900", *command], capture_output=True, text=True, check=False)
    same(status, done.returncode, f"exit status:\n{done.stdout}{done.stderr}")
    return done.stderr


def saved(ctx):
    return json.loads((ctx.tmp / "page/capacity.json").read_text())


def stages_and_resume(ctx):
    short = ["--quick", "--unconfined", "--rounds", "1", "--seconds", "1", "--subjects", "cached"]
    capacity(ctx, *short, "--loads", "commit")
    first = saved(ctx)["steps"]
    same(["commit/full", "commit/equal"], [step["step"] for step in first], "steps of a quick run")
    capacity(ctx, *short, "--resume", "--loads", "commit", "--stages", "full", "sustained", "equal")
    others = ["tls-consumers", "drawn-1-1", "replicated"]
    capacity(ctx, *short, "--resume", "--seed", "1", "--loads", *others, "--stages", "equal", "--rate", "500")
    steps = saved(ctx)["steps"]
    same(first, steps[:2], "the steps that were saved before")
    same(["commit/sustained", *(f"{name}/equal" for name in others)], [step["step"] for step in steps[2:]], "the resumed steps")
    check(steps[2]["result"]["steps"], "the search has no steps")
    check(all(step["result"]["cpu_us"] > 0 for step in steps[:2] + steps[3:]), f"a figure is missing: {steps}")
    page = (ctx.tmp / "page/capacity.md").read_text()
    same(4, page.count("| Sluice, write caching |"), "rows of the page")
    check("A trial" in page, "a quick run's page does not say that it is a trial")


def marks(ctx):
    def ratios(ours=None, theirs=None):
        """The row and the mean of `bulk`, if these figures of each stage replace fair ones."""
        fair = {"full": {"rate": 100, "limit": "core", "clearing_percent": 15, "written_percent": 90, "compiling_percent": 5},
                "sustained": {"rate": 50, "limit": "cluster"}, "equal": {"rate": 40, "offered": 40, "p99_ms": 50, "cpu_us": 8}}
        faster = {"full": {"rate": 300}, "sustained": {"rate": 200}, "equal": {"cpu_us": 2}}
        steps = [{"round": 1, "subject": subject, "step": f"bulk/{stage}", "result": result | base.get(stage, {}) | own.get(stage, {})}
                 for subject, base, own in (("cached", faster, ours or {}), ("kafka", {}, theirs or {})) for stage, result in fair.items()]
        data = {"runs": [], "trial": False, "steps": steps, "labels": {"cached": "Ours", "kafka": "Theirs"},
                "loads": {"bulk": {"title": "", "partitions": 1, "keys": ""}}}
        (ctx.tmp / "page").mkdir(exist_ok=True)
        (ctx.tmp / "page/capacity.json").write_text(json.dumps(data))
        capacity(ctx, "--report")
        return (ctx.tmp / "page/capacity.md").read_text().partition("## Ours, over Theirs")[2]

    generator = {"full": {"limit": "generator"}}
    for changes, words in (((), "| 3.00 | 4.00 | 3.00 | 0.25 |\n"), ((), "0.25 over the fair ones (1)"),
                           ((generator,), "| at least 3.00 | 4.00 | at least 3.00 |"), (({}, generator), "| at most 3.00 | 4.00 |"),
                           ((generator, generator), "| `bulk` | 4.00 | 0.25 |"), (({"sustained": {"rate": 0}},), "| 3.00 | 0.00 | 0.00 |")):
        check(words in (page := ratios(*changes)), f"with {changes} the page lacks {words!r}: {page}")
    for change in ({"full": {"clearing_percent": 16}}, {"full": {"written_percent": 89}}, {"sustained": {"compiling_percent": 6}},
                   {"equal": {"p99_ms": 51}}, {"equal": {"rate": 38}}):
        for page in (ratios(change), ratios({}, change)):
            check("**unfair**" in page and "the fair ones" not in page, f"{change} counts as fair: {page}")


def refusals(ctx):
    for options, words in ((["--loads", "drawn-1-1"], "must be among"), (["--subjects", "before-cached"], "need --before"),
                           (["--stages", "equal"], "needs --rate")):
        check(words in (said := capacity(ctx, "--quick", "--unconfined", *options, status=2)), f"{options}: {said}")


def run(ctx):
    for name, test in (("marks", marks), ("refusals", refusals), ("stages-and-resume", stages_and_resume)):
        ctx.results.run(f"one_core/{name}", lambda test=test: test(ctx))
