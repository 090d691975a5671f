"""`sluice mirror` from a source that is distant, slow, old or another vendor's, and the client properties of its file."""

import base64
import concurrent.futures
import contextlib
import itertools
import signal
import time

from lib import batch, cluster, logins, mirror
from lib.distance import Proxy
from lib.mirror import BROKER, TARGET, Mirror, commit, committed, connect, create, offsets, send
from lib.provider import Provider
from lib.results import check, same

MIB = 1 << 20
CENTURY = "3153600000000"
NOT_COORDINATOR, OUT_OF_RANGE, NOT_LEADER, LOADING = 16, 1, 6, 14


@contextlib.contextmanager
def proxied(ctx, name, config):
    with Proxy(logins.apis(ctx.deps)) as proxy:
        broker = ctx.broker(config | {"advertised.listeners": f"PLAINTEXT://{proxy.bootstrap}"}, name)
        proxy.behind = broker.port
        try:
            yield broker, proxy
        finally:
            broker.kill()


@contextlib.contextmanager
def pair(ctx, name, settings=None):
    """A mirror, and the proxies of its source and its target. The source has the topic `orders`, with 1,000 records."""
    with proxied(ctx, f"{name}-source", BROKER) as (source, far), proxied(ctx, f"{name}-target", TARGET) as (target, near):
        create(source, "orders")
        send(source, "orders", [b"r"] * 1000)
        with Mirror(ctx, source, target, {"bootstrap.servers": far.bootstrap, **(settings or {})}, ["-b", near.bootstrap]) as m:
            yield m, far, near
            if m.process:
                m.stop()


def fill(broker, topic, batches, size):
    records = batch.encode([(b"key", bytes(size))])
    with connect(broker) as c:
        same({0}, {c.produce(topic, 0, records).error for _ in range(batches)}, "errors of Produce")


def round_trips(proxy, *apis):
    return sum(r.waited for api in apis for r in proxy.sent(api))


# ---- groups ------------------------------------------------------------------------------------------------------------------
def many_groups(ctx, name, versions, requests):
    groups = {f"group-{i}": i for i in range(450)}
    with pair(ctx, name, {"refresh.groups.interval.ms": 500}) as (m, far, near):
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda group: commit(m.source, group, "orders", groups[group]), groups))
        commit(m.target, "warm", "none", 0, 0)
        far.versions = near.versions = versions
        far.delay = near.delay = 0.005
        m.start()
        m.until(lambda: m.sluice("consume", "_sluice_mirror", "--to", "end", "-f", "%k\\n", status=None)[0].count("/group-") == len(groups),
                "saved offsets")
        rounds = len(far.sent("ListGroups"))
        check(len(far.sent("OffsetFetch")) <= rounds * requests, f"{len(far.sent('OffsetFetch'))} OffsetFetch in {rounds} rounds")
        check(round_trips(far, "OffsetFetch") < 45 * rounds, f"{round_trips(far, 'OffsetFetch')} round trips in {rounds} rounds")
        moved = [NOT_COORDINATOR] * 3

        def coordinator_moves(response):
            with contextlib.suppress(IndexError):
                response["Topics"][0]["Partitions"][0]["ErrorCode"] = moved.pop()

        near.changes["OffsetCommit"] = coordinator_moves
        m.sluice("mirror", "plan", m.file)
        m.promote()
        trips = round_trips(near, "FindCoordinator", "DescribeGroups", "OffsetFetch", "OffsetCommit")
        check(trips < len(groups) / 2, f"{trips} round trips to the target's coordinators")
        check(len(near.sent("OffsetCommit")) >= len(groups) + 3, "a refused commit was not sent again")
        with connect(m.target) as c:
            same(groups, {group: c.committed(group, "orders", 1)[0][0] for group in groups}, "offsets on the target")


def batched(ctx):
    many_groups(ctx, "batched", {}, 3)


def pipelined(ctx):
    many_groups(ctx, "pipelined", {"OffsetFetch": 7, "FindCoordinator": 3}, 450)


def unlisted(ctx):
    with pair(ctx, "unlisted", {"groups": "billing,mistyped"}) as (m, far, _):
        far.changes["ListGroups"] = lambda response: response.update(Groups=[])
        commit(m.source, "billing", "orders", 7)
        m.start()
        m.until(lambda: m.status("orders")["state"] == "copying", "the copy")
        told = m.sluice("mirror", "plan", m.file, status=None)[1], m.promote(status=None)[1]
        same([7], committed(m.target, "billing", "orders"), "the offset of a group that is not listed")
        check(all("mistyped" in text for text in told), f"a named group without offsets is not reported: {told}")


def coordinator_away(ctx):
    """ListGroups reports no error for the groups of a partition that has no leader, or whose leader is changing."""
    epochs = itertools.count(1)

    def changing(fields):
        def change(response):
            for topic in (t for t in response["Topics"] if t["Name"] == "__consumer_offsets"):
                topic["Partitions"][0].update(fields())

        return change

    with pair(ctx, "away") as (m, far, _):
        commit(m.source, "billing", "orders", 7)
        far.changes["ListGroups"] = lambda response: response.update(Groups=[])
        m.start()
        m.until(lambda: m.status("orders")["state"] == "copying", "the copy")
        for cause, fields in (("has no leader", lambda: {"LeaderId": -1}), ("is changing", lambda: {"LeaderEpoch": next(epochs)})):
            far.changes["Metadata"] = changing(fields)
            message = m.promote("--wait", "500ms", status=1)[1]
            check(f"__consumer_offsets-0 {cause}" in message, message)
        far.changes.clear()
        m.promote()
        same([7], committed(m.target, "billing", "orders"), "the offset of the group")


def old_listing(ctx):
    with pair(ctx, "old") as (m, far, _):
        far.versions = {"ListGroups": 3}
        commit(m.source, "live", "orders", 7)
        commit(m.source, "idle", "orders", 8)
        m.source.ports = {"PLAINTEXT": m.source.port}
        join = {"GroupId": "live", "SessionTimeoutMs": 600_000, "RebalanceTimeoutMs": 600_000, "ProtocolType": "consumer"}
        same(0, logins.Session(m.source).call("JoinGroup", 3, join | {"Protocols": [{"Name": "range"}]})["ErrorCode"], "error of JoinGroup")
        m.start()
        m.until(lambda: m.status("orders")["state"] == "copying", "the copy")
        m.sluice("mirror", "move", m.file, "idle")
        check("has members" in m.sluice("mirror", "move", m.file, "live", "--wait", "500ms", status=1)[1], "a member is not named")
        same([[8], [-1]], [committed(m.target, group, "orders") for group in ("idle", "live")], "offsets on the target")


# ---- fetches -----------------------------------------------------------------------------------------------------------------
def distant(ctx):
    """The backlog is in one of many partitions."""
    with pair(ctx, "distant", {"topics": "big", "groups": ""}) as (m, far, _):
        create(m.source, "big", 8)
        fill(m.source, "big", 128, MIB // 4 - 100)
        far.delay = 0.1
        m.start()
        m.until_copied({"big": 8})
        sizes = [size for api, size, _ in far.responses if api == "Fetch" and size > 10_000]
        check(len(sizes) <= 20, f"{len(sizes)} fetches for 32 MiB: {sizes}")
        check(max(r["MaxBytes"] for r in far.decoded("Fetch")) > 4 * MIB, "the fetches have not grown")
        for partition in range(8):
            send(m.source, "big", [b"on each connection"], partition)
        m.until_copied({"big": 8})
        same(2, max(len(r["Topics"][0]["Partitions"]) for r in far.decoded("Fetch")), "partitions of one connection")


def slow(ctx):
    """At 1 Mbit/s the first batch alone takes longer than the timeout."""
    with pair(ctx, "slow", {"topics": "big", "groups": ""}) as (m, far, _):
        create(m.source, "big")
        fill(m.source, "big", 3, 450_000)
        far.rate = 125_000
        m.start("--timeout", "2s")
        m.until(lambda: offsets(m.target, "big")[0] > 0 or len(far.sent("Fetch")) > 3, "a copied batch")
        check(offsets(m.target, "big")[0] > 0, "every fetch times out")
        check(max(r["MaxBytes"] for r in far.decoded("Fetch")) < MIB, "the fetches do not fit the link")


def racks(ctx, kind, proxies):
    """A leader and a follower, whose clients go through the proxies."""
    config = {"replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector", "min.insync.replicas": 1}
    config |= {"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,FAR:PLAINTEXT,CONTROLLER:PLAINTEXT", "replica.lag.time.max.ms": 2000}
    c = cluster.Cluster(ctx, config)
    for rack, proxy in zip("ab", proxies, strict=True):
        node, proxy.behind = c.add(cluster.BROKER, kind, {"broker.rack": rack}), cluster.free_port()
        node.config["listeners"] = f"{node.settings()['listeners']},FAR://127.0.0.1:{proxy.behind}"
        node.config["advertised.listeners"] = f"PLAINTEXT://{node.bootstrap},FAR://{proxy.bootstrap}"
    c.add(cluster.CONTROLLER)
    c.start()
    c.create("orders", 1, c.brokers)
    return c


def followers(ctx, kind="sluice"):
    with Proxy(logins.apis(ctx.deps)) as leader, Proxy(logins.apis(ctx.deps)) as follower:
        c = racks(ctx, kind, (leader, follower))
        settings = {"bootstrap.servers": leader.bootstrap, "client.rack": "b", "groups": "", "request.timeout.ms": 2000}
        with Mirror(ctx, c.nodes[0], ctx.broker(TARGET, f"followers-of-{kind}"), settings) as m:

            def carriers():
                """Those through which a new record reaches the copy."""
                began = time.monotonic()
                c.write("orders", bytes(5000))
                m.until_copied({"orders": 1})
                return [p for p in (leader, follower) if any(api == "Fetch" and n > 5000 and at > began for api, n, at in p.responses)]

            def pretend(**fields):
                follower.changes["Fetch"] = lambda response: response["Responses"][0]["Partitions"][0].update(fields, Records=b"")

            m.start()
            m.until(lambda: follower.sent("Fetch") or len(leader.sent("Fetch")) > 40, "fetches")
            check(follower.sent("Fetch"), "the follower gets no fetch")
            m.until(lambda: carriers() == [follower], "a record that only the follower sends")
            # A follower that is behind neither hides the lag, nor looks like a truncated source.
            follower.delay = 0.02
            pretend(HighWatermark=0, LastStableOffset=0)
            m.until(lambda: c.write("orders", b"held") and m.status("orders")["lag"] > 3, "the lag behind the leader")
            pretend(ErrorCode=OUT_OF_RANGE)
            m.until(lambda: carriers() == [leader], "a record from the leader")
            del follower.changes["Fetch"]
            m.until(lambda: carriers() == [follower], "the return to the follower")
            c.nodes[1].proc.send_signal(signal.SIGSTOP)
            same([leader], carriers(), "who sends while the follower hangs")
            same(*(mirror.fetch_all(at, "orders", 0).count(b"held") for at in (m.source, m.target)), "records that the follower held back")
            check("partition stopped" not in m.log.read_text() and "lost records" not in m.log.read_text(), "the follower was believed")
            m.stop()
        for node in c.nodes:
            node.kill()


def kafkas_followers(ctx):
    followers(ctx, "upstream")


# ---- other vendors -----------------------------------------------------------------------------------------------------------
def describe_as(proxy, values):
    def change(response):
        for setting in (s for result in response["Results"] for s in result["Configs"] if s["Name"] in values):
            setting.update(Value=values[setting["Name"]], ConfigSource=1)

    proxy.changes["DescribeConfigs"] = change


def spellings(ctx):
    values = {"delete.retention.ms": ("-1", CENTURY), "cleanup.policy": ("none", ""), "compression.type": ("none", "uncompressed")}
    values |= {"segment.ms": ("-1", CENTURY), "retention.ms": ("-2", "-1"), "segment.bytes": (str(2**32), str(2**31 - 1))}
    values |= {"min.cleanable.dirty.ratio": ("-1", "0.0"), "min.compaction.lag.ms": ("-1", "0"), "max.message.bytes": ("5000", "5000")}
    values |= dict.fromkeys(("max.compaction.lag.ms", "message.timestamp.before.max.ms", "message.timestamp.after.max.ms"),
                            ("-1", str(2**63 - 1)))
    with pair(ctx, "spellings") as (m, far, near):
        describe_as(far, {key: theirs for key, (theirs, _) in values.items()})
        m.sluice("mirror", "plan", m.file)
        m.start()
        m.until_copied({"orders": 1})
        same({key: ours for key, (_, ours) in values.items()}, {key: m.setting("orders", key) for key in values}, "settings")
        m.until(lambda: len(far.sent("DescribeConfigs")) > 4, "further rounds")
        same([], near.decoded("IncrementalAlterConfigs"), "changes of settings that are equal")
        m.promote()


def kept_tombstones(ctx):
    """delete.retention.ms=-1 is not 0 ms, also where the setting does not follow the source."""
    with pair(ctx, "tombstones", {"settings.exclude": "delete.retention.ms", "topics": "compacted"}) as (m, far, _):
        mirror.compact(m.source)
        describe_as(far, {"delete.retention.ms": "-1"})
        m.start("--rate", "1000")
        m.until(lambda: m.status("compacted")["problem"] == "stale" or offsets(m.target, "compacted") == offsets(m.source, "compacted"),
                "the copy")
        check(m.status("compacted")["problem"] != "stale", "the copy is stale")


def no_acls(ctx):
    with pair(ctx, "acls") as (m, far, _):
        far.versions = {"DescribeAcls": -1}
        check("ACLs are not listed" in m.sluice("mirror", "plan", m.file)[1], "no warning about the ACLs")
        m.sluice("mirror", "plan", m.file, "--acls", status=1)


# ---- client properties -------------------------------------------------------------------------------------------------------
def unapplied(text):
    return [set(line.split("these properties: ")[1].split(", ")) for line in text.splitlines() if "does not apply" in line]


def properties(ctx):
    applied = {"client.id": "moving", "fetch.max.bytes": 70_000, "request.timeout.ms": 1500, "isolation.level": "read_committed"}
    others = {"fetch.min.bytes": 9, "group.id": "g", "sasl.password": logins.SECRET, "ssl.cipher.suites": "x", "socket.timeout.ms": 9}
    with pair(ctx, "properties", applied | others) as (m, far, _):
        (file := m.target.dir / "target.properties").write_text("security.protocol=PLAINTEXT\nlinger.ms=5\n")
        m.start("-X", file)
        m.until_copied({"orders": 1})
        same([set(others), {"linger.ms"}], unapplied(m.log.read_text()), "properties in the warnings")
        check(logins.SECRET not in m.log.read_text(), "a password is shown")
        same(({"moving"}, 70_000), ({r.client for r in far.requests}, max(r["MaxBytes"] for r in far.decoded("Fetch"))), "the requests")
        m.stop()
        unusable = {"client.id": "x" * 41, "fetch.max.bytes": 0, "isolation.level": "read_uncommitted"}
        m.configure(unusable)
        same([set(unusable)], unapplied(m.sluice("mirror", "plan", m.file)[1]), "properties whose values cannot be applied")
        far.delay = 5
        m.configure({"bootstrap.servers": far.bootstrap, "request.timeout.ms": 100})
        check("no response in time" in m.sluice("mirror", "plan", m.file, status=1)[1], "request.timeout.ms is not applied")


def extensions(ctx):
    with Provider(ctx) as provider, Proxy(logins.apis(ctx.deps)) as far:
        source = logins.secured(ctx, {"IN": "SASL_PLAINTEXT"}, {"sasl.enabled.mechanisms": "OAUTHBEARER", **provider.settings()}, "oauth")
        far.behind = source.ports["IN"]
        create(source, "orders")
        (token := source.dir / "token").write_text(provider.token("alice"))
        settings = {"bootstrap.servers": far.bootstrap, "security.protocol": "SASL_PLAINTEXT", "sasl.mechanisms": "OAUTHBEARER"}
        settings |= {"sasl.oauthbearer.method": "oidc", "sasl.oauthbearer.token.endpoint.url": f"file:{token}"}
        key = "sasl.oauthbearer.extensions"
        with Mirror(ctx, source, ctx.broker(TARGET, "oauth-target"), settings | {key: r"logicalCluster=lkc-1 , pool=a\\,b"}) as m:
            same([], unapplied(m.sluice("mirror", "plan", m.file)[1]), "properties in a warning")
            sent = base64.b64decode(far.decoded("SaslAuthenticate")[0]["AuthBytes"]).split(b"\1")
            same([b"logicalCluster=lkc-1", b"pool=a,b"], sorted(sent[2:-2]), "extensions")
            m.configure(settings | {key: "no pair"})
            same([{key}], unapplied(m.sluice("mirror", "plan", m.file)[1]), "properties in a warning")


def failed_lookup(ctx):
    """The status names an open transaction, although the source did not tell its ids at first."""
    with pair(ctx, "lookup") as (m, far, _):
        m.driver.call("leave_open", bootstrap=far.bootstrap, topic="orders")

        def not_leader(response):
            response["Topics"][0]["Partitions"][0].update(ErrorCode=NOT_LEADER, ActiveProducers=[])

        def names(text):
            return text in m.until_problem("orders", "open_transaction")

        far.changes["DescribeProducers"] = not_leader
        far.changes["ListTransactions"] = lambda response: response.update(ErrorCode=LOADING, TransactionStates=[])
        m.start()
        check(not names("producer id"), "the first lookup has not failed")
        del far.changes["DescribeProducers"]
        m.until(lambda: names("producer id"), "the producer id")
        far.changes["DescribeProducers"], asked = not_leader, len(far.sent("DescribeProducers"))
        m.until(lambda: len(far.sent("DescribeProducers")) >= asked + 2, "another lookup to fail")
        check(names("producer id"), "a failed lookup has removed the producer id")
        del far.changes["DescribeProducers"], far.changes["ListTransactions"]
        m.until(lambda: names("transactional id undecided"), "the transactional id")
        m.driver.call("abort")


def run(ctx):
    if ctx.upstream:
        return
    tests = [batched, unlisted, coordinator_away, old_listing, distant, followers, failed_lookup]
    tests += [spellings, no_acls, properties, extensions]
    for test in tests + ([pipelined, slow, kept_tombstones, kafkas_followers] if ctx.long else []):
        ctx.results.run(f"mirror_far/{test.__name__}", lambda test=test: test(ctx), ctx.logs)
