// Both forms of the backoff give the known pauses, and stay at the bound where doubling would overflow.
#include "engine/base/backoff.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void pauses_double_up_to_the_bound(void **state)
{
    static const uint64_t expected[] = {20, 40, 80, 160, 320, 640, 1000, 1000};
    uint64_t last = 0;
    for (uint32_t i = 0; i < SL_ARRAY_LEN(expected); i++) {
        last = backoff_next(last, 20, 1000);
        assert_int_equal(last, expected[i]);
        assert_int_equal(backoff_nth(i, 20, 1000), expected[i]);
    }
}

// The bounds include odd ones, exact doublings of `first`, and those below it.
static void small_values_match_the_plain_formulas(void **state)
{
    for (uint64_t first = 1; first < 10; first++) {
        for (uint64_t most = 0; most < 70; most++) {
            for (uint32_t n = 0; n < 40; n++) {
                assert_int_equal(backoff_nth(n, first, most), SL_MIN(first << n, most));
                assert_int_equal(backoff_next(n, first, most), SL_MIN(SL_MAX(2 * (uint64_t)n, first), most));
            }
        }
    }
}

static void large_values_do_not_overflow(void **state)
{
    assert_int_equal(backoff_nth(63, 1, UINT64_MAX), UINT64_C(1) << 63);
    assert_int_equal(backoff_nth(63, 2, UINT64_MAX), UINT64_MAX);
    assert_int_equal(backoff_nth(64, 1, 1000), 1000);
    assert_int_equal(backoff_nth(UINT32_MAX, 2, 1000), 1000);
    assert_int_equal(backoff_next(UINT64_C(1) << 63, 1, UINT64_MAX), UINT64_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pauses_double_up_to_the_bound),
        cmocka_unit_test(small_values_match_the_plain_formulas),
        cmocka_unit_test(large_values_do_not_overflow),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
