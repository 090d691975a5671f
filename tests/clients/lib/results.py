"""Collects results, prints failures with their logs, ends with the line 'N passed, N failed'."""

import os
import sys
import threading
import time
import traceback

from . import findings

ALL_SKIPPED = 77  # the exit status of a run that has verified nothing, as tools/lib/counts.sh expects it


class Failure(AssertionError):
    """A check of a test did not hold."""


class Unavailable(BaseException):
    """This machine lacks what a test needs, such as network namespaces: the test is skipped, and neither passes nor fails."""


def require(*packages):
    """Skips the test if tools/test could not install one of these, named as for apt in tools/lib/packages.sh.

    Fails it if the running part of tools/test did not ask for one, even where it is installed: a new machine would lack it."""
    if part := os.environ.get("SLUICE_TEST_PART"):
        unasked = [name for name in packages if name not in os.environ["SLUICE_TEST_PART_PACKAGES"].split()]
        check(not unasked, f"the part {part} does not install {', '.join(unasked)}: add the group to NEEDS in tools/lib/parts.sh")
    if lacking := [name for name in packages if name in os.environ.get("SLUICE_TEST_LACKS", "").split()]:
        raise Unavailable(f"this system lacks {', '.join(lacking)}")


def check(ok, message):
    if not ok:
        raise Failure(message)


def same(want, got, what):
    if want != got:
        raise Failure(f"{what}: want {want!r}, got {got!r}")


class Results:
    def __init__(self, out=sys.stdout):
        self.out = out
        self.lock = threading.Lock()
        self.passed = 0
        self.failed = []
        self.skipped = 0
        self.names = []  # of what passed
        self.notes = {}

    def say(self, text):
        with self.lock:
            print(text, file=self.out, flush=True)

    def ok(self, name, quiet=False):
        with self.lock:
            self.passed += 1
            self.names.append(name.split(" ")[0])
            if not quiet:
                print(f"ok    {name}", file=self.out, flush=True)

    def skip(self, name, why):
        """A test that cannot run on this machine neither passes nor fails. tools/test lists these lines."""
        with self.lock:
            self.skipped += 1
            print(f"skip  {name}: {why}", file=self.out, flush=True)

    def note(self, what, text):
        """Something that the report of a run is to tell beside what passed."""
        with self.lock:
            self.notes[what] = text

    def report(self):
        return {"passed": self.names, "failed": self.failed, "notes": self.notes}

    def add(self, output, report, skipped):
        """Takes over what another process printed and reported."""
        self.say(output.rstrip("\n"))
        with self.lock:
            self.passed += len(report["passed"])
            self.names += report["passed"]
            self.failed += report["failed"]
            self.notes |= report["notes"]
            self.skipped += skipped

    def fail(self, name, detail):
        with self.lock:
            self.failed.append(name)
            text = "".join(f"      | {line}\n" for line in str(detail).rstrip().splitlines())
            print(f"FAIL  {name}\n{text}", end="", file=self.out, flush=True)

    def check_findings(self, name):
        """For reports that came outside of run(), such as during a teardown."""
        if reports := findings.take():
            self.fail(f"{name}/no-findings", "\n".join(reports))

    def run(self, name, body, logs=None):
        """Runs body(); a sanitizer's report or any exception but Unavailable is a failure, shown with what logs() returns."""
        start = time.monotonic()
        try:
            body()
            reports = findings.take()
            check(not reports, "\n".join(reports))
        except Unavailable as e:
            self.skip(name, e)
            return False
        except Exception as e:  # pylint: disable=broad-except
            detail = str(e) if isinstance(e, Failure) else f"{e!r}\n{traceback.format_exc()}"
            self.fail(name, "\n".join([detail, *findings.take(), logs() if logs else ""]))
            return False
        self.ok(f"{name} ({time.monotonic() - start:.1f} s)")
        return True

    def finish(self):
        self.check_findings("teardown")
        if self.failed:
            self.say("failed: " + " ".join(self.failed))
        self.say(f"{self.passed} passed, {len(self.failed)} failed")
        if self.skipped and not self.passed and not self.failed:
            return ALL_SKIPPED
        return 1 if self.failed or not self.passed else 0
