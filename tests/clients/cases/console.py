"""The console's door: who is let in, what each may do, and what its API refuses. Its pages: console_pages.py."""

import base64
import contextlib
import http.client
import json
import socket
import subprocess

from cases.cli import Cli
from lib.console import Console, keep_up, served
from lib.results import check, same
from lib.wait import free_port, wait_until

READING = ["cluster", "topics", "topic", "groups", "group", "offsets", "records", "broker", "clients", "call", "mirrors"]
READING += ["subjects", "subject", "schema", "schema-check", "traffic", "slow", "export", "headroom"]
CHANGING = ["CreateTopics", "CreatePartitions", "DeleteTopics", "DeleteRecords", "IncrementalAlterConfigs", "OffsetCommit", "DeleteGroups"]
CHANGING += ["DeleteAcls", "AlterClientQuotas"]
ALL = [{"partition": 0, "at": 0, "until": 1}]


def creation(name):
    topic = {"name": name, "numPartitions": 1, "replicationFactor": 1}
    return {"api": "CreateTopics", "request": {"topics": [topic], "timeoutMs": 30000}}


def token_of(broker):
    return wait_until(lambda: [p.read_text().strip() for p in broker.data.glob("sluice.token")], 60, "the token")[0]


def foreign(c):
    for host in ("rebound.example", "localhost.rebound.example", "127.0.0.1.rebound.example:80"):
        c.ask("cluster", status=421, fields={"Host": host})
    for host in ("localhost:1", "[::1]:8080", "Console.Example"):
        c.ask("cluster", fields={"Host": host, "Origin": f"https://{host}"})
    for origin in ("null", "http://127.0.0.1:1", "http://localhost"):
        c.ask("cluster", status=403, fields={"Origin": origin})
    c.ask("cluster", status=415, fields={"Content-Type": "text/plain; application/json"})
    for method in ("GET", "OPTIONS"):
        status, headers, _ = c.request(method, "/api/cluster")
        same((405, None), (status, headers["Access-Control-Allow-Origin"]), method)
    _, headers, _ = c.request("GET", "/")
    check("frame-ancestors 'none'" in headers["Content-Security-Policy"], "other sites may frame it")
    same(304, c.request("GET", "/", headers={"If-None-Match": headers["ETag"]})[0], "status of what the browser has")
    same(404, c.request("GET", "/../sluice.token")[0], "status of a path that leads out")


def rights(c, token):
    """A visitor reads and changes nothing; some requests pass for nobody."""
    for bearer in (None, token[:-1], token + "0"):
        c.ask("produce", bearer, 401, topic="t", value="v")
        c.ask("schema-save", bearer, 401, subject="s", type="AVRO", schema='"int"')
        c.ask("acl", bearer, 401)
        c.ask("reset", bearer, 401, group="g", to="end")
        for api in CHANGING:
            c.ask("call", bearer, 401, api=api)
    for api in ("Envelope", "SaslHandshake", "SaslAuthenticate", "CreateDelegationToken", "WriteTxnMarkers", "Fetch", "Metadata\0"):
        c.ask("call", token, 403, api=api)
    c.ask("call", api="Metadata", request={"topics": [{"name": "asked-for"}], "allowAutoTopicCreation": True})
    c.ask("records", status=404, topic="asked-for", parts=ALL)
    same(None, c.ask("call", token, **creation("t")).get("refused"), "error of CreateTopics")
    same("TOPIC_ALREADY_EXISTS", c.ask("call", token, **creation("t"))["refused"], "error of a second one")
    same(["t"], [t["name"] for t in c.ask("topics")["topics"]], "topics")
    c.ask("produce", token, topic="t", value="grüß\0")
    same("grüß\0".encode(), base64.b64decode(c.ask("records", topic="t", parts=ALL)["records"][0]["value"]["base64"]), "the value")


def bad_input(c, token):
    for wrong in ({"value": {"a": 1}}, {"partition": 1}, {"headers": {"a": "b"}}, {"headers": [{"value": "v"}]}, {"topic": ""}):
        c.ask("produce", token, 400, **{"topic": "t", **wrong})
    for parts in (None, [1], ALL * 2, [{"partition": 1, "at": 0, "until": 1}]):
        c.ask("records", status=400, topic="t", parts=parts)
    same([], c.ask("records", topic="t", parts=[{"partition": 0, "at": 2**62, "until": 2**63 - 1}])["records"], "records beyond the end")
    c.ask("call", status=400, api="Metadata", request=[])
    c.ask("produce", token, 413, topic="t", value="v" * 300000)
    c.ask("login", status=413, token="t" * 5000)
    c.ask("session", status=431, fields={"Cookie": "c" * 40000})
    with socket.create_connection(("127.0.0.1", c.port), 60) as s:
        s.sendall(b"GET / HTTP/1.1\r\n\r\n")
        same(b"HTTP/1.1 400", s.makefile("rb").read()[:12], "status without a Host")
    with contextlib.ExitStack() as silent:
        for _ in range(150):
            silent.enter_context(socket.create_connection(("127.0.0.1", c.port))).sendall(b"GET / HT")
            c.ask("session")


def stalled(c, token):
    """Clients that pause within a request or a response hold nobody up: others are served before they time out."""
    c.ask("call", token, **creation("large"))
    for _ in range(2):
        c.ask("produce", token, topic="large", value="v" * 200000)
    body = json.dumps({"topic": "large", "parts": [{"partition": 0, "at": 0, "until": 2}], "bytes": 200000})
    head = f"POST /api/records HTTP/1.1\r\nHost: {c.address}\r\nAuthorization: Bearer {token}\r\nContent-Type: application/json\r\n"
    request = f"{head}Content-Length: {len(body)}\r\n\r\n{body}".encode()
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(socket.socket()) for _ in range(8)]
        for s in clients:
            s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            s.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 536)  # this keeps the server's send buffer small
            s.settimeout(60)
            s.connect(("127.0.0.1", c.port))
            s.sendall(request[:-1])
        c.ask("topics", token)
        responses = [stack.enter_context(http.client.HTTPResponse(s)) for s in clients]
        for s, response in zip(clients, responses, strict=True):
            s.sendall(request[-1:])
            response.begin()
        c.ask("topics", token)
        for response in responses:
            check(len(response.read()) > 400000, "a client that paused gets its whole response")
    delete(c, token, "large")


def delete(c, token, topic):
    shown = wait_until(lambda: c.ask("topic", token, None, topic=topic).get("topic"), 60, f"the console to know {topic}")
    c.ask("call", token, api="DeleteTopics", request={"topicNames": [topic], "timeoutMs": 30000}, topicId=shown["id"], confirmed=True)


def rules(c, token):
    """What the pages do not offer is refused without them too."""

    def call(status, api, **request):
        return c.ask("call", token, status, api=api, request=request, confirmed=True)

    for name in ("__consumer_offsets", "__transaction_state", "__share_group_state"):
        call(403, "DeleteTopics", topicNames=["t", name], timeoutMs=30000)
        call(403, "DeleteRecords", topics=[{"name": name, "partitions": [{"partitionIndex": 0, "offset": -1}]}])
        call(403, "CreatePartitions", topics=[{"name": name, "count": 99, "assignments": None}])
        c.ask("call", token, 403, **creation(name))
        c.ask("produce", token, 403, topic=name, value="v")
    call(403, "IncrementalAlterConfigs", resources=[{"resourceType": 32, "resourceName": "g", "configs": []}])
    acl = {"resourceTypeFilter": 2, "resourceNameFilter": "t", "patternTypeFilter": 3, "principalFilter": "User:a", "hostFilter": "*",
           "operation": 3, "permissionType": 3}  # fmt: skip
    for key, value in acl.items():
        call(403, "DeleteAcls", filters=[{**acl, key: None if isinstance(value, str) else 1}])
    call(200, "DeleteAcls", filters=[acl])
    call(403, "CreateAcls", creations=[])  # it would bypass the checks of /api/acl
    c.ask("acl", token, 400, principal="a", host="*", name="t", resource=1, operation=3, permission=3)
    same(["t"], [t["name"] for t in c.ask("topics")["topics"]], "topics")


def units(c, token):
    request = creation("units")
    request["request"]["topics"][0]["configs"] = [{"name": "retention.bytes", "value": "1GiB"}]
    same(None, c.ask("call", token, **request).get("refused"), "error of CreateTopics")
    topic = {"resourceType": 2, "resourceName": "units"}
    change = {**topic, "configs": [{"name": "retention.ms", "configOperation": 0, "value": "30d"}]}
    same(None, c.ask("call", token, api="IncrementalAlterConfigs", request={"resources": [change]}).get("refused"), "error of the change")
    asked = {"resources": [{**topic, "configurationKeys": ["retention.bytes", "retention.ms"]}]}
    values = {s["value"] for s in c.ask("call", api="DescribeConfigs", request=asked)["answer"]["results"][0]["configs"]}
    same({str(2**30), "2592000000"}, values, "settings")
    delete(c, token, "units")


def links(c, cli, broker):
    token, file = token_of(broker), broker.data / "sluice.token"
    same(0o600, file.stat().st_mode & 0o777, "mode of the token's file")
    code = cli.text("console", "link", file).strip().split("code=")[1]
    session = c.ask("login", token=code)["session"]
    c.ask("login", status=403, token=code)
    same("write", c.ask("session", session)["right"], "right of a session")
    c.ask("logout", session)
    same("read", c.ask("session", session)["right"], "right after its end")
    broker.stop()
    broker.config["sluice.console.anonymous"] = "none"
    broker.start()
    keep_up(broker)
    c.ask("login", status=403, token=code)
    for name in READING:
        c.ask(name, status=401)
    same(1, c.ask("cluster", token)["topics"], "topics for the token of the life before")
    log = broker.log_path.read_text()
    check(str(file) in log and not any(secret in log for secret in (token, code, session)), "the log names the file, and no secret")


def taken_port(ctx, c):
    second = ctx.broker({"sluice.console.listener": c.address}, "second", start=False)
    done = subprocess.run(second.command(), capture_output=True, text=True, check=False, timeout=60)
    check(done.returncode == 1 and "sluice.console.listener" in done.stderr and not second.data.exists(), done.stderr)


def alone(ctx):
    """`sluice console serve` shows any cluster, and waits for one that is not there yet."""
    broker = ctx.broker(name="any", start=False)
    cli = Cli(ctx, broker.bootstrap)
    with served(cli.program, broker.bootstrap) as c:
        check("does not respond" in c.ask("cluster", status=502)["error"], "no word of the cluster's absence")
        broker.start()
        cli.run("topic", "create", "wide", "-p", "130")  # more than one request asks for
        cli.run("produce", "wide", "-p", "129", "-z", "zstd", data=b"one\n" * 30)
        cli.run("consume", "wide", "-g", "g", "-n", "10")
        wait_until(lambda: c.ask("cluster", status=None).get("lag") == 20, 60, "the group's lag")
        topic = c.ask("topic", topic="wide")["topic"]
        same((30, 1, cli.rows("topic", "size", "wide")[0]["size"]), (topic["records"], topic["groups"], topic["size"]), "the topic")
        c.ask("broker", status=404)
    broker.stop()


def run(ctx):
    ctx.results.run("console/alone", lambda: alone(ctx), ctx.logs)
    if ctx.upstream:
        return
    c = Console()
    # As with a port that is mapped outside of a container, nothing listens at what clients are told.
    broker = ctx.broker({"sluice.console.listener": c.address, "sluice.console.hosts": "other.example, console.example",
                         "advertised.listeners": f"PLAINTEXT://127.0.0.1:{free_port()}"})  # fmt: skip
    keep_up(broker)
    for name, body in (
        ("foreign", lambda: foreign(c)),
        ("rights", lambda: rights(c, token_of(broker))),
        ("bad-input", lambda: bad_input(c, token_of(broker))),
        ("rules", lambda: rules(c, token_of(broker))),
        ("units", lambda: units(c, token_of(broker))),
        ("stalled", lambda: stalled(c, token_of(broker))),
        ("links", lambda: links(c, Cli(ctx, broker.bootstrap), broker)),
        ("taken-port", lambda: taken_port(ctx, c)),
    ):
        ctx.results.run(f"console/{name}", body, ctx.logs)
    broker.stop()
