"""`sluice copy` and `sluice topic restore` write what every client can read, check the target first, and repeat nothing."""

import calendar
import json
import random
import re
import signal
import subprocess
import time

from cases.cli import Cli
from cases.deleted_topics import LONG_AGO, delete, values, write
from lib import batch, spec, wire
from lib.by_hand import Transactions
from lib.results import check, same
from lib.wait import ever_longer, wait_until

CONFIG = {"log.segment.delete.delay.ms": 3_600_000, "offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": 0}
CONFIG |= {"transaction.state.log.num.partitions": 1}
LARGE = random.Random(1).randbytes(20_000).hex().encode()
CONFIG["message.max.bytes"] = len(LARGE) // 4
# Not node/driver.js, which installs codecs that kafkajs lacks.
KAFKAJS = """
const { Kafka, logLevel } = require(process.argv[1] + '/node_modules/kafkajs');
const [bootstrap, topic] = process.argv.slice(2);
(async () => {
    const c = new Kafka({ brokers: [bootstrap], connectionTimeout: 30000, logLevel: logLevel.NOTHING }).consumer({ groupId: topic });
    c.on(c.events.CRASH, (e) => { console.log(e.payload.error.message); process.exit(1); });
    await c.connect();
    await c.subscribe({ topic, fromBeginning: true });
    await c.run({ eachMessage: async ({ message }) => {
        console.log(`${message.value}`);
        if (`${message.value}` === 'last') process.exit(0);
    } });
})();
"""


class Source:
    """A topic that one of the two commands copies. The targets' names begin with its own."""

    def __init__(self, ctx, broker, command, name):
        self.ctx, self.broker, self.cli = ctx, broker, Cli(ctx, broker.bootstrap)
        self.restores, self.name, self.dirs = command == "restore", f"{command}.{name}", None
        self.create("", "retention.ms=-1", "max.message.bytes=1000000", f"message.timestamp.after.max.ms={2**62}")

    def create(self, target, *settings, partitions=1):
        self.cli.run("topic", "create", self.name + target, "-p", partitions, *(f"--config={s}" for s in settings))

    def write(self, records, target="", **more):
        write(self.broker, self.name + target, 0, records, **more)

    def words(self, target):
        if not self.restores:
            return "copy", self.name, "--as", self.name + target
        self.dirs = self.dirs or delete(self.broker, self.cli, self.name)
        return "topic", "restore", self.name + target, *self.dirs

    def settings(self, target):
        return {r["key"]: r["value"] for r in self.cli.rows("config", "diff", "topic", self.name + target)}

    def to(self, target, *options, status=0):
        """The records that were written, and standard error."""
        words = self.words(target)
        if self.restores and not status and self.name + target in self.cli.text("topic", "list", "-q").split():
            options += ("--yes",)  # in a topic that exists the records get new offsets
        out, said = self.cli.run(*words, *options, "--json", status=status)
        return sum(json.loads(row)["records"] for row in out.splitlines()), said

    def values(self, target):
        return " ".join(values(self.cli, self.name + target))

    def rows(self, target):
        return self.cli.rows("consume", self.name + target, "--from", "start", "--to", "end")

    def codecs(self, target):
        found = []
        with wire.Connection(self.broker.host, self.broker.port) as c:
            while more := list(batch.batches(c.fetch(self.name + target, 0, len(found), max_wait_ms=0).records)):
                found += [batch.CODECS[b.attributes & 7] for b, _ in more for _ in range(b.count)]
        return found


def kafkajs_reads(s):
    s.write([b"plain"])
    s.write([b"packed"], codec="gzip")
    s.write([b"last"])
    s.to("1")
    command = ["node", "-e", KAFKAJS, s.ctx.deps / "node", s.broker.bootstrap, s.name + "1"]
    same("plain\npacked\nlast\n", subprocess.run(command, stdout=subprocess.PIPE, text=True, timeout=120, check=False).stdout, "kafkajs")
    same(["none", "gzip", "none"], s.codecs("1"), "codecs")
    for codec in ("none", "lz4"):
        s.to(codec, "--compress", codec)
        same([codec] * 3, s.codecs(codec), "codecs with the option")
    s.to("2", "--compress", "rar", status=2)


def settings_are_checked(s):
    """Each refusal leaves the topic empty, and its advice works."""
    s.write([b"now"])
    s.write([b"old"], timestamp=LONG_AGO)
    s.write([b"ahead"], timestamp=4 * LONG_AGO)
    s.write([LARGE])
    s.write([b"x" * 100_000], codec="gzip")
    wide = {"retention.ms": -1, "max.message.bytes": 50_000, "message.timestamp.after.max.ms": 2**62}
    keys = [f"message.timestamp.{side}.max.ms" for side in ("before", "after", "difference")]
    keys += ["max.message.bytes", "segment.bytes", "max.decompressed.message.bytes"]
    for key in keys + ["retention.ms", "retention.bytes"] * s.restores:
        s.create(key, *(f"{k}={v}" for k, v in (wide | {key: 10_000}).items()))
        said = s.to(key, status=1)[1]
        check(f"has {key}=10000," in said and not s.rows(key), f"{key} is not checked first: {said}")
        s.cli.run(*re.search("`sluice (.*?)`", said)[1].split())
        same(5, s.to(key)[0], f"records after the advice on {key}")
    s.create("compact", *(f"{k}={v}" for k, v in wide.items()), "cleanup.policy=compact")
    check("5 records without a key" in s.to("compact", status=1)[1], "keys are not checked")


def retention(s):
    s.write([b"old"], timestamp=LONG_AGO)
    s.create("1")
    check("retention.ms=604800000" in s.to("1", status=1)[1] and not s.rows("1"), "expired records are written")
    same(1, s.to("1", "--yes")[0], "records with --yes")
    if not s.restores:
        s.write([b"new"])
        s.create("2")
        check("retention may delete" in s.to("2", status=1)[1] and not s.rows("2"), "records that would expire are written")


def append_time(s):
    s.write([b"a", b"b"], timestamp=LONG_AGO)
    s.create("1", "message.timestamp.type=LogAppendTime")
    check("LogAppendTime, so every record loses its timestamp" in s.to("1", status=1)[1] and not s.rows("1"), "timestamps are replaced")
    same(2, s.to("1", "--yes")[0], "records with --yes")
    same(0, s.to("1")[0], "records of a second attempt")
    count, said = s.to("1", "--skip-existing", "--yes")
    check(count == 2 and "may store some twice" in said, f"equal values pass for copies: {said}")


def new_topic_fits(s):
    s.write([b"old", LARGE], timestamp=LONG_AGO)
    s.write([b"ahead"], timestamp=4 * LONG_AGO)
    strict = {"message.timestamp.type": "LogAppendTime", "message.timestamp.before.max.ms": "1", "message.timestamp.after.max.ms": "1"}
    s.cli.run("topic", "alter", s.name, *(f"{k}={v}" for k, v in strict.items()))
    before = [r["timestamp"] for r in s.rows("")]
    s.to("1")
    same(before, [r["timestamp"] for r in s.rows("1")], "timestamps")
    own = {r["key"]: r["value"] for r in s.cli.rows("config", "diff", "topic", s.name + "1") if r["key"] in strict}
    same({} if s.restores else strict, own, "settings afterwards")


def internal_key(s):
    """Kafka 3 would refuse to create the target with it."""
    s.write([b"x"])
    s.cli.run("topic", "alter", s.name, "internal.segment.bytes=4096")
    same("4096", s.settings("").get("internal.segment.bytes"), "the source's value")
    s.to("1")
    check("internal.segment.bytes" not in s.settings("1"), "the target has the key")


def killed(s):
    """The next run leaves the settings of a run that was not killed. A quota holds the first one up between two codecs."""
    for codec in ("none", "gzip") * 2:
        s.write([LARGE], timestamp=4 * LONG_AGO if s.restores else LONG_AGO, codec=codec)
    s.cli.run("topic", "alter", s.name, "message.timestamp.type=LogAppendTime")
    s.to("whole")
    s.cli.run("quota", "set", "--default", "client-id", "producer_byte_rate=100")
    with subprocess.Popen([s.cli.program, *s.words("1")], env=s.cli.env, stderr=subprocess.DEVNULL) as first:
        try:
            wait_until(lambda: s.name + "1" in s.cli.text("topic", "list", "-q").split() and s.rows("1"), 60, "the first record")
        finally:
            first.kill()
            s.cli.run("quota", "delete", "--default", "client-id")
    check(s.settings("whole") != s.settings("1"), "nothing is lifted")
    if s.restores:
        check("begin anew" in s.to("1", status=1)[1], "an unfinished restore is continued")
        s.cli.run("topic", "delete", s.name + "1", "--yes")
    said = s.to("1")[1]
    same(s.settings("whole"), s.settings("1"), "settings after the second run")
    check("warning" not in said, said)
    s.create("own", "retention.ms=-1", "max.message.bytes=1000000", "message.timestamp.type=CreateTime",
             f"message.timestamp.after.max.ms={2**63 - 2}")
    before = s.settings("own")
    s.to("own")
    same(before, s.settings("own"), "settings that the operator has lifted")


def second_attempt(s):
    def target(name, records, *settings):
        s.create(name, "retention.ms=-1", *settings)
        s.write([(b"k", r.encode()) for r in records], name, timestamp=LONG_AGO)

    s.write([(b"k", r.encode()) for r in "abbc"], timestamp=LONG_AGO)
    target("live", "xayb")
    check("--append" in s.to("live", status=1)[1], "other records are not noticed")
    same((2, "x a y b b c"), (s.to("live", "--skip-existing")[0], s.values("live")), "a topic that others write to")
    target("cut", "ab")
    same([2, 0, 0, "a b b c"], [s.to("cut")[0], s.to("cut")[0], s.to("cut", "--skip-existing")[0], s.values("cut")], "a resumed copy")
    same((4, "a b b c a b b c"), (s.to("cut", "--append")[0], s.values("cut")), "--append, which adds all records")
    same(0, s.to("cut", "--append", "--skip-existing")[0], "records with both options")
    target("cleaned", "c", "cleanup.policy=compact")
    s.to("cleaned", status=1)
    s.to("cleaned", "--skip-existing")
    same("c", s.values("cleaned")[-1], "the key's last value")
    target("halfway", "cabb", "cleanup.policy=compact")  # the same, interrupted before its last record
    same([1, 0, "c a b b c"], [*(s.to("halfway", "--skip-existing")[0] for _ in range(2)), s.values("halfway")], "a compacted topic")
    s.create("alike", "retention.ms=-1")
    s.write([(b"k", b"a")], "alike")
    s.write([(b"j", b"a"), (b"ka", b""), (b"k", b"a", [("h", b"")])], "alike", timestamp=LONG_AGO)
    same(4, s.to("alike", "--skip-existing")[0], "records beside similar ones")
    s.create("wide", "retention.ms=-1", partitions=3)
    same([4, 0], [s.to("wide")[0], s.to("wide")[0]], "records for more partitions")


def alternating_codecs(s):
    s.cli.run("topic", "alter", s.name, "write.caching=true")
    with wire.Connection(s.broker.host, s.broker.port) as c:
        for data in [batch.encode([b"v"], codec=codec) for codec in ("gzip", "none")] * 510:
            same(0, c.produce(s.name, 0, data).error, "error of Produce")
    check("--compress" in s.to("1")[1], "no note")
    same(["none"] * 1020, s.codecs("1"), "codecs")


def open_transaction(s):
    s.write([b"a"])
    producer = Transactions(spec.Apis(s.ctx.deps / "jars"), s.broker, s.name, s.name)
    producer.write([b"open"])
    same(1, s.to("1")[0], "records before a transaction that hides nothing else")
    s.write([b"b", b"c"])
    hidden = "offsets 1 to 3 are left out: an open transaction"
    for seconds in ever_longer(1, "a copy"):  # the timeout also applies to each request
        said = s.to("2", "--timeout", f"{seconds}s", status=1)[1]
        if s.name + "2" in s.cli.text("topic", "list", "-q").split() and s.values("2") == "a":
            break
    check(hidden in said, said)
    command = [s.cli.program, *s.words("2"), "--timeout", "120s"]
    with subprocess.Popen(command, env=s.cli.env, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as waiting:
        check(b"waiting" in waiting.stderr.readline(), "the copy does not wait")
        producer.end(True)
        same(0, waiting.wait(120), "exit status once the transaction has ended")
    same("a open b c", s.values("2"), "records")


def trimmed_meanwhile(s):
    """Each command is held in its first fetch, which has one batch: `consume` by its pipe, `copy` by a signal and a quota."""
    for _ in range(4):
        s.write([random.randbytes(600_000).replace(b"\n", b" ")])
    pipes = {"env": s.cli.env, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    with subprocess.Popen([s.cli.program, "consume", s.name, "--to", "end"], **pipes) as consume:
        consume.stdout.peek(1)
        s.cli.run("topic", "trim", s.name, "--before", 2, "--yes")
        said = consume.communicate(timeout=60)[1].decode()
    check(consume.returncode == 1 and "offsets 1 to 1 are left out: retention or a trim" in said, said)
    same("", s.cli.run("consume", s.name, "--from", -10, "--to", "end")[1], "standard error for records that were gone before")
    for codec in ("gzip", "none") * 4:
        s.write([random.randbytes(600_000)], codec=codec)
    s.cli.run("quota", "set", "--default", "client-id", "producer_byte_rate=50000")
    with subprocess.Popen([s.cli.program, *s.words("1"), "--timeout", "300s"], **pipes) as copy:
        try:
            wait_until(lambda: s.name + "1" in s.cli.text("topic", "list", "-q").split(), 60, "the target")
            copy.send_signal(signal.SIGSTOP)
            s.cli.run("topic", "trim", s.name, "--before", 11, "--yes")
        finally:
            s.cli.run("quota", "delete", "--default", "client-id")
            copy.send_signal(signal.SIGCONT)
        said = copy.communicate(timeout=300)[1].decode()
    named = re.search(r"offsets (\d+) to 10 are left out: retention or a trim", said)
    check(copy.returncode == 1 and named, said)
    same(int(named[1]) - 2 + 1, len(s.rows("1")), "records before and after the named offsets")


def live_source(s):
    s.write([b"a", b"b"])
    s.to("1")
    s.cli.run("topic", "trim", s.name, "--before", 1, "--yes")
    s.write([b"c"])
    advised = re.search(r"--[a-z-]+", s.to("1", status=1)[1])[0]
    s.to("1", advised)
    same("a b c", s.values("1"), f"records after the first advice, {advised}")


def deletion_names_rescue(s):
    s.write([b"saved"])
    s.create("0", "file.delete.delay.ms=0")
    s.create("-2")  # its directory's name begins like that of partition 2
    s.cli.run("topic", "delete", s.name + "-2", "--yes")
    wait_until(lambda: list(s.broker.data.glob(f"{s.name}-2-0.*-delete")), 60, "the other topic's deletion")
    began = int(time.time())
    out, said = s.cli.run("topic", "delete", s.name, s.name + "0", "--yes", "--json")
    same(["deleted"] * 2, [json.loads(row)["done"] for row in out.splitlines()], "standard output")
    found = re.search(r"stay for 3600 s, until (.*) UTC.* `(cd [^`]*)`.*sluice topic restore", said)
    check(found and f"{s.name}0 cannot be rescued" in said, f"the command says: {said}")
    check(began <= calendar.timegm(time.strptime(found[1], "%Y-%m-%d %H:%M:%S")) - 3600 <= time.time(), f"the deadline in {said}")
    subprocess.run(["sh", "-c", found[2].replace("LOG_DIR", str(s.broker.data))], check=True)
    s.dirs = list(s.broker.data.glob(f"rescue/{s.name}-*"))
    same(1, s.to("", "--yes")[0], "rescued records")


def run(ctx):
    if ctx.upstream:
        return
    broker = ctx.broker(CONFIG)
    both = (kafkajs_reads, settings_are_checked, retention, append_time, new_topic_fits, killed, second_attempt)
    live = (open_transaction, trimmed_meanwhile, live_source)
    for command, tests in (("copy", (*both, *live, alternating_codecs, internal_key)), ("restore", (*both, deletion_names_rescue))):
        for test in tests:
            ctx.results.run(f"copies/{command}/{test.__name__}", lambda t=test, c=command: t(Source(ctx, broker, c, t.__name__)), ctx.logs)
    broker.stop()
