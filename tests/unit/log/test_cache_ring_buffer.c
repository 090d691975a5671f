// A write of a cache ring has the bytes of the plain encoding, whichever batches it borrows and wherever a short write ends.
#include "engine/log/journal/cache_ring_buffer.h"

#include "engine/base/rand.h"
#include "tests/unit/base/sample.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { ENTRIES = 20, BATCH_MIN = 61, BATCH_MAX = 9000, LOANS = 3, PIECES = 8 };
enum { FILE_BYTES = ENTRIES * (RING_ENTRY_HEADER + IO_BLOCK + BATCH_MAX + RING_ALIGN) };

static uint8_t source[2 * BATCH_MAX], expected[FILE_BYTES], written[FILE_BYTES];

static void release(void *holder)
{
    --*(uint32_t *)holder;
}

// Returns the entry's size. `references` counts its loans.
static size_t add_drawn(struct ring_buffer *b, struct sl_rand *r, uint8_t *plain, uint32_t *references)
{
    static const struct sl_uuid LIFE = {{1, 2, 3, 4, 5, 6, 7, 8, 9}};
    struct ring_loan loans[LOANS];
    const struct ring_entry e = {.partition = (int32_t)sl_rand_below(r, 1000),
                                 .head = source + sl_rand_below(r, BATCH_MAX),
                                 .head_bytes =
                                     sl_rand_chance(r, 1, 2) ? 0 : (uint32_t)sl_rand_below(r, IO_BLOCK),
                                 .batch = source + sl_rand_below(r, BATCH_MAX),
                                 .bytes = BATCH_MIN + (uint32_t)sl_rand_below(r, BATCH_MAX - BATCH_MIN)};
    uint32_t n = (uint32_t)sl_rand_below(r, LOANS + 1);
    for (uint32_t i = 0, at = 0; i < n; at += loans[i++].len) {
        uint32_t len = i + 1 == n ? e.bytes - at : 1 + (uint32_t)sl_rand_below(r, e.bytes / LOANS);
        loans[i] = (struct ring_loan){.p = e.batch + at, .len = len, .holder = references};
    }
    *references += n;
    ring_buffer_add(b, &e, &LIFE, loans, n);
    ring_entry_encode(&e, &LIFE, plain);
    return ring_entry_size(e.head_bytes, e.bytes);
}

// Returns the bytes that one write has taken, which may be fewer than it was offered.
static size_t write_some(const struct ring_buffer *b, struct sl_rand *r, size_t from)
{
    struct iovec iov[PIECES];
    uint32_t max = 1 + (uint32_t)sl_rand_below(r, PIECES), n = ring_buffer_iov(b, from, iov, max);
    size_t offered = 0;
    assert_in_range(n, 1, max);
    for (uint32_t i = 0; i < n; offered += iov[i++].iov_len) {
        assert_in_range(iov[i].iov_len, 1, b->bytes - from - offered);
        memcpy(written + from + offered, iov[i].iov_base, iov[i].iov_len);
    }
    return sl_rand_chance(r, 1, 2) ? offered : 1 + sl_rand_below(r, offered);
}

static void borrowed_batches_give_the_same_bytes(void **state)
{
    struct ring_buffer b = {0};
    for (unsigned seed = 0; seed < sample_of(200, 5000); seed++) {
        struct sl_rand r;
        uint32_t references = 0;
        size_t size = 0, done = 0;
        sl_rand_seed(&r, seed);
        for (size_t i = 0; i < sizeof(source); i++)
            source[i] = (uint8_t)sl_rand_below(&r, 256);
        for (uint32_t left = ENTRIES; left || done < size;) { // entries also arrive after a short write
            if (left && (done == size || sl_rand_chance(&r, 2, 3))) {
                size += add_drawn(&b, &r, expected + size, &references);
                left--;
            } else {
                done += write_some(&b, &r, done);
            }
            assert_int_equal(b.bytes, size);
        }
        assert_memory_equal(written, expected, size);
        ring_buffer_clear(&b, &(struct cache_ring_owner){.release = release});
        assert_int_equal(references, 0);
    }
    ring_buffer_free(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(borrowed_batches_give_the_same_bytes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
