// The filter of refused producers against a list of what was added when.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>

#include "engine/base/rand.h"
#include "engine/shard/produce/refused_ids.h"

static void a_key_stays_for_one_to_two_periods(void **state)
{
    enum { KEYS = 20000, LOOKED_BACK = 200 };
    static uint64_t added[KEYS];
    struct refused_ids *f = NULL;
    struct sl_rand r;
    uint64_t now = 0;
    sl_rand_seed(&r, 1);
    for (int64_t i = 0; i < KEYS; i++) {
        refused_ids_add(&f, i % 97, (uint64_t)i, added[i] = now);
        now += sl_rand_below(&r,
                             sl_rand_below(&r, 300) ? REFUSED_IDS_PERIOD_NS / 20 : 4 * REFUSED_IDS_PERIOD_NS);
        if (sl_rand_below(&r, 2))
            refused_ids_trim(&f, now);
        int64_t k = i - (int64_t)sl_rand_below(&r, i < LOOKED_BACK ? 1 : LOOKED_BACK);
        uint64_t periods = (now - added[k]) / REFUSED_IDS_PERIOD_NS;
        if (periods != 1)
            assert_int_equal(refused_ids_has(f, k % 97, (uint64_t)k, now), periods == 0);
    }
    refused_ids_trim(&f, now + 2 * REFUSED_IDS_PERIOD_NS);
    assert_null(f);
}

static void a_flood_bars_few_others_and_no_older_producer(void **state)
{
    enum { FIRST = 10000, KEYS = 100000 };
    struct refused_ids *f = NULL;
    int wrong = 0;
    for (int64_t id = FIRST; id < FIRST + KEYS; id++)
        refused_ids_add(&f, id, 0, 0);
    for (int64_t id = 0; id < FIRST + KEYS; id++) {
        assert_int_equal(refused_ids_has(f, id, 0, 0), id >= FIRST);
        wrong += refused_ids_has(f, id, 1, 0);
    }
    assert_in_range(wrong, 0, KEYS / 80);
    free(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_stays_for_one_to_two_periods),
        cmocka_unit_test(a_flood_bars_few_others_and_no_older_producer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
