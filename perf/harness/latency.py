"""The subjects and steps of perf/latency, and which seconds of a round count."""

from collections.abc import Sequence
from typing import NamedTuple

from .published import AWS, LOADS, RECORD_BYTES, SUBJECTS, VOLUME_BYTES_PER_S, Load
from .retention import MIB, REUSE
from .store import Json

HEADLINE_S = 60
AFTER_STALL_S = 3  # a loaded volume needs a multiple of a stall to catch up
STOLEN_PERCENT = 10


class Subject(NamedTuple):
    label: str
    broker: str  # subjects that differ only in the topic share one
    topic: Json = {}


# Settings beside the defaults.
BROKERS: dict[str, Json] = {"sluice": {}, "reuse": REUSE, "upstream": {}, "threads": {"sluice.io": "threads"},
                            "no-delays": {"sluice.commit.interval.us": 0, "sluice.coalesce.us": 0}}
EVERY_SUBJECT = {
    "sluice": Subject("Sluice", "sluice"),
    "reuse": Subject("Sluice, segment reuse", "reuse"),
    "upstream": Subject("Kafka", "upstream"),
    "upstream-synced": Subject("Kafka, syncing", "upstream", SUBJECTS["upstream-synced"]),
    "threads": Subject("Sluice without io_uring", "threads"),
    "no-delays": Subject("Sluice, `sluice.commit.interval.us=0` and `sluice.coalesce.us=0`", "no-delays"),
    "sluice-cached": Subject("Sluice, write caching", "sluice", SUBJECTS["sluice-cached"]),
}


class Step(NamedTuple):
    title: str
    load: Load
    subjects: tuple[str, ...]
    seconds: int = HEADLINE_S
    nodes: int = 1
    fs: str = "xfs"

    @property
    def segment_bytes(self) -> int:
        """The largest with which every partition still rolls and loses a segment in each round. Small segments would slow Kafka."""
        bytes_per_s = self.load.rate * RECORD_BYTES or VOLUME_BYTES_PER_S // 2
        return max(bytes_per_s * self.seconds * 3 // 4 // self.load.partitions // MIB, 1) * MIB

    @property
    def brokers(self) -> tuple[str, ...]:
        return tuple(dict.fromkeys(EVERY_SUBJECT[subject].broker for subject in self.subjects))


BOTH, WITH_REUSE = ("sluice", "upstream"), ("sluice", "reuse", "upstream")
NO_LINGER = LOADS["aws-40"]._replace(keys=AWS.replace("linger.ms=5", "linger.ms=0"))
# Reuse is measured only where the broker writes directly: below that it has no effect on a commit.
STEPS = {
    "aws-20": Step("26 MB/s", LOADS["aws-20"], BOTH),
    "aws-40": Step("52 MB/s", LOADS["aws-40"], (*BOTH, "upstream-synced")),
    "aws-80": Step("105 MB/s", LOADS["aws-80"], WITH_REUSE),
    "default": Step("One default producer at full rate", LOADS["default"], WITH_REUSE, 15),
    "synchronous": Step("One record at a time", LOADS["synchronous"], BOTH, 5),
    "linger-5": Step("52 MB/s, `linger.ms=5`", LOADS["aws-40"], ("threads", "sluice"), 10),
    "linger-0": Step("52 MB/s, `linger.ms=0`", NO_LINGER, ("sluice", "no-delays", "sluice-cached"), 10),
    "replicated": Step("5 MB/s, three replicas", Load("", 12, "producers=1", 5000), BOTH, nodes=3),
    "ext4": Step("52 MB/s, ext4", LOADS["aws-40"], BOTH, fs="ext4"),
}


class Second(NamedTuple):
    began: float
    ended: float
    stolen_percent: float


def undisturbed(seconds: Sequence[Second], stalls: Sequence[tuple[float, float]]) -> list[int]:
    """The indexes of those that the machine left alone. It looks at no latency, and so treats all subjects alike."""
    spans = [*stalls, *((s.began, s.ended) for s in seconds if s.stolen_percent > STOLEN_PERCENT)]
    return [i for i, s in enumerate(seconds) if not any(began < s.ended and s.began < ended + AFTER_STALL_S for began, ended in spans)]
