"""embed.py OUT FILE...: the console's files as a C table (struct web_file), so that the program needs nothing beside itself."""

import hashlib
import pathlib
import sys

TYPES = {".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}


def table(paths: list[pathlib.Path]) -> str:
    arrays, rows = [], []
    for number, path in enumerate(paths):
        data = path.read_bytes()
        tag = hashlib.sha256(data).hexdigest()[:16]
        arrays.append(f"static const unsigned char file{number}[] = {{{','.join(map(str, data))}}};")
        rows.append(f'{{"{path.name}", "{TYPES[path.suffix]}; charset=utf-8", "\\"{tag}\\"", file{number}, {len(data)}}},')
    head = '#include "tools/cli/console/console_private.h"'
    return "\n".join([head, *arrays, "const struct web_file web_files[] = {", *rows, "{0}};", ""])


if __name__ == "__main__":
    pathlib.Path(sys.argv[1]).write_text(table([pathlib.Path(name) for name in sys.argv[2:]]))
