// What a shard does beside serving: checkpoints that free journal files, time limits on appends that wait, the clean stop.
//
// A checkpoint normally comes when write-back (writeback.c) has passed some files, and then only has to sync.
// Checkpoint of generation g: log by log, what those up to g hold is written back and synced, sealed segments are finished, and
// the log's part is serialized at its appended end; when the journal has made all of that durable the file replaces the
// old one durably, and the journal may recycle generations <= g. (A part never runs ahead of durable_end: S6.) A log that is
// created meanwhile has its entries in later generations.
#include "engine/log/segment/cache.h"
#include "engine/shard/shard_private.h"

#include "engine/base/canary.h"
#include "engine/base/path_sizes.h"
#include "engine/base/point.h"
#include "engine/base/time_units.h"
#include "engine/io/shortage.h"
#include "engine/io/space.h"
#include "engine/log/journal/bulk.h"
#include "engine/log/journal/producer_file.h"
#include "engine/shard/space/disk_space.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum {
    FLUSHERS = 8,       // logs worked on at the same time
    FLUSHERS_STOP = 64, // at a stop nothing else wants the disk, and syncs that run together cost one
};
static const uint64_t BACKGROUND_NS = 50 * MS;        // how often write-back looks
static const uint64_t CHECKPOINT_RETRY_NS = 500 * MS; // after ENOSPC
static const uint64_t HELD_NS =
    10000 * MS; // how long an append waits for room: in the journal, its log, memory

// ---- failure ----------------------------------------------------------------------------------------------------------
static void fail_waiting(struct part *p)
{
    struct list_node *n;
    part_resume(p, HOLD_JOURNAL);
    append_fail_all(p, KERR_KAFKA_STORAGE_ERROR);
    while ((n = list_pop_front(&p->waiting)))
        append_unsure(p->s, list_entry(n, struct shard_append_part, node), KERR_KAFKA_STORAGE_ERROR);
    acks_fail_all(p, KERR_KAFKA_STORAGE_ERROR);
    watch_fire_part(p);
}

// The directory is offline: what waits is answered, what comes is refused. Groups in flight may still become durable when
// it was not the journal that failed; their answers are gone by then.
void background_fail(struct shard *s, const char *what, int err)
{
    struct part *p, *tmp;
    if (!s->env.failed) {
        s->env.failed = err;
        fiber_cond_broadcast(&s->env.changed);
        store_fail(s->store, err);
        if (s->env.tier)
            tier_env_fail(&s->env);
        sl_log(SL_ERROR, "shard", "shard=%u dir=%s %s failed: %s; %s", s->cfg.shard, s->cfg.dir, what,
               strerror(-err),
               shortage_is_awaited(err) // only a stop gives up on these
                   ? "the next start recovers"
                   : "the directory is offline until the broker is restarted on a sound disk");
        if (s->cfg.offline)
            s->cfg.offline(s->ready_arg, s);
    }
    HASH_ITER(hh, s->parts, p, tmp)
    {
        fail_waiting(p);
    }
}

int shard_failure(const struct shard *s)
{
    return s->env.failed || SL_CANARY(OWN_FAILURE_ONLY) ? s->env.failed : store_failed(s->store);
}

void background_on_failed(void *ctx, int err)
{
    struct shard *s = ctx;
    background_fail(s, "the journal", err);
    acks_forget(s); // no group becomes durable any more
}

void background_direct_failed(void *ctx, int err)
{
    background_fail(ctx, "a write to a segment", err);
}

// ---- all logs, several at a time --------------------------------------------------------------------------------------------
struct part *shard_take_part(struct shard *s, const struct part_key *key)
{
    struct part *p;
    HASH_FIND(hh, s->parts, key, sizeof(*key), p);
    if (!p || p->closing)
        return NULL;
    p->refs++;
    return p;
}

// A sweep refers to a partition only during its turn. Its deletion must not wait for another log, which may be waiting for that space.
static void sweep_worker(void *arg)
{
    struct sweep *w = arg;
    while (w->next < w->n && !w->rc) {
        struct part *p = shard_take_part(w->s, &w->keys[w->next++]);
        if (!p)
            continue;
        // A checkpoint must have the log unless it has left.
        FIBER_AWAIT(part_changed(p), UINT64_MAX,
                    !part_is_frozen(p) ||
                        (p->settled && w->checkpoint && !SL_CANARY(MOVE_BLOCKS_CHECKPOINT)));
        int rc = p->closing || p->s != w->s ? 0 : w->fn(w, p);
        if (rc && !w->rc)
            w->rc = rc;
        shard_part_unref(p);
        if (reactor_turn_spent(w->s->r))
            fiber_yield();
    }
    fiber_wait_done(&w->wait);
}

// In so many fibers.
static int sweep(struct sweep w, uint32_t flushers)
{
    struct shard *s = w.s;
    struct part *p, *tmp;
    w.keys = malloc((HASH_COUNT(s->parts) + 1) * sizeof(*w.keys));
    if (!w.keys)
        return -ENOMEM;
    HASH_ITER(hh, s->parts, p, tmp)
    {
        w.keys[w.n++] = p->key;
        p->refs += SL_CANARY(SWEEP_HOLDS_ALL);
    }
    uint32_t workers = files_workers(&s->env.files, SL_MIN(flushers, w.n));
    fiber_wait_add(&w.wait, workers);
    for (uint32_t i = 0; i < workers; i++)
        if (!fiber_spawn(s->r, sweep_worker, &w, 0))
            sl_panic("shard %u: out of memory for a fiber", s->cfg.shard);
    fiber_wait(&w.wait);
    for (uint32_t i = 0; SL_CANARY(SWEEP_HOLDS_ALL) && i < w.n; i++) {
        HASH_FIND(hh, s->parts, &w.keys[i], sizeof(*w.keys), p);
        if (p)
            shard_part_unref(p);
    }
    free(w.keys);
    return w.rc;
}

int shard_sweep(struct shard *s, int (*fn)(struct sweep *w, struct part *p), struct sbuf *image)
{
    return sweep((struct sweep){.s = s, .fn = fn, .image = image}, FLUSHERS);
}

// A disk that fails takes the directory offline in there. After any other error the bytes stay unsynced.
static int sync_written(struct sweep *w, struct part *p)
{
    return log_has_unsynced(p->log) ? log_write_back(p->log, true) : 0;
}

bool shard_enter_bulk(struct shard *s, struct bulk *b, enum bulk_probing probing)
{
    if (b->on && !b->entered && probing != BULK_NO_PROBE && !SL_CANARY(PROBE_BESIDE_UNSYNCED))
        (void)sweep((struct sweep){.s = s, .fn = sync_written}, FLUSHERS_STOP);
    return bulk_enter(b, probing);
}

void shard_spawn(struct shard *s, fiber_fn fn, void *arg)
{
    if (!fiber_spawn(s->r, fn, arg, 0))
        sl_panic("shard %u: out of memory for a fiber", s->cfg.shard);
    s->fibers++;
}

void shard_fiber_ends(struct shard *s)
{
    s->fibers--;
    fiber_cond_broadcast(&s->env.changed);
}

void shard_pause(struct shard *s, uint64_t ns)
{
    FIBER_AWAIT(&s->env.changed, reactor_now(s->r) + ns, s->stopping || s->env.failed);
}

// ---- the tick -----------------------------------------------------------------------------------------------------------
uint64_t background_short_since(const struct shard *s)
{
    uint64_t journal = s->journal ? journal_short_since(s->journal) : 0,
             direct = space_wait_since(&s->env.direct.space);
    return journal && direct ? SL_MIN(journal, direct) : SL_MAX(journal, direct);
}

static const char *backpressure_text(const struct part *p)
{
    if (background_short_since(p->s))
        return "the disk has no space for the writes in flight";
    switch (p->backpressure) {
    case BACKPRESSURE_WRITEBACK:
        return "write-back to the segments is behind";
    case BACKPRESSURE_RING:
        return "the cache ring of topics with write.caching is full, or its writes do not complete";
    case BACKPRESSURE_GROWTH:
        return "other partitions have the memory for large batches";
    case BACKPRESSURE_DEFERRED:
        return "the flushes of topics with write.caching are behind";
    default:
        return journal_is_short(p->s->journal) ? "the journal is full and waits for a checkpoint"
                                               : "writes to the journal do not complete";
    }
}

// What waits for the journal for that long waits for the disk to get space: it is told, and consumers are served on (S8).
static void journal_wait_check(struct shard *s)
{
    struct list_node *n;
    uint64_t now = reactor_now(s->r), since = background_short_since(s);
    if (list_empty(&s->holds[HOLD_JOURNAL]) ||
        (now < s->journal_waits_since + HELD_NS && (!since || now < since + HELD_NS)))
        return;
    s->journal_stays_full = journal_is_short(s->journal);
    while ((n = list_pop_front(&s->holds[HOLD_JOURNAL]))) {
        struct part *p = list_entry(n, struct part, hold_node);
        SL_LOG_EVERY(10000, SL_ERROR, "shard",
                     "produce is refused: an append has had no room for %llu s, because %s partition=%s-%d "
                     "shard=%u dir=%s",
                     (unsigned long long)(HELD_NS / (1000 * MS)), backpressure_text(p), log_topic(p->log),
                     log_partition(p->log), s->cfg.shard, s->cfg.dir);
        refused_writes_note(p, REFUSED_STORAGE, backpressure_text(p), 0);
        part_resume(p, HOLD_JOURNAL);
        append_fail_all(p, KERR_KAFKA_STORAGE_ERROR);
    }
}

// The same for what waits for room in its log: the fiber that makes it goes on, as long as that takes.
static void room_wait_check(struct shard *s)
{
    uint64_t now = reactor_now(s->r);
    list_foreach_safe(n, &s->holds[HOLD_ROOM])
    {
        struct part *p = list_entry(n, struct part, hold_node);
        if (list_empty(&p->held))
            p->room_since = now;
        if (now < p->room_since + HELD_NS || SL_CANARY(HELD_ON_FULL_DISK))
            continue;
        p->room_since = now;
        SL_LOG_EVERY(10000, SL_ERROR, "shard",
                     "shard=%u dir=%s %s-%d has had no room for %llu s: produce is refused", s->cfg.shard,
                     s->cfg.dir, log_topic(p->log), log_partition(p->log),
                     (unsigned long long)(HELD_NS / (1000 * MS)));
        refused_writes_note(p, REFUSED_STORAGE, "the log waits for its next segment, or for write-back",
                            shortage_now(s->r));
        append_fail_all(p, KERR_KAFKA_STORAGE_ERROR);
    }
}

// And for what is in the log already, but finds no space on its way to the disk. It may still get there, as after a time-out:
// coordinators wait for that.
static void short_check(struct shard *s)
{
    struct part *p, *tmp;
    uint64_t since = background_short_since(s);
    if (!since || reactor_now(s->r) < since + HELD_NS)
        return;
    HASH_ITER(hh, s->parts, p, tmp)
    {
        list_foreach_safe(n, &p->waiting)
        {
            struct shard_append_part *ap = list_entry(n, struct shard_append_part, node);
            if (ap->req->internal)
                continue;
            list_remove(n);
            append_unsure(s, ap, KERR_KAFKA_STORAGE_ERROR);
        }
    }
}

static bool appends_wait(const struct shard *s)
{
    if (background_short_since(s))
        return true;
    return s->env.dirty_bytes || !list_empty(&s->holds[HOLD_JOURNAL]) || !list_empty(&s->holds[HOLD_ROOM]);
}

static void background_tick(struct timer *t)
{
    struct shard *s = SL_CONTAINER_OF(t, struct shard, background);
    disk_watch_start(s);
    checkpoint_pace_resume(s);
    journal_wait_check(s);
    room_wait_check(s);
    short_check(s);
    if (!s->env.failed && store_failed(s->store))
        background_fail(s, "another shard of the directory", store_failed(s->store));
    writeback_look(s);
    background_check_checkpoint(s);
    log_env_trim(&s->env);
    bool again = iosched_report(s->r, s->env.sched.disk);
    // An idle shard does not tick: appends arm the timer again.
    if (!s->stopping && !s->env.failed && (again || appends_wait(s)))
        timer_set(s->r, t, reactor_now(s->r) + BACKGROUND_NS);
}

void background_start(struct shard *s)
{
    disk_watch_start(s);
    if (s->background.armed || s->stopping)
        return;
    timer_set(s->r, &s->background, reactor_now(s->r) + BACKGROUND_NS);
}

void background_init(struct shard *s)
{
    timer_init(&s->background, background_tick);
}

// ---- checkpoint ---------------------------------------------------------------------------------------------------------
static int image_begin(const struct shard *s, struct sbuf *out, const struct sl_uuid *life,
                       uint64_t generation)
{
    int rc = ckpt_begin(out, life, s->cfg.shard, generation);
    if (!rc && s->cfg.clustered)
        ckpt_set_clustered(out);
    return rc;
}

int background_first_image(struct shard *s, const struct sl_uuid *life, struct sbuf *out)
{
    int rc = image_begin(s, out, life, 1);
    struct part *p, *tmp;
    HASH_ITER(hh, s->parts, p, tmp)
    {
        rc = rc ? rc : log_describe_checkpoint(p->log, NULL, out);
    }
    return rc ? rc : ckpt_finish(out);
}

// Saves a large change in slices, ahead of the log's part, which then adds only what has changed again.
static int save_producers(struct sweep *w, struct part *p)
{
    struct producer_file *file = w->s->producer_file;
    const struct store_log_id id = {p->key.topic_id, p->key.partition};
    const uint32_t slice = SL_CANARY_SMALL_STATE ? 2 : PRODUCER_SLICE, count = log_producers(p->log)->count;
    int rc = 0;
    if (producer_file_lacks(file, log_producers(p->log)) <= slice)
        return 0;
    for (uint32_t at = 0; at < count && !rc && !p->closing && p->s == w->s; at += slice) {
        rc = producer_file_add(file, &id, log_producers(p->log), at, at + slice);
        if (!rc)
            rc = producer_file_write(file);
        checkpoint_pace_advance(w->s, 0);
        fiber_yield();
    }
    return rc;
}

static uint64_t count_producers(const struct shard *s)
{
    uint64_t entries = 0;
    for (struct part *p = s->parts; p; p = p->hh.next)
        entries += log_producers(p->log)->count;
    return entries;
}

// A producer file costs each checkpoint a write and a sync, so a shard begins one only when its producers are a noticeable part of
// what it writes.
static int checkpoint_producers(struct shard *s)
{
    uint64_t entries = count_producers(s);
    uint64_t inline_bytes = SL_MIN(s->cfg.journal.file_bytes / 64, UINT64_C(512) << 10);
    if (!s->producer_file) {
        if (entries * PRODUCER_SNAPSHOT_ENTRY_SIZE <= (SL_CANARY_SMALL_STATE ? 0 : inline_bytes))
            return 0;
        s->producer_file = producer_file_create(s->store, s->cfg.shard);
    }
    int rc =
        s->producer_file ? producer_file_begin(s->producer_file, HASH_COUNT(s->parts), entries) : -ENOMEM;
    return rc ? rc : sweep((struct sweep){.s = s, .fn = save_producers, .checkpoint = true}, 1);
}

static int checkpoint_one(struct sweep *w, struct part *p)
{
    struct producer_file *file = w->s->producer_file;
    uint32_t files = checkpoint_pace_files(p->log);
    int rc = p->settled ? log_describe_checkpoint(p->log, file, w->image)
                        : log_checkpoint(p->log, w->s->checkpoint_through, file, w->image);
    if (!rc)
        checkpoint_pace_advance(w->s, files);
    return rc || !file ? rc : producer_file_write(file);
}

static int settle_one(struct sweep *w, struct part *p)
{
    (void)w;
    return p->settled ? 0 : log_aborted_sync(p->log);
}

// A log with direct writes in the disk's queue spends its turn waiting for them, so more logs have to wait side by side.
static uint32_t checkpoint_flushers(const struct shard *s)
{
    return (uint32_t)SL_MIN(FLUSHERS + s->env.direct.pool.in_use, (size_t)FLUSHERS_STOP);
}

// The file that it replaces gives the borrowed space back. Deletions on a full disk need room in the journal.
static int write_checkpoint(struct shard *s, const struct sbuf *image)
{
    char path[SL_PATH_BYTES];
    store_checkpoint_path(s->store, s->cfg.shard, path, sizeof(path));
    int rc = fio_write_file(path, image->data, image->len);
    if (store_borrow_after(s->store, rc, image->len)) {
        rc = fio_write_file(path, image->data, image->len);
        store_repay(s->store);
    }
    return rc;
}

static int checkpoint_once(struct shard *s, uint64_t generation)
{
    struct sbuf image;
    sbuf_init(&image);
    s->checkpoint_through = journal_last_sequence(s->journal, generation);
    int rc = image_begin(s, &image, &s->cfg.journal.life, generation + 1);
    if (!rc)
        rc = checkpoint_producers(s);
    if (!rc)
        rc = sweep((struct sweep){.s = s, .fn = checkpoint_one, .image = &image, .checkpoint = true},
                   checkpoint_flushers(s));
    if (!rc && s->producer_file)
        rc = producer_file_sync(s->producer_file, &image);
    if (!rc)
        rc = ckpt_finish(&image);
    if (!rc)
        rc = journal_drain(s->journal);
    if (!rc)
        rc = direct_drain(&s->env);
    if (!rc)
        rc = sweep((struct sweep){.s = s, .fn = settle_one, .checkpoint = true}, FLUSHERS);
    if (!rc)
        rc = bulk_await(s->store);
    if (!rc)
        rc = shard_failure(s);
    if (!rc)
        rc = write_checkpoint(s, &image);
    uint64_t whole_bytes = image.len;
    if (s->producer_file)
        whole_bytes += count_producers(s) * PRODUCER_SNAPSHOT_ENTRY_SIZE;
    sbuf_free(&image);
    SL_POINT_IF(!rc, "checkpoint-written");
    if (!rc)
        journal_recycle(s->journal, generation);
    if (!rc && s->producer_file)
        rc = producer_file_commit(s->producer_file);
    if (!rc) {
        store_refill_ballast(s->store);
        store_reserve_checkpoint(s->store, s->cfg.shard, whole_bytes);
    }
    return rc;
}

// The generation to checkpoint now; 0: none. A checkpoint visits every log, so it waits until it frees an eighth of write-back's
// span. When files run out it takes that much without waiting, and writes what is missing itself.
// So it does for the files that have kept removed records for too long.
static uint64_t checkpoint_due(const struct shard *s)
{
    uint64_t full = s->journal ? journal_generation_through(s->journal, UINT64_MAX) : 0;
    if (!full || s->env.failed || s->stopping)
        return 0;
    const struct log *l = log_env_oldest(&s->env);
    uint64_t written = l ? journal_generation_through(s->journal, log_dirty_age(l)->sequence) : full;
    uint64_t enough = journal_generation_freeing(s->journal, writeback_span(s) / 8);
    uint64_t due = written >= enough ? written : journal_is_short(s->journal) ? SL_MIN(enough, full) : 0;
    due = SL_MAX(due, journal_erase_awaits(s->journal));
    if (s->move_holds && due >= s->move_holds)
        return s->move_holds > journal_oldest_generation(s->journal) ? s->move_holds - 1 : 0;
    return due;
}

static void checkpoint_fiber(void *arg)
{
    struct shard *s = arg;
    uint64_t generation;
    int rc = 0;
    while ((generation = checkpoint_due(s))) {
        uint64_t begun = reactor_now(s->r);
        if (!rc) // attempts that fail again and again are no progress for which appends should wait (S8)
            checkpoint_pace_begin(s);
        bulk_note_unsynced(s->store);
        rc = checkpoint_once(s, generation);
        bulk_note_synced(s->store);
        checkpoint_pace_end(s);
        if (io_is_shortage(rc) && !s->env.failed) {
            SL_LOG_EVERY(10000, SL_ERROR, "shard",
                         "shard=%u dir=%s no checkpoint could be written (%s): produce may be "
                         "refused until that changes",
                         s->cfg.shard, s->cfg.dir, strerror(-rc));
            disk_watch_error(s, rc); // appends would only wait for the journal, and meet no error themselves
            shard_pause(s, CHECKPOINT_RETRY_NS);
            continue;
        }
        if (rc)
            background_fail(s, "checkpoint", rc);
        reactor_count(s->r, METRIC_CHECKPOINTS, 1);
        if (reactor_metrics(s->r))
            metric_observe(reactor_metrics(s->r), METRIC_CHECKPOINT_NS, reactor_now(s->r) - begun);
    }
    s->checkpointing = false;
    shard_fiber_ends(s);
}

void background_check_checkpoint(struct shard *s)
{
    if (s->checkpointing || !checkpoint_due(s))
        return;
    s->checkpointing = true;
    shard_spawn(s, checkpoint_fiber, s);
}

void background_on_full(void *ctx, uint64_t generation)
{
    background_check_checkpoint(ctx);
}

// ---- clean stop -----------------------------------------------------------------------------------------------------------
static int close_one(struct sweep *w, struct part *p)
{
    return log_close_clean(p->log, w->s->closing_in_bulk);
}

// Requests have ended when this service is asked to stop; what is left is on its way through the journal or the disk.
static void wait_idle(struct shard *s)
{
    struct part *p, *tmp;
    HASH_ITER(hh, s->parts, p, tmp)
    {
        append_fail_all(p, KERR_NOT_LEADER_OR_FOLLOWER);
        acks_fail_all(p, KERR_NOT_LEADER_OR_FOLLOWER);
    }
    FIBER_AWAIT(&s->env.changed, UINT64_MAX,
                !s->fibers && !s->row->movers && !(s->env.tier && tier_env_is_busy(&s->env)));
    HASH_ITER(hh, s->parts, p, tmp)
    {
        FIBER_AWAIT(&s->env.changed, UINT64_MAX, p->hold != HOLD_ROOM && (p->refs == 1 || s->env.failed));
    }
}

// A shutdown that fails closes no log, but writes may still use memory that is about to be freed. A broken disk may never end them.
static void await_writes(struct shard *s)
{
    struct part *p, *tmp;
    uint64_t deadline = reactor_now(s->r) + 2 * SECOND;
    HASH_ITER(hh, s->parts, p, tmp)
    {
        log_await_idle(p->log, deadline);
    }
}

static int close_all(struct shard *s)
{
    struct bulk b;
    bulk_begin(&b, s->store, HASH_COUNT(s->parts), s->cfg.bulk_logs);
    s->closing_in_bulk = shard_enter_bulk(s, &b, BULK_PROBE_OR_GO);
    int rc = shard_failure(s);
    rc = rc ? rc : sweep((struct sweep){.s = s, .fn = close_one}, FLUSHERS_STOP);
    if (!rc)
        return bulk_end(&b);
    bulk_drop(&b);
    return rc;
}

// Each log gets a few small files. Their space cannot come from the ballast, which the next start needs if the stop fails.
static bool stop_lacks_space(const struct shard *s)
{
    enum { LOG_BYTES = 64 << 10, MARGIN_BYTES = 4 << 20 };
    uint64_t total, usable;
    uint64_t bytes =
        (uint64_t)HASH_COUNT(s->parts) * LOG_BYTES + count_producers(s) * PRODUCER_SNAPSHOT_ENTRY_SIZE;
    return disk_watch_found_no_space(s) ||
           (!io_space(s->cfg.dir, &total, &usable) && usable < (bytes + MARGIN_BYTES) * s->cfg.shards);
}

static void stop_fiber(void *arg)
{
    struct shard *s = arg;
    wait_idle(s);
    int rc = s->env.failed ? s->env.failed : s->journal ? journal_drain(s->journal) : 0;
    rc = rc ? rc : direct_drain(&s->env);
    if (s->env.ring) // before a syncfs writes it back
        cache_ring_close(s->env.ring);
    if (!rc && s->journal && stop_lacks_space(s))
        journal_remove_free_files(s->journal);
    if (!rc)
        rc = close_all(s);
    if (rc)
        await_writes(s);
    (void)trash_empty(&s->env, true);
    if (s->journal)
        journal_close(s->journal);
    if (rc)
        sl_log(SL_ERROR, "shard", "shard=%u clean stop failed: %s; the next start recovers", s->cfg.shard,
               strerror(-rc));
    else
        io_lock_unregister(reactor_io(s->r), store_lock(s->store)); // nothing of it is under way
    s->stop_error = rc;
    if (--s->row->stopping == 0)
        reactor_service_stopped(s->r, &s->row->svc);
}

static void stop_one(struct shard *s)
{
    s->stopping = true;
    fiber_cond_broadcast(&s->env.changed);
    timer_cancel(s->r, &s->background);
    timer_cancel(s->r, &s->disk.tick);
    timer_cancel(s->r, &s->decay);
    timer_cancel(s->r, &s->memory_check);
    cache_stop(s->env.cache);
    acks_stop(s);
    slow_stop(s->row);
    upkeep_stop(s);
    if (!SL_CANARY(DEFER_OVER_STOP))
        log_env_flush(&s->env);
    if (s->journal)
        journal_expect_end(s->journal);
    if (!fiber_spawn(s->r, stop_fiber, s, 0))
        sl_panic("shard %u: out of memory for a fiber", s->cfg.shard);
}

void background_stop(struct service *svc)
{
    struct shard_row *row = SL_CONTAINER_OF(svc, struct shard_row, svc);
    row->stopping = row->n;
    for (uint32_t i = 0; i < row->n; i++)
        stop_one(row->shards[i]);
}
