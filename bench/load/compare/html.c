// This file prints the rounds of loads as HTML: a first page that can be handed on, and then the details.
#include "bench/load/compare/result.h"

#include <stdlib.h>

#include "bench/load/at/effects.h"
#include "bench/load/capacity/result.h"
#include "bench/load/compare/front.h"
#include "bench/load/compare/page.h"

// ---- commands -------------------------------------------------------------------------------------------------------
static void command_table(const struct comparison *c, const struct compare_load *load, bool every_round,
                          struct sbuf *out)
{
    uint32_t n;
    struct effect_row *rows = compare_command_rows(c, load, every_round, &n);
    char cells[EFFECT_CELLS][EFFECT_CELL_MAX];
    sbuf_puts(out, "<div class=\"wide\"><table class=\"commands\"><thead><tr><th></th>");
    for (int i = 0; i < EFFECT_CELLS; i++)
        page_element(out, "<th>", effect_titles[i], "</th>");
    sbuf_puts(out, "</tr></thead><tbody>\n");
    for (uint32_t k = 0; k < n; k++) {
        effect_cells(rows[k].effect, cells);
        page_element(out, "<tr><th scope=\"row\"><b>", rows[k].head, "</b></th>");
        for (int i = 0; i < EFFECT_CELLS; i++)
            page_element(out, "<td>", cells[i], "</td>");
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

// ---- the first page -------------------------------------------------------------------------------------------------
enum { GLANCE_PLOTS = 3 };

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
            sbuf_printf(p->out, "%.*f", words_decimals(f.sides[side].median), f.sides[side].median);
            compare_flaws(p->c, load, metric, side, &flaws);
        }
        page_block(p->out, " <mark><abbr title=\"", sbuf_cstr(&flaws), "\">!</abbr></mark>");
        sbuf_puts(p->out, "</td>");
    }
    sbuf_free(&flaws);
}

static void glance_row(const struct page *p, uint32_t index)
{
    const struct compare_load *load = &p->c->loads[index];
    struct compare_tally t = compare_tally(p->c, load);
    const struct front_rate *rate = front_rate_of(p->c, load);
    if (!t.quantities)
        return;
    sbuf_printf(p->out, "<tr><th scope=\"row\"><a href=\"#load%u\">", index);
    page_element(p->out, "", load->name, "</a></th>");
    glance_cells(p, load, rate->metric);
    page_element(p->out, "<td class=\"dim\">", rate->title, "</td>");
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
static uint32_t glance(struct page *p, const struct compare_load *first, const struct compare_load *last)
{
    glance_table(p);
    sbuf_puts(p->out, "<div class=\"plots\">\n");
    if (first == last)
        compare_plots(p->c, first, 0, GLANCE_PLOTS, p->out);
    for (uint32_t i = 0; first != last && i < GLANCE_PLOTS; i++) {
        const struct compare_load *load = i + 1 < GLANCE_PLOTS ? first : last;
        page_element(p->out, "<div><div class=\"dim\">", load->name, "</div>");
        compare_plots(p->c, load, load == first ? i : 0, load == first ? i + 1 : 1, p->out);
        sbuf_puts(p->out, "</div>\n");
    }
    sbuf_puts(p->out, "</div>\n");
    return first == last ? GLANCE_PLOTS : 0;
}

static void only_facts(void *arg, const struct compare_row *row)
{
    if (row->kind == COMPARE_FACT)
        page_table_row(arg, row);
}

static void only_notes(void *arg, const struct compare_row *row)
{
    if (row->kind != COMPARE_FACT)
        page_paragraph(arg, row);
}

// The loads stand side by side, each with what it cost. Their notes need the whole width.
static void load_columns(struct page *p, const struct compare_load **loads, uint32_t n)
{
    sbuf_puts(p->out, "<div class=\"columns\">\n");
    for (uint32_t i = 0; i < n; i++) {
        page_element(p->out, "<div><h2>Load: ", loads[i]->name, "</h2>\n");
        page_load_words(p, loads[i]);
        sbuf_puts(p->out, n == 1 ? "</div><div>" : "");
        page_table_begin(p, false);
        front_load_usage_rows(&(struct compare_rows){p->c, only_facts, p}, loads[i]);
        page_table_end(p);
        sbuf_puts(p->out, "</div>\n");
    }
    sbuf_puts(p->out, "</div>\n");
    for (uint32_t i = 0; i < n; i++)
        front_load_usage_rows(&(struct compare_rows){p->c, only_notes, p}, loads[i]);
}

// Returns as glance.
static uint32_t first_page(struct page *p)
{
    const struct comparison *c = p->c;
    const struct compare_load *loads[COMPARE_LOADS_MAX];
    uint32_t n = front_measured_loads(c, loads);
    page_begin(p);
    front_sentence_rows(&(struct compare_rows){c, page_paragraph, p});
    uint32_t plots_shown = n ? glance(p, loads[0], loads[n - 1]) : 0;
    page_table_begin(p, false);
    front_guarantee_rows(&(struct compare_rows){c, page_table_row, p});
    page_table_end(p);
    if (n <= FRONT_LOADS_MAX)
        load_columns(p, loads, n);
    return plots_shown;
}

// ---- the rest -------------------------------------------------------------------------------------------------------
static void load_section(struct page *p, uint32_t index, uint32_t plots_shown)
{
    const struct compare_load *load = &p->c->loads[index];
    struct sbuf *out = p->out;
    sbuf_printf(out, "<h2 id=\"load%u\">", index);
    page_element(out, "Load: ", load->name, "</h2>\n");
    page_block(out, "<p>", load->purpose, "</p>\n");
    page_block(out, "<p class=\"dim\">", load->description, "</p>\n");
    page_load_words(p, load);
    if (compare_only_synced(p->c))
        sbuf_printf(out, "<p class=\"warning\">Warning: only %c's figures include a sync to disk.</p>\n",
                    compare_only_synced(p->c));
    page_table_begin(p, true);
    compare_load_rows(&(struct compare_rows){p->c, page_table_row, p}, load);
    sbuf_puts(out, "</tbody></table>\n<div class=\"plots\">\n");
    compare_plots(p->c, load, plots_shown, UINT32_MAX, out);
    sbuf_puts(out, "</div>\n");
    page_block(out, "<details><summary>All settings of this load</summary><pre>", sbuf_cstr(&load->keys),
               "</pre></details>\n");
}

static void terms(const struct comparison *c, struct sbuf *out)
{
    sbuf_puts(out, "<dt>Service</dt><dd>From when the request was sent until its response.</dd>\n"
                   "<dt>At least</dt><dd>The run ended while records were still waiting, so the true time is "
                   "unknown.</dd>\n");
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
    sbuf_puts(out, "<dt>!</dt><dd>A warning in the load's table weakens this figure.</dd>\n");
}

void compare_html(const struct comparison *c, struct sbuf *out)
{
    struct page p = {c, out};
    if (c->capacity) {
        capacity_html(c->capacity, out);
        return;
    }
    uint32_t plots_shown = first_page(&p);
    page_begin_details(&p);
    if (c->loads[0].commands_n)
        commands(c, c->loads, out);
    page_clusters(&p);
    for (uint32_t i = 0; i < c->loads_n; i++)
        if (compare_is_measured(c, &c->loads[i]))
            load_section(&p, i, plots_shown);
    page_begin_terms(&p);
    terms(c, out);
    page_end(&p);
}
