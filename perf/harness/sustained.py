"""Loads of `sluice bench` at steady state, with the device's own counters.

A load is measured in a window after its warm-up, without a pause between the two, in which the broker would catch up on write-back.
"""

import json
import mmap
import os
import re
import subprocess
import time
import uuid
from collections.abc import Callable
from typing import NamedTuple

from lib import wire

from . import bench, proc, steps
from .device import Result, Sample, costs, rest, sample, sync
from .subjects import Subject, is_upstream


class Topic(NamedTuple):
    name: str
    partitions: int


Load = Callable[[steps.Runner, Subject, Topic], Result]

# Java's batch.size is 16,384, and its batches stay just below it.
BATCHES = ["record.bytes=1000", "batch.bytes=16000"]
WARM_SHARE = 0.6  # of the measured time at full rate
PACED_WARM_SHARE = 0.15
PROGRESS = re.compile(r" *\d+ s( warm-up)?  produce")


def model_rate() -> int:
    """Bytes a second of the modelled volume; 0 on a real disk."""
    return int(os.environ.get("BYTES_PER_S", 131072000)) if "SLUICE_VOLUME_MODEL" in os.environ else 0


def new_group() -> str:
    return f"perf-{uuid.uuid4().hex[:8]}"


def in_groups(groups: int, members: int = 1) -> list[str]:
    """The arguments of new consumer groups. With frequent heartbeats their first rebalances end within the warm-up."""
    return [f"group={new_group()}", f"subscriptions={groups}", f"consumers={members}",
            f"heartbeat.ms={500 if members > 1 else 3000}"] if groups else []


def stored_records(subject: Subject, topic: Topic) -> int:
    with wire.Connection(subject.broker.host, subject.broker.port) as c:
        return sum(offset for _, _, offset, _ in c.list_offsets(topic.name, range(topic.partitions), wire.LATEST))


def sampled_load(run: steps.Runner, subject: Subject, args: list[str], seconds: float) -> tuple[Result, list[tuple[bool, Sample]]]:
    """Runs `sluice bench`, and takes a sample at each of its progress lines: (the result, [(in the warm-up, sample)])."""
    samples, wrapper = [], ["timeout", round(run.limit(seconds)), *run.wrapper]
    with bench.Load(run.build, subject.address, *args, wrapper=wrapper, progress=True) as load:
        try:
            for line in load.process.stderr or ():
                if progress := PROGRESS.match(line):
                    samples.append((bool(progress[1]), sample(subject)))
                else:
                    load.errors.write(line)
        except BaseException:
            load.process.terminate()  # `timeout` passes this signal on, but not SIGKILL
            load.process.wait()
            raise
        return load.result(), samples


def steady_load(run: steps.Runner, subject: Subject, args: list[str], seconds: float, warm: float, on_disk: bool = False) -> Result:
    """With `on_disk`, what the page cache gained in the window does not count."""
    raw, samples = sampled_load(run, subject, [*args, f"warmup.s={warm:.3f}", f"duration.s={seconds:.3f}"], warm + seconds)
    first, last = [s for in_warm_up, s in samples if in_warm_up][-1], samples[-1][1]
    result, stored = steps.summary(raw), raw["produced"]["bytes"]
    result["acknowledged_mb_per_s"] = result["mb_per_s"]
    result["cpu_s_per_gb"] = (last.cpu_s - first.cpu_s) * 1e9 / stored if stored else None
    result["best_mb_per_s"] = max(row["mb_per_s"]
                                  for row, (in_warm_up, _) in zip(raw["series"], samples, strict=False) if not in_warm_up)
    if on_disk:
        stored = max(stored - (last.dirty - first.dirty), 0)
        result["mb_per_s"] = stored / 1e6 / raw["seconds"]
        result["page_cache_share"] = abs(last.dirty - first.dirty) / max(stored, raw["produced"]["bytes"], 1)
    return costs(first, last, stored) | result


def prepared(run: steps.Runner, subject: Subject, topic: str, partitions: int, extra: list[str], rested: bool = True) -> list[str]:
    """The arguments of a load on a topic whose partitions all have a segment and, which takes Kafka several batches, its indexes.

    A broker that syncs gets a rest. A Kafka that does not keeps its dirty pages, as it would under a lasting load.
    """
    args = ["produce", *BATCHES, f"topic={topic}", f"partitions={partitions}", "timeout.ms=60000", "drain.s=60"]
    if topic not in subject.topics:
        with wire.Connection(subject.broker.host, subject.broker.port) as c:
            c.create_topic(topic, partitions)
            c.wait_for_leaders(topic, partitions)
        run.bench(subject, [*args, f"records={48 * partitions}", "duration.s=0"], 10)
        subject.topics.add(topic)
    if rested and subject.durability != "not synced":
        rest(subject)
    return [*args, *extra]


def fill(run: steps.Runner, subject: Subject, topic: Topic, records: int, *keys: str) -> None:
    """Produces until the topic has so many records."""
    args = prepared(run, subject, *topic, ["producers=4", "duration.s=0", *keys])
    if (missing := records - stored_records(subject, topic)) > 0:
        run.bench(subject, [*args, f"records={missing}"], missing / 100000)


def paced(rate: int, keys: str = "", groups: int = 0, warm_share: float = PACED_WARM_SHARE) -> Load:
    def step(run: steps.Runner, subject: Subject, topic: Topic) -> Result:
        args = prepared(run, subject, *topic, [f"rate={rate}", f"stamp={int(groups > 0)}", *keys.split(), *in_groups(groups)])
        warm_s = run.paced_s * warm_share * (2 if is_upstream(subject.name) else 1)  # a JVM compiles again for a new kind of load
        return steady_load(run, subject, args, run.paced_s, warm_s) | {"rate": rate}

    return step


def full(keys: str = "", groups: int = 0, share: float = 1.0) -> Load:
    """At full rate, counting what reaches the disk. A round that follows another without a rest inherits its steady state."""

    def step(run: steps.Runner, subject: Subject, topic: Topic) -> Result:
        args = prepared(run, subject, *topic, ["producers=4", *keys.split(), *in_groups(groups)], rested=not subject.repeats)
        seconds, cached = run.scale * share, subject.durability == "not synced"
        warm_s = min(seconds, run.scale) * WARM_SHARE
        if subject.repeats and subject.steady and not model_rate():
            warm_s = 1
        elif cached:
            fill_page_cache(run, subject, args)
            warm_s = max(warm_s, seconds / 2)  # the kernel takes seconds to adapt to this load's rate
        elif not is_upstream(subject.name):
            # Write-back is in its steady state once it has been round all partitions: after 2 MB of the disk's work for each.
            warm_s = max(warm_s, min(topic.partitions * 2e6 / (model_rate() or 400e6), 4 * run.scale))
        result = steady_load(run, subject, args, seconds, warm_s, on_disk=cached)
        subject.steady = result["mb_per_s"] > result["acknowledged_mb_per_s"] / 2  # else the page cache is still filling
        return result

    return step


def fill_page_cache(run: steps.Runner, subject: Subject, args: list[str]) -> None:
    """Produces until the dirty pages are near the level at which the kernel holds them. Before that, memory takes what the disk cannot.

    The kernel slows writers down from halfway between its two thresholds, and aims at three quarters (mm/page-writeback.c).
    Large batches get there sooner. A fast disk keeps up, so there the step's own load finds their level once write-back has begun.
    """
    end, before = time.monotonic() + 8 * run.scale, 0
    while time.monotonic() < end:
        pages = proc.fields("/proc/vmstat")
        dirty, background = pages["nr_dirty"] + pages["nr_writeback"], pages["nr_dirty_background_threshold"]
        if dirty > 0.35 * background + 0.65 * pages["nr_dirty_threshold"] or before > max(0.8 * background, dirty / 1.03):
            return
        before = dirty
        large = ["batch.bytes=256k", "spread=sticky"] if model_rate() or dirty < 0.8 * background else []
        run.bench(subject, [*args, "group=", "consumers=0", *large, "duration.s=2"], run.scale)


def acknowledged(keys: str, share: float = 0.8) -> Load:
    """At full rate, counting what is acknowledged, on disk or not."""

    def step(run: steps.Runner, subject: Subject, topic: Topic) -> Result:
        args, seconds = prepared(run, subject, *topic, ["producers=4", *keys.split()]), run.scale * share
        seconds *= 2 if is_upstream(subject.name) else 1  # the kernel's write-back comes in bursts of seconds
        return steady_load(run, subject, args, seconds, seconds / 2)

    return step


def beside_busy(load: Load, cpu: int) -> Load:
    """While a program keeps the first (0) or the last (-1) CPU busy: it matters which one takes the disk's interrupts."""

    def step(run: steps.Runner, subject: Subject, topic: Topic) -> Result:
        on = sorted(os.sched_getaffinity(0))[cpu]
        with subprocess.Popen(["timeout", str(2 * run.paced_s + 30), "taskset", "-c", str(on), "sh", "-c", "while :; do :; done"]) as loop:
            try:
                return load(run, subject, topic)
            finally:
                loop.terminate()

    return step


def configured(config: dict[str, int], load: Load) -> Load:
    """On a topic with these settings."""

    def step(run: steps.Runner, subject: Subject, topic: Topic) -> Result:
        with wire.Connection(subject.broker.host, subject.broker.port) as c:
            if error := c.alter_config(topic.name, config):
                raise RuntimeError(f"{config} was refused with error {error}")
        sync(subject)
        return load(run, subject, topic)

    return step


def burst(run: steps.Runner, subject: Subject, topic: Topic) -> Result:
    args = prepared(run, subject, *topic, ["producers=4"])
    sync(subject)
    first = sample(subject)
    raw, _ = sampled_load(run, subject, [*args, f"records={int(100000 * run.scale)}", "duration.s=0"], 15)
    result = steps.summary(raw) | costs(first, sample(subject), raw["produced"]["bytes"])
    result["acknowledged_mb_per_s"] = result["mb_per_s"]
    if subject.durability != "synced":
        ended = sample(subject).at
        sync(subject)
        megabytes = raw["produced"]["bytes"] / 1e6
        result["mb_per_s"] = megabytes / (megabytes / result["mb_per_s"] + sample(subject).at - ended)
    return result


def restart(run: steps.Runner, subject: Subject, topic: Topic) -> Result:
    """`kill -9` at full load on 1,000 partitions, when the journal is at its largest. Last, since the broker is another afterwards."""
    args = prepared(run, subject, *topic, ["producers=4"])
    seconds = 1000 * 1.4e6 / (model_rate() or 400e6)
    with bench.Load(run.build, subject.address, *args, "duration.s=600"):
        time.sleep(seconds)
        subject.broker.kill()
    begin, logged = time.monotonic(), subject.broker.log_path.stat().st_size
    subject.broker.start()
    took = time.monotonic() - begin
    with subject.broker.log_path.open("rb") as log:
        log.seek(logged)
        journal = sum(int(kib) << 10 for kib in re.findall(rb"read\.kib=(\d+)", log.read()))
    return {"restart_s": took, "journal_mb": journal / 1e6}


def many_partitions(_run: steps.Runner, subject: Subject, _topic: Topic) -> Result:
    """Seconds to create 10,000 idle partitions, to stop with them, and to start after that and after a kill."""
    broker, began = subject.broker, time.monotonic()
    broker.start_limit = broker.stop_limit = 300
    with wire.Connection(broker.host, broker.port, 300) as c:
        if error := c.create_topic("many", 10000, timeout_ms=300_000):
            raise RuntimeError(f"the topic was refused with error {error}")
    result = {"create_s": time.monotonic() - began, "stop_s": broker.stop(), "start_s": broker.start()}
    broker.kill()
    return result | {"restart_s": broker.start()}


def commits(offsets: int) -> Load:
    """10,000 offsets a second for 1,000 groups, so many in each request."""

    def step(run: steps.Runner, subject: Subject, _topic: Topic) -> Result:
        args = ["commit", "groups=1000", "rate=10000", f"commit.offsets={offsets}"]
        for _ in range(90):  # until all coordinators have loaded
            if not bench.faults(run.bench(subject, [*args, "duration.s=1"], 1, allow_faults=True)):
                break
        run.bench(subject, [*args, f"duration.s={run.paced_s}"], run.paced_s)
        first = sample(subject)
        raw = run.bench(subject, [*args, f"duration.s={run.paced_s}"], run.paced_s)
        result = {"offsets_per_s": raw["committed"]["offsets_per_s"], "latency": steps.percentiles(raw["latency_us"])}
        return result | costs(first, sample(subject), 0)

    return step


def idle(run: steps.Runner, subject: Subject, _topic: Topic) -> Result:
    connections = subject.idle_connections(100)
    first = sample(subject)
    time.sleep(run.scale * 0.4)
    result = costs(first, sample(subject), 0)
    for connection in connections:
        connection.close()
    return result


def bare_write(run: steps.Runner, subject: Subject, _topic: Topic) -> Result:
    """4 KiB with O_DIRECT and O_DSYNC over blocks that were written before, as in a commit: the floor of a synced latency."""
    blocks = 2048
    took: list[float] = []
    fd = os.open(subject.broker.dir / "write", os.O_CREAT | os.O_WRONLY | os.O_DIRECT | os.O_DSYNC, 0o600)
    try:
        os.write(fd, mmap.mmap(-1, 4096 * blocks))
        block, end = mmap.mmap(-1, 4096), time.monotonic() + run.scale * 0.2
        while (begin := time.monotonic()) < end:
            os.pwrite(fd, block, len(took) % blocks * 4096)
            took.append((time.monotonic() - begin) * 1e6)
    finally:
        os.close(fd)
    took.sort()
    return {"latency": {"p50": took[len(took) // 2], "p99": took[len(took) * 99 // 100]}}


def bare_pipe(run: steps.Runner, subject: Subject, _topic: Topic) -> Result:
    """Synced writes into new blocks, as a log's are, while the broker is idle: what the disk can do during this broker's turn."""
    rest(subject)
    size = str(int(200 * run.scale) << 20)
    command = [run.build / "sluice-pipe", "--dsync", "--bytes", size, "--file-bytes", size, "--file", subject.broker.dir / "pipe"]
    found = json.loads(run.execute(command, run.scale))
    return {"mb_per_s": found["mb_per_s"], "cpu_s_per_gb": found["receiver_cpu_s_per_gb"]}


def warm(run: steps.Runner, subject: Subject, seconds: float) -> None:
    """Many small produce, fetch and commit requests warm a JVM's compilers, and leave little to sync. It creates the offsets topic too."""
    rate, groups = (100, 0) if subject.name == "upstream-synced" else (20000, 1)
    args = prepared(run, subject, "warm", 8, ["producers=4", "record.bytes=100", f"rate={rate}", "spread=sticky", "linger.ms=1"])
    run.bench(subject, [*args, *in_groups(groups), "commit.ms=100", f"duration.s={seconds}"], seconds)
    sync(subject)
