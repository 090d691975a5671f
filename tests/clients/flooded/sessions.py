"""Clients that open connections or sessions, change their id, push metrics, or create tokens or schemas without end.

Each `fill_` function floods a running site until it is held back. What ends with its connection stays until `stack` closes.
"""

import contextlib
import itertools
import resource
import socket

from cases import telemetry
from lib import coordinators as co
from lib import logins, share, wire
from lib.flood import PATIENCE, Site
from lib.results import check, same
from lib.schema_registry import Api, record
from lib.spec import Caller
from lib.wait import wait_until

from .metadata import CONFIG, POLICY_VIOLATION, doctor, is_reported, peak_mib

TOPIC, PARTITIONS = "wide", 500
SHARE_SESSION_LIMIT_REACHED, REGISTRY_IS_FULL = 133, 42205
LONGEST = 32_000  # bytes of a client id or group id


def open_site(ctx):
    """With a SASL listener and a schema registry."""
    site = Site(ctx, 256, 1, {**CONFIG, **share.CONFIG})
    node, site.registry = site.nodes[0], Api()
    node.config |= logins.listening(node, {"SASL": "SASL_PLAINTEXT"})
    node.config |= {"sluice.registry.listener": site.registry.address, "sluice.registry.anonymous": "write"}
    return site


def caller(site, stack):
    node = site.nodes[0]
    return stack.enter_context(contextlib.closing(Caller(logins.apis(node.deps), node.host, node.port, "runaway")))


def is_near(site, limit):
    wait_until(lambda: f": {limit} is at " in site.said(), PATIENCE, f"a warning of {limit}")
    wait_until(lambda: any(limit in text for _, text in doctor(site)[1]), PATIENCE, f"doctor's finding of {limit}")


def is_state_near(site, _):
    is_near(site, "state_bytes")


def until_all_refuse(attempt):
    """Each network thread has its own limit."""
    refusals, numbers = 0, itertools.count()
    while refusals < 30:
        refusals = 0 if attempt(next(numbers)) else refusals + 1


# ---- the floods ------------------------------------------------------------------------------------------------------------------
def fill_share(site, stack, partitions=PARTITIONS, id_bytes=10):
    c = caller(site, stack)
    topic = c.call("Metadata", 12, {"Topics": [{"Name": TOPIC}]})["Topics"][0]["TopicId"]
    named = [{"TopicId": topic, "Partitions": [{"PartitionIndex": p} for p in range(partitions)]}]

    def attempt(i):
        error = c.call("ShareFetch", 1, {"GroupId": f"{i:0{id_bytes}}", "MemberId": "m", "MaxRecords": 1, "Topics": named})["ErrorCode"]
        check(error in (0, SHARE_SESSION_LIMIT_REACHED), f"error {error} of ShareFetch")
        return not error

    until_all_refuse(attempt)


def fill_fetch_sessions(site, stack, partitions=PARTITIONS):
    callers = [caller(site, stack) for _ in range(4)]
    wanted = [{"Topic": TOPIC, "Partitions": [{"Partition": p, "PartitionMaxBytes": 100} for p in range(partitions)]}]

    def attempt(i):
        got = callers[i % 4].call("Fetch", 11, {"ReplicaId": -1, "SessionEpoch": 0, "Topics": wanted})
        same((0, partitions), (got["ErrorCode"], len(got["Responses"][0]["Partitions"])), "error and partitions of a full fetch")
        return got["SessionId"]

    until_all_refuse(attempt)


def prepare_quota_entities(site, stack):
    entry = {"Entity": [{"EntityType": "client-id", "EntityName": None}], "Ops": [{"Key": "request_percentage", "Value": 1e6}]}
    same(0, caller(site, stack).call("AlterClientQuotas", 0, {"Entries": [entry]})["Entries"][0]["ErrorCode"], "error of the quota")


def fill_quota_entities(site, _):
    with site.connect() as c:
        for i in range(10_000):
            c.client_id = f"{i:0{LONGEST}}"
            c.metadata([])
    is_near(site, "quota_entities")


def prepare_client_metrics(site, stack):
    telemetry.subscribe(caller(site, stack), "all", metrics="*")


def fill_client_metrics(site, stack):
    c = caller(site, stack)
    series = b"".join(telemetry.delta(b"%090d" % i, 1) for i in range(1000))
    while not (asked := telemetry.ask(c))["ErrorCode"]:
        same(0, telemetry.push(c, asked, series), "error of PushTelemetry")
    same(telemetry.THROTTLED, asked["ErrorCode"], "error of a further client")
    is_near(site, "client_metrics_bytes")


def fill_schemas(site, _):
    api = site.registry.wait_ready()
    results = (api.attempt("POST", f"/subjects/s{i}/versions", {"schema": record(doc=f"{i:050000}")})[0] for i in itertools.count())
    same(REGISTRY_IS_FULL, next(filter(None, results)), "error code in the end")
    is_reported(site, "schemas_bytes", "problem")


def open_sockets(stack, address, n):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    return [stack.enter_context(socket.create_connection(address, PATIENCE)) for _ in range(n)]


def fill_connections(site, stack):
    """Each has a fetch that waits. They use the listener between brokers, which may exceed the limit by a seventh, or by 256."""
    node = site.nodes[0]
    ((_, most),) = site.limit("connections")

    def ends():
        """By the limit at first and now, since other state can change it."""
        return [int(limit + max(limit // 7, 256)) for limit in (most, site.limit("connections")[0][1])]

    with site.connect() as c:
        request = c.frame(wire.FETCH, 11, c.fetch_body(TOPIC, 0, 0, 600_000, 1 << 20, 1000))
    for s in open_sockets(stack, (node.host, node.port), int(most * 0.9)):
        s.sendall(request)
    is_near(site, "connections")
    for s in open_sockets(stack, (node.host, node.port), max(ends()) - int(most * 0.9) + 200):
        s.sendall(request)
    wait_until(lambda: site.limit("connections")[0][0] >= min(ends()), PATIENCE, "the gauge to show the limit")
    wait_until(lambda: site.limit("waiting_fetches")[0][0] > most, PATIENCE, "the fetches to wait")
    check(site.limit("waiting_fetches")[0][0] <= max(ends()), "connections beyond the limit were served")


def fill_unauthenticated(site, stack):
    node = site.nodes[0]
    open_sockets(stack, (node.host, node.ports["SASL"]), 2000)
    wait_until(lambda: ": unauthenticated_connections is at " in site.said(), PATIENCE, "a warning")
    used, most = co.limit(node, "unauthenticated_connections")
    check(used <= most < 2000, f"{used} of {most} connections are unauthenticated")
    same(0, logins.Session(node, "SASL").plain("alice")["ErrorCode"], "error of an authentication meanwhile")


def fill_tokens(site, _):
    session = logins.Session(site.nodes[0], "SASL")
    session.plain("alice")
    renewers = [{"PrincipalType": "User", "PrincipalName": f"{i:0200}"} for i in range(19)]
    errors = (session.new_token(Renewers=renewers)["ErrorCode"] for _ in itertools.count())
    same(POLICY_VIOLATION, next(filter(None, errors)), "error in the end")
    is_reported(site, "metadata_bytes", "problem")


# ---- the tests -------------------------------------------------------------------------------------------------------------------
def survives(ctx, fill, limit=None, prepare=None):
    with open_site(ctx) as site, site.bystanders() as ordinary, contextlib.ExitStack() as stack:
        site.create(TOPIC, PARTITIONS)
        if prepare:
            prepare(site, stack)
        fill(site, stack)
        if limit:
            is_near(site, limit)
        ordinary.advance()
        ctx.results.say(f"      peak RSS {peak_mib(site)} MiB")
        site.kill_and_start()


def share_sessions(ctx):
    survives(ctx, lambda site, stack: fill_share(site, stack, 0), "share_sessions")


def share_groups_with_long_ids(ctx):
    survives(ctx, lambda site, stack: fill_share(site, stack, 0, LONGEST), "share_partitions")


def share_partitions(ctx):
    survives(ctx, fill_share, "share_partitions")


def fetch_sessions(ctx):
    survives(ctx, lambda site, stack: fill_fetch_sessions(site, stack, 1), "fetch_sessions")


def quota_entities(ctx):
    survives(ctx, fill_quota_entities, prepare=prepare_quota_entities)


def client_metrics(ctx):
    survives(ctx, fill_client_metrics, prepare=prepare_client_metrics)


def schemas(ctx):
    survives(ctx, fill_schemas)


def connections(ctx):
    survives(ctx, fill_connections)


def unauthenticated_connections(ctx):
    survives(ctx, fill_unauthenticated)


def tokens(ctx):
    survives(ctx, fill_tokens)


CASES = []
LONG_CASES = [share_sessions, share_groups_with_long_ids, share_partitions, fetch_sessions, quota_entities, client_metrics, schemas]
LONG_CASES += [connections, unauthenticated_connections, tokens]
