// The spare memory of a pool (pool.h), within the budget for caches.
#include "engine/base/pool.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "engine/base/cache_budget.h"

#define SLAB BUF_POOL_SLAB

static void ignore(void *ctx) {}

static struct buf_pool *pool_of(struct prefault *f, struct cache_budget *budget)
{
    return buf_pool_create(&(struct buf_pool_config){.limit = 16 * SLAB,
                                                     .keep_free = 2 * SLAB,
                                                     .prefault = f,
                                                     .ahead = 1,
                                                     .budget = budget,
                                                     .floor = SLAB,
                                                     .on_surplus = ignore});
}

static void untouched_memory_is_not_spare(void **state)
{
    struct prefault *f = prefault_create();
    struct buf_pool *p = pool_of(f, NULL);
    void *b = buf_pool_alloc(p, SLAB);
    assert_false(buf_pool_has_spare(p, SLAB));
    prefault_step(f);
    assert_true(buf_pool_has_spare(p, SLAB));
    buf_pool_free(p, b, SLAB);
    buf_pool_destroy(p);
    prefault_destroy(f);
}

static void the_budget_limits_only_spare_memory(void **state)
{
    struct cache_budget budget = {0};
    struct buf_pool *p = pool_of(NULL, &budget);
    void *b[5];
    cache_budget_set(&budget, 0, 2 * SLAB);
    for (int i = 0; i < 5; i++) {
        assert_int_equal(buf_pool_has_spare(p, SLAB), i < 3);
        assert_non_null(b[i] = buf_pool_alloc(p, SLAB));
        assert_int_equal(budget.held, i * SLAB);
    }
    assert_int_equal(cache_budget_due(&budget, budget.held), 0);
    cache_budget_set(&budget, budget.held, -2 * (int64_t)SLAB);
    assert_int_equal(cache_budget_due(&budget, budget.held / 2), SLAB);
    for (int i = 0; i < 5; i++) {
        buf_pool_free(p, b[i], SLAB);
        assert_int_equal(buf_pool_shed(p), i >= 2);
    }
    assert_int_equal(cache_budget_due(&budget, budget.held), 0);
    buf_pool_destroy(p);
    assert_int_equal(budget.held, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(untouched_memory_is_not_spare),
        cmocka_unit_test(the_budget_limits_only_spare_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
