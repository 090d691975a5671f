"""Reads what the cluster holds, from every replica, and compares it with the ledger."""

import base64
import contextlib
import itertools
import re
import struct

from .. import batch, spec, tiering
from ..results import check
from .ledger import CORRUPT, Entry, is_compacted, number_of
from .load import CONSUMED, GROUP, IDEMPOTENT, TOPICS, WITNESS
from .site import SLOTS

TRANSACTIONAL, CONTROL = 16, 32  # attributes of a batch


def fetch(site, node, part, offset, size=2 << 20):
    """The partition's part of the response. From version 11 on, followers serve consumers too."""
    topics = [{"Topic": part[0], "Partitions": [{"Partition": part[1], "FetchOffset": offset, "PartitionMaxBytes": size}]}]
    request = {"MaxWaitMs": 500, "MinBytes": 1, "MaxBytes": size, "IsolationLevel": 1, "Topics": topics}
    with contextlib.closing(spec.Caller(site.cluster.apis, node.host, node.port)) as caller:
        found = caller.call("Fetch", 11, request)["Responses"][0]["Partitions"][0]
    return found | {"Records": base64.b64decode(found["Records"] or "")}


def visible(response):
    """Of each batch, the offset behind it and the entries that a read_committed consumer gets."""
    aborted, hidden = sorted((t["FirstOffset"], t["ProducerId"]) for t in response["AbortedTransactions"] or ()), set()
    for header, raw in batch.batches(response["Records"]):
        end = header.base_offset + header.last_delta + 1
        while aborted and aborted[0][0] < end:
            hidden.add(aborted.pop(0)[1])
        try:
            records = batch.decode_records(header, raw)
        except (IndexError, ValueError):
            yield end, [Entry(header.base_offset, None, CORRUPT)]
            continue
        if header.attributes & CONTROL and any(struct.unpack(">hh", record.key)[1] == 0 for record in records):
            hidden.discard(header.pid)
        shown = not header.attributes & CONTROL and not (header.attributes & TRANSACTIONAL and header.pid in hidden)
        yield end, [Entry(record.offset, record.key, number_of(record.value)) for record in records if shown]


def read_replica(site, node, part, offset, end):
    log, response = [], {}

    def advances():
        nonlocal offset, response
        before, response = offset, fetch(site, node, part, offset)
        for behind, entries in visible(response):
            log.extend(entry for entry in entries if offset <= entry.offset < end)
            offset = max(offset, behind)
        return offset > before

    while offset < end:
        site.until(advances, lambda at=offset: f"port {node.port} to serve {part} from {at} to {end}: {response | {'Records': '...'}}")
    return log


def holds(where, violations):
    found = list(itertools.islice(violations, 8))
    check(not found, f"{where}:\n" + "\n".join(found))


def check_offsets(site, ledger):
    """Only while the cluster is whole: a node that was paused may still respond as the coordinator."""
    promised = dict(ledger.committed)

    def responses():
        found = [site.ask(node, "OffsetFetch", 3, {"GroupId": GROUP, "Topics": None}) for node in site.nodes]
        return [response for response in found if response and not response["ErrorCode"]]

    for response in site.until(responses, "the group's coordinator"):
        stored = {(t["Name"], p["PartitionIndex"]): p["CommittedOffset"] for t in response["Topics"] for p in t["Partitions"]}
        for part, offset in promised.items():
            check(stored.get(part, -1) >= offset, f"{part}: offset {offset} was committed, and the coordinator has {stored.get(part)}")


def sample(site, ledger, draw, damaged):
    """Between two faults, so that a loss is reported near its cause. `damaged`: partitions that are left unread."""
    check_offsets(site, ledger)
    for part, row in site.describe(*TOPICS).items():
        if is_compacted(part[0]):
            continue
        floor = ledger.deleted_below[part]
        check((row["start"] or 0) <= floor, f"{part} starts at {row['start']}, and only the records below {floor} were deleted")
        known = [(offset, number) for number, offset in list(ledger.acked[part].items()) if floor <= offset < (row["end"] or 0)]
        for replica in row["replicas"] if known and part[0] in IDEMPOTENT and part not in damaged else ():
            offset, number = draw.choice(known)
            found = [entry.number for entry in read_replica(site, site.cluster.node(replica), part, offset, offset + 1)]
            check(found == [number], f"{part} on node {replica} has {found} at offset {offset}, not record {number}")


def check_restore(site, rows, logs, tiered):
    """The cluster is lost. A broker that is made from the store serves a part of each tiered log, with all that was only remote."""
    broker = site.ctx.broker(tiering.CONFIG | site.store.settings() | {"sluice.reactors": 1}, "restored", start=False)
    tiering.restore(site.ctx, broker)
    broker.start()
    topics = {row["topic"] for row in site.must("topic", "list", bootstrap=broker.bootstrap)} & tiered
    restored = site.describe(*topics, bootstrap=broker.bootstrap) if topics else {}
    for part, row in restored.items():
        # Behind the store's records come new markers for the transactions that were open there, at offsets that are used again.
        stored = re.search(rf"remote one partition={part[0]}-{part[1]} .*log_end=(\d+)", broker.log_path.read_text())
        first, end = max(row["start"], rows[part]["start"]), int(stored[1]) if stored else row["end"]
        found, wanted = read_replica(site, broker, part, first, end), [e for e in logs[part] if first <= e.offset < end]
        check(found == wanted, f"restored {part}: {len(found)} records for {len(wanted)}, {sorted(set(found) ^ set(wanted))[:1]} differs")
    for part, old in rows.items():
        if part[0] in tiered and (old.get("local_start") or 0) > old["start"]:
            new = restored.get(part)
            check(new and new["start"] <= old["start"] and new["end"] >= old["local_start"], f"restored {new} lacks records of {old}")
    broker.stop()


def conclude(site, load, tiered):
    """The clients have ended. Returns how many records were compared."""
    ledger, cluster, compared = load.ledger, site.cluster, 0
    check_offsets(site, ledger)

    def described():
        found = site.describe(*TOPICS)
        return all(row["end"] is not None for row in found.values()) and found

    rows = site.until(described, "the ends of all logs")
    site.say("read every replica")
    ledger.settle(WITNESS, read_replica(site, cluster.node(rows[WITNESS]["leader"]), WITNESS, 0, rows[WITNESS]["end"]))
    for part, row in rows.items():
        first = None
        for replica in row["replicas"]:
            log = read_replica(site, cluster.node(replica), part, row["start"], row["end"])
            holds(f"{part} on node {replica}", ledger.violations(part, log))
            check(first is None or is_compacted(part[0]) or log == first, f"{part} on node {replica} differs from the first replica")
            first, compared = log if first is None else first, compared + len(log)
    site.say("read with librdkafka")
    logs = load.read_all(list(rows))
    for part, log in logs.items():
        holds(f"{part} by librdkafka", ledger.violations(part, log))
        if part[0] in CONSUMED:
            holds(f"{part} by the group", ledger.violations_of_group(part, rows[part]["start"], log))
    site.say("check the store and the directories")
    site.offline_must("tier", "check", "-c", site.nodes[0].properties)
    cluster.stop()
    for node, slot in itertools.product(site.nodes, SLOTS):
        site.offline_must("log", "check", site.path(node, slot))
    site.say("restore from the store")
    check_restore(site, rows, logs, tiered)
    return compared
