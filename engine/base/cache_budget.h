// How much memory the caches of records may hold now, given what other programs have left of the machine and the control group.
//
// Pools count what they hold above their floors (pool.h), and one thread measures (prefault.h). The budget is advice: memory that
// an append or a read needs is allocated in any case, within the memory plan. Any thread may call every function.
#ifndef SLUICE_BASE_CACHE_BUDGET_H
#define SLUICE_BASE_CACHE_BUDGET_H

#include "engine/base/err.h"

// Bytes. It begins as zeros, which allow no growth.
struct cache_budget {
    uint64_t held, allowed;
    uint64_t kept_dirty; // for machine_memory_headroom: what the cache rings may take
    bool is_short;       // what is held above `allowed` is to be given back
};

static inline uint64_t cache_budget_held(const struct cache_budget *b)
{
    return __atomic_load_n(&b->held, __ATOMIC_RELAXED);
}

static inline void cache_budget_keep_dirty(struct cache_budget *b, uint64_t bytes)
{
    __atomic_store_n(&b->kept_dirty, bytes, __ATOMIC_RELAXED);
}

// `headroom` is machine_memory_headroom, measured while the caches had `held` bytes.
static inline void cache_budget_set(struct cache_budget *b, uint64_t held, int64_t headroom)
{
    uint64_t allowed = headroom < 0 ? held - SL_MIN(held, (uint64_t)-headroom) : held + (uint64_t)headroom;
    __atomic_store_n(&b->allowed, allowed, __ATOMIC_RELAXED);
    __atomic_store_n(&b->is_short, headroom < 0, __ATOMIC_RELAXED);
}

// The bytes by which the caches may grow.
static inline uint64_t cache_budget_left(const struct cache_budget *b)
{
    uint64_t held = cache_budget_held(b), allowed = __atomic_load_n(&b->allowed, __ATOMIC_RELAXED);
    return allowed - SL_MIN(allowed, held);
}

// The bytes that a cache which has `own` of them is to give back: its share of the excess.
static inline uint64_t cache_budget_due(const struct cache_budget *b, uint64_t own)
{
    uint64_t held = cache_budget_held(b), allowed = __atomic_load_n(&b->allowed, __ATOMIC_RELAXED);
    if (held <= allowed || !__atomic_load_n(&b->is_short, __ATOMIC_RELAXED))
        return 0;
    return (uint64_t)((double)own * (double)(held - allowed) / (double)held);
}

#endif
