"""The number of shards: its default, the stored result of the disk probe, and a change after a crash."""

import contextlib
import os
import pathlib
import re
import struct

from lib import batch, network, wire
from lib.results import check, same
from lib.tiering import metric
from lib.wait import free_port, wait_until

SMALL = {"sluice.pin.cores": "false", "sluice.journal.file.bytes": 1 << 20, "sluice.journal.files": 3, "message.max.bytes": 60_000}
WIDTH = 100  # partitions in a request


def shards_of(directory):
    return len(list(directory.glob("sluice.journal.d/*.checkpoint")))


def stored_iops(path):
    return int(re.match(r"iops=(\d+)", path.read_text())[1])


def defaults(ctx):
    broker = ctx.broker(SMALL | {"sluice.reactors": 7}, "defaults", start=False)
    result = broker.data / "sluice.iops"

    def restart(settings):
        """Returns the shards, and how many probes there have been."""
        broker.kill()
        broker.config |= settings
        broker.start()
        return shards_of(broker.data), broker.log_path.read_text().count("synced writes a second")

    same((1, 0), restart({}), "shards and probes with seven reactors")
    same((2, 0), restart({"sluice.reactors": 16, "sluice.disk.requests.per.second": 12_000}), "with stated IOPS")
    got = restart({"sluice.disk.requests.per.second": None})
    same((max(1, min(4, stored_iops(result) // 8000 * 2)), 1), got, "after the probe")
    result.write_text(re.sub(r"iops=\d+", "iops=0", result.read_text()))
    same(2, restart({})[1], "probes after one that found a slow disk")
    result.write_text(re.sub(r"iops=\d+", "iops=16000", result.read_text()))
    same((4, 2), restart({}), "with a stored result that is enough")
    result.write_text(re.sub(r"iops=\d+", "iops=32000", result.read_text()))
    same((8, 2), restart({"sluice.reactors": 32}), "with 32 reactors")
    same((4, 2), restart({"log.dirs": f"{broker.data},{broker.dir / 'second'}", "sluice.reactors": 16}), "with two directories on the disk")
    result.write_text(result.read_text().replace("device=", "device=1"))
    same((2, 2), restart({"sluice.disk.requests.per.second": 16_000}), "with two directories, and stated IOPS")
    same(3, restart({"sluice.disk.requests.per.second": None})[1], "probes after a copy to another device")
    broker.stop()


def limits_stay(ctx):
    """A set sluice.pool.bytes allows the coordinators a quarter of it for each reactor, however few have a shard."""
    config = {"sluice.reactors": 7, "sluice.pool.bytes": 4 << 30, "sluice.metrics.listener": f"127.0.0.1:{free_port()}"}
    broker = ctx.broker(SMALL | config, "limits")
    wait_until(lambda: metric(broker, 'sluice_limit_max{limit="transactional_ids_bytes"}') >= 7 << 30, 30, "a limit of 7 GiB")
    broker.stop()


def cores_of(broker, prefix):
    """The name and the allowed cores of each thread whose name begins so."""
    found = []
    for task in pathlib.Path(f"/proc/{broker.pid}/task").iterdir():
        with contextlib.suppress(OSError):  # a worker has ended
            if (name := (task / "comm").read_text().strip()).startswith(prefix):
                found.append((name, os.sched_getaffinity(int(task.name))))
    return found


def pinning(ctx):
    with network.new_namespace():  # the brokers of other tests claim cores too
        pinned_brokers(ctx)


def pinned_brokers(ctx):
    """Two brokers on the same two cores: their storage threads differ, and no ring's worker is confined to its reactor's core."""
    both = set(sorted(os.sched_getaffinity(0))[:2])
    wrapper = ["taskset", "--cpu-list", ",".join(map(str, both))]
    config = SMALL | {"sluice.pin.cores": "true", "sluice.reactors": 2}
    storage = []
    for b in [ctx.broker(config, f"pinned-{i}", wrapper) for i in range(2)]:
        with wire.Connection(b.host, b.port) as c:
            same(0, c.create_topic("t", 16), "error of CreateTopics")
        storage += [cores for _, cores in cores_of(b, "reactor-1")]
        for name, cores in cores_of(b, "iou-wrk-"):
            reactor = name.removeprefix("iou-wrk-")  # a thread id of the host, which a container does not know
            if pathlib.Path(f"/proc/{b.pid}/task/{reactor}").exists():
                check(cores - os.sched_getaffinity(int(reactor)), f"{name} is confined to {cores}")
    same(sorted(both), sorted(core for cores in storage for core in cores), "cores of the storage threads")


def produce_everywhere(c, partitions, offset):
    for first in range(0, partitions, WIDTH):
        body = wire.string(None) + struct.pack(">hii", -1, 60_000, 1) + wire.string("wide") + struct.pack(">i", WIDTH)
        records = batch.encode([value(first, offset)])
        body += b"".join(struct.pack(">ii", p, len(records)) + records for p in range(first, first + WIDTH))
        r = c.call(wire.PRODUCE, 7, body)
        same((1, "wide", WIDTH), (r.num("i"), r.string(), r.num("i")), "head of the response")
        same({(0, offset)}, {tuple(map(r.num, "ihqqq"))[1:3] for _ in range(WIDTH)}, "errors and offsets")


def value(partition, offset):
    return b"%d/%d" % (partition // WIDTH, offset) + bytes(3000)


def verify_everywhere(c, partitions, end):
    for p in range(partitions):
        got = [r.value for head, raw in batch.batches(c.fetch("wide", p, 0).records) for r in batch.decode_records(head, raw)]
        check(got == [value(p, offset) for offset in range(end)], f"partition {p} has other records")


def changed_after_a_crash(ctx):
    """The run with one shard writes more than its journal holds at first, and has a single checkpoint for all partitions."""
    partitions, rounds, most = (10_000, 5, 64) if ctx.long else (200, 6, 8)
    config = SMALL | {"sluice.metrics.listener": f"127.0.0.1:{free_port()}"}
    broker = ctx.broker(config, "crashes", start=False)
    end = 0
    for reactors, shards in ((most, most), (most, 1), (6, 3)):
        broker.config |= {"sluice.reactors": reactors, "sluice.shards": shards}
        if ctx.long:
            broker.config |= {key: SMALL[key] if shards == most else None for key in ("sluice.journal.file.bytes", "sluice.journal.files")}
        broker.start()
        same(shards, shards_of(broker.data), "shards")
        with wire.Connection(broker.host, broker.port, 120) as c:
            if not end:
                same(0, c.create_topic("wide", partitions, timeout_ms=120_000), "error of CreateTopics")
            wait_until(lambda: c.list_offset("wide", partitions - 1, wire.LATEST)[0] == 0, 60, "a leader")
            verify_everywhere(c, partitions if end else 0, end)
            for _ in range(rounds if shards == 1 else 1):
                produce_everywhere(c, partitions, end)
                end += 1
        wait_until(lambda n=shards: n > 1 or metric(broker, "sluice_checkpoints_total"), 60, "a checkpoint")
        broker.kill()


def run(ctx):
    if ctx.upstream:
        return
    ctx.results.run("shards/defaults", lambda: defaults(ctx), ctx.logs)
    ctx.results.run("shards/limits-stay", lambda: limits_stay(ctx), ctx.logs)
    if len(os.sched_getaffinity(0)) < 2:
        ctx.results.skip("shards/pinning", "needs two cores")
    else:
        ctx.results.run("shards/pinning", lambda: pinning(ctx), ctx.logs)
    ctx.results.run("shards/changed-after-a-crash", lambda: changed_after_a_crash(ctx), ctx.logs)
