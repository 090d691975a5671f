// All shards of a broker share this limit on the bytes of replication (KIP-73). Any thread.
#ifndef SLUICE_ENGINE_SHARD_REPLICATION_THROTTLE_H
#define SLUICE_ENGINE_SHARD_REPLICATION_THROTTLE_H

#include "engine/base/err.h"

// One shard's view of it.
struct throttle {
    uint64_t *paid_until; // shared: monotonic ns at which the rate allows for all bytes so far
    uint64_t rate;        // bytes a second; 0: no limit
};

// How long what was not used is saved up, and how long a debt is remembered: replicas in sync count, and are never held back.
#define THROTTLE_SAVED_NS 1000000000ull
#define THROTTLE_OWED_NS  11000000000ull

// Until when replicas that are not in sync get nothing.
static inline uint64_t throttle_until(const struct throttle *t)
{
    return t->rate ? __atomic_load_n(t->paid_until, __ATOMIC_RELAXED) : 0;
}

static inline void throttle_count(const struct throttle *t, uint64_t now, uint32_t bytes)
{
    if (!t->rate || !bytes)
        return;
    uint64_t was = throttle_until(t), cost = bytes * 1000000000ull / t->rate, is;
    uint64_t earliest = now - SL_MIN(now, (uint64_t)THROTTLE_SAVED_NS);
    do {
        is = SL_MAX(was, earliest) + cost;
        is = SL_MIN(is, now + (uint64_t)THROTTLE_OWED_NS);
    } while (!__atomic_compare_exchange_n(t->paid_until, &was, is, true, __ATOMIC_RELAXED, __ATOMIC_RELAXED));
}

// Undoes a throttle_count.
static inline void throttle_take_back(const struct throttle *t, uint32_t bytes)
{
    if (!t->rate)
        return;
    uint64_t was = throttle_until(t), cost = SL_MIN(bytes * 1000000000ull / t->rate, THROTTLE_OWED_NS), is;
    do
        is = was - SL_MIN(was, cost);
    while (!__atomic_compare_exchange_n(t->paid_until, &was, is, true, __ATOMIC_RELAXED, __ATOMIC_RELAXED));
}

#endif
