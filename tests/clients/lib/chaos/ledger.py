"""What was sent and what was promised, and the comparison of a log with that. Nothing here talks to a broker.

A log is a list of Entry, as a read_committed consumer gets it. Every record has a number, which grows in the order of sending.
"""

import collections
import itertools
import random
import struct
import zlib

Sent = collections.namedtuple("Sent", "number key tombstone transaction")
Entry = collections.namedtuple("Entry", "offset key number")  # number: None for a tombstone, CORRUPT for other bytes than were sent
CORRUPT, NO_OFFSET = -1, -1
COMMITTED, ABORTED, UNKNOWN = "committed", "aborted", "unknown"
NOISE = random.Random(0).randbytes(1 << 20)


def value_of(number, size):
    start = number * 131 % 700_000
    body = struct.pack(">q", number) + NOISE[start : start + size]
    return struct.pack(">I", zlib.crc32(body)) + body


def number_of(value):
    if value is None:
        return None
    sound = len(value) >= 12 and struct.unpack_from(">I", value)[0] == zlib.crc32(value[4:])
    return struct.unpack_from(">q", value, 4)[0] if sound else CORRUPT


def is_compacted(topic):
    return topic.endswith("keys")


class Ledger:
    """The dictionaries are by (topic, partition). Client threads add to them while the test reads."""

    def __init__(self):
        self.numbers = itertools.count(1)
        self.sent = collections.defaultdict(list)
        self.acked = collections.defaultdict(dict)  # number: offset, or NO_OFFSET
        self.counted = {}  # what librdkafka would report for the next record of a batch without an offset
        self.deleted_below = collections.Counter()
        self.seen = collections.defaultdict(dict)  # by the consumer group; offset: number
        self.committed = {}  # the group's offsets
        self.outcomes = {}  # by transaction

    def reported_offset(self, part, offset):
        """Takes a partition's delivery reports in order. Of a batch that was acknowledged without an offset, librdkafka numbers the
        records from -1 on, and Python shows -1 as None."""
        offset = -1 if offset is None else offset
        if offset == -1 or offset == self.counted.get(part):
            self.counted[part] = offset + 1
            return NO_OFFSET
        self.counted.pop(part, None)
        return offset

    def forget(self, topic):
        for book in (self.sent, self.acked, self.counted, self.deleted_below):
            for part in [part for part in list(book) if part[0] == topic]:
                del book[part]

    def is_visible(self, sent):
        return sent.transaction is None or self.outcomes[sent.transaction] == COMMITTED

    def settle(self, part, log):
        """Every transaction writes to this partition, so its log shows how those ended whose commit got no response."""
        there = {entry.number for entry in log}
        for sent in self.sent[part]:
            if self.outcomes[sent.transaction] == UNKNOWN:
                self.outcomes[sent.transaction] = COMMITTED if sent.number in there else ABORTED

    def violations(self, part, log):
        """Each begins with its kind and a colon."""
        yield from self._of_entries(part, log)
        there = {entry.number for entry in log}
        yield from (self._of_keys if is_compacted(part[0]) else self._of_absent)(part, log, there)

    def _of_entries(self, part, log):
        by_number, acked, before, previous = {s.number: s for s in self.sent[part]}, self.acked[part], set(), 0
        for offset, _, number in log:
            if number is None:
                continue
            if number not in by_number:
                yield f"{'corrupt' if number == CORRUPT else 'foreign'}: offset {offset}"
                continue
            if number in before:
                yield f"duplicated: record {number} at {offset}, acknowledged at {acked.get(number)}"
            elif acked.get(number, NO_OFFSET) not in (offset, NO_OFFSET):
                yield f"moved: record {number} at {offset}, acknowledged at {acked[number]}"
            if number < previous:
                yield f"reordered: record {number} at {offset}, after record {previous}"
            if not self.is_visible(by_number[number]):
                yield f"aborted: offset {offset} is visible, of transaction {by_number[number].transaction}"
            before.add(number)
            previous = number

    def _of_keys(self, part, log, there):
        acked, found = self.acked[part], {entry.key: entry.number for entry in log}
        written = [s for s in self.sent[part] if self.is_visible(s) and (s.number in acked or s.number in there)]
        wanted = {s.key: None if s.tombstone else s.number for s in written}
        for key in sorted(found.keys() | wanted.keys()):
            if found.get(key) != wanted.get(key):
                kind = "lost" if wanted.get(key) else "undeleted"
                yield f"{kind}: key {key} has the record of offset {acked.get(found.get(key))}, not {acked.get(wanted.get(key))}"

    def _of_absent(self, part, log, there):
        acked, first = self.acked[part], min(there, default=0)

        def is_due(number):
            return number > first if acked[number] == NO_OFFSET else acked[number] >= self.deleted_below[part]

        absent = [s.number for s in self.sent[part] if s.number in acked and s.number not in there and self.is_visible(s)]
        if lost := [acked[number] for number in absent if is_due(number)]:
            yield f"lost: {len(lost)} records at {lost[0]} to {lost[-1]}; only those below {self.deleted_below[part]} were deleted"

    def violations_of_group(self, part, start, log):
        """What the group has read must be the log, which now begins at `start`."""
        final, seen = {entry.offset: entry.number for entry in log}, self.seen[part]
        hidden = {s.number for s in self.sent[part] if not self.is_visible(s)}
        for offset, number in seen.items():
            if number in hidden:
                yield f"aborted: the group got offset {offset}"
            elif offset >= start and final.get(offset) != number:
                yield f"changed: at {offset} the group got record {number}, and the log has {final.get(offset)}"
        last = max(seen, default=-1)
        if skipped := [offset for offset in final if offset < last and offset not in seen]:
            yield f"skipped: the group never got {len(skipped)} records from {skipped[0]} on"


def planted_violations():
    """Of each kind of violation, the kinds that are reported for a small history that has it. "none" has none."""
    ledger, part, keyed = Ledger(), ("t", 0), ("keys", 0)
    ledger.outcomes = {1: ABORTED}
    ledger.sent[part] = [Sent(1, None, False, None), Sent(2, None, False, None), Sent(3, None, False, 1)]
    ledger.sent[keyed] = [Sent(4, b"k", False, None), Sent(5, b"k", True, None)]
    ledger.acked |= {part: {1: 0, 2: 1, 3: 2}, keyed: {4: 0, 5: 1}}
    one, two = Entry(0, None, 1), Entry(1, None, 2)
    logs = {
        "none": [one, two],
        "lost": [one],
        "duplicated": [one, two, Entry(3, None, 2)],
        "moved": [one, Entry(3, None, 2)],
        "reordered": [two, one],
        "aborted": [one, two, Entry(2, None, 3)],
        "foreign": [one, two, Entry(3, None, 4)],
        "corrupt": [one, two, Entry(3, None, number_of(value_of(1, 9)[:-1]))],
    }
    found = {kind: list(ledger.violations(part, log)) for kind, log in logs.items()}
    found["undeleted"] = list(ledger.violations(keyed, [Entry(0, b"k", 4)]))
    for kind, ledger.seen[part] in (("changed", {0: 2}), ("skipped", {1: 2})):
        found[kind] = list(ledger.violations_of_group(part, 0, [one, two]))
    return {kind: [text.split(":")[0] for text in texts] or ["none"] for kind, texts in found.items()}
