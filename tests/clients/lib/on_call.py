"""An operator of DEPLOY's cluster, who reads messages and types the commands that they advise."""

import os
import re
import shutil

from .advice_list import COMMAND
from .cluster import LIMIT
from .console import fetch
from .deployed import Deployment
from .pages import SOURCE, blocks
from .results import check, same
from .wait import wait_until

NODES = (1, 2, 3)
SMALL = f"""sluice.journal.file.bytes={os.environ.get("SLUICE_TEST_JOURNAL_BYTES") or 8 << 20}
sluice.pool.bytes={64 << 20}
offsets.topic.num.partitions=3
transaction.state.log.num.partitions=3
group.initial.rebalance.delay.ms=0
broker.heartbeat.interval.ms=300
"""


def settings(*lines):
    """Gives every node of a test's cluster these settings too."""

    def mark(case):
        case.settings = "".join(f"{line}\n" for line in lines)
        return case

    return mark


def runbook(heading):
    return re.search(rf"^#+ {re.escape(heading)}\n(.*?)(^#|\Z)", (SOURCE / "docs/RUNBOOKS.md").read_text(), re.M | re.S)[1]


def alert(words):
    """The line of the summary that has these words."""
    return line_with(words, (SOURCE / "docs/monitoring/alerts.yaml").read_text())


def line_with(words, text):
    return next((line for line in reversed(text.splitlines()) if re.search(words, line)), None)


def has(words, text):
    found = re.search(words, text)
    check(found, f"no {words!r} in: {text}")
    return found


def sluice_as(user):
    return f"sluice -X sasl.username={user} -X sasl.password=$(cat {user}.password)"


class OnCall(Deployment):
    def __init__(self, shell, build):
        super().__init__(shell, build, shell.root / "transcript")
        self.followed, self.last = [], ""

    def handle(self, case):
        with self.machines():
            self.install(SMALL + getattr(case, "settings", ""))
            self.session(self.applications)
            case(self)
            same([], self.faults + [n for n, node in self.running.items() if node.poll() is not None], "nodes that failed")

    def history(self):
        warnings = (f"node {n}: {line}" for n in NODES for line in re.findall(r"(?m)^(?!.* INFO ).+", self.log(n))[-3:])
        return "\n".join((self.last[-3000:], *warnings))

    # ---- reading ----
    def run(self, line):
        return self.r.run(line).decode()

    def output(self, line):
        """With its errors, and its exit status in the last line."""
        text = self.run(f"({line}) 2>&1 && echo status=0 || echo status=$?")
        self.last = f"$ {line}\n{text}"
        return text

    def until(self, condition, what):
        return wait_until(condition, LIMIT, what, step=0.1, max_step=2)

    def passes(self, line):
        self.message(line, "status=0$")

    def message(self, line, words):
        """Repeats a command until it prints a line that matches."""
        return self.until(lambda: line_with(words, self.output(line)), f"{words!r} from {line}")

    def gone(self, line, words):
        """Repeats a command until it succeeds without that message."""
        self.until(lambda: (text := self.output(line)).endswith("status=0\n") and not re.search(words, text), f"{line} to lose {words!r}")

    def log(self, n):
        path = self.root / f"kafka-{n}/log"
        return path.read_text(errors="replace") if path.exists() else ""

    def logged(self, words, nodes=NODES):
        return self.until(lambda: line_with(words, "".join(map(self.log, nodes))), f"{words!r} in the log")

    def metric(self, name, page="metrics"):
        """The sum over all nodes that run."""
        text = "".join(fetch(f"http://kafka-{n}:9308/{page}")[1] for n in self.running)
        values = re.findall(rf"^{name}\b.* (\S+)$", text, re.M | re.I)
        check(values, f"no node has the metric {name}")
        return sum(map(float, values))

    def reads(self, topic, numbers):
        want = [*map(str, numbers), "status=0"]
        self.until(lambda: self.output(f"sluice consume {topic} --committed --to end | sort -n").split() == want, f"the records of {topic}")

    def reads_local(self, topic, numbers):
        """On the workstation's standalone broker, for which `sluice` warns that it does not use the profile."""
        self.reads(f"{topic} -b localhost:9092 2>/dev/null", numbers)

    # ---- following ----
    def advised(self, message, words, **placeholders):
        """The first command of the message that matches, with values for the placeholders that it must have."""
        found = next((c for c in COMMAND.finditer(message) if re.search(words, c[0])), None)
        check(found, f"no command with {words!r} in: {message}")
        self.followed.append((message[: found.start()], message[found.start() :]))
        line = found[0].replace(str(self.root), "")  # the shell adds it again
        for name, value in placeholders.items():
            has(name, line)
            line = line.replace(name, str(value))
        return line

    def follow(self, message, words, more="", on=None, status=0, **placeholders):
        """Runs it on a terminal, and agrees if it asks. `more`: arguments that the message leaves to the reader. `on`: a node."""
        line = f"{self.advised(message, words, **placeholders)} {more}"
        return self.r.shows(self.on(on, line) if on else line, "", status, typed=b"y\n")

    # ---- causing problems ----
    def data(self, n):
        return self.root / f"kafka-{n}/var/lib/sluice"

    def empty(self, directory):
        shutil.rmtree(directory)
        directory.mkdir()

    def kill(self, n):
        self.running[n].kill()
        self.running.pop(n).wait()

    def start(self, n, wrapper=()):
        (self.root / f"kafka-{n}/log").write_text("")  # a message of an earlier run is no longer advice
        super().start(n, wrapper)

    def rejoin(self, *nodes):
        for n in nodes:
            self.start(n)
        self.passes("sluice cluster")

    def add_broker(self, more=""):
        """Node 4, as CLUSTER adds it."""
        self.run(self.issue.replace("kafka-1 kafka-2 kafka-3", "kafka-4"))
        self.configure(4, next(text for heading, _, text in blocks("docs/CLUSTER.md") if heading == "Adding and removing brokers") + more)
        self.start(4)
        self.message("sluice cluster", r"^4\t.*\tup\t")

    def refusal(self, n, words):
        """Starts a node, which exits with such a message."""
        self.start(n)
        check(self.running[n].wait(LIMIT) > 0, f"node {n} has not refused to start")
        del self.running[n]
        return self.logged(words, [n])

    def create(self, topic, replicas, records=0):
        """One partition on these nodes, with the numbers from 1."""
        places = f'"numPartitions":-1,"replicationFactor":-1,"assignments":[{{"partitionIndex":0,"brokerIds":{list(replicas)}}}]'
        self.run(f"""sluice api CreateTopics '{{"timeoutMs":60000,"topics":[{{"name":"{topic}",{places}}}]}}'""")
        self.known(topic)
        self.run(f"seq {records} | sluice produce {topic}")

    def known(self, topic):
        for n in self.running:
            self.message(f"""sluice api Metadata '{{"topics":null}}' --node {n}""", f'"{topic}"')
