// Idle buffers of pool.h, whose memory the kernel may reclaim.
#include "engine/base/pool.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <sys/mman.h>

#include <cmocka.h>

#include "engine/base/page.h"
#include "engine/base/rand.h"

#define SLAB BUF_POOL_SLAB

static void ignore(void *ctx) {}

static struct buf_pool *pool_of(size_t slabs, struct prefault *f)
{
    return buf_pool_create(&(struct buf_pool_config){.limit = slabs * SLAB,
                                                     .keep_free = 2 * SLAB,
                                                     .prefault = f,
                                                     .ahead = 1,
                                                     .on_surplus = ignore,
                                                     .on_idle = ignore});
}

static struct buf_pool_stats after_offers(struct buf_pool *p)
{
    struct buf_pool_stats s;
    while (buf_pool_offer(p))
        continue;
    buf_pool_get_stats(p, &s);
    return s;
}

// Zeros are the hardest content: a reclaimed page looks the same.
static void any_lost_page_is_noticed(void **state)
{
    struct buf_pool *p = pool_of(1, NULL);
    const size_t pages[] = {0, SLAB / 2, SLAB - page_size()};
    for (size_t i = 0; i < SL_ARRAY_LEN(pages); i++) {
        uint8_t *b = memset(buf_pool_alloc(p, SLAB, NULL), 0, SLAB);
        assert_true(buf_pool_secure(p, b));
        assert_int_equal(after_offers(p).offered, 0);
        buf_pool_set_idle(p, b, true);
        assert_int_equal(after_offers(p).offered, SLAB);
        assert_int_equal(madvise(b + pages[i], page_size(), MADV_DONTNEED), 0);
        assert_false(buf_pool_secure(p, b));
        assert_int_equal(after_offers(p).offered, 0);
        assert_false(buf_pool_secure(p, b));
        buf_pool_free(p, b, SLAB);
        assert_int_equal(after_offers(p).reserved, 0);
    }
    buf_pool_destroy(p);
}

static void holes_in_offered_slabs_are_used_last(void **state)
{
    struct buf_pool *p = pool_of(2, NULL);
    void *b[4];
    for (int i = 0; i < 4; i++) {
        assert_non_null(b[i] = buf_pool_alloc(p, SLAB / 2, NULL));
        buf_pool_set_idle(p, b[0], true);
        assert_int_equal(after_offers(p).offered, i < 3 ? SLAB : 0);
        assert_int_equal(buf_pool_has_spare(p, 1), i < 2);
    }
    for (int i = 0; i < 4; i++)
        buf_pool_free(p, b[i], SLAB / 2);
    assert_true(buf_pool_has_spare(p, 2 * SLAB));
    buf_pool_destroy(p);
}

// As after a topic is deleted: buf_pool_decay takes minutes to return gigabytes.
static void a_surplus_is_offered(void **state)
{
    struct buf_pool *p = pool_of(4, NULL);
    void *b[4];
    for (int i = 0; i < 4; i++)
        b[i] = buf_pool_alloc(p, SLAB, NULL);
    for (int i = 0; i < 4; i++)
        buf_pool_free(p, b[i], SLAB);
    assert_int_equal(after_offers(p).offered, 2 * SLAB);
    assert_int_equal(buf_pool_trim(p, 0), 4 * SLAB);
    assert_int_equal(after_offers(p).offered, 0);
    buf_pool_destroy(p);
}

static void untouched_memory_is_not_spare(void **state)
{
    struct prefault *f = prefault_create();
    struct buf_pool *p = pool_of(16, f);
    void *b = buf_pool_alloc(p, SLAB, NULL);
    assert_false(buf_pool_has_spare(p, SLAB));
    prefault_step(f);
    assert_true(buf_pool_has_spare(p, SLAB));
    buf_pool_free(p, b, SLAB);
    buf_pool_destroy(p);
    prefault_destroy(f);
}

// MADV_PAGEOUT has the kernel reclaim what it would under pressure.
static void content_is_intact_or_reported_lost(void **state)
{
    struct {
        uint8_t *mem, byte;
        size_t n;
        bool idle;
    } all[40] = {0}, *b;
    struct buf_pool *p = pool_of(4, NULL);
    struct sl_rand r;
    sl_rand_seed(&r, 1);
    for (int i = 0; i < 1500; i++) {
        b = &all[sl_rand_below(&r, SL_ARRAY_LEN(all))];
        if (!b->mem) {
            b->n = BUF_POOL_MIN << sl_rand_below(&r, 9);
            if (!(b->mem = buf_pool_alloc(p, b->n, NULL)))
                continue;
            memset(b->mem, b->byte = (uint8_t)i, b->n);
            b->idle = false;
        }
        if (sl_rand_chance(&r, 1, 20))
            (void)madvise(b->mem - (uintptr_t)b->mem % SLAB, SLAB, MADV_PAGEOUT);
        bool intact = !b->idle || buf_pool_secure(p, b->mem);
        for (size_t at = 0; intact && at < b->n; at += BUF_POOL_MIN / 2)
            assert_int_equal(b->mem[at], b->byte);
        if (intact && sl_rand_chance(&r, 3, 4)) {
            buf_pool_set_idle(p, b->mem, b->idle = sl_rand_chance(&r, 19, 20));
        } else {
            buf_pool_free(p, b->mem, b->n);
            b->mem = NULL;
        }
        (void)buf_pool_offer(p);
    }
    for (b = all; b < all + SL_ARRAY_LEN(all); b++)
        if (b->mem)
            buf_pool_free(p, b->mem, b->n);
    assert_true(buf_pool_has_spare(p, 4 * SLAB) && !buf_pool_has_spare(p, 4 * SLAB + 1));
    buf_pool_destroy(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_lost_page_is_noticed),
        cmocka_unit_test(holes_in_offered_slabs_are_used_last),
        cmocka_unit_test(a_surplus_is_offered),
        cmocka_unit_test(untouched_memory_is_not_spare),
        cmocka_unit_test(content_is_intact_or_reported_lost),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
