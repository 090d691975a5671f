// Keeps the files of segments that retention has deleted, and lets new segments overwrite them, which makes synced writes faster. reuse.h
// has the states of a file. The three sections follow a file:
// 1. Retention offers the file. When its delete delay has passed, the *trash* (the shard's queue of files to delete) calls accept_file,
//    and the file waits if the disk's limit has room.
// 2. A roll by size takes the oldest file that suits (reuse_take). It creates a *marker*, a small file with the newest timestamp of the
//    old batches, by which recovery distinguishes them from new ones (S19).
// 3. Deleted records must be gone by a deadline, or at once when disk space is short. A waiting file then returns to the trash. An active
//    segment is shortened in steps, and then rolled and truncated to its records.
//
// If a file cannot be opened, allocated or marked, it returns to the trash, and the roll creates a new file. The log directory goes
// offline if a marker cannot be removed again, or after an I/O error in step 3.
#include "engine/log/reuse.h"

#include "engine/base/path_sizes.h"
#include "engine/base/point.h"
#include "engine/base/time_units.h"
#include "engine/log/format/reuse_marker.h"
#include "engine/log/log_limits.h"
#include "engine/log/log_private.h"
#include "engine/log/reuse_pause.h"

#include <errno.h>
#include <stdlib.h>

// A deleted segment's file that is offered or waiting.
struct old_file {
    struct trash_offer offer;
    struct list_node of_log; // on log.old_files, oldest first
    struct list_node of_env; // on reuse_env.waiting while it waits, and counts against the disk's limit
    struct log *l;
    int64_t base, end;     // the offsets that the deleted segment had
    int64_t max_timestamp; // the newest timestamp of its batches, in ms
    uint64_t number;       // the trash's number in the file's name
    uint64_t deadline;     // when its removal must begin, in monotonic ns
    uint32_t bytes;        // the file's length
};

// While disk space is short, every deadline counts as passed. UINT64_MAX stands for no deadline.
static bool has_passed(const struct log_env *env, uint64_t deadline)
{
    return deadline != UINT64_MAX && SL_MIN(deadline, env->reuse.short_since) <= reactor_now(env->r);
}

// ---- deleted files --------------------------------------------------------------------------------------------------------
// A partition directory that is a symbolic link is excluded, because it may be on another disk.
static bool may_reuse(const struct log *l)
{
    const struct reuse_env *e = &l->env->reuse;
    return e->cfg.bytes && l->cfg.deletes && !l->cfg.compacted && !l->linked && !reuse_is_paused(l);
}

// A longer file would be truncated by much at once, and a shorter one gains little.
static bool has_size(const struct log *l, uint32_t bytes)
{
    return bytes <= l->cfg.segment_bytes && bytes >= l->cfg.segment_bytes / 2;
}

// Opens the file if its file system overwrites blocks in place, or else returns -1. One that always copies on write would gain nothing,
// and need free space for each block (S8). A symbolic link is refused, since new records would lie outside of the log directory.
static io_file open_in_place(struct log *l, const char *path)
{
    struct reuse_env *e = &l->env->reuse;
    io_file file = fio_open(path, IO_RDWR | IO_DIRECT | IO_NOFOLLOW, 0);
    int rc = file < 0 ? file : fio_check_in_place(file);
    if (rc == -EOPNOTSUPP && !e->warned) {
        e->warned = true;
        sl_log(SL_WARN, "log", "sluice.segment.reuse.bytes has no effect, since it needs ext4 or XFS dir=%s",
               l->dir);
    }
    e->may_share |= rc == IO_MAY_SHARE;
    if (rc < 0 && file >= 0)
        (void)fio_close(file);
    return rc < 0 ? -1 : file;
}

// On XFS with reflinks a copy may share the file's blocks, so that overwriting them needs free space. Files are then reused only beside a
// *ballast*, a file that reserves the space for a replay after a crash.
static bool lacks_ballast(const struct log_env *env)
{
    return env->reuse.may_share && !env->reuse.ballast;
}

// Sets s->reusable, and first creates the ballast if one is needed.
static void check_file(struct log *l, struct segment *s)
{
    char path[SL_PATH_BYTES];
    segment_path(s, SEG_LOG, path, sizeof(path));
    files_open_begin(l->env);
    io_file file = open_in_place(l, path);
    if (file >= 0)
        (void)fio_close(file);
    if (lacks_ballast(l->env))
        l->env->reuse.make_ballast(l->env);
    s->reusable = file >= 0 && !lacks_ballast(l->env);
    files_open_end(l->env);
}

void reuse_prepare(struct log *l, uint32_t i)
{
    int64_t ms;
    struct segment *s = l->segments[i];
    if (!may_reuse(l) || !has_size(l, s->size))
        return;
    check_file(l, s);
    (void)segment_newest_ms(s, &ms);
}

// Returns whether the log's first segment exceeds a retention of `ms` or of `bytes`. A negative limit is none.
static bool exceeds_retention(const struct log *l, int64_t ms, int64_t bytes)
{
    const struct segment *s = l->segments[0];
    return (ms >= 0 && reactor_wall_ms(l->env->r) - s->max_timestamp > ms) ||
           (bytes >= 0 && log_size_bytes(l) - s->size >= (uint64_t)bytes);
}

// Returns whether the first segment has expired by this replica's own retention, whoever has moved the log start. A segment that was
// deleted before its time, as by DeleteRecords, is not kept: the operator wants those records gone.
static bool has_expired(const struct log *l)
{
    const struct log_config *c = &l->cfg;
    return exceeds_retention(l, c->retention_ms, c->retention_bytes) ||
           (c->tiered && exceeds_retention(l, c->local_retention_ms, c->local_retention_bytes));
}

bool reuse_is_wanted(const struct log *l)
{
    const struct segment *s = l->segments[0];
    return may_reuse(l) && s->reusable && s->max_timestamp >= 0 && !segment_is_doubted(s) &&
           !s->damage.untrimmed && !s->damage.unindexed && (has_expired(l) || SL_CANARY_REUSE_UNEXPIRED);
}

static void unlist(struct old_file *f)
{
    list_remove(&f->of_log);
    list_remove(&f->of_env);
}

// Leaves the file to the trash, and frees `f`. `dir` is the log's directory.
static void drop(struct old_file *f, const char *dir)
{
    if (list_linked(&f->of_env))
        trash_add_waiting(f->l->env, dir, f->base, f->number, f->bytes);
    trash_withdraw(&f->offer);
    unlist(f);
    free(f);
}

// Counts a waiting file against sluice.segment.reuse.bytes, which the shards of a disk share. Returns false if it does not fit.
static bool count_if_room(struct log_env *env, uint32_t bytes)
{
    if (trash_count_waiting(env, bytes) <= env->reuse.cfg.bytes)
        return true;
    (void)trash_count_waiting(env, -(int64_t)bytes);
    return false;
}

// The trash calls this when the file's delete delay has passed. `unread` means that nobody reads the file. Returns whether the file is
// kept.
static bool accept_file(struct trash_offer *offer, bool unread)
{
    struct old_file *f = SL_CONTAINER_OF(offer, struct old_file, offer);
    struct log_env *env = f->l->env;
    if (!unread || !may_reuse(f->l) || has_passed(env, f->deadline) || !count_if_room(env, f->bytes)) {
        drop(f, f->l->dir);
        return false;
    }
    struct list_node *next = &env->reuse.waiting; // sort by deadline: delete delays differ by topic
    while (next->prev != &env->reuse.waiting &&
           list_entry(next->prev, struct old_file, of_env)->deadline > f->deadline)
        next = next->prev;
    list_insert_before(next, &f->of_env);
    return true;
}

void reuse_offer(struct log *l, struct segment *s, int64_t end)
{
    struct old_file *f = s->trash ? malloc(sizeof(*f)) : NULL;
    if (!f)
        return;
    *f = (struct old_file){.offer.accept = accept_file,
                           .l = l,
                           .base = s->base_offset,
                           .end = end,
                           .max_timestamp = s->max_timestamp,
                           .number = s->trash_no,
                           .deadline = reactor_now(l->env->r) + l->env->reuse.cfg.ns,
                           .bytes = s->size};
    list_init(&f->of_env);
    list_push_back(&l->old_files, &f->of_log);
    trash_offer(s->trash, &f->offer);
}

void reuse_drop(struct log *l, const char *dir)
{
    list_foreach_safe(n, &l->old_files) drop(list_entry(n, struct old_file, of_log), dir);
}

void reuse_forget(struct log *l)
{
    list_foreach(n, &l->old_files)
    {
        struct old_file *f = list_entry(n, struct old_file, of_log);
        if (list_linked(&f->of_env))
            (void)trash_count_waiting(l->env, -(int64_t)f->bytes);
        list_remove(&f->of_env);
    }
    reuse_drop(l, l->dir);
}

// ---- reused segments ------------------------------------------------------------------------------------------------------
// Returns the oldest waiting file that suits, and drops the older ones. The new segment is expected to fill as fast as the segment `full`
// did. That time and a quarter more must fit before the deadline, at which the segment would have to roll early.
static struct old_file *choose(struct log *l, const struct segment *full, int64_t base, int64_t max_timestamp)
{
    uint64_t fill_ms = (uint64_t)SL_MAX(reactor_wall_ms(l->env->r) - full->created_ms, INT64_C(0));
    uint64_t now = reactor_now(l->env->r);
    list_foreach_safe(n, &l->old_files)
    {
        struct old_file *f = list_entry(n, struct old_file, of_log);
        if (!list_linked(&f->of_env))
            continue;
        if (!has_passed(l->env, f->deadline) && (f->deadline - now) / MS >= fill_ms + fill_ms / 4 &&
            f->end <= base && has_size(l, f->bytes) && f->max_timestamp < max_timestamp)
            return f;
        drop(f, l->dir);
    }
    return NULL;
}

// Opens the file unless its size has changed or it has a second hard link: a backup with such a link would lose its bytes.
static io_file open_alone(struct log *l, const struct old_file *f)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    trash_path(l->dir, f->base, f->number, 0, path, sizeof(path));
    return fio_stat(path, &st) || st.links > 1 || st.size != f->bytes ? -1 : open_in_place(l, path);
}

// The marker needs disk space, so it is created before any record is accepted (S8). reuse_sync_marker syncs it later.
static int make_marker(const struct segment *s, int64_t old_ms)
{
    char path[SL_PATH_BYTES];
    uint8_t bytes[REUSE_MARKER_BYTES];
    reuse_marker_path(path, sizeof(path), s->log->dir, s->base_offset);
    reuse_marker_encode(bytes, old_ms);
    io_file f = fio_open(path, IO_RDWR | IO_CREATE | IO_TRUNC, 0644);
    if (f < 0)
        return f;
    int rc = fio_write(f, bytes, sizeof(bytes), 0, 0);
    int closed = fio_close(f);
    return rc ? rc : closed;
}

// A marker that stayed would hide the batches of another segment with this base.
static void undo_marker(struct log *l, struct segment *s)
{
    uint32_t tries = 0;
    int rc;
    do
        rc = segment_unmark(s);
    while (log_must_retry(l, rc, &tries, "the marker of a failed roll cannot be removed yet"));
    if (rc)
        log_fail(l, rc);
}

static bool open_marked(struct log *l, struct segment *s, const struct old_file *f)
{
    io_file file = open_alone(l, f);
    if (file < 0)
        return false;
    // A file that was restored from a backup may have holes, which must be allocated (S8). The ballast is checked last, because it may be
    // removed at any time until the log has this segment.
    if (fio_fallocate(file, 0, f->bytes) || make_marker(s, f->max_timestamp) || lacks_ballast(l->env)) {
        (void)fio_close(file);
        undo_marker(l, s);
        return false;
    }
    s->file = file;
    s->allocated = f->bytes;
    s->spare_base = f->base;
    s->name = SEG_SPARE;
    s->reuse = (struct segment_reuse){.marked = true,
                                      .old_ms = f->max_timestamp,
                                      .written = f->bytes,
                                      .deadline = f->deadline,
                                      .number = f->number};
    files_opened(s);
    return true;
}

bool reuse_take(struct log *l, struct segment *s, uint32_t bytes, int64_t max_timestamp)
{
    const struct segment *full = log_active(l);
    struct log_env *env = l->env;
    if (bytes && full && full->reuse.old_ms < INT64_MAX && !segment_admits(full, max_timestamp))
        reuse_pause(l); // this batch is too old for a reused file, and its producer's next ones would be too
    if (!may_reuse(l) || !full || (uint64_t)full->size + bytes <= l->cfg.segment_bytes)
        return false;
    struct old_file *f = choose(l, full, s->base_offset, max_timestamp);
    if (!f)
        return false;
    unlist(f);
    files_open_begin(env);
    bool taken = open_marked(l, s, f);
    files_open_end(env);
    if (taken) {
        (void)trash_count_waiting(env, -(int64_t)f->bytes);
        SL_POINT("file-reused");
    } else {
        trash_add_waiting(env, l->dir, f->base, f->number, f->bytes);
    }
    free(f);
    return taken;
}

void reuse_undo(struct log *l, struct segment *s)
{
    SL_ASSERT(s->name == SEG_SPARE && s->reuse.marked);
    (void)segment_close(s);
    trash_add_waiting(l->env, l->dir, s->spare_base, s->reuse.number, 0);
    undo_marker(l, s);
}

int reuse_sync_marker(struct segment *s)
{
    char path[SL_PATH_BYTES];
    if (SL_CANARY(REUSE_MARKER_NOT_SYNCED))
        return 0;
    reuse_marker_path(path, sizeof(path), s->log->dir, s->base_offset);
    io_file f = fio_open(path, IO_RDWR, 0);
    if (f < 0)
        return f;
    int rc = fio_fsync(f, false);
    (void)fio_close(f);
    return rc ? rc : fio_sync_dir(s->log->dir);
}

uint32_t reuse_old_bytes(const struct log *l)
{
    const struct segment *s = log_active(l);
    uint32_t end = s && s->reuse.marked ? SL_MIN(s->reuse.written, s->allocated) : 0;
    return end ? end - SL_MIN(end, s->size) : 0;
}

void reuse_expect_offset(struct log *l, int64_t offset)
{
    struct segment *s = log_active(l);
    if (offset > l->appended.offset && s && s->reuse.marked)
        s->reuse.old_ms = INT64_MAX;
}

// Truncates the open file to `length`, a block boundary. The caller holds space_lock. `allocated` is lowered first: appends need
// allocated space (S8), so none goes beyond `length` meanwhile.
static int shorten(struct segment *s, uint32_t length)
{
    uint32_t had = s->allocated;
    SL_ASSERT(s->name == SEG_NAMED && length >= s->size && length <= had && length % IO_BLOCK == 0);
    s->allocated = length;
    int rc = fio_ftruncate(s->file, length);
    if (rc)
        s->allocated = had;
    else
        s->reuse.written = length;
    return rc;
}

static int open_named(struct log *l, struct segment *s)
{
    int rc = s->name == SEG_NAMED ? 0 : ahead_name(l);
    return rc ? rc : segment_open(s, false);
}

int reuse_clear_empty(struct log *l)
{
    struct segment *s = log_active(l);
    if (!s || s->size || !s->reuse.marked)
        return 0;
    s->reuse.old_ms = INT64_MAX;
    int rc = open_named(l, s);
    rc = rc ? rc : shorten(s, 0);
    return rc ? rc : segment_cut(s, true);
}

// ---- deadlines ------------------------------------------------------------------------------------------------------------
static uint64_t first_deadline(const struct log *l)
{
    uint64_t first = UINT64_MAX;
    for (uint32_t i = l->finished_n; i < l->segments_n; i++)
        if (l->segments[i]->reuse.marked)
            first = SL_MIN(first, l->segments[i]->reuse.deadline);
    return first;
}

void reuse_note_deadline(struct log *l)
{
    l->env->reuse.due = SL_MIN(l->env->reuse.due, first_deadline(l));
}

void reuse_check_marker(struct log *l)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    struct segment *s = log_active(l);
    if (!s || !s->reuse.marked)
        return;
    reuse_marker_path(path, sizeof(path), l->dir, s->base_offset);
    if (fio_stat(path, &st) != -ENOENT || s != log_active(l) || !s->reuse.marked)
        return;
    s->reuse.deadline = SL_MIN(s->reuse.deadline, reactor_now(l->env->r));
    reuse_note_deadline(l);
}

void reuse_expire_files(struct log_env *env)
{
    list_foreach_safe(n, &env->reuse.waiting)
    {
        struct old_file *f = list_entry(n, struct old_file, of_env);
        if (!has_passed(env, f->deadline))
            break;
        drop(f, f->l->dir);
    }
}

bool reuse_begin_sweep(struct log_env *env)
{
    if (!has_passed(env, env->reuse.due) || SL_CANARY(REUSE_OUTLIVES_DEADLINE))
        return false;
    env->reuse.due = UINT64_MAX;
    return true;
}

static bool active_is_due(const struct log *l)
{
    const struct segment *s = log_active(l);
    return s && s->reuse.marked && has_passed(l->env, s->reuse.deadline);
}

static bool gives_way(const struct log *l)
{
    return gate_is_taken(&l->gate) || l->env->stopping || l->env->failed;
}

static bool has_step_left(const struct log *l)
{
    return active_is_due(l) && !gives_way(l) && reuse_old_bytes(l) > (uint64_t)l->env->trash_step + IO_BLOCK;
}

// Removes most old bytes of the active segment in paced steps, as the trash frees space (segment/trash.h).
static int shrink_active(struct log *l)
{
    int rc = 0;
    while (!rc && has_step_left(l)) {
        uint64_t since = SL_MIN(log_active(l)->reuse.deadline, l->env->reuse.short_since);
        struct io_transfer turn = trash_take_turn(l->env, since);
        fiber_lock(&l->space_lock);
        struct segment *s = log_active(l);
        rc = has_step_left(l) ? open_named(l, s) : 0;
        if (!rc && has_step_left(l)) {
            uint32_t length = s->size + reuse_old_bytes(l) - l->env->trash_step;
            rc = shorten(s, SL_ALIGN_DOWN(length, (uint32_t)IO_BLOCK));
        }
        fiber_unlock(&l->space_lock);
        SL_POINT("reused-file-shrunk");
        trash_end_turn(l->env, &turn, since);
    }
    return rc;
}

// Removes the last old bytes by rolling and finishing the segment, because only a seal may truncate a file inside a block (S5). The
// caller holds life_lock, as all code does that rolls a log without an append.
static int finish_due(struct log *l)
{
    fiber_lock(&l->space_lock);
    int rc = active_is_due(l) ? reuse_clear_empty(l) : 0;
    fiber_unlock(&l->space_lock);
    if (!rc && active_is_due(l))
        rc = log_roll(l);
    if (rc)
        return rc;
    fiber_lock(&l->io_lock);
    rc = l->env->failed ? l->env->failed : log_write_locked(l, false, true);
    fiber_unlock(&l->io_lock);
    return rc;
}

static int expire(struct log *l)
{
    int rc = shrink_active(l);
    fiber_lock(&l->life_lock);
    if (!rc && !gives_way(l))
        rc = finish_due(l);
    fiber_unlock(&l->life_lock);
    return rc;
}

int reuse_expire_segments(struct log *l)
{
    int rc = 0;
    if (has_passed(l->env, first_deadline(l)) && !gives_way(l) && gate_enter(&l->gate)) {
        rc = expire(l);
        if (rc == -EIO)
            log_broken(l, rc);
        gate_leave(&l->gate);
    }
    reuse_note_deadline(l);
    return rc;
}
