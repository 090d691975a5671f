#include "bench/load/capacity/report.h"

#include <math.h>
#include <string.h>

static const char *const UNITS[] = {[CAPACITY_RECORDS] = "records/s",
                                    [CAPACITY_OFFSETS] = "offset commits/s",
                                    [CAPACITY_TRANSACTIONS] = "transactions/s",
                                    [CAPACITY_SCALE] = "times the recorded load"};

// Appends a rate with its unit.
static void put_rate(const struct capacity *k, double rate, bool at_least, struct sbuf *out)
{
    sbuf_printf(out, "%s%s ", at_least ? COMPARE_AT_LEAST : "", words_amount(rate).text);
    if (k->unit == CAPACITY_SCALE && k->facts->unit)
        sbuf_printf(out, "times %s", k->facts->unit);
    else
        sbuf_puts(out, UNITS[k->unit]);
}

static bool is_lower_bound(const struct capacity_side *s)
{
    return s->limit != CAPACITY_CLUSTER;
}

// ---- the sentence ---------------------------------------------------------------------------------------------------
static void put_no_rate(const struct capacity_side *s, const char *sustains, const char *has,
                        struct sbuf *out)
{
    if (s->limit == CAPACITY_CLUSTER)
        sbuf_printf(out, "%s of the rates that were tried", sustains);
    else
        sbuf_printf(out, "%s confirmed rate (%s)", has,
                    s->limit == CAPACITY_GENERATOR ? "the generator was the limit"
                                                   : "the search ended early");
}

static void put_side(const struct capacity *k, uint32_t side, struct sbuf *out)
{
    const struct capacity_side *s = &k->sides[side];
    sbuf_printf(out, "%s ", front_name(k->facts, side).text);
    if (s->rate > 0) {
        sbuf_puts(out, "sustains ");
        put_rate(k, s->rate, is_lower_bound(s), out);
    } else {
        put_no_rate(s, "sustains none", "has no", out);
    }
}

static void put_winner(const struct capacity *k, struct sbuf *out)
{
    uint32_t high = k->winner == 'B';
    const struct capacity_side *winner = &k->sides[high], *loser = &k->sides[!high];
    sbuf_printf(out, "%s sustains %s%s times the rate of %s: %s%s against ", front_name(k->facts, high).text,
                winner->hurried || loser->hurried ? "roughly " : "",
                words_ratio(winner->rate / loser->rate, is_lower_bound(winner)).text,
                front_name(k->facts, !high).text, is_lower_bound(winner) ? COMPARE_AT_LEAST : "",
                words_amount(winner->rate).text);
    put_rate(k, loser->rate, false, out);
}

static void put_no_winner(const struct capacity *k, struct sbuf *out)
{
    const struct capacity_side *a = &k->sides[0], *b = &k->sides[1], *slower = b->rate < a->rate ? b : a;
    if (a->rate + b->rate <= 0 && a->limit == b->limit) {
        sbuf_printf(out, "neither %s nor %s ", front_name(k->facts, 0).text, front_name(k->facts, 1).text);
        put_no_rate(a, "sustains any", "has a", out);
    } else {
        put_side(k, 0, out);
        sbuf_puts(out, " and ");
        put_side(k, 1, out);
    }
    if (slower->rate <= 0 || (is_lower_bound(a) && is_lower_bound(b)))
        sbuf_puts(out, ", so there is no ratio");
    else if (slower->failed && slower->failed->throttled)
        sbuf_puts(out, "; a quota held back the slower one, so there is no winner");
    else if (is_lower_bound(a) || is_lower_bound(b))
        sbuf_puts(out, ", which shows no winner");
    else
        sbuf_printf(out, "; the ratio of %s could be noise, so there is no winner",
                    words_ratio(fmax(a->rate, b->rate) / slower->rate, false).text);
}

void capacity_sentence(const struct capacity *k, struct sbuf *out)
{
    sbuf_printf(out, "With %s of at most %g ms, ", k->end_to_end ? "an end-to-end p99" : "a p99 latency",
                k->bound_ms);
    if (k->sides_n == 1)
        put_side(k, 0, out);
    else if (k->winner && k->sides[0].rate > 0 && k->sides[1].rate > 0)
        put_winner(k, out);
    else
        put_no_winner(k, out);
    sbuf_putc(out, '.');
}

// ---- the first page's table -----------------------------------------------------------------------------------------
typedef void cell_fn(const struct capacity *k, const struct capacity_side *s, struct sbuf *out);

static void sustained_cell(const struct capacity *k, const struct capacity_side *s, struct sbuf *out)
{
    if (s->rate > 0)
        put_rate(k, s->rate, is_lower_bound(s), out);
    else if (s->unconfirmed > 0)
        sbuf_printf(out, "not confirmed; about %s", words_amount(s->unconfirmed).text);
    else
        sbuf_puts(out, is_lower_bound(s) ? "unknown" : "none");
}

static void rounds_cell(const struct capacity *k, const struct capacity_side *s, struct sbuf *out)
{
    if (s->rounds_run)
        sbuf_printf(out, "%u of %u%s", s->rounds_held, s->rounds_run, s->lowered ? ", at all rates" : "");
}

// The step whose figures and cost the first page has, or NULL. Without a confirmed rate it is the last step that held, or else the
// one that shows the rate without a bound.
static const struct capacity_step *shown_step(const struct capacity_side *s)
{
    if (s->typical)
        return s->typical;
    for (uint32_t i = s->steps_n; i--;)
        if (s->steps[i].phase != CAPACITY_WARM && s->steps[i].failure == CAPACITY_SUSTAINED)
            return &s->steps[i];
    return s->unbounded;
}

static void shown_rate_cell(const struct capacity *k, const struct capacity_side *s, struct sbuf *out)
{
    const struct capacity_step *step = shown_step(s);
    if (step)
        put_rate(k, step->failure == CAPACITY_SUSTAINED ? step->offered : s->unbounded_rate, false, out);
}

static void throughput_cell(const struct capacity *k, const struct capacity_side *s, struct sbuf *out)
{
    const struct capacity_step *step = shown_step(s);
    if (!step || step->mb_per_s <= 0)
        return;
    sbuf_printf(out, "%s MB/s", words_figure(step->mb_per_s).text);
    if (k->plan->compression && k->unit != CAPACITY_SCALE)
        sbuf_printf(out, ", %s compressed", words_figure(step->wire_mb_per_s).text);
}

static void latency_cell(const struct capacity *k, const struct capacity_side *s, struct sbuf *out)
{
    const struct capacity_step *step = shown_step(s);
    if (step)
        sbuf_printf(out, "p50 %s, p99 %s ms", words_figure(step->p50_ms).text,
                    words_figure(step->p99_ms).text);
}

static const char *const FAILURES[] = {[CAPACITY_SUSTAINED] = "sustained",
                                       [CAPACITY_UNACKNOWLEDGED] = "acknowledgements fell behind",
                                       [CAPACITY_UNREAD] = "consumers fell behind",
                                       [CAPACITY_SLOW] = "p99 above the bound"};

static void limit_cell(const struct capacity *k, const struct capacity_side *s, struct sbuf *out)
{
    static const char *const LIMITS[] = {[CAPACITY_CLUSTER] = "",
                                         [CAPACITY_GENERATOR] = "the generator",
                                         [CAPACITY_HIGHEST] = "the search's highest rate",
                                         [CAPACITY_DISK] = "the free disk space",
                                         [CAPACITY_TIME] = "the search's time limit",
                                         [CAPACITY_STOPPED] = "a signal or an error"};
    if (is_lower_bound(s) || !s->failed)
        sbuf_puts(out, LIMITS[s->limit]);
    else if (s->failed->failure == CAPACITY_SLOW)
        sbuf_printf(out, "a p99 of %s ms at %s", words_figure(s->failed->p99_ms).text,
                    words_amount(s->failed->offered).text);
    else
        sbuf_printf(out, "%s at %s", FAILURES[s->failed->failure], words_amount(s->failed->offered).text);
}

static void unbounded_cell(const struct capacity *k, const struct capacity_side *s, struct sbuf *out)
{
    if (s->unbounded_rate > 0)
        put_rate(k, s->unbounded_rate, s->unbounded_at_least, out);
}

// At a low rate a record has a request to itself, so only this figure compares the CPU of two sides at similar batches.
static void unbounded_cost_cell(const struct capacity *k, const struct capacity_side *s, struct sbuf *out)
{
    if (s->unbounded && s->unbounded->cost.has[COST_US_PER_RECORD])
        cost_figure_text(&s->unbounded->cost, COST_US_PER_RECORD, out);
}

// A row without any text is left out.
static void emit_row(const struct compare_rows *r, const char *label, cell_fn *cell)
{
    const struct capacity *k = r->c->capacity;
    struct sbuf cells[2] = {0};
    for (uint32_t side = 0; side < k->sides_n; side++)
        cell(k, &k->sides[side], &cells[side]);
    if (cells[0].len + cells[1].len)
        compare_emit(r, COMPARE_FACT, label, cells[0].len ? sbuf_cstr(&cells[0]) : "-",
                     cells[1].len ? sbuf_cstr(&cells[1]) : "-");
    sbuf_free(&cells[0]);
    sbuf_free(&cells[1]);
}

static void emit_limit(const struct compare_rows *r, uint32_t side, const struct capacity_step *step)
{
    struct sbuf when = {0};
    if (!step)
        return;
    sbuf_puts(&when, step->phase == CAPACITY_WARM ? " in the warm-up at " : " at ");
    put_rate(r->c->capacity, step->offered, false, &when);
    front_limit_row(r, side, sbuf_cstr(&when), &step->cost);
    sbuf_free(&when);
}

static void usage_rows(const struct compare_rows *r)
{
    const struct capacity *k = r->c->capacity;
    struct compare_batches batches[2] = {0};
    struct cost costs[2] = {0};
    for (uint32_t side = 0; side < k->sides_n; side++) {
        const struct capacity_step *step = shown_step(&k->sides[side]);
        if (step) {
            batches[side] = (struct compare_batches){1, step->batch_records, step->batch_bytes, step->pooled};
            costs[side] = step->cost;
        } else if (k->sides[side].steps_n && k->sides[side].steps[0].cost.state != COST_NOT_ASKED) {
            costs[side] = (struct cost){.state = COST_UNKNOWN, .why = "no step kept up"};
        }
    }
    front_usage_rows(r, batches, costs, true);
}

void capacity_table_rows(const struct compare_rows *r)
{
    const struct capacity *k = r->c->capacity;
    emit_row(r, "sustained rate", sustained_cell);
    emit_row(r, "limited by", limit_cell);
    emit_row(r, "rounds that held", rounds_cell);
    emit_row(r, "rate without a bound", unbounded_cell);
    emit_row(r, k->unit == CAPACITY_OFFSETS ? "CPU us an offset there" : "CPU us a record there",
             unbounded_cost_cell);
    front_guarantee_rows(r);
    if (k->sides[0].typical && k->sides[k->sides_n - 1].typical) {
        compare_emit(r, COMPARE_SECTION,
                     k->sides_n == 1 ? "At the sustained rate" : "At each side's sustained rate", "", "");
    } else if (shown_step(&k->sides[0]) || shown_step(&k->sides[1])) {
        compare_emit(r, COMPARE_SECTION, "In one step, which confirms no rate", "", "");
        emit_row(r, "rate", shown_rate_cell);
    }
    emit_row(r, "throughput", throughput_cell);
    emit_row(r, k->end_to_end ? "end-to-end latency" : "latency", latency_cell);
    usage_rows(r);
    for (uint32_t side = 0; side < k->sides_n; side++) // What runs out shows where the cluster fails.
        emit_limit(r, side, k->sides[side].failed ? k->sides[side].failed : k->sides[side].typical);
}

// ---- notes ----------------------------------------------------------------------------------------------------------
enum doubt { BY_GENERATOR, BY_DISK, BY_TIME, FAR_BELOW, CROWDED, HURRIED, THROTTLED, UNSTEADY, DOUBTS };

static bool has_doubt(const struct capacity_side *s, enum doubt doubt)
{
    bool throttled = false;
    for (const struct capacity_step *step = s->steps; step < s->steps + s->steps_n; step++)
        throttled |= step->throttled && step->phase != CAPACITY_WARM;
    bool far_below =
        s->failed && s->failed->failure == CAPACITY_SLOW && s->failed->offered < s->unbounded_rate / 100;
    const bool has[DOUBTS] = {[BY_GENERATOR] = s->limit == CAPACITY_GENERATOR,
                              [BY_DISK] = s->limit == CAPACITY_DISK,
                              [BY_TIME] = s->limit == CAPACITY_TIME && !far_below,
                              [FAR_BELOW] = far_below,
                              [CROWDED] = s->failed && s->failed->crowded,
                              [HURRIED] = s->hurried && s->rate > 0,
                              [THROTTLED] = throttled,
                              [UNSTEADY] = s->steps_n && !s->steady && s->limit != CAPACITY_STOPPED};
    return has[doubt];
}

void capacity_warning_rows(const struct compare_rows *r)
{
    static const char *const TEXTS[DOUBTS] = {
        [BY_GENERATOR] = "the generator was the limit. Give it more threads, or a machine of its own",
        [BY_DISK] = "the disks had no room for the next step. Free some space, or lower ramp.step.s",
        [BY_TIME] = "the search ran out of time. Raise ramp.limit.s",
        [FAR_BELOW] = ("the p99 is above the bound even at a hundredth of the rate without one, so the rate "
                       "says little about capacity. Raise ramp.p99.ms"),
        [CROWDED] = ("the brokers and the generator competed for this machine's cores, which raises the p99 "
                     "and can lower the rate many times over. Give the generator a machine of its own"),
        [HURRIED] = ("rounds failed until the time was short, so the rate is rough, and rounds that held at "
                     "higher rates count for it. Raise ramp.limit.s"),
        [THROTTLED] = "a quota throttled the load, so the rate may be the quota's",
        [UNSTEADY] = "the speed was not yet steady after the warm-up. Raise --warm"};
    const struct capacity *k = r->c->capacity;
    struct sbuf text = {0};
    for (enum doubt doubt = 0; doubt < DOUBTS; doubt++) {
        bool a = has_doubt(&k->sides[0], doubt), b = k->sides_n > 1 && has_doubt(&k->sides[1], doubt);
        if (a || b)
            sbuf_printf(&text, "Warning: on %s, %s.\n", a && b ? "A and B" : front_letter(r->c, b),
                        TEXTS[doubt]);
    }
    if (k->renewals)
        sbuf_puts(&text, "Warning: the search deleted its topics to make room, which can slow a broker for "
                         "minutes. Free some disk space.\n");
    compare_emit_lines(r, COMPARE_WARNING, &text);
    sbuf_free(&text);
}

void capacity_load_rows(const struct compare_rows *r)
{
    const struct capacity *k = r->c->capacity;
    char text[256];
    front_load_rows(r, r->c->loads);
    snprintf(text, sizeof(text), "in %s of %g s, the p99 is within the bound%s",
             words_count(k->rounds, "round").text, k->round_s,
             k->plan->consumers ? ", all is acknowledged, and the consumers keep up"
                                : " and all is acknowledged");
    compare_emit(r, COMPARE_SECTION, "Sustained", text, "");
}

void capacity_detail_rows(const struct compare_rows *r)
{
    const struct capacity *k = r->c->capacity;
    struct sbuf text = {0};
    sbuf_printf(&text, "The search took %.0f s, in steps of %g s.\n", k->seconds, k->step_s);
    for (uint32_t side = 0; side < k->sides_n; side++)
        if (k->sides[side].lowered)
            sbuf_printf(&text, "On %s, %s failed, and each failure lowered the rate by a tenth%s.\n",
                        front_letter(r->c, side), words_count(k->sides[side].lowered, "confirmation").text,
                        k->sides[side].hurried ? ", or by a fifth once the time was short" : "");
    compare_emit_lines(r, COMPARE_NOTE, &text);
    sbuf_free(&text);
    for (uint32_t side = 0; side < k->sides_n; side++)
        if (k->sides[side].unbounded != k->sides[side].failed)
            emit_limit(r, side, k->sides[side].unbounded);
}

// ---- the plot -------------------------------------------------------------------------------------------------------
// The last run at the lowest rate above `rate`, or NULL. The search believed that one, if it repeated a step.
static const struct capacity_step *next_point(const struct capacity_side *s, double rate)
{
    const struct capacity_step *next = NULL;
    for (const struct capacity_step *step = s->steps; step < s->steps + s->steps_n; step++)
        if (step->phase != CAPACITY_WARM && step->offered > rate && (!next || step->offered <= next->offered))
            next = step;
    return next && s->typical && s->typical->offered > rate && s->typical->offered <= next->offered
               ? s->typical
               : next;
}

struct plot capacity_plot(const struct capacity *k)
{
    struct plot p = {k->end_to_end ? "End-to-end p99 against the offered rate, ms"
                                   : "Latency p99 against the offered rate, ms",
                     UNITS[k->unit],
                     PLOT_LINEAR,
                     PLOT_LOG,
                     PLOT_BOTH,
                     k->bound_ms,
                     .lettered = k->sides_n > 1};
    for (uint32_t side = 0; side < k->sides_n; side++) {
        const struct capacity_side *s = &k->sides[side];
        for (const struct capacity_step *step = next_point(s, 0); step; step = next_point(s, step->offered))
            plot_add(&p, (struct plot_point){.side = side,
                                             .x = step->offered,
                                             .y = step->p99_ms,
                                             .hollow = step->failure != CAPACITY_SUSTAINED,
                                             .result = step == s->typical});
    }
    return p;
}

// ---- the steps ------------------------------------------------------------------------------------------------------
const char *const capacity_titles[CAPACITY_CELLS] = {"phase",  "offered",  "acknowledged", "MB/s",  "p50 ms",
                                                     "p99 ms", "batch KB", "cores",        "result"};

static struct word figure_or_dash(double value)
{
    return value > 0 ? words_figure(value) : (struct word){"-"};
}

void capacity_step_cells(const struct capacity *k, const struct capacity_step *step,
                         struct word cells[CAPACITY_CELLS])
{
    static const struct word PHASES[] = {
        [CAPACITY_WARM] = {"warm-up"}, [CAPACITY_SEARCH] = {"search"}, [CAPACITY_CONFIRM] = {"confirm"}};
    bool judged = step->phase != CAPACITY_WARM;
    struct word *cell = cells;
    *cell++ = PHASES[step->phase];
    *cell++ = words_amount(step->offered);
    *cell++ = words_amount(step->achieved);
    *cell++ = figure_or_dash(step->mb_per_s);
    *cell++ = figure_or_dash(step->p50_ms);
    *cell++ = figure_or_dash(step->p99_ms);
    *cell++ = figure_or_dash(step->batch_bytes / 1e3);
    *cell++ = figure_or_dash(step->cost.has[COST_CORES] ? step->cost.figures[COST_CORES] : 0);
    snprintf(cell->text, sizeof(cell->text), "%s%s%s", judged ? FAILURES[step->failure] : "not judged",
             step->generator ? "; generator busy" : "", step->throttled ? "; throttled" : "");
}

void capacity_steps_title(const struct capacity *k, uint32_t side, struct sbuf *out)
{
    sbuf_printf(out, "Steps on %s, in %s", front_name(k->facts, side).text, UNITS[k->unit]);
}
