"""embed.py OUT FILE...: the console's files as a C table (struct web_file), so that the program needs nothing beside itself.

All but index.html go into a folder that is named by their content: browsers keep them for good, and never mix two versions.
"""

import hashlib
import pathlib
import re
import sys

TYPES = {".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}


def index(text: str, folder: str, paths: list[pathlib.Path]) -> str:
    """Names every module, so that a browser asks for all at once."""
    modules = "".join(f'<link rel="modulepreload" href="{path.name}">\n' for path in paths if path.suffix == ".js")
    return re.sub('(href|src)="', rf"\g<0>{folder}/", text.replace("</head>", f"{modules}</head>"))


def table(paths: list[pathlib.Path]) -> str:
    arrays, rows = [], []
    tag = hashlib.sha256(b"".join(path.read_bytes() for path in paths)).hexdigest()[:16]
    for number, path in enumerate(paths):
        name, data = f"{tag}/{path.name}", path.read_bytes()
        if path.name == "index.html":
            name, data = "", index(data.decode(), tag, paths).encode()
        arrays.append(f"static const unsigned char file{number}[] = {{{','.join(map(str, data))}}};")
        rows.append(f'{{"/{name}", "{TYPES[path.suffix]}; charset=utf-8", "\\"{tag}\\"", file{number}, {len(data)}}},')
    head = '#include "tools/console/console_private.h"'
    return "\n".join([head, *arrays, "const struct web_file web_files[] = {", *rows, "{0}};", ""])


if __name__ == "__main__":
    pathlib.Path(sys.argv[1]).write_text(table([pathlib.Path(name) for name in sys.argv[2:]]))
