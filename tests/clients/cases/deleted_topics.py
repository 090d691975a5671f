"""A deleted topic's files stay for the delete delay, and `sluice topic restore` copies their committed records."""

import contextlib
import json
import os
import re
import shutil
import subprocess

from cases.cli import Cli
from cases.tiered_tools import tier
from lib import batch, spec, tiering, wire
from lib.broker import Upstream
from lib.browser import Browser
from lib.by_hand import Transactions
from lib.console import served
from lib.loopdisk import Disk
from lib.results import Unavailable, check, require, same
from lib.saved_groups import wait_for_groups
from lib.wait import free_port, wait_until

CONFIG = {
    "log.segment.delete.delay.ms": 3_600_000,
    "sluice.writeback.age.ms": 60_000,  # so the records are only in the journal when their topic is deleted
    "transaction.state.log.num.partitions": 1,
}
LONG_AGO = 1_000_000_000_000


def write(broker, topic, partition, records, **more):
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.produce(topic, partition, batch.encode(records, **more)).error, "error of Produce")


def values(cli, topic, partition=0):
    return cli.text("consume", topic, "-p", partition, "--from", "start", "--to", "end").split()


def delete(broker, cli, topic):
    cli.run("topic", "delete", topic, "--yes")
    return sorted(broker.data.glob(f"{topic}-*-delete"))


def restore(cli, topic, dirs, status, *options):
    """For each partition the records that were copied, aborted and open; and what the command has reported."""
    out, said = cli.run("topic", "restore", topic, *dirs, *options, "--json", status=status)
    return [(r["records"], r["aborted"], r["open"]) for r in map(json.loads, out.splitlines())], said


def replica(ctx, kept, name, **noted):
    """A copy of the directory, with other values in its sluice.removed."""
    copy = shutil.copytree(kept, ctx.tmp / name / kept.name)
    lines = dict(line.split("=") for line in (copy / "sluice.removed").read_text().split())
    (copy / "sluice.removed").write_text("".join(f"{key}={value}\n" for key, value in (lines | noted).items()))
    return copy


def committed_records(ctx, broker, cli):
    cli.run("topic", "create", "orders", "-p", 3, "-c", "retention.ms=-1")
    write(broker, "orders", 0, [b"trimmed", b"first"])
    cli.run("topic", "trim", "orders", "-p", 0, "--before", 1, "--yes")
    one, two = (Transactions(spec.Apis(ctx.deps / "jars"), broker, name, "orders") for name in ("one", "two"))
    one.write([b"aborted"] * 2)
    two.write([b"second"])
    one.end(False)
    one.write([b"third"])
    two.end(True)
    one.end(True)
    two.write([b"open"] * 3)
    write(broker, "orders", 0, [b"last"])
    write(broker, "orders", 1, [(b"key", b"value", [("name", b"header")]), (b"key", None)], timestamp=LONG_AGO, codec="gzip")
    before = cli.rows("consume", "orders", "-p", 1, "--from", "start", "--to", "end")
    dirs = delete(broker, cli, "orders")
    for end in (broker.kill, broker.stop):
        end()
        broker.start()
    counts, said = restore(cli, "orders", dirs, 0)
    same([(4, 2, 3), (2, 0, 0), (0, 0, 0)], counts, "records")
    check("offsets below 1 had been deleted" in said, said)
    same(["first", "second", "third", "last"], values(cli, "orders"), "values")
    same(before, cli.rows("consume", "orders", "-p", 1, "--from", "start", "--to", "end"), "keys, headers and timestamps")
    same("-1\n", cli.text("config", "get", "topic", "orders", "retention.ms", "-q"), "retention of the new topic")
    same([(0, 2, 3), (0, 0, 0), (0, 0, 0)], restore(cli, "orders", dirs, 0)[0], "records of a second attempt")
    other = set(delete(broker, cli, "orders")) - set(dirs)
    check("different topics" in cli.error("topic", "restore", "mixed", *dirs, *other), "two topics of one name are mixed")
    check("partitions 1 to 2 are missing" in restore(cli, "part", dirs[:1], 1, "--yes")[1], "partitions are left out silently")


def losses(ctx, broker, cli):
    """Each batch has a segment of its own, and its offset as its value."""
    cli.run("topic", "create", "lossy", "-c", "segment.bytes=100")
    producer = Transactions(spec.Apis(ctx.deps / "jars"), broker, "lossy", "lossy")
    write(broker, "lossy", 0, [b"0"])
    write(broker, "lossy", 0, [b"1"])
    producer.write([b"2"])
    producer.end(False)
    producer.write([b"4"])
    producer.end(True)
    write(broker, "lossy", 0, [b"6"])
    (kept,) = delete(broker, cli, "lossy")
    saved = shutil.copytree(kept, ctx.tmp / kept.name)
    damaged = saved / f"{1:020}.log"
    damaged.write_bytes(damaged.read_bytes()[:-2] + b"?\0")
    for offset in (3, 6):  # without the abort marker, the next one must not commit offset 2
        (saved / f"{offset:020}.log").unlink()
    said = restore(cli, "lossy", [saved], 1)[1]
    for words in ("1 to 1 are missing: their segment is damaged", "3 to 3 are missing: no segment", "6 to 6 are missing: no segment",
                  "1 records are left out"):
        check(words in said, f"{words!r} is not in {said}")
    same(["0", "4"], values(cli, "lossy"), "values")
    marker = f"{3:020}.log"
    gapped = replica(ctx, kept, "gapped", gaps=1, bytes=sum(f.stat().st_size for f in kept.glob("*.log") if f.name != marker))
    (gapped / marker).unlink()
    check("1 records are left out" in restore(cli, "gapped", [gapped], 1)[1], "a known gap passes for compaction")
    same([(4, 1, 0)], restore(cli, "healthy", [gapped, kept], 0)[0], "records of the healthy replica")
    stale, follower = replica(ctx, kept, "stale", leader=0, high_watermark=2), replica(ctx, kept, "follower", leader=0)
    check("end at offset 7 is unverified" in restore(cli, "followers", [stale, follower], 1)[1], "a follower's end passes for the leader's")
    same([(4, 1, 0)], restore(cli, "verified", [stale, gapped, follower], 0)[0], "records up to the leader's end")
    check("2 to 6 are missing" in restore(cli, "stale", [stale], 1)[1], "records above the high watermark are left out silently")
    short = replica(ctx, stale, "short", log_end=2)
    same([(4, 1, 0)], restore(cli, "above", [short, stale], 1, "--above-watermark")[0], "records up to the end of the log")
    trimmed = replica(ctx, stale, "trimmed", log_start=2, local_start=2)
    same([(2, 1, 0)], restore(cli, "trimmed", [kept, trimmed], 0)[0], "records above the highest log start")
    (kept / "sluice.removed").unlink()
    check("no sound sluice.removed" in restore(cli, "unnoted", [kept], 1)[1], "an unknown end passes for whole")
    same(["0", "1", "4", "6"], values(cli, "unnoted"), "values")


def remote_records(_, broker, cli):
    tiering.create(broker, "tiered", 1, tiering.SMALL | {"file.delete.delay.ms": 3_600_000})
    end = tiering.fill(broker, "tiered", 2)
    tiering.wait_remote(broker, "tiered")
    counts, said = restore(cli, "local", delete(broker, cli, "tiered"), 1, "--yes")
    check(f"offsets 0 to {end - counts[0][0] - 1} are missing: they were only in the remote store" in said, said)


def remote_rescue(ctx):
    """The steps of docs/TIERED.md."""
    with tiering.directory(ctx) as store:
        broker = ctx.broker(tiering.config(store) | CONFIG, "archiving")
        reader, late, last = (ctx.broker(tiering.config(store), name, start=False) for name in ("reader", "late", "last"))
        cli = Cli(ctx, broker.bootstrap)
        tiering.create(broker, "t", 1, tiering.SMALL | {"file.delete.delay.ms": 3_600_000, "local.retention.bytes": 30_000})
        tiering.fill(broker, "t", 8)
        wait_until(lambda: len(tiering.segments(broker, "t")) <= 4, 120, "segments to leave the disk")
        before = cli.rows("consume", "t", "--to", "end")
        topic_id = (broker.data / "t-0/partition.metadata").read_text().split()[-1]
        said = cli.run("topic", "delete", "t", "--yes")[1]
        wait_until(lambda: any("/deleted/" in key and "~" not in key for key in store.list()), 120, "the tombstone")
        refusals = [tier(ctx, b, "restore", "t", status=1)[1] for b in (reader, late, last)]
        cli.run("tier", "restore", "-c", reader.dir / "tier.properties", "--", topic_id)
        check(f"tier restore -c FILE -- {topic_id}`" in said and "by its id" in refusals[0], said + refusals[0])
        same([topic_id], [r["topic_id"] for r in tier(ctx, broker, "check", "--quick")[0]], "the listed id")
        reader.start()
        Cli(ctx, reader.bootstrap).run("copy", "t", "--to", broker.bootstrap)
        cli.run("topic", "restore", "t", *broker.data.glob("t-*-delete"), "--skip-existing", "--yes", status=1)
        same(before, cli.rows("consume", "t", "--to", "end"), "records")
        (store.root / next(key for key in tiering.objects(store, "t") if topic_id in key)).unlink()
        said = cli.text("tier", "restore", "-c", late.dir / "tier.properties", "--", topic_id)
        check("records are missing" in said, said)
        for key in tiering.objects(store, "t"):
            if topic_id in key:
                (store.root / key).unlink()
        said = cli.text("tier", "restore", "-c", last.dir / "tier.properties", "--", topic_id)
        check("a partition has no objects" in said, said)
        reader.stop()
        broker.stop()


def give_way(ctx, broker, disk):
    cli, size = Cli(ctx, broker.bootstrap), 4_000_000

    def kept():
        return "".join(sorted({d.name[0] for d in broker.data.glob("*-delete")}))

    def expect(names):
        wait_until(lambda: len(kept()) <= len(names), 60, f"no more than the topics {names} to be kept")
        wait_until(lambda: tiering.metric(broker, "sluice_deleted_topic_bytes") // size == len(kept()), 60, "the metric")
        same(names, kept(), "topics that are kept")

    def journal_bytes():
        with contextlib.suppress(FileNotFoundError):
            return sum(f.stat().st_blocks * 512 for f in broker.data.glob("sluice.journal.d/*.journal"))
        return 0

    def restart():
        """After it nothing but the test changes the free space."""
        broker.stop()
        disk.filler.unlink(missing_ok=True)
        broker.start()
        wait_until(lambda: journal_bytes() >= 16 << 20 and (broker.data / "sluice.journal.d/ballast").exists(), 60,
                   "eight journal files and the ballast")

    def leave_short():
        space = os.statvfs(disk.dir)
        disk.fill(space.f_blocks * space.f_frsize * 6 // 100 - size // 2)

    for topic in "abcde":
        cli.run("topic", "create", topic)
        for _ in range(size // 10**6):
            write(broker, topic, 0, [bytes(10**6)])
    restart()
    for topic in "cebad":
        delete(broker, cli, topic)
    leave_short()
    expect("abde")
    restart()  # it has to find their order again
    leave_short()
    expect("abd")
    check(re.search(r"deleted topics.*11\.4 MiB", cli.text("doctor")), "doctor does not show them")
    shutil.rmtree(*broker.data.glob("d-*-delete"))
    expect("ab")


def short_space(ctx):
    """On this disk 4 GiB are less than the 5 % of the alert. Its image is sparse."""
    require("e2fsprogs", "mount")
    disk = Disk(ctx.tmp, size=100 << 30)
    try:
        try:
            disk.up()
        except OSError as e:
            raise Unavailable(f"it cannot mount a loop device: {e}") from e
        own = {"sluice.reactors": 2, "sluice.shards": 2, "sluice.journal.files": 4, "sluice.journal.file.bytes": 1 << 21}
        broker = ctx.broker(CONFIG | own | {"sluice.metrics.listener": f"127.0.0.1:{free_port()}"}, "short", start=False)
        broker.data = disk.dir / "data"
        broker.start()
        give_way(ctx, broker, disk)
        broker.stop()
    finally:
        disk.down()
        disk.image.unlink(missing_ok=True)


def delay_ends(_, broker, cli):
    cli.run("topic", "create", "brief", "-c", "file.delete.delay.ms=300")
    write(broker, "brief", 0, [b"gone"])
    delete(broker, cli, "brief")
    wait_until(lambda: not list(broker.data.glob("brief-*")), 60, "the files to go")


def kept_bytes(_, broker, cli):
    def is_counted():
        return tiering.metric(broker, "sluice_deleted_topic_bytes") == sum(f.stat().st_size for f in broker.data.glob("*-delete/*.log"))

    cli.run("topic", "create", "counted")
    write(broker, "counted", 0, [bytes(500_000)])
    delete(broker, cli, "counted")
    wait_until(is_counted, 60, "the metric to match the files")
    check("deleted topics" in cli.text("doctor"), "doctor does not show them")


def cleanup_policy(ctx, broker, cli):
    def policy(topic):
        return cli.text("config", "get", "topic", topic, "cleanup.policy", "-q").strip()

    for i, old in enumerate(("compact", "compact,delete", "delete")):
        cli.run("topic", "create", f"policy{i}", "-c", f"cleanup.policy={old}")
        write(broker, f"policy{i}", 0, [(b"key", b"value")])
        dirs = delete(broker, cli, f"policy{i}")
        restore(cli, f"policy{i}", dirs, 0)
        same(old, policy(f"policy{i}"), "the restored policy")
    earlier = replica(ctx, dirs[0], "earlier")
    (earlier / "sluice.removed").write_text((earlier / "sluice.removed").read_text().partition("cleanup=")[0])
    check("do not name the topic's cleanup.policy" in restore(cli, "earlier", [earlier], 0)[1], "an unknown policy is not reported")
    cli.run("topic", "create", "keyless")
    write(broker, "keyless", 0, [b"value"])
    cli.run("topic", "alter", "keyless", "cleanup.policy=compact", "--yes")
    counts, said = restore(cli, "keyless", delete(broker, cli, "keyless"), 0)
    check(counts == [(1, 0, 0)] and "compact is not restored" in said, said)


def own_delay(ctx):
    """A deleted topic outlasts the removed segments, and what was renamed into rescue/ outlasts the delay and a restart."""
    key = "sluice.topic.delete.delay.ms"
    broker = ctx.broker({key: 3_600_000, "log.segment.delete.delay.ms": 0, "log.retention.check.interval.ms": 100,
                         "log.initial.task.delay.ms": 0}, "own-delay")
    cli = Cli(ctx, broker.bootstrap)
    for topic, *settings in (("kept",), ("expiring", "-c", "segment.bytes=100"), ("scratch", "-c", "file.delete.delay.ms=0")):
        cli.run("topic", "create", topic, *settings)
        for value in (b"a", b"b", b"c"):
            write(broker, topic, 0, [value])
    said = cli.run("topic", "delete", "kept", "scratch", "--yes")[1]
    check("kept stay for 3600 s" in said and key in said and "scratch cannot be rescued" in said, said)
    cli.run("topic", "trim", "expiring", "--before", 2, "--yes")
    wait_until(lambda: not [*broker.data.glob("scratch-*"), *broker.data.glob(f"expiring-0/{0:020}*.log*")], 60, "files to go at once")
    broker.stop()
    broker.config[key] = 0
    broker.start()
    same(1, len(list(broker.data.glob("kept-*-delete"))), "directories after a restart")
    cli.run("config", "set", "broker", "default", f"{key}=2000")
    said = cli.run("topic", "delete", "expiring", "--yes")[1]
    check("expiring stay for 2 s" in said, said)
    (broker.data / "rescue").mkdir()
    dirs = [d.rename(broker.data / "rescue" / d.name) for d in broker.data.glob("kept-*-delete")]
    wait_until(lambda: not list(broker.data.glob("expiring-*")), 60, "the delay to end")
    broker.stop()
    cli.run("log", "check", broker.data)
    broker.start()
    same([(3, 0, 0)], restore(cli, "kept", dirs, 0)[0], "rescued records")
    broker.stop()


def killed_meanwhile(ctx):
    """The next start finishes the deletion, with the records that only the journal had. It leaves other directories alone."""
    broker = ctx.broker(CONFIG, "killed")
    cli, partitions = Cli(ctx, broker.bootstrap), 200
    cli.run("topic", "create", "wide", "-p", partitions)
    with wire.Connection(broker.host, broker.port) as c:
        for partition in range(partitions):
            same(0, c.produce("wide", partition, batch.encode([b"a", b"b"])).error, "error of Produce")
    unknown = shutil.copytree(broker.data / "wide-0", broker.data / "unknown-0")
    command = [cli.program, "topic", "delete", "wide", "--yes", "-b", broker.bootstrap]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as deleting:
        while deleting.poll() is None and not any(name.endswith("-delete") for name in os.listdir(broker.data)):
            pass
        broker.kill()
        deleting.kill()
    broker.start()
    dirs = list(broker.data.glob("wide-*"))
    same([], [d.name for d in dirs if not d.name.endswith("-delete")], "directories that stay")
    same([(2, 0, 0)] * partitions, restore(cli, "wide", dirs, 0)[0], "records")
    check(unknown.exists() and "count=1 example=unknown-0" in broker.log_path.read_text(), "an unknown directory is gone, or not named")
    broker.stop()


def no_advice(ctx, kafka):
    """Kafka would not start beside rescue/."""
    cli = Cli(ctx, kafka.bootstrap)
    cli.run("topic", "create", "theirs")
    with served(cli.program, kafka.bootstrap, "--anonymous", "write") as console, Browser(ctx.tmp / "chromium") as browser:
        browser.goto(f"{console.url}#/topic?name=theirs")
        browser.click("Delete")
        browser.sees("Type theirs")
        said = browser.run("document.querySelector('dialog').innerText")
    said += cli.run("topic", "delete", "theirs", "--yes")[1]
    check("rescue" not in said, said)


def handover(ctx):
    """Kafka loads the kept directories at its start, and removes them after its own delay."""
    ours = ctx.broker(CONFIG | {"sluice.shards": 1}, "ours")
    cli = Cli(ctx, ours.bootstrap)
    cli.run("topic", "create", "gone", "-p", 3, "-c", "segment.bytes=1048576")
    for partition in (0, 1, 1, 1, 1, 1):
        write(ours, "gone", partition, [bytes(300_000)])
    cli.run("group", "reset", "readers", "gone", "--to", "end", "--yes")
    delete(ours, cli, "gone")
    wait_for_groups([ours.data], "gone")
    same(4, len(list(ours.data.glob("gone-*-delete"))), "directories that are kept, with that of the group")
    ours.stop()
    kafka = Upstream(ctx.build, ctx.deps, ctx.tmp / "kafka", {"log.segment.delete.delay.ms": 100, "log.initial.task.delay.ms": 0})
    kafka.data = ours.data
    ctx.brokers.append(kafka)
    kafka.start()
    wait_until(lambda: not list(ours.data.glob("gone-*")), 60, "Kafka to remove the directories")
    check(kafka.alive() and "Corrupt" not in kafka.log_path.read_text(), "Kafka finds damage")
    no_advice(ctx, kafka)
    kafka.kill()


def run(ctx):
    if ctx.upstream:
        return
    with tiering.directory(ctx) as store:
        broker = ctx.broker({**tiering.config(store), **CONFIG})
        cli = Cli(ctx, broker.bootstrap)
        for test in (kept_bytes, committed_records, losses, remote_records, delay_ends, cleanup_policy):
            ctx.results.run(f"deleted_topics/{test.__name__}", lambda test=test: test(ctx, broker, cli), ctx.logs)
        broker.stop()
    for alone in (own_delay, killed_meanwhile, remote_rescue, *[short_space] * ctx.long):
        ctx.results.run(f"deleted_topics/{alone.__name__}", lambda alone=alone: alone(ctx), ctx.logs)
    if ctx.long:
        ctx.results.run("deleted_topics/handover", lambda: handover(ctx), ctx.logs)
