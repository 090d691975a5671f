// The producer entries of all logs of a broker share one limit. This file has its rules, without I/O or clocks of its own.
//
// An entry is idle after five minutes without a batch or marker, by the broker's monotonic clock. That clock has not seen what was
// loaded from disk, or copied by a follower that is behind. Such an entry is *inherited*. It is idle five minutes after it came, or
// sooner by its timestamp. A client chooses that, so it counts only when the budget is overfull or a new producer needs the room. Even
// then it counts only for the lowest offsets of a log with many entries, and only if no earlier batch is recent; a crash interrupts the
// batches at the highest offsets. An entry with an open transaction always stays.
//
// Any thread may read a budget. A state belongs to its owner, and while the budget is loading all states belong to one thread.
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
    uint64_t entries;  // the key, or the part of the plan. Only entries in use may borrow beyond that part
    uint64_t followed; // the limit for what can only be delayed: markers and replication
    uint64_t loaded;   // at startup, entries go from here on although they are not idle
};

struct producer_budget {
    struct {
        _Atomic uint64_t entries, followed, loaded;
    } limits;
    struct state_budget *state; // counts the entries. The owner may set it before other threads run
    _Atomic bool is_default;    // `state` decides the limit. The owner sets it
    _Atomic uint64_t returned;  // entries that returning producers have taken of their reserve
    _Atomic uint64_t
        demand; // new producers that came to a full budget; each shard makes room when this rises
    _Atomic uint64_t used, states;
    _Atomic uint64_t squares; // the sum of each state's count, squared
    _Atomic uint64_t copies;  // bytes of snapshots that wait to be written
    struct {
        bool on;
        struct list_node states;
        int64_t wall_ms;
        uint64_t next;        // the use at which it evicts again
        uint64_t idle, young; // evicted entries
    } loading;
};

enum producer_eviction_rule {
    EVICT_IDLE, // all that the broker has not seen for more than `idle_s`
    EVICT_STAMPED_LARGE, // of the oldest quarter, inherited ones that are idle by their timestamps; in the largest logs
    EVICT_STAMPED, // the same in all logs above their small share
    EVICT_OLDEST,  // the oldest quarter of the largest logs, idle or not
};

// The time of entries, in seconds; never 0.
static inline uint32_t producer_clock(uint64_t monotonic_ns)
{
    return (uint32_t)(monotonic_ns / 1000000000) + 1;
}

// A budget begins as loading: whenever one of its states grows, entries of any of them may be evicted.
void producer_budget_init(struct producer_budget *b, struct producer_limits limits, int64_t wall_ms);
// Changes the limits. After loading any thread may, and `followed` only rises, since leaders may have admitted that much.
void producer_budget_set_limits(struct producer_budget *b, struct producer_limits limits);
// Ends the loading. What was loaded counts as inherited at `now`.
void producer_budget_loaded(struct producer_budget *b, uint32_t now);
// Counts the entries of `s` until it is destroyed; it must not move meanwhile. `b` may be NULL.
void producer_budget_join(struct producer_budget *b, struct producer_state *s, uint32_t now);

// The limit in force for clients.
uint64_t producer_budget_limit(const struct producer_budget *b);
// Whether three quarters of that are used. That is worth a warning.
bool producer_budget_is_near(const struct producer_budget *b);
// Whether an eviction by `rule` that has begun goes on.
bool producer_budget_evicts(const struct producer_budget *b, enum producer_eviction_rule rule);
// Whether eviction has to begin. That is shortly before the limit, so that nobody is refused while idle entries remain.
bool producer_budget_is_tight(const struct producer_budget *b);
// Whether there are more entries than the limit, or almost as many while other state is short of memory.
bool producer_budget_is_overfull(const struct producer_budget *b);
// Says that a client needs an entry. That raises b->demand if the limit is almost reached.
void producer_budget_announce(struct producer_budget *b);
// Whether the entries take more than their part, so that the idle ones should leave the memory to other state.
bool producer_budget_borrows(const struct producer_budget *b);

enum producer_claim {
    CLAIM_NEW,       // a client's new producer: up to the limit
    CLAIM_RETURNING, // one that has written before, which has a reserve of a sixteenth above the limit
    CLAIM_FOLLOWED,  // a marker, or a batch that a leader has admitted: up to b->limits.followed
};
// Whether `s` may get another entry, which the caller then adds. An eighth of b->limits.entries above the claim's limit goes to ever
// smaller logs, and beyond that a log keeps only a small equal share.
bool producer_budget_admits(struct producer_budget *b, const struct producer_state *s,
                            enum producer_claim claim);
// Whether another snapshot of so many bytes may wait beside b->copies.
bool producer_budget_allows_copy(const struct producer_budget *b, size_t bytes);

// For a state that is being rebuilt from the batches of a log whose present state is `live`: once it has clearly more entries than
// that, it loses those that were evicted there or have expired. A segment may name far more producers than memory holds.
void producer_state_prune(struct producer_state *s, const struct producer_state *live);

// One pass over one state.
struct producer_eviction {
    // in
    enum producer_eviction_rule rule;
    uint32_t now, idle_s;
    int64_t wall_ms; // 0: it is not trusted
    // out
    uint32_t evicted;
    // The pass's own, zero at first.
    enum { EVICTION_NEW, EVICTION_SURVEYS, EVICTION_REMOVES } phase;
    uint32_t below, oldest;
    int64_t cutoff; // the highest offset that may go
};

// Works on up to PRODUCER_SLICE entries of a state that has joined a budget. True: call it again; the state may change meanwhile.
bool producer_evict_slice(struct producer_state *s, struct producer_eviction *x);

#endif
