// Results that go through their JSON into a merge, against the sorted samples themselves.
#include "recorded.h"

#include "bench/load/merge.h"
#include "bench/load/partial.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"

enum { ROWS = 3, GENERATORS_MAX = 6, DRAWN_MAX = 3000 };

struct samples {
    int64_t v[ROWS * GENERATORS_MAX * DRAWN_MAX];
    size_t n;
};

static struct {
    struct plan *plan;
    struct run run;
    struct conduct c;
    struct stats row;
    char err[512];
} t;

static void begin_share(uint32_t generator, uint32_t generators)
{
    t.plan = plan_new();
    t.plan->generator = generator;
    t.plan->producers = t.plan->consumers = GENERATORS_MAX;
    t.plan->generators = generators;
    t.plan->start_ms = (int64_t)START_MS;
    t.run = (struct run){.plan = t.plan, .t_end = 1};
    t.c = (struct conduct){.run = &t.run, .started_ms = t.plan->start_ms, .seconds = ROWS, .host = "load1"};
    stats_init(&t.c.total);
    stats_init(&t.c.drained);
}

static int end_share(struct merge *m)
{
    struct sbuf text = {0};
    report_json(&t.c, &text);
    int rc = merge_add(m, "file", &text, t.err, sizeof(t.err));
    sbuf_free(&text);
    sbuf_free(&t.c.partial_rows);
    plan_free(t.plan);
    return rc;
}

// Generators differ by orders of magnitude in their numbers and times, so no mean of percentiles comes close.
static void draw(struct sl_rand *rand, struct hist *h, struct samples *of_row, struct samples *all)
{
    uint64_t n = sl_rand_below(rand, DRAWN_MAX) >> sl_rand_below(rand, 3) * 5;
    double scale = exp(12 * sl_rand_double(rand));
    while (n--) {
        int64_t us = (int64_t)(scale / (sl_rand_double(rand) + 1e-5)) - 1;
        hist_record(h, (uint64_t)us);
        of_row->v[of_row->n++] = all->v[all->n++] = us;
    }
}

static void assert_percentile(const struct samples *sorted, uint32_t of_10000, uint64_t found)
{
    int64_t exact = sorted->n ? sorted->v[(sorted->n * of_10000 + 9999) / 10000 - 1] : 0;
    assert_in_range(found, exact, exact + exact / HIST_SUB);
}

static void assert_pooled(const struct samples *sorted, const struct hist *h)
{
    static const uint32_t places[] = {100, 5000, 7500, 9000, 9500, 9900, 9990, 9999, 10000};
    int64_t sum = 0;
    for (size_t i = 0; i < sorted->n; i++)
        sum += sorted->v[i];
    assert_int_equal(h->count, sorted->n);
    assert_int_equal(h->sum, sum);
    for (size_t i = 0; i < SL_ARRAY_LEN(places); i++)
        assert_percentile(sorted, places[i], hist_percentile(h, places[i] / 100.0));
}

static void merged_percentiles_are_those_of_the_pooled_samples(void **state)
{
    for (uint32_t seed = 1; seed <= 100; seed++) {
        struct samples *acks = must_calloc(ROWS + 1, sizeof(*acks)),
                       *e2e = must_calloc(ROWS + 1, sizeof(*e2e)); // by row, then all
        struct merge *m = merge_new();
        struct sl_rand rand;
        sl_rand_seed(&rand, seed);
        for (uint32_t g = 0, n = (uint32_t)sl_rand_range(&rand, 1, GENERATORS_MAX); g < n; g++) {
            begin_share((g + seed) % n, n);
            for (uint32_t i = 0; i < ROWS; i++) {
                stats_init(&t.row);
                draw(&rand, &t.row.ack, &acks[i], &acks[ROWS]);
                draw(&rand, &t.row.e2e, &e2e[i], &e2e[ROWS]);
                partial_write_row(&(struct series_row){.t = i + 1, .seconds = 1}, &t.row, &t.c.partial_rows);
                stats_merge(&t.c.total, &t.row);
            }
            assert_int_equal(end_share(m), 0);
        }
        const struct conduct *c = merge_finish(m, "", t.err, sizeof(t.err));
        for (uint32_t i = 0; i <= ROWS; i++) {
            sl_sort(acks[i].v, acks[i].n, sizeof(int64_t), sl_compare_i64);
            sl_sort(e2e[i].v, e2e[i].n, sizeof(int64_t), sl_compare_i64);
        }
        assert_pooled(&acks[ROWS], &c->total.ack);
        assert_pooled(&e2e[ROWS], &c->total.e2e);
        for (uint32_t i = 0; i < ROWS; i++) {
            assert_percentile(&acks[i], 9900, c->rows[i].p99);
            assert_percentile(&e2e[i], 5000, c->rows[i].e2e50);
        }
        merge_free(m);
        free(acks);
        free(e2e);
    }
}

static void shares_of_other_loads_are_refused(void **state)
{
    static const char *const reasons[] = {
        "both of generator=0",    "in generators", "in rate", "their start", "cluster id", "payloads",
        "not a generator's share"};
    for (size_t i = 0; i < SL_ARRAY_LEN(reasons); i++) {
        struct merge *m = merge_new();
        begin_share(0, 2);
        assert_int_equal(end_share(m), 0);
        begin_share(i != 0, 2 + (i == 1));
        t.plan->rate += i == 2;
        t.c.started_ms += i == 3;
        t.run.cluster.id[0] = i == 4 ? 'x' : 0;
        t.run.payloads.n = i == 5;
        t.plan->start_ms *= i != 6;
        assert_true(end_share(m) < 0 && strstr(t.err, reasons[i]));
        merge_free(m);
    }
}

static void a_result_without_a_member_is_refused(void **state)
{
    struct merge *m = merge_new();
    struct sbuf text = {0};
    begin_share(0, 2);
    report_json(&t.c, &text);
    strstr(sbuf_cstr(&text), "\"generator_busy\"")[1] = '_';
    assert_true(merge_add(m, "file", &text, t.err, sizeof(t.err)) < 0);
    assert_non_null(strstr(t.err, "another version"));
    sbuf_free(&text);
    plan_free(t.plan);
    merge_free(m);
}

static void backlog_faults_and_warnings(void **state)
{
    struct merge *m = merge_new();
    stats_init(&t.row);
    for (uint32_t g = 0; g < 3; g++) {
        begin_share(g, 3);
        t.plan->threads += g;
        t.c.host[4] = g ? '2' : '1';
        t.c.seconds -= g == 1;
        t.c.total.bad_crc = g == 2;
        t.c.acked_all = 100;
        t.c.read_all = g ? 0 : 290;
        hist_record(&t.c.total.e2e, 5);
        partial_write_row(&(struct series_row){.acked = 100, .read = g ? 0 : 250}, &t.row, &t.c.partial_rows);
        assert_int_equal(end_share(m), 0);
    }
    const struct conduct *c = merge_finish(m, "", t.err, sizeof(t.err));
    assert_true(c->rows[0].backlog == 50 && stats_faults(&c->total) == 1);
    assert_int_equal(c->unread, 10);
    assert_string_equal(c->host, "load1; load2");
    assert_true(strstr(c->warnings[WARN_E2E], "clocks") && strstr(c->warnings[WARN_LOAD], "different times"));
    merge_free(m);
}

static void histograms_that_contradict_themselves(void **state)
{
    static const char *const wrong[] = {
        "8 3 5",           "8 3 5 +3 1",     "8 3 5 +2 1 1 +1 1", "8 3 5 +3 1 +1 1 1",
        "8 5 3 +3 1 +1 1", "8 3 5 +99999 1", "3 3 3 +3 -1",       "3 3 3 +3 9007199254740993"};
    assert_true(partial_read_hist("8 3 5 +3 1 +1 1", &t.row.ack));
    for (size_t i = 0; i < SL_ARRAY_LEN(wrong); i++)
        assert_false(partial_read_hist(wrong[i], &t.row.ack));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(merged_percentiles_are_those_of_the_pooled_samples),
        cmocka_unit_test(shares_of_other_loads_are_refused),
        cmocka_unit_test(a_result_without_a_member_is_refused),
        cmocka_unit_test(backlog_faults_and_warnings),
        cmocka_unit_test(histograms_that_contradict_themselves),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
