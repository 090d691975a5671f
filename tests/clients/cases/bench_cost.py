"""`sluice bench` reports the brokers' CPU as /proc has it, or as unknown. tests/unit/load/test_cost.c has the arithmetic, and merges."""

import contextlib
import http.server
import json
import os
import pathlib
import re
import threading
import time

from lib import wire
from lib.relay import Relay
from lib.results import check, same
from lib.wait import ever_longer, free_port, wait_until

from cases.bench_targets import bench, records, start, topics

PACED = ["produce", "-q", "rate=10000", "record.bytes=100", "linger.ms=0", "partitions=4", "drain.s=60"]


def measured_broker(ctx, name, config=None):
    address = f"127.0.0.1:{free_port()}"
    return ctx.broker({"sluice.metrics.listener": address, **(config or {})}, name=name), address


def report(ctx, *words):
    """The summary, and the JSON."""
    out, _ = bench(ctx, *words, "-j", ctx.tmp / "result.json")
    return out, json.loads((ctx.tmp / "result.json").read_text())


@contextlib.contextmanager
def watching(pid):
    """Yields a function that gives the process's CPU seconds at a past time of the wall clock."""
    samples, over = [], threading.Event()

    def watch():
        while not over.wait(0.01):
            fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
            samples.append((time.time(), (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")))

    thread = threading.Thread(target=watch)
    thread.start()
    try:
        yield lambda at: min(samples, key=lambda sample: abs(sample[0] - at))[1]
    finally:
        over.set()
        thread.join()


def agrees_with_proc(ctx, broker, key):
    """A longer run outgrows the ticks of /proc and the delays of a busy machine, but not a wrong factor or a counted warm-up."""
    for seconds in ever_longer(2, f"CPU within 5 % of /proc's with {key}"):
        with watching(broker.pid) as cpu_at:
            out, r = report(ctx, *PACED, "-b", broker.bootstrap, key, f"warmup.s={seconds / 4}", f"duration.s={seconds}")
        cost, began = r["cost"], r["started_ms"] / 1e3 + seconds / 4
        used = cpu_at(began + r["seconds"]) - cpu_at(began)
        print(f"{key}: /proc has {used / r['seconds']:.4f} cores; {cost}")
        check(cost["state"] == "known" or "too long" in cost["reason"] or "timed out" in cost["reason"], out)
        if cost["cpu_us_per_record"] and cost["busiest_thread"] and abs(cost["cores"] * r["seconds"] - used) <= 0.05 * used:
            break
    for name, expected in (("cpu_us_per_record", 1e6 / r["produced"]["records"]), ("cpu_ms_per_mb", 1e9 / r["produced"]["bytes"])):
        check(abs(cost[name] / (used * expected) - 1) <= 0.051, f"{name} is not {used * expected}: {cost}")
    check(0.5 < cost["memory_mb"] * 1e6 / broker.rss_bytes() < 2, f"memory is not about {broker.rss_bytes()}: {cost}")
    check(re.search(r"^cost +[\d.]+ cores, .* MB of memory\nlimits .* on broker 1\) was \d+ % busy", out, re.M), out)


def says_how_to_get_it(ctx, broker):
    out, r = report(ctx, "produce", "-q", "-b", broker.bootstrap, "records=1")
    check(re.search("^cost +not measured: .*metrics=.*pids=", out, re.M), out)
    same(("not_measured", None), (r["cost"]["state"], r["cost"]["cores"]), "the cost")
    for words, remedy in ((["pids=1"], "--a-pids"), (["metrics=a:1"], "--a-metrics"), (["--b-pids=one"], "process id")):
        err = bench(ctx, "compare", broker.bootstrap, broker.bootstrap, *words, status=2)[1]
        check(remedy in err, f"{words}: {err}")


def one_broker_twice_is_unknown(ctx, broker, address):
    """The readings at both ends could each straddle the broker's once-a-second sample, so a run may miss it."""
    for seconds in ever_longer(0.3, "two addresses of one broker to be noticed"):
        words = ["rate=100", "warmup.s=0", f"duration.s={seconds}", f"metrics={address},http://{address}/metrics"]
        cost = report(ctx, "produce", "-q", "-b", broker.bootstrap, *words)[1]["cost"]
        if "the same process" in (cost["reason"] or ""):
            break


def a_silent_exporter_holds_up_no_record(ctx, broker):
    """The reading at the start of the measured time gets its response only when all records are stored. If it held up
    the generator, it would time out in every try."""
    asked = []

    class Exporter(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            asked.append(self.path)
            if len(asked) == 2:
                wait_until(lambda: records(broker, topic) == 50, 60, "the records")
            with contextlib.suppress(OSError):
                self.send_error(503)

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", free_port()), Exporter) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        words = ["rate=100", "records=50", "warmup.s=0", f"metrics=http://me:hunter2@127.0.0.1:{server.server_port}"]
        for topic in (f"silent-{i}" for i in range(5)):
            asked.clear()
            out, r = report(ctx, "produce", "-q", "-b", broker.bootstrap, f"topic={topic}", *words)
            if "503" in r["cost"]["reason"]:
                break
        server.shutdown()
    check(re.search(r"^cost +unknown: http://\*\*\*@127.0.0.1:\d+ could not be read: HTTP status 503", out, re.M), out)
    check("hunter2" not in json.dumps(r), "the JSON has the password")
    check("process_cpu_seconds_total" in asked[0], f"it asked for all MBeans: {asked}")


def a_restart_is_unknown(ctx):
    broker, address = measured_broker(ctx, "restarted")
    words = ["produce", "-q", "-b", broker.bootstrap, "rate=100", "warmup.s=0", "duration.s=600", "timeout.ms=60000", "-j", "-"]
    with contextlib.ExitStack() as stack:
        keys = (f"metrics={address}", f"pids={broker.pid}")
        runs = [stack.enter_context(start(ctx, *words, f"topic=t{i}", key)) for i, key in enumerate(keys)]
        for p in runs:
            stack.callback(p.kill)
        wait_until(lambda: topics(broker) == ["t0", "t1"] and min(records(broker, t) for t in ("t0", "t1")) > 100, 60, "a second of load")
        broker.kill()
        broker.start()
        for p in runs:
            p.terminate()
        costs = [json.loads(p.communicate(timeout=60)[0])["cost"] for p in runs]
    same([("unknown", None, None)] * 2, [(c["state"], c["cores"], c["memory_mb"]) for c in costs], "the costs")
    check(re.search("restarted|could not be read", costs[0]["reason"]) and "no such process" in costs[1]["reason"], f"reasons: {costs}")
    broker.stop()


def a_side_falls_behind(ctx, a, address):
    """B takes ten records a second, of 200. Each side has its own cost."""
    port = free_port()
    b = ctx.broker({"advertised.listeners": f"PLAINTEXT://127.0.0.1:{port}"}, name="slow")
    words = ["compare", a.bootstrap, f"127.0.0.1:{port}", "produce", "-q", "--rounds=1", "--warm=0", "warmup.s=0", "rate=200"]
    words += ["partitions=1", "batch.bytes=1100", "inflight=1", "drain.s=0.3", f"--a-metrics={address}", f"--b-pids={b.pid}"]
    with contextlib.closing(Relay(port, b.port)) as relay:
        relay.before = lambda api: api == wire.PRODUCE and time.sleep(0.1)
        for seconds in ever_longer(1, "a valid comparison"):
            out, r = report(ctx, *words, f"duration.s={seconds}")
            (load,) = r["loads"]
            if r["valid"] and load["cost_a"]["cores"] and load["cost_b"]["cores"]:
                break
    check("did not carry the offered load" in out.splitlines()[0] and re.search("^B did not carry", out, re.M), out)
    same({(None, None)}, {(f["ratio"], f["winner"]) for f in load["figures"] if "latency" in f["name"]}, "ratios and winners of latencies")
    same([(address, ""), ("", str(b.pid))], [(load[side][0]["plan"]["metrics"], load[side][0]["plan"]["pids"]) for side in "ab"], "sources")
    b.stop()


def run(ctx):
    broker, address = measured_broker(ctx, "broker")
    ctx.results.run("bench_cost/metrics-agree-with-proc", lambda: agrees_with_proc(ctx, broker, f"metrics={address}"))
    ctx.results.run("bench_cost/pids-agree-with-proc", lambda: agrees_with_proc(ctx, broker, f"pids={broker.pid}"))
    ctx.results.run("bench_cost/says-how-to-get-it", lambda: says_how_to_get_it(ctx, broker))
    ctx.results.run("bench_cost/one-broker-twice", lambda: one_broker_twice_is_unknown(ctx, broker, address))
    ctx.results.run("bench_cost/a-silent-exporter", lambda: a_silent_exporter_holds_up_no_record(ctx, broker))
    ctx.results.run("bench_cost/a-side-falls-behind", lambda: a_side_falls_behind(ctx, broker, address))
    broker.stop()
    ctx.results.run("bench_cost/a-restart-is-unknown", lambda: a_restart_is_unknown(ctx))
