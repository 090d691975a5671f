"""SASL message by message: the order of requests, users, delegation tokens, sessions. Upstream passes all but what OURS lists."""

import base64
import contextlib
import pathlib
import re
import struct
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from lib import wire
from lib.logins import FAILED, HASHES, PLAIN, SECRET, SHA256, SHA512, Session, logged, password_of, secured, upsertion
from lib.results import check, same
from lib.spec import Closed
from lib.wait import free_port, wait_until

BRIEF_MS = 1500
INVALID = f"Authentication failed during authentication due to invalid credentials with SASL mechanism {SHA256}"


def logged_in(b, user, listener="SASL"):
    s = Session(b, listener)
    same(0, s.plain(user)["ErrorCode"], f"error of {user}'s login")
    return s


def failure(answer):
    return answer["ErrorCode"], answer["ErrorMessage"]


def principals(*names, kind="User"):
    return [{"PrincipalType": kind, "PrincipalName": n} for n in names]


def order(b):
    check(not Session(b, "SASL").served(), "Metadata is answered before a login")
    s = Session(b, "SASL")
    answer = s.handshake("GSSAPI")
    same((33, ["PLAIN", SHA256, SHA512]), (answer["ErrorCode"], sorted(answer["Mechanisms"])), "a mechanism that is not offered")
    same(b"", s.conn.sock.recv(1), "what follows a refusal")
    for name, version, request in (("ApiVersions", 0, {}), ("SaslHandshake", 1, {"Mechanism": "PLAIN"})):
        s = Session(b, "SASL")
        same(0, s.handshake("PLAIN")["ErrorCode"], "error of SaslHandshake")
        same(34, s.call(name, version, request)["ErrorCode"], f"error of {name} in the place of SaslAuthenticate")
        same(b"", s.conn.sock.recv(1), "what follows that refusal")
    for s in (Session(b), logged_in(b, "alice")):
        same({"ErrorCode": 34, "Mechanisms": []}, s.handshake("PLAIN"), "a handshake that is not due")
        same((34, "SaslAuthenticate request received after successful authentication"), failure(s.say("")), "a message that is not due")
        check(s.served(), "the connection does not go on")


def plain(b):
    s = Session(b, "SASL")
    same({"ErrorCode": 0, "ErrorMessage": "", "AuthBytes": b"", "SessionLifetimeMs": 0}, s.plain("alice"), "a login")
    same("alice", s.principal(), "the principal")
    right = password_of("alice")
    for message, text in (
        (f"\0alice\0{right[:-1]}", "Invalid username or password"),
        (f"\0nobody\0{right}", "Invalid username or password"),
        (f"\0\0{right}", "username not specified"),
        ("\0nobody\0", "password not specified"),
        (f"bob\0alice\0{right}", "Client requested an authorization id that is different from username"),
    ):
        same((FAILED, f"Authentication failed: {text}"), failure(Session(b, "SASL").begin("PLAIN", message)), repr(message))
    same(FAILED, Session(b, "SASL").begin("PLAIN", f"\0alice\0{right}\0")["ErrorCode"], "four parts")


def bare_messages(b):
    for password, answer in ((password_of("bob"), bytes(4)), ("wrong", b"")):
        s = Session(b, "SASL")
        s.handshake("PLAIN", 0)
        message = f"\0bob\0{password}".encode()
        s.conn.sock.sendall(struct.pack(">i", len(message)) + message)
        same(answer, s.conn.sock.recv(4), "the bare answer")
        same(bool(answer), s.served(), "it is served")


def scram(b):
    for user in ("dora", "a,b=c d"):
        Session(b).add_user(user)
        for mechanism in HASHES:
            s = Session(b, "SASL")
            same((0, user), (s.scram(user, mechanism)["ErrorCode"], s.principal()), "error and principal")
    wrong = ({"password": "wrong"}, {"user": "nobody"}, {"nonce": lambda _: "mine"}, {"nonce": lambda whole: f"x{whole}"})
    for how in (*wrong, {"extension": ",tokenauth=true"}):
        same((FAILED, INVALID), failure(Session(b, "SASL").scram(**{"user": "dora", **how})), f"a login with another {list(how)}")


def users(b):
    s = Session(b)
    s.add_user("gone")
    new = [upsertion("few", SHA256, iterations=4095), upsertion("many", SHA256, iterations=16385), upsertion("", SHA256)]
    new += [{**upsertion("odd", SHA256), "Mechanism": 3}, upsertion("twice", SHA256), upsertion("twice", SHA512)]
    got = s.alter_users([*new, upsertion("good", SHA512, iterations=8192)], [{"Name": n, "Mechanism": 1} for n in ("gone", "absent")])
    want = {
        "few": (93, "Too few iterations"),
        "many": (93, "Too many iterations"),
        "": (93, "Username must not be empty"),
        "odd": (33, "Unknown SCRAM mechanism"),
        "twice": (92, "A user credential cannot be altered twice in the same request"),
        "absent": (91, "Attempt to delete a user credential that does not exist"),
    }
    same({**want, "good": (0, None), "gone": (0, None)}, got, "results")
    wait_until(lambda: "good" in s.users(), 60, "the new user")
    same({"good": {2: 8192}, "gone": {2: 4096}, "twice": 91, "dora": 92}, s.users("good", "gone", "twice", "dora", "dora"), "users")
    same([FAILED, 0], [Session(b, "SASL").scram("gone", m)["ErrorCode"] for m in HASHES], "logins after one credential was removed")


def tokens_of(s, owners=None, version=3):
    return {t["TokenId"]: t for t in s.call("DescribeDelegationToken", version, {"Owners": owners})["Tokens"]}


def new_token(s, **fields):
    token = s.new_token(**fields)
    same(0, token["ErrorCode"], "error of CreateDelegationToken")
    wait_until(lambda: token["TokenId"] in tokens_of(s), 60, "the new token")
    return token


def expire(s, token, ms=-1):
    return s.call("ExpireDelegationToken", 2, {"Hmac": token["Hmac"], "ExpiryTimePeriodMs": ms})["ErrorCode"]


def renew(s, token):
    answer = s.call("RenewDelegationToken", 1, {"Hmac": token["Hmac"], "RenewPeriodMs": 1 << 62})
    return answer["ErrorCode"], answer["ExpiryTimestampMs"]


def tokens(b):
    alice, bob, carol = (logged_in(b, u) for u in ("alice", "bob", "carol"))
    token = new_token(alice, version=1, Renewers=principals("bob"), MaxLifetimeMs=600_000)
    end = token["IssueTimestampMs"] + 600_000
    same((end, end), (token["MaxTimestampMs"], token["ExpiryTimestampMs"]), "its ends")
    seen = tokens_of(bob, principals("alice"), 2)[token["TokenId"]]
    same((token["Hmac"], "alice", principals("bob")), (seen["Hmac"], seen["PrincipalName"], seen["Renewers"]), "what a renewer sees")
    same([{}, {}, {}], [tokens_of(alice, []), tokens_of(alice, principals("carol")), tokens_of(carol)], "tokens of nobody")
    for mechanism in HASHES:
        s = Session(b, "SASL")
        check(0 < s.by_token(token, mechanism)["SessionLifetimeMs"] <= 600_000, "the session does not end with the token")
        refused = s.new_token()
        same((64, "alice", -1), (refused["ErrorCode"], refused["PrincipalName"], refused["MaxTimestampMs"]), "a token by a token")
    same(FAILED, Session(b, "SASL").by_token({**token, "Hmac": bytes(64)})["ErrorCode"], "a login with another HMAC")
    same([(0, end), (63, 0), (64, -1)], [renew(s, token) for s in (bob, carol, Session(b))], "renewals")
    same(67, alice.new_token(Renewers=principals("g", kind="Group"))["ErrorCode"], "a renewer that is no user")
    same([63, 0, 62], [expire(carol, token), expire(alice, token), expire(alice, {"Hmac": b"x"})], "errors of ExpireDelegationToken")
    wait_until(lambda: token["TokenId"] not in tokens_of(alice), 60, "the token's removal")
    same(FAILED, Session(b, "SASL").by_token(token)["ErrorCode"], "a login with a token that was removed")
    short = new_token(alice, MaxLifetimeMs=1)
    wait_until(lambda: renew(alice, short)[0] == 66, 60, "the token's end")


def allow(b, user, operation, owner):
    acl = {"ResourceType": 7, "ResourceName": f"User:{owner}", "ResourcePatternType": 3, "Principal": f"User:{user}", "Host": "*"}
    answer = Session(b).call("CreateAcls", 3, {"Creations": [{**acl, "Operation": operation, "PermissionType": 3}]})
    same(0, answer["Results"][0]["ErrorCode"], "error of CreateAcls")


def tokens_for_others(b):
    bob, carol = logged_in(b, "bob"), logged_in(b, "carol")
    erin = {"OwnerPrincipalType": "User", "OwnerPrincipalName": "erin"}
    same(65, bob.new_token(**erin)["ErrorCode"], "without the right")
    allow(b, "carol", 14, "erin")
    allow(b, "bob", 13, "erin")
    wait_until(lambda: bob.new_token(**erin)["ErrorCode"] == 0, 60, "the right to create tokens")
    token, s = new_token(bob, **erin), Session(b, "SASL")
    same((0, "erin"), (s.by_token(token)["ErrorCode"], s.principal()), "error and principal")
    same(b"" if b.kind == "sluice" else token["Hmac"], tokens_of(carol)[token["TokenId"]]["Hmac"], "the HMAC for a right to describe")


def sessions(b):
    late, again, other = (logged_in(b, "alice", "BRIEF") for _ in range(3))
    same((FAILED, "Cannot change principals during re-authentication from User.alice: User.bob"), failure(other.plain("bob")), "as another")
    time.sleep(BRIEF_MS / 1000 + 0.1)
    check(not late.served(), "it is served after its session")
    same(BRIEF_MS, again.plain("alice")["SessionLifetimeMs"], "the next session of a connection that was quiet")


def a_request_outlasts_its_session(b):
    """A JoinGroup waits until the first member is given up, long after the end of its session, or of its token."""
    join = {"GroupId": "slow", "SessionTimeoutMs": 30_000, "RebalanceTimeoutMs": BRIEF_MS + 6000, "MemberId": "", "ProtocolType": "other"}
    join["Protocols"] = [{"Name": "any", "Metadata": b""}]
    first = Session(b)
    first.call("FindCoordinator", 2, {"Key": "slow"})
    wait_until(lambda: not first.call("JoinGroup", 3, join)["ErrorCode"], 60, "the first member to join")
    later = [logged_in(b, "root", "BRIEF")]
    if b.kind == "sluice":  # it knows a token at once
        later.append(Session(b, "SASL"))
        same(0, later[1].by_token(new_token(logged_in(b, "root"), MaxLifetimeMs=4000))["ErrorCode"], "error of the token's login")
    with ThreadPoolExecutor() as pool:
        same({0}, set(pool.map(lambda s: s.call("JoinGroup", 3, join)["ErrorCode"], later)), "errors of JoinGroup")
    check(not any(s.served() for s in later), "one is served after its session")


def restart(b):
    token = new_token(logged_in(b, "alice"))
    before = Session(b).users()
    b.kill()
    b.start()
    same(before, Session(b).users(), "users")
    same([0, 0], [Session(b, "SASL").scram("dora")["ErrorCode"], Session(b, "SASL").by_token(token)["ErrorCode"]], "errors of logins")
    check(b.kind != "sluice" or list(b.data.glob("__cluster_metadata-0/*.checkpoint")), "there was no snapshot to start from")


def expired_tokens_vanish(b):
    b.stop()
    b.config["delegation.token.expiry.check.interval.ms"] = 100
    b.start()
    alice = logged_in(b, "alice")
    token = alice.new_token(MaxLifetimeMs=1)
    same(0, token["ErrorCode"], "error of CreateDelegationToken")
    wait_until(lambda: renew(alice, token)[0] == 62, 60, "the expired token to be unknown")
    same(62, expire(alice, token), "error of ExpireDelegationToken")


# ---- ours alone
def old_librdkafka(b):
    same(0, Session(b, "SASL").scram("dora", nonce=lambda whole: f"mine{whole}")["ErrorCode"], "its own nonce twice")


def unknown_users_look_known(b):
    def look(user):
        _, salt, iterations = Session(b, "SASL").begin(SHA256, f"n,,n={user},r=x")["AuthBytes"].split(b",")
        return base64.b64decode(salt[2:]), iterations

    Session(b).alter_users([upsertion(f"u{i}", SHA256, iterations=5000, salt=bytes([i]) * 40) for i in range(9)])
    salt, iterations = look("nobody")
    same((40, b"i=5000"), (len(salt), iterations), "length of the salt, and iterations")
    check(look("somebody")[0] != salt, "two names have one salt")
    b.stop()
    b.start()
    same(salt, look("nobody")[0], "the salt after a restart")


def names(b):
    odd = ["ANONYMOUS", "*", "dora\0.example", "line\nbreak"]
    same({93}, {error for error, _ in Session(b).alter_users([upsertion(n, SHA256) for n in odd]).values()}, "errors of odd names")
    same({"dora\0x": 91}, Session(b).users("dora\0x"), "a name that goes on behind a NUL")
    same(FAILED, Session(b, "SASL").scram("dora\0x", password=password_of("dora"))["ErrorCode"], "its login")
    same(FAILED, Session(b, "SASL").plain("ANONYMOUS")["ErrorCode"], "the login of a user ANONYMOUS")
    same(67, logged_in(b, "root").new_token(OwnerPrincipalType="Group", OwnerPrincipalName="root")["ErrorCode"], "a group's token")


def first_user(b):
    def errors(password):
        return [Session(b, "SASL").scram("first", m, password)["ErrorCode"] for m in HASHES] + [
            Session(b, "SASL").plain("first", password)["ErrorCode"]
        ]

    same([0, 0, 0], errors(None), "logins of a user of sluice.users")
    same([FAILED] * 3, errors("wrong"), "with a wrong password")
    Session(b).alter_users([upsertion("first", SHA512, "new")])
    same([FAILED] * 3, errors(None), "with the old password, once the log has a new one")
    same([FAILED, 0, FAILED], errors("new"), "with the new one")


def fetch_ahead(s):
    """Fetches that would wait for days, sent all at once."""
    body = wire.Connection.fetch_body("quiet", 0, 0, 2**31 - 1, 1, 1000)
    s.conn.sock.sendall(b"".join(s.conn.frame(wire.FETCH, 11, body) for _ in range(30)))


def answers_until_closed(s):
    n = 0
    with contextlib.suppress(ConnectionError, Closed):
        while s.conn.receive():
            n += 1
    return n


def no_request_outlives_its_session(b):
    with wire.Connection(b.host, b.port) as c:
        same(0, c.create_topic("quiet", 1), "error of CreateTopics")
    root, revoked = logged_in(b, "root"), Session(b, "SASL")
    token = new_token(root)
    revoked.by_token(token)
    fetch_ahead(revoked)
    brief = logged_in(b, "root", "BRIEF")
    fetch_ahead(brief)
    expire(root, token)
    same(0, answers_until_closed(revoked), "answers after its token was removed")
    check(answers_until_closed(brief) <= 1, "more than the waiting fetch was answered")


def audit(b):
    Session(b).alter_users([upsertion("x host=elsewhere", SHA256)])
    token = new_token(logged_in(b, "alice"))
    for who, what in (("ANONYMOUS", f'user="x host=elsewhere" how="{SHA256} set"'), ("alice", f"token={token['TokenId']} how=created")):
        logged(b, what)
        line = next(x for x in b.log_path.read_text().splitlines() if what in x)
        check(f"audit changed principal=User:{who} host=127.0.0.1 " in line, line)


def no_secrets(b):
    s, resource = Session(b), {"ResourceType": 4, "ResourceName": "1"}
    Session(b, "SASL").plain(password_of("alice"), "alice")
    for key in ("listener.name.sasl.plain.sasl.jaas.config", "sasl.jaas.config", "sluice.users"):
        configs = [{"Name": key, "ConfigOperation": 0, "Value": f'{PLAIN} user_x="{SECRET}";'}]
        answer = s.call("IncrementalAlterConfigs", 1, {"Resources": [{**resource, "Configs": configs}]})
        check(answer["Responses"][0]["ErrorCode"] and SECRET not in str(answer), f"{key} is taken without effect, or repeated: {answer}")
    shown = str(s.call("DescribeConfigs", 4, {"Resources": [{**resource, "ConfigurationKeys": None}], "IncludeSynonyms": True}))
    for page in ("metrics", "metrics/kafka", "slow"):
        with urllib.request.urlopen(f"http://{b.config['sluice.metrics.listener']}/{page}", timeout=60) as answer:
            shown += answer.read().decode()
    check(re.search(r"Max core file size +0 +0 ", pathlib.Path(f"/proc/{b.pid}/limits").read_text()), "it may dump core")
    b.stop()
    shown += b.log_path.read_text()
    for part in ("delegation.token.secret.key", 'sluice_logins_total{result="failed"}', "wrong password; host=127.0.0.1"):
        check(part in shown, f"{part} is not among what was searched")
    same([], re.findall(f".{{0,80}}{SECRET}", shown), "secrets in DescribeConfigs, metrics and the log")
    for path in b.data.glob("__cluster_metadata-0/0*"):
        check(SECRET.encode() not in path.read_bytes() and not path.stat().st_mode & 0o007, f"{path} has a password, or is open to all")


BOTH = [order, plain, bare_messages, scram, users, tokens, tokens_for_others, sessions, restart, expired_tokens_vanish]
OURS = [old_librdkafka, unknown_users_look_known, names, first_user, audit, no_request_outlives_its_session, no_secrets]


def run(ctx):
    config = {
        "listener.name.brief.plain.connections.max.reauth.ms": BRIEF_MS,
        "connection.failed.authentication.delay.ms": 0,
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS;User:root",
        "metadata.log.max.record.bytes.between.snapshots": 2000,
        "sluice.users": " ".join(f'{u}="{password_of(u)}"' for u in ("root", "first", "ANONYMOUS")),
        "sluice.metrics.listener": f"127.0.0.1:{free_port()}",
    }
    b = secured(ctx, {"SASL": "SASL_PLAINTEXT", "BRIEF": "SASL_PLAINTEXT"}, config)
    for test in ([a_request_outlasts_its_session] if ctx.long else []) + BOTH + ([] if ctx.upstream else OURS):
        ctx.results.run(f"sasl/{test.__name__.replace('_', '-')}", lambda t=test: t(b), ctx.logs)
