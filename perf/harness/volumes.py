"""A model of a cloud volume (perf/volume) for each node."""

import os
import pathlib
import sys

from . import ROOT


def enter_volumes(parent: pathlib.Path, count: int = 3) -> list[pathlib.Path]:
    """Runs this command again inside the mounts, and returns their paths there."""
    paths = [parent.resolve() / f"volume-{i}" for i in range(1, count + 1)]
    if not all(path.is_mount() for path in paths):
        volume = str(ROOT / "perf/volume")
        os.execv(volume, [word for path in paths for word in (volume, str(path))] + [sys.executable, *sys.argv])
    return paths


def set_extra_delay(volume: pathlib.Path, ms: int) -> None:
    pathlib.Path(f"{volume}.extra_us").write_text(str(ms * 1000))
