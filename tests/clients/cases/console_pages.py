"""Every page of the console in Chromium, used as a person does, over names and values that try to be markup. With --long,
screenshots stay in BUILD/screenshots."""

import json
import re
import subprocess
import time
import urllib.parse

from cases.cli import Cli
from cases.console import token_of
from lib import batch, mirror, spec, wire
from lib.browser import Browser
from lib.by_hand import Transactions
from lib.console import Console, keep_up, served
from lib.registry import Registry, framed, have_decoder
from lib.results import check, same

MARKUP = "\"'><img src=x onerror=window.owned=1></script><b id=owned>"
GROUPS = [MARKUP, "javascript:window.owned=1", "../?name=a&code=b#c%", "__proto__", "gro\u202epu\x1b[2J", "long" * 200]
ORDERS = 300
LAST_TABLE = "[...document.querySelectorAll('table')].pop().innerText"
CUT_OFF = "[...document.querySelectorAll('.scroll')].filter(e => e.scrollWidth > e.clientWidth).map(e => e.innerText.slice(0, 80))"
CLIPPED_STAGES = "[...document.querySelectorAll('.stages + * td')].filter(e => e.scrollWidth > e.clientWidth).map(e => e.innerText)"


def fill(cli, broker):
    """Order n is one second younger than order n - 1, and lies in partition n mod 3."""
    cli.run("topic", "create", "orders", "-p", "3")
    cli.run("topic", "create", "odd", "constructor")
    first = int(time.time() - 3600) * 1000
    lines = [json.dumps({"partition": n % 3, "timestamp": first + 1000 * n, "key": f"order-{n}",
                         "value": json.dumps({"id": n, "item": "needle" if n % 100 == 7 else "hay"})}) for n in range(ORDERS)]  # fmt: skip
    cli.run("produce", "orders", "--jsonl", "-z", "lz4", data="\n".join(lines).encode())
    value = json.dumps({MARKUP: [MARKUP, {"large": 2**63 + 1}]}).encode()
    with wire.Connection(broker.host, broker.port, 60, MARKUP) as c:
        records = [(b"\xff\x00", bytes(range(256))), (None, None), (b"long", "€".encode() * 5000),
                   (MARKUP.encode(), value, [(MARKUP, MARKUP.encode())])]  # fmt: skip
        same(0, c.produce("odd", 0, batch.encode(records)).error, "error of Produce")
        for group in ("billing", *GROUPS):
            c.wait_for_coordinator(group)
            same([0] * 3, c.commit(group, "orders", 40, 3), "errors of a commit")
    with wire.Connection(broker.host, broker.port, 60, "lost-client") as c:
        for _ in range(3):
            c.metadata(["orders"])


class Tour:
    def __init__(self, ctx, browser, console, broker, registry):
        self.registry = registry
        self.ctx, self.b, self.console, self.broker = ctx, browser, console, broker
        self.cli = Cli(ctx, broker.bootstrap)
        self.visits = 0

    def open(self, page, **query):
        self.visits += 1
        # The previous page stays, and goes on refreshing, until the session has been read again.
        self.b.run("document.querySelector('main > header')?.setAttribute('data-previous', '')")
        self.b.goto(f"{self.console.url}#/{page}?{urllib.parse.urlencode({**query, 'visit': self.visits})}")
        loaded = "Boolean(document.querySelector('main[aria-busy=false] > header:not([data-previous])'))"
        self.b.wait(lambda: self.b.run(loaded), f"the page {page}")

    def look(self, name, *texts):
        self.b.sees(*texts)
        if self.ctx.long:
            self.b.screenshot(self.ctx.build / "screenshots" / f"{name}.png")
        check(not self.b.run("Boolean(window.owned || document.querySelector('main img, dialog img'))"), f"{name}: text became markup")
        check(self.b.run("document.documentElement.scrollWidth <= innerWidth"), f"{name} is wider than the window")
        same([], self.b.complaints, f"complaints of the browser at {name}")

    def keys(self, numbers):
        wanted = [f"order-{n}" for n in numbers]
        self.b.wait(lambda: self.b.column(3) == wanted, f"the keys {wanted}")

    def submit(self, verb):
        self.b.click(verb)
        self.b.wait(lambda: self.b.run("!document.querySelector('dialog')"), f"the end of the dialog after {verb}")

    def headroom(self):
        """Before anything is written, no limit can have been measured. An unknown share has no bar."""
        own, bars = self.console, "document.querySelectorAll('.share .bar').length"
        self.open("brokers")
        self.look("headroom-unknown", "\tunknown\tunknown", "Broker 1: A disk’s limit is unknown")
        same(1, self.b.run(bars), "bars")
        stated = self.ctx.broker({"sluice.disk.bytes.per.second": 125_000_000}, name="stated")
        try:
            with served(self.cli.program, stated.bootstrap) as self.console:
                self.open("brokers")
                self.b.wait(lambda: re.search(r"\d %\s+125 MB/s, stated", self.b.text()), "the share of a stated limit")
                self.look("headroom-stated")
                same((2, False), (self.b.run(bars), "unknown" in self.b.text()), "bars, and whether something is unknown")
                self.b.goto("about:blank")
        finally:
            self.console = own
            stated.stop()

    def empty(self):
        self.open("overview")
        self.look("empty", "Healthy.", "Start here", "Read only")
        fill(self.cli, self.broker)

    def pages(self):
        for page, *texts in (
            ("overview", "Healthy.", "orders", MARKUP, "Throughput, broker 1", "Connections to broker 1"),
            ("topics", "orders\t3\t1\t300", "constructor"),
            ("groups", MARKUP, "gro\\u202epu\\u001b[2J", "180", " min"),
            ("brokers", self.broker.bootstrap, "active controller", "No partition is being reassigned."),
            ("latency", "durable", "Produce\t"),
            ("storage", str(self.broker.data), "Checkpoints", "Scrubber"),
            ("clients", MARKUP, "lost-client\nmetadata only", "Records/batch"),
            ("mirrors", "No mirrors"),
            ("access", "Quotas"),
            ("enter", "sluice console link"),
        ):
            self.open(page)
            self.look(page, *texts)
        for tab, text in (("Partitions", "\t0\t100\t"), ("Groups", "billing"), ("Settings", "604800000 · 7 days")):
            self.open("topic", name="orders", tab=tab)
            self.look(f"topic-{tab.lower()}", text)
        self.open("broker", name="1")
        self.look("broker", "sluice.console.listener")
        self.b.screen(420, 900, "dark")
        self.open("overview")
        self.look("overview-narrow-dark")
        self.b.screen(1360, 900)

    def charts(self):
        """No description is clipped, and the series of a chart differ in more than colour."""

        def styles(selector, name, part=None):
            return self.b.run(f"[...document.querySelectorAll('{selector}')].map(e => getComputedStyle(e, {json.dumps(part)}).{name})")

        self.b.screen(1280, 900)
        try:
            self.open("latency")
            self.look("1280-latency", "replicated")
            same([], self.b.run(CLIPPED_STAGES), "clipped cells")
            for card, series, name in ((".plot:first-child", 3, "borderTopStyle"), (".card:nth-child(3)", 10, "backgroundImage")):
                same(series, len(set(styles(f".grid > {card} .legend", name, "::before"))), f"different {name}s in a legend")
            same(styles(".grid > :nth-child(3) .legend", "background", "::before"), styles(".grid > :nth-child(3) .bar span", "background"),
                 "the bar's patterns")  # fmt: skip
            self.open("overview")
            self.b.wait(lambda: len(set(styles(".plot:nth-child(3) .line", "strokeDasharray"))) == 2, "a solid and a dashed line")
        finally:
            self.b.screen(1360, 900)

    def narrow(self):
        """No column is off the screen, and a record's value has room."""
        pages = [("groups", {}, "billing"), ("topic", {"name": "orders"}, "order-299")]
        if self.ctx.long:
            pages += [(page, {}, "") for page in ("overview", "topics", "brokers", "latency", "storage", "clients", "access")]
            pages += [("topic", {"name": "orders", "tab": tab}, "") for tab in ("Partitions", "Settings")]
            pages += [("topic", {"name": "odd"}, "null")]
        try:
            for width in (900, 420):
                self.b.screen(width, 900)
                for page, query, text in [*pages, ("group", {"name": "billing"}, "orders")]:
                    self.open(page, **query)
                    self.look("-".join([str(width), page, *query.values()]), text)
                    same([], self.b.run(CUT_OFF), f"tables that are cut off on {page} at {width} px")
                    if page == "topic" and "tab" not in query:
                        check(self.b.run("document.querySelector('td.wide').clientWidth") >= 280, f"the value is narrow at {width} px")
        finally:
            self.b.screen(1360, 900)

    def clients(self):
        b, name = self.b, "\u202e" + MARKUP * 2
        self.cli.run("topic", "create", "flooded")
        b.screen(1280, 900)
        self.open("clients")
        with wire.Connection(self.broker.host, self.broker.port, 60, name) as c:
            software = (b"confluent-kafka-javascript", b"1.10.0-librdkafka-2.12.1-RC1")
            c.call(wire.API_VERSIONS, 3, b"\0" + b"".join(bytes([len(s) + 1]) + s for s in software) + b"\0")
            b.sees("\\u202e", "librdkafka")
            same([], b.run(CUT_OFF), "tables that are cut off at 1,280 px")
            check("sluice-console" not in b.run(LAST_TABLE), "the console lists its own connection")
            b.enter("Group by", "By client and topic")
            b.wait(lambda: c.produce("flooded", 0, batch.encode([b"x"])) and f"{MARKUP}\tANONYMOUS\tflooded" in b.text(), "its traffic")
        self.look("clients-traffic")
        same([], b.run(CUT_OFF), "tables that are cut off with traffic")
        b.run("document.querySelector('main [type=checkbox]').click()")
        b.sees("sluice-console\ninternal")
        b.screen(1360, 900)

    def editable(self):
        """Edit is offered only for keys that the broker takes while it runs."""
        self.open("broker", name="1")
        for key in ("listeners", "sasl.enabled.mechanisms", "ssl.keystore.location", "log.retention.ms"):
            self.b.enter("Filter", key)
            offered = dict(zip(self.b.column(0), self.b.column(3), strict=True))[key]
            same("Edit" if key == "log.retention.ms" else "", offered, f"the action for {key}")
        token, refused = token_of(self.broker), {}
        for resource in ({"resourceType": 4, "resourceName": "1"}, {"resourceType": 2, "resourceName": "orders"}):
            described = self.console.ask("call", api="DescribeConfigs", request={"resources": [resource | {"configurationKeys": None}]})
            for s in (s for s in described["answer"]["results"][0]["configs"] if not s["readOnly"] and s["value"]):
                request = {"validateOnly": True, "resources": [resource | {"configs": [{"name": s["name"], "value": s["value"]}]}]}
                refused[s["name"]] = self.console.ask("call", token, api="IncrementalAlterConfigs", request=request).get("why")
        check(len(refused) > 50, f"only {len(refused)} keys can be edited")
        same({}, {key: why for key, why in refused.items() if why}, "keys with Edit that the broker refuses")

    def quotas(self):
        b = self.b
        self.open("access")
        check("New quota" in b.text(), "quotas are read-only")
        b.click("New quota")
        b.enter("Client id", MARKUP)
        b.enter("producer_byte_rate", "-1")
        b.click("Save")
        self.look("quota-refused", "INVALID_REQUEST")
        b.enter("producer_byte_rate", "1000000")
        self.submit("Save")
        self.look("quotas", f"client-id {MARKUP}\tproducer_byte_rate=1000000")
        b.click("Edit")
        b.enter("producer_byte_rate", "")
        b.enter("request_percentage", "12.5")
        self.submit("Save")
        b.sees("\trequest_percentage=12.5\t")
        b.click("Remove")
        self.submit("Remove")
        b.wait(lambda: not self.cli.rows("quota", "list"), "the quota to be removed")

    def labels(self):
        self.cli.run("topic", "create", "numbers")
        with wire.Connection(self.broker.host, self.broker.port, 60) as c:
            c.wait_for_leaders("numbers", 1)
            keys = [(-2).to_bytes(4, "big", signed=True), (2**63 - 1).to_bytes(8, "big"), b"text"]
            same(0, c.produce("numbers", 0, batch.encode([(key, b"v") for key in keys])).error, "error of Produce")
        self.open("topic", name="numbers")
        self.look("integer-keys", "int32 -2", f"int64 {2**63 - 1}", "text")
        self.open("storage")
        self.look("storage", "Log size")

    def hostile(self):
        for name in GROUPS:
            self.open("groups")
            self.b.click(name.replace("\u202e", "\\u202e").replace("\x1b", "\\u001b"))
            self.look("group-hostile", "orders\t2\t40\t100\t60")
        self.open("topic", name=MARKUP)
        self.look("topic-missing", MARKUP, "The topic does not exist")
        self.open("topic", name="odd")
        self.look("records-hostile", MARKUP, "hex ff 00", "null", "€€€")
        self.b.run("document.querySelector('tbody button').click()")
        self.look("record", '"large": 9223372036854775809', f"{MARKUP}: {MARKUP}", "offset 3")
        foreign = "performance.getEntriesByType('resource').map(r => r.name).filter(name => !name.startsWith(location.origin))"
        same([], self.b.run(foreign), "what was loaded from elsewhere")

    def records(self):
        self.open("topic", name="orders")
        self.keys(range(299, 249, -1))
        self.look("records")
        for _ in range(5):
            self.b.click("More")
        self.keys(range(299, -1, -1))
        moment = self.b.column(0)[9]
        self.b.enter("Start position", "From a time")
        self.b.enter("Time or offset", moment[:19].replace(" ", "T"))
        self.keys(range(290, 300))
        self.b.enter("Start position", "From an offset")
        self.b.enter("Time or offset", "98")
        self.b.enter("Partition", "Partition 1")
        self.keys([295, 298])
        self.b.enter("Partition", "All partitions")
        self.b.enter("Search", "needle")
        self.b.enter("Start position", "Oldest first")
        self.keys([7, 107, 207])

    def copied(self, label, within="document"):
        self.b.run("navigator.clipboard.writeText('')")
        self.b.run(f"[...{within}.querySelectorAll('button')].findLast(e => e.textContent === '{label}').click()")
        return self.b.wait(lambda: self.b.run("navigator.clipboard.readText()"), f"the text of {label}")

    def follow(self, link):
        self.open("groups")
        self.b.goto(link)

    def exported(self, topic):
        file = self.ctx.tmp / f"{topic}.jsonl"
        self.b.click("Export")
        self.b.wait(lambda: file.exists() and file.stat().st_size, "the exported file")
        return [json.loads(line) for line in file.read_bytes().splitlines()]

    def search(self):
        b = self.b
        self.open("topic", name="orders")
        for search, condition, found in (('"ITEM":"Needle"', "", [207, 107, 7]), ("", "item != HAY and id > 7", [207, 107]),
                                         ("NEEDLE", 'key ~ "-10"', [107])):  # fmt: skip
            b.enter("Search", search)
            b.enter("Field filter", condition)
            b.click("Show")
            self.keys(found)
        self.follow(self.copied("Copy link"))
        self.keys([107])
        moment = self.cli.rows("consume", "orders", "--to", "end", "--grep", "order-296")[0]["timestamp"]
        self.open("topic", name="orders", partition=2, at=moment, **{"from": "time"})
        self.keys([296, 299])
        self.open("topic", name="odd", search=MARKUP.upper(), filter=f"[{json.dumps(MARKUP)}].large = {2**63 + 1}")
        self.follow(self.copied("Copy link"))
        self.look("search", "1 record · 4 searched")
        self.open("topic", name="odd", filter=f"a b {MARKUP}")
        self.look("filter-refused", "Filter: expected")

    def typed_early(self):
        """What is typed before the topic's description arrives stays."""
        b = self.b
        self.open("groups")
        b.run("""{
            const real = fetch, released = new Promise(resolve => window.release = () => (window.fetch = real, resolve()));
            window.fetch = (url, ...more) => /topic/.test(url) ? released.then(() => real(url, ...more)) : real(url, ...more);
        }""")
        try:
            b.goto(f"{self.console.url}#/topic?name=orders&partition=0")
            b.enter("Search", "needle")
        finally:
            b.run("release()")
        self.keys([207])

    def share(self):
        b, value = self.b, "document.querySelector('[aria-label=Value]')"
        self.open("topic", name="odd")
        rows = self.cli.rows("consume", "odd", "--to", "end", "--registry", self.registry.url)
        same(rows, self.exported("odd"), "the export beside sluice consume --json")
        self.submit("Close")
        written = rows[3]["value"]
        b.run("document.querySelector('tbody .opens').click()")
        b.sees("offset 3")
        self.follow(self.copied("Copy link"))
        b.sees("Partition 0, offset 3")
        same(json.loads(written), json.loads(b.run(f"{value}.querySelector('.tree').innerText")), "the JSON view")
        b.run(f"[...{value}.querySelectorAll('button')].find(e => e.textContent === 'Raw').click()")
        same([written] * 2, [b.run(f"{value}.querySelector('pre').textContent"), self.copied("Copy", value)], "the raw view and its copy")
        self.look("record-raw")
        self.open("topic", name="odd", record="0-4")
        self.look("record-missing", "No record at this offset")

    def export(self):
        """An export has no aborted record, and waits while an open transaction hides records."""
        self.cli.run("topic", "create", "paid")
        producer = Transactions(spec.Apis(self.ctx.deps / "jars"), self.broker, "payer", "paid")
        self.cli.run("produce", "paid", data=b"before\n")
        producer.write([b"aborted"])
        self.cli.run("produce", "paid", data=b"after\n")
        for query, listed in (({}, "3 records"), ({"committed": 1}, "1 record")):
            self.open("topic", name="paid", **query)
            self.b.sees(listed)
            self.b.click("Export")
            self.b.sees("an open transaction hides the records of partition 0 from offset 1")
        producer.end(False)
        file = self.ctx.tmp / "paid.jsonl"
        self.b.wait(lambda: file.exists() and file.stat().st_size, "the exported file")
        same(["before", "after"], [json.loads(line)["value"] for line in file.read_text().splitlines()], "the exported values")
        self.b.sees("Left out: 1 record")
        self.cli.run("topic", "delete", "paid", "--yes")

    def decoded(self):
        self.registry.not_found = MARKUP
        known = self.registry.add({"type": "map", "values": "string"})
        text = bytes([2 * len(MARKUP)]) + MARKUP.encode()
        self.cli.run("topic", "create", "avro")
        with wire.Connection(self.broker.host, self.broker.port, 60) as c:
            same(0, c.produce("avro", 0, batch.encode([(None, framed(n, b"\2" + 2 * text + b"\0")) for n in (known, 99)])).error, "Produce")
        self.open("topic", name="avro")
        self.look("decoded", "not decoded", json.dumps({MARKUP: MARKUP}, separators=",:"))
        same(self.cli.rows("consume", "avro", "--to", "end", "--registry", self.registry.url), self.exported("avro"), "the export")
        self.open("topic", name="avro", record="0-0")
        self.look("record-decoded", f"Avro, schema {known}", f"{json.dumps(MARKUP)}: ")
        self.open("topic", name="avro", record="0-1")
        self.look("record-not-decoded", f"Not decoded: schema registry: HTTP status 404 for schemas/ids/99: {MARKUP}", "00 00 00 00 63")

    def internal(self):
        self.open("topic", name="__consumer_offsets", filter=f"key.data.group = {json.dumps(MARKUP)}")
        self.look("internal", "3 records", '"name":"OffsetCommitKey"', '"offset":40')
        same([], self.b.run("[...document.querySelectorAll('header button')].map(e => e.textContent)"), "actions on an internal topic")

    def tail(self):
        """It goes on over a restart, and shows each record once."""
        self.open("topic", name="constructor")
        self.b.click("Live")
        self.b.sees("Following")
        self.cli.run("produce", "constructor", "-K:", data=b"order-1:before\n")
        self.keys([1])
        self.broker.stop()
        self.look("away", "does not respond")
        self.broker.start()
        keep_up(self.broker)
        self.cli.run("produce", "constructor", "-K:", data=b"order-2:after\n")
        self.keys([2, 1])

    def changes(self):
        b, cli = self.b, self.cli
        b.goto(cli.text("console", "link", self.broker.data / "sluice.token", "--url", self.console.url).strip())
        b.sees("Signed in")
        check("code" not in b.run("location.href"), "the link's code stays in the address")
        self.open("topics")
        b.click("New topic")
        b.enter("Name", MARKUP)
        b.click("Create")
        self.look("create-refused", "INVALID_TOPIC")
        b.enter("Name", "made")
        self.submit("Create")
        b.click("Write a record")
        b.enter("Value", "by hand")
        b.enter("Headers", "h=1")
        self.submit("Write")
        same("by hand h=1\n", cli.text("consume", "made", "--to", "end", "-f", "%v %h\\n"), "the record")
        b.click("Add partitions")
        self.submit("Add")
        self.open("topic", name="made", tab="Settings")
        b.enter("Filter", "segment.ms")
        b.click("Edit")
        b.enter("Value", "2h")
        self.submit("Save")
        b.sees("7200000 · 2 h\tthis topic", "2 of 2")
        b.click("Empty")
        b.enter("Type made", "made")
        self.submit("Empty")
        same("", cli.text("consume", "made", "--to", "end"), "records of a topic that was emptied")
        b.click("Delete")
        b.sees("find ./made-[0-9]*-delete -prune ! -name 'made-*-*.*' -exec mv -t rescue")
        b.enter("Type made", "another")
        b.click("Delete")
        self.look("delete", "Type made first")
        b.enter("Type made", "made")
        self.submit("Delete")
        check("made" not in cli.text("topic", "list"), "the topic is still there")

    def plain_text(self):
        self.cli.run("topic", "create", "encoded")
        self.cli.run("produce", "encoded", "--whole", data=framed(7, b"\2"))
        self.open("topic", name="encoded")
        self.b.click("Write a record")
        self.b.enter("Value", '{"id":1}')
        self.b.click("Write")
        self.look("write-plain", "encoded with a schema", "The record was not written.")
        same(1, len(self.cli.rows("consume", "encoded", "--to", "end")), "records before the confirmation")
        self.b.run("document.querySelector('dialog .stack input').click()")
        self.submit("Write")
        same(2, len(self.cli.rows("consume", "encoded", "--to", "end")), "records after it")

    def schemas(self):
        """Two versions and their difference, a third that is checked and saved, and a record written with it."""
        subject, fields = "points-value", [{"name": "x", "type": "long", "default": 2**63 - 1}]
        self.registry.add("{}", MARKUP, schemaType="JSON")
        for more in ([], [{"name": "label", "type": "string", "default": MARKUP}]):
            self.registry.add({"type": "record", "name": "Point", "fields": fields + more}, subject)
        self.open("schemas")
        self.look("schemas", f"{subject}\tpoints", MARKUP)
        self.b.click(subject)
        self.look("schema", "BACKWARD", '"name": "label"', str(2**63 - 1))
        self.b.enter("Compare with", "Version 1")
        self.look("schema-difference", "From version 1 to 2: 5 lines added, 0 removed.", '+       "name": "label",')
        self.b.click("New version")
        self.b.enter("Schema", third := json.dumps({"type": "record", "name": "Point", "fields": [{"name": "y", "type": "int"}]}))
        self.registry.objections = [f"y has no default {MARKUP}"]
        self.b.click("Save")
        self.look("schema-refused", "Not compatible.", *self.registry.objections, "The schema was not saved.")
        self.registry.objections = []
        self.b.click("Check")
        self.b.sees("Compatible.")
        check(self.registry.schemas[-1]["schema"] != third, "a check has saved the schema")
        self.submit("Save")
        self.look("schema-saved", '"name": "y"')
        self.cli.run("topic", "create", "points")
        self.open("topic", name="points")
        self.b.click("Write a record")
        self.b.enter("Value", '{"y":"1"}')
        self.b.click("Write")
        self.look("write-misfit", f"version 3 of {subject} (AVRO)", "field y: must be an integer")
        self.b.enter("Value", '{"y":1}')
        self.submit("Write")
        same(framed(len(self.registry.schemas), b"\2") + b"\n", self.cli.run("consume", "points", "--to", "end")[0], "the record")

    def groups(self):
        self.open("group", name="billing")
        self.b.click("Reset offsets")
        self.b.enter("Reset to", "An offset")
        self.b.enter("Time or offset", "1767225600000")
        self.b.click("Preview")
        self.look("move-beyond", "is beyond the end of every partition")
        self.b.enter("Reset to", "The start")
        self.b.click("Preview")
        self.look("move", "120 records will be read again, and 0 skipped")
        self.submit("Reset")
        same(ORDERS, self.cli.rows("group", "lag", "billing")[0]["lag"], "lag after the move")
        self.b.click("Edit")
        self.b.enter("Time or offset", "7")
        self.b.click("Preview")
        self.look("move-one", "0 records will be read again, and 7 skipped")
        self.submit("Reset")
        same([7, 0, 0], [r["committed"] for r in self.cli.rows("group", "describe", "billing")], "offsets after one was edited")
        command = [self.cli.program, "consume", "orders", "-g", "billing"]
        with subprocess.Popen(command, env=self.cli.env, stdout=subprocess.DEVNULL) as member:
            try:
                self.look("group", "Stable", "orders: 0, 1, 2")
            finally:
                member.terminate()
        self.open("group", name=MARKUP)
        self.b.click("Delete")
        self.b.enter("Type delete", "delete")
        self.submit("Delete")
        check("onerror" not in self.cli.text("group", "list"), "the group is still there")
        self.b.click("Sign out")
        self.b.sees("Read only")

    def mirrors(self):
        """A copier with a topic that is copied, one that is held back by --rate, and one whose name is taken."""
        source = self.ctx.broker(mirror.BROKER, "source")
        slow = "slow-" + "x" * 100
        for topic in ("payments", "orders", slow):
            mirror.create(source, topic)
        mirror.send(source, "payments", [b"paid"] * 7)
        with mirror.Mirror(self.ctx, source, self.broker, {"mirror.name": "old-kafka"}) as m:
            m.start()
            m.until_copied({"payments": 1})
            self.open("mirrors")
            self.look("mirrors", f"old-kafka, from {source.bootstrap}", "payments\tcopying\t0\t0 s", "stopped\t–\t–\tname_taken")
            self.b.sees(m.status("orders")["message"])
            m.promote("payments")
            m.stop()
            for _ in range(3):
                mirror.send(source, slow, [b"x" * 1000] * 900)
            m.start("--rate", "100")
            m.until(lambda: (lag := m.status(slow)["lag"]) and self.b.column(2)[-1] == f"{lag:,}" and self.b.column(3)[-1] != "0 s", "lag")
            self.look("mirrors-behind", "payments\tpromoted", "1 of 3")
            try:
                for width in (900, 420):
                    self.b.screen(width, 900)
                    self.look(f"{width}-mirrors", "name_taken")
                    same([], self.b.run(CUT_OFF), f"tables that are cut off at {width} px")
            finally:
                self.b.screen(1360, 900)
            self.open("overview")
            self.look("overview-mirror", "Mirror old-kafka needs attention.")
        self.mirror_reports()
        source.stop()

    def mirror_reports(self):
        """Whoever may write to the state topic chooses the text of a report."""
        report = {"source": MARKUP, "interval": 3_600_000, "groups": 0, "source_up": False, "target_up": True, "error": f"why: {MARKUP}"}
        report |= {"records": 0, "bytes": 0, "time": int(time.time() * 1000)}
        mirror.send(self.broker, "_sluice_mirror", [(b"mirror/odd", json.dumps(report).encode())])
        self.open("mirrors")
        self.look("mirrors-unreachable", f"odd, from {MARKUP}", "The source does not respond.", f"why: {MARKUP}")
        mirror.send(self.broker, "_sluice_mirror", [(b"mirror/old-kafka", json.dumps(report | {"time": 1}).encode())])
        self.look("mirrors-stopped", "The copier is not running.", "not_running")


def run(ctx):
    if ctx.upstream:
        return
    console = Console()
    decodes = have_decoder(ctx, "console_pages/decoded")
    with Registry() as registry, Browser(ctx.tmp / "chromium") as browser:
        broker = ctx.broker({"sluice.console.listener": console.address, "group.initial.rebalance.delay.ms": "0",
                             "offsets.topic.num.partitions": "2", "sluice.console.schema.registry.url": registry.url})  # fmt: skip
        keep_up(broker)
        browser.allow(ctx.tmp)
        t = Tour(ctx, browser, console, broker, registry)
        reading = (t.records, t.search, t.typed_early, t.share, t.export, *[t.decoded] * decodes, t.internal, t.tail, t.clients, t.editable)
        changing = (t.changes, t.quotas, t.plain_text, *[t.schemas] * decodes, t.groups, t.mirrors)
        for step in (t.headroom, t.empty, t.pages, t.charts, *[t.narrow] * ctx.long, t.labels, t.hostile, *reading, *changing):
            ctx.results.run(f"console_pages/{step.__name__}", step, ctx.logs)
        broker.stop()
