"""Finds the commands that messages, the console, alerts and runbooks advise, in their sources."""

import collections
import re

from .pages import SOURCE
from .results import check

TESTS = SOURCE / "tests/clients"

# It begins a line or a quotation, or follows a colon or a verb.
COMMAND = re.compile(
    r"""(?:(?<=`)(?:sluiced?|kafka-[\w.-]+|mv|chown) [^`]*"""
    r"""|(?:^|(?<=['"]|\n)|(?<=[:$] )|(?<=run |use |see ))(?:sluice|kafka-[\w-]+\.sh) (?![\w-]+:)[a-z-][^`"\n]*)"""
)
LITERAL = r'"(?:\\.|[^"\\\n])*"'
JOINT = r"[\s\\]*(?:[A-Z]\w+[\s\\]*)?"  # a macro may stand between two literals
C_TEXT = re.compile(rf"//[^\n]*|'(?:\\.|[^\\'])'|({LITERAL}(?:{JOINT}{LITERAL})*)")
REFERENCE = re.compile(r"table|metrics|cli/(commands|help|complete)\.c")  # these describe commands, and advise none


def c_messages(source):
    for found in C_TEXT.finditer(source):
        if found[1] and not found[1].startswith('"sluice '):  # a program's own name
            text = re.sub(r'"[\s\\]*PRI\w+[\s\\]*"', "d", found[1][1:-1])
            text = re.sub(rf'(?<!\\)"({JOINT})"', lambda joint: "%s" if joint[1].strip("\\ \n") else "", text)
            yield source.count("\n", 0, found.start()) + 1, text.replace('\\"', '"').replace("\\n", "%s")


def messages():
    """Place and text of each."""
    for path in sorted(p for folder in ("engine", "net", "tools", "bench/load") for p in (SOURCE / folder).rglob("*.[ch]")):
        name = str(path.relative_to(SOURCE))
        if not REFERENCE.search(name):
            yield from ((f"{name}:{number}", text) for number, text in c_messages(path.read_text()))
    for path in (*sorted(SOURCE.glob("tools/console/web/*.js")), SOURCE / "docs/monitoring/alerts.yaml", SOURCE / "docs/RUNBOOKS.md"):
        for number, line in enumerate(path.read_text().splitlines(), 1):
            if not line.lstrip().startswith(("//", "/*", "#")):
                yield f"{path.relative_to(SOURCE)}:{number}", line


def pattern(text):
    return ".*".join(map(re.escape, re.split(r"(?:%[.*\dlz]*[sduf])+", text)))


def advised():
    """Place and match of each command."""
    return [(place, command) for place, text in messages() for command in COMMAND.finditer(text)]


def ends_in(words, command):
    return words in command.string[max(0, command.start() + 1 - len(words)) : command.end()]


def elsewhere(commands):
    """The test or `hint` that advised/elsewhere.txt gives each of them. Fails for a row whose message or test is gone."""
    found = {}
    for file, test, phrases in re.findall(r"(?m)^(\w\S+) +(\S+) +(.+)", (TESTS / "advised/elsewhere.txt").read_text()):
        if test != "hint":
            module, name = test.rsplit("/", 1)
            check(f"def {name}(" in (TESTS / (module + ".py" * ("/" in module))).read_text(), f"there is no test {test}")
        for words in phrases.split(" | "):
            meant = [command for place, command in commands if place.startswith(f"{file}:") and ends_in(words, command)]
            check(meant, f"{file} advises no command with {words!r}")
            found |= dict.fromkeys(meant, test)
    return found


def is_followed(command, followed):
    text, start = command.string, command.start()
    before, rest = pattern(text[:start]).removeprefix(".*") + r"\Z", pattern(text[start:].removesuffix("."))
    return any(re.match(rest, tail) and re.search(before, head) for head, tail in followed)


def report(followed):
    """`followed` has each message that a test followed, as the text before its command and the rest."""
    commands = advised()
    known, kinds = elsewhere(commands), collections.defaultdict(list)
    for place, command in commands:
        kind = {None: "not followed", "hint": "hints"}.get(known.get(command), "tested elsewhere")
        kinds["followed" if is_followed(command, followed) else kind].append(f"{place}  {command[0][:90]}")
    rows = [f"not followed  {row}" for row in kinds["not followed"]]
    return "\n".join([*rows, ", ".join(f"{kind}: {len(places)}" for kind, places in sorted(kinds.items()))])
