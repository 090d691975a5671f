/* Dynamic broker configs: overlays over the static configuration, and what may be set, by upstream's rules. */
#include "engine/config/config_private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define LISTENER_PREFIX "listener.name."

const char *config_base_key(const char *key)
{
    size_t n = strlen(LISTENER_PREFIX);
    if (strncmp(key, LISTENER_PREFIX, n) != 0)
        return key;
    const char *dot = strchr(key + n, '.');
    return dot && dot[1] ? dot + 1 : key;
}

const char *config_key_of_listener(const char *key, const char *listener)
{
    const char *base = config_base_key(key);
    size_t lead = strlen(LISTENER_PREFIX), n = strlen(listener);
    return (size_t)(base - key) == lead + n + 1 && strncasecmp(key + lead, listener, n) == 0 ? base : NULL;
}

const struct cfg_spec *config_dynamic_spec(const char *key)
{
    int k = cfg_key_find(config_base_key(key));
    return k < 0 ? NULL : &cfg_rows[k].spec;
}

bool config_is_list(const char *key)
{
    int k = cfg_key_find(config_base_key(key));
    return k >= 0 && cfg_rows[k].spec.type == CFG_LIST;
}

int config_static_text(const struct config *c, const char *key, const char **out)
{
    int k = cfg_key_find(key);
    if (k < 0)
        return -ENOENT;
    *out = (c->below ? c->below : c)->values[k].text;
    return 0;
}

/* ---- overlays -------------------------------------------------------------------------------------------- */
static void value_copy(struct cfg_value *to, const struct cfg_value *from)
{
    *to = *from;
    to->text = from->text ? config_strndup(from->text, strlen(from->text)) : NULL;
    to->list.items = config_calloc(from->list.count, sizeof(char *));
    for (size_t i = 0; i < from->list.count; i++)
        to->list.items[i] = config_strndup(from->list.items[i], strlen(from->list.items[i]));
}

static struct config *overlay_new(const struct config *base)
{
    struct config *c = config_calloc(1, sizeof(*c));
    SL_ASSERT(base->finished && !base->below);
    for (int i = 0; i < CFG_KEY_COUNT; i++)
        value_copy(&c->values[i], &base->values[i]);
    memcpy(c->listeners, base->listeners, sizeof(c->listeners));
    memcpy(c->advertised, base->advertised, sizeof(c->advertised));
    c->listener_count = base->listener_count;
    c->advertised_count = base->advertised_count;
    c->below = base;
    c->finished = true;
    return c;
}

static void overlay_add(struct config *c, int layer, const struct cfg_pair *pairs, size_t n)
{
    char err[256];
    for (size_t i = 0; i < n; i++) {
        int k = cfg_key_find(pairs[i].key);
        struct cfg_value v;
        if (k < 0 || cfg_rows[k].update == CFG_READ_ONLY ||
            config_value_parse(&cfg_rows[k].spec, pairs[i].value, &v, err, sizeof(err)))
            continue;
        v.from = layer == CFG_LAYER_BROKER ? CFG_FROM_BROKER : CFG_FROM_CLUSTER;
        config_value_clear(&c->values[k]);
        c->values[k] = v;
        free(c->dynamic[layer][k]);
        c->dynamic[layer][k] = config_strndup(pairs[i].value, strlen(pairs[i].value));
    }
}

/* A listener's own limits on connections. */
static void overlay_scope(struct config *c, const struct cfg_pair *pairs, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const char *base = config_base_key(pairs[i].key);
        int k = base == pairs[i].key ? -ENOENT : cfg_key_find(base);
        char name[64];
        if (k != CFG_MAX_CONNECTIONS && k != CFG_MAX_CONNECTION_CREATION_RATE)
            continue;
        const char *from = pairs[i].key + strlen(LISTENER_PREFIX);
        snprintf(name, sizeof(name), "%.*s", (int)(base - from) - 1, from);
        config_scope(c, name, "", (enum cfg_key)k, pairs[i].value);
    }
}

struct config *config_overlay(const struct config *base, const struct cfg_pair *cluster, size_t cluster_n,
                              const struct cfg_pair *broker, size_t broker_n)
{
    struct config *c = overlay_new(base);
    overlay_add(c, CFG_LAYER_CLUSTER, cluster, cluster_n);
    overlay_add(c, CFG_LAYER_BROKER, broker, broker_n);
    overlay_scope(c, broker, broker_n);
    overlay_scope(c, cluster, cluster_n);
    return c;
}

/* ---- what may be set -------------------------------------------------------------------------------------- */
/* Keys that can be set for one listener only. */
static const char per_listener[] =
    "ssl.key.password|ssl.keystore.certificate.chain|ssl.keystore.key|ssl.keystore.location|"
    "ssl.keystore.password|ssl.keystore.type|ssl.truststore.certificates|ssl.truststore.location|"
    "ssl.truststore.password|ssl.truststore.type";

/* Kafka 4 stores inter.broker.protocol.version like any key that it does not know. */
static bool not_dynamic(const char *key)
{
    int k = cfg_key_find(key);
    return k >= 0 && strcmp(key, "inter.broker.protocol.version") != 0 && cfg_rows[k].update == CFG_READ_ONLY;
}

static bool needs_listener(const char *key)
{
    return config_word_in(per_listener, key, false, NULL);
}

static bool needs_broker(const char *key)
{
    int k = cfg_key_find(key);
    return k >= 0 && cfg_rows[k].update == CFG_PER_BROKER;
}

bool config_is_of_one_broker(const char *key)
{
    const char *base = config_base_key(key);
    return base != key && !config_word_in("max.connections|max.connection.creation.rate|num.network.threads",
                                          base, false, NULL);
}

/* "what: [a, b]" when a key is of a kind. */
static int refuse_keys(const struct cfg_pair *pairs, size_t n, bool (*kind)(const char *), const char *what,
                       char *err, size_t err_len)
{
    char names[512] = "";
    for (size_t i = 0; i < n; i++)
        if (kind(pairs[i].key)) {
            size_t len = strlen(names);
            snprintf(names + len, sizeof(names) - len, "%s%s", len ? ", " : "", pairs[i].key);
        }
    return names[0] ? config_fail(err, err_len, "%s: [%s]", what, names) : 0;
}

static int check_types(const struct cfg_pair *pairs, size_t n, char *err, size_t err_len)
{
    for (size_t i = 0; i < n; i++) {
        const struct cfg_spec *spec = config_dynamic_spec(pairs[i].key);
        struct cfg_value v;
        if (!spec)
            continue;
        int rc = config_value_read(spec, pairs[i].value, &v, err, err_len);
        if (rc)
            return rc;
        config_value_clear(&v);
    }
    return 0;
}

/* Thread counts change by a factor of two at most. */
static int check_threads(const struct config *now, const struct config *next, char *err, size_t err_len)
{
    static const char *const keys[] = {"num.io.threads", "num.network.threads", "background.threads",
                                       "num.recovery.threads.per.data.dir", "num.replica.fetchers"};
    static const char *const tail = "for configuration Invalid dynamic configuration";
    static const char *const head = "Invalid value org.apache.kafka.common.config.ConfigException:";
    for (size_t i = 0; i < SL_ARRAY_LEN(keys); i++) {
        int k = cfg_key_find(keys[i]);
        SL_ASSERT(k >= 0);
        long long was = now->values[k].number, is = next->values[k].number;
        if (is * 2 < was || is > was * 2)
            return config_fail(
                err, err_len,
                "%s Dynamic thread count update validation failed for %s=%lld, value should %s "
                "the current value %lld %s",
                head, keys[i], is, is < was ? "be at least half" : "not be greater than double", was, tail);
    }
    int k = cfg_key_find("log.cleaner.threads");
    long long was = now->values[k].number, is = next->values[k].number;
    if (is * 2 < was)
        return config_fail(
            err, err_len,
            "%s Log cleaner threads cannot be reduced to less than half the current value %lld %s", head, was,
            tail);
    if (is > was * 2)
        return config_fail(err, err_len,
                           "%s Log cleaner threads cannot be increased to more than double the current value "
                           "%lld %s",
                           head, was, tail);
    return 0;
}

static const struct cfg_value *value_of(const struct config *c, const char *key)
{
    int k = cfg_key_find(key);
    SL_ASSERT(k >= 0);
    return &c->values[k];
}

/* What upstream requires of a whole configuration, of the keys that can change. */
static int check_whole(const struct config *next, char *err, size_t err_len)
{
    static const char *const kinds[] = {"consumer", "share", "streams"};
    const struct cfg_value *v = value_of(next, "log.retention.ms");
    if (v->text && v->number == 0)
        return config_fail(err, err_len,
                           "requirement failed: log.retention.ms must be unlimited (-1) or, greater than or "
                           "equal to 1");
    v = value_of(next, "log.roll.ms");
    if (v->text && v->number < 1)
        return config_fail(err, err_len,
                           "requirement failed: log.roll.ms must be greater than or equal to 1");
    if (value_of(next, "log.cleaner.dedupe.buffer.size")->number /
            SL_MAX(value_of(next, "log.cleaner.threads")->number, INT64_C(1)) <=
        1 << 20)
        return config_fail(err, err_len,
                           "requirement failed: log.cleaner.dedupe.buffer.size must be at least 1MB per "
                           "cleaner thread.");
    for (size_t i = 0; i < SL_ARRAY_LEN(kinds); i++) {
        char key[64], most[64];
        snprintf(key, sizeof(key), "group.%s.assignment.interval.ms", kinds[i]);
        snprintf(most, sizeof(most), "group.%s.max.assignment.interval.ms", kinds[i]);
        if (value_of(next, key)->number > value_of(next, most)->number)
            return config_fail(err, err_len, "%s must be less than or equal to %s", key, most);
    }
    return 0;
}

static int check_overrides(const struct config *next, char *err, size_t err_len)
{
    for (const char *p = value_of(next, "max.connections.per.ip.overrides")->text; p && *p;) {
        size_t len = strcspn(p, ",");
        const char *colon = memrchr(p, ':', len); /* an IPv6 address has more */
        if (!colon)
            return config_fail(
                err, err_len,
                "Error parsing configuration property 'max.connections.per.ip.overrides': begin "
                "0, end -1, length %zu",
                len);
        const char *count = colon + 1 + strspn(colon + 1, " \t"), *end = count + strspn(count, "0123456789");
        if (end == count || end + strspn(end, " \t") != p + len)
            return config_fail(err, err_len, "For input string: \"%.*s\"", (int)(p + len - colon - 1),
                               colon + 1);
        p += len + (p[len] == ',');
    }
    return 0;
}

/* Listeners open at the start only. */
static int check_listeners(const struct config *next, char *err, size_t err_len)
{
    static const char *const keys[] = {"listeners", "listener.security.protocol.map"};
    for (size_t i = 0; i < SL_ARRAY_LEN(keys); i++) {
        const struct cfg_value *was = value_of(next->below, keys[i]), *is = value_of(next, keys[i]);
        if (was->text && is->text && strcmp(was->text, is->text) != 0)
            return config_fail(err, err_len, "%s cannot change while this broker runs: it must be %s",
                               keys[i], was->text);
    }
    return 0;
}

/* Only a new value is checked: one that is stored already must not block changes of other keys. */
static int check_cordons(const struct config *now, const struct config *next, char *err, size_t err_len)
{
    bool same = !strcmp(value_of(now, "cordoned.log.dirs")->text, value_of(next, "cordoned.log.dirs")->text);
    bool dynamic = value_of(next, "cordoned.log.dirs")->from == CFG_FROM_BROKER;
    return same || !dynamic || config_cordons_valid(next, err, err_len) ? 0 : -EINVAL;
}

bool config_is_store_key(const char *key)
{
    return needs_listener(key);
}

static bool is_for_tls_listener(const char *key, const struct cfg_listener *l)
{
    return (l->protocol == CFG_SSL || l->protocol == CFG_SASL_SSL) &&
           (config_base_key(key) == key || config_key_of_listener(key, l->name));
}

/* Of TLS only the stores can change. To take ssl.client.auth=required and go on without it would be worse than to refuse it. */
static int check_tls(const struct config *now, const struct cfg_pair *pairs, size_t n, char *err,
                     size_t err_len)
{
    const struct config *c = now->below ? now->below : now;
    for (size_t i = 0; i < n; i++) {
        const char *base = config_base_key(pairs[i].key);
        if (strncmp(base, "ssl.", 4) != 0 || config_is_store_key(base))
            continue;
        for (size_t k = 0; k < c->listener_count; k++)
            if (is_for_tls_listener(pairs[i].key, &c->listeners[k]))
                return config_fail(
                    err, err_len,
                    "%s: this broker reads it at the start: change its configuration file, and restart it",
                    pairs[i].key);
    }
    return 0;
}

/* The other layer of the configuration in force, as pairs. */
static size_t other_layer(const struct config *now, bool cluster, struct cfg_pair *out)
{
    size_t n = 0;
    int layer = cluster ? CFG_LAYER_BROKER : CFG_LAYER_CLUSTER;
    for (int k = 0; k < CFG_KEY_COUNT; k++)
        if (now->dynamic[layer][k])
            out[n++] = (struct cfg_pair){cfg_rows[k].spec.name, now->dynamic[layer][k]};
    return n;
}

static bool speaks_sasl(const struct config *c)
{
    for (size_t i = 0; i < c->listener_count; i++)
        if (cfg_protocol_sasl(c->listeners[i].protocol))
            return true;
    return false;
}

/* Who takes a user out of a JAAS text must not be told that it is done. */
static bool is_of_logins(const char *key)
{
    return strstr(key, "sasl.jaas.config") || strstr(key, "sasl.enabled.mechanisms") ||
           strstr(key, "sluice.users") || strstr(key, "sasl.kerberos.principal.to.local.rules") ||
           strstr(key, "sasl.kerberos.service.name");
}

bool config_needs_restart(const char *key)
{
    return (!strncmp(key, "ssl.", 4) && !config_is_store_key(key)) || is_of_logins(key) ||
           config_word_in("listeners|listener.security.protocol.map", key, false, NULL) ||
           config_unsupported_dynamic(key, "");
}

bool config_changes_at_runtime(const char *key)
{
    return !not_dynamic(key) && !needs_listener(key) && !config_needs_restart(key);
}

int config_dynamic_check(const struct config *now, const struct cfg_pair *pairs, size_t n, bool cluster,
                         char *err, size_t err_len)
{
    struct cfg_pair other[CFG_KEY_COUNT];
    int rc = refuse_keys(pairs, n, not_dynamic, "Cannot update these configs dynamically", err, err_len);
    if (!rc)
        rc = refuse_keys(pairs, n, needs_listener,
                         "These security configs can be dynamically updated only per-listener using the "
                         "listener prefix",
                         err, err_len);
    if (!rc)
        rc = check_types(pairs, n, err, err_len);
    if (!rc)
        rc = check_tls(now, pairs, n, err, err_len);
    if (!rc && speaks_sasl(now))
        rc =
            refuse_keys(pairs, n, is_of_logins,
                        "This broker reads these at the start: change its configuration file, and restart it",
                        err, err_len);
    if (!rc && cluster)
        rc = refuse_keys(pairs, n, needs_broker,
                         "Cannot update these configs at default cluster level, broker id must be specified",
                         err, err_len);
    if (rc)
        return rc;
    size_t others = other_layer(now, cluster, other);
    const struct config *base = now->below ? now->below : now;
    struct config *next = cluster ? config_overlay(base, pairs, n, other, others)
                                  : config_overlay(base, other, others, pairs, n);
    rc = check_overrides(next, err, err_len);
    if (!rc)
        rc = check_whole(next, err, err_len);
    if (!rc)
        rc = check_threads(now, next, err, err_len);
    if (!rc)
        rc = check_listeners(next, err, err_len);
    if (!rc)
        rc = check_cordons(now, next, err, err_len);
    if (!rc)
        rc = config_tier_check_dynamic(now, next, err, err_len);
    config_free(next);
    return rc;
}
