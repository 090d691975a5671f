// The count of recent failures, against a list of all of them.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/base/must.h"
#include "engine/base/rand.h"
#include "engine/shard/health/health.h"

enum { STEPS = 400, MINUTE_S = 60 };
#define SECOND UINT64_C(1000000000)

static void test_drawn_times(void **state)
{
    struct health *h = must_calloc(1, sizeof(*h));
    char cause[RECENT_CAUSE_MAX];
    uint64_t at[STEPS], counts[STEPS], now_s = 0;
    struct sl_rand r;
    sl_rand_seed(&r, 1);
    health_init(h, NULL, 0);
    for (uint32_t i = 0; i < STEPS; i++) {
        uint64_t wanted = 0;
        at[i] = now_s;
        counts[i] = 1 + sl_rand_below(&r, 9);
        recent_failures_add(h, RECENT_HANDSHAKES, now_s * SECOND, counts[i], i % 2 ? "odd" : "even");
        now_s += sl_rand_below(&r, sl_rand_chance(&r, 1, 8) ? 700 : 50);
        for (uint32_t k = 0; k <= i; k++)
            wanted += now_s / MINUTE_S - at[k] / MINUTE_S < RECENT_MINUTES ? counts[k] : 0;
        assert_int_equal(recent_failures_read(h, RECENT_HANDSHAKES, now_s * SECOND, cause), wanted);
        assert_string_equal(cause, i % 2 ? "odd" : "even");
        assert_int_equal(recent_failures_read(h, RECENT_AUTHENTICATIONS, now_s * SECOND, cause), 0);
    }
    free(h);
}

static void test_clock_that_is_behind(void **state)
{
    struct health *h = must_calloc(1, sizeof(*h));
    char cause[RECENT_CAUSE_MAX];
    health_init(h, NULL, 0);
    recent_failures_add(h, RECENT_HANDSHAKES, 600 * SECOND, 1, "first");
    recent_failures_add(h, RECENT_HANDSHAKES, 599 * SECOND, 2, "second");
    assert_int_equal(recent_failures_read(h, RECENT_HANDSHAKES, 599 * SECOND, cause), 3);
    free(h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_drawn_times),
                                       cmocka_unit_test(test_clock_that_is_behind)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
