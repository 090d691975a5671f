"""A log start that only the first local segment suggests deletes nothing from the remote store."""

import contextlib

from lib import tiering, wire
from lib.results import check, same
from lib.wait import wait_until

from cases.cli import Cli
from cases.tiered_tools import LIMIT, begin, tier, values

KEEP_LOCAL = "local.retention.bytes=-2"


def start_of(broker):
    with wire.Connection(broker.host, broker.port) as c:
        return c.list_offset("t", 0, wire.EARLIEST)[2]


def move_without_file(broker):
    """Stops the broker, and moves the partition to a log directory that never had remote records."""
    second = broker.dir / "second"
    broker.stop()
    broker.config["log.dirs"] = f"{broker.data},{second}"
    broker.start()
    broker.stop()
    (broker.data / "t-0/sluice.tier").unlink()
    (broker.data / "t-0").rename(second / "t-0")


@contextlib.contextmanager
def outage(store):
    away = store.root.rename(store.root.with_suffix(".away"))
    try:
        yield
    finally:
        away.rename(store.root)


def restart_in_outage(broker, store):
    """Both Kafka's checkpoint and the journal get to record the local start."""
    with outage(store):
        for end in (broker.stop, broker.kill, broker.kill):
            broker.start()
            end()
    broker.start()


def check_kept(ctx, broker, store, expected, objects):
    same(0, start_of(broker), "the log start")
    same(expected, values(ctx, broker), "records")
    same(objects, tiering.objects(store, "t"), "objects")


def moved(ctx):
    broker, store, _ = begin(ctx, "moved")
    before = values(ctx, broker), tiering.objects(store, "t")
    move_without_file(broker)
    restart_in_outage(broker, store)
    check_kept(ctx, broker, store, *before)


def moved_and_recalled(ctx):
    broker, _, _ = begin(ctx, "recalled")
    move_without_file(broker)
    check("sluice.tier is missing" in tier(ctx, broker, "recall", status=1)[1], "a recall without the remote records")


def missed_by_recall(ctx):
    """Switching tiering off with uploads disabled promises to delete nothing."""
    broker, store, _ = begin(ctx, "missed")
    cli, before = Cli(ctx, broker.bootstrap), (values(ctx, broker), tiering.objects(store, "t"))
    cli.run("topic", "alter", "t", "remote.log.copy.disable=true", KEEP_LOCAL)
    cli.run("topic", "alter", "t", "remote.storage.enable=false", "remote.log.delete.on.disable=true")
    broker.stop()
    (broker.data / "t-0/sluice.tier").unlink()
    broker.start()
    check_kept(ctx, broker, store, *before)


def uploaded_and_local(ctx, name):
    """Returns a stopped broker that has all records on its disk, and the store that has the closed segments."""
    broker, store, _ = begin(ctx, name)
    Cli(ctx, broker.bootstrap).run("topic", "alter", "t", KEEP_LOCAL)
    broker.stop()
    tier(ctx, broker, "recall")
    return broker, store


def uploaded_segments_removed(ctx):
    """An operator frees a disk by hand, before local retention has ever removed a segment."""
    broker, store = uploaded_and_local(ctx, "removed")
    broker.start()
    before = values(ctx, broker), tiering.objects(store, "t")
    wait_until((broker.data / "t-0/sluice.tier").exists, LIMIT, "sluice.tier")
    broker.stop()
    for base in tiering.segments(broker, "t")[:3]:
        for file in (broker.data / "t-0").glob(f"{base:020}.*"):
            file.unlink()
    restart_in_outage(broker, store)
    check_kept(ctx, broker, store, *before)


def hole_before_local_start(ctx):
    """Nothing connects the objects with the local log. They stay until an operator deletes their records."""
    broker, store, _ = begin(ctx, "hole")
    broker.stop()
    *objects, last = tiering.objects(store, "t")
    store.delete(last)
    for name in ("sluice.tier", "leader-epoch-checkpoint"):
        (broker.data / "t-0" / name).unlink()
    broker.start()
    wait_until((broker.data / "t-0/sluice.tier").exists, LIMIT, "sluice.tier")
    same((0, objects), (start_of(broker), tiering.objects(store, "t")), "log start and objects")
    Cli(ctx, broker.bootstrap).run("topic", "trim", "t", "--before", tiering.span(last)[1], "-y")
    wait_until(lambda: not tiering.objects(store, "t"), LIMIT, "the objects to go")


def recorded_start_needs_no_store(ctx):
    broker, store = uploaded_and_local(ctx, "recorded")
    broker.start()
    start = tiering.segments(broker, "t")[2]
    Cli(ctx, broker.bootstrap).run("topic", "trim", "t", "--before", start, "-y")
    broker.stop()
    tier(ctx, broker, "recall")
    with outage(store):
        for end in (broker.kill, broker.stop):
            broker.start()
            same(start, start_of(broker), "the log start")
            end()
    check("version=1\n" in (broker.data / "meta.properties").read_text(), "Kafka would refuse the directory")


def run(ctx):
    if not ctx.upstream:
        more = [moved_and_recalled, missed_by_recall, hole_before_local_start, recorded_start_needs_no_store]
        tiering.run_all(ctx, "tiered_starts", [moved, uploaded_segments_removed], more)
