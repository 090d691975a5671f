// See copy_target.h. An attempt leaves only its records and lifted settings, so the next one finds its place by reading them.
#include "tools/cli/commands/copy_target.h"

#include <inttypes.h>

#include "engine/base/machine.h"
#include "engine/base/must.h"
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
    bool for_keys = t->by_key && x->among_others;
    if (for_keys)
        copy_keys_remember(&t->keys, r);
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
    return for_keys;
}

static bool note_batch(void *arg, const struct reader_part *p, const uint8_t *batch,
                       const struct batch_info *b)
{
    const struct reading *x = arg;
    (void)batch;
    struct copy_keys *keys = &x->t->keys;
    bool gap = b->base_offset > p->at || b->record_count <= b->last_offset_delta;
    copy_keys_note_batch(keys, b);
    keys->has_gaps |= gap;
    keys->removed_last[p->partition] = !keys->batch_mark && (gap || keys->removed_last[p->partition]);
    return true;
}

static bool note_mark(void *keys, const struct reader_part *p, const uint8_t *batch,
                      const struct batch_info *b)
{
    (void)p, (void)batch;
    copy_keys_note_batch(keys, b);
    return true;
}

static bool remember_key(void *keys, const struct reader_record *r)
{
    copy_keys_remember(keys, r);
    return true;
}

// For the records, for sorting them, and for the keys.
static uint64_t quarter_of_memory(void)
{
    struct machine m;
    machine_read(&m, "");
    return m.memory ? m.memory / 4 : UINT64_MAX;
}

struct client_part *copy_target_parts(struct copy_target *t)
{
    struct client_part *parts = must_array(&t->c->arena, (size_t)t->partitions, sizeof(*parts));
    for (int32_t i = 0; i < t->partitions; i++)
        parts[i] = (struct client_part){.topic = t->topic, .partition = i, .time = CLIENT_LATEST};
    return parts;
}

// Reads each of the `n` partitions from one offset to the other. Returns why that failed, or NULL.
static const char *read_between(struct copy_target *t, struct reader r, const struct client_part *from,
                                const struct client_part *until, uint32_t n)
{
    r.client = t->client;
    r.parts = must_array(&t->c->arena, n, sizeof(*r.parts));
    for (uint32_t i = 0; i < n; i++)
        if (!from[i].error && !until[i].error && from[i].offset < until[i].offset)
            r.parts[r.parts_n++] = (struct reader_part){.topic = t->topic,
                                                        .partition = from[i].partition,
                                                        .at = from[i].offset,
                                                        .until = until[i].offset};
    return r.parts_n && reader_run(&r) ? cli_text(t->c, kp_str_of(client_error(t->client))) : NULL;
}

// Of the partitions that are written to, or of the others.
struct offsets {
    struct client_part *begin, *stable, *end;
    uint32_t n;
    bool open; // a transaction is
};

// 0, with each partition's own error inside, or -errno with client_error.
static int list_offsets(struct copy_target *t, bool wanted, struct offsets *o)
{
    *o = (struct offsets){copy_target_parts(t), copy_target_parts(t), copy_target_parts(t)};
    for (int32_t i = 0; i < t->partitions; i++) {
        o->begin[o->n].partition = o->stable[o->n].partition = o->end[o->n].partition = i;
        o->n += wanted == (!t->wanted || t->wanted[i]);
    }
    int rc = o->n ? topic_ends(t->client, o->begin, o->end, o->n) : 0;
    if (o->n && !rc)
        rc = client_list_offsets(t->client, o->stable, o->n, true);
    for (uint32_t i = 0; i < o->n; i++) {
        struct client_part *end = &t->ends[o->end[i].partition];
        *end = o->end[i];
        if (rc || o->begin[i].error || o->stable[i].error)
            end->error = KERR_UNKNOWN_SERVER_ERROR;
        o->open |= !end->error && o->stable[i].offset < end->offset;
    }
    return rc;
}

static void read_keys(struct copy_target *t, bool committed, const struct offsets *o)
{
    const struct reader r = {
        .committed = committed, .take = remember_key, .take_batch = note_mark, .arg = &t->keys};
    const char *failure =
        read_between(t, r, committed ? o->begin : o->stable, committed ? o->stable : o->end, o->n);
    t->keys.unknown = failure ? failure : t->keys.unknown;
    if (!committed && o->open)
        cli_warn("a transaction is open in topic %s: the records from its start on count as committed. If "
                 "they are aborted, run the command again",
                 t->topic);
}

// A key has another partition if the topic was created again with more or fewer.
static void read_other_partitions(struct copy_target *t)
{
    struct offsets o;
    if (!list_offsets(t, false, &o)) {
        read_keys(t, true, &o);
        read_keys(t, false, &o);
    }
    for (int32_t i = 0; i < t->partitions; i++)
        if (t->ends[i].error)
            t->keys.unknown = "a partition is unavailable";
}

static bool read_existing(struct copy_target *t)
{
    struct cli *c = t->c;
    struct offsets o;
    if (list_offsets(t, true, &o))
        return !cli_error(c, "%s", client_error(t->client));
    if (!topic_known(c, o.begin, o.n) || !topic_known(c, o.end, o.n) || !topic_known(c, o.stable, o.n))
        return false;
    struct reading x = {t, quarter_of_memory() / sizeof(struct record_hash), cli_flag(c, "skip-existing")};
    for (uint32_t i = 0; i < o.n; i++)
        t->keys.has_gaps |= t->keys.removed_last[o.begin[i].partition] = o.begin[i].offset > 0;
    if (o.open)
        t->uncompared = "a transaction is open";
    const struct reader r = {.committed = true, .take = remember, .take_batch = note_batch, .arg = &x};
    const char *failure = read_between(t, r, o.begin, o.stable, o.n);
    t->uncompared = failure ? failure : t->uncompared;
    progress_end();
    if (t->by_key && failure)
        t->keys.unknown = failure;
    else if (t->by_key && x.among_others)
        read_keys(t, false, &o);
    else if (t->compacts && x.among_others && t->existing)
        t->keys.unknown = "its cleanup.policy cannot be read";
    if (t->by_key)
        read_other_partitions(t);
    return true;
}

// It reads no record, and so needs no Read on the topic.
static void warn_of_appending(struct copy_target *t)
{
    struct client_part *begin = copy_target_parts(t);
    bool failed = topic_ends(t->client, begin, t->ends, (uint32_t)t->partitions) != 0;
    bool has_records = false;
    for (int32_t i = 0; i < t->partitions; i++) {
        if (failed || begin[i].error)
            t->ends[i].error = KERR_UNKNOWN_SERVER_ERROR;
        has_records |= t->ends[i].error || begin[i].offset < t->ends[i].offset;
    }
    if (has_records)
        cli_warn("--append puts the source's values after those in topic %s, so compaction keeps them even "
                 "if they are older: "
                 "--skip-existing keeps the topic's own",
                 t->topic);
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

// In the survey it is not known yet which keys stay, so there only what the topic has is left out.
static bool is_left_out(struct copy_target *t, struct copy_record r, int32_t to)
{
    bool key_decides = copy_keys_has(&t->keys, r.r) && cli_flag(t->c, "skip-existing");
    bool present = key_decides
                       ? record_set_take(&t->present, 0, t->keeps_partitions ? to : -1, r.timestamp, r.r) != 0
                       : is_present(t, r, to);
    if (t->by_key && !t->writing)
        copy_keys_survey(t, r, to, present);
    if (!key_decides && t->writing && copy_keys_stays(&t->keys, r.r, to))
        return true;
    if (!key_decides || !t->writing)
        return present;
    bool admitted = copy_keys_admits(&t->keys, r, to, present);
    t->superseded += !admitted && !present;
    return !admitted;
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
        "copy of a live topic is repeated; %sor %s",
        t->topic, t->uncompared ? "" : " other than the source's first ones",
        t->compacts ? "" : "--append to add all of the source's, which repeats those that it has; ",
        t->advice);
}

bool copy_target_open(struct copy_target *t)
{
    SL_ASSERT(t->partitions > 0 && (!t->keeps_partitions || t->partitions >= t->source_partitions));
    t->survey.oldest = t->survey.newest = -1;
    t->survey.sizes = must_array(&t->c->arena, (size_t)t->partitions, sizeof(*t->survey.sizes));
    t->begun_n = SL_MIN((size_t)t->partitions * (t->keeps_partitions ? 1 : (size_t)t->source_partitions),
                        (size_t)PAIRS_MAX);
    t->begun = must_array(&t->c->arena, t->begun_n, sizeof(*t->begun));
    t->ends = copy_target_parts(t);
    t->keys.removed_last = must_array(&t->c->arena, (size_t)t->partitions, sizeof(bool));
    t->keys.copied_below = must_array(&t->c->arena, (size_t)t->source_partitions, sizeof(int64_t));
    t->keys.bytes_max = quarter_of_memory();
    t->keys.oldest_lacking = INT64_MAX;
    if (!copy_settings_read(t))
        return false;
    t->by_key |= t->compacts && t->settings.configs_n > 0;
    t->compacts |= t->by_key;
    if (!t->missing && appends_all(t) && t->compacts)
        warn_of_appending(t);
    return t->missing || appends_all(t) || read_existing(t);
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

bool copy_target_begin(struct copy_target *t, bool ask)
{
    progress_end();
    if (!check_existing(t))
        return false;
    ask |= copy_keys_judge(t);
    copy_replicas_plan(t);
    if (!copy_keys_settle(t) || !copy_settings_check(t, ask) || (t->missing && !create(t)))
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
    if (writer_open(&t->w, t->client, t->topic, BATCH_CODEC_NONE, -1))
        return !cli_error(t->c, "%s", client_error(t->client));
    if (t->compacts && t->w.producer_id >= 0 && t->w.epoch < t->keys.mark)
        t->w.epoch = t->keys.mark;
    copy_keys_delete_absent(t);
    return true;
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
    if (is_left_out(t, r, to))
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
    if (t->superseded)
        cli_note(t->c, "%" PRIu64 " records were left out, because topic %s has later ones of their keys",
                 t->superseded, t->topic);
    if (t->compacts && t->w.records && !t->rc)
        copy_keys_report_others(t, t->by_key && !appends_all(t));
    copy_settings_apply_deferred(t, complete && !t->rc);
}

void copy_target_close(struct copy_target *t)
{
    writer_close(&t->w);
    batch_builder_destroy(&t->trial);
    record_set_free(&t->present);
    copy_keys_free(&t->keys);
}
