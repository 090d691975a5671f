// Chooses the start offset of a log after recovery. A tiered log has two: the *log start* that clients see, and the *local start*, from
// which its records are on this disk. In any other log they are equal. Five places store a start:
//
//   Place                         Stores        Counts
//   the journal                   local start   after a crash
//   log-start-offset-checkpoint   local start   after a clean shutdown, or after Kafka
//   sluice.sizes                  log start     after a move of the partition by hand, which leaves the first two behind
//   sluice.tier                   log start     if the log is or was tiered
//   the remote store              log start     if the start is inferred; startup does not wait for the store
//
// The local start is the highest of the first three and the first segment's base offset. It is the log start too, unless sluice.tier says
// that records are remote.
//
// A start that only the first segment suggests is *inferred*. The store may have earlier records, which would be deleted if that offset
// became the log start (T5). So a tiered log reports the last recorded start, or 0, until the store, its leader or DeleteRecords says
// more. The journal and the checkpoint file record an inferred start like any other, so TIER_STARTS_FILE lists it first, in the format of
// an offset checkpoint. A row of that file counts only while its offset is the log's local start.
//
// The functions run on the log's reactor.
#ifndef SLUICE_ENGINE_LOG_RECOVER_LOG_START_H
#define SLUICE_ENGINE_LOG_RECOVER_LOG_START_H

#include "engine/base/file_names.h"
#include "engine/log/recover/points.h"

// Fiber, after recovery and before a shard owns the log. Sets the log's start, and removes the segments below it. 0 or -errno.
int log_choose_start(struct log *l, const struct start_points *p);
// Whether the start needs the store's confirmation, if the topic is tiered.
bool log_start_is_inferred(const struct log *l);
// Fiber. Sets or clears the log's row for TIER_STARTS_FILE.
void log_note_inferred_start(struct points *inferred, const struct log *l);
// Returns the log start of a log whose start was inferred. `remote` is the start according to the store: to an object's footer, and to
// the marks that record deletions there. It is INT64_MAX if the store has no earlier records.
int64_t log_choose_remote_start(const struct log *l, int64_t remote);

#endif
