"""Advice on mirrors. DEPLOY's cluster is the target, and a standalone broker on the workstation the source."""

import contextlib
import json
import shlex
import types

from cases.tool_commands import leave_open
from lib.on_call import alert, has, sluice_as
from lib.results import same

FILE, OLD = "old.properties", "sluice -b localhost:9092"
PROMOTE = f"sluice mirror promote {FILE} --quiet-period 200ms"


@contextlib.contextmanager
def source(o, more="", directory="disk1"):
    often = "report.interval.ms=100\nrefresh.topics.interval.ms=200\n"
    (o.root / FILE).write_text(f"bootstrap.servers=localhost:9092\ntopics=logs\n{often}{more}")
    with o.r.broker(f"sluiced server.properties --set log.dirs=/{directory} --set sluice.journal.file.bytes=2097152"):
        o.run(f"{OLD} topic create logs; seq 3 | {OLD} produce logs")
        yield


@contextlib.contextmanager
def copier(o, command="sluice mirror run"):
    with o.r.broker(f"{command} {FILE}", up=(o.root / "copier.log").exists, log="copier.log"):
        o.known("logs")
        yield


def migration(o):
    with source(o), copier(o, o.advised(o.message("sluice mirror status", "no mirror"), "mirror run")):
        o.reads("logs", [1, 2, 3])
        o.follow(o.message("echo 4 | sluice produce logs", "is a mirror"), "promote", f"{FILE} --quiet-period 200ms")
        o.run(f"echo 4 | sluice produce logs; echo 5 | {OLD} produce logs")
        o.follow(o.message("sluice mirror status", "beyond the promotion"), "fetch-late", FILE)
        o.reads("logs", [1, 2, 3, 4, 5])
        o.gone("sluice mirror status", "late")


def stopped_copier(o):
    """Meanwhile the source deletes a record that is not copied."""
    with source(o):
        with copier(o, o.advised(o.message(f"sluice mirror promote {FILE}", "has no mirror"), "mirror run")):
            o.reads("logs", [1, 2, 3])
            o.passes("sluice mirror status")
        o.run(f"for n in 4 5; do echo $n | {OLD} produce logs; done; {OLD} topic trim logs --before 4 --yes")
        with copier(o, o.advised(o.message("sluice mirror status", "no copier has reported"), "mirror run")):
            o.follow(o.message("sluice mirror status", "accept the gap"), "acknowledge", "logs")
            o.gone("sluice mirror status", "accept the gap")
            o.reads("logs", [1, 2, 3, 5])


def replaced_source(o):
    """The first copy is discarded, and the second kept."""

    def replace(record):
        o.run(f"{OLD} topic delete logs --yes; {OLD} topic create logs; echo {record} | {OLD} produce logs")
        return o.message("sluice mirror status", "created again")

    with source(o), copier(o):
        o.reads("logs", [1, 2, 3])
        o.follow(replace(4), "restart", "logs")
        o.reads("logs", [4])
        o.gone("sluice mirror status", "created again")
        has("promoted", o.follow(replace(5), "promote", FILE))
        o.run("echo 6 | sluice produce logs")
        o.reads("logs", [4, 6])


def group_on_both_sides(o):
    with source(o), copier(o):
        o.reads("logs", [1, 2, 3])
        move, read = f"sluice mirror move {FILE} billing", "consume logs -g billing -n"
        o.run(f"{OLD} {read} 1; {move}; sluice {read} 1; {OLD} {read} 2")
        o.follow(o.message(move, "both sides"), "group reset", "billing logs --to 3")
        o.gone(move, "both sides")


def deleted_source(o):
    with source(o), copier(o):
        o.reads("logs", [1, 2, 3])
        o.run(f"{OLD} topic delete logs --yes")
        o.follow(o.message("sluice mirror status", "no such topic any more"), "promote", FILE)
        o.run("echo 4 | sluice produce logs")
        o.reads("logs", [1, 2, 3, 4])


def other_source(o):
    with source(o), copier(o):
        o.reads("logs", [1, 2, 3])
    with source(o, directory="disk2"), copier(o):
        o.run(f"echo 4 | {OLD} produce logs")
        o.follow(o.message("sluice mirror status", "is now cluster"), "restart", "logs")
        o.reads("logs", [1, 2, 3, 4])
        o.gone("sluice mirror status", "is now cluster")


def held_back(o):
    """By a missing copier, and by a transaction. The copy has a retention of its own."""

    def rows(*words):
        return [json.loads(o.run(f"{OLD} {shlex.join(map(str, words))}"))]

    with source(o, "settings.exclude=retention.ms\n"):
        with copier(o):
            o.reads("logs", [1, 2, 3])
        o.run(f"echo 4 | {OLD} produce logs")
        with copier(o, o.advised(o.message(f"{PROMOTE} --wait 0s", "must be running"), "mirror run")):
            leave_open(types.SimpleNamespace(rows=rows), "logs", 0, "open")
            o.run(f"echo 5 | {OLD} produce logs")
            o.follow(o.message("sluice mirror status", "transactional id open"), "abort", "open -b localhost:9092")
            o.reads("logs", [1, 2, 3, 4, 5])
            o.run(f"{OLD} topic trim logs --before 3 --yes")
            refusal = o.output("sluice topic alter logs --unset sluice.mirror")
            o.follow(o.follow(refusal, "promote", f"{FILE} --quiet-period 200ms"), "trim")
            o.reads("logs", [4, 5])


def source_returns(o):
    """After a promotion that was interrupted before its last step, both sides get what only the other has."""
    with source(o, "topics=*\n"):
        with copier(o):
            o.reads("logs", [1, 2, 3])
            o.run(f"{PROMOTE} logs")
        o.run(f"echo 4 | {OLD} produce logs; echo 5 | sluice produce logs")
        cuts = "sluice consume _sluice_mirror --to end --json | grep cut/"
        o.run(f"{cuts} | sed -n 1p | sluice produce _sluice_mirror --jsonl")
        refusal = o.message(f"sluice mirror failback {FILE} logs", "is not final")
        said = o.output(f"sluice mirror promote {FILE} --force --yes")
        same(o.advised(refusal, "promote"), o.advised(said, "promote"), "the remedies")
        said = o.follow(said, "mirror promote", f"{FILE} --quiet-period 200ms", status=1)
        o.follow(said, "fetch-late", f"{FILE} --quiet-period 200ms")
        o.reads("logs", [1, 2, 3, 4, 5])
        o.create("extra", [1, 2, 3], 2)
        o.run("sluice topic trim logs --before 1 --yes")
        said = o.follow(o.output("sluice copy logs --to localhost:9092"), "failback", f"{FILE} --quiet-period 200ms")
        o.reads_local("logs", [1, 2, 3, 4, 5])
        o.follow(said, "sluice copy", "extra --to localhost:9092")
        o.reads_local("extra", [1, 2])
        o.run(f"{OLD} topic delete logs --yes")
        o.follow(o.message(f"sluice mirror failback {FILE}", "cut does not apply"), "sluice copy", "logs --to localhost:9092")
        o.reads_local("logs", [2, 3, 4, 5])


def alerts(o):
    """The status names the cause of each."""
    with source(o, "topics=logs,extra\n"):
        with copier(o):
            o.reads("logs", [1, 2, 3])
            o.run(f"{OLD} topic alter logs retention.ms=1d --yes")
            o.message(o.advised(alert("shorter retention"), "status"), "retention.ms")
            o.run(f"{OLD} topic alter logs --unset retention.ms --yes")
            o.gone("sluice mirror status", "retention.ms")
        o.run(f"{OLD} topic create extra; echo 1 | {OLD} produce extra")
        with copier(o, o.advised(o.message(f"{PROMOTE} --wait 0s", "not on the target yet"), "mirror run")):
            o.reads("extra", [1])
        o.run("sluice acl allow shop all --topic _sluice_mirror; sluice acl allow shop describe --topic logs --topic extra")
        o.run(f"echo 4 | {OLD} produce logs")
        with copier(o, f"{sluice_as('shop')} mirror run"):
            line = o.message(o.advised(alert("Requests of mirror"), "status"), "missing rights")
            has("topic logs.*WRITE", o.follow(line, "plan", FILE + sluice_as("shop").removeprefix("sluice"), status=1))
            o.run("sluice acl allow shop all --topic logs --topic extra")
            o.reads("logs", [1, 2, 3, 4])


def unsaved_groups(o):
    """The source refuses to show the group's offsets."""
    keys = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nallow.everyone.if.no.acl.found=true\n"
    with (o.root / "server.properties").open("a") as file:
        file.write(keys)
    with source(o, "groups=billing\n"):
        o.run(f"{OLD} consume logs -g billing -n 2; {OLD} acl allow other read --group billing")
        with copier(o):
            status = o.advised(alert("does not save group offsets"), "status")
            o.message(status, "(?i)billing.*(authoriz|rights)")
            o.run(f"{OLD} acl allow ANONYMOUS read --group billing")
            o.reads("logs", [1, 2, 3])
            o.gone(status, "(?i)authoriz|rights|not saved")
    o.run(f"sluice mirror promote {FILE} --force --yes --timeout 5s")
    same("3\n", o.run("sluice consume logs -g billing -n 1"), "the group's first record after a failover")


CASES = []
LONG = [migration, stopped_copier, replaced_source, group_on_both_sides, deleted_source]
LONG += [other_source, held_back, source_returns, alerts, unsaved_groups]
