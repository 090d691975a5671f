"""Runs load generators against a subject, within a time limit."""

import re
import subprocess
import time

from . import bench

KB = "record.bytes=1000"
PACED_S = 20  # in a shorter window one stall or one checkpoint decides the p99
PERF = re.compile(
    r"([\d.]+) records/sec \(([\d.]+) MB/sec\), ([\d.]+) ms avg latency, ([\d.]+) ms max latency, (\d+) ms 50th, (\d+) ms 95th, "
    r"(\d+) ms 99th, (\d+) ms 99.9th")


class Skipped(Exception):
    """No time is left for a step."""


class Runner:
    """Runs programs against one subject; knows where everything is and how much time is left."""

    def __init__(self, build, deps, load_cpus, deadline, scale, paced_s=PACED_S):
        self.build, self.deps, self.deadline = build, deps, deadline
        self.wrapper = ["taskset", "-c", load_cpus]
        self.scale = scale  # seconds of an ordinary measurement
        self.paced_s = paced_s

    def left(self):
        return self.deadline - time.monotonic()

    def limit(self, seconds):
        """The timeout of a load that should take so long."""
        if self.left() < seconds + 3:
            raise Skipped(f"{self.left():.0f} s left, {seconds:.0f} needed")
        return min(self.left() + 20, seconds * 3 + 90)

    def execute(self, command, seconds):
        """Runs a load program, and returns its output."""
        done = subprocess.run([*self.wrapper, *command], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False,
                              timeout=self.limit(seconds))
        if done.returncode:
            raise RuntimeError(f"{command[:3]} ended with {done.returncode}:\n{done.stdout[-1500:]}\n{done.stderr[-1500:]}")
        return done.stdout

    def bench(self, subject, args, seconds, allow_faults=False):
        return bench.run(self.build, subject.address, *args, wrapper=self.wrapper, timeout=self.limit(seconds), allow_faults=allow_faults)

    def java(self, main, args, seconds):
        classpath = f"{self.deps}/java-classes:{self.deps}/jars/*"
        return self.execute(["java", "-Xmx512m", "-cp", classpath, main, *map(str, args)], seconds)


def percentiles(histogram):
    return {key: histogram[key] for key in ("count", "p50", "p99", "p99.9", "max")} if histogram["count"] else {}


def summary(r):
    """What the report needs of a result of `sluice bench`."""
    wire = r["produced"]["wire_bytes"]
    per_record = wire / r["produced"]["records"] if r["produced"]["records"] else 0
    read_per = r["consumed"]["wire_bytes"] / r["consumed"]["records"] if r["consumed"]["records"] else 0
    return {
        "mb_per_s": r["produced"]["mb_per_s"],
        "records_per_s": r["produced"]["records_per_s"],
        "read_mb_per_s": r["consumed"]["mb_per_s"],
        "catchup_mb_per_s": r["consumed"]["catchup_mb_per_s"],
        "latency": percentiles(r["latency_us"]),
        "e2e": percentiles(r["e2e_us"]),
        "unanswered": r["totals"]["made"] - r["totals"]["acked"],
        "late": {k: r["late_us"][k] for k in ("p50", "p99", "max")},
        "gb_in": r["totals"]["acked"] * per_record / 1e9,
        "gb_out": r["totals"]["read"] * read_per / 1e9,
        "generator_cpu_s_per_gb": r["generator_cpu_s_per_gb"],
        "generator_late": r["generator_late"],
        "faults": bench.faults(r),
    }
