// The structures of the replication service (repl.h), and the functions that its files share. `repl` has a `replicator` for each reactor
// with shards, a replicator has `fetcher`s, and a fetcher has a `followed` for each partition that it fetches. All but `repl` belong to one
// reactor. Times are monotonic ns of the reactor's clock.
//
// A *hand-over* is a planned change of leader, before which the partition *drains*: its followers get all its records. A *resignation* is a
// replica's request to leave the ISR. A replica that is out of the ISR and below the high watermark uses a separate *catch-up* fetcher.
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

// One millisecond, in ns.
#define REPL_MS UINT64_C(1000000)
enum {
    REPL_ARENA_MAX = 256 << 20, // bytes for a request and its response, without records
    REPL_QUIET_FAILURES = 10,   // so many failures in a row are normal in an election, and are not logged
};
// The timestamps of ListOffsets that have a meaning of their own.
enum { OFFSET_LATEST = -1, OFFSET_EARLIEST = -2, OFFSET_LATEST_TIERED = -5 };

// The service of one reactor.
struct replicator {
    struct service svc;
    struct replica_owner owner; // the callbacks and settings that the shards use
    struct repl *all;           // what all reactors share
    struct reactor *r;
    struct shard *shard; // the reactor's first shard, which stands for all of them
    const struct config *cfg;
    uint64_t version;                  // of the metadata image that the roles are from, plus one; 0: none yet
    uint32_t health_version;           // of the broker's health, as last applied
    uint64_t elr_version;              // of the image that has_elr is from, plus one
    bool has_elr;                      // the cluster has eligible leader replicas (KIP-966)
    struct throttle follower_throttle; // follower.replication.throttled.rate
    struct list_node fetchers;         // struct fetcher
    // For each group of log directories: until then a partition below min.insync.replicas catches up there, and others wait.
    uint64_t needed_until[SLOW_DISK_GROUPS];
    // Timers for: checking followers' lag; journalling high watermarks; sending ISR changes; asking for log starts on a full disk;
    // publishing which brokers are slow.
    struct timer lag, watermarks, alter, starts, slow_report;
    struct hand_overs {
        struct timer timer; // runs the next pass over all partitions (hand_overs.c)
        uint64_t due;       // of the timer, while it is armed
        // until then the next request waits for hand-overs that have just begun; 0: it does not wait
        uint64_t gathers_until;
        uint64_t rests_until; // no pass looks at a slow disk before this time
        int64_t resigns_from; // controllers before this epoch do not support resignations
        uint64_t report_at;   // when waiting hand-overs are next reported to the controller; 0: not planned
        bool disk_is_slow;    // the next pass looks for leaders on a slow disk
        bool asking;          // a request is under way
        // This reactor is counted in health.draining; it is counted in repl.handed_over.
        bool drains, drained_for_stop;
    } hand_overs;
    // An electable replica that lacks committed records, of which the node is asked whether its disk was rolled back.
    struct node_doubt doubt;
    struct repair *repair; // the repair of corrupt records that is under way; NULL: none
    bool doubting;         // a fiber asks the node about `doubt`
    bool altering;         // a fiber sends ISR changes to the controller
    bool asking_starts;    // a fiber asks leaders for their log starts
    bool leaving;          // the broker is shutting down, and its network services are stopping
    bool stopping;         // this service was asked to stop, and does so when `fibers` is 0
    uint32_t fibers;       // running fibers of repl_spawn
};

// The memory of all fetchers for responses above `ordinary` bytes; see large_responses.c.
struct large_responses {
    pthread_mutex_t lock;
    uint64_t limit, taken; // bytes that such responses may have together, and have now
    uint32_t ordinary;
    struct list_node queue; // struct large_turn: the fetchers that wait
};

// One fetcher's place in that queue, or its share of that memory.
struct large_turn {
    struct list_node node; // in the queue, while it waits
    uint32_t bytes;        // its part of large_responses.taken
};

// What the reactors share, by atomic operations unless it has a lock.
struct repl {
    struct health *health; // the broker's
    struct large_responses large;
    uint64_t leader_paid, follower_paid; // throttle.paid_until of the leaders' and the followers' throttle
    uint32_t handed_over;                // number of replicators that have drained for the shutdown
    uint32_t n;                          // length of `at`
    struct replicator at[];
};

// A partition of a fetcher. After the partition has left the fetcher, this stays until it is removed from the fetch session.
struct followed {
    struct followed_key {
        struct sl_uuid topic_id;
        int32_t partition;
    } key;
    UT_hash_handle hh;     // in fetcher.by_key
    struct list_node node; // on fetcher.parts or fetcher.parked
    struct fetcher *f;
    struct part *part; // the shard's partition; NULL: it has left this fetcher
    // the leader epoch that it follows, and the partition epoch, from the image
    int32_t epoch, partition_epoch;
    bool throttled, in_sync; // the follower throttle applies to it; it is in the ISR
    bool electable;          // it is in the ISR or the ELR, and has not reported a loss of records
    // It is in the ISR or the ELR, but has reported that it may lack records: its directory is LOST until it has reached `leader_end`.
    bool proving;
    bool verified;      // the leader of this epoch has found no divergence
    int64_t leader_end; // the leader's log end offset, for `proving`; -1: the leader was not asked yet
    bool in_session;    // the leader's fetch session has it, with `sent` and `sent_epoch`
    struct follower_position sent; // the position that a request last named
    int32_t sent_epoch;            // the leader epoch of that request; -1: it has to be named again
    bool parked;            // it is in the session and nothing has happened since `sent`, so requests skip it
    int64_t leader_start;   // the leader's log start offset, as last reported
    uint64_t lags_since;    // when leader_start last rose above this replica's log start
    int64_t had_committed;  // its highest high watermark before this leader truncated it
    bool asked;             // the request under way covers it, and it still follows in that epoch
    bool awaited;           // the fetcher waits for its append of the last response's records
    bool out_of_range;      // the last response said that its offset is out of range, or `tiered` is set
    bool tiered;            // it is to begin at the end of what the remote store has
    bool tried_tier;        // it has considered beginning there without being sent there (KIP-1023)
    uint32_t failures;      // failures in a row
    uint64_t failing_since; // when the first of those failures happened
    uint64_t not_before;    // the end of its backoff
    uint64_t reported_at;   // when a request first had `sent.offset`
    uint64_t read_until;    // until then consumers count as reading here, since one has waited here lately
    // For catch_up.c:
    bool needed;         // its partition is below min.insync.replicas
    bool yielded;        // it has waited for such a partition since its last response
    int64_t committed;   // the leader's high watermark, as last reported; INT64_MAX: not known yet
    int64_t lag;         // offsets by which it was below `committed` in the last round
    uint32_t patience;   // rounds left in which it need not gain, before it goes back to the catch-up fetcher
    uint32_t received;   // bytes of records in the last response; 0 once the next request is built
    double offset_bytes; // average bytes for each offset, in the last response that it has appended
};

// One connection to one leader, and the fiber that fetches over it.
struct fetcher {
    struct list_node node; // on replicator.fetchers
    struct replicator *x;
    int32_t leader; // its broker id
    // which of num.replica.fetchers it is, times SLOW_DISK_GROUPS, plus its group of log directories
    uint32_t lane;
    bool catches_up;         // it is a catch-up fetcher, whose appends are background work
    uint64_t window;         // bytes that catch-up work may have in flight on its disk (catch_up_account)
    bool disk_bound;         // the last response took longer to write than to receive
    double offset_bytes;     // the latest followed.offset_bytes, for partitions that have had no records yet
    struct followed *by_key; // hash table of all its partitions
    struct list_node parts; // partitions that each request visits; those that got records last are at the end
    struct list_node parked;     // partitions that requests skip
    uint64_t unparked_at;        // when a request last visited all partitions
    uint32_t following, awaited; // partitions that have not left; those whose appends it waits for
    // The longest wait of the next request at the leader, in ns, while a high watermark is missing or a new log start has to be reported.
    // UINT64_MAX: neither is the case.
    uint64_t commit_wait;
    bool out_of_range;                 // a partition has followed.out_of_range
    bool proving;                      // a partition may have followed.proving
    int32_t session_id, session_epoch; // of the fetch session; with epoch 0 the next request begins a new one
    struct arena arena;                // memory of one round's request and response
    struct peer peers[2];
    // They point into `peers`: the connection in use, and the one that may replace it.
    struct peer *peer, *spare;
    bool spare_opening;          // a fiber is opening `spare`
    bool spare_wanted;           // the request under way is to be abandoned once `spare` is open
    struct link_large_call call; // the Fetch under way; call.announced is not 0 if its response is large
    struct large_turn turn;      // for the memory of a large response
    struct link_request request; // the encoded Fetch
    int result;                  // of `call`: 0 or -errno; 1: it is under way
    const uint8_t *body;         // the response, in the connection's receive buffer
    uint32_t body_n;
    uint64_t added_at;         // when a partition was last added, or got a new leader epoch
    uint32_t failures;         // failed rounds in a row
    uint64_t responded_at;     // when the leader last responded, or else when the fetcher was created
    struct fiber_cond changed; // its fiber waits here
};

// repl.c
// Starts a fiber that the service's stop waits for. The fiber has to call repl_fiber_ends. It panics without memory.
void repl_spawn(struct replicator *x, fiber_fn fn, void *arg);
void repl_fiber_ends(struct replicator *x);

// roles.c. Gives one partition, or all, the role that the reactor's image has for it.
void roles_assign(struct replicator *x, struct part *p);
void roles_assign_all(struct replicator *x);
void roles_log_rest(struct replicator *x); // sums up the changes that were too many to log

// log_starts.c
void log_starts_watch(struct replicator *x); // call when a directory may have become full
void log_starts_due(struct timer *t);

// hand_overs.c
void hand_overs_due(struct timer *t);
void hand_overs_soon(struct replica_owner *o);          // replica_owner.hands_over
void hand_overs_for_slow_disk(struct replica_owner *o); // replica_owner.disk_is_slow

// alter.c
void alter_due(struct timer *t);

// fetcher.c
// Has a fetcher follow the partition from `leader` in the leader epoch `epoch`, or updates its entry. Returns the entry.
struct followed *fetcher_add(struct replicator *x, struct part *p, int32_t leader, int32_t epoch,
                             bool in_sync);
// Moves the partition to the fetcher that catches up, or back from it. Returns its entry there.
struct followed *fetcher_switch(struct followed *t);
void fetcher_remove(struct part *p); // does nothing if no fetcher has the partition
void fetcher_idle(struct part *p);   // the follower has finished its append or truncation
// Sends a follower's consumers to the leader while it is out of sync, or has not fetched for replica.lag.time.max.ms.
void fetcher_check_readers(struct part *p);
void fetcher_free(struct fetcher *f);
void followed_free(struct followed *t);
void followed_unpark(struct followed *t); // call whenever its position, role or state may change
struct followed *fetcher_find(const struct fetcher *f, const struct sl_uuid *topic_id, int32_t partition);
// How long to wait after so many failures in a row, in ns.
uint64_t fetcher_backoff(const struct fetcher *f, uint32_t failures);

// Fiber. Opens the connection to that broker if need be. Returns the version of Fetch, or -errno.
int fetcher_reach(struct replicator *x, struct peer *peer, int32_t broker);
struct kp_fetch_request;
// Puts this broker's id, and its epoch if that version has one, into a Fetch request.
void fetcher_identify(const struct replicator *x, struct kp_fetch_request *m, int16_t version);

// catch_up.c
// Returns the time before which the partition must not be fetched, because more urgent ones go first; or 0.
uint64_t catch_up_due_at(struct followed *t);
// Call once for each request that could fetch the partition from `offset`, while t->sent is still the previous position. Returns true if
// the partition has to move between the ordinary and the catch-up fetcher.
bool catch_up_must_switch(struct followed *t, int64_t offset);
// Call before a response's `bytes` of records are appended. Returns false if they are to be left for the ordinary fetcher.
bool catch_up_on_response(struct followed *t, uint32_t bytes, int64_t high_watermark);
struct kp_fetch_request;
void catch_up_on_progress(const struct followed *t); // it has received or written records
void catch_up_fill(const struct fetcher *f, struct kp_fetch_request *m);

// large_responses.c
void large_responses_init(struct large_responses *all, const struct config *cfg, uint32_t shards);
// Joins the queue. Returns true if the fetcher has left it, and may take `bytes`. Nobody is notified, so after false it has to poll.
bool large_turn_take(struct large_responses *all, struct large_turn *t, uint32_t bytes);
// Gives the fetcher's bytes back, or takes it out of the queue. It does nothing if the fetcher has no turn and does not wait.
void large_turn_end(struct large_responses *all, struct large_turn *t);

// repair.c
void repair_begin(struct replicator *x, struct part *p);  // nothing happens while another is under way
void repair_if_leading(void *replicator, struct part *p); // begins a leader's repair, if one is due
// Cancels the partition's repair if it was begun as the leader.
void repair_end_leading(struct replicator *x, const struct part *p);
void repair_cancel(struct replicator *x, const struct part *p);

// fetch_request.c
struct kp_fetch_response;
// Fills in the partitions and the session; the arrays of `m` are in the fetcher's arena. Returns whether any partition is fetched; if not,
// nothing has to be sent. *due is when the first partition that was left out can be fetched, or UINT64_MAX.
bool round_ask(struct fetcher *f, struct kp_fetch_request *m, uint64_t *due);
// Applies the response to the partitions. Returns false if the leader refused the request as a whole.
bool round_take(struct fetcher *f, const struct kp_fetch_response *m);
// Fiber. Asks the leader where its logs start and end, for partitions that were out of range, and moves them there. Returns 0 or -errno.
int round_find_ranges(struct fetcher *f);
// Fiber. Reports to the node which partitions with followed.proving have caught up. Returns 0 or -errno.
int round_prove(struct fetcher *f);

#endif
