// How often a whole comparison names a winner, on seeded synthetic rounds.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <math.h>

#include "bench/load/compare/result.h"
#include "engine/base/rand.h"

struct noise {
    const char *name;
    double deviation; // of a logarithm
    double stalls;    // the share of runs that take many times longer
    double shared;    // the correlation between the figures of a run
    double memory;    // the correlation between a run and the next, on whichever side
    double drift;     // from a run to the next
    double second;    // the handicap of a round's second run
    double grain;     // values are rounded to this, as by a histogram
};

struct shape {
    uint32_t loads, figures, rounds; // figures of each load, from latency p50 on
};

// At least the figures of the default comparison, and of the suite.
static const struct shape ONE = {1, 1, VERDICT_ROUNDS}, SHORT = {2, 8, 3}, DEFAULT = {2, 8, VERDICT_ROUNDS},
                          SUITE = {8, 10, VERDICT_ROUNDS_MANY};
static const struct noise PLAIN = {"plain", 0.05};

static struct comparison c;
static struct sl_rand dice;

static double normal(void)
{
    double radius = sqrt(-2 * log(1 - sl_rand_double(&dice)));
    return radius * cos(2 * M_PI * sl_rand_double(&dice));
}

static double mix(double kept, double weight)
{
    return weight * kept + sqrt(1 - weight * weight) * normal();
}

// B's times are `factor` times A's.
static void draw(struct shape shape, const struct noise *noise, double factor)
{
    c.loads_n = shape.loads;
    for (struct compare_load *load = c.loads; load < c.loads + c.loads_n; load++) {
        double own[COMPARE_METRICS] = {0};
        load->sides[0].rounds = load->sides[1].rounds = shape.rounds;
        for (uint32_t run = 0; run < 2 * shape.rounds; run++) {
            uint32_t side = (run + run / 2) % 2, round = run / 2;
            double common = normal();
            for (int metric = 0; metric < COMPARE_METRICS; metric++)
                load->sides[side].values[metric][round] = 0;
            for (uint32_t i = 0; i < shape.figures; i++) {
                own[i] = mix(own[i], run ? noise->memory : 0);
                double x =
                    noise->deviation * (sqrt(noise->shared) * common + sqrt(1 - noise->shared) * own[i]) +
                    noise->drift * run + noise->second * (run % 2);
                x -= sl_rand_double(&dice) < noise->stalls ? log(1 - sl_rand_double(&dice)) : 0;
                x = noise->grain > 0 ? floor(x / noise->grain) * noise->grain : x;
                load->sides[side].values[COMPARE_P50_MS + i][round] = exp(x) * (side ? factor : 1);
            }
        }
    }
}

static double percent_with_a_winner(struct shape shape, const struct noise *noise, int trials)
{
    int named = 0;
    for (int i = 0; i < trials; i++) {
        draw(shape, noise, 1);
        struct compare_tally t = compare_tally(&c, NULL);
        assert_int_equal(t.figures, shape.loads * shape.figures);
        named += t.kinds[VERDICT_A] + t.kinds[VERDICT_B] + t.split > 0;
    }
    print_message("%s, %u figures, %u rounds: %.1f %%\n", noise->name, shape.loads * shape.figures,
                  shape.rounds, 100.0 * named / trials);
    return 100.0 * named / trials;
}

static void equal_sides_rarely_have_any_winner(void **state)
{
    const struct noise noises[] = {
        PLAIN,
        {"skewed", 0.8},
        {"stalls", 0.05, .stalls = 0.2},
        {"correlated figures", 0.1, .shared = 0.8},
        {"correlated runs", 0.2, .memory = 0.5},
        {"wandering", 0.5, .memory = 0.95},
        {"drifting", 0.05, .drift = 0.03},
        {"second is slower", 0.05, .second = 0.1},
        {"rounded", 0.01, .grain = 0.016},
    };
    (void)state;
    sl_rand_seed(&dice, 1);
    for (size_t i = 0; i < SL_ARRAY_LEN(noises); i++)
        assert_true(percent_with_a_winner(DEFAULT, &noises[i], 2000) <= 5);
    assert_true(percent_with_a_winner(ONE, &PLAIN, 2000) <= 5);
    assert_true(percent_with_a_winner(SHORT, &PLAIN, 2000) <= 5);
    assert_true(percent_with_a_winner(SUITE, &PLAIN, 500) <= 5);
}

static struct verdict first_verdict(struct shape shape, double factor)
{
    struct compare_figure f;
    draw(shape, &PLAIN, factor);
    assert_true(compare_figure(&c, c.loads, COMPARE_P50_MS, &f));
    return f.verdict;
}

// In one given figure, and not just in any.
static void a_fifth_slower_is_named(void **state)
{
    const struct shape shapes[] = {ONE, DEFAULT, SUITE};
    (void)state;
    sl_rand_seed(&dice, 2);
    for (size_t i = 0; i < SL_ARRAY_LEN(shapes); i++) {
        int named = 0;
        for (int trial = 0; trial < 1000; trial++)
            named += trial % 2 ? first_verdict(shapes[i], 1.2).kind == VERDICT_A
                               : first_verdict(shapes[i], 1 / 1.2).kind == VERDICT_B;
        print_message("%u figures: %.1f %%\n", shapes[i].loads * shapes[i].figures, named / 10.0);
        assert_true(named >= 900);
    }
}

static void the_further_rounds_mostly_decide(void **state)
{
    int asked = 0, decided = 0;
    (void)state;
    sl_rand_seed(&dice, 3);
    for (int trial = 0; trial < 300; trial++) {
        struct shape longer = DEFAULT;
        longer.rounds += first_verdict(DEFAULT, 1.08).more_rounds;
        if (longer.rounds == DEFAULT.rounds)
            continue;
        asked++;
        decided += first_verdict(longer, 1.08).kind == VERDICT_A;
    }
    print_message("%d of %d\n", decided, asked);
    assert_true(asked > 200 && decided > 0.6 * asked && decided < 0.95 * asked);
}

static void critical_values_are_those_of_the_tables(void **state)
{
    (void)state;
    assert_true(fabs(verdict_critical_t(1, 0.05) - 12.706) < 0.001);
    assert_true(fabs(verdict_critical_t(2, 0.01) - 9.925) < 0.001);
    assert_true(fabs(verdict_critical_t(7, 0.001) - 5.408) < 0.001);
    assert_true(fabs(verdict_critical_t(60, 0.05) - 2.000) < 0.001);
}

static void zeros_and_few_rounds(void **state)
{
    const double none[8] = {0}, some[8] = {5, 5, 5, 5, 5, 5, 5, 5}, more[2] = {500, 500};
    (void)state;
    assert_int_equal(verdict_of(none, some, 8, true, 1).kind, VERDICT_B);
    assert_int_equal(verdict_of(none, some, 8, false, 1).kind, VERDICT_NONE);
    assert_int_equal(verdict_of(some, some, 8, true, 16).kind, VERDICT_EQUAL);
    assert_int_equal(verdict_of(some, more, 2, true, 1).more_rounds, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(equal_sides_rarely_have_any_winner),
        cmocka_unit_test(a_fifth_slower_is_named),
        cmocka_unit_test(the_further_rounds_mostly_decide),
        cmocka_unit_test(critical_values_are_those_of_the_tables),
        cmocka_unit_test(zeros_and_few_rounds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
