"""A log start that only the first local segment suggests deletes nothing from the remote store."""

import contextlib

from lib import tiering, wire
from lib.results import check, same
from lib.wait import wait_until

from cases.cli import Cli
from cases.tiered_tools import LIMIT, begin, tier, values

KEEP_LOCAL = "local.retention.bytes=-2"
SYSTEM = "remote.log.storage.system.enable"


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


def moved_without_epochs(ctx):
    """The rebuilt leader epochs begin at the local start, as if retention had cut them."""
    broker, store, _ = begin(ctx, "epochs")
    before = values(ctx, broker), tiering.objects(store, "t")
    move_without_file(broker)
    (broker.dir / "second/t-0/leader-epoch-checkpoint").unlink()
    (broker.dir / "second/.kafka_cleanshutdown").unlink()
    restart_in_outage(broker, store)
    check_kept(ctx, broker, store, *before)


def damaged_list_of_starts(ctx):
    """As above, and then the only other evidence is damaged too."""
    broker, store, _ = begin(ctx, "list")
    before = values(ctx, broker), tiering.objects(store, "t")
    move_without_file(broker)
    (broker.dir / "second/t-0/leader-epoch-checkpoint").unlink()
    (broker.dir / "second/.kafka_cleanshutdown").unlink()
    with outage(store):
        broker.start()
        broker.stop()
    (broker.data / "sluice.tier.starts").write_text("x")
    check("sluice.tier.starts cannot be read" in tier(ctx, broker, "recall", status=1)[1], "the cause of the refusal")
    restart_in_outage(broker, store)
    check_kept(ctx, broker, store, *before)
    broker.stop()
    tier(ctx, broker, "recall")


def moved_and_recalled(ctx):
    broker, store, _ = begin(ctx, "recalled")
    move_without_file(broker)
    check("sluice.tier is missing" in tier(ctx, broker, "recall", status=1)[1], "a recall without the remote records")
    with outage(store):
        broker.start()
        broker.stop()
    check("sluice.tier is missing" in tier(ctx, broker, "recall", status=1)[1], "a recall after a run without the store")


def recall_keeps_embedded_store(ctx):
    """With tiered storage off a recall does not ask the store about a partition without sluice.tier."""
    broker, _, _ = begin(ctx, "embedded", embedded=True)
    before = values(ctx, broker)
    broker.stop()
    (broker.data / "t-0/sluice.tier").unlink()
    broker.config[SYSTEM] = "false"
    check("move it out" in tier(ctx, broker, "recall", status=1)[1], "the advice")
    broker.config[SYSTEM] = "true"
    broker.config["sluice.tier.read.only"] = "true"  # so the store does not learn of the deletion
    broker.start()
    same(before, values(ctx, broker), "records")
    Cli(ctx, broker.bootstrap).run("topic", "trim", "t", "-p", 0, "--before", 37, "-y")
    broker.stop()
    tier(ctx, broker, "recall")
    check(not (broker.data / "sluice.tier.d").exists(), "deleted records keep the embedded store")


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


def remove_front(broker):
    for base in tiering.segments(broker, "t")[:3]:
        for file in (broker.data / "t-0").glob(f"{base:020}.*"):
            file.unlink()


def uploaded_segments_removed(ctx):
    """An operator frees a disk by hand, before local retention has ever removed a segment."""
    broker, store = uploaded_and_local(ctx, "removed")
    broker.start()
    before = values(ctx, broker), tiering.objects(store, "t")
    wait_until((broker.data / "t-0/sluice.tier").exists, LIMIT, "sluice.tier")
    broker.stop()
    remove_front(broker)
    restart_in_outage(broker, store)
    check_kept(ctx, broker, store, *before)


def recall_ends_doubt(ctx):
    """The start that was once inferred has become the true one, and the store is given up after the recall."""
    broker, store = uploaded_and_local(ctx, "doubt")
    broker.start()
    wait_until((broker.data / "t-0/sluice.tier").exists, LIMIT, "sluice.tier")
    broker.stop()
    remove_front(broker)
    start = tiering.segments(broker, "t")[0]
    broker.start()
    Cli(ctx, broker.bootstrap).run("topic", "trim", "t", "-p", 0, "--before", start, "-y")
    before = values(ctx, broker)
    broker.stop()
    tier(ctx, broker, "recall")
    with outage(store):
        broker.start()
        same(start, start_of(broker), "the log start")
        same(before, values(ctx, broker), "records")


def damaged_list_keeps_trim(ctx):
    """The store still has the records that were deleted while tiering was off."""
    broker, _ = uploaded_and_local(ctx, "trim")
    tier(ctx, broker, "recall")
    broker.config[SYSTEM] = "false"
    broker.start()
    start = tiering.segments(broker, "t")[1] + 1
    Cli(ctx, broker.bootstrap).run("topic", "trim", "t", "-p", 0, "--before", start, "-y")
    broker.stop()
    broker.config[SYSTEM] = "true"
    (broker.data / "sluice.tier.starts").write_text("x")
    broker.start()
    same(start, start_of(broker), "the log start")


def crashes_with_tiering_off(ctx):
    broker, store = uploaded_and_local(ctx, "off")
    broker.start()
    before = values(ctx, broker), tiering.objects(store, "t")
    broker.stop()
    remove_front(broker)
    broker.config[SYSTEM] = "false"
    for end in (broker.kill, broker.kill, broker.stop):
        broker.start()
        end()
    broker.config[SYSTEM] = "true"
    broker.start()
    check_kept(ctx, broker, store, *before)


def expired_by_kafka(ctx):
    """After the way back to Kafka. That cuts the leader epochs, but writes no checkpoint row for a start at a segment's base."""
    broker, store = uploaded_and_local(ctx, "kafka")
    broker.start()
    cli = Cli(ctx, broker.bootstrap)
    cli.run("topic", "alter", "t", "remote.log.copy.disable=true")
    cli.run("topic", "alter", "t", "remote.storage.enable=false", "remote.log.delete.on.disable=true")
    broker.stop()
    for key in store.list():
        store.delete(key)
    remove_front(broker)
    start, later, *_ = tiering.segments(broker, "t")
    (broker.data / "t-0/leader-epoch-checkpoint").write_text(f"0\n1\n0 {start}\n")
    broker.start()
    same(start, start_of(broker), "the log start")
    cli.run("topic", "alter", "t", "retention.bytes=1", "-y")
    wait_until(lambda: start_of(broker) >= later, LIMIT, "retention")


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
    Cli(ctx, broker.bootstrap).run("topic", "trim", "t", "-p", 0, "--before", tiering.span(last)[1], "-y")
    wait_until(lambda: not tiering.objects(store, "t"), LIMIT, "the objects to go")


def recorded_start_needs_no_store(ctx):
    broker, store = uploaded_and_local(ctx, "recorded")
    broker.start()
    start = tiering.segments(broker, "t")[2]
    Cli(ctx, broker.bootstrap).run("topic", "trim", "t", "-p", 0, "--before", start, "-y")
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
        more += [crashes_with_tiering_off, expired_by_kafka, recall_keeps_embedded_store, recall_ends_doubt]
        more += [damaged_list_of_starts, damaged_list_keeps_trim]
        tiering.run_all(ctx, "tiered_starts", [moved, moved_without_epochs, uploaded_segments_removed], more)
