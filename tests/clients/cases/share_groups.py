"""Share groups (KIP-932) with real clients, and over kills of readers and of the broker.

A driver's command `share` is a member that does with each record what its first word says (accept, release, reject), until it has
had so many deliveries, and tells each with its delivery count.
"""

import collections
import contextlib
import json
import signal
import subprocess

from lib import batch, drivers, rights, share, wire
from lib.results import check, same
from lib.spec import Apis
from lib.wait import wait_until

from cases.streams import Application

STATE_TOPIC, LIMIT = "__share_group_state", 5
TOPIC_AUTHORIZATION_FAILED, UNSUPPORTED_VERSION, SESSION_LIMIT_REACHED = 29, 35, 133
CONFIG = {**share.CONFIG, "share.coordinator.state.topic.prune.interval.ms": 300, "log.cleaner.backoff.ms": 100}


def send(broker, topic, values, partition=0, each=10, **more):
    with wire.Connection(broker.host, broker.port, 60) as c:
        wait_until(lambda: c.list_offset(topic, partition, wire.LATEST)[0] == wire.NONE, 60, "the partition's leader")
        for at in range(0, len(values), each):
            same(0, c.produce(topic, partition, batch.encode(values[at : at + each], **more)).error, "error of Produce")


def jobs(partition):
    return [f"{'release' if i % 50 == 7 else 'reject' if i % 9 == 0 else 'accept'} {partition} {i}" for i in range(100)]


def work_off(driver, bootstrap, name, partitions):
    """What is released comes again up to the limit, all else once."""
    want = [[v, n + 1] for p in range(partitions) for v in jobs(p) for n in range(LIMIT if "release" in v else 1)]
    seen = driver.call("share", bootstrap=bootstrap, topic=name, group=name, deliveries=len(want))["seen"]
    same(sorted(want), sorted(seen), "deliveries")


def verdicts(apis, broker, name, driver):
    share.prepare(broker, name, 2)
    for p, codec in enumerate(("none", "gzip")):
        send(broker, name, [v.encode() for v in jobs(p)], p, codec=codec)
    work_off(driver, broker.bootstrap, name, 2)
    same([0, 0], share.Member(apis, broker, name).lags(), "lags")


def java(ctx, apis, broker):
    with contextlib.closing(drivers.java(ctx.deps, ctx.tmp / "java.log", heap="192m")) as driver:
        verdicts(apis, broker, "java", driver)
        args = ["--bootstrap-server", broker.bootstrap, "--describe", "--group", "java"]
        shown = driver.call("tool", **{"class": "org.apache.kafka.tools.consumer.group.ShareGroupCommand", "args": args})["text"]
        same(["0", "0"], [row.split()[-1] for row in shown.splitlines() if row.startswith("java")], f"lags in {shown}")
        for c in driver.call("share_checks", bootstrap=broker.bootstrap, ours=not ctx.upstream, timeout=400)["checks"]:
            ctx.results.run(f"share-groups/java/{c['name']}", lambda c=c: check(c["ok"], c.get("error")))
        ctx.results.run("share-groups/java/accept-after-restart", lambda: accept_after_restart(apis, broker, driver), ctx.logs)


def accept_after_restart(apis, broker, driver):
    """A lock ends with the broker, so the acknowledgement fails and the record comes again.

    Java makes up UnknownServerException for an acknowledgement that it does not send, because it still waits to reconnect.
    """
    members = {"reconnected": (0, "NetworkException"), "backing-off": (600_000, "UnknownServerException")}
    for name, (backoff, _) in members.items():
        share.prepare(broker, name, 1)
        send(broker, name, [b"job"])
        driver.call("share_hold", bootstrap=broker.bootstrap, group=name, backoff=backoff)
    broker.stop()
    broker.start()
    for name, (_, error) in members.items():
        same(error, driver.call("share_accept_held", group=name)["result"], f"the acknowledgement of {name}")
        same([0], list(share.Member(apis, broker, name).take()), f"offsets of {name}")


def other_client(ctx, apis, broker, name, kind):
    with contextlib.closing(drivers.of_kind(kind, ctx.deps, ctx.tmp / f"{name}.log")) as driver:
        verdicts(apis, broker, name, driver)


# ---- by hand ---------------------------------------------------------------------------------------------------------
def full_window(apis, broker):
    """A record that stays open holds the group within its limit of locks; a connection that ends gives it back."""
    share.prepare(broker, "window", 1, {"share.partition.max.record.locks": 100})
    send(broker, "window", [b"x"] * 150)
    first, second = (share.Member(apis, broker, "window", m).join() for m in "ab")
    same(list(range(100)), list(first.take()), "offsets")
    first.acknowledge((1, 99, share.ACCEPT))
    same({}, second.fetch(), "records beyond the limit")
    first.caller.close()
    same({0: 2}, second.take(), "what the other had held")
    second.acknowledge((0, 0, share.ACCEPT))
    same({}, second.fetch(MaxBytes=0, MaxWaitMs=600_000), "records for MaxBytes 0")
    same(list(range(100, 150)), list(second.take()), "offsets")


def large_batch(apis, broker):
    """A partition with a large batch is served although the others always have records."""
    share.prepare(broker, "large", 3)
    member, ends = share.Member(apis, broker, "large").join(3), [0, 0, 0]
    request = {**member.ids, "MaxWaitMs": 500, "MinBytes": 1, "MaxRecords": 500, "BatchSize": 500,
               "Topics": [{"TopicId": member.topic, "Partitions": [{"PartitionIndex": p} for p in range(3)]}]}
    for epoch in range(30):
        for p in range(3):
            send(broker, "large", [bytes(300_000 if epoch == 10 else 100)], p)
        for topic in member.caller.call("ShareFetch", 2, {**request, "ShareSessionEpoch": epoch})["Responses"]:
            for p in topic["Partitions"]:
                for acquired in p["AcquiredRecords"]:
                    ends[p["PartitionIndex"]] = acquired["LastOffset"] + 1
    check(min(ends) > 20, f"of 30 records the partitions delivered {ends}")


def compacted(apis, broker):
    """Offsets that compaction has emptied hold nobody up."""
    settings = {"cleanup.policy": "compact", "segment.bytes": 1 << 20, "min.cleanable.dirty.ratio": 0.01}
    share.prepare(broker, "compacted", 1, {"share.partition.max.record.locks": 100}, settings)
    send(broker, "compacted", [(b"once", b"x")] + [(b"key", bytes(4000))] * 300)
    with wire.Connection(broker.host, broker.port, 60) as c:
        wait_until(lambda: len(c.fetch("compacted", 0, 0).records) < 1 << 19, 60, "compaction")
    member, seen = share.Member(apis, broker, "compacted").join(), []
    while 300 not in seen:
        got = member.take(MaxBytes=100_000)
        member.acknowledge(*((o, o, share.ACCEPT) for o in got))
        seen += got
    check(seen[0] == 0 and len(seen) == len(set(seen)), f"offsets {seen}")
    same([0], member.lags(), "lag")


def command_line(ctx, apis, broker):
    """The lag of all groups takes in share groups and streams groups."""
    share.prepare(broker, "seen-topic", 1)
    send(broker, "seen-topic", [b"x"] * 10)
    member = share.Member(apis, broker, "seen-topic").join()
    member.take()
    member.acknowledge((0, 2, share.ACCEPT))
    member.acknowledge((9, 9, share.RELEASE))  # upstream stores the start with the next write
    beat = rights.heartbeats("seen", 0)["StreamsGroupHeartbeat"]
    wait_until(lambda: not member.caller.call("StreamsGroupHeartbeat", 0, beat)["ErrorCode"], 60, "a streams group")
    done = subprocess.run([ctx.build / "sluice", "group", "lag", "-b", broker.bootstrap], capture_output=True, text=True, check=False)
    same((0, ""), (done.returncode, done.stderr), "status and errors")
    check("seen-topic\tseen-topic\t1\t7\tStable\t1\t0" in done.stdout.splitlines(), done.stdout)


def switched_on(apis, broker):
    """As in a directory that was made without share.version."""
    member = share.Member(apis, broker, "window")
    for level, kind, error in ((0, 2, UNSUPPORTED_VERSION), (1, 1, wire.NONE)):
        update = {"FeatureUpdates": [{"Feature": "share.version", "MaxVersionLevel": level, "UpgradeType": kind}]}
        same(0, member.caller.call("UpdateFeatures", 2, update)["ErrorCode"], "error of UpdateFeatures")
        wait_until(lambda error=error: member.caller.call("ShareFetch", 2, member.ids)["ErrorCode"] == error, 60, f"level {level}")


def right_revoked(ctx):
    """A session names its partitions once, and must not keep them open."""
    guarded = rights.Guarded(ctx.broker({**CONFIG, "group.share.max.share.sessions": 1, "group.share.max.size": 1}, "guarded", start=False))
    broker, acls = guarded.broker, [rights.acl(rights.GROUP, rights.READ), rights.acl(rights.TOPIC, rights.READ)]
    broker.start()
    share.prepare(broker, "secret", 1)
    guarded.set_acls(acls)
    bob = share.Member(guarded.apis, broker, "secret").join()
    bob.caller = guarded.user("bob")
    send(broker, "secret", [b"for bob"])
    same({0: 1}, bob.take(), "records")
    guarded.set_acls(acls[:1])
    send(broker, "secret", [b"not for bob"])
    got = bob.ask("ShareFetch", 0, Topics=[], MaxWaitMs=1000, MaxRecords=5)
    same((TOPIC_AUTHORIZATION_FAILED, []), (got["ErrorCode"], got["AcquiredRecords"]), "a fetch")
    same(TOPIC_AUTHORIZATION_FAILED, bob.ask("ShareAcknowledge", 0, [(0, 0, share.ACCEPT)])["ErrorCode"], "an acknowledgement")
    same(SESSION_LIMIT_REACHED, guarded.admin.call("ShareFetch", 2, {**bob.ids, "MemberId": "next"})["ErrorCode"], "a second session")
    broker.stop()


def nothing_skipped(apis, broker):
    """Ours only. A group that begins at the end keeps that place over a kill, and reads new partitions from their start."""
    share.prepare(broker, "latest", 1, {"share.auto.offset.reset": "latest"})
    send(broker, "latest", [b"before"])
    member = share.Member(apis, broker, "latest").join()
    wait_until(lambda: not member.fetch() and member.lags() == [0], 60, "the group's start")
    member.caller.call("CreatePartitions", 3, {"Topics": [{"Name": "latest", "Count": 2, "Assignments": None}], "TimeoutMs": 30000})
    for p in range(2):
        send(broker, "latest", [b"after"], p)
    broker.kill()
    broker.start()
    member = share.Member(apis, broker, "latest").join(2)
    same([{1: 1}, {0: 1}], [member.take(p) for p in range(2)], "records")


def bounded(apis, broker):
    """Ours only. A small request takes neither the room of other groups nor memory without end."""
    member = share.Member(apis, broker, "seen-topic", "greedy")

    def ask(api, version, partitions):
        return member.caller.call(api, version, {"GroupId": "large", "Topics": [{"TopicId": member.topic, "Partitions": partitions}]})

    invented = [{"TopicId": member.topic, "Partitions": [{"PartitionIndex": p} for p in range(100)]}]
    same(SESSION_LIMIT_REACHED, member.caller.call("ShareFetch", 2, {**member.ids, "Topics": invented})["ErrorCode"], "error")
    wait_until(lambda: not rights.errors(ask("InitializeShareGroupState", 0, [{}])), 60, "the state")
    rows = [{"FirstOffset": o, "LastOffset": o, "DeliveryCount": 1} for o in range(0, 4000, 2)]
    same([], rights.errors(ask("WriteShareGroupState", 1, [{"StateBatches": rows}])), "errors of the write")
    read = apis["ReadShareGroupState"]
    body = read.request.encode(0, {"GroupId": "large", "Topics": [{"TopicId": member.topic, "Partitions": [{}] * 1000}]})
    size = len(member.caller.raw(read, 0, body))
    check(1 << 20 < size < 8 << 20, f"an answer of {size} bytes")


def state_is_cut(apis, broker):
    """Ours only: upstream waits for 500 updates of every share partition, or five minutes."""
    asked = {"Resources": [{"ResourceType": 2, "ResourceName": STATE_TOPIC, "ConfigurationKeys": ["cleanup.policy", "retention.ms"]}]}
    got = share.Member(apis, broker, STATE_TOPIC).caller.call("DescribeConfigs", 4, asked)["Results"][0]["Configs"]
    same({"cleanup.policy": "delete", "retention.ms": "-1"}, {c["Name"]: c["Value"] for c in got}, "settings")
    with wire.Connection(broker.host, broker.port, 60) as c:
        wait_until(lambda: any(c.list_offset(STATE_TOPIC, p, wire.EARLIEST)[2] > 0 for p in range(3)), 60, "a cut")


# ---- upstream's VerifiableShareConsumer ------------------------------------------------------------------------------
class Readers:
    """Two of them in the group that is named as their topic, and what they have printed."""

    def __init__(self, ctx, bootstrap, name):
        args = ("org.apache.kafka.tools.VerifiableShareConsumer", "--bootstrap-server", bootstrap, "--topic", name, "--group-id", name)
        self.apps = [Application(ctx, f"{name}-{mode}", (*args, "--acknowledgement-mode", mode)) for mode in ("sync", "auto")]
        for app in self.apps:
            app.start()

    def close(self):
        for app in self.apps:
            app.kill()

    def told(self, event, apps=None):
        """How often each (partition, offset) was named in such an event."""
        found = collections.Counter()
        for line in (line for app in apps or self.apps for line in app.log.read_text().splitlines() if f'"{event}"' in line):
            with contextlib.suppress(json.JSONDecodeError):  # cut by a kill
                e = json.loads(line)
                found.update((p["partition"], o) for p in e["partitions"] for o in p["offsets"] if e.get("success", True))
        return found

    def verify(self, ends):
        wanted = {(p, o) for p, end in enumerate(ends) for o in range(end)}
        same([], sorted(wanted ^ set(self.told("records_consumed")))[:10], "records that nobody got")
        accepted = self.told("offsets_acknowledged")
        same([], [r for r, n in accepted.items() if n > 1][:10], "records accepted twice")
        check(len(accepted) > len(wanted) // 2, f"only {len(accepted)} of {len(wanted)} were answered as accepted")


def kills(ctx, apis, broker):
    """A reader is frozen, so that it is killed with records in its hands; the broker is killed in the middle of the work."""
    share.prepare(broker, "kills", 1)
    sent = 0

    def more(n):
        nonlocal sent
        send(broker, "kills", [b"job"] * n, each=50)
        sent += n

    with contextlib.closing(Readers(ctx, broker.bootstrap, "kills")) as readers:
        for i in range(8 if ctx.long else 1):
            app, since = readers.apps[i % 2], sent

            def reads(app=app, since=since):
                more(50)
                return any(o >= since for _, o in readers.told("records_consumed", [app]))

            wait_until(reads, 120, "the reader to read", step=0.1, max_step=0.5)
            app.process.send_signal(signal.SIGSTOP)
            more(3000)
            app.kill()
            app.start()
            more(3000)
            broker.kill()
            broker.start()
            more(3000)
        looker = share.Member(apis, broker, "kills")
        wait_until(lambda: looker.lags() == [0], 120, "all records to be acknowledged", step=0.1)
        readers.verify([sent])
        broker.stop()  # under fetches that wait
    broker.start()


def run(ctx):
    apis, broker = Apis(ctx.deps / "jars"), ctx.broker(CONFIG)
    cases = {"java": lambda: java(ctx, apis, broker), "confluent": lambda: other_client(ctx, apis, broker, "confluent", "share")}
    if drivers.have_franz(ctx):
        cases["franz-go"] = lambda: other_client(ctx, apis, broker, "franz-go", "franz-go")
    cases |= {"full-window": lambda: full_window(apis, broker), "compacted": lambda: compacted(apis, broker)}
    cases |= {"switched-on": lambda: switched_on(apis, broker), "right-revoked": lambda: right_revoked(ctx)}
    cases["large-batch"] = lambda: large_batch(apis, broker)
    cases["command-line"] = lambda: command_line(ctx, apis, broker)
    if ctx.long:
        cases["kills"] = lambda: kills(ctx, apis, broker)
    if not ctx.upstream:
        cases["bounded"] = lambda: bounded(apis, broker)
        cases |= {"nothing-skipped": lambda: nothing_skipped(apis, broker), "state-is-cut": lambda: state_is_cut(apis, broker)}
    for name, body in {**cases, "clean-stop": broker.stop}.items():
        ctx.results.run(f"share-groups/{name}", body, ctx.logs)
