// Compaction in the background: one log of the shard at a time, the one that is dirty for the largest part first, as upstream's
// cleaner chooses. It looks each backoff_ms, and goes on without a pause while there is something to do. While a log with many keys
// waits for a large map (engine/log/clean/budget.h), the others are compacted; when the map is there, such a log goes first.
//
// In a cluster tombstones and transaction markers go only while all replicas are in sync. One that missed them would keep the
// deleted key, or the transaction open, for ever. Everything else is compacted regardless.
#include "engine/shard/shard_private.h"

#include <errno.h>
#include <string.h>

#include "engine/base/time_units.h"

enum { SETTINGS_MS = 5000, TURN_POLL_MS = 10 };

struct choice {
    struct part_key key; // a reference would hold up that partition's deletion
    double ratio;        // 0: there is none yet
    uint32_t held;       // partitions that keep tombstones past their time
    const struct compactor *compactor;
    enum cleaner_turn turn;
};

static double ratio_of(const struct compactable *w)
{
    uint64_t all = w->clean_bytes + w->dirty_bytes;
    return all ? (double)w->dirty_bytes / (double)all : 0;
}

// The id of a broker whose replica may lack committed records; -1: there is none.
static int32_t out_of_sync(const struct part *p)
{
    struct replica_owner *o = p->replica ? part_owner(p) : NULL;
    return o && o->out_of_sync && !SL_CANARY(TOMBSTONE_NOT_HELD) ? o->out_of_sync(o, p) : -1;
}

// All replicas have the records below this offset.
static int64_t on_all_replicas(const struct part *p)
{
    struct log_ends e;
    if (!p->replica)
        return INT64_MAX;
    log_get_ends(p->log, &e);
    return part_owner(p) && out_of_sync(p) < 0 ? e.high_watermark : 0;
}

// Whether a replica has been out of sync for longer than tombstones are meant to stay.
static bool holds_deletes(struct part *p)
{
    int32_t broker = out_of_sync(p);
    uint64_t now = reactor_now(p->s->r), *since = &p->replica->incomplete_since;
    if (broker < 0 || !*since) {
        *since = broker < 0 ? 0 : now;
        return false;
    }
    if ((int64_t)((now - *since) / MS) <= log_get_config(p->log)->delete_retention_ms)
        return false;
    SL_LOG_EVERY(600000, SL_WARN, "shard",
                 "compaction keeps tombstones and transaction markers past delete.retention.ms, because a "
                 "replica is out of "
                 "sync partition=%s-%d broker=%d: start that broker or reassign its replicas",
                 log_topic(p->log), p->key.partition, broker);
    return true;
}

static void report_held(struct shard *s, uint32_t held)
{
    reactor_count(s->r, METRIC_TOMBSTONES_HELD, (uint64_t)held - s->deletes_held);
    s->deletes_held = held;
}

// The wait also ends by itself, because retention or a truncation may remove the record.
static void pause_for_oversized(struct shard *s, struct part *p, uint32_t limit)
{
    enum { RETRY_MS = 600000 };
    p->oversized_limit = limit;
    p->oversized_until = reactor_now(s->r) + (uint64_t)RETRY_MS * MS;
    sl_log(SL_ERROR, "shard",
           "compaction is paused by a record that is larger than max.decompressed.message.bytes: raise that "
           "limit partition=%s-%d limit=%u",
           log_topic(p->log), log_partition(p->log), limit);
}

static bool is_paused(const struct part *p)
{
    return p->oversized_limit == log_get_config(p->log)->max_record_bytes &&
           reactor_now(p->s->r) < p->oversized_until;
}

// Fiber. Keeps the dirtier one of the partition and the choice so far.
static void consider(struct part *p, struct choice *c)
{
    const struct log_config *cfg = log_get_config(p->log);
    struct compactable w;
    if (!cfg->compacted || p->closing || p->uncleanable || move_is_copying(p)) // it would be copied again
        return;
    c->held += p->replica && holds_deletes(p);
    if (p->damage || is_paused(p))
        return;
    int rc = log_compactable(p->log, &w);
    if (rc || !w.dirty_bytes)
        return;
    if (c->turn == (log_compaction_borrows(p->log, c->compactor, &w) ? CLEANER_WAITS : CLEANER_READY))
        return;
    double ratio = ratio_of(&w);
    if (!w.must && ratio <= cfg->min_cleanable_dirty_ratio)
        return;
    if (ratio <= c->ratio)
        return;
    c->key = p->key;
    c->ratio = ratio;
}

static int consider_one(struct sweep *w, struct part *p)
{
    if (!w->s->stopping)
        consider(p, w->s->cleaner_choice);
    return 0;
}

static struct part *choose(struct shard *s, enum cleaner_turn turn)
{
    struct choice c = {.compactor = s->compactor, .turn = turn};
    s->cleaner_choice = &c;
    (void)shard_sweep(s, consider_one, NULL);
    s->cleaner_choice = NULL;
    report_held(s, c.held);
    return c.ratio > 0 ? shard_take_part(s, &c.key) : NULL;
}

static void compacted(struct shard *s, struct part *p, int rc)
{
    const char *topic = log_topic(p->log);
    int32_t n = log_partition(p->log);
    if (rc == -EIO && !s->env.failed) {
        background_fail(s, "compaction", rc);
    } else if (rc == -EBADMSG && p->damage) {
        sl_log(SL_WARN, "shard", "compaction waits for the repair of a damaged segment partition=%s-%d",
               topic, n);
    } else if (rc == -EBADMSG) {
        p->uncleanable = true;
        sl_log(SL_ERROR, "shard", "%s-%d holds a batch that cannot be read: it is not compacted any more",
               topic, n);
    } else if (rc == -EMSGSIZE) {
        p->uncleanable = true;
        sl_log(SL_ERROR, "shard",
               "%s-%d: a batch decompresses to more than a quarter of the memory limit: it is not compacted "
               "until the broker starts with more memory",
               topic, n);
    } else if (rc < 0 && rc != -ECANCELED && rc != -EINPROGRESS && !s->env.failed) {
        SL_LOG_EVERY(10000, SL_WARN, "shard", "%s-%d could not be compacted: %s; it is tried again", topic, n,
                     upkeep_why(rc));
    }
}

// Its settings may change while it waits (log.cleaner.*), so it wakes up for them now and then.
static void cleaner_wait(struct shard *s)
{
    if (s->cfg.cleaner_backoff_ms <= 0 || !s->compactor || s->stopping || s->env.failed)
        return;
    uint64_t due = s->cleaner_looked + (uint64_t)s->cfg.cleaner_backoff_ms * MS;
    if (s->cfg.cleaner_now)
        due = SL_MIN(due, reactor_now(s->r) + SETTINGS_MS * MS);
    timer_set(s->r, &s->cleaner, due);
}

static void cleaner_settings(struct shard *s)
{
    if (!s->cfg.cleaner_now || !s->compactor)
        return;
    s->cfg.cleaner_now(s->ready_arg, s->r, &s->cfg);
    compactor_set(s->compactor, &s->cfg.compactor);
}

static void cleaner_again(struct shard *s)
{
    s->cleaner_looked = reactor_now(s->r);
    cleaner_wait(s);
}

// Fiber. Returns whether to go on with the next log.
static bool compact_part(struct shard *s, struct part *p)
{
    cleaner_settings(s);
    compactor_keep_deletes(s->compactor, on_all_replicas(p));
    uint32_t limit = log_get_config(p->log)->max_record_bytes;
    int rc = p->s == s ? log_compact(p->log, s->compactor) : 0;
    reactor_count(s->r, METRIC_COMPACTIONS, rc > 0);
    if (rc == -E2BIG)
        pause_for_oversized(s, p, limit);
    else
        compacted(s, p, rc);
    bool more = rc > 0 || rc == -E2BIG || rc == -EINPROGRESS || (rc < 0 && p->uncleanable);
    shard_part_unref(p);
    upkeep_trash_later(s);
    return more;
}

// Fiber. Other threads end this wait, so it polls; but only until it is time to look for other logs.
static void await_turn(struct shard *s)
{
    uint64_t since = reactor_now(s->r);
    do
        fiber_sleep(TURN_POLL_MS * MS);
    while (compactor_turn(s->compactor) == CLEANER_WAITS && !s->stopping && !s->env.failed &&
           (int64_t)((reactor_now(s->r) - since) / MS) < s->cfg.cleaner_backoff_ms);
}

static void cleaner_fiber(void *arg)
{
    struct shard *s = arg;
    for (bool more = true; more && !s->stopping && !s->env.failed;) {
        enum cleaner_turn turn = compactor_turn(s->compactor);
        struct part *p = choose(s, turn);
        more = p && compact_part(s, p);
        if (!more && turn == CLEANER_WAITS) { // also after another log's error, which must not cost the place
            await_turn(s);
            more = true;
        }
    }
    compactor_leave_queue(s->compactor);
    shard_fiber_ends(s);
    s->cleaning = false;
    cleaner_again(s);
}

static bool any_compacted(struct shard *s)
{
    struct part *p, *tmp;
    HASH_ITER(hh, s->parts, p, tmp)
    {
        if (log_get_config(p->log)->compacted)
            return true;
    }
    return false;
}

static void cleaner_tick(struct timer *t)
{
    struct shard *s = SL_CONTAINER_OF(t, struct shard, cleaner);
    if (s->stopping || s->env.failed)
        return;
    cleaner_settings(s);
    if (!s->cleaning && reactor_now(s->r) < s->cleaner_looked + (uint64_t)s->cfg.cleaner_backoff_ms * MS) {
        cleaner_wait(s);
        return;
    }
    if (!s->cleaning && !any_compacted(s) && !s->deletes_held) {
        cleaner_again(s);
        return;
    }
    if (s->cfg.cleaner_now) // a throttled pass may take hours, and must see a raised rate
        timer_set(s->r, &s->cleaner, reactor_now(s->r) + SETTINGS_MS * MS);
    if (!s->cleaning) {
        s->cleaning = true;
        shard_spawn(s, cleaner_fiber, s);
    }
}

void cleaner_init(struct shard *s)
{
    timer_init(&s->cleaner, cleaner_tick);
    s->compactor = compactor_create(s->r, &s->cfg.compactor);
}

void cleaner_start(struct shard *s)
{
    cleaner_again(s);
}

void cleaner_stop(struct shard *s)
{
    timer_cancel(s->r, &s->cleaner);
}
