"""`sluice schema`, `sluice registry export | import | copy` and the console's schema API, with Sluice's registry."""

import json
import pathlib
import re
import subprocess

from cases.cli import Cli
from cases.console import ALL
from cases.console_users import sign_in
from cases.schemas import POINT, record
from lib import logins
from lib.console import Console, keep_up, served
from lib.registry import Registry, framed, have_decoder
from lib.results import Unavailable, check, same
from lib.schema_registry import Api, broker_with_registry
from lib.wait import free_port, wait_until

ODD = "a/b c?ü*%2F"
WIDER = {**POINT, "fields": [*POINT["fields"], {"name": "z", "type": "int", "default": 0}]}
BREAKING = record("Point", x="string")
LINE = record("Line", start="Point")


class Scene:
    def __init__(self, ctx):
        self.ctx, self.console = ctx, Console()
        self.broker, self.api = broker_with_registry(ctx, {"sluice.console.listener": self.console.address,
                                                           "sluice.console.anonymous": "write"})  # fmt: skip
        keep_up(self.broker)
        self.cli, self.url = Cli(ctx, self.broker.bootstrap), f"http://{self.api.address}"

    def file(self, name, content, **how):
        path = self.ctx.tmp / name
        path.write_text(content if isinstance(content, str) else json.dumps(content, indent=2), **how)
        return path

    def add(self, subject, schema, *options):
        return self.cli.rows("schema", "add", subject, "-", *options, data=json.dumps(schema).encode())[0]

    def versions(self, subject, *options):
        return [(r["version"], r["deleted"]) for r in self.cli.rows("schema", "list", subject, *options)]

    def adding(self):
        same("", self.cli.text("schema", "list"), "subjects of a new registry")
        for name, how in (("point.AVSC", {"encoding": "utf-8-sig", "newline": "\r\n"}), ("point.json", {"encoding": "utf-16"})):
            same([{"subject": ODD, "version": 1, "id": 1}], self.cli.rows("schema", "add", ODD, self.file(name, POINT, **how)), name)
        same({"subject": ODD, "version": 2, "id": 2}, self.add(ODD, WIDER), "a second version")
        self.add("line", LINE, "-r", f"Point={ODD}:1")
        self.add("open", {"type": "object", "properties": {"name": {}}})
        self.cli.run("schema", "add", "geo", self.file("geo.proto", 'syntax = "proto3"; message Place {}'))
        self.cli.run("schema", "add", "trip", "-", "-r", "geo.proto=geo", data=b'import "geo.proto"; message T { optional Place p = 1; }')
        types = {r["subject"]: r["type"] for r in self.cli.rows("schema", "list", *self.cli.text("schema", "list").splitlines())}
        same({ODD: "AVRO", "line": "AVRO", "open": "JSON", "geo": "PROTOBUF", "trip": "PROTOBUF"}, types, "types")
        same([POINT, WIDER, WIDER], [json.loads(self.cli.text("schema", "show", *a)) for a in ([ODD, 1], [ODD], ["--id", 2])], "schemas")
        same([{"name": "Point", "subject": ODD, "version": 1}], self.cli.rows("schema", "show", "line")[0]["references"], "references")

    def checking(self):
        breaking = self.file("breaking.avsc", BREAKING)
        for subject, path in ((ODD, self.file("wider.avsc", WIDER)), ("new", breaking)):
            same("compatible\n", self.cli.text("schema", "check", subject, path), f"the verdict for {subject}")
        (verdict,) = self.cli.rows("schema", "check", ODD, breaking, status=1)
        check(not verdict["compatible"] and verdict["messages"][0] in self.cli.error("schema", "check", ODD, breaking), f"{verdict}")
        check("status 409" in self.cli.error("schema", "add", ODD, breaking), "an incompatible schema")
        for options, level, source in ((["--set", "none"], "NONE", "subject"), (["--unset"], "BACKWARD", "global")):
            (row,) = self.cli.rows("schema", "compatibility", ODD, *options)
            same({"subject": ODD, "compatibility": level, "source": source}, row, "the level")
            self.cli.run("schema", "check", ODD, breaking, status=int(level != "NONE"))
        same([(1, False), (2, False)], self.versions(ODD), "versions after the checks")
        self.cli.run("schema", "mode", "line", "--set", "readonly")
        self.cli.run("schema", "delete", "line", "-y", status=1)
        same("READWRITE\n", self.cli.text("schema", "mode", "line", "--unset", "-q"), "the mode")

    def deleting(self):
        for schema in (POINT, WIDER, record("Point", x="long")):
            number = self.add("gone", schema)["id"]
        check("--yes" in self.cli.error("schema", "delete", "gone"), "no confirmation is needed")
        self.cli.run("schema", "delete", "gone", "latest", "--permanent", "-y")
        self.cli.run("schema", "show", "--id", number, status=1)
        self.cli.run("schema", "delete", "gone", 1, "-y")
        same([(1, True), (2, False)], self.versions("gone", "--deleted"), "versions")
        self.cli.run("schema", "delete", "gone", "-y")
        same([False, True], ["gone" in self.cli.text("schema", "list", *more) for more in ([], ["--deleted"])], "whether it is listed")

    def mistakes(self):
        path = self.file("broken.avsc", '{"type": "recrod"}')
        for args, status, reason in ((["show", "none"], 1, "sluice schema list"), (["show", ".."], 1, "name of a subject"),
                                     (["show", ODD, "1/../2"], 2, "must be a number"), (["show"], 2, "SUBJECT or --id"),
                                     (["add", "s", path], 1, "recrod"), (["check", "s", path], 1, "recrod"),
                                     (["add", "s", f"{path}x"], 1, "No such file"), (["add", "s", path, "-t", "xml"], 2, "must be avro"),
                                     (["add", "s", path, "-r", "A=none"], 1, "status 404"), (["compatibility", "--set", "x"], 1, "422"),
                                     (["list", "--registry", "localhost:1"], 2, "http://")):  # fmt: skip
            said = self.cli.error("schema", *args, status=status)
            check(reason in said, f"{args}: {said}")

    def older_registry(self):
        """It checks only against one version. The cluster is not needed."""
        with Registry(user="u:p") as r:
            r.objections = ["x has changed"]
            options = ["--registry", r.url, "-X", "basic.auth.user.info=u:p", "-b", f"127.0.0.1:{free_port()}"]
            check("x has changed" in self.cli.error("schema", "check", "s", self.file("point.avsc", POINT), *options), "its reason")
            check("basic.auth.user.info" in self.cli.error("schema", "list", *options[:2]), "no password")

    def in_console(self):
        c, new = self.console, {"subject": "points-value", "type": "AVRO"}
        same({"compatible": True, "messages": []}, c.ask("schema-check", **new, schema=json.dumps(POINT)), "a first version")
        c.ask("subject", status=404, subject="points-value")
        same({"id": 1}, c.ask("schema-save", **new, schema=json.dumps(POINT), id=77), "the id")
        check(not c.ask("schema-check", **new, schema=json.dumps(BREAKING))["compatible"], "an incompatible schema")
        c.ask("schema-save", status=409, **new, schema=json.dumps(BREAKING))
        c.ask("schema-check", status=422, **new, schema="{")
        check(c.ask("schema-check", **new, schema=json.dumps({**POINT, "doc": "d" * 1000000}))["compatible"], "a schema of 1 MB")
        c.ask("schema-check", status=400, **new, schema="", references=[0] * 900000)
        c.ask("subject", status=422, subject="..")
        same({"versions": [1, 2], "compatibility": "BACKWARD"}, c.ask("subject", subject=ODD), "a subject")
        same(POINT, json.loads(c.ask("schema", subject=ODD, version=1)["schema"]), "a version")
        self.cli.run("topic", "create", "points")
        check("--encode" in self.cli.error("produce", "points", data=b"text\n"), "plain text gets no advice")
        self.cli.run("produce", "points", "--yes", data=b"text\n")
        c.ask("produce", topic="points", value='{"x":1,"label":"a"}', headers=[{"key": "__value_schema_id", "value": "old"}])
        same([], self.cli.rows("consume", "points", "--to", "end")[1]["headers"], "headers")
        same(b"text\n" + framed(1, b"\2\2a") + b"\n", self.cli.run("consume", "points", "--to", "end")[0], "records")

    def moving(self):
        """A subject that sorts before its reference, soft deletions and settings; then the source goes on, and is copied again."""
        self.add("a-first", LINE, "-r", "Point=points-value")
        self.add("a-gone", record("Gone", start="Point"), "-r", f"Point={ODD}")
        self.cli.run("schema", "delete", "a-gone", "-y")
        self.cli.run("schema", "compatibility", "line", "--set", "full-transitive")
        broker, api = broker_with_registry(self.ctx, name="target")
        target, exported = Cli(self.ctx, broker.bootstrap), self.cli.text("registry", "export")
        check("line 2" in target.error("registry", "import", "-", data=exported.replace("\n", "\n{}\n", 1).encode()), "a bad line")
        same([], api.get("/subjects"), "subjects after a bad file")
        (counts,) = target.rows("registry", "import", self.file("all.jsonl", exported, encoding="utf-8-sig", newline="\r\n"))
        same({"added": 11, "present": 0, "deleted": 3, "settings": 1}, counts, "what was imported")
        same(exported, target.text("registry", "export"), "the target's export")
        same(*([{**e, "ts": 0} for e in side.get("/schemas?deleted=true&subjectPrefix=:*:")] for side in (self.api, api)), "schemas")
        api.register("early", json.dumps(BREAKING), error=42205)
        with subprocess.Popen([target.program, "registry", "copy", self.url, "--every", "100ms", "-q"], env=target.env) as copying:
            try:
                late = self.add("late", record("Late", n="int"))["id"]
                self.cli.run("schema", "delete", "open", "-y")
                exported = self.cli.text("registry", "export")
                wait_until(lambda: target.text("registry", "export") == exported, 120, "the copy")
                target.run("registry", "take-over")
                same(0, copying.wait(120), "exit status of the copy")
            finally:
                copying.kill()
        same(0, target.rows("registry", "copy", self.url)[0]["added"], "what another copy adds")
        target.run("schema", "compatibility", "line", "--set", "none")
        for options in ([], ["--every", "1ms"]):
            check("in use" in target.error("registry", "copy", self.url, *options), f"a copy after the cut-over, with {options}")
        same("NONE\n", target.text("schema", "compatibility", "line", "-q"), "a level that was set after the cut-over")
        check(api.register("split", json.dumps(record("One", n="int"))) > late, "an id was given twice")
        self.add("split", record("Other", n="int"))
        check("version 1 of subject split has id" in target.error("registry", "copy", self.url, "--force"), "one version with two ids")
        first = json.loads(exported.splitlines()[1])
        spaced, other = ({**first, "schema": json.dumps(s)} for s in (json.loads(first["schema"]), record("Line", n="int")))
        same(1, target.rows("registry", "import", "-", data=json.dumps(spaced).encode())[0]["present"], "a schema with other white space")
        check("another schema" in target.error("registry", "import", "-", data=json.dumps(other).encode()), "one id with two schemas")
        foreign = {"subject": ":.eu:s", "version": 3, "id": 5, "guid": "00000000-0000-4000-8000-000000000001", "schema": '"int"'}
        lines = [{"subject": ":.eu:", "config": {"compatibility": "FULL"}}, {**foreign, "deleted": False}]
        target.run("registry", "import", "-", data="\n".join(map(json.dumps, lines)).encode())
        kept = [{k: v for k, v in row.items() if k != "schemaType"} for row in target.rows("registry", "export")]
        same(lines, [row for row in kept if row.get("subject", "").startswith(":.eu:")], "a context, and another registry's GUID")
        broker.stop()


def secured(ctx):
    """The commands and the console find the registry, and it gets each user's own password."""
    d, c, api = logins.certificates(ctx.tmp / "certificates"), Console(), Api()
    broker = logins.secured(ctx, {"USERS": "SASL_SSL"}, {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS;User:alice",
        "sluice.console.listener": c.address, "sluice.registry.listener": api.address, "sluice.registry.ssl.enable": "true",
        **logins.stores(d, "broker")}, "secured")  # fmt: skip
    keep_up(broker)
    admin, address, url = Cli(ctx, broker.bootstrap), f"{broker.host}:{broker.ports['USERS']}", f"https://{api.address}"
    admin.run("topic", "create", "mine")
    admin.run("acl", "allow", "bob", "read", "write", "--topic", "mine")

    def settings(user):
        login = f'{logins.PLAIN} username="{user}" password="{logins.password_of(user)}";'
        return {"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "sasl.jaas.config": login, **logins.stores(d)}

    bob, schema = sign_in(c, "bob"), {"type": "AVRO", "schema": json.dumps(POINT)}
    wait_until(lambda: "id" in c.ask("schema-save", bob, None, subject="mine-value", **schema), 120, "bob's schema")
    c.ask("schema-save", bob, 403, subject="other-value", **schema)
    c.ask("produce", bob, topic="mine", value='{"x":1,"label":"a"}')
    same("Avro, schema 1", c.ask("records", bob, topic="mine", parts=ALL)["records"][0]["value"].get("format"), "bob's record")
    done = logins.sluice(ctx, address, settings("alice"), "produce", "mine", "--encode", text='{"x":2,"label":""}')
    same(0, done.returncode, done.stderr)
    check("DescribeConfigs" in logins.sluice(ctx, address, settings("bob"), "schema", "list").stderr, "the reason for bob")
    named = {**settings("bob"), **{f"schema.registry.{k}": v for k, v in {"url": url, **logins.stores(d)}.items()}}
    check("status 401" in logins.sluice(ctx, address, named, "schema", "list").stderr, "a named registry got the cluster's password")
    done = logins.sluice(ctx, address, {**named, "basic.auth.credentials.source": "SASL_INHERIT"}, "schema", "list")
    same("mine-value\n", done.stdout, done.stderr)
    shared = ctx.tmp / "shared.properties"
    shared.write_text("".join(f"{k}={v}\n" for k, v in {**named, "basic.auth.user.info": f"alice:{logins.password_of('alice')}"}.items()))
    with served(admin.program, address, "-X", shared) as alone:
        carol = sign_in(alone, "carol")
        same(["mine-value"], alone.ask("subjects", carol)["subjects"], "subjects with the console's credentials")
        alone.ask("schema-save", carol, 403, subject="other-value", **schema)
    broker.stop()


def oom_score(ctx):
    """sluice-decode offers itself to the OOM killer, unless that would kill its whole control group. Files stand in for the group."""
    unshare = ["unshare", "--mount", "--map-root-user"]
    if subprocess.run([*unshare, "true"], capture_output=True, check=False).returncode:
        raise Unavailable("no mount namespace can be made here")
    decoder = next(d / "sluice-decode" for d in (ctx.build, ctx.deps) if (d / "sluice-decode").exists())
    own = pathlib.Path("/proc/self/oom_score_adj").read_text()
    script = """mount -t tmpfs none /sys/fs/cgroup; mkdir /sys/fs/cgroup/memory
        for group in /sys/fs/cgroup /sys/fs/cgroup/memory; do echo max >$group/memory.max; echo $1 >$group/memory.oom.group; done
        exec $0 --protocol-2"""
    for together, score in (("0", "1000\n"), ("1", own)):
        with subprocess.Popen([*unshare, "sh", "-ec", script, decoder, together], stdin=subprocess.PIPE) as p:
            proc = pathlib.Path(f"/proc/{p.pid}")
            wait_until(lambda at=proc: not re.search("Max data size +unlimited", (at / "limits").read_text()), 60, "its limits")
            same(score, (proc / "oom_score_adj").read_text(), f"the score with memory.oom.group={together}")


def run(ctx):
    if ctx.upstream or not have_decoder(ctx, "schema_commands"):
        return
    ctx.results.run("schema_commands/oom-score", lambda: oom_score(ctx))
    s = Scene(ctx)
    for step in (s.adding, s.checking, s.deleting, s.mistakes, s.older_registry, s.in_console, s.moving):
        ctx.results.run(f"schema_commands/{step.__name__}", step, ctx.logs)
    s.broker.stop()
    ctx.results.run("schema_commands/secured", lambda: secured(ctx), ctx.logs)
