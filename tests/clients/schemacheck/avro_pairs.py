"""Pairs of Avro schemas from a seed: a random schema, and the same after a few changes of the kinds that users make."""

import copy
import json

PRIMITIVES = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"]
SPACES = ["", "a", "a.b", "c"]
FIELDS = ["id", "name", "next", "size", "tags", "größe"]
SYMBOLS = ["A", "B", "C", "D"]
VALUES = [None, True, 0, -7, 2**40, 1.5, 0.001, 0.00012, 1e7, 123456.75, 100.0, -2.5e-30, "", "A", "é\n\"\x01\x7f😀", [], [1, 2.0], {},
          {"z": 1, "a": [None]}]


class Maker:
    def __init__(self, rng):
        self.rng, self.defined = rng, []

    def sometimes(self, chance):
        return self.rng.random() < chance

    def decorated(self, node):
        for key in ("doc", "zeta", "logicalType", "alpha"):
            if self.sometimes(0.08):
                node[key] = self.rng.choice(VALUES) if key.endswith("a") else self.rng.choice(["date", "a\ttext"])
        members = list(node.items())
        if self.sometimes(0.3):
            self.rng.shuffle(members)
        return dict(members)

    def named(self, kind, space):
        """Short names repeat across namespaces, since Avro matches by them. No full name does."""
        own = self.rng.choice(SPACES) if self.sometimes(0.4) else space
        name = self.rng.choice("RST") if own else "Plain"
        while f"{own}.{name}" in self.defined:
            name += "x"
        self.defined.append(f"{own}.{name}")
        if own and self.sometimes(0.3):
            return {"type": kind, "name": f"{own}.{name}"}, own
        return {"type": kind, "name": name} | ({"namespace": own} if own != space or self.sometimes(0.3) else {}), own

    def field(self, name, depth, space):
        node = {"name": name, "type": self.type(depth, space)}
        if self.sometimes(0.4):
            node["default"] = self.rng.choice([v for v in VALUES if not isinstance(v, str)])
            # Few of those fit. The strings are numbers: if the type becomes a float, Java parses no others, and we do.
            if self.sometimes(0.5) and node["type"] in PRIMITIVES:
                node["default"] = {"null": None, "boolean": True, "bytes": "0", "string": "1"}.get(node["type"], 7)
        if self.sometimes(0.05):
            node["order"] = self.rng.choice(["ascending", "descending", "IGNORE"])
        return self.decorated(node)

    def record(self, depth, space):
        node, own = self.named("record", space)
        node["fields"] = [self.field(name, depth - 1, own) for name in self.rng.sample(FIELDS, self.rng.randint(0, 4))]
        return self.decorated(node)

    def union(self, depth, space):
        branches, kinds = [], set()
        for _ in range(self.rng.randint(0, 4)):
            before = list(self.defined)
            branch = self.type(depth - 1, space, unions=False)
            kind = branch if isinstance(branch, str) else branch.get("name", branch["type"])
            if kind in kinds:
                self.defined = before
            else:
                branches.append(branch)
            kinds.add(kind)
        return branches

    def type(self, depth, space, unions=True):
        kind = self.rng.choice(["primitive", "primitive", "name", "enum", "fixed"] +
                               (["record", "record", "array", "map"] + ["union"] * 3 * unions) * (depth > 0))
        usable = [name.lstrip(".") for name in self.defined if name[0] != "." or not space]
        if kind == "name" and usable:
            return self.rng.choice(usable)
        if kind in ("record", "union"):
            return getattr(self, kind)(depth, space)
        if kind in ("array", "map"):
            return self.decorated({"type": kind, "items" if kind == "array" else "values": self.type(depth - 1, space)})
        if kind == "enum":
            return self.decorated(self.named(kind, space)[0] | {"symbols": self.rng.sample(SYMBOLS, self.rng.randint(1, 3))})
        if kind == "fixed":
            return self.decorated(self.named(kind, space)[0] | {"size": self.rng.randint(0, 2)})
        name = self.rng.choice(PRIMITIVES)
        return self.decorated({"type": name}) if self.sometimes(0.2) else name

    def change_field(self, fields):
        field, how = self.rng.choice(fields), self.rng.randrange(5)
        if how == 0:
            fields.remove(field)
        elif how == 1:
            field.pop("default", None)
        elif how == 2:
            field["aliases"] = [self.rng.choice([f for f in FIELDS if f != field["name"]])]
        else:
            if how == 3 and field["name"] in FIELDS:
                field["aliases"] = [field["name"]]
            field["name"] += "2"

    def change_named(self, node):
        kind, how = node["type"], self.rng.randrange(8)
        if how < 2:
            if how:
                node["aliases"] = [self.rng.choice(["", "", "a."]) + node["name"].split(".")[-1]]
            node["name"] += "New"
        # Inside a namespace, Java 1.11 and we find an enclosing record that has none. Java 1.12 does not.
        elif how == 2 and not (kind == "record" and node["name"].startswith("Plain")):
            node["namespace"] = self.rng.choice(SPACES[1:])
        elif kind == "fixed":
            node["size"] = self.rng.randint(0, 2)
        elif kind == "enum":
            node["symbols"] = self.rng.sample(SYMBOLS, self.rng.randint(1, 4))
            if how > 5:
                node["default"] = node["symbols"][0]
        elif node["fields"] and how > 4:
            self.change_field(node["fields"])
        else:
            node["fields"].append(self.field(f"added{len(node['fields'])}", 1, "new"))

    def changed(self, node):
        if isinstance(node, list):
            how = self.rng.randrange(4)
            if how == 0 and node:
                return self.rng.choice(node)
            missing = [p for p in PRIMITIVES if p not in node]
            return node[::-1] if how == 1 else node[:-1] if how == 2 else [*node, self.rng.choice(missing)]
        if isinstance(node, dict) and "name" in node and self.sometimes(0.9):
            self.change_named(node)
            return node
        return ["null", node] if self.sometimes(0.25) else self.rng.choice(PRIMITIVES[2:])


def places(holder, key):
    """Where types stand: (container, key)."""
    node = holder[key]
    yield holder, key
    if isinstance(node, list):
        inner = [(node, i) for i in range(len(node))]
    elif isinstance(node, dict):
        inner = [(node, k) for k in ("items", "values") if k in node] + [(f, "type") for f in node.get("fields", [])]
    else:
        inner = []
    for place in inner:
        yield from places(*place)


def pair(rng):
    """Texts of a reader and a writer. A change may leave one invalid."""
    maker = Maker(rng)
    old = maker.record(4, "") if maker.sometimes(0.8) else maker.type(3, "")
    new = [copy.deepcopy(old)]
    for _ in range(rng.choice([1, 1, 1, 2, 3])):
        holder, key = rng.choice(list(places(new, 0)))
        holder[key] = maker.changed(holder[key])
    texts = [json.dumps(s, ensure_ascii=maker.sometimes(0.5), indent=1 if maker.sometimes(0.1) else None) for s in (old, new[0])]
    return texts[::-1] if maker.sometimes(0.7) else texts
