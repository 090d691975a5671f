// This file prints the result of a search for capacity as HTML.
#include "bench/load/capacity/report.h"
#include "bench/load/compare/page.h"

static const char TERMS[] =
    "<dt>Without a bound</dt><dd>The highest rate that was acknowledged and read, whatever the "
    "latency.</dd>\n"
    "<dt>At least</dt><dd>Something other than the cluster ended the search, so the cluster may sustain "
    "more.</dd>\n"
    "<dt>Cost</dt><dd>Of all of a side's brokers together, at that side's own rate. Memory is resident "
    "memory, "
    "without the page cache. A MB is of keys and values, before compression.</dd>\n";

static void first_page(const struct capacity *k, struct page *p)
{
    struct sbuf sentence = {0};
    struct plot plot = capacity_plot(k);
    page_begin(p);
    capacity_sentence(k, &sentence);
    page_element(p->out, "<p class=\"result\">", sbuf_cstr(&sentence), "</p>\n");
    sbuf_free(&sentence);
    sbuf_puts(p->out, "<div class=\"lead\">\n");
    if (plot.points_n) {
        page_figure_begin(p->c, &plot, p->out);
        sbuf_puts(p->out, "A hollow point was not sustained. A dotted line marks a confirmed rate."
                          "</figcaption></figure>\n");
    }
    sbuf_puts(p->out, "<div><h3>The load</h3>\n<dl>\n");
    capacity_load_rows(&(struct compare_rows){p->c, page_definition, p});
    sbuf_puts(p->out, "</dl></div></div>\n");
    page_table_begin(p, false);
    capacity_table_rows(&(struct compare_rows){p->c, page_table_row, p});
    page_table_end(p);
    capacity_warning_rows(&(struct compare_rows){p->c, page_warning, p});
}

static void step_table(const struct capacity *k, uint32_t side, struct sbuf *out)
{
    const struct capacity_side *s = &k->sides[side];
    struct word cells[CAPACITY_CELLS];
    struct sbuf title = {0};
    capacity_steps_title(k, side, &title);
    page_element(out, "<h2>", sbuf_cstr(&title), "</h2>\n");
    sbuf_free(&title);
    sbuf_puts(out, "<div class=\"wide\"><table class=\"steps\"><thead><tr>");
    for (int i = 0; i < CAPACITY_CELLS; i++)
        page_element(out, "<th>", capacity_titles[i], "</th>");
    sbuf_puts(out, "</tr></thead><tbody>\n");
    for (const struct capacity_step *step = s->steps; step < s->steps + s->steps_n; step++) {
        capacity_step_cells(k, step, cells);
        sbuf_puts(out, step == s->typical ? "<tr class=\"typical\">" : "<tr>");
        for (int i = 0; i < CAPACITY_CELLS; i++)
            page_element(out, "<td>", cells[i].text, "</td>");
        sbuf_puts(out, "</tr>\n");
    }
    sbuf_puts(out, "</tbody></table></div>\n");
}

void capacity_html(const struct capacity *k, struct sbuf *out)
{
    struct page p = {k->facts, out};
    const struct compare_rows paragraphs = {k->facts, page_paragraph, &p};
    first_page(k, &p);
    page_begin_details(&p);
    capacity_warning_rows(&paragraphs);
    capacity_detail_rows(&paragraphs);
    page_clusters(&p);
    for (uint32_t side = 0; side < k->sides_n; side++)
        step_table(k, side, out);
    sbuf_puts(
        out,
        "<p class=\"dim\">The first page has the figures of the bold round. Its plot has the last run at "
        "each other rate.</p>\n");
    page_block(out, "<h2>All settings of the load</h2>\n<pre>", sbuf_cstr(&k->facts->loads[0].keys),
               "</pre>\n");
    page_begin_terms(&p);
    sbuf_puts(out, TERMS);
    page_end(&p);
}
