"""Turns the results.json of perf/cluster into its report and timeline."""

from . import phases, plots
from .pages import TRIAL, spread, table
from .phases import PHASES
from .store import Disturbance, Json, Results, above

SIDES = {"sluice": "Sluice", "upstream": "Kafka"}
SETUP = (f"three replicas, `min.insync.replicas=2`, `acks=all`, and {phases.RATE:,} records of 1 KB a second on {phases.PARTITIONS} "
         f"partitions. Latencies include the producer's linger of up to {phases.LINGER_MS} ms")
EVENTS = {
    "slow-disk": f"One node's disk takes {phases.SLOWER_MS} ms more for each request",
    "old-reader": f"A consumer reads {phases.OLD_MB} MB from one node's disk",
    "kill": "One node's process is killed, and stays down",
    "rebuild": f"One node stops, returns with an empty disk, and copies over {phases.OLD_MB} MB",
    "rolling-restart": f"The nodes stop and start in turn, {phases.RESTARTS_APART_S} s apart, the active controller last",
}
SECTIONS = [
    ("Java's and librdkafka's producers", f"Each has its default settings, and sends {phases.CLIENT_RATE} small records a second to the "
     "partitions of a second topic in turn. A wait lasts from sending a record until it is acknowledged.",
     {"Java: median, ms": "Java_p50_ms", "Java: longest wait, s": "Java_wait_s", "librdkafka: median, ms": "librdkafka_p50_ms",
      "librdkafka: longest wait, s": "librdkafka_wait_s"}),
    ("The main load, in ms", "It comes from `sluice bench`, which looks for a new leader sooner than those clients. Latency counts from "
     "when a record was due. The longest pause is the longest time in which a partition had "
     "records waiting, and acknowledged none.",
     {"Produce p50": "latency.p50", "p99": "latency.p99", "Highest": "latency.max", "End to end p50": "e2e.p50",
      "End to end p99": "e2e.p99", "Longest pause": "longest_pause_ms"}),
    ("Recovery and losses", "*Work* lasts until the node is in sync again, or the old records are read. "
     "After each round the log is read back, and compared with what was acknowledged.",
     {"Latency normal after, s": "normal_after_s", "Work, s": "took_s", "Bytes from disk per byte read": "from_disk",
      "Records lost": "lost", "Records repeated": "repeated"}),
    ("CPU", "The cores are those of the three nodes together. The compilers of a JVM that stops in a phase count among them. "
     "The other product's cluster keeps running without load.",
     {"Broker cores": "cores", "JVM compilers besides": "compiler_cores", "The other cluster": "resting_cores",
      "Machine idle, %": "idle_percent", "Steal time, %": "stolen_percent"}),
]
DISTURBANCES = [
    Disturbance("The load reported faults", lambda r: r.get("faults"), "faults"),
    Disturbance("Records were not acknowledged", lambda r: r.get("unacknowledged"), "records"),
    Disturbance("The work went on after the measured time", lambda r: r.get("overran")),
    Disturbance("The main load sent late, which its latencies include", above("late_ms", 1), "ms at p99"),
]


def cell(r: Results, subject: str, step: str, key: str) -> str:
    values, rounds = r.values(subject, step, key), len(r.rows(subject, step))
    if key in ("lost", "repeated"):
        return f"{sum(values):.0f}" + ("" if len(values) == rounds else ", not verified in every round")
    if key == "normal_after_s":
        never = f"not within {PHASES[step].seconds:g} s" + (f" in {rounds - len(values)} of {rounds} rounds" if values else "")
        return "-" if step not in EVENTS else "; ".join([spread(values)] * bool(values) + [never] * (len(values) < rounds))
    return r.cell(subject, step, key)


def timeline(r: Results) -> str:
    shown = [step for step in PHASES if step != "swapped" and any(r.rows(subject, step) for subject in SIDES)]
    rows = {subject: [[row["timeline"] for row in r.rows(subject, step)] for step in shown] for subject in SIDES}
    return plots.timeline("Three nodes: the longest wait of Java's producer, a line for each round",
                          [(PHASES[step].title, PHASES[step].seconds) for step in shown], rows)


def render(data: Json) -> dict[str, str]:
    r = Results(data)
    measured = [(subject, step) for step in PHASES for subject in SIDES if r.rows(subject, step)]
    parts = ["# Three nodes on a good and a bad day\n", TRIAL if data["trial"] else "",
             f"Both products run with their defaults, so Sluice syncs and Kafka does not. There are {SETUP}. The node that is hit "
             "leads a third of the partitions, and is not the active controller. Figures are medians of the rounds, with the lowest and "
             "the highest in brackets; `perf/METHOD.md` has the method and its limits.\n",
             "".join(f"- {line}\n" for line in (*data["runs"], f"Each node has {data['volume']}")),
             "![Produce latency over time](timeline.svg)\n",
             "Each point is the slowest record of half a second. A phase begins at the dashed line.\n",
             table(["Phase", "What happens", "Measured, s"],
                   [[phase.title, EVENTS.get(step, "Nothing"), f"{phase.seconds:g}"] for step, phase in PHASES.items()
                    if any(step == each for _, each in measured)])]
    for heading, introduction, every in SECTIONS:
        columns = {title: key for title, key in every.items() if any(cell(r, *m, key) != "-" for m in measured)}
        rows = [[PHASES[step].title, SIDES[subject], str(len(r.rows(subject, step))),
                 *(cell(r, subject, step, key) for key in columns.values())] for subject, step in measured]
        parts += [f"## {heading}\n", introduction + "\n", table(["Phase", "Cluster", "Rounds", *columns], rows)]
    parts.append(r.summary(lambda s: SIDES[s["subject"]], lambda s: PHASES[s["step"]].title, DISTURBANCES))
    return {"timeline.svg": timeline(r), "report.md": "\n".join(filter(None, parts))}
