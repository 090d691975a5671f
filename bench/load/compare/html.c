// This file prints a result as one HTML page, which is also well-formed XML. It has no scripts, and loads nothing.
#include "bench/load/compare/result.h"

#include <stdlib.h>
#include <string.h>

#include "bench/load/at/effects.h"
#include "engine/base/text.h"

static const char HEAD[] =
    "<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\"/>\n"
    "<meta http-equiv=\"Content-Security-Policy\"\n"
    " content=\"default-src 'none'; style-src 'unsafe-inline'\"/>\n"
    "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\"/>\n<style>\n"
    ":root{color-scheme:light dark;--a:#0b63bd;--b:#b5430b;--dim:#59636e;--line:#8884;--warn:#fff3c9}\n"
    "@media(prefers-color-scheme:dark){:root{--a:#6cb2ff;--b:#ffa35c;--dim:#a4adb8;--warn:#40340d}}\n"
    "body{font:15px/1.45 system-ui,sans-serif;max-width:1200px;margin:1em auto;padding:0 1em}\n"
    "h1,h2,p,dd,pre,.facts td,td[colspan]{overflow-wrap:anywhere}\n"
    "h1{font-size:1.45em;line-height:1.25;margin:0 0 .4em}h1 span{display:inline-block;margin-right:1em}\n"
    "h2{margin:1.8em 0 .3em}p{margin:.4em 0}figcaption{font-size:.9em}\n"
    ".a{color:var(--a)}.b{color:var(--b)}.dim,dt,figcaption,summary{color:var(--dim)}a{color:inherit}\n"
    "dl{display:grid;grid-template-columns:auto 1fr;gap:.25em 1.2em}dd{margin:0}\n"
    "code,pre{font:.9em/1.5 ui-monospace,monospace;white-space:pre-wrap}\n"
    ".result{font-weight:600;padding:.45em .9em;background:#8882}\n"
    ".warning{background:var(--warn);box-shadow:inset 4px 0 #d9a400;padding:.45em .9em}\n"
    ".outage{font-weight:700;white-space:pre-line;box-shadow:inset 4px 0 #d1242f;background:#d1242f22}\n"
    ".commands tbody th,.commands td:nth-child(n+3){white-space:nowrap}\n"
    "mark{background:var(--warn);color:CanvasText;padding:0 .3em;display:inline-block}\n"
    "table{border-collapse:collapse;width:100%;margin:.8em 0;font-variant-numeric:tabular-nums}\n"
    "tr{border-bottom:1px solid var(--line)}tbody th{font-weight:400}.facts{table-layout:fixed}\n"
    "td,th{text-align:left;vertical-align:top;padding:.3em .8em .3em 0}td.a,td.b{font-weight:700}\n"
    "td span{display:inline-block}td abbr{text-decoration:none;font-weight:700}\n"
    ".plots{display:grid;grid-template-columns:repeat(3,1fr);gap:1.4em 1.6em;margin:1em 0}\n"
    ".glance td,.glance th{padding:.15em .8em .15em 0;white-space:nowrap}.glance{margin:.4em 0}\n"
    ".commands{font-size:.88em}.wide{overflow-x:auto}figure{margin:0;break-inside:avoid}\n"
    "h3{font-size:.92em;margin:0 0 .2em;display:flex;justify-content:space-between;gap:.5em}\n"
    "h3 span{white-space:nowrap}.key:before{content:'';display:inline-block;width:1.3em;margin:.3em}\n"
    ".key.a:before{border-top:2px solid}.key.b:before{border-top:2px dashed}\n"
    "svg{display:block;overflow:visible;font-size:13px}text{fill:var(--dim);text-anchor:middle}\n"
    ".y{text-anchor:end}path{fill:none;stroke:var(--line)}\n"
    ".bound path{stroke:CanvasText}.bound text{text-anchor:start;fill:CanvasText}\n"
    ".event path{stroke:CanvasText;stroke-dasharray:2 3}.event text{fill:CanvasText;font-weight:700}\n"
    "polyline{fill:none;stroke:currentColor;stroke-width:1.8;stroke-linejoin:round}\n"
    ".b polyline,.b polygon{stroke-dasharray:6 4}.letter{fill:currentColor;font-weight:700}\n"
    "polygon{fill:currentColor;fill-opacity:.1;stroke:currentColor;stroke-width:.4}\n"
    ".mark{fill:currentColor;stroke:currentColor}.hollow{fill:Canvas}.cloud .mark{opacity:.5}\n"
    ".b.cloud .mark{fill:none;opacity:1}@media(max-width:1000px){.plots{grid-template-columns:1fr 1fr}}\n"
    "@media screen and (max-width:720px){h1{font-size:1.35em}svg{font-size:14px}\n"
    ".plots,dl{grid-template-columns:1fr}dd{margin-bottom:.3em}\n"
    ".pair tr{display:grid;grid-template-columns:1fr 1fr;padding:.3em 0}\n"
    ".pair th,.pair td:not(.warning){padding:0 .4em 0 0}.pair tbody th{font-weight:600}\n"
    ".pair tr>:first-child{grid-column:1/3}.pair thead th:nth-child(n+4){display:none}\n"
    ".pair td:nth-child(4):not(:empty):before{content:'B/A '}}\n"
    "</style>\n";

static const char TERMS[] =
    "<h2>How to read this</h2>\n<dl>\n"
    "<dt>Latency</dt><dd>From when a record was due until its acknowledgement, so a stall counts for every "
    "record that it delays. "
    "Without a set rate it counts from the request. Percentiles are at most 1.6 % too high.</dd>\n"
    "<dt>Service</dt><dd>From when the request was sent until its response.</dd>\n"
    "<dt>End-to-end</dt><dd>From when a record was due until a consumer had it.</dd>\n"
    "<dt>At least</dt><dd>The run ended while records were still waiting, so the true time is unknown.</dd>\n"
    "<dt>Product</dt><dd>What one broker revealed. A Kafka release is inferred from its highest "
    "metadata.version. "
    "A label is the tester's own statement. The generator cannot see the brokers' hardware.</dd>\n";

static void escape(struct sbuf *out, const char *text, size_t n)
{
    struct sbuf shown = {0};
    text_show(&shown, text, n, NULL);
    for (const char *p = sbuf_cstr(&shown); *p; p++) {
        if (strchr("&<>\"'", *p))
            sbuf_printf(out, "&#%d;", *p);
        else
            sbuf_putc(out, *p);
    }
    sbuf_free(&shown);
}

static void element(struct sbuf *out, const char *open, const char *text, const char *close)
{
    sbuf_puts(out, open);
    escape(out, text, strlen(text));
    sbuf_puts(out, close);
}

// Keeps the line breaks. Nothing for an empty text.
static void block(struct sbuf *out, const char *open, const char *text, const char *close)
{
    sbuf_puts(out, *text ? open : "");
    while (*text) {
        size_t n = strcspn(text, "\n");
        escape(out, text, n);
        text += n + (text[n] == '\n');
        sbuf_puts(out, *text ? "\n" : close);
    }
}

// ---- rows -----------------------------------------------------------------------------------------------------------
struct page {
    const struct comparison *c;
    struct sbuf *out;
};

static const char *name_of(const struct compare_target *t)
{
    return t->label ? t->label : t->product[0] ? t->product : t->address;
}

static const char *class_of(const struct compare_row *row)
{
    return row->kind == COMPARE_WARNING ? "warning" : row->kind == COMPARE_RESULT ? "result" : "note";
}

static void paragraph(void *arg, const struct compare_row *row)
{
    const struct page *p = arg;
    sbuf_printf(p->out, "<p class=\"%s\">", class_of(row));
    element(p->out, "", row->cells[0], "</p>\n");
}

static void value_cell(struct sbuf *out, const struct compare_row *row, uint32_t side)
{
    const char *text = row->cells[1 + side];
    size_t prefix = strstr(text, COMPARE_AT_LEAST) == text ? strlen(COMPARE_AT_LEAST) : 0;
    size_t n = row->kind == COMPARE_FIGURE ? prefix + strcspn(text + prefix, " ") : strlen(text);
    sbuf_puts(out, "<td>");
    escape(out, text, n);
    if (text[n])
        element(out, " <span class=\"dim\">", text + n + 1, "</span>");
    if (row->flaws[side])
        block(out, " <mark><abbr title=\"", row->flaws[side], "\">!</abbr></mark>");
    sbuf_puts(out, "</td>");
}

static void verdict_cells(struct sbuf *out, const struct compare_row *row)
{
    const struct verdict *v = &row->verdict;
    element(out, "<td>", row->cells[3], "");
    if (v->low > 0 && v->high < 1000 * v->low) // a wider interval says nothing
        sbuf_printf(out, " <span class=\"dim\">[%.*f, %.2f]</span>", v->low < 0.1 ? 3 : 2, v->low, v->high);
    sbuf_printf(out, "</td><td class=\"%s\">",
                v->kind == VERDICT_A   ? "a"
                : v->kind == VERDICT_B ? "b"
                                       : "dim");
    element(out, "", row->cells[4], "</td>");
}

static void table_row(void *arg, const struct compare_row *row)
{
    const struct page *p = arg;
    if (row->kind > COMPARE_FIGURE) {
        sbuf_printf(p->out, "<tr><td colspan=\"%d\" class=\"%s\">", p->c->alone ? 2 : COMPARE_CELLS,
                    class_of(row));
        element(p->out, "", row->cells[0], "</td></tr>\n");
        return;
    }
    element(p->out, "<tr><th scope=\"row\">", row->cells[0], "</th>");
    for (uint32_t side = 0; side < compare_sides(p->c); side++)
        value_cell(p->out, row, side);
    if (row->kind == COMPARE_FIGURE && !p->c->alone)
        verdict_cells(p->out, row);
    sbuf_puts(p->out, "</tr>\n");
}

static void table_begin(const struct page *p, bool figures)
{
    if (p->c->alone) {
        sbuf_puts(p->out, "<table class=\"facts\"><tbody>\n");
        return;
    }
    sbuf_printf(p->out, "<table class=\"pair%s\"><thead><tr><th></th>", figures ? "" : " facts");
    for (int side = 0; side < 2; side++) {
        const char *name = name_of(&p->c->targets[side]);
        sbuf_printf(p->out, "<th class=\"%c\">%c: ", 'a' + side, 'A' + side);
        escape(p->out, name, strcspn(name, ",")); // a label may go on with the hardware
        sbuf_puts(p->out, "</th>");
    }
    sbuf_printf(p->out, "%s</tr></thead><tbody>\n", figures ? "<th>B/A</th><th>Verdict</th>" : "");
}

// ---- sections -------------------------------------------------------------------------------------------------------
static void heading(const struct comparison *c, struct sbuf *out)
{
    const char *a = name_of(&c->targets[0]), *b = c->alone ? "" : name_of(&c->targets[1]);
    element(out, "<title>", c->title, ": ");
    element(out, "", a, c->alone ? "" : " and ");
    element(out, "", b, "</title></head><body>\n");
    element(out, "<p class=\"dim\">", c->title, "</p>\n");
    if (c->alone) {
        element(out, "<h1>", a, "</h1>\n");
    } else {
        element(out, "<h1><span class=\"a\">A: ", a, "</span> ");
        element(out, "<span class=\"b\">B: ", b, "</span></h1>\n");
    }
}

static void origin(const struct comparison *c, struct sbuf *out)
{
    element(out, "<h2>The run</h2>\n<dl><dt>Date</dt><dd>", c->date, "</dd>\n");
    block(out, "<dt>Command</dt><dd><code>", sbuf_cstr(&c->command), "</code></dd>\n");
    element(out, "<dt>Generator</dt><dd>sluice bench " SLUICE_VERSION " on ", sbuf_cstr(&c->machine),
            "</dd></dl>\n");
}

static void command_table(const struct comparison *c, const struct compare_load *load, bool every_round,
                          struct sbuf *out)
{
    uint32_t n;
    struct effect_row *rows = compare_command_rows(c, load, every_round, &n);
    char cells[EFFECT_CELLS][EFFECT_CELL_MAX];
    sbuf_puts(out, "<div class=\"wide\"><table class=\"commands\"><thead><tr><th></th>");
    for (int i = 0; i < EFFECT_CELLS; i++)
        element(out, "<th>", effect_titles[i], "</th>");
    sbuf_puts(out, "</tr></thead><tbody>\n");
    for (uint32_t k = 0; k < n; k++) {
        effect_cells(rows[k].effect, cells);
        element(out, "<tr><th scope=\"row\"><b>", rows[k].head, "</b></th>");
        for (int i = 0; i < EFFECT_CELLS; i++)
            element(out, "<td>", cells[i], "</td>");
        sbuf_puts(out, "</tr>\n");
    }
    sbuf_puts(out, "</tbody></table></div>\n");
    free(rows);
}

static void commands(const struct comparison *c, const struct compare_load *load, struct sbuf *out)
{
    command_table(c, load, false, out);
    if (compare_rounds(c, load) == 1)
        return;
    sbuf_puts(out, "<details><summary>Each command is shown in its worst round. All rounds</summary>\n");
    command_table(c, load, true, out);
    sbuf_puts(out, "</details>\n");
}

// ---- the first screen -----------------------------------------------------------------------------------------------
enum { GLANCE_PLOTS = 3 };

// A load's rate is the first of these that it has.
static const struct {
    enum compare_metric metric;
    const char *unit;
} RATES[] = {{COMPARE_HIGHEST_RATE, "records/s, highest"},
             {COMPARE_DRAIN_MB_PER_S, "MB/s drained"},
             {COMPARE_TRANSACTIONS_PER_S, "transactions/s"},
             {COMPARE_OFFSETS_PER_S, "offsets/s"},
             {COMPARE_MB_PER_S, "MB/s produced"},
             {COMPARE_READ_MB_PER_S, "MB/s consumed"}};

static const struct {
    enum compare_metric metric;
    const char *title;
} TIMES[] = {{COMPARE_P50_MS, "Latency p50 ms"},
             {COMPARE_P99_MS, "Latency p99 ms"},
             {COMPARE_E2E_P99_MS, "End-to-end p99 ms"}};

// A winner is bold.
static void glance_cells(const struct page *p, const struct compare_load *load, enum compare_metric metric)
{
    struct compare_figure f;
    struct sbuf flaws = {0};
    bool measured = compare_figure(p->c, load, metric, &f);
    for (uint32_t side = 0; side < compare_sides(p->c); side++) {
        bool wins = measured && f.verdict.kind == (side ? VERDICT_B : VERDICT_A);
        sbuf_printf(p->out, "<td%s>", !wins ? "" : side ? " class=\"b\"" : " class=\"a\"");
        sbuf_reset(&flaws);
        if (measured && f.sides[side].high > 0) {
            sbuf_puts(p->out, f.at_least[side] ? COMPARE_AT_LEAST : "");
            sbuf_printf(p->out, "%.*f", compare_decimals(f.sides[side].median), f.sides[side].median);
            compare_flaws(p->c, load, metric, side, &flaws);
        }
        block(p->out, " <mark><abbr title=\"", sbuf_cstr(&flaws), "\">!</abbr></mark>");
        sbuf_puts(p->out, "</td>");
    }
    sbuf_free(&flaws);
}

static void glance_row(const struct page *p, uint32_t index)
{
    const struct compare_load *load = &p->c->loads[index];
    struct compare_tally t = compare_tally(p->c, load);
    struct compare_figure f;
    size_t rate = 0;
    if (!t.quantities)
        return;
    while (rate + 1 < SL_ARRAY_LEN(RATES) && !compare_figure(p->c, load, RATES[rate].metric, &f))
        rate++;
    sbuf_printf(p->out, "<tr><th scope=\"row\"><a href=\"#load%u\">", index);
    element(p->out, "", load->name, "</a></th>");
    glance_cells(p, load, RATES[rate].metric);
    element(p->out, "<td class=\"dim\">", RATES[rate].unit, "</td>");
    for (size_t i = 0; i < SL_ARRAY_LEN(TIMES); i++)
        glance_cells(p, load, TIMES[i].metric);
    if (!p->c->alone)
        sbuf_printf(p->out, "<td>%u</td><td>%u</td>", t.kinds[VERDICT_A], t.kinds[VERDICT_B]);
    sbuf_puts(p->out, "</tr>\n");
}

static void glance_table(const struct page *p)
{
    uint32_t sides = compare_sides(p->c);
    if (!compare_tally(p->c, NULL).quantities)
        return;
    sbuf_printf(
        p->out,
        "<div class=\"wide\"><table class=\"glance\"><thead><tr><th>Load</th><th colspan=\"%u\">Rate</th>",
        sides + 1);
    for (size_t i = 0; i < SL_ARRAY_LEN(TIMES); i++)
        sbuf_printf(p->out, "<th colspan=\"%u\">%s</th>", sides, TIMES[i].title);
    if (!p->c->alone)
        sbuf_puts(p->out, "<th colspan=\"2\">Wins</th></tr><tr><th></th>");
    for (size_t i = 0; !p->c->alone && i < SL_ARRAY_LEN(TIMES) + 2; i++)
        sbuf_printf(p->out, "<th class=\"a\">A</th><th class=\"b\">B</th>%s", i ? "" : "<th></th>");
    sbuf_puts(p->out, "</tr></thead><tbody>\n");
    for (uint32_t i = 0; i < p->c->loads_n; i++)
        glance_row(p, i);
    sbuf_puts(p->out, "</tbody></table></div>\n");
}

// Returns how many plots a load's section leaves out: of a single load, none is shown twice.
static uint32_t glance(struct page *p)
{
    const struct compare_load *first = NULL, *last = NULL;
    for (const struct compare_load *load = p->c->loads; load < p->c->loads + p->c->loads_n; load++) {
        last = compare_is_measured(p->c, load) ? load : last;
        first = first ? first : last;
    }
    if (!first)
        return 0;
    glance_table(p);
    if (compare_is_ramp(p->c, first))
        compare_ramp_rows(&(struct compare_rows){p->c, paragraph, p});
    sbuf_puts(p->out, "<div class=\"plots\">\n");
    if (first == last)
        compare_plots(p->c, first, 0, GLANCE_PLOTS, p->out);
    for (uint32_t i = 0; first != last && i < GLANCE_PLOTS; i++) {
        const struct compare_load *load = i + 1 < GLANCE_PLOTS ? first : last;
        element(p->out, "<div><div class=\"dim\">", load->name, "</div>");
        compare_plots(p->c, load, load == first ? i : 0, load == first ? i + 1 : 1, p->out);
        sbuf_puts(p->out, "</div>\n");
    }
    sbuf_puts(p->out, "</div>\n");
    if (first->commands_n)
        commands(p->c, first, p->out);
    return first == last ? GLANCE_PLOTS : 0;
}

// ---- the rest -------------------------------------------------------------------------------------------------------
static void load_section(struct page *p, uint32_t index, uint32_t plots_shown)
{
    const struct compare_load *load = &p->c->loads[index];
    struct sbuf *out = p->out;
    sbuf_printf(out, "<h2 id=\"load%u\">", index);
    element(out, "Load: ", load->name, "</h2>\n");
    block(out, "<p>", load->purpose, "</p>\n");
    block(out, "<p class=\"dim\">", load->description, "</p>\n");
    if (compare_only_synced(p->c))
        sbuf_printf(out, "<p class=\"warning\">Warning: only %c's figures include a sync to disk.</p>\n",
                    compare_only_synced(p->c));
    table_begin(p, true);
    compare_load_rows(&(struct compare_rows){p->c, table_row, p}, load);
    sbuf_puts(out, "</tbody></table>\n<div class=\"plots\">\n");
    compare_plots(p->c, load, plots_shown, UINT32_MAX, out);
    sbuf_puts(out, "</div>\n");
    block(out, "<details><summary>All settings of this load</summary><pre>", sbuf_cstr(&load->keys),
          "</pre></details>\n");
}

static void terms(const struct comparison *c, struct sbuf *out)
{
    sbuf_puts(out, TERMS);
    if (c->loads[0].commands_n)
        sbuf_puts(out, "<dt>Leaders before</dt><dd>Each broker's id, and how many of the load's partitions "
                       "it led when the command started.</dd>\n");
    if (!c->alone)
        sbuf_printf(
            out,
            "<dt>B/A</dt><dd>The ratio of the medians. In brackets is the confidence interval for the "
            "geometric mean of the "
            "rounds' ratios.</dd>\n<dt>Verdict</dt><dd>A paired t-test on the logarithms of those ratios, "
            "with Bonferroni's "
            "correction for all figures on this page. Two equal clusters get any winner in at most %d %% of "
            "reports. "
            "Further rounds are an estimate, which assumes that the difference seen so far is real.</dd>\n",
            100 - VERDICT_CONFIDENCE);
    if (!c->alone)
        sbuf_puts(out, "<dt>Wins</dt><dd>Winners are bold. Each quantity of a load counts once: its "
                       "throughput in any unit, and the median and the tail "
                       "of each latency. A side wins it with one of its figures, unless the other side wins "
                       "one too.</dd>\n");
    sbuf_puts(out, "<dt>!</dt><dd>A warning in the load's table weakens this figure.</dd>\n</dl>\n");
}

void compare_html(const struct comparison *c, struct sbuf *out)
{
    struct page p = {c, out};
    sbuf_puts(out, HEAD);
    heading(c, out);
    struct sbuf outages = {0};
    compare_outages(c, &outages);
    block(out, "<p class=\"warning outage\">", sbuf_cstr(&outages), "</p>\n");
    sbuf_free(&outages);
    compare_result_rows(&(struct compare_rows){c, paragraph, &p});
    uint32_t plots_shown = glance(&p);
    origin(c, out);
    sbuf_printf(out, "<h2>The cluster%s</h2>\n", c->alone ? "" : "s");
    table_begin(&p, false);
    compare_fact_rows(&(struct compare_rows){c, table_row, &p});
    sbuf_puts(out, "</tbody></table>\n");
    block(out, "<h2>The recording</h2>\n<pre>", sbuf_cstr(&c->recording), "</pre>\n");
    for (uint32_t i = 0; i < c->loads_n; i++)
        if (compare_is_measured(c, &c->loads[i]))
            load_section(&p, i, plots_shown);
    terms(c, out);
    sbuf_puts(out, "</body></html>\n");
}
