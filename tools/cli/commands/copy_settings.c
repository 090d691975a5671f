// This file finds the settings by which the target of a copy would refuse, change or delete the records. See copy_target.h.
#include "tools/cli/commands/copy_target.h"

#include <inttypes.h>

#include "engine/base/must.h"
#include "tools/access/retention.h"
#include "tools/cli/vetting.h"

#define TIMESTAMP_TYPE "message.timestamp.type"
#define BEFORE_MAX     "message.timestamp.before.max.ms"
#define AFTER_MAX      "message.timestamp.after.max.ms"
#define DIFFERENCE_MAX "message.timestamp.difference.max.ms"
// A time limit while it is lifted. Nobody is advised to set this value, so it tells a later attempt what to set back.
#define LIFTED "9223372036854775001"

// ---- reading --------------------------------------------------------------------------------------------------------------
// INT64_MAX: there is no limit, or it is not known.
static int64_t limit_of(struct cli *c, const config_list *settings, const char *key)
{
    struct kp_str value = config_list_value(settings, key);
    int64_t n = value.n > 0 ? strtoll(cli_text(c, value), NULL, 10) : -1;
    return n < 0 ? INT64_MAX : n;
}

int64_t copy_settings_limit(const struct copy_target *t, const char *key)
{
    return limit_of(t->c, &t->settings, key);
}

static bool has_word(const config_list *settings, const char *key, const char *word)
{
    struct kp_str value = config_list_value(settings, key);
    return value.n > 0 && memmem(value.p, (size_t)value.n, word, strlen(word));
}

// A dry run of the creation reports the settings that the topic would have.
static bool read_planned(struct copy_target *t)
{
    created_topic r;
    if (client_create_topic(t->client, *t->missing, CLIENT_CREATE_TIMEOUT_MS, true, &r, &t->c->arena))
        return !cli_error(t->c, "%s", client_error(t->client));
    if (r.error_code)
        return !cli_refused(t->c, "topic", t->topic, r.error_code, r.error_message);
    t->settings.configs_n = SL_MAX(r.configs_n, 0);
    t->settings.configs = must_array(&t->c->arena, (size_t)t->settings.configs_n, sizeof(config_entry));
    for (int32_t i = 0; i < r.configs_n; i++)
        t->settings.configs[i] = (config_entry){.name = r.configs[i].name,
                                                .value = r.configs[i].value,
                                                .config_source = r.configs[i].config_source};
    return true;
}

// The topic gets the value that it would have been created with: the source's, unless both inherit the same.
static void defer_again(struct copy_target *t, const char *key)
{
    const config_entry *own = config_list_find(&t->settings, key);
    const config_entry *source = t->source ? config_list_find(t->source, key) : NULL;
    if (!own || own->config_source != SOURCE_TOPIC)
        return;
    bool sets = source && (source->config_source == SOURCE_TOPIC ||
                           (own->synonyms_n > 1 && !kp_str_eq(own->synonyms[1].value, source->value)));
    t->deferred[t->deferred_n++] = (struct client_setting){key, sets ? cli_text(t->c, source->value) : NULL};
}

static void find_lifted(struct copy_target *t)
{
    static const char *const LIMITS[] = {BEFORE_MAX, AFTER_MAX, DIFFERENCE_MAX};
    for (size_t i = 0; i < SL_ARRAY_LEN(LIMITS); i++)
        if (kp_str_eq(config_list_value(&t->settings, LIMITS[i]), KP_STR_LIT(LIFTED)))
            defer_again(t, LIMITS[i]);
    if (!t->deferred_n)
        return;
    if (has_word(&t->settings, TIMESTAMP_TYPE, "CreateTime"))
        defer_again(t, TIMESTAMP_TYPE);
    cli_note(t->c,
             "an earlier attempt has lifted timestamp settings of topic %s: they are set back at the end",
             t->topic);
}

bool copy_settings_is_deferred(const struct copy_target *t, struct kp_str key)
{
    for (uint32_t i = 0; i < t->deferred_n; i++)
        if (kp_str_eq(kp_str_of(t->deferred[i].key), key))
            return true;
    return false;
}

bool copy_settings_read(struct copy_target *t)
{
    const struct config_query q = {.type = RESOURCE_TOPIC, .name = t->topic, .synonyms = true};
    if (t->missing && !read_planned(t))
        return false;
    if (!t->missing && client_describe_configs(t->client, q, &t->settings, &t->c->arena))
        return !cli_error(t->c, "%s", client_error(t->client));
    if (t->settings.configs_n <= 0)
        cli_warn(
            "the retention and limits of topic %s are not checked: reading them needs DescribeConfigs on it",
            t->topic);
    struct kp_str codec = config_list_value(&t->settings, "compression.type");
    t->stored_codec = codec.n > 0 ? batch_codec_from_name(codec.p, (size_t)codec.n) : -1;
    if (kp_str_eq(codec, KP_STR_LIT("uncompressed")))
        t->stored_codec = BATCH_CODEC_NONE;
    t->batch_max = SL_MIN(limit_of(t->c, &t->settings, "max.message.bytes"),
                          limit_of(t->c, &t->settings, "segment.bytes"));
    t->compacts = t->settings.configs_n <= 0 || has_word(&t->settings, "cleanup.policy", "compact");
    if (!t->missing)
        find_lifted(t);
    return true;
}

// ---- a new topic ----------------------------------------------------------------------------------------------------------
// `temporary`: the planned value returns once the records are written.
static void create_with(struct copy_target *t, const char *key, const char *value, bool temporary)
{
    new_topic *made = t->missing;
    new_topic_config *configs = must_array(&t->c->arena, (size_t)made->configs_n + 1, sizeof(*configs));
    struct client_setting planned = {key, NULL};
    int32_t n = 0;
    if (copy_settings_is_deferred(t, kp_str_of(key)))
        return;
    for (int32_t i = 0; i < made->configs_n; i++) {
        if (kp_str_eq(made->configs[i].name, kp_str_of(key)))
            planned.value = cli_text(t->c, made->configs[i].value);
        else
            configs[n++] = made->configs[i];
    }
    configs[n++] = (new_topic_config){kp_str_of(key), kp_str_of(cli_text(t->c, kp_str_of(value)))};
    made->configs = configs;
    made->configs_n = n;
    SL_ASSERT(t->deferred_n < COPY_SETTINGS_MAX);
    if (temporary)
        t->deferred[t->deferred_n++] = planned;
    cli_note(t->c, "topic %s gets %s=%s %s", t->topic, key, value,
             temporary ? "until its records are written" : "for its largest record");
}

void copy_settings_apply_deferred(struct copy_target *t, bool complete)
{
    const struct config_change change = {
        {.route = CLIENT_CONTROLLER}, RESOURCE_TOPIC, t->topic, t->deferred, t->deferred_n};
    alter_result r;
    if (!t->deferred_n ||
        (complete && !client_alter_configs(t->client, change, &r, &t->c->arena) && !r.error_code))
        return;
    for (const struct client_setting *s = t->deferred; s < t->deferred + t->deferred_n; s++)
        cli_warn("%s was not set back: a run that completes does that, or `sluice topic alter %s %s%s%s%s`",
                 s->key, t->topic, s->value ? s->key : "--unset", s->value ? "=" : " ",
                 s->value ? s->value : s->key, t->where);
}

// ---- checks ---------------------------------------------------------------------------------------------------------------
// For a limit beyond which the broker refuses a record.
static void check_limit(struct copy_target *t, const char *key, int64_t needed, bool of_time,
                        const char *unit)
{
    int64_t limit = limit_of(t->c, &t->settings, key);
    char cure[24];
    if (needed <= limit)
        return;
    // Records age meanwhile. INT64_MAX itself would mean that message.timestamp.difference.max.ms applies.
    (void)snprintf(cure, sizeof(cure), "%" PRId64, of_time ? INT64_MAX - 1 : needed);
    if (t->missing)
        create_with(t, key, of_time ? LIFTED : cure, of_time);
    else
        cli_error(t->c,
                  "topic %s has %s=%" PRId64 ", and would refuse a record that is %" PRId64
                  " %s: first run `sluice topic alter %s %s=%s%s`",
                  t->topic, key, limit, needed, unit, t->topic, key, cure, t->where);
}

// Kafka 3's key for both directions applies where `key` sets no limit.
static void check_time_limit(struct copy_target *t, const char *key, int64_t needed, const char *unit)
{
    const config_entry *own = config_list_find(&t->settings, key);
    bool unset =
        !own || own->config_source == SOURCE_DEFAULT || limit_of(t->c, &t->settings, key) == INT64_MAX;
    check_limit(t, unset && config_list_value(&t->settings, DIFFERENCE_MAX).n > 0 ? DIFFERENCE_MAX : key,
                needed, true, unit);
}

// Returns whether to ask. `restamped`: the records lose their timestamps.
static bool check_retention(struct copy_target *t, bool restamped)
{
    const struct copy_survey *s = &t->survey;
    struct vet v = {.arena = &t->c->arena};
    struct arrival a = {.topic = t->topic,
                        .settings = &t->settings,
                        .exists = !t->missing,
                        .where = t->where,
                        .source = t->source,
                        .now = reactor_wall_ms(reactor_current()),
                        .oldest = restamped ? -1 : s->oldest,
                        .newest = s->newest,
                        .accepted = cli_flag(t->c, "yes")};
    for (int32_t i = 0; i < t->partitions; i++) {
        a.least_bytes = SL_MAX(a.least_bytes, s->sizes[i].least);
        a.most_bytes = SL_MAX(a.most_bytes, s->sizes[i].most);
    }
    vet_arrival(&v, &a);
    vetting_print(t->c, &v);
    return v.worst >= VET_LOSS;
}

// Returns whether the records lose their timestamps.
static bool check_timestamps(struct copy_target *t)
{
    const struct copy_survey *s = &t->survey;
    int64_t now = reactor_wall_ms(reactor_current());
    bool replaces = has_word(&t->settings, TIMESTAMP_TYPE, "LogAppendTime");
    if (s->oldest < 0)
        return false;
    if (replaces && !t->missing) {
        cli_warn("topic %s has " TIMESTAMP_TYPE "=LogAppendTime, so every record loses its timestamp. To "
                 "keep them, first run `sluice topic alter %s " TIMESTAMP_TYPE
                 "=CreateTime%s`, and set it back afterwards",
                 t->topic, t->topic, t->where);
        return true;
    }
    if (replaces)
        create_with(t, TIMESTAMP_TYPE, "CreateTime", true);
    check_time_limit(t, BEFORE_MAX, now - s->oldest, "ms old");
    check_time_limit(t, AFTER_MAX, s->newest - now, "ms ahead");
    // CreateTime alone could be the operator's choice, so a lifted limit goes with it.
    if (replaces && t->deferred_n == 1)
        create_with(t, config_list_find(&t->settings, AFTER_MAX) ? AFTER_MAX : DIFFERENCE_MAX, LIFTED, true);
    return false;
}

static void check_sizes(struct copy_target *t)
{
    const struct copy_survey *s = &t->survey;
    check_limit(t, "max.message.bytes", s->largest_batch, false, "bytes long");
    check_limit(t, "segment.bytes", s->largest_batch, false, "bytes long");
    check_limit(t, "max.decompressed.message.bytes", s->largest_compressed, false, "bytes long");
}

bool copy_settings_check(struct copy_target *t, bool ask)
{
    uint32_t failures = t->c->failures;
    bool restamped = check_timestamps(t);
    check_sizes(t);
    ask |= check_retention(t, restamped) || restamped;
    if (!t->compacts && t->source && has_word(t->source, "cleanup.policy", "compact") &&
        t->existing > t->skipped && t->survey.records)
        cli_warn("topic %s is not compacted, so keys are not compared: the source's values follow its own, "
                 "even if they are older",
                 t->topic);
    if (t->survey.keyless && has_word(&t->settings, "cleanup.policy", "compact"))
        cli_error(t->c,
                  "with cleanup.policy=compact, topic %s would refuse %" PRIu64
                  " records without a key: copy into a topic with cleanup.policy=delete",
                  t->topic, t->survey.keyless);
    if (t->c->failures > failures)
        return !cli_error(t->c, "nothing was written");
    return !ask || cli_sure(t->c, "the records will be copied anyway");
}
