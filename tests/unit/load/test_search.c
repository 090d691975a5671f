// The search for capacity, against modelled clusters with seeded limits, noise and stalls.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <math.h>
#include <string.h>

#include "bench/load/capacity/defaults.h"
#include "bench/load/plan.h"
#include "engine/base/rand.h"

enum { SEEDS = 300 };

struct model {
    double limit;      // the highest rate within the bound, once it is warm
    double throughput; // as a multiple of that
    double generator;  // the generator's own limit; 0: none
    double noise;      // the deviation of the limit's logarithm from step to step
    double stalls;     // the share of steps that stall
    double cold_s;     // the load after which it has its full speed; it begins at a fifth
    double burst;      // a step that is shorter than a round sustains so many times the limit; 0: no more
    double overhead_s; // of a step
    bool quota;
    double loaded_s;
};

struct trial {
    struct model models[2];
    struct search_rules rules;
    struct capacity result;
    struct search search;
    struct sl_rand rand;
    uint32_t stall_at; // this step of the whole search stalls, counting from 1
    bool stall_is_the_generators;
    uint32_t steps;
    double now;
    char turns[2 * CAPACITY_STEPS_MAX + 1]; // the sides of the confirming rounds
};

static struct trial t;

// With the rules of the command without keys.
static void begin(uint64_t seed, uint32_t sides, struct model a, struct model b)
{
    struct plan *p = plan_new();
    t = (struct trial){.models = {a, b}, .result = {.sides_n = sides, .rounds = DEFAULTS_ROUNDS}};
    sl_rand_seed(&t.rand, seed);
    t.rules = defaults_rules(p, -1, &t.result);
    t.rules.room[0] = t.rules.room[1] = INFINITY;
    plan_free(p);
}

static double normal(void)
{
    return sqrt(-2 * log(1 - sl_rand_double(&t.rand))) * cos(2 * M_PI * sl_rand_double(&t.rand));
}

static struct capacity_step run(const struct search_order *o)
{
    struct model *m = &t.models[o->side];
    double warmth = m->loaded_s < m->cold_s ? 0.2 + 0.8 * m->loaded_s / m->cold_s : 1;
    double limit = m->limit * warmth * exp(m->noise * normal());
    double most = fmax(m->limit * warmth * m->throughput, limit);
    limit *= m->burst > 0 && o->phase == CAPACITY_SEARCH ? m->burst : 1;
    struct capacity_step step = {.achieved = fmin(o->rate, most), .p50_ms = 2, .p99_ms = 10 + (t.steps % 7)};
    if (o->rate > limit)
        step.failure = o->rate > most ? CAPACITY_UNACKNOWLEDGED : CAPACITY_SLOW;
    step.throttled = m->quota && o->rate > limit;
    if (m->generator > 0 && o->rate > m->generator && m->generator < limit) {
        step.achieved = m->generator;
        step.failure = CAPACITY_UNACKNOWLEDGED;
        step.generator = true;
    }
    if (++t.steps == t.stall_at || sl_rand_double(&t.rand) < m->stalls) {
        step.achieved /= 2;
        step.failure = CAPACITY_UNACKNOWLEDGED;
        step.generator = t.stall_is_the_generators;
    }
    step.consumed = step.achieved;
    m->loaded_s += o->seconds;
    t.now += o->seconds + m->overhead_s;
    return step;
}

static const struct capacity *search(void)
{
    struct search_order o;
    size_t turns = 0;
    search_init(&t.search, &t.rules, &t.result);
    while (search_next(&t.search, t.now, &o)) {
        assert_true(o.rate >= t.rules.lowest && o.rate <= t.rules.highest);
        assert_true(o.rate <= 1.05 * t.rules.room[o.side]);
        if (o.phase == CAPACITY_CONFIRM)
            t.turns[turns++] = (char)('A' + o.side);
        struct capacity_step step = run(&o);
        search_add(&t.search, t.now, step);
    }
    search_finish(&t.search);
    return &t.result;
}

// From 1,000 to 3 million.
static struct model cluster(uint64_t seed)
{
    struct sl_rand r;
    sl_rand_seed(&r, seed + 1000000);
    double limit = 1000 * pow(3000, sl_rand_double(&r));
    return (struct model){.limit = limit, .throughput = 1 + 2 * sl_rand_double(&r), .overhead_s = 4};
}

static void within(double found, double truth, double share)
{
    if (found < (1 - share) * truth || found > (1 + share) * truth)
        fail_msg("found %g, and the truth is %g", found, truth);
}

static void known_limits_are_found_from_any_start(void **state)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        begin(seed, 2, cluster(seed), cluster(seed + SEEDS));
        t.rules.first = seed % 2 ? 0 : t.models[0].limit * pow(10, sl_rand_double(&t.rand) - 0.5);
        t.models[1].limit = seed % 2 ? t.models[1].limit : t.models[0].limit * 0.8;
        const struct capacity *c = search();
        for (int side = 0; side < 2; side++) {
            const struct capacity_side *s = &c->sides[side];
            const struct model *m = &t.models[side];
            within(s->rate, m->limit, 0.1);
            within(s->unbounded_rate, m->limit * m->throughput, 0.01);
            assert_true(s->rate <= m->limit && s->failed->offered > m->limit && s->steady);
            assert_true(s->limit == CAPACITY_CLUSTER && !s->unbounded_at_least);
            assert_true(s->typical->phase == CAPACITY_CONFIRM && s->typical->offered == s->rate);
        }
        double ratio = t.models[1].limit / t.models[0].limit;
        within(c->ratio, ratio, 0.1);
        assert_true((ratio > 0.81 && ratio < 1.24) || c->winner == (ratio > 1 ? 'B' : 'A'));
        assert_true(!strstr(t.turns, "AAA") && !strstr(t.turns, "BBB") && strlen(t.turns) == 6);
    }
}

static void one_stall_anywhere_changes_nothing(void **state)
{
    for (uint64_t seed = 0; seed < 40; seed++) {
        struct model a = cluster(seed), b = cluster(seed + SEEDS);
        b.generator = seed % 2 ? b.limit / 2 : 0;
        begin(seed, 2, a, b);
        search();
        struct capacity calm = t.result;
        for (uint32_t at = 2, last = t.steps; at < 2 * last + 2; at++) {
            begin(seed, 2, a, b);
            t.stall_at = at / 2;
            t.stall_is_the_generators = at % 2;
            const struct capacity *c = search();
            for (int side = 0; side < 2; side++) {
                within(c->sides[side].rate, calm.sides[side].rate, 0);
                within(c->sides[side].unbounded_rate, calm.sides[side].unbounded_rate, 0.01);
                assert_int_equal(c->sides[side].limit, calm.sides[side].limit);
            }
            assert_int_equal(c->winner, calm.winner);
        }
    }
}

static void twins_have_no_winner(void **state)
{
    static const struct {
        double noise, stalls;
        uint32_t allowed; // in 1,000
    } CASES[] = {{0, 0, 0}, {0.02, 0, 0}, {0.05, 0.02, 10}, {0.1, 0.05, 30}, {0.2, 0.1, 60}};
    for (size_t i = 0; i < SL_ARRAY_LEN(CASES); i++) {
        uint32_t winners = 0, ratios = 0;
        for (uint64_t seed = 0; seed < 1000; seed++) {
            struct model m = cluster(seed);
            m.noise = CASES[i].noise;
            m.stalls = CASES[i].stalls;
            begin(seed, 2, m, m);
            winners += search()->winner != 0;
            ratios += t.result.ratio > 0;
        }
        print_message("noise %g, stalls %g: %u winners and %u ratios\n", CASES[i].noise, CASES[i].stalls,
                      winners, ratios);
        assert_true(winners <= CASES[i].allowed && ratios >= 900);
    }
}

// A confirmation just below a noisy limit can fail, and the tenth that this costs leads beyond 10 %.
static void noise_neither_hides_a_difference_nor_moves_a_limit(void **state)
{
    uint32_t near = 0, fair = 0, named = 0;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct model a = cluster(seed);
        a.noise = 0.03;
        a.stalls = 0.02;
        struct model b = a;
        b.limit *= 1.4;
        begin(seed, 2, a, b);
        const struct capacity *c = search();
        near += fabs(c->sides[0].rate / a.limit - 1) <= 0.1;
        fair += fabs(c->sides[0].rate / a.limit - 1) <= 0.15;
        named += c->winner == 'B';
        assert_int_not_equal(c->winner, 'A');
    }
    print_message("%u within 10 %%, %u within 15 %%, and %u named of %d\n", near, fair, named, SEEDS);
    assert_true(near >= 0.75 * SEEDS && fair >= 0.95 * SEEDS && named >= 0.97 * SEEDS);
}

// As on a small virtual machine: a JVM's p99 hovers around the bound over a wide range of rates, and the disk stalls at any rate.
static void a_noisy_machine_still_gives_a_result(void **state)
{
    uint32_t ratios = 0, named = 0, wrong = 0;
    for (uint64_t seed = 0; seed < 1000; seed++) {
        struct model a = {.limit = 6000, .throughput = 16, .noise = 0.6, .stalls = 0.15, .cold_s = 50};
        struct model b = {.limit = 75000, .throughput = 3, .noise = 0.1, .stalls = 0.35};
        a.overhead_s = b.overhead_s = 1.5;
        begin(seed, 2, a, b);
        const struct capacity *c = search();
        ratios += c->ratio > 0;
        named += c->winner == 'B';
        wrong += c->winner == 'A';
    }
    print_message("%u ratios, %u winners and %u wrong ones\n", ratios, named, wrong);
    assert_true(ratios >= 950 && named >= 900 && wrong <= 2);
}

static void a_cold_side_is_warmed(void **state)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct model warm = cluster(seed), cold = warm;
        cold.cold_s = (double)(seed % 90);
        begin(seed, 2, warm, cold);
        const struct capacity *c = search();
        within(c->sides[1].rate, warm.limit, 0.1);
        assert_true(c->sides[1].steady && !c->winner);
    }
    begin(0, 1, (struct model){.limit = 1e5, .throughput = 1, .cold_s = 200}, (struct model){0});
    assert_false(search()->sides[0].steady);
}

// A JVM's first seconds go to loading classes and creating partitions.
static void a_first_step_without_throughput_does_not_starve_the_warm_up(void **state)
{
    struct search_order o;
    begin(0, 1, (struct model){.limit = 2e5, .throughput = 2}, (struct model){0});
    search_init(&t.search, &t.rules, &t.result);
    assert_true(search_next(&t.search, 0, &o));
    search_add(&t.search, 10,
               (struct capacity_step){.achieved = 18, .consumed = 18, .failure = CAPACITY_UNACKNOWLEDGED});
    assert_true(search_next(&t.search, 10, &o) && o.rate > 4e5);
}

static void a_failed_confirmation_lowers_by_a_tenth(void **state)
{
    struct model honest = {.limit = 1e5, .throughput = 2}, bursts = honest;
    bursts.burst = 1.3;
    begin(0, 2, honest, bursts);
    const struct capacity *c = search();
    assert_int_equal(c->sides[0].lowered, 0);
    assert_int_equal(c->sides[1].lowered, 3);
    within(c->sides[1].rate, 127000 * 0.9 * 0.9 * 0.9, 0.01);
    within(c->sides[1].failed->offered, c->sides[1].rate / 0.9, 0.01);
    assert_int_equal(c->winner, 0);
}

static void other_limits_give_lower_bounds(void **state)
{
    struct model slow = {.limit = 1e4, .throughput = 1},
                 fast = {.limit = 1e6, .throughput = 1, .generator = 1e5};
    begin(0, 2, slow, fast);
    const struct capacity *c = search();
    assert_true(c->sides[1].limit == CAPACITY_GENERATOR && c->sides[1].unbounded_at_least);
    assert_true(c->ratio_is == CAPACITY_AT_LEAST && c->winner == 'B');
    begin(0, 2, fast, slow);
    assert_true(search()->ratio_is == CAPACITY_AT_MOST && c->winner == 'A');
    begin(0, 2, fast, fast);
    assert_true(search()->ratio_is == CAPACITY_NO_RATIO && c->ratio == 0 && !c->winner);
    begin(0, 2, fast, (struct model){.limit = 5e5, .throughput = 1});
    assert_true(search()->ratio > 4 && !c->winner); // A may be the faster one
    begin(0, 2, fast, fast);
    t.rules.highest = 54321;
    t.rules.room[1] = 20000;
    assert_true(search()->sides[0].rate == 54321 && c->sides[0].limit == CAPACITY_HIGHEST);
    assert_true(c->sides[1].rate == 20000 && c->sides[1].limit == CAPACITY_DISK &&
                c->sides[1].unbounded_at_least);
    slow.quota = true;
    begin(0, 2, slow, fast);
    assert_true(search()->ratio > 9 && !c->winner);
}

static void without_a_sustained_rate_there_is_no_ratio(void **state)
{
    begin(0, 2, cluster(1), (struct model){.limit = 1e-3, .throughput = 1e8, .overhead_s = 4});
    const struct capacity *c = search();
    assert_true(c->sides[0].rate > 0 && c->sides[1].rate == 0 && c->sides[1].limit == CAPACITY_CLUSTER);
    assert_true(c->sides[1].failed->offered == t.rules.lowest && c->sides[1].unbounded_rate > 9e4);
    assert_true(c->ratio_is == CAPACITY_NO_RATIO && !c->winner);
}

// A rate counts only after all of its rounds, however the time went. Rounds at higher rates count only if the result says so.
static void it_ends_in_time_whatever_the_clusters_do(void **state)
{
    for (uint64_t seed = 0; seed < 3000; seed++) {
        begin(seed, 1 + seed % 2, cluster(seed), cluster(seed + 1));
        for (struct model *m = t.models; m < t.models + 2; m++) {
            m->noise = 2 * sl_rand_double(&t.rand);
            m->stalls = pow(sl_rand_double(&t.rand), 2);
            m->cold_s = 1000 * sl_rand_double(&t.rand);
            m->overhead_s = 40 * sl_rand_double(&t.rand);
        }
        t.rules.limit_s = seed % 10 ? t.rules.limit_s : INFINITY;
        const struct capacity *c = search();
        assert_true(t.now <= 900 + 1e-6 || isinf(t.rules.limit_s));
        for (const struct capacity_side *s = c->sides; s < c->sides + c->sides_n; s++) {
            uint32_t held = 0, above = 0;
            for (const struct capacity_step *step = s->steps; step < s->steps + s->steps_n; step++) {
                held += step->phase == CAPACITY_CONFIRM && step->offered == s->rate && !step->failure;
                above += step->phase == CAPACITY_CONFIRM && step->offered > s->rate && !step->failure;
            }
            if (s->hurried && s->rate > 0)
                assert_true(held >= 1 && held + above >= c->rounds && !isinf(t.rules.limit_s));
            else
                assert_int_equal(held, s->rate > 0 ? c->rounds : 0);
            for (const struct capacity_step *step = s->steps; step < s->steps + s->steps_n; step++)
                assert_true(step->phase == CAPACITY_WARM || step->failure ||
                            s->unbounded_rate >= step->offered);
            assert_true(s->unbounded_rate >= s->rate && (s->rate > 0 || !c->ratio));
        }
    }
}

static void a_step_without_room_leaves_the_rate_that_held(void **state)
{
    struct search_order o;
    begin(0, 1, (struct model){.limit = 1e5, .throughput = 1}, (struct model){0});
    search_init(&t.search, &t.rules, &t.result);
    while (search_next(&t.search, t.now, &o)) {
        if (o.phase != CAPACITY_WARM && o.rate > 75000)
            assert_true(search_refuse(&t.search, CAPACITY_DISK));
        else
            search_add(&t.search, t.now, run(&o));
    }
    within(t.result.sides[0].rate, 70000, 0.05);
    assert_int_equal(t.result.sides[0].limit, CAPACITY_DISK);
}

static void the_rate_without_a_bound_is_the_best_after_the_first_step(void **state)
{
    static const double CARRIED[] = {900, 500, 1000, 300, 600};
    struct search_order o;
    begin(0, 1, (struct model){0}, (struct model){0});
    for (size_t best = 0; best < 2; best++) {
        t.rules.warm_least = t.rules.warm_most = best ? 5 : 2;
        t.result.sides[0] = (struct capacity_side){0};
        search_init(&t.search, &t.rules, &t.result);
        for (const double *c = CARRIED; search_next(&t.search, 0, &o) && o.phase == CAPACITY_WARM; c++)
            search_add(
                &t.search, 0,
                (struct capacity_step){.achieved = *c, .consumed = *c, .failure = CAPACITY_UNACKNOWLEDGED});
        within(t.result.sides[0].unbounded_rate, best ? 1000 : 500, 0);
    }
}

static void a_saved_rate_shortens_the_search(void **state)
{
    struct model m = {.limit = 123456, .throughput = 3};
    begin(0, 1, m, m);
    double rate = search()->sides[0].rate;
    uint32_t steps = t.steps;
    begin(0, 1, m, m);
    t.rules.first = rate;
    assert_true(search()->sides[0].rate == rate && t.steps < steps);
    assert_true(t.result.sides[0].steps[3].offered == rate);
}

static void a_replay_searches_scales(void **state)
{
    struct plan *p = plan_new();
    p->recorded = true;
    for (int i = 0; i < 100; i++) {
        double limit = 0.11 * pow(1.07, i);
        begin(0, 1, (struct model){.limit = limit, .throughput = 1}, (struct model){0});
        t.rules = defaults_rules(p, 0, &t.result);
        t.rules.room[0] = INFINITY;
        const struct capacity_side *s = search()->sides;
        assert_true(s->rate <= limit && s->rate > limit / 1.16 && s->steps[0].offered == 1);
        assert_true(s->unbounded_rate == s->rate && s->unbounded_at_least);
    }
    plan_free(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(known_limits_are_found_from_any_start),
        cmocka_unit_test(one_stall_anywhere_changes_nothing),
        cmocka_unit_test(twins_have_no_winner),
        cmocka_unit_test(noise_neither_hides_a_difference_nor_moves_a_limit),
        cmocka_unit_test(a_noisy_machine_still_gives_a_result),
        cmocka_unit_test(a_cold_side_is_warmed),
        cmocka_unit_test(a_first_step_without_throughput_does_not_starve_the_warm_up),
        cmocka_unit_test(a_failed_confirmation_lowers_by_a_tenth),
        cmocka_unit_test(other_limits_give_lower_bounds),
        cmocka_unit_test(without_a_sustained_rate_there_is_no_ratio),
        cmocka_unit_test(it_ends_in_time_whatever_the_clusters_do),
        cmocka_unit_test(a_step_without_room_leaves_the_rate_that_held),
        cmocka_unit_test(the_rate_without_a_bound_is_the_best_after_the_first_step),
        cmocka_unit_test(a_saved_rate_shortens_the_search),
        cmocka_unit_test(a_replay_searches_scales),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
