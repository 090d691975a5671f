"""What all generated pages share: tables, and the command, commit and machine that they name."""

import json
import os
import pathlib
import platform
import re
import shlex
import statistics
import subprocess
import time
from collections.abc import Sequence
from typing import Any

RESULTS = pathlib.Path(__file__).resolve().parent.parent / "results"
TRIAL = "**A trial, with shortened steps or another build or setting. Its figures are not results.**\n"
MEDIANS = "Figures are medians of the rounds, with the lowest and the highest in brackets."


def show(value: float | None) -> str:
    if value is None:
        return "-"
    return f"{value:,.{0 if value >= 20 or isinstance(value, int) else 1 if value >= 2 else 2}f}"


def spread(values: Sequence[float]) -> str:
    """The median, and in brackets the lowest and the highest, unless they read the same."""
    if not values:
        return "-"
    low, high = show(min(values)), show(max(values))
    return show(statistics.median(values)) + (f" ({low}–{high})" if low != high else "")


def table(head: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    lines = ["| " + " | ".join(row) + " |\n" for row in (head, *rows)]
    return lines[0] + "|---" * len(head) + "|\n" + "".join(lines[1:]) if rows else ""


def command(words: Sequence[str]) -> str:
    """Absolute paths mean nothing on another machine, so a placeholder stands for each."""
    return shlex.join(re.sub(r"(^|=)/.*", r"\1DIR", word) for word in words)


def commit(build: pathlib.Path) -> str:
    version = subprocess.check_output([build / "sluice", "version"], text=True)
    found = re.search(r"^commit: (.+)", version, re.M)
    return found[1] if found else version.splitlines()[0]


def release(build: pathlib.Path) -> str:
    return subprocess.check_output([build / "sluiced", "--version"], text=True).split()[1]


def today() -> str:
    return time.strftime("%Y-%m-%d", time.gmtime())


def machine() -> str:
    info = pathlib.Path("/proc/cpuinfo").read_text()
    model = re.search(r"^model name\s*: (.*)", info, re.M)
    gib = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / 2**30
    return (f"{os.cpu_count()} {'virtual ' if 'hypervisor' in info else ''}cores ({model[1] if model else platform.machine()}), "
            f"{gib:.0f} GiB, Linux {platform.release().split('-')[0]}")


def origin(words: Sequence[str], build: pathlib.Path) -> str:
    return f"`{command(words)}`, Sluice {release(build)}, commit {commit(build)}, {today()}, on {machine()}"


def save(path: pathlib.Path, data: dict[str, Any]) -> None:
    """An interruption leaves the old content or the new."""
    rounded = json.loads(json.dumps(data), parse_float=lambda text: round(float(text), 4))
    new = path.with_suffix(".tmp")
    new.write_text(json.dumps(rounded, separators=(",", ":")) + "\n")
    new.replace(path)
