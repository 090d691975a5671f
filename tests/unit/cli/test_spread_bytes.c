// The plan of `sluice spread --by bytes` and of a decommission, over skewed clusters that are drawn from a seed.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/base/err.h"
#include "engine/base/rand.h"
#include "tests/unit/base/sample.h"
#include "tools/cli/commands/spread_plan.h"

enum { BROKERS = 12, PARTS = 300, FACTOR = 3 };
#define PLENTY (INT64_C(1) << 50)

// A broker's id is its index.
static struct {
    struct spread_broker brokers[BROKERS], given[BROKERS];
    struct spread_part parts[PARTS];
    int32_t ids[PARTS][FACTOR];
    uint32_t n, parts_n, had[PARTS];
    int64_t before[BROKERS], after[BROKERS], incoming[BROKERS];
    int64_t mean, largest, copied;
} w;

static uint32_t holders(uint32_t p)
{
    uint32_t bits = 0;
    for (uint32_t i = 0; i < w.parts[p].n; i++)
        bits |= 1U << w.ids[p][i];
    return bits;
}

static int racks_of(uint32_t brokers)
{
    uint32_t bits = 0;
    for (uint32_t b = 0; b < w.n; b++)
        bits |= (brokers >> b & 1) << w.given[b].rack;
    return __builtin_popcount(bits);
}

// Sizes span up to seven orders of magnitude, and brokers with low ids have more replicas.
static void draw(struct sl_rand *r, uint64_t seed)
{
    sl_rand_seed(r, seed);
    memset(&w, 0, sizeof(w));
    w.n = (uint32_t)sl_rand_range(r, FACTOR + 1, BROKERS);
    w.parts_n = (uint32_t)sl_rand_range(r, 1, seed % 3 ? PARTS : 20);
    uint64_t skew = sl_rand_range(r, 0, 24), used = sl_rand_range(r, FACTOR, w.n);
    for (uint32_t b = 0; b < w.n; b++)
        w.given[b] = (struct spread_broker){.id = (int32_t)b, .space = PLENTY};
    for (uint32_t p = 0; p < w.parts_n; p++) {
        struct spread_part *part = &w.parts[p];
        *part = (struct spread_part){.replicas = w.ids[p], .wanted = (uint32_t)sl_rand_range(r, 1, FACTOR)};
        if (sl_rand_chance(r, 9, 10))
            part->bytes = (int64_t)sl_rand_range(r, 1000, UINT64_C(2000) << sl_rand_range(r, 0, skew));
        while (part->n < part->wanted) {
            uint64_t b = sl_rand_below(r, sl_rand_range(r, 1, used));
            if (holders(p) >> b & 1)
                continue;
            w.ids[p][part->n++] = (int32_t)b;
            w.before[b] += part->bytes;
        }
        w.had[p] = holders(p);
        w.largest = SL_MAX(w.largest, part->bytes);
        w.mean += part->bytes * part->n;
    }
    w.mean /= w.n;
}

// Plans without the brokers below `first`, and checks what holds for every plan.
static void plan(uint32_t first, bool balanced)
{
    memcpy(w.brokers, w.given, sizeof(w.brokers));
    assert_null(spread_plan_bytes(w.brokers + first, w.n - first, w.parts, w.parts_n, balanced));
    for (uint32_t p = 0; p < w.parts_n; p++) {
        uint32_t has = holders(p);
        assert_int_equal(__builtin_popcount(has >> first), w.parts[p].wanted);
        assert_int_equal(w.parts[p].n, w.parts[p].wanted);
        for (uint32_t b = 0; b < w.n; b++) {
            bool added = (has & ~w.had[p]) >> b & 1;
            assert_false(added && w.given[b].closed);
            w.after[b] += (has >> b & 1) * w.parts[p].bytes;
            w.incoming[b] += added * w.parts[p].bytes;
        }
    }
    for (uint32_t b = 0; b < w.n; b++) {
        assert_true(w.incoming[b] <= w.given[b].space);
        w.copied += w.incoming[b];
    }
}

static bool is_balanced(uint32_t b)
{
    return llabs(w.after[b] - w.mean) <= SL_MAX(w.mean / 10, w.largest);
}

// No plan that brings all within 10 % copies less.
static int64_t lower_bound(void)
{
    int64_t above = 0, below = 0;
    for (uint32_t b = 0; b < w.n; b++) {
        above += SL_MAX(w.before[b] - w.mean - w.mean / 10, INT64_C(0));
        below += SL_MAX(w.mean - w.mean / 10 - w.before[b], INT64_C(0));
    }
    return SL_MAX(above, below);
}

static void test_balanced_with_few_bytes_copied(void **state)
{
    struct sl_rand r;
    double ratios = 0, worst = 0, count = 0;
    for (uint32_t seed = 1; seed <= sample_of(200, 2000); seed++) {
        draw(&r, seed);
        plan(0, true);
        bool in_band = true;
        for (uint32_t b = 0; b < w.n; b++) {
            if (!is_balanced(b))
                fail_msg("seed %u: broker %u is out of balance", seed, b);
            in_band &= llabs(w.after[b] - w.mean) <= w.mean / 10;
        }
        assert_true(w.copied <= lower_bound() + w.n * w.largest);
        if (in_band && lower_bound()) {
            double ratio = (double)w.copied / (double)lower_bound();
            ratios += ratio;
            worst = SL_MAX(worst, ratio);
            count++;
        }
        int32_t planned[PARTS][FACTOR];
        memcpy(planned, w.ids, sizeof(planned));
        plan(0, true);
        assert_memory_equal(planned, w.ids, sizeof(planned));
    }
    print_message("bytes copied, over the lower bound: mean %.3f, worst %.3f, of %.0f\n", ratios / count,
                  worst, count);
    assert_true(ratios / count < 1.05);
}

static bool is_allowed(uint32_t p, uint32_t from, uint32_t to)
{
    uint32_t has = holders(p);
    return (has >> from & 1) && !(has >> to & 1) && !w.given[to].closed &&
           w.incoming[to] + w.parts[p].bytes <= w.given[to].space &&
           racks_of(has ^ 1U << from ^ 1U << to) >= racks_of(has);
}

// Two brokers differ by more than the tolerance on both sides only if nothing of weight may move between them.
static void check_pair(uint32_t seed, uint32_t from, uint32_t to)
{
    int64_t movable = 0, gap = w.after[from] - w.after[to];
    for (uint32_t p = 0; gap > w.after[from] / 5 && gap > w.mean / 5 && p < w.parts_n; p++)
        movable += w.parts[p].bytes <= gap / 2 && is_allowed(p, from, to) ? w.parts[p].bytes : 0;
    if (movable > w.mean / 20)
        fail_msg("seed %u: broker %u could pass more to broker %u", seed, from, to);
}

static void test_racks_cordons_and_space(void **state)
{
    struct sl_rand r;
    for (uint32_t seed = 1; seed <= sample_of(200, 2000); seed++) {
        draw(&r, seed);
        for (uint32_t b = 0; b < w.n; b++) {
            w.given[b].rack = (uint32_t)sl_rand_range(&r, 0, seed % 4);
            w.given[b].closed = sl_rand_chance(&r, 1, 8);
            if (sl_rand_chance(&r, 1, 8))
                w.given[b].space = (int64_t)sl_rand_range(&r, 0, (uint64_t)w.mean);
        }
        plan(0, true);
        for (uint32_t p = 0; p < w.parts_n; p++)
            assert_true(racks_of(holders(p)) >= racks_of(w.had[p]));
        for (uint32_t from = 0; from < w.n; from++)
            for (uint32_t to = 0; to < w.n; to++)
                check_pair(seed, from, to);
    }
}

// Racks of one size allow a balance.
static void test_equal_racks(void **state)
{
    struct sl_rand r;
    for (uint32_t seed = 1; seed <= sample_of(200, 2000); seed++) {
        draw(&r, seed);
        uint32_t racks = w.n % 3 == 0 ? 3 : w.n % 2 == 0 ? 2 : w.n;
        for (uint32_t b = 0; b < w.n; b++)
            w.given[b].rack = seed % 2 ? b % racks : b / (w.n / racks);
        plan(0, true);
        for (uint32_t p = 0; p < w.parts_n; p++)
            assert_int_equal(racks_of(holders(p)), SL_MIN(racks, w.parts[p].wanted));
        for (uint32_t b = 0; b < w.n; b++)
            if (!is_balanced(b))
                fail_msg("seed %u: broker %u is out of balance", seed, b);
    }
}

static void test_evacuation_moves_nothing_else(void **state)
{
    struct sl_rand r;
    for (uint32_t seed = 1; seed <= 100; seed++) {
        draw(&r, seed);
        for (uint32_t b = 0; b < w.n; b++)
            w.given[b].rack = b % 3;
        plan(1, false);
        assert_int_equal(w.copied, w.before[0]);
        for (uint32_t p = 0; p < w.parts_n; p++)
            assert_true(racks_of(holders(p)) >= racks_of(w.had[p]));
    }
}

static void test_new_replication_factor(void **state)
{
    struct sl_rand r;
    draw(&r, 1);
    for (uint32_t p = 0; p < w.parts_n; p++)
        w.parts[p].wanted = 2;
    plan(1, true);
}

static void test_empty_partitions_and_no_space(void **state)
{
    struct spread_broker brokers[] = {{.id = 1, .bytes = 500}, {.id = 2}};
    int32_t ids[] = {0, 0, 0};
    struct spread_part parts[] = {{&ids[0], 1, 1, 0, 0}, {&ids[1], 1, 1, 0, 0}, {&ids[2], 1, 1, 0, 1}};
    assert_ptr_equal(spread_plan_bytes(brokers, 2, parts, 3, false), &parts[2]);
    assert_null(spread_plan_bytes(brokers, 2, parts, 2, false));
    assert_int_equal(ids[0] + ids[1], 1 + 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_balanced_with_few_bytes_copied),
                                       cmocka_unit_test(test_racks_cordons_and_space),
                                       cmocka_unit_test(test_equal_racks),
                                       cmocka_unit_test(test_evacuation_moves_nothing_else),
                                       cmocka_unit_test(test_new_replication_factor),
                                       cmocka_unit_test(test_empty_partitions_and_no_space)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
