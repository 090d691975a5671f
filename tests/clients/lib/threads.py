"""Draws the reactors and shards of a broker whose test does not choose them.

SLUICE_TEST_THREADS is the seed. The draw depends only on it and on the names of the test and the broker.
"""

import os
import random

DRAWN = "drawn"  # as a value of sluice.reactors
SEED = os.environ.get("SLUICE_TEST_THREADS")

# Reactors and sluice.placement, which earlier releases know too. Without a placement these numbers get one shard.
SMALL = [(2, "fused"), (2, "fused"), (2, None), (4, "split")]
ALL = [*SMALL, (1, None), (3, "fused"), (4, None), (6, "split")]


def resolve(settings, directory):
    """Replaces DRAWN. Seed 0 draws only small shapes, and without a seed a broker gets two reactors with a shard each."""
    if settings.get("sluice.reactors") != DRAWN:
        return settings
    test = directory.parent.name.rpartition("-")[0]  # without the random suffix
    rng = random.Random(f"{SEED}/{test}/{directory.name}")
    reactors, placement = rng.choice(SMALL if SEED == "0" else ALL) if SEED else SMALL[0]
    return ({"sluice.placement": placement} if placement else {}) | settings | {"sluice.reactors": reactors}


def fused(reactors):
    """Settings for so many reactors, each with connections and a shard."""
    return {"sluice.reactors": reactors, "sluice.shards": reactors}
