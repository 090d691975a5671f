// A new segment can overwrite the file of a deleted one, whose old batches then follow the new ones, with valid CRCs. A small *marker* file
// beside it has the newest old timestamp (reuse_marker.h). This file encodes and parses the marker, and finds the end of the new batches
// for readers that do not know it: a batch is new if it has the next offset and a later timestamp than the marker (S19).
//
// If the marker is corrupt, only offsets are compared. A read error ends the search, and is returned.
#include "engine/log/format/reuse_marker.h"

#include "engine/base/bytes.h"
#include "engine/base/canary.h"
#include "engine/base/crc32c.h"
#include "engine/base/file_names.h"
#include "engine/batch/legacy.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void reuse_marker_path(char *out, size_t cap, const char *dir, int64_t base)
{
    (void)snprintf(out, cap, "%s/%020lld" REUSED_SUFFIX, dir, (long long)base);
}

int64_t reuse_marker_base(const char *name)
{
    int64_t base = file_name_offset(name);
    return base >= 0 && !strcmp(name + FILE_OFFSET_DIGITS, REUSED_SUFFIX) ? base : -1;
}

void reuse_marker_encode(uint8_t out[REUSE_MARKER_BYTES], int64_t old_ms)
{
    be64_store(out, (uint64_t)old_ms);
    be32_store(out + sizeof(old_ms), crc32c(0, out, sizeof(old_ms)));
}

int64_t reuse_marker_parse(const uint8_t *p, size_t n)
{
    bool valid = n == REUSE_MARKER_BYTES && be32_load(p + sizeof(int64_t)) == crc32c(0, p, sizeof(int64_t));
    return valid ? (int64_t)be64_load(p) : INT64_MIN;
}

bool reuse_batch_is_new(const struct batch_info *b, int64_t next, int64_t old_ms)
{
    return b->base_offset == next && (b->max_timestamp > old_ms || SL_CANARY(REUSE_TRUSTS_OFFSETS));
}

// Reads the header at `position` into *b. Returns 1 if a new batch with base offset `next` begins there and ends within the file, 0 if none
// does, or -errno.
static int header_at(const struct reused_file *f, uint64_t position, int64_t next, struct batch_info *b)
{
    uint8_t head[BATCH_HEADER_SIZE];
    uint32_t n = (uint32_t)SL_MIN(f->bytes - position, (uint64_t)sizeof(head));
    int rc = n ? f->read(f->arg, head, n, position) : 0;
    if (rc || !n)
        return rc;
    *b = (struct batch_info){0};
    rc = stored_parse(head, n, b);
    return (!rc || rc == -EAGAIN) && b->size && b->size <= f->bytes - position &&
           reuse_batch_is_new(b, next, f->old_ms) && b->last_offset_delta >= 0 &&
           b->last_offset_delta < INT64_MAX - next;
}

int64_t reused_file_end(const struct reused_file *f)
{
    struct batch_info b;
    uint64_t position = 0;
    uint64_t end = 0;
    int64_t next = f->base;
    int rc;
    while ((rc = header_at(f, position, next, &b)) > 0) {
        uint8_t *batch = malloc(b.size);
        rc = batch ? f->read(f->arg, batch, b.size, position) : -ENOMEM;
        position += b.size;
        next = batch_info_last_offset(&b) + 1;
        // The size is compared again, because a running broker may have overwritten the header since it was read.
        if (!rc && batch_size(batch) == b.size && stored_crc_ok(batch))
            end = position;
        free(batch);
        if (rc)
            break;
    }
    return rc ? rc : (int64_t)end;
}
