"""The ways in which one node of a cluster is slow, drawn from a seed. The nodes are in a network.routed and have slowdisk's disks."""

import contextlib
import signal

from . import network

KINDS = ("slow_disk", "slow_link", "dead_link", "long_pause")


@contextlib.contextmanager
def paused(node):
    node.proc.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        if node.proc:
            node.proc.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def drawn(kind, draw, node, disks):
    """Meanwhile the node is slow in that way. `disks`: its own. Yields a description."""

    def some(items):
        return draw.sample(items, draw.choice([1, len(items)]))

    others = [other for other in node.cluster.brokers if other is not node]
    with contextlib.ExitStack() as stack:
        if kind == "slow_disk":
            ms, chosen = draw.choice([30, 100, 500, 500, 1500]), some(disks)
            for disk in chosen:
                stack.enter_context(disk.slowed(ms))
            yield f"node {node.id} takes {ms} ms more on {[disk.dir.parent.name for disk in chosen]}"
        elif kind == "slow_link":
            kbit, sources = draw.choice([25, 100, 400]), some(others)
            stack.enter_context(network.throttled(node, sources, kbit))
            yield f"node {node.id} gets {kbit} kbit/s from nodes {[n.id for n in sources]}"
        elif kind == "dead_link":
            stack.enter_context(network.cut(node, [other := draw.choice(others)]))
            yield f"the link between nodes {node.id} and {other.id} is dead"
        else:
            stack.enter_context(paused(node))
            yield f"node {node.id} is paused"
