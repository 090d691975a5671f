"""Around tiered topics: their settings and deletion, `sluice tier`, and what the other tools show of them."""

import contextlib
import json
import os
import shutil
import subprocess

from lib import batch, tiering, wire
from lib.broker import KINDS, LONG_SESSION
from lib.results import Unavailable, check, same
from lib.spec import Apis, Caller
from lib.tiering import LIMIT, SMALL
from lib.wait import wait_until

from cases.cli import Cli

INVALID_CONFIG = 40


def begin(ctx, name, embedded=False):
    """A broker whose topic `t` has two partitions, and six remote segments in the first."""
    store = tiering.Directory(ctx.tmp / f"{name}-store")
    config = tiering.config(store) | {"sluice.reactors": 1}
    if embedded:
        del config["sluice.tier.url"]
    broker = ctx.broker(config, name=name)
    tiering.create(broker, "t", 2, SMALL | {"retention.bytes": 1 << 30})
    end = tiering.fill(broker, "t", 7)
    tiering.wait_remote(broker, "t")
    return broker, store, end


def tier(ctx, broker, *args, status=0):
    """The rows and the messages of `sluice tier` with the broker's settings."""
    file = broker.dir / "tier.properties"
    file.write_text("".join(f"{setting}\n" for setting in broker.command()[2::2]))
    out, messages = Cli(ctx, "").run("tier", *args, "-c", file, "--json", status=status, limit=LIMIT)
    return [json.loads(line) for line in out.splitlines()], messages


def values(ctx, broker, *more):
    return Cli(ctx, broker.bootstrap).text("consume", "t", "-p", 0, "--to", "end", "-f", "%o %v\\n", *more, limit=LIMIT).splitlines()


def refused(broker, text):
    broker.spawn()
    check(broker.proc.wait(LIMIT) != 0, "the broker started")
    broker.proc = None
    check(text in broker.log_tail(5), broker.log_tail(5))


def wait_gone(store, topic):
    folder = ["topics", topic]
    wait_until(lambda: not [k for k in store.list() if k.split("/")[1:3] == folder], LIMIT, f"the objects of {topic} to go", step=0.05)


def transaction(ctx, broker, name, records, commit):
    """In batches of five, so that it spans segments."""
    caller = Caller(Apis(ctx.deps / "jars"), broker.host, broker.port)
    with wire.Connection(broker.host, broker.port) as c:
        caller.call("FindCoordinator", 1, {"Key": name, "KeyType": 1})
        _, pid, epoch = wait_until(lambda: (got := c.init_producer_id(name))[0] == 0 and got, LIMIT, "a producer id")
    who = {"TransactionalId": name, "ProducerId": pid, "ProducerEpoch": epoch}
    caller.call("AddPartitionsToTxn", 3, {f"V3AndBelow{k}": v for k, v in (who | {"Topics": [{"Name": "t", "Partitions": [0]}]}).items()})
    for at in range(0, records, 5):
        data = batch.encode([name.encode().ljust(1000, b".")] * 5, pid=pid, epoch=epoch, sequence=at, attributes=0x10)
        topics = [{"Name": "t", "PartitionData": [{"Index": 0, "Records": data}]}]
        got = caller.call("Produce", 9, {"TransactionalId": name, "Acks": -1, "TimeoutMs": 50_000, "TopicData": topics})
        same(0, got["Responses"][0]["PartitionResponses"][0]["ErrorCode"], "error of a transactional Produce")
    same(0, caller.call("EndTxn", 3, who | {"Committed": commit})["ErrorCode"], "error of EndTxn")
    caller.close()
    with wire.Connection(broker.host, broker.port) as c:
        wait_until(lambda: c.list_offset("t", 0, wire.LATEST, True) == c.list_offset("t", 0, wire.LATEST), LIMIT, "the marker")
    return pid


def settings_and_sizes(ctx):
    broker, store, end = begin(ctx, "sizes")
    cli = Cli(ctx, broker.bootstrap)
    said = cli.error("topic", "alter", "t", "cleanup.policy=compact", "--yes")
    check("only supports topics with cleanup.policy=delete" in said, "compaction")
    check("remote.log.delete.on.disable=true" in cli.error("topic", "alter", "t", "remote.storage.enable=false"), "switching off")
    with wire.Connection(broker.host, broker.port) as c:
        same(INVALID_CONFIG, c.create_topic("u", 1, SMALL | {"retention.bytes": 0}), "local retention above the total")
    cli.run("topic", "create", "plain")
    check("remote_bytes" not in cli.rows("topic", "describe", "plain")[0], "a topic without tiering has new columns")
    row, names = cli.rows("topic", "describe", "t")[0], tiering.objects(store, "t")
    remote = sum(int(name.rpartition("/")[2].split("-")[4]) for name in names)
    same((0, end, tiering.span(names[-1])[1], remote), (row["start"], row["end"], row["local_start"], row["remote_bytes"]), "partition 0")
    check(15_000 < row["local_bytes"] < 17_000, f"local bytes: {row}")
    broker.stop()
    cli.run("log", "check", broker.data)
    check("log_start=0 " in cli.text("log", "dump", broker.data / "t-0/sluice.tier"), "the dump of sluice.tier")


def deletion(ctx):
    """The broker dies while the store is away, after a snapshot has replaced the record. An upload lands late."""
    broker, store, _ = begin(ctx, "deletion")
    broker.stop()
    broker.config["metadata.log.max.record.bytes.between.snapshots"] = 1
    broker.start()
    late = tiering.objects(store, "t")[0]
    tiering.create(broker, "plain", 1, {})
    store.root.rename(ctx.tmp / "away")
    Cli(ctx, broker.bootstrap).run("topic", "delete", "t", "plain", "-y")
    tiering.create(broker, "t")  # a namesake, and the snapshot is done
    wait_until(lambda: tiering.metric(broker, "sluice_tier_pending_deletions") == 2, LIMIT, "two pending deletions")
    broker.kill()
    (ctx.tmp / "away").rename(store.root)
    broker.start()
    wait_gone(store, "t")

    def uploaded():
        with contextlib.suppress(FileNotFoundError):  # the broker is still removing the empty folders
            (store.root / late).parent.mkdir(parents=True, exist_ok=True)
            store.put(late, b"late")
            return True
        return False

    wait_until(uploaded, LIMIT, "the late upload")
    wait_gone(store, "t")
    topic_id, tombstone = late.split("/")[3], late.rsplit("/", 2)[0].replace("/topics/", "/deleted/")
    wait_until(lambda: [k for k in store.list() if topic_id in k] == [tombstone], LIMIT, "only the tombstone to be left")
    same([tombstone], [k for k in store.list() if "/writers/" not in k], "what is left")
    wait_until(lambda: tiering.metric(broker, "sluice_tier_pending_deletions") == 0, LIMIT, "no pending deletion")


def check_and_purge(ctx):
    broker, store, _ = begin(ctx, "check")
    keys = tiering.objects(store, "t")
    topic_id, reach = keys[0].split("/")[3], tiering.span(keys[-1])[1]

    def found(*args, status):
        return [(r["status"], r["start"], r["end"]) for r in tier(ctx, broker, "check", *args, status=status)[0]]

    same([("ok", 0, reach)], found(status=0), "a sound store, beside its broker")
    broker.stop()
    content = store.get(keys[1])
    store.put(keys[1], content[:500] + b"!" + content[501:])
    same([("ok", 0, reach)], found("--quick", status=0), "names alone")
    store.put(keys[2], store.get(keys[2])[:-1] + b"!")
    store.delete(keys[3])
    store.put(f"{keys[0]}.bak", b"")
    same([("damaged", *tiering.span(keys[1])), ("damaged", *tiering.span(keys[2])), ("hole", *tiering.span(keys[3])), ("bad", 0, reach),
          ("stray", None, None)], found(status=1), "findings")
    check("has no topic nope" in tier(ctx, broker, "check", "nope", status=2)[1], "an unknown topic")

    orphan = keys[0].replace(f"/t/{topic_id}/", "/lost/b3JwaGFuIG9ycGhhbiBvcg/")
    (store.root / orphan).parent.mkdir(parents=True)
    store.put(orphan, store.get(keys[0]))
    same("orphan", found("lost", status=0)[0][0], "a topic that the metadata lacks")
    check("give the id" in tier(ctx, broker, "purge", "lost", status=1)[1], "a name is purged")
    check("topic t exists" in tier(ctx, broker, "purge", topic_id, status=1)[1], "a live topic is purged")
    tier(ctx, broker, "purge", orphan.split("/")[3])
    tombstone = store.root / keys[0].rsplit("/", 2)[0].replace("/topics/", "/deleted/")  # as after a backup was put back
    tombstone.parent.mkdir()
    tombstone.touch()
    before = tiering.objects(store, "t")
    broker.start()
    wait_gone(store, "lost")
    wait_until(lambda: "topic t exists, but" in broker.log_tail(), LIMIT, "a warning")
    same(before, tiering.objects(store, "t"), "the objects of a topic that exists")


def check_gaps(broker, reach):
    """Nothing of the second partition was uploaded."""
    with wire.Connection(broker.host, broker.port) as c:
        wait_until(lambda: all(c.list_offset("t", p, wire.LATEST)[0] == wire.NONE for p in (0, 1)), LIMIT, "the leaders")
        same([reach + tiering.GAP, tiering.GAP], [c.list_offset("t", p, wire.LATEST)[2] for p in (0, 1)], "the ends after the take-over")


def take_over(ctx):
    """A job keeps its own offset, beyond the last upload, and gets every new record. Then all disks are lost again."""
    broker, _, position = begin(ctx, "take-over")
    ids = []
    for _ in range(2):
        reach = tiering.segments(broker, "t")[0]
        broker.kill()
        shutil.rmtree(broker.data)
        tier(ctx, broker, "restore", "--take-over")
        for _ in range(2):  # only the first start leaves a gap
            broker.kill()
            broker.start()
            check_gaps(broker, reach)
        with wire.Connection(broker.host, broker.port) as c:
            ids.append(c.new_producer_id()[0])
        end = tiering.fill(broker, "t", 3)
        tiering.wait_remote(broker, "t")
        got = Cli(ctx, broker.bootstrap).text("consume", "t", "-p", 0, "--from", position, "--to", "end", "-f", "%o\\n", limit=LIMIT)
        same(list(range(reach + tiering.GAP, end)), [int(o) for o in got.split()], "the offsets that the job reads")
        position = end
    check(ids[0] < ids[1] < 2**61, f"producer ids after the restores: {ids}")
    tier(ctx, broker, "check")
    broker.kill()
    shutil.rmtree(broker.data)
    tier(ctx, broker, "restore")
    (broker.data / "sluice.tier.d" / "restored").write_text("")
    check("an earlier release" in tier(ctx, broker, "restore", "--take-over", status=1)[1], "a take-over of logs that note no gap")


def restore(ctx):
    broker, store, _ = begin(ctx, "restore")
    pid = transaction(ctx, broker, "aborted", 20, False)
    tiering.fill(broker, "t", 2)
    tiering.create(broker, "gone")
    tiering.fill(broker, "gone", 2)
    tiering.wait_remote(broker, "t")
    tiering.wait_remote(broker, "gone")
    reach, cli = tiering.segments(broker, "t")[0], Cli(ctx, broker.bootstrap)
    expected = [v for v in values(ctx, broker, "--committed") if int(v.split()[0]) < reach]
    broker.kill()
    check("is not empty" in tier(ctx, broker, "restore", status=1)[1], "a restore over a broker")
    tombstone = store.root / tiering.objects(store, "gone")[0].rsplit("/", 2)[0].replace("/topics/", "/deleted/")
    tombstone.parent.mkdir(parents=True)
    tombstone.touch()
    shutil.rmtree(broker.data)
    rows = tier(ctx, broker, "restore")[0]
    same([("gone", "left out", 0, 0, None), ("t", "restored", 2, reach, 1 << 30)],
         [(r["topic"], r["status"], r["partitions"], r["records"], r["old_retention_bytes"]) for r in rows], "the report")
    broker.config["remote.log.storage.system.enable"] = "false"
    refused(broker, "tiered storage is off")
    broker.config["remote.log.storage.system.enable"] = "true"
    before = store.list()
    broker.start()
    wait_until(lambda: cli.rows("topic", "describe", "t")[0]["end"] == reach, LIMIT, "the log's end")
    same(expected, values(ctx, broker, "--committed"), "the restored records")
    same("-1\n", cli.text("config", "get", "topic", "t", "retention.bytes", "-q"), "retention")
    with wire.Connection(broker.host, broker.port) as c:
        check(c.produce("t", 0, batch.encode([b"x"])).error != 0, "a copy accepts producers")
    broker.stop()
    same(before, store.list(), "the store under a copy")
    tier(ctx, broker, "restore", "--take-over")
    broker.start()
    check_gaps(broker, reach)
    check(transaction(ctx, broker, "new", 5, True) > pid + 2**31, "a producer id near the old ones")
    end = tiering.fill(broker, "t", 3)
    wait_until(lambda: tiering.segments(broker, "t")[0] > reach + tiering.GAP + 15, LIMIT, "uploads after the take-over")
    wait_gone(store, "gone")
    got = values(ctx, broker, "--committed")
    same((expected, end - 1), (got[: len(expected)], int(got[-1].split()[0])), "old and new records")
    tier(ctx, broker, "check")


def recalled(ctx, name, embedded):
    """Returns the stopped broker, its store, and what both isolation levels must show."""
    broker, store, _ = begin(ctx, name, embedded)
    transaction(ctx, broker, "aborted", 40, False)
    transaction(ctx, broker, "committed", 20, True)
    tiering.fill(broker, "t", 2)
    tiering.wait_remote(broker, "t")
    cli = Cli(ctx, broker.bootstrap)
    cli.run("topic", "trim", "t", "-p", 0, "--before", 22, "-y")
    expected = values(ctx, broker), values(ctx, broker, "--committed")
    same((22, 40), (int(expected[0][0].split()[0]), len(expected[0]) - len(expected[1])), "log start and aborted records")
    broker.kill()
    check("cleanly stopped" in tier(ctx, broker, "recall", status=1)[1], "a recall after a crash")
    broker.start()
    broker.stop()
    return broker, store, expected


def check_whole(ctx, broker, expected):
    check("version=1\n" in (broker.data / "meta.properties").read_text(), "the data format")
    left = [p for p in broker.data.rglob("*") if "sluice.tier" in p.name or "recall" in p.name]
    # Once a start has had to infer a log start, the list of those stays, without rows. Kafka ignores it.
    same([], [p.name for p in left if p.name != "sluice.tier.starts" or p.read_text() != "0\n0\n"], "files of tiering")
    Cli(ctx, "").run("log", "check", broker.data)
    broker.config["remote.log.storage.system.enable"] = "false"
    broker.start()
    same(expected, (values(ctx, broker), values(ctx, broker, "--committed")), "records without tiering")
    broker.stop()


def recall(ctx):
    """It fails at a missing object, then at a damaged one, and goes on where it was."""
    broker, store, expected = recalled(ctx, "recall", False)
    keys = [k for k in tiering.objects(store, "t") if tiering.span(k)[1] > 22]
    content, files = store.get(keys[1]), sorted((broker.data / "t-0").iterdir())
    store.delete(keys[1])
    check("Nothing was changed" in tier(ctx, broker, "recall", status=1)[1], "a hole")
    same(files, sorted((broker.data / "t-0").iterdir()), "files after a refusal")
    store.put(keys[1], b"!" + content[1:])
    check(keys[1] in tier(ctx, broker, "recall", status=1)[1], "a damaged object")
    broker.start()
    broker.stop()
    store.put(keys[1], content)
    store.put(keys[-1], b"!" + store.get(keys[-1])[1:])  # it was downloaded already
    rows = tier(ctx, broker, "recall")[0]
    same([(0, 22, len(keys)), (1, 0, 0)][: len(rows)], [(r["partition"], r["log_start"], r["segments"]) for r in rows], "the report")
    same([], tier(ctx, broker, "recall")[0], "a second recall")
    check_whole(ctx, broker, expected)


def recall_and_moves(ctx):
    """The partition is moved by hand before or after the recall, or both, without a start in between."""
    broker, _, expected = recalled(ctx, "moves", False)
    second = broker.dir / "second"
    broker.config["log.dirs"] = f"{broker.data},{second}"
    broker.start()
    broker.stop()
    for place in (broker.data, second):
        shutil.copytree(place, ctx.tmp / f"moves-{place.name}")
    for steps in ("move recall move", "recall move", "move recall"):
        places = [broker.data, second]
        for place in places:
            shutil.rmtree(place)
            shutil.copytree(ctx.tmp / f"moves-{place.name}", place)
        broker.config["remote.log.storage.system.enable"] = "true"
        for step in steps.split():
            if step == "recall":
                tier(ctx, broker, "recall")
            else:
                (places[0] / "t-0").rename(places[1] / "t-0")
                places.reverse()
        broker.config["remote.log.storage.system.enable"] = "false"
        broker.start()
        same(expected[0], values(ctx, broker), f"records after {steps}")
        broker.stop()
    check("records are missing" not in broker.log_path.read_text(), "a loss is reported")


def recall_into_a_segment(ctx):
    """A follower rolls at other offsets, so its local start lies inside a segment. The store is the embedded one."""
    broker, _, expected = recalled(ctx, "inside", True)
    part, base = broker.data / "t-0", tiering.segments(broker, "t")[0]
    key = tiering.objects(embedded := tiering.Directory(broker.data / "sluice.tier.d/store"), "t")[-1]
    records = embedded.get(key)[: int(key.rpartition("/")[2].split("-")[4])]
    (part / f"{tiering.span(key)[0]:020}.log").write_bytes(records + (part / f"{base:020}.log").read_bytes())
    for file in part.glob(f"{base:020}.*"):
        file.unlink()
    tier(ctx, broker, "recall")
    check_whole(ctx, broker, expected)
    return broker, expected


def recall_is_killed(ctx):
    """Before its renames and removals in turn. A broker starts on some of these states."""
    if not shutil.which("strace"):
        raise Unavailable("strace is not installed")
    broker, store, expected = recalled(ctx, "killed", False)
    tier(ctx, broker, "check")
    shutil.copytree(broker.data, saved := ctx.tmp / "saved")
    shutil.copytree(store.root, saved_store := ctx.tmp / "saved-store")
    strace = ["strace", "-f", "-o", "/dev/null", "-e", "inject=io_uring_setup:error=ENOSYS"]  # files by system calls
    command = [ctx.build / "sluice", "tier", "recall", "-c", broker.dir / "tier.properties"]
    renames = "rename,renameat,renameat2"
    for call, step, moved in ((renames, 4, False), ("unlink,unlinkat", 4, False), (renames, 1, True)):
        for nth in range(1, 1000, step):
            for copy, place in ((saved, broker.data), (saved_store, store.root)):  # a later mark would be another history
                shutil.rmtree(place)
                shutil.copytree(copy, place)
            if moved:  # by hand, which leaves this file behind
                (broker.data / "log-start-offset-checkpoint").unlink()
            done = subprocess.run([*strace, "-e", f"inject={call}:signal=KILL:when={nth}", *command], capture_output=True, check=False,
                                  timeout=LIMIT, env=os.environ | {"ASAN_OPTIONS": "detect_leaks=0"})  # which cannot run under strace
            if done.returncode == 0:
                check(nth > 1, "it was never killed")
                break
            broker.config["remote.log.storage.system.enable"] = "true"
            if nth % 3 == 0:
                broker.start()
                same(expected[1], values(ctx, broker, "--committed"), f"records after a kill at {call} {nth}")
                broker.stop()
            tier(ctx, broker, "recall")
            check_whole(ctx, broker, expected)


def back_to_kafka(ctx):
    ours, expected = recall_into_a_segment(ctx)
    kafka = KINDS["upstream"](ctx.build, ctx.deps, ours.dir, LONG_SESSION)
    ctx.brokers.append(kafka)
    kafka.start()
    Cli(ctx, kafka.bootstrap).run("topic", "alter", "t", "remote.storage.enable=false", "remote.log.delete.on.disable=true")
    same(expected, (values(ctx, kafka), values(ctx, kafka, "--committed")), "Kafka's records")
    kafka.stop()


def run(ctx):
    if not ctx.upstream:
        short = [settings_and_sizes, deletion, check_and_purge, restore, take_over, recall, recall_and_moves]
        tiering.run_all(ctx, "tiered_tools", short, [back_to_kafka, recall_is_killed])
