// Checkpoint images and blocks of producer files of any content, with and without a right crc: nothing is read outside them, and
// what is handed out lies inside.
#include <stdlib.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/crc32c.h"
#include "engine/log/journal/checkpoint.h"
#include "engine/log/journal/producer_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct bounds {
    const uint8_t *from, *to;
    uint32_t logs;
};

static int see(void *arg, const struct ckpt_head *h, const struct ckpt_log *l)
{
    struct bounds *b = arg;
    SL_ASSERT(++b->logs <= h->logs);
    SL_ASSERT(!l->producers == !l->producers_len && !l->epochs == !l->epochs_len && l->epochs_len % 12 == 0);
    SL_ASSERT(!l->producers || (l->producers >= b->from && l->producers + l->producers_len <= b->to));
    SL_ASSERT(!l->epochs || (l->epochs >= b->from && l->epochs + l->epochs_len <= b->to));
    return 0;
}

static void see_producer(void *block, const struct store_log_id *log, uint32_t index, const uint8_t *entry)
{
    SL_ASSERT(entry > (uint8_t *)block &&
              entry + PRODUCER_SNAPSHOT_ENTRY_SIZE <= (uint8_t *)block + IO_BLOCK);
}

static void walk_block(const uint8_t *data, size_t size)
{
    uint8_t block[IO_BLOCK] = {0};
    memcpy(block, data, SL_MIN(size, sizeof(block)));
    le32_store(block, crc32c(0, block + 4, sizeof(block) - 4));
    (void)producer_block_walk(block, see_producer, block);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    walk_block(data, size);
    size_t n = size - 1;
    uint8_t *p = malloc(n + 1);
    memcpy(p, data + 1, n);
    if ((data[0] & 1) && n >= 56) {
        memcpy(p, "SLUICECP\1\0\0", 12);
        p[8] += data[0] >> 1 & 3; // each version
        p[10] = le32_load(p + 48) != 0;
        le32_store(p + 12, crc32c(0, p + 16, n - 16));
    }
    struct bounds b = {p, p + n, 0};
    struct ckpt_head h;
    if (ckpt_walk(p, n, &h, see, &b) == 0) {
        SL_ASSERT(b.logs == h.logs);
        SL_ASSERT(ckpt_rebrand(p, n, &h.life, 7, 9) == 0);
        SL_ASSERT(ckpt_walk(p, n, &h, NULL, NULL) == 0 && h.shard == 7 && h.first_generation == 9);
    }
    free(p);
    return 0;
}
