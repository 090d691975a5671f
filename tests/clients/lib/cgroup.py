"""A real, enforced memory or CPU control group of our own, of version 1 or 2 (cgroups(7))."""

import contextlib
import os
import pathlib

from .results import Unavailable
from .wait import wait_until


def _parent(controller="memory"):
    """The version, and the nearest group at or above this process's that can have limited groups below it."""
    lines = pathlib.Path("/proc/self/cgroup").read_text().splitlines()
    groups = {c: path for _, names, path in (line.split(":", 2) for line in lines) for c in names.split(",")}
    if controller in groups:
        return 1, pathlib.Path(f"/sys/fs/cgroup/{controller}{groups[controller]}")
    own = pathlib.Path("/sys/fs/cgroup" + groups.get("", "/"))
    # In version 2 a group that has processes hands no controller down, unless it is the root.
    for parent in (own, *own.parents):
        control = parent / "cgroup.subtree_control"
        if control.exists() and controller in control.read_text().split():
            return 2, parent
    raise OSError(f"no group from {own} up hands {controller} limits down")


class MemoryGroup:
    """`limit` bytes without swap; OSError where no group can be made. As a context manager it is removed at the end."""

    def __init__(self, name, limit):
        self.version, parent = _parent()
        self.dir = parent / f"sluice-{name}-{os.getpid()}"
        self.dir.mkdir()
        if self.version == 1:
            settings = {"memory.limit_in_bytes": limit, "memory.memsw.limit_in_bytes": limit, "memory.swappiness": 0}
        else:
            settings = {"memory.max": limit, "memory.swap.max": 0}
        try:
            for i, (file, value) in enumerate(settings.items()):
                if i == 0 or (self.dir / file).exists():
                    (self.dir / file).write_text(str(value))
        except OSError:
            self.dir.rmdir()
            raise

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.remove()

    def lower(self, limit):
        (self.dir / ("memory.limit_in_bytes" if self.version == 1 else "memory.max")).write_text(str(limit))

    def wrapper(self):
        """The command in front of a program that starts it in the group."""
        return ["sh", "-c", f'echo $$ >"{self.dir}/cgroup.procs" && exec "$@"', "sh"]

    def peak(self):
        """The most bytes that were charged, page cache included; None on a kernel that does not say."""
        file = self.dir / ("memory.max_usage_in_bytes" if self.version == 1 else "memory.peak")
        return int(file.read_text()) if file.exists() else None

    def oom_kills(self):
        text = (self.dir / ("memory.oom_control" if self.version == 1 else "memory.events")).read_text()
        return int(dict(line.split() for line in text.splitlines()).get("oom_kill", 0))

    def remove(self):
        def gone():
            try:
                self.dir.rmdir()
            except OSError:  # its last process is still ending
                return False
            return True

        wait_until(gone, 60, "the control group to be empty")


@contextlib.contextmanager
def cpu_quota(percent):
    """Yields the command in front of a program that starts it in a group with this share of a core. End such programs inside."""
    with contextlib.ExitStack() as stack:
        try:
            version, parent = _parent("cpu")
            group = parent / f"sluice-cpu-{os.getpid()}"
            group.mkdir()
            stack.callback(group.rmdir)
            (group / ("cpu.cfs_quota_us" if version == 1 else "cpu.max")).write_text(str(percent * 1000))
        except OSError as e:
            raise Unavailable(f"no CPU control group can be made (needs root): {e}") from e
        yield ["sh", "-c", f'echo $$ >"{group}/cgroup.procs" && exec "$@"', "sh"]


def unavailable():
    """Why no group can be made here, for a named skip; None if one can."""
    try:
        MemoryGroup("probe", 64 << 20).remove()
    except OSError as e:
        return f"no memory control group can be made (needs root): {e}"
    return None
