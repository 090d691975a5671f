"""An operator frees space with `find DIR -name '*.deleted' -delete`. The broker runs on, as Kafka does, and has every record."""

import subprocess

from cases.cli import Cli
from lib import reuse
from lib.results import check, same
from lib.reuse import BATCHES, SEGMENT, consume, offsets_in, offsets_on_disk
from lib.wait import wait_until


def remove(broker):
    """Returns the removed files. Some vanish by themselves meanwhile, for which find fails."""
    args = ["find", broker.data, "-name", "*.deleted", "-delete", "-print"]
    return subprocess.run(args, capture_output=True, text=True, check=False, timeout=60).stdout.splitlines()


def expect_all_records(p):
    same(p.offsets(), consume(p.broker, p.topic), "records")
    p.broker.kill()
    p.broker.start()
    same(p.offsets(), consume(p.broker, p.topic), "records after a crash")
    p.broker.stop()
    same(p.offsets(), offsets_on_disk(*sorted(p.dir.glob("*.log"))), "records in the files")


def next_segment(ctx):
    p = reuse.Partition(ctx.broker(reuse.config() | {"sluice.segment.reuse.bytes": 0}, "next"))
    for _ in range(3):
        p.produce(BATCHES)
        wait_until(lambda: any(f.stat().st_size for f in p.dir.glob("*.spare.deleted")), 60, "the next segment's file")
        check(remove(p.broker), "no file was removed")
    p.produce(BATCHES // 2)
    expect_all_records(p)


def reused_files(ctx):
    """Without its marker the deleted batches in a reused file could pass for records, so they go."""
    reuse.require_support(ctx.tmp)
    p = reuse.Partition(ctx.broker(reuse.config(), "reused"))
    p.half_overwrite()
    check(any(name.endswith(".reused.deleted") for name in remove(p.broker)), "no marker was removed")
    half = p.active()
    wait_until(lambda: half.stat().st_size == SEGMENT // 2, 60, "the deleted batches to go")
    dump = Cli(ctx, p.broker.bootstrap).text("log", "dump", "--values", *sorted(p.dir.glob("*.log")))
    same(p.offsets(), offsets_in(dump), "records of log dump")
    p.produce(2 * BATCHES)
    expect_all_records(p)


def run(ctx):
    if ctx.upstream:
        return
    for test in (next_segment, reused_files):
        ctx.results.run(f"removed_files/{test.__name__}", lambda test=test: test(ctx), ctx.logs)
