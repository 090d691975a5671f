"""Steps with other people's load generators at their default settings: Kafka's own tools, and librdkafka through kcat."""

import concurrent.futures
import functools
import os

from . import steps
from .device import Result, costs, rest, sample, sync
from .subjects import Subject
from .sustained import Topic, new_group, stored_records


def perf_test(run: steps.Runner, subject: Subject, topic: str, records: int, seconds: float) -> Result:
    """kafka-producer-perf-test; its own rate leaves out the JVM's start, and the final sync of a broker that does not sync is added."""
    first = sample(subject)
    out = run.java("org.apache.kafka.tools.ProducerPerformance", [
        "--topic", topic, "--num-records", records, "--throughput", -1, "--record-size", 1000,
        "--command-property", f"bootstrap.servers={subject.address}"], seconds)
    acknowledged = sample(subject).at
    if subject.durability != "synced":
        sync(subject)
    last = sample(subject)
    found = steps.PERF.findall(out)[-1]
    first.at = acknowledged - records / float(found[0])
    latency = {"count": records, "p50": int(found[4]) * 1e3, "p99": int(found[6]) * 1e3, "max": float(found[3]) * 1e3}
    return {"mb_per_s": records / 1000 / (last.at - first.at), "acknowledged_mb_per_s": float(found[0]) / 1000,
            "latency": latency} | costs(first, last, records * 1000)


def record_count(run: steps.Runner, subject: Subject) -> int:
    """On two cores the perf test's JIT compiler halves its rate for ten seconds, so a run must last longer than that.

    Kafka with an fsync for each request takes twenty times as long, and gets fewer records.
    """
    return int((3000 if subject.name == "upstream-synced" else 120000) * run.scale)


def consumer_perf_test(run: steps.Runner, subject: Subject, topic: str, records: int) -> float:
    """The MB/s of kafka-consumer-perf-test in a new group, without the time that it takes to join."""
    out = run.java("org.apache.kafka.tools.ConsumerPerformance", [
        "--bootstrap-server", subject.address, "--topic", topic, "--num-records", records, "--timeout", 60000,
        "--group", new_group(), "--hide-header"], run.scale * 4)
    # start, end, MiB, MiB/s, records, records/s, rebalance ms, fetch ms, fetch MiB/s, fetch records/s
    fields = out.strip().splitlines()[-1].split(",")
    if int(fields[4]) < records:
        raise RuntimeError(f"the group read {fields[4]} records of {records}")
    return float(fields[9]) / 1000


def java(run: steps.Runner, subject: Subject, topic: Topic) -> Result:
    rest(subject)
    return perf_test(run, subject, topic.name, record_count(run, subject), run.scale * 8)


def java_with_group(run: steps.Runner, subject: Subject, topic: Topic) -> Result:
    """The same while kafka-consumer-perf-test reads every record of the topic."""
    records = stored_records(subject, topic) + record_count(run, subject)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        reading = pool.submit(consumer_perf_test, run, subject, topic.name, records)
        return java(run, subject, topic) | {"read_mb_per_s": reading.result()}


@functools.cache
def lines(count: int) -> str:
    """The path of a file in memory. It stays, because freeing that much can make a virtual disk pause."""
    with open(fd := os.memfd_create("lines"), "wb", closefd=False) as file:
        file.writelines([b"k" * 1000 + b"\n"] * count)
    return f"/proc/{os.getpid()}/fd/{fd}"


def kcat(run: steps.Runner, subject: Subject, topic: Topic) -> Result:
    path = lines(records := record_count(run, subject))
    rest(subject)
    first = sample(subject)
    run.execute(["kcat", "-P", "-b", subject.address, "-t", topic.name, "-l", path], run.scale * 4)
    acknowledged = sample(subject).at
    if subject.durability != "synced":
        sync(subject)
    last = sample(subject)
    return {"mb_per_s": records / 1000 / (last.at - first.at), "acknowledged_mb_per_s": records / 1000 / (acknowledged - first.at),
            "latency": {}} | costs(first, last, records * 1000)
