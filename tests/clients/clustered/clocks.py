"""Wrong wall clocks, by libfaketime, destroy nothing (docs/OPERATIONS.md)."""

import subprocess
import time

from lib.cluster import BOTH, BROKER, CONTROLLER, LIMIT, Cluster
from lib.kdc import shifted
from lib.results import check, same

from .coordinators import GROUP, coordinator, key_at

YEAR = 365 * 86400
TOPIC, PARTITIONS = "orders", 3
OFTEN = {"log.retention.check.interval.ms": 200, "offsets.retention.check.interval.ms": 200}
CHECKS = 3  # seconds, for libfaketime to read its file and for several checks of retention


def unsanitized(ctx, name):
    program = ctx.build / name
    return ctx.deps / name if b"__asan_init" in program.read_bytes() else program


def faketime(*variables):
    """jemalloc reads the clock while libfaketime initializes, which hangs. So libc's allocator comes first."""
    library = shifted(0)["LD_PRELOAD"].replace("libfaketime.", "libfaketimeMT.")
    return ["env", f"LD_PRELOAD={library}:libc.so.6", "DONT_FAKE_MONOTONIC=1", *variables]


def set_clock(node, seconds):
    (node.dir / "clock.new").write_text(f"{seconds:+d}\n")
    (node.dir / "clock.new").rename(node.dir / "clock")


def add_with_clock(c, roles):
    node = c.add(roles)
    node.binary = unsanitized(c.ctx, "sluiced")
    node.wrapper = faketime(f"FAKETIME_TIMESTAMP_FILE={node.dir / 'clock'}", "FAKETIME_CACHE_DURATION=1")
    set_clock(node, 0)
    return node


def sluice(c, *args, clock=0):
    command = [unsanitized(c.ctx, "sluice"), *args, "-b", c.bootstrap]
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


CASES = [year_ahead, dynamic_settings]
LONG = [under_kafka]
