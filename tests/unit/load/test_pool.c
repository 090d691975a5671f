// A pool's batches hold the load that was asked for, whatever their lengths and their order.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "bench/load/pool.h"
#include "engine/base/crc32c.h"
#include "engine/base/sort.h"
#include "engine/batch/compress.h"

enum { PARTITIONS = 48, BATCH_BYTES = 16 << 10 };

static struct prep_spec spec_of(const char *values, const char *keys)
{
    struct prep_spec s = {
        .key_space = 1000000, .batch_bytes = BATCH_BYTES, .seed = 3, .json = true, .growing = true};
    assert_int_equal(prep_parse_sizes(values, &s.values), 0);
    assert_int_equal(prep_parse_sizes(keys, &s.keys), 0);
    return s;
}

static struct pool_config config_of(const struct prep_spec *spec)
{
    return (struct pool_config){
        .spec = spec, .codec = BATCH_CODEC_LZ4, .partitions = PARTITIONS, .memory = POOL_MEMORY / 2};
}

struct sent {
    const struct prep *records;
    const struct pool_body *body;
    uint32_t n;
};

// The next batch of a partition, with up to n records.
static struct sent send_batch(struct pool *p, uint32_t partition, uint32_t n, uint64_t *compressed)
{
    struct pool_series *s = pool_take(p, partition);
    if (!s)
        return (struct sent){0};
    n = pool_fill(p, s, n) ? n : pool_records(s)->max_n;
    return (struct sent){pool_records(s), pool_body(p, s, n, compressed), n};
}

static void check_batch(struct sent b, unsigned codec, uint32_t partition)
{
    static uint8_t plain[BATCH_BYTES + 1];
    struct decompress_ctx ctx = {0};
    struct decompressor d;
    struct record_iter it;
    struct record r;
    size_t n = 0;
    uint64_t payload = 0;
    assert_int_equal(b.body->crc, crc32c(0, b.body->bytes, b.body->len));
    assert_int_equal(
        decompressor_init(&d, &ctx, codec, b.body->bytes, b.body->len, BATCH_BYTES - BATCH_HEADER_SIZE), 0);
    for (ssize_t k; (k = decompressor_next(&d, plain + n, sizeof(plain) - n)); n += (size_t)k)
        assert_true(k > 0);
    decompressor_destroy(&d);
    decompress_ctx_destroy(&ctx);
    record_iter_init(&it, plain, n, (int32_t)b.n);
    for (uint32_t i = 0; i < b.n; i++) {
        char key[17] = "";
        assert_int_equal(record_iter_next(&it, &r), 1);
        assert_true(r.offset_delta == (int32_t)i && r.timestamp_delta == 0 && r.key.len == 16);
        assert_in_range(r.value.len, 300, 2000);
        memcpy(key, r.key.p, 16);
        assert_int_equal(strtoull(key, NULL, 10) % PARTITIONS, partition);
        payload += (uint64_t)(r.key.len + r.value.len);
    }
    assert_int_equal(record_iter_next(&it, &r), 0);
    assert_int_equal(payload, b.records->payload[b.n]);
}

static void any_length_is_a_batch_of_its_partition(void **state)
{
    struct prep_spec spec = spec_of("300-2000", "16");
    struct pool_config config = config_of(&spec);
    struct sl_rand rand;
    uint64_t compressed = 0;
    sl_rand_seed(&rand, 1);
    for (config.codec = BATCH_CODEC_GZIP; config.codec < BATCH_CODEC_COUNT; config.codec++) {
        struct pool *p = pool_new(&config);
        for (int i = 0; i < 200; i++) {
            uint32_t partition = 23 * (uint32_t)sl_rand_below(&rand, 3),
                     n = (uint32_t)sl_rand_range(&rand, 1, 20);
            check_batch(send_batch(p, partition, n, &compressed), config.codec, partition);
        }
        pool_free(p);
    }
}

// A slower cluster gets longer batches, and its partitions in another order.
static void the_seed_alone_decides_the_records(void **state)
{
    struct prep_spec spec = spec_of("300-2000", "16");
    struct pool_config config = config_of(&spec);
    struct pool *fast = pool_new(&config), *slow = pool_new(&config);
    config.number++;
    struct pool *other_thread = pool_new(&config);
    struct sent sent[PARTITIONS][3];
    uint64_t compressed = 0;
    for (uint32_t i = 0; i < 3 * PARTITIONS; i++)
        sent[i % PARTITIONS][i / PARTITIONS] = send_batch(fast, i % PARTITIONS, 2, &compressed);
    for (uint32_t i = 0; i < 3 * PARTITIONS; i++) {
        uint32_t partition = PARTITIONS - 1 - i / 3;
        const struct prep *a = sent[partition][i % 3].records,
                          *b = send_batch(slow, partition, 7, &compressed).records;
        assert_memory_equal(a->records, b->records, a->ends[2]);
        assert_memory_not_equal(a->records,
                                send_batch(other_thread, partition, 2, &compressed).records->records, 100);
    }
    pool_free(fast);
    pool_free(slow);
    pool_free(other_thread);
}

static void check_variety(const char *keys, uint32_t n, bool full_rate)
{
    static uint32_t crcs[4 * POOL_BATCHES];
    struct prep_spec spec = spec_of("300-2000", keys);
    struct pool_config config = config_of(&spec);
    config.full_rate = full_rate;
    struct pool *p = pool_new(&config);
    uint64_t bytes = 0, records = 0, payload = 0, compressed = 0;
    uint32_t batches = 0, distinct = 1;
    for (; bytes < 4 * (uint64_t)POOL_RECORDS_BYTES; batches++) {
        struct sent b = send_batch(p, batches % PARTITIONS, n, &compressed);
        crcs[batches] = b.body->crc;
        bytes += b.records->ends[b.n];
        payload += b.records->payload[b.n];
        records += b.n;
    }
    sl_sort(crcs, batches, sizeof(*crcs), sl_compare_u32);
    for (uint32_t i = 1; i < batches; i++)
        distinct += crcs[i] != crcs[i - 1];
    assert_in_range(100 * distinct / batches, 24, 33);
    assert_true(compressed < (full_rate ? 0.1 : 1.3) * POOL_RECORDS_BYTES);
    assert_true(fabs((double)payload / (double)records / (spec.values.mean + spec.keys.mean) - 1) < 0.02);
    pool_free(p);
}

static void batches_repeat_only_after_the_whole_pool(void **state)
{
    check_variety("16", 1, false);
    check_variety("16", 5, false);
    check_variety("16", UINT32_MAX, false);
    check_variety("16", UINT32_MAX, true);
    check_variety("0", 3, false);
    check_variety("0", UINT32_MAX, true);
}

static void a_batch_that_was_given_back_comes_next(void **state)
{
    struct prep_spec spec = spec_of("100", "0");
    struct pool_config config = config_of(&spec);
    struct pool *p = pool_new(&config);
    for (int i = 0; i < POOL_BATCHES + 2; i++) {
        struct pool_series *s = pool_take(p, 0);
        pool_give_back(s);
        assert_ptr_equal(pool_take(p, 0), s);
    }
    pool_free(p);
}

static void memory_is_bounded(void **state)
{
    struct prep_spec spec = spec_of("300-2000", "16");
    struct pool_config config = config_of(&spec);
    config.memory = 256 << 10;
    struct pool *p = pool_new(&config);
    uint64_t kept = 0;
    uint32_t without_records = 0, without_body = 0;
    for (uint32_t i = 0; i < 2000; i++) {
        uint32_t partition = i < 1000 ? 0 : i % PARTITIONS;
        uint64_t compressed = 0;
        struct sent b = send_batch(p, partition, 17 - i / 20 % 17, &compressed);
        kept += b.body && compressed ? b.body->len : 0;
        without_records += !b.records;
        without_body += b.records && !b.body;
        if (b.body)
            check_batch(b, config.codec, partition);
    }
    assert_true(without_records > 0 && without_body > 0);
    assert_in_range(kept, config.memory / 2, config.memory + BATCH_BYTES);
    pool_free(p);
}

static bool has_pool(const char *words, struct pool_facts facts)
{
    char err[256], *copy = strdup(words), *rest = copy;
    struct plan *plan = plan_new();
    assert_int_equal(plan_set_mode(plan, "e2e", err, sizeof(err)), 0);
    plan_default(plan, "compression", "lz4");
    for (char *pair; (pair = strsep(&rest, " "));)
        assert_int_equal(plan_set_pair(plan, pair, err, sizeof(err)), 0);
    plan_complete(plan);
    struct prep_spec spec = spec_of(plan->record_bytes, plan->key_bytes);
    bool has = !pool_obstacle(plan, &spec, facts);
    plan_free(plan);
    free(copy);
    return has;
}

static void loads_that_need_new_records_have_none(void **state)
{
    static const struct {
        const char *words;
        struct pool_facts facts;
        bool has;
    } LOADS[] = {
        {"key.bytes=16 record.bytes=300-2000", {0}, true},
        {"pool=0", {0}, false},
        {"compression=none", {0}, false},
        {"stamp=1", {0}, false},
        {"stamp=1 pool=1", {0}, true},
        {"verify=records pool=1", {0}, false},
        {"verify=records stamp=0", {0}, true},
        {"consumers=0 pool=1", {0}, false},
        {"generators=2 pool=1", {0}, false},
        {"generators=2 stamp=0", {0}, true},
        {"pool=1", {.commands = true}, false},
        {"pool=1", {.append_time = true}, false},
        {"stamp=0", {.append_time = true}, true},
        {"keys=5000", {0}, false},
        {"keys=5000 pool=1", {0}, true},
        {"key.bytes=16", {.compacted = true}, false},
        {"key.bytes=16 pool=1", {.uneven = true}, false},
        {"record.bytes=100:99,10000:1", {0}, false},
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(LOADS); i++)
        if (has_pool(LOADS[i].words, LOADS[i].facts) != LOADS[i].has)
            fail_msg("%s", LOADS[i].words);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_length_is_a_batch_of_its_partition),
        cmocka_unit_test(the_seed_alone_decides_the_records),
        cmocka_unit_test(batches_repeat_only_after_the_whole_pool),
        cmocka_unit_test(a_batch_that_was_given_back_comes_next),
        cmocka_unit_test(memory_is_bounded),
        cmocka_unit_test(loads_that_need_new_records_have_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
