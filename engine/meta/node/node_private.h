// A node consists of these parts; see node.h. All run on the controller's reactor.
//
//   node.c      start and stop
//   loader.c    committed records into the state, and this node's own into the quorum
//   reconcile.c makes and removes logs as a new image says
//   identity.c  which copy is the replica, by the rule of verdict.h
//   history.c   whether a topic that a snapshot lacks was deleted
//   strays.c    logs that were set aside
//   lifecycle.c a broker's registration and heartbeats
//   monitor.c   whether metadata is still applied, and followers still fetch
//   resign.c    leaves ISRs and hands leaderships over
//   contact.c   whether it is fenced, when the image cannot say
//   reach.c     which brokers' hosts do not respond, and which links are dead
//   clock_poll.c the other nodes' clocks
//   progress.c  a counter whose copy in the metadata shows that the disks are older
//   disk_rollback.c        whether its disk went back in time
//   controller_requests.c  what else the active controller is sent
//   channel.c   requests to the active controller
#ifndef SLUICE_ENGINE_META_NODE_NODE_PRIVATE_H
#define SLUICE_ENGINE_META_NODE_NODE_PRIVATE_H

#include "engine/client/peer.h"
#include "engine/base/canary.h"
#include "engine/meta/meta_private.h"
#include "engine/meta/node/incarnation.h"
#include "engine/meta/node/node.h"
#include "engine/meta/node/verdict.h"
#include "engine/raft/raft.h"
#include "engine/shard/health/health.h"
#include "engine/shard/health/remedy.h"

#define NODE_MS UINT64_C(1000000)

// Connections to the active controller. It answers each in order, and a heartbeat must not wait behind a client's request.
// A timeout breaks the connection, and all that was under way is sent again: requests with little patience go apart, or a slow
// CreateTopics would find that its own topic exists. ElectLeaders may wait for hand-overs for seconds.
enum lane { LANE_LIFE, LANE_ISR, LANE_OWN, LANE_CLIENTS, LANE_HASTY, LANE_ELECTIONS, LANES };

enum held_state {
    HELD_NONE,
    HELD_FOUND,  // recovered, without its topic's settings yet
    HELD_MAKING, // a shard was asked to make it
    HELD_OPEN,
};
// A place is what AssignReplicasToDirs can name for a replica: LOST, a directory of this node, a missing one, or an unsynced id.
enum { PLACE_NONE, PLACE_LOST, PLACE_FIRST_DIR, PLACES_MAX = 256 };
struct held_part {
    uint32_t copies;        // bits: directories that have a log of it; 0 exactly in HELD_NONE
    uint8_t state, dir;     // dir: of the replica's log or, before one is chosen, of the longest copy
    uint8_t action;         // enum verdict_action, if it is `judged`
    uint8_t pin;            // a place that counts instead of the one that the metadata names
    uint8_t mark;           // the place that it is to be reported under instead of LOST, or PLACE_NONE
    uint8_t partial;        // the place of a copy that lacks segments and is to be replaced, or PLACE_NONE
    uint8_t gap;            // the place of node_note_gap, until the replica is judged
    uint8_t serving;        // how many of the replicas' brokers were unfenced when it was last in line
    uint64_t in_line_since; // ns: its turn counts from then; 0: an electable replica may be complete
    bool judged : 1;
    bool unsynced : 1; // as in struct replica_facts
    bool resumed : 1;  // it has given up its mark in order to be elected, and has not been yet
    bool forced : 1;   // the same of LOST, after its copy was given up
    bool is_short : 1, given_up : 1, caught_up : 1; // as in struct replica_facts
    bool pin_stored : 1;                            // sluice.doubt has the pin
    bool moved_back : 1;                            // and keeps it for this run
    bool fresh : 1;       // the log was created for the reassignment that is under way
    bool lost_its_id : 1; // a stray that has no topic id may be its log
    bool own_history : 1; // the log is known not to be a stale copy
    bool sole : 1;        // reconcile_note_last found no other replica
};
// The logs of a topic on this broker's disks.
struct held {
    UT_hash_handle hh;
    struct sl_uuid id;
    struct held_part *parts; // by partition
    uint32_t parts_n;
    uint32_t partitions;     // of the topic, as reconcile_note_last found it; 0: unknown
    bool removed;            // a record has said so, or history.c
    bool created, witnessed; // history.c has met its TopicRecord, and a later report
    bool inherited;          // no record has named it since the last connection to a controller
    bool unproven;           // since the last image a snapshot was read that may be of another history
    bool unsettled;          // to be looked at with the next image, changed or not
    int16_t error;           // of the shards
    bool caught_up;          // a replica has, since the last image
    bool in_line;            // a replica waits for its turn to resume
    bool unusual;            // a replica is withheld, or the metadata does not have its place yet
};

struct identity {
    struct doubts
        noted; // from sluice.doubt and from recovery, until an image turns them into the state of replicas
    bool reviewed; // before the first registration
    bool changed;  // sluice.doubt is out of date
    bool
        unreported; // the controller could elect a replica that is withheld, or waits for one that it does not know to be back
    uint32_t logged; // verdicts, for this image
    struct sl_uuid places[PLACES_MAX];
    uint32_t places_n;
};

struct history {
    struct history_mark {
        struct sl_uuid incarnation;
        int64_t epoch, progress;
    } last;               // this broker's last registration in the node's log
    int64_t stored_end;   // of what was committed at the start
    int64_t fetched_from; // the end of the log at the last connection
    int64_t snapshot_end; // of the snapshot that is being read; 0: there is none
    bool has_new_topics;  // history_load has met one since the last report
};

struct strays {
    struct stray {
        char *name;
        size_t topic_len;        // of its beginning
        struct sl_uuid topic_id; // zero: not known
        int32_t partition;
        uint32_t dir;
    } * v; // from the start until the first image after the registration
    uint32_t n, cap;
    bool changed; // they are to be counted
};

// Times in these three are ns of the reactor's clock; 0: never, or not now.
struct monitor {
    struct timer tick;
    uint64_t ticked_at, awake_since; // the process has not stood still since then
    uint64_t image, image_since;     // the version that is being made beside a stalled directory
    uint64_t stalled_at;             // when the metadata last was
    uint64_t resigned_at;            // as the active controller, for that reason
    uint64_t expected_by;            // the version of the image that expected_since follows
    uint64_t expected_since[HEALTH_FOLLOWERS];
    uint64_t silent_since; // of several followers
    uint64_t unreachable_until;
    uint64_t leads_until; // monitor_leaves_quorum holds back
    uint64_t slow_until;  // monitor_found_slow_disk holds
};
struct resigning {
    struct resign_wish *wishes; // for single partitions
    bool bounce;                // heartbeats ask to be fenced, until one has been
    uint32_t bounces;           // of late
    uint64_t not_before;
    bool moves_coordinators; // a fiber does
};
struct contact {
    uint64_t since, heard_at; // heartbeat responses: the first without a failure since, and the last
    bool fenced;              // says the last
    struct witness *witnesses;
    uint32_t witnesses_n;
};

enum { REACH_HOSTS_MAX = 8 }; // that a heartbeat names
struct reach {
    struct reach_host *hosts;
    uint64_t image;     // the version that `hosts` and `enabled` follow
    bool enabled;       // a controller knows of dead links
    uint64_t led_since; // ns: when this node last was not the active controller
};

struct progress {
    // Values of the counter; 0: none. In the file at the start (-1: not known), durable since, in a request, and committed.
    int64_t found, stored, sent, reported;
    struct fiber_mutex lock; // of the file
    uint64_t appended;       // bytes, when it was last raised
    uint64_t paid_until;     // ns: each report takes one period
    uint64_t quiet_until;    // ns: no periodic report is sent before
    int64_t urgent;          // the value when another broker went: it is sent once without that wait
    uint32_t serving;        // brokers, at the last look
};

// How far the node is with its stop.
enum node_phase {
    NODE_RUNNING,
    NODE_LEAVING, // the broker gives its leaderships away
    NODE_CLOSED,  // nothing more is asked of anybody
};
// How far the broker is with the controller. It goes back only for a new incarnation, and at the stop.
enum broker_phase {
    BROKER_UNREGISTERED,
    BROKER_REGISTERED,
    BROKER_ADMITTED, // the state has this incarnation's registration, and no leadership of an earlier one
};

struct node {
    struct service svc;
    struct meta *m;
    struct node_host host;
    struct raft *raft;
    const struct raft_status *status;
    struct fiber_wait fibers;
    struct fiber_cond changed; // broadcast after each change of the image or of the quorum, and at the stop
    enum node_phase phase;
    uint64_t leaving_since; // ns
    bool failed;            // the host was notified, and stops the node
    // loader.c
    bool due;          // the worker is to read and publish
    bool stale;        // there is something that the image does not show
    bool acls_checked; // the start has seen the ACLs
    int64_t published; // the last offset whose effects every reactor has
    char err[400];
    // reconcile.c
    struct held *held;
    struct timer retry;
    bool misplaced; // the metadata may name other directories than those where logs lie
    struct identity identity;
    struct history history;
    struct strays strays;
    // lifecycle.c
    struct incarnation self;
    struct incarnation_place here;
    int64_t clean_epoch;
    enum broker_phase broker;
    bool listening; // node_host.serving was called
    bool lingers;   // the stop gives its clients time to learn that it leads nothing
    bool beat_due;
    uint32_t cordons_sent;    // cordons_reported, in the last heartbeat
    bool cordons_need_level;  // in the last image
    int32_t controller_epoch; // of the last active controller that was known
    uint64_t dir_failed_at;   // ns: since when the controller has not heard of it; 0: it knows all
    // disk_rollback.c
    uint32_t doubts; // being looked into
    bool went_back;
    struct progress progress;
    struct monitor monitor;
    struct resigning resign;
    struct contact contact;
    struct reach reach;
    struct clock_poll *clock_poll; // the one that is under way, or NULL
    // channel.c
    struct peer lanes[LANES];
    // By API, the versions of the controller that a lane reached last. Every reactor reads them.
    _Atomic int16_t controller_min[PEER_KEYS], controller_max[PEER_KEYS];
};

// Docker kills after 10 s. A stop's waits end so long after it began, but for the last responses and EndQuorumEpoch.
enum { NODE_STOP_MS = 6000, NODE_RESIGN_MS = 500 };

static inline uint64_t node_stop_deadline(const struct node *n)
{
    return n->leaving_since + NODE_STOP_MS * NODE_MS;
}

static inline bool node_leaving(const struct node *n)
{
    return n->phase != NODE_RUNNING;
}

static inline bool node_admitted(const struct node *n)
{
    return n->broker == BROKER_ADMITTED;
}

// ---- node.c
void node_spawn(struct node *n, fiber_fn fn, void *arg); // `fn` ends with fiber_wait_done(&n->fibers)
void node_fail(struct node *n, int rc, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
int node_store_incarnation(struct node *n);         // Fiber. 0 or -errno
uint64_t node_in(const struct node *n, int64_t ms); // the clock so much later
bool node_past(const struct node *n, uint64_t at);
uint64_t node_since(const struct node *n, uint64_t then); // ns; 0 for a time to come
uint64_t node_setting_ns(const struct node *n, enum cfg_key ms);
uint64_t node_session_ns(const struct node *n);
bool node_avoids_slow_nodes(const struct node *n); // sluice.slow.replica.removal is not turned off
bool node_removes_slow_replicas(const struct node *n, const struct meta_topic *t); // from that topic's ISRs
void node_pause(struct node *n, int64_t ms); // Fiber. Only the stop ends it early

// ---- members of struct meta_backend, which describes them
void node_found(struct meta *m, const struct meta_topic *t, int32_t partition, uint32_t dir);
int64_t node_clean_epoch(const struct meta *m);
meta_task *node_next_task(const struct meta *m, bool idle);
int node_append(struct meta *m, const struct raft_record *v, uint32_t count);
int node_upgrade_quorum(struct meta *m, bool validate_only, int32_t *unable);
int node_fill_image(struct meta *m, struct image *img);
void node_reconcile(struct meta *m);
void node_topic_removed(struct meta *m, const struct sl_uuid *topic);
int node_assign_dir(struct meta *m, const struct move_assignment *a);
void node_dir_offline(struct meta *m, uint32_t dir);
void reach_heartbeat(struct meta *m, struct meta_control *c);
bool node_on_msg(struct meta_agent *a, uint32_t from, const struct spsc_msg *msg);

// ---- loader.c
void node_work(struct meta *m);        // the worker's task: applies and publishes what was committed
void loader_changed(void *node);       // raft_options.changed
void loader_republish(struct node *n); // soon, though no record came

// ---- reconcile.c
void reconcile_init(struct node *n);
void reconcile_destroy(struct node *n);
struct held *held_find(const struct node *n, const struct sl_uuid *id); // NULL: there is none
struct held_part *reconcile_find(const struct node *n, const struct sl_uuid *topic,
                                 uint32_t partition);                     // NULL: no log
struct held *reconcile_topic(struct node *n, const struct meta_topic *t); // with all its partitions
// Before the state forgets the topic, which no image may have had: notes what a deletion of its logs needs.
void reconcile_note_last(struct node *n, struct held *h);
bool reconcile_is_ours(const struct node *n, const struct meta_topic *t,
                       uint32_t partition); // `t` may be NULL

// ---- history.c
void history_load(struct node *n);                        // Fiber, at boot, when all logs are found
void history_begin_snapshot(struct node *n, int64_t end); // before the state is cleared
void history_end_snapshot(struct node *n);                // the state has all of it, if one was begun
// After it was applied.
void history_note_record(struct node *n, int64_t offset, const uint8_t *p, size_t len);
int64_t history_next_report(const struct node *n,
                            int64_t last);            // the progress after `last`: even, and at least 2 more
int64_t history_report_to_send(const struct node *n); // progress.stored, or 2 less if the report counts
void history_note_connection(struct node *n); // heartbeats have a new one, perhaps to a restored quorum

// ---- stored_topics.c. Whether it is a sound record of that type. *out then points into it, and into the arena.
bool stored_record_decode(const uint8_t *p, size_t n, uint8_t type, void *out, struct arena *arena);

// ---- strays.c
void strays_apply(struct node *n, const struct meta_image *img); // after identity_apply_notes
void strays_forget(struct node *n);
void strays_fiber(void *node);

// ---- identity.c
void identity_init(struct node *n);
// Fiber. True: a replica may be reported as lost, so nothing that the last run has sent may count any more. May clear self.whole.
bool identity_before_registration(struct node *n, const struct meta_broker *registered);
void identity_apply_notes(struct node *n, const struct meta_image *img); // with the first image after it
// A stray has this partition's name, and its topic id (`has_id`) or none. True: the replica waits for it.
bool identity_await_stray(struct node *n, const struct meta_topic *t, uint32_t index, bool has_id);
struct identity_plan {
    bool discard;   // delete all copies, and ask again
    bool set_aside; // rename all copies to -stray
    int dir;        // of the log, if the action needs one; may be VERDICT_ANY_DIR
};
// Sets x->action, for a replica of this node.
struct identity_plan identity_judge(struct node *n, const struct meta_topic *t, uint32_t index,
                                    struct held_part *x);
void identity_log_chosen(struct node *n, const struct meta_partition *p,
                         struct held_part *x);             // x->dir is set
void identity_forget(struct node *n, struct held_part *x); // it is no replica of this node any more
uint8_t identity_wanted_place(const struct held_part *x);  // that the metadata should name
// Whether the assignment is to be repeated although the metadata shows it. Kafka's controller elects by the directories before a change.
bool identity_repeats(const struct meta_partition *p, const struct held_part *x);
bool identity_store(struct node *n); // Fiber. Writes sluice.doubt if it has changed. False: the node fails
void identity_caught_up(struct node *n, const struct node_doubt *d);

// ---- lifecycle.c, controller_requests.c: fibers of the node
void lifecycle_fiber(void *node);
void requests_fiber(void *node);
void lifecycle_check_cordons(struct node *n); // in a new image
// The same features, for the two kinds of registration.
#define NODE_FILL_FEATURES(request, array)                                                                   \
    do {                                                                                                     \
        SL_ASSERT(meta_supported_n + 7 <= SL_ARRAY_LEN(array));                                              \
        (request)->features = (array);                                                                       \
        (request)->features_n = (int32_t)meta_supported_n;                                                   \
        for (uint32_t i = 0; i < meta_supported_n; i++) {                                                    \
            (array)[i].name = kp_str_of(meta_supported[i].name);                                             \
            (array)[i].min_supported_version = meta_supported[i].min;                                        \
            (array)[i].max_supported_version = meta_supported[i].known;                                      \
        }                                                                                                    \
    } while (0)
enum { NODE_FEATURES_MAX = 16 };
void requests_alloc_pids(struct node *n, struct meta_pids *p); // Fiber

// ---- monitor.c
void monitor_start(struct node *n);
bool monitor_wants_fence(const struct node *n);
// Whether this broker leads it, none of its followers in sync fetches, and the fault seems to be here.
bool monitor_all_silent(const struct node *n, const struct meta_partition *p);
void monitor_found_unreachable(struct node *n);
void monitor_found_slow_disk(struct node *n); // a log directory is far slower than the followers' are
bool monitor_slow_metadata(void *node, uint64_t lasted_ns, bool compared); // raft_options.slow
// Of the active controller, with the arguments of remedy_for. True: the caller has to hand the quorum over.
bool monitor_leaves_quorum(struct node *n, enum symptom symptom, uint64_t lasted_ns, unsigned facts);

// ---- resign.c
void resign_fiber(void *node);
bool resign_is_due(const struct node *n); // there may be something to resign from
void resign_wish(struct node *n, const struct node_resignation *r);
void resign_hand_over(struct node *n, struct node_hand_overs *q); // Fiber. node_hand_over_wait
void resign_coordinators(struct node *n);                         // a link has been found dead
// Fiber, before logs are removed for the image `is`. Leaders that it moves away learn their successors, and respond to their appends.
void resign_complete_moves(struct node *n, const struct meta_image *was, const struct meta_image *is);
struct kp_alter_partition_response;
void resign_if_replaced(struct node *n,
                        const struct kp_alter_partition_response *m); // Fiber. After an ISR proposal
void resign_destroy(struct node *n);

// ---- clock_poll.c
void clock_poll_fiber(void *node);
void clock_poll_stop(struct node *n); // ends its requests

// ---- contact.c
void contact_fiber(void *node);
bool contact_has_lasted(const struct node *n, uint64_t since); // no heartbeat has failed from then on (ns)
void contact_heartbeat(struct node *n, bool responded, bool fenced);
void contact_stop(struct node *n); // ends its requests

// ---- reach.c
void reach_fiber(void *node);
int32_t reach_unreachable(const struct node *n, int32_t out[REACH_HOSTS_MAX]); // returns how many brokers
struct kp_broker_heartbeat_response;
void reach_take_response(struct node *n, const struct kp_broker_heartbeat_response *m);
enum { REACH_ANY = -1 };
// Whether that broker, or any, cannot be reached from here, although the controller hears it.
bool reach_link_is_dead(const struct node *n, int32_t broker);
void reach_destroy(struct node *n);

// ---- disk_rollback.c
// Fiber. Waits for an image with all that is committed by now; false: none came.
bool node_await_present(struct node *n);
void rollback_settle(struct node *n, const struct node_doubt *d); // Fiber
// Whether the broker, once unfenced, would lead by its disk's word alone, while another partition's leader can test that word.
bool rollback_is_worth_waiting(const struct node *n);

// ---- progress.c
void progress_load(struct node *n); // Fiber, after the incarnation was loaded
// Before this run has registered: whether the metadata has a higher counter than the disk had.
bool progress_went_back(const struct node *n);
void progress_raise_at_start(struct node *n); // Fiber
void progress_raise_at_stop(struct node *n);  // Fiber; only if there were appends
void progress_fiber(void *node);
bool progress_is_due(const struct node *n);             // that fiber has work
bool progress_is_unreported(const struct node *n);      // the broker is to register again
bool progress_has_own_controller(const struct node *n); // the active controller knows the counter

// ---- channel.c
void channel_init(struct node *n);
void channel_follow_leader(
    struct node *n); // ends what waits for a controller that is not the active one any more
int channel_call(struct node *n, struct meta_ask *a); // Fiber. As META_ASK
// Fiber. The same, for an answer that is not looked at beyond its numbers.
int channel_ask(struct node *n, int16_t api, const void *request, void *response, int64_t timeout_ms);

#endif
