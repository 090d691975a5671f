"""Turns the results.json of perf/compare into a report, plots and the README's section."""

import statistics

from . import plots, suite
from .pages import TRIAL, show, table

ORDER = ["sluice", "sluice-2", "sluice-16", "sluice-cached", "sluice-before", "upstream", "upstream-synced"]
STOLEN = 3  # percent: above it, latencies say more about the host than about a broker

PRODUCE = {"Produce p50 ms": "latency.p50", "p99": "latency.p99"}
CORES = {"Broker cores": "cores", "Of those, for new memory": "prefault_cores"}
# section: heading, introduction, columns
SECTIONS = {
    "paced": ("Latency at a given load", "Latencies count from the time when a record was due.",
              {"MB/s": "mb_per_s", **PRODUCE, "End to end p50 ms": "e2e.p50", "End to end p99": "e2e.p99", **CORES}),
    "reading": ("Reading earlier records", "Records that come from memory need no bytes from disk.",
                {"MB/s read": "read_mb_per_s", "Bytes from disk per byte": "read_amplification", "Produce p99 ms": "latency.p99", **CORES}),
    "full": ("Full rate, on disk", "*MB/s* counts only bytes that have reached the disk. Latency at full rate is mostly queueing.",
             {"MB/s": "mb_per_s", "MB/s acknowledged": "acknowledged_mb_per_s", **PRODUCE, "Device writes/s": "writes_per_s",
              "Write amplification": "amplification", "CPU s/GB acknowledged": "cpu_s_per_gb", **CORES}),
    "acknowledged": ("Full rate, acknowledged", "Bytes count before compression, and also if they are only in Kafka's page cache.",
                     {"MB/s": "mb_per_s", "In the best second": "best_mb_per_s", **PRODUCE, "CPU s/GB": "cpu_s_per_gb", **CORES}),
    "other": ("Other steps", "",
              {"p50 ms": "latency.p50", "p99": "latency.p99", "Offsets/s": "offsets_per_s", "Creation s": "create_s",
               "Stop s": "stop_s", "Start s": "start_s", "Start after a kill, s": "restart_s", "Journal MB": "journal_mb", **CORES}),
}


class Results:
    """Values over rounds, by subject and step. A key such as "e2e.p50" is a percentile, in ms; the step "start" is a broker's start."""

    def __init__(self, data):
        self.data = data
        self.steps = [s for s in data["steps"] if "result" in s]
        self.subjects = [s for s in ORDER if self.rows(s, "start")]

    def rows(self, subject, step):
        return [s["result"] for s in self.steps if s["subject"] == subject and s["step"] == step]

    def values(self, subject, step, key):
        key, _, percentile = key.partition(".")
        found = [row[key] for row in self.rows(subject, step) if row.get(key) not in (None, {})]
        return [value[percentile] / 1e3 for value in found] if percentile else found

    def median(self, subject, step, key):
        values = self.values(subject, step, key)
        return statistics.median(values) if values else None

    def cell(self, subject, step, key):
        values = self.values(subject, step, key)
        low, high = show(min(values, default=None)), show(max(values, default=None))
        return show(self.median(subject, step, key)) + (f" ({low}-{high})" if low != high else "")

    def ratio(self, step, key, other, subjects=("sluice",)):
        """The highest value of `subjects` over that of `other`."""
        ours, theirs = [v for s in subjects if (v := self.median(s, step, key)) is not None], self.median(other, step, key)
        return max(ours) / theirs if ours and theirs else None


def section(r, name):
    heading, introduction, columns = SECTIONS[name]
    measured = [(s, step) for step in suite.STEPS if suite.STEPS[step].section == name for s in r.subjects if r.rows(s, step)]
    columns = {title: key for title, key in columns.items() if any(r.values(*m, key) for m in measured)}
    rows = [[f"`{step}`: {suite.STEPS[step].title}", plots.name_of(s), str(len(r.rows(s, step))),
             *(r.cell(s, step, key) for key in columns.values())] for s, step in measured]
    return [f"## {heading}\n", introduction and introduction + "\n", table(["Step", "Broker", "Rounds", *columns], rows)] if rows else []


def goals(r):
    found = [("`recent`: rate over Kafka's", r.ratio("recent", "read_mb_per_s", "upstream"), "≥", 1),
             ("`recent`: bytes from disk per byte", r.median("sluice", "recent", "read_amplification"), "≤", 0.01),
             ("`catch-up`: bytes from disk per byte", r.median("sluice", "catch-up", "read_amplification"), "≤", 1.2),
             ("Idle memory with 16 reactors, MiB", r.median("sluice-16", "start", "rss_mib"), "≤", 32)]
    if r.data["volume"]:
        found += [("`catch-up`: MB/s", r.median("sluice", "catch-up", "read_mb_per_s"), "≥", 70)]
        found += [(f"`{step}`: produce p99, ms", r.median("sluice", step, "latency.p99"), "≤", ms)
                  for step, ms in (("load-70", 30), ("load-90", 60))]
    found += [(f"`{step}`: {what} over Kafka's, with the better of one and two reactors",
               r.ratio(step, key, "upstream", ("sluice", "sluice-2")), "≥", 1)
              for step in suite.CPU_RATES for what, key in (("rate", "mb_per_s"), ("best second", "best_mb_per_s"))]
    found += [(f"`{step}`: rate over the earlier build's", r.ratio(step, "mb_per_s", "sluice-before"),
               "≥", 0.9) for step in suite.DISK_RATES + suite.MORE_RATES]
    rows = [[text, show(value), f"{op} {bound:g}", "yes" if (value >= bound if op == "≥" else value <= bound) else "**no**"]
            for text, value, op, bound in found if value is not None]
    return ["## Goals\n", table(["Figure", "Measured", "Goal", "Met"], rows)] if rows else []


def problems(data):
    lines = []
    for step in data["steps"]:
        r = step.get("result", {})
        found = ["error" in step and f"failed ({step['error']})", "skipped" in step and f"skipped ({step['skipped']})",
                 r.get("unanswered") and f"{r['unanswered']} records were not acknowledged",
                 r.get("records_per_s", 0) < 0.95 * r.get("rate", 0) and "the broker did not keep up",
                 r.get("catchup_mb_per_s") and r["read_amplification"] < 0.95 and "part of the backlog came from memory",
                 r.get("generator_late") and f"the generator was late (p99 {r['late']['p99'] / 1e3:.1f} ms)",
                 r.get("stolen_percent", 0) > STOLEN and f"steal time was {r['stolen_percent']:.0f} %"]
        if any(found):
            lines.append(f"- {plots.name_of(step['subject'])}, `{step['step']}`, round {step['round']}: {'; '.join(filter(None, found))}\n")
    return ["## Failed, skipped or disturbed\n", "".join(lines)] if lines else []


def draw(data):
    """{file name: SVG text}"""
    r = Results(data)
    curves = {s: [(mb, r.median(s, step, "e2e.p50"), r.median(s, step, "e2e.p99")) for step, mb in suite.LOADS.items()
                  if r.values(s, step, "e2e.p50")] for s in r.subjects if s != "sluice-before"}
    rates = {step: {s: r.median(s, step, key) for s in ("sluice", "sluice-2", "upstream")}
             for key, names in (("mb_per_s", ("full-12", "full-100", "full-1000", "full-group", *suite.CPU_RATES)),
                                ("read_mb_per_s", ("recent", "catch-up"))) for step in names}
    made = {"latency.svg": plots.chart("End-to-end latency against load", "MB/s produced, and read by a consumer group", "ms", curves),
            "throughput.svg": plots.bars("Throughput by step", "MB/s", rates)}
    return {name: svg for name, svg in made.items() if svg}


def disk(data):
    return data["volume"] or "the machine's own"


def markdown(data, figures):
    r = Results(data)
    starts = [[plots.name_of(s), str(len(r.rows(s, "start"))), r.cell(s, "start", "start_s"), r.cell(s, "start", "rss_mib")]
              for s in r.subjects]
    where = "a modelled cloud volume" if data["volume"] else "the machine's own disk"
    parts = [f"# Sluice and Kafka on {where}\n", data["trial"] and TRIAL,
             "Figures are medians of the stated number of rounds, with the lowest and the highest in brackets. A broker that does not "
             "sync acknowledges from memory. Records have 1 KB and batches 16 KB unless stated; `perf/METHOD.md` describes the steps.\n",
             "".join(f"- {line}\n" for line in (*data["runs"], f"The disk is {disk(data)}")),
             *(f"![{name.removesuffix('.svg').capitalize()}]({name})\n" for name in figures), *goals(r),
             *(part for name in SECTIONS for part in section(r, name)),
             "## An empty broker\n", table(["Broker", "Starts", "Startup s", "Idle memory MiB"], starts), *problems(data)]
    return "\n".join(filter(None, parts))


def kafka_wins(r):
    """Every rate and paced latency in which Kafka's defaults beat Sluice's by more than 5 %, for the README's author."""
    keys = {"paced": ("e2e.p50", "e2e.p99", "cores"), "reading": ("read_mb_per_s",), "full": ("mb_per_s", "acknowledged_mb_per_s")}
    for name, step in suite.STEPS.items():
        for key in keys.get(step.section, ("mb_per_s",)):
            ratio = r.ratio(name, key, "upstream")
            if ratio and (ratio > 1.05 if step.section == "paced" else ratio < 0.95):
                yield f"{step.title}, {key}: Kafka {r.cell('upstream', name, key)}, Sluice {r.cell('sluice', name, key)}"


README_ROWS = [
    ("Acknowledged to producers, with 100 partitions and a consumer group, MB/s", "full-group", ["acknowledged_mb_per_s"]),
    ("Stored on disk meanwhile, MB/s", "full-group", ["mb_per_s"]),
    ("Broker CPU meanwhile, s per acknowledged GB", "full-group", ["cpu_s_per_gb"]),
    ("End-to-end latency at 10 MB/s, p50 / p99 ms", "load-10", ["e2e.p50", "e2e.p99"]),
    ("`kafka-producer-perf-test`, acknowledged MB/s", "java", ["acknowledged_mb_per_s"]),
    ("`kafka-consumer-perf-test` on recent records, MB/s", "recent", ["read_mb_per_s"]),
    ("Catching up from disk while 40 MB/s arrive, MB/s", "catch-up", ["read_mb_per_s"]),
    ("Idle memory, MiB", "start", ["rss_mib"]),
]


def readme(data, chart):
    """The result in one sentence, the chart and the table."""
    r, both = Results(data), ("sluice", "upstream")
    rows = [[title, *(" / ".join(show(r.median(s, step, key)) for key in keys) for s in both),
             " and ".join(dict.fromkeys(str(len(r.rows(s, step))) for s in both))] for title, step, keys in README_ROWS]
    acked, stored, cpu = (100 * r.ratio("full-group", key, "upstream") for key in ("acknowledged_mb_per_s", "mb_per_s", "cpu_s_per_gb"))
    return (f"**Sluice syncs every record before it acknowledges it. Against a Kafka {data['kafka']} that does not, it acknowledges "
            f"{acked:.0f} % and stores {stored:.0f} % as much per second, with {cpu:.0f} % of the CPU per acknowledged byte.**\n\n"
            f"![End-to-end p50 and p99 against load]({chart})\n\n"
            + table(["With default settings", *map(plots.name_of, both), "Rounds"], rows))
