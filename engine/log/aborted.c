#include "engine/log/aborted.h"

#include "engine/base/bytes.h"
#include "engine/base/canary.h"
#include "engine/base/crc32c.h"
#include "engine/base/sort.h"
#include "engine/base/vec.h"
#include "engine/io/file_error.h"
#include "engine/log/format/textfiles.h"
#include "engine/log/log_private.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FILE_MAX = 1 << 30, SUMS_ROW = 20 };

void aborted_list_free(struct aborted_list *x)
{
    free(x->v);
    *x = (struct aborted_list){0};
}

static void push(struct log *l, const struct aborted_txn *t)
{
    struct aborted_list *x = &l->aborted;
    if (!VEC_ROOM(x->v, x->n, x->cap)) // the marker is in the journal and cannot be taken back
        sl_panic("%s-%d: out of memory for aborted transactions", l->topic, l->partition);
    x->v[x->n++] = *t;
}

void log_aborted_add(struct log *l, const struct producer_completed *done)
{
    const struct aborted_list *x = &l->aborted;
    if (done->first_offset < 0 || !done->aborted || (x->n && x->v[x->n - 1].last_offset >= done->last_offset))
        return;
    push(l, &(struct aborted_txn){.producer_id = done->producer_id,
                                  .first_offset = done->first_offset,
                                  .last_offset = done->last_offset,
                                  .last_stable_offset = done->last_stable_offset});
}

// The first entry whose marker is at or behind `offset`.
static uint32_t lower(const struct aborted_list *x, int64_t offset)
{
    return SL_LOWER_BOUND(uint32_t, i, x->n, x->v[i].last_offset < offset);
}

static void erase(struct aborted_list *x, uint32_t from, uint32_t to)
{
    if (from == to)
        return;
    memmove(x->v + from, x->v + to, (x->n - to) * sizeof(*x->v));
    x->n -= to - from;
}

void log_aborted_cut_start(struct log *l, int64_t start)
{
    erase(&l->aborted, 0, lower(&l->aborted, start));
}

void log_aborted_cut_end(struct log *l, int64_t end)
{
    uint32_t kept = lower(&l->aborted, end);
    l->aborted.sums_stale |= kept < l->aborted.n;
    l->aborted.n = kept;
    l->aborted.written = SL_MIN(l->aborted.written, end);
    l->aborted.loaded_end = SL_MIN(l->aborted.loaded_end, end);
    l->aborted.verified_stable = 0;
}

const struct aborted_txn *log_aborted_at(const struct log *l, int64_t offset)
{
    uint32_t i = lower(&l->aborted, offset);
    return i < l->aborted.n && l->aborted.v[i].last_offset == offset ? &l->aborted.v[i] : NULL;
}

void log_aborted_keep(struct log *l, int64_t base, int64_t next, const int64_t *offsets, uint32_t n)
{
    struct aborted_list *x = &l->aborted;
    uint32_t from = lower(x, base), to = lower(x, next), kept = from, k = 0;
    for (uint32_t i = from; i < to; i++) {
        while (k < n && offsets[k] < x->v[i].last_offset)
            k++;
        if (k < n && offsets[k] == x->v[i].last_offset)
            x->v[kept++] = x->v[i];
    }
    x->sums_stale |= kept < to;
    erase(x, kept, to);
}

uint32_t log_aborted_between(const struct log *l, int64_t from, int64_t upto, struct aborted_txn **out)
{
    const struct aborted_list *x = &l->aborted;
    uint32_t n = 0;
    bool stop = false;
    *out = NULL;
    if (SL_CANARY(ABORTED_NOT_TOLD))
        return 0;
    for (uint32_t i = lower(x, from); i < x->n && !stop; i++)
        n += aborted_txn_match(&x->v[i], from, upto, &stop);
    if (!n)
        return 0;
    if (!(*out = malloc(n * sizeof(**out))))
        sl_panic("%s-%d: out of memory for aborted transactions", l->topic, l->partition);
    n = 0;
    stop = false;
    for (uint32_t i = lower(x, from); i < x->n && !stop; i++)
        if (aborted_txn_match(&x->v[i], from, upto, &stop))
            (*out)[n++] = x->v[i];
    return n;
}

static int by_first(const void *a, const void *b)
{
    const struct aborted_txn *x = a, *y = b;
    return (x->first_offset > y->first_offset) - (x->first_offset < y->first_offset);
}

int64_t log_aborted_first_unreplicated(const struct log *l)
{
    int64_t first = INT64_MAX;
    for (uint32_t i = lower(&l->aborted, l->visible.offset); i < l->aborted.n; i++)
        first = SL_MIN(first, l->aborted.v[i].first_offset);
    return first;
}

int log_aborted_begun(const struct log *l, int64_t end, struct aborted_txn **out, uint32_t *n)
{
    const struct aborted_list *x = &l->aborted;
    uint32_t decided = lower(x, l->visible.offset);
    *n = 0;
    *out = malloc((decided + 1) * sizeof(**out));
    if (!*out)
        return -ENOMEM;
    for (uint32_t i = 0; i < decided; i++)
        if (x->v[i].first_offset < end)
            (*out)[(*n)++] = x->v[i];
    qsort(*out, *n, sizeof(**out), by_first);
    return 0;
}

// Most logs have none behind the reader, and then nothing is walked over.
uint32_t log_aborted_read(const struct log *l, const struct log_read *rd, struct aborted_txn **out)
{
    *out = NULL;
    if (lower(&l->aborted, rd->offset) == l->aborted.n)
        return 0;
    return log_aborted_between(l, rd->offset, log_read_end(rd), out);
}

// ---- files ----------------------------------------------------------------------------------------------------------------
static void path_of(const struct log *l, int64_t base, char *out, size_t cap)
{
    text_segment_path(out, cap, l->dir, base, "txnindex");
}

static int load_file(struct log *l, int64_t base)
{
    char path[1500];
    uint8_t *p = NULL;
    size_t len = 0;
    struct aborted_txn t;
    path_of(l, base, path, sizeof(path));
    int rc = fio_read_file(path, FILE_MAX, &p, &len);
    if (!rc && txn_index_check(p, len, base) < 0)
        rc = -EBADMSG;
    for (size_t at = 0; at < len && !rc; at += TXN_INDEX_ENTRY_SIZE) {
        rc = aborted_txn_decode(p + at, &t);
        if (!rc && l->aborted.n && l->aborted.v[l->aborted.n - 1].last_offset >= t.last_offset)
            rc = -EBADMSG; // of the segment before it
        if (!rc)
            push(l, &t);
    }
    free(p);
    if (rc == -EBADMSG)
        sl_log(SL_WARN, "log", "%s is damaged: it is made anew from the batches", path);
    return rc == -ENOENT ? 0 : rc;
}

int log_aborted_load(struct log *l, const int64_t *bases, uint32_t n)
{
    int rc = 0;
    aborted_list_free(&l->aborted);
    for (uint32_t i = 0; i < n && !rc; i++)
        rc = load_file(l, bases[i]);
    if (rc != -EBADMSG) {
        l->aborted.written = l->aborted.n ? l->aborted.v[l->aborted.n - 1].last_offset + 1 : 0;
        return rc;
    }
    aborted_list_free(&l->aborted);
    l->aborted.lost = true;
    return 0;
}

// Those of the list's places [from, to).
static int write_file(struct log *l, int64_t base, uint32_t from, uint32_t to)
{
    char path[1500];
    size_t n = (size_t)(to - from) * TXN_INDEX_ENTRY_SIZE;
    uint8_t *p = malloc(n + 1);
    if (!p)
        return -ENOMEM;
    for (uint32_t i = from; i < to; i++)
        aborted_txn_encode(&l->aborted.v[i], p + (size_t)(i - from) * TXN_INDEX_ENTRY_SIZE);
    path_of(l, base, path, sizeof(path));
    l->aborted.sums_stale = true;
    int rc = fio_write_file(path, p, n);
    free(p);
    return rc;
}

int log_aborted_write_segment(struct log *l, int64_t base, int64_t next)
{
    uint32_t from = lower(&l->aborted, base), to = lower(&l->aborted, next);
    return from == to ? 0 : write_file(l, base, from, to);
}

static int rewrite_segment(struct log *l, int64_t base, int64_t next)
{
    char path[1500];
    if (lower(&l->aborted, base) < lower(&l->aborted, next))
        return log_aborted_write_segment(l, base, next);
    path_of(l, base, path, sizeof(path));
    int rc = fio_unlink(path, false);
    l->aborted.sums_stale |= !rc;
    return rc && rc != -ENOENT ? rc : fio_sync_dir(l->dir);
}

int log_aborted_rewrite_active(struct log *l)
{
    return rewrite_segment(l, log_active(l)->base_offset, INT64_MAX);
}

// Files that cannot be written now stay wrong, and are verified again after the next start.
int log_aborted_replace(struct log *l, int64_t from, int64_t upto, const struct aborted_txn *v, uint32_t n)
{
    struct aborted_list *x = &l->aborted;
    for (; n && v->last_offset < l->log_start; n--)
        v++;
    uint32_t at = lower(x, from), had = lower(x, upto) - at;
    if (had == n && (!n || !memcmp(x->v + at, v, n * sizeof(*v))))
        return 0;
    erase(x, at, at + had);
    for (uint32_t i = 0; i < n; i++)
        push(l, &v[i]);
    if (n) {
        memmove(x->v + at + n, x->v + at, (x->n - n - at) * sizeof(*v));
        memcpy(x->v + at, v, n * sizeof(*v));
    }
    int rc = 0;
    fiber_lock(&l->io_lock);
    for (struct segment *s = log_segment_for(l, from, NULL); s && s->base_offset < upto && !rc;
         s = log_segment_behind(l, s->base_offset)) {
        int64_t next = log_segment_end(l, s);
        rc = rewrite_segment(l, s->base_offset, SL_MIN(next < 0 ? INT64_MAX : next, l->durable.offset));
    }
    rc = rc ? rc : log_aborted_write_sums(l);
    if (rc == -EIO)
        log_broken(l, rc);
    fiber_unlock(&l->io_lock);
    return rc == -EIO ? rc : 1;
}

int log_aborted_recovered(struct log *l)
{
    bool too_many = l->aborted.lost ||
                    lower(&l->aborted, l->appended.offset) < l->aborted.n; // a cut did not get to the file
    int rc = l->aborted.lost ? log_aborted_scan(l) : 0;
    l->aborted.sums_stale |= too_many;
    log_aborted_cut_start(l, l->log_start);
    log_aborted_cut_end(l, l->appended.offset);
    l->aborted.loaded_end = l->appended.offset;
    if (!rc && too_many && l->segments_n)
        rc = log_aborted_rewrite_active(l);
    return rc ? rc : log_aborted_write(l);
}

int log_aborted_sync(struct log *l)
{
    const struct aborted_list *x = &l->aborted;
    if (!x->n || x->v[x->n - 1].last_offset < x->written || !gate_enter(&l->gate))
        return 0;
    int64_t end = x->v[x->n - 1].last_offset + 1;
    fiber_lock(&l->io_lock);
    int rc = log_wait_durable(l, SL_MIN(end, l->appended.offset)); // it may have been cut meanwhile
    rc = rc ? rc : log_aborted_write(l);
    fiber_unlock(&l->io_lock);
    gate_leave(&l->gate);
    return rc;
}

// The list may grow meanwhile, at its end, or lose what lies below the log start.
int log_aborted_write(struct log *l)
{
    int64_t end = l->durable.offset, at = l->aborted.written;
    int rc = 0;
    while (!rc && at < end) {
        uint32_t i = lower(&l->aborted, at), k;
        struct segment *s = i < l->aborted.n ? log_segment_for(l, l->aborted.v[i].last_offset, &k) : NULL;
        if (!s || l->aborted.v[i].last_offset >= end)
            break;
        int64_t next = k + 1 < l->segments_n ? SL_MIN(l->segments[k + 1]->base_offset, end) : end;
        rc = log_aborted_write_segment(l, s->base_offset, next);
        at = next;
    }
    if (!rc)
        l->aborted.written = SL_MAX(l->aborted.written, end);
    return rc ? rc : log_aborted_write_sums(l);
}

// ---- checksums ------------------------------------------------------------------------------------------------------------
static void sums_path(const struct log *l, char *out, size_t cap)
{
    snprintf(out, cap, "%s/" ABORTED_SUMS_FILE, l->dir);
}

// Of the list's places [from, to).
static uint32_t sum_of(const struct aborted_list *x, uint32_t from, uint32_t to)
{
    uint8_t entry[TXN_INDEX_ENTRY_SIZE];
    uint32_t crc = 0;
    for (uint32_t i = from; i < to; i++) {
        aborted_txn_encode(&x->v[i], entry);
        crc = crc32c(crc, entry, sizeof(entry));
    }
    return crc;
}

// Returns how many entries the rows cover, or -1 if one does not match.
static int64_t compare_sums(const struct aborted_list *x, int64_t first, const uint8_t *rows, size_t n)
{
    int64_t covered = 0;
    for (const uint8_t *row = rows; n >= SUMS_ROW; row += SUMS_ROW, n -= SUMS_ROW) {
        int64_t lowest = (int64_t)be64_load(row), highest = (int64_t)be64_load(row + 8);
        if (lowest < first) // retention has removed that segment
            continue;
        uint32_t from = lower(x, lowest), last = lower(x, highest);
        if (last == x->n || sum_of(x, from, last + 1) != be32_load(row + 16))
            return -1;
        covered += last + 1 - from;
    }
    return covered;
}

int log_aborted_check(struct log *l, int64_t first, bool has_sums)
{
    struct aborted_list *x = &l->aborted;
    char path[1500];
    uint8_t *rows = NULL;
    size_t n = 0;
    if (x->lost || SL_CANARY(TXNINDEX_BELIEVED))
        return 0;
    sums_path(l, path, sizeof(path));
    int rc = has_sums ? fio_read_file(path, FILE_MAX, &rows, &n) : 0;
    int64_t covered = rc ? 0 : compare_sums(x, first, rows, n);
    free(rows);
    if (covered < 0) {
        sl_log(SL_WARN, "log",
               "the transaction index does not match its checksums, and is rebuilt from the batches "
               "partition=%s-%d",
               l->topic, l->partition);
        aborted_list_free(x);
        x->lost = true;
    }
    x->sums_stale = covered != x->n;
    return rc;
}

// Rows describe only entries that the files have.
static int encode_sums(const struct log *l, struct sbuf *out)
{
    const struct aborted_list *x = &l->aborted;
    int rc = 0;
    for (uint32_t i = 0; i < l->segments_n && !rc; i++) {
        int64_t next = i + 1 < l->segments_n ? l->segments[i + 1]->base_offset : INT64_MAX;
        uint32_t from = lower(x, l->segments[i]->base_offset), to = lower(x, SL_MIN(next, x->written));
        uint8_t row[SUMS_ROW];
        if (from >= to)
            continue;
        be64_store(row, (uint64_t)x->v[from].last_offset);
        be64_store(row + 8, (uint64_t)x->v[to - 1].last_offset);
        be32_store(row + 16, sum_of(x, from, to));
        rc = sbuf_append(out, row, sizeof(row));
    }
    return rc;
}

int log_aborted_write_sums(struct log *l)
{
    char path[1500];
    struct sbuf rows;
    if (!l->aborted.sums_stale)
        return 0;
    l->aborted.sums_stale = false;
    sums_path(l, path, sizeof(path));
    sbuf_init(&rows);
    int rc = encode_sums(l, &rows);
    if (!rc)
        rc = rows.len ? fio_write_file(path, rows.data, rows.len) : fio_unlink(path, false);
    sbuf_free(&rows);
    if (!rc || rc == -ENOENT)
        return 0;
    l->aborted.sums_stale = true;
    return io_is_shortage(rc) ? 0 : rc;
}
