// Cluster metadata: the image every reactor reads, and the controller that changes it.
//
// Metadata is a log of KRaft records in __cluster_metadata-0 (no record types of our own). The controller runs on the
// reactor of that partition's shard, appends records through the shard, and when they are durable applies them to a
// new immutable image, tells shards to open or delete partitions, and publishes the image to every reactor by
// message. A request to the controller is answered only when its records are durable, the partitions' directory
// entries are durable, and every reactor has acknowledged the image: what one client created, every connection sees.
//
// I6: no pointer into an image survives a turn. A reactor reads its current image with meta_image_get during a turn;
// an old image is freed when every reactor has moved on. Images share topics.
#ifndef SLUICE_ENGINE_META_META_H
#define SLUICE_ENGINE_META_META_H

#include "engine/config/config.h"
#include "engine/base/kerr.h"
#include "engine/shard/placement.h"
#include "engine/shard/shard.h"

#define META_TOPIC_NAME "__cluster_metadata"
enum { META_MESSAGE_MAX = 512 };             // error texts, cut at this length
extern const struct sl_uuid meta_topic_uuid; // AAAAAAAAAAAAAAAAAAAAAQ

// Why the controller asks a leader to hand over (docs/internals/hand-over.md). These numbers are stored.
enum meta_hand_over {
    META_HAND_OVER_NONE = 0,
    META_HAND_OVER_ELECTION = 1,
    META_HAND_OVER_MOVE = 2,
    // An election that rule_repeat_hand_overs has repeated once, and withdraws the next time.
    META_HAND_OVER_OLD_ELECTION = 3,
    // The preferred leader is back after a restart, and nobody has asked for an election.
    META_HAND_OVER_RETURN = 4,
};
struct meta_partition {
    int32_t leader, leader_epoch, partition_epoch;
    bool recovering; // LeaderRecoveryState: elected uncleanly, and the leader has not reported yet
    // The topic's leader. and follower.replication.throttled.replicas name this node. Only in images.
    bool leader_throttled, follower_throttled;
    int8_t hand_over; // enum meta_hand_over, in this partition epoch. Snapshots leave it out
    const int32_t *replicas, *isr;
    uint32_t replicas_n, isr_n;
    struct sl_uuid directory;            // of our own replica; zero: unassigned
    const struct sl_uuid *directories;   // of each replica; zeros where no record has named them
    const int32_t *adding, *removing;    // of a reassignment under way
    const int32_t *elr, *last_known_elr; // eligible leader replicas (KIP-966)
    uint32_t adding_n, removing_n, elr_n, last_known_elr_n;
};
static inline bool meta_ids_have(const int32_t *ids, uint32_t n, int32_t id)
{
    for (uint32_t i = 0; i < n; i++)
        if (ids[i] == id)
            return true;
    return false;
}
struct meta_config_entry {
    const char *key, *value;
};
struct meta_topic {
    struct sl_uuid id;
    const char *name; // NUL-terminated
    uint16_t name_len;
    bool internal;
    const struct meta_partition *partitions;
    uint32_t partitions_n;
    const struct meta_config_entry *configs; // overrides
    uint32_t configs_n;
    const struct topic_config *config; // resolved
};
struct meta_endpoint {
    const char *listener, *host; // listener name, advertised host
    uint16_t port;
    int16_t security_protocol;
};
// A log directory of this broker.
struct meta_dir {
    const char *path;  // as configured; the configuration's
    struct sl_uuid id; // its directory.id; zero: it could not be opened
    bool data;         // in log.dirs: partitions are placed there; else it holds the metadata log alone
    bool online;
};
struct meta_range { // the levels of a feature that a node supports
    const char *name;
    int16_t min, max;
};
// For so long Metadata still lists a broker that its controlled shutdown has fenced, if it lingers.
enum { META_LISTED_MS = 1900 };
// A broker's registration. That of a controller has id, incarnation, endpoints and features alone.
struct meta_broker {
    int32_t id;
    int64_t epoch;         // offset of its RegisterBrokerRecord
    int64_t registered_at; // and of the last one, which may have amended it
    struct sl_uuid incarnation;
    const char *rack; // NULL: none
    const struct meta_endpoint *endpoints;
    uint32_t endpoints_n;
    bool fenced, shutting_down;
    uint64_t listed_until; // the end of META_LISTED_MS, in ns of this node's reactors. It is in no snapshot
    const struct sl_uuid *dirs; // its directories that are online; none: it never said
    uint32_t dirs_n;
    const struct sl_uuid *cordoned; // those that take no new partitions
    uint32_t cordoned_n;
    bool cordoned_known; // it has said which
    const struct meta_range *features;
    uint32_t features_n;
};
struct meta_feature {
    const char *name;
    int16_t level;
};
enum meta_resource_type { // ConfigResource.Type
    META_RES_TOPIC = 2,
    META_RES_BROKER = 4, // name "": all brokers
    META_RES_LOGGER = 8,
    META_RES_METRICS = 16,
    META_RES_GROUP = 32,
};
// what is set of a broker, a group, a metrics subscription; topics have theirs in meta_topic
struct meta_resource {
    int8_t type;
    const char *name;
    const struct meta_config_entry *configs; // sorted by key
    uint32_t configs_n;
};
// A client quota: an entity (of one or two types, or an address) and what it says (KIP-546).
enum meta_quota_type { META_QUOTA_USER, META_QUOTA_CLIENT, META_QUOTA_IP, META_QUOTA_TYPES };
enum meta_quota_key {
    META_QUOTA_PRODUCE,     // producer_byte_rate: bytes a second
    META_QUOTA_CONSUME,     // consumer_byte_rate: bytes a second
    META_QUOTA_REQUEST,     // request_percentage: percent of one core's time
    META_QUOTA_MUTATIONS,   // controller_mutation_rate: partitions a second
    META_QUOTA_CONNECTIONS, // connection_creation_rate: connections a second
    META_QUOTA_KEYS
};
extern const char *const meta_quota_keys[META_QUOTA_KEYS];   // Kafka's names
extern const char *const meta_quota_types[META_QUOTA_TYPES]; // "user", "client-id", "ip"
struct meta_quota {
    bool has[META_QUOTA_TYPES];
    const char *names[META_QUOTA_TYPES]; // NULL with has: the default entity
    uint32_t set;                        // bit 1 << key: values[key] holds
    double values[META_QUOTA_KEYS];
};
struct meta_replica_id {
    struct sl_uuid topic_id;
    int32_t partition;
};
struct meta_image {
    uint64_t version; // +1 per publication
    int64_t offset;   // last metadata offset in it
    const char *cluster_id;
    bool clustered;                 // not a lone broker: cfg_clustered
    int32_t node_id, controller_id; // controller_id: the active one; -1: none is known
    const char *controller_host;    // in a cluster: where that one listens
    uint16_t controller_port;       // 0: not known
    // Of this life's registration, once the image has it and no leadership of an earlier life. Until then -1.
    int64_t broker_epoch;
    int32_t controller_epoch; // of the metadata log
    int16_t kraft_version;
    struct sl_uuid directory_id; // of the metadata log's directory
    const struct meta_dir *dirs; // of this broker, those of log.dirs first and in its order
    uint32_t dirs_n;
    const struct meta_replica_id *withheld; // sorted; see meta_is_withheld
    uint32_t withheld_n;
    const struct meta_topic *const *topics; // sorted by name
    uint32_t topics_n;
    const struct meta_broker *brokers, *controllers; // sorted by id
    uint32_t brokers_n, controllers_n;
    const struct meta_feature *features; // finalized
    uint32_t features_n;
    int64_t features_epoch;
    // the configuration in force: the static one with this broker's dynamic configs
    const struct config *config;
    const struct meta_resource *resources; // sorted by type and name
    uint32_t resources_n;
    const struct meta_quota *quotas;
    uint32_t quotas_n;
    const struct acl_set *acls; // engine/auth/acl.h, with its super users; NULL: not caught up yet
    uint64_t acls_version;      // of the first image that had them
    // SCRAM users and delegation tokens: engine/auth/sasl/credentials.h
    const struct credentials *credentials;
    void *index; // the image's tables
};
// This reactor's current image; valid for this turn. NULL before the first publication.
const struct meta_image *meta_image_get(struct reactor *r);
const struct meta_topic *meta_find_topic(const struct meta_image *img, const char *name, size_t len);
const struct meta_topic *meta_find_topic_id(const struct meta_image *img, const struct sl_uuid *id);
const struct meta_broker *meta_find_broker(const struct meta_image *img, int32_t id);
// A node's endpoint by the name of its listener; NULL: it has none, or `b` is NULL.
const struct meta_endpoint *meta_find_endpoint(const struct meta_broker *b, const char *listener);
// Where brokers reach a broker, by this reactor's image: a peers_locate_fn (engine/client/peers.h).
struct peer_address;
bool meta_locate(struct reactor *r, int32_t broker, struct peer_address *out);
int16_t meta_feature_level(const struct meta_image *img, const char *name); // 0: not finalized

// What a broker is to a partition. Whoever opens, recovers or serves one asks here whether it is his.
enum meta_role {
    META_ABSENT,   // it has nothing of it
    META_FOLLOWER, // it has a replica, and another broker leads, or none
    META_LEADER,
};
static inline enum meta_role meta_role_of(const struct meta_partition *p, int32_t broker)
{
    if (p->leader == broker)
        return META_LEADER;
    return meta_ids_have(p->replicas, p->replicas_n, broker) ? META_FOLLOWER : META_ABSENT;
}

// Upstream's hasOnlineDir: what a broker's registration says of the directory of one of its replicas.
bool meta_dir_online(const struct meta_broker *b, const struct sl_uuid *dir);
// This broker has a replica of the partition, in a directory that is offline or not there any more.
bool meta_offline_here(const struct meta_image *img, const struct meta_partition *p);
// Whether this cluster node's copy of the partition must neither lead nor follow, because it is not known to be the replica.
bool meta_is_withheld(const struct meta_image *img, const struct sl_uuid *topic_id, int32_t partition);
int meta_replica_id_cmp(const void *a, const void *b); // the order of meta_image.withheld
// The id that stands for `dir` while a replica there may have lost records that it had cached, and no others. Its text is "unsynced"
// and the end of the directory's id. No broker registers it, so no controller elects the replica.
struct sl_uuid meta_dir_unsynced(const struct sl_uuid *dir);
bool meta_dir_is_unsynced(const struct sl_uuid *dir);
// Whether that id is Kafka's LOST, or an unsynced one: the replica has reported that it may lack records.
bool meta_dir_is_lost(const struct sl_uuid *dir);
// Whether it is the id of a directory: none of those, nor UNASSIGNED or MIGRATING.
bool meta_dir_is_real(const struct sl_uuid *dir);

// What is set of a resource; NULL: nothing. A group: meta_find_resource(img, META_RES_GROUP, group id).
const struct meta_resource *meta_find_resource(const struct meta_image *img, int8_t type, const char *name);
const char *meta_resource_config(const struct meta_resource *r,
                                 const char *key); // NULL: not set; r may be NULL
// The quota entity that counts for a user and a client id (KIP-55: the closest one that sets `what`), NULL: none. Who
// shares an entity shares its budget, except that a default entity is a budget for each name it stands for.
const struct meta_quota *meta_find_quota(const struct meta_image *img, const char *user,
                                         const char *client_id, enum meta_quota_key what);
const struct meta_quota *meta_find_ip_quota(const struct meta_image *img,
                                            const char *ip); // connection_creation_rate

// Requests to the controller: a pointer to a struct that the sender lends until the reply (same op, same pointer;
// sent with reactor_request, replied to with reactor_reply(.., m->flags & MSG_ASKER)). Strings are
// borrowed for that time. The sender names each topic once, and has looked at delete.topic.enable.
enum meta_op {
    META_IMAGE = MSG_OP(SVC_META, 1), // controller -> agent: u[0] image; answered with META_IMAGE_ACK
    META_IMAGE_ACK = MSG_OP(SVC_META, 2),
    META_CREATE_TOPICS = MSG_OP(SVC_META, 3),     // struct meta_create *
    META_DELETE_TOPICS = MSG_OP(SVC_META, 4),     // struct meta_delete *
    META_CREATE_PARTITIONS = MSG_OP(SVC_META, 5), // struct meta_grow *
    META_ALLOC_PIDS = MSG_OP(SVC_META, 6),        // struct meta_pids *
    META_ALTER_CONFIGS = MSG_OP(SVC_META, 7),     // struct meta_alter *
    META_ALTER_QUOTAS = MSG_OP(SVC_META, 8),      // struct meta_alter_quotas *
    META_UPDATE_FEATURES = MSG_OP(SVC_META, 9),   // struct meta_update_features *
    META_UNREGISTER = MSG_OP(SVC_META, 10),       // struct meta_unregister *
    META_CHANGE_ACLS = MSG_OP(SVC_META, 30),      // struct meta_acls * (acls.h)
    META_DIR_OFFLINE = MSG_OP(SVC_META, 11), // agent -> controller: u[0] number of the directory; a notice
};
// In a cluster: a request to the active controller, wherever that is. It is sent again while connections break or the
// answer says NOT_CONTROLLER at its top level, so it may be carried out twice.
enum { META_ASK = MSG_OP(SVC_META, 100) }; // struct meta_ask *
struct arena;
struct meta_ask {
    int16_t api;         // asked in the highest version that both sides know
    const void *request; // the structs of its messages
    void *response;
    struct arena *arena; // where the answer lives; lent, like the rest
    uint32_t timeout_ms; // of all tries
    int rc;              // out: 0; -ETIMEDOUT; -ECANCELED: the node stops; -EPROTONOSUPPORT; -EINVAL
    void *owner;
};
// Fiber, on any reactor. Sends META_ASK and waits; returns a->rc.
int meta_ask_wait(struct reactor *r, struct meta_ask *a);

enum meta_alter_op { META_SET, META_DELETE, META_APPEND, META_SUBTRACT }; // AlterConfigOp.OpType
struct meta_alter_entry {
    const char *key, *value; // value NULL: null
    int8_t op;
};
struct meta_alter_resource {
    int8_t type; // enum meta_resource_type, or anything a client sent
    const char *name;
    const struct meta_alter_entry *entries;
    uint32_t entries_n;
    int16_t error;
    char message[META_MESSAGE_MAX];
};
struct meta_alter {
    struct meta_alter_resource *resources;
    uint32_t n;
    bool incremental; // else entries replace all that is set
    bool as_broker;   // with validate_only: any node checks, as the broker that the settings are for
    bool validate_only;
    void *owner;
    uint32_t from;
};
// Whom a change of partitions counts for (KIP-599): the controller keeps a bucket of tokens for each key.
struct meta_mutations {
    const char *key; // with rate
    double rate;     // partitions a second; 0: no quota
    double burst;    // the most that can be saved up, in partitions
    // who owes tokens is refused with THROTTLING_QUOTA_EXCEEDED; else he is counted and throttled only
    bool strict;
    // out
    uint32_t throttle_ms;
};
struct meta_create_topic {
    const char *name; // with name_len; validated by the controller with upstream's rules and messages
    int32_t name_len;
    int32_t partitions;         // -1: num.partitions
    int16_t replication_factor; // -1: default.replication.factor
    const struct meta_config_entry *configs;
    uint32_t configs_n;
    const int32_t *const *assignments; // NULL, or per partition a list (assignment_n entries each)
    const int32_t *assignment_n;
    const int32_t *assignment_ids; // partition numbers as given
    uint32_t assignments_n;
    // out
    int16_t error;
    char message[META_MESSAGE_MAX]; // upstream's error text; empty: none
    struct sl_uuid id;
    int32_t out_partitions;
    int16_t out_replication;
};
// Fills in what a coordinators' topic is created with, if `t` is one and leaves that open. Its settings then lie in `d`.
struct meta_internal {
    struct meta_config_entry configs[6];
    char segment[24], min_isr[24];
};
void meta_fill_internal(const struct config *cfg, struct meta_create_topic *t, struct meta_internal *d);
struct meta_create {
    struct meta_create_topic *topics;
    uint32_t n;
    bool validate_only;
    bool auto_create; // by a Metadata or Produce path: internal names allowed
    struct meta_mutations quota;
    void *owner;
    uint32_t from;
};
struct meta_delete_topic {
    const char *name; // NULL: by id
    int32_t name_len;
    struct sl_uuid id;
    int16_t error;
    char message[META_MESSAGE_MAX];
    char out_name[256]; // filled when given by id
    struct sl_uuid out_id;
};
struct meta_delete {
    struct meta_delete_topic *topics;
    uint32_t n;
    struct meta_mutations quota;
    void *owner;
    uint32_t from;
};
struct meta_grow_topic {
    const char *name;
    int32_t name_len;
    int32_t count;
    const int32_t *const *assignments;
    const int32_t *assignment_n;
    uint32_t assignments_n;
    bool has_assignments;
    int16_t error;
    char message[META_MESSAGE_MAX];
};
struct meta_grow {
    struct meta_grow_topic *topics;
    uint32_t n;
    bool validate_only;
    struct meta_mutations quota;
    void *owner;
    uint32_t from;
};
struct meta_quota_entity {
    const char *type, *name; // name NULL: the default
};
struct meta_quota_op {
    const char *key;
    double value;
    bool remove;
};
struct meta_quota_entry {
    const struct meta_quota_entity *entity;
    uint32_t entity_n;
    const struct meta_quota_op *ops;
    uint32_t ops_n;
    int16_t error;
    char message[META_MESSAGE_MAX];
};
struct meta_alter_quotas {
    struct meta_quota_entry *entries;
    uint32_t n;
    bool validate_only;
    void *owner;
    uint32_t from;
};
struct meta_feature_update {
    const char *name;
    int16_t level;
    int8_t type; // 1 upgrade, 2 safe downgrade, 3 unsafe downgrade
};
struct meta_update_features { // all or none
    const struct meta_feature_update *updates;
    uint32_t n;
    bool validate_only;
    int16_t error;
    char message[META_MESSAGE_MAX];
    void *owner;
    uint32_t from;
};
struct meta_unregister {
    int32_t id;
    bool controller; // else a broker
    int16_t error;
    char message[META_MESSAGE_MAX];
    void *owner;
    uint32_t from;
};
struct meta_pids { // one block of 1,000 producer ids, never reused (ProducerIdsRecord)
    int64_t first;
    int32_t count;
    int16_t error;
    void *owner;
    uint32_t from;
};

// Where a controller of this configuration listens: its listener, or the first one's address under the name CONTROLLER.
// The texts are the configuration's.
void meta_controller_endpoint(const struct config *cfg, struct meta_endpoint *out);

// ---- set-up (composition root; fibers on reactor 0 before the reactors run) -------------------------------
struct meta;
struct meta_identity {
    int32_t node_id;
    char cluster_id[64];
    struct sl_uuid directory_id; // of the metadata log's directory
    // By number (shard_config.dir_no), those of log.dirs first. None: the metadata log's directory is the only one.
    struct meta_dir dirs[SHARD_DIRS_MAX];
    struct store *stores[SHARD_DIRS_MAX]; // of those that are online; valid during meta_load
    uint32_t dirs_n;
};
// The partition of a directory named TOPIC-N, and the length of TOPIC. -1 for any other entry, and for the metadata log. Pure.
int32_t meta_parse_partition_dir(const struct io_dirent *e, size_t *topic_len);
// Formats an empty directory as upstream's storage tool would: meta.properties (store_write_identity), a cluster id
// and directory id from io_random, and later the metadata log's first records.
int meta_format(struct store *st, const struct config *cfg, struct meta_identity *out, char *err, size_t cap);
// Fiber. The same for a further directory of a broker that has its identity already; *dir: the new directory id. Writes
// meta.properties anew where only the directory id is missing.
int meta_format_more(struct store *st, const struct meta_identity *id, struct sl_uuid *dir, char *err,
                     size_t cap);
// Opens or creates and recovers the metadata log and replays it into the first image. The log comes back to be
// adopted by the shard that owns it (shard_of(&meta_topic_uuid, 0, shards)).
int meta_load(struct reactor *r, struct log_env *env, struct store *st, const struct config *cfg,
              const struct meta_identity *id, struct meta **out, struct log **log, char *err, size_t cap);
// The image as loaded, for recovering the other logs (boot only).
const struct meta_image *meta_boot_image(const struct meta *m);
// Boot: where a partition of the boot image that was found in no directory may be made: the number of the directory that the
// metadata names, or of the one with the fewest partitions where it names none; -1: nowhere, for its directory is not here.
// `anywhere`: the metadata counts as naming none.
int meta_dir_for(struct meta *m, const struct meta_partition *p, bool anywhere);
// Boot: a partition was found, or made, in this directory, which may have been given up since. meta_begin records
// what the metadata did not know.
void meta_found(struct meta *m, const struct meta_topic *t, int32_t partition, uint32_t dir);
// Boot of a standalone broker: the partition is not in its directory, and must not be created there. meta_begin assigns it to LOST.
void meta_lost(struct meta *m, const struct meta_topic *t, int32_t partition);
// False: its directory is UNASSIGNED or MIGRATING.
bool meta_names_dir(const struct meta_partition *p);
// Boot, before meta_begin: a directory that was opened could not be recovered, and is offline.
void meta_dir_given_up(struct meta *m, uint32_t dir);
// A directory other than the metadata log's went offline, and others are left. On reactor `r`, any number of times: the
// controller takes the lead of its partitions away and registers what is left.
void meta_dir_failed(struct meta *m, struct reactor *r, uint32_t dir);
// Whether write.caching is set and applies to this kind of topic; `cfg`: the image's config.
bool meta_caches_writes(const struct config *cfg, const struct meta_topic *t);
// Resolves a partition's log settings; `cfg`: the image's config.
void meta_log_config(const struct config *cfg, const struct meta_topic *t, int32_t partition,
                     struct log_config *out);
// Puts the controller on the reactor that owns the metadata partition and an agent on every reactor.
int meta_start(struct meta *m, struct reactor_group *g, const struct placement *pl);
// Fiber on the controller's reactor, once shards serve: appends what a start appends (LeaderChange at a higher epoch,
// RegisterController, RegisterBroker, unfence, a PartitionChangeRecord raising the leader epoch of each led
// partition; and before them, on a new log, KRaftVersion, KRaftVoters, BeginTransaction, FeatureLevels,
// EndTransaction), waits for durability, publishes.
int meta_begin(struct meta *m, char *err, size_t cap);
// The agent and controller stop as services (SVC_META): the controller appends the fencing
// BrokerRegistrationChange.
// Afterwards: this broker's epoch, for .kafka_cleanshutdown.
int64_t meta_broker_epoch(const struct meta *m);
void meta_destroy(struct meta *m);

#endif
