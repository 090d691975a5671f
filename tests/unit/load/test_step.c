// What a search makes of one run, of the disks, and of the keys that it is given.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <string.h>

#include <math.h>

#include "bench/load/capacity/defaults.h"
#include "bench/load/capacity/room.h"
#include "bench/load/capacity/step.h"
#include "bench/load/run.h"
#include "bench/load/unused.h"

static char err[1024];
static struct run run;
static struct conduct c;

static struct plan *plan_of(const char *words)
{
    struct plan *p = plan_new();
    char copy[256], *rest = copy;
    (void)snprintf(copy, sizeof(copy), "%s", words);
    for (char *word; (word = strsep(&rest, " "));)
        assert_int_equal((strchr(word, '=') ? plan_set_pair : plan_set_mode)(p, word, err, sizeof(err)), 0);
    return p;
}

// Eight seconds at 1,000 records a second, with times in ms.
static struct capacity_step step_with(const struct plan *p, uint64_t acked, uint64_t read, uint64_t ack,
                                      uint64_t e2e)
{
    run.plan = p;
    c = (struct conduct){.run = &run, .seconds = 8};
    stats_init(&c.total);
    stats_init(&c.drained);
    c.total.acked = acked;
    c.total.read = read;
    hist_record_n(&c.total.ack, ack * 1000, acked);
    hist_record_n(&c.total.e2e, e2e * 1000, read);
    return step_of(&c);
}

static void a_rate_needs_acknowledgements_consumers_and_the_bound(void **state)
{
    struct plan *p = plan_of("e2e rate=1000 subscriptions=2");
    assert_int_equal(step_with(p, 7990, 15970, 5, 49).failure, CAPACITY_SUSTAINED);
    assert_int_equal(step_with(p, 8000, 16000, 5, 52).failure, CAPACITY_SLOW);
    assert_int_equal(step_with(p, 7600, 15200, 5, 5).failure, CAPACITY_UNACKNOWLEDGED);
    assert_int_equal(step_with(p, 8000, 15200, 5, 5).failure, CAPACITY_UNREAD);
    assert_true(step_with(p, 8000, 2028, 5, 5).consumed == 1014 / 8.0);
    step_with(p, 8000, 16000, 5, 5);
    c.unread = 1;
    assert_int_equal(step_of(&c).failure, CAPACITY_UNREAD);
    c.unacknowledged = true;
    assert_int_equal(step_of(&c).failure, CAPACITY_UNACKNOWLEDGED);
    plan_free(p);
}

static void the_generator_is_blamed_only_for_its_own(void **state)
{
    struct plan *p = plan_of("e2e rate=1000");
    assert_false(step_with(p, 4000, 4000, 900, 900).generator);
    c.busiest = (struct busiest){.cpu_s = 7, .running = 0.8, .busy = 0.8};
    assert_true(step_of(&c).generator);
    c.total.throttled = 1;
    assert_false(step_of(&c).generator);
    step_with(p, 8000, 8000, 5, 52);
    hist_record_n(&c.total.late, 2000, 8000);
    assert_false(step_of(&c).generator);
    hist_record_n(&c.total.late, 30000, 8000);
    assert_true(step_of(&c).generator);
    plan_free(p);
}

static void half_of_the_free_space_stays_free(void **state)
{
    struct plan *p = plan_of("produce record.bytes=930 partitions=1000 replication=3");
    struct target first = {.brokers = 3, .free_bytes = 100e9, .dir_free_bytes = 100e9}, now = first;
    struct room r;
    assert_int_equal(room_init(&r, &first, p, NULL, err, sizeof(err)), 0);
    double rate = room_highest_rate(&r, 10);
    assert_true(rate > 3e6 && rate < 5e6 && room_fits(&r, &now, rate, 10) && !room_fits(&r, &now, 5e6, 10));
    now.free_bytes = now.dir_free_bytes = 51e9;
    assert_true(room_fits(&r, &now, 5e4, 10) && !room_fits(&r, &now, 1e5, 10));
    now.free_bytes = now.dir_free_bytes = 1e9;
    assert_false(room_fits(&r, &now, 1, 10));
    // Where the free space is unknown, what was written counts.
    first.free_bytes = first.dir_free_bytes = -1;
    assert_int_equal(room_init(&r, &first, p, NULL, err, sizeof(err)), 0);
    assert_true(room_fits(&r, &first, 5e5, 10));
    r.written = 5e6;
    assert_false(room_fits(&r, &first, 5e5, 10));
    r.deleted = r.written;
    r.written = 0;
    assert_false(room_fits(&r, &first, 5e5, 10));
    // Three brokers on one disk divide its half.
    first = (struct target){.brokers = 3, .free_bytes = 100e9, .dir_free_bytes = 100e9, .neighbours = 2};
    assert_int_equal(room_init(&r, &first, p, NULL, err, sizeof(err)), 0);
    assert_true(fabs(3 * room_highest_rate(&r, 10) - rate) < 1 && 3 * room_broker_bytes(&r) < 50.1e9);
    assert_true(room_fits(&r, &first, rate / 3, 10) && !room_fits(&r, &first, rate / 2, 10));
    plan_free(p);
}

static void retention_lifts_the_limit_of_the_room_only_if_what_it_keeps_fits(void **state)
{
    struct plan *p = plan_of("produce ramp ramp.kept.bytes=40g");
    struct target first = {.brokers = 1, .free_bytes = 100e9, .dir_free_bytes = 100e9}, now = first;
    struct room r;
    assert_int_equal(room_init(&r, &first, p, NULL, err, sizeof(err)), 0);
    assert_true(isinf(room_highest_rate(&r, 60)) && room_fits(&r, &now, 1e7, 60));
    now.free_bytes = now.dir_free_bytes = 49e9;
    assert_false(room_fits(&r, &now, 1, 60));
    first.free_bytes = first.dir_free_bytes = 80e9;
    assert_int_equal(room_init(&r, &first, p, NULL, err, sizeof(err)), 0);
    assert_true(room_highest_rate(&r, 60) < 5e5 && !room_fits(&r, &first, 1e7, 60));
    plan_free(p);
}

static void modes_combine_with_a_ramp_in_any_order(void **state)
{
    static const struct {
        const char *words;
        enum capacity_unit unit;
        int64_t partitions, producers;
        bool end_to_end;
    } CASES[] = {{"ramp", CAPACITY_RECORDS, 48, 4, true},
                 {"producers=2 ramp consumers=0", CAPACITY_RECORDS, 48, 2, false},
                 {"produce ramp", CAPACITY_RECORDS, 1, 1, false},
                 {"ramp mixed", CAPACITY_RECORDS, 1, 1, true},
                 {"ramp commit", CAPACITY_OFFSETS, 10, 0, false},
                 {"commit ramp", CAPACITY_OFFSETS, 10, 0, false},
                 {"partitions=9 txn ramp ramp.to=50", CAPACITY_TRANSACTIONS, 9, 0, false}};
    for (size_t i = 0; i < SL_ARRAY_LEN(CASES); i++) {
        struct plan *p = plan_of(CASES[i].words);
        defaults_load(p, 5);
        assert_int_equal(plan_check(p, err, sizeof(err)), 0);
        assert_true(plan_is_search(p) && p->replication == 3);
        assert_int_equal(step_unit(p), CASES[i].unit);
        assert_int_equal(p->partitions, CASES[i].partitions);
        assert_int_equal(p->producers, CASES[i].producers);
        assert_int_equal(step_is_end_to_end(p), CASES[i].end_to_end);
        plan_free(p);
    }
}

static void no_key_is_ignored_silently(void **state)
{
    static const char *const CASES[][2] = {
        {"e2e rate=5 linger.ms=1 fetch.wait.ms=5", ""},
        {"produce verify=none fetch.wait.ms=5",
         "fetch.wait.ms, verify have no effect: the load has no consumers\n"},
        {"consume rate=5", "rate has no effect: the load writes nothing\n"},
        {"commit compression=lz4", "compression has no effect: the load has no producers\n"},
        {"e2e commit.ms=5", "commit.ms has no effect: the load has no consumers in groups\n"},
        {"e2e txn.records=5", "txn.records has no effect: the load has no transactors\n"},
        {"ramp duration.s=5", "duration.s has no effect: a ramp has ramp.from, ramp.to and ramp.step.s\n"}};
    for (size_t i = 0; i < SL_ARRAY_LEN(CASES); i++) {
        struct plan *p = plan_of(CASES[i][0]);
        struct sbuf lines = {0};
        unused_keys(p, &lines);
        assert_string_equal(sbuf_cstr(&lines), CASES[i][1]);
        sbuf_free(&lines);
        plan_free(p);
    }
    for (const struct plan_workload *w = plan_workloads; w->name; w++) {
        struct plan *p = plan_new();
        struct sbuf lines = {0};
        assert_int_equal(plan_load(p, w->name, err, sizeof(err)), 0);
        unused_keys(p, &lines);
        assert_string_equal(sbuf_cstr(&lines), "");
        sbuf_free(&lines);
        plan_free(p);
    }
    struct plan *p = plan_of("e2e ramp.p99.ms=50");
    assert_int_not_equal(plan_check_ramp_keys(p, err, sizeof(err)), 0);
    assert_non_null(strstr(err, "ramp.p99.ms has no effect without the mode ramp"));
    plan_free(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_rate_needs_acknowledgements_consumers_and_the_bound),
        cmocka_unit_test(the_generator_is_blamed_only_for_its_own),
        cmocka_unit_test(half_of_the_free_space_stays_free),
        cmocka_unit_test(retention_lifts_the_limit_of_the_room_only_if_what_it_keeps_fits),
        cmocka_unit_test(modes_combine_with_a_ramp_in_any_order),
        cmocka_unit_test(no_key_is_ignored_silently),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
