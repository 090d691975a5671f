// This file sends the mirror's administrative requests to either cluster: Metadata, DescribeConfigs, and the requests that create, alter,
// grow and delete a topic. It sorts metadata for binary search, and translates other vendors' settings into values that Kafka accepts.
// admin_private.h has the interface.
//
// The client retries connection failures within its timeout, unless the caller's route has `no_retry`. An error code in a response
// becomes an errno and a message through mirror_refused, except that metadata and settings keep an error code for each topic.
#include "tools/mirror/admin_private.h"

#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "tools/mirror/mirror.h"
#include "proto/gen/create_partitions_request.h"
#include "proto/gen/create_partitions_response.h"
#include "proto/gen/delete_topics_request.h"
#include "proto/gen/delete_topics_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/metadata_request.h"

// RIGHTS_VERSION is the first version of Metadata that can return the authorized operations.
enum { TIMEOUT_MS = 30000, RIGHTS_VERSION = 8 };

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
        // Callers index the partitions by number, so a topic with a missing partition gets a retriable error.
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
// Stands for "never". It is not the largest long, because brokers add the current time to it.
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

// Applies SPELLINGS to one setting, and caps the sizes that Kafka stores as an int.
static void translate(config_entry *v, struct arena *a)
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

int mirror_describe(struct client *c, const struct mirror_names *names, config_list *out, struct arena *a)
{
    for (uint32_t i = 0; i < names->n; i++)
        out[i].resource_name = kp_str_of(names->v[i]);
    int rc = client_describe_topics(c, (struct client_to){0}, NULL, out, names->n, a);
    for (config_list *t = out; t < out + names->n; t++) {
        if (t->resource_type == RESOURCE_MISSING)
            t->error_code = rc == -EPROTONOSUPPORT ? KERR_UNSUPPORTED_VERSION : KERR_REQUEST_TIMED_OUT;
        for (int32_t k = 0; k < t->configs_n; k++)
            translate(&t->configs[k], a);
    }
    return rc == -EPROTONOSUPPORT ? 0 : rc;
}

const config_entry *mirror_find_setting(const config_list *s, const char *key)
{
    const config_entry *e = s->error_code ? NULL : config_list_find(s, key);
    return e && e->value.n >= 0 ? e : NULL;
}

bool mirror_is_compacted(const config_list *s)
{
    const config_entry *policy = mirror_find_setting(s, "cleanup.policy");
    return policy && memmem(policy->value.p, (size_t)policy->value.n, "compact", strlen("compact"));
}

bool mirror_setting_is_own(const config_entry *v)
{
    return v->config_source == SOURCE_TOPIC;
}

int mirror_alter_topic(struct client *c, const char *topic, const struct client_setting *v, uint32_t n)
{
    struct arena a;
    alter_result r;
    arena_init(&a, 0);
    int rc = client_alter_configs(c, (struct config_change){CONTROLLER, RESOURCE_TOPIC, topic, v, n}, &r, &a);
    if (!rc && r.error_code)
        rc = mirror_refused(c, "changing the settings of topic", topic, r.error_code, r.error_message);
    arena_free(&a);
    return rc;
}

// ---- topics ----------------------------------------------------------------------------------------------------------
int mirror_create_topic(struct client *c, struct mirror_new_topic *t, bool dry_run)
{
    struct arena a;
    created_topic r;
    arena_init(&a, 0);
    new_topic made = client_new_topic(t->name, t->partitions, (int16_t)(t->replicas ? t->replicas : -1),
                                      t->settings, t->settings_n, &a);
    int rc = client_create_topic(c, made, TIMEOUT_MS, dry_run, &r, &a);
    if (!rc && r.error_code)
        rc = mirror_refused(c, "creating topic", t->name, r.error_code, r.error_message);
    if (!rc && r.replication_factor > 0)
        t->replicas = r.replication_factor;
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
