// In a cluster a shard's partition is one replica of several. This header has the messages that it receives
// and sends. The rules stand in docs/internals/replication.md; engine/repl brings metadata and the network to
// them.
//
// Unlike the rest of a shard these are calls, on its reactor's thread; none suspends. A `struct part` may be kept until
// replica_owner.closing names it.
#ifndef SLUICE_ENGINE_SHARD_REPLICATION_REPLICA_H
#define SLUICE_ENGINE_SHARD_REPLICATION_REPLICA_H

#include "engine/shard/shard.h"
#include "engine/shard/replication/throttle.h"

enum { REPLICA_LOGGED_MAX = 100 };

struct replica_owner {
    void (*wants_role)(struct replica_owner *o,
                       struct part *p); // it is new, or could not take the last one yet
    void (*closing)(struct replica_owner *o, struct part *p);
    void (*idle)(struct replica_owner *o, struct part *p); // a follower is through with what it was given
    void (*proposes)(struct replica_owner *o);             // leader_each_proposal has a new one
    void (*resigns)(struct replica_owner *o, struct part *p, const char *why); // replica_resign
    void (*hands_over)(struct replica_owner *o); // hand_over_review has found work. May be NULL
    // Every 25 ms while a log directory is an outlier; see leader_disk_remedy (slow_replicas.h). May be NULL.
    void (*disk_is_slow)(struct replica_owner *o);
    // A replica of the partition that is not in sync, by the metadata: its broker id, or -1 if all are. NULL: all always are.
    int32_t (*out_of_sync)(struct replica_owner *o, const struct part *p);
    uint64_t lag_ns;        // replica.lag.time.max.ms
    uint64_t fetch_wait_ns; // replica.fetch.wait.max.ms
    // consumers are sent to followers in their rack
    bool followers_serve;
    bool handing_over; // the broker stops
    bool suspended; // the roles are out of date: only reads of sole replicas are served. See replica_suspend
    uint32_t
        changes; // of roles and ISRs since the owner last cleared it; the first REPLICA_LOGGED_MAX are logged
    struct throttle leader_throttle;
};
// The front of a reactor's shards; NULL: it has none.
struct shard *shard_on(struct reactor *r);
// The same of one that has, and `o` is their owner from now on; it outlives their last turn.
struct shard *replica_own(struct reactor *r, struct replica_owner *o);
void replica_each(struct shard *front, void (*fn)(void *arg, struct part *p), void *arg);
// The log of a partition on the reactor of `front`, or NULL.
struct log *replica_find_log(struct shard *front, const struct sl_uuid *topic_id, int32_t partition);
bool replica_leads(const struct part *p);
struct log *replica_log(const struct part *p);
const struct shard_use *replica_use(const struct part *p);
void **replica_user(struct part *p); // a pointer of the owner's, NULL at first

// ---- roles ------------------------------------------------------------------------------------------------------------------
// Another replica, as the metadata has it.
struct replica_peer {
    int32_t id;
    int64_t broker_epoch; // -1: not registered
    uint64_t rack;        // shard_rack
    struct sl_uuid directory;
    bool syncs; // it is known to run Sluice, and so reports only what is on its disk
    bool in_sync;
    bool alive;    // registered and not fenced
    bool eligible; // and not shutting down: it may join those in sync
    bool leaves;   // a reassignment removes it
};
// All of one image.
struct replica_lead {
    int32_t leader_epoch, partition_epoch;
    uint32_t min_in_sync; // min.insync.replicas
    uint64_t rack;
    bool throttled;
    bool hand_over_asked;             // by the controller
    bool hand_over_moves;             // it removes this replica, and min.insync.replicas stay in sync
    bool hand_over_demotes;           // the operator has demoted this broker
    bool followers_throttle;          // those outside of the ISR may pause between their fetches
    bool removes_slow;                // sluice.slow.replica.removal is on, and the cluster has the ELR
    const struct replica_peer *peers; // copied
    uint32_t peers_n;
};
// Each may be said any number of times. A partition rests at first: it serves nobody.
void replica_lead(struct part *p, const struct replica_lead *lead);
void replica_follow(struct part *p, int32_t leader_epoch);
void replica_rest(struct part *p);
// Fails the requests that wait, once replica_owner.suspended is set. The role stays, and with it a proposal that may be under way.
void replica_suspend(struct part *p);

// Whether the topic's write.caching may apply: after a crash the node could report this replica alone. False at first.
void replica_allow_caching(struct part *p, bool allowed);
// False: all that it has counted is durable, and that stays so until its settings change.
bool replica_may_have_cached(const struct part *p);

// ---- stepping aside: docs/internals/health.md -----------------------------------------------------------------------------------
// If another replica is in sync, this one leaves the ISR, and the leadership if it has that. Afterwards it follows, and joins again
// when it has caught up. Nothing happens to the only one in sync. May be called any number of times; `why` is static, for the log.
void replica_resign(struct part *p, const char *why);
// Whether its log directory is neither full nor stalled.
bool replica_disk_is_healthy(const struct part *p);
// Where the log of the leader in `leader_epoch` starts, and what the metadata of that epoch says of this replica.
struct leader_start {
    int32_t leader_epoch;
    int64_t offset;
    int32_t epoch;  // of the leader's record there, or of its next one; -1: unknown
    bool electable; // it is in the ISR or the ELR
    bool spare;     // the high watermark stands still, and min.insync.replicas other replicas are electable
};
// For a follower that does not fetch. Nothing happens in another role or epoch.
void replica_learn_start(struct shard *front, const struct sl_uuid *topic_id, int32_t partition,
                         const struct leader_start *start);

// ---- the leader; nothing happens to a partition that does not lead ---------------------------------------------------------------
// Proposes to go on without followers that have lagged for too long, or are outliers (slow_replicas.h).
void leader_check_lag(struct part *p);
// The broker that the appends which end now have waited for longest; -1: unknown.
int32_t leader_slowest_follower(const struct part *p);

// A new set of replicas in sync: the leader, and those of its peers for which leader_proposed says so. It stands until the metadata
// changes the partition, or it is withdrawn.
struct leader_proposal {
    struct sl_uuid topic_id;
    int32_t partition, leader_epoch, partition_epoch;
    uint32_t peers_n;
    uint64_t sent_at; // the owner's; 0 at first
};
void leader_each_proposal(struct shard *front,
                          void (*fn)(void *arg, struct part *p, struct leader_proposal *q), void *arg);
bool leader_proposed(const struct part *p, uint32_t peer, int32_t *id, int64_t *broker_epoch);
// The controller will not carry out the proposal of which `q` is a copy.
void leader_withdraw(struct shard *front, const struct leader_proposal *q);

// ---- the follower -------------------------------------------------------------------------------------------------------------
// What to fetch next.
struct follower_position {
    int64_t offset; // all below is on this broker's disk or, with write caching, in its memory
    int64_t log_start;
    int32_t last_epoch; // of the record before `offset`; -1: not known
};
// 0; -EBUSY until replica_owner.idle; another -errno, once, if what it was given last could not be done.
int follower_position(struct part *p, struct follower_position *out);
bool follower_busy(const struct part *p);

// The answers to a fetch from that position, in the leader epoch that it follows.
// Batches, of which the last may be cut short. They are lent while it is busy, or until follower_keep.
void follower_append(struct part *p, const uint8_t *records, uint32_t bytes, int64_t high_watermark,
                     int64_t log_start);
void follower_keep(struct part *p);
// The leader's newest epoch up to last_epoch is `epoch`, and ends at `end` (KIP-595).
void follower_diverged(struct part *p, int32_t epoch, int64_t end);
// The position lies outside of the leader's log, which is [start, end).
void follower_out_of_range(struct part *p, int64_t start, int64_t end);
// Drops all that the log has; it starts and ends at `offset` then.
void follower_begin_anew(struct part *p, int64_t offset);
// The same at its leader's tiered end, with what the remote store says of the records from `log_start` to `end`, of which the last has
// `epoch`. If the store does not, follower_position returns -EREMOTEIO.
void follower_join(struct part *p, int64_t log_start, int64_t end, int32_t epoch);

// Consumers with a client.rack are sent to this broker, the leader; -1: they are served here.
void follower_redirect(struct part *p, int32_t leader);

#endif
