"""KAFKA_CREATE_TOPICS gives the same topics, whether the image's command or a client comes first."""

import re

from cases.cli import Cli
from lib import wire
from lib.cluster import BOTH, BROKER, Cluster
from lib.results import check, same
from lib.wait import wait_until

POLICY = "cleanup.policy"
# Each entry with its partitions and its own settings.
GOOD = {
    "users:6:1:compact": (6, {POLICY: "compact"}),
    "delete:2:1": (2, {}),
    "both:2:1:delete,compact": (2, {POLICY: "delete,compact"}),
    "deleted": (1, {}),
    "tuned:3:1:compact,delete --config=segment.ms=10000 --config retention.ms=1d": (
        3, {POLICY: "compact,delete", "segment.ms": "10000", "retention.ms": "86400000"}),
}  # fmt: skip
REFUSED = {
    "wide:4:3:compact": (4, {POLICY: "compact"}),
    "table:2:1:compact --config segment.ms=soon": (2, {POLICY: "compact"}),
    "typo:5:1:compcat": (5, {}),
    "huge:20000:2:compact": (1, {POLICY: "compact"}),
    "hopeless:20000:3:compcat": (1, {}),
}


def by_name(entries):
    return {entry.split(":")[0]: shape for entry, shape in entries.items()}


def topics(cli):
    def own(topic):
        return {r["key"]: r["value"] for r in cli.rows("config", "get", "topic", topic) if r["source"] == "topic"}

    return {r["topic"]: (r["partitions"], own(r["topic"])) for r in cli.rows("topic", "list")}


def command_first(ctx):
    broker = ctx.broker(name="command")
    cli = Cli(ctx, broker.bootstrap)
    cli.env |= {"KAFKA_CREATE_TOPICS": ",".join(GOOD), "KAFKA_LISTENERS": f"PLAINTEXT://{broker.bootstrap}"}
    cli.env["KAFKA_LOG_DIRS"] = str(broker.data)
    cli.run("topic", "create", "--from-env")
    same(by_name(GOOD), topics(cli), "the topics")
    cli.env["KAFKA_CREATE_TOPICS"] = "users:2:1,users:3:1,bad:1:1:compact --config segment.ms"
    said = cli.error("topic", "create", "--from-env")
    check(all(words in said for words in ("partitions=6, not 2", "an earlier entry", "segment.ms: must be")), said)
    same(by_name(GOOD), topics(cli), "the topics after other entries")
    broker.stop()


def client_first(ctx, broker, site, replicated):
    entries = REFUSED | GOOD | {"pair:3:2": (3, {}), "malformed:x": (1, {}), "existing:7:1:compact": (2, {})}
    command, environment = broker.command, broker.environment
    broker.command = lambda: [*command(), "--from-env"]
    broker.environment = lambda: environment() | {"KAFKA_CREATE_TOPICS": ",".join([*entries, "unused:1:1"])}
    site.start()
    cli, wanted = Cli(ctx, broker.bootstrap), by_name(entries) | {"undeclared": (1, {})}
    cli.run("topic", "create", "existing", "-p", 2)
    with wire.Connection(broker.host, broker.port, 60) as c:
        wait_until(lambda: all(parts for _, parts in c.metadata(list(wanted), create=True).topics.values()), 60, "all topics")
    same(wanted, topics(cli), "the topics")
    same(replicated, {r["topic"] for r in cli.rows("topic", "list") if r["replicas"] == 2}, "topics with two replicas")
    site.stop()
    warned = set(re.findall(r"was refused topic=(\S+)", broker.log_path.read_text()))
    same(set(by_name(REFUSED)) | ({"pair"} - replicated), warned, "topics with a warning")


def standalone(ctx):
    broker = ctx.broker(name="standalone", start=False)
    client_first(ctx, broker, broker, set())


def cluster(ctx):
    """Only the broker that is asked has the variable."""
    c = Cluster(ctx, {"default.replication.factor": 1, "num.partitions": 1, "auto.create.topics.enable": "true"})
    c.add(BOTH, config={"sluice.cluster.enable": "true"})
    client_first(ctx, c.add(BROKER), c, {"pair", "huge"})


def run(ctx):
    if ctx.upstream:
        return
    for body in (command_first, standalone, cluster):
        ctx.results.run(f"declared/{body.__name__.replace('_', '-')}", lambda body=body: body(ctx), ctx.logs)
