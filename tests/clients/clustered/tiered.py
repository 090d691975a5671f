"""Three nodes with tiered topics in MinIO, and the release that cannot open a tiered directory."""

import contextlib
import shutil
import subprocess
import time

from lib import batch, golden_tiered, release, reuse, tiering, wire
from lib.archive import JAVA, LIBRDKAFKA, PARTITIONS, Archive
from lib.cluster import BOTH, LIMIT, QUICK, Cluster
from lib.results import check, same

SERVED = "sluice_tier_served_bytes_total"


@contextlib.contextmanager
def archived(ctx, segment_bytes, config=None):
    """The first node leads."""
    with tiering.minio(ctx) as store, contextlib.closing(Archive(ctx, "archive", segment_bytes)) as archive:
        c = Cluster(ctx, {"replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector", **(config or {})})
        for rack in "abc":
            c.add(BOTH, config={**tiering.config(store), "broker.rack": rack})
        c.start()
        c.create(archive.topic, PARTITIONS, c.nodes, archive.config)
        archive.write(c.bootstrap)
        archive.wait_remote(*c.nodes)
        yield c, store, archive
        c.stop()


def across_kills(ctx):
    """Readers lose the store, their leader, and then all nodes."""
    with archived(ctx, 2 << 20, QUICK) as (c, store, archive):

        def kill_leader():
            c.node(c.partitions(archive.topic)[0].leader).kill()
            c.whole()

        def kill_all():
            for n in c.nodes:
                n.kill()
            c.start()

        archive.read_across(c.bootstrap, c.nodes[0], [lambda: tiering.interrupt(store, c.nodes), kill_leader, kill_all])
        archive.read_every_way(c.bootstrap)


def from_follower(ctx):
    with archived(ctx, 128 << 10) as (c, _, archive):
        for kind, follower in ((JAVA, c.node(2)), (LIBRDKAFKA, c.node(3))):
            for committed in (False, True):
                before = tiering.metric(follower, SERVED)
                archive.read(c.bootstrap, kind, committed, props={"client.rack": follower.config["broker.rack"]})
                served = tiering.metric(follower, SERVED) - before
                check(served > 20 * PARTITIONS * archive.segment_bytes * 0.9, f"the follower served {served} remote bytes to {kind}")


def wiped(ctx):
    """A node with an empty disk copies the local tail alone. As the leader it knows the producers and transactions of the whole log."""
    with archived(ctx, 128 << 10) as (c, _, archive):
        node, other = c.node(1), c.node(2)
        c.create("resent", replicas=c.nodes, config=tiering.SMALL)
        with node.connect() as to:
            to.wait_for_leaders("resent", 1)
            pid, epoch = to.new_producer_id()
            first = batch.encode([b"once"], pid=pid, epoch=epoch, sequence=0)
            same(0, to.produce("resent", 0, first).error, "error of Produce")
        end = tiering.fill(node, "resent", 5)
        for n in c.nodes:
            tiering.wait_remote(n, "resent")
        node.stop()
        shutil.rmtree(node.data)
        c.start()
        for topic, partition in (("resent", 0), *((archive.topic, p) for p in range(PARTITIONS))):
            same(tiering.segments(other, topic, partition), tiering.segments(node, topic, partition), f"segments of {topic}-{partition}")
        for again in (True, False):
            c.prefer()
            with node.connect() as to:
                to.wait_for_leaders("resent", 1)
                same((0, 0), to.produce("resent", 0, first)[:2], "error and offset of a resent batch")
                check(to.produce("resent", 0, batch.encode([b"gap"], pid=pid, epoch=epoch, sequence=2)).error, "it took a gap")
                same([0, end], [to.list_offset("resent", 0, t)[2] for t in (wire.EARLIEST, wire.LATEST)], "start and end")
            archive.read_every_way(c.bootstrap, [JAVA, LIBRDKAFKA] if again else [LIBRDKAFKA])
            check(tiering.metric(node, SERVED), "it has served no remote record")
            if again:
                node.kill()
                c.start()


def rolled_elsewhere(ctx, rounds=50):
    """A start after a crash rolls a follower's reused segment. The leader's goes on, so no object ends there for a long time."""
    reuse.require_support(ctx.tmp)
    with tiering.directory(ctx) as store:
        c = Cluster(ctx, QUICK | {"sluice.segment.reuse.bytes": 1 << 20})
        for _ in range(3):
            c.add(BOTH, config=tiering.config(store))
        c.start()
        c.create("rolled", replicas=c.nodes, config=tiering.SMALL)
        leader, follower = c.node(1), c.node(2)

        def append_batch():
            with leader.connect() as to:
                same(0, to.produce("rolled", 0, batch.encode([bytes(5000)])).error, "error of Produce")

        def markers():
            return list(follower.data.glob("rolled-0/*.reused.deleted"))

        def listings():
            """But for those of the watch for a copy, which come with a follower's only PUTs."""
            lists, puts = (tiering.metric(follower, f'sluice_tier_requests_total{{op="{op}"}}') for op in ("list", "put"))
            return lists - puts

        base = tiering.fill(leader, "rolled", 2)
        c.until(lambda: tiering.metric(follower, "sluice_segment_reuse_waiting_bytes"), "a file to wait")
        append_batch()
        c.until(lambda: markers() and tiering.segments(follower, "rolled") == [base], "a reused segment to be the only one")
        follower.kill()
        c.start()
        c.until(lambda: not markers(), "the roll")
        append_batch()
        c.until(lambda: tiering.segments(follower, "rolled") == [base, base + 1], "the follower's own segments")
        before = listings()
        time.sleep(rounds * tiering.CONFIG["remote.log.manager.task.interval.ms"] / 1000)
        listed = listings() - before
        check(listed < rounds / 4, f"the follower has listed the store {listed:.0f} times in {rounds} rounds")
        for _ in range(9):
            append_batch()
        c.until(lambda: tiering.segments(follower, "rolled")[0] > base + 1, "the follower to remove its segments")
        c.stop()


def restored(ctx):
    """With every disk deleted, a standalone broker has all tiered records, but for those of a deleted topic."""
    with archived(ctx, 128 << 10) as (c, store, archive):
        c.create("gone", replicas=c.nodes, config=tiering.SMALL)
        tiering.fill(c.node(1), "gone", 3)
        tiering.wait_remote(c.node(1), "gone")
        c.sluice("topic", "delete", "gone", "--yes")
        c.until(lambda: not tiering.objects(store, "gone"), "the objects of a deleted topic to go")
        ends = [tiering.segments(c.node(1), archive.topic, p)[0] for p in range(PARTITIONS)]
        for n in c.nodes:
            n.kill()
            shutil.rmtree(n.data)
        broker = ctx.broker(tiering.config(store), start=False)
        tiering.restore(ctx, broker)
        broker.start()
        archive.read_every_way(broker.bootstrap, [LIBRDKAFKA], ends=ends)
        with wire.Connection(broker.host, broker.port) as to:
            check("gone" not in to.metadata().topics, "the deleted topic is back")
        broker.stop()


def downgraded(ctx):
    """The last release would take the local start for the log start. It refuses the directory, killed or stopped."""
    old = release.build_of(release.FIRST_WITH_CLUSTERS, ctx.deps) / "sluiced"
    broker = ctx.broker(golden_tiered.CONFIG)
    golden_tiered.fill(broker)
    for end in (broker.kill, broker.stop):
        end()
        command = [old, "--set", f"log.dirs={broker.data}", "--set", f"listeners=PLAINTEXT://{broker.bootstrap}"]
        done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=LIMIT)
        check(done.returncode == 1 and "version" in done.stderr.splitlines()[-1], f"the release did not refuse: {done}")
        broker.start()
        golden_tiered.verify(broker)
    broker.stop()


CASES = [wiped, rolled_elsewhere]
LONG = [across_kills, from_follower, restored, downgraded]
