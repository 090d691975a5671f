// A compacted segment on its way into its place. In this order, so that a crash at any moment leaves either the old segments
// whole or the new one:
//
//   1. <base>.<next>.cleaned is written, cut to its length and synced; <next> is where the segments end that it stands for.
//   2. A fence is durable: journal entries of segments below <next> lay no bytes any more (S3).
//   3. It is renamed to <base>.<next>.swap and the directory is synced. From here on it counts: a start that finds it removes
//      the segments from <base> up to <next> and gives it their place (recover_front.c).
//   4. In memory it takes their place; readers of the old ones go on with their open files.
//   5. The old files become *.deleted, its .txnindex is written, its indexes are written and synced, it becomes <base>.log: what
//      has that name has indexes that can be trusted.
//
// A start that finds *.cleaned removes it.
#include "engine/log/clean/compact_private.h"

#include "engine/base/canary.h"
#include "engine/base/crc32c.h"
#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/base/point.h"
#include "engine/base/vec.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void out_path(const struct log *l, int64_t base, int64_t next, const char *end, char *out, size_t cap)
{
    snprintf(out, cap, "%s/%020lld.%020lld.%s", l->dir, (long long)base, (long long)next, end);
}

bool compact_parse_name(const char *name, const char *end, int64_t *base, int64_t *next)
{
    *base = file_name_offset(name);
    if (*base < 0 || name[FILE_OFFSET_DIGITS] != '.')
        return false;
    name += FILE_OFFSET_DIGITS + 1;
    *next = file_name_offset(name);
    return *next > *base && name[FILE_OFFSET_DIGITS] == '.' && !strcmp(name + FILE_OFFSET_DIGITS + 1, end);
}

// ---- writing ------------------------------------------------------------------------------------------------------------------
static int out_init(struct compact_out *o, struct compactor *c, struct log *l, int64_t base, int64_t next)
{
    *o = (struct compact_out){.c = c, .l = l, .next = next, .cap = 2 * compactor_window(c)};
    o->s = segment_new(&l->home, base);
    return o->s ? 0 : -ENOMEM;
}

// Until then it has no buffer.
static int out_create(struct compact_out *o)
{
    char path[SL_PATH_BYTES];
    o->buf = aligned_alloc(IO_BLOCK, o->cap);
    if (!o->buf)
        return -ENOMEM;
    out_path(o->l, o->s->base_offset, o->next, "cleaned", path, sizeof(path));
    (void)fio_unlink(path, false); // of an attempt that failed
    io_file f = fio_open(path, IO_RDWR | IO_DIRECT | IO_CREATE, 0644);
    if (f < 0)
        return f;
    o->s->file = f;
    return 0;
}

int compact_out_begin(struct compact_out *o, struct compactor *c, struct log *l, int64_t base, int64_t next)
{
    int rc = out_init(o, c, l, base, next);
    return rc ? rc : out_create(o);
}

int compact_out_begin_same(struct compact_out *o, struct compactor *c, struct segment *first, int64_t next)
{
    int rc = out_init(o, c, log_of(first->log), first->base_offset, next);
    o->same = first;
    return rc;
}

// Writes what fills whole blocks. Space comes first: no write makes the file longer.
static int out_flush(struct compact_out *o, uint32_t n)
{
    struct segment *s = o->s;
    uint32_t at = s->flushed;
    SL_ASSERT(n % IO_BLOCK == 0 && n <= o->cap);
    int rc = at + n > s->allocated ? fio_fallocate(s->file, s->allocated, at + n - s->allocated) : 0;
    if (rc)
        return rc;
    s->allocated = SL_MAX(s->allocated, at + n);
    segment_note_unsynced(s, true);
    struct iosched *sched = &o->l->env->sched;
    for (uint32_t done = 0, piece; done < n && !rc; done += piece) {
        piece = SL_MIN(n - done, iosched_piece_max(sched));
        struct io_transfer t = iosched_wait(sched, IO_COMPACTION, piece);
        rc = fio_write(s->file, o->buf + done, piece, at + done, 0);
        iosched_end(sched, &t);
    }
    s->flushed += n;
    compactor_pace(o->c, n);
    return rc;
}

// Appends `n` bytes of o->same to the buffer, from the block at `at`.
static int read_same(struct compact_out *o, uint32_t at, uint32_t n)
{
    struct iosched *sched = &o->l->env->sched;
    uint8_t *to = o->buf + o->fill;
    struct io_transfer t = iosched_wait(sched, IO_COMPACTION, n);
    int rc = segment_open(o->same, false);
    if (!rc) {
        rc = fio_read(o->same->file, to, SL_ALIGN_UP(n, (uint32_t)IO_BLOCK), at);
        rc = segment_read_result(o->same, at, rc >= 0 && (uint32_t)rc < n ? -EBADMSG : rc);
    }
    iosched_end(sched, &t);
    if (rc < 0)
        return rc;
    o->copied_crc = crc32c(o->copied_crc, to, n);
    o->fill += n;
    compactor_pace(o->c, n);
    return 0;
}

int compact_out_copy_some(struct compact_out *o)
{
    uint32_t at = o->s->flushed + o->fill;
    uint32_t piece = SL_ALIGN_UP(iosched_piece_max(&o->l->env->sched), (uint32_t)IO_BLOCK);
    uint32_t n = SL_MIN(SL_MIN(piece, o->cap / 2), SL_MIN(o->cap - o->fill, o->s->size - at));
    int rc = o->buf ? 0 : out_create(o);
    if (!rc && n)
        rc = read_same(o, at, n);
    if (!rc && o->fill == o->cap) {
        rc = out_flush(o, o->cap);
        o->fill = 0;
    }
    if (rc || at + n < o->s->size)
        return rc;
    if (o->copied_crc != o->same_crc) // only the first reading was checked batch by batch
        return segment_suspect(o->same);
    o->same = NULL;
    return 0;
}

int compact_out_note_marker(struct compact_out *o, int64_t offset)
{
    if (!VEC_ROOM(o->markers, o->markers_n, o->markers_cap))
        return -ENOMEM;
    o->markers[o->markers_n++] = offset;
    return 0;
}

int compact_out_put(struct compact_out *o, const uint8_t *batch, const struct batch_info *b)
{
    int rc = 0;
    if ((uint64_t)o->s->size + b->size > INT32_MAX)
        return -EFBIG;
    if (batch_info_is_control(b) && b->record_count)
        rc = compact_out_note_marker(o, batch_info_last_offset(b));
    log_index_batch(o->l, o->s, o->s->size, b);
    return rc ? rc : compact_out_put_bytes(o, batch, b->size);
}

int compact_out_put_bytes(struct compact_out *o, const uint8_t *p, uint32_t n)
{
    int rc = 0;
    if ((uint64_t)o->s->size + n > INT32_MAX)
        return -EFBIG;
    o->s->size += n;
    if (o->same) {
        o->same_crc = crc32c(o->same_crc, p, n);
        return 0;
    }
    while (n && !rc) {
        uint32_t k = SL_MIN(n, o->cap - o->fill);
        memcpy(o->buf + o->fill, p, k);
        o->fill += k;
        p += k;
        n -= k;
        if (o->fill == o->cap) {
            rc = out_flush(o, o->cap);
            o->fill = 0;
        }
    }
    return rc;
}

int compact_out_shorten(struct compact_out *o, int64_t next)
{
    char from[SL_PATH_BYTES], to[SL_PATH_BYTES];
    out_path(o->l, o->s->base_offset, o->next, "cleaned", from, sizeof(from));
    out_path(o->l, o->s->base_offset, next, "cleaned", to, sizeof(to));
    int rc = fio_rename(from, to);
    if (!rc)
        o->next = next;
    return rc;
}

int compact_out_finish(struct compact_out *o)
{
    struct segment *s = o->s;
    uint32_t n = SL_ALIGN_UP(o->fill, (uint32_t)IO_BLOCK);
    memset(o->buf + o->fill, 0, n - o->fill);
    int rc = n ? out_flush(o, n) : 0;
    if (!rc)
        rc = fio_ftruncate(s->file, s->size);
    if (!rc && !SL_CANARY(COMPACT_SWAP_UNSYNCED))
        rc = fio_fsync(s->file, false);
    segment_note_unsynced(s, false);
    if (!rc)
        rc = fio_sync_dir(o->l->dir);
    segment_set_on_disk(s, s->size);
    s->allocated = s->size;
    s->sealed = s->finished = true;
    return rc;
}

static void out_free(struct compact_out *o)
{
    free(o->buf);
    free(o->markers);
    o->buf = NULL;
    o->markers = NULL;
}

void compact_out_drop(struct compact_out *o)
{
    char path[SL_PATH_BYTES];
    if (o->s) {
        out_path(o->l, o->s->base_offset, o->next, "cleaned", path, sizeof(path));
        if (o->buf && segment_close(o->s) == 0)
            (void)trash_remove_file(o->l->env, o->l->dir, path);
        segment_free(o->s);
    }
    out_free(o);
}

// ---- the swap -------------------------------------------------------------------------------------------------------------------
// One that the journal has no room for in time does no harm when it comes later: the segments below `next` are finished.
static int fence(struct log *l, int64_t next)
{
    uint64_t sequence = log_add_fence(l, SL_MAX(l->log_start, l->floor), next);
    int rc = log_fence_wait(l, sequence, reactor_now(l->env->r) + LOG_FENCE_WAIT_NS);
    if (rc == -ETIMEDOUT)
        l->swap_sequence = sequence;
    return rc;
}

static int rename_cleaned(struct compact_out *o)
{
    char from[SL_PATH_BYTES], to[SL_PATH_BYTES];
    out_path(o->l, o->s->base_offset, o->next, "cleaned", from, sizeof(from));
    out_path(o->l, o->s->base_offset, o->next, "swap", to, sizeof(to));
    int rc = fio_rename(from, to);
    return rc || SL_CANARY(COMPACT_SWAP_UNSYNCED) ? rc : fio_sync_dir(o->l->dir);
}

// Holds io_lock. The old segments, *n of them, go to `old`.
static void replace(struct compact_out *o, struct segment **old, uint32_t *n)
{
    struct log *l = o->l;
    uint32_t first = 0;
    struct segment *at = log_segment_for(l, o->s->base_offset, &first);
    SL_ASSERT(at && at->base_offset == o->s->base_offset);
    for (*n = 0; l->segments[first + *n]->base_offset < o->next; ++*n) {
        struct segment *s = l->segments[first + *n];
        SL_ASSERT(s->finished && !s->writing && first + *n + 1 < l->segments_n);
        old[*n] = s;
        if (l->hint.seg == s)
            l->hint = (struct log_mark){0};
    }
    struct segment *next = l->segments[first + *n];
    SL_ASSERT(next->base_offset == o->next && l->finished_n >= first + *n);
    for (uint32_t i = 0; i < *n; i++)
        log_move_marks(l, old[i], next);
    l->segments[first] = o->s;
    memmove(l->segments + first + 1, l->segments + first + *n,
            (l->segments_n - first - *n) * sizeof(struct segment *));
    l->segments_n -= *n - 1;
    l->finished_n -= *n - 1;
    log_aborted_keep(l, o->s->base_offset, o->next, o->markers, o->markers_n);
}

static int rename_swap(struct compact_out *o)
{
    char from[SL_PATH_BYTES], to[SL_PATH_BYTES];
    out_path(o->l, o->s->base_offset, o->next, "swap", from, sizeof(from));
    segment_path(o->s, SEG_LOG, to, sizeof(to));
    return fio_rename(from, to);
}

// The old files go out of the way, the snapshot of the first stays, and the new one gets its name. *step: how many of the old
// ones are gone, n + 1 when the name is there; nothing is put away twice, for the new files have the first one's names.
static int take_names(struct compact_out *o, struct segment **old, uint32_t n, uint32_t *step)
{
    int rc = 0;
    for (; *step < n; ++*step)
        if ((rc = segment_put_away(old[*step], *step > 0)) != 0)
            return rc;
    if (*step == n) {
        rc = log_aborted_write_segment(o->l, o->s->base_offset, o->next);
        if (!rc)
            rc = segment_put_indexes(o->s, true);
        if (!rc) // once the .swap is gone nothing tells that the old names have to go
            rc = fio_sync_dir(o->l->dir);
        if (!rc)
            rc = rename_swap(o);
        *step += !rc;
    }
    return rc || SL_CANARY(COMPACT_SWAP_UNSYNCED) ? rc : fio_sync_dir(o->l->dir);
}

// From here on memory has the new segment, and there is no way back: without its name it could not be opened again, and a
// .swap that stays would bring back, at a later start, what another compaction has made of it since. A shortage is waited
// for; a stop does so for a moment, and is not a clean one then.
static int take_names_surely(struct compact_out *o, struct segment **old, uint32_t n)
{
    struct log *l = o->l;
    uint32_t step = 0, tries = 0;
    int rc;
    do
        rc = take_names(o, old, n, &step);
    while (log_must_retry(l, rc, &tries, "a compacted segment cannot get its name yet"));
    rc = rc ? rc : log_aborted_write_sums(l);
    if (rc)
        log_fail(l, rc);
    return rc;
}

static int swap_locked(struct compact_out *o)
{
    struct log *l = o->l;
    uint32_t n = 0;
    struct segment **old = malloc(l->segments_n * sizeof(struct segment *));
    int rc = old ? rename_cleaned(o) : -ENOMEM;
    if (rc) { // perhaps renamed, perhaps not: what is in memory is what was there before, and so is what a start makes of it
        compact_out_drop(o);
        free(old);
        return rc;
    }
    segment_hold(o->s); // its file has no name of its own until later
    files_open_begin(l->env);
    files_opened(o->s);
    files_open_end(l->env);
    replace(o, old, &n);
    SL_POINT("compaction-swapping");
    rc = take_names_surely(o, old, n);
    for (uint32_t i = 0; i < n; i++)
        segment_retire(old[i]);
    segment_release(o->s);
    out_free(o);
    free(old);
    return rc;
}

int compact_swap(struct compact_out *o)
{
    struct log *l = o->l;
    l->swap = (struct log_swap){.base = o->s->base_offset, .next = o->next, .size = o->s->size};
    int rc = fence(l, o->next);
    if (rc) {
        compact_out_drop(o);
        return rc;
    }
    if (SL_CANARY(SWAP_AFTER_CUT) && gate_is_taken(&l->gate) && !gate_is_closed(&l->gate) &&
        !rename_cleaned(o)) { // the next start does the rest
        compact_out_drop(o);
        return -ECANCELED;
    }
    fiber_lock(&l->io_lock);
    rc = l->env->failed;
    if (rc)
        compact_out_drop(o);
    else
        rc = swap_locked(o);
    if (!rc) // after a failure a start may find either
        l->swap = (struct log_swap){0};
    fiber_unlock(&l->io_lock);
    return rc;
}
