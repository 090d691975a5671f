"""The schema registry's contexts, aliases and settings, and how they survive a migration or a copy. For Sluice only."""

import concurrent.futures
import contextlib
import http.server
import json
import os
import signal
import threading
import time

from cases.cli import Cli
from cases.incident import on_terminal
from cases.registry_api import parser_of
from cases.registry_topic import pair, version
from lib import mirror
from lib.provider import Server
from lib.registry import have_decoder
from lib.results import check, same
from lib.schema_registry import optional, record, served, stored
from lib.wait import free_port

ITEM = [{"name": "Item", "subject": "item", "version": 1}]
LINE = record({"name": "i", "type": "Item"}, name="Line")
OPEN, WIDER = (json.dumps({"type": "object", "properties": {name: {"type": "string"} for name in names}}) for names in ("a", "ab"))
UNFIT = record({"name": "b", "type": "string", "default": None})
POLICIES = {"compatibilityPolicy": "LENIENT", "validateNewSchemas": True}


class Scene:
    """Each test has registries of its own, on topics of one broker."""

    def __init__(self, ctx, broker, stack, topic):
        self.ctx, self.broker, self.stack, self.topic = ctx, broker, stack, topic
        self.cli = Cli(ctx, broker.bootstrap)

    def registry(self, suffix=""):
        """Without a suffix, one more node of the same registry."""
        api = self.stack.enter_context(served(self.ctx, "-b", self.broker.bootstrap, "--topic", self.topic + suffix))
        api.url = f"http://{api.address}"
        api.at = ("--registry", api.url)
        return api

    def of_another_vendor(self, api, forgets=None):
        """The URL of a proxy that has only Confluent's routes, and drops one member of a configuration."""

        class Handler(http.server.BaseHTTPRequestHandler):
            def serve(self):
                sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                body = {k: v for k, v in json.loads(sent).items() if k != forgets} if sent else None
                status, text = api.like().send(self.command, self.path.replace("/sluice/", "/unknown/"), body)
                self.send_response(status)
                self.send_header("Content-Length", str(len(text.encode())))
                self.end_headers()
                self.wfile.write(text.encode())

            do_GET = do_POST = do_PUT = do_DELETE = serve

            def log_message(self, *_):
                pass

        server = self.stack.enter_context(Server(("127.0.0.1", free_port()), Handler))
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.stack.callback(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}"


def pick(got, *names):
    return tuple(got.get(name) for name in names)


def jsonl(*lines):
    return "".join(json.dumps(line) + "\n" for line in lines).encode()


def contexts(s):
    api = s.registry()
    same(1, api.register("item", record("plain", name="Item")), "the first id")
    same(1, api.register(":.eu:item", record("sku", name="Item")), "the first id of a new context")
    same(1, api.call("POST", "/contexts/.us/subjects/only/versions", {"schema": '"int"'})["id"], "the same by the path")
    same(([".", ".eu", ".us"], [":.us:only"]), (api.get("/contexts"), api.get("/subjects?subjectPrefix=:.us:")), "contexts and subjects")
    check(b'{"keytype":"CONTEXT","tenant":"default","context":".eu","magic":0}' in dict(stored(s.broker, s.topic)), "no record of it")
    for query, subject in (("", "item"), ("item", "item"), ("unknown", "item"), (":.eu:", ":.eu:item"), ("only", ":.us:only")):
        same(subject, api.get(f"/schemas/ids/1?subject={query}")["subject"], f"the owner of id 1 for subject '{query}'")
    for got in (api.get("/subjects/only/versions/1"), api.get("/subjects/only/versions/latest"), api.look_up("only", '"int"')):
        same(":.us:only", got["subject"], "the subject that is found without its context")
    api.look_up("only", '"long"', 40401)
    api.look_up("item", record("sku", name="Item"), 40403)  # consumers would take its id for the other schema
    api.get("/subjects/:.eu:only/versions/1", 40401)
    api.delete("/subjects/only", 40401)
    for subject in (":.eu:line", "line"):
        api.register(subject, LINE, references=ITEM)
    guid = api.get("/schemas/ids/2")["guid"]
    for base, field in (("", "plain"), ("/contexts/.eu", "sku")):
        for path in ("ids/2", f"guids/{guid}"):
            check(field in api.get(f"{base}/schemas/{path}?format=resolved")["schema"], f"another context's reference in {base}/{path}")
    api.register(":.us:line", LINE, 42201, references=ITEM)
    for subject in (":.__GLOBAL:s", ":.eu:", ":.a\nb:s", ":*:s"):
        api.register(subject, '"int"', 42208)
    api.put("/config/:.a%0Ab:", 42208, compatibility="NONE")
    api.delete("/contexts/.us", 42211)
    api.purge(":.us:only")
    api.delete("/contexts/.us")
    same([".", ".eu"], s.registry().get("/contexts"), "contexts at a node that starts later")
    same(2, api.register(":.us:only", '"long"'), "the id in a context that is created again")


def context_limit(s):
    mirror.create(s.broker, s.topic)
    mirror.send(s.broker, s.topic, [pair("CONTEXT", None, {}, context=f".c{i}") for i in range(999)])
    s.cli.run("registry", "take-over", "--topic", s.topic)
    api = s.registry()
    api.register(":.last:s", '"int"')
    check("1000" in api.register(":.more:s", '"int"', 42205), "the limit is not named")
    api.delete("/contexts/.c0")
    api.register(":.more:s", '"int"')


def inheritance(s):
    api = s.registry()
    steps = (("/:.__GLOBAL:", "NONE", "NONE NONE"), ("", "FULL", "FULL NONE"), ("/:.eu:", "FORWARD", "FULL FORWARD"))
    for path, level, wanted in steps:
        api.put(f"/config{path}", compatibility=level)
        levels = [api.get(f"/config/{subject}?defaultToGlobal=true")["compatibilityLevel"] for subject in ("s", ":.eu:s")]
        same(wanted.split(), levels, f"levels after a change of /config{path}")
    same([".", ".eu"], api.get("/contexts"), "contexts")
    same([1, 2], [api.register(":.us:s", text) for text in ('"int"', '"string"')], "ids under the global context's level")
    for subject, wanted in ((":.eu:s", ("FORWARD", "context")), (":.us:s", ("NONE", "global"))):
        same(wanted, pick(s.cli.rows("schema", "compatibility", subject, *api.at)[0], "compatibility", "source"), subject)
    api.put("/mode/:.__GLOBAL:", mode="READONLY")
    for subject in ("s", ":.new:s"):
        api.register(subject, '"int"', 42205)
    api.put("/mode/:.eu:s", mode="READWRITE")
    api.register(":.eu:s", '"int"')
    for mode in ("READONLY_OVERRIDE", "IMPORT"):
        api.put("/mode/:.eu:?force=true", mode=mode)
        check(mode in api.register(":.eu:s", '"long"', 42205), f"a subject escapes its context's {mode}")
    api.delete("/mode/:.eu:?recursive=true")
    api.get("/mode/:.eu:s", 40409)
    api.put("/mode/:.__GLOBAL:", 42205, mode="IMPORT")
    api.put("/mode/:.__GLOBAL:?force=true", mode="IMPORT")
    s.cli.run("registry", "take-over", "--topic", s.topic)
    same(10003, api.register(":.us:s", '"long"'), "the id after a take-over")


def aliases(s):
    api = s.registry()
    api.register("old", '"int"')
    api.register(":.eu:orders", record("a"))
    for name in ("sales", "old"):
        same({"alias": ":.eu:orders"}, api.put(f"/config/{name}", alias=":.eu:orders"), "the response")
    same(2, api.register("sales", record("a", optional("b"))), "the id of a schema that is registered through an alias")
    api.put("/config/sales", compatibility="NONE")
    api.register("sales", '"int"', 40901)
    for got in (api.get("/subjects/old/versions/1"), api.look_up("sales", record("a")), api.get("/schemas/ids/1?subject=sales")):
        same((":.eu:orders", record("a")), pick(got, "subject", "schema"), "what an alias finds")
    same('"int"', api.get("/schemas/ids/1?subject=old")["schema"], "the schema of records from before the alias")
    for prefix, wanted in ((":*:", [["old", "sales"], None]), ("sal", [["sales"]])):
        same(wanted, [e.get("aliases") for e in api.get(f"/schemas?aliases=true&latestOnly=true&subjectPrefix={prefix}")], "the list")
    same([{"alias": ":.eu:a", "subject": ":.eu:orders"}], s.cli.rows("schema", "alias", ":.eu:a", "--set", "orders", *api.at), "the alias")
    check(":.eu:orders" in s.cli.run("schema", "delete", ":.eu:a", 2, "-y", *api.at)[1], "a deletion does not name the target")
    same([1], api.get("/subjects/:.eu:orders/versions"), "versions after a deletion through an alias")
    api.put("/config/chain", alias="sales")
    api.get("/subjects/chain/versions", 40401)
    for target in (":.eu:", "a\nb"):
        api.put("/config/wrong", 42208, alias=target)
    api.register("item", record("sku", name="Item"))
    api.put("/config/item", alias="old")
    check("alias" in api.register("line", LINE, 42201, references=ITEM), "a reference to a hidden version")
    same([{"alias": "item", "subject": None}], s.cli.rows("schema", "alias", "item", "--unset", *api.at), "a removed alias")
    api.register("line", LINE, references=ITEM)
    api.put("/config/item", 42206, alias="old")


def two_nodes(s):
    """A node that has not read a new alias or context yet must not use the subject or the id of the same name."""
    one, other = s.registry(), s.registry()
    other.register("first", '"int"')
    for i in range(5):
        one.put(f"/config/alias{i}", alias=f"real{i}")
        other.register(f"alias{i}", '"int"')
        same([1], one.get(f"/subjects/real{i}/versions"), "versions of the target")
        one.register(f":.c{i}:s{i}", '"long"')
        same('"long"', other.get(f"/schemas/ids/1?subject=s{i}")["schema"], "the schema of a new context's id")


def alias_during_check(s):
    """Whether the registration arrives before the alias or after it, the former target gets no version."""
    api = s.registry()
    api.put("/config/name", alias="before")
    api.register("name", '"int"')
    (parser,) = parser_of(api.process)
    os.kill(parser, signal.SIGSTOP)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        try:
            waiting = pool.submit(api.like().attempt, "POST", "/subjects/name/versions", {"schema": '"long"'})
            for _ in range(20):
                api.get("/subjects")
            api.put("/config/name", alias="after")
        finally:
            os.kill(parser, signal.SIGCONT)
        check(waiting.result()[0] in (0, 50001), waiting.result())
    same([1], api.get("/subjects/before/versions"), "versions of the former target")


def records_in_context(s):
    api = s.registry()
    for text in ('"int"', '"long"'):
        api.register("decoy", text)
    api.register(":.eu:item", record("sku", name="Item"))
    s.cli.run("schema", "add", ":.eu:lines-value", "-", "-r", "Item=item", *api.at, data=LINE.encode())
    api.put("/config/renamed-value", alias=":.eu:lines-value")
    for topic in ("lines", "renamed"):
        s.cli.run("topic", "create", topic)
        s.cli.run("produce", topic, "--encode", *api.at, data=b'{"i":{"sku":"x"}}\n')
        same({"i": {"sku": "x"}}, json.loads(s.cli.text("consume", topic, "--to", "end", *api.at)), f"the record of {topic}")


def honours_policies(api, lenient, validating):
    api.register(lenient, OPEN, schemaType="JSON")
    api.register(lenient, WIDER, schemaType="JSON")
    api.register(validating, UNFIT, 42201)


def policies(s):
    api = s.registry()
    same({"compatibility": "BACKWARD", **POLICIES}, api.put("/config/a", compatibility="BACKWARD", **POLICIES), "the response")
    same({"validateNewSchemas": True}, api.put("/config/b", validateNewSchemas=True), "the response without a level")
    s.cli.run("schema", "compatibility", "a", "--unset", *api.at)
    same({"compatibilityLevel": "BACKWARD", **POLICIES}, api.get("/config/a"), "what stays without the level")
    honours_policies(api, "a", "b")
    api.register("by-default", UNFIT)
    same({"compatibilityPolicy": "STRICT"}, api.put("/config/c", compatibilityPolicy="strict"), "the response")
    api.register("c", OPEN, schemaType="JSON")
    api.register("c", WIDER, 40901, schemaType="JSON")
    check("compatibilityPolicy" in api.put("/config/c", 42203, compatibilityPolicy="LAX"), "the setting is not named")
    api.put("/config/c", 400, validateNewSchemas="yes")


def unsupported(s):
    api = s.registry()
    sent = {"validateFields": True, "validateRules": False, "novelty": False}
    got = api.put("/config/s", compatibility="FULL", **sent)
    same(["validateFields", "novelty"], got.get("unsupported"), "what the response names")
    api.put("/config/s", **api.get("/config/s"))
    same({"compatibilityLevel": "FULL", **sent, "unsupported": ["novelty", "validateFields"]}, api.get("/config/s"), "the configuration")
    check("novelty" in api.log.read_text(), "the log does not name it")
    same(["alias"], api.put("/config", alias="s")["unsupported"], "an alias of a context")
    check("compatibilty" in api.put("/config/s", 42203, compatibilty="NONE"), "a misspelled setting is not named")
    for body in (b'{"alias":"a","alias":"b"}', {"alias": "a\0b"}, {"alias\0": "a"}, {f"m{i}": 1 for i in range(101)}):
        api.call("PUT", "/config/s", body, 400)
    check("schemaTagsToAdd" in api.register("s", '"int"', 42201, schemaTagsToAdd=[{"tags": ["PII"]}]), "tags are dropped")


def soft_deletion(s):
    api = s.registry()
    for path in ("/subjects/s", "/subjects/s/versions/1"):
        api.register("s", '"int"')
        api.put("/config/s", compatibility="FULL_TRANSITIVE")
        api.delete(path)
        same({"compatibilityLevel": "FULL_TRANSITIVE"}, api.get("/config/s"), f"the level after a soft deletion of {path}")
        api.delete(f"{path}?permanent=true")
        api.get("/config/s", 40408)


def latest_again(s):
    api = s.registry()
    first, second = record("a"), record("a", optional("b"))
    for text, number, wanted in ((first, -1, (1, 1)), (second, 0, (2, 2)), (first, 0, (2, 2)), (first, -1, (3, 1)), (first, -1, (3, 1))):
        api.register("s", text, version=number)
        same(wanted, pick(api.get("/subjects/s/versions/latest"), "version", "id"), f"the latest after {text} with version {number}")
    api.register("s", record())
    api.register("s", first, 40901, version=-1)


def members(s):
    api, began = s.registry(), int(time.time() * 1000)
    registered = api.call("POST", "/subjects/a/versions", {"schema": '"int"'})
    check(abs(registered.get("ts", 0) - began) < 600_000, registered)
    paths = ("/schemas/ids/1", f"/schemas/guids/{registered['guid']}", "/subjects/a/versions/1")
    for got in (*map(s.registry().get, paths), api.look_up("a", '"int"'), *api.get("/schemas")):
        same(("a", 1, registered["ts"], False), pick(got, "subject", "version", "ts", "deleted"), "members")
    api.register("b", '"int"')
    api.delete("/subjects/a")
    for got in (api.get("/schemas/ids/1?subject=a"), api.look_up("a", '"int"', query="?deleted=true")):
        same(("a", True), pick(got, "subject", "deleted"), "a deleted version")
    same(("b", False), pick(api.get("/schemas/ids/1"), "subject", "deleted"), "an id that is still in use")


def server_version(s):
    got, printed = s.registry().get("/v1/metadata/version"), s.cli.text("version")
    check(all(got[name] and got[name] in printed for name in ("version", "commitId")), f"{got} beside {printed}")


def migration(s):
    records = [
        version("s", 1, 1, '"int"'),
        pair("CONFIG", ":.__GLOBAL:", {"subject": ":.__GLOBAL:", **POLICIES}),
        pair("CONFIG", "s", {"subject": "s", "ts": 1, "offset": 2, "aliasForDeks": "keys"}),
        pair("MODE", "elsewhere", {"mode": "FORWARD"}),
    ]
    mirror.create(s.broker, s.topic)
    mirror.send(s.broker, s.topic, records)
    for command in ("status", "take-over"):
        said = s.cli.run("registry", command, "--topic", s.topic)[1]
        check(said.count("warning") == 2 and "aliasForDeks of s" in said and "FORWARD of elsewhere" in said, f"{command}: {said}")
    api = s.registry()
    api.put("/config/s", compatibility="FULL")
    same({"compatibilityLevel": "FULL", "aliasForDeks": "keys", "unsupported": ["aliasForDeks"]}, api.get("/config/s"), "the settings")
    honours_policies(api, "a", ":.eu:b")


def source_with_settings(s):
    api = s.registry()
    for text in ('"int"', '"long"'):
        api.register("hidden", text)
    api.delete("/subjects/hidden/versions/1")
    api.register("item", record("sku", name="Item"))
    api.register(":.eu:line", LINE, references=[{**ITEM[0], "subject": ":.:item"}])
    for name in ("hidden", "alias"):
        api.put(f"/config/{name}", alias="item")
    api.put("/config/:.__GLOBAL:", **POLICIES)
    api.put("/config/item", validateFields=True)
    api.put("/config/unused", compatibility="FULL")
    api.put("/mode/item", mode="READONLY")
    return api


def check_copy(s, source, target, said):
    check("validateFields of item" in said and "READONLY of item" in said, said)
    same(*([{**e, "ts": 0} for e in api.get("/schemas?deleted=true&aliases=true&subjectPrefix=:*:")] for api in (source, target)),
         "schemas and aliases")
    s.cli.run("schema", "mode", "--set", "readwrite", *target.at)
    honours_policies(target, "a", ":.eu:b")


def copying(s):
    source, target, restored = source_with_settings(s), s.registry("-copy"), s.registry("-restored")
    exported = s.cli.run("registry", "export", *source.at)[0]
    check_copy(s, source, restored, s.cli.run("registry", "import", "-", *restored.at, data=exported)[1])
    said = s.cli.run("registry", "copy", source.url, *target.at)[1]
    same(exported.replace(b'"mode":"READONLY",', b""), s.cli.run("registry", "export", *target.at)[0], "the copy's export")
    same([{"added": 0, "present": 4, "deleted": 0, "settings": 0}], s.cli.rows("registry", "copy", source.url, *target.at), "another copy")
    check_copy(s, source, target, said)
    target.put("/config", compatibility="NONE")
    same(["NONE", "FULL"], [target.get(f"/config/{name}")["compatibilityLevel"] for name in ("item", "unused")], "inherited and own level")
    source.delete("/config/hidden")
    source.register("hidden", '"double"')
    said = s.cli.error("registry", "copy", source.url, "--force", *target.at)
    check("alias hidden --unset" in said and "alias of hidden stays" in said, said)
    same([1], target.get("/subjects/item/versions"), "versions of the alias's target")


def copying_between_vendors(s):
    source, target = source_with_settings(s), s.registry("-copy")
    said = s.cli.run("registry", "copy", s.of_another_vendor(source), *target.at)[1]
    check("names without versions" in said, said)
    check_copy(s, source, target, said)
    forgetful = s.of_another_vendor(s.registry("-forgetful"), "compatibilityPolicy")
    check("setting compatibilityPolicy" in s.cli.error("registry", "copy", source.url, "--registry", forgetful), "it is not named")


def ending_another_vendors_import(s):
    target, file = s.registry(), s.ctx.tmp / "one.jsonl"
    file.write_bytes(jsonl({"subject": "s", "version": 1, "id": 1, "schema": '"int"'}))
    at = ("--registry", s.of_another_vendor(target))
    advice = on_terminal(s.cli, "registry", "import", file, *at).split("`")[1]
    s.cli.run(*advice.split()[1:], *at)
    check(target.register("new", '"long"') > 1, "a new schema gets an imported id")


def many_settings(s):
    """They take several pages."""
    mirror.create(s.broker, s.topic)
    mirror.send(s.broker, s.topic, [pair("CONFIG", f"a{i:04}", {"alias": "s"}) for i in range(1200)])
    exported = s.cli.rows("registry", "export", *s.registry().at)
    same([None, *(f"a{i:04}" for i in range(1200))], [row.get("subject") for row in exported], "exported names")


def damaged_files(s):
    api = s.registry()
    command, entry = ("registry", "import", "-", *api.at), {"subject": "s", "version": 1, "id": 1}
    for data in (b"", b" \n\n"):
        check("no schemas" in s.cli.error(*command, data=data), f"the file {data}")
    for kind in ("AVRO", "PROTOBUF", "JSON"):
        for text in ("", " ", '{"type": "rec'):
            check("--allow-invalid" in s.cli.error(*command, data=jsonl({**entry, "schemaType": kind, "schema": text})), f"{kind} {text}")
    same(([], {"mode": "READWRITE"}), (api.get("/subjects"), api.get("/mode")), "the registry after those files")
    s.cli.run(*command, "--allow-invalid", data=jsonl({**entry, "schema": "{"}))
    copy = s.registry("-copy")
    s.cli.run("registry", "copy", api.url, *copy.at)
    same("{", copy.get("/schemas/ids/1")["schema"], "stored text that does not parse")


def blank_lines(s):
    data = b"  \n" + jsonl({"subject": "s", "version": 1, "id": 1, "schema": UNFIT}) + b"\t \r\n"
    same(1, s.cli.rows("registry", "import", "-", *s.registry().at, data=data)[0]["added"], "imported versions")


def run(ctx):
    if ctx.upstream or not have_decoder(ctx, "registry_contexts"):
        return
    broker = ctx.broker()

    def in_scene(test):
        with contextlib.ExitStack() as stack:
            test(Scene(ctx, broker, stack, test.__name__))

    tests = [contexts, context_limit, inheritance, aliases, two_nodes, alias_during_check, records_in_context, policies, unsupported]
    tests += [soft_deletion, latest_again, members, server_version, migration, copying, copying_between_vendors, many_settings]
    for test in (*tests, ending_another_vendors_import, damaged_files, blank_lines):
        ctx.results.run(f"registry_contexts/{test.__name__}", lambda test=test: in_scene(test), ctx.logs)
    broker.stop()
