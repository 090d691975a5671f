"""The controller keeps the metadata within the limit of every node, also of one that is down or that no client talks to."""

import json
import subprocess

from lib.cluster import BOTH, BROKER, CONTROLLER, LIMIT, Cluster
from lib.results import check, same

POLICY_VIOLATION, KEY = 44, "sluice.metadata.max.bytes"


def sluice(c, *args):
    command = [c.ctx.build / "sluice", *map(str, args), "-b", c.running[0].bootstrap]
    return subprocess.run(command, capture_output=True, text=True, timeout=LIMIT, check=False)


def findings(c, name):
    return " ".join(r["finding"] for r in map(json.loads, sluice(c, "doctor", "--json").stdout.splitlines()) if r["check"] == name)


def create(c, topic, partitions, nodes):
    """The error and its message."""
    places = [{"PartitionIndex": p, "BrokerIds": [n.id for n in nodes]} for p in range(partitions)]
    request = {"Name": topic, "NumPartitions": -1, "ReplicationFactor": -1, "Assignments": places}
    result = c.running[0].call("CreateTopics", 7, {"Topics": [request], "timeoutMs": 30000})["Topics"][0]
    return result["ErrorCode"], result["ErrorMessage"]


def refused(result, *words):
    check(result[0] == POLICY_VIOLATION and all(word in result[1] for word in words), f"the result is {result}")


def set_default(c, values):
    with c.running[0].connect() as link:
        same(0, link.alter_config("", values, 4), f"error of setting {values}")


def nodes_that_differ(ctx):
    c = Cluster(ctx)
    large, small, _ = c.add(BOTH), c.add(BROKER, config={KEY: 100_000}), c.add(CONTROLLER, config={KEY: 20_000})
    c.start()
    c.until(lambda: len(large.call("DescribeCluster", 1, {"EndpointType": 2}, True)["Brokers"]) == 2, "the controllers to register")
    c.create("wide", 35, [large])
    c.until(lambda: "on controller 3, metadata_bytes" in findings(c, "limits"), "doctor to warn of the controller")
    refused(create(c, "more", 10, [large]), "Node 3 ", KEY)
    small.stop()
    set_default(c, {KEY: 200_000})
    same(0, create(c, "more", 3, [large])[0], "error under a higher limit")
    set_default(c, {KEY: None})
    refused(create(c, "both", 20, [large, small]), "Node 2 ")
    c.stop()


CASES = [nodes_that_differ]
