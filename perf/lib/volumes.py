"""A model of a cloud volume (perf/volume) for each of three nodes."""

import os
import pathlib
import sys


def enter_volumes(parent: pathlib.Path) -> list[pathlib.Path]:
    """Runs this command again inside the mounts, and returns their paths there."""
    paths = [parent.resolve() / f"volume-{i}" for i in (1, 2, 3)]
    if not all(path.is_mount() for path in paths):
        volume = str(pathlib.Path(__file__).resolve().parents[1] / "volume")
        os.execv(volume, [word for path in paths for word in (volume, str(path))] + [sys.executable, *sys.argv])
    return paths


def set_extra_delay(volume: pathlib.Path, ms: int) -> None:
    pathlib.Path(f"{volume}.extra_us").write_text(str(ms * 1000))
