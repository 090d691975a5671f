"""After the change of a certificate authority, the console and the registry of a broker trust no server of the old one. For Sluice only."""

import contextlib
import select
import socket
import ssl
import threading

from cases.cli import Cli
from lib import logins
from lib.certs import Authority, renewals
from lib.console import Console, keep_up
from lib.logins import password_of
from lib.results import check
from lib.schema_registry import Api
from lib.wait import free_port, wait_until

ALICE = {"user": "alice", "password": password_of("alice")}
DYNAMIC = "listener.name.users.ssl.truststore.location"


class Advertised:
    """The broker's advertised address. It passes connections on, until it is given a certificate and responds itself."""

    def __init__(self):
        self.port, self.target, self.context, self.ended = free_port(), None, None, False
        self.handshakes = []  # whether each has succeeded
        self.listener = socket.create_server(("127.0.0.1", self.port))
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self):
        self.ended = True
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, client):
        with client, contextlib.suppress(OSError):
            if context := self.context:
                return self.respond(client, context)
            with socket.create_connection(("127.0.0.1", self.target)) as broker:
                while not self.context and not self.ended:
                    for source in select.select([client, broker], [], [], 0.05)[0]:
                        if not (data := source.recv(65536)):
                            return None
                        (broker if source is client else client).sendall(data)
        return None

    def respond(self, client, context):
        try:
            context.wrap_socket(client, server_side=True).close()
            self.handshakes.append(True)
        except OSError:
            self.handshakes.append(False)

    def show(self, pem):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(pem)
        self.context = context


class Scene:
    def __init__(self, ctx, name, address):
        self.address, self.console, self.api, self.metrics = address, Console(), Api(), f"127.0.0.1:{free_port()}"
        self.old, self.new = Authority(ctx.tmp / name / "old"), Authority(ctx.tmp / name / "new", "new")
        self.trust, self.key = self.old.dir / "trust.crt", self.old.issue("broker")
        self.trust.write_text(self.old.crt.read_text())
        jaas = f'{logins.PLAIN} username="bob" password="{password_of("bob")}" ' + " ".join(
            f'user_{user}="{password_of(user)}"' for user in ("alice", "bob")
        )
        config = logins.stores(self.old.dir, "broker") | {
            "ssl.truststore.location": self.trust,
            "inter.broker.listener.name": "USERS",
            "sasl.enabled.mechanisms": "PLAIN",
            "sasl.mechanism.inter.broker.protocol": "PLAIN",
            "listener.name.users.plain.sasl.jaas.config": f"{jaas};",
            "sluice.tls.reload.ms": 100,
            "sluice.metrics.listener": self.metrics,
            "sluice.console.listener": self.console.address,
            "sluice.registry.listener": self.api.address,
        }
        b = self.broker = logins.secured(ctx, {"USERS": "SASL_SSL"}, config, name, start=False)
        address.target = b.ports["USERS"]
        b.config["advertised.listeners"] = f"PLAINTEXT://{b.bootstrap},USERS://127.0.0.1:{address.port}"
        b.start()
        keep_up(b)
        self.cli = Cli(ctx, b.bootstrap)
        self.api.wait_ready()

    def renew(self, change):
        before = renewals(self.metrics)["ok"]
        change()
        wait_until(lambda: renewals(self.metrics)["ok"] > before, 60, "the renewal")

    def replace(self, path, *sources):
        fresh = path.with_name("next")
        fresh.write_text("".join(source.read_text() for source in sources))
        self.renew(lambda: fresh.replace(path))

    def logs_in(self):
        self.console.ask("login", **ALICE)

    def distrusts(self, authority):
        """The registry connects anew as the broker's user, and the console as the one who signs in."""
        self.address.show(authority.issue("stranger"))
        self.console.ask("login", status=502, **ALICE)
        seen = len(self.address.handshakes)
        wait_until(lambda: len(self.address.handshakes) > seen + 1, 60, "the registry to connect")
        check(not any(self.address.handshakes), f"a server of a removed authority is trusted: {self.address.handshakes}")
        self.broker.kill()


def in_three_steps(s):
    s.replace(s.trust, s.old.crt, s.new.crt)
    s.logs_in()
    s.replace(s.key, s.new.issue("broker"))
    s.replace(s.trust, s.new.crt)
    s.logs_in()
    s.distrusts(s.old)


def before_the_certificate(s):
    """An authority whose key has leaked is removed at once."""
    s.replace(s.trust, s.new.crt)
    s.distrusts(s.old)


def dynamic_truststore(s):
    """It first has only the authority of clients, and the static one keeps the old authority throughout."""
    s.renew(lambda: s.cli.run("config", "set", "broker", "1", f"{DYNAMIC}={s.new.crt}"))
    s.logs_in()
    s.replace(s.key, s.new.issue("broker"))
    s.logs_in()
    s.distrusts(s.old)


def static_beside_dynamic(s):
    """The dynamic truststore has only the authority of clients, and the brokers' own leaves the static one."""
    s.renew(lambda: s.cli.run("config", "set", "broker", "1", f"{DYNAMIC}={s.new.crt}"))
    s.logs_in()
    s.replace(s.trust, s.new.crt)
    s.distrusts(s.old)


def run(ctx):
    def play(test):
        with contextlib.closing(Advertised()) as address:
            test(Scene(ctx, test.__name__, address))

    if ctx.upstream:
        return
    for test in (in_three_steps, before_the_certificate, dynamic_truststore, static_beside_dynamic):
        ctx.results.run(f"removed_authority/{test.__name__.replace('_', '-')}", lambda test=test: play(test), ctx.logs)
