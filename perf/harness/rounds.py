"""What all scripts share: their options, the rounds in which the subjects take turns, and their page."""

import argparse
import contextlib
import functools
import json
import pathlib
import signal
import sys
import traceback
from collections.abc import Callable, Sequence
from typing import Any, TypeVar

from lib import context

from . import ROOT, bare_writer, pages
from .store import Json, Results, Store, say
from .subjects import Nodes, Subject

AnyNodes = TypeVar("AnyNodes", bound=Nodes)


def path(text: str) -> pathlib.Path:
    return pathlib.Path(text).resolve()


def parser(name: str, description: str | None, warm_s: float | None = None, subjects: bool = True) -> argparse.ArgumentParser:
    """Without `warm_s` the script measures no Kafka. `subjects`: the user chooses them. A script may define an option anew."""
    ap = argparse.ArgumentParser(name, description=description, formatter_class=argparse.RawDescriptionHelpFormatter,
                                 conflict_handler="resolve")
    ap.add_argument("--build", type=path, default=ROOT / "build", help="where sluiced and sluice are")
    ap.add_argument("--deps", type=path, help="where tests/clients/setup has put Kafka and the clients (default: BUILD)")
    ap.set_defaults(before=None, no_kafka=warm_s is None)
    if subjects:
        ap.add_argument("--before", type=path, help="another build to compare with, such as the last release")
    if subjects and warm_s is not None:
        ap.add_argument("--no-kafka", action="store_true", help="measure only Sluice")
    if warm_s is not None:
        ap.add_argument("--warm", type=float, default=warm_s, help="seconds of Kafka's warm-up (default: %(default)s)")
    ap.add_argument("--out", type=path, help=f"{name}.json and {name}.md (default: BUILD/{name})")
    ap.add_argument("--rounds", type=int, default=3, help="default: %(default)s")
    ap.add_argument("--seconds", type=int, default=3, help="of each measurement (default: %(default)s)")
    ap.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="for Sluice's nodes; marks the run as a trial")
    ap.add_argument("--trial", action="store_true", help="mark the figures as not to be published")
    ap.add_argument("--resume", action="store_true", help=f"run only what OUT/{name}.json lacks")
    ap.add_argument("--report", action="store_true", help=f"only write the page again, from OUT/{name}.json")
    return ap


def add_work(ap: argparse.ArgumentParser) -> None:
    ap.add_argument("--work", type=path, metavar="DIR", help="for the data, on the disk to be measured (default: below BUILD)")


def parse(ap: argparse.ArgumentParser, clients: bool = True, args: Sequence[str] | None = None) -> argparse.Namespace:
    """`clients`: the script needs Java's or librdkafka's, even without Kafka."""
    a = ap.parse_args(args)
    a.name, a.out, a.deps = ap.prog, a.out or a.build / ap.prog, a.deps or a.build
    if a.report and not (a.out / f"{a.name}.json").exists():
        ap.error(f"{a.out} has no {a.name}.json")
    if not a.report and (clients or not a.no_kafka) and not (any(a.deps.glob("jars/kafka-clients-*.jar")) and (a.deps / "venv").exists()):
        ap.error(f"{a.deps} lacks the clients: run `tests/clients/setup {a.deps} jars java python`")
    return a


def page(r: Results, title: str, body: str, notes: Callable[[Json], list[Any]] = lambda _: []) -> str:
    runs = "".join(f"- {run}\n" for run in r.data["runs"])
    disturbed = r.disturbed(lambda step: f"{r.data['labels'][step['subject']]}, {step['step']}", notes)
    return f"# {title}\n{pages.TRIAL * r.data['trial']}\n{runs}\n{body.rstrip()}\n\n{disturbed}".rstrip() + "\n"


def table(r: Results, columns: dict[str, str], titles: dict[str, str] | None = None) -> str:
    """A row for each step and subject that has one of these figures. `titles` chooses and names the steps. Empty columns are left out."""
    titles = {s["step"]: s["step"] for s in r.steps} if titles is None else titles
    rows = [(subject, step) for step in titles for subject in r.data["labels"] if any(r.values(subject, step, key) for key in columns)]
    keys = [key for key in columns if any(r.values(*row, key) for row in rows)]
    return pages.table(["Step", "Subject", "Rounds", *(columns[key] for key in keys)],
                       [[titles[step], r.data["labels"][subject], str(len(r.rows(subject, step))),
                         *(r.cell(subject, step, key) for key in keys)] for subject, step in rows])


def listing(title: str, *sections: dict[str, str], titles: dict[str, str] | None = None,
            notes: Callable[[Json], list[Any]] = lambda _: []) -> Callable[[Results], str]:
    """A page that has only a table for each set of columns."""

    def render(r: Results) -> str:
        volume = f" Each node has {r.data['volume']}." * bool(r.data["volume"])
        tables = filter(None, (table(r, columns, titles) for columns in sections))
        return page(r, title, "\n".join([f"{pages.MEDIANS}{volume}\n", *tables]), notes)

    return render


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

    def missing(self, subjects: Sequence[Subject], steps: Sequence[str], rounds: int) -> list[tuple[int, Subject, str]]:
        """A step has all its rounds before the next, and no subject always goes first."""
        return [(round_, s, step) for i, step in enumerate(steps) for round_ in range(1, rounds + 1)
                for s in subjects[::1 if (i + round_) % 2 else -1] if not self.store.has(round_, s.name, step)]

    def each(self, subjects: Sequence[Subject], steps: Sequence[str], measure: Callable[[Subject, str], Json],
             rounds: int | None = None) -> None:
        """Measures and saves what is missing."""
        for round_, subject, step in self.missing(subjects, steps, self.a.rounds if rounds is None else rounds):
            self.store.data["labels"].setdefault(subject.name, subject.name)
            try:
                result = measure(subject, step)
            except Exception as e:  # one step must not end the others
                say(f"round {round_} {subject.name} {step} FAILED: {traceback.format_exc()}")
                self.ctx.keep, self.failed = True, self.failed + 1
                self.store.add(round_, subject.name, step, error=type(e).__name__)
                continue
            self.store.add(round_, subject.name, step, result=result)
            figures = {key: value.get("p50") if isinstance(value, dict) else value for key, value in result.items()}
            say(f"round {round_} {subject.name:8} {step:17} "
                + ", ".join(f"{key} {pages.show(value)}" for key, value in figures.items() if type(value) in (int, float)))

    def take_turns(self, subjects: Sequence[Subject], steps: Sequence[str], start: Callable[[Subject], AnyNodes],
                   prepare: Callable[[AnyNodes, str], None] = lambda *_: None) -> None:
        """Their nodes stay up for all steps. `prepare` comes before each measurement, and is no part of it."""
        with contextlib.ExitStack() as stack:
            sides = {}
            for subject in dict.fromkeys(subject for _, subject, _ in self.missing(subjects, steps, self.a.rounds)):
                say(f"starting and warming {subject.name}")
                sides[subject] = start(subject)
                stack.callback(sides[subject].destroy)
            self.each(subjects, steps, functools.partial(self.turn, sides, prepare))

    def turn(self, sides: dict[Subject, AnyNodes], prepare: Callable[[AnyNodes, str], None], subject: Subject, step: str) -> Json:
        prepare(sides[subject], step)
        with bare_writer.beside(self.ctx.tmp) as machine:
            result = sides[subject].measure(step, self.a.seconds)
        sides[subject].rest()
        return machine | result


def saved(a: argparse.Namespace) -> Results:
    return Results(json.loads((a.out / f"{a.name}.json").read_text()))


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
    print(render(Results(store.data)))
    say(f"{run.failed} steps have failed: continue with --resume" if run.failed else f"the page is {a.out / a.name}.md")
    return int(bool(run.failed))
