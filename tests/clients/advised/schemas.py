"""Advice on the schema registry."""

import json

from lib.deployed import open_ports
from lib.on_call import alert, has, settings
from lib.results import same

from .mirrors import FILE, OLD, copier, source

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


@REGISTRY
def aliases_and_modes(o):
    begin(o)
    o.passes(ADD)
    o.run("for name in old-value spare; do sluice schema alias $name --set orders-value; done")
    o.follow(o.output("sluice schema delete spare"), "alias", "spare")
    o.message("sluice schema show spare", "status=1")
    rows = [{"subject": "old-value", "version": 1, "id": 5, "schema": '"int"'}, {"subject": "old-value", "config": {}, "mode": "READONLY"}]
    (o.root / "old.jsonl").write_text("\n".join(map(json.dumps, rows)))
    load = "sluice registry import old.jsonl --force"
    o.follow(o.output(load), "alias")
    said = o.run(f"{load} 2>&1; sluice registry take-over")
    has("int", o.run("sluice schema show old-value"))
    o.follow(said, "schema mode", "old-value --set READONLY")
    has("(?i)read.?only", o.output(ADD.replace("orders", "old")))


def mirrored(o):
    """The old registry's topic has a record that cannot be read."""
    with source(o, "topics=logs,_schemas\n"):
        o.run(f"{OLD} topic create _schemas -c cleanup.policy=compact; echo x | {OLD} produce _schemas --key x")
        with copier(o):
            o.known("_schemas")
            o.restart_with(1, "sluice.registry.listener=:8081\nsluice.registry.ssl.enable=true\n")
            begin(o)
            refusal = o.message(ADD, "is a mirror")
            o.follow(refusal, "promote", f"{FILE} --quiet-period 200ms")
    o.follow(refusal, "take-over")
    o.passes(ADD)
    has('"suspect_records":1', o.follow(alert("contradictory records"), "status", "--json"))


CASES = []
LONG = [missing_subject, imported, released]
LONG += [aliases_and_modes, mirrored]
