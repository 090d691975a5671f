// See admin.h.
#include "engine/client/admin.h"

#include <stdio.h>

#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "proto/gen/describe_configs_request.h"
#include "proto/gen/describe_log_dirs_request.h"
#include "proto/gen/incremental_alter_configs_request.h"
#include "proto/gen/keys.h"
#include "proto/gen/offset_fetch_request.h"

enum {
    TOPICS_AT_ONCE = 500,       // of a DescribeConfigs that names its keys
    WHOLE_TOPICS_AT_ONCE = 200, // all configs of a topic take a few kilobytes
    CONFIG_SET = 0,
    CONFIG_DELETE = 1,
    GROUPS_VERSION = 8,     // of OffsetFetch: it names several groups, in other structs
    TOPIC_IDS_VERSION = 10, // of OffsetFetch: its topics have no names
};

#define MISSING .error_code = KERR_UNKNOWN_SERVER_ERROR, .error_message = KP_STR_NULL

// ---- configs -------------------------------------------------------------------------------------------------------
typedef struct kp_describe_configs_request_describe_configs_resource config_resource;

struct client_to client_resource_route(int8_t type, const char *name, enum client_route otherwise)
{
    if ((type == RESOURCE_BROKER || type == RESOURCE_LOGGER) && *name)
        return (struct client_to){.route = CLIENT_NODE, .node = (int32_t)strtol(name, NULL, 10)};
    return (struct client_to){.route = otherwise};
}

static config_resource resource_of(int8_t type, const char *const *keys, struct arena *a)
{
    config_resource r = {.resource_type = type, .configuration_keys_n = keys ? 0 : -1};
    if (!keys)
        return r;
    while (keys[r.configuration_keys_n])
        r.configuration_keys_n++;
    r.configuration_keys = must_array(a, (size_t)r.configuration_keys_n, sizeof(*r.configuration_keys));
    for (int32_t i = 0; i < r.configuration_keys_n; i++)
        r.configuration_keys[i] = kp_str_of(keys[i]);
    return r;
}

int client_describe_configs(struct client *c, struct config_query q, config_list *out, struct arena *a)
{
    char node[16];
    config_resource r = resource_of(q.type, q.keys, a);
    const struct kp_describe_configs_request req = {
        .resources = &r, .resources_n = 1, .include_synonyms = q.synonyms};
    struct kp_describe_configs_response resp;
    (void)snprintf(node, sizeof(node), "%d", q.to.node);
    r.resource_name = kp_str_of(q.name ? q.name : node);
    int rc = client_ask(c, q.to, KEY_DESCRIBE_CONFIGS, &req, &resp, a);
    *out = !rc && resp.results_n == 1 ? *resp.results : (config_list){MISSING};
    return rc;
}

static int by_resource_name(const void *x, const void *y)
{
    return kp_str_cmp(((const config_list *)x)->resource_name, ((const config_list *)y)->resource_name);
}

// The order of a response is not that of its request: Kafka puts the topics that it denies last.
static void match_results(config_list *topics, int32_t n, const struct kp_describe_configs_response *resp)
{
    if (resp->results_n <= 0)
        return;
    sl_sort(resp->results, (size_t)resp->results_n, sizeof(*topics), by_resource_name);
    for (config_list *t = topics; t < topics + n; t++) {
        const config_list *found =
            bsearch(t, resp->results, (size_t)resp->results_n, sizeof(*t), by_resource_name);
        if (found)
            *t = *found;
    }
}

int client_describe_topics(struct client *c, struct client_to to, const char *const *keys,
                           config_list *topics, uint32_t n, struct arena *a)
{
    const uint32_t most = keys ? TOPICS_AT_ONCE : WHOLE_TOPICS_AT_ONCE;
    const config_resource like = resource_of(RESOURCE_TOPIC, keys, a);
    struct kp_describe_configs_request req = {.resources = must_array(a, SL_MIN(n, most), sizeof(like))};
    int rc = 0;
    for (uint32_t i = 0; i < n; i++)
        topics[i] = (config_list){MISSING, .resource_name = topics[i].resource_name};
    for (uint32_t at = 0; at < n && !rc; at += most) {
        struct kp_describe_configs_response resp;
        req.resources_n = (int32_t)SL_MIN(n - at, most);
        for (uint32_t i = 0; i < (uint32_t)req.resources_n; i++) {
            req.resources[i] = like;
            req.resources[i].resource_name = topics[at + i].resource_name;
        }
        rc = client_ask(c, to, KEY_DESCRIBE_CONFIGS, &req, &resp, a);
        if (!rc)
            match_results(topics + at, req.resources_n, &resp);
    }
    return rc;
}

const config_entry *config_list_find(const config_list *list, const char *key)
{
    const struct kp_str name = kp_str_of(key);
    for (int32_t i = 0; i < list->configs_n; i++)
        if (kp_str_eq(list->configs[i].name, name))
            return &list->configs[i];
    return NULL;
}

struct kp_str config_list_value(const config_list *list, const char *key)
{
    const config_entry *e = config_list_find(list, key);
    return e ? e->value : KP_STR_NULL;
}

int client_alter_configs(struct client *c, struct config_change change, alter_result *out, struct arena *a)
{
    struct kp_incremental_alter_configs_request_alter_configs_resource r = {
        change.type, kp_str_of(change.name), must_array(a, change.settings_n, sizeof(*r.configs)),
        (int32_t)change.settings_n};
    const struct kp_incremental_alter_configs_request req = {
        .resources = &r, .resources_n = 1, .validate_only = change.validate_only};
    struct kp_incremental_alter_configs_response resp;
    for (uint32_t i = 0; i < change.settings_n; i++) {
        const struct client_setting *s = &change.settings[i];
        r.configs[i] = (struct kp_incremental_alter_configs_request_alterable_config){
            kp_str_of(s->key), s->value ? CONFIG_SET : CONFIG_DELETE, kp_str_of(s->value)};
    }
    int rc = client_ask(c, change.to, KEY_INCREMENTAL_ALTER_CONFIGS, &req, &resp, a);
    *out = !rc && resp.responses_n == 1 ? *resp.responses : (alter_result){MISSING};
    return rc;
}

// ---- topics and log directories ------------------------------------------------------------------------------------
new_topic client_new_topic(const char *name, int32_t partitions, int16_t replicas,
                           const struct client_setting *settings, uint32_t settings_n, struct arena *a)
{
    new_topic t = {.name = kp_str_of(name),
                   .num_partitions = partitions,
                   .replication_factor = replicas,
                   .configs = must_array(a, settings_n, sizeof(*t.configs)),
                   .configs_n = (int32_t)settings_n};
    for (uint32_t i = 0; i < settings_n; i++)
        t.configs[i] = (new_topic_config){kp_str_of(settings[i].key), kp_str_of(settings[i].value)};
    return t;
}

int client_create_topic(struct client *c, new_topic t, int32_t timeout_ms, bool validate_only,
                        created_topic *out, struct arena *a)
{
    const struct kp_create_topics_request req = {
        .topics = &t, .topics_n = 1, .timeout_ms = timeout_ms, .validate_only = validate_only};
    struct kp_create_topics_response resp;
    int rc = client_ask(c, (struct client_to){.route = CLIENT_CONTROLLER}, KEY_CREATE_TOPICS, &req, &resp, a);
    *out = !rc && resp.topics_n == 1 ? *resp.topics : (created_topic){MISSING};
    return rc;
}

int client_describe_log_dirs(struct client *c, struct client_to to, bool partitions, log_dirs *out,
                             struct arena *a)
{
    const struct kp_describe_log_dirs_request req = {.topics_n = partitions ? -1 : 0};
    int rc = client_ask(c, to, KEY_DESCRIBE_LOG_DIRS, &req, out, a);
    if (rc)
        *out = (log_dirs){.error_code = KERR_UNKNOWN_SERVER_ERROR};
    return rc;
}

// ---- offsets -------------------------------------------------------------------------------------------------------
fetched_group client_offsets_of(const struct kp_offset_fetch_response *r, struct arena *a)
{
    fetched_group g = {.topics = must_array(a, (size_t)r->topics_n, sizeof(*g.topics)),
                       .topics_n = r->topics_n,
                       .error_code = r->error_code};
    for (int32_t t = 0; t < r->topics_n; t++) {
        int32_t n = r->topics[t].partitions_n;
        fetched_partition *v = must_array(a, (size_t)n, sizeof(*v));
        g.topics[t] = (fetched_topic){.name = r->topics[t].name, .partitions = v, .partitions_n = n};
        for (int32_t i = 0; i < n; i++) {
            const struct kp_offset_fetch_response_offset_fetch_response_partition *p =
                &r->topics[t].partitions[i];
            v[i] = (fetched_partition){p->partition_index, p->committed_offset, p->committed_leader_epoch,
                                       p->metadata, p->error_code};
        }
    }
    return g;
}

int client_fetch_offsets(struct client *c, struct client_to to, struct kp_str group, fetched_group *out,
                         struct arena *a)
{
    const struct kp_offset_fetch_request req = {.group_id = group, .topics_n = -1};
    struct kp_offset_fetch_response resp;
    to.below = GROUPS_VERSION;
    int rc = client_ask(c, to, KEY_OFFSET_FETCH, &req, &resp, a);
    *out = rc ? (fetched_group){.error_code = KERR_UNKNOWN_SERVER_ERROR} : client_offsets_of(&resp, a);
    out->group_id = group;
    return rc;
}

int client_fetch_groups(struct client *c, struct client_to to, const struct kp_str *groups, uint32_t n,
                        struct kp_offset_fetch_response *out, struct arena *a)
{
    struct kp_offset_fetch_request req = {.groups = must_array(a, n, sizeof(*req.groups)),
                                          .groups_n = (int32_t)n};
    for (uint32_t i = 0; i < n; i++)
        req.groups[i] = (struct kp_offset_fetch_request_offset_fetch_request_group){
            .group_id = groups[i], .member_id = KP_STR_NULL, .member_epoch = -1, .topics_n = -1};
    to.below = TOPIC_IDS_VERSION;
    int rc = client_version(c, to, KEY_OFFSET_FETCH);
    if (rc >= GROUPS_VERSION)
        rc = client_ask(c, to, KEY_OFFSET_FETCH, &req, out, a);
    else if (rc >= 0)
        rc =
            client_fail(c, -EPROTONOSUPPORT, "the broker cannot fetch the offsets of several groups at once");
    if (rc)
        *out = (struct kp_offset_fetch_response){0};
    return rc;
}
