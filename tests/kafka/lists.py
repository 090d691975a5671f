"""Reads classes.txt, sample.txt and expected.txt. Each has headings with indented entries, and comments behind '#'."""

import pathlib
import re
import typing

HERE = pathlib.Path(__file__).resolve().parent


class Step(typing.NamedTuple):
    """What one JVM runs: the methods of these classes that match a pattern."""

    name: str
    release: str
    classes: list
    patterns: tuple = ("*.*",)


def entries(text):
    """Yields the heading and the text of each."""
    heading = None
    for line in text.splitlines():
        line = line.partition("#")[0].rstrip()
        if line[:1].isspace():
            yield heading, line.strip()
        elif line:
            heading = line


def regex(*patterns):
    """Finds the tests that these name, in Python and in Java. A pattern without [1,2] stands for all variants."""
    choices = []
    for pattern in patterns:
        name, _, variants = pattern.rstrip("]").partition("[")
        start = "^" if "." in class_of(name) else r"\."
        end = rf"\[({variants.replace(',', '|')})\]$" if variants else r"(\[\d+\])?$"
        choices.append(start + re.escape(name).replace(r"\*", r"[^.\[]*") + end)
    return "|".join(choices) or "^$"


def matches(pattern, name):
    return re.search(regex(pattern), name) is not None


def class_of(name):
    return name.rpartition(".")[0]


def is_about(pattern, java_class):
    """The names of tests leave out the package org.apache.kafka."""
    return matches(f"{class_of(pattern)}.*", java_class.removeprefix("org.apache.kafka.") + ".")


def all_steps():
    steps = {}
    for heading, name in entries((HERE / "classes.txt").read_text()):
        steps.setdefault(heading, Step(*heading.split(), [])).classes.append(name)
    return list(steps.values())


def steps_of(title, patterns):
    """A step for each release that has tests which match. Raises ValueError for a pattern without a class."""
    classes, steps = {}, all_steps()
    for pattern in patterns:
        found = [(step.release, name) for step in steps for name in step.classes if is_about(pattern, name)]
        if not found:
            raise ValueError(f"{pattern} names no class of classes.txt")
        for release, name in found:
            classes.setdefault(release, set()).add(name)
    return [Step(f"{title}/{release}", release, sorted(names), tuple(patterns)) for release, names in classes.items()]


def sample():
    return [pattern for _, pattern in entries((HERE / "sample.txt").read_text())]
