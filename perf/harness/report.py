"""Turns the results.json of perf/compare into its report and chart."""

import statistics

from . import plots, suite
from .pages import TRIAL, show, table
from .store import Disturbance, Results, above

ORDER = ["sluice", "sluice-2", "sluice-16", "sluice-cached", "sluice-before", "upstream", "upstream-synced"]
UNSTEADY = 0.2  # of the bytes of a window: what the page cache gained or lost
RATES = ("mb_per_s", "acknowledged_mb_per_s")
POOLED = ("The kernel writes Kafka's pages back in waves that outlast a round, so a single round can store far more or less than it "
          "acknowledges. The chart therefore has these means of the rounds. In a steady state the two columns agree.\n")

PRODUCE = {"Produce p50 ms": "latency.p50", "p99": "latency.p99"}
CORES = {"Broker cores": "cores", "Of those, to grow the cache": "prefault_cores", "JVM compilers besides": "compiler_cores"}
# section: heading, introduction, columns
SECTIONS = {
    "paced": ("Latency at a given load", "Latencies count from the time when a record was due.",
              {"MB/s": "mb_per_s", **PRODUCE, "End to end p50 ms": "e2e.p50", "End to end p99": "e2e.p99", **CORES}),
    "reading": ("Reading earlier records", "Records that come from memory need no bytes from disk.",
                {"MB/s read": "read_mb_per_s", "Bytes from disk per byte": "read_amplification", **PRODUCE, **CORES}),
    "full": ("Full rate", "*Stored* bytes have reached the disk, while Kafka *acknowledges* bytes that are only in\n"
             "memory. Latency at full rate is mostly queueing. Unless a client is named, the load is four producers of `sluice bench`.\n"
             "RSS includes Sluice's cache, but not Kafka's page cache.",
             {"MB/s stored": "mb_per_s", "MB/s acknowledged": "acknowledged_mb_per_s", **PRODUCE, "Device writes/s": "writes_per_s",
              "Bytes written per byte": "amplification", "CPU s/GB acknowledged": "cpu_s_per_gb", **CORES, "RSS MiB": "rss_mib"}),
    "acknowledged": ("Full rate, acknowledged bytes only", "Bytes count before compression, and also if they are only in memory.",
                     {"MB/s": "mb_per_s", "In the best second": "best_mb_per_s", "Records/s": "records_per_s", **PRODUCE,
                      "CPU s/GB": "cpu_s_per_gb", **CORES}),
    "pipe": ("The disk without a broker", "The *bare pipe* only receives bytes from a socket, checksums them, and writes them synced to "
             "one new file. It ran while the named broker was idle, so it also shows how the disk's speed changed between their turns.",
             {"MB/s": "mb_per_s", "CPU s/GB": "cpu_s_per_gb"}),
    "other": ("Other steps", "",
              {"p50 ms": "latency.p50", "p99": "latency.p99", "Offsets/s": "offsets_per_s", "Creation s": "create_s",
               "Stop s": "stop_s", "Start s": "start_s", "Start after a kill, s": "restart_s", "Journal MB": "journal_mb", **CORES}),
}
# step: the two lines of its label in the chart of --sustained, and its key
OVERVIEW = {
    "full-12": ("12 partitions", "stored", "mb_per_s"),
    "full-100": ("100 partitions", "stored", "mb_per_s"),
    "full-1000": ("1,000 partitions", "stored", "mb_per_s"),
    "java": ("Java's perf test", "acknowledged", "acknowledged_mb_per_s"),
    "librdkafka": ("librdkafka (kcat)", "acknowledged", "acknowledged_mb_per_s"),
    "old": ("Old records", "read from disk", "read_mb_per_s"),
}


def subjects(r):
    return [s for s in ORDER if any(step["subject"] == s for step in r.steps)]


def name_in(subject, step):
    return plots.name_of("upstream-synced" if (subject, step) == ("upstream", "synced") else subject)


def section(r, name):
    heading, introduction, columns = SECTIONS[name]
    measured = [(s, step) for step in suite.STEPS if suite.STEPS[step].section == name for s in subjects(r) if r.rows(s, step)]
    columns = {title: key for title, key in columns.items() if any(r.values(*m, key) for m in measured)}
    rows = [[f"`{step}`: {suite.STEPS[step].title}", name_in(s, step), str(len(r.rows(s, step))),
             *(r.cell(s, step, key) for key in columns.values())] for s, step in measured]
    return [f"## {heading}\n", introduction and introduction + "\n", table(["Step", "Broker", "Rounds", *columns], rows)] if rows else []


NO_STEADY_STATE = Disturbance("No steady state, as stored and acknowledged bytes differ by over a fifth",
                              above("page_cache_share", UNSTEADY))


def is_steady(result):
    """A result without the evidence is not."""
    return result.get("page_cache_share", 1) <= UNSTEADY


DISTURBANCES = [
    Disturbance("Records were not acknowledged", lambda r: r.get("unanswered"), "records"),
    Disturbance("The broker did not keep up", lambda r: r.get("records_per_s", 0) < 0.95 * r.get("rate", 0)),
    Disturbance("Part of the backlog came from memory",
                lambda r: (r.get("catchup_mb_per_s") or r.get("from_disk")) and r["read_amplification"] < 0.95),
    NO_STEADY_STATE,
    Disturbance("The load generator sent late, which latencies include", lambda r: r.get("generator_late") and r["late"]["p99"] / 1e3,
                "ms at p99"),
]


def typical(r, subject, step, key):
    """The median, but the mean for rates of the steps that POOLED explains."""
    values = r.values(subject, step, key)
    return statistics.mean(values) if values and step.startswith("full-") and key in RATES else r.median(subject, step, key)


def pooled(r):
    rows = [[name, plots.name_of(s), *(show(typical(r, s, step, key)) for key in RATES)]
            for step, (name, *_) in OVERVIEW.items() for s in subjects(r) if step.startswith("full-") and r.rows(s, step)]
    return ["## Full rate over all rounds\n", POOLED, table(["Load", "Broker", "MB/s stored", "MB/s acknowledged"], rows)]


def overview(r):
    """The chart of --sustained, once the bare pipe has run."""
    pipe = [rate for s in subjects(r) for rate in r.values(s, "pipe", "mb_per_s")]
    groups = {(name, what): rates for step, (name, what, key) in OVERVIEW.items()
              if (rates := {s: typical(r, s, step, key) for s in subjects(r) if r.values(s, step, key)})}
    return pipe and groups and plots.columns("One broker, MB/s", groups, ("Synced writes", "without a broker"), statistics.median(pipe))


def chart(r):
    groups = {}
    for name, step in suite.STEPS.items():
        key = {"full": "acknowledged_mb_per_s", "acknowledged": "mb_per_s", "reading": "read_mb_per_s"}.get(step.section)
        rates = {s: r.values(s, name, key) for s in subjects(r)} if key else {}
        if group := {"upstream-synced" if (s, name) == ("upstream", "synced") else s:
                     (r.median(s, name, key), min(v), max(v), r.cell(s, name, key)) for s, v in rates.items() if v}:
            groups[step.title.replace("`", "")] = group
    return groups and plots.bars("MB/s acknowledged or read: the median, and the range of the rounds", groups)


def render(data):
    """{file name: text}"""
    r = Results(data)
    svg = overview(r) or chart(r)
    starts = [[plots.name_of(s), str(len(r.rows(s, "start"))), r.cell(s, "start", "start_s"), r.cell(s, "start", "rss_mib")]
              for s in subjects(r)]
    where = "a modelled cloud volume" if data["volume"] else "the machine's own disk"
    parts = [f"# One broker on {where}\n", data["trial"] and TRIAL,
             "Figures are medians of the stated number of rounds, with the lowest and the highest in brackets. A broker that does not "
             "sync acknowledges from memory. Records have 1 KB and batches 16 KB unless stated; `perf/METHOD.md` describes the steps.\n",
             "Sluice's cores include what it spends on new memory, which ends once its cache is full. Kafka's do not include the work of "
             "the JVM's compilers, which ends too.\n",
             data.get("memory") and f"Each broker had {data['memory'] / 2**30:.3g} GiB, page cache included, and filled its cache first. "
             "It then ran the rounds of each step in a row, and was replaced by a new one if the disk was nearly full.\n",
             "".join(f"- {line}\n" for line in (*data["runs"], f"The disk is {data['volume'] or 'not limited by a model'}")),
             svg and "![Throughput by step](throughput.svg)\n", *(pooled(r) if overview(r) else ()),
             *(part for name in SECTIONS for part in section(r, name)),
             "## An empty broker\n", table(["Broker", "Starts", "Startup s", "Idle memory MiB"], starts),
             r.summary(lambda s: name_in(s["subject"], s["step"]), lambda s: f"`{s['step']}`", DISTURBANCES)]
    return ({"throughput.svg": svg} if svg else {}) | {"report.md": "\n".join(filter(None, parts))}
