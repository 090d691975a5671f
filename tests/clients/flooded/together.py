"""All floods at once: with the settings that SIZING names, the limits leave room for each other."""

import contextlib

from lib import coordinators as co
from lib.flood import MIB
from lib.results import check

from . import logs, metadata, producers, sessions

CONFIG = {"sluice.metadata.max.bytes": 25_000_000, "sluice.segments.max": 4096, "sluice.aborted.transactions.max": 65536}


def fill_producers(site, _):
    check(site.producers.run(256 * 200), "new producers were never refused")


def fill_partitions(site, _):
    metadata.write_to_all(site, metadata.until_refused(site, metadata.create_topic, 1024))


# Later ones refuse what earlier ones need.
FLOODS = [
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
    fill_partitions,
    lambda site, _: metadata.fill_caches(site, 256),
    sessions.fill_connections,
]


def everything(ctx):
    with sessions.open_site(ctx, CONFIG) as site, site.bystanders() as ordinary, contextlib.ExitStack() as stack:
        site.create("bulk", 20)
        site.create(sessions.TOPIC, sessions.PARTITIONS)
        site.producers = producers.Flood(site)
        co.wait_for_coordinators(site.nodes[0])
        metadata.fill_caches(site, 256)
        sizes = []
        try:
            for fill in FLOODS:
                fill(site, stack)
                ordinary.advance()
                sizes.append(site.nodes[0].rss_bytes() // MIB)
        finally:
            ctx.results.say(f"      RSS in MiB after each flood: {sizes}")
        site.kill_and_start()
        site.producers.verify()
        metadata.fill_caches(site, 256)
        ctx.results.say(f"      peak RSS {metadata.peak_mib(site)} MiB after a restart")


CASES = []
LONG_CASES = [everything]
