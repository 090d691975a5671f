// This file prints a comparison as JSON.
#include "bench/load/compare/result.h"

#include <math.h>
#include <string.h>

#include "engine/base/text.h"

// An empty text is null.
static void text_after(const char *before, const char *text, struct sbuf *out)
{
    sbuf_puts(out, before);
    if (text && *text)
        text_json(out, text, strlen(text));
    else
        sbuf_puts(out, "null");
}

static void number_or_null(const char *name, double value, struct sbuf *out)
{
    if (value > 0 && isfinite(value))
        sbuf_printf(out, ", \"%s\": %.6g", name, value);
    else
        sbuf_printf(out, ", \"%s\": null", name);
}

static void lines_json(const char *name, const struct sbuf *lines, struct sbuf *out)
{
    sbuf_printf(out, ", \"%s\": [", name);
    for (const char *line = sbuf_cstr(lines); *line;) {
        size_t n = strcspn(line, "\n");
        text_json(out, line, n);
        line += n + (line[n] == '\n');
        sbuf_puts(out, *line ? ", " : "");
    }
    sbuf_putc(out, ']');
}

static void figure_json(const struct comparison *c, const struct compare_figure *f, struct sbuf *out)
{
    text_after("\n{\"name\": ", f->name, out);
    for (uint32_t side = 0; side < compare_sides(c); side++)
        sbuf_printf(out, ", \"%c\": {\"median\": %.9g, \"low\": %.9g, \"high\": %.9g}", 'a' + side,
                    f->sides[side].median, f->sides[side].low, f->sides[side].high);
    number_or_null("ratio", f->ratio, out);
    number_or_null("ratio_low", f->verdict.low, out);
    number_or_null("ratio_high", f->verdict.high, out);
    number_or_null("more_rounds", f->verdict.more_rounds, out);
    text_after(", \"winner\": ",
               f->verdict.kind == VERDICT_A   ? "a"
               : f->verdict.kind == VERDICT_B ? "b"
                                              : NULL,
               out);
    text_after(", \"verdict\": ", f->text, out);
    sbuf_putc(out, '}');
}

static void load_json(const struct comparison *c, const struct compare_load *load, struct sbuf *out)
{
    struct sbuf warnings = {0};
    struct compare_figure f;
    text_after("{\"name\": ", load->name, out);
    text_after(", \"purpose\": ", load->purpose, out);
    text_after(", \"description\": ", load->description, out);
    sbuf_printf(out, ", \"rounds\": %u, \"figures\": [", compare_rounds(c, load));
    size_t start = out->len;
    for (enum compare_metric metric = 0; metric < COMPARE_METRICS; metric++) {
        if (!compare_figure(c, load, metric, &f))
            continue;
        sbuf_puts(out, out->len > start ? "," : "");
        figure_json(c, &f, out);
        compare_warnings(c, load, metric, &warnings);
    }
    sbuf_putc(out, ']');
    sbuf_puts(&warnings, sbuf_cstr(&load->notes));
    lines_json("warnings", &warnings, out);
    sbuf_printf(out, ", \"a\": [%s], \"b\": [%s]}", sbuf_cstr(&load->sides[0].runs),
                sbuf_cstr(&load->sides[1].runs));
    sbuf_free(&warnings);
}

static void origin_json(const struct comparison *c, struct sbuf *out)
{
    text_after("\"version\": ", SLUICE_VERSION, out);
    text_after(", \"date\": ", c->date, out);
    text_after(", \"command\": ", sbuf_cstr(&c->command), out);
    text_after(", \"machine\": ", sbuf_cstr(&c->machine), out);
    for (uint32_t side = 0; side < compare_sides(c); side++)
        text_after(side ? ", " : ", \"products\": [",
                   c->targets[side].label ? c->targets[side].label : c->targets[side].product, out);
    sbuf_putc(out, ']');
}

void compare_json(const struct comparison *c, struct sbuf *out)
{
    struct sbuf text = {0};
    sbuf_putc(out, '{');
    origin_json(c, out);
    sbuf_printf(out, ", \"complete\": %s, \"confidence\": %g", c->failed ? "false" : "true",
                VERDICT_CONFIDENCE / 100.0);
    compare_summary(c, &text);
    text_after(", \"summary\": ", sbuf_cstr(&text), out);
    sbuf_reset(&text);
    compare_notes(c, &text);
    lines_json("notes", &text, out);
    sbuf_free(&text);
    sbuf_puts(out, ", \"loads\": [");
    size_t start = out->len;
    for (const struct compare_load *load = c->loads; load < c->loads + c->loads_n; load++) {
        if (!compare_is_measured(c, load))
            continue;
        sbuf_puts(out, out->len > start ? ", " : "");
        load_json(c, load, out);
    }
    sbuf_putc(out, ']');
    for (uint32_t side = 0; c->ramps && side < compare_sides(c); side++) {
        sbuf_printf(out, ", \"ramp_%c\": ", 'a' + side);
        ramp_json(&c->ramps[side], out);
    }
    sbuf_puts(out, "}\n");
}
