// The state of a cluster node, and the functions that its files share; node.h is the public interface. All of it runs on one reactor
// (meta.controller), mostly in fibers that wait on node.changed. A fatal error goes to node_fail, which has the program stop the node.
//
//   node.c                 startup and shutdown
//   loader.c               applies committed records, publishes images, and appends the active controller's records
//   reconcile.c            creates and removes logs to match a new image
//   identity.c             decides which copy of a partition is the replica, by the rule of verdict.h
//   history.c              decides whether a topic that a snapshot lacks was deleted
//   strays.c               finds and counts logs that were renamed to -stray
//   lifecycle.c            the broker's registration, heartbeats and controlled shutdown
//   monitor.c              checks that metadata is still applied, and that followers still fetch
//   resign.c               leaves ISRs and transfers leaderships
//   contact.c              finds out whether the broker is fenced when its image is stale
//   reach.c                finds unreachable hosts and dead links
//   clock_poll.c           reads the other nodes' clocks
//   progress.c             keeps the *progress*, a counter whose copy in the metadata reveals disks that were rolled back
//   disk_rollback.c        detects such a rollback from a leader's high watermark
//   controller_requests.c  directory assignments, the controller's registration, and producer ids
//   channel.c              sends requests to the active controller
//
// The *state* is the metadata with all committed records applied, and an *image* is an immutable copy of it for the reactors. A *doubt*
// is an entry of sluice.doubt (doubt_file.h), and a *verdict* says whether a local log may act as the replica (verdict.h). Times are ns
// on the reactor's clock.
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

// One millisecond in ns.
#define NODE_MS UINT64_C(1000000)

// A *lane* is one connection to the active controller. The controller responds in order on each, and a timeout breaks the connection,
// after which everything in flight on it is sent again. So these kinds of request are kept apart:
//   LANE_LIFE       the broker's registration and heartbeats, which must not wait behind a client's request
//   LANE_ISR        AlterPartition
//   LANE_OWN        the node's other requests
//   LANE_CLIENTS    forwarded requests of clients
//   LANE_HASTY      those with a short timeout, which could otherwise make a slow CreateTopics be resent, and find its own topic
//   LANE_ELECTIONS  ElectLeaders, which may wait seconds for leadership transfers
enum lane { LANE_LIFE, LANE_ISR, LANE_OWN, LANE_CLIENTS, LANE_HASTY, LANE_ELECTIONS, LANES };

// The state of a partition's local log.
enum held_state {
    HELD_NONE,   // there is no log
    HELD_FOUND,  // recovered, without its topic's settings yet
    HELD_MAKING, // a shard was asked to create it
    HELD_OPEN,   // open, with its topic's settings
};
// A *place* is a directory id that AssignReplicasToDirs can name for a replica: LOST, a directory of this node, a missing directory, or
// an unsynced id (verdict.h). It is kept as an index into identity.places, where directory number i is PLACE_FIRST_DIR + i.
enum { PLACE_NONE, PLACE_LOST, PLACE_FIRST_DIR, PLACES_MAX = 256 };
// What this broker holds of one partition, and what it has decided about that replica. A replica is *marked* while it is assigned to its
// directory's unsynced id, which keeps controllers from electing it.
struct held_part {
    uint32_t copies; // one bit for each directory that has a log of the partition; 0 exactly in HELD_NONE
    // An enum held_state, and the directory number of the replica's log or, until one is chosen, of the longest copy.
    uint8_t state, dir;
    uint8_t action;  // enum verdict_action; valid if `judged`
    uint8_t pin;     // a place that overrides the one in the metadata, or PLACE_NONE
    uint8_t mark;    // the unsynced id's place, which is reported instead of LOST, or PLACE_NONE
    uint8_t partial; // the place of a copy that lacks segments and is to be replaced, or PLACE_NONE
    uint8_t gap;     // the place of node_note_gap, until the replica is judged
    uint8_t serving; // how many replicas had an unfenced broker when this one last checked its turn
    // If no electable replica is known to be complete, the marked replicas take turns to offer themselves as leader. This is when the
    // wait for this replica's turn began; 0: it is not waiting.
    uint64_t in_line_since;
    bool judged : 1;   // `action` holds a verdict
    bool unsynced : 1; // as in struct replica_facts
    bool resumed : 1;  // the replica has given up its mark in order to be elected, and is not elected yet
    bool forced : 1;   // it has given up LOST for the same purpose, without having caught up
    bool is_short : 1, given_up : 1, caught_up : 1; // as in struct replica_facts
    bool pin_stored : 1;                            // sluice.doubt has the pin
    bool moved_back : 1;  // an undone move set the pin, which stays for the rest of this run
    bool fresh : 1;       // the log was created for the reassignment that is under way
    bool lost_its_id : 1; // a stray directory without a topic id may be this replica's log
    bool own_history : 1; // the log is known not to be a stale copy
    bool sole : 1;        // reconcile_note_last found that the partition had no other replica
};
// The logs of a topic on this broker's disks.
struct held {
    UT_hash_handle hh;
    struct sl_uuid id;       // the topic id, which is the key in node.held
    struct held_part *parts; // indexed by partition
    uint32_t parts_n;
    uint32_t partitions; // the topic's partition count, as reconcile_note_last found it; 0: unknown
    bool removed;        // the topic was deleted, according to a record or to history.c
    // history.c has seen the topic's TopicRecord; and a later report of progress, which proves that the quorum had the topic.
    bool created, witnessed;
    bool inherited; // no record has named the topic since the last connection to a controller
    bool unproven;  // since the last image, a snapshot was read that may come from another history
    bool unsettled; // the logs are checked with the next image, even if the topic has not changed
    int16_t error;  // the shards' Kafka error from opening or removing the logs
    bool caught_up; // a replica has caught up with its leader since the last image
    bool in_line;   // a marked replica waits for its turn to be elected
    bool unusual;   // a replica is withheld (kept idle), or the metadata does not name its place yet
};

// The state of identity.c.
struct identity {
    // Entries from sluice.doubt and from recovery, until an image turns them into the state of single replicas.
    struct doubts noted;
    bool reviewed; // the review before the first registration is done
    bool changed;  // sluice.doubt is out of date
    // The broker must stay fenced: the metadata does not show the place of a replica that is withheld or has no leader. The controller
    // could elect a withheld replica, or would wait for one that is back.
    bool unreported;
    uint32_t logged;                   // verdicts that were logged for this image
    struct sl_uuid places[PLACES_MAX]; // the directory id of each place
    uint32_t places_n;
};

// The state of history.c. Its ends are offsets of the metadata log.
struct history {
    struct history_mark {
        struct sl_uuid incarnation;
        int64_t epoch, progress; // the broker epoch, and the progress counter
    } last;                      // this broker's last registration in the node's metadata log
    int64_t stored_end;          // the high watermark at startup
    int64_t fetched_from;        // the log's end at the last connection to a controller
    int64_t snapshot_end;        // the end of the snapshot that is being read; 0: there is none
    bool has_new_topics;         // history_load has seen a topic since the last report that counts
};

// Partition directories that were renamed to TOPIC-N.ID-stray (strays.c).
struct strays {
    struct stray {
        char *name;              // the directory's name; owned
        size_t topic_len;        // bytes of the topic name, with which `name` begins
        struct sl_uuid topic_id; // zero: not known
        int32_t partition;
        uint32_t dir; // the number of its log directory
    } * v;            // kept from startup until the first image after the registration
    uint32_t n, cap;
    bool changed; // strays_fiber has to count the strays again
};

// The states of monitor.c, resign.c and contact.c. A time of 0 means never, or not now.
struct monitor {
    struct timer tick;
    uint64_t ticked_at, awake_since; // the last tick; the end of the last pause of the process
    // The version of the image that waits for a stalled directory, and since when.
    uint64_t image, image_since;
    uint64_t stalled_at;  // when the metadata was last found stalled
    uint64_t resigned_at; // when this node last resigned as controller over a stalled directory
    uint64_t expected_by; // the version of the image from which expected_since was computed
    uint64_t expected_since[HEALTH_FOLLOWERS]; // by health_follower: since when that broker should fetch
    uint64_t silent_since;                     // since when at least two followers have not been fetching
    uint64_t unreachable_until;                // when health.unreachable is cleared
    uint64_t leads_until;                      // this node does not hand the quorum over again before then
    uint64_t slow_until;                       // a log directory counts as slow until then
};
struct resigning {
    struct resign_wish *wishes; // hash table of the partitions that storage has asked to resign from
    bool bounce;                // heartbeats ask to be fenced, until a response confirms it
    uint32_t bounces;           // recent bounces; each doubles the pause before the next
    uint64_t not_before;        // the end of that pause, in which no resignation is sent
    bool moves_coordinators;    // a fiber is moving coordinators away from a dead link
};
struct contact {
    uint64_t since, heard_at;  // the first heartbeat response since the last failure, and the latest
    bool fenced;               // the latest response says that the broker is fenced
    struct witness *witnesses; // the brokers that are being asked whether they still list this one
    uint32_t witnesses_n;
};

// The most unreachable brokers that one heartbeat names.
enum { REACH_HOSTS_MAX = 8 };
// The state of reach.c.
struct reach {
    struct reach_host *hosts; // a list with an entry for each other broker
    uint64_t image;           // the version of the image from which `hosts` and `enabled` were computed
    bool enabled;             // a controller supports the detection of dead links, and the settings allow it
    uint64_t led_since;       // when this node last was not the active controller
};

// The state of progress.c.
struct progress {
    // Values of the counter; 0: none. `found` was in the file at startup (-1: not known), `stored` was last made durable, `sent` was last
    // put into a registration, and `reported` was last committed.
    int64_t found, stored, sent, reported;
    struct fiber_mutex lock; // serializes writes of the file
    uint64_t appended;       // bytes that this run had appended when the counter was last raised
    uint64_t paid_until;     // the rate limit: each raise moves this time on by one period
    uint64_t quiet_until;    // no periodic report is sent before then
    int64_t urgent;          // the value when another broker was fenced; it is sent once despite quiet_until
    uint32_t serving;        // unfenced brokers at the last check
};

// The phases of the node's shutdown.
enum node_phase {
    NODE_RUNNING,
    NODE_LEAVING, // the broker gives its leaderships away
    NODE_CLOSED,  // no more requests are sent
};
// How far the broker's registration has come. It goes back only for a new incarnation, and at shutdown.
enum broker_phase {
    BROKER_UNREGISTERED,
    BROKER_REGISTERED,
    BROKER_ADMITTED, // the image has this run's registration, and no leadership of an earlier run
};

struct node {
    struct service svc;
    struct meta *m; // the metadata state and its images
    struct node_host host;
    struct raft *raft;                // the quorum and its log
    const struct raft_status *status; // the quorum's current status, owned by `raft`
    struct fiber_wait fibers;         // counts the fibers of node_spawn, for which the shutdown waits
    struct fiber_cond changed; // broadcast after each change of the image or of the quorum, and at the stop
    enum node_phase phase;
    uint64_t leaving_since; // when the shutdown began
    bool failed;            // the host was notified, and stops the node
    // loader.c
    bool due;          // node_work has to run
    bool stale;        // the state has changes that the image does not show
    bool acls_checked; // check_acls has passed its first check, the only one that is fatal
    int64_t published; // the last offset whose effects every reactor has
    char err[400];     // why a record could not be applied
    // reconcile.c
    struct held *held;  // hash table of topics, by id
    struct timer retry; // republishes after a shard's error, and while a replica waits for its turn
    bool misplaced;     // the metadata may lack a directory assignment, so requests_fiber has to check
    struct identity identity;
    struct history history;
    struct strays strays;
    // lifecycle.c
    struct incarnation self;       // from the last run at first, then this run's
    struct incarnation_place here; // identifies this directory and this boot of the kernel
    int64_t clean_epoch;           // the broker epoch of the last clean shutdown, or -1
    enum broker_phase broker;
    bool listening;           // node_host.serving was called
    bool lingers;             // the shutdown gives clients time to learn that the broker leads nothing
    bool beat_due;            // a heartbeat is to be sent at once
    uint32_t cordons_sent;    // bits: the cordoned directories in the last heartbeat
    bool cordons_need_level;  // in the last image, metadata.version was too low for the cordon
    int32_t controller_epoch; // of the last active controller that was known
    uint64_t dir_failed_at;   // when a directory failed of which the controller has not heard; 0: none
    // disk_rollback.c
    uint32_t doubts; // suspected rollbacks that are being checked
    bool went_back;  // a rollback is confirmed, so the broker has to register again
    struct progress progress;
    struct monitor monitor;
    struct resigning resign;
    struct contact contact;
    struct reach reach;
    struct clock_poll *clock_poll; // the poll that is under way, or NULL
    // channel.c
    struct peer lanes[LANES];
    // By API key, the versions that the most recently used controller supports. Every reactor reads them.
    _Atomic int16_t controller_min[PEER_KEYS], controller_max[PEER_KEYS];
};

// Docker kills a process after 10 s. So all waits of a shutdown end NODE_STOP_MS after it began. Only the last responses and
// EndQuorumEpoch may take NODE_RESIGN_MS more.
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
// Starts a fiber of the node. `fn` has to end with fiber_wait_done(&n->fibers).
void node_spawn(struct node *n, fiber_fn fn, void *arg);
// Reports a fatal error to the program, which stops the node. Only the first error is reported, and the call returns.
void node_fail(struct node *n, int rc, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
// Fiber. Writes n->self to sluice.incarnation, using the metadata log's reserve on a full disk. Returns 0 or -errno.
int node_store_incarnation(struct node *n);
// Returns the time `ms` from now.
uint64_t node_in(const struct node *n, int64_t ms);
// Returns whether the time `at` has come.
bool node_past(const struct node *n, uint64_t at);
// Returns the ns since `then`; 0 if that is in the future.
uint64_t node_since(const struct node *n, uint64_t then);
// Returns the setting `ms`, converted from ms to ns.
uint64_t node_setting_ns(const struct node *n, enum cfg_key ms);
// Returns broker.session.timeout.ms, and at least 100 ms.
uint64_t node_session_ns(const struct node *n);
// Returns whether sluice.slow.replica.removal is on for this node.
bool node_avoids_slow_nodes(const struct node *n);
// Returns whether leaders remove slow replicas from the ISRs of that topic.
bool node_removes_slow_replicas(const struct node *n, const struct meta_topic *t);
// Fiber. Sleeps for `ms`, or until the shutdown begins.
void node_pause(struct node *n, int64_t ms);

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
// The task of the metadata worker: applies and publishes what was committed.
void node_work(struct meta *m);
// The quorum's callback raft_options.changed.
void loader_changed(void *node);
// Has a new image published soon, even if no record has arrived.
void loader_republish(struct node *n);

// ---- reconcile.c
void reconcile_init(struct node *n);
void reconcile_destroy(struct node *n);
// Returns the topic's entry, or NULL.
struct held *held_find(const struct node *n, const struct sl_uuid *id);
// Returns NULL if this broker has no log of the partition.
struct held_part *reconcile_find(const struct node *n, const struct sl_uuid *topic, uint32_t partition);
// Returns the topic's entry, after creating or growing it to cover all partitions.
struct held *reconcile_topic(struct node *n, const struct meta_topic *t);
// Call before the state forgets the topic, which may never have been in an image. Saves what the deletion of its logs has to know.
void reconcile_note_last(struct node *n, struct held *h);
// Returns whether this broker is a replica of the partition. `t` may be NULL.
bool reconcile_is_ours(const struct node *n, const struct meta_topic *t, uint32_t partition);

// ---- history.c
// Fiber, at boot, once all logs are found. Scans the stored metadata log.
void history_load(struct node *n);
// Call before the state is cleared for a snapshot that ends at the offset `end`.
void history_begin_snapshot(struct node *n, int64_t end);
// Call when the state has the whole snapshot. Does nothing if none was begun.
void history_end_snapshot(struct node *n);
// Call after the record was applied.
void history_note_record(struct node *n, int64_t offset, const uint8_t *p, size_t len);
// Returns the progress that follows `last`: even, and at least 2 higher.
int64_t history_next_report(const struct node *n, int64_t last);
// Returns the progress for a registration: progress.stored, or 2 less if the report counts as proof of the history.
int64_t history_report_to_send(const struct node *n);
// Call when heartbeats have a new connection, which may lead to a restored quorum.
void history_note_connection(struct node *n);

// ---- stored_topics.c
// Returns whether `p` is a valid metadata record of that type, and decodes it. *out then points into `p` and into the arena.
bool stored_record_decode(const uint8_t *p, size_t n, uint8_t type, void *out, struct arena *arena);

// ---- strays.c
// Call after identity_apply_notes. Makes replicas wait for strays that may be their only copy.
void strays_apply(struct node *n, const struct meta_image *img);
void strays_forget(struct node *n);
void strays_fiber(void *node);

// ---- identity.c
void identity_init(struct node *n);
// Fiber. Returns true if a replica may be reported as lost. The broker then needs a new epoch, which voids all requests of the last run.
// May clear n->self.whole.
bool identity_before_registration(struct node *n, const struct meta_broker *registered);
// Call with the first image after the registration. Turns identity.noted into the state of single replicas.
void identity_apply_notes(struct node *n, const struct meta_image *img);
// A stray directory has this partition's name, and either its topic id (`has_id`) or none. Returns true if the replica has to wait for
// the operator to put that stray back.
bool identity_await_stray(struct node *n, const struct meta_topic *t, uint32_t index, bool has_id);
// What reconcile.c has to do with the copies of a partition.
struct identity_plan {
    bool discard;   // delete all copies, and call identity_judge again
    bool set_aside; // rename all copies to -stray
    int dir;        // the log's directory number, if the action needs a log; may be VERDICT_ANY_DIR
};
// Decides about a replica of this node, and sets x->action.
struct identity_plan identity_judge(struct node *n, const struct meta_topic *t, uint32_t index,
                                    struct held_part *x);
// Call once x->dir is the directory of the replica's log.
void identity_log_chosen(struct node *n, const struct meta_partition *p, struct held_part *x);
// Clears `x`, which is no longer a replica of this node.
void identity_forget(struct node *n, struct held_part *x);
// Returns the place that the metadata should name, or PLACE_NONE.
uint8_t identity_wanted_place(const struct held_part *x);
// Returns whether the assignment has to be sent again although the metadata shows it. Kafka's controller elects by the directories as
// they were before a change.
bool identity_repeats(const struct meta_partition *p, const struct held_part *x);
// Fiber. Writes sluice.doubt if it is out of date. After an error it calls node_fail and returns false.
bool identity_store(struct node *n);
// Implements node_caught_up_wait.
void identity_caught_up(struct node *n, const struct node_doubt *d);

// ---- lifecycle.c, controller_requests.c: fibers of the node
void lifecycle_fiber(void *node);
void requests_fiber(void *node);
// Call with each new image.
void lifecycle_check_cordons(struct node *n);
// Fills in the supported features of a broker's or a controller's registration, and leaves space for seven more in `array`.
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
// Fiber. Asks the controller for a block of producer ids. Sets p->error if that fails.
void requests_alloc_pids(struct node *n, struct meta_pids *p);

// ---- monitor.c
void monitor_start(struct node *n);
// Returns whether heartbeats should ask to be fenced, because the metadata is stalled.
bool monitor_wants_fence(const struct node *n);
// Returns whether this broker leads the partition, none of its in-sync followers fetches, and the fault seems to be this broker's.
bool monitor_all_silent(const struct node *n, const struct meta_partition *p);
// Reports in the log and the broker's health that followers cannot reach this broker.
void monitor_found_unreachable(struct node *n);
// Notes that a log directory is far slower than those of the followers.
void monitor_found_slow_disk(struct node *n);
// The quorum's callback raft_options.slow.
bool monitor_slow_metadata(void *node, uint64_t lasted_ns, bool compared);
// For the active controller, with the arguments of remedy_for. Returns true if the caller has to hand the quorum's leadership over.
bool monitor_leaves_quorum(struct node *n, enum symptom symptom, uint64_t lasted_ns, unsigned facts);

// ---- resign.c
void resign_fiber(void *node);
// Returns whether there may be something to resign from.
bool resign_is_due(const struct node *n);
// Implements node_resign_wait.
void resign_wish(struct node *n, const struct node_resignation *r);
// Fiber. Implements node_hand_over_wait.
void resign_hand_over(struct node *n, struct node_hand_overs *q);
// Call when a link was found dead. Starts to move this broker's transaction and share coordinators elsewhere.
void resign_coordinators(struct node *n);
// Fiber, before logs are removed for the image `is`. If that image completes a hand-over that moves a partition off this broker, the local
// leader first learns its successor, so that it can still respond to its waiting appends.
void resign_complete_moves(struct node *n, const struct meta_image *was, const struct meta_image *is);
struct kp_alter_partition_response;
// Fiber, with the response to an ISR proposal. Ends the leaderships for which the response names a successor.
void resign_if_replaced(struct node *n, const struct kp_alter_partition_response *m);
void resign_destroy(struct node *n);

// ---- clock_poll.c
void clock_poll_fiber(void *node);
// Aborts the requests in flight.
void clock_poll_stop(struct node *n);

// ---- contact.c
void contact_fiber(void *node);
// Returns whether heartbeats have succeeded without interruption since that time.
bool contact_has_lasted(const struct node *n, uint64_t since);
// Notes the result of a heartbeat.
void contact_heartbeat(struct node *n, bool responded, bool fenced);
// Aborts the requests in flight.
void contact_stop(struct node *n);

// ---- reach.c
void reach_fiber(void *node);
// Lists the brokers to which connection attempts fail, for a heartbeat. Returns their number.
int32_t reach_unreachable(const struct node *n, int32_t out[REACH_HOSTS_MAX]);
struct kp_broker_heartbeat_response;
void reach_take_response(struct node *n, const struct kp_broker_heartbeat_response *m);
enum { REACH_ANY = -1 };
// Returns whether that broker, or any with REACH_ANY, is unreachable from here although the controller hears it. Always false on the
// active controller.
bool reach_link_is_dead(const struct node *n, int32_t broker);
void reach_destroy(struct node *n);

// ---- disk_rollback.c
// Fiber. Waits for an image with everything that is committed by now. Returns false if none came in time.
bool node_await_present(struct node *n);
// Fiber. Implements node_doubt_wait.
void rollback_settle(struct node *n, const struct node_doubt *d);
// Returns whether the broker, once unfenced, could be elected from an ELR, while another partition's leader could first reveal that its
// disk was rolled back.
bool rollback_is_worth_waiting(const struct node *n);

// ---- progress.c
// Fiber, after the incarnation was loaded.
void progress_load(struct node *n);
// Before this run has registered, returns whether the metadata has a higher counter than the disk had.
bool progress_went_back(const struct node *n);
void progress_raise_at_start(struct node *n); // Fiber
// Fiber; does nothing unless there were appends.
void progress_raise_at_stop(struct node *n);
void progress_fiber(void *node);
// Returns whether progress_fiber should raise the counter.
bool progress_is_due(const struct node *n);
// Returns whether the broker has to register again to report the counter.
bool progress_is_unreported(const struct node *n);
// Returns whether the active controller is a Sluice that knows the counter.
bool progress_has_own_controller(const struct node *n);

// ---- channel.c
void channel_init(struct node *n);
// Drops the connections to a controller that is no longer the active one, so that their requests are retried.
void channel_follow_leader(struct node *n);
// Fiber. Sends a request to the active controller, with retries, as META_ASK does (meta.h). Returns 0 or -errno; -ESTALE if the
// registration of an admitted broker has to be built again, because the connection is new.
int channel_call(struct node *n, struct meta_ask *a);
// Fiber. As channel_call, but frees the response's strings and arrays before it returns. Only its top-level numbers may be read.
int channel_ask(struct node *n, int16_t api, const void *request, void *response, int64_t timeout_ms);

#endif
