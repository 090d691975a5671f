"""What the block device under a broker did, by the kernel's counters."""

import dataclasses
import os
import pathlib
import subprocess
import time
from typing import Any

Result = dict[str, Any]


@dataclasses.dataclass
class Sample:
    """Counters of the device and the broker at one moment; all 0 for a file system that has no single block device."""

    at: float
    cpu_s: float
    writes: int = 0
    written: int = 0
    flushes: int = 0
    read: int = 0
    busy_s: float = 0  # with at least one request in flight
    prefault_s: float = 0  # the part of cpu_s in which Sluice touched new memory


def sample_directory(directory: pathlib.Path, cpu_s: float = 0) -> Sample:
    now = Sample(time.monotonic(), cpu_s)
    device = directory.stat().st_dev
    path = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    if path.exists():
        fields = [int(n) for n in path.read_text().split()]  # the kernel's Documentation/block/stat.rst
        now.flushes = fields[15] if len(fields) > 15 else 0
        now.writes, now.written = fields[4] - now.flushes, fields[6] * 512
        now.read, now.busy_s = fields[2] * 512, fields[9] / 1e3
    return now


def sync_directory(directory: pathlib.Path) -> None:
    subprocess.run(["sync", "--file-system", directory], check=True, timeout=300)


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
    if written and produced:
        result |= {"writes_per_s": max(last.writes - first.writes, 0) / seconds, "flushes_per_s": (last.flushes - first.flushes) / seconds,
                   "device_mb_per_s": written / 1e6 / seconds, "amplification": written / produced}
    return result
