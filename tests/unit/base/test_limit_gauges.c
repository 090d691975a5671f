// Every limit in the table of metrics is read with its value, and judged by the alert's threshold.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "engine/base/limit_gauges.h"

static struct limit_gauge read_one(const struct metrics *m, const char *name)
{
    struct limit_gauge all[LIMIT_GAUGES_MAX];
    uint32_t n = limit_gauges_read(m, 2, all), i = 0;
    while (i < n && strcmp(all[i].name, name) != 0)
        i++;
    assert_true(i < n);
    return all[i];
}

static void reactors_add_up_or_the_fullest_counts(void **state)
{
    struct metrics *m = metrics_create(2);
    char text[LIMIT_TEXT_MAX];
    for (uint32_t i = 0; i < 2; i++) {
        metric_set(&m[i], METRIC_USED_GROUPS, 500);
        metric_set(&m[i], METRIC_MAX_GROUPS, 1000);
        metric_set(&m[i], METRIC_USED_FETCH_SESSIONS, 500);
        metric_set(&m[i], METRIC_MAX_FETCH_SESSIONS, 1000);
    }
    struct limit_gauge groups = read_one(m, "groups_bytes");
    assert_true(groups.level == LIMIT_REACHED && groups.refuses);
    limit_gauge_print(&groups, text);
    assert_true(strstr(text, "groups_bytes is at 100 %") && strstr(text, "sluice.groups.max.bytes"));
    assert_int_equal(read_one(m, "fetch_sessions").level, LIMIT_FAR);
    metrics_destroy(m);
}

static void levels(void **state)
{
    assert_int_equal(limit_gauge_make("new", 799, 1000).level, LIMIT_FAR);
    assert_int_equal(limit_gauge_make("new", 800, 1000).level, LIMIT_NEAR);
    assert_int_equal(limit_gauge_make("new", 989, 1000).level, LIMIT_NEAR);
    assert_int_equal(limit_gauge_make("new", 990, 1000).level, LIMIT_REACHED);
    assert_int_equal(limit_gauge_make("new", 5, 0).level, LIMIT_FAR);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(reactors_add_up_or_the_fullest_counts),
                                       cmocka_unit_test(levels)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
