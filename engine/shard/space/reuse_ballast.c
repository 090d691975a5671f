// The *ballast* is a preallocated file that reserves disk space for crash recovery, on XFS with reflinks.
//
// A new segment may overwrite the file of a deleted one (engine/log/reuse.h). If a copy shares that file's blocks, overwriting them needs
// new space, although S8 wants space allocated before records are accepted. The records are acknowledged from the journal all the same,
// and a start after a crash has to write them. So before a shard reuses files there, it makes a ballast as large as all that a start can
// replay: its journal and its cache ring (the files of write caching). The start frees the ballast, with all else in the journal's
// directory that does not belong to the last run (store_free_space).
//
// The ballast grows with the journal, and is removed when space is short and no reused segment is left. If it does not fit, a warning
// is logged and it is tried again later; without one no file is reused. EIO takes the log directory offline.
#include "engine/shard/space/disk_space.h"

#include "engine/base/file_names.h"
#include "engine/base/time_units.h"
#include "engine/io/shortage.h"
#include "engine/io/space.h"
#include "engine/shard/shard_private.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

static const uint64_t GROW_RETRY_NS = 10 * SECOND;

static uint64_t wanted_bytes(const struct shard *s)
{
    return SL_ALIGN_UP(journal_files_bytes(s->journal) + s->cfg.ring.bytes, (uint64_t)IO_BLOCK);
}

// A part of a ballast protects nothing, so the space of a failed attempt is given back.
static int extend(struct shard *s, uint64_t to)
{
    int rc = reserve_grow(&s->reused.ballast, to);
    if (io_is_no_space(rc))
        (void)reserve_shrink(&s->reused.ballast, 0, NULL);
    return rc ? rc : fio_sync_dir(s->cfg.journal.dir);
}

// A ballast must not make the disk short of space. Other shards may be allocating theirs, which ballast_coming counts. It is read
// before the free space, so that a ballast that is finished in between is not missed by both.
static int extend_if_fits(struct shard *s, uint64_t from, uint64_t to)
{
    struct disk *d = s->env.sched.disk;
    uint64_t total = 0;
    uint64_t usable = 0;
    uint64_t coming = atomic_fetch_add(&d->ballast_coming, to - from) + (to - from);
    bool fits = io_space(s->cfg.dir, &total, &usable) || usable >= disk_watch_keeping_mark(total) + coming;
    int rc = fits ? extend(s, to) : -ENOSPC;
    d->ballast_coming -= to - from;
    return rc;
}

// The caller holds the ballast's lock.
static int grow(struct shard *s)
{
    uint64_t has = s->env.reuse.ballast;
    uint64_t wanted = wanted_bytes(s);
    if (has >= wanted || s->stopping || s->env.failed)
        return 0;
    int rc = extend_if_fits(s, has, wanted);
    if (!rc)
        s->env.reuse.ballast = wanted;
    else if (rc == -EIO && !s->env.failed)
        background_fail(s, "reserving space for reused segments", rc);
    else if (rc != -EIO)
        SL_LOG_EVERY(3600000, SL_WARN, "shard",
                     "cannot reserve the disk space that sluice.segment.reuse.bytes needs on XFS with "
                     "reflinks%s dir=%s bytes=%llu error=%s",
                     has ? "" : ", so no file is reused", s->cfg.dir, (unsigned long long)wanted,
                     strerror(-rc));
    return rc;
}

static void make(struct log_env *env)
{
    struct shard *s = SL_CONTAINER_OF(env, struct shard, env);
    (void)reserve_lock(&s->reused.ballast, UINT64_MAX);
    if (reactor_now(s->r) >= s->reused.grow_at && grow(s))
        s->reused.grow_at = reactor_now(s->r) + GROW_RETRY_NS;
    reserve_unlock(&s->reused.ballast);
}

static void grow_fiber(void *arg)
{
    struct shard *s = arg;
    make(&s->env);
    s->reused.grows = false;
    shard_fiber_ends(s);
}

// A file that cannot be removed is taken over by the next ballast, or removed with the journal.
static void remove_fiber(void *arg)
{
    struct shard *s = arg;
    (void)reserve_lock(&s->reused.ballast, UINT64_MAX);
    if (!s->env.reuse.ballast && !s->env.failed)
        reserve_remove(&s->reused.ballast);
    reserve_unlock(&s->reused.ballast);
    shard_fiber_ends(s);
}

void reuse_ballast_tick(struct shard *s, bool gives_way)
{
    struct reuse_env *e = &s->env.reuse;
    if (!e->ballast || s->reused.grows)
        return;
    if (gives_way) {
        e->ballast = 0;
        // No new ballast for sluice.segment.reuse.ms. The freed space ends the shortage, a new ballast could begin the next, and each
        // shortage may delete the kept files of deleted topics.
        s->reused.grow_at = reactor_now(s->r) + e->cfg.ns;
        shard_spawn(s, remove_fiber, s);
    } else if (e->ballast < wanted_bytes(s) && reactor_now(s->r) >= s->reused.grow_at) {
        s->reused.grows = true;
        shard_spawn(s, grow_fiber, s);
    }
}

void reuse_ballast_init(struct shard *s)
{
    char name[sizeof(JOURNAL_DIR "/" REUSE_BALLAST_PREFIX "4294967295")];
    (void)snprintf(name, sizeof(name), JOURNAL_DIR "/" REUSE_BALLAST_PREFIX "%u", s->cfg.shard);
    reserve_init(&s->reused.ballast, RESERVE_OF_RUN, store_dir(s->store), name);
    s->env.reuse.make_ballast = make;
}
