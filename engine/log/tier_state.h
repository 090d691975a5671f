// Unlike an ordinary log, a tiered one stores its log start offset, which may be below its first local record
// (T5). The rest of the log goes by the local start, struct log.log_start. A log has this state for good once
// it was tiered.
#ifndef SLUICE_ENGINE_LOG_TIER_STATE_H
#define SLUICE_ENGINE_LOG_TIER_STATE_H

#include "engine/log/format/tier_file.h"

struct log;

struct tier_state {
    struct tier_file file;
    bool has_file;
    bool unknown;      // the start is inferred: file.log_start is a lower bound until the store says more
    uint32_t cuts;     // truncations so far: what was learned across one is void
    struct tier *work; // tier/tier.h
};

// Of any log: the first offset that clients see, and the first one that is served from the local disk.
int64_t log_start_offset(const struct log *l);
int64_t log_local_start(const struct log *l);
// Forgets the epochs below the log start.
void log_trim_epochs(struct log *l);

// For a log without the file. `unknown`: it may have had one.
void tier_state_create(struct log *l, bool unknown);
// Fiber, in recovery, of a log that has the file. 0, also if that is damaged; -errno.
int tier_state_load(struct log *l);
// At the end of recovery.
void tier_state_recovered(struct log *l);
// Fiber; holds life_lock. Makes `next` the state, durably. 0 or -errno, and then it is as it was, or the directory is offline.
int tier_state_write(struct log *l, struct tier_file next);

#endif
