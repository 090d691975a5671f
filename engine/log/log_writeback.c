// Brings a log's records from memory into its segment files, so that the journal files which hold them can be reused. The functions run
// in fibers under the log's io_lock, and may take long. Their contracts are in log.h and log_private.h. There are three jobs:
// - *Write-back* writes the bytes that are durable in the journal. It skips *ranges*, the blocks that were written straight to the
//   segment (direct.h).
// - *Sealing* follows a roll, in the background. The full segment is *finished*: written, truncated to its length, and synced with its
//   indexes (S9). Then the producer snapshot is written.
// - A *checkpoint* finishes all full segments, syncs the active one, and encodes the log's *part* of the shard's checkpoint file: its
//   offsets, producers and leader epochs.
//
// Appends and rolls (log_room.c) go on meanwhile: write-back stays below what is allocated, and only sealed segments are truncated.
//
// An I/O error takes the log directory offline, and is never retried (S8). After a *shortage* (of space, memory or file descriptors) the
// records stay in memory and in the journal, and a later write-back or checkpoint tries again. The first functions here implement that
// distinction for the whole log.
#include "engine/log/log_private.h"

#include "engine/base/canary.h"
#include "engine/log/format/producer_budget.h"
#include "engine/base/path_sizes.h"
#include "engine/base/point.h"
#include "engine/log/format/textfiles.h"
#include "engine/log/journal/producer_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// How long log_hold_tail waits for room in the journal.
static const uint64_t TAIL_WAIT_NS = UINT64_C(5000) * 1000 * 1000;

// log_must_retry pauses for RETRY_NS, and at most RETRIES_AT_END times while the log closes or the broker stops. An unreadable last block
// is tried TAIL_READS times.
enum { RETRY_NS = 100 * 1000 * 1000, RETRIES_AT_END = 50, TAIL_READS = 3 };

// The queued work of sealing one segment.
struct seal_run {
    struct later_work work;
    uint8_t *snapshot; // the encoded producer state at the roll, owned; may be NULL
    size_t snapshot_len;
    int64_t next_base; // the base offset of the segment that follows
};

// Nothing is appended to a log that is being deleted, so its files may stay as a crash would leave them. The deletion frees space.
static bool may_stay_unfinished(const struct log *l, int err)
{
    return l->gate.op == LOG_OP_DELETE && io_is_shortage(err) && !SL_CANARY(DELETED_SWAP_FAILS);
}

void log_fail(struct log *l, int err)
{
    struct direct_env *d = &l->env->direct;
    if (!l->env->failed && d->failed && !may_stay_unfinished(l, err))
        d->failed(d->ctx, err);
}

void log_broken(struct log *l, int err)
{
    if (!io_is_shortage(err))
        log_fail(l, err);
}

bool log_must_retry(struct log *l, int rc, uint32_t *tries, const char *what)
{
    bool stops = l->env->stopping || reactor_group_stopping(reactor_get_group(l->env->r));
    if (!io_is_shortage(rc) || l->env->failed || may_stay_unfinished(l, rc) ||
        ((stops || gate_is_closed(&l->gate)) && ++*tries > RETRIES_AT_END))
        return false;
    SL_LOG_EVERY(10000, SL_ERROR, "log", "%s-%d: %s: %s", l->topic, l->partition, what, strerror(-rc));
    fiber_sleep(RETRY_NS);
    return true;
}

// ---- write-back ---------------------------------------------------------------------------------------------------------
void log_pass_direct(struct log *l, struct segment *s)
{
    uint32_t durable = log_durable_position(l, s), n = direct_pass(s, durable);
    if (!n)
        return;
    log_mark_written(l, n);
    segment_mark_clean(s, s->flushed - n);
    // Only a partial block is left. The next direct write takes that block along, so the log goes to the end of the write-back queue.
    if (durable - s->flushed < IO_BLOCK && s == l->segments[l->finished_n])
        log_dirty_later(l);
}

int log_wait_durable(struct log *l, int64_t offset)
{
    if (offset > l->defer.base)
        log_flush(l);
    FIBER_AWAIT(&l->env->changed, UINT64_MAX, l->durable.offset >= offset || l->env->failed);
    return l->env->failed;
}

// Writes the durable bytes of `s` that its file lacks; the last, partial block only `with_tail`. A power failure can tear a block that is
// rewritten, so the journal must hold a durable copy (S5). It does for the bytes below the durable end: their block is in the journal
// from its first byte on, until the next sync.
static int flush_segment(struct log *l, struct segment *s, bool with_tail)
{
    uint32_t upto = log_durable_position(l, s);
    if (!with_tail)
        upto = SL_ALIGN_DOWN(upto, (uint32_t)IO_BLOCK);
    int rc = s->name == SEG_NAMED ? 0 : ahead_name(l);
    while (!rc) {
        log_pass_direct(l, s);
        uint32_t from = s->flushed, to = s->cov_n ? SL_MIN(upto, s->cov[0].from) : upto;
        if (from >= to) // nothing is left, or a direct write of the rest is under way
            break;
        rc = segment_write(s, to);
        if (rc)
            break;
        log_mark_written(l, to - from);
        segment_mark_clean(s, from);
    }
    return rc;
}

// Copies the segment's last, partial block into the journal, because truncating a file inside a block makes the file system write that
// block again. With `wait` it waits for room in the journal, and returns -EAGAIN after TAIL_WAIT_NS, since the disk may be slow as well
// as full. Without `wait` it skips the copy if there is no room: in a clean shutdown no checkpoint would make any.
int log_hold_tail(struct log *l, struct segment *s, bool wait)
{
    uint8_t head[IO_BLOCK];
    struct journal *j = l->env->journal;
    uint32_t in = s->size % IO_BLOCK;
    if (!j || !in || s->allocated == s->size)
        return 0;
    int rc = -EBADMSG;
    for (int i = 0; i < TAIL_READS && rc == -EBADMSG; i++)
        rc = segment_read_bytes(s, s->size - in, head, in);
    s->damage.untrimmed = rc == -EBADMSG; // its repair replaces the file
    if (s->damage.untrimmed)
        return 0;
    if (!rc && !journal_room(j, 0)) {
        if (!wait)
            return 0;
        rc = log_env_await_room(l->env, 0, TAIL_WAIT_NS);
    }
    if (!rc)
        log_journal_head(l, s, s->size, head);
    return rc;
}

int log_wait_tail(struct log *l, const struct segment *s)
{
    return l->env->journal ? log_wait_journal(l, s->tail_sequence) : l->env->failed;
}

// A full disk is no error for a segment below the log start: the segment is about to be deleted, which may be the only way to get space.
static int put_last_indexes(struct log *l, struct segment *s)
{
    int rc = segment_put_indexes(s, true);
    bool deleted = l->segments[l->finished_n + 1]->base_offset <= l->log_start;
    return deleted && (rc == -ENOSPC || rc == -EDQUOT) ? 0 : rc;
}

// Finishes the oldest sealed segment: writes the rest, truncates the file to its length, and syncs the file and its indexes (S9).
static int finish_segment(struct log *l, struct segment *s)
{
    int rc = log_wait_durable(l, l->segments[l->finished_n + 1]->base_offset);
    SL_ASSERT(s == l->segments[l->finished_n] && s->sealed);
    if (!rc)
        rc = log_wait_tail(l, s);
    if (!rc)
        rc = flush_segment(l, s, true);
    SL_ASSERT(rc || s->flushed == s->size);
    if (!rc)
        rc = segment_cut(s, true);
    if (!rc)
        rc = put_last_indexes(l, s);
    if (!rc)
        rc = log_aborted_write(l);
    if (rc)
        return rc;
    s->finished = true;
    l->finished_n++;
    if (!s->users)
        rc = segment_close(s);
    return rc;
}

// Returns whether write caching will soon flush more batches of this log (defer.h). Write-back then leaves the last, partial block to
// that flush. A direct write cannot begin in a block that was written (S5), so the block would cost two requests of its own.
static bool expects_run(const struct log *l)
{
    if (!l->cfg.flush_ns || l->env->short_of_memory)
        return false;
    return l->defer.bytes || reactor_now(l->env->r) < l->defer.deadline + l->cfg.flush_ns;
}

int log_write_locked(struct log *l, bool sync, bool finish)
{
    int rc = 0;
    while (finish && !rc && l->finished_n + 1 < l->segments_n)
        rc = finish_segment(l, l->segments[l->finished_n]);
    for (uint32_t i = l->finished_n; i < l->segments_n && !rc; i++) {
        bool with_tail = sync || finish || i + 1 < l->segments_n || !expects_run(l);
        rc = flush_segment(l, l->segments[i], with_tail);
        if (!rc && sync)
            rc = segment_sync(l->segments[i]);
    }
    if (!rc && sync)
        rc = log_aborted_write(l);
    if (rc == -EIO) // while the lock is held: a later sync would wrongly succeed (S8)
        log_broken(l, rc);
    return rc;
}

// Writes back, and records up to which commit group (journal write) the files are complete. That is known exactly only while no direct
// write is under way: then the log's durable end is where the journal's is.
static int write_durable(struct log *l, bool sync)
{
    const struct log_mark upto = l->durable;
    bool exact = l->env->journal && list_empty(&l->directs) && upto.seg;
    uint64_t sequence = exact ? journal_durable_sequence(l->env->journal) : 0;
    int rc = log_write_locked(l, sync, false);
    if (!rc && exact && upto.seg == l->segments[l->finished_n] && upto.seg->flushed >= upto.pos)
        l->dirty.written_through = SL_MAX(l->dirty.written_through, sequence);
    return rc;
}

// New segments get their file names in the background, a few at a time (ahead.h). A write-back without `sync` does not jump that queue:
// it skips a log that waits for a name, and a later write-back has those bytes.
int log_write_back(struct log *l, bool sync)
{
    if (!gate_enter(&l->gate))
        return 0;
    fiber_lock(&l->io_lock);
    log_dirty_later(l);
    int rc = l->env->failed;
    if (!rc && (sync || !ahead_is_naming(l)))
        rc = write_durable(l, sync);
    fiber_unlock(&l->io_lock);
    log_report_preallocated(l);
    files_trim(l->env);
    gate_leave(&l->gate);
    return rc;
}

bool log_has_unsynced(const struct log *l)
{
    for (uint32_t i = l->finished_n; i < l->segments_n; i++)
        if (l->segments[i]->unsynced)
            return true;
    return false;
}

// ---- sealing --------------------------------------------------------------------------------------------------------------
int log_encode_snapshot(const struct log *l, uint8_t **image, size_t *n)
{
    *n = producer_state_snapshot_size(&l->producers);
    *image = malloc(*n);
    if (!*image)
        return -ENOMEM;
    producer_state_snapshot_encode(&l->producers, *image);
    return 0;
}

// Only the expiry and eviction of producers can change the state between two slices. Both move entries, so the encoding then begins
// again.
uint8_t *log_snapshot_for_roll(const struct log *l, size_t *n)
{
    const struct producer_state *state = &l->producers;
    size_t bytes = producer_state_snapshot_size(state);
    bool allowed = !state->budget || producer_budget_allows_copy(state->budget, bytes);
    uint8_t *image = allowed ? malloc(bytes) : NULL;
    for (uint32_t at = 0; image && (at = producer_state_snapshot_slice(state, image, at)) < state->count;) {
        uint32_t count = state->count;
        int64_t end = l->appended.offset;
        fiber_yield();
        SL_ASSERT(l->appended.offset == end && state->count <= count);
        if (state->count < count)
            at = 0;
    }
    *n = producer_state_snapshot_size(state);
    return image;
}

int log_write_snapshot(struct log *l, int64_t offset, const uint8_t *image, size_t n)
{
    char path[SL_PATH_BYTES];
    text_segment_path(path, sizeof(path), l->dir, offset, "snapshot");
    return fio_write_file(path, image, n);
}

int log_keep_producers(struct log *l)
{
    uint8_t *image = NULL;
    size_t n = 0;
    int rc = log_encode_snapshot(l, &image, &n);
    if (!rc)
        rc = log_write_snapshot(l, l->appended.offset, image, n);
    free(image);
    return rc;
}

// Finishes the sealed segments, and writes the producer snapshot of the roll once the records before it are durable (S6). The snapshot is
// deleted with the next segment, so it is not written if that segment is gone already: nothing would remove it.
static int seal(struct log *l, struct seal_run *run)
{
    int rc = log_write_locked(l, false, true);
    if (!rc)
        rc = log_wait_durable(l, run->next_base);
    const struct segment *next = log_segment_for(l, run->next_base, NULL);
    if (!rc && run->snapshot && next && next->base_offset == run->next_base)
        rc = log_write_snapshot(l, run->next_base, run->snapshot, run->snapshot_len);
    return rc;
}

// Does nothing for a log that is closing, because the close finishes the segments itself.
static void seal_now(struct log *l, struct seal_run *run)
{
    fiber_lock(&l->io_lock);
    int rc = gate_is_closed(&l->gate) || l->env->stopping ? 0
             : l->env->failed                             ? l->env->failed
                                                          : seal(l, run);
    fiber_unlock(&l->io_lock);
    if (!rc || l->env->failed)
        return;
    sl_log(SL_ERROR, "log", "%s-%d: sealing the segment before %lld failed: %s", l->topic, l->partition,
           (long long)run->next_base, strerror(-rc));
    log_broken(l, rc); // after a shortage, the next checkpoint tries again
}

static void seal_run(struct later_work *w, bool go)
{
    struct seal_run *run = SL_CONTAINER_OF(w, struct seal_run, work);
    if (go)
        seal_now(log_of(w->log), run);
    if (run->snapshot && w->log->env->producers)
        w->log->env->producers->copies -= run->snapshot_len;
    free(run->snapshot);
    free(run);
}

void log_seal_later(struct log *l, struct segment *s, uint8_t *snapshot, size_t snapshot_len)
{
    struct seal_run *run = calloc(1, sizeof(*run));
    s->sealed = true;
    s->last_generation = l->env->journal ? journal_open_generation(l->env->journal) : 0;
    if (!run) {
        free(snapshot);
        return; // the next checkpoint and the clean close finish it as well
    }
    run->next_base = l->appended.offset;
    run->snapshot = snapshot;
    run->snapshot_len = snapshot_len;
    if (snapshot && l->env->producers)
        l->env->producers->copies += snapshot_len;
    later_work_init(&run->work, &l->home, seal_run);
    later_add(&l->env->seals, &run->work, false);
}

// ---- checkpoint -------------------------------------------------------------------------------------------------------------
int log_encode_state(const struct log *l, const struct log_state *st,
                     int (*put)(struct sbuf *out, const struct ckpt_log *c), struct sbuf *out)
{
    const struct segment *s = st->active;
    size_t n = st->producers_in_file ? sizeof(uint32_t) : producer_state_snapshot_size(st->producers);
    uint8_t *snapshot = malloc(n);
    uint8_t *epochs = malloc((size_t)st->epochs->count * EPOCH_PAIR_SIZE + 1);
    int rc = epochs && snapshot ? 0 : -ENOMEM;
    if (!rc) {
        if (st->producers_in_file)
            le32_store(snapshot, st->producers->count);
        else
            producer_state_snapshot_encode(st->producers, snapshot);
        epoch_cache_encode(st->epochs, epochs);
        struct ckpt_log c = {.topic_id = l->topic_id,
                             .partition = l->partition,
                             .incarnation = l->incarnation,
                             .log_start = st->start,
                             .segment_base = s ? s->base_offset : st->end,
                             .end_position = s ? s->size : 0,
                             .leader_epoch = l->leader_epoch,
                             .end_offset = st->end,
                             .high_watermark = st->high_watermark,
                             .max_timestamp = s ? s->max_timestamp : -1,
                             .max_timestamp_offset = s ? s->max_timestamp_offset : -1,
                             .index_entries = s ? s->index.tables.of[INDEX_OF_OFFSETS].written : 0,
                             .timeindex_entries = s ? s->index.tables.of[INDEX_OF_TIMES].written : 0,
                             .producers = snapshot,
                             .producers_len = (uint32_t)n,
                             .epochs = epochs,
                             .epochs_len = st->epochs->count * EPOCH_PAIR_SIZE,
                             .summary = log_summarize(l, st->start, s)};
        rc = put(out, &c);
    }
    free(snapshot);
    free(epochs);
    return rc;
}

static int encode_checkpoint(struct log *l, struct producer_file *file, struct sbuf *out)
{
    struct log_state now = {.start = SL_MAX(l->log_start, l->floor),
                            .end = l->appended.offset,
                            .high_watermark = l->visible.offset,
                            .active = log_active(l),
                            .producers = &l->producers,
                            .producers_in_file = file != NULL,
                            .epochs = &l->epochs};
    const struct store_log_id id = {l->topic_id, l->partition};
    int rc = file ? producer_file_add(file, &id, &l->producers, 0, UINT32_MAX) : 0;
    return rc ? rc : log_encode_state(l, &now, ckpt_add, out);
}

int log_describe_checkpoint(struct log *l, struct producer_file *file, struct sbuf *out)
{
    SL_ASSERT(l->appended.offset == l->durable.offset);
    return encode_checkpoint(l, file, out);
}

// Writes and syncs at least all that is durable now. That includes the entries of the full journal files, which were durable when the
// checkpoint began. Direct writes that hold the durable end back, or that include the last durable block, are waited for first.
static int write_for_checkpoint(struct log *l)
{
    int rc = direct_wait(l);
    struct segment *s = l->durable.seg;
    uint32_t upto = l->durable.pos;
    int64_t durable = l->durable.offset;
    if (!rc)
        rc = log_write_locked(l, true, true);
    while (!rc && s && !s->finished && s->flushed < upto) {
        // The direct writes are complete, but their commit groups have yet to move the durable end.
        if (l->durable.offset == durable)
            log_env_wait(l->env, UINT64_MAX);
        rc = direct_wait(l);
        durable = l->durable.offset;
        if (!rc)
            rc = log_write_locked(l, true, true);
    }
    return rc;
}

// Returns whether the log's files have all its bytes from the commit groups up to `through`, so that a sync is enough. No segment may be
// unfinished: the checkpoint states that all before the active one are finished, and recovery writes no bytes into those.
static bool is_written_through(const struct log *l, uint64_t through)
{
    const struct segment *s = log_active(l);
    if (!s || s->name != SEG_NAMED || s->cov_n || !list_empty(&l->directs))
        return false;
    SL_POINT_IF(l->finished_n + 1 < l->segments_n && l->dirty.bytes && l->dirty.written_through >= through,
                "checkpoint-meets-unfinished");
    if (l->finished_n + 1 < l->segments_n && !SL_CANARY(PART_BEFORE_FINISH))
        return false;
    SL_POINT_IF(l->dirty.bytes && l->dirty.written_through < through, "checkpoint-meets-dirty");
    return l->dirty.bytes && (l->dirty.written_through >= through || SL_CANARY(CHECKPOINT_SKIPS_DIRTY));
}

static int sync_for_checkpoint(struct log *l)
{
    int rc = segment_sync(log_active(l));
    if (!rc)
        rc = log_aborted_write(l);
    if (rc == -EIO) // while the lock is held: a later sync would wrongly succeed (S8)
        log_broken(l, rc);
    return rc;
}

// Makes the log's files durable, and appends the log's part to `out`. A failed write of new index entries is ignored unless it is an I/O
// error: it only costs time after a crash.
static int checkpoint_locked(struct log *l, uint64_t through, struct producer_file *file, struct sbuf *out,
                             bool write)
{
    int rc = 0;
    while (write && !rc) {
        bool written = is_written_through(l, through);
        rc = written ? sync_for_checkpoint(l) : write_for_checkpoint(l);
        struct segment *s = log_active(l);
        if (!rc && s && (rc = segment_write_indexes(s, l->durable.offset)) != -EIO)
            rc = 0;
        // A roll meanwhile leaves one more segment to finish, so the loop repeats until only the active one is unfinished.
        if (written && SL_CANARY(PART_BEFORE_FINISH))
            break;
        if (l->finished_n + 1 >= l->segments_n) {
            SL_ASSERT(rc || !s || s->name == SEG_NAMED);
            break;
        }
    }
    SL_POINT_IF(l->durable.offset < l->appended.offset, "checkpoint-meets-appended");
    if (!rc && !SL_CANARY(DEFER_OVER_CHECKPOINT))
        // The checkpoint describes the appended end, so batches that write caching keeps in memory must reach the journal.
        log_flush(l);
    return rc ? rc : encode_checkpoint(l, file, out);
}

int log_checkpoint(struct log *l, uint64_t through, struct producer_file *file, struct sbuf *out)
{
    if (!gate_enter(&l->gate))
        return 0;
    fiber_lock(&l->io_lock);
    int rc =
        l->env->failed ? l->env->failed : checkpoint_locked(l, through, file, out, !SL_CANARY(RECYCLE_EARLY));
    fiber_unlock(&l->io_lock);
    gate_leave(&l->gate);
    return rc;
}
