"""Draws the reactors and shards of a broker whose test does not choose them.

SLUICE_TEST_THREADS is the seed. The draw depends only on it and on the names of the test and the broker.
With `large`, all have that layout.
"""

import os
import random

DRAWN = "drawn"  # as a value of sluice.reactors
SEED = os.environ.get("SLUICE_TEST_THREADS")

# Reactors and sluice.placement, which earlier releases know too. Without a placement these numbers get one shard.
LARGE = (5, "split")  # as on a large machine with a fast disk: three storage threads, and two for the network
USUAL = [(2, "fused"), (4, "split"), (2, None), LARGE]
ALL = [*USUAL, (1, None), (3, "fused"), (4, None), (6, "split")]


def settings_of(layout):
    reactors, placement = layout
    return {"sluice.reactors": reactors} | ({"sluice.placement": placement} if placement else {})


def draw(directory, subject=""):
    """A generator for the broker in this directory."""
    test = directory.parent.name.rpartition("-")[0]  # without the random suffix
    return random.Random(f"{SEED}/{test}/{directory.name}{subject}")


def resolve(settings, directory):
    """Replaces DRAWN. Seed 0 draws only the usual layouts, and without a seed a broker gets two reactors with a shard each."""
    if settings.get("sluice.reactors") != DRAWN:
        return settings
    layout = draw(directory).choice({None: USUAL[:1], "": USUAL[:1], "0": USUAL, "large": [LARGE]}.get(SEED, ALL))
    return settings_of(layout) | settings | {"sluice.reactors": layout[0]}


def fused(reactors):
    """Settings for so many reactors, each with connections and a shard."""
    return {"sluice.reactors": reactors, "sluice.shards": reactors}
