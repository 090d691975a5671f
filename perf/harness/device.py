"""What the block device under a broker did, by the kernel's counters."""

import dataclasses
import os
import pathlib
import re
import subprocess
import time
import urllib.request
from typing import Any

from . import proc
from .subjects import Subject, is_upstream

Result = dict[str, Any]


@dataclasses.dataclass
class Sample:
    """Counters of the device and the broker at one moment; all 0 for a file system that has no single block device."""

    at: float
    cpu_s: float
    dirty: int  # bytes of the machine's page cache that are not on their disk yet
    writes: int = 0
    written: int = 0
    flushes: int = 0
    read: int = 0
    prefault_s: float = 0  # the part of cpu_s in which Sluice touched new memory
    compiler_s: float = 0  # of a JVM's compilers, which end their work some day, and so are no part of cpu_s


def sample(subject: Subject) -> Sample:
    now = sample_directory(subject.broker.dir, subject.cpu_seconds())
    if is_upstream(subject.name):
        now.compiler_s = proc.named_seconds(subject.broker.pid, *proc.COMPILERS)
        now.cpu_s -= now.compiler_s
    else:
        now.prefault_s = proc.named_seconds(subject.broker.pid, "prefault")
    return now


def sample_directory(directory: pathlib.Path, cpu_s: float = 0) -> Sample:
    now = Sample(time.monotonic(), cpu_s, proc.dirty_bytes())
    device = directory.stat().st_dev
    path = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    if path.exists():
        fields = [int(n) for n in path.read_text().split()]  # the kernel's Documentation/block/stat.rst
        now.flushes = fields[15] if len(fields) > 15 else 0
        now.writes, now.written = fields[4] - now.flushes, fields[6] * 512
        now.read = fields[2] * 512
    return now


def at_risk_bytes(subject: Subject) -> int:
    with urllib.request.urlopen(f"http://{subject.metrics}/metrics/kafka", timeout=30) as page:
        return sum(map(int, re.findall(r"^sluice_partition_at_risk_bytes\S* (\d+)", page.read().decode(), re.M)))


def sync(subject: Subject) -> None:
    """Sluice caches writes in its own memory, which a sync of the file system does not reach."""
    while subject.durability == "write-cached" and at_risk_bytes(subject):
        time.sleep(0.02)
    sync_directory(subject.broker.dir)


def sync_directory(directory: pathlib.Path) -> None:
    subprocess.run(["sync", "--file-system", directory], check=True, timeout=300)


def rest(subject: Subject) -> None:
    """Waits, 10 s at most, until the device is nearly idle: the previous step's write-back must not count for this one."""
    sync(subject)
    for _ in range(40):
        if not is_writing(subject):
            return


def is_writing(subject: Subject) -> bool:
    before = sample(subject)
    time.sleep(0.25)
    return sample(subject).written - before.written >= 1 << 20


def evict(subject: Subject, topic: str) -> None:
    """Leaves the topic's records only on disk. Kafka keeps running, so that its compiled code is kept."""
    if not is_upstream(subject.name):
        subject.broker.stop()
        subject.broker.start()
    sync(subject)
    drop_pages(subject.broker.segments(topic))


def drop_pages(paths: list[pathlib.Path]) -> None:
    for path in paths:
        with path.open("rb") as segment:
            os.posix_fadvise(segment.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def costs(first: Sample, last: Sample, produced: int) -> Result:
    seconds, written = last.at - first.at, last.written - first.written
    result = {"cores": (last.cpu_s - first.cpu_s) / seconds, "device_read_mb_per_s": (last.read - first.read) / 1e6 / seconds}
    if produced:
        result["cpu_s_per_gb"] = (last.cpu_s - first.cpu_s) * 1e9 / produced
    if last.prefault_s:
        result["prefault_cores"] = (last.prefault_s - first.prefault_s) / seconds
    if last.compiler_s:
        result["compiler_cores"] = (last.compiler_s - first.compiler_s) / seconds
    if written and produced:
        result |= {"writes_per_s": max(last.writes - first.writes, 0) / seconds, "flushes_per_s": (last.flushes - first.flushes) / seconds,
                   "device_mb_per_s": written / 1e6 / seconds, "amplification": written / produced}
    return result
