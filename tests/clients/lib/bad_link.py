"""Delay and loss between the nodes of a network.routed. Many kernels lack netem, so the packets take a detour through a TUN device."""

import collections
import contextlib
import fcntl
import itertools
import os
import pathlib
import random
import select
import struct
import threading
import time

from . import network
from .results import Unavailable

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000
TABLES = itertools.count(1000)


def relay(tun, delay, loss, ending):
    held = collections.deque()
    while not ending.is_set():
        wait = min(0.02, max(0, held[0][0] - time.monotonic())) if held else 0.02
        if select.select([tun], [], [], wait)[0]:
            packet = tun.read(1 << 16)
            if random.random() >= loss:
                held.append((time.monotonic() + delay, packet))
        while held and held[0][0] <= time.monotonic():
            tun.write(held.popleft()[1])
    for _, packet in held:
        tun.write(packet)


@contextlib.contextmanager
def impaired(node, others, delay=0.0, loss=0.0):
    """Meanwhile packets between `node` and `others` take `delay` seconds each way, and the share `loss` of them vanishes."""
    if not os.path.exists("/dev/net/tun"):
        raise Unavailable("there is no /dev/net/tun")
    table, ending = next(TABLES), threading.Event()
    device = f"detour{table}"
    rules = [f"iif node{a.id} to {b.host} lookup {table}" for other in others for a, b in ((node, other), (other, node))]
    with open("/dev/net/tun", "r+b", buffering=0) as tun:
        fcntl.ioctl(tun, TUNSETIFF, struct.pack("16sH22x", device.encode(), IFF_TUN | IFF_NO_PI))
        for name in ("all", device):  # the packets come back on another device than their source's
            pathlib.Path(f"/proc/sys/net/ipv4/conf/{name}/rp_filter").write_text("0")
        network.ip(f"link set {device} up", f"route add default dev {device} table {table}")
        (thread := threading.Thread(target=relay, args=(tun, delay, loss, ending))).start()
        try:
            with network.changed("rule", rules):
                yield
        finally:
            ending.set()
            thread.join()
