"""Real clients work through a rolling restart and a change of certificates. It counts those that hang or fail for good.

Each client has a consumer in a group, and producers that send records, commit transactions, and commit transactions with offsets.
A busy producer rests for 0.2 to 0.5 s between its calls. A pausing one also stands still for up to 8 s, and so can miss a node's stop.
Calls may fail during the restart. After it, every producer must succeed again, and every group must commit what has been written.

Each round starts the clients anew, and draws their paces, the order of the nodes and the moment of the change from its seed.
SLUICE_TEST_SEED chooses the first seed, and SLUICE_TEST_RESTARTS the number of rounds.
"""

import collections
import contextlib
import itertools
import os
import random
import socket
import ssl
import threading
import time

from lib import drivers, writers
from lib.applications import MORE_CLIENTS, NO_OFFSETS, Application
from lib.certs import Authority
from lib.cluster import BOTH, LIMIT, Cluster
from lib.coordinators import wait_for_coordinators
from lib.logins import stores
from lib.results import check, same
from lib.wait import free_port

SAMPLE = ["java", "librdkafka", "kafka-python"]
PARTITIONS = 6
CONFIG = {
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,TLS:SSL",
    "inter.broker.listener.name": "TLS",
    "sluice.tls.reload.ms": 200,
    "broker.heartbeat.interval.ms": None,  # it decides how long Kafka responds at a stop
    "offsets.topic.num.partitions": 12,
    "transaction.state.log.num.partitions": 12,
}
# These may hang or fail by bugs of their own, also on Kafka. docs/CLIENTS.md names them.
OWN_BUGS = {
    "kafka-python": ["transactions", "offsets"],
    "librdkafka": ["offsets"],
    "kafka-javascript": ["offsets"],
    "platformatic": ["group", "records", "transactions"],  # its process may crash
}
FRAGILE = {("kafka-python", "transactions"): 9, ("librdkafka", "offsets"): 10}  # so many busy ones; only a gentle stop spares them
HANG_S = 20  # for those with bugs; the others get LIMIT


def has_bug(client, work, *_):
    return work in OWN_BUGS.get(client, ())


class Producer(threading.Thread):
    """Makes one call after another, whatever their results."""

    def __init__(self, app, work, pace, name, draw):
        super().__init__(daemon=True)
        self.app, self.kind, self.draw = app, (app.client, work, pace), random.Random(draw.random())
        mode = "idempotent" if pace == "busy" else "defaults"
        self.call = ("send", mode, "records") if work == "records" else ("transact", name, "transactions")
        self.group = [name] if work == "offsets" else []
        self.ending, self.results = threading.Event(), []  # when each call began, and how it ended
        self.start()

    def run(self):
        rest = self.draw.uniform(0.2, 0.5)
        with contextlib.suppress(OSError):  # its process has ended
            for value in itertools.count():
                self.results.append((time.monotonic(), self.app.start(*self.call, value, *self.group).result()))
                pauses = self.kind[2] == "pausing" and self.draw.random() < 0.2
                if self.ending.wait(self.draw.uniform(1, 8) if pauses else rest):
                    return

    def state(self, since):
        """A client may need a few calls to recover from an error. One that hangs makes no more."""
        results = [result for began, result in self.results if began > since]
        if "ok" in results:
            return "ok", ""
        return ("fatal", results[-1]) if results else ("hangs", "")


class Consumer:
    def __init__(self, c, app, group):
        self.c, self.kind, self.group, self.ends = c, (app.client, "group", "busy"), group, {}
        self.call = app.start("consume", group, "records")

    def state(self, since):
        """It must commit a record of every partition that is newer than `since`."""
        if self.call.done():
            return "fatal", self.call.result()
        if since not in self.ends:
            self.ends[since] = [self.c.write("records", b"mark", p, greets=True) for p in range(PARTITIONS)]
        for node in self.c.nodes:
            with node.connect() as link:
                offsets, _ = link.committed(self.group, "records", PARTITIONS)
            if offsets and all(offset > end for offset, end in zip(offsets, self.ends[since], strict=True)):
                return "ok", ""
        return "hangs", ""


class Site(Cluster):
    """Three nodes. The clients and the replication use TLS, and only the test's own requests do not."""

    def __init__(self, ctx, kind, binary=None):
        self.ca = Authority(ctx.tmp / "certificates")
        self.ca.issue("node")
        super().__init__(ctx, CONFIG | stores(self.ca.dir, "node"))
        self.tls_ports = [free_port() for _ in range(3)]
        for port in self.tls_ports:
            node = self.add(BOTH, kind)
            node.binary = binary or node.binary
            both = f"PLAINTEXT://{node.bootstrap},TLS://{node.host}:{port}"
            node.config |= {"listeners": f"{both},CONTROLLER://{node.host}:{node.controller_port}", "advertised.listeners": both}
        self.start()
        for topic in ("records", "transactions"):
            self.create(topic, PARTITIONS)
        for node in self.nodes:
            wait_for_coordinators(node)

    def certificates(self):
        def shown(port):
            with self.ca.client().wrap_socket(socket.create_connection(("127.0.0.1", port), LIMIT), server_hostname="localhost") as link:
                return link.getpeercert(binary_form=True)

        return set(map(shown, self.tls_ports))

    def renew(self):
        pem = self.ca.issue("node")
        for node in (n for n in self.nodes if n.kind == "upstream"):  # Kafka reads the file again when its key is set
            change = {"Name": "listener.name.tls.ssl.keystore.location", "ConfigOperation": 0, "Value": str(pem)}
            resource = {"ResourceType": 4, "ResourceName": str(node.id), "Configs": [change]}
            (response,) = node.call("IncrementalAlterConfigs", 1, {"Resources": [resource]})["Responses"]
            same(0, response["ErrorCode"], f"error of IncrementalAlterConfigs ({response['ErrorMessage']})")
        new = ssl.PEM_cert_to_DER_cert((self.ca.dir / "node.crt").read_text())
        self.until(lambda: self.certificates() == {new}, "the new certificate")

    def roll(self, draw):
        """Returns the seconds of each stop."""
        stops, renewal = [], draw.randrange(3)
        for turn, node in enumerate(draw.sample(self.nodes, 3)):
            if turn == renewal:
                self.renew()
            time.sleep(draw.uniform(1, 2))
            stops.append(node.stop())
            time.sleep(draw.uniform(0, 2))
            self.start()
        return stops


@contextlib.contextmanager
def working(c, clients, seed, draw):
    """Yields the producers and consumers."""
    bootstrap, members = ",".join(f"127.0.0.1:{port}" for port in c.tls_ports), []
    with contextlib.ExitStack() as running:
        for client in clients:
            app = running.enter_context(contextlib.closing(Application(c.ctx, client, bootstrap, c.ca.crt)))
            members.append(Consumer(c, app, f"{client}-{seed}"))
            for work in ["records", "transactions", *["offsets"] * (client not in NO_OFFSETS)]:
                for i, pace in enumerate(["pausing", *["busy"] * FRAGILE.get((client, work), 1)]):
                    members.append(Producer(app, work, pace, f"{client}-{work}-{seed}-{i}", draw))
                    running.callback(members[-1].ending.set)
        yield members


def troubled(members, patience):
    """Waits until each works, for at most patience(member) seconds. Returns the state and the error of those that do not."""
    since, waiting, found = time.monotonic(), members, {}
    while waiting:
        time.sleep(0.5)
        found |= {member: member.state(since) for member in waiting}
        waiting = [m for m in waiting if found[m][0] != "ok" and time.monotonic() < since + patience(m)]
    return {member: state for member, state in found.items() if state[0] != "ok"}


def usual_clients(ctx):
    """A broker that kafkajs writes to does not linger, so that client has a cluster of its own."""
    more = [client for client, part in MORE_CLIENTS.items() if ctx.long and drivers.have(ctx, part, client)]
    return [client for client in writers.available(ctx) + more if client != "kafkajs"] if ctx.long else SAMPLE


def rounds(ctx, kind, clients, binary=None):
    """Yields a Counter of (client, work, pace, state) for each round, without an end. The state `all` has the totals."""
    c = Site(ctx, kind, binary)
    try:
        for seed in itertools.count(int(os.environ.get("SLUICE_TEST_SEED", "1"))):
            draw = random.Random(seed)
            with working(c, clients, seed, draw) as members:
                same({}, {m.kind: state for m, state in troubled(members, lambda _: LIMIT).items()}, "clients that do not work at first")
                stops = c.roll(draw)
                states = troubled(members, lambda m: HANG_S if has_bug(*m.kind) else LIMIT)
            ctx.results.say(f"      {kind}, seed {seed}: {len(members)} clients, stops of {', '.join(f'{s:.1f}' for s in stops)} s")
            for member, (state, error) in states.items():
                ctx.results.say(f"        {' '.join(member.kind)} {state} {error[:250]}")
            yield collections.Counter([(*m.kind, "all") for m in members] + [(*m.kind, state) for m, (state, _) in states.items()])
    except GeneratorExit:
        c.stop()


def failures(counts, *kind):
    return sum(n for key, n in counts.items() if key[: len(kind)] == kind and key[3] != "all")


def on_sluice(ctx, clients):
    """A busy machine makes a busy producer pause. So a FRAGILE kind needs only one round in which at most one of them fails.

    Sanitized brokers hold producers up for longer than the 2 s of a redirection. So up to three further rounds use the release build.
    """
    total, unproven, done = collections.Counter(), set(FRAGILE), 0
    for binary, most in ((None, restarts(ctx)), (ctx.unsanitized("sluiced"), 3)):
        if binary and not unproven:
            break
        with contextlib.closing(rounds(ctx, "sluice", clients, binary)) as each:
            for counts in itertools.islice(each, most):
                total, done = total + counts, done + 1
                unproven = {kind for kind in unproven if failures(counts, *kind, "busy") > 1}
                if binary and not unproven:
                    break
    show(ctx, {"Sluice": total})
    same([], sorted(unproven), "busy producers of which several hang or fail in every round")
    same([], [key for key in total if key[3] != "all" and not has_bug(*key)], "clients that hang or fail without a known bug")
    return total, done


def restarts(ctx):
    return int(os.environ.get("SLUICE_TEST_RESTARTS", "3" if ctx.long else "1"))


def show(ctx, totals):
    for kind in sorted({key[:3] for counts in totals.values() for key in counts if key[3] != "all"}):
        numbers = {name: [counts[(*kind, state)] for state in ("hangs", "fatal", "all")] for name, counts in totals.items()}
        cells = (f"{name}: {hangs:3} hang, {fatal:3} fatal of {of:3}" for name, (hangs, fatal, of) in numbers.items())
        ctx.results.say(f"      {' '.join(kind):42}{'    '.join(cells)}")


def restart(ctx):
    on_sluice(ctx, usual_clients(ctx))


def kafkajs(ctx):
    on_sluice(ctx, ["kafkajs"])


def beside_kafka(ctx):
    ours, done = on_sluice(ctx, usual_clients(ctx))
    with contextlib.closing(rounds(ctx, "upstream", usual_clients(ctx))) as each:
        theirs = sum(itertools.islice(each, done), collections.Counter())
    show(ctx, {"Sluice": ours, "Kafka": theirs})
    check(failures(ours) <= failures(theirs), f"{failures(ours)} clients hang or fail, and on Kafka {failures(theirs)}")


CASES = [restart]
LONG = [kafkajs, beside_kafka]
