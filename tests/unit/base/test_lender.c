// lender.h, and pools that borrow from a lender.
#include "engine/base/lender.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "engine/base/pool.h"
#include "engine/base/rand.h"

#define SLAB BUF_POOL_SLAB

static struct buf_pool *pool_of(struct lender *l, void (*on_surplus)(void *ctx))
{
    return buf_pool_create(&(struct buf_pool_config){.limit = SLAB,
                                                     .most = 64 * SLAB,
                                                     .max_large = 8 * SLAB,
                                                     .keep_free = 4 * SLAB,
                                                     .lender = l,
                                                     .on_surplus = on_surplus});
}

static void ignore_surplus(void *ctx) {}

static void a_reserve_is_never_lent(void **state)
{
    struct lender l = {.limit = 3 * SLAB};
    struct buf_pool *a = pool_of(&l, ignore_surplus), *b = pool_of(&l, NULL);
    void *of_a[4];
    for (int i = 0; i < 4; i++)
        assert_non_null(of_a[i] = buf_pool_alloc(a, SLAB));
    assert_null(buf_pool_alloc(a, 1));
    void *of_b = buf_pool_alloc(b, SLAB);
    assert_non_null(of_b);
    assert_null(buf_pool_alloc(b, 1));
    for (int i = 0; i < 4; i++)
        buf_pool_free(a, of_a[i], SLAB);
    assert_true(buf_pool_decay(a));
    assert_false(buf_pool_decay(a));
    assert_int_equal(lender_left(&l), l.limit);
    buf_pool_free(b, of_b, SLAB);
    buf_pool_destroy(a);
    buf_pool_destroy(b);
}

static void loans_add_up(void **state)
{
    enum { POOLS = 3, BUFFERS = 30 };
    struct lender l = {.limit = 6 * SLAB};
    struct buf_pool *pools[POOLS] = {pool_of(&l, NULL), pool_of(&l, NULL), pool_of(&l, ignore_surplus)};
    void *out[BUFFERS] = {0};
    size_t sizes[BUFFERS];
    struct sl_rand r;
    sl_rand_seed(&r, 1);
    for (int step = 0; step < 3000; step++) {
        uint64_t i = sl_rand_below(&r, BUFFERS), beyond = 0;
        if (out[i])
            buf_pool_free(pools[i % POOLS], out[i], sizes[i]);
        sizes[i] = 1 + sl_rand_below(&r, 2 * SLAB);
        out[i] = out[i] ? NULL : buf_pool_alloc(pools[i % POOLS], sizes[i]);
        if (step == 2000)
            assert_true(buf_pool_allow(pools[0], 3 * SLAB));
        for (int k = 0; k < POOLS; k++) {
            struct buf_pool_stats st;
            buf_pool_get_stats(pools[k], &st);
            beyond += st.reserved - SL_MIN(st.reserved, st.limit);
        }
        assert_int_equal(l.lent, beyond);
        assert_true(beyond <= l.limit);
    }
    for (int i = 0; i < BUFFERS; i++)
        if (out[i])
            buf_pool_free(pools[i % POOLS], out[i], sizes[i]);
    for (int k = 0; k < POOLS; k++)
        buf_pool_destroy(pools[k]);
    assert_int_equal(l.lent, 0);
}

static void shares_apply_while_one_is_refused(void **state)
{
    struct lender l = {.limit = 100};
    struct lender_claim busy = {0}, idle = {0}, late = {0};
    lender_set_need(&l, &busy, LENDER_ACTIVE);
    assert_int_equal(lender_allowance(&l, &idle), 100);
    lender_set_need(&l, &late, LENDER_REFUSED);
    assert_int_equal(lender_allowance(&l, &busy), 50);
    assert_int_equal(lender_allowance(&l, &idle), 0);
    lender_set_need(&l, &late, LENDER_ACTIVE);
    assert_int_equal(lender_allowance(&l, &busy), 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_reserve_is_never_lent),
        cmocka_unit_test(loans_add_up),
        cmocka_unit_test(shares_apply_while_one_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
