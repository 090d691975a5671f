"""`sluice produce` and the console write JSON by a topic's schema, with a registry that is not Sluice's."""

import base64
import json
import os
import subprocess

from cases.cli import Cli
from cases.schemas import POINT, WRITTEN, record
from lib import batch, drivers, wire
from lib.console import Console, keep_up
from lib.registry import Registry, framed, have_decoder
from lib.results import check, same
from lib.wait import free_port, wait_until

CREATED, CANCELLED = record("shop.Created", id="int"), record("shop.Cancelled", id="int")
PRICE = {"type": "bytes", "logicalType": "decimal", "precision": 5, "scale": 2}
INSTANT = {"type": "long", "logicalType": "timestamp-millis"}
DEFAULTS = {"type": "record", "name": "D", "fields": [
    {"name": "a", "type": ["null", "int"], "default": None}, {"name": "b", "type": PRICE, "default": "\xff"},
    {"name": "c", "type": POINT, "default": {"x": 1, "label": ""}}, {"name": "d", "type": ["null", "string"], "default": "x"}]}  # fmt: skip
ENDLESS = {"type": "record", "name": "L", "fields": [{"name": "next", "type": "L", "default": {}}]}
# A schema, JSON, and the bytes by Avro's specification or a part of the message.
AVRO = [
    (DEFAULTS, "{}", b"\0\2\xff\2\0\2\2x"), (ENDLESS, "{}", "refers to itself"), (POINT, '{"label":"a","x":1e2}', b"\xc8\1\2a"),
    (POINT, '{"x":1}', "field label: is missing"), (POINT, '{"x":1,"lable":""}', "field lable: Point has no such field"),
    (POINT, '{"x":1,"x":2,"label":""}', "field x: is given twice"), (POINT, '{"x":1.5,"label":""}', "field x: must be an integer, not 1.5"),
    (POINT, '{"x":2147483648,"label":""}', "field x: 2147483648 is out of the range"), (POINT, "{x:1}", "not valid JSON"),
    (record("R", lines={"type": "array", "items": ["null", POINT]}), '{"lines":[null,{"x":"1","label":""}]}', "field lines[1].x: must be"),
    ("long", "-9223372036854775808", b"\xff" * 9 + b"\1"), ("long", "9223372036854775808", "out of the range"),
    ("float", "1e39", "out of the range"), ("float", '"-Infinity"', b"\0\0\x80\xff"), ("bytes", '"a!"', "base64"),
    ("string", "order-7", b"\x0eorder-7"), ("string", '"7"', b"\0027"), ("string", "7", b"\0027"), ("null", "null", b""),
    (PRICE, "-1.28", b"\x80"), (PRICE, '"1.280"', b"\0\x80"), (PRICE, "0", b"\0"), (PRICE, "0.005", "more than 2 digits"),
    (PRICE, "1000", "precision 5"), (PRICE, "1e999999999999", "precision 5"), ([PRICE], "-1.28", b"\0\2\x80"), ("bytes", '"YQ=="', b"a"),
    (INSTANT, '"1970-01-01T01:00:00.5+01:00"', b"\xe8\7"), (INSTANT, "500", b"\xe8\7"), (INSTANT, '"2026-02-30T00:00:00Z"', "such as"),
    (INSTANT, '"2026-01-01T00:00:00"', "such as"), (INSTANT, '"2026-01-01T00:00:00.0001Z"', "such as"),
    ({**INSTANT, "logicalType": "timestamp-nanos"}, '"2263-01-01T00:00:00Z"', "out of the range"),
    ({"type": "string", "logicalType": "uuid"}, '"7"', "must be a UUID"),
    ({"type": "fixed", "name": "U", "size": 16, "logicalType": "uuid"}, '"00010203-0405-0607-0809-0A0b0c0d0e0f"', bytes(range(16))),
    ({"type": "fixed", "name": "T", "size": 12, "logicalType": "duration"}, '{"months":1,"days":2,"milliseconds":3}',
     b"\1\0\0\0\2\0\0\0\3\0\0\0"), ({"type": "fixed", "name": "F", "size": 2}, '"YQ=="', "must have 2 bytes"),
    ({"type": "enum", "name": "E", "symbols": ["A"]}, '"a"', 'one of ["A"]'), (["null", "int"], '"a"', "must be null or int"),
    (["int", "long"], "4294967296", b"\2\x80\x80\x80\x80\x20"), (["float", "double"], "0.5", b"\2" + bytes(6) + b"\xe0\x3f"),
    (["bytes", "string"], '"abcd"', b"\2\x08abcd"), (["bytes", "string"], '{"bytes":"YQ=="}', b"\0\2a"),
    ([CREATED, CANCELLED], '{"id":1}', "fits both shop.Created and shop.Cancelled"),
    ([CREATED, CANCELLED], '{"Cancelled":{"id":1}}', b"\2\2"),
]  # fmt: skip
MODERN = "https://example.com/draft/2020-12/schema"
# A schema, JSON, and a part of the message; "" if it fits.
JSON = [
    ({"properties": {"a": {"oneOf": [{"type": "null"}, {"items": {"maximum": 3}}]}}}, '{"a":[1,4]}', "field a[1]: must be at most 3"),
    ({"required": ["id"]}, "{}", "field id: is missing"), ({"additionalProperties": False}, '{"b":1}', "field b: is not allowed"),
    ({"multipleOf": 0.01}, "19.99", ""), ({"multipleOf": 0.01}, "19.991", "multiple of"), ({"maximum": 2**63}, str(2**63 + 1), "at most"),
    ({"uniqueItems": True}, '[{"a":1,"b":2},3,{"b":2.0,"a":1}]', "field [2]: repeats"), ({"format": "email"}, '"x"', ""),
    ({"not": {"$ref": "#"}}, "1", "refers to itself"), ({"properties": {"enum": {"$ref": "#/d"}}, "d": False}, '{"enum":1}', "not allowed"),
    ({"$schema": MODERN, "$ref": "#n", "$defs": {"x": {"$anchor": "n", "type": "null"}}}, "1", "must be of type"),
    ({"$id": "https://example.com/a/b.json", "items": {"$ref": "../c.json"}, "d": {"$id": "/c.json", "type": "null"}}, "[1]", "field [0]"),
]  # fmt: skip
PROTO = """syntax = "proto2"; package p; import "google/protobuf/empty.proto";
message Event { map<string, int32> tags = 1; repeated Paid paid = 2; message Paid { required int32 cents = 1; } }"""


def raw(row, part):
    return base64.b64decode(row[f"{part}_base64"]) if f"{part}_base64" in row else row[part] and row[part].encode()


class Scene:
    def __init__(self, ctx, registry):
        self.ctx, self.registry, self.console = ctx, registry, Console()
        self.broker = ctx.broker({"sluice.console.listener": self.console.address, "sluice.console.anonymous": "write",
                                  "sluice.console.schema.registry.url": registry.url})  # fmt: skip
        keep_up(self.broker)
        self.cli, self.url = Cli(ctx, self.broker.bootstrap), ("--registry", registry.url)
        drivers.install(ctx.deps, "serializers")
        self.generated = json.loads(self.python("encoder_cases.py", 1, *((60, 1000) if ctx.long else (3, 30))))

    def python(self, script, *args):
        command = [self.ctx.deps / "venv/bin/python3", "-P", drivers.HERE / "py" / script, *map(str, args)]
        return subprocess.check_output(command, env={**os.environ, "TZ": "UTC"}, timeout=600)

    def topic(self, name, schema=None, **more):
        """Returns the id of its values' schema."""
        self.cli.run("topic", "create", name)
        return schema and self.registry.add(schema, f"{name}-value", **more)

    def stored(self, topic, part="value"):
        return [raw(row, part) for row in self.cli.rows("consume", topic, "--to", "end")]

    def reencode(self, topic, first=0, n=1000, *options):
        """Pipes some records through their JSON to the end of the topic."""
        lines = self.cli.run("consume", topic, "--from", first, "--to", "end", "-n", n, "--json", *self.url)[0]
        same([], [row["value_error"] for row in map(json.loads, lines.splitlines()) if "value_error" in row], "decoding errors")
        same("", self.cli.run("produce", topic, "--jsonl", *self.url, *options, data=lines)[1], "warnings")

    def write(self, topic, schema, text, **more):
        """Through the console. Returns the schema's id, and the response."""
        subject = f"s{len(self.registry.schemas)}/ü"
        known = next((s for s in self.registry.schemas[-1:] if s["schema"] == json.dumps(schema)), None)
        number = known["id"] if known else self.registry.add(json.dumps(schema), subject, **more)
        return number, self.console.ask("produce", status=None, topic=topic, value=text, subject=known["subject"] if known else subject)

    def as_serializers(self):
        """What confluent-kafka's serializers wrote is written again from its JSON, with the same bytes."""
        self.cli.run("topic", "create", *WRITTEN)
        self.python("serializers.py", self.broker.bootstrap, self.registry.url)
        self.reencode("avro")
        rows = self.cli.rows("consume", "avro", "--to", "end")
        same([(raw(rows[0], "key"), raw(rows[0], "value"), [])] * 2, [(raw(r, "key"), raw(r, "value"), r["headers"]) for r in rows[2:]],
             "Avro, also of the record whose id was in a header")  # fmt: skip
        self.reencode("bytes", 0, 3)
        same(self.stored("bytes")[:3], self.stored("bytes")[4:], "bytes, which have no length")
        for offset, options in enumerate(([], ["--message", "Order"], ["--message", "shop.Order.Line"])):
            self.reencode("protobuf", offset, 1, *options)
        same(self.stored("protobuf")[:3], self.stored("protobuf")[4:], "Protobuf")
        self.reencode("json")
        same(*self.stored("json"), "JSON Schema")
        check("field to.city: must be" in self.cli.error("produce", "json", *self.url, data=b'{"to":{"city":1}}'), "a reference")

    def generated_avro(self):
        for i, case in enumerate(self.generated["avro"]):
            number = self.topic(topic := f"generated-{i}", case["schema"])
            records = [framed(number, base64.b64decode(r)) for r in case["records"]]
            with wire.Connection(self.broker.host, self.broker.port, 60) as c:
                data = batch.encode([(None, r) for r in records])
                wait_until(lambda c=c, topic=topic, data=data: not c.produce(topic, 0, data).error, 60, f"records in {topic}")
            self.reencode(topic)
            for want, got in zip(records * 2, self.stored(topic), strict=True):
                same(want, got, f"a record of {json.dumps(case['schema'])}")

    def avro(self):
        self.topic("avro-cases")
        written = []
        for schema, text, want in AVRO:
            number, said = self.write("avro-cases", schema, text)
            check("offset" in said if isinstance(want, bytes) else want in said.get("error", ""), f"{text} as {schema}: {said}")
            written += [framed(number, want)] if isinstance(want, bytes) else []
        same(written, self.stored("avro-cases"), "records")

    def generated_json(self):
        self.topic("verdicts")
        fits = 0
        for case in self.generated["json"]:
            for text, valid in case["values"]:
                said = self.write("verdicts", case["schema"], text, schemaType="JSON")[1]
                as_expected = "offset" in said if valid else "does not fit" in said.get("error", "")
                check(as_expected, f"{text} by {json.dumps(case['schema'])}: {said}")
                fits += valid
        check(0.2 < fits / (5 * len(self.generated["json"])) < 0.8, f"{fits} values fit")

    def json_schema(self):
        self.topic("json-cases")
        for schema, text, want in JSON:
            said = self.write("json-cases", schema, text, schemaType="JSON")[1]
            check(want in said.get("error", "") if want else "offset" in said, f"{text} by {schema}: {said}")
        (self.ctx.tmp / "never.json").write_text("false")
        for schema in ({"$ref": f"{self.registry.url}/never"}, {"$ref": f"file://{self.ctx.tmp}/never.json"}, {"pattern": "(?=a)"}):
            said = self.write("json-cases", schema, '"b"', schemaType="JSON")[1]
            check("is not checked" in said.get("warning", ""), f"{schema}: {said}")
        check("/never" not in self.registry.requests, "a $ref was fetched")

    def protobuf(self):
        number = self.topic("events", PROTO, schemaType="PROTOBUF")
        python = ("-X", "schema.registry.protobuf.indexes=python")
        for options, text in (((), b'{"tags":{"b":1,"a":2}}'), (("--message", "Event.Paid"), b'{"cents":7}'),
                              (("--message", "Event.Paid", *python), b'{"cents":7}')):  # fmt: skip
            self.cli.run("produce", "events", *self.url, *options, data=text)
        want = (b"\0\x0a\5\x0a\1a\x10\2\x0a\5\x0a\1b\x10\1", b"\4\0\0\x08\7", b"\4\0\2\x08\7")
        for message, text, reason in (("Event", b'{"paid":[{"cents":"x"}]}', "paid[0].cents"), ("Event", b'{"payd":[]}', "payd"),
                                      ("Event", b'{"paid":[{}]}', "cents"), ("Event", b"{'paid':[]}", "not valid JSON"),
                                      *(("Event", text, "") for text in (b"5", b"[]", b"null", b'"a"')),
                                      ("Gone", b"{}", "no message Gone"), ("google.protobuf.Empty", b"{}", "is imported")):  # fmt: skip
            said = self.cli.error("produce", "events", *self.url, "--message", message, data=text)
            check(reason in said, f"{text} as {message}: {said}")
        same([framed(number, data) for data in want], self.stored("events"), "records")

    def options(self):
        old, key = self.topic("points", POINT), self.registry.add('"string"', "points-key")
        new = self.registry.add(record("Point", x="int"), "points-value")
        setting = ("-X", f"schema.registry.url={self.registry.url}")
        said = self.cli.error("produce", "points", "--encode", *setting, "-K", "=", "-Z", data=b'a={"x":1}\r\n\nb=\nc={"y":1}\nd={"x":1}\n')
        check("line 4: cannot encode the value with points-value version 2: field y" in said and "2 records before" in said, said)
        self.cli.run("produce", "points", "--whole", "--schema-version", 1, *setting, data='\ufeff{"x": 1,\r\n "label": ""}\r\n'.encode())
        lines = b'{"value":{"x":2}}\n{"value":"{\\"x\\":3}"}\n{"value_decoded":{"x":4}}'
        self.cli.run("produce", "points", "--jsonl", *self.url, data=lines)
        check("--encode" in self.cli.error("produce", "points", *setting, data=b'{"x":1}\n'), "a script's plain text gets no advice")
        self.cli.run("produce", "points", *setting, "--yes", data=b'{"x":1}\n')
        values = [framed(new, b"\2"), None, framed(old, b"\2\0"), *(framed(new, bytes([n])) for n in (4, 6, 8)), b'{"x":1}']
        same(values, self.stored("points"), "values")
        same([framed(key, b"\2a"), framed(key, b"\2b"), None], self.stored("points", "key")[:3], "keys")

    def refusals(self):
        self.topic("bare")
        self.topic("ruled", POINT, ruleSet={"domainRules": [{"name": "hide", "kind": "TRANSFORM", "type": "ENCRYPT", "mode": "WRITEREAD"}]})
        for topic, options, reason in (("bare", self.url, "no subject bare-value"), ("bare", ["--encode"], "name one with --registry"),
                                       ("bare", [*self.url, "--subject", "gone"], "status 404"), ("ruled", self.url, "data rules"),
                                       ("bare", ["--registry", f"http://127.0.0.1:{free_port()}"], "schema registry:"),
                                       ("bare", [*self.url, "--subject", "points-value", "--message", "M"], "not Protobuf")):  # fmt: skip
            said = self.cli.error("produce", topic, *options, data=b'{"x":1,"label":""}\n')
            check(reason in said, f"{topic} {options}: {said}")
        check("data rules" in self.console.ask("produce", status=409, topic="ruled", value='{"x":1,"label":""}')["error"], "the console")
        self.console.ask("produce", topic="ruled", value="text", plain=True)
        same(([], [b"text"]), (self.stored("bare"), self.stored("ruled")), "records")


def run(ctx):
    if ctx.upstream or not have_decoder(ctx, "schema_encoding"):
        return
    with Registry() as registry:
        s = Scene(ctx, registry)
        for step in (s.as_serializers, s.generated_avro, s.avro, s.generated_json, s.json_schema, s.protobuf, s.options, s.refusals):
            ctx.results.run(f"schema_encoding/{step.__name__}", step, ctx.logs)
        s.broker.stop()
