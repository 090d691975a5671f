"""Advice on tiered storage. The store is a directory that all machines share."""

from lib.on_call import NODES, alert, has, runbook, settings
from lib.pages import SOURCE
from lib.results import check, same

CONFIG = "-c /etc/sluice/server.properties"
RECORDS = 300_000
INTERVALS = ("remote.log.manager.task.interval.ms=100", "log.retention.check.interval.ms=200", "log.initial.task.delay.ms=0")
OFTEN = settings(*INTERVALS)


def store(o, name="store"):
    (o.root / name).mkdir(exist_ok=True)
    return f"remote.log.storage.system.enable=true\nsluice.tier.url=file://{o.root / name}\n"


def fill(o):
    """Returns the objects, once at least three segments are only there."""
    for n in NODES:
        o.restart_with(n, store(o))
    o.create("events", [3])
    o.run("sluice topic alter events remote.storage.enable=true segment.bytes=1MiB local.retention.bytes=1")
    o.message("sluice config get topic events segment.bytes -b kafka-3:9092", "1048576")
    o.run(f"seq {RECORDS} | sluice produce events")
    o.until(lambda: len(list(o.root.glob("store/**/*.seg"))) > 2 and len(list(o.data(3).glob("events-0/*.log"))) == 1, "the uploads")
    return sorted(o.root.glob("store/**/*.seg"))


@OFTEN
def missing_object(o):
    fill(o)[1].unlink()
    o.restart_with(3, store(o))
    o.message("sluice consume events --to end --timeout 3s >records", "status=1")
    steps = runbook("Tiered storage")
    for message in (o.logged("a remote object is missing"), alert("object missing or damaged"), steps):
        end = int(has(r"(\d+) +0 +0 B +hole", o.follow(message, "tier check", CONFIG, on=3, status=1))[1])
    o.follow(steps, "topic trim", TOPIC="events", N=0, OFFSET=end)
    o.reads("events", range(end + 1, RECORDS + 1))
    o.passes(o.on(3, f"sluice tier check {CONFIG}"))


@OFTEN
def turned_off(o):
    fill(o)
    o.stop(3)
    o.configure(3)
    section = has('then follow "(.*)" in TIERED.md', o.refusal(3, "tiered storage is off"))[1]
    steps = (SOURCE / "docs/TIERED.md").read_text().partition(f"## {section}\n")[2]
    o.configure(3, store(o))
    o.rejoin(3)
    o.follow(steps, "copy.disable=true", TOPIC="events")
    o.message("sluice config get topic events remote.log.copy.disable -b kafka-3:9092", "true")
    o.stop(3)
    o.follow(steps, "recall", on=3, server="/etc/sluice/server")
    o.rejoin(3)
    o.follow(steps, "storage.enable=false", TOPIC="events")
    o.restart_with(3, "")
    o.reads("events", range(1, RECORDS + 1))


@OFTEN
def lost_store(o):
    fill(o)
    for n in NODES:
        o.restart_with(n, store(o, "new"))
    line = o.logged("the remote store has changed", [3])
    same([], list(o.root.glob("new/**/*.seg")), "objects in the refused store")
    o.follow(line, "tier claim", CONFIG, on=3)
    o.gone("sluice doctor", "the remote store")
    o.run(f"seq {RECORDS} | sluice produce events")
    o.until(lambda: list(o.root.glob("new/**/*.seg")), "an upload")


@OFTEN
def missed_recall(o):
    """The last step of a recall comes before this broker's turn."""
    fill(o)
    o.run("sluice topic alter events remote.log.copy.disable=true local.retention.ms=-2 local.retention.bytes=-2 --yes")
    o.run("sluice topic alter events remote.storage.enable=false remote.log.delete.on.disable=true --yes")
    line = o.logged("tiering is off, but")
    o.stop(3)
    o.follow(line, "recall", CONFIG, on=3)
    o.empty(o.root / "store")
    o.configure(3)
    o.rejoin(3)
    o.reads("events", range(1, RECORDS + 1))


@settings(*INTERVALS, "sluice.topic.delete.delay.ms=0")
def purge_by_name(o):
    fill(o)
    purge = f"sluice tier purge {CONFIG} --"
    topic_id = (o.data(3) / "events-0/partition.metadata").read_text().split()[-1]
    has(topic_id, o.follow(o.output(o.on(3, f"{purge} events")), "tier check", CONFIG, on=3))
    o.run("sluice topic alter events file.delete.delay.ms=0")
    o.follow(o.message(o.on(3, f"{purge} {topic_id}"), "topic events exists"), "topic delete", "events")
    o.until(lambda: not list(o.root.glob("store/**/*.seg")), "the objects to go")


@OFTEN
def all_disks_lost(o):
    """The empty nodes begin a cluster with the same id. A standalone broker gets the old one's topic back."""
    fill(o)
    uploaded = int(next(o.data(3).glob("events-0/*.log")).stem)
    for n in NODES:
        o.kill(n)
        o.empty(o.data(n))
    o.rejoin(*NODES)
    o.run("sluice topic create new -c remote.storage.enable=true")
    (o.root / "alone.properties").write_text(f"log.dirs={o.root / 'disk1'}\n{store(o)}")
    o.follow(o.logged("belongs to another cluster"), "tier restore", "-c alone.properties")
    topic = "events -b localhost:9092"
    write = f"echo new | sluice produce {topic}"
    with o.r.broker("sluiced alone.properties"):
        refusal = o.message(write, "restored read-only")
    o.follow(refusal, "take-over", "-c alone.properties")
    with o.r.broker("sluiced alone.properties"):
        o.run(write)
        *old, new = o.run(f"sluice consume {topic} --to end").split()
    same(("new", []), (new, [(n, value) for n, value in enumerate(old, 1) if str(n) != value][:3]), "the last record, and wrong ones")
    check(len(old) >= uploaded, f"{len(old)} of {uploaded} uploaded records are restored")


CASES = []
LONG = [missing_object, turned_off, lost_store]
LONG += [missed_recall, purge_by_name, all_disks_lost]
