// Segment files: opening, allocation ahead of the writer, write-back in whole blocks, indexes, sealing. Fibers only.
#include "engine/log/segment/segment.h"

#include "engine/base/canary.h"
#include "engine/base/path_sizes.h"
#include "engine/base/point.h"
#include "engine/base/text.h"
#include "engine/io/shortage.h"
#include "engine/io/space.h"
#include "engine/io/whole_write.h"
#include "engine/log/format/reuse_marker.h"
#include "engine/log/format/textfiles.h"
#include "engine/log/journal/bulk.h"
#include "engine/log/journal/store.h"
#include "engine/log/segment/preallocation.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    WRITES_IN_FLIGHT = 8, // of one segment
    WRITE_IOV_MAX = 64,
    IDLE_MAX = 32 // open files of finished segments that nobody reads
};

void segment_path(const struct segment *s, enum segment_file which, char *out, size_t cap)
{
    static const char *const suffix[] = {"log", "index", "timeindex", "snapshot"};
    text_segment_path(out, cap, s->log->dir, s->base_offset, suffix[which]);
}

// Whether a file that was cut or removed behind the broker's back may still have to take writes.
static bool is_written(const struct segment *s)
{
    return s->log->env->suspected && !s->finished && !s->retired && !s->trash_no;
}

// Appends were accepted for the space that it had (S8). The name may be new (S9).
static int restore_space(struct segment *s, io_file f, struct io_stat *st)
{
    uint32_t had = SL_MAX(s->flushed, s->evicted ? s->allocated : 0);
    if (!is_written(s) || st->size >= had)
        return 0;
    (void)segment_suspect(s);
    int rc = fio_fallocate(f, st->size, had - st->size);
    st->size = had;
    return rc ? rc : fio_sync_dir(s->log->dir);
}

static int open_now(struct segment *s, bool create)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    SL_ASSERT(s->name == SEG_NAMED);
    segment_path(s, SEG_LOG, path, sizeof(path));
    io_file f = fio_open(path, IO_RDWR | IO_DIRECT | (create ? IO_CREATE : 0), 0644);
    if (f < 0)
        return s->file >= 0 ? 0 : f; // another fiber was faster, and then the name went
    int rc = fio_stat(path, &st);
    if (!rc && s->file < 0)
        rc = restore_space(s, f, &st);
    bool late = s->file >= 0; // another fiber was faster, and the name may have gone since
    if (rc || late) {
        fio_close(f);
        return late ? 0 : rc;
    }
    s->allocated = (uint32_t)SL_MIN(st.size, (uint64_t)UINT32_MAX);
    s->file = f;
    files_opened(s);
    return 0;
}

static int open_file(struct segment *s, bool create)
{
    if (s->file >= 0)
        return 0;
    files_close_siblings(s);
    files_open_begin(s->log->env);
    int rc = s->file >= 0 ? 0 : open_now(s, create);
    files_open_end(s->log->env);
    return rc;
}

int segment_try_open(struct segment *s)
{
    return open_file(s, false);
}

// Not -ENOENT: to those who look for an offset or a time it says that there is nothing here, and they go on behind it.
int segment_open(struct segment *s, bool create)
{
    int rc = open_file(s, create);
    if (rc == -ENOENT && !create && is_written(s))
        rc = open_file(s, true);
    if (rc == -ENOENT && !create)
        rc = -EIO;
    return s->finished ? segment_read_result(s, 0, rc) : rc;
}

void segment_not_idle(struct segment *s)
{
    if (!list_linked(&s->idle))
        return;
    list_remove(&s->idle);
    s->log->env->idle_n--;
}

int segment_close(struct segment *s)
{
    io_file f = s->file;
    segment_not_idle(s);
    s->file = -1;
    files_closed(s);
    return f < 0 ? 0 : fio_close(f);
}

void segment_hold(struct segment *s)
{
    s->users++;
    segment_not_idle(s);
}

bool segment_release_now(struct segment *s)
{
    struct log_env *env = s->log->env;
    SL_ASSERT(s->users > 0);
    if (s->users == 1 && s->retired)
        return false;
    files_used(s);
    if (--s->users == 0 && s->finished && s->file >= 0) {
        list_push_back(&env->idle, &s->idle);
        env->idle_n++;
    }
    return true;
}

void segment_release(struct segment *s)
{
    struct log_env *env = s->log->env;
    if (!segment_release_now(s)) {
        s->users--;
        segment_retire(s);
    }
    while (env->idle_n > IDLE_MAX)
        (void)segment_close(list_entry(list_first(&env->idle), struct segment, idle));
}

void segment_retire(struct segment *s)
{
    s->retired = true;
    if (s->users)
        return;
    (void)segment_close(s);
    segment_free(s);
}

static uint32_t step_limit(const struct segment *s)
{
    const struct log_env *env = s->log->env;
    struct preallocation p = {.last_bytes = s->step.bytes, .last_ns = reactor_now(env->r) - s->step.at};
    uint64_t total;
    if (!env->store || io_space_recent(store_dir(env->store), UINT64_MAX, &total, &p.free_bytes))
        return PREALLOCATION_MAX;
    p.logs = SL_MAX((uint64_t)env->logs_n * store_shards(env->store), UINT64_C(1));
    return preallocation_limit(&p);
}

// Borrowed space is not for producers, and freed space first repays it. A deletion may borrow for its record in the metadata log.
static bool may_grow(const struct segment *s)
{
    struct store *store = s->log->env->store;
    if (!store || text_ends_with(s->log->dir, "/__cluster_metadata-0"))
        return true;
    store_refill_ballast(store);
    return !store_is_borrowing(store);
}

static int allocate(struct segment *s, uint32_t want, uint32_t limit)
{
    want = SL_ALIGN_UP(want, (uint32_t)IO_BLOCK);
    limit = SL_MAX(SL_ALIGN_UP(limit, (uint32_t)IO_BLOCK), want);
    if (want <= s->allocated)
        return 0;
    if (!may_grow(s))
        return -ENOSPC;
    // A file that was cut to its length ends anywhere; what is allocated from here on ends at a block.
    uint32_t at = SL_ALIGN_UP(s->allocated, (uint32_t)IO_BLOCK);
    s->step.limit = step_limit(s);
    uint32_t step = SL_MIN(SL_MAX(at, (uint32_t)PREALLOCATION_MIN), s->step.limit);
    uint32_t to = SL_MIN(SL_MAX(at + step, want), limit);
    int rc = fio_fallocate(s->file, s->allocated, to - s->allocated);
    if ((rc == -ENOSPC || rc == -EDQUOT || rc == -EFBIG) && to > want) { // less may still be allowed
        to = want;
        rc = fio_fallocate(s->file, s->allocated, to - s->allocated);
    }
    SL_ASSERT(to % IO_BLOCK == 0);
    if (rc)
        return rc;
    s->step.bytes = to - s->allocated;
    s->step.at = reactor_now(s->log->env->r);
    s->allocated = to;
    return 0;
}

int segment_allocate(struct segment *s, uint32_t want, uint32_t limit)
{
    if (s->name != SEG_SPARE || want <= s->allocated)
        return allocate(s, want, limit);
    fiber_lock(&s->sync_lock); // its file may be replaced until it has a name (ahead.c)
    int rc = allocate(s, want, limit);
    fiber_unlock(&s->sync_lock);
    return rc;
}

// The blocks with [from, upto) of the open file. Recovery retries for seconds (S5); later the check of the segment reads again.
static int read_blocks(struct segment *s, uint8_t *mem, uint32_t from, uint32_t upto)
{
    uint32_t n = SL_ALIGN_UP(upto, (uint32_t)IO_BLOCK) - from;
    int rc = s->log->env->suspected ? fio_read_once(s->file, mem, n, from) : fio_read(s->file, mem, n, from);
    if (rc >= 0)
        rc = (uint32_t)rc < upto - from ? -EBADMSG : 0;
    return segment_read_result(s, from, rc);
}

int segment_read_file(struct segment *s, uint32_t pos, void *dst, uint32_t n)
{
    uint32_t from = SL_ALIGN_DOWN(pos, (uint32_t)IO_BLOCK), to = SL_ALIGN_UP(pos + n, (uint32_t)IO_BLOCK);
    uint8_t *mem = aligned_alloc(IO_BLOCK, to - from);
    if (!mem)
        return -ENOMEM;
    int rc = segment_open(s, false);
    if (!rc)
        rc = read_blocks(s, mem, from, pos + n);
    if (!rc)
        memcpy(dst, mem + (pos - from), n);
    free(mem);
    return rc;
}

int segment_load_tail(struct segment *s, struct buf_pool *pool)
{
    uint32_t from = SL_ALIGN_DOWN(s->size, (uint32_t)IO_BLOCK);
    if (segment_tail_in_memory(s))
        return 0;
    struct extent *e = extent_new(pool, s->file_id, from, IO_BLOCK);
    if (!e)
        return -ENOMEM;
    int rc = segment_open(s, false);
    if (!rc)
        rc = read_blocks(s, e->mem, from, s->size);
    if (rc < 0) {
        extent_unref(e);
        return rc;
    }
    SL_ASSERT(list_empty(&s->extents));
    e->len = s->size - from;
    memset(e->mem + e->len, 0, IO_BLOCK - e->len);
    e->seg = s;
    s->mem_start = from;
    s->damage.unchecked = s->size;
    list_push_back(&s->extents, &e->node);
    return 0;
}

// ---- write-back -------------------------------------------------------------------------------------------------------
// One segment_write: whole blocks out of extents up to `whole`, then `last`, a block at that position, if there is one.
struct wb {
    struct fiber *f;
    struct segment *s;
    uint32_t whole;
    const uint8_t *last;
    uint32_t in_flight;
    int rc;
};
struct wb_op {
    struct io_op op;
    struct wb *wb;
    struct whole_write write;
    uint32_t end;
    struct io_transfer transfer;
    bool busy;
    struct iovec iov[WRITE_IOV_MAX];
};

static void wb_start(struct wb_op *w);

static void wb_done(struct io_op *op, int32_t res)
{
    struct wb_op *w = SL_CONTAINER_OF(op, struct wb_op, op);
    int rc = whole_write_advance(&w->write, w->end, res);
    if (rc == -EAGAIN) {
        wb_start(w);
        return;
    }
    w->wb->rc = w->wb->rc ? w->wb->rc : rc;
    w->busy = false;
    iosched_end(&w->wb->s->log->env->sched, &w->transfer);
    w->wb->in_flight--;
    fiber_wake(w->wb->f);
}

// Of a piece in more extents than one write takes, the rest follows as after a short write.
static void wb_start(struct wb_op *w)
{
    const struct wb *wb = w->wb;
    uint32_t to = SL_MIN(w->end, wb->whole);
    uint32_t n = w->write.at < to ? segment_iov(wb->s, w->write.at, to, w->iov, WRITE_IOV_MAX) : 0;
    if (w->end > wb->whole && n < WRITE_IOV_MAX)
        w->iov[n++] = (struct iovec){.iov_base = (void *)wb->last, .iov_len = IO_BLOCK};
    w->op = (struct io_op){.done = wb_done};
    io_writev(reactor_io(wb->s->log->env->r), &w->op, wb->s->file, w->iov, n, w->write.at, IO_WRITE_BUSY);
}

static struct wb_op *wb_slot(struct wb_op *ops)
{
    for (;;) {
        for (uint32_t i = 0; i < WRITES_IN_FLIGHT; i++)
            if (!ops[i].busy)
                return &ops[i];
        fiber_park();
    }
}

// In as few writes as the scheduler allows, several in flight. The extents cannot leave: s->writing holds them.
static int write_range(struct segment *s, uint32_t from, uint32_t to, const uint8_t *last)
{
    struct iosched *sched = &s->log->env->sched;
    struct wb wb = {.f = fiber_current(), .s = s, .whole = to, .last = last};
    struct wb_op ops[WRITES_IN_FLIGHT] = {0};
    uint32_t end = last ? to + IO_BLOCK : to;
    SL_ASSERT(end <= s->allocated);
    while (from < end && !wb.rc) {
        struct wb_op *w = wb_slot(ops);
        uint32_t piece = SL_MIN(end - from, iosched_write_max(sched, IO_WRITEBACK));
        *w = (struct wb_op){.wb = &wb, .write.at = from, .end = from + piece, .busy = true};
        w->transfer = iosched_wait(sched, IO_WRITEBACK, piece);
        wb.in_flight++;
        wb_start(w);
        from += piece;
    }
    while (wb.in_flight)
        fiber_park();
    return wb.rc;
}

// What the canary breaks: zeros in memory over published bytes.
static void pad_in_place(struct segment *s, uint32_t from, uint32_t to)
{
    list_foreach(n, &s->extents)
    {
        struct extent *e = list_entry(n, struct extent, node);
        if (from >= e->pos && from < e->pos + e->cap)
            memset(e->mem + (from - e->pos), 0, SL_MIN(to, e->pos + e->cap) - from);
    }
}

void segment_note_unsynced(struct segment *s, bool unsynced)
{
    if (s->unsynced != unsynced)
        (unsynced ? bulk_note_unsynced : bulk_note_synced)(s->log->env->store);
    s->unsynced = unsynced;
}

int segment_write(struct segment *s, uint32_t upto)
{
    uint32_t from = SL_ALIGN_DOWN(s->flushed, (uint32_t)IO_BLOCK),
             whole = SL_ALIGN_DOWN(upto, (uint32_t)IO_BLOCK);
    uint8_t *last = NULL;
    if (upto <= s->flushed)
        return 0;
    SL_ASSERT(upto <= s->size && from >= s->mem_start);
    // Before anything suspends: a direct write that begins meanwhile must leave these blocks out (S5).
    bool skips = SL_CANARY(CUT_KEEPS_FLUSHED) && s->wb_end > SL_ALIGN_UP(upto, (uint32_t)IO_BLOCK);
    s->wb_end = SL_MAX(s->wb_end, SL_ALIGN_UP(upto, (uint32_t)IO_BLOCK));
    int rc = segment_open(s, false);
    if (!rc && upto != whole && !(last = aligned_alloc(IO_BLOCK, IO_BLOCK)))
        rc = -ENOMEM;
    if (rc)
        return rc;
    if (last) {
        bool there = segment_peek(s, whole, last, upto - whole);
        SL_ASSERT(there);
        memset(last + (upto - whole), 0, IO_BLOCK - (upto - whole));
        if (SL_CANARY(PUBLISHED_CHANGES))
            pad_in_place(s, upto, SL_MIN(s->size, whole + IO_BLOCK));
    }
    files_used(s);
    s->writing = true;
    segment_note_unsynced(s, true);
    SL_ASSERT(!s->cov_n || s->wb_end <= s->cov[0].from);
    struct shortage_wait wait = {0};
    do
        rc = skips ? 0 : write_range(s, from, whole, last);
    while (shortage_wait(&wait, rc));
    s->writing = false;
    free(last);
    if (!rc)
        s->flushed = upto;
    return rc;
}

int segment_sync_file(struct segment *s, bool datasync)
{
    fiber_lock(&s->sync_lock);
    SL_POINT("segment-syncing");
    int rc = s->sync_failed ? -EIO : fio_fsync(s->file, datasync);
    if (rc && SL_CANARY(SYNC_TRIED_AGAIN))
        rc = fio_fsync(s->file, datasync);
    if (!rc && s->log->env->store)
        rc = bulk_await(s->log->env->store);
    SL_POINT("segment-synced");
    s->sync_failed = rc == -EIO;
    fiber_unlock(&s->sync_lock);
    return rc;
}

int segment_sync(struct segment *s)
{
    uint32_t upto = s->flushed;
    if (s->synced >= upto)
        return 0;
    int rc = segment_open(s, false);
    if (!rc)
        rc = segment_sync_file(s, true);
    if (!rc)
        s->synced = upto;
    if (!rc && s->flushed == upto && !s->writing)
        segment_note_unsynced(s, false);
    return rc;
}

static int unlink_marker(const char *dir, int64_t base)
{
    char path[SL_PATH_BYTES];
    reuse_marker_path(path, sizeof(path), dir, base);
    int rc = fio_unlink(path, false);
    SL_POINT("marker-removed");
    return rc && rc != -ENOENT ? rc : fio_sync_dir(dir);
}

int segment_remove_marker(const char *dir, int64_t base)
{
    int rc = fio_sync_dir(dir); // else a crash could bring the file's name back without it
    return rc ? rc : unlink_marker(dir, base);
}

int segment_unmark(struct segment *s)
{
    int rc = s->trash_no ? segment_remove_marker(s->log->dir, s->base_offset)
                         : unlink_marker(s->log->dir, s->base_offset);
    if (!rc)
        s->reuse = (struct segment_reuse){0};
    return rc;
}

int segment_cut(struct segment *s, bool sync)
{
    uint32_t blocks = SL_ALIGN_UP(s->size, (uint32_t)IO_BLOCK);
    SL_ASSERT(s->name == SEG_NAMED);
    if (s->reuse.marked && SL_CANARY(REUSE_UNMARKED_EARLY))
        (void)segment_unmark(s);
    int rc = segment_open(s, false);
    // Not even to the length that it has: the file system writes the last block again all the same, and nothing may hold what is
    // in it (log_hold_tail).
    if (!rc && s->allocated != s->size && !s->damage.untrimmed)
        rc = fio_ftruncate(s->file, s->size);
    else if (!rc && s->reuse.marked && s->allocated > blocks)
        rc = fio_ftruncate(s->file, blocks);
    if (!rc && (sync || s->reuse.marked))
        rc = segment_sync_file(s, false);
    if (!rc) {
        s->allocated = s->size;
        s->synced = s->size;
        segment_note_unsynced(s, false);
    }
    // The end of a deleted topic may never have been written.
    return !rc && s->reuse.marked && s->flushed == s->size ? segment_unmark(s) : rc;
}
