"""AppendAt and mirror topics on a real broker, and what clients make of fillers."""

import base64
import json
import random
import struct
import time

from lib import batch, commandline, drivers, rights, spec, wire
from lib.results import check, same
from lib.wait import wait_until

CONFLICT, INVALID_TOPIC, AUTHORIZATION, INVALID_CONFIG, INVALID_REQUEST, POLICY, UNKNOWN_ID = 1, 17, 29, 40, 42, 44, 100
HIGH = 5_000_000_000
KEY = "sluice.mirror"
LIMIT = 300  # seconds: a mutated gap takes hundreds of segments, and each of them several syncs


def field(name, kind, *inner, **more):
    return {"name": name, "type": kind, "versions": "0+", "fields": list(inner), **more}


def message(name, *fields):
    return spec.Message({"name": name, "apiKey": 19000, "validVersions": "0", "flexibleVersions": "0+", "fields": list(fields)})


NULL = {"nullableVersions": "0+", "default": "null"}
ENTRY = [field("ExpectedEnd", "int64"), field("Records", "records", **NULL), field("SkipTo", "int64", default="-1")]
ASKED = field("Partitions", "[]P", field("Index", "int32"), field("Batches", "[]B", *ENTRY))
TOPICS = field("Topics", "[]T", field("TopicId", "uuid"), field("Mirror", "string", **NULL), ASKED)
RESULT = [field("ErrorCode", "int16"), field("ErrorMessage", "string", **NULL), field("Acknowledged", "int32"), field("EndOffset", "int64")]
RESULTS = field("Partitions", "[]P", field("Index", "int32"), *RESULT, field("LeaderEpoch", "int32"))
APPEND_AT = spec.Api(
    message("AppendAtRequest", field("TimeoutMs", "int32"), TOPICS),
    message("AppendAtResponse", field("ThrottleTimeMs", "int32"), field("Topics", "[]T", field("TopicId", "uuid"), RESULTS)),
)


def records(expected, base, *values):
    return {"ExpectedEnd": expected, "Records": base64.b64encode(batch.encode(list(values), base)).decode()}


def skip(expected, to):
    return {"ExpectedEnd": expected, "SkipTo": to}


class Topic:
    def __init__(self, g, name, mirror="old", config=None):
        self.g, self.name, self.mirror = g, name, mirror
        with self.connect() as c:
            same(0, c.create_topic(name, 1, ({KEY: mirror} if mirror else {}) | (config or {})), "error of CreateTopics")
        self.id = g.topic(name)

    def connect(self):
        return wire.Connection(self.g.broker.host, self.g.broker.port)

    def request(self, entries, **topic):
        asked = {"TopicId": self.id, "Mirror": self.mirror, "Partitions": [{"Index": 0, "Batches": list(entries)}], **topic}
        return {"TimeoutMs": 30000, "Topics": [asked]}

    def append(self, *entries, caller=None, **topic):
        """The error, the entries that are acknowledged, and the end."""
        got = (caller or self.g.admin).call("AppendAt", 0, self.request(entries, **topic))["Topics"][0]["Partitions"][0]
        return got["ErrorCode"], got["Acknowledged"], got["EndOffset"]

    def end(self):
        """Once the earlier requests are committed, also those that have timed out."""

        def committed():
            error, _, end = self.append(skip(-1, -1))
            return error == CONFLICT and self.append(skip(end, end)) == (0, 1, end) and [end]

        return wait_until(committed, LIMIT, f"the end of {self.name}")[0]

    def alter(self, value):
        with self.connect() as c:
            return c.alter_config(self.name, {KEY: value})

    def produce(self):
        with self.connect() as c:
            return c.produce(self.name, 0, batch.encode([b"local"]))[:2]

    def setting(self):
        asked = {"Resources": [{"ResourceType": 2, "ResourceName": self.name, "ConfigurationKeys": None}]}
        return [c["Value"] for c in self.g.admin.call("DescribeConfigs", 4, asked)["Results"][0]["Configs"] if c["Name"] == KEY]


def contract(g):
    for software, listed in (("sluice", True), ("apache-kafka-java", False)):
        keys = g.admin.call("ApiVersions", 3, {"ClientSoftwareName": software, "ClientSoftwareVersion": "1"})["ApiKeys"]
        same(listed, any(k["ApiKey"] == APPEND_AT.key for k in keys), f"whether it is listed to {software}")
    t = Topic(g, "ordinary", None)
    same((0, 2, 3), t.append(records(0, 0, b"a", b"b"), records(2, 0, b"c")), "two batches")
    same((CONFLICT, 0, 3), t.append(records(0, 0, b"a", b"b"), records(2, 0, b"c")), "the same again")
    same((CONFLICT, 0, 3), t.append(skip(-1, -1)), "reading the end")
    same((0, 3), t.produce(), "a Produce in between")
    same((CONFLICT, 1, 5), t.append(records(4, 0, b"d"), records(6, 0, b"e"), records(5, 0, b"f")), "a wrong second entry")
    same((0, 1, 5), t.append(skip(5, 5)), "waiting for the end")
    for entries in ([], [skip(5, 9)], [records(5, 0, b"x") | {"SkipTo": 9}]):
        same((INVALID_REQUEST, 0, -1), t.append(*entries), f"the entries {entries}")
    same(POLICY, t.append(records(5, 5, b"x"), Mirror="old")[0], "a copy into an ordinary topic")
    same(UNKNOWN_ID, t.append(skip(0, 0), TopicId=spec.uuid_text(bytes(range(16))))[0], "an unknown topic")
    with t.connect() as c:
        c.wait_for_coordinator("g")
    same(INVALID_TOPIC, t.append(records(0, 0, b"x"), TopicId=g.topic("__consumer_offsets"))[0], "an internal topic")
    t = Topic(g, "named")
    for name in (None, "other"):
        same(POLICY, t.append(records(0, 0, b"x"), Mirror=name)[0], f"an append of the mirror {name}")


def setting(g):
    t, ordinary = Topic(g, "setting"), Topic(g, "never", None)
    with t.connect() as c:
        for value in ("", "a b", "promote:old", "x" * 250):
            same(INVALID_CONFIG, c.create_topic("badly-named", 1, {KEY: value}), f"creating a topic with {value!r}")
    same((INVALID_CONFIG, []), (ordinary.alter("old"), ordinary.setting()), "adopting a topic")
    for value in (None, "other", "promote:other", "promote:"):
        same(INVALID_CONFIG, t.alter(value), f"changing it to {value}")
    replaced = {"Resources": [{"ResourceType": 2, "ResourceName": t.name, "Configs": [{"Name": "retention.ms", "Value": "-1"}]}]}
    same([], rights.errors(g.admin.call("AlterConfigs", 2, replaced)), "errors of AlterConfigs")
    same((0, ["old"], POLICY), (t.alter("old"), t.setting(), t.produce()[0]), "the mirror after all that")
    same((0, 1, 8), t.append(records(0, 7, b"a")), "a copy")
    same((0, 0, []), (t.alter("promote:old"), t.alter("promote:old"), t.setting()), "a promotion, twice")
    same(POLICY, t.append(records(8, 8, b"late"))[0], "a copy after the promotion")
    same((0, 8), t.produce(), "a Produce after the promotion")


def who_may(g):
    mirror, ordinary, bob = Topic(g, "guarded"), Topic(g, "open", None), g.user("bob")
    for allowed, errors in (
        ([rights.ALTER_CONFIGS], (AUTHORIZATION, AUTHORIZATION)),
        ([rights.WRITE], (AUTHORIZATION, 0)),
        ([rights.WRITE, rights.ALTER_CONFIGS], (0, 0)),
    ):
        g.set_acls([rights.acl(rights.TOPIC, operation) for operation in allowed])
        same(errors, tuple(t.append(skip(0, 0), caller=bob)[0] for t in (mirror, ordinary)), f"errors with the rights {allowed}")


def mutations(g, count):
    """Each gets a response or a closed connection, and the logs stay readable."""
    rnd = random.Random(1)
    for t in (Topic(g, "mutated"), Topic(g, "mutated-ordinary", None)):
        for _ in range(count):
            end = t.end()
            g.admin.conn.sock.settimeout(LIMIT)
            copied = [records(end, end + 3, b"a", b"b"), skip(end + 5, end + 9)]
            entries = copied if t.mirror else [records(end, 0, b"a"), skip(end + 1, end + 1)]
            body = bytearray(APPEND_AT.request.encode(0, t.request(entries)))
            for _ in range(rnd.randint(1, 3)):
                at = rnd.randrange(len(body))
                body[at : at + rnd.choice((0, 1, 1, 1, 4))] = rnd.choice((b"\0", b"\x7f", b"\xff", rnd.randbytes(1)))
            try:
                APPEND_AT.response.decode(0, g.admin.raw(APPEND_AT, 0, bytes(body)))
            except spec.Closed:
                continue
        offset, end = 0, t.end()
        check(end > 0, "no mutated request was accepted")
        with t.connect() as c:
            while offset < end:
                got = list(batch.batches(c.fetch(t.name, 0, offset, max_wait_ms=30000).records))
                check(got, f"nothing at offset {offset} of {t.name}")
                for b, raw in got:
                    check(b.base_offset == offset and batch.check_crc(raw), f"the batch at offset {offset} of {t.name}")
                    offset += b.last_delta + 1
            same(0, c.delete_topic(t.name), "error of DeleteTopics")


def fill(g):
    """A promoted topic with fillers of every kind. The offsets of its records."""
    t = Topic(g, "fillers")
    far = HIGH + 1_000_000_010
    entries = [records(0, HIGH, b"a", b"b"), records(HIGH + 2, HIGH + 3, b"c"), skip(HIGH + 4, HIGH + 10), skip(HIGH + 10, far)]
    same((0, 4, far), t.append(*entries), "the copy")
    same(0, t.alter("promote:old"), "error of the promotion")
    same((0, far), t.produce(), "the first local record")
    return [HIGH, HIGH + 1, HIGH + 3, far]


def kcat_reads(broker, offsets):
    for start, expected in (("beginning", offsets), (str(offsets[2] + 500_000_000), offsets[3:])):
        command = ["kcat", "-b", broker.bootstrap, "-t", "fillers", "-p", "0", "-C", "-e", "-q", "-o", start, "-f", "%o\n"]
        got = commandline.run_kcat([*command, "-X", "check.crcs=true", "-X", "fetch.wait.max.ms=10"])
        same(expected, [int(o) for o in got.split()], f"offsets from {start} on")


def kafka_go_fetch(c, topic, offset, wait_ms=100, max_bytes=1 << 20):
    """The request of kafka-go's Reader. The high watermark, and the last offset of each batch in the response."""
    body = struct.pack(">iiiibiii", -1, wait_ms, 1, max_bytes, 0, 0, -1, 1) + wire.string(topic)
    r = c.call(wire.FETCH, 10, body + struct.pack(">iiiqqii", 1, 0, -1, offset, 0, max_bytes, 0))
    r.take(14)
    r.string()
    r.take(8)
    same(0, r.num("h"), "error of Fetch")
    high_watermark = r.num("q")
    r.take(20)
    return high_watermark, [b.base_offset + b.last_delta for b, _ in batch.batches(r.blob())]


def kafka_go_reads(g, offsets):
    """It takes every batch for records, so it must get no filler. At one that ends the log it waits, as at any end."""
    t = Topic(g, "ends-in-filler")
    same((0, 2, 10), t.append(records(0, 0, b"a"), skip(1, 10)), "the copy")
    with t.connect() as c:
        got = [-1]
        for _ in offsets:
            got += kafka_go_fetch(c, "fillers", got[-1] + 1, wait_ms=0)[1]
        same(offsets[1:], got[1:], "the ends of the batches")
        same((10, [0]), kafka_go_fetch(c, t.name, 0), "the batches before the filler")
        began = time.monotonic()
        same((1, []), kafka_go_fetch(c, t.name, 1, wait_ms=300), "the response at the filler")
        check(time.monotonic() - began > 0.25, "the fetch did not wait")
        same([9], [b.base_offset + b.last_delta for b, _ in batch.batches(c.fetch(t.name, 0, 1).records)], "what other clients get")
        same((0, 1, 11), t.append(records(10, 10, b"b")), "the next record")
        same((11, [10]), kafka_go_fetch(c, t.name, 5), "the batches behind the filler")
        same((11, [0, 10]), kafka_go_fetch(c, t.name, 0), "the batches on both sides of the filler, in one response")
        same(0, t.append(skip(11, 20), records(20, 20, bytes(5000)))[0], "error of a large batch behind a filler")
        same((21, [20]), kafka_go_fetch(c, t.name, 11, max_bytes=2000), "a batch above the limit behind a filler")


def client_reads(ctx, broker, kind, offsets):
    out = ctx.tmp / f"{kind}.out"
    driver = drivers.of_kind(kind, ctx.deps, ctx.tmp / f"{kind}.log")
    try:
        asked = {"topic": "fillers", "out": str(out)}
        if kind == "kafkajs":
            driver.call("consume_all", bootstrap=broker.bootstrap, topics=[asked], timeout_s=90)
        else:
            driver.call("consume", bootstrap=broker.bootstrap, partitions=1, timeout_s=90, **asked)
    finally:
        driver.close()
    same(offsets, [int(json.loads(line)["o"]) for line in out.read_text().splitlines()], "offsets")


def franz_reads(ctx, broker):
    """This driver adds as many records as it reads."""
    driver = drivers.of_kind("franz-go", ctx.deps, ctx.tmp / "franz-go.log")
    try:
        got = driver.call("door", bootstrap=broker.bootstrap, topic="fillers", values=["z"] * 4, seconds=90)["values"]
    finally:
        driver.close()
    same(["a", "b", "c", "local"], got[:4], "values")


def run(ctx):
    if ctx.upstream:
        return
    broker = ctx.broker(start=False)
    g = rights.Guarded(broker)
    g.apis["AppendAt"] = APPEND_AT
    broker.start()
    offsets = []
    tests = {"contract": lambda: contract(g), "setting": lambda: setting(g), "rights": lambda: who_may(g)}
    tests["mutations"] = lambda: mutations(g, 1000 if ctx.long else 40)
    tests["fillers"] = lambda: offsets.extend(fill(g))
    tests["kafka-go"] = lambda: kafka_go_reads(g, offsets)
    tests["kill-9"] = lambda: (broker.kill(), broker.start(), kcat_reads(broker, offsets))
    for kind in ("java", "kafkajs", "kafka-python", "aiokafka") if ctx.long else ():
        tests[kind] = lambda kind=kind: client_reads(ctx, broker, kind, offsets)
    if ctx.long and drivers.have_franz(ctx):
        tests["franz-go"] = lambda: franz_reads(ctx, broker)
    tests["clean-stop"] = broker.stop
    for name, test in tests.items():
        ctx.results.run(f"append_at/{name}", test, ctx.logs)
