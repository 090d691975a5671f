#include "engine/log/aborted.h"

#include "engine/base/bytes.h"
#include "engine/base/canary.h"
#include "engine/base/crc32c.h"
#include "engine/base/path_sizes.h"
#include "engine/base/point.h"
#include "engine/base/sort.h"
#include "engine/base/vec.h"
#include "engine/io/file_error.h"
#include "engine/log/format/textfiles.h"
#include "engine/log/log_limits.h"
#include "engine/log/log_private.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FILE_MAX = 1 << 30, SUMS_ROW = 20 };
enum { REPLACED_MAX = 512 }; // entries of a file that is still replaced as a whole

void aborted_list_free(struct aborted_list *x)
{
    free(x->v);
    free(x->known.v);
    free(x->doubts);
    *x = (struct aborted_list){0};
}

static void push(struct log *l, const struct aborted_txn *t)
{
    struct aborted_list *x = &l->aborted;
    if (x->n == x->cap) { // by a quarter, because the limit counts only entries
        x->cap += x->cap / 4 + 4;
        x->v = reallocarray(x->v, x->cap, sizeof(*x->v));
    }
    if (!x->v) // the marker is in the journal and cannot be taken back
        sl_panic("%s-%d: out of memory for aborted transactions", l->topic, l->partition);
    x->v[x->n++] = *t;
    log_limits_count(l);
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

// Entries have gone. The memory of a flood goes with them, because the limit counts only entries.
static void shrink(struct log *l)
{
    struct aborted_list *x = &l->aborted;
    uint32_t cap = SL_MAX(2 * x->n, 16u);
    struct aborted_txn *v = cap < x->cap / 2 ? realloc(x->v, cap * sizeof(*v)) : NULL;
    if (v) {
        x->v = v;
        x->cap = cap;
    }
    log_limits_count(l);
}

// The entries of the markers in [from, upto) change.
static void forget_sums(struct aborted_list *x, int64_t from, int64_t upto)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < x->known.n; i++)
        if (x->known.v[i].highest < from || x->known.v[i].lowest >= upto)
            x->known.v[kept++] = x->known.v[i];
    x->known.n = kept;
}

void log_aborted_cut_start(struct log *l, int64_t start)
{
    erase(&l->aborted, 0, lower(&l->aborted, start));
    shrink(l);
}

void log_aborted_cut_end(struct log *l, int64_t end)
{
    uint32_t kept = lower(&l->aborted, end);
    l->aborted.sums_stale |= kept < l->aborted.n;
    l->aborted.n = kept;
    l->aborted.written = SL_MIN(l->aborted.written, end);
    l->aborted.appending = SL_MIN(l->aborted.appending, end);
    forget_sums(&l->aborted, end, INT64_MAX);
    l->aborted.loaded_end = SL_MIN(l->aborted.loaded_end, end);
    if (end < l->aborted.verified_end)
        l->aborted.verified_end = l->aborted.verified_stable = 0;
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
    forget_sums(x, base, next);
    erase(x, kept, to);
    shrink(l);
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

// ---- checksums ------------------------------------------------------------------------------------------------------------
static void sums_path(const struct log *l, char *out, size_t cap)
{
    snprintf(out, cap, "%s/" ABORTED_SUMS_FILE, l->dir);
}

// Continues `crc` over the list's places [from, to).
static uint32_t sum_of(const struct aborted_list *x, uint32_t crc, uint32_t from, uint32_t to)
{
    uint8_t entry[TXN_INDEX_ENTRY_SIZE];
    for (uint32_t i = from; i < to; i++) {
        aborted_txn_encode(&x->v[i], entry);
        crc = crc32c(crc, entry, sizeof(entry));
    }
    return crc;
}

static int sums_push(struct aborted_sums *sums, struct aborted_sum row)
{
    if (!VEC_ROOM(sums->v, sums->n, sums->cap))
        return -ENOMEM;
    sums->v[sums->n++] = row;
    return 0;
}

static struct aborted_sum decode_row(const uint8_t *p)
{
    return (struct aborted_sum){(int64_t)be64_load(p), (int64_t)be64_load(p + 8), be32_load(p + 16)};
}

// A row of these bytes stands for log.aborts_unread. It matches no entries, so older releases read the list from the batches too.
#define UNREAD_ROW INT64_C(0x7f7f7f7f7f7f7f7f)

// Without the rows below `first`, whose segments retention has removed.
static int read_sums(struct log *l, int64_t first, struct aborted_sums *out)
{
    char path[SL_PATH_BYTES];
    uint8_t *p = NULL;
    size_t n = 0;
    sums_path(l, path, sizeof(path));
    int rc = fio_read_file(path, FILE_MAX, &p, &n);
    for (size_t at = 0; !rc && at + SUMS_ROW <= n; at += SUMS_ROW) {
        struct aborted_sum row = decode_row(p + at);
        if (row.lowest == UNREAD_ROW)
            l->aborts_unread = true;
        else if (row.lowest >= first)
            rc = sums_push(out, row);
    }
    free(p);
    return rc;
}

int log_aborted_doubt(struct log *l, int64_t from, int64_t upto, const char *why)
{
    struct aborted_list *x = &l->aborted;
    if (!VEC_ROOM(x->doubts, x->doubts_n, x->doubts_cap))
        return -ENOMEM;
    x->doubts[x->doubts_n++] = (struct aborted_doubt){from, upto, why};
    return 0;
}

static bool row_matches(const struct aborted_list *x, const struct aborted_sum *row)
{
    uint32_t from = lower(x, row->lowest), last = lower(x, row->highest);
    return last < x->n && from <= last && x->v[last].last_offset == row->highest &&
           sum_of(x, 0, from, last + 1) == row->crc;
}

// The rows [i, end) do not match. Either they are wrong or the entries, so the doubt covers both: all entries at the places [from, to).
static int doubt_rows(struct log *l, uint32_t i, uint32_t end, uint32_t from, uint32_t to)
{
    struct aborted_list *x = &l->aborted;
    int64_t lowest = from < to ? x->v[from].last_offset : INT64_MAX,
            highest = from < to ? x->v[to - 1].last_offset : 0;
    if (i == end)
        return 0;
    for (const struct aborted_sum *row = x->known.v + i; row < x->known.v + end; row++) {
        lowest = SL_MIN(lowest, SL_MIN(row->lowest, row->highest));
        highest = SL_MAX(highest, SL_MAX(row->lowest, row->highest));
    }
    x->damaged = x->sums_stale = true;
    return log_aborted_doubt(l, lowest, SL_MIN(highest, INT64_MAX - 1) + 1,
                             "it does not match its checksums");
}

// Only the rows that match stay known.
static int compare_sums(struct log *l)
{
    struct aborted_list *x = &l->aborted;
    uint32_t kept = 0, wrong = 0, passed = 0,
             covered = 0; // the first row and the first entry after the last match
    int rc = 0;
    for (uint32_t i = 0; i < x->known.n && !rc; i++) {
        const struct aborted_sum row = x->known.v[i];
        if (!row_matches(x, &row))
            continue;
        rc = doubt_rows(l, wrong, i, passed, lower(x, row.lowest));
        wrong = i + 1;
        passed = lower(x, row.highest) + 1;
        covered += passed - lower(x, row.lowest);
        x->known.v[kept++] = row;
    }
    rc = rc ? rc : doubt_rows(l, wrong, x->known.n, passed, x->n);
    x->known.n = kept;
    x->sums_stale |= covered != x->n;
    return rc;
}

// Adds the row of the markers in [base, next), if there are any. It continues a known one where it can.
static int add_row(const struct aborted_list *x, int64_t base, int64_t next, struct aborted_sums *out)
{
    uint32_t from = lower(x, base), to = lower(x, next);
    if (from >= to)
        return 0;
    struct aborted_sum row = {x->v[from].last_offset, x->v[to - 1].last_offset, 0};
    uint32_t k = SL_LOWER_BOUND(uint32_t, i, x->known.n, x->known.v[i].lowest < row.lowest);
    if (k < x->known.n && x->known.v[k].lowest == row.lowest && x->known.v[k].highest <= row.highest) {
        row.crc = x->known.v[k].crc;
        from = lower(x, x->known.v[k].highest) + 1;
    }
    row.crc = sum_of(x, row.crc, from, to);
    return sums_push(out, row);
}

// Rows describe only entries that the files have, or are about to get by an append.
static int encode_sums(struct log *l, struct sbuf *out)
{
    struct aborted_list *x = &l->aborted;
    struct aborted_sums rows = {0};
    int rc = 0;
    for (uint32_t i = 0; i < l->segments_n && !rc; i++) {
        int64_t next = i + 1 < l->segments_n ? l->segments[i + 1]->base_offset : INT64_MAX;
        rc = add_row(x, l->segments[i]->base_offset, SL_MIN(next, x->written), &rows);
    }
    if (!rc)
        rc = add_row(x, x->written, x->appending, &rows);
    uint8_t row[SUMS_ROW];
    memset(row, (uint8_t)UNREAD_ROW, sizeof(row));
    if (!rc && l->aborts_unread)
        rc = sbuf_append(out, row, sizeof(row));
    for (uint32_t i = 0; i < rows.n && !rc; i++) {
        be64_store(row, (uint64_t)rows.v[i].lowest);
        be64_store(row + 8, (uint64_t)rows.v[i].highest);
        be32_store(row + 16, rows.v[i].crc);
        rc = sbuf_append(out, row, sizeof(row));
    }
    free(x->known.v);
    x->known = rows;
    return rc;
}

static int write_sums(struct log *l)
{
    char path[SL_PATH_BYTES];
    struct sbuf rows;
    l->aborted.sums_stale = false;
    sums_path(l, path, sizeof(path));
    sbuf_init(&rows);
    int rc = encode_sums(l, &rows);
    if (!rc)
        rc = rows.len ? fio_write_file(path, rows.data, rows.len) : fio_unlink(path, false);
    if (!rc && !rows.len) {
        snprintf(path, sizeof(path), "%s/" ABORTED_COPY_FILE, l->dir);
        rc = fio_unlink(path, false);
    }
    sbuf_free(&rows);
    if (!rc || rc == -ENOENT)
        return 0;
    l->aborted.sums_stale = true;
    return rc;
}

int log_aborted_write_sums(struct log *l)
{
    int rc = l->aborted.sums_stale ? write_sums(l) : 0;
    rc = rc ? rc : log_aborted_refresh_copy(l);
    return io_is_shortage(rc) ? 0 : rc;
}

// ---- files ----------------------------------------------------------------------------------------------------------------
static void path_of(const struct log *l, int64_t base, char *out, size_t cap)
{
    text_segment_path(out, cap, l->dir, base, "txnindex");
}

// Makes a file consist of its first `at` bytes and then `n` more, durably. `n` is 0, or the file ends at `at`.
static int set_tail(const char *path, uint64_t at, const uint8_t *p, size_t n)
{
    io_file f = fio_open(path, IO_RDWR, 0);
    if (f < 0)
        return f;
    int rc = n ? fio_write(f, p, n, at, 0) : fio_ftruncate(f, at);
    SL_POINT("txnindex-syncing");
    if (!rc)
        rc = fio_fsync(f, false);
    int closed = fio_close(f);
    return rc ? rc : closed;
}

// The last row is of an append that may be torn or not synced. Removes it and its entries, if the journal has them all.
static int undo_append(struct aborted_list *x, const char *path, const uint8_t *p, size_t *len,
                       int64_t replayed)
{
    const struct aborted_sum *appended = &x->known.v[x->known.n - 1], *before = appended - 1;
    struct aborted_txn t = {.last_offset = -1};
    size_t kept = 0;
    if (appended->lowest < replayed)
        return 0;
    for (; t.last_offset != before->highest; kept += TXN_INDEX_ENTRY_SIZE)
        if (kept + TXN_INDEX_ENTRY_SIZE > *len || aborted_txn_decode(p + kept, &t))
            return -EBADMSG;
    if (kept + TXN_INDEX_ENTRY_SIZE <= *len && !aborted_txn_decode(p + kept, &t) &&
        t.last_offset > before->highest && t.last_offset < replayed)
        return -EBADMSG; // the rows are from before a truncation
    x->known.n--;
    x->sums_stale = true;
    int rc = kept < *len ? set_tail(path, kept, NULL, 0) : 0;
    *len = kept;
    return rc;
}

// 0, or -EBADMSG, and then the list is as it was.
static int load_entries(struct log *l, const uint8_t *p, size_t len, int64_t base, int64_t next)
{
    struct aborted_list *x = &l->aborted;
    struct aborted_txn t;
    uint32_t had = x->n;
    int rc = txn_index_check(p, len, base) < 0 ? -EBADMSG : 0;
    for (size_t at = 0; at < len && !rc; at += TXN_INDEX_ENTRY_SIZE) {
        rc = aborted_txn_decode(p + at, &t);
        if (!rc && (t.last_offset >= next || (x->n && x->v[x->n - 1].last_offset >= t.last_offset)))
            rc = -EBADMSG; // of another segment
        if (!rc)
            push(l, &t);
    }
    x->n = rc ? had : x->n;
    return rc;
}

static int load_file(struct log *l, const struct aborted_files *files, uint32_t i,
                     const struct aborted_copy *copy)
{
    char path[SL_PATH_BYTES];
    uint8_t *p = NULL;
    size_t len = 0;
    const struct aborted_sums *rows = &l->aborted.known;
    int64_t base = files->bases[i], next = i + 1 < files->n ? files->bases[i + 1] : INT64_MAX;
    bool appended = i + 1 == files->n && rows->n >= 2 && rows->v[rows->n - 2].lowest >= base;
    path_of(l, base, path, sizeof(path));
    // What the journal replays may have been truncated since the copy was written.
    const uint8_t *copied =
        appended ? NULL : log_aborted_find_copy(l, copy, path, base, SL_MIN(next, files->replayed), &len);
    if (copied && !load_entries(l, copied, len, base, next))
        return 0;
    int rc = fio_read_file(path, FILE_MAX, &p, &len);
    // A power cut may leave the block that was being written unreadable. And a cluster node does not lose a directory for what the
    // batches can replace.
    if (rc == -EIO && (appended || l->cfg.provisional))
        rc = -EBADMSG;
    if (appended && !rc)
        rc = undo_append(&l->aborted, path, p, &len, files->replayed);
    if (!rc)
        rc = load_entries(l, p, len, base, next);
    free(p);
    log_aborted_note_uncopied(l, base, len);
    if (rc != -EBADMSG)
        return rc == -ENOENT ? 0 : rc;
    l->aborted.damaged = true;
    return log_aborted_doubt(l, base, base + 1, "it is damaged");
}

int log_aborted_load(struct log *l, const struct aborted_files *files)
{
    struct aborted_list *x = &l->aborted;
    struct aborted_copy copy = {0};
    int rc = files->has_sums ? read_sums(l, files->first, &x->known) : 0;
    if (rc == -EIO && l->cfg.provisional) {
        x->lost = x->damaged = true;
        return 0;
    }
    if (files->has_copy)
        log_aborted_read_copy(l, &copy);
    for (uint32_t i = 0; i < files->n && !rc; i++)
        rc = load_file(l, files, i, &copy);
    free(copy.p);
    if (SL_CANARY(TXNINDEX_BELIEVED))
        x->known.n = 0;
    x->written = x->n ? x->v[x->n - 1].last_offset + 1 : 0;
    return rc ? rc : compare_sums(l);
}

// The list's places [from, to), malloc'd. NULL: out of memory.
static uint8_t *encode_entries(const struct aborted_list *x, uint32_t from, uint32_t to, size_t *n)
{
    *n = (size_t)(to - from) * TXN_INDEX_ENTRY_SIZE;
    uint8_t *p = malloc(*n + 1);
    for (uint32_t i = from; p && i < to; i++)
        aborted_txn_encode(&x->v[i], p + (size_t)(i - from) * TXN_INDEX_ENTRY_SIZE);
    return p;
}

// Those of the list's places [from, to).
static int write_file(struct log *l, int64_t base, uint32_t from, uint32_t to)
{
    char path[SL_PATH_BYTES];
    size_t n;
    uint8_t *p = encode_entries(&l->aborted, from, to, &n);
    if (!p)
        return -ENOMEM;
    path_of(l, base, path, sizeof(path));
    l->aborted.sums_stale = true;
    log_aborted_note_uncopied(l, base, n);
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
    char path[SL_PATH_BYTES];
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

// Makes `v` the entries of the markers in [from, upto). False: they were that already.
static bool replace_entries(struct log *l, int64_t from, int64_t upto, const struct aborted_txn *v,
                            uint32_t n)
{
    struct aborted_list *x = &l->aborted;
    for (; n && v->last_offset < l->log_start; n--)
        v++;
    uint32_t at = lower(x, from), had = lower(x, upto) - at;
    if (had == n && (!n || !memcmp(x->v + at, v, n * sizeof(*v))))
        return false;
    l->rewrites++; // a round of compaction has a copy of the wrong entries
    forget_sums(x, from, upto);
    erase(x, at, at + had);
    for (uint32_t i = 0; i < n; i++)
        push(l, &v[i]);
    if (n) {
        memmove(x->v + at + n, x->v + at, (x->n - n - at) * sizeof(*v));
        memcpy(x->v + at, v, n * sizeof(*v));
    }
    return true;
}

// Files that cannot be written now stay wrong, and are verified again after the next start.
int log_aborted_replace(struct log *l, int64_t from, int64_t upto, const struct aborted_txn *v, uint32_t n)
{
    if (!replace_entries(l, from, upto, v, n))
        return 0;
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

static int64_t base_at(const struct log *l, uint32_t i)
{
    return i < l->segments_n ? l->segments[i]->base_offset : INT64_MAX;
}

// Replaces the entries of the segments at the places [first, end) by what the batches say.
static int rebuild(struct log *l, uint32_t first, uint32_t end, const char *why)
{
    struct aborted_list found = {0};
    int64_t base = l->segments[first]->base_offset, upto = base_at(l, end);
    sl_log(SL_WARN, "log",
           "the transaction index is rebuilt from the batches partition=%s-%d segment=%lld segments=%u: %s",
           l->topic, l->partition, (long long)base, end - first, why);
    int rc = log_aborted_scan_segments(l, first, end, &found);
    if (!rc)
        (void)replace_entries(l, base, upto, found.v, found.n);
    aborted_list_free(&found);
    l->aborted.sums_stale = true;
    return rc;
}

// The same for their files.
static int rewrite_segments(struct log *l, uint32_t first, uint32_t end)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    int rc = 0;
    for (uint32_t i = first; i < end && !rc; i++) {
        int64_t base = l->segments[i]->base_offset, next = base_at(l, i + 1);
        path_of(l, base, path, sizeof(path));
        if (lower(&l->aborted, base) < lower(&l->aborted, next) || fio_stat(path, &st) != -ENOENT)
            rc = rewrite_segment(l, base, next);
    }
    return rc;
}

// Why the entries of the segment at place `i` are in doubt; NULL: they are not.
// The last one also stands for all that claims to lie beyond it.
static const char *doubt_of(const struct log *l, uint32_t i)
{
    const struct aborted_list *x = &l->aborted;
    if (x->lost || l->aborts_unread)
        return "it is not known to be complete";
    for (const struct aborted_doubt *d = x->doubts; d && d < x->doubts + x->doubts_n; d++)
        if (d->from < base_at(l, i + 1) && d->upto > l->segments[i]->base_offset)
            return d->why;
    return NULL;
}

// Damaged batches do not fail the start: the list stays as the files have it. Unless those were sound, it awaits log_restore_aborts.
static int resolve_doubts(struct log *l)
{
    struct aborted_list *x = &l->aborted;
    bool unresolved = false;
    x->sums_stale |= l->aborts_unread;
    for (uint32_t i = 0, end; i < l->segments_n; i = SL_MAX(end, i + 1)) {
        for (end = i; end < l->segments_n && doubt_of(l, end);)
            end++;
        int rc = end > i ? rebuild(l, i, end, doubt_of(l, i)) : 0;
        bool is_damaged = rc == -EBADMSG || (rc == -EIO && l->aborts_unread);
        rc = rc ? rc : rewrite_segments(l, i, end);
        if (rc && !is_damaged)
            return rc;
        unresolved |= is_damaged;
    }
    l->aborts_unread = unresolved && (l->aborts_unread || x->damaged || !x->known.n);
    x->doubts_n = 0;
    x->lost = x->damaged = false;
    return 0;
}

int log_aborted_recovered(struct log *l)
{
    int rc = resolve_doubts(l);
    bool too_many = lower(&l->aborted, l->appended.offset) < l->aborted.n; // a cut did not get to the file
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

// Gives the file of the segment at `base` its entries from `written` to `next`. Its size tells whether it has just the earlier ones:
// it has more after a failed append, and after the log start has passed some.
static int extend_segment(struct log *l, int64_t base, int64_t next)
{
    struct aborted_list *x = &l->aborted;
    char path[SL_PATH_BYTES];
    struct io_stat st;
    uint32_t had = x->written > base ? lower(x, x->written) - lower(x, base) : 0;
    path_of(l, base, path, sizeof(path));
    if (had <= (SL_CANARY_SMALL_STATE ? 0 : REPLACED_MAX) || fio_stat(path, &st) ||
        st.size != (uint64_t)had * TXN_INDEX_ENTRY_SIZE)
        return log_aborted_write_segment(l, base, next);
    size_t n;
    uint8_t *p = encode_entries(x, lower(x, x->written), lower(x, next), &n);
    x->appending = next;
    log_aborted_note_uncopied(l, base, st.size + n);
    int rc = p ? write_sums(l) : -ENOMEM;
    if (!rc)
        rc = set_tail(path, st.size, p, n);
    free(p);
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
        rc = extend_segment(l, s->base_offset, next);
        if (!rc)
            l->aborted.written = at = next;
    }
    if (!rc)
        l->aborted.written = SL_MAX(l->aborted.written, end);
    return rc ? rc : log_aborted_write_sums(l);
}

// ---- scrubbing ------------------------------------------------------------------------------------------------------------
// The file may have more entries at both ends; see extend_segment.
bool log_aborted_file_matches(const struct log *l, int64_t base, int64_t next, const uint8_t *p, size_t n)
{
    const struct aborted_list *x = &l->aborted;
    uint32_t i = lower(x, base), end = lower(x, SL_MIN(next, x->written));
    struct aborted_txn t;
    for (size_t at = 0; at + TXN_INDEX_ENTRY_SIZE <= n; at += TXN_INDEX_ENTRY_SIZE) {
        if (aborted_txn_decode(p + at, &t) || t.last_offset < base)
            return false;
        i += i < end && !memcmp(&t, &x->v[i], sizeof(t));
    }
    return i >= end;
}

// The file may have further rows, of segments that were removed or compacted since.
bool log_aborted_sums_match(const struct log *l, const uint8_t *p, size_t n)
{
    const struct aborted_sums *known = &l->aborted.known;
    uint32_t i = 0;
    for (size_t at = 0; i < known->n && at + SUMS_ROW <= n; at += SUMS_ROW) {
        const struct aborted_sum row = decode_row(p + at), *want = &known->v[i];
        i += row.lowest == want->lowest && row.highest == want->highest && row.crc == want->crc;
    }
    return i == known->n || l->aborted.sums_stale;
}

int log_aborted_restore(struct log *l, int64_t base, int64_t next)
{
    int rc = rewrite_segment(l, base, SL_MIN(next, l->aborted.written));
    return rc ? rc : log_aborted_write_sums(l);
}
