// A cache ring's entries: any bytes, as they are and under correct CRCs. What is accepted lies inside them, and encodes to the same bytes.
#include <stdlib.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/crc32c.h"
#include "engine/batch/batch.h"
#include "engine/log/journal/cache_ring_format.h"

enum { AT_CRC = 8, AT_BYTES = 12, AT_HEAD_BYTES = 52, BLOCK = 4096 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static const struct sl_uuid life = {{'r', 'u', 'n', [8] = 'm', 'a', 'r', 'k', 'e', 'r'}};

static void decode(const uint8_t *p, size_t n)
{
    struct ring_entry e;
    uint64_t size = ring_entry_decode(&e, &life, p, n);
    if (!size || size > n)
        return;
    SL_ASSERT(size % RING_ALIGN == 0 && e.head_bytes < BLOCK && e.head_bytes <= e.position);
    SL_ASSERT(e.batch + e.bytes <= p + size && batch_size(e.batch) == e.bytes && batch_crc_ok(e.batch));
    SL_ASSERT((uint64_t)e.position + e.bytes <= INT32_MAX && batch_base_offset(e.batch) >= e.previous_end);
    uint8_t *again = malloc(size);
    SL_ASSERT(again);
    ring_entry_encode(&e, &life, again);
    SL_ASSERT(memcmp(again, p, RING_ENTRY_HEADER + (size_t)e.head_bytes + e.bytes) == 0);
    free(again);
    SL_ASSERT(ring_entry_decode(&e, &life, p, size - 1) == size);
}

// As cache_ring_format.h describes them. With `fitted` the batch gets the entry's length and its magic too.
static void seal(uint8_t *p, size_t n, bool fitted)
{
    uint64_t head = le32_load(p + AT_HEAD_BYTES), bytes = le32_load(p + AT_BYTES);
    memcpy(p, ring_marker(&life), RING_MARKER_BYTES);
    if (RING_ENTRY_HEADER + head + BATCH_HEADER_SIZE > n)
        return;
    uint8_t *batch = p + RING_ENTRY_HEADER + head;
    if (fitted && bytes >= BATCH_HEADER_SIZE && RING_ENTRY_HEADER + head + bytes <= n) {
        batch_set_length(batch, (int32_t)(bytes - BATCH_LOG_OVERHEAD));
        batch_set_magic(batch, BATCH_MAGIC_V2);
        batch_seal(batch);
    }
    size_t covered = RING_ENTRY_HEADER - AT_BYTES + head + BATCH_ATTRIBUTES;
    le32_store(p + AT_CRC, crc32c(crc32c(0, life.b, sizeof(life.b)), p + AT_BYTES, covered));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    decode(data, n);
    uint8_t *sealed = n >= RING_ENTRY_HEADER ? malloc(n) : NULL;
    if (!sealed)
        return 0;
    memcpy(sealed, data, n);
    seal(sealed, n, false);
    decode(sealed, n);
    seal(sealed, n, true);
    decode(sealed, n);
    free(sealed);
    return 0;
}
