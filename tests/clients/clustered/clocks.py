"""Wrong wall clocks, by libfaketime, destroy nothing (docs/OPERATIONS.md)."""

import json
import signal
import struct
import subprocess
import time

from lib import batch, tiering
from lib.cluster import BOTH, BROKER, CONTROLLER, LIMIT, Cluster, three
from lib.kdc import shifted
from lib.results import check, same

from .coordinators import GROUP, coordinator, key_at

YEAR, WEEKEND = 365 * 86400, 2 * 86400
TOPIC, PARTITIONS = "orders", 3
OFTEN = {"log.retention.check.interval.ms": 200, "offsets.retention.check.interval.ms": 200}
CHECKS = 3  # seconds, for libfaketime to read its file and for several checks of retention


def faketime(*variables):
    """jemalloc reads the clock while libfaketime initializes, which hangs. So libc's allocator comes first, also for C++."""
    library = shifted(0)["LD_PRELOAD"].replace("libfaketime.", "libfaketimeMT.")
    return ["env", f"LD_PRELOAD={library}:libc.so.6:libstdc++.so.6", "DONT_FAKE_MONOTONIC=1", *variables]


def set_clock(node, seconds):
    (node.dir / "clock.new").write_text(f"{seconds:+d}\n")
    (node.dir / "clock.new").rename(node.dir / "clock")


def add_with_clock(c, roles):
    node = c.add(roles)
    node.binary = c.ctx.unsanitized("sluiced")
    node.wrapper = faketime(f"FAKETIME_TIMESTAMP_FILE={node.dir / 'clock'}", "FAKETIME_CACHE_DURATION=1")
    set_clock(node, 0)
    return node


def sluice(c, *args, clock=0):
    command = [c.ctx.unsanitized("sluice"), *args, "-b", c.bootstrap]
    wrapper = faketime(f"FAKETIME={clock:+d}") if clock else []
    return subprocess.run([*wrapper, *command], capture_output=True, text=True, timeout=LIMIT, check=False)


def await_states(c, *states):
    def shown():
        return [row.split("\t")[1] for row in sorted(sluice(c, "clock", "show").stdout.splitlines())]

    c.until(lambda: shown() == list(states), f"the clocks to be {states}")


def fill(c, node):
    """Returns a group that `node` coordinates."""
    c.create(TOPIC, PARTITIONS, len(c.brokers))
    for p in range(PARTITIONS):
        c.write(TOPIC, b"kept", p)
    group = key_at(c, node, GROUP, "idle")
    with node.connect() as link:
        c.until(lambda: link.commit(group, TOPIC, 1, 1) == [0], "a commit")
    return group


def left(c, group):
    """The replicas that have their record, and the group's offset."""

    def committed():
        with coordinator(c, group, GROUP).connect() as link:
            offsets, error = link.committed(group, TOPIC, 1)
        return not error and offsets

    return sum(int(f.stem) == 0 for n in c.brokers for f in n.segments(TOPIC)), c.until(committed, "the group's offset")[0]


def all_is_kept(c, group, when):
    time.sleep(CHECKS)
    same((PARTITIONS * len(c.brokers), 1), left(c, group), f"replicas with records, and the committed offset, {when}")
    same([b"kept"] * PARTITIONS, [c.read(TOPIC, 0, p) for p in range(PARTITIONS)], f"the records {when}")


def restart_without_history(c, node):
    """As after an upgrade: only the other nodes can show that its clock is wrong."""
    node.stop()
    (node.data / "sluice.clock").unlink()
    set_clock(node, YEAR)
    node.start()
    c.prefer()


def year_ahead(ctx):
    c = Cluster(ctx, OFTEN)
    wrong, *others = (add_with_clock(c, BOTH) for _ in range(3))
    c.start()
    group = fill(c, wrong)
    set_clock(wrong, YEAR)
    all_is_kept(c, group, "after one clock has leaped")
    await_states(c, "disagrees", "trusted", "trusted")
    doctor = sluice(c, "doctor")
    same(1, doctor.returncode, "exit status of doctor")
    for text in (doctor.stdout, wrong.said()):
        check("the clock is 365 days ahead" in text, f"the clock is not named: {text}")
    check("overdue" not in doctor.stdout, f"the scrubber is blamed: {doctor.stdout}")
    if ctx.long:
        same(1, sluice(c, "clock", "accept", "--yes", clock=YEAR).returncode, "exit status of accepting one node's time")
    restart_without_history(c, wrong)
    all_is_kept(c, group, "after a start with a wrong clock")

    for node in others:
        set_clock(node, YEAR)
    all_is_kept(c, group, "after all clocks have leaped")
    accepted = sluice(c, "clock", "accept", "--yes", clock=YEAR)
    same(0, accepted.returncode, f"exit status of accepting a real leap ({accepted.stderr})")
    c.until(lambda: left(c, group) == (0, -1), "all to expire, also on followers")
    c.stop()


def pass_weekend(c):
    """Restarts the cluster as if its last run had ended two days ago. engine/base/steady_clock.h has the file's format."""
    c.stop()
    body = struct.pack(">Iqqq", 1, int(time.time() - WEEKEND) * 1000, 0, 0)
    for node in c.nodes:
        (node.data / "sluice.clock").write_bytes(struct.pack(">I", batch.crc32c(body)) + body)
    c.start()
    await_states(c, *["resumed"] * len(c.brokers))


def retention_goes_on(ctx):
    """Records expire beside further writes, none early, and at last the active segments do."""
    store, retention = tiering.Directory(ctx.tmp / "store"), 2
    c = three(ctx, tiering.CONFIG | store.settings())
    c.create(TOPIC)
    old = batch.encode([b"old"], timestamp=int(time.time() - WEEKEND) * 1000)
    c.at_leader(TOPIC, 0, lambda link: link.produce(TOPIC, 0, old))
    pass_weekend(c)
    tiered = {"remote.storage.enable": "true"}
    topics = {"plain": {}, "tiered": tiered, "remote": tiered | {"local.retention.ms": 1}}
    sent = {topic: [] for topic in topics}  # by offset
    for topic, more in topics.items():
        c.create(topic, config={"retention.ms": retention * 1000, "segment.bytes": 4096, **more})

    def start_of(topic):
        start = c.at_leader(topic, 0, lambda link: link.fetch(topic, 0, len(sent[topic]), max_wait_ms=0)).log_start
        check(not start or time.monotonic() - sent[topic][start - 1] > retention - 0.01, f"{topic} expires early")
        return start

    def expires_beside_writes():
        for topic in topics:
            sent[topic].append(time.monotonic())
            c.write(topic, bytes(1500))
        return min(map(start_of, topics))

    c.until(expires_beside_writes, "new records to expire")
    c.until(lambda: all(start_of(t) == len(sent[t]) for t in topics), "the active segments to expire")
    c.until(lambda: all(int(f.stem) == len(sent[t]) for t in topics for n in c.nodes for f in n.segments(t)), "all replicas to follow")

    for command in (("topic", "alter", TOPIC, "retention.ms=1h", "--yes"), ("clock", "show")):
        said = sluice(c, *command, "--timeout", "60s").stderr
        check("`sluice clock accept`" in said and "next retention check" not in said, f"{command} says: {said}")
    time.sleep(0.5)
    same(b"old", c.read(TOPIC, 0), "a record that only the wall clock calls too old")
    c.stop()


def paused_node(ctx):
    """`clock show` asks the others at the same time, and does not wait until the paused one is fenced."""
    c = three(ctx, {"broker.session.timeout.ms": LIMIT * 1000})
    for node in (c.node(2), c.node(1)):  # the latter is the first bootstrap address
        await_states(c, *["trusted"] * 3)
        node.proc.send_signal(signal.SIGSTOP)
        shown = sluice(c, "clock", "show", "--json")
        node.proc.send_signal(signal.SIGCONT)
        clocks = [row["clock"] for row in map(json.loads, shown.stdout.splitlines()) if row["node"] != node.id]
        check(len(clocks) == 2 and abs(clocks[0] - clocks[1]) < 4000, f"equal clocks differ: {shown.stdout}{shown.stderr}")
        check(shown.returncode == 1 and f"broker {node.id} is not known" in shown.stderr, shown.stderr)
    c.stop()


def dynamic_settings(ctx):
    """Each of them lets a leap take effect that the defaults hold back."""
    c = Cluster(ctx)
    node = add_with_clock(c, BOTH)
    c.start()
    for leap, setting in ((YEAR, f"sluice.clock.tolerance.ms={2000 * YEAR}"), (5 * YEAR, "sluice.clock.leap.max.wait.ms=1000")):
        set_clock(node, leap)
        await_states(c, "leaped")
        same(0, sluice(c, "config", "set", "broker", "default", setting).returncode, f"exit status of setting {setting}")
        await_states(c, "trusted")
    c.stop()


def under_kafka(ctx):
    c = Cluster(ctx, {**OFTEN, "offsets.topic.replication.factor": 1, "min.insync.replicas": 1})
    c.add(CONTROLLER, "upstream")
    node = add_with_clock(c, BROKER)
    c.start()
    group = fill(c, node)
    await_states(c, "trusted")
    restart_without_history(c, node)
    all_is_kept(c, group, "after a start with a wrong clock")
    await_states(c, "disagrees")
    set_clock(node, 0)
    await_states(c, "trusted")
    c.stop()


CASES = [year_ahead, retention_goes_on, dynamic_settings]
LONG = [paused_node, under_kafka]
