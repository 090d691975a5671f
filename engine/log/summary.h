// What a start needs to know of a log's closed segments, so that it does not read them: their size, and how far they are compacted
// (rules S17 and S18). Each fence, truncation and checkpoint carries a log_summary (checkpoint.h). Nothing here suspends.
#ifndef SLUICE_ENGINE_LOG_SUMMARY_H
#define SLUICE_ENGINE_LOG_SUMMARY_H

#include "engine/log/journal/checkpoint.h"

struct log;

// A segment of `size` bytes that is about to replace those in [base, next). Zeroed: there is none.
struct log_swap {
    int64_t base, next;
    uint32_t size;
};

// Compaction calls it before each swap, whose fence makes that durable. From now on gaps in the offsets may be compaction's.
void log_note_compaction(struct log *l);
// Compaction calls it when all swaps for the offsets below `offset` are durable. `rewrites` is what log.rewrites was when the round
// chose its first dirty offset. False: that has changed, so the round counts for nothing.
bool log_raise_first_dirty(struct log *l, int64_t offset, uint64_t rewrites);
// Records from `offset` on are about to be replaced by others. The caller's fence or truncation entry makes that durable first.
void log_lower_first_dirty(struct log *l, int64_t offset);
// The first dirty offset as it is stored, also in Kafka's cleaner-offset-checkpoint. It is 1 at least once the log was compacted,
// which is never too high: no record lies before the first.
int64_t log_first_dirty(const struct log *l);
// Gives a log that was just recovered that stored value.
void log_set_first_dirty(struct log *l, int64_t offset);

#endif
