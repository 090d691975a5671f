// Properties of the disk policy that progress and its callers rely on, for drawn inputs.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/base/err.h"
#include "engine/base/rand.h"
#include "engine/base/time_units.h"
#include "engine/io/policy.h"

enum { DRAWS = 200000 };

// Evenly over the logarithms, from 0 to below 2^bits.
static uint64_t draw(struct sl_rand *g, uint32_t bits)
{
    return sl_rand_below(g, UINT64_C(1) << sl_rand_below(g, bits + 1));
}

static void more_load_never_looks_less_busy(void **state)
{
    struct sl_rand g;
    sl_rand_seed(&g, 1);
    for (int i = 0; i < DRAWS; i++) {
        uint64_t usual = draw(&g, 26), ns = draw(&g, 32), more = ns + draw(&g, 32), span = 4 + draw(&g, 32);
        assert_true(policy_queue(more, usual) >= policy_queue(ns, usual));
        assert_true(policy_queue(ns, usual + draw(&g, 26)) <= policy_queue(ns, usual));
        assert_true(policy_is_saturated(more, span) >= policy_is_saturated(ns, span));
        assert_true(policy_is_too_busy_for_zeros(more, usual) >= policy_is_too_busy_for_zeros(ns, usual));
        assert_true(policy_is_crowded((uint32_t)(more >> 20)) >= policy_is_crowded((uint32_t)(ns >> 20)));
        assert_true(policy_write_may_block(span, span + more, span + more) >=
                    policy_write_may_block(span, span + ns, span + ns));
    }
}

static void an_idle_disk_is_not_busy_and_a_full_one_is(void **state)
{
    struct sl_rand g;
    sl_rand_seed(&g, 2);
    for (int i = 0; i < DRAWS; i++) {
        uint64_t usual = draw(&g, 26), span = 20 * MS + draw(&g, 32), commits = 1 + draw(&g, 10);
        assert_int_equal(policy_queue(usual, usual), QUEUE_NONE);
        assert_int_equal(policy_queue(3 * usual + MS, usual), QUEUE_SLOW);
        assert_false(policy_is_saturated(span / 2 - 1, span));
        assert_true(policy_commits_wait(commits, commits * DISK_REQUEST_BYTES, span, span, false));
        assert_false(policy_commits_wait(commits, commits * 4096, span, span, false));
        assert_true(policy_commits_wait(commits, commits * 4096, span, span, true));
        assert_false(policy_is_near_stated(draw(&g, 40), 0));
        assert_false(policy_exceeds((double)span, (double)span));
        // The clock of a turn may be behind the start of a write.
        assert_false(policy_write_may_block(span + draw(&g, 20), span, span));
        assert_true(policy_write_may_block(span, span, span + SECOND));
    }
}

// Else its producers would wait for ever.
static void every_direct_write_starts_in_the_end(void **state)
{
    struct sl_rand g;
    sl_rand_seed(&g, 3);
    for (int i = 0; i < DRAWS; i++) {
        struct policy_range x = {0};
        x.bytes = (uint32_t)draw(&g, 23);
        x.backlog = draw(&g, 28);
        x.range_ns = draw(&g, 32);
        x.crowded = sl_rand_below(&g, 2);
        x.has_slack = sl_rand_below(&g, 2);
        x.group_is_open = sl_rand_below(&g, 2);
        x.can_grow = sl_rand_below(&g, 2);
        bool starts = policy_range_may_start(&x);
        x.bytes += (uint32_t)draw(&g, 23);
        assert_true(policy_range_may_start(&x) >= starts);
        x.group_is_open = x.can_grow = false;
        assert_true(policy_range_may_start(&x));
        uint32_t most = 1 + (uint32_t)draw(&g, 8);
        assert_true(policy_has_slot(0, draw(&g, 32), most));
        assert_false(policy_has_slot(most, draw(&g, 32), most));
        assert_in_range(policy_slack_ns(x.range_ns), 0, SL_MIN(x.range_ns, 25 * MS));
    }
}

static void small_backlogs_stay_in_the_journal(void **state)
{
    struct sl_rand g;
    sl_rand_seed(&g, 4);
    for (int i = 0; i < DRAWS; i++) {
        uint64_t usual = draw(&g, 30), committing = draw(&g, 30);
        assert_in_range(policy_backlog_needed(true, usual, committing), 12 << 10, 64 << 10);
        assert_true(policy_backlog_needed(false, usual, committing) >= DISK_REQUEST_BYTES);
        assert_true(policy_backlog_needed(false, usual, draw(&g, 20)) == UINT64_MAX);
    }
}

// Else the journal would fill up.
static void write_back_that_is_late_gains_on_the_journal(void **state)
{
    struct sl_rand g;
    sl_rand_seed(&g, 5);
    for (int i = 0; i < DRAWS; i++) {
        double age = 4 * sl_rand_double(&g), later = age + sl_rand_double(&g);
        bool returning = sl_rand_below(&g, 2);
        double rate = policy_oldest_rate(age, returning);
        assert_true(rate >= 0 && policy_oldest_rate(later, returning) >= rate);
        assert_true(age <= 1.01 || rate > 1);
        assert_true(policy_ripe_rate(returning) > 0);
        uint64_t wanted = draw(&g, 30), window = policy_yielding_window(wanted, draw(&g, 23), false);
        assert_true(window <= wanted && wanted - window <= POLICY_YIELDED_BYTES);
    }
}

static void write_back_keeps_to_the_budget_beside_direct_writes(void **state)
{
    (void)state;
    struct sl_rand g;
    sl_rand_seed(&g, 6);
    for (int i = 0; i < DRAWS; i++) {
        uint64_t wanted = draw(&g, 30), depth = draw(&g, 23);
        assert_true(policy_yielding_window(wanted, depth, true) <= depth);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(more_load_never_looks_less_busy),
                                       cmocka_unit_test(an_idle_disk_is_not_busy_and_a_full_one_is),
                                       cmocka_unit_test(every_direct_write_starts_in_the_end),
                                       cmocka_unit_test(small_backlogs_stay_in_the_journal),
                                       cmocka_unit_test(write_back_that_is_late_gains_on_the_journal),
                                       cmocka_unit_test(write_back_keeps_to_the_budget_beside_direct_writes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
