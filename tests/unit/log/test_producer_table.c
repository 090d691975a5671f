// The table of producers against an array, while it grows and shrinks.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/base/rand.h"
#include "engine/log/format/producer_state.h"

static void add(struct producer_state *s, int64_t id, int64_t timestamp)
{
    assert_int_equal(
        producer_state_apply(s, &(struct batch_info){.producer_id = id, .max_timestamp = timestamp}), 0);
}

static void follows_the_model(void **state)
{
    enum { IDS = 1500 };
    static int64_t seen[IDS]; // 0: it is not there
    struct producer_state s;
    struct sl_rand rand;
    sl_rand_seed(&rand, 1);
    producer_state_init(&s, 0);
    for (int round = 1; round <= 600; round++) {
        for (uint64_t n = sl_rand_below(&rand, 30); n; n--) {
            int64_t id = (int64_t)sl_rand_below(&rand, IDS);
            seen[id] = 1 + (int64_t)sl_rand_below(&rand, 100);
            add(&s, id, seen[id]);
        }
        int64_t expired = round % 100 ? 20 : round / 3;
        uint32_t count = 0;
        producer_state_expire(&s, expired, 0);
        for (int64_t id = 0; id < IDS; id++) {
            const struct producer_entry *e = producer_state_find(&s, id);
            seen[id] = seen[id] > expired ? seen[id] : 0;
            assert_int_equal(e ? e->last_timestamp : 0, seen[id]);
            count += e != NULL;
        }
        assert_int_equal(s.count, count);
        assert_true(s.cap <= count + PRODUCER_PAGE);
    }
    producer_state_destroy(&s);
}

// A new producer neither copies the others nor hashes them all again.
static void grows_in_small_steps(void **state)
{
    const struct producer_entry *first = NULL;
    struct producer_state s;
    producer_state_init(&s, 0);
    for (uint32_t id = 0; id < 50000; id++) {
        uint32_t mask = s.index.mask, hashed = s.next_index.count;
        add(&s, id, 1);
        assert_in_range((s.index.mask == mask ? s.next_index.count : s.index.count) - hashed, 0, 16);
        if (id <= PRODUCER_PAGE)
            first = producer_state_find(&s, 0);
        assert_ptr_equal(producer_state_find(&s, 0), first);
    }
    producer_state_destroy(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(follows_the_model),
                                       cmocka_unit_test(grows_in_small_steps)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
