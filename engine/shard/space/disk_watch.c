// Detects that a log directory is full or stalled, and that it has recovered. The state is shared by the directory's shards
// (engine/shard/health/health.h); in a cluster an unhealthy directory makes its replicas leave the ISR.
//
// A timer ticks while the shard has writes outstanding. The directory is *stalled* if none completes for health.stall_ns, in any of its
// shards; a merely slow disk completes some. Appends may also wait for something else, such as memory. So after a sixth of that time a
// *probe*, a small synced write to a scratch file, tests the disk itself. In a cluster the directory is *full* as soon as a write finds
// no space.
//
// An unhealthy directory may get no other writes, so one shard keeps probing it. It is healthy again after a *probation* without trouble,
// which doubles with each quick relapse. A probe counts as trouble if it takes stall_ns or fails. A shortage is no such failure,
// except for a lack of space in a cluster. No probe takes a directory offline. Times are ns of the reactor's clock.
#include "engine/shard/shard_private.h"

#include "engine/base/file_names.h"
#include "engine/base/time_units.h"
#include "engine/io/file_error.h"
#include "engine/io/shortage.h"
#include "engine/io/space.h"
#include "engine/shard/space/disk_space.h"

#include <stdatomic.h>
#include <stdio.h>

static const uint64_t TICK_NS = 250 * MS;
static const uint64_t NO_SPACE_NS = 5000 * MS;  // how long a failed write counts as a sign of a full disk
static const uint64_t SPACE_AGE_NS = 2000 * MS; // how long a measurement of the free space is valid
enum { PROBE_BYTES = 256 << 10, RELAPSES_MAX = 5 };

static struct dir_health *dir_of(const struct shard *s)
{
    return &s->disk.health->dirs[s->cfg.dir_no];
}

static bool watched(const struct shard *s)
{
    return s->disk.health && !s->stopping && !s->env.failed;
}

static uint64_t since(const struct shard *s, uint64_t then)
{
    uint64_t now = reactor_now(s->r);
    return now > then ? now - then : 0; // another reactor's turn may have begun later
}

// Notes trouble in the directory. The one shard that changes its state logs that, and wakes the other reactors.
static void declare(struct shard *s, enum dir_state state)
{
    struct dir_health *d = dir_of(s);
    enum dir_state was = d->state;
    d->trouble_at = reactor_now(s->r);
    if (was == DIR_HEALTHY)
        d->since = reactor_now(s->r);
    if (was == state || !atomic_compare_exchange_strong(&d->state, &was, state))
        return;
    if (state == DIR_FULL)
        sl_log(SL_ERROR, "shard", "log directory is full dir=%s", s->cfg.dir);
    else
        sl_log(SL_ERROR, "shard", "log directory is stalled, no write completes dir=%s oldest_write_ms=%llu",
               s->cfg.dir, (unsigned long long)(since(s, d->waiting_since[s->cfg.shard]) / MS));
    health_changed(s->disk.health);
}

// A standalone broker has no other replica to take over, so it does not declare the directory full. It refuses appends one by one until
// there is space again (S8).
void disk_watch_error(struct shard *s, int err)
{
    if (!io_is_no_space(err))
        return;
    s->disk.no_space_at = reactor_now(s->r);
    upkeep_watch_space(s);
    if (!watched(s))
        return;
    dir_of(s)->progress_at = dir_of(s)->no_space_at = reactor_now(s->r);
    if (s->cfg.clustered && !SL_CANARY(FULL_DISK_LEADS))
        declare(s, DIR_FULL);
    disk_watch_start(s);
}

uint64_t disk_watch_keeping_mark(uint64_t total)
{
    enum { FREE_PERCENT = 6 }; // the alert SluiceDiskFull fires at 5
    return SL_MAX(disk_watch_low_mark(total), total / 100 * FREE_PERCENT);
}

static enum disk_space measure_space(const struct shard *s, uint64_t max_age_ns)
{
    uint64_t total, usable;
    if (io_space_recent(s->cfg.dir, max_age_ns, &total, &usable) || usable >= disk_watch_low_mark(total))
        return DISK_SPACE_AMPLE;
    return usable < disk_watch_full_mark(total) ? DISK_SPACE_NONE : DISK_SPACE_LOW;
}

bool disk_watch_found_no_space(const struct shard *s)
{
    uint64_t failed_at = s->disk.health ? dir_of(s)->no_space_at : s->disk.no_space_at;
    return failed_at && since(s, failed_at) < NO_SPACE_NS;
}

// A failed write counts before the measurement, because the free bytes do not show a quota or a lack of inodes.
enum disk_space disk_watch_space(const struct shard *s)
{
    if (disk_watch_found_no_space(s) || (s->disk.health && dir_of(s)->state == DIR_FULL))
        return DISK_SPACE_NONE;
    return measure_space(s, SPACE_AGE_NS);
}

bool disk_watch_was_short(const struct shard *s)
{
    return disk_watch_space(s) != DISK_SPACE_AMPLE || measure_space(s, UINT64_MAX) != DISK_SPACE_AMPLE;
}

// ---- probes -----------------------------------------------------------------------------------------------------------------
// A shortage says nothing against the disk, and disk_watch_error deals with a lack of space.
static bool is_failure(int rc)
{
    return rc < 0 && !io_is_shortage(rc);
}

// Notes that a file operation has completed, unless it has failed, and passes its result on.
static int progress(struct shard *s, int rc)
{
    if (!is_failure(rc) || SL_CANARY(FAILED_PROBE_HIDES_STALL))
        dir_of(s)->progress_at = reactor_now(s->r);
    return rc;
}

// The file is unlinked before it gets any blocks, so a crash leaves at most an empty one.
static int probe_write(struct shard *s)
{
    static const uint8_t block[IO_BLOCK];
    char path[sizeof(s->cfg.dir) + 16];
    snprintf(path, sizeof(path), "%s/" PROBE_FILE, s->cfg.dir);
    io_file f = progress(s, fio_open(path, IO_RDWR | IO_CREATE, 0600));
    if (f < 0)
        return f;
    int rc = progress(s, fio_unlink(path, false));
    if (!rc)
        rc = progress(s, fio_fallocate(f, 0, PROBE_BYTES));
    if (!rc)
        rc = progress(s, fio_write(f, block, sizeof(block), 0, IO_WRITE_DSYNC));
    (void)fio_close(f);
    return rc;
}

static void probe(struct shard *s)
{
    struct dir_health *d = dir_of(s);
    uint64_t began = reactor_now(s->r);
    int rc = probe_write(s);
    bool failed = is_failure(rc) && !SL_CANARY(FAILED_PROBE_RECOVERS);
    disk_watch_error(s, rc);
    if (failed && watched(s))
        SL_LOG_EVERY(60000, SL_WARN, "shard", "a test write has failed path=%s/" PROBE_FILE " error=%s",
                     s->cfg.dir, strerror(-rc));
    if (SL_CANARY(SICK_DISK_REJOINS))
        d->trouble_at = 0;
    else if (failed || since(s, began) >= s->disk.health->stall_ns ||
             (d->state == DIR_FULL && measure_space(s, UINT64_MAX) == DISK_SPACE_NONE))
        d->trouble_at = reactor_now(s->r);
}

// How long the directory must be free of trouble. Producers pause each time a disk returns and fails again, so a relapse doubles this.
static uint64_t probation(const struct shard *s)
{
    struct dir_health *d = dir_of(s);
    return s->disk.health->stall_ns / 3 << d->relapses;
}

static void await_recovery(struct shard *s)
{
    struct dir_health *d = dir_of(s);
    bool relapse = d->recovered_at && since(s, d->recovered_at) < 10 * s->disk.health->stall_ns;
    d->relapses = relapse ? SL_MIN(d->relapses + 1, (uint32_t)RELAPSES_MAX) : 0;
    while (watched(s) && since(s, d->trouble_at) < probation(s)) {
        shard_pause(s, TICK_NS);
        probe(s);
    }
    if (s->stopping)
        return;
    d->recovered_at = reactor_now(s->r);
    d->state = DIR_HEALTHY; // if the directory has failed meanwhile, the metadata shows it as offline
    if (!s->env.failed)
        sl_log(SL_INFO, "shard", "log directory has recovered dir=%s after_ms=%llu", s->cfg.dir,
               (unsigned long long)(since(s, d->since) / MS));
    health_changed(s->disk.health);
}

static void probe_fiber(void *arg)
{
    struct shard *s = arg;
    probe(s);
    if (dir_of(s)->state != DIR_HEALTHY)
        await_recovery(s);
    dir_of(s)->probing = false;
    shard_fiber_ends(s);
}

// ---- the clock --------------------------------------------------------------------------------------------------------------
static bool has_writes(const struct shard *s)
{
    return s->inflight_n || s->env.direct.flying || s->env.sched.queues[IO_WRITEBACK].transfers ||
           s->row->manage.held || !list_empty(&s->holds[HOLD_ROOM]) || !list_empty(&s->holds[HOLD_JOURNAL]);
}

// Updates for how long writes have been outstanding without a completion. A tick adds at most twice its period, because a process that
// was paused did not look for completions.
static void measure(struct shard *s)
{
    struct disk_watch *w = &s->disk;
    struct dir_health *d = dir_of(s);
    uint64_t now = reactor_now(s->r);
    if (s->durable_ns > d->progress_at)
        d->progress_at = s->durable_ns;
    uint64_t progress_at = d->progress_at;
    if (has_writes(s) && w->busy && (progress_at == w->progress_at || SL_CANARY(SLOW_IS_STALLED)))
        w->stuck_ns += SL_MIN(now - w->ticked_at, 2 * TICK_NS);
    else
        w->stuck_ns = 0;
    w->busy = has_writes(s);
    w->progress_at = progress_at;
    w->ticked_at = now;
    uint64_t oldest = s->inflight_n ? s->inflight[s->inflight_head].since : now;
    d->waiting_since[s->cfg.shard] = w->busy ? SL_MIN(oldest, now - w->stuck_ns) : 0;
}

static void tick(struct timer *t)
{
    struct shard *s = SL_CONTAINER_OF(t, struct shard, disk.tick);
    struct dir_health *d = dir_of(s);
    uint64_t stall_ns = s->disk.health->stall_ns;
    bool refuses = refused_writes_review(s);
    if (!watched(s)) {
        d->waiting_since[s->cfg.shard] = 0;
        return;
    }
    if (s->journal)
        disk_watch_error(s, journal_short_error(s->journal));
    if (space_wait_since(&s->env.direct.space))
        disk_watch_error(s, s->env.direct.space.error);
    measure(s);
    if (s->disk.stuck_ns >= stall_ns && !SL_CANARY(STALLED_DISK_LEADS))
        declare(s, DIR_STALLED);
    bool suspect = s->disk.stuck_ns >= stall_ns / 6 || d->state != DIR_HEALTHY;
    if (suspect && !atomic_exchange(&d->probing, true))
        shard_spawn(s, probe_fiber, s);
    if (suspect || s->disk.busy || refuses)
        disk_watch_start(s);
}

void disk_watch_start(struct shard *s)
{
    if (!s->disk.tick.armed && watched(s))
        timer_set(s->r, &s->disk.tick, reactor_now(s->r) + TICK_NS);
}

void shard_watch_disk(struct shard *s, struct health *h)
{
    s->disk.health = h;
    dir_of(s)->path = s->cfg.dir;
    timer_init(&s->disk.tick, tick);
}

const struct health *health_on(struct reactor *r)
{
    const struct shard *front = shard_on(r);
    return front ? front->disk.health : NULL;
}
