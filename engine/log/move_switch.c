// The *switch* ends the move of a log to another log directory (move.h). The log changes its directory and its journal, and stays the
// same object in memory. Appends wait meanwhile. The caller runs these steps:
// 1. log_move_freeze waits until all appends are durable and no fiber works on the log.
// 2. log_move_complete syncs the log, and copies what the -future directory still lacks.
// 3. log_move_offer writes the log's state to the target's journal, and gives the copy the partition's name. Before that rename both
//    copies get a *mark*, an empty file: after a crash, a marked copy never wins against the one that the metadata names (S15).
// 4. The caller has the metadata assign the partition to the target. This is the step that decides.
// 5. log_move_commit hands the log to the target's shard, and adds a *fence* to the old journal, an entry that voids the log there.
// 6. log_move_leave discards the old copy, and removes the new copy's mark.
//
// If a step before 5 fails or takes too long, log_move_revoke undoes step 3, and the log stays where it was. A wait for a journal takes
// at most JOURNAL_WAIT_NS. An I/O error of a write takes that directory offline.
#include "engine/log/move_private.h"

#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/log/segment/aside.h"
#include "engine/log/stream.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const uint64_t JOURNAL_WAIT_NS = UINT64_C(2000) * 1000 * 1000;

// ---- marks --------------------------------------------------------------------------------------------------------------------
int log_is_marked(const char *dir, const char *topic, int32_t partition)
{
    char own[SL_PATH_BYTES];
    log_dir_path(dir, topic, partition, own, sizeof(own));
    return dir_mark_exists(own, MOVE_MARK);
}

int log_remove_mark(const struct log *l)
{
    int rc = dir_mark_remove(l->dir, MOVE_MARK);
    return rc ? rc : fio_sync_dir(l->dir);
}

// Creates the mark and syncs the directory, which makes all other names there durable too.
static int mark(const char *dir)
{
    return SL_CANARY(MOVE_UNMARKED) ? fio_sync_dir(dir) : dir_mark_create(dir, MOVE_MARK);
}

// The removal need not be durable, because the metadata names this copy.
static void unmark(const struct log *l)
{
    if (!l->env->failed)
        (void)move_wrote(l->env, dir_mark_remove(l->dir, MOVE_MARK));
}

// ---- alone with the log -------------------------------------------------------------------------------------------------------
bool log_has_tier_state(const struct log *l)
{
    return l->tier != NULL;
}

// Returns whether no fiber works on the log (the gate counts them), and all its appends and fences are durable.
static bool is_quiet(const struct log *l)
{
    uint64_t fences = SL_MAX(l->floor_sequence, l->swap_sequence);
    return !l->gate.inside && l->durable.offset == l->appended.offset &&
           journal_durable_sequence(l->env->journal) >= fences;
}

// Compaction gives way as it does for a truncation. The gate closes to new fibers (LOG_OP_SWITCH) only after the last one has left,
// because a fiber inside would take a closed gate for a deletion.
int log_move_freeze(struct log_move *m, uint64_t until)
{
    struct log *l = m->l;
    int rc = log_acquire(l, LOG_OP_MOVE, until);
    if (rc)
        return rc;
    if (!SL_CANARY(DEFER_STALLS_MOVE))
        log_flush(l);
    FIBER_AWAIT(&l->env->changed, until, is_quiet(l) || l->env->failed);
    if (!is_quiet(l))
        return l->env->failed ? l->env->failed : -EAGAIN;
    ahead_forget(l);
    log_become(l, LOG_OP_SWITCH);
    log_settle_start(l);
    return 0;
}

// Frees the partition's name in the target, before the journal says anything of that name. A directory there is no log of this broker
// process. If it is marked, an earlier move could not remove it, and it is discarded. Any other, such as another topic's, is kept as
// -stray.
static int clear_name(struct log_move *m)
{
    const struct log *l = m->l;
    char path[SL_PATH_BYTES], aside[SL_PATH_BYTES], id[SL_UUID_TEXT_LEN + 1];
    struct io_stat st;
    struct sl_uuid unique;
    log_dir_path(m->to_dir, l->topic, l->partition, path, sizeof(path));
    int rc = fio_stat(path, &st);
    if (rc)
        return rc == -ENOENT ? 0 : rc;
    rc = log_is_marked(m->to_dir, l->topic, l->partition);
    if (rc)
        return rc < 0 ? rc : log_discard_copy(m->to, path);
    io_random(reactor_io(m->to->r), unique.b, sizeof(unique.b));
    sl_uuid_to_text(&unique, id);
    snprintf(aside, sizeof(aside), "%s/%.200s-%d.%s-stray", m->to_dir, l->topic, l->partition, id);
    sl_log(SL_WARN, "log", "%s is in the way of a move: kept as %s", path, aside);
    rc = aside_move(path, aside);
    m->to->reuse.has_strays = true;
    return rc ? rc : fio_sync_dir(m->to_dir);
}

int log_move_complete(struct log_move *m)
{
    struct log *l = m->l;
    fiber_lock(&l->io_lock);
    int rc = log_write_locked(l, true, true);
    fiber_unlock(&l->io_lock);
    rc = move_wrote(m->from, rc ? rc : ahead_drop(l));
    rc = rc ? rc : log_move_copy(m);
    for (uint32_t i = 0; i < l->segments_n && !rc; i++)
        rc = move_wrote(m->from, segment_close(l->segments[i]));
    if (!rc && l->tier && l->tier->file.remote) // older releases must refuse the target too (T5)
        rc = move_wrote_target(m, store_mark_tiered(m->to->store));
    return rc ? rc : move_wrote_target(m, clear_name(m));
}

// ---- the two journals ---------------------------------------------------------------------------------------------------------
static int await_group(struct log_env *env, uint64_t sequence, uint64_t until)
{
    bool ended =
        FIBER_AWAIT(&env->changed, until, env->failed || journal_durable_sequence(env->journal) >= sequence);
    return ended ? env->failed : -ETIMEDOUT;
}

static uint64_t journal_deadline(const struct log_move *m)
{
    return reactor_now(m->to->r) + JOURNAL_WAIT_NS;
}

static int await_room(struct log_move *m, size_t bytes)
{
    if (bytes > journal_most_bytes())
        return move_wrote_target(m, -EFBIG);
    journal_allow(m->to->journal, (uint32_t)bytes);
    return log_env_await_room(m->to, (uint32_t)bytes, JOURNAL_WAIT_NS);
}

// Writes the log's whole state to the target's journal, and waits until it is durable. The entry is that of a truncation, so it replaces
// all that this journal and its checkpoint say of an earlier stay of the log in this directory (S14).
static int journal_state(struct log_move *m)
{
    const struct log *l = m->l;
    const struct log_state state = {.start = l->log_start,
                                    .end = l->appended.offset,
                                    .high_watermark = l->visible.offset,
                                    .active = log_active(l),
                                    .producers = &l->producers,
                                    .epochs = &l->epochs};
    struct sbuf part;
    uint64_t sequence = 0;
    m->high_watermark = state.high_watermark;
    sbuf_init(&part);
    int rc = log_encode_state(l, &state, ckpt_part_encode, &part);
    rc = rc ? rc : await_room(m, part.len);
    if (!rc && !SL_CANARY(MOVE_NO_ENTRY)) {
        struct jentry e = log_entry(l, JE_CUT);
        e.flags = JE_INLINE;
        e.bytes = (uint32_t)part.len;
        e.base_offset = state.start;
        e.last_offset = state.end;
        sequence = journal_add(m->to->journal, &e, &(struct iovec){part.data, part.len}, 1);
        m->journalled = true;
    }
    sbuf_free(&part);
    return rc ? rc : await_group(m->to, sequence, journal_deadline(m));
}

// Adds a fence to the journal of `env`, after which replay restores nothing of the log there (S3). Returns the fence's commit group.
static uint64_t void_in(struct log *l, struct log_env *env)
{
    struct log_env *own = l->env;
    l->env = env;
    uint64_t sequence = log_add_fence(l, INT64_MAX, 0);
    l->env = own;
    return sequence;
}

// ---- the switch ---------------------------------------------------------------------------------------------------------------
static void new_path(const struct log_move *m, char out[SL_PATH_BYTES])
{
    log_dir_path(m->to_dir, m->l->topic, m->l->partition, out, SL_PATH_BYTES);
}

int log_move_offer(struct log_move *m)
{
    char path[SL_PATH_BYTES];
    new_path(m, path);
    int rc = move_wrote_target(m, log_aborted_write_copy(m->l, m->future));
    rc = rc ? rc : move_wrote_target(m, mark(m->future));
    rc = rc ? rc : journal_state(m);
    rc = rc ? rc : move_wrote(m->from, mark(m->l->dir));
    rc = rc ? rc : move_wrote_target(m, 0);
    if (rc)
        return rc;
    rc = fio_rename(m->future, path);
    m->named = rc == 0;
    return move_wrote_target(m, rc ? rc : fio_sync_dir(m->to_dir));
}

void log_move_revoke(struct log_move *m)
{
    char path[SL_PATH_BYTES];
    new_path(m, path);
    if (m->named && !m->to->failed) {
        int rc = fio_rename(path, m->future);
        (void)move_wrote_target(m, rc ? rc : fio_sync_dir(m->to_dir));
    }
    if (m->journalled && !m->to->failed)
        (void)await_group(m->to, void_in(m->l, m->to), journal_deadline(m));
    m->named = m->journalled = false;
    unmark(m->l);
}

// Resets a segment to its state after a clean startup: no records are in memory, and the file is closed and as long as its records.
static void segment_rehome(struct segment *s, struct log_env *to)
{
    SL_ASSERT(s->file < 0 && !s->users && s->flushed == s->size && s->name == SEG_NAMED);
    segment_forget_memory(s);
    segment_set_on_disk(s, s->size);
    s->file_id = to->next_file_id++;
    s->allocated = s->size;
    s->wb_end = s->cov_n = 0;
    s->tail_sequence = 0;
    s->evicted = false;
    s->reuse = (struct segment_reuse){0}; // the copy ends with the records
}

void log_move_commit(struct log_move *m)
{
    struct log *l = m->l;
    char path[SL_PATH_BYTES];
    SL_ASSERT(move_is_switching(m) && !l->gate.inside && !l->dirty.bytes && !l->marks_n &&
              list_empty(&l->directs));
    ahead_forget(l);
    cached_forget(l);
    list_remove(&l->confirm_node);
    m->fence = m->from->failed ? 0 : void_in(l, m->from);
    stream_drop_all(l);
    reuse_drop(l, l->dir);
    for (uint32_t i = 0; i < l->segments_n; i++)
        segment_rehome(l->segments[i], m->to);
    new_path(m, path);
    m->old_dir = l->dir;
    l->dir = must_have(strdup(path));
    log_index_move(l, m->to);
    m->from->logs_n--;
    m->to->logs_n++;
    l->env = m->to;
    fiber_cond_broadcast(&m->from->changed); // the log's waiters now wait in the target's shard
    l->linked = false;
    l->hint = (struct log_mark){0};
    l->run = (struct journal_run){0};
    l->touched = 0; // the next append journals the earlier bytes of its block too (S5)
    l->last_sequence = l->floor_sequence = l->swap_sequence = l->dirty.written_through = 0;
    l->confirmed = l->direct_end = 0;
    l->noted = m->high_watermark;
    l->ahead.asked_for = -1;
    log_report_preallocated(l);
}

// Goes on even if the fence does not become durable in time: on a full disk the journal may have no room, and this removal makes space.
int log_move_leave(struct log_move *m)
{
    (void)await_group(m->from, m->fence, journal_deadline(m));
    int rc = move_wrote(m->from, m->from->failed ? 0 : log_discard_copy(m->from, m->old_dir));
    if (!rc)
        unmark(m->l);
    return rc;
}
