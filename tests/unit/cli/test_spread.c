// The plan of `sluice spread`, over random clusters.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "engine/base/err.h"
#include "engine/base/rand.h"
#include "tools/cli/commands/spread_plan.h"

enum { BROKERS = 8, PARTS = 60, FIRST_ID = 100 };

static struct spread_broker brokers[BROKERS];
static struct spread_part parts[PARTS];
static int32_t ids[PARTS][BROKERS];

// Each partition begins on `had` of the first `old` brokers.
static void lay_out(uint32_t racks, uint32_t old, uint32_t had, uint32_t wanted)
{
    for (uint32_t b = 0; b < BROKERS; b++)
        brokers[b] = (struct spread_broker){.id = FIRST_ID + (int32_t)b, .rack = b % racks};
    for (uint32_t i = 0; i < PARTS; i++) {
        parts[i] = (struct spread_part){ids[i], had, wanted};
        for (uint32_t k = 0; k < had; k++)
            ids[i][k] = FIRST_ID + (int32_t)((i + k) % old);
    }
}

static uint32_t brokers_of(const struct spread_part *p)
{
    uint32_t bits = 0;
    for (uint32_t k = 0; k < p->n; k++)
        bits |= 1u << (p->replicas[k] - FIRST_ID);
    return bits;
}

static void check_plan(uint32_t n, uint32_t racks, uint32_t wanted)
{
    uint32_t counts[BROKERS] = {0};
    for (uint32_t i = 0; i < PARTS; i++) {
        uint32_t on = brokers_of(&parts[i]), in_racks = 0;
        assert_int_equal(__builtin_popcount(on), wanted);
        assert_int_equal(on >> n, 0);
        for (uint32_t b = 0; b < n; b++) {
            counts[b] += on >> b & 1;
            in_racks |= (on >> b & 1) << brokers[b].rack;
        }
        assert_int_equal(__builtin_popcount(in_racks), SL_MIN(racks, wanted));
    }
    for (uint32_t b = 0; b < n && racks == 1; b++)
        assert_in_range(counts[b], PARTS * wanted / n, (PARTS * wanted + n - 1) / n);
}

static void test_random(void **state)
{
    struct sl_rand r;
    int32_t planned[PARTS][BROKERS];
    sl_rand_seed(&r, 1);
    for (int round = 0; round < 300; round++) {
        uint32_t n = (uint32_t)sl_rand_range(&r, 1, BROKERS), old = (uint32_t)sl_rand_range(&r, 1, BROKERS);
        uint32_t racks = round % 2 ? 1 : (uint32_t)sl_rand_range(&r, 1, n),
                 wanted = (uint32_t)sl_rand_range(&r, 1, n);
        lay_out(racks, old, (uint32_t)sl_rand_range(&r, 1, old), wanted);
        spread_plan(brokers, n, parts, PARTS);
        check_plan(n, racks, wanted);
        memcpy(planned, ids, sizeof(ids));
        spread_plan(brokers, n, parts, PARTS);
        assert_memory_equal(planned, ids, sizeof(ids));
    }
}

static void test_one_to_three(void **state)
{
    lay_out(1, 1, 1, 3);
    spread_plan(brokers, 3, parts, PARTS);
    for (uint32_t b = 0; b < 3; b++)
        assert_int_equal(brokers[b].leads, PARTS / 3);
}

// What a new broker is to have must be copied, and little else is.
static void test_few_move(void **state)
{
    uint32_t before[PARTS];
    int copied = 0;
    lay_out(1, 4, 2, 2);
    for (uint32_t i = 0; i < PARTS; i++)
        before[i] = brokers_of(&parts[i]);
    spread_plan(brokers, 5, parts, PARTS);
    for (uint32_t i = 0; i < PARTS; i++)
        copied += __builtin_popcount(brokers_of(&parts[i]) & ~before[i]);
    assert_in_range(copied, 24, 27);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_random), cmocka_unit_test(test_one_to_three),
                                       cmocka_unit_test(test_few_move)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
