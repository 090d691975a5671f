"""Steps in which consumers read records that were written earlier, from memory or from disk."""

import concurrent.futures
import signal
import threading

from . import bench, clients, steps
from .device import Result, costs, drop_pages, evict, rest, sample, sync
from .subjects import Subject
from .sustained import PROGRESS, Load, Topic, fill, model_rate, paced, stored_records

OLD_TOPICS, BESIDE_RATE = 3, 5000


def backlog(run: steps.Runner, subject: Subject, topic: Topic, seconds: float) -> None:
    """Leaves more records on disk, and none in memory, than the disk delivers in that time."""
    fill(run, subject, topic, int(seconds * (model_rate() or 500e6) / 1000))
    evict(subject, topic.name)


def fill_memory(run: steps.Runner, subject: Subject, limit: int) -> None:
    """Writes more than a broker can cache under this limit, so that no step pays for the first use of memory. Kafka's heap has the rest."""
    subject.unread = [Topic(f"old-{i}", 12) for i in range(OLD_TOPICS)]
    for topic in subject.unread:
        fill(run, subject, topic, int(0.87 * limit / OLD_TOPICS / 1000), "batch.bytes=256k", "spread=sticky")
    rest(subject)


def old(run: steps.Runner, subject: Subject, topic: Topic) -> Result:
    """Each round reads another topic of `fill_memory`, which newer records have displaced. That spares Sluice a restart."""
    if subject.unread:
        source = subject.unread.pop(0)
    else:
        backlog(run, subject, source := Topic("old", 12), run.scale)
    rest(subject)
    drop_pages(subject.broker.segments(source.name))
    consumer = ["consume", f"topic={source.name}", f"records={stored_records(subject, source)}", f"duration.s={run.scale}"]
    producer = ["produce", f"topic={topic.name}", "producers=1", f"rate={BESIDE_RATE}", "spread=sticky", "linger.ms=5", "duration.s=600"]
    with bench.Load(run.build, subject.address, *producer, wrapper=run.wrapper, progress=True) as load:
        next(filter(PROGRESS.match, load.process.stderr or ()))  # the producer has begun
        first = sample(subject)
        read = run.bench(subject, consumer, run.scale)["consumed"]
        last = sample(subject)
        load.process.send_signal(signal.SIGINT)
        latency = steps.percentiles(load.result(60, allow_faults=True)["latency_us"])
    return costs(first, last, 0) | {"read_mb_per_s": read["mb_per_s"], "latency": latency, "from_disk": True,
                                    "read_amplification": (last.read - first.read) / read["wire_bytes"]}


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
