"""JSON Schema against Python's validator: where we say compatible, it must find no value that only the writer accepts.

The schemas leave out what docs/internals/schemas.md lists as accepted without proof.
"""

import copy
import random

import jsonschema
from checker import JSON, schema
from lib.results import check, same

TYPES = ["null", "boolean", "integer", "number", "string", "array", "object"]
NAMES = ["a", "b", "x1"]
SCALARS = [None, True, False, -1, 0, 1, 2, 3, 6, 0.5, 2.5, "", "a", "b", "ab", "bab"]
VALUES = [*SCALARS, [], {}, [1], [1, 1], ["a", 1], [1, "a", None], [[], 0.5], {"a": {"a": 1}}, {"a": {"b": "a"}, "b": []},
          *({name: v} for name in [*NAMES, "x2", "other"] for v in (1, "a", None, 2.5)), {"a": 1, "b": "a"}, {"a": "a", "b": 1, "x1": 1}]
DRAFTS = {"7": jsonschema.Draft7Validator, "2020": jsonschema.Draft202012Validator}


def keyword(rng, depth, draft):
    def inner():
        return subschema(rng, depth - 1, draft)

    def below():
        return {"$ref": "#"} if rng.random() < 0.1 else inner()

    def some(of):
        return rng.sample(of, rng.randint(1, 2))

    makers = {"type": lambda: rng.choice([rng.choice(TYPES), some(TYPES)]), "enum": lambda: some(VALUES) + some(SCALARS),
              "const": lambda: rng.choice(VALUES), "multipleOf": lambda: rng.choice([0.5, 1, 2, 3]),
              "pattern": lambda: rng.choice(["^a", "b$"]), "uniqueItems": lambda: rng.random() < 0.7, "required": lambda: some(NAMES),
              "dependencies" if draft == "7" else "dependentRequired": lambda: {rng.choice(NAMES): some(NAMES)}}
    for name in ("minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"):
        makers[name] = lambda: rng.choice([0, 0.5, 1, 2, 3])
    for name in ("minLength", "maxLength", "minItems", "maxItems", "minProperties", "maxProperties"):
        makers[name] = lambda: rng.randint(0, 2)
    likely = ["type"] * 8
    if depth:
        makers |= dict.fromkeys(("items", "additionalProperties", "contains"), below)
        makers |= dict.fromkeys(("not", "if", "then", "else", "propertyNames"), inner)
        makers |= dict.fromkeys(("allOf", "anyOf"), lambda: [inner(), inner()])
        makers |= {"properties": lambda: {name: below() for name in some(NAMES)}, "patternProperties": lambda: {"^x": below()},
                   "dependencies" if draft == "7" else "dependentSchemas": lambda: {rng.choice(NAMES): inner()}}
        makers |= {"additionalItems": below} if draft == "7" else {"prefixItems": lambda: [below()], "unevaluatedProperties": lambda: False}
        likely += ["properties", "additionalProperties", "anyOf", "allOf"] * 3
    name = rng.choice([*makers, *likely])
    return name, [below(), below()] if name == "items" and draft == "7" and rng.random() < 0.5 else makers[name]()


def subschema(rng, depth, draft):
    return rng.random() < 0.4 if rng.random() < 0.15 else dict(keyword(rng, depth, draft) for _ in range(rng.randint(1, 3)))


def subschemas(node):
    if isinstance(node, list):
        for item in node:
            yield from subschemas(item)
    elif isinstance(node, dict) and "$ref" not in node:
        yield node
        for name, value in node.items():
            if name not in ("enum", "const"):
                named = name in ("properties", "patternProperties") or name.startswith("dependen")
                yield from subschemas(list(value.values()) if named else value)


def pair(rng, draft):
    old = dict(keyword(rng, 2, draft) for _ in range(3)) | {"$schema": DRAFTS[draft].META_SCHEMA["$id"]}
    new = copy.deepcopy(old)
    for _ in range(rng.randint(1, 2)):
        node = rng.choice(list(subschemas(new)))
        if node.keys() - {"$schema"} and rng.random() < 0.4:
            del node[rng.choice(sorted(node.keys() - {"$schema"}))]
        else:
            node.update([keyword(rng, 1, draft)])
    return rng.sample([old, new], 2)


def validator(draft, root):
    """The package raises an error on `additionalItems` beside a boolean `items`, where the draft says to ignore it."""
    root = copy.deepcopy(root)
    for node in subschemas(root):
        if isinstance(node.get("items"), bool):
            node.pop("additionalItems", None)
    return DRAFTS[draft](root).is_valid


def test_compatible_means_accepted(ctx):
    rng, compatible, count = random.Random(ctx.seed), 0, ctx.count // 2
    for _ in range(count):
        draft = rng.choice(list(DRAFTS))
        reader, writer = pair(rng, draft)
        itself = ctx.checker.compare(schema(JSON, reader), schema(JSON, reader))
        same("ok", itself.result, f"{reader} with itself: {itself.text}")
        ours = ctx.checker.compare(schema(JSON, reader), schema(JSON, writer))
        check(ours.result == "ok" or (ours.result == "incompatible" and "recursive" not in ours.text), f"{reader}\n{writer}\n{ours}")
        if ours.result == "ok":
            compatible += 1
            reads, writes = validator(draft, reader), validator(draft, writer)
            lost = [value for value in VALUES if not reads(value) and writes(value)]
            check(not lost, f"reader {reader}\nwriter {writer}\nonly the writer accepts {lost}")
    check(0.3 < compatible / count < 0.85, f"the pairs are one-sided: {compatible} of {count} are compatible")
    ctx.results.say(f"      {compatible} of {count} pairs are compatible")
