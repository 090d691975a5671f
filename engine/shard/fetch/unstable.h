// Counts the bytes that the last stable offset passes, so that a waiting read_committed fetch is read again only when it may have
// enough. The log cannot find an offset's byte position without reading. So while open transactions hold records back, a partition
// remembers the sizes of a few ranges of offsets in a `struct unstable`. For the shard's thread only.
#ifndef SLUICE_ENGINE_SHARD_FETCH_UNSTABLE_H
#define SLUICE_ENGINE_SHARD_FETCH_UNSTABLE_H

#include "engine/log/log.h"

struct unstable;

// Call it when the high watermark has passed `bytes` (1 to INT32_MAX) between `before` and `after`. Returns an upper bound of the bytes
// that the last stable offset has passed; 0 if it has not moved. *state begins as NULL, and is NULL while all records are stable. Its
// owner releases it with free().
int64_t unstable_advance(struct unstable **state, const struct log_ends *before, const struct log_ends *after,
                         int64_t bytes);

#endif
