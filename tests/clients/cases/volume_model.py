"""perf/volume: the model of a cloud volume keeps its limits, can be slowed, and leaves nothing behind."""

import os
import pathlib
import subprocess

from lib.results import check, require, same

VOLUME = pathlib.Path(__file__).resolve().parents[3] / "perf/volume"
# Only lower bounds on time: a busy machine makes the model slower, never faster.
PROBE = """
import mmap, os, sys, time
fd = os.open(sys.argv[1] + "/probe", os.O_CREAT | os.O_WRONLY | os.O_DIRECT)
for size, count, extra_us in ((4096, 40, 0), (1 << 20, 2, 0), (4096, 1, 400000)):
    with open(sys.argv[1] + ".extra_us", "w") as control:
        print(extra_us, file=control)
    block, begin = mmap.mmap(-1, size), time.monotonic()
    for _ in range(count):
        os.write(fd, block)
    print(time.monotonic() - begin)
sys.exit(7)
"""


def limits_and_cleanup(root, **settings):
    done = subprocess.run([VOLUME, root / "mnt", "python3", "-c", PROBE, root / "mnt"], capture_output=True, text=True, check=False,
                          env=os.environ | {"IOPS": "100", "BYTES_PER_S": "4000000"} | settings, timeout=120)
    same(7, done.returncode, f"the command's exit status: {done.stderr}")
    small, large, slowed = map(float, done.stdout.split())
    check(small > 0.35, f"40 requests at 100 a second took {small} s")
    check(large > 0.45, f"2 MiB at 4 MB a second took {large} s")
    check(slowed >= 0.4, f"a request that was slowed by 400 ms took {slowed} s")
    same([], list(root.iterdir()), "files left behind")
    check(str(root) not in subprocess.run(["losetup", "--all"], capture_output=True, text=True, check=True).stdout, "a loop device is left")


def in_memory(root):
    """The volume returns what was written, and its image takes none of the disk."""
    limits_and_cleanup(root, MEMORY_GIB="1")
    script = """head -c 3000000 /dev/urandom >"$1.in" && dd if="$1.in" of="$1/f" oflag=direct bs=1M status=none &&
        dd if="$1/f" iflag=direct bs=1M status=none | cmp - "$1.in" && rm "$1.in" && stat -f -c %T "$1".*/store/image"""
    for gib, status, said in (("1", 0, "tmpfs"), ("999999", 2, "below the available memory")):
        done = subprocess.run([VOLUME, root / "mnt", "sh", "-c", script, "-", root / "mnt"], capture_output=True, text=True, check=False,
                              env=os.environ | {"MEMORY_GIB": gib, "FS": "xfs"}, timeout=120)
        check(done.returncode == status and said in done.stdout + done.stderr, f"with {gib} GiB: {done}")


def run(ctx):
    require("libfuse3-dev", "e2fsprogs", "xfsprogs", "mount")
    if os.geteuid() or not all(map(os.path.exists, ("/dev/fuse", "/dev/loop-control", "/usr/include/fuse3/fuse.h"))):
        ctx.results.skip("volume_model", "needs root, /dev/fuse, loop devices and libfuse3-dev")
        return
    (root := ctx.tmp / "volume").mkdir()
    ctx.results.run("volume_model/limits-and-cleanup", lambda: limits_and_cleanup(root))
    ctx.results.run("volume_model/in-memory", lambda: in_memory(root))
