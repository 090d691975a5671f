"""Our nodes and upstream's in one cluster, under load (lib/traffic.py)."""

import json
import re

from lib.cluster import BOTH, BROKER, CONTROLLER, QUICK, Cluster, three
from lib.results import check, same
from lib.traffic import under_load


def back_to_preferred(c, load):
    """Each broker leads again, and has served as leader."""
    c.prefer()
    load.flows()


def replacement(ctx):
    """Under upstream's controllers its brokers become ours in place, one after the other, and upstream's again.

    The short form has one controller, and two brokers that are ours all along.
    """
    c = Cluster(ctx, {**QUICK, "metadata.log.max.record.bytes.between.snapshots": 4096})
    controllers = [c.add(CONTROLLER, "upstream") for _ in range(3 if ctx.long else 1)]
    theirs = [c.add(BROKER, "upstream") for _ in controllers]
    while len(c.brokers) < 3:
        c.add(BROKER)
    c.start()
    with under_load(c, in_step=True) as load:
        for n in theirs:
            n.replace("sluice")
            back_to_preferred(c, load)
            check("may have lost" not in n.said(), "upstream's clean stop did not count")
            n.kill()
            if ctx.long:
                c.active().kill()
            c.start()
            check("session is not over" not in n.said(), "a restart waited for the session of the last life")
            back_to_preferred(c, load)
        for n in theirs:
            n.replace("upstream")
            back_to_preferred(c, load)


def replacement_of_voters(ctx):
    """Three of upstream's nodes with both roles become ours in place, and upstream's again."""
    c = Cluster(ctx, {**QUICK, "metadata.log.max.record.bytes.between.snapshots": 4096})
    for _ in range(3):
        c.add(BOTH, "upstream")
    c.start()
    with under_load(c, in_step=True) as load:
        for kind in ("sluice", "upstream"):
            for n in c.nodes:
                n.replace(kind)
                back_to_preferred(c, load)


def sole_voter(ctx):
    """Upstream's only controller, a broker too, becomes ours. It names the key that the other broker needs it to have."""
    c = Cluster(ctx, QUICK)
    voter, other = c.add(BOTH, "upstream"), c.add(BROKER)
    c.start()
    c.create("kept", replicas=[other, voter])
    at = c.write("kept", b"before")
    voter.replace("sluice")
    check("set sluice.cluster.enable=true" in voter.said(), "it has left the other broker without a word")
    voter.stop()
    voter.config["sluice.cluster.enable"] = "true"
    c.start()
    c.write("kept", b"after")
    same(b"before", c.read("kept", at), "the record")
    c.stop()
    c.same_replicas("kept", 2)


def tiered(ctx):
    """A broker does not come in where it would serve half of a topic."""
    c = Cluster(ctx)
    c.add(CONTROLLER, "upstream", {"remote.log.storage.system.enable": "true"})
    ours = c.add(BROKER)
    c.start()
    c.create("old", replicas=1, config={"remote.storage.enable": "true"})
    ours.stop()
    ours.refused("topic old is tiered")
    c.stop()


def upstream_joins(ctx):
    """An upstream broker under our controllers, given partitions by upstream's tools."""
    c = three(ctx)
    plan = ctx.tmp / "plan.json"
    moves = [{"topic": t, "partition": p, "replicas": r} for t in ("source", "copy") for p, r in enumerate(([4, 1, 2], [2, 3, 4]))]
    moves += [{"topic": t, "partition": p, "replicas": [4, 2, 3]} for t in ("__transaction_state",) for p in range(3)]
    plan.write_text(json.dumps({"version": 1, "partitions": moves}))
    with under_load(c, in_step=True) as load:
        guest = c.add(BROKER, "upstream")
        c.start()
        c.tool("reassign.ReassignPartitionsCommand", "--reassignment-json-file", plan, "--execute")
        c.until(lambda: all(c.partitions(m["topic"])[m["partition"]].replicas == m["replicas"] for m in moves), "the reassignment")
        back_to_preferred(c, load)
        described = c.tool("TopicCommand", "--describe", "--topic", "source")
        check(re.search(r"Partition: 0\s+Leader: 4\s+Replicas: 4,1,2", described), described)
        rows = [line.split() for line in c.tool("MetadataQuorumCommand", "describe", "--replication").splitlines()[1:]]
        same(["Follower", "Follower", "Leader", "Observer"], sorted(row[-1] for row in rows), "the quorum")
        with guest.connect() as through:
            same(0, through.create_topic("forwarded", 1), "error of CreateTopics through upstream's broker")
        for end in (c.active().kill, guest.stop, guest.kill) if ctx.long else ():
            end()
            c.start()
            back_to_preferred(c, load)


CASES = [replacement]
LONG = [upstream_joins, replacement_of_voters, sole_voter, tiered]
