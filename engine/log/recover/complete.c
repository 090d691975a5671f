// This file checks whether a copy of a cleanly closed log has all its segments, without opening the log.
#include "engine/log/recover/recover.h"

#include "engine/base/canary.h"
#include "engine/batch/batch.h"
#include "engine/log/format/textfiles.h"

enum { PATH_BYTES = 1500 };

// The position in the last entry of a segment's index; 0 if there is none.
static uint64_t last_indexed(const char *dir, int64_t base)
{
    char path[PATH_BYTES];
    uint8_t position[4];
    struct io_stat st;
    text_segment_path(path, sizeof(path), dir, base, "index");
    io_file f = fio_stat(path, &st) || st.size < OFFSET_INDEX_ENTRY_SIZE ? -1 : fio_open(path, IO_RDONLY, 0);
    if (f < 0)
        return 0;
    int n = fio_read(f, position, sizeof(position), st.size - sizeof(position));
    (void)fio_close(f);
    return n == (int)sizeof(position) ? be32_load(position) : 0;
}

// The offset after the last batch, if batches lead from `position` to the end of the file; otherwise -1.
static int64_t walk_to_end(io_file f, uint64_t position, uint64_t size)
{
    uint8_t header[BATCH_HEADER_SIZE];
    uint64_t end = UINT64_MAX;
    for (; position < size; position += batch_size(header)) {
        if (fio_read(f, header, sizeof(header), position) != (int)sizeof(header) ||
            batch_magic(header) != 2 || batch_length(header) < BATCH_HEADER_SIZE - BATCH_LOG_OVERHEAD)
            return -1;
        end = (uint64_t)batch_base_offset(header) + (uint64_t)batch_last_offset_delta(header) + 1;
    }
    return position == size ? (int64_t)end : -1;
}

// Whether the segment's batches are known to end below `offset`. Damage and old message formats prove nothing here.
static bool ends_below(const char *dir, int64_t base, int64_t offset)
{
    char path[PATH_BYTES];
    struct io_stat st;
    text_segment_path(path, sizeof(path), dir, base, "log");
    if (fio_stat(path, &st))
        return false;
    if (!st.size)
        return base < offset;
    io_file f = fio_open(path, IO_RDONLY, 0);
    if (f < 0)
        return false;
    int64_t end = walk_to_end(f, last_indexed(dir, base), st.size);
    (void)fio_close(f);
    return end >= 0 && end < offset;
}

// A clean close writes a producer snapshot at the log's end.
static bool has_gap(const char *dir, const struct recover_dir *d, bool compacted)
{
    const struct offsets *logs = &d->logs;
    int64_t end = recover_last_snapshot(d);
    if (!logs->n)
        return end > 0;
    for (uint32_t i = 0; i + 1 < logs->n && !compacted; i++)
        if (ends_below(dir, logs->v[i], logs->v[i + 1]))
            return true;
    return ends_below(dir, logs->v[logs->n - 1], end);
}

uint64_t recover_needed_bytes(const struct log *l)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < l->segments_n; i++)
        if (i + 1 == l->segments_n || l->segments[i + 1]->base_offset > l->log_start)
            bytes += l->segments[i]->size;
    return bytes;
}

bool recover_has_gap(const struct log *l)
{
    for (uint32_t i = 0; i + 1 < l->segments_n; i++)
        if (l->segments[i + 1]->base_offset > l->log_start &&
            ends_below(l->dir, l->segments[i]->base_offset, l->segments[i + 1]->base_offset))
            return true;
    return false;
}

static bool is_smaller(const char *dir, const struct recover_dir *d, int64_t bytes)
{
    char path[PATH_BYTES];
    for (uint32_t i = 0; i < d->logs.n && bytes > 0; i++) {
        struct io_stat st;
        text_segment_path(path, sizeof(path), dir, d->logs.v[i], "log");
        bytes -= fio_stat(path, &st) ? 0 : (int64_t)st.size;
    }
    return bytes > 0;
}

int recover_lacks_segment(const char *dir, int64_t bytes, bool compacted)
{
    struct recover_dir d = {0};
    int rc = recover_list_names(dir, &d);
    if (!rc)
        rc = recover_missing_segment(&d) >= 0 ||
             (is_smaller(dir, &d, bytes) && !SL_CANARY(COPY_SIZE_UNNOTICED)) ||
             (has_gap(dir, &d, compacted) && !SL_CANARY(COPY_GAP_UNNOTICED));
    recover_dir_free(&d);
    return rc;
}
