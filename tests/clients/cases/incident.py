"""`sluice top`, `slow` and `bundle` on a broker with authentication and ACLs. clustered/incident.py has several brokers."""

import base64
import contextlib
import json
import os
import subprocess
import tarfile

from cases.cli import Cli
from lib import batch, logins, wire
from lib.console import Console, keep_up
from lib.logins import SECRET, password_of
from lib.results import check, same
from lib.wait import free_port, wait_until

ESCAPES = "\x1b]0;owned\x07\u009b2J\u202e\n<b>"
ODD_USER = "eve\u202e<b>"
RECORD = b"planted-record"


class Patient(Cli):
    """These commands give a broker only seconds by default, which a crowded test machine can exceed."""

    def run(self, *args, **more):
        return super().run(*args, *([] if "--timeout" in args else ["--timeout", "60s"]), **more)


def as_user(broker, user, mechanism="PLAIN"):
    settings = ["security.protocol=SASL_PLAINTEXT", f"sasl.mechanism={mechanism}", f"sasl.username={user}"]
    settings += [f"sasl.password={password_of('any' if user == ODD_USER else user)}"]
    return ["-b", f"{broker.host}:{broker.ports['USERS']}", *(word for s in settings for word in ("-X", s))]


def on_terminal(cli, *args):
    ours, its = os.openpty()
    shown = b""
    with subprocess.Popen([cli.program, *args, "--timeout=60s"], stdout=its, stderr=its, env=cli.env), contextlib.suppress(OSError):
        os.close(its)
        while more := os.read(ours, 65536):
            shown += more
    os.close(ours)
    return shown.decode().replace("\x1b[H\x1b[J", "").replace("\r\n", "\n")


def unpack(path):
    with tarfile.open(path) as archive:
        return {m.name.removeprefix("sluice-bundle/"): archive.extractfile(m).read().decode() for m in archive}


def write(broker, client, topic, size):
    with wire.Connection(broker.host, broker.port, 60, client) as c:
        c.wait_for_leaders(topic, 1)
        same(0, c.produce(topic, 0, batch.encode([bytes(size)])).error, "error of Produce")


def after(action, read):
    """A stalled machine may miss the five seconds for which traffic is sure to be reported."""

    def attempt():
        action()
        return read()

    return wait_until(attempt, 60, "the traffic to be reported")


def exact_counts(cli, broker):
    records, names = batch.encode([bytes(5000)]), []

    def send():
        names.append(f"counted-{len(names)}")
        cli.run("topic", "create", names[-1])
        with wire.Connection(broker.host, broker.port, 60, names[-1]) as c:
            c.wait_for_leaders(names[-1], 1)
            for acks in (0, 1, -1):
                c.produce(names[-1], 0, records, acks)
            c.fetch(names[-1], 0, 1)

    def counted():
        rows = cli.rows("api", "DescribeActivity", '{"trafficBy":3}')[0]["traffic"]
        wanted = {"user": "ANONYMOUS", "clientId": names[-1], "topic": names[-1], "requests": 4, "batches": 3, "records": 3}
        return wanted | {"bytesIn": 3 * len(records), "bytesOut": 2 * len(records)} in rows

    after(send, counted)
    check("must be from" in on_terminal(cli, "api", "DescribeActivity", '{"trafficBy":4}'), "a wrong grouping is accepted")
    check("must be user, client" in cli.error("top", "--by", "host", status=2), "a wrong --by")
    check("absent" in cli.error("top", "absent", "--by", "client"), "a topic that does not exist")


def many_ids(cli, broker):
    def crowd():
        with wire.Connection(broker.host, broker.port, 60) as c:
            for i in range(3000):
                c.client_id = f"one-of-many-{i}"
                c.metadata(["open"])
        write(broker, "heavy", "open", 500_000)

    rows = after(crowd, lambda: (found := cli.rows("top", "--by", "client", "--sort", "in"))[0]["client"] == "heavy" and found)
    check(len(rows) < 2100 and any(r["client"] is None for r in rows), f"{len(rows)} rows, or none for the other clients")


def names_stay_text(cli, broker):
    def send():
        write(broker, ESCAPES, "open", 900_000)
        cli.run("produce", "open", *as_user(broker, ODD_USER, logins.SHA256), data=b"x" * 100_000)

    cli.run("user", "set", ODD_USER, data=password_of("any").encode())
    cli.run("acl", "allow", ODD_USER, "write", "--topic", "open")
    client, user = "\\x1b]0;owned", "eve\\u202e<b>"
    for args, wanted in ((["top", "op*", "-n2", "-i100ms"], client), (["top", "-n1", "--by=user"], user), (["slow"], client),
                         (["top", "--by=client", "--json"], "]0;owned")):  # fmt: skip
        shown = after(send, lambda a=args, w=wanted: w in (text := on_terminal(cli, *a)) and text)
        check(shown.replace("\n", "").isprintable() and "sluice:" not in shown, f"{args}: {shown!r}")
    after(send, lambda: ESCAPES in [r["client"] for r in cli.rows("top", "open", "--by", "client")])


def rights(ctx, cli, broker):
    """Bob may describe one topic, and Carol also the cluster."""
    bob, carol = as_user(broker, "bob"), as_user(broker, "carol")
    for command in (["top", "--by", "client"], ["slow"]):
        out, error = cli.run(*command, *bob, status=1)
        check(not out and "on the cluster" in error, f"{command} without rights: {out} {error}")
    out, error = cli.run("top", "--by", "broker", "--json", *bob, status=1)
    check(set(json.loads(out).values()) == {1, None} and "on the cluster" in error, f"headroom without rights: {out} {error}")
    same([("open", None)], [(r["topic"], r["bytes_in_per_second"]) for r in cli.rows("top", "-i100ms", *bob)], "top without rights")
    rows = after(lambda: write(broker, "writer", "private", 900_000),
                 lambda: [r for r in cli.rows("top", "--by", "client,topic", *carol) if r["client"] == "writer"])  # fmt: skip
    same([None], [r["topic"] for r in rows], "a topic that she may not describe")
    warnings = cli.error("bundle", ctx.tmp / "carol.tar.gz", *carol, status=0)
    files = unpack(ctx.tmp / "carol.tar.gz")
    for name in ("node-1/log.txt", "node-1/config.jsonl", "quotas.jsonl"):
        check(name not in files and name in warnings and f"{name}: " in files["missing.txt"], f"{name}: {files['missing.txt']}")
    check("private" not in files["slow-requests.jsonl"] + files["traffic-topics.jsonl"], "her bundle names the topic")


def bundle(ctx, cli, broker):
    session = logins.Session(broker, "USERS")
    session.plain("alice")
    token = session.call("CreateDelegationToken", 3, {"MaxLifetimeMs": -1})
    logins.Session(broker, "USERS").by_token(token)
    logins.Session(broker, "USERS").plain("bob", password_of("wrong"))
    with wire.Connection(broker.host, broker.port, 60, ESCAPES) as c:
        same(0, c.produce("open", 0, batch.encode([(RECORD, RECORD, [(RECORD.decode(), RECORD)])])).error, "error of Produce")
    cli.run("consume", "open", "-g", "readers", "-n", "1")
    cli.run("config", "set", "broker", "1", f"plugin.api.key={password_of('dynamic')}")
    path = ctx.tmp / "bundle.tar.gz"
    same("", cli.error("bundle", path, *as_user(broker, "alice"), status=0), "warnings")
    files = unpack(path)
    same((0o600, ""), (path.stat().st_mode & 0o777, files["missing.txt"]), "the mode, and what is missing")
    planted = [SECRET, RECORD.decode(), base64.b64encode(token["Hmac"]).decode(), token["Hmac"].hex(), "PRIVATE KEY"]
    planted += [(broker.data / "sluice.token").read_text().strip(), "\x1b"]
    for name, text in files.items():
        same([], [line for line in text.split("\n") if any(secret in line for secret in planted)], f"secrets in {name}")
        check(".json" not in name or all(json.loads(line) for line in text.split("\n")[:-1]), f"{name} is not JSON")
    for name, wanted in (
        ("node-1/config.jsonl", "://[redacted]@127.0.0.1"), ("node-1/log.txt", "bob"), ("node-1/metrics.txt", 'stage="replicated"'),
        ("node-1/connections.json", "alice"), ("node-1/log-dirs.json", "private"), ("topic-configs.jsonl", "86400000"),
        ("partitions.jsonl", "private"), ("metadata.json", "private"), ("group-lag.jsonl", "readers"), ("acls.jsonl", "carol"),
    ):  # fmt: skip
        check(wanted in files[name], f"{name} lacks {wanted}")
    check("exists" in cli.error("bundle", path) and unpack(path) == files, "a file is overwritten")


def not_anonymous(console, broker):
    """A connection to a SASL listener has no user before it authenticates."""
    alice = console.ask("login", user="alice", password=password_of("alice"))["session"]
    with wire.Connection(broker.host, broker.ports["USERS"], 60, "stranger") as c:
        c.api_versions()
        same([None], [c["user"] for c in console.ask("clients", alice)["connections"] if c["id"] == "stranger"], "its user")


def run(ctx):
    if ctx.upstream:
        return
    console, certificates = Console(), logins.certificates(ctx.tmp / "certificates")
    url = f"http://me:{password_of('url')}@127.0.0.1:{free_port()}/?key={password_of('query')}"
    pem = (certificates / "broker.pem").read_text().replace("\n", " ")
    broker = logins.secured(ctx, {"USERS": "SASL_PLAINTEXT"}, {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS;User:alice",
        "sluice.console.listener": console.address, "offsets.topic.num.partitions": 1, "sasl.oauthbearer.token.endpoint.url": url,
        "ssl.keystore.key": pem, "ssl.key.password": password_of("key"), "sluice.tier.s3.secret.key": password_of("s3"),
        "sluice.tier.s3.access.key": password_of("id"), "plugin.credentials": password_of("static")})  # fmt: skip
    keep_up(broker)
    cli = Patient(ctx, broker.bootstrap)
    cli.run("topic", "create", "open", "private", "-c", "retention.ms=1d")
    cli.run("acl", "allow", "bob", "describe", "--topic", "open")
    cli.run("acl", "allow", "carol", "describe", "--topic", "open", "--cluster")
    for name, body in (
        ("many-ids", lambda: many_ids(cli, broker)),
        ("names-stay-text", lambda: names_stay_text(cli, broker)),
        ("exact-counts", lambda: exact_counts(cli, broker)),
        ("rights", lambda: rights(ctx, cli, broker)),
        ("bundle", lambda: bundle(ctx, cli, broker)),
        ("not-anonymous", lambda: not_anonymous(console, broker)),
    ):
        ctx.results.run(f"incident/{name}", body, ctx.logs)
    broker.stop()
