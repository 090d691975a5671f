"""What the archives `*-tiered-*` hold: a tiered topic, and the store that a standalone broker has by default."""

import base64
import contextlib

from . import batch, old_clients, tiering, wire
from .golden import CONFIG as SMALL
from .results import check, same
from .spec import Apis, Caller
from .wait import wait_until

CONFIG = SMALL | tiering.CONFIG
TOPIC, START, ABORTED, END = "tiered", 20, 45, 108  # START lies inside an object, and the aborted transaction has two records


def fill(broker):
    """In two epochs."""
    apis = Apis(broker.deps / "jars")
    tiering.create(broker, TOPIC)
    tiering.fill(broker, TOPIC, 3)
    old_clients.write_transaction(broker, apis, TOPIC, "aborted", [tiering.value(ABORTED + i) for i in range(2)], commit=False)
    broker.stop()
    broker.start()
    same(END, tiering.fill(broker, TOPIC, 4), "end of the log")
    tiering.wait_remote(broker, TOPIC)
    with contextlib.closing(Caller(apis, broker.host, broker.port)) as caller:
        request = {"Topics": [{"Name": TOPIC, "Partitions": [{"Offset": START}]}], "TimeoutMs": 50_000}
        same(START, caller.call("DeleteRecords", 2, request)["Topics"][0]["Partitions"][0]["LowWatermark"], "log start")
    store = tiering.Directory(broker.data / "sluice.tier.d/store")
    wait_until(lambda: tiering.span(tiering.objects(store, TOPIC)[0])[0] > 0, tiering.LIMIT, "the first object to be deleted")


def verify(broker):
    with wire.Connection(broker.host, broker.port) as c:
        c.wait_for_leaders(TOPIC, 1)
    with contextlib.closing(Caller(Apis(broker.deps / "jars"), broker.host, broker.port)) as caller:
        start, local, end, later = (tiering.list_offset(caller, TOPIC, 0, t) for t in (-2, tiering.EARLIEST_LOCAL, -1, tiering.TIME + 28))
        same((START, END, 30), (start["Offset"], end["Offset"], later["Offset"]), "start, end and an offset by time")
        check(local["Offset"] > 80 and 0 <= start["LeaderEpoch"] < local["LeaderEpoch"], f"starts and their epochs: {start}, {local}")
        values, aborted, offset = {}, set(), START
        while offset < END:
            topics = [{"Topic": TOPIC, "Partitions": [{"FetchOffset": offset, "PartitionMaxBytes": 1 << 20}]}]
            got = caller.call("Fetch", 12, {"IsolationLevel": 1, "Topics": topics})["Responses"][0]["Partitions"][0]
            same(0, got["ErrorCode"], "error of Fetch")
            aborted |= {a["FirstOffset"] for a in got["AbortedTransactions"] or ()}
            for header, raw in batch.batches(base64.b64decode(got["Records"] or "")):
                values |= {} if header.attributes & 32 else {r.offset: r.value for r in batch.decode_records(header, raw)}
                offset = header.base_offset + header.last_delta + 1
    same({ABORTED}, aborted, "aborted transactions")
    check(values == {o: tiering.value(o) for o in range(START, END) if o != ABORTED + 2}, f"other records, at {sorted(values)}")
