#!/usr/bin/env python3
"""Runs each benchmark of a google-benchmark program once, briefly: tools/lib/micro.py PROGRAM. Ends with 'N passed, N failed'."""

import json
import subprocess
import sys


def fault_of(program: str, name: str) -> str | None:
    """What went wrong with one benchmark, in any of its variants. Each has a process of its own, so that a crash has a name."""
    command = [program, f"--benchmark_filter=^{name}(/|$)", "--benchmark_min_time=0.001", "--benchmark_format=json"]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=300)
    if done.returncode:
        return f"status {done.returncode}: {done.stderr[-2000:]}"
    runs = json.loads(done.stdout)["benchmarks"] if done.stdout else []
    errors = [f"{run['name']}: {run['error_message']}" for run in runs if run.get("error_occurred")]
    return "; ".join(errors) or (None if runs else "it did not run")


def main(program: str) -> int:
    listed = subprocess.run([program, "--benchmark_list_tests"], capture_output=True, text=True, check=True).stdout
    names = sorted({line.split("/")[0] for line in listed.splitlines()})
    failed = 0
    for name in names:
        fault = fault_of(program, name)
        print(f"FAIL  {name}: {fault}" if fault else f"ok    {name}", flush=True)
        failed += bool(fault)
    print(f"{len(names) - failed} passed, {failed} failed")
    return 1 if failed or not names else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
