// The *state* that clients can make grow shares one budget for each broker (docs/internals/resources.md).
//
// Each kind has a *part* of the memory plan, but not all of them fit at once. So a kind may grow only into seven eighths of what the
// others leave. That stops the largest first, and leaves room for smaller ones. An eighth of each part is reserved.
//
// Some kinds may *borrow* beyond their parts, until they count two thirds of the budget. What they borrow is charged at a *price*, which
// covers what this broker may have to hold for others: as their follower, or as the successor of their coordinators.
//
// Coordinators' state moves with the leadership of their partitions. A broker that leads more than its equal share of them has paid for
// that already. So only what falls to an equal share counts, and the kind's limit grows with the rest: a failover changes no other limit.
//
// A lowered limit refuses new things, and evicts idle ones. It must never evict what is in use, close a connection or hold up a follower,
// because nodes differ in what they hold.
//
// All figures are estimates in bytes. Any thread. `b` may be NULL, which limits nothing.
#ifndef SLUICE_BASE_STATE_BUDGET_H
#define SLUICE_BASE_STATE_BUDGET_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum state_kind {
    STATE_METADATA,
    STATE_GROUPS,
    STATE_TRANSACTIONAL_IDS,
    STATE_PRODUCERS,
    STATE_ABORTED,
    STATE_SHARE_PARTITIONS,
    STATE_CLIENT_METRICS,
    // These may overdraw the budget: a cluster needs them to delete old records, to heal and to enforce quotas.
    STATE_SEGMENTS,
    STATE_CONNECTIONS,
    STATE_QUOTA_ENTITIES,
    STATE_KINDS
};

// What one thing takes.
enum {
    STATE_PRODUCER_BYTES = 376, // an entry of the limit, for which followers may have about 1.6
    STATE_ABORTED_BYTES = 32,
    STATE_SHARE_PARTITION_BYTES = 2048, // with its links to sessions
    STATE_QUOTA_ENTITY_BYTES = 1024,
    STATE_SEGMENT_BYTES = 1024,
    STATE_CONNECTION_BYTES = 12288, // with a fetch that waits, and the kernel's socket
};

enum { STATE_AT_COST = 100 }; // prices are in percent

struct state_budget {
    uint64_t max;
    uint64_t defaults[STATE_KINDS];                           // the parts
    _Atomic uint32_t prices[STATE_KINDS];                     // 0: the kind does not borrow
    _Atomic uint64_t held[STATE_KINDS];                       // the sum of the threads' parts
    _Atomic uint32_t replicas[STATE_KINDS], led[STATE_KINDS]; // partitions of a coordinator's topic
    // What a kind holds, but at least its reserve. One that does not borrow counts at most its part, so a key that is set leaves the other
    // kinds their room.
    _Atomic uint64_t counted[STATE_KINDS];
};

// Before other threads see it.
void state_budget_init(struct state_budget *b, uint64_t max, const uint64_t defaults[STATE_KINDS]);

// Lets a kind borrow at `price`, which is at least STATE_AT_COST, or ends that with 0. Its next figure is charged so.
void state_budget_lend(struct state_budget *b, enum state_kind kind, uint32_t price);

// For a coordinator's kind, whose price is its topic's replication factor: the broker has a replica of so many partitions.
void state_budget_set_replicas(struct state_budget *b, enum state_kind kind, uint32_t replicas);
// One of several threads has the state of so many of them in memory. `part` is that thread's last figure, and 0 at first.
void state_budget_set_led(struct state_budget *b, enum state_kind kind, uint32_t *part, uint32_t led);

// The broker holds so much of a kind.
void state_budget_set(struct state_budget *b, enum state_kind kind, uint64_t bytes);
// The same for one of several threads. `part` is that thread's last figure, and 0 at first.
void state_budget_set_part(struct state_budget *b, enum state_kind kind, uint64_t *part, uint64_t bytes);

// The limit in force for a kind whose part is `max` things of `unit` bytes: at least 1, and above `max` only if it borrows.
uint64_t state_budget_limit(const struct state_budget *b, enum state_kind kind, uint64_t max, uint64_t unit);
// The highest that this limit can be at `price`, on any broker with the same plan that has inherited nothing.
uint64_t state_budget_ceiling(const struct state_budget *b, enum state_kind kind, uint64_t max, uint64_t unit,
                              uint32_t price);

// The sockets that fit, or UINT32_MAX while their whole part does. They may overdraw the budget by a third, which is the memory that
// requests, responses and the caches leave when they are idle. A quarter of their part always fits.
uint32_t state_budget_sockets(const struct state_budget *b);

// The sum of what the kinds count.
uint64_t state_budget_used(const struct state_budget *b);
// Whether so little is free that the kinds other than `kind` may soon be refused. `b` may be NULL.
bool state_budget_is_crowded_by(const struct state_budget *b, enum state_kind kind);
// The name of the limit whose kind holds the most. Static storage.
const char *state_budget_largest(const struct state_budget *b);

#endif
