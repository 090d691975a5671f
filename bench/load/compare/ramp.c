// The session that searches for the highest rate, or for a replay's highest scale. It runs the steps that capacity/search.h orders.
#include "bench/load/compare/compare_private.h"

#include <math.h>
#include <signal.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "bench/load/bounds.h"
#include "bench/load/capacity/defaults.h"
#include "bench/load/capacity/room.h"
#include "bench/load/capacity/step.h"
#include "bench/load/load.h"
#include "bench/load/replay/replay.h"
#include "bench/load/unused.h"
#include "engine/base/must.h"

static const double CLOSING_SHARE =
    1 / 12.0; // of the time limit, for a cluster that hangs, the report and the deletions
static const double CLOSING_S = 60; // they get at least so long, however short the limit is
static const double FREEING_S = 75; // a broker removes a deleted topic's files after a minute
static const double HEALTH_SHARE =
    0.25; // of the time that is left, at most, for replicas to catch up after an overload
static const double CROWDED_SHARE = 0.75; // of the machine's cores, from which threads wait for each other
static const double QUOTA_WINDOW_S = 11;  // by default, a quota forgets what is older
// For the estimate: steps of a usual search, and the seconds that one needs to connect and to form groups.
enum { USUAL_WARM_STEPS = 4, USUAL_STEPS = 10, CONNECT_S = 1, JOIN_S = 3 };
enum { POLL_US = 250000, CLOSING_TIMEOUT_MS = 8000 };

struct ramp {
    struct session *session;
    struct plan *plan;
    struct capacity result;
    struct search search;
    struct search_order order;
    struct room rooms[2];
    double began, renewed;     // by clock_s; the topics were last deleted at the second, or it is 0
    double throttled_until[2]; // likewise
    bool bounds_met, has_run[2];
    struct sbuf bounds;                            // as judged at the latest step
    struct plan *leftovers[2][CAPACITY_STEPS_MAX]; // of the steps whose groups are still to be deleted
    uint32_t leftovers_n[2];
};

static double clock_s(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static double elapsed_s(const struct ramp *r)
{
    return clock_s() - r->began;
}

static double left_s(const struct ramp *r)
{
    return r->search.rules.limit_s - elapsed_s(r);
}

static struct contender *contender_of(const struct ramp *r, uint32_t side)
{
    return &r->session->contenders[0][side];
}

static const char *unit_name(const struct ramp *r)
{
    static const char *const NAMES[] = {[CAPACITY_RECORDS] = "records/s",
                                        [CAPACITY_OFFSETS] = "offsets/s",
                                        [CAPACITY_TRANSACTIONS] = "transactions/s",
                                        [CAPACITY_SCALE] = "times"};
    return NAMES[r->result.unit];
}

// ---- the time limit -------------------------------------------------------------------------------------------------
static char last_words[512];

static void on_alarm(int number)
{
    (void)number;
    ssize_t ignored = write(STDERR_FILENO, last_words, strlen(last_words));
    (void)ignored;
    _exit(1);
}

// Each request has a timeout, but a cluster that responds very slowly can draw out any number of them.
static void end_at(const struct ramp *r, double seconds)
{
    if (isinf(seconds))
        return;
    (void)snprintf(last_words, sizeof(last_words),
                   "\nsluice bench: the time is up (ramp.limit.s), and a cluster does not respond. Topics "
                   "and groups with "
                   "%016llx in their names may be left: remove them with `sluice topic delete` and `sluice "
                   "group delete`\n",
                   (unsigned long long)r->session->tag);
    sigaction(SIGALRM, &(struct sigaction){.sa_handler = on_alarm}, NULL);
    alarm((unsigned)fmax(seconds - elapsed_s(r), 1));
}

// ---- before the first step ------------------------------------------------------------------------------------------
static int inspect(const struct ramp *r, uint32_t side, struct target *out)
{
    const struct compare_config *config = r->session->config;
    struct plan *plan = plan_copy(r->plan);
    char err[1024];
    SL_ASSERT(plan_set(plan, "brokers", config->brokers[side], err, sizeof(err)) == 0);
    int rc = target_inspect(plan, config->security[side], out, err, sizeof(err));
    plan_free(plan);
    if (rc && r->session->result.loads_n)
        return compare_fail(contender_of(r, side), err);
    if (rc)
        load_say("%s: %s", config->brokers[side], err);
    return rc != 0;
}

// Returns 2 after a message if the load cannot be searched.
static int check_load(const struct ramp *r)
{
    const struct compare_config *config = r->session->config;
    const char *why = compare_unsuitable_topic(r->plan, config->alone);
    char err[1024];
    if (!why && r->plan->ramp_kept_bytes && !strstr(r->plan->topic_config, "retention."))
        why = "ramp.kept.bytes needs retention: add topic.config=retention.bytes=N or retention.ms=N";
    if (!why && !r->plan->recorded && plan_check(r->plan, err, sizeof(err)))
        why = err;
    if (!why && config->schedules && schedule_fit(config->schedules, r->plan, err, sizeof(err)))
        why = err;
    if (why)
        load_say("%s", why);
    return why ? 2 : 0;
}

static void put_time(double seconds, struct sbuf *out)
{
    sbuf_printf(out, seconds < 120 ? "%.0f s" : "%.0f minutes", ceil(seconds < 120 ? seconds : seconds / 60));
}

static void announce(const struct ramp *r, const struct search_rules *rules)
{
    double limit_s = rules->limit_s;
    const struct capacity *c = &r->result;
    double warm = fmin(fmax(USUAL_WARM_STEPS, rules->warm_least), rules->warm_most), rounds = c->rounds + 1;
    double loaded_s = warm * rules->warm_s + USUAL_STEPS * c->step_s + rounds * c->round_s;
    double idle_s = (warm + USUAL_STEPS + rounds) * (CONNECT_S + (plan_has_groups(r->plan) ? JOIN_S : 0));
    double rate = c->unit == CAPACITY_SCALE ? 1 : c->unit == CAPACITY_TRANSACTIONS ? 1e3 : 1e5;
    struct sbuf time = {0};
    put_time(fmin(c->sides_n * (loaded_s + idle_s), limit_s), &time);
    if (!isinf(limit_s)) {
        sbuf_puts(&time, ", and at most ");
        put_time(limit_s, &time);
    }
    load_say("the search for the highest rate with a p99 of at most %g ms takes about %s", c->bound_ms,
             sbuf_cstr(&time));
    sbuf_free(&time);
    for (uint32_t side = 0; side < c->sides_n; side++) {
        const struct room *room = &r->rooms[side];
        load_say("%s: it overloads this cluster, and writes about %.1f GB%s for each %.0f %s that it "
                 "sustains; it keeps at "
                 "most %.2f GB on a broker, %s",
                 contender_of(r, side)->label, loaded_s * rate * room->bytes / 1e9,
                 r->plan->compression ? " before compression" : "", rate, unit_name(r),
                 room_broker_bytes(room) / 1e9,
                 room->first.free_bytes < 0 ? "whose free space is unknown (DescribeLogDirs)"
                 : room->first.neighbours   ? "so half of the free space if the brokers share a disk"
                                            : "half of the free space");
        if (room->bounded)
            load_say("%s: with ramp.kept.bytes that holds only if retention deletes in time; otherwise a "
                     "step can fill "
                     "the disk. Check log.retention.check.interval.ms and file.delete.delay.ms",
                     contender_of(r, side)->label);
    }
}

static int measure_rooms(struct ramp *r, const struct target *targets, struct search_rules *rules)
{
    double longest_s = fmax(rules->warm_s, fmax(r->result.step_s, r->result.round_s));
    char err[1024];
    for (uint32_t side = 0; side < r->result.sides_n; side++) {
        struct contender *k = contender_of(r, side);
        if (room_init(&r->rooms[side], &targets[side], k->plan, r->session->config->replay, err,
                      sizeof(err))) {
            load_say("%s", err);
            return 2;
        }
        rules->room[side] = room_highest_rate(&r->rooms[side], longest_s);
        if (rules->room[side] < rules->lowest)
            return compare_fail(k, "its disks have no room for a step at the lowest rate");
    }
    return 0;
}

// Returns 2 after a message if not even a search that holds at its first rate could end in time.
static int check_time(const struct ramp *r, const struct search_rules *rules)
{
    const struct capacity *c = &r->result;
    double least_s = c->sides_n * (rules->warm_least * rules->warm_s + c->step_s + c->rounds * c->round_s);
    if (least_s <= (1 - CLOSING_SHARE) * rules->limit_s)
        return 0;
    load_say("ramp.limit.s=%g: the shortest search takes %.0f s: raise it, or shorten the steps, --rounds or "
             "--warm",
             rules->limit_s, ceil(least_s / (1 - CLOSING_SHARE)));
    return 2;
}

// The report and the room on the disks depend on the partitions and replicas of a topic that exists.
static int learn_topic(struct ramp *r)
{
    const struct compare_config *config = r->session->config;
    struct load l = {.plan = r->plan, .security = config->security[0], .quiet = config->quiet};
    SL_ASSERT(plan_set(r->plan, "brokers", config->brokers[0], l.err, sizeof(l.err)) == 0);
    int status = load_run(&l);
    if (l.err[0])
        load_say("%s", l.err);
    return status;
}

static int prepare(struct ramp *r)
{
    struct session *s = r->session;
    const struct compare_config *config = s->config;
    struct target targets[2] = {{.brokers = UINT32_MAX}, {.brokers = UINT32_MAX}};
    defaults_load(r->plan, 1);
    int status = check_load(r);
    for (uint32_t side = 0; side < r->result.sides_n && !status; side++)
        status = inspect(r, side, &targets[side]);
    defaults_load(r->plan, SL_MIN(targets[0].brokers, targets[1].brokers));
    status = status || r->plan->create ? status : learn_topic(r);
    if (status)
        return status;
    unused_warn(r->plan);
    compare_add(s, NULL, NULL, r->plan);
    status = config->replay ? compare_replay_admit(s) : 0;
    // All topics first: a cluster that cannot take the load shows at once.
    for (uint32_t side = 0; side < r->result.sides_n && !status; side++)
        status = compare_run_once(contender_of(r, side), contender_of(r, side)->plan, NULL);
    struct search_rules rules = defaults_rules(r->plan, config->warm_given ? config->warm_s : -1, &r->result);
    status = status ? status : measure_rooms(r, targets, &rules);
    status = status ? status : check_time(r, &rules);
    if (status)
        return status;
    r->result.end_to_end = step_is_end_to_end(contender_of(r, 0)->plan);
    if (config->replay)
        rules.highest = fmin(rules.highest, replay_scale_max(config->replay));
    if (!config->quiet)
        announce(r, &rules);
    double limit_s = rules.limit_s;
    rules.limit_s *= 1 - CLOSING_SHARE;
    end_at(r, fmax(limit_s - 1, rules.limit_s + CLOSING_S));
    search_init(&r->search, &rules, &r->result);
    return 0;
}

// ---- a step ---------------------------------------------------------------------------------------------------------
// One cluster's JSON is that of its latest run, with the steps and the result of the whole search. Bounds apply to the same.
static void report_as_one_run(struct ramp *r, const struct conduct *latest)
{
    const struct capacity_side *side = &r->result.sides[0];
    struct conduct *c = memcpy(must_calloc(1, sizeof(*c)), latest, sizeof(*c));
    c->ramp_best = side->rate;
    c->searched = true;
    for (const struct capacity_step *s = side->steps; s < side->steps + side->steps_n; s++)
        if (s->phase != CAPACITY_WARM && c->steps_n < SL_ARRAY_LEN(c->steps))
            c->steps[c->steps_n++] = (struct conduct_step){.rate = s->offered,
                                                           .achieved = s->achieved,
                                                           .p50 = (uint64_t)llround(s->p50_ms * 1e3),
                                                           .p99 = (uint64_t)llround(s->p99_ms * 1e3),
                                                           .p999 = (uint64_t)llround(s->p999_ms * 1e3),
                                                           .max = (uint64_t)llround(s->max_ms * 1e3),
                                                           .good = s->failure == CAPACITY_SUSTAINED};
    sbuf_reset(&r->session->result.run_json);
    sbuf_reset(&r->bounds);
    report_json(c, &r->session->result.run_json);
    r->bounds_met = bounds_judge(c, &r->bounds, NULL);
    free(c);
}

static void say_step(const struct ramp *r, const struct contender *k, const struct capacity_step *step)
{
    const struct search_order *o = &r->order;
    if (o->phase == CAPACITY_WARM)
        load_say("%s: warming at %.10g %s: it carried %.*f", k->label, o->rate, unit_name(r),
                 r->result.unit == CAPACITY_SCALE ? 2 : 0, fmin(step->achieved, step->consumed));
    else
        load_say("%s: %s %.10g %s: p99 %.2f ms, %s%s", k->label,
                 o->phase == CAPACITY_SEARCH ? "trying" : "confirming", o->rate, unit_name(r), step->p99_ms,
                 step_verdict(step), step->generator ? ", perhaps because of the generator" : "");
}

// Process ids show that the brokers are on this machine. A generator that is pinned to some cores probably has them to itself.
static bool is_crowded(const struct conduct *c)
{
    const char *pids = c->run->plan->pids;
    return pids && pids[0] && c->cost.has[COST_CORES] && c->cores == sysconf(_SC_NPROCESSORS_ONLN) &&
           c->cost.figures[COST_CORES] + c->cpu_s / fmax(c->seconds, 1e-9) >= CROWDED_SHARE * c->cores;
}

// A quota would charge the next step for a burst of this one, until the end of its window. But after a whole window it allows ten
// seconds' worth at once, on which a shorter step would sustain far more than the quota.
static double quota_wait_s(const struct ramp *r, const struct conduct *c)
{
    double throttle_s = (double)SL_MAX(c->total.throttle_max_ms, c->drained.throttle_max_ms) / 1e3;
    return fmin(r->result.step_s, r->result.round_s) >= QUOTA_WINDOW_S - 1 ? QUOTA_WINDOW_S
                                                                           : fmin(throttle_s, QUOTA_WINDOW_S);
}

static int keep_step(const struct conduct *c, void *arg)
{
    struct contender *k = arg;
    struct ramp *r = k->session->ramp;
    const struct plan *p = c->run->plan;
    // A run deletes its own groups, unless the cluster was behind at its end. A replay's are deleted as in any comparison.
    if (!p->recorded && plan_has_groups(p) && (c->unacknowledged || !plan_has_own_groups(p)))
        r->leftovers[k->side][r->leftovers_n[k->side]++] = plan_copy(p);
    if (compare_check_faults(c, k))
        return 1;
    struct capacity_step step = step_of(c);
    step.crowded = is_crowded(c);
    if (!c->total.ack.count && step.failure == CAPACITY_SUSTAINED && r->order.phase != CAPACITY_WARM)
        return compare_fail(k, p->recorded ? "no batch was due in the measured time: raise duration.s"
                                           : "no record was due in the measured time: raise ramp.step.s");
    r->throttled_until[k->side] = step.throttled ? clock_s() + quota_wait_s(r, c) : 0;
    search_add(&r->search, elapsed_s(r), step);
    compare_keep_run(k->result, k->load, k->side, c);
    if (c->failed[CHECK_COMPRESSION][0])
        compare_warn_once(k, "", c->failed[CHECK_COMPRESSION]);
    if (r->result.sides_n == 1 && !p->recorded)
        report_as_one_run(r, c);
    if (!k->session->config->quiet)
        say_step(r, k, &step);
    return 0;
}

// Both sides' topics go, because the clusters may share a disk.
static int renew_topics(struct ramp *r)
{
    if (!r->session->config->quiet)
        load_say("deleting the topics, to make room on the disks");
    int status = compare_drop(r->session, 0);
    r->renewed = clock_s();
    r->result.renewals++;
    for (uint32_t side = 0; side < r->result.sides_n && !status; side++) {
        r->rooms[side].deleted += r->rooms[side].written;
        r->rooms[side].written = 0;
        status = compare_run_once(contender_of(r, side), contender_of(r, side)->plan, NULL);
    }
    return status;
}

static bool is_freeing(const struct ramp *r)
{
    return r->renewed > 0 && clock_s() < r->renewed + FREEING_S;
}

static int check_room(struct ramp *r, bool *fits)
{
    const struct search_order *o = &r->order;
    struct target now;
    if (!is_freeing(r))
        r->rooms[o->side].deleted = 0;
    int status = inspect(r, o->side, &now);
    *fits = !status && room_fits(&r->rooms[o->side], &now, o->rate, o->seconds);
    return status;
}

// Topics go only when they must, because a broker that frees their files and memory can be slower for minutes.
static int make_room(struct ramp *r, bool *fits)
{
    const struct search_order *o = &r->order;
    int status = check_room(r, fits);
    if (status || *fits || r->session->config->keep_topics || !r->plan->create)
        return status;
    status = renew_topics(r);
    double until = clock_s() + fmin(FREEING_S, left_s(r) - o->seconds);
    for (bool first = true; !status && !*fits && (first || clock_s() < until) && !load_interrupted();
         first = false) {
        usleep(POLL_US);
        status = check_room(r, fits);
    }
    return status;
}

static int run_step(struct ramp *r)
{
    const struct search_order *o = &r->order;
    struct contender *k = contender_of(r, o->side);
    char group[256], err[64];
    bool fits;
    int status = make_room(r, &fits);
    if (status || load_interrupted())
        return 1;
    if (!fits && is_freeing(r)) { // The time limit has cut the wait for room short.
        search_stop(&r->search, o->side, CAPACITY_TIME);
        return 0;
    }
    if (!fits) {
        bool goes_on = search_refuse(&r->search, CAPACITY_DISK);
        load_say(
            "%s: its search %s, because the next step would leave less than half of the space that was free",
            k->label, goes_on ? "goes no higher" : "ends");
        return 0;
    }
    while (clock_s() < r->throttled_until[o->side] && left_s(r) > o->seconds && !load_interrupted())
        usleep(POLL_US);
    compare_await_health(k, fmin(r->session->config->settle_s, HEALTH_SHARE * (left_s(r) - o->seconds)));
    struct plan *plan = plan_copy(k->plan);
    defaults_step(plan, o);
    if (plan->group[0] && !plan->recorded) { // a new one has no backlog of an earlier step
        (void)snprintf(group, sizeof(group), "%.160s-%016llx-%c%u", k->plan->group,
                       (unsigned long long)r->session->tag, 'a' + o->side, r->result.sides[o->side].steps_n);
        SL_ASSERT(plan_set(plan, "group", group, err, sizeof(err)) == 0);
    }
    r->has_run[o->side] = true;
    r->rooms[o->side].written += o->rate * o->seconds;
    status = load_interrupted() || compare_run_once(k, plan, keep_step);
    plan_free(plan);
    return status;
}

// ---- the whole ------------------------------------------------------------------------------------------------------
// One failure ends it for that side, because each further one could cost a timeout.
static void delete_groups(struct ramp *r, uint32_t side)
{
    const struct contender *k = contender_of(r, side);
    bool ok = true;
    if (r->plan->committers && r->has_run[side])
        ok = target_delete_groups(k->plan, k->security, (uint32_t)k->plan->groups, committer_group);
    for (uint32_t i = 0; i < r->leftovers_n[side]; i++) {
        struct plan *p = r->leftovers[side][i];
        p->timeout_ms = k->plan->timeout_ms;
        ok = ok &&
             target_delete_groups(p, k->security,
                                  (uint32_t)p->subscriptions * plan_groups_per_subscription(p), member_group);
        plan_free(p);
    }
}

// After a failure a cluster may hang, and its timeouts must leave time for the other one.
static void clean_up(struct session *s)
{
    struct ramp *r = s->ramp;
    bool may_hang = s->result.failed && !load_interrupted();
    for (uint32_t side = 0; side < r->result.sides_n && s->result.loads_n; side++) {
        struct plan *p = contender_of(r, side)->plan;
        p->timeout_ms = may_hang ? SL_MIN(p->timeout_ms, (int64_t)CLOSING_TIMEOUT_MS) : p->timeout_ms;
        delete_groups(r, side);
    }
}

int compare_ramp(struct session *s, const struct plan *given)
{
    struct ramp *r = s->ramp = must_calloc(1, sizeof(*r));
    struct capacity *result = &r->result;
    r->session = s;
    r->began = clock_s();
    r->plan = plan_copy(given);
    r->plan->groups_tag = s->tag;
    r->bounds_met = true;
    result->facts = &s->result;
    result->plan = r->plan;
    result->sides_n = compare_sides(&s->result);
    result->unit = step_unit(given);
    result->bound_ms = given->ramp_p99_ms;
    result->rounds = s->config->rounds ? s->config->rounds : DEFAULTS_ROUNDS;
    s->result.capacity = result;
    s->clean_up = clean_up;
    int status = prepare(r);
    while (!status && search_next(&r->search, elapsed_s(r), &r->order))
        status = run_step(r);
    if (r->search.result)
        search_finish(&r->search);
    result->seconds = elapsed_s(r);
    sbuf_puts(&s->result.notes, sbuf_cstr(&r->bounds));
    if (!r->bounds_met && s->config->json && strcmp(s->config->json, "-") == 0)
        (void)fputs(sbuf_cstr(&r->bounds), stderr);
    bool confirmed = result->sides[0].rate > 0 && result->sides[result->sides_n - 1].rate > 0;
    status = compare_close(s, status);
    alarm(0);
    status = status ? status : !r->bounds_met ? BOUNDS_MISSED : !confirmed ? CHECKS_FAILED : 0;
    sbuf_free(&r->bounds);
    plan_free(r->plan);
    free(r);
    return status;
}
