"""TLS: each kind of key store on a listener of its own, and clients that write and read over it.

The stores are made here by openssl and keytool, and hold one certificate of an authority that the clients trust.
"""

import json
import pathlib
import socket
import ssl
import struct
import subprocess

from lib import wire
from lib.drivers import tool
from lib.results import check, same
from lib.wait import free_port

PASSWORD = "s3cret"
PY = pathlib.Path(__file__).resolve().parent.parent / "py" / "tls.py"
# What each listener is named after.
STORES = ("jks", "pkcs12", "old", "pem", "text")
NODE = """
const { Kafka, logLevel } = require(process.argv[1] + '/node_modules/kafkajs');
const [bootstrap, topic, ca] = process.argv.slice(2);
(async () => {
    const ssl = { ca: [require('fs').readFileSync(ca, 'utf-8')] };
    const kafka = new Kafka({ brokers: [bootstrap], ssl, connectionTimeout: 30000, logLevel: logLevel.NOTHING });
    const p = kafka.producer();
    await p.connect();
    const value = require('crypto').randomBytes(300000).toString('hex');
    await p.send({ topic, messages: [{ value }] });
    await p.disconnect();
    const c = kafka.consumer({ groupId: 'node' });
    await c.connect();
    await c.subscribe({ topic, fromBeginning: true });
    await c.run({ eachMessage: async ({ message }) => {
        console.log(JSON.stringify({ same: message.value.toString() === value }));
        process.exit(0);
    } });
})().catch((e) => { console.error(e); process.exit(1); });
"""


def shell(directory, *command):
    subprocess.run(command, cwd=directory, check=True, capture_output=True, timeout=60)


def make_stores(d):
    """ca.pem, and the same key and certificate as STORES; returns the text of both."""
    d.mkdir()
    ec = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"]
    shell(d, "openssl", "req", "-x509", *ec, "-keyout", "ca.key", "-out", "ca.pem", "-subj", "/CN=ca", "-days", "90")
    shell(d, "openssl", "req", "-newkey", "rsa:2048", "-nodes", "-keyout", "key", "-out", "csr", "-subj", "/CN=broker")
    (d / "ext").write_text("subjectAltName=DNS:localhost,IP:127.0.0.1")
    sign = ["-CA", "ca.pem", "-CAkey", "ca.key", "-CAcreateserial", "-extfile", "ext", "-days", "90"]
    shell(d, "openssl", "x509", "-req", "-in", "csr", "-out", "cert", *sign)
    pack = ["openssl", "pkcs12", "-export", "-in", "cert", "-inkey", "key", "-certfile", "ca.pem", "-name", "broker"]
    shell(d, *pack, "-passout", f"pass:{PASSWORD}", "-out", "pkcs12")
    shell(d, *pack, "-passout", f"pass:{PASSWORD}", "-out", "old", "-legacy")
    take = ["-srckeystore", "pkcs12", "-srcstoretype", "PKCS12", "-srcstorepass", PASSWORD]
    give = ["-destkeystore", "jks", "-deststoretype", "JKS", "-deststorepass", PASSWORD, "-noprompt"]
    shell(d, "keytool", "-importkeystore", *take, *give)
    key, cert = (d / "key").read_text(), (d / "cert").read_text()
    (d / "pem").write_text(key + cert)
    return key, cert


def settings(d, ports, key, cert):
    names = [s.upper() for s in STORES]
    doors = ",".join(f"{n}://127.0.0.1:{ports[n]}" for n in [*names, "PLAINTEXT"])
    conf = {
        "listeners": doors,
        "advertised.listeners": doors,
        "listener.security.protocol.map": ",".join([f"{n}:SSL" for n in names] + ["PLAINTEXT:PLAINTEXT", "CONTROLLER:PLAINTEXT"]),
        "listener.name.pem.ssl.keystore.type": "PEM",
        "listener.name.text.ssl.keystore.type": "PEM",
        "listener.name.text.ssl.keystore.key": " ".join(key.split("\n")),
        "listener.name.text.ssl.keystore.certificate.chain": " ".join(cert.split("\n")),
    }
    for store in ("jks", "pkcs12", "old", "pem"):
        conf[f"listener.name.{store}.ssl.keystore.location"] = str(d / store)
        if store != "pem":
            conf[f"listener.name.{store}.ssl.keystore.type"] = "JKS" if store == "jks" else "PKCS12"
            conf[f"listener.name.{store}.ssl.keystore.password"] = PASSWORD
            conf[f"listener.name.{store}.ssl.key.password"] = PASSWORD
    return conf


def python_client(ctx, client, bootstrap, topic, ca):
    done = subprocess.run(
        [f"{ctx.deps}/venv/bin/python3", str(PY), client, bootstrap, topic, ca], capture_output=True, text=True, timeout=120, check=False
    )
    same("504 of 504", done.stdout.strip(), f"records read by {client}; {done.stderr[-800:]}")


def java_client(ctx, bootstrap, topic, ca):
    conf = ctx.tmp / "client.properties"
    conf.write_text(f"security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={ca}\n")
    lines = "".join(f"{i} {'v' * 300}\n" for i in range(2000))
    at = ["--bootstrap-server", bootstrap, "--topic", topic]
    put = tool(ctx.deps, "org.apache.kafka.tools.ConsoleProducer", *at, "--command-config", str(conf))
    subprocess.run(put, input=lines, text=True, check=True, capture_output=True, timeout=120)
    take = [*at, "--command-config", str(conf), "--from-beginning", "--max-messages", "2000", "--timeout-ms", "30000"]
    get = tool(ctx.deps, "org.apache.kafka.tools.consumer.ConsoleConsumer", *take)
    done = subprocess.run(get, text=True, check=True, capture_output=True, timeout=120)
    check(done.stdout == lines, f"Java read {len(done.stdout)} bytes of {len(lines)}, or other ones")


def node_client(ctx, bootstrap, topic, ca):
    command = ["node", "-e", NODE, str(ctx.deps / "node"), bootstrap, topic, ca]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=True)
    same({"same": True}, json.loads(done.stdout), "what kafkajs read")


def versions(port, ca):
    """TLS 1.2 and 1.3 are served, older ones are not."""
    for version, served in ((ssl.TLSVersion.TLSv1_1, False), (ssl.TLSVersion.TLSv1_2, True), (ssl.TLSVersion.TLSv1_3, True)):
        context = ssl.create_default_context(cafile=ca)
        context.set_ciphers("ALL:@SECLEVEL=0")
        context.minimum_version = context.maximum_version = version
        try:
            with socket.create_connection(("127.0.0.1", port), 60) as s, context.wrap_socket(s, server_hostname="localhost"):
                got = True
        except ssl.SSLError:
            got = False
        same(served, got, f"{version.name} is served")


def plaintext_client(port):
    """It is sent nothing that it could take for an answer."""
    body = struct.pack(">hhih", 18, 0, 1, -1)
    with socket.create_connection(("127.0.0.1", port), 60) as s:
        s.sendall(struct.pack(">i", len(body)) + body)
        same(b"", s.recv(100), "bytes on a TLS port for a plaintext client")


def run(ctx):
    key, cert = make_stores(ctx.tmp / "stores")
    ca = str(ctx.tmp / "stores" / "ca.pem")
    ports = {s.upper(): free_port() for s in STORES}
    broker = ctx.broker(name="tls", start=False)
    broker.config = settings(ctx.tmp / "stores", {**ports, "PLAINTEXT": broker.port}, key, cert)
    if ctx.upstream:
        broker.config["listeners"] += f",CONTROLLER://127.0.0.1:{broker.controller_port}"
    broker.config |= {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1}
    broker.start()
    topics = {"JKS": "confluent", "PKCS12": "kafka-python", "OLD": "aiokafka", "PEM": "java", "TEXT": "kafkajs"}
    with wire.Connection(broker.host, broker.port) as c:
        for topic in topics.values():
            same(0, c.create_topic(topic, 1), "error of CreateTopics")
            c.wait_for_leaders(topic, 1)
    for name, topic in topics.items():
        bootstrap = f"127.0.0.1:{ports[name]}"
        client = {"java": java_client, "kafkajs": node_client}.get(topic)
        args = (ctx, bootstrap, topic, ca) if client else (ctx, topic, bootstrap, topic, ca)
        ctx.results.run(f"tls/{name.lower()}-{topic}", lambda f=client or python_client, a=args: f(*a), ctx.logs)
    ctx.results.run("tls/versions", lambda: versions(ports["JKS"], ca), ctx.logs)
    if broker.kind == "sluice":  # upstream sends an alert, of which Java clients run out of memory
        ctx.results.run("tls/plaintext-client", lambda: plaintext_client(ports["JKS"]), ctx.logs)
    ctx.results.run("tls/clean-stop", broker.stop, ctx.logs)
