// Any bytes as generators' results, with a form feed between two files: what merges must give valid JSON and a report. The bytes are
// also a histogram, a payload file and a list of bounds.
#include "bench/load/bounds.h"
#include "bench/load/compare/compare.h"
#include "bench/load/input.h"
#include "bench/load/merge.h"
#include "bench/load/payloads.h"
#include "bench/load/partial.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static char err[512];

static void report(const struct conduct *c)
{
    struct sbuf text = {0};
    struct arena arena;
    arena_init(&arena, 0);
    report_json(c, &text);
    SL_ASSERT(json_parse(text.data, text.len, &arena, err, sizeof(err)));
    compare_report_run(&(struct compare_config){.html = "/dev/null"}, c, NULL);
    arena_free(&arena);
    sbuf_free(&text);
}

static void merge_files(const uint8_t *data, size_t size)
{
    struct merge *m = merge_new();
    int rc = 0;
    for (size_t at = 0, n; at <= size && !rc; at += n + 1) {
        const uint8_t *end = memchr(data + at, '\f', size - at);
        struct sbuf text = {0};
        n = (end ? (size_t)(end - data) : size) - at;
        sbuf_append(&text, data + at, n);
        rc = merge_add(m, "file", &text, err, sizeof(err));
        sbuf_free(&text);
    }
    const struct conduct *c = rc ? NULL : merge_finish(m, "e2e.p50<1,produced.mb_per_s>1", err, sizeof(err));
    if (c)
        report(c);
    merge_free(m);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct hist h;
    struct payloads p = {0};
    SL_ASSERT(freopen("/dev/null", "w", stdout));
    merge_files(data, size);
    sbuf_append(&p.text, data, size);
    if (partial_read_hist(sbuf_cstr(&p.text), &h))
        SL_ASSERT(hist_percentile(&h, 50) <= h.max);
    bounds_validate(sbuf_cstr(&p.text), err, sizeof(err));
    payloads_split(&p, "file", size % 2 ? "" : ",\\n", err, sizeof(err));
    for (uint32_t i = 0; i < p.n; i++)
        SL_ASSERT(p.v[i].len && p.v[i].at + p.v[i].len <= p.text.len);
    payloads_free(&p);
    return 0;
}
