"""The console says what it does not know: every page in Chromium while a node of three is dead, and over HTTPS against Kafka. With
--long, screenshots stay in BUILD/screenshots."""

import json
import re
import subprocess
import time

from cases.console_pages import MARKUP, Tour
from lib import batch, mirror, share, spec
from lib.broker import Upstream
from lib.browser import Browser
from lib.certs import Authority
from lib.cluster import BOTH, LIMIT, Cluster
from lib.console import Console, keep_up, served
from lib.results import check, same

DAY_MS = 86_400_000
ALONE = {"min.insync.replicas": "1"}
PAGES = ("overview", "topics", "groups", "schemas", "brokers", "partitions", "latency", "storage", "mirrors", "clients", "access")
TABS = ("Records", "Partitions", "Groups", "Clients", "Settings")
# The bytes that the cluster has grown by according to the forecast, with each step of the history taken for ten minutes.
GROWTH = """(async () => {
    const load = name => import(new URL(name, document.querySelector('script').src));
    const c = await (await load('api.js')).api('cluster'), { untilFull } = await load('storage.js');
    const steps = c.past.size.length - 1 - c.past.size.findIndex(n => n !== null);
    c.past.step = 600;
    const grown = dir => dir.usable * steps * 600000 / (untilFull(c, dir) ?? Infinity);
    return steps > 0 && c.past.size.at(-1) !== null && [c.brokers.flatMap(b => b.dirs).reduce((n, d) => n + grown(d), 0)];
})()"""


def values(n):
    return batch.encode([b"v"] * n)


def matches(b, pattern):
    return b.wait(lambda: re.search(pattern, b.text()), pattern)


def every_page(t, prefix, topic, groups, broker, refused=()):
    """Each page has data, except those in `refused`."""
    places = [(page, {}) for page in PAGES] + [("topic", {"name": topic, "tab": tab}) for tab in TABS]
    for page, query in [*places, *[("group", {"name": g}) for g in groups], ("broker", {"name": broker})]:
        name = "-".join([prefix, page, *filter(str.isalnum, query.values())])
        t.open(page, **query)
        if query.get("tab", page).lower() not in refused:
            t.b.wait(lambda: "No current data" not in t.b.text(), f"the data of {name}")
        t.look(name)
        check(not re.search(r"\b(NaN|undefined|Infinity)\b", t.b.text()), f"{name} says:\n{t.b.text()}")


class Outage(Tour):
    """`orders` has one replica of each partition: 0 and 1 on node 1, which has the console, and 2 on the node that dies."""

    def __init__(self, ctx, browser):
        c, console = Cluster(ctx, {**share.CONFIG, "share.coordinator.state.topic.replication.factor": 3}), Console()
        # The second key loses the lag of the share group if the console lets a coordinator wait for an offline partition.
        c.config |= {"broker.session.timeout.ms": 9000, "share.coordinator.write.timeout.ms": 60000}
        one = c.add(BOTH, config={"sluice.console.listener": console.address, "sluice.console.anonymous": "write"})
        others = [c.add(BOTH), c.add(BOTH)]
        c.start()
        keep_up(one)
        super().__init__(ctx, browser, console, one, None)
        self.c, self.victim = c, next(n for n in others if n is not c.active())
        self.spread("orders", one, one, self.victim)
        c.create("copied", 3)
        c.create("bulk", 1, [self.victim], ALONE)
        for _ in range(4):
            c.write("bulk", bytes(500_000))
        self.send("orders", 0, values(150))
        self.send("orders", 1, batch.encode([b"old"] * 3, timestamp=int(time.time() * 1000) - 3 * DAY_MS))
        self.send("orders", 2, values(40))
        self.commit(MARKUP, "orders", 0, 3)
        self.commit("early", "orders", 100, 1)

    def spread(self, topic, *nodes):
        places = [{"PartitionIndex": p, "BrokerIds": [n.id]} for p, n in enumerate(nodes)]
        request = {"Name": topic, "NumPartitions": -1, "ReplicationFactor": -1, "Assignments": places}
        self.broker.call("CreateTopics", 7, {"Topics": [request], "timeoutMs": 30000})
        self.c.until(lambda: all(self.c.partitions(topic, n) for n in self.c.nodes), f"all brokers to know {topic}")

    def send(self, topic, partition, records):
        self.c.at_leader(topic, partition, lambda connection: connection.produce(topic, partition, records))

    def coordinator(self, group):
        def found():
            return self.broker.call("FindCoordinator", 3, {"Key": group})["NodeId"]

        return self.c.node(self.c.until(lambda: max(found(), 0), f"the coordinator of {group}"))

    def commit(self, group, topic, offset, partitions):
        def done():
            with self.coordinator(group).connect() as connection:
                return not any(connection.commit(group, topic, offset, partitions))

        self.c.until(done, f"a commit of {group}")

    def time_lag(self):
        """The partition with the most records is not the one that is furthest behind."""
        self.open("groups")
        matches(self.b, r"\t193\t3 days")

    def no_commit(self):
        self.open("groups")
        self.look("uncommitted-list", "43 more without an offset")
        self.open("group", name="early")
        self.look("uncommitted", "2 partitions without a committed offset", "43 records")

    def share_group(self):
        """Of seven records in each partition it accepts two."""
        self.spread("jobs", self.broker, self.victim)
        self.c.sluice("config", "set", "group", "jobs", "share.auto.offset.reset=earliest")
        share.Member(self.c.apis, self.coordinator("jobs"), "jobs").join(2).caller.close()
        for partition, node in enumerate((self.broker, self.victim)):
            self.send("jobs", partition, values(7))
            member = share.Member(self.c.apis, node, "jobs")
            member.take(partition)
            member.acknowledge((0, 1, share.ACCEPT), partition=partition)
            member.caller.close()
        self.open("groups")
        matches(self.b, r"\njobs\t\w+\t[sS]hare\t\d\t1\t10\t\d")
        self.open("topic", name="jobs")
        self.b.click("Empty")
        self.look("share-reader", "read by 1 group")
        self.console.ask("reset", status=409, group="jobs", to="end")

    def recreated(self):
        """The new topic has the offsets of the old one, and records of another age."""
        self.open("groups")
        for days in (5, 6):
            self.c.create("again")
            self.send("again", 0, batch.encode([b"v"], timestamp=int(time.time() * 1000) - days * DAY_MS))
            self.commit("repeater", "again", 0, 1)
            matches(self.b, rf"\nrepeater\t.*\t1\t{days} days")
            self.c.sluice("topic", "delete", "again", "--yes")

    def empty_while_lost(self):
        """The node dies while the dialog is open. Whatever was emptied before the failure is named."""
        self.c.create("doomed", 1, [self.victim], ALONE)
        self.c.write("doomed", b"kept")
        self.open("topic", name="doomed")
        self.b.sees("Records\n1")
        self.b.click("Empty")
        self.b.enter("Type doomed", "doomed")
        self.victim.kill()
        self.b.click("Empty")
        self.b.wait(lambda: self.b.run("document.querySelector('dialog [role=alert]').textContent"), "the failure")
        self.look("outage-empty-lost")

    def overview(self):
        self.c.whole()
        self.open("overview")
        self.look("outage-overview", "Unavailable.", "Some figures are incomplete.", "2 of 3")
        # 153 of the group that reads all partitions, 50 of `early`, and 5 of the share group.
        matches(self.b, r"Total consumer lag\s+records ≥ 208")
        self.b.wait(lambda: self.send("orders", 0, values(1)) or re.search(r"written ≥ [\d.]*[1-9]", self.b.text()), "a rate")
        matches(self.b, r"On disk\n≥ ")
        self.look("outage-overview")

    def findings(self):
        b = self.b
        for words, topics in (("without a leader", {"bulk", "doomed", "jobs", "orders"}), ("under-replicated", {"copied"})):
            self.open("overview")
            script = f"[...document.querySelectorAll('.notice div')].find(e => e.textContent.includes({json.dumps(words)}))"
            count = int(b.wait(lambda s=script: b.run(f"{s}?.textContent"), words).split()[0])
            b.run(f"{script}.querySelector('a').click()")
            b.wait(lambda n=count, t=topics: len(b.column(0)) == n and t <= set(b.column(0)), f"{count} partitions {words}")
            self.look(f"outage-{words.replace(' ', '-')}", f"{self.victim.id} out of sync")

    def storage(self):
        self.open("storage")
        self.look("outage-storage", f"Broker {self.victim.id} is not included.")

    def pages(self):
        every_page(self, "outage", "orders", (MARKUP, "early", "jobs"), "1")
        for page, query, pattern in (("topics", {}, r"\norders1 offline\t3\t1\t≥ [\d,]+\t≥ "),
                                     ("groups", {}, r"\t≥ [\d,]+\t≥ 3 days"),
                                     ("group", {"name": MARKUP}, r"Lag\n≥ [\d,]+"),
                                     ("group", {"name": "early"}, r"at least 3 records")):  # fmt: skip
            self.open(page, **query)
            matches(self.b, pattern)

    def changes(self):
        """Neither Empty nor a reset does a part of its work."""
        b = self.b
        self.open("topic", name="orders")
        b.click("Empty")
        matches(b, r"At least [\d,]+ records")
        b.enter("Type orders", "orders")
        b.click("Empty")
        self.look("outage-empty", "unavailable")
        same(0, mirror.offsets(self.broker, "orders", 1, -2)[0], "the start of a partition that has a leader")
        self.open("group", name=MARKUP)
        b.click("Reset offsets")
        b.enter("Reset to", "The end")
        b.click("Preview")
        self.look("outage-reset", "Cannot reset", "partition 2")

    def commands(self):
        """They do not wait for a partition that has no leader."""

        def run(*args):
            command = [self.cli.program, *args, "-b", self.broker.bootstrap, "--timeout", "1h"]
            return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=LIMIT / 4)

        def rows(*args):
            return [json.loads(line) for line in run(*args, "--json").stdout.splitlines()]

        same([3, None], [r["records"] for r in rows("topic", "describe", "orders")][1:], "records in sluice topic describe")
        same([3, None], [r["lag"] for r in rows("group", "describe", MARKUP)][1:], "lags in sluice group describe")
        same([None], [r["records_per_second"] for r in rows("top", "orders", "-i", "100ms")], "the rate in sluice top")
        said = run("topic", "delete", "orders").stderr
        check(re.search(r"3 partitions, \d+ records, and an unknown number in 1 unavailable", said), said)

    def growth(self):
        """A console that was started during the outage sees the node return."""
        own = self.console
        with served(self.cli.program, self.broker.bootstrap) as self.console:
            try:
                self.open("storage")
                self.c.start()
                self.b.wait(lambda: len(self.b.column(4)) == 3 and "–" not in self.b.column(4), "the directories of all nodes")
                grown = self.b.wait(lambda: self.b.run(GROWTH), "a second step of the history")[0]
                check(grown < 100_000, f"the return of a node counts as {grown} bytes of growth")
            finally:
                self.console = own
                self.open("overview")
        self.look("outage-over", "Healthy.")
        same(b"kept", self.c.read("doomed", 0), "the record that Empty could not reach")

    def silent_copier(self):
        """Its last report is overdue, and not yet so old that the copier counts as stopped."""
        source = self.ctx.broker(mirror.BROKER, "source")
        mirror.create(source, "payments")
        with mirror.Mirror(self.ctx, source, self.broker) as m:
            m.start()
            self.open("mirrors")
            self.b.sees("payments\tcopying\t0\t0 s")
            m.kill()
            self.b.wait(lambda: "copying" not in self.b.text(), "the copier's silence to show")
            check("is not running" not in self.b.text(), "a lag of 0 was shown until the copier counted as stopped")
            self.look("mirrors-silent", "The copier has not reported for", "payments\tunknown\t–\t", "Lag in records\n–")
        source.stop()

    def no_coordinator(self):
        """The last broker is all that is left, so most groups cannot be listed."""
        group = next(g for g in map(str, range(99)) if self.coordinator(g) is not self.broker)
        self.commit(group, "orders", 0, 1)
        self.open("group", name=group)
        self.b.sees("orders\t0")
        for node in self.c.nodes[1:]:
            node.kill()
        self.look("outage-group-away", "coordinators are unavailable")
        self.open("groups")
        self.look("outage-groups-away", "Some groups may be missing.")


def kafka(ctx, b):
    """The console runs on its own, with HTTPS."""
    broker = Upstream(ctx.build, ctx.deps, ctx.tmp / "kafka", share.CONFIG)
    ctx.brokers.append(broker)
    broker.start()
    share.prepare(broker, "jobs", 1)
    mirror.send(broker, "jobs", [MARKUP.encode()] * 7)
    mirror.commit(broker, MARKUP, "jobs", 4)
    member = share.Member(spec.Apis(ctx.deps / "jars"), broker, "jobs").join()
    member.take()
    member.acknowledge((0, 1, share.ACCEPT))
    ca, token = Authority(ctx.tmp / "certificates"), ctx.tmp / "token"
    ca.issue("console")
    b.call("Security.setIgnoreCertificateErrors", ignore=True)
    files = ["--tls-cert", ca.dir / "console.crt", "--tls-key", ca.dir / "console.key", "--token-file", token]
    with served(ctx.build / "sluice", broker.bootstrap, *files) as console:
        console.url = f"https://{console.address}/"
        t = Tour(ctx, b, console, broker, None)
        b.goto(t.cli.text("console", "link", token, "--url", console.url).strip())
        b.sees("Signed in", "Healthy.")
        every_page(t, "kafka", "jobs", (MARKUP, "jobs"), "1", refused=("latency", "clients"))
        for page, query, *patterns in (
            ("overview", {}, r"Total consumer lag\s+records 8\n", r"On disk\n\d"),
            ("groups", {}, r"\njobs\t\w+\t[sS]hare\t1\t1\t5\t\d", r"\t1\t1\t3\t\d"),
            ("topic", {"name": "jobs"}, "7 records", re.escape(MARKUP)),
            ("storage", {}, re.escape(str(broker.data))),
            ("latency", {}, "Sluice"),
        ):
            t.open(page, **query)
            for pattern in patterns:
                matches(b, pattern)
        t.open("topic", name="jobs")
        b.click("Empty")
        b.sees("read by 2 groups")
        b.enter("Type jobs", "jobs")
        t.submit("Empty")
        b.sees("No records.")
    member.caller.close()
    broker.kill()


def run(ctx):
    if ctx.upstream:
        return
    with Browser(ctx.tmp / "chromium") as browser:
        t = Outage(ctx, browser)
        whole = (t.time_lag, t.no_commit, t.share_group, t.recreated)
        outage = (t.empty_while_lost, t.overview, t.findings, t.storage, t.pages, t.changes, t.commands, t.growth)
        for step in (*whole, *outage, t.silent_copier, t.no_coordinator):
            ctx.results.run(f"console_outage/{step.__name__}", step, ctx.logs)
        browser.goto("about:blank")
        ctx.kill_brokers()
        ctx.results.run("console_outage/kafka", lambda: kafka(ctx, browser), ctx.logs)
