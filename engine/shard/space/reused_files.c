// With sluice.segment.reuse.bytes, the files of expired segments wait to be overwritten by new segments (engine/log/reuse.h). Until
// then they hold deleted records, and so does the rest of a reused file: its *old bytes*. This file removes both at their deadline, or
// at once when disk space is short, before any file of a deleted topic has to go.
//
// reused_files_tick runs twice a second. It hands expired waiting files to the shard's trash, and starts one fiber that removes the old
// bytes from segments, and another for stray directories. It also sizes the ballast, which reserves space for reuse (reuse_ballast.c).
// If a segment's old bytes cannot be removed yet, a warning is logged.
#include "engine/shard/space/disk_space.h"

#include "engine/base/time_units.h"
#include "engine/io/space.h"
#include "engine/log/recover/reused.h"
#include "engine/shard/shard_private.h"

#include <errno.h>

static bool has_reused_segments(const struct shard *s)
{
    return s->env.reuse.due != UINT64_MAX || s->expires_reused;
}

bool reused_files_exist(const struct shard *s)
{
    return !list_empty(&s->env.reuse.waiting) || s->env.reuse.has_strays || has_reused_segments(s) ||
           s->env.reuse.ballast;
}

uint64_t reused_files_freed(const struct shard *s)
{
    uint64_t since = SL_MIN(s->env.reuse.short_since, reactor_now(s->r));
    return reactor_now(s->r) - since < 2 * SECOND ? s->reused.could_free : 0;
}

// Updates this shard's part of the disk's total of old bytes and ballast.
static void count_old_bytes(struct shard *s)
{
    uint64_t bytes = s->env.reuse.ballast;
    for (const struct part *p = s->parts; p && has_reused_segments(s); p = p->hh.next)
        bytes += reuse_old_bytes(p->log);
    s->env.sched.disk->reused_bytes += bytes - s->reused.old_bytes;
    s->reused.old_bytes = bytes;
}

static bool space_is_short(const struct shard *s)
{
    uint64_t total = 0;
    uint64_t usable = 0;
    return disk_watch_space(s) != DISK_SPACE_AMPLE ||
           (!io_space_recent(s->cfg.dir, UINT64_MAX, &total, &usable) &&
            usable < disk_watch_keeping_mark(total));
}

static int expire_one(struct sweep *w, struct part *p)
{
    int rc = reuse_expire_segments(p->log);
    if (rc && rc != -ECANCELED && !w->s->env.failed)
        SL_LOG_EVERY(10000, SL_WARN, "shard",
                     "deleted records cannot be removed from a reused file yet partition=%s-%d error=%s",
                     log_topic(p->log), log_partition(p->log), upkeep_why(rc));
    return 0;
}

static void expire_fiber(void *arg)
{
    struct shard *s = arg;
    if (shard_sweep(s, expire_one, NULL))
        s->env.reuse.due = 0;
    s->expires_reused = false;
    shard_fiber_ends(s);
}

static void strays_fiber(void *arg)
{
    struct shard *s = arg;
    reused_clean_strays(&s->env, s->cfg.dir);
    s->cleans_strays = false;
    upkeep_trash_later(s);
    shard_fiber_ends(s);
}

void reused_files_tick(struct shard *s)
{
    struct reuse_env *e = &s->env.reuse;
    e->short_since = space_is_short(s) ? SL_MIN(e->short_since, reactor_now(s->r)) : UINT64_MAX;
    struct disk *d = s->env.sched.disk;
    reuse_ballast_tick(s, e->short_since != UINT64_MAX && !has_reused_segments(s));
    count_old_bytes(s);
    // During a shortage the highest total is kept, because another shard may already have begun to free its part.
    uint64_t before = e->short_since == UINT64_MAX ? 0 : s->reused.could_free;
    s->reused.could_free = SL_MAX(before, d->reuse_bytes + d->reused_bytes);
    reuse_expire_files(&s->env);
    if (e->cfg.bytes) // a roll puts files back into the trash too
        upkeep_trash_later(s);
    if (!s->expires_reused && reuse_begin_sweep(&s->env)) {
        s->expires_reused = true;
        shard_spawn(s, expire_fiber, s);
    }
    if (e->has_strays && !s->cleans_strays) {
        e->has_strays = false;
        s->cleans_strays = true;
        shard_spawn(s, strays_fiber, s);
    }
}
