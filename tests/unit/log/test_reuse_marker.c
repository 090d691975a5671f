// The marker of a reused file, and where the new batches end in a file that is half overwritten (S19).
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine/base/crc32c.h"
#include "engine/base/rand.h"
#include "engine/log/format/reuse_marker.h"
#include "tests/unit/base/sample.h"

enum { SECTOR = 512, FILE_BYTES = 16 * SECTOR, BATCHES_MAX = FILE_BYTES / BATCH_HEADER_SIZE };
enum { OLD_MS = 5000, NEW_BASE = 1000 };

// ---- the marker -----------------------------------------------------------------------------------------------------------
static void marker_round_trip(void **state)
{
    static const int64_t times[] = {0, 1, -1, 1799000000000, INT64_MAX};
    uint8_t bytes[REUSE_MARKER_BYTES];
    char path[64];
    for (size_t i = 0; i < SL_ARRAY_LEN(times); i++) {
        reuse_marker_encode(bytes, times[i]);
        assert_int_equal(reuse_marker_parse(bytes, sizeof(bytes)), times[i]);
    }
    reuse_marker_encode(bytes, 0x0102030405060708);
    assert_memory_equal(bytes, "\1\2\3\4\5\6\7\10\x46\x89\x1f\x81", sizeof(bytes));
    reuse_marker_path(path, sizeof(path), "t-0", 42);
    assert_string_equal(path, "t-0/00000000000000000042.reused.deleted");
}

static void damaged_marker(void **state)
{
    uint8_t bytes[REUSE_MARKER_BYTES + 1] = {0};
    assert_int_equal(reuse_marker_parse(bytes, REUSE_MARKER_BYTES),
                     INT64_MIN); // allocated, and never written
    reuse_marker_encode(bytes, 1799000000000);
    for (size_t n = 0; n <= sizeof(bytes); n++)
        assert_int_equal(reuse_marker_parse(bytes, n) == INT64_MIN, n != REUSE_MARKER_BYTES);
    for (size_t at = 0; at < REUSE_MARKER_BYTES; at++)
        for (unsigned bits = 1; bits <= UINT8_MAX; bits++) {
            bytes[at] ^= (uint8_t)bits;
            assert_int_equal(reuse_marker_parse(bytes, REUSE_MARKER_BYTES), INT64_MIN);
            bytes[at] ^= (uint8_t)bits;
        }
}

// ---- files ----------------------------------------------------------------------------------------------------------------
struct image {
    uint8_t bytes[FILE_BYTES];
    uint32_t n;
    uint32_t starts[BATCHES_MAX + 1]; // the last is the end
    int64_t offsets[BATCHES_MAX + 1];
};

static struct sl_rand rng;
static struct image old, fresh;
static uint8_t file[FILE_BYTES];
static uint32_t reads, failing_read; // 0: none fails

static void seal(uint8_t *p)
{
    batch_set_crc(p, crc32c(0, p + BATCH_ATTRIBUTES, (size_t)batch_size(p) - BATCH_ATTRIBUTES));
}

// Its records are drawn bytes: nothing here looks at them.
static void put_batch(uint8_t *p, uint32_t size, int64_t offset, int32_t records, int64_t ms)
{
    sl_rand_bytes(&rng, p, size);
    batch_set_base_offset(p, offset);
    batch_set_length(p, (int32_t)size - BATCH_LOG_OVERHEAD);
    batch_set_leader_epoch(p, 0);
    batch_set_magic(p, BATCH_MAGIC_V2);
    batch_set_attributes(p, 0);
    batch_set_last_offset_delta(p, records - 1);
    batch_set_base_timestamp(p, ms);
    batch_set_max_timestamp(p, ms);
    batch_set_record_count(p, records);
    seal(p);
}

// Batches of `size` bytes (0: drawn), with timestamps of `ms` and the two after it.
static void fill(struct image *im, int64_t base, uint32_t size, int64_t ms)
{
    memset(im, 0, sizeof(*im));
    im->offsets[0] = base;
    for (;; im->n++) {
        uint32_t at = im->starts[im->n];
        uint32_t bytes = size ? size : (uint32_t)sl_rand_range(&rng, BATCH_HEADER_SIZE, 2 * SECTOR);
        int32_t records = (int32_t)sl_rand_range(&rng, 1, 3);
        if (bytes > FILE_BYTES - at)
            return;
        put_batch(im->bytes + at, bytes, im->offsets[im->n], records, ms + (int64_t)sl_rand_below(&rng, 3));
        im->starts[im->n + 1] = at + bytes;
        im->offsets[im->n + 1] = im->offsets[im->n] + records;
    }
}

static void make_images(uint32_t old_size, uint32_t new_size)
{
    fill(&old, 0, old_size, OLD_MS - 2);
    fill(&fresh, NEW_BASE, new_size, OLD_MS + 1);
}

// Old values get valid batches wherever a new batch will end, with the offset that is due there. They are no younger than the batch
// that holds them: one that also had a later timestamp could not be distinguished from a new batch.
static uint32_t nest_batches(void)
{
    uint32_t nested = 0;
    for (uint32_t i = 0; i < old.n; i++) {
        for (uint32_t k = 1; k <= fresh.n; k++) {
            uint32_t at = fresh.starts[k];
            if (at < old.starts[i] + BATCH_HEADER_SIZE || at + BATCH_HEADER_SIZE > old.starts[i + 1])
                continue;
            put_batch(old.bytes + at, BATCH_HEADER_SIZE, fresh.offsets[k], 1, OLD_MS);
            nested++;
        }
        seal(old.bytes + old.starts[i]);
    }
    return nested;
}

static void overwrite(uint32_t cut)
{
    memcpy(file, old.bytes, FILE_BYTES);
    memcpy(file, fresh.bytes, cut);
}

static int read_file(void *arg, void *to, uint32_t n, uint64_t position)
{
    assert_true(position + n <= *(const uint64_t *)arg);
    memcpy(to, file + position, n);
    return ++reads == failing_read ? -EIO : 0;
}

static int64_t end_in(uint64_t bytes, int64_t old_ms)
{
    reads = 0;
    return reused_file_end(&(struct reused_file){
        .base = NEW_BASE, .old_ms = old_ms, .bytes = bytes, .read = read_file, .arg = &bytes});
}

// The model knows what was to be written: the end of the last batch up to which the file equals that.
static uint32_t model_end(uint32_t bytes)
{
    uint32_t i = fresh.n;
    while (fresh.starts[i] > bytes || memcmp(file, fresh.bytes, fresh.starts[i]))
        i--;
    return fresh.starts[i];
}

static void check_cut(unsigned seed, uint32_t cut)
{
    overwrite(cut);
    uint32_t shorter = (uint32_t)sl_rand_below(&rng, FILE_BYTES);
    if (end_in(FILE_BYTES, OLD_MS) != model_end(FILE_BYTES) || end_in(shorter, OLD_MS) != model_end(shorter))
        fail_msg("seed %u: written up to %u, in a file of %u or %u bytes", seed, cut, FILE_BYTES, shorter);
}

static void end_matches_the_model(void **state)
{
    uint32_t nested = 0;
    for (unsigned seed = 1; seed <= sample_of(60, 1500); seed++) {
        sl_rand_seed(&rng, seed);
        uint32_t size = (uint32_t)sl_rand_range(&rng, BATCH_HEADER_SIZE, 2 * SECTOR);
        make_images(seed % 3 == 2 ? 0 : size, seed % 3 ? 0 : size);
        nested += seed % 2 ? nest_batches() : 0;
        for (uint32_t cut = 0; cut <= FILE_BYTES; cut += SECTOR)
            check_cut(seed, cut);
        uint32_t header = fresh.starts[sl_rand_below(&rng, fresh.n)];
        for (uint32_t into = 0; into <= BATCH_HEADER_SIZE; into++)
            check_cut(seed, header + into);
    }
    assert_true(nested > 50);
}

// The first sector ends 1 to 21 bytes into the second header. From 8 to 17 an old batch has the new offset and a valid CRC, as the
// result without a timestamp shows.
static void sector_ends_in_a_header(void **state)
{
    for (uint32_t into = 1; into <= BATCH_ATTRIBUTES; into++) {
        uint32_t size = SECTOR - into;
        sl_rand_seed(&rng, into);
        make_images(size, size);
        overwrite(SECTOR);
        assert_int_equal(end_in(FILE_BYTES, OLD_MS), size);
        bool joined = into >= BATCH_LENGTH && into <= BATCH_CRC;
        assert_int_equal(end_in(FILE_BYTES, INT64_MIN), joined ? 2 * size : size);
    }
}

static void later_timestamp_needs_the_offset(void **state)
{
    sl_rand_seed(&rng, 1);
    make_images(SECTOR, SECTOR);
    for (int64_t gap = -1; gap <= 1; gap++) {
        overwrite(SECTOR);
        put_batch(file + SECTOR, SECTOR, fresh.offsets[1] + gap, 1, OLD_MS + 1);
        assert_int_equal(end_in(FILE_BYTES, OLD_MS), gap ? SECTOR : 2 * SECTOR);
    }
}

// Damage before a valid batch lies within the segment, where a check finds it.
static void wrong_crc_hides_no_later_batch(void **state)
{
    sl_rand_seed(&rng, 1);
    make_images(SECTOR, SECTOR);
    for (uint32_t i = 0; i < 4; i++) {
        overwrite(4 * SECTOR);
        file[i * SECTOR + BATCH_RECORDS] ^= 1;
        assert_int_equal(end_in(FILE_BYTES, OLD_MS), (i == 3 ? 3 : 4) * SECTOR);
    }
}

static void failed_read_is_no_end(void **state)
{
    sl_rand_seed(&rng, 1);
    make_images(SECTOR, SECTOR);
    overwrite(4 * SECTOR);
    assert_int_equal(end_in(FILE_BYTES, OLD_MS), 4 * SECTOR);
    for (failing_read = reads; failing_read; failing_read--)
        assert_int_equal(end_in(FILE_BYTES, OLD_MS), -EIO);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(marker_round_trip),
        cmocka_unit_test(damaged_marker),
        cmocka_unit_test(end_matches_the_model),
        cmocka_unit_test(sector_ends_in_a_header),
        cmocka_unit_test(later_timestamp_needs_the_offset),
        cmocka_unit_test(wrong_crc_hides_no_later_batch),
        cmocka_unit_test(failed_read_is_no_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
