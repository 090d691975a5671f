"""The shapes of perf/map: how they are written, drawn from a seed, and turned into arguments of `sluice bench`."""

import dataclasses
import math
import random
from typing import Any

from .sustained import in_groups

MODELS: dict[str, dict[str, str]] = {
    "default": {}, "fast": {"DELAY_US": "100", "IOPS": "16000", "BYTES_PER_S": "500000000"}, "slow": {"DELAY_US": "4000"}}
DISKS = ["own", *(f"{model}-{fs}" for model in MODELS for fs in ("ext4", "xfs"))]
CODECS = ["gzip", "snappy", "lz4", "zstd"]


@dataclasses.dataclass
class Shape:
    producers: int
    partitions: int
    batch: int  # bytes
    reactors: int = 0  # 0: the broker's default
    groups: int = 0
    members: int = 1  # of each group
    keys: int = 0  # distinct ones
    codec: str = "none"
    rate: int = 0  # records of 1 KB a second; 0: full rate
    linger: int = 0  # ms
    backlog: int = 0  # MB that a further consumer reads from disk
    disk: str = ""

    def __str__(self) -> str:
        options = [f"{f.name}={value}" for f in dataclasses.fields(self)[3:] if (value := getattr(self, f.name)) != f.default]
        return ",".join([f"{self.producers}x{self.partitions}x{self.batch}", *options])

    def arguments(self) -> list[str]:
        args = [f"producers={self.producers}", f"batch.bytes={self.batch}", f"compression={self.codec}", f"rate={self.rate}",
                f"linger.ms={self.linger}", *in_groups(self.groups, self.members)]
        # A batch with timestamps or keys is compressed during the run, which at full rate would measure the generator.
        if self.groups and (self.rate or self.codec == "none"):
            args.append("stamp=1")
        if self.keys and (self.rate or self.codec == "none"):
            return [*args, "key.bytes=16", f"keys={self.keys}", "spread=random" if self.rate else "spread=sticky"]
        return [*args, "spread=sticky"] if self.rate else args


def shape(text: str) -> Shape:
    """The reverse of str(). Raises ValueError or TypeError."""
    size, *pairs = text.split(",")
    producers, partitions, batch = map(int, size.split("x"))
    options: dict[str, Any] = {key: value if key in ("codec", "disk") else int(value) for key, value in (p.split("=") for p in pairs)}
    found = Shape(producers, partitions, batch, **options)
    if found.disk not in ("", *DISKS) or found.codec not in ("none", *CODECS):
        raise ValueError(text)
    return found


def highest_pace(s: Shape) -> int:
    """Records a second that the slowest disk and two cores carry. Beyond that, latency only shows how long the run was."""
    in_flight = 5 * s.producers * (s.batch // 1100)
    batched = s.linger and not s.keys and s.batch >= 8000 and s.producers <= 16
    return min(in_flight * 50, (80000 if batched else 20000) // (1 + s.groups), {"gzip": 4000, "zstd": 10000}.get(s.codec, 40000))


def drawn(seed: int, count: int, plain: bool) -> list[Shape]:
    """Sizes are even over their logarithms. Every second shape is paced, so that a run takes about the same time with any seed."""
    rng = random.Random(seed)

    def between(low: int, high: int) -> int:
        return round(math.exp(rng.uniform(math.log(low), math.log(high))))

    shapes = [Shape(between(1, 64), between(1, 1000), between(1100, 1000000)) for _ in range(count)]
    rng.seed(f"options {seed}")  # so that a smaller count gives the first shapes of a larger one
    for i, s in enumerate([] if plain else shapes):
        paced = i % 2 == 0
        s.reactors, s.disk = rng.choice([4, 16, 64]), rng.choice(DISKS)
        s.groups = between(1, 8) if paced else rng.choice([0, 1, 2])
        s.members = min(between(1, 4), s.partitions) if s.groups else 1
        s.keys = rng.choice([0, between(1000, 1000000)])
        s.codec = rng.choice(["none", rng.choice(CODECS)])
        s.backlog = rng.choice([0, 0, 0, between(200, 400)])
        if paced:
            s.linger = rng.choice([0, 5])
            s.rate = between(highest_pace(s) // 5, highest_pace(s))
    return shapes
