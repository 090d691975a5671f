"""What docs/TUTORIAL.md and docs/CLUSTER.md tell people to do."""

import json
import re
import shutil
import subprocess
import urllib.request

from lib import readme
from lib.cluster import BOTH, BROKER, CONTROLLER, LIMIT, Cluster, run, three
from lib.results import check, same
from lib.traffic import under_load
from lib.wait import free_port


def one_to_three(ctx):
    """With the tutorial's commands and files as they are. Only the ports are others."""

    def use(standalone):
        run([ctx.build / "sluice", "topic", "create", "greetings", "-b", standalone.bootstrap])
        subprocess.run(["kcat", "-P", "-t", "greetings", "-b", standalone.bootstrap], input=b"hello\n", check=True, timeout=60)
        run(["kcat", "-b", standalone.bootstrap, "-G", "readers", "-o", "beginning", "-e", "greetings"])

    c = readme.grow(ctx, use)
    nodes = c.nodes
    rows = c.until(lambda: (told := states(c))[1] and told[0], "all to be up").values()
    same([(n.id, BOTH, 3, 3) for n in nodes], [(r["node"], r["roles"], r["replicas"], r["in_sync"]) for r in rows], "sluice cluster")
    nodes[0].kill()
    c.whole()
    same(b"hello", c.read("greetings", 0), "the record, without the first node")
    c.write("greetings", b"more")
    same("more\n", c.kcat("-G", "readers", "-c", "1", "greetings"), "what the group has not read yet")
    check(c.active() is not nodes[0], "no other controller")
    written = re.search(r"`build/(sluice cluster -b .*?)`", (readme.ROOT / "docs/TUTORIAL.md").read_text())[1]
    addresses = re.sub(r"9(\d)92", lambda m: str(nodes[int(m[1])].port), written.split()[-1])
    command = [ctx.build / "sluice", "cluster", "--json", "-b", addresses]
    shown = subprocess.run(command, capture_output=True, text=True, check=False, timeout=LIMIT)
    same([1, 2, 3], sorted(json.loads(row)["node"] for row in shown.stdout.splitlines()), "the nodes that the tutorial's command shows")
    c.stop()

    alone = [ctx.build / "sluiced", "--set", f"log.dirs={nodes[0].data}", "--set", f"listeners=PLAINTEXT://{nodes[0].bootstrap}"]
    done = subprocess.run(alone, capture_output=True, text=True, check=False, timeout=LIMIT)
    check(done.returncode == 1 and "belongs to a node of a cluster" in done.stderr, f"the quick start's broker: {done.stderr}")
    c.start()
    same(b"more", c.read("greetings", 1), "the last record, after that refusal")
    c.stop()


def states(c):
    """What `sluice cluster` says of each node, and whether it ends with 0."""
    command = [c.ctx.build / "sluice", "cluster", "--json", "-b", c.running[0].bootstrap]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=LIMIT)
    return {r["node"]: r for r in map(json.loads, done.stdout.splitlines())}, done.returncode == 0


def changes(ctx):
    """Under load a broker is added and removed, and a node gets an empty disk."""
    c = three(ctx, {"sluice.cluster.id": "orders-production"})
    with under_load(c) as load:
        fourth = c.add(BROKER)
        c.start()
        c.sluice("spread")
        c.until(lambda: {r["replicas"] for r in states(c)[0].values()} == {13, 14}, "54 replicas to be spread")
        load.flows()
        c.sluice("spread", "--without", "4")
        c.until(lambda: not fourth.segments("source") and not fourth.segments("copy"), "the logs to go")
        fourth.stop()
        c.whole()
        rows, well = states(c)
        same(("fenced", False), (rows[4]["state"], well), "a broker that is stopped")
        c.sluice("api", "UnregisterBroker", '{"brokerId":4}')
        c.nodes.remove(fourth)
        c.node(1).kill()
        shutil.rmtree(c.node(1).data)
        c.start()
        c.until(lambda: states(c)[1], "all to be up")


def elections(ctx):
    """The manual's two lines for kafka-leader-election.sh each elect the leader that they promise."""
    c = Cluster(ctx, {"auto.leader.rebalance.enable": "false", "min.insync.replicas": 1})
    _, first, second = (c.add(roles) for roles in (CONTROLLER, BROKER, BROKER))
    c.start()
    c.create("orders", replicas=[first, second])
    script = ctx.tmp / "kafka-leader-election.sh"
    script.symlink_to(ctx.build / "sluice")

    def elect(page, before, after):
        c.until(lambda: c.partitions("orders")[0].leader == before, f"leader {before}")
        words = re.search(r"kafka-leader-election\.sh ([^`\n]+)", (readme.ROOT / "docs" / page).read_text())[1].split()
        values = {"kafka-1:9092": after.bootstrap}
        run([script, *(values.get(word, word) for word in words)])
        c.until(lambda: c.partitions("orders")[0].leader == after.id, f"the election of {page}")

    first.stop()
    c.start()
    c.whole()
    elect("UPGRADING.md", second.id, first)
    second.stop()
    c.whole()
    first.stop()
    second.spawn()
    c.until(lambda: second.serving() and c.metadata()[0] == {second.id}, "the replica that is out of sync")
    elect("CLUSTER.md", -1, second)
    c.stop()


def metrics(node):
    with urllib.request.urlopen(f"http://{node.config['sluice.metrics.listener']}/metrics/kafka", timeout=LIMIT) as page:
        return page.read().decode().splitlines()


def watching(ctx):
    """Over all nodes each figure is told once, also the lag behind another broker's partition. A controller names its kind."""
    c = Cluster(ctx, {"offsets.topic.replication.factor": 1})
    controller, a, b = (c.add(r, config={"sluice.metrics.listener": f"127.0.0.1:{free_port()}"}) for r in (CONTROLLER, BROKER, BROKER))
    c.start()

    def commits(node, topic):
        with node.connect() as to:
            to.wait_for_coordinator("late")
            return to.commit("late", topic, 0, 1) == [0]

    for topic, replicas in (("a", [a]), ("b", [b]), ("both", [a, b])):
        c.create(topic, replicas=replicas)
        end, labels = c.write(topic, b"unread") + 1, f'topic="{topic}",partition="0"'
        c.until(lambda topic=topic: commits(a, topic) or commits(b, topic), "a commit")
        for start in ('kafka_consumergroup_lag{consumergroup="late",', "kafka_topic_partition_current_offset{"):
            line = f"{start}{labels}}} {end}"
            c.until(lambda line=line: sum(metrics(n).count(line) for n in c.nodes) == 1, line)
        c.sluice("topic", "trim", topic, "--before", "end", "--yes")
        line = f'kafka_consumergroup_lag{{consumergroup="late",{labels}}} 0'
        c.until(lambda line=line: any(line in metrics(n) for n in c.nodes), "a lag without the deleted records")
    lines = metrics(controller)
    for line in ("activecontrollercount 1", "globalpartitioncount 6"):
        check(f"kafka_controller_kafkacontroller_{line}" in lines, f"no {line}")
    named = c.until(lambda: controller.call("DescribeCluster", 1, {"EndpointType": 2}, True)["Brokers"], "its registration")
    same([(1, controller.controller_port)], [(n["BrokerId"], n["Port"]) for n in named], "controllers")
    same({1: CONTROLLER, 2: BROKER, 3: BROKER}, {node: r["roles"] for node, r in states(c)[0].items()}, "roles")
    c.stop()


CASES = [one_to_three, elections, watching]
LONG = [changes]
