// The main loop of the active controller. It runs the rules of control_private.h in the metadata's worker fiber, one at a time. Each
// run is a *decision*: a rule turns the committed image into records, commit() appends them and publishes the new image, and only then
// does the request get its response.
//
// Every TICK_MS, control_work also makes the most urgent periodic decision: fencing a crashed or expired broker, electing leaders for
// partitions without one, checking *hand-overs* (planned leadership transfers), or electing preferred leaders.
//
// The worker never waits for a broker, or it would miss heartbeats. An unclean election first starts a *survey*, which queries the
// replicas' logs in other fibers (log_survey.h), and is decided when that ends. A preferred election's response waits in awaited.c.
//
// A node that is not the active controller responds with NOT_CONTROLLER. If an append fails, the request gets that error, and nothing
// has to be rolled back, because the image shows only committed records.
#include "engine/meta/control/control_private.h"

#include "engine/meta/capacity.h"
#include "engine/base/time_units.h"
#include "engine/meta/control/log_survey.h"
#include "engine/meta/control/probe.h"
#include "proto/gen/broker_heartbeat_request.h"
#include "proto/gen/elect_leaders_request.h"
#include "proto/gen/keys.h"

#include <stdlib.h>

enum {
    TICK_MS = 125,
    RECHECK_MS = 1000,   // until an election that was put off is tried again
    WATCH_MS = 1000,     // between checks of pending hand-overs
    RETURN_MS = 500,     // between checks for restarted brokers that get their leaderships back
    REPEAT_MS = 30000,   // between repetitions of pending hand-overs
    UNCLEAN_ELECTION = 1 // the ElectionType of ElectLeaders
};

struct control {
    struct meta *m;
    struct timer tick;
    struct probes *probes;       // detect crashed brokers (probe.h)
    struct log_surveys *surveys; // each for an ElectLeaders request, or for `periodic`
    struct log_survey *periodic; // the survey for the partitions without a leader; NULL: none
    struct list_node awaited;    // ElectLeaders requests that wait for hand-overs (awaited.c)
    bool stopped;
    // The rest is used only while this node is the active controller. Times are ns of the reactor's clock.
    struct sessions sessions;
    uint64_t balance_at, leaderless_at; // when rule_balance and rule_leaderless are due
    uint64_t repeat_at;                 // when rule_repeat_hand_overs is due
    uint64_t watch_at;                  // when rule_watch_hand_overs is due
    uint64_t return_at;                 // when rule_return_leaderships is due
    int32_t crashed;                    // the last broker that was fenced before its session ended
    uint64_t crash_hold_until; // no other broker is fenced early before this, unless `crashed` is back
    int64_t restored_at;       // the metadata offset at which displaced partitions were last checked
};

// ---- decisions ----------------------------------------------------------------------------------------------------------
static void begin(struct meta *m, struct decision *d)
{
    decision_begin(d, m, m->control ? &m->control->sessions : NULL, reactor_now(m->r));
}

// Appends the records, publishes the image and ends the decision. Returns a Kafka error code.
static int16_t commit(struct meta *m, struct decision *d)
{
    // A decision rests on the newest image, and a broker's epoch is the offset at which it expects its record.
    SL_ASSERT(!d->trial && d->img == &m->image->pub && d->offset == m->next_offset);
    bool any = d->rs.n || d->rs.rc;
    int rc = any ? meta_append(m, &d->rs, true) : 0;
    if (!rc && d->unclean_elections) {
        reactor_count(m->r, METRIC_UNCLEAN_ELECTIONS, d->unclean_elections);
        sl_log(SL_WARN, "controller", "unclean leader election, records may be lost partitions=%u",
               d->unclean_elections);
    }
    if (d->wanted && m->control)
        m->control->leaderless_at = 0;
    if (d->elects_at && m->control)
        m->control->leaderless_at = SL_MIN(m->control->leaderless_at, d->elects_at);
    // A registration that only raises the broker's progress counter needs no new image.
    bool shows = !d->amends || !m->only_progress;
    decision_end(d);
    if (any && !rc && shows)
        meta_publish(m);
    if (any && m->control)
        awaited_review(m, &m->control->sessions, &m->control->awaited, !rc);
    return meta_error_of(rc);
}

static void resume_job(struct meta *m, void *job)
{
    list_push_back(&m->jobs, &((struct meta_job *)job)->node);
    meta_work(m);
}

// An unclean ElectLeaders request needs the replicas' log ends, but the worker must not wait for brokers. So a trial decision finds out
// which logs matter, and the request is queued again when their survey has ended.
bool control_defers(struct meta *m, struct meta_job *job)
{
    struct meta_control *ask = job->req;
    struct control *c = m->control;
    struct decision d;
    if (ask->api != KEY_ELECT_LEADERS || !c || c->stopped || !meta_active(m) ||
        log_surveys_find(c->surveys, job) ||
        ((const struct kp_elect_leaders_request *)ask->request)->election_type != UNCLEAN_ELECTION)
        return false;
    begin(m, &d);
    d.trial = true;
    bool defers = !decision_make(&d, ask) && d.wanted;
    if (defers)
        log_survey_start(c->surveys, &d, resume_job, job);
    decision_end(&d);
    return defers;
}

static void decide(struct meta *m, const struct meta_job *job, const struct log_queries *logs)
{
    struct meta_control *c = job->req;
    struct decision d;
    if (!meta_active(m)) {
        decision_refuse(c, KERR_NOT_CONTROLLER);
        return;
    }
    begin(m, &d);
    d.logs = logs;
    d.waited = d.now - job->queued_at;
    int16_t error = decision_make(&d, c);
    if (!error && c->api == KEY_BROKER_HEARTBEAT) {
        const struct kp_broker_heartbeat_request *beat = c->request;
        probes_heard(m->control->probes, beat->broker_id);
        if (m->backend->heartbeat)
            m->backend->heartbeat(m, c);
    }
    if (error)
        decision_end(&d);
    else
        error = commit(m, &d);
    if (error)
        decision_refuse(c, error);
}

bool op_control(struct meta *m, struct meta_job *job)
{
    struct log_survey *s = m->control ? log_surveys_find(m->control->surveys, job) : NULL;
    if (s && m->control->stopped) // the shutdown has aborted the survey
        decision_refuse(job->req, KERR_NOT_CONTROLLER);
    else
        decide(m, job, log_survey_results(s));
    log_survey_free(s);
    return ((const struct meta_control *)job->req)->api != KEY_ELECT_LEADERS || !m->control ||
           m->control->stopped || !awaited_add(m, &m->control->sessions, &m->control->awaited, job);
}

int16_t control_unregister(struct meta *m, int32_t broker)
{
    struct decision d;
    begin(m, &d);
    rule_unregister(&d, broker);
    return commit(m, &d);
}

uint64_t control_lowered_capacity(const struct meta *m, int32_t broker)
{
    const struct sessions *all = m->control ? &m->control->sessions : NULL;
    for (uint32_t i = 0; all && i < all->n; i++)
        if (all->v[i].id == broker)
            return all->v[i].lowered_capacity;
    return 0;
}

// ---- time ---------------------------------------------------------------------------------------------------------------
static void fence(struct meta *m, int32_t broker, const char *why)
{
    struct decision d;
    const struct meta_broker *b = meta_find_broker(&m->image->pub, broker);
    if (!b || b->fenced)
        return;
    sl_log(SL_WARN, "controller", "fencing broker %d: it %s", broker, why);
    session_of(&m->control->sessions, broker)->deadline = 0;
    begin(m, &d);
    rule_fence(&d, broker);
    commit(m, &d); // if this fails the session is still expired, and the next tick tries again
}

void control_fence_last_run(struct meta *m)
{
    fence(m, m->id.node_id, "was the previous run of this node, which is the whole cluster");
}

static uint64_t balance_interval(const struct meta *m)
{
    return (uint64_t)SL_MIN(cfg_int(m->cfg, CFG_LEADER_IMBALANCE_CHECK_INTERVAL_SECONDS),
                            (int64_t)INT32_MAX) *
           1000 * MS;
}

static uint64_t leaderless_interval(const struct meta *m)
{
    return (uint64_t)SL_MIN(cfg_int(m->cfg, CFG_UNCLEAN_LEADER_ELECTION_INTERVAL_MS), (int64_t)INT32_MAX) *
           MS;
}

static void balance(struct meta *m)
{
    struct decision d;
    begin(m, &d);
    if (!rule_balance(&d))
        m->control->balance_at = d.now + balance_interval(m);
    commit(m, &d);
}

static void restore_preferred(struct meta *m)
{
    struct decision d;
    m->control->restored_at = m->next_offset;
    begin(m, &d);
    rule_restore_preferred(&d);
    commit(m, &d);
}

static void return_leaderships(struct meta *m)
{
    struct decision d;
    begin(m, &d);
    if (!rule_return_leaderships(&d))
        m->control->return_at = d.now + RETURN_MS * MS;
    if (d.rs.n) // the next repetition withdraws these requests, so they get a full period
        m->control->repeat_at = d.now + REPEAT_MS * MS;
    commit(m, &d);
}

static void repeat_hand_overs(struct meta *m)
{
    struct decision d;
    begin(m, &d);
    m->control->repeat_at = d.now + REPEAT_MS * MS;
    rule_repeat_hand_overs(&d);
    commit(m, &d);
}

// Runs only while no request is queued, because a leader's report may be among those requests.
static void watch_hand_overs(struct meta *m)
{
    struct decision d;
    begin(m, &d);
    rule_watch_hand_overs(&d);
    commit(m, &d);
    m->control->watch_at = reactor_now(m->r) + WATCH_MS * MS;
}

static void resume_periodic(struct meta *m, void *control)
{
    ((struct control *)control)->leaderless_at = 0;
    m->control_due = true;
    meta_work(m);
}

// Elects leaders for the partitions without one, with the results of the last survey. Starts a new survey if some need one.
static void elect_leaderless(struct meta *m)
{
    struct control *c = m->control;
    struct log_survey *used = c->periodic;
    struct decision d;
    begin(m, &d);
    d.logs = log_survey_results(used);
    bool more = rule_leaderless(&d);
    // A survey begun now would lack the elections that were put off, and these would then need a survey of their own. So none begins:
    // at the next tick all of them ask for one together.
    bool surveys = d.wanted && (!d.recheck || SL_CANARY(SURVEYS_ALTERNATE));
    if (d.wanted || !more) {
        log_survey_free(used);
        c->periodic = surveys ? log_survey_start(c->surveys, &d, resume_periodic, c) : NULL;
    }
    if (!more)
        c->leaderless_at = d.now + (d.recheck ? RECHECK_MS * MS : leaderless_interval(m));
    commit(m, &d);
}

// Returns a broker that the probes found crashed, or -1. A network fault on the controller's side must not fence all brokers. So a
// further finding waits until the last such broker is back, or for one session.
static int32_t take_crashed(struct control *c, uint64_t now)
{
    if (broker_serves(meta_find_broker(&c->m->image->pub, c->crashed)) && !SL_CANARY(SECOND_CRASH_WAITS))
        c->crash_hold_until = 0;
    if (now < c->crash_hold_until && !SL_CANARY(EARLY_FENCINGS_UNLIMITED))
        return -1;
    return probes_take_gone(c->probes);
}

// Makes at most one decision per tick, so that heartbeats are handled in between.
void control_work(struct meta *m)
{
    struct control *c = m->control;
    m->control_due = false;
    if (!c || c->stopped || !meta_active(m))
        return;
    uint64_t now = reactor_now(m->r);
    int32_t silent = sessions_expired(&c->sessions, &m->image->pub, now);
    int32_t gone = take_crashed(c, now);
    if (gone >= 0) {
        c->crashed = gone;
        c->crash_hold_until = now + c->sessions.term;
        reactor_count(m->r, METRIC_SILENT_FENCINGS, 1);
        fence(m, gone, "refuses connections");
    } else if (silent >= 0) {
        fence(m, silent, "sent no heartbeat within broker.session.timeout.ms");
    } else if (features_elr_is_due(m)) {
        features_enable_elr(m);
    } else if (now >= c->leaderless_at && (!c->periodic || log_survey_results(c->periodic))) {
        elect_leaderless(m);
    } else if (c->sessions.asked && now >= c->watch_at && list_empty(&m->jobs)) {
        watch_hand_overs(m);
    } else if (c->sessions.displaced_n && c->restored_at != m->next_offset) {
        restore_preferred(m);
    } else if (now >= c->balance_at && cfg_bool(m->cfg, CFG_AUTO_LEADER_REBALANCE_ENABLE)) {
        balance(m);
    } else if (now >= c->repeat_at) {
        repeat_hand_overs(m);
    } else if (now >= c->return_at && c->sessions.balance_interval) {
        return_leaderships(m);
    }
}

static void on_tick(struct timer *t)
{
    struct control *c = SL_CONTAINER_OF(t, struct control, tick);
    struct meta *m = c->m;
    timer_set(m->r, t, reactor_now(m->r) + TICK_MS * MS);
    probes_step(c->probes, &m->image->pub);
    awaited_review(m, &c->sessions, &c->awaited, meta_active(m));
    if (!meta_active(m))
        return;
    m->control_due = true;
    meta_work(m);
}

void control_broker_left(struct meta *m, int32_t broker)
{
    if (!m->control || !meta_active(m))
        return;
    probes_suspect(m->control->probes, broker);
    if (meta_find_broker(&m->image->pub, broker))
        session_of(&m->control->sessions, broker)->silent = true;
    if (SL_CANARY(FENCE_ALL_ON_FLAP))
        session_of(&m->control->sessions, broker)->deadline = reactor_now(m->r) + 500 * MS;
}

void control_reconfigured(struct meta *m)
{
    if (m->control)
        m->control->leaderless_at = 0;
}

// ---- start and stop -----------------------------------------------------------------------------------------------------
void control_start(struct meta *m)
{
    if (m->control)
        return;
    struct control *c = m->control = calloc(1, sizeof(*c));
    if (!c)
        sl_panic("controller: out of memory");
    c->m = m;
    list_init(&c->awaited);
    c->probes = probes_create(m->r);
    c->surveys = log_surveys_create(m);
    timer_init(&c->tick, on_tick);
    timer_set(m->r, &c->tick, reactor_now(m->r) + TICK_MS * MS);
}

void control_activate(struct meta *m)
{
    control_start(m);
    struct control *c = m->control;
    const struct meta_image *img = &m->image->pub;
    uint64_t now = reactor_now(m->r);
    int64_t term = SL_MAX(cfg_int(m->cfg, CFG_BROKER_SESSION_TIMEOUT_MS), (int64_t)TICK_MS);
    sessions_begin(&c->sessions, img, (uint64_t)term * MS, now);
    c->sessions.balance_interval =
        cfg_bool(m->cfg, CFG_AUTO_LEADER_REBALANCE_ENABLE) ? balance_interval(m) : 0;
    c->leaderless_at = now;
    c->repeat_at = now + REPEAT_MS * MS;
    features_check_elr(m);
    c->balance_at = now + balance_interval(m);
    // The last controller may have crashed, and been a broker too.
    for (uint32_t i = 0; i < img->brokers_n; i++)
        probes_suspect(c->probes, img->brokers[i].id);
}

void control_stop(struct meta *m)
{
    if (!m->control)
        return;
    timer_cancel(m->r, &m->control->tick);
    m->control->stopped = true;
    awaited_review(m, &m->control->sessions, &m->control->awaited, false);
    log_surveys_end(m->control->surveys);
    probes_end(m->control->probes);
}

void control_destroy(struct meta *m)
{
    if (!m->control)
        return;
    probes_destroy(m->control->probes);
    log_surveys_destroy(m->control->surveys);
    sessions_free(&m->control->sessions);
    free(m->control);
    m->control = NULL;
}
