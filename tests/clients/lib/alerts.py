"""Whether alert rules are tested, and name metrics that exist. Reads YAML in the layout of the files in this repository."""

import re

KEYWORDS = {"and", "or", "unless", "bool", "offset", "group_left", "group_right"}
SELECTOR = re.compile(r"(?<![\w.])([a-zA-Z_]\w*)\b(?!\s*\()(?:\{([^}]*)\})?")
OF_PROMETHEUS = ("job", "instance")


def expressions(rules):
    """The expression of each alert, by its name."""
    found = {}
    for text in re.split(r"^\s*- alert: ", rules, flags=re.M)[1:]:
        found[text.split()[0]] = re.search(r"^( +)expr: (?:[|>]-?)?(.*(?:\n\1 .*)*)", text, re.M)[2]
    return found


def selectors(expression):
    """Pairs of a metric's name and its matchers of the form label="value"."""
    bare = re.sub(r"\b(by|without|on|ignoring)\s*\([^)]*\)|\[[^]]*\]", "", expression)
    return [(name, re.findall(r'\w+="[^"]*"', labels)) for name, labels in SELECTOR.findall(bare) if name not in KEYWORDS]


def unknown_series(expression, pages):
    """The selectors that match nothing on `pages`, the text of a broker's metrics."""
    unknown = []
    for name, matchers in selectors(expression):
        wanted = [m for m in matchers if m.partition("=")[0] not in OF_PROMETHEUS]
        lines = re.findall(rf"^(?:# TYPE )?{name}[ {{].*", pages, re.M)
        if name != "up" and not any(all(m in line for m in wanted) for line in lines):
            unknown.append(" ".join([name, *wanted]))
    return unknown


def cases(tests):
    """Of a promtool test file: (alert, whether it fires, the names of the input series)."""
    for group in re.split(r"^  - ", tests.partition("\ntests:")[2], flags=re.M):
        inputs = set(re.findall(r"series: *['\"]?(\w+)", group))
        for case in re.split(r"- (?=\{? *eval_time:)", group)[1:]:
            if name := re.search(r"alertname: (\w+)", case):
                yield name[1], "exp_labels" in case, inputs


def faults(rules, test_files, pages):
    """What is wrong with the alerts. A case without the alert's metrics in its input shows nothing."""
    all_cases = [case for text in test_files for case in cases(text)]
    found = []
    for alert, expression in expressions(rules).items():
        names = {name for name, _ in selectors(expression)}
        outcomes = {fires for name, fires, inputs in all_cases if name == alert and inputs & names}
        found += [f"{alert} has no case that {what}" for fires, what in ((True, "fires"), (False, "is silent")) if fires not in outcomes]
        found += [f"{alert} names {series}, which no page has" for series in unknown_series(expression, pages)]
    return found
