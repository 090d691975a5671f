"""Requests and scrapes that cover thousands of things take many short turns and little memory. For Sluice only.

perf/scale measures the turns; these tests count them.
"""

import contextlib
import http.client
import socket

from lib import batch, bulk, wire
from lib import coordinators as co
from lib.results import check, same

MIB = 1 << 20
PARTITIONS = 20
GROUPS = [f"{i:04}-{'g' * 100}" for i in range(3000)]  # all in one partition of the groups' topic
CONFIG = {"sluice.reactors": 1, "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}


@contextlib.contextmanager
def turns(broker, least):
    before = co.metric(broker, "sluice_reactor_turns_total")
    yield
    took = co.metric(broker, "sluice_reactor_turns_total") - before
    check(took >= least, f"it took only {took} turns")


def like_one_by_one(broker, ask, names, least):
    """The results differ in the name only, and names have one length."""
    one = ask(names[:1])
    with turns(broker, least):
        got = ask(names)
    check(got == b"".join(one.replace(names[0].encode(), n.encode()) for n in names), "the results differ from those of single requests")


def describe_configs(broker, c):
    same(0, c.create_topic("own", 1, {"retention.ms": 123456}), "error of CreateTopics")
    topics = ["own", "orders", "absent", "__consumer_offsets"]
    alone = [bulk.describe_configs(c, [t], synonyms=True) for t in topics]
    same([2, 0, 0, 0], [a.count(b"123456") for a in alone], "how often the override is named")
    same(b"".join(alone), bulk.describe_configs(c, topics, synonyms=True), "topics in one request")
    like_one_by_one(broker, lambda names: bulk.describe_configs(c, names, 32), GROUPS, 1)
    like_one_by_one(broker, lambda names: bulk.describe_configs(c, names), [f"t{i:05}" for i in range(20_000)], 150)


def offset_fetch(broker, c):
    like_one_by_one(broker, lambda names: bulk.fetch_offsets(c, names), GROUPS, 1)
    like_one_by_one(broker, lambda names: bulk.fetch_offsets(c, names), [f"g{i:05}" for i in range(20_000)], 230)


def describe_groups(broker, c):
    like_one_by_one(broker, lambda names: bulk.describe_groups(c, names), [f"g{i:05}" for i in range(20_000)], 230)


def delete_acls(broker, c):
    users = [f"user-{i}" for i in range(4000)]
    bulk.allow_reading(c, users)
    with turns(broker, 110):
        bulk.delete_acls_of(c, users[::4])


def begin_scrape(stack, broker, version="1.1"):
    """Reads only the head."""
    s = stack.enter_context(socket.socket())
    s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
    s.settimeout(120)
    s.connect((broker.host, int(broker.metrics.rpartition(":")[2])))
    s.sendall(f"GET /metrics/kafka HTTP/{version}\r\n\r\n".encode())
    response = stack.enter_context(http.client.HTTPResponse(s))
    response.begin()
    same(200, response.status, "status")
    return response


def scrape(broker, _):
    """Clients that do not read hold no page, and keep nobody waiting."""
    lags = sorted(f'{{consumergroup="{g}",topic="orders",partition="{p}"}} {p + 1}' for g in GROUPS for p in range(PARTITIONS))
    with contextlib.ExitStack() as stack:
        first = [begin_scrape(stack, broker) for _ in range(2)]
        before = broker.rss_bytes()
        later = [begin_scrape(stack, broker, "1.0") for _ in range(4)]
        grown = broker.rss_bytes() - before
        for response in (later[-1], first[0]):
            page = response.read().decode()
            check(grown < len(page) / 2, f"four scrapes of {len(page)} bytes took {grown}")
            lines = [line[23:] for line in page.splitlines() if line.startswith("kafka_consumergroup_lag")]
            check(lags == sorted(line for line in lines if line[0] == "{"), "the lags are wrong")
    same({0}, co.commit_groups(broker, ["new"], "orders", 1, 1), "errors of a commit")
    co.wait_for_metric(broker, 'kafka_consumergroup_lag_sum{consumergroup="new",topic="orders"}', 1, "/metrics/kafka")


def many_topics_in_little_memory(ctx):
    broker = ctx.broker(CONFIG, "small", ["prlimit", f"--data={576 * MIB}"], start=False)
    if (ctx.deps / "sluiced").exists():  # a sanitized build cannot run under the limit
        broker.binary = ctx.deps / "sluiced"
    broker.start()
    names = [f"topic-{i:05}" for i in range(20_000)]
    with wire.Connection(broker.host, broker.port, 300) as c:
        for at in range(0, len(names), 1000):
            bulk.create_topics(c, names[at : at + 1000])
        same(len(names), bulk.describe_configs(c, names).count(b"cleanup.policy"), "described topics")
    broker.kill()


def run(ctx):
    if ctx.upstream:
        return
    broker = co.start(ctx, "broker", CONFIG | bulk.AUTHORIZER)
    co.wait_for_coordinators(broker)
    with wire.Connection(broker.host, broker.port) as c:
        bulk.create_topics(c, ["orders"], PARTITIONS)
        for p in range(PARTITIONS):
            same(0, c.produce("orders", p, batch.encode([b"x"] * (p + 2))).error, "error of Produce")
        same({0}, co.commit_groups(broker, GROUPS, "orders", PARTITIONS, 1), "errors of commits")
        for test in (scrape, describe_configs, offset_fetch, describe_groups, delete_acls):
            ctx.results.run(f"large_admin/{test.__name__}", lambda test=test: test(broker, c), ctx.logs)
    broker.stop()
    if ctx.long:
        ctx.results.run("large_admin/many_topics_in_little_memory", lambda: many_topics_in_little_memory(ctx), ctx.logs)
