"""Advice on the schema registry."""

import json

from lib.deployed import open_ports
from lib.on_call import has, settings
from lib.results import same

REGISTRY = settings("sluice.registry.listener=:8081", "sluice.registry.ssl.enable=true")
ADD = "sluice schema add orders-value long.avsc"


def begin(o):
    open_ports("iif lo", [8081])
    (o.root / "long.avsc").write_text('"long"')
    o.passes("sluice schema list")


@REGISTRY
def missing_subject(o):
    begin(o)
    write = "echo 7 | sluice produce orders --encode"
    o.follow(o.message(write, "has no subject"), "schema add", "orders-value long.avsc")
    same("7\n", o.run(f"{write}; sluice consume orders --to end --decode"), "the record")
    has("orders-value", o.follow(o.output("sluice schema show order-value"), "schema list"))


@REGISTRY
def imported(o):
    begin(o)
    (o.root / "old.jsonl").write_text(json.dumps({"subject": "old-value", "version": 1, "id": 5, "schema": '"int"'}))
    o.follow(o.shows("sluice registry import old.jsonl", ""), "take-over")
    o.run(ADD)
    o.run("sed -i 's/old/older/; s/5/6/; s/int/float/' old.jsonl; sluice registry import old.jsonl --force")
    o.follow(o.message(ADD.replace("orders", "other"), "IMPORT mode"), "take-over")
    o.run(ADD.replace("orders", "other"))


@REGISTRY
def released(o):
    begin(o)
    o.passes(ADD)
    o.follow(o.message("echo | sluice produce _schemas", "only Sluice's"), "release")
    o.passes("""echo | sluice produce _schemas --null --key '{"keytype":"NOOP","magic":0}'""")
    status = o.follow(o.message("sluice doctor", "registry is read-only"), "registry status")
    o.follow(status, "take-over")
    o.passes(ADD.replace("orders", "other"))
    o.follow(o.message("sluice topic delete _schemas --yes", "ends this protection"), "release")
    o.run("sluice topic delete _schemas --yes")
    has("other-value", o.follow(o.logged("serves what it had read"), "export"))


CASES = []
LONG = [missing_subject, imported, released]
