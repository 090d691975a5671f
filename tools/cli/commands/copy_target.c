// See copy_target.h. An attempt leaves only its records and lifted settings, so the next one finds its place by reading them.
#include "tools/cli/commands/copy_target.h"

#include <inttypes.h>

#include "engine/base/machine.h"
#include "engine/base/must.h"
#include "engine/client/reader.h"
#include "tools/cli/progress.h"

enum { PAIRS_MAX = 1 << 24 };
// Each change of the codec costs a round trip.
enum { CODEC_CHANGES_FREE = 1000, BYTES_PER_CODEC_CHANGE = 64 << 10 };

bool copy_target_options(struct copy_target *t)
{
    const char *name = cli_option(t->c, "compress");
    t->codec = name ? batch_codec_from_name(name, strlen(name)) : -1;
    return !name || t->codec >= 0 ||
           !cli_wrong(t->c, "--compress %s: must be none, gzip, snappy, lz4 or zstd", name);
}

// ---- records that the topic has -------------------------------------------------------------------------------------------
static bool appends_all(const struct copy_target *t)
{
    return cli_flag(t->c, "append") && !cli_flag(t->c, "skip-existing");
}

struct reading {
    struct copy_target *t;
    uint64_t most; // records
    bool among_others;
};

static bool remember(void *arg, const struct reader_record *r)
{
    const struct reading *x = arg;
    struct copy_target *t = x->t;
    int64_t timestamp = r->appended ? BATCH_NO_TIMESTAMP : r->timestamp;
    progress_show(t->c, ++t->existing, 0);
    // Among other producers' records, equal contents alone do not show that one is a copy.
    if (timestamp == BATCH_NO_TIMESTAMP && x->among_others) {
        t->uncompared = "they lack their producers' timestamps";
        return true;
    }
    t->untimed |= r->appended;
    if (t->present.n < x->most &&
        record_set_add(&t->present, t->keeps_partitions ? r->part->partition : -1, timestamp, &r->r))
        return true;
    t->uncompared = "they are too many for this machine's memory";
    return false;
}

// A quarter of the memory, because sorting takes as much again.
static uint64_t most_remembered(void)
{
    struct machine m;
    machine_read(&m, "");
    return m.memory ? m.memory / 4 / sizeof(struct record_hash) : UINT64_MAX;
}

static bool read_existing(struct copy_target *t)
{
    struct cli *c = t->c;
    uint32_t n = 0, all = (uint32_t)t->partitions;
    struct client_part *begin = must_array(&c->arena, all, 3 * sizeof(*begin)), *end = begin + all,
                       *stable = end + all;
    for (int32_t i = 0; i < t->partitions; i++) {
        begin[n] = end[n] = stable[n] =
            (struct client_part){.topic = t->topic, .partition = i, .time = CLIENT_LATEST};
        n += !t->wanted || t->wanted[i];
    }
    if (topic_ends(t->client, begin, end, n) || client_list_offsets(t->client, stable, n, true))
        return !cli_error(c, "%s", client_error(t->client));
    if (!topic_known(c, begin, n) || !topic_known(c, end, n) || !topic_known(c, stable, n))
        return false;
    struct reading x = {t, most_remembered(), cli_flag(c, "skip-existing")};
    struct reader r = {.client = t->client, .parts_n = n, .committed = true, .take = remember, .arg = &x};
    r.parts = must_array(&c->arena, n, sizeof(*r.parts));
    for (uint32_t i = 0; i < n; i++) {
        r.parts[i] = (struct reader_part){.topic = t->topic,
                                          .partition = begin[i].partition,
                                          .at = begin[i].offset,
                                          .until = stable[i].offset};
        if (stable[i].offset < end[i].offset)
            t->uncompared = "a transaction is open";
    }
    if (reader_run(&r))
        t->uncompared = cli_text(c, kp_str_of(client_error(t->client)));
    progress_end();
    return true;
}

// `to`: the partition in the target; -1: any, so that the record has no order to keep.
static bool is_present(struct copy_target *t, struct copy_record r, int32_t to)
{
    int32_t partition = t->keeps_partitions ? to : -1;
    size_t at = (size_t)to + (t->keeps_partitions ? 0 : (size_t)r.partition * (size_t)t->partitions);
    struct copy_pair unordered = {0}, *pair = to < 0 ? &unordered : &t->begun[at % t->begun_n];
    // In a compacted topic an older value, stored last, would replace the newer one. So the order counts there.
    uint32_t after = t->compacts ? pair->place : 0;
    uint32_t place = record_set_take(&t->present, after, partition, r.timestamp, r.r);
    if (!place && t->untimed)
        place = record_set_take(&t->present, after, partition, BATCH_NO_TIMESTAMP, r.r);
    t->reorders |= place && pair->missed;
    pair->missed |= !place;
    pair->place = place;
    return place && !(t->compacts && pair->missed);
}

static bool check_existing(struct copy_target *t)
{
    if (t->uncompared)
        cli_warn("not all records of topic %s can be compared with the source (%s): --skip-existing may "
                 "store some twice",
                 t->topic, t->uncompared);
    if (cli_flag(t->c, "skip-existing") || (!t->uncompared && !t->reorders && t->skipped == t->existing))
        return true;
    return !cli_error(
        t->c,
        "topic %s already has records%s: use --skip-existing to add only the missing ones, as when a "
        "copy of a live topic is repeated; --append to add all of the source's, which repeats those that it "
        "has; or %s",
        t->topic, t->uncompared ? "" : " other than the source's first ones", t->advice);
}

bool copy_target_open(struct copy_target *t)
{
    SL_ASSERT(t->partitions > 0 && (!t->keeps_partitions || t->partitions >= t->source_partitions));
    t->survey.oldest = t->survey.newest = -1;
    t->survey.sizes = must_array(&t->c->arena, (size_t)t->partitions, sizeof(*t->survey.sizes));
    t->begun_n = SL_MIN((size_t)t->partitions * (t->keeps_partitions ? 1 : (size_t)t->source_partitions),
                        (size_t)PAIRS_MAX);
    t->begun = must_array(&t->c->arena, t->begun_n, sizeof(*t->begun));
    return copy_settings_read(t) && (t->missing || appends_all(t) || read_existing(t));
}

// ---- the survey -----------------------------------------------------------------------------------------------------------
static struct record_header *headers_of(const struct record *r)
{
    struct record_header *headers = must_calloc((size_t)r->header_count + 1, sizeof(*headers));
    const uint8_t *at = r->headers;
    for (size_t n = 0; record_header_next(r, &at, &headers[n]);)
        n++;
    return headers;
}

static bool surely_fits(const struct copy_target *t, const struct record *r, unsigned codec)
{
    return BATCH_HEADER_SIZE + (int64_t)(codec ? compress_bound(codec, r->size) : r->size) <= t->batch_max;
}

// The writer splits a batch that is too large, down to one record.
static void measure_alone(struct copy_target *t, const struct record *r, unsigned codec)
{
    if (surely_fits(t, r, codec))
        return;
    struct record_header *headers = headers_of(r);
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    const uint8_t *batch = NULL;
    size_t size = 0;
    o.codec = (uint8_t)codec;
    batch_builder_reset(&t->trial);
    if (batch_builder_append(&t->trial, 0, r->key, r->value, headers, (size_t)r->header_count) ||
        batch_builder_finish(&t->trial, &o, &t->w.pack, &batch, &size))
        size = BATCH_HEADER_SIZE + r->size;
    free(headers);
    t->survey.largest_batch = SL_MAX(t->survey.largest_batch, (int64_t)size);
}

static void survey(struct copy_target *t, struct copy_record r, int32_t to)
{
    struct copy_survey *s = &t->survey;
    struct copy_size *size = &s->sizes[to < 0 ? s->records % (uint64_t)t->partitions : (uint64_t)to];
    unsigned stored = t->stored_codec < 0 ? r.codec : (unsigned)t->stored_codec;
    s->records++;
    s->bytes += r.r->size;
    s->keyless += r.r->key.len < 0;
    s->codec_changes += r.codec != t->w.codec;
    t->w.codec = r.codec;
    if (r.timestamp >= 0 && (s->oldest < 0 || r.timestamp < s->oldest))
        s->oldest = r.timestamp;
    s->newest = SL_MAX(s->newest, r.timestamp);
    size->least += stored ? 0 : r.r->size;
    size->most += r.r->size;
    if (r.codec)
        s->largest_compressed = SL_MAX(s->largest_compressed, (int64_t)r.r->size);
    measure_alone(t, r.r, r.codec);
    if (stored != r.codec)
        measure_alone(t, r.r, stored);
}

// ---- writing --------------------------------------------------------------------------------------------------------------
static bool codecs_alternate(const struct copy_survey *s)
{
    return s->codec_changes > CODEC_CHANGES_FREE + s->bytes / BYTES_PER_CODEC_CHANGE;
}

static bool create(struct copy_target *t)
{
    created_topic r;
    if (client_create_topic(t->client, *t->missing, CLIENT_CREATE_TIMEOUT_MS, false, &r, &t->c->arena))
        return !cli_error(t->c, "%s", client_error(t->client));
    if (r.error_code)
        return !cli_refused(t->c, "topic", t->topic, r.error_code, r.error_message);
    uint64_t deadline = client_deadline(t->client);
    for (uint32_t tries = 0; !client_learn_topics(t->client, &t->topic, 1); tries++) {
        const struct client_topic *known = client_topic(t->client, t->topic);
        if (known && !known->error && known->parts_n)
            return true;
        if (!client_pause(t->client, tries, deadline))
            break;
    }
    return !cli_error(t->c, "topic %s was created, but has no leader yet", t->topic);
}

bool copy_target_begin(struct copy_target *t)
{
    progress_end();
    if (!check_existing(t) || !copy_settings_check(t) || (t->missing && !create(t)))
        return false;
    if (t->skipped)
        cli_note(t->c, "skipping %" PRIu64 " records that topic %s already has", t->skipped, t->topic);
    if (codecs_alternate(&t->survey))
        cli_note(t->c, "the source's compression changes too often to be kept: writing without any; "
                       "--compress chooses one");
    record_set_refill(&t->present);
    memset(t->begun, 0, t->begun_n * sizeof(*t->begun));
    t->skipped = 0;
    t->writing = true;
    writer_close(&t->w); // the survey has used its compressor
    return !writer_open(&t->w, t->client, t->topic, BATCH_CODEC_NONE, -1) ||
           !cli_error(t->c, "%s", client_error(t->client));
}

bool copy_target_flush(struct copy_target *t)
{
    t->rc = t->rc ? t->rc : writer_flush(&t->w);
    return !t->rc;
}

static void write_record(struct copy_target *t, struct copy_record r, int32_t to)
{
    if (codecs_alternate(&t->survey) && surely_fits(t, r.r, BATCH_CODEC_NONE))
        r.codec = BATCH_CODEC_NONE;
    if (t->rc || (r.codec != t->w.codec && !copy_target_flush(t)))
        return;
    struct record_header *headers = headers_of(r.r);
    t->w.codec = r.codec;
    t->rc = writer_add(&t->w, to, r.timestamp, r.r->key, r.r->value, headers, (size_t)r.r->header_count);
    free(headers);
}

bool copy_target_take(struct copy_target *t, struct copy_record r)
{
    int32_t to = t->keeps_partitions ? r.partition : -1;
    if (to < 0 && r.r->key.len >= 0)
        to = writer_partition(r.r->key.p, (size_t)r.r->key.len, t->partitions);
    if (t->codec >= 0)
        r.codec = (unsigned)t->codec;
    if (is_present(t, r, to))
        t->skipped++;
    else if (t->writing)
        write_record(t, r, to);
    else
        survey(t, r, to);
    progress_show(t->c, t->writing ? t->w.records : t->survey.records, t->survey.records);
    return !t->rc;
}

void copy_target_end(struct copy_target *t, bool complete)
{
    progress_end();
    if (!copy_target_flush(t))
        cli_error(t->c, "%s", client_error(t->client));
    if (t->rc || !complete)
        cli_error(t->c, "%" PRIu64 " records were copied before the error%s", t->w.records,
                  t->uncompared    ? ""
                  : appends_all(t) ? "; with --skip-existing the command adds only what the target lacks"
                                   : "; run the same command again for the rest, with --skip-existing if the "
                                     "source has deleted records since");
    copy_settings_apply_deferred(t, complete && !t->rc);
}

void copy_target_close(struct copy_target *t)
{
    writer_close(&t->w);
    batch_builder_destroy(&t->trial);
    record_set_free(&t->present);
}
