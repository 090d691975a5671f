"""The loads and subjects of perf/capacity, what its figures mean, and its page. A step is LOAD/STAGE."""

import math
import random
import statistics
from typing import NamedTuple

from . import pages, rounds
from .store import Json, Results

ROUND_S, BOUND_MS, PACE_PERCENT = 60, 50, 97
CLEARING_PERCENT, WRITTEN_PERCENT, COMPILING_PERCENT = 15, 90, 5  # beyond these a comparison is unfair
DRAWN = 4  # loads for a seed


class Load(NamedTuple):
    title: str
    partitions: int
    keys: str  # of `sluice bench`
    paced: str = ""  # further keys with a rate, which let batches fill
    tls: bool = False
    nodes: int = 1
    rate: int = 0  # if set, only the CPU at this rate is measured


BULK, SMALL = "producers=4 batch.bytes=1m request.bytes=2m", "produce producers=4 batch.bytes=16k"
ONE_RECORD = "produce batch.bytes=1200 key.bytes=16 spread=random"
JSON = "produce producers=4 batch.bytes=64k record.format=json record.bytes=200-500"
CONSUMED = "e2e producers=4 batch.bytes=128k verify=none"
FILLED, FILLED_SLOWLY = "spread=sticky linger.ms=5", "spread=sticky linger.ms=20"
# These were fixed before Sluice was tuned for them. Add to them, but drop none.
LOADS = {
    "bulk": Load("Batches of 1 MiB", 12, f"produce {BULK}", FILLED_SLOWLY),
    "16k": Load("Batches of 16 KiB", 12, SMALL, FILLED),
    "wide": Load("Batches of 16 KiB, 1,000 partitions", 1000, SMALL, FILLED),
    "tls-bulk": Load("Batches of 1 MiB with TLS", 12, f"produce {BULK}", FILLED_SLOWLY, tls=True),
    "single": Load("A record in each request", 48, f"{ONE_RECORD} producers=100 request.bytes=1200"),
    "keyed": Load("A record in each batch", 100, f"{ONE_RECORD} producers=10 request.bytes=32k", "linger.ms=5"),
    "commit": Load("Offset commits", 12, "commit committers=50"),
    "txn": Load("Transactions", 4, "txn transactors=16 txn.partitions=4"),
    "lz4": Load("JSON with lz4", 12, f"{JSON} compression=lz4", FILLED),
    "zstd": Load("JSON with zstd", 12, f"{JSON} compression=zstd", FILLED),
    "paced-5ms": Load("A linger of 5 ms, 72 partitions", 72, "produce producers=6 batch.bytes=256k spread=uniform-sticky", "linger.ms=5"),
    "fan-out": Load("Each record read five times", 12, f"{CONSUMED} consumers=2 subscriptions=5", "linger.ms=5"),
    "tls-consumers": Load("Each record read twice, with TLS", 12, f"{CONSUMED} consumers=2 subscriptions=2", FILLED, tls=True),
    "replicated": Load("Three replicas", 12, SMALL, FILLED, nodes=3, rate=10000),
}


def drawn(seed: int) -> dict[str, Load]:
    loads = {}
    for number in range(1, DRAWN + 1):
        draw = random.Random(f"{seed} {number}")
        record, batch = (round(math.exp(draw.uniform(math.log(low), math.log(high)))) for low, high in ((50, 10000), (1000, 500000)))
        readers, codec = draw.choice([0, 0, 1, 3]), draw.choice(["none", "none", "lz4", "snappy", "zstd"])
        keys = [f"e2e verify=none consumers={draw.randint(1, 4)} subscriptions={readers}" if readers else "produce",
                f"producers={draw.choice([2, 8, 32])} record.bytes={record} batch.bytes={max(batch, record + 200)}",
                draw.choice(["spread=sticky", "key.bytes=16 spread=random"]), f"record.format=json compression={codec}" * (codec != "none")]
        loads[f"drawn-{seed}-{number}"] = Load(f"Drawn from seed {seed}", draw.choice([4, 24, 100, 400]), " ".join(filter(None, keys)),
                                               f"linger.ms={draw.choice([0, 5, 20])}", tls=draw.random() < 0.25)
    return loads


class Subject(NamedTuple):
    label: str
    broker: str  # subjects that differ only in the topic share one
    topic: Json = {}


CACHED = {"write.caching": "true"}
SUBJECTS = {"cached": Subject("Sluice, write caching", "sluice", CACHED), "synced": Subject("Sluice, syncing", "sluice"),
            "before-cached": Subject("Before, write caching", "before", CACHED), "before-synced": Subject("Before, syncing", "before"),
            "kafka": Subject("Kafka's default", "upstream")}
PAIRS = [("cached", "kafka"), ("synced", "kafka"), ("cached", "before-cached"), ("synced", "before-synced")]
STAGES = {"full": "at full rate", "sustained": "in the search", "equal": "at the equal rate"}


# ---- what the figures mean -------------------------------------------------------------------------------------------
def is_sustained(result: Json) -> bool:
    return bool(result["rate"] >= PACE_PERCENT / 100 * result["offered"] and result["p99_ms"] <= BOUND_MS)


def unfair(r: Results, subject: str, load: str) -> list[str]:
    """Why this subject's figures count in no mean and no headline."""
    found = []
    for stage, when in STAGES.items():
        step = f"{load}/{stage}"
        clearing, written, compiling = (r.median(subject, step, f"{key}_percent") for key in ("clearing", "written", "compiling"))
        if clearing is not None and clearing > CLEARING_PERCENT:
            found.append(f"clearing pages took {clearing:.0f} % {when}")
        if written is not None and written < WRITTEN_PERCENT:
            found.append(f"it wrote {written:.0f} % of its bytes {when}")
        if compiling is not None and compiling > COMPILING_PERCENT:
            found.append(f"compiling took {compiling:.0f} % {when}")
    equal = r.rows(subject, f"{load}/equal")
    return found + ["it did not sustain the equal rate"] * (2 * sum(map(is_sustained, equal)) < len(equal))


def limit(r: Results, subject: str, step: str) -> str | None:
    """What limited the rate in most rounds: "core", "generator", "disk", "waits", or one of the limits of a ramp."""
    return statistics.mode(row.get("limit") for row in rows) if (rows := r.rows(subject, step)) else None


def is_lower_bound(r: Results, subject: str, step: str) -> bool:
    return limit(r, subject, step) in ("generator", "ramp.to", "disk_space")


class Ratio(NamedTuple):
    value: float
    kind: str = ""  # or "at least", or "at most"

    def __str__(self) -> str:
        return f"{self.kind} {self.value:.2f}".lstrip()


def rate_ratio(r: Results, subject: str, other: str, step: str) -> Ratio | None:
    """None if a rate is missing, or if both are only lower bounds. It is infinite if only `subject` sustains any rate."""
    ours, theirs = (r.median(name, step, "rate") for name in (subject, other))
    ours_open, theirs_open = (is_lower_bound(r, name, step) for name in (subject, other))
    if ours is None or theirs is None or not (ours or theirs) or (ours_open and theirs_open):
        return None
    return Ratio(ours / theirs if theirs else math.inf, "at least" if ours_open else "at most" if theirs_open else "")


def cpu_ratio(r: Results, subject: str, other: str, step: str) -> Ratio | None:
    ours, theirs = (r.median(name, step, "cpu_us") for name in (subject, other))
    return Ratio(ours / theirs) if ours and theirs else None


class Comparison(NamedTuple):
    """Of one load: the figures of a subject, divided by those of another."""

    full: Ratio | None
    sustained: Ratio | None
    smaller: Ratio | None  # of those two, if both are known
    cpu: Ratio | None  # for a record, at the equal rate
    cpu_at_full: Ratio | None
    fair: bool


def compare(r: Results, subject: str, other: str, load: str) -> Comparison:
    full, sustained = (rate_ratio(r, subject, other, f"{load}/{stage}") for stage in ("full", "sustained"))
    return Comparison(full, sustained, min(full, sustained) if full and sustained else None, cpu_ratio(r, subject, other, f"{load}/equal"),
                      cpu_ratio(r, subject, other, f"{load}/full"), not unfair(r, subject, load) and not unfair(r, other, load))


# ---- the page --------------------------------------------------------------------------------------------------------
LIMITS = {"generator": "the generator was the limit", "disk": "the disk was the limit", "waits": "neither core nor disk was busy",
          "ramp.to": "twice the full rate was the limit", "disk_space": "the disk's space was the limit"}
FIGURES = {"Full rate": "full rate", "MB/s": "full mb_per_s", "CPU, µs": "full cpu_us", "Sustained rate": "sustained rate",
           "Equal rate": "equal offered", "CPU there, µs": "equal cpu_us", "p99, ms": "equal p99_ms", "Batch, bytes": "equal batch_bytes",
           "Batches in a request": "equal request_batches"}
RATIOS = ["Full rate", "Sustained rate", "The smaller", "CPU at the equal rate", "CPU at full rate"]


def filled_table(head: list[str], rows: list[list[str]]) -> str:
    """Without the columns that are empty."""
    columns = [i for i in range(len(head)) if any(row[i] not in ("", "-") for row in rows)]
    return pages.table([head[i] for i in columns], [[row[i] for i in columns] for row in rows])


def figures(r: Results, subject: str, load: str) -> list[str]:
    cells = ["at least " * (key == "rate" and is_lower_bound(r, subject, f"{load}/{stage}")) + r.cell(subject, f"{load}/{stage}", key)
             for stage, key in map(str.split, FIGURES.values())]
    notes = [f"{LIMITS[found]} {when}" for stage, when in STAGES.items() if (found := limit(r, subject, f"{load}/{stage}")) in LIMITS]
    notes += [f"{row['threads']} threads" for row in r.rows(subject, f"{load}/threads")]
    return [f"`{load}`", r.data["labels"][subject], *cells, "; ".join(notes + [f"**{why}**" for why in unfair(r, subject, load)])]


def ratios(r: Results, subject: str, other: str) -> str:
    found = {load: c for load in r.data["loads"] if (c := compare(r, subject, other, load)).full or c.cpu or c.cpu_at_full}
    if not found:
        return ""
    rows = [[f"`{load}`", *(str(ratio or "-") for ratio in c[:-1]), "**unfair**" * (not c.fair)] for load, c in found.items()]
    costs = [(c.cpu.value, c.fair) for load, c in found.items() if c.cpu and load in LOADS and LOADS[load].nodes == 1]
    means = [f"{statistics.geometric_mean(values):.2f} over {words} ({len(values)})" for words, values in (
        ("the fair ones", [value for value, fair in costs if fair]), ("all", [value for value, _ in costs])) if values]
    mean = f"\nOf the fixed loads on one node, the geometric mean of the CPU at the equal rate is {', and '.join(means)}.\n" * bool(means)
    return f"\n## {r.data['labels'][subject]}, over {r.data['labels'][other]}\n\n{filled_table(['Load', *RATIOS, 'Note'], rows)}{mean}"


def render(r: Results) -> str:
    loads = {name: Load(**load) for name, load in r.data["loads"].items()}
    rows = [figures(r, subject, load) for load in loads for subject in SUBJECTS if any(r.rows(subject, f"{load}/{s}") for s in STAGES)]
    shapes = [[f"`{name}`", load.title, f"`{load.keys} partitions={load.partitions}`", f"`{load.paced}`" * bool(load.paced),
               "yes" * load.tls] for name, load in loads.items()]
    return rounds.page(r, "What one core carries", f"""\
Each broker has one core and 2.5 GiB, and `sluice bench` has another core. Rates count records, offsets or transactions in a second,
and CPU is for one of them. A rate is sustained with a p99 of at most {BOUND_MS} ms.
Kafka's default and Sluice's write caching acknowledge a record before it is on disk. A bold note makes a comparison unfair.
{pages.MEDIANS} See [the method](../METHOD.md#what-one-core-carries).

{filled_table(["Load", "Subject", *FIGURES, "Notes"], rows)}{"".join(ratios(r, *pair) for pair in PAIRS)}
## The loads

{filled_table(["Load", "What it is", "Keys of `sluice bench`", "With a rate, also", "TLS"], shapes)}""")
