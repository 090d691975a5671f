#!/usr/bin/env python3
"""Line coverage by module, from gcov's counters: line_coverage.py BUILD MODULE=PERCENT...

A module fails if less than that share of its lines has run. BUILD/missed.txt lists the lines that have not.
"""

import collections
import json
import pathlib
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]


def executions(build: pathlib.Path) -> collections.Counter[tuple[pathlib.Path, int]]:
    """By source file and line. A file can be compiled more than once."""
    counts: collections.Counter[tuple[pathlib.Path, int]] = collections.Counter()
    notes = [str(path) for path in build.rglob("*.gcno")]
    done = subprocess.run(["gcov", "--json-format", "--stdout", *notes], capture_output=True, text=True, check=True)
    for report in map(json.loads, done.stdout.splitlines()):
        for source in report["files"]:
            path = (build / source["file"]).resolve()
            for line in source["lines"]:
                counts[path, line["line_number"]] += line["count"]
    return counts


def main() -> int:
    build, floors = pathlib.Path(sys.argv[1]), dict(arg.split("=") for arg in sys.argv[2:])
    counts, failed = executions(build), 0
    with (build / "missed.txt").open("w") as listing:
        for module, floor in floors.items():
            lines = sorted(place for place in counts if place[0].is_relative_to(ROOT / module))
            missed = [f"{path.relative_to(ROOT)}:{number}\n" for path, number in lines if not counts[path, number]]
            listing.writelines(missed)
            percent = 100 * (len(lines) - len(missed)) / max(len(lines), 1)
            too_low = percent < float(floor)
            failed += too_low
            print(f"{'FAIL' if too_low else 'ok'}  {module}: {percent:.1f} % of {len(lines)} lines ran; the floor is {floor} %")
    print(f"{len(floors) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
