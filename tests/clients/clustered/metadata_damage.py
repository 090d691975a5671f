"""A running node repairs damage to its metadata log and snapshots, without an operator.

SLUICE_TEST_DAMAGES=FIRST..LAST chooses the seeds of `drawn`, one for each damage.
"""

import contextlib
import os
import random
import shutil
import time

from lib.cluster import BOTH, BROKER, Cluster, three
from lib.results import Failure, check, same
from lib.wait import Timeout

FOUND, REPAIRED = "a metadata file is damaged", "written again from memory"
SMALL = {"metadata.log.max.record.bytes.between.snapshots": 1024, "internal.metadata.log.segment.bytes": 2048}
FILES = {"*.log": 8, "*.checkpoint": 5, "sluice.tail": 1, "quorum-state": 1, "partition.metadata": 1, "all": 1}  # by weight


def directory(node):
    return node.data / "__cluster_metadata-0"


def flip(path, at, bit=0):
    with open(path, "r+b", buffering=0) as f:
        os.pwrite(f.fileno(), bytes([os.pread(f.fileno(), 1, at)[0] ^ 1 << bit]), at)


def damage(rand, node):
    """Returns a description, or None if the draw changes nothing."""
    pattern = rand.choices(list(FILES), list(FILES.values()))[0]
    if pattern == "all":
        shutil.rmtree(directory(node).rename(node.dir / "removed"))
        return "directory removed"
    files = [f for f in sorted(directory(node).glob(pattern)) if f.stat().st_size]
    if not files:
        return None
    path = rand.choice([files[-1], rand.choice(files)])
    # The next append replaces a slot of the tail, and not every bit of partition.metadata has a meaning.
    kinds = {"sluice.tail": ["removed"], "partition.metadata": ["removed", "zeroed"]}
    kind, content = rand.choice(kinds.get(pattern, ["flipped", "zeroed", "truncated", "removed"])), path.read_bytes()
    at = rand.randrange(rand.choice([17, len(content) - 1, len(content) - 1]))
    span = content[at : at + rand.choice([8, 512, 4096])]
    if not any(span):
        return None
    if kind == "removed":
        path.unlink()
    elif kind == "truncated":
        os.truncate(path, at)
    elif kind == "flipped":
        flip(path, at, rand.randrange(8))
    else:
        with open(path, "r+b", buffering=0) as f:
            os.pwrite(f.fileno(), bytes(len(span)), at)
    return f"{path.name} {kind} at {at}"


def repairs(node):
    return node.log_path.read_text(errors="replace").count(REPAIRED)


def await_voters(c):
    c.settled_voters(3)
    same({1, 2, 3}, {v["ReplicaId"] for v in c.quorum()["CurrentVoters"]}, "voters")


def drawn(ctx):
    """Each damage is followed by a new topic with a record, and every fourth by a restart from the repaired files."""
    today = int(time.strftime("%Y%m%d00"))
    first, last = map(int, os.environ.get("SLUICE_TEST_DAMAGES", f"{today}..{today + 99}" if ctx.long else "1..4").split(".."))
    c = three(ctx, {**SMALL, "sluice.scrub.interval.ms": 1000})
    c.create("first", 12)
    await_voters(c)
    offsets, counts = {}, dict.fromkeys(c.nodes, 0)
    for seed in range(first, last + 1):
        rand, topic, what = random.Random(seed), f"t{seed}", None
        victim = rand.choice([c.active(), *c.nodes])
        while not what:
            with contextlib.suppress(FileNotFoundError):
                what = damage(rand, victim)
        counts[victim] += 1
        try:
            c.create(topic)
            offsets[topic] = c.write(topic, topic.encode())
            c.until(lambda n=victim: repairs(n) >= counts[n], "the repair")
            if seed % 4 == 0:
                victim.stop()
                c.start()
                check("damaged" not in victim.said(), "the start meets damage")
            await_voters(c)
        except (Failure, Timeout) as e:
            raise Failure(f"seed {seed}, node {victim.id}, {what}: {e}") from None
    for node in c.nodes:
        node.kill()
        node.config["broker.session.timeout.ms"] = 3000
    c.start()
    await_voters(c)
    for topic, offset in offsets.items():
        same(topic.encode(), c.read(topic, offset), f"the record of {topic}")
    same(list(counts.values()), [repairs(n) for n in c.nodes], "repairs by node")
    c.stop()


def met_by_fetch(ctx):
    """Without the scrubber, new brokers meet a flipped bit in the active controller's log, and then in its snapshot."""
    c = three(ctx, {"sluice.scrub.interval.ms": 0})
    c.create("t", 60, 1)  # the log's last block is served from memory
    active = c.active()
    for count, pattern in enumerate(("*.log", "*.checkpoint"), 1):
        flip(max(directory(active).glob(pattern)), 700)
        c.add(BROKER)
        c.start()
        same((count, count), (active.said().count(FOUND), repairs(active)), "findings and repairs")
    same(active.id, c.active().id, "the active controller")
    c.stop()


def kafkas_files(ctx):
    """Kafka's snapshots and segments pass the scrubber, and Kafka starts from a repaired log."""
    c = Cluster(ctx, {"metadata.log.max.record.bytes.between.snapshots": 1024, "sluice.scrub.interval.ms": 1000, "min.insync.replicas": 1})
    node = c.add(BOTH, "kafka")
    c.start()
    c.create("t", 20, 1)
    offset = c.write("t", b"kept")
    c.until(lambda: len(list(directory(node).glob("*.checkpoint"))) > 1, "Kafka's snapshots")
    node.replace("sluice")
    oldest = min(directory(node).glob("*.checkpoint"))  # which a pass reads last
    time.sleep(2)
    check(FOUND not in node.said(), "a file of Kafka's is reported as damaged")
    flip(oldest, 70)
    c.until(lambda: repairs(node), "the repair")
    check(oldest.name in node.said(), "another file is reported")
    node.replace("kafka")
    same(b"kept", c.read("t", offset), "the record")
    c.stop()


CASES = [drawn]
LONG = [met_by_fetch, kafkas_files]
