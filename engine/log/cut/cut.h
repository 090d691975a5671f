// Truncation, "cut" in the names, removes the end of a follower's log that its leader does not have, or empties the log. The same file
// positions get other bytes afterwards, so nothing may remember the old ones, even after a crash (S14). The steps:
//
//   1. Wait until no work on the log is under way. Write all of it to the segments, and sync them.
//   2. Work out the result beside the log, which is not changed yet: last segment, indexes, producers, leader epochs.
//   3. Write that state as one journal entry (JE_CUT), in the form that a checkpoint uses. Once the entry is durable, recovery takes it
//      in place of the checkpoint and of every earlier entry of the log.
//   4. Change the log in memory. The last segment gets a new struct, which knows nothing of what was written, synced or cached.
//   5. Remove and shorten the files, durably. Recovery after a crash does the same.
//
// No checkpoint visits the log from step 3 to 5. One that has visited it before frees no journal file as new as that of the entry.
#ifndef SLUICE_ENGINE_LOG_CUT_CUT_H
#define SLUICE_ENGINE_LOG_CUT_CUT_H

#include "engine/log/log.h"

// The three truncations run in fibers of the log's shard; a standalone broker calls only log_begin_after. The caller holds
// LOG_OP_TRUNCATE (exclusive.h), and ensures that no append, read or change of the log start is under way or begins meanwhile. They
// return 0; -EAGAIN if the journal has no room now; -ECANCELED if the shard stops; or another -errno. After an error the log is as it
// was, or its directory is offline.

// Removes every batch that has a record at `offset` or above. If that leaves nothing above the log start, the log begins anew at the
// lower of `offset` and the log start. A tiered log keeps its remote records if `offset` is its first local offset. Below that it begins
// anew at 0, and learns its start from the leader (T5).
int log_cut(struct log *l, int64_t offset);
// Removes everything: the log starts and ends at `offset` (0 or more), and knows no producer and no epoch.
int log_begin_anew(struct log *l, int64_t offset);

// The state of a log whose records [log_start, end) are all in the remote store: its leader epochs, and its producers at `end`.
struct log_history {
    int64_t log_start, end;
    struct epoch_cache epochs;
    struct producer_state producers;
};
// As log_begin_anew at h->end, for a tiered log, but the log takes its start, epochs and producers from `h`. So it recognizes resent
// batches if it leads later (T10). The caller still destroys the members of `h`.
int log_begin_after(struct log *l, struct log_history *h);

// Fiber; holds life_lock. Rebuilds the producer snapshot at the offset `base`, where a closed and synced segment ends, unless a sound
// snapshot is there. 0 or -errno.
int log_ensure_snapshot(struct log *l, int64_t base);

#endif
