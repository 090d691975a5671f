// Starts and stops the replication service, which has one *replicator* on each reactor with shards, and does its periodic work (repl.h).
//
//   - In each turn of the reactor, on_flush looks for a new metadata image or a change of the broker's health. It then has roles.c make
//     each partition a leader, a follower or idle.
//   - Timers check followers' lag, journal the high watermarks, and publish which brokers are slow.
//   - The shard's callbacks lead to fetcher.c, alter.c (ISR changes) and hand_overs.c (planned changes of leader).
//
// At a shutdown the leaders first hand their partitions over. When the network stops, replicated partitions become idle, and the service
// ends with its last fiber. While the broker is *suspended*, which means that it acts as a fenced one because its roles may be out of date,
// waiting requests are failed. Lack of memory after startup ends the process.
#include "engine/repl/repl_private.h"

#include <stdlib.h>

enum { LOOK_MIN_MS = 10, WATERMARKS_AGAIN_MS = 50 };
static const int64_t LONGEST_MS = INT32_MAX;

// Returns a configured time in ns, but at least LOOK_MIN_MS and at most LONGEST_MS.
static uint64_t interval(const struct replicator *x, enum cfg_key key)
{
    int64_t ms = SL_MIN(cfg_int(x->cfg, key), LONGEST_MS);
    return (uint64_t)SL_MAX(ms, (int64_t)LOOK_MIN_MS) * REPL_MS;
}

void repl_spawn(struct replicator *x, fiber_fn fn, void *arg)
{
    if (!fiber_spawn(x->r, fn, arg, 0))
        sl_panic("repl: out of memory for a fiber");
    x->fibers++;
}

void repl_fiber_ends(struct replicator *x)
{
    SL_ASSERT(x->fibers > 0);
    if (--x->fibers == 0 && x->stopping)
        reactor_service_stopped(x->r, &x->svc);
}

// ---- by the clock -----------------------------------------------------------------------------------------------------------
// The periodic check of one partition. A leader proposes to drop lagging followers, and a stale follower sends its consumers to the leader.
// A replica with corrupt records asks to leave the ISR, or as a leader begins a repair that is due.
static void check_lag(void *arg, struct part *p)
{
    leader_check_lag(p);
    fetcher_check_readers(p);
    const struct followed *t = *replica_user(p);
    if (!t || t->in_sync)
        damage_resign(p);
    repair_if_leading(arg, p);
}

static void lag_due(struct timer *t)
{
    struct replicator *x = SL_CONTAINER_OF(t, struct replicator, lag);
    replica_each(x->shard, check_lag, x);
    roles_log_rest(x);
    timer_set(x->r, t, reactor_now(x->r) + x->owner.lag_ns / 4);
}

static const uint64_t SLOW_REPORT_NS = 500ull * 1000 * 1000;

static void slow_report_soon(struct replicator *x)
{
    if (!x->slow_report.armed)
        timer_set(x->r, &x->slow_report, reactor_now(x->r) + SLOW_REPORT_NS);
}

static void slow_report_due(struct timer *t)
{
    struct replicator *x = SL_CONTAINER_OF(t, struct replicator, slow_report);
    if (slow_brokers_publish(x->shard))
        slow_report_soon(x);
}

static void note_watermark(void *arg, struct part *p)
{
    *(bool *)arg &= log_note_high_watermark(replica_log(p));
}

// Journals the high watermarks that have moved. If the journal has no room for some, it tries again soon.
static void watermarks_due(struct timer *t)
{
    struct replicator *x = SL_CONTAINER_OF(t, struct replicator, watermarks);
    bool all = true;
    replica_each(x->shard, note_watermark, &all);
    uint64_t pause =
        all ? interval(x, CFG_REPLICA_HIGH_WATERMARK_CHECKPOINT_INTERVAL_MS) : WATERMARKS_AGAIN_MS * REPL_MS;
    timer_set(x->r, t, reactor_now(x->r) + pause);
}

// ---- what the shard says ------------------------------------------------------------------------------------------------------
static void on_wants_role(struct replica_owner *o, struct part *p)
{
    roles_assign(SL_CONTAINER_OF(o, struct replicator, owner), p);
}

static void on_closing(struct replica_owner *o, struct part *p)
{
    repair_cancel(SL_CONTAINER_OF(o, struct replicator, owner), p);
    fetcher_remove(p);
}

static void on_idle(struct replica_owner *o, struct part *p)
{
    fetcher_idle(p);
}

// Returns the id of a replica that is out of the ISR, or -1 if all are in sync. While the image may be out of date (the broker is not
// registered yet, or is suspended), it returns this broker's id.
static int32_t on_out_of_sync(struct replica_owner *o, const struct part *p)
{
    const struct replicator *x = SL_CONTAINER_OF(o, struct replicator, owner);
    const struct meta_image *img = meta_image_get(x->r);
    const struct log *l = replica_log(p);
    const struct meta_topic *t =
        img && img->broker_epoch >= 0 ? meta_find_topic_id(img, log_topic_id(l)) : NULL;
    if (!t || o->suspended || (uint32_t)log_partition(l) >= t->partitions_n)
        return img ? img->node_id : 0;
    const struct meta_partition *mp = &t->partitions[log_partition(l)];
    for (uint32_t i = 0; i < mp->replicas_n; i++)
        if (!meta_ids_have(mp->isr, mp->isr_n, mp->replicas[i]))
            return mp->replicas[i];
    return -1;
}

static void on_proposes(struct replica_owner *o)
{
    struct replicator *x = SL_CONTAINER_OF(o, struct replicator, owner);
    if (!x->leaving)
        timer_set(x->r, &x->alter, reactor_now(x->r));
}

// A replica's request to leave the ISR, while a fiber passes it to the node.
struct resignation {
    struct replicator *x;
    struct node_resignation what;
};

static void resign_fiber(void *arg)
{
    struct resignation *r = arg;
    node_resign_wait(r->x->r, &r->what);
    repl_fiber_ends(r->x);
    free(r);
}

static void on_resigns(struct replica_owner *o, struct part *p, const char *why)
{
    struct replicator *x = SL_CONTAINER_OF(o, struct replicator, owner);
    const struct log *l = replica_log(p);
    if (x->leaving)
        return;
    struct resignation *r = malloc(sizeof(*r));
    if (!r)
        sl_panic("repl: out of memory for a resignation");
    *r = (struct resignation){x, {{*log_topic_id(l), log_partition(l)}, why}};
    repl_spawn(x, resign_fiber, r);
}

// ---- the service ------------------------------------------------------------------------------------------------------------
// Stops the timers, and makes replicated partitions idle, which fails their waiting appends. Connections and coordinators stop only when
// their appends have a response, and no follower will fetch those records any more.
static void leave(struct replicator *x)
{
    x->leaving = true;
    timer_cancel(x->r, &x->lag);
    timer_cancel(x->r, &x->slow_report);
    timer_cancel(x->r, &x->watermarks);
    timer_cancel(x->r, &x->hand_overs.timer);
    timer_cancel(x->r, &x->alter);
    timer_cancel(x->r, &x->starts);
    roles_assign_all(x);
}

static void suspend(void *arg, struct part *p)
{
    replica_suspend(p);
}

// Applies a change of the broker's health: a suspension, or a full directory. Returns whether there was a change.
static bool follow_health(struct replicator *x)
{
    uint32_t version = x->all->health->version;
    if (version == x->health_version)
        return false;
    x->health_version = version;
    x->owner.suspended = health_suspended(x->all->health);
    if (x->owner.suspended)
        replica_each(x->shard, suspend, NULL);
    log_starts_watch(x);
    return true;
}

static bool on_flush(struct service *svc)
{
    struct replicator *x = SL_CONTAINER_OF(svc, struct replicator, svc);
    if (x->leaving)
        return false;
    if (reactor_stops(x->r, SVC_NET)) {
        leave(x);
        return true;
    }
    if (!x->owner.handing_over && reactor_group_stopping(reactor_get_group(x->r))) {
        x->owner.handing_over = true;
        roles_assign_all(x);
        hand_overs_due(&x->hand_overs.timer);
    }
    const struct meta_image *img = meta_image_get(x->r);
    if (!img || (!follow_health(x) && img->version + 1 == x->version))
        return false;
    x->version = img->version + 1;
    roles_assign_all(x);
    slow_report_soon(x);
    if (!x->lag.armed && img->broker_epoch >= 0) {
        lag_due(&x->lag);
        watermarks_due(&x->watermarks);
    }
    return true;
}

static void on_stop(struct service *svc)
{
    struct replicator *x = SL_CONTAINER_OF(svc, struct replicator, svc);
    leave(x);
    x->stopping = true;
    if (!x->fibers)
        reactor_service_stopped(x->r, svc);
}

static void replicator_init(struct replicator *x, struct repl *all, struct reactor *r,
                            const struct config *cfg)
{
    *x = (struct replicator){
        .svc = {.kind = SVC_REPL, .name = "repl", .on_flush = on_flush, .on_stop = on_stop},
        .all = all,
        .r = r,
        .cfg = cfg,
        .follower_throttle.paid_until = &all->follower_paid};
    const char *selector = cfg_str(cfg, CFG_REPLICA_SELECTOR_CLASS);
    x->owner = (struct replica_owner){.wants_role = on_wants_role,
                                      .closing = on_closing,
                                      .idle = on_idle,
                                      .proposes = on_proposes,
                                      .resigns = on_resigns,
                                      .hands_over = hand_overs_soon,
                                      .disk_is_slow = hand_overs_for_slow_disk,
                                      .out_of_sync = on_out_of_sync,
                                      .lag_ns = interval(x, CFG_REPLICA_LAG_TIME_MAX_MS),
                                      .fetch_wait_ns = interval(x, CFG_REPLICA_FETCH_WAIT_MAX_MS),
                                      .followers_serve = selector && *selector,
                                      .leader_throttle.paid_until = &all->leader_paid};
    x->shard = replica_own(r, &x->owner);
    list_init(&x->fetchers);
    timer_init(&x->lag, lag_due);
    timer_init(&x->slow_report, slow_report_due);
    timer_init(&x->watermarks, watermarks_due);
    timer_init(&x->hand_overs.timer, hand_overs_due);
    timer_init(&x->alter, alter_due);
    timer_init(&x->starts, log_starts_due);
    reactor_add_service(r, &x->svc);
}

struct repl *repl_start(struct reactor_group *g, const struct placement *pl, const struct config *cfg,
                        struct health *health)
{
    struct repl *x = calloc(1, sizeof(*x) + pl->shards * sizeof(x->at[0]));
    if (!x)
        return NULL;
    x->health = health;
    large_responses_init(&x->large, cfg, pl->shards);
    for (; x->n < pl->shards; x->n++)
        replicator_init(&x->at[x->n], x, reactor_group_get(g, pl->shard_reactor[x->n]), cfg);
    return x;
}

void repl_destroy(struct repl *x)
{
    struct list_node *n;
    for (uint32_t i = 0; x && i < x->n; i++)
        while ((n = list_pop_front(&x->at[i].fetchers)))
            fetcher_free(list_entry(n, struct fetcher, node));
    free(x);
}
