"""What a mirror does about deletions: a shorter retention, purges, compaction, and promoted topics that are deleted."""

import time

from lib import mirror, wire
from lib.mirror import BROKER, DAY, TARGET, Mirror, connect, create, offsets, send
from lib.results import check, same

WEEK = str(7 * DAY)


def alter(m, topic, settings):
    with connect(m.source) as c:
        same(0, c.alter_config(topic, settings), "error of AlterConfigs")


def refreshed(m, topic):
    """Waits until the copier has been through all topics whose names come before this new one."""
    create(m.source, topic)
    m.until(lambda: m.status(topic)["state"] == "copying", f"the copy of {topic}")


def retention(m):
    topics = {"r-time": {"retention.ms": 1000}, "r-size": {"retention.bytes": 1}, "r-compact": {"cleanup.policy": "compact"},
              "r-delete": {"cleanup.policy": "delete"}}
    for topic in topics:
        create(m.source, topic, 1, {"cleanup.policy": "compact"} if topic == "r-delete" else None)
        send(m.source, topic, [(b"k", b"v")] * 1000, timestamp=int(time.time() * 1000) - 60_000)
    m.start()
    m.until_copied(dict.fromkeys(topics, 1))
    for topic, settings in topics.items():
        alter(m, topic, settings)
    refreshed(m, "r-z")
    same([WEEK, WEEK, "-1", "-1"], [m.setting(t, "retention.ms") for t in topics], "the copies' retention.ms")
    same(["-1", "delete"], [m.setting("r-size", "retention.bytes"), m.setting("r-compact", "cleanup.policy")], "settings that are held")
    check("retention.ms=1000" in m.until_problem("r-time", "retention"), "the status does not name the setting")
    m.until(lambda: offsets(m.source, "r-time", 1, wire.EARLIEST) == [1000], "the purge")
    check("retention.ms=1000" in m.promote("r-time")[1], "the promotion does not name the setting")
    same((WEEK, [0]), (m.setting("r-time", "retention.ms"), offsets(m.target, "r-time", 1, wire.EARLIEST)), "the promoted topic")
    m.until_problem("r-size", "retention")
    alter(m, "r-size", {"retention.bytes": -1, "retention.ms": 8 * DAY})
    m.until_problem("r-size", None)
    same(str(8 * DAY), m.setting("r-size", "retention.ms"), "a longer retention")
    m.stop()
    m.configure({"topics": "r-*", "retention.delay.ms": 200})
    m.start()
    m.until(lambda: [m.setting("r-compact", "cleanup.policy"), m.setting("r-delete", "retention.ms")] == ["compact", WEEK], "the delay")
    m.until_problem("r-delete", None)


def own_retention(m):
    """The copy's own retention.ms would begin to apply with the new policy."""
    m.configure({"topics": "o-*", "settings.exclude": "retention.ms"})
    create(m.source, "o-table", 1, {"cleanup.policy": "compact"})
    m.start()
    refreshed(m, "o-y")
    alter(m, "o-table", {"cleanup.policy": "delete"})
    refreshed(m, "o-z")
    same("compact", m.setting("o-table", "cleanup.policy"), "the copy's policy")
    check("cleanup.policy=delete" in m.until_problem("o-table", "retention"), "the status does not name the setting")


def deleted(m):
    """Of d-earlier the state has only the records that the first mirrors wrote."""
    topics = ("d-earlier", "d-gone", "d-reset")
    for topic in topics:
        create(m.source, topic)
        send(m.source, topic, [b"old"])
    m.start()
    m.until_copied(dict.fromkeys(topics, 1))
    m.promote()
    m.sluice("topic", "delete", "d-gone", "d-reset", "-y")
    refreshed(m, "d-y")
    m.stop()
    send(m.target, "_sluice_mirror", [(b"copy/d-earlier", None)])
    m.sluice("topic", "delete", "d-earlier", "-y")
    m.start()
    refreshed(m, "d-z")
    same(set(), set(topics) & set(m.sluice("topic", "list", "-q")[0].split()), "topics that came back")
    create(m.target, "d-reset")
    same(0, send(m.target, "d-reset", [b"new"]), "the first offset of a topic that was created again")
    m.promote()
    same({"promoted"}, {r["action"] for r in m.rows("mirror", "plan", m.file) if r.get("topic") in topics and "action" in r}, "actions")
    same([("promoted", None)] * 3, [(s["state"], s["problem"]) for s in map(m.status, topics)], "the status")
    check("created again" in m.sluice("mirror", "failback", m.file, status=1)[1], "a cut is applied to another topic")
    send(m.source, "d-gone", [b"late"])
    m.until_problem("d-gone", "late_writes")
    m.sluice("mirror", "restart", "d-gone", "-y")
    m.sluice("topic", "delete", "d-earlier", "-y", at=m.source)
    create(m.source, "d-earlier")
    m.until_copied({"d-gone": 1, "d-earlier": 1})


def purges(m):
    topics = {"p-repartition": 1, "p-other": 1}

    def purge(before):
        for topic in topics:
            m.sluice("topic", "trim", topic, "--before", before, "-y", at=m.source)

    def until_start(start):
        m.until(lambda: offsets(m.target, "p-repartition", 1, wire.EARLIEST) == [start], "the purge of the copy")

    for topic in topics:
        create(m.source, topic)
        send(m.source, topic, [b"v"] * 10)
    check("topics.purge" in m.sluice("mirror", "plan", m.file)[1], "the plan does not suggest topics.purge")
    m.configure({"topics": "p-*", "topics.purge": "*-repartition"})
    check("topics.purge" not in m.sluice("mirror", "plan", m.file)[1], "the plan suggests what is set")
    m.start()
    m.until_copied(topics)
    purge(7)
    until_start(7)
    for end, missed, total in ((10, 4, 4), (20, 3, 7)):
        m.stop()
        for topic in topics:
            send(m.source, topic, [b"v"] * 10)
        purge(end + missed)
        m.start()
        until_start(end + missed)
        check(m.until_problem("p-other", "missed").startswith(f"{missed} offsets"), "the count of offsets that are not acknowledged")
        same([{"topic": "p-other", "acknowledged": total}], m.rows("mirror", "acknowledge", "p-other"), "the acknowledgement")
        m.until_problem("p-other", None)
        m.until_copied(topics)
    same((None, [0]), (m.status("p-repartition")["problem"], offsets(m.target, "p-other", 1, wire.EARLIEST)), "problem and log start")


def once_compacted(m):
    mirror.compact(m.source)
    alter(m, "compacted", {"cleanup.policy": "delete"})
    m.start()
    m.compare({"compacted": 1})
    end = offsets(m.source, "compacted")[0]
    row = m.until(lambda: (r := m.rows("mirror", "status", "compacted", "-p", status=None)[0])["copied_end"] == end and r, "a report")
    same((0, None), (row["missed"], row["problem"]), "the status of an equal copy")


def short_tombstones(m):
    create(m.source, "t", 1, {"cleanup.policy": "compact", "delete.retention.ms": 100})
    check("raise delete.retention.ms" in m.sluice("mirror", "plan", m.file)[1], "the plan does not warn")
    alter(m, "t", {"delete.retention.ms": DAY})
    check("delete.retention.ms" not in m.sluice("mirror", "plan", m.file)[1], "the plan warns of the default")


def run(ctx):
    if ctx.upstream:
        return
    often = {"log.retention.check.interval.ms": 100, "log.initial.task.delay.ms": 0}
    source, target = ctx.broker(BROKER | often, "source"), ctx.broker(TARGET | often, "target")

    def with_mirror(test, topics):
        with Mirror(ctx, source, target, {"topics": topics}) as m:
            test(m)

    for case in ((retention, "r-*"), (deleted, "d-*"), (purges, "p-*"), (once_compacted, "compacted"), (short_tombstones, "t"),
                 (own_retention, "o-*")):
        ctx.results.run(f"mirror_deletions/{case[0].__name__}", lambda case=case: with_mirror(*case), ctx.logs)
