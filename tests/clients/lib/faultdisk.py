"""Directories on a file system that fails on demand (faultfs.c). They need root and /dev/fuse."""

import errno
import os
import pathlib
import subprocess
import sys
import time

from .findings import asan_options
from .wait import wait_until

HERE = pathlib.Path(__file__).resolve().parent.parent
INSIDE = "SLUICE_TEST_MOUNTS"  # set in the mount namespace


class Disk:
    """A directory whose operations fail by the rules of faultfs.c."""

    def __init__(self, program, root, *more):
        self.below, self.dir = root / "below", root / "mnt"
        self.below.mkdir(parents=True)
        self.dir.mkdir()
        self.proc = subprocess.Popen([program, self.below, self.dir, *more], stdin=subprocess.DEVNULL)
        wait_until(lambda: os.path.ismount(self.dir), 60, "the file system to be mounted")

    def fail(self, *rules):
        (self.dir / ".faults").write_text("".join(r + "\n" for r in rules) or "\n")

    def break_range(self, path, position, length):
        """Adds unreadable bytes to a file in `dir` or `below`. They stay until they are overwritten or cut off, or the file goes."""
        name = path.relative_to(self.below if path.is_relative_to(self.below) else self.dir)
        (self.dir / ".faults").write_text(f"+read {errno.EIO} -1 /{name} bytes={position} {length}\n")

    def hits(self):
        return sum(int(line.split()[1]) for line in (self.dir / ".faults").read_text().splitlines())

    def down(self):
        for _ in range(50):
            if subprocess.run(["umount", self.dir], capture_output=True, check=False).returncode == 0:
                break
            time.sleep(0.1)
        else:
            subprocess.run(["umount", "--lazy", self.dir], capture_output=True, check=False)
        self.proc.wait(60)


def compiled(build, name, *link, sources=HERE):
    """Made when its source is newer."""
    source, program = sources / f"{name}.c", build / name
    if program.exists() and program.stat().st_mtime > source.stat().st_mtime:
        return program
    flags = ["-std=gnu17", "-D_GNU_SOURCE", "-O2", "-Wall", "-Wextra", "-Werror"]
    subprocess.run(["cc", *flags, "-o", program, source, *link], check=True)
    return program


def missing():
    if os.geteuid() != 0:
        return "not root"
    if not os.path.exists("/dev/fuse"):
        return "there is no /dev/fuse"
    done = subprocess.run(["unshare", "--mount", "true"], capture_output=True, text=True, check=False)
    return done.stderr.strip() if done.returncode else None


def enter_namespace():
    """Runs this program again in a mount namespace of its own, and returns None there. Or returns why that is not possible."""
    why = None if INSIDE in os.environ else missing()
    if not why and INSIDE not in os.environ:
        os.environ[INSIDE] = "1"
        os.execvp("unshare", ["unshare", "--mount", sys.executable, *sys.argv])
    return why


def prepare(build):
    """Returns the program for a Disk. Brokers that start from now on take its file system for a local one."""
    program = compiled(build, "faultfs", "-lfuse3")
    os.environ["LD_PRELOAD"] = str(compiled(build, "faultfs_local", "-shared", "-fPIC"))
    os.environ["ASAN_OPTIONS"] = asan_options("verify_asan_link_order=0")
    return program
