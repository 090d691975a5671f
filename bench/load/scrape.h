// The broker's own view: stage histograms read from a metrics endpoint (sluice.metrics.listener) before and after
// the measured time, and their difference. Any broker without such an endpoint simply has none.
#ifndef SLUICE_BENCH_LOAD_SCRAPE_H
#define SLUICE_BENCH_LOAD_SCRAPE_H

#include "engine/base/sbuf.h"

#include <stdio.h>

enum { SCRAPE_BUCKETS = 160, SCRAPE_STAGES = 24 };

struct scrape_stage {
    char api[16], stage[16]; // "produce", "durable"
    uint32_t n;
    struct {
        uint64_t upto, count; // cumulative: values <= upto, UINT64_MAX for +Inf
    } b[SCRAPE_BUCKETS];
};

struct scrape {
    uint32_t n;
    struct scrape_stage stages[SCRAPE_STAGES];
};

// Takes the stage rows out of a page in Prometheus' text format.
void scrape_parse(const char *text, struct scrape *out);

// Appends the page /metrics of "host:port", ":port" or "https://host:port", blocking for ten seconds at most. `query` begins with
// its "?". A URL that has a query of its own is used as it is. `cancel` is as in struct http_request. 0, or -errno with `err`.
int scrape_fetch(const char *address, const char *query, const _Atomic bool *cancel, struct sbuf *page,
                 char *err, size_t cap);

// Values that `after` has beyond `before`: how many, and the upper bound of the bucket of a percentile (0: none).
uint64_t scrape_count(const struct scrape *before, const struct scrape *after, uint32_t stage);
uint64_t scrape_percentile(const struct scrape *before, const struct scrape *after, uint32_t stage,
                           double percent);

void scrape_text(const struct scrape *before, const struct scrape *after, FILE *out);
// Appends `"stages_us": {"produce": {"parsed": {...}}}`.
void scrape_json(const struct scrape *before, const struct scrape *after, struct sbuf *out);

#endif
