// Most stories get an index cache of a few entries, and dense indexes, so that eviction meets truncation, compaction, moves
// and crashes.
#ifndef SLUICE_TESTS_SIM_INDEX_CACHE_H
#define SLUICE_TESTS_SIM_INDEX_CACHE_H

#include "engine/base/rand.h"

struct index_knobs {
    uint32_t cache_bytes; // of a shard; 0: without limit. A whole broker takes that of bounds.h
    uint32_t interval_bytes;
};

// It draws from a generator of its own.
static inline struct index_knobs index_knobs_of(uint64_t seed, uint32_t usual_interval)
{
    struct sl_rand g;
    sl_rand_seed(&g, seed * 67 + 11);
    if (sl_rand_chance(&g, 1, 3))
        return (struct index_knobs){.interval_bytes = usual_interval};
    uint32_t bytes = 64u << sl_rand_below(&g, 7);
    return (struct index_knobs){.cache_bytes = bytes, .interval_bytes = sl_rand_chance(&g, 1, 3) ? 64 : 512};
}

#endif
