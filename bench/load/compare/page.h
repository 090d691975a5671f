// These are the parts of every HTML report. A report is also well-formed XML, has no scripts, and loads nothing.
// Its first section prints on one sheet, and the details begin on the next. One thread; no I/O.
#ifndef SLUICE_BENCH_LOAD_COMPARE_PAGE_H
#define SLUICE_BENCH_LOAD_COMPARE_PAGE_H

#include "bench/load/compare/result.h"
#include "bench/load/plot.h"

// Set the first two fields.
struct page {
    const struct comparison *c;
    struct sbuf *out;
    uint32_t columns; // of the open table
    size_t size_at;   // in `out`, of the first page's font size in print
    size_t room;      // for more warnings on the first page, in bytes of text
};

// Both escape `text`, and not the markup around it. A block keeps the line breaks, and is left out if its text is empty.
void page_element(struct sbuf *out, const char *open, const char *text, const char *close);
void page_block(struct sbuf *out, const char *open, const char *text, const char *close);

// These take the rows of a struct compare_rows whose `arg` is the page.
void page_paragraph(void *arg, const struct compare_row *row);
void page_table_row(void *arg, const struct compare_row *row);
void page_definition(void *arg, const struct compare_row *row); // within a <dl>
// It takes only warnings, and only while the first page has room. So the details must have them all.
void page_warning(void *arg, const struct compare_row *row);

// A table has a column for each side, and with `figures` also for the ratio and the verdict.
void page_table_begin(struct page *p, bool figures);
void page_table_end(struct page *p);
// The whole load in words.
void page_load_words(struct page *p, const struct compare_load *load);
// Opens a <figure> with the plot, as plot_finish, and opens its <figcaption>.
void page_figure_begin(const struct comparison *c, struct plot *plot, struct sbuf *out);

// Begins the first page with the clusters' names, and with what makes the result doubtful.
void page_begin(struct page *p);
// Ends the first page with the comparison's warnings and its origin, and begins the details with its notes.
void page_begin_details(struct page *p);
// The sections on the clusters and on a replay's recording.
void page_clusters(struct page *p);
// Begins the last section, a <dl> of terms, to which a report adds its own.
void page_begin_terms(struct page *p);
void page_end(struct page *p);

#endif
