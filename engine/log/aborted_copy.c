// This file writes and reads ABORTED_COPY_FILE (sluice.aborted.copy), which holds the .txnindex files of a log's closed segments one
// after the other. With the copy, startup reads one file for each log instead of one for each segment that has aborted transactions.
//
// The copy is encoded from the list in memory (aborted.h), and is written again once it lacks enough indexes. Startup uses a part of the
// copy in place of an index file only if the part matches that file's checksum (its *row* in ABORTED_SUMS_FILE), and the file has the
// same size and is older than the copy. So Kafka and earlier releases may change the indexes.
//
// The copy is only a hint. If it is missing, damaged or outdated, the index files are read. If space or memory is short, it is not
// written. Silent damage to an index file that was not read is left to the scrubber.
#include "engine/base/crc32c.h"
#include "engine/base/path_sizes.h"
#include "engine/base/sort.h"
#include "engine/io/file_error.h"
#include "engine/log/log_private.h"

#include <stdio.h>
#include <stdlib.h>

// The largest copy, and the largest index that goes into it, in bytes. A larger index is worth its own read.
enum { COPY_MAX = 16 << 20, INDEX_MAX = 128 << 10 };
// The copy is replaced when it lacks at least UNCOPIED_MIN indexes, and at least one in UNCOPIED_SHARE.
enum { UNCOPIED_MIN = 4, UNCOPIED_SHARE = 8 };

void log_aborted_read_copy(const struct log *l, struct aborted_copy *out)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    snprintf(path, sizeof(path), "%s/" ABORTED_COPY_FILE, l->dir);
    *out = (struct aborted_copy){0};
    if (fio_stat(path, &st) || fio_read_file(path, COPY_MAX, &out->p, &out->n))
        out->n = 0;
    else
        out->modified_ms = st.modified_ms;
}

// Returns the offset of the abort marker in the copy's entry `i`, or -1 if that entry cannot be decoded.
static int64_t marker_at(const struct aborted_copy *copy, size_t i)
{
    struct aborted_txn t;
    return aborted_txn_decode(copy->p + i * TXN_INDEX_ENTRY_SIZE, &t) ? -1 : t.last_offset;
}

// Returns the number of the first entry whose marker is at or after `offset`.
static size_t place_of(const struct aborted_copy *copy, int64_t offset)
{
    return SL_LOWER_BOUND(size_t, i, copy->n / TXN_INDEX_ENTRY_SIZE, marker_at(copy, i) < offset);
}

const uint8_t *log_aborted_find_copy(const struct log *l, const struct aborted_copy *copy, const char *path,
                                     int64_t base, int64_t next, size_t *n)
{
    const struct aborted_sums *rows = &l->aborted.known;
    struct io_stat st;
    uint32_t k = SL_LOWER_BOUND(uint32_t, i, rows->n, rows->v[i].lowest < base);
    size_t from = place_of(copy, base), to = place_of(copy, next);
    if (k == rows->n || from >= to)
        return NULL;
    const uint8_t *p = copy->p + from * TXN_INDEX_ENTRY_SIZE;
    *n = (to - from) * TXN_INDEX_ENTRY_SIZE;
    bool matches = rows->v[k].lowest == marker_at(copy, from) &&
                   rows->v[k].highest == marker_at(copy, to - 1) && rows->v[k].crc == crc32c(0, p, *n);
    return matches && !fio_stat(path, &st) && st.size == *n && st.modified_ms < copy->modified_ms ? p : NULL;
}

// Consecutive writes of the same segment's index count once.
void log_aborted_note_uncopied(struct log *l, int64_t base, size_t bytes)
{
    struct aborted_list *x = &l->aborted;
    x->uncopied += bytes <= INDEX_MAX && (base != x->last_written || !x->uncopied);
    x->last_written = base;
}

// Appends the entries of the segment [base, next) to `out`, unless they exceed one of the size limits.
static int append_segment(const struct aborted_list *x, int64_t base, int64_t next, struct sbuf *out)
{
    uint8_t entry[TXN_INDEX_ENTRY_SIZE];
    uint32_t from = SL_LOWER_BOUND(uint32_t, i, x->n, x->v[i].last_offset < base);
    uint32_t to = SL_LOWER_BOUND(uint32_t, i, x->n, x->v[i].last_offset < next);
    size_t bytes = (to - from) * sizeof(entry);
    int rc = 0;
    if (bytes > INDEX_MAX || out->len + bytes > COPY_MAX)
        return 0;
    for (uint32_t i = from; i < to && !rc; i++) {
        aborted_txn_encode(&x->v[i], entry);
        rc = sbuf_append(out, entry, sizeof(entry));
    }
    return rc;
}

int log_aborted_write_copy(struct log *l, const char *dir)
{
    char path[SL_PATH_BYTES];
    struct sbuf image = {0};
    int rc = 0;
    if (l->aborted.known.n < UNCOPIED_MIN)
        return 0;
    const struct segment *s = log_segment_behind(l, -1);
    for (int64_t next; !rc && s && (next = log_segment_end(l, s)) >= 0; s = log_segment_behind(l, next - 1)) {
        rc = append_segment(&l->aborted, s->base_offset, next, &image);
        if (reactor_turn_spent(l->env->r))
            fiber_yield();
    }
    snprintf(path, sizeof(path), "%s/" ABORTED_COPY_FILE, dir);
    if (!rc && image.len)
        rc = fio_write_file(path, image.data, image.len);
    sbuf_free(&image);
    return io_is_shortage(rc) ? 0 : rc;
}

int log_aborted_refresh_copy(struct log *l)
{
    struct aborted_list *x = &l->aborted;
    if (x->uncopied < SL_MAX((uint32_t)UNCOPIED_MIN, x->known.n / UNCOPIED_SHARE))
        return 0;
    x->uncopied = 0;
    return log_aborted_write_copy(l, l->dir);
}
