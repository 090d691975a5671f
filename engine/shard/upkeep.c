// The life of the partitions' logs: retention, forgetting of old producers, deletion of records on request, and the files that
// these leave behind.
//
// Retention looks at every log each retention_check_ms. A sweep that waits for one log does not delay the next, which passes that
// log by. Files of removed segments are unlinked when their delay is over, by
// one fiber, so that a file system that is slow at it holds up nothing else. On a full disk neither waits.
#include "engine/shard/background/scrub.h"
#include "engine/io/expiry_clock.h"
#include "engine/shard/space/disk_space.h"
#include "engine/shard/produce/producer_limit.h"
#include "engine/shard/shard_private.h"

#include "engine/base/time_units.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static const uint64_t TRIM_WAIT_MS = 5000; // for the fence; clients ask again
static const uint64_t TRIM_LOOK_MS = 10;   // for the followers
static const uint64_t SPACE_LOOK_MS = 500;
enum { SWEEPS_MAX = 16 }; // of retention, at a time

// Why something is tried again later.
const char *upkeep_why(int rc)
{
    return rc == -ETIMEDOUT ? "the journal has no room to say so" : strerror(-rc);
}

// ---- retention ------------------------------------------------------------------------------------------------------------
static void retain(struct part *p)
{
    struct shard *s = p->s;
    struct log_ends was, is;
    log_get_ends(p->log, &was);
    int rc = p->replica && !replica_leads(p) ? log_retain_following(p->log) : log_retain(p->log);
    log_get_ends(p->log, &is);
    if (is.log_start != was.log_start)
        watch_fire_part(p); // who waits at an offset that is gone
    if (rc > 0) {
        upkeep_trash_later(s);
    } else if (rc == -EIO && !s->env.failed) {
        background_fail(s, "removing segments", rc);
    } else if (rc < 0 && rc != -ECANCELED && !s->env.failed) {
        SL_LOG_EVERY(10000, SL_WARN, "shard", "%s-%d: segments that expired could not be removed: %s",
                     log_topic(p->log), log_partition(p->log), upkeep_why(rc));
    }
}

static int retain_one(struct sweep *w, struct part *p)
{
    if (w->s->stopping || p->retaining)
        return 0;
    p->retaining = true;
    retain(p);
    p->retaining = false;
    return 0;
}

static void retention_again(struct shard *s)
{
    if (s->cfg.retention_check_ms > 0 && !s->stopping)
        timer_set(s->r, &s->retention, reactor_now(s->r) + (uint64_t)s->cfg.retention_check_ms * MS);
}

static void retention_fiber(void *arg)
{
    struct shard *s = arg;
    s->env.short_of_space = s->follower_is_full || disk_watch_was_short(s);
    s->follower_is_full = false;
    (void)shard_sweep(s, retain_one, NULL);
    if (!--s->retaining)
        retention_again(s);
    shard_fiber_ends(s);
}

static void retention_tick(struct timer *t)
{
    struct shard *s = SL_CONTAINER_OF(t, struct shard, retention);
    if (s->stopping || s->env.failed)
        return;
    retention_again(s);
    if (s->retaining == SWEEPS_MAX)
        return;
    s->retaining++;
    shard_spawn(s, retention_fiber, s);
}

// ---- producers that are gone ------------------------------------------------------------------------------------------------
static int expire_one(struct sweep *w, struct part *p)
{
    log_expire_producers(p->log, expiry_now_ms(w->s->r));
    return 0;
}

static void expiry_again(struct shard *s)
{
    if (s->cfg.producer_check_ms > 0 && !s->stopping)
        timer_set(s->r, &s->expiry, reactor_now(s->r) + (uint64_t)s->cfg.producer_check_ms * MS);
}

static void expiry_fiber(void *arg)
{
    struct shard *s = arg;
    (void)shard_sweep(s, expire_one, NULL);
    expiry_again(s);
    shard_fiber_ends(s);
}

static void expiry_tick(struct timer *t)
{
    struct shard *s = SL_CONTAINER_OF(t, struct shard, expiry);
    if (!s->stopping && !s->env.failed)
        shard_spawn(s, expiry_fiber, s);
}

// ---- files of removed segments ----------------------------------------------------------------------------------------------
static bool has_trash(const struct shard *s)
{
    return !list_empty(&s->env.trash) || s->env.kept_n || reused_files_exist(s);
}

void upkeep_trash_later(struct shard *s)
{
    uint64_t due = s->emptying || s->stopping ? UINT64_MAX
                   : s->kept.recount          ? reactor_now(s->r)
                                              : trash_due(&s->env);
    if (due != UINT64_MAX)
        timer_set(s->r, &s->trash, due);
    kept_files_publish(s);
    if (has_trash(s))
        upkeep_watch_space(s);
}

static void trash_fiber(void *arg)
{
    struct shard *s = arg;
    int rc = trash_empty(&s->env, false);
    if (rc == -EIO)
        background_fail(s, "removing files", rc);
    else if (rc && !s->env.failed)
        sl_log(SL_WARN, "shard", "shard=%u files of removed segments could not be removed: %s", s->cfg.shard,
               strerror(-rc));
    if (!s->env.failed)
        store_refill_ballast(s->store);
    if (s->kept.recount)
        trash_recount(&s->env);
    s->emptying = s->kept.recount = false;
    upkeep_trash_later(s);
    shard_fiber_ends(s);
}

static void trash_tick(struct timer *t)
{
    struct shard *s = SL_CONTAINER_OF(t, struct shard, trash);
    if (s->stopping || s->env.failed)
        return;
    s->emptying = true;
    shard_spawn(s, trash_fiber, s);
}

// ---- space that is short ----------------------------------------------------------------------------------------------------
void upkeep_watch_space(struct shard *s)
{
    if (s->space.armed || !s->journal || s->stopping || s->env.failed)
        return;
    (void)disk_watch_space(s); // starts the measurement that the tick reads
    timer_set(s->r, &s->space, reactor_now(s->r) + SPACE_LOOK_MS * MS);
}

// A follower drops records by age only behind its leader, so the leader of one on a full disk hurries too.
static void space_tick(struct timer *t)
{
    struct shard *s = SL_CONTAINER_OF(t, struct shard, space);
    if (s->stopping || s->env.failed || SL_CANARY(FULL_DISK_AWAITS_CHECK))
        return;
    enum disk_space space = disk_watch_space(s);
    reused_files_tick(s);
    if (space != DISK_SPACE_AMPLE)
        trash_begin(&s->env);
    if (kept_files_tick(s) || space != DISK_SPACE_AMPLE)
        upkeep_trash_later(s);
    if ((space == DISK_SPACE_NONE || s->follower_is_full) && s->cfg.retention_check_ms > 0)
        retention_tick(&s->retention);
    if (space == DISK_SPACE_NONE || has_trash(s) || s->kept.settling)
        upkeep_watch_space(s);
}

// ---- DeleteRecords ----------------------------------------------------------------------------------------------------------
static const uint64_t TIERED = UINT64_MAX; // for a sequence: no fence was asked for

enum { TRIMMERS_MAX = 128 }; // fibers of a shard: each takes two of the process's memory mappings

struct trim_run {
    struct list_node node; // on shard->trims
    uint64_t deadline;     // for the followers, monotonic ns
    struct shard_trim *t;
};

static int16_t trim_error(const struct shard *s, int rc)
{
    if (rc >= 0)
        return KERR_NONE;
    if (rc == -ERANGE)
        return KERR_OFFSET_OUT_OF_RANGE;
    if (rc == -ETIMEDOUT)
        return KERR_REQUEST_TIMED_OUT;
    return rc == -ECANCELED ? (s->stopping ? KERR_NOT_LEADER_OR_FOLLOWER : KERR_UNKNOWN_TOPIC_OR_PARTITION)
                            : KERR_KAFKA_STORAGE_ERROR;
}

// The fence of one partition. Upstream's order of checks.
static void trim_begin(struct shard *s, struct shard_trim_part *tp)
{
    struct part *p = shard_find(s, &tp->topic_id, tp->partition);
    tp->part = NULL;
    tp->low_watermark = -1;
    tp->error = shard_check_role(s, p, -1, false);
    if (tp->error)
        return;
    const struct log_config *c = log_get_config(p->log);
    tp->error = KERR_POLICY_VIOLATION; // a log that is only compacted keeps what it has
    if (c->compacted && !c->deletes)
        return;
    struct log_ends e;
    log_get_ends(p->log, &e);
    if (tp->offset == -1)
        tp->offset = e.high_watermark;
    tp->sequence = TIERED;
    if (tier_is_on(p->log))
        tp->error = tp->offset < 0 || tp->offset > e.high_watermark ? KERR_OFFSET_OUT_OF_RANGE : KERR_NONE;
    else
        tp->error = trim_error(s, log_fence_start(p->log, tp->offset, &tp->sequence));
    if (tp->error)
        return;
    tp->part = p;
    p->refs++;
    p->readers++;
}

static void trim_end(struct shard *s, struct shard_trim_part *tp, bool remove, uint64_t until)
{
    struct log_ends e;
    if (!tp->part)
        return;
    struct log *l = tp->part->log;
    tp->error = trim_error(s, tp->sequence == TIERED ? tier_move_start(l, tp->offset, until)
                                                     : log_start_fenced(l, tp->offset, tp->sequence, until));
    if (!tp->error) {
        log_get_ends(tp->part->log, &e);
        tp->low_watermark = e.log_start;
        watch_fire_part(tp->part);
        if (remove)
            retain(tp->part);
        upkeep_watch_space(tp->part->s);
    }
    part_read_ends(tp->part);
}

// Until every replica that is alive starts there too.
static void trim_replicate(struct shard *s, struct shard_trim_part *tp, uint64_t until)
{
    while (!tp->error) {
        struct part *p = shard_find(s, &tp->topic_id, tp->partition);
        tp->error = shard_check_role(s, p, -1, false);
        tp->low_watermark = tp->error ? -1 : leader_low_watermark(p);
        if (tp->error || tp->low_watermark >= tp->offset)
            return;
        if (reactor_now(s->r) >= until || reactor_group_stopping(reactor_get_group(s->r)))
            tp->error = KERR_REQUEST_TIMED_OUT;
        else
            fiber_sleep(TRIM_LOOK_MS * MS);
    }
}

static const struct part *first_frozen(struct shard *s, const struct shard_trim *t)
{
    for (uint32_t i = 0; i < t->n; i++) {
        const struct part *p = shard_find(s, &t->parts[i].topic_id, t->parts[i].partition);
        if (p && part_is_frozen(p))
            return p;
    }
    return NULL;
}

// All fences first, so that one group carries them.
static void trim_all(struct shard *s, struct trim_run *run)
{
    const struct part *frozen;
    FIBER_AWAIT(part_changed(frozen), UINT64_MAX, !(frozen = first_frozen(s, run->t)));
    uint64_t until = reactor_now(s->r) + TRIM_WAIT_MS * MS;
    for (uint32_t i = 0; i < run->t->n; i++)
        trim_begin(s, &run->t->parts[i]);
    for (uint32_t i = 0; i < run->t->n; i++)
        trim_end(s, &run->t->parts[i], run->t->remove, until);
    for (uint32_t i = 0; i < run->t->n && s->cfg.clustered; i++)
        trim_replicate(s, &run->t->parts[i], run->deadline);
    shard_reply(s, run->t->from, SHARD_DELETE_RECORDS, run->t);
    free(run);
}

static void trim_fiber(void *arg)
{
    struct shard *s = arg;
    for (struct list_node *n; (n = list_pop_front(&s->trims));)
        trim_all(s, list_entry(n, struct trim_run, node));
    s->trimmers--;
    shard_fiber_ends(s);
}

void upkeep_delete_records(struct shard *s, struct asker from, struct shard_trim *t)
{
    struct trim_run *run = malloc(sizeof(*run));
    if (!run)
        sl_panic("shard %u: out of memory for a request", s->cfg.shard);
    t->from = from;
    *run = (struct trim_run){.t = t, .deadline = reactor_now(s->r) + (uint64_t)SL_MAX(t->timeout_ms, 0) * MS};
    list_push_back(&s->trims, &run->node);
    if (s->trimmers < TRIMMERS_MAX) {
        s->trimmers++;
        shard_spawn(s, trim_fiber, s);
    }
}

// ---- start and stop -----------------------------------------------------------------------------------------------------------
void upkeep_init(struct shard *s)
{
    timer_init(&s->retention, retention_tick);
    timer_init(&s->expiry, expiry_tick);
    timer_init(&s->trash, trash_tick);
    producer_limit_init(s);
    timer_init(&s->space, space_tick);
    cleaner_init(s);
    damage_init(s);
}

void upkeep_start_timers(struct shard *s)
{
    retention_again(s);
    expiry_again(s);
    producer_limit_start(s);
    cleaner_start(s);
    damage_start(s);
    scrub_start(s);
    if (s->env.tier && !s->stopping)
        tier_env_start(&s->env);
}

void upkeep_stop(struct shard *s)
{
    s->env.stopping = true;
    timer_cancel(s->r, &s->retention);
    timer_cancel(s->r, &s->expiry);
    timer_cancel(s->r, &s->trash);
    producer_limit_stop(s);
    timer_cancel(s->r, &s->space);
    cleaner_stop(s);
    damage_stop(s);
    scrub_stop(s);
    if (s->env.tier)
        tier_env_stop(&s->env);
}
