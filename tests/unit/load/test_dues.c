// The table of due times gives a batch its own times, or none.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <pthread.h>
#include <stdatomic.h>

#include "bench/load/dues.h"
#include "bench/load/prep.h"
#include "engine/base/hash.h"

enum { TIMES_MAX = 9, BATCHES = 2 * DUES_WORDS / TIMES_MAX * 2 };

static uint64_t found[DUES_BATCH_MAX];

static uint32_t count_of(uint64_t batch)
{
    return 1 + (uint32_t)(batch % TIMES_MAX);
}

static void note(struct dues *d, uint64_t batch)
{
    uint64_t times[TIMES_MAX];
    for (uint32_t i = 0; i < count_of(batch); i++)
        times[i] = batch * TIMES_MAX + i;
    dues_note(d, sl_hash_pair(1, batch), times, count_of(batch));
}

static bool find(const struct dues *d, uint64_t batch)
{
    uint32_t n = dues_find(d, sl_hash_pair(1, batch), found);
    assert_true(n == 0 || n == count_of(batch));
    for (uint32_t i = 0; i < n; i++)
        assert_int_equal(found[i], batch * TIMES_MAX + i);
    return n > 0;
}

static void recent_batches_are_found_and_old_ones_are_not(void **state)
{
    struct dues *d = dues_new();
    uint32_t missed = 0;
    assert_int_equal(dues_find(d, 0, found), 0);
    for (uint64_t batch = 0; batch < BATCHES; batch++) {
        assert_false(find(d, batch));
        note(d, batch);
        assert_true(find(d, batch));
        missed += batch >= 20000 && !find(d, batch - 20000);
    }
    assert_in_range(missed, 0, BATCHES / 10000);
    for (uint64_t batch = 0; batch < BATCHES / 2; batch++)
        assert_false(find(d, batch));
    dues_free(d);
}

static void twins_and_huge_batches_are_not_found(void **state)
{
    struct dues *d = dues_new();
    for (int i = 0; i < 3; i++) {
        note(d, 7);
        assert_int_equal(find(d, 7), i == 0);
    }
    dues_note(d, 8, found, DUES_BATCH_MAX + 1);
    assert_int_equal(dues_find(d, 8, found), 0);
    dues_free(d);
}

static _Atomic uint64_t noted;

static void *write_all(void *d)
{
    for (; noted < BATCHES; noted++)
        note(d, noted);
    return NULL;
}

// The reader looks where the writer is overwriting.
static void a_reader_never_gets_the_times_of_another_batch(void **state)
{
    const uint64_t ring = DUES_WORDS / (2 + (1 + TIMES_MAX) / 2); // batches
    struct dues *d = dues_new();
    pthread_t writer;
    assert_int_equal(pthread_create(&writer, NULL, write_all, d), 0);
    for (uint64_t i = 0; noted < BATCHES; i++)
        (void)find(d, noted - ring + i % 4);
    assert_int_equal(pthread_join(writer, NULL), 0);
    dues_free(d);
}

static uint64_t key_of(struct prep_header h, uint32_t body_crc, uint32_t part)
{
    uint8_t header[BATCH_HEADER_SIZE];
    prep_header_known(3, &h, body_crc, 100, header);
    uint64_t key = dues_key(header, part);
    batch_set_base_offset(header, 77); // as a broker does
    batch_set_leader_epoch(header, 5);
    assert_int_equal(dues_key(header, part), key);
    return key;
}

static void keys_tell_batches_apart(void **state)
{
    const struct prep_header h = {.time_ms = 9, .producer_id = 4},
                             anonymous = {.time_ms = 9, .producer_id = -1};
    assert_int_equal(key_of(h, 1, 0), key_of(h, 2, 0)); // the broker has compressed it anew
    assert_int_not_equal(key_of(h, 1, 0), key_of(h, 1, 1));
    assert_int_not_equal(key_of(h, 1, 0), key_of((struct prep_header){.time_ms = 9, .producer_id = 5}, 1, 0));
    assert_int_not_equal(key_of(h, 1, 0),
                         key_of((struct prep_header){.time_ms = 9, .producer_id = 4, .sequence = 3}, 1, 0));
    assert_int_not_equal(key_of(anonymous, 1, 0), key_of(anonymous, 2, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(recent_batches_are_found_and_old_ones_are_not),
        cmocka_unit_test(twins_and_huge_batches_are_not_found),
        cmocka_unit_test(a_reader_never_gets_the_times_of_another_batch),
        cmocka_unit_test(keys_tell_batches_apart),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
