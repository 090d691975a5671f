"""Data directories that earlier builds left: each opens, and every record is there (tests/golden/dirs)."""

import pathlib
import subprocess

from lib import (
    golden,
    golden_compacting,
    golden_levels,
    golden_more,
    golden_producers,
    golden_ring,
    golden_runs,
    golden_small,
    golden_tiered,
)
from lib.results import check, same

DIRS = pathlib.Path(__file__).resolve().parents[2] / "golden" / "dirs"
KINDS = {"more": golden_more, "producers": golden_producers, "runs": golden_runs, "small": golden_small, "tiered": golden_tiered}
KINDS |= {"levels": golden_levels, "compacting": golden_compacting, "ring": golden_ring}


def opens(ctx, archive, shards, disk=None):
    """With `disk`, the first start finds no free space there."""
    name = archive.name.split(".")[0]
    what = KINDS.get(name.split("-")[1], golden)
    broker = ctx.broker(what.CONFIG | golden.threads(shards) | {"log.retention.ms": -1}, name=f"{name}-{shards}", start=False)
    golden.place(broker, disk)
    golden.unpack(archive, broker.data)
    done = subprocess.run([str(ctx.build / "sluice"), "log", "check", str(broker.data)], capture_output=True, text=True,
                          check=False)
    same(0, done.returncode, f"exit status of log check; {done.stdout}{done.stderr}")
    with golden.full(disk, broker):
        broker.start()
        if disk:  # A full disk may refuse even a duplicate, so a kind whose check sends one has another that only reads.
            getattr(what, "verify_records", what.verify)(broker)
    what.verify(broker)
    broker.stop()  # and once more, as this build leaves it
    broker.config |= golden.threads(1)
    broker.start()
    what.verify(broker)
    broker.stop()


def run(ctx):
    if ctx.upstream:
        return
    archives = sorted(a for a in DIRS.glob("*.tar.xz") if "-cluster" not in a.name)  # those: clustered/replicas.py
    check(archives, f"no archives in {DIRS}")
    for i, archive in enumerate(archives):
        counts = golden.SHARDS if ctx.long else [(1, 3)[i % 2]]
        ctx.results.run(f"golden/{archive.name.split('.')[0]}", lambda a=archive, ns=counts: [opens(ctx, a, n) for n in ns], ctx.logs)
