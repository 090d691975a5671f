// This header has the memory limits of groups and of transactional ids, and the coordinators' gauges.
//
// The limits are the broker's, because the partitions of the coordinators' topics are spread unevenly over its reactors. Once a
// turn each reactor adds its changes to struct coord_totals and learns what the others hold, so the broker can pass a limit by
// what one turn adds.
//
// By default transactional ids may have a third of memory_plan.coordinators, and groups all that the ids do not use: ids can be
// evicted, offsets cannot. Beyond that both borrow from engine/base/state_budget.h. The coordinator's reactor only.
#ifndef SLUICE_ENGINE_COORD_RUNTIME_LIMITS_H
#define SLUICE_ENGINE_COORD_RUNTIME_LIMITS_H

#include "engine/coord/groups/group.h"
#include "engine/coord/txn/txns.h"

struct coord_limits {
    struct coord_totals *totals;
    struct groups_env *groups;
    struct txns_env *txns;
    struct crt *rt;
    size_t group_batch_limit; // of __consumer_offsets, for its gauge; 0: there is no such topic yet
    // The rest is private.
    struct coord_totals own; // this reactor's part of `totals`
    uint64_t groups_max;     // before the ids' use is taken off
    uint64_t groups_least;   // after it
    size_t largest_before;   // coord_writes.largest of the last period
    uint64_t period_ends;    // ns
    struct state_budget *state;
    uint64_t groups_asked, ids_asked; // by a key
    bool groups_fixed, ids_fixed;     // by their own keys
    uint32_t groups_led, ids_led;     // partitions, as `state` knows them
    uint64_t lower_at;                // ns
};

// Reads the limits from the configuration in force. `reactors`: all that the broker has.
void coord_limits_configure(struct coord_limits *l, const struct config *cfg, uint32_t reactors);
// Once a turn.
void coord_limits_sync(struct coord_limits *l);

#endif
