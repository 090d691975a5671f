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


def transaction(c, name, commit):
    """Its record and its marker each begin a segment."""
    c.call(FIND_COORDINATOR, 1, wire.string(name) + b"\1")
    _, pid, epoch = wait_until(lambda: (got := c.init_producer_id(name))[0] == 0 and got, 30, "a producer id")
    who = wire.string(name) + struct.pack(">qh", pid, epoch)
    c.call(ADD_PARTITIONS_TO_TXN, 0, who + struct.pack(">i", 1) + wire.string("t") + struct.pack(">ii", 1, 0))
    time.sleep(0.01)
    data = batch.encode([(b"key", b"value")], pid=pid, epoch=epoch, sequence=0, attributes=0x10)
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


def stopped_with_table(ctx, name):
    config = {"log.cleaner.backoff.ms": 20, "log.retention.check.interval.ms": 50, "transaction.state.log.num.partitions": 1}
    broker = ctx.broker(config | {"sluice.metrics.listener": f"127.0.0.1:{free_port()}"}, name=name)
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic("t", 1, TABLE | {"cleanup.policy": "delete"}), "error of CreateTopics")
        c.wait_for_leaders("t", 1)
        pid = transaction(c, "commits", True)
        Cli(ctx, broker.bootstrap).run("topic", "trim", "t", "--before", 1, "-y")
        wait_until(lambda: int(broker.segments("t")[0].stem) == 1, 30, "the first segment to go")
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


def recovery(ctx):
    """As after a crash of Kafka without a recovery point, or with a journal that was given up: the start reads the whole log."""
    broker = stopped_with_table(ctx, "recovery")
    for name in (".kafka_cleanshutdown", "recovery-point-offset-checkpoint"):
        (broker.data / name).unlink()
    max(broker.data.glob("t-0/*.snapshot")).unlink()  # the shutdown wrote it
    broker.start()
    abort_and_compact(broker, 3)


def run(ctx):
    for test in () if ctx.upstream else (log_check, restart, recovery):
        ctx.results.run(f"compacted_txns/{test.__name__.replace('_', '-')}", lambda test=test: test(ctx), ctx.logs)
