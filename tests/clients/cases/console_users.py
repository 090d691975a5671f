"""The console on a broker with logins and access control lists: each person sees and does what the broker allows that person."""

import json
import time

from cases.cli import Cli
from cases.console import ALL, READING, creation, token_of
from cases.console_pages import MARKUP
from lib import logins
from lib.browser import Browser
from lib.console import Console, keep_up, served
from lib.logins import password_of
from lib.results import check, same
from lib.wait import wait_until

DRAWN = "[...document.querySelectorAll('.plot')].slice(0, 2).every(plot => plot.querySelector('.line')?.getBBox().width > 0)"


def sign_in(c, user):
    return c.ask("login", user=user, password=password_of(user))["session"]


def names(c, bearer):
    return [t["name"] for t in c.ask("topics", bearer)["topics"] if not t["internal"]]


def strangers(c, broker):
    """The PLAINTEXT listener beside it, where everybody is a super user, is of no help."""
    for name in READING:
        c.ask(name, status=401)
        c.ask(name, token_of(broker), 401)
    c.ask("login", status=403, token=token_of(broker))
    for password in (password_of("bob"), "", None):
        c.ask("login", status=403, user="alice", password=password)


def users(c, broker):
    alice, bob = sign_in(c, "alice"), sign_in(c, "bob")
    same((["listed", "open", "private"], ["listed", "open"]), (names(c, alice), names(c, bob)), "topics that each sees")
    check("private-readers" in json.dumps(c.ask("groups", alice)), "a super user misses a group")
    for name in ("cluster", "groups", "topic"):
        check("private" not in json.dumps(c.ask(name, bob, topic="open")), f"bob sees too much in {name}")
    same(["healthy", "unknown"], [c.ask("cluster", user)["health"]["verdict"] for user in (alice, bob)], "the health that each sees")
    same(1, len(c.ask("records", bob, topic="open", parts=ALL)["records"]), "records of what he may read")
    for name, topic in (("records", "listed"), ("records", "private"), ("export", "listed"), ("offsets", "private"), ("produce", "open")):
        check("AUTHORIZATION_FAILED" in c.ask(name, bob, None, topic=topic, parts=ALL)["error"], f"{name} of {topic}")
    same("TOPIC_AUTHORIZATION_FAILED", c.ask("call", bob, **creation("his"))["refused"], "error of CreateTopics")
    c.ask("broker", bob, 403)
    c.ask("clients", bob, 403)
    c.ask("traffic", bob, 403)
    same([(None, None)], [(b["thread"], b["disk"]) for b in c.ask("headroom", bob)["brokers"]], "the headroom that bob sees")
    c.ask("broker", alice)
    check(logins.SECRET not in broker.log_path.read_text(), "a password is in the log")


def submit(b, opener, verb, **fields):
    b.click(opener)
    for label, value in fields.items():
        b.enter(label, value)
    b.click(verb)
    b.wait(lambda: b.run("!document.querySelector('dialog')"), f"the end of the dialog after {verb}")


def edit(b, c, cli):
    """A user and an ACL whose names try to be markup; each change is seen by what that user can then do."""

    def enters(password):
        return c.ask("login", status=None, user=MARKUP, password=password).get("session")

    before = cli.rows("acl", "list")
    submit(b, "New user", "Save", Name=MARKUP, Password="pä ss,=1", Repeat="pä ss,=1")
    b.sees(f"{MARKUP}\tSCRAM-SHA-256, SCRAM-SHA-512")
    session = b.wait(lambda: enters("pä ss,=1"), "the new user's sign-in")
    b.click("New ACL")
    b.enter("Principal", "bob")
    b.enter("Name", "*.pii")
    b.click("Add")
    b.sees("no topic can match")
    b.click("Cancel")
    b.wait(lambda: b.run("!document.querySelector('dialog')"), "the end of the dialog")
    submit(b, "New ACL", "Add", Principal=f"User:{MARKUP}", Name="op*")
    b.sees(f"User:{MARKUP}\tallow\tRead\tTopic\topprefix")
    same(1, len(c.ask("records", session, topic="open", parts=ALL)["records"]), "records that the ACL allows")
    b.enter("Filter", "onerror")
    submit(b, "Remove", "Remove")
    b.wait(lambda: cli.rows("acl", "list") == before, "the ACLs from before")
    submit(b, "Set password", "Save", Password="second", Repeat="second")
    b.wait(lambda: enters("second") and not enters("pä ss,=1"), "the new password alone")
    submit(b, "Delete", "Delete", Type="delete")
    b.wait(lambda: not cli.rows("user", "list"), "the user to go")
    check(not b.run("Boolean(window.owned || document.querySelector('main img'))"), "text became markup")


def refusals(ctx, c, broker):
    """Neither a user without Alter on the cluster, nor a visitor whose console is a super user."""
    grant = {"resource": 2, "name": "*", "principal": "User:bob", "host": "*", "operation": 2, "permission": 3}
    user = {"user": "eve", "mechanism": 1, "password": "p"}
    bob, alice = sign_in(c, "bob"), sign_in(c, "alice")
    c.ask("acl", bob, 403, **grant)
    c.ask("user", bob, 403, **user)
    c.ask("user", alice, 403, {"Origin": "null"}, **user)
    c.ask("user", alice, 400, **{**user, "password": None})
    with served(ctx.build / "sluice", broker.bootstrap, "--anonymous", "write") as open_to_all:
        open_to_all.ask("user", status=401, **user)
        open_to_all.ask("acl", status=401, **grant)
        open_to_all.ask("call", status=401, api="DeleteAcls")


def form(ctx, c, cli):
    with Browser(ctx.tmp / "chromium") as b:
        b.goto(f"{c.url}#/access")
        b.enter("User", "alice")
        b.enter("Password", password_of("alice"))
        b.screenshot(ctx.build / "screenshots/sign-in.png")
        signed_in = time.monotonic()
        b.click("Sign in")
        b.sees("Signed in: alice", "User:bob\tallow\tRead\tTopic\topen")
        edit(b, c, cli)
        b.click("Overview")
        b.sees("Total consumer lag")
        b.wait(lambda: b.run(DRAWN), "a line in both plots of the cluster")
        b.screenshot(ctx.build / "screenshots/signed-in.png")
        check("History begins at your sign-in" in b.text() or time.monotonic() - signed_in > 45, "the short history is not explained")
        same([], b.complaints, "complaints of the browser")


def own_login(ctx, c, broker, certificates):
    """The token has the rights of the console's user, and a visitor still has none."""
    file = ctx.tmp / "console.properties"
    settings = {"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "sasl.username": "bob", "sasl.password": password_of("bob")}
    file.write_text("".join(f"{k}={v}\n" for k, v in {**settings, **logins.stores(certificates)}.items()))
    broker.stop()
    broker.config["sluice.console.client.config"] = file
    broker.start()
    keep_up(broker)
    address = f"{broker.host}:{broker.ports['USERS']}"
    with served(ctx.build / "sluice", address, "-X", file, "--token-file", broker.data / "sluice.token") as alone:
        for console in (c, alone):
            console.ask("topics", status=401)
            console.ask("login", status=403, user="bob", password="")
            same(["listed", "open"], names(console, token_of(broker)), "topics for the token")
            same([], names(console, sign_in(console, "carol")), "topics of a user without rights")


def mirrors(c, cli):
    """A mirror's status needs Read on its state topic, also just after somebody else has seen it."""
    report = {"source": "secret:9092", "time": 1, "interval": 1, "groups": 0, "error": "", "records": 0, "bytes": 0}
    cli.run("topic", "create", "_sluice_mirror")
    record = {"key": "mirror/old", "value": json.dumps(report | {"source_up": True, "target_up": True})}
    cli.run("produce", "_sluice_mirror", "--jsonl", data=json.dumps(record).encode())
    cli.run("acl", "allow", "bob", "describe", "--topic", "_sluice_mirror")
    alice, bob, carol = (sign_in(c, user) for user in ("alice", "bob", "carol"))
    wait_until(lambda: [m["source"] for m in c.ask("mirrors", alice)["mirrors"]] == ["secret:9092"], 60, "the mirror for a super user")
    refused = wait_until(lambda: "error" in (r := c.ask("mirrors", bob)) and r, 60, "a refusal")
    check(not refused["mirrors"] and "_sluice_mirror" in refused["error"], f"with Describe alone: {refused}")
    same({"mirrors": []}, c.ask("mirrors", carol), "without rights")


def run(ctx):
    if ctx.upstream:
        return
    c, certificates = Console(), logins.certificates(ctx.tmp / "certificates")
    broker = logins.secured(ctx, {"USERS": "SASL_SSL"}, {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS;User:alice",
        "sluice.console.listener": c.address, "offsets.topic.num.partitions": 1, **logins.stores(certificates, "broker")})  # fmt: skip
    keep_up(broker)
    cli = Cli(ctx, broker.bootstrap)
    cli.run("topic", "create", "open", "listed", "private")
    cli.run("produce", "open", data=b"one\n")
    cli.run("consume", "open", "-g", "private-readers", "-n", "1")
    cli.run("acl", "allow", "bob", "read", "--topic", "open")
    cli.run("acl", "allow", "bob", "describe", "--topic", "listed")
    for name, body in (
        ("strangers", lambda: strangers(c, broker)),
        ("users", lambda: users(c, broker)),
        ("refusals", lambda: refusals(ctx, c, broker)),
        ("form", lambda: form(ctx, c, cli)),
        ("own-login", lambda: own_login(ctx, c, broker, certificates)),
        ("mirrors", lambda: mirrors(c, cli)),
    ):
        ctx.results.run(f"console_users/{name}", body, ctx.logs)
    broker.stop()
