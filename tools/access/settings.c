// This file works out which topics keep fewer records after a change of settings. See retention.h.
#include "tools/access/retention_private.h"

#include <stdio.h>
#include <strings.h>

#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/coord/runtime/coord.h"
#include "engine/coord/share/state.h"
#include "tools/mirror/status.h"

enum { TOPICS_NAMED = 10 }; // those that get a line each

#define TIERED_KEY  "remote.storage.enable"
#define DELETES_KEY "remote.log.delete.on.disable"
#define FROZEN_KEY  "remote.log.copy.disable"
static const char *const TOPIC_KEYS[] = {RETENTION_KEY_NAMES, TIERED_KEY, DELETES_KEY, FROZEN_KEY, NULL};
static const char *const BROKER_KEYS[] = {"log.retention.ms",    "log.retention.bytes",
                                          "log.cleanup.policy",  "log.retention.minutes",
                                          "log.retention.hours", NULL};

struct change {
    struct vet *v;
    struct client *client;
    struct vet_patience patience;
    const struct config_change *asked;
    int8_t source;           // at which the settings change
    struct client_to broker; // whose view counts
    bool sets[RETENTION_KEYS], unsets[RETENTION_KEYS];
    struct kp_str values[RETENTION_KEYS]; // afterwards; null: not known
    struct kp_metadata_response metadata;
    struct shortened *topics;
    uint32_t topics_n, unread;
};

// ---- internal topics ------------------------------------------------------------------------------------------------------
static const struct internal {
    const char *name, *holds;
    bool hashed; // a key's partition follows from the number of partitions
} INTERNAL[] = {
    {COORD_GROUP_TOPIC, "the committed offsets of groups", true},
    {COORD_TXN_TOPIC, "the states of transactions", true},
    {COORD_SHARE_TOPIC, "the positions of share groups", true},
    {REGISTRY_DEFAULT_TOPIC, "the registry's schemas", false},
    {MIRROR_STATE_TOPIC, "the states of mirrors", false},
};

static const struct internal *find_internal(struct kp_str name)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(INTERNAL); i++)
        if (kp_str_eq(name, kp_str_of(INTERNAL[i].name)))
            return &INTERNAL[i];
    return NULL;
}

void vet_topic_deletion(struct vet *v, struct kp_str topic)
{
    const struct internal *t = find_internal(topic);
    if (t)
        vet_add(v, VET_LOSS, "%s is an internal topic: deleting it loses %s", t->name, t->holds);
}

void vet_more_partitions(struct vet *v, struct kp_str topic)
{
    const struct internal *t = find_internal(topic);
    if (t && t->hashed)
        vet_add(v, VET_LOSS,
                "%s is an internal topic: with more partitions, most of %s are looked up in another "
                "partition, and are lost at once. Partitions cannot be removed again",
                t->name, t->holds);
}

// ---- the settings before and after ----------------------------------------------------------------------------------------
static struct kp_str value_behind(const struct change *x, const config_list *broker, const char *key)
{
    const config_entry *e = broker ? config_list_find(broker, key) : NULL;
    for (int32_t i = 0; e && i < e->synonyms_n; i++)
        if (e->synonyms[i].source > x->source && e->synonyms[i].value.n >= 0 &&
            kp_str_eq(e->synonyms[i].name, e->name))
            return e->synonyms[i].value;
    return KP_STR_NULL;
}

// The value that takes the place of one that is unset. Null: not known.
static struct kp_str read_fallback(const struct change *x, enum retention_key key)
{
    static const int64_t UNITS_MS[] = {60000, 3600000}; // of the broker's keys after the first RETENTION_KEYS
    const config_list *broker = lookup_broker_configs(x->client, x->broker.node, BROKER_KEYS, x->v->arena);
    struct kp_str value = value_behind(x, broker, BROKER_KEYS[key]);
    for (size_t i = 0; key == RETENTION_MS && value.n < 0 && i < SL_ARRAY_LEN(UNITS_MS); i++) {
        int64_t n = 0;
        if (retention_read_number(value_behind(x, broker, BROKER_KEYS[RETENTION_KEYS + i]), &n) &&
            n <= INT32_MAX)
            value = kp_str_of(vet_text(x->v, "%lld", (long long)(n < 0 ? -1 : n * UNITS_MS[i])));
    }
    return value;
}

static int64_t lower_limit(int64_t before, int64_t after)
{
    return after >= 0 && (before < 0 || after < before) ? after : -1;
}

static bool is_true(struct kp_str value)
{
    return value.n == (int32_t)strlen("true") && !strncasecmp(value.p, "true", (size_t)value.n);
}

static bool sets_true(const struct client_setting *s)
{
    return s->value && is_true(kp_str_of(s->value));
}

// A change that has DELETES_KEY itself names the deletion. But that key may have been set long ago.
static bool ends_tiering_silently(const struct config_change *c)
{
    const struct client_setting *tiered = lookup_change(c->settings, c->settings_n, TIERED_KEY);
    return c->type == RESOURCE_TOPIC && tiered && !sets_true(tiered) &&
           !lookup_change(c->settings, c->settings_n, DELETES_KEY);
}

static bool drops_remote(const struct config_change *c, const config_list *list)
{
    const struct client_setting *frozen = lookup_change(c->settings, c->settings_n, FROZEN_KEY);
    return ends_tiering_silently(c) && is_true(config_list_value(list, TIERED_KEY)) &&
           is_true(config_list_value(list, DELETES_KEY)) &&
           !(frozen ? sets_true(frozen) : is_true(config_list_value(list, FROZEN_KEY)));
}

static void take_topic(struct change *x, const metadata_topic *topic, const config_list *list)
{
    struct kp_str before[RETENTION_KEYS], after[RETENTION_KEYS];
    struct retention was, is;
    char settings[256] = "";
    for (enum retention_key k = 0; k < RETENTION_KEYS; k++) {
        const config_entry *e = config_list_find(list, TOPIC_KEYS[k]);
        before[k] = e ? e->value : KP_STR_NULL;
        bool changes =
            e && (x->sets[k] ? e->config_source >= x->source : x->unsets[k] && e->config_source == x->source);
        after[k] = changes ? x->values[k] : before[k];
        if (before[k].n < 0 || after[k].n < 0) {
            // Who may not describe a topic may not change it either, which the change reports.
            x->unread += before[k].n >= 0 || x->source != SOURCE_TOPIC;
            return;
        }
    }
    if (!retention_read(before, &was) || !retention_read(after, &is))
        return;
    struct retention lower = {lower_limit(was.ms, is.ms), lower_limit(was.bytes, is.bytes),
                              is.compacts && !was.compacts};
    bool drops = drops_remote(x->asked, list);
    if (lower.ms < 0 && lower.bytes < 0 && !lower.compacts && !drops)
        return;
    const bool named[RETENTION_KEYS] = {lower.ms >= 0, lower.bytes >= 0,
                                        !kp_str_eq(before[CLEANUP_POLICY], after[CLEANUP_POLICY])};
    for (size_t k = 0, n = 0; k < RETENTION_KEYS; k++, n = strlen(settings))
        if (named[k])
            (void)snprintf(settings + n, sizeof(settings) - n, "%s%s=%.*s", n ? " with " : "", TOPIC_KEYS[k],
                           SL_MIN(after[k].n, 32), after[k].p);
    x->topics[x->topics_n++] =
        (struct shortened){.topic = topic,
                           .lower = lower,
                           .tiered = is_true(config_list_value(list, TIERED_KEY)),
                           .drops_remote = drops,
                           .settings = vet_text(x->v, "%s%s%s", settings, drops && *settings ? " with " : "",
                                                drops ? TIERED_KEY "=false" : "")};
}

static int read_topics(struct change *x, const char *name)
{
    struct kp_metadata_response *m = &x->metadata;
    int rc = lookup_topics(x->client, &name, x->source == SOURCE_TOPIC, m, x->v->arena);
    if (rc)
        return rc;
    client_nodes_take(x->client, m);
    x->broker = (struct client_to){
        .route = CLIENT_NODE, .node = m->brokers_n > 0 ? m->brokers[0].node_id : -1, .no_retry = true};
    if (x->source == SOURCE_BROKER)
        x->broker.node = (int32_t)strtol(name, NULL, 10);
    for (enum retention_key k = 0; k < RETENTION_KEYS; k++)
        if (x->unsets[k])
            x->values[k] = read_fallback(x, k);
    x->topics = must_array(x->v->arena, (size_t)m->topics_n, sizeof(*x->topics));
    config_list *lists = must_array(x->v->arena, (size_t)m->topics_n, sizeof(*lists));
    for (int32_t i = 0; i < m->topics_n; i++)
        lists[i].resource_name = m->topics[i].name;
    (void)client_describe_topics(x->client, x->source == SOURCE_BROKER ? x->broker : (struct client_to){0},
                                 TOPIC_KEYS, lists, (uint32_t)m->topics_n, x->v->arena);
    for (int32_t i = 0; i < m->topics_n; i++) {
        if (lists[i].resource_type == RESOURCE_MISSING)
            x->unread++;
        else
            take_topic(x, &m->topics[i], &lists[i]);
    }
    return 0;
}

// ---- the findings ---------------------------------------------------------------------------------------------------------
static bool loses_records(const struct shortened *t)
{
    return t->expired || t->remote || t->uncounted || (t->lower.compacts && t->records);
}

static bool expiry_may_wait(const struct change *x)
{
    bool by_time = false, untrusted = false;
    uint32_t n = 0;
    for (const struct shortened *t = x->topics; t < x->topics + x->topics_n; t++)
        by_time |= t->lower.ms >= 0 && (t->expired || t->uncounted);
    const struct broker_clock *clocks =
        by_time ? lookup_clocks(x->client, x->patience.clock_ms, &n, x->v->arena) : NULL;
    for (uint32_t i = 0; i < n; i++)
        untrusted |= clocks[i].untrusted;
    return untrusted;
}

static void add_topic(struct vet *v, const struct shortened *t, bool waits)
{
    char id[SL_UUID_TEXT_LEN + 1];
    sl_uuid_to_text(&t->topic->topic_id, id);
    const char *name = vet_text(v, "%.*s", t->topic->name.n, t->topic->name.p);
    // With the id, a consent does not pass to a topic that is created anew.
    const char *gist = vet_text(v, "%s for %s %s", t->settings, name, id);
    if (t->expired)
        vet_add_loss(v, gist, "%s expires %s%lld of the %lld records of %s; %s deletes their segments",
                     t->settings, t->lower.bytes >= 0 ? "about " : "", (long long)t->expired,
                     (long long)t->records, name, waits ? "retention" : "the next retention check");
    if (t->remote)
        vet_add_loss(v, gist,
                     TIERED_KEY "=false deletes the %lld of the %lld records of %s that are only in the "
                                "remote store, because the topic has " DELETES_KEY "=true",
                     (long long)t->remote, (long long)t->records, name);
    if (t->lower.compacts && t->records)
        vet_add_loss(
            v, gist,
            "cleanup.policy=compact keeps only the newest record of each key, of the %lld records of %s",
            (long long)t->records, name);
    if (t->uncounted)
        vet_add_loss(v, gist, "%s may delete records of %s that could not be counted%s", t->settings, name,
                     t->expired ? ", too" : "");
}

// Without its topics a loss is known only by the change itself.
static const char *gist_of_unread(const struct change *x)
{
    const char *gist = vet_text(x->v, "unread for %s", x->asked->name);
    for (enum retention_key k = 0; k < RETENTION_KEYS; k++)
        if (x->sets[k] || x->unsets[k])
            gist = vet_text(x->v, "%s %s=%.*s", gist, TOPIC_KEYS[k], SL_MAX(x->values[k].n, 0),
                            x->values[k].p ?: "");
    return gist;
}

static void add_topics(const struct change *x)
{
    struct vet *v = x->v;
    uint32_t losing = 0;
    int64_t expired = 0;
    bool waits = expiry_may_wait(x);
    for (const struct shortened *t = x->topics; t < x->topics + x->topics_n; t++) {
        const struct internal *own = find_internal(t->topic->name);
        // Compaction is the remedy for all of them but this one.
        if (own && t->lower.ms < 0 && t->lower.bytes < 0 && strcmp(own->name, COORD_SHARE_TOPIC) != 0)
            continue;
        if (own)
            vet_add(v, VET_LOSS, "%s is an internal topic: %s deletes %s that are still in use", own->name,
                    t->settings, own->holds);
        if (loses_records(t) && ++losing <= TOPICS_NAMED)
            add_topic(v, t, waits);
        expired += t->expired;
    }
    if (losing > TOPICS_NAMED)
        vet_add_loss(v, "further topics", "in all, %u topics lose records, and %lld records expire", losing,
                     (long long)expired);
    if (waits)
        vet_add(v, VET_WARNING,
                "expiry may wait, because a broker does not trust its clock: it may keep records until it "
                "has run with them for retention.ms. If `sluice clock show` has the right times, `sluice "
                "clock accept` ends the wait");
    if (x->unread)
        vet_add_loss(
            v, gist_of_unread(x),
            "topics that may lose records, since their retention or the broker's could not be read: %u",
            x->unread);
}

static void count_expired(const struct change *x)
{
    uint32_t patience = x->patience.count_ms,
             timeout = patience ? client_swap_timeout(x->client, patience) : 0;
    retention_count_expired(x->client, x->topics, x->topics_n,
                            x->source == SOURCE_BROKER ? x->broker.node : -1, x->v->arena);
    if (patience)
        client_set_timeout(x->client, timeout);
}

int vet_settings(struct vet *v, struct client *c, struct config_change change, struct vet_patience patience)
{
    bool of_topic = change.type == RESOURCE_TOPIC, any = ends_tiering_silently(&change);
    struct change x = {.v = v,
                       .client = c,
                       .patience = patience,
                       .asked = &change,
                       .source = of_topic       ? SOURCE_TOPIC
                                 : *change.name ? SOURCE_BROKER
                                                : SOURCE_CLUSTER};
    for (enum retention_key k = 0; k < RETENTION_KEYS && (of_topic || change.type == RESOURCE_BROKER); k++) {
        const struct client_setting *s =
            lookup_change(change.settings, change.settings_n, (of_topic ? TOPIC_KEYS : BROKER_KEYS)[k]);
        x.sets[k] = s && s->value;
        x.unsets[k] = s && !s->value;
        x.values[k] = s && s->value ? kp_str_of(s->value) : KP_STR_NULL;
        int64_t limit = 0;
        bool lifts = k != CLEANUP_POLICY && retention_read_number(x.values[k], &limit) && limit < 0;
        any |= s && !lifts; // without a limit nothing is lost, even of a topic that cannot be read
    }
    int rc = any ? read_topics(&x, change.name) : 0;
    if (any && !rc) {
        count_expired(&x);
        add_topics(&x);
    }
    return rc;
}

// ---- a topic that is created anew -----------------------------------------------------------------------------------------
int vet_same_topic(struct vet *v, struct client *c, const char *topic, const struct sl_uuid *id)
{
    struct kp_metadata_response m;
    int rc = lookup_topics(c, &topic, 1, &m, v->arena);
    if (rc)
        return rc;
    int16_t error = m.topics_n == 1 ? m.topics->error_code : (int16_t)KERR_UNKNOWN_SERVER_ERROR;
    if (error == KERR_UNKNOWN_TOPIC_OR_PARTITION)
        vet_add(v, VET_REFUSAL, "topic %s no longer exists, so nothing was changed", topic);
    else if (error && error != KERR_LEADER_NOT_AVAILABLE)
        vet_add(v, VET_REFUSAL, "topic %s cannot be described (%s), so nothing was changed", topic,
                kerr_name(error));
    else if (!sl_uuid_eq(&m.topics->topic_id, id))
        vet_add(v, VET_REFUSAL,
                "topic %s was deleted and created anew in the meantime, so nothing was changed", topic);
    return 0;
}
