#include "bench/load/replay/ramp.h"

#include <math.h>

#include "engine/base/json_write.h"

static const double NARROW = 1.1, LOWEST = 0.1; // a ratio of scales; a scale

static const char *const VERDICTS[] = {
    [RAMP_HOLDS] = "holds", [RAMP_FAILS] = "fails", [RAMP_UNCLEAR] = "unclear"};

enum ramp_verdict ramp_judge(const struct ramp *r, const struct ramp_step *s)
{
    if (!s->fell_behind && s->p99_ms <= r->bound_ms)
        return RAMP_HOLDS;
    if (s->limited)
        return RAMP_UNCLEAR;
    // A late generator also reads responses late, so latency can include its lateness twice.
    return s->late_ms > 0 && s->p99_ms - 2 * s->late_ms <= r->bound_ms ? RAMP_UNCLEAR : RAMP_FAILS;
}

// Every step that holds is below every other, because the search only goes between them.
static uint32_t holding(const struct ramp *r)
{
    uint32_t n = 0;
    while (n < r->steps_n && ramp_judge(r, &r->steps[n]) == RAMP_HOLDS)
        n++;
    return n;
}

// Two digits say all that a step can tell.
static double rounded(double scale)
{
    double factor = pow(10, 1 - floor(log10(scale)));
    return round(scale * factor) / factor;
}

double ramp_next(const struct ramp *r)
{
    uint32_t n = holding(r);
    if (r->no_room || r->steps_n == RAMP_STEPS_MAX)
        return 0;
    if (!r->steps_n)
        return fmin(r->first, r->highest);
    if (n == r->steps_n)
        return r->steps[n - 1].scale < r->highest ? fmin(2 * r->steps[n - 1].scale, r->highest) : 0;
    double bad = r->steps[n].scale;
    if (!n)
        return bad / 2 >= LOWEST ? rounded(bad / 2) : 0;
    double good = r->steps[n - 1].scale, between = rounded(sqrt(good * bad));
    return bad > good * NARROW && between > good && between < bad ? between : 0;
}

void ramp_add(struct ramp *r, struct ramp_step step)
{
    SL_ASSERT(r->steps_n < RAMP_STEPS_MAX);
    uint32_t i = r->steps_n++;
    for (; i && r->steps[i - 1].scale > step.scale; i--)
        r->steps[i] = r->steps[i - 1];
    r->steps[i] = step;
}

double ramp_result(const struct ramp *r, bool *exact)
{
    uint32_t n = holding(r);
    *exact = !r->no_room && n < r->steps_n && ramp_judge(r, &r->steps[n]) == RAMP_FAILS;
    return n ? r->steps[n - 1].scale : 0;
}

void ramp_sentence(const struct ramp *r, const char *cluster, const char *unit, struct sbuf *out)
{
    bool exact;
    double scale = ramp_result(r, &exact);
    const char *why = r->no_room ? "its disks have no room for the next step"
                      : holding(r) == r->steps_n
                          ? "the ramp goes no higher"
                          : "the generator itself was late, so give it more threads or a machine of its own";
    if (scale > 0 && exact)
        sbuf_printf(out, "%s keeps p99 under %g ms up to %g times %s.", cluster, r->bound_ms, scale, unit);
    else if (scale > 0)
        sbuf_printf(out, "%s keeps p99 under %g ms at %g times %s, and may carry more: %s.", cluster,
                    r->bound_ms, scale, unit, why);
    else if (exact)
        sbuf_printf(out, "%s does not keep p99 under %g ms, even at %g times %s.", cluster, r->bound_ms,
                    r->steps[0].scale, unit);
    else
        sbuf_printf(out, "%s has no result: %s.", cluster, why);
}

void ramp_step_text(const struct ramp *r, const struct ramp_step *s, struct sbuf *out)
{
    sbuf_printf(out, "%.2f%s", s->p99_ms,
                ramp_judge(r, s) == RAMP_HOLDS ? ""
                : s->fell_behind               ? " fell behind"
                                               : " too high");
    if (s->late_ms > 0)
        sbuf_printf(out, " (generator late by %.2f ms)", s->late_ms);
}

void ramp_json(const struct ramp *r, struct sbuf *out)
{
    bool exact;
    double scale = ramp_result(r, &exact);
    json_open(out, NULL, '{');
    json_put_real(out, "bound_ms", r->bound_ms, 6);
    json_put_real(out, "scale", scale, 6);
    json_put_bool(out, "exact", exact);
    json_open(out, "steps", '[');
    for (const struct ramp_step *s = r->steps; s < r->steps + r->steps_n; s++) {
        json_open(out, NULL, '{');
        json_put_real(out, "scale", s->scale, 6);
        json_put_fixed(out, "mb_per_s", s->mb_per_s, 3);
        json_put_fixed(out, "p50_ms", s->p50_ms, 3);
        json_put_fixed(out, "p99_ms", s->p99_ms, 3);
        json_put_bool(out, "generator_late", s->late_ms > 0);
        json_put_text(out, "verdict", VERDICTS[ramp_judge(r, s)]);
        sbuf_putc(out, '}');
    }
    sbuf_puts(out, "]}");
}
