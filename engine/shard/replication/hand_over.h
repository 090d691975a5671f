// The leader's side of a planned leadership transfer, or *hand-over*. Before the leader changes, the partition *drains*: it holds new
// appends back until the followers have its whole log. So no acknowledged record is lost, and none is stored twice. When it is *ready*,
// the controller is asked to change the leader, and the held appends fail with NOT_LEADER_OR_FOLLOWER. docs/internals/hand-over.md has
// the rules.
//
//   idle ──begin──► draining ──the replicas have its log──► ready ──► the role ends
//     ▲                │ after 3 s; a stop or a failure is ready then        │
//     └────────────────┴───────── the partition epoch or the cause ends ─────┘
//
// If draining takes 3 s, an election or a hand-over for a slow disk is *postponed*, and the leader serves on. engine/repl/hand_overs.c
// drives the steps and sends the requests. Call these functions only on the shard's reactor; none suspends. Times are monotonic ns.
#ifndef SLUICE_ENGINE_SHARD_REPLICATION_HAND_OVER_H
#define SLUICE_ENGINE_SHARD_REPLICATION_HAND_OVER_H

#include <stdbool.h>
#include <stdint.h>

struct part;
struct shard;
struct shard_append_part;
struct sl_uuid;

// The longest time for draining, and then again for the controller to act.
#define HAND_OVER_WAIT_NS UINT64_C(3000000000)

// In rising priority: a cause replaces any that is listed before it.
enum hand_over_cause {
    HAND_OVER_NO_CAUSE,
    // For these two the leader sends a request, which names a partition epoch and is void in the next.
    HAND_OVER_ELECTION,  // the controller has asked for it
    HAND_OVER_SLOW_DISK, // the leader's disk is far slower than the followers' disks
    // These two begin in hand_over_review, and go ahead even if draining fails. engine/meta/node sends the request.
    HAND_OVER_FAILURE, // the directory is full or stalled, or replica_resign
    HAND_OVER_STOP,    // the broker shuts down
};

struct hand_over {
    enum hand_over_phase { HAND_OVER_IDLE, HAND_OVER_DRAINING, HAND_OVER_READY } phase;
    enum hand_over_cause cause;
    enum hand_over_cause postponed; // the pause until `not_before` applies to causes up to this one
    bool holds;                     // clients' appends are queued on replica.held_back
    bool settles;                   // earlier appends still wait for memory or space, so `end` still moves
    bool unreported;                // the controller has not been sent the last postponement
    int32_t obstacle;               // the follower that caused that postponement, or -1 for the leader's disk
    int32_t partition_epoch;        // the epoch for which the request is sent
    int64_t end;                    // the offset that the followers have to reach
    uint64_t since;                 // when draining began or, once it has succeeded, when it ended
    // While idle, a *trial* may run: lagging followers have until then to reach `end`, and no append is held. 0: there is no trial.
    uint64_t trial_until;
    uint64_t not_before; // the earliest time of the next attempt, or of the next request
};

// Returns whether the leader changes even if the partition does not drain in time.
static inline bool hand_over_goes_ahead(enum hand_over_cause cause)
{
    return cause >= HAND_OVER_FAILURE;
}

// ---- for the shard; any partition
// Returns whether the partition is draining or ready.
bool hand_over_is_pending(const struct part *p);
// Returns whether acks=1 has to wait for the followers, as acks=all does.
bool hand_over_awaits_followers(const struct part *p);
// Call for each new append. Returns true if it was held back; it is then resumed or failed later.
bool hand_over_holds_back(struct part *p, struct shard_append_part *ap);

// ---- for replication; a partition of a cluster
// Call for a leader after its metadata or the broker's health has changed. Begins or ends a hand-over, and calls replica_owner.hands_over
// if there is work.
void hand_over_review(struct part *p);
const struct hand_over *hand_over_of(const struct part *p);
// Returns whether the controller has asked for a hand-over, and a follower is in sync.
bool hand_over_is_asked(const struct part *p);
// Returns whether a hand-over for an election or a slow disk may begin now.
bool hand_over_may_begin(const struct part *p, enum hand_over_cause cause);
// Begins to drain a leader. `cause` must be higher than its present cause.
void hand_over_begin(struct part *p, enum hand_over_cause cause);
// Advances the hand-over. Returns the time at which to call again even if nothing else happens, or UINT64_MAX.
uint64_t hand_over_step(struct part *p);
// Returns true once for each postponement. *follower gets the broker that has not caught up, or -1 if the leader's disk has not.
bool hand_over_take_postponement(struct part *p, int32_t *follower);
// Returns whether the request to the controller has to be sent, or sent again.
bool hand_over_request_is_due(const struct part *p);
void hand_over_request_sent(struct part *p);
// No controller will carry out a request for that partition epoch, so the leader serves on. `front` is the reactor's first shard.
void hand_over_cancel(struct shard *front, const struct sl_uuid *topic_id, int32_t partition,
                      int32_t partition_epoch);
// Call for a pending hand-over just before the role ends, if the metadata names another leader, with these epochs, this ISR of at least
// min.insync.replicas, and no ELR. If that state directly follows the leader's own and its ISR lacks this replica, acknowledges the
// appends that all its members have. With write caching, a replica that stays in the ISR does so for acks=1 only.
void hand_over_complete(struct part *p, int32_t leader_epoch, int32_t partition_epoch, const int32_t *isr,
                        uint32_t isr_n);

#endif
