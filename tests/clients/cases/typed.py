"""What people type about access, quotas and groups means the same in the console as in the commands, whose reports hide nothing.
For Sluice only."""

import contextlib
import json

from cases.cli import Cli
from cases.console import token_of
from cases.tool_commands import tool
from lib import batch, logins, wire
from lib.browser import Browser
from lib.console import Console, keep_up
from lib.results import check, same
from lib.spec import Closed

CONFIG = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS;User:alice"}
LISTS = ["User:alice, User:bob", "User:alice,User:bob", "alice,bob", "User:alice;User:bob", "User:alice User:bob", "alice,",
         "User:CN=a,O=x,User:CN=b,O=x", "CN=a,O=x;CN=b,O=x", "CN=a; CN=b", "CN=a;User:b", "CN=a, CN=b",
         "CN=a,bob"]  # fmt: skip
NAMES = ["CN=shop,OU=apps,O=Acme", "CN=Doe\\, John,O=a\\;b", "1.2.840.113549.1.9.1=#160161,CN=a b", "John Doe", "kafka/host@EXAMPLE.COM"]


class Scene:
    def __init__(self, ctx):
        self.ctx, self.console = ctx, Console()
        config = CONFIG | {"sluice.console.listener": self.console.address, "offsets.topic.num.partitions": 1}
        self.broker = logins.secured(ctx, {"USERS": "SASL_PLAINTEXT"}, config | {"sluice.console.client.config": ctx.tmp / "console"},
                                     start=False)  # fmt: skip
        (ctx.tmp / "console").write_text(f"bootstrap.servers={self.broker.bootstrap}\n")
        self.broker.start()
        keep_up(self.broker)
        self.cli, self.b = Cli(ctx, self.broker.bootstrap), None
        self.cli.run("topic", "create", "orders", "-p", 3)
        with wire.Connection(self.broker.host, self.broker.port, 60) as c:
            c.wait_for_leaders("orders", 3)
            for partition, count in enumerate((10, 1500, 500)):
                same(0, c.produce("orders", partition, batch.encode([(None, b"x")] * count)).error, "error of Produce")
        self.cli.run("group", "reset", "billing", "orders:0", "--to", "end", "-y")

    def denied(self):
        return {(r["principal"], r["name"]) for r in self.cli.rows("acl", "list") if r["permission"] == "DENY"}

    def as_user(self, user):
        settings = ("security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", f"sasl.username={user}",
                    f"sasl.password={logins.password_of(user)}")  # fmt: skip
        return ["-b", f"{self.broker.host}:{self.broker.ports['USERS']}", *(f"-X{s}" for s in settings)]

    # ---- commands

    def lists(self):
        cli = self.cli
        for principal in LISTS:
            check("takes no list" in cli.error("acl", "deny", principal, "read", "--topic", "t"), f"the refusal of {principal}")
        for option, name in (("--group", "g1, g2"), ("--group", "a*;b*"), ("--transactional-id", "a,b"), ("--user", "User:a,User:b")):
            check("takes no list" in cli.error("acl", "deny", "eve", "all", option, name), f"the refusal of {name}")
        same(set(), self.denied(), "denials for lists")
        for principal in NAMES:
            same("", cli.run("acl", "deny", principal, "read", "--topic", "t")[1], f"warnings for {principal}")
        cli.error("acl", "deny", "eve", "read", "--group", "g1,g2", "--group", "g3")
        same({("User:eve", "g3"), *((f"User:{name}", "t") for name in NAMES)}, self.denied(), "denials")
        check("takes no list" in cli.run("acl", "allow", LISTS[0], "read", "--topic", "t")[1], "no warning for a grant")
        cli.run("acl", "remove", LISTS[0], "-y")
        status, _, said = tool(cli, "acls", "--add --deny-principal User:eve --operation Read --group g1,g2")
        check(status == 0 and "takes no list" in said and ("User:eve", "g1,g2") in self.denied(), f"kafka-acls: {status}, {said}")
        cli.run("acl", "remove", "eve", "--group", "g1,g2", "-y")

    def lag(self):
        out, said = self.cli.run("group", "lag", "billing", "--json")
        same([0, 1, 2000], [json.loads(out).get(key) for key in ("lag", "partitions", "uncounted")], "the row")
        for text in (said, self.cli.run("group", "describe", "billing")[1]):
            check("leaves out 2 partitions of orders" in text and "2000 records" in text, f"the warning: {text}")
        self.cli.run("group", "reset", "whole", "orders", "--to", "end", "-y")
        out, said = self.cli.run("group", "lag", "whole", "--json")
        same((0, ""), (json.loads(out)["uncounted"], said), "a group with all offsets")

    def acl_check(self):
        def verdict(user, status, *login):
            (row,) = self.cli.rows("acl", "check", user, "read", "--topic", "orders", *login, status=status)
            return row["allowed"], "super.users" in row["because"]

        self.cli.run("acl", "deny", "alice", "read", "--topic", "orders")
        self.cli.run("acl", "allow", "carol", "read", "--topic", "orders")
        self.cli.run("acl", "allow", "bob", "describe", "--cluster")
        same(10, len(self.cli.text("consume", "orders", "-p", 0, "--to", "end", *self.as_user("alice")).split()), "a super user's records")
        same([(True, True), (False, False), (True, False)], [verdict("alice", 0), verdict("bob", 1), verdict("carol", 0)], "verdicts")
        blind = self.as_user("bob")
        same([(None, True), (True, False)], [verdict("alice", 1, *blind), verdict("carol", 0, *blind)], "verdicts without DescribeConfigs")
        other = self.ctx.broker(CONFIG | {"allow.everyone.if.no.acl.found": "true"}, "open")
        self.cli.run("acl", "check", "bob", "read", "--topic", "orders", "-b", other.bootstrap)
        other.stop()

    def declared_users(self):
        def users():
            return {r["user"] for r in self.cli.rows("user", "list")}

        for name in ("one", "two", "three", "by-hand"):
            self.cli.run("user", "set", name, data=b"password")
        self.cli.run("user", "declare", "one", "two", "three", "never-set")
        self.cli.run("acl", "declare", "--allow-empty", "-y", data=b"")
        for refused in (["one"], ["-y"], ["one", "-y", *self.as_user("bob")]):
            self.cli.error("user", "declare", *refused)
        same({"one", "two", "three", "by-hand"}, users(), "users after the refusals")
        self.cli.run("user", "declare", "one", "--keep", "three", "-y")
        same({"one", "three", "by-hand"}, users(), "users after a shorter list")
        self.cli.run("user", "set", "two", data=b"password")
        self.cli.run("user", "declare", "--allow-empty", "-y")
        same({"two", "by-hand"}, users(), "users after an empty list")

    def deleted_user(self):
        """A new password closes no connection, but a deletion closes even an idle one."""
        self.cli.run("user", "set", "dave", data=logins.password_of("dave").encode())
        with contextlib.closing(logins.Session(self.broker, "USERS")) as s:
            same(0, s.scram("dave")["ErrorCode"], "error of the login")
            self.cli.run("user", "set", "dave", data=b"another password")
            check(s.call("Metadata", 9, {"Topics": []})["Brokers"], "a new password has ended the session")
            self.cli.run("user", "delete", "dave", "-y")
            logins.logged(self.broker, "its user was deleted")
            with contextlib.suppress(OSError, Closed):
                check(not s.call("Metadata", 9, {"Topics": []}), "the deleted user is still served")

    # ---- pages

    def open(self, page):
        self.b.run("document.querySelectorAll('dialog').forEach(box => box.remove())")
        self.b.goto(f"{self.console.url}#/{page}")

    def type(self, label, text):
        """Key by key, so that the field may drop some, as it does for a person."""
        self.b.enter(label, "")
        self.b.run(f"""[...document.querySelectorAll('dialog input')]
            .find(e => (e.ariaLabel ?? e.labels[0]?.textContent)?.startsWith({json.dumps(label)})).focus()""")
        for key in text:
            self.b.call("Input.dispatchKeyEvent", type="char", text=key)

    def submit(self, verb):
        self.b.click(verb)
        self.b.wait(lambda: self.b.run("!document.querySelector('dialog')"), f"the end of the dialog after {verb}")

    def acl_page(self):
        b, before = self.b, self.denied()
        self.open("access")
        b.click("New ACL")
        b.enter("Permission", "Deny")
        b.enter("Resource", "Group")
        for principal, group, refused in (("User:alice, User:bob", "g", "User:alice, User:bob"), (NAMES[0], "g1, g2", "g1, g2")):
            self.type("Principal", principal)
            self.type("Name", group)
            b.click("Add")
            b.wait(lambda r=refused: f"'{r}' would be one" in b.text() or self.denied() != before, "a refusal")
            same(before, self.denied(), "denials")
        self.type("Name", "g1")
        self.submit("Add")
        same({(f"User:{NAMES[0]}", "g1")}, self.denied() - before, "the new denial")

    def quota_page(self):
        def stored(client):
            return [r["value"] for r in self.cli.rows("quota", "list", "--client-id", client)]

        self.open("access")
        for text, value in (("50MiB", 50 << 20), ("1.5MB", 1_500_000), ("1000", 1000), ("50 MiB", None), ("1,000", None), ("5Mbit", None)):
            self.cli.run("quota", "set", "--client-id", "command", f"producer_byte_rate={text}", status=0 if value else 2)
            self.b.click("New quota")
            self.b.enter("Client id", text)
            self.type("producer_byte_rate", text)
            if value:
                self.submit("Save")
                same([value], stored("command"), f"the command's quota for {text}")
            else:
                self.b.click("Save")
                self.b.sees(f"producer_byte_rate={text}: must be a number")
                self.b.click("Cancel")
            same([value] if value else [], stored(text), f"the console's quota for {text}")

    def reset_page(self):
        b = self.b
        self.open("group?name=billing")
        b.sees("Reset offsets")
        for text, offset in (("-1", 9), ("-20", 0), ("+1", 10), ("7", 7), ("1k", None), ("0,5", None)):
            b.click("Edit")
            self.type("Time or offset", text)
            b.click("Preview")
            if offset is None:
                b.sees(f"{text}: must be an offset")
            else:
                b.sees("New offset")
                b.wait(lambda: b.run("document.querySelectorAll('dialog').length") == 1, "the preview alone")
                command = self.cli.rows("group", "reset", "billing", "orders:0", f"--to={text}", "-n")
                same([[offset], [str(offset)]], [[r["after"] for r in command], b.column(3)], f"the new offset for {text}")
            b.click("Cancel")
            b.wait(lambda: b.run("!document.querySelector('dialog')"), "the end of the dialog")
        self.console.ask("reset", token_of(self.broker), 400, group="billing", topic="orders", partition=1, to="offset", at="-1")


def run(ctx):
    def each(*tests):
        for test in tests:
            ctx.results.run(f"typed/{test.__name__.replace('_', '-')}", test, ctx.logs)

    if ctx.upstream:
        return
    s = Scene(ctx)
    each(s.lists, s.lag, s.acl_check, s.declared_users, s.deleted_user)
    with Browser(ctx.tmp / "chromium") as s.b:
        s.b.goto(s.cli.text("console", "link", s.broker.data / "sluice.token", "--url", s.console.url).strip())
        s.b.sees("Signed in")
        each(s.acl_page, s.quota_page, s.reset_page)
    s.broker.stop()
