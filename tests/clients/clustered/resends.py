"""Default idempotent producers whose batches are stored, but whose responses are lost in a restart of the whole cluster."""

import json
import os
import signal
from concurrent.futures import ThreadPoolExecutor

from lib import batch, drivers, records, wire
from lib.cluster import BROKER, CONTROLLER, LIMIT, Cluster
from lib.results import same

IN_FLIGHT = 5
DEBUG_REPLICA = -2  # its ListOffsets is told the end of any replica's log
# The drivers' own timeouts are shorter than the clients' defaults.
CLIENTS = {"java": {}, "confluent": {"enable.idempotence": "true", "message.timeout.ms": "300000"}}


def log_end(node, topic):
    part = {"PartitionIndex": 0, "Timestamp": wire.LATEST}
    response = node.call("ListOffsets", 7, {"ReplicaId": DEBUG_REPLICA, "Topics": [{"Name": topic, "Partitions": [part]}]})
    return response["Topics"][0]["Partitions"][0]["Offset"]


class Producer:
    """A client that sends what is written to a pipe, to the topic of its own name."""

    def __init__(self, c, kind, pool):
        path = c.ctx.tmp / f"{kind}.pipe"
        os.mkfifo(path)
        self.topic, self.sent = kind, 0
        self.driver = drivers.of_kind(kind, c.ctx.deps, c.ctx.tmp / f"{kind}.log")
        fields = {"bootstrap": c.bootstrap, "topic": kind, "codec": "none", "file": str(path), "props": CLIENTS[kind]}
        self.done = pool.submit(self.driver.call, "produce", 3 * LIMIT, **fields)
        self.pipe = os.fdopen(os.open(path, os.O_RDWR), "w")

    def send(self):
        self.pipe.write(json.dumps({"p": 0, "t": None, "k": None, "v": records.b64(b"%d" % self.sent), "h": []}) + "\n")
        self.pipe.flush()
        self.sent += 1


def send_batch(c, producers, witness):
    for p in producers:
        p.send()
    c.until(lambda: all(log_end(witness, p.topic) == p.sent for p in producers), "a follower to store the batches")


def restart_with_five_in_flight(c, producers):
    leader, witness, frozen = c.brokers
    send_batch(c, producers, witness)
    c.until(lambda: all(c.read(p.topic, 0) for p in producers), "the first batches to be committed")
    frozen.proc.send_signal(signal.SIGSTOP)
    for _ in range(IN_FLIGHT):
        send_batch(c, producers, witness)
    for p in producers:
        p.driver.proc.send_signal(signal.SIGSTOP)
    for n in (leader, frozen):
        n.kill()
    c.start()
    c.stop()
    c.start()
    for p in producers:
        p.driver.proc.send_signal(signal.SIGCONT)


def five_in_flight(ctx):
    """Each record is stored once, in order."""
    c = Cluster(ctx, {"replica.lag.time.max.ms": LIMIT * 1000, "broker.session.timeout.ms": LIMIT * 1000})
    for roles in (CONTROLLER, BROKER, BROKER, BROKER):
        c.add(roles)
    c.start()
    for kind in CLIENTS:
        c.create(kind, replicas=c.brokers, config={"sluice.slow.replica.removal": "false"})  # the paused follower holds the responses back
    with ThreadPoolExecutor() as pool:
        producers = [Producer(c, kind, pool) for kind in CLIENTS]
        try:
            restart_with_five_in_flight(c, producers)
            for p in producers:
                p.send()
                p.pipe.close()
            for p in producers:
                p.done.result()
        finally:
            for p in producers:
                p.driver.proc.kill()
                p.driver.proc.wait()
    for p in producers:
        stored = c.at_leader(p.topic, 0, lambda w, topic=p.topic: w.fetch(topic, 0, 0)).records
        values = [int(r.value) for b in batch.batches(stored) for r in batch.decode_records(*b)]
        same(list(range(p.sent)), values, f"records of {p.topic}")
    c.stop()


CASES = [five_in_flight]
