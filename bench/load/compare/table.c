// This file makes the rows of a comparison, and prints them for a terminal.
#include "bench/load/compare/result.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "bench/load/capacity/result.h"
#include "bench/load/compare/front.h"
#include "engine/base/must.h"
#include "engine/base/text.h"

static const char *const SYNC_TEXTS[] = {
    [SYNC_UNKNOWN] = "unknown", [SYNC_YES] = "yes", [SYNC_NO] = "no", [SYNC_PARTLY] = "partly"};

void compare_emit(const struct compare_rows *r, enum compare_kind kind, const char *label, const char *a,
                  const char *b)
{
    r->row(r->arg, &(struct compare_row){kind, {label, a, r->c->alone ? "" : b, "", ""}});
}

void compare_emit_lines(const struct compare_rows *r, enum compare_kind kind, const struct sbuf *lines)
{
    char text[1024];
    for (const char *line = sbuf_cstr(lines); *line;) {
        size_t n = strcspn(line, "\n");
        snprintf(text, sizeof(text), "%.*s", (int)n, line);
        compare_emit(r, strncasecmp(text, "Warning: ", 9) ? kind : COMPARE_WARNING, text, "", "");
        line += n + (line[n] == '\n');
    }
}

// ---- the clusters ---------------------------------------------------------------------------------------------------
static void emit_counts(const struct compare_rows *r, const char *label, uint32_t a, uint32_t b)
{
    char text[2][16];
    snprintf(text[0], sizeof(text[0]), "%u", a);
    snprintf(text[1], sizeof(text[1]), "%u", b);
    compare_emit(r, COMPARE_FACT, label, text[0], text[1]);
}

static void emit_if_given(const struct compare_rows *r, const char *label, const char *a, const char *b)
{
    if (a || b)
        compare_emit(r, COMPARE_FACT, label, a ? a : "", b ? b : "");
}

static const char *or_unknown(const char *text)
{
    return text[0] ? text : "unknown";
}

void compare_fact_rows(const struct compare_rows *r)
{
    const struct compare_target *a = &r->c->targets[0], *b = &r->c->targets[1];
    emit_if_given(r, "label", a->label, b->label);
    compare_emit(r, COMPARE_FACT, "product", or_unknown(a->product), or_unknown(b->product));
    compare_emit(r, COMPARE_FACT, "address", a->address, b->address);
    emit_if_given(r, "security", a->protocol, b->protocol);
    compare_emit(r, COMPARE_FACT, "cluster id", or_unknown(a->cluster_id), or_unknown(b->cluster_id));
    emit_counts(r, "brokers", a->brokers, b->brokers);
    emit_counts(r, "partitions", a->partitions, b->partitions);
    emit_counts(r, "replicas", a->replicas, b->replicas);
    compare_emit(r, COMPARE_FACT, "acks", r->c->acks, r->c->acks);
    compare_emit(r, COMPARE_FACT, "syncs before ack", SYNC_TEXTS[a->sync], SYNC_TEXTS[b->sync]);
    // One setting a row keeps the columns narrow.
    const char *label = "topic settings";
    for (const char *rest[2] = {a->settings, b->settings}; *rest[0] || *rest[1]; label = "") {
        char setting[2][sizeof(a->settings)];
        for (int side = 0; side < 2; side++) {
            size_t n = strcspn(rest[side], ",");
            snprintf(setting[side], sizeof(setting[side]), "%.*s", (int)n, rest[side]);
            rest[side] += n + (rest[side][n] == ',');
        }
        compare_emit(r, COMPARE_FACT, label, setting[0], setting[1]);
    }
}

// ---- a load ---------------------------------------------------------------------------------------------------------
static void spread_text(struct compare_spread s, uint32_t rounds, struct sbuf *out)
{
    int digits = words_decimals(s.median);
    if (s.high <= 0)
        sbuf_puts(out, "none");
    else if (rounds == 1)
        sbuf_printf(out, "%.*f", digits, s.median);
    else
        sbuf_printf(out, "%.*f (%.*f-%.*f)", digits, s.median, digits, s.low, digits, s.high);
}

static void emit_figure(const struct compare_rows *r, const struct compare_load *load,
                        enum compare_metric metric)
{
    struct compare_figure f;
    struct sbuf text[2] = {0}, flaws[2] = {0}, warnings = {0};
    char ratio[32] = "";
    if (!compare_figure(r->c, load, metric, &f))
        return;
    for (uint32_t side = 0; side < compare_sides(r->c); side++) {
        sbuf_puts(&text[side], f.at_least[side] && f.sides[side].high > 0 ? COMPARE_AT_LEAST : "");
        spread_text(f.sides[side], compare_rounds(r->c, load), &text[side]);
        compare_flaws(r->c, load, metric, side, &flaws[side]);
    }
    if (f.ratio > 0)
        snprintf(ratio, sizeof(ratio), "%.*f", f.ratio < 0.1 ? 3 : 2, f.ratio);
    r->row(r->arg, &(struct compare_row){COMPARE_FIGURE,
                                         {f.name, sbuf_cstr(&text[0]), sbuf_cstr(&text[1]), ratio, f.text},
                                         {sbuf_cstr(&flaws[0]), sbuf_cstr(&flaws[1])},
                                         f.verdict});
    compare_warnings(r->c, load, metric, &warnings);
    compare_emit_lines(r, COMPARE_WARNING, &warnings);
    sbuf_free(&warnings);
    for (int side = 0; side < 2; side++) {
        sbuf_free(&text[side]);
        sbuf_free(&flaws[side]);
    }
}

// The rate of a side's step; infinite after its last.
static double step_load(const struct compare_load *load, int side, uint32_t i)
{
    return i < load->sides[side].steps_n ? load->sides[side].steps[i].rate : INFINITY;
}

// Returns the step's p99.
static double step_text(const struct compare_load *load, int side, uint32_t i, struct sbuf *out)
{
    const struct compare_step *step = &load->sides[side].steps[i];
    struct compare_spread p99 = compare_spread_of_times(step->p99_ms, step->runs);
    spread_text(p99, step->runs, out);
    sbuf_puts(out, step->held < step->runs ? " failed" : "");
    if (step->held && step->held < step->runs)
        sbuf_printf(out, " in %u of %u", step->runs - step->held, step->runs);
    return p99.median;
}

// One row for each rate that a side has run.
static void emit_steps(const struct compare_rows *r, const struct compare_load *load)
{
    struct sbuf text[2] = {0};
    for (uint32_t at[2] = {0, 0};;) {
        double lowest = fmin(step_load(load, 0, at[0]), step_load(load, 1, at[1])), p99[2] = {0, 0};
        char label[64], ratio[32] = "";
        if (isinf(lowest))
            break;
        for (int side = 0; side < 2; side++) {
            sbuf_reset(&text[side]);
            if (step_load(load, side, at[side]) <= lowest)
                p99[side] = step_text(load, side, at[side]++, &text[side]);
        }
        snprintf(label, sizeof(label), "p99 ms at %.0f records/s", lowest);
        if (p99[0] > 0 && p99[1] > 0)
            snprintf(ratio, sizeof(ratio), "%.2f", p99[1] / p99[0]);
        r->row(r->arg, &(struct compare_row){COMPARE_FIGURE,
                                             {label, sbuf_cstr(&text[0]), sbuf_cstr(&text[1]), ratio, ""}});
    }
    sbuf_free(&text[0]);
    sbuf_free(&text[1]);
}

void compare_load_rows(const struct compare_rows *r, const struct compare_load *load)
{
    struct sbuf notes = {0};
    uint32_t rounds = compare_rounds(r->c, load);
    for (enum compare_metric metric = 0; metric < COMPARE_METRICS; metric++)
        emit_figure(r, load, metric);
    emit_steps(r, load);
    front_load_usage_rows(r, load);
    sbuf_puts(&notes, sbuf_cstr(&load->notes));
    if (rounds > 1)
        sbuf_printf(&notes, "Medians of %u%s rounds (lowest-highest).\n", rounds,
                    r->c->alone ? "" : " alternating");
    compare_emit_lines(r, COMPARE_NOTE, &notes);
    sbuf_free(&notes);
}

void compare_result_rows(const struct compare_rows *r)
{
    struct sbuf text = {0};
    compare_summary(r->c, &text);
    compare_emit_lines(r, COMPARE_RESULT, &text);
    sbuf_reset(&text);
    compare_notes(r->c, &text);
    compare_emit_lines(r, COMPARE_NOTE, &text);
    sbuf_free(&text);
}

// ---- commands -------------------------------------------------------------------------------------------------------
static bool is_unfinished(const struct effect *e)
{
    return e->pause_at_least || e->latency[TIMELINE_ACK].at_least || e->latency[TIMELINE_E2E].at_least;
}

// A loss is worse than any outage, and an outage without an end is worse than a longer one that ended.
static bool is_worse(const struct effect *a, const struct effect *b)
{
    if (fmax(a->lost, 0) != fmax(b->lost, 0))
        return fmax(a->lost, 0) > fmax(b->lost, 0);
    if (is_unfinished(a) != is_unfinished(b))
        return is_unfinished(a);
    return a->longest_pause_ms > b->longest_pause_ms;
}

static struct effect_row command_row(const struct comparison *c, const struct compare_load *load,
                                     uint32_t command, uint32_t side, uint32_t round)
{
    struct effect_row row = {.effect = &load->sides[side].commands[round][command]};
    if (c->alone)
        snprintf(row.head, sizeof(row.head), "%u", command + 1);
    else
        snprintf(row.head, sizeof(row.head), "%u %c, round %u", command + 1, 'A' + side, round + 1);
    return row;
}

struct effect_row *compare_command_rows(const struct comparison *c, const struct compare_load *load,
                                        bool every_round, uint32_t *n)
{
    uint32_t rounds = compare_rounds(c, load), sides = compare_sides(c);
    struct effect_row *rows = must_calloc((size_t)load->commands_n * sides * rounds + 1, sizeof(*rows));
    *n = 0;
    for (uint32_t i = 0; i < load->commands_n * sides; i++) {
        for (uint32_t round = 0; round < rounds; round++) {
            struct effect_row row = command_row(c, load, i / sides, i % sides, round);
            if (every_round || round == 0)
                rows[(*n)++] = row;
            else if (is_worse(row.effect, rows[*n - 1].effect))
                rows[*n - 1] = row;
        }
    }
    return rows;
}

// ---- for a terminal -------------------------------------------------------------------------------------------------
struct layout {
    struct sbuf *out;
    uint32_t widths[COMPARE_CELLS];
};

static uint32_t show(struct sbuf *out, const char *text)
{
    uint32_t width = 0;
    text_show(out, text, strlen(text), &width);
    return width;
}

// It widens the columns as needed, so a second pass is aligned.
static void print_row(void *arg, const struct compare_row *row)
{
    struct layout *l = arg;
    if (row->kind >= COMPARE_SECTION) {
        show(l->out, row->cells[0]);
        sbuf_puts(l->out, *row->cells[1] ? ": " : "");
        show(l->out, row->cells[1]);
    }
    for (uint32_t i = 0, gap = 0; i < COMPARE_CELLS && row->kind < COMPARE_SECTION; i++) {
        if (*row->cells[i]) {
            sbuf_printf(l->out, "%*s", (int)gap, "");
            gap = 0;
        }
        uint32_t width = show(l->out, row->cells[i]);
        l->widths[i] = SL_MAX(l->widths[i], width);
        gap += l->widths[i] - width + 3;
    }
    sbuf_putc(l->out, '\n');
}

static void print_commands(const struct comparison *c, const struct compare_load *load, struct sbuf *out)
{
    uint32_t n;
    struct effect_row *rows = compare_command_rows(c, load, false, &n);
    sbuf_puts(out, "\nEach command in its worst round:\n");
    effect_table(rows, n, out);
    free(rows);
}

void compare_print(const struct comparison *c, void (*rows)(const struct compare_rows *r), struct sbuf *out)
{
    struct sbuf scratch = {0};
    struct layout l = {.out = &scratch};
    const struct compare_rows r = {c, print_row, &l};
    rows(&r);
    sbuf_free(&scratch);
    l.out = out;
    rows(&r);
}

static void all_rows(const struct compare_rows *r)
{
    const struct comparison *c = r->c;
    struct sbuf *out = ((struct layout *)r->arg)->out, outages = {0};
    compare_outages(c, &outages);
    compare_emit_lines(r, COMPARE_RESULT, &outages);
    sbuf_puts(out, outages.len ? "\n" : "");
    sbuf_free(&outages);
    size_t before = out->len;
    front_sentence_rows(r);
    sbuf_puts(out, out->len > before ? "\n" : "");
    if (!c->alone)
        r->row(r->arg, &(struct compare_row){COMPARE_FACT, {"", "A", "B", "B/A", ""}});
    compare_fact_rows(r);
    sbuf_putc(out, '\n');
    for (const struct compare_load *load = c->loads; load < c->loads + c->loads_n; load++) {
        if (!compare_is_measured(c, load))
            continue;
        compare_emit(r, COMPARE_SECTION, load->name, load->description, "");
        front_load_rows(r, load);
        compare_load_rows(r, load);
        if (load->commands_n)
            print_commands(c, load, out);
        sbuf_putc(out, '\n');
    }
    compare_result_rows(r);
}

void compare_text(const struct comparison *c, struct sbuf *out)
{
    if (c->capacity)
        capacity_text(c->capacity, out);
    else
        compare_print(c, all_rows, out);
}
