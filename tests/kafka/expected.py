"""Compares the outcomes of a step with expected.txt, and decides what fails a run."""

import collections
import re
import typing

import lists

WHOLE_CLASS = "(class)"  # as in adapter/Plan.java
WORDS = {"pass": "passed", "setup": "passed with another set-up", "fail": "failed", "skip": "was skipped", "omit": "was omitted"}
NOT_RUN = ("omit", "timing")
HEADING = re.compile(r"(?P<outcome>fail|skip|omit|timing|setup(?= ))"
                     r"(?P<setup>(?<=setup)( --(set|feature) [\w.]+=[^\s:]+)+)?: (?P<reason>.+)")


class Entry(typing.NamedTuple):
    outcome: str
    reason: str
    pattern: str
    regex: re.Pattern
    setup: str  # options as for `run`
    causes: list  # of a failure, which must begin with one of them


def parse(text):
    parsed = []
    for heading, pattern in lists.entries(text):
        if not (parts := HEADING.fullmatch(heading)):
            raise ValueError(f"expected.txt: '{heading}' must be one of the outcomes at its top, a colon and the reason")
        if pattern.startswith("= "):
            parsed[-1].causes.append(pattern.removeprefix("= "))
        else:
            parsed.append(Entry(parts["outcome"], parts["reason"], pattern, re.compile(lists.regex(pattern)), parts["setup"] or "", []))
    return parsed


def load():
    return parse((lists.HERE / "expected.txt").read_text())


def changes(entries, option):
    """For adapter/Main.java: a line for each use of this option in a set-up, with KEY=VALUE and the regex of its tests."""
    return [f"{pair} {entry.regex.pattern}" for entry in entries for pair in re.findall(rf"{option} (\S+)", entry.setup)]


class Comparison:
    """Takes the adapter's lines, and reports to a Results. Only a test that passed, with whichever set-up, counts as passed there."""

    def __init__(self, step, entries, results, is_control=False):
        self.step, self.results, self.is_control = step, results, is_control
        self.entries = [entry for entry in entries if not is_control or entry.outcome in NOT_RUN]
        self.planned, self.seen = set(), set()
        self.counts = collections.Counter()  # by outcome, and "unexpected"

    def fail(self, name, why):
        self.counts["unexpected"] += 1
        self.results.fail(name, why)

    def add(self, outcome, name, seconds, detail):
        if outcome == "plan":
            self.planned.add(name)
            return
        self.seen.add(name)
        found = [entry for entry in self.entries if entry.regex.search(name)]
        listed = max(found, key=lambda entry: (entry.outcome in NOT_RUN, len(entry.pattern)), default=None)
        counted = listed.outcome if listed and outcome == "omit" and listed.outcome in NOT_RUN else outcome
        self.counts[counted] += 1
        if outcome == "crash":
            self.fail(name, detail)
        elif listed and listed.outcome != counted:
            self.fail(name, f"it {WORDS[outcome]}, but expected.txt has '{listed.outcome}: {listed.reason}'\n{detail}")
        elif listed and outcome == "fail" and not detail.startswith(tuple(listed.causes)):
            self.fail(name, f"it failed, but not with the cause that expected.txt has: {' or '.join(listed.causes)}\n{detail}")
        elif outcome == "pass":
            self.results.ok(f"{name} ({seconds} s)")
        elif listed and outcome == "setup":
            self.results.ok(f"{name} ({seconds} s, with{listed.setup})")
        elif listed or (self.is_control and outcome == "skip"):
            self.results.say(f"known {name} {WORDS[outcome]}: {listed.reason if listed else detail}")
        else:
            self.fail(name, f"it {WORDS[outcome]} after {seconds} s, which is not expected\n{detail}")

    def finish(self):
        """A test must not vanish, and a pattern must not outlive its test."""
        for name in sorted(self.planned - {name.partition("[")[0] for name in self.seen}):
            if f"{lists.class_of(name)}.{WHOLE_CLASS}" not in self.seen:
                self.fail(name, "it has no result")
        ran_all = self.step.patterns == ("*.*",)
        for pattern in [*self.step.patterns, *(entry.pattern for entry in self.entries if ran_all)]:
            is_due = any(lists.is_about(pattern, name) for name in self.step.classes)
            if is_due and not any(lists.matches(pattern, name) for name in self.seen):
                self.fail(pattern, "no test with a result has this name")
