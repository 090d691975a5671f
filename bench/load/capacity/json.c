// This file prints the result of a search as JSON.
#include "bench/load/capacity/result.h"

#include <math.h>

#include "bench/load/plan.h"
#include "engine/base/json_write.h"

static const char *const UNITS[] = {[CAPACITY_RECORDS] = "records_per_s",
                                    [CAPACITY_OFFSETS] = "offsets_per_s",
                                    [CAPACITY_TRANSACTIONS] = "transactions_per_s",
                                    [CAPACITY_SCALE] = "scale"};
static const char *const PHASES[] = {
    [CAPACITY_WARM] = "warm", [CAPACITY_SEARCH] = "search", [CAPACITY_CONFIRM] = "confirm"};
static const char *const FAILURES[] = {[CAPACITY_SUSTAINED] = NULL,
                                       [CAPACITY_UNACKNOWLEDGED] = "unacknowledged",
                                       [CAPACITY_UNREAD] = "unread",
                                       [CAPACITY_SLOW] = "p99"};
static const char *const LIMITS[] = {
    [CAPACITY_CLUSTER] = "cluster", [CAPACITY_GENERATOR] = "generator", [CAPACITY_HIGHEST] = "ramp.to",
    [CAPACITY_DISK] = "disk_space", [CAPACITY_TIME] = "time",           [CAPACITY_STOPPED] = "stopped"};
static const char *const RATIOS[] = {[CAPACITY_NO_RATIO] = NULL,
                                     [CAPACITY_ABOUT] = "about",
                                     [CAPACITY_AT_LEAST] = "at_least",
                                     [CAPACITY_AT_MOST] = "at_most"};

static void positive_or_null(struct sbuf *out, const char *name, double value)
{
    json_put_real(out, name, value > 0 ? value : NAN, 9);
}

static void step_json(const struct capacity_step *step, const char *name, struct sbuf *out)
{
    if (!step) {
        json_put_raw(out, name, NULL);
        return;
    }
    json_break(out, "\n");
    json_open(out, name, '{');
    json_put_text(out, "phase", PHASES[step->phase]);
    json_put_real(out, "offered", step->offered, 9);
    json_put_fixed(out, "achieved", step->achieved, 3);
    json_put_fixed(out, "consumed", step->consumed, 3);
    json_put_fixed(out, "records_per_s", step->records_per_s, 1);
    json_put_fixed(out, "mb_per_s", step->mb_per_s, 3);
    json_put_fixed(out, "wire_mb_per_s", step->wire_mb_per_s, 3);
    json_put_fixed(out, "p50_ms", step->p50_ms, 3);
    json_put_fixed(out, "p99_ms", step->p99_ms, 3);
    json_put_fixed(out, "ack_p99_ms", step->ack_p99_ms, 3);
    json_put_fixed(out, "late_p99_ms", step->late_ms, 3);
    json_put_fixed(out, "batch_bytes", step->batch_bytes, 1);
    json_put_fixed(out, "batch_records", step->batch_records, 2);
    json_put_text(out, "failure", FAILURES[step->failure]);
    json_put_bool(out, "generator", step->generator);
    json_put_bool(out, "throttled", step->throttled);
    cost_json(&step->cost, "cost", out);
    sbuf_putc(out, '}');
}

static void side_json(const struct capacity_side *side, const char *name, struct sbuf *out)
{
    json_open(out, name, '{');
    positive_or_null(out, "rate", side->rate);
    json_put_bool(out, "at_least", side->rate > 0 && side->limit != CAPACITY_CLUSTER);
    json_put_text(out, "limit", LIMITS[side->limit]);
    positive_or_null(out, "unconfirmed", side->unconfirmed);
    positive_or_null(out, "unbounded_rate", side->unbounded_rate);
    json_put_bool(out, "unbounded_at_least", side->unbounded_at_least);
    json_put_bool(out, "steady", side->steady);
    json_put_uint(out, "lowered", side->lowered);
    json_put_bool(out, "hurried", side->hurried);
    step_json(side->typical, "typical", out);
    step_json(side->failed, "failed", out);
    step_json(side->unbounded, "unbounded", out);
    json_open(out, "steps", '[');
    for (uint32_t i = 0; i < side->steps_n; i++)
        step_json(&side->steps[i], NULL, out);
    sbuf_puts(out, "]}");
}

// The form in which a replay has always had its ramp.
static void scales_json(const struct capacity *c, const struct capacity_side *side, const char *name,
                        struct sbuf *out)
{
    json_open(out, name, '{');
    json_put_real(out, "bound_ms", c->bound_ms, 6);
    json_put_real(out, "scale", side->rate, 6);
    json_put_bool(out, "exact", side->limit == CAPACITY_CLUSTER);
    json_open(out, "steps", '[');
    for (const struct capacity_step *s = side->steps; s < side->steps + side->steps_n; s++) {
        if (s->phase == CAPACITY_WARM)
            continue;
        json_open(out, NULL, '{');
        json_put_real(out, "scale", s->offered, 6);
        json_put_fixed(out, "mb_per_s", s->mb_per_s, 3);
        json_put_fixed(out, "p50_ms", s->p50_ms, 3);
        json_put_fixed(out, "p99_ms", s->p99_ms, 3);
        json_put_bool(out, "generator_late", s->late_ms > c->plan->late_ms);
        json_put_text(out, "verdict",
                      s->failure == CAPACITY_SUSTAINED ? "holds"
                      : s->generator                   ? "unclear"
                                                       : "fails");
        sbuf_putc(out, '}');
    }
    sbuf_puts(out, "]}");
}

void capacity_json(const struct capacity *c, struct sbuf *out)
{
    struct sbuf sentence = {0};
    capacity_sentence(c, &sentence);
    json_open(out, "capacity", '{');
    json_put_text(out, "summary", sbuf_cstr(&sentence));
    sbuf_free(&sentence);
    json_put_text(out, "unit", UNITS[c->unit]);
    json_put_real(out, "bound_ms", c->bound_ms, 9);
    json_put_bool(out, "end_to_end", c->end_to_end);
    json_put_uint(out, "rounds", c->rounds);
    json_put_real(out, "step_s", c->step_s, 6);
    json_put_real(out, "round_s", c->round_s, 6);
    json_put_fixed(out, "seconds", c->seconds, 1);
    json_put_uint(out, "renewals", c->renewals);
    positive_or_null(out, "ratio", c->ratio);
    json_put_text(out, "ratio_is", RATIOS[c->ratio_is]);
    json_put_text(out, "winner", c->winner == 'A' ? "a" : c->winner == 'B' ? "b" : NULL);
    for (uint32_t side = 0; side < c->sides_n; side++)
        side_json(&c->sides[side], side ? "b" : "a", out);
    sbuf_putc(out, '}');
    for (uint32_t side = 0; c->unit == CAPACITY_SCALE && side < c->sides_n; side++)
        scales_json(c, &c->sides[side], side ? "ramp_b" : "ramp_a", out);
}
