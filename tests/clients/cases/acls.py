"""Authorization, where a comparison of single answers does not reach: strangers, rights that go while a request waits, starts, the
audit log, the command line. Several checks are stricter than upstream, so the case is for our broker only."""

import base64
import json
import pathlib
import subprocess

from lib import drivers
from lib import rights as r
from lib.broker import BrokerDied
from lib.results import Failure, check, same
from lib.wait import wait_until

KAFKA_ACLS = """
--list
--add --allow-principal User:a --allow-principal User:CN=b,O=c --operation Read --operation describeconfigs --topic t --group g
--add --allow-principal User:a --operation Read --operation Write --topic t
--add --deny-principal User:d --deny-host 127.0.0.7 --deny-host 127.0.0.8 --cluster kafka-cluster
--add --allow-principal User:p --producer --idempotent --topic t --transactional-id x --resource-pattern-type prefixed
--add --allow-principal User:c --consumer --producer --topic * --group g
--add --allow-principal User:a --operation CreateTokens --user-principal User:z
--list
--list --topic tt --resource-pattern-type match
--list --principal User:a --topic t --resource-pattern-type any
--remove --force --allow-principal User:c --consumer --topic * --group g
--remove --force --topic t
--add --allow-principal User:a --operation Write --group g
--add --allow-principal a --topic t
--add --topic t
--add --allow-principal User:a --topic t --resource-pattern-type match
--remove --force
--list
"""


def log_lines(g, text):
    return [line for line in g.broker.log_path.read_text().splitlines() if text in line]


def strangers(g, names):
    """Every API that is served, at every version: it is refused, and alike whether what it names exists or not."""
    g.set_acls([r.acl(resource, r.ALL, user="another") for resource in (r.TOPIC, r.GROUP, r.CLUSTER, r.TXN)])
    bob, served, absent = g.user("bob"), g.served(), r.Names("absent", names.topic_id)
    real, made_up = ([*r.requests(n), *r.deletions(n)] for n in (names, absent))
    same(set(), set(served) - r.OPEN - {api for api, _, _ in real}, "APIs without a request in lib/rights.py")
    for (api, label, body), (_, _, other) in zip(real, made_up, strict=True):
        for version in r.versions(label, served.get(api, ())):
            where, got, blind = f"{api} {label} {version}", r.ask(bob, api, version, body), json.dumps(r.ask(bob, api, version, other))
            same(blind, json.dumps(got).replace(names.prefix, absent.prefix), f"{where}, of what exists")
            empty = label.startswith("all") or "closed" in got or got.get("Results") == []
            check(set(r.errors(got)) <= r.REFUSALS and (r.errors(got) or empty), f"{where} is not refused: {got}")
    check("absent" not in json.dumps(g.admin.call("Metadata", 12, {"Topics": None})), "a stranger made a topic")


def one_name_two_types(g, names):
    g.set_acls([r.acl(r.GROUP, r.READ, f"{names.prefix}-topic")])
    bob = g.user("bob")
    same([25], r.errors(bob.call("Heartbeat", 4, {"GroupId": f"{names.prefix}-topic"})), "the group of that name")
    same([29], r.errors(bob.call("Fetch", 12, r.fetch(names))), "the topic of that name")


def name_with_nul(g, _):
    g.set_acls([r.acl(r.GROUP, r.ALL), r.acl(r.GROUP, r.ALL, "closed", r.DENY)])
    resources = [{"ResourceType": 32, "ResourceName": name, "ConfigurationKeys": None} for name in ("open", "closed", "closed\0")]
    got = g.user("bob").call("DescribeConfigs", 4, {"Resources": resources})
    same([0, 30, 30], [x["ErrorCode"] for x in got["Results"]], "errors")


def long_name(g, _):
    """A stranger's request of a long name with many partitions costs what its bytes do, not their product."""
    g.set_acls([])
    status = pathlib.Path(f"/proc/{g.broker.pid}/status")

    def peak_mib():
        return int(status.read_text().split("VmHWM:")[1].split()[0]) >> 10

    before, topic = peak_mib(), {"Topic": "x" * 32000, "Partitions": [{"Partition": i} for i in range(10000)]}
    same([29] * 10000, r.errors(g.user("bob").call("Fetch", 12, {"Topics": [topic], "SessionEpoch": 0})), "errors")
    check(peak_mib() - before < 150, f"a fetch of 360 KB took {peak_mib() - before} MiB")


def held_fetch(g, _):
    """What is written after a right has gone reaches neither a fetch that waited, nor the next one of its session."""
    api = g.apis["Fetch"]
    for version in (12, 17):
        names, bob = r.Names(f"held{version}", g.topic(f"held{version}-topic")), g.user("bob")
        g.set_acls([r.acl(r.TOPIC, r.READ)])
        session = {"SessionId": bob.call("Fetch", version, r.fetch(names, SessionEpoch=0))["SessionId"], "MinBytes": 1, "MaxWaitMs": 50000}
        bob.send(api, version, api.request.encode(version, {**session, "SessionEpoch": 1}))
        g.set_acls([])
        g.until_done("Produce", 12, r.produce(names, b"too late"))
        for got in (api.response.decode(version, bob.take(api, version)), bob.call("Fetch", version, {**session, "SessionEpoch": 2})):
            part = got["Responses"][0]["Partitions"][0]
            same((29, -1, ""), (part["ErrorCode"], part["HighWatermark"], part["Records"]), "error, end and records")
        g.set_acls([r.acl(r.TOPIC, r.READ)])
        part = bob.call("Fetch", version, {**session, "SessionEpoch": 3})["Responses"][0]["Partitions"][0]
        check(b"too late" in base64.b64decode(part["Records"]), "no records with the right back")


def held_share_fetch(g, _):
    """The same of a share group's fetch, for either of its two rights."""
    api, both = g.apis["ShareFetch"], [r.acl(r.TOPIC, r.READ), r.acl(r.GROUP, r.READ)]
    names, bob = g.furnish("queue"), g.user("bob")
    topics = [{"TopicId": names.topic_id, "Partitions": [{}]}]
    body = {"GroupId": "queue-share", "MemberId": r.MEMBER, "MinBytes": 1, "MaxRecords": 1000, "BatchSize": 1000, "Topics": topics}

    def records(answer):
        return b"".join(base64.b64decode(p["Records"]) for t in answer["Responses"] for p in t["Partitions"])

    def flows():
        g.until_done("Produce", 12, r.produce(names))
        return records(bob.call("ShareFetch", 1, {**body, "MaxWaitMs": 200}))

    for kept in both:
        g.set_acls(both)
        wait_until(flows, 60, "records with both rights")
        bob.send(api, 1, api.request.encode(1, {**body, "ShareSessionEpoch": 1, "MaxWaitMs": 700}))
        g.set_acls([kept])
        late = b"after %d" % kept["ResourceType"]
        g.until_done("Produce", 12, r.produce(names, late))
        check(late not in records(api.response.decode(1, bob.take(api, 1))), f"a record came with only {kept}")


class WideReader:
    """Repeats one fetch of many partitions, so that the broker visits only those that change."""

    def __init__(self, g, topic, version, epoch):
        self.bob, self.api, self.version, self.epoch, self.session = g.user("bob"), g.apis["Fetch"], version, epoch, 0
        self.names = r.Names(topic, g.admin.call("Metadata", 12, {"Topics": [{"Name": f"{topic}-topic"}]})["Topics"][0]["TopicId"])
        self.body = r.fetch(self.names)
        self.body["Topics"][0]["Partitions"] = [{"Partition": i, "PartitionMaxBytes": 1 << 20} for i in reversed(range(20))]

    def send(self, **more):
        body = {**(self.body if self.epoch <= 0 else {}), "SessionId": self.session, "SessionEpoch": self.epoch, **more}
        self.bob.send(self.api, self.version, self.api.request.encode(self.version, body))
        self.epoch += self.epoch >= 0

    def take(self):
        got = self.api.response.decode(self.version, self.bob.take(self.api, self.version))
        self.session = got["SessionId"]
        return r.errors(got), [p["PartitionIndex"] for t in got["Responses"] for p in t["Partitions"] if p["Records"]]

    def expect(self, errors, with_records, what):
        for _ in range(7):
            self.send()
            same((errors, with_records), self.take(), f"errors, and partitions with records, {what}")


def wide_fetch(g, _):
    """Rights and topics change while the partitions do not."""
    for version, epoch in ((12, 0), (17, 0), (12, -1), (17, -1)):
        name = f"wide{version}{epoch}"
        g.until_done("CreateTopics", 5, {"Topics": [{"Name": f"{name}-topic", "NumPartitions": 20, "ReplicationFactor": 1}]})
        reader = WideReader(g, name, version, epoch)
        for acls in ([r.acl(r.TOPIC, r.READ)], [], [r.acl(r.TOPIC, r.READ)]):
            g.set_acls(acls)
            reader.expect([] if acls else [29] * 20, [], f"with {len(acls)} ACLs")
        reader.send(MinBytes=1, MaxWaitMs=50000)
        g.set_acls([])
        g.until_done("Produce", 12, r.produce(reader.names, b"too late"))
        errors, with_records = reader.take()
        same(({29}, []), (set(errors), with_records), "the fetch that waited")
        g.set_acls([r.acl(r.TOPIC, r.READ)])
        reader.expect([], [0], "with the right back")
        g.until_done("DeleteTopics", 5, {"TopicNames": [f"{name}-topic"], "TimeoutMs": 60000})
        reader.expect([3 if version < 13 else 100] * 20, [], "of a deleted topic")


def sessions(g, names):
    g.set_acls([r.acl(r.TOPIC, r.READ, user="*")])
    bob, eve = g.user("bob"), g.user("eve")
    session = bob.call("Fetch", 12, r.fetch(names, SessionEpoch=0))["SessionId"]
    for _ in range(12):  # a session is known to one reactor only
        same([70], r.errors(eve.call("Fetch", 12, {"SessionId": session, "SessionEpoch": 1})), "another's session")
        eve.call("Fetch", 12, {"SessionId": session, "SessionEpoch": -1})
        eve.close()
    same([], r.errors(bob.call("Fetch", 12, {"SessionId": session, "SessionEpoch": 1})), "the session that another tried to end")


def nodes_only(g, names):
    g.set_acls([r.acl(r.TOPIC, r.READ), r.acl(r.CLUSTER, r.CLUSTER_ACTION)])
    inside, outside = g.user("bob"), g.user("bob", "CLIENTS")
    for api, label, body in r.requests(names):
        if api == "WriteTxnMarkers" or label in ("replica", "broker from 4") or ("GroupState" in api and api in g.served()):
            refused = [bool(r.REFUSALS & set(r.errors(c.call(api, g.served()[api][-1], body)))) for c in (inside, outside)]
            same([False, True], refused, f"{api} is refused on the inter-broker listener, and on another")
    for number, want in ((-1, []), (-2, []), (-3, [29])):
        same(want, r.errors(outside.call("Fetch", 12, r.fetch(names, **r.replica(number)))), f"a fetch of replica {number}")


def auto_creation(g, _):
    bob = g.user("bob")
    for operations, want in (([r.DESCRIBE], [29]), ([r.CREATE], [29]), ([r.DESCRIBE, r.CREATE], [])):
        g.set_acls([r.acl(r.TOPIC, op, "wanted") for op in operations])
        same(want, r.errors(bob.call("Metadata", 12, {"Topics": [{"Name": "wanted"}], "AllowAutoTopicCreation": True})), "errors")
        same(not want, "wanted" in str(g.admin.call("Metadata", 12, {"Topics": None})), "the topic exists")


def pattern(g, _):
    seen = g.topic("match-seen")
    g.topic("match-hidden")
    g.set_acls([r.acl(r.GROUP, r.READ), r.acl(r.TOPIC, r.READ, "match-seen")])
    bob = g.user("bob")
    body = {
        "GroupId": "pattern",
        "MemberId": r.MEMBER,
        "RebalanceTimeoutMs": 60000,
        "SubscribedTopicRegex": "match-.*",
        "TopicPartitions": [],
    }

    def assigned():
        got = bob.call("ConsumerGroupHeartbeat", 1, body)
        body["MemberEpoch"] = got["MemberEpoch"]
        return got["Assignment"] and [t["TopicId"] for t in got["Assignment"]["TopicPartitions"]]

    same([seen], wait_until(assigned, 60, "an assignment"), "topics of the pattern")


def audit(g, _):
    g.set_acls([r.acl(r.TOPIC, r.ALL, "t", r.DENY, "carl", r.PREFIXED)])
    carl = g.user("carl")
    for _ in range(3):
        carl.call("Metadata", 12, {"Topics": [{"Name": f"t{i}"} for i in range(1000)]})
    carl.call("Metadata", 12, {"Topics": None})
    carl.call("Heartbeat", 4, {"GroupId": 'x" principal=User:root\n'})
    wait_until(lambda: len(log_lines(g, "principal=User:carl")) >= 2, 60, "the audit lines")
    who = "denied principal=User:carl host=127.0.0.1 login=certificate"
    want = [
        f'{who} api=Metadata client=compare op=DESCRIBE resource=TOPIC:t0 rule="DENY User:carl from * ALL on TOPIC:PREFIXED:t" more=999',
        f'{who} api=Heartbeat client=compare op=READ resource="GROUP:x\\" principal=User:root\\x0a" rule=none',
    ]
    same(want, [line.split(" audit ")[1] for line in log_lines(g, "principal=User:carl")], "audit lines")
    check(log_lines(g, 'acl="DENY User:carl from * ALL on TOPIC:PREFIXED:t" how=created'), "the change of ACLs is not logged")
    check(log_lines(g, "listener PLAINTEXT does not authenticate clients, and super.users has User:ANONYMOUS"), "no warning of it")


def audit_in_a_flood(g, _):
    """One user's denials exceed the limit of lines. All those of another user are still logged."""
    noisy, quiet = g.user("bob"), g.user("carl")
    for n in range(8):
        for i in range(150):
            noisy.call("Heartbeat", 4, {"GroupId": f"noise-{n}-{i}"})
        quiet.call("Heartbeat", 4, {"GroupId": f"quiet-{n}"})
    wait_until(lambda: len(log_lines(g, "resource=GROUP:quiet-")) == 8, 30, "each of carl's audit lines")


def fixed_settings(g, _):
    """Who may alter configs can neither make himself a super user nor read the broker's files."""

    def alter(key, value):
        resource = {"ResourceType": 4, "ResourceName": "1", "Configs": [{"Name": key, "Value": value}]}
        return r.errors(g.admin.call("IncrementalAlterConfigs", 1, {"Resources": [resource]}))

    fixed = {"super.users": "User:bob", "allow.everyone.if.no.acl.found": "true", "sluice.audit": "off", "authorizer.class.name": ""}
    for key, value in {**fixed, "listener.name.clients.ssl.client.auth": "none"}.items():
        same([42], alter(key, value), f"errors of a change of {key}")
    (g.broker.dir / "private").write_text("key=hidden-value\n")
    same([], alter("sasl.kerberos.service.name", f"${{file:{g.broker.dir}/private:key}}"), "errors of a placeholder")
    got = g.admin.call("DescribeConfigs", 4, {"Resources": [{"ResourceType": 4, "ResourceName": "1", "ConfigurationKeys": None}]})
    check("hidden-value" not in str(got) and "${file:" in str(got), "a placeholder of a client was filled in")
    wait_until(lambda: log_lines(g, 'broker=1 how="altered sasl.kerberos.service.name"'), 60, "the audit line")


def limits(g, _):
    many = [r.acl(r.TOPIC, r.READ, f"t{i}", user=f"u{i % 2}") for i in range(10001)]
    g.set_acls([])
    same({44}, set(r.errors(g.admin.call("CreateAcls", 3, {"Creations": many}))), "errors of too many")
    for part in (many[:10000], many[10000:]):
        same([], r.errors(g.admin.call("CreateAcls", 3, {"Creations": part})), "errors")
    same([42], r.errors(g.admin.call("DeleteAcls", 3, {"Filters": [r.EVERY_ACL]})), "errors of deleting too many")
    got = g.admin.call("DeleteAcls", 3, {"Filters": [{**r.EVERY_ACL, "PrincipalFilter": "User:u0"}]})
    same((5001, 5000), (len(got["FilterResults"][0]["MatchingAcls"]), g.count()), "ACLs deleted and left")


def starts(g, names):
    """ACLs come back from a snapshot and from the log behind it, and a start without an authorizer is refused."""
    g.set_acls([r.acl(r.TOPIC, r.READ, f"t{i}") for i in range(2000)] + [r.acl(r.TOPIC, r.WRITE)])
    snapshots = (g.broker.data / "__cluster_metadata-0").glob
    wait_until(lambda: b"t1999" in max(snapshots("*.checkpoint"), default=g.ca.crt).read_bytes(), 60, "a snapshot")
    g.until_done("DeleteAcls", 3, {"Filters": [{**r.EVERY_ACL, "Operation": r.WRITE}]})
    g.until_done("CreateAcls", 3, {"Creations": [r.acl(r.TOPIC, r.READ)]})
    before = g.admin.call("DescribeAcls", 3, r.EVERY_ACL)
    g.admin.close()
    g.broker.kill()
    del g.broker.config["authorizer.class.name"]
    try:
        g.broker.start()
        raise Failure("it starts without an authorizer")
    except BrokerDied:
        check(log_lines(g, "the metadata has 2001 ACLs"), "the reason is not told")
    g.broker.config.update(r.CONFIG)
    g.broker.start()
    check(before == g.admin.call("DescribeAcls", 3, r.EVERY_ACL), "other ACLs after a kill")
    bob = g.user("bob")
    same(([], [29]), (r.errors(bob.call("Fetch", 12, r.fetch(names))), r.errors(bob.call("Produce", 12, r.produce(names)))), "errors")


def file_modes(g, _):
    same([], [str(p) for p in g.broker.data.rglob("*") if p.stat().st_mode & 0o007], "files that other users can open")


def command_line(ctx, g):
    def sluice(words, status=0):
        done = subprocess.run(
            [ctx.build / "sluice", "acl", *words.split(), "-b", g.broker.bootstrap], capture_output=True, text=True, timeout=60
        )
        same(status, done.returncode, f"exit status of {words}: {done.stderr}")
        return (done.stdout + done.stderr).replace("\t", " ").splitlines()

    g.set_acls([])
    want = ["READ TOPIC PREFIXED pay", "DESCRIBE TOPIC PREFIXED pay", "READ GROUP LITERAL g"]
    same([f"ALLOW User:bob * {w}" for w in want], sluice("allow bob consume --topic pay* --group g"), "what was allowed")
    same(["DENY User:* 0:0:0:0:0:0:0:1 READ TOPIC LITERAL payroll"], sluice("deny * read -t payroll --host ::1"), "what was denied")
    same((4, 3, 1), tuple(len(sluice(f"list {w}")) for w in ("", "--topic payroll", "bob describe")), "ACLs listed")
    check("ALLOW User:bob from * READ on pay*" in sluice("check bob read -t payroll")[0], "the ACL that allows")
    check("DENY User:*" in sluice("check bob read -t payroll --host ::1", 1)[0], "the ACL that denies")
    for wrong in ("allow bob read", "allow bob write -g g", "allow bob raed -t t", "deny bob read -t t --host 127.0.0.0/33"):
        sluice(wrong, 2)
    same((3, 1), (len(sluice("remove bob --yes")), g.count()), "ACLs removed and left")


def declared_grants(ctx, g):
    """A grant that leaves the list is revoked. The same denial stays, as does a grant that was never in the list."""

    def sluice(words, text="", status=0):
        command = [ctx.build / "sluice", "acl", *words.split(), "-b", g.broker.bootstrap]
        done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=60)
        same(status, done.returncode, f"exit status of {words}: {done.stderr}")
        return done.stdout

    g.set_acls([r.acl(r.TOPIC, r.READ, "by-hand"), r.acl(r.TOPIC, r.WRITE, "t", r.DENY)])
    reads, writes = sluice("allow bob read -t t --json"), sluice("allow bob write -t t --json")
    sluice("declare", reads + " \t\r\n" + writes)
    grant = json.loads(reads)
    for line, words in (
        (reads[:-5], "not one JSON value"),
        (json.dumps([grant]), "not a JSON object"),
        (json.dumps({k: v for k, v in grant.items() if k != "host"}), '"host" is missing'),
        (json.dumps({**grant, "name": 7}), '"name" must be a string'),
        *((json.dumps({**grant, member: "any"}), f'"{member}" must') for member in ("permission", "operation", "resource", "pattern")),
    ):
        command = [ctx.build / "sluice", "acl", "declare", "-b", g.broker.bootstrap]
        said = subprocess.run(command, input=reads + line, capture_output=True, text=True, timeout=60).stderr
        check("line 2: " in said and words in said, f"{line}: {said}")
    for words, text in (("declare", reads), ("declare --yes", reads + "{}"), ("declare --yes", sluice("list bob --json"))):
        sluice(words, text, 1)
    sluice("declare --yes", "", 1)  # as from a command that has failed
    same(6, g.count(), "ACLs after a run without --yes, a wrong line, and a denial in the list")
    same("ALLOW User:bob * WRITE TOPIC LITERAL t".split(), sluice("declare --yes", reads).split(), "what was revoked")
    sluice("check bob read -t t")
    sluice("remove bob read -t t --yes")
    sluice("check bob read -t t", status=1)  # its twin allows nothing
    same("", sluice("declare --allow-empty --yes"), "what was revoked of a grant that is gone")
    same(["by-hand", "t"], [json.loads(line)["name"] for line in sluice("list --json").splitlines()], "ACLs that are left")


def kafka_acls(ctx, g):
    """Upstream's tool and ours under its name: the same exit status, and with success the same lines."""
    (ctx.tmp / "kafka-acls.sh").symlink_to(ctx.build / "sluice")
    commands = [["--bootstrap-server", g.broker.bootstrap, *line.split()] for line in KAFKA_ACLS.strip().splitlines()]
    java = drivers.java(ctx.deps, ctx.tmp / "tools.log", heap="192m")
    g.set_acls([])
    try:
        theirs = [java.call("tool", **{"class": "org.apache.kafka.tools.AclCommand", "args": args}) for args in commands]
    finally:
        java.close()
    g.set_acls([])
    for args, want in zip(commands, theirs, strict=True):
        got = subprocess.run([ctx.tmp / "kafka-acls.sh", *args], capture_output=True, text=True, timeout=60)
        same(want["status"], got.returncode, f"exit status of {args}")
        if not got.returncode:
            same(*(sorted(line.lstrip(" ") for line in text.splitlines()) for text in (want["text"], got.stdout)), f"lines of {args}")


def run(ctx):
    if ctx.upstream:
        return
    config = {"metadata.log.max.record.bytes.between.snapshots": "20000", "config.providers": "file"}
    config["config.providers.file.class"] = "org.apache.kafka.common.config.provider.FileConfigProvider"
    g = r.Guarded(ctx.broker(config, start=False))
    g.broker.start()
    names = g.furnish("secret")
    checks = [audit, strangers, one_name_two_types, name_with_nul, held_fetch, sessions, nodes_only, auto_creation, pattern, fixed_settings]
    for f in [*checks, wide_fetch, held_share_fetch, long_name, file_modes, starts, audit_in_a_flood, *[limits] * ctx.long]:
        ctx.results.run(f"acls/{f.__name__.replace('_', '-')}", lambda f=f: f(g, names), ctx.logs)
    for f in (command_line, declared_grants, *[kafka_acls] * ctx.long):
        ctx.results.run(f"acls/{f.__name__.replace('_', '-')}", lambda f=f: f(ctx, g), ctx.logs)
    ctx.results.run("acls/clean-stop", g.broker.stop, ctx.logs)
