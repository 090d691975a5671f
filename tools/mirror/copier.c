// This file starts and stops the copier, which continuously copies a mirror's topics from the source to the target. copier_private.h
// lists its fibers. Here are also the loop that all periodic fibers run, and the fiber that saves the groups' offsets in the state topic.
//
// A periodic fiber sleeps on its alarm, runs one round, and sets the alarm again; other fibers can bring the alarm forward. A failed
// round is retried with exponential backoff for as long as the copier runs. From the second failure in a row it is logged, and shown in
// the status. Stopping aborts all requests, waits for the fibers and saves nothing: the next copier continues at the target's log ends.
#include "engine/base/backoff.h"
#include "engine/base/log.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "tools/mirror/copier_private.h"

enum {
    TOPICS_MS = 30000,
    GROUPS_MS = 1000,
    REPORT_MS = 5000,
    CONTROL_TIMEOUT_MS = 10000,
    DATA_TIMEOUT_MS = 30000,
    RETRY_MS = 100,
    RETRY_MAX_MS = 3200,
    STACK = 256 << 10,
};

// ---- periodic fibers -------------------------------------------------------------------------------------------------
void mirror_spawn(struct mirror *m, fiber_fn fn, void *arg)
{
    fiber_wait_add(&m->fibers, 1);
    must_have(fiber_spawn(m->s.r, fn, arg, STACK));
}

void mirror_wake(struct mirror *m, struct alarm *alarm, uint64_t ms)
{
    uint64_t at = reactor_now(m->s.r) + ms * MS;
    if (at >= alarm->at_ns)
        return;
    alarm->at_ns = at;
    fiber_cond_broadcast(&alarm->cond);
}

void mirror_trouble_set(struct trouble *t, enum mirror_problem problem, const char *message)
{
    char *copy = problem ? must_have(strdup(message)) : NULL;
    free(t->message);
    *t = (struct trouble){problem, copy};
}

void mirror_repeat(struct mirror *m, struct alarm *alarm, uint32_t ms,
                   int (*round)(struct mirror *m, struct arena *a), struct trouble *trouble)
{
    for (uint32_t failures = 0; !m->stopping;) {
        struct arena a;
        if (reactor_now(m->s.r) < alarm->at_ns) {
            fiber_cond_wait(&alarm->cond, alarm->at_ns);
            continue;
        }
        alarm->at_ns = UINT64_MAX;
        arena_init(&a, 0);
        int rc = round(m, &a);
        arena_free(&a);
        failures = rc ? failures + 1 : 0;
        // One failure is usual when a broker restarts.
        bool lasting = failures > 1 && !m->stopping;
        if (lasting && (!trouble->problem || strcmp(trouble->message, m->s.error) != 0))
            sl_log(SL_WARN, "mirror", "request failed, retrying mirror=%s error=%s", m->s.cfg.name,
                   m->s.error);
        mirror_trouble_set(trouble, lasting ? MIRROR_FAILING : MIRROR_OK, m->s.error);
        mirror_wake(m, alarm, rc ? SL_MIN(ms, backoff_nth(failures, RETRY_MS, RETRY_MAX_MS)) : ms);
    }
    fiber_wait_done(&m->fibers);
}

// ---- groups ----------------------------------------------------------------------------------------------------------
// One round of the groups fiber. If some brokers do not list their groups, the other groups are still saved, but the round fails.
static int save_groups(struct mirror *m, struct arena *a)
{
    struct mirror_saved_topic *topics = must_array(a, HASH_COUNT(m->topics), sizeof(*topics));
    struct mirror_saving what = {.topics = topics};
    struct mirror_groups groups = {0};
    int64_t began = reactor_wall_ms(m->s.r);
    for (const struct topic *t = m->topics; t; t = t->hh.next)
        if (t->active)
            topics[what.topics_n++] = (struct mirror_saved_topic){t->name, t->id[SIDE_TARGET]};
    sl_sort(topics, what.topics_n, sizeof(*topics), sl_compare_text);
    if (!m->loaded)
        return 0;
    int rc = what.topics_n
                 ? mirror_of_source(&m->s, mirror_groups_of(m->s.source, &m->s.cfg, false, &groups, a))
                 : 0;
    const char *incomplete = rc ? arena_text(a, "%s", m->s.error) : NULL;
    // A saved group that is no longer listed was deleted, or its coordinator is down. Only that coordinator knows which, so it is asked
    // too.
    if (!rc)
        mirror_groups_saved(&m->s, &what, &groups, a);
    rc = mirror_groups_save(&m->s, &what, &groups, a);
    if (!rc && incomplete)
        rc = MIRROR_FAIL(&m->s, -EAGAIN, "%s", incomplete);
    if (!rc)
        m->groups_ms = began;
    return rc;
}

static void groups_fiber(void *arg)
{
    struct mirror *m = arg;
    mirror_repeat(m, &m->groups_alarm, m->s.cfg.groups_ms, save_groups, &m->of_groups);
}

// ---- start and stop --------------------------------------------------------------------------------------------------
// With this callback a client also waits for brokers that have never responded, and shares its time among them.
static void on_waiting(const char *why) {}

static struct mirror_config with_defaults(const struct mirror_config *given)
{
    struct mirror_config cfg = *given;
    cfg.topics_ms = cfg.topics_ms ? cfg.topics_ms : TOPICS_MS;
    cfg.groups_ms = cfg.groups_ms ? cfg.groups_ms : GROUPS_MS;
    cfg.report_ms = cfg.report_ms ? cfg.report_ms : REPORT_MS;
    cfg.fetch_bytes = cfg.fetch_bytes ? cfg.fetch_bytes : MIRROR_FETCH_MAX;
    cfg.source.timeout_ms = cfg.source.timeout_ms ? cfg.source.timeout_ms : CONTROL_TIMEOUT_MS;
    cfg.target.timeout_ms = cfg.target.timeout_ms ? cfg.target.timeout_ms : CONTROL_TIMEOUT_MS;
    cfg.source.waiting = cfg.target.waiting = on_waiting;
    return cfg;
}

static void open_cluster(struct mirror *m, enum mirror_side side, struct client *control,
                         const struct client_config *cfg)
{
    char err[512];
    // The session has parsed the same list of brokers.
    m->cluster[side] = (struct cluster){
        .control = control, .data = must_have(client_create(m->s.r, cfg, err, sizeof(err))), .asked = -1};
}

struct mirror *mirror_start(struct reactor *r, const struct mirror_config *cfg, char *err, size_t cap)
{
    struct mirror *m = must_calloc(1, sizeof(*m));
    struct mirror_config full = with_defaults(cfg);
    int rc = mirror_session_open(&m->s, r, &full);
    if (rc) {
        mirror_session_close(&m->s, rc, err, cap);
        free(m);
        return NULL;
    }
    m->nearby_bytes = SL_MIN(full.fetch_bytes, (uint32_t)MIRROR_FETCH_NEARBY);
    m->fetch_timeout_ms = cfg->source.timeout_ms ? cfg->source.timeout_ms : DATA_TIMEOUT_MS;
    m->append_timeout_ms = cfg->target.timeout_ms ? cfg->target.timeout_ms : DATA_TIMEOUT_MS;
    open_cluster(m, SIDE_SOURCE, m->s.source, &full.source);
    open_cluster(m, SIDE_TARGET, m->s.target, &full.target);
    for (size_t i = 0; i < SL_ARRAY_LEN(m->fetchers); i++)
        m->fetchers[i] = must_have(client_create(r, &full.source, err, cap));
    list_init(&m->lanes);
    fiber_cond_init(&m->work);
    struct alarm *alarms[] = {&m->topics_alarm, &m->positions_alarm, &m->groups_alarm, &m->report_alarm,
                              &m->followers_alarm};
    const fiber_fn fibers[] = {mirror_topics_fiber, mirror_positions_fiber, groups_fiber, mirror_report_fiber,
                               mirror_followers_fiber};
    for (size_t i = 0; i < SL_ARRAY_LEN(alarms); i++) {
        fiber_cond_init(&alarms[i]->cond);
        mirror_spawn(m, fibers[i], m);
    }
    return m;
}

void mirror_stop(struct mirror *m)
{
    struct fiber_cond *conds[] = {&m->topics_alarm.cond, &m->positions_alarm.cond, &m->groups_alarm.cond,
                                  &m->report_alarm.cond, &m->followers_alarm.cond, &m->work};
    struct trouble *troubles[] = {&m->of_topics, &m->of_positions, &m->of_groups, &m->of_report};
    m->stopping = true;
    for (size_t i = 0; i < SL_ARRAY_LEN(conds); i++)
        fiber_cond_broadcast(conds[i]);
    for (int side = 0; side < SIDES; side++) {
        client_give_up(m->cluster[side].control);
        client_give_up(m->cluster[side].data);
    }
    for (size_t i = 0; i < SL_ARRAY_LEN(m->fetchers); i++)
        client_give_up(m->fetchers[i]);
    fiber_wait(&m->fibers);
    for (size_t i = 0; i < SL_ARRAY_LEN(m->fetchers); i++)
        client_destroy(m->fetchers[i]);
    for (int side = 0; side < SIDES; side++)
        client_destroy(m->cluster[side].data); // this also ends the appends that are under way
    mirror_session_close(&m->s, 0, NULL, 0);
    mirror_topics_free(m);
    mirror_lanes_free(m);
    mirror_scratch_free(&m->scratch);
    for (size_t i = 0; i < SL_ARRAY_LEN(conds); i++)
        fiber_cond_destroy(conds[i]);
    for (size_t i = 0; i < SL_ARRAY_LEN(troubles); i++)
        free(troubles[i]->message);
    free(m);
}
