"""`sluice bench` with several generators and `merge`, with payloads from a file, and with bounds."""

import json
import os
import random
import re
import struct
import subprocess
import time
from collections import Counter
from contextlib import ExitStack
from pathlib import Path

from cases.replay import LIMIT, SMALL, ended, sluice, started
from lib import batch, mirror
from lib.bench_status import ignoring_checks
from lib.results import check, same

MANUAL = Path(__file__).resolve().parents[3] / "docs/BENCH.md"
STAND_INS = r"""
ssh() { shift 2; sh -c "$*"; }
kubectl() {
  case $1 in
    create) job=$(sed '1,/args:/d; s/^ *- //' | tr '\n' ' ')
            for i in 0 1 2; do JOB_COMPLETION_INDEX=$i sh -c "$job" > load-$i 2>&1 & done ;;
    wait) wait ;;
    get) printf 'pod/load-%s\n' 0 1 2 ;;
    logs) cat "${2#pod/}" ;;
  esac
}
"""


def stored(b, topic, partitions=1):
    """The topic's records, each with its batch's header."""
    return [(head, record) for p in range(partitions) for head, raw in batch.batches(mirror.fetch_all(b, topic, p))
            if not head.attributes & 0x20 for record in batch.decode_records(head, raw)]


def shared(ctx, b, name, *load):
    """Runs three generators, and returns their files and the merged result. A busy machine needs a later start and a longer drain."""
    files = [ctx.tmp / f"{name}-{i}.json" for i in range(3)]
    for patience in (1, 5, 25):
        keys = [*load, f"topic={name}-{patience}", "generators=3", f"start=@{int((time.time() + patience) * 1000)}", f"drain.s={patience}"]
        with ExitStack() as stack:
            running = [stack.enter_context(started(ctx, "bench", "-q", "-b", b.bootstrap, *keys, f"generator={i}", "-j", file))
                       for i, file in enumerate(files)]
            errors = [ended(p, p.wait(LIMIT))[1] for p in running]
        if any("had passed" in error for error in errors):
            continue
        same([0] * 3, [p.returncode for p in running], f"exit statuses, with {errors}")
        merged = json.loads(sluice(ctx, "bench", "merge", *files, "-j", "-")[0])
        if not merged["unread"] and merged["totals"]["made"] == merged["totals"]["acked"]:
            return files, merged
    raise AssertionError(f"the generators did not start or end in time: {errors}")


def three_run_one_load(ctx, b):
    files, merged = shared(ctx, b, "one", "e2e", "partitions=4", "producers=5", "consumers=4", "subscriptions=2", "threads=2", "rate=1000",
                           "record.bytes=50", "duration.s=1", "verify=records")
    same([400, 400, 200], [json.loads(file.read_text())["totals"]["acked"] for file in files], "records of each generator")
    same({"made": 1000, "acked": 1000, "read": 2000}, merged["totals"], "records of all")
    same((1000, 2000), (merged["latency_us"]["count"], merged["e2e_us"]["count"]), "samples")
    records, start = stored(b, merged["plan"]["topic"], 4), int(merged["plan"]["start"][1:])
    same([(start + i) * 1000 for i in range(1000)], sorted(struct.unpack_from(">Q", r.value, 16)[0] for _, r in records),
         "the records' intended times")
    page = ctx.tmp / "merged.html"
    out, _ = sluice(ctx, "bench", "merge", *files, "--html", page, "--require", "e2e.p99<100s", "--require", "e2e.max<1us", status=3)
    check("3 generators" in out and "passed     e2e.p99" in out and "FAILED     e2e.max" in out and "<svg" in page.read_text(), out)
    for given, why in ((files[::2], "missing: generator=1"), ([*files, files[2]], "both of generator=2"), ([page], "not a whole result")):
        out, err = sluice(ctx, "bench", "merge", *given, status=1)
        check(why in err and not out, err + out)


def other_loads(ctx, b):
    _, merged = shared(ctx, b, "groups", "e2e", "partitions=4", "consumers=2", "subscriptions=3", "group=g", "heartbeat.ms=50", "rate=500",
                       "duration.s=2")
    same(3000, merged["totals"]["read"] - merged["groups"]["read_twice"], "records that three groups read")
    _, merged = shared(ctx, b, "txn", "txn", "transactors=3", "partitions=1", "txn.partitions=1", "record.bytes=10", "duration.s=1")
    same(len(stored(b, merged["plan"]["topic"])), merged["totals"]["acked"], "records of transactions")
    _, merged = shared(ctx, b, "commits", "commit", "committers=5", "groups=10", "rate=100", "duration.s=1")
    same(100, merged["totals"]["acked"], "committed offsets")
    files, merged = shared(ctx, b, "count", "produce", "producers=4", "records=1001", "duration.s=0")
    same(([1001], 1001), (mirror.offsets(b, merged["plan"]["topic"]), merged["produced"]["records"]), "a number of records")
    share = json.loads(files[0].read_text())
    share["plan"]["spread"] = "round-robin"
    files[0].write_text(json.dumps(share))
    check("differ in spread" in sluice(ctx, "bench", "merge", *files, status=1)[1], "another spread is not named")


def manual(ctx, b):
    scripts = re.findall(r"```sh\n(.*?)```", MANUAL.read_text(), re.S)
    same(2, len(scripts), "scripts")
    env = os.environ | {"PATH": f"{ctx.build.resolve()}:{os.environ['PATH']}", "TMPDIR": str(ctx.tmp.resolve())}
    for script in scripts:
        short = re.sub(r"\+ \d+ \)\)", "+ 8 ))", script).replace("rate=30000 duration.s=60", "rate=600 duration.s=1 drain.s=2")
        done = subprocess.run(["sh", "-ec", STAND_INS + short.replace("kafka1:9092", b.bootstrap)], cwd=ctx.tmp, env=env, text=True,
                              capture_output=True, timeout=LIMIT, check=False)
        check(not ignoring_checks(done.returncode) and "3 generators" in done.stdout and "end-to-end" in done.stdout,
              done.stdout + done.stderr)


def refusals(ctx, b):
    share, bound = ["generators=2", "generator=1", "start=@1000000000"], "--require=latency.p99<9"
    for args, why in ((["produce", *share], "no client"), (["produce", *share[:2]], "same start"), (["ramp", *share], "ramp"),
                      (["produce", *share, "generator=2"], "from 0"), (["produce", *share, bound], "merge"),
                      (["produce", "start=30s"], "must be a time"), (["produce", "--require", "latency.p99"], "in quotes"),
                      (["produce", f"payload.file={ctx.tmp}/none"], "No such file"), (["merge"], "merge takes")):
        check(why in sluice(ctx, "bench", "-b", b.bootstrap, *args, status=2)[1], f"{args} without '{why}'")
    for arg in (bound, share[2]):
        check("single run" in sluice(ctx, "bench", "compare", b.bootstrap, b.bootstrap, arg, status=2)[1], f"compare with {arg}")
    _, err = sluice(ctx, "bench", "produce", "-b", b.bootstrap, "topic=late", "producers=2", *share, status=1)
    check("had passed" in err and mirror.offsets(b, "late") == [0], err)


def payloads(ctx, b):
    rand, file, directory = random.Random(1), ctx.tmp / "payloads.jsonl", ctx.tmp / "payloads"
    lines = [f'{{"id": {i}, "text": "{"é" * rand.choice([0, 20, 100, 600])}"}}' for i in range(50)]
    file.write_bytes("\r\n".join(lines).encode("utf-16"))
    common = ["bench", "-q", "-b", b.bootstrap, "-j", "-", "batch.bytes=1k", "request.bytes=2k", "drain.s=60"]
    loads = {"fast": ["produce", "producers=2"], "paced": ["e2e", "rate=1000", "linger.ms=20", "compression=gzip", "verify=records"]}
    for topic, load in loads.items():
        out, _ = sluice(ctx, *common, *load, f"topic={topic}", "partitions=3", f"payload.file={file}", "records=100", "duration.s=0")
        records = stored(b, topic, 3)
        same(Counter(lines * 2), Counter(r.value.decode() for _, r in records), f"{topic}: values")
        check(all(head.length + 12 <= 1024 for head, _ in records if head.last_delta), "a batch above batch.bytes")
    same(100, json.loads(out)["e2e_us"]["count"], "stamps that were read")
    blobs = [b"\0\r\n" + rand.randbytes(9), b"", b"\xff\xfe\n"]
    directory.mkdir()
    for name, blob in zip(("1", "2", "10", ".DS_Store"), [*blobs, b"x"], strict=True):
        (directory / name).write_bytes(blob)
    load = ["txn", "transactors=1", "txn.partitions=1", "txn.records=3", "duration.s=2"] if ctx.long else ["produce", "records=3"]
    sluice(ctx, *common, *load, "topic=binary", "partitions=1", f"payload.file={directory}")
    same(blobs, [r.value for _, r in stored(b, "binary")][-3:], "values of a directory")


def bounds(ctx, b):
    load = ["bench", "produce", "-q", "-b", b.bootstrap, "records=100", "duration.s=0", "--require", "latency.p99<=200s"]
    check("passed     latency.p99<=200s: " in sluice(ctx, *load)[0], "no line for the bound")
    out, err = sluice(ctx, *load, "require=e2e.p50<200s,produced.mb_per_s>1e9", "-j", "-", status=3)
    same([(True, True), (False, False), (False, True)], [(x["passed"], x["value"] is not None) for x in json.loads(out)["bounds"]],
         "which bounds passed, and which have a value")
    check("e2e.p50<200s: not measured" in err, err)


def a_clock_that_is_ahead(ctx, b):
    mirror.create(b, "ahead")
    mirror.send(b, "ahead", [b"SLB1" + struct.pack(">IQQ", 0, 0, int((time.time() + 3600) * 1e6))])
    out, _ = sluice(ctx, "bench", "consume", "-q", "-b", b.bootstrap, "topic=ahead", "stamp=1", "--require", "e2e.max<10", status=3)
    check(re.search(r"clocks differ by at least 3\d{6}\.", out) and "not measured: the clocks" in out, out)


def run(ctx):
    b = ctx.broker(SMALL)
    for test in [three_run_one_load, refusals, payloads, bounds, a_clock_that_is_ahead, *([other_loads, manual] if ctx.long else [])]:
        ctx.results.run(f"generators/{test.__name__.replace('_', '-')}", lambda test=test: test(ctx, b))
    b.stop()
