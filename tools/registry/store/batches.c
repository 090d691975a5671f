// This file takes fetched batches apart, and applies their records to the store.
#include "tools/registry/store/registry_private.h"

#include <errno.h>

#include "engine/batch/compress.h"
#include "engine/batch/legacy.h"

enum { PLAIN_MAX = 4 * BATCH_MAX, STEP = 64 << 10 };

struct unpacking {
    struct decompress_ctx ctx;
    struct sbuf plain;
    uint8_t
        *converted; // a batch made of messages of the old formats, which a topic from before Kafka 0.11 has
    size_t converted_cap;
};

static int decompress(struct unpacking *u, unsigned codec, const uint8_t *p, size_t n)
{
    struct decompressor d;
    ssize_t got = decompressor_init(&d, &u->ctx, codec, p, n, PLAIN_MAX);
    if (got)
        return (int)got;
    sbuf_reset(&u->plain);
    while (!(got = sbuf_reserve(&u->plain, STEP)) &&
           (got = decompressor_next(&d, (uint8_t *)u->plain.data + u->plain.len, STEP)) > 0)
        u->plain.len += (size_t)got;
    decompressor_destroy(&d);
    return (int)got;
}

static int64_t timestamp_of(const uint8_t *batch, const struct record *r)
{
    if (batch_attributes(batch) & BATCH_ATTR_LOG_APPEND_TIME)
        return batch_max_timestamp(batch);
    return (int64_t)((uint64_t)batch_base_timestamp(batch) + (uint64_t)r->timestamp_delta);
}

static int apply_records(struct registry *g, struct unpacking *u, const uint8_t *batch)
{
    unsigned codec = batch_attr_codec(batch_attributes(batch));
    const uint8_t *p = batch + BATCH_RECORDS;
    size_t n = batch_size(batch) - BATCH_HEADER_SIZE;
    struct record_iter it;
    struct record r;
    int rc = codec ? decompress(u, codec, p, n) : 0;
    if (rc)
        return rc;
    record_iter_init(&it, codec ? (const uint8_t *)u->plain.data : p, codec ? u->plain.len : n,
                     batch_record_count(batch));
    while ((rc = record_iter_next(&it, &r)) == 1) {
        int64_t offset = batch_base_offset(batch) + r.offset_delta;
        if (offset < g->offset)
            continue;
        registry_record_apply(&g->store, offset, timestamp_of(batch, &r), r.key, r.value);
        g->offset = offset + 1;
    }
    return rc;
}

static int apply_batch(struct registry *g, struct unpacking *u, const uint8_t *batch,
                       const struct batch_info *b)
{
    if (!stored_crc_ok(batch))
        return -EBADMSG;
    if (b->magic >= BATCH_MAGIC_V2)
        return batch_info_is_control(b) ? 0 : apply_records(g, u, batch);
    int rc = legacy_to_batch(&(struct legacy_unpack){.ctx = &u->ctx, .limit = PLAIN_MAX}, batch,
                             &u->converted, &u->converted_cap);
    return rc ? rc : apply_records(g, u, u->converted);
}

// A batch that cannot be read is not skipped: nobody knows which ids it has.
int registry_batches_apply(struct registry *g, const uint8_t *p, size_t n)
{
    struct unpacking u = {0};
    struct batch_info b;
    int rc = 0;
    for (size_t at = 0; at < n && !rc && !(rc = stored_parse(p + at, n - at, &b)); at += b.size) {
        if (batch_info_last_offset(&b) < g->offset)
            continue;
        rc = g->store.bytes > g->cfg.memory ? -ENOSPC : apply_batch(g, &u, p + at, &b);
        if (rc)
            break;
        g->doubt.landed |= b.base_offset == g->doubt.offset && b.crc == g->doubt.crc;
        g->offset = batch_info_last_offset(&b) + 1;
        g->batch_epoch = b.magic >= BATCH_MAGIC_V2 ? b.leader_epoch : -1;
    }
    decompress_ctx_destroy(&u.ctx);
    sbuf_free(&u.plain);
    free(u.converted);
    if (rc == -ENOSPC)
        return client_fail(
            g->reader, rc,
            "the schemas of topic %s take more than %zu KiB: raise sluice.registry.memory.bytes",
            g->cfg.topic, g->cfg.memory >> 10);
    if (rc && rc != -EAGAIN) // the response may end within a batch
        return client_fail(g->reader, rc, "topic %s has a damaged or oversized batch at offset %lld",
                           g->cfg.topic, (long long)g->offset);
    return 0;
}
