// engine/shard/health/fragile_topics.h against a list of each topic's last write.
#include "engine/shard/health/fragile_topics.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/base/rand.h"
#include "engine/base/time_units.h"
#include "engine/shard/health/health.h"

static struct health h;

static void lasts_ten_minutes(void **state)
{
    enum { TOPICS = 3000 };
    static uint64_t written[TOPICS];
    struct sl_rand r;
    sl_rand_seed(&r, 1);
    health_init(&h, NULL, 0);
    for (uint64_t now = 1000 * SECOND; now < 6000 * SECOND; now += sl_rand_below(&r, 200 * MS)) {
        uint64_t i = sl_rand_below(&r, 1 + sl_rand_below(&r, TOPICS)), age = now - written[i];
        const struct sl_uuid id = sl_uuid_make(7, i);
        if (age <= 600 * SECOND || age > 610 * SECOND)
            assert_int_equal(fragile_topics_keep(&h, now, &id), age <= 600 * SECOND);
        fragile_topics_note(&h, now, &id, "t", "c", false);
        written[i] = now;
    }
    fragile_topics_expire(&h, UINT64_MAX);
}

static void reports_those_that_are_kept(void **state)
{
    static const char *const NAMES[] = {"a", "c", "b"};
    struct slow_kept kept;
    health_init(&h, NULL, 0);
    for (uint64_t i = 0; i < SL_ARRAY_LEN(NAMES); i++) {
        const struct sl_uuid id = sl_uuid_make(7, i);
        fragile_topics_note(&h, SECOND, &id, NAMES[i], i == 2 ? "meter" : "other", i == 2);
        assert_true(!i || fragile_topics_keep(&h, SECOND, &id));
    }
    slow_kept_read(&h, 2 * SECOND, &kept);
    assert_true(kept.topics == 2 && kept.no_acks);
    assert_string_equal(kept.topic, "b");
    assert_string_equal(kept.client, "meter");
    slow_kept_read(&h, 12 * SECOND, &kept);
    assert_int_equal(kept.topics, 0);
    fragile_topics_expire(&h, UINT64_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(lasts_ten_minutes),
                                       cmocka_unit_test(reports_those_that_are_kept)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
