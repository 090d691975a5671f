// Writes offset and time index entries to their files between checkpoints, because the index cache can evict only entries that are on
// disk. These are the entries of new appends while the cache is crowded, and the rebuilt indexes of finished (sealed and synced)
// segments.
//
// An append or the cache queues the log on log_env.index_writes. When its turn comes, a fiber takes io_lock and writes each segment's
// index that needs it. Nothing is written during a shutdown, or while a truncation, a move or a deletion has the log. An I/O error takes
// the log directory offline. After another error, such as a full disk, the entries stay in memory, and appends ask again a second later.
#include "engine/log/log_private.h"

#include <errno.h>

// The pause after a failed write. A full disk stays full for a while, and each append would otherwise ask again.
static const uint64_t RETRY_NS = UINT64_C(1000) * 1000 * 1000;

static bool may_write(const struct log *l)
{
    return l->env->journal && !l->env->failed && !l->env->stopping && !gate_is_taken(&l->gate);
}

// As at a checkpoint, a segment is synced before it first has index files. Otherwise a power failure could leave indexes beside an empty
// segment, and a startup without the journal would take that segment for a compacted one.
static int write_unfinished(struct log *l, struct segment *s)
{
    int rc = s->synced ? 0 : log_write_locked(l, true, false);
    return rc || !s->synced ? rc : segment_write_indexes(s, l->durable.offset);
}

static int write_segment(struct log *l, struct segment *s)
{
    if (!s->finished)
        return write_unfinished(l, s);
    int rc = segment_repair_indexes(s);
    return rc ? rc : fio_sync_dir(l->dir);
}

// Runs in a fiber when the log's turn has come. `go` is false if the queued work was cancelled.
static void write_indexes(struct later_work *w, bool go)
{
    struct log *l = log_of(w->log);
    if (!go || !may_write(l))
        return;
    fiber_lock(&l->io_lock);
    for (uint32_t i = 0; i < l->segments_n && may_write(l); i++) {
        int rc = segment_index_wants_write(l->segments[i]) ? write_segment(l, l->segments[i]) : 0;
        if (rc)
            l->index_retry_at = reactor_now(l->env->r) + RETRY_NS;
        if (rc == -EIO)
            log_broken(l, rc);
    }
    fiber_unlock(&l->io_lock);
}

void log_index_init(struct log *l)
{
    later_work_init(&l->index_work, &l->home, write_indexes);
}

void log_index_write_later(struct log_home *home)
{
    struct log *l = log_of(home);
    if (may_write(l))
        later_add(&l->env->index_writes, &l->index_work, false);
}

void log_index_write_if_due(struct log *l, const struct segment *s)
{
    if (segment_index_wants_write(s) && reactor_now(l->env->r) >= l->index_retry_at)
        log_index_write_later(&l->home);
}

void log_index_move(struct log *l, struct log_env *to)
{
    for (uint32_t i = 0; i < l->segments_n; i++)
        segment_index_move(l->segments[i], &to->indexes);
}
