"""Generates schemas, with rewritings that leave them equal and with changes of their meaning."""

import collections
import json
import random

from .schema_registry import record

RULES = """syntax = "proto2"; package lab; import "google/protobuf/descriptor.proto";
message Rule { optional int32 min = 1; optional double max = 2; repeated string in = 3; optional Rule each = 4; }
extend google.protobuf.FieldOptions { optional Rule rule = 5000; }"""
# By format: the subjects that its schemas refer to, with the texts of their versions.
IMPORTS = {
    "AVRO": {name: [record("a", "b", name=name), record("a", name=name)] for name in ("Zip", "Area")},
    "PROTOBUF": {"za.proto": [RULES, RULES + "message More {}"], "ab.proto": ["message A {}", "message A { optional bool b = 1; }"]},
    "JSON": {name: ['{"type":"integer"}', '{"type":"number"}'] for name in ("z.json", "a.json")},
}
# By format: each rewriting, and whether it is equal without normalization too.
REWRITINGS = {
    "AVRO": {"inlined": True, "references": False, "doc": False, "error": False, "aliases": False},
    "PROTOBUF": dict.fromkeys(("references", "enum", "braces", "members", "extend", "full names"), False),
    "JSON": {"numbers": True, "references": False, "keys": False},
}


class Writer:
    """Writes the schema of a seed. `change` is one of the `places` that a writer without it has found."""

    def __init__(self, kind, seed, rewritings=(), change=None):
        self.rng, self.spelling = random.Random(seed), random.Random(f"{seed}{rewritings}")
        self.rewritings, self.change, self.places, self.names = rewritings, change, collections.Counter(), 0
        self.versions = {name: self.either("version", 1, 2) for name in IMPORTS[kind]}
        references = [{"name": name, "subject": name, "version": version} for name, version in self.versions.items()]
        self.request = {"schemaType": kind, "references": [] if "inlined" in rewritings else self.ordered("references", references),
                        "schema": {"AVRO": self.avro, "PROTOBUF": self.protobuf, "JSON": self.json}[kind]()}  # fmt: skip

    def either(self, what, usual, changed):
        self.places[what] += 1
        return changed if self.change == (what, self.places[what]) else usual

    def pick(self, what, choices):
        return self.either(what, *self.rng.sample(choices, 2))

    def sequence(self, what, items):
        """A list whose order has a meaning."""
        return self.either(what, items, items[1:] + items[:1])

    def ordered(self, rewriting, items):
        """A list that the rewriting puts into another order."""
        other = list(items)
        while rewriting in self.rewritings and other == items:
            self.spelling.shuffle(other)
        return other

    def name(self):
        self.names += 1
        return f"{self.rng.choice('AMZ')}{self.names}{self.either('name', '', 'x')}"

    def several(self, make):
        return [make() for _ in range(self.rng.randint(2, 3))]

    def avro_field(self, depth):
        field, kind = {"name": self.name()}, self.rng.randrange(5 if depth else 3)
        if kind == 0:
            field |= {"type": self.pick("type", ["int", "long", "double"]), "default": self.pick("default", range(-3, 3))}
        elif kind == 1:
            field["type"] = {"type": "enum", "name": self.name(), "symbols": self.sequence("symbols", self.several(self.name))}
        elif kind == 2:
            logical = {"type": "long", "logicalType": self.pick("unit", ["timestamp-millis", "timestamp-micros"])}
            field["type"] = self.sequence("branches", ["null", logical])
        else:
            inner = self.avro_record(depth - 1)
            field["type"] = self.pick("container", [inner, {"type": "array", "items": inner}, {"type": "map", "values": inner}])
        return field | self.avro_notes()

    def avro_notes(self):
        doc = self.either("doc", {"doc": ""} if "doc" in self.rewritings else {}, {"doc": " "})
        return doc | {"aliases": self.ordered("aliases", self.several(self.name))}

    def avro_record(self, depth):
        fields = self.sequence("fields", self.several(lambda: self.avro_field(depth)))
        return {"type": "error" if "error" in self.rewritings else "record", "name": self.name(), "fields": fields} | self.avro_notes()

    def avro(self):
        top = self.avro_record(2) | {"namespace": self.pick("namespace", ["", "a", "a.b"])}
        for name, version in self.versions.items():
            first = json.loads(IMPORTS["AVRO"][name][version - 1]) | {"namespace": ""} if "inlined" in self.rewritings else name
            top["fields"] += [{"name": self.name(), "type": used} for used in (first, ["null", name])]
        return json.dumps(top)

    def rule(self, depth):
        """An option's value in braces, and as paths."""
        low, high = self.pick("option", range(-3, 3)), self.pick("option", [-1.5, 0, 2, 1e30, 0.1])
        listed = self.sequence("option list", self.several(self.name))
        members = [(f"min: {low}", [f".min = {low}"]), (f"max: {float(high)}", [f".max = {high}"]),
                   (f"in: {listed}", [f'.in = "{item}"' for item in listed])]  # fmt: skip
        if depth:
            braces, paths = self.rule(depth - 1)
            members.append((f"each {braces}", [f".each{path}" for path in paths]))
        members = self.ordered("members", members)
        return "{" + ", ".join(text for text, _ in members) + "}", [path for _, paths in members for path in paths]

    def protobuf_field(self, number, option=None):
        option = option or self.pick("option name", ["rule", "undeclared"])
        option = "(lab.rule)" if option == "rule" and "full names" in self.rewritings else f"({option})"
        braces, paths = self.rule(self.rng.randrange(2))
        options = f"{option} = {braces}" if "braces" in self.rewritings else ", ".join(option + path for path in paths)
        label, kind = self.pick("label", ["optional", "repeated"]), self.pick("type", ["int32", "int64", "string", "A"])
        return f"{label} {kind} {self.name()} = {self.either('number', number, number + 50)} [{options}];"

    def protobuf_message(self, name):
        numbers = self.sequence("enum numbers", [0, *self.rng.sample([-1, 1, 2, 10], self.rng.randint(1, 3))])
        values = " ".join(self.ordered("enum", [f"{self.name()} = {number};" for number in numbers]))
        fields = " ".join(self.protobuf_field(number) for number in self.rng.sample(range(1, 20), self.rng.randint(0, 2)))
        return f"message {name} {{ {fields} enum {self.name()} {{ {values} }} extensions 100 to 200; }}"

    def protobuf(self):
        imports = self.ordered("references", [f'import "{name}";' for name in self.versions])
        messages = self.sequence("messages", [self.protobuf_message(name) for name in "PQ"])
        one, two, three = (self.protobuf_field(number, "rule") for number in self.rng.sample(range(100, 120), 3))
        other = (self.either("extendee", "Q", "P"), two)
        blocks = [("P", one + three), other] if "extend" in self.rewritings else [("P", one), other, ("P", three)]
        return "\n".join(["package lab.shop;", *imports, *messages, *(f"extend {name} {{ {fields} }}" for name, fields in blocks)])

    def number(self):
        digits = self.rng.randint(1, 10 ** self.rng.choice([1, 3, 25])) + self.either("last digit", 0, 1)
        sign, exponent = self.pick("sign", ["", "-"]), self.pick("exponent", [-400, -6, -1, 0, 1, 37, 400])
        padded = str(digits).zfill(1 - exponent)
        plain = f"{padded[:exponent]}.{padded[exponent:]}" if exponent < 0 else str(digits * 10**exponent)
        others = [plain, f"{digits}E{exponent:+}", f"0.{digits}e{exponent + len(str(digits))}"]
        return sign + (self.spelling.choice(others) if "numbers" in self.rewritings else f"{digits}e{exponent}")

    def json_object(self, members):
        return "{" + ",".join(self.ordered("keys", [f'"{name}":{value}' for name, value in members])) + "}"

    def json(self, depth=2):
        members = [(self.pick("keyword", ["minimum", "maximum", "const"]), self.number()),
                   ("default", self.pick("string", ['"1e2"', '"100"', "100"]))]  # fmt: skip
        kind = self.rng.randrange(3 if depth else 1)
        if kind == 0:
            members.append(("not", json.dumps({"$ref": self.pick("target", list(self.versions))})))
        elif kind == 1:
            members.append(("properties", self.json_object(self.several(lambda: (self.name(), self.json(depth - 1))))))
        else:
            members.append(("items", "[" + ",".join(self.sequence("tuple", ["true", self.json(depth - 1)])) + "]"))
        return self.json_object(members)
