// The producer entries of all logs of a broker share one limit, the *budget* (sluice.producer.entries.max). Near the limit idle entries are
// evicted, and at the limit new producers are refused. This module has the rules, without I/O or clocks of its own. A *state* is the struct
// producer_state of one log.
//
// An entry is *idle* after five minutes without a batch or marker, by the broker's monotonic clock. An entry that was loaded from disk, or
// copied by a follower that is behind, has no such time, and is called *inherited*. It is idle five minutes after it was inherited, or
// sooner by its last batch's timestamp. Clients choose timestamps, so those count only when the budget is overfull or a new producer needs
// the room. Even then they count only for the lowest offsets of a log with many entries, and only if no earlier batch is recent, because
// the batches that a crash interrupts have the highest offsets. An entry with an open transaction always stays.
//
// Any thread may read a budget. A state belongs to its log's thread, and while the budget is loading all states belong to one thread.
#ifndef SLUICE_ENGINE_LOG_FORMAT_PRODUCER_BUDGET_H
#define SLUICE_ENGINE_LOG_FORMAT_PRODUCER_BUDGET_H

#include <stdatomic.h>

#include "engine/log/format/producer_state.h"

enum {
    PRODUCER_IDLE_S = 300,
    PRODUCER_FEW = 4, // a log may always have so many entries
};

// In entries; 0 < entries < followed <= loaded.
struct producer_limits {
    // The configured limit, or else the memory plan's part. Only entries that are not idle may borrow memory beyond that part.
    uint64_t entries;
    uint64_t followed; // the limit for what cannot be refused, only delayed: markers and replication
    uint64_t loaded;   // at startup, entries are evicted from this number on even if they are not idle
};

struct producer_budget {
    struct {
        _Atomic uint64_t entries, followed, loaded;
    } limits; // as in struct producer_limits
    // The memory budget that producer entries share with other state. The owner may set it before other threads run; it may be NULL.
    struct state_budget *state;
    _Atomic bool is_default;   // the key is not set, so `state` decides the limit; the owner sets this
    _Atomic uint64_t returned; // entries that returning producers have taken of their reserve
    // counts new producers that came to an almost full budget; each shard makes room when this rises
    _Atomic uint64_t demand;
    _Atomic uint64_t used, states; // entries in all logs; the number of logs
    _Atomic uint64_t squares;      // the sum over all logs of the square of their number of entries
    _Atomic uint64_t copies;       // bytes of producer snapshots that wait to be written
    struct {
        bool on;                 // the broker is starting, and loads its logs
        struct list_node states; // the states that have joined so far
        int64_t wall_ms;         // the time with which timestamps are compared; 0: unknown
        uint64_t next;           // the value of `used` at which it evicts again
        uint64_t idle, young;    // entries evicted so far: idle by their timestamps; regardless of their age
    } loading;
};

enum producer_eviction_rule {
    EVICT_IDLE, // all entries that the broker has not seen for more than `idle_s`
    // In the largest logs: inherited entries of the oldest quarter that are idle by their timestamps.
    EVICT_STAMPED_LARGE,
    EVICT_STAMPED, // the same in all logs that have more than a small equal share
    EVICT_OLDEST,  // the oldest quarter of the largest logs, idle or not
};

// Converts monotonic ns to the seconds in which entries record their time, and which `now` is in below. The result is never 0.
static inline uint32_t producer_clock(uint64_t monotonic_ns)
{
    return (uint32_t)(monotonic_ns / 1000000000) + 1;
}

// A budget begins as loading: whenever one of its states grows, entries of any of them may be evicted.
void producer_budget_init(struct producer_budget *b, struct producer_limits limits, int64_t wall_ms);
// Changes the limits. After loading any thread may call this, and `followed` only rises, since leaders may have admitted that much.
void producer_budget_set_limits(struct producer_budget *b, struct producer_limits limits);
// Ends the loading. What was loaded counts as inherited at `now`.
void producer_budget_loaded(struct producer_budget *b, uint32_t now);
// Counts the entries of `s` until it is destroyed; it must not move meanwhile. `b` may be NULL.
void producer_budget_join(struct producer_budget *b, struct producer_state *s, uint32_t now);

// Returns the limit in force for clients, in entries.
uint64_t producer_budget_limit(const struct producer_budget *b);
// Whether three quarters of the limit are used, which is worth a warning.
bool producer_budget_is_near(const struct producer_budget *b);
// Whether an eviction by `rule` that has begun has to go on. It stops below three quarters of the limit.
bool producer_budget_evicts(const struct producer_budget *b, enum producer_eviction_rule rule);
// Whether eviction has to begin. That is shortly before the limit, so that nobody is refused while idle entries remain.
bool producer_budget_is_tight(const struct producer_budget *b);
// Whether there are more entries than the limit, or almost as many while other state is short of memory.
bool producer_budget_is_overfull(const struct producer_budget *b);
// Says that a client needs an entry. That raises b->demand if the limit is almost reached.
void producer_budget_announce(struct producer_budget *b);
// Whether there are more entries than limits.entries. Idle ones should then be evicted, to leave the memory to other state.
bool producer_budget_borrows(const struct producer_budget *b);

// Who needs a new entry, which decides the limit that applies.
enum producer_claim {
    CLAIM_NEW,       // a client's new producer: up to the limit
    CLAIM_RETURNING, // a producer that has written before: up to a sixteenth above the limit
    CLAIM_FOLLOWED,  // a marker, or a batch that a leader has admitted: up to b->limits.followed
};
// Whether `s` may get another entry, which the caller then adds. Above the claim's limit, another eighth of b->limits.entries is open to
// small logs, and to ever smaller ones as it fills. Beyond that a log may only have a small equal share.
bool producer_budget_admits(struct producer_budget *b, const struct producer_state *s,
                            enum producer_claim claim);
// Whether another snapshot of `bytes` may wait in memory for its write, beside those in b->copies.
bool producer_budget_allows_copy(const struct producer_budget *b, size_t bytes);

// Bounds a state `s` that is being rebuilt from the batches of a log, whose present state is `live`. A segment may name far more producers
// than memory holds. So once `s` has clearly more entries than `live`, it loses those that `live` has evicted or expired.
void producer_state_prune(struct producer_state *s, const struct producer_state *live);

// One pass over one state.
struct producer_eviction {
    // Set by the caller.
    enum producer_eviction_rule rule;
    uint32_t now, idle_s; // producer_clock; the idle time for EVICT_IDLE, in seconds
    int64_t wall_ms;      // wall clock for comparing timestamps; 0: it is not trusted
    // The result.
    uint32_t evicted; // number of entries
    // The pass's own, zero at first.
    // Rules that go by timestamps first only look for the cutoff (EVICTION_SURVEYS).
    enum { EVICTION_NEW, EVICTION_SURVEYS, EVICTION_REMOVES } phase;
    // Entries below index `below` are still to be visited. `oldest`: producer_clock of the oldest entry that stays, for EVICT_IDLE.
    uint32_t below, oldest;
    int64_t cutoff; // entries whose last batch ends above this offset stay
};

// Works on up to PRODUCER_SLICE entries of a state that has joined a budget. Returns true if it has to be called again; the state may
// change between the calls.
bool producer_evict_slice(struct producer_state *s, struct producer_eviction *x);

#endif
