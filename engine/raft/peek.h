// Lets startup look at the stored metadata log, before the quorum runs and delivers its committed records.
#ifndef SLUICE_ENGINE_RAFT_PEEK_H
#define SLUICE_ENGINE_RAFT_PEEK_H

#include "engine/raft/raft.h"

// Gets the value of one record. `p` is valid only during the call.
typedef void (*raft_peek_fn)(void *arg, const uint8_t *p, size_t n, bool in_snapshot);
// Fiber, between raft_open and raft_start. Calls `each` for the data records of the newest snapshot and of the log after it, including
// those that are not committed. raft_read is not affected. Returns 0 or -errno.
int raft_peek(struct raft *q, raft_peek_fn each, void *arg);

#endif
