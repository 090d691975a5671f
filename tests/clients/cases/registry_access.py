"""The schema registry of a secured cluster: passwords, ACLs, HTTPS, and its own credentials. For Sluice only."""

import subprocess

from cases.cli import Cli
from cases.registry_topic import pair
from lib import logins, mirror
from lib.certs import Authority
from lib.logins import password_of
from lib.registry import have_decoder
from lib.results import check, same
from lib.schema_registry import LIMIT, TOPIC, Api, optional, record, served
from lib.wait import wait_until

AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}


def as_user(api, user):
    return api.like((user, password_of(user)))


def strangers(api, *_):
    for who in (api, api.like(("alice", password_of("bob"))), api.like(("nobody", "x")), api.like(("alice", ""))):
        who.get("/subjects", 401)
        check(who.headers["WWW-Authenticate"].startswith("Basic "), "no scheme is offered")
        who.get("/schemas/ids/1", 401)
        who.register("s", '"int"', 401)
    api.call("GET", "/subjects", None, 401, {"Authorization": "Bearer token"})
    same([200] * 3, [api.send("GET", path)[0] for path in ("/healthz", "/readyz", "/metrics")], "status of the probes")


def rights(api, _, cli):
    alice, bob = as_user(api, "alice"), as_user(api, "bob")
    known = alice.register("orders-value", record("a"))
    same(record("a"), bob.get(f"/schemas/ids/{known}")["schema"], "what a user without ACLs reads")
    same(known, bob.register("orders-value", record("a")), "the id of a known schema")
    changes = {
        "write": lambda error: bob.register("orders-value", record("a", optional("b")), error),
        "alter-configs": lambda error: bob.put("/config/orders-value", error, compatibility="FULL"),
        "delete": lambda error: bob.delete("/subjects/orders-value/versions/2", error),
    }
    for operation, change in changes.items():
        check("topic 'orders'" in change(40301), "the missing right is not named")
        cli.run("acl", "allow", "bob", operation, "--topic", "orders")
        change(0)
    bob.register("orders-key", '"int"')
    for subject in ("orders-values", "com.shop.Order", "payments-value"):
        bob.register(subject, '"int"', 40301)
    cli.run("acl", "allow", "bob", "write", "--topic", "com.shop.*")
    bob.register("com.shop.Order", '"int"')
    of_cluster = [
        lambda error: bob.delete("/subjects/orders-value/versions/2?permanent=true", error),
        lambda error: bob.put("/config", error, compatibility="BACKWARD"),
        lambda error: bob.put("/config/%3A.%3A", error, compatibility="BACKWARD"),
        lambda error: bob.put("/mode/orders-key?force=true", error, mode="IMPORT"),
    ]
    for change in of_cluster:
        check("Alter on the cluster" in change(40301), "the missing right is not named")
    alice.put("/mode/orders-value?force=true", mode="IMPORT")
    bob.register("orders-value", '"int"', 40301, id=99)
    bob.put("/config/orders-value", 40301, alias="payments-value")
    bob.delete("/mode/orders-value", 40301)
    alice.delete("/mode/orders-value")
    cli.run("acl", "allow", "bob", "alter", "--cluster")
    for change in of_cluster:
        change(0)
    cli.run("acl", "deny", "bob", "write", "--topic", "orders")
    bob.register("orders-value", record("a", optional("c")), 40301)


def alias(api, _, cli):
    """The rights are those of the subject that the alias names."""
    carol = as_user(api, "carol")
    cli.run("acl", "allow", "carol", "all", "--topic", "sales")
    for path in ("sales-value", "%73ales-value", "%3A.%3Asales-value"):
        message = carol.call("POST", f"/subjects/{path}/versions", {"schema": record("a", optional("d"))}, 40301)
        check("topic 'orders'" in message, message)
    carol.delete("/subjects/sales-value", 40301)
    check("topic 'orders'" in carol.delete("/contexts/.eu/subjects/orders-value", 40301), "the topic of a subject in a context")


def new_aliases_and_contexts(api, _, cli):
    alice, carol = as_user(api, "alice"), as_user(api, "carol")
    cli.run("acl", "allow", "carol", "all", "--topic", "own*")
    carol.register(":.team:own-value", '"int"')
    carol.put("/config/own2-value", alias=":.team:own-value")
    carol.register("own2-value", '"long"')
    for name in ("orders-value", ":.:orders-value", ":.other:orders-value"):
        check("Write on topic 'orders'" in carol.register(name, '"null"', 40301), name)
        for source, target in ((name, "own-value"), ("own3-value", name)):
            check("AlterConfigs on topic 'orders'" in carol.put(f"/config/{source}", 40301, alias=target), f"{source} for {target}")
    same([".", ".team"], carol.get("/contexts"), "contexts after the refusals")
    for path in ("/config/:.team:", "/contexts/.team/config", "/config/:.__GLOBAL:"):
        check("Alter on the cluster" in carol.put(path, 40301, compatibility="NONE"), path)
    for path in ("/contexts/.team", "/mode/:.team:?recursive=true", "/subjects/own2-value?permanent=true"):
        check("Alter on the cluster" in carol.delete(path, 40301), path)
    alice.put("/mode/:.team:own-value", mode="READONLY")
    carol.put("/mode/own2-value", mode="READWRITE")
    carol.register("own2-value", '"double"', 42205)
    for text in ('"int"', '"long"'):
        alice.register("theirs-value", text)
    alice.put("/config/own2-value", alias="theirs-value")
    carol.register("own2-value", '"int"', 40301, version=-1)
    carol.delete("/subjects/own2-value/versions/1", 40301)
    carol.put("/config/own2-value", alias="")
    for path in ("/sluice/settings", "/contexts/.team/subjects", "/v1/metadata/version"):
        api.get(path, 401)


def deleted_user(api, broker, _):
    admin, dora = logins.Session(broker), as_user(api, "dora")
    admin.add_user("dora")
    wait_until(lambda: not dora.attempt("GET", "/subjects")[0], LIMIT, "a SCRAM user to be accepted", 0.3)
    for mechanism in (1, 2):
        admin.alter_users(deletions=[{"Name": "dora", "Mechanism": mechanism}])
    wait_until(lambda: dora.attempt("GET", "/subjects")[0] == 401, LIMIT, "the deleted user to be refused", 0.3, 0.3)


def doctor(_, broker, cli):
    cli.run("acl", "allow", "carol", "write", "--topic", "*")
    cli.run("acl", "allow", "eve", "all", "--topic", "_sch*")
    cli.run("acl", "allow", "frank", "write", "--topic", "*")
    cli.run("acl", "deny", "frank", "write", "--topic", TOPIC)
    done = subprocess.run([cli.program, "doctor"], env=cli.env, capture_output=True, text=True, check=False, timeout=LIMIT)
    (finding,) = (line for line in done.stdout.splitlines() if "schema" in line and "User:" in line)
    same([True, True, False, False], [f"User:{name}" in finding for name in ("carol", "eve", "frank", "bob")], f"who is named in {finding}")
    check(logins.SECRET not in broker.log_path.read_text(), "a password is in the log")


def alone(ctx, broker, cli, ca):
    """With a user of its own, which has only the documented rights."""
    logins.Session(broker).add_user("registry")
    settings = ctx.tmp / "registry.properties"
    lines = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": logins.SHA256, "sasl.username": "registry"}
    settings.write_text("".join(f"{k}={v}\n" for k, v in (lines | {"sasl.password": password_of("registry")}).items()))
    cli.run("acl", "allow", "registry", "read", "write", "create", "describe-configs", "--topic", TOPIC)
    args = ["-b", f"{broker.host}:{broker.ports['USERS']}", "-X", settings, "--anonymous", "read"]
    args += ["--tls-cert", ca.dir / "broker.crt", "--tls-key", ca.dir / "broker.key"]
    with served(ctx, *args, api=Api(tls=ca.client())) as api:
        check("orders-value" in api.get("/subjects"), "an anonymous read")
        api.register("alone", '"int"', 401)
        check("own user" in as_user(api, "alice").register("alone", '"int"', 50001), "the registry's missing right is not named")
        cli.run("acl", "allow", "registry", "describe", "describe-configs", "--cluster")
        as_user(api, "alice").register("alone", '"int"')
        as_user(api, "bob").register("alone", '"long"', 40301)
    with served(ctx, "-b", broker.bootstrap) as api:
        api.get("/subjects", 401)


def without_credentials(ctx):
    b = logins.secured(ctx, {"USERS": "SASL_PLAINTEXT"}, {"inter.broker.listener.name": "USERS"}, "unconfigured", start=False)
    b.config |= {"sluice.registry.listener": Api().address, "sasl.mechanism.inter.broker.protocol": "PLAIN"}
    done = subprocess.run(b.command(), capture_output=True, text=True, check=False, timeout=LIMIT)
    check(done.returncode == 1 and "sluice.registry.client.config" in done.stderr, done.stderr)


def run(ctx):
    if ctx.upstream or not have_decoder(ctx, "registry_access"):
        return
    ca = Authority(ctx.tmp / "certificates")
    api = Api(tls=ca.client())
    config = {"sluice.registry.listener": api.address, "sluice.registry.ssl.enable": "true", "super.users": "User:ANONYMOUS;User:alice"}
    config["listener.name.registry.ssl.keystore.location"] = ca.issue("broker")
    broker = logins.secured(ctx, {"USERS": "SASL_PLAINTEXT"}, AUTHORIZER | config)
    cli = Cli(ctx, broker.bootstrap)
    mirror.create(broker, TOPIC)
    mirror.send(broker, TOPIC, [pair("CONFIG", "sales-value", {"alias": "orders-value"})])
    cli.run("registry", "take-over")
    api.wait_ready()
    for test in (strangers, rights, alias, new_aliases_and_contexts, doctor, *([deleted_user] if ctx.long else [])):
        ctx.results.run(f"registry_access/{test.__name__}", lambda test=test: test(api, broker, cli), ctx.logs)
    ctx.results.run("registry_access/alone", lambda: alone(ctx, broker, cli, ca), ctx.logs)
    broker.stop()
    ctx.results.run("registry_access/without_credentials", lambda: without_credentials(ctx), ctx.logs)
