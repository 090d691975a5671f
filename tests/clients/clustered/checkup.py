"""`sluice status`, `cluster`, `doctor` and `may-stop` give no false all-clear.

SLUICE_TEST_STATES=FIRST..LAST chooses the seeds of `drawn_states`.
"""

import collections
import concurrent.futures
import contextlib
import json
import os
import random
import signal
import subprocess

from clustered.acls import Guarded
from lib import batch, wire
from lib import rights as r
from lib.cluster import BOTH, BROKER, CONTROLLER, LIMIT, QUICK, three
from lib.console import fetch
from lib.results import Failure, check, same
from lib.wait import Timeout, free_port

Result = collections.namedtuple("Result", "status rows text")
VERDICTS = ("status", "cluster", "doctor")
BRIEF = ("--timeout", "2s")  # for commands that may meet a node that hangs


def command(c, *args, user=None):
    """Without a user, as the administrator."""
    words = [c.ctx.build / "sluice", *map(str, args), "--json", "-b"]
    if not user:
        return [*words, c.bootstrap]
    return [*words, ",".join(f"{n.host}:{n.tls_port}" for n in c.brokers), "-X", c.ca.dir / f"{user}.properties"]


def ask(c, *args, user=None):
    done = subprocess.run(command(c, *args, user=user), capture_output=True, text=True, check=False, timeout=LIMIT)
    check(done.returncode in (0, 1), f"sluice {args} ended with {done.returncode}: {done.stderr}")
    return Result(done.returncode, [json.loads(line) for line in done.stdout.splitlines()], done.stdout + done.stderr)


def ask_all(c, questions, user=None):
    with concurrent.futures.ThreadPoolExecutor(len(questions)) as pool:
        return list(pool.map(lambda words: ask(c, *words, user=user), questions))


def expect(c, status, words, *args, user=None):
    got = ask(c, *args, user=user)
    check(got.status == status and words in got.text, f"sluice {args} of {user} ended with {got.status}: {got.text}")
    return got.rows


def settle(c):
    c.start()
    c.until(lambda: ask(c, "cluster").status == 0, "all nodes to be up")


def named(rows):
    return {(row["topic"], row["partition"]) for row in rows if row["topic"]}


def add_users(c):
    """`operator` has rights on the cluster alone, `reader` on all topics, and `app` on one that does not exist."""
    settle(c)
    for user in ("operator", "reader", "app"):
        settings = {"security.protocol": "SSL", "ssl.keystore.type": "PEM", "ssl.keystore.location": c.ca.issue(user),
                    "ssl.truststore.type": "PEM", "ssl.truststore.location": c.ca.crt}  # fmt: skip
        (c.ca.dir / f"{user}.properties").write_text("".join(f"{k}={v}\n" for k, v in settings.items()))
    c.allow(r.acl(r.CLUSTER, r.DESCRIBE, user="operator"), r.acl(r.CLUSTER, r.ALTER, user="operator"),
            r.acl(r.TOPIC, r.DESCRIBE, user="reader"), r.acl(r.TOPIC, r.ALL, "own", user="app"))  # fmt: skip


def guarded(ctx, roles, config=None):
    c = Guarded(ctx, [(role, "sluice") for role in roles], **{"replica.fetch.max.bytes": 1024, **(config or {})})
    add_users(c)
    c.create("orders", len(c.brokers), 3, {"follower.replication.throttled.replicas": "*"})
    return c


def hold_back(c, node):
    """The node runs, and cannot catch up with one partition of `orders`. Its other replicas are throttled too."""
    partition = next(p.index for p in c.partitions("orders") if node.id in p.replicas)
    c.sluice("config", "set", "broker", str(node.id), "follower.replication.throttled.rate=1")
    node.stop()
    for _ in range(20):
        c.write("orders", bytes(2000), partition)
    node.start()
    c.until(lambda: all(node.id in c.metadata(n)[0] for n in c.running), f"node {node.id} to be unfenced")


def let_go(c, node):
    words = ("config", "set", "broker", node.id, "--unset", "follower.replication.throttled.rate")
    c.until(lambda: ask(c, *words).status == 0, "the throttle to be removed")


def throttled_rejoin(ctx):
    """A follower that joins the ISR while it waits for its throttle fetches again, so the verdicts may count on it."""
    c = three(ctx, QUICK)
    leader, follower = c.node(1), c.node(2)
    c.create("orders", replicas=[leader, follower], config={"follower.replication.throttled.replicas": "*"})
    c.sluice("config", "set", "broker", str(follower.id), "follower.replication.throttled.rate=1")
    c.write("orders", b"first")
    follower.stop()
    c.whole()
    # Below min.insync.replicas the high watermark stands still. So one fetch both earns the ISR and uses up the throttle.
    c.at_leader("orders", 0, lambda to: to.produce("orders", 0, batch.encode([bytes(2000)]), acks=1))
    follower.start()
    c.whole()

    def accepts():
        with leader.connect() as to:
            return not to.produce("orders", 0, batch.encode([b"test"]), timeout_ms=2000).error

    c.until(accepts, "a write with acks=all")
    c.stop()


def no_quorum(ctx):
    c = three(ctx)
    c.create("orders", 6)
    c.node(3).stop()
    c.whole()
    degraded = expect(c, 0, "", "status")
    c.node(2).kill()
    c.until(lambda: "no active controller" in (text := ask(c, "cluster", *BRIEF).text) or "quorum is lost" in text, "the quorum to end")
    status, cluster, doctor, stop = (expect(c, 1, "controller", *words, *BRIEF) for words in (*zip(VERDICTS), ("may-stop", 1)))
    same(("degraded", 0), (degraded[0]["health"], degraded[0]["unwritable"]), "status with two of three nodes")
    same(("unavailable", -1, 6), tuple(status[0][k] for k in ("health", "controller", "unwritable")), "status")
    same(["silent", "fenced"], [row["state"] for row in cluster[1:]], "states of the killed and the stopped node")
    check(("quorum", "problem") in [(row["check"], row["result"]) for row in doctor], f"doctor says {doctor}")
    check(stop[0]["blocks"], f"may-stop says {stop}")
    c.node(1).kill()


def dead_controller(ctx):
    """It does not count even in the first seconds, before it is silent."""
    c = guarded(ctx, [CONTROLLER] * 3 + [BROKER] * 3)
    dead, other = (n for n in c.nodes[:3] if n is not c.active())
    dead.kill()
    with subprocess.Popen(command(c, "may-stop", other.id), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as at_once:
        c.until(lambda: ask(c, "cluster").status, "the controller to be silent")
        expect(c, 1, f"node {dead.id} is silent", "doctor")
        check("needs 2 of its 3 voters" in at_once.stdout.read() and at_once.wait() == 1, "a second controller may stop")
    expect(c, 0, "degraded", "status")
    for node in (dead, c.brokers[0]):
        same([], expect(c, 0, "", "may-stop", node.id), f"risks of node {node.id}")
    c.stop()


def few_rights(ctx):
    c = guarded(ctx, [BOTH] * 3)
    hold_back(c, c.node(3))
    same(["up", "up", "behind"], [row["state"] for row in expect(c, 1, "", "cluster", user="operator")], "states")
    expect(c, 0, '"degraded"', "status", user="operator")
    expect(c, 0, '"unknown"', "status", user="reader")
    expect(c, 1, "too few of its other replicas", "may-stop", 1, "--wait", "1s", user="operator")
    waiting = command(c, "may-stop", 1, "--wait", f"{LIMIT}s", user="operator")
    with subprocess.Popen(waiting, stderr=subprocess.PIPE, text=True) as proc:
        check("waiting until node 1 may stop: orders-" in proc.stderr.readline() and proc.poll() is None, "it does not wait")
        let_go(c, c.node(3))
        same(0, proc.wait(), "exit status after the wait")
    settle(c)
    expect(c, 0, '"healthy"', "status", user="operator")
    expect(c, 0, "needs DescribeConfigs on the cluster", "doctor", user="operator")
    for got in ask_all(c, [*zip(VERDICTS), ("may-stop", 1, "--wait", "1h")], "app"):
        check(got.status and "needs Describe on the cluster" in got.text and "orders" not in got.text, f"without rights: {got}")
    reports = [{"ResourceType": kind, "ResourceName": name, "ConfigurationKeys": ["sluice:health", "retention.ms"]}
               for kind, name in ((2, "orders"), (4, "1"))]  # fmt: skip
    app, operator = (c.user(u, c.node(1).tls_port).call("DescribeConfigs", 4, {"Resources": reports}) for u in ("app", "operator"))
    same([29, 31], r.errors(app), "errors of the reports")
    same(["min.insync.replicas"], [s["Name"] for s in operator["Results"][0]["Configs"]], "settings without DescribeConfigs")
    c.stop()


def unprotected(ctx):
    """Partitions that no waiting can protect are warned of and named, and do not block."""
    c = three(ctx, {"offsets.topic.replication.factor": 1})
    c.create("pairs", 3, 2)
    c.create("safe", 3)
    with c.node(1).connect() as to:
        to.wait_for_coordinator("any")
    settle(c)
    warnings = str([row["finding"] for row in expect(c, 0, "", "doctor") if row["result"] == "warning"])
    for words in ("three replicas: 1 (__consumer_offsets)", "stops writes: 1 (pairs)", "broker.rack", "CONTROLLER has neither TLS"):
        check(words in warnings, f"doctor does not warn of {words!r}: {warnings}")
    expect(c, 1, "", "doctor", "--production")
    at_risk = {(topic, p.index) for topic, parts in c.metadata()[1].items() for p in parts if topic != "safe" and 2 in p.replicas}
    same(at_risk, named(expect(c, 0, "", "may-stop", 2)), "the partitions that are named")
    expect(c, 1, "no such node", "may-stop", 22, "--wait", "1h")
    version = subprocess.check_output([ctx.build / "sluiced", "--version"], text=True).split()[1]
    same([version] * 3, [row["version"] for row in ask(c, "cluster").rows], "versions")
    c.node(2).stop()
    c.whole()
    same(len(at_risk), expect(c, 1, "below min.insync.replicas", "status")[0]["unwritable"], "partitions that refuse writes")
    c.stop()


def checklist(ctx):
    """Each warning comes and goes with its cause."""
    c = Guarded(ctx, [(BOTH, "sluice")] * 3, **{"log.retention.ms": 86400000})
    for n in c.nodes:
        n.config |= {"broker.rack": f"rack-{n.id}", "sluice.metrics.listener": f"127.0.0.1:{free_port()}"}
    c.node(2).config |= {"sluice.io": "threads", "log.retention.hourz": 1}
    c.node(3).config |= {"sluice.console.listener": f"127.0.0.1:{free_port()}", "sluice.console.anonymous": "read"}
    settle(c)
    c.create("sound", 3)
    c.create("risky", config={"retention.ms": -1, "write.caching": "true", "min.insync.replicas": 1})

    def warnings():
        return "\n".join(f"{row['where']}: {row['finding']}" for row in ask(c, "doctor").rows if row["result"] != "ok")

    passing = ["compaction: 1, such as risky", "single copy: 1 (risky)", "no quota", "nothing has scraped"]
    lasting = ["io_uring is not", "broker 2: settings that may not", "broker 3: the console", "broker 1,2,3: listener PLAINTEXT"]
    text = warnings()
    same([], [words for words in passing + lasting if words not in text], f"what is missing from {text}")
    same([], [words for words in ("sound", "rack", "NODES", "CONTROLLER", "ACLs", "caching") if words in text], f"false alarms in {text}")
    c.sluice("topic", "delete", "risky", "--yes")
    c.sluice("quota", "set", "--default", "user", "producer_byte_rate=10MiB")
    for n in c.nodes:
        fetch(f"http://{n.config['sluice.metrics.listener']}/metrics")
    c.until(lambda: not any(map(warnings().count, passing)), "the warnings to end")
    c.stop()


def from_metadata(c):
    """Node 1 is the controller. The brokers 2 and 3 give no report."""
    add_users(c)
    c.create("orders", 2, 2, {"min.insync.replicas": 1})
    c.create("single", replicas=[c.node(3)])
    settle(c)
    same([None, "Kafka", "Kafka"], [row["version"] for row in expect(c, 0, "", "cluster")], "versions")
    expect(c, 0, "do not report on themselves", "doctor")
    for words in (*zip(VERDICTS), ("may-stop", 2)):
        expect(c, 1, "ACLs may hide topics", *words, user="operator")
    c.allow(r.acl(r.TOPIC, r.DESCRIBE, user="operator"))
    expect(c, 0, '"healthy"', "status", user="operator")
    expect(c, 1, "needs DescribeConfigs", "may-stop", 2, user="operator")
    same([], expect(c, 0, "", "may-stop", 2), "risks")
    same({("single", 0)}, named(expect(c, 0, "", "may-stop", 3)), "the partitions that are named")
    c.node(2).stop()
    c.whole()
    expect(c, 0, '"degraded"', "status")
    expect(c, 1, "too few of its other replicas", "may-stop", 3)
    c.node(2).kind, c.node(2).binary = "sluice", c.ctx.build / "sluiced"
    c.node(2).spawn()
    expect(c, 0, "", "may-stop", 3, "--wait", f"{LIMIT}s")
    c.stop()


def kafka_brokers(ctx):
    from_metadata(Guarded(ctx, [(CONTROLLER, "sluice"), (BROKER, "upstream"), (BROKER, "upstream")]))


class State:
    """Faults that are drawn from a seed. They last, so a write that should succeed may be retried."""

    def __init__(self, c, seed):
        self.c, self.seed, self.rng = c, seed, random.Random(seed)
        self.user = self.rng.choice([None, None, "operator", "operator", "operator", "reader", "app"])
        self.behind = self.rng.choice(c.brokers) if self.rng.random() < 0.35 else None
        self.faults = {n: self.rng.choice(["stop", "kill", "pause"]) for n in self.rng.sample(c.nodes, self.rng.choice([0, 1, 1, 2, 2]))}
        self.topic = f"drawn-{seed}"
        c.create(self.topic, 2, self.rng.randint(1, 4), {"min.insync.replicas": self.rng.randint(1, 3)})
        self.partitions = {(topic, p.index) for topic in ("orders", self.topic) for p in c.partitions(topic)}

    def __str__(self):
        faults = {n.id: fault for n, fault in self.faults.items()}
        return f"seed {self.seed} (user {self.user}, behind {self.behind and self.behind.id}, {faults})"

    def serving(self):
        return [n for n in self.c.brokers if n not in self.faults]

    def has_quorum(self):
        return sum(CONTROLLER in n.roles for n in self.faults) < 2

    def begin(self):
        if self.behind:
            hold_back(self.c, self.behind)
        for node, fault in sorted(self.faults.items(), key=lambda item: item[1] != "stop"):  # a shutdown waits for paused nodes
            if fault == "pause":
                node.proc.send_signal(signal.SIGSTOP)
            else:
                getattr(node, fault)()
        ids = {n.id for n in self.serving()}
        if self.has_quorum():
            self.c.until(lambda: all(self.c.metadata(n)[0] == ids for n in self.serving()), f"the failover of {self}")

    def accepts(self, topic, partition):
        for n in self.serving():
            with contextlib.suppress(OSError), wire.Connection(n.host, n.port, 10) as to:
                if not to.produce(topic, partition, batch.encode([b"test"]), timeout_ms=2000).error:
                    return True
        return False

    def must_accept(self, partitions, claim):
        for p in sorted(partitions):
            try:
                self.c.until(lambda p=p: self.accepts(*p), f"a write to {p} in {self}, after {claim}")
            except Timeout as e:
                raise Failure(f"{e}: {[self.c.metadata(n) for n in self.serving()]}") from None

    def judge(self):
        """Returns words for the statistics."""
        nodes = self.rng.sample([n for n in self.c.nodes if n not in self.faults], 3)
        questions = [*zip(VERDICTS), *(("may-stop", n.id) for n in nodes)]
        answers = ask_all(self.c, [(*words, *BRIEF) for words in questions], self.user)
        health = answers[0].rows[0]["health"] if answers[0].rows else "no response"
        if claims := [a.text for a in answers[:3] if not a.status or health in ("healthy", "degraded")]:
            self.must_accept(self.partitions, claims)
        elif self.has_quorum() and self.user != "app" and all(self.accepts(*p) for p in self.partitions):
            self.c.until(lambda: not ask(self.c, "status", user=self.user).status, f"status to succeed in {self}")
        check(health != "healthy" or self.user not in ("reader", "app"), f"healthy without the right to know, in {self}")
        for node, answer in zip(nodes, answers[3:], strict=True):
            if not answer.status:
                self.faults[node] = "kill"
                node.kill()
                check(self.has_quorum(), f"may-stop {node.id} has cost the quorum in {self}")
                self.must_accept(self.partitions - named(answer.rows), f"may-stop {node.id}: {answer.text}")
                return [health, "a node stopped"]
        return [health, "none may stop" if self.has_quorum() else "no quorum"]

    def end(self):
        for node, fault in self.faults.items():
            if fault == "pause":
                node.proc.send_signal(signal.SIGCONT)
            else:
                node.spawn()
        if self.behind:
            let_go(self.c, self.behind)
        settle(self.c)
        ask(self.c, "topic", "delete", self.topic, "--yes")
        self.c.until(lambda: not any(self.c.partitions(self.topic, n) for n in self.c.brokers), "the topic to be deleted")


def drawn_states(ctx):
    first, last = map(int, os.environ.get("SLUICE_TEST_STATES", "1..100" if ctx.long else "1..2").split(".."))
    c = guarded(ctx, [BOTH, BOTH, CONTROLLER, BROKER, BROKER], QUICK | {"sluice.reactors": 1})
    seen = collections.Counter()
    for seed in range(first, last + 1):
        state = State(c, seed)
        state.begin()
        seen.update(state.judge())
        state.end()
    print(f"      states: {dict(seen)}")
    check(last - first < 20 or (seen["a node stopped"] and seen["unavailable"]), f"the states prove little: {seen}")
    c.stop()


CASES = [few_rights, unprotected, drawn_states]
LONG = [throttled_rejoin, no_quorum, dead_controller, checklist, kafka_brokers]
