"""Steps in which the disk is the limit: default-sized batches at steady state, with the device's own counters, and their tables.

A step is measured in a window of one continuous load, after its warm-up: a pause between the two would let the broker catch up on
write-back. A light load never fills a cache, so there a subject that does not sync is measured from a clean cache
to the end of a final sync.
"""

import json
import os
import re
import statistics
import subprocess
import tempfile
import threading
import time
from typing import Any

from . import clients, plots, report, steps
from .device import Sample, costs, rest, sample, sync
from .lib_clients import wire
from .subjects import Subject, is_upstream

Result = dict[str, Any]
Step = clients.Step

# Java's batch.size is 16,384, and its batches stay just below it.
BATCHES = ["record.bytes=1000", "batch.bytes=16000"]
WARM_SHARE = 0.6  # of the measured time
WRITE_BACK_BUSY_S = 10  # until the kernel's write-back keeps the disk busy
JOURNAL_GROWTH_S = 20  # a light load on many partitions adds journal files, filled with zeros; this skips only the first ones
PROGRESS = re.compile(r" *\d+ s( warm-up)?  produce")


def model_rate() -> int:
    """Bytes a second of the modelled volume; 0 on a real disk."""
    return int(os.environ.get("BYTES_PER_S", 131072000)) if "SLUICE_VOLUME_MODEL" in os.environ else 0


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


def steady_load(run: steps.Runner, subject: Subject, args: list[str], seconds: float, least_warm: float) -> Result:
    warm = max(seconds * WARM_SHARE, least_warm)
    raw, samples = sampled_load(run, subject, [*args, f"warmup.s={warm}", f"duration.s={seconds}"], warm + seconds)
    first, last = [s for in_warm_up, s in samples if in_warm_up][-1], samples[-1][1]
    result, stored = steps.summary(raw), raw["produced"]["bytes"]
    if subject.durability == "not synced":  # what the page cache gained has not reached the disk
        stored -= last.dirty - first.dirty
        result["mb_per_s"] *= stored / raw["produced"]["bytes"]
        sync(subject)  # or the next step's topic is created behind a gigabyte of write-back
    return result | costs(first, last, stored)


def light_unsynced_load(run: steps.Runner, subject: Subject, args: list[str], seconds: float) -> Result:
    sampled_load(run, subject, [*args, f"duration.s={seconds * WARM_SHARE / 3}"], seconds)
    sync(subject)
    first = sample(subject)
    raw, samples = sampled_load(run, subject, [*args, f"duration.s={seconds}"], seconds)
    first.at = samples[0][1].at - raw["series"][0]["t"]  # when the load began
    sync(subject)
    last = sample(subject)
    result = steps.summary(raw) | costs(first, last, raw["produced"]["bytes"])
    result["mb_per_s"] = raw["produced"]["bytes"] / 1e6 / (last.at - first.at)
    return result


def prepared(run: steps.Runner, subject: Subject, topic: str, partitions: int, extra: list[str]) -> list[str]:
    """The arguments of a load on a topic whose partitions all have a segment, after a rest."""
    args = ["produce", *BATCHES, f"topic={topic}", f"partitions={partitions}", "timeout.ms=60000", *extra]
    sampled_load(run, subject, [*args, "producers=1", "rate=0", f"records={16 * partitions}"], 1)
    rest(subject)
    return args


def load(partitions: int, rate: int = 0, linger_ms: int = 0, extra: tuple[str, ...] = (), share: float = 1.0) -> Step:
    def step(run: steps.Runner, subject: Subject, _memory: Result) -> Result:
        args = prepared(run, subject, f"sustained-{partitions}", partitions,
                        [f"producers={1 if rate else 4}", f"rate={rate}", f"linger.ms={linger_ms}", *extra])
        seconds = run.scale * (0.6 if rate else share)
        if subject.durability != "synced" and (rate or "inflight=1" in extra):
            return light_unsynced_load(run, subject, args, seconds)
        if subject.durability == "not synced":
            return steady_load(run, subject, args, seconds, WRITE_BACK_BUSY_S)
        if rate and partitions >= 1000 and not is_upstream(subject.name):
            return steady_load(run, subject, args, seconds, JOURNAL_GROWTH_S)
        # Write-back is in its steady state once it has been round all partitions: after 2 MB of the disk's work for each.
        rounds = partitions >= 1000 and not rate and subject.name in ("sluice", "sluice-cached")
        return steady_load(run, subject, args, seconds, partitions * 2e6 / (model_rate() or 400e6) if rounds else 0)

    return step


def deferred(run: steps.Runner, subject: Subject, _memory: Result) -> Result:
    args = prepared(run, subject, "deferred-1000", 1000, ["producers=4", "topic.config=flush.ms=1000"])
    return steady_load(run, subject, args, 4 * run.scale, 3)  # about the time between two checkpoints


def burst(run: steps.Runner, subject: Subject, _memory: Result) -> Result:
    args = prepared(run, subject, "sustained-1000", 1000, ["producers=4"])
    first = sample(subject)
    raw, _ = sampled_load(run, subject, [*args, "records=500000", "duration.s=0"], 15)
    result = steps.summary(raw) | costs(first, sample(subject), raw["produced"]["bytes"])
    if subject.durability != "synced":
        acknowledged = sample(subject).at
        sync(subject)
        megabytes = raw["produced"]["bytes"] / 1e6
        result["mb_per_s"] = megabytes / (megabytes / result["mb_per_s"] + sample(subject).at - acknowledged)
    return result


def behind(run: steps.Runner, subject: Subject, _memory: Result) -> Result:
    """A consumer stays at the beginning, and keeps fetching, while 1 GB is produced. Then all of that is read."""
    args, done = prepared(run, subject, "behind", 12, ["producers=4"]), threading.Event()

    def linger() -> None:
        with wire.Connection(subject.broker.host, subject.broker.port) as c:
            while not done.wait(0.1):
                for partition in range(12):
                    c.fetch("behind", partition, 0, max_bytes=1)

    reader = threading.Thread(target=linger)
    reader.start()
    try:
        sampled_load(run, subject, [*args, "records=1000000", "duration.s=0"], 30)
        first = sample(subject)
        raw = run.bench(subject, ["consume", "topic=behind"], 20)
    finally:
        done.set()
        reader.join()
    return steps.summary(raw) | {"device_read_percent": 100 * (sample(subject).read - first.read) / raw["consumed"]["wire_bytes"]}


def restart(run: steps.Runner, subject: Subject, _memory: Result) -> Result:
    """`kill -9` at full load on 1,000 partitions, when the journal is at its largest. Last, since the broker is another afterwards."""
    args = prepared(run, subject, "sustained-1000", 1000, ["producers=4"])
    seconds = 1000 * 1.4e6 / (model_rate() or 400e6)
    with subprocess.Popen([run.sluice, "bench", "--quiet", f"brokers={subject.address}", *args, "duration.s=600"],
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as producers:
        try:
            time.sleep(seconds)
            subject.broker.kill()
        finally:
            producers.kill()
    begin, logged = time.monotonic(), subject.broker.log_path.stat().st_size
    subject.broker.start()
    took = time.monotonic() - begin
    with subject.broker.log_path.open("rb") as log:
        log.seek(logged)
        journal = sum(int(kib) << 10 for kib in re.findall(rb"read\.kib=(\d+)", log.read()))
    return {"restart_s": took, "journal_mb": journal / 1e6}


def transactions(run: steps.Runner, subject: Subject, _memory: Result) -> Result:
    raw = run.bench(subject, ["txn", "topic=txn", "partitions=8", "txn.partitions=8", "transactors=1", "warmup.s=1",
                              f"duration.s={run.scale * 0.4}"], run.scale + 5)
    return {"per_s": raw["produced"]["records_per_s"] / 8}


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
OTHERS = {
    "deferred-1000": ("full rate, 1,000 partitions, `flush.ms=1000`", deferred),
    "burst-1000": ("the first 500 MB after a rest, 1,000 partitions", burst),
    "synchronous": ("one record at a time",
                    load(12, extra=("producers=1", "inflight=1", "batch.bytes=1100", "request.bytes=1100"), share=0.4)),
    "large": ("full rate, 8 partitions, 256 KiB batches", load(8, extra=("batch.bytes=256k",), share=0.6)),
    "java-1": ("`kafka-producer-perf-test` with its defaults, 1 partition", clients.java(1)),
    "java": ("`kafka-producer-perf-test` with its defaults, 12 partitions", clients.java(clients.PARTITIONS)),
    "librdkafka": ("librdkafka (`kcat`) with its defaults", clients.kcat),
    "java-group": ("`kafka-producer-perf-test` with a consumer group, 12 partitions", clients.java_with_group(clients.PARTITIONS)),
    "java-group-1": ("`kafka-producer-perf-test` with a consumer group, 1 partition", clients.java_with_group(1)),
}
# The light loads first, and full-1000 after the burst: a step should not inherit a large journal that it has not made.
ORDER = ["synchronous", *PACED, "burst-1000", *FULL, "deferred-1000", "large", "java-1", "java", "librdkafka", "java-group", "java-group-1"]
ONLY_WHEN_NAMED = ("java-group", "java-group-1", "restart")
ONLY_WITH_CACHING = ("deferred-1000",)
# These offer a fixed rate or amount, for which Kafka with an fsync for each request would need minutes.
TOO_LONG_FOR_SYNCED_KAFKA = ("steady-100", "steady-1000", "burst-1000", "behind")
STEPS = [*((name, (PACED | FULL | OTHERS)[name][1]) for name in ORDER), ("behind", behind), ("transactions", transactions),
         ("restart", restart)]


def row(results: report.Results, subject: str, step: str) -> list[str]:
    def cell(digits: int, *path: str, scale: float = 1.0) -> str:
        return report.show(results.median(subject, step, *path), digits, scale)

    def with_range(digits: int, values: list[float], median: str) -> str:
        return f"{median} ({min(values):.{digits}f}-{max(values):.{digits}f})" if len(values) > 1 else median

    rounds = results.rows(subject, step)
    p99 = [r["latency"]["p99"] / 1e3 for r in rounds if r["latency"]]
    return [plots.name_of(subject), with_range(0, [r["mb_per_s"] for r in rounds], cell(1, "mb_per_s")),
            cell(2, "latency", "p50", scale=1e-3),
            with_range(1, p99, cell(2, "latency", "p99", scale=1e-3)), cell(0, "writes_per_s"), cell(0, "flushes_per_s"),
            cell(0, "device_mb_per_s"), cell(2, "amplification"), cell(2, "cores"), cell(1, "stolen_percent")]


def tables(data: Result) -> str:
    """The report's section on these steps; empty if none of them ran."""
    results = report.Results(data)
    head = ["load", "broker", "MB/s on disk", "p50 ms", "p99 ms", "device writes/s", "flushes/s", "device MB/s", "write amplification",
            "broker cores", "steal %"]
    rows = [[title, *row(results, subject, step)] for step, (title, _) in (FULL | PACED | OTHERS).items() for subject in results.subjects()
            if results.rows(subject, step)]
    if not rows:
        return ""
    where = data["machine"].get("volume") or "the machine's own disk"
    return (f"## Batches of 16 KB at steady state\n\nOn {where}. Medians of the rounds, with the lowest and the highest in brackets. "
            "A broker that does not sync acknowledges from memory: its latencies include no sync, and its MB/s count only what has reached "
            "the disk.\n\n"
            + report.table(head, rows))


HEADLINE = {"full-12": "12 partitions", "full-100": "100", "full-1000": "1,000", "java-1": "Java, 1", "java": "Java, 12",
            "librdkafka": "librdkafka"}
COMPARED = ("sluice", "upstream-synced", "sluice-cached", "upstream")


def at_start(data: Result, subject: str, key: str) -> float:
    return float(statistics.median(start[key] for start in data["starts"] if start["subject"] == subject))


def headline(data: Result) -> str:
    """The README's table."""
    r = report.Results(data)

    def rates(subject: str, *names: str) -> str:
        return " / ".join(report.show(r.median(subject, step, "mb_per_s")) for step in names)

    def latencies(subject: str, step: str, digits: int) -> str:
        us = (r.median(subject, step, "latency", p) for p in ("p50", "p99"))
        return " / ".join(report.show(t, 2 if t and t < 100 else digits, 1e-3) for t in us)

    return str(report.table(
        ["Broker", "MB/s on disk, 12 / 100 / 1,000 partitions", "`kafka-producer-perf-test`, MB/s, 1 / 12 partitions",
         "Its p50 / p99 ms, 1 partition", "librdkafka, MB/s", "Cores at 100 partitions", "p50 / p99 ms at 10 MB/s", "Idle RSS MiB",
         "Startup s"],
        [[plots.name_of(s), rates(s, *FULL), rates(s, "java-1", "java"), latencies(s, "java-1", 0), rates(s, "librdkafka"),
          report.show(r.median(s, "full-100", "cores"), 2), latencies(s, "steady-12", 1),
          report.show(at_start(data, s, "rss_idle"), 0, 2**-20), report.show(at_start(data, s, "start_s"), 2)]
         for s in COMPARED if s in r.subjects()]))


def plot(data: Result) -> str | None:
    r = report.Results(data)
    groups = {title: {s: r.median(s, step, "mb_per_s") for s in COMPARED} for step, title in HEADLINE.items()}
    where = "a model of a cloud volume" if data["machine"].get("volume") else "the machine's own disk"
    svg: str | None = plots.bars(f"Default batches on {where}", "MB/s on disk", groups)
    return svg


def markdown(data: Result) -> str:
    """The whole report of a run that has only these steps."""
    machine, results = data["machine"], report.Results(data)
    lines = [f"`{data['command']}`, {data['date']}", *data.get("resumed", []),
             f"Commits: {', '.join(f'{k} {v}' for k, v in data['commits'].items())}",
             f"{machine['cores']} x {machine['cpu']}, {machine['memory_gib']} GiB, Linux {machine['kernel']}, "
             f"load average {machine['load_before'][0]:.1f} before the run; {machine['limits']}; Kafka {machine['upstream']}"]
    if results.rows("sluice", "write"):
        lines.append(f"A synced 4 KiB write without a broker: {report.percentiles(results, 'sluice', 'write')} ms (p50 / p99 / p99.9)")
    for s in results.subjects():
        more = [f"starts in {at_start(data, s, 'start_s'):.2f} s", f"idles in {at_start(data, s, 'rss_idle') / 2**20:.1f} MiB"]
        if results.rows(s, "transactions"):
            more.append(f"one producer commits {results.median(s, 'transactions', 'per_s'):.0f} transactions a second")
        if results.rows(s, "behind"):
            more.append(f"a live consumer 1 GB behind reads {results.median(s, 'behind', 'device_read_percent'):.0f} % from the device")
        if results.rows(s, "restart"):
            more.append(f"after `kill -9` at full load on 1,000 partitions it serves in {results.median(s, 'restart', 'restart_s'):.1f} s, "
                        f"with {results.median(s, 'restart', 'journal_mb'):.0f} MB of journal")
        lines.append(f"{plots.name_of(s)}: {', '.join(more)}")
    for step in data["steps"]:
        result = step.get("result", {})
        problems = [step.get("error") or step.get("skipped"), result.get("unanswered") and f"{result['unanswered']} records unacknowledged",
                    result.get("generator_late") and f"the generator was late (p99 {result['late']['p99'] / 1e3:.1f} ms)"]
        lines += [f"Round {step['round']}, {plots.name_of(step['subject'])}, {step['step']}: {problem}" for problem in problems if problem]
    return "# Sustained load\n\n" + tables(data) + "\n" + "".join(f"- {line}\n" for line in lines)
