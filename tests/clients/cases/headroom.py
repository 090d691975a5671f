"""Each broker's busiest thread and its disk's share, in the metrics and in `sluice top`; and the records in a client's batches.
tests/unit/io/test_disk.c checks the share's value, and console_pages.py the console."""

import re

from cases.incident import Patient, after, on_terminal
from lib import batch, wire
from lib.console import fetch
from lib.results import check, same
from lib.wait import free_port, wait_until

DISK = ("disk_percent", "disk_limit", "disk_limit_per_second", "disk_limit_source")
LOW_IOPS, HIGH_BYTES = 20, 10**12


def start(ctx, name, config):
    address = f"127.0.0.1:{free_port()}"
    broker = ctx.broker({"sluice.metrics.listener": address, **config}, name=name)

    def samples():
        return dict(re.findall(r"(?m)^sluice_disk_limit_(\S+) (\d+)$", fetch(f"http://{address}/metrics")[1]))

    return broker, Patient(ctx, broker.bootstrap), samples


def unknown(cli, samples):
    """Nothing was written, so no limit can have been measured."""
    (row,) = cli.rows("top", "--by", "broker")
    same([None] * 4, [row[key] for key in DISK], "the disk in JSON")
    check(0 <= row["thread_percent"] <= 100 and row["thread_role"], f"the thread: {row}")
    same({}, samples(), "samples of an unknown limit")
    check(cli.text("top", "--by", "broker").endswith("\t-\t-\t-\t-\n"), "the disk in a pipe")
    for args in (["--by", "broker"], ["-i100ms"]):
        shown = on_terminal(cli, "top", "-n1", *args)
        check(re.search(r"\d % .* unknown +unknown\n.*sluice.disk.bytes.per.second", shown), shown)
    for args in (["--sort", "in"], ["orders"]):
        check("takes neither" in cli.error("top", "--by", "broker", *args, status=2), f"--by broker ignores {args}")


def batches(cli, broker):
    """One client writes batches of 2 and 3 records to one topic, and of 10 to another. Its rejected batch does not count."""
    names = []

    def send():
        names.append(name := f"batches-{len(names)}")
        cli.run("topic", "create", f"{name}-a", f"{name}-b", "-c", "max.message.bytes=2000")
        with wire.Connection(broker.host, broker.port, 60, name) as c, wire.Connection(broker.host, broker.port, 60, "reader") as reader:
            for topic, count, size, error in (("a", 2, 1, 0), ("b", 10, 1, 0), ("a", 3, 1, 0), ("a", 500, 100, 10)):
                c.wait_for_leaders(f"{name}-{topic}", 1)
                same(error, c.produce(f"{name}-{topic}", 0, batch.encode([bytes(size)] * count)).error, "error of Produce")
            reader.fetch(f"{name}-a", 0, 0)

    def sizes(*args):
        return {r["client"]: r["records_per_batch"] for r in cli.rows("top", "--by", "client", *args)}.items()

    after(send, lambda: sizes() >= {(names[-1], 5), ("reader", None)} and sizes(f"{names[-1]}-a") >= {(names[-1], 2.5), ("reader", None)})
    after(send, lambda: re.search(rf"(?s)RECORDS/BATCH\n.*{names[-1]} [^\n]* 5\n", on_terminal(cli, "top", "--by=client", "-n1")))


def stated(ctx):
    """Two directories share one disk, whose limits count once. Any machine uses some of the one, and none of the other."""
    dirs = ",".join(str(ctx.tmp / name) for name in ("one", "two"))
    config = {"log.dirs": dirs, "sluice.disk.bytes.per.second": HIGH_BYTES, "sluice.disk.requests.per.second": LOW_IOPS}
    broker, cli, samples = start(ctx, "stated", config | {"sluice.reactors": 2, "sluice.shards": 1})
    idle = wait_until(lambda: len(found := samples()) == 4 and found, 60, "the limits of an idle broker")
    same((HIGH_BYTES, LOW_IOPS), (int(idle["bytes_per_second"]), int(idle["requests_per_second"])), "the limits")
    with wire.Connection(broker.host, broker.port, 60) as c:
        same(0, c.create_topic("t", 1), "error of CreateTopics")
        c.wait_for_leaders("t", 1)

        def busy():
            for _ in range(200):
                same(0, c.produce("t", 0, batch.encode([bytes(100)])).error, "error of Produce")
            (row,) = cli.rows("top", "--by", "broker")
            return row["thread_percent"] and row["disk_percent"] and int(samples()['used_percent{limit="iops"}']) and row

        row = wait_until(busy, 60, "a busy thread and a used disk")
    same(["iops", LOW_IOPS, "stated"], [row[key] for key in DISK[1:]], "the nearer limit")
    same("0", samples()['used_percent{limit="throughput"}'], "the share of the other limit")
    check(re.search(r"\d % +(20 IOPS|931.3 GiB/s), stated\n$", shown := on_terminal(cli, "top", "--by=broker", "-n1")), shown)
    broker.stop()


def run(ctx):
    if ctx.upstream:
        return
    broker, cli, samples = start(ctx, "plain", {})
    ctx.results.run("headroom/unknown", lambda: unknown(cli, samples), ctx.logs)
    ctx.results.run("headroom/batches", lambda: batches(cli, broker), ctx.logs)
    broker.stop()
    ctx.results.run("headroom/stated", lambda: stated(ctx), ctx.logs)
