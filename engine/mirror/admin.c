// This file sends the requests of admin_private.h.
#include "engine/mirror/admin_private.h"

#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/mirror/mirror.h"
#include "proto/gen/create_partitions_request.h"
#include "proto/gen/create_partitions_response.h"
#include "proto/gen/create_topics_request.h"
#include "proto/gen/create_topics_response.h"
#include "proto/gen/delete_topics_request.h"
#include "proto/gen/delete_topics_response.h"
#include "proto/gen/describe_configs_request.h"
#include "proto/gen/incremental_alter_configs_request.h"
#include "proto/gen/incremental_alter_configs_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/metadata_request.h"

enum {
    RESOURCE_TOPIC = 2,
    SOURCE_TOPIC = 1,
    TIMEOUT_MS = 30000,
    DESCRIBED_AT_ONCE = 200,
    RIGHTS_VERSION = 8
};

static const struct client_to CONTROLLER = {.route = CLIENT_CONTROLLER};

int mirror_refused(struct client *c, const char *doing, const char *name, int16_t error,
                   struct kp_str message)
{
    int rc = kerr_retriable(error) ? -EAGAIN : -EPROTO;
    if (error == KERR_UNKNOWN_TOPIC_OR_PARTITION)
        rc = -ENOENT;
    if (error == KERR_TOPIC_ALREADY_EXISTS)
        rc = -EEXIST;
    if (error == KERR_TOPIC_AUTHORIZATION_FAILED || error == KERR_GROUP_AUTHORIZATION_FAILED ||
        error == KERR_CLUSTER_AUTHORIZATION_FAILED)
        rc = -EACCES;
    if (message.n <= 0)
        message = kp_str_of(kerr_text(error));
    return client_fail(c, rc, "%s %s: %s: %.*s%s", doing, name, kerr_name(error), message.n, message.p,
                       rc == -EACCES ? "; `sluice mirror plan` lists the missing rights" : "");
}

// ---- metadata --------------------------------------------------------------------------------------------------------
static int compare_topics(const void *x, const void *y)
{
    struct kp_str a = ((const mirror_topic_metadata *)x)->name, b = ((const mirror_topic_metadata *)y)->name;
    int32_t n = SL_MIN(a.n, b.n);
    int order = n > 0 ? memcmp(a.p, b.p, (size_t)n) : 0;
    return order ? order : (a.n > b.n) - (a.n < b.n);
}

static int compare_partitions(const void *x, const void *y)
{
    const struct kp_metadata_response_metadata_response_partition *a = x, *b = y;
    return (a->partition_index > b->partition_index) - (a->partition_index < b->partition_index);
}

int mirror_metadata(struct client *c, struct client_to to, const struct mirror_names *names,
                    struct kp_metadata_response *out, struct arena *a)
{
    struct kp_metadata_request req = {.topics = must_array(a, names->n, sizeof(*req.topics)),
                                      .topics_n = names->all ? -1 : (int32_t)names->n};
    for (uint32_t i = 0; i < names->n; i++)
        req.topics[i].name = kp_str_of(names->v[i]);
    req.include_topic_authorized_operations =
        names->rights && client_version(c, to, KEY_METADATA) >= RIGHTS_VERSION;
    int rc = client_ask(c, to, KEY_METADATA, &req, out, a);
    if (rc)
        return rc;
    if (out->error_code || out->brokers_n <= 0)
        return client_fail(c, -EAGAIN, "the cluster lists no brokers");
    client_nodes_take(c, out);
    sl_sort(out->topics, (size_t)out->topics_n, sizeof(*out->topics), compare_topics);
    for (int32_t i = 0; i < out->topics_n; i++) {
        mirror_topic_metadata *t = &out->topics[i];
        sl_sort(t->partitions, (size_t)t->partitions_n, sizeof(*t->partitions), compare_partitions);
        for (int32_t k = 0; k < t->partitions_n && !t->error_code; k++)
            if (t->partitions[k].partition_index != k)
                t->error_code = KERR_LEADER_NOT_AVAILABLE;
    }
    return 0;
}

const mirror_topic_metadata *mirror_find_topic(const struct kp_metadata_response *m, const char *name)
{
    const mirror_topic_metadata key = {.name = kp_str_of(name)}, *t = NULL;
    if (m->topics_n > 0)
        t = bsearch(&key, m->topics, (size_t)m->topics_n, sizeof(key), compare_topics);
    return t && t->error_code != KERR_UNKNOWN_TOPIC_OR_PARTITION ? t : NULL;
}

// ---- settings --------------------------------------------------------------------------------------------------------
// Not the largest long, because brokers add the time of day to it.
#define CENTURY_MS "3153600000000"

// Values that other brokers describe and that Kafka refuses, with those that mean the same in Kafka.
static const struct spelling {
    const char *key;
    const char *theirs; // a pattern; a negative number means that the limit is off
    const char *ours;
} SPELLINGS[] = {
    {"cleanup.policy", "none", ""},
    {"compression.type", "none", "uncompressed"},
    {"retention.ms", "-*", "-1"},
    {"delete.retention.ms", "-*", CENTURY_MS},
    {"segment.ms", "-*", CENTURY_MS},
    {"min.compaction.lag.ms", "-*", "0"},
    {"min.cleanable.dirty.ratio", "-*", "0.0"},
    {"max.compaction.lag.ms", "-*", "9223372036854775807"},
    {"message.timestamp.before.max.ms", "-*", "9223372036854775807"},
    {"message.timestamp.after.max.ms", "-*", "9223372036854775807"},
};

static void translate(mirror_setting_value *v, struct arena *a)
{
    bool is_int = kp_str_eq(v->name, KP_STR_LIT("segment.bytes")) ||
                  kp_str_eq(v->name, KP_STR_LIT("max.message.bytes"));
    if (v->value.n <= 0)
        return;
    const char *text = must_have(arena_strndup(a, v->value.p, (size_t)v->value.n));
    if (is_int && strtoull(text, NULL, 10) > INT32_MAX)
        v->value = KP_STR_LIT("2147483647");
    for (const struct spelling *s = SPELLINGS; s < SPELLINGS + SL_ARRAY_LEN(SPELLINGS); s++)
        if (kp_str_eq(v->name, kp_str_of(s->key)) && mirror_list_has(s->theirs, text))
            v->value = kp_str_of(s->ours);
}

static int describe_some(struct client *c, const char **names, uint32_t n, mirror_topic_settings *out,
                         struct arena *a)
{
    struct kp_describe_configs_request req = {.resources = must_array(a, n, sizeof(*req.resources)),
                                              .resources_n = (int32_t)n};
    struct kp_describe_configs_response resp;
    for (uint32_t i = 0; i < n; i++) {
        req.resources[i] = (struct kp_describe_configs_request_describe_configs_resource){
            .resource_type = RESOURCE_TOPIC,
            .resource_name = kp_str_of(names[i]),
            .configuration_keys_n = -1};
        out[i] =
            (mirror_topic_settings){.error_code = KERR_REQUEST_TIMED_OUT}; // unless the response names it
    }
    int rc = client_ask(c, (struct client_to){0}, KEY_DESCRIBE_CONFIGS, &req, &resp, a);
    for (uint32_t i = 0; i < n; i++) {
        if (rc == -EPROTONOSUPPORT)
            out[i].error_code = KERR_UNSUPPORTED_VERSION;
        for (int32_t k = 0; !rc && k < resp.results_n; k++)
            if (kp_str_eq(resp.results[k].resource_name, req.resources[i].resource_name))
                out[i] = resp.results[k];
        for (int32_t k = 0; k < out[i].configs_n; k++)
            translate(&out[i].configs[k], a);
    }
    return rc == -EPROTONOSUPPORT ? 0 : rc;
}

int mirror_describe(struct client *c, const struct mirror_names *names, mirror_topic_settings *out,
                    struct arena *a)
{
    int rc = 0;
    for (uint32_t at = 0; at < names->n && !rc; at += DESCRIBED_AT_ONCE)
        rc = describe_some(c, names->v + at, SL_MIN(names->n - at, (uint32_t)DESCRIBED_AT_ONCE), out + at, a);
    return rc;
}

const mirror_setting_value *mirror_find_setting(const mirror_topic_settings *s, const char *key)
{
    for (int32_t i = 0; !s->error_code && i < s->configs_n; i++)
        if (kp_str_eq(s->configs[i].name, kp_str_of(key)))
            return s->configs[i].value.n >= 0 ? &s->configs[i] : NULL;
    return NULL;
}

bool mirror_setting_is_own(const mirror_setting_value *v)
{
    return v->config_source == SOURCE_TOPIC;
}

int mirror_alter_topic(struct client *c, const char *topic, const struct mirror_setting *v, uint32_t n)
{
    struct arena a;
    arena_init(&a, 0);
    struct kp_incremental_alter_configs_request_alter_configs_resource r = {
        .resource_type = RESOURCE_TOPIC,
        .resource_name = kp_str_of(topic),
        .configs = must_array(&a, n, sizeof(*r.configs)),
        .configs_n = (int32_t)n};
    struct kp_incremental_alter_configs_request req = {.resources = &r, .resources_n = 1};
    struct kp_incremental_alter_configs_response resp;
    for (uint32_t i = 0; i < n; i++) {
        r.configs[i].name = kp_str_of(v[i].key);
        r.configs[i].value = kp_str_of(v[i].value);
    }
    int rc = client_ask(c, CONTROLLER, KEY_INCREMENTAL_ALTER_CONFIGS, &req, &resp, &a);
    for (int32_t i = 0; !rc && i < resp.responses_n; i++)
        if (resp.responses[i].error_code)
            rc = mirror_refused(c, "changing the settings of topic", topic, resp.responses[i].error_code,
                                resp.responses[i].error_message);
    arena_free(&a);
    return rc;
}

// ---- topics ----------------------------------------------------------------------------------------------------------
int mirror_create_topic(struct client *c, struct mirror_new_topic *t, bool dry_run)
{
    struct arena a;
    arena_init(&a, 0);
    struct kp_create_topics_request_creatable_topic made = {
        .name = kp_str_of(t->name),
        .num_partitions = t->partitions,
        .replication_factor = (int16_t)(t->replicas ? t->replicas : -1),
        .configs = must_array(&a, t->settings_n, sizeof(*made.configs)),
        .configs_n = (int32_t)t->settings_n};
    struct kp_create_topics_request req = {
        .topics = &made, .topics_n = 1, .timeout_ms = TIMEOUT_MS, .validate_only = dry_run};
    struct kp_create_topics_response resp;
    for (uint32_t i = 0; i < t->settings_n; i++) {
        made.configs[i].name = kp_str_of(t->settings[i].key);
        made.configs[i].value = kp_str_of(t->settings[i].value);
    }
    int rc = client_ask(c, CONTROLLER, KEY_CREATE_TOPICS, &req, &resp, &a);
    for (int32_t i = 0; !rc && i < resp.topics_n; i++) {
        if (resp.topics[i].error_code)
            rc = mirror_refused(c, "creating topic", t->name, resp.topics[i].error_code,
                                resp.topics[i].error_message);
        else if (resp.topics[i].replication_factor > 0)
            t->replicas = resp.topics[i].replication_factor;
    }
    arena_free(&a);
    return rc;
}

int mirror_add_partitions(struct client *c, const char *topic, int32_t count)
{
    struct kp_create_partitions_request_create_partitions_topic t = {
        .name = kp_str_of(topic), .count = count, .assignments_n = -1};
    struct kp_create_partitions_request req = {.topics = &t, .topics_n = 1, .timeout_ms = TIMEOUT_MS};
    struct kp_create_partitions_response resp;
    struct arena a;
    arena_init(&a, 0);
    int rc = client_ask(c, CONTROLLER, KEY_CREATE_PARTITIONS, &req, &resp, &a);
    for (int32_t i = 0; !rc && i < resp.results_n; i++)
        if (resp.results[i].error_code)
            rc = mirror_refused(c, "adding partitions to topic", topic, resp.results[i].error_code,
                                resp.results[i].error_message);
    arena_free(&a);
    return rc;
}

int mirror_delete_topic(struct client *c, const char *topic, const struct sl_uuid *id)
{
    struct kp_delete_topics_request_delete_topic_state t = {.name = KP_STR_NULL, .topic_id = *id};
    struct kp_delete_topics_request req = {.topics = &t, .topics_n = 1, .timeout_ms = TIMEOUT_MS};
    struct kp_delete_topics_response resp;
    struct arena a;
    arena_init(&a, 0);
    int rc = client_ask(c, CONTROLLER, KEY_DELETE_TOPICS, &req, &resp, &a);
    for (int32_t i = 0; !rc && i < resp.responses_n; i++)
        if (resp.responses[i].error_code && resp.responses[i].error_code != KERR_UNKNOWN_TOPIC_ID)
            rc = mirror_refused(c, "deleting topic", topic, resp.responses[i].error_code,
                                resp.responses[i].error_message);
    arena_free(&a);
    return rc;
}
