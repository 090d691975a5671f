"""Brokers with listeners that want a login, and a client that logs in message by message."""

import base64
import functools
import hashlib
import hmac
import os
import subprocess

from .certs import Authority
from .results import same
from .spec import Apis, Caller, Closed
from .wait import free_port, wait_until

PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required"
OAUTH = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required"
SHA256, SHA512 = "SCRAM-SHA-256", "SCRAM-SHA-512"
HASHES, NUMBERS = {SHA256: "sha256", SHA512: "sha512"}, {SHA256: 1, SHA512: 2}
SECRET = "s3cret"  # is part of every password, so that one search finds any of them
FAILED = 58


def password_of(user):
    return f"{user}-{SECRET}"


def listening(b, listeners, controller=False):
    """The settings for these listeners, {NAME: protocol}, at b.ports[NAME], beside the broker's PLAINTEXT one. Those with SASL offer
    PLAIN, to alice, bob and carol, and SCRAM."""
    b.ports = {"PLAINTEXT": b.port, **{n: free_port() for n in listeners}}
    addresses = ",".join(f"{n}://{b.host}:{port}" for n, port in b.ports.items())
    protocols = {"PLAINTEXT": "PLAINTEXT", "CONTROLLER": "PLAINTEXT", **listeners}
    conf = {
        "listeners": addresses + (f",CONTROLLER://{b.host}:{b.controller_port}" if controller else ""),
        "advertised.listeners": addresses,
        "listener.security.protocol.map": ",".join(f"{n}:{p}" for n, p in protocols.items()),
        "sasl.enabled.mechanisms": f"PLAIN,{SHA256},{SHA512}",
        "delegation.token.secret.key": password_of("tokens"),
        "group.initial.rebalance.delay.ms": 0,
    }
    users = " ".join(f'user_{u}="{password_of(u)}"' for u in ("alice", "bob", "carol"))
    for n in (n for n, p in listeners.items() if p.startswith("SASL")):
        for mechanism, text in (("PLAIN", f"{PLAIN} {users};"), (SHA256, f"{SCRAM};"), (SHA512, f"{SCRAM};")):
            conf[f"listener.name.{n}.{mechanism}.sasl.jaas.config".lower()] = text
    return conf


def secured(ctx, listeners, config=None, name="broker", start=True):
    """A broker with the settings of `listening`. A key whose value is None is left out."""
    b = ctx.broker(name=name, start=False)
    b.config = {k: v for k, v in {**listening(b, listeners, ctx.upstream), **(config or {})}.items() if v is not None}
    if start:
        b.start()
    return b


def certificates(d):
    """In `d`: the authority ca with the certificates broker and client, and the authority other with stranger."""
    ca = Authority(d)
    ca.issue("broker")
    ca.issue("client", extension="subjectAltName=DNS:client.example")
    Authority(d, "other").issue("stranger")
    return d


def stores(d, name=None):
    """The settings of who trusts the authority, and has that name's certificate."""
    own = {"ssl.keystore.type": "PEM", "ssl.keystore.location": str(d / f"{name}.pem")} if name else {}
    return {"ssl.truststore.type": "PEM", "ssl.truststore.location": str(d / "ca.crt"), **own}


def logged(broker, text):
    wait_until(lambda: text in broker.log_path.read_text(errors="replace"), 60, f"'{text}' in the broker's log")


def sluice(ctx, address, settings, *args, text=""):
    """The command line with a client's properties file."""
    path = ctx.tmp / f"client-{os.urandom(4).hex()}.properties"
    path.write_text("".join(f"{k}={v}\n" for k, v in settings.items()))
    where = [f"brokers={address}"] if args[0] == "bench" else ["-b", address]
    command = [str(ctx.build / "sluice"), *args, "-X", str(path), *where]
    return subprocess.run(command, input=text, capture_output=True, text=True, timeout=180, check=False)


def upsertion(user, mechanism, password=None, iterations=4096, salt=None):
    salt = salt or os.urandom(20)
    salted = hashlib.pbkdf2_hmac(HASHES[mechanism], (password or password_of(user)).encode(), salt, iterations)
    return {"Name": user, "Mechanism": NUMBERS[mechanism], "Iterations": iterations, "Salt": salt, "SaltedPassword": salted}


@functools.cache
def apis(deps):
    return Apis(deps / "jars")


class Session(Caller):
    """One connection. Logins return the last answer of SaslAuthenticate."""

    def __init__(self, broker, listener="PLAINTEXT", tls=None):
        super().__init__(apis(broker.deps), broker.host, broker.ports[listener], "logins", tls=tls)

    def __del__(self):
        self.close()

    def call(self, name, version, value):
        """With messages and HMACs as bytes."""
        answer = super().call(name, version, value)
        for fields in [answer, *answer.get("Tokens", ())]:
            fields.update({k: base64.b64decode(fields[k]) for k in ("AuthBytes", "Hmac") if k in fields})
        return answer

    def handshake(self, mechanism, version=1):
        return self.call("SaslHandshake", version, {"Mechanism": mechanism})

    def say(self, message):
        return self.call("SaslAuthenticate", 2, {"AuthBytes": message.encode()})

    def begin(self, mechanism, message):
        same(0, self.handshake(mechanism)["ErrorCode"], "error of SaslHandshake")
        return self.say(message)

    def plain(self, user, password=None):
        return self.begin("PLAIN", f"\0{user}\0{password or password_of(user)}")

    def bearer(self, token):
        answer = self.begin("OAUTHBEARER", f"n,,\1auth=Bearer {token}\1\1")
        return self.say("\1") if answer["AuthBytes"] else answer

    def scram(self, user, mechanism=SHA256, password=None, extension="", nonce=lambda whole: whole):
        digest = HASHES[mechanism]
        first = f"n={user.replace('=', '=3D').replace(',', '=2C')},r=mine{extension}"
        answer = self.begin(mechanism, f"n,,{first}")
        if answer["ErrorCode"]:
            return answer
        challenge = answer["AuthBytes"].decode()
        told = dict(field.split("=", 1) for field in challenge.split(","))
        salted = hashlib.pbkdf2_hmac(digest, (password or password_of(user)).encode(), base64.b64decode(told["s"]), int(told["i"]))
        key, final = hmac.digest(salted, b"Client Key", digest), f"c=biws,r={nonce(told['r'])}"
        said = f"{first},{challenge},{final}".encode()
        proof = bytes(a ^ b for a, b in zip(key, hmac.digest(hashlib.new(digest, key).digest(), said, digest), strict=True))
        answer = self.say(f"{final},p={base64.b64encode(proof).decode()}")
        if not answer["ErrorCode"]:
            signature = hmac.digest(hmac.digest(salted, b"Server Key", digest), said, digest)
            same(b"v=" + base64.b64encode(signature), answer["AuthBytes"], "the broker's signature")
        return answer

    def by_token(self, token, mechanism=SHA256):
        return self.scram(token["TokenId"], mechanism, base64.b64encode(token["Hmac"]).decode(), ",tokenauth=true")

    def served(self):
        try:
            return bool(self.call("Metadata", 12, {"Topics": []})["Brokers"])
        except Closed:
            return False

    def new_token(self, version=3, **fields):
        return self.call("CreateDelegationToken", version, {"MaxLifetimeMs": -1, **fields})

    def principal(self):
        """The one API that tells a client who it is."""
        return self.new_token()["TokenRequesterPrincipalName"]

    def alter_users(self, upsertions=(), deletions=()):
        answer = self.call("AlterUserScramCredentials", 0, {"Upsertions": list(upsertions), "Deletions": list(deletions)})
        return {r["User"]: (r["ErrorCode"], r["ErrorMessage"]) for r in answer["Results"]}

    def users(self, *names):
        answer = self.call("DescribeUserScramCredentials", 0, {"Users": [{"Name": n} for n in names] or None})
        return {r["User"]: r["ErrorCode"] or {c["Mechanism"]: c["Iterations"] for c in r["CredentialInfos"]} for r in answer["Results"]}

    def add_user(self, user):
        for mechanism in HASHES:
            same({user: (0, None)}, self.alter_users([upsertion(user, mechanism)]), "results of AlterUserScramCredentials")
        wait_until(lambda: self.users().get(user) == {1: 4096, 2: 4096}, 60, f"user {user}")
