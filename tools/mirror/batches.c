// This file iterates over the batches of a fetch response, and rewrites those that the mirror copies. batches.h has the interface.
//
// Normally a batch is copied without being decompressed: only the producer fields in its header are cleared. Markers and batches of
// aborted transactions are flagged as hidden. Messages in the old formats are converted to format 2. A batch that begins before the first
// wanted offset is decompressed, trimmed and compressed again.
//
// A partial batch at the end of the response ends the iteration. A malformed header, impossible offsets or a wrong CRC give -EBADMSG. The
// CRC of a batch that is copied without being read is checked only by the target.
#include "tools/mirror/batches.h"

#include "engine/base/canary.h"
#include "engine/base/crc32c.h"
#include "engine/base/hash.h"
#include "engine/base/must.h"
#include "engine/base/varint.h"
#include "engine/batch/legacy.h"
#include "tools/mirror/records.h"

enum { PLAIN_MAX = 1 << 30, PLAIN_STEP = 1 << 16 };

void mirror_scratch_free(struct mirror_scratch *s)
{
    decompress_ctx_destroy(&s->unpack);
    compress_ctx_destroy(&s->pack);
    free(s->plain);
    *s = (struct mirror_scratch){0};
}

// Whether a transactional batch was aborted. An aborted transaction lasts from its first offset to its producer's next marker, so that
// marker removes the transaction from the response's list.
static bool is_aborted(struct kp_fetch_response_partition_data *p, const struct batch_info *b)
{
    for (int32_t i = 0; i < p->aborted_transactions_n; i++) {
        struct kp_fetch_response_aborted_transaction *t = &p->aborted_transactions[i];
        if (t->producer_id != b->producer_id || t->first_offset > b->base_offset)
            continue;
        if (batch_info_is_control(b))
            *t = p->aborted_transactions[--p->aborted_transactions_n];
        return !SL_CANARY(MIRROR_COPIES_ABORTED);
    }
    return false;
}

// A source that was upgraded from Kafka 0.10 serves its old messages as they are stored.
static int convert_legacy(struct mirror_walk *w)
{
    struct mirror_scratch *s = w->scratch;
    struct legacy_unpack u = {.ctx = &s->unpack, .limit = PLAIN_MAX};
    if (!legacy_crc_ok(w->batch) || legacy_to_batch(&u, w->batch, &s->plain, &s->plain_cap))
        return -EBADMSG;
    uint32_t size = batch_size(s->plain);
    w->batch = memcpy(must_have(arena_alloc(w->arena, size)), s->plain, size);
    return batch_parse(w->batch, size, &w->info);
}

int mirror_walk_next(struct mirror_walk *w)
{
    struct kp_records all = w->response->records;
    if (all.n <= 0 || w->at >= (size_t)all.n)
        return 0;
    w->batch =
        (uint8_t *)(uintptr_t)(all.p +
                               w->at); // NOLINT(performance-no-int-to-ptr): the response is the caller's copy
    int rc = stored_parse(w->batch, (size_t)all.n - w->at, &w->info);
    if (rc)
        return rc == -EAGAIN ? 0 : -EBADMSG;
    w->at += w->info.size;
    if (w->info.magic != BATCH_MAGIC_V2 && convert_legacy(w))
        return -EBADMSG;
    if (w->info.base_offset < 0 || w->info.base_offset > MIRROR_OFFSET_MAX - INT32_MAX - 1 ||
        w->info.last_offset_delta < 0)
        return -EBADMSG;
    bool aborted = batch_info_is_transactional(&w->info) && is_aborted(w->response, &w->info);
    w->hidden = aborted || batch_info_is_control(&w->info);
    return mirror_walk_visible(w) || batch_crc_ok(w->batch) ? 1 : -EBADMSG;
}

bool mirror_walk_peek(const struct mirror_walk *w, struct batch_info *out)
{
    struct kp_records all = w->response->records;
    *out = (struct batch_info){0};
    return stored_parse(all.p + w->at, (size_t)all.n - w->at, out) != -EBADMSG && out->size;
}

static int decompress(struct mirror_scratch *s, unsigned codec, const uint8_t *p, size_t n, size_t *out)
{
    struct decompressor d;
    ssize_t got = decompressor_init(&d, &s->unpack, codec, p, n, PLAIN_MAX);
    if (got)
        return (int)got;
    *out = 0;
    do {
        if (s->plain_cap - *out < PLAIN_STEP) {
            s->plain_cap = s->plain_cap * 2 + PLAIN_STEP;
            s->plain = must_have(realloc(s->plain, s->plain_cap));
        }
        got = decompressor_next(&d, s->plain + *out, s->plain_cap - *out);
        *out += got > 0 ? (size_t)got : 0;
    } while (got > 0);
    decompressor_destroy(&d);
    return (int)got;
}

int mirror_walk_records(struct mirror_walk *w, struct record_iter *it)
{
    unsigned codec = batch_attr_codec(w->info.attributes);
    const uint8_t *p = w->batch + BATCH_RECORDS;
    size_t n = w->info.size - BATCH_HEADER_SIZE;
    int rc = batch_crc_ok(w->batch) ? 0 : -EBADMSG;
    if (!rc && codec != BATCH_CODEC_NONE) {
        rc = decompress(w->scratch, codec, p, n, &n);
        p = w->scratch->plain;
    }
    if (!rc)
        record_iter_init(it, p, n, w->info.record_count);
    return rc;
}

static int64_t timestamp_of(const struct batch_info *b, const struct record *r)
{
    if (b->attributes & BATCH_ATTR_LOG_APPEND_TIME)
        return b->max_timestamp;
    return (int64_t)((uint64_t)b->base_timestamp + (uint64_t)r->timestamp_delta);
}

static uint64_t hash_bytes(uint64_t h, struct record_bytes b)
{
    h = sl_hash_pair(h, (uint64_t)b.len);
    return b.len > 0 ? sl_hash64(b.p, (size_t)b.len, h) : h;
}

uint64_t mirror_record_hash(const struct batch_info *b, const struct record *r)
{
    uint64_t h = hash_bytes(hash_bytes((uint64_t)timestamp_of(b, r), r->key), r->value);
    struct record_header header;
    for (const uint8_t *at = r->headers; record_header_next(r, &at, &header);)
        h = hash_bytes(hash_bytes(h, header.key), header.value);
    return h;
}

// Copies the record that ends at `end` to `out` with a lower offset delta, so it takes no more bytes than before. Returns the new size.
static size_t put_record(uint8_t *out, const struct record *r, const uint8_t *end, int32_t offset_delta)
{
    const uint8_t *p = end - r->size;
    int32_t ignored;
    int64_t time_delta;
    int rc = sl_varint32_get(&p, end, &ignored);
    const uint8_t *fields = p++; // the attributes
    rc = rc || sl_varint64_get(&p, end, &time_delta);
    size_t before = (size_t)(p - fields);
    rc = rc || sl_varint32_get(&p, end, &ignored);
    SL_ASSERT(!rc); // the record was parsed
    size_t after = (size_t)(end - p);
    uint8_t *at = out + sl_varint32_put(out, (int32_t)(before + after) + sl_varint32_size(offset_delta));
    memcpy(at, fields, before);
    at += before;
    at += sl_varint32_put(at, offset_delta);
    memcpy(at, p, after);
    return (size_t)(at - out) + after;
}

int mirror_walk_trim(struct mirror_walk *w, int64_t from)
{
    const struct batch_info *b = &w->info;
    struct record_iter it;
    struct record r;
    int64_t newest = BATCH_NO_TIMESTAMP;
    int32_t count = 0;
    size_t n = 0;
    SL_ASSERT(b->base_offset < from && from <= batch_info_last_offset(b));
    int32_t cut = (int32_t)(from - b->base_offset);
    int rc = mirror_walk_records(w, &it);
    if (rc)
        return rc;
    uint8_t *kept = must_have(arena_alloc(w->arena, (size_t)(it.end - it.p) + 1));
    while ((rc = record_iter_next(&it, &r)) == 1) {
        if (r.offset_delta < cut)
            continue;
        n += put_record(kept + n, &r, it.p, r.offset_delta - cut);
        newest = SL_MAX(newest, timestamp_of(b, &r));
        count++;
    }
    if (rc)
        return rc;
    unsigned codec = batch_attr_codec(b->attributes);
    size_t cap = count ? compress_bound(codec, n) : 0;
    uint8_t *out =
        memcpy(must_have(arena_alloc(w->arena, BATCH_HEADER_SIZE + cap)), w->batch, BATCH_HEADER_SIZE);
    ssize_t size = count ? compress_all(&w->scratch->pack, codec, COMPRESS_LEVEL_DEFAULT, kept, n,
                                        out + BATCH_RECORDS, cap)
                         : 0;
    if (size < 0)
        return (int)size;
    batch_set_base_offset(out, from);
    batch_set_length(out, (int32_t)size + BATCH_MIN_LENGTH);
    batch_set_last_offset_delta(out, b->last_offset_delta - cut);
    batch_set_max_timestamp(out, newest);
    batch_set_record_count(out, count);
    batch_seal(out);
    w->batch = out;
    return batch_parse(out, batch_size(out), &w->info);
}

// A CRC is linear: that of the changed batch is the old one, plus the headers' difference carried over the length of the records.
void mirror_batch_detach(uint8_t *batch)
{
    const size_t head = BATCH_HEADER_SIZE - BATCH_ATTRIBUTES;
    if (SL_CANARY(MIRROR_KEEPS_PRODUCER))
        return;
    uint32_t before = crc32c(0, batch + BATCH_ATTRIBUTES, head);
    batch_set_attributes(batch, batch_attributes(batch) & (uint16_t)~BATCH_ATTR_TRANSACTIONAL);
    batch_set_producer_id(batch, BATCH_NO_PRODUCER_ID);
    batch_set_producer_epoch(batch, BATCH_NO_PRODUCER_EPOCH);
    batch_set_base_sequence(batch, BATCH_NO_SEQUENCE);
    uint32_t change = before ^ crc32c(0, batch + BATCH_ATTRIBUTES, head);
    if (change)
        batch_set_crc(batch, crc32c_combine(change, batch_crc(batch), batch_size(batch) - BATCH_HEADER_SIZE));
}
