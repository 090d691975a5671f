"""Client telemetry (KIP-714): the rules of asking and pushing, and what Java's producer and librdkafka push, at /metrics/clients."""

import base64
import gzip
import struct
import subprocess

from cases.metrics import get, page_is_sound
from lib import debian, drivers, wire
from lib.results import check, same
from lib.spec import Apis, Caller
from lib.wait import free_port, wait_until

INVALID_REQUEST, BAD_CODEC, INVALID_RECORD, THROTTLED, UNKNOWN_SUBSCRIPTION, TOO_LARGE = 42, 76, 87, 89, 117, 118
PAGE = "/metrics/clients"
LIBRDKAFKA = """
import sys, confluent_kafka
p = confluent_kafka.Producer({"bootstrap.servers": sys.argv[1], "client.id": "real-c"})
while True:
    p.produce("pushed", b"x")
    p.poll(0.2)
    p.poll(0.2)
"""


def field(number, *parts):
    body = b"".join(parts)
    length = bytes([len(body)] if len(body) < 128 else [len(body) & 127 | 128, len(body) >> 7])
    return bytes([number << 3 | 2]) + length + body


def any_value(v):
    if isinstance(v, bytes):
        return field(1, v)
    if isinstance(v, float):
        return b"\x21" + struct.pack("<d", v)
    return bytes([0x10 if isinstance(v, bool) else 0x18]) + (bytes([v]) if v >= 0 else bytes([v & 255]) + b"\xff" * 8 + b"\x01")


def delta(name, value, *attributes):
    """MetricsData with one point of a monotonic sum."""
    labels = [field(7, field(1, k), field(2, any_value(v))) for k, v in attributes]
    points = field(1, b"\x21" + struct.pack("<d", value), *labels)
    return field(1, field(2, field(2, field(1, name), field(7, points, b"\x10\x01\x18\x01"))))


def subscribe(c, name, **configs):
    entries = [{"Name": k.replace("_", "."), "ConfigOperation": 0, "Value": v} for k, v in configs.items()]
    got = c.call("IncrementalAlterConfigs", 1, {"Resources": [{"ResourceType": 16, "ResourceName": name, "Configs": entries}]})
    same(0, got["Responses"][0]["ErrorCode"], "error of the subscription")


def ask(c, before=None):
    return c.call("GetTelemetrySubscriptions", 0, {"ClientInstanceId": before["ClientInstanceId"]} if before else {})


def push(c, asked, data, **more):
    body = {k: asked[k] for k in ("ClientInstanceId", "SubscriptionId")} | {"Metrics": base64.b64encode(data).decode()}
    return c.call("PushTelemetry", 0, body | more)["ErrorCode"]


def offered(broker):
    with wire.Connection(broker.host, broker.port) as conn:
        return sorted({71, 72} & set(conn.api_versions()[1]))


def offers(c, broker):
    """librdkafka logs a line for an offer, so there is none without a subscription. The APIs are served all the same."""
    same([], offered(broker), "APIs that are offered without a subscription")
    java = Caller(c.apis, broker.host, broker.port, "java")
    listed = java.call("ApiVersions", 3, {"ClientSoftwareName": "apache-kafka-java", "ClientSoftwareVersion": "4.4.0"})["ApiKeys"]
    check({71, 72} <= {api["ApiKey"] for api in listed}, "Java's clients get no offer, and would never ask again")
    java.close()
    subscribe(c, "brief", metrics="*")
    wait_until(lambda: offered(broker) == [71, 72], 60, "the offer")
    removal = {"ResourceType": 16, "ResourceName": "brief", "Configs": [{"Name": "metrics", "ConfigOperation": 1, "Value": None}]}
    same(0, c.call("IncrementalAlterConfigs", 1, {"Resources": [removal]})["Responses"][0]["ErrorCode"], "error of the removal")
    wait_until(lambda: not offered(broker), 60, "the end of the offer")
    same(0, ask(c)["ErrorCode"], "error of a client that has seen the offer")


def rules(c, address):
    me = ask(c)
    same(([], 300000), (me["RequestedMetrics"], me["PushIntervalMs"]), "without a subscription")
    subscribe(c, "mine", metrics="b., a.", interval_ms="200000", match=r"client_id=raw.*,client_source_port=\d+")
    subscribe(c, "also", metrics="a.", match="client_id=raw-1")
    subscribe(c, "real", metrics="*", interval_ms="500", match="client_id=real-.*")
    same(UNKNOWN_SUBSCRIPTION, push(c, me, b""), "a push for what was wanted before")
    me = ask(c, me)
    same((["a.", "b."], 200000), (me["RequestedMetrics"], me["PushIntervalMs"]), "what two subscriptions want")
    same(THROTTLED, ask(c, me)["ErrorCode"], "asking again at once")
    odd = delta(b"a.sent} 1\nup", 3, (b"to.pic", b'"\n\xff'), (b"to-pic", b"again"), (b"client_id", b"other"), (b"1", b"x"))
    same(0, push(c, me, odd + delta(b"c.unwanted", 1)), "the first push")
    same(THROTTLED, push(c, me, odd), "a push before its time")
    same(0, push(c, me, gzip.compress(odd), CompressionType=1, Terminating=True), "the last push")
    same(INVALID_REQUEST, push(c, me, odd, Terminating=True), "a push after the last")
    same(BAD_CODEC, push(c, ask(c), odd, CompressionType=9), "an unknown codec")
    same(INVALID_RECORD, push(c, ask(c), odd + odd[:-1]), "metrics that are cut short")
    same(TOO_LARGE, push(c, ask(c), bytes(2 << 20)), "2 MiB")
    same(TOO_LARGE, push(c, ask(c), gzip.compress(bytes(2 << 20)), CompressionType=1), "2 MiB when decompressed")
    labels = f'to_pic="\\"\\n\ufffd",client_id="raw-1",client_instance_id="{me["ClientInstanceId"]}",client_software=""'
    lines = [line for line in get(address, PAGE)[1].splitlines() if line.startswith("kafka_")]
    same([f"kafka_client_a_sent__1_up{{{labels}}} 6"], lines, "the page")


def numbers(c, address):
    """librdkafka sends node.id as an integer: the latencies to several brokers are series of their own."""
    values = {0: "0", 2: "2", -1: "-1", 0.5: "0.5", True: "true"}
    same(0, push(c, ask(c), b"".join(delta(b"a.latency", 7, (b"node.id", v)) for v in values)), "the push")
    lines = [line for line in get(address, PAGE)[1].splitlines() if line.startswith("kafka_client_a_latency")]
    same([f'kafka_client_a_latency{{node_id="{v}"' for v in values.values()], [line.split(",")[0] for line in lines], "the series")


def real(address, client_id, command):
    def shown():
        lines = [x for x in get(address, PAGE)[1].splitlines() if f'client_id="{client_id}"' in x]
        return any(x.startswith("kafka_client_producer_record_queue_time_max{") and float(x.split()[-1]) > 0 for x in lines)

    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as client:
        try:
            wait_until(shown, 90, f"metrics of {client_id}", step=0.2)
        finally:
            client.kill()


def run(ctx):
    if ctx.upstream:
        return
    address = f"127.0.0.1:{free_port()}"
    broker = ctx.broker({"sluice.metrics.listener": address})
    c = Caller(Apis(f"{ctx.deps}/jars"), broker.host, broker.port, "raw-1")
    ctx.results.run("telemetry/offers", lambda: offers(c, broker), ctx.logs)
    ctx.results.run("telemetry/rules", lambda: rules(c, address), ctx.logs)
    ctx.results.run("telemetry/numbers", lambda: numbers(c, address), ctx.logs)
    c.close()
    java = drivers.tool(ctx.deps, "org.apache.kafka.tools.ProducerPerformance", "--topic", "pushed", "--num-records", "1000")
    java += ["--throughput", "5", "--record-size", "9", "--command-property", f"bootstrap.servers={broker.bootstrap}"]
    ctx.results.run("telemetry/java", lambda: real(address, "real-java", [*java, "client.id=real-java"]), ctx.logs)
    python = [f"{ctx.deps}/venv/bin/python", "-c", LIBRDKAFKA, broker.bootstrap]
    ctx.results.run("telemetry/librdkafka", lambda: real(address, "real-c", python), ctx.logs)
    if promtool := debian.program("promtool", "prometheus", ctx.deps):
        ctx.results.run("telemetry/promtool", lambda: page_is_sound(promtool, address, PAGE))
    else:
        ctx.results.skip("telemetry/promtool", "Debian's package prometheus cannot be downloaded")
    broker.stop()
