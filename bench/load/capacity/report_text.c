// This file prints the result of a search for capacity for a terminal.
#include "bench/load/capacity/report.h"

#include <string.h>

static void first_table(const struct compare_rows *r)
{
    char heads[2][sizeof(struct word) + 3] = {"", ""};
    for (uint32_t side = 0; side < compare_sides(r->c); side++)
        snprintf(heads[side], sizeof(heads[side]), "%c: %s", 'A' + side, front_short_name(r->c, side).text);
    if (!r->c->alone)
        compare_emit(r, COMPARE_FACT, "", heads[0], heads[1]);
    capacity_table_rows(r);
}

static void headline(const struct compare_rows *r)
{
    struct sbuf text = {0};
    compare_outages(r->c, &text);
    capacity_sentence(r->c->capacity, &text);
    compare_emit_lines(r, COMPARE_RESULT, &text);
    sbuf_free(&text);
}

static void load_and_notes(const struct compare_rows *r)
{
    capacity_load_rows(r);
    capacity_warning_rows(r);
    compare_result_rows(r);
}

static void details(const struct compare_rows *r)
{
    if (!r->c->alone)
        compare_emit(r, COMPARE_FACT, "", "A", "B");
    compare_fact_rows(r);
    capacity_detail_rows(r);
}

static void print_plot(const struct capacity *k, struct sbuf *out)
{
    struct plot plot = capacity_plot(k);
    if (!plot.points_n)
        return;
    plot_finish_text(&plot, out);
    sbuf_puts(out, plot.lettered ? "A, B: sustained; a, b: not sustained; #: both sides\n\n"
                                 : "*: sustained; o: not sustained\n\n");
}

static void print_cells(const struct word *cells, const int *widths, struct sbuf *out)
{
    sbuf_printf(out, "%-*s", widths[0], cells[0].text);
    for (int i = 1; i < CAPACITY_CELLS - 1; i++)
        sbuf_printf(out, "  %*s", widths[i], cells[i].text);
    sbuf_printf(out, "  %s\n", cells[CAPACITY_CELLS - 1].text);
}

static void print_steps(const struct capacity *k, uint32_t side, struct sbuf *out)
{
    const struct capacity_side *s = &k->sides[side];
    struct word titles[CAPACITY_CELLS], cells[CAPACITY_CELLS];
    int widths[CAPACITY_CELLS];
    for (int i = 0; i < CAPACITY_CELLS; i++)
        widths[i] = snprintf(titles[i].text, sizeof(titles[i].text), "%s", capacity_titles[i]);
    for (const struct capacity_step *step = s->steps; step < s->steps + s->steps_n; step++) {
        capacity_step_cells(k, step, cells);
        for (int i = 0; i < CAPACITY_CELLS; i++)
            widths[i] = SL_MAX(widths[i], (int)strlen(cells[i].text));
    }
    sbuf_putc(out, '\n');
    capacity_steps_title(k, side, out);
    sbuf_puts(out, ":\n");
    print_cells(titles, widths, out);
    for (const struct capacity_step *step = s->steps; step < s->steps + s->steps_n; step++) {
        capacity_step_cells(k, step, cells);
        print_cells(cells, widths, out);
    }
}

void capacity_text(const struct capacity *k, struct sbuf *out)
{
    compare_print(k->facts, headline, out);
    sbuf_putc(out, '\n');
    print_plot(k, out);
    compare_print(k->facts, first_table, out);
    sbuf_putc(out, '\n');
    compare_print(k->facts, load_and_notes, out);
    sbuf_puts(out, "\nDetails\n\n");
    compare_print(k->facts, details, out);
    for (uint32_t side = 0; side < k->sides_n; side++)
        print_steps(k, side, out);
}
