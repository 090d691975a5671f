"""A standalone broker's partition loses its last records while the broker is down. None of their offsets is given out again."""

import re
import shutil
import struct
import time

from lib import batch, tiering, wire
from lib.results import check, same
from lib.tiering import LIMIT, SEGMENT_RECORDS, SMALL, TIME
from lib.wait import wait_until

from cases.cli import Cli
from cases.compacted_txns import ADD_PARTITIONS_TO_TXN, END_TXN, FIND_COORDINATOR
from cases.handover import pair

CONFIG = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
BUSY = CONFIG | {"log.retention.check.interval.ms": 50, "log.initial.task.delay.ms": 0, "log.cleaner.backoff.ms": 50}
LOCAL = {"segment.bytes": SMALL["segment.bytes"], "retention.ms": -1}
END, LAST = 3 * SEGMENT_RECORDS, 2 * SEGMENT_RECORDS


def remove(broker, topic, bases, pattern="*"):
    for base in bases:
        for file in (broker.data / f"{topic}-0").glob(f"{base:020}.{pattern}"):
            file.unlink()


# By topic: what is lost, and the offsets that are left.
LOSSES = {
    "last": (lambda b, t: remove(b, t, [LAST]), range(LAST)),
    "log-file": (lambda b, t: remove(b, t, [LAST], "log"), range(LAST)),
    "emptied": (lambda b, t: b.segments(t)[-1].write_bytes(b""), range(LAST)),
    "cut": (lambda b, t: (f := b.segments(t)[-1]).write_bytes(f.read_bytes()[:-100]), range(END - 5)),
    "two": (lambda b, t: remove(b, t, [SEGMENT_RECORDS, LAST, END]), range(SEGMENT_RECORDS)),
    "all": (lambda b, t: remove(b, t, [0, SEGMENT_RECORDS, LAST]), []),
    "directory": (lambda b, t: shutil.rmtree(b.data / f"{t}-0"), []),
}


def offsets(ctx, broker, topic, *more):
    """This read ends only if the consumer gets past the gap."""
    return [int(o) for o in Cli(ctx, broker.bootstrap).text("consume", topic, "--to", "end", "-f", "%o\\n", *more, limit=LIMIT).split()]


def end_of(broker, topic, committed=False):
    with wire.Connection(broker.host, broker.port) as c:
        c.wait_for_leaders(topic, 1)
        return wait_until(lambda: (got := c.list_offset(topic, 0, wire.LATEST, committed))[0] == 0 and got, LIMIT, "the end")[2]


def commit(broker, topic, offset):
    with wire.Connection(broker.host, broker.port) as c:
        c.wait_for_coordinator("g")
        wait_until(lambda: c.commit("g", topic, offset, 1) == [0], LIMIT, "a commit")


def lose_ends(broker):
    for topic in LOSSES:
        tiering.create(broker, topic, 1, LOCAL)
        commit(broker, topic, tiering.fill(broker, topic, 3))
    broker.stop()
    for topic, (lose, _) in LOSSES.items():
        lose(broker, topic)
    broker.start()


def check_left(ctx, broker, end, when):
    for topic, (_, left) in LOSSES.items():
        same([*left, *range(END, end)], offsets(ctx, broker, topic), f"offsets of {topic} {when}")


def write(broker, topic, data=None):
    """Returns the batch's offset."""
    with wire.Connection(broker.host, broker.port) as c:
        c.wait_for_leaders(topic, 1)
        end_of(broker, topic)
        got = c.produce(topic, 0, data or batch.encode([b"new"]))
    same(0, got.error, "error of Produce")
    return got.base_offset


def write_more(broker, end):
    for topic in LOSSES:
        same(end, write(broker, topic), f"next offset of {topic}")
    return max(tiering.fill(broker, topic, 2) for topic in LOSSES)


def take_away(broker, topic, base):
    """Stops the broker, and moves the files from that offset on. Returns what moves them back."""
    broker.stop()
    home, away = broker.data / f"{topic}-0", broker.dir / f"away-{topic}"
    away.mkdir(exist_ok=True)
    for file in home.glob("[0-9]*"):
        if int(file.name[:20]) >= base:
            file.rename(away / file.name)
    return lambda: shutil.copytree(away, home, dirs_exist_ok=True)


def refused(broker, words):
    broker.spawn()
    same(1, broker.proc.wait(LIMIT), "exit status")
    broker.proc = None
    check(words in broker.log_tail(5), broker.log_tail(5))


def restarts(ctx):
    """Before and after new records. A group that had read all gets exactly the new ones."""
    broker, end = ctx.broker(CONFIG, name="restarts"), END
    lose_ends(broker)
    for _ in range(2):
        check_left(ctx, broker, end, "at first")
        for stop in (broker.kill, broker.stop):
            stop()
            broker.start()
            check_left(ctx, broker, end, f"after a {stop.__name__}")
        end = write_more(broker, end)
    same(len(LOSSES), broker.log_path.read_text().count("records are missing"), "reports of a loss")
    same(list(range(END, end)), offsets(ctx, broker, "last", "--group", "g"), "what the group reads")


def put_back(ctx):
    """The files turn up again before anything was written. The start in between has cost no record."""
    broker = ctx.broker(CONFIG, name="put-back")
    for topic in LOSSES:
        tiering.create(broker, topic, 1, LOCAL)
        tiering.fill(broker, topic, 3)
    broker.stop()
    saved = shutil.copytree(broker.data, broker.dir / "saved")
    for topic, (lose, _) in LOSSES.items():
        lose(broker, topic)
    broker.start()
    broker.stop()
    for topic in LOSSES:
        shutil.copytree(saved / f"{topic}-0", broker.data / f"{topic}-0", dirs_exist_ok=True)
    for end in (END, END + 1 + 2 * SEGMENT_RECORDS):
        broker.start()
        for topic in LOSSES:
            same(list(range(end)), offsets(ctx, broker, topic), f"offsets of {topic}")
        write_more(broker, end)
        broker.stop()
        Cli(ctx, "").run("log", "check", broker.data)


def after_a_crash(ctx):
    """The start refuses, and the operator sets the partition aside as it says. Only the journal knows the end."""
    broker = ctx.broker(CONFIG, name="crash")
    tiering.create(broker, "t", 1, LOCAL)
    tiering.fill(broker, "t", 1)
    broker.stop()
    broker.start()
    end = tiering.fill(broker, "t", 2)
    broker.kill()
    (broker.data / "t-0").rename(broker.data / "t-0.1-stray")
    for stop in (broker.kill, broker.stop):
        broker.start()
        stop()
    broker.start()
    same(end, write(broker, "t"), "next offset")


def begin_transaction(c, name):
    """Writes a segment's worth of records, and returns what ends the transaction."""
    c.call(FIND_COORDINATOR, 1, wire.string(name) + b"\1")
    _, pid, epoch = wait_until(lambda: (got := c.init_producer_id(name))[0] == 0 and got, LIMIT, "a producer id")
    who = wire.string(name) + struct.pack(">qh", pid, epoch)
    c.call(ADD_PARTITIONS_TO_TXN, 0, who + struct.pack(">i", 1) + wire.string("t") + struct.pack(">ii", 1, 0))
    data = batch.encode([name.encode().ljust(10_000)], pid=pid, epoch=epoch, sequence=0, attributes=0x10)
    same(0, c.produce_answer(c.call(wire.PRODUCE, 7, wire.string(name) + c.produce_body("t", 0, data)[2:])).error, "error of Produce")
    return lambda commits: c.call(END_TXN, 0, who + bytes([commits]))


def producers(ctx):
    """No lost batch is acknowledged as a duplicate, and a transaction that has lost its abort marker is not served."""
    broker = ctx.broker(CONFIG, name="producers")
    tiering.create(broker, "t", 1, LOCAL)
    with wire.Connection(broker.host, broker.port) as c:
        pid, epoch = c.new_producer_id()
        first, lost = (batch.encode([b"x" * n], pid=pid, epoch=epoch, sequence=i) for i, n in enumerate((10, 10_000)))
        same(0, c.produce("t", 0, first).base_offset, "first offset")
        end_transaction = begin_transaction(c, "aborted")
        same(2, c.produce("t", 0, lost).base_offset, "offset in the last segment")
        end_transaction(False)
    wait_until(lambda: end_of(broker, "t", True) == 4, LIMIT, "the marker")
    broker.stop()
    remove(broker, "t", [2])
    broker.start()
    broker.kill()
    broker.start()
    same((2, 1), (end_of(broker, "t"), end_of(broker, "t", True)), "end and last stable offset")
    same([0, 5], [write(broker, "t", b) for b in (first, lost)], "resent batches")  # a filler has offset 4
    with wire.Connection(broker.host, broker.port) as c:
        Cli(ctx, broker.bootstrap).run("transaction", "abort", "--topic", "t", "--partition", 0, "--start-offset", 1, "-y")
        begin_transaction(c, "committed")(True)
    wait_until(lambda: end_of(broker, "t", True) == 9, LIMIT, "the markers")
    same([0, 5, 7], offsets(ctx, broker, "t", "--committed"), "committed records")


def put_back_transactions(ctx):
    """One transaction has only its marker in the lost segment, and the other all its batches."""
    broker = ctx.broker(CONFIG, name="put-back-transactions")
    tiering.create(broker, "t", 1, LOCAL)
    with wire.Connection(broker.host, broker.port) as c:
        commits, aborts = begin_transaction(c, "committed"), begin_transaction(c, "aborted")
        commits(True)
        aborts(False)
    wait_until(lambda: end_of(broker, "t", True) == 4, LIMIT, "the markers")
    put = take_away(broker, "t", 1)
    (broker.dir / "away-t" / f"{4:020}.snapshot").unlink()
    for stop in (broker.kill, broker.stop):
        broker.start()
        stop()
    put()
    broker.start()
    same(4, end_of(broker, "t", True), "last stable offset")
    same([0], offsets(ctx, broker, "t", "--committed"), "committed records")


def put_back_after_cleaning(ctx):
    """Retention and compaction work on what is left meanwhile."""
    broker = ctx.broker(BUSY, name="put-back-cleaned")
    topics = {"expires": "retention.ms=3600000", "compacted": "cleanup.policy=compact"}
    now, cli = int(time.time() * 1000), Cli(ctx, broker.bootstrap)
    for topic in topics:
        tiering.create(broker, topic, 1, LOCAL | {"min.cleanable.dirty.ratio": 0})
        for i, stamp in enumerate((TIME, TIME, now, now)):
            write(broker, topic, batch.encode([(b"%d" % max(i, 1), b"x" * (10_000 if i < 3 else 10))], timestamp=stamp))
    puts = [take_away(broker, topic, 2) for topic in topics]
    broker.start()
    for topic, setting in topics.items():
        cli.run("topic", "alter", topic, setting, "-y")
    wait_until(lambda: offsets(ctx, broker, "expires") == [] and offsets(ctx, broker, "compacted")[-1:] == [1], LIMIT, "retention")
    time.sleep(1)
    broker.stop()
    for put in puts:
        put()
    broker.start()
    same([2, 3], offsets(ctx, broker, "expires"), "offsets after retention")
    for key in (b"2", b"4"):
        write(broker, "compacted", batch.encode([(key, b"x" * 10_000)], timestamp=now))
    wait_until(lambda: offsets(ctx, broker, "compacted") == [1, 3, 4, 5], LIMIT, "compaction")


def put_back_too_late(ctx):
    """After a crash the journal would delete the files, and after a write the producers' state lacks their batches."""
    broker = ctx.broker(CONFIG, name="too-late")
    tiering.create(broker, "t", 1, LOCAL)
    tiering.fill(broker, "t", 3)
    put = take_away(broker, "t", LAST)
    broker.start()
    broker.kill()
    put()
    refused(broker, "start and stop the broker")
    remove(broker, "t", [LAST])
    broker.start()
    broker.stop()
    put()
    broker.start()
    same(list(range(END)), offsets(ctx, broker, "t"), "offsets after the remedy")
    put = take_away(broker, "t", LAST)
    broker.start()
    same(END, write(broker, "t"), "next offset")
    for stop in (broker.kill, broker.stop):
        stop()
        put()
        refused(broker, "has continued without")
        remove(broker, "t", [LAST])
        broker.start()
        same([*range(LAST), END], offsets(ctx, broker, "t"), f"offsets after a {stop.__name__}")


def damage_before_the_gap(ctx):
    """The fillers for a batch that is given up reach over the skipped offsets. They are no records that were put back."""
    broker = ctx.broker(CONFIG, name="damaged")
    tiering.create(broker, "t", 1, LOCAL)
    tiering.fill(broker, "t", 3)
    take_away(broker, "t", LAST)
    broker.start()
    same(END, write(broker, "t"), "next offset")
    broker.stop()
    file = broker.segments("t")[-2]
    file.write_bytes(file.read_bytes()[:-100])
    broker.start()
    advice = wait_until(lambda: re.findall(r"sluice.damage.give.up=[\d:-]+", broker.log_path.read_text()), LIMIT, "the advice")
    Cli(ctx, broker.bootstrap).run("topic", "alter", "t", advice[-1], "-y")
    wait_until(lambda: "were given up" in broker.log_path.read_text(), LIMIT, "the repair")
    broker.stop()
    broker.start()
    same([*range(LAST - 5), END], offsets(ctx, broker, "t"), "offsets")


def first_write_refused(ctx):
    """A consumer at the old end keeps its position, and one that reads to the end finishes though no record follows the gap."""
    broker = ctx.broker(CONFIG, name="refused")
    tiering.create(broker, "t", 1, LOCAL)
    tiering.fill(broker, "t", 3)
    take_away(broker, "t", LAST)
    broker.start()
    end_of(broker, "t")
    with wire.Connection(broker.host, broker.port) as c:
        same([0, 1], [c.fetch("t", 0, offset).error for offset in (END, END + 1)], "errors of Fetch")
        check(c.produce("t", 0, batch.encode([b"x"])[:-1] + b"\1").error, "a damaged batch is accepted")
    for _ in range(2):
        same(list(range(LAST)), offsets(ctx, broker, "t"), "offsets")
        broker.stop()
        broker.start()
    check(write(broker, "t") >= END, "an offset is given out again")


def group_offsets(ctx):
    """The coordinator loads a log that ends with the gap."""
    broker = ctx.broker(CONFIG, name="offsets")
    tiering.create(broker, "t", 1, LOCAL)
    commit(broker, "t", 1)
    broker.stop()
    file = broker.segments("__consumer_offsets")[-1]
    older = file.read_bytes()
    broker.start()
    commit(broker, "t", 2)
    broker.stop()
    file.write_bytes(older)
    for expected in (1, 2):
        broker.start()
        with wire.Connection(broker.host, broker.port) as c:
            c.wait_for_coordinator("g")
            wait_until(lambda c=c: c.committed("g", "t", 1)[1] == 0, LIMIT, "the coordinator")
            same([expected], c.committed("g", "t", 1)[0], "committed offset")
        commit(broker, "t", 2)
        broker.kill()


def tiered(ctx):
    """The only local segment is lost. The remote records stay readable, and uploads go on across the gap."""
    broker = ctx.broker(tiering.config(tiering.Directory(ctx.tmp / "tiered-store")), name="tiered")
    tiering.create(broker, "t")
    tiering.fill(broker, "t", 3)
    tiering.wait_remote(broker, "t")
    broker.stop()
    same([LAST], tiering.segments(broker, "t"), "local segments")
    remove(broker, "t", [LAST])
    broker.start()
    same(list(range(LAST)), offsets(ctx, broker, "t"), "offsets")
    same(END, write(broker, "t"), "next offset")
    end = tiering.fill(broker, "t", 3)
    tiering.wait_remote(broker, "t")
    broker.kill()
    broker.start()
    same([*range(LAST), *range(END, end)], offsets(ctx, broker, "t"), "offsets from the store")


def tiered_several(ctx):
    """All local segments are lost. One log goes on where the store ends, and the other has never had a record only there."""
    broker = ctx.broker(tiering.config(store := tiering.Directory(ctx.tmp / "several-store")), name="several")
    left = {"trimmed": range(LAST), "whole": []}
    for topic, keeps in (("trimmed", 20_000), ("whole", -2)):
        tiering.create(broker, topic, 1, SMALL | {"local.retention.bytes": keeps})
        tiering.fill(broker, topic, 3)
        wait_until(lambda t=topic: len(tiering.objects(store, t)) == 2, LIMIT, "the uploads")
    wait_until(lambda: tiering.segments(broker, "trimmed") == [SEGMENT_RECORDS, LAST], LIMIT, "local retention")
    for topic in left:
        take_away(broker, topic, 0)
    for stop in (broker.kill, broker.stop):
        broker.start()
        same(list(range(LAST)), offsets(ctx, broker, "trimmed"), "offsets")
        stop()
    broker.start()
    for topic in left:
        same(END, write(broker, topic), f"next offset of {topic}")
        end = tiering.fill(broker, topic, 3)
        wait_until(lambda t=topic: any(tiering.span(k)[1] > END for k in tiering.objects(store, t)), LIMIT, f"an upload of {topic}")
    broker.kill()
    broker.start()
    for topic, old in left.items():
        same([*old, *range(END, end)], offsets(ctx, broker, topic), f"offsets of {topic}")


def under_kafka(ctx):
    ours, kafka = pair(ctx, "kafka", (ctx.kind, "upstream"), CONFIG)
    kafka.config["broker.session.timeout.ms"] = 9000  # With less, a busy machine fences Kafka's broker, which then logs an error.
    ours.start()
    lose_ends(ours)
    end = write_more(ours, END)
    ours.stop()
    kafka.start()
    check_left(ctx, kafka, end, "under Kafka")
    end = write_more(kafka, end)
    kafka.kill()
    for broker in (kafka, ours):
        broker.start()
        check_left(ctx, broker, end, f"after Kafka's crash, under {broker.kind}")
        broker.stop()
    check("ERROR" not in kafka.log_path.read_text(), kafka.log_tail())


def run(ctx):
    if not ctx.upstream:
        losses = [restarts, after_a_crash, first_write_refused, producers, group_offsets, tiered, tiered_several]
        returns = [put_back, put_back_transactions, put_back_after_cleaning, put_back_too_late, damage_before_the_gap]
        tiering.run_all(ctx, "lost_ends", losses + returns, [under_kafka])
