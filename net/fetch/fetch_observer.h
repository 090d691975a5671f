// Lets the simulator check that no Fetch response is older than its request (docs/internals/fetch.md). Only with SLUICE_CANARIES.
#ifndef SLUICE_NET_FETCH_FETCH_OBSERVER_H
#define SLUICE_NET_FETCH_FETCH_OBSERVER_H

#include "engine/shard/shard.h"

enum fetch_moment { FETCH_BEGINS, FETCH_RESPONDS };
// The observer's notes on one part. They begin as zeros, and last as long as the request.
struct fetch_observed {
    int64_t high_watermark, last_stable;
    int32_t leader_epoch;
};
// Called on the network thread, for each shard of a request. `f` has all its partitions there, also those that tracking leaves out.
typedef void (*fetch_observer_fn)(struct reactor *shard, enum fetch_moment moment,
                                  const struct shard_fetch *f, struct fetch_observed *notes);
extern fetch_observer_fn fetch_observer; // NULL: none

#endif
