"""The results behind a published page: one entry for each round of each subject's steps, saved as soon as it is measured."""

import json
import os
import pathlib
import statistics
import subprocess
import time
import traceback
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from . import bare_writer, pages

Json = dict[str, Any]
STOLEN = 3  # percent: above it, latencies say more about the host than about a broker


class Disturbance(NamedTuple):
    """`size` is false for a result that it did not touch. With a unit, a page counts the rounds; without one, it names each."""

    title: str
    size: Callable[[Json], Any]
    unit: str = ""


def above(key: str, limit: float) -> Callable[[Json], Any]:
    return lambda result: result.get(key, 0) > limit and result[key]


OF_THE_MACHINE = [Disturbance(f"Steal time above {STOLEN} %", above("stolen_percent", STOLEN), "%"),
                  Disturbance(f"A bare write to the machine's own disk took over {bare_writer.STALL_MS} ms",
                              above("bare_write_ms", bare_writer.STALL_MS), "ms")]


def say(text: str) -> None:
    print(f"{time.strftime('%H:%M:%S')} {text}", flush=True)


class Store:
    """`render` makes the report and its charts from the data alone: {file name: text}."""

    def __init__(self, out: pathlib.Path, keep: bool, render: Callable[[Json], dict[str, str]], name: str = "results") -> None:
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
        """`outcome`: a result, an error or why it was skipped. An error stays on record when the step is repeated."""
        others = [s for s in self.data["steps"] if (s["round"], s["subject"], s["step"]) != (round_, subject, step) or "error" in s]
        self.data["steps"] = [*others, {"round": round_, "subject": subject, "step": step, "commit": self.commit, **outcome}]
        pages.save(self.path, self.data)
        try:
            self.write_report()
        except Exception:  # the measurements go on, and --report writes it later
            traceback.print_exc()

    def write_report(self) -> None:
        for name, text in self.render(json.loads(self.path.read_text())).items():
            pages.write(self.path.with_name(name), text)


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

    def summary(self, subject: Callable[[Json], str], step: Callable[[Json], str], own: Sequence[Disturbance]) -> str:
        """The last section of a page with many rounds: a line for each kind of disturbance. `subject` and `step` name an entry's."""

        def named(entries: list[Json], why: str = "") -> list[str]:
            rounds: dict[str, list[str]] = {}
            for s in entries:
                rounds.setdefault(f"{subject(s)}, {step(s)}" + (f" ({s[why]})" if why else ""), []).append(str(s["round"]))
            return [f"{name}, round{'s' * (len(each) > 1)} {', '.join(each)}" for name, each in rounds.items()]

        def counted(kind: Disturbance) -> list[str]:
            sizes: dict[str, list[float]] = {}
            for s in self.steps:
                if s["step"] != "start":  # nothing watches the machine then
                    sizes.setdefault(subject(s), []).append(kind.size(s["result"]) or 0)
            return [f"{name}, {sum(map(bool, each))} of {len(each)} rounds, up to {pages.show(max(each))} {kind.unit}"
                    for name, each in sizes.items() if any(each)]

        found = {title: named([s for s in self.data["steps"] if why in s], why)
                 for title, why in (("Failed", "error"), ("Skipped", "skipped"))}
        for kind in (*own, *OF_THE_MACHINE):
            found[kind.title] = counted(kind) if kind.unit else named([s for s in self.steps if kind.size(s["result"])])
        lines = "".join(f"- **{title}:** {'; '.join(each)}.\n" for title, each in found.items() if each)
        return lines and f"## Failed, skipped or disturbed\n\n{lines}\n[results.json](results.json) has every round.\n"

    def disturbed(self, name: Callable[[Json], str], own: Callable[[Json], list[Any]] = lambda _: []) -> str:
        """A page's last section. `name` says what an entry measured, and `own` has further notes on its result."""
        lines = []
        for step in self.data["steps"]:
            r = step.get("result", {})
            found = ["error" in step and f"failed ({step['error']})", "skipped" in step and f"skipped ({step['skipped']})", *own(r),
                     r.get("stolen_percent", 0) > STOLEN and f"steal time was {r['stolen_percent']:.0f} %", bare_writer.note(r)]
            if notes := "; ".join(note for note in found if note):
                lines.append(f"- {name(step)}, round {step['round']}: {notes}\n")
        return "## Failed, skipped or disturbed\n\n" * bool(lines) + "".join(lines)
