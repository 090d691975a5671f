// Compares local batches with a block of a remote object, to find out whether the two are of different histories (differ.h).
//
// batches_differ walks both sequences in the order of their offsets, and compares each pair of batches that share an offset. Equal base
// offsets and CRCs mean equal batches. Otherwise the header fields that a producer sets are compared, and then the CRCs of the
// decompressed records. A batch that is corrupt, compacted or converted proves nothing and is passed over. The walk ends at the first
// batch that cannot be parsed.
#include "engine/log/tier/differ.h"

#include "engine/base/crc32c.h"
#include "engine/batch/batch.h"
#include "engine/batch/compress.h"
#include "engine/batch/legacy.h"

#include <errno.h>

enum { DECOMPRESSED_MAX = 1 << 30 };

// Whether the batch is still as its producer wrote it. Other batches may differ between healthy replicas: compaction removes records and
// sets the delete horizon at different times on each, and followers convert old messages.
static bool is_as_produced(const struct batch_info *b)
{
    return b->magic == BATCH_MAGIC_V2 && b->leader_epoch >= 0 &&
           b->record_count == (int64_t)b->last_offset_delta + 1 &&
           !(b->attributes & BATCH_ATTR_DELETE_HORIZON);
}

// Returns the CRC of the batch's records after decompression, or -errno. The compressed bytes cannot be compared, because compaction may
// have given a batch the topic's codec.
static int64_t crc_of_records(const uint8_t *batch, const struct batch_info *b, void (*breathe)(void))
{
    struct decompress_ctx ctx = {0};
    struct decompressor d;
    uint32_t crc = 0;
    uint8_t *window = decompress_ctx_window(&ctx);
    ssize_t n = window ? decompressor_init(&d, &ctx, b->attributes & BATCH_ATTR_CODEC_MASK,
                                           batch + BATCH_RECORDS, b->size - BATCH_RECORDS, DECOMPRESSED_MAX)
                       : -ENOMEM;
    if (!n) {
        while ((n = decompressor_next(&d, window, COMPRESS_WINDOW)) > 0) {
            crc = crc32c(crc, window, (size_t)n);
            breathe();
        }
        decompressor_destroy(&d);
    }
    decompress_ctx_destroy(&ctx);
    return n ? n : (int64_t)crc;
}

// Compares the local batch at `p` with the remote batch at `q`, which share an offset. Returns 1 if they differ, 0, or -ENOMEM.
static int compare_batches(const uint8_t *p, const struct batch_info *a, const uint8_t *q,
                           const struct batch_info *b, void (*breathe)(void))
{
    if ((a->base_offset == b->base_offset && a->crc == b->crc) || !is_as_produced(a) || !is_as_produced(b) ||
        !stored_crc_ok(p))
        return 0;
    if (a->base_offset != b->base_offset || a->record_count != b->record_count ||
        a->base_timestamp != b->base_timestamp || a->max_timestamp != b->max_timestamp ||
        a->producer_id != b->producer_id || a->producer_epoch != b->producer_epoch)
        return 1;
    int64_t ours = crc_of_records(p, a, breathe), theirs = crc_of_records(q, b, breathe);
    return ours == -ENOMEM || theirs == -ENOMEM ? -ENOMEM : ours != theirs;
}

// Whether a local batch's base offset can be trusted. No CRC covers that field, so the next batch, or the log end, must continue it.
static bool is_in_place(const struct local_batches *x, uint32_t position, const struct batch_info *b)
{
    struct batch_info next = {.base_offset = position + b->size == x->n ? x->log_end : -1};
    int rc = stored_parse(x->p + position + b->size, x->n - position - b->size, &next);
    return (!rc || rc == -EAGAIN) && next.base_offset == batch_info_last_offset(b) + 1;
}

int batches_differ(const struct local_batches *x, const uint8_t *block, uint32_t bytes, void (*breathe)(void))
{
    struct batch_info a, b;
    uint32_t ours = 0, theirs = 0;
    int rc = 0;
    while (!rc && !stored_parse(x->p + ours, x->n - ours, &a) &&
           !stored_parse(block + theirs, bytes - theirs, &b)) {
        if (!is_in_place(x, ours, &a)) {
            ours += a.size;
            continue;
        }
        int64_t our_last = batch_info_last_offset(&a), their_last = batch_info_last_offset(&b);
        if (our_last >= b.base_offset && their_last >= a.base_offset)
            rc = compare_batches(x->p + ours, &a, block + theirs, &b, breathe);
        ours += our_last <= their_last ? a.size : 0;
        theirs += their_last <= our_last ? b.size : 0;
    }
    return rc;
}
