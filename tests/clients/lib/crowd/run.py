"""The course of one crowd."""

import time

from ..results import same
from ..share import GROUP_RESOURCE
from .programs import WRITERS, Bench, Client, Library
from .raw import CONTROL_PARTITIONS, CONTROL_TOPIC, Control, Idlers
from .shape import MB
from .site import Site

# Streams makes a task for each partition, and `sluice bench` keeps a state for each pair of producer and partition.
# So they use small topics.
WIDE, NARROW, BULK = "wide", "narrow", "bulk"
COMPACTED = {"cleanup.policy": "compact", "segment.ms": 1000, "min.cleanable.dirty.ratio": 0.01}
BURST_BYTES, BURST_REQUESTS = 60 * MB, 20000


def clients_of(shape, library):
    """Only one producer has records above 1 KB, which keeps the byte rate low."""
    small = min(shape.record_bytes, 1000)
    yield Client(f"{library}-0", "producer", WIDE, shape.record_bytes, max(1, min(shape.rate, MB // 4 // shape.record_bytes)))
    for i in range(1, shape.producers):
        yield Client(f"{library}-{i}", "producer", WIDE, small, shape.rate)
    if shape.transactions:
        yield Client(f"{library}-transactional", "transactional", WIDE, small, shape.rate)
    for owner, kind in (group.split("/") for group in shape.groups):
        if owner != library:
            continue
        if kind == "streams":
            yield Client(f"{library}-narrow", "producer", NARROW, small, shape.rate)
        yield Client(f"{library}-{kind}", kind, NARROW if kind == "streams" else WIDE, pause_s=shape.pause_s if kind == "pausing" else 0)


def sizes(record_bytes, least=1024):
    """The keys of `sluice bench` for one small batch in each request."""
    limit = max(record_bytes + 200, least)
    return f"record.bytes={record_bytes} batch.bytes={limit} request.bytes={limit}"


class Crowd:
    def __init__(self, ctx, shape, say):
        self.shape, self.say, self.site = shape, say, Site(ctx, shape)
        self.parts, self.libraries, self.figures = [], [], []
        self.control, self.step, self.backlog_offsets = None, "", 1

    def begin(self, step):
        self.step = step
        self.say(step)

    def add(self, part):
        self.parts.append(part)
        return part

    def bench(self, name, keys):
        return self.add(Bench(self.site, f"bench-{name}", keys))

    def close(self):
        for part in self.parts:
            part.close()

    def evidence(self):
        states = [str(part) for part in self.parts if not isinstance(part, Idlers)]
        return "\n".join([f"during: {self.step}", *states, self.site.describe_isrs()])

    def start(self):
        self.begin("starting the nodes")
        self.site.start()
        self.site.create(CONTROL_TOPIC, CONTROL_PARTITIONS, self.shape.nodes)
        self.control = self.add(Control(self.site))
        self.site.until(lambda: self.control.rounds, "the control client")

    def end(self):
        self.begin("the last checks")
        self.control.await_all_partitions()
        self.site.check_end()
        seconds, what = self.control.longest
        self.figures += [f"slowest control request {seconds:.1f} s ({what})", f"peak RSS {self.site.peak_mib} MiB"]

    def play_bench(self, keys):
        """One command alone, beside the control client."""
        self.start()
        self.begin(f"sluice bench {keys}")
        self.figures.append(f"slowest request {self.bench('alone', keys).finish():.1f} s")
        self.end()

    def play(self):
        self.start()
        self.create_topics()
        self.begin("starting the clients")
        self.libraries = [self.add(Library(self.site, name, list(clients_of(self.shape, name)))) for name in ("java", "librdkafka")]
        self.site.until(lambda: all(p.count(c) for p in self.libraries for c in p.writers), "every producer's first acknowledgement")
        began = time.monotonic()
        self.add_idlers()
        if self.shape.restart:
            self.restart_nodes(began)
            self.add_idlers()
        for library in self.libraries:
            library.next_phase()
        self.burst()
        self.site.pass_until(began + self.shape.seconds)
        self.drain()
        self.end()

    def create_topics(self):
        shape, site = self.shape, self.site
        self.begin("creating topics")
        site.create(WIDE, shape.partitions, shape.nodes)
        site.create(NARROW, 3, shape.nodes, COMPACTED if shape.compaction else None)
        site.create(BULK, 9, shape.nodes)
        with site.nodes[0].connect() as c:
            same(0, c.alter_config("java-share", {"share.auto.offset.reset": "earliest"}, GROUP_RESOURCE), "error of the group's setting")
        if shape.backlog_bytes:
            self.begin("writing the backlog")
            size = max(shape.record_bytes, 8000)  # consumers would spend their time on smaller records
            records = shape.backlog_bytes // size
            self.backlog_offsets = max(1, records // shape.partitions)
            keys = f"produce topic={WIDE} producers=1 records={records} duration.s=0 {sizes(size, 16384)} request.bytes=1m"
            self.bench("backlog", keys).finish()

    def add_idlers(self):
        self.begin("connecting the consumers that pause")
        self.add(Idlers(self.site, self.shape, WIDE, self.backlog_offsets))

    def producers(self):
        return max(1, self.shape.connections * 2 // 3 // self.shape.nodes)

    def restart_nodes(self, began):
        shape, rejoined, steady = self.shape, [], None
        if shape.connections:
            keys = f"produce topic={BULK} producers={self.producers()} rate=200 duration.s={1 + shape.nodes} timeout.ms=120000 {sizes(100)}"
            steady = self.bench("steady", keys)
            steady.await_start()
        for node in self.site.nodes:
            self.site.pass_until(began + shape.seconds * node.id / (shape.nodes + 1))
            self.begin(f"restarting node {node.id}")
            rejoined.append(self.site.restart(node, down_s=min(shape.seconds / 15, 40)))
        self.figures.append(f"in all ISRs {', '.join(f'{s:.1f}' for s in rejoined)} s after the start")
        if steady:
            steady.finish(restarted=True)

    def burst(self):
        """All connections have their requests in flight at once. That fills the broker's queues at a small cost."""
        shape, runs = self.shape, []
        self.begin("the burst")
        if shape.connections:
            requests = min(shape.connections * shape.in_flight, BURST_REQUESTS)
            size = min(shape.record_bytes, BURST_BYTES // requests)
            keys = f"producers={self.producers()} inflight={shape.in_flight} idempotence={int(shape.in_flight <= 5)} {sizes(size)}"
            runs.append(self.bench("burst", f"produce topic={BULK} {keys} records={requests * max(1, 900 // size)} duration.s=0"))
            committers = max(1, self.producers() // 2)
            keys = f"committers={committers} groups={2 * committers} rate={max(100, 4 * committers)}"
            runs.append(self.bench("commit", f"commit topic={BULK} {keys} duration.s=2"))
        if shape.transactions:
            runs.append(self.bench("txn", f"txn topic={BULK} transactors={min(self.producers(), 100)} txn.partitions=3 duration.s=1"))
        if shape.compaction:
            runs.append(self.bench("keyed", f"produce topic={NARROW} producers=1 key.bytes=8 keys=50 rate=200 duration.s=3"))
        for run in runs:
            run.finish()

    def drain(self):
        self.begin("flushing the producers")
        for library in self.libraries:
            library.next_phase()
        writers = [(p, c) for p in self.libraries for c in p.writers]
        self.site.until(lambda: all(p.has_flushed(c) for p, c in writers), "the producers to flush")
        written = {topic: sum(p.count(c) for p, c in writers if c.topic == topic) for topic in (WIDE, NARROW)}
        readers = [(p, c) for p in self.libraries for c in p.clients if c.kind not in WRITERS]
        for p, c in readers:
            self.begin(f"waiting for {c.name}")
            self.site.until(lambda p=p, c=c: p.count(c) >= written[c.topic], f"{c.name} to read {written[c.topic]} records")
            same(written[c.topic], p.count(c), f"records that {c.name} has read")
        self.figures.append(f"all {written[WIDE]} records read")
