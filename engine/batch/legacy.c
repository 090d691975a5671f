#include "engine/batch/legacy_private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>
#include <zlib.h>

#include "engine/base/varint.h"
#include "engine/batch/compress.h"

enum { SLICE = 64 << 10, RECORD_GROWS = 8 /* bytes that a record is longer than its message, at most */ };

int legacy_parse(const uint8_t *p, size_t n, struct batch_info *out)
{
    if (n <= BATCH_MAGIC)
        return -EAGAIN;
    uint8_t magic = batch_magic(p);
    int32_t length = batch_length(p);
    if (magic > 1 || length < (magic ? LEGACY_MIN_LENGTH_V1 : LEGACY_MIN_LENGTH_V0))
        return -EBADMSG;
    bool whole = n >= batch_size(p);
    if (!whole && n < LEGACY_HEADER_MAX)
        return -EAGAIN;
    int64_t timestamp = magic ? (int64_t)be64_load(p + LEGACY_TIMESTAMP) : BATCH_NO_TIMESTAMP;
    *out = (struct batch_info){
        .base_offset = batch_base_offset(p),
        .base_timestamp = timestamp,
        .max_timestamp = timestamp,
        .producer_id = BATCH_NO_PRODUCER_ID,
        .size = batch_size(p),
        .leader_epoch = BATCH_NO_LEADER_EPOCH,
        .crc = be32_load(p + BATCH_LEADER_EPOCH),
        .base_sequence = BATCH_NO_SEQUENCE,
        .record_count = 1,
        .attributes =
            p[LEGACY_ATTRIBUTES] & (BATCH_ATTR_CODEC_MASK | (magic ? BATCH_ATTR_LOG_APPEND_TIME : 0)),
        .producer_epoch = BATCH_NO_PRODUCER_EPOCH,
        .magic = magic,
    };
    return whole ? 0 : -EAGAIN;
}

bool legacy_crc_ok(const uint8_t *p)
{
    return crc32(0, p + BATCH_MAGIC, batch_size(p) - BATCH_MAGIC) == be32_load(p + BATCH_LEADER_EPOCH);
}

int stored_parse(const uint8_t *p, size_t n, struct batch_info *out)
{
    if (n <= BATCH_MAGIC)
        return -EAGAIN;
    return batch_magic(p) < BATCH_MAGIC_V2 ? legacy_parse(p, n, out) : batch_parse(p, n, out);
}

bool stored_crc_ok(const uint8_t *p)
{
    return batch_magic(p) < BATCH_MAGIC_V2 ? legacy_crc_ok(p) : batch_crc_ok(p);
}

/* ---- taking apart ---- */
static int take_bytes(const uint8_t **p, const uint8_t *end, const uint8_t **out, int32_t *n)
{
    if (end - *p < 4)
        return -EBADMSG;
    *n = (int32_t)be32_load(*p);
    *out = *p += 4;
    if (*n < -1 || *n > end - *p)
        return -EBADMSG;
    *p += SL_MAX(*n, 0);
    return 0;
}

int legacy_take_message(const uint8_t **p, const uint8_t *end, struct legacy_message *m)
{
    struct batch_info b;
    if (legacy_parse(*p, (size_t)(end - *p), &b))
        return -EBADMSG;
    const uint8_t *at = *p + LEGACY_TIMESTAMP + (b.magic ? 8 : 0);
    *m = (struct legacy_message){.p = *p,
                                 .append_time = b.attributes & BATCH_ATTR_LOG_APPEND_TIME,
                                 .offset = b.base_offset,
                                 .timestamp = b.max_timestamp,
                                 .magic = b.magic,
                                 .codec = (uint8_t)batch_attr_codec(b.attributes)};
    *p += b.size;
    if (take_bytes(&at, *p, &m->key, &m->key_n) || take_bytes(&at, *p, &m->value, &m->value_n) || at != *p)
        return -EBADMSG;
    return 0;
}

void legacy_lz4_set_checksum(uint8_t *frame, size_t n, bool format0)
{
    size_t from = format0 ? 0 : 4, at = n > 4 && (frame[4] & 0x08) ? 14 : 6; /* behind its content's size */
    if (at < n)
        frame[at] = (uint8_t)(XXH32(frame + from, at - from, 0) >> 8);
}

/* The checksum of format 0 is put right in a copy. */
static int mend_lz4(const struct legacy_message *w, uint8_t **copy)
{
    size_t n = (size_t)w->value_n;
    if (w->magic > 0 || w->codec != BATCH_CODEC_LZ4 || n < 7)
        return 0;
    *copy = malloc(n);
    if (!*copy)
        return -ENOMEM;
    memcpy(*copy, w->value, n);
    legacy_lz4_set_checksum(*copy, n, false);
    return 0;
}

static int inflate_all(const struct legacy_unpack *u, struct decompressor *d, uint8_t **out, size_t *n)
{
    size_t cap = 0;
    ssize_t k;
    *n = 0;
    do {
        if (cap - *n < SLICE) {
            cap = cap * 2 + SLICE;
            uint8_t *grown = realloc(*out, cap);
            if (!grown)
                return -ENOMEM;
            *out = grown;
        }
        k = decompressor_next(d, *out + *n, SLICE);
        *n += k > 0 ? (size_t)k : 0;
        if (u->pause)
            u->pause(u->arg);
    } while (k > 0);
    return (int)k;
}

/* The messages in a wrapper, in memory of their own. */
static int unwrap(const struct legacy_unpack *u, const struct legacy_message *w, uint8_t **out, size_t *n)
{
    struct decompressor d;
    uint8_t *copy = NULL;
    *out = NULL;
    if (w->value_n < 0 || w->codec > BATCH_CODEC_LZ4)
        return -EBADMSG;
    int rc = mend_lz4(w, &copy);
    if (!rc)
        rc = decompressor_init(&d, u->ctx, w->codec, copy ? copy : w->value, (size_t)w->value_n, u->limit);
    if (!rc) {
        rc = inflate_all(u, &d, out, n);
        decompressor_destroy(&d);
    }
    free(copy);
    return rc;
}

/* ---- putting together ---- */
struct maker {
    const struct legacy_unpack *u;
    uint8_t *out, *at;
    int64_t shift;     /* from offsets as they are written to absolute ones */
    int64_t base, end; /* offsets: of the first record, and behind the last one */
    int64_t base_timestamp, max_timestamp;
    int32_t count;
};

static uint8_t *put_bytes(uint8_t *p, const uint8_t *from, int32_t n)
{
    p += sl_varint32_put(p, n);
    if (n > 0)
        memcpy(p, from, (size_t)n);
    return p + SL_MAX(n, 0);
}

static int put_message(struct maker *k, const struct legacy_message *m)
{
    uint8_t head[1 + SL_VARINT64_MAX + SL_VARINT32_MAX];
    int64_t offset;
    if (m->codec || __builtin_add_overflow(m->offset, k->shift, &offset) || offset < k->end ||
        offset == INT64_MAX)
        return -EBADMSG;
    if (!k->count) {
        k->base = offset;
        k->base_timestamp = m->timestamp;
        k->max_timestamp = m->timestamp;
    }
    if (offset - k->base > INT32_MAX)
        return -EBADMSG;
    size_t n = 1;
    head[0] = 0;
    n += (size_t)sl_varint64_put(head + n, (int64_t)((uint64_t)m->timestamp - (uint64_t)k->base_timestamp));
    n += (size_t)sl_varint32_put(head + n, (int32_t)(offset - k->base));
    size_t size = n + (size_t)sl_varint32_size(m->key_n) + (size_t)SL_MAX(m->key_n, 0) +
                  (size_t)sl_varint32_size(m->value_n) + (size_t)SL_MAX(m->value_n, 0) + 1;
    k->at += sl_varint32_put(k->at, (int32_t)size);
    memcpy(k->at, head, n);
    k->at = put_bytes(k->at + n, m->key, m->key_n);
    k->at = put_bytes(k->at, m->value, m->value_n);
    *k->at++ = 0; /* headers */
    k->max_timestamp = SL_MAX(k->max_timestamp, m->timestamp);
    k->end = offset + 1;
    k->count++;
    return 0;
}

static void finish(const struct maker *k, const struct batch_info *w)
{
    uint8_t *p = k->out;
    bool append_time = w->attributes & BATCH_ATTR_LOG_APPEND_TIME;
    batch_set_base_offset(p, k->base);
    batch_set_length(p, (int32_t)(k->at - p - BATCH_LOG_OVERHEAD));
    batch_set_leader_epoch(p, BATCH_NO_LEADER_EPOCH);
    batch_set_magic(p, BATCH_MAGIC_V2);
    batch_set_attributes(p, append_time ? BATCH_ATTR_LOG_APPEND_TIME : 0);
    batch_set_last_offset_delta(p, (int32_t)(w->base_offset - k->base));
    batch_set_base_timestamp(p, k->base_timestamp);
    batch_set_max_timestamp(p, append_time ? w->max_timestamp : k->max_timestamp);
    batch_set_producer_id(p, BATCH_NO_PRODUCER_ID);
    batch_set_producer_epoch(p, BATCH_NO_PRODUCER_EPOCH);
    batch_set_base_sequence(p, BATCH_NO_SEQUENCE);
    batch_set_record_count(p, k->count);
    batch_seal(p);
}

/* Where the offsets of a wrapper's messages begin: those of format 1 are counted from its first one. */
static int find_shift(const struct batch_info *w, const uint8_t *p, const uint8_t *end, size_t *count,
                      int64_t *shift)
{
    struct legacy_message m = {0};
    for (*count = 0; p < end; ++*count)
        if (legacy_take_message(&p, end, &m))
            return -EBADMSG;
    if (!*count || m.offset < 0 || w->base_offset < m.offset)
        return -EBADMSG;
    *shift = w->magic ? w->base_offset - m.offset : 0;
    return 0;
}

static int make(struct maker *k, const struct batch_info *w, const uint8_t *p, const uint8_t *end)
{
    const uint8_t *paused = p;
    int rc = 0;
    while (p < end && !rc) {
        struct legacy_message m;
        rc = legacy_take_message(&p, end, &m);
        rc = rc ? rc : put_message(k, &m);
        if (k->u->pause && p - paused > SLICE) {
            k->u->pause(k->u->arg);
            paused = p;
        }
    }
    if (rc || k->end - 1 > w->base_offset || w->base_offset - k->base > INT32_MAX)
        return rc ? rc : -EBADMSG;
    finish(k, w);
    return 0;
}

int legacy_to_batch(const struct legacy_unpack *u, const uint8_t *p, uint8_t **out, size_t *cap)
{
    struct batch_info w;
    struct legacy_message m;
    struct maker k = {.u = u};
    const uint8_t *from = p, *at = p;
    uint8_t *own = NULL;
    size_t n = batch_size(p), count = 1;
    int rc = legacy_parse(p, n, &w);
    rc = rc ? rc : legacy_take_message(&at, p + n, &m);
    if (!rc && m.codec) {
        rc = unwrap(u, &m, &own, &n);
        from = own;
        rc = rc ? rc : find_shift(&w, from, from + n, &count, &k.shift);
    }
    size_t want = BATCH_HEADER_SIZE + n + count * RECORD_GROWS;
    if (!rc && want > INT32_MAX)
        rc = -EFBIG;
    if (!rc && want > *cap) {
        free(*out);
        *out = malloc(want);
        *cap = *out ? want : 0;
        rc = *out ? 0 : -ENOMEM;
    }
    if (!rc) {
        k.out = *out;
        k.at = *out + BATCH_HEADER_SIZE;
        rc = make(&k, &w, from, from + n);
    }
    free(own);
    return rc;
}
