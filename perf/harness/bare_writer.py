"""A writer beside a benchmark that uses neither a broker nor a modelled volume, and so shows when the machine itself has paused."""

import contextlib
import mmap
import multiprocessing
import os
import pathlib
import tempfile
import time
from collections.abc import Iterator
from multiprocessing.connection import Connection

PAUSE_S, BLOCK = 0.02, 4096
STALL_MS = 50  # from here on the reports name a round


def write_until_asked(fd: int, pipe: Connection, parent_end: Connection) -> None:
    parent_end.close()  # so that the pipe ends with the parent
    with contextlib.suppress(PermissionError):
        os.nice(-10)  # as a modelled volume, so that busy brokers do not delay it
    block, slowest = mmap.mmap(-1, BLOCK), 0.0
    os.pwrite(fd, block, 0)  # this one allocates
    while True:
        began = time.monotonic()
        if pipe.poll(PAUSE_S):
            break
        os.pwrite(fd, block, 0)
        slowest = max(slowest, time.monotonic() - began - PAUSE_S)
    pipe.send(slowest * 1e3)


@contextlib.contextmanager
def beside(directory: pathlib.Path) -> Iterator[dict[str, float]]:
    """Overwrites a block with O_DIRECT every 20 ms. Afterwards the result has the slowest write, with the delay of its wake-up."""
    result: dict[str, float] = {}
    ours, theirs = multiprocessing.Pipe()
    with tempfile.NamedTemporaryFile(dir=directory) as file:
        fd = os.open(file.name, os.O_WRONLY | os.O_DIRECT)
        writer = multiprocessing.get_context("fork").Process(target=write_until_asked, args=(fd, theirs, ours), daemon=True)
        writer.start()
        os.close(fd)
        theirs.close()
        try:
            yield result
        finally:
            ours.send(None)
            result["bare_write_ms"] = ours.recv()
            writer.join()


def note(result: dict[str, float]) -> str:
    """For a report's list of disturbed rounds; empty if the machine did not stall."""
    slowest = result.get("bare_write_ms", 0)
    return f"a bare write to the machine's own disk took {slowest:.0f} ms" if slowest > STALL_MS else ""
