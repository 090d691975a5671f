"""`sluice bench` loads the cluster that was named and reports its topic as it is; `compare` measures two and cleans up."""

import json
import os
import re
import signal
import subprocess
import xml.etree.ElementTree as ET

from lib import wire
from lib.bench_status import ignoring_checks
from lib.results import check, same
from lib.wait import free_port, wait_until

FEW = ["records=20", "duration.s=0", "drain.s=60"]


def start(ctx, *args, **variables):
    env = {k: v for k, v in os.environ.items() if k != "SLUICE_BROKERS"} | {"XDG_CONFIG_HOME": str(ctx.tmp.resolve())} | variables
    return subprocess.Popen([ctx.build / "sluice", "bench", *args], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=env)


def bench(ctx, *args, status=0, **variables):
    """Standard output, and standard error."""
    with start(ctx, *args, **variables) as p:
        out, err = p.communicate(timeout=240)
    same(status, ignoring_checks(p.returncode), f"exit status of {args}: {err}")
    return out, err


def topics(broker):
    with wire.Connection(broker.host, broker.port) as c:
        return sorted(name for name in c.metadata().topics if not name.startswith("__"))


def records(broker, topic):
    with wire.Connection(broker.host, broker.port) as c:
        parts = c.metadata([topic]).topics[topic][1]
        return sum(max(c.list_offset(topic, p, wire.LATEST)[2], 0) for p in range(len(parts)))


def plots(page):
    return [svg.get("aria-label") for svg in ET.fromstring(page).iter("svg")]


def existing_topic(ctx, a):
    load = ["produce", "-q", f"brokers={a.bootstrap}", "topic=there", *FEW]
    bench(ctx, *load, "partitions=3", "topic.config=retention.ms=7200000")
    for key, found in (("partitions=4", "partitions=3"), ("partitions=1", "partitions=3"), ("replication=3", "replication=1"),
                       ("topic.config=write.caching=true", "write.caching=false"), ("topic.config=retention.ms=1", "retention.ms=7200000")):
        _, err = bench(ctx, *load, key, status=1)
        check(f"exists with {found}" in err and "sluice topic delete there" in err, f"{key}: {err}")
    _, err = bench(ctx, "txn", "-b", a.bootstrap, "topic=there", status=1)
    check("txn.partitions" in err, f"transactions over 8 of 3 partitions: {err}")
    same(20, records(a, "there"), "records after the refused runs")
    bench(ctx, *load, "partitions=3", "replication=1", "topic.config=retention.ms=7200000,cleanup.policy=delete")
    result = json.loads(bench(ctx, *load, "-j", "-")[0])
    same((3, 3, 1), (result["plan"]["partitions"], result["target"]["partitions"], result["target"]["replication"]), "the topic as found")
    check("retention.ms=7200000" in result["target"]["topic_config"], f"settings: {result['target']}")
    out, _ = bench(ctx, *load)
    check(f"{a.bootstrap}, cluster id {result['target']['cluster_id']}" in out and "there: 3 partitions, replication 1" in out, out)


def which_cluster(ctx, a, b):
    client = ctx.tmp / "client.properties"
    client.write_text(f"bootstrap.servers={b.bootstrap}\n")
    other = ctx.tmp / "other.properties"
    other.write_text("security.protocol=PLAINTEXT\n")
    ways = {  # the current profile is a
        "profile": (a, [], {}),
        "named-profile": (b, ["-P", "second"], {"SLUICE_BROKERS": a.bootstrap}),
        "variable": (b, [], {"SLUICE_BROKERS": b.bootstrap}),
        "file": (b, ["-X", client], {"SLUICE_BROKERS": a.bootstrap}),
        "first-file": (b, ["-X", client, "-X", other], {}),
        "property": (b, ["-X", f"bootstrap.servers={b.bootstrap}", "-X", "sasl.password=hunter2"], {}),
        "kafkas-name": (b, ["--bootstrap-server", b.bootstrap, "--timeout", "1m"], {}),
        "option": (a, ["-X", client, "-b", a.bootstrap], {"SLUICE_BROKERS": b.bootstrap}),
        "key": (a, ["-X", client, f"brokers={a.bootstrap}"], {"SLUICE_BROKERS": b.bootstrap}),
    }
    for topic, (broker, args, variables) in ways.items():
        result = json.loads(bench(ctx, "produce", "-q", "-j", "-", f"topic={topic}", *FEW, *args, **variables)[0])
        same((broker.bootstrap, 20), (result["target"]["address"], records(broker, topic)), f"target and records by {topic}")
        check("hunter2" not in str(result), f"the result has the password: {result['command']}")
    out, _ = bench(ctx, "compare", a.bootstrap, "second", "produce", "-X", client, "-X", "sasl.password=hunter2", "--rounds=1",
                   "--warm=0", *FEW)
    check(["address", a.bootstrap, b.bootstrap] in [line.split() for line in out.splitlines()], f"-X changed a side's address:\n{out}")


def files_that_were_not_meant(ctx, a):
    payloads, directory, workload = ctx.tmp / "payloads", ctx.tmp / "directory", ctx.tmp / "workload"
    payloads.write_text("one\n")
    directory.mkdir()
    (directory / "one").write_text("one")
    (ctx.tmp / "link").symlink_to(payloads.resolve())
    workload.write_bytes(b"# a comment\rmode = produce\rtopic = by-workload\rrecords = 7\r")
    for wrong, words in ((["--json", "rate=300"], "takes a file name"), (["--json", "--require=e2e.max<0.001"], "takes a file name"),
                         (["--html", "mixed"], "takes a file name"), (["--no-such-option"], "unrecognized"),
                         ([f"payload.file={payloads}", "--json", ctx.tmp / "link"], "would overwrite"),
                         ([f"payload.file={directory}", "--html", directory / "new"], "among the payloads"),
                         (["-w", workload, "--json", workload], "would overwrite"),
                         (["--json", ctx.tmp / "both", "--html", ctx.tmp / "both"], "would overwrite")):
        err = bench(ctx, "e2e", *FEW, *wrong, status=2)[1]
        check(words in err, f"{wrong}: {err}")
    same("one\n", payloads.read_text(), "the payloads")
    bench(ctx, "-w", workload, "-q", "drain.s=60")
    same(7, records(a, "by-workload"), "records of a workload with CR line ends")


def built_in_workload(ctx, a):
    result = json.loads(bench(ctx, "-q", "-j", "-", "-b", a.bootstrap, "-w", "omb-simple", "warmup.s=0", *FEW)[0])
    same((10, 20), (result["target"]["partitions"], records(a, "omb-simple")), "partitions and records")
    check("omb-simple\n" in bench(ctx, "--list-workloads")[0], "omb-simple is not listed")


def compare(ctx, a, b):
    before, page, raw = (topics(a), topics(b)), ctx.tmp / "report.html", ctx.tmp / "report.json"
    out, err = bench(ctx, "compare", a.bootstrap, "second", "--rounds=2", "--warm=5", "--html", page, "--json", raw, "partitions=2", *FEW)
    same(list("ABBA" * 2), [line.split(", ")[1][0] for line in err.splitlines() if ": round " in line], "order of the runs")
    same(4, err.count("warming"), "warm-up runs")
    loads = json.loads(raw.read_text())["loads"]
    ids = [loads[0][side][0]["target"]["cluster_id"] for side in "ab"]
    rows = [line.split() for line in out.splitlines()]
    for row in (["address", a.bootstrap, b.bootstrap], ["cluster", "id", *ids], ["partitions", "2", "2"], ["replicas", "1", "1"],
                ["acks", "all", "all"], ["syncs", "before", "ack", "yes", "yes"]):
        check(row in rows, f"no row {row}:\n{out}")
    check(ids[0] != ids[1] and "same cluster" not in out, f"two clusters, one id: {out}")
    for load, row in zip(loads, [row for row in rows if row[:2] == ["latency", "p99"]], strict=True):
        sums = [sum(r["latency_us"]["p99"] for r in load[side]) for side in "ab"]
        check(abs(float(row[7]) - sums[1] / sums[0]) < 0.006, f"{row} is not the ratio of {sums}")
    same(3 + 8 + 4, len(plots(page.read_text())), "plots on the first screen, with consumers and without")
    check("No winner" in out and "95 % confidence" in out and "undecided: " in out, f"after two rounds:\n{out}")
    same({None}, {figure["winner"] for load in loads for figure in load["figures"]}, "winners")
    same(before, (topics(a), topics(b)), "topics afterwards")


def page_of_one_run(ctx, a):
    client, label = ctx.tmp / "secret.properties", "<script>alert('&')</script>"
    client.write_text("sasl.password=hunter2\n")
    page, _ = bench(ctx, "e2e", "-q", "-X", client, "topic=page", "--html", "-", "--label", label, *FEW,
                    f"metrics=http://me:hunter2@127.0.0.1:{free_port()}")
    version = subprocess.check_output([ctx.build / "sluice", "--version"], text=True).split()[1]
    root = ET.fromstring(page)
    text = " ".join(root.itertext())
    same(label, root.findtext(".//h1"), "the heading")
    for part in (f"Sluice {version}", a.bootstrap, "sluice bench e2e -q -X", os.uname().release, "end-to-end p99.99 ms"):
        check(part in text, f"no {part!r} in: {text}")
    check(re.search(r"20\d\d-\d\d-\d\d \d\d:\d\d UTC", text), f"no date in: {text}")
    check("hunter2" not in page and "<script" not in page, "the page has a secret or a script")
    for title in ("Produce latency by percentile, ms", "End-to-end latency by percentile, ms", "Latency p99 over time, ms",
                  "Produced MB/s over time", "Backlog over time, records", "Latency p99 against load, ms"):
        check(title in plots(page), f"no {title!r} among {plots(page)}")


def compare_with_a_backlog(ctx, a, b):
    """The consumers' fetches wait for more than there is."""
    page, raw = ctx.tmp / "slow.html", ctx.tmp / "slow.json"
    for group in ["group=slow", "group="] if ctx.long else ["group=slow"]:
        out, _ = bench(ctx, "compare", a.bootstrap, b.bootstrap, "e2e", "--rounds=1", "--warm=0", "--html", page, "--json", raw, *FEW,
                       group, "fetch.min.bytes=1g", "fetch.wait.ms=20000", "drain.s=0")
        for text in (out, page.read_text(), raw.read_text()):
            check("a backlog of up to 20 records" in text and "drain.s=0" in text and "latency p99 ms" in text, text)
        last = json.loads(raw.read_text())["loads"][0]["b"][0]
        same((20, 0), (last["unread"], last["faults_after_end"]["lost"]), "unread and lost records")


def compare_keeps_finished_rounds(ctx, a, b):
    with start(ctx, "compare", a.bootstrap, b.bootstrap, "produce", "--rounds=100", "--warm=0", "-j", "-", *FEW) as p:
        next(line for line in p.stderr if "round 2 of" in line)
        p.send_signal(signal.SIGINT)
        result = json.loads(p.communicate(timeout=60)[0])
    same((130, False), (p.returncode, result["complete"]), "exit status, and complete")
    same({"no winner: ended early"}, {figure["verdict"] for figure in result["loads"][0]["figures"]}, "verdicts")


def compare_own_settings(ctx, a, b):
    raw = ctx.tmp / "own.json"
    common = ("compare", a.bootstrap, b.bootstrap, "produce", "--rounds=1", "--warm=0", "topic.config=write.caching=true,retention.ms=9000")
    out, _ = bench(ctx, *common, "--b-config", "flush.messages=1,retention.ms=8000", "--json", raw, *FEW)
    check(["syncs", "before", "ack", "no", "yes"] in [line.split() for line in out.splitlines()], f"no row on syncing:\n{out}")
    check("only B syncs" in out and "--a-config flush.messages=1" in out, f"no warning:\n{out}")
    found = [json.loads(raw.read_text())["loads"][0][side][0]["target"] for side in "ab"]
    same([False, True], [target["syncs"] for target in found], "target.syncs")
    check("retention.ms=9000" in found[0]["topic_config"] and "retention.ms=8000" in found[1]["topic_config"], f"settings: {found}")
    bench(ctx, *common, "--a-config", "flush.messages", *FEW, status=2)
    _, err = bench(ctx, *common, "--b-config", "no.such.key=1", *FEW, status=1)
    check("B (" in err and "no.such.key" in err, f"an unknown key: {err}")


def compare_ends_early(ctx, a, b):
    before = (topics(a), topics(b))
    with start(ctx, "compare", a.bootstrap, b.bootstrap, "e2e", "rate=50", "topics=2", "--warm=600") as p:
        try:
            wait_until(lambda: any(records(a, t) for t in topics(a) if "-compare-" in t), 60, "load on A")
            p.send_signal(signal.SIGINT)
            out, err = p.communicate(timeout=60)
        finally:
            p.kill()
    same((130, ""), (p.returncode, out), f"exit status and output after Ctrl-C: {err}")
    same(before, (topics(a), topics(b)), "topics after Ctrl-C")
    _, err = bench(ctx, "compare", a.bootstrap, f"127.0.0.1:{free_port()}", *FEW, status=1)
    check("B (127.0.0.1:" in err and "warming" not in err and "is left" not in err, f"B is down: {err}")
    for wrong in (["consume"], ["create=0"], ["--rounds=0"], ["--warm=x"], ["--html", ctx.tmp / "none/x.html"],
                  ["-b", a.bootstrap], ["acks=1"]):
        bench(ctx, "compare", a.bootstrap, b.bootstrap, *FEW, *wrong, status=2)
    bench(ctx, "compare", a.bootstrap, status=2)
    same(before, (topics(a), topics(b)), "topics after failures")


def quota(ctx, a, b):
    """A quota is named in every report, and the cluster without one does not win."""
    def sluice(*args):
        subprocess.run([ctx.build / "sluice", "-b", b.bootstrap, "quota", *args], check=True, capture_output=True)

    load = ["records=40", "record.bytes=50k", "duration.s=0", "drain.s=120", "-q"]
    page, file = ctx.tmp / "quota.html", ctx.tmp / "quota.json"
    free = json.loads(bench(ctx, "produce", "-b", b.bootstrap, *load, "topic=free", "-j", "-")[0])
    same({"requests": 0, "max_ms": 0}, free["throttled"], "throttling without a quota")
    sluice("set", "--default", "client-id", "producer_byte_rate=180000", "consumer_byte_rate=180000")
    try:
        for mode in (["produce", *load], ["consume", "-q"]):
            out, _ = bench(ctx, *mode, "topic=limited", "-b", b.bootstrap, "--html", page, "-j", file)
            check(json.loads(file.read_text())["throttled"]["requests"] > 0, f"{mode[0]}: {out}")
            check("A quota throttled" in out and "a quota throttled" in page.read_text(), f"{mode[0]}: {out}")
        bench(ctx, "compare", a.bootstrap, b.bootstrap, "produce", "--rounds=1", "--warm=0", *load, "-j", file)
        figures = json.loads(file.read_text())["loads"][0]["figures"]
        same({"no winner: a quota throttled B"}, {figure["verdict"] for figure in figures}, "verdicts")
    finally:
        sluice("delete", "--default", "client-id")
    sluice("set", "--default", "user", "producer_byte_rate=180000")
    out, _ = bench(ctx, "produce", *load, "topic=limited", "-b", b.bootstrap)
    advice = re.search(r"both (--user) \((\w+) without authentication\) and (--client-id) ([\w-]+)", " ".join(out.split()))
    check(advice, f"no advice that overrides a default user quota: {out}")
    sluice("set", *advice.groups(), "producer_byte_rate=100GiB")
    lifted = json.loads(bench(ctx, "produce", *load, "topic=limited", "-b", b.bootstrap, "-j", "-")[0])
    same(0, lifted["throttled"]["requests"], "throttled requests after following the advice")
    sluice("delete", *advice.groups())
    sluice("delete", "--default", "user")


def run(ctx):
    if ctx.kind != "sluice":  # the brokers need cluster ids that differ, and delete topics at once
        return
    a, b = ctx.broker(name="a"), ctx.broker(name="b")
    (ctx.tmp / "sluice").mkdir()
    profiles = f"first.bootstrap.servers={a.bootstrap}\nsecond.bootstrap.servers={b.bootstrap}\nprofile=first\n"
    (ctx.tmp / "sluice/config").write_text(profiles)
    ctx.results.run("bench_targets/existing-topic", lambda: existing_topic(ctx, a))
    ctx.results.run("bench_targets/which-cluster", lambda: which_cluster(ctx, a, b))
    ctx.results.run("bench_targets/files-that-were-not-meant", lambda: files_that_were_not_meant(ctx, a))
    ctx.results.run("bench_targets/built-in-workload", lambda: built_in_workload(ctx, a))
    ctx.results.run("bench_targets/compare", lambda: compare(ctx, a, b))
    ctx.results.run("bench_targets/page-of-one-run", lambda: page_of_one_run(ctx, a))
    ctx.results.run("bench_targets/compare-with-a-backlog", lambda: compare_with_a_backlog(ctx, a, b))
    ctx.results.run("bench_targets/quota", lambda: quota(ctx, a, b))
    if ctx.long:
        ctx.results.run("bench_targets/compare-keeps-finished-rounds", lambda: compare_keeps_finished_rounds(ctx, a, b))
        ctx.results.run("bench_targets/compare-own-settings", lambda: compare_own_settings(ctx, a, b))
        ctx.results.run("bench_targets/compare-ends-early", lambda: compare_ends_early(ctx, a, b))
    a.stop()
    b.stop()
