"""Steps in which the disk is the limit: default-sized batches at steady state, with the device's own counters, and their tables.

A subject that syncs is measured in a window of one continuous load, after its warm-up: a pause between the two would let it
catch up on write-back. One that does not sync is measured from a clean page cache to the end of a final sync.
"""

import dataclasses
import json
import os
import pathlib
import re
import subprocess
import tempfile
import time
from collections.abc import Callable
from typing import Any

from . import report, steps
from .subjects import Subject, is_upstream

Result = dict[str, Any]
Step = Callable[[steps.Runner, Subject, Result], Result]

# Java's batch.size is 16,384, and its batches stay just below it.
BATCHES = ["record.bytes=1000", "batch.bytes=16000"]
WARM_SHARE = 0.6  # of the measured time
PROGRESS = re.compile(r" *\d+ s( warm-up)?  produce")


@dataclasses.dataclass
class Sample:
    """Counters of the device and the broker at one moment; all 0 for a file system that has no single block device."""

    at: float
    cpu_s: float
    writes: int = 0
    written: int = 0
    flushes: int = 0


def sample(subject: Subject) -> Sample:
    now = Sample(time.monotonic(), subject.reading().cpu_s)
    device = subject.broker.dir.stat().st_dev
    path = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    if path.exists():
        fields = [int(n) for n in path.read_text().split()]  # the kernel's Documentation/block/stat.rst
        now.flushes = fields[15] if len(fields) > 15 else 0
        now.writes, now.written = fields[4] - now.flushes, fields[6] * 512
    return now


def sync(subject: Subject) -> None:
    subprocess.run(["sync", "--file-system", subject.broker.dir], check=True, timeout=300)


def rest(subject: Subject) -> None:
    """Waits, 10 s at most, until the device is nearly idle: the previous step's write-back must not count for this one."""
    sync(subject)
    for _ in range(40):
        before = sample(subject)
        time.sleep(0.25)
        if sample(subject).written - before.written < 1 << 20:
            return


def sampled_load(run: steps.Runner, subject: Subject, args: list[str], seconds: float) -> tuple[Result, list[tuple[bool, Sample]]]:
    """Runs `sluice bench`, and takes a sample at each of its progress lines: (the result, [(in the warm-up, sample)])."""
    if run.left() < seconds + 3:
        raise steps.Skipped(f"{run.left():.0f} s left, {seconds:.0f} needed")
    command = ["timeout", f"{seconds * 3 + 90:.0f}", "taskset", "-c", run.load_cpus, run.sluice, "bench", "--json", "-",
               f"brokers={subject.address}", *args]
    samples, messages = [], []
    with tempfile.TemporaryFile("w+") as out:
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.PIPE, text=True) as load:
            try:
                for line in load.stderr or ():
                    if progress := PROGRESS.match(line):
                        samples.append((bool(progress[1]), sample(subject)))
                    elif line.strip():
                        messages.append(line)
            except BaseException:
                load.terminate()
                raise
        out.seek(0)
        if load.returncode:
            raise RuntimeError(f"sluice bench ended with {load.returncode}: {''.join(messages)[-1000:]} {out.read()[-500:]}")
        return json.load(out), samples


def costs(first: Sample, last: Sample, produced: int) -> Result:
    seconds, written = last.at - first.at, last.written - first.written
    result = {"cores": (last.cpu_s - first.cpu_s) / seconds}
    if written and produced:
        result |= {"writes_per_s": max(last.writes - first.writes, 0) / seconds, "flushes_per_s": (last.flushes - first.flushes) / seconds,
                   "device_mb_per_s": written / 1e6 / seconds, "amplification": written / produced}
    return result


def synced_load(run: steps.Runner, subject: Subject, args: list[str], seconds: float) -> Result:
    warm = seconds * WARM_SHARE
    raw, samples = sampled_load(run, subject, [*args, f"warmup.s={warm}", f"duration.s={seconds}"], warm + seconds)
    first = [s for in_warm_up, s in samples if in_warm_up][-1]
    return steps.summary(raw) | costs(first, samples[-1][1], raw["produced"]["bytes"])


def unsynced_load(run: steps.Runner, subject: Subject, args: list[str], seconds: float, paced: bool) -> Result:
    def limited(to_s: float) -> list[str]:
        # The page cache takes many times what the model does, and the sync would last that much longer.
        model_rate = int(os.environ.get("BYTES_PER_S", 131072000)) if "SLUICE_VOLUME_MODEL" in os.environ and not paced else 0
        return [*args, f"duration.s={to_s}", f"records={int(model_rate * to_s / 1000)}"]

    sampled_load(run, subject, limited(seconds * WARM_SHARE / 3), seconds)
    sync(subject)
    first = sample(subject)
    raw, samples = sampled_load(run, subject, limited(seconds), seconds)
    first.at = samples[0][1].at - raw["series"][0]["t"]  # when the load began
    sync(subject)
    last = sample(subject)
    result = steps.summary(raw) | costs(first, last, raw["produced"]["bytes"])
    result["acked_mb_per_s"] = result["mb_per_s"]
    result["mb_per_s"] = raw["produced"]["bytes"] / 1e6 / (last.at - first.at)
    return result


def load(partitions: int, rate: int = 0, linger_ms: int = 0) -> Step:
    def step(run: steps.Runner, subject: Subject, _memory: Result) -> Result:
        args = ["produce", *BATCHES, f"topic=sustained-{partitions}", f"partitions={partitions}", "timeout.ms=60000",
                f"producers={1 if rate else 4}", f"rate={rate}", f"linger.ms={linger_ms}"]
        seconds = run.scale * (0.6 if rate else 1)
        sampled_load(run, subject, [*args, "records=1"], 1)  # creates the topic
        rest(subject)
        if subject.durability == "synced":
            return synced_load(run, subject, args, seconds)
        return unsynced_load(run, subject, args, seconds, bool(rate))

    return step


def warm(run: steps.Runner, subject: Subject, _memory: Result) -> Result:
    """Many small requests: they warm a JVM's compilers, and leave little to sync."""
    seconds = run.warm_upstream if is_upstream(subject.name) else 0.5  # type: ignore[attr-defined]
    run.bench(subject, ["produce", "topic=warm", "partitions=8", "producers=4", "record.bytes=100", "rate=40000",
                        f"duration.s={seconds}"], seconds)
    return {"seconds": seconds}


# name: (what the report calls it, step)
PACED = {
    "steady-12": ("10 MB/s, 12 partitions", load(12, 10000)),
    "steady-100": ("50 MB/s, 100 partitions, linger 5 ms", load(100, 50000, 5)),
    "steady-1000": ("10 MB/s, 1,000 partitions, linger 5 ms", load(1000, 10000, 5)),
}
FULL = {f"full-{n}": (f"full rate, {n:,} partitions", load(n)) for n in (12, 100, 1000)}
STEPS = [(name, step) for name, (_, step) in (PACED | FULL).items()]


def row(results: report.Results, subject: str, step: str) -> list[str]:
    def cell(digits: int, *path: str, scale: float = 1.0) -> str:
        return report.show(results.median(subject, step, *path), digits, scale)

    def with_range(digits: int, values: list[float], median: str) -> str:
        return f"{median} ({min(values):.{digits}f}-{max(values):.{digits}f})" if len(values) > 1 else median

    rounds = results.rows(subject, step)
    p99 = [r["latency"]["p99"] / 1e3 for r in rounds if r["latency"]]
    return [subject, with_range(0, [r["mb_per_s"] for r in rounds], cell(1, "mb_per_s")), cell(2, "latency", "p50", scale=1e-3),
            with_range(1, p99, cell(2, "latency", "p99", scale=1e-3)), cell(0, "writes_per_s"), cell(0, "flushes_per_s"),
            cell(0, "device_mb_per_s"), cell(2, "amplification"), cell(2, "cores"), cell(1, "stolen_percent")]


def tables(data: Result) -> str:
    """The report's section on these steps; empty if none of them ran."""
    results = report.Results(data)
    head = ["load", "broker", "MB/s on disk", "p50 ms", "p99 ms", "device writes/s", "flushes/s", "device MB/s", "write amplification",
            "broker cores", "steal %"]
    rows = [[title, *row(results, subject, step)] for step, (title, _) in (FULL | PACED).items() for subject in results.subjects()
            if results.rows(subject, step)]
    if not rows:
        return ""
    where = data["machine"].get("volume") or "the machine's own disk"
    return (f"## Batches of 16 KB at steady state\n\nOn {where}. Medians of the rounds, with the lowest and the highest in brackets. "
            "Kafka (`upstream`) acknowledges from the page cache: its latencies include no sync, and its MB/s include the final one.\n\n"
            + report.table(head, rows))


def markdown(data: Result) -> str:
    """The whole report of a run that has only these steps."""
    machine, results = data["machine"], report.Results(data)
    lines = [f"`{data['command']}`, {data['date']}", f"Commits: {', '.join(f'{k} {v}' for k, v in data['commits'].items())}",
             f"{machine['cores']} x {machine['cpu']}, {machine['memory_gib']} GiB, Linux {machine['kernel']}, "
             f"load average {machine['load_before'][0]:.1f} before the run; {machine['limits']}; Kafka {machine['upstream']}"]
    if results.rows("sluice", "write"):
        lines.append(f"A synced 4 KiB write without a broker: {report.percentiles(results, 'sluice', 'write')} ms (p50 / p99 / p99.9)")
    for step in data["steps"]:
        result = step.get("result", {})
        problems = [step.get("error") or step.get("skipped"), result.get("unanswered") and f"{result['unanswered']} records unacknowledged",
                    result.get("generator_late") and f"the generator was late (p99 {result['late']['p99'] / 1e3:.1f} ms)"]
        lines += [f"Round {step['round']}, {step['subject']}, {step['step']}: {problem}" for problem in problems if problem]
    return "# Sustained load\n\n" + tables(data) + "\n" + "".join(f"- {line}\n" for line in lines)
