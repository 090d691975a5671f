"""A light load of real producers with their default settings, and a count of the records that each lost, repeated or failed.

A writer is one client's process. For each line `MODE KEY...` of its input it sends those keys, in one call if it can, to the topic
CLIENT.MODE. The client id is MODE-app. For each record it prints `MODE KEY ok` or `MODE KEY ERROR`.
"""

import collections
import contextlib
import itertools
import subprocess
import threading
import time

from . import drivers
from .results import check
from .wait import Deadline

CLIENTS = ("java", "librdkafka", "kafka-python", "aiokafka", "kafkajs", "franz-go", "sarama")
MODES = ("defaults", "acks0", "acks1", "idempotent")
KEYS_IN_A_CALL, CALLS_IN_FLIGHT, PARTITIONS = 6, 5, 3
Counts = collections.namedtuple("Counts", "sent lost repeated failed leader_changes")


def available(ctx):
    """The clients that this machine can build. The others are reported as skipped."""
    parts = {"franz-go": "franz", "sarama": "sarama"}
    return [client for client in CLIENTS if client not in parts or drivers.have(ctx, parts[client], client)]


def command(client, deps, bootstrap):
    return {
        "java": drivers.tool(deps, drivers.HERE / "clustered/Writer.java", bootstrap),
        "kafkajs": ["node", drivers.HERE / "node/writer.js", deps / "node", bootstrap],
        "franz-go": [deps / "franz/driver", bootstrap],
        "sarama": [deps / "sarama/driver", bootstrap, "writer"],
    }.get(client, [deps / "venv/bin/python", drivers.HERE / "py/writer.py", client, bootstrap])


class Producer:
    """Its keys count up from 0. Those below `first` warmed it up, and are not judged."""

    def __init__(self, topic):
        self.topic, self.first, self.sent = topic, 0, 0
        self.acked, self.errors = set(), {}

    def waiting(self):
        return self.sent - len(self.acked) - len(self.errors)

    def judged(self):
        return range(self.first, self.sent)


class Writer:
    def __init__(self, c, client, modes):
        self.client, self.log = client, c.ctx.tmp / f"{client}.log"
        self.producers = {mode: Producer(f"{client}.{mode}") for mode in modes}
        with self.log.open("w") as log:
            pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": log}
            self.proc = subprocess.Popen(command(client, c.ctx.deps, c.bootstrap), text=True, bufsize=1, **pipes)
        threading.Thread(target=self.read_results, daemon=True).start()

    def read_results(self):
        for line in self.proc.stdout:
            mode, key, result = line.rstrip().split(" ", 2)
            if result == "ok":
                self.producers[mode].acked.add(int(key))
            else:
                self.producers[mode].errors[int(key)] = result

    def send(self):
        for mode, p in self.producers.items():
            if p.waiting() < CALLS_IN_FLIGHT * KEYS_IN_A_CALL:
                p.sent += KEYS_IN_A_CALL
                with contextlib.suppress(BrokenPipeError):  # `check_alive` reports it
                    print(mode, *range(p.sent - KEYS_IN_A_CALL, p.sent), file=self.proc.stdin)

    def check_alive(self):
        if self.proc.poll() is not None:
            check(False, f"{self.client} has ended:\n{self.log.read_text(errors='replace')[-2000:]}")

    def close(self):
        self.proc.kill()
        self.proc.wait()


class Load:
    def __init__(self, c, writers, period):
        self.cluster, self.writers, self.epochs = c, writers, {}
        self.producers = [p for w in writers for p in w.producers.values()]
        self.topics = [p.topic for p in self.producers]
        self.stopping = threading.Event()
        self.pacer = threading.Thread(target=self.pace, args=(period / len(writers),), daemon=True)
        self.pacer.start()

    def pace(self, pause):
        turns = itertools.cycle(self.writers)
        while not self.stopping.wait(pause):
            next(turns).send()

    def stop(self):
        self.stopping.set()
        self.pacer.join()

    def await_each(self, condition, what):
        def holds(p):
            for w in self.writers:
                w.check_alive()
            return condition(p)

        for p in self.producers:
            self.cluster.until(lambda p=p: holds(p), f"{p.topic} {what}")

    def flows(self, calls=1):
        """Waits until so many new calls of each producer have succeeded."""
        goals = {p: p.sent - len(p.errors) + calls * KEYS_IN_A_CALL for p in self.producers}
        self.await_each(lambda p: len(p.acked) >= goals[p], "to be written")

    def leader_epochs(self):
        """Each topic's sum. Unlike samples of its leaders, it misses no change."""
        topics = self.cluster.running[0].call("Metadata", 9, {"Topics": [{"Name": topic} for topic in self.topics]})["Topics"]
        return {t["Name"]: sum(p["LeaderEpoch"] for p in t["Partitions"]) for t in topics}

    def warm_up(self):
        """The clients start and connect, which loads the machine. Then the leaders learn their replicas' usual times."""
        self.flows()
        self.flows(15)
        self.cluster.whole()
        self.epochs = self.leader_epochs()
        for p in self.producers:
            p.first = p.sent

    def count(self, p, deadline, leader_changes):
        """A record that was acknowledged with acks=0 or acks=1 becomes readable later, so it is lost only after the deadline."""
        while True:
            keys = self.cluster.kcat("-C", "-t", p.topic, "-e", "-q", "-f", "%k\n", "-X", "fetch.wait.max.ms=10")
            stored = collections.Counter(map(int, keys.split()))
            lost = sum(key in p.acked and not stored[key] for key in p.judged())
            if not lost or deadline.passed():
                repeated, failed = sum(stored[key] > 1 for key in p.judged()), sum(key in p.errors for key in p.judged())
                return Counts(len(p.judged()), lost, repeated, failed, leader_changes)
            time.sleep(1)

    def finish(self):
        """Ends the load, and returns the Counts of each topic. Prints their sum, and those of each topic that was affected."""
        self.flows()
        self.stop()
        self.await_each(lambda p: not p.waiting(), "to have a result for each record")
        epochs, deadline, say = self.leader_epochs(), Deadline(15), self.cluster.ctx.results.say
        counts = {p.topic: self.count(p, deadline, epochs[p.topic] - self.epochs[p.topic]) for p in self.producers}
        for p in self.producers:
            if any(counts[p.topic][1:]):
                errors = {error for key, error in p.errors.items() if key >= p.first}
                say("; ".join([f"      {p.topic}: {describe(counts[p.topic])}", *sorted(errors)[:3]]))
        say(f"      all topics ({len(counts)}): {describe(Counts(*map(sum, zip(*counts.values(), strict=True))))}")
        return counts


def describe(counts):
    return ", ".join(f"{number} {name.replace('_', ' ')}" for name, number in counts._asdict().items())


def check_none(counts, *fields):
    """No topic has any of these Counts."""
    found = {field: [topic for topic, each in counts.items() if getattr(each, field)] for field in fields}
    check(not any(found.values()), "\n".join(f"{field}: {' '.join(topics)}" for field, topics in found.items() if topics))


@contextlib.contextmanager
def writing(c, clients, modes=MODES, period=0.4, replicas=3):
    """Creates the topics, and yields a Load that is warmed up. Each producer makes a call every `period` seconds."""
    for client, mode in itertools.product(clients, modes):
        c.create(f"{client}.{mode}", PARTITIONS, replicas)
    with contextlib.ExitStack() as stack:
        load = Load(c, [stack.enter_context(contextlib.closing(Writer(c, client, modes))) for client in clients], period)
        stack.callback(load.stop)
        load.warm_up()
        yield load
