// What a start needs to know of a log's closed segments, so that it does not read them: their size, and how far they are compacted
// (rules S17 and S18). Each fence, truncation and checkpoint carries a log_summary (checkpoint.h). Nothing here suspends.
#ifndef SLUICE_ENGINE_LOG_SUMMARY_H
#define SLUICE_ENGINE_LOG_SUMMARY_H

#include "engine/log/journal/checkpoint.h"

struct log;
struct segment;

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
// The same for a value that may be of an earlier state of the log: it is used only if it lies in the closed segments.
void log_restore_first_dirty(struct log *l, int64_t offset);

// Whether a gap in it waits for the repair, or for the metadata to say whether it is a loss.
bool log_awaits_missing_records(const struct log *l);
// The bytes that a start found missing in a log that was compacted, while they await the repair; else 0. Only its size tells such a
// loss from compaction, so they are added to the size that is stored.
int64_t log_missing_bytes(const struct log *l);
// The repair has no more work in this log.
void log_note_repaired(struct log *l);
// Of the log as it is, or as it will be when it starts at `start` and ends in `active` (NULL: it has no segment).
struct log_summary log_summarize(const struct log *l, int64_t start, const struct segment *active);
// Adds a fence that only carries the summary, unless a checkpoint is due or the log is about to be truncated, moved or closed.
void log_journal_summary(struct log *l);
// At a start after a crash. Compares the recovered segments with the last summary, and takes the first dirty offset if they agree.
void log_apply_summary(struct log *l, const struct log_summary *s, int64_t start);

#endif
