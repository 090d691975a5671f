#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/base/duration.h"
#include "engine/base/err.h"

static void durations_are_read_as_java_reads_them(void **state)
{
    static const struct {
        const char *text;
        int64_t ms;
    } good[] = {{"PT1H", 3600000}, {"P2D", 172800000}, {"p1dt1h1m1.001s ", 90061001},
                {"PT0S", 0},       {"PT1M-1S", 59000}, {"PT-1S", -1000}};
    static const char *const bad[] = {"",       "P",   "PT",     "P1DT",   "1H",    "P1H",
                                      "PT1S1M", "P1M", "PTinfS", "PT1e3S", "PT1Hx", "P99999999999999999999D"};
    int64_t ms;
    for (size_t i = 0; i < SL_ARRAY_LEN(good); i++) {
        assert_true(iso_duration_ms(good[i].text, &ms));
        assert_int_equal(ms, good[i].ms);
    }
    for (size_t i = 0; i < SL_ARRAY_LEN(bad); i++)
        assert_false(iso_duration_ms(bad[i], &ms));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(durations_are_read_as_java_reads_them)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
