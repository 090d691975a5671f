// Tiered storage without I/O: names, footers, sluice.tier, and the chain against a model that knows every record's epoch.
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "engine/base/rand.h"
#include "engine/log/format/tier_file.h"
#include "engine/log/format/tier_footer.h"
#include "engine/log/tier/chain.h"

static void names_are_exact(void **state)
{
    static const char NAME[] =
        "00000000000000000120-00000000000000000100-3-1700000000000-4096-00ff0000000000000000000000000001.seg";
    static const char *const OTHERS[] = {
        "120-100-3-1700000000000-4096-00ff0000000000000000000000000001.seg",
        "00000000000000000120-00000000000000000100-03-1700000000000-4096-00ff0000000000000000000000000001."
        "seg",
        "00000000000000000120-00000000000000000120-3-1700000000000-4096-00ff0000000000000000000000000001.seg",
        "99999999999999999999-00000000000000000100-3-1700000000000-4096-00ff0000000000000000000000000001.seg",
        "00000000000000000120-00000000000000000100-3-1700000000000-4096-00FF0000000000000000000000000001.seg",
        "00000000000000000120-00000000000000000100-3-1700000000000-4096-00ff0000000000000000000000000001.seg."
        "tmp",
        "start-00000000000000000120-0000000003",
        ""};
    struct tier_object o;
    struct tier_mark m;
    char text[TIER_PREFIX_MAX];
    assert_true(tier_object_parse(NAME, 4096 + 100, &o));
    assert_true(o.end == 120 && o.base == 100 && o.epoch == 3 && o.newest_ms == 1700000000000);
    assert_true(o.bytes == 4096 && o.footer_bytes == 100 && o.md5[1] == 0xff && o.md5[15] == 1);
    assert_false(tier_object_parse(NAME, 4096 + TIER_FOOTER_HEADER - 1, &o));
    for (size_t i = 0; i < SL_ARRAY_LEN(OTHERS); i++)
        assert_false(tier_object_parse(OTHERS[i], 5000, &o));
    assert_true(tier_mark_parse(OTHERS[6], &m) && m.offset == 120 && m.epoch == 3);
    assert_false(tier_mark_parse("start-00000000000000000120-3", &m));
    tier_prefix_print(text, "a/b c", "orders", &(struct sl_uuid){{0}}, 7);
    assert_string_equal(text, "a_b_c/topics/orders/AAAAAAAAAAAAAAAAAAAAAA/7/");
    o = (struct tier_object){INT64_MAX - 1, INT64_MAX, INT64_MAX, INT32_MAX, 0, INT32_MAX, {0}};
    tier_object_print(text, &o);
    assert_true(tier_object_parse(text, (uint64_t)INT32_MAX + 100, &o)); // the longest is not cut
}

static void footer_notices_every_byte(void **state)
{
    struct tier_block blocks[] = {{.offset = 100, .newest_ms = 5},
                                  {.offset = 110, .newest_ms = -1, .position = 900}};
    struct aborted_txn aborted = {.producer_id = 7, .first_offset = 90, .last_offset = 130};
    char settings[] = "retention.ms\0-1";
    struct tier_footer back, f = {.base = 100,
                                  .end = 120,
                                  .log_start = 50,
                                  .bytes = 4096,
                                  .partitions = 3,
                                  .blocks = blocks,
                                  .blocks_n = 2,
                                  .aborted = &aborted,
                                  .aborted_n = 1,
                                  .settings = settings,
                                  .settings_bytes = sizeof(settings)};
    struct sbuf image = {0};
    assert_int_equal(epoch_cache_assign(&f.epochs, 3, 50), 1);
    assert_int_equal(tier_footer_encode(&f, &image), 0);
    struct tier_object o = {.base = 100, .end = 120, .bytes = 4096, .footer_bytes = (uint32_t)image.len};
    uint8_t *p = (uint8_t *)image.data;
    assert_int_equal(tier_footer_decode(p, &o, &back), 0);
    assert_true(back.log_start == 50 && back.partitions == 3 && back.epochs.e[0].epoch == 3);
    assert_memory_equal(back.blocks, blocks, sizeof(blocks));
    assert_memory_equal(back.aborted, &aborted, sizeof(aborted));
    assert_memory_equal(back.settings, settings, sizeof(settings));
    assert_true(tier_block_for(&back, 109) == 0 && tier_block_for(&back, 110) == 1);
    assert_true(tier_block_end(&back, 1) == 120 && tier_block_end_position(&back, 1) == 4096);
    tier_footer_free(&back);
    for (size_t i = 0; i < image.len; i++) {
        p[i] ^= 0x10;
        assert_int_equal(tier_footer_decode(p, &o, &back), i >= 8 && i < 12 ? -EPROTONOSUPPORT : -EBADMSG);
        p[i] ^= 0x10;
    }
    o.base++;
    assert_int_equal(tier_footer_decode(p, &o, &back), -EBADMSG); // under another object's name
    epoch_cache_destroy(&f.epochs);
    sbuf_free(&image);
}

static void torn_slot_leaves_the_other(void **state)
{
    static uint8_t image[TIER_FILE_BYTES];
    struct tier_file f;
    tier_file_encode(&(struct tier_file){.sequence = 5, .log_start = 10, .epoch = -1},
                     image + TIER_FILE_SLOT);
    tier_file_encode(&(struct tier_file){.sequence = 6, .log_start = 4, .epoch = 2, .remote = true}, image);
    assert_int_equal(tier_file_decode(image, sizeof(image), &f), 0);
    assert_true(f.log_start == 4 && f.epoch == 2 && f.remote && !f.halted);
    image[30] ^= 1;
    assert_int_equal(tier_file_decode(image, sizeof(image), &f), 0);
    assert_true(f.log_start == 10 && f.epoch == -1 && !f.remote);
    assert_int_equal(tier_file_decode(image, sizeof(image) - 1, &f), -EBADMSG);
    image[TIER_FILE_SLOT + 30] ^= 1;
    assert_int_equal(tier_file_decode(image, sizeof(image), &f), -EBADMSG);
}

enum { RECORDS = 40, OBJECTS = 24, HISTORIES = 2000 };

// Whether an object of this history has `offset`, and ends at `limit` or before.
static bool is_held(const struct chain *c, const int32_t *epochs, int64_t offset, int64_t limit)
{
    for (const struct tier_object *o = c->objects; o < c->objects + c->n; o++)
        if (o->base <= offset && offset < o->end && o->end <= SL_MIN(limit, (int64_t)RECORDS) &&
            epochs[o->end - 1] == o->epoch)
            return true;
    return false;
}

static void check_history(struct sl_rand *r)
{
    struct tier_object objects[OBJECTS];
    struct epoch_cache cache = {0};
    int32_t epochs[RECORDS];
    for (int i = 0; i < RECORDS; i++) {
        epochs[i] = (i ? epochs[i - 1] : 0) + 2 * sl_rand_chance(r, 1, 8);
        assert_true(epoch_cache_assign(&cache, epochs[i], i) >= 0);
    }
    for (int64_t i = 0, end = 1; i < OBJECTS; i++, end += (int64_t)sl_rand_below(r, 5))
        objects[i] = (struct tier_object){
            .base = end - (int64_t)sl_rand_range(r, 1, SL_MIN((uint64_t)end, 8u)),
            .end = end,
            .epoch = epochs[SL_MIN(end, (int64_t)RECORDS) - 1] + sl_rand_chance(r, 1, 4)};
    const struct chain c = {objects, OBJECTS, &cache, RECORDS};
    const struct tier_mark mark = {(int64_t)sl_rand_below(r, RECORDS), (int32_t)sl_rand_below(r, 10)};
    for (int64_t from = 0; from < RECORDS; from++) {
        int64_t limit = (int64_t)sl_rand_below(r, RECORDS + 5), end = from;
        while (is_held(&c, epochs, end, limit))
            end++;
        assert_int_equal(chain_end(&c, from, limit), end);
        assert_int_equal(chain_find(&c, from) != NULL, is_held(&c, epochs, from, RECORDS));
        assert_int_equal(from < chain_expired(&cache, &mark),
                         from < mark.offset && epochs[from] <= mark.epoch);
    }
    epoch_cache_destroy(&cache);
}

static void chain_agrees_with_the_model(void **state)
{
    struct sl_rand r;
    sl_rand_seed(&r, 1);
    for (int i = 0; i < HISTORIES; i++)
        check_history(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_are_exact),
        cmocka_unit_test(footer_notices_every_byte),
        cmocka_unit_test(torn_slot_leaves_the_other),
        cmocka_unit_test(chain_agrees_with_the_model),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
