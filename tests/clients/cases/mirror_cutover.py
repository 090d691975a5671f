"""`sluice mirror` plan, status, move and promote succeed only for what they have verified, and print what they keep or rewind."""

import contextlib
import json
import re
import time

from lib import cluster, wire
from lib.mirror import BROKER, LIMIT, TARGET, Mirror, commit, committed, create, offsets, relayed, send
from lib.results import check, same
from lib.wait import wait_until

ACLS = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found": "true"}


def says(said, *texts):
    for text in texts:
        check(text in said, f"'{text}' is not in: {said}")


def begin(m, name, topics, settings=None):
    """Copies topics of 1,000 records, as a mirror that has the groups which begin with its name."""
    for topic in topics:
        create(m.source, topic)
        send(m.source, topic, [b"x"] * 1000)
    m.configure({"mirror.name": name, "topics": ",".join(topics), "groups": f"{name}*"} | (settings or {}))
    m.start()
    m.until_copied(dict.fromkeys(topics, 1))


def move(m, group, *args, **more):
    return m.sluice("mirror", "move", m.file, group, *args, **more)


def trim(m, topic, offset):
    m.sluice("topic", "trim", topic, "--before", offset, "-y", at=m.source)


def until_saved(m, group):
    m.until(lambda: f"/{group}\n" in m.sluice("consume", "_sluice_mirror", "--to", "end", "-f", "%k\\n")[0], "saved offsets")


@contextlib.contextmanager
def denied(m, broker, operation, *resource):
    """Afterwards the broker has no ACLs. Listing them may be denied, so they are deleted by a filter."""
    m.sluice("acl", "deny", "ANONYMOUS", operation, *resource, at=broker)
    try:
        yield
    finally:
        anything = {"resourceTypeFilter": 1, "patternTypeFilter": 1, "operation": 1, "permissionType": 1}
        anything |= dict.fromkeys(("resourceNameFilter", "principalFilter", "hostFilter"))
        m.sluice("api", "DeleteAcls", json.dumps({"filters": [anything]}), at=broker)


def once(relay, api, action):
    """Before the next such request reaches the target."""

    def hook(key):
        if key == api:
            relay.before = None
            action()

    relay.before = hook


def trimmed_by_mistake(m, _):
    """The standby has the last copy, whether a group has read it or not."""
    topics = {"mistake": 1000, "mistake-read": 400}
    begin(m, "mistake", list(topics))
    commit(m.source, "mistake", "mistake-read", 1000)
    for topic, offset in topics.items():
        trim(m, topic, offset)
    said = m.promote()[1]
    same([[0], [0]], [offsets(m.target, t, 1, wire.EARLIEST) for t in topics], "the log starts")
    says(said, "mistake-0 keeps the offsets 0 to 999", "mistake-read-0 keeps the offsets 0 to 399")
    for command in re.findall("`sluice (topic trim .*?)`", said):
        m.sluice(*command.split(), "-y")
    same([[1000], [400]], [offsets(m.target, t, 1, wire.EARLIEST) for t in topics], "the log starts after the advice")


def open_transaction(m, _):
    begin(m, "held", ["held"])
    m.driver.call("leave_open", bootstrap=m.source.bootstrap, topic="held")
    send(m.source, "held", [b"behind"] * 5000)
    sent = time.monotonic()

    def named_since_sent():
        """A report can name the transaction from a fetch that is older than the last batch."""
        since = time.monotonic() - sent - 0.01  # the age is in whole milliseconds
        s = m.status("held")
        return "transactional id undecided" in (s["message"] or "") and s["age_seconds"] < since and s

    status = m.until(named_since_sent, "the transaction's name")
    same((5001, "open_transaction"), (status["lag"], status["problem"]), "lag and problem")
    check(status["lag_seconds"] >= 0.6 and None not in (status["age_seconds"], status["groups_age_seconds"]), f"the times: {status}")
    same(5001, m.metrics()['sluice_mirror_lag_records{mirror="held",topic="held"}'], "the metric")
    same(5001, m.rows("mirror", "plan", m.file)[0]["missing"], "what the plan misses")
    says(m.promote("--wait", "0s", status=1)[1], "transactional id undecided")
    says(m.promote("--force", "-y")[1], "held-0 lacks 5001 offsets", "open transaction", "held is unverified", "offsets are unverified")
    m.driver.call("abort")


def move_after_promotion(m, _):
    topics = ["first", "second"]
    begin(m, "drain", topics)
    for group in ("drain", "drain-both"):
        commit(m.source, group, "first", 100)
    m.promote("first")
    for topic in topics:
        commit(m.source, "drain", topic, 900)
    move(m, "drain")
    same([[900]] * 2, [committed(m.target, "drain", topic) for topic in topics], "offsets with one topic promoted")
    commit(m.source, "drain", "second", 1000)
    says(m.promote()[1], "group drain has moved, but the target lacks its offset 1000")
    same("moved", m.rows("mirror", "move", m.file, "drain")[0]["done"], "a move with all topics promoted")
    same([1000], committed(m.target, "drain", "second"), "the offset")
    same("already moved", m.rows("mirror", "move", m.file, "drain")[0]["done"], "another move")
    says(move(m, "drain-nobody", status=1)[1], "no offsets")
    commit(m.source, "drain-both", "first", 1000)
    commit(m.target, "drain-both", "first", 300)
    says(move(m, "drain-both", status=1)[1], "both sides", "sluice group reset")
    same([300], committed(m.target, "drain-both", "first"), "the group's own offset")


def rewind(m, _):
    begin(m, "trial", ["trial"])
    commit(m.source, "trial", "trial", 100)
    commit(m.target, "trial", "trial", 900)
    until_saved(m, "trial")
    said = m.promote()[1]
    says(said, "rewinding group trial in partition trial-0 from offset 900 on the target to 100")
    (row,) = m.rows("mirror", "status", "trial", "--groups", status=None)
    same(["trial", "moved", 100, 100], [row[key] for key in ("group", "state", "source_offset", "target_offset")], "the group's status")


def hidden_group(m, _):
    begin(m, "hidden", ["hidden"], {"groups": "billing"})
    m.stop()
    commit(m.source, "billing", "hidden", 100)
    with denied(m, m.source, "describe", "--group", "billing"):
        m.sluice("acl", "allow", "ANONYMOUS", "all", "--cluster", at=m.source)
        m.sluice("acl", "deny", "ANONYMOUS", "describe", "--cluster", at=m.source)
        m.start()
        says(m.promote(status=1)[1], "billing", "GROUP_AUTHORIZATION_FAILED")
        says(m.sluice("mirror", "plan", m.file, status=1)[1], "billing", "GROUP_AUTHORIZATION_FAILED")
        m.until(lambda: "GROUP_AUTHORIZATION_FAILED" in m.sluice("mirror", "status", "hidden", status=None)[1], "the group's error")
        m.sluice("mirror", "status", "hidden", status=1)
        says(m.promote("--force", "-y")[1], "billing")
        m.configure({"mirror.name": "hidden", "topics": "hidden"})
        says(m.sluice("mirror", "plan", m.file, status=None)[1], "finds only the groups that this client may describe")
    move(m, "billing")
    same([100], committed(m.target, "billing", "hidden"), "the offset after the repair")


def expression(m, _):
    begin(m, "regex", ["regex"], {"groups": "a|b"})
    commit(m.source, "a", "regex", 100)
    says(m.sluice("mirror", "plan", m.file, status=1)[1], "a|b", "not regular expressions")
    says(m.promote(status=1)[1], "a|b")
    m.until(lambda: "a|b" in m.sluice("mirror", "status", "regex", status=None)[1], "the pattern in the status")
    m.sluice("mirror", "status", "regex", status=1)


def addresses(m, _):
    begin(m, "original", ["original"])
    for source, text in ((m.source, "the same cluster"), (m.target, "swapped")):
        m.configure({"bootstrap.servers": source.bootstrap, "mirror.name": "original", "topics": "original"})
        for command in ("plan", "run", "promote"):
            said = m.sluice("mirror", command, m.file, status=1, at=m.source)[1]
            check(text in said and "delete" not in said, f"{command}: {said}")
    check("_sluice_mirror" not in m.sluice("topic", "list", "-q", at=m.source)[0], "the source has got a state topic")


def failover_of_groups(m, _):
    begin(m, "odd", ["odd"])
    for group in ("odd-denied", "odd-large", "odd-plain"):
        commit(m.source, group, "odd", 100)
    partition = {"partitionIndex": 0, "committedOffset": 200, "committedMetadata": "m" * 5000}
    request = {"groupId": "odd-large", "topics": [{"name": "odd", "partitions": [partition]}]}
    m.sluice("api", "OffsetCommit", json.dumps(request), "-g", "odd-large", "-v", 7, at=m.source)
    says(m.sluice("mirror", "plan", m.file)[1], "odd-large has 5000 bytes", "offset.metadata.max.bytes")
    m.until(lambda: "odd-large has 5000 bytes" in m.sluice("mirror", "status", "odd", status=None)[1], "a warning in the status")
    until_saved(m, "odd-plain")
    with denied(m, m.target, "read", "--group", "odd-denied"):
        says(m.promote(status=1)[1], "odd-denied")
        says(m.promote("--force", "-y")[1], "odd-large loses the offset metadata", "odd-denied is left behind")
    send(m.target, "odd", [b"new"])
    move(m, "odd-denied", "--force")
    same([[100], [200], [100]], [committed(m.target, f"odd-{g}", "odd") for g in ("denied", "large", "plain")], "offsets")


def written_during_commits(m, relay):
    begin(m, "during", ["during"])
    commit(m.source, "during", "during", 100)

    def write():
        m.stop()
        send(m.source, "during", [b"late"] * 7)

    once(relay, wire.OFFSET_COMMIT, write)
    for seconds in (1, 4, 16, 64):  # until it gets that far
        said = m.promote("--wait", f"{seconds}s", status=1)[1]
        if not m.process:
            break
    says(said, "during-0")
    same("during", m.setting("during", "sluice.mirror"), "the setting of a topic that lacks records")


def written_at_the_cut(m, relay):
    """Five records are still copied, and three are not. A producer on the target takes their offsets at once."""
    begin(m, "cut", ["cut-a", "cut-b"])

    def after():
        send(m.source, "cut-a", [b"late"] * 3)
        send(m.target, "cut-a", [b"new"] * 4)

    def before():
        send(m.source, "cut-a", [b"copied"] * 5)
        m.until_copied({"cut-a": 1})
        once(relay, wire.INCREMENTAL_ALTER_CONFIGS, after)

    once(relay, wire.INCREMENTAL_ALTER_CONFIGS, before)
    for _ in range(2):
        says(m.promote(status=1)[1], "topic cut-a is promoted, but the source has 3 later offsets")
    m.until(lambda: "has 3 offsets" in (m.status("cut-a")["message"] or ""), "the count in the status")


def messages(m, _):
    begin(m, "worded", ["worded"])
    m.until(lambda: m.status("worded")["state"] == "copying", "a report")
    says(m.promote("worded", "tpyo*", status=1)[1], "matches tpyo*")
    m.stop()
    send(m.source, "worded", [b"missed"] * 5)
    trim(m, "worded", 1004)
    says(m.promote("--wait", "0s", status=1)[1], "must be running")
    m.start()
    m.until_problem("worded", "missed")
    said = m.promote()[1]
    check("must be running" not in said, f"a healthy promotion: {said}")
    says(said, "worded has missed 4 offsets")


def still_written(m, relay):
    begin(m, "busy", ["busy", "busy-not"])
    m.until(lambda: all(m.status(t)["state"] == "copying" for t in ("busy", "busy-not")), "a report")
    relay.before = lambda key: key == wire.LIST_OFFSETS and send(m.source, "busy", [b"more"])
    for seconds in (0.3, 1, 4):  # until it has compared twice
        if "written to" in (said := m.promote("--wait", f"{seconds * 1000:.0f}ms", status=1)[1]):
            break
    says(said, "partition busy-0 is still written to")


def replicas(m, _):
    c = cluster.Cluster(m.ctx, cluster.QUICK)
    for _ in range(3):
        c.add(cluster.BOTH, "sluice")
    try:
        c.start()
        m.sluice("topic", "create", "twice", "-r", 2, at=c)
        m.configure({"bootstrap.servers": c.bootstrap, "topics": "twice"})
        printed, said = wait_until(lambda: "twice" in (p := m.sluice("mirror", "plan", m.file, "--json", status=None))[0] and p,
                                   LIMIT, "the topic in the plan")
        says(said, "twice has replication factor 2 at the source, and only 1 on the target", "replication.factor")
        row = json.loads(printed.splitlines()[0])
        same((2, 1), (row["source_replicas"], row["target_replicas"]), "replication factors")
    finally:
        for node in c.nodes:
            node.kill()


def run(ctx):
    if ctx.upstream:
        return
    source = ctx.broker(BROKER | ACLS | {"offset.metadata.max.bytes": 5000}, "cutover-source")
    with relayed(ctx, TARGET | ACLS | {"log.retention.ms": -1}, "cutover-target") as (target, relay):

        def attempt(test):
            relay.before = None
            with Mirror(ctx, source, target, target_args=["-b", relay.address]) as m:
                m.log.unlink(missing_ok=True)
                test(m, relay)

        for test in (trimmed_by_mistake, open_transaction, move_after_promotion, rewind, expression, addresses, failover_of_groups,
                     written_during_commits, written_at_the_cut, messages, still_written, replicas, hidden_group):
            ctx.results.run(f"mirror_cutover/{test.__name__}", lambda test=test: attempt(test), ctx.logs)
