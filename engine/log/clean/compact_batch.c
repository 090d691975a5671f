// What compaction leaves of one batch: all of it, some records, a header without records, or nothing. Upstream's
// RecordFilter and MemoryRecords.filterTo, batch by batch. All but compact_item_prepare runs in jobs, on any thread.
#include "engine/log/clean/compact_private.h"

#include "engine/base/canary.h"
#include "engine/base/varint.h"
#include "engine/batch/filler.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { UNPACKED_MAX = 256 << 20, SLICE = 64 << 10 };
enum {
    RUN_BYTES = 2 << 20
}; // a run ends when it has decompressed so many, since other jobs and a stop wait for it

// A batch, as far as it was looked into.
struct opened {
    const uint8_t *batch; // of today's format
    struct batch_info info;
    bool is_legacy;         // it is written as a record batch,
    uint16_t legacy_codec;  // with the codec that it had
    const uint8_t *records; // decompressed
    size_t bytes;
};

// What was found out about its records before it is written.
struct verdict {
    int32_t kept, tombstones;
    int64_t max_timestamp, first_timestamp; // of the records that stay
};

static bool has_horizon(const struct batch_info *b)
{
    return (b->attributes & BATCH_ATTR_DELETE_HORIZON) != 0;
}

// Whether its tombstones, or the marker that it is, may go.
static bool deletes_expired(const struct compact_rules *k, const struct batch_info *b)
{
    return has_horizon(b) && b->base_timestamp <= k->now_ms && batch_info_last_offset(b) < k->keep_deletes;
}

// The batch that a producer's next one is checked against: it stays, even without records.
static bool is_last_of_producer(const struct producer_state *s, const struct batch_info *b)
{
    const struct producer_entry *e =
        batch_info_has_producer(b) ? producer_state_find(s, b->producer_id) : NULL;
    if (!e)
        return false;
    if (!e->batch_count)
        return batch_info_is_control(b) && b->producer_epoch == e->epoch;
    const struct producer_batch *last =
        &e->batches[(e->batch_first + e->batch_count - 1) % PRODUCER_BATCHES_KEPT];
    return last->last_offset == batch_info_last_offset(b);
}

void compact_item_prepare(const struct compact_rules *k, struct compact_item *item)
{
    const struct batch_info *b = &item->info;
    bool ends = batch_info_last_offset(b) + 1 == k->end;
    // Like any last batch of a round, a filler stays there, so that consumers reach the end. Some would stall at an emptied one.
    if (batch_info_is_filler(b) && !SL_CANARY(FILLER_EMPTIED)) {
        item->skipped = true;
        item->unchanged = ends;
        return;
    }
    if (batch_info_is_control(b)) {
        item->no_data = compact_txns_marker(k->txns, b, record_control_of(item->batch, b));
        item->skipped = item->no_data && deletes_expired(k, b);
    } else {
        item->skipped = compact_txns_batch(k->txns, b);
    }
    item->retain_empty =
        ends || (!SL_CANARY(COMPACT_FORGETS_SEQUENCE) && is_last_of_producer(k->producers, b));
}

// ---- decompressing ----------------------------------------------------------------------------------------------------------
// Checks the lengths of the records that begin in [*at, n), and moves *at past them. A malformed length is left to the parser.
static int check_lengths(const struct compact_rules *k, const uint8_t *records, size_t n, size_t *at)
{
    while (k->max_record_bytes && *at < n) {
        const uint8_t *p = records + *at;
        int32_t len = 0;
        if (sl_varint32_get(&p, records + n, &len) < 0 || len < 0)
            break;
        if ((uint32_t)len > k->max_record_bytes)
            return -E2BIG;
        *at = (size_t)(p - records) + (size_t)len;
    }
    return 0;
}

static int decompress(struct compact_job *j, unsigned codec, struct opened *x)
{
    struct compact_scratch *s = &j->scratch;
    struct decompressor d;
    size_t checked = 0, n = 0;
    int rc = decompressor_init(&d, &s->unpack, codec, x->records, x->bytes, UNPACKED_MAX);
    if (rc)
        return rc;
    ssize_t k = 1;
    for (; !rc && k > 0; n += (size_t)SL_MAX(k, (ssize_t)0)) {
        bool fits = !j->rules->batch_bytes || n <= j->rules->batch_bytes;
        rc = fits ? compactor_grow(&s->plain, &s->plain_cap, n + SLICE) : -EMSGSIZE;
        rc = rc ? rc : check_lengths(j->rules, s->plain, n, &checked);
        k = rc ? 0 : decompressor_next(&d, s->plain + n, SLICE);
    }
    decompressor_destroy(&d);
    x->records = s->plain;
    x->bytes = n;
    return rc ? rc : k < 0 ? (int)k : 0;
}

static int convert_legacy(struct compact_scratch *s, struct opened *x)
{
    const struct legacy_unpack u = {.ctx = &s->unpack, .limit = UNPACKED_MAX};
    int rc = legacy_to_batch(&u, x->batch, &s->legacy, &s->legacy_cap);
    if (rc)
        return rc;
    x->is_legacy = true;
    x->legacy_codec = (uint16_t)batch_attr_codec(x->info.attributes);
    x->batch = s->legacy;
    return batch_parse(x->batch, batch_size(x->batch), &x->info);
}

// -EFBIG: it is too large to look into.
static int open_batch(struct compact_job *j, const struct compact_item *item, struct opened *x)
{
    size_t checked = 0;
    *x = (struct opened){.batch = item->batch, .info = item->info};
    int rc = x->info.magic < BATCH_MAGIC_V2 ? convert_legacy(&j->scratch, x) : 0;
    if (rc || item->skipped || !x->info.record_count)
        return rc;
    unsigned codec = batch_attr_codec(x->info.attributes);
    x->records = x->batch + BATCH_RECORDS;
    x->bytes = x->info.size - BATCH_RECORDS;
    if (codec != BATCH_CODEC_NONE)
        rc = decompress(j, codec, x);
    else if (x->legacy_codec)
        rc = check_lengths(j->rules, x->records, x->bytes, &checked);
    j->unpacked += x->bytes;
    return rc;
}

// ---- the map ----------------------------------------------------------------------------------------------------------------
static int map_records(struct compact_job *j, const struct opened *x)
{
    const struct compact_rules *k = j->rules;
    struct record_iter it;
    struct record rec;
    int rc;
    record_iter_init(&it, x->records, x->bytes, x->info.record_count);
    while ((rc = record_iter_next(&it, &rec)) > 0) {
        int64_t offset = x->info.base_offset + rec.offset_delta;
        if (rec.key.len >= 0 && offset >= k->first_dirty &&
            !compact_map_put(k->map, rec.key.p, (uint32_t)rec.key.len, offset)) {
            j->full = true;
            if (k->map->latest < k->first_dirty) // not even one batch fits: the round ends within it
                k->map->latest = offset - 1;
            return 0;
        }
    }
    return rc;
}

static int map_item(struct compact_job *j, struct compact_item *item)
{
    struct opened x = {0};
    int64_t last = batch_info_last_offset(&item->info);
    int rc = item->skipped ? 0 : open_batch(j, item, &x);
    if (!rc && x.records)
        rc = map_records(j, &x);
    rc = rc == -EFBIG ? 0 : rc;
    if (!rc && !j->full && last >= j->rules->first_dirty)
        j->rules->map->latest = last;
    return rc;
}

// ---- what stays -------------------------------------------------------------------------------------------------------------
static bool keeps_record(const struct compact_rules *k, const struct batch_info *b, const struct record *r)
{
    int64_t offset = b->base_offset + r->offset_delta;
    if (offset > k->map->latest || batch_info_is_control(b))
        return true;
    if (r->key.len < 0)
        return false;
    int64_t newest = compact_map_get(k->map, r->key.p, (uint32_t)r->key.len);
    if (offset < newest || (SL_CANARY(COMPACT_NEWEST_GOES) && offset == newest && r->offset_delta))
        return false;
    return r->value.len >= 0 || (!deletes_expired(k, b) && !SL_CANARY(COMPACT_TOMBSTONE_EARLY));
}

static int64_t time_of(const struct batch_info *b, const struct record *r)
{
    return b->attributes & BATCH_ATTR_LOG_APPEND_TIME ? b->max_timestamp
                                                      : b->base_timestamp + r->timestamp_delta;
}

static int judge_records(struct compact_job *j, const struct opened *x, struct verdict *v)
{
    const struct compact_rules *k = j->rules;
    const struct batch_info *b = &x->info;
    struct compact_scratch *s = &j->scratch;
    struct record_iter it;
    struct record r;
    size_t bytes = ((size_t)b->record_count + 7) / 8;
    int rc = compactor_grow(&s->keep, &s->keep_cap, bytes + 1);
    if (rc)
        return rc;
    memset(s->keep, 0, bytes + 1);
    record_iter_init(&it, x->records, x->bytes, b->record_count);
    for (int32_t i = 0; (rc = record_iter_next(&it, &r)) > 0; i++) {
        if (!keeps_record(k, b, &r))
            continue;
        s->keep[i / 8] |= (uint8_t)(1u << (i % 8));
        if (!v->kept++)
            v->first_timestamp = time_of(b, &r);
        v->max_timestamp = SL_MAX(v->max_timestamp, time_of(b, &r));
        // Their time begins when the older records of all their keys go.
        v->tombstones += r.value.len < 0 && batch_info_last_offset(b) <= k->map->latest;
    }
    return rc;
}

// ---- writing ---------------------------------------------------------------------------------------------------------------
// The bytes of a record from its key length on do not change.
static const uint8_t *record_tail(const uint8_t *start, const uint8_t *end)
{
    int32_t n;
    int64_t n64;
    const uint8_t *p = start;
    int rc = sl_varint32_get(&p, end, &n);
    p++; // attributes
    rc = rc ? rc : sl_varint64_get(&p, end, &n64);
    rc = rc ? rc : sl_varint32_get(&p, end, &n);
    SL_ASSERT(rc == 0 && p < end); // it was parsed before
    return p;
}

static size_t put_record(uint8_t *out, const struct record *r, const uint8_t *start, int64_t timestamp_delta)
{
    uint8_t head[1 + SL_VARINT64_MAX + SL_VARINT32_MAX];
    const uint8_t *tail = record_tail(start, start + r->size);
    size_t tail_n = (size_t)(start + r->size - tail), n = 1;
    head[0] = r->attributes;
    n += (size_t)sl_varint64_put(head + n, timestamp_delta);
    n += (size_t)sl_varint32_put(head + n, r->offset_delta);
    size_t at = (size_t)sl_varint32_put(out, (int32_t)(n + tail_n));
    memcpy(out + at, head, n);
    memcpy(out + at + n, tail, tail_n);
    return at + n + tail_n;
}

// Writes the records that stay at `at` in a buffer that grows. Returns their bytes, or -errno.
static int64_t put_records(const struct opened *x, const uint8_t *keep, int64_t base_timestamp, uint8_t **buf,
                           size_t *cap, size_t at)
{
    struct record_iter it;
    struct record r;
    size_t n = 0;
    int rc;
    record_iter_init(&it, x->records, x->bytes, x->info.record_count);
    for (int32_t i = 0; (rc = record_iter_next(&it, &r)) > 0; i++) {
        if (!(keep[i / 8] & 1u << (i % 8)))
            continue;
        // A timestamp delta and a length may become longer.
        if (compactor_grow(buf, cap, at + n + r.size + SL_VARINT64_MAX + SL_VARINT32_MAX))
            return -ENOMEM;
        n += put_record(*buf + at + n, &r, it.p - r.size, time_of(&x->info, &r) - base_timestamp);
    }
    return rc < 0 ? rc : (int64_t)n;
}

// The same in the job's output, behind room for a header, and with the codec.
static int64_t pack_records(struct compact_job *j, const struct opened *x, unsigned codec,
                            int64_t base_timestamp)
{
    struct compact_scratch *s = &j->scratch;
    size_t at = j->out_n + BATCH_HEADER_SIZE;
    if (codec == BATCH_CODEC_NONE)
        return put_records(x, s->keep, base_timestamp, &j->out, &j->out_cap, at);
    int64_t n = put_records(x, s->keep, base_timestamp, &s->kept, &s->kept_cap, 0);
    if (n < 0)
        return n;
    size_t bound = compress_bound(codec, (size_t)n);
    int rc = compactor_grow(&j->out, &j->out_cap, at + bound);
    return rc ? rc
              : compress_all(&s->pack, codec, COMPRESS_LEVEL_DEFAULT, s->kept, (size_t)n, j->out + at, bound);
}

// `mark`: it gets its delete horizon.
static int write_some(struct compact_job *j, const struct opened *x, const struct verdict *v, bool mark,
                      uint32_t *size)
{
    const struct batch_info *b = &x->info;
    int64_t base = mark             ? j->rules->now_ms + j->rules->delete_retention_ms
                   : has_horizon(b) ? b->base_timestamp
                                    : v->first_timestamp;
    uint16_t attributes = b->attributes | x->legacy_codec;
    int64_t len = pack_records(j, x, batch_attr_codec(attributes), base);
    if (len < 0 || len > INT32_MAX - BATCH_HEADER_SIZE)
        return len < 0 ? (int)len : -EFBIG;
    uint8_t *out = j->out + j->out_n;
    memcpy(out, x->batch, BATCH_HEADER_SIZE);
    batch_set_length(out, (int32_t)(BATCH_HEADER_SIZE - BATCH_LOG_OVERHEAD + len));
    batch_set_attributes(out, (uint16_t)(attributes | (mark ? BATCH_ATTR_DELETE_HORIZON : 0)));
    batch_set_base_timestamp(out, base);
    batch_set_max_timestamp(out, v->max_timestamp);
    batch_set_record_count(out, v->kept);
    batch_seal(out);
    *size = (uint32_t)(BATCH_HEADER_SIZE + len);
    return 0;
}

static int write_empty(struct compact_job *j, const struct opened *x, uint32_t *size)
{
    int rc = compactor_grow(&j->out, &j->out_cap, j->out_n + BATCH_HEADER_SIZE);
    if (rc)
        return rc;
    uint8_t *out = j->out + j->out_n;
    memcpy(out, x->batch, BATCH_HEADER_SIZE);
    batch_set_length(out, BATCH_MIN_LENGTH);
    batch_set_attributes(
        out, (uint16_t)(x->info.attributes & ~(BATCH_ATTR_CODEC_MASK | BATCH_ATTR_DELETE_HORIZON)));
    batch_set_base_timestamp(out, BATCH_NO_TIMESTAMP);
    batch_set_record_count(out, 0);
    batch_seal(out);
    *size = BATCH_HEADER_SIZE;
    return 0;
}

static int filter_item(struct compact_job *j, struct compact_item *item)
{
    struct verdict v = {.max_timestamp = -1};
    struct opened x;
    int rc = open_batch(j, item, &x);
    item->unchanged |= rc == -EFBIG; // too large to look into: it stays as it is
    if (item->unchanged)
        return 0;
    if (!rc && x.records)
        rc = judge_records(j, &x, &v);
    if (rc)
        return rc;
    bool mark =
        !has_horizon(&x.info) && !j->rules->defers_horizons && v.kept && (v.tombstones || item->no_data);
    if ((v.kept || item->retain_empty) && v.kept == x.info.record_count && !mark && !x.is_legacy)
        item->unchanged = true;
    else if (v.kept)
        rc = write_some(j, &x, &v, mark, &item->size);
    else if (item->retain_empty)
        rc = write_empty(j, &x, &item->size);
    j->out_n += item->size;
    return rc;
}

// ---- jobs -------------------------------------------------------------------------------------------------------------------
static void scratch_free(struct compact_scratch *s)
{
    free(s->legacy);
    free(s->plain);
    free(s->keep);
    free(s->kept);
    decompress_ctx_destroy(&s->unpack);
    compress_ctx_destroy(&s->pack);
    *s = (struct compact_scratch){0};
}

// Large buffers exist only while a thread works with them, so the number of threads bounds their memory.
static void run(struct compact_job *j, int (*each)(struct compact_job *j, struct compact_item *item))
{
    const struct compact_scratch *s = &j->scratch;
    j->rc = 0;
    j->full = false;
    j->out_n = j->unpacked = 0;
    while (j->done < j->n && !j->rc && !j->full && j->unpacked < RUN_BYTES)
        j->rc = each(j, &j->items[j->done++]);
    if (s->legacy_cap + s->plain_cap + s->kept_cap > j->scratch_kept)
        scratch_free(&j->scratch);
}

void compact_job_map(void *job)
{
    run(job, map_item);
}

void compact_job_filter(void *job)
{
    run(job, filter_item);
}

void compact_job_free(struct compact_job *j)
{
    scratch_free(&j->scratch);
    free(j->items);
    free(j->out);
    *j = (struct compact_job){0};
}
