"""All floods against one broker with its default limits, which share one budget."""

import concurrent.futures
import contextlib
import itertools

from lib import coordinators as co
from lib.flood import MIB, PATIENCE, Site
from lib.results import check, same
from lib.schema_registry import record
from lib.wait import wait_until

from . import logs, metadata, producers, sessions, workloads


def fill_producers(site, _):
    check(site.producers.run(256 * 200), "new producers were never refused")


def fill_partitions(site, _):
    metadata.write_to_all(site, metadata.until_refused(site, metadata.create_topic, 1024))


def fill_acls(site, _):
    metadata.until_refused(site, metadata.create_acls, metadata.MOST)


def fill_caches(site, _):
    metadata.fill_caches(site, 256)


OTHERS = [
    lambda site, _: logs.fill_aborted(site),
    fill_producers,
    sessions.fill_share,
    lambda site, _: metadata.fill_coordinator(site, metadata.init_ids),
    lambda site, _: metadata.fill_coordinator(site, metadata.commit_offsets),
    sessions.fill_schemas,
    sessions.fill_client_metrics,
    sessions.fill_quota_entities,
    sessions.fill_fetch_sessions,
    lambda site, _: logs.fill_segments(site),
]


def prepare(site, stack):
    """Creates what the floods need, while nothing is refused."""
    site.create("bulk", 20)
    site.create(sessions.TOPIC, sessions.PARTITIONS)
    site.producers = producers.Flood(site)
    co.wait_for_coordinators(site.nodes[0])
    co.init_ids(site.nodes[0], ["runaway"])
    site.registry.wait_ready().register("first", record())
    logs.prepare_aborted(site)
    logs.prepare_segments(site)
    sessions.prepare_quota_entities(site, stack)
    sessions.prepare_client_metrics(site, stack)


def survives(ctx, floods):
    """Connections come last, since they keep the others out."""
    with sessions.open_site(ctx) as site, site.bystanders() as ordinary, contextlib.ExitStack() as stack:
        prepare(site, stack)
        sizes = []
        try:
            for fill in (fill_caches, *floods, fill_caches, sessions.is_state_near, sessions.fill_connections):
                fill(site, stack)
                ordinary.advance()
                sizes.append(site.nodes[0].rss_bytes() // MIB)
        finally:
            ctx.results.say(f"      RSS in MiB after each flood: {sizes}")
        site.kill_and_start()
        site.producers.verify()
        metadata.fill_caches(site, 256)
        ctx.results.say(f"      peak RSS {metadata.peak_mib(site)} MiB after a restart")


def metadata_last(ctx):
    survives(ctx, [*OTHERS, fill_partitions])


def metadata_first(ctx):
    survives(ctx, [fill_partitions, *OTHERS])


def all_at_once(ctx):
    def flood(site, stack):
        with concurrent.futures.ThreadPoolExecutor(len(OTHERS) + 1) as pool:
            list(pool.map(lambda fill: fill(site, stack), [fill_acls, *OTHERS]))

    survives(ctx, [flood])


def coordinators_take_over(ctx):
    """All three nodes are full of groups, and then of producers. One becomes the coordinator of all groups."""
    with Site(ctx, 256, 3, metadata.CONFIG) as site, site.bystanders() as ordinary:
        site.create("bulk", 20)
        site.producers = producers.Flood(site)
        for node in site.nodes:
            metadata.fill_coordinator(site, lambda _, names, n=node: metadata.commit_offsets(n, names))
        fill_producers(site, None)
        groups = site.total("sluice_groups")
        moves = [{"PartitionIndex": p, "Replicas": [1, 2, 3]} for p in range(3)]
        request = {"TimeoutMs": 30000, "Topics": [{"Name": "__consumer_offsets", "Partitions": moves}]}
        same(0, site.nodes[0].call("AlterPartitionReassignments", 0, request)["ErrorCode"], "error of the reassignment")
        site.cluster.prefer()
        wait_until(lambda: co.metric(site.nodes[0], "sluice_groups") >= groups, PATIENCE, "the groups to load")
        fill_caches(site, None)
        ordinary.advance()
        ctx.results.say(f"      {groups:.0f} groups, peak RSS {metadata.peak_mib(site)} MiB")
        site.kill_and_start()
        site.producers.verify()


def a_node_is_killed(ctx):
    """The floods of what moves or is replicated go on after that. Groups and ids come first, so the most of them is inherited."""
    with Site(ctx, 256, 3, workloads.CONFIG) as site, site.bystanders() as ordinary, contextlib.ExitStack() as stack:
        site.create("bulk", 20)
        site.create(sessions.TOPIC, sessions.PARTITIONS)
        site.producers, work = producers.Flood(site), workloads.Work(site, stack)
        next(work.aborted())

        def flood():
            for node in site.running():
                while co.NOT_AVAILABLE not in co.commit_groups(node, work.names(3000, 1000), "bulk", 20, 1):
                    pass
            for node in site.running():
                while co.NOT_AVAILABLE not in metadata.init_ids(node, work.names(3000, 1000)):
                    pass
            fill_producers(site, stack)
            sessions.fill_share(site, stack)
            fill_acls(site, stack)
            check(any(metadata.POLICY_VIOLATION in errors for errors in itertools.islice(work.aborted(), 20_000)), "no abort was refused")
            fill_caches(site, stack)
            ordinary.advance()
            ctx.results.say(f"      peak RSS in MiB: {[node.rss_bytes('VmHWM') // MIB for node in site.running()]}")

        flood()
        groups = site.total("sluice_groups")
        site.nodes[2].kill()
        site.cluster.whole()
        wait_until(lambda: sum(co.metric(node, "sluice_groups") for node in site.running()) >= groups, PATIENCE, "the groups to load")
        work.find_leaders()
        flood()
        site.start()
        site.kill_and_start()
        site.producers.verify()


def the_controller_learns_of_a_lowered_limit(ctx):
    """Connections take the memory of one node, which then decides how much metadata the cluster may have."""
    with Site(ctx, 64, 3, metadata.CONFIG) as site, site.bystanders(), contextlib.ExitStack() as stack:
        node = next(n for n in site.nodes if "this is the active controller" not in n.said())
        usual = co.limit(node, "metadata_bytes")[1]
        most = wait_until(lambda: co.limit(node, "connections")[1], PATIENCE, "the gauge of connections")
        sessions.open_sockets(stack, (node.host, node.port), int(0.8 * most))
        wait_until(lambda: co.limit(node, "metadata_bytes")[1] < 0.8 * usual, PATIENCE, "a lower limit")
        partitions = int(0.9 * usual) // 5100  # of about 5 KB each

        def validate():
            with site.connect(node) as c:
                return metadata.try_topic(c, "wide", partitions, 3, validate_only=True)

        error, message = wait_until(lambda: (got := validate())[0] and got, PATIENCE, "a refusal", step=0.2)
        same(metadata.POLICY_VIOLATION, error, "error of CreateTopics")
        check(f"Node {node.id} " in message and "state_bytes" in message, message)
        stack.close()
        wait_until(lambda: not validate()[0], PATIENCE, "the usual limit", step=0.2)


CASES = [the_controller_learns_of_a_lowered_limit]
LONG_CASES = [metadata_last, metadata_first, all_at_once, coordinators_take_over, a_node_is_killed]
