// The internals of the active controller (docs/internals/controller.md). Everything here runs on the controller's reactor.
//
// A *rule* is a function from the committed metadata image and a request to metadata records and a response. It does no I/O, and reads
// no clock but decision.now. A *decision* is one run of a rule. control.c makes one decision at a time in the metadata's worker fiber,
// and commits its records before the next. Rules panic on lack of memory.
//
// Terms: a broker *serves* while it is neither fenced nor shutting down. A *hand-over* is a planned leadership transfer, in which the
// old leader first lets its followers catch up. A *return* is a hand-over to a preferred leader that has restarted. The ELR is the list
// of eligible leader replicas (KIP-966). Times and durations are ns of the reactor's clock.
#ifndef SLUICE_ENGINE_META_CONTROL_CONTROL_PRIVATE_H
#define SLUICE_ENGINE_META_CONTROL_CONTROL_PRIVATE_H

#include "engine/base/canary.h"
#include "engine/meta/control/control.h"
#include "engine/meta/control/log_report.h"
#include "engine/meta/meta_private.h"

// ---- sessions.c: what the active controller knows of brokers beyond the log ---------------------------------------------
struct session {
    int32_t id;        // the broker's id
    uint64_t deadline; // when the session expires; 0: the broker has no session
    int64_t applied;   // the metadata offset in its last heartbeat; -1: no heartbeat yet
    int64_t moved_at; // in a controlled shutdown: the metadata offset from which it leads nothing; 0: not yet
    // From its last heartbeat: the leader epoch from which it wants no more elections; 0: no limit.
    int32_t excess_epoch;
    // From its last heartbeat: its lowered limit of metadata, in bytes; 0: not lowered.
    uint64_t lowered_capacity;
    // The broker may be dead: it has sent no heartbeat since this controller took over, or since its connection ended, or for half a
    // session.
    bool silent;
    // Until this time, partitions that the broker led last wait for it to restart. It is set to the end of the old session when a
    // silent broker asks to be fenced, as a restarted one does. It outlasts a registration, and is 0 once the broker is unfenced.
    uint64_t expected_until;
    bool hands_over;        // the broker has reported work on hand-overs since the last rule_watch_hand_overs
    uint64_t serving_since; // when the broker was unfenced, or this controller took over
    // After the broker has resigned as a leader: for how long, and until when, automatic elections pass it over (balance.c).
    uint64_t distrust, trusted_at;
    // Whether the broker gets its leaderships back after a restart (balance.c). This outlasts a registration.
    struct comeback {
        uint64_t of;            // the value of serving_since to which these fields refer
        uint64_t in_sync_since; // since when it is in the ISR of all its partitions; 0: it is not
        uint64_t not_before;    // a broker that comes back before then waits for the periodic election
        bool owed;              // its leaderships have yet to be returned
    } comeback;
};
// A partition that came back from having no leader, under a replica that is not its preferred one.
struct displaced {
    struct sl_uuid topic;
    int32_t index;
    uint64_t until; // from this time on the partition is left to the periodic election
};
// All that the active controller keeps only in memory. A new controller begins with none of it.
struct sessions {
    struct session *v; // one for each broker, in no order
    uint32_t n;
    uint64_t term;   // broker.session.timeout.ms, in ns
    uint64_t looked; // when sessions_expired last ran
    // leader.imbalance.check.interval.seconds, in ns; 0: no automatic preferred elections.
    uint64_t balance_interval;
    struct displaced *displaced;
    uint32_t displaced_n, displaced_cap;
    struct loss *losses; // hash table of replicas that have reported lost records (losses.c)
    struct asked *asked; // hash table of pending hand-overs (asked.c)
};
// For a new active controller: forgets all earlier state, and gives each unfenced broker a full session.
void sessions_begin(struct sessions *s, const struct meta_image *img, uint64_t term, uint64_t now);
void sessions_free(struct sessions *s);
// Returns the broker's session, and creates it if needed. The pointer is valid until another session is created.
struct session *session_of(struct sessions *s, int32_t id);
// Updates `silent` of all sessions. Each decision begins with this, because requests that have waited for a slow commit run before the
// next periodic check.
void sessions_note_silence(struct sessions *s, uint64_t now);
// Returns the unfenced broker whose session expired first, or -1. Must be called several times a second: a longer gap counts as a pause
// of the controller.
int32_t sessions_expired(struct sessions *s, const struct meta_image *img, uint64_t now);

// ---- decision.c -------------------------------------------------------------------------------------------------------
// One run of a rule. It sees the committed image, and on top of that its own changes.
struct decision {
    const struct meta_image *img; // the committed image
    const struct meta *state;     // has the brokers' latest progress counters, which images leave out
    struct sessions *sessions;    // NULL on a standalone broker
    uint64_t now;                 // when the decision began
    uint64_t waited;              // how long its request was queued
    int64_t offset;               // the metadata offset that its first record will get
    int64_t next_pid;             // the first producer id that is not allocated yet
    int16_t level;                // metadata.version
    bool elr;                     // the ELR feature is enabled
    struct recs rs;               // the records so far; its arena is the decision's memory
    struct meta_broker *broker;   // the one registration that it changes, or NULL
    struct changed *changed;      // hash table of the partitions that it has changed
    uint32_t unclean_elections;   // how many it has made, in partitions with several replicas
    bool amends;                  // its only record updates the registration of a running broker
    // The first time at which a partition stops waiting for its last leader; 0: none waits.
    uint64_t elects_at;
    // recovery.c
    const struct log_queries *logs; // what replicas have reported about their logs; may be NULL
    struct log_wanted *wanted;      // partitions whose election needs such reports, last first
    bool trial;                     // a dry run that only finds `wanted`: its records are dropped
    bool recheck;                   // an election was put off, and is to be tried again soon
};
void decision_begin(struct decision *d, const struct meta *m, struct sessions *s, uint64_t now);
void decision_end(struct decision *d);
// Runs the rule for the request. Returns KERR_NONE, or a top-level error; then the caller drops the records and calls decision_refuse.
int16_t decision_make(struct decision *d, struct meta_control *c);
// Replaces the response by an empty one with this top-level error.
void decision_refuse(struct meta_control *c, int16_t error);
// The broker's registration with the decision's changes; NULL if it is not registered.
const struct meta_broker *decision_broker(const struct decision *d, int32_t id);
// Whether the broker is registered with this broker epoch.
bool decision_knows(const struct decision *d, int32_t broker, int64_t epoch);
// The partition with the decision's changes; NULL if it does not exist. `t` may be NULL.
const struct meta_partition *decision_partition(const struct decision *d, const struct meta_topic *t,
                                                int32_t index);
// Stores a shallow copy of `p`, which decision_partition returns from now on.
void decision_note(struct decision *d, const struct meta_topic *t, int32_t index,
                   const struct meta_partition *p);
// Allocates a zeroed array. `n` may be negative, like the length of a null array in a request. Panics on lack of memory.
void *control_array(struct arena *a, int64_t n, size_t size);
__attribute__((format(printf, 2, 3))) struct kp_str control_text(struct arena *a, const char *fmt, ...);

// The most partitions that one ElectLeaders or AlterPartitionReassignments may name, since each may get an error message.
enum { NAMED_PARTITIONS_MAX = 100000 };

static inline bool broker_serves(const struct meta_broker *b)
{
    return b && !b->fenced && !b->shutting_down;
}

// ---- change.c: one partition --------------------------------------------------------------------------------------------
bool ids_within(struct ids a, struct ids b); // whether `a` is a subset of `b`
// Difference and union. The results keep the order of `a`, and are in the decision's memory.
struct ids ids_without(struct decision *d, struct ids a, struct ids b);
struct ids ids_join(struct decision *d, struct ids a, struct ids b);

// The change of one partition. change_begin fills in the present state, the caller edits what it wants, change_settle elects, and
// change_record adds the record.
struct change {
    struct decision *d;
    const struct meta_topic *topic;
    int32_t index;
    const struct meta_partition *was; // the partition before this change
    struct ids replicas, isr, adding, removing;
    bool recovering; // LeaderRecoveryState: elected uncleanly, and the leader has not reported yet
    bool preferred;  // elect the preferred replica even if the present leader works
    bool returns;    // the same as a return: only if change_may_return, and the leader may decline
    bool repeats;    // the change comes from rule_repeat_hand_overs
    bool drained;    // do not wait for a hand-over: the leader has finished it, or is overruled
    int32_t laggard; // if the leader is overruled: the follower that it reported as behind; -1: none
    bool unclean;    // an unclean election is allowed; by default the topic's setting
    bool forced;     // an operator requested the unclean election: wait for no replica that is down
    int32_t lost;    // a broker that may have lost records; -1: none
    bool touch;      // the partition epoch rises even if nothing changes
    int32_t moved;   // a broker whose replica is in `dir` now; -1: none
    struct sl_uuid dir;
    // The results of change_settle
    int32_t leader; // or NO_LEADER
    struct ids elr;
    int8_t hand_over;  // not 0: the leader is asked to hand over, and stays until it has
    bool went_unclean; // the leader was elected uncleanly
    bool recovery_due; // no leader now, but an unclean election follows
};
void change_begin(struct change *c, struct decision *d, const struct meta_topic *t, int32_t index);
// Whether a replica may lead or be in sync: its broker serves, and its directory is online.
bool change_usable(const struct change *c, int32_t broker);
// Returns the preferred leader. That is the first replica. If an operator has demoted that replica or the leader, it is the first
// in-sync replica that is not demoted, if there is one.
int32_t change_preferred(const struct change *c);
// Whether a replica is unusable only because it has reported an unsynced directory id (meta.h), which means that it may have lost
// cached records. If recovery_elect chooses such a replica, it gets the real id back.
bool change_usable_but_unsynced(const struct change *c, int32_t broker);
// Whether a planned change of leader would wait for the leader to hand over.
bool change_can_hand_over(const struct change *c);
// Whether the first replica may get the leadership back without an election.
bool change_may_return(const struct change *c);
// Takes unusable replicas out of the ISR, completes a reassignment, elects.
void change_settle(struct change *c);
// Adds the PartitionChangeRecord of a settled change. Returns false, and adds none, if nothing changes.
bool change_record(struct change *c);

// ---- recovery.c: elections among replicas that may all lack records -----------------------------------------------------
// The query for the logs of one partition's replicas.
struct log_query {
    UT_hash_handle hh;
    struct sl_uuid topic_id;
    const char *topic;
    int32_t index, leader_epoch;
    struct log_report *reports; // one for each replica that could lead
    uint32_t reports_n;
};
struct log_queries {
    struct arena arena;
    struct log_query *all; // hash table; the queries of one topic are adjacent
};
// Makes the queries that a decision wants, still without results. They do not point into the decision.
void log_queries_init(struct log_queries *q, const struct decision *d);
void log_queries_free(struct log_queries *q);
// Returns the report of one replica, or NULL if that replica is not queried.
struct log_report *log_queries_report(const struct log_queries *q, struct kp_str topic, int32_t index,
                                      int32_t broker);
// Returns the leader for a partition that has no clean candidate, or NO_LEADER. May add to the decision's `wanted`.
int32_t recovery_elect(struct change *c);

// ---- losses.c: replicas that have lost records although their disk is there ---------------------------------------------
void losses_note(const struct change *c); // called for each change that gets a record
// Whether nobody is electable, and every replica has reported such a loss and serves with that disk. Then waiting brings nothing back.
bool losses_cover_all(const struct change *c);
void losses_clear(struct sessions *s);

// ---- balance.c: when preferred leaders are elected automatically --------------------------------------------------------
void balance_note(const struct change *c); // called for each change that gets a record
// Whether automatic elections may choose this broker: it has not resigned as a leader lately.
bool balance_trusts(const struct decision *d, int32_t broker);
// Returns the brokers that may be out of an ISR for being slow. The list is in the decision's memory.
struct ids balance_slow_brokers(struct decision *d);
// Returns the restarted brokers that are to get their leaderships back now, in the decision's memory. Call it about twice a second.
struct ids balance_owed_brokers(struct decision *d);
// Marks these brokers as owed nothing more, after all their partitions were visited.
void balance_settle(struct decision *d, struct ids brokers);
// Elects the preferred leaders of displaced partitions that are in sync by now.
void rule_restore_preferred(struct decision *d);

// ---- asked.c: hand-overs that leaders were asked for --------------------------------------------------------------------
struct kp_alter_partition_request;
// Finds the hand-overs that an earlier controller left pending.
void asked_begin(struct sessions *s, const struct meta_image *img);
void asked_clear(struct sessions *s);
void asked_note(const struct change *c); // called for each change that gets a record
// Notes that an operator has requested this pending hand-over.
void asked_note_request(const struct change *c);
// The version of META_FEATURE_HAND_OVER that the leader's broker supports; 0: none.
int16_t asked_leader_version(const struct change *c);
// Takes a leader's report on its hand-overs from its AlterPartition request.
void asked_take_report(struct decision *d, const struct kp_alter_partition_request *in);
int32_t asked_laggard(const struct change *c); // the follower for which the leader waits; -1: none is known
// Whether the leader has been silent for a while, so that the change is about to go ahead.
bool asked_is_silent(const struct change *c);
// Explains to the operator what holds the hand-over up. The text is in `a`.
struct kp_str asked_obstacle(const struct change *c, struct arena *a);
void rule_watch_hand_overs(struct decision *d); // once a second

// ---- awaited.c: ElectLeaders requests that wait for hand-overs, on the list `all` ---------------------------------------
#define NO_PREFERRED_REPLICA "The preferred replica is not alive and in sync."
// For a request whose decision is committed. Returns true if the job has to wait; awaited_review then finishes it.
bool awaited_add(struct meta *m, struct sessions *s, struct list_node *all, struct meta_job *job);
// Finishes the jobs that are done or have timed out, or all if not `active`. Called after each commit, and periodically.
void awaited_review(struct meta *m, struct sessions *s, struct list_node *all, bool active);

// ---- the rules ----------------------------------------------------------------------------------------------------------
// brokers.c
int16_t rule_heartbeat(struct decision *d, struct meta_control *c);
int16_t rule_producer_ids(struct decision *d, struct meta_control *c);
void rule_fence(struct decision *d, int32_t id);
void rule_unregister(struct decision *d, int32_t id);
// Returns the decision's own copy of a registration, to be edited. A decision may edit only one broker.
struct meta_broker *broker_edit(struct decision *d, int32_t id);
// Updates leaders and ISRs of all partitions of the edited broker. `lost`: the broker may have lost records.
void broker_review(struct decision *d, bool lost);
bool dirs_have(const struct sl_uuid *dirs, int64_t n, const struct sl_uuid *dir);
// register.c
int16_t rule_register_broker(struct decision *d, struct meta_control *c);
int16_t rule_register_controller(struct decision *d, struct meta_control *c);
// replicas.c
// Whether this controller has had a heartbeat from the broker within half a session, and within 5 s.
bool broker_heard_lately(struct decision *d, int32_t broker);
int16_t rule_alter_partition(struct decision *d, struct meta_control *c);
int16_t rule_assign_dirs(struct decision *d, struct meta_control *c);
// elections.c. The periodic rules return true if they stopped at their limit of records, and are to run again.
int16_t rule_elect_leaders(struct decision *d, struct meta_control *c);
bool rule_balance(struct decision *d); // the periodic preferred leader election
bool rule_return_leaderships(struct decision *d);
bool rule_leaderless(struct decision *d); // elections for partitions without a leader
// Writes pending hand-overs again, or withdraws old ones. Snapshots leave them out, so a leader that has loaded one lacks them.
void rule_repeat_hand_overs(struct decision *d);
// Whether one of `brokers` is at its limit of leader epochs for this partition; `why` then names the broker and the remedy. It is used
// only for what a client requests, and is false while the partition has no leader.
bool epochs_exceed_limit(const struct change *c, struct ids brokers, char *why, size_t cap);
// reassign.c
int16_t rule_reassign(struct decision *d, struct meta_control *c);

#endif
