"""Clusters without a plaintext port: nodes log in at each other over TLS, and ACLs hold for what they pass on."""

import base64
import contextlib
import time

from cases.console import creation
from lib.certs import Authority
from lib.cluster import BOTH, BROKER, CLUSTER_ID, CONTROLLER, Cluster, Node, run, three
from lib.console import Console, served
from lib.logins import OAUTH, PLAIN, SCRAM, SECRET, SHA256, SHA512, Session, password_of, sluice, stores
from lib.provider import CLIENT_SECRET, Provider
from lib.results import check, same
from lib.schema_registry import Api
from lib.traffic import under_load
from lib.wait import free_port

OWN = f'username="node" password="{password_of("node")}"'
USERS = " ".join(f'user_{u}="{password_of(u)}"' for u in ("node", "admin"))
IDLE_MS = 1000
FETCH_SESSION_ID_NOT_FOUND = 70


class SecuredNode(Node):
    """The rig's own requests are made as admin. The listener keeps the rig's name, PLAINTEXT, whatever it speaks."""

    def session(self):
        return Session(self, tls=self.cluster.ca.client())

    def as_admin(self):
        s = self.session()
        same(0, s.plain("admin")["ErrorCode"], "error of admin's login")
        return s

    @property
    def ports(self):
        return {"PLAINTEXT": self.port}

    def serving(self):
        return BROKER not in self.roles or self.as_admin().served()

    def connect(self):
        s = self.as_admin()
        connection, s.conn = s.conn, None
        return connection

    def call(self, name, version, request):
        with contextlib.closing(self.as_admin()) as s:
            return s.call(name, version, request)


def cluster(ctx, nodes, config):
    ca = Authority(ctx.tmp / "certificates")
    ca.issue("node")
    base = {
        **stores(ca.dir, "node"),
        "listener.security.protocol.map": "PLAINTEXT:SASL_SSL,CONTROLLER:SASL_SSL",
        "inter.broker.listener.name": "PLAINTEXT",
        "sasl.enabled.mechanisms": f"PLAIN,{SHA256},{SHA512}",
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:admin;User:node;User:CN=node",
        "delegation.token.secret.key": password_of("tokens"),
    }
    for listener in ("plaintext", "controller"):
        base[f"listener.name.{listener}.plain.sasl.jaas.config"] = f"{PLAIN} {OWN} {USERS};"
        base |= {f"listener.name.{listener}.{m.lower()}.sasl.jaas.config": f"{SCRAM} {OWN};" for m in (SHA256, SHA512)}
    c = Cluster(ctx, {**base, **config})
    c.ca = ca
    c.nodes += [SecuredNode(c, i + 1, roles, kind, None) for i, (roles, kind) in enumerate(nodes)]
    return c


def command(c, user, *args, text="", jaas=None):
    mechanism, module = ("PLAIN", PLAIN) if user == "admin" else (SHA256, SCRAM)
    settings = {"security.protocol": "SASL_SSL", **stores(c.ca.dir), "sasl.mechanism": mechanism}
    settings["sasl.jaas.config"] = jaas or f'{module} username="{user}" password="{password_of(user)}";'
    return sluice(c.ctx, ",".join(n.bootstrap for n in c.running), settings, *args, text=text)


def works(done):
    same(0, done.returncode, f"exit status; {done.stderr}")
    return done.stdout


def users_rights_and_tokens(c):
    """Made through one broker, they hold on all."""
    c.create("orders", 3, len(c.brokers))
    works(command(c, "admin", "acl", "allow", "shop", "produce", "--topic", "orders"))
    works(command(c, "admin", "user", "set", "shop", text=password_of("shop")))
    c.until(lambda: not any(n.session().scram("shop", SHA512)["ErrorCode"] for n in c.running), "shop to be known everywhere")
    for n in c.running:
        s = n.session()
        s.scram("shop")
        topic = {"Name": "mine", "NumPartitions": 1, "ReplicationFactor": 1}
        same(29, s.call("CreateTopics", 7, {"Topics": [topic], "timeoutMs": 30000})["Topics"][0]["ErrorCode"], "a topic in shop's name")
        same(31, s.alter_users(deletions=[{"Name": "shop", "Mechanism": 1}])["shop"][0], "a user removed in shop's name")
        token = s.new_token()
        same((0, "shop"), (token["ErrorCode"], token["PrincipalName"]), "error and owner of a token")
    c.until(lambda: not any(n.session().by_token(token)["ErrorCode"] for n in c.running), "the token to be known everywhere")
    jaas = f'{SCRAM} username="{token["TokenId"]}" password="{base64.b64encode(token["Hmac"]).decode()}" tokenauth=true;'
    works(command(c, "shop", "produce", "orders", text="".join(f"{i}{'x' * 20_000}\n" for i in range(200)), jaas=jaas))
    check("AUTHORIZATION_FAILED" in command(c, "shop", "consume", "orders", "--to", "end").stderr, "shop may read")


def end(c):
    c.whole()
    c.stop()
    c.same_replicas("orders", len(c.brokers))
    check(not any(SECRET in n.log_path.read_text() for n in c.nodes if n.kind == "sluice"), "a log has a secret")


def scram(ctx):
    """The nodes' user comes from the format tool. Sessions are short, so every link logs in again."""
    mechanisms = {"sasl.mechanism.inter.broker.protocol": SHA512, "sasl.mechanism.controller.protocol": SHA512}
    c = cluster(ctx, [(BOTH, "sluice")] * 3, {**mechanisms, "listener.name.controller.connections.max.reauth.ms": 3000})
    c.config["listener.name.plaintext.scram-sha-512.connections.max.reauth.ms"] = 3000
    c.config["sluice.tls.key.update.bytes"] = 1024  # in both directions of every link
    user = f"{SHA512}=[name=node,password={password_of('node')}]"
    for n in c.nodes:
        n.prepare()
        run([ctx.build / "sluice", "format", "-t", CLUSTER_ID, "-c", n.properties, "--add-scram", user])
    c.start()
    users_rights_and_tokens(c)
    gone = c.active()
    gone.kill()
    c.whole()
    works(command(c, "shop", "produce", "orders", text="after\n"))
    gone.config["listener.name.controller.scram-sha-512.sasl.jaas.config"] = f'{SCRAM} username="node" password="wrong";'
    gone.spawn()
    c.until(lambda: "the authentication was rejected" in gone.said(), "a node with a wrong password to say so")
    gone.kill()
    gone.config.clear()
    c.start()
    same(201, len(works(command(c, "admin", "consume", "orders", "--to", "end", "-q")).split()), "records")
    end(c)


def replace_authority(c):
    """In the three steps of docs/SECURITY.md. Each node has two listeners to renew, its own or the others', but a controller one."""
    new = Authority(c.ca.dir / "new", "new")
    both, alone = c.ca.crt.read_text() + new.crt.read_text(), new.crt.read_text()
    for step, (name, text) in enumerate((("ca.crt", both), ("node.pem", new.issue("node").read_text()), ("ca.crt", alone)), 1):
        (c.ca.dir / "next").write_text(text)
        (c.ca.dir / "next").replace(c.ca.dir / name)
        for n in c.nodes:
            want = step * (2 if BROKER in n.roles else 1)
            c.until(lambda n=n, want=want: n.said().count("use the renewed stores") == want, f"step {step} on node {n.id}")


def certificates_and_oauth(ctx):
    """Controllers know nodes by certificate, brokers by token. The authority is replaced while all run."""
    with Provider(ctx) as provider:
        provider.life_s = 6
        config = {
            **provider.settings(),
            "listener.security.protocol.map": "PLAINTEXT:SASL_SSL,CONTROLLER:SSL",
            "listener.name.controller.ssl.client.auth": "required",
            "sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER",
            "sasl.mechanism.inter.broker.protocol": "OAUTHBEARER",
            "sasl.oauthbearer.token.endpoint.url": f"{provider.url}/token",
            "listener.name.plaintext.oauthbearer.sasl.jaas.config": f'{OAUTH} clientId="node" clientSecret="{CLIENT_SECRET}";',
            "sluice.tls.reload.ms": 200,
        }
        c = cluster(ctx, [(CONTROLLER, "sluice"), (BROKER, "sluice"), (BROKER, "sluice")], config)
        c.start()
        c.create("orders", 2, 2)
        replace_authority(c)
        for n in c.nodes[:2]:  # the last one has to reach both anew
            n.stop()
            c.start()
        for partition in range(2):
            c.write("orders", b"renewed", partition)
        end(c)


def nodes_change_their_password(ctx):
    """By a second user, as docs/SECURITY.md has it."""
    mechanisms = {"sasl.mechanism.inter.broker.protocol": SHA512, "sasl.mechanism.controller.protocol": SHA512}
    old, new = (f'{name}="{password_of(name)}"' for name in ("node", "node2"))
    c = cluster(ctx, [(BOTH, "sluice")] * 3, {**mechanisms, "sluice.users": old})
    c.start()
    c.create("orders", 1)
    own = f'{SCRAM} username="node2" password="{password_of("node2")}";'
    for step in (
        {"sluice.users": f"{old} {new}", "super.users": "User:admin;User:node;User:node2"},
        {f"listener.name.{listener}.scram-sha-512.sasl.jaas.config": own for listener in ("plaintext", "controller")},
        {"sluice.users": new, "super.users": "User:admin;User:node2"},
    ):
        c.config |= step
        for n in c.nodes:
            n.stop()
            c.start()
            c.write("orders", b"meanwhile")
    check(all(n.session().scram("node", SHA512)["ErrorCode"] for n in c.nodes), "the old password works")
    end(c)


def open_controller_port(ctx):
    """A node with a secured listener for clients warns of it, whichever roles it has."""
    for roles in (BOTH, BROKER):
        plain = {"listener.security.protocol.map": "PLAINTEXT:SASL_SSL,CONTROLLER:PLAINTEXT", "authorizer.class.name": None}
        c = cluster(ctx, [(roles, "sluice"), (CONTROLLER, "sluice")], {**plain, "sasl.mechanism.inter.broker.protocol": "PLAIN"})
        node = c.node(1)
        node.spawn()
        c.until(lambda node=node: "controller listener CONTROLLER is PLAINTEXT" in node.said(), "the warning")
        node.kill()


def first_user_of_a_broker(ctx):
    """Only the broker has it in sluice.users, and its first password must not come back."""
    c = cluster(ctx, [(CONTROLLER, "sluice"), (BROKER, "sluice")], {})
    c.config |= {"sasl.mechanism.inter.broker.protocol": "PLAIN", "sasl.mechanism.controller.protocol": "PLAIN"}
    c.node(2).config["sluice.users"] = 'first="old"'
    c.start()
    admin = c.node(2).as_admin()
    for user in ("first", "other"):
        admin.add_user(user)
    check("remove the user from that setting" in command(c, "admin", "user", "delete", "first", "--yes").stderr, "the user is deleted")
    works(command(c, "admin", "user", "delete", "other", "--yes"))
    same(["first"], list(admin.users()), "users")
    check(c.node(2).session().scram("first", SHA512, "old")["ErrorCode"], "the first password works")
    c.stop()


def beside_upstream(ctx, nodes):
    c = cluster(ctx, nodes, {"sasl.mechanism.inter.broker.protocol": "PLAIN", "sasl.mechanism.controller.protocol": "PLAIN"})
    c.config |= {"connections.max.reauth.ms": 10_000, "sluice.cluster.enable": "true"}
    c.start()
    users_rights_and_tokens(c)
    for partition in range(3):
        c.write("orders", b"by either leader", partition)
    end(c)


def under_upstream(ctx):
    beside_upstream(ctx, [(BOTH, "upstream"), (BROKER, "sluice")])


def over_upstream(ctx):
    beside_upstream(ctx, [(BOTH, "sluice"), (BROKER, "upstream")])


def logged_listeners(c):
    """Of each voter, as the metadata log has them: {name: port}."""
    request = {"Topics": [{"TopicName": "__cluster_metadata", "Partitions": [{"PartitionIndex": 0}]}]}
    nodes = c.running[0].call("DescribeQuorum", 2, request)["Nodes"]
    return {v["NodeId"]: {at["Name"]: at["Port"] for at in v["Listeners"]} for v in nodes}


def move_to_tls(c, goes_on):
    """SECURITY's three rolling restarts, the active controller last. Only the clients' listener stays, for the test's own clients."""
    ca = Authority(c.ctx.tmp / "certificates")
    ca.issue("node")
    ports = {n: (free_port(), free_port()) for n in c.nodes}

    def settings(n, step):
        old = f"CONTROLLER://{n.host}:{n.controller_port}," if step < 3 else ""
        config = {
            **stores(ca.dir, "node"),
            "ssl.client.auth": "required",
            "listeners": f"PLAINTEXT://{n.bootstrap},{old}SSL://{n.host}:{ports[n][0]},CONTROLLER_SSL://{n.host}:{ports[n][1]}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL,CONTROLLER_SSL:SSL",
            "controller.listener.names": ("CONTROLLER,CONTROLLER_SSL", "CONTROLLER_SSL,CONTROLLER", "CONTROLLER_SSL")[step - 1],
        }
        if step > 1:
            config["inter.broker.listener.name"] = "SSL"
            if "controller.quorum.bootstrap.servers" in c.config:
                config["controller.quorum.bootstrap.servers"] = ",".join(f"{x.host}:{ports[x][1]}" for x in c.nodes)
            else:
                config["controller.quorum.voters"] = ",".join(f"{x.id}@{x.host}:{ports[x][1]}" for x in c.nodes)
        return config

    for step in (1, 2, 3):
        active = c.active()
        for n in sorted(c.nodes, key=lambda n, active=active: n is active):
            n.stop()
            n.config = settings(n, step)
            c.start()
            goes_on()
    wanted = {n.id: {"CONTROLLER_SSL": ports[n][1]} for n in c.nodes}
    c.until(lambda: logged_listeners(c) == wanted, "the log to have only the new listeners")


def from_plaintext(ctx):
    c = three(ctx)
    with under_load(c) as load:
        move_to_tls(c, load.flows)


def with_bootstrap_servers(ctx):
    """The nodes find the active controller by what the others tell them, which has to be on the listener that they use."""
    c = three(ctx)
    c.create("orders")
    c.settled_voters(3)
    c.stop()
    c.config["controller.quorum.voters"] = None
    c.config["controller.quorum.bootstrap.servers"] = ",".join(f"{n.host}:{n.controller_port}" for n in c.nodes)
    c.start()
    move_to_tls(c, lambda: c.write("orders", b"meanwhile"))
    end(c)


def renamed_listener(ctx):
    """The log has the voters at their addresses, but under another listener's name, as 0.8.0 has left it after a move to TLS."""
    c = three(ctx)
    c.create("orders")
    c.settled_voters(3)
    c.stop()
    c.config |= {"controller.listener.names": "NEW", "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,NEW:PLAINTEXT"}
    for n in c.nodes:
        n.config["listeners"] = f"PLAINTEXT://{n.bootstrap},NEW://{n.host}:{n.controller_port}"
    c.start()
    c.until(lambda: logged_listeners(c) == {n.id: {"NEW": n.controller_port} for n in c.nodes}, "the log to have the new name")
    if ctx.long:  # Kafka exits if it has to ask a voter that lacks its listener
        c.node(1).replace("upstream")
        c.whole()
        for n in c.nodes[1:]:
            n.stop()
            c.start()
        c.write("orders", b"with Kafka")
    c.stop()


def with_registry_and_console(ctx):
    """One node, not started. Its listener for clients is not the one between brokers."""
    api, console, internal = Api(), Console(), free_port()
    c = cluster(ctx, [(BOTH, "sluice")], {"sasl.mechanism.controller.protocol": "PLAIN", "min.insync.replicas": 1})
    node = c.node(1)
    node.config |= {
        "sluice.cluster.enable": "true",
        "listeners": f"{node.settings()['listeners']},INTERNAL://{node.host}:{internal}",
        "listener.security.protocol.map": "PLAINTEXT:SASL_SSL,CONTROLLER:SASL_SSL,INTERNAL:SSL",
        "inter.broker.listener.name": "INTERNAL",
        "listener.name.internal.ssl.client.auth": "required",
        "offsets.topic.replication.factor": 1,
        "sluice.registry.listener": api.address,
        "sluice.console.listener": console.address,
        "sluice.tls.reload.ms": 100,
        "connections.max.idle.ms": IDLE_MS,
    }
    return c, api, console, internal


def clients_in_the_broker(ctx):
    """The registry and the console connect anew after the authority and the certificates were replaced. So does a program beside them."""
    c, api, console, internal = with_registry_and_console(ctx)
    node = c.node(1)
    node.config |= {
        "config.providers": "dir",
        "ssl.truststore.location": None,
        "ssl.truststore.certificates": f"${{dir:{c.ca.dir}:ca.crt}}",
    }
    c.start()
    settings = ctx.tmp / "beside.properties"
    settings.write_text("".join(f"{k}={v}\n" for k, v in {"security.protocol": "SSL", **stores(c.ca.dir, "node")}.items()))
    api.wait_ready()
    session = console.ask("login", user="admin", password=password_of("admin"))["session"]
    with served(ctx.build / "sluice", f"{node.host}:{internal}", "-X", settings, "--anonymous", "write") as beside:

        def all_work(name):
            api.like(("admin", password_of("admin"))).put(f"/config/{name}", compatibility="NONE")
            same(None, console.ask("call", session, **creation(name)).get("refused"), "error of the console")
            console.ask("login", user="admin", password=password_of("admin"))
            same(None, beside.ask("call", **creation(f"{name}-beside")).get("refused"), "error of the program")

        all_work("before")
        replace_authority(c)
        time.sleep(3 * IDLE_MS / 1000)
        all_work("after")
        (c.ca.dir / "node.pem").write_text("half a file")
        c.until(lambda: "the previous stores stay in use" in node.said(), "the rejection")
        time.sleep(3 * IDLE_MS / 1000)
        all_work("beside-a-damaged-file")
    c.stop()


def truststore_for_clients_only(ctx):
    """A listener's dynamic truststore lacks the authority of its own certificate. The console and the registry go on trusting that."""
    c, api, console, _ = with_registry_and_console(ctx)
    node, admin = c.node(1), ("admin", password_of("admin"))
    c.start()
    clients = Authority(c.ca.dir / "clients", "clients")
    change = {"Name": "listener.name.plaintext.ssl.truststore.location", "ConfigOperation": 0, "Value": str(clients.crt)}
    done = node.call("IncrementalAlterConfigs", 1, {"Resources": [{"ResourceType": 4, "ResourceName": "1", "Configs": [change]}]})
    same(0, done["Responses"][0]["ErrorCode"], "error of the change")
    for name in ("running", "restarted"):
        c.start()
        api.wait_ready()
        time.sleep(2 * IDLE_MS / 1000)
        console.ask("login", user=admin[0], password=admin[1])
        api.like(admin).put(f"/config/{name}", compatibility="NONE")
        node.stop()


def rejected_keystore(ctx):
    """The registry's own settings name the node's keystore. That is replaced by one which the listener rejects."""
    c, api, _, internal = with_registry_and_console(ctx)
    node, settings = c.node(1), ctx.tmp / "registry.properties"
    own = {"bootstrap.servers": f"{node.host}:{internal}", "security.protocol": "SSL", **stores(c.ca.dir, "node")}
    settings.write_text("".join(f"{k}={v}\n" for k, v in own.items()))
    node.config |= {"sluice.registry.client.config": settings, "sluice.registry.anonymous": "write", "authorizer.class.name": None}
    c.start()
    api.wait_ready()
    api.put("/config/before", compatibility="NONE")
    Authority(c.ca.dir / "new", "new").issue("node").replace(c.ca.dir / "node.pem")
    c.until(lambda: "the previous stores stay in use" in node.said(), "the rejection")
    time.sleep(3 * IDLE_MS / 1000)
    api.put("/config/after", compatibility="NONE")
    c.stop()


def logins_with_own_truststore(ctx):
    """A program reads its truststore again for its users' logins too, though its own connection stays open."""
    c, _, _, _ = with_registry_and_console(ctx)
    node, settings, admin = c.node(1), ctx.tmp / "console.properties", {"user": "admin", "password": password_of("admin")}
    own = {"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "sasl.username": "admin", "sasl.password": admin["password"]}
    settings.write_text("".join(f"{k}={v}\n" for k, v in (own | stores(c.ca.dir)).items()))
    node.config["connections.max.idle.ms"] = 600_000
    c.start()
    with served(ctx.build / "sluice", node.bootstrap, "-X", settings) as console:
        console.ask("login", **admin)
        replace_authority(c)
        console.ask("login", status=None, **admin)  # it finds the new authority
        console.ask("login", **admin)
    c.stop()


def fourth_controller_listener(ctx):
    c = Cluster(ctx, {})
    c.nodes.append(Node(c, 1, CONTROLLER, "sluice", None))
    node, names = c.node(1), ("SECOND", "THIRD", "FOURTH")
    node.config |= {
        "listeners": ",".join([node.settings()["listeners"], *(f"{name}://{node.host}:{free_port()}" for name in names)]),
        "controller.listener.names": ",".join(("CONTROLLER", *names)),
        "listener.security.protocol.map": ",".join(f"{name}:PLAINTEXT" for name in ("CONTROLLER", *names)),
    }
    node.spawn()
    c.until(lambda: "controller listener FOURTH is not advertised" in node.said(), "the warning")
    same(1, node.said().count("is not advertised, because"), "warnings")
    node.kill()


def quota_of_a_false_follower(ctx):
    """A client's fetch counts for request_percentage although it has a replica id, and fails before its partitions are authorized."""
    c, *_ = with_registry_and_console(ctx)
    c.start()
    entity = [{"EntityType": "user", "EntityName": "admin"}]
    quota = {"Entity": entity, "Ops": [{"Key": "request_percentage", "Value": 0.001, "Remove": False}]}
    fetch = {"ReplicaId": 7, "SessionId": 12345, "SessionEpoch": 1, "Topics": []}
    with contextlib.closing(c.node(1).as_admin()) as s:
        same(0, s.call("AlterClientQuotas", 1, {"Entries": [quota]})["Entries"][0]["ErrorCode"], "error of AlterClientQuotas")
        same(FETCH_SESSION_ID_NOT_FOUND, s.call("Fetch", 12, fetch)["ErrorCode"], "error of the fetch")
        c.until(lambda: s.call("Fetch", 12, fetch)["ThrottleTimeMs"], "a throttle time")
    c.stop()


CASES = [scram, open_controller_port, first_user_of_a_broker, renamed_listener, fourth_controller_listener]
LONG = [certificates_and_oauth, clients_in_the_broker, from_plaintext, with_bootstrap_servers]
LONG += [truststore_for_clients_only, rejected_keystore, logins_with_own_truststore, quota_of_a_false_follower]
LONG += [nodes_change_their_password, under_upstream, over_upstream]
