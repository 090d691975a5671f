/* metrics.h: the table is sound, values add up over reactors, histograms, the printed text, a reader beside a
 * writer. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include <ctype.h>
#include <pthread.h>
#include <stdlib.h>

#include "engine/base/metrics.h"
#include "engine/base/metrics_kafka.h"

static bool ends_with(const char *s, const char *end)
{
    return strlen(s) >= strlen(end) && strcmp(s + strlen(s) - strlen(end), end) == 0;
}

static void test_table(void **state)
{
    uint32_t at = 0;
    for (int i = 0; i < METRIC_COUNT; i++) {
        const struct metric_info *m = metric_describe((enum metric_id)i);
        assert_int_equal(m->at, at);
        assert_int_equal(metric_at((enum metric_id)i), at);
        at += m->kind == METRIC_HISTOGRAM ? METRIC_HIST_WORDS : 1;
        assert_true(!strncmp(m->name, "sluice_", 7) || !strncmp(m->name, "process_", 8));
        for (const char *c = m->name; *c; c++)
            assert_true(islower((unsigned char)*c) || isdigit((unsigned char)*c) || *c == 95);
        assert_int_equal(ends_with(m->name, "_total"), m->kind == METRIC_COUNTER);
        assert_true(strlen(m->prose) > 10 && !ends_with(m->prose, ".") && strlen(m->unit) > 0);
        /* Same name: next to each other, same kind, other labels. */
        for (int k = 0; k < i; k++) {
            const struct metric_info *o = metric_describe((enum metric_id)k);
            if (strcmp(o->name, m->name) != 0)
                continue;
            assert_string_not_equal(o->labels, m->labels);
            assert_int_equal(o->kind == METRIC_PEAK ? METRIC_GAUGE : o->kind,
                             m->kind == METRIC_PEAK ? METRIC_GAUGE : m->kind);
            assert_string_equal(metric_describe((enum metric_id)(i - 1))->name, m->name);
        }
    }
    assert_int_equal(at, METRIC_WORDS);
}

static void test_values(void **state)
{
    struct metrics *m = metrics_create(3), sum;
    assert_non_null(m);
    metric_add(metrics_at(m, 0), METRIC_FSYNCS, 1);
    metric_add(metrics_at(m, 1), METRIC_FSYNCS, 10);
    metric_add(metrics_at(m, 2), METRIC_FSYNCS, 100);
    metric_set(metrics_at(m, 0), METRIC_NET_CONNECTIONS, 7);
    metric_add(metrics_at(m, 0), METRIC_NET_CONNECTIONS, (uint64_t)-2);
    metric_set(metrics_at(m, 2), METRIC_NET_CONNECTIONS, 1);
    metrics_snapshot(m, 3, &sum);
    assert_int_equal(metrics_value(&sum, METRIC_FSYNCS), 111);
    assert_int_equal(metrics_value(&sum, METRIC_NET_CONNECTIONS), 6);
    assert_int_equal(metrics_value(&sum, METRIC_CQ_OVERFLOWS), 0);
    assert_int_equal(metric_get(metrics_at(m, 1), METRIC_FSYNCS), 10);
    metrics_destroy(m);
}

static void test_histogram(void **state)
{
    struct metrics *m = metrics_create(2), sum;
    assert_int_equal(metrics_hist_percentile(m, METRIC_COMMIT_NS, 99), 0);
    for (uint64_t v = 1; v <= 1000; v++)
        metric_observe(metrics_at(m, v % 2), METRIC_COMMIT_NS, v);
    metrics_snapshot(m, 2, &sum);
    assert_int_equal(metrics_value(&sum, METRIC_COMMIT_NS), 1000);
    assert_int_equal(metrics_hist_sum(&sum, METRIC_COMMIT_NS), 500500);
    /* 500 lies in [448, 511], 990 in [896, 1023], 128 in [128, 159]. */
    assert_int_equal(metrics_hist_percentile(&sum, METRIC_COMMIT_NS, 50), 511);
    assert_int_equal(metrics_hist_percentile(&sum, METRIC_COMMIT_NS, 99), 1023);
    assert_int_equal(metrics_hist_percentile(&sum, METRIC_COMMIT_NS, 12.8), 159);
    assert_int_equal(metrics_hist_percentile(&sum, METRIC_COMMIT_NS, 0), 1);
    /* Neighbours in the table are untouched. */
    assert_int_equal(metrics_value(&sum, METRIC_COMMIT_GROUP_ENTRIES), 0);
    assert_int_equal(metrics_value(&sum, METRIC_JOURNAL_BYTES), 0);
    metric_observe(m, METRIC_COMMIT_NS, UINT64_MAX);
    metric_observe(m, METRIC_COMMIT_NS, 0);
    assert_true(metrics_hist_percentile(m, METRIC_COMMIT_NS, 100) == UINT64_MAX);
    metrics_destroy(m);
}

/* Every value has one bucket, bounds follow each other, and none is wider than a quarter of its values. */
static void test_buckets(void **state)
{
    uint64_t low = 0;
    for (uint32_t i = 0; i < METRIC_BUCKETS - 1; i++) {
        uint64_t high = metric_bucket_high(i);
        assert_true(high >= low);
        assert_int_equal(metric_bucket(low), i);
        assert_int_equal(metric_bucket(high), i);
        assert_true(high - low <= low / 4);
        low = high + 1;
    }
    assert_int_equal(low, (UINT64_C(1) << 38) / 4 * 7);
    assert_int_equal(metric_bucket(low), METRIC_BUCKETS - 1);
    assert_int_equal(metric_bucket(UINT64_MAX), METRIC_BUCKETS - 1);
}

static size_t count_of(const char *text, const char *what)
{
    size_t n = 0, len = strlen(what);
    // No strstr: a sanitizer checks the whole rest of the text at each call.
    for (const char *p = text; *p; p++)
        n += *p == *what && !strncmp(p, what, len);
    return n;
}

static void test_print(void **state)
{
    struct metrics *m = metrics_create(1);
    struct sbuf b;
    sbuf_init(&b);
    metric_add(m, METRIC_STALLS_READY, 3);
    metric_add(m, METRIC_MESSAGES, 12345678901ull);
    metric_observe(m, METRIC_COMMIT_GROUP_BYTES, 3);
    metric_observe(m, METRIC_COMMIT_GROUP_BYTES, 1ull << 50);
    assert_int_equal(metrics_print(m, &b), 0);
    const char *t = sbuf_cstr(&b);
    assert_non_null(strstr(t, "# TYPE sluice_messages_total counter\nsluice_messages_total 12345678901\n"));
    assert_non_null(strstr(t, "\nsluice_reactor_stalls_total{phase=\"ready\"} 3\n"));
    assert_non_null(strstr(t, "# HELP sluice_produce_stage_ns Produce request latency, by stage.\n"));
    assert_int_equal(count_of(t, "# TYPE sluice_reactor_stalls_total"), 1);
    assert_non_null(strstr(t, "\nsluice_commit_group_bytes_bucket{le=\"4095\"} 1\n"));
    assert_non_null(strstr(t, "\nsluice_commit_group_bytes_bucket{le=\"134217727\"} 1\n"));
    assert_non_null(strstr(t, "\nsluice_commit_group_bytes_bucket{le=\"+Inf\"} 2\n"));
    assert_non_null(strstr(t, "\nsluice_commit_group_bytes_count 2\n"));
    assert_non_null(strstr(t, "\nsluice_commit_group_bytes_sum 1125899906842627\n"));
    sbuf_reset(&b);
    assert_int_equal(metrics_print_docs(&b), 0);
    /* One row for each name. A name that is missing needs a prefix in metrics_docs.c. */
    int names = KAFKA_METRICS_N + 1; /* with METRIC_DURATION_NAME */
    for (enum metric_id id = 0; id < METRIC_COUNT; id++)
        names += !id || strcmp(metric_describe(id)->name, metric_describe(id - 1)->name) != 0;
    assert_int_equal(count_of(sbuf_cstr(&b), "\n| `"), names);
    assert_non_null(strstr(sbuf_cstr(&b), "| `sluice_logins_total` | `result`: `ok`, `failed` | counter |"));
    assert_non_null(strstr(sbuf_cstr(&b), "<br>`segment_files` (files): open segment files."));
    assert_non_null(strstr(sbuf_cstr(&b), "| `sluice_fsyncs_total` |  | counter | calls | "));
    sbuf_free(&b);
    metrics_destroy(m);
}

/* histogram_quantile as Prometheus documents it: linear between the printed bounds around the rank. */
static double quantile_of_page(const char *page, double rank)
{
    static const char head[] = "\nsluice_commit_ns_bucket{le=\"";
    double low = 0, below = 0;
    for (const char *p = page; (p = strstr(p, head)); p++) {
        char *end;
        double high = strtod(p + strlen(head), &end), count = strtod(end + 2, NULL);
        if (count >= rank)
            return low + (high - low) * (rank - below) / (count - below);
        low = high;
        below = count;
    }
    return -1;
}

/* Whatever lies between the many fast samples and the few slow ones, and the series are the same for any samples. */
static void test_quantiles_of_the_page(void **state)
{
    struct sbuf b;
    size_t lines = 0;
    sbuf_init(&b);
    for (uint64_t slow = 1100; slow < 34000000000; slow += slow / 3) {
        struct metrics *m = metrics_create(1);
        for (int i = 1; i <= 1000; i++)
            metric_observe(m, METRIC_COMMIT_NS, i % 50 ? 900 : slow);
        sbuf_reset(&b);
        assert_int_equal(metrics_print(m, &b), 0);
        for (int rank = 981; rank <= 1000; rank += 19) {
            double got = quantile_of_page(sbuf_cstr(&b), rank);
            assert_true(got > 0.75 * (double)slow && got < 1.25 * (double)slow);
        }
        lines = lines ? lines : count_of(sbuf_cstr(&b), "\n");
        assert_int_equal(count_of(sbuf_cstr(&b), "\n"), lines);
        assert_true(b.len < 200 << 10);
        metrics_destroy(m);
    }
    sbuf_free(&b);
}

static void test_no_gauge_wraps_around(void **state)
{
    struct metrics *m = metrics_create(1);
    struct sbuf b;
    sbuf_init(&b);
    metric_add(m, METRIC_NET_CONNECTIONS, (uint64_t)-1);
    assert_int_equal(metrics_print(m, &b), 0);
    assert_non_null(strstr(sbuf_cstr(&b), "\nsluice_net_connections 0\n"));
    sbuf_free(&b);
    metrics_destroy(m);
}

static void test_unknown_is_not_zero(void **state)
{
    struct metrics *m = metrics_create(3);
    struct sbuf b = {0};
    assert_int_equal(metrics_print(m, &b), 0);
    assert_null(strstr(sbuf_cstr(&b), "\nsluice_disk_limit_"));
    metric_set_optional(&m[1], METRIC_DISK_USED_BYTES, 0);
    metric_set_optional(&m[1], METRIC_DISK_USED_REQUESTS, -1);
    metric_add(m, METRIC_DISK_LIMIT_BYTES, 125);
    metrics_snapshot(m, 2, &m[2]);
    sbuf_reset(&b);
    assert_int_equal(metrics_print(&m[2], &b), 0);
    assert_int_equal(count_of(sbuf_cstr(&b), "\nsluice_disk_limit_"), 2);
    assert_non_null(strstr(sbuf_cstr(&b), "\nsluice_disk_limit_bytes_per_second 125\n"));
    assert_non_null(strstr(sbuf_cstr(&b), "\nsluice_disk_limit_used_percent{limit=\"throughput\"} 0\n"));
    sbuf_free(&b);
    metrics_destroy(m);
}

static const char *api_name(int16_t key)
{
    return key == 8 ? "OffsetCommit" : key == 19002 ? "DescribeActivity" : "another";
}

static void test_durations(void **state)
{
    static const uint64_t ns[] = {0, 16383, 16384, 1500000000, UINT64_C(1) << 35};
    struct metrics *m = metrics_create(3);
    struct sbuf b = {0};
    for (size_t i = 0; i < SL_ARRAY_LEN(ns); i++)
        metric_observe_request(&m[i % 2], 8, ns[i]);
    metric_observe_request(m, 19002, 5);
    metrics_snapshot(m, 2, &m[2]);
    const struct durations *commits = &m[2].durations[duration_slot(8)];
    assert_int_equal(durations_percentile(commits, 40), 16383);
    assert_int_equal(durations_percentile(commits, 60), 32767);
    assert_int_equal(durations_percentile(commits, 80), INT32_MAX);
    assert_int_equal(durations_percentile(commits, 99), UINT64_MAX);
    assert_int_equal(metrics_print_durations(&m[2], api_name, &b), 0);
    const char *t = sbuf_cstr(&b);
    assert_non_null(strstr(t, "_bucket{api=\"OffsetCommit\",le=\"34359738367\"} 4\n"));
    assert_non_null(strstr(t, "_bucket{api=\"OffsetCommit\",le=\"+Inf\"} 5\n"));
    assert_non_null(strstr(t, "_sum{api=\"DescribeActivity\"} 5\n"));
    assert_null(strstr(t, "another"));
    sbuf_free(&b);
    metrics_destroy(m);
}

enum { WRITES = 300000 };

static void *writer(void *arg)
{
    struct metrics *m = arg;
    for (int i = 0; i < WRITES; i++) {
        metric_add(m, METRIC_TURNS, 1);
        metric_observe(m, METRIC_COMMIT_NS, (uint64_t)i);
    }
    return NULL;
}

/* Two writers with a slot each, and a reader: what it sees never falls. */
static void test_threads(void **state)
{
    struct metrics *m = metrics_create(2), sum;
    pthread_t t[2];
    uint64_t last = 0;
    for (uint32_t i = 0; i < 2; i++)
        assert_int_equal(pthread_create(&t[i], NULL, writer, metrics_at(m, i)), 0);
    for (int i = 0; i < 200; i++) {
        metrics_snapshot(m, 2, &sum);
        assert_true(metrics_value(&sum, METRIC_TURNS) >= last);
        last = metrics_value(&sum, METRIC_TURNS);
    }
    for (int i = 0; i < 2; i++)
        pthread_join(t[i], NULL);
    metrics_snapshot(m, 2, &sum);
    assert_int_equal(metrics_value(&sum, METRIC_TURNS), 2 * WRITES);
    assert_int_equal(metrics_value(&sum, METRIC_COMMIT_NS), 2 * WRITES);
    metrics_destroy(m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_table),
        cmocka_unit_test(test_values),
        cmocka_unit_test(test_histogram),
        cmocka_unit_test(test_buckets),
        cmocka_unit_test(test_print),
        cmocka_unit_test(test_quantiles_of_the_page),
        cmocka_unit_test(test_no_gauge_wraps_around),
        cmocka_unit_test(test_unknown_is_not_zero),
        cmocka_unit_test(test_durations),
        cmocka_unit_test(test_threads),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
