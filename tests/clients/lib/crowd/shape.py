"""What a crowd consists of, and how a seed draws one."""

import dataclasses
import math
import random

MB = 10**6
GROUPS = ("java/classic", "java/consumer", "java/share", "java/streams", "librdkafka/classic", "librdkafka/consumer")


@dataclasses.dataclass(frozen=True)
class Shape:
    nodes: int = 1
    reactors: int = 1  # 0: the broker's default
    shards: int = 0  # at most one for each reactor; 0: the broker's default
    memory_mib: int = 0  # the limit that the memory plan divides; 0: the machine's
    io: str = "auto"
    tls: bool = False
    partitions: int = 10
    record_bytes: int = 100
    backlog_bytes: int = 0  # written before the clients start
    connections: int = 0  # of `sluice bench`: two thirds produce, and a third commits offsets
    in_flight: int = 5
    producers: int = 1  # of each library
    rate: int = 10  # records that each of those sends at once, every second
    groups: tuple = ()  # LIBRARY/KIND. A `pausing` group stops polling for pause_s, and a `late` consumer starts after the restart
    pause_s: int = 5
    transactions: bool = False
    compaction: bool = False
    paused: int = 0  # connections that fetch all partitions of a leader, and never read
    slow: int = 0
    vanishing: int = 0
    restart: bool = True
    seconds: float = 0  # the load lasts at least so long


def draw(seed):
    rng = random.Random(seed)

    def size(least, most):
        """Each order of magnitude is equally likely, and the limits themselves occur too."""
        return round(least * math.pow(most / least, min(max(rng.uniform(-0.05, 1.05), 0), 1)))

    return Shape(
        nodes=rng.choice((1, 3)),
        reactors=size(1, 32),
        memory_mib=rng.choice((0, 0, 1024, 2048)),
        tls=rng.random() < 0.3,
        partitions=size(10, 3000),
        record_bytes=size(100, MB - 1000),  # librdkafka's default limit includes the headers
        backlog_bytes=size(10 * MB, 150 * MB),
        connections=size(10, 5000),
        in_flight=rng.choice((5, 64)),
        producers=size(1, 20),
        rate=size(2, 30),
        groups=(*rng.sample(GROUPS, 2), "java/pausing", rng.choice(("java/late", "librdkafka/late"))),
        pause_s=size(2, 60),
        transactions=rng.random() < 0.5,
        compaction=rng.random() < 0.5,
        paused=size(2, 200),
        slow=size(1, 10),
        vanishing=size(1, 3),
        restart=rng.random() < 0.8,
        shards=rng.choice((0, size(1, 32))),
    )
