"""Permissions in a cluster whose nodes speak mutual TLS to each other. The plaintext listener is the test's own, as a super user."""

import struct

from lib import certs, wire
from lib import rights as r
from lib.cluster import BOTH, BROKER, CONTROLLER, Cluster
from lib.results import check, same
from lib.spec import Caller
from lib.wait import free_port


class Guarded(Cluster):
    def __init__(self, ctx, nodes, **config):
        self.ca = certs.Authority(ctx.tmp / f"certs-{len(ctx.brokers)}")
        tls = {
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": self.ca.issue("root"),
            "ssl.truststore.type": "PEM",
            "ssl.truststore.location": self.ca.crt,
            "ssl.client.auth": "required",
            "ssl.principal.mapping.rules": "RULE:CN=(.*)/$1/",
            "inter.broker.listener.name": "NODES",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,NODES:SSL,CONTROLLER:SSL",
        }
        super().__init__(ctx, {**r.CONFIG, **tls, "sluice.cluster.enable": "true", **config})
        for roles, kind in nodes:
            n = self.add(roles, kind)
            n.tls_port = free_port()
            if BROKER in roles:
                n.config["listeners"] = f"{n.settings()['listeners']},NODES://{n.host}:{n.tls_port}"
            else:
                n.serving = lambda n=n: self.user("root", n.controller_port).call("ApiVersions", 0, {})

    def user(self, name, port):
        pem = self.ca.dir / f"{name}.pem"
        return Caller(self.apis, "127.0.0.1", port, "app", self.ca.client(pem if pem.exists() else self.ca.issue(name)))

    def allow(self, *acls):
        def count(n):
            return sum(len(x["Acls"]) for x in n.call("DescribeAcls", 3, r.EVERY_ACL)["Resources"])

        want = count(self.running[0]) + len(acls)
        same([], r.errors(self.running[0].call("CreateAcls", 3, {"Creations": list(acls)})), "errors of CreateAcls")
        self.until(lambda: all(count(n) == want for n in self.running), "all brokers to have the ACLs")


def creation(name):
    return {"Topics": [{"Name": name, "NumPartitions": 1, "ReplicationFactor": 1}]}


def envelope(c, name, body, user, host=1):
    """Of a request at its highest version, which is a flexible one."""
    api = c.apis[name]
    data = struct.pack(">hhi", api.key, api.versions[1], 1) + wire.string("app") + b"\0" + api.request.encode(api.versions[1], body)
    principal = b"\0\0\5User" + bytes([len(user) + 1]) + user.encode() + b"\0\0"
    return {"RequestData": data, "RequestPrincipal": principal, "ClientHostAddress": bytes([127, 0, 0, host])}


def as_the_client(c):
    """A broker is a super user, and what it passes on is checked as its client's all the same."""
    c.allow(r.acl(r.TOPIC, r.DESCRIBE), r.acl(r.TOPIC, r.ALL, "own", pattern=r.PREFIXED, host="127.0.0.1"))
    for n in c.brokers:
        bob = c.user("bob", n.tls_port)
        same([], r.errors(bob.call("CreateTopics", 7, creation(f"own{n.id}"))), "his own topic")
        same([29], r.errors(bob.call("CreateTopics", 7, creation("other"))), "another topic")
        same([29], r.errors(bob.call("Metadata", 12, {"Topics": [{"Name": "other"}]})), "the same, automatically")
        same([31], r.errors(bob.call("CreateAcls", 3, {"Creations": [r.acl(r.CLUSTER, r.ALL)]})), "rights for himself")
        check(
            "closed" in r.ask(c.user("root", n.tls_port), "Envelope", 0, envelope(c, "CreateTopics", creation("other"), "root")), "served"
        )


def envelopes(c):
    active = c.active()
    bob, node = (c.user(name, active.controller_port) for name in ("bob", "root"))
    same([31], r.errors(bob.call("Envelope", 0, envelope(c, "CreateTopics", creation("other"), "root"))), "a client's envelope")
    same([42], r.errors(node.call("Envelope", 0, envelope(c, "BrokerHeartbeat", {}, "root"))), "a node's request in an envelope")
    node.call("Envelope", 0, envelope(c, "CreateTopics", creation("own-elsewhere"), "bob", host=9))
    line = "denied principal=User:bob host=127.0.0.9 login=forwarded api=CreateTopics client=app op=CREATE resource=TOPIC:own-elsewhere"
    c.until(lambda: line in active.said(), "the audit line")


def controller_listener(c):
    """All that it serves is refused to a user without rights."""
    eve = c.user("eve", c.active().controller_port)
    names = r.Names("any", "AAAAAAAAAAAAAAAAAAAAAQ")
    bodies = {api: body for api, _, body in reversed([*r.requests(names), *r.deletions(names)])}
    for row in eve.call("ApiVersions", 0, {})["ApiKeys"]:
        api = c.apis[row["ApiKey"]].name
        if api not in r.OPEN | {"CreateDelegationToken"}:
            got = eve.call(api, row["MaxVersion"], bodies.get(api, {}))
            check(r.errors(got) and set(r.errors(got)) <= r.REFUSALS, f"{api} is not refused: {got}")


def forwarding(ctx):
    c = Guarded(ctx, [(BOTH, "sluice"), (BROKER, "sluice")])
    c.start()
    for part in (as_the_client, envelopes, controller_listener):
        part(c)
    same({"own1", "own2"}, set(c.metadata()[1]), "topics")
    new_authority(c)
    c.stop()


def new_authority(c):
    """Stores that were named by a request also count where a node is the client, at once and after a start."""
    fresh = certs.Authority(c.ca.dir, "fresh")
    keystore, both = fresh.issue("fresh-root", "/CN=root"), c.ca.dir / "both.crt"
    both.write_text(c.ca.crt.read_text() + fresh.crt.read_text())

    def alter(n, stores):
        configs = [{"Name": f"listener.name.nodes.ssl.{k}.location", "Value": str(v)} for k, v in stores.items()]
        return n.call("IncrementalAlterConfigs", 1, {"Resources": [{"ResourceType": 4, "ResourceName": str(n.id), "Configs": configs}]})

    # As in Kafka, the old and the new stores of the listener between brokers must accept each other.
    same([42], r.errors(alter(c.node(1), {"keystore": keystore, "truststore": fresh.crt})), "errors of a new CA in one step")
    for stores in ({"truststore": both}, {"keystore": keystore}, {"truststore": fresh.crt}):
        for n in c.brokers:
            c.until(lambda n=n, stores=stores: not r.errors(alter(n, stores)), f"node {n.id} to accept {stores}")
    c.node(2).stop()
    c.start()
    for replicas in (c.nodes, c.nodes[::-1]):
        c.create(f"led-by-{replicas[0].id}", 1, replicas)
        c.write(f"led-by-{replicas[0].id}", b"replicated")


def before_catching_up(ctx):
    """A controller without a quorum does not know which ACLs there are, so allow.everyone.if.no.acl.found does not hold yet.
    One that finds some and has no authorizer ends."""
    c = Guarded(ctx, [(CONTROLLER, "sluice")] * 2, **{"allow.everyone.if.no.acl.found": "true"})
    bob = c.user("bob", c.node(1).controller_port)
    c.node(1).spawn()
    c.until(c.node(1).serving, "the first controller")
    same([31], r.errors(bob.call("DescribeAcls", 3, r.EVERY_ACL)), "errors without a quorum")
    c.node(2).spawn()
    c.until(lambda: not r.errors(bob.call("DescribeAcls", 3, r.EVERY_ACL)), "the metadata to be known")
    root = [c.user("root", n.controller_port) for n in c.nodes]
    c.until(lambda: any(not r.errors(x.call("CreateAcls", 3, {"Creations": [r.acl(r.TOPIC, r.READ)]})) for x in root), "an ACL")
    c.node(2).stop()
    c.node(2).config["authorizer.class.name"] = None
    c.node(2).refused("the metadata has 1 ACLs")
    c.stop()


def beside_upstream(ctx):
    """Each reads the other's ACL records and envelopes."""
    for first, second in (("upstream", "sluice"), ("sluice", "upstream")):
        c = Guarded(ctx, [(BOTH, first), (BROKER, second)])
        c.start()
        as_the_client(c)
        c.stop()


CASES = [forwarding, before_catching_up]
LONG = [beside_upstream]
