"""A stopped controller's metadata is damaged or removed: "Damaged metadata on a cluster node" in docs/RECOVERY.md."""

import random
import shutil

from cases.logtools import sluice
from clustered.recovery import recover
from lib import release
from lib.cluster import BOTH, BROKER, CLUSTER_ID, CONTROLLER, QUICK, SMALL_JVM, Cluster, run
from lib.metadata_files import damage
from lib.results import check, same
from lib.wait import wait_until

SNAPSHOTS = {"metadata.log.max.record.bytes.between.snapshots": 3000}


def metadata_dir(node):
    return node.config.get("metadata.log.dir", node.data)


def metadata(node):
    return metadata_dir(node) / "__cluster_metadata-0"


def flip(path, position):
    data = bytearray(path.read_bytes())
    data[position] ^= 1
    path.write_bytes(data)


def three(ctx, config=None):
    c = Cluster(ctx, {**QUICK, **(config or {})})
    for _ in range(3):
        c.add(BOTH)
    return c


def rejoined(c):
    c.start()
    c.until(lambda: not any((metadata_dir(n) / "sluice.rejoin").exists() for n in c.nodes), "all voters to rejoin")
    c.settled_voters(3)


def write_without(c, stale):
    stale.kill()
    c.whole()
    c.create("late", 1, 2)
    return c.write("late", b"kept")


def removed_directory(ctx, c=None, remove=lambda node: shutil.rmtree(metadata(node))):
    """With the emptied voter's vote, one that has missed a topic would be elected."""
    c = c or three(ctx)
    sound, emptied, stale = c.nodes
    rejoined(c)
    offset = write_without(c, stale)
    sound.kill()
    emptied.kill()
    remove(emptied)
    stale.spawn()
    for _ in range(2):
        emptied.spawn()
        c.until(lambda: "has not rejoined yet" in emptied.said() or "vote granted" in emptied.said(), "a request for a vote")
        check("vote granted" not in emptied.said(), "a voter without its log has voted")
        emptied.kill()
    rejoined(c)
    c.whole()
    with emptied.connect() as wire:  # alone it is below min.insync.replicas, where the high watermark does not advance
        c.until(lambda: wire.fetch("late", 0, offset).high_watermark > offset, "the high watermark on the replica that stays")
    sound.kill()
    c.whole()
    c.create("with-its-vote", 1, 2)
    same(b"kept", c.read("late", offset), "the record")
    c.stop()


def only_meta_properties(ctx):
    """What is left looks like a newly formatted directory, but has the voter's directory id."""

    def remove(node):
        old = node.data.rename(node.dir / "removed")
        node.data.mkdir()
        shutil.copy(old / "meta.properties", node.data)

    removed_directory(ctx, remove=remove)


def removed_directory_static(ctx):
    c = three(ctx)
    for n in c.nodes:
        n.data.mkdir(parents=True, exist_ok=True)
        n.prepare()
        run(c.java(SMALL_JVM, "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", n.properties))
    removed_directory(ctx, c)


def removed_in_each_layout(ctx):
    """Either of the two files beside the directory shows its removal, to `log check` and to the start."""
    c = Cluster(ctx, QUICK)
    nodes = [c.add(roles) for roles in (CONTROLLER, CONTROLLER, BOTH)]
    for node in nodes[1:]:
        node.config["metadata.log.dir"] = node.dir / "metadata"
    rejoined(c)
    for node in nodes:
        for name, end in (("sluice.quorum", node.kill), ("sluice.reserve", node.stop)):
            end()
            shutil.rmtree(metadata(node))
            (metadata_dir(node) / name).unlink()
            status, report = sluice(ctx, "check", metadata_dir(node))
            same((1, True), (status, "does not vote" in report), f"the verdict without {name}: {report}")
            node.spawn()
            c.until(lambda node=node: "has rejoined the quorum" in node.said(), f"node {node.id} to rejoin")
            rejoined(c)
    c.stop()


def drawn_damage(ctx):
    c = three(ctx, SNAPSHOTS)
    rejoined(c)
    c.create("orders", 30)
    rng, offsets = random.Random(1), []
    for pattern in ("*.log", "*.checkpoint", "quorum-state", "sluice.tail") * 4:
        offsets.append(c.write("orders", b"kept"))
        node = rng.choice(c.nodes)
        rng.choice((node.kill, node.stop))()
        for path in sorted(metadata(node).glob(pattern))[-1:]:
            data = path.read_bytes()
            at, how = rng.randrange(len(data) or 1), rng.randrange(3)
            if how == 0 and data:
                flip(path, at)
            elif how == 1:
                path.write_bytes(data[:at])
            else:
                path.unlink()
        rejoined(c)
    same([b"kept"] * len(offsets), [c.read("orders", o) for o in offsets], "the records")
    check(any(list(metadata(n).glob("*.damaged")) for n in c.nodes), "no file was set aside")
    c.stop()


def check_agrees(ctx, voters=1):
    """For drawn damage, `sluice log check` says what the start then does."""
    c = Cluster(ctx, {**QUICK, **SNAPSHOTS, "min.insync.replicas": 1})
    node, *_ = [c.add(BOTH) for _ in range(voters)]
    rng, verdicts = random.Random(voters), set()
    for end in ("stop", "kill"):
        c.start()
        c.settled_voters(voters)
        c.create(end, 40, 1)
        c.until(lambda: list(metadata(node).glob("*.checkpoint")), "a snapshot")
        getattr(node, end)()
        for n in c.nodes:
            n.kill()
        sound = node.data.rename(node.dir / "sound")
        for _ in range(15 if ctx.long else 4):
            shutil.copytree(sound, node.data)
            done = damage(node.data, rng)
            status, report = sluice(ctx, "check", node.data)
            node.spawn()
            wait_until(lambda: not node.alive() or "recovered partitions=" in node.said(), 60, "the start's decision")
            refused, rejoins = not node.alive(), "fetches the metadata from the other voters" in node.said()
            node.kill()
            same((int(refused or rejoins), refused), (status, "refuses to start" in report), f"the verdict, {done}: {report}")
            verdicts.add(status)
            shutil.rmtree(node.data)
        sound.rename(node.data)
    check(verdicts == {0, 1} or not ctx.long, f"only the verdict {verdicts} was reached")


def check_agrees_of_three(ctx):
    check_agrees(ctx, 3)


def sole_voter(ctx):
    """Covered damage lets it start. A loss does not, until it has a broker's log."""
    c = Cluster(ctx, {**QUICK, **SNAPSHOTS, "min.insync.replicas": 1})
    controller, broker = c.add(CONTROLLER), c.add(BROKER)
    c.start()
    c.create("orders", 60, 1)
    offset = c.write("orders", b"kept")
    c.until(lambda: list(metadata(controller).glob("*.checkpoint")), "a snapshot")
    c.stop()
    flip(metadata(controller) / f"{0:020}.log", 100)
    c.start()
    check("no metadata is lost" in controller.said(), "the damage is not reported")
    c.stop()

    (metadata(controller) / "sluice.tail").write_bytes(b"damaged")
    recover(controller, 0, "damage: ", "--dry-run")
    recover(controller, 1, "give --yes")
    controller.refused("would forget committed metadata")
    recover(controller, 0, "is now the only voter", "--yes")
    c.start()
    c.stop()

    shutil.rmtree(metadata(controller))
    controller.refused("recover-quorum")
    shutil.copytree(metadata(broker), metadata(controller))
    recover(controller, 0, "the only voter", "--yes")
    c.start()
    same(b"kept", c.read("orders", offset), "the record")
    c.stop()


def restored_voter(ctx):
    """A restored voter and a stale one elect a leader. The steps in the sound node's message bring everything back."""
    c = three(ctx)
    sound, restored, stale = c.nodes
    rejoined(c)
    restored.stop()
    backup = shutil.copytree(restored.data, restored.data.with_name("backup"))
    c.start()
    offset = write_without(c, stale)
    sound.stop()
    restored.kill()
    shutil.rmtree(restored.data)
    backup.rename(restored.data)
    restored.spawn()
    stale.spawn()
    c.until(lambda: restored.serving() and stale.serving(), "the two to elect a leader")
    sound.refused("sluice recover-quorum")
    for n in (restored, stale):
        n.kill()
        shutil.rmtree(n.data)
    recover(sound, 0, "is now the only voter", "--yes")
    sound.start()
    c.until(lambda: c.metadata()[0] == {sound.id}, "the others to be fenced")
    c.sluice("api", "ElectLeaders", '{"electionType":1,"topicPartitions":null}')
    rejoined(c)
    same(b"kept", c.read("late", offset), "the record")
    c.stop()


def grows_with_damage(ctx):
    """After a standalone broker's clean shutdown, a damaged last batch is no torn write."""
    c = Cluster(ctx, QUICK)
    first = c.add(BOTH)
    first.start()
    first.stop()
    flip(metadata(first) / f"{0:020}.log", -1)
    c.add(BOTH)
    for _ in range(2):
        first.refused("would forget committed metadata")


def beside_kafka(ctx):
    """Kafka's controllers let a voter rejoin, and Kafka opens its directory afterwards."""
    c = Cluster(ctx)
    ours = c.add(BOTH)
    for _ in range(2):
        c.add(CONTROLLER, "kafka")
    rejoined(c)
    ours.stop()
    (metadata(ours) / "quorum-state").write_text("damaged")
    (metadata(ours) / "sluice.tail").unlink()
    rejoined(c)
    ours.replace("kafka")
    ours.stop()
    flip(max(metadata(ours).glob("*.log")), -1)
    ours.kind = "sluice"
    rejoined(c)
    check("has rejoined the quorum" in ours.said(), "damage after Kafka's clean shutdown counts as a torn write")
    c.stop()


def changes_of_program(ctx):
    """Neither sound nor repaired metadata stops a node that goes between this build, the last release and Kafka, or grows."""
    c = Cluster(ctx, {**SNAPSHOTS, "min.insync.replicas": 1, "sluice.scrub.interval.ms": 1000})
    node, offsets = c.add(BOTH), {}
    new, old = node.binary, release.build_of("49651df", ctx.deps) / "sluiced"

    def serve(binary):
        node.kind, node.binary = ("sluice", binary) if binary else ("kafka", new)
        c.start()
        check("is damaged" not in node.said(), "sound metadata counts as damaged")
        topic = f"t{len(offsets)}"
        c.create(topic, 1, 1)
        offsets[topic] = c.write(topic, b"kept")
        same({b"kept"}, {c.read(t, at) for t, at in offsets.items()}, "the records")

    for clustered in ("false", "true", "false"):
        c.config["sluice.cluster.enable"] = clustered
        for other, end in ((old, node.kill), (old, node.stop), (None, node.stop), (new, node.stop)):
            serve(new)
            shutil.rmtree(metadata(node).rename(node.dir / "removed"))
            c.until(lambda: "written again from memory" in node.said(), "the repair")
            end()
            if end == node.kill:  # older releases refuse the journal that a crash has left
                serve(new)
                node.stop()
            serve(other)
            end()
            status, report = sluice(ctx, "check", node.data)
            same(0, status, f"exit status of log check: {report}")


CASES = [check_agrees, removed_directory, sole_voter, grows_with_damage]
LONG = [
    check_agrees_of_three,
    only_meta_properties,
    removed_directory_static,
    removed_in_each_layout,
    drawn_damage,
    restored_voter,
    beside_kafka,
    changes_of_program,
]
