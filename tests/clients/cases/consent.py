"""Every command, and every request that the console serves, is held against what its table says of it (tools/access/destroys.h).
A new entry fails here until it has a use below."""

import json
import os
import pathlib
import re
import select
import subprocess
import time

from cases.cli import Cli
from cases.console import token_of
from cases.deleted_topics import delete, write
from cases.mirror_back import AT_ONCE
from cases.mirror_keys import Table
from clustered import clocks
from lib import spec, tiering
from lib.by_hand import Transactions
from lib.cluster import BOTH, Cluster
from lib.console import Console, keep_up
from lib.mirror import BROKER, DAY, LIMIT, Mirror, create, send
from lib.registry import have_decoder
from lib.results import check, same
from lib.schema_registry import broker_with_registry
from lib.wait import wait_until

ROOT = pathlib.Path(__file__).resolve().parents[3]
CONFIG = BROKER | {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
CONFIG |= {"log.retention.check.interval.ms": DAY, "log.segment.delete.delay.ms": DAY}
LONG_AGO = int(time.time() * 1000) - 30 * DAY
TOPIC, NODE = 2, 4

# These do not ask, so each needs a reason.
AS_NAMED = {
    "api": "sends the request that is written out",
    "bench": "deletes the topics and groups that it has made",
    "broker decommission": "removes the named nodes once their replicas have moved",
    "broker demote": "may lose records of acks=1 only with --force",
    "broker promote": "may lose records of acks=1 only with --force",
    "import-zookeeper": "converts the named directory",
    "log": "give-up names what is lost",
    "mirror move": "replaces the offsets of the named group",
    "mirror run": "follows deletions for the topics of topics.purge",
    "profile add": "replaces the named profile's properties",
    "quota delete": "deletes the named quotas",
    "registry copy": "marks versions as deleted that are so at the source",
    "registry import": "marks versions as deleted that are so in the file",
    "tier": "purge names the ids of deleted topics",
    "user set": "replaces the named user's password",
    "/api/produce": "writes a tombstone for the named key",
    "AlterClientQuotas": "deletes the named quotas",
}
# The destructive uses of the commands that ask, by the scene that they need. Words in capitals are files of that scene.
ON_A_BROKER = {
    "produce": ("week", "--jsonl", "OLD_RECORD"),
    "copy": ("month", "--as", "copied"),
    "topic restore": ("restored", "DELETED"),
    "topic alter": ("month", "retention.ms=7"),
    "config set": ("broker", "default", "log.retention.ms=7"),
    "registry take-over": ("--topic", "week"),
    "group reset": ("readers", "--to", "start"),
    "group delete": ("readers",),
    "topic trim": ("read", "--before", "end"),
    "topic delete": ("read",),
    "transaction abort": ("payer",),
    "acl remove": ("rita",),
    "acl declare": ("GRANTS",),
    "user delete": ("rita",),
    "user declare": ("rita",),
    "schema delete": ("s",),
}
ON_A_MIRROR = {
    "mirror fetch-late": ("FILE", "late", *AT_ONCE, "--conflicts", "source"),
    "mirror failback": ("FILE", "back", *AT_ONCE, "--conflicts", "source"),
    "mirror restart": ("restarted",),
    "mirror promote": ("FILE", "forced", "--force"),
}
ELSEWHERE = {"spread", "recover-quorum", "clock accept"}
# Uses of the commands that destroy nothing, where they need arguments. They aim at what exists. None: it serves until it is stopped.
HARMLESS = {
    "topic describe": ("read",),
    "topic create": ("read", "-p", 5),
    "consume": ("read", "--to", "end"),
    "mirror plan": ("MIRROR",),
    "mirror acknowledge": ("read",),
    "schema show": ("s",),
    "schema add": ("s", "SCHEMA"),
    "schema check": ("s", "SCHEMA"),
    "schema alias": ("s",),
    "registry serve": None,
    "registry release": ("--topic", "read", "--yes"),
    "group describe": ("readers",),
    "transaction describe": ("payer",),
    "quota set": ("--user", "rita", "producer_byte_rate=1GiB"),
    "acl allow": ("rita", "write", "--topic", "read"),
    "acl deny": ("rita", "read", "--topic", "read"),
    "acl check": ("rita", "read", "--topic", "read"),
    "config get": ("topic", "read"),
    "config diff": ("topic", "read"),
    "may-stop": (1,),
    "broker recommission": (1,),
    "drain": (1, "LOG_DIR"),
    "top": ("-n", 1, "-i", "100ms"),
    "bundle": ("SCHEMA",),
    "console serve": None,
    "console link": ("TOKEN",),
    "profile use": ("none",),
    "completion": ("bash",),
    "crash-check": ("--help",),  # crashcheck.py runs it
    "dev": ("--help",),  # dev.py runs it
    "docs": ("man",),
    "format": ("-t", "MkU3OEVBNTcwNTJENDM2Qg", "-c", "PROPERTIES"),
}
ACL = {"resourceTypeFilter": 2, "resourceNameFilter": "read", "patternTypeFilter": 3, "principalFilter": "User:rita", "hostFilter": "*"}
ACL |= {"operation": 3, "permissionType": 3}


def setting(kind, name, key, value, operation=0):
    configs = [{"name": key, "value": value, "configOperation": operation}]
    return {"resources": [{"resourceType": kind, "resourceName": name, "configs": configs}]}


# The same for the console. What is not listed is sent with the names of a topic, a group and a subject.
DESTRUCTIVE_REQUESTS = {
    "IncrementalAlterConfigs": setting(TOPIC, "month", "retention.ms", "7"),
    "OffsetCommit": {"groupId": "readers", "topics": [{"name": "read", "partitions": [{"partitionIndex": 0, "committedOffset": 0}]}]},
    "DeleteGroups": {"groupsNames": ["readers"]},
    "DeleteRecords": {"topics": [{"name": "read", "partitions": [{"partitionIndex": 0, "offset": -1}]}], "timeoutMs": 30000},
    "DeleteTopics": {"topicNames": ["read"], "timeoutMs": 30000},
    "DeleteAcls": {"filters": [ACL]},
    "/api/user": {"user": "rita", "delete": True},
}
HARMLESS_REQUESTS = {
    "DescribeAcls": ACL,
    "CreateTopics": {"topics": [{"name": "read", "numPartitions": 5, "replicationFactor": 1}], "timeoutMs": 30000},
    "CreatePartitions": {"topics": [{"name": "__consumer_offsets", "count": 9, "assignments": None}], "timeoutMs": 30000},
    "/api/acl": {"principal": "rita", "host": "*", "name": "read", "resource": 2, "operation": 3, "permission": 2},
    "/api/reset": {"group": "readers", "to": "start"},
    "/api/schema-save": {"subject": "s", "schema": '"long"', "type": "AVRO"},
}


# ---- the tables -------------------------------------------------------------------------------------------------------------
def commands(ctx):
    """What each destroys. `sluice docs cli` walks both tables, and ends at an entry that does not say."""
    page = Cli(ctx, "").text("docs", "cli")
    table = dict.fromkeys(re.findall(r"(?m)^### sluice (.+)$", page), "NOTHING")
    for begin, kind in (("Ask first", "IF_CONFIRMED"), ("Remove or replace", "AS_NAMED")):
        row = re.search(rf"(?m)^\| {begin}.*\| (.*) \|$", page)
        check(row, f"the reference has no row '{begin}'")
        table |= dict.fromkeys(re.findall("`(.*?)`", row[1]), kind)
    return table


def requests():
    table = {}
    for file, array in (("routes.c", "ROUTES"), ("call.c", "ALLOWED")):
        rows = re.search(rf"(?s){array}\[\] = \{{(.*?)\n\}};", (ROOT / "tools/console" / file).read_text())[1]
        for name, rest in re.findall(r'(?s)\{"(.*?)",(.*?)\}', rows):
            said = re.search(r"DESTROYS_(NOTHING|AS_NAMED|IF_CONFIRMED)", rest)
            check(said, f"{name} does not say what it can destroy")
            table[name] = said[1]
    return table


def those(table, kind):
    return {name for name, said in table.items() if said == kind}


def tables(ctx):
    table = commands(ctx) | requests()
    used = {*ON_A_BROKER, *ON_A_MIRROR, *ELSEWHERE, *DESTRUCTIVE_REQUESTS, "/api/call"}
    same(set(), those(table, "IF_CONFIRMED") ^ used, "entries that ask and have no destructive use here, or the other way round")
    same(set(), those(table, "AS_NAMED") ^ set(AS_NAMED), "entries that do not ask and have no reason here, or the other way round")


def needs_consent(uses, run, state):
    """`run(name, consents)` fails without consent, and changes nothing. With consent it does, which shows that the use is destructive."""
    before = state()
    for name in uses:
        run(name, False)
    same(set(), before ^ state(), "changes without consent")
    for name in uses:
        run(name, True)
        before = wait_until(lambda b=before: (now := state()) != b and now, LIMIT, f"a change by {name} with consent")


def run_command(cli, words, consents):
    said = cli.error(*words, *["--yes"] * consents, data=b"", status=0 if consents else 1)
    check(consents or "--yes" in said, f"{words} has failed for another reason: {said}")


def facts(cli, *listings):
    """The lines that these commands print."""
    return {f"{words}: {line}" for words in listings for line in cli.text(*words).splitlines()}


def topic_facts(cli, *topics):
    return facts(cli, ("topic", "describe", "*"), *(("config", "diff", "topic", topic) for topic in topics))


# ---- one broker -------------------------------------------------------------------------------------------------------------
class Scene:
    """A broker with something of everything that can be destroyed."""

    def __init__(self, ctx, name):
        self.ctx, self.console, self.has_schemas = ctx, Console(), have_decoder(ctx, f"consent/{name}/schemas")
        config = CONFIG | {"sluice.console.listener": self.console.address, "sluice.registry.anonymous": "write"}
        self.broker = broker_with_registry(ctx, config, name)[0] if self.has_schemas else ctx.broker(config, name)
        keep_up(self.broker)
        self.cli = cli = Cli(ctx, self.broker.bootstrap)
        cli.run("topic", "create", "read", "week", "copied", "restored", "paid")
        cli.run("topic", "create", "month", "deleted", "-c", "retention.ms=-1")
        for topic in ("month", "deleted"):
            write(self.broker, topic, 0, [b"old"], timestamp=LONG_AGO)
        write(self.broker, "read", 0, [b"a", b"b"], timestamp=LONG_AGO + 29 * DAY)
        write(self.broker, "week", 0, [(b"k", b"v")], timestamp=LONG_AGO + 29 * DAY)
        cli.run("group", "reset", "readers", "read", "--to", 1, "--yes")
        Transactions(spec.Apis(ctx.deps / "jars"), self.broker, "payer", "paid").write([b"open"])
        grants = [cli.text("acl", "allow", user, "read", "--topic", "read", "--json") for user in ("rita", "dora", "dirk")]
        cli.run("acl", "declare", data="".join(grants[1:]).encode())
        for user in ("rita", "dora"):
            cli.run("user", "set", user, data=b"secret")
        cli.run("user", "declare", "dora")
        texts = {"OLD_RECORD": json.dumps({"value": "v", "timestamp": LONG_AGO}), "GRANTS": grants[1], "SCHEMA": '"long"',
                 "MIRROR": f"bootstrap.servers={self.broker.bootstrap}\ntopics=read\n"}  # fmt: skip
        texts["PROPERTIES"] = f"node.id=1\nlog.dirs={self.broker.data}\n"
        self.files = {word: self.broker.dir / f"{word}.avsc" for word in texts}
        for word, text in texts.items():
            self.files[word].write_text(text)
        self.files |= {"DELETED": delete(self.broker, cli, "deleted")[0], "LOG_DIR": self.broker.data}
        self.files |= {"TOKEN": self.broker.data / "sluice.token"}
        if self.has_schemas:
            cli.run("schema", "add", "s", "-", data=b'"int"')

    def words(self, name, args):
        return [*name.split(), *(self.files.get(word, word) for word in args)]

    def state(self):
        listings = [("group", "lag"), ("acl", "list"), ("user", "list"), ("transaction", "list"), ("config", "diff", "broker", "default")]
        return topic_facts(self.cli, "month") | facts(self.cli, *listings, *[("schema", "list")] * self.has_schemas)

    def kept(self):
        """What a harmless use may add to, but not take from."""
        return {fact for fact in self.state() if "_schemas" not in fact} | {self.files["SCHEMA"].read_text()}

    def ask(self, name, body, status, **more):
        if name.startswith("/api/"):
            return self.console.ask(name.removeprefix("/api/"), token_of(self.broker), status, **body, **more)
        return self.console.ask("call", token_of(self.broker), status, api=name, request=body, **more)


def commands_on_a_broker(ctx):
    s = Scene(ctx, "commands")
    before = s.kept()
    for name in sorted(those(commands(ctx), "NOTHING")):
        if (args := HARMLESS.get(name, ())) is None or (name.startswith(("schema", "registry")) and not s.has_schemas):
            continue
        line = [s.cli.program, *map(str, s.words(name, args))]
        done = subprocess.run(line, env=s.cli.env, cwd=ctx.tmp, input="", capture_output=True, text=True, timeout=LIMIT, check=False)
        check(done.returncode in (0, 1), f"{name} needs a use in HARMLESS: {done.returncode}, {done.stderr}")
    same(set(), before - s.kept(), "what the commands that destroy nothing have removed or changed")
    uses = [name for name in ON_A_BROKER if s.has_schemas or name != "schema delete"]
    needs_consent(uses, lambda name, consents: run_command(s.cli, s.words(name, ON_A_BROKER[name]), consents), s.state)
    s.broker.stop()


def console_requests(ctx):
    s = Scene(ctx, "console")
    before = s.kept()
    shown = wait_until(lambda: s.ask("/api/topic", {"topic": "read"}, None).get("topic"), LIMIT, "the console to know the topic")
    for name in sorted(those(requests(), "NOTHING")):
        names = {"topic": "read", "group": "readers", "subject": "s"} if name.startswith("/") else {}
        s.ask(name, HARMLESS_REQUESTS.get(name, names), None)
    same(set(), before - s.kept(), "what the requests that destroy nothing have removed or changed")

    unset, append = 1, 2
    for change in (setting(NODE, "1", "log.retention.ms", "30"), setting(NODE, "", "log.cleanup.policy", "compact"),
                   setting(TOPIC, "month", "retention.ms", None, unset), setting(TOPIC, "month", "retention.bytes", "0")):  # fmt: skip
        check("records of" in s.ask("IncrementalAlterConfigs", change, 409, confirmed=True)["error"], f"no preview of {change}")
    s.ask("IncrementalAlterConfigs", setting(TOPIC, "month", "cleanup.policy", "compact", append), 403)
    s.ask("DeleteTopics", DESTRUCTIVE_REQUESTS["DeleteTopics"], 400, confirmed=True)

    def run(name, consents):
        accept = s.ask(name, DESTRUCTIVE_REQUESTS[name], 409, topicId=shown["id"]).get("accept")
        if consents:
            consent = {"accepted": accept} if accept else {"confirmed": True}
            same(None, s.ask(name, DESTRUCTIVE_REQUESTS[name], 200, topicId=shown["id"], **consent).get("refused"), f"error of {name}")

    needs_consent(DESTRUCTIVE_REQUESTS, run, s.state)
    s.broker.stop()


def answer_yes_after(cli, words, meanwhile):
    """The exit status, and what the command has said after its prompt."""
    keyboard, terminal = os.openpty()

    def read_until(text):
        said = b""
        while text not in said:
            check(select.select([keyboard], [], [], LIMIT)[0], f"{words} does not say {text}: {said}")
            said += os.read(keyboard, 4096)
        return said.decode()

    with open(keyboard, "wb", 0) as keys, open(terminal, "wb", 0) as tty:
        with subprocess.Popen([cli.program, *words], env=cli.env, stdin=tty, stderr=tty, stdout=subprocess.DEVNULL) as p:
            try:
                read_until(b"[y/N]")
                meanwhile()
                keys.write(b"y\n")
                status = p.wait(LIMIT)
            finally:
                p.kill()
        tty.write(b"(end)")
        return status, read_until(b"(end)")


def created_anew(ctx):
    broker = ctx.broker(CONFIG, "anew")
    cli = Cli(ctx, broker.bootstrap)

    def make():
        cli.run("topic", "create", "t")
        write(broker, "t", 0, [b"a", b"b"], timestamp=LONG_AGO + 29 * DAY)
        cli.run("group", "reset", "g", "t", "--to", 1, "--yes")
        return state()

    def state():
        return topic_facts(cli, "t") | facts(cli, ("group", "lag"))

    def remake():
        cli.run("topic", "delete", "t", "--yes")
        same(before, make(), "the new topic")

    before = make()
    for line in ("topic trim t --before end", "topic alter t retention.ms=7", "config set topic t retention.ms=7",
                 "group reset g t --to end", "group reset g --to end", "topic delete t"):  # fmt: skip
        status, said = answer_yes_after(cli, line.split(), remake)
        check(status == 1 and "created anew" in said, f"{line}: status {status}, {said}")
        same(before, state(), f"the topic after {line}")
    same(0, answer_yes_after(cli, ["topic", "delete", "t"], state)[0], "exit status for a topic that has stayed")
    broker.stop()


def remote_records(ctx):
    """The key that lets the end of tiering delete was set long before."""
    broker = ctx.broker(tiering.config(tiering.Directory(ctx.tmp / "store")), "tiered")
    cli = Cli(ctx, broker.bootstrap)
    tiering.create(broker, "t", settings=tiering.SMALL | {"remote.log.delete.on.disable": "true"})
    tiering.fill(broker, "t", 2)
    tiering.wait_remote(broker, "t")
    words = ("topic", "alter", "t", "remote.storage.enable=false")
    check("only in the remote store" in (said := cli.error(*words, "--timeout", "60s")), said)
    needs_consent(["the end of tiering"], lambda _, consents: run_command(cli, words, consents), lambda: topic_facts(cli, "t"))
    broker.stop()


# ---- several brokers --------------------------------------------------------------------------------------------------------
def commands_on_a_mirror(ctx):
    source, target = ctx.broker(BROKER, "source"), ctx.broker(BROKER, "target")
    there, here = Cli(ctx, source.bootstrap), Cli(ctx, target.bootstrap)
    with Mirror(ctx, source, target) as m:
        for topic in ("restarted", "forced"):
            create(source, topic)
            send(source, topic, [b"v"])
        for topic, deleting, writing in (("late", source, target), ("back", target, source)):
            table = Table(m, topic, [("k", "first")])
            table.write(deleting, [("k", None)])
            table.write(writing, [("k", "second")])
        m.start()
        m.until_copied({"restarted": 1, "forced": 1})
        m.kill()

        def run(name, consents):
            run_command(here, [*name.split(), *(m.file if word == "FILE" else word for word in ON_A_MIRROR[name])], consents)

        needs_consent(ON_A_MIRROR, run, lambda: facts(here, ("topic", "describe", "[a-z]*"), ("config", "diff", "topic", "restarted"))
                      | {f"source {fact}" for fact in topic_facts(there)})  # fmt: skip
    for broker in (source, target):
        broker.stop()


def commands_on_a_cluster(ctx):
    c = Cluster(ctx)
    node, _ = c.add(BOTH), c.add(BOTH)
    c.start()
    c.create("t", 1, 2)
    cli = Cli(ctx, c.bootstrap)
    needs_consent(["spread"], lambda _, consents: run_command(cli, ("spread", "t", "--replicas", 1), consents),
                  lambda: facts(cli, ("topic", "list")))  # fmt: skip
    c.settled_voters(2)
    c.stop()
    words = ("recover-quorum", "-c", node.properties)
    needs_consent(["recover-quorum"], lambda _, consents: run_command(cli, words, consents), lambda: facts(cli, (*words, "--dry-run")))


def clock_accept(ctx):
    c = Cluster(ctx)
    clocks.add_with_clock(c, BOTH)
    c.start()
    clocks.set_clock(c.nodes[0], clocks.YEAR)

    def state():
        return {line.split("\t")[1] for line in clocks.sluice(c, "clock", "show").stdout.splitlines()}

    def run(_, consents):
        done = clocks.sluice(c, "clock", "accept", *["--yes"] * consents, clock=clocks.YEAR)
        check(done.returncode == 0 if consents else done.returncode == 1 and "--yes" in done.stderr, f"{done}")

    c.until(lambda: state() - {"trusted"}, "the leap to be noticed")
    needs_consent(["clock accept"], run, state)
    c.stop()


def run(ctx):
    if ctx.upstream:
        return
    for test in (tables, commands_on_a_broker, console_requests, created_anew, remote_records, commands_on_a_mirror, commands_on_a_cluster,
                 clock_accept):  # fmt: skip
        ctx.results.run(f"consent/{test.__name__.replace('_', '-')}", lambda t=test: t(ctx), ctx.logs)
        ctx.kill_brokers()
