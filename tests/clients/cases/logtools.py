"""`sluice log check` and `sluice log dump` over directories as a kill, a clean stop and damage leave them."""

import os
import random
import re
import shutil
import subprocess

from lib import batch, wire
from lib import broker as brokers
from lib.results import check, same

TOPIC = "tools"
PARTS = 2


def sluice(ctx, *args):
    """Exit status and output of the command line."""
    done = subprocess.run([str(ctx.build / "sluice"), "log", *map(str, args)], capture_output=True, text=True, check=False)
    return done.returncode, done.stdout + done.stderr


def fill(broker, rounds):
    with wire.Connection(broker.host, broker.port) as c:
        if TOPIC not in c.metadata().topics:
            conf = {"segment.bytes": 1 << 20, "index.interval.bytes": 512}
            same(0, c.create_topic(TOPIC, PARTS, conf), "error of CreateTopics")
        c.wait_for_leaders(TOPIC, PARTS)
        rest = random.Random(rounds)  # what no codec makes smaller: segments roll
        for i in range(rounds):
            for p in range(PARTS):
                values = [f"value-{rounds}-{p}-{i}-{j}-".encode() + b"x" + rest.randbytes(20_000) for j in range(3)]
                codec = ("none", "gzip")[i % 2]
                same(0, c.produce(TOPIC, p, batch.encode(values, codec=codec)).error, "error of Produce")


def counted(text):
    """(partitions, segments, indexes, batches, records, problems) of a report."""
    sums = re.search(r"(\d+) partitions, (\d+) segments, (\d+) indexes, (\d+) batches, (\d+) records", text)
    problems = re.search(r"(\d+) problems, ", text)
    check(sums and problems, f"no report:\n{text}")
    return [int(x) for x in sums.groups()] + [int(problems[1])]


def check_sound(ctx, broker, records):
    status, text = sluice(ctx, "check", broker.data)
    same(0, status, f"exit status; {text}")
    got = counted(text)
    check(got[1] > 3 * PARTS, f"too few segments to show anything:\n{text}")
    check(got[4] >= records, f"{records} records were acknowledged:\n{text}")
    same(0, got[5], "problems")
    return got


def running(ctx, broker):
    """A running broker's directory is left alone."""
    broker.start()
    fill(broker, 60)
    status, text = sluice(ctx, "check", broker.data)
    same(2, status, f"exit status; {text}")
    check("locked" in text, text)


def killed(ctx, broker):
    """After a kill the journal's bytes count, and nothing is written: the next start finds all."""
    broker.kill()
    before = {f: f.read_bytes() for f in sorted(broker.data.rglob("*.log"))}
    got = check_sound(ctx, broker, 60 * PARTS * 3)
    for f, content in before.items():
        check(f.read_bytes() == content, f"{f} was changed")
    journal = sorted((broker.data / "sluice.journal.d").glob("*.journal"))
    for checkpoint in broker.data.glob("sluice.journal.d/*.checkpoint"):
        check("needed from generation 1," in sluice(ctx, "dump", checkpoint)[1], "the journal's first file is too small for this test")
    status, text = sluice(ctx, "dump", *journal)
    same(0, status, f"exit status of dump; {text[-500:]}")
    check(text.count("\ngroup ") >= 60 and "  batch " in text, f"groups and batches of the journal:\n{text[:500]}")
    # As if the newest segment's file had not got its name yet: the journal has all of it, for the check and the next start.
    sorted((broker.data / f"{TOPIC}-0").glob("*.log"))[-1].unlink()
    same(got, check_sound(ctx, broker, 60 * PARTS * 3), "what is there without a file that the journal makes up for")


def stopped(ctx, broker):
    broker.start()
    fill(broker, 20)
    broker.stop()
    got = check_sound(ctx, broker, 80 * PARTS * 3)
    check(got[2] >= 2 * PARTS, f"indexes: {got}")


def dumped(ctx, broker):
    """Every record once, in order, with its value; indexes and snapshots can be read."""
    values = []
    for f in broker.segments(TOPIC):
        status, text = sluice(ctx, "dump", "--values", f)
        same(0, status, f"exit status; {text[-500:]}")
        check("WRONG" not in text, text[-500:])
        values += re.findall(r'value \d+ bytes "(value-[0-9-]+)x', text)
        check("codec gzip" in text and "codec none" in text, text[:500])
    same(80 * PARTS * 3, len(values), "records dumped")
    same(len(values), len(set(values)), "different records")
    others = [f for s in ("index", "timeindex", "snapshot") for f in broker.data.rglob(f"*.{s}")]
    status, text = sluice(ctx, "dump", *others)
    same(0, status, f"exit status; {text[-500:]}")
    check(re.search(r"offset \d+ position \d+", text) and re.search(r"timestamp \d+ offset \d+", text), text[:500])


def damaged_index(ctx, broker):
    """Found, and repaired from the batches."""
    index = next(f for f in sorted(broker.data.glob(f"{TOPIC}-0/*.index")) if f.stat().st_size >= 16)
    content = bytearray(index.read_bytes())
    content[7] ^= 0x5A
    index.write_bytes(content)
    status, text = sluice(ctx, "check", broker.data)
    same(1, status, f"exit status; {text}")
    check(f"problem: {TOPIC}-0/{index.name}" in text, text)
    status, text = sluice(ctx, "check", "--repair", broker.data)
    same(0, status, f"exit status of the repair; {text}")
    check_sound(ctx, broker, 80 * PARTS * 3)


def damaged_batch(ctx, broker):
    """Named by file and position; --repair removes nothing."""
    log = broker.segments(TOPIC)[0]
    content = bytearray(log.read_bytes())
    at = len(content) // 2
    content[at] ^= 1
    log.write_bytes(content)
    for args in (["check"], ["check", "--repair"]):
        status, text = sluice(ctx, *args, broker.data)
        same(1, status, f"exit status of {args}; {text}")
        found = re.search(rf"problem: {TOPIC}-0/{log.name}: position (\d+), offset \d+: .*CRC", text)
        check(found and int(found[1]) <= at, text)
    check(log.read_bytes() == content, "the segment was changed")
    content[at] ^= 1
    log.write_bytes(content)
    check_sound(ctx, broker, 80 * PARTS * 3)


def still_good(ctx, broker):
    """The broker opens what was checked and repaired."""
    del ctx
    broker.start()
    with wire.Connection(broker.host, broker.port) as c:
        c.wait_for_leaders(TOPIC, PARTS)
        for p in range(PARTS):
            same(240, c.list_offset(TOPIC, p, wire.LATEST)[2], f"end of partition {p}")
    broker.stop()


def give_up_journal(ctx, broker):
    refused(broker, f"run `sluice log give-up {broker.data} --journal`")
    for words in (["--directory", "x"], ["--directory=x"]):
        text = sluice(ctx, "give-up", broker.data, *words)[1]
        check("--directory x: must be a directory.id" in text, text)
    same(0, sluice(ctx, "give-up", broker.data, "--journal")[0], "exit status of give-up")
    broker.start()


def torn_header(ctx):
    """A torn sector leaves a batch's offset and length, and garbage for its format. Without the journal the log ends there."""
    broker = ctx.broker(name="torn")
    fill(broker, 1)
    broker.stop()
    broker.start()
    broker.kill()
    shutil.rmtree(broker.data / "sluice.journal.d")
    segment = sorted((broker.data / f"{TOPIC}-0").glob("*.log"))[-1]
    sound = segment.read_bytes()
    last = list(batch.batches(sound))[-1][0]
    torn = bytearray(batch.encode([b"torn"], base_offset=last.base_offset + last.last_delta + 1))
    torn[16] = 62
    segment.write_bytes(sound + torn)
    give_up_journal(ctx, broker)
    broker.stop()
    same(sound, segment.read_bytes(), "the segment")


def missing_journal(ctx):
    """A start refuses until the journal is back or is given up, and that holds for one start. The metadata log's directory too."""
    broker = ctx.broker({"metadata.log.dir": ctx.tmp / "metadata"}, name="missing")
    fill(broker, 1)
    broker.kill()
    same(1, sluice(ctx, "give-up", broker.data, "--journal")[0], "exit status while the journal is there")
    for directory in (broker.data, ctx.tmp / "metadata"):
        (directory / "sluice.journal.d").rename(ctx.tmp / "away")
        refused(broker, f"{directory}/sluice.journal.d is missing")
        (ctx.tmp / "away").rename(directory / "sluice.journal.d")
    broker.start()
    with wire.Connection(broker.host, broker.port) as c:
        c.wait_for_leaders(TOPIC, PARTS)
        same(3, c.list_offset(TOPIC, 0, wire.LATEST)[2], "end with the journal back")
    for i in range(2):
        broker.kill()
        (broker.data / "sluice.journal.d").rename(ctx.tmp / f"given-up-{i}")
        give_up_journal(ctx, broker)
    broker.stop()


def damaged_journal(ctx, broker):
    """The start refuses and says where; without the journal it serves what the segments hold, and goes on."""
    broker.start()
    fill(broker, 40)
    broker.kill()
    journals = broker.data / "sluice.journal.d"
    hurt = None
    for f in journals.glob("*.journal"):
        content = bytearray(f.read_bytes())
        ends = [m.start() for m in re.finditer(b"value-40-", content)]
        if len(ends) > 20:  # a batch with many groups behind it
            content[ends[len(ends) // 2] + 50] ^= 1
            f.write_bytes(content)
            hurt = f
            break
    check(hurt, "no journal holds the batches")
    refused(broker, f"{hurt.name} is damaged at byte")
    aside = ctx.tmp / "damaged-journal"
    journals.rename(aside)
    status, text = sluice(ctx, "check", broker.data)
    check(status in (0, 1) and "the journal is missing" in text, text)
    status, text = sluice(ctx, "dump", "--values", *sorted(aside.glob("*.journal")))
    check(text.count('"value-40-') >= 20, f"the journal's batches:\n{text[-800:]}")
    give_up_journal(ctx, broker)
    with wire.Connection(broker.host, broker.port) as c:
        c.wait_for_leaders(TOPIC, PARTS)
        for p in range(PARTS):
            end = c.list_offset(TOPIC, p, wire.LATEST)[2]
            check(240 <= end <= 360, f"partition {p} ends at {end}: what was checkpointed is there")
    fill(broker, 5)
    broker.stop()
    check_sound(ctx, broker, 240 * PARTS)


def wide_gap(ctx):
    """As earlier followers stored a log in which compaction had removed more than 2^31 offsets in a row. It is reported, and served."""
    far, broker = 5 << 30, ctx.broker(name="gap")
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic(TOPIC, 1, {}), "error of CreateTopics")
        c.wait_for_leaders(TOPIC, 1)
    broker.stop()
    first = broker.data / f"{TOPIC}-0" / f"{0:020}.log"
    first.write_bytes(batch.encode([bytes(5000)], timestamp=1) + batch.encode([b"far"], base_offset=far))
    first.with_suffix(".index").write_bytes(bytes([255] * 16))
    first.with_name(f"{far + 1:020}.log").write_bytes(batch.encode([b"next"], base_offset=far + 1))
    for args in (["check", "--repair"], ["check"]):
        status, text = sluice(ctx, *args, broker.data)
        check(status == 1 and "Kafka's index cannot express" in text, f"{args} ended with {status}: {text}")
    broker.start()
    with wire.Connection(broker.host, broker.port) as c:
        c.wait_for_leaders(TOPIC, 1)
        same(far, next(batch.batches(c.fetch(TOPIC, 0, 1).records))[0].base_offset, "the offset behind the gap")
    broker.stop()


def refused(broker, why):
    """The start fails, and the log says why."""
    try:
        broker.start()
    except brokers.BrokerDied:
        pass
    else:
        check(False, "a damaged directory was opened")
    text = broker.log_tail()
    check(why in text and "Going on after damage" in text, text)


def segment_of(path, batches):
    with path.open("wb") as out:
        for offset in range(batches):
            out.write(offset.to_bytes(8, "big") + batch.encode([b"value"])[8:])
    return path


def truncated_meanwhile(ctx):
    """A roll truncates the zeros behind a segment's batches, while the dump waits for its reader."""
    segment = segment_of(ctx.tmp / f"{0:020}.log", 4000)
    length = segment.stat().st_size
    os.truncate(segment, length + (1 << 20))
    command = [ctx.build / "sluice", "log", "dump", segment]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as dump:
        dump.stdout.readline()
        os.truncate(segment, length)
        text = dump.stdout.read().decode()
    same((0, 4000), (dump.returncode, text.count(" records 1 ")), f"exit status and batches; {text[-500:]}")
    check("truncated while it was read" in text, text[-500:])


def unreadable_sector(ctx, disk):
    """For diskfaults. The dump goes on to the next file, and the check does not call the directory valid."""
    (disk.below / "t-0").mkdir()
    (disk.below / "meta.properties").write_text("version=1\ncluster.id=I0Fh6rB7S0C5VcHejBdTfA\nnode.id=1\n")
    (disk.below / "t-0/partition.metadata").write_text("version: 0\ntopic_id: to8s9hHVSQexkpIvMVJgcw")
    bad, good = (disk.dir / "t-0" / segment_of(disk.below / "t-0" / f"{base:020}.log", 2000).name for base in (0, 2000))
    disk.break_range(bad, 65536, 512)
    status, text = sluice(ctx, "dump", bad, good)
    check(status == 1 and f"{bad}: I/O error at position 65536" in text and f"# {good}" in text, f"status {status}: {text[-500:]}")
    status, text = sluice(ctx, "check", disk.dir)
    check(status == 2 and f"{bad}: I/O error at position 65536" in text, f"status {status}: {text[-500:]}")


def run(ctx):
    if ctx.upstream:
        return
    ctx.results.run("logtools/truncated-meanwhile", lambda: truncated_meanwhile(ctx))
    ctx.results.run("logtools/wide-gap", lambda: wide_gap(ctx), ctx.logs)
    ctx.results.run("logtools/missing-journal", lambda: missing_journal(ctx), ctx.logs)
    ctx.results.run("logtools/torn-header", lambda: torn_header(ctx), ctx.logs)
    # The tests look for the batches in the journal, so its first file holds them all: a checkpoint follows a full one.
    # That file is only 4 MiB larger than two of the largest batches.
    config = {"sluice.direct.min.bytes": 0, "sluice.journal.file.bytes": 16 << 20, "message.max.bytes": 6 << 20}
    broker = ctx.broker(config, start=False)
    steps = ("running", "killed", "stopped", "dumped", "damaged_index", "damaged_batch", "still_good")
    for name in (*steps, *["damaged_journal"] * ctx.long):
        if not ctx.results.run(f"logtools/{name.replace('_', '-')}", lambda: globals()[name](ctx, broker), ctx.logs):
            break
