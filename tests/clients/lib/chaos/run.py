"""One seed from its first start to its verdict."""

import contextlib
import itertools
import random

from .. import faultdisk, release, slowdisk, slowness
from ..results import same
from . import verdict
from .faults import FAULTS, MILD, NEED_FUSE, NEED_NETWORK, NEED_ROOT, Faults
from .ledger import planted_violations
from .load import Load
from .site import Site, has_loop_devices


def deck(draw, names):
    """Every name once, in a drawn order, again and again."""
    while True:
        yield from draw.sample(names, len(names))


def settle(site, load, faults, draw):
    site.whole()
    load.flows()
    site.whole()
    verdict.sample(site, load.ledger, draw, {damage.part for damage in faults.damaged})


def obstacle(site, name):
    """Why this machine cannot make the fault, or None."""
    if name in NEED_NETWORK:
        return site.no_network
    if name == "slow_disk":
        return slowdisk.missing()
    if name in NEED_FUSE:
        return faultdisk.missing()
    return "loop devices need root" if name in NEED_ROOT and not has_loop_devices() else None


def strike(site, load, faults, name, draw):
    if why := obstacle(site, name):
        site.ctx.results.skip(f"chaos/{name}", why)
        return
    site.say(f"fault {name}")
    faults.draw = draw
    getattr(faults, name)()
    settle(site, load, faults, draw)


def upgrade(site, load, faults, seed):
    """Node by node, each with a fault after it while both releases run."""
    draw = random.Random(f"{seed}/upgrade")
    # Releases without a cache ring lose cached records when all nodes are killed.
    mild = [name for name in MILD if name != "kill_all" or "cached" not in load.caching]
    for node, name in zip(draw.sample(site.nodes, len(site.nodes)), deck(draw, mild), strict=False):
        strike(site, load, faults, name, random.Random(f"{seed}/upgrade/{node.id}"))
        site.say(f"upgrade node {node.id}")
        site.halt(node, kill=draw.random() < 0.3)
        node.binary = site.ctx.build / "sluiced"
        site.start(node)
        settle(site, load, faults, random.Random(seed))


def play(ctx, seed, args):
    for kind, reported in planted_violations().items():
        same([kind], reported, "what the ledger reports of a planted violation")
    old = None if seed % 4 else (args.old or release.build_of(release.LAST, ctx.deps)).resolve() / "sluiced"
    cards = deck(random.Random(f"{seed}/faults"), args.only or [*FAULTS, *slowness.KINDS])  # those have the most variants
    names = list(itertools.islice(cards, args.faults))
    may_slow = (bool(old) or "slow_disk" in names) and not slowdisk.missing()
    with contextlib.ExitStack() as stack:
        site = Site(ctx, random.Random(seed), stack, args.verbose, may_slow)
        for node in site.nodes:
            node.binary = old or node.binary
        site.cluster.start()
        load = Load(site, seed, stack)
        faults = Faults(site, load)
        load.flows()
        if old:
            upgrade(site, load, faults, seed)
        for number, name in enumerate(names):
            strike(site, load, faults, name, random.Random(f"{seed}/{number}"))
        site.say("the clients end")
        load.finish()
        faults.await_repairs()
        site.whole()
        compared = verdict.conclude(site, load, faults.tiered_topics())
        acked = sum(map(len, load.ledger.acked.values()))
        ctx.results.say(f"      {'upgrade, ' * bool(old)}{', '.join(names)}: {acked} records acknowledged, {compared} compared")


def evidence(ctx, seed, args):
    steps = ctx.tmp / "steps.log"
    last = steps.read_text().splitlines()[-25:] if steps.exists() else []
    again = f"tests/clients/chaos {args.build} --deps {args.deps} --seeds {seed} --faults {args.faults} --verbose"
    again += "".join(f" --only {name}" for name in args.only)
    return "\n".join([*last, f"to repeat it: {again}"])
