"""proto/defs in the form of Kafka's message specifications, so that a cluster can be driven without Kafka's jars.

They are no evidence that the protocol is right; tests/clients/protocheck compares the two.
"""

import functools
import json
import pathlib
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[3]
# Kafka spells these fields with a small letter.
RENAMED = {"CreateTopicsRequest": {"TimeoutMs": "timeoutMs", "ValidateOnly": "validateOnly"}}


def span(pair):
    return f"{pair[0]}-{pair[1]}" if pair else "none"


def field(own):
    spec = own | {"versions": span(own["versions"]), "nullableVersions": span(own.get("nullable"))}
    if "tag" in own:
        spec["taggedVersions"] = spec["versions"]
    if own["inflexible"]:
        spec["flexibleVersions"] = "none"
    return spec


def struct(own):
    names = RENAMED.get(own["name"], {})
    return {"name": own["name"], "fields": [field(one) | {"name": names.get(one["name"], one["name"])} for one in own["fields"]]}


def message(own):
    return struct(own["top"]) | {
        "apiKey": own["key"],
        "validVersions": span(own["versions"]),
        "flexibleVersions": "none" if own["flexible"] is None else f"{own['flexible']}+",
        "commonStructs": [struct(one) for one in own["structs"]],
    }


@functools.cache
def load():
    text = subprocess.check_output([sys.executable, ROOT / "tools/codegen/protogen.py", ROOT / "proto/defs", "--json"])
    return [message(own) for own in json.loads(text) if own["kind"] in ("request", "response")]
