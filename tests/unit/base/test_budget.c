// Arenas on a shared budget: what is charged, what is abandoned, what overdraws.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/base/arena.h"
#include "engine/base/budget.h"
#include "engine/base/rand.h"

enum { LIMIT = 12 << 20, ARENAS = 8 };

struct job {
    struct arena *a;
    size_t bytes;
    bool commits, ended;
};

static void allocate(void *arg)
{
    struct job *j = arg;
    if (j->commits)
        arena_commit(j->a);
    assert_non_null(arena_alloc(j->a, j->bytes));
    j->ended = true;
}

static bool attempt(struct arena *a, size_t bytes, bool commits)
{
    struct job j = {.a = a, .bytes = bytes, .commits = commits};
    bool ended = arena_try(a, allocate, &j);
    assert_int_equal(ended, j.ended);
    assert_null(a->attempt);
    return ended;
}

static struct arena arena_on(struct budget *b)
{
    struct arena a;
    arena_init(&a, 0);
    a.budget = b;
    return a;
}

static void large_holders_leave_room_for_small_ones(void **state)
{
    struct budget b = {.limit = LIMIT};
    struct arena first = arena_on(&b), second = arena_on(&b);
    assert_false(attempt(&first, 9 << 20, false));
    assert_true(first.refused > budget_holder_max(&b));
    assert_int_equal(b.used, 0);
    assert_true(attempt(&first, 7 << 20, false));
    assert_false(attempt(&second, 3 << 20, false));
    assert_true(attempt(&second, 1 << 20, false));
    assert_int_equal(b.holders, 2);
    arena_free(&first);
    arena_free(&second);
    assert_int_equal(b.used + b.holders, 0);
}

static void committed_work_overdraws(void **state)
{
    struct budget b = {.limit = LIMIT};
    struct arena large = arena_on(&b), small = arena_on(&b);
    assert_true(attempt(&large, 2 * (size_t)LIMIT, true));
    assert_true(large.refused && b.used > LIMIT);
    assert_true(attempt(&small, ARENA_UNCOUNTED / 2, false));
    assert_false(attempt(&small, ARENA_UNCOUNTED, false));
    arena_free(&large);
    arena_free(&small);
    assert_int_equal(b.used + b.holders, 0);
}

static void attempts_never_pass_the_limit(void **state)
{
    struct budget b = {.limit = LIMIT};
    struct arena arenas[ARENAS];
    struct sl_rand rand;
    uint32_t refused = 0;
    sl_rand_seed(&rand, 1);
    for (int i = 0; i < ARENAS; i++)
        arenas[i] = arena_on(&b);
    for (int step = 0; step < 5000; step++) {
        struct arena *a = &arenas[sl_rand_below(&rand, ARENAS)];
        if (sl_rand_below(&rand, 30) == 0)
            arena_free(a);
        else
            refused += !attempt(a, sl_rand_below(&rand, 1u << sl_rand_below(&rand, 23)), false);
        uint64_t held = 0, holders = 0;
        for (int i = 0; i < ARENAS; i++) {
            held += arenas[i].reserved > ARENA_UNCOUNTED ? arenas[i].reserved - ARENA_UNCOUNTED : 0;
            holders += arenas[i].reserved > ARENA_UNCOUNTED;
        }
        assert_int_equal(b.used, held);
        assert_int_equal(b.holders, holders);
        assert_true(held <= LIMIT);
    }
    assert_in_range(refused, 50, 2500);
    for (int i = 0; i < ARENAS; i++)
        arena_free(&arenas[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(large_holders_leave_room_for_small_ones),
        cmocka_unit_test(committed_work_overdraws),
        cmocka_unit_test(attempts_never_pass_the_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
