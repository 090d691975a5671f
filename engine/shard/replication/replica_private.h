// In a cluster a partition has this state besides its log; see replica.h.
#ifndef SLUICE_ENGINE_SHARD_REPLICATION_REPLICA_PRIVATE_H
#define SLUICE_ENGINE_SHARD_REPLICATION_REPLICA_PRIVATE_H

#include "engine/base/canary.h"
#include "engine/shard/replication/damage.h"
#include "engine/shard/replication/hand_over.h"
#include "engine/shard/replication/replica.h"

struct log_history;
struct shard_row;

enum replica_role { REPLICA_RESTS, REPLICA_FOLLOWS, REPLICA_LEADS };

// One replica of a partition in the account of its log directory (slow_replicas.c).
struct slow_track {
    struct slow_account *account; // NULL: it is not measured
    uint64_t sample;              // the last of the account's samples that waited for this partition,
    int64_t offset;               // and at which offset
    int64_t known_end;            // as progress.end, but kept when it leaves the ISR; 0: not known
    bool behind;                  // it counts in the account's `behind`
    bool removed; // its removal was proposed because it is an outlier, and it has not returned
};

// What a leader knows of a follower.
struct progress {
    struct replica_peer is;
    int64_t end, log_start; // as it reported them; -1: it has not
    uint64_t current_until; // it has caught up lately enough until then
    uint64_t fetched_at;    // its last fetch,
    int64_t fetched_end;    // and the leader's appended end then
    bool paced;             // that fetch was background work (catch_up.h)
    bool catches_up;        // or the next one will be, as its response ends below the high watermark
    int32_t parked_session; // the fetch session that leaves this partition out until it changes; 0: none
    uint32_t parked_reactor;
    bool proposed;          // in the proposal, if there is one
    int64_t proposed_epoch; // its broker epoch when it was
    struct slow_track slow;
};

struct leading {
    int64_t epoch_start;
    int32_t partition_epoch;
    bool too_few, throttled; // too_few: in sync, for min.insync.replicas
    uint64_t rack;
    struct progress *peers;
    uint32_t peers_n, peers_in_sync;
    int32_t slowest; // the follower that last limited the high watermark, or -1
    struct leader_proposal proposal;
    bool hand_over_asked;   // in this partition epoch, and the controller has not refused it
    bool hand_over_moves;   // as in replica_lead
    bool hand_over_demotes; // likewise
    uint64_t quiet_until;   // no proposal before: the last one was refused
    uint64_t resends_until; // leader_awaits_resends
    bool removes_slow, followers_throttle;
    uint32_t min_in_sync;
    uint64_t began_at, written_at; // in this epoch; the latter only with removes_slow
};

struct following {
    const uint8_t *records; // still to be appended
    uint32_t bytes;
    uint8_t *kept; // their memory, if it is ours
    int64_t leader_start;
    int error;
};

// caching.c
struct caching {
    bool configured, allowed; // by the topic's settings; by replica_allow_caching
    enum { FLAG_NONE, FLAG_WRITING, FLAG_DURABLE } flag;
    int64_t cached_end; // behind the last batch that counts before it is durable
};

struct replica {
    struct part *part;
    void *user;
    enum replica_role role;
    bool had_role;
    int32_t epoch; // in which it leads or follows
    struct leading lead;
    struct hand_over hand_over; // it outlasts an epoch
    struct list_node held_back; // struct shard_append_part, by that
    struct list_node proposing; // on the row's `proposals`, while it has one
    struct list_node delayed;   // slow_replicas.c
    struct slow_track own_disk;
    struct following follow;
    bool catches_up; // this and the next: catch_up.h
    struct list_node awaits_slice;
    struct caching caching;
    bool redirects; // follower_redirect
    int32_t redirect_to;
    bool cut_anew; // this and the next two describe the truncation that has claimed the log
    int64_t cut_at;
    struct log_history *cut_after; // not NULL: it begins anew behind these remote records
    uint64_t joining;              // follower_join is under way, with this number
    uint64_t resigned_at;          // replica_resign, in this role; 0: never
    uint64_t incomplete_since;     // the cleaner has seen a replica out of sync since then; 0: it has not
};

// replica.c
void replica_open(struct part *p);
void replica_close(struct part *p);
void replica_free(struct part *p);
// 0, or why the partition does not take the append now.
int16_t replica_check_append(const struct part *p, const struct shard_append *a);
bool replica_may_log(const struct part *p); // counts a change in replica_owner.changes

// caching.c
void caching_configure(struct part *p, const struct log_config *cfg); // in place of log_set_config
void caching_change_shard(struct part *p, struct shard *from);        // after p->s has changed
void caching_on_append(struct part *p, const struct log_append *la);
bool caching_must_sync(const struct part *p, const struct batch_info *b); // of a follower's batch

// acks.c. Acknowledges the clients' appends below `end`, although this disk may lack them. `all`: also those with acks=all.
void acks_handed_over(struct part *p, int64_t end, bool all);
void acks_release_durable(struct part *p); // those with acks=1 that need not wait for the followers any more

// leader.c
void leader_update(struct part *p, const struct replica_lead *lead, bool begins);
// Whether it refused all batches until a moment ago. A gap in a producer's sequences is then most likely one of those, which
// comes again. librdkafka, told of the gap, takes a new epoch, and so doubles what the last leader stored and did not acknowledge.
bool leader_awaits_resends(const struct part *p);
void leader_expect_resends(struct part *p); // it has refused a batch, and may take the next in the same epoch
int64_t leader_own_end(const struct part *p); // the appended end
void leader_end(struct part *p);
// 0, or the error for a fetch of this follower. `epoch`: the leader epoch in its request, or -1.
int16_t leader_check_follower(const struct part *p, const struct shard_reader *who, int32_t epoch);
// A fetch that has neither an error nor a divergence says what its follower has.
void leader_on_fetch(struct part *p, const struct shard_reader *who, const struct shard_fetch_part *fp);
// After leader_on_fetch. True: fetches like this one would change nothing, and the session gets a report when that ends.
bool leader_park(struct part *p, const struct shard_fetch *f, const struct shard_fetch_part *fp);
void leader_unpark(struct part *p); // reports the partition to all sessions that have parked it
bool leader_holds_back(const struct part *p, const struct shard_reader *who);
void leader_on_sent(struct part *p, const struct shard_reader *who, const struct log_read *rd);
// So many of those bytes were discarded. The throttle counts at the read, so that it holds back the other partitions of that fetch.
void leader_on_unsent(struct part *p, uint32_t bytes);
// The follower that a consumer of this rack should read `offset` from; -1: the leader.
int32_t leader_prefer(const struct part *p, uint64_t rack, int64_t offset);
// The lowest log start of the replicas that are alive, and in sync or fetching.
int64_t leader_low_watermark(const struct part *p);

// slow_replicas.c
void slow_attach(struct part *p, struct progress *f); // after f->is or the role has changed
void slow_detach(const struct part *p, struct progress *f);
void slow_refresh(struct part *p);                // after a follower's end or the ISR has changed
void slow_on_append(struct part *p, int64_t end); // this and the next in any role
void slow_on_stored(struct part *p, uint64_t bytes, bool durable); // false: in the cache ring
void slow_on_sent(struct part *p, struct progress *f, uint32_t bytes);
void slow_on_fetch(struct part *p, struct progress *f, uint64_t rack);
bool slow_is_excluded(const struct part *p, const struct progress *f); // it has to leave the ISR, or stay out
// Of a follower outside of the ISR.
bool slow_stays_out(const struct part *p, const struct progress *f); // for seconds, whatever it fetches
void slow_stop(struct shard_row *row);
void slow_destroy(struct shard_row *row);

// follower.c
void follower_resume(struct part *p);          // there may be room now
void follower_fail(struct part *p, int error); // forgets what is still to be appended
void follower_tell_idle(struct part *p);
void follower_begin_after(struct part *p, struct log_history *h); // takes `h`, which is on malloc
void follower_follow_start(struct part *p, int64_t leader_start);
void follower_learn_start(struct part *p, const struct leader_start *start); // replica_learn_start

#endif
