"""Turns the results.json of perf/published into its report and charts."""

from . import plots
from .pages import MEDIANS, TRIAL, table
from .published import AWS_STEPS, BY_PARTITIONS, DEFAULTS, EVERY_LOAD, KEYED_RATE, RECORD_BYTES, VOLUME_BYTES_PER_S
from .report import NO_STEADY_STATE, is_steady
from .store import Disturbance, Json, Results

ORDER = ("sluice", "upstream", "upstream-synced", "sluice-cached")
PACE_PERCENT, READ_PERCENT = 98, 90
BEHIND = Disturbance(f"Less than {PACE_PERCENT} % of the load's rate was acknowledged, or less than {READ_PERCENT} % of that was read",
                     lambda r: r.get("rate_percent", 100) < PACE_PERCENT or r.get("read_percent", 100) < READ_PERCENT)
PRODUCE = {"Produce p50 ms": "latency.p50", "p99": "latency.p99"}
END_TO_END = {"End to end p50 ms": "e2e.p50", "End to end p99": "e2e.p99"}
COSTS = {"Bytes written per byte": "amplification", "Broker cores": "cores", "Machine idle, %": "idle_percent"}
# heading, introduction, steps, columns
SECTIONS = [
    ("The OpenMessaging Benchmark at 50,000 records a second",
     "Its workload `1-topic-16-partitions-1kb` has one producer, with batches of 1 MiB and 1 ms of linger, and one consumer in a group.",
     ["omb-16"], {"MB/s": "acknowledged_mb_per_s", **PRODUCE, **END_TO_END, **COSTS}),
    ("AWS's steps", "Six producers, with batches of 256 KiB and 5 ms of linger, write to 72 partitions at 20 to 80 % of the volume's rate.",
     list(AWS_STEPS), {"MB/s": "acknowledged_mb_per_s", **PRODUCE, **COSTS}),
    ("Full rate", "The default producer has batches of 16 KB, and 12 partitions. OpenMessaging's `100-partitions-1kb-4p-4c` has four "
     "producers with batches of 1 MiB, and four consumers. *Sustained* is what was acknowledged, less what the backlog of writes gained.",
     ["default", "omb-100"], {"MB/s sustained": "mb_per_s", "MB/s acknowledged": "acknowledged_mb_per_s", **COSTS,
                              "CPU s/GB": "cpu_s_per_gb", "RSS MiB": "rss_mib"}),
    ("One record at a time", "A producer without linger waits for each acknowledgement.", ["synchronous"], PRODUCE),
    ("The same load on more partitions", f"A default producer sends {KEYED_RATE:,} keyed records a second, and one consumer reads them.",
     list(BY_PARTITIONS), {**PRODUCE, **END_TO_END, **COSTS}),
]


def falls_behind(r: Results, subject: str, step: str) -> bool:
    """In the round of the median: one stall of the machine near a window's end costs that round its pace."""
    rows = r.rows(subject, step)
    return 2 * sum(map(BEHIND.size, rows)) > len(rows)


def curve(r: Results, subject: str, steps: list[str], key: str) -> list[plots.Point | None]:
    """A step in which the broker falls behind has no latency, only a growing queue."""
    return [(r.median(subject, step, key) or 0, min(values), max(values), all(map(is_steady, r.rows(subject, step))))
            if (values := r.values(subject, step, key)) and not falls_behind(r, subject, step) else None for step in steps]


def charts(r: Results) -> dict[str, str]:
    def panels(subjects: tuple[str, ...], steps: list[str], key: str) -> plots.Panels:
        return {title: {subject: curve(r, subject, steps, f"{key}.{p}") for subject in subjects}
                for title, p in (("Median, ms", "p50"), ("99th percentile, ms", "p99"))}

    rates = [f"{load.rate * RECORD_BYTES / 1e6:.0f}" for load in AWS_STEPS.values()]
    return {"load.svg": plots.curves("Produce latency by load", panels(ORDER, list(AWS_STEPS), "latency"), rates,
                                     f"MB/s of AWS's load, on a volume of {VOLUME_BYTES_PER_S / 1e6:.0f} MB/s"),
            "partitions.svg": plots.curves("End-to-end latency by partitions", panels(DEFAULTS, list(BY_PARTITIONS), "e2e"),
                                           [f"{load.partitions:,}" for load in BY_PARTITIONS.values()],
                                           f"Partitions, under {KEYED_RATE:,} keyed records a second")}


def render(data: Json) -> dict[str, str]:
    r = Results(data)
    parts = ["# Published loads with Java's clients\n", TRIAL * data["trial"],
             f"One broker has {data['memory'] / 2**30:g} GiB, page cache included. Records have 1 KiB, and producers `acks=all`. "
             "The defaults are *Sluice, synced* and *Kafka, not synced*. Latency counts from when a record was due. "
             f"{MEDIANS} See [the method](../../METHOD.md#published-loads).\n",
             "".join(f"- {line}\n" for line in (*data["runs"], f"Each broker has {data['volume']}")),
             "![Produce latency by load](load.svg)\n\n![End-to-end latency by partitions](partitions.svg)\n",
             "The bars show the range of the rounds. A point is hollow if a round had no steady state, and missing if the broker fell "
             "behind in most.\n"]
    for heading, introduction, steps, columns in SECTIONS:
        rows = [[EVERY_LOAD[step].title, plots.name_of(subject), *(r.cell(subject, step, key) for key in columns.values())]
                for step in steps for subject in ORDER if r.rows(subject, step)]
        parts += [f"## {heading}\n", introduction + "\n", table(["Load", "Broker", *columns], rows)] * bool(rows)
    parts.append(r.summary(lambda s: plots.name_of(s["subject"]), lambda s: f"`{s['step']}`", [BEHIND, NO_STEADY_STATE]))
    return charts(r) | {"report.md": "\n".join(filter(None, parts))}
