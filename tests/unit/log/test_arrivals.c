// arrivals.h against a model that has the time of every offset.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/base/rand.h"
#include "engine/log/arrivals.h"

enum { STEPS = 600, SEEDS = 20 };

static void drawn_history(uint64_t seed)
{
    struct sl_rand g;
    struct arrivals a = {0};
    int64_t arrived[STEPS], noted[STEPS], start = 0, end = 0, noted_end = 0;
    sl_rand_seed(&g, seed);
    for (int step = 0; step < STEPS; step++) {
        a.last_ms += (int64_t)sl_rand_below(&g, UINT64_C(2) << sl_rand_below(&g, seed));
        arrived[end++] = a.last_ms;
        if (sl_rand_chance(&g, 1, 100))
            start += (int64_t)sl_rand_below(&g, (uint64_t)(end - start));
        if (sl_rand_chance(&g, 1, 50)) {
            end -= (int64_t)sl_rand_below(&g, (uint64_t)(end - start));
            noted_end = SL_MIN(noted_end, end);
            arrivals_truncate(&a, end);
        }
        if (sl_rand_chance(&g, 2, 3)) {
            arrivals_note(&a, start, end);
            while (noted_end < end)
                noted[noted_end++] = a.last_ms;
        }
        for (int64_t o = start; o < end; o++) {
            int64_t due = o < noted_end ? noted[o] : a.last_ms;
            assert_in_range(arrivals_time(&a, o + 1), arrived[o],
                            due + (a.last_ms - due) / ARRIVALS_PRECISION);
        }
    }
    arrivals_clear(&a);
    assert_int_equal(arrivals_time(&a, end), a.last_ms);
}

static void never_early_and_hardly_late(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++)
        drawn_history(seed);
}

static void a_day_takes_few_notes(void **state)
{
    struct arrivals a = {0};
    (void)state;
    for (int64_t minute = 1; minute <= 1440; minute++) {
        a.last_ms = minute * 60000;
        arrivals_note(&a, 0, minute);
    }
    assert_in_range(a.n, 1, 100);
    arrivals_clear(&a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(never_early_and_hardly_late),
        cmocka_unit_test(a_day_takes_few_notes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
