"""Steps in which consumers read records that were written earlier, from memory or from disk."""

import concurrent.futures
import threading

from . import clients, steps
from .device import Result, costs, evict, sample, sync
from .subjects import Subject
from .sustained import Load, Topic, fill, model_rate, paced


def backlog(run: steps.Runner, subject: Subject, topic: Topic, seconds: float) -> None:
    """Leaves more records on disk, and none in memory, than the disk delivers in that time."""
    fill(run, subject, topic, int(seconds * (model_rate() or 500e6) / 1000))
    evict(subject, topic.name)


def recent(run: steps.Runner, subject: Subject, topic: Topic) -> Result:
    records = int(300000 * run.scale)
    fill(run, subject, topic, records)
    first = sample(subject)
    rate = clients.consumer_perf_test(run, subject, topic.name, records)
    last = sample(subject)
    return costs(first, last, 0) | {"read_mb_per_s": rate, "read_amplification": (last.read - first.read) / (records * 1000)}


def cold(consumers: int) -> Load:
    def step(run: steps.Runner, subject: Subject, topic: Topic) -> Result:
        backlog(run, subject, topic, run.scale * 2)
        first = sample(subject)
        read = run.bench(subject, ["consume", f"topic={topic.name}", f"subscriptions={consumers}"], run.scale * 10)["consumed"]
        last = sample(subject)
        return costs(first, last, 0) | {"read_mb_per_s": read["mb_per_s"],
                                        "read_amplification": (last.read - first.read) / read["wire_bytes"]}

    return step


def catch_up(rate: int, keys: str) -> Load:
    """Kafka's file system is synced every two seconds. Otherwise its writes would wait in the page cache until the window is over."""

    def step(run: steps.Runner, subject: Subject, topic: Topic) -> Result:
        backlog(run, subject, topic, run.paced_s * 1.1)
        done = threading.Event()

        def write_back() -> None:
            while subject.durability == "not synced" and not done.wait(2):
                sync(subject)

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            syncing = pool.submit(write_back)
            try:
                result = paced(rate, f"{keys} catchup=1")(run, subject, topic)
            finally:
                done.set()
            syncing.result()
        read = result["catchup_mb_per_s"]
        return result | {"read_mb_per_s": read, "read_amplification": result["device_read_mb_per_s"] / read if read else None}

    return step
