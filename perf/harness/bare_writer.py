"""A writer beside a benchmark that uses neither a broker nor a modelled volume, and so shows when the machine itself has paused."""

import contextlib
import mmap
import multiprocessing
import os
import pathlib
import tempfile
import time
from collections.abc import Callable, Iterator
from multiprocessing.connection import Connection

from . import proc

PAUSE_S, BLOCK = 0.02, 4096
STALL_MS = 50  # from here on the reports name a round


def slowest_write(path: pathlib.Path, pause_s: float, ends_within: Callable[[float], bool], sync: bool = False) -> float:
    """Overwrites a block with O_DIRECT after each pause, which `ends_within` waits out. In ms, with the delay of the wake-up."""
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_DIRECT | (os.O_DSYNC if sync else 0))
    block, slowest = mmap.mmap(-1, BLOCK), 0.0
    try:
        os.pwrite(fd, block, 0)  # this one allocates
        while True:
            began = time.monotonic()
            if ends_within(pause_s):
                return slowest * 1e3
            os.pwrite(fd, block, 0)
            slowest = max(slowest, time.monotonic() - began - pause_s)
    finally:
        os.close(fd)


def write_until_asked(path: pathlib.Path, pipe: Connection, parent_end: Connection) -> None:
    parent_end.close()  # so that the pipe ends with the parent
    with contextlib.suppress(PermissionError):
        os.nice(-10)  # as a modelled volume, so that busy brokers do not delay it
    pipe.send(slowest_write(path, PAUSE_S, pipe.poll))


@contextlib.contextmanager
def beside(directory: pathlib.Path) -> Iterator[dict[str, float]]:
    """Writes every 20 ms, without a sync. Afterwards the result has the slowest write, and the steal time."""
    result: dict[str, float] = {}
    ours, theirs = multiprocessing.Pipe()
    with tempfile.NamedTemporaryFile(dir=directory) as file:
        path = pathlib.Path(file.name)
        writer = multiprocessing.get_context("fork").Process(target=write_until_asked, args=(path, theirs, ours), daemon=True)
        writer.start()
        theirs.close()
        try:
            machine = proc.Machine()
            yield result
            # Not after an exception: a signal to the process group ends the writer too, and its broken pipe would replace the exit.
            ours.send(None)
            result |= {"bare_write_ms": ours.recv(), "stolen_percent": machine.stolen_percent()}
        finally:
            writer.kill()
            writer.join()


def note(result: dict[str, float]) -> str:
    """For a report's list of disturbed rounds; empty if the machine did not stall."""
    slowest = result.get("bare_write_ms", 0)
    return f"a bare write to the machine's own disk took {slowest:.0f} ms" if slowest > STALL_MS else ""
