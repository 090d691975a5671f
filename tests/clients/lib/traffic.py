"""The load under which a cluster is troubled: py/traffic.py, which says what it does and checks."""

import contextlib
import pathlib
import subprocess

from .cluster import LIMIT, SMALL_JVM
from .results import check
from .wait import Timeout

PROGRAM = pathlib.Path(__file__).resolve().parent.parent / "py" / "traffic.py"
TOPICS, PARTITIONS = ("source", "copy"), 6


class Traffic:
    def __init__(self, cluster, name, command):
        self.cluster = cluster
        self.log = cluster.ctx.tmp / f"{name}.log"
        with open(self.log, "wb") as log:
            self.proc = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, bufsize=0)

    def said(self):
        return "\n".join(self.log.read_text(errors="replace").splitlines()[-15:])

    def counts(self):
        """Of each partition how many records were written, then how many copied (if the load copies), then how many read."""
        with contextlib.suppress(BrokenPipeError):
            self.proc.stdin.write(b"\n")
        line = self.proc.stdout.readline()
        check(line, f"the load has ended:\n{self.said()}")
        return [int(n) for n in line.split()]

    def flows(self, transactions=True):
        """Waits until each partition has a new record that was written, copied and read."""
        counts = self.counts()
        written = counts[:PARTITIONS] * (len(counts) // PARTITIONS)
        if not transactions:
            written[PARTITIONS : 2 * PARTITIONS] = [-1] * PARTITIONS
        try:
            self.cluster.until(lambda: all(b > a for a, b in zip(written, self.counts(), strict=True)), "the load to go on")
        except Timeout as e:
            check(False, f"{e}: {self.counts()}\n{self.cluster.metadata()}\n{self.said()}")

    def finish(self):
        self.flows()
        out, _ = self.proc.communicate(timeout=2 * LIMIT)
        check(self.proc.returncode == 0, f"the load has failed:\n{self.said()}")
        self.cluster.ctx.results.say(f"      {out.decode().strip()}")


@contextlib.contextmanager
def running(cluster, name, command):
    load = Traffic(cluster, name, command)
    try:
        load.flows()
        yield load
        cluster.whole()
        load.finish()
    finally:
        load.proc.kill()
        load.proc.wait()


def java_load(cluster, replicas=3, config=None):
    """Java's producer and consumer group with their default settings: java/Steady.java."""
    cluster.create("steady", PARTITIONS, replicas, config)
    return running(cluster, "steady", cluster.java(SMALL_JVM, "Steady", cluster.bootstrap, "steady", str(PARTITIONS)))


@contextlib.contextmanager
def under_load(cluster, in_step=False):
    """At the end the cluster is stopped, and its replicas are compared."""
    for topic in TOPICS:
        cluster.create(topic, PARTITIONS, config={"segment.bytes": 1 << 20})
    command = [cluster.ctx.deps / "venv/bin/python", PROGRAM, cluster.bootstrap, *TOPICS, str(PARTITIONS)]
    with running(cluster, "traffic", command + (["--in-step"] if in_step else [])) as load:
        yield load
    cluster.whole()
    cluster.stop()
    for topic in TOPICS:
        cluster.same_replicas(topic)
