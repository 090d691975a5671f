// Truncates ("cuts") a follower's log, or empties a log so that it begins at a new offset. The contracts are in cut.h. In a fiber:
// 1. take_log waits until all appends are durable and no other fiber works on the log, and takes its locks.
// 2. cut_taken syncs the segments, has cut_plan.c work out the result in a struct cut, and truncates the index files.
// 3. journal_cut writes the resulting state as one journal entry, and waits until it is durable. From here on there is no way back:
//    recovery would complete the truncation after a crash (S14).
// 4. switch_memory changes the log in memory, without suspending.
// 5. switch_files removes the later segments and snapshots, and shortens the last segment.
//
// An error before the entry of step 3 is added leaves the records as they were; -EAGAIN means that the journal had no room in time. In
// step 5 a shortage of space, memory or descriptors is retried, and any other error takes the log directory offline. So does an I/O error
// in any step.
#include "engine/log/cut/cut_private.h"
#include "engine/base/time_units.h"
#include "engine/log/format/producer_budget.h"
#include "engine/base/point.h"
#include "engine/log/segment/trash_read.h"
#include "engine/log/stream.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ROOM_WAIT_NS = 200 * 1000 * 1000 };

// ---- alone with the log -----------------------------------------------------------------------------------------------------
// Returns 0 once the log is idle, -EINPROGRESS until then, or the error that ends the wait. Queued background work is cancelled: the
// sealing of a segment would write a snapshot of records that are about to be removed.
static int try_quiesce(struct log *l)
{
    if (l->env->failed || l->env->stopping)
        return l->env->failed ? l->env->failed : -ECANCELED;
    ahead_forget(l);
    if (!SL_CANARY(DEFER_STALLS_CUT))
        log_flush(l);
    bool quiet = !l->gate.inside && l->durable.offset == l->appended.offset;
    return quiet || SL_CANARY(CUT_IN_FLIGHT) ? 0 : -EINPROGRESS;
}

// Waits until the log is idle. Then it joins the gate, the count of fibers at work on the log, and takes three of the log's locks.
static int take_log(struct log *l)
{
    int rc;
    FIBER_AWAIT(&l->env->changed, UINT64_MAX, (rc = try_quiesce(l)) != -EINPROGRESS);
    if (rc)
        return rc;
    gate_join(&l->gate);
    if (SL_CANARY(CUT_IN_FLIGHT))
        return 0;
    fiber_lock(&l->life_lock);
    fiber_lock(&l->space_lock);
    fiber_lock(&l->io_lock);
    return 0;
}

static void leave_log(struct log *l)
{
    gate_leave(&l->gate);
    if (SL_CANARY(CUT_IN_FLIGHT))
        return;
    fiber_unlock(&l->io_lock);
    fiber_unlock(&l->space_lock);
    fiber_unlock(&l->life_lock);
}

// This comes before the journal entry, because recovery could not distinguish the index entries of removed batches from valid ones.
static int cut_index_files(struct cut *c)
{
    return segment_truncate_indexes(c->l->segments[c->keep - 1], c->end, c->last);
}

// ---- the entry --------------------------------------------------------------------------------------------------------------
static int64_t high_watermark(const struct cut *c)
{
    return SL_MAX(SL_MIN(c->l->visible.offset, c->end), SL_MAX(c->start, c->log_start));
}

// Returns whether the resulting log has records that are only in the remote store.
static bool has_remote(const struct cut *c)
{
    return c->log_start < c->start;
}

static void cut_epochs(const struct cut *c, struct epoch_cache *epochs)
{
    if (!SL_CANARY(CUT_KEEPS_EPOCHS))
        (void)epoch_cache_truncate_end(epochs, c->last || has_remote(c) ? c->end : 0);
}

static int encode(const struct cut *c, struct sbuf *out)
{
    struct epoch_cache epochs = *c->epochs; // only its count changes
    cut_epochs(c, &epochs);
    struct log_state state = {.start = c->start,
                              .end = c->end,
                              .high_watermark = high_watermark(c),
                              .active = c->last,
                              .producers = &c->producers,
                              .epochs = &epochs};
    return log_encode_state(c->l, &state, ckpt_part_encode, out);
}

// Waits only briefly, because the checkpoint that would make room in the journal may be waiting for this log.
static int wait_for_room(struct log *l, size_t bytes)
{
    if (bytes > journal_most_bytes())
        return -ENOMEM;
    journal_allow(l->env->journal, (uint32_t)bytes);
    return log_env_await_room(l->env, (uint32_t)bytes, ROOM_WAIT_NS);
}

static int journal_cut(const struct cut *c)
{
    struct log *l = c->l;
    struct sbuf part;
    sbuf_init(&part);
    int rc = encode(c, &part);
    if (!rc)
        rc = wait_for_room(l, part.len);
    if (!rc) {
        struct jentry e = log_entry(l, JE_CUT);
        e.flags = JE_INLINE;
        e.bytes = (uint32_t)part.len;
        e.base_offset = c->start;
        e.last_offset = c->end;
        // Otherwise another log's append would declare direct writes of this log synced that are now removed.
        list_remove(&l->confirm_node);
        l->last_sequence = journal_add(l->env->journal, &e, &(struct iovec){part.data, part.len}, 1);
    }
    sbuf_free(&part);
    return rc ? rc : log_wait_journal(l, l->last_sequence);
}

// ---- memory -----------------------------------------------------------------------------------------------------------------
// Gives the new last segment what still holds of the segment `old`, whose file it takes over.
static void take_over(struct segment *s, const struct segment *old)
{
    s->allocated = old->allocated;
    s->jitter_ms = old->jitter_ms;
    s->reuse = old->reuse;
    s->reuse.written = 0;
    s->first_timestamp = s->size ? old->first_timestamp : -1;
    if (SL_CANARY(CUT_KEEPS_FLUSHED))
        s->wb_end = old->flushed;
    SL_POINT_IF(old->synced > s->size, "synced-bytes-truncated");
    if (SL_CANARY(CUT_KEEPS_SYNCED))
        s->synced = old->synced;
}

// Makes the log in memory what `c` describes, without suspending. The removed segments stay in the log's array, beyond segments_n, for
// switch_files. Returns the segment that c->last replaces, or NULL.
static struct segment *switch_memory(struct cut *c)
{
    struct log *l = c->l;
    struct segment *s = c->last, *old = s ? l->segments[c->keep - 1] : NULL;
    if (s) {
        take_over(s, old);
        l->segments[c->keep - 1] = s;
    }
    l->segments_n = c->keep;
    l->finished_n = s ? c->keep - 1 : 0;
    l->visible = (struct log_mark){.offset = high_watermark(c)};
    l->noted = l->visible.offset;
    l->appended = l->durable = (struct log_mark){.offset = c->end, .seg = s, .pos = s ? s->size : 0};
    arrivals_truncate(&l->arrivals, s ? c->end : 0);
    if (!s) // the log may begin after remote records that it has never seen
        l->arrivals.last_ms = (int64_t)(reactor_now(l->env->r) / MS);
    l->hint = (struct log_mark){0};
    cached_forget(l);
    l->log_start = l->floor = c->start;
    log_lower_first_dirty(l, SL_CANARY(CUT_KEEPS_DIRTY) ? INT64_MAX : s ? s->base_offset : 0);
    l->confirmed = l->direct_end = 0;
    l->ahead.asked_for = -1;
    if (!SL_CANARY(CUT_NO_PREFIX))
        l->touched = 0; // the next append journals the earlier bytes of its block too (S5)
    stream_drop_all(l);
    struct epoch_cache before = l->epochs;
    l->epochs = *c->epochs;
    *c->epochs = before;
    if (l->tier) {
        l->tier->cuts++;
        if (l->tier->unknown && !store_is_tiered(l->env->store)) // remote records were only assumed
            l->tier->file.remote = has_remote(c);
        l->tier->unknown &= has_remote(c) && c->epochs == &l->epochs;
        if (!SL_CANARY(TIER_CUT_KEEPS_START))
            l->tier->file.log_start = c->log_start;
    }
    cut_epochs(c, &l->epochs);
    log_trim_epochs(l);
    log_aborted_cut_end(l, s ? c->end : 0);
    log_aborted_cut_start(l, c->start);
    producer_state_destroy(&l->producers);
    l->producers = c->producers;
    l->producers.end_offset = c->end;
    producer_budget_join(l->env->producers, &l->producers, producer_clock(reactor_now(l->env->r)));
    producer_state_init(&c->producers, 0);
    c->last = NULL;
    return old;
}

// ---- files ------------------------------------------------------------------------------------------------------------------
// Truncates the file at the end of its last block. Inside a block, the file system would write that block again, and the journal has no
// copy with which to repair a torn write (S5).
static int shorten(struct segment *s)
{
    uint32_t length = SL_ALIGN_UP(s->size, (uint32_t)IO_BLOCK);
    int rc = segment_open(s, false);
    if (rc || s->allocated <= length)
        return rc;
    rc = fio_ftruncate(s->file, length);
    if (rc)
        return rc;
    s->allocated = length;
    return fio_fsync(s->file, false);
}

// Makes the files match the log in memory. It can be repeated after a failure. *left is the number of segments in the log's array,
// including the removed ones that still have files.
static int switch_files(struct cut *c, uint32_t *left)
{
    struct log *l = c->l;
    struct segment *s = log_active(l);
    int rc = 0;
    while (*left > c->keep && !(rc = segment_put_away(l->segments[*left - 1], true)))
        segment_retire(l->segments[--*left]);
    for (uint32_t i = 0; i < c->dir.snapshots.n && !rc; i++)
        if (!s || c->dir.snapshots.v[i] > c->end)
            rc = recover_unlink(l, c->dir.snapshots.v[i], "snapshot");
    if (!rc && s)
        rc = shorten(s);
    if (!rc && s && c->dir.txnindexes.n && !SL_CANARY(CUT_KEEPS_TXNINDEX))
        rc = log_aborted_rewrite_active(l);
    if (!rc && !s && has_remote(c))
        rc = log_keep_producers(l);
    return rc ? rc : fio_sync_dir(l->dir);
}

// The truncation cannot be undone, and no append may come before its files are right. So a shortage is waited out.
static int switch_files_surely(struct cut *c, uint32_t left)
{
    struct log *l = c->l;
    uint32_t tries = 0;
    int rc;
    do
        rc = switch_files(c, &left);
    while (log_must_retry(l, rc, &tries, "its files cannot be truncated yet"));
    if (rc)
        log_fail(l, rc);
    while (left > c->keep)
        segment_retire(l->segments[--left]);
    return rc;
}

// ---- all of it --------------------------------------------------------------------------------------------------------------
// Planning may read a whole segment, so it runs without io_lock. A checkpoint that waited so long for the lock would leave the journal
// without room, also for this log's entry.
static int plan(struct cut *c, int64_t offset)
{
    if (SL_CANARY(CUT_IN_FLIGHT))
        return cut_plan(c, offset);
    fiber_unlock(&c->l->io_lock);
    int rc = cut_plan(c, offset);
    fiber_lock(&c->l->io_lock);
    return rc;
}

// For a tiered log. The journal entry and the file sluice.tier are two writes. A log start that is too low loses nothing, so the file has
// the lower of the old and the new start until the entry is durable (T5).
static int lower_log_start(const struct cut *c)
{
    const struct tier_state *t = c->l->tier;
    struct tier_file next = t->file;
    next.log_start =
        SL_MIN(log_start_offset(c->l), SL_CANARY(TIER_CUT_KEEPS_START) ? INT64_MAX : c->log_start);
    next.remote |= has_remote(c);
    bool differs = next.log_start < t->file.log_start || next.remote != t->file.remote;
    return differs ? tier_state_write(c->l, next) : 0;
}

// Steps 2 to 5. With `anew` the log is emptied, which needs no plan.
static int cut_taken(struct cut *c, int64_t offset, bool anew)
{
    struct log *l = c->l;
    int rc = log_write_locked(l, !SL_CANARY(CUT_NOT_SYNCED), true);
    reuse_drop(l, l->dir);
    if (!rc)
        rc = ahead_drop(l);
    if (!rc)
        rc = recover_list(l->dir, &c->dir);
    if (!rc && !anew)
        rc = plan(c, offset);
    if (!rc && c->keep)
        rc = cut_index_files(c);
    if (!rc && l->tier)
        rc = lower_log_start(c);
    if (!rc && !SL_CANARY(CUT_UNFENCED))
        rc = journal_cut(c);
    if (rc)
        return rc;
    SL_ASSERT(!l->dirty.bytes && !l->marks_n);
    uint32_t had = l->segments_n;
    struct segment *old = switch_memory(c);
    if (old)
        segment_retire(old);
    rc = switch_files_surely(c, had);
    trash_refuse_reads(&l->home);
    if (!rc && l->tier && !c->keep && !l->tier->unknown)
        (void)tier_state_write(l, l->tier->file); // if this is lost, the leader reports the log start again
    return rc;
}

// `h` is NULL, unless the log begins anew after records in the remote store.
static int cut(struct log *l, int64_t offset, bool anew, struct log_history *h)
{
    struct cut c = {.l = l, .start = offset, .end = offset, .log_start = offset, .epochs = &l->epochs};
    if (h) {
        c.log_start = h->log_start;
        c.epochs = &h->epochs;
        c.producers = h->producers;
        producer_state_init(&h->producers, 0);
    }
    SL_ASSERT(offset >= 0 && l->gate.op == LOG_OP_TRUNCATE);
    int rc = take_log(l);
    if (!rc) {
        rc = cut_taken(&c, offset, anew);
        leave_log(l);
    }
    if (rc == -EIO)
        log_broken(l, rc);
    if (c.last)
        segment_free(c.last);
    producer_state_destroy(&c.producers);
    recover_dir_free(&c.dir);
    return rc;
}

int log_cut(struct log *l, int64_t offset)
{
    return offset >= l->appended.offset ? 0 : cut(l, offset, false, NULL);
}

int log_begin_anew(struct log *l, int64_t offset)
{
    return cut(l, offset, true, NULL);
}

int log_begin_after(struct log *l, struct log_history *h)
{
    SL_ASSERT(l->tier && h->log_start <= h->end);
    return cut(l, h->end, true, h);
}
