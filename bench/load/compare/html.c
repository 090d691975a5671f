// This file prints a result as one HTML page, which is also well-formed XML. It has no scripts, and loads nothing.
#include "bench/load/compare/result.h"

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
    "body{font:15px/1.45 system-ui,sans-serif;max-width:1040px;margin:2em auto;padding:0 1em}\n"
    "h1,h2,p,dd,pre,.facts td,td[colspan]{overflow-wrap:anywhere}\n"
    "h1{font-size:1.7em;line-height:1.25;margin:.1em 0 .7em}h2{margin:1.8em 0 .3em}p{margin:.5em 0}\n"
    ".a{color:var(--a)}.b{color:var(--b)}.dim,dt,figcaption,summary{color:var(--dim)}a{color:inherit}\n"
    "dl{display:grid;grid-template-columns:auto 1fr;gap:.25em 1.2em}dd{margin:0}\n"
    "code,pre{font:.9em/1.5 ui-monospace,monospace;white-space:pre-wrap}\n"
    ".result{font-size:1.15em;font-weight:600;padding:.7em .8em;background:#8882}\n"
    ".warning{background:var(--warn);box-shadow:inset 4px 0 #d9a400;padding:.45em .9em}\n"
    "mark{background:var(--warn);color:CanvasText;padding:0 .3em;display:inline-block}\n"
    "table{border-collapse:collapse;width:100%;margin:.8em 0;font-variant-numeric:tabular-nums}\n"
    "tr{border-bottom:1px solid var(--line)}tbody th{font-weight:400}.facts{table-layout:fixed}\n"
    "td,th{text-align:left;vertical-align:top;padding:.3em .8em .3em 0}td.a,td.b{font-weight:700}\n"
    "td span{display:inline-block}td abbr{text-decoration:none;font-weight:700}\n"
    ".plots{display:grid;grid-template-columns:1fr 1fr;gap:1.4em 2em;margin:1.4em 0}\n"
    ".wide{overflow-x:auto}figure{margin:0;break-inside:avoid}\n"
    "h3{font-size:1em;margin:0 0 .2em;display:flex;justify-content:space-between;gap:1em}\n"
    "h3 span{white-space:nowrap}.key:before{content:'';display:inline-block;width:1.3em;margin:.3em}\n"
    ".key.a:before{border-top:2px solid}.key.b:before{border-top:2px dashed}\n"
    "svg{display:block;overflow:visible;font-size:12px}text{fill:var(--dim);text-anchor:middle}\n"
    ".y{text-anchor:end}path{fill:none;stroke:var(--line)}\n"
    ".bound path{stroke:CanvasText}.bound text{text-anchor:start;fill:CanvasText}\n"
    ".event path{stroke:CanvasText;stroke-dasharray:2 3}.event text{fill:CanvasText;font-weight:700}\n"
    "polyline{fill:none;stroke:currentColor;stroke-width:1.8;stroke-linejoin:round}\n"
    ".b polyline{stroke-dasharray:5 2}polygon{fill:currentColor;opacity:.13}\n"
    "circle{fill:currentColor;stroke:currentColor}.hollow{fill:Canvas}.cloud circle{opacity:.5}\n"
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
    size_t n = row->kind == COMPARE_FIGURE ? strcspn(text, " ") : strlen(text);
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
        element(out, "<h1><span class=\"a\">A: ", a, "</span><br/>");
        element(out, "<span class=\"b\">B: ", b, "</span></h1>\n");
    }
    element(out, "<dl><dt>Date</dt><dd>", c->date, "</dd>\n");
    block(out, "<dt>Command</dt><dd><code>", sbuf_cstr(&c->command), "</code></dd>\n");
    element(out, "<dt>Generator</dt><dd>sluice bench " SLUICE_VERSION " on ", sbuf_cstr(&c->machine),
            "</dd></dl>\n");
}

static void overview(const struct comparison *c, struct sbuf *out)
{
    sbuf_puts(
        out,
        "<table><thead><tr><th>Figures by load</th><th class=\"a\">A wins</th><th class=\"b\">B wins</th>"
        "<th>Equal</th><th>Undecided</th></tr></thead><tbody>\n");
    for (uint32_t i = 0; i < c->loads_n; i++) {
        struct compare_tally t = compare_tally(c, &c->loads[i]);
        if (!t.figures)
            continue;
        sbuf_printf(out, "<tr><th scope=\"row\"><a href=\"#load%u\">", i);
        element(out, "", c->loads[i].name, "</a></th>");
        sbuf_printf(out, "<td>%u</td><td>%u</td><td>%u</td><td>%u</td></tr>\n", t.kinds[VERDICT_A],
                    t.kinds[VERDICT_B], t.kinds[VERDICT_EQUAL],
                    t.kinds[VERDICT_OPEN] + t.kinds[VERDICT_NONE]);
    }
    sbuf_puts(out, "</tbody></table>\n");
}

static void commands(const struct effects *e, struct sbuf *out)
{
    char cells[EFFECT_CELLS][EFFECT_CELL_MAX];
    sbuf_puts(out, "<div class=\"wide\"><table><thead><tr><th></th>");
    for (int i = 0; i < EFFECT_CELLS; i++)
        element(out, "<th>", effect_titles[i], "</th>");
    sbuf_puts(out, "</tr></thead><tbody>\n");
    for (uint32_t k = 0; k < e->n; k++) {
        effect_cells(&e->commands[k], cells);
        sbuf_printf(out, "<tr><th scope=\"row\"><b>%u</b></th>", k + 1);
        for (int i = 0; i < EFFECT_CELLS; i++)
            element(out, "<td>", cells[i], "</td>");
        sbuf_puts(out, "</tr>\n");
    }
    sbuf_puts(out, "</tbody></table></div>\n");
}

static void load_section(struct page *p, uint32_t index)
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
    if (load->effects)
        commands(load->effects, out);
    table_begin(p, true);
    compare_load_rows(&(struct compare_rows){p->c, table_row, p}, load);
    sbuf_puts(out, "</tbody></table>\n<div class=\"plots\">\n");
    compare_plots(p->c, load, out);
    sbuf_puts(out, "</div>\n");
    block(out, "<details><summary>All settings of this load</summary><pre>", sbuf_cstr(&load->keys),
          "</pre></details>\n");
}

static void terms(const struct comparison *c, struct sbuf *out)
{
    sbuf_puts(out, TERMS);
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
    sbuf_puts(out, "</dl>\n");
}

void compare_html(const struct comparison *c, struct sbuf *out)
{
    struct page p = {c, out};
    sbuf_puts(out, HEAD);
    heading(c, out);
    compare_result_rows(&(struct compare_rows){c, paragraph, &p});
    if (!c->alone && c->loads_n > 2)
        overview(c, out);
    sbuf_printf(out, "<h2>The cluster%s</h2>\n", c->alone ? "" : "s");
    table_begin(&p, false);
    compare_fact_rows(&(struct compare_rows){c, table_row, &p});
    sbuf_puts(out, "</tbody></table>\n");
    block(out, "<h2>The recording</h2>\n<pre>", sbuf_cstr(&c->recording), "</pre>\n");
    for (uint32_t i = 0; i < c->loads_n; i++)
        if (compare_is_measured(c, &c->loads[i]))
            load_section(&p, i);
    terms(c, out);
    sbuf_puts(out, "</body></html>\n");
}
