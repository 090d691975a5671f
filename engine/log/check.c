// Validates the stored batches of a segment as a stream of bytes, which may arrive in pieces of any size (check.h).
//
// For each batch, batch_check_feed parses the header and checks its length, offsets and leader epoch. It then sums the CRC over the
// pieces, and compares it at the batch's end. A header that is split between two pieces is collected first. Messages of the formats 0 and
// 1 have a CRC-32 instead of a CRC-32C. At the first mismatch the function returns false; it logs and repairs nothing.
#include "engine/log/check.h"

#include "engine/base/crc32c.h"
#include "engine/log/log_private.h"

#include <errno.h>
#include <string.h>
#include <zlib.h>

int64_t segment_end_offset(const struct segment *s)
{
    const struct log *l = log_of(s->log);
    int64_t end = log_segment_end(l, s);
    return end < 0 ? l->appended.offset : end;
}

bool batch_is_within(const struct batch_info *b, int64_t next, int64_t end)
{
    return b->base_offset >= next && b->base_offset < end && b->last_offset_delta >= 0 &&
           b->last_offset_delta < end - b->base_offset;
}

bool batch_epoch_matches(const struct segment *s, const struct batch_info *b)
{
    const struct log *l = log_of(s->log);
    // Older formats have no epoch, and neither have the batches that are converted from them.
    if (b->leader_epoch == BATCH_NO_LEADER_EPOCH || l->epochs_differ)
        return true;
    int32_t epoch = epoch_cache_for_offset(&l->epochs, batch_info_last_offset(b));
    return epoch < 0 || epoch == b->leader_epoch;
}

struct batch_check batch_check_at(const struct segment *s, uint32_t pos, int64_t next)
{
    return (struct batch_check){.pos = pos, .next = SL_MAX(next, s->base_offset)};
}

// Parses the header of the batch at c->pos, and checks all that needs no CRC. `end` is the segment's end offset.
static bool take_header(struct batch_check *c, const struct segment *s, int64_t end, const uint8_t *head,
                        uint32_t n)
{
    struct batch_info *b = &c->batch;
    if (stored_parse(head, n, b) == -EBADMSG || (uint64_t)c->pos + b->size > s->size ||
        !batch_is_within(b, c->next, end))
        return false;
    c->unconfirmed = c->got = c->crc = 0;
    return batch_epoch_matches(s, b);
}

// Adds the batch's next `n` bytes to its CRC; the first call includes the header. After the last byte it compares the CRC, and moves on
// to the next batch. Returns false if the CRC differs.
static bool take_bytes(struct batch_check *c, const uint8_t *p, uint32_t n)
{
    struct batch_info *b = &c->batch;
    if (b->magic < BATCH_MAGIC_V2) {
        uint32_t skip = c->got ? 0 : BATCH_MAGIC;
        c->crc = (uint32_t)crc32(c->crc, p + skip, n - skip);
    } else {
        uint32_t skip = c->got ? 0 : BATCH_ATTRIBUTES;
        c->crc = crc32c(c->crc, p + skip, n - skip);
    }
    c->got += n;
    if (c->got < b->size)
        return true;
    if (c->crc != b->crc)
        return false;
    c->unconfirmed = b->base_offset > c->next ? b->size : 0;
    c->pos += b->size;
    c->next = batch_info_last_offset(b) + 1;
    c->got = b->size = 0;
    return true;
}

// Returns how many bytes of a split header to collect. A message of an older format may be shorter than a batch's header.
static uint32_t header_bytes(const struct batch_check *c)
{
    bool is_batch = c->got > BATCH_MAGIC && batch_magic(c->head) >= BATCH_MAGIC_V2;
    return is_batch ? (uint32_t)BATCH_HEADER_SIZE : (uint32_t)LEGACY_HEADER_MAX;
}

// Checks the bytes that c->head has collected. Length and magic byte are checked even in an incomplete header, because clients look at
// those fields in the incomplete last batch of a fetch response too.
static bool take_split_header(struct batch_check *c, const struct segment *s, int64_t end)
{
    uint32_t n = c->got;
    if (n == header_bytes(c))
        return take_header(c, s, end, c->head, n) && take_bytes(c, c->head, n);
    return (n < BATCH_LOG_OVERHEAD || batch_length(c->head) >= LEGACY_MIN_LENGTH_V0) &&
           (n <= BATCH_MAGIC || batch_magic(c->head) <= BATCH_MAGIC_V2) && c->pos + n < s->size;
}

bool batch_check_feed(struct batch_check *c, const struct segment *s, const uint8_t *p, uint32_t n)
{
    int64_t end = segment_end_offset(s);
    bool valid = true;
    for (uint32_t k = 0; n && valid; p += k, n -= k) {
        if (!c->got && n >= BATCH_HEADER_SIZE && !take_header(c, s, end, p, n))
            return false;
        if (c->batch.size) {
            k = SL_MIN(n, c->batch.size - c->got);
            valid = take_bytes(c, p, k);
        } else {
            k = SL_MIN(n, header_bytes(c) - c->got);
            memcpy(c->head + c->got, p, k);
            c->got += k;
            valid = take_split_header(c, s, end);
        }
    }
    return valid;
}
