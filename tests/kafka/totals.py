"""Adds up the steps of a whole run, which may be spread over slices. Only those of the same broker, layouts and tests are added."""

import collections
import hashlib
import json

import lists


def describe(counts):
    failed, skipped = counts["fail"] + counts["crash"], counts["skip"] + counts["omit"]
    passed = f"{counts['pass']} pass, {counts['setup']} pass with another set-up"
    return f"{passed}, {failed} fail, {counts['timing']} omitted for timing, {skipped} skipped; {counts['unexpected']} unexpected"


class Totals:
    def __init__(self, home, subject, program):
        digest = hashlib.sha256()
        for path in [program, *sorted(lists.HERE.glob("*.*")), *sorted(lists.HERE.glob("adapter/*"))]:
            digest.update(path.read_bytes())
        self.directory = home / "totals" / f"{subject}-{digest.hexdigest()[:12]}"

    def record(self, step, counts):
        path = self.directory / step.name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.with_suffix(".new").write_text(json.dumps(counts))
        path.with_suffix(".new").rename(path)

    def table(self):
        steps, areas = lists.all_steps(), collections.defaultdict(collections.Counter)
        done = [path for step in steps if (path := self.directory / step.name).exists()]
        for path in done:
            areas[path.parent.name].update(json.loads(path.read_text()))
        areas[f"{len(done)} of {len(steps)} steps"] = sum(areas.values(), collections.Counter())
        return "\n".join(f"total {area}: {describe(counts)}" for area, counts in areas.items())
