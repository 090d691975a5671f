// Which replicas must remain when a slow or unreachable one leaves the ISR (docs/internals/slow-nodes.md). A leader decides by this
// rule, and the active controller predicts by it what leaders would do. Pure functions, for any thread.
#ifndef SLUICE_ENGINE_SHARD_REPLICATION_ISR_CENSUS_H
#define SLUICE_ENGINE_SHARD_REPLICATION_ISR_CENSUS_H

#include "engine/base/err.h"

#include <stdbool.h>
#include <stdint.h>

enum { CENSUS_COPIES = 2 }; // so many must remain, and sync if so many did

// Of a set of one partition's replicas; {0} is the empty one.
struct census {
    uint32_t replicas, syncing;
    uint64_t rack;
    bool two_racks;
};

// `rack`: shard_rack; 0: none. `syncs`: it acknowledges only what is on its disk.
static inline void census_add(struct census *c, uint64_t rack, bool syncs)
{
    c->replicas++;
    c->syncing += syncs;
    c->two_racks |= c->rack && rack && rack != c->rack;
    c->rack = rack ? rack : c->rack;
}

// The smallest ISR that a removal may leave. `assigned`: the partition's replicas, with its leader.
static inline uint32_t census_floor(uint32_t assigned, uint32_t min_in_sync)
{
    return SL_MAX(SL_MAX((uint32_t)CENSUS_COPIES, min_in_sync), assigned / 2 + 1);
}

// Whether `part`, a subset of `all`, may go on alone. `least`: census_floor.
static inline bool census_suffices(const struct census *part, const struct census *all, uint32_t least)
{
    return part->replicas >= least && part->two_racks == all->two_racks &&
           part->syncing >= SL_MIN(all->syncing, (uint32_t)CENSUS_COPIES);
}

#endif
