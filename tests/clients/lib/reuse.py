"""A partition whose retention deletes segments, and whose next ones reuse the files. kcat writes and reads it.

Each record has its offset in its value, and a batch of 4 KiB to itself. So a deleted batch begins exactly at a reused segment's end.
"""

import contextlib
import os
import re
import subprocess
import time

from . import batch, damaged, wire
from .results import Unavailable, same
from .wait import free_port, wait_until

BATCH, BATCHES = 4096, 32
SEGMENT = BATCH * BATCHES
VALUE = BATCH - 70


def config():
    return {
        "sluice.segment.reuse.bytes": 100 * SEGMENT,
        "sluice.metrics.listener": f"127.0.0.1:{free_port()}",
        "sluice.writeback.age.ms": 20,
        "sluice.topic.delete.delay.ms": 3_600_000,
        "log.segment.delete.delay.ms": 50,
        "log.retention.check.interval.ms": 50,
    }


def require_support(directory):
    kind = subprocess.run(["stat", "-f", "-c", "%T", directory], capture_output=True, text=True, check=True).stdout.strip()
    space = os.statvfs(directory)
    if kind not in ("ext2/ext3", "xfs") or space.f_bavail < space.f_blocks // 10:
        raise Unavailable(f"{directory} is not on ext4 or XFS with a tenth of its space free")


def value(offset):
    return f"<record {offset}>".ljust(VALUE, ".")


def offsets_in(text):
    """Of the records whose values begin in the text."""
    return [int(n) for n in re.findall(r"<record (\d+)>", text)]


def offsets_on_disk(*paths):
    return [n for path in paths for n in offsets_in(path.read_text("latin-1"))]


def consume(broker, topic):
    """The offsets of all records, each of which must have its own value."""
    with wire.Connection(broker.host, broker.port) as c:
        c.wait_for_leaders(topic, 1)
    args = ["kcat", "-C", "-b", broker.bootstrap, "-t", topic, "-e", "-q", "-X", "check.crcs=true", "-X", "fetch.wait.max.ms=10"]
    done = subprocess.run([*args, "-f", "%o %s\n"], capture_output=True, text=True, check=True, timeout=60)
    records = [line.split(" ", 1) for line in done.stdout.splitlines()]
    same([], [offset for offset, text in records if text != value(offset)], "offsets with another value")
    return [int(offset) for offset, _ in records]


class Partition:
    def __init__(self, broker, topic="reused"):
        self.broker, self.topic = broker, topic
        self.dir = broker.data / f"{topic}-0"
        self.start = self.end = 0
        with wire.Connection(broker.host, broker.port) as c:
            same(0, c.create_topic(topic, 1, {"segment.bytes": SEGMENT}), "error of CreateTopics")
            c.wait_for_leaders(topic, 1)

    def metric(self, name):
        return damaged.metric(self.broker, name)

    def waiting(self):
        return self.metric("segment_reuse_waiting_bytes") / SEGMENT

    def reused(self):
        return self.metric("segments_reused_total")

    def offsets(self):
        return list(range(self.start, self.end))

    def active(self):
        return max(self.dir.glob("*.log"))

    def leftovers(self):
        """Waiting files and markers."""
        return sorted(f.name for f in self.dir.iterdir() if f.name.endswith((".log.deleted", ".reused.deleted")))

    def producer(self):
        return ["kcat", "-P", "-b", self.broker.bootstrap, "-t", self.topic, "-X", "batch.num.messages=1", "-X", "max.in.flight=1"]

    def produce(self, count):
        """Returns when the last record is in its segment file."""
        lines = "".join(f"{value(offset)}\n" for offset in range(self.end, self.end + count))
        subprocess.run(self.producer(), input=lines, text=True, check=True, timeout=60)
        self.end += count
        wait_until(self.has_last_record, 60, "the write-back")

    def has_last_record(self):
        with contextlib.suppress(FileNotFoundError):  # retention may remove a segment meanwhile
            return self.end - 1 in offsets_on_disk(*self.dir.glob("*.log"))
        return False

    def configure(self, settings):
        with wire.Connection(self.broker.host, self.broker.port) as c:
            same(0, c.alter_config(self.topic, settings), "error of IncrementalAlterConfigs")

    def retain(self, size):
        self.configure({"retention.bytes": size})

    def leave_waiting(self, files, then_retain=-1):
        """Of a new partition: so many files wait, and its only segment is full. Returns the inode of the first.

        Lowering the retention later would be a purge, which keeps no file. So these segments roll by their timestamps, which takes none.
        """
        self.configure({"retention.bytes": SEGMENT, "segment.bytes": SEGMENT + BATCH, "segment.ms": 1000})
        self.start, self.end = files * BATCHES, (files + 1) * BATCHES
        hour_ago = int(time.time() - 3600) * 1000
        with wire.Connection(self.broker.host, self.broker.port) as c:
            for offset in range(self.end):
                records = batch.encode([value(offset).encode()], timestamp=hour_ago + offset // BATCHES * 2000)
                same(0, c.produce(self.topic, 0, records).error, "error of Produce")
                if offset == BATCHES - 1:
                    wait_until(lambda: list(self.dir.glob("*.log")), 60, "the first segment's file")
                    inode = self.active().stat().st_ino
        wait_until(lambda: self.waiting() == files and self.has_last_record(), 60, "the files to wait")
        self.configure({"retention.bytes": then_retain, "segment.bytes": SEGMENT, "segment.ms": None})
        return inode

    def half_overwrite(self):
        """Of a new partition. One more file waits."""
        inode = self.leave_waiting(2)
        self.produce(BATCHES // 2)
        same((inode, 1, 1), (self.active().stat().st_ino, self.reused(), self.waiting()), "inode, reused and waiting files")
        same([*range(3 * BATCHES, self.end), *range(BATCHES // 2, BATCHES)], offsets_on_disk(self.active()), "records in the file")
