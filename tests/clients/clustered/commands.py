"""Commands follow a leader or a coordinator whose broker fails, before they start or while they run."""

import select
import signal
import subprocess

from lib.cluster import BROKER, CONTROLLER, LIMIT, SHORT_SESSION, Cluster
from lib.results import check, same

COMMANDS = {  # with something that each prints
    "consume orders --to end": "first",
    "consume orders -g new -n 1": "first",
    "topic describe orders": "orders",
    "topic size": "orders",
    "topic trim spare --before end --yes": "",
    "copy orders --as spare": "",
    "group list": "billing",
    "group lag": "billing",
    "group describe billing": "billing",
    "group reset billing --to start --yes": "",
    "transaction list": "",
    "transaction hanging": "",
}


def failover(ctx, how):
    c = Cluster(ctx, {"min.insync.replicas": 1})
    c.add(CONTROLLER, config=SHORT_SESSION)
    victim, heir = c.add(BROKER), c.add(BROKER)
    c.start()
    for topic in ("orders", "spare", "__consumer_offsets"):
        c.create(topic, replicas=[victim, heir])
    c.write("orders", b"first")
    c.sluice("consume", "orders", "-g", "billing", "-n", "1")

    def start(words):
        command = [ctx.build / "sluice", *words.split(), "-b", c.bootstrap]
        return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def fault(p, wanted, data=None):
        out, err = p.communicate(data, LIMIT)
        return None if p.returncode == 0 and wanted in out else f"{p.args[1:-2]}: {p.returncode} {out} {err}"

    running = [producer, consumer] = [start("produce orders"), start("consume orders --from 1 -n 2")]
    try:
        print("second", file=producer.stdin, flush=True)
        check(select.select([consumer.stdout], [], [], LIMIT)[0], "the consumer prints nothing")
        victim.proc.send_signal(how)
        running += map(start, COMMANDS)
        faults = [fault(producer, "", "third\n"), *map(fault, running[1:], ("second\nthird\n", *COMMANDS.values()))]
    finally:
        for p in running:
            p.kill()
        victim.kill()
    same([], [f for f in faults if f], "commands that failed")
    same("first\nsecond\nthird\n", c.sluice("consume", "orders", "--to", "end"), "the records")
    c.stop()


def dead_broker(ctx):
    failover(ctx, signal.SIGKILL)


def silent_broker(ctx):
    """As after a power cut, no connection is closed or refused."""
    failover(ctx, signal.SIGSTOP)


CASES = [dead_broker]
LONG = [silent_broker]
