// This file chooses where a recovered log starts. Five places store a start:
//
//   the journal                   local start   after a crash
//   log-start-offset-checkpoint   local start   after a clean shutdown, or Kafka
//   sluice.sizes                  log start     after a move by hand, which leaves those two behind
//   sluice.tier                   log start     if the log is or was tiered
//   remote footers and marks      log start     if the start is inferred; startup does not wait for them
//
// The local start is the highest of the first three and the first segment. It is the log start too, unless sluice.tier says that
// records are remote. A start that only the first segment suggests is *inferred*: the store may have earlier records, so a tiered log
// reports the last recorded start, or 0, until the store, its leader or DeleteRecords says more (T5). The journal and the
// checkpoint file get such a start like any other, so TIER_STARTS_FILE lists it first, in the format of an offset checkpoint. A row
// counts only while it is the log's local start.
//
// On the log's reactor.
#ifndef SLUICE_ENGINE_LOG_RECOVER_LOG_START_H
#define SLUICE_ENGINE_LOG_RECOVER_LOG_START_H

#include "engine/base/file_names.h"
#include "engine/log/recover/points.h"

// Fiber, after recovery and before a shard owns the log. Removes the segments below the start. 0 or -errno.
int log_choose_start(struct log *l, const struct start_points *p);
// Whether the start needs the store's confirmation, if the topic is tiered.
bool log_start_is_inferred(const struct log *l);
// Fiber. Sets or clears the log's row for TIER_STARTS_FILE.
void log_note_inferred_start(struct points *inferred, const struct log *l);
// The log start of an inferred log. `remote`: the store's, by a footer and the marks; INT64_MAX if it has no earlier records.
int64_t log_choose_remote_start(const struct log *l, int64_t remote);

#endif
