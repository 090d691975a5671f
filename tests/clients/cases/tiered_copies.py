"""A backup of a tiered broker is started beside the original, with the same store. It must delete none of the original's objects.

A broker that is no copy must go on deleting.
"""

import shutil
import signal
import time

from lib import batch, cluster, tiering, wire
from lib.results import check, same
from lib.s3mock import S3Mock
from lib.tiering import LIMIT, SMALL
from lib.wait import free_port, wait_until

from cases.cli import Cli
from cases.tiered_tools import tier, wait_gone

HALTED = "sluice_tier_halted_partitions"
INTERVAL = "remote.log.manager.task.interval.ms"
SOUND = ["deleted", "trimmed", "expired", "uploads"]  # the original uploads nothing of these after the backup


def with_objects(broker, topics):
    for topic in topics:
        tiering.create(broker, topic, 1, SMALL)
        tiering.fill(broker, topic, 4)
        tiering.wait_remote(broker, topic)


def backed_up(ctx, name, store=None):
    """The original, which has restarted since the backup, and the copy, which has not started."""
    store = store or tiering.Directory(ctx.tmp / f"{name}-store")
    original = ctx.broker(tiering.config(store), name=name)
    with_objects(original, ["t", *SOUND])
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
    for _ in range(7):  # the first three or so pass while the broker watches for other runs
        tiering.fill(copy, "uploads", 2)
        tiering.wait_remote(copy, "uploads")


def check_untouched(store, before, when):
    now = set(tiering.lasting(store))
    same([], sorted(before - now), f"objects that are gone {when}")
    same([], [key for key in now - before if "/start-" in key or key.split("/")[1] == "deleted"], f"marks and tombstones {when}")


def rehearsal(ctx):
    """Deleting, trimming and expiry; restarts; the deletion of the partition that shows the other history; and the cure."""
    store, original, copy = backed_up(ctx, "rehearsal")
    known = set(tiering.lasting(store))
    go_on(original)
    original.stop()
    before, cli = set(tiering.lasting(store)), Cli(ctx, copy.bootstrap)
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
    known = set(tiering.lasting(store))
    go_on(original)
    original.stop()
    before = set(tiering.lasting(store))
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
    original.stop()
    before = set(tiering.lasting(store))
    del copy.config["sluice.tier.read.only"]
    copy.start()
    let_rounds_pass(copy)
    same([], sorted(set(tiering.objects(store, "t")) ^ {key for key in before if "/topics/t/" in key and key.endswith(".seg")}), "lost")
    check("nothing is deleted from the remote store" in copy.log_path.read_text(), "the other history is not reported")
    original.start()
    same(7 * tiering.SEGMENT_RECORDS, len(Cli(ctx, original.bootstrap).text("consume", "t", "--to", "end").splitlines()), "records")


def beside_the_original(ctx):
    """The snapshot is of a running broker, which uploads nothing afterwards. Only its run's object tells the two apart."""
    store = tiering.Directory(ctx.tmp / "beside-store")
    original = ctx.broker(tiering.config(store) | {INTERVAL: 500}, name="beside")
    with_objects(original, ["first", "deleted", "expired", "later"])
    Cli(ctx, original.bootstrap).run("topic", "delete", "first", "-y")
    # Then its own first watch is over. The writer's objects go after the segments, and must not seem to be the copy's victims.
    wait_until(lambda: not any("/topics/first/" in key for key in store.list()), LIMIT, "all objects of the topic to go", step=0.05)
    original.proc.send_signal(signal.SIGSTOP)
    copy = ctx.broker(tiering.config(store), name="beside-copy", start=False)
    shutil.copytree(original.data, copy.data)
    original.proc.send_signal(signal.SIGCONT)
    before, cli = set(tiering.lasting(store)), Cli(ctx, copy.bootstrap)
    copy.start()
    cli.run("topic", "delete", "deleted", "-y")
    cli.run("topic", "trim", "expired", "--before", 45, "-y")
    wait_until(lambda: tiering.metric(copy, HALTED) or before - set(tiering.lasting(store)), LIMIT, "the original to be seen")
    check_untouched(store, before, "beside the original")
    served = Cli(ctx, original.bootstrap).text("consume", "deleted", "--to", "end")
    same(4 * tiering.SEGMENT_RECORDS, len(served.splitlines()), "the original's records")
    wait_until(lambda: (copy.data / "sluice.tier.runs").read_text() == "held\n", LIMIT, "the hold")
    copy.kill()
    Cli(ctx, original.bootstrap).run("topic", "delete", "later", "-y")
    wait_gone(store, "later")
    original.stop()
    before = set(tiering.lasting(store))
    copy.start()
    time.sleep(4)  # longer than a watch
    check_untouched(store, before, "after the original has stopped")
    check(tiering.metric(copy, HALTED), "the alert has ended")
    gone = tiering.objects(store, "deleted")[0].split("/")[3]
    check("may be a copy" in tier(ctx, copy, "purge", gone.replace("-", "A", gone.startswith("-")), status=1)[1], "a purge")
    tier(ctx, copy, "claim")
    wait_gone(store, "deleted")
    wait_until(lambda: not tiering.metric(copy, HALTED), LIMIT, "the alert to end")


def wait_listed(copy):
    wait_until(lambda: tiering.metric(copy, "sluice_tier_remote_bytes"), LIMIT, "the first listings")
    time.sleep(1)


def forget_runs(store):
    """After a run with a long task interval the next one would watch for three minutes. All of them are dead."""
    for key in set(store.list()) - set(tiering.lasting(store)):
        store.delete(key)


def check_found_out(copy, store, before):
    """Starts a copy that has deleted topics without having seen the original's objects. The original is down, so only those tell."""
    forget_runs(store)
    copy.config[INTERVAL] = 100
    copy.start()
    wait_until(lambda: tiering.metric(copy, HALTED) or before - set(tiering.lasting(store)), LIMIT, "the deleted topics to be checked")
    time.sleep(1.5)
    check_untouched(store, before, "after the restart")


def killed_after_deleting(ctx):
    store, original, copy = backed_up(ctx, "killed")
    copy.config[INTERVAL] = 600_000
    copy.start()
    wait_listed(copy)
    go_on(original)
    before = set(tiering.lasting(store))
    Cli(ctx, copy.bootstrap).run("topic", "delete", "t", "-y")
    copy.kill()
    original.stop()
    check_found_out(copy, store, before)


def tiered_cluster(ctx, store, brokers, more):
    c = cluster.Cluster(ctx, {**tiering.CONFIG, **store.settings(), "min.insync.replicas": 1, "sluice.reactors": 1, **more})
    for _ in range(brokers):
        c.add(cluster.BROKER, config={"sluice.metrics.listener": f"127.0.0.1:{free_port()}"})
    c.add(cluster.CONTROLLER)
    return c


def copied_cluster(ctx):
    """The check of a deleted topic begins before the deletion is published."""
    store, topics = tiering.Directory(ctx.tmp / "cluster-store"), [f"t{i}" for i in range(4)]
    originals, copies = (tiered_cluster(ctx, store, 1, more) for more in ({}, {INTERVAL: 600_000}))
    original, copy = originals.brokers[0], copies.brokers[0]
    originals.start()
    with_objects(original, topics)
    originals.stop()
    for source, target in zip(originals.nodes, copies.nodes, strict=True):
        shutil.copytree(source.data, target.data)
    copies.start()
    wait_listed(copy)
    for _ in range(3):  # its leader epochs pass those of the copy
        originals.start()
        originals.stop()
    originals.start()
    for topic in topics:
        tiering.fill(original, topic, 3)
        tiering.wait_remote(original, topic)
    before = set(tiering.lasting(store))
    for topic in topics:
        Cli(ctx, copy.bootstrap).run("topic", "delete", topic, "-y")
    copy.stop()
    originals.stop()
    check_found_out(copy, store, before)


def first_listings_fail(ctx):
    """The store is down for longer than a partition is waited for, and then lists the telling partition last."""
    with S3Mock() as store:
        _, original, copy = backed_up(ctx, "outage", store)
        go_on(original)
        original.stop()
        before, cli = set(tiering.lasting(store)), Cli(ctx, copy.bootstrap)
        outage = store.fail(403, "AccessDenied", op="list")
        late = store.fail(403, "AccessDenied", op="list", key="/topics/t/")
        copy.start()
        cli.run("topic", "delete", "deleted", "-y")
        cli.run("topic", "alter", "expired", "retention.bytes=1", "-y")
        time.sleep(6)
        with store.lock:
            store.faults.remove(outage)
        time.sleep(2)
        check(late.hits, "the partition was not listed")
        store.heal()
        wait_until(lambda: tiering.metric(copy, HALTED), LIMIT, "tiering to stop")
        let_rounds_pass(copy)
        check_untouched(store, before, "after the outage")


def check_deletes(ctx, broker, store, deleted="deleted", expired="expired"):
    cli = Cli(ctx, broker.bootstrap)
    cli.run("topic", "delete", deleted, "-y")
    cli.run("topic", "alter", expired, "retention.bytes=1", "-y")
    wait_until(lambda: not tiering.objects(store, deleted) + tiering.objects(store, expired), LIMIT, "deleted and expired objects to go")


def unlistable_partition(ctx):
    """It holds up only its own objects, also when it is deleted."""
    with S3Mock() as store:
        broker = ctx.broker(tiering.config(store), name="unlistable")
        with_objects(broker, ["t", "deleted", "expired"])
        broker.stop()
        own = tiering.objects(store, "t")
        store.fail(403, "AccessDenied", op="list", key="/topics/t/")
        broker.start()
        check_deletes(ctx, broker, store)
        Cli(ctx, broker.bootstrap).run("topic", "delete", "t", "-y")
        time.sleep(1)
        tombstones = [key for key in tiering.lasting(store) if "/deleted/t/" in key]
        same((own, []), (tiering.objects(store, "t"), tombstones), "objects and tombstone")
        store.heal()
        wait_gone(store, "t")


def failed_directory(ctx):
    """Its leaders never list, because the store is down until it has failed."""
    with S3Mock() as store:
        sound, failing, topics = ctx.tmp / "sound", ctx.tmp / "failing", [f"t{i}" for i in range(4)]
        broker = ctx.broker(tiering.config(store) | {"log.dirs": f"{sound},{failing}", "sluice.reactors": 1}, name="dirs", start=False)
        broker.data = sound
        broker.start()
        for topic in topics:
            tiering.create(broker, topic)
            tiering.fill(broker, topic, 4)
        wait_until(lambda: all(len(tiering.objects(store, topic)) >= 3 for topic in topics), LIMIT, "uploads")
        kept = [topic for topic in topics if (sound / f"{topic}-0").exists()]
        lost = next(topic for topic in topics if topic not in kept)
        broker.stop()
        store.kill()
        broker.start()
        failing.rename(ctx.tmp / "failed")
        with wire.Connection(broker.host, broker.port) as c:

            def is_offline():
                c.produce(lost, 0, batch.encode([b"x" * 9000]), timeout_ms=3000)
                return "the directory is offline" in broker.log_path.read_text()

            wait_until(is_offline, LIMIT, "the directory to fail")
        store.start()
        check_deletes(ctx, broker, store, *kept[:2])


def doubted_mark(ctx):
    """After an unclean election the leader doubts a mark of its own cluster. That stops only its partition."""
    store = tiering.Directory(ctx.tmp / "unclean-store")
    c = tiered_cluster(ctx, store, 2, cluster.QUICK)
    a, b = c.brokers
    b.config[INTERVAL] = 600_000
    c.start()
    c.create("t", 1, [a, b], SMALL | {"unclean.leader.election.enable": "true"})
    tiering.fill(a, "t", 3)
    time.sleep(1)  # the follower checks the marks, and then not again
    a.stop()
    a.start()
    c.prefer()
    tiering.fill(a, "t", 1)
    time.sleep(0.5)  # it has records of the new epoch
    b.stop()
    c.until(lambda: c.partitions("t")[0].isr == [a.id], "the follower to leave the ISR")
    tiering.fill(a, "t", 6)
    tiering.wait_remote(a, "t")
    Cli(ctx, a.bootstrap).run("topic", "trim", "t", "--before", 120, "-y")
    wait_until(lambda: all(tiering.span(key)[1] > 120 for key in tiering.objects(store, "t")), LIMIT, "the sweep")
    a.kill()
    forget_runs(store)
    b.config[INTERVAL] = 100
    b.start()
    wait_until(lambda: tiering.metric(b, HALTED), LIMIT, "the mark to be doubted")
    for topic in ("deleted", "expired"):
        c.create(topic, 1, [b], SMALL)
        tiering.fill(b, topic, 4)
        tiering.wait_remote(b, topic)
    check_deletes(ctx, b, store)


def notes_removed(ctx):
    """`find -name '*.deleted' -delete` takes the notes, which under a hold are all that remains of a deleted topic."""
    store, original, copy = backed_up(ctx, "notes")
    known, notes = set(tiering.lasting(store)), copy.data / "sluice.tier.deleted"
    go_on(original)
    original.stop()
    copy.config |= {"metadata.log.max.record.bytes.between.snapshots": 1000, "metadata.max.retention.bytes": 1}
    copy.start()
    wait_until(lambda: tiering.metric(copy, HALTED), LIMIT, "tiering to stop")
    Cli(ctx, copy.bootstrap).run("topic", "delete", "deleted", "-y")
    for i in range(30):
        tiering.create(copy, f"plain{i}", 1, {})
    notes.unlink()
    wait_until(notes.exists, LIMIT, "the notes to be written again")
    notes.unlink()
    copy.stop()
    for key in set(tiering.objects(store, "t")) - known:
        store.delete(key)
    copy.start()
    wait_gone(store, "deleted")


def wide_topic(ctx):
    """One listing checks all partitions of a deleted topic, and each that shows another history is named."""
    with S3Mock() as store:
        original = ctx.broker(tiering.config(store), name="wide")
        tiering.create(original, "t", 20)
        original.stop()
        copy = ctx.broker(tiering.config(store) | {"sluice.tier.read.only": "true"}, name="wide-copy", start=False)
        shutil.copytree(original.data, copy.data)
        copy.start()
        Cli(ctx, copy.bootstrap).run("topic", "delete", "t", "-y")
        copy.stop()
        original.start()
        with wire.Connection(original.host, original.port) as c:
            c.wait_for_leaders("t", 20)
            for partition in (2, 11) * 2:
                same(0, c.produce("t", partition, batch.encode([b"x" * 9000])).error, "error of Produce")
        wait_until(lambda: len(tiering.objects(store, "t")) == 2, LIMIT, "uploads")
        original.stop()
        before = set(tiering.lasting(store))
        del copy.config["sluice.tier.read.only"]
        store.requests.clear()
        check_found_out(copy, store, before)
        named = [line.split("/")[-2] for line in copy.log_path.read_text().splitlines() if "nothing is deleted from" in line]
        same(["11", "2"], sorted(named), "the partitions in the messages")
        same([], [q.key for q in store.requests if q.op == "list" and q.key.endswith("/7/")], "listings of a sound partition")


def run(ctx):
    if not ctx.upstream:
        copies = [rehearsal, cured_in_place, deleted_before_it_is_seen, killed_after_deleting, copied_cluster, first_listings_fail]
        copies += [beside_the_original]
        others = [unlistable_partition, failed_directory, doubted_mark, notes_removed, wide_topic]
        tiering.run_all(ctx, "tiered_copies", copies + others, [])
