// The controller's own structures; see meta.h.
//
// A topic is two things here: its state (struct topic_state, the controller's, found by name and by id) and its
// frozen form (struct meta_topic, immutable, in images). Records change a draft of the state; meta_freeze turns every
// draft into a new frozen topic. A frozen topic that was replaced or removed is freed together with the last image
// that holds it.
#ifndef SLUICE_ENGINE_META_META_PRIVATE_H
#define SLUICE_ENGINE_META_META_PRIVATE_H

#include "engine/base/arena.h"
#include "engine/base/log.h"
#include "engine/base/sbuf.h"
#include "engine/base/table.h"
#include "engine/io/fiber.h"
#include "engine/meta/backend.h"
#include "engine/meta/features.h"
#include "engine/raft/raft.h"
#include "proto/codec.h"

// Record types of the metadata log (apiKey of the record schemas).
enum meta_record {
    REC_REGISTER_BROKER = 0,
    REC_UNREGISTER_BROKER = 1,
    REC_TOPIC = 2,
    REC_PARTITION = 3,
    REC_CONFIG = 4,
    REC_PARTITION_CHANGE = 5,
    REC_FENCE_BROKER = 7,
    REC_UNFENCE_BROKER = 8,
    REC_REMOVE_TOPIC = 9,
    REC_TOKEN = 10,
    REC_SCRAM_USER = 11,
    REC_REMOVE_SCRAM_USER = 22,
    REC_REMOVE_TOKEN = 26,
    REC_FEATURE_LEVEL = 12,
    REC_PRODUCER_IDS = 15,
    REC_BROKER_REGISTRATION_CHANGE = 17,
    REC_ZK_MIGRATION_STATE = 21,
    REC_ACL = 18,
    REC_REMOVE_ACL = 19,
    REC_BEGIN_TRANSACTION = 23,
    REC_END_TRANSACTION = 24,
    REC_ABORT_TRANSACTION = 25,
    REC_CLEAR_ELR = 28,
    REC_REGISTER_CONTROLLER = 27,
    REC_UNREGISTER_CONTROLLER = 29,
    REC_CLIENT_QUOTA = 14,
    REC_NO_OP = 20,
};
enum { RESOURCE_NAME_MAX = 2048, QUOTA_KEY_MAX = 1024, KEPT_KEY_MAX = 1024 };
enum { NO_LEADER = -1, NO_LEADER_CHANGE = -2 };
enum { PID_BLOCK = 1000, MAX_RECORDS_PER_OP = 10000 };

// A list of broker ids.
struct ids {
    const int32_t *v;
    uint32_t n;
};
#define IDS(p, list) ((struct ids){(p)->list, (uint32_t)(p)->list##_n})
static inline bool ids_have(struct ids a, int32_t id)
{
    return meta_ids_have(a.v, a.n, id);
}
// The order counts.
static inline bool ids_equal(struct ids a, struct ids b)
{
    return a.n == b.n && (!a.n || !memcmp(a.v, b.v, a.n * sizeof(*a.v)));
}

struct draft_part {
    struct meta_partition p; // arrays in the drafts' arena, or the frozen topic's
    bool exists;
};
struct draft {
    struct draft_part *parts;
    uint32_t parts_n, parts_cap;
    struct meta_config_entry *configs; // sorted by key; strings in the drafts' arena, or the frozen topic's
    uint32_t configs_n, configs_cap;
};
struct topic_state {
    UT_hash_handle by_name, by_id;
    struct sl_uuid id;
    char *name;
    uint16_t name_len;
    bool removed;                    // still listed as changed, no longer found
    const struct meta_topic *frozen; // NULL: not yet in an image
    struct draft *draft;             // NULL: unchanged
    struct list_node changed;        // on meta->changed
};

// Open addressing with linear probing over frozen topics; the mutable master is the controller's, images hold
// copies.
struct topic_table {
    const struct meta_topic **slots;
    uint32_t mask, n;
    bool by_id;
};
struct image {
    struct meta_image pub;
    struct topic_table names, ids;
    struct frozen_acls *acls;
    struct arena arena; // everything that is not a topic or settings
    struct settings *settings;
    const struct meta_topic **retired; // topics that newer images no longer hold
    uint32_t retired_n, retired_cap;
};

struct broker_state {
    struct meta_broker b;
    void *memory; // all that it points to
};
struct named_level {
    char name[64];
    int16_t level;
};
// ---- settings.c: state and frozen form --------------------------------------------------------------------
struct resource_state {
    UT_hash_handle hh; // by key
    int8_t type;
    const char *name;            // in key
    struct meta_config_entry *v; // malloc'd, sorted
    uint32_t n;
    char key[]; // type, name
};
struct quota_state {
    UT_hash_handle hh; // by key
    struct meta_quota q;
    char key[];
};
struct kept_record { // of a kind without effect here, as it was appended; snapshots carry it on
    UT_hash_handle hh;
    uint8_t *id, *rec;
    uint32_t rec_n;
    uint8_t bytes[];
};
struct settings {
    uint32_t refs; // images and the controller
    struct arena arena;
    struct meta_resource *resources;
    uint32_t resources_n;
    struct meta_quota *quotas;
    uint32_t quotas_n;
    const struct credentials *credentials;
    struct config *config;
};

// Records to append, encoded.
struct recs {
    struct arena arena;
    struct raft_record *v;
    uint32_t n, cap;
    int rc;                    // sticky
    struct capacity *capacity; // what the nodes hold with these records (capacity.c); NULL: not counted yet
};

struct meta;
struct meta_agent {
    struct service svc;
    struct reactor *r;
    struct meta *m;
    const struct meta_image *current;
    const struct meta_image *switched; // to be acknowledged
    const struct meta_image *previous; // until then, or until it is taken
    uint32_t from;
    uint8_t turns; // whole turns since the switch
};
// Requests under way of one fiber.
struct meta_wait {
    uint32_t pending;
    struct fiber *fiber;
};
struct meta_job { // a queued request of a client of the controller
    struct list_node node;
    uint16_t op;
    enum service_kind kind;
    uint32_t from;
    void *req;
    uint64_t queued_at; // ns
};

// How many partitions each directory holds, while new ones are placed.
struct placing {
    uint32_t counts[SHARD_DIRS_MAX];
};

struct meta {
    const struct config *cfg;
    struct store *store;
    struct meta_identity id;
    char dir[1024];
    struct topic_config base; // the broker's defaults for topics
    // state
    struct topic_state *by_name, *by_id;
    struct list_node changed;
    struct arena drafts;              // what drafts point to; reset by meta_freeze
    struct arena decode;              // one record
    const struct meta_topic **sorted; // by name
    uint32_t sorted_n, sorted_cap;
    struct topic_table names, ids;
    const struct meta_topic **retired; // since the last image
    uint32_t retired_n, retired_cap;
    struct broker_state *brokers, *controllers; // sorted by id
    uint32_t brokers_n, controllers_n;
    struct named_level *features;
    uint32_t features_n;
    bool elr_declined;        // a record has set eligible.leader.replicas.version to 0
    bool was_standalone;      // a registration lacked that feature, although metadata.version allowed it
    int64_t checked_min_isr;  // the cluster-wide value that was last compared with the configuration file
    struct frozen_acls *acls; // NULL: never frozen
    struct acl_change *acl_changes; // since then
    struct resource_state *resources;
    struct quota_state *quotas;
    struct mutation_bucket *mutations; // of mutations.c
    struct future_dir *future_dirs;    // of future_dirs.c
    struct kept_record *kept;
    struct login_record *logins; // of logins.c
    struct settings *settings;   // frozen; NULL: never
    bool settings_changed;
    bool only_progress;           // the last RegisterBrokerRecord changed nothing else, so it needs no image
    bool beyond_snapshots;        // there was something that a snapshot could not give back
    struct sl_uuid *reconfigured; // topics whose resolved config changed with the next image
    uint32_t reconfigured_n, reconfigured_cap;
    int64_t next_pid;
    int16_t kraft_version; // -1: no control record seen
    bool in_txn;
    struct recs txn_recs; // records of the open transaction
    // the log
    int64_t next_offset;
    int32_t epoch;
    struct recs bootstrap; // what a format tool left for a new log
    bool has_bootstrap;    // that tool was Kafka's, and chose the features
    uint32_t batch_limit;
    // images
    struct image *image, *next_image; // the present one; the one that is about to be published
    uint64_t version;
    struct successors *successors; // successors.h; may be NULL
    struct image *amended;         // what the reactors have in place of `image`, or NULL
    struct fiber_mutex distributing;
    // running
    struct placement placement;
    uint32_t controller;
    struct reactor *r; // the controller's
    struct meta_agent *agents;
    uint32_t agents_n;
    struct list_node jobs;
    struct meta_wait publishing; // acknowledgements of an image
    bool working, begun, beginning, stopping, broken;
    struct sl_uuid incarnation;
    int64_t broker_epoch;
    struct tombstones *tombstones; // NULL: no deletion was noted for the remote store
    struct tier_keeper *keeper;    // NULL: this node has no remote store
    const struct meta_backend *backend;
    union { // the backend's own state
        struct standalone *standalone;
        struct node *node;
    };
    bool active;             // standalone, or this node leads the quorum and has applied the whole log
    struct control *control; // the active controller's duties
    bool control_due;        // the worker is to run them
};

// Whether this node may decide, and append what it decided.
static inline bool meta_active(const struct meta *m)
{
    return !m->stopping && m->active;
}

static inline const char *meta_inactive_why(const struct meta *m)
{
    return m->stopping ? "The broker is stopping." : "This node is not the active controller.";
}

#define META_OF_CLUSTER                                                                                      \
    "%s belongs to a node of a cluster, and cannot be started as a standalone broker: start it with that "   \
    "node's "                                                                                                \
    "configuration (controller.quorum.voters or controller.quorum.bootstrap.servers), together with the "    \
    "other nodes; or set log.dirs to an empty directory"

// ---- table.c ----------------------------------------------------------------------------------------------
int table_put(struct topic_table *t, const struct meta_topic *x);      // replaces one of the same key
void table_replace(struct topic_table *t, const struct meta_topic *x); // the key is there; allocates nothing
void table_del(struct topic_table *t, const struct meta_topic *x);
const struct meta_topic *table_find_name(const struct topic_table *t, const char *name, size_t len);
const struct meta_topic *table_find_id(const struct topic_table *t, const struct sl_uuid *id);

// ---- image.c ----------------------------------------------------------------------------------------------
// Turns drafts into frozen topics and makes the next image of the state; meta->image stays as it is. NULL: no
// memory.
struct image *meta_freeze(struct meta *m);
bool meta_same_config(const struct meta_topic *a, const struct meta_topic *b);
void image_free(struct image *img);
void image_free_topics(struct meta *m); // all of them, at the end

// ---- state.c ----------------------------------------------------------------------------------------------
struct topic_state *state_find_name(struct meta *m, const char *name, size_t len);
struct topic_state *state_find_id(struct meta *m, const struct sl_uuid *id);
struct topic_state *state_add_topic(struct meta *m, const char *name, size_t len, const struct sl_uuid *id);
void state_remove_topic(struct meta *m, struct topic_state *t);
struct draft *state_draft(struct meta *m, struct topic_state *t); // NULL: no memory
int state_set_config(struct meta *m, struct topic_state *t, struct kp_str key, struct kp_str value);
struct draft_part *state_part(struct draft *d, int32_t partition, bool create);
int state_set_feature(struct meta *m, struct kp_str name, int16_t level);
int16_t state_feature(const struct meta *m, const char *name); // 0: not finalized
void state_clear(struct meta *m); // forgets all that records have said: a snapshot follows
void state_destroy(struct meta *m);
void draft_free(struct draft *d);

// ---- registrations.c --------------------------------------------------------------------------------------
struct broker_state *state_broker(struct meta *m, int32_t id);
// Whether two registrations of an unfenced broker differ in nothing but the progress.
bool registration_only_progresses(const struct meta_broker *was, const struct meta_broker *is);
// These keep a copy of `b` with all that it points to, which may be the registration that it replaces. 0 or -ENOMEM.
int state_set_broker(struct meta *m, const struct meta_broker *b);
int state_set_controller(struct meta *m, const struct meta_broker *b);
void state_drop_broker(struct meta *m, int32_t id);
struct broker_state *state_controller(struct meta *m, int32_t id);
void state_drop_controller(struct meta *m, int32_t id);
void registrations_clear(struct meta *m);
// Copies for an image; NULL: no memory.
struct meta_broker *registrations_freeze(const struct broker_state *v, uint32_t n, struct arena *a);

// ---- settings.c --------------------------------------------------------------------------------------------
struct resource_state *settings_find(struct meta *m, int8_t type, const char *name, size_t len);
int settings_set(struct meta *m, int8_t type, struct kp_str name, struct kp_str key, struct kp_str value);
const struct meta_quota *settings_quota(struct meta *m, const struct meta_quota *entity); // NULL: none
int settings_set_quota(struct meta *m, const struct meta_quota *entity, struct kp_str key, double value,
                       bool remove);
// Keeps a record under (kind, key) in place of an earlier one; rec NULL: forgets it.
int settings_keep(struct meta *m, uint8_t kind, const void *key, size_t n, const uint8_t *rec, size_t rec_n);
// Makes m->settings and m->base current, and drafts of the topics that look at them.
int settings_freeze(struct meta *m);
struct settings *settings_ref(struct settings *s);
void settings_unref(struct settings *s);
void settings_clear(struct meta *m);
void settings_destroy(struct meta *m);
// lookup.c: orders of the frozen arrays, for qsort and bsearch.
int meta_resource_cmp(const void *a, const void *b);
int meta_quota_cmp(const void *a, const void *b);
// Upstream's reserved directory ids: their upper half is zero. Records from before directories had ids count as MIGRATING.
enum dir_reserved { DIR_MIGRATING = 0, DIR_UNASSIGNED = 1, DIR_LOST = 2 };
bool dir_is(const struct sl_uuid *id, enum dir_reserved which);

// ---- apply.c ----------------------------------------------------------------------------------------------
// Applies one record's value, which was read at `offset`. -EPROTONOSUPPORT: unknown type, version or feature
// level.
int meta_apply(struct meta *m, int64_t offset, const uint8_t *p, size_t n, char *err, size_t cap);

// ---- acls.c -----------------------------------------------------------------------------------------------
// Apply a decoded record. 0, -ENOMEM, or -EUCLEAN: it is no ACL that this broker could enforce.
int acls_on_entry(struct meta *m, const void *record);
int acls_on_remove(struct meta *m, const void *record);
int acls_freeze(struct meta *m,
                struct image *img); // gives an image that has its version its ACLs; 0 or -ENOMEM
// For a start, of the frozen state: 0, or -EINVAL if there are ACLs and no authorizer.
int acls_check_enforced(const struct meta *m, char *err, size_t cap);
void acls_unref(struct frozen_acls *f);
void acls_snapshot(const struct meta *m, struct recs *rs);
void acls_clear(struct meta *m); // the state has none afterwards
struct meta_acls;
void op_change_acls(struct meta *m, struct meta_acls *q);

// ---- recs.c -----------------------------------------------------------------------------------------------
void recs_init(struct recs *rs);
void recs_free(struct recs *rs);
void recs_add(struct recs *rs, enum meta_record type, int16_t version, const void *msg);
int recs_add_raw(struct recs *rs, const uint8_t *p, size_t n);

// ---- call.c: fibers of the controller's reactor -----------------------------------------------------------
// Sends `req` (whose owner field the caller set to `w`) to a shard and counts it in w->pending.
void call_shard(struct meta *m, uint32_t shard, uint16_t op, void *req, struct meta_wait *w);
void call_wait(struct meta_wait *w, uint32_t most); // until at most `most` are pending
void call_done(struct meta_wait *w);
// Appends records in batches of at most meta->batch_limit bytes, waits until they are durable and applies
// them. `atomic`:
// more than one batch become a metadata transaction. 0 or -errno; after a failure nothing more is appended.
int meta_append(struct meta *m, struct recs *rs, bool atomic);
int meta_abort_open(struct meta *m);
int16_t meta_error_of(int rc);
enum { OPEN_WINDOW = 64 }; // requests to open or delete partitions that are under way at a time
// Opens partitions, and raises the epochs of those that are open already:
// several topics at a time, between a zeroed meta_open with its `m` set and meta_open_wait. *error: a Kafka error,
// set by then.
struct open_req;
struct meta_open {
    struct meta *m;
    struct meta_wait w;
    struct open_req *all;
    bool is_late;   // an earlier attempt has failed
    bool configure; // tells their config to partitions that are open, nothing else
};
// For partitions of one directory and number of replicas. Sends one request to each shard that owns some.
void meta_open_parts(struct meta_open *run, const struct meta_topic *t, const int32_t *ids, uint32_t n,
                     int dir, int16_t *error);
void meta_open_wait(struct meta_open *run);
// Deletes partitions, likewise.
struct drop_req;
struct meta_drop {
    struct meta *m;
    struct meta_wait w;
    struct drop_req *all;
    // As in struct shard_delete.
    uint32_t spared;
    bool topic_deleted, sole;
    uint32_t topic_partitions;
};
// Sends one request to each shard that owns some of the partitions. `stray`: as in struct shard_delete.
void meta_drop_parts(struct meta_drop *run, const struct sl_uuid *id, const int32_t *ids, uint32_t n,
                     bool stray, int16_t *error);
void meta_drop_wait(struct meta_drop *run);
// Freezes the state and makes the image current on every reactor; returns when all have acknowledged it.
void meta_publish(struct meta *m);
// The same in two steps, for work that needs the new image's topics and must be done before anybody sees
// them.
void meta_publish_begin(struct meta *m);
void meta_publish_end(struct meta *m);
// Any fiber of the controller's reactor. Gives every reactor m->image, amended by m->successors. Waits for no disk.
void meta_distribute(struct meta *m);

// agent.c: starts the fiber that works on the queue, if there is something to do.
void meta_work(struct meta *m);

// ---- snapshot.c ---------------------------------------------------------------------------------------------
// The records that make the state, which the present image shows whole.
void snapshot_records(struct meta *m, struct recs *rs);
struct snapshot_id {
    int64_t offset;
    int32_t epoch;
};
struct snapshots {
    struct snapshot_id *v; // oldest first
    uint32_t n, cap;
};
// Fiber. The snapshots of the metadata log's directory; snapshots_free in any case. 0 or -errno.
int snapshots_list(const char *log_dir, struct snapshots *out);
void snapshots_free(struct snapshots *s);
void snapshot_path(const char *log_dir, const struct snapshot_id *id, char *out, size_t cap);

// ---- dirs.c: log directories ---------------------------------------------------------------------------------
void dirs_init(struct meta *m);
bool dirs_usable(const struct meta *m, uint32_t dir); // it is in log.dirs, and online
uint32_t dirs_usable_count(const struct meta *m);
// The directory id that a new partition's record carries.
struct sl_uuid dirs_default(const struct meta *m);
uint32_t dirs_missing(const struct meta *m); // of log.dirs, how many are offline
// The one with the fewest, of those the first in log.dirs; -1: none is online. It counts as placed.
int dirs_choose(const struct meta *m, struct placing *pl);
// The same for a new replica, unless a directory that takes partitions was requested for it (future_dirs.h).
int dirs_place(struct meta *m, struct placing *pl, struct kp_str topic, int32_t partition);
bool dirs_all_cordoned(const struct meta *m);
void dirs_count(const struct meta *m, struct placing *pl);
// The number of the directory where our replica is to be opened; -1: it is offline, or gone.
int dirs_of(const struct meta *m, const struct meta_partition *p);
// Our directories that are online, in upstream's order; at most SHARD_DIRS_MAX.
uint32_t dirs_online(const struct meta *m, struct sl_uuid *out);
// 0, or -EINVAL: several directories, and records of this metadata.version cannot name them.
int dirs_check_version(const struct meta *m, char *err, size_t cap);
void dirs_tell(struct meta *m); // the metric
void dirs_on_msg(struct meta_agent *a, const struct spsc_msg *msg);

// ---- dir_moves.c ----------------------------------------------------------------------------------------------
enum { META_ASSIGN_DIR = MSG_OP(SVC_META, 12) }; // agent -> controller: struct move_assignment *
struct move_assignment;
void op_assign_dir(struct meta *m, struct move_assignment *a);
void dir_moves_on_reply(struct move_assignment *a);

// bootstrap.c: the first records of a new log.
int meta_append_bootstrap(struct meta *m);
void meta_add_own_features(struct recs *rs); // what a new log finalizes

// ---- tombstones.c: without effect on a node that does not tier ---------------------------------------------
void tombstones_note(struct meta *m, const struct topic_state *s); // a RemoveTopicRecord names it
// The controller's fiber. Makes the notes durable. False: that failed, and no snapshot may replace their records yet.
bool tombstones_save(struct meta *m);
bool tombstones_flush(struct meta *m); // each turn of the controller's reactor
void tombstones_stop(struct meta *m);  // fiber, once m->stopping is set
void tombstones_destroy(struct meta *m);
bool tombstones_saw_deletion(const struct meta *m,
                             const struct sl_uuid *id); // by a record, within seven days
// Until a broker is admitted, its metadata may lack topics that exist.
bool tier_may_act(const struct meta *m);

// ---- tier_keeper.c: likewise -------------------------------------------------------------------------------
const struct sl_uuid *
tier_keeper_owner(const struct meta *m); // this cluster's name in the store; zero: none yet
bool tier_keeper_flush(struct meta *m);
void tier_keeper_stop(struct meta *m);
void tier_keeper_destroy(struct meta *m);

// ---- load.c, replay.c -------------------------------------------------------------------------------------
// An empty state, to which the caller attaches a backend; NULL: no memory.
struct meta *meta_new(struct reactor *r, struct store *st, const struct config *cfg,
                      const struct meta_identity *id);
// What a format tool left for the first start, if anything.
int meta_load_bootstrap(struct meta *m, char *err, size_t cap);
// Applies a batch's records from offset `from` on. `after_loss`: those that refer to something unknown are skipped.
int replay_batch(struct meta *m, const uint8_t *p, const struct batch_info *b, int64_t from, bool after_loss,
                 char *err, size_t cap);
// The entry at or below `offset` in the index file of a segment in `dir`, unverified. Without one its position is 0.
struct offset_position replay_index_hint(const char *dir, int64_t base, int64_t offset);
// Applies a snapshot file. Of the one at offset 0 only the control records count: the others are bootstrap records.
int replay_snapshot(struct meta *m, const struct snapshot_id *id, char *err, size_t cap);
// Adds the data records of a file to m->bootstrap.
int replay_bootstrap(struct meta *m, const char *path, char *err, size_t cap);
struct replay_peek {
    int (*visit)(void *arg, const uint8_t *p, size_t n); // gets each data record
    void *arg;
    int64_t end;           // out: the offset behind the last record that the files have
    int16_t kraft_version; // out
};
// Reads the newest snapshot and the log after it, without recovering or writing anything. Stops at the first damage or error
// of `visit`. 0 or -errno.
int replay_peek(const char *log_dir, struct replay_peek *peek);
int replay_peek_file(const char *path, struct replay_peek *peek); // the same for one file
int64_t replay_segment_base(const struct io_dirent *e);           // -1: not a segment's .log file

// ---- operations: fibers, one at a time --------------------------------------------------------------------
// ---- mutations.c --------------------------------------------------------------------------------------------
// Counts a change of so many partitions: KERR_NONE, or THROTTLING_QUOTA_EXCEEDED and nothing is counted.
int16_t mutations_count(struct meta *m, struct meta_mutations *q, uint32_t partitions);
void mutations_free(struct meta *m);

void op_create_topics(struct meta *m, struct meta_create *c);
void op_delete_topics(struct meta *m, struct meta_delete *d);
void op_create_partitions(struct meta *m, struct meta_grow *g);
void op_alloc_pids(struct meta *m, struct meta_pids *p);
void op_alter_configs(struct meta *m, struct meta_alter *a);             // alter.c
void op_alter_quotas(struct meta *m, struct meta_alter_quotas *a);       // quotas.c
void op_update_features(struct meta *m, struct meta_update_features *u); // cluster.c
void op_unregister(struct meta *m, struct meta_unregister *u);
// A standalone broker runs without eligible leader replicas. The active controller enables them once it has become a cluster.
#define FEATURE_ELR "eligible.leader.replicas.version"
bool features_elr_is_due(const struct meta *m);
void features_enable_elr(struct meta *m);
void features_check_elr(const struct meta *m); // warns if they are off and will stay off
void features_check_min_isr(
    struct meta *m); // warns if m->next_image overrides the file's min.insync.replicas
// change_log.c: logs how m->next_image differs from m->image, on the node that decided it.
void meta_log_changes(const struct meta *m);

// ---- control/: the duties of a cluster's controller ---------------------------------------------------------
// True: the job, a META_CONTROL, has to wait for brokers' responses, and is queued again then.
bool control_defers(struct meta *m, struct meta_job *job);
bool op_control(struct meta *m, struct meta_job *job);      // false: the controller finishes the job later
void meta_job_finish(struct meta *m, struct meta_job *job); // replies, and frees it
void control_start(struct meta *m);                         // on a node with that role, once it has an image
void control_activate(struct meta *m); // it may decide from now on, and the image is current
void control_work(struct meta *m);     // the worker's, when control_due
void control_stop(struct meta *m);     // fiber
void control_destroy(struct meta *m);
void control_fence_last_run(struct meta *m); // the worker's: fences this node's broker without waiting
void control_broker_left(struct meta *m, int32_t broker);
void control_reconfigured(struct meta *m);                  // unclean elections may be allowed now
int16_t control_unregister(struct meta *m, int32_t broker); // a registered one; a Kafka error
// Under another min.insync.replicas the high watermark may move without the eligible leader replicas: adds the records that
// forget them. Not where the ISR is empty: nothing moves there, and nobody else could be elected.
void control_clear_elr(const struct meta_topic *t, struct recs *rs);
// control/place.c
struct placer;
bool place_takes(const struct meta_image *img, const struct meta_broker *b); // new partitions, unasked
struct sl_uuid place_directory(const struct meta_broker *b); // of a new replica; b may be NULL
struct placer *placer_make(const struct meta_image *img, struct arena *a, uint64_t seed);
void placer_restrict(struct placer *pl,
                     unsigned needs); // from now on: only brokers that meet them (replica_needs.h)
const int32_t *placer_place(struct placer *pl, struct arena *a, const struct meta_topic *t, uint32_t n,
                            uint32_t factor);

// names.c: upstream's rules. 0 or a Kafka error with text.
int16_t topic_name_form(const char *name, int32_t len, char *msg, size_t cap); // the name by itself
int16_t topic_name_check(const struct meta *m, const char *name, int32_t len, char *msg, size_t cap);
int16_t assignment_check(struct meta *m, const int32_t *ids, int32_t n, int32_t expected, int32_t partition,
                         unsigned needs, char *msg, size_t cap);
// A list of replicas by itself: registered brokers, each once.
int16_t assignment_form(const struct meta_image *img, const int32_t *ids, int32_t n, char *msg, size_t cap);
int16_t replication_check(struct meta *m, int16_t factor, unsigned needs, char *msg, size_t cap);
// The versions of records that the finalized metadata.version allows.
int16_t version_partition(const struct meta *m);
int16_t version_register_broker(const struct meta *m);
int16_t version_partition_at(int16_t level);
int16_t version_register_broker_at(int16_t level);
// The replicas of n new partitions of topic `t` (NULL: a new one), `factor` each, which replication_check has passed. *pl: NULL
// for the first topic of these records.
const int32_t *replicas_choose(struct meta *m, struct recs *rs, struct placer **pl,
                               const struct meta_topic *t, uint32_t n, uint32_t factor, unsigned needs);
void recs_add_partition(struct meta *m, struct recs *rs, const struct sl_uuid *topic, int32_t partition,
                        const int32_t *replicas, int32_t n);
// A topic's configuration: broker defaults, the cluster's dynamic ones, its own. Unknown or bad values are
// left out.
void meta_resolve_config(const struct meta *m, const struct meta_config_entry *own, uint32_t n,
                         const char *topic, struct topic_config *out);
void meta_random_uuid(struct io *io, struct sl_uuid *out);
void meta_random_id(struct meta *m, struct sl_uuid *out); // which no topic has
bool meta_topic_is_internal(const char *name, size_t len);

#endif
