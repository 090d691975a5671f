"""Metrics as monitoring systems take them: Kafka's names, health checks, our alerts and dashboard over a real Prometheus."""

import concurrent.futures
import contextlib
import ctypes
import math
import os
import pathlib
import re
import shutil
import subprocess
import urllib.error
import urllib.request

from lib import alerts, batch, debian, mirror, prometheus, schema_registry, wire
from lib.prometheus import MONITORING
from lib.results import check, same
from lib.wait import free_port, wait_until

ALERT_TESTS = sorted((pathlib.Path(__file__).resolve().parents[1] / "monitoring").glob("*_test.yaml"))
PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT, WAIT_ALL = 17, 0x4206, 0x4207, 0x40000000
SERIES = re.compile(r'^(\w+)(?:\{(.*)\})? (\S+)$')


def get(address, path):
    try:
        with urllib.request.urlopen(f"http://{address}{path}", timeout=60) as r:
            return r.status, r.read().decode()
    except urllib.error.HTTPError as e:
        return e.code, e.read().decode()


def series(address):
    """Values by name and labels."""
    status, text = get(address, "/metrics/kafka")
    same(200, status, "status of /metrics/kafka")
    out = {}
    for line in text.splitlines():
        if not line.startswith("#"):
            name, labels, value = SERIES.match(line).groups()
            out[name, *sorted(re.findall(r'(\w+)="((?:[^"\\]|\\.)*)"', labels or ""))] = float(value)
    return out


def cli(ctx, broker, *args, data=None):
    return subprocess.run([ctx.build / "sluice", *args, "-b", broker.bootstrap], input=data, check=True, capture_output=True).stdout


def fill(ctx, broker):
    cli(ctx, broker, "topic", "create", "orders", "-p", "2")
    cli(ctx, broker, "produce", "orders", "-p", "0", data=b"one\n" * 100)
    cli(ctx, broker, "consume", "orders", "-g", "billing", "-n", "40")


def names(ctx, broker, address):
    """What groups have left, in records and seconds, and what came and went."""
    fill(ctx, broker)
    s = series(address)
    part = (("partition", "0"), ("topic", "orders"))
    reader = (("consumergroup", "billing"), *part)
    same(100, s["kafka_topic_partition_current_offset", *part], "the partition's end")
    same((100, 0), (s["sluice_partition_durable_offset", *part], s["sluice_partition_at_risk_bytes", *part]), "what is synced")
    same(40, s["kafka_consumergroup_current_offset", *reader], "the group's offset")
    same(60, s["kafka_consumergroup_lag", *reader], "records that it has not read")
    check(0 < s["kafka_consumergroup_lag_seconds", *reader] < 600, f"their age: {s['kafka_consumergroup_lag_seconds', *reader]}")
    same(100, s["kafka_server_brokertopicmetrics_messagesin_total", ("topic", "orders")], "records that came")
    check(s["kafka_server_brokertopicmetrics_bytesout_total", ("topic", "orders")] > 0, "nothing was read")
    cli(ctx, broker, "consume", "orders", "-g", "billing", "-n", "60")
    s = series(address)
    same((0, 0), (s["kafka_consumergroup_lag", *reader], s["kafka_consumergroup_lag_seconds", *reader]), "lag of who has read all")
    with wire.Connection(broker.host, broker.port) as c:
        for i in range(10):
            same(0, c.create_topic(f"many-{i}", 40), "error of CreateTopics")
            c.wait_for_leaders(f"many-{i}", 40)
    same(400, sum(1 for k in series(address) if k[0] == "kafka_log_log_size" and k[2][1].startswith("many-")), "lines of 400 partitions")


def health(address):
    wait_until(lambda: get(address, "/readyz")[0] == 200, 60, "/readyz of a broker that serves")
    same(200, get(address, "/healthz")[0], "status of /healthz")


def stuck_reactor(ctx):
    """The liveness probe waits for every reactor, not only for the one that makes its response."""
    address = f"127.0.0.1:{free_port()}"
    broker = ctx.broker({"sluice.metrics.listener": address, "sluice.reactors": 2}, name="stuck")
    tasks = pathlib.Path(f"/proc/{broker.pid}/task").iterdir()
    thread = next(int(t.name) for t in tasks if (t / "comm").read_text() == "reactor-1\n")
    ptrace = ctypes.CDLL(None).ptrace
    same((0, 0), (ptrace(PTRACE_SEIZE, thread, None, None), ptrace(PTRACE_INTERRUPT, thread, None, None)), "results of ptrace")
    os.waitpid(thread, WAIT_ALL)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        probe = pool.submit(get, address, "/healthz")
        early = concurrent.futures.wait([probe], timeout=1).done
        ptrace(PTRACE_DETACH, thread, None, None)
        check(not early, "a response while a reactor is stopped")
        same(200, probe.result()[0], "status once it runs again")
    broker.stop()


def page_is_sound(promtool, address, path):
    """3: it reads all, and would name something otherwise."""
    done = subprocess.run([promtool, "check", "metrics"], input=get(address, path)[1], text=True, capture_output=True, check=False)
    check(done.returncode in (0, 3), f"promtool check metrics of {path}: {done.returncode} {done.stderr}")


def alert_cases(promtool, directory):
    for f in (MONITORING / "alerts.yaml", *ALERT_TESTS):
        shutil.copy(f, directory)
    command = [promtool, "test", "rules", *(f.name for f in ALERT_TESTS)]
    done = subprocess.run(command, cwd=directory, text=True, capture_output=True, check=False)
    same(0, done.returncode, f"promtool test rules: {done.stdout}{done.stderr}")


@contextlib.contextmanager
def copier(ctx, broker, name, topics=()):
    """A running copier whose source has these topics. Yields the address of its metrics, and the mirror."""
    source = ctx.broker(mirror.BROKER, name)
    for topic in topics:
        mirror.create(source, topic)
    with mirror.Mirror(ctx, source, broker) as m:
        m.start()
        m.until(m.metrics, "the copier's metrics")
        yield f"127.0.0.1:{m.port}", m
    source.stop()


def alerts_are_covered(ctx, broker, address):
    """Every alert has both cases in tests/clients/monitoring, and its metrics exist. A planted alert shows that this can fail."""
    pages = get(address, "/metrics")[1] + get(address, "/metrics/kafka")[1]
    with copier(ctx, broker, "source", ["purged"]) as (at, m):
        m.until(lambda: 'topic="purged"' in get(address, "/metrics/kafka")[1], "the topic's copy")
        with wire.Connection(m.source.host, m.source.port) as c:
            same(0, c.alter_config("purged", {"retention.ms": 1000}), "error of a shorter retention")
        m.until(lambda: "sluice_mirror_problem{" in get(at, "/metrics")[1], "the topic's problem")
        pages += get(at, "/metrics")[1]
    with schema_registry.served(ctx, "-b", broker.bootstrap) as api:
        pages += api.send("GET", "/metrics")[1]
    rules, tests = (MONITORING / "alerts.yaml").read_text(), [f.read_text() for f in ALERT_TESTS]
    same([], alerts.faults(rules, tests, pages), "faults of the alerts")
    planted = '      - alert: Planted\n        expr: sum by (le) (rate(sluice_nothing[5m])) > 1e8 or\n          sluice_io_info{name="x"}\n'
    vacuous = "\ntests:\n  - input_series:\n      - series: up\n    alert_rule_test:\n      - eval_time: 1m\n        alertname: Planted\n"
    want = ["has no case that fires", "has no case that is silent", "names sluice_nothing, which no page has"]
    want += ['names sluice_io_info name="x", which no page has']
    same([f"Planted {w}" for w in want], alerts.faults(rules + planted, [*tests, vacuous], pages), "faults of a planted alert")


def dashboard(ctx, broker, address, program):
    """Prometheus scrapes with our configuration; every panel of the dashboard has something to show. The name orders is taken."""
    with (
        copier(ctx, broker, "shown", ("orders", "mirrored")) as (at, _),
        prometheus.scraping(program, ctx.tmp / "prometheus", address, copier=at) as server,
    ):
        for query in prometheus.panel_queries():
            if re.search("quorum|raft", query):  # clustered/monitoring.py has those
                continue
            cli(ctx, broker, "produce", "orders", data=b"more\n")
            wait_until(lambda q=query: server.values(q), 60, f"data of {query}")
        wait_until(lambda: {r["health"] for r in server.rules().values()} == {"ok"}, 60, "every alert to be evaluated without an error")


def headroom_panels(ctx, program):
    """A broker whose limit is unknown is in the panel, but not as 0."""
    addresses = [f"127.0.0.1:{free_port()}" for _ in range(2)]
    limits = ({}, {"sluice.disk.bytes.per.second": 10**12})
    brokers = [ctx.broker({"sluice.metrics.listener": addresses[i], **limits[i]}, f"headroom-{i}") for i in range(2)]
    thread, disk = (next(q for q in prometheus.panel_queries() if name in q) for name in ("busiest_reactor", "limit_used_percent"))
    with prometheus.scraping(program, ctx.tmp / "prometheus-headroom", *addresses) as server:

        def shown(query):
            return [v for a in addresses for v in server.values(f'({query}) and on (instance) up{{instance="{a}"}}')]

        wait_until(lambda: shown(disk)[1:] == [0], 60, "the share of the stated limit")
        check(math.isnan(shown(disk)[0]) and len(server.values(disk)) == 2, f"the disks: {server.ask('query', query=disk)}")
        same([True, True], [0 <= v <= 100 for v in shown(thread)], "whether the threads have a share")
    for broker in brokers:
        broker.stop()


def lag_beyond_the_bound(ctx):
    """Without a line for each partition, KafkaConsumerGroupBehind still has its metric."""
    address = f"127.0.0.1:{free_port()}"
    config = {"sluice.metrics.listener": address, "group.initial.rebalance.delay.ms": "0", "sluice.metrics.partitions.max": 1}
    broker = ctx.broker(config, "bounded")
    fill(ctx, broker)
    lags = {k[1:]: v for k, v in series(address).items() if k[0] == "kafka_consumergroup_lag_seconds"}
    same([(("consumergroup", "billing"), ("topic", "orders"))], list(lags), "series of the lag in seconds")
    check(0 < max(lags.values()) < 600, f"the lag: {lags}")
    broker.stop()


def fetches_count_once(broker, address):
    """One that waits for records reads its partition twice."""
    def counted():
        return int(re.search(r"^sluice_fetch_requests_total (\d+)", get(address, "/metrics")[1], re.M)[1])

    with (wire.Connection(broker.host, broker.port, 60) as c, wire.Connection(broker.host, broker.port, 60) as reader,
          concurrent.futures.ThreadPoolExecutor() as pool):
        same(0, c.create_topic("quiet", 1), "error of CreateTopics")
        c.wait_for_leaders("quiet", 1)
        before = counted()
        waiting = pool.submit(reader.fetch, "quiet", 0, 0, 50000)
        wait_until(lambda: counted() > before, 30, "the fetch to arrive")
        same(0, c.produce("quiet", 0, batch.encode([(None, b"one")])).error, "error of Produce")
        same(1, waiting.result().high_watermark, "the high watermark in its response")
        same(1, counted() - before, "fetches counted")
        for _ in range(3):
            reader.fetch("quiet", 0, 1, 20)
        same(4, series(address)["kafka_server_brokertopicmetrics_totalfetchrequests_total", ("topic", "quiet")], "fetches of the topic")


def run(ctx):
    if ctx.upstream:
        return
    address = f"127.0.0.1:{free_port()}"
    broker = ctx.broker({"sluice.metrics.listener": address, "group.initial.rebalance.delay.ms": "0"})
    ctx.results.run("metrics/health", lambda: health(address), ctx.logs)
    ctx.results.run("metrics/fetches-count-once", lambda: fetches_count_once(broker, address), ctx.logs)
    ctx.results.run("metrics/stuck-reactor", lambda: stuck_reactor(ctx), ctx.logs)
    ctx.results.run("metrics/names", lambda: names(ctx, broker, address), ctx.logs)
    ctx.results.run("metrics/lag-beyond-the-bound", lambda: lag_beyond_the_bound(ctx), ctx.logs)
    ctx.results.run("metrics/alerts-are-covered", lambda: alerts_are_covered(ctx, broker, address))
    promtool, program = (debian.program(p, "prometheus", ctx.deps) for p in ("promtool", "prometheus"))
    if promtool and program:
        for path in ("/metrics", "/metrics/kafka"):
            ctx.results.run(f"metrics/promtool{path}", lambda p=path: page_is_sound(promtool, address, p))
        if ctx.long:
            ctx.results.run("metrics/alerts", lambda: alert_cases(promtool, ctx.tmp))
        ctx.results.run("metrics/dashboard", lambda: dashboard(ctx, broker, address, program), ctx.logs)
        ctx.results.run("metrics/headroom-panels", lambda: headroom_panels(ctx, program), ctx.logs)
    else:
        ctx.results.skip("metrics in Prometheus", "Debian's package prometheus cannot be downloaded")
    broker.stop()
