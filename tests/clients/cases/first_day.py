"""Setups that people bring from Kafka's scripts and from Bitnami's image, started as they are. For Sluice only."""

import contextlib
import ssl
import subprocess

from lib import certs, wire
from lib.logins import FAILED, PLAIN, SECRET, Session, password_of, secured
from lib.findings import bare_environment
from lib.results import check, require, same
from lib.wait import free_port, wait_until


@contextlib.contextmanager
def serving(ctx, name, arguments, variables=None):
    """Runs sluiced with these arguments until the block ends, and gives a function that returns its log."""
    log = ctx.tmp / f"{name}.log"
    command = [ctx.build / "sluiced", *arguments, "--set", "sluice.reactors=1", "--set", "sluice.pin.cores=false"]
    env = {**bare_environment(), **(variables or {})}
    with log.open("wb") as out, subprocess.Popen(command, cwd=ctx.tmp, env=env, stdout=out, stderr=out) as proc:
        try:
            wait_until(lambda: proc.poll() is not None or " serving " in log.read_text(), 120, "the broker to serve")
            check(proc.poll() is None, f"the broker ended: {log.read_text()}")
            yield log.read_text
            proc.terminate()
            same(0, proc.wait(60), f"exit status; {log.read_text()}")
        finally:
            proc.kill()


def run_tool(ctx, *command):
    return subprocess.run([ctx.build / command[0], *command[1:]], cwd=ctx.tmp, capture_output=True, text=True, timeout=120, check=False)


def admits(ca, port, pem=None):
    try:
        with wire.Connection("127.0.0.1", port, 60, tls=ca.client(pem)) as c:
            return bool(c.metadata().brokers)
    except (ssl.SSLError, OSError, EOFError):
        return False


def bitnami(ctx, name, ca, protocols, more):
    """The variables of a broker with these listeners, and its ports."""
    ports = {listener: free_port() for listener in protocols}
    return ports, {
        "KAFKA_CFG_LOG_DIRS": str(ctx.tmp / name),
        "KAFKA_CFG_LISTENERS": ",".join(f"{listener}://127.0.0.1:{port}" for listener, port in ports.items()),
        "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP": ",".join(f"{listener}:{p}" for listener, p in protocols.items()),
        "KAFKA_MOUNTED_CONF_DIR": str(ca.dir.parent),
        **more,
    }


def listener_client_auth(ctx, ca):
    stores = {"KAFKA_CFG_SSL_KEYSTORE_LOCATION": str(ca.dir / "broker.pem"), "KAFKA_CFG_SSL_TRUSTSTORE_LOCATION": str(ca.crt)}
    more = {**stores, "KAFKA_TLS_EXTERNAL_CLIENT_AUTH": "required"}
    ports, variables = bitnami(ctx, "listener", ca, {"EXTERNAL": "SSL", "OPEN": "SSL"}, more)
    with serving(ctx, "listener", ["--from-env"], variables):
        got = [admits(ca, ports["EXTERNAL"]), admits(ca, ports["EXTERNAL"], ca.dir / "client.pem"), admits(ca, ports["OPEN"])]
        same([False, True, True], got, "admitted without a certificate, with one, and on the other listener")


def mounted_stores(ctx, ca, kind):
    """Bitnami's default requires certificates on SSL listeners, and not on SASL_SSL ones."""
    (ctx.tmp / "passwords").write_text(password_of("ann") + "\n")
    more = {"KAFKA_TLS_TYPE": kind, "KAFKA_CERTIFICATE_PASSWORD": SECRET, "KAFKA_CFG_SASL_ENABLED": "true"}
    more |= {"KAFKA_CLIENT_USERS": "ann", "KAFKA_CLIENT_PASSWORDS_FILE": str(ctx.tmp / "passwords")}
    if kind == "JKS":  # only keytool marks certificates as trusted in such a store
        more["KAFKA_TLS_TRUSTSTORE_FILE"] = str(ca.crt)
    ports, variables = bitnami(ctx, kind, ca, {"SSL": "SSL", "CLIENT": "SASL_SSL"}, more)
    with serving(ctx, kind, ["--from-env"], variables) as log:
        got = [admits(ca, ports["SSL"], pem) for pem in (None, ca.dir / "client.pem")]
        same([False, True], got, "admitted without and with a certificate")
        client = ["kcat", "-L", "-m", "60", "-b", f"127.0.0.1:{ports['CLIENT']}"]
        settings = ["security.protocol=SASL_SSL", f"ssl.ca.location={ca.crt}", "sasl.mechanism=SCRAM-SHA-512", "sasl.username=ann"]
        settings.append(f"sasl.password={password_of('ann')}")
        subprocess.run([*client, *(word for s in settings for word in ("-X", s))], check=True, capture_output=True, timeout=120)
        check("sasl.enabled is not a broker's key and has no effect: remove it" in log() and SECRET not in log(), log())


def start_script(ctx):
    """A JAAS file in KAFKA_OPTS without --from-env, as with kafka-server-start.sh."""
    jaas = ctx.tmp / "jaas.conf"
    jaas.write_text(f'KafkaServer {{ {PLAIN} user_ann="{password_of("ann")}"; }};')
    config = {"sasl.enabled.mechanisms": "PLAIN", "listener.name.sasl.plain.sasl.jaas.config": None}
    b = secured(ctx, {"SASL": "SASL_PLAINTEXT"}, config, name="script", start=False)
    b.wrapper = ["env", f"KAFKA_OPTS=-Xmx1g -Djava.security.auth.login.config={jaas}"]
    b.start()
    same([0, FAILED], [Session(b, "SASL").plain(user)["ErrorCode"] for user in ("ann", "bob")], "logins")
    b.stop()


def override(ctx):
    (ctx.tmp / "server.properties").write_text("num.partitions=2\n")
    done = run_tool(ctx, "sluiced", "server.properties", "--override", "num.partitions=5", "--override=node.id=7", "--print-config")
    check({"num.partitions=5", "node.id=7"} <= set(done.stdout.splitlines()), done.stderr)


def missing_parents(ctx):
    """A new broker creates them. For one that has data, a missing parent is a missing disk."""
    listeners = ["--set", f"listeners=PLAINTEXT://127.0.0.1:{free_port()}"]
    with serving(ctx, "parents", [*listeners, "--set", f"log.dirs={ctx.tmp}/one/kafka/logs/,two//kafka/logs"]):
        check(all((ctx.tmp / d / "kafka/logs/meta.properties").exists() for d in ("one", "two")), "a directory is not formatted")
    (ctx.tmp / "two").rename(ctx.tmp / "unmounted")
    with serving(ctx, "parents", [*listeners, "--set", "log.dirs=one/kafka/logs,two/kafka/logs"]):
        check(not (ctx.tmp / "two").exists(), "a directory was created in place of a missing disk")
    (ctx.tmp / "format.properties").write_text("log.dirs=three/kafka/logs\n")
    done = run_tool(ctx, "sluice", "format", "-t", "first-day", "-c", "format.properties")
    check((ctx.tmp / "three/kafka/logs/meta.properties").exists(), done.stderr)


def comment_after_a_value(ctx):
    for line, status in (("log.dirs=/data  # disk", 0), ("num.partitions=3\t# each", 2), (f"ssl.key.password={SECRET} # old", 0)):
        (ctx.tmp / "comment.properties").write_text(f"# A comment.\n{line}\n")
        done = run_tool(ctx, "sluiced", "comment.properties", "--print-config")
        same(status, done.returncode, f"exit status for {line}")
        check("comment.properties:2: " in done.stderr and "does not begin a comment" in done.stderr, done.stderr)
        check(SECRET not in done.stderr, "a secret is shown")
    (ctx.tmp / "comment.properties").write_text("log.dirs=/data#1\n")
    same("", run_tool(ctx, "sluiced", "comment.properties", "--print-config").stderr, "the log for a # inside a word")


def single_replica(ctx, name, more):
    """A broker without data would wait for ZooKeeper, so `more` comes with the second start."""
    address = f"127.0.0.1:{free_port()}"
    settings = ["default.replication.factor=3", "min.insync.replicas=2"]
    arguments = [word for s in (*settings, f"listeners=PLAINTEXT://{address}", f"log.dirs={name}") for word in ("--set", s)]
    for setting in more:
        with serving(ctx, name, arguments):
            arguments += ["--set", setting]
    with serving(ctx, name, arguments) as log:
        doctor = run_tool(ctx, "sluice", "doctor", "-b", address)
        same(0, doctor.returncode, "exit status of sluice doctor")
        for text, level in ((log(), "WARN"), (doctor.stdout, "warning")):
            warnings = [line for line in text.splitlines() if level in line and "counts as 1" in line]
            same(settings, [s for s in settings for line in warnings if s in line], f"the warnings in {text}")


def no_zookeeper():
    require("libzookeeper-st-dev")
    return [f"zookeeper.connect=127.0.0.1:{free_port()}"]


def quoted_directory(ctx):
    """Quotes are refused, unless an earlier release has stored records under that name."""
    keys = ["--set", f"listeners=PLAINTEXT://127.0.0.1:{free_port()}", "--set", "sluice.journal.file.bytes=1048576", "--set"]
    done = run_tool(ctx, "sluiced", *keys, 'log.dirs="quoted"', "--print-config")
    check(done.returncode == 2 and "remove the quotes" in done.stderr, done.stderr)
    with serving(ctx, "unquoted", [*keys, "log.dirs=quoted"]):
        pass
    done = run_tool(ctx, "sluiced", *keys, 'log.dirs=quoted,"added"', "--print-config")
    check(done.returncode == 2 and "remove the quotes" in done.stderr, done.stderr)
    (ctx.tmp / "quoted").rename(ctx.tmp / '"quoted"')
    with serving(ctx, "quoted", [*keys, 'log.dirs="quoted"']) as log:
        check("the quotes around its value are part of it" in log() and " formatted " not in log(), log())


def run(ctx):
    if ctx.upstream:
        return
    ca = certs.Authority(ctx.tmp / "config/certs")
    ca.issue("client")
    ca.issue("broker")
    ca.run("openssl", "pkcs12", "-export", "-in", "broker.pem", "-passout", f"pass:{SECRET}", "-out", "kafka.keystore.jks")
    for name, source in (("keystore.key", "broker.key"), ("keystore.pem", "broker.crt"), ("truststore.pem", "ca.crt")):
        (ca.dir / f"kafka.{name}").symlink_to(source)
    for name, test in {
        "bitnami/listener-client-auth": lambda: listener_client_auth(ctx, ca),
        "bitnami/jks": lambda: mounted_stores(ctx, ca, "JKS"),
        "bitnami/pem": lambda: mounted_stores(ctx, ca, "PEM"),
        "jaas-file-in-kafka-opts": lambda: start_script(ctx),
        "override": lambda: override(ctx),
        "quoted-directory": lambda: quoted_directory(ctx),
        "missing-parents": lambda: missing_parents(ctx),
        "comment-after-a-value": lambda: comment_after_a_value(ctx),
        "single-replica": lambda: single_replica(ctx, "standalone", []),
        "single-replica-without-zookeeper": lambda: single_replica(ctx, "zookeeper", no_zookeeper()),
    }.items():
        ctx.results.run(f"first_day/{name}", test)
