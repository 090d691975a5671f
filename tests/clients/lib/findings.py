"""Collects what sanitizers and failed assertions report during a test. Results turns each report into a failure.

A broker reports in its log. Every other program that a test starts writes AddressSanitizer's reports to a file, because the test may
discard its output, or expect it to fail.
"""

import os
import pathlib
import re
import tempfile
import threading
import uuid

FINDINGS = re.compile(r"ERROR: \w+Sanitizer|runtime error:|WARNING: ThreadSanitizer|assertion .*failed|panic:", re.I)

_lock = threading.RLock()
_offsets = {}  # by broker: how much of its log has been searched
_found = []
_DIRECTORY, _RUN = pathlib.Path(tempfile.gettempdir()), uuid.uuid4().hex


def _prefix():
    """Of the report files. Each job has its own."""
    return f"sluice-report-{_RUN}-{os.getpid()}"


def asan_options(*more):
    """The environment's options, and these. A report ends the process with a status that it has for no other reason."""
    return ":".join(filter(None, ["abort_on_error=0:exitcode=99:detect_leaks=1", os.environ.get("ASAN_OPTIONS"), *more]))


def bare_environment():
    """For a program that must not see the other variables."""
    return {name: os.environ[name] for name in ("PATH", "ASAN_OPTIONS") if name in os.environ}


def first_in(text):
    found = FINDINGS.search(text)
    return text[found.start() : found.start() + 4000] if found else None


def watch_programs():
    """Those that start from now on, with this process's environment."""
    kept = [option for option in os.environ.get("ASAN_OPTIONS", "").split(":") if option and not option.startswith("log_path=")]
    os.environ["ASAN_OPTIONS"] = ":".join([*kept, f"log_path={_DIRECTORY / _prefix()}"])


def watch(broker):
    with _lock:
        _offsets.setdefault(broker, 0)


def search_logs():
    """Call it before a broker's log is removed."""
    with _lock:
        for broker, offset in list(_offsets.items()):
            try:
                with broker.log_path.open("rb") as log:
                    log.seek(offset)
                    text = log.read()
            except FileNotFoundError:
                del _offsets[broker]
                continue
            found = first_in(text.decode(errors="replace"))
            _offsets[broker] += len(text) if found else text.rfind(b"\n") + 1  # the last line may be incomplete
            if found:
                _found.append(f"{broker.log_path}: {found}")


def take():
    """The reports since the last call, as a list. Any thread."""
    with _lock:
        search_logs()
        for file in _DIRECTORY.glob(f"{_prefix()}.*"):
            is_running = os.path.exists(f"/proc/{file.suffix[1:]}")  # then a report may follow the warning that opened the file
            if found := first_in(file.read_text(errors="replace")):
                _found.append(found)
            if found or not is_running:
                file.unlink()
        reports, _found[:] = list(_found), []
        return reports
