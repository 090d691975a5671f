"""Turns the results.json of perf/cluster into its report and timeline."""

from . import bare_writer, phases, plots
from .pages import TRIAL, show, spread, table
from .phases import PHASES
from .store import Json, Results

SIDES = {"sluice": "Sluice", "upstream": "Kafka"}
STOLEN = 3  # percent: above it, latencies say more about the host than about a broker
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
    ("Latency in ms", "Latency counts from when a record was due. The longest pause is the longest time in which a partition had "
     "records waiting, and acknowledged none.",
     {"Produce p50": "latency.p50", "p99": "latency.p99", "Highest": "latency.max", "End to end p50": "e2e.p50",
      "End to end p99": "e2e.p99", "Longest pause": "longest_pause_ms"}),
    ("Recovery and losses", "*Work* is the time to read the old records, or until the node is in sync again (in the rolling restart, "
     "the slowest node). After each round the log is read back, and compared with what was acknowledged.",
     {"Latency normal after, s": "normal_after_s", "Work, s": "took_s", "Bytes from disk per byte read": "from_disk",
      "Records lost": "lost", "Records repeated": "repeated"}),
    ("CPU", "The cores are those of the three nodes together. The compilers of a JVM that stops in a phase count among them. "
     "The other product's cluster keeps running without load.",
     {"Broker cores": "cores", "JVM compilers besides": "compiler_cores", "The other cluster": "resting_cores",
      "Machine idle, %": "idle_percent", "Steal time, %": "stolen_percent"}),
]


def cell(r: Results, subject: str, step: str, key: str) -> str:
    values, rounds = r.values(subject, step, key), len(r.rows(subject, step))
    if key in ("lost", "repeated"):
        return f"{sum(values):.0f}" + ("" if len(values) == rounds else ", not verified in every round")
    if key == "normal_after_s":
        never = f"not within {PHASES[step].seconds:g} s" + (f" in {rounds - len(values)} of {rounds} rounds" if values else "")
        return "-" if step not in EVENTS else "; ".join([spread(values)] * bool(values) + [never] * (len(values) < rounds))
    return spread(values)


def problems(data: Json) -> str:
    lines = []
    for step in data["steps"]:
        r = step.get("result", {})
        found = ["error" in step and f"failed ({step['error']})", r.get("faults") and f"the load reported {r['faults']} faults",
                 r.get("unacknowledged") and f"{r['unacknowledged']} records were not acknowledged",
                 r.get("overran") and "the work went on after the measured time",
                 r.get("late_ms", 0) > 1 and f"the load generator was late (p99 {show(r['late_ms'])} ms)",
                 r.get("stolen_percent", 0) > STOLEN and f"steal time was {r['stolen_percent']:.0f} %", bare_writer.note(r)]
        if notes := "; ".join(note for note in found if note):
            lines.append(f"- {SIDES[step['subject']]}, {PHASES[step['step']].title}, round {step['round']}: {notes}\n")
    return "".join(lines)


def timeline(r: Results) -> str:
    shown = [step for step in PHASES if step != "swapped"]
    rows = {subject: [[[(t, us / 1e3) for t, us in row["timeline"] if us] for row in r.rows(subject, step)] for step in shown]
            for subject in SIDES}
    return plots.timeline("Produce latency of three nodes: the p99 of each second, one line for each round",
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
             table(["Phase", "What happens", "Measured, s"],
                   [[phase.title, EVENTS.get(step, "Nothing"), f"{phase.seconds:g}"] for step, phase in PHASES.items()])]
    for heading, introduction, columns in SECTIONS:
        rows = [[PHASES[step].title, SIDES[subject], str(len(r.rows(subject, step))),
                 *(cell(r, subject, step, key) for key in columns.values())] for subject, step in measured]
        parts += [f"## {heading}\n", introduction + "\n", table(["Phase", "Cluster", "Rounds", *columns], rows)]
    parts += ["## Failed or disturbed\n", problems(data)] * bool(problems(data))
    return {"timeline.svg": timeline(r), "report.md": "\n".join(filter(None, parts))}
