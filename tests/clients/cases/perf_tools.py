"""Our perf tests show a stall as Kafka's do. With --long, Kafka's own have to pass the same checks."""

import contextlib
import itertools
import re
import subprocess
import threading
import time

from lib import drivers, wire
from lib.relay import Relay
from lib.results import check, same
from lib.wait import ever_longer, free_port

from cases.bench_loads import CONFIG, stored
from cases.tool_outputs import Pair

END_TXN = 26
NUMBERS = itertools.count()
# The options for 1,000 records, and the percentiles that show a stall: those of the records that fit into the buffer.
STALLS = {
    "fixed-rate": ("--throughput 10000", {50, 95, 99}),
    "full-rate": ("--throughput -1", {50, 95, 99}),
    "small-buffer": ("--throughput 10000 --command-property buffer.memory=300000", {95, 99}),
    "tiny-buffer": ("--throughput -1 --command-property buffer.memory=32768", {99}),
    "transaction": ("--throughput 10000 --transaction-duration-ms 60000", {50, 95, 99}),
}


class Tools:
    def __init__(self, pair, relay):
        self.pair, self.relay = pair, relay

    def topic(self, partitions):
        name = f"perf{next(NUMBERS)}"
        with wire.Connection(self.pair.broker.host, self.pair.broker.port) as c:
            same(0, c.create_topic(name, partitions), "error of CreateTopics")
            c.wait_for_leaders(name, partitions)
        return name

    def run(self, kind, words, seconds=0):
        """The summary of a run whose first produce or fetch is held up."""
        first, held = threading.Lock(), wire.PRODUCE if kind == "producer" else wire.FETCH
        self.relay.before = lambda api: api == held and first.acquire(blocking=False) and time.sleep(seconds)
        lines = self.pair.run(self.pair.java is not None, f"{kind}-perf-test", words)
        same("status 0", lines[0], "\n".join(lines))
        return lines[-1]


def producer_stall(tools, words, want):
    for seconds in ever_longer(0.5, f"the stall in exactly the percentiles {want}"):
        line = tools.run("producer", f"--topic {tools.topic(1)} --num-records 1000 --record-size 1000 {words}", seconds)
        check(line.startswith("1000 records sent"), line)
        if want == {int(p) for ms, p in re.findall(r"(\d+) ms (\d+)th", line) if int(ms) > seconds * 500}:
            return


def batches(tools):
    """Behind a stall, batches of keyed records fill up. Only five requests leave before it, and one after the last record."""
    keyed = "--key-distribution range --record-key-range 1000 --command-property linger.ms=30000"
    for seconds in ever_longer(0.25, "full batches"):
        topic = tools.topic(4)
        tools.run("producer", f"--topic {topic} --num-records 1000 --record-size 1000 --throughput -1 {keyed}", seconds)
        counts = [head.count for _, head, _ in stored(tools.pair.broker, topic)]
        same((1000, 16), (sum(counts), max(counts)), "records, and those of the largest batch")
        if sum(n < 16 for n in counts) <= 6 * 4:
            return


def slow_transaction(tools):
    """A buffer that drains slowly is committed in parts, or its transaction would time out."""
    topic, apis = tools.topic(1), []
    tools.relay.before = lambda api: apis.append(api) or (api == wire.PRODUCE and time.sleep(1))
    words = f"--topic {topic} --num-records 13 --record-size 10000 --throughput -1 --transactional-id slow"
    same("status 0", tools.pair.run(False, "producer-perf-test", words)[0], "the result")
    same(13, sum(head.count for _, head, _ in stored(tools.pair.broker, topic)), "records")
    check(apis.count(END_TXN) > 1 and apis[-1] == END_TXN, f"requests: {apis}")


def buffer_above_memory(tools):
    """While the first request is held up, the process is offered more records than its address space holds."""
    program = tools.pair.ctx.unsanitized("sluice")
    for seconds in ever_longer(1, "a full buffer"):
        topic, first = tools.topic(1), threading.Lock()
        tools.relay.before = lambda api, f=first, s=seconds: api == wire.PRODUCE and f.acquire(blocking=False) and time.sleep(s)
        words = f"--topic {topic} --num-records 2000 --record-size 100000 --throughput -1 --command-property buffer.memory={8 << 30}"
        done = subprocess.run(["bash", "-c", 'ulimit -d 150000 && exec -a kafka-producer-perf-test "$@"', "-", program, *words.split(),
                               "--bootstrap-server", tools.pair.broker.bootstrap], capture_output=True, text=True, timeout=240, check=False)
        check(not done.returncode and "2000 records sent" in done.stdout, done.stdout + done.stderr)
        if f"buffer.memory={8 << 30}: the buffer is full" in done.stderr:
            return


def consumer_stall(tools):
    topic = tools.topic(2)
    tools.run("producer", f"--topic {topic} --num-records 1024 --record-size 1024 --throughput -1")
    fields = tools.run("consumer", f"--topic {topic} --num-records 1024 --timeout 60000", 0.5).split(", ")
    same(("1.0000", "1024"), (fields[2], fields[4]), "MB and records")
    check(int(fields[7]) >= 499 and float(fields[3]) <= float(fields[8]) <= 2.01, f"the stall is not in the time of fetching: {fields}")


def run_all(ctx, tools, whose):
    for name, stall in STALLS.items():
        ctx.results.run(f"perf_tools/{whose}-stall-{name}", lambda s=stall: producer_stall(tools, *s))
    ctx.results.run(f"perf_tools/{whose}-batches", lambda: batches(tools))
    ctx.results.run(f"perf_tools/{whose}-consumer-stall", lambda: consumer_stall(tools))


def run(ctx):
    port = free_port()
    broker = ctx.broker({**CONFIG, "advertised.listeners": f"PLAINTEXT://127.0.0.1:{port}"})
    with contextlib.closing(Relay(port, broker.port)) as relay:
        run_all(ctx, Tools(Pair(ctx, broker, None), relay), "our")
        ctx.results.run("perf_tools/buffer-above-memory", lambda: buffer_above_memory(Tools(Pair(ctx, broker, None), relay)))
        if ctx.long:
            ctx.results.run("perf_tools/slow-transaction", lambda: slow_transaction(Tools(Pair(ctx, broker, None), relay)))
            with contextlib.closing(drivers.java(ctx.deps, ctx.tmp / "tools.log")) as java:
                run_all(ctx, Tools(Pair(ctx, broker, java), relay), "kafkas")
    broker.stop()
