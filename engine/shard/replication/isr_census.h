// Decides whether enough replicas remain if a slow or unreachable one leaves the ISR (docs/internals/slow-nodes.md). A *census* is a
// summary of a set of replicas. The caller takes one of the whole ISR and one of those that would remain, and compares them with
// census_suffices.
//
// A leader decides by this rule, and the active controller uses it to predict what leaders would do. Pure functions, for any thread.
#ifndef SLUICE_ENGINE_SHARD_REPLICATION_ISR_CENSUS_H
#define SLUICE_ENGINE_SHARD_REPLICATION_ISR_CENSUS_H

#include "engine/base/err.h"

#include <stdbool.h>
#include <stdint.h>

// At least this many replicas must remain, and this many that sync to disk if the ISR had them.
enum { CENSUS_COPIES = 2 };

// A summary of some replicas of one partition; {0} is the empty set.
struct census {
    uint32_t replicas, syncing; // how many there are, and how many of them sync before they acknowledge
    uint64_t rack;              // the last rack that was added; 0: none
    bool two_racks;             // they are in at least two racks
};

// Adds a replica. `rack` is from shard_rack, or 0 for none. `syncs`: the replica acknowledges only what is on its disk.
static inline void census_add(struct census *c, uint64_t rack, bool syncs)
{
    c->replicas++;
    c->syncing += syncs;
    c->two_racks |= c->rack && rack && rack != c->rack;
    c->rack = rack ? rack : c->rack;
}

// Returns the smallest ISR that a removal may leave, which is at least a majority. `assigned` counts the partition's replicas, including
// the leader.
static inline uint32_t census_floor(uint32_t assigned, uint32_t min_in_sync)
{
    return SL_MAX(SL_MAX((uint32_t)CENSUS_COPIES, min_in_sync), assigned / 2 + 1);
}

// Returns whether `part`, a subset of `all`, may go on alone: it has `least` replicas (census_floor), and keeps two racks and two syncing
// replicas if `all` has them.
static inline bool census_suffices(const struct census *part, const struct census *all, uint32_t least)
{
    return part->replicas >= least && part->two_racks == all->two_racks &&
           part->syncing >= SL_MIN(all->syncing, (uint32_t)CENSUS_COPIES);
}

#endif
