"""What perf/latency, partitions and reuse share: their options, and rounds in which Sluice, an earlier build and Kafka take turns."""

import argparse
import contextlib
import pathlib
import signal
import sys
import time
import traceback
from collections.abc import Callable, Sequence
from typing import Any, TypeVar

from lib import context

from . import ROOT, bare_writer, pages, proc
from .production import Side, Subject
from .store import Json, Results, Store, say

AnySide = TypeVar("AnySide", bound=Side)
RESTING_CORES, REST_STEP_S, REST_STEPS = 0.15, 0.2, 10


def parser(name: str, description: str | None, warm_s: float, subjects: bool = True) -> argparse.ArgumentParser:
    """`subjects`: the user chooses them."""

    def path(text: str) -> pathlib.Path:
        return pathlib.Path(text).resolve()

    ap = argparse.ArgumentParser(name, description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    ap.add_argument("--build", type=path, default=ROOT / "build", help="where sluiced and sluice are")
    ap.add_argument("--deps", type=path, help="where tests/clients/setup has put Kafka and the clients (default: BUILD)")
    ap.set_defaults(before=None, no_kafka=False)
    if subjects:
        ap.add_argument("--before", type=path, help="another build to compare with, such as the last release")
        ap.add_argument("--no-kafka", action="store_true", help="measure only Sluice")
    ap.add_argument("--out", type=path, help=f"{name}.json and {name}.md (default: BUILD/{name})")
    ap.add_argument("--rounds", type=int, default=3)
    ap.add_argument("--seconds", type=int, default=3, help="of each measurement (default: %(default)s)")
    ap.add_argument("--warm", type=float, default=warm_s, help="seconds of Kafka's warm-up (default: %(default)s)")
    ap.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="for Sluice's nodes; marks the run as a trial")
    ap.add_argument("--trial", action="store_true", help="mark the figures as not to be published")
    ap.add_argument("--resume", action="store_true", help=f"run only what OUT/{name}.json lacks")
    ap.add_argument("--report", action="store_true", help=f"only write the page again, from OUT/{name}.json")
    return ap


def parse(ap: argparse.ArgumentParser) -> argparse.Namespace:
    a = ap.parse_args()
    a.name, a.out, a.deps = ap.prog, a.out or a.build / ap.prog, a.deps or a.build
    if a.report and not (a.out / f"{a.name}.json").exists():
        ap.error(f"{a.out} has no {a.name}.json")
    if not a.report and not (any(a.deps.glob("jars/kafka-clients-*.jar")) and (a.deps / "venv").exists()):
        ap.error(f"{a.deps} lacks the clients: run `tests/clients/setup {a.deps} jars java python`")
    return a


def page(r: Results, title: str, body: str, notes: Callable[[Json], list[Any]] = lambda _: []) -> str:
    runs = "".join(f"- {run}\n" for run in r.data["runs"])
    disturbed = r.disturbed(lambda step: f"{r.data['labels'][step['subject']]}, {step['step']}", notes)
    return f"# {title}\n{pages.TRIAL * r.data['trial']}\n{runs}\n{body.rstrip()}\n\n{disturbed}".rstrip() + "\n"


def rest(side: Side) -> None:
    """Write-back and a JVM's compilers go on after a load, which would disturb the next subject."""
    for _ in range(REST_STEPS):
        before = sum(proc.cpu_seconds(n.pid) for n in side.c.running)
        time.sleep(REST_STEP_S)
        if sum(proc.cpu_seconds(n.pid) for n in side.c.running) - before < RESTING_CORES * REST_STEP_S:
            return


class Run:
    def __init__(self, a: argparse.Namespace, ctx: Any, store: Store) -> None:
        self.a, self.ctx, self.store, self.failed = a, ctx, store, 0
        self.settings: Json = dict(s.split("=", 1) for s in a.set)
        self.ours = [Subject(name, build, tls=False) for name, build in (("sluice", a.build), ("before", a.before)) if build]
        self.subjects = [Subject("upstream", a.build, tls=False)] * (not a.no_kafka) + self.ours
        store.begin([f"perf/{a.name}", *sys.argv[1:]], a.build, None if a.no_kafka else a.deps, a.trial or bool(a.set))
        labels = {s.name: f"Sluice {pages.release(s.build)}" for s in self.ours}
        if labels.get("before") == labels["sluice"]:
            labels["before"] += f" ({pages.commit(a.before)[:8]})"
        labels |= {} if a.no_kafka else {"upstream": f"Kafka {store.data['kafka']}"}
        store.data["labels"] = store.data.get("labels", {}) | labels

    def take_turns(self, subjects: Sequence[Subject], steps: Sequence[str], start: Callable[[Subject], AnySide],
                   prepare: Callable[[AnySide, str], None] = lambda *_: None) -> None:
        """Their nodes stay up for all steps, and none always goes first. `prepare` comes before each measurement, and is no part of it."""
        missing = [(round_, step, s) for i, step in enumerate(steps) for round_ in range(1, self.a.rounds + 1)
                   for s in subjects[::1 if (i + round_) % 2 else -1] if not self.store.has(round_, s.name, step)]
        with contextlib.ExitStack() as stack:
            sides = {}
            for subject in dict.fromkeys(s for *_, s in missing):
                say(f"starting and warming {subject.name}")
                sides[subject] = start(subject)
                stack.callback(sides[subject].destroy)
            for round_, step, subject in missing:
                try:
                    prepare(sides[subject], step)
                    self.measure(sides[subject], round_, step)
                except Exception as e:  # one step must not end the others
                    say(f"round {round_} {subject.name} {step} FAILED: {traceback.format_exc()}")
                    self.ctx.keep, self.failed = True, self.failed + 1
                    self.store.add(round_, subject.name, step, error=type(e).__name__)
                rest(sides[subject])

    def measure(self, side: Side, round_: int, step: str) -> None:
        with bare_writer.beside(self.ctx.tmp) as disk:
            result = side.measure(step, self.a.seconds)
        self.store.add(round_, side.subject.name, step, result=result | disk)
        figures = (f"{k} {pages.show(v.get('p50') if isinstance(v, dict) else v)}" for k, v in result.items())
        say(f"round {round_} {side.subject.name:8} {step:17} " + ", ".join(figures))


def main(a: argparse.Namespace, render: Callable[[Results], str], play: Callable[[Run], None]) -> int:
    store = Store(a.out, a.resume or a.report, lambda data: {f"{a.name}.md": render(Results(data))}, a.name)
    if a.report:
        store.write_report()
        return 0
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # no node outlives the benchmark
    ctx = context.Context(a.build, a.deps, "sluice", None)
    ctx.enter(f"perf-{a.name}")
    try:
        play(run := Run(a, ctx, store))
    except Exception:
        ctx.keep = True
        raise
    finally:
        ctx.leave()
        if ctx.keep:
            say(f"the nodes' logs are in {ctx.tmp}")
    say(f"{run.failed} steps have failed: continue with --resume" if run.failed else f"the page is {a.out / a.name}.md")
    return int(bool(run.failed))
