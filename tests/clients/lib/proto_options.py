"""Draws .proto files that protoc accepts, with options in every place and in many spellings."""

import random

PLACES = ("File", "Message", "Field", "Oneof", "Enum", "EnumValue", "Service", "Method", "ExtensionRange")
SCALARS = ("sint64", "uint64", "double", "float", "string", "bytes", "bool", "Level")
TYPES = (*SCALARS, "Rule")


def declarations(prefix, first):
    return " ".join(f"optional {t} {prefix}one_{t} = {first + 2 * i}; repeated {t} {prefix}all_{t} = {first + 2 * i + 1};"
                    for i, t in enumerate(TYPES))  # fmt: skip


RULES = f"""syntax = "proto2"; package lab.v1; import "google/protobuf/descriptor.proto"; enum Level {{ LOW = -1; e1 = 0; HIGH = 1; }}
message Rule {{ {declarations("", 1)} extensions 100 to 200; }} extend Rule {{ {declarations("x_", 100)} }}
""" + "\n".join(f"extend google.protobuf.{place}Options {{ {declarations(place + '_', 5000)} }}" for place in PLACES)

TEXT = ["a", "7", " ", "- 5", "1e+5", "a . b", "<", "= {", "]", "//", "/*", "\t", "é", "日本", "😀"]
TEXT += r"\" \' \\ \n \r \t \a \b \f \v \? \0z \001 \x41 \x7f \303\251 \xc3\xa9 \u00e9 \U0001F600 \\u".split()
BYTES = [*TEXT, r"\377", r"\x80", r"\777"]


class Drawing:
    """Wire can parse its `text`, unless it is `loose`: then it also has spellings that only protoc reads."""

    def __init__(self, seed):
        self.rng, self.seed, self.loose = random.Random(seed), seed, seed % 4 == 0
        self.text = self.file()

    def pick(self, *both, loose=()):
        return self.rng.choice([*both, *(loose if self.loose else ())])

    def blank(self):
        return self.pick(" ", " ", "  ", "\n", "\r\n\t", " /* - ' < */ ", ' // " 1e+5\n')

    def sign(self):
        return self.pick("", "-", loose=["- "])

    def integer(self, bits):
        return self.pick("%d", "%d", "0x%x", "0X%X", "0%o") % self.pick(0, 5, 2**bits - 1, self.rng.getrandbits(bits))

    def real(self, in_braces):
        digits = self.pick("1", "2.", ".5", "1.50", f"{self.rng.random():.17f}", "100000000000000000000.0")
        exponent = self.pick("e", "E") + self.pick("", "-", loose=["+"]) + str(self.pick(0, 5, 15, 20, 37, 300, 999))
        return self.sign() + self.pick(digits, *[digits + exponent] * 3, *(["inf", "nan"] if in_braces else []))

    def string(self, pieces):
        quotes = self.rng.choices("\"'", k=self.pick(1, 1, 2, 3))
        return self.blank().join(q + "".join(self.rng.choices(pieces, k=self.rng.randrange(4))) + q for q in quotes)

    def value(self, kind, depth=0):
        return {
            "sint64": lambda: self.sign() + self.integer(63),
            "uint64": lambda: self.integer(64),
            "double": lambda: self.real(depth),
            "float": lambda: self.real(depth),
            "string": lambda: self.string(TEXT),
            "bytes": lambda: self.string(BYTES),
            "bool": lambda: self.pick("true", "false"),
            "Level": lambda: self.pick("LOW", "e1", *(["-1"] if depth else [])),
            "Rule": lambda: self.rule(depth),
        }[kind]()

    def kinds(self, with_rule):
        found = self.rng.sample(SCALARS, self.rng.randrange(3)) + ["Rule"] * (with_rule and self.rng.random() < 0.6)
        return self.rng.sample(found, len(found))

    def rule(self, depth):
        members = []
        for kind in self.kinds(depth < 3):
            name = self.pick("%s", "%s", "[lab.v1.x_%s]", "[ lab.v1.x_%s ]")
            values = [self.value(kind, depth + 1) for _ in range(self.pick(0, 1, 1, 2, 3))]
            omitted = [""] if kind == "Rule" else []
            if not values or self.rng.random() < 0.4:
                members.append(name % f"all_{kind}" + self.pick(":", loose=omitted) + f" [{', '.join(values)}]")
            else:
                name %= f"one_{kind}" if len(values) == 1 else f"all_{kind}"
                members += [name + self.pick(":", " : ", *omitted) + value for value in values]
        body = "".join(member + self.pick("", ",", ";") + self.blank() for member in members)
        return self.pick("{%s}", loose=["<%s>"] if depth else []) % body

    def options(self, place):
        found = []
        for kind in self.kinds(True):
            count, own = self.pick(1, 1, 2), self.pick("(lab.v1.", "(.lab.v1.", "(v1.") + place
            rule = f"{own}_one_Rule)"
            paths = [rule + ".%s", rule + ".(lab.v1.x_%s)", rule + ".one_Rule" + self.pick(" ", loose=[""]) + ".(lab.v1.x_%s)"]
            name = self.pick(own + "_%s)", self.pick(*paths)) % (f"all_{kind}" if count > 1 or kind == "Rule" else f"one_{kind}")
            found += [f"{name} ={self.blank()}{self.value(kind)}" for _ in range(count)]
        return found

    def statements(self, place):
        return "".join(f"option {option}; " for option in self.options(place))

    def bracketed(self, place, *more):
        options = [*more, *self.options(place)]
        return f" [{', '.join(options)}]" if options else ""

    def field(self, number, proto2):
        kind = self.pick(*SCALARS[:-1])
        more = [f"default = {self.value(kind)}"] if proto2 else []
        more += self.pick([], ["deprecated = true"], [f"json_name = 'j{number}' " + self.pick('"é"', r'"\303\251"')])
        return f"{kind} f{number} = {number}{self.bracketed('Field', *more)};"

    def file(self):
        """All but the options is in the order and spelling of normalized text."""
        proto2, rule = self.pick(True, False), ".lab.v1.Rule"
        group = f"optional group G = 4 {{ optional {self.field(1, True)} }}"
        ranges = f"extensions 100 to max{self.bracketed('ExtensionRange')};"
        return f"""syntax = "proto{2 if proto2 else 3}"; package lab.s{self.seed}; import "rules.proto"; {self.statements("File")}
message M {{ {self.statements("Message")} optional {self.field(1, proto2)} optional {self.field(2, proto2)}
  map<string, {rule}> m = 3{self.bracketed("Field")}; {group + ranges if proto2 else ""}
  oneof o {{ {self.statements("Oneof")} {self.field(5, proto2)} }} message N {{ optional {self.field(1, proto2)} }} }}
enum E {{ {self.statements("Enum")} A = 0; B = -2{self.bracketed("EnumValue")}; reserved 9 to {self.pick("max", 2**29 - 1, 2**31 - 1)}; }}
service S {{ {self.statements("Service")} rpc R ({rule}) returns ({rule}) {{ option deprecated = true; {self.statements("Method")} }} }}
"""
