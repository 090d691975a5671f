"""Clients that cannot get in show in the log, the metrics and `sluice doctor`. Their ids are shown whole."""

import contextlib
import socket
import ssl
import struct

from cases.cli import Cli
from lib import batch, logins, tiering, wire
from lib.results import check, same
from lib.wait import free_port, wait_until

ENOUGH = 10  # failures for a finding


def finding(cli, name):
    """The text of doctor's warning, or None. A warning leaves the exit status at 0."""
    rows = [r for r in cli.rows("doctor", "--timeout", "60s") if r["check"] == name]
    check(all(r["result"] == "warning" for r in rows), f"not a warning: {rows}")
    return rows[0]["finding"] if rows else None


def distrust(broker, reset):
    """A client that does not know the authority. With `reset` its alert is followed by a TCP reset at once."""
    with socket.create_connection((broker.host, broker.ports["SECURE"]), 60) as s:
        if reset:
            s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        with contextlib.suppress(ssl.SSLCertVerificationError):
            ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_socket(s, server_hostname="localhost")
            check(False, "the client trusts an unknown authority")


def handshakes(cli, broker):
    def failed(count):
        series = 'sluice_tls_handshakes_total{result="failed"}'
        wait_until(lambda: tiering.metric(broker, series) >= count, 60, f"{count} failed handshakes")
        same(count, tiering.metric(broker, series), "failed handshakes")

    for _ in range(2 * ENOUGH):  # a load balancer's probes
        socket.create_connection((broker.host, broker.ports["SECURE"]), 60).close()
    distrust(broker, False)
    failed(1)
    same(None, finding(cli, "TLS handshakes"), "the finding after one failure")
    for i in range(3 * ENOUGH - 1):
        distrust(broker, i % 2)
    failed(3 * ENOUGH)
    text = finding(cli, "TLS handshakes") or ""
    for words in (f": {3 * ENOUGH}.", "from 127.0.0.1 on listener SECURE", "ssl.truststore.location", "alert unknown ca"):
        check(words in text, f"{words!r} is not in the finding: {text}")
    logins.logged(broker, "alert unknown ca")
    lines = [line for line in broker.log_path.read_text().splitlines() if "TLS with 127.0.0.1 on listener SECURE failed" in line]
    check(0 < len(lines) < 3 * ENOUGH and all("WARN" in line for line in lines), f"the log has {lines}")


def passwords(cli, broker):
    for i in range(ENOUGH):
        if i == ENOUGH - 1:
            same(None, finding(cli, "authentication"), "the finding after a few mistakes")
        check(logins.Session(broker, "USERS").plain("bob", "mistyped")["ErrorCode"], "a wrong password is accepted")
    text = finding(cli, "authentication") or ""
    check(f": {ENOUGH}." in text and "listener USERS" in text and "sasl.jaas.config" in text, f"the finding: {text}")
    check("mistyped" not in text, "the finding has the password")


def client_ids(cli, broker):
    """A reactor keeps its eight slowest requests, and no other test here produces."""
    names = [f"connector-producer-debezium-{table}-0" for table in ("orders", "users")] + ["s" * 255, "l" * 300]
    cli.run("topic", "create", "t")
    with contextlib.ExitStack() as stack:
        for name in names:
            c = stack.enter_context(wire.Connection(broker.host, broker.port, 60, name))
            c.wait_for_leaders("t", 1)
            same(0, c.produce("t", 0, batch.encode([b"v"])).error, "error of Produce")
        wanted = {*names[:3], "l" * 252 + "..."}

        def producers():
            listed = [r["client"] for r in cli.rows("slow", "--timeout", "60s") if r["request"] == "Produce"]
            return len(listed) >= len(names) and set(listed)

        same(wanted, wait_until(producers, 60, "the requests to be listed"), "client ids of the slow requests")
        connections = cli.rows("api", "DescribeActivity", '{"connections":true}')[0]["connections"]
        same(set(), wanted - {c["clientId"] for c in connections}, "client ids that the connections lack")


def run(ctx):
    if ctx.upstream:
        return
    settings = logins.stores(logins.certificates(ctx.tmp / "certificates"), "broker")
    settings |= {"sluice.metrics.listener": f"127.0.0.1:{free_port()}", "connection.failed.authentication.delay.ms": 0}
    broker = logins.secured(ctx, {"SECURE": "SSL", "USERS": "SASL_PLAINTEXT"}, settings)
    cli = Cli(ctx, broker.bootstrap)
    for test in (client_ids, handshakes, passwords):
        ctx.results.run(f"lockouts/{test.__name__.replace('_', '-')}", lambda t=test: t(cli, broker), ctx.logs)
    broker.stop()
