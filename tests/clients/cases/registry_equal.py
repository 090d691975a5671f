"""Which schemas the registry finds equal, their GUIDs, and the settings that change its verdicts. For Sluice only."""

import base64
import hashlib
import json
import os
import pathlib
import random
import uuid

from cases.cli import Cli
from cases.registry_topic import pair, version
from lib import mirror
from lib.registry import have_decoder
from lib.results import check, same
from lib.schema_registry import TOPIC, broker_with_registry, record
from lib.schema_rewrites import IMPORTS, REWRITINGS, RULES, Writer

NORMALIZE = "?normalize=true"
PROTOBUF, JSON = {"schemaType": "PROTOBUF"}, {"schemaType": "JSON"}
P3 = 'syntax = "proto3"; '
OWNER = {"properties": {"owner": "a"}}
UNFIT = {"name": "b", "type": "string", "default": None}


def to(*subjects):
    return [{"name": subject, "subject": subject, "version": 1} for subject in subjects]


def guid_of(text):
    return str(uuid.UUID(bytes=hashlib.md5(text.encode()).digest()))


def with_option(option):
    options = f"[{option}]" if option else ""
    return P3 + f'package lab; import "rules.proto"; import "confluent/meta.proto"; message M {{ string a = 1 {options}; }}'


def delimited(tag, *parts):
    body = b"".join(parts)
    return tag + bytes([len(body)]) + body


def field_tags(*tags):
    return delimited(b"\x82\x44", *(delimited(b"\x1a", tag) for tag in tags))  # extension 1088


def descriptor(options):
    """What protoc makes of with_option."""
    field = delimited(b"\x12", b"\x0a\x01a\x18\x01\x20\x01\x28\x09", delimited(b"\x42", options))
    head = b"\x0a\x07default\x12\x03lab\x1a\x0brules.proto\x1a\x14confluent/meta.proto"
    return base64.b64encode(head + delimited(b"\x22", b"\x0a\x01M", field) + b"\x62\x06proto3").decode()


def customer(address):
    return record({"name": "home", "type": address}, name="Customer")


class Scene:
    """A registry on a topic that others have written. It is read-only until the take-over."""

    def __init__(self, ctx):
        self.ctx = ctx
        self.broker, self.api = broker_with_registry(ctx)
        self.cli, self.last_id = Cli(ctx, self.broker.bootstrap), 100
        mirror.create(self.broker, TOPIC, configs={"cleanup.policy": "compact"})
        self.store("rules.proto", RULES, **PROTOBUF)
        for subject, config in (("lenient", {"compatibilityPolicy": "LENIENT"}), ("validated", {"validateNewSchemas": True})):
            mirror.send(self.broker, TOPIC, [pair("CONFIG", subject, config)])
        self.unfit_id = self.store("validated", record(UNFIT))

    def store(self, subject, schema, number=1, **more):
        self.last_id += 1
        mirror.send(self.broker, TOPIC, [version(subject, number, self.last_id, schema, **more)])
        return self.last_id

    def finds(self, wanted, subject, schema, **more):
        same([wanted] * 2, [self.api.look_up(subject, schema, **more)["id"], self.api.register(subject, schema, **more)], schema)

    def compatible(self, subject, schema, **more):
        return self.api.call("POST", f"/compatibility/subjects/{subject}/versions/latest", {"schema": schema, **more})["is_compatible"]


def inlined(s):
    """The two contexts have one text, whose reference names different schemas."""
    addresses = {"": record("city", name="Address"), ":.eu:": record("town", name="Address")}
    for context, address in addresses.items():
        s.store(f"{context}address", address)
        wanted = s.store(f"{context}customer", customer("Address"), references=to("address"))
        for query in ("", NORMALIZE):
            s.finds(wanted, f"{context}customer", customer(json.loads(address)), query=query)
    same(":.eu:customer", s.api.look_up("customer", customer(json.loads(addresses[":.eu:"])))["subject"], "the subject that has it")
    s.api.look_up(":.eu:customer", customer(json.loads(addresses[""])), 40403)


def spellings(s):
    ruled = {**PROTOBUF, "references": to("rules.proto")}
    two = "message A { extensions 1 to 9; } message B { extensions 1; } extend A { optional bool x = 1; "
    other, params = "} extend B { optional bool y = 1; }", "(confluent.field_meta) = {params: [%s]}"
    rows = [
        (PROTOBUF, P3 + "enum E { U = 0; B = 1; C = 2; }", P3 + "enum E { U = 0; C = 2; B = 1; }"),
        (ruled, with_option("(rule).min = 1"), with_option("(lab.rule) = {min: 1}")),
        (ruled, with_option("(rule) = {max: 3, min: 1}"), with_option("(rule) = {min: 1, max: 3}")),
        (ruled, with_option(params % '{key: "a", value: "1"}, {key: "b"}'), with_option(params % '{key: "b"}, {value: "1", key: "a"}')),
        (PROTOBUF, two + "optional bool z = 2;" + other, two + other + "extend A { optional bool z = 2; }"),
        ({}, record("a"), record("a", doc="")),
        ({}, record("a"), record("a", type="error")),
        ({}, *(record({"name": "a", "type": "double", "default": one}) for one in (1.0, 1))),
    ]
    for i, (more, stored, asked) in enumerate(rows):
        first = s.store(f"row{i}", stored, **more)
        s.finds(first, f"row{i}", asked, query=NORMALIZE, **more)
        s.api.look_up(f"row{i}", asked, 40403, **more)
        second = s.store(f"row{i}", asked, 2, **more)
        for wanted, text in ((first, stored), (second, asked)):  # the closer match comes first
            s.finds(wanted, f"row{i}", " " + text, query=NORMALIZE, **more)


def numbers(s):
    s.finds(s.store("numbers", '{"minimum":0.000001,"maximum":1E+37}', **JSON), "numbers", '{"minimum":1e-6,"maximum":1e37}', **JSON)


def dropped_option(s):
    more, minimum = {**PROTOBUF, "references": to("rules.proto")}, delimited(b"\xc2\xb8\x02", b"\x08\x01")
    plain = s.store("python", with_option(""), **more)
    tagged = s.store("python", with_option('(confluent.field_meta) = {tags: ["PII"]}'), 2, **more)
    for query in ("", NORMALIZE):
        s.finds(plain, "python", descriptor(minimum), query=query, **more)
        s.finds(tagged, "python", descriptor(field_tags(b"PII") + minimum), query=query, **more)
        s.api.look_up("python", descriptor(field_tags(b"KEY") + minimum), 40403, query, **more)
        s.api.look_up("python", with_option("(rule).min = 1"), 40403, query, **more)
    ruled = s.store("python", with_option("(rule).min = 1"), 3, **more)
    s.store("python", with_option(""), 4, **more)
    s.finds(ruled, "python", descriptor(minimum), **more)


def tags(s):
    tagged = s.store("tags", with_option('(confluent.field_meta).tags = "PII"'), **PROTOBUF)
    same(descriptor(field_tags(b"PII")), s.api.get(f"/schemas/ids/{tagged}?format=serialized")["schema"], "the descriptor")
    s.finds(tagged, "tags", descriptor(field_tags(b"PII")), **PROTOBUF)


def guids(s):
    rule = {"name": "n", "kind": "TRANSFORM", "mode": "WRITE", "type": "T", "tags": ["t"], "params": {"k": "v"}, "disabled": True}
    full = {"sensitive": ["s"], "properties": {"q": "2", "p": "1"}, "tags": {"R.a": ["Y", "X", "Y"]}}
    rows = [({"metadata": OWNER}, "46046676-4614-6889-dc22-1086e51ccc4f"), ({}, guid_of('"string"')),
            ({"metadata": {}}, guid_of('"string"\1')), ({"metadata": full}, guid_of('"string"\1R.aXYp1q2s')),
            ({"metadata": {}, "ruleSet": {"domainRules": [rule]}}, guid_of('"string"\1\1nTRANSFORMWRITETtkv\1'))]  # fmt: skip
    ids = [s.store(f"guid{i}", '"string"', **more) for i, (more, _) in enumerate(rows)]
    for number, (more, guid) in zip(ids, rows, strict=True):
        same(guid, s.api.get(f"/schemas/ids/{number}")["guid"], f"the GUID with {more}")
        same([number], [found["id"] for found in s.api.get(f"/schemas/guids/{guid}/ids")], "its ids")
    same(OWNER, s.api.get("/schemas/guids/77abb86b-8992-cc9e-80c4-a2ab076b59ec")["metadata"], "the schema of the legacy GUID")


def earlier_build(s):
    """The file has the topic of a build that knew neither keys nor Confluent's GUIDs, and its responses to registrations."""
    rows = [json.loads(line) for line in pathlib.Path(__file__).with_name("registry_earlier.jsonl").read_text().splitlines()]
    mirror.send(s.broker, TOPIC, [(row["key"].encode(), row["value"].encode()) for row in rows if "key" in row])
    for row in (row for row in rows if "request" in row):
        then = row["response"]
        s.finds(then["id"], **row["request"])
        for path in (f"ids/{then['id']}", f"guids/{then['guid']}"):
            same(then["schema"], s.api.get(f"/schemas/{path}")["schema"], path)
        if not row["request"]["subject"].startswith("migrated"):
            same(then["guid"], s.api.get(f"/schemas/ids/{then['id']}")["guid"], "the GUID that is served")
    same(0, s.api.metrics()['suspect_records{kind="ambiguous"}'], "ids with two schemas")


def take_over(s):
    s.cli.run("registry", "take-over")


def new_guids(s):
    """The strings of the first two run together alike."""
    all_metadata = [{"properties": {"a": "bc"}}, {"properties": {"ab": "c"}}, {}]
    issued = [s.api.get(f"/schemas/ids/{s.api.register(f'new{i}', record(), metadata=m)}")["guid"] for i, m in enumerate(all_metadata)]
    same([guid_of(record() + "\1abc"), guid_of(record() + "\1")], issued[::2], "GUIDs")
    same(all_metadata, [s.api.get(f"/schemas/guids/{guid}")["metadata"] for guid in issued], "their metadata")
    s.api.purge("new2")
    for guid in (issued[2], guid_of(record())):
        s.api.get(f"/schemas/guids/{guid}", 40403)
    s.api.register("no-rules", record("n"), ruleSet={})


def copied_guids(s):
    broker, api = broker_with_registry(s.ctx, name="target")
    target, dump = Cli(s.ctx, broker.bootstrap), s.ctx.tmp / "dump"
    dump.write_text("\n".join(line for line in s.cli.run("registry", "export")[0].decode().splitlines() if '"subject":"guid' in line))
    target.run("registry", "import", dump)
    same({}, api.get("/schemas/guids/" + guid_of('"string"\1'))["metadata"], "empty metadata after a copy")
    for more in ({}, {"metadata": {}}):  # an earlier build has imported it without
        api.register("again", '"int"', id=1, version=1, **more)
    broker.stop()


def deleted_reference(s):
    address = record("street", name="Address")
    s.api.register("street", address)
    s.finds(s.api.register("buyer", customer("Address"), references=to("street")), "buyer", customer(json.loads(address)))
    for subject in ("buyer", "street"):
        s.api.delete(f"/subjects/{subject}")
    again = s.api.register("buyer", customer(json.loads(address)))
    check("references" not in s.api.get(f"/schemas/ids/{again}"), "a new version refers to a deleted one")


def unfit_defaults(s):
    s.api.register("defaults", record("a"))
    enum = {"type": "enum", "name": "E", "symbols": ["A"]}
    for kind, unfit, fit in (("string", None, ""), ("int", "0", 0), (["null", "int"], "null", None), (enum, "B", "A"),
                             ({"type": "array", "items": "int"}, [""], []), (["null", "R"], {"a": ""}, {"a": "", "b": None})):  # fmt: skip
        check("does not fit" in s.api.register("defaults", record("a", {**UNFIT, "type": kind, "default": unfit}), 40901), "the reason")
        check(s.compatible("defaults", record("a", {**UNFIT, "type": kind, "default": fit})), f"{fit} does not fit {kind}")
    s.api.register("defaults", record({**UNFIT, "name": "a"}, namespace="a-b"))  # no reader needs this default


def validated(s):
    for query in ("", NORMALIZE):
        check("does not fit" in s.api.register("validated", record(UNFIT, doc="new"), 42201, query), "the reason")
        s.finds(s.unfit_id, "validated", " " + record(UNFIT), query=query)
    check("namespace" in s.api.register("validated", record("b", namespace="a-b"), 42201), "the reason")
    s.api.register("validated", record("b", namespace="a.b"))


def lenient(s):
    def typed(more=None, **properties):
        return {"type": "object", "properties": {name: {"type": kind} for name, kind in properties.items()}, **(more or {})}

    closed, required = {"additionalProperties": False}, {"required": ["b"]}
    choice = {"anyOf": [{"required": ["a"]}, {"required": ["c"]}]}
    rows = [
        (typed(a="string"), typed(a="string", b="null"), True),
        ({"items": {"allOf": [typed(a="string")]}}, {"items": {"allOf": [typed(b="null")]}}, True),
        (typed(closed, a="string", b="null"), typed(closed, a="string"), True),
        (typed(a="string"), typed(closed, a="string"), True),
        (typed(choice, a="string"), typed(choice, a="string", b="null"), True),
        (typed(a="string"), typed(a="number"), False),
        (typed(choice, a="string"), typed(choice, a="number"), False),
        (typed({"anyOf": [typed(a="string")]}), typed(a="number"), False),
        (typed(a="string"), typed(required, a="string", b="null"), False),
        (typed(closed | required, b="null"), typed(closed), False),
        (*({"additionalProperties": {"type": kind}} for kind in ("string", "number")), False),
    ]
    for subject in ("lenient", "strict"):
        for old, new, accepted in rows:
            s.api.put(f"/config/{subject}", compatibility="NONE")
            s.last_id += 1
            s.api.register(subject, json.dumps({"title": str(s.last_id), **old}), **JSON)
            s.api.put(f"/config/{subject}", compatibility="BACKWARD")
            same(accepted and subject == "lenient", s.compatible(subject, json.dumps(new), **JSON), f"{subject}: from {old} to {new}")


def variant(s):
    text = P3 + 'import "confluent/type/variant.proto"; message M { confluent.type.Variant v = 1; }'
    number = s.api.register("variant-value", text, **PROTOBUF)
    s.cli.run("topic", "create", "variant")
    mirror.send(s.broker, "variant", [(None, b"\0" + number.to_bytes(4, "big") + b"\0\x0a\x06\x0a\x01m\x12\x01v")])
    row = s.cli.rows("consume", "variant", "--to", "end", "--decode")[0]
    same({"v": {"metadata": "bQ==", "value": "dg=="}}, row.get("value_decoded"), "the record")


def moved_package(s):
    for package, name, kind, error in (("a", "Item", "int32", 0), ("b.c", "Item", "int64", 0), ("d", "Item", "string", 40901),
                                       ("e", "Other", "int64", 40901)):  # fmt: skip
        s.api.register(package, P3 + f"package {package}; message {name} {{ {kind} id = 1; }}", **PROTOBUF)
        text = P3 + f'import "{package}"; message M {{ {package}.{name} item = 1; }}'
        s.api.register("moved", text, error, references=to(package), **PROTOBUF)


def repeated(s):
    for field, error in (("int32 a", 0), ("repeated int32 a", 0), ("int32 b", 40901)):
        s.api.register("repeated", P3 + f"message M {{ {field} = 1; }}", error, **PROTOBUF)


def id_beside_ref(s):
    kinds = {"near": {"$id": "urn:shop/n", "type": "integer"}, "far": {"$id": "urn:depot/n", "type": "boolean"}}
    rows = [("draft-07", kinds, b"1", b"true"), ("2019-09", kinds, b"true", b"1"), ("draft-06", {"far": kinds["far"]}, b"true", b"1")]
    for draft, definitions, valid, invalid in rows:
        schema = {"$schema": draft, "$id": "urn:shop/all", "definitions": definitions, "items": {"$id": "urn:depot/x", "$ref": "n"}}
        s.api.register(f"{draft}-value", json.dumps(schema), **JSON)
        s.cli.run("topic", "create", draft)
        for status, value in enumerate((valid, invalid)):
            s.cli.run("produce", draft, "--encode", data=b"[%s]" % value, status=status)


def bare_cr(s):
    path = s.ctx.tmp / "cr.proto"
    path.write_text(P3 + "\nmessage A {}\n// It's a comment.\nmessage B { int32 n = 1; }\n", newline="\r")
    s.cli.run("schema", "add", "cr", path)
    check("message B" in s.api.get("/subjects/cr/versions/1")["schema"], "the message after the comment is lost")
    s.cli.run("topic", "create", "cr")
    mirror.send(s.broker, "cr", [(None, b"\x08\x07")])
    same({"n": 7}, s.cli.rows("consume", "cr", "--to", "end", "--schema", f"{path}:B")[0].get("value_decoded"), "the record")


def rewrite(api, kind, seed):
    """Each rewriting alone, some and all together, and one change of each kind with some rewritings."""
    rng, subject, original, ways = random.Random(seed), f"{kind}-{seed}", Writer(kind, seed), REWRITINGS[kind]
    normalized = rng.random() < 0.3
    number = api.register(subject, query=NORMALIZE * normalized, **original.request)

    def some():
        return rng.sample(list(ways), rng.randrange(len(ways)))

    def expect(found, query, rewritings, change=None):
        request = Writer(kind, seed, rewritings, change).request
        code, got = api.attempt("POST", f"/subjects/{subject}{query}", request)
        same(number if found else 40403, code or got["id"], f"seed {seed}{query} with {rewritings} and {change}: {request} {got}")

    for rewritings in [*([way] for way in ways), some(), list(ways)]:
        expect(True, NORMALIZE, rewritings)
    for way, always in () if normalized else ways.items():
        expect(always, "", [way])
    for what, count in original.places.items():
        change = (what, rng.randint(1, count))
        expect(False, NORMALIZE, some(), change)
        expect(False, "", [way for way in some() if ways[way]], change)


def generated(s, kind):
    for subject, texts in IMPORTS[kind].items():
        for text in texts:
            s.api.register(subject, text, schemaType=kind)
    first = int(os.environ.get("SLUICE_TEST_SEED", "1"))
    for seed in range(first, first + (200 if s.ctx.long else 10)):
        rewrite(s.api, kind, seed)


def run(ctx):
    if ctx.upstream or not have_decoder(ctx, "registry_equal"):
        return
    s = Scene(ctx)
    for test in (inlined, spellings, numbers, dropped_option, tags, guids, earlier_build, take_over, new_guids, copied_guids,
                 deleted_reference, unfit_defaults, validated, lenient, variant, moved_package, repeated, id_beside_ref, bare_cr):
        ctx.results.run(f"registry_equal/{test.__name__}", lambda test=test: test(s), ctx.logs)
    for kind in IMPORTS:
        ctx.results.run(f"registry_equal/generated/{kind.lower()}", lambda kind=kind: generated(s, kind), ctx.logs)
    s.broker.stop()
