// This header declares the controller's rules. Each is a function from the committed image and a request to
// records and a response: no I/O, no clock but the decision's. control.c runs them in the metadata's worker,
// one decision per commit.
#ifndef SLUICE_ENGINE_META_CONTROL_CONTROL_PRIVATE_H
#define SLUICE_ENGINE_META_CONTROL_CONTROL_PRIVATE_H

#include "engine/base/canary.h"
#include "engine/meta/control/control.h"
#include "engine/meta/control/log_report.h"
#include "engine/meta/meta_private.h"

// ---- sessions.c: what the active controller knows of brokers beyond the log ---------------------------------------------
struct session {
    int32_t id;
    uint64_t deadline;         // ns; 0: it has no session
    int64_t applied;           // the metadata offset of its last heartbeat
    int64_t moved_at;          // in a controlled shutdown: an offset by which it led nothing; 0: not yet
    int32_t excess_epoch;      // of its last heartbeat: log_limits_excess_epoch
    uint64_t lowered_capacity; // likewise: capacity_own_lowered
    // It may be dead: no heartbeat since this controller took over or its connection ended, or for half a session.
    bool silent;
    // It was silent, and then asked to be fenced, as a restarted broker does. This is when the session of its last run would have ended.
    // It outlasts a registration, and is 0 once the broker is unfenced.
    uint64_t expected_until;
    bool hands_over;               // it has reported so since the last rule_watch_hand_overs
    uint64_t serving_since;        // when it was unfenced, or this controller took over
    uint64_t distrust, trusted_at; // balance.c: for how long and until when it gets no leaderships back
    struct comeback {              // balance.c; it outlasts a registration
        uint64_t of;               // the serving_since that it is about
        uint64_t in_sync_since;    // in all of its partitions; 0: it is not
        uint64_t not_before;       // a broker that comes back before then waits for the periodic election
        bool owed;
    } comeback;
};
// A partition that came back from having no leader, under a replica that is not its preferred one.
struct displaced {
    struct sl_uuid topic;
    int32_t index;
    uint64_t until; // from then on it is left to the periodic election
};
struct sessions {
    struct session *v;
    uint32_t n;
    uint64_t term;   // broker.session.timeout.ms, in ns
    uint64_t looked; // when sessions_expired last ran
    uint64_t
        balance_interval; // leader.imbalance.check.interval.seconds, in ns; 0: no automatic preferred elections
    struct displaced *displaced;
    uint32_t displaced_n, displaced_cap;
    struct loss *losses; // losses.c
    struct asked *asked; // asked.c
};
// Forgets all, and gives each unfenced broker a whole term.
void sessions_begin(struct sessions *s, const struct meta_image *img, uint64_t term, uint64_t now);
void sessions_free(struct sessions *s);
struct session *session_of(struct sessions *s, int32_t id); // made if need be; valid until another is
// Before each decision, since requests that have waited for a slow commit come before the next check of the sessions.
void sessions_note_silence(struct sessions *s, uint64_t now);
// The unfenced broker whose session ran out first; -1: none. To be called several times a second.
int32_t sessions_expired(struct sessions *s, const struct meta_image *img, uint64_t now);

// ---- decision.c -------------------------------------------------------------------------------------------------------
// A decision sees the image, and on top of it what it has changed itself.
struct decision {
    const struct meta_image *img;
    const struct meta *state;  // has the brokers' progress, which images leave out
    struct sessions *sessions; // NULL on a lone broker
    uint64_t now;
    uint64_t waited;  // ns, its request in the queue
    int64_t offset;   // of its first record
    int64_t next_pid; // the first producer id that nobody has
    int16_t level;    // metadata.version
    bool elr;
    struct recs rs;
    struct meta_broker *broker; // the one registration that it changes, or NULL
    struct changed *changed;    // partitions
    uint32_t unclean_elections;
    bool amends; // its only record is a running broker's registration
    // The first time at which a partition stops waiting for its last leader; 0: none waits.
    uint64_t elects_at;
    // recovery.c
    const struct log_queries *logs; // what replicas have reported; may be NULL
    struct log_wanted *wanted;      // partitions whose election needs such reports, last first
    bool trial;                     // its records will be dropped
    bool recheck;                   // an election was put off, and is to be tried again soon
};
void decision_begin(struct decision *d, const struct meta *m, struct sessions *s, uint64_t now);
void decision_end(struct decision *d);
// Runs the rule of a request. Returns the error of the whole, which decision_refuse makes the answer.
int16_t decision_make(struct decision *d, struct meta_control *c);
void decision_refuse(struct meta_control *c, int16_t error);
const struct meta_broker *decision_broker(const struct decision *d, int32_t id);
bool decision_knows(const struct decision *d, int32_t broker, int64_t epoch);
// NULL: there is none; `t` may be NULL.
const struct meta_partition *decision_partition(const struct decision *d, const struct meta_topic *t,
                                                int32_t index);
void decision_note(struct decision *d, const struct meta_topic *t, int32_t index,
                   const struct meta_partition *p);
// Zeroed; n may be negative, as of a null array. Panics on lack of memory.
void *control_array(struct arena *a, int64_t n, size_t size);
__attribute__((format(printf, 2, 3))) struct kp_str control_text(struct arena *a, const char *fmt, ...);

// Partitions that one ElectLeaders or AlterPartitionReassignments may name: each may be answered with a text.
enum { NAMED_PARTITIONS_MAX = 100000 };

static inline bool broker_serves(const struct meta_broker *b)
{
    return b && !b->fenced && !b->shutting_down;
}

// ---- change.c: one partition --------------------------------------------------------------------------------------------
struct ids {
    const int32_t *v;
    uint32_t n;
};
#define IDS(p, list) ((struct ids){(p)->list, (uint32_t)(p)->list##_n})
static inline bool ids_have(struct ids a, int32_t id)
{
    return meta_ids_have(a.v, a.n, id);
}
bool ids_equal(struct ids a, struct ids b); // in order
bool ids_within(struct ids a, struct ids b);
// In the order of `a`, and in the decision's memory.
struct ids ids_without(struct decision *d, struct ids a, struct ids b);
struct ids ids_join(struct decision *d, struct ids a, struct ids b);

// An election that has outlasted one rule_repeat_hand_overs, and ends at the next. It is stored like those of enum meta_hand_over.
enum { HAND_OVER_OLD_ELECTION = META_HAND_OVER_MOVE + 1 };

// What is wanted of a partition: change_begin fills in what is, and the caller edits that.
struct change {
    struct decision *d;
    const struct meta_topic *topic;
    int32_t index;
    const struct meta_partition *was;
    struct ids replicas, isr, adding, removing;
    bool recovering;
    bool preferred;  // the first replica takes over from a sound leader
    bool returns;    // the same, if change_may_return, and the leader may decline
    bool repeats;    // rule_repeat_hand_overs
    bool drained;    // a planned change does not wait: the leader has handed over, or is passed over
    int32_t laggard; // if it is passed over: the follower that it has reported as behind; -1: none
    bool unclean;    // a replica that may lack records may lead; from the topic's configuration
    bool forced;     // an operator asks for that: it waits for no replica that is down
    int32_t lost;    // a broker that may have lost records; -1: none
    bool touch;      // the partition epoch rises even if nothing changes
    int32_t moved;   // a broker whose replica is in `dir` now; -1: none
    struct sl_uuid dir;
    // change_settle's
    int32_t leader;
    struct ids elr;
    int8_t hand_over; // the leader stays until it has
    bool went_unclean;
    bool recovery_due; // no leader now, but an unclean election follows
};
void change_begin(struct change *c, struct decision *d, const struct meta_topic *t, int32_t index);
// Whether a replica may lead or be in sync: its broker serves, and its directory is online.
bool change_usable(const struct change *c, int32_t broker);
// The first replica; or the first in sync that is not demoted, if that replica or the leader is demoted.
int32_t change_preferred(const struct change *c);
// Whether only its unsynced directory id (meta.h) keeps it from that. If recovery_elect chooses it, it gets the real id back.
bool change_usable_but_unsynced(const struct change *c, int32_t broker);
// Whether a planned change of leader would wait for the leader to hand over.
bool change_can_hand_over(const struct change *c);
// Whether the first replica may get the leadership back without an election.
bool change_may_return(const struct change *c);
// Takes unusable replicas out of the ISR, completes a reassignment, elects.
void change_settle(struct change *c);
// Adds the record of a settled change. False: nothing changes.
bool change_record(struct change *c);

// ---- recovery.c: elections among replicas that may all lack records -----------------------------------------------------
struct log_query { // of one partition
    UT_hash_handle hh;
    struct sl_uuid topic_id;
    const char *topic;
    int32_t index, leader_epoch;
    struct log_report *reports; // one for each replica that could lead
    uint32_t reports_n;
};
struct log_queries {
    struct arena arena;
    struct log_query *all; // those of a topic are adjacent
};
// The queries that a decision wants, without results. They do not point into it.
void log_queries_init(struct log_queries *q, const struct decision *d);
void log_queries_free(struct log_queries *q);
// NULL: that replica is not queried.
struct log_report *log_queries_report(const struct log_queries *q, struct kp_str topic, int32_t index,
                                      int32_t broker);
// The leader for a partition that has no clean candidate, or NO_LEADER. May add to the decision's `wanted`.
int32_t recovery_elect(struct change *c);

// ---- losses.c: replicas that have lost records although their disk is there ---------------------------------------------
void losses_note(const struct change *c); // a change that is recorded
// Whether nobody is electable, and every replica has reported such a loss and serves with that disk. Then waiting brings nothing back.
bool losses_cover_all(const struct change *c);
void losses_clear(struct sessions *s);

// ---- balance.c: when preferred leaders are elected automatically --------------------------------------------------------
void balance_note(const struct change *c); // a change that is recorded
bool balance_trusts(const struct decision *d, int32_t broker);
// Those that may be out of an ISR for their slowness. The list lives as long as the decision.
struct ids balance_slow_brokers(struct decision *d);
// Those that have come back, and are to get their leaderships now. To be called about twice a second; the list is like the last one.
struct ids balance_owed_brokers(struct decision *d);
void balance_settle(struct decision *d, struct ids brokers); // all their partitions were visited
// Elects the preferred leaders of displaced partitions that are in sync by now.
void rule_restore_preferred(struct decision *d);

// ---- asked.c: hand-overs that leaders were asked for --------------------------------------------------------------------
struct kp_alter_partition_request;
void asked_begin(struct sessions *s, const struct meta_image *img); // those of an earlier controller
void asked_clear(struct sessions *s);
void asked_note(const struct change *c); // a change that is recorded
void asked_note_request(
    const struct change *c); // an operator wants this election, which waits for the leader
int16_t
asked_leader_version(const struct change *c); // of the feature META_FEATURE_HAND_OVER; 0: it lacks that
void asked_take_report(struct decision *d, const struct kp_alter_partition_request *in);
int32_t asked_laggard(const struct change *c); // the follower for which the leader waits; -1: none is known
// Whether the leader has been silent for a while, so that the change is about to go ahead.
bool asked_is_silent(const struct change *c);
struct kp_str asked_obstacle(const struct change *c, struct arena *a); // sentences for the operator
void rule_watch_hand_overs(struct decision *d);                        // once a second

// ---- awaited.c: ElectLeaders requests that wait for hand-overs, on the list `all` ---------------------------------------
#define NO_PREFERRED_REPLICA "The preferred replica is not alive and in sync."
// For one whose decision is committed. True: the job waits, and awaited_review finishes it.
bool awaited_add(struct meta *m, struct sessions *s, struct list_node *all, struct meta_job *job);
void awaited_review(struct meta *m, struct sessions *s, struct list_node *all,
                    bool active); // after each image, and periodically

// ---- the rules ----------------------------------------------------------------------------------------------------------
// brokers.c
int16_t rule_heartbeat(struct decision *d, struct meta_control *c);
int16_t rule_producer_ids(struct decision *d, struct meta_control *c);
void rule_fence(struct decision *d, int32_t id);
void rule_unregister(struct decision *d, int32_t id);
// A registration, to be edited; broker_review then draws the consequences for its partitions.
struct meta_broker *broker_edit(struct decision *d, int32_t id);
void broker_review(struct decision *d, bool lost);
bool dirs_have(const struct sl_uuid *dirs, int64_t n, const struct sl_uuid *dir);
// register.c
int16_t rule_register_broker(struct decision *d, struct meta_control *c);
int16_t rule_register_controller(struct decision *d, struct meta_control *c);
// replicas.c
bool broker_heard_lately(struct decision *d, int32_t broker);
int16_t rule_alter_partition(struct decision *d, struct meta_control *c);
int16_t rule_assign_dirs(struct decision *d, struct meta_control *c);
// elections.c. The periodic ones return true when more is to be done.
int16_t rule_elect_leaders(struct decision *d, struct meta_control *c);
bool rule_balance(struct decision *d);
bool rule_return_leaderships(struct decision *d);
bool rule_leaderless(struct decision *d);
void rule_repeat_hand_overs(struct decision *d); // a leader that has loaded a snapshot does not know of them
// Whether one of `brokers` has no room for further leader epochs of the partition; `why` then names it and the cure. This refuses only
// what a client asks for while the partition has a leader.
bool epochs_exceed_limit(const struct change *c, struct ids brokers, char *why, size_t cap);
// reassign.c
int16_t rule_reassign(struct decision *d, struct meta_control *c);

#endif
