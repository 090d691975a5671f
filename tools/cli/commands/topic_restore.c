// `sluice topic restore` copies the committed records from the directories of a deleted topic into a topic.
#include "tools/cli/commands/topic.h"

#include "engine/base/must.h"
#include "tools/cli/commands/copy_target.h"
#include "tools/cli/deleted_log.h"

struct restore {
    struct cli *c;
    const char *topic;
    struct deleted_log *logs; // by partition; `dir` is NULL for one that was not given
    int32_t partitions;
    bool counted;    // a directory says how many the topic had
    int64_t cleanup; // as in removed_file.h
    struct copy_target target;
    new_topic made;
    int32_t partition; // that is being read
};

// ---- the source -----------------------------------------------------------------------------------------------------------
// Of several replicas, that which knew most to be committed.
static bool is_better(const struct deleted_log *a, const struct deleted_log *b)
{
    if (!b->dir || a->noted != b->noted)
        return !b->dir || a->noted;
    if (a->note.high_watermark != b->note.high_watermark)
        return a->note.high_watermark > b->note.high_watermark;
    return a->intact != b->intact ? a->intact : a->end_known && !b->end_known;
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

// False: reported.
static bool open_logs(struct restore *x)
{
    struct cli *c = x->c;
    uint32_t n = c->args->rest_n - 1;
    struct deleted_log *all = must_array(&c->arena, n, sizeof(*all));
    const struct deleted_log *named = NULL;
    for (uint32_t i = 0; i < n; i++) {
        struct deleted_log *l = &all[i];
        if (!deleted_log_open(c, c->args->rest[i + 1], l))
            return false;
        if (named && !sl_uuid_is_zero(&l->topic_id) && !sl_uuid_eq(&l->topic_id, &named->topic_id)) {
            cli_error(c, "%s and %s are of different topics: name the directories of one", named->dir,
                      l->dir);
            return false;
        }
        named = sl_uuid_is_zero(&l->topic_id) ? named : l;
        x->partitions = SL_MAX(x->partitions, SL_MAX(l->partition + 1, (int32_t)l->note.partitions));
        x->cleanup = l->note.cleanup ? l->note.cleanup : x->cleanup;
        x->counted |= l->note.partitions > 0;
    }
    x->logs = must_array(&c->arena, (size_t)x->partitions, sizeof(*x->logs));
    for (uint32_t i = 0; i < n; i++)
        if (is_better(&all[i], &x->logs[all[i].partition]))
            x->logs[all[i].partition] = all[i];
    for (uint32_t i = 0; i < n; i++)
        learn_from(&x->logs[all[i].partition], &all[i]);
    return true;
}

// ---- the target -----------------------------------------------------------------------------------------------------------
// The records keep their timestamps, so the brokers' default retention might delete them again. `policy` NULL: the brokers' default.
static new_topic planned(struct restore *x, int16_t replicas, const char *policy)
{
    const struct client_setting settings[] = {
        {"retention.ms", "-1"}, {"retention.bytes", "-1"}, {"cleanup.policy", policy}};
    return client_new_topic(x->topic, x->partitions, replicas, settings, SL_ARRAY_LEN(settings) - !policy,
                            &x->c->arena);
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
    if (!error && m.topics[0].partitions_n < x->partitions)
        return !cli_error(c,
                          "topic %s has %d partitions, and the deleted one had %d: add them with `sluice "
                          "topic alter %s -p %d`",
                          x->topic, m.topics[0].partitions_n, x->partitions, x->topic, x->partitions);
    // The other partitions may have any records, so each broker can restore its own.
    bool *wanted = must_array(&c->arena, (size_t)x->partitions, sizeof(*wanted));
    for (int32_t i = 0; i < x->partitions; i++)
        wanted[i] = x->logs[i].dir != NULL;
    // Whether the records allow compaction is known only after the survey: see restore_policy.
    x->made = planned(x, replicas, old_policy(x) ? "delete" : NULL);
    t->client = c->client;
    t->topic = x->topic;
    t->partitions = t->source_partitions = x->partitions;
    t->keeps_partitions = true;
    t->wanted = wanted;
    t->missing = error ? &x->made : NULL;
    t->advice = "name another topic";
    return copy_target_open(t);
}

// ---- copying --------------------------------------------------------------------------------------------------------------
static bool take(void *arg, unsigned codec, int64_t timestamp, const struct record *r)
{
    struct restore *x = arg;
    return copy_target_take(&x->target, (struct copy_record){x->partition, codec, timestamp, r});
}

static void restore_policy(struct restore *x)
{
    const char *policy = old_policy(x);
    bool compacted = x->cleanup & REMOVED_COMPACTS;
    if (!x->target.missing) {
        if (policy && x->target.settings.configs_n > 0 && compacted != x->target.compacts)
            cli_warn("the deleted topic had cleanup.policy=%s, but topic %s is %scompacted", policy, x->topic,
                     compacted ? "not " : "");
    } else if (!policy) {
        cli_note(x->c,
                 "the directories do not name the topic's cleanup.policy: it gets the brokers' default");
    } else if (compacted && x->target.survey.keyless) {
        cli_warn("cleanup.policy=%s is not restored, because it would refuse records without a key", policy);
    } else {
        x->made = planned(x, x->made.replication_factor, policy);
        if (compacted)
            cli_note(x->c, "topic %s gets cleanup.policy=%s, as the deleted one had", x->topic, policy);
    }
}

// False: reported.
static bool prepare(struct restore *x)
{
    for (x->partition = 0; x->partition < x->partitions; x->partition++)
        if (x->logs[x->partition].dir)
            deleted_log_preview(&x->logs[x->partition], take, x);
    restore_policy(x);
    if (!copy_target_begin(&x->target))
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

static void copy_all(struct restore *x)
{
    struct cli *c = x->c;
    struct deleted_counts *counts = must_array(&c->arena, (size_t)x->partitions, sizeof(*counts));
    for (x->partition = 0; x->partition < x->partitions; x->partition++) {
        uint64_t skipped = x->target.skipped;
        if (x->logs[x->partition].dir)
            counts[x->partition] = deleted_log_read(c, &x->logs[x->partition], take, x);
        counts[x->partition].committed -= x->target.skipped - skipped;
        if (!copy_target_flush(&x->target))
            break;
    }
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
    copy_target_end(&x->target, true);
    say_absent(x);
}

int topic_restore(struct cli *c)
{
    struct restore x = {.c = c, .topic = c->args->rest[0], .target.c = c};
    int64_t replicas = -1;
    if (!cli_number(c, "replicas", 1, INT16_MAX, -1, &replicas) || !copy_target_options(&x.target))
        return CLI_WRONG;
    bool ready = open_logs(&x) && open_target(&x, (int16_t)replicas) && prepare(&x);
    if (ready)
        copy_all(&x);
    copy_target_close(&x.target);
    return ready ? cli_status(c) : CLI_FAILED;
}
