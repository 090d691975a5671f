"""A network that can be cut: each node in a network namespace of its own, and the test in one that routes between them.

Nothing of the machine's own network is touched. Needs root and iproute2.
"""

import contextlib
import ctypes
import os
import pathlib
import subprocess

from .results import Unavailable

CLONE_NEWNET = 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)


def ip(*commands):
    subprocess.run(["ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


def present():
    return os.open("/proc/thread-self/ns/net", os.O_RDONLY)


@contextlib.contextmanager
def new_namespace():
    """This thread, and what it starts meanwhile, is in a new one. Yields a path of the one that it came from."""
    before = present()
    try:
        if LIBC.unshare(CLONE_NEWNET):
            raise Unavailable(f"no network namespace: {os.strerror(ctypes.get_errno())}")
        try:
            ip("link set lo up")
            yield f"/proc/{os.getpid()}/fd/{before}"
        finally:
            if LIBC.setns(before, CLONE_NEWNET):
                raise OSError(ctypes.get_errno(), "setns")
    finally:
        os.close(before)


@contextlib.contextmanager
def router():
    """Meanwhile the test is in a namespace that forwards packets."""
    with new_namespace():
        try:
            pathlib.Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
        except OSError as e:
            raise Unavailable(f"no routing: {e}") from None
        yield


@contextlib.contextmanager
def routed(nodes):
    """Gives the nodes, which do not run yet, their namespaces and addresses. Yields an address at which they reach the test."""
    with router(), attached(nodes) as gateway:
        yield gateway


@contextlib.contextmanager
def attached(nodes):
    """As `routed`, for one cluster after another in the same `router`."""
    with contextlib.ExitStack() as kept:
        for n in nodes:
            n.host, gateway = f"10.77.{n.id}.2", f"10.77.{n.id}.1"
            with new_namespace() as outer:
                own = present()
                kept.callback(os.close, own)
                ip(f"link add eth0 type veth peer name node{n.id} netns {outer}", f"addr add {n.host}/24 dev eth0")
                ip("link set eth0 up", f"route add default via {gateway}")
            kept.callback(ip, f"link del node{n.id}")
            ip(f"addr add {gateway}/24 dev node{n.id}", f"link set node{n.id} up")
            ip(f"neigh add 10.77.{n.id}.3 lladdr 02:00:00:00:00:01 dev node{n.id}")  # nobody: see `silent`
            n.wrapper = ["nsenter", f"--net=/proc/{os.getpid()}/fd/{own}"]
        yield gateway


@contextlib.contextmanager
def changed(kind, entries):
    ip(*(f"{kind} add {entry}" for entry in entries))
    try:
        yield
    finally:
        ip(*(f"{kind} del {entry}" for entry in entries))


def cut(node, others):
    """Meanwhile packets between `node` and `others` vanish. The test and its clients reach all."""
    return changed("rule", [f"from {a.host} to {b.host} blackhole" for other in others for a, b in ((node, other), (other, node))])


def one_way(sources, targets, listeners_only):
    """Meanwhile packets from `sources` to `targets` vanish. With `listeners_only`, connections that the targets open still work."""
    ports = {b: [f"ipproto tcp dport {port}" for port in (b.port, b.controller_port)] if listeners_only else [""] for b in targets}
    return changed("rule", [f"from {a.host} to {b.host} {port} blackhole" for a in sources for b in targets for port in ports[b]])


@contextlib.contextmanager
def throttled(node, sources, kbit):
    """Meanwhile packets from `sources` to `node` share so many kbit/s. They queue for up to a second, and are dropped beyond that."""
    device = f"dev node{node.id}"
    commands = [f"qdisc add {device} root handle 1: htb", f"class add {device} parent 1: classid 1:1 htb rate 1gbit quantum 1514"]
    commands += [f"qdisc add {device} parent 1:1 tbf rate {kbit}kbit burst 4k latency 1s"]
    commands += [f"filter add {device} parent 1: protocol ip u32 match ip src {n.host} flowid 1:1" for n in sources]
    done = subprocess.run(["tc", "-batch", "-"], input="\n".join(commands), text=True, capture_output=True, check=False)
    try:
        if done.returncode:
            raise Unavailable(f"no traffic shaping: {done.stderr.strip()}")
        yield
    finally:
        subprocess.run(["tc", "qdisc", "del", *device.split(), "root"], check=not done.returncode)


def silent(node):
    """Meanwhile no packet reaches the node, not even the clients', and no sender gets an error."""
    return changed("route", [f"{node.host}/32 via 10.77.{node.id}.3"])
