"""Runs `sluice bench --at`, with commands that are shell text or functions of the test."""

import json
import subprocess
import tempfile

from .bench_status import ignoring_checks
from .results import check, same
from .wait import wait_until


def start(ctx, bootstrap, *args, **popen):
    command = [ctx.build / "sluice", "bench", "e2e", "-q", "-b", bootstrap, "rate=500", "record.bytes=100", "drain.s=60", *args]
    return subprocess.Popen(command, stdin=subprocess.DEVNULL, text=True, **popen)


def compare(ctx, bootstrap, *args, status=0):
    """The JSON result of comparing a cluster with itself, or None."""
    command = [ctx.build / "sluice", "bench", "compare", bootstrap, bootstrap, "-j", "-", "--warm=0", "warmup.s=0", "rate=500",
               "record.bytes=100", "partitions=3", "drain.s=60", *args]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=480)
    same(status, done.returncode, f"exit status: {done.stderr}")
    return json.loads(done.stdout or "null")


def run(ctx, bootstrap, commands, *args, status=0):
    """The JSON result. `commands` maps SECONDS[:LABEL] to a command. For a function, the command lasts until the test has called it.
    `status` is the exit status to expect, or a function that derives it from the result."""
    with tempfile.TemporaryDirectory(dir=ctx.tmp) as name:
        flags, options, calls = ctx.tmp / name, [], []
        for i, (when, command) in enumerate(commands.items()):
            text = f": > {flags}/due{i}; until [ -e {flags}/done{i} ]; do sleep 0.05; done" if callable(command) else command
            options += ["--at", f"{when}={text}"]
            calls += [(i, command)] if callable(command) else []
        with open(flags / "err", "w") as err, start(ctx, bootstrap, "-j", flags / "json", *options, *args, stdout=err, stderr=err) as p:
            try:
                for i, call in calls:
                    wait_until(lambda i=i: p.poll() is not None or (flags / f"due{i}").exists(), 120, f"command {i}", max_step=0.02)
                    call()
                    (flags / f"done{i}").touch()
                p.wait(240)
            finally:
                p.terminate()
        said = (flags / "err").read_text()
        check((flags / "json").exists(), f"no result, and exit status {p.returncode}: {said}")
        result = json.loads((flags / "json").read_text())
        same(status(result) if callable(status) else status, ignoring_checks(p.returncode), f"exit status: {said}")
        return result
