"""Transactions and group members of raw requests, at any broker of a cluster or at a standalone one."""

import contextlib
import struct

from . import batch, spec, wire
from .results import same
from .wait import wait_until

LIMIT = 120
TRANSACTIONAL, GROUP, TRANSACTION = 16, 0, 1
NOT_YET = (3, 6, 14, 15, 16, 51)  # the topic, its leader or the coordinator is on its way, or the last transaction ends


def error_of(response):
    """The first error at any depth."""
    if isinstance(response, dict):
        own = response.get("ErrorCode") or response.get("PartitionErrorCode")
        return own or error_of(list(response.values()))
    return next(filter(None, map(error_of, response)), 0) if isinstance(response, list) else 0


def call(apis, broker, name, version, request):
    with contextlib.closing(spec.Caller(apis, broker.host, broker.port)) as caller:
        return caller.call(name, version, request)


class Coordinator:
    """Of one group or transactional id."""

    def __init__(self, apis, broker, key, kind):
        self.apis, self.broker, self.find = apis, broker, {"Key": key, "KeyType": kind}

    def call(self, name, version, request):
        def attempt():
            at = call(self.apis, self.broker, "FindCoordinator", 1, self.find)
            if at["ErrorCode"]:
                return None
            with contextlib.closing(spec.Caller(self.apis, at["Host"], at["Port"])) as caller:
                got = caller.call(name, version, request)
            return None if error_of(got) in NOT_YET else got

        got = wait_until(attempt, LIMIT, f"a response to {name}")
        same(0, error_of(got), f"error of {name}: {got}")
        return got


class Transactions:
    """A producer for partition 0 of a topic, which `leader` leads."""

    def __init__(self, apis, leader, name, topic):
        self.coordinator, self.leader, self.topic, self.sequence = Coordinator(apis, leader, name, TRANSACTION), leader, topic, 0
        got = self.coordinator.call("InitProducerId", 1, {"TransactionalId": name, "TransactionTimeoutMs": 600_000})
        self.ids = {"TransactionalId": name, "ProducerId": got["ProducerId"], "ProducerEpoch": got["ProducerEpoch"]}

    def write(self, values):
        request = {**self.ids, "Topics": [{"Name": self.topic, "Partitions": [0]}]}
        self.coordinator.call("AddPartitionsToTxn", 3, {f"V3AndBelow{k}": v for k, v in request.items()})
        records = batch.encode(values, 0, self.ids["ProducerId"], self.ids["ProducerEpoch"], self.sequence, attributes=TRANSACTIONAL)
        body = wire.string(self.ids["TransactionalId"]) + wire.Connection.produce_body(self.topic, 0, records)[struct.calcsize("h") :]
        with wire.Connection(self.leader.host, self.leader.port) as c:
            same(0, c.produce_answer(c.call(wire.PRODUCE, 7, body)).error, "error of a transaction's Produce")
        self.sequence += len(values)

    def end(self, commit):
        """Returns when the marker is in the log."""
        self.coordinator.call("EndTxn", 3, {**self.ids, "Committed": commit})
        request = {"TransactionalIds": [self.ids["TransactionalId"]]}

        def state():
            return self.coordinator.call("DescribeTransactions", 0, request)["TransactionStates"][0]["TransactionState"]

        wait_until(lambda: state().startswith("Complete"), LIMIT, "the transaction's markers")
