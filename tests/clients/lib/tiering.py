"""What the tests of tiered storage share: settings, a directory as a store, and waiting for uploads."""

import contextlib
import os
import pathlib
import signal
import subprocess
import tempfile
import urllib.request

from . import batch, drivers, wire
from .minio import MISSING, Minio, install
from .results import Unavailable, same
from .s3mock import S3Mock
from .wait import free_port, wait_until

LIMIT = int(os.environ.get("SLUICE_TEST_PATIENCE", "180"))  # seconds, for whatever is bound to happen
MAX_TIMESTAMP, EARLIEST_LOCAL, LATEST_TIERED, PENDING_UPLOAD = -3, -4, -5, -6
STORAGE_ERROR, MOVED_TO_TIERED_STORAGE = 56, 109
GAP = 400_000_000  # the offsets that a log leaves unused when it continues from the store
# Of either broker: background work comes soon.
CONFIG = {
    "remote.log.storage.system.enable": "true",
    "remote.log.manager.task.interval.ms": 100,
    "log.retention.check.interval.ms": 100,
    "log.initial.task.delay.ms": 0,
    "log.segment.delete.delay.ms": 0,
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
}
# Only the active segment stays local.
TOPIC = {"remote.storage.enable": "true", "segment.bytes": 1 << 20, "local.retention.bytes": 1, "retention.ms": -1}
SMALL, SEGMENT_RECORDS, TIME = TOPIC | {"segment.bytes": 16_384, "file.delete.delay.ms": 0}, 15, 1_700_000_000_000  # see fill


def kafka_config(deps, root):
    """Apache Kafka with its own test plugin, which keeps the remote segments in `root`."""
    drivers.install(deps, "tierplugin")
    root.mkdir(parents=True, exist_ok=True)
    return {
        **CONFIG,
        "remote.log.storage.manager.class.name": "org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
        "remote.log.storage.manager.class.path": f"{deps}/tierplugin/*",
        "rsm.config.dir": root,
        "remote.log.metadata.manager.listener.name": "PLAINTEXT",
        "rlmm.config.remote.log.metadata.topic.replication.factor": 1,
        "rlmm.config.remote.log.metadata.topic.min.isr": 1,
        "rlmm.config.remote.log.metadata.topic.num.partitions": 1,
    }


def config(store):
    """Of one broker of ours, with a metrics port of its own."""
    return {**CONFIG, **store.settings(), "sluice.metrics.listener": f"127.0.0.1:{free_port()}"}


class Directory:
    """A store like the S3 servers of the tests."""

    def __init__(self, root):
        self.root = pathlib.Path(root)
        self.root.mkdir(parents=True, exist_ok=True)

    def settings(self):
        return {"sluice.tier.url": f"file://{self.root}"}

    def list(self):
        return sorted(str(pathlib.Path(at, name).relative_to(self.root)) for at, _, names in os.walk(self.root) for name in names)

    def get(self, key):
        return (self.root / key).read_bytes()

    def put(self, key, data):
        (self.root / key).write_bytes(data)

    def delete(self, key):
        (self.root / key).unlink()


def directory(ctx):
    return contextlib.nullcontext(Directory(tempfile.mkdtemp(prefix="store-", dir=ctx.tmp)))


def mock(_):
    return S3Mock()


def minio(ctx):
    if not (program := install(ctx.deps)):
        raise Unavailable(MISSING)
    return Minio(program, tempfile.mkdtemp(prefix="minio-", dir=ctx.tmp))


@contextlib.contextmanager
def frozen(server):
    """It accepts connections, and responds to nothing."""
    real = isinstance(server, Minio)
    server.process.send_signal(signal.SIGSTOP) if real else server.hang()
    try:
        yield
    finally:
        server.process.send_signal(signal.SIGCONT) if real else server.heal()


def lasting(store):
    """Its keys, but for those of the brokers' runs, which come and go by themselves."""
    return [k for k in store.list() if "/writers/runs/" not in k]


def objects(store, topic, partition=None):
    """The keys of its segments, by partition and offset."""
    found = [k for k in store.list() if f"/topics/{topic}/" in k and k.endswith(".seg")]
    return [k for k in found if partition is None or k.split("/")[-2] == str(partition)]


def span(key):
    """The first offset of an object, and the one after its last."""
    end, base = key.rpartition("/")[2].split("-")[:2]
    return int(base), int(end)


def segments(broker, topic, partition=0):
    """The base offsets of the local ones."""
    return sorted(int(f.stem) for f in (broker.data / f"{topic}-{partition}").glob("[0-9]*.log"))


def list_offset(caller, topic, partition, timestamp, committed=False):
    """The partition's part of the response, at the version that knows all special timestamps."""
    topics = [{"Name": topic, "Partitions": [{"PartitionIndex": partition, "Timestamp": timestamp}]}]
    request = {"ReplicaId": -1, "IsolationLevel": int(committed), "TimeoutMs": 50_000, "Topics": topics}
    return caller.call("ListOffsets", 11, request)["Topics"][0]["Partitions"][0]


def wait_remote(broker, topic, partitions=1):
    """Until no more than the active segment of each partition is on this broker's disk."""

    def only_active():
        return all(len(bases := segments(broker, topic, p)) == 1 and bases[0] > 0 for p in range(partitions))

    wait_until(only_active, LIMIT, f"the closed segments of {topic} to leave the disk", step=0.05)


def create(broker, topic, partitions=1, settings=None):
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic(topic, partitions, SMALL if settings is None else settings), "error of CreateTopics")
        c.wait_for_leaders(topic, partitions)


def value(offset):
    """A share group's test members accept it."""
    return f"accept {offset} ".encode().ljust(1000, b".")


def fill(broker, topic, segments_more):
    """Appends to partition 0 of a SMALL topic, each record with its offset as its value and timestamp. Returns the log's end."""
    with wire.Connection(broker.host, broker.port) as c:
        wait_until(lambda: c.list_offset(topic, 0, wire.LATEST)[0] == wire.NONE, LIMIT, f"the leader of {topic}")
        start = c.list_offset(topic, 0, wire.LATEST)[2]
        end = start + segments_more * SEGMENT_RECORDS
        for at in range(start, end, 5):
            got = c.produce(topic, 0, batch.encode([value(at + i) for i in range(5)], timestamp=TIME + at))
            same((0, at), (got.error, got.base_offset), "error and offset of Produce")
    return end


def limit_reads(broker, bytes_per_second):
    """On all brokers. None lifts the limit."""
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.alter_config("", {"remote.log.manager.fetch.max.bytes.per.second": bytes_per_second}, 4), "error of setting the quota")


def metric(broker, name):
    """By its name and labels, of a broker with `config`."""
    with urllib.request.urlopen(f"http://{broker.config['sluice.metrics.listener']}/metrics", timeout=LIMIT) as page:
        return next(float(line.split()[-1]) for line in page.read().decode().splitlines() if line.startswith(f"{name} "))


def failures(broker):
    """How many of its requests to the store have failed."""
    return sum(metric(broker, f'sluice_tier_errors_total{{op="{op}"}}') for op in ("put", "get", "list", "delete"))


def interrupt(store, brokers):
    """Kills the store, and starts it again when a broker has noticed."""
    before = sum(map(failures, brokers))
    store.kill()
    wait_until(lambda: sum(map(failures, brokers)) > before, LIMIT, "a request to the store to fail", step=0.05)
    store.start()


def restore(ctx, broker):
    """Writes the directory of a standalone broker from its store."""
    file = broker.dir / "server.properties"
    file.write_text("".join(f"{setting}\n" for setting in broker.command()[2::2]))
    done = subprocess.run([ctx.build / "sluice", "tier", "restore", "-c", file], capture_output=True, text=True, check=False, timeout=LIMIT)
    same(0, done.returncode, f"exit status of the restore; {done.stdout}{done.stderr}")


def give_up_journal(ctx, broker):
    """Of a killed broker, as docs/RECOVERY.md says."""
    (broker.data / "sluice.journal.d").rename(broker.dir / "damaged-journal")
    subprocess.run([ctx.build / "sluice", "log", "give-up", broker.data, "--journal"], check=True, stdout=subprocess.DEVNULL)


def run_all(ctx, case, short, more):
    """`more` only with --long. SLUICE_TEST_ONLY names some of either, with commas between."""
    named = os.environ.get("SLUICE_TEST_ONLY")
    for test in short + more * bool(ctx.long or named):
        if named and test.__name__ not in named.split(","):
            continue
        name, first = f"{case}/{test.__name__}", len(ctx.brokers)
        ctx.results.run(name, lambda t=test: t(ctx), lambda at=first: "\n".join(b.log_tail(30) for b in ctx.brokers[at:]))
        for broker in ctx.brokers:
            broker.kill()
