// Opens and closes a shard's tiered logs, and schedules all background work on them. The work itself is in the other files of this
// folder.
//
// Once in each remote.log.manager.task.interval.ms a *round* visits every log. It checks retention (expire.c), and queues the jobs that
// are due. If a leader has chosen a new log start, the round waits for current metadata, and applies the choice only if the broker still
// leads with the same settings (T6). Events such as a change of role queue jobs too.
//
// Each log has four jobs, and each kind of job has its own queue and worker fibers, so that a store that hangs holds up no local work:
//   TIER_LOCAL   updates the log start and the file sluice.tier (start.c)
//   TIER_URGENT  gets from the store what a log needs before it can be served (join.c)
//   TIER_REMOTE  lists the store, uploads one segment, and removes local segments (list.c, upload.c, expire.c)
//   TIER_SWEEP   deletes expired objects (sweep.c)
//
// A job that fails is tried again after a random, growing pause, of at most the task interval. A log may be closed while its jobs wait
// for the store: its struct tier stays until the last fiber has released it.
#include "engine/log/tier/tier_private.h"

#include <errno.h>
#include <stdio.h>

#include "engine/base/backoff.h"
#include "engine/base/time_units.h"

// The bounds of a failed job's backoff, and the number of rounds within which a partition is listed after a failed PUT.
enum { RETRY_FIRST_MS = 100, RETRY_MOST_MS = 20000, LATE_ROUNDS = 8 };
// The most fibers that work on each queue of a shard.
static const uint32_t WORKERS[TIER_WORKS] = {
    [TIER_LOCAL] = 4, [TIER_URGENT] = 16, [TIER_REMOTE] = 12, [TIER_SWEEP] = 4};

void tier_ref(struct tier *t)
{
    t->refs++;
}

static void tier_free(struct tier *t)
{
    list_remove(&t->node);
    free(t->objects);
    free(t->marks);
    free(t);
}

void tier_unref(struct tier *t)
{
    SL_ASSERT(t->refs > 0);
    if (--t->refs == 0)
        tier_free(t);
}

void tier_spawn(struct tier_env *env, fiber_fn fn, void *arg)
{
    (void)must_have(fiber_spawn(env->r, fn, arg, 0));
    env->fibers++;
}

void tier_fiber_ends(struct tier_env *env)
{
    env->fibers--;
    fiber_cond_broadcast(&env->logs->changed);
}

void tier_changed(struct tier *t)
{
    if (t->log)
        t->env->owner->changed(t->log);
}

int tier_failed(const struct tier *t, int rc, const char *what, const char *why)
{
    const struct bucket *b = t->env->host->bucket;
    if (rc < 0 && rc != -ECANCELED && tier_alive(t))
        SL_LOG_EVERY(5000, SL_ERROR, "tier", "%s failed: %s partition=%s store=%s", what,
                     why ? why : strerror(-rc), t->name, b ? bucket_name(b) : "none");
    return rc;
}

// ---- remote work ------------------------------------------------------------------------------------------------------------
// Whether all of the partition's objects are to be listed. A leader lists after its election, and then at doubling intervals. A follower
// lists once if it has remote records, to check its leader epochs against them (T19). It also lists once if it has to find out whether
// the store has another history (T22, T23).
static bool must_relist(const struct tier *t)
{
    const struct log *l = t->log;
    if (!t->leads)
        return !t->surveyed && t->env->host->clustered && l->leader_epoch >= 0 && !l->cfg.provisional &&
               (log_start_offset(l) < l->log_start || (l->cfg.tiered && tier_has_unchecked_epochs(t)) ||
                t->hold.held);
    return (!t->listed || reactor_now(t->env->r) >= t->relist_at);
}

static bool remote_is_due(const struct tier *t)
{
    return t->env->port && (must_relist(t) || tier_match_is_due(t) || tier_upload_is_due(t) || t->trim_due);
}

void tier_expect_late(struct tier *t)
{
    t->relist_ns = 0;
    t->relist_at = SL_MIN(t->relist_at, reactor_now(t->env->r) + LATE_ROUNDS * t->env->host->interval_ns);
}

static void queue_unless_backing_off(struct tier *t, enum tier_work work)
{
    if (!t->jobs[work].retry.armed)
        tier_queue(t, work);
}

// Lists all objects, and doubles the interval to the next such listing, up to a day. A PUT of an earlier leader may land at any time, but
// most likely soon.
static int relist(struct tier *t)
{
    int rc = tier_list(t, 0);
    if (rc)
        return rc;
    t->surveyed = true;
    t->relist_ns = backoff_next(t->relist_ns, t->env->host->interval_ns, DAY);
    t->relist_at = reactor_now(t->env->r) + t->relist_ns;
    if (!SL_CANARY(TIER_SWEEP_ONCE))
        tier_sweep_again(t);
    return 0;
}

// Compares an object with the log (trust.c). After a failure it lists first: an object that could not be read may have been removed
// since.
static int match(struct tier *t)
{
    int rc = t->jobs[TIER_REMOTE].failures ? tier_list(t, log_local_start(t->log)) : 0;
    return rc || !tier_match_is_due(t) ? rc : tier_match(t);
}

// The TIER_REMOTE job. It uploads one object at most, and then queues itself again, so that the other partitions have their turn.
static int work_remotely(struct tier *t)
{
    int rc = must_relist(t) ? relist(t) : 0;
    if (rc)
        return rc;
    if (SL_CANARY(TIER_SWEEP_BLOCKS) && t->jobs[TIER_SWEEP].failures)
        return -EAGAIN;
    int uploaded = tier_match_is_due(t) ? match(t) : 0;
    if (!uploaded && tier_alive(t) && tier_upload_is_due(t))
        uploaded = tier_upload(t);
    int trimmed = tier_alive(t) && t->trim_due ? tier_trim(t) : 0;
    if (!tier_alive(t))
        return -ECANCELED;
    tier_measure(t);
    tier_update_hold(t);
    if (uploaded > 0)
        tier_queue(t, TIER_REMOTE);
    if (tier_sweep_is_due(t))
        queue_unless_backing_off(t, TIER_SWEEP);
    return uploaded < 0 ? uploaded : trimmed;
}

// ---- queues -----------------------------------------------------------------------------------------------------------------
// Queues the log's jobs that are due.
static void wake(struct tier *t)
{
    tier_update_hold(t);
    tier_queue(t, TIER_LOCAL);
    if (tier_join_is_due(t))
        tier_queue(t, TIER_URGENT);
    if (remote_is_due(t))
        queue_unless_backing_off(t, TIER_REMOTE);
    if (t->env->port && tier_sweep_is_due(t))
        queue_unless_backing_off(t, TIER_SWEEP);
}

static void retry_due(struct timer *timer)
{
    struct tier *t = SL_CONTAINER_OF(timer, struct tier_job, retry)->t;
    if (tier_alive(t))
        wake(t);
}

// Sets the timer for a job that has failed. The pause is random, so that the partitions do not all return to the store at once.
static void retry_later(struct tier_job *j)
{
    struct tier_env *env = j->t->env;
    uint64_t most = backoff_nth(j->failures, RETRY_FIRST_MS, RETRY_MOST_MS), dice;
    io_random(reactor_io(env->r), &dice, sizeof(dice));
    j->failures++;
    uint64_t pause = SL_MIN((RETRY_FIRST_MS / 2 + dice % most) * MS, env->host->interval_ns);
    if (!j->retry.armed)
        timer_set(env->r, &j->retry, reactor_now(env->r) + pause);
}

static void cancel_retries(struct tier *t)
{
    for (int i = 0; i < TIER_WORKS; i++)
        timer_cancel(t->env->r, &t->jobs[i].retry);
}

static int sweep(struct tier *t)
{
    int rc = tier_sweep_is_due(t) ? tier_sweep(t) : 0;
    if (tier_alive(t))
        tier_measure(t);
    return rc;
}

static void run_job(struct tier_job *j, enum tier_work work)
{
    static int (*const RUN[TIER_WORKS])(struct tier *) = {tier_settle, tier_join, work_remotely, sweep};
    struct tier *t = j->t;
    tier_ref(t);
    j->running = true;
    int rc = tier_alive(t) ? RUN[work](t) : 0;
    if (rc && work == TIER_REMOTE)
        tier_limit_wait(t);
    j->running = false;
    if (!rc)
        j->failures = 0;
    if (rc && tier_alive(t))
        retry_later(j);
    if (j->again && !rc)
        tier_queue(t, work);
    j->again = false;
    tier_unref(t);
}

static void worker(void *arg)
{
    struct tier_queue *q = arg;
    struct list_node *n;
    while ((n = list_pop_front(&q->jobs))) {
        run_job(list_entry(n, struct tier_job, node), (enum tier_work)(q - q->env->queues));
        if (reactor_turn_spent(q->env->r))
            fiber_yield();
    }
    q->workers--;
    tier_fiber_ends(q->env);
}

void tier_queue(struct tier *t, enum tier_work work)
{
    struct tier_job *j = &t->jobs[work];
    struct tier_queue *q = &t->env->queues[work];
    if (!t->env->started || !tier_alive(t) || list_linked(&j->node))
        return;
    j->again = j->running;
    if (j->running)
        return;
    list_push_back(&q->jobs, &j->node);
    if (q->workers < WORKERS[work]) {
        q->workers++;
        tier_spawn(t->env, worker, q);
    }
}

// ---- rounds -----------------------------------------------------------------------------------------------------------------
// Calls `fn` for each open log. `fn` may suspend, and logs may be opened and closed meanwhile.
static void for_each(struct tier_env *env, void (*fn)(struct tier *t, bool *flag), bool *flag)
{
    struct list_node *n = env->tiers.next;
    while (n != &env->tiers) {
        struct tier *t = list_entry(n, struct tier, node);
        tier_ref(t);
        if (tier_alive(t))
            fn(t, flag);
        if (reactor_turn_spent(env->r))
            fiber_yield();
        n = n->next;
        tier_unref(t);
    }
}

// The first half of a round, for one log. Sets *any if the log has records to expire.
static void decide(struct tier *t, bool *any)
{
    (void)tier_local_failed(t, tier_decide(t), 0, "checking retention");
    *any |= t->expire_to > 0;
    if (!tier_alive(t))
        return;
    tier_measure(t);
    wake(t);
}

// The second half: moves the log start to expire_to. *present says that the metadata is newer than that choice. Without this check an
// isolated leader could expire records by a retention that was raised meanwhile (T6).
// NOLINTNEXTLINE(readability-non-const-parameter): for_each's type
static void expire(struct tier *t, bool *present)
{
    struct tier_facts now;
    int64_t offset = t->expire_to;
    t->expire_to = 0;
    if (!offset)
        return;
    bool holds = *present && t->changes == t->decided_at &&
                 t->env->host->facts(t->env->r, t->log, &now, NULL) && now.leads &&
                 now.leader_epoch == t->led_epoch;
    if (!holds && !(SL_CANARY(TIER_STALE_EXPIRY) && t->leads))
        return;
    sl_log(SL_INFO, "tier", "records expired partition=%s log_start=%lld", t->name, (long long)offset);
    int rc = tier_advance(t, tier_cuts(t), offset, reactor_now(t->env->r) + 1000 * MS);
    (void)tier_failed(t, rc, "expiring records", NULL);
}

static void round_arm(struct tier_env *env)
{
    if (env->started && !env->stopping && !env->in_round && !env->round.armed && !list_empty(&env->tiers))
        timer_set(env->r, &env->round, reactor_now(env->r) + env->host->interval_ns);
}

static void round_fiber(void *arg)
{
    struct tier_env *env = arg;
    bool any = false;
    store_refill_ballast(env->logs->store);
    for_each(env, decide, &any);
    if (any) {
        bool present = !env->stopping && env->host->await_present(env->host, env->r);
        for_each(env, expire, &present);
    }
    env->in_round = false;
    round_arm(env);
    tier_fiber_ends(env);
}

static void round_due(struct timer *timer)
{
    struct tier_env *env = SL_CONTAINER_OF(timer, struct tier_env, round);
    env->in_round = true;
    tier_spawn(env, round_fiber, env);
}

// ---- a shard ----------------------------------------------------------------------------------------------------------------
int tier_env_create(struct log_env *logs, struct tier_host *host, const struct tier_owner *owner)
{
    struct tier_env *env = malloc(sizeof(*env));
    if (!env)
        return -ENOMEM;
    *env = (struct tier_env){.logs = logs, .r = logs->r, .host = host, .owner = owner};
    list_init(&env->tiers);
    for (int i = 0; i < TIER_WORKS; i++) {
        env->queues[i].env = env;
        list_init(&env->queues[i].jobs);
    }
    timer_init(&env->round, round_due);
    download_init(env);
    logs->tier = env;
    return host->bucket && !(env->port = bucket_port_create(host->bucket, logs->r)) ? -ENOMEM : 0;
}

void tier_env_start(struct log_env *logs)
{
    struct tier_env *env = logs->tier;
    env->started = true;
    list_foreach(n, &env->tiers)
    {
        struct tier *t = list_entry(n, struct tier, node);
        if (tier_alive(t))
            wake(t);
    }
    round_arm(env);
}

bool tier_env_flush(struct log_env *logs)
{
    return logs->tier->port && bucket_port_flush(logs->tier->port);
}

void tier_env_stop(struct log_env *logs)
{
    struct tier_env *env = logs->tier;
    env->stopping = true;
    timer_cancel(env->r, &env->round);
    list_foreach(n, &env->tiers)
    {
        struct tier *t = list_entry(n, struct tier, node);
        cancel_retries(t);
        download_drop_all(t);
    }
    if (env->port)
        bucket_port_cancel(env->port);
}

// After a broker's start, its deletions wait until each leader has checked the store (T23). The leaders of a failed directory never will,
// so this ends the wait for them.
void tier_env_fail(struct log_env *logs)
{
    list_foreach(n, &logs->tier->tiers)
    {
        tier_update_hold(list_entry(n, struct tier, node));
    }
}

bool tier_env_is_busy(const struct log_env *logs)
{
    return logs->tier->fibers > 0;
}

// A struct tier that is still listed here belongs to a fiber that the simulator has killed.
void tier_env_destroy(struct log_env *logs)
{
    struct tier_env *env = logs->tier;
    if (!env)
        return;
    timer_cancel(env->r, &env->round);
    download_destroy(env);
    list_foreach_safe(n, &env->tiers)
    {
        tier_free(list_entry(n, struct tier, node));
    }
    bucket_port_destroy(env->port);
    free(env);
    logs->tier = NULL;
}

// ---- a log ------------------------------------------------------------------------------------------------------------------
static struct tier *tier_new(struct tier_env *env, struct log *l)
{
    char name[320], prefix[TIER_PREFIX_MAX];
    size_t n = (size_t)snprintf(name, sizeof(name), "%.249s-%d", l->topic, l->partition) + 1;
    tier_prefix_print(prefix, env->host->cluster_id, l->topic, &l->topic_id, l->partition);
    struct tier *t = must_calloc(1, sizeof(*t) + n + strlen(prefix) + 1);
    *t = (struct tier){.env = env, .log = l, .refs = 1, .led_epoch = -1, .filling_base = -1};
    t->shares_log = env->host->clustered;
    t->hold = (struct hold_state){.epoch = INT32_MIN, .unseen = !env->started};
    memcpy(t->name, name, n);
    memcpy(t->name + n, prefix, strlen(prefix) + 1);
    for (int i = 0; i < TIER_WORKS; i++) {
        t->jobs[i].t = t;
        list_init(&t->jobs[i].node);
        timer_init(&t->jobs[i].retry, retry_due);
    }
    fiber_mutex_init(&t->listing);
    fiber_mutex_init(&t->indexing);
    list_init(&t->chunks);
    list_init(&t->indexes);
    list_push_back(&env->tiers, &t->node);
    return t;
}

// An empty tiered leader normally continues at the end of the store's records (T11). One that has led with tiering off must not do so
// when tiering is switched on, because its followers have matched its end.
static void confirm_untiered_leader(struct tier *t)
{
    const struct log *l = t->log;
    if (t->leads && !l->cfg.provisional && !l->cfg.tiered && !l->tier->file.remote &&
        !SL_CANARY(TIER_SERVED_JOINS))
        tier_confirm(t->log);
}

// Recovery has only inferred the log start, from the first segment. If the topic may have remote records, the start becomes `unknown`
// until the store supplies it. Otherwise it stands: switching tiering off deletes remote records, unless uploads are disabled (T18).
static void settle_inferred_start(struct log *l)
{
    l->start_inferred = false;
    if (l->tier && (l->cfg.tiered || l->cfg.copy_disabled))
        l->tier->unknown = l->tier->file.remote = true;
}

void tier_open(struct log *l, bool known_local)
{
    struct tier_env *env = l->env->tier;
    if (gate_is_closed(&l->gate))
        return;
    // A replica that was created after tiering was switched off has no sluice.tier, but may become the leader that must delete the
    // objects.
    if (!l->tier && (l->cfg.tiered || l->cfg.was_tiered) && env->port)
        tier_state_create(l, false);
    if (l->start_inferred && !l->cfg.provisional && env->port)
        settle_inferred_start(l);
    if (!l->tier)
        return;
    if (!l->tier->work) {
        l->tier->work = tier_new(env, l);
        if (known_local)
            tier_confirm(l);
    }
    confirm_untiered_leader(l->tier->work);
    l->tier->work->changes++;
    round_arm(env);
    if (env->started)
        wake(l->tier->work);
}

void tier_close(struct log *l)
{
    struct tier *t = tier_of(l);
    if (!t)
        return;
    download_drop_all(t);
    cancel_retries(t);
    for (int i = 0; i < TIER_WORKS; i++)
        list_remove(&t->jobs[i].node);
    tier_leave_hold(t);
    t->log = NULL;
    l->tier->work = NULL;
    tier_measure(t);
    tier_unref(t);
}

bool tier_is_on(const struct log *l)
{
    return tier_of(l) != NULL;
}

void tier_lead(struct log *l, bool leads)
{
    struct tier *t = tier_of(l);
    if (!t || (leads == t->leads && (!leads || t->led_epoch == l->leader_epoch)))
        return;
    // A standalone broker without sluice.tier trusts the objects of earlier epochs. It has written none in this epoch yet (T13).
    if (t->led_epoch < 0 && !l->tier->has_file && !t->shares_log)
        l->tier->file.epoch = l->leader_epoch - 1;
    t->leads = leads;
    t->led_epoch = l->leader_epoch;
    t->listed = false;
    t->lag_reached = 0;
    t->relist_ns = 0;
    t->changes++;
    if (leads && l->leader_epoch == 0)
        tier_confirm(l);
    confirm_untiered_leader(t);
    tier_update_hold(t);
    if (t->env->started)
        wake(t);
}

bool tier_serves_followers(const struct log *l)
{
    return tier_of(l) && l->cfg.copy_disabled && !SL_CANARY(TIER_COPIES_TAIL);
}

bool tier_refuses_producers(const struct log *l)
{
    return l->tier && l->env->tier->host->restored;
}

struct tier_extent tier_get_extent(const struct log *l)
{
    const struct tier *t = tier_of(l);
    struct tier_extent e = {.end = -1};
    if (!t)
        return e;
    e.bytes = t->remote_bytes;
    e.listed = t->last_listing > 0;
    const struct chain c = tier_chain(t);
    int64_t end = chain_end(&c, log_local_start(l), tier_matched_end(t));
    if (e.listed && end > log_start_offset(l))
        e.end = end;
    return e;
}
