// Making room: new segments, rolls, space ahead of the writer, memory; these are what appends wait for (space_lock). Write-back
// goes on beside it (log_writeback.c). No fiber waits for memory while it holds a lock: memory comes back when other logs, or this
// one, are written back.
#include "engine/log/log_private.h"

#include "engine/base/canary.h"
#include "engine/base/path_sizes.h"
#include "engine/base/point.h"
#include "engine/log/journal/store.h"
#include "engine/log/log_limits.h"
#include "engine/log/old_end.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MEMORY_WAIT_NS = 1000 * 1000, MEMORY_TRIES = 30 * 1000 };
enum { UNFINISHED_MAX = 8 }; // full segments of a log that wait to be sealed
enum { SEALERS_MAX = 64 };   // fibers, while rolls wait for them

struct room_run {
    struct files_job job;
    struct log *l;
    uint32_t bytes;
    int64_t max_timestamp;
    log_room_fn done;
    void *arg;
    struct later_work finish; // while the roll waits for sealing
    bool adds_sealer;
};

// A segment that was not to be leaves no file: appends go on in the one before it, and a file whose name lies within that
// one would hide their offsets after the next start.
static int roll_undo(struct log *l, struct segment *s, bool made, int rc)
{
    char path[SL_PATH_BYTES];
    if (s->reuse.marked)
        reuse_undo(l, s);
    else if (s->name != SEG_NAMED)
        ahead_return(l, s);
    segment_close(s);
    segment_path(s, SEG_LOG, path, sizeof(path));
    segment_free(s);
    if (!made)
        return rc;
    uint32_t tries = 0;
    int undo;
    do
        undo = fio_unlink(path, false);
    while (log_must_retry(l, undo, &tries, "the file of a failed roll cannot be removed yet"));
    if (undo == -ENOENT)
        return rc;
    undo = undo ? undo : fio_sync_dir(l->dir);
    if (undo)
        log_fail(l, undo);
    return undo ? undo : rc;
}

// As upstream draws it, so that segments that began together do not all roll together.
static int64_t jitter(const struct log *l)
{
    uint64_t most = (uint64_t)SL_MIN(l->cfg.segment_jitter_ms, l->cfg.segment_ms), r;
    if (l->cfg.segment_jitter_ms <= 0 || !most)
        return 0;
    io_random(reactor_io(l->env->r), &r, sizeof(r));
    return (int64_t)(r % most);
}

// A file for it, with space: a deleted segment's, the spare, or one that is made now, and then its directory entry is durable before it
// takes the first append (S9).
static int roll_file(struct log *l, struct segment *s, uint32_t bytes, int64_t max_timestamp, bool *made)
{
    if (reuse_take(l, s, bytes, max_timestamp) || ahead_take(l, s))
        return segment_allocate(s, bytes, l->cfg.segment_bytes);
    *made = true;
    int rc = segment_open(s, true);
    // A full XFS creates no file, and retention can remove the active segment only when there is a next one.
    if (!bytes && store_borrow_after(l->env->store, rc, 0)) {
        rc = segment_open(s, true);
        store_repay(l->env->store);
    }
    if (!rc)
        rc = segment_allocate(s, bytes, l->cfg.segment_bytes);
    SL_POINT("segment-created");
    if (!rc && !SL_CANARY(NO_DIR_SYNC))
        rc = fio_sync_dir(l->dir);
    return rc;
}

// A new active segment, for a batch of `bytes` with that timestamp; 0: for none. If `base` is beyond the log's end, everything is
// durable, and the end moves there.
static int roll(struct log *l, int64_t base, uint32_t bytes, int64_t max_timestamp)
{
    struct segment *old = log_active(l);
    struct segment *s = segment_new(&l->home, base);
    if (!s)
        return -ENOMEM;
    if (!SL_CANARY(DEFER_OVER_ROLL))
        log_flush(l);
    s->jitter_ms = jitter(l);
    s->knows_newest = true;
    bool made = false;
    int rc = roll_file(l, s, bytes, max_timestamp, &made);
    size_t snapshot_len = 0;
    uint8_t *snapshot = !rc && old ? log_snapshot_for_roll(l, &snapshot_len) : NULL;
    // Nothing may suspend from here on: a checkpoint would take `old` for the active segment, and free the entry with its tail.
    if (!rc && old)
        rc = log_hold_tail(l, old, true);
    if (!rc)
        rc = log_push_segment(l, s);
    if (rc) {
        free(snapshot);
        return roll_undo(l, s, made, rc);
    }
    if (l->marks_n == 0 && l->appended.seg == NULL)
        l->appended = l->durable = l->visible =
            (struct log_mark){.offset = l->appended.offset, .seg = s, .pos = 0};
    if (base > l->appended.offset) {
        SL_ASSERT(!l->marks_n);
        l->appended = l->durable = (struct log_mark){.offset = base, .seg = s, .pos = 0};
        l->producers.end_offset = base;
    }
    log_note_arrivals(l);
    log_report_preallocated(l);
    reactor_count(l->env->r, METRIC_SEGMENTS_ROLLED, 1);
    if (s->reuse.marked) {
        reactor_count(l->env->r, METRIC_SEGMENTS_REUSED, 1);
        reuse_note_deadline(l);
    }
    if (s->name != SEG_NAMED) {
        reactor_count(l->env->r, METRIC_SEGMENTS_AHEAD, !s->reuse.marked);
        ahead_name_later(l);
    }
    if (old)
        log_seal_later(l, old, snapshot, snapshot_len);
    return 0;
}

bool log_roll_fails_directory(int err)
{
    if (SL_CANARY(ROLL_ERROR_LEADS))
        return err == -EIO;
    return err && err != -ECANCELED && !io_is_shortage(err);
}

int log_roll(struct log *l)
{
    l->rolling = true; // a new segment's base is the end that it begins at
    fiber_lock(&l->space_lock);
    bool rolled = log_active(l) && !log_active(l)->size; // for an append, while this waited
    int rc = l->env->failed || rolled ? l->env->failed : roll(l, l->appended.offset, 0, BATCH_NO_TIMESTAMP);
    l->rolling = false;
    fiber_unlock(&l->space_lock);
    if (log_roll_fails_directory(rc))
        log_fail(l, rc);
    return rc;
}

bool log_can_index(const struct log *l, int64_t offset)
{
    const struct segment *s = log_active(l);
    return offset - (s ? s->base_offset : l->appended.offset) <= INT32_MAX;
}

int log_roll_at(struct log *l, int64_t base)
{
    SL_ASSERT(l->gate.op == LOG_OP_TRUNCATE);
    log_flush(l);
    FIBER_AWAIT(&l->env->changed, UINT64_MAX, !l->marks_n || l->env->failed || l->env->stopping);
    if (l->env->failed || l->env->stopping)
        return l->env->failed ? l->env->failed : -ECANCELED;
    gate_join(&l->gate);
    fiber_lock(&l->space_lock);
    int rc = log_active(l) && log_active(l)->base_offset == base ? 0 : roll(l, base, 0, BATCH_NO_TIMESTAMP);
    fiber_unlock(&l->space_lock);
    if (log_roll_fails_directory(rc))
        log_fail(l, rc);
    gate_leave(&l->gate);
    return rc;
}

// Nothing was appended since the loss, so all is durable.
static int roll_at_old_end(struct log *l, uint32_t bytes, int64_t max_timestamp)
{
    // Readers need a segment at the log start.
    int rc = l->segments_n ? 0 : roll(l, l->appended.offset, 0, BATCH_NO_TIMESTAMP);
    rc = rc ? rc : old_end_prepare_roll(l);
    return rc ? rc : roll(l, l->old_end, bytes, max_timestamp);
}

// The active segment: there, open, indexed, with space for the bytes.
static int make_space(struct room_run *run)
{
    struct log *l = run->l;
    int rc = 0;
    if (old_end_ahead(l) >= 0)
        rc = roll_at_old_end(l, run->bytes, run->max_timestamp);
    else if (log_wants_roll(l, run->bytes, run->max_timestamp))
        rc = roll(l, l->appended.offset, run->bytes, run->max_timestamp);
    struct segment *s = log_active(l);
    int64_t first;
    if (!rc && !segment_admits(s, run->max_timestamp))
        rc = reuse_clear_empty(l);
    if (!rc)
        rc = segment_open(s, true);
    if (!rc)
        rc = segment_load_index(s);
    if (!rc)
        rc = segment_first_ms(s, &first); // the age of a recovered one counts from its first batch
    if (!rc && !segment_has_space(s, run->bytes))
        rc = segment_allocate(s, s->size + run->bytes,
                              SL_MAX(log_limits_segment_bytes(s), s->size + run->bytes));
    return rc;
}

static int try_memory(struct log *l, uint32_t bytes)
{
    struct segment *s = log_active(l);
    int rc = segment_load_tail(s, l->env->tail_pool);
    if (!rc && !segment_reserve(s, l->env->tail_pool, bytes))
        rc = -ENOMEM;
    return rc;
}

// Appends do not wait for a repair: a new segment needs nothing of the damaged one.
static int prepare_active(struct room_run *run)
{
    struct log *l = run->l;
    int rc = make_space(run);
    if (!rc)
        rc = try_memory(l, run->bytes);
    if (rc != -EBADMSG || SL_CANARY(DAMAGE_STOPS_WRITES))
        return rc;
    rc = roll(l, l->appended.offset, run->bytes, run->max_timestamp);
    return rc ? rc : try_memory(l, run->bytes);
}

// Memory comes back when dirty bytes are written, the oldest first. This log's are among them.
static int make_room(struct room_run *run)
{
    struct log *l = run->l;
    int rc = -ENOMEM;
    for (int i = 0; i < MEMORY_TRIES && rc == -ENOMEM; i++) {
        fiber_lock(&l->space_lock);
        rc = l->env->failed ? l->env->failed : prepare_active(run);
        fiber_unlock(&l->space_lock);
        if (rc != -ENOMEM)
            break;
        log_env_reclaim(l->env, (uint64_t)run->bytes + (2u << 20));
        struct log *oldest = log_env_oldest(l->env);
        l->env->short_of_memory++;
        defer_hurry(l->env);
        iosched_pump(&l->env->sched);
        int e = oldest ? log_write_back(oldest, false) : 0;
        if (!e || e == -ENOMEM)
            fiber_sleep(MEMORY_WAIT_NS);
        l->env->short_of_memory--;
        if (e && e != -ENOMEM)
            return e;
    }
    return rc;
}

// Each allocation costs blocks in the file system's journal, and a file of many extents one more with every direct write. That
// matters for the small writes of deferred runs, so their log gets about half a minute's worth at once.
static uint32_t grow_step(const struct log *l)
{
    const uint64_t second = UINT64_C(1000) * 1000 * 1000;
    uint64_t bytes = l->defer.bytes * (32 * second / SL_MAX(l->cfg.flush_ns, second));
    return (uint32_t)SL_MAX(SL_MIN(bytes, (uint64_t)log_active(l)->step.limit), UINT64_C(1));
}

void log_report_preallocated(struct log *l)
{
    const struct segment *s = log_active(l);
    uint32_t bytes = s ? s->allocated - SL_MIN(s->allocated, s->size) : 0;
    bytes += l->ahead.file >= 0 ? l->ahead.allocated : 0;
    reactor_count(l->env->r, METRIC_PREALLOCATED_BYTES, (uint64_t)bytes - l->preallocated);
    l->preallocated = bytes;
}

static void grow(struct log *l)
{
    fiber_lock(&l->space_lock);
    struct segment *s = log_active(l);
    uint32_t limit = SL_ALIGN_UP(log_limits_segment_bytes(s), (uint32_t)IO_BLOCK);
    if (!gate_is_closed(&l->gate) && !l->env->failed && s->allocated < limit &&
        (s->file >= 0 || (s->evicted && !segment_open(s, false))))
        (void)segment_allocate(s, SL_MIN(s->allocated + grow_step(l), limit),
                               limit); // an append reports a failure
    fiber_unlock(&l->space_lock);
    log_report_preallocated(l);
}

static void grow_run(struct later_work *w, bool go)
{
    if (go)
        grow(log_of(w->log));
    log_of(w->log)->allocating = false;
}

void log_room_init(struct log *l)
{
    later_work_init(&l->grow, &l->home, grow_run);
}

void log_allocate_ahead(struct log *l)
{
    const struct segment *s = log_active(l);
    if (l->allocating || gate_is_closed(&l->gate) || s->allocated >= log_limits_segment_bytes(s))
        return;
    l->allocating = true;
    later_add(&l->env->grows, &l->grow, l->direct);
}

static void room_job(struct files_job *job)
{
    struct room_run *run = SL_CONTAINER_OF(job, struct room_run, job);
    int rc = make_room(run);
    gate_leave(&run->l->gate);
    run->done(run->arg, rc);
    free(run);
}

static bool outruns_sealing(const struct room_run *run)
{
    const struct log *l = run->l;
    return l->segments_n > l->finished_n + UNFINISHED_MAX && !gate_is_closed(&l->gate) && !l->env->failed &&
           !l->env->stopping && log_wants_roll(l, run->bytes, run->max_timestamp);
}

// After a shortage the roll decides.
static void finish_then_roll(struct later_work *w, bool go)
{
    struct room_run *run = SL_CONTAINER_OF(w, struct room_run, finish);
    struct log *l = run->l;
    if (go && outruns_sealing(run)) {
        fiber_lock(&l->io_lock);
        int rc = outruns_sealing(run) ? log_write_locked(l, false, true) : 0;
        if (rc)
            log_broken(l, rc);
        fiber_unlock(&l->io_lock);
    }
    l->env->seals.most -= run->adds_sealer;
    l->env->short_of_memory--;
    files_submit(l->env, FILES_APPENDS, &run->job, room_job);
}

// A roll costs one sync at most, and finishing its segment several (S9). A checkpoint has to finish all that are left over, while the
// journal fills. So a log that rolls faster than it is sealed waits for that, outside of the lane that other logs' appends need.
static void await_sealing(struct room_run *run)
{
    struct log_env *env = run->l->env;
    env->short_of_memory++; // as for memory: write-back that appends wait for is not held to its floor
    iosched_pump(&env->sched);
    run->adds_sealer = env->seals.most < files_workers(&env->files, SEALERS_MAX);
    env->seals.most += run->adds_sealer;
    later_work_init(&run->finish, &run->l->home, finish_then_roll);
    later_add(&env->seals, &run->finish, false);
}

void log_make_room(struct log *l, uint32_t bytes, int64_t max_timestamp, log_room_fn done, void *arg)
{
    struct room_run *run = malloc(sizeof(*run));
    if (!run)
        sl_panic("%s-%d: out of memory", l->topic, l->partition);
    *run =
        (struct room_run){.l = l, .bytes = bytes, .max_timestamp = max_timestamp, .done = done, .arg = arg};
    gate_join(&l->gate);
    if (outruns_sealing(run))
        await_sealing(run);
    else
        files_submit(l->env, FILES_APPENDS, &run->job, room_job);
}
