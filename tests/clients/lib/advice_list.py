"""Finds the commands that messages, the console, alerts and runbooks advise, in their sources."""

import re

from .pages import SOURCE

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


def report(followed):
    """`followed` has each message that a test followed, as the text before its command and the rest."""
    rows = []
    for place, text in messages():
        for command in COMMAND.finditer(text):
            before, rest = pattern(text[: command.start()]).removeprefix(".*") + r"\Z", pattern(text[command.start() :])
            done = any(re.match(rest, tail) and re.search(before, head) for head, tail in followed)
            rows.append(f"{'followed    ' if done else 'not followed'}  {place}  {command[0][:90]}")
    return "\n".join(sorted(rows, key=lambda row: row[0]))
