"""After a restore from a backup a new producer gets the id of one that kept running. No record is acknowledged and then dropped."""

import contextlib
import shutil
import subprocess
import threading

from lib import batch, wire, writers
from lib.results import check, same

NEW_KEYS, OLD_KEYS = range(1000, 1300), range(1, 201)


@contextlib.contextmanager
def producer(ctx, broker, client):
    """Yields a function that sends one batch for each key, and returns the keys that were acknowledged before the first error."""

    def send(keys):
        for i, key in enumerate(keys):
            print("idempotent", key, file=proc.stdin)
            result = proc.stdout.readline().split()
            check(result, f"{client} has ended or hangs")
            if result[2] != "ok":
                return keys[:i]
        return keys

    command, pipes = writers.command(client, ctx.deps, broker.bootstrap), {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with (ctx.tmp / f"{client}.log").open("a") as log, subprocess.Popen(command, text=True, bufsize=1, stderr=log, **pipes) as proc:
        guard = threading.Timer(300, proc.kill)
        guard.start()
        try:
            yield send
        finally:
            guard.cancel()
            proc.kill()


def restore(ctx, client):
    broker, topic, backup = ctx.broker(name=client), f"{client}.idempotent", ctx.tmp / f"{client}.backup"
    with wire.Connection(broker.host, broker.port) as c:
        same(0, c.create_topic(topic, 1), "error of CreateTopics")
        c.wait_for_leaders(topic, 1)
    broker.stop()
    shutil.copytree(broker.data, backup)
    broker.start()
    with producer(ctx, broker, client) as old, producer(ctx, broker, client) as new:
        same([0], old([0]), "acknowledged before the restore")
        broker.stop()
        shutil.rmtree(broker.data)
        backup.rename(broker.data)
        broker.start()
        same(NEW_KEYS, new(NEW_KEYS), "acknowledged to the new producer")
        acked = old(OLD_KEYS)
    with wire.Connection(broker.host, broker.port) as c:
        stored = [int(r.key) for b, raw in batch.batches(c.fetch(topic, 0, 0).records) for r in batch.decode_records(b, raw)]
    check(stored == [*NEW_KEYS, *acked], f"{len(acked)} records of the old producer acknowledged, {len(stored) - len(NEW_KEYS)} stored")
    same(len(OLD_KEYS) if client == "java" else 0, len(acked), "acknowledged: Java takes a new epoch, and librdkafka fails")
    broker.stop()
    check(ctx.upstream or "the stored batch has other records" in broker.log_path.read_text(), "the broker logged no warning")


def run(ctx):
    for client in ("java", "librdkafka"):
        ctx.results.run(f"repeated_ids/{client}", lambda client=client: restore(ctx, client), ctx.logs)
