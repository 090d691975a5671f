"""Several log directories: partitions spread over all of them, survive kills, and stay where they are.

What lies in a directory that is not there has no leader and is not made anew elsewhere; it comes back with the directory.
(A directory that fails under a running broker is in `diskfull`; both brokers in turn are in
`dirs_handover`.)
Where upstream demands that a new directory be formatted, or would make lost partitions anew, the case is for ours alone.
"""

import shutil
import subprocess
import struct

from lib import batch, wire
from lib.broker import BrokerDied
from lib.golden_more import delete_records
from lib.results import Failure, check, same
from lib.wait import wait_until

from cases import restart

TOPIC, LATER = "dirs", "dirs-later"
PARTS = 9
DESCRIBE_LOG_DIRS = 35
STORAGE_ERROR = 56
LOG_DIR_MAX = 1000  # engine/base/path_sizes.h


def use(broker, root, names, **more):
    dirs = [root / n for n in names]
    broker.data = dirs[0]
    broker.config = {**broker.config, "log.dirs": ",".join(map(str, dirs)), **more}
    return dirs


def connect(broker):
    return wire.Connection(broker.host, broker.port, 60)


def places(dirs, topic=TOPIC):
    """partition -> index of the directory where it lies."""
    found = {}
    for i, d in enumerate(dirs):
        for entry in d.iterdir() if d.is_dir() else ():
            name, _, part = entry.name.rpartition("-")
            if name == topic and part.isdigit():
                check(int(part) not in found, f"{entry.name} lies in two directories")
                found[int(part)] = i
    return found


def make(c, topic, partitions):
    same(0, c.create_topic(topic, partitions), "error of CreateTopics")
    c.wait_for_leaders(topic, partitions)


def fill(c, parts, tag, rounds=3):
    for p in parts:
        for i in range(rounds):
            same(0, c.produce(TOPIC, p, batch.encode([f"{tag}-{p}-{i}".encode() * 20])).error, f"error of Produce to {p}")


def read(c, parts):
    return {p: restart.read_all(c, TOPIC, p)[0] for p in parts}


def log_dirs(c):
    """path -> (error, {(topic, partition): size})."""
    r = c.call(DESCRIBE_LOG_DIRS, 1, struct.pack(">i", -1))
    r.num("i")

    def part():
        return r.num("i"), r.num("q"), r.num("q"), r.num("?")

    def topic():
        return r.string(), r.array(part)

    found = r.array(lambda: (r.num("h"), r.string(), r.array(topic)))
    r.done()
    return {path: (error, {(t, p[0]): p[1] for t, ps in topics for p in ps}) for error, path, topics in found}


def described(c, dirs, where, missing=()):
    told = log_dirs(c)
    same(sorted(map(str, dirs)), sorted(told), "directories of DescribeLogDirs")
    for i, d in enumerate(dirs):
        error, parts = told[str(d)]
        same(STORAGE_ERROR if i in missing else 0, error, f"error of {d.name}")
        mine = sorted(p for p, at in where.items() if at == i and i not in missing)
        same(mine, sorted(p for t, p in parts if t == TOPIC), f"partitions of {d.name}")
        check(all(size > 0 for (t, _), size in parts.items() if t == TOPIC), f"empty partitions in {d.name}")


def filled(broker, names=("a", "b", "c"), **more):
    """A broker that was started with its directories, a topic over all of them, and what is in it."""
    dirs = use(broker, broker.dir, names, **more)
    broker.start()
    with connect(broker) as c:
        make(c, TOPIC, PARTS)
        fill(c, range(PARTS), "one")
        where = places(dirs)
        same(list(range(PARTS)), sorted(where), "partitions in the directories")
        counts = [list(where.values()).count(i) for i in range(len(dirs))]
        check(max(counts) - min(counts) <= 1, f"partitions are spread unevenly: {counts}")
        described(c, dirs, where)
        return dirs, where, read(c, range(PARTS))


def spread(broker):
    dirs, where, before = filled(broker)
    for end in (broker.kill, broker.stop):
        end()
        broker.start()
        with connect(broker) as c:
            c.wait_for_leaders(TOPIC, PARTS)
            same(before, read(c, range(PARTS)), "records")
            same(where, places(dirs), "places")
            fill(c, range(PARTS), "more", 2)
            before = read(c, range(PARTS))
            described(c, dirs, where)
    broker.stop()


def leaders(c):
    return {p[1]: p[2] for p in c.metadata([TOPIC]).topics[TOPIC][1]}


def without(c, where, lost, before):
    """What is not in directory `lost` serves; the rest has no leader and refuses."""
    here = [p for p, i in where.items() if i != lost]
    wait_until(lambda: all(leaders(c)[p] == 1 for p in here), 60, "leaders in the other directories")
    same({p: -1 for p in where if p not in here}, {p: n for p, n in leaders(c).items() if p not in here}, "leaders of lost partitions")
    same({p: before[p] for p in here}, read(c, here), "records in the other directories")
    fill(c, here, "meanwhile", 2)
    for p in where:
        if p not in here:
            same(STORAGE_ERROR, c.produce(TOPIC, p, batch.encode([b"no"])).error, "error of a produce to a lost partition")
    return {**before, **read(c, here)}


def unreadable(broker):
    """A file lies where the directory was: the others serve. Then it is back."""
    dirs, where, before = filled(broker)
    broker.kill()
    dirs[2].rename(broker.dir / "aside")
    dirs[2].write_text("not a directory")
    broker.start()
    with connect(broker) as c:
        before = without(c, where, 2, before)
        described(c, dirs, where, missing=(2,))
        make(c, LATER, 4)
        same({0, 1}, set(places(dirs, LATER).values()), "places of a topic made meanwhile")
    broker.stop()
    dirs[2].unlink()
    (broker.dir / "aside").rename(dirs[2])
    back(broker, dirs, where, before)


def back(broker, dirs, where, before):
    broker.start()
    with connect(broker) as c:
        c.wait_for_leaders(TOPIC, PARTS)
        same(before, read(c, range(PARTS)), "records when the directory is back")
        same(where, places(dirs), "places when the directory is back")
        fill(c, range(PARTS), "back", 2)
    broker.stop()


def removed(broker):
    """A directory is taken out of log.dirs, and put back; a new one is formatted and gets what is made next."""
    dirs, where, before = filled(broker)
    broker.stop()
    use(broker, broker.dir, ("a", "b"))
    broker.start()
    with connect(broker) as c:
        before = without(c, where, 2, before)
        same({p: i for p, i in where.items() if i != 2}, places(dirs[:2]), "nothing is made anew elsewhere")
    broker.stop()
    dirs = use(broker, broker.dir, ("a", "b", "c", "d"))
    back(broker, dirs, where, before)
    broker.start()
    with connect(broker) as c:
        make(c, LATER, 3)
        same({3}, set(places(dirs, LATER).values()), "places of a topic made after a directory was added")
    broker.stop()


def refuses(broker, words):
    try:
        broker.start()
    except BrokerDied:
        check(words in broker.log_tail(5), f"the start does not say: {words}\n{broker.log_tail(5)}")
    else:
        raise Failure(f"the start is not refused: {words}")
    broker.kill()


def offline_tools(ctx, broker):
    """`sluice log check` looks into each directory, after a kill and after a clean stop."""
    dirs, _, _ = filled(broker)
    for end in (broker.kill, broker.stop):
        end()
        done = subprocess.run(
            [str(ctx.build / "sluice"), "log", "check", *map(str, dirs)], capture_output=True, text=True, check=False, timeout=120
        )
        same(0, done.returncode, f"exit status of log check; {done.stdout}{done.stderr}")
        same(3, done.stdout.count("0 problems"), f"directories that were checked; {done.stdout}")
        broker.start()
    broker.stop()


def refused(broker):
    dirs, _, _ = filled(broker)
    broker.stop()
    mine = (dirs[1] / "meta.properties").read_text()
    for other, words in (
        ((dirs[2] / "meta.properties").read_text(), "directory.id"),
        (mine.replace("cluster.id=", "cluster.id=x"), "cluster.id"),
        (mine.replace("node.id=1", "node.id=7"), "node.id"),
    ):
        (dirs[1] / "meta.properties").write_text(other)
        refuses(broker, words)
    (dirs[1] / "meta.properties").write_text(mine)
    place = places(dirs)[0]
    shutil.copytree(dirs[place] / f"{TOPIC}-0", dirs[(place + 1) % 3] / f"{TOPIC}-0")
    refuses(broker, f"{TOPIC}-0")
    shutil.rmtree(dirs[(place + 1) % 3] / f"{TOPIC}-0")
    broker.start()
    with connect(broker) as c:
        c.wait_for_leaders(TOPIC, PARTS)
        fill(c, [0], "journalled")
    broker.kill()
    (dirs[place] / f"{TOPIC}-0").rename(dirs[(place + 1) % 3] / f"{TOPIC}-0")
    refuses(broker, "journal")
    (dirs[(place + 1) % 3] / f"{TOPIC}-0").rename(dirs[place] / f"{TOPIC}-0")
    broker.start()
    broker.stop()


def displaced(ctx, broker):
    """A partition is copied or moved by hand, and a start lacks the directory with the real log."""
    dirs, where, _ = filled(broker)
    copied, moved = [p for p, place in where.items() if place == 1][:2]

    def offline_with(names):
        use(broker, broker.dir, names)
        broker.start()
        with connect(broker) as c:
            found = sorted(p for p, leader in leaders(c).items() if leader < 0 and p in (copied, moved))
        broker.stop()
        return found

    broker.stop()
    shutil.copytree(dirs[1] / f"{TOPIC}-{copied}", dirs[2] / f"{TOPIC}-{copied}")
    (dirs[1] / f"{TOPIC}-{moved}").rename(dirs[2] / f"{TOPIC}-{moved}")
    same([moved], offline_with("ab"), "offline without the target")
    same([copied], offline_with("ac"), "offline without the source")
    subprocess.run([ctx.build / "sluice", "log", "give-up", dirs[0], f"{TOPIC}-{copied}"], check=True, stdout=subprocess.DEVNULL)
    same([], offline_with("ac"), "offline after the source was given up")
    (identity := dirs[2] / f"{TOPIC}-{moved}/partition.metadata").write_text("")
    refuses(broker, f"{identity} is missing or damaged")


def apart(broker):
    """The metadata log has a directory of its own, without partitions."""
    meta = broker.dir / "meta"
    dirs, where, before = filled(broker, ("a", "b"), **{"metadata.log.dir": str(meta)})
    check((meta / "__cluster_metadata-0").is_dir() and not any(p.name.startswith(TOPIC) for p in meta.iterdir()), "the metadata's directory")
    for end in (broker.kill, broker.stop):
        end()
        back(broker, dirs, where, before)
        broker.start()
        with connect(broker) as c:
            c.wait_for_leaders(TOPIC, PARTS)
            before = read(c, range(PARTS))
    broker.stop()


def linked(broker):
    """A partition's directory is a link to one on another disk: used, kept over kills and stops, emptied with its topic."""
    (data,) = use(broker, broker.dir, ("one",))
    broker.start()
    with connect(broker) as c:
        make(c, TOPIC, 2)
        fill(c, range(2), "one")
        before = read(c, range(2))
    broker.stop()
    place, elsewhere = data / f"{TOPIC}-1", broker.dir / "elsewhere"
    place.rename(elsewhere)
    place.symlink_to(elsewhere)
    for end in (broker.kill, broker.stop):
        broker.start()
        with connect(broker) as c:
            c.wait_for_leaders(TOPIC, 2)
            same(before, read(c, range(2)), "records")
            fill(c, range(2), "more", 2)
            before = read(c, range(2))
        end()
        check(place.is_symlink(), "the link is gone")
    elsewhere.rename(broker.dir / "not-mounted")
    refuses(broker, "leads nowhere")
    (broker.dir / "not-mounted").rename(elsewhere)
    broker.config["log.segment.delete.delay.ms"] = "0"
    broker.start()
    with connect(broker) as c:
        c.wait_for_leaders(TOPIC, 2)
        same(before, read(c, range(2)), "records")
        same(0, c.delete_topic(TOPIC), "error of DeleteTopics")
        wait_until(lambda: not list(data.glob(f"{TOPIC}-*")) and not list(elsewhere.iterdir()), 60, "the files to go")
    broker.stop()


def moved_by_hand(broker):
    """Deleted records stay deleted, although the log start offset is stored in the directory that the partition has left."""
    dirs = use(broker, broker.dir, ("one", "two", "three"), **{"metadata.log.dir": str(broker.dir / "meta")})
    broker.start()
    with connect(broker) as c:
        same(0, c.create_topic(TOPIC, 1, {"internal.segment.bytes": 1024}), "error of CreateTopics")
        c.wait_for_leaders(TOPIC, 1)
        fill(c, [0], "one", 15)  # the second start lies in a later segment, and the earlier ones await their deletion
    for start, missed, ends in ((2, False, [broker.kill, broker.stop]), (13, True, [broker.stop])):
        with connect(broker) as c:
            delete_records(c, TOPIC, start)
        broker.stop()
        if not missed:  # a start that fails after recovery, as on a full disk, is a reason for such a move
            wrapper, broker.wrapper = broker.wrapper, ["prlimit", "--fsize=100000", "env", "--ignore-signal=XFSZ", *broker.wrapper]
            refuses(broker, "File too large")
            broker.wrapper = wrapper
        at = places(dirs)[0]
        (dirs[at] / f"{TOPIC}-0").rename(dirs[at - 1] / f"{TOPIC}-0")
        if missed:  # this run rewrites the old directory's file
            use(broker, broker.dir, [d.name for d in dirs if d != dirs[at - 1]])
            broker.start()
            broker.stop()
            use(broker, broker.dir, [d.name for d in dirs])
        broker.start()
        for end in ends:
            end()
            broker.start()
            with connect(broker) as c:
                c.wait_for_leaders(TOPIC, 1)
                same([start, 15], [c.list_offset(TOPIC, 0, which)[2] for which in (-2, -1)], "the first and the next offset")
    broker.stop()


def original_put_back(broker):
    """A copy that lacked its first segment has served for a while. Its start offset must not cost the original any record."""
    dirs = use(broker, broker.dir, ("one", "two"))
    broker.start()
    with connect(broker) as c:
        same(0, c.create_topic(TOPIC, 1, {"internal.segment.bytes": 1024}), "error of CreateTopics")
        c.wait_for_leaders(TOPIC, 1)
        fill(c, [0], "one", 15)
    broker.stop()
    at = places(dirs)[0]
    home, copy, kept = dirs[at] / f"{TOPIC}-0", dirs[at - 1] / f"{TOPIC}-0", broker.dir / "kept"
    shutil.copytree(home, copy, ignore=shutil.ignore_patterns(f"{0:020}.*"))
    home.rename(kept)
    broker.start()
    broker.stop()
    shutil.rmtree(copy)
    kept.rename(home)
    broker.start()
    with connect(broker) as c:
        c.wait_for_leaders(TOPIC, 1)
        same(0, c.list_offset(TOPIC, 0, -2)[2], "the first offset")
    broker.stop()


def longest(broker):
    """The longest log directory holds the longest topic through rolls, restarts and a deletion. A longer one is refused."""
    parent, topic = broker.dir, "t" * 249
    while len(bytes(parent)) < LOG_DIR_MAX - 250:
        parent /= "d" * 200
    parent.mkdir(parents=True)
    name = "e" * (LOG_DIR_MAX - len(bytes(parent)) - 1)
    use(broker, parent, [name + "e"], **{"log.segment.delete.delay.ms": "0"})
    refuses(broker, f"a path of 1 to {LOG_DIR_MAX} bytes is needed; use a shorter symbolic link")
    (data,) = use(broker, parent, [name])
    broker.start()
    with connect(broker) as c:
        same(0, c.create_topic(topic, 1, {"segment.bytes": 1000}), "error of CreateTopics")
        c.wait_for_leaders(topic, 1)
        for i in range(3):
            same(0, c.produce(topic, 0, batch.encode([bytes([i]) * 600])).error, "error of Produce")
        before = restart.read_all(c, topic, 0)[0]
    for end in (broker.kill, broker.stop):
        end()
        broker.start()
        with connect(broker) as c:
            c.wait_for_leaders(topic, 1)
            check(before == restart.read_all(c, topic, 0)[0], f"the records differ after {end.__name__}")
    files = {f.name for f in (data / f"{topic}-0").iterdir()}
    wanted = {f"{base:020}.{kind}" for base in range(3) for kind in ("log", "index", "timeindex")} | {"partition.metadata"}
    same(set(), wanted - files, "missing files")
    with connect(broker) as c:
        same(0, c.delete_topic(topic), "error of DeleteTopics")
        wait_until(lambda: not list(data.glob("ttt*")), 60, "the files to go")
    broker.stop()


def run(ctx):
    config = {} if ctx.long else {"sluice.journal.file.bytes": 2 << 20}  # each directory gets several, written in full
    if ctx.long and not ctx.upstream:
        broker = ctx.broker(config, name="offline_tools", start=False)
        ctx.results.run("dirs/offline_tools", lambda: offline_tools(ctx, broker), ctx.logs)
    if not ctx.upstream:
        broker = ctx.broker(config, name="displaced", start=False)
        ctx.results.run("dirs/displaced", lambda: displaced(ctx, broker), ctx.logs)
        broker.kill()
    ours = [spread, unreadable, refused, linked, moved_by_hand, original_put_back, longest, *[removed, apart] * ctx.long]
    for test in [spread, apart] if ctx.upstream else ours:
        broker = ctx.broker(config, name=test.__name__, start=False)
        ctx.results.run(f"dirs/{test.__name__}", lambda t=test, b=broker: t(b), ctx.logs)
        broker.kill()
