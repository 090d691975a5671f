// The files of a deleted topic are *kept* for a delay, so that the topic can be restored. When disk space is short, this file has them
// deleted early; the shard's *trash* (engine/log/segment/trash.h) does the deleting. It goes by the thresholds of disk_space.h:
//
// - Below the keeping mark the oldest go first, and only as many as bring the free space back to that mark.
// - Above the low mark they stay if all of them together would not reach the keeping mark.
// - Below half the low mark, or on a full disk, all go at once.
//
// Except in the last case the shards of a directory take turns, so that they do not all free the same shortfall. The turn belongs to
// the shard with the oldest deletion.
#include "engine/shard/space/disk_space.h"

#include "engine/base/time_units.h"
#include "engine/io/space.h"
#include "engine/shard/shard_private.h"

// After a removal the shard waits SETTLING_TICKS, so that the next measurement of the free space is younger than the removal.
enum { SETTLING_TICKS = 3, MEASUREMENT_AGE_MS = 1000 };
enum { RECOUNT_MS = 2000, RECOUNT_MS_PER_DIR = 20 };

static void report_bytes(struct shard *s)
{
    s->env.sched.disk->kept_bytes += s->env.kept_bytes - s->kept.reported;
    if (reactor_metrics(s->r)) // which the shards of several directories share
        metric_add(reactor_metrics(s->r), METRIC_KEPT_BYTES, s->env.kept_bytes - s->kept.reported);
    s->kept.reported = s->env.kept_bytes;
}

// A time that is already published stays until this shard's next turn, so that the others wait until its last removal shows in the free
// space.
void kept_files_publish(struct shard *s)
{
    struct dir_health *d = s->disk.health ? &s->disk.health->dirs[s->cfg.dir_no] : NULL;
    if (d && !d->kept_since_ms[s->cfg.shard])
        d->kept_since_ms[s->cfg.shard] = trash_kept_since_ms(&s->env);
    report_bytes(s);
}

// Returns the wall-clock ms of the newest deletion whose files this shard may release, or -1 if it is another shard's turn. Deletions
// of nearly the same age go in one turn, or thousands of them would take hours.
static int64_t take_turn(struct shard *s)
{
    int64_t own = trash_kept_since_ms(&s->env);
    int64_t others = INT64_MAX;
    if (!s->disk.health)
        return others;
    struct dir_health *d = &s->disk.health->dirs[s->cfg.dir_no];
    d->kept_since_ms[s->cfg.shard] = own;
    for (uint32_t i = 0; i < REACTOR_MAX; i++) {
        int64_t theirs = d->kept_since_ms[i];
        if (!theirs || i == s->cfg.shard)
            continue;
        if (theirs < own || (theirs == own && i < s->cfg.shard))
            return -1;
        others = SL_MIN(others, theirs);
    }
    return SL_MAX(others, own + (reactor_wall_ms(s->r) - own) / 4);
}

// Has the kept directories counted again from time to time, since an operator may have moved or removed some.
static void plan_recount(struct shard *s)
{
    uint64_t pause = (RECOUNT_MS + (uint64_t)s->env.kept_n * RECOUNT_MS_PER_DIR) * MS;
    if (!s->env.kept_n || reactor_now(s->r) < s->kept.counted_at + pause)
        return;
    s->kept.counted_at = reactor_now(s->r);
    s->kept.recount = true;
}

bool kept_files_tick(struct shard *s)
{
    uint64_t total = 0;
    uint64_t usable = 0;
    uint32_t released = 0;
    bool measured = !io_space_recent(s->cfg.dir, MEASUREMENT_AGE_MS * MS, &total, &usable);
    uint64_t low = disk_watch_low_mark(total);
    uint64_t mark = disk_watch_keeping_mark(total);
    uint64_t freed = reused_files_freed(s);
    usable += freed;
    bool none = disk_watch_space(s) == DISK_SPACE_NONE && !(measured && freed);
    if (s->kept.settling && !s->env.giving_way)
        s->kept.settling--;
    int64_t until_ms = s->kept.settling ? -1 : take_turn(s);
    // This close to a full disk there is no time to take turns.
    if (none || (measured && usable < low / 2))
        released = trash_give_way(&s->env, UINT64_MAX, INT64_MAX);
    else if (measured && usable < mark && (usable < low || usable + s->env.sched.disk->kept_bytes >= mark))
        released = trash_give_way(&s->env, mark - usable, until_ms);
    if (released) {
        s->kept.settling = SETTLING_TICKS;
        sl_log(
            SL_WARN, "shard",
            "space is short: the files of deleted topics go before their delay is over dir=%s partitions=%u",
            s->cfg.dir, released);
    }
    if (measured)
        plan_recount(s);
    report_bytes(s);
    return released || s->kept.recount;
}
