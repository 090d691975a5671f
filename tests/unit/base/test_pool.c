/* pool.h: limits, alignment, merging, giving memory back, registration callbacks, misuse, random work against
 * a model. */
#include "death.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "engine/base/asan.h"
#include "engine/base/page.h"
#include "engine/base/pool.h"
#include "engine/base/rand.h"

#define MIB ((size_t)1 << 20)

/* ---- objects ---- */

static void check_objects(size_t size, size_t limit)
{
    struct obj_pool p;
    uint8_t **objs = calloc(limit, sizeof(*objs));
    obj_pool_init(&p, size, limit);
    assert_int_equal(p.made, 0);
    for (int round = 0; round < 3; round++) {
        for (size_t i = 0; i < limit; i++) {
            objs[i] = i % 2 ? obj_pool_alloc(&p) : obj_pool_zalloc(&p);
            assert_non_null(objs[i]);
            assert_int_equal((uintptr_t)objs[i] % (size >= 64 ? 64 : 16), 0);
            for (size_t k = 0; i % 2 == 0 && k < size; k++)
                assert_int_equal(objs[i][k], 0);
            memset(objs[i], (int)(i & 0xff), size);
        }
        assert_null(obj_pool_alloc(&p));
        assert_null(obj_pool_zalloc(&p));
        assert_int_equal(p.in_use, limit);
        for (size_t i = 0; i < limit; i++) {
            for (size_t k = 0; k < size; k++)
                assert_int_equal(objs[i][k], i & 0xff);
            obj_pool_free(&p, objs[i]);
        }
        assert_int_equal(p.in_use, 0);
    }
    assert_int_equal(p.peak, limit);
    assert_int_equal(p.made, limit);
    obj_pool_destroy(&p);
    free(objs);
}

static void test_objects(void **state)
{
    check_objects(1, 10);
    check_objects(24, 3000);
    check_objects(64, 1);
    check_objects(100, 500);
    check_objects(40000, 7);
}

static void destroy_with_object_out(void *arg)
{
    struct obj_pool p;
    obj_pool_init(&p, 8, 8);
    (void)obj_pool_alloc(&p);
    obj_pool_destroy(&p);
}

static void test_object_leak(void **state)
{
    death_expect(destroy_with_object_out, NULL, "in_use == 0");
}

/* ---- buffers ---- */

static struct buf_pool *make(size_t limit, size_t max_large, size_t keep)
{
    struct buf_pool_config cfg = {.limit = limit, .max_large = max_large, .keep_free = keep};
    struct buf_pool *p = buf_pool_create(&cfg);
    assert_non_null(p);
    return p;
}

static struct buf_pool_stats stats(const struct buf_pool *p)
{
    struct buf_pool_stats s;
    buf_pool_get_stats(p, &s);
    return s;
}

static void test_classes(void **state)
{
    assert_int_equal(buf_pool_size(1), 4096);
    assert_int_equal(buf_pool_size(4096), 4096);
    assert_int_equal(buf_pool_size(4097), 8192);
    assert_int_equal(buf_pool_size(MIB + 1), 2 * MIB);
    assert_int_equal(buf_pool_size(2 * MIB), 2 * MIB);
    assert_int_equal(buf_pool_size(2 * MIB + 1), 2 * MIB + 4096);
    struct buf_pool *p = make(8 * MIB, 0, 8 * MIB);
    assert_int_equal(stats(p).reserved, 0);
    for (size_t n = 1; n <= 2 * MIB; n = n * 2 + 1) {
        uint8_t *b = buf_pool_alloc(p, n);
        assert_non_null(b);
        assert_int_equal((uintptr_t)b % buf_pool_size(n), 0);
        assert_int_equal(stats(p).in_use, buf_pool_size(n));
        b[0] = b[buf_pool_size(n) - 1] = 1;
        buf_pool_free(p, b, n);
        assert_int_equal(stats(p).in_use, 0);
    }
    assert_int_equal(stats(p).slabs, 1);
    assert_int_equal(stats(p).slabs_free, 1);
    assert_int_equal(stats(p).peak, 2 * MIB);
    buf_pool_destroy(p);
}

static void test_limit(void **state)
{
    enum { N = 4 * 512 };
    static void *bufs[N];
    struct buf_pool *p = make(8 * MIB + 5000, 0, 0);
    assert_int_equal(stats(p).limit, 8 * MIB);
    for (int i = 0; i < N; i++) {
        bufs[i] = buf_pool_alloc(p, 4096);
        assert_non_null(bufs[i]);
    }
    assert_null(buf_pool_alloc(p, 1));
    assert_null(buf_pool_alloc(p, 2 * MIB));
    assert_int_equal(stats(p).refused, 2);
    assert_int_equal(stats(p).reserved, 8 * MIB);
    /* Every second one back: half is free, but no 8 KiB in one piece. */
    for (int i = 0; i < N; i += 2)
        buf_pool_free(p, bufs[i], 4096);
    assert_null(buf_pool_alloc(p, 8192));
    assert_int_equal(stats(p).in_use, 4 * MIB);
    for (int i = 1; i < N; i += 2)
        buf_pool_free(p, bufs[i], 4096);
    /* All merged, and, as nothing is to be kept, all given back. */
    assert_int_equal(stats(p).reserved, 0);
    for (int i = 0; i < 4; i++) {
        bufs[i] = buf_pool_alloc(p, 2 * MIB);
        assert_non_null(bufs[i]);
    }
    assert_null(buf_pool_alloc(p, 1));
    for (int i = 0; i < 4; i++)
        buf_pool_free(p, bufs[i], 2 * MIB);
    buf_pool_destroy(p);
}

static void test_large(void **state)
{
    struct buf_pool *p = make(16 * MIB, 10 * MIB, 16 * MIB);
    assert_null(buf_pool_alloc(p, 10 * MIB + 1));
    uint8_t *a = buf_pool_alloc(p, 9 * MIB + 1);
    assert_non_null(a);
    assert_int_equal((uintptr_t)a % 4096, 0);
    a[9 * MIB] = 1;
    assert_int_equal(stats(p).reserved, 9 * MIB + 4096);
    /* The same limit: 6 MiB and a bit are left, so 3 slabs fit and no fourth. */
    void *s[3];
    for (int i = 0; i < 3; i++) {
        s[i] = buf_pool_alloc(p, 2 * MIB);
        assert_non_null(s[i]);
    }
    assert_null(buf_pool_alloc(p, 4096));
    assert_null(buf_pool_alloc(p, 3 * MIB));
    buf_pool_free(p, a, 9 * MIB + 1);
    /* Free slabs make way for a large buffer, used ones do not. */
    buf_pool_free(p, s[0], 2 * MIB);
    buf_pool_free(p, s[1], 2 * MIB);
    assert_int_equal(stats(p).reserved, 6 * MIB);
    a = buf_pool_alloc(p, 10 * MIB);
    assert_non_null(a);
    assert_int_equal(stats(p).slabs, 3);
    void *b = buf_pool_alloc(p, 3 * MIB);
    assert_non_null(b);
    assert_int_equal(stats(p).slabs, 1);
    assert_int_equal(stats(p).reserved, 15 * MIB);
    assert_null(buf_pool_alloc(p, 2 * MIB + 1));
    buf_pool_free(p, a, 10 * MIB);
    buf_pool_free(p, b, 3 * MIB);
    buf_pool_free(p, s[2], 2 * MIB);
    assert_int_equal(stats(p).in_use, 0);
    buf_pool_destroy(p);
    p = make(4 * MIB, 0, 0);
    assert_null(buf_pool_alloc(p, 2 * MIB + 1));
    buf_pool_destroy(p);
}

/* Resident pages of [base, base + len). */
static size_t resident(void *base, size_t len)
{
    static unsigned char vec[4096];
    size_t n = 0;
    assert_true(len / page_size() <= sizeof(vec));
    assert_int_equal(mincore(base, len, vec), 0);
    for (size_t i = 0; i < len / page_size(); i++)
        n += vec[i] & 1;
    return n;
}

static void test_free_slabs_lose_their_pages(void **state)
{
    struct buf_pool *p = make(16 * MIB, 0, 2 * MIB);
    void *b[8];
    for (int i = 0; i < 8; i++) {
        b[i] = buf_pool_alloc(p, 2 * MIB);
        memset(b[i], 1, 2 * MIB);
    }
    /* One free slab is kept. */
    for (int i = 0; i < 8; i++)
        buf_pool_free(p, b[i], 2 * MIB);
    assert_int_equal(stats(p).slabs, 1);
    assert_int_equal(stats(p).reserved, 2 * MIB);
    size_t pages = 0;
    for (int i = 0; i < 8; i++)
        pages += resident(b[i], 2 * MIB);
    assert_int_equal(pages, 2 * MIB / page_size());
    assert_int_equal(buf_pool_trim(p, 0), 2 * MIB);
    assert_int_equal(stats(p).slabs, 0);
    /* They come back empty. */
    for (int i = 0; i < 8; i++) {
        b[i] = buf_pool_alloc(p, 2 * MIB);
        assert_int_equal(*(char *)b[i], 0);
    }
    for (int i = 0; i < 8; i++)
        buf_pool_free(p, b[i], 2 * MIB);
    buf_pool_destroy(p);
}

struct live {
    uint8_t *p;
    size_t n;
    uint8_t mark;
};

/* Marks both ends and the middle, so that overlapping buffers show. */
static void mark(struct live *l, uint8_t v)
{
    l->mark = v;
    l->p[0] = l->p[l->n / 2] = l->p[l->n - 1] = v;
}

static bool marked(const struct live *l)
{
    return l->p[0] == l->mark && l->p[l->n / 2] == l->mark && l->p[l->n - 1] == l->mark;
}

static void test_random(void **state)
{
    enum { N = 400 };
    static struct live live[N];
    struct buf_pool_config cfg = {.limit = 24 * MIB, .max_large = 5 * MIB, .keep_free = 4 * MIB};
    struct buf_pool *p = buf_pool_create(&cfg);
    struct sl_rand rnd;
    size_t out = 0, refused = 0;
    sl_rand_seed(&rnd, 77);
    for (int step = 0; step < 60000; step++) {
        struct live *l = &live[sl_rand_below(&rnd, N)];
        if (l->p) {
            assert_true(marked(l));
            buf_pool_free(p, l->p, l->n);
            out -= buf_pool_size(l->n);
            l->p = NULL;
        } else {
            l->n = 1 + sl_rand_below(&rnd, 5 * MIB) / (1u << sl_rand_below(&rnd, 13));
            l->p = buf_pool_alloc(p, l->n);
            if (l->p) {
                mark(l, (uint8_t)step);
                out += buf_pool_size(l->n);
            }
            refused += l->p == NULL;
        }
        struct buf_pool_stats s = stats(p);
        assert_int_equal(s.in_use, out);
        assert_true(s.reserved <= s.limit && s.reserved >= s.in_use);
        assert_true((size_t)s.slabs_free * 2 * MIB <= cfg.keep_free);
    }
    assert_int_equal(stats(p).refused, refused);
    assert_true(refused > 100);
    for (int i = 0; i < N; i++) {
        if (live[i].p)
            buf_pool_free(p, live[i].p, live[i].n);
    }
    /* Back at the baseline: everything merged, only the kept slabs are held. */
    assert_int_equal(stats(p).in_use, 0);
    assert_true(stats(p).reserved <= cfg.keep_free && stats(p).slabs == stats(p).slabs_free);
    buf_pool_destroy(p);
}

static void free_twice(void *arg)
{
    struct buf_pool *p = make(4 * MIB, 0, 4 * MIB);
    void *a = buf_pool_alloc(p, 4096), *b = buf_pool_alloc(p, 4096);
    buf_pool_free(p, a, 4096);
    (void)b;
    buf_pool_free(p, a, 4096);
}

static void free_wrong_size(void *arg)
{
    struct buf_pool *p = make(4 * MIB, 0, 4 * MIB);
    (void)buf_pool_alloc(p, 65536);
    buf_pool_free(p, buf_pool_alloc(p, 8192), 4096);
}

static void free_inside(void *arg)
{
    struct buf_pool *p = make(4 * MIB, 0, 4 * MIB);
    char *a = buf_pool_alloc(p, 8192);
    buf_pool_free(p, a + 4096, 4096);
}

static void free_foreign(void *arg)
{
    struct buf_pool *p = make(4 * MIB, 0, 4 * MIB);
    (void)buf_pool_alloc(p, 8192);
    buf_pool_free(p, malloc(4096), 4096);
}

static void destroy_with_buffer_out(void *arg)
{
    struct buf_pool *p = make(4 * MIB, 0, 4 * MIB);
    (void)buf_pool_alloc(p, 8192);
    buf_pool_destroy(p);
}

static void test_misuse(void **state)
{
    death_expect(free_twice, NULL, "BUF_USED");
    death_expect(free_wrong_size, NULL, "order == order");
    death_expect(free_inside, NULL, "BUF_USED");
    death_expect(free_foreign, NULL, "buf_in_slabs");
    death_expect(destroy_with_buffer_out, NULL, "in_use == 0");
}

#ifdef SL_ASAN
static void touch_freed_buffer(void *arg)
{
    struct buf_pool *p = make(4 * MIB, 0, 4 * MIB);
    volatile char *a = buf_pool_alloc(p, 4096);
    buf_pool_free(p, (void *)a, 4096);
    a[100] = 1;
}

static void overrun_buffer(void *arg)
{
    struct buf_pool *p = make(4 * MIB, 0, 4 * MIB);
    volatile char *a = buf_pool_alloc(p, 4096);
    a[4096] = 1;
}

static void touch_freed_object(void *arg)
{
    struct obj_pool p;
    obj_pool_init(&p, 100, 10);
    volatile char *a = obj_pool_alloc(&p);
    obj_pool_free(&p, (void *)a);
    a[50] = 1;
}

static void test_poison(void **state)
{
    void (*cases[])(void *) = {touch_freed_buffer, overrun_buffer, touch_freed_object};
    static char text[16384];
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        assert_int_not_equal(death_run(cases[i], NULL, text, sizeof(text)), 0);
        assert_non_null(strstr(text, "use-after-poison"));
    }
}
#endif

/* The limit can be raised as far as there are addresses, and what was handed out stays where it is. */
static void test_allow(void **state)
{
    struct buf_pool_config cfg = {.limit = BUF_POOL_SLAB, .most = 4 * BUF_POOL_SLAB};
    struct buf_pool *p = buf_pool_create(&cfg);
    void *b[4] = {buf_pool_alloc(p, BUF_POOL_SLAB)};
    assert_non_null(b[0]);
    memset(b[0], 1, BUF_POOL_SLAB);
    assert_null(buf_pool_alloc(p, BUF_POOL_MIN));
    assert_true(buf_pool_allow(p, 3 * BUF_POOL_SLAB - 1));
    assert_true(buf_pool_allow(p, 1)); /* never lowered */
    assert_int_equal(stats(p).limit, 3 * BUF_POOL_SLAB);
    for (int i = 1; i < 3; i++) {
        assert_non_null(b[i] = buf_pool_alloc(p, BUF_POOL_SLAB));
        memset(b[i], 1, BUF_POOL_SLAB);
    }
    assert_null(buf_pool_alloc(p, BUF_POOL_MIN));
    assert_false(buf_pool_allow(p, 5 * BUF_POOL_SLAB));
    assert_non_null(b[3] = buf_pool_alloc(p, BUF_POOL_SLAB));
    for (int i = 0; i < 4; i++)
        buf_pool_free(p, b[i], BUF_POOL_SLAB);
    buf_pool_destroy(p);
}

static void count_call(void *ctx)
{
    ++*(int *)ctx;
}

static uint32_t slabs_held(const struct buf_pool *p)
{
    struct buf_pool_stats stats;
    buf_pool_get_stats(p, &stats);
    return stats.slabs;
}

static void use_slabs(struct buf_pool *p, uint32_t n)
{
    void *b[64];
    for (uint32_t i = 0; i < n; i++)
        assert_non_null(b[i] = buf_pool_alloc(p, BUF_POOL_SLAB));
    for (uint32_t i = 0; i < n; i++)
        buf_pool_free(p, b[i], BUF_POOL_SLAB);
}

static void test_decay(void **state)
{
    int calls = 0;
    struct buf_pool *p = buf_pool_create(&(struct buf_pool_config){
        .limit = 128 * MIB, .keep_free = 4 * BUF_POOL_SLAB, .on_surplus = count_call, .ctx = &calls});
    use_slabs(p, 4);
    assert_int_equal(calls, 0);
    assert_false(buf_pool_decay(p));
    for (int i = 0; i < 3; i++) { /* a load that comes in waves keeps its memory */
        use_slabs(p, 40);
        assert_true(calls > 0 && buf_pool_decay(p));
        assert_int_equal(slabs_held(p), 40);
    }
    for (uint32_t want = 40; want > 14;) { /* a smaller one keeps what it uses, and keep_free */
        use_slabs(p, 10);
        assert_true(buf_pool_decay(p));
        want = SL_MAX(want - BUF_POOL_DECAY_SLABS, 14u);
        assert_int_equal(slabs_held(p), want);
    }
    assert_true(buf_pool_decay(p));
    assert_false(buf_pool_decay(p));
    assert_int_equal(slabs_held(p), 4);
    buf_pool_destroy(p);
}

static void test_decay_spares_what_growth_needs(void **state)
{
    enum { SLABS = 60, TAKEN = 20 };
    int calls = 0;
    void *taken[TAKEN];
    struct buf_pool *p = buf_pool_create(&(struct buf_pool_config){
        .limit = 128 * MIB, .keep_free = 4 * BUF_POOL_SLAB, .on_surplus = count_call, .ctx = &calls});
    use_slabs(p, SLABS);
    assert_true(buf_pool_decay(p));
    for (int i = 0; i < TAKEN; i++) {
        assert_non_null(taken[i] = buf_pool_alloc(p, BUF_POOL_SLAB));
        assert_true(buf_pool_decay(p));
        assert_int_equal(slabs_held(p), SLABS);
    }
    assert_true(buf_pool_decay(p)); /* the growth has ended */
    assert_int_equal(slabs_held(p), SLABS - BUF_POOL_DECAY_SLABS);
    for (int i = 0; i < TAKEN; i++)
        buf_pool_free(p, taken[i], BUF_POOL_SLAB);
    while (buf_pool_decay(p))
        ;
    assert_int_equal(slabs_held(p), 4);
    buf_pool_destroy(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_objects),
        cmocka_unit_test(test_object_leak),
        cmocka_unit_test(test_classes),
        cmocka_unit_test(test_limit),
        cmocka_unit_test(test_allow),
        cmocka_unit_test(test_large),
        cmocka_unit_test(test_free_slabs_lose_their_pages),
        cmocka_unit_test(test_random),
        cmocka_unit_test(test_misuse),
        cmocka_unit_test(test_decay),
        cmocka_unit_test(test_decay_spares_what_growth_needs),
#ifdef SL_ASAN
        cmocka_unit_test(test_poison),
#endif
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
