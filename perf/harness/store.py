"""The results behind a published page: one entry for each round of each subject's steps, saved as soon as it is measured."""

import json
import os
import pathlib
import statistics
import subprocess
import time
import traceback
from collections.abc import Callable, Sequence
from typing import Any

from . import bare_writer, pages

Json = dict[str, Any]
STOLEN = 3  # percent: above it, latencies say more about the host than about a broker


def say(text: str) -> None:
    print(f"{time.strftime('%H:%M:%S')} {text}", flush=True)


class Store:
    """`render` makes the pages from the data alone: {file name: text}."""

    def __init__(self, out: pathlib.Path, keep: bool, render: Callable[[Json], dict[str, str]], name: str) -> None:
        out.mkdir(parents=True, exist_ok=True)
        self.path, self.render, self.commit = out / f"{name}.json", render, ""
        self.data: Json = json.loads(self.path.read_text()) if keep and self.path.exists() else {"runs": [], "steps": [], "trial": False}

    def begin(self, command: Sequence[str], build: pathlib.Path, deps: pathlib.Path | None, trial: bool) -> None:
        """`deps` has the jars of Kafka, if that is measured too."""
        self.commit = pages.commit(build)
        self.data["sluice"] = pages.release(build)
        facts = [pages.origin(command, build)]
        for jar in deps.glob("jars/kafka-clients-*.jar") if deps else ():
            self.data["kafka"] = jar.stem.removeprefix("kafka-clients-")
            java = " ".join(subprocess.check_output(["java", "--version"], text=True).split()[:2])
            facts.append(f"Kafka {self.data['kafka']} on {java}")
        self.data["runs"].append("; ".join(facts))
        self.data |= {"machine": pages.machine(), "volume": os.environ.get("SLUICE_VOLUME_MODEL"), "trial": self.data["trial"] or trial}

    def has(self, round_: int, subject: str, step: str) -> bool:
        return any((s["round"], s["subject"], s["step"]) == (round_, subject, step) and "result" in s for s in self.data["steps"])

    def add(self, round_: int, subject: str, step: str, **outcome: object) -> None:
        """`outcome`: a result or an error. An error stays on record when the step is repeated."""
        others = [s for s in self.data["steps"] if (s["round"], s["subject"], s["step"]) != (round_, subject, step) or "error" in s]
        self.data["steps"] = [*others, {"round": round_, "subject": subject, "step": step, "commit": self.commit, **outcome}]
        pages.save(self.path, self.data)
        try:
            self.write_report()
        except Exception:  # the measurements go on, and --report writes it later
            traceback.print_exc()

    def write_report(self) -> None:
        for name, text in self.render(json.loads(self.path.read_text())).items():
            self.path.with_name(name).write_text(text)


class Results:
    """Values over rounds, by subject and step. A key such as "e2e.p50" is a percentile, in ms."""

    def __init__(self, data: Json) -> None:
        self.data = data
        self.steps = [s for s in data["steps"] if "result" in s]

    def rows(self, subject: str, step: str) -> list[Json]:
        return [s["result"] for s in self.steps if s["subject"] == subject and s["step"] == step]

    def values(self, subject: str, step: str, key: str) -> list[float]:
        key, _, percentile = key.partition(".")
        found = [row[key] for row in self.rows(subject, step) if row.get(key) not in (None, {})]
        return [value[percentile] / 1e3 for value in found if value[percentile] is not None] if percentile else found

    def median(self, subject: str, step: str, key: str) -> float | None:
        values = self.values(subject, step, key)
        return statistics.median(values) if values else None

    def bound(self, subject: str, step: str, key: str) -> str:
        """Words before a median that is only a lower bound. KEY_open marks a round that ended before the value was known."""
        rows, median = self.rows(subject, step), self.median(subject, step, key)
        return "more than " * any(row.get(f"{key}_open") and row[key] <= median for row in rows)

    def cell(self, subject: str, step: str, key: str) -> str:
        values, still_open = self.values(subject, step, key), sum(row.get(f"{key}_open", 0) for row in self.rows(subject, step))
        if still_open and still_open == len(values):
            return f"more than {pages.show(min(values))}"
        return self.bound(subject, step, key) + pages.spread(values) + f", unfinished in {still_open} of {len(values)}" * bool(still_open)

    def disturbed(self, name: Callable[[Json], str], own: Callable[[Json], list[Any]] = lambda _: []) -> str:
        """A page's last section. `name` says what an entry measured, and `own` has further notes on its result."""
        lines = []
        for step in self.data["steps"]:
            r = step.get("result", {})
            found = ["error" in step and f"failed ({step['error']})", *own(r),
                     r.get("stolen_percent", 0) > STOLEN and f"steal time was {r['stolen_percent']:.0f} %", bare_writer.note(r)]
            if notes := "; ".join(note for note in found if note):
                lines.append(f"- {name(step)}, round {step['round']}: {notes}\n")
        return "## Failed or disturbed\n\n" * bool(lines) + "".join(lines)
