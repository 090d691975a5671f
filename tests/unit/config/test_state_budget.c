// Floods in drawn orders, under the plans of drawn machines: each kind reaches its default alone, and all stay within the budget.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "engine/base/limit_gauges.h"
#include "engine/base/machine.h"
#include "engine/base/rand.h"
#include "engine/base/state_budget.h"
#include "engine/config/memory_plan.h"

enum { SEEDS = 300, LOWERED_KINDS = STATE_SEGMENTS };

static struct config *draw_config(struct sl_rand *r)
{
    char err[512];
    struct config *c = config_new();
    assert_int_equal(config_finish(c, err, sizeof(err)), 0);
    uint64_t memory = (UINT64_C(64) << 20) + sl_rand_below(r, UINT64_C(1) << (20 + sl_rand_below(r, 21)));
    struct memory_plan p =
        memory_plan_make(&(struct machine){.memory = memory}, c, 1 + (uint32_t)sl_rand_below(r, 64));
    memory_plan_adopt(c, &p);
    return c;
}

static uint64_t limit_of(const struct state_budget *b, enum state_kind kind)
{
    return state_budget_limit(b, kind, b->defaults[kind], 1);
}

static void each_kind_reaches_its_default_alone(void **state)
{
    struct sl_rand r;
    sl_rand_seed(&r, 1);
    for (int i = 0; i < SEEDS; i++) {
        struct config *c = draw_config(&r);
        const struct state_budget *b = memory_plan_state(c);
        for (int kind = 0; kind < LOWERED_KINDS; kind++)
            assert_int_equal(limit_of(b, kind), b->defaults[kind]);
        assert_int_equal(limit_gauge_of_state(b).level, LIMIT_FAR);
        config_free(c);
    }
}

static void floods_together_stay_within_the_budget(void **state)
{
    struct sl_rand r;
    int lowered = 0;
    sl_rand_seed(&r, 2);
    for (int i = 0; i < SEEDS; i++) {
        struct config *c = draw_config(&r);
        struct state_budget *b = memory_plan_state(c);
        uint64_t held[LOWERED_KINDS] = {0}, sum = 0;
        for (int step = 0; step < 200; step++) {
            enum state_kind kind = sl_rand_below(&r, LOWERED_KINDS);
            uint64_t was = held[kind], limit = limit_of(b, kind);
            assert_in_range(limit, b->defaults[kind] / 8, b->defaults[kind]);
            held[kind] = sl_rand_below(&r, 8) ? SL_MAX(was, limit) : sl_rand_below(&r, was + 1);
            state_budget_set(b, kind, held[kind]);
            sum += held[kind] - was;
            assert_true(sum <= state_budget_used(b) && state_budget_used(b) <= b->max);
            if (held[kind] >= limit && limit < b->defaults[kind]) { // a refusal that only the budget explains
                assert_true(limit_gauge_of_state(b).level >= LIMIT_NEAR);
                lowered++;
            }
        }
        for (int kind = 0; kind < LOWERED_KINDS; kind++)
            state_budget_set(b, kind, 0);
        assert_int_equal(limit_of(b, STATE_METADATA), b->defaults[STATE_METADATA]);
        config_free(c);
    }
    assert_true(lowered > SEEDS);
}

static enum state_kind draw_borrower(struct sl_rand *r)
{
    return STATE_GROUPS + sl_rand_below(r, STATE_SHARE_PARTITIONS - STATE_GROUPS + 1);
}

static uint64_t charge_of(const struct state_budget *b, const uint64_t *held)
{
    uint64_t sum = 0;
    for (int kind = 0; kind < LOWERED_KINDS; kind++) {
        uint64_t own = SL_MIN(held[kind], b->defaults[kind]);
        sum += own + (held[kind] - own) * b->prices[kind] / 100;
    }
    return sum;
}

// Groups keep up to an eighth of their limit for those that exist.
static void borrowers_are_refused_between_half_and_all_of_the_budget(void **state)
{
    struct sl_rand r;
    sl_rand_seed(&r, 3);
    for (int i = 0; i < SEEDS; i++) {
        struct config *c = draw_config(&r);
        struct state_budget *b = memory_plan_state(c);
        uint64_t held[LOWERED_KINDS] = {0};
        for (int kind = STATE_GROUPS; kind <= STATE_SHARE_PARTITIONS; kind++)
            state_budget_lend(b, kind, STATE_AT_COST + (uint32_t)sl_rand_below(&r, 201));
        for (int step = 0; step < 100; step++) {
            enum state_kind kind = draw_borrower(&r);
            uint64_t limit = limit_of(b, kind);
            assert_true(limit <= state_budget_ceiling(b, kind, b->defaults[kind], 1, b->prices[kind]));
            held[kind] = limit - limit / 8;
            assert_true(charge_of(b, held) > b->max / 2);
            held[kind] = sl_rand_below(&r, 2) ? limit : sl_rand_below(&r, limit);
            state_budget_set(b, kind, held[kind]);
            assert_in_range(state_budget_used(b), charge_of(b, held), b->max);
        }
        config_free(c);
    }
}

static void assert_about(uint64_t got, uint64_t expected)
{
    assert_in_range(got, expected - expected / 1000, expected + expected / 1000);
}

// Each partition has as many groups. The broker leads its share of them, and then any number up to all of which it has a replica.
static void inherited_groups_change_no_other_limit(void **state)
{
    struct sl_rand r;
    sl_rand_seed(&r, 4);
    for (int i = 0; i < SEEDS; i++) {
        struct config *c = draw_config(&r);
        struct state_budget *b = memory_plan_state(c);
        uint32_t factor = (uint32_t)sl_rand_range(&r, 1, 5), share = (uint32_t)sl_rand_range(&r, 1, 50),
                 part = 0;
        state_budget_lend(b, STATE_GROUPS, factor * STATE_AT_COST);
        state_budget_lend(b, STATE_PRODUCERS, STATE_AT_COST);
        state_budget_set_replicas(b, STATE_GROUPS, share * factor);
        state_budget_set_led(b, STATE_GROUPS, &part, share);
        state_budget_set(b, STATE_PRODUCERS, sl_rand_below(&r, limit_of(b, STATE_PRODUCERS)));
        uint64_t most = limit_of(b, STATE_GROUPS), each = sl_rand_below(&r, most / share);
        state_budget_set(b, STATE_GROUPS, each * share);
        uint64_t producers = limit_of(b, STATE_PRODUCERS), metadata = limit_of(b, STATE_METADATA);
        for (uint32_t led = share * factor; led >= share; led--) {
            state_budget_set_led(b, STATE_GROUPS, &part, led);
            state_budget_set(b, STATE_GROUPS, each * led);
            assert_about(limit_of(b, STATE_PRODUCERS), producers);
            assert_about(limit_of(b, STATE_METADATA), metadata);
            assert_about(limit_of(b, STATE_GROUPS), most * led / share);
        }
        state_budget_set_led(b, STATE_GROUPS, &part, share * factor);
        state_budget_lend(b, STATE_GROUPS, 0); // as when its key is set
        assert_true(limit_of(b, STATE_GROUPS) <= b->defaults[STATE_GROUPS]);
        config_free(c);
    }
}

static const uint64_t DEFAULTS[STATE_KINDS] = {
    [STATE_METADATA] = 8000, [STATE_GROUPS] = 8000, [STATE_CONNECTIONS] = 8000};

static void a_kind_above_its_default_leaves_room(void **state)
{
    struct state_budget b;
    char text[LIMIT_TEXT_MAX];
    state_budget_init(&b, 10400, DEFAULTS);
    state_budget_set(&b, STATE_METADATA, 50000);
    assert_int_equal(limit_of(&b, STATE_GROUPS), 2100);
    assert_int_equal(state_budget_limit(&b, STATE_GROUPS, 80, 100), 21);
    assert_int_equal(state_budget_limit(NULL, STATE_GROUPS, 80, 100), 80);
    struct limit_gauge g = limit_gauge_of_state(&b);
    limit_gauge_print(&g, text);
    assert_true(strstr(text, "mostly for metadata_bytes") && strstr(text, "raise the node's memory limit"));
    state_budget_set(&b, STATE_CONNECTIONS, 8000);
    assert_int_equal(limit_of(&b, STATE_GROUPS), 1000);
}

static void the_parts_of_threads_add_up(void **state)
{
    struct state_budget b;
    uint64_t parts[2] = {0};
    state_budget_init(&b, 10400, DEFAULTS);
    state_budget_set_part(&b, STATE_GROUPS, &parts[0], 3000);
    state_budget_set_part(&b, STATE_GROUPS, &parts[1], 4000);
    state_budget_set_part(&b, STATE_GROUPS, &parts[0], 2000);
    assert_int_equal(b.counted[STATE_GROUPS], 6000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_reaches_its_default_alone),
        cmocka_unit_test(floods_together_stay_within_the_budget),
        cmocka_unit_test(borrowers_are_refused_between_half_and_all_of_the_budget),
        cmocka_unit_test(inherited_groups_change_no_other_limit),
        cmocka_unit_test(a_kind_above_its_default_leaves_room),
        cmocka_unit_test(the_parts_of_threads_add_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
