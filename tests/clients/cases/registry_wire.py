"""The Protobuf text that the registry serves, as read by protoc and by Wire, the parser of Java's clients. For Sluice only."""

import base64
import difflib
import json
import os
import re
import subprocess

from cases.cli import Cli
from cases.registry_equal import NORMALIZE, PROTOBUF, guid_of, to
from cases.registry_topic import version
from lib import drivers, mirror
from lib.proto_options import RULES, Drawing
from lib.registry import have_decoder
from lib.results import check, require, same
from lib.schema_registry import TOPIC, broker_with_registry, served, stored

# A field's options: as registered, as 0.3.0 stored them, and as they are served.
RELEASED = [
    ("(span) = {low: -5}", "(span) = { low: - 5 }", "(span) = { low: -5 }"),
    ("(span) = {[a.b]: [-inf, -.5]}", "(span) = { [ a . b ]: [ - inf, - .5 ] }", "(span) = { [ a.b ]: [ -inf, -.5 ] }"),
    ("default = 1e20, (high) = -2e30", "default = 1e+20, (high) = -2e+30", "default = 1e20, (high) = -2e30"),
    ("(span) = {a [<b: 1e+5>]}", "(span) = { a [ < b: 1e+5 > ] }", "(span) = { a: [ { b: 1e5 } ] }"),
]


def with_options(options):
    return f'syntax = "proto2";\n\nmessage M {{\n  optional double a = 1 [{options}];\n}}\n'


def check_served(api, number, original, old, text):
    subject, guid = f"old{number}", guid_of(old)
    by_id, by_version = f"/schemas/ids/{number}", f"/subjects/{subject}/versions/1"
    found = [*map(api.get, (by_id, by_version, f"/schemas/guids/{guid}")), *api.get(f"/schemas?subjectPrefix={subject}")]
    for asked in (original, old, text):
        for tail in ("", NORMALIZE, "/versions", "/versions" + NORMALIZE):
            found.append(api.call("POST", f"/subjects/{subject}{tail}", {"schema": asked, **PROTOBUF}))
    for got in found:
        same((text, number, guid, 1), (got["schema"], got.get("id", number), got["guid"], got["version"]), original)
    for path in (by_id, by_version):
        same((200, text), api.send("GET", f"{path}/schema"), path)


def released(ctx, broker):
    rows = [(number, *map(with_options, row)) for number, row in enumerate(RELEASED, 1)]
    escaped = (9, *map(with_options, (r'(unit) = "\302\260"', '(unit) = "°"', '(unit) = "°"')))
    mirror.create(broker, "old", configs={"cleanup.policy": "compact"})
    mirror.send(broker, "old", [version(f"old{n}", 1, n, old, guid=guid_of(old), **PROTOBUF) for n, _, old, _ in (*rows, escaped)])
    cli, node = Cli(ctx, broker.bootstrap), ("-b", broker.bootstrap, "--topic")
    cli.run("registry", "take-over", "--topic", "old")
    with served(ctx, *node, "old") as api, served(ctx, *node, "copy") as copy:
        cli.run("registry", "copy", f"http://{api.address}", "--registry", f"http://{copy.address}")
        for row in (*rows, escaped):
            check_served(api, *row)
            check_served(copy, *row)
        for number, original, old, _ in rows:
            same(number, api.register(f"other{number}", original, **PROTOBUF), "its id in another subject")
            copy.register(f"other{number}", old, id=number, version=1, **PROTOBUF)  # as from an export of 0.3.0
        twin = {"subject": "twin", "version": 1, "id": 20, "guid": guid_of("twin"), "schema": rows[0][3], **PROTOBUF}
        said = cli.run("registry", "import", "-", "--registry", f"http://{copy.address}", data=json.dumps(twin).encode())[1]
        check(twin["guid"] in str(said), f"no warning of a GUID that is lost: {said}")


def new_text(broker, api):
    """Older nodes, and another registry that gets the topic, serve the record's text."""
    for i, (original, _, options) in enumerate(RELEASED):
        got, text = api.get(f"/schemas/ids/{api.register(f'new{i}', with_options(original), **PROTOBUF)}"), with_options(options)
        same((text, guid_of(text), text), (got["schema"], got["guid"], json.loads(stored(broker, TOPIC)[-1][1])["schema"]), original)


def number_of(word):
    """Wire keeps a number as it is spelled."""
    if re.fullmatch(r"-?(\d+|0[xX]\w+)", word):
        return int(word, 8 if re.match(r"-?0\d", word) else 0)
    return word if "nan" in word else float(word)


def by_value(element):
    if element.get("kind") == "ENUM" and re.match(r"\.\d", element["value"]):  # Wire judges by the first character
        element["kind"] = "NUMBER"
    if element.get("kind") == "NUMBER":
        element["value"] = number_of(element["value"])
    if element.get("defaultValue") and element["type"] not in ("string", "bytes", "bool"):
        element["defaultValue"] = (number_of if "int" in element["type"] else float)(element["defaultValue"])
    element.get("options", []).sort(key=path_of)  # the values of one option keep their order
    return element


def path_of(option):
    return [option["name"], *(path_of(option["value"]) if option["kind"] == "OPTION" else [])]


def output_of(*command, data=b"", cwd=None):
    done = subprocess.run(command, input=data, cwd=cwd, capture_output=True, check=False, timeout=600)
    check(done.returncode == 0, done.stderr.decode(errors="replace")[-3000:])
    return done.stdout


def read_by_wire(ctx, texts):
    """Maps each text to its tree, or to the error as a string."""
    lines = output_of("java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", f"{ctx.deps}/wire:{ctx.deps}/wire/*",
                      "WireOracle", data=b"\n".join(base64.b64encode(text.encode()) for text in texts)).splitlines()  # fmt: skip
    return {text: json.loads(line, object_hook=by_value) for text, line in zip(texts, lines, strict=True)}


def read_by_protoc(ctx, texts):
    """The lines of their descriptors, with all options decoded."""
    names = [f"{i}.proto" for i in range(len(texts))]
    for name, text in zip(["rules.proto", *names], [RULES, *texts], strict=True):
        (ctx.tmp / name).write_bytes(text.encode())
    output_of("protoc", "-oset", *names, cwd=ctx.tmp)
    decoded = output_of("protoc", "--decode=google.protobuf.FileDescriptorSet", "rules.proto", data=(ctx.tmp / "set").read_bytes(),
                        cwd=ctx.tmp)  # fmt: skip
    return [file.splitlines() for file in decoded.decode().split("\nfile {")]


def same_lines(wanted, got, what):
    if wanted != got:
        check(False, "\n".join([what, *difflib.unified_diff(wanted, got, lineterm="")]))


def generated(ctx, api):
    require("protobuf-compiler")
    drivers.install(ctx.deps, "wire")
    first, more = int(os.environ.get("SLUICE_TEST_SEED", "1")), {**PROTOBUF, "references": to("rules.proto")}
    drawings = [Drawing(seed) for seed in range(first, first + (500 if ctx.long else 16))]
    api.register("rules.proto", RULES, **PROTOBUF)

    def passed(subject, text, query=""):
        number = api.register(subject, text, query=query, **more)
        got = api.get(f"/schemas/ids/{number}")["schema"]
        for asked in (text, got + "\n"):
            same(number, api.look_up(subject, asked, query=query, **more)["id"], f"the id in {subject}")
        return got

    originals = [d.text for d in drawings]
    plain = [passed(f"plain{d.seed}", d.text) for d in drawings]
    normalized = [passed(f"normalized{d.seed}", d.text, NORMALIZE) for d in drawings]
    compiled = [passed(f"compiled{d.seed}", api.get(f"/subjects/plain{d.seed}/versions/1?format=serialized")["schema"]) for d in drawings]
    trees, descriptors = read_by_wire(ctx, originals + plain + normalized + compiled), read_by_protoc(ctx, originals)
    for text in [d.text for d in drawings if not d.loose] + plain + normalized + compiled:
        check(isinstance(trees[text], dict), f"Wire refuses\n{text}\n{trees[text]}")
    for texts in (plain, normalized):
        for d, text, wanted, got in zip(drawings, texts, descriptors, read_by_protoc(ctx, texts), strict=True):
            same_lines(wanted, got, f"protoc's values for seed {d.seed}")
            if not d.loose and trees[d.text] != trees[text]:
                same_lines(*(json.dumps(trees[t], indent=1).splitlines() for t in (d.text, text)), f"Wire's values for seed {d.seed}")


def run(ctx):
    if ctx.upstream or not have_decoder(ctx, "registry_wire"):
        return
    broker, api = broker_with_registry(ctx)
    ctx.results.run("registry_wire/new_text", lambda: new_text(broker, api), ctx.logs)
    ctx.results.run("registry_wire/released", lambda: released(ctx, broker), ctx.logs)
    ctx.results.run("registry_wire/generated", lambda: generated(ctx, api), ctx.logs)
    broker.stop()
