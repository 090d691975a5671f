"""Nodes on modelled volumes whose retention deletes segments while they are measured: what perf/latency and perf/reuse share."""

import pathlib
import re
import time
import urllib.request
from collections.abc import Iterable, Sequence
from typing import Any

from lib import wire

from . import device, production, published
from .store import Json

MIB = 1 << 20
FREQUENT = {"log.retention.check.interval.ms": 1000, "log.segment.delete.delay.ms": 1000, "log.initial.task.delay.ms": 1000}
REUSE = {"sluice.segment.reuse.bytes": 64 << 30}
PATIENCE_S, DELETION_S = 60, 3
OPENING_S = 2  # if Kafka refuses a new partition's first batch and takes its second, the producer never recovers


class Side(production.Side):
    """A node on each volume. The caller starts them."""

    def __init__(self, ctx: Any, subject: production.Subject, volumes: Sequence[pathlib.Path], settings: Json) -> None:
        super().__init__(ctx, subject, {}, len(volumes))
        self.volumes = volumes
        self.c.config |= {"message.max.bytes": 10 * MIB}
        if self.kafka:
            self.c.config |= published.KAFKA_TUNING
        elif len(volumes) == 1:  # alone on the machine, it has its defaults
            self.c.config |= dict.fromkeys(("sluice.pin.cores", "sluice.reactors", "sluice.shards"))
        self.c.config |= settings
        for node, volume in zip(self.c.nodes, volumes, strict=True):
            node.data = volume / node.dir.name

    @property
    def address(self) -> str:
        return str(self.c.bootstrap)

    def rolls(self, kind: str) -> int:
        """`kind` is "rolled" or "reused". Kafka has 0."""
        found = 0
        for node in () if self.kafka else self.c.nodes:
            with urllib.request.urlopen(f"http://{node.config['sluice.metrics.listener']}/metrics", timeout=PATIENCE_S) as page:
                found += sum(map(int, re.findall(rf"^sluice_segments_{kind}_total (\d+)", page.read().decode(), re.M)))
        return found

    def disk(self) -> device.Sample:
        """The first node's volume, and the CPU time of all nodes."""
        return device.sample_directory(self.volumes[0], self.cpu_seconds())

    def sync(self) -> None:
        for volume in self.volumes:
            device.sync_directory(volume)

    def delete(self, topics: Iterable[str]) -> None:
        """Afterwards their files are gone, and the volumes at rest."""
        with wire.Connection(self.c.nodes[0].host, self.c.nodes[0].port, PATIENCE_S) as c:
            for name in topics:
                c.delete_topic(name)
        time.sleep(DELETION_S)
        self.sync()
