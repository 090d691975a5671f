// These are the replication service's own structures; see repl.h.
#ifndef SLUICE_ENGINE_REPL_REPL_PRIVATE_H
#define SLUICE_ENGINE_REPL_REPL_PRIVATE_H

#include "engine/client/link_large.h"
#include "engine/client/peer.h"
#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/table.h"
#include "engine/meta/node/node.h"
#include "engine/repl/repl.h"
#include "engine/shard/replication/catch_up.h"
#include "engine/shard/replication/damage.h"
#include "engine/shard/health/health.h"
#include "engine/shard/replication/replica.h"
#include "engine/shard/health/slow_replicas.h"

#include <pthread.h>

#define REPL_MS UINT64_C(1000000)
enum {
    REPL_ARENA_MAX = 256 << 20, // a request and its answer, without records
    REPL_QUIET_FAILURES = 10,   // in a row are what an election brings, and not worth a warning
};

// The service of one reactor.
struct replicator {
    struct service svc;
    struct replica_owner owner;
    struct repl *all;
    struct reactor *r;
    struct shard *shard;
    const struct config *cfg;
    uint64_t version; // of the image that it has followed, plus one
    uint32_t health_version;
    uint64_t elr_version; // of the image that has_elr is from, plus one
    bool has_elr;
    struct throttle follower_throttle;
    struct list_node fetchers;
    uint64_t
        needed_until[SLOW_DISK_GROUPS]; // a partition below min.insync.replicas catches up on those disks
    struct timer lag, watermarks, alter, starts, slow_report;
    struct hand_overs {
        struct timer timer;
        uint64_t due;           // of the timer, while it is armed
        uint64_t gathers_until; // the next request waits for those that have just begun; 0: it does not
        uint64_t rests_until;   // no pass looks at a slow disk before
        int64_t resigns_from;   // controllers before this epoch take no resignation
        uint64_t report_at;     // the controller next hears of those that wait; 0: not planned
        bool disk_is_slow;      // the next pass looks at that
        bool asking;            // a request is under way
        bool drains, drained_for_stop; // it counts in health.draining; in repl.handed_over
    } hand_overs;
    struct node_doubt doubt;
    struct repair *repair; // NULL: none is under way
    bool doubting;         // a fiber asks the node about that
    bool altering;         // a fiber asks the controller
    bool asking_starts;
    bool leaving;  // the broker was asked to stop
    bool stopping; // and so was this service
    uint32_t fibers;
};

// The memory of all fetchers for responses above `ordinary` bytes; see large_responses.c.
struct large_responses {
    pthread_mutex_t lock;
    uint64_t limit, taken; // bytes
    uint32_t ordinary;
    struct list_node queue;
};

struct large_turn {
    struct list_node node; // in the queue, while it waits
    uint32_t bytes;        // that it has taken
};

// What the reactors share, by atomic operations unless it has a lock.
struct repl {
    struct health *health;
    struct large_responses large;
    uint64_t leader_paid, follower_paid; // throttle.h
    uint32_t handed_over;                // replicators
    uint32_t n;
    struct replicator at[];
};

// A partition of a fetcher. It outlives its part there until the leader's session has forgotten it.
struct followed {
    struct followed_key {
        struct sl_uuid topic_id;
        int32_t partition;
    } key;
    UT_hash_handle hh;
    struct list_node node;
    struct fetcher *f;
    struct part *part; // NULL: it has left
    int32_t epoch, partition_epoch;
    bool throttled, in_sync;
    bool electable;     // in sync, or among the eligible replicas
    bool proving;       // among those, but its directory is LOST until it has reached `leader_end`
    bool verified;      // the leader of this epoch has found no divergence
    int64_t leader_end; // -1: the leader was not asked yet
    bool in_session;    // with what was sent last:
    struct follower_position sent;
    int32_t sent_epoch;
    bool parked; // in the session, and nothing has happened to it since `sent`: requests do not visit it
    int64_t leader_start;   // the leader's log start, as last reported
    uint64_t lags_since;    // when that last rose above its own
    int64_t had_committed;  // its high watermark before this leader truncated it
    bool asked;             // the request under way has it, and it still follows in that epoch
    bool awaited;           // it appends what the last answer brought
    bool out_of_range;      // the last answer said so
    bool tiered;            // or that the records have moved to the remote store, where it is to begin
    bool tried_tier;        // it has asked for that unprompted (KIP-1023)
    uint32_t failures;      // in a row
    uint64_t failing_since; // the first of them
    uint64_t not_before;
    uint64_t reported_at; // when a request first had `sent.offset`
    uint64_t read_until;  // a consumer has waited here lately
    // catch_up.c
    bool needed;         // its partition is below min.insync.replicas
    bool yielded;        // it has waited for such a partition since its last response
    int64_t committed;   // the leader's high watermark, as last reported; INT64_MAX: it was not
    int64_t lag;         // offsets below that, when it was last asked for
    uint32_t patience;   // rounds in which it need not gain, before it leaves the ordinary fetcher
    uint32_t received;   // bytes of records in that response
    double offset_bytes; // for each offset, in the last response that it has appended
};

// One connection to one leader, and the fiber that fetches over it.
struct fetcher {
    struct list_node node;
    struct replicator *x;
    int32_t leader;
    uint32_t lane;           // of num.replica.fetchers
    bool catches_up;         // its partitions are behind, and it is background work
    uint64_t window;         // of their disk: catch_up_account
    bool disk_bound;         // the last response took longer to write than to get
    double offset_bytes;     // of any of them, for those that have had no records yet
    struct followed *by_key; // hash
    struct list_node parts;  // those that got records last are at the end
    struct list_node parked; // the others
    uint64_t unparked_at;    // when a request last visited all
    uint32_t following, awaited;
    // ns after which the request is to bring a missing high watermark, or to make way for a new log start; UINT64_MAX: neither
    uint64_t commit_wait;
    bool out_of_range; // one of them is
    bool proving;      // one of them may be
    int32_t session_id, session_epoch;
    struct arena arena; // of one round
    struct peer peers[2];
    struct peer *peer, *spare; // of those: the one that it fetches over, and the one that may replace it
    bool spare_opening;        // a fiber does that
    bool spare_wanted;         // by the request under way
    struct link_large_call call;
    struct large_turn turn;
    struct link_request request;
    int result; // of the call; 1: under way
    const uint8_t *body;
    uint32_t body_n;
    uint64_t added_at;         // when a partition last came, or got a new epoch
    uint32_t failures;         // rounds in a row
    uint64_t responded_at;     // when the leader last responded, or else when this was made
    struct fiber_cond changed; // its fiber waits here
};

// repl.c
void repl_spawn(struct replicator *x, fiber_fn fn, void *arg);
void repl_fiber_ends(struct replicator *x);

// roles.c. Gives one partition, or all, the role that the reactor's image has for it.
void roles_assign(struct replicator *x, struct part *p);
void roles_assign_all(struct replicator *x);
void roles_log_rest(struct replicator *x); // sums up the changes that were too many to log

// log_starts.c
void log_starts_watch(struct replicator *x); // a directory may have become full
void log_starts_due(struct timer *t);

// hand_overs.c
void hand_overs_due(struct timer *t);
void hand_overs_soon(struct replica_owner *o);          // replica_owner.hands_over
void hand_overs_for_slow_disk(struct replica_owner *o); // replica_owner.disk_is_slow

// alter.c
void alter_due(struct timer *t);

// fetcher.c
struct followed *fetcher_add(struct replicator *x, struct part *p, int32_t leader, int32_t epoch,
                             bool in_sync);
// Moves the partition to the fetcher that catches up, or back from it. Returns its entry there.
struct followed *fetcher_switch(struct followed *t);
void fetcher_remove(struct part *p); // if a fetcher has it
void fetcher_idle(struct part *p);
// If it is a follower that is out of sync, or has not fetched for replica.lag.time.max.ms, its consumers go to the leader.
void fetcher_check_readers(struct part *p);
void fetcher_free(struct fetcher *f);
void followed_free(struct followed *t);
void followed_unpark(struct followed *t); // whenever its position, its role or its state may change
struct followed *fetcher_find(const struct fetcher *f, const struct sl_uuid *topic_id, int32_t partition);
// How long to wait after so many failures in a row, in ns.
uint64_t fetcher_backoff(const struct fetcher *f, uint32_t failures);

// Fiber. Opens the connection to that broker if need be. Returns the version of Fetch, or -errno.
int fetcher_reach(struct replicator *x, struct peer *peer, int32_t broker);
struct kp_fetch_request;
void fetcher_identify(const struct replicator *x, struct kp_fetch_request *m,
                      int16_t version); // as this replica's

// catch_up.c
// From when it may be asked for; 0: at any time.
uint64_t catch_up_due_at(struct followed *t);
// Once for each request that could ask for it from `offset`; `t->sent` is still the position before. True: it belongs to the other
// fetcher now.
bool catch_up_must_switch(struct followed *t, int64_t offset);
// Before its records, of so many bytes, are appended. False: they are to be left for the other fetcher.
bool catch_up_on_response(struct followed *t, uint32_t bytes, int64_t high_watermark);
struct kp_fetch_request;
void catch_up_on_progress(const struct followed *t); // it has received or written records
void catch_up_fill(const struct fetcher *f, struct kp_fetch_request *m);

// large_responses.c
void large_responses_init(struct large_responses *all, const struct config *cfg, uint32_t shards);
// Joins the queue. True: it has left it with the bytes. Nobody is notified, so it has to ask again.
bool large_turn_take(struct large_responses *all, struct large_turn *t, uint32_t bytes);
void large_turn_end(struct large_responses *all, struct large_turn *t); // also if it waits, or has none

// repair.c
void repair_begin(struct replicator *x, struct part *p);  // nothing happens while another is under way
void repair_if_leading(void *replicator, struct part *p); // begins one that is due
void repair_end_leading(struct replicator *x,
                        const struct part *p); // cancels one that it began as the leader
void repair_cancel(struct replicator *x, const struct part *p);

// fetch_request.c
struct kp_fetch_response;
// Fills in the partitions and the session; `m` lives in the fetcher's arena. Returns whether any partition is asked for; if not,
// nothing has to be sent. *due: when one of the others may be; UINT64_MAX: there are none.
bool round_ask(struct fetcher *f, struct kp_fetch_request *m, uint64_t *due);
// Hands the answer to the partitions. False: the leader refused the request as a whole.
bool round_take(struct fetcher *f, const struct kp_fetch_response *m);
// Fiber. Finds out where the leader's logs lie for those that were out of range. 0 or -errno.
int round_find_ranges(struct fetcher *f);
// Fiber. Reports to the node which of those that are `proving` have caught up. 0 or -errno.
int round_prove(struct fetcher *f);

#endif
