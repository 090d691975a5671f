"""The mild troubles of an ordinary day, drawn from a seed. The nodes are in a network.routed and have slowdisk's disks.

A hiccup is one to three troubles that overlap, and end together within LONGEST seconds. CALM seconds follow it.
"""

import collections
import concurrent.futures
import contextlib
import time

from . import bad_link, loopdisk, network, slowness

LONGEST, CALM = 2, 5
# `fault()` is a context manager. It is left `lag` seconds early, because its effect lasts so much longer.
Trouble = collections.namedtuple("Trouble", "what seconds fault lag", defaults=[0])


@contextlib.contextmanager
def frozen(disk):
    loopdisk.command("fsfreeze", "--freeze", disk.dir)
    try:
        yield
    finally:
        loopdisk.command("fsfreeze", "--unfreeze", disk.dir)


def of_disk(draw, seconds, node, disks):
    if draw.random() < 0.3:
        return Trouble(f"node {node.id}'s file system is frozen", seconds, lambda: frozen(disks[node]))
    ms = int(1000 * seconds * draw.choice([0.1, 0.5, 0.8]))
    return Trouble(f"node {node.id}'s disk takes {ms} ms", seconds, lambda: disks[node].slowed(ms), ms / 1000)


def of_process(_draw, seconds, node, _disks):
    return Trouble(f"node {node.id} is paused", seconds, lambda: slowness.paused(node))


def of_links(draw, seconds, node, _disks):
    others = [other for other in node.cluster.nodes if other is not node]
    others = draw.sample(others, draw.choice([1, len(others)]))
    ms, percent = draw.choice([20, 100, 300]), draw.choice([1, 10, 30])
    faults = {
        "are cut": lambda: network.cut(node, others),
        f"take {ms} ms": lambda: bad_link.impaired(node, others, delay=ms / 1000),
        f"lose {percent} %": lambda: bad_link.impaired(node, others, loss=percent / 100),
    }
    how = draw.choice(list(faults))
    return Trouble(f"node {node.id}'s links to {[other.id for other in others]} {how}", seconds, faults[how])


def drawn(draw, disks):
    """The troubles of one hiccup. `disks`: the nodes that it may strike, with the disk of each."""
    places = draw.sample([(kind, node) for kind in (of_disk, of_process, of_links) for node in disks], draw.choice([1, 1, 2, 3]))
    return [kind(draw, draw.uniform(0.2, LONGEST), node, disks) for kind, node in places]


def length(troubles):
    return max(trouble.seconds for trouble in troubles)


def day(draw, disks, seconds):
    """Hiccups that fill so many seconds."""
    while seconds > 0:
        yield (troubles := drawn(draw, disks))
        seconds -= length(troubles) + CALM


def sleep_until(moment):
    time.sleep(max(0, moment - time.monotonic()))


def strike(troubles, say):
    """Returns after the calm. Says if a busy machine made the hiccup last longer than an ordinary one does."""
    began = time.monotonic()
    end = began + length(troubles)

    def cause(trouble):
        sleep_until(end - trouble.seconds)
        with trouble.fault():
            sleep_until(end - trouble.lag)
        time.sleep(trouble.lag)

    say(f"      {time.strftime('%H:%M:%S')} " + "; ".join(f"{trouble.what} for {trouble.seconds:.1f} s" for trouble in troubles))
    with concurrent.futures.ThreadPoolExecutor(len(troubles)) as pool:
        list(pool.map(cause, troubles))
    if (took := time.monotonic() - began) > LONGEST + 0.1:
        say(f"      that took {took:.1f} s, because this machine is busy")
    time.sleep(CALM)
