"""A remote store that refuses, hangs, or has lost records: the log names the cause, nothing local goes, no consumer skips records,
and producers go on. On a directory, the mock S3 server and MinIO; most with --long."""

import concurrent.futures
import contextlib
import subprocess
import threading

from lib import batch, tiering, wire
from lib.results import check, same
from lib.spec import Apis, Caller
from lib.threads import fused
from lib.tiering import LIMIT, SEGMENT_RECORDS, STORAGE_ERROR
from lib.wait import wait_until

SEGMENTS = 5
SLOW_STOP = 40  # seconds; a stop that waited for the store would take a minute


class Reader:
    """librdkafka with its default settings, which would go on at the end of the log if it were told that an offset is out of range."""

    def __init__(self, ctx, broker, topic):
        self.out = ctx.tmp / f"{broker.dir.name}-{topic}.out"
        command = ["kcat", "-b", broker.bootstrap, "-C", "-t", topic, "-o", "beginning", "-E", "-u", "-q"]
        with open(self.out, "wb") as out, open(ctx.tmp / "kcat.log", "ab") as log:
            self.proc = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=log)

    def close(self):
        self.proc.kill()
        self.proc.wait()

    def has(self, end):
        """Waits until it has read the records below `end`, and no others."""
        wait_until(lambda: self.out.read_bytes().count(b"\n") >= end, LIMIT, f"{end} records in {self.out.name}", step=0.05)
        got = self.out.read_bytes().splitlines()
        check([tiering.value(o) for o in range(end)] == got, f"it has read {[int(v.split()[1]) for v in got]}, not up to {end}")


def reports(broker, *words):
    """Waits for a warning or an error that has all these words."""

    def found():
        lines = broker.log_path.read_text(errors="replace").rpartition("--- start")[2].splitlines()
        return any(line.split()[1:2] in (["WARN"], ["ERROR"]) and all(w in line for w in words) for line in lines)

    wait_until(found, LIMIT, f"a message with {words}", step=0.05)


def tiered(broker, topic):
    tiering.create(broker, topic)
    end = tiering.fill(broker, topic, SEGMENTS)
    tiering.wait_remote(broker, topic)
    return end


def stops_soon(ctx, broker):
    seconds = broker.stop()
    check(seconds < SLOW_STOP, f"the stop took {seconds:.0f} s")
    ctx.results.say(f"      {broker.dir.name}: the stop took {seconds:.1f} s")


def outage(ctx, name, store, broken, words):
    """`broken(broker)`: a context in which the store is of no use to the broker, from its next start on."""
    broker = ctx.broker(tiering.config(store), name)
    tiered(broker, "orders")
    (local,) = tiering.segments(broker, "orders")
    broker.stop()
    with contextlib.ExitStack() as stack:
        with broken(broker):
            broker.start()
            reader = stack.enter_context(contextlib.closing(Reader(ctx, broker, "orders")))
            end = tiering.fill(broker, "orders", 3)
            reports(broker, *words)
            with wire.Connection(broker.host, broker.port) as c:
                got = c.fetch("orders", 0, 0)
                check(got.error in (wire.NONE, STORAGE_ERROR) and not got.records, f"a remote fetch got {got}")
                same(0, c.list_offset("orders", 0, wire.EARLIEST)[2], "log start")
                same(local, next(batch.batches(c.fetch("orders", 0, local).records))[0].base_offset, "offset of a local fetch")
            wait_until(lambda: tiering.metric(broker, "sluice_tier_upload_lag_bytes"), LIMIT, "a lag of uploads")
            stops_soon(ctx, broker)
            same(list(range(local, end, SEGMENT_RECORDS)), tiering.segments(broker, "orders"), "local segments")
            reader.has(0)
        broker.start()
        reader.has(end)
    tiering.wait_remote(broker, "orders")
    broker.stop()


def setting(key, change):
    @contextlib.contextmanager
    def broken(broker):
        right = broker.config[key]
        broker.config[key] = change(right)
        yield
        broker.config[key] = right

    return broken


def wrong_key(ctx, name, store):
    outage(ctx, name, store, setting("sluice.tier.s3.secret.key", lambda key: f"{key}x"), ["the secret key is wrong"])


def missing_bucket(ctx, name, store):
    outage(ctx, name, store, setting("sluice.tier.url", lambda _: "s3://absent"), ["absent", "the bucket does not exist"])


def missing_directory(ctx, name, store):
    absent = ctx.tmp / "unmounted"
    outage(ctx, name, store, setting("sluice.tier.url", lambda _: f"file://{absent}"), [str(absent), "does not exist"])
    check(not absent.exists(), "the broker has created it")


def hanging(ctx, name, store):
    outage(ctx, name, store, lambda _: tiering.frozen(store), ["timeout", "no response"])


def hanging_upload(ctx, name, store):
    """The store lists and reads, but takes only the first bytes of an object."""
    broker = ctx.broker(tiering.config(store), name)
    tiered(broker, "orders")
    (local,) = tiering.segments(broker, "orders")
    hang = store.hang(op="put", after_bytes=100)
    end = tiering.fill(broker, "orders", 3)
    with contextlib.closing(Reader(ctx, broker, "orders")) as reader:
        reader.has(end)
    reports(broker, "uploading", "timeout")
    wait_until(lambda: hang.hits > 1, LIMIT, "another upload")
    stops_soon(ctx, broker)
    same(list(range(local, end, SEGMENT_RECORDS)), tiering.segments(broker, "orders"), "local segments")
    store.heal()
    broker.start()
    tiering.wait_remote(broker, "orders")
    broker.stop()


def flipped(data, at):
    return data[:at] + bytes([data[at] ^ 1]) + data[at:][1:]


# Which object of a topic, what is left of it, and the word for that.
LOSSES = {
    "first": (0, None, "missing"),
    "middle": (1, None, "missing"),
    "last": (-1, None, "missing"),
    "record": (1, lambda data: flipped(data, 500), "damaged"),
    "footer": (1, lambda data: flipped(data, -30), "damaged"),
    "short": (1, lambda data: data[:-7], "damaged"),
}


def stops_at(broker, caller, topic, offset):
    def refused():
        got = c.fetch(topic, 0, offset)
        check(not got.records and got.error in (wire.NONE, STORAGE_ERROR), f"a fetch of {topic} at {offset} got {got}")
        return got.error

    with wire.Connection(broker.host, broker.port) as c:
        wait_until(refused, LIMIT, f"an error at {offset} of {topic}")
        same(0, c.list_offset(topic, 0, wire.EARLIEST)[2], f"log start of {topic}")
    found = tiering.list_offset(caller, topic, 0, tiering.TIME + offset)
    check(found["ErrorCode"] or found["Offset"] == offset, f"a lookup by time passes over {offset} of {topic}: {found}")


def rival_consumers(ctx, name, store):
    """A consumer that always has a fetch waiting does not keep the error from another one."""
    broker = ctx.broker(tiering.config(store), name)
    tiered(broker, "shared")
    key, done = tiering.objects(store, "shared")[1], threading.Event()
    store.delete(key)
    offset = tiering.span(key)[0]

    def rival():
        with wire.Connection(broker.host, broker.port) as c:
            while not done.is_set():
                c.fetch("shared", 0, offset, max_wait_ms=3000)

    with concurrent.futures.ThreadPoolExecutor(1) as pool, wire.Connection(broker.host, broker.port) as c:
        asking = pool.submit(rival)
        try:
            reports(broker, "shared-0", "missing")
            wait_until(lambda: c.fetch("shared", 0, offset, max_wait_ms=300).error == STORAGE_ERROR, LIMIT, "the error", max_step=0.005)
        finally:
            done.set()
        asking.result()
    broker.stop()


def lost_objects(ctx, name, store):
    """Found by a download, and after a restart by a listing. The cures: the object is put back, or DeleteRecords."""
    broker = ctx.broker(tiering.config(store), name)
    lost = {}
    for topic in (*LOSSES, "given-up"):
        tiered(broker, topic)
        index, damage, word = LOSSES.get(topic, LOSSES["middle"])
        key = tiering.objects(store, topic)[index]
        lost[topic] = (key, store.get(key), word)
        store.put(key, damage(lost[topic][1])) if damage else store.delete(key)
    with contextlib.ExitStack() as stack:
        readers = {topic: stack.enter_context(contextlib.closing(Reader(ctx, broker, topic))) for topic in LOSSES}
        caller = stack.enter_context(contextlib.closing(Caller(Apis(ctx.deps / "jars"), broker.host, broker.port)))
        for again in (False, True):
            for topic, (key, _, word) in lost.items():
                end = tiering.fill(broker, topic, 1)
                stops_at(broker, caller, topic, tiering.span(key)[0])
                reports(broker, f"{topic}-0", word)
            check(tiering.metric(broker, "sluice_tier_holes_total") >= len(lost), "too few holes were counted")
            for topic, reader in readers.items():
                reader.has(tiering.span(lost[topic][0])[0])
            if not again:
                caller.close()
                broker.kill()
                broker.start()
        for topic in LOSSES:
            store.put(*lost[topic][:2])
        for reader in readers.values():
            reader.has(end)
        past = tiering.span(lost["given-up"][0])[1]
        request = {"Topics": [{"Name": "given-up", "Partitions": [{"Offset": past}]}], "TimeoutMs": 50_000}
        same(past, caller.call("DeleteRecords", 2, request)["Topics"][0]["Partitions"][0]["LowWatermark"], "log start")
    command = ["kcat", "-b", broker.bootstrap, "-C", "-t", "given-up", "-o", "beginning", "-e", "-q", "-f", "%o\n"]
    got = subprocess.run(command, capture_output=True, check=True, timeout=LIMIT).stdout.split()
    same(list(range(past, end)), list(map(int, got)), "offsets behind the hole")
    broker.stop()


def deleted_topic(ctx, name, store):
    """Also if the broker is killed right away. Its neighbour, and a new topic of its name, keep their objects."""
    broker = ctx.broker(tiering.config(store), name)
    for topic in ("gone", "gone.not", "killed"):
        tiered(broker, topic)
    for topic in ("gone", "killed"):
        old = set(tiering.objects(store, topic))
        with wire.Connection(broker.host, broker.port) as c:
            same(0, c.delete_topic(topic), "error of DeleteTopics")
        if topic == "killed":
            broker.kill()
            broker.start()
        tiered(broker, topic)
        wait_until(lambda old=old: not old & set(store.list()), LIMIT, f"the objects of {topic} to be deleted", step=0.05)
    for topic in ("gone", "gone.not", "killed"):
        same(SEGMENTS - 1, len(tiering.objects(store, topic)), f"objects of {topic}")
    broker.stop()


def newest_is_deleted(ctx, name, store):
    """The newest record of all lies in an object that stays, but below the log start."""
    broker = ctx.broker(tiering.config(store), name)
    tiering.create(broker, "orders")
    with wire.Connection(broker.host, broker.port) as c:
        for later in (9000, 1, 5000):
            c.produce("orders", 0, batch.encode([b"x"], timestamp=tiering.TIME + later))
    tiering.fill(broker, "orders", 3)
    tiering.wait_remote(broker, "orders")
    with contextlib.closing(Caller(Apis(ctx.deps / "jars"), broker.host, broker.port)) as caller:
        same(0, tiering.list_offset(caller, "orders", 0, tiering.MAX_TIMESTAMP)["Offset"], "the newest record")
        caller.call("DeleteRecords", 2, {"Topics": [{"Name": "orders", "Partitions": [{"Offset": 1}]}], "TimeoutMs": 50_000})
        same(2, tiering.list_offset(caller, "orders", 0, tiering.MAX_TIMESTAMP)["Offset"], "the newest record that is left")
    with wire.Connection(broker.host, broker.port) as c:  # as in Kafka, remote records do not wait for min_bytes
        check(c.fetch("orders", 0, 1, max_wait_ms=3_600_000, min_bytes=1 << 20).records, "a fetch got no records")
    broker.stop()


def impatient_lookups(ctx, name, store):
    """Each leaves a search behind, which waits for the store. There are more than a process could have stacks for."""
    broker = ctx.broker({**tiering.config(store), **fused(16), "sluice.pin.cores": "false"}, name)
    tiering.create(broker, "orders", 160, {**tiering.SMALL, "local.retention.ms": 1, "local.retention.bytes": -1})
    with wire.Connection(broker.host, broker.port) as c:
        for partition in range(160):
            c.produce("orders", partition, batch.encode([b"x"]))
    tiering.wait_remote(broker, "orders", 160)
    topics = [{"Name": "orders", "Partitions": [{"PartitionIndex": p, "Timestamp": 1} for p in range(160)]}]
    with contextlib.closing(Caller(Apis(ctx.deps / "jars"), broker.host, broker.port)) as caller:
        with tiering.frozen(store):
            for _ in range(250):
                caller.call("ListOffsets", 11, {"ReplicaId": -1, "TimeoutMs": 1, "Topics": topics})
        wait_until(lambda: tiering.list_offset(caller, "orders", 0, 1)["Offset"] == 0, LIMIT, "a lookup by time to succeed")
    broker.stop()


def on(kind, test):
    """The test on a new store of that kind."""

    def body(ctx):
        with getattr(tiering, kind)(ctx) as store:
            test(ctx, body.__name__, store)

    body.__name__ = f"{test.__name__}-{kind}"
    return body


def run(ctx):
    if ctx.upstream:
        return
    short = [on("mock", wrong_key)]
    more = [on("directory", test) for test in (lost_objects, rival_consumers, missing_directory, deleted_topic, newest_is_deleted)]
    more += [on("mock", test) for test in (missing_bucket, hanging_upload, impatient_lookups)]
    more += [on("minio", test) for test in (wrong_key, missing_bucket, hanging, lost_objects, deleted_topic)]
    tiering.run_all(ctx, "tiered_faults", short, more)
