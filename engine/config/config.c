/* A broker's configuration: filling it, checking what keys say together, reading it. */
#include "engine/config/config_private.h"

#include "engine/config/config_start.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static const int64_t CENTURY_MS = INT64_C(36525) * 24 * 3600 * 1000;

struct config *config_new(void)
{
    struct config *c = config_calloc(1, sizeof(*c));
    arena_init(&c->env.arena, 0);
    for (int i = 0; i < CFG_KEY_COUNT; i++) {
        const struct cfg_spec *s = &cfg_rows[i].spec;
        char err[256];
        if (s->fallback && config_value_parse(s, s->fallback, &c->values[i], err, sizeof(err)))
            sl_panic("config: default of %s", err);
    }
    return c;
}

void config_free(struct config *c)
{
    if (!c)
        return;
    free(c->state);
    for (int i = 0; i < CFG_KEY_COUNT; i++) {
        config_value_clear(&c->values[i]);
        for (int layer = 0; layer < CFG_LAYERS; layer++)
            free(c->dynamic[layer][i]);
    }
    for (size_t i = 0; i < c->notice_count; i++)
        free(c->notices[i].text);
    free(c->notices);
    for (size_t i = 0; i < c->scoped_count; i++)
        free(c->scoped[i].text);
    free(c->scoped);
    for (size_t i = 0; i < ENV_SLOTS; i++)
        free(c->env.held[i]);
    free(c->env.refusal);
    arena_free(&c->env.arena);
    config_settings_free(c);
    free(c);
}

void config_note(struct config *c, bool warning, const char *fmt, ...)
{
    char buf[512];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(buf, sizeof(buf), fmt, ap);
    va_end(ap);
    c->notices = config_grow(c->notices, c->notice_count, sizeof(*c->notices));
    c->notices[c->notice_count++] = (struct cfg_notice){config_strndup(buf, strlen(buf)), warning};
}

const char *config_notice(const struct config *c, size_t i, bool *warning)
{
    if (i >= c->notice_count)
        return NULL;
    *warning = c->notices[i].warning;
    return c->notices[i].text;
}

/* Gives `to` the value of `key`, as if it had been set from the same place. */
static void copy_value(struct config *c, enum cfg_key to, enum cfg_key key)
{
    char err[256];
    struct cfg_value v;
    if (config_value_parse(&cfg_rows[to].spec, c->values[key].text, &v, err, sizeof(err)))
        sl_panic("config: %s", err);
    v.from = c->values[key].from;
    config_value_clear(&c->values[to]);
    c->values[to] = v;
}

static bool is_set(const struct config *c, enum cfg_key key)
{
    return c->values[key].from != CFG_FROM_DEFAULT;
}

void config_default_node_id(struct config *c, int32_t id)
{
    char text[16];
    if (is_set(c, CFG_NODE_ID))
        return;
    size_t n = (size_t)snprintf(text, sizeof(text), "%d", id);
    config_value_clear(&c->values[CFG_NODE_ID]);
    c->values[CFG_NODE_ID] = (struct cfg_value){.text = config_strndup(text, n), .number = id};
}

static int finish_identity(struct config *c, char *err, size_t err_len)
{
    const struct cfg_value *id = &c->values[CFG_BROKER_ID], *node = &c->values[CFG_NODE_ID];
    if (is_set(c, CFG_BROKER_ID) && id->number >= 0 && !is_set(c, CFG_NODE_ID))
        copy_value(c, CFG_NODE_ID, CFG_BROKER_ID);
    else if (is_set(c, CFG_NODE_ID) && !is_set(c, CFG_BROKER_ID))
        copy_value(c, CFG_BROKER_ID, CFG_NODE_ID); /* as upstream shows it */
    else if (is_set(c, CFG_BROKER_ID) && id->number >= 0 && id->number != node->number)
        return config_fail(err, err_len, "broker.id=%s: must equal node.id=%s when both are set", id->text,
                           node->text);
    return 0;
}

static void finish_dirs(struct config *c)
{
    if (!is_set(c, CFG_LOG_DIRS) && is_set(c, CFG_LOG_DIR))
        copy_value(c, CFG_LOG_DIRS, CFG_LOG_DIR);
    if (!c->values[CFG_METADATA_LOG_DIR].text) {
        const char *first = c->values[CFG_LOG_DIRS].list.items[0];
        c->values[CFG_METADATA_LOG_DIR].text = config_strndup(first, strlen(first));
    }
}

/* Settings of a cluster, in a file that came to one node. */
static void note_replicas(struct config *c)
{
    for (int i = 0; i < CFG_KEY_COUNT; i++) {
        const char *lost = config_single_replica(cfg_rows[i].spec.name, c->values[i].text);
        if (lost)
            config_note(c, true, "%s=%s %s", cfg_rows[i].spec.name, c->values[i].text, lost);
    }
}

/* Groups and transactions are to outlive a machine: in a cluster these have upstream's defaults. */
static void default_replicas(struct config *c)
{
    static const struct {
        enum cfg_key key;
        const char *text;
    } rows[] = {{CFG_OFFSETS_TOPIC_REPLICATION_FACTOR, "3"},
                {CFG_TRANSACTION_STATE_LOG_REPLICATION_FACTOR, "3"},
                {CFG_TRANSACTION_STATE_LOG_MIN_ISR, "2"},
                {CFG_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR, "3"},
                {CFG_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR, "2"}};
    char err[256];
    for (size_t i = 0; i < SL_ARRAY_LEN(rows); i++) {
        struct cfg_value *v = &c->values[rows[i].key];
        if (is_set(c, rows[i].key))
            continue;
        config_value_clear(v);
        if (config_value_parse(&cfg_rows[rows[i].key].spec, rows[i].text, v, err, sizeof(err)))
            sl_panic("config: %s", err);
    }
}

static void note_without_effect(struct config *c)
{
    char why[400];
    for (int i = 0; i < CFG_KEY_COUNT; i++) {
        const struct cfg_spec *s = &cfg_rows[i].spec;
        const char *lost = is_set(c, i) ? config_unsupported(s->name, c->values[i].text) : NULL;
        if (lost)
            config_note(c, true, "%s: %s", s->name, lost);
        else if (is_set(c, i) && s->meaning == CFG_ACCEPTED)
            config_note(c, false, "%s has no effect here: %s", s->name, s->doc);
    }
    if (!config_cordons_valid(c, why, sizeof(why)))
        config_note(c, true, "cordoned.log.dirs: an entry that is not in log.dirs cordons nothing");
}

int config_finish(struct config *c, char *err, size_t err_len)
{
    SL_ASSERT(!c->finished);
    int rc = config_env_keys(c, err, err_len);
    if (rc == 0)
        rc = config_resolve(c, err, err_len);
    if (rc == 0)
        rc = config_legacy_addresses(c, err, err_len);
    if (rc == 0)
        rc = config_env_defaults(c, err, err_len);
    if (rc == 0)
        rc = finish_identity(c, err, err_len);
    if (rc == 0)
        rc = config_finish_checks(c, err, err_len);
    if (rc == 0)
        rc = config_finish_listeners(c, err, err_len);
    if (rc == 0)
        rc = config_env_tls(c, err, err_len);
    if (rc == 0)
        rc = config_env_logins(c, err, err_len);
    if (rc == 0)
        rc = config_finish_quorum(c, err, err_len);
    if (rc)
        return rc;
    finish_dirs(c);
    note_without_effect(c);
    if (c->clustered)
        default_replicas(c);
    else if (!c->zookeeper)
        note_replicas(c);
    c->finished = true;
    rc = config_check_quoted_dirs(c, err, err_len);
    return rc ? rc : config_finish_tier(c, err, err_len);
}

static const struct cfg_value *read_value(const struct config *c, enum cfg_key key)
{
    SL_ASSERT(c->finished);
    SL_ASSERT((unsigned)key < CFG_KEY_COUNT);
    return &c->values[key];
}

void config_scope(struct config *c, const char *listener, const char *mechanism, enum cfg_key key,
                  const char *text)
{
    c->scoped = config_grow(c->scoped, c->scoped_count, sizeof(*c->scoped));
    struct cfg_scoped *s = &c->scoped[c->scoped_count++];
    *s = (struct cfg_scoped){.key = key, .text = text ? config_strndup(text, strlen(text)) : NULL};
    for (size_t i = 0; listener[i] && i < sizeof(s->listener) - 1; i++)
        s->listener[i] = (char)toupper((unsigned char)listener[i]);
    snprintf(s->mechanism, sizeof(s->mechanism), "%s", mechanism);
    snprintf(s->name, sizeof(s->name), "listener.name.%s.%s%s%s", listener, mechanism, *mechanism ? "." : "",
             cfg_rows[key].spec.name);
    for (char *p = s->name; *p; p++)
        *p = (char)tolower((unsigned char)*p);
}

static const struct cfg_scoped *find_scoped(const struct config *c, const char *listener,
                                            const char *mechanism, enum cfg_key key)
{
    for (size_t i = 0; i < c->scoped_count; i++)
        if (c->scoped[i].key == key && strcasecmp(c->scoped[i].listener, listener) == 0 &&
            strcasecmp(c->scoped[i].mechanism, mechanism) == 0)
            return &c->scoped[i];
    return NULL;
}

const char *config_listener_text(const struct config *c, const char *listener, enum cfg_key key)
{
    const struct cfg_scoped *s = find_scoped(c, listener, "", key);
    return s ? s->text : c->values[key].text;
}

const char *cfg_mechanism_str(const struct config *c, const char *listener, const char *mechanism,
                              enum cfg_key key)
{
    const struct cfg_scoped *s = find_scoped(c, listener, mechanism, key);
    if (!s && c->below)
        s = find_scoped(c->below, listener, mechanism, key);
    return s ? s->text : NULL;
}

const char *cfg_listener_str(const struct config *c, const char *listener, enum cfg_key key)
{
    SL_ASSERT(c->finished);
    return config_listener_text(c->below ? c->below : c, listener, key);
}

bool cfg_bool(const struct config *c, enum cfg_key key)
{
    const struct cfg_value *v = read_value(c, key);
    SL_ASSERT(cfg_rows[key].spec.type == CFG_BOOLEAN && v->text);
    return v->number != 0;
}

int64_t cfg_int(const struct config *c, enum cfg_key key)
{
    const struct cfg_value *v = read_value(c, key);
    enum cfg_type t = cfg_rows[key].spec.type;
    SL_ASSERT((t == CFG_INT || t == CFG_SHORT || t == CFG_LONG) && v->text);
    /* People write Long.MAX_VALUE for "never". In nanoseconds that wraps around, and a timer would fire at once. */
    if (v->number > CENTURY_MS && !strcmp(strrchr(cfg_rows[key].spec.name, '.'), ".ms"))
        return CENTURY_MS;
    return v->number;
}

double cfg_double(const struct config *c, enum cfg_key key)
{
    const struct cfg_value *v = read_value(c, key);
    SL_ASSERT(cfg_rows[key].spec.type == CFG_DOUBLE && v->text);
    return v->real;
}

const char *cfg_str(const struct config *c, enum cfg_key key)
{
    const struct cfg_value *v = read_value(c, key);
    enum cfg_type t = cfg_rows[key].spec.type;
    SL_ASSERT(t == CFG_STRING || t == CFG_CLASS || t == CFG_PASSWORD);
    return v->text;
}

const struct cfg_list *cfg_list(const struct config *c, enum cfg_key key)
{
    const struct cfg_value *v = read_value(c, key);
    SL_ASSERT(cfg_rows[key].spec.type == CFG_LIST);
    return &v->list;
}

bool cfg_is_null(const struct config *c, enum cfg_key key)
{
    return read_value(c, key)->text == NULL;
}

enum cfg_from cfg_value_from(const struct config *c, enum cfg_key key)
{
    return read_value(c, key)->from;
}

const struct cfg_listener *cfg_listeners(const struct config *c, size_t *count)
{
    SL_ASSERT(c->finished);
    *count = c->listener_count;
    return c->listeners;
}

const struct cfg_listener *cfg_advertised(const struct config *c, size_t *count)
{
    SL_ASSERT(c->finished);
    *count = c->advertised_count;
    return c->advertised;
}

static bool has_role(const struct config *c, const char *role)
{
    const struct cfg_list *roles = &c->values[CFG_PROCESS_ROLES].list;
    for (size_t i = 0; i < roles->count; i++)
        if (strcmp(roles->items[i], role) == 0)
            return true;
    return false;
}

bool cfg_is_broker(const struct config *c)
{
    return has_role(c, "broker");
}

bool cfg_is_controller(const struct config *c)
{
    return has_role(c, "controller");
}

bool cfg_clustered(const struct config *c)
{
    return (c->below ? c->below : c)->clustered;
}

const struct cfg_listener *cfg_controller(const struct config *c)
{
    return &(c->below ? c->below : c)->controller;
}

bool cfg_uses_zookeeper(const struct config *c)
{
    return (c->below ? c->below : c)->zookeeper;
}

int config_join_zookeeper(struct config *c, const char *cluster_id, char *err, size_t err_len)
{
    const struct cfg_listener *between = cfg_inter_broker(c);
    struct cfg_value *id = &c->values[CFG_SLUICE_CLUSTER_ID];
    if (!between)
        return config_fail(err, err_len,
                           "inter.broker.listener.name: must name one of the advertised listeners, since "
                           "ZooKeeper has other brokers");
    c->clustered = true;
    c->controller = *between;
    for (size_t i = 0; i < c->listener_count; i++)
        c->listeners[i].shared = strcmp(c->listeners[i].name, between->name) == 0;
    default_replicas(c);
    config_value_clear(id);
    return config_value_parse(&cfg_rows[CFG_SLUICE_CLUSTER_ID].spec, cluster_id, id, err, err_len);
}
