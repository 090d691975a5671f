// Who a broker registers as, after each kind of last life.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "engine/meta/node/incarnation.h"

enum { BEFORE = 7, REGISTERED = 40, LATER = 90 }; // broker epochs

// Format 1, as it is on disks.
static const char TEXT[] = "1 AQAAAAAAAAAAAAAAAAAAAA 7 1 131074 65024 0b5e55ed-1dea-4bad-8ace-0123456789ab\n";
static const struct incarnation LAST = {.id = {{1}},
                                        .previous_epoch = BEFORE,
                                        .whole = true,
                                        .place = {131074, 65024, "0b5e55ed-1dea-4bad-8ace-0123456789ab"}};
static const struct meta_broker OURS = {.epoch = REGISTERED, .incarnation = {{1}}};
static const struct meta_broker OTHER = {.epoch = LATER, .incarnation = {{2}}};

#define EXPECT(next, kept, previous)                                                                         \
    do {                                                                                                     \
        struct incarnation got = (next);                                                                     \
        assert_true((kept) ? sl_uuid_eq(&got.id, &LAST.id) : sl_uuid_is_zero(&got.id));                      \
        assert_int_equal(got.previous_epoch, previous);                                                      \
    } while (0)

static void test_restart(void **state)
{
    struct meta_broker leaving = OURS;
    leaving.shutting_down = true;
    EXPECT(incarnation_next(&LAST, &LAST.place, &OURS, -1), true, REGISTERED);
    EXPECT(incarnation_next(&LAST, &LAST.place, &OURS, REGISTERED), true, REGISTERED);
    EXPECT(incarnation_next(&LAST, &LAST.place, &leaving, -1), false, REGISTERED);
}

static void test_elsewhere(void **state)
{
    struct incarnation_place rebooted = LAST.place, mounted = LAST.place, copied = LAST.place;
    rebooted.boot[0]++;
    mounted.device++;
    copied.inode++;
    EXPECT(incarnation_next(&LAST, &rebooted, &OURS, -1), false, REGISTERED);
    EXPECT(incarnation_next(&LAST, &mounted, &OURS, -1), false, REGISTERED);
    EXPECT(incarnation_next(&LAST, &copied, &OURS, -1), false, -1);
    EXPECT(incarnation_next(&LAST, &copied, &OURS, REGISTERED), false, REGISTERED);
}

static void test_loss(void **state)
{
    struct incarnation lost = LAST;
    lost.whole = false;
    EXPECT(incarnation_next(&lost, &LAST.place, &OURS, REGISTERED), false, -1);
}

// Upstream ran on the directory since, or the last life ended before it was let in.
static void test_another_registered(void **state)
{
    const struct incarnation none = {.previous_epoch = -1, .whole = true, .place = LAST.place};
    EXPECT(incarnation_next(&LAST, &LAST.place, &OTHER, LATER), false, LATER);
    EXPECT(incarnation_next(&LAST, &LAST.place, &OTHER, -1), false, BEFORE);
    EXPECT(incarnation_next(&none, &LAST.place, &OTHER, LATER), false, LATER);
    EXPECT(incarnation_next(&none, &LAST.place, &OTHER, -1), false, -1);
    EXPECT(incarnation_next(&none, &LAST.place, NULL, -1), false, -1);
    // The first start after a clean stop of upstream's was killed.
    struct incarnation kept = {.previous_epoch = LATER, .whole = true, .place = LAST.place};
    EXPECT(incarnation_next(&kept, &LAST.place, &OTHER, -1), false, LATER);
    kept.place.inode++;
    EXPECT(incarnation_next(&kept, &LAST.place, &OTHER, -1), false, -1);
}

static struct incarnation child_of(const struct incarnation *last, uint8_t random)
{
    struct incarnation next = LAST;
    memset(next.id.b, random, sizeof(next.id.b));
    incarnation_inherit(&next, last);
    return next;
}

static void test_descent(void **state)
{
    struct incarnation line[4] = {LAST}, lost = LAST, copied = LAST;
    lost.whole = false;
    copied.place.inode++;
    for (uint8_t i = 1; i < 4; i++)
        line[i] = child_of(&line[i - 1], 10 + i);
    const struct incarnation clone = child_of(&LAST, 20);
    for (int i = 0; i < 4; i++) {
        for (int k = 0; k < 4; k++)
            assert_int_equal(incarnation_descends(&line[i].id, &line[k].id), i > k);
        assert_int_equal(incarnation_descends(&clone.id, &line[i].id), i == 0);
    }
    lost = child_of(&lost, 21);
    copied = child_of(&copied, 22);
    assert_false(incarnation_descends(&lost.id, &LAST.id) || incarnation_descends(&copied.id, &LAST.id));
}

static void test_file(void **state)
{
    char text[INCARNATION_TEXT_MAX];
    struct incarnation x;
    incarnation_print(&LAST, text);
    assert_string_equal(text, TEXT);
    assert_int_equal(incarnation_parse(TEXT, &x), 0);
    EXPECT(incarnation_next(&x, &LAST.place, &OURS, -1), true, REGISTERED);
    for (size_t n = strlen(TEXT); n-- > 0;) {
        text[n] = 0;
        assert_int_equal(incarnation_parse(text, &x), -EBADMSG);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_restart), cmocka_unit_test(test_elsewhere),
        cmocka_unit_test(test_loss),    cmocka_unit_test(test_another_registered),
        cmocka_unit_test(test_descent), cmocka_unit_test(test_file)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
