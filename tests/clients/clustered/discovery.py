"""How nodes find each other: host names with several addresses or none, and controllers that have all moved."""

import itertools
import time

from clustered.quorum import formats, without_named_voters
from lib.cluster import BOTH, BROKER, Cluster, run
from lib.network import ip, new_namespace
from lib.results import same
from lib.wait import free_port


def with_hosts(path):
    """A command prefix: the program has `path` as its /etc/hosts."""
    return ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', str(path)]


def several_addresses(ctx):
    """The name does not resolve at first. Then it has an IPv6 and an IPv4 address that are closed, and the one in use."""
    hosts = ctx.tmp / "hosts"
    hosts.write_text("")
    with new_namespace():
        c = Cluster(ctx, {"min.insync.replicas": 2, "controller.quorum.fetch.timeout.ms": 2000})
        nodes = [c.add(BOTH) for _ in range(2)]
        c.config["controller.quorum.voters"] = ",".join(f"{n.id}@twice:{n.controller_port}" for n in nodes)
        for n in nodes:
            n.wrapper = with_hosts(hosts)
            n.config["advertised.listeners"] = f"PLAINTEXT://twice:{n.port},CONTROLLER://twice:{n.controller_port}"
            n.spawn()
        c.until(lambda: all("host name does not resolve host=twice" in n.said() for n in nodes), "the warning")
        hosts.write_text("::1 twice\n127.0.0.2 twice\n127.0.0.1 twice\n")
        c.start()
        c.create("orders", 1, 2)
        c.write("orders", b"replicated")
        run([*with_hosts(hosts), ctx.build / "sluice", "cluster", "-b", f"twice:{nodes[0].port}"])
        c.stop()


def name_stops_resolving(ctx):
    """A new topic makes idle followers connect again. They use the last good address until the name has a new one."""
    hosts = ctx.tmp / "hosts"
    hosts.write_text("127.0.0.1 named\n")
    with new_namespace():
        c = Cluster(ctx, {"controller.quorum.fetch.timeout.ms": 2000})
        leader, follower = nodes = [c.add(BOTH), c.add(BOTH)]
        leader.config["listeners"] = f"PLAINTEXT://:{leader.port},CONTROLLER://{leader.host}:{leader.controller_port}"
        leader.config["advertised.listeners"] = f"PLAINTEXT://named:{leader.port}"
        for n in nodes:
            n.wrapper = with_hosts(hosts)
        c.start()
        c.create("orders", 1, nodes)
        c.write("orders", b"before")
        hosts.write_text("")
        names = (f"new-{i}" for i in itertools.count())

        def create_when_idle():
            time.sleep(0.6)  # until the follower's fetch waits, and its address is due for a lookup
            c.create(next(names), 1, nodes)
            c.write("orders", b"replicated")
            return "host name does not resolve host=named" in follower.said()

        c.until(create_when_idle, "a failed lookup")
        for _ in range(2):
            create_when_idle()
        hosts.write_text("127.0.0.3 named\n")

        def at_new_address():
            create_when_idle()
            return run(["ss", "-Htn", "dst", f"127.0.0.3:{leader.port}"])

        c.until(at_new_address, "a connection to the new address")
        c.stop()


def swapped_addresses(ctx):
    """Node 1 resolves the names of nodes 2 and 3 to each other's addresses: first for replication, with SASL, and then for the quorum."""
    right, stale = ctx.tmp / "hosts", ctx.tmp / "stale-hosts"

    def resolve(path, swapped=None):
        names = itertools.product(("broker", "controller"), (1, 2, 3))
        path.write_text("".join(f"127.0.0.{5 - i if kind == swapped and i > 1 else i} {kind}{i}\n" for kind, i in names))

    resolve(right)
    resolve(stale, "broker")
    with new_namespace():
        internal, quorum = free_port(), free_port()
        jaas = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="pw" user_node="pw";'
        config = {
            "controller.quorum.voters": f"2@controller2:{quorum},3@controller3:{quorum}",
            "controller.quorum.fetch.timeout.ms": 2000,
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,INTERNAL:SASL_PLAINTEXT",
            "inter.broker.listener.name": "INTERNAL",
            **dict.fromkeys(["sasl.enabled.mechanisms", "sasl.mechanism.inter.broker.protocol"], "PLAIN"),
            "listener.name.internal.plain.sasl.jaas.config": jaas,
        }
        c = Cluster(ctx, config)
        one, two, _ = c.add(BROKER), c.add(BOTH), c.add(BOTH)
        for n in c.nodes:
            n.wrapper = with_hosts(stale if n is one else right)
            n.config["listeners"] = f"PLAINTEXT://{n.bootstrap},INTERNAL://127.0.0.{n.id}:{internal}"
            n.config["advertised.listeners"] = f"PLAINTEXT://{n.bootstrap},INTERNAL://broker{n.id}:{internal}"
            if n is not one:
                n.config["listeners"] += f",CONTROLLER://127.0.0.{n.id}:{quorum}"
                n.config["advertised.listeners"] += f",CONTROLLER://controller{n.id}:{quorum}"
        c.start()
        c.create("orders", 1, [two, one])
        c.until(lambda: "cannot be fetched from: its address leads to another node" in one.said(), "the follower's warning")
        resolve(stale)
        c.write("orders", b"replicated")
        c.whole()
        one.stop()
        resolve(stale, "controller")
        one.spawn()
        c.until(lambda: "leads to another node; if this repeats" in one.said(), "the warning about a controller")
        resolve(stale)
        c.start()
        c.stop()


def silent_address(ctx):
    """Packets to the name's first address vanish."""
    hosts = ctx.tmp / "hosts"
    hosts.write_text("10.78.0.2 twice\n10.79.0.1 twice\n")
    with new_namespace():
        ip("link add void type veth peer name sink", "link set void up", "link set sink up", "addr add 10.78.0.1/24 dev void")
        ip("neigh add 10.78.0.2 lladdr 02:00:00:00:00:02 dev void", "addr add 10.79.0.1/32 dev lo")
        order = ctx.tmp / "gai.conf"
        order.write_text("precedence ::ffff:10.78.0.2/128 100\nprecedence ::ffff:0:0/96 10\n")
        prefix = [*with_hosts(hosts), "sh", "-c", 'mount --bind "$0" /etc/gai.conf && exec "$@"', str(order)]
        same("10.78.0.2", run([*prefix, "getent", "ahosts", "twice"]).split()[0], "the first address")
        c = Cluster(ctx)
        nodes = [c.add(BOTH) for _ in range(2)]
        c.config["controller.quorum.voters"] = ",".join(f"{n.id}@twice:{n.controller_port}" for n in nodes)
        for n in nodes:
            n.host, n.wrapper = "10.79.0.1", prefix
        c.start()
        run([*prefix, ctx.build / "sluice", "cluster", "-b", f"twice:{nodes[0].port}"])
        c.stop()


def all_controllers_move(ctx):
    """The metadata log has only their old addresses, and controller.quorum.bootstrap.servers names no ids."""
    c = without_named_voters(ctx)
    c.config["controller.quorum.fetch.timeout.ms"] = 2000
    for n in c.nodes:
        formats(n, 0, "Formatted", "-I", ",".join(f"{k.id}@{k.host}:{k.controller_port}:{str(k.id) * 21}A" for k in c.nodes))
    c.start()
    c.create("orders")
    offset = c.write("orders", b"kept")
    c.stop()
    for n in c.nodes:
        n.controller_port = free_port()
    c.config["controller.quorum.bootstrap.servers"] = ",".join(f"{n.host}:{n.controller_port}" for n in c.nodes)
    c.start()
    same(b"kept", c.read("orders", offset), "the record")
    request = {"Topics": [{"TopicName": "__cluster_metadata", "Partitions": [{"PartitionIndex": 0}]}]}

    def logged_ports():
        return {v["NodeId"]: v["Listeners"][0]["Port"] for v in c.node(1).call("DescribeQuorum", 2, request)["Nodes"]}

    c.until(lambda: logged_ports() == {n.id: n.controller_port for n in c.nodes}, "the log to have the new addresses")
    c.stop()


def further_controller_listeners(ctx):
    """A client with bootstrap.controllers goes to the controllers that its listener names, and waits while there is none."""
    c = Cluster(ctx)
    node = c.add(BOTH, config={"sluice.cluster.enable": "true"})
    first, own, every, moved = node.controller_port, free_port(), free_port(), free_port()
    names = ["CONTROLLER", "OWN", "EVERY", "MOVED"]
    node.config |= {
        "listeners": f"{node.settings()['listeners']},OWN://{node.host}:{own},EVERY://0.0.0.0:{every},MOVED://{node.host}:{moved}",
        "advertised.listeners": f"PLAINTEXT://{node.bootstrap},MOVED://localhost:9",
        "controller.listener.names": ",".join(names),
        "listener.security.protocol.map": ",".join(f"{name}:PLAINTEXT" for name in ["PLAINTEXT", *names]),
    }
    c.start()

    def named_by(port):
        node.controller_port = port
        return [(b["Host"], b["Port"]) for b in node.call("DescribeCluster", 1, {"EndpointType": 2}, controller=True)["Brokers"]]

    c.until(lambda: named_by(first), "the controller's registration")
    wanted = {own: [(node.host, own)], every: [(node.host, every)], moved: [("localhost", 9)], first: [(node.host, first)]}
    same(wanted, {port: named_by(port) for port in wanted}, "the controllers, by listener")
    c.stop()


CASES = [several_addresses, name_stops_resolving, swapped_addresses, further_controller_listeners]
LONG = [silent_address, all_controllers_move]
