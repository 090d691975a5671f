// Counts the bytes that the last stable offset passes, so that a waiting read_committed fetch is read again only when it may have
// enough. The log knows no positions of offsets without reading, so a partition remembers a few while transactions hold records back.
// The shard's thread only.
#ifndef SLUICE_ENGINE_SHARD_FETCH_UNSTABLE_H
#define SLUICE_ENGINE_SHARD_FETCH_UNSTABLE_H

#include "engine/log/log.h"

struct unstable;

// The high watermark has passed `bytes` (1 to INT32_MAX) between `before` and `after`. Returns an upper bound of the bytes that the last
// stable offset has passed; 0 if it has not moved. *state begins as NULL, is NULL while all records are stable, and is freed with free.
int64_t unstable_advance(struct unstable **state, const struct log_ends *before, const struct log_ends *after,
                         int64_t bytes);

#endif
