"""What the archive `*-producers-*` holds: so many idempotent producers that the checkpoint has them in a producer file."""

from . import batch, golden, wire
from .results import same
from .wait import wait_until

CONFIG = golden.CONFIG | {"sluice.reactors": 1, "sluice.direct.min.bytes": 0}
PRODUCERS = 500
# (producer id, sequence) of each record: in the file's first part, appended to the file, and only in the journal.
ROUNDS = [[(pid, sequence) for pid in range(0, PRODUCERS, step)] for sequence, step in enumerate((1, 5, 50))]


def send(c, pid, sequence):
    response = c.produce("many", 0, batch.encode([b"%d/%d" % (pid, sequence)], pid=pid, epoch=0, sequence=sequence))
    same(0, response.error, f"error of producer {pid}")
    return response.base_offset


def fill(broker):
    with wire.Connection(broker.host, broker.port) as c:
        for topic in ("many", "filler"):
            same(0, c.create_topic(topic, 1), "error of CreateTopics")
            c.wait_for_leaders(topic, 1)
        filler = batch.encode([bytes(40_000)])
        for records in ROUNDS:
            for _ in range(90 if records is not ROUNDS[0] else 0):  # more than the journal holds
                same(0, c.produce("filler", 0, filler).error, "error of the filler")
            for record in records:
                send(c, *record)
    wait_until(lambda: list(broker.data.glob("sluice.journal.d/*.producers")), 60, "a producer file")


def verify_records(broker):
    with wire.Connection(broker.host, broker.port) as c:
        c.wait_for_leaders("many", 1)
        got = [r.value for head, raw in batch.batches(c.fetch("many", 0, 0).records) for r in batch.decode_records(head, raw)]
        same([b"%d/%d" % record for records in ROUNDS for record in records], got, "records")


def verify(broker):
    """Each producer's last batch is recognized as a duplicate."""
    records = [record for records in ROUNDS for record in records]
    last = {pid: (sequence, offset) for offset, (pid, sequence) in enumerate(records)}
    with wire.Connection(broker.host, broker.port) as c:
        c.wait_for_leaders("many", 1)
        for pid, (sequence, offset) in last.items():
            same(offset, send(c, pid, sequence), f"offset of producer {pid}'s last batch")
    verify_records(broker)
