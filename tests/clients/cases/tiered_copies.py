"""A backup of a tiered broker is started beside the original, with the same store. It must delete none of the original's objects."""

import shutil

from lib import tiering, wire
from lib.results import check, same
from lib.tiering import LIMIT, SMALL
from lib.wait import wait_until

from cases.cli import Cli
from cases.tiered_tools import tier, wait_gone

HALTED = "sluice_tier_halted_partitions"
SOUND = ["deleted", "trimmed", "expired", "uploads"]  # the original uploads nothing of these after the backup


def backed_up(ctx, name):
    """The original, which has restarted since the backup, and the copy, which has not started."""
    store = tiering.Directory(ctx.tmp / f"{name}-store")
    original = ctx.broker(tiering.config(store), name=name)
    for topic in ["t", *SOUND]:
        tiering.create(original, topic, 1, SMALL)
        tiering.fill(original, topic, 4)
        tiering.wait_remote(original, topic)
    original.stop()
    copy = ctx.broker(tiering.config(store), name=f"{name}-copy", start=False)
    shutil.copytree(original.data, copy.data)
    original.start()
    return store, original, copy


def go_on(original):
    tiering.fill(original, "t", 3)
    tiering.wait_remote(original, "t")


def let_rounds_pass(copy):
    """Each upload and removal takes rounds, in which other work would be done too. A sound partition keeps uploading."""
    for _ in range(4):
        tiering.fill(copy, "uploads", 2)
        tiering.wait_remote(copy, "uploads")


def check_untouched(store, before, when):
    now = set(store.list())
    same([], sorted(before - now), f"objects that are gone {when}")
    same([], [key for key in now - before if "/start-" in key or key.split("/")[1] == "deleted"], f"marks and tombstones {when}")


def rehearsal(ctx):
    """Deleting, trimming and expiry; restarts; the deletion of the partition that shows the other history; and the cure."""
    store, original, copy = backed_up(ctx, "rehearsal")
    known = set(store.list())
    go_on(original)
    original.stop()
    before, cli = set(store.list()), Cli(ctx, copy.bootstrap)
    copy.start()
    wait_until(lambda: tiering.metric(copy, HALTED), LIMIT, "tiering to stop")
    cli.run("topic", "delete", "deleted", "-y")
    cli.run("topic", "trim", "trimmed", "--before", 45, "-y")
    cli.run("topic", "alter", "expired", "retention.bytes=1", "-y")
    let_rounds_pass(copy)
    check_untouched(store, before, "while the partition is there")
    cli.run("topic", "delete", "t", "-y")
    let_rounds_pass(copy)
    check_untouched(store, before, "after its deletion")
    for end in (copy.kill, copy.stop):
        end()
        copy.start()
        let_rounds_pass(copy)
        check_untouched(store, before, f"after a {end.__name__}")
        check(tiering.metric(copy, HALTED), "the alert has ended")
    gone = tiering.objects(store, "t")[0].split("/")[3]
    check("another history" in tier(ctx, copy, "purge", gone.replace("-", "A", gone.startswith("-")), status=1)[1], "a purge")
    for key in set(tiering.objects(store, "t")) - known:
        store.delete(key)
    for topic in ("t", "deleted"):
        wait_gone(store, topic)
    wait_until(lambda: not tiering.objects(store, "trimmed") + tiering.objects(store, "expired"), LIMIT, "expired objects to go")
    wait_until(lambda: not tiering.metric(copy, HALTED), LIMIT, "the alert to end")


def cured_in_place(ctx):
    """The partition stays, and the objects of the other history are moved out of the store."""
    store, original, copy = backed_up(ctx, "cured")
    known = set(store.list())
    go_on(original)
    original.stop()
    before = set(store.list())
    copy.start()
    Cli(ctx, copy.bootstrap).run("topic", "delete", "deleted", "-y")
    let_rounds_pass(copy)
    check_untouched(store, before, "before the cure")
    copy.stop()
    for key in set(tiering.objects(store, "t")) - known:
        store.delete(key)
    copy.start()
    wait_gone(store, "deleted")
    wait_until(lambda: not (copy.data / "sluice.tier.holds").exists(), LIMIT, "the holds to end")


def deleted_before_it_is_seen(ctx):
    """The original uploads only after the copy has listed the partition, and then serves all its records."""
    store, original, copy = backed_up(ctx, "unseen")
    copy.config |= {"sluice.tier.read.only": "true"}
    copy.start()
    with wire.Connection(copy.host, copy.port) as c:
        c.wait_for_leaders("t", 1)
        same(0, c.delete_topic("t"), "error of DeleteTopics")
    copy.stop()
    go_on(original)
    before = set(store.list())
    del copy.config["sluice.tier.read.only"]
    copy.start()
    let_rounds_pass(copy)
    same([], sorted(set(tiering.objects(store, "t")) ^ {key for key in before if "/topics/t/" in key and key.endswith(".seg")}), "lost")
    check("nothing is deleted from the remote store" in copy.log_path.read_text(), "the other history is not reported")
    same(7 * tiering.SEGMENT_RECORDS, len(Cli(ctx, original.bootstrap).text("consume", "t", "--to", "end").splitlines()), "records")


def run(ctx):
    if not ctx.upstream:
        tiering.run_all(ctx, "tiered_copies", [rehearsal, cured_in_place, deleted_before_it_is_seen], [])
