// The replication throttle (KIP-73): a limit on bytes per second that all shards of a broker share. Any thread may use it, without a
// lock.
//
// The shared state is one point in time. Each byte that is replicated moves it on by 1/rate seconds, and out-of-sync replicas get nothing
// while it is in the future. The bytes of in-sync replicas count too, but those replicas are never held back.
#ifndef SLUICE_ENGINE_SHARD_REPLICATION_THROTTLE_H
#define SLUICE_ENGINE_SHARD_REPLICATION_THROTTLE_H

#include "engine/base/err.h"

// One reactor's view of the throttle.
struct throttle {
    uint64_t *paid_until; // shared: monotonic ns at which the rate allows for all bytes so far
    uint64_t rate;        // bytes a second; 0: no limit
};

// How long unused rate is saved up, and how far the shared time may run ahead. In-sync replicas could otherwise build up a debt without
// bound.
#define THROTTLE_SAVED_NS 1000000000ull
#define THROTTLE_OWED_NS  11000000000ull

// Returns the time until which out-of-sync replicas get nothing; 0 if there is no limit.
static inline uint64_t throttle_until(const struct throttle *t)
{
    return t->rate ? __atomic_load_n(t->paid_until, __ATOMIC_RELAXED) : 0;
}

// Charges `bytes` at the time `now`, in monotonic ns.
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
