"""A transaction with a refused batch does not commit, whatever its client sends, and whoever leads or coordinates by then."""

import itertools

from flooded.logs import Aborter
from flooded.metadata import POLICY_VIOLATION
from lib import cluster
from lib.results import same

from .checkup import ask
from .coordinators import TRANSACTION, Producer, coordinator, insist, key_at
from .limits import set_default

LIMIT, PLENTY, FULL, OPEN = "sluice.aborted.transactions.max", 10**7, "full", "open"
INVALID_TXN_STATE, TRANSACTION_ABORTABLE = 48, 120


def set_limit(c, value, errors):
    """Aborts transactions until one of them has these errors."""
    set_default(c, {LIMIT: value})
    with c.node(1).connect() as link:
        aborter = Aborter(link, key_at(c, c.node(1), TRANSACTION, "runaway"))
        c.until(lambda: aborter.write_and_abort(FULL, [0]) == errors, f"a limit of {value}")


def refused(p, topic):
    """The producer skips the sequence, as aiokafka does."""
    if not p.modern:
        fields = {**p.ids, "Topics": [{"Name": topic, "Partitions": [0]}]}
        p.ask("AddPartitionsToTxn", 3, {f"V3AndBelow{k}": v for k, v in fields.items()})
    p.produce(topic, expected=(POLICY_VIOLATION,))
    p.sequences[topic] = p.sequences.get(topic, 0) + 1


def commit_aborts(c, p, offset):
    """The commit itself aborts, and its repetition fails too. The producer's own abort succeeds."""
    version, error = (5, TRANSACTION_ABORTABLE) if p.modern else (3, INVALID_TXN_STATE)
    for _ in range(2):
        insist(c, lambda: coordinator(c, p.name, TRANSACTION), "EndTxn", version, {**p.ids, "Committed": True}, (error,))
        p.ended(OPEN, offset, False)
    p.end(False)


def commit_succeeds(p, topics):
    written = [(topic, p.write(topic)) for topic in topics]
    p.end(True)
    for topic, offset in written:
        p.ended(topic, offset, True)


def prepare(ctx, second="sluice"):
    """Node 1 leads both topics. There are producers of both transaction versions, with their coordinator there and on node 2."""
    c = cluster.Cluster(ctx, {"auto.leader.rebalance.enable": "false"})
    nodes = [c.add(cluster.BROKER, kind) for kind in ("sluice", second, "sluice")]
    c.add(cluster.CONTROLLER)
    c.start()
    c.create(FULL, 1, nodes[:1], {"min.insync.replicas": 1})
    c.create(OPEN, 1, nodes)
    kinds = itertools.product(nodes[:2], (False, True))
    return c, [Producer(c, key_at(c, node, TRANSACTION, f"refused-{modern}"), modern) for node, modern in kinds]


def at_the_limit(ctx):
    c, producers = prepare(ctx)

    def begin_all():
        begun = [(p, p.write(OPEN)) for p in producers]
        set_limit(c, 4, {POLICY_VIOLATION})
        for p in producers:
            refused(p, FULL)
        c.until(lambda: (got := ask(c, "status")).status and "too many aborted transactions" in got.text, "status to fail")
        return begun

    begun = begin_all()
    set_limit(c, PLENTY, {0})
    for p, offset in begun:
        refused(p, FULL)  # it would be stored without the first
        described = p.ask("DescribeTransactions", 0, {"TransactionalIds": [p.name]})["TransactionStates"][0]
        same({FULL, OPEN}, {t["Topic"] for t in described["Topics"]}, "topics of the transaction")
        commit_aborts(c, p, offset)
        commit_succeeds(p, [FULL, OPEN])

    begun = begin_all()
    set_limit(c, PLENTY, {0})
    for node in c.nodes[:2]:  # the leader that has refused, and both coordinators
        node.stop()
        c.start()
    for p, offset in begun:
        commit_aborts(c, p, offset)
        commit_succeeds(p, [OPEN])

    c.create("copy", 1, c.nodes[:1], {"sluice.mirror": "old", "min.insync.replicas": 1})
    for p in producers:
        offset = p.write(OPEN)
        refused(p, "copy")
        commit_aborts(c, p, offset)
    c.stop()


def beside_kafka(ctx):
    """Its coordinator does not store a refusal, which then keeps its error. It ends the transactions that it inherits with one."""
    c, producers = prepare(ctx, "upstream")
    written = [(p, p.write(OPEN)) for p in producers]
    set_limit(c, 4, {POLICY_VIOLATION})
    for p in producers:
        refused(p, FULL)
    set_limit(c, PLENTY, {0})
    moves = [{"Name": "__transaction_state", "Partitions": [{"PartitionIndex": i, "Replicas": [2, 1, 3]} for i in range(3)]}]
    insist(c, lambda: c.node(1), "AlterPartitionReassignments", 0, {"Topics": moves})
    c.until(lambda: all(p.replicas[0] == 2 for n in c.brokers for p in c.partitions("__transaction_state", n)), "the new order")
    c.prefer()
    same({c.node(2)}, {coordinator(c, p.name, TRANSACTION) for p in producers}, "the coordinators")
    for p, offset in written:
        p.end(False)
        p.ended(OPEN, offset, False)
        commit_succeeds(p, [OPEN])
    c.stop()


CASES = [at_the_limit]
LONG = [beside_kafka]
