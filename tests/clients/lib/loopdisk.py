"""File systems in a file, mounted through a loop device. Needs root and the programs that make them."""

import ctypes
import os
import pathlib
import re
import subprocess
import time

from .wait import wait_until

IMAGE = 160 << 20
COW_IMAGE = 512 << 20  # neither btrfs nor XFS is made smaller as people have them


def command(*args):
    done = subprocess.run([str(a) for a in args], capture_output=True, text=True, check=False)
    if done.returncode:
        raise OSError(f"{' '.join(map(str, args))}: {(done.stderr or done.stdout).strip()}")
    return done.stdout.strip()


MKFS = {"ext3": ["-q", "-F"], "ext4": ["-q", "-F", "-m", "0"], "xfs": ["-q"], "btrfs": ["-q"]}


class Disk:
    """A file system in a file."""

    def __init__(self, root, kind="ext4", size=None):
        self.kind, *self.options = kind.split()
        self.size = size or (IMAGE if kind in ("ext3", "ext4") else COW_IMAGE)
        self.image, self.dir = root / "disk.img", root / "mnt"
        self.filler = self.dir / "filler"
        self.loop = None

    def up(self):
        self.dir.mkdir()
        if self.kind == "ramfs":
            command("mount", "-t", "ramfs", "ramfs", self.dir)
            return
        with open(self.image, "wb") as f:
            f.truncate(self.size)
        command(f"mkfs.{self.kind}", *MKFS[self.kind], *self.options, self.image)
        self.loop = command("losetup", "--find", "--show", "--direct-io=on", self.backing())
        command("mount", "-t", self.kind, self.loop, self.dir)

    def backing(self):
        """The file behind the loop device."""
        return self.image

    def down(self):
        # A killed broker's ring lets go of its files a little later than the process ends.
        for _ in range(100):
            done = subprocess.run(["umount", str(self.dir)], capture_output=True, check=False)
            if done.returncode == 0 or not os.path.ismount(self.dir):
                break
            time.sleep(0.1)
        else:
            subprocess.run(["umount", "--lazy", str(self.dir)], capture_output=True, check=False)
        if self.loop:
            subprocess.run(["losetup", "--detach", self.loop], capture_output=True, check=False)

    def free(self):
        s = os.statvfs(self.dir)
        return s.f_bavail * s.f_frsize

    def fill(self, leave):
        """Leaves about that many bytes free."""
        with open(self.filler, "ab") as f:
            at, step = f.tell(), self.free() - leave
            while step >= 4096:  # what statvfs says is an estimate on btrfs
                try:
                    os.posix_fallocate(f.fileno(), at, step)
                    at, step = at + step, min(step, self.free() - leave)
                except OSError:
                    step //= 2

    def share(self, data):
        """On XFS a copy shares the blocks of what it was made from, as cp makes them by itself."""
        if self.kind != "xfs":
            return
        for left in range(20, 0, -1):
            try:
                command("cp", "-aT", "--reflink=always", data, self.dir / "copy")
                return
            except OSError as e:  # the broker runs, and renames the files that it has prepared
                if left == 1 or "No such file" not in str(e):
                    raise

    def release(self):
        self.filler.unlink()

    def cut(self):
        """Everything behind the first blocks is gone: I/O there fails."""
        # A write between the two steps makes the image long again, and the device would read zeros where it should fail.
        while int(command("blockdev", "--getsize64", self.loop)) > 1 << 20:
            os.truncate(self.image, 1 << 20)
            command("losetup", "--set-capacity", self.loop)


class ThinDisk(Disk):
    """An ext4 on a volume that takes its blocks from a pool, which is a tmpfs."""

    def __init__(self, root):
        root.mkdir()
        super().__init__(root, size=COW_IMAGE)
        self.pool = root / "pool"
        self.image = self.pool / "disk.img"

    def up(self):
        self.pool.mkdir()
        command("mount", "-t", "tmpfs", "-o", f"size={2 * self.size}", "tmpfs", self.pool)
        super().up()

    def down(self):
        super().down()
        subprocess.run(["umount", "--lazy", str(self.pool)], capture_output=True, check=False)

    def fail_write_back(self, path):
        """The pool is full while the kernel writes back that file. The error is not reported yet."""
        with open(path, "r+b") as f:  # so that its blocks are known
            os.posix_fallocate(f.fileno(), 0, path.stat().st_size)
        extents = re.findall(r"^ *\d+: +\d+\.\. *\d+: +(\d+)\.\. *\d+: +(\d+):", command("filefrag", "-v", "-b4096", path), re.MULTILINE)
        command("fallocate", "--length", self.size, self.image)  # so that no other write fails
        for first, blocks in extents:
            command("fallocate", "--punch-hole", "--offset", int(first) * 4096, "--length", int(blocks) * 4096, self.image)
        pool = os.statvfs(self.pool)
        command("mount", "-o", f"remount,size={(pool.f_blocks - pool.f_bfree) * pool.f_frsize}", self.pool)
        start_writing, whole = 2, ctypes.c_int64(0)  # sync_file_range(2): to wait would take the error
        with open(path, "rb") as f:
            if ctypes.CDLL(None).sync_file_range(f.fileno(), whole, whole, start_writing):
                raise OSError(f"sync_file_range of {path} failed")
        in_flight = pathlib.Path("/sys/block", pathlib.Path(self.loop).name, "inflight")
        wait_until(lambda: in_flight.read_text().split() == ["0", "0"], 60, "the write-back to end")
        command("mount", "-o", f"remount,size={2 * self.size}", self.pool)
