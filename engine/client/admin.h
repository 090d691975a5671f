// These are the administrative requests that many tools send. Fibers; see client.h.
//
// Each returns 0, with Kafka's error of each resource in its result, or -errno with client_error. Results live in `a`. A result that
// did not arrive is empty and has KERR_UNKNOWN_SERVER_ERROR, so that it is never taken for a success.
#ifndef SLUICE_ENGINE_CLIENT_ADMIN_H
#define SLUICE_ENGINE_CLIENT_ADMIN_H

#include "engine/client/client.h"
#include "proto/gen/create_topics_request.h"
#include "proto/gen/create_topics_response.h"
#include "proto/gen/describe_configs_response.h"
#include "proto/gen/describe_log_dirs_response.h"
#include "proto/gen/incremental_alter_configs_response.h"
#include "proto/gen/offset_fetch_response.h"

// ---- DescribeConfigs, IncrementalAlterConfigs ----------------------------------------------------------------------
enum {
    RESOURCE_MISSING = 0, // the resource_type of a result that did not arrive
    RESOURCE_TOPIC = 2,
    RESOURCE_BROKER = 4,
    RESOURCE_LOGGER = 8,
    RESOURCE_CLIENT_METRICS = 16,
    RESOURCE_GROUP = 32,
};
// Where a value is set: an entry's config_source. A lower one overrides a higher one.
enum { SOURCE_TOPIC = 1, SOURCE_BROKER = 2, SOURCE_CLUSTER = 3, SOURCE_DEFAULT = 5 };

typedef struct kp_describe_configs_response_describe_configs_result config_list;
typedef struct kp_describe_configs_response_describe_configs_resource_result config_entry;
typedef struct kp_incremental_alter_configs_response_alter_configs_resource_response alter_result;

struct config_query {
    struct client_to to;
    int8_t type;
    const char *name;        // NULL: the number to.node
    const char *const *keys; // up to a NULL, as from CONFIG_KEYS. NULL: all
    bool synonyms;
};
#define CONFIG_KEYS(...) ((const char *const[]){__VA_ARGS__, NULL})

// The route to the broker that a broker or logger resource names, because only it knows them; `otherwise` for all other resources.
struct client_to client_resource_route(int8_t type, const char *name, enum client_route otherwise);

int client_describe_configs(struct client *c, struct config_query q, config_list *out, struct arena *a);
// Describes the topics that the caller has named in topics[i].resource_name, with several requests if there are many. After a failure
// the results of the earlier requests are valid.
int client_describe_topics(struct client *c, struct client_to to, const char *const *keys,
                           config_list *topics, uint32_t n, struct arena *a);
// NULL, or the null string: the key is not listed. Pure.
const config_entry *config_list_find(const config_list *list, const char *key);
struct kp_str config_list_value(const config_list *list, const char *key);

struct client_setting {
    const char *key, *value; // value NULL: removes it, so that the default is in force again
};
struct config_change {
    struct client_to to;
    int8_t type;
    const char *name;
    const struct client_setting *settings;
    uint32_t settings_n;
    bool validate_only;
};
int client_alter_configs(struct client *c, struct config_change change, alter_result *out, struct arena *a);

// ---- CreateTopics --------------------------------------------------------------------------------------------------
typedef struct kp_create_topics_request_creatable_topic new_topic;
typedef struct kp_create_topics_request_creatable_topic_config new_topic_config;
typedef struct kp_create_topics_response_creatable_topic_result created_topic;

enum { CLIENT_CREATE_TIMEOUT_MS = 30000 };
// A number of -1 is the cluster's default. The result points to the strings, which it does not copy. Pure.
new_topic client_new_topic(const char *name, int32_t partitions, int16_t replicas,
                           const struct client_setting *settings, uint32_t settings_n, struct arena *a);
// The request goes to the controller, which may take `timeout_ms`.
int client_create_topic(struct client *c, new_topic t, int32_t timeout_ms, bool validate_only,
                        created_topic *out, struct arena *a);

// ---- DescribeLogDirs -----------------------------------------------------------------------------------------------
typedef struct kp_describe_log_dirs_response log_dirs;
typedef struct kp_describe_log_dirs_response_describe_log_dirs_result log_dir;
typedef struct kp_describe_log_dirs_response_describe_log_dirs_topic log_dir_topic;
typedef struct kp_describe_log_dirs_response_describe_log_dirs_partition log_dir_partition;

// A broker's log directories, with all their partitions or with none.
int client_describe_log_dirs(struct client *c, struct client_to to, bool partitions, log_dirs *out,
                             struct arena *a);

// ---- OffsetFetch ---------------------------------------------------------------------------------------------------
typedef struct kp_offset_fetch_response_offset_fetch_response_group fetched_group;
typedef struct kp_offset_fetch_response_offset_fetch_response_topics fetched_topic;
typedef struct kp_offset_fetch_response_offset_fetch_response_partitions fetched_partition;

// All offsets that a group has committed, with topics by name. `to` leads to its coordinator.
int client_fetch_offsets(struct client *c, struct client_to to, struct kp_str group, fetched_group *out,
                         struct arena *a);
// The same for several groups of one coordinator, in one request. out->groups has those that the response names, in its order.
// -EPROTONOSUPPORT: the broker is older than Kafka 3.0.
int client_fetch_groups(struct client *c, struct client_to to, const struct kp_str *groups, uint32_t n,
                        struct kp_offset_fetch_response *out, struct arena *a);
// The offsets in a response below version 8, in the structs of the later versions, without a group_id. Pure.
fetched_group client_offsets_of(const struct kp_offset_fetch_response *r, struct arena *a);

#endif
