// This file keeps a mistaken change of retention at the source from deleting records in the copy at once. mirror_settings_hold takes the
// setting changes that a copy is about to get, and takes out or replaces those that would remove records sooner: lower limits, and a
// switch to compaction. topics.c applies those changes when retention.delay.ms has passed; a promotion only warns of them.
//
// mirror_topic_advice gives `sluice mirror plan` its warnings about short tombstone retention and about repartition topics. Nothing here
// sends a request or can fail.
#include <inttypes.h>
#include <stdlib.h>

#include "tools/mirror/session_private.h"

// A plan does not know the network's speed, so it assumes 10 MB/s, and one pause of the copier.
enum { ASSUMED_BYTES_PER_MS = 10000, ASSUMED_PAUSE_MS = 600000 };

static const char POLICY[] = "cleanup.policy";

// While cleanup.policy includes `policy`, a lower value of `key` removes records sooner.
static const struct limit {
    const char *key, *policy;
} LIMITS[] = {{"retention.ms", "delete"},
              {"retention.bytes", "delete"},
              {"delete.retention.ms", "compact"},
              {"min.compaction.lag.ms", "compact"}};

struct holding {
    const struct catalog_topic *topic;
    struct arena *arena;
    struct client_setting *v; // the changes that the target is to get
    uint32_t n;
    const char *held; // the changes that are held back, as "KEY=VALUE KEY=VALUE"
};

// Returns a setting's value, or "" if it is not known.
static const char *value_in(const config_list *settings, const char *key, struct arena *a)
{
    const config_entry *v = mirror_find_setting(settings, key);
    return v ? arena_text(a, "%.*s", v->value.n, v->value.p) : "";
}

// Parses a limit. A negative or unknown value means no limit, and gives INT64_MAX.
static int64_t amount(const char *value)
{
    int64_t n = strtoll(value, NULL, 10);
    return n < 0 || !*value ? INT64_MAX : n;
}

// Returns the value that the target has now.
static const char *current(const struct holding *h, const char *key)
{
    return value_in(&h->topic->target_settings, key, h->arena);
}

static uint32_t index_of(const struct holding *h, const char *key)
{
    uint32_t i = 0;
    while (i < h->n && strcmp(h->v[i].key, key) != 0)
        i++;
    return i;
}

// Returns the value that the target would have after the changes.
static const char *wanted(const struct holding *h, const char *key)
{
    uint32_t i = index_of(h, key);
    return i < h->n ? h->v[i].value : current(h, key);
}

// Holds back the wanted value of `key`: the target gets, or keeps, `value` instead.
static void hold(struct holding *h, const char *key, const char *value)
{
    uint32_t i = index_of(h, key);
    h->held = arena_text(h->arena, "%s%s%s=%s", h->held, *h->held ? " " : "", key, wanted(h, key));
    if (i < h->n)
        h->v[i] = h->v[--h->n];
    if (strcmp(value, current(h, key)) != 0)
        h->v[h->n++] = (struct client_setting){key, value};
}

// Whether the copy has a limit that does not follow the source, and so cannot be lifted during the delay.
static bool has_own_limit(const struct mirror_config *cfg, const struct holding *h, const char *key)
{
    return mirror_list_has(cfg->settings_exclude, key) && amount(current(h, key)) < INT64_MAX;
}

const char *mirror_settings_hold(const struct mirror_config *cfg, const struct catalog_topic *t,
                                 struct arena *a, struct client_setting *v, uint32_t *n)
{
    struct holding h = {.topic = t, .arena = a, .v = v, .n = *n, .held = ""};
    if (!t->target || !cfg->retention_delay_ms)
        return NULL;
    const char *before = current(&h, POLICY), *after = wanted(&h, POLICY);
    if (strstr(after, "delete") && !strstr(before, "delete") &&
        (has_own_limit(cfg, &h, "retention.ms") || has_own_limit(cfg, &h, "retention.bytes"))) {
        hold(&h, POLICY, before);
        after = before;
    }
    if (strstr(after, "compact") && !strstr(before, "compact"))
        hold(&h, POLICY, before);
    for (const struct limit *l = LIMITS; l < LIMITS + SL_ARRAY_LEN(LIMITS); l++) {
        if (!strstr(wanted(&h, POLICY), l->policy) || mirror_list_has(cfg->settings_exclude, l->key))
            continue;
        // While the policy changes to or from `delete`, one of the two policies keeps records of any age, so the limit is lifted.
        const char *kept = strstr(before, l->policy) && strstr(after, l->policy) ? current(&h, l->key) : "-1";
        if (amount(wanted(&h, l->key)) < amount(kept))
            hold(&h, l->key, kept);
    }
    *n = h.n;
    return *h.held ? h.held : NULL;
}

// How long compaction keeps a topic's tombstones. INT64_MAX: it is not compacted, or that is not known.
static int64_t tombstones_ms_of(const config_list *settings, struct arena *a)
{
    return mirror_is_compacted(settings) ? amount(value_in(settings, "delete.retention.ms", a)) : INT64_MAX;
}

const char *mirror_topic_advice(const struct mirror_config *cfg, const struct catalog_topic *t, int64_t bytes,
                                struct arena *a)
{
    int64_t tombstones_ms = tombstones_ms_of(&t->source_settings, a);
    int64_t copy_ms = ASSUMED_PAUSE_MS + SL_MAX(bytes, INT64_C(0)) / ASSUMED_BYTES_PER_MS;
    if (tombstones_ms < copy_ms)
        return arena_text(a,
                          "source: topic %s has delete.retention.ms=%" PRId64
                          ", and its copy stops as stale if the first copy or a pause takes longer: raise "
                          "delete.retention.ms at the source to at least %" PRId64,
                          t->name, tombstones_ms, copy_ms);
    if (mirror_list_has("*-repartition", t->name) && !mirror_list_has(cfg->topics_purge, t->name))
        return arena_text(a,
                          "topic %s looks like a repartition topic of Kafka Streams, whose copy grows "
                          "without limit unless its purges are copied: set topics.purge=*-repartition",
                          t->name);
    return NULL;
}
