/* Configuration: every key that Kafka 4.4 knows and our own, from tables.
 *
 * Broker keys (config_table_*.h) and topic keys (config_topic_table.h) each have one row: id, name, type,
 * default, allowed values, importance, how upstream lets it change, whether it means something here, and
 * prose. Ids are generated from the rows: CFG_LOG_SEGMENT_BYTES is log.segment.bytes, TOPIC_SEGMENT_BYTES is
 * segment.bytes. docs/CONFIG.md, --print-config and DescribeConfigs are printed from the same rows.
 *
 * A struct config is filled by one thread at start (config_new, config_load_*, config_set*, config_finish);
 * from then on it never changes and any thread may read it. Where a value comes from decides who wins, in the
 * order of enum cfg_from, whatever the order of the calls.
 */
#ifndef SLUICE_ENGINE_CONFIG_CONFIG_H
#define SLUICE_ENGINE_CONFIG_CONFIG_H

#include <stdio.h>

#include "engine/base/offset_range.h"
#include "engine/config/config_table.h"
#include "engine/base/err.h"

/* One id per broker key, in table order. */
enum cfg_key {
#define CFG_ROW_(id, ...) CFG_##id,
    CFG_TABLE(CFG_ROW_)
#undef CFG_ROW_
        CFG_KEY_COUNT
};

/* One id per topic key, in table order. */
enum topic_key {
#define TOPIC_ROW_(id, ...) TOPIC_##id,
    TOPIC_TABLE(TOPIC_ROW_)
#undef TOPIC_ROW_
        TOPIC_KEY_COUNT
};

/* The numbers are those of DescribeConfigsResponse (ConfigType). */
enum cfg_type {
    CFG_BOOLEAN = 1,
    CFG_STRING = 2,
    CFG_INT = 3,
    CFG_SHORT = 4,
    CFG_LONG = 5,
    CFG_DOUBLE = 6,
    CFG_LIST = 7,
    CFG_CLASS = 8,
    CFG_PASSWORD = 9
};

/* Who set a value; a later one wins over an earlier one. */
enum cfg_from {
    CFG_FROM_DEFAULT,
    CFG_FROM_FILE,
    CFG_FROM_ENVIRONMENT,
    CFG_FROM_COMMAND_LINE,
    CFG_FROM_CLUSTER, /* the cluster's dynamic configs: only in overlays */
    CFG_FROM_BROKER   /* this broker's dynamic configs: only in overlays */
};

/* The same as Kafka tells clients: the numbers are those of DescribeConfigsResponse (ConfigSource). */
enum cfg_origin {
    CFG_ORIGIN_UNKNOWN = 0,
    CFG_ORIGIN_TOPIC = 1,
    CFG_ORIGIN_BROKER = 2,  /* this broker's dynamic config */
    CFG_ORIGIN_CLUSTER = 3, /* the cluster's dynamic config */
    CFG_ORIGIN_STATIC_BROKER = 4,
    CFG_ORIGIN_DEFAULT = 5,
    CFG_ORIGIN_LOGGER = 6,
    CFG_ORIGIN_METRICS = 7,
    CFG_ORIGIN_GROUP = 8
};

/* How upstream lets a key change while it runs. */
enum cfg_update { CFG_READ_ONLY, CFG_CLUSTER_WIDE, CFG_PER_BROKER };

/* USED: has an effect here. ACCEPTED: parsed, checked and shown, without effect. */
enum cfg_meaning { CFG_USED, CFG_ACCEPTED };

enum cfg_importance { CFG_HIGH, CFG_MEDIUM, CFG_LOW };

enum cfg_protocol { CFG_PLAINTEXT, CFG_SSL, CFG_SASL_PLAINTEXT, CFG_SASL_SSL };
static inline bool cfg_protocol_sasl(enum cfg_protocol p)
{
    return p == CFG_SASL_PLAINTEXT || p == CFG_SASL_SSL;
}

/* One entry of listeners or advertised.listeners. */
struct cfg_listener {
    char name[64];  /* upper case, as Kafka normalises it */
    char host[256]; /* without brackets; "" listens on every address */
    /* 0 in listeners: the kernel chooses; then also 0 in advertised, and the bound port counts */
    uint16_t port;
    enum cfg_protocol protocol;
    bool controller; /* named in controller.listener.names: not for clients */
    bool shared;     /* a broker's listener that serves as the controller's too: config_join_zookeeper */
    bool reached;    /* clients are told the address by which they came; `host` stands for it elsewhere */
};

struct cfg_list {
    size_t count;
    char **items; /* trimmed, in order */
};

struct config;

SL_EXTERN_C_BEGIN

/* ---- Filling ------------------------------------------------------------------------------------------- *
 * Functions that take err write a message of at most err_len bytes (NUL included) into it on failure:
 * "log.segment.bytes=12: must be between 14 and 2147483647". Returns are 0, -ENOENT for an unknown key,
 * -EINVAL for a value that is not allowed, or another -errno. */

/* A configuration of defaults; never NULL. The caller frees it with config_free (NULL allowed). */
struct config *config_new(void);
void config_free(struct config *c);

/* Sets one key. What it says is checked by config_finish, when all settings are there: of a key that is set more than once
 * only the last value from the strongest place counts. Both texts are copied. Only an empty key is refused here. */
int config_set(struct config *c, const char *key, const char *value, enum cfg_from from, char *err,
               size_t err_len);

/* The same for the text "key=value", as on the command line. */
int config_set_pair(struct config *c, const char *pair, enum cfg_from from, char *err, size_t err_len);

/* Reads a Java properties file: # and ! comments, = : or blanks between key and value, \ at a line's end
 * continues it, escapes \t \n \r \f \uXXXX and \ before anything else. UTF-8 and UTF-16 are told apart; bytes that
 * are neither are ISO-8859-1, as in Java. A file of which no key is a broker's is refused. Messages begin with "path:line: ". */
int config_load_file(struct config *c, const char *path, char *err, size_t err_len);

/* The same from memory; `name` stands for the path in messages. */
int config_load_text(struct config *c, const char *name, const char *text, size_t len, char *err,
                     size_t err_len);

/* Calls `each` for each key and value of any properties file, with the line where it begins; what it returns but 0 ends it and
 * is returned. 0 or -errno with a message in err. For files that are not a broker's. */
typedef int config_each(void *arg, char *key, char *value, unsigned line);
int config_each_pair(const char *path, config_each *each, void *arg, char *err, size_t err_len);

/* A text file of at most 1 MiB, decoded as config_load_file does, with a NUL behind it; the caller frees it. NULL, with err. */
char *config_read_text(const char *path, char *err, size_t err_len);

/* Checks what each key says, and keys together (roles, ids, listeners, quorum), and derives what follows (log.dirs from
 * log.dir, node.id from broker.id, advertised listeners). Unknown keys are noted, but refused where they are about security:
 * config_unknown.c. Fills in placeholders: config_providers.c. Call once, last; reading a config before it is an assert. */
int config_finish(struct config *c, char *err, size_t err_len);
/* After it, before other threads read: another default of node.id. One that was set stays. */
void config_default_node_id(struct config *c, int32_t id);

/* One sentence for each key that was set but has no effect, to be logged once at start; *warning: it may not be what was
 * meant. No sentence has a value in it. NULL when i is past the last. Valid as long as c. */
const char *config_notice(const struct config *c, size_t i, bool *warning);

/* What an operator loses by relying on this broker setting, as a phrase for a warning; NULL: nothing. A static string. */
const char *config_unsupported(const char *key, const char *value);
/* The same for a value in the dynamic configs, which may be of a key that is read at startup only. */
const char *config_unsupported_dynamic(const char *key, const char *value);

/* The largest batch that fits a commit group, whatever message.max.bytes says. */
#define CFG_BATCH_BYTES_MAX 134213120
/* The default of max.decompressed.message.bytes, which limits nothing. */
#define CFG_RECORD_BYTES_MAX 2147483639

/* ---- Dynamic configs: overlays -------------------------------------------------------------------------- *
 * What IncrementalAlterConfigs sets of a broker (its own) and of all brokers (the cluster's) lies over the
 * static configuration in a config of its own, made anew at each change. */

/* One dynamic config as metadata holds it. */
struct cfg_pair {
    const char *key, *value;
};

/* The static configuration with both layers over it, finished; the caller frees it. Keys that do not exist or
 * are not dynamic, and values that are not allowed, are left out. `base` must outlive it. */
struct config *config_overlay(const struct config *base, const struct cfg_pair *cluster, size_t cluster_n,
                              const struct cfg_pair *broker, size_t broker_n);

/* Whether `pairs` may be all that the cluster's layer (or this broker's) sets, given what `now`, the
 * configuration in force, says: upstream's rules in its order, with its words in err. Returns 0 or -EINVAL. */
int config_dynamic_check(const struct config *now, const struct cfg_pair *pairs, size_t n, bool cluster,
                         char *err, size_t err_len);
/* Whether a running broker can take a new value of `key`. DescribeConfigs says so of more keys, as Kafka does. */
bool config_changes_at_runtime(const char *key);
/* Whether `key` is a listener's (listener.name.NAME.KEY) that has no effect as a default of all brokers. */
bool config_is_of_one_broker(const char *key);

/* Whether a key's value is a list that can be appended to; the value itself counts when metadata has none. */
bool config_is_list(const char *key);
/* The text a broker key has without any dynamic config; NULL is null. -ENOENT: no such key. */
int config_static_text(const struct config *c, const char *key, const char **out);

/* ---- Groups and client metrics subscriptions: keys that brokers give defaults for ---- */
enum cfg_resource { CFG_RESOURCE_GROUP, CFG_RESOURCE_METRICS };

size_t config_resource_keys(enum cfg_resource kind); /* how many */
const char *config_resource_key(enum cfg_resource kind, size_t i);
bool config_resource_is_list(enum cfg_resource kind, const char *key); /* can be appended to */
/* Whether `pairs` may be all that a resource sets. 0, -EINVAL (INVALID_CONFIG) or -EBADRQC (INVALID_REQUEST), with
 * upstream's words. */
int config_resource_check(enum cfg_resource kind, const struct config *c, const struct cfg_pair *pairs,
                          size_t n, char *err, size_t err_len);

/* Whether it is a key of a key store or a trust store, which may change for a listener while it serves. */
bool config_is_store_key(const char *key);

/* The broker key behind listener.name.<listener>.<key>; the key itself without such a prefix. */
const char *config_base_key(const char *key);
/* The same if the prefix is that listener's, in any case; else NULL. */
const char *config_key_of_listener(const char *key, const char *listener);

/* ---- Reading: any thread, after config_finish ----------------------------------------------------------- *
 * Pointers are valid as long as c. A key of another type than asked for is an assert, as is a number or bool
 * that has no value (cfg_is_null). */

bool cfg_bool(const struct config *c, enum cfg_key key);
/* INT, SHORT, LONG. A key that ends in .ms counts as 100 years at most, so that it fits in nanoseconds. */
int64_t cfg_int(const struct config *c, enum cfg_key key);
double cfg_double(const struct config *c, enum cfg_key key);
const char *cfg_str(const struct config *c, enum cfg_key key); /* STRING, CLASS, PASSWORD; NULL when null */
const struct cfg_list *cfg_list(const struct config *c, enum cfg_key key); /* empty when null */
/* The text of a key of any type for one listener (in upper case): of listener.name.<listener>.<key>, else of the key. Only keys
 * of TLS, of logins and of the number of connections can differ between listeners. */
const char *cfg_listener_str(const struct config *c, const char *listener, enum cfg_key key);
/* Whether clients of the listener need neither SASL nor a certificate. */
bool cfg_admits_anonymous(const struct config *c, const struct cfg_listener *l);
/* ssl.client.auth of a listener that speaks TLS. With SASL only the key with its prefix counts, as in upstream. */
const char *cfg_client_auth(const struct config *c, const struct cfg_listener *l);
/* The text of listener.name.<listener>.<mechanism>.<key>, or with mechanism "" of listener.name.<listener>.<key>; NULL if that very
 * key is not set. */
const char *cfg_mechanism_str(const struct config *c, const char *listener, const char *mechanism,
                              enum cfg_key key);
bool cfg_is_null(const struct config *c, enum cfg_key key);
enum cfg_from cfg_value_from(const struct config *c, enum cfg_key key);

/* Parsed and checked listeners, *count of them. Advertised ones leave out those of the controller and have a
 * host always. */
const struct cfg_listener *cfg_listeners(const struct config *c, size_t *count);
const struct cfg_listener *cfg_advertised(const struct config *c, size_t *count);

/* Whether cordoned.log.dirs covers this entry of log.dirs. */
bool cfg_dir_cordoned(const struct config *c, const char *path);

/* process.roles. */
bool cfg_is_broker(const struct config *c);
bool cfg_is_controller(const struct config *c);
/* False for a lone broker: it has both roles, and its quorum names nobody else. */
bool cfg_clustered(const struct config *c);
/* In a cluster: the advertised listener by whose name and protocol brokers reach each other; NULL without that role. */
const struct cfg_listener *cfg_inter_broker(const struct config *c);
/* In a cluster: name and protocol by which controllers are reached; of a controller also its advertised host and port. */
const struct cfg_listener *cfg_controller(const struct config *c);
/* Whether zookeeper.connect is in force. Such a broker is alone until config_join_zookeeper. */
bool cfg_uses_zookeeper(const struct config *c);
/* Makes it a node of that cluster, whose controller is reached on the inter-broker listener. Before other threads read c. */
int config_join_zookeeper(struct config *c, const char *cluster_id, char *err, size_t err_len);

/* ---- Topics -------------------------------------------------------------------------------------------- */

enum cfg_compression {
    CFG_COMPRESSION_PRODUCER = -1, /* keep what the producer chose */
    CFG_COMPRESSION_NONE = 0,      /* the numbers are those of a batch's attributes */
    CFG_COMPRESSION_GZIP = 1,
    CFG_COMPRESSION_SNAPPY = 2,
    CFG_COMPRESSION_LZ4 = 3,
    CFG_COMPRESSION_ZSTD = 4
};

/* As in a batch's attributes. */
enum cfg_timestamp_type { CFG_CREATE_TIME = 0, CFG_LOG_APPEND_TIME = 1 };

/* Bits of cleanup_policy; none: nothing is ever removed. */
#define CFG_CLEANUP_DELETE  1u
#define CFG_CLEANUP_COMPACT 2u

/* One topic's configuration: broker defaults overlaid with the topic's own values. Plain data, copied freely.
 */
struct topic_config {
    uint64_t overridden;             /* bit (1 << TOPIC_X): the topic sets X itself */
    int64_t segment_bytes;           /* roll at this size; internal.segment.bytes wins over segment.bytes */
    int64_t segment_ms;              /* roll at this age */
    int64_t segment_jitter_ms;       /* most to take off segment_ms, at random per segment */
    int64_t segment_index_bytes;     /* largest index file; roll when full */
    int64_t index_interval_bytes;    /* bytes between two index entries */
    int64_t retention_ms;            /* -1: no limit */
    int64_t retention_bytes;         /* per partition; -1: no limit */
    int64_t local_retention_ms;      /* -2: as retention_ms */
    int64_t local_retention_bytes;   /* -2: as retention_bytes */
    int64_t remote_copy_lag_ms;      /* -1: as local_retention_ms */
    int64_t remote_copy_lag_bytes;   /* -1: as local_retention_bytes */
    int64_t file_delete_delay_ms;    /* between rename and unlink */
    int64_t max_message_bytes;       /* largest batch, header included */
    int64_t max_record_bytes;        /* max.decompressed.message.bytes */
    int64_t min_insync_replicas;     /* for acks=all */
    int64_t flush_messages;          /* 1: no write caching; else it limits a deferred run */
    int64_t flush_ms;                /* 0: no write caching; INT64_MAX: not set */
    int64_t timestamp_before_max_ms; /* largest age of a record's timestamp */
    int64_t timestamp_after_max_ms;  /* largest lead of a record's timestamp */
    int64_t timestamp_difference_max_ms; /* Kafka 3's default for both; -1: not set */
    int64_t
        topic_delete_delay_ms; /* the broker's sluice.topic.delete.delay.ms, unless the topic refuses any delay */
    int64_t producer_expiration_ms; /* the broker's producer.id.expiration.ms; topics have no key for it */
    int64_t delete_retention_ms;    /* how long a tombstone stays in a compacted log */
    int64_t min_compaction_lag_ms;
    int64_t max_compaction_lag_ms;
    int64_t gzip_level; /* -1: the library's default */
    int64_t lz4_level;
    int64_t zstd_level;
    int64_t internal_segment_bytes; /* 0: not set */
    struct offset_range give_up;    /* sluice.damage.give.up */
    struct leader_choice {
        bool is_set;
        int32_t partition, leader_epoch, broker;
    } unclean_leader;
    double min_cleanable_dirty_ratio;
    int8_t compression_type; /* enum cfg_compression */
    uint8_t timestamp_type;  /* enum cfg_timestamp_type */
    uint8_t cleanup_policy;  /* CFG_CLEANUP_ bits */
    bool unclean_leader_election_enable;
    bool timestamp_after_set; /* by the topic or the broker, not by default */
    bool downconversion;      /* for Fetch versions 0 to 3 */
    bool preallocate;
    bool remote_storage_enable;
    bool remote_log_copy_disable;
    bool remote_log_delete_on_disable;
    bool dead_letters; /* errors.deadletterqueue.group.enable */
    bool mirror;       /* sluice.mirror is set */
    bool registry;     /* sluice.registry is set */
    bool slow_replica_removal;
    bool write_caching; /* answer before durable (write.caching) */
};

/* Fills t with the broker's defaults for topics. */
void topic_config_init(struct topic_config *t, const struct config *c);

/* Overlays one value of a topic. Returns 0, -ENOENT ("Unknown topic config name: x") or -EINVAL, with err
 * filled and t unchanged: what Kafka answers with INVALID_CONFIG. */
int topic_config_set(struct topic_config *t, const char *key, const char *value, char *err, size_t err_len);

/* Checks what a topic's keys say together, after the last topic_config_set. Returns 0 or -EINVAL with err
 * filled. */
int topic_config_check(const struct topic_config *t, char *err, size_t err_len);

/* Kafka 4 cannot open a topic whose segment.bytes is below 1 MiB, which Kafka 3 allowed. Metadata holds such a value as
 * segment.bytes=1048576 with internal.segment.bytes, which Kafka 4 obeys. These convert a topic's own configs in place and
 * return their new number; for the first, `pairs` must have room for one more. No string is copied. */
size_t topic_config_to_stored(struct cfg_pair *pairs, size_t n);
size_t topic_config_from_stored(struct cfg_pair *pairs, size_t n);
/* The segment.bytes that was set, given the stored values of both keys (NULL: not set). */
const char *topic_config_segment_bytes(const char *stored, const char *internal);

/* ---- Tables: DescribeConfigs, --print-config, docs -------------------------------------------------------
 */

/* The id of a name, or -ENOENT. */
int cfg_key_find(const char *name);
int topic_key_find(const char *name);

const char *cfg_key_name(enum cfg_key key);
const char *topic_key_name(enum topic_key key);

#define CFG_SYNONYMS_MAX 16

/* One place that could supply a value; the first in a list is the one that does. */
struct cfg_synonym {
    const char *name;
    const char *value; /* as text */
    enum cfg_origin origin;
};

/* One key as DescribeConfigs shows it. Pointers are valid as long as the config, the override and the view
 * are. */
struct cfg_view {
    const char *name;
    enum cfg_type type;
    enum cfg_origin origin;
    const char *value;    /* as text; NULL: null, or sensitive */
    const char *fallback; /* the default as text; NULL: null */
    const char *doc;
    bool sensitive; /* its value must not be shown */
    bool read_only;
    bool internal; /* not shown to clients */
    enum cfg_meaning meaning;
    enum cfg_importance importance;
    size_t synonym_count;
    struct cfg_synonym synonyms[CFG_SYNONYMS_MAX];
    char scratch[32]; /* for a value computed from hours or minutes */
    char text[128];   /* for a topic's own value, parsed and printed */
};

/* Describes a dynamic config by what the layers say of it alone (NULL: nothing); it may be of no known key. With
 * `inherit`, the default of the key behind a listener's prefix counts too. */
void config_layer_view(const struct config *c, const char *key, const char *broker, const char *cluster,
                       bool inherit, struct cfg_view *out);

/* Describes the i-th listener.name.LISTENER.KEY of the static configuration; false when i is past the last. */
bool config_listener_view(const struct config *c, size_t i, struct cfg_view *out);

/* Describes key i of a group or subscription; `own` is its own value, or NULL. */
void config_resource_view(enum cfg_resource kind, const struct config *c, size_t i, const char *own,
                          struct cfg_view *out);

/* Describes a broker key. */
void config_view(const struct config *c, enum cfg_key key, struct cfg_view *out);

/* Describes a topic key; `override` is the topic's own value as stored in metadata, or NULL. */
void topic_config_view(const struct config *c, enum topic_key key, const char *override,
                       struct cfg_view *out);

/* Writes c as a properties file, sorted by name: what was set as it is, defaults as comments, passwords
 * hidden. */
void config_print(const struct config *c, FILE *out);

/* Writes docs/CONFIG.md. */
void config_print_docs(FILE *out);

SL_EXTERN_C_END

#endif
