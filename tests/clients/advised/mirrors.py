"""Advice on mirrors. DEPLOY's cluster is the target, and a standalone broker on the workstation the source."""

import contextlib

from lib.on_call import has

FILE, OLD = "old.properties", "sluice -b localhost:9092"


@contextlib.contextmanager
def source(o):
    often = "report.interval.ms=100\nrefresh.topics.interval.ms=200\n"
    (o.root / FILE).write_text(f"bootstrap.servers=localhost:9092\ntopics=logs\n{often}")
    with o.r.broker("sluiced server.properties --set sluice.journal.file.bytes=2097152"):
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


CASES = []
LONG = [migration, stopped_copier, replaced_source, group_on_both_sides, deleted_source]
