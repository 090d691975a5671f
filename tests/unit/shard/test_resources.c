// When a resource counts as stuck, and when as busy.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/shard/health/resources.h"

enum { SAMPLES = 10 * RESOURCE_STUCK_SAMPLES, NEVER = SAMPLES + 1 };

// The sample that is first reported. Waiters are absent for `gap` of every ten samples.
static uint32_t stuck_at(uint32_t served_every, uint32_t gap, bool excused)
{
    struct resource_history h = {0};
    for (uint32_t i = 0; i < SAMPLES; i++) {
        struct resource_sample s = {
            .waiting_since = i % 10 >= gap, .progress = i / served_every, .excused = excused};
        if (!resource_is_stuck(&h, &s))
            continue;
        s.progress++;
        assert_false(resource_is_stuck(&h, &s));
        return i + 1;
    }
    return NEVER;
}

static void stuck_is_waiting_without_progress(void **state)
{
    assert_int_equal(stuck_at(NEVER, 0, false), RESOURCE_STUCK_SAMPLES);
    assert_in_range(stuck_at(NEVER, 2, false), RESOURCE_STUCK_SAMPLES, 2 * RESOURCE_STUCK_SAMPLES);
}

static void busy_is_not_stuck(void **state)
{
    for (uint32_t every = 1; every < RESOURCE_STUCK_SAMPLES; every++)
        assert_int_equal(stuck_at(every, 0, false), NEVER);
    assert_int_equal(stuck_at(NEVER, 5, false), NEVER);
    assert_int_equal(stuck_at(NEVER, 0, true), NEVER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(stuck_is_waiting_without_progress),
                                       cmocka_unit_test(busy_is_not_stuck)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
