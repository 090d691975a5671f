"""Runs `sluice bench`, and returns its JSON result."""

import json
import os
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator, Sequence
from typing import Any

Json = dict[str, Any]
Build = pathlib.Path | str
PROGRESS = re.compile(r" *\d+ s( warm-up)? ")
NOT_VALID = 4  # the exit status of a run that failed a check and had no fault


class Load:
    """One run in the background. Leaving a `with` block ends it.

    `wrapper` goes before the command, as taskset does. With `progress`, the caller goes through `seconds`.
    """

    def __init__(self, build: Build, address: str, *args: object, wrapper: Sequence[object] = (), progress: bool = False) -> None:
        command = [*wrapper, f"{build}/sluice", "bench", *args, "-b", address, "--json", "-", *([] if progress else ["--quiet"])]
        # A pipe would fill while the caller polls, and a file would be written to a disk that is being measured.
        self.out, self.errors = (open(os.memfd_create("bench"), "w+", encoding="utf-8") for _ in range(2))
        self.process = subprocess.Popen(list(map(str, command)), stdin=subprocess.DEVNULL, stdout=self.out,
                                        stderr=subprocess.PIPE if progress else self.errors, text=True)

    def __enter__(self) -> "Load":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()
        self.out.close()
        self.errors.close()

    def running(self) -> bool:
        return self.process.poll() is None

    def seconds(self) -> Iterator[bool]:
        """At the end of each second of the run: whether it was of the warm-up."""
        for line in self.process.stderr or ():
            if progress := PROGRESS.match(line):
                yield bool(progress[1])
            else:
                self.errors.write(line)

    def result(self, timeout: float = 600, allow_faults: bool = False) -> Json:
        """Waits for the end. A run that failed raises, unless it has a result and `allow_faults` is set. An invalid run only warns."""
        status = self.process.wait(timeout)
        self.out.seek(0)
        self.errors.seek(0)
        text = self.out.read()
        result: Json = json.loads(text) if text.startswith("{") else {}
        if not result or status not in (0, NOT_VALID) and not allow_faults:
            raise RuntimeError(f"sluice bench ended with {status}: {self.errors.read()[-1000:]} {result.get('faults', '')}")
        for check in result.get("failed_checks", []):  # earlier releases have none
            print(f"sluice bench: NOT VALID: {check['message']}", file=sys.stderr)
        return result


def run(build: Build, address: str, *args: object, wrapper: Sequence[object] = (), timeout: float = 600,
        allow_faults: bool = False) -> Json:
    with Load(build, address, *args, wrapper=wrapper) as load:
        return load.result(timeout, allow_faults)


def faults(result: Json) -> int:
    return int(sum(result["faults"].values()) + sum(result["faults_after_end"].values()))
