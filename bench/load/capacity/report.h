// These functions word the result of a search for capacity. The reports for the terminal and in HTML share them.
// Their texts are not escaped. Rows are of the comparison `r->c`, which has a capacity. One thread; no I/O.
#ifndef SLUICE_BENCH_LOAD_CAPACITY_REPORT_H
#define SLUICE_BENCH_LOAD_CAPACITY_REPORT_H

#include "bench/load/capacity/result.h"
#include "bench/load/compare/front.h"
#include "bench/load/plot.h"

// The first page's table: the rates, the guarantees, and the cost.
void capacity_table_rows(const struct compare_rows *r);
// What weakens the result, as rows of COMPARE_WARNING.
void capacity_warning_rows(const struct compare_rows *r);
// The whole load, and what counts as sustained, as rows of COMPARE_SECTION.
void capacity_load_rows(const struct compare_rows *r);
// How the search went, as notes for the details.
void capacity_detail_rows(const struct compare_rows *r);

// The p99 against the offered rate, with the bound. It may have no points. Its texts are static.
struct plot capacity_plot(const struct capacity *k);

// A table of steps has these columns. Only the first and the last are not numbers.
enum { CAPACITY_CELLS = 9 };
extern const char *const capacity_titles[CAPACITY_CELLS];
void capacity_step_cells(const struct capacity *k, const struct capacity_step *step,
                         struct word cells[CAPACITY_CELLS]);
// The heading of a side's table of steps.
void capacity_steps_title(const struct capacity *k, uint32_t side, struct sbuf *out);

#endif
