"""Avro, Protobuf and JSON Schema records, and those of internal topics, in `sluice consume` and the console's API."""

import base64
import concurrent.futures
import json
import os
import pathlib
import shutil
import signal
import subprocess

from cases.cli import Cli
from cases.console import ALL
from lib import batch, drivers, logins, wire
from lib.console import Console, keep_up, served
from lib.registry import Registry, framed, have_decoder
from lib.results import check, same
from lib.wait import free_port, wait_until

# What py/serializers.py writes.
TEXT = 'Müller \0 "€" <b>\n😀'
PARIS = {"city": "Paris", "country": "FR", "since": "1969-12-31"}
AVRO = {"id": 2**63 - 1, "note": TEXT, "paid": True, "weight": 0.1, "ratio": 1 / 3, "raw": "/wA=", "to": PARIS, "via": [None, PARIS],
        "origin": "DE", "tags": {"a": ["23:59:58.007"], "": []}, "total": "-0.05", "price": "12345678901234567890123.4500",
        "again": "-128.0000", "at": "2026-02-28T01:02:03.456789Z", "before": "1969-12-31T23:59:59.999Z", "local": "2000-01-01T00:00:00.000",
        "token": "00000000-0000-0000-0000-000000000001", "next": {"n": -1, "next": {"n": 2, "next": None}}}  # fmt: skip
LINE = {"item": "hat", "sizes": [1.5, -2]}
ORDER = {"order_id": str(2**63 - 1), "note": TEXT, "to": {"city": "Paris"}, "lines": [LINE], "at": "1970-01-02T00:00:00.005Z",
         "total": {"currency_code": "EUR", "units": "3", "nanos": 0},
         "state": "PAID", "raw": "/wA=", "tags": {"a": True}, "zero": 0}  # fmt: skip
WRITTEN = {"avro": [AVRO, AVRO], "bytes": ["/wA=", "BGFi", "", "/wA="], "protobuf": [{"n": -7}, ORDER, LINE, LINE],
           "json": [{"id": 2**63 + 1, "note": TEXT, "to": {"city": "Paris"}}]}  # fmt: skip
# The serializer registers descriptors; Confluent's registry serves them as text.
PROTO_TEXTS = {
    "geo/address.proto": 'syntax = "proto3"; package geo; message Address { string city = 1; }',
    "protobuf-value": """syntax = "proto3"; package shop;
import "geo/address.proto"; import "google/protobuf/timestamp.proto"; import "google/type/money.proto"; import "confluent/meta.proto";
message First { sint32 n = 1 [(confluent.field_meta) = { doc: "an option" }]; }
message Order {
  message Line { string item = 1; repeated double sizes = 2; }
  int64 order_id = 1; string note = 2; geo.Address to = 3; repeated Line lines = 4; google.protobuf.Timestamp at = 5;
  google.type.Money total = 6; State state = 7; bytes raw = 8; map<string, bool> tags = 9; int32 zero = 10;
}
enum State { NEW = 0; PAID = 1; }
""",
}
POINT = {"type": "record", "name": "Point", "fields": [{"name": "x", "type": "int"}, {"name": "label", "type": "string"}]}
ENVIRONMENT = {"AWS_SECRET_ACCESS_KEY": "private-1", "KAFKA_SSL_KEY_PASSWORD": "private-2", "no_proxy": "127.0.0.1",
               "KAFKA_OPTS": "-Djavax.net.ssl.keyStorePassword=private-3 -Djavax.net.ssl.trustStorePassword='a b'"}  # fmt: skip


def record(name, **fields):
    return {"type": "record", "name": name, "fields": [{"name": k, "type": v} for k, v in fields.items()]}


class Scene:
    def __init__(self, ctx, registry):
        self.ctx, self.registry, self.console = ctx, registry, Console()
        self.broker = ctx.broker({"sluice.console.listener": self.console.address, "sluice.console.schema.registry.url": registry.url,
                                  "offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": 0,
                                  "sluice.console.anonymous": "write"},
                                 wrapper=["env", *(f"{k}={v}" for k, v in ENVIRONMENT.items())])  # fmt: skip
        keep_up(self.broker)
        self.cli = Cli(ctx, self.broker.bootstrap)

    def put(self, topic, *values):
        self.cli.run("topic", "create", topic)
        with wire.Connection(self.broker.host, self.broker.port, 60) as c:
            wait_until(lambda: not c.produce(topic, 0, batch.encode([(None, v) for v in values])).error, 60, f"records in {topic}")

    def rows(self, topic, *args):
        return self.cli.rows("consume", topic, "--to", "end", *args)

    def values(self, topic, *args):
        return [r.get("value_decoded", r.get("value_error")) for r in self.rows(topic, *args)]

    def page(self, topic, until=1, at=0, **more):
        return self.console.ask("records", topic=topic, parts=[{"partition": 0, "at": at, "until": until}], bytes=1 << 20, **more)

    def shown(self, topic, at=0):
        value = self.page(topic, at + 1, at)["records"][0]["value"]
        return json.loads(base64.b64decode(value["decoded"]["base64"])) if "decoded" in value else value["problem"]

    def decoders(self):
        tasks = pathlib.Path(f"/proc/{self.broker.proc.pid}/task")
        return [int(pid) for f in tasks.glob("*/children") for pid in f.read_text().split()]

    def unused(self):
        self.put("text", b"plain")
        same({"size": 5, "base64": "cGxhaW4="}, self.page("text")["records"][0]["value"], "a record without a schema")
        same(([], []), (self.decoders(), self.registry.requests), "processes and requests")
        maps = pathlib.Path(f"/proc/{self.broker.proc.pid}/maps").read_text()
        same([], [name for name in ("protobuf", "libcurl") if f"/lib{name.removeprefix('lib')}" in maps], "libraries")

    def serializers(self):
        drivers.install(self.ctx.deps, "serializers")
        self.cli.run("topic", "create", *WRITTEN)
        script = pathlib.Path(__file__).parents[1] / "py/serializers.py"
        done = subprocess.run([self.ctx.deps / "venv/bin/python3", "-P", script, self.broker.bootstrap, self.registry.url], check=False,
                              capture_output=True, text=True, env={**os.environ, "TZ": "UTC"}, timeout=300)  # fmt: skip
        same(0, done.returncode, done.stderr)
        for topic, values in WRITTEN.items():
            same(values, self.values(topic, "--registry", self.registry.url), f"{topic} in sluice consume")
            same(values, [self.shown(topic, i) for i in range(len(values))], f"{topic} in the console")
        for schema in self.registry.schemas:
            schema["schema"] = PROTO_TEXTS.get(schema["subject"], schema["schema"])
        self.registry.requests.clear()
        same(WRITTEN["protobuf"], self.values("protobuf", "--registry", self.registry.url), "by schemas as text")
        same(4, len(self.registry.requests), "requests for an id, a GUID and their reference")
        text = self.cli.text("consume", "avro", "-n", 1, "--registry", self.registry.url, "--grep", '"Paris"', "-f", "[%k,%v]")
        same(["order-1", AVRO], json.loads(text), "%k and %v")
        for query, found in (({"search": "MÜLLER"}, 2), ({"filter": "via.city = paris and total < 0 and key = order-1"}, 2),
                             ({"filter": f"id = {2**63 - 2}"}, 0)):  # fmt: skip
            same(found, len(self.page("avro", 2, **query)["records"]), f"records for {query}")

    def asked_for(self):
        """Scripts get the bytes, also with a client file that names a registry."""
        self.put("point", data := framed(self.registry.add(POINT), b"\2\2a"))
        setting = self.ctx.tmp / "client.properties"
        setting.write_text(f"schema.registry.url={self.registry.url}/\n")
        same(data + b"\n", self.cli.run("consume", "point", "-n", 1, "-X", setting)[0], "without --decode")
        row = self.rows("point", "-X", setting, "--decode")[0]
        same((data.decode(), {"x": 1, "label": "a"}), (row["value"], row["value_decoded"]), "bytes and JSON")
        check("no schema registry is configured" in self.values("point", "--decode")[0], "no reason without a registry")

    def secured(self):
        d = logins.certificates(self.ctx.tmp / "certificates")
        trust = {f"schema.registry.{k}": v for k, v in logins.stores(d).items()}
        with Registry(d / "broker.pem", "reader:se cret@1", self.registry.schemas) as r:
            user, inline = {"basic.auth.user.info": r.user}, r.url.replace("//", "//reader:se%20cret%401@")
            for url, settings, text in (
                (r.url, {**trust, **user}, '"label":"a"'),
                (f"http://127.0.0.1:{free_port()},{inline}", {"schema.registry.ssl.ca.location": d / "ca.crt"}, '"label":"a"'),
                (r.url, trust, "status 401"),
                (inline, {}, "schema.registry.ssl.truststore.location"),
                (f"http://reader:secret@127.0.0.1:{free_port()}", {}, "not decoded: schema registry:"),
            ):
                done = logins.sluice(self.ctx, self.broker.bootstrap, {**settings, "schema.registry.url": url}, "consume", "point",
                                     "-n", "1", "--decode")  # fmt: skip
                check(not done.returncode and text in done.stdout + done.stderr and "cret" not in done.stderr, f"{url} {settings}: {done}")

    def files(self):
        d = self.ctx.tmp / "schemas"
        (d / "geo").mkdir(parents=True)
        (d / "geo/address.proto").write_text(PROTO_TEXTS["geo/address.proto"])
        (d / "shop.proto").write_text("\ufeff" + PROTO_TEXTS["protobuf-value"], newline="\r\n")
        (d / "point.AVSC").write_text("\ufeff" + json.dumps(POINT, indent=2), newline="\r\n")
        (d / "broken.proto").write_text("\nmessage {")
        self.put("bare", b"\0\x0cabcdef", framed(99, b"\2\2a"), b"\x0a\x03hat\x78\x01")
        same([{"x": 0, "label": "abcdef"}, {"x": 1, "label": "a"}], self.values("bare", "--schema", d / "point.AVSC")[:2], "Avro")
        (d / "counted.avsc").write_text(json.dumps(record("R", data="bytes")))
        same({"data": "YWI="}, self.values("bytes", "--schema", d / "counted.avsc")[1], "bytes of a producer that writes their length")
        same(WRITTEN["protobuf"], self.values("protobuf", "--schema", d / "shop.proto"), "Protobuf")
        row = self.rows("bare", "--schema", d / "shop.proto:Order.Line")[2]
        check(row["value_decoded"] == {"item": "hat", "sizes": []} and "left out" in row["value_error"], f"an unknown field: {row}")
        for name, text in (("none.avsc", "No such file"), ("broken.proto", "line 2"), ("shop.proto:Nobody", "no message Nobody")):
            check(text in self.cli.error("consume", "bare", "--schema", d / name, status=2), f"no reason for {name}")

    def console_file(self):
        """`sluice console serve` with a file for one topic, beside the registry."""
        setting = self.ctx.tmp / "console.properties"
        setting.write_text(f"schema.file.bare.value={self.ctx.tmp}/schemas/point.AVSC\n")
        with served(self.cli.program, self.broker.bootstrap, "-X", setting, "--registry", self.registry.url) as alone:
            for topic, name in (("bare", "Avro, schema file"), ("point", f"Avro, schema {self.registry.add(POINT)}")):
                same(name, alone.ask("records", topic=topic, parts=ALL)["records"][0]["value"].get("format"), f"the format of {topic}")

    def bad(self):
        """Each is shown as bytes with its reason, and the good record after it is decoded."""
        add, point = self.registry.add, self.registry.add(POINT)
        link = add({"type": "record", "name": "L", "fields": [{"name": "next", "type": ["null", "L"]}]})
        proto = add('syntax = "proto3"; message M { string s = 1; }', schemaType="PROTOBUF")
        loop = add('"A"', "loop", references=[{"name": "A", "subject": "loop", "version": 1}])
        cases = [(framed(9999, b"x"), "status 404"), (b"\xff\xfe", "does not begin with a schema id"),
                 (framed(point, b"\2"), "not valid for its Avro"), (framed(point, b"\2\2ab"), "left over"),
                 (framed(point, b"\2\2\xff"), "not UTF-8"),
                 (framed(point, b"\2\xfe\xff\xff\xff\xff\x0f"), ""), (framed(point, b"\2\1"), ""),
                 (framed(add({"type": "enum", "name": "E", "symbols": ["A"]}), b"\x08"), "Avro"),
                 (framed(add("{"), b""), "invalid Avro schema"), (framed(loop, b""), "invalid Avro schema"),
                 (framed(link, b"\2" * 600 + b"\0"), "nested more than"), (framed(link, b"\2" * 500000), ""),
                 (framed(add('"int"', references=[{"name": "A", "subject": "gone", "version": 1}]), b"\0"), "subjects/gone"),
                 (framed(proto, b"\2\4"), "no message at"), (framed(proto, b"\xff"), "indexes"),
                 (framed(proto, b"\0\x0a\x7f"), "not a valid"),
                 (framed(add("message {", schemaType="PROTOBUF"), b"\0"), "invalid Protobuf schema"),
                 (framed(add("{}", schemaType="JSON"), b'{"a":'), "not valid JSON"),
                 (framed(add("x", schemaType="XML"), b""), "XML")]  # fmt: skip
        if self.ctx.long:  # 2^40 nulls: the limit on the size of the JSON ends it
            cases.append((framed(add({"type": "array", "items": "null"}), b"\x80\x80\x80\x80\x80\x40"), ""))
        self.put("bad", *(v for data, _ in cases for v in (data, framed(point, b"\2\2a"))))
        rows = self.rows("bad", "--registry", self.registry.url)
        for i, (data, reason) in enumerate(cases):
            row = rows[2 * i]
            same(data, row["value"].encode() if "value" in row else base64.b64decode(row["value_base64"]), f"the bytes of case {i}")
            for said in (row.get("value_decoded", row.get("value_error")), self.shown("bad", 2 * i)):
                check(isinstance(said, str) and said and reason in said, f"case {i}: {said}")
            same([{"x": 1, "label": "a"}] * 2, [rows[2 * i + 1].get("value_decoded"), self.shown("bad", 2 * i + 1)], f"after case {i}")
        same(1, self.page("bad", 2, filter="x = 1")["unread"], "records that a filter could not read")

    def shapes(self):
        """Avro schemas as other writers make them."""
        add = self.registry.add
        add({**POINT, "namespace": "a.b"}, "point")
        reference = [{"name": "a.b.Point", "subject": "point", "version": 1}]
        cases = [(add(["null", "a.b.Point"], references=reference), b"\2\2\2a", {"x": 1, "label": "a"}),
                 (add('"a.b.Point"', references=reference), b"\2\0", {"x": 1, "label": ""}),
                 (add({**POINT, "namespace": "", "doc": "ü", "aliases": ["P"]}), b"\1\0", {"x": -1, "label": ""}),
                 (add({**POINT, "fields": []}), b"", {}), (add({"type": "string", "avro.java.string": "String"}), b"\2a", "a"),
                 (add({"type": "array", "items": "bytes"}), b"\1\2\0\0", [""]), (add('"double"'), bytes(6) + b"\xf8\x7f", "NaN"),
                 (add({"type": "long", "logicalType": "unknown"}), b"\4", 2)]  # fmt: skip
        self.put("shapes", *(framed(number, data) for number, data, _ in cases))
        same([value for *_, value in cases], self.values("shapes", "--registry", self.registry.url), "values")
        wide = add({"type": "array", "items": {"type": "enum", "name": "E", "symbols": ["n" * 1000]}})
        self.put("wide", framed(wide, b"\x90\x4e" + bytes(5001)))
        same("its JSON is larger than 4 MiB", self.shown("wide"), "5,000 names of 1,000 letters in the console")

    def expect(self, topic, cases):
        """Each case is a record and its JSON."""
        self.put(topic, *(data for data, _ in cases))
        same([value for _, value in cases], self.values(topic, "--registry", self.registry.url), f"{topic} in sluice consume")
        same([value for _, value in cases], [self.shown(topic, i) for i in range(len(cases))], f"{topic} in the console")

    def nested_messages(self):
        """Java's index of a message does not count map fields, and Python's does. A record is never shown as the other one's type."""
        events = "message Created { string by = 1; } message Cancelled { string reason = 1; } message Paid { int32 cents = 1; }"
        entry = "repeated TagsEntry tags = 1; message TagsEntry { option map_entry = true; string key = 1; string value = 2; }"
        short, spelled = (self.registry.add(f'syntax = "proto3"; package p; message Event {{ {tags} {events} }}', schemaType="PROTOBUF")
                          for tags in ("map<string, string> tags = 1;", entry))  # fmt: skip
        lacking = self.registry.add("""syntax = "proto3"; import "gone.proto"; package p; message Event { map<string, string> tags = 1;
            message Created { string by = 1; } message Cancelled { gone.Why why = 1; } }""", schemaType="PROTOBUF")  # fmt: skip
        text, number, none = b"\x0a\1x", b"\x08\7", "the Protobuf schema has no message at the record's index"
        two = ("its message index means p.Event.Cancelled to Java's serializer and p.Event.Created to Python's: "
               "set schema.registry.protobuf.indexes to java or python")  # fmt: skip
        cases = [(short, 0, text, {"by": "x"}), (short, 1, text, two), (short, 2, number, {"cents": 7}),
                 (short, 2, text, {"reason": "x"}), (short, 3, number, {"cents": 7}), (lacking, 1, b"\x0a\0", two),
                 (short, 1, number, "not a valid Protobuf message p.Event.Cancelled or p.Event.Created"),
                 (spelled, 1, text, {"by": "x"}), (spelled, 2, text, {"reason": "x"}), (spelled, 0, text, none)]  # fmt: skip
        self.expect("nested", [(framed(schema, bytes([4, 0, 2 * index]) + data), value) for schema, index, data, value in cases])
        setting = ["--registry", self.registry.url, "-X"]
        for writer, want in (("java", [{"by": "x"}, {"reason": "x"}]), ("Python", [none, {"by": "x"}])):
            same(want, self.values("nested", *setting, f"schema.registry.protobuf.indexes={writer}")[:2], f"records of {writer}")
        said = self.cli.error("consume", "nested", *setting, "schema.registry.protobuf.indexes=go", status=2)
        check("must be java or python" in said, said)

    def plain_text(self):
        """Text is not written unasked where consumers expect a schema, also if no record shows that."""
        self.cli.run("topic", "create", "announced", "keyed", "free", "uneven", "-p", 2)
        for subject in ("announced-value", "keyed-key"):
            self.registry.add(POINT, subject)
        self.cli.run("produce", "uneven", "-p", 1, "--whole", data=framed(7, b"\2"))
        for topic, key, expected in (("announced", None, "values"), ("keyed", "k", "keys"), ("keyed", None, None), ("free", "k", None),
                                     ("uneven", None, "values")):  # fmt: skip
            got = self.console.ask("produce", status=409 if expected else 200, topic=topic, partition=0, key=key, value="{}")
            check(not expected or f"The {expected} of this topic" in str(got), f"{topic} in the console: {got}")
            options = ["-p", 0, "-X", f"schema.registry.url={self.registry.url}", *(["-k", key] if key else [])]
            said = self.cli.run("produce", topic, *options, data=b"{}\n", status=int(topic != "uneven" and bool(expected)))[1]
            check(f"the {expected} in topic {topic}" in said if expected else not said, f"{topic} in sluice produce: {said}")

    def contexts(self):
        """One id, and one subject of a reference, mean different schemas in two contexts."""
        r, reference = self.registry, [{"name": "Inner", "subject": "inner", "version": 1}]
        r.add(record("Inner", user_id="int"), "inner")
        number = r.add(record("Login", login="Inner"), "logins-value", references=reference)
        r.linked += [{"subject": ":.eu:inner", "version": 1, "schema": json.dumps(record("Inner", cents="int"))},
                     {"subject": ":.eu:payments-value", "version": 1, "id": number, "references": reference,
                      "schema": json.dumps(record("Payment", payment="Inner"))}]  # fmt: skip
        self.expect("logins", [(framed(number, b"\xc8\1"), {"login": {"user_id": 100}})])
        self.expect("payments", [(framed(number, b"\xc8\1"), {"payment": {"cents": 100}})])
        r.strict = True
        try:
            self.expect("by-record-name", [(framed(number, b"\2"), {"login": {"user_id": 1}})])
        finally:
            r.strict = False

    def avro_texts(self):
        """Comments, unusual names and defaults, and names that are the same but for their namespace."""
        price = {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 5, "scale": 2}, "default": "\0"}
        units = {"type": "enum", "name": "Maß", "symbols": ["µm", "1-inch"]}
        twins = record("a.Top", one=record("Item", x="int"), two=record("b.Item", y="int", next=["null", "Item"]), three="Item")
        commented = "/* Licence: http://a */\n// more\n" + json.dumps(record("R", **{"/*a*/ //": "int"})) + " // end"
        cases = [({**POINT, "doc": "\0", "fields": [price]}, b"\2\x7b", {"price": "1.23"}),
                 (record("my-db.größen.Maße", größe="int", unit=units, again="Maß"), b"\2\2\0",
                  {"größe": 1, "unit": "1-inch", "again": "µm"}),
                 (twins, b"\2\4\2\6\0\x08", {"one": {"x": 1}, "two": {"y": 2, "next": {"y": 3, "next": None}}, "three": {"x": 4}}),
                 ({**record("Failed", code="int"), "type": "error"}, b"\2", {"code": 1}), (commented, b"\2", {"/*a*/ //": 1}),
                 (record("R", straße="Straße"), b"", "invalid Avro schema: the type Straße is not defined, here or in a reference"),
                 ({**POINT, "fields": [{"name": "straße"}]}, b"",
                  "invalid Avro schema: the field straße of Point has no type")]  # fmt: skip
        self.expect("texts", [(framed(self.registry.add(schema), data), value) for schema, data, value in cases])
        for name in ("licensed.avsc", "licensed.json"):
            (self.ctx.tmp / name).write_text(commented)
            same({"/*a*/ //": 1}, self.values("texts", "--schema", self.ctx.tmp / name)[4], name)

    def google_types(self):
        drivers.install(self.ctx.deps, "serializers")
        script = pathlib.Path(__file__).parents[1] / "py/google_types.py"
        made = json.loads(subprocess.check_output([self.ctx.deps / "venv/bin/python3", "-P", script, "1"], timeout=300))
        number = self.registry.add(made["schema"], schemaType="PROTOBUF")
        self.expect("google", [(framed(number, b"\0" + base64.b64decode(made["data"])), made["json"])])

    def missing_import(self):
        number = self.registry.add("""syntax = "proto3"; import "gone.proto"; message M { gone.A a = 1; repeated gone.A list = 2;
            map<string, gone.A> by_name = 3; oneof lost { gone.A b = 4; } oneof kept { gone.A c = 5; int32 n = 6; } }""",
                                   schemaType="PROTOBUF")  # fmt: skip
        self.expect("import", [(framed(number, b"\0\x0a\2\x08\1\x12\0\x1a\5\x0a\1k\x12\0\x22\0\x30\7"), {"n": 7})])
        check("left out" in self.rows("import", "--registry", self.registry.url)[0]["value_error"], "no warning of the fields")

    def environment(self):
        self.shown("point")
        (pid,) = self.decoders()
        given = pathlib.Path(f"/proc/{pid}/environ").read_text().split("\0")
        same([], [v.split("=")[0] for v in given if "private" in v or v.startswith(("HOME=", "SLUICE_"))], "variables of the broker")
        check("no_proxy=127.0.0.1" in given, "it lacks the proxy settings")
        check('KAFKA_OPTS= -Djavax.net.ssl.trustStorePassword="a b"' in given, "it lacks the password of Java's truststore")

    def process(self):
        (pid,) = self.decoders()
        proc = pathlib.Path(f"/proc/{pid}")
        files = [os.readlink(f) for f in (proc / "fd").iterdir()]
        same([], [f for f in files if str(self.broker.data) in f or "io_uring" in f], "files of the broker that it holds")
        check(str(256 << 20) in (proc / "limits").read_text(), "it has no memory limit")
        os.kill(pid, signal.SIGKILL)

        def has_ended():
            try:
                return ") Z " in (proc / "stat").read_text()
            except (FileNotFoundError, ProcessLookupError):  # the broker has already reaped it
                return True

        wait_until(has_ended, 60, "its end")
        self.registry.responds.clear()
        asked = len(self.registry.requests)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = pool.submit(self.shown, "point")
            wait_until(lambda: len(self.registry.requests) > asked, 60, "a request of the next process")
            self.console.ask("session")
            self.registry.responds.set()
            got = waiting.result()
        check(got == {"x": 1, "label": "a"} or "schema registry:" in got, f"after a restart: {got}")  # a slow machine may reach its timeout

    def not_installed(self):
        alone = Cli(self.ctx, self.broker.bootstrap)
        alone.program, alone.env["PATH"] = shutil.copy(self.cli.program, self.ctx.tmp), str(self.ctx.tmp)
        out, said = alone.run("consume", "point", "-n", 1, "--registry", self.registry.url)
        check(out.endswith(b"\2\2a\n") and "sluice-decode is not installed" in said, f"{out} {said}")

    def internal(self):
        self.cli.run("consume", "text", "-g", "readers", "-n", 1)
        rows = self.rows("__consumer_offsets", "--decode")
        commit = next(r for r in rows if r["key_decoded"]["name"] == "OffsetCommitKey")
        same({"group": "readers", "topic": "text", "partition": 0}, commit["key_decoded"]["data"], "the key of a commit")
        same(1, commit["value_decoded"]["data"]["offset"], "its offset")
        same([], [r for r in rows if "key_error" in r or "value_error" in r], "records that are not decoded")
        found = self.page("__consumer_offsets", len(rows), filter="key.data.topic = text")["records"]
        same(commit["offset"], found[0]["offset"], "the commit in the console")


def run(ctx):
    if ctx.upstream or not have_decoder(ctx, "schemas"):
        return
    with Registry() as registry:
        s = Scene(ctx, registry)
        good = (s.unused, s.serializers, s.asked_for, s.secured, s.files, s.internal, *(s.console_file, s.shapes) * ctx.long)
        others = (s.nested_messages, s.contexts, s.avro_texts, s.google_types, s.missing_import, s.plain_text, s.environment)
        for step in (*good, *others, s.bad, s.process, s.not_installed):
            ctx.results.run(f"schemas/{step.__name__}", step, ctx.logs)
        s.broker.stop()
