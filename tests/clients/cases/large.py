"""max.message.bytes is the limit on every machine: a batch larger than a core's share of memory, or than a journal file."""

import concurrent.futures
import functools
import itertools
import os
import random
import time

from lib import batch, wire
from lib.results import check, same

TOPIC = "large"
MB = 1 << 20
# As little memory as may be set, in two halves or more: what 64 cores have of the default.
LITTLE = {"sluice.pool.bytes": str(16 * MB), "sluice.journal.file.bytes": str(8 * MB)}


def read_whole(c, offset, raw):
    f = c.fetch(TOPIC, 0, offset, max_wait_ms=1000, max_bytes=MB)
    same(0, f.error, f"error of Fetch at {offset}")
    check(len(f.records) >= len(raw), f"{len(f.records)} bytes at {offset} of a batch of {len(raw)}")
    check(f.records[21 : len(raw)] == raw[21:], f"bytes at {offset} differ")


def large(ctx, broker):
    sizes = (10 * MB, 100, 20 * MB, 3 * MB, 10 * MB) if ctx.long else (10 * MB, 100)
    sent = [batch.encode([bytes([65 + i]) * size]) for i, size in enumerate(sizes)]
    broker.start()
    with wire.Connection(broker.host, broker.port, timeout=60) as c:
        same(0, c.create_topic(TOPIC, 1, {"max.message.bytes": 64 * MB}), "error of CreateTopics")
        c.wait_for_leaders(TOPIC, 1)
        for i, raw in enumerate(sent):
            answer = c.produce(TOPIC, 0, raw)
            same((0, i), (answer.error, answer.base_offset), "Produce's error and offset")
    for end in (broker.kill, broker.stop):
        with wire.Connection(broker.host, broker.port, timeout=60) as c:
            c.wait_for_leaders(TOPIC, 1)
            for i, raw in enumerate(sent):
                read_whole(c, i, raw)
        end()
        broker.start()


def rejected_rounds(broker, seed, partition, pauses):
    """One connection: batches that the topic takes and that it rejects, in pieces and with pauses, one or two in flight."""
    rng, offset = random.Random(f"{seed}/{partition}"), 0
    sizes = (1, 1, 1, 19000, 33000, 70000, 300000, 1100000, 1100000, 2200000)
    with wire.Connection(broker.host, broker.port, timeout=60) as c:
        for _ in range(12):
            chosen = [rng.choice(sizes) for _ in range(rng.randint(1, 2))]
            data = b"".join(c.frame(wire.PRODUCE, 7, c.produce_body("small", partition, filler(size))) for size in chosen)
            places = [rng.randrange(len(data)), rng.randrange(len(data)), rng.randint(1, 5), len(data) - rng.randint(1, 5)]
            cuts = rng.sample(places, rng.randrange(4))
            for begin, end in itertools.pairwise([0, *sorted(cuts), len(data)]):
                time.sleep(rng.choice(pauses))
                c.sock.sendall(data[begin:end])
            for size in chosen:
                got = c.produce_answer(c.receive())
                want = (0, offset) if size < 20000 else (wire.MESSAGE_TOO_LARGE, -1)
                same(want, (got.error, got.base_offset), f"seed {seed}, partition {partition}: error and offset of {size} bytes")
                offset += not got.error


@functools.cache
def filler(size):
    return batch.encode([b"x" * size])


def after_a_rejection(broker, long):
    """A connection goes on after a rejected batch. After more than a second of silence the broker receives in another way."""
    seed, connections = os.environ.get("SLUICE_TEST_SEED", "1"), 64 if long else 8
    pauses = (0, 0, 0, 0.0002, 0.001, 0.005) * 3 + (1.1, 2.1) * long
    with wire.Connection(broker.host, broker.port, timeout=60) as c:
        same(0, c.create_topic("small", connections, {"max.message.bytes": 20000}), "error of CreateTopics")
        c.wait_for_leaders("small", connections)
    with concurrent.futures.ThreadPoolExecutor(connections) as pool:
        list(pool.map(lambda partition: rejected_rounds(broker, seed, partition, pauses), range(connections)))


def run(ctx):
    config = {} if ctx.upstream else LITTLE
    broker = ctx.broker(config, start=False)
    ctx.results.run("large/batches-beyond-a-share", lambda: large(ctx, broker), ctx.logs)
    ctx.results.run("large/after-a-rejection", lambda: after_a_rejection(broker, False), ctx.logs)
    if ctx.long:  # with little memory, one that pauses for seconds within a request is closed for the others' sake
        roomy = ctx.broker({}, "default-memory")
        ctx.results.run("large/after-a-rejection-and-pauses", lambda: after_a_rejection(roomy, True), ctx.logs)
