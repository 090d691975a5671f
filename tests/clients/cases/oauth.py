"""OAUTHBEARER against a provider of our own: which tokens log in, new keys, a provider that hangs. For Sluice only."""

import hmac
import json
import time

from lib.logins import FAILED, OAUTH, Session, certificates, logged, secured, sluice, stores
from lib.provider import ASSERTION, AUDIENCE, CLIENT_SECRET, Provider, claims, part
from lib.results import check, same
from lib.wait import wait_until

CURVES = {"ES256": "P-256", "ES384": "P-384", "ES512": "P-521", "EdDSA": "Ed25519"}


def algorithms(b, p):
    wait_until(lambda: Session(b, "SASL").bearer(p.token("alice"))["ErrorCode"] == 0, 60, "the broker to have the keys")
    for alg in ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", *CURVES]:
        s, token = Session(b, "SASL"), p.signed(claims(f"jörg-{alg}", aud=["x", AUDIENCE]), CURVES.get(alg, "first"), alg)
        check(0 < s.bearer(token)["SessionLifetimeMs"] <= 3600_000, f"{alg}: no session that ends with the token")
        same(f"jörg-{alg}", s.principal(), "the principal")
        head, _, signature = token.split(".")
        same(FAILED, Session(b, "SASL").bearer(f"{head}.{part(claims('root'))}.{signature}")["ErrorCode"], f"{alg} with other claims")


def bad_tokens(b, p):
    now, body = time.time(), claims("alice")
    own = p.key("own")
    by_hmac = f"{part({'alg': 'HS256', 'kid': 'first'})}.{part(body)}"
    for token, text in (
        (f"{part({'alg': 'none'})}.{part(body)}.", "not signed with a private key"),
        (f"{by_hmac}.{part(hmac.digest(json.dumps(p.published[0]).encode(), by_hmac.encode(), 'sha256'))}", "not signed with a private"),
        (p.signed(body, "own", kid="first", jwk=own), "signature is wrong"),
        (p.token("alice").rpartition(".")[0] + ".", "signature is wrong"),
        (f"{part({'alg': 'ES256', 'kid': 'P-256'})}.{part(body)}.{part(bytes(64))}", "signature is wrong"),
        (p.signed(body, "weak"), "jwks.endpoint.url"),
        (p.signed(body, "encrypts", "ES256"), "jwks.endpoint.url"),
        (p.signed(body, crit=["x"]), "not a signed JWT"),
        ("opaque", "not a signed JWT"),
        (p.token("alice", exp=now - 31), "expired"),
        (p.token("alice", exp=None), "(iat, exp)"),
        (p.token("alice", nbf=now + 900), "not valid yet"),
        (p.token("alice", nbf=str(now + 900)), "not a number"),
        (p.token("alice", aud="kafk"), "expected.audience"),
        (p.token("alice", aud=None), "expected.audience"),
        (p.token("alice", iss="https://other.example"), "expected.issuer"),
        (p.token(None), "sub.claim.name"),
        (p.token("root\0.example"), "sub.claim.name"),
        (p.token("ANONYMOUS"), "must not be ANONYMOUS"),
        (p.token("*"), "must not be ANONYMOUS"),
        (p.signed(json.dumps(body).replace("{", '{"sub": "root", ').encode()), "a claim twice"),
    ):
        answer = Session(b, "SASL").bearer(token)
        check(answer["ErrorCode"] == FAILED and text in answer["ErrorMessage"], f"want '{text}', got {answer}")
    s = Session(b, "SASL")
    same("invalid_token", json.loads(s.begin("OAUTHBEARER", "n,,\1auth=Bearer x\1\1")["AuthBytes"])["status"], "the status")
    same(FAILED, s.say(f"n,,\1auth=Bearer {p.token('alice')}\1\1")["ErrorCode"], "a second try on one connection")


def new_keys(b, p):
    p.published.append(p.key("next", "P-256"))
    token = p.signed(claims("alice"), "next", "ES256")
    wait_until(lambda: Session(b, "SASL").bearer(token)["ErrorCode"] == 0, 60, "a login by the new key")
    p.published.pop()
    unknown, before, begin = p.signed(claims("alice"), kid="unknown"), p.fetches, time.monotonic()
    for _ in range(50):
        Session(b, "SASL").bearer(unknown)
    check(p.fetches - before <= 2 + (time.monotonic() - begin) / 0.2, "strangers make the broker ask as often as they like")
    wait_until(lambda: all(Session(b, "SASL").bearer(t)["ErrorCode"] for t in (unknown, token)), 60, "the end of a key that was taken back")


def provider_hangs(ctx, b, p, d):
    """Handshakes and logins go on meanwhile."""
    p.answers.clear()
    before = p.fetches
    wait_until(lambda: Session(b, "SASL").bearer(p.signed(claims("a"), kid="unknown")) and p.fetches > before, 60, "a fetch")
    settings = {"security.protocol": "SASL_SSL", "sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url": f"{p.url}/token"}
    jaas = f'{OAUTH} clientId="app" clientSecret="{CLIENT_SECRET}" scope="a b" ssl.truststore.location="{d}/ca.crt";'
    done = sluice(ctx, f"{b.host}:{b.ports['TLS']}", {**settings, **stores(d), "sasl.jaas.config": jaas}, "topic", "list")
    same((0, ""), (done.returncode, done.stderr), "the command line's end")
    if ctx.long:
        logged(b, "no response in time")
    p.answers.set()


def command_with(ctx, b, p, d, settings):
    """How `sluice topic list` ends, and the forms that it has sent to the provider."""
    del p.forms[:]
    own = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER", "https.ca.location": f"{d}/ca.crt"}
    own["sasl.oauthbearer.token.endpoint.url"] = f"{p.url}/token"
    done = sluice(ctx, f"{b.host}:{b.ports['SASL']}", {**own, **settings}, "topic", "list")
    return done.returncode, done.stderr, list(p.forms)


def assertions(ctx, b, p, d):
    """The forms are those of Kafka's clients."""
    (ctx.tmp / "assertion").write_text(ASSERTION + "\r\n")
    file = {"sasl.oauthbearer.assertion.file": f"{ctx.tmp}/assertion", "sasl.oauthbearer.scope": "a b"}
    form = {"grant_type": "client_credentials", "client_assertion": ASSERTION, "client_id": "app", "scope": "a b"}
    form["client_assertion_type"] = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"
    same((0, "", [form]), command_with(ctx, b, p, d, {**file, "sasl.oauthbearer.client.credentials.client.id": "app"}), "for a secret")
    form = {"grant_type": "urn:ietf:params:oauth:grant-type:jwt-bearer", "assertion": ASSERTION, "scope": "a b"}
    java = {"sasl.oauthbearer.jwt.retriever.class": "org.apache.kafka.common.security.oauthbearer.JwtBearerJwtRetriever"}
    for spelling in (java, {"sasl.oauthbearer.grant.type": form["grant_type"]}):
        same((0, "", [form]), command_with(ctx, b, p, d, {**file, **spelling}), "as the grant")
    for key, words in (("file", "assertion.file: "), ("private.key.file", "private.key.file is not supported")):
        status, said, forms = command_with(ctx, b, p, d, {f"sasl.oauthbearer.assertion.{key}": f"{ctx.tmp}/missing"})
        check(status and words in said and not forms, said)


def provider_fails(ctx, b, p, d):
    client = {"sasl.oauthbearer.client.id": "app", "sasl.oauthbearer.client.secret": CLIENT_SECRET}
    p.failures[:] = [503, 429]
    status, said, forms = command_with(ctx, b, p, d, {**client, "sasl.login.retry.backoff.max.ms": "100000"})
    same((0, "", 3), (status, said, len(forms)), "status, messages and requests after failures that pass")
    p.failures[:] = [401]
    patient = {"sasl.login.retry.backoff.ms": "100000", "sasl.login.retry.backoff.max.ms": "100000"}
    status, said, forms = command_with(ctx, b, p, d, {**client, **patient})
    check(status and "status 401" in said and len(forms) == 1, f"a refusal is retried: {said}")
    p.failures[:] = [503] * 1000
    status, said, forms = command_with(ctx, b, p, d, {**client, "sasl.login.retry.backoff.max.ms": "300"})
    check(status and "status 503" in said, said)
    del p.failures[:]


def untrusted_provider(b, p):
    logged(b, "jwks.endpoint.url: its certificate is not trusted")
    same(FAILED, Session(b, "WARY").bearer(p.token("alice"))["ErrorCode"], "a login by its keys")


def run(ctx):
    if ctx.upstream:
        return
    d = certificates(ctx.tmp / "certificates")
    with Provider(ctx, d / "broker.pem") as p:
        p.published += [p.key(kind, kind) for kind in [*CURVES.values(), "weak"]] + [{**p.key("encrypts", "P-256"), "use": "enc"}]
        config = {"sasl.enabled.mechanisms": "OAUTHBEARER", **p.settings(), **stores(d, "broker"), "super.users": "User:root"}
        config |= {"connection.failed.authentication.delay.ms": 0, "sluice.login.failures.per.ip": 0}
        config["listener.name.sasl.sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms"] = 200
        for listener, trusts in (("sasl", "ca"), ("tls", "ca"), ("wary", "other")):
            config[f"listener.name.{listener}.oauthbearer.sasl.jaas.config"] = f'{OAUTH} ssl.truststore.location="{d}/{trusts}.crt";'
        b = secured(ctx, {"SASL": "SASL_PLAINTEXT", "TLS": "SASL_SSL", "WARY": "SASL_PLAINTEXT"}, config)
        for test in (algorithms, bad_tokens, new_keys, untrusted_provider):
            ctx.results.run(f"oauth/{test.__name__.replace('_', '-')}", lambda t=test: t(b, p), ctx.logs)
        ctx.results.run("oauth/assertions", lambda: assertions(ctx, b, p, d), ctx.logs)
        ctx.results.run("oauth/provider-fails", lambda: provider_fails(ctx, b, p, d), ctx.logs)
        ctx.results.run("oauth/provider-hangs", lambda: provider_hangs(ctx, b, p, d), ctx.logs)
        ctx.results.run("oauth/super-users-are-warned-of", lambda: logged(b, "has a name of super.users"), ctx.logs)
        ctx.results.run("oauth/clean-stop", b.stop, ctx.logs)
        ctx.results.run("oauth/no-token-in-the-log", lambda: check("eyJ" not in b.log_path.read_text(), "there is one"), ctx.logs)
