"""Real slow disks, slow and dead links and pauses: on Sluice's nodes alone, beside Kafka's, and beside those of an earlier release."""

import collections
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import random
import re
import shutil
import threading
import time

from lib import batch, network, release, slowdisk, slowness, threads
from lib.cluster import BOTH, BROKER, CONTROLLER, QUICK, Cluster
from lib.results import Unavailable, check
from lib.traffic import under_load


@contextlib.contextmanager
def on_slow_disks(ctx, nodes, kind="ext4"):
    """Yields each node's disk."""
    with contextlib.ExitStack() as stack:
        disks = {node: slowdisk.Disk(ctx.tmp, node.dir, kind, 1 << 30) for node in nodes}
        for node, disk in disks.items():
            stack.callback(disk.down)
            disk.up()
            stack.callback(node.kill)
            node.data = disk.dir / "data"
        yield disks


def follower_disk(ctx):
    """A follower on a slow disk leaves the ISR, although it never lags by more than one record, and returns when the disk is fast."""
    c = Cluster(ctx, {"sluice.cluster.enable": "true"})
    leader, other, slow = c.add(BOTH), c.add(BROKER), c.add(BROKER)
    slowdisk.serve_metrics([leader])

    def isr_after_a_write():
        c.write("orders", b"record")
        return c.partitions("orders")[0].isr

    with on_slow_disks(ctx, [slow]) as disks:
        c.start()
        c.create("orders", 1, [leader, other, slow])
        for _ in range(50):  # the leader learns the usual times
            isr_after_a_write()
        with disks[slow].slowed(1000):
            c.until(lambda: slow.id not in isr_after_a_write(), "the slow follower to leave the ISR")
            check(slowdisk.counted([leader], slowdisk.REMOVALS), "no removal is counted")
        c.until(lambda: len(isr_after_a_write()) == 3, "the follower to return")
        c.stop()
        c.same_replicas("orders")


def disk_waits(node):
    """Each of its reactors that sleeps in the file system now: the number of that sleep, and the kernel's stack."""
    for task in pathlib.Path(f"/proc/{node.pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # a worker has ended
            status = (task / "status").read_text()
            if "\nState:\tD" in status and (task.name == str(node.pid) or status.startswith("Name:\treactor-")):
                stack = " ".join(re.findall(r"] ([\w.]+)", (task / "stack").read_text()))
                if re.search("ext4|xfs", stack) and "fault" not in stack:  # the program's own pages are on another disk
                    yield task.name, re.search(r"\nvoluntary_ctxt_switches:.*", status)[0], stack


def reactors_never_wait(ctx, kind="ext4"):
    """No reactor sleeps for a slow disk while the node appends, rolls, writes back, reads, and creates and deletes topics."""
    if not os.path.exists("/proc/self/stack"):
        raise Unavailable("this kernel shows no stacks")
    c = Cluster(ctx, {"min.insync.replicas": 1, "sluice.writeback.age.ms": 100, "log.segment.delete.delay.ms": 0})
    c.config |= {"sluice.cluster.enable": "true", "metadata.log.max.record.bytes.between.snapshots": 1024, "sluice.scrub.interval.ms": 1000}
    node, seen, ending = c.add(BOTH), collections.Counter(), threading.Event()

    def append(to, n):
        to.produce("orders", n % 4, batch.encode([bytes(100_000 if n % 3 else 100)]))

    def administer(to, n):
        c.create(f"brief-{n}", 1, 1)
        c.write(f"brief-{n}", b"record")
        to.delete_topic(f"brief-{n}")

    def repeat(work):
        with node.connect() as to:
            for n in itertools.takewhile(lambda _: not ending.wait(0.02), itertools.count()):
                work(to, n)

    with on_slow_disks(ctx, [node], kind) as disks, concurrent.futures.ThreadPoolExecutor(4) as pool:
        c.start()
        c.create("orders", 4, 1, {"internal.segment.bytes": 1 << 18})
        with disks[node].slowed(80):
            c.write("orders", b"the first slow write")
            loads = [pool.submit(repeat, work) for work in (append, append, administer, lambda to, n: to.fetch("orders", n % 4, 0))]
            threading.Timer(30 if ctx.long else 6, ending.set).start()
            while not ending.wait(0.02):
                seen.update(disk_waits(node))
        for load in loads:
            load.result()
        c.stop()
    waits = collections.Counter(stack for (_, _, stack), samples in seen.items() if samples > 2)
    check(not waits, "a reactor waited for the disk:\n" + "\n".join(f"{count} times in {stack}" for stack, count in waits.items()))


def reactors_never_wait_on_xfs(ctx):
    reactors_never_wait(ctx, "xfs")


def loses_nothing(ctx, make_foreign):
    """Each kind of slowness strikes a broker of each program. Meanwhile a second broker may die or lose its disk.

    The seed decides whose controller it is. There are four brokers, so some partitions have the two replicas that a removal must leave.
    """
    seed = int(os.environ.get("SLUICE_TEST_FAULTS", threads.SEED if (threads.SEED or "").isdigit() else 0))
    ctx.results.say(f"      SLUICE_TEST_FAULTS={seed}")
    c, draw = Cluster(ctx, QUICK | {"replica.lag.time.max.ms": 10_000}), random.Random(seed)
    controller, foreign, ours = c.add(CONTROLLER), c.add(BROKER), [c.add(BROKER) for _ in range(3)]
    for node in (foreign, controller) if seed % 2 else (foreign,):
        make_foreign(node)
    rounds = [(kind, node) for kind in slowness.KINDS for node in (foreign, draw.choice(ours))]
    with network.routed(c.nodes), on_slow_disks(ctx, c.brokers) as disks:
        c.start()
        with under_load(c, in_step=True) as load:
            for number, (kind, node) in enumerate(draw.sample(rounds, len(rounds))):
                second, fate = draw.choice([n for n in c.brokers if n is not node]), ("loses its disk", "runs on", "dies")[number % 3]
                with slowness.drawn(kind, draw, node, [disks[node]]) as what:
                    time.sleep(draw.uniform(2, 7))  # a hand-over begins after about 3 s
                    short = sum(len(p.isr) < 3 for p in c.partitions("source", second))
                    ctx.results.say(f"      {what}; {short} partitions are under-replicated; node {second.id} {fate}")
                    if fate != "runs on":
                        second.kill()
                        if fate == "loses its disk":
                            shutil.rmtree(second.data)
                        time.sleep(draw.uniform(0, 4))
                c.start()
                c.prefer()
                load.flows()


def beside_kafka(ctx):
    loses_nothing(ctx, lambda node: setattr(node, "kind", "upstream"))


def beside_last_release(ctx, commit=release.LAST):
    loses_nothing(ctx, lambda node: setattr(node, "binary", release.build_of(commit, ctx.deps) / "sluiced"))


def beside_oldest_release(ctx):
    beside_last_release(ctx, release.FIRST_WITH_ROLLING)


CASES = [follower_disk, reactors_never_wait]
LONG = [reactors_never_wait_on_xfs, beside_kafka, beside_last_release, beside_oldest_release]
