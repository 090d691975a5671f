"""Both brokers with the same ACLs: every API in each world, and the three APIs of ACLs themselves.

The worlds: no rights (at every version), each single ALLOW, each single DENY beside ALLOW ALL, prefixes, hosts, everybody, a super
user. Of an error's text only whether there is one counts: upstream's repeat the whole request.
"""

from lib import rights as r
from lib.wait import wait_until
from step import LONG_SESSIONS

NAME = "acls"
CONFIGS = (r.DESCRIBE_CONFIGS, r.ALTER_CONFIGS)
OPERATIONS = {
    r.TOPIC: (r.READ, r.WRITE, r.CREATE, r.DELETE, r.ALTER, r.DESCRIBE, *CONFIGS),
    r.GROUP: (r.READ, r.DELETE, r.DESCRIBE, *CONFIGS),
    r.CLUSTER: (r.CREATE, r.DELETE, r.ALTER, r.DESCRIBE, r.CLUSTER_ACTION, r.IDEMPOTENT_WRITE, *CONFIGS),
    r.TXN: (r.WRITE, r.DESCRIBE),
}
SHORT = {"nothing", "literal", "prefix", "super", f"deny {r.DESCRIBE} on {r.TOPIC}", f"deny {r.READ} on {r.TOPIC}"}  # without --long
SHORT |= {f"allow {r.DESCRIBE} on {resource}" for resource in OPERATIONS}
GUARDED = {}
CONFIG = {"group.streams.initial.rebalance.delay.ms": 0, "group.streams.assignment.interval.ms": 0}  # or answers depend on the time
CONFIG |= LONG_SESSIONS


def configure(broker, long):
    GUARDED[broker] = GUARDED[broker.kind] = r.Guarded(broker)
    GUARDED[broker].long = long


def worlds():
    def everything(**how):
        return [r.acl(resource, r.ALL, **how) for resource in OPERATIONS]

    yield "nothing", []
    for resource, operations in OPERATIONS.items():
        for op in operations:
            yield f"allow {op} on {resource}", [r.acl(resource, op)]
            yield f"deny {op} on {resource}", [*everything(), r.acl(resource, op, permission=r.DENY)]
    named = (r.TOPIC, r.GROUP, r.TXN)
    yield "prefix", [r.acl(resource, r.ALL, "one-", pattern=r.PREFIXED) for resource in named]
    yield "literal", [r.acl(resource, r.ALL, f"one-{name}") for resource, name in zip(named, ("topic", "group", "txn"), strict=True)]
    yield "delete unseen", [r.acl(r.TOPIC, r.DELETE), r.acl(r.TOPIC, r.DESCRIBE, permission=r.DENY)]
    yield "host", everything(host="127.0.0.1")
    yield "another host", everything(host="127.0.0.9")
    yield "everybody", everything(user="*")
    yield "super", everything(user="*", permission=r.DENY)


def without_texts(value, field=None):
    if isinstance(value, dict):
        return {k: without_texts(v, k) for k, v in value.items()}
    if isinstance(value, list):
        return [without_texts(v) for v in value]
    return "<text>" if value and field and field.endswith("ErrorMessage") else value


def doomed(g, caller, versions):
    """Each deletion finds the topic there."""
    names = r.Names("one-doomed", g.topic("one-doomed-topic"))
    for i, (api, label, _) in enumerate(r.deletions(names)):
        for version in versions(api, label):
            got = r.ask(caller, api, version, list(r.deletions(names))[i][2])
            yield f"{api}/{label}/{version}", got
            if any(not t["ErrorCode"] for t in got["Responses"]):
                gone = {"Topics": [{"Name": None, "TopicId": names.topic_id}]}
                wait_until(lambda gone=gone: r.errors(g.admin.call("Metadata", 12, gone)), 60, "the topic to go")
                names = r.Names(names.prefix, g.topic("one-doomed-topic"))


def in_world(g, caller, names, served, every_version):
    def versions(api, label):
        return r.versions(label, served.get(api, ()))[0 if every_version else -1 :]

    for api, label, body in r.requests(names):
        for version in versions(api, label):
            yield f"{api}/{label}/{version}", r.ask(caller, api, version, body)
    yield from doomed(g, caller, versions)


def managing(g, version):
    good = [r.acl(r.TOPIC, r.READ, name, pattern=p) for name in ("*", "a", "ab", "b") for p in (r.LITERAL, r.PREFIXED)]
    good += [r.acl(r.GROUP, r.ALL, "ab", r.DENY, "é", host="::1"), r.acl(r.USER, 13, "User:x"), r.acl(r.TOKEN, r.DESCRIBE)]
    g.set_acls(good)
    faults = [{}, {"ResourceName": ""}, {"ResourceType": r.CLUSTER}, {"Principal": "bob"}, {"Operation": 99}, {"ResourceType": 0}]
    for i, fault in enumerate(faults):
        yield f"CreateAcls/{i}/{version}", r.ask(g.admin, "CreateAcls", version, {"Creations": [good[0], {**good[2], **fault}]})
    filters = [{"PermissionType": 0}, {"Operation": 99}, {"HostFilter": "::1"}, {"PrincipalFilter": "User:*"}, {"Operation": r.DESCRIBE}]
    filters += [{"ResourceNameFilter": "ab", "PatternTypeFilter": p, "ResourceTypeFilter": r.TOPIC} for p in (r.LITERAL, r.ANY, r.MATCH)]
    for api in ("DescribeAcls", "DeleteAcls"):
        for i, f in enumerate({**r.EVERY_ACL, **f} for f in [*filters, {"PatternTypeFilter": r.PREFIXED}, {}]):
            yield f"{api}/{i}/{version}", r.ask(g.admin, api, version, {"Filters": [f, f]} if api == "DeleteAcls" else f)


def answers(side):
    g, served = GUARDED[side.broker], GUARDED["sluice"].served()
    g.served = lambda: served
    names, bob, root = g.furnish("one"), g.user("bob"), g.user("root")
    g.furnish("two")
    g.topic("one-doomed-topic")
    for world, acls in worlds():
        if world not in SHORT and not g.long:
            continue
        g.set_acls(acls)
        for label, got in in_world(g, root if world == "super" else bob, names, served, world == "nothing"):
            yield f"{world}/{label}", without_texts(got)
    for version in served["CreateAcls"]:
        for label, got in managing(g, version):
            yield f"managing/{label}", without_texts(got)
