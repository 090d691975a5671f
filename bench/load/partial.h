// A partial result is that of one of several generators. Its JSON member "share" has what merge.h needs and the others round or omit. Pure.
//
//   {"format": 1, "unacknowledged": 0 or 1,
//    "total": {a number for each of stats_counters, "error": text}, "drained": the same,
//    "latency": H, "service": H, "e2e": H, "late": H,
//    "rows": [[t, seconds, made, acked, acked bytes, read, read bytes, catch-up bytes, late p99, latency H, e2e H], ...]}
//
// Counters that are times are in ns since the warm-up ended. A histogram H is a string of numbers: its sum, minimum and maximum, and
// the counts of its buckets (engine/base/hist.h). "+N" stands for N empty buckets, and "" for no values.
#ifndef SLUICE_BENCH_LOAD_PARTIAL_H
#define SLUICE_BENCH_LOAD_PARTIAL_H

#include "bench/load/run.h"
#include "engine/base/json.h"

enum { PARTIAL_FORMAT = 1 };
#define PARTIAL_COUNT_MAX (INT64_C(1) << 53) // the counts of all generators can be added

// Appends the member.
void partial_write(const struct conduct *c, struct sbuf *out);
// Appends an element of "rows" to the earlier ones. `s` has the row's histograms.
void partial_write_row(const struct series_row *row, const struct stats *s, struct sbuf *out);
// Appends a histogram without its quotes.
void partial_write_hist(const struct hist *h, struct sbuf *out);

const struct json *partial_member(const struct json *object,
                                  const char *name); // a JSON null if it is missing
const char *partial_text(const struct json *j);      // NULL if it is no string

// The readers take untrusted input, and return whether it is valid. They overwrite their outputs.
bool partial_read_stats(const struct json *share, struct stats *total, struct stats *drained);
bool partial_read_row(const struct json *j, struct series_row *row, struct hist *latency, struct hist *e2e);
bool partial_read_hist(const char *text, struct hist *h);    // NULL is invalid
bool partial_read_number(const struct json *j, double *out); // 0, or from 1e-6 to PARTIAL_COUNT_MAX

#endif
