// The check of stored batches stops at any changed bit, however the bytes are split.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <zlib.h>

#include "engine/batch/filler.h"
#include "engine/log/check.h"
#include "engine/log/log_private.h"

enum { BATCHES = 4, EPOCH = 5 };

static uint8_t bytes[BATCHES * FILLER_BYTES_MAX];
static uint32_t ends[BATCHES];

// The smallest message of format 0, and then batches of one offset.
static void write_batches(void)
{
    batch_set_length(bytes, LEGACY_MIN_LENGTH_V0);
    ends[0] = batch_size(bytes);
    be32_store(bytes + BATCH_LEADER_EPOCH, (uint32_t)crc32(0, bytes + BATCH_MAGIC, ends[0] - BATCH_MAGIC));
    for (uint32_t i = 1; i < BATCHES; i++) {
        ends[i] = ends[i - 1] + filler_make(bytes + ends[i - 1], i, 1, 1000);
        batch_set_leader_epoch(bytes + ends[i - 1], EPOCH);
    }
}

static uint32_t valid_bytes(uint32_t piece)
{
    struct epoch_entry epoch = {.epoch = EPOCH};
    struct log l = {.appended.offset = BATCHES, .epochs = {.e = &epoch, .count = 1}};
    struct segment s = {.log = &l.home, .size = ends[BATCHES - 1]};
    struct batch_check c = batch_check_at(&s, 0, 0);
    uint32_t at = 0;
    while (at < s.size && batch_check_feed(&c, &s, bytes + at, SL_MIN(piece, s.size - at)))
        at += piece;
    assert_int_equal(at < s.size, c.pos < s.size);
    return c.pos - c.unconfirmed;
}

static void any_bit_in_any_pieces(void **state)
{
    write_batches();
    for (uint32_t piece = 1; piece < sizeof(bytes); piece += 1 + piece / 4) {
        assert_int_equal(valid_bytes(piece), ends[BATCHES - 1]);
        for (uint32_t bit = 0, batch = 0; bit < 8 * ends[BATCHES - 1]; bit++) {
            batch += bit / 8 == ends[batch];
            bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
            assert_int_equal(valid_bytes(piece), batch ? ends[batch - 1] : 0);
            bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(any_bit_in_any_pieces)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
