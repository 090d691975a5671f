#include "bench/load/capacity/search.h"

#include <math.h>

static const double FASTER = 1.05; // a smaller gain in a warm-up is noise
static const double OVERLOAD = 2;  // a warm-up offers so many times what the side has carried
static const double RELENT =
    3; // but it offers at most so many times less than before, because a cold side carries next to nothing
static const double WARM_SHARE = 0.33; // of the time limit
static const double FIRST_SHARE = 0.7; // of what the warm-up carried
static const double STRIDE_MAX = 4;
static const double LOWER = 0.9, LOWER_HURRIED = 0.8; // after a failed confirmation
static const double MARGIN = 1.1; // by which a winner's rate exceeds every rate that the other side has held
enum { STEADY_STEPS = 3, COARSE_GRID = 24 };
enum { ATTEMPTS_RESERVED = 3 }; // confirmations of each side, for which the search leaves time

void search_init(struct search *s, const struct search_rules *rules, struct capacity *result)
{
    SL_ASSERT(rules->first > 0 || (rules->overloads && rules->warm_least));
    *s = (struct search){.rules = *rules, .result = result};
    for (uint32_t side = 0; side < 2; side++)
        s->sides[side].done = side >= result->sides_n;
}

// ---- rates ----------------------------------------------------------------------------------------------------------
// To the digits that tell the grid's rates apart.
static double rounded(const struct search *s, double rate)
{
    double exponent = floor(log10(rate)) - (s->rules.grid > COARSE_GRID ? 2 : 1);
    return exponent < 0 ? round(rate * pow(10, -exponent)) / pow(10, -exponent)
                        : round(rate / pow(10, exponent)) * pow(10, exponent);
}

// On a common grid the result does not depend on where a search began.
static double on_grid(const struct search *s, double rate)
{
    return rounded(s, pow(10, round(log10(rate) * s->rules.grid) / s->rules.grid));
}

static double highest(const struct search *s, uint32_t side)
{
    double room = s->rules.room[side];
    return room < s->rules.highest ? fmin(rounded(s, room), s->rules.highest) : s->rules.highest;
}

static double allowed(const struct search *s, uint32_t side, double rate)
{
    return fmin(fmax(rate, s->rules.lowest), highest(s, side));
}

static double carried(const struct capacity_step *step)
{
    return fmin(step->achieved, step->consumed);
}

static bool kept_up(const struct capacity_step *step)
{
    return step->failure == CAPACITY_SUSTAINED || step->failure == CAPACITY_SLOW;
}

// ---- the warm-up ----------------------------------------------------------------------------------------------------
// A side that carries all that it is offered can only show its speed in its latency.
static bool is_faster(const struct capacity_step *a, const struct capacity_step *b)
{
    return carried(a) > FASTER * carried(b) || (kept_up(a) && kept_up(b) && FASTER * a->p50_ms < b->p50_ms);
}

// Neither of the last two steps was faster than all before them. One step would not do, because it may have stalled.
static bool is_steady(const struct capacity_side *r)
{
    if (r->steps_n < STEADY_STEPS)
        return false;
    uint32_t earlier = r->steps_n - (STEADY_STEPS - 1);
    for (uint32_t i = earlier; i < r->steps_n; i++) {
        uint32_t beaten = 0;
        for (uint32_t k = 0; k < earlier; k++)
            beaten += is_faster(&r->steps[i], &r->steps[k]);
        if (beaten == earlier)
            return false;
    }
    return true;
}

static double warm_rate(const struct search *s, uint32_t side)
{
    const struct capacity_side *r = &s->result->sides[side];
    double most = 0;
    if (!s->rules.overloads)
        return allowed(s, side, s->rules.first);
    for (uint32_t i = 0; i < r->steps_n; i++)
        most = fmax(most, r->steps[i].achieved);
    if (!r->steps_n)
        return highest(s, side);
    return allowed(s, side, rounded(s, fmax(OVERLOAD * most, r->steps[r->steps_n - 1].offered / RELENT)));
}

static void begin_search(struct search *s, uint32_t side)
{
    struct capacity_side *r = &s->result->sides[side];
    struct search_side *k = &s->sides[side];
    // A stall only lowers what a step carries. The first step can carry too much, through a quota's burst or an empty cache.
    for (uint32_t i = r->steps_n > 1; i < r->steps_n && s->rules.overloads; i++)
        if (!r->unbounded || carried(&r->steps[i]) > carried(r->unbounded))
            r->unbounded = &r->steps[i];
    if (r->unbounded) {
        r->unbounded_rate = fmin(carried(r->unbounded), r->unbounded->offered);
        r->unbounded_at_least = r->unbounded->generator || kept_up(r->unbounded);
    }
    double guess = on_grid(s, fmax(FIRST_SHARE * r->unbounded_rate, s->rules.lowest));
    r->steady = is_steady(r);
    k->phase = CAPACITY_SEARCH;
    k->rate = allowed(s, side, s->rules.first > 0 ? s->rules.first : guess);
    k->stride = s->rules.stride;
}

static bool is_warm(const struct search *s, uint32_t side, double now)
{
    const struct capacity_side *r = &s->result->sides[side];
    return r->steps_n >= s->rules.warm_least &&
           (r->steps_n >= s->rules.warm_most || is_steady(r) || now >= WARM_SHARE * s->rules.limit_s);
}

// ---- up and down ----------------------------------------------------------------------------------------------------
static struct search_ceiling *ceiling_of(struct search_side *k)
{
    return k->ceilings_n ? &k->ceilings[k->ceilings_n - 1] : NULL;
}

static void go_to(struct search_side *k, double rate)
{
    k->rate = rate;
    k->failures[0] = k->failures[1] = 0;
}

static void begin_confirmation(struct search *s, uint32_t side, double rate, enum capacity_limit limit)
{
    struct search_side *k = &s->sides[side];
    struct capacity_side *r = &s->result->sides[side];
    r->limit = limit;
    r->failed = k->ceilings_n ? ceiling_of(k)->step : NULL;
    k->phase = CAPACITY_CONFIRM;
    k->good = rate;
    k->held = 0;
    k->done = rate <= 0;
    go_to(k, rate);
}

static double next_stride(struct search_side *k)
{
    double stride = k->stride;
    k->stride = fmin(stride * stride, STRIDE_MAX);
    return stride;
}

// A rate on the grid between two others, or 0.
static double between(const struct search *s, double good, double bad)
{
    double rate = on_grid(s, sqrt(good * bad));
    return rate > good && rate < bad ? rate : 0;
}

static void choose_rate(struct search *s, uint32_t side)
{
    struct search_side *k = &s->sides[side];
    struct search_ceiling *top = ceiling_of(k);
    if (!top && k->good >= highest(s, side)) {
        begin_confirmation(s, side, k->good,
                           s->rules.room[side] < s->rules.highest ? CAPACITY_DISK : CAPACITY_HIGHEST);
    } else if (!top) {
        go_to(k, allowed(s, side, on_grid(s, k->good * next_stride(k))));
    } else if (k->good <= 0 && top->step->offered > s->rules.lowest) {
        go_to(k, allowed(s, side, on_grid(s, top->step->offered / next_stride(k))));
    } else if (k->good > 0 && between(s, k->good, top->step->offered) > 0) {
        go_to(k, between(s, k->good, top->step->offered));
    } else if (k->held >= 2 && !top->checked_again) {
        // Everything below it has held since, so it may have failed in a bad minute, or while the side was still warming.
        top->checked_again = true;
        go_to(k, top->step->offered);
    } else {
        begin_confirmation(s, side, k->good, top->limit);
    }
}

static void add_ceiling(struct search_side *k, const struct capacity_step *step, bool generator)
{
    k->ceilings[k->ceilings_n++] =
        (struct search_ceiling){.step = step, .limit = generator ? CAPACITY_GENERATOR : CAPACITY_CLUSTER};
    k->held = 0;
}

// A rate is too much when it has failed twice for the same party, so that one stall decides neither the rate nor the blame.
static void add_to_search(struct search *s, uint32_t side, const struct capacity_step *step)
{
    struct search_side *k = &s->sides[side];
    bool again = k->ceilings_n && ceiling_of(k)->step->offered <= step->offered;
    if (step->failure == CAPACITY_SUSTAINED) {
        k->good = step->offered;
        k->held++;
        k->ceilings_n -= again;
        k->stride = again ? s->rules.stride : k->stride;
    } else if (!again) {
        if (++k->failures[step->generator] < 2)
            return;
        add_ceiling(k, step, step->generator);
    }
    choose_rate(s, side);
}

// ---- time -----------------------------------------------------------------------------------------------------------
static double length_s(const struct search *s, enum capacity_phase phase)
{
    return phase == CAPACITY_WARM     ? s->rules.warm_s
           : phase == CAPACITY_SEARCH ? s->result->step_s
                                      : s->result->round_s;
}

static double expected_s(const struct search *s, uint32_t side, enum capacity_phase phase)
{
    return length_s(s, phase) + s->sides[side].overhead_s / SL_MAX(s->result->sides[side].steps_n, 1U);
}

// Whether the time after `now` is less than the reserve for the confirmations of the unfinished sides.
static bool is_time_short(const struct search *s, double now)
{
    for (uint32_t side = 0; side < 2; side++)
        if (!s->sides[side].done)
            now += ATTEMPTS_RESERVED * s->result->rounds * expected_s(s, side, CAPACITY_CONFIRM);
    return now > s->rules.limit_s;
}

// ---- the confirmation -----------------------------------------------------------------------------------------------
// Of `n` >= 1 steps, the one with the median p99; of two in the middle, the higher.
static const struct capacity_step *median(const struct capacity_step *const *steps, uint32_t n)
{
    const struct capacity_step *best = NULL;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t not_above = 0;
        for (uint32_t k = 0; k < n; k++)
            not_above += steps[k]->p99_ms <= steps[i]->p99_ms;
        if (not_above > n / 2 && (!best || steps[i]->p99_ms < best->p99_ms))
            best = steps[i];
    }
    return best;
}

static void confirm(struct search *s, uint32_t side)
{
    struct capacity_side *r = &s->result->sides[side];
    const struct capacity_step *rounds[CAPACITY_STEPS_MAX];
    uint32_t n = 0;
    for (const struct capacity_step *step = r->steps; step < r->steps + r->steps_n; step++)
        if (step->phase == CAPACITY_CONFIRM && !step->failure && step->offered == s->sides[side].rate)
            rounds[n++] = step;
    r->typical = median(rounds, n);
    r->rate = s->sides[side].rate;
    s->sides[side].done = true;
}

// One failed round is repeated, and a second fails the confirmation. Where steps often stall, beginning again and again would use up
// the time without a result. So when the time is short, the rounds that held at higher rates count, except as the last round.
static void add_to_confirmation(struct search *s, uint32_t side, const struct capacity_step *step, double now)
{
    struct search_side *k = &s->sides[side];
    struct capacity_side *r = &s->result->sides[side];
    r->rounds_run++;
    if (step->failure == CAPACITY_SUSTAINED) {
        r->rounds_held++;
        if (++k->held == s->result->rounds)
            confirm(s, side);
        return;
    }
    k->failures[step->generator]++;
    if (k->failures[0] + k->failures[1] < 2)
        return;
    r->hurried |= is_time_short(s, now);
    double lower = rounded(s, (r->hurried ? LOWER_HURRIED : LOWER) * k->rate);
    r->lowered++;
    add_ceiling(k, step, k->failures[1] > 0);
    begin_confirmation(s, side, lower >= s->rules.lowest ? lower : 0, ceiling_of(k)->limit);
    if (r->hurried)
        k->held = SL_MIN(r->rounds_held, s->result->rounds - 1);
}

// ---- turns ----------------------------------------------------------------------------------------------------------
// Moves a side on to its next phase, or ends it, if the time has come.
static void review(struct search *s, uint32_t side, double now)
{
    struct search_side *k = &s->sides[side];
    if (!k->done && k->phase == CAPACITY_WARM && is_warm(s, side, now))
        begin_search(s, side);
    if (!k->done && k->phase == CAPACITY_SEARCH && k->good > 0 &&
        is_time_short(s, now + expected_s(s, side, CAPACITY_SEARCH))) {
        const struct search_ceiling *top = ceiling_of(k);
        bool close = top && LOWER * top->step->offered <= k->good;
        begin_confirmation(s, side, k->good, close ? top->limit : CAPACITY_TIME);
    }
    if (now + expected_s(s, side, k->phase) > s->rules.limit_s ||
        s->result->sides[side].steps_n == CAPACITY_STEPS_MAX)
        search_stop(s, side, CAPACITY_TIME);
}

bool search_next(struct search *s, double now, struct search_order *out)
{
    for (uint32_t side = 0; side < s->result->sides_n; side++)
        review(s, side, now);
    if (s->sides[0].done && s->sides[1].done)
        return false;
    for (;; s->turn++) {
        uint32_t side = (s->turn + s->turn / 2) % 2;
        const struct search_side *k = &s->sides[side], *other = &s->sides[!side];
        if (k->done || (!other->done && other->phase < k->phase))
            continue;
        s->turn++;
        s->ordered_at = now;
        s->order = (struct search_order){.side = side,
                                         .phase = k->phase,
                                         .rate = k->phase == CAPACITY_WARM ? warm_rate(s, side) : k->rate,
                                         .seconds = length_s(s, k->phase)};
        *out = s->order;
        return true;
    }
}

void search_add(struct search *s, double now, struct capacity_step step)
{
    uint32_t side = s->order.side;
    struct capacity_side *r = &s->result->sides[side];
    SL_ASSERT(!s->sides[side].done && r->steps_n < CAPACITY_STEPS_MAX);
    step.phase = s->order.phase;
    step.offered = s->order.rate;
    r->steps[r->steps_n++] = step;
    s->sides[side].overhead_s += fmax(now - s->ordered_at - s->order.seconds, 0);
    if (step.phase == CAPACITY_SEARCH)
        add_to_search(s, side, &r->steps[r->steps_n - 1]);
    else if (step.phase == CAPACITY_CONFIRM)
        add_to_confirmation(s, side, &r->steps[r->steps_n - 1], now);
}

void search_stop(struct search *s, uint32_t side, enum capacity_limit why)
{
    struct search_side *k = &s->sides[side];
    if (k->done)
        return;
    s->result->sides[side].unconfirmed = k->good;
    s->result->sides[side].limit = why;
    k->done = true;
}

bool search_refuse(struct search *s, enum capacity_limit why)
{
    struct search_side *k = &s->sides[s->order.side];
    if (k->phase == CAPACITY_SEARCH && k->good > 0)
        begin_confirmation(s, s->order.side, k->good, why);
    else
        search_stop(s, s->order.side, why);
    return !k->done;
}

// ---- the result -----------------------------------------------------------------------------------------------------
// The warm-up may not have overloaded the side, or the side was still cold. A later step that carried more gives a lower bound.
static void raise_unbounded(struct capacity_side *r)
{
    for (const struct capacity_step *step = r->steps; step < r->steps + r->steps_n; step++) {
        if (step->phase == CAPACITY_WARM || !kept_up(step) || step->offered <= r->unbounded_rate)
            continue;
        r->unbounded = step;
        r->unbounded_rate = step->offered;
        r->unbounded_at_least = true;
    }
}

// The ranges must not overlap: noise that lowers one of two equal clusters has seldom spoilt all of its steps.
static bool beats(const struct capacity_side *winner, const struct capacity_side *loser)
{
    double held = 0;
    for (const struct capacity_step *step = loser->steps; step < loser->steps + loser->steps_n; step++)
        if (step->phase != CAPACITY_WARM && step->failure == CAPACITY_SUSTAINED)
            held = fmax(held, step->offered);
    return loser->limit == CAPACITY_CLUSTER && !loser->failed->throttled && winner->rate > MARGIN * held &&
           winner->rate >= loser->failed->offered;
}

void search_finish(struct search *s)
{
    struct capacity *c = s->result;
    const struct capacity_side *a = &c->sides[0], *b = &c->sides[1];
    for (uint32_t side = 0; side < c->sides_n; side++) {
        search_stop(s, side, CAPACITY_STOPPED);
        raise_unbounded(&c->sides[side]);
    }
    bool a_exact = a->limit == CAPACITY_CLUSTER, b_exact = b->limit == CAPACITY_CLUSTER;
    if (a->rate <= 0 || b->rate <= 0 || (!a_exact && !b_exact))
        return;
    c->ratio = b->rate / a->rate;
    c->ratio_is = a_exact && b_exact ? CAPACITY_ABOUT : a_exact ? CAPACITY_AT_LEAST : CAPACITY_AT_MOST;
    c->winner = (char)(beats(a, b) ? 'A' : beats(b, a) ? 'B' : 0);
}
