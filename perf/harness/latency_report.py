"""Turns the results of perf/latency into its page."""

from . import rounds
from .latency import EVERY_SUBJECT, STEPS
from .pages import MEDIANS, table
from .published_report import BEHIND
from .retention import MIB
from .store import Results

COLUMNS = {"MB/s": "mb_per_s", "p50 ms": "latency.p50", "p99": "latency.p99", "p99.9": "latency.p999",
           "Seconds omitted, %": "omitted_percent", "p99 with those": "whole.p99", "p99.9 with those": "whole.p999",
           "Broker cores": "cores", "Machine idle, %": "idle_percent", "Bytes written per byte": "amplification",
           "Deleted per byte": "deleted_share", "Reused segments, %": "reused_percent"}


def render(r: Results) -> str:
    parts = []
    for name, step in STEPS.items():
        subjects = [subject for subject in step.subjects if r.rows(subject, name)]
        columns = {title: key for title, key in COLUMNS.items() if any(r.values(subject, name, key) for subject in subjects)}
        rows = [[EVERY_SUBJECT[subject].label, *(r.cell(subject, name, key) for key in columns.values())] for subject in subjects]
        if rows:
            parts.append(f"## {step.title}\n\n{'One node' if step.nodes == 1 else 'Three nodes'} on {step.fs.replace('xfs', 'XFS')}, "
                         f"{step.load.partitions} partitions, segments of {step.segment_bytes // MIB} MiB, "
                         f"rounds of {r.median(subjects[0], name, 'seconds'):.0f} s. Clients: `{step.load.keys}`.\n\n"
                         + table(["Broker", *columns], rows))
    return rounds.page(r, "Produce latency while retention deletes", f"""\
Java's producers send records of 1 KiB with `acks=all`. Each node has 2.5 GiB, and a modelled volume of 131 MB/s and 3,000 IOPS.
**Sluice syncs before it acknowledges, and Kafka does not,** unless a row says otherwise. Latency counts from when a record was due.
Seconds in which the machine itself stalled are omitted for all brokers, except in two columns.
Writes and deletions are those of one node, and cores those of all.
{MEDIANS} See [the method](../METHOD.md#latency-while-retention-deletes).

""" + "\n".join(parts), lambda result: [BEHIND.size(result) and "the broker did not keep the pace"])
