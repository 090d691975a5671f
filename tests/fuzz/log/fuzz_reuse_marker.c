// Markers and reused files of any content, with and without right CRCs: nothing is read outside the file, and the end that is found
// lies behind batches that are contiguous and younger than the marker, of which the last is valid (S19).
#include <stdlib.h>
#include <string.h>

#include "engine/base/crc32c.h"
#include "engine/batch/legacy.h"
#include "engine/log/format/reuse_marker.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const uint8_t *contents;

static int read_all(void *arg, void *to, uint32_t n, uint64_t position)
{
    SL_ASSERT(position + n <= ((const struct reused_file *)arg)->bytes);
    memcpy(to, contents + position, n);
    return 0;
}

static void check_marker(const uint8_t *p, size_t n)
{
    uint8_t again[REUSE_MARKER_BYTES];
    int64_t old_ms = reuse_marker_parse(p, n);
    reuse_marker_encode(again, old_ms);
    SL_ASSERT(old_ms == INT64_MIN || (n == sizeof(again) && !memcmp(again, p, n)));
}

// Makes batches of the bytes, with the offsets that are due and right CRCs. Their timestamps and numbers of records stay.
static void repair(uint8_t *p, size_t n, uint64_t offset)
{
    while (n >= BATCH_HEADER_SIZE) {
        size_t size = SL_MIN(n, (size_t)BATCH_HEADER_SIZE + p[BATCH_LEADER_EPOCH - 1]);
        batch_set_base_offset(p, (int64_t)offset);
        batch_set_length(p, (int32_t)size - BATCH_LOG_OVERHEAD);
        batch_set_magic(p, BATCH_MAGIC_V2);
        batch_set_crc(p, crc32c(0, p + BATCH_ATTRIBUTES, size - BATCH_ATTRIBUTES));
        offset += (uint64_t)batch_last_offset_delta(p) + 1;
        p += size;
        n -= size;
    }
}

static void check_end(struct reused_file *f)
{
    int64_t end = reused_file_end(f);
    int64_t next = f->base;
    struct batch_info b;
    SL_ASSERT(end >= 0 && (uint64_t)end <= f->bytes);
    for (int64_t at = 0; at < end; at += b.size) {
        SL_ASSERT(stored_parse(contents + at, (size_t)(end - at), &b) == 0);
        SL_ASSERT(b.base_offset == next && b.max_timestamp > f->old_ms);
        SL_ASSERT(at + b.size < end || stored_crc_ok(contents + at));
        next = batch_info_last_offset(&b) + 1;
    }
    f->bytes = (uint64_t)end;
    SL_ASSERT(reused_file_end(f) == end); // truncating there loses nothing
}

// A byte of flags, the marker, the base offset, the file.
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    enum { MARKER = 1, BASE = MARKER + REUSE_MARKER_BYTES, CONTENTS = BASE + sizeof(int64_t) };
    check_marker(data, size);
    if (size <= CONTENTS)
        return 0;
    struct reused_file f = {.base = (int64_t)(be64_load(data + BASE) & INT64_MAX),
                            .old_ms = data[0] & 1 ? (int64_t)be64_load(data + MARKER)
                                                  : reuse_marker_parse(data + MARKER, REUSE_MARKER_BYTES),
                            .bytes = size - CONTENTS,
                            .read = read_all,
                            .arg = &f};
    uint8_t *p = malloc(f.bytes);
    contents = memcpy(p, data + CONTENTS, f.bytes);
    if (data[0] & 2)
        repair(p, f.bytes, (uint64_t)f.base);
    if (data[0] & 4)
        p[(data[0] >> 3) * f.bytes / 32] ^= 1;
    check_end(&f);
    free(p);
    return 0;
}
