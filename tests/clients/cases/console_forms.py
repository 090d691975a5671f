"""The console's forms in Chromium: they refuse what the commands refuse, and the page says what has happened. With --long, screenshots
stay in BUILD/screenshots."""

import json
import pathlib
import re
import subprocess
import time

from cases.console_pages import MARKUP, Tour
from lib import logins, spec
from lib.browser import Browser
from lib.by_hand import Transactions
from lib.console import Console, keep_up
from lib.registry import Registry, have_decoder
from lib.results import check, same
from lib.wait import wait_until

DIALOGS = "document.querySelectorAll('dialog[open]').length"
MATCHES, RECORDS = 334, 1000


def anonymous_kib(pid):
    return int(re.search(r"RssAnon:\s*(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[1])


class Forms(Tour):
    def enter(self):
        self.open("topics")
        self.b.goto(self.cli.text("console", "link", self.broker.data / "sluice.token", "--url", self.console.url).strip())
        self.b.sees("Total consumer lag", "Signed in: (token)")

    def open(self, page, **query):
        """The console learns of a new topic or group with its next survey."""
        if page in ("topic", "group"):
            self.b.wait(lambda: page in self.console.ask(page, status=None, **{page: query["name"]}), f"the {page}")
        super().open(page, **query)

    def fill(self, opener, verb, **fields):
        self.b.click(opener)
        for label, value in fields.items():
            self.b.enter(label, value)
        self.b.click(verb)

    def close(self, label="Cancel"):
        self.submit(label)

    def refused(self, opener, verb, reason, **fields):
        self.fill(opener, verb, **fields)
        self.says(reason)
        self.close()

    def says(self, text):
        """Fails at once if the dialog has ended instead."""
        self.b.wait(lambda: text in self.b.text() or not self.b.run(DIALOGS), repr(text))
        check(text in self.b.text(), f"the dialog has ended without {text!r}")

    def anyway(self, verb):
        self.b.run("document.querySelector('dialog .stack [type=checkbox]').click()")
        self.submit(verb)

    def hold(self, pattern):
        """Requests whose path and body match are sent, but their responses wait for release()."""
        self.b.run("""{
            const real = fetch, released = new Promise(resolve => window.release = () => (window.fetch = real, resolve()));
            window.held = 0;
            window.fetch = (url, init) => real(url, init).then(r => %s.test(url + init.body) ? (held++, released.then(() => r)) : r);
        }""" % pattern)  # fmt: skip

    # ---- one check for the commands and the console ----
    def acls(self):
        self.open("access")
        before = self.cli.rows("acl", "list")
        for fields, words, reason in (
            ({"From": "localhost"}, ("rita", "read", "-t", "t", "--host", "localhost"), "not a name"),
            ({"Principal": "user:rita"}, ("user:rita", "read", "-t", "t"), "spelled User"),
            ({"Principal": "User: rita"}, ("User: rita", "read", "-t", "t"), "no blank"),
            ({"Principal": " "}, ("", "read", "-t", "t"), "not empty"),
            ({"Resource": "Cluster"}, ("rita", "read", "--cluster"), "does not apply"),
            ({"Name": MARKUP}, ("rita", "read", "-t", MARKUP), "no topic can match"),
        ):
            self.refused("New ACL", "Add", reason, **{"Principal": "rita", "Permission": "Deny", "Name": "t", **fields})
            said = self.cli.error("acl", "deny", *words, status=1 if "Name" in fields else 2)
            check(reason in said, f"sluice acl deny {words}: {said}")
        same(before, self.cli.rows("acl", "list"), "ACLs after refusals")
        self.fill("New ACL", "Add", Principal="rita", Permission="Deny", Resource="Group", Name="app-*", From="::1")
        self.b.sees("User:rita\tdeny\tRead\tGroup\tapp-prefix\t0:0:0:0:0:0:0:1")
        self.fill("New ACL", "Add", Principal="ops-*", Name="t")
        self.says("principals have no prefixes")
        self.b.enter("Name", MARKUP)
        self.b.run("document.querySelector('dialog .stack [type=checkbox]').click()")
        self.b.click("Add")
        self.says("no topic can match")  # the consent was for another warning
        self.look("acl-warning", MARKUP, "Nothing was changed.")
        self.anyway("Add")
        same(len(before) + 2, len(self.cli.rows("acl", "list")), "ACLs")

    def users(self):
        secret = {"Password": "p", "Repeat": "p"}
        self.open("access")
        self.refused("New user", "Save", "SCRAM-SHA-256 is not in sasl.enabled.mechanisms", Name="old", Mechanism="SCRAM-SHA-256", **secret)
        self.fill("New user", "Save", Name="admin", **secret)
        self.says("admin is in sluice.users")
        same([], self.cli.rows("user", "list"), "users before the consent")
        self.anyway("Save")
        self.refused("New user", "Save", "user admin exists", Name="admin", **secret)
        self.refused("Delete", "Delete", "remove the user from that setting", Type="admin")
        self.cli.error("user", "delete", "admin", "--yes")
        same(2, len(self.cli.rows("user", "list")), "credentials after refused deletions")
        for words, reason in ((["second"], "is in sluice.users"), (["admin", "-m", "SCRAM-SHA-512"], "still works with SCRAM-SHA-256"),
                              (["old", "-m", "SCRAM-SHA-256"], "is not in sasl.enabled.mechanisms")):  # fmt: skip
            check(reason in self.cli.run("user", "set", *words, data=b"p")[1], f"no warning for user set {words}")

    def quotas(self):
        self.open("access")
        rate = {"producer_byte_rate": "1000"}
        self.refused("New quota", "Save", "has a blank", Client="etl ", **rate)
        self.refused("New quota", "Save", "without User:", Applies="User", User="User:ANONYMOUS", **rate)
        for option, name in (("--client-id", "etl "), ("--user", "User:ANONYMOUS"), ("--user", "*")):
            self.cli.error("quota", "set", option, name, "producer_byte_rate=1000")
        self.cli.run("quota", "set", "--default", "user", "producer_byte_rate=1000000000")
        self.refused("New quota", "Save", "client-id=etl has no effect", Client="etl", **rate)
        self.refused("New quota", "Save", "producer_byte_rate=1000000000 will be replaced", Applies="User", **rate)
        same([1e9], [r["value"] for r in self.cli.rows("quota", "list")], "quotas")
        self.cli.run("quota", "delete", "--default", "user")

    def subjects(self):
        for schema in ('"int"', '"long"'):
            self.registry.add(schema, "known-value")
        self.open("schemas")
        self.refused("New subject", "Save", "This subject exists", Subject="known-value", Schema='"double"')
        self.open("schema", name="known-value")
        self.refused("New version", "Save", "version 1 has this schema already", Schema='"int"')
        same(2, len(self.registry.schemas), "versions")

    def registry_down(self):
        self.cli.run("topic", "create", "known")
        self.open("topic", name="known")
        self.registry.fails = True
        try:
            self.refused("Write a record", "Write", "cannot find out whether the values", Value="7")
        finally:
            self.registry.fails = False
        same([], self.cli.rows("consume", "known", "--to", "end"), "records")

    # ---- search and export ----
    def saved(self, topic):
        rows = self.exported(topic)
        (self.ctx.tmp / f"{topic}.jsonl").rename(self.ctx.tmp / "export")
        return rows

    def export(self):
        """More than one piece, and more than the page lists."""
        b, text = self.b, MARKUP * 100
        lines = [{"partition": n % 3, "key": f"k{n}", "value": {"n": n, "paid": n % 3 == 0 or None, "text": text}} for n in range(RECORDS)]
        lines[0]["headers"] = {"large": "h" * 12000}
        self.cli.run("topic", "create", "sales", "-p", 3)
        self.cli.run("produce", "sales", "--jsonl", data="\n".join(map(json.dumps, lines)).encode())
        self.open("topic", name="sales", filter="paid")
        b.sees("50 records")
        rows = self.saved("sales")
        same(MATCHES, len(rows), "exported matches")
        same(self.cli.rows("consume", "sales", "-p", 0, "--to", "end"), rows, "the export beside sluice consume --json")
        self.look("export", f"Saved {MATCHES} records")
        self.close("Close")
        b.enter("Field filter", "n >= 990")
        b.sees("Not applied yet")
        same(list(range(990, 1000)), sorted(json.loads(r["value"])["n"] for r in self.saved("sales")), "an unsubmitted filter's export")
        self.close("Close")
        b.sees("10 records")

    def rejected_filter(self):
        b = self.b
        self.open("topic", name="sales", search=" k999 ")
        b.sees("searched")
        same(["k999"], b.column(3), "keys for a search with blanks")
        b.enter("Field filter", "n > 1,000")
        b.click("Show")
        b.sees("expected a plain number")
        same([], b.column(3), "rows of a rejected filter")
        b.click("Export")
        self.says("Not exported. Filter: expected")
        check(not (self.ctx.tmp / "sales.jsonl").exists(), "there is a file")

    def export_ends(self):
        """Later records are not saved. An export that is cancelled, or whose records vanish, leaves no file."""
        b = self.b

        def interrupted(topic, meanwhile):
            self.open("topic", name=topic)
            self.hold("/export/")
            try:
                b.click("Export")
                b.wait(lambda: b.run("held") or (self.ctx.tmp / f"{topic}.jsonl").exists(), "the first piece")
                self.says("offsets read")
                meanwhile()
            finally:
                b.run("release()")

        interrupted("sales", self.close)
        interrupted("sales", lambda: self.cli.run("produce", "sales", "-p", 2, data=b"late\n"))
        self.says(f"Saved {RECORDS:,} records")
        file = self.ctx.tmp / "sales.jsonl"
        b.wait(lambda: file.exists() and file.stat().st_size, "the file")
        file.rename(self.ctx.tmp / "export")
        interrupted("sales", lambda: self.cli.run("topic", "trim", "sales", "--before", "end", "--yes"))
        self.says("Not exported. Records were deleted")
        self.look("export-failed")
        same([], list(self.ctx.tmp.glob("sales*")), "files of incomplete exports")

    def million(self):
        """The broker's memory during the last nine tenths of a large export is that of the first tenth."""
        b, file, peaks = self.b, self.ctx.tmp / "million.jsonl", [0, 0]
        self.cli.run("topic", "create", "million", "-p", 6)
        self.cli.run("produce", "million", "-K:", data=b"".join(b"%d:%0200d\n" % (n, n) for n in range(10**6)), limit=300)
        self.enter()
        self.broker.stop()  # which empties its memory of the records
        self.broker.config["sluice.pool.bytes"] = 32 << 20  # any reader fills the read cache, which could otherwise hold the whole topic
        self.broker.binary = self.ctx.unsanitized("sluiced")  # a sanitizer keeps what is freed
        self.broker.start()
        keep_up(self.broker)
        b.sees("Read only")  # the session has ended with the broker
        self.open("topic", name="million")
        before, began = anonymous_kib(self.broker.pid), time.monotonic()
        b.click("Export")

        def finished():
            late = b.run("document.querySelector('progress').value") > 0.1
            peaks[late] = max(peaks[late], anonymous_kib(self.broker.pid))
            return "Close" in b.text()

        wait_until(finished, 600, "the export", step=0.05)
        took = time.monotonic() - began
        b.wait(lambda: file.exists() and file.stat().st_size, "the file")
        with file.open() as lines:
            keys = sorted(int(json.loads(line)["key"]) for line in lines)
        check(keys == list(range(10**6)), f"the file has {len(keys)} records, and not each key once")
        self.ctx.results.say(f"      {file.stat().st_size >> 20} MiB in {took:.0f} s; the broker had {before} KiB, then at most {peaks}")
        check(peaks[1] - peaks[0] < 32 << 10, f"the broker's memory grows: {peaks} KiB")

    def fewer_partitions(self):
        file = self.ctx.tmp / "wide"
        file.write_text("".join(json.dumps({"partition": n // 2, "key": "k" * (n % 2) or None, "value": "v"}) + "\n" for n in range(6)))
        self.cli.run("topic", "create", "narrow", "-p", 2)
        check("--repartition" in self.cli.error("produce", "narrow", "--jsonl", file), "the cure is not named")
        same([], self.cli.rows("consume", "narrow", "--to", "end"), "records of a refused file")
        self.cli.run("produce", "narrow", "--jsonl", "--repartition", file)
        rows = self.cli.rows("consume", "narrow", "--to", "end")
        same((6, 1), (len(rows), len({r["partition"] for r in rows if r["key"]})), "records, and partitions of the key")

    def aborted(self):
        self.cli.run("topic", "create", "paid")
        producer = Transactions(spec.Apis(self.ctx.deps / "jars"), self.broker, "payer", "paid")
        for value, commit in ((b"yes", True), (b"no", False)):
            producer.write([value])
            producer.end(commit)
        producer.write([b"maybe"])
        self.cli.run("produce", "paid", data=b"plain\n")
        self.open("topic", name="paid", **{"from": "oldest"})
        self.look("aborted", "4 records")
        same(["yes", "aborted no", "pending maybe", "plain"], self.b.column(4), "the values")
        self.b.click("2")
        self.b.sees("Its transaction was aborted")
        producer.end(False)

    # ---- what has happened ----
    def sent(self):
        b = self.b
        self.cli.run("topic", "create", "brief")
        self.open("topic", name="brief")
        b.run("{ const e = [...document.querySelectorAll('button')].find(e => e.textContent === 'Empty'); e.click(); e.click(); }")
        b.enter("Type brief", "brief")
        self.hold("/DeleteRecords/")
        try:
            b.click("Empty")
            b.wait(lambda: b.run("held"), "the request")
            same(1, b.run(DIALOGS), "dialogs after a double click")
            b.run("[...document.querySelectorAll('dialog button')].find(e => e.textContent === 'Cancel').click()")
            same(1, b.run(DIALOGS), "dialogs after Cancel")
            self.open("groups")
        finally:
            b.run("release()")
        self.look("told", "Empty brief:", "Its records were deleted.")

    def retention(self):
        """A shorter retention is saved only after the commands' preview was accepted, although records keep arriving."""

        def write():
            self.cli.run("produce", "aged", "--jsonl", data=b'{"value":"v","timestamp":%d}' % (time.time() * 1000 - 3600_000))

        def own(*resource):
            return {r["key"]: r["value"] for r in self.cli.rows("config", "diff", *resource) if "retention" in r["key"]}

        def edit(key, value):
            self.b.enter("Filter", key)
            row = f"[...document.querySelectorAll('tbody tr')].find(r => r.cells[0].textContent === '{key}')"
            self.b.wait(lambda: self.b.run(f"Boolean({row})"), f"the row of {key}")
            self.b.run(f"{row}.querySelector('button').click()")
            self.b.enter("Value", value)
            self.b.click("Save")

        self.cli.run("topic", "create", "aged")
        write()
        self.open("broker", name="1")
        edit("log.retention.ms", "30")
        self.says("retention.ms=30 expires 1 of the 1 records of aged")
        self.close()
        self.open("topic", name="aged", tab="Settings")
        edit("cleanup.policy", "compact")
        self.says("keeps only the newest record of each key")
        self.close()
        edit("retention.ms", "70")
        self.says("retention.ms=70 expires 1 of the 1 records of aged")
        self.b.enter("Value", "7")
        self.b.run("document.querySelector('dialog .stack [type=checkbox]').click()")
        self.b.click("Save")
        self.says("retention.ms=7 expires")  # the consent was for another value
        self.look("retention-warning", "Save anyway", "Nothing was changed.")
        same(({}, {}), (own("broker", 1), own("topic", "aged")), "settings before the consent")
        write()
        self.anyway("Save")
        self.b.wait(lambda: own("topic", "aged") == {"retention.ms": "7"}, "the accepted retention")
        edit("retention.ms", "30d")
        self.b.wait(lambda: not self.b.run(DIALOGS), "a longer retention to be saved at once")

    def created_anew(self):
        for verb in ("Delete", "Empty"):
            topic = f"again-{verb}"
            self.cli.run("topic", "create", topic)
            self.cli.run("produce", topic, data=b"old\n")
            self.b.wait(lambda t=topic: self.console.ask("topic", status=None, topic=t).get("topic", {}).get("records") == 1, "the record")
            self.open("topic", name=topic)
            self.b.click(verb)
            self.b.enter("Type", topic)
            self.cli.run("topic", "delete", topic, "--yes")
            self.cli.run("topic", "create", topic)
            self.cli.run("produce", topic, data=b"new\n")
            self.b.click(verb)
            self.says("was deleted and created anew")
            self.look("created-anew")
            self.close()
            same("new\n", self.cli.text("consume", topic, "--to", "end"), f"records after {verb}")

    def reasons(self):
        b = self.b
        self.cli.run("topic", "create", "latest", "-c", "cleanup.policy=compact")
        self.open("topic", name="latest")
        self.refused("Write a record", "Write", "needs a key", Value="v")
        self.fill("Write a record", "Write", Key="k", Value="v")
        b.sees("Written to partition 0 at offset 0.")
        b.click("Empty")
        b.sees("cleanup.policy=compact cannot be emptied")
        check("cleanup.policy" in self.cli.error("topic", "trim", "latest", "--before", "end", "--yes"), "topic trim gives no reason")
        self.open("topics")
        self.refused("New topic", "Create", "a time such as 30d", Name="daily", Settings="retention.ms=1 day")

    def reserved(self):
        self.cli.run("topic", "create", "_schemas", "-c", "cleanup.policy=compact", "-c", "sluice.registry=true")
        self.open("topic", name="_schemas")
        same([], self.b.run("[...document.querySelectorAll('header button')].map(e => e.textContent)"), "actions on the registry's topic")
        self.cli.run("config", "set", "broker", "default", "min.insync.replicas=2", "--yes")
        self.open("broker", name="1")
        self.b.enter("Filter", "min.insync.replicas")
        self.b.click("Edit")
        self.b.enter("Value", "1")
        self.submit("Save")
        self.b.wait(lambda: self.b.column(1)[-1] == "1", "the new value")
        same("all brokers", self.b.column(2)[-1], "where it is set")

    def reset(self):
        b = self.b
        self.cli.run("topic", "create", "read")
        self.cli.run("group", "reset", "late", "read", "--to", "start", "-y")
        b.call("Emulation.setTimezoneOverride", timezoneId="Asia/Tokyo")
        self.open("group", name="late")
        self.fill("Reset offsets", "Preview", Reset="A time", Time="2026-01-31T09:00")
        b.sees("will be read again")
        check("Asia/Tokyo" in b.text() and "2026-01-31T00:00:00" in b.text(), "the time has no zone")
        with subprocess.Popen([self.cli.program, "consume", "read", "-g", "late"], env=self.cli.env) as member:
            try:
                b.sees("Stable")
                b.click("Reset")
                self.says("The group has active members")
                self.look("reset-refused")
            finally:
                member.terminate()

    def links(self):
        codes = [self.cli.text("console", "link", self.broker.data / "sluice.token").strip().split("code=")[1] for _ in range(2)]
        for status in (200, 403):
            for code in reversed(codes):
                self.console.ask("login", status=status, token=code)

    def identity(self):
        """Another tab signs in as bob, and later that session ends."""
        b = self.b
        self.open("topic", name="paid")
        b.sees("plain")
        session = self.console.ask("login", user="bob", password=logins.password_of("bob"))["session"]
        tab = b.call("Target.createTarget", url=self.console.url, background=True)["targetId"]
        own, b.session = b.session, b.call("Target.attachToTarget", targetId=tab, flatten=True)
        try:
            b.sees("Sign out")
            b.run(f"localStorage.setItem('sluice-session', '{session}')")
        finally:
            b.session = own
            b.call("Target.closeTarget", targetId=tab)
        b.sees("Signed in: bob", "not authorized")
        check("plain" not in b.text(), "the records of the former user stay")
        self.open("topics")
        b.sees("none that you may see")
        self.console.ask("logout", session)
        b.sees("Read only", "paid")


def run(ctx):
    if ctx.upstream:
        return
    console, client = Console(), ctx.tmp / "console.properties"
    login = f"sasl.mechanism=PLAIN\nsasl.username=alice\nsasl.password={logins.password_of('alice')}\n"
    client.write_text(f"security.protocol=SASL_PLAINTEXT\n{login}")
    decodes = have_decoder(ctx, "console_forms/subjects")
    with Registry() as registry, Browser(ctx.tmp / "chromium") as browser:
        broker = logins.secured(ctx, {"USERS": "SASL_PLAINTEXT"}, {
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS;User:alice",
            "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512", "sluice.users": 'admin="first" second="first"',
            "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1, "sluice.console.listener": console.address,
            "sluice.console.anonymous": "read", "sluice.console.client.config": client,
            **({"sluice.console.schema.registry.url": registry.url} if decodes else {})})  # fmt: skip
        keep_up(broker)
        browser.allow(ctx.tmp)
        t = Forms(ctx, browser, console, broker, registry)
        t.enter()
        checks = (t.acls, t.users, t.quotas, *[t.subjects, t.registry_down] * decodes)
        records = (t.export, t.rejected_filter, t.export_ends, t.fewer_partitions, t.aborted)
        checks += (t.retention, t.created_anew)
        for step in (*checks, *records, t.sent, t.reasons, t.reserved, t.reset, t.links, t.identity, *[t.million] * ctx.long):
            ctx.results.run(f"console_forms/{step.__name__}", step, ctx.logs)
        broker.stop()
