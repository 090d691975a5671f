// Altering configurations, as upstream's ConfigAdminManager and ConfigurationControlManager do it: the same order of
// checks, the same errors, the same words. A resource is altered whole or not at all; one that is refused does not keep
// the others from it.
#include "engine/config/protected_topics.h"
#include "engine/meta/meta_private.h"

#include "engine/config/config_tier.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"

#include "engine/meta/capacity.h"
#include "engine/meta/mirror_topic.h"
#include "engine/meta/registry_topic.h"
#include "engine/meta/replica_needs.h"
#include "proto/gen/clear_elr_record.h"
#include "proto/gen/config_record.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { VALUE_MAX = 32767, ENTRIES_MAX = 10000 }; // upstream writes no more records for one request
#define MIN_ISR "min.insync.replicas"

// One resource on its way: what is set now, and what is to be set. Strings are the request's, the state's or the
// records' arena's.
struct change {
    struct meta *m;
    struct meta_alter_resource *r;
    const struct meta_config_entry *was;
    uint32_t was_n;
    struct cfg_pair *now;
    size_t now_n;
    struct topic_state *topic;
    struct arena *arena;
};

#define refuse(r, code, ...)                                                                                 \
    ((r)->error = (int16_t)sl_fail((r)->message, sizeof((r)->message), code, __VA_ARGS__))

// ---- the request by itself ----------------------------------------------------------------------------------
static bool keys_repeat(const struct meta_alter_entry *entries, uint32_t n)
{
    const char **keys = must_calloc(n, sizeof(*keys));
    bool repeat = false;
    for (uint32_t i = 0; i < n; i++)
        keys[i] = entries[i].key;
    sl_sort(keys, n, sizeof(*keys), sl_compare_text);
    for (uint32_t i = 1; i < n && !repeat; i++)
        repeat = !strcmp(keys[i - 1], keys[i]);
    free(keys);
    return repeat;
}

static int16_t check_entries(struct meta_alter_resource *r)
{
    char nulls[256] = "";
    if (keys_repeat(r->entries, r->entries_n))
        return refuse(r, KERR_INVALID_REQUEST, "Error due to duplicate config keys");
    if (r->entries_n > ENTRIES_MAX)
        return refuse(r, KERR_POLICY_VIOLATION, "One request may alter at most %d configs of a resource.",
                      ENTRIES_MAX);
    for (uint32_t i = 0; i < r->entries_n; i++)
        if (!r->entries[i].value && r->entries[i].op != META_DELETE) {
            size_t n = strlen(nulls);
            snprintf(nulls + n, sizeof(nulls) - n, "%s%s", n ? ", " : "", r->entries[i].key);
        }
    if (nulls[0])
        return refuse(r, KERR_INVALID_REQUEST, "Null value not supported for : %s", nulls);
    return KERR_NONE;
}

static int16_t check_length(struct meta_alter_resource *r)
{
    if (strlen(r->name) > RESOURCE_NAME_MAX)
        return refuse(r, KERR_INVALID_REQUEST, "The name has %zu bytes; at most %d are allowed.",
                      strlen(r->name), RESOURCE_NAME_MAX);
    return KERR_NONE;
}

static bool is_node(const struct meta *m, int32_t id)
{
    for (uint32_t i = 0; i < m->controllers_n; i++)
        if (m->controllers[i].b.id == id)
            return true;
    return meta_find_broker(&m->image->pub, id) != NULL;
}

// `own`: the name must be this node's.
static int16_t check_broker_name(const struct meta *m, struct meta_alter_resource *r, bool own)
{
    char *end;
    if (!r->name[0])
        return KERR_NONE;
    errno = 0;
    long id = strtol(r->name, &end, 10);
    if (end == r->name || *end || errno || id < INT32_MIN || id > INT32_MAX)
        return refuse(r, KERR_INVALID_REQUEST, "Node id must be an integer, but it is: %s", r->name);
    if (!own && !is_node(m, (int32_t)id))
        return refuse(r, KERR_BROKER_ID_NOT_REGISTERED, "No node with id %ld found.", id);
    if (own && id != m->id.node_id)
        return refuse(r, KERR_INVALID_REQUEST, "Unexpected broker id, expected %d, but received %s",
                      m->id.node_id, r->name);
    return check_length(r);
}

static int16_t check_kind(const struct meta *m, struct meta_alter_resource *r, bool own)
{
    switch (r->type) {
    case META_RES_BROKER:
        return check_broker_name(m, r, own);
    case META_RES_TOPIC:
    case META_RES_GROUP:
    case META_RES_METRICS:
        return KERR_NONE;
    default:
        return refuse(r, KERR_INVALID_REQUEST, "Unknown resource type %d", r->type);
    }
}

// ---- what it comes to ----------------------------------------------------------------------------------------
static void load_current(struct change *c)
{
    struct meta_alter_resource *r = c->r;
    if (r->type == META_RES_TOPIC) {
        c->topic = state_find_name(c->m, r->name, strlen(r->name));
        if (!c->topic)
            return;
        SL_ASSERT(!c->topic->draft && c->topic->frozen);
        c->was = c->topic->frozen->configs;
        c->was_n = c->topic->frozen->configs_n;
        return;
    }
    struct resource_state *s = settings_find(c->m, r->type, r->name, strlen(r->name));
    c->was = s ? s->v : NULL;
    c->was_n = s ? s->n : 0;
}

static const char *current(const struct change *c, const char *key)
{
    for (uint32_t i = 0; i < c->was_n; i++)
        if (!strcmp(c->was[i].key, key))
            return c->was[i].value;
    return NULL;
}

// What a list holds when nothing is set of it.
static const char *unset_list(const struct change *c, const char *key, bool *is_list)
{
    const char *text = NULL;
    if (c->r->type == META_RES_TOPIC) {
        int k = topic_key_find(key);
        struct cfg_view v;
        if (k >= 0)
            topic_config_view(c->m->cfg, (enum topic_key)k, NULL, &v);
        *is_list = k >= 0 && v.type == CFG_LIST;
        return *is_list && v.value ? arena_strndup(c->arena, v.value, strlen(v.value)) : NULL;
    }
    if (c->r->type == META_RES_BROKER) {
        *is_list = config_is_list(key);
        return *is_list && !config_static_text(c->m->cfg, key, &text) ? text : NULL;
    }
    *is_list = c->r->type == META_RES_GROUP && config_resource_is_list(CFG_RESOURCE_GROUP, key);
    return NULL;
}

static bool in_list(const char *list, const char *item, size_t n)
{
    for (const char *p = list; p && *p;) {
        size_t len = strcspn(p, ",");
        if (len == n && !memcmp(p, item, n))
            return true;
        p += len + (p[len] == ',');
    }
    return false;
}

static void add_item(char *list, const char *item, size_t n)
{
    size_t at = strlen(list);
    if (at)
        list[at++] = ',';
    memcpy(list + at, item, n);
    list[at + n] = 0;
}

// `list` with the items of `more` added, or without them.
static const char *edit_list(struct change *c, const char *list, const char *more, bool append)
{
    char *out = arena_zalloc(c->arena, strlen(list) + strlen(more) + 2);
    const char *from = list;
    for (int pass = 0; out && pass < (append ? 2 : 1); pass++, from = more)
        for (const char *p = from; *p;) {
            size_t n = strcspn(p, ",");
            bool skip = append ? pass == 1 && in_list(out, p, n) : in_list(more, p, n);
            if (!skip)
                add_item(out, p, n);
            p += n + (p[n] == ',');
        }
    return out;
}

static void put(struct change *c, const char *key, const char *value)
{
    size_t i = 0;
    while (i < c->now_n && strcmp(c->now[i].key, key) != 0)
        i++;
    if (!value && i < c->now_n)
        c->now[i] = c->now[--c->now_n];
    else if (value)
        c->now[i] = (struct cfg_pair){key, value};
    c->now_n += value && i == c->now_n;
}

static int16_t apply_entry(struct change *c, const struct meta_alter_entry *e)
{
    bool is_list = false;
    const char *value = e->value;
    if (e->op < META_SET || e->op > META_SUBTRACT) {
        if (c->r->type == META_RES_BROKER)
            return refuse(c->r, KERR_INVALID_REQUEST, "Unknown operations type %d", e->op);
        c->r->message[0] = 0;
        return c->r->error = KERR_UNKNOWN_SERVER_ERROR; // as upstream has it
    }
    if (e->op == META_APPEND || e->op == META_SUBTRACT) {
        const char *list = unset_list(c, e->key, &is_list);
        if (!is_list)
            return refuse(c->r, KERR_INVALID_CONFIG, "Can't %s to key %s because its type is not LIST.",
                          e->op == META_APPEND ? "APPEND" : "SUBTRACT", e->key);
        const char *own = current(c, e->key);
        value = edit_list(c, own ? own : list ? list : "", e->value, e->op == META_APPEND);
        if (!value)
            return refuse(c->r, KERR_UNKNOWN_SERVER_ERROR, "out of memory");
    }
    if (value && strlen(value) > VALUE_MAX)
        return refuse(
            c->r, KERR_INVALID_CONFIG,
            "The configuration value cannot be added because it exceeds the maximum value size of %d "
            "bytes.",
            VALUE_MAX);
    put(c, e->key, e->op == META_DELETE ? NULL : value);
    return KERR_NONE;
}

static int16_t work_out(struct change *c, bool incremental)
{
    c->now = arena_array(c->arena, c->was_n + c->r->entries_n + 1u, sizeof(*c->now));
    if (!c->now)
        return refuse(c->r, KERR_UNKNOWN_SERVER_ERROR, "out of memory");
    for (uint32_t i = 0; i < c->was_n && incremental; i++)
        c->now[c->now_n++] = (struct cfg_pair){c->was[i].key, c->was[i].value};
    if (c->topic)
        c->now_n = topic_config_from_stored(c->now, c->now_n);
    for (uint32_t i = 0; i < c->r->entries_n && !c->r->error; i++)
        apply_entry(c, &c->r->entries[i]);
    return c->r->error;
}

// ---- whether it may be -----------------------------------------------------------------------------------------
static bool replicas_meet(const struct change *c, unsigned needs)
{
    const struct meta_topic *t = c->topic->frozen;
    for (uint32_t i = 0; i < t->partitions_n; i++)
        if (!replica_needs_met(&c->m->image->pub, needs, t->partitions[i].replicas,
                               t->partitions[i].replicas_n, c->r->message, sizeof(c->r->message)))
            return false;
    return true;
}

// For a key that only one command may remove.
static bool guarded_may_change(struct change *c, const char *key,
                               bool (*may_alter)(const char *was, const char **value, bool named, char *msg,
                                                 size_t cap))
{
    const char *value = NULL;
    bool named = false;
    for (size_t i = 0; i < c->now_n; i++)
        if (!strcmp(c->now[i].key, key))
            value = c->now[i].value;
    for (uint32_t i = 0; i < c->r->entries_n; i++)
        named |= !strcmp(c->r->entries[i].key, key);
    bool may = may_alter(current(c, key), &value, named, c->r->message, sizeof(c->r->message));
    put(c, key, value);
    return may;
}

static bool registry_fits(const struct change *c, const struct topic_config *tc)
{
    const struct meta_topic *t = c->topic->frozen;
    return registry_topic_is_valid(tc, t->partitions_n, c->r->message, sizeof(c->r->message)) &&
           (!tc->registry || t->config->registry || replicas_meet(c, NEEDS_APPEND_AT));
}

static int16_t check_topic(struct change *c)
{
    struct meta_alter_resource *r = c->r;
    struct topic_config tc;
    if (!r->name[0])
        return refuse(r, KERR_INVALID_REQUEST, "Default topic resources are not allowed.");
    r->error = topic_name_form(r->name, (int32_t)strlen(r->name), r->message, sizeof(r->message));
    if (r->error)
        return r->error;
    if (c->topic && (!guarded_may_change(c, MIRROR_TOPIC_KEY, mirror_topic_may_alter) ||
                     !guarded_may_change(c, REGISTRY_TOPIC_KEY, registry_topic_may_alter)))
        return r->error = KERR_INVALID_CONFIG;
    meta_resolve_config(c->m, NULL, 0, "", &tc);
    for (size_t i = 0; i < c->now_n; i++)
        if (topic_config_set(&tc, c->now[i].key, c->now[i].value, r->message, sizeof(r->message)))
            return r->error = KERR_INVALID_CONFIG;
    bool was_tiered = c->topic && c->topic->frozen->config->remote_storage_enable;
    if (topic_config_check(&tc, r->message, sizeof(r->message)) ||
        topic_config_check_tier(c->m->cfg, &tc, was_tiered, r->message, sizeof(r->message)))
        return r->error = KERR_INVALID_CONFIG;
    if (c->topic && tc.remote_storage_enable && !was_tiered && !replicas_meet(c, NEEDS_TIER))
        return r->error = KERR_INVALID_CONFIG;
    if (c->topic && !registry_fits(c, &tc))
        return r->error = KERR_INVALID_CONFIG;
    r->message[0] = 0;
    if (!c->topic)
        return refuse(r, KERR_UNKNOWN_TOPIC_OR_PARTITION, "The topic '%s' does not exist.", r->name);
    return KERR_NONE;
}

// With eligible leader replicas, the cluster's min.insync.replicas is the one that counts (KIP-966).
static int16_t check_elr(struct change *c)
{
    bool had = current(c, MIN_ISR) != NULL, has = false, touched = false;
    for (size_t i = 0; i < c->now_n; i++)
        has |= !strcmp(c->now[i].key, MIN_ISR);
    for (uint32_t i = 0; i < c->r->entries_n; i++)
        touched |= !strcmp(c->r->entries[i].key, MIN_ISR);
    if (state_feature(c->m, "eligible.leader.replicas.version") <= 0)
        return KERR_NONE;
    if (!c->r->name[0] && !has && (had || touched))
        return refuse(c->r, KERR_INVALID_CONFIG,
                      "Cluster-level " MIN_ISR " cannot be removed while ELR is enabled.");
    if (c->r->name[0] && touched)
        return refuse(c->r, KERR_INVALID_CONFIG,
                      "Broker-level " MIN_ISR " cannot be altered while ELR is enabled.");
    return KERR_NONE;
}

// Only what changes: releases stored such keys, and they must not block other changes.
static int16_t check_listener_defaults(struct change *c)
{
    for (size_t i = 0; i < c->now_n && !c->r->name[0]; i++) {
        const char *key = c->now[i].key, *was = current(c, key);
        if (config_is_of_one_broker(key) && (!was || strcmp(was, c->now[i].value) != 0))
            return refuse(
                c->r, KERR_INVALID_REQUEST,
                "Cannot update these configs at default cluster level, broker id must be specified: [%s]",
                key);
    }
    return KERR_NONE;
}

// Likewise only new entries.
static int16_t check_protected_topics(struct change *c)
{
    char text[PROTECTED_TOPICS_TEXT_MAX];
    for (size_t i = 0; i < c->now_n; i++)
        if (!strcmp(c->now[i].key, PROTECTED_TOPICS_KEY) &&
            protected_topics_find_useless(c->now[i].value, current(c, PROTECTED_TOPICS_KEY), text))
            return refuse(c->r, KERR_INVALID_CONFIG, "%s", text);
    return KERR_NONE;
}

static int16_t check_broker(struct change *c)
{
    struct meta_alter_resource *r = c->r;
    char text[META_MESSAGE_MAX];
    // Another node has checked its own settings, against a configuration that only it knows.
    bool ours = !r->name[0] || strtol(r->name, NULL, 10) == c->m->id.node_id;
    if (ours &&
        config_dynamic_check(c->m->settings->config, c->now, c->now_n, !r->name[0], text, sizeof(text)))
        return refuse(r, KERR_INVALID_REQUEST, "%s", text);
    int16_t error = check_listener_defaults(c);
    if (!error)
        error = check_protected_topics(c);
    return error ? error : check_elr(c);
}

static int16_t check_other(struct change *c)
{
    struct meta_alter_resource *r = c->r;
    bool group = r->type == META_RES_GROUP;
    char text[META_MESSAGE_MAX];
    if (!r->name[0])
        return refuse(r, KERR_INVALID_REQUEST,
                      group ? "Default group resources are not allowed."
                            : "Subscription name can't be empty");
    if (check_length(r))
        return r->error;
    int rc = config_resource_check(group ? CFG_RESOURCE_GROUP : CFG_RESOURCE_METRICS, c->m->settings->config,
                                   c->now, c->now_n, text, sizeof(text));
    return rc ? refuse(r, rc == -EBADRQC ? KERR_INVALID_REQUEST : KERR_INVALID_CONFIG, "%s", text)
              : KERR_NONE;
}

static int16_t check_change(struct change *c)
{
    return c->r->type == META_RES_TOPIC    ? check_topic(c)
           : c->r->type == META_RES_BROKER ? check_broker(c)
                                           : check_other(c);
}

// What an operator sets to relieve or repair a topic, or to move it. A full node must not prevent that.
static bool is_remedy(const struct change *c, const struct cfg_pair *p)
{
    static const char *const parts[] = {"retention.", "throttled.replicas", "segment.ms", "segment.bytes",
                                        MIN_ISR,      "unclean.leader",     "sluice."};
    enum { VALUE = 64, VALUE_OF_PARTITION = 64 };
    if (!c->topic || strlen(p->value) > VALUE + (size_t)VALUE_OF_PARTITION * c->topic->frozen->partitions_n)
        return false;
    for (size_t i = 0; i < SL_ARRAY_LEN(parts); i++)
        if (strstr(p->key, parts[i]))
            return true;
    return false;
}

static int16_t check_capacity(struct change *c, struct recs *rs)
{
    enum { BROKER_BYTES = 1 << 20 }; // are always admitted: the limit itself is among a broker's configs
    size_t name_len = strlen(c->r->name);
    uint64_t own = c->topic ? 0 : capacity_of_resource(name_len);
    uint64_t was = c->was_n ? own : 0, now = c->now_n ? own : 0;
    for (uint32_t i = 0; i < c->was_n; i++)
        if (!is_remedy(c, &(struct cfg_pair){c->was[i].key, c->was[i].value}))
            was += capacity_of_config(name_len, c->was[i].key, c->was[i].value);
    for (size_t i = 0; i < c->now_n; i++)
        if (!is_remedy(c, &c->now[i]))
            now += capacity_of_config(name_len, c->now[i].key, c->now[i].value);
    if (now <= was || (c->r->type == META_RES_BROKER && now <= BROKER_BYTES))
        return KERR_NONE;
    return c->r->error = capacity_admit(c->m, rs, (struct capacity_growth){.shared = now - was},
                                        c->r->message, sizeof(c->r->message));
}

// ---- records -----------------------------------------------------------------------------------------------------
static void add_record(struct change *c, struct recs *rs, const char *key, const char *value)
{
    struct kp_config_record r = {.resource_type = c->r->type,
                                 .resource_name = kp_str_of(c->r->name),
                                 .name = kp_str_of(key),
                                 .value = kp_str_of(value)};
    recs_add(rs, REC_CONFIG, 0, &r);
    if (strcmp(key, MIN_ISR) != 0 || state_feature(c->m, "eligible.leader.replicas.version") <= 0)
        return;
    if (c->m->backend->clustered) {
        for (uint32_t i = 0; i < c->m->sorted_n; i++)
            if (!c->topic || c->m->sorted[i] == c->topic->frozen)
                control_clear_elr(c->m->sorted[i], rs);
        return;
    }
    struct kp_clear_elr_record e = {.topic_name =
                                        c->r->type == META_RES_TOPIC ? r.resource_name : KP_STR_LIT("")};
    recs_add(rs, REC_CLEAR_ELR, 0, &e);
}

static void add_records(struct change *c, struct recs *rs)
{
    for (uint32_t i = 0; i < c->was_n; i++) {
        size_t k = 0;
        while (k < c->now_n && strcmp(c->now[k].key, c->was[i].key) != 0)
            k++;
        if (k == c->now_n)
            add_record(c, rs, c->was[i].key, NULL);
    }
    for (size_t i = 0; i < c->now_n; i++) {
        const char *old = current(c, c->now[i].key);
        if (!old || strcmp(old, c->now[i].value) != 0)
            add_record(c, rs, c->now[i].key, c->now[i].value);
    }
}

static void alter_one(struct meta *m, const struct meta_alter *a, struct meta_alter_resource *r,
                      struct recs *rs)
{
    struct change c = {.m = m, .r = r, .arena = &rs->arena};
    if (check_entries(r) || check_kind(m, r, !m->backend->clustered || a->as_broker))
        return;
    load_current(&c);
    if (work_out(&c, a->incremental) || check_change(&c))
        return;
    if (c.topic)
        c.now_n = topic_config_to_stored(c.now, c.now_n);
    if (!check_capacity(&c, rs) && !a->validate_only)
        add_records(&c, rs);
}

static int by_resource(const void *a, const void *b)
{
    const struct meta_alter_resource *x = *(struct meta_alter_resource *const *)a,
                                     *y = *(struct meta_alter_resource *const *)b;
    return x->type != y->type ? x->type - y->type : strcmp(x->name, y->name);
}

static void mark_repeated(struct meta_alter *a)
{
    struct meta_alter_resource **sorted = must_calloc(a->n, sizeof(struct meta_alter_resource *));
    for (uint32_t i = 0; i < a->n; i++)
        sorted[i] = &a->resources[i];
    sl_sort(sorted, a->n, sizeof(struct meta_alter_resource *), by_resource);
    for (uint32_t i = 1; i < a->n; i++)
        if (!by_resource(&sorted[i - 1], &sorted[i])) {
            refuse(sorted[i - 1], KERR_INVALID_REQUEST, "Each resource must appear at most once.");
            refuse(sorted[i], KERR_INVALID_REQUEST, "Each resource must appear at most once.");
        }
    free(sorted);
}

void op_alter_configs(struct meta *m, struct meta_alter *a)
{
    struct recs rs;
    recs_init(&rs);
    for (uint32_t i = 0; i < a->n; i++) {
        a->resources[i].error = KERR_NONE;
        a->resources[i].message[0] = 0;
        if (!meta_active(m) && !a->as_broker)
            refuse(&a->resources[i], KERR_NOT_CONTROLLER, "%s", meta_inactive_why(m));
    }
    mark_repeated(a);
    for (uint32_t i = 0; i < a->n; i++)
        if (!a->resources[i].error)
            alter_one(m, a, &a->resources[i], &rs);
    if (rs.n || rs.rc) {
        int rc = meta_append(m, &rs, true);
        for (uint32_t i = 0; i < a->n && rc; i++)
            if (!a->resources[i].error)
                refuse(&a->resources[i], meta_error_of(rc), "The metadata log could not be written.");
        if (!rc)
            meta_publish(m);
        control_reconfigured(m);
    }
    recs_free(&rs);
}
