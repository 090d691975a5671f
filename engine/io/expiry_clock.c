#include "engine/io/expiry_clock.h"

#include "engine/base/log.h"
#include "engine/base/time_units.h"
#include "engine/io/reactor_private.h"

#include <stdio.h>
#include <stdlib.h>

enum { SECOND_MS = SECOND / MS, MINUTE_MS = MINUTE / MS, HOUR_MS = HOUR / MS, DAY_MS = DAY / MS };
enum { SPAN_MAX = 32, REMIND_MS = 10 * MINUTE_MS };

static struct clock_reading of_turn(const struct reactor *r)
{
    return (struct clock_reading){(int64_t)(reactor_now(r) / MS), reactor_wall_ms(r)};
}

struct clock_reading expiry_clock_read(struct reactor *r)
{
    return (struct clock_reading){(int64_t)(io_now_ns(r->io) / MS), io_wall_ms(r->io)};
}

// The state is read first and written last: a reader that finds the clock checked has the range of that check.
static struct clock_range range_of(const struct shared_clock *c)
{
    bool unchecked = c->state == CLOCK_UNCHECKED;
    return (struct clock_range){c->earliest, c->latest, c->tolerance, unchecked};
}

int64_t expiry_now_ms(const struct reactor *r)
{
    const struct shared_clock *c = &r->group->clock;
    return c->tolerance ? clock_range_expiry(range_of(c), of_turn(r)) : reactor_wall_ms(r);
}

int64_t expiry_stamp_ms(const struct reactor *r)
{
    const struct shared_clock *c = &r->group->clock;
    return c->tolerance ? clock_range_stamp(range_of(c), of_turn(r)) : reactor_wall_ms(r);
}

// ---- reports ----------------------------------------------------------------------------------------------------------------
struct clock_status expiry_clock_status(const struct reactor *r)
{
    const struct shared_clock *c = &r->group->clock;
    struct clock_reading now = of_turn(r);
    return (struct clock_status){.state = c->state,
                                 .suspect = c->suspect,
                                 .difference_ms = c->difference,
                                 .wait_ms = c->wait,
                                 .steady_ms = c->tolerance ? now.monotonic + c->steady : now.wall};
}

const char *clock_state_name(enum clock_state state)
{
    static const char *const NAMES[] = {"trusted", "unchecked", "resumed", "leaped", "disagrees"};
    return NAMES[state];
}

static const char *span(int64_t ms, char out[SPAN_MAX])
{
    static const struct {
        long long ms;
        const char *name;
    } UNITS[] = {{DAY_MS, "days"}, {HOUR_MS, "h"}, {MINUTE_MS, "min"}, {SECOND_MS, "s"}};
    size_t i = 0;
    while (i + 1 < SL_ARRAY_LEN(UNITS) && llabs(ms) < 2 * UNITS[i].ms)
        i++;
    (void)snprintf(out, SPAN_MAX, "%lld %.4s", (llabs(ms) + UNITS[i].ms / 2) / UNITS[i].ms, UNITS[i].name);
    return out;
}

void clock_status_print(const struct clock_status *s, char out[CLOCK_TEXT_MAX])
{
    char by[SPAN_MAX], wait[SPAN_MAX];
    const char *side = s->difference_ms > 0 ? "ahead of" : "behind";
    if (s->state == CLOCK_TRUSTED)
        (void)snprintf(out, CLOCK_TEXT_MAX, "the clock is trusted, and expiry follows it");
    else if (s->state == CLOCK_UNCHECKED)
        (void)snprintf(
            out, CLOCK_TEXT_MAX,
            "the clock has not been compared with most other nodes' or the last run's, so expiry by "
            "time is delayed for up to an hour. If the clock is right, run `sluice clock accept`");
    else if (s->state == CLOCK_DISAGREES)
        (void)snprintf(out, CLOCK_TEXT_MAX,
                       "the clock is %s %s the other nodes', and expiry uses the earlier time. Correct the "
                       "clock that is wrong: `sluice clock show` lists them",
                       span(s->difference_ms, by), side);
    else
        (void)snprintf(
            out, CLOCK_TEXT_MAX,
            "the clock is %s %s %s, and expiry uses the earlier time. If the clock is wrong, correct "
            "it. Otherwise it takes effect %s%s, or with `sluice clock accept`",
            span(s->difference_ms, by), side,
            s->state == CLOCK_RESUMED ? "the end of the last run" : "its time before a leap",
            s->wait_ms ? "in " : "together with most other nodes'", s->wait_ms ? span(s->wait_ms, wait) : "");
}

// ---- the owner --------------------------------------------------------------------------------------------------------------
struct steady_clock *expiry_clock_rules(struct reactor *r)
{
    return &r->group->clock.rules;
}

// Every cluster node starts unchecked, and a night's downtime is usual too.
static bool is_suspect(const struct shared_clock *c, enum clock_state state, int64_t now)
{
    if (state == CLOCK_UNCHECKED)
        return now - c->began_at > MINUTE_MS;
    return state == CLOCK_RESUMED ? c->difference > DAY_MS : state != CLOCK_TRUSTED;
}

static void log_status(struct reactor *r, int64_t now)
{
    struct shared_clock *c = &r->group->clock;
    struct clock_status s = expiry_clock_status(r);
    char text[CLOCK_TEXT_MAX];
    bool due = s.state != c->logged || (s.suspect && now - c->logged_at >= REMIND_MS);
    if (!due || (s.state == CLOCK_UNCHECKED && !s.suspect))
        return;
    c->logged = s.state;
    c->logged_at = now;
    clock_status_print(&s, text);
    sl_log(s.suspect ? SL_WARN : SL_INFO, "clock", "%s state=%s difference_ms=%lld", text,
           clock_state_name(s.state), (long long)s.difference_ms);
}

void expiry_clock_publish(struct reactor *r)
{
    struct shared_clock *c = &r->group->clock;
    struct clock_reading now = expiry_clock_read(r);
    steady_tick(&c->rules, now);
    struct clock_range range = steady_range(&c->rules);
    enum clock_state state = steady_state(&c->rules, now);
    SL_ASSERT(range.tolerance > 0);
    if (!c->tolerance)
        c->began_at = now.monotonic;
    c->earliest = range.earliest;
    c->latest = range.latest;
    c->tolerance = range.tolerance;
    c->steady = c->rules.offset;
    c->difference = clock_range_difference(range, now);
    c->wait = steady_wait_left(&c->rules);
    c->suspect = is_suspect(c, state, now.monotonic);
    c->state = state;
    log_status(r, now.monotonic);
}
