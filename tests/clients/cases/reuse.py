"""sluice.segment.reuse.bytes: no broker and no command takes the deleted batches in a reused file for records (S19)."""

import random
import re
import shutil
import subprocess

from cases.cli import Cli
from lib import release, reuse, wire
from lib.broker import LONG_SESSION, Upstream
from lib.results import check, same
from lib.reuse import BATCH, BATCHES, SEGMENT, consume, offsets_in, offsets_on_disk
from lib.wait import wait_until


def half_overwritten(ctx, name):
    p = reuse.Partition(ctx.broker(reuse.config(), name))
    p.half_overwrite()
    return p, Cli(ctx, p.broker.bootstrap)


def join_header(p):
    """A write has ended behind the next batch's offset, which the CRC of the deleted batch there does not cover."""
    with p.active().open("r+b") as file:
        file.seek(SEGMENT // 2)
        file.write(p.end.to_bytes(8, "big"))


def expect_dumps(p, cli):
    files = sorted(p.dir.glob("*.log"))
    out, said = cli.run("log", "dump", "--values", *files)
    same((p.offsets(), ""), (offsets_in(out.decode()), said), "records and errors of log dump")
    args = ["kafka-dump-log", "--print-data-log", "--files", ",".join(map(str, files))]
    done = subprocess.run(args, executable=cli.program, capture_output=True, text=True, check=True, timeout=60)
    said = re.sub(r"Non-consecutive offsets in .*\n  -1 is followed by \d+\n", "", done.stderr)  # of any file that begins above 0
    same((p.offsets(), ""), (offsets_in(done.stdout), said), "records and errors of kafka-dump-log")
    check("invalid" not in done.stdout and "isvalid: false" not in done.stdout, "kafka-dump-log reports damage")


def expect_restored(p, cli, topic, directory, status=0):
    said = cli.run("topic", "restore", topic, directory, status=status)[1]
    check("damaged" not in said and "are missing" not in said and "left out" not in said, said)
    same(p.offsets(), offsets_in(cli.text("consume", topic, "--from", "start", "--to", "end")), "restored records")


def expect_old_bytes_to_go(p):
    wait_until(lambda: not p.leftovers(), 60, "waiting files and markers to go")
    same(p.offsets(), offsets_on_disk(*sorted(p.dir.glob("*.log"))), "records in the files")


def commands_after_kill(ctx):
    p, cli = half_overwritten(ctx, "killed")
    expect_dumps(p, cli)
    p.broker.kill()
    for step in (lambda _: None, join_header):
        step(p)
        expect_dumps(p, cli)
        cli.run("log", "check", p.broker.data)
    stray = shutil.copytree(p.dir, ctx.tmp / f"{p.dir.name}.{'0' * 32}-stray")
    p.broker.start()
    same(p.offsets(), consume(p.broker, p.topic), "records")
    expect_restored(p, cli, "from-stray", stray, status=1)  # no stray says where its log ended
    expect_old_bytes_to_go(p)
    p.broker.stop()


def journal_given_up(ctx):
    p = reuse.Partition(ctx.broker(reuse.config(), "given-up"))
    p.broker.stop()  # now the topic's metadata does not depend on the journal
    p.broker.start()
    p.half_overwrite()
    p.broker.kill()
    join_header(p)
    shutil.rmtree(p.broker.data / "sluice.journal.d")
    Cli(ctx, p.broker.bootstrap).run("log", "give-up", p.broker.data, "--journal")
    p.broker.start()
    same(p.offsets(), consume(p.broker, p.topic), "records")
    expect_old_bytes_to_go(p)
    p.broker.stop()


def deleted_topic(ctx):
    p, cli = half_overwritten(ctx, "deleted")
    cli.run("topic", "delete", p.topic, "--yes")
    (p.dir,) = p.broker.data.glob(f"{p.topic}-*-delete")
    expect_restored(p, cli, "from-kept", p.dir)
    expect_old_bytes_to_go(p)
    p.broker.stop()


def purged(ctx):
    """Records that a lower retention deletes leave the disk after the delete delay, also if a start brings that retention."""
    p, _ = half_overwritten(ctx, "purged")

    def expect_no_record():
        wait_until(lambda: p.active().stem == f"{p.end:020}" and len(list(p.dir.glob("*.log"))) == 1, 60, "the purge")
        wait_until(lambda: not p.leftovers(), 20, "the deleted files to go")
        same([], offsets_on_disk(*p.dir.glob("*.log*")), "records on the disk")

    p.produce(3 * BATCHES)
    p.configure({"retention.ms": 1})
    expect_no_record()
    p.configure({"retention.ms": None})
    p.produce(3 * BATCHES)
    p.broker.stop()
    p.broker.config["log.retention.ms"] = 1
    p.broker.start()
    expect_no_record()
    p.broker.stop()


def kafka_after_stop(ctx):
    p, _ = half_overwritten(ctx, "stopped")
    p.broker.stop()
    same([], p.leftovers(), "waiting files and markers")
    same(p.offsets(), offsets_on_disk(*sorted(p.dir.glob("*.log"))), "records in the files")
    kafka = Upstream(ctx.build, ctx.deps, ctx.tmp / "kafka", LONG_SESSION)
    kafka.data = p.broker.data
    ctx.brokers.append(kafka)
    kafka.start()
    same(p.offsets(), consume(kafka, p.topic), "records")
    kafka.kill()


def kill_under_load(p, records):
    """Kills the broker once it has that many more, with retention at work. Returns the log's start and end just before."""
    lines = p.broker.dir / "lines"
    lines.write_text("".join(f"{reuse.value(offset)}\n" for offset in range(p.end, p.end + 2 * records)))
    with subprocess.Popen([*p.producer(), "-l", lines], stderr=subprocess.DEVNULL) as kcat:
        try:
            with wire.Connection(p.broker.host, p.broker.port) as c:
                def offset(which):
                    return c.list_offset(p.topic, 0, which)[2]

                wait_until(lambda: offset(wire.LATEST) >= p.end + records and p.reused(), 60, "records and a reused file", max_step=0.005)
                start, end = offset(wire.EARLIEST), offset(wire.LATEST)
            p.broker.kill()
        finally:
            kcat.kill()
    return start, end


def earlier_release_after_kill(ctx):
    """It knows no marker. It has to refuse the crashed directory, and after a clean stop to serve what this build serves."""
    old = release.build_of(release.LAST_WITHOUT_REUSE, ctx.deps)
    draw = random.Random(1)
    marked = 0
    for i in range(8):
        direct = {"sluice.direct.min.bytes": BATCH} if i % 2 else {}
        p = reuse.Partition(ctx.broker(reuse.config() | direct, f"new-{i}"))
        p.leave_waiting(10, then_retain=4 * SEGMENT)
        start, end = kill_under_load(p, draw.randrange(BATCHES, 8 * BATCHES))
        marked += any(p.dir.glob("*.reused.deleted"))
        quiet = {"log.retention.check.interval.ms": 3_600_000}
        earlier = ctx.broker(quiet, f"earlier-{i}", start=False)
        earlier.binary = old / "sluiced"
        shutil.copytree(p.broker.data, earlier.data)
        earlier.spawn()
        same(1, earlier.proc.wait(60), "exit status of the earlier release after the crash")
        check("written by a newer version" in earlier.log_tail(), "it fails for another reason than the data format")
        p.broker.config |= quiet
        earlier.data = p.broker.data
        served = []
        for broker in (p.broker, earlier):
            broker.start()
            served.append(consume(broker, p.topic))
            broker.stop()
        same(served[0], served[1], "records")
        same(list(range(max(start, served[0][0]), max(end, served[0][-1] + 1))), served[0], "offsets")
        same(served[1], offsets_on_disk(*earlier.segments(p.topic)), "records in its files after a clean stop")
    check(marked, "no kill has met a reused file")


def run(ctx):
    if ctx.upstream:
        return
    reuse.require_support(ctx.tmp)
    long = [earlier_release_after_kill] * ctx.long
    for test in (commands_after_kill, journal_given_up, deleted_topic, purged, kafka_after_stop, *long):
        ctx.results.run(f"reuse/{test.__name__}", lambda test=test: test(ctx), ctx.logs)
