"""A standalone broker's partition loses its last records while the broker is down. None of their offsets is given out again."""

import shutil
import struct

from lib import batch, tiering, wire
from lib.results import check, same
from lib.tiering import LIMIT, SEGMENT_RECORDS, SMALL
from lib.wait import wait_until

from cases.cli import Cli
from cases.compacted_txns import ADD_PARTITIONS_TO_TXN, END_TXN, FIND_COORDINATOR
from cases.handover import pair

CONFIG = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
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
        same(end, end_of(broker, topic), f"end of {topic} {when}")
        same([*left, *range(END, end)], offsets(ctx, broker, topic), f"offsets of {topic} {when}")


def write_more(broker):
    return max(tiering.fill(broker, topic, 2) for topic in LOSSES)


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
        end = write_more(broker)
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
    for end in (END, END + 2 * SEGMENT_RECORDS):
        broker.start()
        for topic in LOSSES:
            same(list(range(end)), offsets(ctx, broker, topic), f"offsets of {topic}")
        write_more(broker)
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
        same(end, end_of(broker, "t"), "end")
        stop()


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
    same((4, 1), (end_of(broker, "t"), end_of(broker, "t", True)), "end and last stable offset")
    with wire.Connection(broker.host, broker.port) as c:
        same([(0, 0), (0, 4)], [((got := c.produce("t", 0, b)).error, got.base_offset) for b in (first, lost)], "resent batches")
        Cli(ctx, broker.bootstrap).run("transaction", "abort", "--topic", "t", "--partition", 0, "--start-offset", 1, "-y")
        begin_transaction(c, "committed")(True)
    wait_until(lambda: end_of(broker, "t", True) == 8, LIMIT, "the markers")
    same([0, 4, 6], offsets(ctx, broker, "t", "--committed"), "committed records")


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
    same(END, end_of(broker, "t"), "end")
    same(list(range(LAST)), offsets(ctx, broker, "t"), "offsets")
    end = tiering.fill(broker, "t", 3)
    tiering.wait_remote(broker, "t")
    broker.kill()
    broker.start()
    same([*range(LAST), *range(END, end)], offsets(ctx, broker, "t"), "offsets from the store")


def under_kafka(ctx):
    ours, kafka = pair(ctx, "kafka", (ctx.kind, "upstream"), CONFIG)
    ours.start()
    lose_ends(ours)
    ours.stop()
    kafka.start()
    check_left(ctx, kafka, END, "under Kafka")
    end = write_more(kafka)
    kafka.kill()
    for broker in (kafka, ours):
        broker.start()
        check_left(ctx, broker, end, f"after Kafka's crash, under {broker.kind}")
        broker.stop()
    check("ERROR" not in kafka.log_path.read_text(), kafka.log_tail())


def run(ctx):
    if not ctx.upstream:
        tiering.run_all(ctx, "lost_ends", [restarts, put_back, after_a_crash, producers, group_offsets, tiered], [under_kafka])
