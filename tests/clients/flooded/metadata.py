"""Clients that create topics, partitions, ACLs, configs, quotas, users, groups or transactional ids without end."""

import itertools
import json
import struct
import subprocess

from lib import batch, bulk, release, wire
from lib import coordinators as co
from lib.bulk import array, compact, compact_array
from lib.flood import MIB, PATIENCE, RETRIABLE, Site
from lib.results import check, same
from lib.wait import wait_until

POLICY_VIOLATION, KEY = 44, "sluice.metadata.max.bytes"
CONFIG = {**bulk.AUTHORIZER, "sluice.metrics.partitions.max": 0}
MOST = 5000  # things in one request


# ---- the floods: each sends one request for things of these names, and returns its errors ---------------------------------------
def try_topic(c, name, partitions, replicas, validate_only=False):
    """Returns the error and its message."""
    body = array([wire.string(name) + struct.pack(">ihii", partitions, replicas, 0, 0)])
    r = c.call(wire.CREATE_TOPICS, 4, body + struct.pack(">i?", PATIENCE * 1000, validate_only))
    r.take(8)
    r.string()
    return r.num("h"), r.string()


def create_topic(c, names, replicas=1):
    """One topic, with a partition for each name."""
    error, message = try_topic(c, names[0], len(names), replicas)
    check(not error or KEY in message, f"error {error}: {message}")
    return {error}


def ask_for_topics(c, names):
    return {error for error, _ in c.metadata(names, create=True).topics.values()}


def create_acls(c, names):
    r = c.call(30, 1, array([b"\2" + wire.string(n) + b"\3" + wire.string(f"User:{n}") + wire.string("*") + b"\3\3" for n in names]))
    r.num("i")
    return set(r.array(lambda: (r.num("h"), r.string())[0]))


def set_configs(kind, key, value):
    def send(c, names):
        entries = array([wire.string(key) + b"\0" + wire.string(value)])
        r = c.call(wire.INCREMENTAL_ALTER_CONFIGS, 0, array([bytes([kind]) + wire.string(n) + entries for n in names]) + b"\0")
        r.num("i")
        return set(r.array(lambda: (r.num("h"), r.string(), r.num("b"), r.string())[0]))

    return send


def set_quotas(c, names):
    rate = array([wire.string("producer_byte_rate") + struct.pack(">d?", 1000, False)])
    r = c.call(49, 0, array([array([wire.string("user") + wire.string(n)]) + rate for n in names]) + b"\0")
    r.num("i")
    return set(r.array(lambda: (r.num("h"), r.string(), r.array(lambda: (r.string(), r.string())))[0]))


def create_users(c, names):
    secret = compact("s" * 32)
    r = c.call(51, 0, b"\0\1" + compact_array([compact(n) + struct.pack(">bi", 1, 4096) + secret + secret + b"\0" for n in names]) + b"\0")
    r.take(5)

    def text():
        return r.take(max(bulk.read_uvarint(r) - 1, 0))

    return {(text(), r.num("h"), text(), r.take(1))[1] for _ in range(bulk.read_uvarint(r) - 1)}


# ---- what they share ------------------------------------------------------------------------------------------------------------
def until_refused(site, send, size):
    """Halves the requests after each refusal, until one thing is refused. Returns the first name and size of those that were not."""
    names, admitted = (f"flood-{i:07}" for i in itertools.count()), []
    refusal = wire.UNKNOWN_TOPIC_OR_PARTITION if send is ask_for_topics else POLICY_VIOLATION
    with site.connect(client_id="runaway") as c:
        while size:
            some = list(itertools.islice(names, size))
            errors = send(c, some)
            check(errors <= {0, refusal}, f"errors {errors}")
            if refusal in errors:
                size //= 2
            else:
                admitted.append((some[0], size))
    return admitted


def doctor(site):
    """The exit status, and the results of the findings about limits with their texts."""
    command = [site.ctx.build / "sluice", "doctor", "-b", site.nodes[0].bootstrap, "--json", "--timeout", f"{PATIENCE}s"]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=10 * PATIENCE)
    return done.returncode, [(r["result"], r["finding"]) for r in map(json.loads, done.stdout.splitlines()) if r["check"] == "limits"]


def is_reported(site, limit, result):
    wait_until(lambda: f"a limit is reached: {limit}" in site.said(), PATIENCE, f"a warning of {limit}")
    # The log may warn at once, and doctor reads gauges that are sampled once a second.
    wait_until(lambda: any(r == result and limit in text for r, text in doctor(site)[1]), PATIENCE, f"doctor's finding of {limit}")
    check(result != "problem" or doctor(site)[0] == 1, "doctor has exited with 0")


def fill_caches(site, limit_mib):
    """More records than the broker keeps in memory, written and then read from disk."""
    records = batch.encode([bytes(500_000)])
    with site.connect(site.leaders("bulk")[0]) as c:

        def write():
            done = c.produce("bulk", 0, records)
            return done.error not in RETRIABLE and done

        offsets = [wait_until(write, PATIENCE, "a write") for _ in range(limit_mib)]
        same({0}, {done.error for done in offsets}, "errors of Produce")
        same({0}, {c.fetch("bulk", 0, done.base_offset, max_bytes=MIB).error for done in offsets[::2]}, "errors of Fetch")


def write_to_all(site, topics):
    record = batch.encode([b"x"])
    for topic, _ in topics:
        leaders = site.leaders(topic)
        for node in set(leaders.values()):
            parts = array([struct.pack(">ii", p, len(record)) + record for p in leaders if leaders[p] is node])
            with site.connect(node) as c:
                c.call(wire.PRODUCE, 7, wire.string(None) + struct.pack(">hi", 1, PATIENCE * 1000) + array([wire.string(topic) + parts]))


def peak_mib(site):
    return max(node.rss_bytes("VmHWM") for node in site.nodes) // MIB


def ends_in_refusals(ctx, send, size, nodes=1, use=None):
    limit_mib = 256 if ctx.long else 64
    with Site(ctx, limit_mib, nodes, CONFIG) as site, site.bystanders() as ordinary:
        site.create("bulk", 1)
        admitted = until_refused(site, send, size)
        ordinary.advance()
        is_reported(site, "metadata_bytes", "problem")
        if use:
            use(site, admitted)
        flooded = peak_mib(site)
        fill_caches(site, limit_mib)
        loaded = peak_mib(site)
        site.kill_and_start()
        ordinary.advance()
        wait_until(lambda: all(0.99 * most < used <= most for used, most in site.limit("metadata_bytes")), PATIENCE, "the same use")
        estimate = site.limit("metadata_bytes")[0][0] // MIB
        ctx.results.say(f"      about {sum(n for _, n in admitted)} count as {estimate:.0f} of {limit_mib} MiB; "
                        f"peak RSS {flooded} MiB, {loaded} with full caches, {peak_mib(site)} after a restart")  # fmt: skip
        with site.connect() as c:
            same(0, c.delete_topic("bulk"), "error of DeleteTopics")
            same({0}, send(c, ["after"]), "errors after a deletion")


# ---- the tests ------------------------------------------------------------------------------------------------------------------
def partitions(ctx):
    ends_in_refusals(ctx, create_topic, 1024, use=write_to_all)


def partitions_on_three_nodes(ctx):
    ends_in_refusals(ctx, lambda c, names: create_topic(c, names, 3), 1024, 3, write_to_all)


def automatic_topics(ctx):
    ends_in_refusals(ctx, ask_for_topics, 512)


def acls(ctx):
    ends_in_refusals(ctx, create_acls, MOST)


def group_configs(ctx):
    ends_in_refusals(ctx, set_configs(32, "consumer.session.timeout.ms", "50000"), MOST)


def subscriptions(ctx):
    ends_in_refusals(ctx, set_configs(16, "metrics", "m" * 500), 1000)


def quotas(ctx):
    ends_in_refusals(ctx, set_quotas, MOST)


def users(ctx):
    ends_in_refusals(ctx, create_users, MOST)


def commit_offsets(node, names):
    return co.commit_groups(node, names, "bulk", 20, 1)


def init_ids(node, names):
    return {error for error, *_ in co.init_ids(node, names)}


def fill_coordinator(site, send):
    names = (f"flood-{i:07}" for i in itertools.count())
    while co.NOT_AVAILABLE not in send(site.nodes[0], list(itertools.islice(names, MOST))):
        pass


def coordinators_refuse(ctx, send, limit, result):
    with Site(ctx, 256, 1, CONFIG) as site, site.bystanders():
        site.create("bulk", 20)
        co.wait_for_coordinators(site.nodes[0])
        fill_coordinator(site, send)
        is_reported(site, limit, result)
        site.kill_and_start()


def groups(ctx):
    coordinators_refuse(ctx, commit_offsets, "groups_bytes", "problem")


def transactional_ids(ctx):
    coordinators_refuse(ctx, init_ids, "transactional_ids_bytes", "warning")


def directory_of_the_last_release(ctx):
    """It is above the limit, opens whole, and can be relieved."""
    topics = [f"old-{i}" for i in range(7)]
    with Site(ctx, 64, 1, CONFIG) as site:
        node = site.nodes[0]
        ours, node.binary = node.binary, release.build_of(release.LAST_WITHOUT_LIMITS, ctx.deps) / "sluiced"
        with site.bystanders():
            for topic in topics:
                site.create(topic, 1000)
            node.kill()
            node.binary = ours
            node.start()
            same([1000] * len(topics), [len(site.leaders(topic)) for topic in topics], "partitions with a leader")
            is_reported(site, "metadata_bytes", "problem")
            with site.connect() as c:
                same({POLICY_VIOLATION}, create_topic(c, ["new"]), "errors of CreateTopics")
                same({0}, {c.delete_topic(topic) for topic in topics[:3]}, "errors of DeleteTopics")
                same({0}, create_topic(c, ["new"]), "errors of CreateTopics after the deletions")


CASES = [acls]
LONG_CASES = [partitions, partitions_on_three_nodes, automatic_topics, group_configs, subscriptions, quotas, users]
LONG_CASES += [groups, transactional_ids, directory_of_the_last_release]
