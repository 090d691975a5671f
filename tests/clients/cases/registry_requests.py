"""Query parameters, null members and qualified names in requests to the schema registry. For Sluice only."""

import contextlib

from cases.registry_contexts import ITEM, LINE, Scene, pick
from lib.registry import have_decoder
from lib.results import check, same
from lib.schema_registry import record

HULL = record("steel", name="Item")


def reference_to_default_context(s):
    api = s.registry()
    api.register("hull", HULL)
    api.register(":.north:hull", record("wood", name="Item"))
    api.register(":.north:boats-value", LINE, references=[{**ITEM[0], "subject": ":.:hull"}])
    for base in ("", "/contexts/.north"):
        path = f"{base}/subjects/:.north::.:hull/versions/1"
        same(("hull", HULL), pick(api.get(f"{path}?deleted=true"), "subject", "schema"), "what Java's deserializer gets")
        same((200, HULL), api.send("GET", f"{path}/schema"), "its text")
    api.get("/subjects/:.north::.:boats-value/versions/1", 40401)
    api.delete("/subjects/:.north::.:hull", 40401)
    api.register(":.north::.:hull", '"int"')
    same('"int"', api.get(path)["schema"], "the schema of a subject with that very name")


def null_settings(s):
    api, owner, inherited = s.registry(), {"properties": {"owner": "a"}}, {"compatibilityLevel": "BACKWARD"}
    settings = {"alias": "t", "compatibilityGroup": "g", "compatibility": "FULL", "compatibilityPolicy": "LENIENT", "normalize": True}
    settings |= {"validateNewSchemas": True, "validateFields": True, "defaultMetadata": owner, "overrideMetadata": owner}
    api.put("/config/s", alias=None)
    api.get("/config/s", 40408)
    for path in ("/config/s", "/config/:.eu:", "/config"):
        for name, value in settings.items():
            api.put(path, **{name: value})
            api.put(path, **{name: None})
            same(inherited, api.get(path), f"{path} without {name}")
    api.put("/config/s", compatibilityGroup="g", normalize=True, later=1)
    api.put("/config/s", compatibility="NONE", compatibilityLevel=None, compatibilityGroup=None)
    api.put("/config/s", later=None)
    api.put("/config/s", 42203, misspelled=None)
    api.put("/mode/s", mode="READONLY")
    api.put("/config/s", 42205, normalize=None)
    same({"compatibilityLevel": "NONE", "normalize": True}, s.registry().get("/config/s"), "the settings at another node")


def null_mode(s):
    api = s.registry()
    for path in ("/mode/s", "/mode"):
        for mode in ("READONLY", None, None):
            api.put(path, mode=mode)
            same({"mode": mode or "READWRITE"}, api.get("/mode/s?defaultToGlobal=true"), f"the mode after {mode} in {path}")
    api.get("/mode/s", 40409)
    api.put("/mode/s", 42204)


def default_context(s):
    api, both = s.registry(), [":.north:b", "a"]
    for subject in both:
        api.register(subject, '"int"')
    for path, wanted in (("/schemas", ["a"]), ("/contexts/./schemas", ["a"]), ("/contexts/.north/schemas", both[:1]),
                         ("/schemas?subjectPrefix=:*:", both)):  # fmt: skip
        same(wanted, [e["subject"] for e in api.get(path)], path)
    for path, wanted in (("/contexts/./subjects", ["a"]), ("/contexts/:.:/subjects", ["a"]), ("/subjects", both)):
        same(wanted, api.get(path), path)
    same(both, sorted(row["subject"] for row in s.cli.rows("registry", "export", *api.at) if "id" in row), "exported subjects")


def verbose_check(s):
    api = s.registry()
    api.register("s", '"long"')
    for path in ("/compatibility/subjects/s/versions/latest", "/compatibility/subjects/s/versions"):
        reason = api.call("POST", path, {"schema": '"lng"'}, 42201)
        check("lng" in reason, reason)
        same({"is_compatible": False, "messages": [reason]}, api.call("POST", f"{path}?verbose=true", {"schema": '"lng"'}), path)
    (file := s.ctx.tmp / "lng.avsc").write_text('"lng"')
    said = s.cli.error("schema", "check", "s", file, *api.at)
    check("lng is not defined" in said and "not compatible" not in said, said)


def deleted_referrers(s):
    api = s.registry()
    api.register("item", HULL)
    number = api.register("line", LINE, references=ITEM)
    api.delete("/subjects/line")
    same([[], [number]], [api.get(f"/subjects/item/versions/1/referencedby{query}") for query in ("", "?deleted=true")], "referrers")


def context_prefix(s):
    api = s.registry()
    for name in ("north", "a-b", "a"):
        api.put(f"/config/:.{name}:", compatibility="NONE")
    for query, wanted in ((".no", [".north"]), ("", [".", ".a", ".a-b", ".north"]), (".a&offset=1", [".a-b"]), (".a:", [])):
        same(wanted, api.get(f"/contexts?contextPrefix={query}"), f"contexts with '{query}'")


def qualified_references(s):
    api = s.registry()
    api.register(":.eu:item", HULL)
    api.register("other", record(name="Other"))
    api.register(":.eu:line", LINE, references=[*ITEM, {"name": "Other", "subject": ":.:other", "version": 1}])
    for path in ("/subjects/:.eu:line/versions/1", "/contexts/.eu/schemas/ids/2"):
        for query, wanted in (("?referenceFormat=qualified", ":.eu:item"), ("", "item")):
            same([wanted, ":.:other"], [r["subject"] for r in api.get(path + query)["references"]], path + query)


def rule_type(s):
    api = s.registry()
    api.put("/mode", mode="IMPORT")
    for number, rules in enumerate((None, {"domainRules": [{"type": "CEL"}]}, {"migrationRules": [{"type": "X"}, {"type": "CEL"}]}), 1):
        api.register("s", '"int"', id=number, version=number, ruleSet=rules)
    for query, wanted in (("CEL", [2, 3]), ("X&limit=1", [3]), ("", [1, 2, 3])):
        same(wanted, [e["id"] for e in api.get(f"/schemas?ruleType={query}")], f"ids with '{query}'")


def run(ctx):
    if ctx.upstream or not have_decoder(ctx, "registry_requests"):
        return
    broker = ctx.broker()

    def in_scene(test):
        with contextlib.ExitStack() as stack:
            test(Scene(ctx, broker, stack, test.__name__))

    for test in (reference_to_default_context, null_settings, null_mode, default_context, verbose_check, deleted_referrers,
                 context_prefix, qualified_references, rule_type):  # fmt: skip
        ctx.results.run(f"registry_requests/{test.__name__}", lambda test=test: in_scene(test), ctx.logs)
    broker.stop()
