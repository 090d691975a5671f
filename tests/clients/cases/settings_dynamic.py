"""Every key that can change at runtime and has an effect is changed, and an object that existed before is observed.

A test gets a Subject (lib/dynamic.py) and must fail if its change() does nothing. `dynamic/every-key-has-a-test` compares the
tables at the end with the keys in `sluice docs config` and those of a group.
"""

import contextlib
import hashlib
import itertools
import pathlib
import random
import re
import ssl
import struct
import subprocess
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from clustered import settings as in_a_cluster
from lib import batch, certs, share, wire
from lib.dynamic import BROKER, GROUP, HOUR, QUIET, TOPIC, GroupMember, Subject, eventually, never, now_ms
from lib.results import check, same
from lib.spec import Apis, Caller
from lib.wait import free_port

from cases import dir_moves, settings_tiered

INVALID_TIMESTAMP, POLICY_VIOLATION, INVALID_RECORD, TRANSACTIONAL_ID_NOT_FOUND = 32, 44, 87, 105
PROTOCOLS = ("consumer", "share", "streams")
COMPACTED = {"cleanup.policy": "compact", "segment.bytes": 100}  # a segment for each batch

# The file has values with which nothing happens; a test changes one so that something does.
CONFIG = {
    **share.CONFIG,
    "log.retention.check.interval.ms": 100,
    "producer.id.expiration.check.interval.ms": 100,
    "log.cleaner.backoff.ms": 50,
    "log.cleaner.min.cleanable.ratio": 1,
    "log.cleaner.min.compaction.lag.ms": HOUR,
    "log.segment.delete.delay.ms": HOUR,
    "group.streams.initial.rebalance.delay.ms": 0,
    "group.share.max.record.lock.duration.ms": HOUR,
    "group.share.record.lock.duration.ms": HOUR,
    **{
        f"group.{protocol}.{key}": value
        for protocol in PROTOCOLS
        for key, value in {
            "min.heartbeat.interval.ms": 100,
            "heartbeat.interval.ms": 100,
            "min.session.timeout.ms": 200,
            "max.session.timeout.ms": HOUR,
            "session.timeout.ms": HOUR,
            "max.assignment.interval.ms": HOUR,
            "assignment.interval.ms": HOUR,
        }.items()
    },
}
PINNED = {
    "cleanup.policy": "delete",
    "compression.type": "producer",
    "compression.gzip.level": -1,
    "compression.lz4.level": 9,
    "compression.zstd.level": 3,
    "delete.retention.ms": HOUR,
    "file.delete.delay.ms": HOUR,
    "flush.messages": 1000,
    "flush.ms": HOUR,
    "index.interval.bytes": 4096,
    "max.compaction.lag.ms": 1000 * HOUR,
    "max.decompressed.message.bytes": 1 << 20,
    "max.message.bytes": 1 << 20,
    "message.timestamp.after.max.ms": HOUR,
    "message.timestamp.before.max.ms": 1000 * HOUR,
    "message.timestamp.type": "CreateTime",
    "min.cleanable.dirty.ratio": 0,
    "min.compaction.lag.ms": 0,
    "retention.bytes": -1,
    "retention.ms": -1,
    "segment.bytes": 1 << 30,
    "segment.index.bytes": 1 << 20,
    "segment.jitter.ms": 0,
    "segment.ms": 1000 * HOUR,
}


# ---- topics: what is accepted and stored -------------------------------------------------------------------------------------
def rejects(value, error, records=((b"key", b"value"),), age=0):
    def test(s):
        s.create()
        s.write(records, timestamp=now_ms() - age)
        s.change(value)
        eventually(lambda: s.produce(records, timestamp=now_ms() - age).error == error, f"error {error} of Produce")

    return test


def downconversion(s):
    def error_of_fetch_3():
        asked = struct.pack(">iiiii", -1, 0, 0, 1000, 1) + wire.string(s.name) + struct.pack(">iiqi", 1, 0, 0, 1000)
        r = s.conn.call(wire.FETCH, 3, asked)
        r.take(8 + len(wire.string(s.name)) + 8)
        return r.num("h")

    s.create()
    s.write()
    same(0, error_of_fetch_3(), "error of Fetch 3")
    s.change("false")
    eventually(lambda: error_of_fetch_3() == 35, "UNSUPPORTED_VERSION")


def stores(value, mask, attributes):
    def test(s):
        s.create()
        same(0, s.batch_at(s.write()).attributes, "attributes before")
        s.change(value)
        eventually(lambda: s.batch_at(s.write()).attributes & mask == attributes, f"batches with attributes {attributes}")

    return test


def compression_level(codec, level):
    def test(s):
        dice = random.Random(1)
        words = [dice.randbytes(dice.randrange(1, 5)).hex() for _ in range(60)]
        text, at = [" ".join(dice.choices(words, k=2000)).encode()], now_ms()
        s.create({"compression.type": codec})
        before = s.batch_at(s.write(text, timestamp=at)).length
        s.change(level)
        eventually(lambda: abs(s.batch_at(s.write(text, timestamp=at)).length - before) > 20, "a batch of another size")

    return test


def timestamp_difference(s):
    s.pinned = {}
    s.create()
    same(INVALID_TIMESTAMP, s.produce(timestamp=now_ms() + 2 * HOUR).error, "error of a record two hours ahead")
    s.write(timestamp=now_ms() - 4 * HOUR)
    s.change(3 * HOUR)
    eventually(lambda: not s.produce(timestamp=now_ms() + 2 * HOUR).error, "a record two hours ahead to be accepted")
    for hours in (4, -4):
        same(INVALID_TIMESTAMP, s.produce(timestamp=now_ms() + hours * HOUR).error, f"error of a record {hours} hours off")


def caches_writes(s):
    """A cached record is acknowledged when a cache ring has it. A segment's first is not cached, and a ring's file may be replaced."""
    for _ in range(5):
        value = random.randbytes(16)
        same(0, s.conn.produce(s.name, 0, batch.encode([value])).error, "error of Produce")
        for ring in s.broker.dir.glob("*/sluice.journal.d/*.ring"):
            with contextlib.suppress(FileNotFoundError):
                if value in ring.read_bytes():
                    return True
    return False


def promotion(s):
    s.create({s.key: "old"})
    check(s.produce().error, "a mirror topic accepts Produce")
    s.change("promote:old")
    eventually(lambda: not s.produce().error, "Produce to be accepted")


def release(s):
    s.create({s.key: "true", "cleanup.policy": "compact"})
    check(s.produce().error == POLICY_VIOLATION, "the schema registry's topic accepts Produce")
    s.change("release")
    eventually(lambda: s.produce().error != POLICY_VIOLATION, "Produce to be accepted")


def stops_caching(value):
    def test(s):
        s.create({"write.caching": "true"})
        eventually(lambda: caches_writes(s), "writes to be cached")
        s.change(value)
        eventually(lambda: not caches_writes(s), "writes to wait for the disk")

    return test


# ---- topics: segments --------------------------------------------------------------------------------------------------------
def rolls(value, config=None):
    def test(s):
        s.create(config)
        for _ in range(12):
            s.write()
        same([0], s.segments(), "segments before")
        s.change(value)
        for _ in range(12):
            s.write(timestamp=now_ms() + 1000)
        eventually(lambda: len(s.segments()) > 1, "a second segment")

    return test


def shorter_segments(value, config):
    """For keys that count from the next segment on. Each batch is a minute after the last, and a segment lasts for ten."""

    def test(s):
        s.create({**config, "segment.ms": 600_000})
        clock = iter(range(now_ms() - 900 * HOUR, now_ms(), 60_000))

        def lengths(batches):
            for _ in range(batches):
                s.write(timestamp=next(clock))
            bases = s.segments()
            return {b - a for a, b in itertools.pairwise(bases)}

        same({11}, eventually(lambda: lengths(23), "a second segment"), "batches in a segment before")
        s.change(value)
        for _ in range(20):
            if min(lengths(11)) < 11:
                return
        check(False, "the segments are as long as before")

    return test


def expires(value):
    def test(s):
        s.create({"segment.bytes": 100})
        for _ in range(3):
            s.write(timestamp=now_ms() - HOUR)
        never(s.start, "records were deleted")
        s.change(value)
        eventually(s.start, "the oldest records to be deleted")

    return test


def delete_delay(s):
    def delete_before(offset):
        s.caller.call("DeleteRecords", 2, {"Topics": [{"Name": s.name, "Partitions": [{"PartitionIndex": 0, "Offset": offset}]}]})
        eventually(lambda: s.segments()[0] == offset, "the segment to leave the log")

    s.create({"segment.bytes": 100})
    for _ in range(3):
        s.write()
    delete_before(1)
    never(lambda: not s.files(f"{0:020}.*.deleted"), "the segment's files were removed")
    s.change(0)

    def any_removed():  # one that left before its log had the new value keeps the old delay
        end = s.write()
        delete_before(end)
        return any(not s.files(f"{base:020}.*") for base in range(1, end))

    eventually(any_removed, "a segment's files to be removed")


# ---- topics: compaction ------------------------------------------------------------------------------------------------------
def is_compacted(s):
    return s.batch_at(0).base_offset > 0


def compacts(value, config=COMPACTED):
    def test(s):
        s.create(config)
        for _ in range(3):
            s.write(timestamp=now_ms() - 60_000)
        never(lambda: is_compacted(s), "the topic was compacted")
        s.change(value)
        eventually(lambda: is_compacted(s), "the topic to be compacted")

    return test


def doctor(s):
    command = [s.broker.binary.parent / "sluice", "doctor", "--bootstrap-server", f"{s.broker.host}:{s.broker.port}"]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout


def record_limit(s):
    """A record that exceeds the limit is refused. One that is stored stops compaction, until the limit is raised."""
    large = [(b"key", b"small"), (b"key", bytes(100_000))]
    s.create({"segment.bytes": 300})
    for _ in range(3):
        s.write(large, codec="gzip")
    s.change(100_000)
    eventually(lambda: s.produce(large, codec="gzip").error == INVALID_RECORD, "INVALID_RECORD")
    same(0, s.conn.alter_config(s.name, {"cleanup.policy": "compact"}), "error of cleanup.policy")
    eventually(lambda: f"raise that limit partition={s.name}-0" in s.broker.log_path.read_text(), "the cleaner's message")
    never(lambda: is_compacted(s), "the topic was compacted")
    same(1, s.broker.log_path.read_text().count(f"raise that limit partition={s.name}-0"), "attempts to compact")
    eventually(lambda: "partitions whose compaction has failed: " in doctor(s), "the finding of doctor")
    check("cause: a record is larger than" in doctor(s), "doctor does not say why")
    s.change(100_011)
    eventually(lambda: is_compacted(s), "the topic to be compacted")


def tombstones(s):
    """A tombstone's deadline is set by the first compaction that sees it."""
    s.create(COMPACTED)
    s.write([(b"gone", None)])
    s.change(0)
    eventually(lambda: s.write() and is_compacted(s), "the tombstone to be removed")


def cleaner_holds_back(value):
    """A first topic shows how long compaction takes on this machine."""

    def test(s):
        def fill(name):
            s.name = name
            s.create({"segment.bytes": 100})
            for _ in range(100):  # a throttled pass takes a second for each segment, longer than the test waits
                s.write()

        def compact():
            same(0, s.conn.alter_config(s.name, {"cleanup.policy": "compact"}), "error of cleanup.policy")

        fill("unhindered")
        begin = time.monotonic()
        compact()
        eventually(lambda: is_compacted(s), "the first topic to be compacted")
        took = time.monotonic() - begin
        fill("held-back")
        s.change(value)
        time.sleep(6)  # the cleaner reads its settings every five seconds
        compact()
        time.sleep(min(2 * took + 1, 30))
        never(lambda: is_compacted(s), "the topic was compacted")
        s.change(None)
        eventually(lambda: is_compacted(s), "the topic to be compacted")

    return test


def smaller_map(s):
    """3,000 keys fit a map of 1 MiB, or a twentieth of a large one; with both limits they need several passes."""
    limits = {"log.cleaner.dedupe.buffer.size": (1 << 20) + 1, "log.cleaner.io.buffer.load.factor": 0.05}

    def passes():
        with urllib.request.urlopen(f"http://{s.broker.config['sluice.metrics.listener']}/metrics", timeout=60) as page:
            return sum(int(n) for n in re.findall(r"^sluice_compactions_total\S* (\d+)", page.read().decode(), re.M))

    same(0, s.conn.alter_config("", {**limits, s.key: None}, BROKER), "error of the other limit")
    s.create({"segment.bytes": 20_000})
    for first in [*range(0, 3000, 1000)] * 2 + [3000]:
        s.write([(b"%d" % key, b"") for key in range(first, first + 1000)])
    s.change(limits[s.key])
    time.sleep(1.5)  # for the cleaner to read its settings
    before = passes()
    same(0, s.conn.alter_config(s.name, {"cleanup.policy": "compact"}), "error of cleanup.policy")
    eventually(lambda: s.batch_at(0).base_offset >= 3000 and passes() - before > 1, "compaction in several passes")
    same(0, s.conn.alter_config("", dict.fromkeys(limits), BROKER), "error of removing the limits")


def cleaner_threads(s):
    """The broker's two storage threads compact at the same time. The codec's work is not theirs."""
    draw = random.Random(1)
    records = [(b"%d" % (i // 2), b"%x" % draw.getrandbits(2000)) for i in range(3000)]
    compressed = batch.encode(records, codec="gzip")

    def ticks(prefix):
        stats = [task.read_text() for task in pathlib.Path(f"/proc/{s.broker.pid}/task").glob("*/stat")]
        return [int(stat.rpartition(")")[2].split()[11]) for stat in stats if f"({prefix}" in stat]

    def compact(threads):
        s.name = f"threads-{threads}"
        s.change(threads)
        s.create({"segment.bytes": 1_100_000}, partitions=4)
        for partition in [*range(4)] * 3:
            same(0, s.conn.produce(s.name, partition, compressed).error, "error of Produce")
        before = sum(ticks("")), sum(ticks("sluice-cleaner"))
        same(0, s.conn.alter_config(s.name, {"cleanup.policy": "compact"}), "error of cleanup.policy")
        for partition in range(4):
            eventually(lambda p=partition: next(batch.batches(s.conn.fetch(s.name, p, 0).records))[0].count < 3000, "compaction")
        spent, by_cleaner = sum(ticks("")) - before[0], sum(ticks("sluice-cleaner")) - before[1]
        check(by_cleaner > spent / 2, f"the cleaner's threads had {by_cleaner} of {spent} ticks")
        return len(ticks("sluice-cleaner"))

    same(1, compact(1), "threads with log.cleaner.threads=1")
    same(2, compact(2), "threads with log.cleaner.threads=2")


# ---- groups ------------------------------------------------------------------------------------------------------------------
def member_of(s, protocol, partitions=1, interval=0):
    s.create(partitions=partitions)
    if interval is not None:
        s.set_group({f"{protocol}.assignment.interval.ms": interval})
    return GroupMember(s, protocol, "first").join()


def heartbeat_interval(protocol):
    def test(s):
        member = member_of(s, protocol)
        same(100, member.beat()["HeartbeatIntervalMs"], "interval before")
        s.change(777)
        eventually(lambda: member.beat()["HeartbeatIntervalMs"] == 777, "the new interval")

    return test


def session_timeout(protocol):
    def test(s):
        def is_empty():
            return [g["GroupState"] for g in s.caller.call("ListGroups", 5, {})["Groups"] if g["GroupId"] == s.name] == ["Empty"]

        member = member_of(s, protocol)
        never(is_empty, "the member expired")
        s.change(200)
        member.beat()
        eventually(is_empty, "the member to expire")

    return test


def assignment_interval(protocol):
    def test(s):
        first = member_of(s, protocol, partitions=2)
        s.set_group({f"{protocol}.assignment.interval.ms": None})
        second = GroupMember(s, protocol, "second")

        def rebalanced():
            first.beat()
            return second.has_work()

        check(not any(rebalanced() for _ in range(5)), "the group was rebalanced within the interval")
        s.change(0)
        eventually(rebalanced, "an assignment for the second member")

    return test


def initial_delay(s):
    member_of(s, "streams").leave()
    s.change(HOUR)
    second = GroupMember(s, "streams", "second")
    never(lambda: any(second.has_work() for _ in range(5)), "the first member of the empty group got tasks")


def standby_replicas(s):
    members = [member_of(s, "streams"), GroupMember(s, "streams", "second")]

    def has_standby():
        return any(m.beat() and m.owned["StandbyTasks"] for m in members)

    check(not any(has_standby() for _ in range(5)), "there is a standby task")
    s.change(1)
    eventually(has_standby, "a standby task")


def streams_response(field, value):
    def test(s):
        member = member_of(s, "streams")
        check(member.beat()[field] != value, f"{field} is {value} by default")
        s.change(value)
        eventually(lambda: member.beat()[field] == value, f"the new {field}")

    return test


def required_tags(s):
    member = member_of(s, "streams")
    same([], member.beat()["Status"], "the status without required tags")
    s.change("zone")
    eventually(lambda: any("[zone]" in status["StatusDetail"] for status in member.beat()["Status"]), "a status that names the tag")


def share_member(s, reset="earliest"):
    s.create()
    s.set_group({"share.assignment.interval.ms": 0, "share.auto.offset.reset": reset})
    s.conn.wait_for_coordinator(s.name)
    member = share.Member(s.apis, s.broker, s.name)
    member.caller = s.caller
    s.write()
    return member.join()


def offset_reset(s):
    member = share_member(s, "latest")
    s.change("earliest")
    same({0: 1}, member.take(), "the first delivery")


def delivery_limit(s):
    member = share_member(s)
    same({0: 1}, member.take(), "the first delivery")
    s.change(2)
    member.acknowledge((0, 0, share.RELEASE))
    same({0: 2}, member.take(), "the second delivery")
    member.acknowledge((0, 0, share.RELEASE))
    s.write()
    same({1: 1}, member.take(), "the delivery after the limit")


def isolation_level(s):
    member = share_member(s)
    member.take()
    header = s.begin_transaction(s.name)

    def write(sequence):
        records = batch.encode([b"open"], **{**header, "sequence": sequence})
        data = [{"Name": s.name, "PartitionData": [{"Index": 0, "Records": records}]}]
        got = s.caller.call("Produce", 11, {"TransactionalId": s.name, "Acks": -1, "TimeoutMs": 60_000, "TopicData": data})
        same(0, got["Responses"][0]["PartitionResponses"][0]["ErrorCode"], "error of Produce")

    write(0)
    same({1: 1}, member.take(), "the delivery of an open transaction's record")
    s.change("read_committed")
    write(1)
    never(member.fetch, "an open transaction's record was delivered")


def record_locks(s):
    member = share_member(s)
    member.take()
    s.change(100)
    for _ in range(6):
        s.write([b"x"] * 50)
    held = len(member.take()) + len(member.fetch())
    check(held < 200, f"{held} records are locked")


def lock_duration(s):
    member = share_member(s)
    member.take()
    s.change(1000)
    s.write()
    same({1: 1}, member.take(), "the first delivery")
    same({1: 2}, member.take(), "the delivery after the lock expired")


def renewal(s):
    member = share_member(s)
    member.take()

    def renew():
        return member.ask("ShareAcknowledge", 0, [(0, 0, share.RENEW)], IsRenewAck=True)["ErrorCode"]

    same(0, renew(), "error of a renewal")
    s.change("false")
    eventually(renew, "a renewal to be rejected")


# ---- the broker as a whole ---------------------------------------------------------------------------------------------------
def refuses_connections(value):
    def test(s):
        def accepts(patience):
            return wire.answers_api_versions(s.broker.host, s.broker.port, patience)

        s.change(value)  # the subject's own connection counts
        eventually(lambda: not accepts(QUIET), "a connection to be refused")
        s.change(None)
        eventually(lambda: accepts(60), "a connection to be accepted")

    return test


def connection_rate(s):
    s.change(1)
    check(not all(wire.answers_api_versions(s.broker.host, s.broker.port, QUIET) for _ in range(40)), "no connection was delayed")
    s.change(None)


def producer_expiration(s):
    def producers():
        got = s.caller.call("DescribeProducers", 0, {"Topics": [{"Name": s.name, "PartitionIndexes": [0]}]})
        return got["Topics"][0]["Partitions"][0]["ActiveProducers"]

    s.create()
    pid, epoch = s.conn.new_producer_id()
    s.write(pid=pid, epoch=epoch, sequence=0)
    never(lambda: not producers(), "the producer expired")
    s.change(1)
    eventually(lambda: not producers(), "the producer to expire")
    s.change(None)


def cordon(s):
    """Were it open, the directory with fewer partitions would get the first new one."""

    def directories():
        got = s.caller.call("DescribeLogDirs", 5, {"Topics": None})["Results"]
        return sorted((sum(len(t["Partitions"]) for t in d["Topics"]), d["LogDir"], d["IsCordoned"]) for d in got)

    s.create()
    s.resource = "1"
    (fewer, emptier, _), (more, fuller, _) = directories()
    s.change(emptier)
    got = s.caller.call("CreatePartitions", 3, {"Topics": [{"Name": s.name, "Count": 5, "Assignments": None}], "TimeoutMs": 60_000})
    same(0, got["Results"][0]["ErrorCode"], "error of CreatePartitions")
    s.conn.wait_for_leaders(s.name, 5)
    same([(fewer, emptier, True), (more + 4, fuller, False)], directories(), "partitions, path and cordon of each directory")
    s.change(None)


def is_known(s, transactional_id):
    got = s.caller.call("DescribeTransactions", 0, {"TransactionalIds": [transactional_id]})
    return got["TransactionStates"][0]["ErrorCode"] != TRANSACTIONAL_ID_NOT_FOUND


def new_transactional_id(s, name):
    s.caller.call("FindCoordinator", 1, {"Key": name, "KeyType": 1})
    eventually(lambda: not s.conn.init_producer_id(name)[0], "a transactional id")


def transactional_id_expiration(s):
    new_transactional_id(s, s.name)
    never(lambda: not is_known(s, s.name), "the id expired")
    s.change(1)
    eventually(lambda: not is_known(s, s.name), "the id to expire")
    s.change(None)


def transactional_id_eviction(s):
    """An idle id makes room for new ones when memory is short and it is old enough: each key alone evicts nothing."""
    limits = {"sluice.transactional.ids.max.bytes": 65536, "sluice.transactional.id.min.idle.ms": 1}
    new_transactional_id(s, s.name)
    same(0, s.conn.alter_config("", {**limits, s.key: None}, BROKER), "error of the other limit")
    names = (f"{s.name}-{i}".ljust(4000, "x") for i in range(1000))

    def evicted():
        s.conn.init_producer_id(next(names))
        return not is_known(s, s.name)

    check(not any(evicted() for _ in range(40)), "the id was evicted")
    s.change(limits[s.key])
    eventually(evicted, "the id to be evicted")
    same(0, s.conn.alter_config("", dict.fromkeys(limits), BROKER), "error of removing the limits")


def group_memory(s):
    def commit(group):
        s.conn.wait_for_coordinator(group)
        return s.conn.commit(group, s.name, 1, 1)[0]

    s.create()
    names = (f"{s.name}-{i}".ljust(4000, "x") for i in range(1000))
    check(not any(commit(next(names)) for _ in range(40)), "a commit failed")
    s.change(65536)
    eventually(lambda: commit(next(names)), "a new group to be rejected")
    s.change(None)
    eventually(lambda: not commit(next(names)), "a new group to be accepted")


# ---- a TLS listener's stores -------------------------------------------------------------------------------------------------
def handshake(s, ca, client=None):
    """The listener's certificate; None if it rejects the client's."""
    context = ca.client(client or ca.dir / "client.pem")
    with contextlib.suppress(ssl.SSLError, ConnectionError), wire.Connection(s.broker.host, s.broker.tls_port, tls=context) as c:
        c.api_versions()
        return c.sock.getpeercert(binary_form=True)
    return None


def change_stores(s, values):
    check(s.key in values, "the key is not changed")
    change = {f"listener.name.secure.{k}": v for k, v in values.items()}
    same(42, s.conn.alter_config("", change, BROKER), "error of the change as a default of all brokers, where it has no effect")
    same(0, s.conn.alter_config("1", change, BROKER), "error of the change")


def keystore(s):
    ca = s.broker.ca
    pem = ca.issue(s.name, subject="/CN=broker")
    key, chain, store = pem.with_suffix(".key"), pem.with_suffix(".crt"), pem.with_suffix(".p12")
    unset = dict.fromkeys(("ssl.keystore.password", "ssl.key.password", "ssl.keystore.key", "ssl.keystore.certificate.chain"))
    if s.key == "ssl.keystore.location":
        values = {s.key: pem, "ssl.keystore.type": "PEM"}
    elif s.key == "ssl.keystore.password":
        ca.run("openssl", "pkcs12", "-export", "-in", pem, "-out", store, "-passout", "pass:of-the-store")
        values = {"ssl.keystore.location": store, "ssl.keystore.type": "PKCS12", s.key: "of-the-store"}
    elif s.key == "ssl.key.password":
        pem.write_text(ca.run("openssl", "pkcs8", "-topk8", "-in", key, "-passout", "pass:of-the-key") + chain.read_text())
        values = {"ssl.keystore.location": pem, "ssl.keystore.type": "PEM", s.key: "of-the-key"}
    else:
        values = {"ssl.keystore.key": key.read_text(), "ssl.keystore.certificate.chain": chain.read_text()}
        values |= {"ssl.keystore.location": "", "ssl.keystore.type": "PEM"}
    change_stores(s, unset | values)
    eventually(lambda: handshake(s, ca) == ssl.PEM_cert_to_DER_cert(chain.read_text()), "the new certificate")


def jks_truststore(certificates, password):
    """As keytool writes it, without starting a JVM."""
    data = struct.pack(">III", 0xFEEDFEED, 2, len(certificates))
    for path in certificates:
        der = ssl.PEM_cert_to_DER_cert(path.read_text())
        data += struct.pack(">I", 2) + wire.string(path.stem) + bytes(8) + wire.string("X.509") + struct.pack(">I", len(der)) + der
    return data + hashlib.sha1(password.encode("utf-16-be") + b"Mighty Aphrodite" + data).digest()


def truststore(s):
    ca, other = s.broker.ca, certs.Authority(s.broker.ca.dir, s.key)
    stranger, both, store = other.issue("stranger"), ca.dir / f"{s.name}.crt", ca.dir / f"{s.name}.jks"
    both.write_text(ca.crt.read_text() + other.crt.read_text())
    check(not handshake(s, ca, stranger), "a certificate of an unknown CA was accepted")
    if s.key == "ssl.truststore.location":
        values = {s.key: both, "ssl.truststore.type": "PEM"}
    elif s.key == "ssl.truststore.password":
        store.write_bytes(jks_truststore([ca.crt, other.crt], "of-the-store"))
        values = {"ssl.truststore.location": store, "ssl.truststore.type": "JKS", s.key: "of-the-store"}
    else:
        values = {s.key: both.read_text(), "ssl.truststore.location": "", "ssl.truststore.type": "PEM"}
    change_stores(s, dict.fromkeys(("ssl.truststore.password", "ssl.truststore.certificates")) | values)
    eventually(lambda: handshake(s, ca, stranger), "a certificate of the new CA to be accepted")


# ---- the tables --------------------------------------------------------------------------------------------------------------
# A topic's key, the broker's key for its default, and the test of both. All run at once.
TOPIC_KEYS = [
    ("cleanup.policy", "log.cleanup.policy", compacts("compact", {"segment.bytes": 100})),
    ("compression.gzip.level", "compression.gzip.level", compression_level("gzip", 1)),
    ("compression.lz4.level", "compression.lz4.level", compression_level("lz4", 12)),
    ("compression.type", "compression.type", stores("zstd", 7, 4)),
    ("compression.zstd.level", "compression.zstd.level", compression_level("zstd", -5)),
    ("delete.retention.ms", "log.cleaner.delete.retention.ms", tombstones),
    ("file.delete.delay.ms", "log.segment.delete.delay.ms", delete_delay),
    ("flush.messages", "log.flush.interval.messages", stops_caching(1)),
    ("flush.ms", "log.flush.interval.ms", stops_caching(0)),
    ("index.interval.bytes", "log.index.interval.bytes", rolls(0, {"segment.index.bytes": 36})),
    ("max.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms", compacts(1, {**COMPACTED, "min.cleanable.dirty.ratio": 1})),
    ("max.decompressed.message.bytes", "max.decompressed.message.bytes", record_limit),
    ("max.message.bytes", "message.max.bytes", rejects(1000, wire.MESSAGE_TOO_LARGE, [bytes(2000)])),
    ("message.downconversion.enable", "log.message.downconversion.enable", downconversion),
    ("message.timestamp.after.max.ms", "log.message.timestamp.after.max.ms", rejects(1000, INVALID_TIMESTAMP, age=-HOUR // 2)),
    ("message.timestamp.before.max.ms", "log.message.timestamp.before.max.ms", rejects(1000, INVALID_TIMESTAMP, age=HOUR)),
    ("message.timestamp.difference.max.ms", None, timestamp_difference),
    ("message.timestamp.type", "log.message.timestamp.type", stores("LogAppendTime", 8, 8)),
    ("min.cleanable.dirty.ratio", "log.cleaner.min.cleanable.ratio", compacts(0.01)),
    ("min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", compacts(0)),
    ("retention.bytes", "log.retention.bytes", expires(1)),
    ("retention.ms", "log.retention.ms", expires(60_000)),
    ("segment.bytes", "log.segment.bytes", rolls(500)),
    ("segment.index.bytes", "log.index.size.max.bytes", shorter_segments(36, {"index.interval.bytes": 0})),
    ("segment.jitter.ms", "log.roll.jitter.ms", shorter_segments(600_000, {})),
    ("segment.ms", "log.roll.ms", rolls(1)),
    ("sluice.mirror", None, promotion),
    ("sluice.registry", None, release),
    ("write.caching", None, stops_caching("false")),
]
GROUP_KEYS = {
    **{f"{p}.assignment.interval.ms": assignment_interval(p) for p in PROTOCOLS},
    **{f"{p}.heartbeat.interval.ms": heartbeat_interval(p) for p in PROTOCOLS},
    **{f"{p}.session.timeout.ms": session_timeout(p) for p in PROTOCOLS},
    "share.auto.offset.reset": offset_reset,
    "share.delivery.count.limit": delivery_limit,
    "share.isolation.level": isolation_level,
    "share.partition.max.record.locks": record_locks,
    "share.record.lock.duration.ms": lock_duration,
    "share.renew.acknowledge.enable": renewal,
    "streams.initial.rebalance.delay.ms": initial_delay,
    "streams.num.standby.replicas": standby_replicas,
    "streams.acceptable.recovery.lag": streams_response("AcceptableRecoveryLag", 1 << 40),
    "streams.rack.aware.assignment.tags": required_tags,
    "streams.task.offset.interval.ms": streams_response("TaskOffsetIntervalMs", 20_000),
}
# Those that would disturb each other run one by one.
BROKER_KEYS = {
    **{f"group.{p}.assignment.interval.ms": assignment_interval(p) for p in PROTOCOLS},
    "cordoned.log.dirs": cordon,
    "log.message.timestamp.difference.max.ms": timestamp_difference,
    "producer.id.expiration.ms": producer_expiration,
    "transactional.id.expiration.ms": transactional_id_expiration,
    "sluice.transactional.ids.max.bytes": transactional_id_eviction,
    "sluice.transactional.id.min.idle.ms": transactional_id_eviction,
    "sluice.groups.max.bytes": group_memory,
    **dict.fromkeys(("ssl.keystore.location", "ssl.keystore.password", "ssl.key.password"), keystore),
    **dict.fromkeys(("ssl.keystore.key", "ssl.keystore.certificate.chain"), keystore),
    **dict.fromkeys(("ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.certificates"), truststore),
    "max.connections": refuses_connections(1),
    "max.connections.per.ip": refuses_connections(1),
    "max.connections.per.ip.overrides": refuses_connections("::1:5, 127.0.0.1:1"),
    "max.connection.creation.rate": connection_rate,
}
# With --long, each on a broker of its own.
SLOW_BROKER_KEYS = {
    "log.cleaner.backoff.ms": cleaner_holds_back(HOUR),
    "log.cleaner.io.max.bytes.per.second": cleaner_holds_back(1),
    "log.cleaner.threads": cleaner_threads,
    "log.cleaner.dedupe.buffer.size": smaller_map,
    "log.cleaner.io.buffer.load.factor": smaller_map,
}


def every_key_has_a_test(ctx, broker, apis):
    page = subprocess.run([ctx.build / "sluice", "docs", "config"], capture_output=True, text=True, check=True).stdout
    rows = re.findall(r"^\| `([^`]+)` \|.* \| (per-topic|per-broker|cluster-wide) \|", page, re.M)
    dynamic = {(TOPIC if update == "per-topic" else BROKER, key) for key, update in rows}
    caller = Caller(apis, broker.host, broker.port)
    group = caller.call("DescribeConfigs", 4, {"Resources": [{"ResourceType": GROUP, "ResourceName": "g", "ConfigurationKeys": None}]})
    caller.close()
    dynamic |= {(GROUP, c["Name"]) for c in group["Results"][0]["Configs"]}
    tested = {(TOPIC, key) for key, _, _ in TOPIC_KEYS} | {(BROKER, key) for _, key, _ in TOPIC_KEYS if key}
    tested |= {(GROUP, key) for key in GROUP_KEYS} | {(BROKER, key) for key in {**BROKER_KEYS, **SLOW_BROKER_KEYS}}
    tested |= set(in_a_cluster.KEYS) | set(settings_tiered.KEYS) | {(BROKER, dir_moves.RATE)}
    tested.add((TOPIC, "sluice.damage.give.up"))  # lib/damaged.py
    tested.add((TOPIC, "sluice.unclean.leader"))  # clustered/elections.py
    tested |= {(kind, "sluice.slow.replica.removal") for kind in (TOPIC, BROKER)}  # clustered/slow_report.py
    tested |= {(BROKER, f"sluice.clock.{key}.ms") for key in ("accepted", "leap.max.wait", "tolerance")}  # clustered/clocks.py
    tested.add((BROKER, "sluice.slow.request.ms"))  # clustered/slow_requests.py
    tested.add((BROKER, "sluice.metadata.max.bytes"))  # clustered/limits.py
    tested |= {(BROKER, f"sluice.{key}.max") for key in ("segments", "aborted.transactions", "producer.entries")}  # flooded/
    rails = ("protected.topics", "min.replication.factor", "max.partitions.per.topic")
    tested |= {(BROKER, f"sluice.{key}") for key in rails}  # clustered/guard_rails.py
    tested.add((BROKER, "sluice.scrub.interval.ms"))  # tests/clients/damages
    tested.add((BROKER, "sluice.topic.delete.delay.ms"))  # deleted_topics.py
    tested.add((BROKER, "sluice.disk.latency.budget.us"))  # sluice-sim --maintenance --set raises-budget=1
    tested.add((GROUP, "streams.assignor.name"))  # it has one valid value
    tested |= {(kind, key) for kind, key in dynamic if key.startswith("errors.deadletterqueue.")}  # dead_letters.py
    same([], sorted(dynamic - tested), "dynamic keys without a test")
    internal = {(GROUP, "streams.acceptable.recovery.lag"), (GROUP, "streams.task.offset.interval.ms")}  # described only when set
    same([], sorted(tested - dynamic - internal), "tests of keys that are not dynamic")


def start_broker(ctx, name):
    broker = ctx.broker({**CONFIG, "sluice.metrics.listener": f"127.0.0.1:{free_port()}"}, name, start=False)
    broker.config["log.dirs"] = f"{broker.data},{broker.dir / 'more'}"
    broker.ca = certs.Authority(broker.dir / "certificates")
    broker.ca.issue("client")
    broker.tls_port = certs.add_listeners(broker, broker.ca, {"SECURE": {}})["SECURE"]
    broker.config["inter.broker.listener.name"] = "SECURE"  # max.connections spares that listener
    broker.start()
    return broker


def run(ctx):
    if ctx.upstream:
        return
    apis, broker = Apis(ctx.deps / "jars"), start_broker(ctx, "broker")

    def one(kind, key, test, inherited=None, at=broker):
        def body():
            subject = Subject(at, apis, kind, key, {k: v for k, v in PINNED.items() if k != inherited})
            with subject.conn:
                test(subject)

        ctx.results.run(f"dynamic/{({TOPIC: 'topic', BROKER: 'broker', GROUP: 'group'})[kind]}/{key}", body, ctx.logs)

    def together(tests):
        with ThreadPoolExecutor(len(tests)) as pool:
            list(pool.map(lambda arguments: one(*arguments), tests))

    ctx.results.run("dynamic/every-key-has-a-test", lambda: every_key_has_a_test(ctx, broker, apis))
    together([(TOPIC, key, test, key) for key, _, test in TOPIC_KEYS] + [(GROUP, *entry) for entry in GROUP_KEYS.items()])
    for key, test in BROKER_KEYS.items():
        one(BROKER, key, test)
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.alter_config("", dict.fromkeys(BROKER_KEYS.keys() - {"cordoned.log.dirs"}), BROKER), "error of the clean-up")
    together([(BROKER, key, test, inherited) for inherited, key, test in TOPIC_KEYS if key])
    broker.stop()
    for key, test in SLOW_BROKER_KEYS.items() if ctx.long else ():
        own = start_broker(ctx, key)
        one(BROKER, key, test, at=own)
        own.stop()
