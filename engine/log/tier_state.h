// The start offset of a log with tiered storage. Such a log has two: the *log start* that clients see, and the *local start*, from which
// records are on this disk (struct log.log_start, which the rest of the log code uses). The records between them are only in the remote
// store. The local segments do not show the log start, so it is stored in the partition's file sluice.tier (T5).
//
// A log keeps this state for good once it was tiered. The functions run on the log's reactor.
#ifndef SLUICE_ENGINE_LOG_TIER_STATE_H
#define SLUICE_ENGINE_LOG_TIER_STATE_H

#include "engine/log/format/tier_file.h"

struct log;

struct tier_state {
    struct tier_file file; // the contents of sluice.tier
    bool has_file;         // a sound file exists, so a write can overwrite just one of its two slots
    bool unknown;  // the log start is not known: file.log_start is a lower bound until the store says more
    uint32_t cuts; // counts truncations, so that work which spans one can discard its result
    struct tier *work; // the state of uploads and remote reads (tier/tier.h)
};

// For any log, tiered or not: these two return the log start and the local start.
int64_t log_start_offset(const struct log *l);
int64_t log_local_start(const struct log *l);
// Forgets the epochs below the log start.
void log_trim_epochs(struct log *l);

// Gives the state to a log without the file. `unknown` means that the log may have had the file, and so may have remote records.
void tier_state_create(struct log *l, bool unknown);
// Fiber, in recovery of a log that has the file. Returns 0 or -errno. A damaged file is no error: it leaves the log start unknown.
int tier_state_load(struct log *l);
// Call it at the end of recovery. Lowers a log start that lies beyond the log's end.
void tier_state_recovered(struct log *l);
// Fiber; holds life_lock. Makes `next` the state, durably. Returns 0 or -errno. After an error the state is as it was, or the directory
// is offline.
int tier_state_write(struct log *l, struct tier_file next);

#endif
