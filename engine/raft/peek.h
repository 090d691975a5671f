// A look at the stored metadata log during startup, before it has a reader.
#ifndef SLUICE_ENGINE_RAFT_PEEK_H
#define SLUICE_ENGINE_RAFT_PEEK_H

#include "engine/raft/raft.h"

// `p` is valid during the call.
typedef void (*raft_peek_fn)(void *arg, const uint8_t *p, size_t n, bool in_snapshot);
// Fiber, between raft_open and raft_start. Gives the data records of the newest snapshot and of the log after it, also those that are
// not committed. raft_read is not affected. 0 or -errno.
int raft_peek(struct raft *q, raft_peek_fn each, void *arg);

#endif
