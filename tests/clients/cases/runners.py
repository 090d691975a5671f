"""The test programs themselves: a planted sanitizer report fails a test that otherwise passes, and --only has one meaning."""

import pathlib
import shlex
import subprocess
import sys

from lib import runner
from lib.results import Unavailable, check, same

HERE = pathlib.Path(__file__).resolve().parents[1]
REPORT = "ERROR: AddressSanitizer: heap-use-after-free"
USE_AFTER_FREE = "#include <stdlib.h>\nint main(void) { char *volatile p = malloc(1); free(p); return *p; }"

# Its build directory has a sluiced that reports and then serves, and `faulty`, which only reports.
PROGRAM = """
import subprocess, sys
from lib import jobs, runner
from lib import runner
from lib.results import Results

def faulty(ctx):
    subprocess.run([ctx.build / "faulty"], stderr=subprocess.DEVNULL)

TESTS = {"running": lambda ctx: ctx.broker(), "removed": lambda ctx: ctx.broker().destroy(), "command": faulty,
         "late": lambda ctx: None, "clean": lambda ctx: None}

def play(args, name, results):
    with runner.case(args, results, name) as ctx:
        results.run(name, lambda: TESTS[name](ctx))
        if name == "late":
            ctx.broker()

args, results = runner.start(runner.parser("", "jobs")), Results()
jobs.run_all(play, args, TESTS, results)
sys.exit(results.finish())
"""


def planted_build(ctx):
    build = ctx.tmp / "build"
    build.mkdir()
    command = ["cc", "-w", "-fsanitize=address", "-xc", "-", "-o", build / "faulty"]
    if subprocess.run(command, input=USE_AFTER_FREE, text=True, check=False).returncode:
        raise Unavailable("the compiler lacks AddressSanitizer")
    (build / "sluice").symlink_to(ctx.build / "sluice")
    (build / "sluiced").write_text(f'#!/bin/sh\n"${{0%/*}}/faulty"\nexec {shlex.quote(str(ctx.build / "sluiced"))} "$@"\n')
    (build / "sluiced").chmod(0o755)
    return build


def fails(names, *command):
    done = subprocess.run([sys.executable, *command], cwd=HERE, stdout=subprocess.PIPE, text=True, timeout=600, check=False)
    failures = {text.split()[0]: text for text in f"\n{done.stdout}".split("\nFAIL  ")[1:]}
    same((1, sorted(names)), (done.returncode, sorted(failures)), f"exit status and failures of\n{done.stdout}")
    for text in failures.values():
        check(REPORT in text.splitlines()[1], f"it fails for another reason: {text}")


def every_source(build):
    for jobs in "12":
        fails(["running", "removed", "command", "late/no-findings"], "-c", PROGRAM, build, "--jobs", jobs)


def cluster_that_is_not_stopped(ctx, build):
    fails(["cluster/checkup/no_quorum"], HERE / "cluster", build, "--deps", ctx.deps, "--only", "checkup/no_quorum")


def only():
    def chosen(*words):
        try:
            return runner.choose(runner.parser("", "only long").parse_args([".", *words]), ["a/x", "a/slow", "ab/x", "c"], ["a/slow"])
        except SystemExit:
            return "refused"

    for words, want in {
        "": ["a/x", "ab/x", "c"],
        "--long": ["a/x", "a/slow", "ab/x", "c"],
        "--only a": ["a/x"],
        "--only a --long": ["a/x", "a/slow"],
        "--only a/slow": ["a/slow"],
        "--only a*": ["a/x", "a/slow", "ab/x"],
        "--only c,ab --only a/x": ["a/x", "ab/x", "c"],
        "--only c --only x": "refused",
    }.items():
        same(want, chosen(*words.split()), f"the tests of {words!r}")


def run(ctx):
    if ctx.upstream:
        return
    ctx.results.run("runners/only", only)
    build = planted_build(ctx)
    ctx.results.run("runners/reports", lambda: every_source(build))
    ctx.results.run("runners/cluster", lambda: cluster_that_is_not_stopped(ctx, build))
