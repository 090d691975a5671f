"""A file system whose disk can be slowed while it runs (bench/volume/model.c), and the counters of a cluster's reaction.

Needs root, /dev/fuse and loop devices.
"""

import contextlib
import http.client
import os
import pathlib
import subprocess

from . import faultdisk, loopdisk
from .results import Unavailable
from .wait import free_port, wait_until

SOURCES = pathlib.Path(__file__).resolve().parents[3] / "bench/volume"
UNLIMITED = ["0", "1e9", "1e12"]  # delay, requests and bytes
REMOVALS = "sluice_slow_replica_removals_total"
HAND_OVERS = ("sluice_slow_leader_handovers_total", "sluice_slow_controller_handovers_total")


def missing():
    return faultdisk.missing() or (None if os.path.exists("/dev/loop-control") else "there are no loop devices")


class Disk(loopdisk.Disk):
    def __init__(self, build, root, kind="ext4", size=None):
        """`build`: the directory for the model's program."""
        if why := missing():
            raise Unavailable(why)
        super().__init__(root, kind, size)
        self.program = faultdisk.compiled(build, "model", "-lfuse3", "-Wno-unused-parameter", sources=SOURCES)
        self.fuse, self.model = root / "fuse", None

    def backing(self):
        self.fuse.mkdir()
        self.model = subprocess.Popen([self.program, self.image, self.fuse, *UNLIMITED], stdin=subprocess.DEVNULL, start_new_session=True)
        wait_until((self.fuse / "disk").exists, 60, "the model of the disk to start")
        return self.fuse / "disk"

    def down(self):
        super().down()
        if self.model:
            self.model.terminate()  # it unmounts itself
            self.model.wait()

    @contextlib.contextmanager
    def slowed(self, ms):
        """Meanwhile each request takes so much longer."""
        (self.fuse / "extra_us").write_text(str(ms * 1000))
        try:
            yield
        finally:
            (self.fuse / "extra_us").write_text("0")


def serve_metrics(nodes):
    """Before they start, and after they have got their addresses."""
    for node in nodes:
        node.config["sluice.metrics.listener"] = f"{node.host}:{free_port()}"


def counted(nodes, *names):
    """The sum of these counters. One that a release lacks counts as 0."""
    total = 0
    for node in nodes:
        with contextlib.closing(http.client.HTTPConnection(node.config["sluice.metrics.listener"], timeout=60)) as connection:
            connection.request("GET", "/metrics")
            total += sum(int(line.split()[-1]) for line in connection.getresponse().read().decode().splitlines() if line.startswith(names))
    return total
