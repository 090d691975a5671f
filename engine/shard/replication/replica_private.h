// The replication state that a partition has in a cluster besides its log (struct replica), and the functions on it that the shard's
// files share. replica.h is the interface for engine/repl, the *owner*.
//
// A replica leads, follows or *rests* (serves nobody). A leader uses `struct leading`, with a `struct progress` for each follower; a
// follower uses `struct following`. A *proposal* is an ISR change that the leader has asked the controller for. A *row* is the shards of
// one reactor. Everything runs on that reactor, and times are ns on its clock.
#ifndef SLUICE_ENGINE_SHARD_REPLICATION_REPLICA_PRIVATE_H
#define SLUICE_ENGINE_SHARD_REPLICATION_REPLICA_PRIVATE_H

#include "engine/base/canary.h"
#include "engine/shard/replication/damage.h"
#include "engine/shard/replication/hand_over.h"
#include "engine/shard/replication/replica.h"

struct log_history;
struct shard_row;

enum replica_role { REPLICA_RESTS, REPLICA_FOLLOWS, REPLICA_LEADS };

// Links one replica of a partition to the *account* that times the writes of its log directory, one *sample* at a time
// (engine/shard/health/slow_replicas.c).
struct slow_track {
    struct slow_account *account; // NULL: the replica is not measured
    uint64_t sample;              // the number of the account's last sample that waited for this partition
    int64_t offset;    // the follower's end when that sample began; for the own disk, the end to reach
    int64_t known_end; // as progress.end, but kept when it leaves the ISR; 0: not known
    bool behind;       // this partition is counted in the account's `behind`
    bool removed;      // its removal from the ISR was proposed for slowness, and it has not returned
};

// What a leader knows of a follower.
struct progress {
    struct replica_peer is;  // what the metadata says about the follower
    int64_t end, log_start;  // the offsets in its last fetch; -1: it has not fetched
    uint64_t current_until;  // it counts as caught up until then (replica.lag.time.max.ms)
    uint64_t fetched_at;     // the time of its last fetch
    int64_t fetched_end;     // the leader's appended end at that fetch; INT64_MAX: there was none
    bool paced;              // that fetch was background work (catch_up.h)
    bool catches_up;         // `paced`, or the next fetch will be, as this one ends below the high watermark
    int32_t parked_session;  // the fetch session that leaves this partition out until it changes; 0: none
    uint32_t parked_reactor; // the reactor that has that session
    bool proposed;           // it is in the proposal, if there is one
    int64_t proposed_epoch;  // its broker epoch when it was proposed to join
    struct slow_track slow;
};

// A leader's state. It is cleared when the role or the leader epoch changes.
struct leading {
    int64_t epoch_start; // the offset at which this leader epoch began
    int32_t partition_epoch;
    bool too_few, throttled; // the ISR is below min.insync.replicas; the leader's throttle applies
    uint64_t rack;           // this broker's, from shard_rack
    struct progress *peers;  // the other replicas; owned
    uint32_t peers_n, peers_in_sync;
    int32_t slowest;                 // the follower that last limited the high watermark, or -1
    struct leader_proposal proposal; // valid while replica.proposing is linked
    // The controller has asked for a transfer in this partition epoch, and not refused it.
    bool hand_over_asked;
    bool hand_over_moves;   // as in replica_lead
    bool hand_over_demotes; // as in replica_lead
    uint64_t quiet_until;   // no proposal is made before then, because the last one was refused
    uint64_t resends_until; // leader_awaits_resends is true until then
    bool removes_slow, followers_throttle; // slow replicas are removed from this ISR; as in replica_lead
    uint32_t min_in_sync;                  // min.insync.replicas
    uint64_t began_at, written_at;         // when this epoch began; its last append, only with removes_slow
};

// A follower's state: the Fetch response that it is applying.
struct following {
    const uint8_t *records; // the batches that are still to be appended
    uint32_t bytes;         // their length
    uint8_t *kept;          // the copy that follower_keep made of them; NULL: the fetcher's buffer has them
    int64_t leader_start;   // the leader's log start offset in that response
    int error;              // 0, or the -errno that follower_position returns next
};

// The state of write caching (caching.c). The *flag* tells the next start that this replica may have lost cached records.
struct caching {
    bool configured, allowed; // write.caching is set for the topic; replica_allow_caching permits it
    enum { FLAG_NONE, FLAG_WRITING, FLAG_DURABLE } flag;
    int64_t cached_end; // the offset after the last batch that may be acknowledged before it is durable
};

struct replica {
    struct part *part;
    void *user; // the owner's pointer (replica_user)
    enum replica_role role;
    bool had_role; // the replica has led or followed since it was opened
    int32_t epoch; // the leader epoch in which it leads or follows
    struct leading lead;
    struct hand_over hand_over; // outside of `lead`, since it outlasts a leader epoch
    struct list_node held_back; // the appends (struct shard_append_part) that the hand-over holds back
    struct list_node proposing; // on the row's `proposals`, while the leader has a proposal
    struct list_node delayed;   // on slow_watch.delayed, while the leader waits for a slow replica
    struct slow_track own_disk; // the timing of this replica's own writes
    struct following follow;
    bool catches_up;               // the follower's appends are background work (catch_up.h)
    struct list_node awaits_slice; // on catch_up.waiting, while those appends have to wait
    struct caching caching;
    bool redirects; // consumers with a client.rack are sent to the broker `redirect_to`
    int32_t redirect_to;
    bool cut_anew;                 // the truncation under way drops the whole log
    int64_t cut_at;                // the offset of that truncation, or of a roll
    struct log_history *cut_after; // not NULL: the log restarts after these remote records; owned
    uint64_t joining;              // the number of the follower_join under way; 0: none
    uint64_t resigned_at;          // when replica_resign last took effect in this role; 0: never
    uint64_t incomplete_since;     // since when the cleaner has seen a replica out of sync; 0: it has not
};

// ---- replica.c
void replica_open(struct part *p);
void replica_close(struct part *p);
void replica_free(struct part *p);
// Returns 0, or the Kafka error with which the partition refuses the append now.
int16_t replica_check_append(const struct part *p, const struct shard_append *a);
// Counts a change in replica_owner.changes, and returns whether it may still be logged.
bool replica_may_log(const struct part *p);

// ---- caching.c
// Use in place of log_set_config.
void caching_configure(struct part *p, const struct log_config *cfg);
// Call after p->s has changed in a move between log directories.
void caching_change_shard(struct part *p, struct shard *from);
void caching_on_append(struct part *p, const struct log_append *la);
// Returns whether a follower may acknowledge this batch only from disk.
bool caching_must_sync(const struct part *p, const struct batch_info *b);

// ---- acks.c
// Acknowledges the clients' appends below `end`, although this disk may lack them. `all`: also those with acks=all.
void acks_handed_over(struct part *p, int64_t end, bool all);
void acks_release_durable(struct part *p); // those with acks=1 that need not wait for the followers any more

// ---- leader.c
// Takes new metadata. `begins`: the leader epoch is new.
void leader_update(struct part *p, const struct replica_lead *lead, bool begins);
// Returns whether this partition refused all batches until a moment ago. A gap in a producer's sequence numbers is then most likely such
// a batch, which will be sent again. If librdkafka got an error for the gap, it would take a new producer epoch, and so duplicate what
// the last leader stored but did not acknowledge.
bool leader_awaits_resends(const struct part *p);
// The leader has refused a batch, and may accept the next in the same epoch.
void leader_expect_resends(struct part *p);
// Returns the log's appended end.
int64_t leader_own_end(const struct part *p);
// Frees and clears the leader's state.
void leader_end(struct part *p);
// Returns 0, or the Kafka error for a fetch of this follower. `epoch` is the leader epoch in its request, or -1.
int16_t leader_check_follower(const struct part *p, const struct shard_reader *who, int32_t epoch);
// Takes the follower's progress from a fetch that has neither an error nor a divergence.
void leader_on_fetch(struct part *p, const struct shard_reader *who, const struct shard_fetch_part *fp);
// Call after leader_on_fetch. Returns true if the partition is *parked*: more fetches like this one would change nothing, so the fetch
// session may skip it until the shard reports a change.
bool leader_park(struct part *p, const struct shard_fetch *f, const struct shard_fetch_part *fp);
// Reports a change to all sessions that have parked the partition.
void leader_unpark(struct part *p);
// Returns whether the replication throttle keeps this follower from getting records now.
bool leader_holds_back(const struct part *p, const struct shard_reader *who);
// Call when records were read for a follower.
void leader_on_sent(struct part *p, const struct shard_reader *who, const struct log_read *rd);
// That many bytes of such a read were discarded. The throttle counts at the read, so that it holds back the other partitions of the same
// fetch.
void leader_on_unsent(struct part *p, uint32_t bytes);
// Returns the follower from which a consumer in this rack should read `offset`, or -1 for the leader.
int32_t leader_prefer(const struct part *p, uint64_t rack, int64_t offset);
// Returns the lowest log start offset of the replicas that are alive, and in sync or fetching.
int64_t leader_low_watermark(const struct part *p);

// ---- slow_replicas.c
// Call after f->is or the role has changed.
void slow_attach(struct part *p, struct progress *f);
void slow_detach(const struct part *p, struct progress *f);
// Call after a follower's end or the ISR has changed.
void slow_refresh(struct part *p);
// Call after an append, in any role.
void slow_on_append(struct part *p, int64_t end);
// Call in any role when bytes have become durable or, if not `durable`, have reached the cache ring.
void slow_on_stored(struct part *p, uint64_t bytes, bool durable);
void slow_on_sent(struct part *p, struct progress *f, uint32_t bytes);
void slow_on_fetch(struct part *p, struct progress *f, uint64_t rack);
// Returns whether the follower has to leave the ISR, or stay out of it, for slowness.
bool slow_is_excluded(const struct part *p, const struct progress *f);
// For a follower outside of the ISR: returns whether it stays out for some more seconds, whatever it fetches.
bool slow_stays_out(const struct part *p, const struct progress *f);
void slow_stop(struct shard_row *row);
void slow_destroy(struct shard_row *row);

// ---- follower.c
// Continues the appends, which may have memory and space now.
void follower_resume(struct part *p);
// Drops the records that are still to be appended, and stores `error`, which may be 0, for follower_position.
void follower_fail(struct part *p, int error);
// Calls replica_owner.idle if the follower is no longer busy.
void follower_tell_idle(struct part *p);
// Restarts the log after the remote records in `h`. Takes ownership of `h`, which is from malloc.
void follower_begin_after(struct part *p, struct log_history *h);
// Raises the log start offset towards the leader's.
void follower_follow_start(struct part *p, int64_t leader_start);
// Implements replica_learn_start.
void follower_learn_start(struct part *p, const struct leader_start *start);

#endif
