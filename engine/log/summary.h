// A log's *summary* holds what startup needs to know of its closed segments, so that it does not read them after a crash:
// - Their total size. Startup compares it with the files, and so notices a missing segment (S17).
// - The *first dirty offset*, below which compaction has left no key with two records. It must never be too high, or an old value could
//   outlive its tombstone (S18).
//
// Each checkpoint, each truncation and each *fence* (a journal entry that precedes the removal or replacement of segments) carries a
// struct log_summary (journal/checkpoint.h). A *swap* replaces segments with their compacted or repaired version. The functions run on
// the log's reactor, and none suspends.
#ifndef SLUICE_ENGINE_LOG_SUMMARY_H
#define SLUICE_ENGINE_LOG_SUMMARY_H

#include "engine/log/journal/checkpoint.h"

struct log;
struct segment;

// A swap that is under way: a segment of `size` bytes is about to replace those with the offsets [base, next). Zeroed: there is none.
struct log_swap {
    int64_t base, next;
    uint32_t size;
};

// Notes that gaps in the offsets may be compaction's from now on. Compaction calls it before each swap, whose fence makes the note
// durable.
void log_note_compaction(struct log *l);
// Compaction calls it when all swaps for the offsets below `offset` are durable. `rewrites` is what log.rewrites was when the round
// chose its first dirty offset. Returns false if log.rewrites has changed since; the offset is then not raised.
bool log_raise_first_dirty(struct log *l, int64_t offset, uint64_t rewrites);
// Call it before records from `offset` on are replaced by others. The caller's fence or truncation entry makes the lower offset durable
// first.
void log_lower_first_dirty(struct log *l, int64_t offset);
// Returns the first dirty offset as it is stored, also in Kafka's cleaner-offset-checkpoint. It is at least 1 once the log was compacted,
// which records that fact. 1 is never too high, since only one record can lie below it.
int64_t log_first_dirty(const struct log *l);
// Sets the first dirty offset of a log that was just recovered from such a stored value.
void log_set_first_dirty(struct log *l, int64_t offset);
// The same for a value that may be of an earlier state of the log: it is used only if it lies in the closed segments.
void log_restore_first_dirty(struct log *l, int64_t offset);

// Returns whether a gap in the log waits for the repair, or for the metadata to say whether it is a loss or compaction's.
bool log_awaits_missing_records(const struct log *l);
// Returns the bytes that startup found missing in a log that was compacted, while they await the repair, or else 0. Only the log's size
// distinguishes such a loss from compaction, so these bytes are added to the size that is stored.
int64_t log_missing_bytes(const struct log *l);
// Call it when the repair has no more work in this log. Forgets the missing bytes, unless a gap still waits.
void log_note_repaired(struct log *l);
// Returns the summary of the log as it is, or as it will be when it starts at the offset `start` and ends in `active` (NULL: no segment).
struct log_summary log_summarize(const struct log *l, int64_t start, const struct segment *active);
// Adds a fence that only carries the summary. It does nothing if the journal has no room, or if the log is being truncated, moved or
// closed.
void log_journal_summary(struct log *l);
// At a start after a crash. Compares the recovered segments with the last summary, and takes the first dirty offset if they agree.
void log_apply_summary(struct log *l, const struct log_summary *s, int64_t start);

#endif
