// Encodes and decodes the entries of a cache ring, the copy of write.caching batches in the page cache. cache_ring_format.h has the layout.
// After a crash a ring's file has stale and torn entries among the valid ones. So decoding checks the marker, the entry's CRC, the batch's
// own CRC and the ranges of the fields, and reports "no entry" if any check fails. `life` is the id of the broker's run.
#include "engine/log/journal/cache_ring_format.h"

#include "engine/base/bytes.h"
#include "engine/base/crc32c.h"
#include "engine/batch/batch.h"
#include "engine/log/journal/journal_private.h"

#include <stdio.h>
#include <string.h>

// Positions of the header's fields, in bytes.
enum ring_field {
    R_CRC = RING_MARKER_BYTES,
    R_BYTES = 12,
    R_TOPIC = 16,
    R_PARTITION = 32,
    R_INCARNATION = 36,
    R_SEGMENT = 40,
    R_POSITION = 48,
    R_HEAD_BYTES = 52,
    R_PREVIOUS_END = 56,
    R_GENERATION = 64,
    R_RESETS = 68,
};
SL_STATIC_ASSERT(R_RESETS + 4 == RING_ENTRY_HEADER && RING_ENTRY_HEADER % RING_ALIGN == 0, "no holes");

// Covers the header after the CRC, the head, and those first bytes of the batch that the batch's own CRC leaves out.
static uint32_t entry_crc(const uint8_t *entry, uint32_t head_bytes, const uint8_t *batch,
                          const struct sl_uuid *life)
{
    uint32_t crc =
        crc32c(jgroup_crc_seed(life), entry + R_BYTES, RING_ENTRY_HEADER - R_BYTES + (size_t)head_bytes);
    return crc32c(crc, batch, BATCH_ATTRIBUTES);
}

size_t ring_entry_encode_front(const struct ring_entry *e, const struct sl_uuid *life, uint8_t *out)
{
    memcpy(out, ring_marker(life), RING_MARKER_BYTES);
    le32_store(out + R_BYTES, e->bytes);
    memcpy(out + R_TOPIC, e->topic_id.b, sizeof(e->topic_id.b));
    le32_store(out + R_PARTITION, (uint32_t)e->partition);
    le32_store(out + R_INCARNATION, e->incarnation);
    le64_store(out + R_SEGMENT, (uint64_t)e->segment_base);
    le32_store(out + R_POSITION, e->position);
    le32_store(out + R_HEAD_BYTES, e->head_bytes);
    le64_store(out + R_PREVIOUS_END, (uint64_t)e->previous_end);
    le32_store(out + R_GENERATION, e->generation);
    le32_store(out + R_RESETS, e->resets);
    if (e->head_bytes)
        memcpy(out + RING_ENTRY_HEADER, e->head, e->head_bytes);
    le32_store(out + R_CRC, entry_crc(out, e->head_bytes, e->batch, life));
    return RING_ENTRY_HEADER + (size_t)e->head_bytes;
}

void ring_entry_encode(const struct ring_entry *e, const struct sl_uuid *life, uint8_t *out)
{
    size_t front = ring_entry_encode_front(e, life, out);
    le64_store(out + ring_entry_size(e->head_bytes, e->bytes) - RING_ALIGN, 0);
    memcpy(out + front, e->batch, e->bytes);
}

// Checks the batch and its CRC, and that offsets and positions are in ranges with which recovery can compute without overflow.
static bool is_sound(const struct ring_entry *e)
{
    struct batch_info b;
    return !batch_parse(e->batch, e->bytes, &b) && b.size == e->bytes && batch_crc_ok(e->batch) &&
           e->bytes <= (uint32_t)INT32_MAX - SL_MIN(e->position, (uint32_t)INT32_MAX) &&
           e->segment_base >= 0 && e->previous_end >= e->segment_base && b.base_offset >= e->previous_end &&
           b.last_offset_delta >= 0 && b.base_offset < INT64_MAX - b.last_offset_delta;
}

uint64_t ring_entry_decode(struct ring_entry *e, const struct sl_uuid *life, const uint8_t *p, size_t n)
{
    if (n >= RING_MARKER_BYTES && memcmp(p, ring_marker(life), RING_MARKER_BYTES) != 0)
        return 0;
    if (n < RING_ENTRY_HEADER)
        return RING_ENTRY_HEADER;
    *e = (struct ring_entry){.partition = (int32_t)le32_load(p + R_PARTITION),
                             .incarnation = le32_load(p + R_INCARNATION),
                             .segment_base = (int64_t)le64_load(p + R_SEGMENT),
                             .previous_end = (int64_t)le64_load(p + R_PREVIOUS_END),
                             .position = le32_load(p + R_POSITION),
                             .generation = le32_load(p + R_GENERATION),
                             .resets = le32_load(p + R_RESETS),
                             .head_bytes = le32_load(p + R_HEAD_BYTES),
                             .bytes = le32_load(p + R_BYTES)};
    memcpy(e->topic_id.b, p + R_TOPIC, sizeof(e->topic_id.b));
    if (e->bytes < BATCH_HEADER_SIZE || (e->head_bytes && e->head_bytes != e->position % JOURNAL_BLOCK))
        return 0;
    uint64_t covered = (uint64_t)RING_ENTRY_HEADER + e->head_bytes + BATCH_ATTRIBUTES;
    if (n < covered) // the batch's length is trusted only once the CRC has matched
        return covered;
    e->head = p + RING_ENTRY_HEADER;
    e->batch = e->head + e->head_bytes;
    if (le32_load(p + R_CRC) != entry_crc(p, e->head_bytes, e->batch, life))
        return 0;
    uint64_t size = ring_entry_size(e->head_bytes, e->bytes);
    return size > n || is_sound(e) ? size : 0;
}

void ring_file_path(const char *dir, const struct sl_uuid *life, uint32_t shard, uint64_t number, char *out,
                    size_t cap)
{
    const uint8_t *id = life->b;
    (void)snprintf(out, cap, "%s/%02x%02x%02x%02x-s%u-r%llu" RING_FILE_SUFFIX, dir, id[0], id[1], id[2],
                   id[3], shard, (unsigned long long)number);
}
