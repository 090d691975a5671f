// `sluice topic restore` copies the committed records from the directories of a deleted topic into a topic. If it creates the
// topic, they keep their offsets (restore_offsets.h), and the groups get theirs again (restore_groups.h).
#include "tools/cli/commands/topic.h"

#include <inttypes.h>

#include "engine/base/must.h"
#include "engine/config/mirror_setting.h"
#include "engine/log/format/groups_dir.h"
#include "tools/cli/commands/copy_target.h"
#include "tools/cli/commands/restore_groups.h"
#include "tools/cli/commands/restore_offsets.h"
#include "tools/cli/deleted_log.h"

#define MIN_LAG "min.compaction.lag.ms"
static const int64_t CENTURY_MS = INT64_C(36525) * 24 * 3600 * 1000;

struct restore {
    struct cli *c;
    const char *topic;
    struct deleted_log *logs; // by partition; `dir` is NULL for one that was not given
    int32_t partitions;
    bool counted;                    // a directory says how many the topic had
    int64_t cleanup;                 // as in removed_file.h
    const struct removed_file *lags; // a note that has the settings of compaction; NULL: none
    struct copy_target target;
    new_topic made;
    struct restore_mirror mirror;
    struct restore_groups groups;
    const char *obstacle; // why the records get new offsets; NULL: they keep theirs
    int32_t partition;    // that is being read
    int64_t position;     // records so far in this pass
};

// ---- the source -----------------------------------------------------------------------------------------------------------
// Of several replicas, that which knew most to be committed.
static bool is_better(const struct deleted_log *a, const struct deleted_log *b)
{
    if (!b->dir || a->noted != b->noted)
        return !b->dir || a->noted;
    if (a->note.high_watermark != b->note.high_watermark)
        return a->note.high_watermark > b->note.high_watermark;
    if (a->intact != b->intact || a->end_known != b->end_known)
        return a->intact != b->intact ? a->intact : a->end_known;
    return a->note.log_end > b->note.log_end;
}

// What another replica has noted holds for the chosen one too.
static void learn_from(struct deleted_log *chosen, const struct deleted_log *other)
{
    if (!other->noted)
        return;
    chosen->end_known |= other->end_known && other->note.log_end == chosen->note.high_watermark;
    chosen->note.log_start = SL_MAX(chosen->note.log_start, other->note.log_start);
    chosen->note.local_start = SL_MAX(chosen->note.local_start, chosen->note.log_start);
}

struct named_topic {
    const char *dir; // the first that has named it; NULL: none has
    struct sl_uuid id;
};

// `id` NULL or zero: the directory does not say. False: reported.
static bool is_same_topic(struct cli *c, struct named_topic *named, const char *dir, const struct sl_uuid *id)
{
    if (!id || sl_uuid_is_zero(id))
        return true;
    if (!named->dir)
        *named = (struct named_topic){dir, *id};
    return sl_uuid_eq(id, &named->id) ||
           !cli_error(c, "%s and %s are of different topics: name the directories of one", named->dir, dir);
}

// Only a leader has noted the replication factor, which is too high in a partition that was being reassigned. Without a note each
// directory of a partition counts as a replica.
static void count_replicas(struct restore *x, const struct deleted_log *all, uint32_t n)
{
    int64_t *copies = must_array(&x->c->arena, (size_t)x->partitions, sizeof(*copies));
    int64_t noted = INT64_MAX, given = 0, min_insync = 0;
    for (const struct deleted_log *l = all; l < all + n; l++) {
        copies[l->partition]++;
        given = SL_MAX(given, copies[l->partition]);
        noted = l->note.replicas ? SL_MIN(noted, l->note.replicas) : noted;
        min_insync = SL_MAX(min_insync, l->note.min_insync);
    }
    int64_t replicas = noted < INT64_MAX ? noted : SL_MAX(given, min_insync);
    x->target.source_replicas = (int16_t)SL_MIN(replicas, (int64_t)INT16_MAX);
    x->target.source_min_insync = (int16_t)SL_MIN(min_insync, (int64_t)x->target.source_replicas);
}

// False: reported.
static bool open_logs(struct restore *x)
{
    struct cli *c = x->c;
    struct deleted_log *all = must_array(&c->arena, c->args->rest_n, sizeof(*all));
    struct named_topic named = {0};
    uint32_t n = 0;
    for (uint32_t i = 1; i < c->args->rest_n; i++) {
        const char *dir = c->args->rest[i];
        if (groups_dir_is(dir)) {
            if (!is_same_topic(c, &named, dir, restore_groups_read(&x->groups, dir)))
                return false;
            continue;
        }
        struct deleted_log *l = &all[n++];
        if (!deleted_log_open(c, dir, l) || !is_same_topic(c, &named, dir, &l->topic_id))
            return false;
        x->partitions = SL_MAX(x->partitions, SL_MAX(l->partition + 1, (int32_t)l->note.partitions));
        x->cleanup = l->note.cleanup ? l->note.cleanup : x->cleanup;
        x->lags = l->note.max_lag_ms ? &l->note : x->lags;
        x->counted |= l->note.partitions > 0;
    }
    if (!n)
        return !cli_error(c, "the directories have only groups' offsets: name those of the partitions too");
    x->logs = must_array(&c->arena, (size_t)x->partitions, sizeof(*x->logs));
    for (uint32_t i = 0; i < n; i++)
        if (is_better(&all[i], &x->logs[all[i].partition]))
            x->logs[all[i].partition] = all[i];
    // After the choice, because the longest log may have diverged from one that knew more to be committed.
    for (int32_t i = 0; i < x->partitions && cli_flag(c, "above-watermark"); i++)
        deleted_log_take_all(c, &x->logs[i]);
    for (uint32_t i = 0; i < n; i++)
        learn_from(&x->logs[all[i].partition], &all[i]);
    count_replicas(x, all, n);
    x->mirror = (struct restore_mirror){c, x->topic, restore_mirror_name(c), x->target.codec};
    x->groups.logs = x->logs;
    x->groups.partitions = x->partitions;
    return true;
}

// ---- the target -----------------------------------------------------------------------------------------------------------
// Adds the setting, unless the brokers' default is the same. Returns how many it has added.
static uint32_t unless_default(struct restore *x, struct client_setting *out, const char *key, int64_t value)
{
    char text[24];
    if (x->target.settings.configs_n > 0 &&
        SL_MIN(copy_settings_limit(&x->target, key), CENTURY_MS) == SL_MIN(value, CENTURY_MS))
        return 0;
    (void)snprintf(text, sizeof(text), "%" PRId64, value);
    *out = (struct client_setting){key, cli_text(x->c, kp_str_of(text))};
    cli_note(x->c, "topic %s gets %s=%s", x->topic, key, text);
    return 1;
}

// The records keep their timestamps, so the brokers' default retention might delete them again. `policy` NULL: the brokers' default.
static new_topic planned(struct restore *x, int16_t replicas, const char *policy)
{
    struct client_setting settings[7] = {
        {"retention.ms", "-1"}, {"retention.bytes", "-1"}, {"cleanup.policy", policy}};
    uint32_t n = policy ? 3 : 2;
    if (!x->obstacle)
        settings[n++] = (struct client_setting){MIRROR_TOPIC_KEY, x->mirror.name};
    if (policy ? strstr(policy, "compact") != NULL : x->target.by_key) {
        n += unless_default(x, &settings[n], MIN_LAG, x->lags ? x->lags->min_lag_ms : CENTURY_MS);
        n += unless_default(x, &settings[n], "max.compaction.lag.ms",
                            x->lags ? x->lags->max_lag_ms : INT64_MAX);
        if (x->lags)
            n += unless_default(x, &settings[n], "delete.retention.ms", x->lags->tombstone_ms);
        else
            cli_warn("the directories do not name the topic's " MIN_LAG
                     ", so compaction is suspended: resume it with `sluice topic alter %s --unset " MIN_LAG
                     "`, or set the old value",
                     x->topic);
    }
    return client_new_topic(x->topic, x->partitions, replicas, settings, n, &x->c->arena);
}

// The deleted topic's; NULL: its directories do not say.
static const char *old_policy(const struct restore *x)
{
    if (!(x->cleanup & REMOVED_KNOWN))
        return NULL;
    if (x->cleanup & REMOVED_COMPACTS)
        return x->cleanup & REMOVED_DELETES ? "compact,delete" : "compact";
    return x->cleanup & REMOVED_DELETES ? "delete" : "";
}

static void find_obstacle(struct restore *x, bool exists, int16_t replicas)
{
    const struct client_setting setting = {MIRROR_TOPIC_KEY, x->mirror.name};
    if (!exists)
        x->obstacle = restore_mirror_obstacle(
            &x->mirror, client_new_topic(x->topic, x->partitions, replicas, &setting, 1, &x->c->arena));
    else
        x->obstacle = "the topic exists (if a client has only created it again, stop that client, and delete "
                      "the topic)";
}

// False: reported.
static bool open_target(struct restore *x, int16_t replicas)
{
    struct cli *c = x->c;
    struct copy_target *t = &x->target;
    struct kp_metadata_response m;
    if (!topic_metadata(c, &x->topic, 1, &m))
        return false;
    int16_t error = (int16_t)(m.topics_n == 1 ? m.topics[0].error_code : KERR_UNKNOWN_SERVER_ERROR);
    if (error && error != KERR_UNKNOWN_TOPIC_OR_PARTITION)
        return !cli_refused(c, "topic", x->topic, error, KP_STR_NULL);
    if (!error && !restore_mirror_check_existing(&x->mirror))
        return false;
    t->partitions = error ? x->partitions : m.topics[0].partitions_n;
    if (t->partitions != x->partitions && x->counted && x->cleanup & REMOVED_COMPACTS)
        cli_warn("with %d partitions instead of %d, producers put a key in another partition than its old "
                 "records, and compaction keeps both. "
                 "To place the records by key, give the topic its old settings, restore into a new topic "
                 "NEW, and run `sluice copy NEW --as %s --skip-existing`",
                 t->partitions, x->partitions, x->topic);
    if (t->partitions < x->partitions)
        return !cli_error(c,
                          "topic %s has %d partitions, and the deleted one had %d: add them with `sluice "
                          "topic alter %s -p %d`",
                          x->topic, t->partitions, x->partitions, x->topic, x->partitions);
    // The other partitions may have any records, so each broker can restore its own.
    bool *wanted = must_array(&c->arena, (size_t)t->partitions, sizeof(*wanted));
    for (int32_t i = 0; i < x->partitions; i++)
        wanted[i] = x->logs[i].dir != NULL;
    find_obstacle(x, !error, replicas);
    // Whether the records allow compaction is known only after the survey: see restore_policy.
    x->made = planned(x, replicas, old_policy(x) ? "delete" : NULL);
    t->client = c->client;
    t->topic = x->topic;
    t->source_partitions = x->partitions;
    t->by_key = x->cleanup & REMOVED_COMPACTS; // a topic that a client has created again lacks the policy
    t->keeps_partitions = true;
    t->deleted_ms = x->lags ? x->lags->deleted_ms : 0;
    t->wanted = wanted;
    t->missing = error ? &x->made : NULL;
    t->advice = "name another topic";
    return copy_target_open(t);
}

// ---- copying --------------------------------------------------------------------------------------------------------------
static bool take(void *arg, unsigned codec, int64_t timestamp, const struct record *r)
{
    struct restore *x = arg;
    return copy_target_take(&x->target,
                            (struct copy_record){x->partition, codec, timestamp, r, x->position++});
}

static bool target_compacts(struct restore *x)
{
    const char *policy = cli_text(x->c, config_list_value(&x->target.settings, "cleanup.policy"));
    return policy && strstr(policy, "compact");
}

static void restore_policy(struct restore *x)
{
    const char *policy = old_policy(x);
    bool compacted = x->cleanup & REMOVED_COMPACTS;
    if (!x->target.missing) {
        if (policy && x->target.settings.configs_n > 0 && compacted != target_compacts(x))
            cli_warn("the deleted topic had cleanup.policy=%s, but topic %s is %scompacted", policy, x->topic,
                     compacted ? "not " : "");
    } else if (!policy) {
        cli_note(x->c,
                 "the directories do not name the topic's cleanup.policy: it gets the brokers' default");
        x->made = planned(x, x->made.replication_factor, NULL);
    } else if (compacted && x->target.survey.keyless) {
        cli_warn("cleanup.policy=%s is not restored, because it would refuse records without a key", policy);
    } else {
        x->made = planned(x, x->made.replication_factor, policy);
        if (compacted)
            cli_note(x->c, "topic %s gets cleanup.policy=%s, as the deleted one had", x->topic, policy);
    }
}

// Whether an existing topic would compact records that the deleted one still kept. False: reported.
static bool check_lag(struct restore *x, bool *ask)
{
    const struct copy_survey *s = &x->target.survey;
    int64_t now = reactor_wall_ms(reactor_current());
    int64_t lag = copy_settings_limit(&x->target, MIN_LAG);
    char text[1024];
    if (x->target.missing || !(x->cleanup & REMOVED_COMPACTS) || !target_compacts(x) || s->oldest < 0)
        return true;
    bool at_once = now - s->oldest >= lag;
    if (!x->lags && at_once)
        cli_warn("topic %s has " MIN_LAG "=%" PRId64
                 ": if the deleted one had more, compaction removes history that it kept",
                 x->topic, lag);
    if (!x->lags || lag >= x->lags->min_lag_ms || now - s->newest >= x->lags->min_lag_ms)
        return true;
    bool above_max = x->lags->min_lag_ms > copy_settings_limit(&x->target, "max.compaction.lag.ms");
    (void)snprintf(text, sizeof(text),
                   "topic %s has " MIN_LAG "=%" PRId64
                   ", so compaction may remove history that the deleted one kept. "
                   "To keep it, first run `sluice topic alter %s " MIN_LAG "=%" PRId64 "%s`",
                   x->topic, lag, x->topic, x->lags->min_lag_ms,
                   above_max ? " max.compaction.lag.ms=9223372036854775807" : "");
    if (at_once && !cli_flag(x->c, "yes"))
        return !cli_error(x->c, "%s; --yes accepts the loss", text);
    cli_warn("%s", text);
    *ask = true;
    return true;
}

// They cannot be put before the local ones afterwards. Returns whether to ask.
static bool warn_of_remote_records(const struct restore *x)
{
    char id[SL_UUID_TEXT_LEN + 1];
    for (const struct deleted_log *l = x->logs; l < x->logs + x->partitions; l++) {
        if (!l->dir || l->note.log_start == l->note.local_start || x->target.existing)
            continue;
        sl_uuid_to_text(&l->topic_id, id);
        cli_warn("older records are only in the remote store. To keep the order, copy them first, from a "
                 "broker that "
                 "`sluice tier restore -c FILE -- %s` makes (docs/TIERED.md)",
                 id);
        return true;
    }
    return false;
}

// Warns of the offsets that are not kept, and then sets `*ask`. False: reported.
static bool check_offsets(struct restore *x, bool *ask)
{
    int32_t absent = 0;
    if (x->obstacle && x->target.survey.records) {
        cli_warn(
            "the offsets cannot be kept: %s. The records get new ones, and no group is set, so consumers "
            "may repeat or skip records until their groups are reset",
            x->obstacle);
        *ask = true;
    }
    if (x->obstacle)
        return true;
    for (int32_t i = 0; i < x->partitions; i++)
        absent += !x->logs[i].dir;
    if (absent)
        cli_warn("%d of the %d partitions have no directory here, and a later run cannot give them their "
                 "offsets and groups: name the directories of all disks and brokers at once",
                 absent, x->partitions);
    *ask |= absent > 0;
    return restore_groups_plan(&x->groups, ask);
}

// False: reported.
static bool prepare(struct restore *x)
{
    for (x->partition = 0; x->partition < x->partitions; x->partition++)
        if (x->logs[x->partition].dir)
            deleted_log_preview(&x->logs[x->partition], take, x);
    x->position = 0;
    restore_policy(x);
    bool ask = warn_of_remote_records(x);
    if (!check_lag(x, &ask) || !check_offsets(x, &ask) || !copy_target_begin(&x->target, ask))
        return false;
    if (x->target.missing)
        cli_note(
            x->c,
            "created topic %s with %d partitions and unlimited retention: set its other configuration again",
            x->topic, x->partitions);
    return true;
}

static void say_absent(const struct restore *x)
{
    for (int32_t i = 0; i < x->partitions; i++) {
        int32_t first = i;
        if (x->logs[i].dir)
            continue;
        while (i + 1 < x->partitions && !x->logs[i + 1].dir)
            i++;
        if (first == i)
            cli_error(
                x->c,
                "partition %d is missing: its directory was not named, and may be on another disk or broker",
                i);
        else
            cli_error(x->c,
                      "partitions %d to %d are missing: their directories were not named, and may be on "
                      "other disks or brokers",
                      first, i);
    }
    if (!x->counted)
        cli_warn("the directories do not say whether the topic had more than %d partitions", x->partitions);
}

// These two leave `partition` behind the last one that is complete.
static void write_with_new_offsets(struct restore *x, struct deleted_counts *counts)
{
    struct cli *c = x->c;
    for (x->partition = 0; x->partition < x->partitions; x->partition++) {
        uint64_t skipped = x->target.skipped;
        if (x->logs[x->partition].dir)
            counts[x->partition] = deleted_log_read(c, &x->logs[x->partition], take, x);
        counts[x->partition].committed -= x->target.skipped - skipped;
        if (!copy_target_flush(&x->target))
            break;
    }
    copy_target_end(&x->target, true);
}

// The groups come first: a consumer that starts meanwhile then waits at its offset, instead of resetting it.
static void write_with_old_offsets(struct restore *x, struct deleted_counts *counts)
{
    bool has_groups = restore_groups_commit(&x->groups);
    for (x->partition = 0; x->partition < x->partitions; x->partition++)
        if (x->logs[x->partition].dir &&
            !restore_mirror_fill(&x->mirror, &x->logs[x->partition], &counts[x->partition]))
            break;
    bool complete = has_groups && x->partition == x->partitions;
    copy_settings_apply_deferred(&x->target, complete);
    if (!has_groups)
        cli_note(x->c, "a restore without the directories *.groups* sets no group");
    if (!complete)
        restore_mirror_say_unfinished(&x->mirror);
    else if (!restore_mirror_promote(&x->mirror, x->partitions))
        cli_error(x->c,
                  "the records are written, but topic %s may still refuse producers: run `sluice topic alter "
                  "%s " MIRROR_TOPIC_KEY "=" MIRROR_PROMOTE "%s`",
                  x->topic, x->topic, x->mirror.name);
}

static void copy_all(struct restore *x)
{
    struct cli *c = x->c;
    struct deleted_counts *counts = must_array(&c->arena, (size_t)x->partitions, sizeof(*counts));
    if (x->obstacle)
        write_with_new_offsets(x, counts);
    else
        write_with_old_offsets(x, counts);
    out_begin(&c->out, "topic #partition #records #aborted #open");
    for (int32_t i = 0; i < x->partition; i++) {
        if (!x->logs[i].dir)
            continue;
        out_text(&c->out, x->topic);
        out_int(&c->out, i);
        out_int(&c->out, (int64_t)counts[i].committed);
        out_int(&c->out, (int64_t)counts[i].aborted);
        out_int(&c->out, (int64_t)counts[i].open);
    }
    out_end(&c->out);
    say_absent(x);
}

int topic_restore(struct cli *c)
{
    struct restore x = {.c = c, .topic = c->args->rest[0], .target.c = c};
    int64_t replicas = -1;
    x.groups = (struct restore_groups){.c = c, .topic = x.topic};
    if (!cli_number(c, "replicas", 1, INT16_MAX, -1, &replicas) || !copy_target_options(&x.target))
        return CLI_WRONG;
    bool ready = open_logs(&x) && open_target(&x, (int16_t)replicas) && prepare(&x);
    if (ready)
        copy_all(&x);
    copy_target_close(&x.target);
    return ready ? cli_status(c) : CLI_FAILED;
}
