// This file finds, inspects, creates and reserves the registry's topic.
#include "tools/registry/store/registry_private.h"

#include <errno.h>
#include <stdio.h>

#include "engine/base/must.h"
#include "engine/client/admin.h"
#include "engine/config/mirror_setting.h"
#include "engine/config/registry_setting.h"
#include "proto/gen/keys.h"
#include "proto/gen/metadata_request.h"
#include "proto/gen/metadata_response.h"

enum { REPLICAS = 3, KAFKA_BATCH_MAX = 1048588, KAFKA_TOMBSTONE_MS = 86400000 };

// R5. The last is left out where it would stop all changes while one broker is down.
static const struct client_setting SETTINGS[] = {{REGISTRY_TOPIC_KEY, REGISTRY_OWNS},
                                                 {"cleanup.policy", "compact"},
                                                 {"unclean.leader.election.enable", "false"},
                                                 {"max.message.bytes", "8388608"},
                                                 {"min.insync.replicas", "2"}};
static const struct client_setting *const MIN_INSYNC = &SETTINGS[SL_ARRAY_LEN(SETTINGS) - 1];

static const struct client_to CONTROLLER = {.route = CLIENT_CONTROLLER};

int registry_topic_error(struct client *c, const char *doing, const char *topic, int16_t error,
                         struct kp_str message)
{
    int rc = kerr_retriable(error) ? -EAGAIN : -EPROTO;
    if (error == KERR_UNKNOWN_TOPIC_OR_PARTITION)
        rc = -ENOENT;
    if (error == KERR_TOPIC_ALREADY_EXISTS)
        rc = -EEXIST;
    if (message.n <= 0)
        message = kp_str_of(kerr_text(error));
    return error ? client_fail(c, rc, "%s topic %s: %s: %.*s", doing, topic, kerr_name(error), message.n,
                               message.p)
                 : 0;
}

// ---- creating --------------------------------------------------------------------------------------------------------
static int create(struct client *c, const char *topic, int16_t replicas, bool validate_only)
{
    uint32_t n = validate_only ? 0 : SL_ARRAY_LEN(SETTINGS) - (replicas < REPLICAS);
    created_topic r;
    struct arena a;
    arena_init(&a, 0);
    int rc = client_create_topic(c, client_new_topic(topic, 1, replicas, SETTINGS, n, &a), REQUEST_MS,
                                 validate_only, &r, &a);
    if (!rc)
        rc = registry_topic_error(c, "creating", topic, r.error_code, r.error_message);
    arena_free(&a);
    return rc;
}

int registry_topic_create(struct registry *g)
{
    int16_t replicas = g->cfg.replicas;
    if (!replicas)
        replicas = (int16_t)SL_MIN(client_nodes_n(g->reader), (uint32_t)REPLICAS);
    return create(g->writer, g->cfg.topic, replicas, false);
}

// ---- finding ---------------------------------------------------------------------------------------------------------
// A broker may not have heard of a new topic yet, and only the controller knows for sure (R4). A client without the right to create
// the topic has to believe the broker.
static int confirm_absence(struct registry *g)
{
    if (g->wanted <= g->succeeded && !g->offset) // nobody depends on it
        return 0;
    int rc = create(g->reader, g->cfg.topic, 1, true);
    return rc == -EPROTO ? 0 : rc;
}

static int take_metadata(struct registry *g, const struct kp_metadata_response *m, struct registry_topic *out)
{
    if (m->brokers_n <= 0 || m->topics_n != 1)
        return client_fail(g->reader, -EAGAIN, "the cluster lists no brokers");
    client_nodes_take(g->reader, m);
    client_nodes_take(g->writer, m);
    if (m->cluster_id.n > 0)
        (void)snprintf(g->cluster_id, sizeof(g->cluster_id), "%.*s", m->cluster_id.n, m->cluster_id.p);
    const struct kp_metadata_response_metadata_response_topic *t = m->topics;
    int rc = registry_topic_error(g->reader, "looking up", g->cfg.topic, t->error_code, KP_STR_NULL);
    out->exists = rc != -ENOENT;
    out->leader = -1;
    if (rc)
        return rc == -ENOENT ? confirm_absence(g) : rc;
    out->id = t->topic_id;
    out->partitions = t->partitions_n;
    for (int32_t i = 0; i < t->partitions_n; i++) {
        if (t->partitions[i].partition_index != 0)
            continue;
        out->leader = t->partitions[i].leader_id;
        out->leader_epoch = t->partitions[i].leader_epoch;
        out->replicas = t->partitions[i].replica_nodes_n;
    }
    return out->leader < 0 ? client_fail(g->reader, -EAGAIN, "topic %s has no leader", g->cfg.topic) : 0;
}

int registry_topic_find(struct registry *g, struct registry_topic *out)
{
    struct kp_metadata_request_metadata_request_topic topic = {.name = kp_str_of(g->cfg.topic)};
    struct kp_metadata_request req = {.topics = &topic, .topics_n = 1};
    struct kp_metadata_response resp;
    struct client_to to = {.no_retry = true};
    struct arena a;
    // The usual broker may be cut off from the others, and go on naming a leader that is none.
    const struct client_address *other =
        client_node(g->reader, g->failures / 2 % SL_MAX(client_nodes_n(g->reader), 1u));
    if (g->failures % 2 && other && other->id >= 0)
        to = (struct client_to){.route = CLIENT_NODE, .node = other->id, .no_retry = true};
    arena_init(&a, 0);
    int rc = client_ask(g->reader, to, KEY_METADATA, &req, &resp, &a);
    if (!rc)
        rc = take_metadata(g, &resp, out);
    arena_free(&a);
    return rc;
}

// ---- settings --------------------------------------------------------------------------------------------------------
// "" if the topic has no such setting.
static const char *value_of(const config_list *d, const char *key, struct arena *a)
{
    struct kp_str value = config_list_value(d, key);
    return value.n > 0 ? must_have(arena_strndup(a, value.p, (size_t)value.n)) : "";
}

static bool is_own(const config_list *d, const char *key)
{
    const config_entry *e = config_list_find(d, key);
    return e && e->config_source == SOURCE_TOPIC;
}

static int64_t number_of(const config_list *d, const char *key, int64_t none, struct arena *a)
{
    const char *text = value_of(d, key, a);
    return *text ? strtoll(text, NULL, 10) : none;
}

// The broker enforces the rest of R5 for a reserved topic.
static const char *why_read_only(const struct registry_topic *t, const config_list *d, bool conditional,
                                 struct arena *a)
{
    if (!conditional)
        return "is led by a broker without conditional appends: it must be Sluice";
    if (t->mirrored)
        return "is a mirror: run `sluice mirror promote`, and then `sluice registry take-over`";
    if (t->partitions != 1)
        return "has more than one partition";
    if (!t->owned)
        return "may have another writer: stop the previous registry, and run `sluice registry take-over`";
    if (!strcmp(value_of(d, "unclean.leader.election.enable", a), "true"))
        return "could lose schemas: set its unclean.leader.election.enable to false";
    if (strcmp(value_of(d, "cleanup.policy", a), "compact") != 0)
        return "could lose schemas: set its cleanup.policy to compact";
    return NULL;
}

static void take_settings(struct registry *g, struct registry_topic *t, const config_list *d,
                          bool conditional, struct arena *a)
{
    t->owned = *value_of(d, REGISTRY_TOPIC_KEY, a);
    t->mirrored = *value_of(d, MIRROR_TOPIC_KEY, a);
    t->batch_max = number_of(d, "max.message.bytes", KAFKA_BATCH_MAX, a);
    t->tombstone_ms = number_of(d, "delete.retention.ms", KAFKA_TOMBSTONE_MS, a);
    t->lacks_min_insync =
        t->replicas >= REPLICAS && number_of(d, MIN_INSYNC->key, 1, a) < 2 && !is_own(d, MIN_INSYNC->key);
    const char *why = d->error_code
                          ? "does not show its settings to the registry's user, which needs DescribeConfigs"
                          : why_read_only(t, d, conditional, a);
    t->reservable = !d->error_code && conditional && !t->mirrored && t->partitions == 1;
    t->read_only[0] = 0;
    if (why)
        (void)snprintf(t->read_only, sizeof(t->read_only), "topic %s %s", g->cfg.topic, why);
}

int registry_topic_inspect(struct registry *g, struct registry_topic *t)
{
    config_list d;
    struct client_to leader = {.route = CLIENT_NODE, .node = t->leader, .no_retry = true};
    struct arena a;
    int version = client_version(g->reader, leader, KEY_APPEND_AT);
    if (version < 0 && version != -EPROTONOSUPPORT)
        return version;
    arena_init(&a, 0);
    int rc = client_describe_configs(g->reader, (struct config_query){leader, RESOURCE_TOPIC, g->cfg.topic},
                                     &d, &a);
    if (!rc && d.resource_type == RESOURCE_MISSING)
        rc = client_fail(g->reader, -EPROTO, "the response to DescribeConfigs lacks topic %s", g->cfg.topic);
    if (!rc && kerr_retriable(d.error_code))
        rc = registry_topic_error(g->reader, "describing", g->cfg.topic, d.error_code, KP_STR_NULL);
    if (!rc)
        take_settings(g, t, &d, version >= 0, &a);
    arena_free(&a);
    return rc;
}

static int alter(struct registry *g, const struct client_setting *settings, size_t n)
{
    const struct config_change change = {CONTROLLER, RESOURCE_TOPIC, g->cfg.topic, settings, (uint32_t)n};
    alter_result r;
    struct arena a;
    arena_init(&a, 0);
    int rc = client_alter_configs(g->writer, change, &r, &a);
    if (!rc)
        rc = registry_topic_error(g->writer, "changing the settings of", g->cfg.topic, r.error_code,
                                  r.error_message);
    arena_free(&a);
    return rc;
}

int registry_topic_reserve(struct registry *g)
{
    return alter(g, SETTINGS, SL_ARRAY_LEN(SETTINGS) - !g->topic.lacks_min_insync);
}

int registry_topic_raise_min_insync(struct registry *g)
{
    return alter(g, MIN_INSYNC, 1);
}

int registry_topic_release(struct registry *g)
{
    return alter(g, &(struct client_setting){REGISTRY_TOPIC_KEY, REGISTRY_RELEASE}, 1);
}
