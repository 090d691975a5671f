// Compaction in the background. The cleaner lists the logs that are due each backoff_ms, and again at once when it has worked off
// the list. They take turns in the order in which they became due, so none starves; the coordinators' logs have a head start.
//
// A round runs in a lane. The first lane takes any log. The side lanes take only those whose round is far shorter than every one
// that is running, so a small table waits for no large one, and the large one keeps a share of the disk and the rate.
// A log whose keys do not fit a side lane's map is rewritten several times there. Such rounds together may take an eighth of the bytes
// of the first lane's log; after that it waits for the first lane, unless it is a coordinator's. If it grows meanwhile, that allowance is
// renewed.
// While a log with many keys waits for a large map (engine/log/clean/budget.h), the others are compacted; when the map is there, such a
// log goes first.
//
// In a cluster tombstones and transaction markers go only while all replicas are in sync. One that missed them would keep the
// deleted key, or the transaction open, for ever. Everything else is compacted regardless.
#include "engine/shard/shard_private.h"

#include <errno.h>
#include <string.h>

#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "engine/base/vec.h"
#include "engine/io/offload.h"
#include "engine/shard/health/recent_failures.h"

enum { SETTINGS_MS = 5000, TURN_POLL_MS = 10 };
enum { LANES = 1 + CLEANER_SIDES, SHORTER = 8 };
enum { CANCELLED_MAX = 3 }; // rounds without progress that make a failure
enum { HEAD_START_MS = 600000, OVERSIZED_MS = 600000, BEHIND_MS = 3600000 };

enum gauge { HELD, FAILED, BEHIND, DUE_BYTES, GAUGES };
static const enum metric_id GAUGE_METRICS[GAUGES] = {METRIC_TOMBSTONES_HELD, METRIC_COMPACTION_FAILED,
                                                     METRIC_COMPACTION_BEHIND, METRIC_COMPACTION_DUE_BYTES};

struct due {
    struct part_key key; // a reference would hold up that partition's deletion
    struct compactable what;
    int64_t rank; // the lowest goes first
    bool of_coordinator, taken;
};

struct lane {
    struct shard *s;
    struct compactor *compactor;
    struct part *part;    // NULL: it is free
    double cost;          // log_compaction_cost
    uint64_t split_bytes; // what its round takes of split_allowance, if the keys do not fit the map
};

struct cleaner {
    struct shard *s;
    struct lane lanes[LANES];
    struct cleaner_budget alone; // of its lanes, if the shard shares none with others
    struct offload_inbox inbox;
    struct timer tick;         // while the fiber does not run
    struct fiber_cond changed; // a round has ended, or the shard stops
    struct due *due;
    uint32_t due_n, due_cap;
    uint64_t split_allowance; // bytes
    uint64_t looked_at;       // when the list was made, ns
    bool outdated;            // a round has ended since
    uint64_t counted[GAUGES], reported[GAUGES];
};

static bool ends(const struct shard *s)
{
    return s->stopping || s->env.failed;
}

// ---- what is due ----------------------------------------------------------------------------------------------------------------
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

static bool may_compact(const struct part *p)
{
    // A log that is moving would be copied again.
    return log_get_config(p->log)->compacted && !p->closing && !p->uncleanable && !move_is_copying(p);
}

// The wait for a higher limit also ends by itself, because retention or a truncation may remove the record.
static bool is_paused(const struct part *p)
{
    const struct part_cleaning *x = &p->cleaning;
    bool oversized = x->oversized_limit && x->oversized_limit == log_get_config(p->log)->max_record_bytes;
    int64_t pause_ms = oversized ? OVERSIZED_MS : p->s->cfg.cleaner_backoff_ms;
    return x->tried_at && (int64_t)((reactor_now(p->s->r) - x->tried_at) / MS) < pause_ms;
}

// A long round is in order as long as it keeps up with the producers.
static bool is_behind(const struct part_cleaning *x, uint64_t now)
{
    return x->due_since && now - x->due_since > (uint64_t)BEHIND_MS * MS &&
           (!x->running || x->dirty_bytes > 2 * x->due_bytes);
}

// Fiber. Whether it needs a round. If that cannot be known now, the partition keeps its place.
static bool look(struct part *p, struct compactable *w)
{
    struct part_cleaning *x = &p->cleaning;
    if (p->damage || log_compactable(p->log, w))
        return false;
    x->dirty_bytes = w->dirty_bytes;
    if (!w->dirty_bytes || (!w->must && ratio_of(w) <= log_get_config(p->log)->min_cleanable_dirty_ratio)) {
        *x = (struct part_cleaning){.running = x->running};
    } else if (!x->due_since) {
        x->due_since = p->s->cleaner->looked_at;
        x->due_bytes = w->dirty_bytes;
    }
    return x->due_since != 0;
}

// A start and a failover load these logs whole, while their clients wait.
static bool is_of_coordinator(const struct log *l)
{
    return !strcmp(log_topic(l), "__consumer_offsets") || !strcmp(log_topic(l), "__transaction_state");
}

static int consider(struct sweep *sweep, struct part *p)
{
    struct cleaner *c = sweep->s->cleaner;
    struct part_cleaning *x = &p->cleaning;
    struct due due = {.key = p->key};
    if (log_get_config(p->log)->compacted)
        c->counted[FAILED] += p->uncleanable;
    else
        *x = (struct part_cleaning){.running = x->running};
    if (sweep->s->stopping || !may_compact(p))
        return 0;
    c->counted[HELD] += p->replica && holds_deletes(p);
    bool is_due = look(p, &due.what);
    c->counted[FAILED] += x->failed;
    c->counted[BEHIND] += is_behind(x, reactor_now(c->s->r));
    c->counted[DUE_BYTES] += x->due_since ? x->dirty_bytes : 0;
    if (!is_due || x->running || is_paused(p) || !VEC_ROOM(c->due, c->due_n, c->due_cap))
        return 0;
    due.of_coordinator = is_of_coordinator(p->log);
    due.rank = (int64_t)SL_MAX(x->due_since, x->tried_at) -
               (due.of_coordinator ? (int64_t)HEAD_START_MS * (int64_t)MS : 0);
    c->due[c->due_n++] = due;
    return 0;
}

// Among those that became due together the dirtiest goes first, as in Kafka.
static int by_rank(const void *left, const void *right)
{
    const struct due *a = left, *b = right;
    if (a->rank != b->rank)
        return a->rank < b->rank ? -1 : 1;
    if (ratio_of(&a->what) != ratio_of(&b->what))
        return ratio_of(&a->what) > ratio_of(&b->what) ? -1 : 1;
    return memcmp(&a->key, &b->key, sizeof(a->key));
}

// Fiber.
static void list_due(struct cleaner *c)
{
    c->due_n = 0;
    c->outdated = false;
    c->looked_at = reactor_now(c->s->r);
    memset(c->counted, 0, sizeof(c->counted));
    (void)shard_sweep(c->s, consider, NULL);
    c->looked_at = reactor_now(c->s->r);
    if (c->due_n)
        qsort(c->due, c->due_n, sizeof(*c->due), by_rank);
    for (enum gauge i = 0; i < GAUGES; i++)
        reactor_count(c->s->r, GAUGE_METRICS[i], c->counted[i] - c->reported[i]);
    memcpy(c->reported, c->counted, sizeof(c->reported));
}

// ---- a round --------------------------------------------------------------------------------------------------------------------
static void run_job(void *ctx, void (*work)(void *job), void *job)
{
    struct shard *s = ((struct lane *)ctx)->s;
    offload_run(s->cfg.cleaner_threads, &s->cleaner->inbox, work, job);
}

static void swapped(void *ctx)
{
    upkeep_trash_later(((struct lane *)ctx)->s);
}

static bool may_split(void *ctx)
{
    struct lane *lane = ctx;
    struct cleaner *c = lane->s->cleaner;
    if (lane->split_bytes > c->split_allowance)
        return false;
    c->split_allowance -= lane->split_bytes;
    return true;
}

// For `sluice doctor`.
static void note_cause(struct shard *s, const char *cause)
{
    recent_failures_add(s->disk.health, RECENT_COMPACTIONS, reactor_now(s->r), 1, cause);
}

static const char *cause_of(int rc)
{
    return rc == -E2BIG      ? "a record is larger than max.decompressed.message.bytes"
           : rc == -EBADMSG  ? "a batch is damaged"
           : rc == -EMSGSIZE ? "a batch decompresses to more than a quarter of the memory limit"
                             : upkeep_why(rc);
}

// Giving way is ordinary, unless nothing else ever happens.
static void count_cancelled(struct shard *s, struct part *p, const char *cause, bool advanced)
{
    struct part_cleaning *x = &p->cleaning;
    x->cancelled = advanced ? 0 : x->cancelled + 1;
    x->failed &= !advanced;
    if (!cause || x->cancelled < CANCELLED_MAX)
        return;
    x->failed = true;
    note_cause(s, cause);
    SL_LOG_EVERY(10000, SL_WARN, "shard",
                 "compaction does not finish, because its passes are cancelled partition=%s-%d passes=%u: %s",
                 log_topic(p->log), p->key.partition, x->cancelled, cause);
}

static void report_error(struct shard *s, struct part *p, int rc)
{
    const char *topic = log_topic(p->log);
    int32_t n = log_partition(p->log);
    note_cause(s, cause_of(rc));
    if (rc == -EIO && !s->env.failed) {
        background_fail(s, "compaction", rc);
    } else if (rc == -E2BIG) {
        sl_log(
            SL_ERROR, "shard",
            "compaction is paused by a record that is larger than max.decompressed.message.bytes: raise that "
            "limit partition=%s-%d limit=%u",
            topic, n, p->cleaning.oversized_limit);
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
    } else if (!s->env.failed) {
        SL_LOG_EVERY(10000, SL_WARN, "shard", "%s-%d could not be compacted: %s; it is tried again", topic, n,
                     upkeep_why(rc));
    }
}

static void round_fiber(void *arg)
{
    struct lane *lane = arg;
    struct shard *s = lane->s;
    struct part *p = lane->part;
    struct part_cleaning *x = &p->cleaning;
    uint32_t limit = log_get_config(p->log)->max_record_bytes;
    int64_t first_dirty = log_first_dirty(p->log);
    compactor_keep_deletes(lane->compactor, on_all_replicas(p));
    int rc = p->s == s && !ends(s) ? log_compact(p->log, lane->compactor) : 0;
    reactor_count(s->r, METRIC_COMPACTIONS, rc > 0);
    x->running = false;
    if (rc > 0) {
        *x = (struct part_cleaning){0};
    } else if (rc != -EINPROGRESS) {
        x->tried_at = reactor_now(s->r);
        x->oversized_limit = rc == -E2BIG ? limit : 0;
        if (rc == -ECANCELED) {
            count_cancelled(s, p, compactor_interruption(lane->compactor),
                            log_first_dirty(p->log) > first_dirty);
        } else {
            x->failed = rc != 0;
            if (rc)
                report_error(s, p, rc);
        }
    }
    lane->part = NULL;
    shard_part_unref(p);
    upkeep_trash_later(s);
    s->cleaner->outdated = true;
    fiber_cond_broadcast(&s->cleaner->changed);
    shard_fiber_ends(s);
}

// ---- choosing -------------------------------------------------------------------------------------------------------------------
// 0: none runs.
static double least_running_cost(const struct cleaner *c)
{
    double least = 0;
    for (const struct lane *lane = c->lanes; lane < c->lanes + LANES; lane++)
        if (lane->part && (least == 0 || lane->cost < least))
            least = lane->cost;
    return least;
}

static bool grows_while_waiting(const struct part_cleaning *x)
{
    return x->dirty_bytes > x->due_bytes + x->due_bytes / 4;
}

// `turn` is that of the first lane.
static void start_round(struct cleaner *c, struct lane *lane, enum cleaner_turn turn)
{
    double running = least_running_cost(c);
    for (struct due *d = c->due; d < c->due + c->due_n && !lane->part; d++) {
        double most = d->of_coordinator ? running : running / SHORTER;
        bool side = lane != c->lanes;
        uint64_t bytes = d->what.clean_bytes + d->what.dirty_bytes;
        if (d->taken || (side && (double)bytes > most))
            continue;
        struct part *p = shard_take_part(c->s, &d->key);
        if (!p)
            continue;
        lane->cost = log_compaction_cost(p->log, lane->compactor, &d->what);
        bool borrows = log_compaction_borrows(p->log, lane->compactor, &d->what);
        lane->split_bytes = d->of_coordinator ? 0 : bytes;
        if (side && lane->split_bytes > c->split_allowance && lane->cost > (double)bytes &&
            lane->cost <= most && grows_while_waiting(&p->cleaning))
            c->split_allowance = (uint64_t)most;
        if (lane->split_bytes > c->split_allowance) // only if one round may do
            most = (double)bytes;
        bool fits = side ? lane->cost <= most : turn != (borrows ? CLEANER_WAITS : CLEANER_READY);
        if (!fits || !may_compact(p) || p->damage || p->cleaning.running) {
            shard_part_unref(p);
            continue;
        }
        if (!side)
            c->split_allowance = bytes / SHORTER;
        d->taken = p->cleaning.running = true;
        lane->part = p;
        shard_spawn(c->s, round_fiber, lane);
    }
}

// They may change at any time (log.cleaner.*), and a throttled round that takes hours must see a raised rate.
static void read_settings(struct cleaner *c)
{
    struct shard *s = c->s;
    if (!s->cfg.cleaner_now)
        return;
    s->cfg.cleaner_now(s->ready_arg, s->r, &s->cfg);
    for (struct lane *lane = c->lanes; lane < c->lanes + LANES; lane++)
        compactor_set(lane->compactor, &s->cfg.compactor);
}

static bool look_is_due(const struct cleaner *c)
{
    return (int64_t)((reactor_now(c->s->r) - c->looked_at) / MS) >= c->s->cfg.cleaner_backoff_ms;
}

static uint64_t next_wake(const struct cleaner *c)
{
    uint64_t now = reactor_now(c->s->r);
    int64_t left_ms = c->s->cfg.cleaner_backoff_ms - (int64_t)((now - c->looked_at) / MS);
    return now + (uint64_t)SL_MIN(SL_MAX(left_ms, (int64_t)1), (int64_t)SETTINGS_MS) * MS;
}

// It runs for as long as any round does, or waits for its map.
static void cleaner_fiber(void *arg)
{
    struct cleaner *c = arg;
    struct shard *s = c->s;
    struct lane *first = c->lanes;
    list_due(c);
    while (!ends(s)) {
        read_settings(c);
        enum cleaner_turn turn = first->part ? CLEANER_IDLE : compactor_turn(first->compactor);
        for (struct lane *lane = c->lanes; lane < c->lanes + LANES; lane++)
            if (!lane->part)
                start_round(c, lane, turn);
        if (look_is_due(c) || (c->outdated && !first->part))
            list_due(c);
        else if (!first->part && (turn == CLEANER_READY || turn == CLEANER_STALLED))
            compactor_leave_queue(first->compactor); // no log needs the map any more
        else if (turn == CLEANER_WAITS)              // other threads end this wait
            (void)fiber_cond_wait(&c->changed, reactor_now(s->r) + TURN_POLL_MS * MS);
        else if (least_running_cost(c) > 0)
            (void)fiber_cond_wait(&c->changed, next_wake(c));
        else
            break;
    }
    FIBER_AWAIT(&c->changed, UINT64_MAX, !first->part);
    compactor_leave_queue(first->compactor);
    if (!ends(s))
        timer_set(s->r, &c->tick, next_wake(c));
    shard_fiber_ends(s);
}

static bool has_work(const struct cleaner *c)
{
    struct part *p, *tmp;
    for (enum gauge i = 0; i < GAUGES; i++)
        if (c->reported[i])
            return true;
    HASH_ITER(hh, c->s->parts, p, tmp)
    {
        if (log_get_config(p->log)->compacted)
            return true;
    }
    return false;
}

static void cleaner_tick(struct timer *t)
{
    struct cleaner *c = SL_CONTAINER_OF(t, struct cleaner, tick);
    if (ends(c->s))
        return;
    read_settings(c);
    if (look_is_due(c)) {
        c->looked_at = reactor_now(c->s->r);
        if (has_work(c)) {
            shard_spawn(c->s, cleaner_fiber, c);
            return;
        }
    }
    timer_set(c->s->r, &c->tick, next_wake(c));
}

// ---- start and stop -------------------------------------------------------------------------------------------------------------
void cleaner_init(struct shard *s)
{
    struct cleaner *c = must_calloc(1, sizeof(*c));
    s->cleaner = c;
    c->s = s;
    timer_init(&c->tick, cleaner_tick);
    fiber_cond_init(&c->changed);
    offload_inbox_init(&c->inbox, reactor_io(s->r));
    cleaner_budget_init(&c->alone, 1);
    if (!s->cfg.compactor.budget)
        s->cfg.compactor.budget = &c->alone;
    for (struct lane *lane = c->lanes; lane < c->lanes + LANES; lane++) {
        const struct compactor_owner owner = {.ctx = lane,
                                              .run = run_job,
                                              .swapped = swapped,
                                              .may_split = may_split,
                                              .side = lane != c->lanes};
        *lane = (struct lane){.s = s, .compactor = compactor_create(s->r, &s->cfg.compactor)};
        if (!lane->compactor)
            sl_panic("shard %u: out of memory for compaction", s->cfg.shard);
        compactor_set_owner(lane->compactor, &owner);
    }
}

void cleaner_start(struct shard *s)
{
    s->cleaner->looked_at = reactor_now(s->r);
    if (s->cfg.cleaner_backoff_ms > 0 && !ends(s))
        timer_set(s->r, &s->cleaner->tick, next_wake(s->cleaner));
}

bool cleaner_flush(struct shard *s)
{
    return offload_drain(&s->cleaner->inbox);
}

void cleaner_stop(struct shard *s)
{
    timer_cancel(s->r, &s->cleaner->tick);
    fiber_cond_broadcast(&s->cleaner->changed);
}

void cleaner_destroy(struct shard *s)
{
    struct cleaner *c = s->cleaner;
    if (!c)
        return;
    for (struct lane *lane = c->lanes; lane < c->lanes + LANES; lane++)
        compactor_destroy(lane->compactor);
    fiber_cond_destroy(&c->changed);
    free(c->due);
    free(c);
}
