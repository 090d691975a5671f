// Any bytes as a produced message set, and as a stored batch of any format. Bit 0 of the first byte chooses the old format, and
// bit 1 has the outer CRC put right, so that the fuzzer gets behind it. What comes out is sound in the eyes of the other readers.
#include "engine/batch/legacy.h"
#include "engine/batch/transcode.h"
#include "engine/batch/validate.h"

#include <errno.h>
#include <stdlib.h>
#include <zlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { MEMORY_MAX = 4 << 20, PAUSES_MAX = 200, BATCH_MAX = 1 << 20 };

static int reserve(void *arg, size_t bytes)
{
    return bytes > MEMORY_MAX ? -ENOBUFS : 0;
}

static int count_pause(void *arg)
{
    return ++*(int *)arg > PAUSES_MAX ? -ECANCELED : 0;
}

static void mend_crc(uint8_t *p, size_t n)
{
    struct batch_info b;
    for (size_t at = 0; !stored_parse(p + at, n - at, &b); at += b.size) {
        if (b.magic == BATCH_MAGIC_V2)
            batch_seal(p + at);
        else
            be32_store(p + at + BATCH_LEADER_EPOCH,
                       (uint32_t)crc32(0, p + at + BATCH_MAGIC, b.size - BATCH_MAGIC));
    }
}

static void down(struct transcoder *t, const uint8_t *p, uint8_t magic)
{
    struct batch_info b;
    bool copied = batch_magic(p) <= magic;
    t->out.len = 0;
    (void)transcode_down(t, &(struct transcode_down){.magic = magic, .limit = 1000}, p);
    for (size_t at = 0; at < t->out.len; at += b.size) {
        SL_ASSERT(legacy_parse(t->out.p + at, t->out.len - at, &b) == 0);
        SL_ASSERT(copied || (b.magic == magic && legacy_crc_ok(t->out.p + at)));
    }
}

static void up(struct transcoder *t, uint8_t *p, size_t n, uint8_t magic)
{
    static struct decompress_ctx ctx;
    static struct validate_result res;
    const struct validate_rules rules = {.timestamp_before_max_ms = INT64_MAX,
                                         .timestamp_after_max_ms = INT64_MAX,
                                         .max_message_bytes = BATCH_MAX,
                                         .segment_bytes = BATCH_MAX,
                                         .origin = VALIDATE_CLIENT};
    const struct transcode_up to = {BATCH_MAX, TRANSCODE_SAME_CODEC, COMPRESS_LEVEL_DEFAULT};
    if (transcode_up(t, &to, p, n))
        return;
    uint8_t *batch = malloc(t->out.len);
    memcpy(batch, t->out.p, t->out.len);
    int16_t error = validate_batch(&rules, &ctx, batch, t->out.len, &res);
    SL_ASSERT(error == KERR_NONE || error == KERR_INVALID_TIMESTAMP);
    down(t, batch, magic);
    free(batch);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    int pauses = 0;
    struct transcoder t = {.host = {reserve, count_pause, &pauses, MEMORY_MAX}};
    struct batch_info b;
    if (size < 2)
        return 0;
    size_t n = size - 1;
    uint8_t *p = malloc(n);
    memcpy(p, data + 1, n);
    if (data[0] & 2)
        mend_crc(p, n);
    if (!stored_parse(p, n, &b))
        down(&t, p, data[0] & 1);
    up(&t, p, n, data[0] & 1);
    transcoder_destroy(&t);
    free(p);
    return 0;
}
