"""Whose a remote store is, which one a broker has, and what the store knows of its topics; settings of S3 servers."""

import shutil

from lib import s3, tiering, wire
from lib.logins import logged
from lib.results import check, same
from lib.s3mock import S3Mock
from lib.tiering import LIMIT, SMALL
from lib.wait import wait_until

from cases.cli import Cli
from cases.tiered_faults import reports
from cases.tiered_tools import refused, tier, values, wait_gone

CLUSTER_ID = "c2FtZSBjbHVzdGVyIGlkIQ"


def start(ctx, name, store, config=None, start=True):
    common = {"sluice.reactors": 1, "sluice.cluster.id": CLUSTER_ID}
    return ctx.broker(tiering.config(store) | common | (config or {}), name=name, start=start)


def archive(broker, topic="t", segments=3):
    """Returns the end of the log."""
    tiering.create(broker, topic)
    return more(broker, topic, segments)


def more(broker, topic="t", segments=2):
    end = tiering.fill(broker, topic, segments)
    tiering.wait_remote(broker, topic)
    return end


def descriptions(store, topic):
    """Without the files that are still being written."""
    return [k for k in store.list() if "/writers/" in k and f"/topics/{topic}/" in k and "~" not in k]


def topic_id(broker, topic="t"):
    return (broker.data / f"{topic}-0/partition.metadata").read_text().split()[-1]


def doctor(ctx, broker, words):
    """With `words` None, waits until it finds nothing."""

    def findings():
        out, _ = Cli(ctx, broker.bootstrap).run("doctor", status=1 if words else 0)
        return out.decode()

    reasons = [f'sluice_tier_store_unusable{{reason="{reason}"}}' for reason in ("changed", "foreign", "failing")]
    wait_until(lambda: any(tiering.metric(broker, r) for r in reasons) == bool(words), LIMIT, f"the store's gauges to show {words}")
    check((words or "ok") in findings(), f"sluice doctor does not say {words}")


def statuses(ctx, broker):
    return sorted((row["topic_id"], row["status"]) for row in tier(ctx, broker, "check")[0])


def as_of_older_release(store, *brokers):
    """Up to 0.2.0 a store had neither claims nor descriptions, and a broker did not remember it."""
    shutil.rmtree(store.root / CLUSTER_ID / "writers", ignore_errors=True)
    for broker in brokers:
        (broker.data / "sluice.remote.store").unlink(missing_ok=True)


def restore(ctx, name, store, *args, status=0):
    """Returns the broker, not started, its rows by topic id, and the messages."""
    broker = start(ctx, name, store, start=False)
    rows, messages = tier(ctx, broker, "restore", *args, status=status)
    return broker, {row["topic_id"]: row for row in rows}, messages


def same_cluster_id(ctx):
    store = tiering.Directory(ctx.tmp / "same-store")
    production, staging = start(ctx, "production", store), start(ctx, "staging", store)
    end = archive(production)
    wait_until(lambda: descriptions(store, "t"), LIMIT, "the topic's description")
    before = tiering.lasting(store)
    tiering.create(staging, "t")
    tiering.fill(staging, "t", 5)
    theirs, ours = topic_id(production), topic_id(staging)
    check("same cluster id" in tier(ctx, staging, "purge", theirs, status=1)[1], "the reason not to purge")
    same([(theirs, "foreign")], statuses(ctx, staging), "production's topic as staging sees it")
    bare = start(ctx, "bare", store, start=False)
    tier(ctx, bare, "purge", theirs, status=1)
    for broker, reason in ((staging, "belongs to another cluster"), (production, "may exist")):
        bare.data.mkdir(exist_ok=True)  # as just after a start, when all metadata is in the journal
        for file in (broker.data / "meta.properties", *broker.data.glob("sluice.remote.store")):
            shutil.copy(file, bare.data)
        check(reason in (said := tier(ctx, bare, "purge", theirs, status=1)[1]), said)
    reports(staging, "belongs to another cluster", "sluice.tier.url", "sluice tier claim")
    doctor(ctx, staging, "belongs to another cluster")
    same(before, tiering.lasting(store), "the store after staging's writes and its purge")

    owner = tier(ctx, staging, "claim")[0][0]["owner"]
    tiering.wait_remote(staging, "t")
    doctor(ctx, staging, None)
    tier(ctx, staging, "purge", theirs, status=1)
    tier(ctx, production, "purge", ours, status=1)
    for args in ((), ("t",)):
        check("--owner, or name topics" in (said := restore(ctx, "copy", store, *args, status=1)[2]) and owner in said, said)
    same({ours, theirs}, {row["topic_id"] for row in tier(ctx, staging, "check", "--quick")[0]}, "the ids that the advice lists")
    rows = restore(ctx, "copy", store, "--owner", owner)[1]
    same(("left out", "restored"), (rows[theirs]["status"], rows[ours]["status"]), "a restore of staging")
    copy, rows, _ = restore(ctx, "by-id", store, theirs)
    same([theirs], list(rows), "a restore by id")
    check("restored copy" in tier(ctx, copy, "purge", ours, "--force", status=1)[1], "a copy purges")
    same(end, len(values(ctx, production)), "production's records")

    staging.kill()
    tier(ctx, production, "purge", ours, "--force")
    production.stop()
    production.start()
    wait_until(lambda: [k.split("/")[1] for k in store.list() if ours in k] == ["deleted"], LIMIT, "staging's topic to go")
    same(end, len(values(ctx, production)), "production's records")


def shared_before_the_upgrade(ctx):
    """Both clusters go on without a manual step, and neither takes the other's topic for its own."""
    store, apart = tiering.Directory(ctx.tmp / "shared-store"), tiering.Directory(ctx.tmp / "apart-store")
    production, staging = start(ctx, "old-production", store), start(ctx, "old-staging", apart)
    for broker in (production, staging):
        archive(broker)
        broker.stop()
    shutil.copytree(apart.root, store.root, dirs_exist_ok=True)
    staging.config |= store.settings()
    as_of_older_release(store, production, staging)
    theirs, ours = topic_id(production), topic_id(staging)
    check("two clusters" in restore(ctx, "old-copy", store, status=1)[2], "a restore of namesakes")
    rows = restore(ctx, "old-copy", store, theirs)[1]
    check("those of its last upload" in rows[theirs]["detail"], f"no warning: {rows}")
    same((-1, None), (rows[theirs]["old_retention_ms"], rows[theirs]["old_retention_bytes"]), "its own retention, and the lost default")
    for broker, other, status in ((staging, theirs, "unclaimed"), (production, ours, "foreign")):
        tier(ctx, broker, "purge", other, status=1)
        broker.start()
        same(more(broker), len(values(ctx, broker)), "records")
        check((other, status) in statuses(ctx, broker), f"{other} is not {status}")
        tier(ctx, broker, "purge", other, status=1)


def changed_store(ctx):
    store, other = tiering.Directory(ctx.tmp / "first-store"), tiering.Directory(ctx.tmp / "second-store")
    broker = start(ctx, "changed", store)
    archive(broker)
    broker.stop()
    broker.config |= other.settings()
    broker.start()
    logged(broker, f"the remote store has changed from file://{store.root} to file://{other.root}")
    end = tiering.fill(broker, "t", 2)
    reports(broker, "lacks this broker's remote records", str(store.root))
    doctor(ctx, broker, "has changed")
    same([], other.list(), "the wrong store")
    shutil.copytree(store.root, ctx.tmp / "copied-store")
    (ctx.tmp / "copied-store").rename(other.root)
    tiering.wait_remote(broker, "t")
    same(end, len(values(ctx, broker)), "records from a copy of the store")
    doctor(ctx, broker, None)
    broker.stop()

    copy = restore(ctx, "changed-copy", other, "--take-over")[0]
    shutil.rmtree(other.root / CLUSTER_ID)  # an empty mount point
    for b in (copy, broker):
        b.start()
        reports(b, "lacks this broker's remote records", "Mount it")
    copy.stop()
    same([], other.list(), "the empty store")
    tier(ctx, broker, "claim")  # the records are lost for good
    Cli(ctx, broker.bootstrap).run("topic", "trim", "t", "--before", end, "-y")
    same(more(broker) - end, len(values(ctx, broker)), "records in a claimed store")


def new_first_directory(ctx):
    """The embedded store, and the marker of a restored copy, are found in any log directory."""
    broker = ctx.broker(tiering.CONFIG | {"sluice.reactors": 1, "sluice.cluster.id": CLUSTER_ID}, name="embedded")
    end = archive(broker)
    broker.stop()
    embedded = tiering.Directory(broker.data / "sluice.tier.d/store")
    copy = restore(ctx, "embedded-copy", embedded)[0]
    for b in (broker, copy):
        b.config |= {"log.dirs": f"{b.dir / 'new'},{b.data}", "metadata.log.dir": b.data}
    copy.start()
    logged(copy, "read_only=true")
    copy.stop()
    broker.start()
    end = more(broker)
    check(not (broker.dir / "new/sluice.tier.d").exists(), "a second store")
    same(end, len(values(ctx, broker)), "records")
    tier(ctx, broker, "check", "t")
    broker.stop()
    check("restored copy" in tier(ctx, copy, "recall", status=1)[1], "a recall in a restored copy")
    tier(ctx, broker, "recall")
    check(not (broker.data / "sluice.tier.d").exists(), "the recall has left the embedded store")


def restored_shapes(ctx):
    store = tiering.Directory(ctx.tmp / "shapes-store")
    broker = start(ctx, "shapes", store, {"log.retention.ms": -1})
    cli = Cli(ctx, broker.bootstrap)
    tiering.create(broker, "grown", 3, {k: v for k, v in SMALL.items() if k != "retention.ms"})
    tiering.fill(broker, "grown", 2)
    wait_until(lambda: tiering.objects(store, "grown"), LIMIT, "an upload")
    tiering.create(broker, "expired", 4)
    more(broker, "expired")
    archive(broker, "off")
    cli.run("topic", "alter", "expired", "retention.ms=3000", "--yes")
    cli.run("topic", "alter", "off", "remote.storage.enable=false", "remote.log.delete.on.disable=true")
    wait_until(lambda: not tiering.objects(store, "expired") + tiering.objects(store, "off"), LIMIT, "objects to go")
    cli.run("topic", "alter", "off", "cleanup.policy=compact", "--yes")
    cli.run("topic", "alter", "grown", "-p", 6)
    cli.run("topic", "alter", "grown", "max.message.bytes=5000000")
    tiering.create(broker, "deleted")
    cli.run("topic", "delete", "deleted", "-y")
    tiering.create(broker, "plain", 1, {})
    tiering.create(broker, "unused", 2)  # the last by name and by time, so the others are described before it
    wait_until(lambda: descriptions(store, "unused"), LIMIT, "the store to know a topic without objects")
    wait_until(lambda: not descriptions(store, "deleted"), LIMIT, "a deleted topic's description to go")
    broker.kill()

    copy, rows, _ = restore(ctx, "shapes-copy", store)
    rows = {row["topic"]: row for row in rows.values()}
    same({"expired": (4, 3000), "grown": (6, -1), "off": (1, -1), "unused": (2, -1)},
         {topic: (row["partitions"], row["old_retention_ms"]) for topic, row in rows.items()}, "partitions and old retention")
    same(["off"], [topic for topic, row in rows.items() if row["detail"]], "topics with a remark")
    copy.start()
    cli = Cli(ctx, copy.bootstrap)
    for topic, key, value in (("grown", "max.message.bytes", 5000000), ("expired", "local.retention.ms", 3000),
                              ("expired", "retention.ms", -1), ("off", "cleanup.policy", "compact"),
                              ("off", "remote.storage.enable", "false"), ("unused", "remote.storage.enable", "true")):
        same(f"{value}\n", cli.text("config", "get", "topic", topic, key, "-q"), f"{key} of {topic}")
    with wire.Connection(copy.host, copy.port) as c:
        c.wait_for_leaders("grown", 6)

    (description,) = descriptions(store, "unused")
    store.put(description, store.get(description)[:-1] + b"!")
    same(["damaged"], [row["status"] for row in tier(ctx, broker, "check", "unused", status=1)[0]], "a damaged description")
    (row,) = restore(ctx, "damaged-copy", store, "unused")[1].values()
    check("its settings are unknown" in row["detail"] and row["old_retention_ms"] is None, f"no warning: {row}")


def listed_by_folder(ctx):
    with S3Mock(page=3) as store:
        store.by_folder = True
        broker = start(ctx, "folders", store)
        topics = ["orders", "orders-dlq", "orders.v2"]
        for topic in topics:
            archive(broker, topic, 2)
        broker.kill()
        same([(t, "ok") for t in topics], [(r["topic"], r["status"]) for r in tier(ctx, broker, "check")[0]], "the check")
        store.put("notes/readme", b"")
        copy = start(ctx, "folders-copy", store, start=False)
        del copy.config["sluice.cluster.id"]
        same([(t, 15) for t in topics], [(r["topic"], r["records"]) for r in tier(ctx, copy, "restore")[0]], "the restore")
        shutil.rmtree(copy.data)
        store.put(f"{CLUSTER_ID}-2/topics/x", b"")
        check("several clusters" in tier(ctx, copy, "restore", status=1)[1], "a cluster whose id begins with another's")


def encryption_and_profile(ctx):
    """The bucket's policy demands a KMS key, and the credentials are those of the first of two profiles."""
    key = "arn:aws:kms:us-east-1:123456789012:key/1234abcd-12ab-34cd-56ef-1234567890ab"
    file = ctx.tmp / "credentials"
    file.write_bytes(f"\ufeff[default]\r\naws_access_key_id = {s3.ACCESS_KEY}\r\nAWS_SECRET_ACCESS_KEY={s3.SECRET_KEY} ; ours\r\n\r\n"
                     "[other]\r\naws_access_key_id = other\r\naws_secret_access_key = other\r\n".encode())
    with S3Mock() as store:
        store.put_policy = {"x-amz-server-side-encryption": "aws:kms", "x-amz-server-side-encryption-aws-kms-key-id": key}
        broker = start(ctx, "encryption", store)
        tiering.create(broker, "t")
        tiering.fill(broker, "t", 2)
        reports(broker, "access is denied", "sluice.tier.s3.sse")
        broker.stop()
        broker.config |= {"config.providers": "file", "sluice.tier.s3.access.key": f"${{file:{file}:aws_access_key_id}}"}
        refused(broker, "in several [sections]")
        del broker.config["sluice.tier.s3.access.key"], broker.config["sluice.tier.s3.secret.key"]
        broker.config |= {"sluice.tier.s3.credentials": "profile", "sluice.tier.s3.sse": "aws:kms", "sluice.tier.s3.sse.kms.key.id": key}
        broker.wrapper = ["env", f"AWS_SHARED_CREDENTIALS_FILE={file}", "AWS_PROFILE=absent"]
        refused(broker, f"the profile [absent] in {file} does not exist")
        broker.wrapper[-1] = "AWS_PROFILE="
        broker.start()
        same(more(broker), len(values(ctx, broker)), "records")
        Cli(ctx, broker.bootstrap).run("topic", "delete", "t", "-y")
        wait_gone(store, "t")


def silent_server(ctx):
    with S3Mock() as store:
        store.hang()
        broker = start(ctx, "silent", store)
        tiering.create(broker, "t")
        reports(broker, "the remote store does not respond", store.endpoint.removeprefix("http://"))
        doctor(ctx, broker, "does not respond")
        store.heal()
        more(broker)
        doctor(ctx, broker, None)


def without_listeners(ctx):
    """The file of the Helm chart, whose start script adds the listeners, the roles and the node's id."""
    store = tiering.Directory(ctx.tmp / "chart-store")
    broker = start(ctx, "chart", store)
    archive(broker)
    broker.stop()
    file = ctx.tmp / "chart.properties"
    file.write_text(f"""sluice.cluster.enable=true
        sluice.cluster.id={CLUSTER_ID}
        controller.quorum.voters=0@kafka-0.invalid:9093
        controller.listener.names=CONTROLLER
        inter.broker.listener.name=INTERNAL
        listener.security.protocol.map=CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
        config.providers=env,dir,file
        sluice.reactors=${{env:UNSET_CPU_REQUEST}}
        log.dirs={broker.data}
        remote.log.storage.system.enable=true
        sluice.tier.url=file://{store.root}
        """)
    cli = Cli(ctx, "")
    same(["ok"], [row["status"] for row in cli.rows("tier", "check", "-c", file)], "the check")
    check("topic t exists" in cli.error("tier", "purge", "-c", file, "--", topic_id(broker)), "a purge")
    file.write_text(f"{file.read_text()}sluice.tier.connections=1\n")
    check("sluice.tier.connections" in cli.error("tier", "check", "-c", file, status=2), "a wrong setting of the store")


def run(ctx):
    if not ctx.upstream:
        short = [same_cluster_id, changed_store, restored_shapes, encryption_and_profile, without_listeners]
        tiering.run_all(ctx, "tiered_store", short, [new_first_directory, listed_by_folder, shared_before_the_upgrade, silent_server])
