"""Requests with one array or string made as long as wanted, generated from the message definitions (spec.py).

    for shape in shapes(api, versions):
        body = encode(api, shape, base, count)

`base` is an ordinary request, so that what is not made long names things that exist.
"""

import functools
from collections import namedtuple

from .spec import Message, uuid_text, within

STRING_MAX = 32767
KEYS = {
    "string": ("aaaaa", "bbbbb"),
    "int32": (0, 0x010101),
    "int64": (0, 0x010101),
    "uuid": (uuid_text(b"\1" * 16), uuid_text(b"\1" * 13 + b"\2" * 3)),
}

# path: the fields from the top down to the long one. kind, of an array: "same" repeats one element, "distinct" numbers them,
# "wide" also makes their strings longest, and "echoed" makes the strings around it longest; else "string" or "bytes".
Shape = namedtuple("Shape", "version path kind")
# `count` copies of `first`. They are numbered in the bytes in which `second` differs from it.
Many = namedtuple("Many", "first second count")


def name(api, shape):
    return f"{api.name} v{shape.version} {'.'.join(f.name for f in shape.path)} {shape.kind}"


def _inner(message, field, version):
    return [f for f in message.struct_fields(field, field.type.removeprefix("[]")) if within(version, f.versions)]


def _walk(message, fields, version, path=()):
    for f in fields:
        inner = _inner(message, f, version)
        if f.type.startswith("[]"):
            kinds = ["same", "distinct"]
            kinds += ["wide"] if f.type == "[]string" or any(g.type == "string" for g in inner) else []
            kinds += ["echoed"] if any(g.type == "string" for g in fields) else []
        else:
            kinds = {"string": ["string"], "bytes": ["bytes"], "records": ["bytes"]}.get(f.type, [])
        yield from (Shape(version, (*path, f), kind) for kind in kinds)
        yield from _walk(message, inner, version, (*path, f))


def shapes(api, versions):
    """Every array, string and byte field, each in the last of `versions` that has it."""
    found = {}
    for version in versions:
        fields = [f for f in api.request.fields if within(version, f.versions)]
        found |= {(tuple(f.name for f in s.path), s.kind): s for s in _walk(api.request, fields, version)}
    return list(found.values())


@functools.lru_cache(maxsize=64)
def _digits(alphabet, place, count):
    """That digit of each of the numbers below `count`."""
    run = min(len(alphabet) ** place, count)
    period = b"".join(bytes([c]) * run for c in alphabet[: count // run + 1])
    return (period * (count // len(period) + 1))[:count]


class Encoder(Message):
    """A message whose arrays may be given as Many."""

    def __init__(self, message):  # pylint: disable=super-init-not-called
        vars(self).update(vars(message))

    def put(self, w, f, kind, v, version):
        if not isinstance(v, Many):
            super().put(w, f, kind, v, version)
            return
        first, second = type(w)(), type(w)()
        super().put(first, f, kind[2:], v.first, version)
        super().put(second, f, kind[2:], v.second, version)
        out, size = first.out * v.count, len(first.out)
        places = [i for i in range(size) if first.out[i] != second.out[i]] if first.out != second.out else []
        for place, at in enumerate(reversed(places)):
            alphabet = bytes(range(97, 123)) if first.out[at] == 97 else bytes(range(256))
            out[at::size] = _digits(alphabet, place, v.count)
        self.put_length(w, f, v.count, version, False)
        w.out += out


def _longest(fields):
    return {f.name: "x" * STRING_MAX for f in fields if f.type == "string"}


def _many(message, shape, base, count):
    field, wide = shape.path[-1], shape.kind == "wide"
    kind, inner = field.type[2:], _inner(message, field, shape.version)

    def keys(kind):
        return [k.rjust(STRING_MAX, "x") for k in KEYS[kind]] if wide and kind == "string" else KEYS[kind]

    if not inner:
        one = base[0] if base else KEYS.get(kind, (0,))[0]
        return Many(*(keys(kind) if shape.kind != "same" and kind in KEYS else (one, one)), count)
    one = {**(base[0] if base else {}), **(_longest(inner) if wide else {})}
    key = next((f for f in inner if f.type in KEYS and f.tag is None), None)
    return Many(*([{**one, key.name: k} for k in keys(key.type)] if key and shape.kind != "same" else (one, one)), count)


def _grown(message, shape, fields, path, base, count):
    field, value = path[0], dict(base or {})
    if shape.kind == "echoed" and len(path) == 1:
        value |= _longest(fields)
    old = value.get(field.name)
    if len(path) > 1:
        inner, array = _inner(message, field, shape.version), field.type.startswith("[]")
        grown = _grown(message, shape, inner, path[1:], old[0] if array and old else old, count)
        value[field.name] = [grown] if array else grown
    elif shape.kind in ("string", "bytes"):
        value[field.name] = "x" * STRING_MAX if shape.kind == "string" else b"x" * count
    else:
        value[field.name] = _many(message, shape, old, count)
    return value


def encode(api, shape, base, count):
    """The request's body with `count` elements or bytes in the shape's field."""
    m = api.request
    fields = [f for f in m.fields if within(shape.version, f.versions)]
    return Encoder(m).encode(shape.version, _grown(m, shape, fields, shape.path, base, count))
