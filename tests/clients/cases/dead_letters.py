"""Dead-letter topics of share groups (KIP-1191). Each test has a topic and a group of its name, and the topic dlq.NAME."""

import contextlib
import random
import shlex
import time

from lib import batch, drivers, logins, share, tiering, wire
from lib.results import check, same
from lib.spec import Apis, Caller
from lib.wait import wait_until

from cases import share_groups
from cases.cli import Cli
from cases.share_groups import send
from cases.state_handover import Transaction, ask

REJECTED, EXCEEDED = "Offset rejected by client.", "Offset delivery count exceeded the threshold."
KEY = "errors.deadletterqueue."
ENABLED = {KEY + "group.enable": "true"}
ARCHIVING, BROKER_RESOURCE = 3, 4


def letter(name, offset, key=None, value=None, count=1, cause=REJECTED, partition=0):
    headers = {"topic": name, "partition": partition, "offset": offset, "group": name, "delivery.count": count, "message": cause}
    return tuple((f"__dlq.errors.{k}", str(v).encode()) for k, v in headers.items()), key, value


def read(broker, topic, partition=0):
    found = []
    with wire.Connection(broker.host, broker.port, 60) as c:
        while data := c.fetch(topic, partition, len(found), 0).records:
            found += [r for head, raw in batch.batches(data) for r in batch.decode_records(head, raw)]
    check(all(abs(r.timestamp / 1000 - time.time()) < 3600 for r in found), "a letter has the timestamp of its record")
    return [(tuple(r.headers), r.key, r.value) for r in found]


def expect(broker, name, letters, partition=0):
    wait_until(lambda: len(read(broker, f"dlq.{name}", partition)) >= len(letters), 90, f"the letters of {name}")
    same(sorted(letters), sorted(read(broker, f"dlq.{name}", partition)), "letters")


def set_level(apis, broker, level):
    with contextlib.closing(Caller(apis, broker.host, broker.port)) as c:
        update = {"Feature": "share.version", "MaxVersionLevel": level, "UpgradeType": 1 if level == 2 else 2}
        ask(c, "UpdateFeatures", 2, FeatureUpdates=[update])


def group_settings(name):
    return {KEY + "topic.name": f"dlq.{name}", KEY + "copy.record.enable": "true"}


def prepare(broker, name, group=None, topic=None, letters=ENABLED):
    """`letters`: the settings of the dead-letter topic; None: it does not exist."""
    settings = group_settings(name) | (group or {})
    if letters is not None:
        tiering.create(broker, settings[KEY + "topic.name"], 1, letters)
    share.prepare(broker, name, 1, settings, topic)


def settle(member, partition=0):
    """Only a fetch makes a new leader load the state."""

    def done():
        same({}, member.fetch(partition, MaxWaitMs=10), "records that come again")
        return 0 in member.lags()

    wait_until(done, 90, f"the lag of {member.name} to be 0")


def reject(apis, broker, name, records, partition=0):
    member = share.Member(apis, broker, name).join()
    while records > 0:
        got = member.take(partition)
        member.acknowledge((min(got), max(got), share.REJECT), partition=partition)
        records -= len(got)
    return member


def causes(apis, broker):
    """Rejected at the first and the last delivery; released, expired, and left behind by a closed connection at the last."""
    prepare(broker, "causes", {"share.delivery.count.limit": 2})
    records = [(b"k", b"v", [("own", b"header")]), (b"key", None), (None, b"value"), (b"", b""), (b"k", b"expires"), (b"k", b"accepted")]
    send(broker, "causes", records, timestamp=tiering.TIME)
    member = share.Member(apis, broker, "causes").join()
    member.take()
    member.acknowledge((0, 0, share.REJECT), (1, 4, share.RELEASE), (5, 5, share.ACCEPT))
    one = {"MaxRecords": 1, "ShareAcquireMode": 1}
    for offset, verdict in ((1, share.REJECT), (2, share.RELEASE)):
        same({offset: 2}, member.take(**one), "records")
        member.acknowledge((offset, offset, verdict))
    same({3: 2}, member.take(**one), "records")
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.alter_config("causes", {"share.record.lock.duration.ms": 1000}, share.GROUP_RESOURCE), "error of the setting")
    other = share.Member(apis, broker, "causes", "other").join()
    same({4: 2}, other.take(), "records")
    member.caller.close()
    expect(broker, "causes", [letter("causes", o, *records[o][:2], 1 + (o > 0), EXCEEDED if o > 1 else REJECTED) for o in range(5)])
    settle(other)


def headers_only(apis, broker):
    """Also the choice of the partition."""
    tiering.create(broker, "dlq.plain", 2, ENABLED)
    share.prepare(broker, "plain", 4, {KEY + "topic.name": "dlq.plain"})
    for p in (2, 3):
        send(broker, "plain", [(b"k", b"v")], p)
        member = reject(apis, broker, "plain", 1, p)
        expect(broker, "plain", [letter("plain", 0, partition=p)], p % 2)
        member.ask("ShareAcknowledge", p, ShareSessionEpoch=-1)


def compressed(apis, broker):
    for codec in batch.CODECS[1:]:
        prepare(broker, codec, topic={"compression.type": codec})
        values = [b"%d " % i * 50 for i in range(30)]
        send(broker, codec, values)
        settle(reject(apis, broker, codec, 30))
        expect(broker, codec, [letter(codec, o, None, v) for o, v in enumerate(values)])


def transactional(apis, broker):
    """Neither markers nor aborted records get letters."""
    prepare(broker, "txn", {"share.isolation.level": "read_committed"})
    member = share.Member(apis, broker, "txn").join()
    ask(member.caller, "FindCoordinator", 3, Key="any", KeyType=1)
    for state in ("CompleteAbort", "CompleteCommit"):
        Transaction("txn", 0, state, True).leave(member.caller)
    while 2 not in member.take():
        pass
    member.acknowledge((2, 2, share.REJECT))
    expect(broker, "txn", [letter("txn", 2, None, b"x")])


def sizes(apis, broker):
    """The letters need several batches, and one record fits into none."""
    prepare(broker, "sizes", letters=ENABLED | {"max.message.bytes": 2000})
    values = [bytes([o]) * (3000 if o == 7 else 500) for o in range(20)]
    send(broker, "sizes", values)
    settle(reject(apis, broker, "sizes", 20))
    expect(broker, "sizes", [letter("sizes", o, None, None if o == 7 else v) for o, v in enumerate(values)])


def deleted(apis, broker):
    prepare(broker, "deleted")
    send(broker, "deleted", [b"gone", b"kept"], each=1)
    member = share.Member(apis, broker, "deleted").join()
    same([0, 1], list(member.take()), "offsets")
    ask(member.caller, "DeleteRecords", 2, Topics=[{"Name": "deleted", "Partitions": [{"Offset": 1}]}], TimeoutMs=30000)
    member.acknowledge((0, 0, share.REJECT), (1, 1, share.REJECT))
    expect(broker, "deleted", [letter("deleted", 0), letter("deleted", 1, None, b"kept")])


def refused_letter(apis, broker, upstream):
    """A compacted topic refuses a letter without a key. The group goes on, and Kafka drops the others of its batch too."""
    prepare(broker, "compact", letters=ENABLED | {"cleanup.policy": "compact"})
    send(broker, "compact", [(b"a", b"v"), (None, b"v"), (b"b", b"v")])
    settle(reject(apis, broker, "compact", 3))
    kept = [] if upstream else [letter("compact", 0, b"a", b"v"), letter("compact", 2, b"b", b"v")]
    same(kept, read(broker, "dlq.compact"), "letters")


def invalid_topics(apis, broker):
    """The group goes on without letters."""
    topics = {"dlq.missing": None, "dlq.plain-topic": {}, "no.prefix": ENABLED}
    for topic, settings in topics.items():
        name = topic.split(".")[1]
        prepare(broker, name, {KEY + "topic.name": topic}, letters=settings)
        send(broker, name, [b"v"])
        settle(reject(apis, broker, name, 1))
        same([], read(broker, topic), f"letters in {topic}")


def topic_repaired(apis, broker):
    """Changed settings apply to a group that is at work."""
    prepare(broker, "repaired", {KEY + "topic.name": "failed.jobs"}, letters={})
    send(broker, "repaired", [b"lost"])
    member = reject(apis, broker, "repaired", 1)
    settle(member)
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.alter_config("", {KEY + "topic.name.prefix": ""}, BROKER_RESOURCE), "error of the broker's setting")
        same(0, c.alter_config("failed.jobs", ENABLED), "error of the topic's setting")
    tiering.create(broker, "later", 1, {})  # a broker that knows this topic has the settings
    send(broker, "repaired", [b"kept"])
    member.take()
    member.acknowledge((1, 1, share.REJECT))
    settle(member)
    same([letter("repaired", 1, None, b"kept")], read(broker, "failed.jobs"), "letters")


def created(apis, broker):
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.alter_config("", {KEY + "auto.create.topics.enable": "true"}, BROKER_RESOURCE), "error of the setting")
    prepare(broker, "created", letters=None)
    send(broker, "created", [b"v"])
    member = reject(apis, broker, "created", 1)
    expect(broker, "created", [letter("created", 0, None, b"v")])
    got = ask(member.caller, "DescribeConfigs", 4, Resources=[{"ResourceType": 2, "ResourceName": "dlq.created"}])["Results"][0]["Configs"]
    same(ENABLED | {"message.timestamp.type": "CreateTime"}, {c["Name"]: c["Value"] for c in got if c["ConfigSource"] == 1}, "settings")


def feature_level(apis, broker):
    set_level(apis, broker, 1)
    prepare(broker, "level")
    send(broker, "level", [b"v"])
    settle(reject(apis, broker, "level", 1))
    same([], read(broker, "dlq.level"), "letters at level 1")
    set_level(apis, broker, 2)


def kills(apis, broker, rounds):
    """The broker is killed right after rejections. Another group's state is made to be that of the worst moment."""
    prepare(broker, "stored")
    send(broker, "stored", [b"a", b"b"])
    member = share.Member(apis, broker, "stored").join()
    rows = [{"FirstOffset": o, "LastOffset": o, "DeliveryState": ARCHIVING, "DeliveryCount": n} for o, n in enumerate((1, 5))]
    state = [{"TopicId": member.topic, "Partitions": [{"StateEpoch": 1000, "DeliveryCompleteCount": 0, "StateBatches": rows}]}]
    ask(member.caller, "WriteShareGroupState", 1, GroupId="stored", Topics=state)
    prepare(broker, "kills")
    for n in range(rounds):
        send(broker, "kills", [b"%d" % o for o in range(400 * n, 400 * n + 400)], each=100, codec="gzip")
        reject(apis, broker, "kills", 400)
        time.sleep(random.Random(n).random() / 500 * (n > 0))
        broker.kill()
        broker.start()
    for name in ("kills", "stored"):
        settle(share.Member(apis, broker, name).join())
    same({letter("kills", o, None, b"%d" % o) for o in range(400 * rounds)}, set(read(broker, "dlq.kills")), "letters")
    expect(broker, "stored", [letter("stored", 0, None, b"a"), letter("stored", 1, None, b"b", 5, EXCEEDED)])


def java(ctx, broker):
    prepare(broker, "java")
    values = [v.encode() for v in share_groups.jobs(0)]
    send(broker, "java", values)
    with contextlib.closing(drivers.java(ctx.deps, ctx.tmp / "java.log", heap="192m")) as driver:
        share_groups.work_off(driver, broker.bootstrap, "java", 1)
    ends = {b"reject": (1, REJECTED), b"release": (share_groups.LIMIT, EXCEEDED)}
    expect(broker, "java", [letter("java", o, None, v, *ends[v.split()[0]]) for o, v in enumerate(values) if b"accept" not in v])


def tiered(apis, broker):
    """Ours only. The records leave the disk while a member holds them."""
    prepare(broker, "tiered", {"share.record.lock.duration.ms": 60000}, tiering.SMALL | {"local.retention.bytes": -2})
    end = tiering.fill(broker, "tiered", 4)
    member, held = share.Member(apis, broker, "tiered").join(), {}
    while len(held) < end:
        held |= member.take()
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.alter_config("tiered", {"local.retention.bytes": 1}), "error of the setting")
    tiering.wait_remote(broker, "tiered")
    member.acknowledge((0, end - 1, share.REJECT))
    expect(broker, "tiered", [letter("tiered", o, None, tiering.value(o)) for o in range(end)])


def metrics(broker):
    """Ours only. They count the tests before this one."""
    wanted = {"letters": 214, "letters_uncopied": 2, "letters_dropped": 6, "letter_writes_failed": 2}
    wait_until(lambda: tiering.metric(broker, "sluice_share_dead_letters_total") >= wanted["letters"], 30, "the last write to count")
    same(wanted, {name: tiering.metric(broker, f"sluice_share_dead_{name}_total") for name in wanted}, "metrics")


def reported(ctx, apis):
    """Ours only. On a new broker, `config set`, the log and doctor name each reason for missing letters until it is removed."""
    broker = ctx.broker(share.CONFIG | {"log.retention.ms": -1}, name="reported")
    cli = Cli(ctx, broker.bootstrap)

    def name_topic(topic):
        return cli.run("config", "set", "group", "jobs", f"{KEY}topic.name={topic}")[1]

    def findings(start):
        return [r["finding"] for r in cli.rows("doctor", "--timeout", "60s") if r["check"] == "dead letters" and start in r["finding"]]

    def expect_reason(topic, reason):
        check(reason in (said := name_topic(topic)), f"config set does not name {reason}: {said}")
        wait_until(lambda: any("such as jobs" in text and reason in text for text in findings("groups that")), 60, f"{reason} in doctor")
        return said

    prepare(broker, "jobs")
    said = expect_reason("dlq.jobs", "share.version=2")
    send(broker, "jobs", [b"v"] * 5)
    settle(reject(apis, broker, "jobs", 5))
    logins.logged(broker, "topic=dlq.jobs error=dead letters need share.version=2")
    (dropped,) = findings("records archived")
    check("minutes: 5." in dropped and "share.version" in dropped, f"doctor says: {dropped}")
    cli.run(*shlex.split(said.split("`sluice ")[1].split("`")[0]))
    cli.run("topic", "create", "dlq.closed")
    expect_reason("dlq.closed", KEY + "group.enable")
    expect_reason("dlq.absent", KEY + "auto.create.topics.enable")
    expect_reason("jobs", KEY + "topic.name.prefix")
    same("", name_topic("dlq.jobs"), "warnings of a topic that takes letters")
    wait_until(lambda: not findings("groups that"), 60, "the finding to end")
    broker.stop()


def run(ctx):
    with tiering.directory(ctx) as store:
        own = {"broker.session.timeout.ms": 6000} if ctx.upstream else tiering.config(store)
        apis, broker = Apis(ctx.deps / "jars"), ctx.broker(share.CONFIG | own | {"log.retention.ms": -1})
        tests = [feature_level, causes, headers_only, compressed, transactional, sizes, deleted, invalid_topics, topic_repaired, created]
        cases = {t.__name__.replace("_", "-"): lambda t=t: t(apis, broker) for t in tests}
        cases["refused-letter"] = lambda: refused_letter(apis, broker, ctx.upstream)
        if not ctx.upstream:
            cases |= {"tiered": lambda: tiered(apis, broker), "metrics": lambda: metrics(broker)}
            cases["reported"] = lambda: reported(ctx, apis)
        if ctx.long:
            cases["java"] = lambda: java(ctx, broker)
        cases["kills"] = lambda: kills(apis, broker, 1 if ctx.upstream else 12 if ctx.long else 2)
        for name, body in {**cases, "clean-stop": broker.stop}.items():
            ctx.results.run(f"dead-letters/{name}", body, ctx.logs)
