"""Measures how long each broker is missing from at least one ISR."""

import concurrent.futures
import contextlib
import threading
import time

PERIOD = 0.2


class Watch:
    """Each broker is believed about the partitions that it leads. While it does not respond, its last response stands."""

    def __init__(self, c):
        self.cluster, self.lock, self.ending = c, threading.Lock(), threading.Event()
        self.began = self.sampled = time.monotonic()
        self.missing = {}  # by leader
        self.seconds_out = {node.id: 0.0 for node in c.brokers}

    def follow(self, leader):
        while not self.ending.wait(PERIOD):
            led = [p for topic in self.cluster.metadata(leader)[1].values() for p in topic if p.leader == leader.id]
            with self.lock:
                before, self.sampled = self.sampled, time.monotonic()
                for node_id in set().union(*self.missing.values()):
                    self.seconds_out[node_id] += self.sampled - before
                self.missing[leader] = {node_id for p in led for node_id in p.replicas if node_id not in p.isr}

    def percent_in_sync(self, node_id):
        return 100 * (1 - self.seconds_out[node_id] / (self.sampled - self.began))

    def __str__(self):
        return ", ".join(f"node {n} for {s:.1f} s ({100 - self.percent_in_sync(n):.0f} %)" for n, s in self.seconds_out.items())


@contextlib.contextmanager
def watching(c):
    """Yields a Watch. No broker may end meanwhile."""
    watch = Watch(c)
    with concurrent.futures.ThreadPoolExecutor(len(c.brokers)) as pool:
        followers = [pool.submit(watch.follow, node) for node in c.brokers]
        try:
            yield watch
        finally:
            watch.ending.set()
    for each in followers:
        each.result()
