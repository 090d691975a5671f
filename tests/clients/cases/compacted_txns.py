"""A table begins inside a transaction. Compaction removes its marker, while the first producer snapshot still lists it as open."""

import struct
import time

from lib import batch, wire
from lib.results import check, same
from lib.tiering import metric
from lib.wait import free_port, wait_until

from cases.cli import Cli

FIND_COORDINATOR, ADD_PARTITIONS_TO_TXN, END_TXN = 10, 24, 26
TABLE = {"cleanup.policy": "compact,delete", "segment.ms": 1, "delete.retention.ms": 0, "min.cleanable.dirty.ratio": 0}


def transaction(c, name, commit, records=1):
    """Its records and its marker each begin a segment."""
    c.call(FIND_COORDINATOR, 1, wire.string(name) + b"\1")
    _, pid, epoch = wait_until(lambda: (got := c.init_producer_id(name))[0] == 0 and got, 30, "a producer id")
    who = wire.string(name) + struct.pack(">qh", pid, epoch)
    c.call(ADD_PARTITIONS_TO_TXN, 0, who + struct.pack(">i", 1) + wire.string("t") + struct.pack(">ii", 1, 0))
    for n in range(records):
        time.sleep(0.01)
        data = batch.encode([(b"key", b"value")], pid=pid, epoch=epoch, sequence=n, attributes=0x10)
        body = wire.string(name) + c.produce_body("t", 0, data)[2:]
        same(0, c.produce_answer(c.call(wire.PRODUCE, 7, body)).error, "error of Produce")
    time.sleep(0.01)
    c.call(END_TXN, 0, who + bytes([commit]))
    wait_until(lambda: c.list_offset("t", 0, wire.LATEST) == c.list_offset("t", 0, wire.LATEST, True), 30, "the last stable offset")
    return pid


def abort_and_compact(broker, rounds):
    with wire.Connection(broker.host, broker.port) as c:
        c.wait_for_leaders("t", 1)
        for n in range(rounds):
            passes = metric(broker, "sluice_compactions_total")
            transaction(c, f"aborts-{n}", False)
            wait_until(lambda before=passes: metric(broker, "sluice_compactions_total") > before, 30, "a pass of compaction")


def remove_first_segment(ctx, broker):
    Cli(ctx, broker.bootstrap).run("topic", "trim", "t", "--before", 1, "-y")
    wait_until(lambda: int(broker.segments("t")[0].stem) == 1, 30, "the first segment to go")


def stopped_with_table(ctx, name):
    config = {"log.cleaner.backoff.ms": 20, "log.retention.check.interval.ms": 50, "transaction.state.log.num.partitions": 1}
    broker = ctx.broker(config | {"sluice.metrics.listener": f"127.0.0.1:{free_port()}"}, name=name)
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic("t", 1, TABLE | {"cleanup.policy": "delete"}), "error of CreateTopics")
        c.wait_for_leaders("t", 1)
        pid = transaction(c, "commits", True)
        remove_first_segment(ctx, broker)
        same(0, c.alter_config("t", TABLE), "error of AlterConfigs")
    abort_and_compact(broker, 6)
    broker.stop()
    check(all(h.pid != pid for path in broker.segments("t") for h, _ in batch.batches(path.read_bytes())), "the marker is still there")
    return broker


def log_check(ctx):
    Cli(ctx, "").run("log", "check", stopped_with_table(ctx, "check").data)


def restart(ctx):
    broker = stopped_with_table(ctx, "restart")
    broker.start()
    abort_and_compact(broker, 3)
    check("is corrected" not in broker.log_path.read_text(), "a sound transaction index was corrected")


def start_unclean(broker):
    """As after a crash of Kafka without a recovery point, or with a journal that was given up: the start reads the whole log."""
    for name in (".kafka_cleanshutdown", "recovery-point-offset-checkpoint"):
        (broker.data / name).unlink()
    max(broker.data.glob("t-0/*.snapshot")).unlink()  # the shutdown wrote it
    broker.start()


def recovery(ctx):
    broker = stopped_with_table(ctx, "recovery")
    start_unclean(broker)
    abort_and_compact(broker, 3)


def damaged_snapshots(ctx):
    broker = stopped_with_table(ctx, "snapshots")
    for path in sorted(broker.data.glob("t-0/*.snapshot"))[1:]:
        path.write_bytes(path.read_bytes()[:-1])
    broker.start()
    abort_and_compact(broker, 3)


def lost_marker(ctx):
    """Compaction removes a marker only after its records. If they are there, a later snapshot does not say how they ended."""
    broker = ctx.broker({"log.retention.check.interval.ms": 50, "transaction.state.log.num.partitions": 1}, name="lost")
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic("t", 1, {"segment.ms": 1}), "error of CreateTopics")
        c.wait_for_leaders("t", 1)
        transaction(c, "aborts", False, records=2)
        transaction(c, "commits", True)
    remove_first_segment(ctx, broker)
    broker.stop()
    for path in broker.data.glob(f"t-0/{2:020}.*"):
        path.unlink()
    start_unclean(broker)
    with wire.Connection(broker.host, broker.port) as c:
        c.wait_for_leaders("t", 1)
        same((5, 1), tuple(c.list_offset("t", 0, wire.LATEST, stable)[2] for stable in (False, True)), "end and last stable offset")


def run(ctx):
    for test in () if ctx.upstream else (log_check, restart, recovery, damaged_snapshots, lost_marker):
        ctx.results.run(f"compacted_txns/{test.__name__.replace('_', '-')}", lambda test=test: test(ctx), ctx.logs)
