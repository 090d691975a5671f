// Drawn pairs of batches, whose relation is known from how they were made.
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include "engine/base/hash.h"
#include "engine/batch/compare.h"
#include "engine/batch/compress.h"
#include "engine/batch/record.h"

#include <cmocka.h>

enum { VALUE_MAX = 150000, CODECS = 5 };
enum change { NOTHING, KEY, VALUE, TOMBSTONE, HEADER, REMOVED, CHANGES };

static uint32_t draw(uint64_t seed, uint64_t what, uint32_t below)
{
    return (uint32_t)(sl_hash_pair(seed, what) % below);
}

// `seed` decides the records, and `form` their codec and times. One record gets the change.
static const uint8_t *make(struct batch_builder *b, uint64_t seed, uint64_t form, enum change change)
{
    static uint8_t value[VALUE_MAX];
    struct compress_ctx ctx = {0};
    bool many = seed % 2; // so that the heads of records cross the ends of windows
    uint32_t n = 2 + draw(seed, 0, many ? 8000 : 3), victim = draw(seed, 1, n);
    const uint8_t *out;
    size_t size;
    for (uint32_t i = 0; i < n; i++) {
        enum change c = i == victim ? change : NOTHING;
        uint32_t bytes = 1 + draw(seed, 2 + i, many ? 9 : VALUE_MAX);
        struct record_header h = {record_bytes_text("h"), record_bytes_text(c == HEADER ? "b" : "a")};
        memset(value, (int)i, bytes);
        value[draw(seed, 1, bytes)] ^= c == VALUE;
        if (c == REMOVED)
            b->count++;
        else
            assert_int_equal(
                batch_builder_append(b, draw(form, i, 20000), record_bytes_text(c == KEY ? "b" : "a"),
                                     c == TOMBSTONE ? RECORD_NULL : record_bytes_make(value, bytes), &h, 1),
                0);
    }
    b->count -= change == REMOVED;
    assert_int_equal(batch_builder_finish(b, &(struct batch_options){.codec = (uint8_t)draw(form, 0, CODECS)},
                                          &ctx, &out, &size),
                     0);
    compress_ctx_destroy(&ctx);
    return out;
}

static int count_down(void *arg)
{
    int *left = arg;
    return (*left)-- ? 0 : -ECANCELED;
}

static void drawn_pairs(void **state)
{
    for (uint64_t seed = 0; seed < 180; seed++) {
        struct batch_builder stored = {0}, sent = {0};
        enum change change = (enum change)(seed / 2 % CHANGES);
        int left = INT32_MAX;
        struct batch_comparison c = {.stored = make(&stored, seed, seed + 1000, change),
                                     .sent = make(&sent, seed, seed + 2000, NOTHING),
                                     .pause = count_down,
                                     .arg = &left};
        assert_int_equal(batch_compare(&c), change == NOTHING   ? BATCH_EQUAL
                                            : change == REMOVED ? BATCH_SUBSET
                                                                : BATCH_DIFFERS);
        left = (int)draw(seed, 0, (uint32_t)(INT32_MAX - left));
        assert_int_equal(batch_compare(&c), -ECANCELED);
        batch_builder_destroy(&stored);
        batch_builder_destroy(&sent);
    }
}

// With record.validation=header nothing has parsed the records before.
static void truncated_records_differ(void **state)
{
    struct batch_builder b = {0};
    const uint8_t *whole;
    size_t size;
    int left = INT32_MAX;
    for (int64_t i = 0; i < 3; i++)
        assert_int_equal(batch_builder_append(&b, i << 20, RECORD_NULL, record_bytes_text("value"), NULL, 0),
                         0);
    assert_int_equal(batch_builder_finish(&b, &BATCH_OPTIONS_DEFAULT, NULL, &whole, &size), 0);
    for (size_t n = BATCH_HEADER_SIZE; n < size; n++) {
        uint8_t *cut = memcpy(malloc(n), whole, n);
        batch_set_length(cut, (int32_t)(n - BATCH_LOG_OVERHEAD));
        assert_int_equal(batch_compare(&(struct batch_comparison){whole, cut, 0, count_down, &left}),
                         BATCH_DIFFERS);
        assert_int_equal(batch_compare(&(struct batch_comparison){cut, whole, 0, count_down, &left}),
                         BATCH_DIFFERS);
        free(cut);
    }
    batch_builder_destroy(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(drawn_pairs),
                                       cmocka_unit_test(truncated_records_differ)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
