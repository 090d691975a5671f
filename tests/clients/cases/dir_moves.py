"""Moves between log directories: `sluice drain` under load and kill -9, what a start does with two copies, tiered partitions, and
Java's Admin (java/MoveChecks.java)."""

import shutil
import subprocess
import time
import types

from lib import drivers, tiering, traffic
from lib.broker import BrokerDied
from lib.results import Failure, check, same
from lib.wait import wait_until

from cases import dirs, restart
from cases.cli import Cli

RATE = "replica.alter.log.dirs.io.max.bytes.per.second"
MARK = "00000000000000000000.moving.deleted"
LIMIT = 120
CONFIG = {"sluice.journal.file.bytes": 2 << 20, "offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 2}


def partitions_in(directory):
    return sorted(p.name for p in directory.iterdir() if p.name.rpartition("-")[2].isdigit() and "__cluster" not in p.name)


def leftovers(all_dirs):
    return [p for d in all_dirs for p in d.iterdir() if p.name.endswith(("-future", "-delete", "-stray"))]


def set_config(broker, key, value):
    with dirs.connect(broker) as c:
        same(0, c.alter_config("1", {key: value}, 4), f"error of setting {key}")


def drain_and_kill(cli, broker, directory, node_id, flows):
    """Kills the broker whenever one more partition has left, or else in the middle of a copy, until none is there. Returns how often.

    The throttle rises with each kill, so that it outruns any load in the end.
    """
    kills = 0
    while before := len(partitions_in(directory)):
        command = [cli.program, "drain", str(node_id), str(directory), "--throttle", str(100_000 << kills)]
        with subprocess.Popen(command, env=cli.env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as drain:
            until = time.monotonic() + 1 + kills
            while len(partitions_in(directory)) == before and time.monotonic() < until:
                time.sleep(0.002)
            broker.kill()
            drain.kill()
        broker.start()
        flows()
        kills += 1
        check(kills < 30, f"{directory} does not get empty")
    return kills


def under_load(ctx, broker):
    a, b = dirs.use(broker, broker.dir, ["a", "b"])
    broker.start()
    cli = Cli(ctx, broker.bootstrap)
    for topic in traffic.TOPICS:
        cli.run("topic", "create", topic, "-p", traffic.PARTITIONS)
    alone = types.SimpleNamespace(ctx=ctx, whole=lambda: None, metadata=str, until=lambda f, what: wait_until(f, LIMIT, what))
    command = [ctx.deps / "venv/bin/python", traffic.PROGRAM, broker.bootstrap, *traffic.TOPICS, str(traffic.PARTITIONS)]
    with traffic.running(alone, "traffic", command) as load:
        everything = sorted(partitions_in(a) + partitions_in(b))
        same(len(partitions_in(b)), len(cli.rows("drain", 1, b, "--dry-run")), "planned moves")
        kills = drain_and_kill(cli, broker, b, 1, load.flows)
        check("partitions left: 0" in cli.run("drain", 1, b, "--throttle", 1000000)[1], "no progress was shown")
        check(RATE not in cli.text("config", "get", "broker", 1), "the throttle is still set")
        check("no other log directory" in cli.error("drain", 1, a), "a cordoned directory was filled")
        check(f"{b} is cordoned" in cli.error("drain", 1, a, "--to", b), "the cordon is not named as the cause")
        set_config(broker, "cordoned.log.dirs", "")
        cli.run("drain", 1, a, limit=LIMIT)  # and back, in one run
        same(([], everything), (partitions_in(a), partitions_in(b)), "partitions")
        broker.kill()
        broker.start()
    ctx.results.say(f"      {len(everything)} partitions, {kills + 1} kills")
    wait_until(lambda: not leftovers([a, b]), LIMIT, "the old copies to go")
    broker.stop()


def one_partition(broker):
    """Starts it with dirs-0 in the first of three directories. Returns them, and the records."""
    all_dirs = dirs.use(broker, broker.dir, ["a", "b", "c"], **{"metadata.log.dir": broker.dir / "meta"})
    broker.start()
    with dirs.connect(broker) as c:
        dirs.make(c, dirs.TOPIC, 1)
        dirs.fill(c, [0], "x")
        return all_dirs, dirs.read(c, [0])


def served(broker, records):
    with dirs.connect(broker) as c:
        c.wait_for_leaders(dirs.TOPIC, 1)
        same(records, dirs.read(c, [0]), "records")


def resumed(ctx, broker):
    """A move outlives a stop and a kill; a cancelled one does not."""
    (a, b, c), records = one_partition(broker)
    cli = Cli(ctx, broker.bootstrap)
    check("it has" in cli.error("drain", 1, "/nowhere"), "the directories are not listed")
    set_config(broker, RATE, "0")
    for target in (c, b):
        with subprocess.Popen([cli.program, "drain", "1", a, "--to", target], env=cli.env, stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL) as drain:
            try:
                wait_until(lambda t=target: "move started partition=dirs-0 from=" + f"{a} to={t}" in broker.log_path.read_text(),
                           LIMIT, "the move")
            finally:
                drain.kill()
        if target == c:
            cli.run("drain", 1, a, "--cancel")
            wait_until(lambda: not list(c.glob("*-future")), LIMIT, "the copy of the cancelled move to go")
    for end in (broker.stop, broker.kill):
        end()
        broker.start()
        same({0: 0}, dirs.places([a, b, c]), "its place while moves are paused")
    set_config(broker, RATE, None)
    wait_until(lambda: partitions_in(b) and not partitions_in(a), LIMIT, "the move to end")
    served(broker, records)
    broker.stop()


def two_copies(_, broker):
    """A marked copy counts only where the metadata has the partition; an unmarked one is not the broker's to judge."""
    (a, b, c), records = one_partition(broker)
    broker.stop()
    shutil.copytree(a / "dirs-0", b / "dirs-0")
    try:
        broker.start()
        raise Failure("it starts with two copies")
    except BrokerDied:
        check("lies in both" in broker.log_tail(), broker.log_tail())
    (b / "dirs-0" / MARK.removesuffix(".deleted")).touch()  # an operator has removed *.deleted
    a.rename(broker.dir / "away")
    a.write_text("not a directory")
    broker.data = b
    broker.start()
    with dirs.connect(broker) as conn:
        same({}, dirs.log_dirs(conn)[str(b)][1], "what is served while its own directory is missing")
    broker.stop()
    a.unlink()
    (broker.dir / "away").rename(a)
    identity = a / "dirs-0/partition.metadata"
    identity.rename(broker.dir / "identity")
    identity.symlink_to("/dev/null/unreadable")
    broker.start()
    with dirs.connect(broker) as conn:
        same({}, dirs.log_dirs(conn)[str(b)][1], "what is served while its own copy cannot be read")
    broker.stop()
    identity.unlink()
    (broker.dir / "identity").rename(identity)
    broker.start()
    served(broker, records)
    same({0: 0}, dirs.places([a, b, c]), "its place")
    broker.stop()


def stale_copy(ctx, broker):
    """An old copy is not served in place of one that was deleted while a journal had records of it."""
    (a, b, _), _ = one_partition(broker)
    broker.stop()
    broker.start()  # its checkpoint has the partition
    broker.kill()
    shutil.copytree(a, broker.dir / "old")
    broker.start()
    Cli(ctx, broker.bootstrap).run("drain", 1, a, "--to", b)
    with dirs.connect(broker) as c:
        dirs.fill(c, [0], "y")
    broker.kill()
    shutil.rmtree(a)
    (broker.dir / "old").rename(a)
    (a / "sluice.generation").unlink()  # overrides the refusal of an older directory
    shutil.rmtree(b / "dirs-0")
    try:
        broker.start()
        raise Failure("it starts with the old copy")
    except BrokerDied:
        check("has records of it" in broker.log_tail(), broker.log_tail())


def cold_records(broker):
    with dirs.connect(broker) as c:
        c.wait_for_leaders("cold", 1)
        return restart.read_all(c, "cold", 0)


def start_with_remote_records(broker):
    """Returns the records of the topic `cold`, some of which are only in the remote store."""
    broker.start()
    tiering.create(broker, "cold")
    tiering.fill(broker, "cold", 2)
    tiering.wait_remote(broker, "cold")
    return cold_records(broker)


def older_directory(ctx, broker):
    """One directory comes from an earlier backup than the others. The start names it, and the file that overrides the refusal."""
    (a, b, _), records = one_partition(broker)
    broker.stop()
    backups = {d: shutil.copytree(d, broker.dir / f"{d.name}.backup") for d in (a, b)}
    broker.start()
    broker.stop()
    for directory, backup in backups.items():
        current = directory.rename(broker.dir / "current")
        backup.rename(directory)
        dirs.refuses(broker, f"{directory} is an older copy")
        directory.rename(backup)
        current.rename(directory)
    shutil.rmtree(b)
    backups[b].rename(b)
    (b / "sluice.generation").unlink()
    for _ in range(2):
        broker.start()
        served(broker, records)
        broker.stop()


def tiered(ctx, broker):
    with tiering.directory(ctx) as store:
        broker.config = {**broker.config, **tiering.config(store)}
        a, b = dirs.use(broker, broker.dir, ["a", "b"])
        before = start_with_remote_records(broker)
        Cli(ctx, broker.bootstrap).run("drain", 1, a)
        broker.kill()
        broker.data = b
        check((b / "cold-0/sluice.tier").exists() and tiering.segments(broker, "cold")[0] > 0, "the local start was lost")
        same((a / "meta.properties").read_text().count("\n"), (b / "meta.properties").read_text().count("\n"), "lines of meta.properties")
        broker.start()
        same(before, cold_records(broker), "records")
        Cli(ctx, broker.bootstrap).run("config", "set", "broker", 1, f"cordoned.log.dirs={b}")
        Cli(ctx, broker.bootstrap).run("drain", 1, b)
        broker.data = a
        tiering.fill(broker, "cold", 2)
        tiering.wait_remote(broker, "cold")  # uploads go on
        broker.stop()
        shutil.copytree(a / "cold-0", b / "cold-0")  # as left by a move: no checkpoint file names it, like one that Kafka has tiered
        (b / "cold-0" / MARK).touch()
        broker.start()
        broker.stop()
        check(not (b / "cold-0").exists(), "the copy that a move left is still there")


def retired_with_metadata(ctx, broker):
    """DISKS, "Retiring a disk", for the first directory, which has the metadata log and the embedded remote store."""
    a, b = dirs.use(broker, broker.dir, ["a", "b"], **tiering.CONFIG)
    before = start_with_remote_records(broker)
    cli = Cli(ctx, broker.bootstrap)
    cli.run("drain", 1, a)
    broker.stop()
    dirs.use(broker, broker.dir, ["b"])
    dirs.refuses(broker, "set metadata.log.dir")
    metadata = shutil.copytree(a, broker.dir / "metadata")
    shutil.rmtree(a)
    shutil.rmtree(b / "sluice.tier.d", ignore_errors=True)  # of the refused start
    (metadata / "sluice.tier.d").rename(b / "sluice.tier.d")
    broker.config["metadata.log.dir"] = metadata
    for _ in range(2):
        broker.start()
        same(before, cold_records(broker), "records")
        cli.run("config", "set", "broker", 1, "cordoned.log.dirs=")
        broker.stop()


def run(ctx):
    if ctx.long:
        where = [str(ctx.tmp / name) for name in ("first", "second", "third")]
        drivers.java_checks(ctx, "dir_moves", "moves", {"log.dirs": ",".join(where)})
    if ctx.upstream:
        return
    for test in [resumed, two_copies, stale_copy, older_directory, tiered, retired_with_metadata] + [under_load] * ctx.long:
        broker = ctx.broker(CONFIG, name=test.__name__, start=False)
        ctx.results.run(f"dir_moves/{test.__name__}", lambda t=test, b=broker: t(ctx, b), ctx.logs)
        broker.kill()
