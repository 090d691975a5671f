"""`sluice mirror` after a promotion: late writes and the way back, between two Sluice brokers."""

import collections
import contextlib
import json
import queue
import random
import shutil
import socket
import struct
import subprocess
import threading

from lib import wire
from lib.mirror import BROKER, LIMIT, TARGET, Mirror, commit, committed, connect, create, offsets, send
from lib.results import check, same
from lib.wait import free_port, wait_until

AT_ONCE = ("--quiet-period", "0s", "--wait", "5s")


def transfer(m, command, *topics):
    """The number of records that were copied, and the warnings."""
    out, said = m.sluice("mirror", command, m.file, *topics, *AT_ONCE, "--json")
    return sum(json.loads(line).get("records", 0) for line in out.splitlines()), said


def refusal(m, command, *topics):
    return m.sluice("mirror", command, m.file, *topics, "--quiet-period", "0s", "--wait", "0s", status=1)[1]


@contextlib.contextmanager
def running(m, command, *args):
    """A command that is killed at the end."""
    line = [m.ctx.build / "sluice", "mirror", command, m.file, *args, *m.args]
    with subprocess.Popen(line, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, env=m.env) as p:
        try:
            yield p
        finally:
            p.kill()


def values(m, broker, topic):
    return m.sluice("consume", topic, "--to", "end", "-f", "%v\\n", at=broker)[0].split()


def mirrored(m, *topics, configs=None):
    """Each has the records a and b."""
    for topic in topics:
        create(m.source, topic, 1, configs)
        send(m.source, topic, [b"a", b"b"])
    m.start()
    m.until_copied(dict.fromkeys(topics, 1))


# ---- under load --------------------------------------------------------------------------------------------------------------
def contents(records, partition):
    return [json.dumps(r | {"o": None}) for r in records if r["p"] == partition]


def round_trip(m, rounds, seed):
    """Transactions and groups run in one cluster after the other. Each round kills a failback. Partition 0 also gets late writes."""
    rnd, topic = random.Random(seed), {"topic": "txn", "partitions": 3}
    paces = {"idle": 1, "slow": 40, "quick": None}
    seen = {group: [] for group in (*paces, "new", "midway")}

    def consume(broker, groups):
        for group, most in groups.items():
            seen[group] += m.driver.call("read", bootstrap=broker.bootstrap, topics={"txn": 3}, group=group, most=most)["records"]["txn"]

    def grows(broker, by):
        goal = sum(offsets(broker, "txn", 3)) + by
        wait_until(lambda: sum(offsets(broker, "txn", 3)) >= goal, LIMIT, "more records", step=0.005, max_step=0.02)

    create(m.source, "txn", 3)
    m.driver.call("start", bootstrap=m.source.bootstrap, seed=seed, **topic)
    m.start()
    for _ in range(rounds):
        grows(m.source, 50)
        consume(m.source, paces)
    m.driver.call("stop", timeout=400)
    m.promote()
    m.stop()
    m.driver.call("start", bootstrap=m.target.bootstrap, seed=seed + 1, **topic)
    for i in range(rounds):
        send(m.source, "txn", [b"late %d" % i])
        same(1, transfer(m, "fetch-late")[0], "late writes that were fetched")
        with running(m, "failback"):
            grows(m.source, rnd.randrange(1, 60))
        consume(m.target, paces | {"new": 70})
    consume(m.target, {"midway": None})
    grows(m.target, 50)
    m.driver.call("stop", timeout=400)
    consume(m.target, {"quick": None})
    transfer(m, "failback")
    same((0, 0), (transfer(m, "failback")[0], transfer(m, "fetch-late")[0]), "records of repeated commands")
    consume(m.source, dict.fromkeys(seen))
    want = m.read(m.target, {"txn": 3})["txn"]
    for reader, got in (seen | {"the source": m.read(m.source, {"txn": 3})["txn"]}).items():
        for p in (1, 2):
            same(contents(want, p), contents(got, p), f"partition {p} for {reader}")
        all_of, its = collections.Counter(contents(want, 0)), collections.Counter(contents(got, 0))
        same({}, dict(all_of - its), f"records that {reader} lacks")
        if reader in ("the source", "quick"):
            same({}, dict(its - all_of), f"records that {reader} has twice")
    return len(want)


def under_load(m):
    round_trip(m, 2, 1)


# ---- single cases ------------------------------------------------------------------------------------------------------------
def late_writes(m):
    mirrored(m, "orders")
    commit(m.source, "stayed", "orders", 1)
    commit(m.source, "went-on", "orders", 1)
    m.sluice("mirror", "move", m.file, "went-on")
    commit(m.source, "went-on", "orders", 2)  # the copier saves this, as it does for `stayed` if it sees the promotion late
    m.until(lambda: "outdated" in m.sluice("mirror", "status", "--groups", status=None)[0], "the saved offset")
    check("is not promoted" in refusal(m, "failback"), "no word about a topic that is not promoted")
    m.promote("orders")
    commit(m.source, "stayed", "orders", 2)
    send(m.target, "orders", [b"c"])
    send(m.source, "orders", [b"late1", b"late2"])
    check("fetch-late" in m.until_problem("orders", "late_writes"), "no remedy for late writes")
    same(2, transfer(m, "fetch-late", "orders")[0], "records that were fetched")
    m.until_problem("orders", None)
    send(m.target, "orders", [b"d", b"e"])
    same("a b c late1 late2 d e".split(), values(m, m.target, "orders"), "the target's records")
    for at in range(8):
        commit(m.target, f"at{at}", "orders", at)
    check("mirror failback" in m.sluice("copy", "orders", "--to", m.source.bootstrap, status=1)[1], "copy names only --append")
    check("matches odrers" in refusal(m, "failback", "orders", "odrers"), "a mistyped pattern passes")
    copied, said = transfer(m, "failback", "orders")
    same((3, "a b late1 late2 c d e".split()), (copied, values(m, m.source, "orders")), "the source's records")
    same([0, 1, 2, 2, 3, 5, 6, 7], [committed(m.source, f"at{at}", "orders")[0] for at in range(8)], "the groups' offsets")
    same([2, 2], [committed(m.source, g, "orders")[0] for g in ("stayed", "went-on")], "offsets of groups that run at the source")
    same([3, 4], [at for at in range(8) if f"at{at} may read" in said], "groups that are said to read records again")
    commit(m.source, "at1", "orders", 6)
    commit(m.target, "at6", "orders", 1)
    send(m.source, "orders", [b"unfetched"])
    commit(m.target, "at7", "orders", send(m.target, "orders", [b"f"]) + 1)
    check("from offset 6 to 1" in transfer(m, "failback", "orders")[1], "a rewind is not printed")
    same([2, 6, 1, 7], [committed(m.source, g, "orders")[0] for g in ("stayed", "at1", "at6", "at7")], "offsets after a second failback")
    m.until(lambda: "has 1 offsets" in (m.status("orders")["message"] or ""), "a count of late writes without what was copied back")
    m.stop()


def limits(m):
    """Batches that the source finds too large, a new partition, an open transaction, and records that are gone."""
    mirrored(m, "small", configs={"max.message.bytes": 1000})
    m.promote("small")
    m.stop()
    send(m.target, "small", [b"gone", b"kept"])
    m.sluice("topic", "trim", "small", "--before", 3, "-y")
    m.sluice("topic", "alter", "small", "-p", 2, "max.message.bytes=100000")
    with connect(m.target) as c:
        c.wait_for_leaders("small", 2)
    send(m.target, "small", [b"%0100d" % i for i in range(30)] + [b"x" * 2000], 1)
    said = m.sluice("mirror", "failback", m.file, "small", *AT_ONCE, status=1)[1]
    for text in ("raise its max.message.bytes", "deleted offsets 2 to 2", "now has 2 partitions"):
        check(text in said, f"the failback does not say '{text}': {said}")
    m.sluice("topic", "alter", "small", "max.message.bytes=100000", at=m.source)
    m.driver.call("leave_open", bootstrap=m.target.bootstrap, topic="small")
    check("open transaction" in refusal(m, "failback", "small"), "an open transaction is not named")
    m.driver.call("abort")
    transfer(m, "failback", "small")
    same([3, 31], offsets(m.source, "small", 2), "the source's ends")


def after_a_failover(m):
    """The source comes back with records that were never copied, and in two topics without some that were."""
    topics = ("ahead", "shorter", "rewritten")
    mirrored(m, *topics)
    m.source.stop()
    shutil.copytree(m.source.data, m.source.dir / "backup")
    m.source.start()
    for topic in topics[1:]:
        send(m.source, topic, [b"lost"])
    m.until_copied(dict.fromkeys(topics, 1))
    m.stop()
    m.source.stop()
    m.promote(*topics, "--force", "-y")
    shutil.rmtree(m.source.data)
    (m.source.dir / "backup").rename(m.source.data)
    m.source.start()
    for topic in ("ahead", "rewritten"):
        send(m.source, topic, [b"uncopied"])
    check("truncated" in refusal(m, "failback", "shorter"), "a truncated source passes")
    check("other records" in refusal(m, "fetch-late", "rewritten"), "a rewritten source passes")
    first = send(m.target, "ahead", [b"c", b"d"])
    for group in ("has-read-it", "has-not"):
        commit(m.target, group, "ahead", first + 1)
    commit(m.source, "has-read-it", "ahead", 3)
    same((2, 1), (transfer(m, "failback", "ahead")[0], transfer(m, "fetch-late", "ahead")[0]), "records in each direction")
    same([4, 2], [committed(m.source, group, "ahead")[0] for group in ("has-read-it", "has-not")], "the groups' offsets")
    same(["a b uncopied c d", "a b c d uncopied"], [" ".join(values(m, b, "ahead")) for b in (m.source, m.target)], "records")


class Trap:
    """Passes connections on to a port of the test's broker. While it is armed, it keeps the next Produce for the test."""

    def __init__(self):
        self.port, self.inner, self.armed, self.caught = free_port(), free_port(), False, queue.Queue()
        self.listener = socket.create_server(("127.0.0.1", self.port))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while near := self.listener.accept()[0]:
                far = socket.create_connection(("127.0.0.1", self.inner))
                for ends in ((near, far, True), (far, near, False)):
                    threading.Thread(target=self.copy, args=ends, daemon=True).start()

    def copy(self, source, target, requests):
        with contextlib.suppress(OSError):
            while len(frame := source.recv(4, socket.MSG_WAITALL)) == 4:
                frame += source.recv(struct.unpack(">i", frame)[0], socket.MSG_WAITALL)
                if requests and self.armed and frame[4:6] == struct.pack(">h", wire.PRODUCE):
                    self.armed = False
                    self.caught.put((frame, target))
                else:
                    target.sendall(frame)
            target.shutdown(socket.SHUT_WR)

    def deliver(self, frame):
        with socket.create_connection(("127.0.0.1", self.inner), LIMIT) as s:
            s.sendall(frame)
            check(s.recv(1), "no response to the request that was held")

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


def trapped_source(ctx, trap, config=None):
    source = ctx.broker(name="source", start=False)
    listeners = f"PLAINTEXT://{source.bootstrap},TRAP://127.0.0.1:"
    source.config = BROKER | {"listeners": f"{listeners}{trap.inner}", "advertised.listeners": f"{listeners}{trap.port}",
                              "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,TRAP:PLAINTEXT"} | (config or {})
    source.start()
    return source


def interrupted(m, trap):
    """A killed command's request is lost, is stored, or arrives after the next command. Then one is overtaken by another."""
    mirrored(m, "killed")
    m.promote("killed")
    m.stop()
    m.configure({"bootstrap.servers": f"127.0.0.1:{trap.port}"})
    fates = ["lost", "stored", "delayed", "overtaken"]
    for fate in fates:
        send(m.target, "killed", [fate.encode()])
        trap.armed = True
        with running(m, "failback", "killed", *AT_ONCE) as first:
            wait_until(lambda first=first: trap.caught.qsize() or first.poll() is not None, LIMIT, "a Produce")
            frame, connection = trap.caught.get_nowait()
            if fate == "overtaken":
                transfer(m, "failback", "killed")
                connection.sendall(frame)
                check("another fetch-late or failback" in first.communicate(timeout=LIMIT)[1], "two commands go on at once")
        if fate == "stored":
            trap.deliver(frame)
            same(0, transfer(m, "fetch-late", "killed")[0], "records that came back")
        transfer(m, "failback", "killed")
        if fate == "delayed":
            trap.deliver(frame)
    same([["a", "b", *fates]] * 2, [values(m, b, "killed") for b in (m.source, m.target)], "records")


def run(ctx):
    if ctx.upstream:
        return
    with contextlib.closing(Trap()) as trap:
        source, target = trapped_source(ctx, trap), ctx.broker(TARGET, "target")

        def with_mirror(test, topics, *args):
            with Mirror(ctx, source, target, {"topics": topics}) as m:
                test(m, *args)

        for case in ((under_load, "txn"), (late_writes, "orders"), (limits, "small"), (interrupted, "killed", trap),
                     (after_a_failover, "ahead,shorter,rewritten")):
            ctx.results.run(f"mirror_back/{case[0].__name__}", lambda case=case: with_mirror(*case), ctx.logs)
