"""Advice on nodes that are down, slow, demoted or leaving, and on reassignments."""

import signal

from lib import network
from lib.cluster import LIMIT
from lib.on_call import NODES, alert, has, runbook, settings


def leads(o, n, count):
    o.message("sluice cluster", rf"^{n}\t(\S+\t){{6}}{count}\t")


def node_down(o):
    """It returns with its disk, and then without."""
    steps = runbook("A node is down")
    for number in (1, 2):
        o.kill(3)
        o.message("sluice status", "degraded: node 3 is fenced")
        o.passes("sluice status")
        has("node 3 is fenced", o.follow(steps, "status"))
        o.follow(steps, "cluster", status=1)
        for command, status in (("status", 0), ("doctor", 1)):
            has("3 is fenced", o.follow(runbook("Runbooks and troubleshooting"), command, status=status))
        o.run(f"echo {number} | sluice produce orders")
        if number == 2:
            o.empty(o.data(3))
        o.start(3)
        o.passes(o.advised(steps, "cluster"))
    o.run("sluice broker demote 1 2")
    leads(o, 3, 6)
    o.reads("orders", [1, 2])


def forgotten_maintenance(o):
    o.run("sluice broker demote 3")
    o.follow(o.message("sluice doctor", "is demoted"), "promote")
    leads(o, 3, 2)
    for n, command in enumerate(("spread --dry-run", "doctor")):
        for dirs, remedy in (("*", "recommission"), ("/var/lib/sluice", "config set")):
            o.run(f"sluice config set broker 3 'cordoned.log.dirs={dirs}'")
            o.message("sluice doctor", "is cordoned")
            o.follow(o.message(f"sluice {command}", "is cordoned"), remedy)
            o.gone("sluice doctor", "cordon|demoted")
            o.run(f"sluice topic create new-{n}-{len(dirs)} -r 3")


def cordon_in_file(o):
    o.restart_with(3, "cordoned.log.dirs=/var/lib/sluice\n")
    o.follow(o.message("sluice doctor", "is cordoned"), "config set")
    o.gone("sluice doctor", "cordon")
    o.run("sluice topic create new -r 3")


def decommissioned(o):
    o.add_broker("sluice.protected.topics=orders\n")
    o.follow(o.message("sluice doctor", "not a controller"), "config set", "sluice.protected.topics=orders")
    o.gone("sluice doctor", "not a controller")
    has("sluice.protected.topics", o.output("sluice topic delete orders --yes"))
    o.create("wide", [1, 2, 3, 4], 3)
    o.follow(o.message("sluice broker decommission 4", "larger than the number"), "spread", N=3)
    o.run("sluice broker decommission 4")
    o.running[4].wait(LIMIT)
    o.start(4)
    o.follow(o.logged("was decommissioned", [4]), "recommission")
    o.message("sluice cluster", r"^4\t.*\tup\t")
    o.reads("wide", [1, 2, 3])


def reassign(o, topic, replicas):
    move = f'{{"timeoutMs":60000,"topics":[{{"name":"{topic}","partitions":[{{"partitionIndex":0,"replicas":{replicas}}}]}}]}}'
    o.passes(f"sluice api AlterPartitionReassignments '{move}'")


def stuck_reassignment(o):
    o.create("thin", [1], 3)
    o.follow(o.message("sluice spread thin --replicas 3 --dry-run", "keep them writable"), "topic alter")
    o.stop(3)
    reassign(o, "thin", [1, 3])
    o.run("echo 4 | sluice produce thin")
    o.follow(o.message("sluice spread --timeout 3s", "--cancel"), "--cancel")
    o.gone("sluice status", "being reassigned")
    o.reads("thin", [1, 2, 3, 4])


def target_stops(o):
    """Node 3 stops while a throttled copy to it runs."""
    o.create("moved", [1, 2], 400_000)
    o.run("(sluice spread moved --replicas 3 --throttle 1024 --timeout 10s || true) >spread.log 2>&1 &")
    o.message("sluice status", "being reassigned")
    o.stop(3)
    printed = o.follow(o.message("cat spread.log", "repair that"), "--cancel")
    o.gone("sluice status", "being reassigned")
    o.rejoin(3)
    o.message("sluice config get broker 3 follower.replication.throttled.rate", "1024")
    o.follow(printed, "--cancel")
    o.gone("sluice config get broker 3", r"throttled.rate\t1024")


@settings("broker.session.timeout.ms=600000")
def paused_source(o):
    """It is not fenced, so only the operator can replace it."""
    active = int(has(r"(?m)^(\d)\t.*\tleader\t", o.run("sluice cluster"))[1])
    paused, other = (n for n in NODES if n != active)
    o.create("moved", [paused, other], 3)
    o.running[paused].send_signal(signal.SIGSTOP)
    o.run(f"sluice profile add one kafka-{active}:9092 -X admin.properties; sluice profile use one")
    reassign(o, "moved", [other, active])
    o.follow(o.message(f"sluice spread moved --without {paused} --timeout 3s", "copies from broker"), "demote")
    o.gone("sluice api ListPartitionReassignments", "moved")
    o.running[paused].send_signal(signal.SIGCONT)
    o.reads("moved", [1, 2, 3])


@settings("sluice.slow.replica.removal=false")
def slow_follower(o):
    steps = runbook("High produce latency: a slow follower")
    o.create("waits", [1, 2, 3])
    with network.throttled(o.hosts[3], [o.hosts[1]], 400):
        finding = o.message("seq 10000 | sluice produce waits; sluice doctor", "for the follower on broker 3")
        for message in (finding, alert("keep waiting for a follower"), steps):
            has(r"waits .* replicated +[\d.]+ +3", o.follow(message, "sluice slow"))
        o.message(o.advised(steps, "doctor"), "slow follower")
        o.follow(steps, "demote")
        leads(o, 3, 0)
        o.passes(o.advised(steps, "may-stop"))
        o.stop(3)
        o.message("sluice topic describe waits", r"\t1,2,3\t(1,2|2,1)\t")
        o.run("seq 10000 | sluice produce waits")


@settings("broker.session.timeout.ms=600000")
def slow_node(o):
    o.create("waits", [1, 2, 3], 3)
    with network.cut(o.hosts[3], [o.hosts[1]]):
        o.message(f"echo 4 | sluice produce waits; {o.advised(runbook('A slow node'), 'status')}", "node 3 is slow")
    o.passes("echo 5 | sluice produce waits; sluice cluster")


def still_cordoned(o):
    """`recommission` leaves directories cordoned that are listed by name, because they may be drained ones."""
    o.run("sluice config set broker 3 cordoned.log.dirs=/var/lib/sluice")
    o.message("sluice doctor", "is cordoned")
    o.follow(o.shows("sluice broker recommission 3 --timeout 5s", "", 1), "config set")
    o.run("sluice broker recommission 3; sluice topic create new -r 3")


def removed_voter(o):
    o.run("sluice spread --replicas 2 --without 3 --yes; sluice broker decommission 3 --yes")
    o.running.pop(3).wait(LIMIT)
    o.start(3)
    o.follow(o.message("""sluice api AddRaftVoter '{"clusterId":null,"voterId":3}'""", "was decommissioned"), "recommission")
    o.message("sluice cluster", r"^3\t.*\t(follower|voter)\t")
    o.run("sluice may-stop 3 --wait 100s")


@settings("broker.session.timeout.ms=600000", "replica.lag.time.max.ms=600000", "sluice.slow.replica.removal=false")
def cut_link(o):
    """Between two nodes that both reach the active controller. Neither a copy nor a hand-over can end."""
    active = int(has(r"(?m)^(\d)\t.*\tleader\t", o.run("sluice cluster"))[1])
    leader, other = (n for n in NODES if n != active)
    o.create("moved", [leader, active], 3)
    o.create("held", [leader, other], 3)
    with network.cut(o.hosts[other], [o.hosts[leader]]):
        line = o.message("sluice spread moved --replicas 3 --timeout 2s", "nothing was copied")
        has("being reassigned", o.follow(line, "status"))
        o.follow(line, "--cancel")
        o.gone("sluice status", "being reassigned")
        o.output("echo 4 | sluice produce held --timeout 5s")
        line = o.message(f"sluice broker demote {leader} --timeout 3s", "withdraws")
    o.follow(line, "promote", leader)
    o.gone("sluice doctor", "demoted")
    o.reads("moved", [1, 2, 3])


CASES = []
LONG = [node_down, forgotten_maintenance, cordon_in_file, decommissioned, stuck_reassignment, target_stops, paused_source]
LONG += [slow_follower, slow_node]
LONG += [still_cordoned, removed_voter, cut_link]
