// What a run has to pass before it reports, on a result of 1,000 records of 1,000 bytes.
#include "recorded.h"

#include "bench/load/reconciled.h"
#include "bench/load/run.h"
#include "engine/base/json.h"
#include "engine/base/kerr.h"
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
    c.busiest = checks_busiest(from, to, 2, 4, until * MS);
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

// With several threads on crowded cores, a paced generator is this busy although the cluster is the limit.
static void records_that_wait_for_the_cluster_are_not_lateness(void **state)
{
    hist_record_n(&c.total.service, 1600, 1000);
    hist_record_n(&c.total.ack, 430000, 1000);
    set_thread(1000, 860, 0, 1000);
    assert_int_equal(failed("rate=1000"), CHECKS);
}

static void threads_that_outnumber_the_cores_are_judged_together(void **state)
{
    static const struct {
        uint32_t threads, cores;
        uint64_t cpu, queued; // ms of each thread, in a second
        const char *advice;   // NULL: valid
    } cases[] = {
        {12, 2, 160, 0, "more cores"}, // the kernel does not count the wait
        {12, 2, 80, 900, "more cores"}, {12, 2, 80, 100, NULL},         {12, 2, 10, 900, NULL},
        {2, 2, 950, 0, "more cores"},   {1, 2, 400, 580, "more cores"}, {1, 2, 950, 0, "Raise threads"},
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        struct thread_use from[12], to[12];
        for (size_t k = 0; k < SL_ARRAY_LEN(from); k++) {
            from[k] = (struct thread_use){0, 7, 7};
            to[k] = (struct thread_use){SECOND, 7 + cases[i].cpu * MS, 7 + cases[i].queued * MS};
        }
        c.busiest = checks_busiest(from, to, cases[i].threads, cases[i].cores, SECOND);
        assert_int_equal(failed(""), cases[i].advice ? CHECK_CPU : CHECKS);
        assert_true(!cases[i].advice || strstr(c.failed[CHECK_CPU], cases[i].advice));
    }
}

static void a_group_is_formed_once_the_own_members_have_their_targets(void **state)
{
    int32_t has[] = {1, 0}, target[] = {0, 1};
    struct kp_consumer_group_describe_response_topic_partitions lists[] = {
        {.partitions = has, .partitions_n = 2}, {.partitions = target, .partitions_n = 2}};
    struct kp_consumer_group_describe_response_member members[] = {
        {.member_id = kp_str_of("ours-a"), .assignment = {&lists[0], 1}, .target_assignment = {&lists[1], 1}},
        {.member_id = kp_str_of("ours-b")},
        {.member_id = kp_str_of("theirs"), .target_assignment = {&lists[1], 1}},
        {.member_id = kp_str_of("idle")}};
    struct kp_consumer_group_describe_response_described_group group = {.members = members, .members_n = 4};
    const struct kp_consumer_group_describe_response r = {.groups = &group, .groups_n = 1};
    assert_true(reconciled(&r, "ours-a", 2));
    assert_false(reconciled(&r, "ours-a", 3));
    has[0] = 2;
    assert_false(reconciled(&r, "ours-a", 2));
    has[0] = group.group_epoch = 1;
    assert_false(reconciled(&r, "ours-a", 2));
    group.error_code = KERR_NOT_COORDINATOR;
    assert_false(reconciled(&r, "ours-a", 2));
    group.error_code = KERR_GROUP_AUTHORIZATION_FAILED;
    assert_true(reconciled(&r, "ours-a", 2));
}

static void the_advice_for_a_group_fits_the_run(void **state)
{
    c.unassigned = true;
    assert_int_equal(failed(""), CHECK_GROUP);
    assert_non_null(strstr(c.failed[CHECK_GROUP], "Raise timeout.ms"));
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
    assert_int_equal(failed("records=1001 duration.s=0"), CHECK_RECORDS);
    assert_int_equal(failed("records=1001 duration.s=5"), CHECKS);
    assert_int_equal(failed("records=2000 generators=2"), CHECKS);
    c.total.acked = 0;
    assert_int_equal(failed("records=1000 warmup.s=9"), CHECK_RECORDS);
}

static void values_compress_no_better_than_was_asked(void **state)
{
    c.total.acked_wire = 20000;
    assert_int_equal(failed("compression=zstd record.repeat=1"), CHECK_COMPRESSION);
    assert_int_equal(failed("compression=zstd record.repeat=1 compressible=100"), CHECKS);
    assert_int_equal(failed("record.repeat=1"), CHECKS);
    run.payloads.n = 1;
    assert_int_equal(failed("compression=zstd record.repeat=1"), CHECKS);
    run.payloads.n = 0;
    c.total.acked_bytes = 24000;
    c.total.acked_wire = 1000;
    assert_int_equal(failed("compression=zstd record.repeat=1 record.bytes=24 compressible=0"),
                     CHECK_COMPRESSION);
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
        cmocka_unit_test_setup(records_that_wait_for_the_cluster_are_not_lateness, make_result),
        cmocka_unit_test_setup(threads_that_outnumber_the_cores_are_judged_together, make_result),
        cmocka_unit_test_setup(a_group_is_formed_once_the_own_members_have_their_targets, make_result),
        cmocka_unit_test_setup(the_advice_for_a_group_fits_the_run, make_result),
        cmocka_unit_test_setup(only_a_long_stall_breaks_the_schedule, make_result),
        cmocka_unit_test_setup(the_count_is_sent_and_measured, make_result),
        cmocka_unit_test_setup(values_compress_no_better_than_was_asked, make_result),
        cmocka_unit_test_setup(a_merge_keeps_the_failed_check_of_one_generator, make_result),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
