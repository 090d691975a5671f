// How far segments allocate ahead: engine/log/segment/preallocation.h.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/base/err.h"
#include "engine/base/rand.h"
#include "engine/base/time_units.h"
#include "engine/log/segment/preallocation.h"

static void quiet_logs_share_a_sixteenth(void **state)
{
    struct sl_rand g;
    sl_rand_seed(&g, 1);
    for (int i = 0; i < 10000; i++) {
        const struct preallocation p = {.free_bytes = sl_rand_below(&g, UINT64_C(1) << (10 + i % 40)),
                                        .logs = 1 + sl_rand_below(&g, 20000),
                                        .last_bytes = (uint32_t)sl_rand_below(&g, PREALLOCATION_MAX),
                                        .last_ns = i % 2 ? DAY : sl_rand_below(&g, SECOND)};
        uint64_t limit = preallocation_limit(&p);
        assert_in_range(limit, PREALLOCATION_MIN, PREALLOCATION_MAX);
        assert_int_equal(limit % 4096, 0);
        assert_true(limit == PREALLOCATION_MIN || limit * p.logs <= p.free_bytes / 16 ||
                    (p.last_ns < DAY && limit <= p.free_bytes / 1024));
    }
}

static void a_busy_log_gets_whole_steps(void **state)
{
    struct preallocation p = {.free_bytes = UINT64_C(10) << 30, .logs = 5000};
    assert_true(preallocation_limit(&p) < 256 << 10);
    p.last_bytes = preallocation_limit(&p);
    p.last_ns = 5 * MS;
    assert_int_equal(preallocation_limit(&p), PREALLOCATION_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(quiet_logs_share_a_sixteenth),
        cmocka_unit_test(a_busy_log_gets_whole_steps),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
