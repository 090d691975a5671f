"""`sluice bench record`, `show` and the replay of a recording: what reaches the file, and what the source and the target see."""

import json
import os
import random
import select
import signal
import subprocess
import time
import xml.etree.ElementTree as ET
from contextlib import closing, contextmanager

from lib import batch, broker, cluster, distance, drivers, logins, mirror
from lib.bench_status import ignoring_checks
from lib.relay import Relay
from lib.results import check, same
from lib.wait import free_port, wait_until

SECRET = "s3cret"
ORDERS, PROFILES, PAYMENTS = (f"{SECRET}-{name}" for name in ("orders", "profiles", "payments"))
GROUP = f"{SECRET}-group"
SMALL = {"offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 2, "group.initial.rebalance.delay.ms": 0}
# Fetch, ListOffsets, Metadata, OffsetFetch, DescribeGroups, ListGroups, ApiVersions, DescribeConfigs, ConsumerGroupDescribe
READING_APIS = {1, 2, 3, 9, 15, 16, 18, 32, 69}
LIMIT = 240


@contextmanager
def started(ctx, *args):
    env = {k: v for k, v in os.environ.items() if k != "SLUICE_BROKERS"} | {"XDG_CONFIG_HOME": str(ctx.tmp.resolve())}
    with subprocess.Popen([ctx.build / "sluice", *map(str, args)], stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=env, bufsize=0) as p:
        try:
            yield p
        finally:
            p.kill()


def ended(p, status=0):
    """Standard output, and standard error."""
    out, err = (text.decode() for text in p.communicate(timeout=LIMIT))
    same(status, ignoring_checks(p.returncode), f"exit status of {p.args}: {err}{out[:2000]}")
    return out, err


def sluice(ctx, *args, status=0):
    with started(ctx, *args) as p:
        return ended(p, status)


def said(p, text, seconds=LIMIT):
    """Whether a line with the text comes on standard error, with no longer pause than that."""
    while select.select([p.stderr], [], [], seconds)[0]:
        line = p.stderr.readline().decode()
        check(line, f"{p.args} ended without '{text}'")
        if text in line:
            return True
    return False


@contextmanager
def recording(ctx, address, file, *args):
    """Records while the body runs, and then fills the dictionary with what `show` says."""
    shown = {}
    with started(ctx, "bench", "record", "-b", address, "--for", "1h", "-o", file, "-j", "-", *args) as p:
        check(said(p, "Ctrl-C"), "the recording does not begin")
        yield p, shown
        p.send_signal(signal.SIGINT)
        shown |= json.loads(ended(p)[0])


def past(ctx, address, file, since, *args, **how):
    return sluice(ctx, "bench", "record", "-b", address, "--from", f"@{int(since * 1000)}", "--for", "2h", "-o", file, *args, **how)


def state(ctx, b):
    """All topics with their end offsets, and all groups."""
    with mirror.connect(b) as c:
        topics = {name: mirror.offsets(b, name, len(partitions)) for name, (_, partitions) in c.metadata().topics.items()}
    return topics, sluice(ctx, "group", "list", "-b", b.bootstrap)[0]


def own_topics(ctx, b):
    return {name: ends for name, ends in state(ctx, b)[0].items() if not name.startswith("__")}


def totals(shown):
    return [[[p["batches"], p["records"], p["bytes"]] for p in topic["partitions"]] for topic in shown["topics"]]


def write_batches(b, seed):
    """Of a producer with an id and one without, with the secret in every field. Returns the totals of ORDERS and PROFILES."""
    rand, sent = random.Random(seed), [[[0, 0, 0] for _ in range(n)] for n in (3, 1)]
    with mirror.connect(b) as c:
        pid, epoch = c.new_producer_id()
        for i in range(120):
            compacted, partition = i % 4 == 3, i % 4 % 3
            total = sent[compacted][partition]
            records = [(f"{SECRET}-{rand.randrange(100)}".encode(), (f"{SECRET} {rand.random()} " * rand.randrange(5, 30)).encode(),
                        [(SECRET, SECRET.encode())]) for _ in range(rand.randrange(1, 40))]
            who = {} if compacted else {"pid": pid, "epoch": epoch, "sequence": total[1]}
            data = batch.encode(records, codec=rand.choice(["none", "gzip"]), **who)
            same(0, c.produce(PROFILES if compacted else ORDERS, partition, data).error, "error of a Produce")
            total[:] = [total[0] + 1, total[1] + len(records), total[2] + len(data)]
    return sent


def record_shop(ctx, source, address, file, *args):
    """Topics in the order of their names: ORDERS, PAYMENTS with transactions of both versions, and PROFILES."""
    mirror.create(source, ORDERS, 3)
    mirror.create(source, PAYMENTS, 2)
    mirror.create(source, PROFILES, 1, {"cleanup.policy": "compact"})
    mirror.send(source, ORDERS, [b"from before the recording"])
    reader = ["bench", "consume", "-q", "-b", source.bootstrap, f"topic={ORDERS}", f"group={GROUP}", "commit.ms=50", "duration.s=3600"]
    with started(ctx, *reader) as member, \
            closing(drivers.python(ctx.deps, "transactions", ctx.tmp / "transactions.log")) as python:
        wait_until(lambda: mirror.committed(source, GROUP, ORDERS) == [1] or member.poll(), LIMIT, "the group's first commit")
        with recording(ctx, address, file, f"{SECRET}-.*", *args) as (_, shown):
            sent = write_batches(source, 1)
            python.call("write", bootstrap=source.bootstrap, topic=PAYMENTS, partitions=2, transactions=10, size=300, seed=1)
            sluice(ctx, "bench", "txn", "-q", "-b", source.bootstrap, f"topic={PAYMENTS}", "transactors=1", "txn.partitions=2",
                   "duration.s=0.1", "drain.s=60")
    same(sent, totals(shown)[::2], "batches, records and bytes of each partition")
    check(shown["commits"] and shown["aborts"] and not shown["incomplete"], f"transactions: {shown}")
    same([(1, "classic", [0])], [(g["members"], g["protocol"], g["topics"]) for g in shown["groups"]], "groups")
    same(["delete", "delete", "compact"], [topic["cleanup_policy"] for topic in shown["topics"]], "cleanup policies")
    orders, _, profiles = shown["topics"]
    check(orders["key_bytes"] == 9 and orders["headers"] == 1 and orders["compression_ratio"] > 3, f"the sample: {orders}")
    check(0.7 < profiles["repeated_keys"] < 0.9, f"100 keys in {profiles['records']} records: {profiles['repeated_keys']}")
    return shown


def plain_bytes(ctx, file):
    script = "import sys, zstandard; sys.stdout.buffer.write(zstandard.ZstdDecompressor().stream_reader(sys.stdin.buffer, " \
             "read_across_frames=True).read())"
    return subprocess.run([ctx.deps / "venv/bin/python", "-c", script], input=file.read_bytes(), capture_output=True, check=True).stdout


def only_reads_and_keeps_no_secret(ctx, source, relay, file):
    """Also the reverse: with --names the search finds the names, and nothing else."""
    address, named = f"127.0.0.1:{source.relayed}", ctx.tmp / "named.load"
    before, since = state(ctx, source), time.time()
    _, err = sluice(ctx, "bench", "record", "-b", address, "missing", "-o", file, status=1)
    check("missing matches no topic" in err and not file.exists(), f"a missing topic: {err}")
    same(before, state(ctx, source), "the source after a missing topic was named")
    shown = record_shop(ctx, source, address, file)
    cluster_id = json.loads(sluice(ctx, "api", "Metadata", "{}", "-b", source.bootstrap, "--json")[0])["clusterId"]
    plain = plain_bytes(ctx, file)
    check(len(plain) > 4 * shown["batches"], f"only {len(plain)} bytes were decompressed")
    for secret in (SECRET, cluster_id, "bench-0", "127.0.0.1"):
        check(secret.encode() not in plain + file.read_bytes(), f"the file has {secret}")
    before = state(ctx, source)[0]
    out, err = past(ctx, address, named, since, "*", "--names")
    check("from disk" in err and f"topic      {ORDERS}: " in out and "of disk writes" in out and "cores" in out, err + out)
    same(3, plain_bytes(ctx, named).count(SECRET.encode() + b"-") - plain_bytes(ctx, named).count(GROUP.encode()), "topic names")
    same(before, state(ctx, source)[0], "the source after a recording")
    check({1, 9, 15} <= relay.apis <= READING_APIS, f"the recorder's requests: {relay.apis}")
    same([], [path.name for path in ctx.tmp.glob("*.load.*")], "temporary files")


def read_rights_suffice(ctx):
    config = {"super.users": "User:ANONYMOUS", "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
    b, since, properties = logins.secured(ctx, {"USERS": "SASL_PLAINTEXT"}, config, "secured"), time.time(), ctx.tmp / "alice.properties"
    properties.write_text("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
                          f'sasl.jaas.config={logins.PLAIN} username="alice" password="{logins.password_of("alice")}";\n')
    for topic in ("open", "closed"):
        mirror.create(b, topic)
        mirror.send(b, topic, [b"1", b"2"])
    sluice(ctx, "acl", "allow", "alice", "read", "--topic", "open", "-b", b.bootstrap)
    out, _ = past(ctx, f"{b.host}:{b.ports['USERS']}", ctx.tmp / "alice.load", since, "*", "-X", properties, "--names")
    check("1 topic, 1 partition" in out and "topic      open" in out and "(DescribeConfigs)" in out, out)
    b.stop()


def keeps_within_the_rate(ctx, source):
    file, since, value = ctx.tmp / "rate.load", time.time(), os.urandom(10_000)
    data = batch.encode([value])
    mirror.create(source, "wide", 8)
    with mirror.connect(source) as c:
        def write(rounds):
            for i in range(8 * rounds):
                same(0, c.produce("wide", i % 8, data).error, "error of a Produce")

        write(5)
        began = time.monotonic()
        shown = json.loads(past(ctx, source.bootstrap, file, since, "wide", "--rate", "300KB", "-j", "-")[0])
        check(time.monotonic() - began > 1, "400 KB were read at 300 KB/s within a second")
        same([[[5, 5, 5 * len(data)]] * 8], totals(shown), "the past is read whole at any rate")
        with recording(ctx, source.bootstrap, file, "wide", "--rate", "10KB") as (p, shown):
            wait_until(lambda: write(1) or said(p, "exceeds --rate", 0), LIMIT, "a sample", step=0.05)
            write(40)
            p.send_signal(signal.SIGTERM)  # with the second signal it does not catch up
    left_out = [partition for partition in shown["topics"][0]["partitions"] if not partition["recorded"]]
    check(0 < len(left_out) < 8 and not any(partition["batches"] for partition in left_out) and shown["incomplete"], f"a sample: {shown}")
    check(f"a sample of {8 - len(left_out)} of the 8 partitions" in sluice(ctx, "bench", "show", file)[0], "show does not name the sample")


def counts_what_it_missed(ctx, source):
    """Records are deleted before the recorder gets them, and the reader goes on at the log's new start."""
    file, since = ctx.tmp / "gaps.load", time.time()
    mirror.create(source, "trimmed")
    with recording(ctx, source.bootstrap, file, "trimmed") as (p, shown):
        p.send_signal(signal.SIGSTOP)
        os.waitpid(p.pid, os.WUNTRACED)
        with mirror.connect(source) as c:
            for data in [batch.encode([bytes(100_000)] * 2)] * 10:  # more than a fetch in flight can get
                same(0, c.produce("trimmed", 0, data).error, "error of a Produce")
        sluice(ctx, "topic", "trim", "trimmed", "--before", 18, "--yes", "-b", source.bootstrap)
        p.send_signal(signal.SIGCONT)
    check(shown["incomplete"] and shown["missed_offsets"] == 20 - shown["records"] >= 8, f"after a deletion: {shown}")
    out, _ = past(ctx, source.bootstrap, file, since - 60, "trimmed")
    check("incomplete: the log of 1 partition began after its start" in out, out)


def ten_seconds_of(ctx, source, topic, times):
    """Writes a batch for each time, in ms since the start of a period in the past, and records that period."""
    start = int(time.time() - 600) * 1000
    mirror.create(source, topic)
    with mirror.connect(source) as c:
        for ms in times:
            same(0, c.produce(topic, 0, batch.encode([bytes(100)], timestamp=start + ms)).error, "error of a Produce")
    return json.loads(past(ctx, source.bootstrap, ctx.tmp / "dated.load", start / 1000, topic, "--for", "10s", "-j", "-")[0])


def records_dated_in_the_future(ctx, source):
    before, within, after = (list(range(first, first + 10_000, 250)) for first in (-10_000, 0, 10_000))
    shown = ten_seconds_of(ctx, source, "future", [900_000, *before, *within[:20], 900_000, *within[20:], *after])
    same((41, 1, False), (shown["records"], shown["retimed_batches"], shown["incomplete"]), "records, retimed batches, incomplete")


def late_batches_keep_the_peak(ctx, source):
    peak = [5100 + 5 * i - 2000 * (i % 16 == 8) for i in range(100)]
    shown = ten_seconds_of(ctx, source, "late", [*range(0, 5000, 500), *peak, *range(6500, 10_000, 500)])
    same((100, 6), (shown["peak_bytes_per_s"] * shown["batches"] // shown["bytes"], shown["retimed_batches"]),
         "batches in the busiest second, and retimed ones")


def back_to_back_transactions(ctx, source):
    """The target is further away than the source was. A queue in the generator would add all earlier transactions to a latency."""
    file = ctx.tmp / "loop.load"
    mirror.create(source, "loop")
    with closing(drivers.python(ctx.deps, "transactions", ctx.tmp / "loop.log")) as python, \
            recording(ctx, source.bootstrap, file, "loop"):
        python.call("commit_in_a_loop", bootstrap=source.bootstrap, topic="loop", transactions=20)
    with distance.Proxy(logins.apis(ctx.deps)) as proxy:
        far = ctx.broker(SMALL | {"advertised.listeners": f"PLAINTEXT://{proxy.bootstrap}"}, "far")
        proxy.behind, proxy.delay = far.port, 0.02
        keys = [*one_pass(ctx, file)[1], "-b", proxy.bootstrap, "-q", "-j", ctx.tmp / "loop.json"]
        out, _ = sluice(ctx, "bench", *keys)
        result = json.loads((ctx.tmp / "loop.json").read_text())
        latency, service = result["latency_us"]["p50"], result["service_us"]["p50"]
        check(latency < 6 * service, f"a median latency of {latency} us with a service time of {service}")
        check(result["replay"]["share_in_time"] < 0.5 and "of the recorded rate" in out and "\nservice " in out, out)
        if ctx.long:
            out, _ = sluice(ctx, "bench", *keys, "duration.s=4", "drain.s=4")
            check("of the recorded rate" in out and "not acknowledged" not in out, f"with transactions that are left out: {out}")
        far.stop()


def one_pass(ctx, file):
    """The keys that play a recording exactly once, in 0.3 s."""
    shown = json.loads(sluice(ctx, "bench", "show", file, "-j", "-")[0])
    speed = min(shown["seconds"] / 0.3, 1000)
    return shown, ["-w", file, f"speed={speed}", f"duration.s={shown['seconds'] / speed}", "warmup.s=0", f"drain.s={LIMIT / 2}"]


def replayed(ctx, address, keys):
    """The replay's result, and what `show` says of a recording of it."""
    since = time.time() - 1
    out, err = sluice(ctx, "bench", *keys, "-b", address, "--keep-topics", "-q", "-j", "-", "verify=records")
    check("are left" not in err, err)
    result = json.loads(out)
    prefix = result["plan"]["topic"]
    again = json.loads(past(ctx, address, ctx.tmp / "again.load", since, f"{prefix}*", "-j", "-", "--names")[0])
    sluice(ctx, "topic", "delete", *(topic["name"] for topic in again["topics"]), "--yes", "-b", address)
    return result, again


def round_trip(ctx, address, file, *more):
    shown, keys = one_pass(ctx, file)
    result, again = replayed(ctx, address, [*keys, *more])
    for recorded, played in zip(sum(totals(shown), []), sum(totals(again), []), strict=True):
        check(all(abs(b - a) <= 0.02 * a for a, b in zip(recorded, played, strict=True)), f"a partition's {recorded} became {played}")
    same(shown["commits"] + shown["aborts"], result["replay"]["transactions"], "transactions")
    check(again["aborts"] and again["producers"]["transactional"] == shown["producers"]["transactional"], f"transactions: {again}")
    same([t["cleanup_policy"] for t in shown["topics"]], [t["cleanup_policy"] for t in again["topics"]], "cleanup policies")
    check(abs(again["topics"][2]["repeated_keys"] - shown["topics"][2]["repeated_keys"]) < 0.1, f"keys: {again['topics'][2]}")
    same(again["topics"][0]["records"], result["totals"]["read"], "records that the group read")
    check(result["e2e_us"]["count"] and result["e2e_us"]["max"] < LIMIT * 1e6, f"end-to-end latency: {result['e2e_us']}")
    return again


def scales(ctx, target, file):
    shown, keys = one_pass(ctx, file)
    result, again = replayed(ctx, target.bootstrap, [*keys, "scale=2.5", "threads=2", "requests=single", "consumers=0"])
    batches = [again["topics"][i]["batches"] / shown["topics"][i]["batches"] for i in (0, 2)]
    check(all(2.25 < ratio < 2.75 for ratio in batches), f"2.5 times the batches: {batches}")
    check(result["produced"]["batches"] == result["produced"]["requests"] and not result["totals"]["read"], f"{result['produced']}")
    _, again = replayed(ctx, target.bootstrap, [*keys, "share=0.5", "idempotence=0", "acks=1"])
    same((3, 0), (len(sum(totals(again), [])), again["producers"]["idempotent"]), "partitions of a share, and idempotent producers")


def touches_only_its_own(ctx, target, file):
    """The target has the source's names, and the replay is interrupted while it writes."""
    mirror.create(target, ORDERS, 3)
    mirror.commit(target, GROUP, ORDERS, 0, 3)
    before = own_topics(ctx, target), state(ctx, target)[1]
    with started(ctx, "bench", "-w", file, "-b", target.bootstrap, "speed=5", "duration.s=600", "scale=0.5") as p:
        wait_until(lambda: any(max(ends) > 0 for ends in own_topics(ctx, target).values()) or p.poll(), LIMIT, "the replay's records")
        check(all(name.startswith("bench-replay-") for name in own_topics(ctx, target).keys() - before[0]), "a topic without the prefix")
        p.send_signal(signal.SIGINT)
        _, err = ended(p, 130)
    same(before[0], own_topics(ctx, target), "topics after Ctrl-C")
    check("are left" in err or state(ctx, target)[1] == before[1], "a group is left without a word")
    same([0, 0, 0], mirror.committed(target, GROUP, ORDERS, 3), "the offsets of the target's own group")


def refusals(ctx, source, target, file):
    before, damaged = [own_topics(ctx, b) for b in (source, target)], ctx.tmp / "damaged.load"
    for args in (["-b", source.bootstrap], ["compare", target.bootstrap, source.bootstrap]):
        _, err = sluice(ctx, "bench", *args, "-w", file, status=1)
        check("the cluster that was recorded" in err and "--same-cluster" in err, err)
    _, err = sluice(ctx, "bench", "-w", file, "-b", target.bootstrap, "-q", "scale=1000", "speed=1000", "duration.s=864000", status=1)
    check("GB free" in err and "could fill its disks" in err, err)
    whole = file.read_bytes()
    for content in (whole[:-1], whole[:-9] + bytes([whole[-9] ^ 1]) + whole[-8:], whole[1:], b""):
        damaged.write_bytes(content)
        for args in (["show", damaged], ["-w", damaged, "-b", target.bootstrap]):
            check("damaged" in sluice(ctx, "bench", *args, status=1)[1], f"{args} with {len(content)} of {len(whole)} bytes")
    for wrong in (["-w", file, "rate=5"], ["-w", file, "produce"], ["produce", "scale=2"], ["produce", "--names"], ["show"],
                  ["record", "x"], ["record", "x", "-o", damaged, "--for", "2d"], ["record", "x", "-o", damaged, "--from", "2999-01-01"]):
        sluice(ctx, "bench", *wrong, "-b", target.bootstrap, status=2)
    same(before, [own_topics(ctx, b) for b in (source, target)], "topics after the refusals")


def ramp_on_both(ctx, source, target, file):
    page, raw = ctx.tmp / "report.html", ctx.tmp / "report.json"
    out, err = sluice(ctx, "bench", "compare", source.bootstrap, target.bootstrap, *one_pass(ctx, file)[1], "--same-cluster", "--warm=0",
                      "--rounds=1", "ramp.p99.ms=60000", "ramp.to=2", "--html", page, "--json", raw,
                      "--a-config", "write.caching=true")
    same(2, err.count("the replay writes"), f"estimates of the bytes in: {err}")
    result = json.loads(raw.read_text())
    for side in "ab":
        found = result[f"ramp_{side}"]
        same((2, False, [1, 2, 2]), (found["scale"], found["exact"], [step["scale"] for step in found["steps"]]), f"the ramp of {side}")
    check("at least 2 times" in " ".join(out.split()) and not result["capacity"]["winner"], out)
    check(["syncs", "before", "ack", "partly", "yes"] in [line.split() for line in out.splitlines()], out)
    check("Warning: the sides sync differently. In the load replay, A syncs only these" in out, out)  # its transactions
    check("Assumed" in out and "a replay does not" in out, out)
    runs = result["loads"][0]
    for a, b in zip(runs["a"], runs["b"], strict=True):
        differing = {key for key in a["plan"] if a["plan"][key] != b["plan"][key]}
        same({"brokers", "topic", "group", "topic.config"}, differing, "keys that differ")
        same(a["totals"]["acked"], b["totals"]["acked"], "records on A and B")
    marks = [e.tag for e in ET.fromstring(page.read_text()).findall(".//svg")[0].iter() if "mark" in e.get("class", "")]
    same(["circle", "circle", "path", "path"], marks, "points of the ramp's plot: A's circles and B's triangles")
    for part in ("in the busiest second", "MB/s on average"):
        check(part in page.read_text(), f"the page lacks {part!r}")


def rounds_on_both(ctx, source, target, file):
    out, _ = sluice(ctx, "bench", "compare", source.bootstrap, target.bootstrap, *one_pass(ctx, file)[1], "--same-cluster", "--warm=1",
                    "--rounds=2", "speed=1", "duration.s=5", "late.ms=0")
    check("no winner: generator late" in out and "is better" not in out and "end-to-end p99" in out, out)


def cached_topic_on_kafka(ctx, source, kafka):
    """Kafka refuses the key write.caching."""
    since, file = time.time() - 1, ctx.tmp / "cached.load"
    mirror.create(source, "cached", 1, {"write.caching": "true", "flush.messages": "7"})
    mirror.send(source, "cached", [b"x"])
    past(ctx, source.bootstrap, file, since, "cached")
    out, _ = sluice(ctx, "bench", *one_pass(ctx, file)[1], "-b", kafka.bootstrap, "-q", "-j", "-")
    check("flush.messages=7" in json.loads(out)["target"]["topic_config"], out[:3000])


def with_kafka(ctx, target):
    kafka, file = broker.Upstream(ctx.build, ctx.deps, ctx.tmp / "kafka", SMALL), ctx.tmp / "kafka.load"
    ctx.brokers.append(kafka)
    kafka.start()
    record_shop(ctx, kafka, kafka.bootstrap, file)
    round_trip(ctx, target.bootstrap, file)
    round_trip(ctx, kafka.bootstrap, file, "--same-cluster", "group.protocol=consumer")
    cached_topic_on_kafka(ctx, target, kafka)
    kafka.stop()


def on_three_nodes(ctx, target, file):
    c = cluster.Cluster(ctx, cluster.QUICK)
    for _ in range(3):
        c.add(cluster.BOTH, "sluice")
    try:
        c.start()
        again = round_trip(ctx, c.bootstrap, file, "replication=3")
    finally:
        for node in c.nodes:
            node.kill()
    same((3, {3}), (len(again["brokers"]), {topic["replication"] for topic in again["topics"]}), "brokers and replicas")
    out, _ = sluice(ctx, "bench", *one_pass(ctx, ctx.tmp / "again.load")[1], "-b", target.bootstrap, "-q")
    check("the source has up to 3 replicas, and the replay only 1" in out, out)


def run(ctx):
    if ctx.kind != "sluice":  # the brokers need cluster ids that differ
        return
    source, target, file = ctx.broker(name="source", start=False), ctx.broker(SMALL, "target"), ctx.tmp / "shop.load"
    source.relayed, inner = free_port(), free_port()
    source.config = SMALL | {"listeners": f"PLAINTEXT://{source.bootstrap},RELAYED://127.0.0.1:{inner}",
                             "advertised.listeners": f"PLAINTEXT://{source.bootstrap},RELAYED://127.0.0.1:{source.relayed}",
                             "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,RELAYED:PLAINTEXT"}
    source.start()
    with closing(Relay(source.relayed, inner)) as relay:
        if not ctx.results.run("replay/only-reads-and-keeps-no-secret", lambda: only_reads_and_keeps_no_secret(ctx, source, relay, file)):
            return
    ctx.results.run("replay/read-rights-suffice", lambda: read_rights_suffice(ctx))
    ctx.results.run("replay/keeps-within-the-rate", lambda: keeps_within_the_rate(ctx, source))
    ctx.results.run("replay/counts-what-it-missed", lambda: counts_what_it_missed(ctx, source))
    ctx.results.run("replay/records-dated-in-the-future", lambda: records_dated_in_the_future(ctx, source))
    ctx.results.run("replay/late-batches-keep-the-peak", lambda: late_batches_keep_the_peak(ctx, source))
    ctx.results.run("replay/back-to-back-transactions", lambda: back_to_back_transactions(ctx, source))
    ctx.results.run("replay/round-trip", lambda: round_trip(ctx, target.bootstrap, file))
    ctx.results.run("replay/touches-only-its-own", lambda: touches_only_its_own(ctx, target, ctx.tmp / "named.load"))
    ctx.results.run("replay/refusals", lambda: refusals(ctx, source, target, file))
    ctx.results.run("replay/ramp-on-both", lambda: ramp_on_both(ctx, source, target, file))
    if ctx.long:
        ctx.results.run("replay/scales", lambda: scales(ctx, target, file))
        ctx.results.run("replay/rounds-on-both", lambda: rounds_on_both(ctx, source, target, file))
        ctx.results.run("replay/with-kafka", lambda: with_kafka(ctx, target))
        ctx.results.run("replay/on-three-nodes", lambda: on_three_nodes(ctx, target, file))
    source.stop()
    target.stop()
