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
        parts[i] = (struct spread_part){ids[i], had, wanted, 0, 0};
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
    assert_int_equal(copied, 24);
}

static void test_closed_brokers_gain_nothing(void **state)
{
    uint32_t before[PARTS];
    lay_out(2, 3, 2, 3);
    brokers[0].closed = brokers[4].closed = true;
    for (uint32_t i = 0; i < PARTS; i++)
        before[i] = brokers_of(&parts[i]);
    spread_plan(brokers, 5, parts, PARTS);
    for (uint32_t i = 0; i < PARTS; i++) {
        assert_int_equal(__builtin_popcount(brokers_of(&parts[i])), 3);
        assert_int_equal(brokers_of(&parts[i]) & ~before[i] & (1u << 0 | 1u << 4), 0);
    }
}

// ---- several topics -----------------------------------------------------------------------------------------------------------
enum { TOPICS = 6 };

// Random topics on random brokers out of `old`; `factor` 0: each topic has its own.
static void scatter(struct sl_rand *r, uint32_t parts_n, uint32_t old, uint32_t n, uint32_t factor)
{
    uint32_t topic = 0, wanted = 0;
    for (uint32_t i = 0; i < parts_n; i++) {
        if (!i || (topic + 1 < TOPICS && sl_rand_range(r, 0, parts_n / 3) == 0)) {
            topic += i > 0;
            wanted = factor ? factor : (uint32_t)sl_rand_range(r, 1, SL_MIN(n, 3u));
        }
        parts[i] = (struct spread_part){ids[i], 0, wanted, topic, 0};
        for (uint32_t had = (uint32_t)sl_rand_range(r, 1, SL_MIN(old, 3u)); parts[i].n < had;) {
            int32_t b = (int32_t)sl_rand_range(r, 0, old - 1);
            if (!(brokers_of(&parts[i]) >> b & 1))
                ids[i][parts[i].n++] = FIRST_ID + b;
        }
    }
}

static uint32_t gap(const uint32_t *counts, uint32_t n)
{
    uint32_t lo = UINT32_MAX, hi = 0;
    for (uint32_t b = 0; b < n; b++) {
        lo = SL_MIN(lo, counts[b]);
        hi = SL_MAX(hi, counts[b]);
    }
    return hi - lo;
}

static void test_each_topic_even(void **state)
{
    struct sl_rand r;
    int32_t planned[PARTS][BROKERS];
    sl_rand_seed(&r, 2);
    for (int round = 0; round < 500; round++) {
        uint32_t n = (uint32_t)sl_rand_range(&r, 1, BROKERS), factor = round % 2 ? SL_MIN(n, 3u) : 0;
        uint32_t replicas[TOPICS + 1][BROKERS] = {{0}},
                                   leads[TOPICS + 1][BROKERS] = {{0}}; // the last row: in total
        lay_out(1, 1, 1, 1);
        scatter(&r, PARTS, (uint32_t)sl_rand_range(&r, 1, BROKERS), n, factor);
        spread_plan(brokers, n, parts, PARTS);
        for (uint32_t i = 0; i < PARTS; i++) {
            assert_int_equal(__builtin_popcount(brokers_of(&parts[i])), parts[i].wanted);
            leads[parts[i].topic][ids[i][0] - FIRST_ID]++;
            leads[TOPICS][ids[i][0] - FIRST_ID]++;
            for (uint32_t k = 0; k < parts[i].n; k++) {
                replicas[parts[i].topic][ids[i][k] - FIRST_ID]++;
                replicas[TOPICS][ids[i][k] - FIRST_ID]++;
            }
        }
        for (uint32_t t = 0; t <= TOPICS; t++) {
            assert_in_range(gap(replicas[t], n), 0, 1);
            if (t < TOPICS ||
                factor) // with mixed replication factors the replicas may rule out an even total
                assert_in_range(gap(leads[t], n), 0, 1);
        }
        memcpy(planned, ids, sizeof(ids));
        spread_plan(brokers, n, parts, PARTS);
        assert_memory_equal(planned, ids, sizeof(ids));
    }
}

enum { FEW_PARTS = 4, FEW_BROKERS = 5 };

// The goals in their order, a byte or more each: sums of squares, which are least when counts are even, then copies.
static uint64_t score(const uint32_t *on, const uint32_t *before)
{
    uint64_t racks = 0, topics = 0, totals = 0, copies = 0;
    uint64_t in_rack[FEW_PARTS][BROKERS] = {{0}}, of_topic[TOPICS][BROKERS] = {{0}}, all[BROKERS] = {0};
    for (uint32_t i = 0; i < FEW_PARTS; i++) {
        copies += (uint64_t)__builtin_popcount(on[i] & ~before[i]);
        for (uint32_t b = 0; b < FEW_BROKERS; b++) {
            if (!(on[i] >> b & 1))
                continue;
            racks += 2 * in_rack[i][brokers[b].rack]++ + 1;
            topics += 2 * of_topic[parts[i].topic][b]++ + 1;
            totals += 2 * all[b]++ + 1;
        }
    }
    return racks << 48 | topics << 32 | totals << 16 | copies;
}

static uint64_t best_of_all(uint32_t *on, const uint32_t *before, uint32_t i)
{
    uint64_t best = UINT64_MAX;
    if (i == FEW_PARTS)
        return score(on, before);
    for (on[i] = 1; on[i] < 1u << FEW_BROKERS; on[i]++) {
        uint64_t one = (uint32_t)__builtin_popcount(on[i]) == parts[i].wanted ? best_of_all(on, before, i + 1)
                                                                              : UINT64_MAX;
        best = SL_MIN(best, one);
    }
    return best;
}

// With racks of any size, no assignment is better than the plan.
static void test_against_exhaustive_search(void **state)
{
    struct sl_rand r;
    sl_rand_seed(&r, 3);
    for (int round = 0; round < 300; round++) {
        uint32_t before[FEW_PARTS], on[FEW_PARTS];
        lay_out(1, 1, 1, 1);
        for (uint32_t b = 0; b < FEW_BROKERS; b++)
            brokers[b].rack = (uint32_t)sl_rand_range(&r, 0, (uint64_t)round % 4);
        scatter(&r, FEW_PARTS, (uint32_t)sl_rand_range(&r, 2, FEW_BROKERS + 1), FEW_BROKERS, 0);
        for (uint32_t i = 0; i < FEW_PARTS; i++)
            before[i] = brokers_of(&parts[i]);
        uint64_t best = best_of_all(on, before, 0);
        spread_plan(brokers, FEW_BROKERS, parts, FEW_PARTS);
        for (uint32_t i = 0; i < FEW_PARTS; i++)
            on[i] = brokers_of(&parts[i]);
        assert_int_equal(score(on, before), best);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random),          cmocka_unit_test(test_one_to_three),
        cmocka_unit_test(test_few_move),        cmocka_unit_test(test_closed_brokers_gain_nothing),
        cmocka_unit_test(test_each_topic_even), cmocka_unit_test(test_against_exhaustive_search)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
