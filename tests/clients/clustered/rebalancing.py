"""`sluice spread` and `sluice broker`: docs/REBALANCING.md.

SLUICE_TEST_REMOVALS=SEED:COUNT chooses the draws of killed_removals.
"""

import contextlib
import os
import pty
import random
import shutil
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from cases.cli import Cli
from cases.incident import on_terminal
from cases.previews import answered
from lib.cluster import BOTH, BROKER, CONTROLLER, LIMIT, Cluster
from lib.results import Unavailable, check, same
from lib.zookeeper_server import Server

from . import secured, zookeeper

SMALL = {"sluice.cluster.enable": "true", "min.insync.replicas": 1, "broker.heartbeat.interval.ms": 100}
RATE, REPLICAS = "leader.replication.throttled.rate", "follower.replication.throttled.replicas"


def cluster(ctx, brokers, voters=1):
    c = Cluster(ctx, SMALL)
    for i in range(brokers):
        c.add(BOTH if i < voters else BROKER)
    c.start()
    return c, Cli(ctx, c.bootstrap)


def partitions(c):
    return [p for topic in c.metadata()[1].values() for p in topic]


def held(c, *nodes):
    return sum(n.id in p.replicas for p in partitions(c) for n in nodes)


def registered(c):
    return {b["BrokerId"] for b in c.running[0].call("DescribeCluster", 2, {"EndpointType": 1, "IncludeFencedBrokers": True})["Brokers"]}


def moving(c):
    return c.running[0].call("ListPartitionReassignments", 0, {"Topics": None})["Topics"]


def fill(c, topic, count, nodes, size=500_000, records=2):
    c.create(topic, count, nodes)
    for p in range(count):
        for _ in range(records):
            c.write(topic, bytes(size), p)


def stored(node):
    dirs = node.call("DescribeLogDirs", 4, {"Topics": None})["Results"]
    return sum(p["PartitionSize"] for d in dirs for t in d["Topics"] for p in t["Partitions"])


def throttles(c, topic):
    """Returns the throttles that are set on the brokers and the topic, and those that are saved."""
    found = {}
    for node, kind, name in [(c.running[0], 2, topic), *((n, 4, str(n.id)) for n in c.running)]:
        request = {"Resources": [{"ResourceType": kind, "ResourceName": name, "ConfigurationKeys": None}]}
        configs = node.call("DescribeConfigs", 4, request)["Results"][0]["Configs"]
        found |= {(name, e["Name"]): e["Value"] for e in configs if "throttle" in e["Name"] and e["ConfigSource"] <= 3}
    return found


@contextlib.contextmanager
def background(cli, *args, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE):
    command = [cli.program, *map(str, args)]
    with subprocess.Popen(command, env=cli.env, stdin=stdin, stdout=subprocess.DEVNULL, stderr=stderr, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


def interrupted(c, cli, *args):
    with background(cli, *args, "--throttle", 1000):
        c.until(lambda: moving(c), "the reassignment to begin")


def mistyped(c, cli):
    check("no broker 55" in cli.error("spread", "--without", 55), "a mistyped id is accepted")
    for verb in ("decommission", "recommission", "demote", "promote"):
        check("no broker 55" in cli.error("broker", verb, 2, 55), f"{verb} accepts a mistyped id")
    for text in ("2,", "x", "2;3", "99999999999", ""):
        cli.error("broker", "decommission", text, status=2)
    check("no majority" in cli.error("broker", "decommission", 1, "--yes"), "the last voter is removed")
    c.create("everywhere", 1, 4)
    check("replication factor 4" in cli.error("broker", "decommission", 4), "too few brokers are left")
    c.create("still", 1, 4)  # a refused command has cordoned nothing


def api_status(_, cli):
    check("BROKER_ID_NOT_REGISTERED" in cli.error("api", "UnregisterBroker", '{"brokerId":55}'), "the error is not named")
    response = cli.rows("api", "DeleteTopics", '{"topics":[{"name":"none"}]}', status=1)[0]
    same(3, response["responses"][0]["errorCode"], "a nested error")


def without_cordons(c, cli):
    cli.run("spread", "--without", 4)
    c.create("later", 8, 1)
    same(0, held(c, c.node(4)), "new replicas on an emptied broker")
    check("recommission 4" in cli.run("spread", "--quiet")[1], "a script is not warned that the broker stays empty")
    cli.run("broker", "recommission", 4)
    cli.run("spread")
    c.until(lambda: held(c, c.node(4)) == 2, "the broker to get its share")


def reused_id(c, cli):
    """A script for 0.2.0 removes a broker in three steps, and later adds a new one with its id."""
    c.create("scaled", 8, 1)
    cli.run("spread", "--without", 4)
    c.node(4).stop()
    cli.run("api", "UnregisterBroker", '{"brokerId":4}')
    shutil.rmtree(c.node(4).data)
    c.start()
    cli.run("spread")
    same(2, held(c, c.node(4)), "replicas on the new broker")


def without_several(c, cli):
    c.create("several", 4, 2)
    plan = cli.rows("spread", "--without", 3, "--without", 4, "--dry-run")
    same({1, 2}, {b for row in plan for b in row["to"]}, "targets with two options")
    cli.run("spread", "--without", 4)
    cli.run("spread", "--without", 3)
    same(0, held(c, c.node(3), c.node(4)), "replicas on the emptied brokers")
    cli.run("broker", "recommission", "3,4")


def cordoned(c, cli):
    cli.run("config", "set", "broker", 4, "cordoned.log.dirs=*")
    fill(c, "trial", 4, [c.node(1)], 1000, 1)
    for more in ([], ["--by", "bytes"]):
        same({2, 3}, {b for row in cli.rows("spread", "--dry-run", *more) for b in row["to"]}, "targets beside a cordoned broker")
    cli.run("broker", "recommission", 4)
    same(3, len(cli.rows("spread", "--dry-run")), "moves without the cordon")


def fewer_replicas(c, cli):
    c.create("copies", 2, c.nodes[:3])
    keyboard, terminal = pty.openpty()
    with open(keyboard, "wb", 0) as keys, open(terminal, "rb") as tty:
        keys.write(b"n\n")
        with background(cli, "spread", "--replicas", 1, stdin=tty, stderr=tty) as process:
            same((1, 6), (process.wait(LIMIT), held(c, *c.nodes)), "exit status and replicas after a no")
    check("deletes replicas of 2 partitions" in (said := cli.error("spread", "--replicas", 1)) and "--yes" in said, said)
    same(6, held(c, *c.nodes), "replicas after a script without --yes")
    cli.run("spread", "--replicas", 1, "--yes")
    same(2, held(c, *c.nodes), "replicas")


def paused_writes(c, cli):
    """The warning names exactly the topics that refuse writes during the move."""
    on = {"single": ([c.node(4)], 2), "lenient": ([c.node(4)], 1), "double": ([c.node(4), c.node(3)], 2), "stays": ([c.node(1)], 2)}
    for topic, (nodes, min_isr) in on.items():
        c.create(topic, 1, nodes, {"min.insync.replicas": str(min_isr)})
    for command in (("spread", "single", "lenient", "double", "--without", 4), ("broker", "decommission", 4)):
        said = [line for line in cli.run(*command, "--dry-run")[1].splitlines() if "refuse writes" in line]
        check(len(said) == 1 and "of single " in said[0] and "min.insync.replicas=2" in said[0], f"{command} says {said}")
        same((1, 3), (answered(cli, b"n", *command), held(c, c.node(4))), "exit status and replicas after a no")
        check("--yes" in cli.error(*command) and held(c, c.node(4)) == 3, f"{command} runs in a script without --yes")
    check("cordoned" not in cli.run("cluster", "--timeout", "60s")[1], "a no has left a cordon")
    check("of stays that refuse writes" in cli.run("spread", "stays", "--replicas", 3, "--yes")[1], "--yes hides the warning")
    same(3, len(c.partitions("stays")[0].replicas), "replicas")


def by_bytes(c, cli):
    """Each broker has as many replicas as the others, and no partition exceeds a tenth of the mean."""
    for node, size in zip(c.nodes, (20_000, 14_000, 7000, 100), strict=True):
        fill(c, f"skewed-{node.id}", 20, [node], size, 1)
    before = [stored(n) for n in c.nodes]
    mean = sum(before) / 4
    copied = sum(row["size"] for row in cli.rows("spread", "--by", "bytes"))
    c.until(lambda: all(abs(stored(n) - mean) <= 0.1 * mean for n in c.nodes), "even sizes")
    check(copied <= before[0], f"{copied} bytes were copied, of {before}")
    same([], cli.rows("spread", "--by", "bytes"), "a second plan")


def own_throttles(c, cli):
    fill(c, "slow", 4, [c.node(1)])
    cli.run("config", "set", "broker", 2, f"{RATE}=77000000")
    cli.run("config", "set", "topic", "slow", f"{REPLICAS}=0:1,1:2")
    own = {("2", RATE): "77000000", ("slow", REPLICAS): "0:1,1:2"}
    interrupted(c, cli, "spread")
    cli.run("spread", "--throttle", 100_000_000)
    c.until(lambda: throttles(c, "slow") == own, "the operator's throttles")
    with background(cli, "spread", "--replicas", 3, "--throttle", "1KiB", "--timeout", "3s") as waiting:
        c.until(lambda: moving(c), "the reassignment to begin")
        same("1024", throttles(c, "slow")["2", RATE], "the rate meanwhile")
        cli.run("config", "set", "broker", 3, f"{RATE}=2000")
        check(cli.rows("spread", "--cancel"), "nothing was cancelled")
        if c.ctx.long:
            check(waiting.wait(LIMIT) == 1 and "was cancelled" in waiting.stderr.read(), "the cancelled command reports success")
    same([], moving(c), "reassignments")
    c.until(lambda: throttles(c, "slow") == {**own, ("3", RATE): "2000"}, "the operator's throttles, also the newer one")


def demoted(c, cli):
    def leaders(topic):
        return [p.leader for p in c.partitions(topic)]

    c.create("led", 8, 3)
    c.create("alone", 1, [c.node(2)])
    c.create("next", 1, [c.node(4), c.node(2), c.node(1)])
    before = leaders("led")
    check("alone-0 keeps its leader" in cli.run("broker", "demote", 2)[1], "the partition with one replica is not named")
    shown = on_terminal(cli, "config", "get", "broker", "default", "sluice.node.2.demoted")
    check("(set)" in shown, f"the flag is shown as {shown}")
    c.create("new", 4, 3)
    c.node(1).call("ElectLeaders", 2, {"TopicPartitions": None})
    c.node(4).stop()
    c.start()
    check(2 in before and 2 not in leaders("led") + leaders("new") + leaders("next"), "a demoted broker leads")
    cli.run("broker", "promote", 2, 4)
    same(before, leaders("led"), "leaders after the promotion")


def shown(c, cli):
    """The health commands show a demotion, a cordon and a running move, and the cluster stays healthy."""

    def warnings():
        return {r["check"]: r["finding"] for r in cli.rows("doctor", "--timeout", "60s") if r["result"] == "warning"}

    fill(c, "copied", 1, c.nodes[1:], records=8)
    cli.run("broker", "demote", 2)
    interrupted(c, cli, "spread", "--without", 4)
    c.until(lambda: all(len(c.metadata(n)[1]["copied"][0].replicas) == 4 for n in c.running), "all brokers to know of the move")
    found = warnings()
    for name, words in (("demotion", "promote 2"), ("cordon", "recommission 4"), ("reassignments", "copied-0")):
        check(words in found.get(name, ""), f"doctor does not warn of the {name}: {found}")
    (status,) = cli.rows("status", "--timeout", "60s")
    same(("healthy", 0), (status["health"], status["under_replicated"]), "health and under-replicated partitions")
    rows = cli.rows("cluster", "--timeout", "60s", status=1)
    wanted = [("behind", False, False, 1, 0), ("up", True, False, 0, 0), ("up", False, False, 0, 0), ("up", False, True, 0, 1)]
    same(wanted, [tuple(r[k] for k in ("state", "demoted", "cordoned", "adding", "removing")) for r in rows], "the nodes")
    check("cordoned, removing 1" in (table := on_terminal(cli, "cluster")), table)
    cli.run("broker", "recommission", 4)
    cli.run("broker", "promote", 2)
    c.until(lambda: not warnings().keys() & {"demotion", "cordon", "reassignments"}, "the warnings to end")


def dead_target(c, cli):
    fill(c, "filled", 2, c.nodes[:3])
    interrupted(c, cli, "spread", "--replicas", 4)
    c.node(4).kill()
    cli.run("spread", "--without", 4, "--dry-run", limit=LIMIT)
    check("--cancel" in cli.error("spread"), "the remedy is not named")
    cli.run("spread", "--without", 4)
    same((0, []), (held(c, c.node(4)), moving(c)), "replicas on the dead broker, and reassignments")
    c.start()
    cli.run("broker", "recommission", 4)
    check(("4", RATE) not in throttles(c, "filled"), "the broker that was down keeps its throttle")


def two_dead(c, cli):
    one, _, three, four = c.nodes
    fill(c, "a", 1, [three, one], 10, 1)
    fill(c, "b", 1, [four, one], 10, 1)
    c.create("lost", 1, [four])
    three.stop()
    four.stop()
    c.whole()
    cli.run("api", "Metadata", '{"topics":null}')  # a partition without a leader is no failure of these requests
    cli.run("api", "ElectLeaders", '{"electionType":1,"topicPartitions":null}')
    cli.error("api", "ElectLeaders", '{"electionType":1,"topicPartitions":[{"topic":"lost","partitions":[0]}]}')
    cli.run("spread", "--without", 3)
    check("lost-0" in cli.error("broker", "decommission", 3, 4), "a partition without another copy is not named")
    same((1, {1, 2, 3, 4}), (held(c, three, four), registered(c)), "replicas left, and registrations")
    cli.run("topic", "delete", "lost", "--yes")
    for _ in range(2):
        cli.run("broker", "decommission", 3, 4)
    same(({1, 2}, bytes(10)), (registered(c), c.read("b", 0)), "registrations, and the record")


STEPS = (
    mistyped,
    api_status,
    without_cordons,
    reused_id,
    without_several,
    cordoned,
    fewer_replicas,
    paused_writes,
    by_bytes,
    own_throttles,
    demoted,
    shown,
    dead_target,
)


def commands(ctx):
    """The steps share one cluster, and each begins without topics."""
    c, cli = cluster(ctx, 4)
    for step in STEPS:
        step(c, cli)
        if topics := c.metadata()[1]:
            cli.run("topic", "delete", *topics, "--yes")
        c.until(lambda: not any(c.metadata(n)[1] for n in c.running), "the topics to be deleted")
    two_dead(c, cli)
    c.stop()


def voter(ctx):
    """The active controller is removed through its own address. It stays out when it is restarted, and the rest survive a failure."""
    c, cli = cluster(ctx, 4, voters=4)
    fill(c, "orders", 4, 3, 10, 1)
    gone = c.active()
    others = [n for n in c.nodes if n is not gone]
    Cli(ctx, gone.bootstrap).run("broker", "decommission", gone.id, limit=LIMIT)
    gone.ends("was unregistered")
    gone.spawn()
    c.until(lambda: "stop this node" in gone.said() and "not make this node a voter" in gone.said(), "the node to be refused")
    cli.run("may-stop", gone.id, "--wait", f"{LIMIT}s")  # the chart's preStop hook
    gone.stop()
    c.settled_voters(3)
    same({n.id for n in others}, registered(c), "registrations")
    cli.run("topic", "delete", "orders", "--yes")
    check("fewer than 3 voters" in cli.error("broker", "decommission", others[0].id), "no warning of a small quorum")
    others[0].stop()
    cli.run("broker", "recommission", gone.id, limit=LIMIT)
    c.start()
    c.settled_voters(4)
    c.stop()


def dead_controller(ctx):
    c = Cluster(ctx, SMALL)
    for roles in (BOTH, BOTH, CONTROLLER):
        c.add(roles)
    c.start()
    c.settled_voters(3)
    c.node(3).stop()
    c.sluice("broker", "decommission", "3", "--yes")
    same({1, 2}, {v["ReplicaId"] for v in c.quorum()["CurrentVoters"]}, "voters")
    c.stop()


def uncommitted_removal(ctx):
    """DescribeQuorum shows a change of the voters before it is committed, which takes the voter that is paused here."""
    c = Cluster(ctx, SMALL)
    for roles in (CONTROLLER, CONTROLLER, CONTROLLER, BROKER):
        c.add(roles)
    c.start()
    c.settled_voters(3)
    paused, leaving = (n for n in c.nodes[:3] if n is not c.active())
    command = ("broker", "decommission", leaving.id, "--yes")
    paused.proc.send_signal(signal.SIGSTOP)
    try:
        Cli(ctx, c.bootstrap).error(*command, "--timeout", "5s")
    finally:
        paused.proc.send_signal(signal.SIGCONT)
    c.settled_voters(len(c.quorum()["CurrentVoters"]))
    Cli(ctx, c.bootstrap).run(*command)
    c.settled_voters(2)
    c.stop()


def with_zookeeper(ctx):
    """The controller is removed while it runs, and then a dead broker. ZooKeeper needs no majority, so the command does not ask."""
    with Server(ctx) as zk:
        zk.start()
        c = zookeeper.brokers(ctx, zk.address, 3, SMALL)
        c.start()
        zookeeper.shown(c, zk)
        cli, gone = Cli(ctx, c.bootstrap), c.active()
        dead, last = (n for n in c.nodes if n is not gone)
        fill(c, "orders", 1, [gone], 10, 1)
        cli.run("broker", "decommission", gone.id, limit=LIMIT)
        gone.ends("was unregistered")
        cli.run("spread", "--without", dead.id, limit=LIMIT)
        dead.stop()
        cli.run("broker", "decommission", dead.id, limit=LIMIT)
        same(({last.id}, [last.id]), (registered(c), zk.get("/sluice/quorum")["isr"]), "brokers and voters")
        last.stop()
        last.start()
        same(bytes(10), c.read("orders", 0), "the record")
        cli.run("broker", "recommission", gone.id, dead.id)
        c.start()
        zookeeper.shown(c, zk)
        c.stop()


def progress(ctx):
    """It shows bytes and the time left, names a target that dies, and gives up at the timeout."""
    c, cli = cluster(ctx, 3)
    fill(c, "big", 1, [c.node(3), c.node(1)], records=20)
    with background(cli, "broker", "decommission", 3, "--throttle", "500KiB", "--timeout", "5s") as process:
        check(any("MiB to copy, about" in line for line in process.stderr), "no estimate")
        c.node(2).stop()
        check(process.wait(LIMIT) == 1 and "big-0 waits for broker 2" in process.stderr.read(), "the cause is not named")
    cli.run("broker", "recommission", 3)
    same(([], {1, 3}), (moving(c), set(c.partitions("big")[0].replicas)), "reassignments and replicas")
    c.stop()


def small_disk(ctx):
    """The broker's two log directories share one file system."""
    c, cli = cluster(ctx, 2)
    small = c.add(BROKER, config={"sluice.reactors": 1, "sluice.journal.file.bytes": 2 << 20})
    small.config["log.dirs"] = f"{small.data}/a,{small.data}/b"
    small.data.mkdir(parents=True, exist_ok=True)
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=96m", "tmpfs", small.data], capture_output=True, check=False).returncode:
        raise Unavailable("it cannot mount a tmpfs")
    try:
        c.start()
        space = os.statvfs(small.data)
        (small.data / "ballast").write_bytes(bytes(space.f_bavail * space.f_frsize - (8 << 20)))
        fill(c, "big", 9, c.nodes[:2])
        check("broker 3 has space for" in cli.error("spread"), "a plan by count overfills the disk")
        check("no broker has space" in cli.error("broker", "decommission", 2), "a decommission overfills the disk")
        same(3, len(cli.rows("spread", "--by", "bytes", "--dry-run")), "partitions of 1 MB that fit beside the reserve")
        c.stop()
    finally:
        small.kill()
        subprocess.run(["umount", "-l", small.data], check=True)


def recommissioned(ctx):
    """A topic that is created at once uses the broker, although its heartbeats are rare."""
    c = Cluster(ctx, SMALL)
    c.add(BOTH)
    c.add(BROKER, config={"broker.heartbeat.interval.ms": 1000})
    c.start()
    cli = Cli(ctx, c.bootstrap)
    cli.run("spread", "--without", 2)
    cli.run("broker", "recommission", 2)
    cli.run("topic", "create", "both", "-r", 2)
    c.stop()


def few_rights(ctx):
    """The user may describe no topic."""
    mechanisms = {"sasl.mechanism.inter.broker.protocol": "PLAIN", "sasl.mechanism.controller.protocol": "PLAIN"}
    c = secured.cluster(ctx, [(BOTH, "sluice"), (BROKER, "sluice")], {**SMALL, **mechanisms})
    c.start()

    def allow(operation):
        acl = {"ResourceType": 4, "ResourceName": "kafka-cluster", "ResourcePatternType": 3, "Principal": "User:operator", "Host": "*"}
        for node in c.nodes:
            node.call("CreateAcls", 3, {"Creations": [{**acl, "Operation": operation, "PermissionType": 3}]})

    alter, alter_configs = 7, 11
    c.create("hidden", 4, 1)
    secured.works(secured.command(c, "admin", "user", "set", "operator", text=secured.password_of("operator")))
    allow(alter)
    done = secured.command(c, "operator", "spread", "--without", "2")
    same((0, 0), (done.returncode, held(c, c.node(2))), f"exit status, and replicas left; {done.stderr}")
    check("no broker can be cordoned" in done.stderr, "no warning")
    done = secured.command(c, "operator", "broker", "decommission", "2")
    check(done.returncode == 1 and "AlterConfigs" in done.stderr, f"the missing right is not named: {done.stderr}")
    c.create("later", 4, 1)
    allow(alter_configs)
    secured.works(secured.command(c, "operator", "broker", "decommission", "2"))
    c.node(2).ends("was unregistered")
    same(0, held(c, c.node(2)), "replicas left")
    c.stop()


@contextlib.contextmanager
def creating_topics(c, rng, prefix, leaving):
    """Some topics are assigned to a leaving broker by hand, which a cordon does not prevent."""
    done = threading.Event()

    def create():
        for i in range(200):
            topic = {"Name": f"{prefix}-{i}", "NumPartitions": 2, "ReplicationFactor": rng.randint(1, 2)}
            if rng.random() < 0.15:
                places = [{"PartitionIndex": 0, "BrokerIds": [1, rng.choice(leaving).id]}]
                topic.update(NumPartitions=-1, ReplicationFactor=-1, Assignments=places)
            c.node(1).call("CreateTopics", 7, {"Topics": [topic], "timeoutMs": 30000})
            if done.wait(rng.uniform(0, 0.1 + i / 100)):
                break

    with ThreadPoolExecutor(1) as pool:
        creator = pool.submit(create)
        try:
            yield
        finally:
            done.set()
            creator.result()


def remove_with_kills(cli, rng, ids):
    """Each run is killed shortly after a drawn line of its progress, until one ends by itself. Returns the number of kills."""
    for kills in range(100):
        with background(cli, "broker", "decommission", *ids, "--yes", "--throttle", rng.choice(["50MiB", "60MiB"])) as process:
            lines = [process.stderr.readline() for _ in range(rng.randint(0, 9 + kills))]
            time.sleep(rng.choice([0, 0.005, 0.03, 0.25]) * rng.random())
            if process.poll() is not None:
                same(0, process.returncode, f"exit status; {''.join(lines)}{process.stderr.read()}")
                return kills
    raise AssertionError("the removal does not end")


def killed_removals(ctx):
    first, count = map(int, os.environ.get("SLUICE_TEST_REMOVALS", "1:20").split(":"))
    c, cli = cluster(ctx, 4, voters=3)
    for seed in range(first, first + count):
        rng = random.Random(seed)
        leaving = rng.sample(c.nodes[2:], rng.randint(1, 2))
        ids, topic = {n.id for n in leaving}, f"seed-{seed}"
        fill(c, topic, 4, 2, 1000, 1)
        if rng.random() < 0.4:
            leaving[0].stop()
        with creating_topics(c, random.Random(seed), topic, leaving):
            kills = remove_with_kills(cli, rng, ids)
        for node in leaving:
            node.kill()
        members = registered(c) | {v["ReplicaId"] for v in c.quorum()["CurrentVoters"]}
        same((0, set()), (held(c, *leaving), ids & members), f"seed {seed}: replicas and members left")
        same([bytes(1000)] * 4, [c.read(topic, 0, p) for p in range(4)], f"seed {seed}: records")
        print(f"seed {seed}: removed {sorted(ids)} after {kills} kills, with {len(c.metadata()[1])} topics")
        cli.run("topic", "delete", "seed-*", "--yes")
        cli.run("broker", "recommission", *ids)
        c.start()
        c.settled_voters(3)
        c.until(lambda topic=topic: not throttles(c, topic), f"seed {seed}: the throttles to be removed")
    c.stop()


def beside(c):
    """Node 1 is the controller and the broker that is queried. It stores the flags, but does not act on them."""
    other, ours = c.node(1), c.add(BROKER)
    c.start()
    cli = Cli(c.ctx, c.bootstrap)
    fill(c, "mixed", 2, [other], 10, 1)
    cli.run("config", "set", "broker", other.id, f"{RATE}=77000000")
    for leaving in (other, ours):
        cli.run("spread", "--without", leaving.id, "--throttle", "50MiB", limit=LIMIT)
        c.create(f"after-{leaving.id}", 2, 1)
        same(0, held(c, leaving), "replicas on a cordoned broker")
        cli.run("broker", "recommission", leaving.id)
    fill(c, "last", 1, [ours], 10, 1)
    cli.run("broker", "decommission", ours.id, limit=LIMIT)
    ours.ends("was unregistered")
    other.stop()
    other.start()  # with the flags in its metadata
    same((bytes(10), {("1", RATE): "77000000"}), (c.read("last", 0), throttles(c, "mixed")), "the record, and the throttles")
    c.stop()


def beside_kafka(ctx):
    c = Cluster(ctx, SMALL)
    c.add(BOTH, "upstream")
    beside(c)


def static_quorum(ctx):
    """Kafka's tool has formatted the voters. A broker can be removed, and a voter only emptied."""
    c = Cluster(ctx, SMALL)
    for node in [c.add(BOTH, "upstream") for _ in range(2)]:
        node.data.mkdir(parents=True, exist_ok=True)
        node.prepare()
        node.kind = "sluice"
    c.add(BROKER)
    c.start()
    cli = Cli(ctx, c.bootstrap)
    fill(c, "orders", 3, 1, 10, 1)
    for node in c.nodes[:2]:
        check("static quorum" in cli.error("broker", "decommission", node.id, "--yes"), "a fixed voter is not refused")
        same(1, held(c, node), "replicas after the refusal")
    cli.run("broker", "decommission", 3)
    c.node(3).ends("was unregistered")
    cli.run("spread", "--without", 2)
    same(3, held(c, c.node(1)), "replicas on the broker that is left")
    c.stop()


def cancel_stops_writes(ctx):
    """A move from 2,3 to 1,4 waits for broker 4. Broker 3 stops too, so the new replica on broker 1 keeps the topic writable."""
    c, _ = cluster(ctx, 4)
    topics = {"orders": 2, "payments": 2, "lenient": 1}
    for topic, needed in topics.items():
        c.create(topic, 1, c.nodes[1:3], {"min.insync.replicas": needed})
    c.node(4).stop()
    moves = [{"Name": topic, "Partitions": [{"PartitionIndex": 0, "Replicas": [1, 4]}]} for topic in topics]
    same(0, c.node(1).call("AlterPartitionReassignments", 0, {"Topics": moves})["ErrorCode"], "error of the reassignment")
    c.until(lambda: all(len(p.isr) == 3 for p in partitions(c)), "broker 1 to be in sync")

    def warnings(*args, status=0):
        command = [ctx.build / "sluice", *args, "-b", c.node(1).bootstrap]
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=LIMIT)
        same(status, done.returncode, f"exit status of {args} ({done.stderr})")
        return [line for line in done.stderr.splitlines() if "min.insync.replicas" in line]

    same([], warnings("spread", "--cancel", "--dry-run"), "warnings while the original replicas are in sync")
    c.node(3).stop()
    c.whole()
    c.write("orders", b"still writable")
    cancel = ("spread", "orders", "lenient", "--cancel")
    undo = ("broker", "recommission", "2")
    steps = [((*cancel, "--dry-run"), 0, "orders", 3), (cancel, 1, "orders", 3), ((*cancel, "--yes"), 0, "orders", 1)]
    steps += [(undo, 1, "payments", 1), ((*undo, "--yes"), 0, "payments", 0)]
    for args, status, named, left in steps:
        said = warnings(*args, status=status)
        check(len(said) == 1 and f"{named}-0" in said[0] and "min.insync.replicas=2" in said[0], f"the warnings of {args} are {said}")
        same(left, len(moving(c)), "topics that move")
    c.stop()


CASES = [commands, recommissioned, voter, few_rights, cancel_stops_writes]
LONG = [killed_removals, dead_controller, uncommitted_removal, progress, small_disk]
LONG += [with_zookeeper, beside_kafka, static_quorum]
