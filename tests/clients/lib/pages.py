"""Reads the code blocks of the manual's pages."""

import pathlib
import re

SOURCE = pathlib.Path(__file__).resolve().parents[3]


def blocks(page):
    """Heading, language and text of each."""
    heading = ""
    for m in re.finditer(r"^#+ ([^\n]+)|^ *```(\w*)\n(.*?)^ *```", (SOURCE / page).read_text(), re.M | re.S):
        heading = m[1] or heading
        if not m[1]:
            yield heading, m[2], m[3]


def commands(session):
    """Each command of a `console` block, and the output that the page shows for it."""
    return [part.split("\n", 1) for part in re.split(r"^ *\$ ", session, flags=re.M)[1:]]


def certificate_recipe():
    """Creates a CA, and defines the shell function `issue`."""
    return next(text for heading, _, text in blocks("docs/DEPLOY.md") if heading == "2. Create the certificates")
