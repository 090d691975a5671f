// What a run has to pass before it reports, on a result of 1,000 records of 1,000 bytes.
#include "recorded.h"

#include "bench/load/run.h"
#include "engine/base/json.h"
#include "engine/base/time_units.h"

static struct run run;
static struct conduct c;

static int make_result(void **state)
{
    run = (struct run){0};
    c = (struct conduct){.run = &run, .made_all = 1000, .acked_all = 1000};
    stats_init(&c.total);
    c.total.acked = 1000;
    c.total.batches = 20;
    c.total.acked_bytes = c.total.acked_wire = 1000000;
    return 0;
}

// With these keys, in the mode produce.
static enum check failed(const char *keys)
{
    struct plan *plan = plan_new();
    char err[256], *copy = strdup(keys), *rest = copy;
    assert_int_equal(plan_set_mode(plan, "produce", err, sizeof(err)), 0);
    for (const char *pair; (pair = strsep(&rest, " ")) && *pair;)
        assert_int_equal(plan_set_pair(plan, pair, err, sizeof(err)), 0);
    run.plan = plan;
    memset(c.failed, 0, sizeof(c.failed));
    checks_run(&c);
    plan_free(plan);
    free(copy);
    return checks_first_failed(&c);
}

// The second of two threads; the first is idle. Times are in ms.
static void set_thread(uint64_t span, uint64_t cpu, uint64_t queued, uint64_t until)
{
    const struct thread_use from[] = {{0, 7, 7}, {0, 7, 7}};
    const struct thread_use to[] = {{span * MS, 7, 7}, {span * MS, 7 + cpu * MS, 7 + queued * MS}};
    c.busiest = checks_busiest(from, to, 2, until * MS);
}

static void a_thread_that_seldom_waits_is_the_limit(void **state)
{
    static const struct {
        uint64_t span, cpu, queued, until;
        enum check want;
    } cases[] = {
        {1000, 980, 0, 1000, CHECK_CPU},   {1000, 500, 10, 1000, CHECKS},
        {1000, 300, 680, 1000, CHECK_CPU}, // it shares its core
        {1000, 50, 900, 1000, CHECKS},     // it has little to do on a crowded machine
        {20, 20, 0, 20, CHECKS},           // too short to tell
        {1000, 600, 0, 620, CHECK_CPU},    // its records were through long before the last tick
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        set_thread(cases[i].span, cases[i].cpu, cases[i].queued, cases[i].until);
        assert_int_equal(failed(""), cases[i].want);
    }
}

static void a_paced_thread_is_the_limit_only_once_it_falls_behind(void **state)
{
    set_thread(1000, 990, 0, 1000);
    hist_record_n(&c.total.late, 30, 1000);
    assert_int_equal(failed("rate=1000"), CHECKS);
    c.unsent = 1;
    assert_int_equal(failed("rate=1000"), CHECK_CPU);
    set_thread(1000, 100, 0, 1000); // now it is the cluster
    assert_int_equal(failed("rate=1000 records=2000"), CHECKS);
}

static void only_a_long_stall_breaks_the_schedule(void **state)
{
    hist_record_n(&c.total.late, 20000, 1000);
    assert_int_equal(failed("rate=1000"), CHECKS);
    hist_record_n(&c.total.late, 500000, 20);
    assert_int_equal(failed("rate=1000"), CHECK_SCHEDULE);
    assert_int_equal(failed("rate=1000 late.ms=600"), CHECKS);
}

static void the_count_is_sent_and_measured(void **state)
{
    assert_int_equal(failed("records=1000"), CHECKS);
    assert_int_equal(failed("records=1001"), CHECK_RECORDS);
    assert_int_equal(failed("records=2000 generators=2"), CHECKS);
    c.total.acked = 0;
    assert_int_equal(failed("records=1000 warmup.s=9"), CHECK_RECORDS);
}

static void values_compress_no_better_than_was_asked(void **state)
{
    c.total.acked_wire = 20000;
    assert_int_equal(failed("compression=zstd record.repeat=1"), CHECK_COMPRESSION);
    assert_int_equal(failed("compression=zstd record.repeat=1 compressible=100"), CHECKS);
    run.payloads.n = 50;
    assert_int_equal(failed("compression=zstd"), CHECKS);
    run.payloads.n = 25;
    assert_int_equal(failed("compression=zstd"), CHECK_COMPRESSION);
    assert_int_equal(failed(""), CHECKS);
}

static void a_merge_keeps_the_failed_check_of_one_generator(void **state)
{
    const char text[] =
        "{\"failed_checks\": [7, {\"check\": \"cpu\"}, {\"check\": \"group\", \"message\": \"a\\nb\"}]}";
    struct arena arena;
    char err[128];
    arena_init(&arena, 0);
    checks_merge(&c, json_parse(text, strlen(text), &arena, err, sizeof(err)), 2);
    assert_int_equal(checks_first_failed(&c), CHECK_GROUP);
    assert_true(strstr(c.failed[CHECK_GROUP], "generator=2: a") && !strchr(c.failed[CHECK_GROUP], '\n'));
    arena_free(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_thread_that_seldom_waits_is_the_limit, make_result),
        cmocka_unit_test_setup(a_paced_thread_is_the_limit_only_once_it_falls_behind, make_result),
        cmocka_unit_test_setup(only_a_long_stall_breaks_the_schedule, make_result),
        cmocka_unit_test_setup(the_count_is_sent_and_measured, make_result),
        cmocka_unit_test_setup(values_compress_no_better_than_was_asked, make_result),
        cmocka_unit_test_setup(a_merge_keeps_the_failed_check_of_one_generator, make_result),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
