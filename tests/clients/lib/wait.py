"""Deadlines, polling and free ports. Nothing here waits without a limit, and nothing spins."""

import os
import random
import socket
import time


class Timeout(Exception):
    """A deadline passed; the message says what was waited for."""


class Deadline:
    def __init__(self, seconds):
        self.end = time.monotonic() + seconds

    def left(self):
        return max(0.0, self.end - time.monotonic())

    def passed(self):
        return time.monotonic() >= self.end


def wait_until(condition, seconds, what, step=0.005, max_step=0.1, growth=1.5):
    """Polls `condition` with a growing pause until it is true; returns its value."""
    deadline = Deadline(seconds)
    while True:
        value = condition()
        if value:
            return value
        if deadline.passed():
            raise Timeout(f"timed out after {seconds} s waiting for {what}")
        time.sleep(step)
        step = min(max_step, step * growth)


def ever_longer(seconds, what):
    """Durations for a load that ends by the clock, and so may do next to nothing on a busy machine. The caller checks
    every run, and leaves the loop after the first that did enough to show `what`."""
    while seconds < 60:
        yield seconds
        seconds *= 2
    raise Timeout(f"no run was long enough for {what}")


_given = {}  # port: when it was handed out last


def _ports():
    low, high = (int(x) for x in os.environ.get("SLUICE_TEST_PORTS", "19200-19299").split("-"))
    return list(range(low, high + 1))


def share_ports(place, places):
    """Restricts this process and its children to one of so many equal parts of its ports."""
    ports = _ports()
    size = len(ports) // places
    os.environ["SLUICE_TEST_PORTS"] = f"{ports[place * size]}-{ports[(place + 1) * size - 1]}"


def free_port():
    """A port of 127.0.0.1 that nothing listens on and that this process has not handed out before, or longest ago.

    SLUICE_TEST_PORTS=LOW-HIGH restricts the choice. Without it the range lies below the kernel's
    ephemeral ports, so that an outgoing connection cannot take the port of a broker that is down.
    """
    ports = _ports()
    random.shuffle(ports)
    for port in sorted(ports, key=lambda p: _given.get(p, 0)):
        with socket.socket() as s:
            s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                s.bind(("127.0.0.1", port))
            except OSError:
                continue
        _given[port] = time.monotonic()
        return port
    raise OSError(f"no free port in {min(ports)}-{max(ports)}")
