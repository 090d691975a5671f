"""What the console claims, in Chromium: a partial result does not look complete, and the page says what has happened. With --long,
screenshots stay in BUILD/screenshots."""

import contextlib
import importlib
import io
import json
import sys
import threading
import time

from cases.console_forms import Forms
from cases.console_pages import MARKUP
from lib import batch, logins, wire
from lib.browser import Browser
from lib.cluster import BOTH, Cluster
from lib.console import Console, keep_up, served
from lib.registry import Registry, framed, have_decoder
from lib.relay import FailingRelay
from lib.results import check, same
from lib.wait import free_port

STATUS = "document.querySelector('form.tools > span.dim').innerText"
ITEM = {"type": "record", "name": "Item", "fields": [{"name": "item", "type": "string"}]}
LIST_REASSIGNMENTS = 46
GB = 10**9


def fastavro():
    return importlib.import_module("fastavro")


def avro(schema_id, schema, value):
    out = io.BytesIO()
    fastavro().schemaless_writer(out, schema, value)
    return framed(schema_id, out.getvalue())


class Claims(Forms):
    def put(self, topic, *records):
        self.cli.run("topic", "create", topic)
        with wire.Connection(self.broker.host, self.broker.port, 60) as c:
            c.wait_for_leaders(topic, 1)
            same(0, c.produce(topic, 0, batch.encode(list(records))).error, "error of Produce")

    def status(self, text):
        """The whole status of the list of records, once it has this text."""
        return self.b.wait(lambda: text in (said := self.b.run(STATUS)) and said, f"the status {text!r}")

    def told(self):
        return self.b.wait(lambda: self.b.run("document.querySelector('main [aria-live]').innerText"), "a confirmation")

    def tick(self, label):
        boxes = f"[...document.querySelectorAll('dialog label')].filter(e => e.textContent.includes({json.dumps(label)}))"
        self.b.wait(lambda: self.b.run(f"{boxes}.map(e => e.click()).length"), f"a box {label}")

    @contextlib.contextmanager
    def intercepted(self, pattern, then):
        """The responses to requests whose path and body match go through the function `then`."""
        self.b.run(f"""window.real = fetch;
            window.fetch = (url, init) => real(url, init).then({pattern}.test(url + init.body) ? {then} : null)""")
        try:
            yield
        finally:
            self.b.run("window.fetch = real")

    @contextlib.contextmanager
    def relayed(self, before=None):
        """The pages are those of a second console, which reaches the broker through a relay."""
        own, relay = self.console, FailingRelay(self.broker.relay_port, self.broker.ports["RELAYED"])
        relay.before = before or relay.before
        try:
            with served(self.cli.program, relay.address, "--anonymous", "write") as self.console:
                yield relay
                self.b.goto("about:blank")
        finally:
            self.console = own
            relay.close()

    # ---- a partial result says so ----
    def undecoded(self):
        """A record that cannot be decoded is neither a match nor known to be none, unless another condition decides."""
        n = self.registry.add(ITEM, "items-value")
        self.put("items", *((f"k{i}".encode(), avro(n, ITEM, {"item": "x"})) for i in range(3)), (b"json", b'{"item":"y"}'))
        self.registry.fails = True
        try:
            for condition, found, unread in (("item != x", ["json"], 3), ("item != x and key = k1", [], 1), ("item = y", ["json"], 3)):
                self.open("topic", name="items", filter=condition)
                said = self.status("4 searched")
                same(found, [key for key in self.b.column(3) if key], f"the matches of {condition}")
                check(f"the fields of {unread} could not be read" in said, f"{condition}: {said}")
            self.open("topic", name="items", filter="item != x")
            self.b.click("Live")
            check("could not be read" in self.status("Following"), "Live has dropped the warning")
            self.b.click("Export")
            self.look("claims-undecoded", "Not exported: the fields of 3 records could not be read", "Save the 1 found anyway")
        finally:
            self.registry.fails = False

    def undecoded_keys(self):
        self.put("keyed", (framed(9999, b"\x14some words"), b"{}"))
        self.open("topic", name="keyed", filter="key.item != x")
        check("the fields of 1 could not be read" in self.status("0 records"), "no warning of a key that is not decoded")

    def numbers(self):
        """Large numbers of eight bytes begin like a schema id. That is of no concern to a filter on the key."""
        first = 1_767_225_600_000
        self.put("counts", *(((first + i).to_bytes(8, "big"),) * 2 for i in range(3)))
        for condition, found in ((f"key = {first}", 1), (f"key != {first}", 2), (f"key > {first}", 2), ("header.h = 1", 0)):
            self.open("topic", name="counts", filter=condition)
            said = self.status("3 searched")
            check(said.startswith(f"{found} record") and "could not" not in said, f"{condition}: {said}")

    def mistyped_filters(self):
        self.put("sales", json.dumps({"total": 200, "status": "NEW", "note": "<b> O\u2019Brien"}).encode())
        operators = ("total =>100", "total =<300", "status<>PAID", "status !== PAID", "total = >100", "total\u2265100")
        quotes = ("status = \u201cNEW\u201d", "status = \u2018NEW\u2019", "[\u201cstatus\u201d] = NEW", "['status'] = NEW")
        right = ("total >=100", "status == NEW", "total >-1", "note ~ <b>", "note ~ O\u2019Brien", 'note != "<>"')
        self.open("topic", name="sales")
        for conditions, wanted in ((right, "1 record"), (operators, "Filter: expected one of = != <"), (quotes, "straight double quotes")):
            for condition in conditions:
                self.b.enter("Field filter", condition)
                self.b.click("Show")
                said = self.b.wait(lambda: "Reading" not in (text := self.b.run(STATUS)) and text, "a result")
                check(wanted in said, f"{condition}: {said}")
        self.look("claims-filter")

    def created_anew(self):
        """The new topic has no more records than Live has seen of the old one."""
        self.put("again", *((f"order-{n}".encode(), b"v") for n in (1, 2)))
        self.open("topic", name="again")
        self.b.click("Live")
        self.status("Following")
        with self.intercepted("/api.offsets/", "r => window.away ? Promise.reject(new Error()) : r"):
            self.b.run("window.away = true")
            self.cli.run("topic", "delete", "again", "--yes")
            self.put("again", *((f"order-{n}".encode(), b"v") for n in (3, 4)))
        self.keys([4, 3])
        self.look("claims-anew", "Following · the topic was deleted and created anew")

    def emptied(self):
        self.put("busy", b"a", b"b", b"c")
        self.open("topic", name="busy")
        self.b.sees("Records\n3\n")  # The console's counts can be a second old, and so from before the write.
        self.b.click("Empty")
        self.b.sees("3 records (")
        self.cli.run("produce", "busy", data=b"d\ne\n")
        self.b.enter("Type busy", "busy")
        self.submit("Empty")
        check("2 newer records remain" in self.told(), self.told())
        same("d\ne\n", self.cli.text("consume", "busy", "--to", "end"), "the records")
        self.look("claims-emptied")

    def reset(self):
        """The group's offset is 10, and the log now begins at 60."""
        self.put("trimmed", *[b"v"] * 100)
        with wire.Connection(self.broker.host, self.broker.port, 60) as c:
            c.wait_for_coordinator("late")
            same([0], c.commit("late", "trimmed", 10, 1), "errors of a commit")
        self.cli.rows("api", "DeleteRecords", '{"topics":[{"name":"trimmed","partitions":[{"partitionIndex":0,"offset":60}]}]}')
        self.open("group", name="late")
        for to, skipped in (("The start", 0), ("The end", 40)):
            self.b.click("Reset offsets")
            self.b.enter("Reset to", to)
            self.b.click("Preview")
            self.b.sees("will be read again")
            check(f"0 records will be read again, and {skipped} skipped." in self.b.text(), self.b.text())
            self.look("claims-reset", "50 unread records were deleted before")
            self.close()

    def forecast(self, grown, dirs):
        """The column Full in, for these directories of one broker and this history of 15 minutes, which no test can wait for."""
        dirs = [{"path": f"/d{i}", "error": None, "total": 1000 * GB, "usable": free, "size": n} for i, (free, n) in enumerate(dirs)]
        changes = f"c.past.grown = {grown}; c.size = {sum(d['size'] for d in dirs)}; c.brokers[0].dirs = {json.dumps(dirs)}"
        with self.intercepted("/api.cluster/", f"async r => {{ const c = await r.json(); {changes}; return Response.json(c); }}"):
            self.open("storage")
            self.look("claims-storage", "/d0")
            return self.b.column(6)

    def full_in(self):
        """Writes of 1 MB/s fill 360 GB in 100 hours."""
        self.open("storage")
        steady, late = [10**7 * i for i in range(90)], [10**7 * max(0, i - 70) for i in range(90)]
        sawtooth, one = [10**7 * (i % 89) for i in range(90)], [(360 * GB, 10 * GB)]
        same(["4.17 days"], self.forecast(steady, one), "at a steady rate")
        same(["4.17 days"], self.forecast(late, one), "after idle time")
        same(["4.17 days"], self.forecast([0] * 88 + [89 * 10**7] * 2, one), "after one burst")
        same(["–"], self.forecast(sawtooth, one), "while retention frees what is written")
        same(["8.33 days"] * 2, self.forecast(steady, [(360 * GB, 600 * GB)] * 2), "on two volumes of one size")
        same(["4.17 days"] * 2, self.forecast(steady, [(360 * GB, 100 * GB)] * 2), "on one volume")
        titles = self.b.run("[...document.querySelector('td .bar').children].map(e => e.title)")
        same(["Logs: 100 GB", "Logs of other directories: 100 GB", "Other files, or reserved: 440 GB"], titles, "the pieces of the bar")

    # ---- the page says what has happened ----
    def edit(self, key):
        row = f"[...document.querySelectorAll('tbody tr')].filter(r => r.cells[0].textContent === '{key}')"
        self.b.enter("Filter", key)
        self.b.wait(lambda: self.b.run(f"{row}.map(r => r.querySelector('button').click()).length"), f"the row of {key}")
        self.b.wait(lambda: self.b.run("Boolean(document.querySelector('dialog[open]'))"), "the dialog")

    def source(self, key, kind, name):
        request = {"resources": [{"resourceType": kind, "resourceName": name, "configurationKeys": [key]}]}
        return self.console.ask("call", api="DescribeConfigs", request=request)["answer"]["results"][0]["configs"][0]["configSource"]

    def inherited_settings(self):
        """A reset is offered only where it changes something, and says which value applies then."""
        change = {"resourceType": 4, "resourceName": "", "configs": [{"name": "message.max.bytes", "value": "2000000"}]}
        self.cli.rows("api", "IncrementalAlterConfigs", json.dumps({"resources": [change]}))
        self.open("broker", name="1")
        for key, where in (("message.max.bytes", "set for all brokers"), ("log.segment.bytes", "set in the broker's file")):
            self.edit(key)
            check("Reset to" not in self.b.text(), f"a reset of {key} is offered, which would change nothing")
            self.look("claims-inherited", where)
            self.close()
        self.edit("message.max.bytes")
        self.b.enter("Value", "3000000")
        self.submit("Save")
        check("3000000" in self.told() and "set for this broker" in self.told(), self.told())
        self.edit("message.max.bytes")
        self.tick("Reset to the default")
        self.submit("Save")
        check("2000000" in self.told() and "set for all brokers" in self.told(), self.told())
        self.look("claims-reset-setting")

    def unchanged_setting(self):
        self.put("usual", b"v")
        self.open("topic", name="usual", tab="Settings")
        self.edit("segment.ms")
        self.submit("Save")
        same(5, self.source("segment.ms", 2, "usual"), "the source of a default that was saved unchanged")
        check("Nothing was changed" in self.told(), self.told())
        self.edit("segment.ms")
        self.tick("Keep this value")
        self.submit("Save")
        same(1, self.source("segment.ms", 2, "usual"), "the source of a default that was to be kept")

    def stored(self, topic):
        out = self.cli.run("consume", topic, "--to", "end", "-f", "%k|%v")[0]
        return tuple(out.split(b"|", 1))

    def plain_key(self):
        """The consent to a plain key is none to a plain value."""
        values = self.registry.add(ITEM, "mixed-value")
        self.registry.add('"long"', "mixed-key")
        self.cli.run("topic", "create", "mixed")
        self.open("topic", name="mixed")
        self.fill("Write a record", "Write", Key="word", Value='{"item":"hat"}')
        self.says("The keys of this topic have a schema")
        self.tick("plain text anyway")
        self.b.enter("Value", '{"item":7}')
        self.b.click("Write")
        self.says("The values of this topic have a schema")
        self.look("claims-plain-both", "The keys of this topic have a schema", "The record was not written.")
        self.b.enter("Value", '{"item":"hat"}')
        self.b.click("Write")
        self.b.wait(lambda: "The values of" not in self.b.text() and "was not written" in self.b.text(), "a refusal of the key alone")
        self.tick("plain text anyway")
        self.submit("Write")
        same((b"word", avro(values, ITEM, {"item": "hat"})), self.stored("mixed"), "the record")
        check("The key is plain text." in self.told(), self.told())

    def lost_response(self):
        self.cli.run("topic", "create", "unsure")
        self.open("topic", name="unsure")
        with self.intercepted("/api.produce/", "() => Promise.reject(new TypeError())"):
            self.fill("Write a record", "Write", Value="once")
            self.says("does not respond")
        check("may or may not have been made" in self.b.text(), self.b.text())
        self.look("claims-lost")
        same("once\n", self.cli.text("consume", "unsure", "--to", "end"), "the records")

    def lost_acknowledgement(self):
        """It takes the console's whole timeout."""
        self.cli.run("topic", "create", "unacknowledged")
        with self.relayed() as relay:
            self.open("topic", name="unacknowledged")
            relay.fails_at = wire.PRODUCE
            self.fill("Write a record", "Write", Value="once")
            self.says("may or may not have been made")

    def own_export(self):
        n = self.registry.add({**ITEM, "name": "Saved"}, "saved-value")
        self.put("saved", (avro(n, ITEM, {"item": "k"}), avro(n, ITEM, {"item": "v"})), (None, framed(9999, b"\2x")))
        self.open("topic", name="saved")
        rows = self.exported("saved")
        check({"key_decoded", "value_decoded", "value_error"} <= {*rows[0], *rows[1]}, f"the export: {rows}")
        self.cli.run("topic", "create", "loaded")
        said = self.cli.run("produce", "loaded", "--jsonl", self.ctx.tmp / "saved.jsonl")[1]
        check("unknown field" not in said, said)
        same(self.stored("saved"), self.stored("loaded"), "the records")
        said = self.cli.run("produce", "loaded", "--jsonl", data=b'{"key_decoded":1,"value":"v"}')[1]
        check("key_decoded" in said, "no warning of a key that has no bytes")

    def avro_library(self):
        """fastavro reads what the console wrote, and would have written the same bytes."""
        types = {"id": "long", "text": "string", "price": "double", "paid": "boolean", "coupon": ["null", "string"], "no": ["null", "int"],
                 "state": {"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]}, "sizes": {"type": "map", "values": "int"},
                 "lines": {"type": "array", "items": ITEM}, "raw": "bytes", "day": {"type": "int", "logicalType": "date"},
                 "at": {"type": "long", "logicalType": "timestamp-millis"},
                 "total": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}}  # fmt: skip
        schema = {"type": "record", "name": "Order", "fields": [{"name": name, "type": kind} for name, kind in types.items()]}
        plain = {"id": -(2**63), "text": f"€{MARKUP}", "price": 0.1, "paid": True, "coupon": "c", "no": None, "state": "PAID",
                 "sizes": {"s": -1}, "lines": [{"item": "hat"}, {"item": ""}]}  # fmt: skip
        typed = {"raw": "AP8=", "day": "2026-02-28", "at": "2026-02-28T12:00:00.123Z", "total": "-1234.50"}
        values, keys = self.registry.add(schema, "typed-value"), self.registry.add('"int"', "typed-key")
        self.cli.run("topic", "create", "typed")
        self.open("topic", name="typed")
        self.fill("Write a record", "Write", Key="-7", Value=json.dumps(plain | typed))
        self.b.sees("Written to partition 0")
        key, value = self.stored("typed")
        read = fastavro().schemaless_reader(io.BytesIO(value[5:]), schema)
        same(plain, {name: read[name] for name in plain}, "the plain fields")
        wanted = ["b'\\x00\\xff'", "2026-02-28", "2026-02-28 12:00:00.123000+00:00", "-1234.50"]
        same(wanted, [str(read[name]) for name in typed], "the rest")
        same((avro(keys, "int", -7), avro(values, schema, read)), (key, value), "the bytes")

    def spare_connection(self):
        """A connection that a client gives up during SASL is no failure. One with a wrong password is, also beside a good one."""

        def users():
            self.open("clients")
            return sorted(self.b.run("[...[...document.querySelectorAll('table')].pop().rows].filter(r => /^logins/.test(r.innerText))"
                                     ".map(r => r.cells[1].textContent)"))  # fmt: skip

        good, spare = logins.Session(self.broker, "USERS"), logins.Session(self.broker, "USERS")
        same(0, good.scram("dora", logins.SHA512, "pw")["ErrorCode"], "error of a login")
        same(0, spare.handshake(logins.SHA512)["ErrorCode"], "error of SaslHandshake")
        spare.close()
        same(["dora"], users(), "the rows of a healthy client")
        same(logins.FAILED, logins.Session(self.broker, "USERS").scram("dora", logins.SHA512, "wrong")["ErrorCode"], "error of a login")
        same(["dora", "not authenticated"], users(), "the rows after a wrong password")
        self.look("claims-clients")

    def silent_controller(self):
        """Without a quorum a broker holds the requests for the controller, and with them all that follow on their connection."""
        self.put("other", b"shown")
        connections, released = {}, threading.Event()

        def note(api):
            connections.setdefault(threading.current_thread(), set()).add(api)
            if api == LIST_REASSIGNMENTS:
                released.wait()

        with self.relayed(note):
            try:
                self.open("brokers")
                held = self.b.wait(lambda: [apis for apis in list(connections.values()) if LIST_REASSIGNMENTS in apis], "the request")
                self.open("topic", name="other")
                self.b.sees("shown")
                check(wire.LIST_OFFSETS not in held[0], "the other pages share the connection that waits for the controller")
            finally:
                released.set()


class Clustered(Claims):
    """`halves` has one replica of each partition: 0 on the node with the console, and 1 on the node that stops."""

    def __init__(self, ctx, browser):
        self.c, console = Cluster(ctx, {"quota.window.num": 2}), Console()
        one = self.c.add(BOTH, config={"sluice.console.listener": console.address})
        others = [self.c.add(BOTH), self.c.add(BOTH)]
        self.c.start()
        keep_up(one)
        super().__init__(ctx, browser, console, one, None)
        self.victim = next(n for n in others if n is not self.c.active())
        places = [{"PartitionIndex": p, "BrokerIds": [n.id]} for p, n in enumerate((one, self.victim))]
        topic = {"Name": "halves", "NumPartitions": -1, "ReplicationFactor": -1, "Assignments": places,
                 "Configs": [{"Name": "min.insync.replicas", "Value": "1"}]}  # fmt: skip
        self.c.create("limited", 1, self.c.nodes)
        same(0, one.call("CreateTopics", 7, {"Topics": [topic], "timeoutMs": 30000})["Topics"][0]["ErrorCode"], "error of CreateTopics")

    def throttled(self):
        """The followers are healthy, and a quota delays the second of two pipelined writes."""
        quota = {"Entity": [{"EntityType": "client-id", "EntityName": "greedy"}], "Ops": [{"Key": "producer_byte_rate", "Value": 2500}]}
        same(0, self.broker.call("AlterClientQuotas", 1, {"Entries": [quota]})["Entries"][0]["ErrorCode"], "error of AlterClientQuotas")
        self.c.write("limited", b"first")

        def delayed():
            leader = self.c.node(self.c.partitions("limited")[0].leader)
            with wire.Connection(leader.host, leader.port, 60, "greedy") as c:
                # In one piece, since a throttled connection is not read, and a request's time begins when it is.
                bodies = [c.produce_body("limited", 0, batch.encode([bytes(n)])) for n in (6000, 1)]
                c.sock.sendall(b"".join(c.frame(wire.PRODUCE, 7, body) for body in bodies))
                for _ in bodies:
                    c.receive()
            rows = self.console.ask("slow")["slow"]
            return any(s["follower"] is not None and max(s["stages"], key=lambda x: x["took"])["name"] == "throttled" for s in rows)

        self.b.wait(delayed, "a throttled write")
        self.open("latency")
        self.b.enter("Filter", "greedy")
        blamed = {who for stage, who in zip(self.b.column(6), self.b.column(7), strict=True) if stage == "throttled"}
        same({"its quota"}, blamed, "what the throttled writes waited for")
        self.look("claims-throttled")

    def lose_partition(self):
        now = int(time.time() * 1000)
        lines = [{"partition": 0, "value": "v", "timestamp": now - 1}] * 60
        lines.append({"partition": 1, "key": "hidden", "value": "v", "timestamp": now})
        self.cli.run("produce", "halves", "--jsonl", data="\n".join(map(json.dumps, lines)).encode())
        self.victim.stop()
        self.b.wait(lambda: self.console.ask("offsets", status=None, topic="halves").get("unavailable") == [1], "an offline partition")

    def more(self):
        self.open("topic", name="halves")
        self.b.click("More")
        check("partition 1 is unavailable" in self.status("60 records"), self.b.run(STATUS))
        self.look("claims-more")

    def linked(self):
        self.open("topic", name="halves", record="1-0")
        self.b.sees("Partition 1, offset 0")
        check("No record at" not in self.b.text(), "an unavailable record is said not to exist")
        self.look("claims-linked", "The record cannot be read now. Partition 1 is unavailable.")

    def live(self):
        """The warning lasts until the records of the partition are listed."""
        self.open("topic", name="halves")
        self.b.click("Live")
        check("unavailable" in self.status("Following"), "Live has dropped the warning")
        self.victim.start()
        self.b.wait(lambda: "hidden" in self.b.column(3) and self.b.run(STATUS) == "Following", "the partition's record")


def standalone(ctx, browser, registry):
    console = Console()
    decodes = have_decoder(ctx, "console_claims/undecoded")
    broker = logins.secured(ctx, {"USERS": "SASL_PLAINTEXT", "RELAYED": "PLAINTEXT"}, {
        "sluice.users": 'dora="pw"', "offsets.topic.num.partitions": 1, "log.segment.bytes": 64 << 20,
        "auto.create.topics.enable": "false", "sluice.console.listener": console.address, "sluice.console.anonymous": "write",
        **({"sluice.console.schema.registry.url": registry.url} if decodes else {})}, start=False)  # fmt: skip
    broker.relay_port, advertised = free_port(), broker.config["advertised.listeners"]
    broker.config["advertised.listeners"] = advertised.replace(f":{broker.ports['RELAYED']}", f":{broker.relay_port}")
    client = broker.config["sluice.console.client.config"] = ctx.tmp / "console.properties"
    client.write_text(f"bootstrap.servers={broker.bootstrap}\n")
    broker.start()
    keep_up(broker)
    t = Claims(ctx, browser, console, broker, registry)
    schemas = (t.undecoded, t.undecoded_keys, t.plain_key, t.own_export, t.avro_library) * decodes
    partial = (t.numbers, t.mistyped_filters, t.created_anew, t.emptied, t.reset, t.full_in)
    untrue = (t.inherited_settings, t.unchanged_setting, t.lost_response, t.spare_connection, t.silent_controller)
    for step in (*schemas, *partial, *untrue, *[t.lost_acknowledgement] * ctx.long):
        ctx.results.run(f"console_claims/{step.__name__}", step, ctx.logs)
    browser.goto("about:blank")
    broker.stop()


def run(ctx):
    if ctx.upstream:
        return
    sys.path += map(str, ctx.deps.glob("venv/lib/python*/site-packages"))  # for fastavro
    with Registry() as registry, Browser(ctx.tmp / "chromium") as browser:
        browser.allow(ctx.tmp)
        standalone(ctx, browser, registry)
        t = Clustered(ctx, browser)
        ctx.results.run("console_claims/throttled", t.throttled, ctx.logs)
        t.lose_partition()
        for step in (t.more, t.linked, t.live):
            ctx.results.run(f"console_claims/{step.__name__}", step, ctx.logs)
