// `sluice topic restore` copies the committed records from the directories of a deleted topic into a topic.
#include "tools/cli/commands/topic.h"

#include <stdlib.h>

#include "engine/base/must.h"
#include "engine/client/writer.h"
#include "tools/cli/deleted_log.h"
#include "tools/cli/progress.h"

struct restore {
    struct cli *c;
    const char *topic;
    struct deleted_log *logs; // by partition; `dir` is NULL for one that was not given
    int32_t partitions;
    bool counted; // a directory says how many the topic had
    struct writer w;
    int32_t partition; // that is being copied
    int rc;            // of the writer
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
// The records keep their timestamps, so the brokers' default retention might delete them again. False: reported.
static bool create(struct restore *x, int16_t replicas)
{
    static const struct client_setting unlimited[] = {{"retention.ms", "-1"}, {"retention.bytes", "-1"}};
    struct cli *c = x->c;
    new_topic t =
        client_new_topic(x->topic, x->partitions, replicas, unlimited, SL_ARRAY_LEN(unlimited), &c->arena);
    created_topic r;
    if (!cli_connect(c) || !topic_responded(c, client_create_topic(c->client, t, CLIENT_CREATE_TIMEOUT_MS,
                                                                   false, &r, &c->arena)))
        return false;
    if (r.error_code)
        return !cli_refused(c, "topic", x->topic, r.error_code, r.error_message);
    cli_note(x->c, "created topic %s with %d partitions and unlimited retention: set its configuration again",
             x->topic, x->partitions);
    uint64_t deadline = client_deadline(x->c->client);
    for (uint32_t tries = 0; !client_learn_topics(x->c->client, &x->topic, 1); tries++) {
        const struct client_topic *known = client_topic(x->c->client, x->topic);
        if ((known && !known->error) || !client_pause(x->c->client, tries, deadline))
            break;
    }
    return true;
}

// Only the partitions that are copied to have to be empty, so each broker can restore its own. False: reported.
static bool check_existing(struct restore *x, const struct kp_metadata_response *m)
{
    struct cli *c = x->c;
    uint32_t n = 0;
    struct client_part *begin = topic_parts(c, m, &n);
    struct client_part *end = topic_parts(c, m, &n);
    if (n < (uint32_t)x->partitions)
        return !cli_error(c,
                          "topic %s has %u partitions, and the deleted one had %d: add them with `sluice "
                          "topic alter %s -p %d`",
                          x->topic, n, x->partitions, x->topic, x->partitions);
    if (cli_flag(c, "append"))
        return true;
    int rc = topic_ends(c->client, begin, end, n);
    if (rc)
        cli_lost(c, rc);
    if (rc || !topic_known(c, begin, n) || !topic_known(c, end, n))
        return false;
    for (int32_t i = 0; i < x->partitions; i++)
        if (x->logs[i].dir && end[i].offset > begin[i].offset)
            return !cli_error(c,
                              "%s-%d already has records: use --append to add to them, or name another topic",
                              x->topic, i);
    return true;
}

// False: reported.
static bool open_target(struct restore *x, int16_t replicas)
{
    struct kp_metadata_response m;
    if (!topic_metadata(x->c, &x->topic, 1, &m))
        return false;
    int16_t error = (int16_t)(m.topics_n == 1 ? m.topics[0].error_code : KERR_UNKNOWN_SERVER_ERROR);
    if (error && error != KERR_UNKNOWN_TOPIC_OR_PARTITION)
        return !cli_refused(x->c, "topic", x->topic, error, KP_STR_NULL);
    if (error ? !create(x, replicas) : !check_existing(x, &m))
        return false;
    return !writer_open(&x->w, x->c->client, x->topic, BATCH_CODEC_ZSTD, -1) ||
           !cli_error(x->c, "%s", client_error(x->c->client));
}

// ---- copying --------------------------------------------------------------------------------------------------------------
static bool take(void *arg, int64_t timestamp, const struct record *r)
{
    struct restore *x = arg;
    struct record_header *headers = must_calloc((size_t)r->header_count + 1, sizeof(*headers));
    const uint8_t *at = r->headers;
    size_t n = 0;
    while (record_header_next(r, &at, &headers[n]))
        n++;
    x->rc = writer_add(&x->w, x->partition, timestamp, r->key, r->value, headers, n);
    free(headers);
    progress_show(x->c, x->w.records, 0);
    return !x->rc;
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
    for (; x->partition < x->partitions; x->partition++) {
        if (x->logs[x->partition].dir)
            counts[x->partition] = deleted_log_read(c, &x->logs[x->partition], take, x);
        x->rc = x->rc ? x->rc : writer_flush(&x->w);
        if (x->rc)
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
    if (x->rc)
        cli_error(c, "%s; partition %d may be copied in part, and the later ones are not copied",
                  client_error(c->client), x->partition);
    say_absent(x);
}

int topic_restore(struct cli *c)
{
    struct restore x = {.c = c, .topic = c->args->rest[0]};
    int64_t replicas = -1;
    if (!cli_number(c, "replicas", 1, INT16_MAX, -1, &replicas))
        return CLI_WRONG;
    if (open_logs(&x) && open_target(&x, (int16_t)replicas))
        copy_all(&x);
    writer_close(&x.w);
    return cli_status(c);
}
