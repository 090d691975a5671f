"""Nothing grows with a broker's history: three nodes go through equal rounds of every kind of churn, and their memory,
descriptors, threads, mappings, files and fetch sessions level off.

SLUICE_TEST_ROUNDS=ROUNDSxSIZE sets the number of rounds, and how often each repeats every kind. A leak shows as growth from the
second half's first round to its last. The lowest of several samples counts, because background work comes and goes.
"""

import json
import os
import pathlib
import time

from clustered import health
from lib import batch, logins, spec, tiering
from lib.by_hand import GROUP, Coordinator, Transactions
from lib.cluster import BOTH, Cluster
from lib.console import Console, keep_up
from lib.registry import have_decoder
from lib.results import check, same
from lib.schema_registry import Api, record
from lib.wait import free_port

ROUNDS, SIZE = map(int, os.environ.get("SLUICE_TEST_ROUNDS", "10x8").split("x"))
IDLE_PARTITIONS = 25 * SIZE  # a follower's fetch session has them all
CONFIG = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS;User:bob",
    "auto.leader.rebalance.enable": "false",
    "log.segment.delete.delay.ms": 500,
    "log.retention.check.interval.ms": 500,
    "log.cleaner.backoff.ms": 500,
    "producer.id.expiration.ms": 2000,
    "producer.id.expiration.check.interval.ms": 500,
    "transactional.id.expiration.ms": 2000,
    "transaction.remove.expired.transaction.cleanup.interval.ms": 500,
    "share.coordinator.state.topic.num.partitions": 1,
    "sluice.journal.file.bytes": 2 << 20,
    "sluice.journal.files": 4,
    "connection.failed.authentication.delay.ms": 0,
    "sluice.registry.anonymous": "write",
}
HEARTBEATS = {
    "ConsumerGroupHeartbeat": {"SubscribedTopicNames": ["steady"], "RebalanceTimeoutMs": 60_000, "TopicPartitions": []},
    "ShareGroupHeartbeat": {"SubscribedTopicNames": ["steady"]},
    "StreamsGroupHeartbeat": {
        "Topology": {"Subtopologies": [{"SubtopologyId": "0", "SourceTopics": ["steady"]}]},
        "RebalanceTimeoutMs": 60_000,
        "ProcessId": "process",
        **{tasks: [] for tasks in ("ActiveTasks", "StandbyTasks", "WarmupTasks")},
    },
}
# What may be gained over the second half. Pools and the internal topics' recent records account for the memory.
SLACK = {"memory": 4 << 20, "descriptors": 8, "threads": 4, "mappings": 40, "files": 8, "fetch sessions": 2, "metric series": 20}


# ---- the kinds of churn: each leaves the cluster as it found it. `name` is new every time --------------------------------------
def topics(c, name):
    c.create(name, 3)
    c.write(name, b"record")
    c.sluice("topic", "delete", name, "--yes")


def groups(c, name):
    for api, joining in {"JoinGroup": {}, **HEARTBEATS}.items():
        ids = {"GroupId": f"{name}-{api}", "MemberId": "AAAAAAAAAAAAAAAAAAAAAQ"}
        at = Coordinator(c.apis, c.node(1), ids["GroupId"], GROUP)
        if api == "JoinGroup":
            request = {**ids, "MemberId": "", "SessionTimeoutMs": 30_000, "ProtocolType": "p", "Protocols": [{"Name": "n"}]}
            at.call("LeaveGroup", 1, {**ids, "MemberId": at.call(api, 0, request)["MemberId"]})
            at.call("OffsetCommit", 2, {"GroupId": ids["GroupId"], "Topics": [{"Name": "steady", "Partitions": [{}]}]})
        else:
            version = 0 if api.startswith("Streams") else 1
            at.call(api, version, {**ids, **joining, "MemberEpoch": 0})
            at.call(api, version, {**ids, "MemberEpoch": -1})
        at.call("DeleteGroups", 1, {"GroupsNames": [ids["GroupId"]]})


def transactions(c, name):
    producer = Transactions(c.apis, c.node(c.partitions("steady")[0].leader), name, "steady")
    for commit in (False, True):
        producer.write([b"in a transaction"])
        producer.end(commit)


def producers(c, _):
    for _ in range(10):
        c.write("steady", b"of a new producer id")


def rolls(c, name):
    for topic in ("tiered", "compacted"):
        records = batch.encode([(b"key", name.encode() * 50)])
        for _ in range(3):
            c.at_leader(topic, 0, lambda to, topic=topic, records=records: to.produce(topic, 0, records))


def clients(c, name):
    """Each connection has a new client id, and replaces the fetch session of the one before."""
    for node in c.nodes:
        caller = spec.Caller(c.apis, node.host, node.port, name)
        wanted = [{"Topic": "idle", "Partitions": [{"Partition": p, "PartitionMaxBytes": 100} for p in range(IDLE_PARTITIONS)]}]
        request = {"ReplicaId": -1, "SessionId": c.sessions.get(node.id, 0), "SessionEpoch": 0, "Topics": wanted}
        c.sessions[node.id] = caller.call("Fetch", 11, request)["SessionId"]
        caller.close()
        health.get(node, "/metrics")


def security(c, name):
    acl = {"Operation": 3, "PermissionType": 3}
    one = {**acl, "ResourceType": 2, "ResourceName": name, "ResourcePatternType": 3, "Principal": f"User:{name}", "Host": "*"}
    same(0, c.node(1).call("CreateAcls", 2, {"Creations": [one]})["Results"][0]["ErrorCode"], "error of CreateAcls")
    which = {**acl, "ResourceTypeFilter": 2, "ResourceNameFilter": name, "PatternTypeFilter": 3}
    which |= {"PrincipalFilter": None, "HostFilter": None}
    same(1, len(c.node(1).call("DeleteAcls", 2, {"Filters": [which]})["FilterResults"][0]["MatchingAcls"]), "deleted ACLs")
    user = {"Name": name, "Mechanism": 1}
    added = {"Upsertions": [{**user, "Iterations": 4096, "Salt": b"salt", "SaltedPassword": bytes(32)}]}
    for request in (added, {"Deletions": [user]}):
        same(0, c.node(1).call("AlterUserScramCredentials", 0, request)["Results"][0]["ErrorCode"], "error of a user's change")
    for remove in (False, True):
        entry = {"Entity": [{"EntityType": "client-id", "EntityName": name}]}
        entry["Ops"] = [{"Key": "consumer_byte_rate", "Value": 1e9, "Remove": remove}]
        same(0, c.node(1).call("AlterClientQuotas", 0, {"Entries": [entry]})["Entries"][0]["ErrorCode"], "error of a quota's change")


def authentications(c, name):
    for node in c.nodes:
        same(logins.FAILED, logins.Session(node, "SASL").plain(name)["ErrorCode"], "error of an unknown user")
        same(0, logins.Session(node, "SASL").scram("steady")["ErrorCode"], "error of SCRAM")
    owner = logins.Session(c.node(1), "SASL")
    same(0, owner.plain("alice")["ErrorCode"], "error of PLAIN")
    token = owner.new_token()
    c.until(lambda: not logins.Session(c.node(1), "SASL").by_token(token)["ErrorCode"], "an authentication by the token")
    same(0, owner.call("ExpireDelegationToken", 2, {"Hmac": token["Hmac"], "ExpiryTimePeriodMs": -1})["ErrorCode"], "error of its expiry")


def schemas(c, name):
    c.node(1).registry.register(name, record(doc=name))
    for node in c.nodes:
        same([1], node.registry.like().get(f"/subjects/{name}/versions"), "versions")
    c.node(1).registry.purge(name)


def console(c, _):
    for node in c.nodes:
        session = node.console.ask("login", user="bob", password=logins.password_of("bob"))["session"]
        node.console.ask("cluster", session)
        node.console.ask("topics", session)
        node.console.ask("records", session, topic="moving", parts=[{"partition": 0, "at": 0, "until": 1}])
        node.console.ask("logout", session)


def reassignments(c, _):
    """With an election, and a fetcher that catches up."""
    for replicas in ([3, 2], [1, 2]):
        moves = [{"Name": "moving", "Partitions": [{"PartitionIndex": 0, "Replicas": replicas}]}]
        c.node(1).call("AlterPartitionReassignments", 0, {"Topics": moves})
        c.until(lambda replicas=replicas: all(c.partitions("moving", n)[0].replicas == replicas for n in c.nodes), "the move")


KINDS = (topics, groups, transactions, producers, rolls, clients, security, authentications, schemas, console, reassignments)


# ---- measuring -------------------------------------------------------------------------------------------------------------------
def sample(node):
    proc = pathlib.Path(f"/proc/{node.pid}")
    page = health.get(node, "/metrics")[1].splitlines()
    return {
        "memory": node.rss_bytes("RssAnon"),
        "descriptors": len(os.listdir(proc / "fd")),
        "threads": len(os.listdir(proc / "task")),
        "mappings": len((proc / "maps").read_text().splitlines()),
        "files": sum(len(dirs) + len(files) for _, dirs, files in os.walk(node.data)),
        "fetch sessions": next(int(line.split()[1]) for line in page if line.startswith('sluice_limit_used{limit="fetch_sessions"}')),
        # An API's 25 series appear with its first request, which an election or a new block of producer ids can cause at any time.
        "metric series": sum(not line.startswith("sluice_request_duration_ns") for line in page),
    }


def measure(c):
    for topic in ("steady", "tiered"):
        c.sluice("topic", "trim", topic, "--before", "end", "--yes")
    samples = []
    for _ in range(4):
        time.sleep(1)
        samples.append([sample(n) for n in c.nodes])
    return [{what: min(s[i][what] for s in samples) for what in SLACK} for i in range(len(c.nodes))]


def check_level(ctx, rounds, slack):
    middle, last = rounds[len(rounds) // 2], rounds[-1]
    ctx.results.say(f"      after {len(rounds) // 2 + 1} rounds: {json.dumps(middle)}\n      after {len(rounds)}: {json.dumps(last)}")
    grown = [f"{what} of node {i + 1}: {[r[i][what] for r in rounds]}" for i in range(len(last)) for what in slack
             if last[i][what] > middle[i][what] + slack[what]]
    check(not grown, "\n".join(grown))


def restart(c):
    for _ in range(max(SIZE // 4, 1)):
        for topic in ("steady", "compacted"):
            c.at_leader(topic, 0, lambda to, topic=topic: to.produce(topic, 0, batch.encode([(b"key", b"before a restart")])))
        c.node(3).stop()
        c.start()


def levels_off(ctx):
    if not have_decoder(ctx, "cluster/ageing/levels_off"):
        return
    with tiering.directory(ctx) as store:
        c = Cluster(ctx, CONFIG)
        c.sessions = {}
        for reactors in (1, 4, 3):
            node = c.add(BOTH, config={**tiering.config(store), **CONFIG, "sluice.reactors": reactors})
            node.binary = ctx.unsanitized("sluiced")  # a sanitizer keeps what is freed
            node.registry, node.console = Api(), Console()
            node.config |= logins.listening(node, {"SASL": "SASL_PLAINTEXT"}, controller=True)
            node.config |= {"sluice.registry.listener": node.registry.address, "sluice.console.listener": node.console.address}
            node.config["sluice.metrics.listener"] = f":{free_port()}"
        c.start()
        for node in c.nodes:
            keep_up(node)
            node.registry.wait_ready()
        logins.Session(c.node(1)).add_user("steady")
        c.until(lambda: all(logins.Session(node).users() for node in c.nodes), "all nodes to know the user")
        c.create("idle", IDLE_PARTITIONS)
        c.create("steady", replicas=c.nodes)
        c.create("moving", replicas=c.nodes[:2])
        c.write("moving", bytes(100_000))
        c.create("tiered", replicas=c.nodes, config=tiering.SMALL | {"segment.bytes": 1000})
        c.create("compacted", replicas=c.nodes, config={"cleanup.policy": "compact", "segment.bytes": 10_000})
        rounds = []
        for number in range(ROUNDS):
            for i in range(SIZE):
                for kind in KINDS:
                    kind(c, f"churn-{number:03}-{i:03}")
            rounds.append(measure(c))
        check_level(ctx, rounds, SLACK)
        rounds = []
        for _ in range(ROUNDS):  # apart, since a restart hides what has leaked in memory
            restart(c)
            rounds.append(measure(c))
        check_level(ctx, rounds, {"files": 4})
        c.stop()


CASES = []
LONG = [levels_off]
