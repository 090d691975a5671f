"""Setting logins up, rightly and wrongly: JAAS files, the images' variables, the command line; and what each mistake is answered with.
For Sluice only."""

import base64
import json
import os
import pathlib
import shutil
import subprocess

from lib.logins import (
    FAILED,
    OAUTH,
    PLAIN,
    SCRAM,
    SECRET,
    SHA256,
    SHA512,
    Session,
    certificates,
    logged,
    password_of,
    secured,
    sluice,
    stores,
    upsertion,
)
from lib.provider import Provider
from lib.results import check, same

GOLDEN = pathlib.Path(__file__).resolve().parents[2] / "golden" / "users"
JAAS = "listener.name.sasl.plain.sasl.jaas.config"
NO_TEXTS = {f"listener.name.sasl.{m}.sasl.jaas.config".lower(): None for m in ("PLAIN", SHA256, SHA512)}
UNSUPPORTED_SASL_MECHANISM = 33
BEARER = {"sasl.enabled.mechanisms": "OAUTHBEARER"}
KEYS = {**BEARER, "sasl.oauthbearer.jwks.endpoint.url": "file:absent.json"}
AUDIENCE = {**KEYS, "sasl.oauthbearer.expected.audience": "kafka"}
# What is wrong with a broker's settings, and what it says instead of starting.
STARTS = {
    "kerberos-by-default": ({"sasl.enabled.mechanisms": None}, "(Kerberos), the default of sasl.enabled.mechanisms, needs"),
    "mechanism-mistyped": ({"sasl.enabled.mechanisms": "plain"}, "has 'plain': the supported ones are PLAIN, SCRAM-SHA-256"),
    "jaas-without-semicolon": ({JAAS: f'{PLAIN} user_a="{SECRET}"'}, f"{JAAS}: line 1, column 81: expected ; after the last option"),
    "jaas-with-a-shell-comment": ({JAAS: f'{PLAIN} user_a="{SECRET}" # ann;'}, "a comment begins with //, not with #"),
    "jaas-without-quotes": ({JAAS: f"{PLAIN} user_a=1{SECRET};"}, "column 73: expected a value in quotes"),
    "jaas-with-an-address": ({JAAS: f'{PLAIN} user_a@b="{SECRET}";'}, "quote a key that contains @"),
    "jaas-without-prefix": (
        {JAAS: None, "sasl.enabled.mechanisms": "PLAIN", "sasl.jaas.config": f'{PLAIN} user_a="{SECRET}";'},
        f"PLAIN has no users: set {JAAS}=",
    ),
    "jaas-for-no-listener": ({"listener.name.sals.plain.sasl.jaas.config": f'{PLAIN} a="{SECRET}";'}, "protocol.map has no SALS"),
    "key-mistyped": ({"listener.name.sasl.plain.sasl.jass.config": SECRET}, "must be listener.name.NAME.KEY"),
    "foreign-module": ({JAAS: f'com.example.Ldap required bind="{SECRET}";'}, "other Java classes are not supported"),
    "foreign-handler": ({"listener.name.sasl.plain.sasl.server.callback.handler.class": "com.example.Ldap"}, "classes are not supported"),
    "jaas-file-missing": ({**NO_TEXTS, "sluice.jaas.file": "absent.conf"}, "the JAAS file absent.conf"),
    "users-with-commas": ({"sluice.users": f'a="{SECRET}",b="{SECRET}"'}, "with a space before the next"),
    "placeholder-without-provider": ({"sluice.users": 'admin="${file:/etc/sluice/secrets:admin}"'}, "sluice.users has an unresolved"),
    "placeholder-of-a-shell": ({JAAS: f'{PLAIN} user_admin="${{ADMIN_PASSWORD}}";'}, f"{JAAS} has an unresolved placeholder"),
    "placeholder-of-another-provider": ({"config.providers": "env", "sluice.users": 'a="${vault:kafka:a}"'}, "has an unresolved"),
    "placeholder-for-tokens": ({"delegation.token.secret.key": "${TOKEN_KEY}"}, "secret.key has an unresolved placeholder"),
    "placeholder-inside-a-token-key": ({"delegation.token.secret.key": "prod-${TOKEN_KEY}"}, "secret.key has an unresolved"),
    "unsigned-tokens": (BEARER, "needs sasl.oauthbearer.jwks.endpoint.url"),
    "no-audience": (KEYS, "needs sasl.oauthbearer.expected.audience"),
    "no-issuer": (AUDIENCE, "needs sasl.oauthbearer.expected.issuer"),
    "no-issuer-nor-audience": ({**KEYS, "sasl.oauthbearer.allow.unverified.audience": "true"}, "needs sasl.oauthbearer.expected.issuer"),
    "keys-missing": ({**AUDIENCE, "sasl.oauthbearer.expected.issuer": "https://login.example"}, "jwks.endpoint.url: absent.json"),
}
FILE = f"""// as the guides have it
KafkaServer {{ {PLAIN} user_other="{password_of("other")}"; }};
sasl.KafkaServer {{
    {SCRAM};
    {PLAIN} /* the users */
    "user_jörg@example.org"='{password_of("jörg@example.org")}';
}};
Client {{ org.apache.zookeeper.server.auth.DigestLoginModule required username="zk"; }};
"""


def says(done, text):
    check(done.returncode in (1, 2) and text in done.stderr, f"want '{text}', got {done.returncode}: {done.stderr}")
    check(SECRET not in done.stderr + done.stdout, f"a secret is shown: {done.stderr}")


def works(done):
    same(0, done.returncode, f"exit status; {done.stderr}")
    return done.stdout


def refused_start(b, config, text):
    before = b.config
    b.config = {k: v for k, v in {**before, **config}.items() if v is not None}
    command, b.config = b.command(), before
    says(subprocess.run(command, cwd=b.dir, capture_output=True, text=True, timeout=60, check=False), text)


def from_variables(ctx, variables, config):
    b = secured(ctx, {"SASL": "SASL_PLAINTEXT"}, {**NO_TEXTS, **config}, name="variables", start=False)
    command, environment = b.command(), b.environment()
    b.command, b.environment = lambda: [*command, "--from-env"], lambda: {**environment, **variables}
    b.start()
    return b


def jaas_files(ctx):
    path = ctx.tmp / "jaas.conf"
    for encoding in ("utf-8-sig", "utf-16", "latin-1"):
        path.write_bytes(FILE.replace("\n", "\r\n").encode(encoding))
        b = from_variables(ctx, {"KAFKA_OPTS": f"-Xmx1g -Djava.security.auth.login.config={path} -Dx=y"}, {})
        same([0, FAILED], [Session(b, "SASL").plain(u)["ErrorCode"] for u in ("jörg@example.org", "other")], f"logins with {encoding}")
        b.stop()


def images(ctx):
    variables = {"KAFKA_CLIENT_USERS": "one,two", "KAFKA_CLIENT_PASSWORDS": f'{password_of("one")},q"\\'}
    variables |= {"KAFKA_CONTROLLER_USER": "node", "KAFKA_CONTROLLER_PASSWORD": password_of("node")}
    variables["KAFKA_LISTENER_NAME_SASL_PLAIN_SASL_JAAS_CONFIG"] = f'{PLAIN} \\\n  user_three="{password_of("three")}";\n'
    variables["KAFKA_LISTENER_NAME_SASL_SCRAM___SHA___256_SASL_JAAS_CONFIG"] = f"{SCRAM};"
    b = from_variables(ctx, variables, {"sasl.enabled.mechanisms": None})
    same([0, 0, FAILED], [Session(b, "SASL").plain(u)["ErrorCode"] for u in ("one", "three", "node")], "logins")
    same(0, Session(b, "SASL").scram("two", SHA512, 'q"\\')["ErrorCode"], "a login by SCRAM")
    alone = {**os.environ, "KAFKA_LISTENERS": f"SASL_PLAINTEXT://{b.host}:{b.ports['SASL']}"}
    ready = [ctx.build / "sluice", "ready", "--from-env"]
    works(subprocess.run([*ready, "--wait", "30s"], env=alone, capture_output=True, text=True, timeout=60, check=False))
    b.stop()
    says(subprocess.run(ready, env=alone, capture_output=True, text=True, timeout=60, check=False), "refused")


def unsigned_tokens(ctx):
    """Development setups have them beside other mechanisms, or on a listener of their own. The rest works, and no token gets in."""
    config = {"sasl.enabled.mechanisms": "OAUTHBEARER,PLAIN", "listener.name.tokens.sasl.enabled.mechanisms": "OAUTHBEARER",
              "listener.name.tokens.oauthbearer.sasl.jaas.config": f'{OAUTH} unsecuredLoginStringClaim_sub="alice";'}  # fmt: skip
    b = secured(ctx, {"SASL": "SASL_PLAINTEXT", "TOKENS": "SASL_PLAINTEXT"}, config, name="unsigned")
    same(0, Session(b, "SASL").plain("alice")["ErrorCode"], "a login with a password")
    for listener, offered in (("SASL", ["PLAIN"]), ("TOKENS", [])):
        got = Session(b, listener).handshake("OAUTHBEARER")
        same((UNSUPPORTED_SASL_MECHANISM, offered), (got["ErrorCode"], got["Mechanisms"]), f"the handshake on {listener}")
        logged(b, f"listener {listener}: OAUTHBEARER needs sasl.oauthbearer.jwks.endpoint.url")
    b.stop()
    refused_start(b, {"sasl.mechanism.inter.broker.protocol": "OAUTHBEARER"}, "needs sasl.oauthbearer.jwks.endpoint.url")


def provided_passwords(ctx):
    """A secret is the password, whatever JAAS would make of its characters."""
    secrets = {"quote": 'ab"/cd', "slash": "ab\\cd", "line": "ab\n", "crlf": "ab\r\n", "bare": "ab/cd", "single": "a'b", "like": "a${b}c"}
    for name, text in {**secrets, "whole": 'whole="w h"'}.items():
        (ctx.tmp / name).write_bytes(text.encode())
    at = {name: f"${{dir:{ctx.tmp}:{name}}}" for name in (*secrets, "whole")}
    quoted = {name: f'"{at[name]}"' for name in secrets} | {"bare": at["bare"], "single": f"'{at['single']}'"}
    users = " ".join(f"{name}={text}" for name, text in quoted.items())
    config = {"config.providers": "dir", "sluice.users": f"/* it's */ {users} {at['whole']}", JAAS: f"{PLAIN} user_jaas={quoted['quote']};"}
    b = secured(ctx, {"SASL": "SASL_PLAINTEXT"}, config, name="provided")
    for name, text in {**secrets, "whole": "w h", "jaas": secrets["quote"]}.items():
        same(0, Session(b, "SASL").plain(name, text.strip())["ErrorCode"], f"the login of {name}")
    same([FAILED] * 2, [Session(b, "SASL").plain(name, "ab")["ErrorCode"] for name in ("quote", "bare")], "logins with half a password")
    b.stop()


def deleted_first_user(ctx):
    """Its first password never works again."""
    b = secured(ctx, {"SASL": "SASL_PLAINTEXT"}, {"sluice.users": 'admin="first"'}, name="deleted")
    works(sluice(ctx, b.bootstrap, {}, "user", "set", "admin", text="second"))
    says(sluice(ctx, b.bootstrap, {}, "user", "delete", "admin", "--yes"), "remove the user from that setting")
    same([FAILED, 0], [Session(b, "SASL").scram("admin", SHA512, p)["ErrorCode"] for p in ("first", "second")], "logins")
    b.stop()
    del b.config["sluice.users"]
    b.start()
    works(sluice(ctx, b.bootstrap, {}, "user", "delete", "admin", "--yes"))
    b.stop()


def first_users(ctx):
    b = secured(ctx, {"SASL": "SASL_PLAINTEXT"}, name="formatted", start=False)
    (b.dir / "server.properties").write_text(f"log.dirs={b.data}\nnode.id=1\n")
    (b.dir / "password").write_text(password_of("a") + "\r\n", encoding="utf-16")

    def format_with(*users):
        command = [ctx.build / "sluice", "format", "-t", "cluster", "-c", "server.properties"]
        command += [f"--add-scram={SHA256}=[{u}]" for u in users]
        return subprocess.run(command, cwd=b.dir, capture_output=True, text=True, timeout=60, check=False)

    says(format_with(f"name=a,password=x,{SECRET}"), "a value with a comma needs quotes")
    says(format_with(f"name=a,password=@{SECRET}"), "cannot be read")
    says(format_with(f"name=*,password={SECRET}"), "must not be ANONYMOUS or *")
    salted = base64.b64encode(upsertion("c", SHA256, iterations=5000, salt=b"salt")["SaltedPassword"]).decode()
    users = ["name=a,password=@password", 'name="b",password="@x,y"', f'name=c,iterations=5000,salt="c2FsdA==",saltedpassword={salted}']
    works(format_with(*users))
    same(0, (b.data / "bootstrap-users.checkpoint").stat().st_mode & 0o007, "what others may do with the keys")
    b.start()
    same(0, Session(b, "SASL").scram("a")["ErrorCode"], "a login with the file's password")
    Session(b).alter_users(deletions=[{"Name": "a", "Mechanism": 1}])
    b.stop()
    b.start()
    same({"b": {1: 4096}, "c": {1: 5000}}, Session(b).users(), "users after one was removed, and a restart")
    same([0, 0], [Session(b, "SASL").scram(u, password=p)["ErrorCode"] for u, p in (("b", "@x,y"), ("c", None))], "logins")
    b.stop()


def golden_users(ctx):
    b = secured(ctx, {"SASL": "SASL_PLAINTEXT"}, name="golden", start=False)
    shutil.copytree(GOLDEN / "v1", b.data, dirs_exist_ok=True)
    b.start()
    same([0, 0], [Session(b, "SASL").scram(u, m)["ErrorCode"] for u, m in (("a", SHA256), ("b", SHA512))], "logins")
    b.stop()


def login_of(user, mechanism="PLAIN", protocol="SASL_PLAINTEXT"):
    return {"security.protocol": protocol, "sasl.mechanism": mechanism, "sasl.username": user, "sasl.password": password_of(user)}


def client_mistakes(d, provider):
    """The listener, the client's settings, what the client says, and what the broker logs."""
    tls, alice = {"security.protocol": "SSL", **stores(d)}, login_of("alice")
    bearer = {**stores(d), "security.protocol": "SASL_SSL", "sasl.mechanism": "OAUTHBEARER"}
    url = "sasl.oauthbearer.token.endpoint.url"
    (d / "token").write_text(provider.token("alice", aud="elsewhere") + "\n")
    return {
        "no-login": ("SASL", {}, "need security.protocol=SASL_PLAINTEXT", "it needs security.protocol=SASL_PLAINTEXT, a sasl.mechanism"),
        "login-not-wanted": ("PLAINTEXT", alice, "security.protocol must be PLAINTEXT", "which has no SASL"),
        "no-tls": ("BOTH", alice, "need security.protocol=SSL or SASL_SSL", "speaks plaintext on listener BOTH"),
        "tls-not-wanted": ("SASL", tls, "must be PLAINTEXT or SASL_PLAINTEXT", ""),
        "no-mechanism": ("SASL", {"security.protocol": "SASL_PLAINTEXT"}, "sasl.mechanism: must be one of PLAIN", ""),
        "no-password": ("SASL", {**alice, "sasl.password": ""}, "needs sasl.username and sasl.password, or sasl.jaas.config=", ""),
        "mechanism-not-offered": ("SASL", login_of("alice", SHA512), f"must be one of PLAIN, {SHA256}", "not in sasl.enabled.mechanisms"),
        "wrong-password": ("SASL", {**alice, "sasl.password": SECRET}, "Invalid username or password", "mechanism=PLAIN user=alice"),
        "no-such-user": ("SASL", login_of("nobody", SHA256), "the broker's log says which", "no such user: `sluice user set`"),
        "other-scram": ("SASL", login_of("half", SHA256), "invalid credentials", "for the other SCRAM mechanism only"),
        "broker-not-trusted": ("MUTUAL", {"security.protocol": "SSL"}, "ssl.truststore.location must have its authority", ""),
        "other-name": ("ELSEWHERE", tls, "its certificate is for other names", ""),
        "no-certificate": ("MUTUAL", tls, "set ssl.keystore.location", ""),
        "client-not-trusted": ("MUTUAL", {**tls, **stores(d, "stranger")}, "from an authority in the broker's truststore", ""),
        "other-audience": ("BOTH", {**bearer, url: f"file:{d}/token"}, "sasl.oauthbearer.expected.audience", "for another audience"),
        "wrong-client-secret": (
            "BOTH",
            {**bearer, url: f"{provider.url}/token", "sasl.jaas.config": f'{OAUTH} clientId="a" clientSecret="{SECRET}";'},
            "HTTP status 401",
            "",
        ),
    }


def mistake(ctx, b, listener, settings, text, line):
    says(sluice(ctx, f"{b.host}:{b.ports[listener]}", settings, "topic", "list"), text)
    logged(b, line)


def users(ctx, b):
    def run(*args, text=""):
        return sluice(ctx, f"{b.host}:{b.ports['SASL']}", login_of("alice"), "user", *args, text=text)

    def configs(*args):
        command = ["kafka-configs.sh", "--bootstrap-server", b.bootstrap, "--entity-type", "users", "--entity-name", "tool", *args]
        return works(subprocess.run(command, executable=ctx.build / "sluice", capture_output=True, text=True, timeout=60, check=False))

    works(run("set", "half", "-m", SHA512, "--iterations", "5000", text=password_of("half")))
    works(run("set", "app", text=f"\ufeff{password_of('app')}\r\n"))
    configs("--alter", "--add-config", f"{SHA256}=[iterations=8192,password=a=b],{SHA512}=[password=c]")
    same([0, 0], [Session(b, "SASL").scram(u, password=p)["ErrorCode"] for u, p in (("app", None), ("tool", "a=b"))], "logins")
    configs("--alter", "--delete-config", SHA512)
    same(f"SCRAM credential configs for user-principal 'tool' are {SHA256}=iterations=8192\n", configs("--describe"), "the description")
    works(run("delete", "app", "--yes"))
    says(run("delete", "app", "--yes"), "there is no user app")
    says(run("set", "app"), "no password")
    same(f"half\t{SHA512}\t5000\ntool\t{SHA256}\t8192\n", works(run("list")), "the list")


def profiles(ctx, b):
    """A profile's password goes to its own cluster only."""
    path, address = ctx.tmp / "sluice" / "config", f"{b.host}:{b.ports['SASL']}"
    path.parent.mkdir()
    path.write_text("".join(f"safe.{k}={v}\n" for k, v in {"bootstrap.servers": address, **login_of("alice")}.items()))

    def run(*args, cwd=None, program=ctx.build / "sluice"):
        command, environment = [program, *args], {**os.environ, "XDG_CONFIG_HOME": str(ctx.tmp)}
        return subprocess.run(command, cwd=cwd, env=environment, capture_output=True, text=True, timeout=60, check=False)

    works(run("profile", "use", "safe"))
    same(0o600, path.stat().st_mode & 0o777, "the file's mode")
    works(run("topic", "create", "a", "b"))
    works(run("copy", "a", "--to", b.bootstrap, "--as", "b"))
    works(run("copy", "a", "-b", b.bootstrap, "--to", "safe", "--as", "b"))
    other = f"localhost:{b.ports['SASL']}"
    works(run("topic", "list", "-b", address))
    for words in ("requires authentication", "add -P safe"):
        says(run("topic", "list", "-b", other), words)
    works(run("topic", "list", "-b", other, "-P", "safe"))
    (ctx.tmp / "kafka-leader-election.sh").symlink_to(ctx.build / "sluice")
    elect = ("--election-type", "preferred", "--all-topic-partitions", "--bootstrap-server")
    works(run(*elect, address, program=ctx.tmp / "kafka-leader-election.sh"))
    (ctx.tmp / "kafka-cluster.sh").symlink_to(ctx.build / "sluice")
    (ctx.tmp / "brief").write_text("default.api.timeout.ms=1000\n")
    done = run("cluster-id", "--bootstrap-server", address, "--command-config", ctx.tmp / "brief", program=ctx.tmp / "kafka-cluster.sh")
    check(done.returncode, "a tool with settings of its own gets the profile's too")
    (ctx.tmp / "secrets").write_text("".join(f"{k}={v}\n" for k, v in login_of("alice").items()))
    indirect = [f"-X{k}=${{file:secrets:{k}}}" for k in login_of("alice")]
    providers = ["-Xconfig.providers=file", "-Xconfig.providers.file.param.allowed.paths=/none, secrets"]
    for options in (providers, []):  # the second time, the profile has them already
        works(run("profile", "add", "indirect", address, *indirect, *options, cwd=ctx.tmp))
        works(run("topic", "list", "-P", "indirect", cwd="/"))


def bench(ctx, b, d):
    """Large batches both ways; with --long for longer than a session."""
    keys = ["e2e", "warmup.s=0", "rate=20", "record.bytes=300k", "batch.bytes=700k", "partitions=2", "verify=crc", "-q"]
    keys += [f"records={240 if ctx.long else 20}", "duration.s=0", "drain.s=60"]
    settings = {**login_of("half", SHA512, "SASL_SSL"), **stores(d)}
    out = works(sluice(ctx, f"{b.host}:{b.ports['BOTH']}", settings, "bench", *keys, "--json", "-"))
    totals = json.loads(out)["totals"]
    check(totals["read"] >= totals["acked"] > 0, f"records were not read back: {totals}")


def run(ctx):
    if ctx.upstream:
        return
    never = secured(ctx, {"SASL": "SASL_PLAINTEXT"}, name="never", start=False)
    for name, how in STARTS.items():
        ctx.results.run(f"login_setup/start/{name}", lambda h=how: refused_start(never, *h))
    ctx.results.run("login_setup/jaas-files", lambda: jaas_files(ctx), ctx.logs)
    ctx.results.run("login_setup/unsigned-tokens", lambda: unsigned_tokens(ctx), ctx.logs)
    ctx.results.run("login_setup/provided-passwords", lambda: provided_passwords(ctx), ctx.logs)
    ctx.results.run("login_setup/deleted-first-user", lambda: deleted_first_user(ctx), ctx.logs)
    ctx.results.run("login_setup/first-users", lambda: first_users(ctx), ctx.logs)
    ctx.results.run("login_setup/golden-users", lambda: golden_users(ctx), ctx.logs)
    ctx.results.run("login_setup/images", lambda: images(ctx), ctx.logs)
    d = certificates(ctx.tmp / "certificates")
    with Provider(ctx) as provider:
        config = {**provider.settings(), **stores(d, "broker"), "listener.name.mutual.ssl.client.auth": "required"}
        config |= {"sasl.enabled.mechanisms": f"PLAIN,{SHA256}", "listener.name.both.sasl.enabled.mechanisms": f"{SHA512},OAUTHBEARER"}
        config["listener.name.elsewhere.ssl.keystore.location"] = str(d / "client.pem")
        config["listener.name.both.connections.max.reauth.ms"] = 10_000 if ctx.long else 600_000
        b = secured(ctx, {"SASL": "SASL_PLAINTEXT", "BOTH": "SASL_SSL", "MUTUAL": "SSL", "ELSEWHERE": "SSL"}, config)
        ctx.results.run("login_setup/users", lambda: users(ctx, b), b.log_tail)
        for name, how in client_mistakes(d, provider).items():
            ctx.results.run(f"login_setup/client/{name}", lambda h=how: mistake(ctx, b, *h), lambda: b.log_tail(5))
        ctx.results.run("login_setup/profiles", lambda: profiles(ctx, b), b.log_tail)
        ctx.results.run("login_setup/bench", lambda: bench(ctx, b, d), b.log_tail)
        ctx.results.run("login_setup/clean-stop", b.stop, b.log_tail)
