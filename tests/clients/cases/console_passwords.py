"""Passwords and tokens over plain HTTP, from this machine and from another, at the console and the schema registry. For Sluice only."""

import base64
import contextlib
import json
import ssl
import subprocess

from cases.cli import Cli
from cases.console import token_of
from lib import logins, network
from lib.browser import Browser
from lib.console import Console, fetch, keep_up
from lib.logins import password_of
from lib.results import check, same
from lib.wait import free_port, wait_until

REMOTE = "10.77.0.1"  # a client that connects to this address has it as its own
KEY = "sluice.console.plaintext.passwords"
ALICE = {"user": "alice", "password": password_of("alice")}
NEW_USER = {"user": "eve", "mechanism": 1, "password": "p"}
ASKS = "Boolean(document.querySelector('input[autocomplete=current-password]'))"


def from_afar(local, tls=None):
    remote = Console(local.port, tls)
    remote.address = f"{REMOTE}:{local.port}"
    return remote


def accepts(c):
    same("", c.ask("session").get("insecure", ""), "the reason against passwords")
    session = c.ask("login", **ALICE)["session"]
    c.ask("user", session, **NEW_USER)
    return session


def refuses(remote, session, cure):
    """The response does not tell whether the password was right."""
    for password in (ALICE["password"], "wrong"):
        check(cure in remote.ask("login", status=403, user="alice", password=password)["error"], f"the refusal does not name {cure}")
    check(cure in remote.ask("user", session, 403, **NEW_USER)["error"], "a new user's password is accepted")
    check(cure in remote.ask("session")["insecure"], "the pages would ask for a password")
    remote.ask("user", session, user="eve", mechanism=1, delete=True, confirmed=True)


@contextlib.contextmanager
def broker_with(ctx, name, config, listeners=None):
    """In a network namespace that has loopback and REMOTE."""
    with network.new_namespace():
        network.ip(f"addr add {REMOTE}/32 dev lo")
        c = Console()
        b = logins.secured(ctx, {"USERS": "SASL_PLAINTEXT"} if listeners is None else listeners,
                           {"sluice.console.listener": f":{c.port}", **config}, name)  # fmt: skip
        keep_up(b)
        yield b, c
        b.stop()


def by_default(ctx):
    port = free_port()
    with broker_with(ctx, "default", {"sluice.registry.listener": f":{port}"}) as (_, c):
        refuses(from_afar(c), accepts(c), KEY)
        basic = {"Authorization": "Basic " + base64.b64encode(f"alice:{ALICE['password']}".encode()).decode()}
        wait_until(lambda: fetch(f"http://127.0.0.1:{port}/subjects", headers=basic)[0] == 200, 60, "the registry")
        same(403, fetch(f"http://{REMOTE}:{port}/subjects", headers=basic)[0], "the registry's status for another machine")


def page(ctx):
    """The browser reaches only loopback, so its page is given the session that another machine gets."""
    with broker_with(ctx, "page", {}) as (_, c), Browser(ctx.tmp / "chromium") as browser:
        browser.goto(c.url)
        browser.wait(lambda: browser.run(ASKS), "a field for the password")
        browser.run(f"window.fetch = async () => Response.json({json.dumps(from_afar(c).ask('session'))}); location.hash = '#/enter'")
        browser.sees("With a SASL user", KEY)
        check(not browser.run(ASKS), "the page asks for a password")


def behind_proxy(ctx):
    with broker_with(ctx, "proxy", {KEY: "true"}) as (_, c):
        accepts(from_afar(c))


def over_https(ctx):
    d = logins.certificates(ctx.tmp / "certificates")
    tls = ssl.create_default_context(cafile=d / "ca.crt")
    tls.check_hostname = False
    with broker_with(ctx, "https", {"sluice.console.ssl.enable": "true", **logins.stores(d, "broker")}) as (_, c):
        accepts(from_afar(c, tls))


def on_its_own(ctx):
    settings = ("security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", "sasl.username=bob", f"sasl.password={password_of('bob')}")
    with broker_with(ctx, "served", {}) as (b, _):
        for flags in ([], ["--plaintext-passwords"]):
            c = Console()
            command = [ctx.build / "sluice", "console", "serve", "-b", f"{b.host}:{b.ports['USERS']}", "--listen", f":{c.port}", *flags]
            with subprocess.Popen(command + [word for s in settings for word in ("-X", s)], stdout=subprocess.PIPE) as proc:
                try:
                    proc.stdout.readline()
                    if flags:
                        accepts(from_afar(c))
                    else:
                        refuses(from_afar(c), accepts(c), "--plaintext-passwords")
                finally:
                    proc.terminate()


def mutual_tls(ctx):
    """The console itself uses the plaintext listener beside it."""
    return {"ssl.client.auth": "required", **logins.stores(logins.certificates(ctx.tmp / "mutual"), "broker")}, {"SECURE": "SSL"}


def link_code(ctx, broker):
    return Cli(ctx, "").text("console", "link", broker.data / "sluice.token").strip().partition("code=")[2]


def tokens(ctx):
    mutual, listeners = mutual_tls(ctx)
    acls = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
    for name, config, more, refused in (("mutual-tls", mutual, listeners, True), ("acls", acls, {}, True),
                                        ("token-proxy", mutual | {KEY: "true"}, listeners, False), ("open", {}, {}, False)):  # fmt: skip
        with broker_with(ctx, name, config, more) as (b, c):
            token, code, remote = token_of(b), link_code(ctx, b), from_afar(c)
            if refused:
                said = [remote.ask("login", status=403, token=given) for given in (token, code, "wrong")]
                said.append(remote.ask("topics", token, 403))
                check(all(KEY in r["error"] for r in said), f"{name}: the refusals do not name the cure: {said}")
                remote.ask("topics", "the token of a proxy", 401)
            served = c if refused else remote
            for bearer in (token, *(served.ask("login", token=given)["session"] for given in (token, code))):
                served.ask("topics", bearer)


def token_page(ctx):
    """As in `page`. The page neither asks for the token, nor sends the code of a link."""
    with broker_with(ctx, "token-page", *mutual_tls(ctx)) as (b, c), Browser(ctx.tmp / "chromium-token") as browser:
        browser.goto(c.url + "#/enter")
        browser.sees("Or paste the token")
        far = f"window.asked = []; window.fetch = async url => (asked.push(url), Response.json({json.dumps(from_afar(c).ask('session'))}))"
        browser.run(f"{far}; location.hash = '#/enter?code={link_code(ctx, b)}'")
        browser.sees("As the operator", "Not signed in.", KEY)
        check(not browser.run("Boolean(document.querySelector('main input'))"), "the page asks for the token")
        check(not browser.run("asked.includes('api/login')"), "the page sends the code")


def run(ctx):
    if ctx.upstream:
        return
    for test in (by_default, page, behind_proxy, over_https, on_its_own, tokens, token_page):
        ctx.results.run(f"console_passwords/{test.__name__.replace('_', '-')}", lambda test=test: test(ctx), ctx.logs)
