// This file works out which topics keep fewer records after a change of settings, and warns of that. See preview.h.
#include "tools/cli/commands/preview_retention.h"

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/coord/runtime/coord.h"
#include "engine/coord/share/state.h"
#include "engine/mirror/status.h"
#include "proto/gen/metadata_request.h"
#include "tools/cli/commands/clock.h"
#include "tools/cli/commands/registry.h"

enum { TOPICS_NAMED = 10 }; // those that get a line each

enum key { RETENTION_MS, RETENTION_BYTES, CLEANUP_POLICY, KEYS };
#define TIERED_KEY "remote.storage.enable"
static const char *const TOPIC_KEYS[] = {"retention.ms", "retention.bytes", "cleanup.policy", TIERED_KEY,
                                         NULL};
static const char *const BROKER_KEYS[] = {"log.retention.ms",    "log.retention.bytes",
                                          "log.cleanup.policy",  "log.retention.minutes",
                                          "log.retention.hours", NULL};

struct change {
    struct cli *c;
    int8_t source;           // at which the settings change
    struct client_to broker; // whose view counts
    bool sets[KEYS], unsets[KEYS];
    const char *values[KEYS]; // afterwards; NULL: not known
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

void preview_deletion(struct kp_str topic)
{
    const struct internal *t = find_internal(topic);
    if (t)
        cli_warn("%s is an internal topic: deleting it loses %s", t->name, t->holds);
}

static bool warn_of_partitions(const char *topic)
{
    const struct internal *t = find_internal(kp_str_of(topic));
    if (t && t->hashed)
        cli_warn("%s is an internal topic: with more partitions, most of %s are looked up in another "
                 "partition, and are "
                 "lost at once. Partitions cannot be removed again",
                 t->name, t->holds);
    return t && t->hashed;
}

// ---- the settings before and after ----------------------------------------------------------------------------------------
static bool read_number(const char *text, int64_t *out)
{
    char *end = NULL;
    *out = strtoll(text, &end, 10);
    return end != text && !end[strspn(end, " ")];
}

// False: a value is malformed, which the broker will refuse.
static bool read_retention(const char *const values[KEYS], struct retention *out)
{
    bool ok =
        read_number(values[RETENTION_MS], &out->ms) && read_number(values[RETENTION_BYTES], &out->bytes);
    if (!strstr(values[CLEANUP_POLICY], "delete"))
        out->ms = out->bytes = -1;
    out->compacts = strstr(values[CLEANUP_POLICY], "compact") != NULL;
    return ok;
}

static const char *value_behind(const struct change *x, const config_list *broker, const char *key)
{
    const config_entry *e = broker ? config_list_find(broker, key) : NULL;
    for (int32_t i = 0; e && i < e->synonyms_n; i++)
        if (e->synonyms[i].source > x->source && e->synonyms[i].value.n >= 0 &&
            kp_str_eq(e->synonyms[i].name, e->name))
            return cli_text(x->c, e->synonyms[i].value);
    return NULL;
}

// The value that takes the place of one that is unset. NULL: not known.
static const char *read_fallback(const struct change *x, enum key key)
{
    static const int64_t UNITS_MS[] = {60000, 3600000}; // of the broker's keys after the first KEYS
    const config_list *broker =
        preview_describe(x->c, RESOURCE_BROKER, overrides_broker_name(x->c, x->broker.node), BROKER_KEYS);
    const char *value = value_behind(x, broker, BROKER_KEYS[key]);
    for (size_t i = 0; key == RETENTION_MS && !value && i < SL_ARRAY_LEN(UNITS_MS); i++) {
        const char *coarse = value_behind(x, broker, BROKER_KEYS[KEYS + i]);
        char text[24];
        int64_t n = 0;
        if (!coarse || !read_number(coarse, &n) || n > INT32_MAX)
            continue;
        (void)snprintf(text, sizeof(text), "%lld", (long long)(n < 0 ? -1 : n * UNITS_MS[i]));
        value = cli_text(x->c, kp_str_of(text));
    }
    return value;
}

static int64_t lower_limit(int64_t before, int64_t after)
{
    return after >= 0 && (before < 0 || after < before) ? after : -1;
}

static void take_topic(struct change *x, const metadata_topic *topic, const config_list *list)
{
    const char *before[KEYS], *after[KEYS], *tiered = preview_value(x->c, list, TIERED_KEY);
    struct retention was, is;
    char settings[256] = "";
    for (enum key k = 0; k < KEYS; k++) {
        const config_entry *e = config_list_find(list, TOPIC_KEYS[k]);
        before[k] = e ? cli_text(x->c, e->value) : NULL;
        bool changes =
            e && (x->sets[k] ? e->config_source >= x->source : x->unsets[k] && e->config_source == x->source);
        after[k] = changes ? x->values[k] : before[k];
        if (!before[k] || !after[k]) {
            // Who may not describe a topic may not change it either, which the change reports.
            x->unread += before[k] || x->source != SOURCE_TOPIC;
            return;
        }
    }
    if (!read_retention(before, &was) || !read_retention(after, &is))
        return;
    struct retention lower = {lower_limit(was.ms, is.ms), lower_limit(was.bytes, is.bytes),
                              is.compacts && !was.compacts};
    if (lower.ms < 0 && lower.bytes < 0 && !lower.compacts)
        return;
    const bool named[KEYS] = {lower.ms >= 0, lower.bytes >= 0,
                              strcmp(before[CLEANUP_POLICY], after[CLEANUP_POLICY]) != 0};
    for (size_t k = 0, n = 0; k < KEYS; k++, n = strlen(settings))
        if (named[k])
            (void)snprintf(settings + n, sizeof(settings) - n, "%s%s=%.32s", n ? " with " : "", TOPIC_KEYS[k],
                           after[k]);
    x->topics[x->topics_n++] = (struct shortened){.topic = topic,
                                                  .lower = lower,
                                                  .tiered = tiered && !strcmp(tiered, "true"),
                                                  .settings = cli_text(x->c, kp_str_of(settings))};
}

// False: the cluster does not respond, which is reported.
static bool read_topics(struct change *x, const char *name)
{
    struct kp_metadata_response *m = &x->metadata;
    if (!topic_metadata(x->c, &name, x->source == SOURCE_TOPIC, m))
        return false;
    client_nodes_take(x->c->client, m);
    x->broker = (struct client_to){
        .route = CLIENT_NODE, .node = m->brokers_n > 0 ? m->brokers[0].node_id : -1, .no_retry = true};
    if (x->source == SOURCE_BROKER)
        x->broker.node = (int32_t)strtol(name, NULL, 10);
    for (enum key k = 0; k < KEYS; k++)
        if (x->unsets[k])
            x->values[k] = read_fallback(x, k);
    x->topics = must_array(&x->c->arena, (size_t)m->topics_n, sizeof(*x->topics));
    config_list *lists = must_array(&x->c->arena, (size_t)m->topics_n, sizeof(*lists));
    for (int32_t i = 0; i < m->topics_n; i++)
        lists[i].resource_name = m->topics[i].name;
    (void)client_describe_topics(x->c->client, x->source == SOURCE_BROKER ? x->broker : (struct client_to){0},
                                 TOPIC_KEYS, lists, (uint32_t)m->topics_n, &x->c->arena);
    for (int32_t i = 0; i < m->topics_n; i++) {
        if (lists[i].resource_type == RESOURCE_MISSING)
            x->unread++;
        else
            take_topic(x, &m->topics[i], &lists[i]);
    }
    return true;
}

// ---- the warnings ---------------------------------------------------------------------------------------------------------
static bool loses_records(const struct shortened *t)
{
    return t->expired || t->uncounted || (t->lower.compacts && t->records);
}

static bool expiry_may_wait(const struct change *x)
{
    for (const struct shortened *t = x->topics; t < x->topics + x->topics_n; t++)
        if (t->lower.ms >= 0 && (t->expired || t->uncounted))
            return clock_count_untrusted(x->c) > 0;
    return false;
}

static void warn_of_topic(struct cli *c, const struct shortened *t, bool waits)
{
    const char *name = cli_text(c, t->topic->name);
    if (t->expired)
        cli_warn("%s expires %s%lld of the %lld records of %s; %s deletes their segments", t->settings,
                 t->lower.bytes >= 0 ? "about " : "", (long long)t->expired, (long long)t->records, name,
                 waits ? "retention" : "the next retention check");
    if (t->lower.compacts && t->records)
        cli_warn("cleanup.policy=compact keeps only the newest record of each key, of the %lld records of %s",
                 (long long)t->records, name);
    if (t->uncounted)
        cli_warn("%s may delete records of %s that could not be counted%s", t->settings, name,
                 t->expired ? ", too" : "");
}

// Returns whether it has warned.
static bool warn_of_topics(const struct change *x)
{
    uint32_t internal = 0, losing = 0;
    int64_t expired = 0;
    bool waits = expiry_may_wait(x);
    for (const struct shortened *t = x->topics; t < x->topics + x->topics_n; t++) {
        const struct internal *own = find_internal(t->topic->name);
        // Compaction is the remedy for all of them but this one.
        if (own && t->lower.ms < 0 && t->lower.bytes < 0 && strcmp(own->name, COORD_SHARE_TOPIC) != 0)
            continue;
        if (own) {
            cli_warn("%s is an internal topic: %s deletes %s that are still in use", own->name, t->settings,
                     own->holds);
            internal++;
        }
        if (loses_records(t) && ++losing <= TOPICS_NAMED)
            warn_of_topic(x->c, t, waits);
        expired += t->expired;
    }
    if (losing > TOPICS_NAMED)
        cli_warn("in all, %u topics lose records, and %lld records expire", losing, (long long)expired);
    if (waits)
        cli_warn("expiry may wait, because a broker does not trust its clock: it may keep records until it "
                 "has run with them for retention.ms. If `sluice clock show` has the right times, `sluice "
                 "clock accept` ends the wait");
    if (x->unread)
        cli_warn("topics that may lose records, since their retention or the broker's could not be read: %u",
                 x->unread);
    return internal || losing || x->unread;
}

// 1: it has warned; 0: nothing is lost; -1: the cluster does not respond, which is reported.
static int warn_of_retention(struct cli *c, int8_t type, const char *name,
                             const struct client_setting *changes, uint32_t n)
{
    struct change x = {.c = c,
                       .source = type == RESOURCE_TOPIC ? SOURCE_TOPIC
                                 : *name                ? SOURCE_BROKER
                                                        : SOURCE_CLUSTER};
    bool any = false;
    for (enum key k = 0; k < KEYS && (type == RESOURCE_TOPIC || type == RESOURCE_BROKER); k++) {
        const struct client_setting *change =
            preview_find(changes, n, (type == RESOURCE_TOPIC ? TOPIC_KEYS : BROKER_KEYS)[k]);
        x.sets[k] = change && change->value;
        x.unsets[k] = change && !change->value;
        x.values[k] = change ? change->value : NULL;
        int64_t limit = 0;
        bool lifts = k != CLEANUP_POLICY && x.sets[k] && read_number(change->value, &limit) && limit < 0;
        any |= change && !lifts; // without a limit nothing is lost, even of a topic that cannot be read
    }
    if (!any)
        return 0;
    if (!read_topics(&x, name))
        return -1;
    preview_count_expired(c, x.topics, x.topics_n, x.source == SOURCE_BROKER ? x.broker.node : -1);
    return warn_of_topics(&x);
}

bool preview_confirm(struct cli *c, int8_t type, const char *name, const struct client_setting *changes,
                     uint32_t n, bool adds_partitions)
{
    int warned = warn_of_retention(c, type, name, changes, n);
    if (warned < 0)
        return false;
    if (adds_partitions && warn_of_partitions(name))
        warned = 1;
    return !warned || cli_sure(c, "What is lost cannot be restored.");
}
