// This file chooses a load's plots. No text in them comes from a user or a broker.
#include "bench/load/compare/result.h"

#include <math.h>
#include <stdlib.h>

#include "bench/load/at/effects.h"
#include "bench/load/compare/page.h"

struct gallery {
    const struct comparison *c;
    const struct compare_load *load;
    uint32_t rounds;
    struct sbuf *out;
    uint32_t from, to, *count; // only those in this range are drawn
};

// The plot shares the flaws of `metric`.
static void figure(const struct gallery *g, struct plot *p, enum compare_metric metric, const char *caption)
{
    struct sbuf flaws = {0};
    if (!p->points_n)
        return;
    uint32_t number = (*g->count)++;
    if (number < g->from || number >= g->to) {
        free(p->points);
        return;
    }
    page_figure_begin(g->c, p, g->out);
    sbuf_puts(g->out, caption);
    for (uint32_t side = 0; side < compare_sides(g->c); side++) {
        sbuf_reset(&flaws);
        compare_flaws(g->c, g->load, metric, side, &flaws);
        if (flaws.len)
            sbuf_printf(g->out, " <mark>%s%s</mark>",
                        g->c->alone ? ""
                        : side      ? "B: "
                                    : "A: ",
                        sbuf_cstr(&flaws));
    }
    sbuf_puts(g->out, "</figcaption></figure>\n");
    sbuf_free(&flaws);
}

// Pooled samples would show the worst round's tail, and contradict the table's medians.
static void percentiles(const struct gallery *g, bool e2e, const char *title)
{
    struct plot p = {title, "percentile", PLOT_NINES, PLOT_LOG};
    for (uint32_t side = 0; side < compare_sides(g->c); side++) {
        for (uint32_t i = 0; i < COMPARE_CURVE; i++) {
            struct compare_spread s = compare_spread_of_times(g->load->sides[side].curves[e2e][i], g->rounds);
            plot_add(&p,
                     (struct plot_point){
                         .side = side, .x = compare_nines(i), .y = s.median, .low = s.low, .high = s.high});
        }
    }
    figure(g, &p, e2e ? COMPARE_E2E_P9999_MS : COMPARE_P9999_MS,
           g->load->sides[0].steps_n ? "All rates together, including those that failed."
           : g->rounds > 1
               ? "The line is the median of the rounds, as in the table. The band spans all rounds."
               : "");
}

static bool has_series(const struct gallery *g, enum compare_series series)
{
    for (const struct compare_side *s = g->load->sides; s < g->load->sides + 2; s++)
        for (uint32_t i = 0; i < s->points_n; i++)
            if (s->points[i].values[series] > 0)
                return true;
    return false;
}

static void over_time(const struct gallery *g, enum compare_series series, enum compare_metric metric,
                      const char *title)
{
    bool latency = series >= SERIES_P99_MS && series <= SERIES_MAX_MS;
    uint32_t commands = g->load->commands_n;
    bool several = g->rounds > 1 && !commands; // with commands, all rounds share one axis of seconds
    enum timeline_kind kind = series == SERIES_E2E_P99_MS ? TIMELINE_E2E : TIMELINE_ACK;
    char rounds[64];
    snprintf(rounds, sizeof(rounds), "rounds of %.*f s", g->load->seconds < 10, g->load->seconds);
    struct plot p = {title, several ? rounds : "seconds", several ? PLOT_ROUNDS : PLOT_LINEAR,
                     latency ? PLOT_LOG : PLOT_LINEAR};
    const struct effect *first = g->load->sides[0].commands[0];
    struct plot_event events[TIMELINE_COMMANDS_MAX];
    p.events = events;
    for (; p.events_n < commands && !isnan(first[p.events_n].at_s); p.events_n++)
        events[p.events_n] = (struct plot_event){first[p.events_n].at_s, p.events_n + 1};
    for (uint32_t side = 0; side < compare_sides(g->c); side++) {
        const struct compare_side *s = &g->load->sides[side];
        for (uint32_t i = 0; i < s->points_n && s->points[i].round < g->rounds; i++) {
            const struct compare_point *at = &s->points[i];
            plot_add(&p, (struct plot_point){side, at->round,
                                             several ? at->round + at->t / g->load->seconds : at->t,
                                             at->values[series], .hollow = latency && at->at_least[kind]});
        }
    }
    figure(g, &p, metric,
           latency && commands ? "Of the records that were due in each second, with a line for each run. "
                                 "Numbers mark the commands, and a hollow point means at least."
           : latency           ? "The p99 of each second or less, which can exceed that of the whole run."
           : series == SERIES_BACKLOG ? "Acknowledged and not yet read, summed over all subscriptions."
                                      : "");
}

#define AGAINST_LOAD "Latency p99 against load, ms"

static void against_rate(const struct gallery *g)
{
    struct plot p = {AGAINST_LOAD, "offered records/s", PLOT_LOG, PLOT_LOG, PLOT_BOTH, g->load->bound_ms};
    for (uint32_t side = 0; side < compare_sides(g->c); side++) {
        for (uint32_t i = 0; i < g->load->sides[side].steps_n; i++) {
            const struct compare_step *step = &g->load->sides[side].steps[i];
            struct compare_spread s = compare_spread_of_times(step->p99_ms, step->runs);
            plot_add(&p, (struct plot_point){side, 0, step->rate, s.median, s.low, s.high,
                                             2 * step->held <= step->runs});
        }
    }
    figure(g, &p, COMPARE_P99_MS,
           g->rounds > 1
               ? "Medians, and the band of all rounds. A hollow point failed in at least half of them."
               : "Each step ran once. A hollow point missed the bound or the rate.");
}

static void against_throughput(const struct gallery *g)
{
    struct plot p = {AGAINST_LOAD, "acknowledged records/s", PLOT_LINEAR, PLOT_LOG, PLOT_DOTS};
    for (uint32_t side = 0; side < compare_sides(g->c); side++) {
        const struct compare_side *s = &g->load->sides[side];
        for (uint32_t i = 0; i < s->points_n && s->points[i].round < g->rounds; i++)
            plot_add(&p, (struct plot_point){side, 0, s->points[i].values[SERIES_RECORDS],
                                             s->points[i].values[SERIES_P99_MS]});
    }
    figure(g, &p, COMPARE_P99_MS, "Each point is a second or less of this load.");
}

static void latency_over_time(const struct gallery *g)
{
    over_time(g, SERIES_MAX_MS, COMPARE_P99_MS, "Highest latency over time, ms");
    over_time(g, SERIES_P99_MS, COMPARE_P99_MS, "Latency p99 over time, ms");
    over_time(g, SERIES_E2E_P99_MS, COMPARE_E2E_P99_MS, "End-to-end p99 over time, ms");
}

void compare_plots(const struct comparison *c, const struct compare_load *load, uint32_t from, uint32_t to,
                   struct sbuf *out)
{
    uint32_t count = 0;
    const struct gallery g = {c, load, compare_rounds(c, load), out, from, to, &count};
    bool produced = has_series(&g, SERIES_PRODUCED),
         consumed = has_series(&g, SERIES_CONSUMED) || has_series(&g, SERIES_BACKLOG);
    against_rate(&g);
    if (load->commands_n)
        latency_over_time(&g);
    percentiles(&g, false, produced ? "Produce latency by percentile, ms" : "Latency by percentile, ms");
    percentiles(&g, true, "End-to-end latency by percentile, ms");
    if (!load->commands_n)
        latency_over_time(&g);
    if (produced)
        over_time(&g, SERIES_PRODUCED, COMPARE_MB_PER_S, "Produced MB/s over time");
    else if (has_series(&g, SERIES_RECORDS))
        over_time(&g, SERIES_RECORDS, COMPARE_RECORDS_PER_S, "Records or offsets/s over time");
    if (consumed)
        over_time(&g, SERIES_CONSUMED, COMPARE_READ_MB_PER_S, "Consumed MB/s over time");
    if (consumed && produced) // the backlog is counted from acknowledgements
        over_time(&g, SERIES_BACKLOG, COMPARE_READ_MB_PER_S, "Backlog over time, records");
    if (!load->sides[0].steps_n)
        against_throughput(&g);
}
