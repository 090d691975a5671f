"""Sets up the cluster of docs/DEPLOY.md as that page says, and runs the commands of the operator's pages on it.

For tests/clients/manual and advice, in their namespaces. A machine is a network namespace, and a mount namespace with its own /etc/sluice
and /var/lib/sluice below the reader's directory. The firewall opens only the ports in the page's diagram. `ssh`, `scp` and `systemctl` are
stand-ins. What the commands print on a terminal is kept in BUILD/manual-transcript.txt, from which the pages take their examples.
"""

import contextlib
import re
import shlex
import shutil
import signal
import ssl
import subprocess
import threading
import types

from . import network
from .bench_status import NOT_VALID
from .console import Console, fetch
from .pages import blocks, commands
from .results import Unavailable, check, same
from .wait import wait_until

# In an order in which no page takes from a later one what that needs.
PAGES = "SECURITY HEALTH RUNBOOKS MONITORING CONSOLE SIZING BENCH DURABILITY UPGRADING CLIENTS REGISTRY".split()
PAGES += "DISKS CLUSTER REBALANCING RECOVERY OPERATIONS".split()
LONG = ("RUNBOOKS", "BENCH", "REGISTRY", "DISKS", "REBALANCING")
# The other sections of these pages need a second cluster or registry, or a machine of known speed.
ONLY = {
    "BENCH": ["Measuring one load"],
    "REGISTRY": ["Managing schemas", "Serialization", "Authentication and ACLs", "Replacing another registry"],
}
# These need no cluster, or set up their own: tests/clients/manual runs them on a standalone broker, or clustered/certificates.py.
STANDALONE = re.compile(r"^ *([a-z][\w.-]*=\S*$|(\$ )?(sluiced |sluice (log|crash-check) ))|admin\.properties|issue ", re.M)
BACKUP = "Online backup and disaster recovery"  # it replaces the cluster, and so comes last
JOB = "A secured Node.js job"  # it needs what REGISTRY leaves: a registry, and an order with a schema
ZOOKEEPER = "Failures with ZooKeeper"  # this cluster has none
MACHINES = (1, 2, 3, 4)
SHIMS = {
    "ssh": 'echo "$*" >request.part; mv request.part request; while [ -e request ]; do sleep 0.1; done',
    "scp": 'for word; do shift; set -- "$@" "$(echo "$word" | sed "s|^root@\\(.*\\):$HOME|$HOME/\\1|")"; done; cp "$@"',
    "on": 'host=$1; shift; for d in etc/sluice var/lib/sluice; do mount --bind "$HOME/$host/$d" "$HOME/$d"; done; exec "$@"',
}


def open_ports(source, ports):
    """`source` is a selector of `ip rule`. The workstation is the router, so its packets come from `iif lo`."""
    network.ip(*(f"rule add pref 1 {source} ipproto tcp dport {port} lookup main" for port in ports))


def raise_firewall(diagram):
    (between,) = set(re.findall(r'<-- "([^"]*)" -->', diagram))
    open_ports("iif lo", re.findall(r' -- "(\d+)', diagram))
    for n in MACHINES:
        open_ports(f"iif node{n}", re.findall(r"\d{4}", between))
    network.ip("rule add pref 2 ipproto tcp dport 1-32767 prohibit")  # responses go to higher ports


class Deployment:
    def __init__(self, reader, build, transcript):
        self.r, self.root, self.running, self.faults = reader, reader.root, {}, []
        self.transcript = transcript
        self.transcript.write_text("")
        self.hosts = {n: types.SimpleNamespace(id=n) for n in MACHINES}
        for name, script in SHIMS.items():
            (self.root / name).write_text(f"#!/bin/sh\nset -eu\n{script}\n")
            (self.root / name).chmod(0o755)
        for name in ("kafka-leader-election.sh", "kafka-features.sh"):
            if not (self.root / name).exists():
                (self.root / name).symlink_to(build / "sluice")
        for host in ("", *(f"kafka-{n}" for n in MACHINES)):
            (self.root / host / "etc/sluice").mkdir(parents=True)
            (self.root / host / "var/lib/sluice/lost+found").mkdir(parents=True)

    def configure(self, n, more=""):
        own, shared = self.settings.split("\n\n", 1)
        lines = f"{own}\n".replace("=1\n", f"={n}\n").replace("-1", f"-{n}") + f"{shared}{more}sluice.pin.cores=false\n"
        keys = dict(line.split("=", 1) for line in lines.splitlines() if "=" in line)
        text = "".join(self.r.local(f"{key}={value}\n") for key, value in keys.items())
        (self.root / f"kafka-{n}/etc/sluice/server.properties").write_text(text)

    def start(self, n, wrapper=()):
        command = ["unshare", "--mount", "on", f"kafka-{n}", *wrapper, "sluiced", "--config", self.root / "etc/sluice/server.properties"]
        with open(self.root / f"kafka-{n}/log", "ab") as log:
            self.running[n] = subprocess.Popen([*self.hosts[n].wrapper, *command], cwd=self.root, env=self.r.env, stderr=log)

    def stop(self, n):
        node = self.running.pop(n)
        node.terminate()
        if node.wait(120):
            self.faults.append(f"node {n} exits with {node.returncode}: {(self.root / f'kafka-{n}/log').read_text()[-2000:]}")

    def systemd(self, ended):
        request = self.root / "request"
        while not ended.wait(0.05):
            if request.exists():
                n, verb = re.fullmatch(r"root@kafka-(\d) systemctl (start|stop|restart) sluice\n", request.read_text()).groups()
                if verb != "start":
                    self.stop(int(n))
                if verb != "stop":
                    self.start(int(n))
                request.unlink()

    @contextlib.contextmanager
    def machines(self):
        ended = threading.Event()
        thread = threading.Thread(target=self.systemd, args=(ended,))
        with network.routed(self.hosts.values()):
            names = "".join(f"{machine.host} kafka-{n}\n" for n, machine in self.hosts.items())
            (self.root / "hosts").write_text(f"127.0.0.1 localhost\n{names}")
            raise_firewall(next(blocks("docs/DEPLOY.md"))[2])
            subprocess.run(["mount", "--bind", self.root / "hosts", "/etc/hosts"], check=True)
            thread.start()
            try:
                yield
            finally:
                ended.set()
                thread.join()
                for node in self.running.values():
                    node.kill()
                    node.wait()
                subprocess.run(["umount", "--lazy", "/etc/hosts"], check=True)

    def passes(self, line):
        self.r.until(f"({line}) && echo passed", b"passed\n$")

    def shows(self, line, shown, status=0):
        printed = self.r.shows(line, shown, status)
        with open(self.transcript, "a", encoding="utf-8") as transcript:
            transcript.write(f"$ {line}\n{printed}")
        same([], self.faults, "nodes that failed")
        return printed

    def session(self, text, failing=()):
        for line, shown in commands(text):
            self.shows(line, shown, int(line in failing))

    def on(self, n, line):
        return f"unshare --mount on kafka-{n} sh -c {shlex.quote(line)}"

    def install(self, more=""):
        """Steps 2 to 5, with `more` settings on every node."""
        _diagram, recipe, self.issue, settings, _systemd, client, connect, self.applications, self.failure, _ = (
            text for _, _, text in blocks("docs/DEPLOY.md")
        )
        self.settings = settings + more
        self.r.run(recipe + self.issue)
        self.issue = recipe + self.issue[self.issue.index("for host") :]
        (self.root / "admin.properties").write_text(client)
        for n in (1, 2, 3):
            self.configure(n)
            self.start(n)
        for line, shown in commands(connect):
            if line == "sluice cluster":
                self.passes(line)
            self.shows(line, shown)

    def deploy(self):
        self.install()
        self.session(self.applications + self.failure)
        shop, billing = (f"sluice -X sasl.username={user} -X sasl.password=$(cat {user}.password)" for user in ("shop", "billing"))
        self.r.run(f"echo more | {shop} produce orders")
        same(b"hello\nmore\n", self.r.run(f"{billing} consume orders -g billing -n 2 | sort"), "what the consumer reads")
        self.r.run(f"! {shop} consume orders --to end --timeout 3s")
        for n in (1, 2, 3):
            fetch(f"http://kafka-{n}:9308/metrics")
        for item in ("replication", "settings", "disk space", "monitoring", "security"):  # the others depend on the machine
            self.r.until("sluice doctor --production", f"checklist: {item}\t(cluster|broker 1,2,3)\tok".encode())
        self.browser()

    def browser(self):
        """By the name in the certificate. A visitor sees nothing, and the administrator sees the topic in a healthy cluster."""
        console = Console(8080, ssl.create_default_context(cafile=self.root / "ca.pem"))
        console.address = "kafka-1:8080"
        same(200, console.request("GET", "/")[0], "status of the console's page")
        console.ask("topics", status=401)
        password = (self.root / "secrets").read_text().strip().partition("=")[2]
        session = {"Sluice-Session": console.ask("login", user="admin", password=password)["session"]}
        wait_until(lambda: "orders" in str(console.ask("topics", fields=session, status=None)), 60, "the topic in the console")

        def verdict():
            return console.ask("cluster", fields=session, status=None).get("health", {}).get("verdict")

        wait_until(lambda: verdict() == "healthy", 60, "the console to reach every broker")

    def follow(self, heading, language, text):
        scene = SCENES.get(heading, Deployment.session)
        if language != "console":  # the status of a block is that of its first failure
            text = re.sub(r" +#.*", "", text).strip()
            text = "$ " + text.replace("\\\n", "").replace("&&\n", "&& ").replace("do\n", "do ").replace("\n", "; ") + "\n"
        scene(self, text)

    def noisy_client(self, text):
        self.r.run("seq 1000 | sluice produce orders")
        self.session(re.sub(r"(\$ sluice top .*)", r"\1 --rounds 1", text))

    def benchmark(self, text):
        text = text.replace("rate=100000 duration.s=60", "rate=1000 duration.s=1").replace("duration.s=3", "duration.s=1")
        self.session(re.sub(r"(duration\.s=1\b.*)", rf"\1 || test $? = {NOT_VALID}", text))  # a crowded machine makes it late

    def restart_with(self, n, more):
        self.stop(n)
        self.configure(n, more)
        self.start(n)
        self.passes("sluice cluster")

    def registry(self, text):
        open_ports("iif lo", [8081])
        self.restart_with(2, "sluice.registry.listener=kafka-2:8081\nsluice.registry.ssl.enable=true\n")
        self.passes("sluice schema list")
        self.session(text)

    def encoded(self, text):
        """Its topic is there already, with records that have no schema."""
        self.r.run("sluice topic trim orders --before end --yes")
        self.session(text.replace("topic create orders", "topic create orders --if-missing"))

    def node_down(self, text):
        self.stop(3)
        self.r.until("sluice cluster", b"fenced")
        self.session(text, failing=("sluice cluster", "sluice may-stop 2"))
        self.start(3)
        self.passes("sluice cluster")

    def exported(self, text):
        self.r.run("sluice consume orders --json --to end >orders.jsonl; sluice topic create orders-2 -p 6")
        self.session(text)

    def console_link(self, text):
        ((line, shown),) = commands(text)
        check("https://kafka-1:8080/#/enter?code=" in self.shows(self.on(1, line), shown), "the link has another address")

    def rolling_restart(self, text):
        before = {n: node.pid for n, node in self.running.items()}
        self.session(text)
        check("systemctl" not in text or all(self.running[n].pid != pid for n, pid in before.items()), "a node was not restarted")

    def second_disk(self, text):
        self.restart_with(1, "log.dirs=/var/lib/sluice,/disk2/sluice\n")
        self.r.run("sluice topic create moved -p 2; seq 10 | sluice produce moved")
        self.session(text)

    def new_disk(self, text):
        self.stop(3)
        shutil.rmtree(self.root / "kafka-3/var/lib/sluice")
        (self.root / "kafka-3/var/lib/sluice").mkdir()
        self.start(3)
        self.session(text)
        self.passes("sluice cluster")

    def full_disk(self, text):
        self.r.run("for p in 0 1 2 3 4 5; do seq 1000 | sluice produce orders -p $p --yes; done")
        self.session(text)

    def fourth_broker(self, text):
        self.r.run(self.issue.replace("kafka-1 kafka-2 kafka-3", "kafka-4"))
        self.configure(4, next(t for heading, _, t in blocks("docs/CLUSTER.md") if heading == "Adding and removing brokers"))
        self.start(4)
        self.passes("sluice ready -P production -b kafka-4:9092")
        self.r.run("sluice spread")
        self.session(text)
        self.running.pop(4).wait(120)
        self.r.run("sluice broker recommission 4")
        self.start(4)
        self.passes("sluice ready -P production -b kafka-4:9092 && sluice cluster")

    def stuck_reassignment(self, text):
        self.r.run("sluice spread --without 4; sluice broker recommission 4")
        self.stop(4)
        move = '{"timeoutMs":30000,"topics":[{"name":"orders","partitions":[{"partitionIndex":0,"replicas":[4,2,3]}]}]}'
        self.r.run(f"sluice api AlterPartitionReassignments '{move}'")
        self.session(text)
        self.r.run("sluice broker decommission 4")

    def deleted_topic(self, text):
        """The first block has the rename, which every broker needs. The second gathers the files, and restores them."""
        if "scp" in text:
            self.session(text.rstrip() + " --yes\n")  # some brokers have saved no offsets
            same(self.records, self.r.run("sluice consume orders --to end | sort"), "the restored records")
            return
        self.records = self.r.run("sluice consume orders --to end | sort")
        self.shows("sluice topic delete orders --yes", "")
        data = {n: self.root / f"kafka-{n}/var/lib/sluice" for n in (1, 2, 3)}
        for n in data:
            wait_until(lambda n=n: len(list(data[n].glob("orders-*-delete/partition.metadata"))) == 6, 60, "the deletion")
            self.shows(self.on(n, commands(text)[0][0]), "")

    def lost_quorum(self, text):
        self.stop(2)
        ((line, shown),) = commands(text)
        check("last epoch" in self.shows(self.on(2, line), shown), "the metadata log is not described")
        self.start(2)
        self.passes("sluice cluster")

    def node_job(self):
        """CLIENTS's job is killed and started again, and bills each order once."""
        if not (self.r.deps / "native/.sluice-stamp").exists():
            raise Unavailable("kafka-javascript needs Node's headers")
        grants, job, invoices = (text for heading, _, text in blocks("docs/CLIENTS.md") if heading == JOB)
        self.follow("", "sh", grants)
        (self.root / "billing.js").write_text(job.replace("updateConfig: false", "updateConfig: true"))
        check(b"403" in self.r.run("! node billing.js 2>&1"), "the job may set a subject's compatibility")
        (self.root / "billing.js").write_text(job)
        ((line, shown),) = commands(invoices)
        for order in (8, 9):
            self.r.run(f"""echo '{{"id":{order},"item":"tea"}}' | sluice produce orders --encode""")
            shown += f'{{"order":{order}}}\n'
            with self.r.broker("node billing.js", signal.SIGKILL, up=lambda: True, log="job.log"):
                wait_until(lambda want=shown: self.r.run(f"{line} | sort").decode() == want, 120, shown)
        self.r.run("sluice topic delete invoices --yes")

    def disaster(self):
        """All three machines lose their disks. Records come back at their offsets, and a group continues where it was."""
        source, backup, back, restore = (text for heading, _, text in blocks("docs/RECOVERY.md") if heading == BACKUP)
        (copy, status), (take_over, copy_back, promote) = backup.splitlines(), restore.splitlines()
        quick = "report.interval.ms=100\n"
        (self.root / "cluster.properties").write_text((self.root / "admin.properties").read_text() + source + quick)
        (self.root / "backup.properties").write_text(back + quick)
        self.r.run("sluice topic create kept -c retention.ms=9d; seq 5 | sluice produce kept; sluice topic trim kept --before 1 --yes")
        self.r.run("sluice consume kept -g reader -n 2")
        broker = "sluiced --set log.dirs=backup --set sluice.pin.cores=false"
        with self.r.broker(broker, log="backup.log"):
            with self.r.broker(copy, up=lambda: True, log="copier.log"):
                self.r.until("sluice mirror status -b localhost:9092 --groups", rb"kept\treader\t0\tsaved\t3")
                self.r.run("echo 6 | sluice produce kept")
                self.r.until("sluice consume kept -b localhost:9092 --to end", b"6\n")
                self.passes(status)
                self.lose_disks()
            self.r.run(f"{take_over} --yes")
            with self.r.broker(copy_back, up=lambda: True, log="copier.log"):
                self.r.until("sluice mirror status kept", b"copying")
                self.r.run(f"{promote} --quiet-period 200ms")
        self.r.run("echo 7 | sluice produce kept")
        same(b"3\n", self.r.run("sluice consume kept --from 2 -n 1"), "the record at offset 2")
        same(b"4\n5\n6\n7\n", self.r.run("sluice consume kept -g reader -n 4"), "what the group reads")
        check(b"kept\t1\t3" in self.r.run("sluice topic list"), "the topic has not three replicas")
        check(b"777600000" in self.r.run("sluice config get topic kept"), "the topic has lost its retention")
        if b"_schemas" in self.r.run("sluice topic list"):
            self.r.until("sluice schema list", b"orders-value")
            self.r.run("sluice registry take-over; sluice schema add kept-value order.avsc")

    def lose_disks(self):
        for n in list(self.running):
            self.running[n].kill()
            self.running.pop(n).wait()
            shutil.rmtree(self.root / f"kafka-{n}/var/lib/sluice")
            (self.root / f"kafka-{n}/var/lib/sluice").mkdir()
        self.configure(1)  # without the disk that it has retired
        for n in (1, 2, 3):
            self.start(n)
        self.passes("sluice cluster")

    def own_console(self):
        """CONSOLE's second command, which runs until it is stopped."""
        line = next(text for _, _, text in blocks("docs/CONSOLE.md")).splitlines()[1]
        with self.r.broker(line, up=lambda: self.r.run("ss -Hltn src 127.0.0.1:8080"), log="console.log"):
            same(200, fetch("http://localhost:8080/")[0], "status of the console's page")


SCENES = {
    "Nodes": Deployment.node_down,
    "Stopping a node": Deployment.node_down,
    "A node is down": Deployment.node_down,
    "Records": Deployment.exported,
    "Access control": Deployment.console_link,
    "Example: 100 MB/s": Deployment.benchmark,
    "Measuring one load": Deployment.benchmark,
    "A noisy client": Deployment.noisy_client,
    "Managing schemas": Deployment.registry,
    "Serialization": Deployment.encoded,
    "Rolling upgrade and rolling restart": Deployment.rolling_restart,
    "Write caching": lambda d, text: d.session(f"{text}$ sluice topic alter orders write.caching=false\n"),
    "Retiring a disk": Deployment.second_disk,
    "Replacing a disk": Deployment.new_disk,
    "Full disk": Deployment.full_disk,
    "Decommissioning brokers": Deployment.fourth_broker,
    "Cancelling a reassignment": Deployment.stuck_reassignment,
    "A topic was deleted by mistake": Deployment.deleted_topic,
    "Recovering a lost quorum": Deployment.lost_quorum,
}


def follow_all(results, reader, build, long):
    d = Deployment(reader, build, build / "manual-transcript.txt")
    with contextlib.ExitStack() as running:

        def deploy():
            running.enter_context(d.machines())
            d.deploy()

        if not results.run("docs/DEPLOY.md", deploy):
            return
        if long:
            results.run("docs/CONSOLE.md on DEPLOY's cluster: console serve", d.own_console)
        for page in (page for page in PAGES if long or page not in LONG):
            for heading, language, text in blocks(f"docs/{page}.md"):
                is_wanted = heading in ONLY.get(page, [heading]) and heading not in (BACKUP, JOB, ZOOKEEPER)
                if language in ("", "sh", "console") and is_wanted and not STANDALONE.search(text):
                    results.run(f"docs/{page}.md on DEPLOY's cluster: {heading}", lambda b=(heading, language, text): d.follow(*b))
            if page == "REGISTRY":
                results.run(f"docs/CLIENTS.md on DEPLOY's cluster: {JOB}", d.node_job)
        results.run(f"docs/RECOVERY.md on DEPLOY's cluster: {BACKUP}", d.disaster)
