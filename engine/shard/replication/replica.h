// The interface between a shard's partitions and replication. In a cluster each partition is one replica of several, and it leads,
// follows, or *rests*, which means that it serves nobody. engine/repl is the *owner*: it sets the roles from the metadata, passes Fetch
// responses to followers, and sends leaders' ISR proposals to the controller. docs/internals/replication.md has the rules.
//
// A reactor has one shard for each log directory. The first of them, the *front*, stands for all in these calls.
//
// Unlike the rest of a shard's interface these are plain calls, not messages. Make them on the shard's reactor; none suspends. A `struct
// part` may be kept until replica_owner.closing is called for it. When a role ends, waiting appends fail with NOT_LEADER_OR_FOLLOWER. A
// follower's errors come back through follower_position.
#ifndef SLUICE_ENGINE_SHARD_REPLICATION_REPLICA_H
#define SLUICE_ENGINE_SHARD_REPLICATION_REPLICA_H

#include "engine/shard/shard.h"
#include "engine/shard/replication/throttle.h"

// See replica_owner.changes.
enum { REPLICA_LOGGED_MAX = 100 };

// The owner's callbacks, and the settings that it shares with the reactor's shards.
struct replica_owner {
    // The partition is new, or could not take its last role yet.
    void (*wants_role)(struct replica_owner *o, struct part *p);
    // The partition is being closed, and the owner has to forget it.
    void (*closing)(struct replica_owner *o, struct part *p);
    // A follower has finished with the last response, and can fetch again.
    void (*idle)(struct replica_owner *o, struct part *p);
    // There is a new ISR proposal for leader_each_proposal.
    void (*proposes)(struct replica_owner *o);
    // Passes on a call of replica_resign.
    void (*resigns)(struct replica_owner *o, struct part *p, const char *why);
    // Called when hand_over_review has found work. May be NULL.
    void (*hands_over)(struct replica_owner *o);
    // Called every 25 ms while a local log directory is far slower than the followers; see leader_disk_remedy
    // (engine/shard/health/slow_replicas.h). May be NULL.
    void (*disk_is_slow)(struct replica_owner *o);
    // Returns the broker id of a replica that is out of sync according to the metadata, or -1 if there is none. If this is NULL, all
    // replicas count as in sync.
    int32_t (*out_of_sync)(struct replica_owner *o, const struct part *p);
    uint64_t lag_ns;        // replica.lag.time.max.ms
    uint64_t fetch_wait_ns; // replica.fetch.wait.max.ms
    // Consumers are sent to followers in their rack.
    bool followers_serve;
    bool handing_over; // the broker is shutting down
    bool suspended;    // the roles may be stale, so only reads of sole replicas are served (replica_suspend)
    // Counts changes of roles and ISRs since the owner last cleared it. Only the first REPLICA_LOGGED_MAX are logged.
    uint32_t changes;
    struct throttle leader_throttle; // leader.replication.throttled.rate
};
// Returns the front of a reactor's shards, or NULL if it has none.
struct shard *shard_on(struct reactor *r);
// Makes `o` the owner of the reactor's shards, which must exist, and returns their front. `o` has to outlive their last turn.
struct shard *replica_own(struct reactor *r, struct replica_owner *o);
// Calls `fn` for each partition on the reactor that is not closing.
void replica_each(struct shard *front, void (*fn)(void *arg, struct part *p), void *arg);
// Returns the log of a partition on the reactor of `front`, or NULL.
struct log *replica_find_log(struct shard *front, const struct sl_uuid *topic_id, int32_t partition);
bool replica_leads(const struct part *p);
struct log *replica_log(const struct part *p);
// Returns the partition's traffic counters.
const struct shard_use *replica_use(const struct part *p);
// Returns a slot for the owner's own pointer, which is NULL at first.
void **replica_user(struct part *p);

// ---- roles ------------------------------------------------------------------------------------------------------------------
// Another replica, as the metadata has it.
struct replica_peer {
    int32_t id;
    int64_t broker_epoch;     // -1: not registered
    uint64_t rack;            // from shard_rack; 0: none
    struct sl_uuid directory; // the id of its log directory
    bool syncs;               // it is known to run Sluice, and so reports only what is on its disk
    bool in_sync;             // it is in the ISR
    bool alive;               // registered and not fenced
    bool eligible;            // alive and not shutting down, so it may join the ISR
    bool leaves;              // a reassignment removes it
};
// What a leader has to know of the metadata. All fields come from the same image.
struct replica_lead {
    int32_t leader_epoch, partition_epoch;
    uint32_t min_in_sync;    // min.insync.replicas
    uint64_t rack;           // this broker's, from shard_rack
    bool throttled;          // the leader's replication throttle applies to this partition
    bool hand_over_asked;    // the controller has asked for a leadership transfer
    bool hand_over_moves;    // that transfer removes this replica, and min.insync.replicas stay in sync
    bool hand_over_demotes;  // the operator has demoted this broker
    bool followers_throttle; // followers outside of the ISR may pause between their fetches
    bool removes_slow;       // sluice.slow.replica.removal is on, and the cluster has the ELR
    const struct replica_peer *peers; // the other replicas; the array is copied
    uint32_t peers_n;
};
// These three set the role, and may be repeated. A partition rests at first. replica_lead leaves it resting during a truncation, after
// which replica_owner.wants_role is called, or if memory is lacking.
void replica_lead(struct part *p, const struct replica_lead *lead);
void replica_follow(struct part *p, int32_t leader_epoch);
void replica_rest(struct part *p);
// Fails the waiting requests; call it once replica_owner.suspended is set. The role stays, and so does an ISR proposal that may be in
// flight.
void replica_suspend(struct part *p);

// Sets whether the topic's write.caching may apply, which it may if the node could report this one replica as incomplete after a crash.
// It may not at first.
void replica_allow_caching(struct part *p, bool allowed);
// Returns false if every record that the replica has acknowledged is durable, and that stays so until its settings change.
bool replica_may_have_cached(const struct part *p);

// ---- resigning: docs/internals/health.md ----------------------------------------------------------------------------------------
// Makes this replica leave the ISR, and the leadership if it has that. Afterwards it follows, and rejoins when it has caught up. Nothing
// happens to the only in-sync replica. May be called any number of times; `why` is a static string, for the log.
void replica_resign(struct part *p, const char *why);
// Returns whether the partition's log directory is neither full nor stalled.
bool replica_disk_is_healthy(const struct part *p);
// Where the log of the leader in `leader_epoch` starts, and what the metadata of that epoch says of this replica.
struct leader_start {
    int32_t leader_epoch;
    int64_t offset; // the leader's log start offset
    int32_t epoch;  // the leader epoch of the record there, or of the leader's next one; -1: unknown
    bool electable; // this replica is in the ISR or the ELR
    // The partition can do without this replica's log: the ISR is too small for the high watermark to move, and min.insync.replicas other
    // replicas are electable.
    bool spare;
};
// Lets a follower that does not fetch, because its disk is full, delete what its leader has deleted. Nothing happens in another role or
// epoch.
void replica_learn_start(struct shard *front, const struct sl_uuid *topic_id, int32_t partition,
                         const struct leader_start *start);

// ---- the leader; nothing happens to a partition that does not lead ---------------------------------------------------------------
// Proposes an ISR without the followers that have lagged for replica.lag.time.max.ms, or are far slower than the others. Also proposes to
// add a follower that has caught up.
void leader_check_lag(struct part *p);
// Returns the follower for which the appends that complete now have waited longest, or -1 if that is unknown.
int32_t leader_slowest_follower(const struct part *p);

// A *proposal* is a new ISR for AlterPartition: the leader, and those of its peers for which leader_proposed returns true. It stands
// until the metadata changes the partition, or it is withdrawn.
struct leader_proposal {
    struct sl_uuid topic_id;
    int32_t partition, leader_epoch, partition_epoch;
    uint32_t peers_n; // the number of other replicas, proposed or not
    uint64_t sent_at; // for the owner: when it last sent the proposal; 0 at first
};
void leader_each_proposal(struct shard *front,
                          void (*fn)(void *arg, struct part *p, struct leader_proposal *q), void *arg);
// Returns whether the peer with that index is in the proposal, and sets its broker id and epoch.
bool leader_proposed(const struct part *p, uint32_t peer, int32_t *id, int64_t *broker_epoch);
// Withdraws the proposal of which `q` is a copy, because the controller will not carry it out.
void leader_withdraw(struct shard *front, const struct leader_proposal *q);

// ---- the follower -------------------------------------------------------------------------------------------------------------
// What to fetch next.
struct follower_position {
    int64_t offset;     // everything below is on this broker's disk or, with write caching, in its memory
    int64_t log_start;  // this replica's log start offset
    int32_t last_epoch; // the leader epoch of the record before `offset`; -1: not known
};
// Returns 0 and sets *out, or -EBUSY until replica_owner.idle is called. If the last response could not be applied, returns that -errno
// once. Returns -EIO while the log directory is offline.
int follower_position(struct part *p, struct follower_position *out);
// Returns whether the follower is still appending, writing or truncating.
bool follower_busy(const struct part *p);

// The next functions take the response to a fetch from that position, in the leader epoch that the replica follows.
//
// Appends batches, of which the last may be incomplete. `records` has to stay valid while the follower is busy, or until follower_keep.
void follower_append(struct part *p, const uint8_t *records, uint32_t bytes, int64_t high_watermark,
                     int64_t log_start);
// Copies the records that are not appended yet, so that the caller can reuse its buffer.
void follower_keep(struct part *p);
// The logs have diverged: the leader's newest epoch up to last_epoch is `epoch`, which ends at `end` (KIP-595). Truncates the log.
void follower_diverged(struct part *p, int32_t epoch, int64_t end);
// The position lies outside of the leader's log, which is [start, end). Truncates the log to `end`, or restarts it empty at `start`.
void follower_out_of_range(struct part *p, int64_t start, int64_t end);
// Drops the whole log, which then starts and ends at `offset`.
void follower_begin_anew(struct part *p, int64_t offset);
// Drops the whole log, and restarts it at `end`, the end of the leader's tiered records. The remote store supplies the state of the
// records from `log_start` to `end`, of which the last has `epoch`. If it cannot, follower_position returns -EREMOTEIO.
void follower_join(struct part *p, int64_t log_start, int64_t end, int32_t epoch);

// Sends consumers that have a client.rack to the broker `leader`. With -1 this follower serves them itself.
void follower_redirect(struct part *p, int32_t leader);

#endif
