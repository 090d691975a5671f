"""Advice on the removal of a controller that has stopped halfway."""

import contextlib
import signal

from lib.cluster import BROKER, CONTROLLER, LIMIT, Cluster
from lib.on_call import has
from lib.relay import Relay
from lib.results import same
from lib.shell import Shell
from lib.wait import free_port

from .levels import await_controllers, turn_on
from .quorum import directory_id, voters

REMOVE_RAFT_VOTER = 81


def three_controllers(ctx):
    """And a broker. None is started."""
    c = Cluster(ctx, dict.fromkeys(("controller.quorum.fetch.timeout.ms", "broker.session.timeout.ms"), 2 * LIMIT * 1000))
    for role in (CONTROLLER, CONTROLLER, CONTROLLER, BROKER):
        c.add(role)
    (ctx.tmp / "home").mkdir()
    shell = Shell(ctx.tmp / "home", ctx.build, ctx.deps)
    shell.env["SLUICE_BROKERS"] = c.bootstrap
    return c, shell


def followers(c):
    c.settled_voters(3)
    active = c.active()
    return [n for n in c.nodes[:3] if n is not active]


def still_registered(ctx):
    """The message is that of Kafka's tool, and so leaves the address to the reader."""
    c, shell = three_controllers(ctx)
    for name in ("kafka-metadata-quorum.sh", "kafka-cluster.sh"):
        (shell.root / name).symlink_to(ctx.build / "sluice")
    c.start()
    staying, leaving = followers(c)
    await_controllers(staying, {1, 2, 3})
    turn_on(c.node(4))
    server = f"--bootstrap-server {c.bootstrap}"
    remove = f"kafka-metadata-quorum.sh {server} remove-controller -i {leaving.id} --controller-directory-id={directory_id(leaving)}"
    leaving.stop()
    shell.run(remove)
    command = has("`(.*?)`", shell.shows(f"{remove} --unregister", "", 1))[1]
    await_controllers(staying, {1, 2, 3})
    shell.run(f"{command} {server}")
    await_controllers(staying, {1, 2, 3} - {leaving.id})
    c.stop()


def uncommitted_removal(ctx):
    """One of the two voters that stay freezes just before the third is removed."""
    c, shell = three_controllers(ctx)
    with contextlib.closing(Relay(free_port(), c.node(4).port)) as relay:
        c.node(4).config["advertised.listeners"] = f"PLAINTEXT://{relay.address}"
        shell.env["SLUICE_BROKERS"] = relay.address
        c.start()
        frozen, leaving = followers(c)
        relay.before = lambda api: api == REMOVE_RAFT_VOTER and frozen.proc.send_signal(signal.SIGSTOP)
        decommission = f"sluice broker decommission {leaving.id} --yes"
        command = has("has not committed.*`(.*?)`", shell.shows(f"{decommission} --timeout 10s", "", 1))[1]
        shell.until(f"{command} 2>&1", f"node {frozen.id} is silent".encode())
        relay.before = None
        frozen.proc.send_signal(signal.SIGCONT)
        shell.run(decommission)
        same({1, 2, 3} - {leaving.id}, voters(c), "the voters")
        c.stop()


CASES = []
LONG = [still_registered, uncommitted_removal]
