#include "engine/base/metrics.h"

#include <stdlib.h>
#include <string.h>

static const struct metric_info rows[METRIC_COUNT] = {
#define METRIC_ROW_(id, name, labels, kind, unit, prose)                                                     \
    {name, labels, unit, prose, METRIC_##kind, METRIC_AT_##id},
    METRICS_TABLE(METRIC_ROW_)
#undef METRIC_ROW_
};

static const char *const kind_names[] = {"counter", "gauge", "histogram", "gauge", "gauge"};

const struct metric_info *metric_describe(enum metric_id id)
{
    SL_ASSERT((unsigned)id < METRIC_COUNT);
    return &rows[id];
}

struct metrics *metrics_create(uint32_t n)
{
    SL_ASSERT(n > 0);
    struct metrics *m = aligned_alloc(SL_CACHE_LINE, n * sizeof(*m));
    if (m)
        memset(m, 0, n * sizeof(*m));
    return m;
}

void metrics_destroy(struct metrics *m)
{
    free(m);
}

void metrics_snapshot(const struct metrics *m, uint32_t n, struct metrics *out)
{
    memset(out, 0, sizeof(*out));
    for (uint32_t r = 0; r < n; r++) {
        for (size_t i = 0; i < METRIC_WORDS; i++)
            out->words[i] += __atomic_load_n(&m[r].words[i], __ATOMIC_RELAXED);
        for (size_t i = 0; i < METRIC_API_KEYS; i++)
            out->requests[i] += __atomic_load_n(&m[r].requests[i], __ATOMIC_RELAXED);
        for (size_t i = 0; i < DURATION_SLOTS; i++)
            for (size_t k = 0; k < DURATION_WORDS; k++)
                out->durations[i].words[k] += __atomic_load_n(&m[r].durations[i].words[k], __ATOMIC_RELAXED);
    }
    for (enum metric_id id = 0; id < METRIC_COUNT; id++) {
        if (rows[id].kind != METRIC_PEAK)
            continue;
        uint64_t peak = 0;
        for (uint32_t r = 0; r < n; r++)
            peak = SL_MAX(peak, metric_get(&m[r], id));
        metric_set(out, id, peak);
    }
}

uint64_t metrics_value(const struct metrics *m, enum metric_id id)
{
    const struct metric_info *info = metric_describe(id);
    if (info->kind != METRIC_HISTOGRAM)
        return metric_get(m, id);
    uint64_t count = 0;
    for (uint32_t i = 0; i < METRIC_BUCKETS; i++)
        count += __atomic_load_n(&m->words[info->at + i], __ATOMIC_RELAXED);
    return count;
}

int64_t metrics_reading(const struct metrics *m, enum metric_id id)
{
    int64_t v = (int64_t)metrics_value(m, id);
    if (rows[id].kind == METRIC_OPTIONAL)
        return v - 1;
    /* These are sums, to which a disk without a limit adds nothing. */
    if (id == METRIC_DISK_LIMIT_BYTES || id == METRIC_DISK_LIMIT_REQUESTS)
        return v > 0 ? v : -1;
    /* One reactor may add to a gauge what another takes off, and a snapshot can see the second without the first. */
    return rows[id].kind == METRIC_GAUGE && v < 0 ? 0 : v;
}

uint64_t metrics_hist_sum(const struct metrics *m, enum metric_id id)
{
    const struct metric_info *info = metric_describe(id);
    SL_ASSERT(info->kind == METRIC_HISTOGRAM);
    return __atomic_load_n(&m->words[info->at + METRIC_BUCKETS], __ATOMIC_RELAXED);
}

uint64_t metrics_hist_percentile(const struct metrics *m, enum metric_id id, double percent)
{
    const struct metric_info *info = metric_describe(id);
    SL_ASSERT(info->kind == METRIC_HISTOGRAM && percent >= 0.0 && percent <= 100.0);
    double want = (double)metrics_value(m, id) * percent / 100.0;
    uint64_t seen = 0;
    if (metrics_value(m, id) == 0)
        return 0;
    for (uint32_t i = 0; i < METRIC_BUCKETS - 1; i++) {
        seen += __atomic_load_n(&m->words[info->at + i], __ATOMIC_RELAXED);
        if (seen > 0 && (double)seen >= want)
            return metric_bucket_high(i);
    }
    return UINT64_MAX;
}

/* The buckets that are printed, by unit: all from that of `low` to that of `high`, whether empty or not. Prometheus interpolates
 * between neighbouring bounds, and loses the first samples of a series that appears later. */
static void metrics_hist_range(const struct metric_info *info, uint32_t *first, uint32_t *last)
{
    static const struct {
        const char *unit;
        uint64_t low, high;
    } ranges[] = {{"ns", 1000, 34000000000}, {"bytes", 4095, (128 << 20) - 1}, {"entries", 1, 65535}};
    *first = 0;
    *last = METRIC_BUCKETS - 2;
    for (size_t i = 0; i < SL_ARRAY_LEN(ranges); i++)
        if (strcmp(ranges[i].unit, info->unit) == 0) {
            *first = metric_bucket(ranges[i].low);
            *last = metric_bucket(ranges[i].high);
        }
}

static void metrics_print_hist(const struct metric_info *info, const uint64_t *w, struct sbuf *out)
{
    const char *comma = info->labels[0] ? "," : "";
    const char *open = info->labels[0] ? "{" : "";
    const char *close = info->labels[0] ? "}" : "";
    uint64_t seen = 0;
    uint32_t first, last;
    metrics_hist_range(info, &first, &last);
    for (uint32_t i = 0; i < METRIC_BUCKETS - 1; i++) {
        seen += w[i];
        if (i >= first && i <= last)
            sbuf_printf(out, "%s_bucket{%s%sle=\"%llu\"} %llu\n", info->name, info->labels, comma,
                        (unsigned long long)metric_bucket_high(i), (unsigned long long)seen);
    }
    seen += w[METRIC_BUCKETS - 1];
    sbuf_printf(out, "%s_bucket{%s%sle=\"+Inf\"} %llu\n", info->name, info->labels, comma,
                (unsigned long long)seen);
    sbuf_printf(out, "%s_sum%s%s%s %llu\n", info->name, open, info->labels, close,
                (unsigned long long)w[METRIC_BUCKETS]);
    sbuf_printf(out, "%s_count%s%s%s %llu\n", info->name, open, info->labels, close,
                (unsigned long long)seen);
}

/* Rows that differ only in labels share one head. */
static bool metrics_same_name(size_t i)
{
    return i > 0 && strcmp(rows[i].name, rows[i - 1].name) == 0;
}

/* Of a head that several rows share: what follows a colon describes the first row alone. */
static int metrics_help_length(size_t i)
{
    bool differs =
        i + 1 < METRIC_COUNT && metrics_same_name(i + 1) && strcmp(rows[i].prose, rows[i + 1].prose) != 0;
    return (int)strcspn(rows[i].prose, differs ? ":" : "");
}

int metrics_print(const struct metrics *m, struct sbuf *out)
{
    return metrics_print_reactors(m, NULL, 0, out);
}

int metrics_print_reactors(const struct metrics *m, const struct metrics *each, uint32_t n, struct sbuf *out)
{
    for (size_t i = 0; i < METRIC_COUNT; i++) {
        const struct metric_info *info = &rows[i];
        const uint64_t *w = &m->words[info->at];
        int64_t reading = metrics_reading(m, (enum metric_id)i);
        if (!metrics_same_name(i))
            sbuf_printf(out, "# HELP %s %.*s.\n# TYPE %s %s\n", info->name, metrics_help_length(i),
                        info->prose, info->name, kind_names[info->kind]);
        if (info->kind == METRIC_HISTOGRAM)
            metrics_print_hist(info, w, out);
        else if (i == METRIC_BUILD_INFO)
            sbuf_printf(out, "%s{version=\"" SLUICE_VERSION "\"} 1\n", info->name);
        else if (i == METRIC_PROCESS_CPU_NS)
            sbuf_printf(out, "%s %.3f\n", info->name, (double)w[0] / 1e9);
        else if (i == METRIC_REACTOR_CPU && n)
            for (uint32_t r = 0; r < n; r++)
                sbuf_printf(out, "%s{reactor=\"%u\"} %llu\n", info->name, r,
                            (unsigned long long)metric_get(&each[r], METRIC_REACTOR_CPU));
        else if (reading != -1)
            sbuf_printf(out, "%s%s%s%s %llu\n", info->name, info->labels[0] ? "{" : "", info->labels,
                        info->labels[0] ? "}" : "", (unsigned long long)reading);
    }
    return sbuf_reserve(out, 0);
}

/* ---- durations by API ---- */
static uint64_t duration_bucket_high(uint32_t i)
{
    return i < DURATION_BUCKETS - 1 ? (UINT64_C(1) << (DURATION_FIRST_BITS + i)) - 1 : UINT64_MAX;
}

uint64_t durations_count(const struct durations *d)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < DURATION_BUCKETS; i++)
        count += d->words[i];
    return count;
}

uint64_t durations_percentile(const struct durations *d, double percent)
{
    double want = (double)durations_count(d) * percent / 100.0;
    uint64_t seen = 0;
    for (uint32_t i = 0; i < DURATION_BUCKETS; i++) {
        seen += d->words[i];
        if (seen > 0 && (double)seen >= want)
            return duration_bucket_high(i);
    }
    return 0;
}

int metrics_print_durations(const struct metrics *m, const char *(*name_of)(int16_t key), struct sbuf *out)
{
    sbuf_puts(out, "# HELP " METRIC_DURATION_NAME " " METRIC_DURATION_PROSE ".\n"
                   "# TYPE " METRIC_DURATION_NAME " histogram\n");
    for (uint32_t slot = 0; slot < DURATION_SLOTS; slot++) {
        const struct durations *d = &m->durations[slot];
        unsigned long long count = durations_count(d), seen = 0;
        if (!count)
            continue;
        const char *api = name_of(duration_key(slot));
        for (uint32_t i = 0; i < DURATION_BUCKETS - 1; i++) {
            seen += d->words[i];
            sbuf_printf(out, METRIC_DURATION_NAME "_bucket{api=\"%s\",le=\"%llu\"} %llu\n", api,
                        (unsigned long long)duration_bucket_high(i), seen);
        }
        sbuf_printf(out, METRIC_DURATION_NAME "_bucket{api=\"%s\",le=\"+Inf\"} %llu\n", api, count);
        sbuf_printf(out, METRIC_DURATION_NAME "_sum{api=\"%s\"} %llu\n", api,
                    (unsigned long long)d->words[DURATION_BUCKETS]);
        sbuf_printf(out, METRIC_DURATION_NAME "_count{api=\"%s\"} %llu\n", api, count);
    }
    return sbuf_reserve(out, 0);
}
