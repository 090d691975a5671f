"""The HTTP ports: TLS and its renewal, probes before the node serves, the session of a deleted user. For Sluice only."""

import fcntl
import socket
import ssl
import subprocess

from lib.bench_status import ignoring_checks
from lib.certs import Authority
from lib.console import Console, fetch, served
from lib.logins import Session, logged, password_of, secured
from lib.results import check, same
from lib.wait import ever_longer, free_port, wait_until


def serial(port, context):
    with socket.create_connection(("127.0.0.1", port), 60) as raw, context.wrap_socket(raw, server_hostname="localhost") as s:
        return s.getpeercert()["serialNumber"]


def is_refused(url, context):
    try:
        fetch(url, context)
    except OSError:
        return True
    return False


def both_ports(ctx, ca):
    """The console has the broker's certificate; the metrics have their own, and want one of the client."""
    port, c = free_port(), Console(tls=ca.client())
    config = {"sluice.metrics.listener": f"localhost:{port}", "sluice.console.listener": c.address}
    config |= {"sluice.metrics.ssl.enable": "true", "sluice.console.ssl.enable": "true", "ssl.keystore.location": ca.issue("broker")}
    own = {"keystore.location": ca.issue("metrics"), "truststore.location": ca.crt, "client.auth": "required"}
    b = ctx.broker(config | {f"listener.name.metrics.ssl.{k}": v for k, v in own.items()})
    url, prometheus = f"https://localhost:{port}", ca.client(ca.issue("prometheus"))
    wait_until(lambda: fetch(f"{url}/readyz", prometheus)[0] == 200, 60, "/readyz")
    status, text = fetch(f"{url}/metrics", prometheus, {"Authorization": "Bearer " + "x" * 20000})
    check(status == 200 and "\nsluice_commit_groups_total " in text and len(text) > 1 << 14, f"{status} {text[:200]}")
    check(is_refused(f"{url}/metrics", ca.client()), "metrics without a client certificate")
    same((400, "This port requires TLS: use https://.\n"), fetch(f"http://localhost:{port}/metrics"), "the response to plain HTTP")
    same(0, c.ask("cluster", fields={"Origin": f"https://{c.address}"})["topics"], "topics in the console")
    c.ask("login", status=413, token="t" * 5000)
    old = serial(c.port, ca.client())
    check(old != serial(port, prometheus), "both have one certificate")
    ca.issue("broker")
    renewed = wait_until(lambda: (now := serial(c.port, ca.client())) != old and now, 60, "the renewed certificate")
    (ca.dir / "broker.pem").write_text("half a file")
    wait_until(lambda: serial(c.port, ca.client()) and "the previous stores stay in use" in b.log_path.read_text(), 60, "the rejection")
    same(renewed, serial(c.port, ca.client()), "the certificate beside a broken file")
    with socket.create_connection(("127.0.0.1", port), 60) as unfinished:
        unfinished.sendall(b"\x16\x03\x01")
        b.stop()


def advertised_name(ctx, ca):
    """The link leads to the name that the broker advertises, and the console accepts it."""
    c = Console(tls=ca.client())
    config = {"sluice.console.listener": f":{c.port}", "sluice.console.ssl.enable": "true", "ssl.keystore.location": ca.issue("named")}
    b = ctx.broker(config, "named", start=False)
    other = free_port()
    b.config |= {"listeners": f"OTHER://127.0.0.1:{other},PLAINTEXT://{b.bootstrap}",
                 "advertised.listeners": f"OTHER://kafka-1:{other},PLAINTEXT://{b.bootstrap}",
                 "listener.security.protocol.map": "OTHER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"}
    b.start()
    wait_until(lambda: "signs in" in b.log_path.read_text(), 60, "the console")
    for host, status in (("kafka-1", 200), ("kafka-2", 421)):
        same(status, c.request("GET", "/", headers={"Host": f"{host}:{c.port}"})[0], f"status for {host}")
    link = subprocess.check_output([ctx.build / "sluice", "console", "link", b.data / "sluice.token"], text=True)
    check(link.startswith(f"https://kafka-1:{c.port}/#/enter?code="), link)
    b.stop()


def bench_reads_metrics(ctx):
    """At the address as the broker has it, without a host."""
    address = f":{free_port()}"
    b = ctx.broker({"sluice.metrics.listener": address}, "measured")
    for seconds in ever_longer(0.3, "a produce between two scrapes"):
        keys = [f"brokers={b.bootstrap}", f"metrics={address}", f"duration.s={seconds}", "producers=1", "rate=200"]
        done = subprocess.run([ctx.build / "sluice", "bench", *keys], capture_output=True, text=True, check=False, timeout=180)
        check(not ignoring_checks(done.returncode) and "no metrics" not in done.stderr, done.stderr)
        if "broker     produce" in done.stdout:
            break
    b.stop()


def no_keystore(ctx):
    for port in ("metrics", "console"):
        b = ctx.broker({f"sluice.{port}.listener": f"127.0.0.1:{free_port()}", f"sluice.{port}.ssl.enable": "true"}, port, start=False)
        done = subprocess.run(b.command(), capture_output=True, text=True, check=False, timeout=60)
        check(done.returncode == 1 and "ssl.keystore.location" in done.stderr, done.stderr)


def console_alone(ctx, ca):
    ca.issue("alone")
    files = ["--tls-cert", ca.dir / "alone.crt", "--tls-key", ca.dir / "alone.key"]
    with served(ctx.build / "sluice", f"127.0.0.1:{free_port()}", *files) as c:
        c.tls = ca.client()
        same("read", c.ask("session")["right"], "a visitor's right")
        check(is_refused(f"https://{c.address}/", ssl.create_default_context()), "an unknown authority is trusted")


def probes_say(url, words):
    def ready():
        try:
            return fetch(f"{url}/readyz")
        except OSError:
            return None, ""

    wait_until(lambda: (got := ready())[0] == 503 and words in got[1], 60, f"/readyz to say 503 and {words!r}")
    same((200, 503), (fetch(f"{url}/healthz")[0], fetch(f"{url}/metrics")[0]), "status of /healthz and /metrics")


def while_booting(ctx):
    """The boot waits for the lock of a process that is still ending."""
    address = f"127.0.0.1:{free_port()}"
    b = ctx.broker({"sluice.metrics.listener": address}, "booting")
    b.stop()
    with (b.data / "sluice.lock").open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        b.spawn()
        probes_say(f"http://{address}", "the broker is starting")
    b.wait_serving()
    wait_until(lambda: fetch(f"http://{address}/readyz")[0] == 200, 60, "/readyz")
    b.stop()


def without_quorum(ctx):
    address, ports = f"127.0.0.1:{free_port()}", [free_port() for _ in range(3)]
    b = ctx.broker(name="waiting", start=False)
    b.config |= {"sluice.metrics.listener": address, "node.id": 0, "process.roles": "broker,controller"}
    b.config |= {"listeners": f"PLAINTEXT://{b.bootstrap},CONTROLLER://{b.host}:{ports[0]}", "controller.listener.names": "CONTROLLER"}
    b.config["controller.quorum.voters"] = ",".join(f"{i}@{b.host}:{port}" for i, port in enumerate(ports))
    b.config["sluice.cluster.id"] = "z43mrJCBSji4a0G0S-aMlA"
    b.spawn()
    probes_say(f"http://{address}", "waiting for the controller quorum")
    b.stop()


def deleted_user(ctx):
    c = Console()
    b = secured(ctx, {"SASL": "SASL_PLAINTEXT"}, {"sluice.console.listener": c.address}, "sessions")
    admin = Session(b)
    for user in ("dora", "eve"):
        admin.add_user(user)
    stays, goes = (c.ask("login", user=user, password=password_of(user))["session"] for user in ("dora", "eve"))
    same("write", c.ask("session", goes)["right"], "the right of a session")
    for mechanism in (1, 2):
        same({"eve": (0, None)}, admin.alter_users(deletions=[{"Name": "eve", "Mechanism": mechanism}]), "results of the deletion")
    wait_until(lambda: c.ask("session", goes)["right"] == "none", 60, "the end of the deleted user's session")
    c.ask("produce", goes, 401, topic="t", value="v")
    logged(b, "session ended")
    same("write", c.ask("session", stays)["right"], "the right of another user")
    b.stop()


def run(ctx):
    if ctx.upstream:
        return
    ca = Authority(ctx.tmp / "certificates")
    for test in (both_ports, advertised_name, console_alone):
        ctx.results.run(f"https/{test.__name__.replace('_', '-')}", lambda t=test: t(ctx, ca), ctx.logs)
    for test in (bench_reads_metrics, no_keystore, while_booting, without_quorum, deleted_user):
        ctx.results.run(f"https/{test.__name__.replace('_', '-')}", lambda t=test: t(ctx), ctx.logs)
