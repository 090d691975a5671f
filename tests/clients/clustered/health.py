"""A node that is alive and not healthy steps aside, and comes back by itself. Brokers' timeouts and clients have their defaults."""

import contextlib
import json
import os
import pathlib
import subprocess
import time
import urllib.error
import urllib.request

from clustered.checkup import ask
from lib import loopdisk, network
from lib.cluster import BOTH, BROKER, CONTROLLER, LIMIT, QUICK, Cluster
from lib.hiccups import frozen
from lib.results import check, same
from lib.traffic import java_load, under_load
from lib.wait import free_port

PROGRAM = pathlib.Path(__file__).resolve().parent.parent / "py" / "pauses.py"
DEFAULTS = {
    **dict.fromkeys((*QUICK, "broker.heartbeat.interval.ms", "replica.fetch.backoff.ms")),
    "sluice.journal.file.bytes": 2 << 20,
    "sluice.reactors": 1,
}
TOPIC, PARTITIONS = "orders", 6
FULL_PAUSE, PAUSE = 5, 20  # seconds, as docs/internals/health.md says


class Load:
    """py/pauses.py"""

    def __init__(self, c, acks, settings):
        self.c, self.acks = c, acks
        command = [c.ctx.deps / "venv/bin/python", PROGRAM, c.bootstrap, TOPIC, str(PARTITIONS), acks, *settings]
        with open(c.ctx.tmp / "pauses.log", "ab") as log:
            self.proc = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, bufsize=0)
        self.worst = {}

    def look(self):
        self.proc.stdin.write(b"\n")
        seen = json.loads(self.proc.stdout.readline())
        self.worst = {k: max(seen[k], self.worst.get(k, 0)) for k in ("producer", "consumer")}
        return seen

    def flows(self):
        """Waits until new records are acknowledged, and none is held up."""
        before = self.look()["acknowledged"]
        self.c.until(lambda: (seen := self.look())["acknowledged"] > before + 300 and seen["waiting"] < 0.8, "the load to go on")

    def paused(self, what, limit):
        """Checks the longest pause since the last call."""
        self.flows()
        worst, self.worst = self.worst, {}
        self.c.ctx.results.say(f"      {what}: the producer paused {worst['producer']:.1f} s, the consumer {worst['consumer']:.1f} s")
        check(max(worst.values()) <= limit, f"{what}: clients paused for more than {limit} s")

    def finish(self):
        end = json.loads(self.proc.communicate(timeout=2 * LIMIT)[0])
        same((0, 0), (end["failed"], end["undelivered"]), "records that failed, and that were never acknowledged")
        if self.acks == "all":
            same(0, end["lost"], "acknowledged records that are lost")
        else:
            self.c.ctx.results.say(f"      {end['lost']} of {end['acknowledged']} records with acks=1 are lost")


@contextlib.contextmanager
def loaded(c, acks="all", settings=()):
    if not c.partitions(TOPIC):
        c.create(TOPIC, PARTITIONS)
    c.prefer()
    load = Load(c, acks, settings)
    try:
        load.flows()
        load.worst = {}
        yield load
        c.whole()
        load.flows()
        load.finish()
    finally:
        load.proc.kill()
        load.proc.wait()


def cluster(ctx, roles=(BOTH,) * 3):
    c = Cluster(ctx, DEFAULTS)
    for role in roles:
        c.add(role, config={"sluice.metrics.listener": f":{free_port()}"})
    return c


@contextlib.contextmanager
def disks(c, names):
    """A file system for each name. Afterwards the nodes are gone, too."""
    if os.geteuid() or not os.path.exists("/dev/loop-control"):
        raise network.Unavailable("loop devices need root")
    with contextlib.ExitStack() as stack:
        made = []
        for name in names:
            (c.ctx.tmp / name).mkdir()
            made.append(loopdisk.Disk(c.ctx.tmp / name))
            stack.callback(made[-1].down)
            made[-1].up()
        for n in c.nodes:
            stack.callback(n.kill)
        yield made


def get(node, path):
    url = f"http://{node.host}{node.config['sluice.metrics.listener']}{path}"
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=LIMIT) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as e:
        return e.code, e.read().decode()


def metric(node, name):
    return next(int(line.split()[1]) for line in get(node, "/metrics")[1].splitlines() if line.startswith(f"{name} "))


def other(c, node):
    return next(n for n in c.brokers if n is not node)


def await_aside(c, node):
    c.until(lambda: all(node.id not in p.isr for p in c.partitions(TOPIC, other(c, node))), f"node {node.id} to leave the ISRs")


def is_ready(c, node):
    done = subprocess.run([c.ctx.build / "sluice", "ready", "-b", node.bootstrap, "--timeout", "30s"], capture_output=True, text=True,
                          check=False, timeout=LIMIT)
    check(done.returncode == 0 or "not ready: " in done.stderr, f"sluice ready says {done.stderr}")
    return done.returncode == 0


def reports(c, node, status, words):
    """The probe and `sluice cluster` name this node alone, with the reason."""
    c.until(lambda: (got := get(node, "/readyz"))[0] == status and words in got[1], f"/readyz to say {status} and {words!r}")
    same(status == 200, is_ready(c, node), "the verdict of sluice ready")
    command = [c.ctx.build / "sluice", "cluster", "-b", other(c, node).bootstrap]
    done = subprocess.run([*command, "--json"], capture_output=True, text=True, check=False, timeout=LIMIT)
    sick = {r["node"]: r["reason"] for r in map(json.loads, done.stdout.splitlines()) if r["state"] == "sick"}
    check(done.returncode == 1 and list(sick) == [node.id] and words in sick[node.id], f"sluice cluster says {done.stdout}")
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=LIMIT)
    check(f"node {node.id} is sick: " in done.stderr and words in done.stderr, f"sluice cluster says {done.stderr}")


def comes_back(c, node):
    c.whole()
    c.until(lambda: get(node, "/readyz") == (200, "200 OK\n"), f"node {node.id} to be ready")


def catching_up(ctx):
    """A broker that has restarted is ready at once, and in sync only when it has caught up."""
    c = cluster(ctx)
    c.start()
    node, command = c.node(3), [c.ctx.build / "sluice", "ready", "--in-sync", "--timeout", "30s", "-b", c.node(3).bootstrap]
    c.create("slow", replicas=[c.node(1), node], config={"follower.replication.throttled.replicas": "*", "min.insync.replicas": 1})
    c.sluice("config", "set", "broker", "3", "follower.replication.throttled.rate=1000")
    node.stop()
    for _ in range(10):
        c.write("slow", bytes(500_000))
    node.spawn()
    c.until(lambda: get(node, "/insyncz") == (503, "503 Service Unavailable: replicas that are not in sync yet: 1\n"), "one slow replica")
    same((200, True), (get(node, "/readyz")[0], is_ready(c, node)), "/readyz and sluice ready")
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=LIMIT)
    check(done.returncode == 1 and "not in sync yet: 1" in done.stderr, f"sluice ready --in-sync says {done.stdout}{done.stderr}")
    c.sluice("config", "set", "broker", "3", "--unset", "follower.replication.throttled.rate")
    subprocess.run([*command, "--quiet", "--wait", f"{LIMIT}s"], check=True, timeout=2 * LIMIT)
    check(node.id in c.partitions("slow", node)[0].isr, "it is said to be in sync, and is not")
    same((200, "200 OK\n"), get(node, "/insyncz"), "/insyncz")


def full(ctx):
    """The metadata log is on the full disk too. The node stays up, starts again while it is full, and a deleted topic frees it."""
    c = cluster(ctx)
    node = c.node(3)
    with disks(c, ["data"]) as (disk,):
        node.data = disk.dir / "data"
        node.config["sluice.journal.file.bytes"] = 8 << 20  # and as much of a reserve, which holds the first journal file
        c.start()
        c.create("bulk", 1, [node])
        for _ in range(70 if ctx.long else 24):  # after a start the journal and the reserve have to be made again
            c.write("bulk", bytes(900_000))
        c.sluice("topic", "alter", "bulk", "file.delete.delay.ms=0")
        with loaded(c) as load:
            c.until(lambda: disk.fill(0) or metric(node, "sluice_full_log_dirs"), "the disk to be found full")
            await_aside(c, node)
            load.paused("full disk", FULL_PAUSE if ctx.long else PAUSE)  # PAUSE is still below replica.lag.time.max.ms
            reports(c, node, 200, "is full")
            same(bytes(900_000), c.read("bulk", 0), "a record of a partition that has no other replica")
            if ctx.long:
                for i in range(100):  # several blocks of metadata
                    c.create(f"topic-{i}", 1, [c.node(1)])
                check("using its reserve" in node.said(), "the metadata log has not run out of space")
                for end in (node.kill, node.stop):
                    end()
                    disk.fill(0)
                    node.start()
            c.sluice("topic", "delete", "bulk", "--yes")
            comes_back(c, node)
            load.paused("its return", PAUSE)


def freezes(ctx, metadata_apart, frozen_part, controller):
    c = cluster(ctx)
    with disks(c, [f"{part}-{n.id}" for part in ("data", "metadata")[: 1 + metadata_apart] for n in c.nodes]) as made:
        for n in c.nodes:
            n.data = made[n.id - 1].dir / "data"
            n.config["metadata.log.dir"] = made[n.id + 2].dir / "metadata" if metadata_apart else None
        c.start()
        with loaded(c) as load:
            node = c.active() if controller else other(c, c.active())
            with frozen(made[node.id - 1 + 3 * (frozen_part == "metadata")]):
                if frozen_part == "metadata":  # it takes a write to notice
                    other(c, node).call("CreateTopics", 7, {"Topics": [{"Name": "t", "NumPartitions": 1, "ReplicationFactor": 1}]})
                await_aside(c, node)
                load.paused(f"frozen {frozen_part} disk of {'the controller' if controller else 'a broker'}", PAUSE)
                reports(c, node, 503, "is stalled")
                check(metric(node, "sluice_oldest_write_age_ms") > 4000, "the age of the oldest write is not reported")
                check("is stalled, no write completes" in node.said(), "the stall is not logged")
            comes_back(c, node)
            load.paused("its return", FULL_PAUSE)


def frozen_data(ctx):
    freezes(ctx, True, "data", False)


def frozen_metadata(ctx):
    freezes(ctx, True, "metadata", True)


def frozen_broker(ctx):
    freezes(ctx, False, "only", False)


def frozen_controller(ctx):
    freezes(ctx, False, "only", True)


def frozen_standalone(ctx):
    """A standalone broker has nobody to hand over to, and reports the stall all the same."""
    c = cluster(ctx, [BOTH])
    node = c.node(1)
    with disks(c, ["data"]) as (disk,):
        node.data = disk.dir / "data"
        node.config["min.insync.replicas"] = 1
        c.start()
        c.create(TOPIC, PARTITIONS, 1)
        with loaded(c):
            with frozen(disk):
                c.until(lambda: get(node, "/readyz")[0] == 503, "/readyz to fail")
                same(1, metric(node, "sluice_stalled_log_dirs"), "stalled directories")
                check(not is_ready(c, node), "sluice ready succeeds with a stalled disk")
                for command in ("status", "doctor"):
                    check((got := ask(c, command)).status and "is stalled" in got.text, f"sluice {command} says {got.text}")
            comes_back(c, node)
            check(is_ready(c, node), "sluice ready fails after the stall")
            c.until(lambda: ask(c, "status").status == 0, "sluice status to succeed")
        c.stop()
        check(not (node.data / "sluice.probe").exists(), "a probe has left its file")


def slow(ctx):
    """For 30 s the active controller's disk takes writes only every 2.5 s. That is no stall, so without removal nothing moves."""
    c = cluster(ctx)
    c.config["sluice.slow.replica.removal"] = "false"
    with disks(c, [f"data-{n.id}" for n in c.nodes]) as made:
        for n in c.nodes:
            n.data = made[n.id - 1].dir / "data"
        c.start()
        with loaded(c) as load:
            node, before = c.active(), c.partitions(TOPIC)
            changes = [n.said().count("replica role changed") for n in c.nodes]
            for _ in range(12):
                with frozen(made[node.id - 1]):
                    time.sleep(2.5)
                time.sleep(0.05)
            load.paused("slow disk", 2 * PAUSE)
            same(before, c.partitions(TOPIC), "leaders and ISRs")
            same(changes, [n.said().count("replica role changed") for n in c.nodes], "role changes")
            same(0, metric(node, "sluice_isr_resignations_total"), "resignations")


def cut_off(ctx):
    """Clients reach all nodes. A broker loses the controller, then all nodes; then the controller loses all nodes."""
    c = cluster(ctx)
    with network.routed(c.nodes):
        c.start()
        c.create("unsafe", 3, 3, {"min.insync.replicas": 1})  # else the controller would hand over, and nobody be fenced
        for who, whom, acks, words in (
            ("a broker", "the controller", "1", "is fenced"),
            ("a broker", "all", "all", "reaches no controller"),
            ("the controller", "all", "all", "reaches no controller"),
        ):
            with loaded(c, acks) as load:
                active = c.active()
                node = active if who == "the controller" else other(c, active)
                with network.cut(node, [n for n in c.nodes if n is not node and (whom == "all" or n is active)]):
                    await_aside(c, node)
                    load.paused(f"{who} cut off from {whom}", PAUSE)
                    reports(c, node, 503, words)
                comes_back(c, node)


def blocked_port(ctx):
    """Nobody reaches a leader's broker port, while its own connections work."""
    c = cluster(ctx)
    with network.routed(c.nodes):
        c.start()
        with loaded(c) as load:
            node = other(c, c.active())
            rules = [f"from {n.host} to {node.host} ipproto tcp dport {node.port} blackhole" for n in c.nodes if n is not node]
            network.ip(*(f"rule add {rule}" for rule in rules))
            c.until(lambda: all(p.leader != node.id for p in c.partitions(TOPIC)), "its leaderships to move")
            load.paused("blocked port", PAUSE)
            reports(c, node, 200, "followers cannot reach")
            network.ip(*(f"rule del {rule}" for rule in rules))


def full_under_kafka(ctx):
    """Kafka's controller refuses a resignation: the broker has itself fenced once."""
    c = cluster(ctx, [BROKER] * 3)
    c.add(CONTROLLER, "upstream")
    node = c.node(3)
    with disks(c, ["data"]) as (disk,):
        node.data = disk.dir / "data"
        c.start()
        with loaded(c) as load:
            c.until(lambda: disk.fill(0) or metric(node, "sluice_full_log_dirs"), "the disk to be found full")
            await_aside(c, node)
            load.paused("full disk", FULL_PAUSE)
            time.sleep(12)
            same(1, node.said().count("asking to be fenced"), "requests to be fenced")
            disk.release()
            comes_back(c, node)


def standstill(c, load, aside):
    """The longest that one of the counts of lib/traffic.py stands still, until `aside` holds and all have moved for 2 s after that."""
    counts = load.counts()
    moved, longest, until = [time.monotonic()] * len(counts), 0, None
    while until is None or min(moved) < until:
        time.sleep(0.1)
        now, before, counts = time.monotonic(), counts, load.counts()
        longest = max(longest, now - min(moved))
        moved = [now if b > a else at for a, b, at in zip(before, counts, moved, strict=True)]
        check(longest < LIMIT, f"the load stands still: {counts}\n{c.metadata()}\n{load.said()}")
        until = until or (now + 2 if aside() else None)
    return longest


def each_fault(ctx, start_load, topic, limits):
    """The active controller's disk freezes, then a node is cut off, then a disk is full."""
    c = cluster(ctx)
    with disks(c, [f"data-{n.id}" for n in c.nodes]) as made, network.routed(c.nodes):
        for n in c.nodes:
            n.data = made[n.id - 1].dir / "data"
        c.start()

        @contextlib.contextmanager
        def filled(node):
            c.until(lambda: made[node.id - 1].fill(0) or metric(node, "sluice_full_log_dirs"), "the disk to be found full")
            yield
            made[node.id - 1].release()

        faults = {
            "frozen": lambda node: frozen(made[node.id - 1]),
            "cut off": lambda node: network.cut(node, [n for n in c.nodes if n is not node]),
            "full": filled,
        }
        with start_load(c) as load:
            for (name, fault), limit in zip(faults.items(), limits, strict=True):
                c.prefer()
                load.flows()
                node = c.active()
                with fault(node):
                    pause = standstill(c, load, lambda n=node: all(n.id not in p.isr for p in c.partitions(topic, other(c, n))))
                ctx.results.say(f"      {name}: clients paused {pause:.1f} s")
                check(pause <= limit, f"{name}: clients paused for more than {limit} s")
                comes_back(c, node)


def java(ctx):
    each_fault(ctx, java_load, "steady", (PAUSE, PAUSE, FULL_PAUSE))


def transactions(ctx):
    """Coordinators move too. Nothing is lost or doubled; the pauses depend on timeouts that py/traffic.py sets."""
    each_fault(ctx, under_load, "source", [LIMIT] * 3)


CASES = [catching_up, full]
LONG = [frozen_data, frozen_metadata, frozen_broker, frozen_controller, frozen_standalone, slow]
LONG += [cut_off, blocked_port, full_under_kafka, java, transactions]
