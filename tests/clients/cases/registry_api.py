"""The schema registry's REST API: responses, status and error codes, and limits. For Sluice only."""

import concurrent.futures
import hashlib
import json
import os
import pathlib
import signal
import socket
import uuid

from cases.cli import Cli
from lib.registry import have_decoder
from lib.results import check, same
from lib.schema_registry import LIMIT, broker_with_registry, optional, quote, record, stored

PROTO = 'syntax = "proto3";\n\nmessage M {\n  string a = 1;\n}\n'


def empty(api, cli):
    """Reads do not create the topic, so that a mirror or another registry still can."""
    same(([], [], ["."], {}), tuple(api.get(path) for path in ("/subjects", "/schemas", "/contexts", "/")), "an empty registry")
    same({"compatibilityLevel": "BACKWARD"}, api.get("/config"), "the default level")
    same({"mode": "READWRITE"}, api.get("/mode"), "the default mode")
    same({"AVRO", "JSON", "PROTOBUF"}, set(api.get("/schemas/types")), "types")
    api.get("/schemas/ids/1", 40403)
    api.get("/subjects/none/versions", 40401)
    api.get("/nothing", 404)
    api.call("PUT", "/subjects", {}, 405)
    same([], cli.rows("topic", "list"), "topics")
    same("absent", cli.rows("registry", "status")[0]["state"], "the state")


def versions(api, _):
    first, second = record("a"), record("a", optional("b"))
    one, two = api.register("v-value", first), api.register("v-value", second)
    same((1, 2, 1, 1), (one, two, api.register("v-value", first), api.register("w-value", first)), "ids")
    same(one, api.register("v-value", json.dumps(json.loads(first), indent=2)), "the id of another spelling")
    guid = str(uuid.UUID(bytes=hashlib.md5(second.encode()).digest()))
    schema = {"subject": "v-value", "version": 2, "guid": guid, "schemaType": "AVRO", "schema": second, "deleted": False}
    schema["ts"] = api.get(f"/schemas/ids/{two}")["ts"]
    entry = {"id": two, **schema}
    for got in (*(api.get(f"/subjects/v-value/versions/{v}") for v in (2, "latest", -1)), api.look_up("v-value", second)):
        same(entry, got, "the latest version")
    same((schema, schema), (api.get(f"/schemas/ids/{two}"), api.get(f"/schemas/guids/{guid}")), "the schema by id and by GUID")
    same(2, api.get("/schemas/ids/1?fetchMaxId=true")["maxId"], "the highest id")
    same([{"context": ".", "id": two}], api.get(f"/schemas/guids/{guid}/ids"), "ids of the GUID")
    for path in (f"/schemas/ids/{two}/schema", "/subjects/v-value/versions/2/schema"):
        same((200, second), api.send("GET", path), path)
    same(["v-value", "w-value"], api.get("/schemas/ids/1/subjects"), "subjects of an id")
    same([{"subject": s, "version": 1} for s in ("v-value", "w-value")], api.get("/schemas/ids/1/versions"), "versions of an id")
    same(([1, 2], [2]), (api.get("/subjects/v-value/versions/"), api.get("/subjects/v-value/versions?offset=1")), "versions")
    same((["v-value"], ["w-value"]), (api.get("/subjects?limit=1"), api.get("/subjects?subjectPrefix=w")), "subjects")
    same([entry], api.get("/schemas?latestOnly=true&subjectPrefix=v-"), "the latest schemas")
    for version in ("0", "-2", "two", "2147483648"):
        api.get(f"/subjects/v-value/versions/{version}", 42202)
    api.get("/subjects/v-value/versions/3", 40402)
    api.get("/schemas/ids/one", 40403)
    api.get(f"/schemas/guids/{uuid.UUID(int=7)}", 40403)
    api.look_up("v-value", record("z"), 40403)
    api.look_up("none", first, 40401)
    api.register("v-value", record("a", optional("c")), 42201, version=7)
    api.register("v-value", record("a", optional("c")), 42205, id=77)


def names(api, _):
    """A subject is decoded once, and stays text."""
    for subject in ("geo/point.proto", "a b+c%2F&?#", 'qu"ote\\', "größe-value", "<b>", ":colon:"):
        api.register(subject, '"int"')
        same(subject, api.get(f"/subjects/{quote(subject)}/versions/1")["subject"], "the subject")
        same([subject], api.get(f"/subjects?subjectPrefix={quote(subject)}"), "subjects with that prefix")
    same([1], api.get(f"/subjects/{quote(':.:<b>')}/versions"), "versions of a subject with the default context's name")
    for subject in ("line\nbreak", "x" * 1025, "__GLOBAL", ":.:"):
        api.register(subject, '"int"', 42208)
    for path in ("/subjects/%zz/versions", "/subjects/%00/versions", "/subjects/%ff/versions", "/subjects?x=%1"):
        api.get(path, 400)


def levels(api, _):
    """The same three candidates under each level. Version 1 has a and b, and in version 2 b has a default."""
    candidates = {
        "adds a field without a default": (record("a", optional("b"), "c"), {"NONE", "FORWARD", "FORWARD_TRANSITIVE"}),
        "removes a field without a default": (record(optional("b")), {"NONE", "BACKWARD", "BACKWARD_TRANSITIVE"}),
        "removes what version 1 needs": (record("a"), {"NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FULL"}),
    }
    api.register("levels", record("a", "b"))
    api.register("levels", record("a", optional("b")))
    api.get("/config/levels", 40408)
    for level in ("NONE", *(d + t for d in ("BACKWARD", "FORWARD", "FULL") for t in ("", "_TRANSITIVE"))):
        same({"compatibility": level}, api.put("/config/levels", compatibility=level.lower()), "the response")
        same({"compatibilityLevel": level}, api.get("/config/levels"), "the level")
        for what, (schema, accepting) in candidates.items():
            got = api.call("POST", "/compatibility/subjects/levels/versions", {"schema": schema})
            same({"is_compatible": level in accepting}, got, f"the verdict of {level} on a schema that {what}")
    message = api.register("levels", record("a"), 40901)
    check("version 1" in message and "b" in message.partition("version 1")[2], message)
    paths = [f"/compatibility/subjects/levels/versions/{v}?verbose=true" for v in (1, "latest")]
    against = [api.call("POST", path, {"schema": record("a")}) for path in paths]
    same([(False, 1), (True, 0)], [(got["is_compatible"], len(got["messages"])) for got in against], "verdicts on single versions")
    api.call("POST", "/compatibility/subjects/levels/versions/9", {"schema": record("a")}, 40402)
    check(api.call("POST", "/compatibility/subjects/new/versions/latest", {"schema": '"int"'})["is_compatible"], "a first schema")
    same({"compatibilityLevel": "FULL_TRANSITIVE"}, api.delete("/config/levels"), "the deleted level")
    api.delete("/config/levels", 40401)
    api.put("/config", compatibility="NONE")
    same({"compatibilityLevel": "NONE"}, api.get("/config/levels?defaultToGlobal=true"), "the inherited level")
    api.register("levels", '"int"')
    api.delete("/config")
    api.register("levels", '"string"', 40901)
    api.put("/config", 42203, compatibility="SIDEWAYS")
    api.put("/config", 42203)
    api.put("/config", 400, normalize="yes")


def formats(api, _):
    proto = api.register("proto", "// A comment.\nsyntax='proto3'; message M { string a=1; }", schemaType="PROTOBUF")
    same(("PROTOBUF", PROTO), tuple(api.get(f"/schemas/ids/{proto}")[k] for k in ("schemaType", "schema")), "a Protobuf schema")
    descriptor = api.get(f"/schemas/ids/{proto}?format=serialized")["schema"]
    check("message" not in descriptor, descriptor)
    same(proto, api.register("proto", descriptor, schemaType="PROTOBUF"), "the id of its descriptor")
    api.register("proto", PROTO.replace("string", "double"), 40901, schemaType="PROTOBUF")
    api.register("proto", '"string"', 40901)
    api.put("/config/json", compatibility="NONE")
    plain = api.register("json", '{"type": "string", "title": "t"}', schemaType="JSON")
    api.look_up("json", '{"title":"t","type":"string"}', 40403, schemaType="JSON")
    same(plain, api.look_up("json", '{"title":"t","type":"string"}', query="?normalize=true", schemaType="JSON")["id"], "the normalized id")
    api.put("/config/json", normalize=True)
    same({"compatibilityLevel": "NONE", "normalize": True}, api.get("/config/json"), "both settings")
    same(plain, api.register("json", '{"title":"t","type":"string"}', schemaType="JSON"), "the id in a subject that normalizes")
    for body in ({"schema": "{"}, {"schema": '"nothing"'}, {}, {"schema": {"type": "int"}}, {"schema": '"int"', "schemaType": "XML"}):
        api.call("POST", "/subjects/invalid/versions", body, 42201)
    api.get("/subjects/invalid/versions", 40401)


def references(api, _):
    def to(name, subject, version=1):
        return [{"name": name, "subject": subject, "version": version}]

    line, order = record({"name": "i", "type": "Item"}, name="Line"), record({"name": "l", "type": "Line"}, name="Order")
    api.register("line", line, 42201)
    check("'item'" in api.register("line", line, 42201, references=to("Item", "item")), "the missing subject is not named")
    api.register("item", record("sku", name="Item"))
    line_id = api.register("line", line, references=to("Item", "item", -1))
    order_id = api.register("order", order, references=to("Line", "line"))
    same(to("Item", "item"), api.get(f"/schemas/ids/{line_id}")["references"], "the stored reference")
    check("sku" in api.get(f"/schemas/ids/{order_id}?format=resolved")["schema"], "the resolved schema lacks an indirect reference")
    same([line_id], api.get("/subjects/item/versions/1/referencedby"), "referrers")
    api.register("item", record("sku", optional("size"), name="Item"))
    check(api.register("line", line, references=to("Item", "item", 2)) != line_id, "another reference has the same id")
    check("'line'" in api.delete("/subjects/item/versions/1", 42206), "the referrer is not named")
    api.delete("/subjects/item", 42206)
    for subject in ("order", "line", "item"):
        api.delete(f"/subjects/{subject}")
    api.register("line", line, 42201, references=to("Item", "item"))
    api.delete("/subjects/item?permanent=true", 42206)
    check("sku" in api.get(f"/schemas/ids/{order_id}?format=resolved")["schema"], "a softly deleted schema has lost its references")


def deletions(api, _):
    schemas = [record(optional(f"f{i}"), name="D") for i in range(4)]
    ids = [api.register("d", s) for s in schemas[:3]]
    api.delete("/subjects/d/versions/2?permanent=true", 40407)
    same((2, 3), (api.delete("/subjects/d/versions/2"), api.delete("/subjects/d/versions/latest")), "deleted versions")
    api.delete("/subjects/d/versions/2", 40406)
    api.delete("/subjects/d/versions/9", 40402)
    api.get("/subjects/d/versions/2", 40402)
    api.look_up("d", schemas[1], 40403)
    same(2, api.look_up("d", schemas[1], query="?deleted=true")["version"], "a softly deleted version")
    same([[1], [1, 2, 3], [2, 3]], [api.get(f"/subjects/d/versions{q}") for q in ("", "?deleted=true", "?deletedOnly=true")], "versions")
    same((schemas[1], []), (api.get(f"/schemas/ids/{ids[1]}")["schema"], api.get(f"/schemas/ids/{ids[1]}/subjects")), "its id")
    same(ids[1], api.register("d", schemas[1]), "the id of a schema that returns")
    same([1, 4], api.get("/subjects/d/versions"), "versions after its return")
    same(3, api.delete("/subjects/d/versions/3?permanent=true"), "the permanently deleted version")
    api.get(f"/schemas/ids/{ids[2]}", 40403)
    api.put("/config/d", compatibility="FULL")
    api.delete("/subjects/d?permanent=true", 40405)
    same([1, 4], api.delete("/subjects/d"), "versions of the deleted subject")
    api.delete("/subjects/d", 40404)
    same([False, True], ["d" in api.get(f"/subjects{q}") for q in ("", "?deleted=true")], "whether it is listed")
    same([1, 2, 4], api.delete("/subjects/d?permanent=true"), "versions of the permanently deleted subject")
    api.delete("/subjects/d", 40401)
    api.get("/config/d", 40408)
    same((ids[2] + 1, [1]), (api.register("d", schemas[3]), api.get("/subjects/d/versions")), "the next id and version")


def modes(api, cli):
    known = api.register("m", '"long"')
    api.get("/mode/m", 40409)
    api.put("/mode/m", 42204, mode="SOMETIMES")
    api.put("/mode", mode="READONLY")
    same(known, api.register("m", '"long"'), "the id of a known schema")
    api.register("m", '"double"', 42205)
    api.delete("/subjects/m", 42205)
    api.put("/config/m", 42205, compatibility="NONE")
    api.put("/mode/m", mode="READWRITE")
    api.register("m", '"double"')
    api.put("/mode", mode="READONLY_OVERRIDE")
    api.delete("/subjects/m", 42205)
    same({"mode": "READWRITE"}, api.delete("/mode/m"), "the deleted mode")
    api.put("/mode", 42205, mode="IMPORT")
    api.put("/mode?force=true", mode="IMPORT")
    text = '{ "type" : "no longer valid" }'
    for _ in range(2):
        same(5000, api.register("imported", text, id=5000, version=3), "an imported id")
    same((text, [3]), (api.get("/schemas/ids/5000")["schema"], api.get("/subjects/imported/versions")), "the imported text and version")
    same(5000, api.register("imported", text), "the id of a known schema during an import")
    api.register("imported", '"int"', 42205)
    api.put("/mode/other", mode="READWRITE")
    api.register("other", record("other"), 42205)
    api.register("other", '"int"', 42205, id=5000)
    api.register("imported", '"int"', 42205, id=5001, version=3)
    api.register("imported", text, 42207, id=5001, version=3)
    same(["took over", "kept"], [cli.rows("registry", "take-over", "--gap", 100)[0]["done"] for _ in range(2)], "two take-overs")
    same(({"mode": "READWRITE"}, 5101), (api.get("/mode"), api.register("after", record("after"))), "mode and id after the take-over")


def metadata(api, _):
    """Metadata is part of a schema's identity. It is merged with the subject's defaults, and passed on."""
    owner = {"properties": {"owner": "billing", "major": "1"}}
    bare, tagged = api.register("meta", record("a")), api.register("meta", record("a"), metadata=owner)
    check(bare != tagged, "metadata does not change the id")
    same(tagged, api.register("meta", record("a"), metadata={"tags": {}, "properties": {"major": "1", "owner": "billing"}}), "the id")
    api.put("/config/meta", compatibilityGroup="major", defaultMetadata={"properties": {"owner": "nobody", "tier": "2"}})
    later = api.register("meta", record("a", optional("b")))
    same({"properties": {**owner["properties"], "tier": "2"}}, api.get(f"/schemas/ids/{later}")["metadata"], "inherited metadata")
    api.register("meta", '"int"', 40901)
    api.register("meta", '"int"', metadata={"properties": {"major": "2"}})
    same(3, api.get("/subjects/meta/metadata?key=major&value=1")["version"], "the latest version of a group")
    api.get("/subjects/meta/metadata?key=major&value=3", 40403)
    api.register("rules", '"int"', 42210, ruleSet={"domainRules": [{"name": "r", "kind": "CONDITION"}]})
    api.put("/config/rules", 42210, defaultRuleSet={"domainRules": [{"name": "r", "kind": "CONDITION"}]})


def http(api, _):
    body = json.dumps({"schema": record("chunked")}).encode()
    chunked = api.call("POST", "/subjects/h/versions", iter([body[:7], body[7:]]))["id"]
    same(chunked, api.call("POST", "/subjects/h", b"\xef\xbb\xbf" + body)["id"], "the id of a body with a byte order mark")
    check("UTF-16" in api.call("POST", "/subjects/h", body.decode().encode("utf-16"), 400), "UTF-16 is not named")
    for wrong in (b"{", b"[]"):
        api.call("POST", "/subjects/h", wrong, 400)
    for accept in ("application/json", "application/vnd.schemaregistry.v1+json"):
        api.send("GET", "/subjects", headers={"Accept": accept})
        same(accept, api.headers["Content-Type"], "the type")
    with socket.create_connection(("127.0.0.1", api.port), LIMIT) as s, s.makefile("rb") as f:
        s.sendall(b"POST /subjects/h HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nTransfer-Encoding: chunked\r\n\r\n")
        same(b"HTTP/1.1 100 Continue\r\n", f.readline(), "the interim response")
        s.sendall(b"%x\r\n%s\r\n0\r\n\r\nGET /mode HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n" % (len(body), body))
        same(2, f.read().count(b"HTTP/1.1 200"), "responses to two requests in one packet")
    for origin, host in (("http://page.example", api.address), ("http://page.example:80", "page.example:80"), ("null", api.address)):
        api.call("POST", "/subjects/page/versions", {"schema": '"int"'}, 40301, {"Origin": origin, "Host": host})
    api.get("/subjects/page/versions", 40401)


def limits(api, _):
    """The largest schema fits a batch although its quotes are escaped in the record, and again in a request."""
    quotes = (1 << 20) - len(record(doc=""))
    largest = record(doc='"' * (quotes // 2) + "x" * (quotes % 2))
    same(largest, api.get(f"/schemas/ids/{api.register('large', largest)}")["schema"], "the largest schema")
    check("1048576" in api.register("large", largest + " ", 42201), "the limit is not named")
    api.register("large", "x" * (5 << 20), 42201)
    api.call("POST", "/subjects/large/versions", iter([b" " * (1 << 20)] * 5), 42201)
    api.register("deep", '{"type":"array","items":' * 20000 + '"int"' + "}" * 20000, 42201)
    api.register("deep", '{"not":' * 20000 + "{}" + "}" * 20000, 42201, schemaType="JSON")
    api.call("POST", "/subjects/tiny/versions", {"schema": '"int"', "unknown": [0] * 1_000_000}, 400)
    api.register("meta", '"int"', 42201, metadata={"properties": {"p": "x" * 40000}})


def same_subject(api, _):
    """Each pair of these schemas is incompatible, so exactly one of the racing requests may win."""

    def register(i):
        return api.like().attempt("POST", "/subjects/race/versions", {"schema": record(f"f{i}")})[0]

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        same([0] + [40901] * 7, sorted(pool.map(register, range(8))), "error codes")


def parser_of(broker):
    tasks = pathlib.Path(f"/proc/{broker.pid}/task")
    return [int(pid) for task in tasks.iterdir() for pid in (task / "children").read_text().split()]


def parser_stands_still(api, broker):
    """Reads and known schemas do not wait for it, and other subjects' changes do not undo its verdict."""
    known = api.register("still", record("a"))
    (parser,) = parser_of(broker)
    os.kill(parser, signal.SIGSTOP)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        try:
            waiting = pool.submit(api.like().register, "still", record("a", optional("b")))
            for _ in range(20):
                same(known, api.register("still", api.get(f"/schemas/ids/{known}")["schema"]), "the id of a known schema")
            check(api.get("/subjects/proto/versions/1?format=serialized")["schema"] != PROTO, "a read with a format")
            api.put("/config/elsewhere", compatibility="NONE")
            check(not waiting.done(), "a schema is registered without the parser")
        finally:
            os.kill(parser, signal.SIGCONT)
        check(waiting.result() > known, "the new id")


def restart(api, broker):
    paths = ("/schemas?deleted=true&subjectPrefix=:*:", "/config/json", "/config/meta", "/mode", "/subjects?deleted=true")
    before = [api.get(path) for path in paths]
    broker.kill()
    broker.start()
    api.wait_ready()
    same(before, [api.get(path) for path in paths], "the contents after a kill")
    key, value = stored(broker)[0]
    same(b'{"keytype":"SCHEMA","subject":"v-value","version":1,"magic":1}', key, "the first key")
    wanted = {"subject": "v-value", "version": 1, "id": 1, "schema": record("a"), "deleted": False}
    check(wanted.items() <= json.loads(value).items(), value)
    metrics = api.metrics()
    same((1, 0, len(before[0])), (metrics["loaded"], metrics["read_only"], metrics["versions"]), "metrics")


def full(ctx):
    broker, api = broker_with_registry(ctx, {"sluice.registry.memory.bytes": 1 << 20}, "small")
    attempts = (api.attempt("POST", f"/subjects/s{i}/versions", {"schema": record(doc=str(i) * 50_000)}) for i in range(10, 30))
    code, got = next(result for result in attempts if result[0])
    check(code == 42205 and "sluice.registry.memory.bytes" in got["message"], got)
    check(api.metrics()["memory_bytes"] < 1 << 20, "the limit is exceeded")
    long_name = [{"name": "n" * 100_000, "subject": "s10", "version": 1}]
    api.register("referrer", '"int"', 42205, references=long_name)
    api.get("/schemas", 413)
    same(1, len(api.get("/schemas?limit=1")), "a page")
    api.purge("s10")
    api.register("again", record(doc="x" * 50_000))
    same(3, api.metrics()['responses_total{status="4xx"}'], "counted refusals")
    broker.stop()


def run(ctx):
    if ctx.upstream or not have_decoder(ctx, "registry_api"):
        return
    broker, api = broker_with_registry(ctx)
    cli = Cli(ctx, broker.bootstrap)
    for test in (empty, versions, names, levels, formats, references, deletions, modes, metadata, http, limits, same_subject):
        ctx.results.run(f"registry_api/{test.__name__}", lambda test=test: test(api, cli), ctx.logs)
    for test in (restart, parser_stands_still):
        ctx.results.run(f"registry_api/{test.__name__}", lambda test=test: test(api, broker), ctx.logs)
    broker.stop()
    ctx.results.run("registry_api/full", lambda: full(ctx), ctx.logs)
