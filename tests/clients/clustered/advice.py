"""Kafka's brokers get no advice that holds only for Sluice. For Sluice's, see tests/clients/advice."""

import re
import shutil
import signal

from cases.cli import Cli
from cases.tool_commands import api
from lib.browser import Browser
from lib.cluster import BOTH, BROKER, LIMIT, Cluster
from lib.console import served
from lib.results import check
from lib.shell import Shell

ONLY_SLUICE = r"sluice (log|tier|clock|slow|crash-check|recover-quorum|topic restore|broker demote|mirror (run|failback))"
ONLY_SLUICE += r"|registry take-over|sluiced|\bsluice\.[a-z]+\.|write\.caching|rescue|kept out as slow"


class Terminal:
    """Only a terminal gets all advice."""

    def __init__(self, c):
        (c.ctx.tmp / "home").mkdir()
        self.shell, self.wrong = Shell(c.ctx.tmp / "home", c.ctx.build, c.ctx.deps), []
        self.shell.env["SLUICE_BROKERS"] = c.nodes[0].bootstrap
        self.until = c.until

    def judge(self, text):
        self.wrong += [line for line in text.splitlines() if re.search(ONLY_SLUICE, line)]
        return text

    def run(self, line):
        return self.judge(self.shell.shows(f"sluice {line} || true", ""))

    def says(self, line, words):
        return self.until(lambda: re.search(words, self.run(line)), f"{words!r} from sluice {line}")

    def follow(self, line, words):
        self.shell.run(self.says(line, f"{words}.*?`(.*?)`")[1])
        self.until(lambda: words not in self.run(line), f"sluice {line} to lose {words!r}")


def healthy(c, t):
    c.create("gone", replicas=2)
    c.create("other", replicas=c.nodes[:1])
    for topic in ("gone", "other"):
        c.write(topic, topic.encode())
    for line, words in (
        ("copy gone --as other", "already has records"),
        ("doctor --production", "checklist yourself"),
        ("status", "healthy"),
        ("mirror status", "no mirror"),
        ("schema list", "no schema registry"),
        ("registry status", "absent"),
        ("clock show", "needs Sluice"),
        ("slow", "do not report"),
        ("top --by client --rounds 1", "do not report"),
        ("top --by broker --rounds 1", r"2 +unknown +- +unknown +unknown"),
        ("topic alter gone retention.ms=1 --yes", "gone"),
        ("topic delete gone --yes", "deleted"),
    ):
        t.says(line, words)
    t.says("spread --without 2", "cordoned")
    t.follow("spread --dry-run", "is cordoned")
    c.sluice("config", "set", "broker", "2", f"cordoned.log.dirs={c.nodes[1].config['log.dirs']}")
    t.says("spread --dry-run", "is cordoned")
    t.follow("broker recommission 2 --timeout 3s", "still gets no")


def paused_leader(c, t, cli):
    one, two = c.nodes
    c.create("moved", replicas=[two])
    c.write("moved", b"kept")
    two.proc.send_signal(signal.SIGSTOP)
    api(cli, "AlterPartitionReassignments", {"topics": [{"name": "moved", "partitions": [{"partitionIndex": 0, "replicas": [one.id]}]}]})
    t.says("spread moved --without 2 --timeout 3s", "copies from broker 2")
    two.proc.send_signal(signal.SIGCONT)
    c.until(lambda: c.partitions("moved")[0].replicas == [one.id], "the move")


def failed_disk(c, t, cli):
    two = c.nodes[1]
    c.create("held", replicas=[two])
    c.write("held", b"kept")
    cli.run("drain", two.id, two.data, limit=LIMIT)
    (two.dir / "second").rename(two.dir / "away")
    t.says("doctor", "held-0 waits for a log directory")
    with served(cli.program, c.bootstrap) as console, Browser(c.ctx.tmp / "chromium") as browser:
        for page, words in (("", "waits for a log directory"), ("mirrors", "No mirrors"), ("schemas", "No schema registry")):
            browser.goto(f"{console.url}#/{page}")
            browser.sees(words)
            t.judge(browser.text())


def kafka(ctx):
    c = Cluster(ctx, {"min.insync.replicas": 1, "broker.session.timeout.ms": 600_000})
    one, two = c.add(BOTH, "upstream"), c.add(BROKER, "upstream")
    two.config["log.dirs"] = f"{two.data},{two.dir / 'second'}"
    two.data.mkdir(exist_ok=True)
    two.prepare()
    shutil.copytree(two.data, two.dir / "second")
    c.start()
    t, cli = Terminal(c), Cli(ctx, one.bootstrap)
    healthy(c, t)
    paused_leader(c, t, cli)
    failed_disk(c, t, cli)
    check(not t.wrong, "\n".join(["advice that holds only for Sluice:", *t.wrong]))
    c.stop()


CASES = []
LONG = [kafka]
