"""The secured cluster of docs/SECURITY.md, from its commands and files as they are, and what renewing its certificates does to it.

Only the ports differ, and the timers, which a crowded machine needs longer.
"""

import contextlib
import re
import shutil
import ssl
import subprocess
import threading

from lib import batch
from lib.certs import NAMES, Authority, renewals
from lib.cluster import BASE, BOTH, LIMIT, Cluster
from lib.logins import SHA512, Session
from lib.pages import certificate_recipe
from lib.readme import ROOT
from lib.results import check, same
from lib.wait import free_port

from .secured import SecuredNode

EXAMPLE = "packaging/secure-cluster"
REJECTED = "the previous stores stay in use"


class ExampleNode(SecuredNode):
    def __init__(self, cluster, node_id):
        super().__init__(cluster, node_id, BOTH, "sluice", None)
        self.internal_port, self.metrics = free_port(), f"127.0.0.1:{free_port()}"
        self.line = None

    def prepare(self):
        pass

    def command(self):
        more = {**BASE, "sluice.reactors": 1, "sluice.tls.reload.ms": 100, "sluice.metrics.listener": self.metrics}
        return self.cluster.shell(f"exec {self.line.removesuffix('&')} " + " ".join(f"--set {k}={v}" for k, v in more.items()))

    def as_admin(self):
        s = self.session()
        same(0, s.scram("admin", SHA512, self.cluster.password)["ErrorCode"], "error of admin's login")
        return s

    def serial(self, port):
        with contextlib.closing(Session(self, tls=self.cluster.ca.client(self.cluster.home / f"node-{self.id}.pem"))) as s:
            s.port = port
            s.call("ApiVersions", 0, {})
            return s.conn.sock.getpeercert()["serialNumber"]

    def install(self, pem):
        shutil.copy(pem, self.cluster.home / "next")
        (self.cluster.home / "next").replace(self.cluster.home / f"node-{self.id}.pem")


class Trust:
    def __init__(self, path):
        self.path = path

    def client(self, pem=None):
        context = ssl.create_default_context(cafile=self.path)
        if pem:
            context.load_cert_chain(pem)
        return context


class Example(Cluster):
    def __init__(self, ctx):
        super().__init__(ctx)
        self.nodes += [ExampleNode(self, i + 1) for i in range(3)]
        section = (ROOT / "docs/SECURITY.md").read_text().partition("\n### Trying it on one machine\n")[2].partition("\n#")[0]
        self.prepare, starts, self.use = re.findall(r"```sh\n(.*?)```", section, re.S)
        ports = {f"9{i}9{k + 2}": p for i, n in enumerate(self.nodes) for k, p in enumerate((n.port, n.controller_port, n.internal_port))}
        (ctx.tmp / EXAMPLE).mkdir(parents=True)
        for file in (ROOT / EXAMPLE).iterdir():
            (ctx.tmp / EXAMPLE / file.name).write_text(re.sub(r"\b9\d9[234]\b", lambda m: str(ports[m[0]]), file.read_text()))
        self.home = ctx.tmp / EXAMPLE
        self.do(certificate_recipe() + self.prepare)
        self.password = (self.home / "secrets").read_text().strip().partition("=")[2]
        self.ca = Trust(self.home / "ca.pem")
        self.issuer = Authority(ctx.tmp / "issued")
        shutil.copy(self.home / "ca.pem", self.issuer.crt)
        shutil.copy(self.home / "ca.key", self.issuer.dir)
        for n, line in zip(self.nodes, starts.splitlines(), strict=True):
            n.line = line
        self.start()

    def shell(self, text):
        return ["bash", "-eo", "pipefail", "-c", f"cd '{self.home}'; PATH='{self.ctx.build}':$PATH\n{text}"]

    def do(self, text):
        done = subprocess.run(self.shell(text), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=LIMIT, check=False)
        same(0, done.returncode, f"exit status of {text}\n{done.stderr}")
        return done.stdout

    def restart(self, node):
        """A step of the rolling restart in docs/UPGRADING.md."""
        node.stop()
        self.start()
        self.do("until sluice -X admin.properties cluster; do sleep 0.2; done")

    def bad_certificates(self):
        """What a node says when it rejects each, and when it starts with it."""
        ca, cannot = self.issuer, "cannot connect to each other"
        return [
            (ca.issue("renamed", "/CN=node2"), "has another subject", "User:node2, which is not in super.users"),
            (ca.issue("server", "/CN=node", extension=f"{NAMES}\nextendedKeyUsage=serverAuth"), "both serverAuth and clientAuth", cannot),
            (Authority(ca.dir, "other").issue("stranger", "/CN=node"), "unable to get local issuer certificate", cannot),
            (ca.issue("early", "/CN=node", start_s=86400), "is not valid yet", "certificate is not yet valid"),
        ]


@contextlib.contextmanager
def load(c):
    """A connection to each node writes to the partition that it leads, with acks=all. None may break, and no record get lost."""
    c.create("load", 3)
    failures, acked, ending = [], {n.id: [] for n in c.nodes}, threading.Event()
    led = {p.leader: p.index for p in c.partitions("load")}

    def work(node):
        try:
            with node.connect() as to:
                while not ending.wait(0.02):
                    value = b"%d" % len(acked[node.id])
                    done = to.produce("load", led[node.id], batch.encode([value]))
                    check(not done.error or not acked[node.id], f"error {done.error} at node {node.id}")
                    if not done.error:
                        acked[node.id].append(done.base_offset)
        except Exception as e:
            failures.append(repr(e))

    def flows():
        before = {i: len(offsets) for i, offsets in acked.items()}
        c.until(lambda: failures or all(len(acked[i]) > n for i, n in before.items()), "the load to go on")
        same([], failures, "failures of clients")

    threads = [threading.Thread(target=work, args=(n,)) for n in c.nodes]
    for t in threads:
        t.start()
    try:
        flows()
        yield flows
        flows()
    finally:
        ending.set()
        for t in threads:
            t.join()
    for i, offsets in acked.items():
        same(b"%d" % (len(offsets) - 1), c.read("load", offsets[-1], led[i]), "the last record")


def rejects(c, node, pem, words):
    """Both listeners between nodes do, for connections in either direction, and with them the one for clients."""
    seen = len(node.said())
    node.install(pem)

    def lines(listener):
        return [line for line in node.said()[seen:].splitlines() if re.search(f"(net|to) listener {listener}.*stores", line)]

    for listener in ("CONTROLLER", "INTERNAL"):
        said = c.until(lambda listener=listener: lines(listener), f"node {node.id} to judge {pem.name}")
        check(len(said) == 1 and words in said[0] and REJECTED in said[0], f"of {pem.name} it says {said}")
    c.until(lambda: REJECTED in "".join(lines("CLIENT:")), "the listener for clients to follow")
    c.until(lambda: renewals(node.metrics)["stale"] == 3, "the metric of rejected stores")


def renew_all(c):
    pem = c.issuer.issue("good", "/CN=node")
    serial = c.issuer.run("openssl", "x509", "-noout", "-serial", "-in", pem).strip().partition("=")[2]
    for n in c.nodes:
        n.install(pem)
    for n in c.nodes:
        c.until(lambda n=n: all(n.serial(p) == serial for p in (n.port, n.controller_port, n.internal_port)), "the new certificate")
        c.until(lambda n=n: (m := renewals(n.metrics))["ok"] >= 3 and not m["stale"], "the metrics of the renewal")


def example(ctx):
    c = Example(ctx)
    same("hello\n", c.do(c.use).splitlines(keepends=True)[-1], "what the last command prints")
    c.do("! sluice -X shop.properties user set admin <<<mine")
    for n in c.nodes:
        check(not re.search(r"(WARN|ERROR) +(net +listener|config)", n.said()), f"node {n.id} complains of its settings")
        for port in (n.controller_port, n.internal_port):
            with contextlib.suppress(OSError), contextlib.closing(Session(n, tls=c.ca.client())) as s:
                s.port = port
                check(not s.served(), "a client without a certificate is served")
    with load(c) as flows:
        renew_all(c)
        for pem, words, _ in c.bad_certificates():
            rejects(c, c.node(1), pem, words)
            flows()
        same([0] * 3, [n.said().count("towards listener INTERNAL of 127.0.0.1") for n in c.nodes], "failed connections between nodes")
    c.restart(c.node(2))  # node 1, whose file is still bad, has to connect to it anew
    for partition in range(3):
        c.write("load", b"after", partition)
    c.stop()


def rolling_restarts(ctx):
    """A node that starts with a rejected certificate says why it stays out, and the procedure stops there."""
    c = Example(ctx)
    c.create("orders", 3)
    one = c.node(1)
    good = shutil.copy(c.home / "node-1.pem", c.home / "good")
    for pem, words, at_startup in c.bad_certificates():
        rejects(c, one, pem, words)
        c.restart(c.node(2))
        c.restart(c.node(3))
        one.stop()
        one.spawn()
        c.until(lambda text=at_startup: text in one.said(), f"node 1 to say what is wrong with {pem.name}")
        c.do(f"! sluice -X admin.properties -b {c.node(2).bootstrap} cluster")
        one.kill()
        one.install(good)
        c.start()
    renew_all(c)
    for n in c.nodes:
        c.restart(n)
    for partition in range(3):
        c.write("orders", b"after", partition)
    c.stop()


CASES = [example]
LONG = [rolling_restarts]
