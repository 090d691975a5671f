"""`sluice mirror` from Sluice to Sluice: the copy, the cut-over, sources that lose records, and rights."""

import json
import re
import shutil
import signal
import subprocess
import threading
import time

from cases.cli import Cli
from cases.incident import on_terminal
from lib import batch, logins, mirror, wire
from lib.mirror import BROKER, DAY, TARGET, TOPICS, Mirror, commit, committed, connect, create, offsets, send
from lib.results import check, same
from lib.wait import ever_longer, wait_until

POLICY_VIOLATION = 44
GAP = 10**9
THEN = int(time.time() * 1000) - 3_600_000


def pair(ctx, name, settings=None):
    return Mirror(ctx, ctx.broker(BROKER, f"{name}-source"), ctx.broker(TARGET, f"{name}-target"), settings)


# ---- a migration -------------------------------------------------------------------------------------------------------------
def files(m):
    """As editors save them, and with the mistakes that would copy something else than was meant."""
    file, text = m.source.dir / "saved.properties", f"# größe\nbootstrap.servers = {m.source.bootstrap} \ntopics: high , in*\n"
    for data in (text.encode("utf-8-sig"), text.replace("\n", "\r\n").encode("utf-16"), text.encode("latin-1")):
        file.write_bytes(data)
        same(["high", "inside"], [r["topic"] for r in m.rows("mirror", "plan", file) if "topic" in r], "planned topics")
    for line, message in (("topics=.*", "not regular expressions"), ("topics=a|b", "commas"), ('groups="a"', "quotes"),
                          ("Topic.Exclude=x", "did you mean topics.exclude"), ("topics=", "topics is not set"),
                          ("replication.factor=many", "between 1 and")):
        file.write_text(text + line, encoding="utf-8")
        check(message in m.sluice("mirror", "run", file, status=2)[1], f"no message about {line}")


def plan(m):
    create(m.source, "taken")
    create(m.target, "taken")
    rows = m.rows("mirror", "plan", m.file, status=1)
    topics = {r["topic"]: r for r in rows if "topic" in r}
    same(dict.fromkeys(TOPICS, "create") | {"taken": "none"}, {t: r["action"] for t, r in topics.items()}, "actions")
    same((70, 3), (topics["inside"]["offsets"], topics["txn"]["partitions"]), "offsets and partitions")
    check("retention.ms=604800000" in topics["txn"]["settings"], "an inherited setting is not planned")
    shown = on_terminal(Cli(m.ctx, m.target.bootstrap), "mirror", "plan", m.file)
    same([], [line for line in shown.splitlines() if len(line) > 100 and not line.startswith("sluice")], "wide rows on a terminal")
    pairs = [line.split() for line in shown.splitlines() if line]
    for topic in TOPICS:
        own = [row[1] for row in pairs if row[0] in ("(all)", topic) and len(row) == 2]
        same(sorted(topics[topic]["settings"].split()), sorted(own), f"the settings of {topic} on a terminal")
    check(0 < rows[-1]["disk_needed"] < rows[-1]["disk_free"], f"disks: {rows[-1]}")
    same("taken\n", m.sluice("topic", "list", "-q")[0], "the target's topics after a plan")


def follows(m):
    m.sluice("topic", "alter", "stamped", "-p", 2, "retention.bytes=123456789", "min.insync.replicas=1", at=m.source)
    with connect(m.source) as c:
        c.wait_for_leaders("stamped", 2)
    send(m.source, "stamped", [b"in a new partition"], 1)
    m.compare({"stamped": 2})
    m.until(lambda: m.setting("stamped", "retention.bytes") == "123456789", "a changed setting")
    check("min.insync" not in m.sluice("config", "diff", "topic", "stamped")[0], "a replication setting was copied")
    check("topics.exclude" in m.until_problem("taken", "name_taken"), "no remedy for a name that is taken")
    same([0], offsets(m.target, "taken"), "the end of the target's own topic")
    metrics = {'source_up{mirror="default"}': 1, 'problem{mirror="default",topic="taken",problem="name_taken"}': 1,
               'stopped_partitions{mirror="default",topic="txn"}': 0}
    m.until(lambda: {f"sluice_mirror_{name}": n for name, n in metrics.items()}.items() <= m.metrics().items(), f"the metrics {metrics}")
    same((None, None), tuple(m.status("taken")[key] for key in ("lag", "lag_seconds")), "the lag of a topic without a copy")
    lagging = {name.split('"')[3] for name in m.metrics() if name.startswith("sluice_mirror_lag_")}
    same(set(TOPICS), lagging, "topics with metrics of their lag")
    m.until(lambda: {"state": "copying", "lag": 0, "lag_seconds": 0, "problem": None}.items() <= m.status("txn").items(), "no lag")


def cut_over(m):
    odd = "late 'group'/é"
    commit(m.source, "early", "txn", 2, 3)
    commit(m.source, odd, "inside", 150)
    m.until(lambda: odd in m.sluice("consume", "_sluice_mirror", "--to", "end", "-f", "%k\\n")[0], "saved offsets")
    same([-1], committed(m.target, odd, "inside"), "an offset on the target before the cut-over")
    check("no offsets" in m.sluice("mirror", "move", m.file, "nobody", status=1)[1], "an unknown group is moved")
    same([{"group": "early", "done": "moved"}], m.rows("mirror", "move", m.file, "early"), "a move")
    same([2] * 3, committed(m.target, "early", "txn", 3), "offsets of the moved group")
    commit(m.target, "early", "txn", 3, 3)
    same("already moved", m.rows("mirror", "move", m.file, "early")[0]["done"], "a second move")
    check("topics.exclude" in m.promote(status=1)[1], "a topic that is not copied does not stop the promotion")
    m.sluice("topic", "delete", "taken", "-y", at=m.source)
    m.driver.call("leave_open", bootstrap=m.source.bootstrap, topic="txn")
    for seconds in ever_longer(0.5, "a refusal for the open transaction"):  # which comes after the copier's next report
        if "open transaction" in m.promote("--wait", f"{seconds * 1000:.0f}ms", status=1)[1]:
            break
    with connect(m.target) as c:
        same(POLICY_VIOLATION, c.produce("high", 0, batch.encode([b"early"])).error, "error of a Produce to a mirror topic")
    m.driver.call("abort")
    m.sluice("topic", "trim", "inside", "--before", 140, "-y", at=m.source)
    commit(m.source, odd, "inside", 160)
    m.promote()
    same([3] * 3, committed(m.target, "early", "txn", 3), "offsets of the moved group after the promotion")
    request = '{"groupId":"' + odd + '","topics":[{"name":"inside","partitionIndexes":[0]}]}'
    got = m.rows("api", "OffsetFetch", request, "-g", odd, "-v", 7)[0]["topics"][0]["partitions"][0]
    same((160, -1, "by hand"), (got["committedOffset"], got["committedLeaderEpoch"], got["metadata"]), "a copied offset")
    same([130], offsets(m.target, "inside", 1, wire.EARLIEST), "the log start after the promotion")
    m.sluice("topic", "trim", "inside", "--before", 140, "-y")
    m.compare(TOPICS)
    same(offsets(m.source, "txn")[0], send(m.target, "txn", [b"new"]), "the first offset after the promotion")
    m.promote()
    send(m.source, "high", [b"forgotten"] * 4)
    check("4 offsets" in m.until_problem("high", "late_writes"), "the count of late records")
    check("not a mirror topic" in m.sluice("mirror", "restart", "high", "-y", status=1)[1], "a promoted topic is restarted")


def migration(ctx):
    with pair(ctx, "migration", {"retention.delay.ms": 0}) as m:
        mirror.prepare(m)
        files(m)
        plan(m)
        m.start()
        mirror.kill_in_turn(m, 3, 1)
        mirror.check_copy(m)
        follows(m)
        cut_over(m)
        m.stop()
        m.source.stop()
        m.target.stop()


# ---- sources that lose records ---------------------------------------------------------------------------------------------
def restore_older_source(m, topics):
    """Two topics get three more records, which are copied. Then the source returns to a backup without them."""
    m.source.stop()
    shutil.copytree(m.source.data, m.source.dir / "backup")
    m.source.start()
    for topic in ("shorter", "rewritten"):
        send(m.source, topic, [b"lost"] * 3)
    copy = m.compare(topics)
    m.kill()
    m.source.stop()
    shutil.rmtree(m.source.data)
    (m.source.dir / "backup").rename(m.source.data)
    m.source.start()
    return copy


def damage(m):
    """While no copier runs."""
    send(m.source, "rewritten", [b"other"] * 5)
    m.sluice("topic", "delete", "recreated", "deleted", "-y", at=m.source)
    create(m.source, "recreated")
    send(m.source, "recreated", [(b"k", b"v")] * 2 + [b"more"], timestamp=THEN)
    send(m.source, "overtaken", [b"missed"] * 4 + [b"still there"])
    m.sluice("topic", "trim", "overtaken", "--before", 6, "-y", at=m.source)
    send(m.source, "kept", [b"after the restore"])
    for i, record in enumerate([(b"k", None), (b"k", b"again"), (b"last", b"v")], 1):  # each in a new segment
        send(m.source, "stale", [record], timestamp=THEN + i * 120_000)
    with connect(m.source) as c:
        same(0, c.alter_config("stale", {"min.compaction.lag.ms": 0}), "error of AlterConfigs")
        wait_until(lambda: mirror.first_offset(c, "stale", 2) > 2, mirror.LIMIT, "compaction")


def losses(ctx):
    topics = dict.fromkeys(("shorter", "rewritten", "recreated", "deleted", "overtaken", "stale", "kept"), 1)
    with pair(ctx, "losses", {"settings.exclude": "min.compaction.lag.ms,cleanup.policy"}) as m:
        stale = {"cleanup.policy": "compact", "delete.retention.ms": 1, "segment.ms": 60_000, "min.compaction.lag.ms": DAY}
        for topic in topics:
            create(m.source, topic, 1, stale | {"min.cleanable.dirty.ratio": 0} if topic == "stale" else None)
            send(m.source, topic, [(b"k", b"v")] * 2, timestamp=THEN)
        commit(m.source, "ahead", "kept", 50)
        m.start()
        copy = restore_older_source(m, topics)
        damage(m)
        m.start()
        for topic, problem, text in (("shorter", "diverged", "truncated"), ("rewritten", "diverged", "at offset 4"),
                                     ("recreated", "recreated", "created again"), ("deleted", "source_gone", "no such topic"),
                                     ("overtaken", "missed", "4 offsets"), ("stale", "stale", "raise delete.retention.ms")):
            check(text in m.until_problem(topic, problem), f"the message about {topic}: {m.status(topic)}")
        m.kill()  # what has stopped stays stopped, also when the source no longer shows why
        send(m.source, "shorter", [b"other"] * 9)
        m.sluice("topic", "trim", "shorter", "--before", 8, "-y", at=m.source)
        send(m.source, "kept", [b"after the restart"])
        m.start()
        m.compare({"kept": 1})
        m.until_copied({"overtaken": 1})
        check("mirror restart" in m.promote("shorter", status=1)[1], "a partition that has stopped is promoted")
        now = m.read(m.target, topics)
        for topic in ("shorter", "rewritten", "recreated", "deleted", "stale"):
            mirror.same_records(copy[topic], now[topic], f"{topic}, which has stopped")
        same([0, 1, 6], [r["o"] for r in now["overtaken"]], "offsets around those that were missed")
        check("--yes" in m.sluice("mirror", "restart", "recreated", status=1)[1], "a copy is deleted without confirmation")
        for topic in ("recreated", "rewritten"):
            m.sluice("mirror", "restart", topic, "-y")
            m.until(lambda t=topic: m.status(t)["state"] == "copying", f"the restart of {topic}")
        m.compare({"recreated": 1, "rewritten": 1})
        m.until(lambda: "/ahead" in m.sluice("consume", "_sluice_mirror", "--to", "end", "-f", "%k\\n")[0], "saved offsets")
        m.source.kill()
        check("use --force" in m.promote("kept", status=1)[1], "no hint for a source that is gone")
        m.promote("--force", "-y")
        same([4], committed(m.target, "ahead", "kept"), "the offset of a group that was ahead of the copy")
        same(4 + GAP, send(m.target, "kept", [b"after the disaster"]), "the first offset after a forced promotion")
        same([0, 1, 2, 3, 4 + GAP], [r["o"] for r in m.read(m.target, {"kept": 1})["kept"]], "offsets across the gap")
        same(5 + GAP, send(m.target, "stale", [(b"k", b"new")]), "the first offset after a source that was ahead of its copy")
        m.stop()
        m.target.stop()


def kill_at_commit(m, relay, *args):
    command = [m.ctx.build / "sluice", "mirror", "promote", m.file, "--force", "-y", *map(str, args), *m.args]
    reached = threading.Event()

    def hold(api):
        if api == wire.OFFSET_COMMIT:
            reached.set()
            raise OSError

    relay.before = hold
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env=m.env) as p:
        reached.wait(mirror.LIMIT)
        p.kill()
    relay.before = None
    check(reached.is_set(), "the promotion has committed nothing")


def interrupted(ctx):
    """Forced promotions are killed after their gap, when they commit for a group. By topic: their gaps, and the last one's."""
    gaps = {"same": (1000, 1000, 1000), "narrower": (1000, 10), "wider": (10, 100, GAP), "none": (GAP, 0), "continued": (0, 1000)}
    with (mirror.relayed(ctx, TARGET, "interrupted-target") as (target, relay),
          Mirror(ctx, ctx.broker(BROKER, "interrupted-source"), target, target_args=["-b", relay.address]) as m):
        for topic in gaps:
            create(m.source, topic)
            send(m.source, topic, [b"copied"] * 4)
            commit(m.source, "ahead", topic, 50)
            commit(m.source, "moved", topic, 50)
        m.start()
        m.until_copied(dict.fromkeys(gaps, 1))
        m.until(lambda: len({k for k in m.sluice("consume", "_sluice_mirror", "--to", "end", "-f", "%k\\n")[0].split()
                             if k.startswith("offsets/")}) == 2 * len(gaps), "saved offsets")
        for topic, (*failing, _) in gaps.items():
            for gap in failing:
                kill_at_commit(m, relay, topic, "--gap", gap)
        send(m.source, "continued", [b"copied later"] * 3)
        m.until_copied({"continued": 1})
        m.sluice("mirror", "move", m.file, "moved", "--force")
        for topic, (*_, gap) in gaps.items():
            m.promote(topic, "--force", "-y", "--gap", gap)
            end = 7 if topic == "continued" else 4
            same([[end]] * 2, [committed(m.target, group, topic) for group in ("ahead", "moved")], f"the groups' offsets in {topic}")
            same(end + max(gaps[topic]), send(m.target, topic, [b"new"]), f"the first offset after the promotion of {topic}")
        send(m.source, "narrower", [b"forgotten"] * 2)
        check("2 offsets" in m.until_problem("narrower", "late_writes"), "the count of late records")
        m.stop()


def killed_early(ctx):
    """A copier dies as soon as it has passed deleted offsets, long before its next regular report."""
    seldom = {"report.interval.ms": 60_000, "refresh.topics.interval.ms": DAY}
    with pair(ctx, "early", seldom) as m:

        def copy_from(start):
            send(m.source, "trimmed", [b"gone", b"gone", b"kept"])
            m.sluice("topic", "trim", "trimmed", "--before", start, "-y", at=m.source)
            m.configure(seldom)
            m.start()
            m.until_copied({"trimmed": 1})
            m.kill()
            m.configure()
            m.start()

        create(m.source, "trimmed")
        copy_from(2)
        m.until(lambda: offsets(m.target, "trimmed", 1, wire.EARLIEST) == [2], "the log start")
        m.kill()
        copy_from(5)
        check(m.until_problem("trimmed", "missed").startswith("2 offsets"), "the count of missed offsets")


def two_copiers(ctx):
    """One copier is suspended while the source deletes records that the other has copied, and some that it has not."""
    with pair(ctx, "two") as m, Mirror(ctx, m.source, m.target) as other:
        topics = {"copied": 1, "overtaken": 1}
        for topic in topics:
            create(m.source, topic)
            send(m.source, topic, [b"first"] * 2)
        m.start()
        m.until_copied(topics)
        m.process.send_signal(signal.SIGSTOP)
        time.sleep(0.6)  # lets its waiting fetch end, which would otherwise bring the next records
        send(m.source, "overtaken", [b"missed"] * 4 + [b"still there"])
        m.sluice("topic", "trim", "overtaken", "--before", 6, "-y", at=m.source)
        send(m.source, "copied", [b"second"] * 3)
        other.start()
        other.until_copied(topics)
        other.kill()
        m.sluice("topic", "trim", "copied", "--before", 4, "-y", at=m.source)
        m.process.send_signal(signal.SIGCONT)
        for topic in topics:
            send(m.source, topic, [b"last"])
        m.until_copied(topics)
        m.until(lambda: [(r["copied_end"], r["missed"]) for r in m.rows("mirror", "status", "-p", status=None)] == [(6, 0), (8, 4)],
                "a report of the ends, with the missed offsets")
        same([0], offsets(m.target, "copied", 1, wire.EARLIEST), "the copy's log start")
        m.stop()


def displaced(ctx):
    """No CRC covers a batch's base offset. By topic: the batch whose offset is damaged, and what that becomes."""
    damage = {"raised": (3, 94), "raised-at-roll": (9, 154), "lowered": (3, 14), "nudged": (3, 28)}
    with pair(ctx, "displaced") as m:
        for topic in (*damage, "sound"):
            create(m.source, topic, 1, {"segment.ms": 60_000})
            for i in range(30):  # ten in each segment
                send(m.source, topic, [b"%d" % (10 * i + k) for k in range(10)], timestamp=THEN + i // 10 * 120_000)
        m.source.stop()
        for topic, (at, offset) in damage.items():
            file = m.source.segments(topic)[0]
            with file.open("r+b") as f:
                f.seek(sum(12 + b.length for b in list(batch.file_batches(file))[:at]))
                f.write(offset.to_bytes(8, "big"))
        file = m.source.segments("sound")[0]  # a real gap, before the last batch of a segment
        file.write_bytes(b"".join(raw for b, raw in batch.batches(file.read_bytes()) if b.base_offset != 80))
        m.source.start()
        m.start()
        same(290, len(m.compare({"sound": 1})["sound"]), "records around a gap")
        m.until(lambda: [(r["copied_end"], r["missed"]) for r in m.rows("mirror", "status", "sound", "-p", status=None)] == [(300, 0)],
                "a report of an equal copy")
        for topic, (at, _) in damage.items():

            def settled(topic=topic):
                check(offsets(m.target, topic) != [300], f"the copier has passed the damage in {topic}")
                return "CORRUPT_MESSAGE" in (m.status(topic)["message"] or "")  # the source does not send such a batch

            m.until(settled, f"a message about {topic}")
            check(offsets(m.target, topic)[0] <= 10 * at, f"the copy of {topic} goes beyond the damage")
        m.stop()


# ---- TLS, SASL, rights and the rate ----------------------------------------------------------------------------------------
def secure(ctx, name, certificates, user):
    """A broker with ACLs, whose plaintext listener is for the test. Also the client settings of `user`."""
    config = logins.stores(certificates, "broker") | BROKER | {"super.users": "User:ANONYMOUS"}
    config["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    b = logins.secured(ctx, {"SAFE": "SASL_SSL"}, config, name)
    login = f'{logins.PLAIN} username="{user}" password="{logins.password_of(user)}";'
    client = {"bootstrap.servers": f"{b.host}:{b.ports['SAFE']}", "security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN"}
    return b, client | logins.stores(certificates) | {"sasl.jaas.config": login}


def acls(m):
    """The listed commands, run by a shell, make the same ACLs, with the grants narrowed."""
    odd = "User:CN=o'brien $(touch x) `touch x`; \"\\"
    m.sluice("acl", "allow", odd, "write", "--topic", "ord*", "--host", "127.0.0.7", at=m.source)
    m.sluice("acl", "deny", odd, "delete", "--topic", "*", at=m.source)
    m.sluice("acl", "allow", odd, "read", "--topic", "other", at=m.source)
    m.sluice("acl", "allow", "alice", "describe", "--cluster", at=m.source)
    script = m.sluice("mirror", "plan", m.file, "--acls")[0]
    check(script.startswith("sluice acl deny") and "--cluster" not in script, f"the commands: {script}")
    env = m.env | {"PATH": str(m.ctx.build), "SLUICE_BROKERS": m.target.bootstrap}
    subprocess.run(["/bin/sh", "-ec", script], env=env, cwd=m.source.dir, check=True, capture_output=True, timeout=mirror.LIMIT)
    made = {(r["permission"], r["host"], r["operation"], r["name"]) for r in m.rows("acl", "list", odd, at=m.target)}
    same({("DENY", "*", "DELETE", "*"), ("ALLOW", "127.0.0.7", "WRITE", "orders")}, made, "ACLs on the target")
    listed = {"resourceType": 2, "resourceName": "orders", "resourcePatternType": 3, "principal": "User:Doe, John", "host": "*"}
    m.sluice("api", "CreateAcls", json.dumps({"creations": [listed | {"operation": 3, "permissionType": 2}]}), at=m.source)
    script = m.sluice("mirror", "plan", m.file, "--acls", status=1)[0]
    check("acl allow" not in script, f"grants are listed beside a denial that `sluice acl deny` would refuse: {script}")
    m.sluice("acl", "remove", listed["principal"], "--yes", at=m.source)


def rights(ctx):
    certificates = logins.certificates(ctx.tmp / "certificates")
    source, theirs = secure(ctx, "rights-source", certificates, "alice")
    target, ours = secure(ctx, "rights-target", certificates, "bob")
    file = ctx.tmp / "target.properties"
    file.write_text("".join(f"{k}={v}\n" for k, v in ours.items()))
    with Mirror(ctx, source, target, theirs | {"topics": "orders"}, ["-X", str(file)]) as m:
        create(source, "orders", 1, {"cleanup.policy": "compact"})
        for i in range(20):
            send(source, "orders", [(b"%d" % i, bytes(1000))])
        commit(source, "billing", "orders", 7)
        m.sluice("acl", "allow", "alice", "describe", "--topic", "orders", "--group", "billing", at=source)
        said = m.sluice("mirror", "plan", m.file, status=1)[1]
        for text in ("source: missing rights on topic orders: READ", "target: missing rights on topic orders", "ALTER_CONFIGS",
                     "creating topic _sluice_mirror", "billing"):
            check(text in said, f"the plan does not say '{text}': {said}")
        m.sluice("acl", "allow", "alice", "read", "--topic", "orders", at=source)
        m.sluice("acl", "allow", "bob", "create", "read", "write", "alter", "alter-configs", "delete", "--topic", "orders", at=target)
        m.sluice("acl", "allow", "bob", "create", "read", "write", "--topic", "_sluice_mirror", at=target)
        m.sluice("acl", "allow", "bob", "read", "--group", "billing", at=target)
        check("deletes and compacts nothing" in m.sluice("mirror", "plan", m.file)[1], "no warning about unreadable settings")
        m.start("--rate", "100")  # a batch in ten seconds
        m.until(lambda: m.status("orders")["lag"] in range(1, 20), "a lag under the rate limit")
        m.until(lambda: re.search(r"catching up lag=1?\d .* time_left=", m.log.read_text()), "a line of progress")
        m.stop()
        m.start()
        m.until_problem("orders", "settings")
        same(["delete", "-1"], [m.setting("orders", key) for key in ("cleanup.policy", "retention.ms")], "settings that keep everything")
        m.until_copied({"orders": 1})
        same(*(m.sluice("consume", "orders", "--to", "end", "--json", at=b)[0] for b in (source, target)), "records")
        acls(m)
        m.promote()
        same([7], committed(target, "billing", "orders"), "the group's offset")
        m.stop()
        check(logins.SECRET not in m.log.read_text() + m.sluice("consume", "_sluice_mirror", "--to", "end")[0], "a password is shown")


def run(ctx):
    if ctx.upstream:
        return
    for test in (migration, losses, interrupted, killed_early, two_copiers, displaced, rights):
        ctx.results.run(f"mirror/{test.__name__}", lambda test=test: test(ctx), ctx.logs)
