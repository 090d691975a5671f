"""What the archives `*-compacting-*` hold: a table with aborted transactions, whose broker was killed inside a swap of its compaction."""

import os
import signal
import struct
import time

from . import batch, golden, wire
from .results import check, same
from .wait import wait_until

CONFIG = golden.CONFIG | {"sluice.reactors": 1, "log.cleaner.backoff.ms": 100, "transaction.state.log.num.partitions": 1}
TOPIC, TRANSACTIONS, BATCHES = "table", 150, 3
ADD_PARTITIONS_TO_TXN, END_TXN, TRANSACTIONAL, CONTROL = 24, 26, 0x10, 0x20


def records(txn, i):
    value = b"%d/%d/" % (txn, i) + bytes(300)
    return [(b"%d/%d" % (txn, i), value), (b"recurring", value)]


def commits(txn):
    return txn % 3 == 0


def write(c):
    def begin():
        error, *producer = c.init_producer_id("golden")
        return not error and producer

    def call(key, body):  # the previous transaction may still be ending
        wait_until(lambda: not any(c.call(key, 1, me + body).data[-2:]), 60, f"a response to API {key} without an error")

    c.call(10, 1, wire.string("golden") + b"\1")  # FindCoordinator creates the coordinator's topic
    pid, epoch = wait_until(begin, 60, "a transactional producer")
    me = wire.string("golden") + struct.pack(">qh", pid, epoch)
    for txn in range(TRANSACTIONS):
        call(ADD_PARTITIONS_TO_TXN, struct.pack(">i", 1) + wire.string(TOPIC) + struct.pack(">ii", 1, 0))
        for i in range(BATCHES):
            raw = batch.encode(records(txn, i), pid=pid, epoch=epoch, sequence=2 * (txn * BATCHES + i), attributes=TRANSACTIONAL)
            body = wire.string("golden") + c.produce_body(TOPIC, 0, raw)[2:]
            same(0, c.produce_answer(c.call(wire.PRODUCE, 7, body)).error, "error of Produce")
        call(END_TXN, bytes([commits(txn)]))


def fill(broker):
    def swaps():
        return [name for name in os.listdir(broker.data / f"{TOPIC}-0") if name.endswith(".swap") and int(name[:20]) > 200]

    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic(TOPIC, 1, {"segment.bytes": "5000"}), "error of CreateTopics")
        c.wait_for_leaders(TOPIC, 1)
        write(c)
        same(0, c.alter_config(TOPIC, {"cleanup.policy": "compact", "segment.bytes": 12000}), "error of AlterConfigs")
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        if swaps():
            os.kill(broker.pid, signal.SIGSTOP)
            time.sleep(0.5)  # a rename may be in flight
            if swaps():
                break
            os.kill(broker.pid, signal.SIGCONT)
    broker.kill()
    check(swaps(), "the broker was not killed inside a swap")


def fetch_committed(c, offset):
    """The aborted transactions' first offsets, and the batches."""
    body = bytearray(c.fetch_body(TOPIC, 0, offset, 500, 1, 1 << 22))
    body[16] = 1  # the isolation level
    r = c.call(wire.FETCH, 11, bytes(body))
    r.take(14)
    r.string()
    r.take(8)
    same(0, r.num("h"), "error of Fetch")
    r.take(24)
    aborted = r.array(lambda: (r.num("q"), r.num("q"))[1])
    r.num("i")
    return sorted(aborted or []), list(batch.batches(r.blob()))


def verify(broker):
    """A read_committed consumer ends up with the committed records, and sees no others."""
    want = [record for txn in filter(commits, range(TRANSACTIONS)) for i in range(BATCHES) for record in records(txn, i)]
    got, offset = [], 0
    with wire.Connection(broker.host, broker.port) as c:
        c.wait_for_leaders(TOPIC, 1)
        while offset < (TRANSACTIONS - 1) * (2 * BATCHES + 1):  # the last marker may not have been written
            aborted, batches = fetch_committed(c, offset)
            check(batches, f"no batch at offset {offset}")
            skips = False
            for head, raw in batches:
                offset = head.base_offset + head.last_delta + 1
                while aborted and aborted[0] < offset:
                    skips = aborted.pop(0) >= 0
                if head.attributes & CONTROL:
                    skips = False
                elif not skips:
                    got += [(r.key, r.value) for r in batch.decode_records(head, raw)]
    same(dict(want), dict(got), "the table")
    check(set(got) <= set(want), "an aborted record is visible")
