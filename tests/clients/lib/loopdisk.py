"""File systems in a file, mounted through a loop device. Needs root and the programs that make them."""

import os
import subprocess
import time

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
