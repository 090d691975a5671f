"""The loads and clusters of perf/production, and what one load costs a cluster."""

import collections
import json
import pathlib
import random
import time
from typing import Any, NamedTuple

from lib import certs, logins

from . import bench, proc
from .store import Json
from .subjects import Nodes, Subject, metrics


class Load(NamedTuple):
    title: str
    keys: str  # of `sluice bench`
    unit: str = "request"  # or "transaction"


KEYED = "key.bytes=16 spread=random record.bytes=1000"
LOADS = {
    "light": Load("200 records/s from one producer", "produce producers=1 rate=200"),
    "keyed": Load("3,000 keyed records/s from 20 producers, one group",
                  f"e2e producers=20 consumers=1 group=keyed rate=3000 arrival=poisson {KEYED}"),
    "json": Load("10 MB/s of keyed JSON with lz4, three groups",
                 "e2e stamp=0 producers=4 consumers=1 subscriptions=3 group=json rate=10000 linger.ms=20 compression=lz4 "
                 "key.bytes=16 spread=random"),
    "transaction": Load("Transactions of three partitions, one producer", "txn transactors=1 txn.partitions=3", "transaction"),
    "transactions": Load("The same, 16 producers", "txn transactors=16 txn.partitions=3", "transaction"),
    "small": Load("Full rate, keyed batches of one record, eight in a request",
                  f"produce producers=16 batch.bytes=1100 request.bytes=9000 {KEYED} spread=sticky"),
    "bytes": Load("Full rate, batches of 128 KB", "produce producers=16 batch.bytes=128k request.bytes=256k inflight=2 spread=sticky"),
}
# Only a saturated thread batches as it does at its ceiling.
FULL_RATE = ("small", "bytes")
COUNTERS = {"synced": "sluice_commit_groups_total", "fetches": "sluice_replica_fetches_total", "turns": "sluice_reactor_turns_total",
            "entries": "sluice_ring_enters_total", "wakeups": "sluice_doorbells_total", "messages": "sluice_messages_total",
            "rolled": "sluice_segments_rolled_total", "reused": "sluice_segments_reused_total"}
PARTITIONS, PARTITIONS_MANY_THREADS = 24, 96
CONNECT_S, KAFKA_CONNECT_S = 2, 4
RATE_TOLERANCE = 10  # percent
POOL_BYTES, POOL_BYTES_A_SHARD = 128 << 20, 32 << 20
SETTINGS = {"offsets.topic.num.partitions": 12, "transaction.state.log.num.partitions": 12}


def off_pace(result: Json) -> bool:
    return bool(abs(result.get("rate_percent", 100) - 100) > RATE_TOLERANCE)


def notes(result: Json) -> list[Any]:
    return [off_pace(result) and f"it did not keep the pace, and acknowledged {result['rate_percent']:.0f} % of the rate"]


def write_orders(path: pathlib.Path) -> None:
    """Lines of JSON of about 1 KB, the same in every run."""
    draw = random.Random(1)
    words = ["".join(draw.choices("abcdefghijklmnopqrstuvwxyz", k=draw.randint(3, 10))) for _ in range(500)]

    def order(number: int) -> Json:
        items = [{"sku": f"{draw.randrange(10**8):08}", "name": " ".join(draw.choices(words, k=3)), "quantity": draw.randint(1, 9),
                  "price": draw.randrange(10**5) / 100, "currency": "EUR"} for _ in range(draw.randint(6, 10))]
        return {"order": number, "customer": f"{draw.getrandbits(128):032x}", "status": draw.choice(["new", "paid"]), "items": items}

    path.write_text("".join(json.dumps(order(number)) + "\n" for number in range(4000)))


class Sample(NamedTuple):
    cpu_s: float
    reactors: list[list[float]]
    memory_mib: float
    counts: collections.Counter[str]
    at: float
    machine: proc.Machine


class Side(Nodes):
    """Nodes with the subject's threads, and TLS if it has that. `settings` are for Sluice."""

    def __init__(self, ctx: Any, subject: Subject, settings: Json, nodes: int = 3) -> None:
        super().__init__(ctx, subject, SETTINGS, [None] * nodes)
        self.client: list[str] = []
        self.connect_s = KAFKA_CONNECT_S if self.kafka else CONNECT_S
        if subject.tls:
            ca = certs.Authority(ctx.tmp / f"certs-{len(ctx.brokers)}")
            ca.issue("node")
            self.c.config |= {**logins.stores(ca.dir, "node"), "listener.security.protocol.map": "PLAINTEXT:SSL,CONTROLLER:SSL",
                              "inter.broker.listener.name": "PLAINTEXT", "ssl.cipher.suites": "TLS_AES_256_GCM_SHA384"}
            self.client = ["-X", "security.protocol=SSL", "-X", f"ssl.truststore.location={ca.crt}"]
            for node in self.c.nodes:
                node.tls = ca.client()
        if not self.kafka:  # a small pool is full after the warm-up
            self.c.config |= {"sluice.pin.cores": "false", "sluice.reactors": subject.reactors, "sluice.shards": subject.shards,
                              "sluice.pool.bytes": max(POOL_BYTES, subject.shards * POOL_BYTES_A_SHARD), **settings}

    def load(self, name: str, warm_s: int, seconds: float) -> bench.Load:
        keys = LOADS[name].keys.split()
        if name == "json":
            orders = self.ctx.tmp / "orders.jsonl"
            if not orders.exists():
                write_orders(orders)
            keys.append(f"payload.file={orders}")
        partitions = PARTITIONS if self.subject.reactors == 1 else PARTITIONS_MANY_THREADS
        keys += ["topic=load", f"partitions={partitions}", "replication=3", f"warmup.s={warm_s}", f"duration.s={seconds}", "drain.s=30"]
        return bench.Load(self.ctx.build, self.c.bootstrap, *keys, *self.client, progress=True)

    def warm(self, name: str, seconds: float) -> None:
        with self.load(name, 0, seconds) as load:
            load.errors.writelines(load.process.stderr or ())
            load.result(allow_faults=True)

    def counts(self) -> collections.Counter[str]:
        found = metrics(self.c.nodes)
        return collections.Counter({key: found[metric] for key, metric in COUNTERS.items() if found})

    def reactor_seconds(self) -> list[list[float]]:
        """Of each node, by the reactor's number. The last ones are the storage threads."""
        named = [{thread.split()[1]: s for thread, s in proc.thread_seconds(n.pid).items()} for n in self.c.nodes if not self.kafka]
        return [[node[f"reactor-{number}"] for number in range(self.subject.reactors)] for node in named]

    def sample(self) -> Sample:
        return Sample(self.cpu_seconds(), self.reactor_seconds(), max(proc.memory_mib(n.pid) for n in self.c.nodes), self.counts(),
                      time.monotonic(), proc.Machine())

    def window(self, name: str, seconds: int) -> tuple[Json, Sample, Sample]:
        """The clients connect in a warm-up, since their handshakes would outweigh a short load."""
        ends = (self.connect_s, self.connect_s + seconds)
        with self.load(name, self.connect_s, seconds) as load:
            samples = [self.sample() for second, _ in enumerate(load.seconds(), 1) if second in ends]
            raw = load.result()
        if len(samples) != 2 or not raw["produced"]["records"]:
            raise RuntimeError(f"the load did not get going: {raw['warnings']}")
        return raw, samples[0], samples[1]

    def measure(self, name: str, seconds: int) -> Json:
        """All figures are sums over the nodes, except for memory and those of threads."""
        raw, first, last = self.window(name, seconds)
        made, cpu = raw["produced"], last.cpu_s - first.cpu_s
        units, gb = made["requests"], made["bytes"] / 1e9
        threads = [[now - then for now, then in zip(*node, strict=True)] for node in zip(last.reactors, first.reactors, strict=True)]
        result = {"cpu_us": 1e6 * cpu / units, "cpu_s_per_gb": cpu / gb, "per_s": units / made["seconds"], "mb_per_s": made["mb_per_s"],
                  "idle_percent": first.machine.idle_percent(last.machine), "latency": raw["latency_us"], "memory_mib": last.memory_mib,
                  **{key: (n - first.counts[key]) / units for key, n in last.counts.items()}}
        if rate := float(raw["plan"]["rate"]):
            result["rate_percent"] = 100 * made["records_per_s"] / rate
        if self.subject.reactors > 1:
            node = max(threads, key=max)
            result |= {"cores": sum(node) / max(node), "storage_percent": 100 * sum(node[-self.subject.shards:]) / sum(node),
                       "ceiling_mb_per_s": 1e3 * gb / max(node), "ceiling_batches_per_s": made["batches"] / max(node)}
        return result
