"""A one-node cluster as a third broker. It shares the standalone broker's data path but has a controller of its own, so the two can
drift apart: each field of its responses must equal Kafka's or the standalone broker's, or be listed in one_node.json."""

from typing import Any

from diff import Reviewed, differences
from lib import wire
from lib.broker import Sluice
from lib.results import Results
from lib.wait import free_port

# The default cases that change metadata, where the two have separate code. --long runs all.
SAMPLE = ("versions", "admin")


class OneNode(Sluice):
    """Configured as lib.broker.Upstream is."""

    def __init__(self, *args: Any) -> None:
        super().__init__(*args)
        self.controller_port = free_port()

    def prepare(self) -> None:
        if "process.roles" in self.config:
            return
        controller = f"{self.host}:{self.controller_port}"
        self.config = {
            "process.roles": "broker,controller",
            "controller.quorum.voters": f"1@{controller}",
            "listeners": f"PLAINTEXT://{self.bootstrap},CONTROLLER://{controller}",
            "controller.listener.names": "CONTROLLER",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "sluice.cluster.enable": "true",
            "sluice.cluster.id": "AAAAAAAAAAAAAAAAAAAAAQ",
            **self.config,
        }
        if "CONTROLLER:" not in self.config["listeners"]:
            self.config["listeners"] += f",CONTROLLER://{controller}"

    def serving(self) -> bool:
        return bool(super().serving() and wire.has_broker(self.host, self.port))


def judge(label: str, kafka: Any, standalone: Any, node: Any, results: Results, reviewed: Reviewed) -> bool:
    """Whether the node differs from Kafka only as the standalone broker does. Reports where it does not."""
    shared = differences(kafka, standalone)
    bad = [d for d in differences(kafka, node) if d not in shared and not reviewed.covers(f"{label}/{d[0]}", d[1], d[2])]
    if bad:
        results.fail(f"one node/{label}", "\n".join(f"{path}\n  upstream {want!r}\n  one node {got!r}" for path, want, got in bad[:40]))
    return not bad
