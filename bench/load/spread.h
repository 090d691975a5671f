// A spread draws the partitions of one producer or transactor, as the plan's `spread` says. Pure; one owner.
#ifndef SLUICE_BENCH_LOAD_SPREAD_H
#define SLUICE_BENCH_LOAD_SPREAD_H

#include "bench/load/plan.h"
#include "engine/base/rand.h"

struct spread {
    enum plan_spread kind;
    uint32_t n, last; // of partitions; the one that was drawn last
    double *zipf;     // cumulative weights
    bool even;        // zipf keeps its proportions over few draws
    uint64_t phase;
    struct sl_rand rand;
};

// For the plan's client number `client`, which writes to `n` partitions.
void spread_init(struct spread *s, const struct plan *plan, uint32_t client, uint32_t n);
void spread_destroy(struct spread *s);

// The next partition, below n. How long a sticky spread stays there is up to the caller.
uint32_t spread_next(struct spread *s);

// A number in [0, 1). These are steps of the golden ratio, so any run of them covers that range evenly.
static inline double spread_evenly(uint64_t *phase)
{
    *phase += 0x9e3779b97f4a7c15;
    return (double)(*phase >> 11) * 0x1.0p-53;
}

#endif
