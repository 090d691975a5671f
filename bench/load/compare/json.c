// This file prints a comparison as JSON.
#include "bench/load/compare/result.h"

#include <math.h>
#include <string.h>

#include "bench/load/capacity/result.h"
#include "engine/base/json_write.h"

static void text_or_null(struct sbuf *out, const char *name, const char *text)
{
    json_put_text(out, name, text && *text ? text : NULL);
}

static void positive_or_null(struct sbuf *out, const char *name, double value)
{
    json_put_real(out, name, value > 0 ? value : NAN, 6);
}

static void lines_json(struct sbuf *out, const char *name, const struct sbuf *lines)
{
    json_open(out, name, '[');
    for (const char *line = sbuf_cstr(lines); *line;) {
        size_t n = strcspn(line, "\n");
        json_put_bytes(out, NULL, line, (int64_t)n);
        line += n + (line[n] == '\n');
    }
    sbuf_putc(out, ']');
}

static void figure_json(const struct comparison *c, const struct compare_figure *f, struct sbuf *out)
{
    json_break(out, "\n");
    json_open(out, NULL, '{');
    json_put_text(out, "name", f->name);
    for (uint32_t side = 0; side < compare_sides(c); side++) {
        json_open(out, side ? "b" : "a", '{');
        json_put_real(out, "median", f->sides[side].median, 9);
        json_put_real(out, "low", f->sides[side].low, 9);
        json_put_real(out, "high", f->sides[side].high, 9);
        json_put_bool(out, "at_least", f->at_least[side]);
        sbuf_putc(out, '}');
    }
    positive_or_null(out, "ratio", f->ratio);
    positive_or_null(out, "ratio_low", f->verdict.low);
    positive_or_null(out, "ratio_high", f->verdict.high);
    positive_or_null(out, "more_rounds", f->verdict.more_rounds);
    json_put_text(out, "winner",
                  f->verdict.kind == VERDICT_A   ? "a"
                  : f->verdict.kind == VERDICT_B ? "b"
                                                 : NULL);
    text_or_null(out, "verdict", f->text);
    sbuf_putc(out, '}');
}

static void load_json(const struct comparison *c, const struct compare_load *load, struct sbuf *out)
{
    struct sbuf warnings = {0};
    struct compare_figure f;
    json_open(out, NULL, '{');
    text_or_null(out, "name", load->name);
    text_or_null(out, "purpose", load->purpose);
    text_or_null(out, "description", load->description);
    json_put_uint(out, "rounds", compare_rounds(c, load));
    json_open(out, "figures", '[');
    for (enum compare_metric metric = 0; metric < COMPARE_METRICS; metric++) {
        if (!compare_figure(c, load, metric, &f))
            continue;
        figure_json(c, &f, out);
        compare_warnings(c, load, metric, &warnings);
    }
    sbuf_putc(out, ']');
    for (uint32_t side = 0; side < compare_sides(c); side++) {
        struct cost cost = cost_median(load->sides[side].costs, compare_rounds(c, load));
        cost_json(&cost, side ? "cost_b" : "cost_a", out);
    }
    sbuf_puts(&warnings, sbuf_cstr(&load->notes));
    lines_json(out, "warnings", &warnings);
    for (int side = 0; side < 2; side++) {
        json_open(out, side ? "b" : "a", '[');
        sbuf_printf(out, "%s]", sbuf_cstr(&load->sides[side].runs));
    }
    sbuf_putc(out, '}');
    sbuf_free(&warnings);
}

static void origin_json(const struct comparison *c, struct sbuf *out)
{
    json_put_text(out, "version", SLUICE_VERSION);
    text_or_null(out, "date", c->date);
    text_or_null(out, "command", sbuf_cstr(&c->command));
    text_or_null(out, "machine", sbuf_cstr(&c->machine));
    json_open(out, "products", '[');
    for (uint32_t side = 0; side < compare_sides(c); side++)
        text_or_null(out, NULL, c->targets[side].label ? c->targets[side].label : c->targets[side].product);
    sbuf_putc(out, ']');
}

// The members of a single run, and those that a search adds.
static void lone_search_json(const struct comparison *c, struct sbuf *out)
{
    const char *run = sbuf_cstr(&c->run_json);
    size_t start = out->len;
    sbuf_printf(out, "%.*s", (int)(strrchr(run, '}') - run), run);
    json_put_bool(out, "complete", !c->failed);
    lines_json(out, "notes", &c->notes);
    capacity_json(c->capacity, out);
    sbuf_puts(out, "}\n");
    json_space(out, start);
}

void compare_json(const struct comparison *c, struct sbuf *out)
{
    struct sbuf text = {0};
    size_t start = out->len;
    if (c->run_json.len) {
        lone_search_json(c, out);
        return;
    }
    sbuf_putc(out, '{');
    bool valid = true;
    for (const struct compare_load *load = c->loads; load < c->loads + c->loads_n; load++)
        valid &= !load->sides[0].why_invalid && !load->sides[1].why_invalid;
    json_put_bool(out, "valid", valid);
    origin_json(c, out);
    json_put_bool(out, "complete", !c->failed);
    json_put_real(out, "confidence", VERDICT_CONFIDENCE / 100.0, 6);
    if (c->capacity)
        capacity_sentence(c->capacity, &text);
    else
        compare_summary(c, &text);
    text_or_null(out, "summary", sbuf_cstr(&text));
    sbuf_reset(&text);
    compare_outages(c, &text);
    compare_notes(c, &text);
    lines_json(out, "notes", &text);
    sbuf_free(&text);
    json_open(out, "loads", '[');
    for (const struct compare_load *load = c->loads; load < c->loads + c->loads_n; load++)
        if (compare_is_measured(c, load))
            load_json(c, load, out);
    sbuf_putc(out, ']');
    if (c->capacity)
        capacity_json(c->capacity, out);
    sbuf_puts(out, "}\n");
    json_space(out, start);
}
