// These functions word the first page of a report, which a reader can hand on without the details. The terminal and the HTML share them.
// Their texts are not escaped. One thread; no I/O.
#ifndef SLUICE_BENCH_LOAD_COMPARE_FRONT_H
#define SLUICE_BENCH_LOAD_COMPARE_FRONT_H

#include "bench/load/compare/result.h"
#include "bench/load/compare/words.h"

// A first page has room to describe so many loads. Of more, it has only a table.
enum { FRONT_LOADS_MAX = 2 };

// A side's label up to its first comma, or else its product, or else its address. It has no control characters, and is cut to fit.
struct word front_short_name(const struct comparison *c, uint32_t side);
// The same for a sentence: equal names get "(A)" and "(B)".
struct word front_name(const struct comparison *c, uint32_t side);
// "A", "B" or "the cluster", for a note.
const char *front_letter(const struct comparison *c, uint32_t side);

// Fills `loads`, which has room for COMPARE_LOADS_MAX, with those that were measured, and returns their number.
uint32_t front_measured_loads(const struct comparison *c, const struct compare_load **loads);

// The figure that stands for a load's rate.
struct front_rate {
    enum compare_metric metric;
    const char *noun, *unit, *title; // "throughput", "MB/s", "MB/s produced"
};
const struct front_rate *front_rate_of(const struct comparison *c, const struct compare_load *load);

// The result in plain words: a COMPARE_RESULT for each load, or one for many loads.
void front_sentence_rows(const struct compare_rows *r);
// Each side's product, its brokers, and what an acknowledgement guarantees.
void front_guarantee_rows(const struct compare_rows *r);
// The batches that each side received, and what its brokers used. Only the `first` load of a report gets the notes that
// hold for all: that both sides get the same bytes, and how to get a cost that nobody asked for.
void front_usage_rows(const struct compare_rows *r, const struct compare_batches batches[2],
                      const struct cost costs[2], bool first);
// A note on what ran out, if the cost says. `when` is empty, or such as " at 100 records/s".
void front_limit_row(const struct compare_rows *r, uint32_t side, const char *when, const struct cost *cost);
// Both for all rounds of a load.
void front_load_usage_rows(const struct compare_rows *r, const struct compare_load *load);
// The whole load: a COMPARE_SECTION for each line of its `words`.
void front_load_rows(const struct compare_rows *r, const struct compare_load *load);

#endif
