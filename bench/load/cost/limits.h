// How near Sluice's threads and disks were to their limits over the measured time, from what `sluice top` shows. Pure; any thread.
#ifndef SLUICE_BENCH_LOAD_COST_LIMITS_H
#define SLUICE_BENCH_LOAD_COST_LIMITS_H

#include "bench/load/cost/cost.h"
#include "engine/client/activity.h"

// All brokers at one moment. Zeros are a cluster that did not respond.
struct limits {
    struct limits_broker {
        int32_t id;
        struct headroom headroom;
    } * brokers; // by id; the caller frees it
    uint32_t n;
};

struct limits limits_of(const struct activity *a);

// Sets the two shares of `out`, from moments that are `seconds` apart. A share stays unknown unless each broker has stated it.
void limits_cost(const struct limits *from, const struct limits *to, double seconds, struct cost *out);

#endif
