// See script.h.
#include "tests/sim/script.h"

#include <stdio.h>
#include <string.h>

#include "engine/base/point.h"
#include "engine/io/fiber.h"
#include "tests/sim/steer.h"
#include "tests/sim/story.h"
#include "tests/sim/alarms.h"

// The linker defines the bounds of the section.
extern const char *points_begin[] __asm__("__start_sl_points");
extern const char *points_end[] __asm__("__stop_sl_points");

enum { ALWAYS_PPM = 1000000 };
static const uint64_t PATIENCE_NS = 500 * MS;

static struct {
    struct run *r;
    struct steer_item steps[STEER_ITEMS];
    int n, next;
    bool waits; // for a timer
    bool over;
    enum script_request request;
    uint64_t hold_ns; // of the fiber that is at the point
} script;

static void advance(void);

// ---- actions -----------------------------------------------------------------------------------------------------------------
static void timer_fired(void *arg)
{
    script.waits = false;
    advance();
}

static void wait_exactly(uint64_t ns)
{
    script.waits = true;
    sim_at(script.r->w, ns, timer_fired, NULL);
}

static void wait_up_to(uint64_t ns)
{
    wait_exactly(sl_rand_range(script.r->rng, 0, ns));
}

static void hold(uint64_t ns)
{
    script.hold_ns = ns;
}

static void delay_commits(uint64_t ns)
{
    sim_world_faults(script.r->w)->writes_wait_until = sim_now_ns(script.r->w) + ns;
}

static void delay_ring(uint64_t ns)
{
    sim_world_faults(script.r->w)->ring_waits_until = sim_now_ns(script.r->w) + ns;
}

static void fill_disk(void)
{
    sim_world_faults(script.r->w)->enospc = ALWAYS_PPM; // deletions do not help
}

static void fail_reads(void)
{
    sim_world_faults(script.r->w)->eio_read = ALWAYS_PPM;
    alarms_allow(script.r->host, ALARM_WHOLE_DISK, ALARM_SEGMENT | ALARM_AUXILIARY);
}

static void lose_syncs(void)
{
    sim_world_faults(script.r->w)->lost_sync = ALWAYS_PPM;
}

static void fail_other_write(void)
{
    sim_disk_fail_other_write(script.r->host);
}

static void fail_write_back(void)
{
    sim_disk_fail_write_back(script.r->host);
}

void script_heal(void)
{
    struct sim_faults *f = sim_world_faults(script.r->w);
    f->eio_read = f->lost_sync = f->enospc = 0;
    f->writes_wait_until = f->ring_waits_until = 0;
}

static void end(void)
{
    script.over = true;
}

static const struct action {
    const char *name;
    void (*timed)(uint64_t ns); // the step is NAME=MILLISECONDS
    void (*plain)(void);
    enum script_request request;
} ACTIONS[] = {
    {"wait", .timed = wait_exactly},
    {"within", .timed = wait_up_to},
    {"hold", .timed = hold},
    {"delay-commits", .timed = delay_commits},
    {"delay-ring", .timed = delay_ring},
    {"fill-disk", .plain = fill_disk},
    {"fail-reads", .plain = fail_reads},
    {"lose-syncs", .plain = lose_syncs},
    {"fail-other-write", .plain = fail_other_write},
    {"fail-write-back", .plain = fail_write_back},
    {"heal", .plain = script_heal},
    {"end", .plain = end},
    {"kill", .request = SCRIPT_KILL},
    {"power-cut", .request = SCRIPT_POWER_CUT},
    {"stop", .request = SCRIPT_STOP},
    {"delete-topic", .request = SCRIPT_DELETE_TOPIC},
};

static const struct action *action_of(const struct steer_item *step)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(ACTIONS); i++)
        if (!strcmp(ACTIONS[i].name, step->name))
            return &ACTIONS[i];
    return NULL;
}

// ---- playing -----------------------------------------------------------------------------------------------------------------
bool script_is_playing(void)
{
    return script.n > 0 && !script.over && !script.r->calm;
}

static bool is_ready(void)
{
    return script_is_playing() && !script.waits && !script.request;
}

static const struct steer_item *take_step(void)
{
    const struct steer_item *step = &script.steps[script.next];
    run_say(script.r, "  script: %s", step->name);
    script.next = (script.next + 1) % script.n;
    return step;
}

// The first step is a point, so this ends.
static void advance(void)
{
    const struct action *a;
    while (is_ready() && (a = action_of(&script.steps[script.next]))) {
        uint64_t ms = take_step()->value;
        script.request = a->request;
        if (a->timed)
            a->timed(ms * MS);
        if (a->plain)
            a->plain();
    }
}

static void point_reached(const char *name)
{
    if (!is_ready() || strcmp(script.steps[script.next].name, name) != 0)
        return;
    (void)take_step();
    script.hold_ns = 0;
    advance();
    if (script.hold_ns)
        fiber_sleep(script.hold_ns);
}

void script_start(struct run *r)
{
    script.r = r;
    sl_point_hook = script.n > 0 ? point_reached : NULL;
}

bool script_take(enum script_request what)
{
    if (script.request != what)
        return false;
    script.request = SCRIPT_NOTHING;
    advance();
    return true;
}

static enum script_request ending(void)
{
    return script.request == SCRIPT_DELETE_TOPIC ? SCRIPT_NOTHING : script.request;
}

struct condition {
    bool (*done)(void *arg);
    void *arg;
};

static bool is_due(void *arg)
{
    const struct condition *c = arg;
    return ending() || (c->done && c->done(c->arg));
}

enum script_request script_run(uint64_t max_ns, bool (*done)(void *arg), void *arg)
{
    sim_run(script.r->w, max_ns, is_due, &(struct condition){done, arg});
    enum script_request how = ending();
    return how && script_take(how) ? how : SCRIPT_NOTHING;
}

enum script_request script_serve(void)
{
    SL_POINT("serving");
    for (int reached = -1; script.next > reached || script.waits;) {
        reached = script.next;
        enum script_request how = script_run(PATIENCE_NS, NULL, NULL);
        if (how)
            return how;
    }
    run_say(script.r, "  script: %s is not reached", script.steps[script.next].name);
    script.next = 0;
    script.request = SCRIPT_NOTHING;
    return SCRIPT_POWER_CUT;
}

// ---- loading -----------------------------------------------------------------------------------------------------------------
// NULL: nothing is wrong with step `i`.
static const char *fault_of_step(int i)
{
    const struct steer_item *step = &script.steps[i];
    const struct action *a = action_of(step);
    if (!a && !steer_is_among(step->name, points_begin, points_end))
        return "must be a point or an action that --help lists";
    if (a && (i == 0 || (a->timed == hold && action_of(step - 1))))
        return "must follow a point";
    if (step->has_value != (a && a->timed))
        return step->has_value ? "takes no number" : "needs a number of milliseconds";
    return NULL;
}

bool script_load(const char *list)
{
    script.n = steer_split(list, script.steps);
    for (int i = 0; i < script.n; i++) {
        const char *fault = fault_of_step(i);
        if (fault) {
            fprintf(stderr, "--script %s: %s\n", script.steps[i].name, fault);
            return false;
        }
    }
    return script.n >= 0;
}

void script_print_names(void)
{
    steer_print_among("points of --script", points_begin, points_end);
    fprintf(stderr, "actions of --script:\n");
    for (size_t i = 0; i < SL_ARRAY_LEN(ACTIONS); i++)
        fprintf(stderr, "  %s%s\n", ACTIONS[i].name, ACTIONS[i].timed ? "=MS" : "");
}
