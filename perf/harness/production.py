"""The loads and clusters of perf/production, and what one load costs a cluster."""

import collections
import concurrent.futures
import json
import pathlib
import random
import re
import shutil
import time
import urllib.request
from typing import Any, NamedTuple

from lib import certs, cluster, logins, wire
from lib.wait import free_port

from . import bench, proc
from .store import Json
from .subjects import GC, HEAP, is_upstream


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
            "entries": "sluice_ring_enters_total", "wakeups": "sluice_doorbells_total", "messages": "sluice_messages_total"}
PARTITIONS, PARTITIONS_MANY_THREADS = 24, 96
CONNECT_S, KAFKA_CONNECT_S = 2, 4
RESTING_CORES, REST_LIMIT_S = 0.15, 20
RATE_TOLERANCE = 10  # percent
PROGRESS = re.compile(r" *\d+ s ")
POOL_BYTES, POOL_BYTES_A_SHARD = 128 << 20, 32 << 20
SETTINGS = {"min.insync.replicas": 2, "group.initial.rebalance.delay.ms": 0, "auto.create.topics.enable": "false",
            "offsets.topic.num.partitions": 12, "transaction.state.log.num.partitions": 12}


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


class Node(cluster.Node):
    """The clients' listener keeps the name PLAINTEXT, also with TLS."""

    tls: Any = None

    def connect(self) -> Any:
        return wire.Connection(self.host, self.port, cluster.LIMIT, tls=self.tls)

    def serving(self) -> bool:
        with self.connect() as to:
            return bool(to.api_versions()[0] == wire.NONE)


class Subject(NamedTuple):
    name: str
    build: pathlib.Path
    reactors: int = 1
    tls: bool = True

    @property
    def shards(self) -> int:
        return max(self.reactors // 4, 1)


class Sample(NamedTuple):
    cpu_s: float
    reactors: list[list[float]]
    memory_mib: float
    counts: collections.Counter[str]
    at: float
    machine: proc.Machine


class Side:
    """The nodes of one subject. `ctx.build` has the load generator."""

    def __init__(self, ctx: Any, subject: Subject, settings: Json, nodes: int = 3) -> None:
        self.subject, self.ctx, self.kafka = subject, ctx, is_upstream(subject.name)
        self.client: list[str] = []
        self.connect_s = KAFKA_CONNECT_S if self.kafka else CONNECT_S
        config: Json = SETTINGS | ({"min.insync.replicas": 1, "offsets.topic.replication.factor": 1} if nodes == 1 else {})
        ca = certs.Authority(ctx.tmp / f"certs-{len(ctx.brokers)}")
        if subject.tls:
            ca.issue("node")
            config |= {**logins.stores(ca.dir, "node"), "listener.security.protocol.map": "PLAINTEXT:SSL,CONTROLLER:SSL",
                       "inter.broker.listener.name": "PLAINTEXT", "ssl.cipher.suites": "TLS_AES_256_GCM_SHA384"}
            self.client = ["-X", "security.protocol=SSL", "-X", f"ssl.truststore.location={ca.crt}"]
        if not self.kafka:
            # Nodes that share a machine would pin their threads to the same cores. A small pool is full after the warm-up.
            config |= {"sluice.pin.cores": "false", "sluice.reactors": subject.reactors, "sluice.shards": subject.shards,
                       "sluice.pool.bytes": max(POOL_BYTES, subject.shards * POOL_BYTES_A_SHARD), **settings}
        self.c = cluster.Cluster(ctx, config, base={}, jvm=[*HEAP, *GC])
        for number in range(1, nodes + 1):
            own = {} if self.kafka else {"sluice.metrics.listener": f"127.0.0.1:{free_port()}"}
            node = Node(self.c, number, cluster.BOTH, "upstream" if self.kafka else "sluice", own)
            node.binary, node.tls = subject.build / "sluiced", ca.client() if subject.tls else None
            self.c.nodes.append(node)

    def destroy(self) -> None:
        for node in self.c.nodes:
            node.kill()
        with concurrent.futures.ThreadPoolExecutor(32) as pool:  # with `discard`, each freed extent waits for the disk
            pool.map(shutil.rmtree, [d for node in self.c.nodes for d in node.data.glob("*/")])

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

    def rest(self) -> None:
        """A JVM goes on compiling after its load, which would disturb the next subject."""
        until, last = time.monotonic() + REST_LIMIT_S, 0.0
        while self.kafka and time.monotonic() < until:
            used = sum(proc.cpu_seconds(n.pid) for n in self.c.nodes)
            if used - last < RESTING_CORES / 2:
                return
            last = used
            time.sleep(0.5)

    def counts(self) -> collections.Counter[str]:
        found: collections.Counter[str] = collections.Counter()
        for node in () if self.kafka else self.c.nodes:
            with urllib.request.urlopen(f"http://{node.config['sluice.metrics.listener']}/metrics", timeout=60) as page:
                values = dict(line.rsplit(" ", 1) for line in page.read().decode().splitlines() if line.startswith("sluice_"))
            found.update({key: int(values[metric]) for key, metric in COUNTERS.items()})
        return found

    def cpu_seconds(self) -> float:
        return sum(proc.cpu_seconds(n.pid) - proc.named_seconds(n.pid, "metrics", *proc.COMPILERS) for n in self.c.nodes)

    def reactor_seconds(self) -> list[list[float]]:
        """Of each node, by the reactor's number. The last ones are the storage threads."""
        named = [{thread.split()[1]: s for thread, s in proc.thread_seconds(n.pid).items()} for n in self.c.nodes if not self.kafka]
        return [[node[f"reactor-{number}"] for number in range(self.subject.reactors)] for node in named]

    def sample(self) -> Sample:
        return Sample(self.cpu_seconds(), self.reactor_seconds(), max(proc.memory_mib(n.pid) for n in self.c.nodes), self.counts(),
                      time.monotonic(), proc.Machine())

    def window(self, name: str, seconds: int) -> tuple[Json, Sample, Sample]:
        """The clients connect in a warm-up, since their handshakes would outweigh a short load. A progress line ends each second."""
        samples, lines, connect_s = [], 0, self.connect_s
        with self.load(name, connect_s, seconds) as load:
            for line in load.process.stderr or ():
                if not PROGRESS.match(line):
                    load.errors.write(line)
                elif (lines := lines + 1) in (connect_s, connect_s + seconds):
                    samples.append(self.sample())
            raw = load.result()
        if len(samples) != 2 or not raw["produced"]["records"]:
            raise RuntimeError(f"the load did not get going: {raw['warnings']}")
        return raw, samples[0], samples[1]

    def measure(self, name: str, seconds: int) -> Json:
        """All figures are sums over the nodes, except for memory and those of threads."""
        machine = proc.Machine()
        raw, first, last = self.window(name, seconds)
        made, cpu = raw["produced"], last.cpu_s - first.cpu_s
        units, gb = made["requests"], made["bytes"] / 1e9
        threads = [[now - then for now, then in zip(*node, strict=True)] for node in zip(last.reactors, first.reactors, strict=True)]
        result = {"cpu_us": 1e6 * cpu / units, "cpu_s_per_gb": cpu / gb, "per_s": units / made["seconds"], "mb_per_s": made["mb_per_s"],
                  "idle_percent": machine.idle_percent(), "latency": raw["latency_us"],
                  "stolen_percent": machine.stolen_percent(), "memory_mib": last.memory_mib,
                  **{key: (n - first.counts[key]) / units for key, n in last.counts.items()}}
        if rate := float(raw["plan"]["rate"]):
            result["rate_percent"] = 100 * made["records_per_s"] / rate
        return result | (self.thread_figures(threads, gb, made["batches"]) if threads else {})

    @staticmethod
    def thread_figures(threads: list[list[float]], gb: float, batches: float) -> Json:
        node = max(threads, key=max)
        busiest = max(node)
        return {"cores": sum(node) / busiest, "shares": [100 * s / sum(node) for s in node],
                "ceiling_mb_per_s": 1e3 * gb / busiest, "ceiling_batches_per_s": batches / busiest}
