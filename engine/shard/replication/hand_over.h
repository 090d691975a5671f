// Before any planned change of its leader a partition drains, so that no acknowledged record is lost and none is stored twice.
// docs/internals/hand-over.md has the rules.
//
//   idle ──begin──► draining ──the replicas have its log──► ready ──► the role ends
//     ▲                │ after 3 s; a stop or a failure is ready then        │
//     └────────────────┴───────── the partition epoch or the cause ends ─────┘
//
// The shard's reactor only; no function suspends. Times are monotonic ns.
#ifndef SLUICE_ENGINE_SHARD_REPLICATION_HAND_OVER_H
#define SLUICE_ENGINE_SHARD_REPLICATION_HAND_OVER_H

#include <stdbool.h>
#include <stdint.h>

struct part;
struct shard;
struct shard_append_part;
struct sl_uuid;

#define HAND_OVER_WAIT_NS UINT64_C(3000000000)

// A later one replaces an earlier one.
enum hand_over_cause {
    HAND_OVER_NO_CAUSE,
    // For these the leader sends a request, which names a partition epoch and is void in the next.
    HAND_OVER_ELECTION, // the controller has asked for it
    HAND_OVER_SLOW_DISK,
    // These begin by themselves, and go ahead in any case. The node sends the request.
    HAND_OVER_FAILURE, // the directory is full or stalled, or replica_resign
    HAND_OVER_STOP,
};

struct hand_over {
    enum hand_over_phase { HAND_OVER_IDLE, HAND_OVER_DRAINING, HAND_OVER_READY } phase;
    enum hand_over_cause cause;
    enum hand_over_cause postponed; // the pause until `not_before` applies up to this cause
    bool holds;                     // clients' appends wait on replica.held_back
    bool settles;                   // earlier ones still wait for room, so `end` moves
    bool unreported;                // a postponement, to the controller
    int32_t obstacle;               // of that: a follower, or -1 for this disk
    int32_t partition_epoch;
    int64_t end;          // that has to be replicated
    uint64_t since;       // when it began, or had drained
    uint64_t trial_until; // while idle: lagging followers have until then to reach `end`; 0: no trial
    uint64_t not_before;  // of the next attempt, or of the next request
};

static inline bool hand_over_goes_ahead(enum hand_over_cause cause)
{
    return cause >= HAND_OVER_FAILURE;
}

// ---- for the shard; any partition
bool hand_over_is_pending(const struct part *p);
bool hand_over_awaits_followers(const struct part *p); // acks=1 waits as acks=all does
// For a new append. True: it has been held back.
bool hand_over_holds_back(struct part *p, struct shard_append_part *ap);

// ---- for replication; a partition of a cluster
// Of a leader, after its metadata or the broker's health has changed. Calls replica_owner.hands_over if there is work.
void hand_over_review(struct part *p);
const struct hand_over *hand_over_of(const struct part *p);
bool hand_over_is_asked(const struct part *p);                              // by the controller
bool hand_over_may_begin(const struct part *p, enum hand_over_cause cause); // for an election or a slow disk
// Of a leader, for a cause beyond its present one.
void hand_over_begin(struct part *p, enum hand_over_cause cause);
// Advances it. Returns when time alone makes that due again, or UINT64_MAX.
uint64_t hand_over_step(struct part *p);
// True once for each postponement. `follower` gets the one that has not caught up, or -1 if it is this disk.
bool hand_over_take_postponement(struct part *p, int32_t *follower);
// Whether its request has to be sent, or sent again.
bool hand_over_request_is_due(const struct part *p);
void hand_over_request_sent(struct part *p);
// No controller will carry out a request for that epoch.
void hand_over_cancel(struct shard *front, const struct sl_uuid *topic_id, int32_t partition,
                      int32_t partition_epoch);
// For a pending one, just before the role ends: the metadata names another leader, with these epochs and this ISR of at least
// min.insync.replicas, and no ELR. If that is the next state and lacks this replica, what all its members have is acknowledged.
void hand_over_complete(struct part *p, int32_t leader_epoch, int32_t partition_epoch, const int32_t *isr,
                        uint32_t isr_n);

#endif
