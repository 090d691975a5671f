"""librdkafka aborts before it has a batch's response, and gives that batch's sequences to its next transaction."""

import contextlib
import socket
import struct
import threading

from lib import batch, drivers, wire
from lib.relay import Relay
from lib.results import check, same
from lib.wait import free_port

TOPIC, END_TXN, CONTROL, PATIENCE = "t", 26, 0x20, 120
LOST = 3  # batches of one record


class LossyRelay(Relay):
    """Until the first EndTxn it drops the response to each Produce. The LOST-th breaks the connection.

    librdkafka's abort hangs if a batch in flight fails during it. So `lost` is set when the client connects again, and has therefore
    taken its batches back. That connection waits for the EndTxn, so that they are not sent again.
    """

    def __init__(self, port, to):
        self.lost, self.doomed, self.dropped = threading.Event(), set(), 0
        self.ended = threading.Event()
        super().__init__(port, to)

    def copy(self, source, target, requests):
        if requests and self.dropped >= LOST:
            self.lost.set()
            self.ended.wait(PATIENCE)
        with contextlib.suppress(OSError):
            while len(size := source.recv(4, socket.MSG_WAITALL)) == 4:
                frame = source.recv(struct.unpack(">i", size)[0], socket.MSG_WAITALL)
                if requests:
                    self.apis.add(api := int.from_bytes(frame[:2], "big"))
                    if api == END_TXN:
                        self.ended.set()
                    if api == wire.PRODUCE and not self.ended.is_set():
                        self.doomed.add((target, frame[4:8]))
                elif (source, frame[:4]) in self.doomed:
                    self.dropped += 1
                    if self.dropped < LOST:
                        continue
                    break
                target.sendall(size + frame)
        for end in (source, target):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)


def stored_values(broker):
    with wire.Connection(broker.host, broker.port) as c:
        found = batch.batches(c.fetch(TOPIC, 0, 0).records)
    return [r.value.decode() for b, raw in found if not b.attributes & CONTROL for r in batch.decode_records(b, raw)]


def next_transaction(ctx):
    """No transaction commits without its record, and the same producer goes on."""
    port, values = free_port(), [f"next-{i}" for i in range(LOST + 2)]
    broker = ctx.broker({"advertised.listeners": f"PLAINTEXT://127.0.0.1:{port}"})
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic(TOPIC, 1), "error of CreateTopics")
        c.wait_for_leaders(TOPIC, 1)
    client = drivers.python(ctx.deps, "transactions", ctx.tmp / "librdkafka.log")
    with contextlib.closing(LossyRelay(port, broker.port)) as relay, contextlib.closing(client):
        client.call("send_unflushed", bootstrap=relay.address, topic=TOPIC, values=["aborted"] * LOST)
        check(relay.lost.wait(PATIENCE), "the first batches never got their responses")
        committed = client.call("abort_and_go_on", topic=TOPIC, values=values)["committed"]
    same(["aborted"] * LOST + committed, stored_values(broker), "the aborted records, and those of the committed transactions")
    same(values[LOST:], committed, "committed after one refusal for each lost response")
    broker.stop()


def run(ctx):
    if not ctx.upstream:  # Kafka commits those transactions without their records
        ctx.results.run("aborted_batches/next-transaction", lambda: next_transaction(ctx), ctx.logs)
