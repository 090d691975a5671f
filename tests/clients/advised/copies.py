"""Advice of `copy`, `topic restore` and `bench`."""

import json

from lib.on_call import NODES, has, sluice_as
from lib.results import same

from .mirrors import OLD, source

LAG = "min.compaction.lag.ms"


def other_cluster(o):
    """The advice changes the target, although the current profile is the source's, which has a topic of the same name."""
    old = json.dumps({"value": "x" * 2000, "timestamp": 10**12, "partition": 1})
    with source(o):
        o.run("sluice profile add spare localhost:9092; sluice profile use production")
        for topic, to in (("one", "spare"), ("two", "localhost:9092")):
            o.run(f"sluice topic create {topic} -p 2 -c retention.ms=-1; echo '{old}' | sluice produce {topic} --jsonl")
            o.run(f"{OLD} topic create {topic} -p 2 -c max.message.bytes=1000 -c message.timestamp.type=LogAppendTime")
            before, copy = o.run(f"sluice config diff topic {topic}"), f"sluice copy {topic} --to {to}"
            said = o.output(copy)
            for words in ("max.message.bytes", "CreateTime"):
                o.follow(said, words)
            same(before, o.run(f"sluice config diff topic {topic}"), "the source's settings")
            o.follow(o.output(copy), "retention.ms")
            o.run(copy)
            same(10**12, json.loads(o.run(f"{OLD} consume {topic} --to end --json"))["timestamp"], "the copy's timestamp")


def created_again(o):
    """A client has created the deleted topic again, with fewer partitions and without its compaction lag."""
    o.run(f"sluice topic create table -p 2 -c cleanup.policy=compact -c {LAG}=1d; seq 3 | sluice produce table --key k -p 1")
    said = o.shows("sluice topic delete table --yes", "")
    for n in NODES:
        o.until(lambda n=n: len(list(o.data(n).glob("table-*-delete/partition.metadata"))) == 2, "the deletion")
        o.run(o.on(n, has("`(cd .*?)`", said)[1].replace("LOG_DIR", "/var/lib/sluice").replace(str(o.root), "")))
    o.run("sluice topic create table -p 1 -c cleanup.policy=compact")
    o.known("table")
    restore = o.advised(said, "topic restore", **{"DIRECTORY...": "kafka-*/var/lib/sluice/rescue/*"})
    o.follow(o.message(restore, "add them"), "-p 2")
    o.follow(o.message(restore, "may remove history"), LAG)
    o.message(restore, "the offsets cannot be kept")
    o.passes(f"{restore} --yes")
    o.message(f"sluice config get topic table {LAG}", "86400000")
    o.reads("table", [1, 2, 3])


def benchmark(o):
    load = "sluice bench produce topic=load rate=100 duration.s=2 warmup.s=0"
    o.follow(o.output(load), "topic delete")
    o.gone(f"{load} replication=3 partitions=1", "First delete")
    o.follow(o.message(f"{load} partitions=2", "was given"), "topic delete")
    o.passes(f"{load} replication=3 partitions=2")
    o.run("sluice quota set --default user producer_byte_rate=12000")
    said = o.message(load, "A quota throttled")
    has("producer_byte_rate", o.follow(said, "quota list"))
    o.follow(said, "quota set", "--user admin --client-id sluice-bench producer_byte_rate=1GiB")
    o.gone(load, "A quota throttled")


def unfinished_copy(o):
    """The user may create the topic, but not write to it. The lifted setting stays."""
    key = "message.timestamp.type"
    o.run(f"sluice topic alter orders {key}=LogAppendTime; echo 1 | sluice produce orders")
    o.run("sluice acl allow shop read describe-configs --topic orders; sluice acl allow shop create describe describe-configs --topic new")
    line = o.message(f"{sluice_as('shop')} copy orders --as new", f"{key} was not set back")
    o.message(f"sluice config get topic new {key}", "CreateTime")
    o.follow(line, "topic alter")
    o.message(f"sluice config get topic new {key}", "LogAppendTime")


CASES = []
LONG = [other_cluster, created_again, benchmark, unfinished_copy]
