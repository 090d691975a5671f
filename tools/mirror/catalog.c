// This file builds the catalog: the topics that a mirror's lists select, with their metadata and settings in both clusters. It also
// decides which settings a copy takes from its source (FOLLOWED), and checks a copy's *pin*: the ids of the source's cluster and topic,
// which were saved before the first record was copied.
//
// A failed request fails the whole catalog, as do a target that is not Sluice and swapped addresses. An error about one topic stays in
// that topic's entry. If the source denies access to a topic's settings, the copy gets settings that delete and compact nothing.
#include "engine/base/canary.h"
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "tools/mirror/session_private.h"

// ---- topics ----------------------------------------------------------------------------------------------------------
bool mirror_selects_topic(const struct mirror_config *cfg, const char *name)
{
    return strncmp(name, "__", 2) != 0 && strcmp(name, MIRROR_STATE_TOPIC) != 0 &&
           mirror_list_has(cfg->topics, name) && !mirror_list_has(cfg->topics_exclude, name);
}

// Adds the selected topics of one cluster's metadata `m`. A topic that both clusters have is added only for the source.
static void add_selected(struct session *s, const struct kp_metadata_response *m, struct arena *a,
                         struct catalog *out)
{
    for (int32_t i = 0; i < m->topics_n; i++) {
        const mirror_topic_metadata *t = &m->topics[i];
        if (t->name.n <= 0 || t->is_internal)
            continue;
        const char *name = must_have(arena_strndup(a, t->name.p, (size_t)t->name.n));
        struct catalog_topic both = {.name = name,
                                     .source = mirror_find_topic(&out->source, name),
                                     .target = mirror_find_topic(&out->target, name)};
        const mirror_topic_metadata *first = both.source ? both.source : both.target;
        if (first == t && mirror_selects_topic(&s->cfg, name))
            out->topics[out->topics_n++] = both;
    }
}

// Reads the settings of the catalog's topics from the source, or from the target.
static int describe(struct session *s, bool source, struct arena *a, struct catalog *c)
{
    struct mirror_names names = {.v = must_array(a, c->topics_n, sizeof(*names.v))};
    config_list *found = must_array(a, c->topics_n, sizeof(*found));
    for (uint32_t i = 0; i < c->topics_n; i++)
        if (source ? c->topics[i].source : c->topics[i].target)
            names.v[names.n++] = c->topics[i].name;
    int rc = mirror_describe(source ? s->source : s->target, &names, found, a);
    for (uint32_t i = 0; i < c->topics_n && !rc; i++) {
        struct catalog_topic *t = &c->topics[i];
        if (source ? t->source : t->target)
            *(source ? &t->source_settings : &t->target_settings) = *found++;
    }
    return source ? mirror_of_source(s, rc) : mirror_of_target(s, rc);
}

int mirror_catalog_read(struct session *s, bool with_source, struct arena *a, struct catalog *out)
{
    const struct mirror_names all = {.all = true};
    *out = (struct catalog){0};
    int rc = mirror_of_target(s, mirror_metadata(s->target, (struct client_to){0}, &all, &out->target, a));
    if (!rc)
        rc = mirror_check_target(s);
    if (!rc && with_source)
        rc = mirror_of_source(s, mirror_metadata(s->source, (struct client_to){0}, &all, &out->source, a));
    if (rc)
        return rc;
    out->topics =
        must_array(a, (size_t)out->source.topics_n + (size_t)out->target.topics_n, sizeof(*out->topics));
    add_selected(s, &out->source, a, out);
    add_selected(s, &out->target, a, out);
    sl_sort(out->topics, out->topics_n, sizeof(*out->topics), sl_compare_text);
    rc = describe(s, true, a, out);
    if (!rc)
        rc = describe(s, false, a, out);
    for (uint32_t i = 0; i < out->topics_n && !rc; i++) {
        const config_entry *v = mirror_find_setting(&out->topics[i].target_settings, MIRROR_TOPIC_KEY);
        out->topics[i].mirrored = v && kp_str_eq(v->value, kp_str_of(s->cfg.name));
    }
    return rc ? rc : mirror_check_addresses(s, out);
}

// ---- settings --------------------------------------------------------------------------------------------------------
// The settings that a copy takes from its source. Replication, throttles, tiering and vendors' keys are each cluster's own matter.
static const struct followed {
    const char *key;
    bool inherited;         // also copied if the source's topic only inherits it from its brokers
    const char *unreadable; // used if the source hides the key, so that nothing is deleted; NULL: none
} FOLLOWED[] = {
    {"cleanup.policy", true, "delete"},
    {"retention.ms", true, "-1"},
    {"retention.bytes", true, "-1"},
    {"delete.retention.ms", true, NULL},
    {"min.compaction.lag.ms", true, NULL},
    {"max.compaction.lag.ms", true, NULL},
    {"max.message.bytes", true, NULL},
    {"message.timestamp.type", true, NULL},
    {"message.timestamp.before.max.ms", true, NULL},
    {"message.timestamp.after.max.ms", true, NULL},
    {"compression.type", false, NULL},
    {"min.cleanable.dirty.ratio", false, NULL},
    {"segment.bytes", false, NULL},
    {"segment.ms", false, NULL},
};

bool mirror_settings_denied(const struct catalog_topic *t)
{
    int16_t error = t->source_settings.error_code;
    return error == KERR_TOPIC_AUTHORIZATION_FAILED || error == KERR_CLUSTER_AUTHORIZATION_FAILED ||
           error == KERR_POLICY_VIOLATION || error == KERR_UNSUPPORTED_VERSION;
}

// Returns the value that the copy should have, or NULL to leave the setting alone. A source that hides one key is treated like one that
// denies all keys. After a transient error nothing is changed.
static const char *wanted(const struct catalog_topic *t, const struct followed *f, struct arena *a)
{
    const config_entry *v = mirror_find_setting(&t->source_settings, f->key);
    if (!v)
        return !t->source_settings.error_code || mirror_settings_denied(t) ? f->unreadable : NULL;
    if (!f->inherited && !mirror_setting_is_own(v))
        return NULL;
    return must_have(arena_strndup(a, v->value.p, (size_t)v->value.n));
}

uint32_t mirror_settings_wanted(const struct mirror_config *cfg, const struct catalog_topic *t,
                                struct arena *a, struct client_setting **out)
{
    uint32_t n = 0;
    *out = must_array(a, SL_ARRAY_LEN(FOLLOWED) + 1, sizeof(**out));
    if (!t->target)
        (*out)[n++] = (struct client_setting){MIRROR_TOPIC_KEY, cfg->name};
    for (const struct followed *f = FOLLOWED; f < FOLLOWED + SL_ARRAY_LEN(FOLLOWED); f++) {
        const config_entry *now = mirror_find_setting(&t->target_settings, f->key);
        const char *value = wanted(t, f, a);
        if (!value || mirror_list_has(cfg->settings_exclude, f->key) ||
            (f->unreadable && SL_CANARY(MIRROR_OWN_RETENTION)))
            continue;
        if (!now || !mirror_setting_is_own(now) || !kp_str_eq(now->value, kp_str_of(value)))
            (*out)[n++] = (struct client_setting){f->key, value};
    }
    return n;
}

// ---- identity --------------------------------------------------------------------------------------------------------
bool mirror_pin_of(const struct session *s, const struct sl_uuid *id, struct arena *a, struct mirror_pin *out)
{
    return mirror_pin_read(a, mirror_state_get(&s->state, mirror_key(a, "pin", id, NULL)), out);
}

// Kafka before 2.8 has no topic ids. There only the comparison of the last record notices another topic.
const char *mirror_pin_broken(const struct mirror_pin *pin, const struct kp_metadata_response *source,
                              const mirror_topic_metadata *topic, struct arena *a)
{
    char was[SL_UUID_TEXT_LEN + 1], is[SL_UUID_TEXT_LEN + 1];
    if (SL_CANARY(MIRROR_NO_PIN))
        return NULL;
    if (*pin->cluster && source->cluster_id.n > 0 && !kp_str_eq(source->cluster_id, kp_str_of(pin->cluster)))
        return arena_text(
            a,
            "the source is now cluster %.*s, but the copy is of cluster %s: correct bootstrap.servers, "
            "or discard the copy with `sluice mirror restart`",
            source->cluster_id.n, source->cluster_id.p, pin->cluster);
    if (!topic || sl_uuid_is_zero(&pin->topic) || sl_uuid_is_zero(&topic->topic_id) ||
        sl_uuid_eq(&pin->topic, &topic->topic_id))
        return NULL;
    sl_uuid_to_text(&pin->topic, was);
    sl_uuid_to_text(&topic->topic_id, is);
    return arena_text(
        a,
        "the source's topic was deleted and created again (its id was %s, and is %s): keep the copy "
        "with `sluice mirror promote --force`, or discard it with `sluice mirror restart`",
        was, is);
}
