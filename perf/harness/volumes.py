"""A model of a cloud volume (perf/volume) for each node."""

import contextlib
import os
import pathlib
import sys
from collections.abc import Iterator

from . import ROOT


def enter_volumes(parent: pathlib.Path, count: int = 3) -> list[pathlib.Path]:
    """Runs this command again inside the mounts, and returns their paths there."""
    paths = [parent.resolve() / f"volume-{i}" for i in range(1, count + 1)]
    if not all(path.is_mount() for path in paths):
        volume = str(ROOT / "perf/volume")
        os.execv(volume, [word for path in paths for word in (volume, str(path))] + [sys.executable, *sys.argv])
    return paths


@contextlib.contextmanager
def slowed(ms: int, *volumes: pathlib.Path) -> Iterator[None]:
    """Meanwhile each request takes so much longer."""
    controls = [pathlib.Path(f"{volume}.extra_us") for volume in volumes]
    try:
        for control in controls:
            control.write_text(str(ms * 1000))
        yield
    finally:
        for control in controls:
            control.write_text("0")
