// The ledger sets the records that were acknowledged against those that the log holds afterwards. A record is known by its partition and
// its stamp's producer and sequence (prep.h), because offsets are used again after a truncation. It takes two bits for each record.
//
// Pure. During the load each producer's entries belong to its thread, and afterwards all to one. Times and windows are those of timeline.h.
#ifndef SLUICE_BENCH_LOAD_AT_LEDGER_H
#define SLUICE_BENCH_LOAD_AT_LEDGER_H

#include "bench/load/at/timeline.h"

struct ledger_config {
    const struct timeline_starts *starts;
    uint64_t margin;
    uint64_t first_sequence; // of every producer in every partition; records of other runs are far from it
    uint32_t producers, parts;
};

struct ledger;
struct ledger *ledger_new(const struct ledger_config *config);
void ledger_free(struct ledger *l);

struct ledger_batch {
    uint32_t producer, part, records;
    uint64_t sequence; // of its first record
    int64_t offset;    // below 0: not known
};
void ledger_acknowledged(struct ledger *l, const struct ledger_batch *batch, uint64_t now);

// The lowest offset that a partition has acknowledged, or INT64_MAX.
int64_t ledger_lowest_offset(const struct ledger *l, uint32_t part);
// The next record of a partition's log. The stamp may be anybody's.
void ledger_stored(struct ledger *l, uint32_t part, uint32_t producer, uint64_t sequence, uint64_t due);
// Retention or compaction may have removed records at this place of the log. Those before it that are missing are not known to be lost.
void ledger_expired(struct ledger *l, uint32_t part);

// By window. The log does not say when a record vanished, so a gap belongs to the window in which it ends.
struct ledger_balance {
    uint64_t lost[TIMELINE_COMMANDS_MAX + 1], twice[TIMELINE_COMMANDS_MAX + 1];
    uint64_t expired;
    uint32_t expired_window; // the last one with such records
};
struct ledger_balance ledger_balance(const struct ledger *l);

#endif
